//! What the API and the console say about an endpoint that is behind, and which remedies they offer.

use std::time::Duration;

use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::attempts::retry::AfterFailure;
use serde_json::{Value, json};

use crate::ENDPOINTS;
use crate::console::{Browser, link, location};
use crate::service::{Service, StoreKind};

promises!(
    a_slow_receiver_is_offered_lanes_first_with_their_price_and_the_time_that_they_save,
    lanes_are_not_offered_for_one_contact_or_beyond_a_rate,
    a_chat_channel_that_is_behind_is_advised_only_to_get_fewer_events,
    readers_get_the_same_advice_although_the_mask_hides_that_the_url_is_of_a_workflow,
    a_channel_that_keeps_answering_429_is_behind,
    only_lanes_that_a_receiver_with_one_worker_can_take_are_preselected,
    a_receiver_that_times_out_with_several_lanes_is_advised_to_have_fewer,
    a_receiver_that_answers_429_is_advised_to_raise_its_limit_and_gets_no_time_on_enable,
    a_failing_receiver_is_offered_no_way_to_speed_up,
    a_burst_that_is_soon_delivered_is_not_called_behind,
    enable_shows_how_long_a_large_backlog_takes_where_that_is_known,
);

const LIST: &str = "/console/workspaces/acme";
const BEHIND: &str = "<span class=\"state behind\">Behind</span>";
const WORKFLOW: &str = "https://prod-1.westus.logic.azure.com/workflows/x";
const RETRY: AfterFailure = AfterFailure::RetryAfter(Duration::from_secs(30));

/// An endpoint with events of so many contacts. Returns its paths in the API and in the console.
async fn with_backlog(service: &Service, fields: Value, events: u64, contacts: u64) -> (String, String) {
    let mut body = json!({"url": "https://r.example/", "events": ["*"]});
    body.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    let created = service.post(ENDPOINTS, &body.to_string()).await;
    assert_eq!(created.status, 201, "{created:?}");
    let id = created.body["id"].as_str().unwrap();
    let path = format!("{ENDPOINTS}/{id}");
    for number in 0..events {
        let contact = (number % contacts).to_string();
        service.append_for(&path, 0, &format!("{id}-{number}"), Some(&contact), "{}").await;
    }
    let console_path = path.replace("/v1", "/console");
    (path, console_path)
}

/// Delivers ten events, each in this time and 20 seconds after the previous one.
async fn deliver_ten(service: &Service, path: &str, request_ms: u64) {
    for _ in 0..10 {
        service.pass(Duration::from_secs(20));
        service.attempt_for(path, request_ms).await;
    }
}

/// The remedies of the API. *Speed up deliveries* must have the same ones in the same order.
async fn remedies(service: &Service, path: &str) -> Vec<String> {
    let of_api = service.get(path).await.body["health"]["remedies"].take();
    let of_api: Vec<String> = serde_json::from_value(of_api).unwrap_or_default();
    let mut browser = Browser::of(service, "acme", false).await;
    let page = browser.get(&format!("{}/speed-up", path.replace("/v1", "/console"))).await.text;
    let of_page: Vec<_> = page.split("<h2 id=\"").skip(1).map(|rest| rest.split('"').next().unwrap()).collect();
    assert_eq!(of_api, of_page);
    of_api
}

