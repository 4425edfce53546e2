//! What has become of the copies that a replay has queued.
//!
//! A replay remembers the number of each copy until it has left its lane, and then counts how it has ended. That is read from the
//! endpoint's history, so a delivery costs the same whether or not it belongs to a replay.
//!
//! Rejected: counters that each commit and each drop update. The fast path would have to read the metadata of every event.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Replay, ReplayState};
use crate::ids::{EndpointId, WorkspaceId};
use crate::reporting::notice::DropReason;
use crate::store::event_state::per_number;
use crate::store::history::{EventState, PastEvent};
use crate::store::{PAGE_ROWS_MAX, QueryStore, Result};

/// The number of a copy that the store has not numbered yet, or has not found.
pub const NO_NUMBER: u64 = 0;

/// How many of the latest failed copies are remembered. An endpoint is usually disabled after a few.
const FAILED_COPIES_MAX: usize = 1_000;

/// A copy that a replay has added to a lane.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct QueuedCopy {
    /// Its number at the endpoint.
    pub seq: u64,
    /// Why its event was dropped, if it was. The event is dropped for this reason again if the copy is withdrawn.
    pub dropped: Option<DropReason>,
}

/// The copies of a replay.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct Progress {
    /// Whether the sources have no further event.
    pub has_queued_all: bool,
    /// The copies that are not known to have left their lanes.
    #[serde(with = "runs")]
    pub queued: Vec<QueuedCopy>,
    pub delivered: u64,
    /// The number of copies that were dropped.
    pub failed: u64,
    /// The latest of them. *Enable* can put them back into their lanes.
    #[serde(with = "runs")]
    pub failed_copies: Vec<QueuedCopy>,
    /// The endpoint's enable epoch when those were last examined.
    pub enable_epoch: u64,
    /// The number of copies that were skipped or withdrawn.
    pub unsent: u64,
    /// When the last copy ended, in Unix milliseconds, or 0.
    pub last_end_ms: u64,
}

/// How far a replay has got. Each of its events is in one of these numbers.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Counts {
    pub delivered: u64,
    /// In a lane, or still to be added to one.
    pub waiting: u64,
    /// Dropped after it was queued.
    pub failed: u64,
    /// Left out by a stop, skipped, or no longer stored when its turn came.
    pub unsent: u64,
    /// Queued, without a record of how it has ended.
    pub unknown: u64,
}

impl Counts {
    pub fn total(self) -> u64 {
        self.delivered + self.waiting + self.failed + self.unsent + self.unknown
    }
}

impl Replay {
    pub fn counts(&self) -> Counts {
        let Progress { delivered, failed, unsent, .. } = self.progress;
        let in_lanes = self.progress.queued.len() as u64;
        let unknown = self.resent.saturating_sub(delivered + failed + unsent + in_lanes);
        let not_queued = self.matched.saturating_sub(self.resent);
        if self.has_more_to_queue() {
            Counts { delivered, waiting: in_lanes + not_queued, failed, unsent, unknown }
        } else {
            Counts { delivered, waiting: in_lanes, failed, unsent: unsent + not_queued, unknown }
        }
    }

    /// Adds the copies of a step, each with the reason for which its event was dropped. The store then numbers them.
    pub fn add_copies(&mut self, dropped: impl IntoIterator<Item = Option<DropReason>>) {
        for dropped in dropped {
            self.progress.queued.push(QueuedCopy { seq: NO_NUMBER, dropped });
            self.resent += 1;
        }
    }

    /// Gives the copies of the last step their numbers, unless they have them. One that gets [`NO_NUMBER`] was not resent.
    pub fn number_copies(&mut self, numbers: &[u64]) {
        let queued = &mut self.progress.queued;
        for (copy, seq) in queued.iter_mut().filter(|copy| copy.seq == NO_NUMBER).zip(numbers) {
            copy.seq = *seq;
        }
        let not_found = queued.extract_if(.., |copy| copy.seq == NO_NUMBER).count();
        self.resent = self.resent.saturating_sub(not_found as u64);
    }

