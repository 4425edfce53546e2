//! The format of the stored data, and the processes that use it. Both are in the hash `meta`:
//!
//! | field | content |
//! |---|---|
//! | `schema` | the format. A release refuses to start on one that it does not know. |
//! | `partitions` | their number |
//! | `raising_from` | the format that still applies while `migrate` makes sure that no old process has started |
//! | `old_keys` | what became of the keys of format 1: [`OldKeysState`] |
//! | `migration_run` | the number of the last run of `migrate`; see `migrate::writer` |
//! | `archive_since_ms`, `archive_seen_ms` | the first and the last heartbeat of processes with an archive, while one is alive |
//! | `archive_began_ms`, `archive_paused_ms` | the period in which the archive was on, until it resumes or is replaced |
//! | `archive_known_ms` | when all processes knew that the archive is on, if that is later than `archive_since_ms` |
//! | `archive_state`, `archive_identity` | the fields of `ArchiveLink` |
//! | `had_replicas` | set once all primaries have had a replica; see `durability::persistence` |
//! | `interventions` | the pause, the recalls and the busy hosts; see `interventions` |
//! | `process:<id>` | the record `process`, renewed with each heartbeat |

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use recadero_core::names;
use recadero_core::observe::telemetry::{Telemetry, TelemetryEvent};
use recadero_core::process::roles::{Census, Roles};
use recadero_core::store::format::{FORMAT_PREVIOUS, MigrationStep};
use recadero_core::store::{Result, StoreError};
use redis::Value;
use tokio::sync::watch;

use super::census;
use super::scripts::{Register, RegistrationReply};
use crate::RedisStore;
use crate::connection::reply::{array_of, number, optional_string};
use crate::connection::{Connection, store_error};
use crate::schema::constants::PROCESS_PREFIX;
use crate::schema::keys::Keys;
use crate::schema::texts::{ABSENT, ProcessText};
use crate::scripts::arguments::{Digits, Key};
use recadero_core::store::format::FORMAT_NEWEST;

/// From this format on, `migrate` changes only the number.
pub(crate) const FORMAT_OLDEST_IN_PLACE: u64 = 3;

/// A process without a heartbeat for this long is no longer registered.
pub(crate) const PROCESS_TIMEOUT_MS: u64 = 10_000;

/// The fields of [`StoredFormat`].
const FIELDS: [&str; 5] = ["schema", "partitions", "raising_from", "old_keys", "archive_since_ms"];

/// What `meta` says about the data.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct StoredFormat {
    pub schema: u64,
    pub partitions: Option<u64>,
    pub raising_from: Option<u64>,
    pub old_keys: OldKeysState,
    pub archive_since_ms: Option<u64>,
}

names! {
    /// What became of the keys of format 1.
    #[derive(Clone, Copy, PartialEq, Eq, Debug)]
    pub(crate) enum OldKeysState {
        /// There never were any, or they are still in use.
        Untouched = "",
        /// Those whose names the new format needs were renamed.
        SetAside = "set_aside",
        /// They were converted.
        Converted = "converted",
        /// Some of them were removed.
        Removing = "removing",
        Removed = "removed",
    }
    with parse;
}

impl StoredFormat {
    /// What a store that was never used would begin with.
    pub const UNUSED: Self = Self {
        schema: FORMAT_NEWEST,
        partitions: None,
        raising_from: None,
        old_keys: OldKeysState::Untouched,
        archive_since_ms: None,
    };

    /// Reads the format. `None` if the store was never used.
    pub async fn read(connection: &mut Connection, keys: &Keys) -> Result<Option<Self>> {
        let mut command = redis::cmd("HMGET");
        command.arg(keys.meta()).arg(&FIELDS);
        Self::decode(connection.send(&command).await.map_err(store_error)?)
    }

