//! The deliverers that are alive, notifications between processes, and the orders that come with their heartbeats.

pub mod interventions;

use async_trait::async_trait;
use tokio::sync::mpsc;

use super::Result;
use super::journal::JournalStore;
use crate::ids::{LaneId, Partition};
use crate::process::roles::Census;

/// Knows the deliverers that are alive.
#[async_trait]
pub trait MembershipStore: Send + Sync {
    /// Records that a deliverer is alive, and returns the names of all that are, in order. Without a name it only
    /// returns the names.
    ///
    /// Deliverers call this every second. One that has not done so for three seconds is considered dead. So is
    /// one whose last heartbeat lies more than three seconds ahead, because the store's clock has stepped back.
    async fn heartbeat(&self, member: Option<&str>) -> Result<Vec<String>>;

    /// The [format](super::format) of the stored data, as of the last heartbeat. Nothing may be written that needs a
    /// later one.
    fn format(&self) -> u64;

    /// The journals, while the archive is on: this process or another live one has an archive.
    fn journal(&self) -> Option<&dyn JournalStore>;

    /// The processes that use the store, as of the last heartbeat. `None` before the first one, and for a store within a
    /// single process.
    fn census(&self) -> Option<Census>;

    /// Whether the store has lost its data, as of the last check. Nothing is appended then. A store within a process ends
    /// together with it, and is never lost.
    fn is_data_lost(&self) -> bool;

    /// Whether the store never had a workspace, as of the last check. It may be the wrong one, so it gets no events. A store
    /// within a process cannot be the wrong one.
    fn awaits_first_workspace(&self) -> bool;

    /// Checks the data again and again, until [`Self::is_data_lost`] is no longer `is_lost`, or writes are lost.
    /// Whatever the caller has cached
    /// from the store is invalid when this returns.
    async fn watch_data(&self, is_lost: bool);

    /// Removes a deliverer that is stopping, so others take over its partitions at once.
    async fn leave(&self, member: &str) -> Result<()>;

    /// Notifies a deliverer that lanes have become ready. A notification may be lost. The deliverer then finds the
    /// lanes when it polls.
    async fn notify_ready(&self, member: &str, lanes: &[LaneId]) -> Result<()>;

    /// Subscribes to the notifications for a deliverer, until the receiver is dropped. The channel closes when the
    /// connection is lost.
    async fn ready_notifications(&self, member: &str) -> Result<mpsc::Receiver<Vec<LaneId>>>;
}

/// The deliverer of this process. The one that owns a partition writes its files and drives its replays.
pub trait Owner: Send + Sync {
    /// Whether it owns a partition.
    fn owns(&self, partition: Partition) -> bool;

    /// Reports lanes that became ready.
    fn notify_ready(&self, lanes: Vec<LaneId>);
}
