//! Publishes events with publisher confirms. Unconfirmed events are repeated with the same ids, in the same order.

use std::time::{Duration, Instant};

use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use super::ledger::{ConfirmedEvent, Ledger};
use crate::rig::publish::Publisher;

/// The time limit for a confirm and for a connection. After that, the publisher reconnects.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(5);
/// The delay before it reconnects.
const RECONNECT_DELAY: Duration = Duration::from_millis(200);
/// The longest outage of RabbitMQ before the test fails.
const OUTAGE_MAX: Duration = Duration::from_secs(90);

/// The events to publish.
#[derive(Clone, Copy, Debug)]
pub struct TrafficPlan {
    /// The number of workspaces: `w0`, `w1`, …. They take turns.
    pub tenants: usize,
    /// The number of events, unless publishing is stopped earlier.
    pub events: usize,
    /// The number of events that are published at once. If one is not confirmed, the whole batch is repeated.
    pub batch: usize,
    /// The delay after a batch.
    pub pause: Duration,
    /// Events per second, however long confirms take. It replaces `pause`.
    pub rate: Option<u32>,
    /// The number of contacts per workspace. They take turns.
    pub contacts: u64,
    /// The number of bytes to add to each body.
    pub filler: usize,
    /// The prefix of the ids.
    pub id_prefix: &'static str,
}

impl TrafficPlan {
    /// Small events for this many workspaces.
    pub fn new(tenants: usize, events: usize) -> Self {
        let pause = Duration::from_millis(20);
        Self { tenants, events, batch: 40, pause, rate: None, contacts: 5, filler: 0, id_prefix: "e" }
    }

    /// Small events at a lower rate, until publishing is stopped.
    pub fn endless(tenants: usize) -> Self {
        Self { pause: Duration::from_millis(60), ..Self::new(tenants, usize::MAX) }
    }
}

/// A publisher in the background.
pub struct Traffic {
    stop: CancellationToken,
    task: JoinHandle<Ledger>,
}

impl Traffic {
    /// Starts publishing.
    pub fn start(url: &str, plan: TrafficPlan) -> Self {
        let stop = CancellationToken::new();
        let task = tokio::spawn(publish(url.to_owned(), plan, stop.clone()));
        Self { stop, task }
    }

    /// Waits until all events are published and confirmed.
    pub async fn finish(self) -> Ledger {
        self.task.await.expect("the publisher does not panic")
    }

    /// Stops publishing after the current batch.
    pub async fn stop(self) -> Ledger {
        self.stop.cancel();
        self.finish().await
    }

    /// Whether all events have been published.
    pub fn is_finished(&self) -> bool {
        self.task.is_finished()
    }
}

async fn publish(url: String, plan: TrafficPlan, stop: CancellationToken) -> Ledger {
    let mut ledger = Ledger::default();
    let mut publisher = None;
    let (filler, began) = (incompressible(plan.filler), Instant::now());
    for first in (0..plan.events).step_by(plan.batch) {
        if stop.is_cancelled() {
            break;
        }
        let batch: Vec<(ConfirmedEvent, String, String)> = (first..plan.events.min(first + plan.batch))
            .map(|number| {
                let tenant = number % plan.tenants;
                let contact = (number / plan.tenants) as u64 % plan.contacts;
                let id = format!("{}-w{tenant}-{number}", plan.id_prefix);
                let body = format!(r#"{{"n":{number},"contact":{{"id":{contact}}},"filler":"{filler}"}}"#);
                (ConfirmedEvent { tenant, contact, id, confirmed_at: Instant::now() }, format!("w{tenant}"), body)
            })
            .collect();
        let start = Instant::now();
        while !tokio::time::timeout(CONFIRM_TIMEOUT, publish_batch(&url, &mut publisher, &batch)).await.unwrap_or(false)
        {
            assert!(start.elapsed() < OUTAGE_MAX, "RabbitMQ did not confirm within {OUTAGE_MAX:?}");
            publisher = None;
            tokio::time::sleep(RECONNECT_DELAY).await;
        }
        let confirmed_at = Instant::now();
        ledger.0.extend(batch.into_iter().map(|(entry, ..)| ConfirmedEvent { confirmed_at, ..entry }));
        let due = |rate| Duration::from_secs(ledger.0.len() as u64) / rate;
        tokio::time::sleep(plan.rate.map_or(plan.pause, |rate| due(rate).saturating_sub(began.elapsed()))).await;
    }
    ledger
}

async fn publish_batch(
    url: &str,
    publisher: &mut Option<Publisher>,
    batch: &[(ConfirmedEvent, String, String)],
) -> bool {
    if publisher.is_none() {
        *publisher = Publisher::try_connect(url).await.ok();
    }
    let Some(publisher) = publisher else { return false };
    let mut events = Vec::with_capacity(batch.len());
    for (entry, workspace, body) in batch {
        events.push(("message.received", workspace.as_str(), entry.id.as_str(), body.as_bytes()));
    }
    publisher.try_events(events).await.unwrap_or(false)
}

/// Text for a JSON string, of which compression leaves four fifths.
pub fn incompressible(length: usize) -> String {
    let characters = std::iter::repeat_with(|| rand::random_range('#'..='~'));
    characters.filter(|character| *character != '\\').take(length).collect()
}
