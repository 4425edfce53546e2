//! The receivers that customers paste, as far as their answers go. No request leaves the process.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use recadero_core::attempts::attempt::{AttemptResult, FailureReason, FinishedAttempt, Postponed};
use recadero_core::credentials::client_certificate::ClientCertificate;
use recadero_core::webhook::client_certificate::CertificateProblem;
use recadero_core::webhook::{Request, Sender};
use serde_json::Value;

pub const SERVER: &str = "https://shop.example/hook";
pub const SCRIPT: &str = "https://script.google.com/macros/s/AKfy/exec";
pub const FLOW: &str = "https://prod-1.westus.logic.azure.com/workflows/1a/triggers/manual/paths/invoke?sig=s3cr3t";
pub const SLACK: &str = "https://hooks.slack.com/services/T0/B0/s3cr3t";
pub const GOOGLE_CHAT: &str = "https://chat.googleapis.com/v1/spaces/AAA/messages?key=s3cr3t";
pub const LARK: &str = "https://open.larksuite.com/open-apis/bot/v2/hook/s3cr3t";
const DISCORD: &str = "https://discord.com/api/webhooks/1/s3cr3t";
const N8N: &str = "https://n8n.shop.example/webhook/7f";

pub const PAGE: &str = "<!DOCTYPE html>\n<html><head><title>Shop</title></head></html>";
pub const CHALLENGE: &str =
    r#"<html><head><meta http-equiv="refresh" content="0;/.well-known/captcha/"></head></html>"#;
const FLOW_OFF: &str = r#"{"error":{"code":"WorkflowTriggerIsNotEnabled","message":"trigger with state 'Disabled'"}}"#;
const FLOW_DELETED: &str =
    r#"{"error":{"code":"WorkflowTriggerIsNotEnabled","message":"trigger with state 'Deleted'"}}"#;
const FLOW_PRIVATE: &str = r#"{"error":{"code":"DirectApiAuthorizationRequired","message":"must be authenticated"}}"#;
const NOT_REGISTERED: &str = r#"{"code":404,"message":"The requested webhook \"7f\" is not registered."}"#;
const ONLY_GET: &str = r#"{"code":404,"message":"This webhook is not registered for POST requests."}"#;

/// Decides by the body of a request.
pub type Imitation = fn(&Value) -> Answer;

pub const WORKS: Imitation = |_| takes(200);
pub const DOWN: Imitation = |_| refuses(503, "Service Unavailable");
pub const SHEET: Imitation =
    |_| Answer { body: PAGE, ..takes(302) }.with("location: https://script.googleusercontent.com/macros/echo?key=once");
pub const PRIVATE_SHEET: Imitation = |_| refuses(302, PAGE).with("location: https://accounts.google.com/ServiceLogin");
pub const STOPPED_FLOW: Imitation = |_| refuses(400, FLOW_OFF);
pub const TO_LOGIN: Imitation = |_| refuses(302, "").with("location: /login");
pub const LOGIN_PAGE: Imitation = |_| refuses(200, PAGE);
const DATA_FLOW: Imitation = |body| Answer { is_taken: body["event_id"].is_string(), ..takes(202) };
const TEAMS_FLOW: Imitation = |body| Answer { is_taken: body["type"] == "message", ..takes(202) };
const SLACK_CHANNEL: Imitation = |body| if body["blocks"].is_array() { takes(200) } else { refuses(400, "no_text") };

