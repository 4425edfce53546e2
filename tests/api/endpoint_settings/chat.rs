//! The settings `format` and `locale`, and what they mean for other settings and for readers. No request leaves the process.

use std::time::Duration;

use recadero_core::attempts::attempt::{AttemptResult, FailureReason, Outcome};
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::settings::policy::Policy;
use recadero_core::webhook::sign::Secret;
use serde_json::{Value, json};

use crate::ENDPOINTS;
use crate::console::{Browser, link};
use crate::service::{Service, StoreKind};

promises!(
    the_format_is_never_guessed_and_the_language_is_that_of_the_workspace,
    the_success_rule_of_the_service_applies_unless_the_endpoint_has_one,
    an_error_that_teams_names_in_the_body_of_a_200_is_a_failure,
    a_channel_needs_no_verification_for_as_long_as_it_has_its_format,
    no_reader_sees_or_finds_the_path_of_a_channel,
    writers_and_programs_see_and_keep_the_whole_url_of_a_channel,
    a_masked_url_is_refused_also_after_a_change_to_json,
    no_attempt_shows_a_signature_of_another_body,
    the_console_preselects_the_format_and_offers_it_after_a_refusal,
    discord_is_asked_to_confirm_a_message_unless_200_is_a_failure,
    the_console_shows_the_rate_of_the_channel,
    the_check_of_signatures_builds_the_message_of_the_time_of_the_request,
);

const SLACK: &str = "https://hooks.slack.com/services/T0/B0/s3cr3t";

async fn create(service: &Service, url: &str, format: Value) -> String {
    let created = service.post(ENDPOINTS, &json!({"url": url, "events": ["*"], "format": format}).to_string()).await;
    assert_eq!(created.status, 201, "{created:?}");
    format!("{ENDPOINTS}/{}", created.body["id"].as_str().unwrap())
}

