//! Serves the API over HTTP with a simulated clock. RabbitMQ and the receivers are simulated in this process.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use recadero_api::Parts;
use recadero_api::{AdminTokens, WorkspaceTokens, serve};
use recadero_archive::{Archive, Owner};
use recadero_core::attempts::attempt::{
    AttemptResult, ConnectTimes, FailureReason, FinishedAttempt, Outcome, Postponed,
};
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::credentials::client_certificate::ClientCertificate;
use recadero_core::events::event_types::EventTypes;
use recadero_core::ids::{ContactHash, EndpointId, EventId, EventType, LaneId, Partition, WorkspaceId};
use recadero_core::observe::telemetry::{Sink, Telemetry, TelemetryEvent};
use recadero_core::process::clock::{Clock, TimeSource};
use recadero_core::security::sensitive::Sensitive;
use recadero_core::settings::policy::{Limits, Policy};
use recadero_core::store::Store;
use recadero_core::store::append::{Append, Part, ReservedPermits};
use recadero_core::store::lease::{Claim, ClaimRequest, Commit, Token};
use recadero_core::store::records::AttemptRow;
use recadero_core::store::replays::source::ReplaySource;
use recadero_core::store::short_forms::{ShortAppend, ShortForms};
use recadero_core::webhook::client_certificate::CertificateProblem;
use recadero_core::webhook::guard::Guard;
use recadero_core::webhook::{Request, Sender};
use recadero_delivery::replays::Replays;
use recadero_memory::broker::LocalBroker;
use recadero_memory::store::MemoryStore;
use recadero_redis::{Access, Durability, Encryption, Options, RedisStore};
use serde_json::Value;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use crate::rig::redis::Redis;

pub const TOKEN: &str = "an-admin-token-of-32-characters-x";
pub const OTHER_TOKEN: &str = "another-token-of-32-characters-yy";
pub const TOKEN_KEY: &str = "a-key-for-workspace-tokens-0123456789";
pub const EXCHANGE: &str = "events";
pub const EVENT_BYTES_MAX: usize = 128 << 10;
pub const PARTITIONS: u16 = 4;

/// 2026-01-01T00:00:00Z
const START_MS: u64 = 1_767_225_600_000;

#[derive(Clone)]
struct TestClock(Arc<AtomicU64>);

impl TimeSource for TestClock {
    fn monotonic(&self) -> Duration {
        self.unix()
    }

    fn unix(&self) -> Duration {
        Duration::from_millis(self.0.load(Ordering::SeqCst))
    }
}

/// The recorded telemetry events and requests, in a short form.
#[derive(Clone, Default)]
pub struct RecordedTelemetry(Arc<Mutex<Vec<String>>>, Arc<Mutex<Vec<String>>>);

impl RecordedTelemetry {
    pub fn all(&self) -> Vec<String> {
        self.0.lock().unwrap().clone()
    }

    /// Method, route and status of each request.
    pub fn requests(&self) -> Vec<String> {
        self.1.lock().unwrap().clone()
    }
}

impl Sink for RecordedTelemetry {
    fn record(&self, event: &TelemetryEvent<'_>) {
        let short = match event {
            TelemetryEvent::Enabled { .. } => "enabled".to_owned(),
            TelemetryEvent::Disabled { reason, .. } => format!("disabled {}", reason.as_str()),
            TelemetryEvent::Dropped { reason, count, .. } => format!("dropped {} {count}", reason.as_str()),
            TelemetryEvent::HandedOver { count, .. } => format!("handed over {count}"),
            TelemetryEvent::Resent { count, .. } => format!("resent {count}"),
            TelemetryEvent::Request { method, route, status, .. } => {
                self.1.lock().unwrap().push(format!("{method} {route} {status}"));
                return;
            }
            other => format!("{other:?}"),
        };
        self.0.lock().unwrap().push(short);
    }
}

pub struct SoleOwner;

impl Owner for SoleOwner {
    fn owns(&self, _: Partition) -> bool {
        true
    }

    fn notify_ready(&self, _: Vec<LaneId>) {}
}

/// The store that the API uses.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StoreKind {
    Memory,
    Redis,
}

