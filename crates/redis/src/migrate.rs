//! Brings stored data to the newest format.
//!
//! - From format 3 or later, only the number in `meta` changes. Processes of this release can run meanwhile.
//! - From format 1, all data is copied to new keys while no process runs. The old keys stay until
//!   [`Migration::remove_old_keys`]. A run keeps no progress: it removes what an earlier one has copied, and starts again.
//!   So it can be killed at any point, and the old release may have run in between.
//!
//! Both end in the same way. The new number is stored together with `raising_from`, so old releases refuse to start while
//! the old format still applies. After a last look for old processes, that field is removed.
//!
//! Everything goes over one connection, which is not opened again. After a failover, the run fails and is repeated.
//!
//! Format 1 needs all processes stopped because its keys move to other slots of a Cluster, which no script can do
//! atomically. A run might hang, and wake up after another has finished. So runs are numbered, and only the newest can
//! write.
//!
//! An old process would skip events in the new format. A run looks for such processes among the deliverers, the
//! registered processes and each primary's `CLIENT LIST`. If one has just stopped, the run waits up to ten seconds for
//! its heartbeat to expire.

mod comparison;
mod convert;
mod format_1;
mod keyspace;
mod old_processes;
pub(crate) mod scripts;
mod writer;

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use recadero_core::ids::Partition;
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::store::{Result, StoreError};

pub use self::comparison::Counts;
use self::format_1::OldKeys;
pub use self::keyspace::MemoryNeed;
pub use self::old_processes::OldProcesses;
use self::writer::{Run, Writer};
use crate::Options;
use crate::connection::{Connection, Connector, server_checks};
use crate::durability::Check;
use crate::durability::disk_sync::DiskSyncs;
use crate::encryption::{Encryption, check_stored_keys, register_key};
use crate::membership::format::{FORMAT_OLDEST_IN_PLACE, OldKeysState, StoredFormat, check_served};
use crate::replication::Replication;
use crate::schema::keys::Keys;
use recadero_core::store::format::FORMAT_NEWEST;

/// The number of partitions that are converted at the same time, so that round trips overlap.
const PARTITIONS_AT_ONCE: usize = 4;
/// A process that has just read the format has its connections after this time.
const START_TAKES: Duration = Duration::from_millis(300);

/// A store that is to be migrated.
pub struct Migration {
    connector: Connector,
    connection: Connection,
    keys: Keys,
    partitions: u16,
    encryption: Encryption,
    replication: Replication,
    durability_check: Check,
}

/// What the operator has decided.
#[derive(Clone, Copy, Default, Debug)]
pub struct Decisions {
    /// No old process runs, although that cannot be seen.
    pub no_old_processes: bool,
    /// The old keys are removed before any process starts, so the copy may fill the memory.
    pub removes_old_keys: bool,
}

/// What a migration would do.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The format of the store.
    pub format: u64,
    /// What would be copied to new keys. `None` if the data stays where it is.
    pub copy: Option<Counts>,
    /// The memory that the copy needs on each primary. Empty if nothing is copied, or the server does not show it.
    pub memory: Vec<MemoryNeed>,
    /// What can be seen of processes of earlier releases.
    pub old_processes: OldProcesses,
    /// Whether keys of format 1 are left from an earlier migration.
    pub has_old_keys: bool,
}

/// How far a step of a migration is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Progress {
    LookingForOldProcesses,
    RemovingPartialCopy,
    /// Counts endpoints and waiting events.
    Copying {
        done: u64,
        total: u64,
    },
    /// Counts partitions.
    Comparing {
        done: u64,
        total: u64,
    },
    SettingFormat,
    RemovingOldKeys {
        done: u64,
    },
}

/// Gets the progress, often.
pub type Reporter<'a> = &'a (dyn Fn(Progress) + Sync);

impl Plan {
    /// Why the migration cannot run, and what to do. Empty if it can.
    pub fn obstacles(&self, decisions: Decisions) -> Vec<String> {
        let memory = self.memory.iter().filter_map(|need| need.shortage(decisions.removes_old_keys));
        self.old_processes.obstacle(decisions.no_old_processes).into_iter().chain(memory).collect()
    }
}

impl Migration {
    /// Connects to the server and checks the options against the data. It writes nothing.
    ///
    /// # Errors
    /// `Refused`, with one line that says what to change, if the server or the options are unsuitable.
    pub async fn open(options: Options) -> Result<Self> {
        let Options { url, prefix, partitions, durability, encryption, access, policy: _ } = options;
        let (connector, mut connection) = Connector::parse(&url, access)?.open().await?;
        let keys = Keys::new(&prefix);
        server_checks::check_eviction_policy(&mut connection).await?;
        check_stored_keys(&mut connection, &keys, &encryption).await?;
        if let Some(stored) = StoredFormat::read(&mut connection, &keys).await? {
            stored.check_partitions(partitions)?;
        }
        let durability_check = if durability.is_strict() {
            Check::choose(&connector, &mut connection, &keys, durability).await?
        } else {
            Check::Reply
        };
        let replication = Replication::new(Telemetry::default());
        Ok(Self { connector, connection, keys, partitions, encryption, replication, durability_check })
    }

