//! `batch`: the setting, and how the API and the console show batches, their followers and their splits.

use recadero_core::store::short_forms::ShortForms;
use std::time::Duration;

use recadero_core::attempts::attempt::{AttemptResult, FinishedAttempt, SuccessRule};
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::store::lease::{Claim, ClaimRequest, Commit, Token};
use recadero_core::store::records::AttemptRow;
use recadero_core::webhook::attempt_row;
use recadero_core::webhook::batch::Batch;
use serde_json::{Value, json};

use crate::ENDPOINTS;
use crate::console::{Browser, link, location};
use crate::moving::imports::imported;
use crate::pages::outage::assert_shows;
use crate::service::{Service, StoreKind, lane};

promises! {
    missing_limits_have_their_defaults_and_null_turns_batches_off,
    invalid_limits_are_refused_with_their_field,
    each_row_names_its_batch_and_says_whether_it_was_split,
    a_test_event_is_a_batch_of_one,
    the_time_of_a_paced_backlog_counts_requests,
    the_form_sets_batches_and_keeps_the_limits_of_the_api,
    a_split_is_not_shown_as_a_failed_attempt,
    the_page_of_a_follower_leads_to_its_batch_and_to_the_response,
    the_command_for_a_batch_of_one_has_the_body_that_was_sent,
    a_split_is_explained_by_its_batch_and_is_no_cause_of_disabling,
    enabling_waits_for_the_result_after_a_split,
    the_overview_suggests_batches_only_if_distance_explains_the_backlog,
    the_console_warns_that_207_delivers_the_whole_batch,
    erasing_a_contact_keeps_the_responses_to_delivered_batches_without_it,
}

/// An endpoint with batches whose events `e1`, `e2`, … wait. Returns its paths in the API and in the console.
async fn with_events(service: &Service, events: usize) -> (String, String) {
    let endpoint = imported(service, json!({"batch": {}})).await;
    for number in 1..=events {
        service.append(&endpoint, &format!("e{number}")).await;
    }
    (endpoint.clone(), endpoint.replace("/v1", "/console"))
}

/// Records the next batch as a worker would, with this status as its response.
async fn send_batch(service: &Service, endpoint: &str, status: u16) -> Batch {
    let claimed = service.store.claim_uncached(&[ClaimRequest::new(lane(endpoint, 0), Token(7), None)]).await.unwrap();
    let Claim::Leased(lease) = &claimed[0] else { panic!("{claimed:?}") };
    let limits = lease.config.batch.unwrap();
    let followers = service.store.lease_followers(lease, limits).await.unwrap();
    let batch = Batch::new(lease, followers, limits.max_bytes as usize);
    let result = AttemptResult::Response { status, excerpt: format!("answer {status}") };
    let (outcome, now) = (result.outcome(SuccessRule::Any2xx), service.api.clock.unix());
    let attempted = FinishedAttempt::new(result, Duration::from_millis(12));
    let row = AttemptRow { batch: Some(batch.label), ..attempt_row(lease, outcome, Some(&attempted), now) };
    let commit = Commit::of(lease, row, AfterFailure::RetryAfter(Duration::ZERO));
    service.store.commit(&[Commit { wants_next: false, followers: batch.followers.clone(), ..commit }]).await.unwrap();
    batch
}

fn limits(max_events: u32, max_bytes: u32) -> Value {
    json!({"max_events": max_events, "max_bytes": max_bytes})
}

async fn missing_limits_have_their_defaults_and_null_turns_batches_off(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (endpoint, _) = with_events(&service, 0).await;
    for (patch, expected) in [
        (json!({"lanes": 2}), limits(100, 98_304)),
        (json!({"batch": limits(1_000, 786_432)}), limits(1_000, 786_432)),
        (json!({"batch": {"max_events": 1}}), limits(1, 98_304)),
        (json!({"batch": {"max_events": null, "max_bytes": 1}}), limits(100, 1)),
        (json!({"batch": null}), Value::Null),
    ] {
        assert_eq!(service.patch(&endpoint, &patch.to_string()).await.body.get("batch"), Some(&expected), "{patch}");
    }
    assert_eq!(service.get("/v1/audit?workspace=acme").await.body["data"][0]["fields"], json!(["batch"]));
}

