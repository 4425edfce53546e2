//! Single events, resending them, statistics, test events and the pages of attempts.

use std::time::Duration;

use recadero_core::attempts::attempt::{AttemptResult, FailureReason, Outcome};
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::webhook::sign::Secret;
use serde_json::{Value, json};

use crate::ENDPOINTS;
use crate::console::Browser;
use crate::service::{HttpResponse, Service, StoreKind};

promises! {
    an_event_has_its_payload_headers_as_sent_and_attempts,
    signatures_are_hidden_from_read_only_tokens,
    a_delivered_event_is_resent_while_its_payload_is_kept,
    a_failed_event_is_retried_now_or_skipped,
    a_dropped_event_is_resent_once,
    dropped_events_of_a_time_span_are_resent_in_their_old_order,
    resending_requires_an_entitled_plan_and_an_existing_endpoint,
    statistics_include_each_of_the_last_24_hours,
    test_events_are_signed_and_sent_outside_the_lanes,
    a_failed_test_event_has_a_reason_and_a_detail,
    pages_of_attempts_are_complete_while_new_rows_arrive,
}

fn events(page: &Value) -> Vec<String> {
    page["data"].as_array().unwrap().iter().map(|row| row["event_id"].as_str().unwrap().to_owned()).collect()
}

/// Delivers all waiting events and returns their ids in the order of delivery.
async fn deliver_all(service: &Service, path: &str) -> Vec<String> {
    let mut ids = Vec::new();
    while service.get(path).await.body["backlog"]["events"] != 0 {
        service.attempt(path, Outcome::Delivered, AfterFailure::Drop).await;
        let last = service.get(path).await.body["last_attempt"].clone();
        ids.push(last["event_id"].as_str().unwrap().to_owned());
    }
    ids
}

/// Delivers the events of the running replay until it has ended, and returns their ids.
async fn deliver_replay(service: &Service, path: &str) -> Vec<String> {
    let deliver = async {
        let mut ids = Vec::new();
        while service.get(&format!("{path}/replay")).await.body["state"] == "running" {
            tokio::time::sleep(Duration::from_millis(20)).await;
            ids.extend(deliver_all(service, path).await);
        }
        ids
    };
    tokio::select! {
        () = service.drive_replays(None) => unreachable!("it runs for ever"),
        ids = deliver => ids,
    }
}

