//! An installation with a marker in each secret, whose endpoints have failed and were disabled.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::Secret;
use crate::failures::quota::Outcomes;
use crate::rig::ca::Ca;
use crate::rig::recadero::{ADMIN_TOKEN, HTTP, run};
use crate::rig::receiver::{Receiver, Request, Response};
use crate::rig::smtp::{self, Smtp};
use crate::rig::until;
use crate::service::{Endpoint, Service, TIMEOUT};

const PATH: &str = "pathZq81Lw";
const QUERY: &str = "queryHd27Mx";
const PAYLOAD: &str = "payloadRt45Bn";
const RESPONSE_BODY: &str = "answerKp93Vc";
const RESPONSE_HEADER: &str = "traceYs60Jf";
const CUSTOM_HEADER: &str = "keyGm38Tz";
const PASSWORD: &str = "passwordWb72Qe";
const CLIENT_SECRET: &str = "clientNa54Uh";
const ACCESS_TOKEN: &str = "accessXo19Di";
const NOTICE_PATH: &str = "noticeCv86Ek";

const CHANNELS: [&str; 3] = ["slack", "teams", "webhook"];

pub struct Site {
    pub service: Service,
    /// One has a password and a custom header, and the other gets access tokens.
    pub endpoints: [Endpoint; 2],
    pub markers: Vec<(Secret, String)>,
    pub receiver: Receiver,
    pub notices: Receiver,
    collector: Receiver,
    smtp: Smtp,
    outcomes: Outcomes,
    archive: TempDir,
}

/// Issues access tokens, and refuses everything else with all that it has got.
fn repeat(request: &Request) -> Response {
    if request.path == "/token" {
        return Response::ok().body(json!({"access_token": ACCESS_TOKEN}).to_string());
    }
    let header = |name| request.header(name).unwrap_or_default();
    let basic = header("authorization").strip_prefix("Basic ").map(|encoded| STANDARD.decode(encoded).unwrap());
    let body = json!({
        "error": RESPONSE_BODY,
        "got": [request.path, request.text(), String::from_utf8(basic.unwrap_or_default()).unwrap()],
        "headers": request.headers,
    });
    Response::status(401)
        .header("location", &format!("https://sign-in.example/?next={}", request.path))
        .header("x-trace", RESPONSE_HEADER)
        .header("x-got", &format!("{} {} {}", header("x-api-key"), header("authorization"), request.text()))
        .body(body.to_string())
}

impl Site {
    pub async fn start() -> Self {
        let (receiver, notices, collector) =
            (Receiver::start(repeat).await, Receiver::ok().await, Receiver::ok().await);
        let smtp = Smtp::start(smtp::Options::default()).await;
        let archive = tempfile::tempdir().unwrap();
        let service = Service::start(&[
            ("RECADERO_TOKEN_KEYS", "a-key-for-the-tokens-of-tests-0123456789"),
            ("RECADERO_RETRY_DELAYS", "10ms"),
            ("RECADERO_QUOTA_LIMIT", "2"),
            ("RECADERO_QUOTA_SCOPE", "endpoint"),
            ("RECADERO_LOG", "debug"),
            ("RECADERO_SMTP_URL", &smtp.url()),
            ("RECADERO_MAIL_FROM", "hooks@platform.test"),
            ("RECADERO_ARCHIVE_URL", &archive_url(&archive)),
            ("RECADERO_ARCHIVE_INTERVAL", "1s"),
            // Older rows come from the archive.
            ("RECADERO_LOG_ATTEMPTS", "1"),
            ("OTEL_EXPORTER_OTLP_ENDPOINT", &collector.url()),
            ("OTEL_BSP_SCHEDULE_DELAY", "100"),
        ])
        .await;
        let outcomes = Outcomes::bind_to(&service.rabbit, &["#"]).await;
        let url = format!("{}/{PATH}?code={QUERY}", receiver.url());
        let basic = json!({"type": "basic", "username": "ana", "password": PASSWORD});
        let token_url = format!("{}/token", receiver.url());
        let oauth = json!({"type": "oauth2", "token_url": token_url, "client_id": "c", "client_secret": CLIENT_SECRET});
        let headers = json!({"X-Api-Key": CUSTOM_HEADER});
        let endpoints = [
            service.connect_with("acme", json!({"url": url, "events": ["*"], "auth": basic, "headers": headers})).await,
            service.connect_with("acme", json!({"url": url, "events": ["*"], "auth": oauth, "ed25519": true})).await,
        ];
        let markers = Vec::new();
        let mut site = Self { service, endpoints, markers, receiver, notices, collector, smtp, outcomes, archive };
        let private_key = site.add_client_certificate().await;
        site.fail().await;
        site.markers = site.markers(private_key).await;
        site
    }

    /// Adds an endpoint that gets no events, and returns a line of its private key.
    async fn add_client_certificate(&self) -> String {
        let ca = Ca::new();
        let files = ca.issue("client.example");
        let [certificate, private_key] =
            [files.certificate, files.key].map(|file| std::fs::read_to_string(file).unwrap());
        let body = json!({
            "url": self.receiver.url().replace("http:", "https:"),
            "events": ["comment.created"],
            "client_certificate": {"certificate": certificate, "private_key": private_key},
        });
        self.service.connect_with("acme", body).await;
        private_key.lines().nth(2).unwrap().to_owned()
    }

