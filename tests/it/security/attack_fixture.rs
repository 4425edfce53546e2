//! The fixture of the attack tests: a service with a well-behaved workspace, `calm`, that must not notice the attack.
//!
//! The attacks themselves are in `public_port`, `tenant_attacks` and `fairness`.

use std::net::Ipv4Addr;
use std::ops::RangeInclusive;
use std::sync::LazyLock;
use std::time::{Duration, Instant};

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use serde_json::{Value, json};
use tokio::runtime::{Builder, Handle, Runtime};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use crate::faults::figures::{format_duration, report};
use crate::faults::sized;
use crate::rig::lower_priority;
use crate::rig::publish::expect_confirmed;
use crate::rig::receiver::Receiver;
use crate::service::{Endpoint, Service, TIMEOUT};

/// How many times the fixture sends each kind of request during an attack.
const ROUNDS: usize = 20;

/// The time between two events of `calm`: 100 events per second.
const EVENT_INTERVAL: Duration = Duration::from_millis(10);

/// The minimum and maximum number of events in one measurement. The full size measures for at least two seconds. The
/// short size has a low maximum, because it runs in parallel with other tests.
fn event_range() -> RangeInclusive<usize> {
    sized(20..=100, 200..=100_000)
}

/// The time limit for one request of `calm`. It is shorter than the server's time limit for an inactive client.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(12);

/// The client address of `calm`. The attacks use other addresses.
const BYSTANDER_ADDRESS: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 200);

/// The runtime of the attackers. Its thread is not the one that measures latencies.
pub fn attackers() -> &'static Handle {
    static RUNTIME: LazyLock<Runtime> = LazyLock::new(|| {
        let mut builder = Builder::new_multi_thread();
        builder.worker_threads(1).on_thread_start(lower_priority).enable_all().build().expect("a runtime")
    });
    RUNTIME.handle()
}

/// The runtime of the users of `calm`. Their requests must not delay the publishing of events, which is measured.
fn users() -> &'static Handle {
    static RUNTIME: LazyLock<Runtime> =
        LazyLock::new(|| Builder::new_multi_thread().worker_threads(1).enable_all().build().expect("a runtime"));
    RUNTIME.handle()
}

/// A service with the workspace `calm` and its receiver.
pub struct AttackFixture {
    pub service: Service,
    pub receiver: Receiver,
    pub endpoint: Endpoint,
    pub client: reqwest::Client,
    token: String,
    /// The 99th percentile of the delivery latency before the attack.
    latency_before: Duration,
}

