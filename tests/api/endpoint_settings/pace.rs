//! Health and rates of endpoints, and rates of workspaces, in the API and the console.

use std::time::Duration;

use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::ids::{EndpointId, Partition, WorkspaceId};
use recadero_core::settings::policy::Policy;
use serde_json::{Value, json};

use crate::ENDPOINTS;
use crate::console::{Browser, location, without_links};
use crate::service::{Service, StoreKind, TOKEN};

promises!(
    fields_of_a_rate_change_separately_and_the_workspace_rate_is_the_default,
    an_endpoint_shows_how_long_its_backlog_takes_at_its_rate,
    an_endpoint_says_from_its_measured_speeds_whether_it_catches_up,
    no_forecast_covers_a_time_in_which_a_gentle_start_held_events_back,
    a_slow_receiver_gets_its_forecast_during_a_gentle_start,
    the_waits_for_retries_are_part_of_a_forecast,
    a_receiver_that_answers_429_is_shown_as_paced_with_a_forecast,
    a_rate_is_advised_if_no_pace_is_found,
    a_failing_endpoint_shows_its_next_attempt,
    a_recovering_endpoint_shows_its_next_attempt,
    the_webhook_form_sets_and_removes_the_rate,
    administrators_set_the_rate_of_a_workspace,
    a_page_explains_how_to_verify_signatures,
);

const TIMED_OUT: Outcome = Outcome::Failed(FailureReason::Timeout);
const RETRY: AfterFailure = AfterFailure::RetryAfter(Duration::from_secs(30));

/// Creates an endpoint of `acme` and returns its path.
async fn create(service: &Service, fields: Value) -> String {
    let mut body = json!({"url": "https://r.example/", "events": ["*"]});
    body.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    let created = service.post(ENDPOINTS, &body.to_string()).await;
    assert_eq!(created.status, 201, "{created:?}");
    format!("{ENDPOINTS}/{}", created.body["id"].as_str().unwrap())
}

/// How many endpoints maintenance reports as paced.
async fn paced_endpoints(service: &Service) -> u64 {
    let mut count = 0;
    for partition in 0..4 {
        count += service.store.maintain(Partition(partition), None).await.unwrap().paced_endpoints;
    }
    count
}