async fn a_slow_receiver_is_offered_lanes_first_with_their_price_and_the_time_that_they_save(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (path, console_path) = with_backlog(&service, json!({}), 250, 250).await;
    deliver_ten(&service, &path, 4_000).await;
    assert_eq!(remedies(&service, &path).await, ["lanes", "batches", "fewer_events"]);
    let mut browser = Browser::of(&service, "acme", false).await;
    assert!(browser.get(LIST).await.text.contains(BEHIND));
    assert!(browser.get(&format!("{LIST}?state=behind")).await.text.contains(BEHIND));
    let speed_up = link(&browser.get(&console_path).await.text, "Speed up deliveries").unwrap();
    let page = browser.get(&speed_up).await;
    for words in [
        "240 events are waiting. New events arrive about 16 min late.",
        "Events of different contacts can overtake each other.",
        "value=\"4\"> <span>4 at a time<br><span class=\"hint\">The waiting events take about 4 min instead of 16 min.",
        "64 at a time<br><span class=\"hint\">The waiting events take about 15 s instead of 16 min.",
    ] {
        assert!(page.text.contains(words), "{words}: {page:?}");
    }

    let mut reader = Browser::of(&service, "acme", true).await;
    let read_only = reader.get(&speed_up).await;
    assert!(!read_only.text.contains("Send in parallel</button>"), "{read_only:?}");
    assert_eq!(reader.send(&read_only, &speed_up, &[("lanes", "16")]).await.status, 403);
    assert_eq!(browser.send(&page, &speed_up, &[("lanes", "many")]).await.status, 422);
    assert_eq!(location(&browser.send(&page, &speed_up, &[("lanes", "16")]).await), console_path);
    assert_eq!(service.get(&path).await.body["lanes"], 16);
}

async fn only_lanes_that_a_receiver_with_one_worker_can_take_are_preselected(kind: StoreKind) {
    let service = Service::start(kind).await;
    for (request_ms, selected, warnings) in [(500, Some("4"), 2), (1_000, None, 3)] {
        let (path, console_path) = with_backlog(&service, json!({}), 100, 100).await;
        deliver_ten(&service, &path, request_ms).await;
        let page = Browser::of(&service, "acme", false).await.get(&format!("{console_path}/speed-up")).await.text;
        let checked = page.split_once("\" checked>").map(|(before, _)| before.rsplit('"').next().unwrap());
        assert_eq!((checked, page.matches("it answers too late").count()), (selected, warnings), "{page}");
    }
}

async fn a_receiver_that_times_out_with_several_lanes_is_advised_to_have_fewer(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (path, _) = with_backlog(&service, json!({"lanes": 4}), 100, 100).await;
    deliver_ten(&service, &path, 1_000).await;
    assert_eq!(remedies(&service, &path).await, ["lanes", "batches", "fewer_events"]);
    service.attempt_in(&path, 0, Outcome::Failed(FailureReason::Timeout), RETRY).await;
    let attempts = service.get(&format!("{path}/attempts")).await.body.to_string();
    assert!(attempts.contains("lower Simultaneous deliveries"), "{attempts}");
    service.pass(Duration::from_secs(30));
    deliver_ten(&service, &path, 1_000).await;
    assert_eq!(remedies(&service, &path).await, ["batches", "fewer_events"]);
}

async fn a_receiver_that_answers_429_is_advised_to_raise_its_limit_and_gets_no_time_on_enable(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (path, console_path) = with_backlog(&service, json!({}), 100, 100).await;
    deliver_ten(&service, &path, 4_000).await;
    service.answer_with(&path, 429, RETRY).await;
    assert_eq!(remedies(&service, &path).await, ["receiver_limit", "batches", "fewer_events"]);
    assert_eq!(service.post(&format!("{path}/disable"), "").await.status, 200);
    let page = Browser::of(&service, "acme", false).await.get(&format!("{console_path}/enable")).await.text;
    assert!(page.contains("90 ") && !page.contains("Sending them takes"), "{page}");
}

async fn lanes_are_not_offered_for_one_contact_or_beyond_a_rate(kind: StoreKind) {
    let service = Service::start(kind).await;
    let cases: [(Value, u64, &[&str]); 2] = [
        (json!({}), 1, &["batches", "fewer_events"]),
        (json!({"rate": {"events": 1, "per_seconds": 10}}), 40, &["batches", "higher_rate", "fewer_events"]),
    ];
    for (fields, contacts, expected) in cases {
        let (path, _) = with_backlog(&service, fields, 40, contacts).await;
        deliver_ten(&service, &path, 4_000).await;
        assert_eq!(remedies(&service, &path).await, expected);
    }
}

