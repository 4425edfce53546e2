//! Compares the partitions with what this process knows of them. It marks those that have lost their data, and finds
//! lost writes. The rules are in [`recadero_core::store::identity`].

pub(crate) mod adoption;
mod known;
pub(crate) mod numbering;
pub(crate) mod scripts;
mod stored;
pub(crate) mod survey;

use std::time::Duration;

use recadero_core::ids::Partition;
use recadero_core::observe::telemetry::TelemetryEvent;
use recadero_core::store::identity::{Known, LOST_WRITES_REPORTED_S, Loss, Stamp, Verdict, judge};

pub(super) use self::known::Identities;
use self::known::Seen;
use self::stored::Reading;
pub(super) use self::stored::{Change, read};
use crate::RedisStore;
use crate::connection::server_checks;

/// The pause between two checks.
const CHECK_EVERY: Duration = Duration::from_secs(1);
/// The same while no partition answers. Customers see what the server comes back with until the next check.
const CHECK_AGAIN_AFTER: Duration = Duration::from_millis(100);
/// The same while the store never had a workspace. The intake begins with the check that finds one.
const CHECK_UNUSED_EVERY: Duration = Duration::from_millis(250);

/// What a check has found.
#[derive(Default)]
struct Check {
    has_reply: bool,
    changes: Vec<(Partition, Change)>,
    first_loss: Option<(Partition, Loss)>,
    /// The most seconds of writes that a partition has lost.
    lost_writes_s: Option<u64>,
    /// The partitions whose numbers have to jump.
    jumping: Vec<Partition>,
}

impl Check {
    /// Looks for lost writes in a partition whose data may be used.
    fn compare(&mut self, reading: &Reading, stamp: Stamp, seen: Seen) {
        let mut has_to_jump = reading.jump.is_some();
        if stamp.identity == seen.known.stamp.identity {
            let seconds = seen.known.stamp.age_s.saturating_sub(stamp.age_s);
            let lacks_appends = reading.appends.lack_any_of(seen.appends);
            if lacks_appends || seconds >= LOST_WRITES_REPORTED_S {
                self.changes.push((reading.partition, Change::LostWrites(seen)));
                self.lost_writes_s = self.lost_writes_s.max(Some(seconds));
            }
            has_to_jump |= lacks_appends;
        }
        if has_to_jump {
            self.jumping.push(reading.partition);
        }
    }
}

impl RedisStore {
    /// Compares all partitions with what is known of them, and gives an identity to those of a new store. Call it before
    /// anything uses the data. Partitions that do not answer are left to later checks.
    pub async fn check_data(&self) {
        self.check_identities(false).await;
    }

    /// Checks the partitions until the data is lost, is no longer `is_lost`, or lacks seconds of writes. In each case, a
    /// version that the caller has cached can stand for something else.
    pub(super) async fn watch_identities(&self, is_lost: bool) {
        loop {
            self.connections.connector().wait_for_failover().await;
            // An adoption counts as a loss until the caller has stopped its work.
            let check = self.check_identities(is_lost).await;
            if self.identities.is_lost() != is_lost || check.lost_writes_s >= Some(LOST_WRITES_REPORTED_S) {
                return;
            }
            let pause = if !check.has_reply {
                CHECK_AGAIN_AFTER
            } else if self.identities.has_had_workspace() {
                CHECK_EVERY
            } else {
                CHECK_UNUSED_EVERY
            };
            tokio::time::sleep(pause).await;
        }
    }

    async fn check_identities(&self, accepts_adoption: bool) -> Check {
        let before: Vec<_> = (0..self.partitions).map(|number| self.identities.of(Partition(number))).collect();
        let is_defended = self.identities.has_had_workspace();
        let all: Vec<_> = (0..self.partitions).map(Partition).collect();
        let (mut readings, clocks) = tokio::join!(biased; self.read_identities(&all), self.read_clocks());
        let is_established = readings.iter().any(|it| it.found.stamp.is_some_and(|stamp| stamp.age_s > 0));
        let verdict = |reading: &Reading| {
            let known = if is_defended { before[usize::from(reading.partition.0)].known } else { Known::default() };
            judge(known, &reading.found, is_established)
        };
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
        let mut check = Check { has_reply: !readings.is_empty(), ..Check::default() };
        for reading in &readings {
            let Reading { partition, ref found, .. } = *reading;
            let is_age_due = reading.is_age_due(clocks.get(&partition).copied());
            let seen = before[usize::from(partition.0)];
            match self.excuse_failover(verdict(reading), reading, seen).await {
                None | Some(Verdict::Unused) => {}
                Some(Verdict::Adopted(_)) if !accepts_adoption => {
                    check.first_loss.get_or_insert((partition, Loss::Other));
                    self.identities.note_lost(partition, seen.known.stamp);
                }
                Some(Verdict::Intact(_))
                    if seen.known.is_lost && self.identities.is_in_doubt(partition, self.clock.monotonic()) => {}
                Some(Verdict::Intact(stamp) | Verdict::Adopted(stamp)) => {
                    check.compare(reading, stamp, seen);
                    if is_age_due && (has_all_identities || stamp.age_s > 0) {
                        check.changes.push((partition, Change::Age));
                    }
                    self.identities.note_intact(partition, stamp, self.clock.monotonic());
                }
                Some(Verdict::Lost(loss, stamp)) => {
                    check.first_loss.get_or_insert((partition, loss));
                    if found.mark != Some(stamp) {
                        let found_identity = found.stamp.unwrap_or_default().identity;
                        check.changes.push((partition, Change::Mark { found_identity, mark: stamp }));
                    }
                    self.identities.note_lost(partition, stamp);
                }
            }
        }
        if readings.iter().any(|reading| reading.has_workspace) {
            self.identities.note_workspace();
        }
        self.act_on(&check, before.iter().any(|seen| seen.known.is_lost)).await;
        check
    }

    async fn act_on(&self, check: &Check, was_lost: bool) {
        self.try_to_change_identities(&check.changes).await;
        if self.identities.is_lost() != was_lost {
            let loss = check.first_loss.map(|(partition, loss)| (partition, loss.describe()));
            self.telemetry.emit(&TelemetryEvent::DataLost { loss });
        }
        if let Some(seconds) = check.lost_writes_s {
            self.telemetry.emit(&TelemetryEvent::WritesLost { seconds, jumping_partitions: check.jumping.len() });
        }
        self.finish_jumps(&check.jumping).await;
    }

    /// A replica that takes over can lack any number of writes, which `RECADERO_DURABILITY` decides. Unlike a server with a
    /// backup, it was running when the data was last seen. Returns `None` if the server does not answer.
    async fn excuse_failover(&self, verdict: Verdict, reading: &Reading, seen: Seen) -> Option<Verdict> {
        let (Verdict::Lost(Loss::Older, _), Some(stamp), false) = (verdict, reading.found.stamp, seen.known.is_lost)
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
        Some(Verdict::Intact(stamp))
    }

    /// A server that refuses writes accepts no events either, and the next check tries again.
    async fn try_to_change_identities(&self, changes: &[(Partition, Change)]) {
        if let Err(error) = self.change_identities(changes).await {
            tracing::debug!(%error, "could not write the identities of partitions; the next check tries again");
        }
    }
}