async fn an_event_has_its_payload_headers_as_sent_and_attempts(kind: StoreKind) {
    let service = Service::start(kind).await;
    let body = r#"{"url":"https://r.example/","events":["*"],"headers":{"X-Api-Key":"s3cret"}}"#;
    let created = service.post(ENDPOINTS, body).await.body;
    let path = format!("{ENDPOINTS}/{}", created["id"].as_str().unwrap());
    let payload = r#"{"n":1.50,"event_type":"message.sent","event_id":"e1"}"#;
    service.append_body(&path, "e1", payload).await;
    let waiting = service.get(&format!("{path}/events/e1")).await;
    assert!(waiting.text.contains(&format!("\"payload\":{payload},")), "{waiting:?}");
    assert_eq!((&waiting.body["headers"], &waiting.body["attempts"]), (&Value::Null, &json!([])));
    let again = service.post(&format!("{path}/events/e1/resend"), "").await;
    assert!(again.problem().starts_with("409 conflict "), "{again:?}");
    service.attempt(&path, Outcome::Failed(FailureReason::Timeout), AfterFailure::RetryAfter(Duration::ZERO)).await;
    service.attempt(&path, Outcome::Delivered, AfterFailure::Drop).await;

    let shown = service.get(&format!("{path}/events/e1")).await;
    assert_eq!((shown.status, &shown.body["event_type"]), (200, &json!("message.sent")), "{shown:?}");
    assert_eq!(shown.body["received_at"], "2026-01-01T00:00:00.000Z");
    assert!(
        shown.text.contains(&format!("\"payload\":{payload},")),
        "the payload is returned byte for byte: {}",
        shown.text
    );
    let attempts = shown.body["attempts"].as_array().unwrap();
    assert_eq!(attempts.iter().map(|row| &row["attempt"]).collect::<Vec<_>>(), [&json!(2), &json!(1)]);
    let secret = Secret::parse(created["secret"].as_str().unwrap()).unwrap();
    let seconds = "1767225600";
    let standard = secret.sign_standard("e1", seconds, payload.as_bytes()).unwrap();
    let agent = format!("Recadero/{}", env!("CARGO_PKG_VERSION"));
    assert_eq!(
        shown.body["headers"],
        json!({
            "accept": "*/*", "content-type": "application/json", "user-agent": agent, "webhook-id": "e1",
            "webhook-timestamp": seconds,
            "webhook-signature": format!("v1,{}", standard.as_str()), "x-api-key": "(hidden)",
            "x-webhook-signature": secret.sign_body(payload.as_bytes()).as_str(), "x-webhook-attempt": "2",
            "x-webhook-event": "message.sent", "x-webhook-sequence": "1", "x-webhook-workspace": "acme",
        })
    );
    assert!(!shown.text.contains("s3cret"));

    // After 51 more events, the payload is no longer kept, but the attempts are.
    for number in 0..51 {
        service.append(&path, &format!("later-{number}")).await;
    }
    deliver_all(&service, &path).await;
    let gone = service.get(&format!("{path}/events/e1")).await.body;
    assert_eq!((&gone["payload"], &gone["received_at"]), (&Value::Null, &Value::Null));
    assert_eq!(gone["attempts"].as_array().unwrap().len(), 2);
    assert_eq!((&gone["headers"]["webhook-id"], gone["headers"].get("webhook-signature")), (&json!("e1"), None));
    for unknown in ["nothing", "a.b", "%20"] {
        let response = service.get(&format!("{path}/events/{unknown}")).await;
        assert!(response.problem().starts_with("404 not_found "), "{unknown}: {response:?}");
    }
}

async fn signatures_are_hidden_from_read_only_tokens(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    service.append_body(&path, "e1", "{}").await;
    service.attempt(&path, Outcome::Delivered, AfterFailure::Drop).await;
    let event = format!("{path}/events/e1");
    let unredacted = service.get(&event).await.body["headers"].clone();
    let signatures = ["webhook-signature", "x-webhook-signature"];

    let (writer, reader) = (service.token("acme", false).await, service.token("acme", true).await);
    assert_eq!(service.send_as(&writer, "GET", &event, "").await.body["headers"], unredacted);
    let shown = service.send_as(&reader, "GET", &event, "").await;
    for (name, value) in unredacted.as_object().unwrap() {
        let is_signature = signatures.contains(&name.as_str());
        assert_eq!(shown.body["headers"][name], if is_signature { json!("(hidden)") } else { value.clone() }, "{name}");
    }
    let page = event.replace("/v1", "/console");
    for read_only in [false, true] {
        let html = Browser::of(&service, "acme", read_only).await.get(&page).await.text;
        for name in signatures {
            let value = unredacted[name].as_str().unwrap().trim_start_matches("v1,").replace('+', "&#43;");
            let is_shown = html.contains(&value) || html.contains(&value.replace("&#43;", "+"));
            assert_eq!(is_shown, !read_only, "{name}: {html}");
        }
    }
}

async fn a_delivered_event_is_resent_while_its_payload_is_kept(kind: StoreKind) {
    let limits = recadero_core::settings::policy::Limits { log_payloads: 1, ..Default::default() };
    let service = Service::with_limits(kind, limits).await;
    let path = service.endpoint().await;
    for event in ["e1", "e2"] {
        service.append(&path, event).await;
    }
    assert_eq!(deliver_all(&service, &path).await, ["e1", "e2"]);
    let resend = async |event: &str| service.post(&format!("{path}/events/{event}/resend"), "").await;
    for _ in 0..2 {
        assert_eq!(resend("e2").await.body, json!({"resent": 1}));
        assert_eq!(deliver_all(&service, &path).await, ["e2"], "it can be resent repeatedly");
    }
    for gone in ["e1", "never"] {
        assert!(resend(gone).await.problem().starts_with("409 payload_gone "), "{gone}");
    }
    service.append(&path, "e3").await;
    service
        .attempt(&path, Outcome::Failed(FailureReason::Status), AfterFailure::RetryAfter(Duration::from_secs(1)))
        .await;
    assert!(resend("e3").await.problem().starts_with("409 conflict the event is already waiting for delivery"));
}

