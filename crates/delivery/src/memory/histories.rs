//! The endpoints with the most history.
//!
//! Maintenance measures them, but a round can take a minute, in which busy endpoints would fill the store. While memory is
//! short, the commits of this process therefore add what they write.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use recadero_core::ids::{EndpointId, Partition, WorkspaceId};
use recadero_core::memory_pressure::history::HistoryKind;
use recadero_core::memory_pressure::report::{Footprint, NodeMemory};
use recadero_core::memory_pressure::{EvictionCandidate, EvictionCandidates};
use recadero_core::store::lease::Commit;

/// What a row takes without the response.
const ROW_BYTES: usize = 200;

/// The number of cuts that are sent together. One by one, each would wait for the calls of a busy store.
const CUTS_AT_ONCE: usize = 32;

/// What a cut deletes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cut {
    /// The older half of one kind of history.
    Half(HistoryKind),
    /// The summaries of older rows. Measurements do not tell them apart, so all history of deliveries counts until it has had
    /// this cut.
    Summaries,
}

pub const DELIVERIES: Cut = Cut::Half(HistoryKind::Deliveries);

type Candidates = BTreeMap<(Cut, Partition), EvictionCandidates>;

#[derive(Default)]
pub struct Histories {
    candidates: Mutex<Candidates>,
    follows_commits: AtomicBool,
}

impl Histories {
    pub fn follow_commits(&self, follows: bool) {
        self.follows_commits.store(follows, Ordering::Relaxed);
    }

    /// Adds about as much as a commit leaves behind.
    pub fn add_commit(&self, partition: Partition, commit: &Commit) {
        if self.follows_commits.load(Ordering::Relaxed) {
            let events = 1 + commit.finished_followers().len();
            let bytes = (commit.row.excerpt.len() + events * (ROW_BYTES + commit.body_bytes / 2)) as u64;
            let (workspace, endpoint) = (commit.lane.workspace.clone(), commit.lane.endpoint.clone());
            let candidate = EvictionCandidate { bytes, workspace, endpoint };
            let mut candidates = self.candidates.lock();
            for cut in [DELIVERIES, Cut::Summaries] {
                candidates.entry((cut, partition)).or_default().add(candidate.clone());
            }
        }
    }

    /// Replaces what is known of an endpoint by a measurement. At most `summaries` bytes of it are summaries.
    pub fn set(
        &self,
        partition: Partition,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        footprint: &Footprint,
        summaries: u64,
    ) {
        let mut candidates = self.candidates.lock();
        for (cut, bytes) in [
            (DELIVERIES, footprint.spare_deliveries),
            (Cut::Half(HistoryKind::Failures), footprint.spare_failures),
            (Cut::Summaries, summaries),
        ] {
            let candidate = EvictionCandidate { bytes, workspace: workspace.clone(), endpoint: endpoint.clone() };
            candidates.entry((cut, partition)).or_default().update(candidate);
        }
    }

    /// The known bytes on a node that such cuts could free.
    pub fn total(&self, node: &NodeMemory, cut: Cut) -> u64 {
        let candidates = self.candidates.lock();
        let known = node.partitions.iter().filter_map(|(partition, _)| candidates.get(&(cut, *partition)));
        known.map(EvictionCandidates::total).sum()
    }

    /// Takes the largest histories on a node, as many as it takes to free `bytes` by halving them.
    pub fn take_largest(&self, node: &NodeMemory, kind: Cut, bytes: u64) -> Vec<(Partition, EvictionCandidate)> {
        let mut candidates = self.candidates.lock();
        let (mut taken, mut expected) = (Vec::<(Partition, EvictionCandidate)>::new(), 0);
        while taken.len() < CUTS_AT_ONCE && expected < bytes {
            let largest_of = |partition: Partition| Some((partition, candidates.get(&(kind, partition))?.largest()?));
            let of_partitions = node.partitions.iter().filter_map(|(partition, _)| largest_of(*partition));
            let Some((partition, largest)) = of_partitions.max_by_key(|(_, largest)| largest.bytes) else { break };
            // Otherwise the first one is still the largest after its cut.
            if taken.first().is_some_and(|(_, first)| 2 * largest.bytes < first.bytes) {
                break;
            }
            let largest = largest.clone();
            expected += largest.bytes.div_ceil(2);
            candidates.entry((kind, partition)).or_default().update(EvictionCandidate { bytes: 0, ..largest.clone() });
            taken.push((partition, largest));
        }
        taken
    }
}
