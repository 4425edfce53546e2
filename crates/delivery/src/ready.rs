//! Ready lanes that wait for a permit, and the order in which they get one.
//!
//! Workspaces take turns, however many lanes each of them has. While other workspaces wait, none gets more than its
//! share of the suspect permits. A workspace that waits alone
//! can have all of them.

use recadero_core::ids::{LaneId, WorkspaceId};
use recadero_core::store::lease::Pool;

use crate::permits::Permits;
use crate::turns::Turns;

/// The maximum number of lanes in the queue. Polls find any others later.
const LANES_MAX: usize = 65_536;

/// The maximum number of lanes of one workspace, which leaves room for others.
const WORKSPACE_LANES_MAX: usize = LANES_MAX / 4;

/// The lanes that wait for a permit of one pool.
#[derive(Debug)]
pub struct ReadyQueue {
    pool: Pool,
    lanes: Turns<LaneId>,
}

impl ReadyQueue {
    /// Creates an empty queue.
    pub fn new(pool: Pool) -> Self {
        Self { pool, lanes: Turns::default() }
    }

    /// The number of lanes.
    pub fn len(&self) -> usize {
        self.lanes.len()
    }

    /// Whether there are no lanes.
    pub fn is_empty(&self) -> bool {
        self.lanes.is_empty()
    }

    /// Adds a lane. Returns `false` if there is no room for it.
    pub fn push(&mut self, lane: LaneId) -> bool {
        if self.len() >= LANES_MAX || self.lanes.len_of(&lane.workspace) >= WORKSPACE_LANES_MAX {
            return false;
        }
        self.lanes.push(lane.workspace.clone(), lane);
        true
    }

    /// Whether a workspace has used up its share while another one waits.
    pub fn must_wait(&self, workspace: &WorkspaceId, permits: &Permits) -> bool {
        self.pool == Pool::Suspect && self.lanes.has_others(workspace) && permits.has_full_suspect_share(workspace)
    }

    /// Removes the lane that gets the next permit. The search is short: it skips only workspaces with a full share, and
    /// few can have one at the same time.
    pub fn pop(&mut self, permits: &Permits) -> Option<LaneId> {
        let (pool, has_shares) = (self.pool, self.pool == Pool::Suspect && self.lanes.workspaces() > 1);
        self.lanes.pop(|workspace| {
            permits.is_free_for(pool, workspace) && !(has_shares && permits.has_full_suspect_share(workspace))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lane(workspace: &str, index: u16) -> LaneId {
        LaneId::parse(&format!("{workspace}/ep_1.0.{index}")).unwrap()
    }

    fn queue(pool: Pool, lanes: &[(&str, u16)]) -> ReadyQueue {
        let mut queue = ReadyQueue::new(pool);
        for (workspace, count) in lanes {
            assert!((0..*count).all(|index| queue.push(lane(workspace, index))));
        }
        queue
    }

    /// Gives out permits until none are left or every lane must wait. Returns the workspaces that got them.
    fn give_out(queue: &mut ReadyQueue, permits: &mut Permits) -> Vec<String> {
        let mut workspaces = Vec::new();
        while permits.free(queue.pool) > 0 {
            let Some(lane) = queue.pop(permits) else { break };
            assert!(permits.try_acquire(queue.pool, &lane.workspace));
            workspaces.push(lane.workspace.as_str().to_owned());
        }
        workspaces
    }

    fn count(workspaces: &[String], workspace: &str) -> usize {
        workspaces.iter().filter(|name| *name == workspace).count()
    }

    /// Has 16 suspect permits, so a share is four.
    fn permits() -> Permits {
        Permits::new(64, 100)
    }

    #[test]
    fn workspaces_take_turns_and_their_lanes_keep_their_order() {
        let mut queue = queue(Pool::Healthy, &[("a", 100), ("b", 2), ("c", 1)]);
        let next: Vec<_> = (0..6).map(|_| queue.pop(&permits()).unwrap().to_string()).collect();
        let expected = ["a/ep_1.0.0", "b/ep_1.0.0", "c/ep_1.0.0", "a/ep_1.0.1", "b/ep_1.0.1", "a/ep_1.0.2"];
        assert_eq!(next, expected);
        assert_eq!(queue.len(), 97);
    }

    #[test]
    fn no_workspace_gets_more_than_a_quarter_of_the_suspect_permits_while_others_wait() {
        let mut queue = queue(Pool::Suspect, &[("a", 1000), ("b", 1000), ("c", 2)]);
        let workspaces = give_out(&mut queue, &mut permits());
        assert_eq!(["a", "b", "c"].map(|name| count(&workspaces, name)), [4, 4, 2]);
    }

    #[test]
    fn a_latecomer_does_not_wait_for_a_thousand_lanes_of_another_workspace() {
        let (mut queue, mut permits) = (queue(Pool::Suspect, &[("a", 1000)]), permits());
        assert!(queue.push(lane("b", 0)));
        assert_eq!(count(&give_out(&mut queue, &mut permits), "b"), 1);
    }

    #[test]
    fn a_workspace_can_have_all_suspect_permits_while_no_other_waits() {
        let (mut queue, mut permits) = (queue(Pool::Suspect, &[("a", 1000), ("b", 1)]), permits());
        let workspaces = give_out(&mut queue, &mut permits);
        assert_eq!((count(&workspaces, "a"), count(&workspaces, "b")), (15, 1));
        permits.release(Pool::Suspect, &WorkspaceId::trusted("a"));
        assert!(queue.push(lane("b", 1)));
        assert_eq!(give_out(&mut queue, &mut permits), ["b"]);
    }

    #[test]
    fn one_workspace_can_have_all_healthy_permits_but_those_kept_for_others() {
        let (mut queue, mut permits) = (queue(Pool::Healthy, &[("a", 1000), ("b", 1)]), permits());
        assert_eq!(count(&give_out(&mut queue, &mut permits), "a"), 41);
        assert!(queue.push(lane("c", 0)) && queue.push(lane("c", 1)));
        assert_eq!(give_out(&mut queue, &mut permits), ["c"]);
    }

    #[test]
    fn the_queue_is_bounded_and_no_workspace_can_fill_it() {
        let mut queue = ReadyQueue::new(Pool::Healthy);
        for workspace in ["a", "b", "c", "d", "e"] {
            let before = queue.len();
            let added = (0..=u16::MAX).filter(|index| queue.push(lane(workspace, *index))).count();
            assert_eq!(added, if workspace == "e" { 0 } else { WORKSPACE_LANES_MAX });
            assert_eq!(queue.len(), before + added);
        }
        assert!(queue.pop(&permits()).is_some() && queue.push(lane("e", 0)));
    }
}
