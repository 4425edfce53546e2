//! How the routers of several processes share the queues.
//!
//! Every process subscribes to every queue. RabbitMQ gives a queue to its oldest subscription, so a router passes its queue on by
//! ending its subscription in order, and subscribing again. It does so if the store's census has another router, and:
//!
//! - its process has more than its share: the number of queues divided by that of the working routers, rounded up. Nothing moves
//!   once no process has more. RabbitMQ does not say who is active, so a queue counts from its first message.
//! - or the store has not accepted its events for [`STOPPED_FOR_MAX`].
//!
//! A router that cannot write subscribes only to a queue without a consumer. So it gets none from another router. Meanwhile it does
//! not count as working, and does not lower their shares.
//!
//! Rejected:
//!
//! - Consumer priorities. RabbitMQ 3 ignores them. In 4.3, a consumer that ends while it hands over its queue can become active again.
//! - RabbitMQ's count of consumers. That of a quorum queue leaves out those that stand by.
//! - Dividing the queues through the store, as deliverers divide partitions. RabbitMQ already decides who is active, and two
//!   deciders can disagree.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use recadero_core::messaging::broker::Broker;
use recadero_core::observe::telemetry::{Telemetry, TelemetryEvent};
use recadero_core::process::roles::Performers;
use recadero_core::store::AppendStore;
use tokio::time::{Instant, sleep, timeout};

use crate::intake_health::IntakeHealth;

/// How often a router asks whether it has to subscribe, or to pass its queue on.
const CHECK_EVERY: Duration = Duration::from_secs(2);

/// This outlasts a failover of the store, during which no other router could write either.
const STOPPED_FOR_MAX: Duration = Duration::from_secs(15);

/// For how long a router keeps a queue that nobody else has consumed. The census counts a process for ten seconds after its end.
const KEPT_IF_ALONE_FOR: Duration = Duration::from_secs(10);

/// Counts the routers, as of the last heartbeat.
pub type RouterCensus = Arc<dyn Fn() -> Performers + Send + Sync>;

/// How long a trial write may take. It waits for replicas, as an append does.
const WRITE_WAIT_MAX: Duration = Duration::from_secs(10);

/// The queues from which the current subscriptions of a process have received messages.
#[derive(Default)]
pub(super) struct ActiveQueues(Mutex<BTreeMap<usize, Tenure>>);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Tenure {
    Staying,
    Leaving,
}

impl ActiveQueues {
    pub(super) fn record_message(&self, queue: usize) {
        self.0.lock().entry(queue).or_insert(Tenure::Staying);
    }

    pub(super) fn record_end(&self, queue: usize) {
        self.0.lock().remove(&queue);
    }

    /// Decides that the process leaves a queue if it has more than its share. One lock keeps its routers from all leaving at once.
    fn leave_if_above(&self, queue: usize, share: usize) -> bool {
        let mut queues = self.0.lock();
        let is_above = queues.values().filter(|tenure| **tenure == Tenure::Staying).count() > share;
        let Some(tenure) = queues.get_mut(&queue) else { return false };
        if is_above {
            *tenure = Tenure::Leaving;
        }
        is_above
    }
}

/// Decides when the router of a queue subscribes, and when it passes the queue on.
pub(super) struct Sharing {
    pub(super) queue: usize,
    pub(super) broker: Arc<dyn Broker>,
    pub(super) store: Arc<dyn AppendStore>,
    pub(super) health: Arc<IntakeHealth>,
    pub(super) routers: RouterCensus,
    pub(super) telemetry: Telemetry,
}

impl Sharing {
    /// Waits until the store has accepted a write, or nobody else consumes the queue. Returns whether nobody does.
    pub(super) async fn until_may_subscribe(&self) -> bool {
        let queue = self.queue;
        let mut has_warned = false;
        let is_alone = loop {
            if !self.is_consumed().await {
                break true;
            }
            // The other router reports why its events wait.
            self.health.release_queue(queue);
            self.health.update_broker(queue, None);
            self.telemetry.emit(&TelemetryEvent::QueueLeftToOthers { queue, is_left: true });
            let error = match timeout(WRITE_WAIT_MAX, self.try_write()).await {
                Ok(Ok(())) => break false,
                Ok(Err(error)) => error.to_string(),
                Err(_) => "no response".to_owned(),
            };
            if !has_warned {
                tracing::warn!(queue, error, "router cannot write to the store; it leaves the queue to others");
            }
            has_warned = true;
            sleep(CHECK_EVERY).await;
        };
        self.telemetry.emit(&TelemetryEvent::QueueLeftToOthers { queue, is_left: false });
        is_alone
    }

    /// Waits until the subscription has to end, so that another router gets the queue.
    pub(super) async fn until_must_pass_on(&self, was_alone: bool) {
        let queue = self.queue;
        let mut worked_at = Instant::now();
        let kept_until = if was_alone { worked_at + KEPT_IF_ALONE_FOR } else { worked_at };
        let reason = loop {
            sleep(CHECK_EVERY).await;
            if !self.health.is_stopped(queue) {
                worked_at = Instant::now();
            }
            let routers = (self.routers)();
            let has_successor = routers.working > 0 && routers.working + routers.failing > 1;
            if !has_successor || Instant::now() < kept_until {
                continue;
            }
            if worked_at.elapsed() >= STOPPED_FOR_MAX {
                break "store";
            }
            if self.health.active_queues.leave_if_above(queue, self.broker.queues().div_ceil(routers.working as usize))
            {
                break "share";
            }
        };
        tracing::info!(queue, reason, "router passes its queue on");
    }

    /// `false` if the broker does not say. A subscription then reports any error.
    async fn is_consumed(&self) -> bool {
        let depth = timeout(CHECK_EVERY, self.broker.queue_depth(self.queue)).await;
        matches!(depth, Ok(Ok(Some(depth))) if depth.is_consumed)
    }

    async fn try_write(&self) -> recadero_core::store::Result<()> {
        self.store.open_appender().await?.try_write().await
    }
}