    /// Reads the format. On first use, stores the newest one and the number of partitions.
    pub async fn read_or_start(connection: &mut Connection, keys: &Keys, partitions: u16) -> Result<Self> {
        let stored = Self::read(connection, keys).await?;
        if let Some(stored) = stored.filter(|it| it.partitions.is_some() || it.check_start().is_err()) {
            return Ok(stored);
        }
        // Another process may set the fields at the same time. Its values apply if it was first.
        let mut commands = redis::pipe();
        commands.cmd("HSETNX").arg(keys.meta()).arg("schema").arg(FORMAT_NEWEST);
        commands.cmd("HSETNX").arg(keys.meta()).arg("partitions").arg(partitions);
        connection.send_all(&commands).await.map_err(store_error)?;
        let stored = Self::read(connection, keys).await?;
        stored.ok_or_else(|| StoreError::Unavailable("the server has lost a write".to_owned()))
    }

    fn decode(reply: Value) -> Result<Option<Self>> {
        let [schema, partitions, raising_from, old_keys, archive_since_ms] = array_of(reply)?;
        let optional = |value: Value| (value != Value::Nil).then(|| number(value)).transpose();
        let Some(schema) = optional(schema)? else { return Ok(None) };
        let old_keys =
            OldKeysState::parse(&optional_string(old_keys)?.unwrap_or_default()).unwrap_or(OldKeysState::Untouched);
        Ok(Some(Self {
            schema,
            partitions: optional(partitions)?,
            raising_from: optional(raising_from)?,
            old_keys,
            archive_since_ms: optional(archive_since_ms)?,
        }))
    }

    /// The format that the data has, and that processes have to write.
    pub fn format(self) -> u64 {
        self.raising_from.unwrap_or(self.schema)
    }

    pub fn pending(self) -> Option<MigrationStep> {
        match self.old_keys {
            _ if self.format() < FORMAT_NEWEST => Some(MigrationStep::Migrate),
            OldKeysState::Converted | OldKeysState::Removing => Some(MigrationStep::Clean),
            _ => None,
        }
    }

    /// Refuses a format that a process cannot start on. That includes one that `migrate` is about to set.
    pub fn check_start(self) -> Result<()> {
        check_served(self.schema.max(FORMAT_PREVIOUS)).and_then(|()| check_served(self.format()))
    }

    pub fn check_partitions(self, partitions: u16) -> Result<()> {
        match self.partitions {
            Some(stored) if stored != u64::from(partitions) => Err(StoreError::Refused(format!(
                "the store has {stored} partitions, not {partitions}; RECADERO_PARTITIONS is fixed at the first start"
            ))),
            _ => Ok(()),
        }
    }
}

/// Refuses a format that this release cannot serve.
pub(crate) fn check_served(format: u64) -> Result<()> {
    let advice = match format {
        FORMAT_PREVIOUS..=FORMAT_NEWEST => return Ok(()),
        ..FORMAT_OLDEST_IN_PLACE => "stop the old release and run `recadero migrate`, which keeps all data",
        FORMAT_OLDEST_IN_PLACE..FORMAT_PREVIOUS => {
            "run `recadero migrate`, which keeps all data. If the previous release is still running, use its `migrate`, \
             which needs no downtime"
        }
        _ => "use a newer release",
    };
    Err(StoreError::Refused(format!(
        "the store has format {format}, but this release serves formats {FORMAT_PREVIOUS} and {FORMAT_NEWEST}; {advice}"
    )))
}

/// Tells which roles of this process work.
type WorkingRoles = Box<dyn Fn() -> Roles + Send + Sync>;

/// This process in `meta`, and the format and the other processes as of its last heartbeat.
#[derive(Clone)]
pub(crate) struct Registration {
    field: Arc<str>,
    /// The name of its connections, which has its roles and its host.
    name: Arc<str>,
    working: Arc<OnceLock<WorkingRoles>>,
    known: watch::Sender<StoredFormat>,
    census: watch::Sender<Option<Census>>,
    /// Whether it has said that it lacks the archive of other processes.
    is_warned: Arc<AtomicBool>,
    /// The store's time of its last heartbeat, or 0.
    seen_ms: Arc<AtomicU64>,
    /// Its last heartbeat before it learned that the archive is on, until it has recorded that. Otherwise 0.
    pub late_since_ms: Arc<AtomicU64>,
}

