//! The options of the archive, for `serve` and for the commands that work on its files.

use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use recadero_archive::{Archive, Error, Location, Parts, Storage};
use recadero_core::events::event_types::EventTypes;
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::process::clock::Clock;
use recadero_core::settings::policy::{ArchivePolicy, ArchivedEvents, Policy};
use recadero_core::store::Store;

use super::options::{self, DAY, YEAR};
use super::parse::{choice, duration, size};
use super::{ConfigError, RawOptions, StoreSettings};

const SECOND: Duration = Duration::from_secs(1);

#[derive(Args, Clone)]
#[command(next_help_heading = "Archive")]
pub struct ArchiveOptions {
    /// Where the history of events and attempts is kept: s3://bucket/prefix with the usual AWS_* variables, or
    /// file:///folder on one machine
    ///
    /// Give all processes the same options for the archive. One without the URL warns and cannot read the archive, but
    /// its records are archived too.
    #[arg(long, env = "RECADERO_ARCHIVE_URL", hide_env_values = true, value_name = "URL")]
    #[arg(value_parser = Location::parse)]
    pub archive_url: Option<Location>,
    /// How long the archive keeps events and attempts
    #[arg(long, env = "RECADERO_ARCHIVE_RETENTION", value_name = "DURATION")]
    #[arg(default_value = "30d", value_parser = duration(SECOND..=10 * YEAR + 3 * DAY))]
    pub archive_retention: Duration,
    /// Which events the archive keeps: those that an endpoint got, or also those that a subscription to * would have got
    ///
    /// An event that no endpoint got is kept only if the process that routes it has RECADERO_ARCHIVE_URL and all.
    #[arg(long, env = "RECADERO_ARCHIVE_EVENTS", value_name = "WHICH", default_value = "routed")]
    #[arg(value_parser = choice(&[("routed", ArchivedEvents::Routed), ("all", ArchivedEvents::All)]))]
    pub archive_events: ArchivedEvents,
    /// How long records wait in Redis to share a file, at most 90s; a shorter time makes more requests to the storage
    #[arg(long, env = "RECADERO_ARCHIVE_INTERVAL", value_name = "DURATION")]
    #[arg(default_value = "60s", value_parser = duration(SECOND..=90 * SECOND))]
    pub archive_interval: Duration,
    /// Maximum size of the records that wait in Redis for the archive; beyond it the intake waits, or, if the storage
    /// has stalled, the largest workspaces lose their oldest records
    ///
    /// While a backlog continues in the archive, a stall loses no records as long as Redis is less than 75 % full.
    #[arg(long, env = "RECADERO_ARCHIVE_BUFFER_BYTES", value_name = "SIZE")]
    #[arg(default_value = "256MiB", value_parser = size(1 << 10..=1 << 40))]
    pub archive_buffer_bytes: u64,
}

impl ArchiveOptions {
    /// The rules of the archive, if there is one.
    pub fn policy(&self) -> Option<ArchivePolicy> {
        self.archive_url.as_ref()?;
        Some(ArchivePolicy {
            retention: self.archive_retention,
            events: self.archive_events,
            interval: self.archive_interval,
            buffer_bytes: self.archive_buffer_bytes,
            ..ArchivePolicy::default()
        })
    }
}

#[derive(Args, Clone)]
pub struct StoredData {
    #[command(flatten)]
    store: options::Store,
    #[command(flatten)]
    archive: ArchiveOptions,
}

/// The options of commands that need Redis and the archive, not yet validated.
pub type StoredDataOptions = RawOptions<StoredData>;

impl StoredDataOptions {
    /// Validates the options. The name of the connections contains `command`.
    pub fn check(&self, command: &str) -> Result<(StoreSettings, Policy, Option<Location>), ConfigError> {
        let archive: ArchiveOptions = self.only().parse()?;
        archive.archive_url.as_ref().map(open_storage).transpose()?;
        let policy = Policy { archive: archive.policy(), ..Policy::default() };
        Ok((self.only::<options::Store>().check(command)?, policy, archive.archive_url))
    }
}

/// The archive of a store that was opened with these settings and this policy. This connects to nothing.
pub fn open_archive(
    location: &Location,
    store: Arc<dyn Store>,
    settings: &StoreSettings,
    policy: &Policy,
    event_types: &EventTypes,
    telemetry: Telemetry,
) -> Result<Archive, ConfigError> {
    Ok(Archive::new(Parts {
        storage: open_storage(location)?,
        store,
        partitions: settings.partitions,
        policy: policy.archive.unwrap_or_default(),
        limits: policy.limits.clone(),
        event_types: event_types.clone(),
        plans: policy.plans.clone(),
        cipher: Some(Arc::new(settings.encryption.clone())),
        clock: Clock::system(),
        telemetry,
        seed: rand::random(),
    }))
}

/// Checks the variables `AWS_*`, and prepares the access to the files. This connects to nothing.
pub(super) fn open_storage(location: &Location) -> Result<Storage, ConfigError> {
    location.open().map_err(|error| match error {
        Error::Variable { name, problem } => ConfigError { option: name, problem },
        other => ConfigError::new("archive-url", other),
    })
}
