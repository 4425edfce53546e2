//! The service in the test process, on virtual time: thirty minutes pass in milliseconds.
//!
//! Router, deliverer and notifier are real. They use the memory store, the local broker and scripted receivers.

use recadero_core::store::short_forms::ShortForms;
use recadero_delivery::egress::Egress;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use recadero::app::{self, Components};
use recadero_core::attempts::attempt::{AttemptResult, FailureReason, FinishedAttempt, Postponed, Shortage};
use recadero_core::credentials::client_certificate::ClientCertificate;
use recadero_core::events::event_types::EventTypes;
use recadero_core::ids::{EndpointId, EventId, EventType, WorkspaceId};
use recadero_core::messaging::publisher::{OutgoingMessage, Publisher};
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::process::clock::{Clock, TimeSource};
use recadero_core::settings::policy::Policy;
use recadero_core::store::AdminStore;
use recadero_core::store::records::{Config, PutResult};
use recadero_core::webhook::client_certificate::CertificateProblem;
use recadero_core::webhook::{Request, Sender};
use recadero_intake::router::WHOLE_LANES_MAX;
use recadero_memory::broker::LocalBroker;
use recadero_memory::store::MemoryStore;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::fixtures::{endpoint_config, workspace_on};

pub const PARTITIONS: u16 = 8;

/// A clock for the service that follows Tokio's virtual time.
pub struct VirtualTime(Instant);

impl VirtualTime {
    pub fn clock() -> Clock {
        Clock::new(Self(Instant::now()))
    }
}

impl TimeSource for VirtualTime {
    fn monotonic(&self) -> Duration {
        self.0.elapsed()
    }

    fn unix(&self) -> Duration {
        Duration::from_secs(1_800_000_000) + self.0.elapsed()
    }
}

/// The response of a receiver.
#[derive(Clone, Copy, Debug)]
pub enum Reply {
    /// This status after this delay.
    Status(u16, Duration),
    /// Status 429 with this `Retry-After`, after the delay that follows.
    RetryAfter(Duration, Duration),
    /// No response.
    Hang,
    /// The request is not sent, because the process has no free file descriptor. The sender waits this long.
    Postponed(Duration),
}

/// A request that a receiver got.
#[derive(Clone, Debug)]
pub struct ReceivedRequest {
    pub at: Duration,
    pub path: String,
    pub event: String,
    pub attempt: u32,
    pub contact: Option<u64>,
}

type Script = Box<dyn Fn(&ReceivedRequest) -> Reply + Send + Sync>;

/// All receivers. They are distinguished by the path of their URL.
pub struct ScriptedReceivers {
    started: Instant,
    timeout: Duration,
    script: Script,
    requests: Mutex<Vec<ReceivedRequest>>,
}

#[async_trait]
impl Sender for ScriptedReceivers {
    async fn send(&self, request: Request) -> Result<FinishedAttempt, Postponed> {
        let header =
            |name: &str| request.headers.get(name).and_then(|v| v.to_str().ok()).unwrap_or_default().to_owned();
        let body: serde_json::Value = serde_json::from_slice(&request.body).unwrap();
        let received = ReceivedRequest {
            at: self.started.elapsed(),
            path: request.url.path().trim_start_matches('/').to_owned(),
            event: header("webhook-id"),
            attempt: header("x-webhook-attempt").parse().unwrap(),
            contact: body["contact"]["id"].as_u64(),
        };
        let reply = (self.script)(&received);
        if let Reply::Postponed(after) = reply {
            tokio::time::sleep(after).await;
            return Err(Postponed(Shortage::Descriptors));
        }
        self.requests.lock().unwrap().push(received);
        let attempt_started = Instant::now();
        let timeout = AttemptResult::Failed { reason: FailureReason::Timeout, detail: "no status line".to_owned() };
        let answer = match reply {
            Reply::Status(status, after) if after < self.timeout => {
                tokio::time::sleep(after).await;
                AttemptResult::Response { status, excerpt: String::new() }
            }
            Reply::RetryAfter(_, after) => {
                tokio::time::sleep(after).await;
                AttemptResult::Response { status: 429, excerpt: String::new() }
            }
            _ => {
                tokio::time::sleep(self.timeout).await;
                timeout
            }
        };
        let retry_after = if let Reply::RetryAfter(wait, _) = reply { Some(wait) } else { None };
        Ok(FinishedAttempt { retry_after, ..FinishedAttempt::new(answer, attempt_started.elapsed()) })
    }

    fn with_certificate(self: Arc<Self>, _: &ClientCertificate) -> Result<Arc<dyn Sender>, CertificateProblem> {
        Ok(self)
    }
}

/// A service with one or more simulated processes.
pub struct InProcessService {
    pub store: MemoryStore,
    pub broker: LocalBroker,
    pub receivers: Arc<ScriptedReceivers>,
    pub policy: Policy,
    event_types: Arc<EventTypes>,
    stops: Vec<CancellationToken>,
    pub clock: Clock,
}