async fn a_failed_event_is_retried_now_or_skipped(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    service.append(&path, "e1").await;
    service.append(&path, "e2").await;
    let send_request =
        async |event: &str, action: &str| service.post(&format!("{path}/events/{event}/{action}"), "").await;
    let expected = "409 conflict the event does not wait for a retry";
    for (event, action) in [("e1", "retry"), ("e1", "skip"), ("none", "skip")] {
        assert!(send_request(event, action).await.problem().starts_with(expected), "{event} {action}");
    }
    let fail = async || {
        let next = AfterFailure::RetryAfter(Duration::from_secs(3_600));
        service.attempt(&path, Outcome::Failed(FailureReason::Status), next).await;
    };
    fail().await;
    let retried = send_request("e1", "retry").await;
    assert_eq!((retried.status, &retried.body["event_id"]), (200, &json!("e1")), "{retried:?}");
    fail().await;
    let page = format!("{}/events/e1", path.replace("/v1", "/console"));
    let mut browser = Browser::of(&service, "acme", false).await;
    let shown = browser.get(&page).await;
    assert!(shown.text.contains("Waiting for a retry") && shown.text.contains("Retry now"), "{shown:?}");
    let confirmation = browser.get(&format!("{page}/skip")).await;
    assert!(confirmation.text.contains("Skip event e1?"), "{confirmation:?}");
    browser.send(&confirmation, &format!("{page}/skip"), &[]).await;
    let skipped = browser.get(&page).await.text;
    assert!(skipped.contains("Event skipped.") && skipped.contains("Resend"), "{skipped}");
    assert_eq!(events(&service.get(&format!("{path}/dropped")).await.body), ["e1"]);
    assert_eq!(deliver_all(&service, &path).await, ["e2"]);
}

async fn a_dropped_event_is_resent_once(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    for event in ["e1", "e2", "e3"] {
        service.drop_event(&path, event).await;
    }
    let resend = async |event: &str| service.post(&format!("{path}/dropped/{event}/resend"), "").await;
    assert_eq!(resend("e2").await.body, json!({"resent": 1}));
    assert!(resend("e2").await.problem().starts_with("404 not_found "), "it is no longer in the list");
    assert!(resend("e9").await.problem().starts_with("404 not_found "));
    assert_eq!(service.post(&format!("{path}/events/e3/resend"), "").await.body, json!({"resent": 1}));
    assert_eq!(events(&service.get(&format!("{path}/dropped")).await.body), ["e1"]);
    assert_eq!(service.get(&path).await.body["backlog"]["events"], 2);
    assert_eq!(deliver_all(&service, &path).await, ["e2", "e3"]);
    // Failed attempts of resent events count towards the quota.
    service.post(&format!("{path}/dropped/e1/resend"), "").await;
    let used = service.get("/v1/workspaces/acme/quota").await.body["used"].as_u64().unwrap();
    service.attempt(&path, Outcome::Failed(FailureReason::Status), AfterFailure::Drop).await;
    assert_eq!(service.get("/v1/workspaces/acme/quota").await.body["used"], used + 1);
}

