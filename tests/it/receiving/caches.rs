//! The caches of the deliverer keep what is in use, and never serve a deleted configuration.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use recadero_core::attempts::attempt::{AttemptResult, FinishedAttempt, Postponed};
use recadero_core::credentials::client_certificate::ClientCertificate;
use recadero_core::credentials::receiver_auth::{OAuth2Client, ReceiverAuth};
use recadero_core::events::event_types::EventTypes;
use recadero_core::ids::{EventId, EventType, LaneId};
use recadero_core::store::lease::{Lease, Pool, ReadAhead, Token};
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::Config;
use recadero_core::webhook::access_tokens::AccessTokens;
use recadero_core::webhook::client_certificate::CertificateProblem;
use recadero_core::webhook::sign::Secret;
use recadero_core::webhook::{PreparedEndpoints, Request, Sender};
use serde_json::{Value, json};

use crate::fixtures;
use crate::rig::recadero::ADMIN_TOKEN;
use crate::rig::receiver::Receiver;
use crate::rig::until;
use crate::service::{Service, TIMEOUT};

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_endpoint_that_is_created_again_with_its_idempotency_key_signs_with_its_new_secret() {
    let service = Service::start(&[]).await;
    assert_each_creation_signs(&service).await;
}

/// The deliverer then gets its lanes by claims, and not from appends.
#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_endpoint_that_is_created_again_signs_with_its_new_secret_also_in_a_process_without_a_router() {
    let service = Service::start(&[("RECADERO_ROLES", "router,api")]).await;
    let _deliverer = service.start_another(&[("RECADERO_ROLES", "deliverer")]).await;
    assert_each_creation_signs(&service).await;
}

async fn assert_each_creation_signs(service: &Service) {
    let receiver = Receiver::ok().await;
    service.set_advanced_plan("acme").await;
    let body = json!({"url": receiver.url(), "events": ["*"]}).to_string();
    for creation in 0..2 {
        let mut created = Value::Null;
        // It is refused until the data of the deleted endpoint is purged.
        until("the endpoint is created", TIMEOUT, async || {
            let request = reqwest::Client::new().post(service.process.http() + "/v1/workspaces/acme/endpoints");
            let request = request.bearer_auth(ADMIN_TOKEN).header("idempotency-key", "key");
            let response = request.header("content-type", "application/json").body(body.clone()).send().await.unwrap();
            created = serde_json::from_slice(&response.bytes().await.unwrap()).unwrap();
            created["secret"].is_string()
        })
        .await;
        let path = format!("/v1/workspaces/acme/endpoints/{}", created["id"].as_str().unwrap());
        let secret = Secret::parse(created["secret"].as_str().unwrap()).unwrap();
        for number in [2 * creation, 2 * creation + 1] {
            let id = number.to_string();
            service.publisher.event("message.sent", "acme", &id, b"{}").await;
            let request = &receiver.wait_for(number + 1, TIMEOUT).await[number];
            let signature = secret.sign_standard(&id, request.header("webhook-timestamp").unwrap(), &request.body);
            assert_eq!(request.header("webhook-signature").unwrap(), format!("v1,{}", signature.unwrap().as_str()));
        }
        service.call("DELETE", &path, Value::Null).await;
    }
}

/// Counts the TLS clients that are created, and keeps each store of access tokens that it is given.
#[derive(Default)]
struct CountingSender {
    tls_clients: AtomicUsize,
    tokens: Mutex<Vec<Arc<AccessTokens>>>,
}

#[async_trait]
impl Sender for CountingSender {
    async fn send(&self, request: Request) -> Result<FinishedAttempt, Postponed> {
        let mut known = self.tokens.lock().unwrap();
        let new = request.tokens.filter(|tokens| !known.iter().any(|known| Arc::ptr_eq(known, tokens)));
        known.extend(new);
        Ok(FinishedAttempt::new(AttemptResult::Response { status: 200, excerpt: String::new() }, Duration::ZERO))
    }

    fn with_certificate(self: Arc<Self>, _: &ClientCertificate) -> Result<Arc<dyn Sender>, CertificateProblem> {
        self.tls_clients.fetch_add(1, Ordering::SeqCst);
        Ok(self)
    }
}

fn lease(endpoint: &str, config: Config) -> Lease {
    let event = QueuedEvent {
        id: EventId::trusted("1"),
        event_type: EventType::trusted("message.sent"),
        contact: None,
        traceparent: None,
        at_ms: 0,
        waited_ms: 0,
        resend: false,
        original_seq: None,
        first_at_ms: None,
        former_drop: None,
        body: "{}".into(),
    };
    Lease {
        lane: LaneId::parse(&format!("acme/{endpoint}.1.0")).unwrap(),
        token: Token(1),
        seq: 1,
        retry_cycle: 1,
        attempt: 1,
        enable_epoch: 0,
        pool: Pool::Healthy,
        event: Arc::new(event),
        config: Arc::new(config),
        has_more: false,
        due_ms: None,
        read_ahead: ReadAhead::default(),
    }
}

#[tokio::test]
async fn endpoints_in_use_keep_their_tokens_and_tls_clients_among_any_number_of_others() {
    const OTHERS: usize = 21_000;
    let sender = Arc::new(CountingSender::default());
    let endpoints = PreparedEndpoints::new(sender.clone(), Arc::default(), Arc::new(EventTypes::new([])));
    let client = OAuth2Client {
        token_url: "https://auth.test".to_owned(),
        client_id: "c".to_owned(),
        client_secret: "s".to_owned(),
        scope: String::new(),
        ..OAuth2Client::default()
    };
    let with_certificate =
        Config { client_certificate: Some(fixtures::client_certificate("a", 0)), ..Config::for_tests() };
    let with_both = Config { auth: Some(ReceiverAuth::OAuth2(client)), ..with_certificate.clone() };
    let busy = [lease("ep_a", with_both.clone()), lease("ep_b", with_both)];
    let other = |number: usize| lease(&format!("ep_z{number}"), with_certificate.clone());
    for number in 0..OTHERS {
        for lease in [&other(number)].into_iter().chain(busy.iter().filter(|_| number % 100 == 0)) {
            endpoints.send(lease, None, Duration::ZERO, Duration::MAX).await.unwrap();
        }
    }
    assert_eq!((sender.tokens.lock().unwrap().len(), sender.tls_clients.load(Ordering::SeqCst)), (2, OTHERS + 2));
    assert!(endpoints.config(&other(0).lane.endpoint).is_none(), "the cache is bounded");
}
