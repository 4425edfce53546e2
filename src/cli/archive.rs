//! `recadero archive`: exports the archive, and cleans its files. It needs Redis and the storage.

mod export;

use std::sync::Arc;

use recadero_archive::{Archive, Cleaned};
use recadero_core::events::event_types::EventTypes;
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::security::renewal::Renewal;
use recadero_core::settings::policy::Policy;
use recadero_redis::RedisStore;

use super::progress::Progress;
use super::serve::{refused, store_options};
use crate::config::{ConfigError, StoreSettings, StoredDataOptions, open_archive};

/// Export the history of events and attempts, or remove erased data from it
///
/// Both commands need the service's options for Redis, the keys and the archive. They fail if the archive is missing or
/// belongs to another installation. They skip a damaged file, name it at the end, and exit with the status 1.
#[derive(clap::Args, Clone)]
pub struct Options {
    #[command(subcommand)]
    command: Command,
}

#[derive(clap::Subcommand, Clone)]
enum Command {
    Export(export::Options),
    Clean(Clean),
}

/// Remove erased data from the archive's files now
///
/// The service does this once a week, and hides erased data until then. The command rewrites the files that have any, and
/// those that another key than the first has encrypted. It leaves files that exceed the retention to the service.
///
/// The service continues to run. The command can be interrupted and run again.
///
/// The status is 1 if a partition's newest files are missing, until you accept their loss.
#[derive(clap::Args, Clone)]
#[command(after_help = "Examples:\n  recadero archive clean        With the variables of the service")]
struct Clean {
    #[command(flatten)]
    data: StoredDataOptions,
}

pub fn run(options: Options) -> anyhow::Result<()> {
    match options.command {
        Command::Export(options) => export::run(options),
        Command::Clean(options) => super::block_on(clean(options)),
    }
}

async fn clean(options: Clean) -> anyhow::Result<()> {
    let (archive, settings, _) = open(&options.data).await?;
    let progress = Progress::default();
    let report = |so_far: &Cleaned| {
        progress.report(|| format!("{} of {} partitions so far", so_far.partitions, settings.partitions));
    };
    let Cleaned { files, rewritten, .. } = archive.clean(&report).await?;
    println!("{files} files examined, {rewritten} rewritten; none has erased data");
    Ok(())
}

async fn open(options: &StoredDataOptions) -> anyhow::Result<(Archive, StoreSettings, Policy)> {
    let (settings, policy, location) = options.check("archive")?;
    let location = location.ok_or_else(|| ConfigError::new("archive-url", "is missing; set it as for the service"))?;
    let store = RedisStore::open(store_options(&settings, &policy), Renewal::default(), Telemetry::default())
        .await
        .map_err(refused)?;
    let archive =
        open_archive(&location, Arc::new(store), &settings, &policy, &EventTypes::new([]), Telemetry::default())?;
    Ok((archive, settings, policy))
}