    /// Finds out what there is to do, and writes nothing. `None` if the store is empty.
    ///
    /// # Errors
    /// `Refused` if this release cannot migrate the store's format.
    pub async fn plan(&self, report: Reporter<'_>) -> Result<Option<Plan>> {
        let Some(stored) = self.stored_format().await? else { return Ok(None) };
        let has_old_keys = matches!(stored.old_keys, OldKeysState::Converted | OldKeysState::Removing);
        let (format, old_processes) = (stored.format(), OldProcesses::default());
        let mut plan = Plan { format, copy: None, memory: Vec::new(), old_processes, has_old_keys };
        if format == format_1::FORMAT {
            let old_keys = OldKeys::new(&self.keys, stored.old_keys != OldKeysState::Untouched);
            plan.copy = Some(self.count_roughly(&old_keys).await?);
            plan.memory = self.memory_needs(&old_keys).await?;
        }
        if format < FORMAT_NEWEST {
            report(Progress::LookingForOldProcesses);
            plan.old_processes = self.look_for_old_processes(format).await?;
        }
        Ok(Some(plan))
    }

    /// Brings the store to the newest format. Returns what was copied and compared, if anything.
    ///
    /// # Errors
    /// `Refused`, with one line that says what to do, if the plan has an obstacle or the copy differs. After any error, the
    /// store still has its format and its data, or has the newest format.
    pub async fn run(&self, plan: &Plan, decisions: Decisions, report: Reporter<'_>) -> Result<Option<Counts>> {
        if let Some(obstacle) = plan.obstacles(decisions).into_iter().next() {
            return Err(StoreError::Refused(obstacle));
        }
        if plan.format == FORMAT_NEWEST {
            return Ok(None);
        }
        self.replication.observe(&self.connector, &self.connection, true).await?;
        let run = Run::begin(self, plan.copy.is_some()).await?;
        // Only from here on, no other run can change the format.
        let stored = self.stored_format().await?.filter(|stored| stored.format() == plan.format);
        let stored = stored.ok_or_else(writer::superseded)?;
        let counts = match plan.copy {
            Some(total) => Some(self.copy_format_1(run, stored, total, decisions, report).await?),
            None => None,
        };
        report(Progress::SettingFormat);
        // The old release cannot run on keys that were set aside.
        let can_go_back = counts.is_none() || !OldKeys::must_be_set_aside(self.partitions);
        self.keep_old_processes_out(run, plan.format, can_go_back, decisions).await?;
        let old_keys = counts.map(|_| ("old_keys", OldKeysState::Converted.as_str()));
        self.change_meta(run, old_keys.as_slice(), &["raising_from"]).await?;
        Ok(counts)
    }

    /// Removes the keys of format 1, after they were converted. Returns their number.
    ///
    /// # Errors
    /// `Refused` if they are still in use.
    pub async fn remove_old_keys(&self, report: Reporter<'_>) -> Result<u64> {
        let Some(stored) = self.stored_format().await? else { return Ok(0) };
        check_served(stored.format())?;
        if !matches!(stored.old_keys, OldKeysState::Converted | OldKeysState::Removing) {
            return Ok(0);
        }
        let run = Run::begin(self, false).await?;
        self.change_meta(run, &[("old_keys", OldKeysState::Removing.as_str())], &[]).await?;
        let removed = self.unlink_old_keys(report).await?;
        self.change_meta(run, &[("old_keys", OldKeysState::Removed.as_str())], &[]).await?;
        Ok(removed)
    }

    /// Reads the format, and refuses one that this release cannot migrate.
    async fn stored_format(&self) -> Result<Option<StoredFormat>> {
        let Some(stored) = StoredFormat::read(&mut self.connection.clone(), &self.keys).await? else { return Ok(None) };
        let refusal = match (stored.format(), stored.old_keys) {
            (format_1::FORMAT, OldKeysState::Removing | OldKeysState::Removed) => {
                let meta = self.keys.meta();
                format!("the keys of format 1 were removed; set the field schema of {meta} to {FORMAT_NEWEST} again")
            }
            (format_1::FORMAT | FORMAT_OLDEST_IN_PLACE.., _) if stored.schema <= FORMAT_NEWEST => {
                return Ok(Some(stored));
            }
            (format @ (0 | 2), _) => {
                format!("the store has format {format}, which no release has written; nothing was changed")
            }
            _ => return stored.check_start().map(|()| Some(stored)),
        };
        Err(StoreError::Refused(refusal))
    }

