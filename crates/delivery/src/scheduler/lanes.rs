//! The state of each lane in the scheduler, and every change of it.
//!
//! ```text
//!        ──unqueue─▶          ──start─▶
//! Queued              no state           Working
//!        ◀──queue───          ◀──end───
//! ```
//!
//! A lane that is idle, is being claimed or waits for a retry has no state here: the store knows it. Ready queues and timers
//! only give lanes an order.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

use recadero_core::ids::LaneId;
use recadero_core::store::lease::{Pool, Token};

use crate::permits::AttemptSlot;

/// The lanes that the scheduler takes care of.
#[derive(Default)]
pub(super) struct Lanes(BTreeMap<LaneId, LaneState>);

pub(super) enum LaneState {
    /// The lane is in a ready queue, or it is cold and waits to enter one.
    Queued,
    /// The lane has a worker here. It is never claimed: its lease may have expired while the commit waits for the store.
    Working {
        worker: Worker,
        pending: PendingWake,
        /// Whether it has kept its place in a queue, because it was leased before its turn.
        is_queued: bool,
    },
}

/// What the scheduler knows about a worker.
pub(super) struct Worker {
    /// Later workers have higher numbers.
    pub number: u64,
    pub slot: Arc<AttemptSlot>,
    /// The pool of its permit, until the slot says that it is slow.
    pub pool: Pool,
}

/// What happened to a lane since its worker started.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum PendingWake {
    Nothing,
    /// The lane became ready.
    Ready,
    /// The lane was leased again.
    Leased(Token),
}

impl Lanes {
    pub fn get(&self, lane: &LaneId) -> Option<&LaneState> {
        self.0.get(lane)
    }

    /// Records that a lane is ready. Returns whether the caller has to put it into a queue.
    pub fn queue(&mut self, lane: &LaneId) -> bool {
        match self.0.entry(lane.clone()) {
            Entry::Vacant(entry) => {
                entry.insert(LaneState::Queued);
                true
            }
            Entry::Occupied(entry) => {
                if let LaneState::Working { pending: pending @ PendingWake::Nothing, .. } = entry.into_mut() {
                    *pending = PendingWake::Ready;
                }
                false
            }
        }
    }

    /// Records that a lane has left its queue. Returns whether it may be claimed.
    pub fn unqueue(&mut self, lane: &LaneId) -> bool {
        if let Some(LaneState::Working { is_queued, .. }) = self.0.get_mut(lane) {
            *is_queued = false;
            return false;
        }
        self.0.remove(lane);
        true
    }

    /// Keeps a lease for later if its lane still has a worker. Returns whether it has one.
    pub fn defer_lease(&mut self, lane: &LaneId, token: Token) -> bool {
        let Some(LaneState::Working { pending, .. }) = self.0.get_mut(lane) else { return false };
        *pending = PendingWake::Leased(token);
        true
    }

    /// Gives a worker to a lane that has none.
    pub fn start(&mut self, lane: LaneId, worker: Worker) {
        let working = |is_queued| LaneState::Working { worker, pending: PendingWake::Nothing, is_queued };
        match self.0.entry(lane) {
            Entry::Vacant(entry) => {
                entry.insert(working(false));
            }
            Entry::Occupied(entry) => *entry.into_mut() = working(true),
        }
    }

    /// Removes the worker of a lane. Also returns what happened to the lane in the meantime.
    pub fn end(&mut self, lane: &LaneId) -> (Worker, PendingWake) {
        let Some((lane, LaneState::Working { worker, pending, is_queued })) = self.0.remove_entry(lane) else {
            unreachable!("a lane has one worker at a time, which ends once");
        };
        if is_queued {
            self.0.insert(lane, LaneState::Queued);
        }
        (worker, pending)
    }

    /// All lanes, in the order of their ids.
    pub fn iter(&self) -> impl Iterator<Item = (&LaneId, &LaneState)> {
        self.0.iter()
    }

    /// The leases that wait for the end of a worker.
    pub fn deferred_leases(&self) -> impl Iterator<Item = (LaneId, Token)> {
        self.iter().filter_map(|(lane, state)| match state {
            LaneState::Working { pending: PendingWake::Leased(token), .. } => Some((lane.clone(), *token)),
            LaneState::Working { .. } | LaneState::Queued => None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lane() -> LaneId {
        LaneId::parse("w/ep_a.0.0").unwrap()
    }

    fn worker() -> Worker {
        Worker { number: 1, slot: Arc::default(), pool: Pool::Healthy }
    }

    #[test]
    fn a_lane_has_one_place_in_the_queues_also_if_it_is_leased_before_its_turn() {
        let mut lanes = Lanes::default();
        assert_eq!([lanes.queue(&lane()), lanes.queue(&lane())], [true, false]);
        lanes.start(lane(), worker());
        assert_eq!(lanes.end(&lane()).1, PendingWake::Nothing);
        assert!(!lanes.queue(&lane()), "it has kept its place");
        assert!(lanes.unqueue(&lane()));
        assert_eq!(lanes.iter().count(), 0);
    }

    #[test]
    fn a_lane_with_a_worker_is_not_claimed_and_its_wake_is_kept() {
        let mut lanes = Lanes::default();
        assert!(lanes.queue(&lane()));
        lanes.start(lane(), worker());
        assert_eq!([lanes.unqueue(&lane()), lanes.queue(&lane())], [false, false]);
        assert_eq!(lanes.end(&lane()).1, PendingWake::Ready);
        assert_eq!(lanes.iter().count(), 0);
    }
}
