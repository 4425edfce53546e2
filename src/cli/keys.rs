//! `recadero keys`: changes the keys that encrypt data in Redis. It only needs Redis.

use recadero_core::decide::policy::Policy;
use recadero_core::observe::telemetry::Telemetry;
use recadero_redis::{RedisStore, Rotation};

use crate::config::{ConfigError, StoreOptions};

/// Manage the keys that encrypt data in Redis
#[derive(clap::Args, Clone)]
pub struct Options {
    #[command(subcommand)]
    command: Command,
}

#[derive(clap::Subcommand, Clone)]
enum Command {
    Rotate(Rotate),
}

/// Encrypt all stored data with the first key
///
/// Use it after changing the first key of RECADERO_ENCRYPTION_KEYS, or after setting RECADERO_ENCRYPTION_KEYS or
/// RECADERO_ENCRYPT_PAYLOADS, when all processes have the new values. The service continues to run. The command can be
/// interrupted and run again.
///
/// When it is done, it names the keys that can be removed.
#[derive(clap::Args, Clone)]
struct Rotate {
    #[command(flatten)]
    store: StoreOptions,
}

pub fn run(options: Options) -> anyhow::Result<()> {
    let Command::Rotate(options) = options.command;
    let settings = options.store.check("keys")?;
    if !settings.encryption.is_on() {
        return Err(ConfigError::new("encryption-keys", "is missing").into());
    }
    super::block_on(async {
        let options = super::serve::store_options(&settings, &Policy::default());
        let rotate = async { RedisStore::open(options, Telemetry::default()).await?.rotate_keys().await };
        let Rotation { values, retired } = rotate.await.map_err(super::serve::refused)?;
        println!("{values} values encrypted with the first key");
        match retired.is_empty() {
            true => println!("no other key is in use"),
            false => println!("no longer in use, can be removed from RECADERO_ENCRYPTION_KEYS: {}", retired.join(", ")),
        }
        Ok(())
    })
}