    /// Copies all data to new keys, and compares the copy.
    async fn copy_format_1(
        &self,
        run: Run,
        stored: StoredFormat,
        total: Counts,
        decisions: Decisions,
        report: Reporter<'_>,
    ) -> Result<Counts> {
        if OldKeys::must_be_set_aside(self.partitions) && stored.old_keys == OldKeysState::Untouched {
            self.keep_old_processes_out(run, format_1::FORMAT, stored.raising_from.is_none(), decisions).await?;
            self.set_old_keys_aside(run).await?;
            self.change_meta(run, &[("old_keys", OldKeysState::SetAside.as_str())], &[]).await?;
        }
        let old_keys = &OldKeys::new(&self.keys, true);
        report(Progress::RemovingPartialCopy);
        self.remove_partial_copy(run, old_keys).await?;
        let copied = self.copy_and_compare(run, old_keys, total, report).await;
        if copied.is_err() {
            // The old release would evict backlogs to make room for the copy. If this fails too, the next run removes it.
            let _ = self.remove_partial_copy(run, old_keys).await;
        }
        copied
    }

    async fn copy_and_compare(
        &self,
        run: Run,
        old_keys: &OldKeys,
        total: Counts,
        report: Reporter<'_>,
    ) -> Result<Counts> {
        register_key(&mut self.connection.clone(), &self.keys, &self.encryption).await?;
        let (done, total) = (AtomicU64::new(0), total.endpoints + total.waiting_events);
        let advance =
            |count| report(Progress::Copying { done: count + done.fetch_add(count, Ordering::Relaxed), total });
        advance(0);
        let copy = |partition| convert::partition(self, run, old_keys, partition, &advance);
        stream::iter(self.all_partitions()).map(copy).buffer_unordered(PARTITIONS_AT_ONCE).try_collect::<()>().await?;
        convert::ephemeral_texts(self, run, old_keys).await?;

        let compare = |partition| self.compare(old_keys, partition);
        let mut comparisons = stream::iter(self.all_partitions()).map(compare).buffer_unordered(PARTITIONS_AT_ONCE);
        let (mut counts, mut done) = (Counts::default(), 0);
        while let Some(of_partition) = comparisons.try_next().await? {
            (counts, done) = (counts + of_partition, done + 1);
            report(Progress::Comparing { done, total: self.partitions.into() });
        }
        Ok(counts)
    }

    /// Makes old releases refuse to start, and then looks whether one has started in the meantime.
    async fn keep_old_processes_out(
        &self,
        run: Run,
        format: u64,
        can_go_back: bool,
        decisions: Decisions,
    ) -> Result<()> {
        let (old, new) = (format.to_string(), FORMAT_NEWEST.to_string());
        self.change_meta(run, &[("schema", &new), ("raising_from", &old)], &[]).await?;
        tokio::time::sleep(START_TAKES).await;
        let Some(obstacle) = self.look_for_old_processes(format).await?.obstacle(decisions.no_old_processes) else {
            return Ok(());
        };
        if can_go_back {
            self.change_meta(run, &[("schema", &old)], &["raising_from"]).await?;
        }
        Err(StoreError::Refused(obstacle))
    }

    /// Sets and removes fields of `meta` at once. A failover can neither lose the change, nor keep it without what was
    /// written before it.
    async fn change_meta(&self, run: Run, set: &[(&str, &str)], remove: &[&str]) -> Result<()> {
        self.wait_until_durable().await?;
        let (meta, mut writer) = (self.keys.meta(), Writer::of_meta(self, run));
        for (field, value) in set {
            writer.command("HSET", &meta).arg(*field).arg(*value);
        }
        for field in remove {
            writer.command("HDEL", &meta).arg(*field);
        }
        writer.flush().await?;
        self.wait_until_durable().await
    }

    async fn wait_until_durable(&self) -> Result<()> {
        let mut counters = vec![self.keys.meta_counter()];
        if !self.connection.is_one_server() {
            counters.extend(self.all_partitions().map(|partition| self.keys.of_partition(partition, "durability")));
        }
        if self.replication.is_needed() {
            self.replication.confirm(&self.connector, &self.connection, &counters).await?;
        }
        match self.durability_check {
            Check::OneReplica(destination) => destination.confirm(&self.connection, &counters).await,
            Check::NextSync | Check::AllReplicasAndNextSync => DiskSyncs::default().next(&self.connection).await,
            Check::Reply | Check::AllReplicas | Check::ReplicaMissing => Ok(()),
        }
    }

    fn all_partitions(&self) -> impl Iterator<Item = Partition> + use<> {
        (0..self.partitions).map(Partition)
    }
}