impl Registration {
    pub fn new(stored: StoredFormat, name: Option<Arc<str>>, telemetry: &Telemetry) -> Self {
        telemetry.emit(&TelemetryEvent::Format { format: stored.format(), pending: stored.pending() });
        let field = format!("{PROCESS_PREFIX}{:032x}", rand::random::<u128>()).into();
        let name = name.unwrap_or_else(|| ABSENT.into());
        Self {
            field,
            name,
            working: Arc::default(),
            known: watch::Sender::new(stored),
            census: watch::Sender::new(None),
            is_warned: Arc::default(),
            seen_ms: Arc::default(),
            late_since_ms: Arc::default(),
        }
    }

    pub fn census(&self) -> Option<Census> {
        *self.census.borrow()
    }

    pub fn archive_since_ms(&self) -> Option<u64> {
        self.known.borrow().archive_since_ms
    }

    pub fn format(&self) -> u64 {
        self.known.borrow().format()
    }
}

impl RedisStore {
    /// Lets each heartbeat tell the other processes which roles of this one work. Only the first call has an effect.
    pub fn report_roles(&self, working: impl Fn() -> Roles + Send + Sync + 'static) {
        self.registration.working.get_or_init(|| Box::new(working));
    }

    /// Waits until a heartbeat finds a format that this release cannot serve. The process has to stop then. Returns why.
    ///
    /// A process that waits for lost data routes and delivers nothing. If a backup of an earlier format returns, it therefore
    /// waits for `migrate`, unless that has to move the keys.
    pub async fn until_format_is_unknown(&self) -> StoreError {
        let mut known = self.registration.known.subscribe();
        loop {
            let format = known.borrow_and_update().format();
            let waits_for_migration =
                self.identities.is_lost() && (FORMAT_OLDEST_IN_PLACE..FORMAT_PREVIOUS).contains(&format);
            if !waits_for_migration && let Err(error) = check_served(format) {
                return error;
            }
            known.changed().await.expect("the store has the sender");
        }
    }

    /// Renews the registration of this process, and reads the format. `member` is its name as a deliverer.
    pub(crate) async fn register(&self, connection: &mut Connection, member: Option<&str>) -> Result<()> {
        let Registration { field, name, working, known, census, is_warned, seen_ms, late_since_ms } =
            &self.registration;
        let working = working.get().map(|working| census::working_text(working()));
        let process = ProcessText {
            seen_ms: 0,
            newest_format: FORMAT_NEWEST,
            version: env!("CARGO_PKG_VERSION"),
            member: member.unwrap_or(ABSENT),
            name,
            working: working.as_deref(),
        };
        let call = self.call(&Register {
            meta: Key(self.keys.meta()),
            field: field.to_string(),
            process: process.text_from("newest_format"),
            timeout_ms: PROCESS_TIMEOUT_MS,
            format: Digits(self.registration.format()),
            partitions: Digits(self.partitions.into()),
            has_archive: self.policy.archive.is_some() && self.is_archiving(),
        });
        let RegistrationReply { now_ms, format, processes, interventions } = call.run(connection).await?;
        if let Err(error) = self.known_interventions.update(interventions) {
            tracing::error!(%error, "cannot read the pause and the recalls; the last known ones apply");
        }
        let Some(stored) = StoredFormat::decode(format)? else { return Ok(()) };
        let counted = census::count(processes.iter().filter_map(|text| ProcessText::parse(text)));
        census.send_replace(Some(counted));
        self.telemetry.emit(&TelemetryEvent::Census { census: counted });
        let before = known.send_replace(stored);
        let lacks_archive = self.policy.archive.is_none() && stored.archive_since_ms.is_some();
        let previous_ms = seen_ms.swap(now_ms, Ordering::Relaxed);
        if lacks_archive && before.archive_since_ms.is_none() {
            // Without a previous heartbeat, the gap begins with the archive.
            late_since_ms.store(previous_ms.max(1), Ordering::Relaxed);
        }
        let was_warned = is_warned.swap(lacks_archive, Ordering::Relaxed);
        if lacks_archive && !was_warned {
            tracing::warn!(
                "other processes have an archive, which this one cannot read; give all the same RECADERO_ARCHIVE_URL"
            );
        }
        if (before.format(), before.pending()) != (stored.format(), stored.pending()) {
            self.telemetry.emit(&TelemetryEvent::Format { format: stored.format(), pending: stored.pending() });
        }
        Ok(())
    }
}
