//! The whole service in the test's process, on virtual time. Only commands reach it through a socket.

use std::net::SocketAddr;
use std::process::Command;
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use axum::Router;
use axum::body::{Body, to_bytes};
use http::{Request, Response};
use recadero::config::ServeOptions;
use recadero::{app, public_port};
use recadero_api::{AdminTokens, WorkspaceTokens, serve};
use recadero_archive::{Archive, Parts, Storage};
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::process::clock::{Clock, TimeSource};
use recadero_core::reporting::notice::{Notice, NoticeKind, WarningCause};
use recadero_core::store::Store;
use recadero_core::webhook::Sender;
use recadero_delivery::egress::Egress;
use recadero_intake::router::WHOLE_LANES_MAX;
use recadero_memory::broker::LocalBroker;
use recadero_memory::store::MemoryStore;
use recadero_notify::mail::EmailWriter;
use serde_json::Value;
use tokio::task::spawn_blocking;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tower::ServiceExt;

use crate::checks::FrontEnds;
use crate::receivers::{Mailbox, Receivers};

const TOKEN: &str = "0123456789abcdef0123456789abcdef";
const PARTITIONS: u16 = 1;

pub struct Site {
    pub receivers: Arc<Receivers>,
    pub mailbox: Arc<Mailbox>,
    routes: Router,
    address: SocketAddr,
    cookie: String,
    clock: Clock,
}

struct VirtualTime(Instant);

impl TimeSource for VirtualTime {
    fn monotonic(&self) -> Duration {
        self.0.elapsed()
    }

    fn unix(&self) -> Duration {
        Duration::from_secs(1_800_000_000) + self.0.elapsed()
    }
}

impl Site {
    /// Starts the service with options of `serve`. An archive is in memory, whatever its URL.
    pub async fn start(options: &[(&str, &str)]) -> Self {
        Self::start_with(options, None).await
    }

    /// The same with other receivers than [`Site::receivers`].
    pub async fn start_with(options: &[(&str, &str)], sender: Option<Arc<dyn Sender>>) -> Self {
        let secrets = [("admin-tokens", TOKEN), ("token-keys", TOKEN)];
        let settings = ServeOptions::from_pairs(secrets).with(options.iter().copied()).check().unwrap();
        let policy = Arc::new(settings.policy.clone());
        let clock = Clock::new(VirtualTime(Instant::now()));
        let store: Arc<dyn Store> = Arc::new(MemoryStore::new(settings.policy.clone(), PARTITIONS, clock.clone()));
        let broker = Arc::new(LocalBroker::new(&settings.amqp.topology.exchange));
        let receivers = Arc::new(Receivers { store: store.clone(), by_endpoint: Mutex::default() });
        let sender = sender.unwrap_or_else(|| receivers.clone());
        let public_url = settings.public_url.clone();
        let writer = EmailWriter {
            store: store.clone(),
            policy: policy.clone(),
            public_url,
            platform: "Shop".to_owned(),
            clock: clock.clone(),
        };
        let mailbox = Arc::new(Mailbox { writer, mails: Mutex::default() });
        let archive = policy.archive.map(|rules| {
            Arc::new(Archive::new(Parts {
                event_types: settings.event_types.clone(),
                plans: policy.plans.clone(),
                storage: Storage::in_memory(),
                store: store.clone(),
                partitions: PARTITIONS,
                policy: rules,
                limits: policy.limits.clone(),
                cipher: None,
                clock: clock.clone(),
                telemetry: Telemetry::default(),
                seed: 0,
            }))
        });
        let api = recadero_api::Parts {
            archive: archive.clone().map(|archive| archive as _),
            store: store.clone(),
            sender: sender.clone(),
            publisher: broker.clone(),
            broker: broker.clone(),
            rejected_messages: broker.clone(),
            exchange: settings.amqp.topology.exchange,
            policy: settings.policy,
            event_types: settings.event_types.clone(),
            event_bytes_max: settings.event_bytes_max,
            guard: settings.egress.guard,
            admin_tokens: AdminTokens::new(&settings.admin_tokens),
            tokens: WorkspaceTokens::new(&settings.token_keys),
            public_url: None,
            console: Arc::new(settings.console),
            demo: None,
            clock: clock.clone(),
            telemetry: Telemetry::default(),
        };
        let routes = public_port::routes(api);
        let egress = Egress::new(sender, store.clone(), clock.clone(), &policy);
        let components = app::Components {
            store,
            broker: broker.clone(),
            publisher: broker,
            mail: Some(mailbox.clone()),
            notice_urls: Vec::new(),
            egress,
            clock: clock.clone(),
            telemetry: Telemetry::default(),
        };
        let options = app::Options {
            router: true,
            deliverer: true,
            notifier: true,
            name: "story".to_owned(),
            partitions: PARTITIONS,
            policy,
            event_types: Arc::new(settings.event_types),
            prefetch: settings.prefetch,
            whole_lanes_max: WHOLE_LANES_MAX,
            event_bytes_max: settings.event_bytes_max,
            inflight_max: settings.inflight_max,
            slow_max: settings.slow_max,
            grace: Duration::ZERO,
            seed: [0; 32],
        };
        let never = CancellationToken::new();
        tokio::spawn(app::run(options, components, archive, never.clone()));
        let listener = serve::listen(([127, 0, 0, 1], 0).into()).await.unwrap();
        let address = listener.local_addr().unwrap();
        tokio::spawn(serve::serve(listener, routes.clone(), serve::Options::default(), never, Duration::ZERO));

        let mut site = Self { receivers, mailbox, routes, address, cookie: String::new(), clock };
        site.sign_in().await;
        site
    }

