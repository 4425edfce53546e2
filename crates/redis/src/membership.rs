//! The deliverers that are alive, and notifications between processes.

pub(crate) mod census;
pub(crate) mod format;
pub(crate) mod interventions;
pub(crate) mod scripts;

use async_trait::async_trait;
use recadero_core::ids::LaneId;
use recadero_core::observe::operation::StoreOperation;
use recadero_core::process::roles::Census;
use recadero_core::store::Result;
use recadero_core::store::journal::JournalStore;
use recadero_core::store::membership::MembershipStore;
use redis::Value;
use tokio::sync::mpsc;

use self::format::check_served;
use self::scripts::Heartbeat;
use crate::RedisStore;
use crate::connection::{Connection, is_command_unavailable, permissions, store_error};
use crate::encryption::register_key;
use crate::scripts::arguments::Key;

/// A deliverer without a heartbeat for this long is considered dead.
pub(super) const MEMBER_TIMEOUT_MS: u64 = 3_000;
/// The number of notifications that can wait for a deliverer. Further ones are lost.
const NOTIFICATIONS_MAX: usize = 16;

#[async_trait]
impl MembershipStore for RedisStore {
    async fn heartbeat(&self, member: Option<&str>) -> Result<Vec<String>> {
        let name = member.unwrap_or_default().to_owned();
        let call = self.call(&Heartbeat { members: Key(self.keys.members()), timeout_ms: MEMBER_TIMEOUT_MS, name });
        let heartbeat = self.connections.with_connection(async |connection| {
            // Redis may have lost the key, or `rotate_keys` may have retired it too early.
            if let Err(error) = register_key(connection, &self.keys, &self.encryption).await {
                tracing::debug!(%error, "could not register the encryption key; the next heartbeat tries again");
            }
            if check_served(self.format()).is_err() {
                // The store may have been restored to a format that this release serves.
                self.register(connection, member).await?;
                check_served(self.format())?;
            }
            // Both at once, so that a silent server is noticed after one timeout.
            let mut other = connection.clone();
            let (registered, alive) = tokio::join!(biased; self.register(&mut other, member), call.run(connection));
            // On a Cluster, another node may have the format. The members do not depend on it.
            if let Err(error) = registered {
                tracing::debug!(%error, "could not register the process; the next heartbeat tries again");
            }
            check_served(self.format()).and(alive)
        });
        let members = self.timed(StoreOperation::Heartbeat, heartbeat).await;
        // On a Cluster, the node with the members may be the only one that is down.
        if check_served(self.format()).is_ok()
            && let Err(error) = self.record_late_start().await
        {
            tracing::debug!(%error, "could not record what the archive has missed; the next heartbeat tries again");
        }
        members
    }

    fn format(&self) -> u64 {
        self.registration.format()
    }

    fn journal(&self) -> Option<&dyn JournalStore> {
        if self.is_archiving() { Some(self) } else { None }
    }

    fn census(&self) -> Option<Census> {
        self.registration.census()
    }

    fn is_data_lost(&self) -> bool {
        self.identities.is_lost()
    }

    fn awaits_first_workspace(&self) -> bool {
        !self.identities.has_had_workspace()
    }

    async fn watch_data(&self, is_lost: bool) {
        self.watch_identities(is_lost).await;
    }

    async fn leave(&self, member: &str) -> Result<()> {
        let mut command = redis::cmd("ZREM");
        command.arg(self.keys.members()).arg(member);
        self.timed(StoreOperation::Leave, self.connections.send(&command)).await.map(drop)
    }

    async fn notify_ready(&self, member: &str, lanes: &[LaneId]) -> Result<()> {
        let lanes: Vec<String> = lanes.iter().map(ToString::to_string).collect();
        let mut command = redis::cmd("PUBLISH");
        command.arg(self.keys.ready_channel(member)).arg(lanes.join("\n"));
        // Without the permission to publish, lanes wait for the next poll. A warning at the start says so.
        let publish = async |connection: &mut Connection| match connection.send(&command).await {
            Err(error) if is_command_unavailable(&error) => Ok(Value::Nil),
            reply => reply.map_err(store_error),
        };
        self.timed(StoreOperation::NotifyReady, self.connections.with_connection(publish)).await.map(drop)
    }

    async fn ready_notifications(&self, member: &str) -> Result<mpsc::Receiver<Vec<LaneId>>> {
        let subscribed = self.connections.connector().subscribe(&self.keys.ready_channel(member)).await;
        // A warning at the start reports a missing permission.
        let error = subscribed.as_ref().err().filter(|error| !permissions::is_about_permissions(error));
        self.failures.record(StoreOperation::NotifyReady, error, self.clock.monotonic());
        let mut messages = subscribed?;
        let (sender, receiver) = mpsc::channel(NOTIFICATIONS_MAX);
        tokio::spawn(async move {
            while let Some(message) = messages.recv().await {
                let lanes = String::from_utf8_lossy(&message).lines().filter_map(LaneId::parse).collect();
                if sender.send(lanes).await.is_err() {
                    break;
                }
            }
        });
        Ok(receiver)
    }
}