/// Records the requests to endpoints, and returns `answer` for each of them.
pub struct Receivers {
    pub requests: Mutex<Vec<Request>>,
    pub answer: Mutex<AttemptResult>,
}

#[async_trait]
impl Sender for Receivers {
    async fn send(&self, request: Request) -> Result<FinishedAttempt, Postponed> {
        self.requests.lock().unwrap().push(request);
        Ok(FinishedAttempt::new(self.answer.lock().unwrap().clone(), Duration::from_millis(12)))
    }

    fn with_certificate(self: Arc<Self>, _: &ClientCertificate) -> Result<Arc<dyn Sender>, CertificateProblem> {
        Ok(self)
    }
}

pub struct Service {
    pub address: SocketAddr,
    pub api: Parts,
    pub broker: LocalBroker,
    pub receivers: Arc<Receivers>,
    /// Stops at the end of the test.
    server: Option<Redis>,
    pub store: Arc<dyn Store>,
    pub seen: RecordedTelemetry,
    pub stop: CancellationToken,
    pub serving: JoinHandle<()>,
    time: TestClock,
}

/// An HTTP response. `body` is a string if the text is not JSON.
#[derive(Debug)]
pub struct HttpResponse {
    pub status: u16,
    pub head: String,
    pub body: Value,
    pub text: String,
}

impl HttpResponse {
    /// The problem in one line, such as `422 invalid_body field: detail`.
    pub fn problem(&self) -> String {
        assert!(self.head.contains("content-type: application/problem+json"), "{self:?}");
        assert_eq!(self.body["status"], self.status, "{self:?}");
        format!("{} {} {}", self.status, self.body["code"].as_str().unwrap(), self.body["detail"].as_str().unwrap())
    }
}

impl Service {
    /// Starts the service with the workspace `acme` on the plan `advanced`.
    pub async fn start(kind: StoreKind) -> Self {
        Self::with_limits(kind, Limits::default()).await
    }