async fn fields_of_a_rate_change_separately_and_the_workspace_rate_is_the_default(kind: StoreKind) {
    let service = Service::start(kind).await;
    let set = service.put("/v1/workspaces/acme", r#"{"plan":"advanced","rate":{"events":5}}"#).await.body;
    assert_eq!(set["rate"], json!({"events": 5, "per_seconds": 1, "burst": 1}));
    assert_eq!(service.get("/v1/workspaces/acme").await.body, set);
    let path = create(&service, json!({"rate": {"events": 10, "per_seconds": 60, "burst": 3}})).await;
    let id = EndpointId::trusted(path.rsplit('/').next().unwrap());
    for (change, rate, interval_us) in [
        (json!({}), json!({"events": 10, "per_seconds": 60, "burst": 3}), 6_000_000),
        (json!({"rate": {"events": 20}}), json!({"events": 20, "per_seconds": 60, "burst": 3}), 3_000_000),
        (
            json!({"rate": {"events": 2, "per_seconds": null}}),
            json!({"events": 2, "per_seconds": 1, "burst": 3}),
            500_000,
        ),
        (json!({"rate": null}), Value::Null, 200_000),
    ] {
        let changed = service.patch(&path, &change.to_string()).await.body;
        assert_eq!(changed["rate"], rate, "{change}");
        let stored = service.store.endpoint(&WorkspaceId::trusted("acme"), &id).await.unwrap().unwrap();
        assert_eq!(stored.health.pace.interval_us, interval_us, "{change}");
    }
    let invalid = service.put("/v1/workspaces/acme", r#"{"plan":"advanced","rate":{"events":0}}"#).await;
    assert_eq!(invalid.problem(), "422 invalid_body rate.events: must be 1 to 100000");
}

async fn an_endpoint_shows_how_long_its_backlog_takes_at_its_rate(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = create(&service, json!({"rate": {"events": 1, "per_seconds": 60}})).await;
    for event in ["e1", "e2", "e3", "e4"] {
        service.append(&path, event).await;
    }
    assert_eq!(
        (service.get(&path).await.body["health"]["state"].as_str(), paced_endpoints(&service).await),
        (Some("ok"), 0)
    );
    service.attempt(&path, Outcome::Delivered, AfterFailure::Drop).await;
    let health = service.get(&path).await.body["health"].take();
    let detail = "at this rate the backlog takes 3 minutes";
    let expected = json!({
        "state": "paced", "detail": detail, "next_attempt_at": null, "backlog_seconds": 180, "overloaded": false,
    });
    assert_eq!((health, paced_endpoints(&service).await), (expected, 1));
    let mut browser = Browser::of(&service, "acme", true).await;
    let console_path = path.replace("/v1", "/console");
    let page = browser.get(&console_path).await.text;
    assert!(page.contains("At this rate, the queued events take 3 min."), "{page}");
    let settings = browser.get(&format!("{console_path}/settings")).await.text;
    assert!(settings.contains("1 event in 60 seconds</dd>"), "{settings}");

    // A burst that has ended is no overload, but two events in each minute are.
    service.pass(Duration::from_secs(120));
    assert_eq!(service.get(&path).await.body["health"]["overloaded"], false);
    service.attempt(&path, Outcome::Delivered, AfterFailure::Drop).await;
    for event in ["e5", "e6", "e7", "e8"] {
        service.append(&path, event).await;
    }
    let health = service.get(&path).await.body["health"].take();
    assert_eq!(health["overloaded"], true, "{health}");
    assert_eq!(
        health["detail"],
        "more events arrive than the rate allows; at this rate the backlog takes 6 minutes; use batches"
    );
    let page = browser.get(&path.replace("/v1", "/console")).await.text;
    assert!(page.contains("More events arrive than the maximum rate allows."), "{page}");
}

async fn an_endpoint_says_from_its_measured_speeds_whether_it_catches_up(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = create(&service, json!({})).await;
    let mut browser = Browser::of(&service, "acme", true).await;
    for number in 0..20 {
        service.append(&path, &format!("old-{number}")).await;
    }
    service.pass(Duration::from_secs(60));
    // This is a round of maintenance, which takes a reading.
    paced_endpoints(&service).await;
    assert!(service.get(&path).await.body["health"].get("forecast").is_none());

    // Ten events leave in each 30 seconds. Afterwards 25 wait, and then 20.
    for (arrivals, delay, catch_up, detail, sentence) in [
        (15, 75, None, "never be gone; use batches", "so this webhook does not catch up"),
        (5, 60, Some(120), "gone in about 2 minutes", "will be empty in about 2 min."),
    ] {
        service.pass(Duration::from_secs(30));
        for number in 0..arrivals {
            service.append(&path, &format!("new-{arrivals}-{number}")).await;
        }
        for _ in 0..10 {
            service.attempt(&path, Outcome::Delivered, AfterFailure::Drop).await;
        }
        paced_endpoints(&service).await;
        let health = service.get(&path).await.body["health"].take();
        assert_eq!(health["forecast"], json!({"delay_seconds": delay, "catch_up_seconds": catch_up}));
        assert!(health["detail"].as_str().unwrap().ends_with(detail), "{health}");
        let page = browser.get(&path.replace("/v1", "/console")).await.text;
        assert!(page.contains(sentence), "{page}");
        assert_eq!(page.contains("not delivered fast enough</h2>"), catch_up.is_none(), "{page}");
    }
    service.post(&format!("{path}/disable"), "").await;
    assert!(service.get(&path).await.body["health"].get("forecast").is_none());
}

/// An endpoint that was just enabled with 60 events, which have waited for a minute.
async fn just_enabled(kind: StoreKind, gentle_enable: bool, fields: Value) -> (Service, String) {
    let service = Service::with_policy(kind, Policy { gentle_enable, ..Policy::default() }).await;
    service.put("/v1/workspaces/acme", r#"{"plan":"advanced"}"#).await;
    let path = create(&service, fields).await;
    service.post(&format!("{path}/disable"), "").await;
    for number in 0..60 {
        service.append(&path, &format!("old-{number}")).await;
    }
    service.pass(Duration::from_secs(60));
    service.post(&format!("{path}/enable"), "").await;
    (service, path)
}

/// Delivers one event per second, with a round of maintenance after each. Returns the endpoint's health.
async fn deliver(service: &Service, path: &str, events: u64, request_ms: u64) -> Value {
    for _ in 0..events {
        service.pass(Duration::from_secs(1));
        service.attempt_for(path, request_ms).await;
        paced_endpoints(service).await;
    }
    service.get(path).await.body["health"].take()
}

async fn no_forecast_covers_a_time_in_which_a_gentle_start_held_events_back(kind: StoreKind) {
    let (service, path) = just_enabled(kind, true, json!({"rate": {"events": 4}})).await;
    let mut browser = Browser::of(&service, "acme", true).await;
    deliver(&service, &path, 1, 10).await;
    service.pass(Duration::from_secs(1));
    service.refuse_in(&path, 0, AfterFailure::Drop).await;
    let health = deliver(&service, &path, 10, 10).await;
    assert_eq!((&health["state"], health.get("forecast")), (&json!("starting"), None));
    assert!(health["detail"].as_str().unwrap().ends_with("speeds up in about 5 seconds"), "{health}");
    let page = browser.get(&path.replace("/v1", "/console")).await.text;
    assert!(page.contains("we are sending slowly to protect your server"), "{page}");

    // The start ends at the configured rate.
    let health = deliver(&service, &path, 7, 10).await;
    assert_eq!((&health["state"], health.get("forecast")), (&json!("paced"), None));
    assert!(deliver(&service, &path, 5, 10).await["forecast"].is_object());
}

async fn a_slow_receiver_gets_its_forecast_during_a_gentle_start(kind: StoreKind) {
    let (service, path) = just_enabled(kind, true, json!({})).await;
    let health = deliver(&service, &path, 12, 1_000).await;
    assert_eq!((&health["state"], &health["forecast"]["catch_up_seconds"]), (&json!("starting"), &json!(48)));
}

async fn the_waits_for_retries_are_part_of_a_forecast(kind: StoreKind) {
    let (service, path) = just_enabled(kind, false, json!({})).await;
    deliver(&service, &path, 1, 10).await;
    service.attempt(&path, TIMED_OUT, RETRY).await;
    paced_endpoints(&service).await;
    service.pass(Duration::from_secs(30));
    // Nine events in 39 seconds, and 50 are left.
    assert_eq!(deliver(&service, &path, 9, 10).await["forecast"]["catch_up_seconds"], 4 * 60);
}

/// An endpoint with 100 events that have waited for a minute. Its receiver has just answered 429 for the second time.
async fn throttled(kind: StoreKind, policy: Policy) -> (Service, String) {
    let service = Service::with_policy(kind, policy).await;
    service.put("/v1/workspaces/acme", r#"{"plan":"advanced"}"#).await;
    let path = create(&service, json!({})).await;
    for number in 0..100 {
        service.append(&path, &format!("old-{number}")).await;
    }
    service.pass(Duration::from_secs(60));
    service.answer_with(&path, 429, RETRY).await;
    let health = service.get(&path).await.body["health"].take();
    assert_eq!(health["detail"], "the receiver has answered 429; set a rate that the receiver allows");
    service.pass(Duration::from_secs(30));
    service.answer_with(&path, 429, RETRY).await;
    (service, path)
}

async fn a_receiver_that_answers_429_is_shown_as_paced_with_a_forecast(kind: StoreKind) {
    let (service, path) = throttled(kind, Policy::default()).await;
    let mut browser = Browser::of(&service, "acme", true).await;
    let console_path = path.replace("/v1", "/console");
    service.pass(Duration::from_secs(30));
    let health = deliver(&service, &path, 1, 10).await;
    assert_eq!((&health["state"], &health["backlog_seconds"]), (&json!("paced"), &json!(50)), "{health}");
    let page = browser.get(&console_path).await.text;
    assert!(page.contains("we limit requests to 2 per second") && page.contains("queued events take 50"), "{page}");

    service.pass(Duration::from_secs(1));
    service.answer_with(&path, 429, RETRY).await;
    service.pass(Duration::from_secs(1));
    let health = deliver(&service, &path, 12, 10).await;
    assert_eq!((&health["state"], &health["overloaded"]), (&json!("paced"), &json!(false)), "{health}");
    assert_eq!(health["forecast"], json!({"delay_seconds": 87, "catch_up_seconds": 87}));
    assert!(health["detail"].as_str().unwrap().contains("429, so requests are limited to 1 per second"), "{health}");
    assert_eq!(paced_endpoints(&service).await, 1);
    let page = browser.get(&console_path).await.text;
    assert!(page.contains("we limit requests to 1 per second") && page.contains("will be empty in about"), "{page}");

    // A receiver that takes longer than the pace allows for is not held back by it.
    let health = deliver(&service, &path, 1, 1_500).await;
    assert!(!health["detail"].as_str().unwrap().contains("requests are limited"), "{health}");
}

async fn a_rate_is_advised_if_no_pace_is_found(kind: StoreKind) {
    let mut policy = Policy::default();
    policy.quota.limit = 2;
    let (service, path) = throttled(kind, policy).await;
    let mut browser = Browser::of(&service, "acme", true).await;
    for state in ["paced", "stopped"] {
        if state == "stopped" {
            service.pass(Duration::from_secs(30));
            service.answer_with(&path, 429, RETRY).await;
        }
        let health = service.get(&path).await.body["health"].take();
        assert_eq!(health["state"], state);
        assert!(health["detail"].as_str().unwrap().ends_with("set a rate that the receiver allows"), "{health}");
        let page = browser.get(&path.replace("/v1", "/console")).await.text;
        assert!(page.contains("maximum rate a little below the limit of the receiving application"), "{page}");
    }
}

async fn a_failing_endpoint_shows_its_next_attempt(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = create(&service, json!({"lanes": 2})).await;
    service.append_to(&path, 0, "a1", "{}").await;
    service.append_to(&path, 1, "b1", "{}").await;
    service.attempt_in(&path, 1, Outcome::Failed(FailureReason::Status), RETRY).await;
    assert_eq!(service.get(&path).await.body["health"]["state"], "retrying", "one lane is no outage");
    service.pass(Duration::from_secs(10));
    service.attempt_in(&path, 0, TIMED_OUT, RETRY).await;
    let health = service.get(&path).await.body["health"].take();
    let expected = json!({
        "state": "failing", "detail": "waiting for the endpoint to recover",
        "next_attempt_at": "2026-01-01T00:00:30.000Z", "backlog_seconds": null, "overloaded": false,
    });
    assert_eq!(health, expected);

    // The lane that failed first is the prober. The other has used no attempt.
    let mut browser = Browser::of(&service, "acme", true).await;
    let page = without_links(&browser.get(&path.replace("/v1", "/console")).await.text);
    for words in [
        "Your server is unavailable",
        "Next attempt: <time datetime=\"2026-01-01T00:00:30.000Z\">",
        "<b>Lane 2</b> · Event b1 · Attempt 2 at <time datetime=\"2026-01-01T00:00:30.000Z\">",
        "<b>Lane 1</b> · Event a1 · Attempt 1 when the endpoint has recovered",
    ] {
        assert!(page.contains(words), "{words}: {page}");
    }
}

async fn a_recovering_endpoint_shows_its_next_attempt(kind: StoreKind) {
    let mut policy = Policy { recovery: vec![Duration::from_secs(300)], ..Policy::default() };
    policy.quota.limit = 0;
    let service = Service::with_policy(kind, policy).await;
    service.put("/v1/workspaces/acme", r#"{"plan":"advanced"}"#).await;
    let (path, other) = (create(&service, json!({"recover": true})).await, create(&service, json!({})).await);
    for (endpoint, event) in [(&path, "e1"), (&other, "e2")] {
        service.append(endpoint, event).await;
        service.attempt(endpoint, TIMED_OUT, RETRY).await;
    }
    let shown = service.get(&path).await.body;
    assert_eq!((&shown["status"], &shown["disabled"]["reason"]), (&json!("disabled"), &json!("quota")));
    assert_eq!(shown["health"]["state"], "recovering", "{shown}");
    assert_eq!(shown["health"]["next_attempt_at"], "2026-01-01T00:05:00.000Z", "{shown}");
    assert_eq!(service.get(&other).await.body["health"]["state"], "stopped");

    let mut browser = Browser::of(&service, "acme", false).await;
    let console_path = path.replace("/v1", "/console");
    let page = browser.get(&console_path).await.text;
    assert!(page.contains("We try it again automatically, and enable it when an event is delivered."), "{page}");
    let form = browser.get(&format!("{console_path}/edit")).await;
    assert!(form.text.contains("name=\"recover\" value=\"yes\" checked"), "{}", form.text);

    service.pass(Duration::from_secs(300));
    service.attempt(&path, Outcome::Delivered, AfterFailure::Drop).await;
    assert_eq!(service.get(&path).await.body["status"], "enabled");
}

async fn the_webhook_form_sets_and_removes_the_rate(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let new = "/console/workspaces/acme/endpoints/new";
    let form = browser.get(new).await;
    assert!(!form.text.contains("name=\"recover\""), "automatic recovery is not configured");
    let fields = |events, burst| {
        [("url", "https://r.example/"), ("events", "*"), ("rate_events", events), ("rate_burst", burst)]
    };
    for (events, burst, invalid, error) in [
        ("", "5", "rate_events", "Enter a number from 1 to 100000."),
        ("many", "", "rate_events", "Enter a number from 1 to 100000."),
        ("5", "10001", "rate_burst", "Enter a number from 1 to 10000."),
    ] {
        let refused = browser.send(&form, new, &fields(events, burst)).await;
        let shown = format!("id=\"{invalid}-error\">{error}</p>");
        assert!(refused.status == 422 && refused.text.contains(&shown), "{shown}: {refused:?}");
        assert!(refused.text.contains("<details class=\"fold advanced\" open>"), "{refused:?}");
    }
    assert_eq!(browser.send(&form, new, &fields("5", "")).await.status, 303);
    let endpoint = service.get(ENDPOINTS).await.body["data"][0].take();
    assert_eq!(endpoint["rate"], json!({"events": 5, "per_seconds": 1, "burst": 1}));
    let console_path = format!("/console/workspaces/acme/endpoints/{}", endpoint["id"].as_str().unwrap());
    let edit = format!("{console_path}/edit");
    let form = browser.get(&edit).await;
    assert!(
        form.text.contains("name=\"rate_events\" inputmode=\"numeric\" autocomplete=\"off\" value=\"5\""),
        "{form:?}"
    );
    let removed = [&[("key", "1")], &fields("", "")[..]].concat();
    assert_eq!(location(&browser.send(&form, &edit, &removed).await), format!("{console_path}/settings"));
    assert_eq!(service.get(ENDPOINTS).await.body["data"][0]["rate"], Value::Null);
}

async fn administrators_set_the_rate_of_a_workspace(kind: StoreKind) {
    const RATE: &str = "/console/workspaces/acme/rate";
    let service = Service::start(kind).await;
    let before = service.put("/v1/workspaces/acme", r#"{"plan":"advanced","name":"Acme"}"#).await.body;
    let mut customer = Browser::of(&service, "acme", false).await;
    assert_eq!(customer.get(RATE).await.status, 403);
    let mut admin = Browser::new(&service);
    admin.post("/console/sign-in", &[("token", TOKEN)]).await;
    assert!(admin.get("/console/workspaces").await.text.contains(RATE));
    let form = admin.get(RATE).await;
    assert_eq!(admin.send(&form, RATE, &[("rate_events", "0")]).await.status, 422);
    let fields = [("rate_events", "50"), ("rate_per_seconds", "10"), ("rate_burst", "5")];
    assert_eq!(location(&admin.send(&form, RATE, &fields).await), "/console/workspaces");
    assert!(admin.get("/console/workspaces").await.text.contains("Maximum rate of acme saved."));
    let mut expected = before.clone();
    expected["rate"] = json!({"events": 50, "per_seconds": 10, "burst": 5});
    assert_eq!(service.get("/v1/workspaces/acme").await.body, expected);
    admin.send(&form, RATE, &[]).await;
    assert_eq!(service.get("/v1/workspaces/acme").await.body, before);
    assert_eq!(admin.get("/console/workspaces/unknown/rate").await.status, 404);
}

async fn a_page_explains_how_to_verify_signatures(kind: StoreKind) {
    let service = Service::start(kind).await;
    let console_path = service.endpoint().await.replace("/v1", "/console");
    let mut browser = Browser::of(&service, "acme", true).await;
    let signatures = format!("{console_path}/signatures");
    assert!(browser.get(&format!("{console_path}/settings")).await.text.contains("def is_genuine(headers, body):"));
    let page = browser.get(&signatures).await;
    assert!(page.status == 200 && page.text.contains("def is_genuine(headers, body):"), "{page:?}");
    assert_eq!(browser.get(&signatures.replace("ep_", "ep_x")).await.status, 404);
}