async fn dropped_events_of_a_time_span_are_resent_in_their_old_order(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    // Events are resent in several steps.
    let ids: Vec<_> = (0..250).map(|number| format!("e{number}")).collect();
    service.post(&format!("{path}/disable"), "").await;
    for id in &ids {
        service.append(&path, id).await;
    }
    service.post(&format!("{path}/enable"), r#"{"backlog":"discard"}"#).await;
    service.pass(Duration::from_secs(10));
    for id in ["late-1", "late-2"] {
        service.drop_event(&path, id).await;
        service.pass(Duration::from_secs(10));
    }
    let recover = async |body: Value| service.post(&format!("{path}/recover"), &body.to_string()).await;
    let at = |seconds: u64| format!("2026-01-01T00:00:{seconds:02}Z");
    assert_eq!(recover(json!({"since": at(11), "until": at(20)})).await.body, json!({"resent": 0}));
    assert_eq!(recover(json!({"since": at(10), "until": at(20)})).await.body, json!({"resent": 1}));
    assert_eq!(deliver_replay(&service, &path).await, ["late-1"]);
    assert_eq!(recover(json!({"since": "2026-01-01T01:00:00+01:00"})).await.body, json!({"resent": 251}));
    assert_eq!(recover(json!({"since": at(0)})).await.body, json!({"resent": 0}), "it is repeated while it runs");
    let earlier = recover(json!({"since": "2025-01-01"})).await.problem();
    assert!(
        earlier.starts_with("409 conflict a replay of this endpoint is running (0 delivered, 251 waiting"),
        "{earlier}"
    );
    let expected: Vec<_> = ids.into_iter().chain(["late-2".to_owned()]).collect();
    assert_eq!(deliver_replay(&service, &path).await, expected);
    assert_eq!(
        recover(json!({"since": at(0)})).await.body,
        json!({"resent": 0}),
        "a repeated request finds no more events"
    );
    service.drop_event(&path, "last").await;
    service.pass(Duration::from_secs(10));
    assert_eq!(recover(json!({"until": at(30)})).await.body, json!({"resent": 0}), "`since` can be left out");
    assert_eq!(recover(json!({"until": at(40), "since": null})).await.body, json!({"resent": 1}));
    assert_eq!(deliver_replay(&service, &path).await, ["last"]);
    for (body, expected) in [
        (json!({}), "422 invalid_body since: is missing; set since, until or both"),
        (json!({"since": null, "until": null}), "422 invalid_body since: is missing; set since, until or both"),
        (json!({"since": "yesterday"}), "422 invalid_body since: \"yesterday\" is not a time"),
        (json!({"since": 5}), "422 invalid_body since: "),
        (json!({"since": at(0), "until": "later"}), "422 invalid_body until: "),
        (json!({"since": at(0), "all": true}), "422 invalid_body all: unknown field"),
    ] {
        let response = recover(body.clone()).await;
        assert!(response.problem().starts_with(expected), "{body}: {response:?}");
    }
}

async fn resending_requires_an_entitled_plan_and_an_existing_endpoint(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    service.drop_event(&path, "e1").await;
    service.put("/v1/workspaces/acme", r#"{"plan":"free"}"#).await;
    let requests = [
        ("events/e1/resend", ""),
        ("dropped/e1/resend", ""),
        ("recover", r#"{"since":"2020-01-01T00:00:00Z"}"#),
        ("test", r#"{"event_type":"message.sent"}"#),
    ];
    for (request, body) in requests {
        let response = service.post(&format!("{path}/{request}"), body).await;
        assert!(response.problem().starts_with("403 plan_required "), "{request}: {response:?}");
        let missing = service.post(&format!("{ENDPOINTS}/ep_none/{request}"), body).await;
        assert!(missing.problem().starts_with("404 not_found "), "{request}: {missing:?}");
    }
    assert_eq!(events(&service.get(&format!("{path}/dropped")).await.body), ["e1"]);
    for list in ["stats", "events/e1", "attempts", "dropped"] {
        assert_eq!(service.get(&format!("{ENDPOINTS}/ep_none/{list}")).await.status, 404, "{list}");
    }
}

async fn statistics_include_each_of_the_last_24_hours(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    service.append(&path, "e1").await;
    service.attempt(&path, Outcome::Delivered, AfterFailure::Drop).await;
    service.pass(Duration::from_secs(2 * 3600));
    service.drop_event(&path, "e2").await;
    let stats = service.get(&format!("{path}/stats")).await.body;
    let hours = stats["data"].as_array().unwrap();
    assert_eq!((hours.len(), &stats["next_cursor"]), (24, &Value::Null));
    assert_eq!(
        (&hours[0]["hour"], &hours[23]["hour"]),
        (&json!("2025-12-31T03:00:00.000Z"), &json!("2026-01-01T02:00:00.000Z"))
    );
    let counts = |hour: &Value| ["delivered", "failed", "dropped"].map(|count| hour[count].as_u64().unwrap());
    assert_eq!((counts(&hours[21]), counts(&hours[22]), counts(&hours[23])), ([1, 0, 0], [0, 0, 0], [0, 1, 1]));
    let buckets = hours[21]["duration_buckets"].as_array().unwrap();
    assert_eq!((buckets.len(), &buckets[0]), (8, &json!({"le_ms": 50, "count": 1})));
    assert_eq!(buckets[7], json!({"le_ms": null, "count": 0}));
}

async fn test(service: &Service, path: &str, event_type: &str) -> HttpResponse {
    service.post(&format!("{path}/test"), &json!({"event_type": event_type}).to_string()).await
}

async fn test_events_are_signed_and_sent_outside_the_lanes(kind: StoreKind) {
    let service = Service::start(kind).await;
    let body = r#"{"url":"https://r.example/hook","events":["comment.created"],"headers":{"X-Api-Key":"s3cret"}}"#;
    let created = service.post(ENDPOINTS, body).await.body;
    let path = format!("{ENDPOINTS}/{}", created["id"].as_str().unwrap());
    service.append(&path, "waiting").await;
    let types = service.get("/v1/event-types").await.body;
    for known in types["data"].as_array().unwrap().iter().take(9) {
        let event_type = known["event_type"].as_str().unwrap();
        let row = test(&service, &path, event_type).await;
        let request = service.receivers.requests.lock().unwrap().pop().unwrap();
        let header = |name: &str| request.headers[name].to_str().unwrap();
        assert_eq!(request.url.as_str(), "https://r.example/hook");
        assert_eq!(
            (header("x-api-key"), header("x-webhook-event"), header("x-webhook-attempt")),
            ("s3cret", event_type, "1")
        );
        let secret = Secret::parse(created["secret"].as_str().unwrap()).unwrap();
        assert_eq!(header("x-webhook-signature"), secret.sign_body(&request.body).as_str());
        let id = header("webhook-id");
        let mut expected = known["sample"].clone();
        expected["event_id"] = json!(id);
        assert_eq!(serde_json::from_slice::<Value>(&request.body).unwrap(), expected);
        let shown = json!({
            "event_id": id, "event_type": event_type, "attempt": 1, "at": "2026-01-01T00:00:00.000Z", "duration_ms": 12,
            "outcome": "delivered", "status": 200, "reason": null, "response_excerpt": "thanks",
            "detail": null, "reconnected": false, "sequence": null,
            "response_headers": "", "dns_ms": null, "tcp_ms": null, "tls_ms": null,
            "next_attempt_at": null, "resend": false, "test": true, "explanation": null,
            "batch": null, "batch_events": null, "split": false,
        });
        assert_eq!(header("x-webhook-test"), "true");
        assert_eq!(service.get(&format!("{path}/attempts?limit=1")).await.body["data"], json!([shown]));
        assert_eq!(service.get(&format!("{path}/events/{id}")).await.body["headers"]["x-webhook-test"], "true");
        assert_eq!((row.status, row.body), (200, shown));
    }
    for (wrong, expected) in [
        (
            r#"{"event_type":"message.read"}"#,
            "422 invalid_event_type event_type: there is no sample of \"message.read\"",
        ),
        (r#"{"event_type":"order.placed"}"#, "422 invalid_event_type event_type: there is no sample"),
        (r#"{"event_type":null}"#, "422 invalid_body event_type: "),
        ("{}", "422 invalid_body event_type: is missing"),
        (r#"{"event_type":"message.sent","url":"https://x.example"}"#, "422 invalid_body url: unknown field"),
    ] {
        let response = service.post(&format!("{path}/test"), wrong).await;
        assert!(response.problem().starts_with(expected), "{wrong}: {response:?}");
    }
    let shown = service.get(&path).await.body;
    assert_eq!((&shown["backlog"]["events"], &shown["last_attempt"]), (&json!(1), &Value::Null));
}

async fn a_failed_test_event_has_a_reason_and_a_detail(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    service.post(&format!("{path}/disable"), "").await;
    let detail = "timed out after 5s while waiting for the status line".to_owned();
    for (response, expected) in [
        (
            AttemptResult::Failed { reason: FailureReason::Timeout, detail: detail.clone() },
            json!(["failed", null, "timeout", detail, detail]),
        ),
        (
            AttemptResult::Response { status: 404, excerpt: "no such hook".to_owned() },
            json!(["failed", 404, "status", "no such hook", null]),
        ),
    ] {
        *service.receivers.answer.lock().unwrap() = response;
        let row = test(&service, &path, "message.sent").await.body;
        let actual = json!([row["outcome"], row["status"], row["reason"], row["response_excerpt"], row["detail"]]);
        assert_eq!(actual, expected, "a disabled endpoint can be tested as well");
    }
    assert_eq!(service.get("/v1/workspaces/acme/quota").await.body["used"], 0);
    assert_eq!(service.get(&path).await.body["last_attempt"], Value::Null);
    let logged = service.get(&format!("{path}/attempts")).await.body;
    let explained = |row: &Value| json!([row["test"], row["explanation"]["what"]]);
    assert_eq!(
        logged["data"].as_array().unwrap().iter().map(explained).collect::<Vec<_>>(),
        [
            json!([true, "Your server answered 404: there is nothing at this URL."]),
            json!([true, "Your server did not answer within 5 seconds."])
        ]
    );
}

async fn pages_of_attempts_are_complete_while_new_rows_arrive(kind: StoreKind) {
    let limits = recadero_core::settings::policy::Limits { log_attempts: 6, ..Default::default() };
    let service = Service::with_limits(kind, limits).await;
    let path = service.endpoint().await;
    let deliver = async |event: &str| {
        service.append(&path, event).await;
        service.attempt(&path, Outcome::Delivered, AfterFailure::Drop).await;
    };
    for event in ["e1", "e2", "e3", "e4"] {
        deliver(event).await;
    }
    for (new, filter) in [("new-1", ""), ("new-2", "&outcome=delivered")] {
        let first = service.get(&format!("{path}/attempts?limit=2{filter}")).await.body;
        let shown = events(&first);
        deliver(new).await;
        let cursor = first["next_cursor"].as_str().unwrap();
        let second = service.get(&format!("{path}/attempts?limit=2&cursor={cursor}{filter}")).await.body;
        let all = [shown, events(&second)].concat();
        let expected = if filter.is_empty() { ["e4", "e3", "e2", "e1"] } else { ["new-1", "e4", "e3", "e2"] };
        assert_eq!(all, expected, "{filter}");
    }
    // Old deliveries are still listed, in short form.
    for event in ["e5", "e6", "e7"] {
        deliver(event).await;
    }
    let first = service.get(&format!("{path}/attempts?limit=5&event_type=message.sent")).await.body;
    let cursor = first["next_cursor"].as_str().unwrap();
    let rest = service.get(&format!("{path}/attempts?limit=5&cursor={cursor}")).await.body;
    assert_eq!(
        (events(&rest), &rest["next_cursor"]),
        (["e4", "e3", "e2", "e1"].map(str::to_owned).to_vec(), &Value::Null)
    );
}
