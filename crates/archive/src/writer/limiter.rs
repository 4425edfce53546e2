//! Keeps the journals within their limit.
//!
//! While the writer is merely slower than the intake, the intake waits, and RabbitMQ holds the events. Journals are cut only when the
//! storage has *stalled*: records have waited for a while, and no journal has given any to a file. Deliveries then go on without it.
//!
//! Each process finds that out by its own clock. Rejected:
//!
//! - The age of a journal's first record. It is also high when the writer has just returned, or has much to catch up on.
//! - As little patience with each journal. Quiet workspaces would lose their records while the writer is busy with another's import.

use std::collections::BTreeMap;
use std::time::Duration;

use recadero_core::ids::Partition;
use recadero_core::memory_pressure::report::NodeMemory;
use recadero_core::memory_pressure::{bytes_near_pressure, bytes_to_free, is_near_pressure};
use recadero_core::observe::telemetry::TelemetryEvent;
use recadero_core::process::roles::Role;
use recadero_core::store::journal::{JournalStatus, JournalStore, POSITIONS_PER_MS, evict_records};
use tokio::time::Instant;

use super::Statuses;
use crate::Archive;
use crate::due::write_time;

/// How often the journals are looked at.
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// After so long without a look, the store was away, which also stops the writer.
const BLIND_AFTER: Duration = Duration::from_secs(30);

/// One journal that gets no file for longer than any round of the writer has stalled by itself, and holds up nobody.
const STUCK_AFTER: Duration = Duration::from_mins(15);

/// Near memory pressure, the intake waits while the journals take more of a node's memory. The writer hurries from less on.
const TIGHT_PERCENT: u64 = 5;

/// Journals that are smaller together are no reason to ask for the memory.
const NEGLIGIBLE_BYTES: u64 = 64 << 10;

impl Archive {
    /// Reports what waits, and holds up the intake or cuts journals when that is too much, for ever.
    pub(crate) async fn limit_journals(&self, statuses: &Statuses<'_>, writes: bool) {
        let mut progress = Progress::default();
        loop {
            let mut holds_intake = false;
            if let Ok(store) = self.journal() {
                let journals = statuses.look().await;
                // Without a deliverer, nothing is gained by taking more events.
                let census = self.parts.store.census();
                let has_writer = writes || !census.is_some_and(|census| census.of(Role::Deliverer).is_missing());
                let now = Instant::now();
                let has_stalled = progress.has_stalled(&journals, has_writer, write_time(&self.parts.policy), now);
                let (stalled, moving): (Vec<_>, Vec<_>) =
                    journals.iter().cloned().partition(|journal| has_stalled || progress.is_stuck(journal, now));
                self.cut_excess(store, &stalled).await;
                holds_intake = self.is_too_much(&moving).await;
                self.report_backlog(&journals, holds_intake);
            }
            self.intake_gate.set_closed(holds_intake);
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }

    async fn is_too_much(&self, journals: &[JournalStatus]) -> bool {
        let crowds = |node: &NodeMemory| bytes(&of_node(journals, node)) > node.usage.1 / 100 * TIGHT_PERCENT;
        bytes(journals) > self.parts.policy.buffer_bytes || self.tight_nodes(journals).await.iter().any(crowds)
    }

    /// A cut names the size that is left, so these do not add up.
    async fn cut_excess(&self, store: &dyn JournalStore, journals: &[JournalStatus]) {
        let telemetry = &self.parts.telemetry;
        let excess = bytes(journals).saturating_sub(self.parts.policy.buffer_bytes);
        if excess > 0 {
            evict_records(store, journals, excess.min(self.lack_of_room(journals).await), telemetry).await;
        }
        for node in self.tight_nodes(journals).await {
            evict_records(store, &of_node(journals, &node), bytes_to_free(node.usage), telemetry).await;
        }
    }

    /// How much of the journals' excess has to go. They have the only copy of spilled events, which may use the free memory.
    async fn lack_of_room(&self, journals: &[JournalStatus]) -> u64 {
        let partitions: Vec<_> = journals.iter().map(|journal| journal.partition).collect();
        if self.parts.store.spilled(&partitions).await.is_ok_and(|spilled| spilled.is_empty()) {
            return u64::MAX;
        }
        match self.parts.store.memory_usage().await.map(|usage| usage.fullest) {
            Ok((_, 0)) => u64::MAX,
            Ok(usage) => bytes_near_pressure(usage),
            Err(_) => 0,
        }
    }

    /// The nodes that are near memory pressure, apart from their loans.
    async fn tight_nodes(&self, journals: &[JournalStatus]) -> Vec<NodeMemory> {
        if bytes(journals) <= NEGLIGIBLE_BYTES
            || !self.parts.store.memory_usage().await.is_ok_and(|usage| is_near_pressure(usage.fullest))
        {
            return Vec::new();
        }
        let mut nodes = self.nodes_without_loans().await.unwrap_or_default();
        nodes.retain(|node| is_near_pressure(node.usage));
        nodes
    }

    fn report_backlog(&self, journals: &[JournalStatus], holds_intake: bool) {
        let Some(lag) = journals.iter().map(JournalStatus::lag_ms).max().map(Duration::from_millis) else { return };
        let (bytes, bytes_max) = (bytes(journals), self.parts.policy.buffer_bytes);
        self.parts.telemetry.emit(&TelemetryEvent::ArchiveBacklog { bytes, bytes_max, lag, holds_intake });
    }
}

fn bytes(journals: &[JournalStatus]) -> u64 {
    journals.iter().map(|journal| journal.bytes).sum()
}

fn of_node(journals: &[JournalStatus], node: &NodeMemory) -> Vec<JournalStatus> {
    let has = |journal: &&JournalStatus| node.partitions.iter().any(|(partition, _)| *partition == journal.partition);
    journals.iter().filter(has).cloned().collect()
}

/// What a process has seen of the writers.
#[derive(Default)]
struct Progress {
    /// The trims of each journal, and since when it has had records and no further trim.
    trims: BTreeMap<Partition, (u64, Instant)>,
    looked_at: Option<Instant>,
    /// When the storage counts as stalled, unless it takes records before. `None` while it has none to take.
    stalls_at: Option<Instant>,
}

impl Progress {
    fn has_stalled(&mut self, journals: &[JournalStatus], has_writer: bool, patience: Duration, now: Instant) -> bool {
        if journals.is_empty() {
            return false;
        }
        let is_first_look = self.looked_at.replace(now).is_none_or(|earlier| now - earlier >= BLIND_AFTER);
        let mut has_written = false;
        for journal in journals {
            let (trims, since) = self.trims.entry(journal.partition).or_insert((journal.trims, now));
            has_written |= *trims != journal.trims;
            if *trims != journal.trims || journal.oldest_ms.is_none() || is_first_look || !has_writer {
                (*trims, *since) = (journal.trims, now);
            }
        }
        if !has_writer || journals.iter().all(|journal| journal.oldest_ms.is_none()) {
            self.stalls_at = None;
        } else if is_first_look && journals.iter().any(is_cut_since_last_file) {
            // A stall was found before, so a new process need not hold up the intake again.
            self.stalls_at = Some(now);
        } else if is_first_look || has_written || self.stalls_at.is_none() {
            self.stalls_at = Some(now + patience);
        }
        self.stalls_at.is_some_and(|stalls_at| stalls_at <= now)
    }