#[rustfmt::skip]
pub const CASES: &[Case] = &[
    case("a server that works", SERVER, "", WORKS, Fix::Unneeded),
    case("a server that is down", SERVER, "", DOWN, Fix::AtReceiver("Check that the application runs", WORKS)),
    case("a closed port", SERVER, "", |_| refuses(0, ""), Fix::AtReceiver("Check that it runs", WORKS)),
    case("a tunnel that is down", SERVER, "", |_| refuses(530, PAGE), Fix::AtReceiver("proxy or tunnel", WORKS)),
    case("a plain 202", SERVER, "", |_| takes(202), Fix::Accept),
    case("a 202 that calls its text HTML", SERVER, "", |_| Answer { body: "Accepted", ..takes(202) }.with("content-type: text/html"), Fix::Accept),
    case("a 204", SERVER, "", |_| takes(204), Fix::Accept),
    case("a hoster's captcha", SERVER, "", |_| refuses(202, CHALLENGE), Fix::AtReceiver("bot filter", WORKS)),
    case("a captcha without a head", SERVER, "", |_| refuses(202, r#"<div class="h-captcha"></div>"#), Fix::AtReceiver("bot filter", WORKS)),
    case("AWS WAF", SERVER, "", |_| refuses(202, "").with("x-amzn-waf-action: challenge"), Fix::AtReceiver("bot filter", WORKS)),
    case("ModSecurity", SERVER, "", |_| refuses(403, PAGE), Fix::AtReceiver("firewall", WORKS)),
    case("a Google script", SCRIPT, "", SHEET, Fix::Accept),
    case("a private Google script", SCRIPT, "", PRIVATE_SHEET, Fix::AtReceiver("access for Anyone", SHEET)),
    case("a redirect", SERVER, "", |_| refuses(302, PAGE).with("location: https://www.shop.example/hook"), Fix::NewUrl("https://www.shop.example/hook", "https://www.shop.example/hook", WORKS)),
    case("a redirect to a sign-in", SERVER, "", TO_LOGIN, Fix::AtReceiver("keep the URL, and ask whoever runs the site", WORKS)),
    case("a Zap that is turned off", SERVER, "", |_| refuses(404, ""), Fix::AtReceiver("check that it is turned on", WORKS)),
    case("a route for GET", SERVER, "", |_| refuses(405, ""), Fix::AtReceiver("Allow POST on this route", WORKS)),
    case("a scenario that is turned off", SERVER, "", |_| refuses(410, ""), Fix::AtReceiver("Turn it on again and test", WORKS)),
    case("a server that has moved", SERVER, "", |_| refuses(404, PAGE), Fix::NewUrl("nothing at this URL", "https://new.example/hook", WORKS)),
    case("n8n's test URL", "https://n8n.shop.example/webhook-test/7f", "", |_| refuses(404, NOT_REGISTERED), Fix::NewUrl("production URL", N8N, WORKS)),
    case("n8n listening for GET", N8N, "", |_| refuses(404, ONLY_GET), Fix::AtReceiver("HTTP Method to POST", WORKS)),
    case("an inactive n8n workflow", N8N, "", |_| refuses(404, NOT_REGISTERED), Fix::AtReceiver("select Publish", WORKS)),
    case("a scenario without credits", SERVER, "", |_| refuses(400, "Queue is full."), Fix::AtReceiver("add credits", WORKS)),
    case("a flow for its organisation", FLOW, "?json", |_| refuses(401, FLOW_PRIVATE), Fix::NewUrl("Who can trigger the flow to Anyone", "https://prod-1.westus.logic.azure.com/workflows/1a?sig=n3w", WORKS)),
    case("a server that reads Latin-1", SERVER, "", |_| refuses(401, ""), Fix::AtReceiver("raw bytes of the body", WORKS)),
    case("a flow that wants the data", FLOW, "?json", DATA_FLOW, Fix::Accept),
    case("a flow with a wrong schema", FLOW, "?json", |_| refuses(400, "TriggerInputSchemaMismatch"), Fix::AtReceiver("expects other fields", DATA_FLOW)),
    case("a Teams workflow", FLOW, "?teams", TEAMS_FLOW, Fix::Unneeded),
    case("Teams in a Slack webhook", FLOW, "slack", TEAMS_FLOW, Fix::Format),
    case("Slack in a JSON webhook", SLACK, "json", SLACK_CHANNEL, Fix::Format),
    case("Google Chat", GOOGLE_CHAT, "slack", |_| refuses(400, "Unknown name \"blocks\""), Fix::NewUrl("not supported", SLACK, SLACK_CHANNEL)),
    case("a stopped Teams workflow", FLOW, "?teams", STOPPED_FLOW, Fix::AtReceiver("Turn the flow on", TEAMS_FLOW)),
    case("a deleted Teams workflow", FLOW, "?teams", |_| refuses(400, FLOW_DELETED), Fix::NewUrl("Create a new flow", "https://prod-2.westus.logic.azure.com/workflows/2b", TEAMS_FLOW)),
    case("a revoked Slack URL", SLACK, "", |_| refuses(403, "invalid_token"), Fix::NewUrl("Make a new URL", "https://hooks.slack.com/services/T0/B1/n3w", SLACK_CHANNEL)),
    case("a Discord forum", DISCORD, "", |_| refuses(400, "must have a thread_name or thread_id"), Fix::NewUrl("Add ?thread_id=", "https://discord.com/api/webhooks/1/s3cr3t?thread_id=5", |_| takes(204))),
];

pub struct Case {
    pub name: &'static str,
    pub url: &'static str,
    /// What the customer selects in the form. After a `?`, it is only selected if the form asks.
    pub format: &'static str,
    pub receiver: Imitation,
    pub fix: Fix,
}

/// What a receiver needs. The customer does something outside the console only if a page has the words that ask for it.
pub enum Fix {
    Unneeded,
    Accept,
    Format,
    /// The words, and how the receiver answers afterwards.
    AtReceiver(&'static str, Imitation),
    /// The words, the new URL, and how that answers.
    NewUrl(&'static str, &'static str, Imitation),
}

pub struct Answer {
    /// 0 if the connection is refused.
    pub status: u16,
    pub headers: &'static str,
    pub body: &'static str,
    /// Whether the event reaches its destination.
    pub is_taken: bool,
}

#[derive(Default)]
pub struct Imitations {
    pub by_url: Mutex<BTreeMap<String, Imitation>>,
    /// The ids of the events that have reached their destination, with those of test events.
    pub taken: Mutex<Vec<String>>,
}

const fn case(name: &'static str, url: &'static str, format: &'static str, receiver: Imitation, fix: Fix) -> Case {
    Case { name, url, format, receiver, fix }
}

pub fn takes(status: u16) -> Answer {
    Answer { status, headers: "", body: "", is_taken: true }
}

pub fn refuses(status: u16, body: &'static str) -> Answer {
    Answer { status, headers: "", body, is_taken: false }
}

impl Answer {
    pub fn with(self, headers: &'static str) -> Self {
        Self { headers, ..self }
    }
}

#[async_trait]
impl Sender for Imitations {
    async fn send(&self, request: Request) -> Result<FinishedAttempt, Postponed> {
        // Requests to Discord have a parameter that the owner has not pasted.
        let url = request.url.as_str().trim_end_matches("wait=true").trim_end_matches(['?', '&']);
        let imitation = self.by_url.lock().unwrap()[url];
        let answer = imitation(&serde_json::from_slice(&request.body).unwrap());
        if answer.is_taken {
            self.taken.lock().unwrap().push(request.headers["webhook-id"].to_str().unwrap().to_owned());
        }
        let result = match answer.status {
            0 => AttemptResult::Failed { reason: FailureReason::Connect, detail: "connection refused".to_owned() },
            status => AttemptResult::Response { status, excerpt: answer.body.to_owned() },
        };
        let response_headers = answer.headers.to_owned();
        Ok(FinishedAttempt { response_headers, ..FinishedAttempt::new(result, Duration::ZERO) })
    }

    fn with_certificate(self: Arc<Self>, _: &ClientCertificate) -> Result<Arc<dyn Sender>, CertificateProblem> {
        Ok(self)
    }
}
