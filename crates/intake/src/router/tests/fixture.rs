//! The environment of the router's tests: a broker, a store, injected failures and a record of the results.

use crate::intake_health::IntakeHealth;
use crate::router::Components;
use recadero_core::settings::policy::IdConflicts;
use recadero_core::store::short_forms::ShortForms;
use std::sync::Arc;

use bytes::Bytes;
use recadero_core::attempts::attempt::{ConnectTimes, Outcome};
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::credentials::signing::SignedBy;
use recadero_core::events::event_types::EventTypes;
use recadero_core::flow::gate::Gate;
use recadero_core::ids::{EndpointId, EventId, EventType, LaneId, WorkspaceId};
use recadero_core::messaging::publisher::{OutgoingMessage, Publisher};
use recadero_core::messaging::rejects::REASON_HEADER;
use recadero_core::observe::telemetry::{Sink, Telemetry};
use recadero_core::process::clock::Clock;
use recadero_core::settings::policy::Policy;
use recadero_core::store::lease::{Claim, ClaimRequest, Commit, NextStep, Token};
use recadero_core::store::records::{AttemptRow, Config, PutResult, Workspace};
use recadero_core::store::{AdminStore, LeaseStore};
use recadero_memory::broker::LocalBroker;
use recadero_memory::store::MemoryStore;
use tokio_util::sync::CancellationToken;

use super::fakes::{Faults, FlakyBroker, FlakyStore, POLL_INTERVAL, Recorder};
use crate::router::{Options, Router, STORE_WAIT_MAX, WHOLE_LANES_MAX};

pub(super) const EXCHANGE: &str = "recadero.events";
pub(super) const PARTITIONS: u16 = 4;
pub(super) const WORKSPACES: [&str; 3] = ["acme", "bolt", "cora"];

pub(super) struct RouterFixture {
    pub(super) broker: LocalBroker,
    pub(super) memory: MemoryStore,
    pub(super) faults: Arc<Faults>,
    pub(super) recorder: Arc<Recorder>,
    pub(super) gate: Gate,
}

impl RouterFixture {
    /// Each workspace has one endpoint that is subscribed to all events.
    pub(super) async fn new() -> Self {
        let memory = MemoryStore::new(Policy::default(), PARTITIONS, Clock::system());
        let fixture = Self {
            broker: LocalBroker::new(EXCHANGE),
            memory,
            faults: Arc::default(),
            recorder: Arc::default(),
            gate: Gate::default(),
        };
        for workspace in WORKSPACES {
            fixture.connect(workspace).await;
        }
        fixture
    }

    pub(super) async fn connect(&self, workspace: &str) {
        self.connect_another(workspace, endpoint(workspace).as_str()).await;
    }

    /// Adds an endpoint that is subscribed to all events.
    pub(super) async fn connect_another(&self, workspace: &str, endpoint: &str) {
        self.connect_to(workspace, endpoint, "*").await;
    }

    pub(super) async fn connect_to(&self, workspace: &str, endpoint: &str, event_type: &str) {
        let config = Config { events: vec![EventType::trusted(event_type)], ..Config::for_tests() };
        let id = WorkspaceId::trusted(workspace);
        let record = Workspace { plan: "advanced".to_owned(), ..Workspace::default() };
        self.memory.put_workspace(&id, &record).await.unwrap();
        let put = self.memory.put_endpoint(&id, &EndpointId::trusted(endpoint), &config).await.unwrap();
        assert_eq!(put, PutResult::Done);
    }

    pub(super) async fn publish(&self, workspace: &str, id: &str) {
        self.publish_as(workspace, id, "message.sent").await;
    }

    pub(super) async fn publish_as(&self, workspace: &str, id: &str, event_type: &str) {
        let (workspace, event_type) = (WorkspaceId::trusted(workspace), EventType::trusted(event_type));
        let message =
            OutgoingMessage::event(EXCHANGE, &workspace, &event_type, Some(&EventId::trusted(id)), "{}".into());
        self.broker.publish(vec![message]).await.unwrap();
    }

    pub(super) async fn publish_poison(&self, body: &'static str) {
        let (workspace, event_type) = (WorkspaceId::trusted("acme"), EventType::trusted("message.sent"));
        let message = OutgoingMessage::event(EXCHANGE, &workspace, &event_type, None, Bytes::from(body));
        self.broker.publish(vec![message]).await.unwrap();
    }

    /// Publishes thirty events, alternating between three workspaces, and one malformed message in the middle.
    pub(super) async fn publish_thirty(&self) {
        for n in 0..10 {
            for workspace in WORKSPACES {
                self.publish(workspace, &format!("{workspace}-{n}")).await;
            }
            if n == 4 {
                self.publish_poison("not json").await;
            }
        }
    }

