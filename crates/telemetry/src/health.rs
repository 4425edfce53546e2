//! The ops server: `/healthz`, `/readyz` and `/metrics`.
//!
//! - `/healthz` only shows that the process runs. It does not depend on Redis or RabbitMQ, because restarting Recadero
//!   would not repair them, and restarting all replicas would make the outage longer.
//! - `/readyz` lists the missing connections. It uses the state from telemetry events, so a probe causes no requests to
//!   other servers.
//! - `/readyz?role=api` answers for one role. A load balancer uses it to keep the API and the console reachable while
//!   RabbitMQ is down, which only other roles of the process need.

use std::sync::Arc;

use axum::extract::{RawQuery, State};
use axum::http::{StatusCode, header};
use axum::response::IntoResponse;
use axum::routing::get;
use axum::{Json, Router};
use parking_lot::Mutex;
use recadero_core::observe::telemetry::{Sink, TelemetryEvent};
use recadero_core::process::roles::Roles;
use recadero_core::store::identity::NO_WORKSPACES;
use serde::Serialize;

use crate::metrics;
use crate::metrics::Metrics;

/// The state of the servers that this process depends on.
pub struct Health {
    dependencies: [Dependency; 2],
    state: Mutex<HealthState>,
}

/// A server, and the roles of this process that need it.
struct Dependency {
    name: &'static str,
    needed_by: Vec<&'static str>,
    connection: fn(&HealthState) -> &Connection,
}

#[derive(Default)]
struct HealthState {
    store: Connection,
    broker: Connection,
    /// Why rejected messages cannot be published, if that fails.
    rejects: Option<String>,
    /// Why the store does not accept events, if it does not.
    intake: Option<String>,
    /// How many partitions the last poll has skipped.
    failed_partitions: usize,
    is_data_lost: bool,
    is_draining: bool,
}

#[derive(Default)]
struct Connection {
    connected: bool,
    detail: Option<String>,
}

/// The response of `/readyz`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Readiness {
    /// Whether the process can do its work.
    pub ready: bool,
    /// What prevents it from doing its work.
    pub missing: Vec<Missing>,
    /// Problems that do not prevent it from doing its work.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub degraded: Vec<Missing>,
}

/// A missing dependency.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Missing {
    /// What is missing:
    ///
    /// - `store` or `broker`: there is no connection.
    /// - `service`: the process is shutting down.
    /// - `rejected`: messages cannot be published to `recadero.rejected`.
    /// - `intake`: the store does not accept events, for example because it is full or never had a workspace.
    /// - `partitions`: some partitions of the store are damaged or down.
    /// - `data`: the store has lost its data. The process stays ready, so that administrators reach the API.
    pub what: &'static str,
    /// The affected roles.
    pub needed_by: Vec<&'static str>,
    /// The cause, if known.
    pub detail: String,
}

impl Health {
    /// Starts without any connections. The roles determine which ones are needed.
    pub fn new(roles: Roles) -> Self {
        let router = roles.router.then_some("router");
        let deliverer = roles.deliverer.then_some("deliverer");
        let api = roles.api.then_some("api");
        let notifier = roles.notifier.then_some("notifier");
        // The API also publishes to RabbitMQ, but only the requests that do so fail without it.
        let store = [router, deliverer, api, notifier].into_iter().flatten().collect();
        let broker = [router, notifier].into_iter().flatten().collect();
        Self {
            dependencies: [
                Dependency { name: "store", needed_by: store, connection: |state| &state.store },
                Dependency { name: "broker", needed_by: broker, connection: |state| &state.broker },
            ],
            state: Mutex::default(),
        }
    }

    /// Makes the process not ready, because it is shutting down and must not get new requests.
    pub fn drain(&self) {
        self.state.lock().is_draining = true;
    }

    /// Whether the process can do its work, and what is missing.
    pub fn readiness(&self) -> Readiness {
        let state = self.state.lock();
        let draining = state.is_draining.then(|| Missing {
            what: "service",
            needed_by: Vec::new(),
            detail: "shutting down".to_owned(),
        });
        let needed = self.dependencies.iter().filter(|dependency| !dependency.needed_by.is_empty());
        let disconnected = needed.filter(|dependency| !(dependency.connection)(&state).connected);
        let disconnected = disconnected.map(|dependency| Missing {
            what: dependency.name,
            needed_by: dependency.needed_by.clone(),
            detail: (dependency.connection)(&state).detail.clone().unwrap_or_else(|| "not connected yet".to_owned()),
        });
        let missing: Vec<_> = draining.into_iter().chain(disconnected).collect();
        let degraded = state.rejects.iter().map(|detail| Missing {
            what: "rejected",
            needed_by: vec!["router"],
            detail: detail.clone(),
        });
        let lost = state.is_data_lost.then(|| Missing {
            what: "data",
            needed_by: vec!["router", "deliverer", "api"],
            detail: "Redis has lost its data; bring it back, or run `recadero adopt`".to_owned(),
        });
        let partitions = (state.failed_partitions > 0).then(|| Missing {
            what: "partitions",
            needed_by: vec!["deliverer"],
            detail: format!(
                "cannot poll {} of the partitions for due lanes; the log names them",
                state.failed_partitions
            ),
        });
        let intake = state.intake.clone().map(|detail| Missing { what: "intake", needed_by: vec!["router"], detail });
        let degraded = degraded.chain(lost).chain(partitions).chain(intake).collect();
        Readiness { ready: missing.is_empty(), missing, degraded }
    }

