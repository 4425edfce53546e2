//! Compares the partitions with what this process knows of them, and marks those that have lost their data. The rules are
//! in [`recadero_core::store::identity`], and the fields in `lua/include/identity.lua`.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::future::join_all;
use recadero_core::ids::Partition;
use recadero_core::observe::telemetry::TelemetryEvent;
use recadero_core::store::Result;
use recadero_core::store::identity::{Found, Known, Loss, Stamp, UNKNOWN_IDENTITY, Verdict, judge};
use redis::Value;

use crate::connection::{Connection, ScriptCall, server_checks};
use crate::keys::Keys;
use crate::reply::{array, array_of, corrupt, number, optional_string};
use crate::schema::texts::StampText;
use crate::{RedisStore, scripts};

/// The pause between two checks.
const CHECK_EVERY: Duration = Duration::from_secs(1);
/// The same while no partition answers. Customers see what the server comes back with until the next check.
const CHECK_AGAIN_AFTER: Duration = Duration::from_millis(100);

/// What this process knows of each partition.
pub(super) struct Identities(Mutex<Vec<Seen>>);

#[derive(Clone, Copy, Default)]
struct Seen {
    known: Known,
    /// When the partition last had the expected data, on the monotonic clock.
    at: Duration,
}

/// A partition as it was read.
pub(super) struct Reading {
    pub partition: Partition,
    pub found: Found,
    /// When a process last used its data, in Unix milliseconds.
    pub used_ms: Option<u64>,
    is_age_due: bool,
}

/// A step of the script `write_identity`.
#[derive(Clone, Copy)]
pub(super) enum Change {
    Start,
    Age,
    Mark { found_identity: u64, mark: Stamp },
    Hold,
    Release,
}

impl Identities {
    pub fn new(partitions: u16) -> Self {
        Self(Mutex::new(vec![Seen::default(); partitions.into()]))
    }

    /// Whether any partition lacks its data.
    pub fn is_lost(&self) -> bool {
        self.lock().iter().any(|seen| seen.known.is_lost)
    }

    /// The stamp that a partition must have.
    pub fn expected(&self, partition: Partition) -> Stamp {
        self.lock()[usize::from(partition.0)].known.stamp
    }

    /// Takes in the number of appends that a partition with this identity has reported.
    pub fn note_appends(&self, partition: Partition, identity: u64, appends: u64) {
        let stamp = &mut self.lock()[usize::from(partition.0)].known.stamp;
        if stamp.identity == identity && identity != UNKNOWN_IDENTITY {
            stamp.appends = stamp.appends.max(appends);
        }
    }

