//! Follows a deliverer's egress outages until they end, and tells the operator, the other deliverers and the API.
//!
//! A deliverer that is cut off says so in the store. While another one has not, it stands aside. If all have, each keeps its
//! partitions, and serves whom it can reach.

use std::sync::Arc;
use std::time::Duration;

use recadero_core::attempts::egress::Fault;
use recadero_core::observe::telemetry::TelemetryEvent;
use recadero_core::store::ephemeral::EphemeralKey;
use recadero_core::store::{Result, Store};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::judge::{Judge, Outage};
use crate::components::Components;
use crate::members::Members;

/// The pause between the controls of an outage.
const REVIEW_PAUSE: Duration = Duration::from_secs(2);

/// How long the store keeps what a deliverer has said. It outlasts a pause and the controls.
const ANNOUNCED_FOR: Duration = Duration::from_secs(10);

/// The shortest time between two lines of the log about the same outage.
const LOG_INTERVAL: Duration = Duration::from_secs(60);

/// Runs until `stop`. Without an outage, it does nothing.
pub async fn run(judge: Arc<Judge>, components: Components, members: Arc<Members>, stop: CancellationToken) {
    while stop.run_until_cancelled(judge.outage_began.notified()).await.is_some() {
        stop.run_until_cancelled(follow(&judge, &components, &members)).await;
        components.telemetry.emit(&TelemetryEvent::EgressOutages { faults: &[] });
    }
}

async fn follow(judge: &Arc<Judge>, components: &Components, members: &Members) {
    let Components { store, clock, telemetry, .. } = components;
    let own_key = cut_off_key(members.own_name().unwrap_or_default());
    let mut logged: Option<(Vec<Fault>, Duration)> = None;
    loop {
        let outages = judge.outages();
        if outages.is_empty() {
            break;
        }
        let faults: Vec<_> = outages.values().map(|outage| outage.fault).collect();
        telemetry.emit(&TelemetryEvent::EgressOutages { faults: &faults });
        if logged.as_ref().is_none_or(|(known, at)| *known != faults || clock.monotonic() >= *at + LOG_INTERVAL) {
            outages.values().for_each(log);
            logged = Some((faults, clock.monotonic()));
        }
        // If the store fails, the next round tells it again.
        let _ = tokio::join!(biased; timeout(REVIEW_PAUSE, announce(&**store, members, &own_key)), sleep(REVIEW_PAUSE));
        judge.review().await;
    }
    members.stand_aside(false, &**store).await;
    if logged.is_some() {
        tracing::info!("egress outage ended");
        // Both would also expire. A deliverer that is still cut off writes the second again.
        let _ = store.get_and_delete(&own_key).await;
        let _ = store.get_and_delete(&EphemeralKey::egress_outage()).await;
    }
}

async fn announce(store: &dyn Store, members: &Members, own_key: &EphemeralKey) -> Result<()> {
    store.put(own_key, "yes", ANNOUNCED_FOR).await?;
    for other in members.others() {
        if store.get(&cut_off_key(&other)).await?.is_none() {
            members.stand_aside(true, store).await;
            return Ok(());
        }
    }
    members.stand_aside(false, store).await;
    store.put(&EphemeralKey::egress_outage(), "yes", ANNOUNCED_FOR).await
}

fn cut_off_key(member: &str) -> EphemeralKey {
    EphemeralKey::of(&["cut off", member])
}

fn log(Outage { fault, detail, witnesses }: &Outage) {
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
