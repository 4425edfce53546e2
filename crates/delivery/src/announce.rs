//! Notifies the owner of a lane's partition when the lane becomes ready: directly if it is this process, otherwise
//! through the store.
//!
//! Routers know the announcer as a [`ReadyNotifier`], so that the intake does not depend on this crate. It is not part of
//! the [`Waker`], because a process without a deliverer has no waker and still announces lanes.

use std::collections::BTreeMap;
use std::sync::Arc;

use recadero_core::ids::{LaneId, Partition};
use recadero_core::store::Store;
use recadero_core::store::append::{Append, PermitReservation, ReadyNotifier};
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

use crate::members::Members;
use crate::scheduler::Waker;

/// The capacity of the channel for notifications to other processes. When it is full, notifications are lost and polls
/// find the lanes.
const REMOTE_NOTIFICATIONS_MAX: usize = 1024;

/// Announces lanes that became ready. Cheap to clone; never waits.
#[derive(Clone)]
pub struct Announcer {
    members: Arc<Members>,
    local: Option<Waker>,
    partitions: u16,
    remote: mpsc::Sender<(String, Vec<LaneId>)>,
}

impl Announcer {
    /// Creates an announcer and starts a task that notifies other processes until `stop`. `local` notifies the
    /// deliverer of this process, if it has one.
    pub fn start(
        members: Arc<Members>,
        local: Option<Waker>,
        partitions: u16,
        store: Arc<dyn Store>,
        stop: CancellationToken,
    ) -> Self {
        let (remote, mut notifications) = mpsc::channel::<(String, Vec<LaneId>)>(REMOTE_NOTIFICATIONS_MAX);
        tokio::spawn(async move {
            while let Some(Some((member, lanes))) = stop.run_until_cancelled(notifications.recv()).await {
                if let Err(error) = store.notify_ready(&member, &lanes).await {
                    tracing::debug!(%error, member, "ready notification lost; a poll will find the lanes");
                }
            }
        });
        Self { members, local, partitions, remote }
    }
}

impl ReadyNotifier for Announcer {
    fn may_reserve(&self, partition: Partition) -> bool {
        self.local.is_some() && self.members.is_mine(partition)
    }

    fn reserve(&self, events: &[Append]) -> Option<Box<dyn PermitReservation>> {
        self.local.as_ref()?.reserve(events)
    }

    fn notify_ready(&self, lanes: Vec<LaneId>) {
        let mut local_lanes = Vec::new();
        let mut remote_lanes: BTreeMap<String, Vec<LaneId>> = BTreeMap::new();
        for lane in lanes {
            match self.members.owner(Partition::of(&lane.workspace, self.partitions)) {
                Some(owner) if self.members.own_name() == Some(&owner) => local_lanes.push(lane),
                Some(owner) => remote_lanes.entry(owner).or_default().push(lane),
                None => {} // No deliverer is alive. The next one to start polls for the lanes.
            }
        }
        if let (Some(local), false) = (&self.local, local_lanes.is_empty()) {
            local.notify_ready(local_lanes);
        }
        for notification in remote_lanes {
            // If the channel is full, a poll finds the lanes.
            let _ = self.remote.try_send(notification);
        }
    }
}