    pub(super) fn router(&self, prefetch: u16) -> Router {
        let broker = Arc::new(FlakyBroker(self.broker.clone(), Arc::clone(&self.faults)));
        let store = Arc::new(FlakyStore(self.memory.clone(), Arc::clone(&self.faults)));
        let options = Options {
            queue: 0,
            prefetch: Some(prefetch),
            event_bytes_max: 1000,
            partitions: PARTITIONS,
            types: Arc::new(EventTypes::new([])),
            plans: Policy::default().plans,
            store_wait_max: STORE_WAIT_MAX,
            whole_lanes_max: WHOLE_LANES_MAX,
            seed: 1,
            id_conflicts: IdConflicts::Reject,
            keeps_unrouted: false,
        };
        let telemetry = Telemetry::new([self.recorder.clone() as Arc<dyn Sink>]);
        let routers = *self.faults.routers.lock();
        let components = Components {
            broker,
            store,
            ephemeral_store: Arc::new(self.memory.clone()),
            ready_notifier: self.recorder.clone(),
            intake_health: Arc::new(IntakeHealth::new(1, telemetry.clone())),
            routers: Arc::new(move || routers),
            gate: self.gate.clone(),
            clock: Clock::system(),
            telemetry,
        };
        Router::new(options, components)
    }

    /// Runs a router until all messages are acknowledged.
    pub(super) async fn route(&self) {
        self.route_with(8).await;
    }

    pub(super) async fn route_with(&self, prefetch: u16) {
        let stop = CancellationToken::new();
        let routing = self.router(prefetch).run(stop.clone());
        tokio::join!(routing, async {
            self.until("the queue is empty", || self.broker.depth() == (0, 0)).await;
            stop.cancel();
        });
    }

    pub(super) async fn until(&self, what: &str, mut ready: impl FnMut() -> bool) {
        for _ in 0..20_000 {
            if ready() {
                return;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        panic!("timed out waiting until {what}");
    }

    /// Delivers all events that wait for a workspace's endpoint. Returns their ids in order.
    pub(super) async fn delivered(&self, workspace: &str) -> Vec<String> {
        self.delivered_to(workspace, endpoint(workspace).as_str()).await
    }

    /// The same for one of several endpoints.
    pub(super) async fn delivered_to(&self, workspace: &str, endpoint: &str) -> Vec<String> {
        let lane = LaneId { endpoint: EndpointId::trusted(endpoint), ..lane(workspace) };
        let request = ClaimRequest::new(lane, Token(1), None);
        let claims = self.memory.claim_uncached(&[request]).await.unwrap();
        let Some(Claim::Leased(mut lease)) = claims.into_iter().next() else { return Vec::new() };
        let mut ids = Vec::new();
        loop {
            ids.push(lease.event.id.to_string());
            let row = AttemptRow {
                event_id: lease.event.id.clone(),
                event_type: lease.event.event_type.clone(),
                contact: None,
                attempt: lease.attempt,
                duration_ms: 1,
                outcome: Outcome::Delivered,
                status: Some(200),
                excerpt: String::new(),
                detail: String::new(),
                remarks: Vec::new(),
                response_headers: String::new(),
                reconnected: false,
                connect_times: ConnectTimes::default(),
                signed_ms: 0,
                signed_by: SignedBy::default(),
                batch: None,
                kept_whole: false,
                applied: None,
                resend: false,
                config_version: 1,
            };
            let commit = Commit::of(&lease, row, AfterFailure::Drop);
            let committed = self.memory.commit(&[commit]).await.unwrap();
            match committed.into_iter().next().unwrap().next_step {
                NextStep::Next(next) => lease = next,
                NextStep::Idle => return ids,
                other => panic!("{other:?}"),
            }
        }
    }

    /// Asserts that each of the thirty events is in its lane once and in order, and that the malformed message was
    /// rejected.
    pub(super) async fn assert_thirty(&self, context: &str) {
        for workspace in WORKSPACES {
            let expected: Vec<_> = (0..10).map(|n| format!("{workspace}-{n}")).collect();
            assert_eq!(self.delivered(workspace).await, expected, "{context}");
        }
        let rejected = self.broker.rejected();
        assert!(!rejected.is_empty(), "{context}: nothing was rejected");
        assert!(
            rejected.iter().all(|message| message.body == "not json" && reason(message) == "not_json"),
            "{context}"
        );
    }
}

pub(super) fn lane(workspace: &str) -> LaneId {
    LaneId { workspace: WorkspaceId::trusted(workspace), endpoint: endpoint(workspace), generation: 1, index: 0 }
}

fn endpoint(workspace: &str) -> EndpointId {
    EndpointId::trusted(format!("ep_{workspace}"))
}

pub(super) fn reason(message: &OutgoingMessage) -> String {
    message.properties.headers[REASON_HEADER].as_text().unwrap().to_owned()
}