impl AttackFixture {
    pub async fn start(variables: &[(&str, &str)]) -> Self {
        // An attack needs more file descriptors than the default soft limit of some machines.
        let limit = getrlimit(Resource::Nofile);
        let _ = setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, maximum: limit.maximum });
        Self::start_with_receiver(variables, Receiver::ok().await, "127.0.0.1").await
    }

    /// Starts the fixture with this receiver. `host` is the host name in the endpoint's URL.
    pub async fn start_with_receiver(variables: &[(&str, &str)], receiver: Receiver, host: &str) -> Self {
        let key = ("RECADERO_TOKEN_KEYS", "a-key-for-tokens-of-tests-0123456789");
        let variables: Vec<_> = [key].into_iter().chain(variables.iter().copied()).collect();
        let service = Service::start(&variables).await;
        let endpoint = service.connect("calm", &format!("http://{host}:{}/", receiver.port())).await;
        let token = create_token(&service, "calm").await;
        let client = reqwest::Client::builder()
            .local_address(std::net::IpAddr::from(BYSTANDER_ADDRESS))
            .redirect(reqwest::redirect::Policy::none())
            .pool_max_idle_per_host(0)
            .timeout(REQUEST_TIMEOUT)
            .build()
            .unwrap();
        let mut fixture = Self { service, receiver, endpoint, client, token, latency_before: Duration::ZERO };
        // The first events open the connections, and are not measured.
        fixture.publish_steadily("first", async {}).await;
        // `calm` does the same as during the attack, because its own requests delay its events too.
        let (requests, latency) =
            fixture.publish_steadily("calm", fixture.use_everything("before", sized(1, ROUNDS))).await;
        requests.expect("every request succeeds");
        fixture.latency_before = latency;
        fixture
    }

    /// Uses the API, the console and the probes as `calm` does, and publishes events, during the attack. Checks that
    /// every request succeeds and that every event arrives without a failed attempt.
    pub async fn assert_others_are_served(&self, attackers: usize) {
        let (durations, attacked) = self.publish_steadily("attacked", self.use_everything("during", ROUNDS)).await;
        let durations = durations.expect("every request succeeds");
        self.service.until_idle(&self.endpoint).await;
        let failed = self.service.call_endpoint(&self.endpoint, "GET", "/attempts?outcome=failed", Value::Null).await;
        assert_eq!(
            (&failed["data"], self.service.failures("calm").await),
            (&json!([]), 0),
            "failed attempts of `calm`"
        );
        report(&[
            ("attackers", attackers.into()),
            ("events of others", self.receiver.count().into()),
            ("failed attempts", 0.into()),
            ("99 % arrived within", format_duration(attacked)),
            ("before the attack", format_duration(self.latency_before)),
            ("requests of others", durations.len().into()),
            ("refused", 0.into()),
            ("99 % answered within", format_duration(p99("requests", durations))),
        ]);
    }

    /// Sends requests to the API, the console and the probes. Returns the duration of each.
    fn use_everything(&self, phase: &'static str, rounds: usize) -> JoinHandle<Vec<Duration>> {
        let (http, ops) = (self.service.process.http(), self.service.process.ops());
        let (client, token) = (self.client.clone(), self.token.clone());
        users().spawn(async move {
            let mut durations = Vec::new();
            for round in 0..rounds {
                let event = json!({"event_type": "message.received", "event_id": format!("api-{phase}-{round}")});
                let api = |method, path: &str| {
                    client.request(method, format!("{http}/v1/workspaces/calm{path}")).bearer_auth(&token)
                };
                for (what, request, status) in [
                    ("API", api(reqwest::Method::GET, ""), 200),
                    ("publishing", api(reqwest::Method::POST, "/events").body(event.to_string()), 202),
                    ("sign-in page", client.get(format!("{http}/console/sign-in")), 200),
                    ("language", client.post(format!("{http}/console/language")).body("to=es"), 303),
                    ("sign-in", client.post(format!("{http}/console/sign-in")).body(format!("token={token}")), 303),
                    ("liveness", client.get(format!("{ops}/healthz")), 200),
                    ("readiness", client.get(format!("{ops}/readyz")), 200),
                ] {
                    let started = Instant::now();
                    let response =
                        request.send().await.unwrap_or_else(|error| panic!("{what}, round {round}: {error:?}"));
                    assert_eq!(response.status(), status, "{what}, round {round}");
                    durations.push(started.elapsed());
                }
            }
            durations
        })
    }

    /// Publishes 100 events per second until `during` completes, and checks that each arrives once and in order.
    /// Returns the 99th percentile of the time between the planned publishing of an event and its arrival.
    async fn publish_steadily<T>(&self, name: &str, during: impl Future<Output = T>) -> (T, Duration) {
        let (range, done, started) = (event_range(), CancellationToken::new(), Instant::now());
        let during = async {
            let result = during.await;
            done.cancel();
            result
        };
        let publishing = async {
            let (mut ids, mut confirms, mut due) = (Vec::new(), Vec::new(), started);
            while ids.len() < *range.start() || ids.len() < *range.end() && !done.is_cancelled() {
                tokio::time::sleep_until(due.into()).await;
                let id = format!("{name}-{}", ids.len());
                confirms.push(self.service.publisher.begin_event("message.received", "calm", &id, b"{}").await);
                ids.push(id);
                due += EVENT_INTERVAL;
            }
            for confirm in confirms {
                expect_confirmed(confirm.await.expect("RabbitMQ confirms the message"));
            }
            ids
        };
        let (result, ids) = tokio::join!(during, publishing);
        let prefix = format!("{name}-");
        let is_ours = |id: &str| id.starts_with(&prefix);
        let all = |requests: &[std::sync::Arc<crate::rig::receiver::Request>]| {
            requests.iter().filter(|request| is_ours(request.header("webhook-id").unwrap())).count() >= ids.len()
        };
        let mut requests = self.receiver.wait_until("all events of `calm` arrive", TIMEOUT, all).await;
        requests.retain(|request| is_ours(request.header("webhook-id").unwrap()));
        let arrived: Vec<_> = requests.iter().map(|request| request.header("webhook-id").unwrap()).collect();
        assert_eq!(arrived, ids);
        let due = (0..).map(|number| started + EVENT_INTERVAL * number);
        (result, p99(name, requests.iter().zip(due).map(|(request, due)| request.at - due).collect()))
    }
}

/// Returns the 99th percentile. Prints all values, which show whether a delay was short or lasting.
fn p99(name: &str, mut durations: Vec<Duration>) -> Duration {
    println!("latencies of `{name}` in ms: {:?}", durations.iter().map(Duration::as_millis).collect::<Vec<_>>());
    durations.sort();
    durations[durations.len() * 99 / 100]
}

pub async fn create_token(service: &Service, workspace: &str) -> String {
    let scopes = json!({"scopes": ["endpoints:write", "payloads:read", "events:publish"]});
    let created = service.call("POST", &format!("/v1/workspaces/{workspace}/tokens"), scopes).await;
    created["token"].as_str().unwrap().to_owned()
}