async fn a_chat_channel_that_is_behind_is_advised_only_to_get_fewer_events(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (path, console_path) = with_backlog(&service, json!({"url": WORKFLOW, "format": "teams"}), 300, 300).await;
    deliver_ten(&service, &path, 300).await;
    assert_eq!(remedies(&service, &path).await, ["fewer_events"]);
    let detail = service.get(&path).await.body["health"]["detail"].take();
    assert!(detail.as_str().unwrap().ends_with("select fewer event types, or add a condition"), "{detail}");
    let mut browser = Browser::of(&service, "acme", false).await;
    assert!(browser.get(LIST).await.text.contains(BEHIND));
    let page = browser.get(&console_path).await.text;
    assert!(page.contains("Select fewer event types, or add a condition.") && !page.contains("atches"), "{page}");
}

async fn readers_get_the_same_advice_although_the_mask_hides_that_the_url_is_of_a_workflow(kind: StoreKind) {
    let service = Service::start(kind).await;
    let fields = json!({"url": "https://hooks.slack.com/triggers/T0/1/s3cr3t", "format": "slack"});
    let (path, console_path) = with_backlog(&service, fields, 40, 40).await;
    deliver_ten(&service, &path, 300).await;
    assert_eq!(remedies(&service, &path).await, ["fewer_events"]);

    let shown = service.send_as(&service.token("acme", true).await, "GET", &path, "").await.body;
    assert_eq!(shown["url"], "https://hooks.slack.com/…");
    assert_eq!(shown["health"]["remedies"], json!(["fewer_events"]));
    let page = Browser::of(&service, "acme", true).await.get(&format!("{console_path}/speed-up")).await.text;
    assert!(page.contains("<h2 id=\"fewer_events\"") && !page.contains("<h2 id=\"higher_rate\""), "{page}");
}

async fn a_channel_that_keeps_answering_429_is_behind(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (path, console_path) = with_backlog(&service, json!({"format": "slack"}), 3, 3).await;
    for _ in 0..3 {
        service.pass(Duration::from_secs(30));
        service.answer_with(&path, 429, RETRY).await;
    }
    assert_eq!(remedies(&service, &path).await, ["fewer_events"]);
    let mut browser = Browser::of(&service, "acme", false).await;
    let list = browser.get(LIST).await.text;
    assert!(list.contains(BEHIND) && list.contains("More events than the channel takes"), "{list}");
    assert!(link(&browser.get(&console_path).await.text, "Speed up deliveries").is_some());
}

async fn a_failing_receiver_is_offered_no_way_to_speed_up(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (path, console_path) = with_backlog(&service, json!({}), 40, 40).await;
    deliver_ten(&service, &path, 4_000).await;
    service.answer_with(&path, 500, RETRY).await;
    assert_eq!(remedies(&service, &path).await, [""; 0]);
    let mut browser = Browser::of(&service, "acme", false).await;
    assert!(!browser.get(LIST).await.text.contains(BEHIND));
    assert_eq!(location(&browser.get(&format!("{console_path}/speed-up")).await), console_path);
}

async fn a_burst_that_is_soon_delivered_is_not_called_behind(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (path, _) = with_backlog(&service, json!({}), 40, 40).await;
    deliver_ten(&service, &path, 100).await;
    let list = Browser::of(&service, "acme", false).await.get(LIST).await.text;
    assert!(list.contains("<span class=\"state healthy\">"), "{list}");
}

async fn enable_shows_how_long_a_large_backlog_takes_where_that_is_known(kind: StoreKind) {
    let service = Service::start(kind).await;
    for (fields, events, request_ms, time) in [
        (json!({"url": WORKFLOW, "format": "teams"}), 100, None, Some("24 min")),
        (json!({}), 100, Some(4_000), Some("6 min")),
        (json!({}), 100, Some(100), None),
        (json!({}), 100, None, None),
    ] {
        let (path, console_path) = with_backlog(&service, fields, events, 1).await;
        if let Some(request_ms) = request_ms {
            deliver_ten(&service, &path, request_ms).await;
        }
        service.post(&format!("{path}/disable"), "").await;
        let page = Browser::of(&service, "acme", false).await.get(&format!("{console_path}/enable")).await.text;
        let shown = page.split_once("Sending them takes about ").and_then(|(_, rest)| rest.split(',').next());
        assert_eq!(shown, time, "{page}");
    }
}