    /// Takes in a stamp. `before` is what was known when the partition was read; an append may have been answered since.
    fn note(&self, partition: Partition, before: Stamp, known: Known, now: Duration) {
        let seen = &mut self.lock()[usize::from(partition.0)];
        let stamp = if seen.known.stamp == before { known.stamp } else { seen.known.stamp.merge(known.stamp) };
        seen.known = Known { stamp, ..known };
        if !known.is_lost {
            seen.at = now;
        }
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Seen>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl RedisStore {
    /// Compares all partitions with what is known of them, and gives an identity to those of a new store. Call it before
    /// anything uses the data. Partitions that do not answer are left to later checks.
    #[doc(hidden)]
    pub async fn check_data(&self) {
        self.check_identities(false).await;
    }

    /// Checks the partitions until the data is lost, or until it is no longer `is_lost`.
    pub(super) async fn watch_identities(&self, is_lost: bool) {
        loop {
            // What this process has cached is about the data before an adoption. So that counts as a loss until the
            // caller has stopped its work.
            let has_reply = self.check_identities(is_lost).await;
            if self.identities.is_lost() != is_lost {
                return;
            }
            tokio::time::sleep(if has_reply { CHECK_EVERY } else { CHECK_AGAIN_AFTER }).await;
        }
    }

    /// Returns whether any partition has answered.
    async fn check_identities(&self, accepts_adoption: bool) -> bool {
        let before = self.identities.lock().clone();
        let all: Vec<_> = (0..self.partitions).map(Partition).collect();
        let mut readings = self.read_identities(&all).await;
        let is_established = readings.iter().any(|it| it.found.stamp.is_some_and(|stamp| stamp.age_s > 0));
        let verdict = |it: &Reading| judge(before[usize::from(it.partition.0)].known, &it.found, is_established);
        if readings.iter().any(|reading| reading.found.stamp.is_none()) {
            if readings.iter().all(|reading| !matches!(verdict(reading), Verdict::Lost(..))) {
                let starts: Vec<_> = readings.iter().map(|reading| (reading.partition, Change::Start)).collect();
                self.try_to_change_identities(&starts).await;
            }
            // Another process may have given out the identities while the partitions were read one after another.
            readings = self.read_identities(&all).await;
        }
        let has_all_identities = readings.iter().all(|reading| reading.found.stamp.is_some())
            && (is_established || readings.len() == all.len());
        let (mut changes, mut first_loss) = (Vec::new(), None);
        for reading in &readings {
            let Reading { partition, found, is_age_due, .. } = reading;
            let seen = before[usize::from(partition.0)];
            let known = match self.excuse_failover(verdict(reading), reading, seen).await {
                None | Some(Verdict::Unused) => continue,
                Some(Verdict::Adopted(_)) if !accepts_adoption => {
                    first_loss.get_or_insert((*partition, Loss::Other));
                    Known { is_lost: true, ..seen.known }
                }
                Some(Verdict::Intact(stamp) | Verdict::Adopted(stamp)) => {
                    if *is_age_due && (has_all_identities || stamp.age_s > 0) {
                        changes.push((*partition, Change::Age));
                    }
                    Known { stamp, is_lost: false }
                }
                Some(Verdict::Lost(loss, stamp)) => {
                    first_loss.get_or_insert((*partition, loss));
                    if found.mark != Some(stamp) {
                        let found_identity = found.stamp.unwrap_or_default().identity;
                        changes.push((*partition, Change::Mark { found_identity, mark: stamp }));
                    }
                    Known { stamp, is_lost: true }
                }
            };
            self.identities.note(*partition, seen.known.stamp, known, self.clock.monotonic());
        }
        self.try_to_change_identities(&changes).await;
        if self.identities.is_lost() != before.iter().any(|seen| seen.known.is_lost) {
            let loss = first_loss.map(|(partition, loss)| (partition, loss.describe()));
            self.telemetry.emit(&TelemetryEvent::DataLost { loss });
        }
        !readings.is_empty()
    }

    /// A replica that takes over can lack any number of writes, which `RECADERO_DURABILITY` decides. Unlike a server with a
    /// backup, it was running when the data was last seen. Returns `None` if the server does not answer.
    async fn excuse_failover(&self, verdict: Verdict, reading: &Reading, seen: Seen) -> Option<Verdict> {
        let (Verdict::Lost(Loss::Older, expected), Some(stamp), false) =
            (verdict, reading.found.stamp, seen.known.is_lost)
        else {
            return Some(verdict);
        };
        let key = self.keys.partition(reading.partition);
        let uptime =
            self.connections.with_connection(async |connection| server_checks::uptime_at(connection, &key).await);
        let uptime = uptime.await.ok()?;
        if uptime.is_some_and(|uptime| uptime < self.clock.monotonic().saturating_sub(seen.at)) {
            return Some(verdict);
        }
        let (partition, seconds) = (reading.partition.0, expected.age_s - stamp.age_s);
        tracing::warn!(partition, seconds, "a replica has taken over that lacks the last writes");
        Some(Verdict::Intact(stamp))
    }

    /// Reads the partitions that answer and are not damaged. Other operations report the rest.
    pub(super) async fn read_identities(&self, partitions: &[Partition]) -> Vec<Reading> {
        let reads = self.call_groups(partitions, |partition| *partition).map(|group| {
            self.connections.with_connection(async |connection| read(connection, &self.keys, group).await)
        });
        let reads: Vec<_> = reads.collect();
        join_all(reads).await.into_iter().flatten().flatten().collect()
    }

    /// A server that refuses writes accepts no events either, and the next check tries again.
    async fn try_to_change_identities(&self, changes: &[(Partition, Change)]) {
        if let Err(error) = self.change_identities(changes).await {
            tracing::debug!(%error, "could not write the identities of partitions; the next check tries again");
        }
    }

    pub(super) async fn change_identities(&self, changes: &[(Partition, Change)]) -> Result<()> {
        let calls: Vec<_> =
            self.call_groups(changes, |(partition, _)| *partition).map(|group| self.change_call(group)).collect();
        join_all(calls.iter().map(|call| self.connections.run(call))).await.into_iter().try_for_each(|it| it.map(drop))
    }

    fn change_call(&self, changes: &[(Partition, Change)]) -> ScriptCall {
        let keys = changes.iter().map(|(partition, _)| self.keys.partition(*partition)).collect();
        let mut call = ScriptCall { script: &scripts::WRITE_IDENTITY, keys, arguments: vec![self.now()] };
        let new_identity = || rand::random_range(UNKNOWN_IDENTITY + 1..=u64::MAX).to_string();
        for (_, change) in changes {
            match change {
                Change::Start => call.arg("start").arg(new_identity()).arg(""),
                Change::Age => call.arg("age").arg("").arg(""),
                Change::Mark { found_identity, mark } => {
                    let identity = mark.identity.to_string();
                    let mark = StampText { identity: &identity, age_s: mark.age_s, appends: mark.appends };
                    call.arg("mark").arg(found_identity.to_string()).arg(mark.text_from("identity"))
                }
                Change::Hold => call.arg("hold").arg("").arg(""),
                Change::Release => call.arg("release").arg(new_identity()).arg(""),
            };
        }
        call
    }
}

/// Reads partitions that one call can take, and leaves out those that are damaged.
pub(super) async fn read(connection: &mut Connection, keys: &Keys, partitions: &[Partition]) -> Result<Vec<Reading>> {
    let keys = partitions.iter().map(|partition| keys.partition(*partition)).collect();
    let call = ScriptCall { script: &scripts::READ_IDENTITY, keys, arguments: vec!["".into()] };
    let replies = partitions.iter().zip(array(call.run(connection).await?)?);
    Ok(replies.filter_map(|(partition, reply)| parse(*partition, reply).ok()).collect())
}

fn parse(partition: Partition, reply: Value) -> Result<Reading> {
    let [identity, age_s, appends, aged_ms, replaces, mark, is_age_due] = array_of(reply)?;
    let invalid = || corrupt("the identity of a partition");
    let optional_number = |value| -> Result<Option<u64>> {
        optional_string(value)?.map(|text| text.parse().map_err(|_| invalid())).transpose()
    };
    let age_s = optional_number(age_s)?.unwrap_or(0);
    let appends = optional_number(appends)?.unwrap_or(0);
    let stamp = optional_number(identity)?.map(|identity| Stamp { identity, age_s, appends });
    let replaces = optional_string(replaces)?.unwrap_or_default();
    let replaces = replaces.split_whitespace().filter_map(|identity| identity.parse().ok()).collect();
    let parse_mark = |text: String| {
        let StampText { identity, age_s, appends } = StampText::parse(&text)?;
        Some(Stamp { identity: identity.parse().ok()?, age_s, appends })
    };
    let mark = optional_string(mark)?.map(|text| parse_mark(text).ok_or_else(invalid)).transpose()?;
    let found = Found { stamp, replaces, mark };
    Ok(Reading { partition, found, used_ms: optional_number(aged_ms)?, is_age_due: number(is_age_due)? == 1 })
}