async fn invalid_limits_are_refused_with_their_field(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    for (batch, expected) in [
        (limits(0, 1), "batch.max_events: must be 1 to 1000"),
        (limits(1_001, 1), "batch.max_events: must be 1 to 1000"),
        (limits(65_537, 1), "batch.max_events: must be 1 to 1000"),
        (limits(1, 786_433), "batch.max_bytes: must be 1 to 786432"),
        (json!({"max_bytes": -1}), "batch.max_bytes: must be 1 to 786432"),
        (json!({"max_bytes": "96k"}), "batch.max_bytes: "),
        (json!({"max_wait": 1}), "batch.max_wait: "),
        (json!(true), "batch: must be an object"),
        (json!([]), "batch: must be an object"),
    ] {
        let body = json!({"url": "https://r.example/", "events": ["*"], "batch": batch});
        let (text, changes) = (body.to_string(), json!({"endpoints": [{"body": body}]}).to_string());
        for refused in [service.post(ENDPOINTS, &text).await, service.patch(&endpoint, &text).await] {
            assert!(refused.problem().starts_with(&format!("422 invalid_body {expected}")), "{refused:?}");
        }
        let checked = service.post("/v1/workspaces/acme/check", &changes).await.body;
        assert_eq!(checked["endpoints"][0]["errors"][0]["field"].as_str(), expected.split(':').next(), "{checked}");
    }
}

async fn each_row_names_its_batch_and_says_whether_it_was_split(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (endpoint, _) = with_events(&service, 4).await;
    let split = send_batch(&service, &endpoint, 413).await.label.id.to_string();
    let half = send_batch(&service, &endpoint, 200).await.label.id.to_string();
    let rows = async |query: &str| -> Vec<Value> {
        let names = ["event_id", "outcome", "attempt", "batch", "batch_events", "split"];
        let page = service.get(&format!("{endpoint}/attempts?{query}")).await.body;
        page["data"].as_array().unwrap().iter().map(|row| json!(names.map(|name| &row[name]))).collect()
    };
    let expected = [
        json!(["e2", "delivered", 1, half, 2, false]),
        json!(["e1", "delivered", 1, half, 2, false]),
        json!(["e1", "failed", 1, split, 4, true]),
    ];
    assert_eq!(rows("").await, expected);
    assert_eq!(rows(&format!("batch={half}")).await, expected[..2]);
    assert!(rows("batch=e1").await.is_empty());
    let headers = service.get(&format!("{endpoint}/events/e1")).await.body["headers"].take();
    assert_eq!((&headers["webhook-id"], headers.get("webhook-signature")), (&json!(half), None));
}