    /// Each endpoint drops `e1`, and is disabled at `e2`.
    async fn fail(&self) {
        let Self { service, notices, .. } = self;
        service.call("PATCH", "/v1/workspaces/acme", json!({"notify": ["owner@acme.test"]})).await;
        for channel in CHANNELS {
            let url = json!({"url": format!("{}/{channel}/{NOTICE_PATH}", notices.url())});
            service.call("PUT", &format!("/v1/workspaces/acme/notices/{channel}"), url).await;
        }
        for id in ["e1", "e2", "e3"] {
            let event = json!({"event_type": "message.sent", "event_id": id, "contact": {"id": 7, "phone": PAYLOAD}});
            let request = HTTP.post(format!("{}/v1/workspaces/acme/events", service.process.http()));
            let request = request.header("traceparent", "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01");
            let request = request.bearer_auth(ADMIN_TOKEN).header("content-type", "application/json");
            assert_eq!(request.body(event.to_string()).send().await.unwrap().status(), 202);
        }
        for endpoint in &self.endpoints {
            service.until_endpoint(endpoint, "it is disabled", |shown| shown["status"] == "disabled").await;
        }
        until("every channel has a notice, and a trace is exported", TIMEOUT, async || {
            let has_notice = |channel: &&str| !notices.requests_at(&format!("/{channel}/{NOTICE_PATH}")).is_empty();
            CHANNELS.iter().all(has_notice) && !self.smtp.mails().is_empty() && self.collector.count() > 0
        })
        .await;
        until("the attempts are archived", TIMEOUT, async || self.archive().await.1.contains(RESPONSE_BODY)).await;
    }

    async fn markers(&self, private_key: String) -> Vec<(Secret, String)> {
        let exported =
            self.service.call_endpoint(&self.endpoints[1], "POST", "/reveal-secret?export=true", Value::Null).await;
        let mut markers = Vec::from(
            [
                (Secret::UrlPath, PATH),
                (Secret::UrlQuery, QUERY),
                (Secret::Payload, PAYLOAD),
                (Secret::ResponseBody, RESPONSE_BODY),
                (Secret::ResponseHeader, RESPONSE_HEADER),
                (Secret::SigningKey, &self.endpoints[0].secret),
                (Secret::SigningKey, &self.endpoints[1].secret),
                (Secret::CustomHeader, CUSTOM_HEADER),
                (Secret::Password, PASSWORD),
                (Secret::Password, &STANDARD.encode(format!("ana:{PASSWORD}"))),
                (Secret::ClientPassword, CLIENT_SECRET),
                (Secret::PrivateKey, &private_key),
                (Secret::PrivateKey, exported["export"]["ed25519_key"].as_str().unwrap()),
                (Secret::AccessToken, ACCESS_TOKEN),
                (Secret::NoticeUrl, NOTICE_PATH),
            ]
            .map(|(secret, marker)| (secret, marker.to_owned())),
        );
        for request in self.receiver.requests() {
            let signatures = ["webhook-signature", "x-webhook-signature"].map(|name| request.header(name));
            markers.extend(signatures.into_iter().flatten().map(|signature| (Secret::Signature, signature.to_owned())));
        }
        markers
    }

    /// All that the archive has stored.
    pub async fn archive(&self) -> (String, String) {
        let (redis, archive) = (self.service.redis.url(), archive_url(&self.archive));
        let (_, output) =
            run(&["archive", "export"], &[("RECADERO_REDIS_URL", &redis), ("RECADERO_ARCHIVE_URL", &archive)]).await;
        ("the archive".to_owned(), output)
    }

    /// All that the service has sent to others than the receiver, once the workspace is deleted.
    pub async fn sent_out(&mut self) -> Vec<(String, String)> {
        let outcomes = self.outcomes.until(|outcome| outcome["type"] == "audit.workspace_deleted").await;
        let bodies = |receiver: &Receiver| {
            receiver.requests().iter().map(|request| String::from_utf8_lossy(&request.body).into_owned()).collect()
        };
        let mail_text = |mail: &smtp::Mail| {
            let message = mail.parsed();
            format!("{:?} {:?} {:?}", message.subject(), message.body_text(0), message.body_html(0))
        };
        let texts: [(&str, String); 6] = [
            ("an e-mail", self.smtp.mails().iter().map(mail_text).collect()),
            ("a notice", bodies(&self.notices)),
            ("an outcome", format!("{outcomes:?}")),
            ("a trace", bodies(&self.collector)),
            ("the log", self.service.process.log()),
            ("a metric", self.service.process.metrics().await),
        ];
        texts.map(|(place, text)| (place.to_owned(), text)).into()
    }
}

fn archive_url(folder: &TempDir) -> String {
    format!("file://{}", folder.path().display())
}