    fn is_stuck(&self, journal: &JournalStatus, now: Instant) -> bool {
        self.trims.get(&journal.partition).is_some_and(|(_, since)| now - *since >= STUCK_AFTER)
    }
}

fn is_cut_since_last_file(journal: &JournalStatus) -> bool {
    let filed_ms = journal.filed_position() / POSITIONS_PER_MS;
    journal.oldest_ms.is_some() && journal.last_gap.is_some_and(|gap| gap.records > 0 && gap.until_ms > filed_ms)
}

#[cfg(test)]
mod tests {
    use recadero_core::store::journal::Gap;

    use super::*;
    use crate::due::tests::journal;

    /// Looks at the journals every ten seconds. Returns the first second at which the storage has stalled.
    fn stalled_at(has_writer: bool, journals_at: impl Fn(u64) -> Vec<JournalStatus>) -> Option<u64> {
        let (mut progress, start, patience) = (Progress::default(), Instant::now(), Duration::from_secs(100));
        let at = |second| start + Duration::from_secs(second);
        (0..1_000)
            .step_by(10)
            .find(|second| progress.has_stalled(&journals_at(*second), has_writer, patience, at(*second)))
    }

    #[test]
    fn the_storage_stalls_when_records_were_seen_to_wait_and_no_journal_was_written() {
        let old = || JournalStatus { now_ms: 9_000_000, ..journal(1_000) };
        let empty = || JournalStatus { oldest_ms: None, ..journal(0) };
        let busy = |second| JournalStatus { partition: Partition(1), trims: second / 90, ..old() };
        assert_eq!(stalled_at(true, |_| vec![old()]), Some(100));
        assert_eq!(stalled_at(false, |_| vec![old()]), None);
        assert_eq!(stalled_at(true, |second| vec![old(), busy(second)]), None);
        assert_eq!(stalled_at(true, |second| vec![if second < 500 { empty() } else { old() }]), Some(600));
        assert_eq!(
            stalled_at(true, |second| if (50..500).contains(&second) { vec![] } else { vec![old()] }),
            Some(600)
        );
    }

    #[test]
    fn a_journal_that_is_never_written_is_stuck_although_another_is_written() {
        let (mut progress, start) = (Progress::default(), Instant::now());
        for second in (0..1_000).step_by(10) {
            let journals = [journal(1_000), JournalStatus { partition: Partition(1), trims: second, ..journal(1_000) }];
            let now = start + Duration::from_secs(second);
            assert!(!progress.has_stalled(&journals, true, Duration::from_secs(100), now));
            assert_eq!(journals.map(|journal| progress.is_stuck(&journal, now)), [second >= 900, false]);
        }
    }

    #[test]
    fn a_new_process_knows_a_stall_by_a_cut_that_no_file_has_followed() {
        let cut = |filed_ms, records| {
            let last_gap = Some(Gap { since_ms: 1_000, until_ms: 2_000, records });
            vec![JournalStatus { last_gap, position: filed_ms * POSITIONS_PER_MS, ..journal(1_000) }]
        };
        assert_eq!(stalled_at(true, |_| cut(500, 3)), Some(0));
        assert_eq!(stalled_at(true, |_| cut(3_000, 3)), Some(100));
        assert_eq!(stalled_at(true, |_| cut(500, 0)), Some(100));
    }
}