async fn a_test_event_is_a_batch_of_one(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (endpoint, _) = with_events(&service, 0).await;
    let row = service.post(&format!("{endpoint}/test"), r#"{"event_type": "message.sent"}"#).await.body;
    let request = service.receivers.requests.lock().unwrap().remove(0);
    let id = request.headers["webhook-id"].to_str().unwrap();
    assert_eq!(json!([row["batch"], row["batch_events"], row["split"]]), json!([id, 1, false]));
    assert_eq!(serde_json::from_slice::<Value>(&request.body).unwrap()["events"][0]["id"], row["event_id"]);
    assert_eq!(service.get(&format!("{endpoint}/attempts")).await.body["data"][0], row);
}

async fn the_time_of_a_paced_backlog_counts_requests(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (endpoint, _) = with_events(&service, 8).await;
    let paced = json!({"rate": {"events": 1, "per_seconds": 10}, "batch": limits(4, 150)});
    assert_eq!(service.patch(&endpoint, &paced.to_string()).await.body["health"]["backlog_seconds"], 20);
    service.pass(Duration::from_secs(10));
    assert_eq!(send_batch(&service, &endpoint, 200).await.label.events, 2, "the bytes limit it");
    assert_eq!(service.get(&endpoint).await.body["health"]["backlog_seconds"], 30);
}

async fn the_form_sets_batches_and_keeps_the_limits_of_the_api(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let new = "/console/workspaces/acme/endpoints/new";
    let (form, required) = (browser.get(new).await, [("url", "https://r.example/"), ("events", "*")]);
    let invalid = [&required[..], &[("batch", "yes"), ("batch_max_events", "many")]].concat();
    let refused = browser.send(&form, new, &invalid).await;
    assert!(refused.status == 422 && refused.text.contains("id=\"batch_max_events-error\""), "{refused:?}");
    let path = location(&browser.send(&form, new, &invalid[..3]).await).replace("/created", "");
    let (endpoint, edit) = (path.replace("/console", "/v1"), format!("{path}/edit"));
    assert_eq!(service.get(&endpoint).await.body["batch"], limits(100, 98_304));

    service.patch(&endpoint, &json!({"batch": limits(7, 12_345)}).to_string()).await;
    for (ticked, expected) in [("yes", "Up to 7 events and 12345 bytes per request"), ("", "No: one event per request")]
    {
        let form = browser.get(&edit).await;
        assert!(form.text.contains("\"batch-hint\" checked"), "{form:?}");
        let shown = ["key", "batch_max_events", "batch_max_bytes"].map(|name| {
            let input = form.text.split_once(&format!("name=\"{name}\"")).unwrap().1;
            (name, input.split_once("value=\"").unwrap().1.split('"').next().unwrap())
        });
        let saved = browser.send(&form, &edit, &[&required[..], &shown, &[("batch", ticked)]].concat()).await;
        assert_shows(&browser.get(location(&saved)).await.text, &[expected]);
    }
}

async fn a_split_is_not_shown_as_a_failed_attempt(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (endpoint, path) = with_events(&service, 2).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let (event, failed) = (format!("{path}/events/e1"), format!("{path}/attempts?outcome=failed"));
    send_batch(&service, &endpoint, 413).await;
    let page = browser.get(&event).await.text;
    assert_shows(&page, &["Batch split, no attempt used", "Continues in a smaller batch", "batch of 2 events"]);
    for untrue in ["1 of 4", "class=\"cause\">Waiting<", "/e1/retry", "curl --globoff"] {
        assert!(!page.contains(untrue), "{untrue}: {page}");
    }
    assert_shows(&browser.get(&path).await.text, &["story card retrying", "Continues in a smaller batch"]);
    assert!(!browser.get(&failed).await.text.contains(&event));

    send_batch(&service, &endpoint, 413).await;
    assert_shows(&browser.get(&event).await.text, &["Attempt 1 of 4"]);
    assert!(browser.get(&failed).await.text.contains(&event));
}

async fn the_page_of_a_follower_leads_to_its_batch_and_to_the_response(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (endpoint, path) = with_events(&service, 3).await;
    send_batch(&service, &endpoint, 429).await;
    let id = send_batch(&service, &endpoint, 200).await.label.id;
    service.append(&endpoint, "e4").await;
    send_batch(&service, &endpoint, 200).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let page = browser.get(&format!("{path}/events/e3")).await.text;
    assert!(page.contains("Sent in a batch of 3 events") && !page.contains("Only a summary"), "{page}");
    assert_eq!(link(&page, "Show request and response"), Some(format!("{path}/events/e1?attempt=2")));
    let members = link(&page, &format!("<code>{id}</code>")).unwrap();
    let list = browser.get(&members).await.text;
    assert_eq!([1, 2, 3, 4].map(|number| list.contains(&format!("/events/e{number}"))), [true, true, true, false]);
    let found = browser.get(&format!("/console/workspaces/acme/events?query={id}")).await.text;
    assert_eq!([1, 2, 3, 4].map(|number| found.contains(&format!("/events/e{number}"))), [true, true, true, false]);
}

async fn the_command_for_a_batch_of_one_has_the_body_that_was_sent(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (endpoint, path) = with_events(&service, 1).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let sent = send_batch(&service, &endpoint, 200).await.body;
    let page = browser.get(&format!("{path}/events/e1")).await.text.replace("&#34;", "\"");
    assert_shows(&page, &[std::str::from_utf8(&sent).unwrap(), "webhook-signature: v1,"]);

    service.append_body(&endpoint, "long", &json!({"text": "x".repeat(9_000)}).to_string()).await;
    let sent = send_batch(&service, &endpoint, 200).await.body;
    let page = browser.get(&format!("{path}/events/long")).await.text;
    assert_eq!(sent, browser.get(&link(&page, "Download the body of this batch").unwrap()).await.text);
}

async fn a_split_is_explained_by_its_batch_and_is_no_cause_of_disabling(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (endpoint, path) = with_events(&service, 2).await;
    send_batch(&service, &endpoint, 413).await;
    let split = service.get(&endpoint).await.body["last_attempt"].take();
    for _ in 0..31 {
        send_batch(&service, &endpoint, 500).await;
    }
    let page = Browser::of(&service, "acme", false).await.get(&path).await.text;
    assert_shows(&page, &["<b>31</b> × HTTP 500"]);
    assert!(!page.contains("× HTTP 413"), "the split is counted: {page}");
    assert_shows(&page, &["does not expect the body of a batch"]);
    assert_eq!(split["explanation"]["what"], "Your server answered 413: the batch is too large for it.");
}

async fn enabling_waits_for_the_result_after_a_split(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (endpoint, path) = with_events(&service, 2).await;
    service.post(&format!("{endpoint}/disable"), "").await;
    let (path, mut browser) = (format!("{path}/enable"), Browser::of(&service, "acme", false).await);
    let question = browser.get(&path).await;
    let worker = async {
        while service.get(&endpoint).await.body["status"] != "enabled" {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        assert_eq!(send_batch(&service, &endpoint, 413).await.label.events, 2);
        service.pass(Duration::from_secs(5));
        send_batch(&service, &endpoint, 200).await;
    };
    let both = async { tokio::join!(browser.send(&question, &path, &[]), worker) };
    let (enabled, ()) = tokio::time::timeout(Duration::from_secs(60), both).await.unwrap();
    assert_shows(&browser.get(location(&enabled)).await.text, &["The first event was delivered."]);
}

async fn the_overview_suggests_batches_only_if_distance_explains_the_backlog(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    for (case, waited, round_trip_ms, idle, change) in [
        ("far", 60, 900, 0, "{}"),
        ("a burst", 1, 900, 0, "{}"),
        ("near", 60, 12, 0, "{}"),
        ("nothing is sent", 60, 900, 60, "{}"),
        ("paced", 60, 900, 0, r#"{"rate": {"events": 1}}"#),
        ("has batches", 60, 900, 0, r#"{"batch": {}}"#),
    ] {
        let endpoint = service.endpoint().await;
        for number in 0..20 {
            service.append(&endpoint, &format!("{}-{number}", case.replace(' ', "-"))).await;
        }
        service.pass(Duration::from_secs(waited));
        for _ in 0..5 {
            service.attempt_for(&endpoint, round_trip_ms).await;
        }
        service.pass(Duration::from_secs(idle));
        assert_eq!(service.patch(&endpoint, change).await.body["backlog"]["events"], 15);
        let page = browser.get(&endpoint.replace("/v1", "/console")).await.text;
        assert_eq!(page.contains("Batches would get the waiting events there"), case == "far", "{case}: {page}");
    }
}

async fn the_console_warns_that_207_delivers_the_whole_batch(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (endpoint, path) = with_events(&service, 1).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let warning = "answered a batch with 207";
    send_batch(&service, &endpoint, 200).await;
    assert!(!browser.get(&path).await.text.contains(warning));

    service.append(&endpoint, "e2").await;
    service.append(&endpoint, "e3").await;
    send_batch(&service, &endpoint, 207).await;
    for page in ["", "/events/e2", "/events/e3"] {
        assert_shows(&browser.get(&format!("{path}{page}")).await.text, &[warning, "answer 400"]);
    }
    assert!(!browser.get(&format!("{path}/events/e1")).await.text.contains(warning));
}

async fn erasing_a_contact_keeps_the_responses_to_delivered_batches_without_it(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (endpoint, _) = with_events(&service, 0).await;
    for (status, contacts) in [(200, ["1", "2"]), (201, ["3", "4"]), (404, ["5", "6"])] {
        for contact in contacts {
            service.append_for(&endpoint, 0, &format!("e{contact}"), Some(contact), "{}").await;
        }
        send_batch(&service, &endpoint, status).await;
    }
    for (contact, expected) in [("never", &["answer 201", "answer 200"][..]), ("4", &["answer 200"]), ("1", &[])] {
        service.delete(&format!("/v1/workspaces/acme/contacts/{contact}/data")).await;
        let log = service.get(&format!("{endpoint}/attempts")).await.body;
        let responses = log["data"].as_array().unwrap().iter().map(|row| row["response_excerpt"].as_str().unwrap());
        assert_eq!(responses.filter(|text| !text.is_empty()).collect::<Vec<_>>(), expected, "{contact}");
    }
}
