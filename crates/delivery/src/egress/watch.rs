//! Follows a deliverer's egress outages until they end, and tells the operator, the other deliverers and the API.
//!
//! A deliverer that is cut off says so in the store. While another one has not, it stands aside. If all have, each keeps its
//! partitions, and serves whom it can reach.
//!
//! An outage ends when its probes pass, or when no deliverer has a postponed lane.

use std::sync::Arc;
use std::time::Duration;

use recadero_core::attempts::egress::Fault;
use recadero_core::observe::telemetry::TelemetryEvent;
use recadero_core::store::Result;
use recadero_core::store::ephemeral::EphemeralKey;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::judge::{Judge, Outage};
use crate::components::Components;
use crate::worker::WorkerContext;

/// The pause between the probes of an outage.
const REVIEW_PAUSE: Duration = Duration::from_secs(2);

/// How long the store keeps what a deliverer has said. It outlasts a pause and the probes.
const ANNOUNCED_FOR: Duration = Duration::from_secs(10);

/// How long the store remembers the minutes of an outage. A notice is retried for as long.
const REMEMBERED_FOR: Duration = Duration::from_secs(24 * 60 * 60);

/// The shortest time between two lines of the log about the same outage.
const LOG_INTERVAL: Duration = Duration::from_secs(60);

/// A deliverer that stands aside has no lanes that could prove its verdict wrong. After this time, it takes some again.
const ASIDE_MAX: Duration = Duration::from_secs(15 * 60);

/// Runs until `stop`. Without postponed lanes, it does nothing.
pub async fn run(context: Arc<WorkerContext>, stop: CancellationToken) {
    let Some(judge) = &context.judge else { return };
    while stop.run_until_cancelled(context.postponed.until_next()).await.is_some() {
        if !judge.outages().is_empty() {
            stop.run_until_cancelled(follow(judge, &context)).await;
            context.components.telemetry.emit(&TelemetryEvent::EgressOutages { faults: &[] });
        }
    }
}

async fn follow(judge: &Arc<Judge>, context: &WorkerContext) {
    let Components { store, clock, telemetry, .. } = &context.components;
    let members = &context.members;
    let own_key = cut_off_key(members.own_name().unwrap_or_default());
    let since = clock.monotonic();
    let mut had_lanes_at = since;
    let mut logged: Option<(Vec<Fault>, Duration)> = None;
    loop {
        let outages: Vec<_> = judge.outages().into_values().collect();
        let now = clock.monotonic();
        if !context.postponed.is_empty() {
            had_lanes_at = now;
        } else if !waits_elsewhere(context, now.saturating_sub(had_lanes_at)).await {
            break;
        }
        if outages.is_empty() {
            break;
        }
        let faults: Vec<_> = outages.iter().map(|outage| outage.fault).collect();
        telemetry.emit(&TelemetryEvent::EgressOutages { faults: &faults });
        if logged.as_ref().is_none_or(|(known, at)| *known != faults || now >= *at + LOG_INTERVAL) {
            outages.iter().for_each(log);
            logged = Some((faults, now));
        }
        let telling = async {
            let own_majority = served_majority(judge, context, &outages, since);
            // If the store fails, the next round tells it again. Until then, everybody keeps their events.
            let majority = match timeout(REVIEW_PAUSE, announce(context, &own_key, own_majority)).await {
                Ok(Ok(majority)) => majority,
                Ok(Err(_)) | Err(_) => Some(0),
            };
            context.postponed.set_may_lose_events(majority.is_some_and(|majority| majority > 0));
            if majority.is_some_and(|majority| majority <= 0) {
                context.delays.record_postponed(outages[0].fault.stage.shortage());
            }
        };
        tokio::join!(biased; telling, sleep(REVIEW_PAUSE));
        judge.review().await;
    }
    context.postponed.set_may_lose_events(false);
    members.stand_aside(false, &**store).await;
    if logged.is_some() {
        tracing::info!("egress outage ended");
        // Both would also expire. A deliverer that is still cut off writes the second again.
        let _ = store.get_and_delete(&own_key).await;
        let _ = store.get_and_delete(&EphemeralKey::egress_outage()).await;
    }
}

/// Whether the outage still matters for a deliverer that has had no postponed lane for this long.
async fn waits_elsewhere(context: &WorkerContext, without_lanes_for: Duration) -> bool {
    if context.members.is_aside() {
        return without_lanes_for < ASIDE_MAX;
    }
    let key = EphemeralKey::egress_outage();
    !context.members.others().is_empty() && !matches!(context.components.store.get(&key).await, Ok(None))
}

/// How many more of this deliverer's workspaces are served than not.
fn served_majority(judge: &Judge, context: &WorkerContext, outages: &[Outage], since: Duration) -> i64 {
    let now = judge.clock.monotonic();
    // A host that passes a lookup can still be cut off at a later stage.
    let last_stage = outages.iter().max_by_key(|outage| outage.fault.stage);
    let spared = last_stage.map_or(&[][..], |outage| &outage.spared);
    let waiting = context.postponed.workspaces();
    let mut traffic = judge.traffic();
    for workspace in waiting {
        traffic.record_postponed(workspace, now);
    }
    traffic.served_majority(since, spared, now)
}

/// Says that this deliverer is cut off, with its majority of served workspaces. Returns the sum of all deliverers' majorities,
/// or `None` if one of them is not cut off.
async fn announce(context: &WorkerContext, own_key: &EphemeralKey, mut majority: i64) -> Result<Option<i64>> {
    let store = &*context.components.store;
    let members = &context.members;
    let has_lanes = context.postponed.has_waiting();
    store.put(own_key, &majority.to_string(), ANNOUNCED_FOR).await?;
    for other in members.others() {
        let Some(text) = store.get(&cut_off_key(&other)).await? else {
            if has_lanes {
                members.stand_aside(true, store).await;
            }
            return Ok(None);
        };
        majority += text.parse::<i64>().unwrap_or_default();
    }
    members.stand_aside(false, store).await;
    if !context.postponed.is_empty() {
        store.put(&EphemeralKey::egress_outage(), "yes", ANNOUNCED_FOR).await?;
        let this_minute = EphemeralKey::egress_outage_at(context.components.clock.unix_ms());
        store.put_if_absent(&this_minute, "yes", REMEMBERED_FOR).await?;
    }
    Ok(Some(majority))
}

fn cut_off_key(member: &str) -> EphemeralKey {
    EphemeralKey::of(&["cut off", member])
}

fn log(Outage { fault, detail, witnesses, .. }: &Outage) {
    if let Some(detail) = detail {
        tracing::warn!(
            stage = fault.stage.as_str(),
            cause = fault.cause.as_str(),
            detail,
            witnesses = Vec::from_iter(witnesses.iter().map(|workspace| workspace.as_str())).join(" "),
            "egress outage; requests are postponed; try `recadero doctor --egress URL`"
        );
    }
}
