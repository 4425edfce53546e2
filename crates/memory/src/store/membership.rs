//! Knows the deliverers that are alive.

use async_trait::async_trait;
use recadero_core::ids::LaneId;
use recadero_core::process::roles::Census;
use recadero_core::store::Result;
use recadero_core::store::format::FORMAT_NEWEST;
use recadero_core::store::journal::JournalStore;
use recadero_core::store::membership::MembershipStore;
use tokio::sync::mpsc;

use super::MemoryStore;

/// A deliverer is considered dead this long after its last heartbeat.
const HEARTBEAT_TIMEOUT_MS: u64 = 3_000;

/// The maximum number of notifications that wait for one deliverer. Further ones are lost.
const NOTIFICATIONS_MAX: usize = 1_024;

#[async_trait]
impl MembershipStore for MemoryStore {
    async fn heartbeat(&self, member: Option<&str>) -> Result<Vec<String>> {
        let mut state = self.lock();
        let now_ms = state.now_ms;
        if let Some(member) = member {
            state.heartbeats_ms.insert(member.to_owned(), now_ms);
        }
        state.heartbeats_ms.retain(|_, heartbeat_ms| *heartbeat_ms + HEARTBEAT_TIMEOUT_MS > now_ms);
        state.heartbeats_ms.retain(|_, heartbeat_ms| *heartbeat_ms <= now_ms + HEARTBEAT_TIMEOUT_MS);
        Ok(state.heartbeats_ms.keys().cloned().collect())
    }

    fn journal(&self) -> Option<&dyn JournalStore> {
        if self.archives { Some(self) } else { None }
    }

    fn awaits_first_workspace(&self) -> bool {
        false
    }

    async fn leave(&self, member: &str) -> Result<()> {
        let mut state = self.lock();
        state.heartbeats_ms.remove(member);
        state.subscribers.remove(member);
        Ok(())
    }

    async fn notify_ready(&self, member: &str, lanes: &[LaneId]) -> Result<()> {
        let mut state = self.lock();
        let sent = state.subscribers.get(member).map(|subscriber| subscriber.try_send(lanes.to_vec()));
        if let Some(Err(mpsc::error::TrySendError::Closed(_))) = sent {
            state.subscribers.remove(member);
        }
        Ok(())
    }

    async fn ready_notifications(&self, member: &str) -> Result<mpsc::Receiver<Vec<LaneId>>> {
        let (sender, receiver) = mpsc::channel(NOTIFICATIONS_MAX);
        self.lock().subscribers.insert(member.to_owned(), sender);
        Ok(receiver)
    }

    // The data begins and ends with the process. So no other release shares it, and it is never lost.

    fn format(&self) -> u64 {
        FORMAT_NEWEST
    }

    fn census(&self) -> Option<Census> {
        None
    }

    fn is_data_lost(&self) -> bool {
        false
    }

    async fn watch_data(&self, is_lost: bool) {
        if !is_lost {
            std::future::pending::<()>().await;
        }
    }
}
