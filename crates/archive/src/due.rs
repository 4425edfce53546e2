//! When a journal is written, and when a partition's files are cleaned.
//!
//! A journal is written early only if that frees a good part of the memory, or a few times a minute. The number of files
//! thus follows from time and bytes, whatever customers do.

use std::time::Duration;

use recadero_core::ids::Partition;
use recadero_core::memory_pressure::{PRESSURE_PERCENT, is_near_pressure};
use recadero_core::process::clock::millis;
use recadero_core::settings::policy::ArchivePolicy;
use recadero_core::store::archive::ERASURE_DEADLINE;
use recadero_core::store::journal::{JournalStatus, POSITIONS_PER_MS};

use crate::files::DAY_MS;

/// A journal of this size is written before its interval is over.
const FULL_BYTES: u64 = 2 << 20;

/// The time from one file to the next that erasures or memory pressure can bring about.
const HURRIED_MS: u64 = 10_000;

/// Near memory pressure, the journals keep within this part of the memory.
const TIGHT_PERCENT: u64 = 2;

/// Any deliverer writes a journal that is this late. Its owner may lack the archive, or its credentials.
const OVERDUE_MS: u64 = 20_000;

/// A pass has this long to end before the deadline of the erasures that it is for.
const PASS_MS: u64 = DAY_MS;

/// What makes a journal due at one moment.
pub struct WriteRule {
    interval_ms: u64,
    full_bytes: u64,
    is_under_pressure: bool,
}

impl WriteRule {
    /// `journals` are all that have records. The memory is that of the fullest node.
    pub fn new(policy: &ArchivePolicy, journals: &[JournalStatus], (used, max): (u64, u64)) -> Self {
        let mut room = policy.buffer_bytes / 2;
        if is_near_pressure((used, max)) {
            room = room.min(max * TIGHT_PERCENT / 100);
        }
        let bytes: u64 = journals.iter().map(|journal| journal.bytes).sum();
        Self {
            interval_ms: millis(policy.interval),
            full_bytes: if bytes > room { FULL_BYTES.min(bytes / journals.len() as u64) } else { FULL_BYTES },
            is_under_pressure: max > 0 && used * 100 > max * PRESSURE_PERCENT,
        }
    }

    pub fn is_due(&self, journal: &JournalStatus, is_own: bool) -> bool {
        if !is_own {
            return journal.lag_ms() >= self.interval_ms + OVERDUE_MS;
        }
        // The last record that was written may have waited that long itself.
        let was_quiet = journal.now_ms.abs_diff(journal.position / POSITIONS_PER_MS) >= 2 * HURRIED_MS;
        let may_hurry = was_quiet || journal.lag_ms() >= HURRIED_MS;
        journal.lag_ms() >= self.interval_ms
            || journal.bytes >= self.full_bytes
            || may_hurry && (journal.has_erasures || self.is_under_pressure)
    }
}

/// The time within which any deliverer writes a record, if its storage works.
pub fn write_time(policy: &ArchivePolicy) -> Duration {
    policy.interval + Duration::from_millis(2 * OVERDUE_MS)
}

/// Whether a journal can wait until any deliverer has had time to write it, without a risk to the buffer.
pub fn can_wait_for_others(journal: &JournalStatus, policy: &ArchivePolicy, partitions: u16) -> bool {
    journal.lag_ms() < millis(write_time(policy)) && journal.bytes < policy.buffer_bytes / u64::from(partitions)
}

/// Whether a partition's files have to be cleaned. Each partition has its own time for that, whenever it was last done.
pub fn is_pass_due(partition: Partition, partitions: u16, cleaned_ms: u64, now_ms: u64) -> bool {
    let period_ms = millis(ERASURE_DEADLINE) - PASS_MS;
    let offset_ms = period_ms * u64::from(partition.0) / u64::from(partitions);
    (now_ms + offset_ms) / period_ms != (cleaned_ms + offset_ms) / period_ms
}

#[cfg(test)]
pub mod tests {
    use recadero_core::process::clock::HOUR_MS;

    use super::*;

    pub fn journal(bytes: u64) -> JournalStatus {
        JournalStatus {
            partition: Partition(0),
            now_ms: 100_000,
            bytes,
            oldest_ms: Some(70_000),
            has_erasures: false,
            last_gap: None,
            gap_of: None,
            earlier_gap: None,
            position: 0,
            writes_lost_ms: 0,
            trims: 0,
            cleaned_ms: 0,
            expired_ms: 0,
            filed: None,
        }
    }

    #[test]
    fn passes_that_were_made_together_spread_over_the_week_and_keep_the_deadline() {
        let start_ms = 20_000 * DAY_MS;
        let mut cleaned_ms = [start_ms; 64];
        for now_ms in (1..24 * 20).map(|hour| start_ms + hour * HOUR_MS) {
            let due = Vec::from_iter(
                (0..64).filter(|it| is_pass_due(Partition(*it), 64, cleaned_ms[usize::from(*it)], now_ms)),
            );
            assert!(due.len() <= 1, "{due:?} are due in one hour");
            due.iter().for_each(|it| cleaned_ms[usize::from(*it)] = now_ms);
            assert!(cleaned_ms.iter().all(|cleaned_ms| now_ms - cleaned_ms <= 6 * DAY_MS));
        }
    }

    #[test]
    fn memory_that_is_nearly_tight_hurries_only_journals_that_are_worth_it() {
        let due = |sizes: [u64; 2], percent: u64| {
            let journals = sizes.map(journal);
            let rule = WriteRule::new(&ArchivePolicy::default(), &journals, (percent * 100_000, 10_000_000));
            journals.map(|journal| rule.is_due(&journal, true))
        };
        assert_eq!(due([1_000, 900_000], 70), [false, false]);
        assert_eq!(due([1_000, 1_000], 76), [false, false]);
        assert_eq!(due([1_000, 900_000], 76), [false, true]);
        assert_eq!(due([1_000, 1_000], 81), [true, true]);
    }
}