    pub async fn with_limits(kind: StoreKind, limits: Limits) -> Self {
        let service = Self::with_policy(kind, Policy { limits, ..Policy::default() }).await;
        let set = service.put("/v1/workspaces/acme", r#"{"plan": "advanced"}"#).await;
        assert_eq!(set.status, 200, "{set:?}");
        service
    }

    pub async fn with_policy(kind: StoreKind, policy: Policy) -> Self {
        Self::start_with(kind, policy, EXCHANGE).await
    }

    /// Publishes events to this exchange, which may not exist.
    pub async fn with_exchange(kind: StoreKind, exchange: &str) -> Self {
        Self::start_with(kind, Policy::default(), exchange).await
    }

    async fn start_with(kind: StoreKind, policy: Policy, exchange: &str) -> Self {
        let time = TestClock(Arc::new(AtomicU64::new(START_MS)));
        let clock = Clock::new(time.clone());
        let (store, server): (Arc<dyn Store>, _) = match kind {
            StoreKind::Memory => (Arc::new(MemoryStore::new(policy.clone(), PARTITIONS, clock.clone())), None),
            StoreKind::Redis => {
                let server = Redis::start_with(&[]).await;
                let (url, prefix, durability) = (server.socket_url(), "t".to_owned(), Durability::Memory);
                let (policy, encryption, access) = (policy.clone(), Encryption::default(), Access::default());
                let options = Options { url, prefix, partitions: PARTITIONS, durability, policy, encryption, access };
                let store = RedisStore::open_at(options, Telemetry::default(), clock.clone()).await.unwrap();
                (Arc::new(store), Some(server))
            }
        };
        let seen = RecordedTelemetry::default();
        let broker = LocalBroker::new(EXCHANGE);
        let ok = AttemptResult::Response { status: 200, excerpt: "thanks".to_owned() };
        let receivers = Arc::new(Receivers { requests: Mutex::default(), answer: Mutex::new(ok) });
        let api = Parts {
            store: Arc::clone(&store),
            archive: None,
            sender: receivers.clone(),
            publisher: Arc::new(broker.clone()),
            broker: Arc::new(broker.clone()),
            rejected_messages: Arc::new(broker.clone()),
            exchange: exchange.to_owned(),
            policy,
            event_types: EventTypes::new([EventType::trusted("order.placed")]),
            event_bytes_max: EVENT_BYTES_MAX,
            guard: Guard::default(),
            admin_tokens: admin_tokens(&[OTHER_TOKEN, TOKEN]),
            tokens: token_keys(&[TOKEN_KEY]),
            public_url: Some("https://hooks.example".parse().unwrap()),
            console: Arc::default(),
            demo: None,
            clock,
            telemetry: Telemetry::new([Arc::new(seen.clone()) as Arc<dyn Sink>]),
        };
        let stop = CancellationToken::new();
        let (address, serving) = listen(api.clone(), None, &stop).await;
        Self { address, api, broker, receivers, server, store, seen, stop, serving, time }
    }

    /// Serves the API with an archive from now on.
    pub async fn serve_with(&mut self, archive: Arc<Archive>) {
        (self.address, self.serving) = listen(self.api.clone(), Some(archive), &self.stop).await;
    }

    /// Drives replays as a deliverer does, for ever. Nothing delivers their events.
    pub async fn drive_replays(&self, archive: Option<Arc<dyn ReplaySource>>) {
        let replays = Replays {
            store: self.store.clone(),
            archive,
            owner: Arc::new(SoleOwner),
            partitions: PARTITIONS,
            limits: self.api.policy.limits.clone(),
            clock: self.api.clock.clone(),
            telemetry: Telemetry::default(),
        };
        replays.run(CancellationToken::new()).await;
    }

    /// The URL of the store's Redis.
    pub fn redis_url(&self) -> String {
        self.server.as_ref().expect("the store is Redis").url()
    }

    /// Stops the store's Redis.
    pub fn stop_redis(&mut self) {
        assert!(self.server.take().is_some(), "the store is Redis, and running");
    }

    /// Serves another replica on the same store, with the settings of `change`, and returns its address.
    pub async fn replica(&self, change: impl FnOnce(&mut Parts)) -> SocketAddr {
        listen(self.another_api(change), None, &self.stop).await.0
    }

    /// The API of another replica on the same store, which is not served yet.
    pub fn another_api(&self, change: impl FnOnce(&mut Parts)) -> Parts {
        let (admin_tokens, tokens) = (admin_tokens(&[OTHER_TOKEN, TOKEN]), token_keys(&[TOKEN_KEY]));
        let mut api = Parts { admin_tokens, tokens, telemetry: Telemetry::default(), ..self.api.clone() };
        change(&mut api);
        api
    }

    /// The service layer of another replica on the same store.
    pub fn layer(&self) -> recadero_api::Service {
        recadero_api::Service::new(self.api.clone())
    }

    /// Advances the clock.
    pub fn pass(&self, span: Duration) {
        self.time.0.fetch_add(u64::try_from(span.as_millis()).unwrap(), Ordering::SeqCst);
    }

    pub async fn get(&self, path: &str) -> HttpResponse {
        self.request("GET", path, "").await
    }

    pub async fn put(&self, path: &str, body: &str) -> HttpResponse {
        self.request("PUT", path, body).await
    }

    pub async fn post(&self, path: &str, body: &str) -> HttpResponse {
        self.request("POST", path, body).await
    }

    pub async fn patch(&self, path: &str, body: &str) -> HttpResponse {
        self.request("PATCH", path, body).await
    }

    pub async fn delete(&self, path: &str) -> HttpResponse {
        self.request("DELETE", path, "").await
    }

    async fn request(&self, method: &str, path: &str, body: &str) -> HttpResponse {
        self.send_with(method, path, "", body).await
    }

    /// Sends a request as an administrator. Each of the additional headers ends with a line break.
    pub async fn send_with(&self, method: &str, path: &str, headers: &str, body: &str) -> HttpResponse {
        send_request(self.address, method, path, &format!("Authorization: Bearer {TOKEN}\r\n{headers}"), body).await
    }

    pub async fn send_as(&self, token: &str, method: &str, path: &str, body: &str) -> HttpResponse {
        send_request(self.address, method, path, &format!("Authorization: Bearer {token}\r\n"), body).await
    }

    /// Creates a workspace token.
    pub async fn token(&self, workspace: &str, read_only: bool) -> String {
        let body = serde_json::json!({"read_only": read_only}).to_string();
        let created = self.post(&format!("/v1/workspaces/{workspace}/tokens"), &body).await;
        assert_eq!(created.status, 201, "{created:?}");
        created.body["token"].as_str().unwrap().to_owned()
    }

    /// Creates an endpoint of `acme` for all event types, and returns its path.
    pub async fn endpoint(&self) -> String {
        let created =
            self.post("/v1/workspaces/acme/endpoints", r#"{"url": "https://r.example/", "events": ["*"]}"#).await;
        assert_eq!(created.status, 201, "{created:?}");
        format!("/v1/workspaces/acme/endpoints/{}", created.body["id"].as_str().unwrap())
    }

    /// Appends an event to the first lane of an endpoint.
    pub async fn append(&self, endpoint: &str, event: &str) {
        self.append_body(endpoint, event, "{}").await;
    }

    pub async fn append_body(&self, endpoint: &str, event: &str, body: &str) {
        self.append_to(endpoint, 0, event, body).await;
    }

    pub async fn append_to(&self, endpoint: &str, index: u16, event: &str, body: &str) {
        self.append_for(endpoint, index, event, None, body).await;
    }

    pub async fn append_for(&self, endpoint: &str, index: u16, event: &str, contact: Option<&str>, body: &str) {
        self.append_to_lanes(vec![lane(endpoint, index)], event, contact, body).await;
    }

    /// Appends an event to the first lane of each endpoint.
    pub async fn append_to_all(&self, endpoints: &[&str], event: &str) {
        self.append_to_lanes(endpoints.iter().map(|endpoint| lane(endpoint, 0)).collect(), event, None, "{}").await;
    }

    async fn append_to_lanes(&self, lanes: Vec<LaneId>, event: &str, contact: Option<&str>, body: &str) {
        let workspace = lanes[0].workspace.clone();
        let version = self.store.routing(&workspace).await.unwrap().version;
        let item = Append {
            workspace,
            id: EventId::trusted(event),
            event_type: EventType::trusted("message.sent"),
            contact: contact.map(ContactHash::of),
            traceparent: None,
            body: Bytes::from(body.to_owned()),
            routing_version: version,
            published_ms: None,
            lanes,
            part: Part::WHOLE,
            is_excluded_by_plan: false,
        };
        let appended =
            self.store.open_appender().await.unwrap().append_plainly(&[item], ReservedPermits::NONE).await.unwrap();
        assert_eq!(appended.outcomes.len(), 1);
    }

    /// Makes one attempt to deliver the head of an endpoint's first lane.
    pub async fn attempt(&self, endpoint: &str, outcome: Outcome, next: AfterFailure) {
        self.attempt_in(endpoint, 0, outcome, next).await;
    }

    pub async fn attempt_in(&self, endpoint: &str, index: u16, outcome: Outcome, next: AfterFailure) {
        self.make_attempt(lane(endpoint, index), outcome, next, 12, 500).await;
    }

    /// Lets the receiver refuse the head of a lane, which is no evidence of an outage.
    pub async fn refuse_in(&self, endpoint: &str, index: u16, next: AfterFailure) {
        self.make_attempt(lane(endpoint, index), Outcome::Failed(FailureReason::Status), next, 12, 422).await;
    }

    /// Lets the receiver answer the head of the first lane with a status that fails.
    pub async fn answer_with(&self, endpoint: &str, status: u16, next: AfterFailure) {
        self.make_attempt(lane(endpoint, 0), Outcome::Failed(FailureReason::Status), next, 12, status).await;
    }

    /// Delivers the head of an endpoint's first lane in this time.
    pub async fn attempt_for(&self, endpoint: &str, duration_ms: u64) {
        self.make_attempt(lane(endpoint, 0), Outcome::Delivered, AfterFailure::Drop, duration_ms, 500).await;
    }

    async fn make_attempt(
        &self,
        lane: LaneId,
        outcome: Outcome,
        next: AfterFailure,
        duration_ms: u64,
        failing_status: u16,
    ) {
        let request = ClaimRequest::new(lane.clone(), Token(7), None);
        let claimed = self.store.claim_uncached(&[request]).await.unwrap();
        let Claim::Leased(lease) = &claimed[0] else { panic!("{claimed:?}") };
        let commit = Commit {
            wants_next: false,
            ..Commit::of(
                lease,
                AttemptRow {
                    event_id: lease.event.id.clone(),
                    event_type: lease.event.event_type.clone(),
                    contact: lease.event.contact.map(|contact| contact.keyed(lease.config.contact_key)),
                    attempt: lease.attempt,
                    duration_ms,
                    outcome,
                    status: Some(if outcome == Outcome::Delivered { 200 } else { failing_status }),
                    excerpt: "oh".to_owned(),
                    detail: String::new(),
                    remarks: Vec::new(),
                    response_headers: String::new(),
                    reconnected: false,
                    connect_times: ConnectTimes::default(),
                    signed_ms: START_MS,
                    signed_by: lease.config.secrets.signed_by(START_MS),
                    batch: None,
                    resend: lease.event.resend,
                    config_version: 1,
                    kept_whole: false,
                    applied: None,
                },
                next,
            )
        };
        self.store.commit(&[commit]).await.unwrap();
    }

    /// Appends an event, and drops it after a failed attempt.
    pub async fn drop_event(&self, endpoint: &str, event: &str) {
        self.append(endpoint, event).await;
        self.attempt(endpoint, Outcome::Failed(FailureReason::Status), AfterFailure::Drop).await;
    }
}

pub fn admin_tokens(tokens: &[&str]) -> AdminTokens {
    AdminTokens::new(&tokens.iter().map(|token| Sensitive::new(*token)).collect::<Vec<_>>())
}

pub fn token_keys(keys: &[&str]) -> WorkspaceTokens {
    WorkspaceTokens::new(&keys.iter().map(|key| Sensitive::new(*key)).collect::<Vec<_>>())
}

/// Serves an API on a free port.
async fn listen(api: Parts, archive: Option<Arc<Archive>>, stop: &CancellationToken) -> (SocketAddr, JoinHandle<()>) {
    let listener = serve::listen("127.0.0.1:0".parse().unwrap()).await.unwrap();
    let address = listener.local_addr().unwrap();
    let routes = recadero::public_port::routes(Parts { archive: archive.map(|archive| archive as _), ..api });
    let (options, grace) = (serve::Options::default(), Duration::from_secs(60));
    (address, tokio::spawn(serve::serve(listener, routes, options, stop.clone(), grace)))
}

pub fn lane(endpoint: &str, index: u16) -> LaneId {
    let mut parts = endpoint.trim_start_matches("/v1/workspaces/").split("/endpoints/");
    let workspace = WorkspaceId::trusted(parts.next().unwrap());
    let endpoint = EndpointId::trusted(parts.next().unwrap());
    LaneId { workspace, endpoint, generation: 1, index }
}

/// Sends one request on a new connection.
pub async fn send_request(address: SocketAddr, method: &str, path: &str, headers: &str, body: &str) -> HttpResponse {
    let mut stream = TcpStream::connect(address).await.unwrap();
    let length = body.len();
    let head = format!(
        "{method} {path} HTTP/1.1\r\nHost: t\r\nConnection: close\r\n{headers}Content-Length: {length}\r\n\r\n"
    );
    // The server may respond and close the connection before it has read the whole request.
    let _ = stream.write_all(format!("{head}{body}").as_bytes()).await;
    let mut text = Vec::new();
    let _ = stream.read_to_end(&mut text).await;
    let text = String::from_utf8(text).unwrap();
    let (head, body) = text.split_once("\r\n\r\n").unwrap_or_else(|| panic!("no response: {text:?}"));
    let status = head.split(' ').nth(1).unwrap().parse().unwrap();
    let text = body.to_owned();
    let body = serde_json::from_str(body).unwrap_or_else(|_| Value::String(text.clone()));
    HttpResponse { status, head: head.to_owned(), body, text }
}