    pub async fn sign_in(&mut self) {
        let signed_in = self.request("POST", "/console/sign-in", format!("token={TOKEN}")).await;
        self.cookie = signed_in.headers()["set-cookie"].to_str().unwrap().split(';').next().unwrap().to_owned();
    }

    pub async fn request(&self, method: &str, path: &str, body: String) -> Response<String> {
        let request = Request::builder().method(method).uri(path);
        let request = match path.starts_with("/console") {
            true => request.header("cookie", &self.cookie),
            false => {
                request.header("authorization", format!("Bearer {TOKEN}")).header("content-type", "application/json")
            }
        };
        let response = self.routes.clone().oneshot(request.body(Body::from(body)).unwrap()).await.unwrap();
        let (head, body) = response.into_parts();
        Response::from_parts(head, String::from_utf8(to_bytes(body, usize::MAX).await.unwrap().to_vec()).unwrap())
    }

    /// Presses a button that leads to a question, and returns the page with the question.
    pub async fn ask(&self, action: &str, fields: String) -> String {
        let pressed = self.request("POST", action, fields).await;
        assert_eq!(pressed.status(), 303, "{action}: {}", pressed.body());
        self.read(pressed.headers()["location"].to_str().unwrap()).await.1
    }

    /// Asks the API for a change. `None` if it does not apply to the present state.
    pub async fn change(&self, method: &str, path: &str, body: Value) -> Option<Value> {
        let response = self.request(method, path, body.to_string()).await;
        match response.status().as_u16() {
            200..300 => Some(serde_json::from_str(response.body()).unwrap()),
            404 | 409 => None,
            _ => panic!("{method} {path}: {response:?}"),
        }
    }
}

impl FrontEnds for Site {
    async fn read(&self, path: &str) -> (u16, String) {
        let response = self.request("GET", path, String::new()).await;
        (response.status().as_u16(), response.into_body())
    }

    async fn output(&self, arguments: &[&str]) -> String {
        let mut command = Command::new(env!("CARGO_BIN_EXE_recadero"));
        command.args(arguments).env_clear();
        command.env("RECADERO_API_URL", format!("http://{}", self.address)).env("RECADERO_API_TOKEN", TOKEN);
        // Virtual time stands still while a blocking task runs.
        let output = spawn_blocking(move || command.output().unwrap()).await.unwrap();
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    }

    async fn mail(&self, workspace: &str, endpoint: &str) -> Option<String> {
        let notice = Notice {
            id: "warning".to_owned(),
            kind: NoticeKind::Warning,
            at_ms: self.clock.unix_ms(),
            workspace: WorkspaceId::trusted(workspace),
            endpoint: EndpointId::trusted(endpoint),
            event: None,
            reason: "expiring".to_owned(),
            cause: Some(WarningCause::Expiring),
            count: None,
            audit: None,
        };
        self.mailbox.writer.write(&notice).await.unwrap().map(|(_, mail)| mail.text)
    }

    fn now(&self) -> SystemTime {
        SystemTime::UNIX_EPOCH + self.clock.unix()
    }
}