    /// Whether one role can do its work. What only other roles lack is listed as degraded. For a role that the process
    /// does not have, this is [`Self::readiness`].
    pub fn readiness_of(&self, role: &str) -> Readiness {
        let all = self.readiness();
        if !self.dependencies.iter().any(|dependency| dependency.needed_by.contains(&role)) {
            return all;
        }
        let concerns_role = |missing: &Missing| missing.needed_by.is_empty() || missing.needed_by.contains(&role);
        let (missing, mut degraded): (Vec<_>, Vec<_>) = all.missing.into_iter().partition(concerns_role);
        degraded.extend(all.degraded);
        Readiness { ready: missing.is_empty(), missing, degraded }
    }
}

impl Sink for Health {
    fn record(&self, event: &TelemetryEvent<'_>) {
        let connection = |connected: &bool, detail: &Option<&str>| Connection {
            connected: *connected,
            detail: detail.map(str::to_owned),
        };
        match event {
            TelemetryEvent::Store { connected, detail } => self.state.lock().store = connection(connected, detail),
            TelemetryEvent::Broker { connected, detail } => self.state.lock().broker = connection(connected, detail),
            TelemetryEvent::RejectsHeld { detail, .. } => self.state.lock().rejects = detail.map(str::to_owned),
            TelemetryEvent::Intake { is_running: true, .. } => self.state.lock().intake = None,
            TelemetryEvent::Intake { detail, .. } => {
                self.state.lock().intake = Some(detail.unwrap_or("events stay in RabbitMQ").to_owned());
            }
            TelemetryEvent::NoWorkspaces { .. } => self.state.lock().intake = Some(NO_WORKSPACES.to_owned()),
            TelemetryEvent::FirstWorkspace => self.state.lock().intake = None,
            TelemetryEvent::PartitionsPolled { failed } => self.state.lock().failed_partitions = *failed,
            TelemetryEvent::DataLost { loss } => self.state.lock().is_data_lost = loss.is_some(),
            _ => {}
        }
    }
}

/// The routes of the ops server. They have no authentication and must not be public.
pub fn ops_routes(metrics: Arc<Metrics>, health: Arc<Health>) -> Router {
    Router::new()
        .route("/metrics", get(scrape))
        .with_state(metrics)
        .route("/readyz", get(readyz))
        .with_state(health)
        .route("/healthz", get(async || Json(serde_json::json!({"status": "running"}))))
}

async fn scrape(State(metrics): State<Arc<Metrics>>) -> impl IntoResponse {
    ([(header::CONTENT_TYPE, metrics::CONTENT_TYPE)], metrics.render())
}

async fn readyz(State(health): State<Arc<Health>>, RawQuery(query): RawQuery) -> impl IntoResponse {
    let role = query.as_deref().and_then(|query| query.split('&').find_map(|pair| pair.strip_prefix("role=")));
    let readiness = role.map_or_else(|| health.readiness(), |role| health.readiness_of(role));
    let status = if readiness.ready { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    (status, Json(readiness))
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALL: Roles = Roles { router: true, deliverer: true, api: true, notifier: true };

    fn missing(health: &Health) -> Vec<(&'static str, Vec<&'static str>)> {
        health.readiness().missing.into_iter().map(|missing| (missing.what, missing.needed_by)).collect()
    }

    #[test]
    fn a_process_is_ready_when_store_and_broker_are_connected() {
        let health = Health::new(ALL);
        let store = ("store", vec!["router", "deliverer", "api", "notifier"]);
        assert_eq!(missing(&health), [store.clone(), ("broker", vec!["router", "notifier"])]);
        health.record(&TelemetryEvent::Broker { connected: true, detail: None });
        assert_eq!(missing(&health), [store]);
        health.record(&TelemetryEvent::Store { connected: true, detail: None });
        assert!(health.readiness().ready);
        health.record(&TelemetryEvent::Broker { connected: false, detail: Some("connection reset") });
        assert_eq!(health.readiness().missing[0].detail, "connection reset");
    }

    #[test]
    fn failing_to_publish_rejected_messages_is_degraded_but_ready() {
        let health = Health::new(Roles::default());
        health.record(&TelemetryEvent::RejectsHeld { count: 3, detail: Some("a memory alarm") });
        let readiness = health.readiness();
        assert!(readiness.ready);
        assert_eq!(readiness.degraded[0].detail, "a memory alarm");
        health.record(&TelemetryEvent::RejectsHeld { count: 0, detail: None });
        assert_eq!(health.readiness().degraded, []);
    }

    #[test]
    fn only_routers_and_notifiers_need_the_broker() {
        let health = Health::new(Roles { router: false, notifier: false, ..ALL });
        assert_eq!(missing(&health), [("store", vec!["deliverer", "api"])]);
    }

    #[test]
    fn the_api_is_ready_without_the_broker_but_not_without_the_store_or_at_shutdown() {
        let health = Health::new(ALL);
        assert!(!health.readiness_of("api").ready);
        health.record(&TelemetryEvent::Store { connected: true, detail: None });
        let readiness = health.readiness_of("api");
        assert_eq!((readiness.ready, readiness.degraded[0].what), (true, "broker"));
        assert!(!health.readiness_of("router").ready && !health.readiness_of("unknown").ready);
        health.drain();
        assert!(!health.readiness_of("api").ready);
    }

    #[test]
    fn a_process_that_is_shutting_down_is_not_ready() {
        let health = Health::new(Roles::default());
        assert!(health.readiness().ready);
        health.drain();
        assert_eq!(missing(&health), [("service", vec![])]);
    }
}
