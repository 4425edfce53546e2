//! `recadero keys`: changes the keys that encrypt data in Redis. It needs Redis, and the archive if there is one.

use std::collections::BTreeSet;
use std::sync::Arc;

use recadero_core::events::event_types::EventTypes;
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::security::renewal::Renewal;
use recadero_core::store::archive::BlockCipher;
use recadero_redis::{RedisStore, Rotation};

use super::serve::{refused, store_options};
use crate::config::{ConfigError, StoredDataOptions, open_archive};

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
/// When it is done, it names the keys that can be removed, and those that the archive still needs.
///
/// It fails if the archive is missing or belongs to another installation.
#[derive(clap::Args, Clone)]
struct Rotate {
    #[command(flatten)]
    data: StoredDataOptions,
}

pub fn run(options: Options) -> anyhow::Result<()> {
    let Command::Rotate(options) = options.command;
    let (settings, policy, location) = options.data.check("keys")?;
    let Some(first) = settings.encryption.key_id() else {
        return Err(ConfigError::new("encryption-keys", "is missing").into());
    };
    super::block_on(async {
        let store = RedisStore::open(store_options(&settings, &policy), Renewal::default(), Telemetry::default())
            .await
            .map_err(refused)?;
        let mut needed = BTreeSet::new();
        let rotation = match &location {
            None => store.rotate_keys().await,
            Some(location) => {
                let archive = open_archive(
                    location,
                    Arc::new(store.clone()),
                    &settings,
                    &policy,
                    &EventTypes::new([]),
                    Telemetry::default(),
                )?;
                // Records move from the journals to the files.
                needed = store.keys_of_journals().await?;
                needed.extend(archive.inventory().await?.keys);
                needed.remove(first);
                store.rotate_keys_except(&needed.iter().map(String::as_str).collect::<Vec<_>>()).await
            }
        };
        let Rotation { values, retired } = rotation.map_err(refused)?;
        println!("{values} values encrypted with the first key");
        if !retired.is_empty() {
            println!("no longer in use, can be removed from RECADERO_ENCRYPTION_KEYS: {}", retired.join(", "));
        } else if needed.is_empty() {
            println!("no other key is in use");
        }
        for key in &needed {
            println!(
                "the archive still needs {key}; when its waiting records are written, usually within a minute, run \
                 `recadero archive clean` or wait a week, then run this again"
            );
        }
        Ok(())
    })
}