/// Sends a test event, which gets this response.
async fn test(service: &Service, path: &str, status: u16, excerpt: &str) -> Value {
    *service.receivers.answer.lock().unwrap() = AttemptResult::Response { status, excerpt: excerpt.to_owned() };
    service.post(&format!("{path}/test"), r#"{"event_type": "message.received"}"#).await.body
}

fn last_body(service: &Service) -> Value {
    serde_json::from_slice(&service.receivers.requests.lock().unwrap().last().unwrap().body).unwrap()
}

async fn the_format_is_never_guessed_and_the_language_is_that_of_the_workspace(kind: StoreKind) {
    let service = Service::start(kind).await;
    service.put("/v1/workspaces/acme", r#"{"plan": "advanced", "locale": "es"}"#).await;
    let path = create(&service, SLACK, Value::Null).await;
    for (patch, expected) in [
        ("{}", json!(["json", null])),
        (r#"{"format": "slack"}"#, json!(["slack", "es"])),
        (r#"{"locale": "en"}"#, json!(["slack", "en"])),
        (r#"{"description": "from an older client"}"#, json!(["slack", "en"])),
        (r#"{"locale": null}"#, json!(["slack", "es"])),
    ] {
        let shown = service.patch(&path, patch).await.body;
        assert_eq!(json!([shown["format"], shown["locale"]]), expected, "{patch}");
    }
    test(&service, &path, 200, "ok").await;
    assert_eq!(
        last_body(&service)["text"],
        "Prueba con datos inventados · Nuevo mensaje entrante · Ana Lim por Facebook: \"hi\""
    );
    for refused in
        [r#"{"batch": {}}"#, r#"{"format": "irc"}"#, r#"{"locale": "fr"}"#, r#"{"url": "https://hooks.slack.com/…"}"#]
    {
        assert_eq!(service.patch(&path, refused).await.status, 422, "{refused}");
    }
    assert_eq!(service.patch(&path, r#"{"format": null, "batch": {}}"#).await.body["format"], "json");
    assert!(service.patch(&path, r#"{"format": "teams"}"#).await.problem().contains("batch: cannot be combined"));
}

async fn the_success_rule_of_the_service_applies_unless_the_endpoint_has_one(kind: StoreKind) {
    let service = Service::start(kind).await;
    for (format, status) in [("teams", 202), ("discord", 204)] {
        let path = create(&service, "https://r.example/a", json!(format)).await;
        assert_eq!(test(&service, &path, status, "").await["outcome"], "delivered");
        service.patch(&path, r#"{"success": "200"}"#).await;
        assert_eq!(test(&service, &path, status, "").await["outcome"], "failed");
    }
}

async fn an_error_that_teams_names_in_the_body_of_a_200_is_a_failure(kind: StoreKind) {
    let service = Service::start(kind).await;
    let busy = "Delivery failed: Microsoft Teams endpoint returned HTTP error 429 with ContextId 1";
    for (format, body, outcome) in [("teams", busy, "failed"), ("teams", "1", "delivered"), ("json", busy, "delivered")]
    {
        let path = create(&service, "https://r.example/a", json!(format)).await;
        assert_eq!(test(&service, &path, 200, body).await["outcome"], outcome, "{format}: {body}");
    }
}

async fn a_channel_needs_no_verification_for_as_long_as_it_has_its_format(kind: StoreKind) {
    let service = Service::with_policy(kind, Policy { verify_urls: true, ..Policy::default() }).await;
    service.put("/v1/workspaces/acme", r#"{"plan": "advanced"}"#).await;
    let path = create(&service, SLACK, json!("slack")).await;
    let moved = service.patch(&path, r#"{"url": "https://discord.com/api/webhooks/1/x", "format": "discord"}"#).await;
    assert_eq!(moved.body["status"], "enabled");
    assert!(service.receivers.requests.lock().unwrap().is_empty());
    for patch in [r#"{"format": "json"}"#, r#"{"format": "slack"}"#, r#"{"url": "https://r.example/"}"#] {
        assert!(service.patch(&path, patch).await.problem().starts_with("422 unverified_url"), "{patch}");
        assert!(last_body(&service)["challenge"].is_string());
    }

    let waiting = create(&service, SLACK, json!("teams")).await;
    assert_eq!(service.patch(&waiting, r#"{"format": "slack"}"#).await.body["disabled"]["reason"], "unverified");
    assert_eq!(service.post(&format!("{waiting}/enable"), "{}").await.body["status"], "enabled");
}

async fn no_reader_sees_or_finds_the_path_of_a_channel(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = create(&service, SLACK, json!("slack")).await;
    service.drop_event(&path, "e1").await;
    test(&service, &path, 500, "Cannot POST /services/T0/B0/s3cr3t").await;
    service.post(&format!("{path}/disable"), "").await;
    let reader = service.token("acme", true).await;
    let staff = service.post("/v1/staff-tokens", r#"{"name": "ana", "scopes": ["endpoints:read"]}"#).await;
    let staff = staff.body["token"].as_str().unwrap();
    let mut browser = Browser::of(&service, "acme", true).await;
    assert_eq!(service.send_as(&reader, "GET", &path, "").await.body["url"], "https://hooks.slack.com/…");
    assert_eq!(service.send_as(&service.token("acme", false).await, "GET", &path, "").await.body["url"], SLACK);

    for change in ["{}", r#"{"format": "json"}"#, r#"{"url": "https://r.example/open"}"#] {
        assert_eq!(service.patch(&path, change).await.status, 200);
        let mut responses = vec![browser.get("/console/workspaces/acme").await];
        for list in [ENDPOINTS, "/v1/endpoints", "/v1/endpoints?query=https"] {
            responses.push(service.send_as(staff, "GET", list, "").await);
        }
        for below in ["", "/attempts", "/dropped", "/events/e1"] {
            responses.push(service.send_as(&reader, "GET", &format!("{path}{below}"), "").await);
        }
        for below in ["", "/settings", "/attempts", "/dropped", "/activity", "/events/e1"] {
            responses.push(browser.get(&format!("{}{below}", path.replace("/v1", "/console"))).await);
        }
        for response in responses {
            assert!(response.status == 200 && !response.text.contains("s3cr3t"), "{change}: {response:?}");
        }
        assert_eq!(service.send_as(staff, "GET", "/v1/endpoints?query=B0/s3", "").await.body["data"], json!([]));
    }
    assert_eq!(service.send_as(&reader, "GET", &path, "").await.body["url"], "https://r.example/…");
}

async fn writers_and_programs_see_and_keep_the_whole_url_of_a_channel(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = create(&service, SLACK, json!("slack")).await;
    service.drop_event(&path, "e1").await;
    let mut responses = vec![service.patch(&path, r#"{"lanes": 2}"#).await];
    for below in ["/disable", "/enable", "/reveal-secret", "/rotate-secret"] {
        responses.push(service.post(&format!("{path}{below}"), "{}").await);
    }
    for read in [ENDPOINTS, "/v1/endpoints?query=hooks.slack.com", &path, &format!("{path}/events/e1")] {
        responses.push(service.get(read).await);
    }
    let mut browser = Browser::of(&service, "acme", false).await;
    responses.push(browser.get("/console/workspaces/acme").await);
    for below in ["", "/settings", "/edit", "/attempts", "/dropped", "/activity", "/events/e1", "/test"] {
        responses.push(browser.get(&format!("{}{below}", path.replace("/v1", "/console"))).await);
    }
    for response in responses {
        assert!(response.status == 200 && response.text.contains(SLACK), "{response:?}");
    }

    test(&service, &path, 200, "ok").await;
    assert_eq!(service.receivers.requests.lock().unwrap().last().unwrap().url.as_str(), SLACK);
}

async fn a_masked_url_is_refused_also_after_a_change_to_json(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = create(&service, SLACK, json!("slack")).await;
    assert_eq!(service.patch(&path, r#"{"format": "json"}"#).await.status, 200);
    let masked = service.send_as(&service.token("acme", true).await, "GET", &path, "").await.body["url"].take();
    assert_eq!(masked, "https://hooks.slack.com/…");

    let problem = service.patch(&path, &json!({"url": masked}).to_string()).await.problem();
    assert!(problem.starts_with("422 invalid_url") && problem.contains("is masked"), "{problem}");
    assert_eq!(service.get(&path).await.body["url"], SLACK);
}

async fn no_attempt_shows_a_signature_of_another_body(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = create(&service, SLACK, json!("slack")).await;
    service.drop_event(&path, "e1").await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let event = format!("{path}/events/e1");
    for change in ["{}", r#"{"format": "json"}"#] {
        service.patch(&path, change).await;
        let headers = service.get(&event).await.body["headers"].to_string();
        assert!(headers.contains("webhook-id") && !headers.contains("signature"), "{headers}");
        let page = browser.get(&event.replace("/v1", "/console")).await.text;
        assert!(page.contains("signatures are not stored") && !page.contains("curl --globoff"), "{page}");
    }
}

async fn the_console_preselects_the_format_and_offers_it_after_a_refusal(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let new = "/console/workspaces/acme/endpoints/new";
    let form = browser.get(new).await;
    let cases = [
        (SLACK, "", "", "slack"),
        (SLACK, "json", "slack", "json"),
        ("https://r.example/", "slack", "slack", "json"),
        ("https://r.example/", "slack", "", "slack"),
    ];
    for (index, (url, format, suggested, saved)) in cases.into_iter().enumerate() {
        browser
            .send(&form, new, &[("url", url), ("events", "*"), ("format", format), ("suggested_format", suggested)])
            .await;
        assert_eq!(service.get(ENDPOINTS).await.body["data"][index]["format"], saved, "{index}");
    }

    let path = create(&service, SLACK, Value::Null).await;
    service.append(&path, "e1").await;
    service.attempt(&path, Outcome::Failed(FailureReason::Status), AfterFailure::Drop).await;
    let overview = browser.get(&path.replace("/v1", "/console")).await.text;
    let form = browser.get(&link(&overview, "Send readable messages to Slack").unwrap()).await.text;
    assert!(form.contains(r#"value="slack" selected"#) && form.contains("What your team sees in Slack"), "{form}");
}

async fn discord_is_asked_to_confirm_a_message_unless_200_is_a_failure(kind: StoreKind) {
    let service = Service::start(kind).await;
    for (query, success, expected) in [
        ("", Value::Null, Some("wait=true")),
        ("?thread_id=7", Value::Null, Some("thread_id=7&wait=true")),
        ("?wait=false&thread_id=7", json!([200, 204]), Some("thread_id=7&wait=true")),
        ("", json!([204]), None),
    ] {
        let url = format!("https://discord.com/api/webhooks/1/x{query}");
        let path = create(&service, &url, json!("discord")).await;
        assert_eq!(service.patch(&path, &json!({"success": success}).to_string()).await.body["url"], url);
        let attempt = test(&service, &path, 200, r#"{"content": "what Ana wrote"}"#).await;
        assert_eq!(service.receivers.requests.lock().unwrap().last().unwrap().url.query(), expected);
        assert!(!attempt.to_string().contains("what Ana wrote"), "{attempt}");
    }
}

async fn the_console_shows_the_rate_of_the_channel(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let form = browser.get("/console/workspaces/acme/endpoints/new").await;
    let workflow = "https://hooks.slack.com/triggers/T0/1/s3cr3t";
    for (url, own_rate, expected) in [
        (SLACK, "", "1 event per second"),
        (workflow, "", "10 events in 60 seconds"),
        (workflow, "3", "3 events per second"),
    ] {
        let fields = [("url", url), ("rate_events", own_rate)];
        let preview = browser.send(&form, "/console/workspaces/acme/endpoints/preview", &fields).await.text;
        assert!(preview.contains(&format!("This channel gets at most {expected}.")), "{preview}");
    }

    // The rate follows from the path, which a reader does not see.
    let path = create(&service, workflow, json!("slack")).await;
    let mut reader = Browser::of(&service, "acme", true).await;
    let settings = reader.get(&format!("{}/settings", path.replace("/v1", "/console"))).await.text;
    assert!(settings.contains("10 events in 60 seconds") && !settings.contains("s3cr3t"), "{settings}");
}

async fn the_check_of_signatures_builds_the_message_of_the_time_of_the_request(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = json!({"url": SLACK, "events": ["*"], "format": "slack"});
    let created = service.post(ENDPOINTS, &endpoint.to_string()).await.body;
    let path = format!("{ENDPOINTS}/{}", created["id"].as_str().unwrap());
    let secret = Secret::parse(created["secret"].as_str().unwrap()).unwrap();
    service.append_body(&path, "e1", "{}").await;
    let received_at = service.get(&path).await.body["backlog"]["oldest_at"].as_str().unwrap().to_owned();
    let sent_seconds = recadero_api::request::time::unix_ms("at", &received_at).unwrap() / 1_000 + 600;
    service.pass(Duration::from_secs(86_400));

    let title = "Delayed by 10 minutes · New outgoing message";
    let plain = |kind: &str, text: &str| json!({"type": kind, "text": {"type": "plain_text", "text": text}});
    let sent = json!({
        "text": format!("{title} · e1"), "blocks": [plain("header", title), plain("section", "e1")],
        "mrkdwn": false, "unfurl_links": false, "unfurl_media": false,
    });
    let signature = secret.sign_body(sent.to_string().as_bytes());
    let headers = json!({
        "webhook-id": "e1", "webhook-timestamp": sent_seconds.to_string(), "x-webhook-signature": signature.as_str(),
    });
    let checked = service.post(&format!("{path}/verify"), &json!({"headers": headers, "body": "{}"}).to_string()).await;
    assert_eq!(checked.body["x_webhook_signature"]["mistake"], "body_changed", "{checked:?}");
}