    /// Counts the copies that have left their lanes. A replay that has queued all of its events is done when none is left.
    ///
    /// # Errors
    ///
    /// Those of the store.
    pub async fn settle(
        &mut self,
        store: &(impl QueryStore + ?Sized),
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
    ) -> Result<()> {
        let mut ended: BTreeSet<u64> = self.progress.queued.iter().map(|copy| copy.seq).collect();
        for numbers in Vec::from_iter(ended.clone()).chunks(PAGE_ROWS_MAX) {
            for waiting in store.waiting_among(workspace, endpoint, numbers).await? {
                ended.remove(&waiting);
            }
        }
        let ends = read_ends(store, workspace, endpoint, &ended).await?;
        for copy in std::mem::take(&mut self.progress.queued) {
            if !ended.contains(&copy.seq) {
                self.progress.queued.push(copy);
            } else if let Some(end) = ends.get(&copy.seq) {
                self.count_end(copy, end);
            }
        }
        let progress = &mut self.progress;
        progress.failed_copies.drain(..progress.failed_copies.len().saturating_sub(FAILED_COPIES_MAX));
        if self.state == ReplayState::Running && progress.has_queued_all && progress.queued.is_empty() {
            self.state = ReplayState::Done;
        }
        if self.state != ReplayState::Running {
            progress.failed_copies.clear();
        }
        Ok(())
    }

    /// Follows the failed copies again if the endpoint was enabled since they were dropped, which may have restored them.
    pub fn follow_restored(&mut self, enable_epoch: u64) {
        let progress = &mut self.progress;
        if progress.enable_epoch != enable_epoch {
            progress.enable_epoch = enable_epoch;
            progress.failed -= progress.failed_copies.len() as u64;
            progress.queued.append(&mut progress.failed_copies);
        }
    }

    fn count_end(&mut self, copy: QueuedCopy, end: &PastEvent) {
        let progress = &mut self.progress;
        progress.last_end_ms = progress.last_end_ms.max(end.at_ms);
        match end.state {
            // It was restored between the two reads.
            EventState::Waiting => progress.queued.push(copy),
            EventState::Delivered => progress.delivered += 1,
            EventState::Skipped(_) => progress.unsent += 1,
            // The history has a withdrawal as a drop.
            EventState::Dropped(_) if self.state == ReplayState::Cancelled => progress.unsent += 1,
            EventState::Dropped(_) => {
                progress.failed += 1;
                progress.failed_copies.push(copy);
            }
        }
    }
}

/// What the history has about these numbers.
async fn read_ends(
    store: &(impl QueryStore + ?Sized),
    workspace: &WorkspaceId,
    endpoint: &EndpointId,
    numbers: &BTreeSet<u64>,
) -> Result<BTreeMap<u64, PastEvent>> {
    let mut ends = BTreeMap::new();
    let mut read_until = 0;
    while let Some(&first) = numbers.range(read_until + 1..).next() {
        read_until = *numbers.range(first..first + PAGE_ROWS_MAX as u64).next_back().unwrap_or(&first);
        let page = store.history(workspace, endpoint, first - 1, (read_until - first + 1) as usize).await?;
        ends.extend(per_number(page.events).into_iter().map(|event| (event.seq, event)));
    }
    Ok(ends)
}

/// Stores copies as runs of consecutive numbers, because every step writes the record.
mod runs {
    use serde::{Deserialize, Deserializer, Serializer};

    use super::{DropReason, NO_NUMBER, QueuedCopy};

    /// The first number, how many copies there are, and why their events were dropped.
    type Run = (u64, u64, Option<DropReason>);

    pub fn serialize<S: Serializer>(copies: &[QueuedCopy], serializer: S) -> Result<S::Ok, S::Error> {
        let runs = copies.chunk_by(|one, next| *next == nth(one.seq, 1, one.dropped));
        serializer.collect_seq(runs.map(|run| (run[0].seq, run.len(), run[0].dropped)))
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<QueuedCopy>, D::Error> {
        let runs = Vec::<Run>::deserialize(deserializer)?.into_iter();
        Ok(runs.flat_map(|(first, count, dropped)| (0..count).map(move |index| nth(first, index, dropped))).collect())
    }

    fn nth(first: u64, index: u64, dropped: Option<DropReason>) -> QueuedCopy {
        QueuedCopy { seq: if first == NO_NUMBER { NO_NUMBER } else { first + index }, dropped }
    }
}
