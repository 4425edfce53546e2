//! Creates a backlog that is not delivered during the run.
//!
//! The events wait for disabled endpoints in the measured workspaces, and therefore in the same partitions. They are
//! written directly to the store, because publishing a million events through RabbitMQ would take longer than the
//! measurement.

use anyhow::ensure;

use super::endpoint_config::configuration;
use super::plan::{Event, Plan};
use super::receiver::Receivers;
use recadero_core::ids::{ContactHash, EndpointId, EventType, LaneId};
use recadero_core::store::append::{Append, AppendOptions, AppendOutcome, Part, ReservedPermits};
use recadero_core::store::{AdminStore, AppendStore, QueryStore};
use recadero_redis::RedisStore;

/// The number of disabled endpoints. Each has one lane.
const ENDPOINTS: u64 = 100;

/// The number of the first event. It is above those of all events that are published.
const FIRST_NUMBER: u64 = 1_000_000_000;

/// The number of events per append.
const BATCH: u64 = 256;

/// Creates the endpoints and appends `events` events to their lanes.
pub async fn add_backlog(
    store: &RedisStore,
    plan: Plan,
    events: u64,
    receivers: &Receivers,
    now_ms: u64,
) -> anyhow::Result<()> {
    if events == 0 {
        return Ok(());
    }
    let appender = store.open_appender().await?;
    for number in 0..ENDPOINTS {
        let workspace = plan.workspace(number % plan.workspaces());
        let endpoint = EndpointId::trusted(format!("ep_waiting{number}"));
        let event_type = EventType::trusted("bench.waiting");
        let config = configuration(receivers.url(number), event_type.clone(), 1, now_ms);
        store.put_endpoint(&workspace, &endpoint, &config).await?;
        ensure!(store.disable(&workspace, &endpoint).await?.is_some(), "cannot disable {endpoint}");
        let routing_version = store.routing(&workspace).await?.version;
        let lane = LaneId { workspace: workspace.clone(), endpoint, generation: 1, index: 0 };
        let event = |number: u64| append_of(plan, number, &lane, &event_type, routing_version);
        let numbers: Vec<_> = (number..events).step_by(usize::try_from(ENDPOINTS)?).collect();
        for numbers in numbers.chunks(usize::try_from(BATCH)?) {
            let batch: Vec<_> = numbers.iter().copied().map(event).collect();
            let appended = appender.append(&batch, ReservedPermits::NONE, &AppendOptions::default()).await?;
            let is_stored = appended.outcomes.iter().all(|outcome| *outcome == AppendOutcome::Stored);
            ensure!(appended.outcomes.len() == batch.len() && is_stored, "cannot append to {lane:?}");
        }
    }
    Ok(())
}

/// An event for a lane that is not published.
pub fn append_of(plan: Plan, number: u64, lane: &LaneId, event_type: &EventType, routing_version: u64) -> Append {
    let Event { id, body, .. } = plan.event(FIRST_NUMBER + number);
    Append {
        workspace: lane.workspace.clone(),
        id,
        event_type: event_type.clone(),
        contact: Some(ContactHash::of(&number.to_string())),
        traceparent: None,
        body,
        routing_version,
        published_ms: None,
        lanes: vec![lane.clone()],
        part: Part::WHOLE,
        is_excluded_by_plan: false,
    }
}
