//! `RECADERO_VERIFY_URLS`: the receiver at a new URL must return a challenge before it gets events.

use std::future::pending;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::body::Bytes;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::{IntoResponse, Redirect, Response};
use axum::{Json, Router};
use recadero_core::webhook::guard::Guard;
use recadero_core::webhook::sign::Secret;
use recadero_sender::resolve::SystemResolver;
use recadero_sender::{HttpOptions, HttpSender, install_crypto};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::Notify;

use crate::ENDPOINTS;
use crate::console::{Browser, location};
use crate::service::{HttpResponse, Service, StoreKind, TOKEN, send_request};

promises!(
    a_receiver_that_returns_the_challenge_gets_events,
    any_other_response_leaves_a_new_endpoint_disabled,
    an_endpoint_can_be_enabled_once_its_receiver_returns_the_challenge,
    a_new_url_that_does_not_return_the_challenge_is_refused,
    a_url_that_changes_during_its_challenge_is_not_verified,
    urls_that_change_at_the_same_time_are_all_verified,
    the_console_shows_a_webhook_that_waits_for_verification,
);

/// The time limit of a challenge.
const TIMEOUT: Duration = Duration::from_secs(2);

/// A receiver whose response depends on the path.
#[derive(Default)]
struct Receiver {
    requests: Mutex<Vec<(HeaderMap, Bytes)>>,
    /// Whether `/repaired` works.
    is_repaired: AtomicBool,
    /// `/paused` notifies `arrived` of a request, and responds after `resumed` was notified.
    arrived: Notify,
    resumed: Notify,
}

impl Receiver {
    fn challenges(&self) -> Vec<String> {
        let requests = self.requests.lock().unwrap();
        requests.iter().map(|(_, body)| challenge(body)).collect()
    }
}

fn challenge(body: &[u8]) -> String {
    let event: Value = serde_json::from_slice(body).unwrap();
    event["challenge"].as_str().unwrap().to_owned()
}

async fn receive(State(receiver): State<Arc<Receiver>>, uri: Uri, headers: HeaderMap, body: Bytes) -> Response {
    receiver.requests.lock().unwrap().push((headers, body.clone()));
    let challenge = challenge(&body);
    match uri.path() {
        "/header" => [("webhook-challenge", challenge)].into_response(),
        "/json" => Json(challenge).into_response(),
        "/wrong" => challenge.chars().rev().collect::<String>().into_response(),
        "/echo" => body.into_response(),
        "/ignored" => "ok".into_response(),
        "/created" => (StatusCode::CREATED, challenge).into_response(),
        "/redirect" => Redirect::temporary("/").into_response(),
        "/hangs" => pending().await,
        "/repaired" if !receiver.is_repaired.load(Ordering::SeqCst) => StatusCode::NOT_FOUND.into_response(),
        "/paused" => {
            receiver.arrived.notify_one();
            receiver.resumed.notified().await;
            challenge.into_response()
        }
        _ => challenge.into_response(),
    }
}

/// A replica that verifies URLs over real HTTP, and a service that does not.
struct Verifying {
    service: Service,
    address: SocketAddr,
    receiver: Arc<Receiver>,
    url: String,
}