impl InProcessService {
    /// Starts a service with one process. `script` returns the response to each request.
    pub fn new(policy: Policy, script: impl Fn(&ReceivedRequest) -> Reply + Send + Sync + 'static) -> Self {
        Self::with_types(policy, EventTypes::new([]), script)
    }

    pub fn with_types(
        policy: Policy,
        event_types: EventTypes,
        script: impl Fn(&ReceivedRequest) -> Reply + Send + Sync + 'static,
    ) -> Self {
        let receivers = Arc::new(ScriptedReceivers {
            started: Instant::now(),
            timeout: policy.timeout,
            script: Box::new(script),
            requests: Mutex::default(),
        });
        let clock = VirtualTime::clock();
        let store = MemoryStore::new(policy.clone(), PARTITIONS, clock.clone());
        let broker = LocalBroker::new("recadero.events");
        let mut service =
            Self { store, broker, receivers, policy, event_types: event_types.into(), stops: Vec::new(), clock };
        service.start_process("one");
        service
    }

    /// Starts another process.
    pub fn start_process(&mut self, name: &str) {
        let stop = CancellationToken::new();
        let components = Components {
            store: Arc::new(self.store.clone()),
            broker: Arc::new(self.broker.clone()),
            publisher: Arc::new(self.broker.clone()),
            mail: None,
            notice_urls: Vec::new(),
            egress: Egress::new(self.receivers.clone(), Arc::new(self.store.clone()), self.clock.clone(), &self.policy),
            clock: self.clock.clone(),
            telemetry: Telemetry::default(),
        };
        let options = app::Options {
            router: true,
            deliverer: true,
            notifier: true,
            name: name.to_owned(),
            partitions: PARTITIONS,
            policy: Arc::new(self.policy.clone()),
            event_types: self.event_types.clone(),
            prefetch: None,
            whole_lanes_max: WHOLE_LANES_MAX,
            event_bytes_max: 262_144,
            inflight_max: 64,
            slow_max: 1024,
            grace: Duration::from_secs(20),
            seed: [self.stops.len() as u8; 32],
        };
        tokio::spawn(app::run(options, components, None, stop.clone()));
        self.stops.push(stop);
    }

    /// Creates a workspace on the Advanced plan.
    pub async fn create_workspace(&self, name: &str) -> WorkspaceId {
        let workspace = WorkspaceId::parse(name).unwrap();
        self.store.put_workspace(&workspace, &workspace_on("advanced")).await.unwrap();
        workspace
    }

    /// Creates an endpoint that subscribes to all events. Its receiver has this path.
    pub async fn create_endpoint(&self, workspace: &WorkspaceId, path: &str, lanes: u16) -> EndpointId {
        let endpoint = EndpointId::trusted(format!("ep_{path}"));
        let config = Config { url: format!("http://127.0.0.1:1/{path}"), ..endpoint_config(1, lanes) };
        assert_eq!(self.store.put_endpoint(workspace, &endpoint, &config).await.unwrap(), PutResult::Done);
        endpoint
    }

    /// Publishes an event of a contact.
    pub async fn publish(&self, workspace: &WorkspaceId, id: &str, contact: u64) {
        let event_type = EventType::parse("message.sent").unwrap();
        let body = Bytes::from(format!("{{\"contact\":{{\"id\":{contact}}}}}"));
        let id = EventId::parse(id).unwrap();
        let message = OutgoingMessage::event("recadero.events", workspace, &event_type, Some(&id), body);
        self.broker.publish(vec![message]).await.unwrap();
    }

    /// The requests that a receiver got.
    pub fn requests(&self, path: &str) -> Vec<ReceivedRequest> {
        self.receivers.requests.lock().unwrap().iter().filter(|request| request.path == path).cloned().collect()
    }

    /// The current time on the scale of [`ReceivedRequest::at`].
    pub fn now(&self) -> Duration {
        self.receivers.started.elapsed()
    }

    /// Stops all processes gracefully.
    pub fn stop(&self) {
        self.stops.iter().for_each(CancellationToken::cancel);
    }
}

/// Advances the virtual time.
pub async fn advance(duration: Duration) {
    tokio::time::sleep(duration).await;
}

/// The event ids of the requests, without consecutive repeats.
pub fn event_ids(requests: &[ReceivedRequest]) -> Vec<String> {
    let mut ids: Vec<String> = requests.iter().map(|request| request.event.clone()).collect();
    ids.dedup();
    ids
}

/// Returns the given statuses one after the other, and then 200.
pub fn statuses(list: &[u16]) -> impl Fn() -> u16 + Send + Sync + 'static {
    let remaining = Mutex::new(list.iter().copied().collect::<VecDeque<_>>());
    move || remaining.lock().unwrap().pop_front().unwrap_or(200)
}
