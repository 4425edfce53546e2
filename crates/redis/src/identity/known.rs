//! What this process knows of each partition.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use recadero_core::ids::Partition;
use recadero_core::store::identity::{Appends, Known, Stamp, UNKNOWN_IDENTITY};

use crate::encoding::record::Record as _;
use crate::schema::Expectation;

/// The number of fields `appended.<n>` that a partition can have. Processes that share one only lose [`Appends::own`].
const OWN_FIELDS: u8 = 64;

/// Within this time, every process has checked a partition.
const DOUBTED_FOR: Duration = Duration::from_secs(3);

pub struct Identities {
    partitions: Mutex<Vec<Seen>>,
    /// Whether the known data has ever had a workspace, or may have.
    has_had_workspace: AtomicBool,
    /// The field in which partitions count the appends of this process.
    pub own_field: String,
}

#[derive(Clone, Copy, Default)]
pub struct Seen {
    pub known: Known,
    pub appends: Appends,
    /// When the partition last had the expected data, on the monotonic clock.
    pub at: Duration,
    /// When it came back from a loss.
    doubted_at: Option<Duration>,
}

impl Identities {
    pub fn new(partitions: u16) -> Self {
        Self {
            partitions: Mutex::new(vec![Seen::default(); partitions.into()]),
            has_had_workspace: AtomicBool::new(false),
            own_field: format!("appended.{}", rand::random_range(0..OWN_FIELDS)),
        }
    }

    /// Whether any partition lacks its data.
    pub fn is_lost(&self) -> bool {
        self.partitions.lock().iter().any(|seen| seen.known.is_lost)
    }

    pub fn of(&self, partition: Partition) -> Seen {
        self.partitions.lock()[usize::from(partition.0)]
    }

    pub fn has_had_workspace(&self) -> bool {
        self.has_had_workspace.load(Ordering::Relaxed)
    }

    pub fn note_workspace(&self) {
        self.has_had_workspace.store(true, Ordering::Relaxed);
    }

    /// The record `expectation`.
    pub fn expectation(&self, seen: Seen) -> Bytes {
        let expectation = Expectation {
            identity: seen.known.stamp.identity.to_string(),
            age_min_s: seen.known.stamp.age_min_s(),
            appends_min: seen.appends.all,
            own_appends_min: seen.appends.own,
            own_field: self.own_field.clone(),
        };
        expectation.to_bytes()
    }

    /// The record `expectation` for a script that numbers events, and what [`Self::note_append`] needs afterwards.
    pub fn expect_appends(&self, partition: Partition) -> (Bytes, (Partition, Stamp)) {
        let seen = self.of(partition);
        (self.expectation(seen), (partition, seen.known.stamp))
    }

    /// Takes in a partition's count after an append of this process. Returns the stamp that the append has left.
    pub fn note_append(&self, (partition, expected): (Partition, Stamp), appends: u64) -> (Partition, Stamp) {
        let stamp = Stamp { appends, ..expected };
        self.change(partition, stamp, |seen| {
            seen.appends = Appends { all: seen.appends.all.max(appends), own: seen.appends.own.max(appends) };
        });
        (partition, stamp)
    }

    /// Takes in that the events of such appends leave RabbitMQ.
    pub fn note_acknowledged(&self, stamps: impl IntoIterator<Item = (Partition, Stamp)>) {
        for (partition, stamp) in stamps {
            self.change(partition, stamp, |seen| {
                seen.known.stamp.appends = seen.known.stamp.appends.max(stamp.appends)
            });
        }
    }

    /// Takes in that a partition has data that may be used. An append may have been answered since it was read.
    pub fn note_intact(&self, partition: Partition, stamp: Stamp, now: Duration) {
        let seen = &mut self.partitions.lock()[usize::from(partition.0)];
        if seen.known.stamp.identity != stamp.identity {
            *seen = Seen::default();
        }
        seen.known = Known { stamp: Stamp { appends: seen.known.stamp.appends, ..stamp }, is_lost: false };
        seen.appends.all = seen.appends.all.max(stamp.appends);
        seen.at = now;
        seen.doubted_at = None;
    }

    /// Whether data that has come back still counts as lost. It may be a recent backup, which only the router can tell that
    /// has acknowledged the last events.
    pub fn is_in_doubt(&self, partition: Partition, now: Duration) -> bool {
        now < *self.partitions.lock()[usize::from(partition.0)].doubted_at.get_or_insert(now) + DOUBTED_FOR
    }

    /// Takes in that a partition lacks the data with this stamp.
    pub fn note_lost(&self, partition: Partition, stamp: Stamp) {
        let seen = &mut self.partitions.lock()[usize::from(partition.0)];
        if seen.known.stamp.identity != stamp.identity {
            *seen = Seen::default();
        }
        seen.known = Known { stamp: seen.known.stamp.merge(stamp), is_lost: true };
        seen.doubted_at = None;
        self.note_workspace();
    }

    fn change(&self, partition: Partition, stamp: Stamp, change: impl FnOnce(&mut Seen)) {
        let seen = &mut self.partitions.lock()[usize::from(partition.0)];
        if seen.known.stamp.identity == stamp.identity && stamp.identity != UNKNOWN_IDENTITY {
            change(seen);
        }
    }
}
