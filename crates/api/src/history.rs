//! What became of an endpoint's events, and sending them again. [`recadero_history`] answers, and these modules translate.

pub mod attempts;
pub mod dropped;
pub(crate) mod event_log;
pub mod event_search;
pub mod events;
pub(crate) mod queue;
pub mod replays;
pub(crate) mod sequence;
pub(crate) mod stats;

use recadero_core::ids::WorkspaceId;
use recadero_history::{Parts, Reader};

use crate::Service;
use crate::serve::admit::{begin_scan, read_time_left, scan_time_left};

impl Service {
    /// Reads a workspace's history, within the time of the current request. The caller checks who may see payloads.
    pub fn history<'a>(&'a self, workspace: &'a WorkspaceId) -> Reader<'a> {
        let Self { policy, telemetry, .. } = self;
        let store = &*self.store;
        let archive = store.journal().and(self.archive.as_deref());
        let now_ms = self.now_ms();
        let parts = Parts { store, archive, policy, telemetry, now_ms, read_time_left, scan_time_left, begin_scan };
        Reader::new(parts, workspace)
    }

    /// Whether there is an archive that is not turned off.
    pub fn has_archive(&self) -> bool {
        self.archive.is_some() && self.store.journal().is_some()
    }
}