impl Verifying {
    async fn start(kind: StoreKind) -> Self {
        install_crypto();
        // The guard allows this address only, not `localhost`.
        let listener = TcpListener::bind("127.0.0.2:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let receiver = Arc::<Receiver>::default();
        let routes = Router::new().fallback(receive).with_state(receiver.clone());
        tokio::spawn(async move { axum::serve(listener, routes).await });
        let service = Service::start(kind).await;
        let address = service
            .replica(|api| {
                api.policy.verify_urls = true;
                api.guard =
                    Guard { allow_http: true, allow_nets: vec!["127.0.0.2/32".parse().unwrap()], allow_ports: None };
                let options = HttpOptions {
                    timeout: TIMEOUT,
                    extra_roots: None,
                    renewal_of_roots: Default::default(),
                    egress_proxy: None,
                };
                let (guard, clock) = (Arc::new(api.guard.clone()), api.clock.clone());
                api.sender = Arc::new(HttpSender::new(&options, guard, Arc::new(SystemResolver), clock).unwrap());
            })
            .await;
        Self { service, address, receiver, url }
    }

    async fn request(&self, method: &str, path: &str, body: Value) -> HttpResponse {
        send_request(self.address, method, path, &format!("Authorization: Bearer {TOKEN}\r\n"), &body.to_string()).await
    }

    async fn create(&self, url: &str) -> HttpResponse {
        self.request("POST", ENDPOINTS, json!({"url": url, "events": ["*"]})).await
    }

    /// Creates an endpoint for this path of the receiver, and returns its API path.
    async fn endpoint(&self, path: &str) -> String {
        let created = self.create(&format!("{}{path}", self.url)).await;
        assert_eq!(created.status, 201, "{created:?}");
        format!("{ENDPOINTS}/{}", created.body["id"].as_str().unwrap())
    }

    async fn get(&self, path: &str) -> Value {
        self.request("GET", path, json!({})).await.body
    }
}

async fn a_receiver_that_returns_the_challenge_gets_events(kind: StoreKind) {
    let verifying = Verifying::start(kind).await;
    for path in ["/body", "/json", "/header"] {
        let body = json!({
            "url": format!("{}{path}", verifying.url), "events": ["*"], "headers": {"X-Key": "k"},
            "auth": {"type": "basic", "username": "a", "password": "b"},
        });
        let created = verifying.request("POST", ENDPOINTS, body).await;
        assert_eq!((created.status, &created.body["status"]), (201, &json!("enabled")), "{created:?}");
        assert_eq!(created.body["verification_error"], Value::Null);

        let (headers, body) = verifying.receiver.requests.lock().unwrap().pop().unwrap();
        let header = |name: &str| headers[name].to_str().unwrap();
        let secret = Secret::parse(created.body["secret"].as_str().unwrap()).unwrap();
        let signature = secret.sign_standard(header("webhook-id"), header("webhook-timestamp"), &body).unwrap();
        assert_eq!(header("webhook-signature"), format!("v1,{}", signature.as_str()));
        assert_eq!((header("x-webhook-event"), header("x-key")), ("endpoint.verification", "k"));
        assert!(header("authorization").starts_with("Basic ") && !headers.contains_key("x-webhook-sequence"));

        let endpoint = format!("{ENDPOINTS}/{}", created.body["id"].as_str().unwrap());
        assert_eq!(verifying.get(&endpoint).await["last_attempt"], Value::Null, "a challenge is not an attempt");
        verifying.service.append(&endpoint, &path[1..]).await;
        assert_eq!(verifying.get(&format!("{endpoint}/sequence")).await["data"][0]["sequence"], 1);
    }
}

async fn any_other_response_leaves_a_new_endpoint_disabled(kind: StoreKind) {
    let verifying = Verifying::start(kind).await;
    let (receiver, port) = (&verifying.url, verifying.url.rsplit(':').next().unwrap());
    for (url, error) in [
        (format!("{receiver}/wrong"), "HTTP 200 with the body \""),
        (format!("{receiver}/echo"), "HTTP 200 with the body \"{\\\"challenge\\\":"),
        (format!("{receiver}/ignored"), "HTTP 200 with the body \"ok\""),
        (format!("{receiver}/created"), "HTTP 201 with the body \""),
        (format!("{receiver}/redirect"), "HTTP 307 without a body"),
        (format!("{receiver}/hangs"), "timed out after 2s"),
        (format!("http://localhost:{port}/"), "the host name has no public address"),
    ] {
        let created = verifying.create(&url).await;
        let endpoint = &created.body;
        assert_eq!((created.status, &endpoint["disabled"]["reason"]), (201, &json!("unverified")), "{created:?}");
        let expected = format!("the receiver did not return the challenge: {error}");
        assert!(endpoint["verification_error"].as_str().unwrap().starts_with(&expected), "{endpoint}");
        assert!(endpoint["secret"].as_str().unwrap().starts_with("whsec_"), "{endpoint}");
    }
    let count = verifying.receiver.challenges().len();
    let refused = verifying.create("http://127.0.0.3/").await;
    assert!(refused.problem().starts_with("422 invalid_url url: "), "{refused:?}");
    assert_eq!((count, verifying.receiver.challenges().len()), (6, 6), "redirects are not followed");
}

async fn an_endpoint_can_be_enabled_once_its_receiver_returns_the_challenge(kind: StoreKind) {
    let verifying = Verifying::start(kind).await;
    let endpoint = verifying.endpoint("/repaired").await;
    verifying.service.append(&endpoint, "e1").await;
    let refused = verifying.request("POST", &format!("{endpoint}/enable"), json!({})).await;
    let expected = "422 unverified_url url: the receiver did not return the challenge: HTTP 404 without a body";
    assert_eq!(refused.problem(), expected);
    let tested = verifying.request("POST", &format!("{endpoint}/test"), json!({"event_type": "message.sent"})).await;
    assert!(tested.problem().starts_with("409 conflict the URL of the endpoint is not verified"), "{tested:?}");
    // It stays unverified when it is disabled manually. Otherwise, it could be enabled without a challenge.
    let disabled = verifying.request("POST", &format!("{endpoint}/disable"), json!({})).await.body;
    assert_eq!((&disabled["disabled"]["reason"], &disabled["backlog"]["events"]), (&json!("unverified"), &json!(1)));

    verifying.receiver.is_repaired.store(true, Ordering::SeqCst);
    let enabled = verifying.request("POST", &format!("{endpoint}/enable"), json!({})).await.body;
    assert_eq!((&enabled["status"], &enabled["backlog"]["events"]), (&json!("enabled"), &json!(1)));
    let audit = verifying.get("/v1/audit?workspace=acme").await;
    let actions: Vec<_> = audit["data"].as_array().unwrap().iter().map(|entry| &entry["action"]).collect();
    assert_eq!(actions[..2], ["endpoint_enabled", "endpoint_created"]);

    // Verified endpoints, and those created without verification, are enabled without a challenge.
    let mut challenges = verifying.receiver.challenges();
    for endpoint in [endpoint, verifying.service.endpoint().await] {
        verifying.request("POST", &format!("{endpoint}/disable"), json!({})).await;
        let enabled = verifying.request("POST", &format!("{endpoint}/enable"), json!({})).await;
        assert_eq!(enabled.body["status"], "enabled", "{enabled:?}");
    }
    assert_eq!(verifying.receiver.challenges(), challenges);
    challenges.sort();
    challenges.dedup();
    assert_eq!(challenges.len(), 3, "each challenge is used once");
}

async fn a_new_url_that_does_not_return_the_challenge_is_refused(kind: StoreKind) {
    let verifying = Verifying::start(kind).await;
    let endpoint = verifying.endpoint("/").await;
    let before = verifying.get(&endpoint).await;
    let change = async |path: &str| {
        let change = json!({"url": format!("{}{path}", verifying.url), "description": path});
        verifying.request("PATCH", &endpoint, change).await
    };
    let refused = change("/ignored").await;
    let expected = "422 unverified_url url: the receiver did not return the challenge: HTTP 200 with the body \"ok\"";
    assert_eq!((refused.problem().as_str(), &refused.body["field"]), (expected, &json!("url")));
    assert_eq!(verifying.get(&endpoint).await, before);
    for (path, challenges) in [("/other", 3), ("/other?token=1", 4), ("/other?token=1", 4)] {
        let changed = change(path).await;
        assert_eq!((changed.status, &changed.body["status"]), (200, &json!("enabled")), "{changed:?}");
        assert_eq!(verifying.receiver.challenges().len(), challenges, "{path}");
    }
}

async fn a_url_that_changes_during_its_challenge_is_not_verified(kind: StoreKind) {
    let verifying = Verifying::start(kind).await;
    let endpoint = verifying.endpoint("/ignored").await;
    let change = async |path: &str| {
        let changed = verifying.request("PATCH", &endpoint, json!({"url": format!("{}{path}", verifying.url)})).await;
        assert_eq!(
            (changed.status, &changed.body["status"]),
            (200, &json!("disabled")),
            "an unverified endpoint stays disabled"
        );
    };
    change("/paused").await;
    let path = format!("{endpoint}/enable");
    let change_url = async {
        verifying.receiver.arrived.notified().await;
        change("/hangs").await;
        verifying.receiver.resumed.notify_one();
    };
    let (refused, ()) = tokio::join!(verifying.request("POST", &path, json!({})), change_url);
    assert!(refused.problem().starts_with("409 conflict "), "{refused:?}");
    assert_eq!(verifying.get(&endpoint).await["disabled"]["reason"], "unverified");
}

async fn urls_that_change_at_the_same_time_are_all_verified(kind: StoreKind) {
    let verifying = Verifying::start(kind).await;
    let endpoint = verifying.endpoint("/").await;
    let change = async |path: &str| {
        verifying.request("PATCH", &endpoint, json!({"url": format!("{}{path}", verifying.url)})).await
    };
    let overtaking = async {
        verifying.receiver.arrived.notified().await;
        let changed = change("/overtaking").await;
        // The other change then needs a second challenge, because the endpoint has changed in the meantime.
        verifying.receiver.resumed.notify_one();
        verifying.receiver.arrived.notified().await;
        verifying.receiver.resumed.notify_one();
        changed
    };
    let (overtaken, overtaking) = tokio::join!(change("/paused"), overtaking);
    assert_eq!((overtaken.status, overtaking.status), (200, 200), "{overtaken:?} {overtaking:?}");
    assert_eq!(verifying.get(&endpoint).await["url"], format!("{}/paused", verifying.url));
}

async fn the_console_shows_a_webhook_that_waits_for_verification(kind: StoreKind) {
    let verifying = Verifying::start(kind).await;
    let endpoint = verifying.endpoint("/repaired").await;
    let mut browser = Browser::of(&verifying.service, "acme", false).await;
    browser.address = verifying.address;
    let path = endpoint.replace("/v1", "/console");
    let page = browser.get(&path).await.text;
    for shown in ["Waiting for verification", "endpoint.verification", ">Verify<", "WEBHOOK_SECRET="] {
        assert!(page.contains(shown), "{shown}: {page}");
    }
    assert!(!page.contains("Send test event"), "{page}");

    let enable = format!("{path}/enable");
    let question = browser.get(&enable).await;
    assert_eq!(location(&browser.send(&question, &enable, &[]).await), path);
    let page = browser.get(&path).await.text;
    assert!(page.contains("Your endpoint did not return the challenge: HTTP 404."), "{page}");
    verifying.receiver.is_repaired.store(true, Ordering::SeqCst);
    assert_eq!(location(&browser.send(&question, &enable, &[]).await), path);
    assert!(browser.get(&path).await.text.contains("Waiting for the first event"));
    let audit = verifying.get("/v1/audit?workspace=acme&action=endpoint_enabled").await;
    assert_eq!(audit["data"].as_array().unwrap().len(), 1, "{audit}");
}
