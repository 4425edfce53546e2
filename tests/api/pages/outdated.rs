//! Forms whose choice does not apply any more, because somebody else was faster.

use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::retry::AfterFailure;
use serde_json::{Value, json};

use crate::console::{Browser, link};
use crate::service::{HttpResponse, Service, StoreKind};

promises!(
    a_choice_of_events_is_not_applied_to_an_enabled_webhook,
    a_choice_of_events_is_asked_again_after_another_disabling,
    forms_that_have_nothing_left_to_do_warn_and_leave_no_entry,
    a_remedy_is_not_applied_to_settings_that_have_changed,
    more_lanes_can_be_taken_back_from_the_overview,
);

/// The paths of a new webhook in the API and in the console, and an owner who is signed in.
async fn with_webhook(service: &Service) -> (String, String, Browser) {
    let endpoint = service.endpoint().await;
    let path = endpoint.replace("/v1", "/console");
    (endpoint, path, Browser::of(service, "acme", false).await)
}

fn hidden_field<'a>(page: &'a HttpResponse, name: &str) -> &'a str {
    let (_, rest) = page.text.split_once(&format!("name=\"{name}\" value=\"")).unwrap();
    rest.split('"').next().unwrap()
}

#[track_caller]
fn assert_warns(page: &HttpResponse, words: &str) {
    let (_, rest) = page.text.split_once("class=\"note warn\" id=\"message\"").unwrap_or_else(|| panic!("{page:?}"));
    let message = rest.split("</p>").next().unwrap();
    assert!(message.contains(words), "{words}: {message}");
}

async fn newest_entry(service: &Service) -> Value {
    service.get("/v1/audit?workspace=acme&limit=1").await.body["data"][0].take()
}

async fn a_choice_of_events_is_not_applied_to_an_enabled_webhook(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (endpoint, path, mut browser) = with_webhook(&service).await;
    service.append(&endpoint, "old").await;
    service.post(&format!("{endpoint}/disable"), "").await;
    let enable = format!("{path}/enable");
    let question = browser.get(&enable).await;
    let first = service.post(&format!("{endpoint}/enable"), "").await;
    assert_eq!(first.body["warnings"], Value::Null);

    let fields = [("backlog", "discard"), ("epoch", hidden_field(&question, "epoch"))];
    assert_warns(&browser.send_and_follow(&question, &enable, &fields).await, "your choice was not applied");
    let second = service.post(&format!("{endpoint}/enable"), r#"{"backlog": "discard"}"#).await;
    let warning = "the endpoint was enabled already, so this request has discarded nothing";
    assert_eq!((second.status, &second.body["warnings"]), (200, &json!([warning])));
    assert_eq!(second.body["backlog"]["events"], 1);
}

async fn a_choice_of_events_is_asked_again_after_another_disabling(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (endpoint, path, mut browser) = with_webhook(&service).await;
    service.append(&endpoint, "seen").await;
    service.post(&format!("{endpoint}/disable"), "").await;
    let enable = format!("{path}/enable");
    let question = browser.get(&enable).await;
    service.post(&format!("{endpoint}/enable"), "").await;
    service.post(&format!("{endpoint}/disable"), "").await;
    service.append(&endpoint, "unseen").await;

    let fields = [("backlog", "discard"), ("epoch", hidden_field(&question, "epoch"))];
    let again = browser.send_and_follow(&question, &enable, &fields).await;
    assert_warns(&again, "Not enabled yet");
    assert!(again.text.contains("Discards 2 waiting events"), "{again:?}");
    let fields = [("backlog", "discard"), ("epoch", hidden_field(&again, "epoch"))];
    let done = browser.send_and_follow(&again, &enable, &fields).await;
    assert!(done.text.contains("Webhook enabled. 2 events discarded."), "{done:?}");
}

async fn forms_that_have_nothing_left_to_do_warn_and_leave_no_entry(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (endpoint, path, mut browser) = with_webhook(&service).await;
    service.append(&endpoint, "done").await;
    service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    let page = browser.get(&path).await;
    service.post(&format!("{endpoint}/disable"), "").await;
    let before = newest_entry(&service).await;
    let notices = "/console/workspaces/acme/notices";
    for (action, words) in [
        (format!("{path}/disable"), "already disabled"),
        (format!("{path}/accept"), "200 already counts as delivered"),
        (format!("{path}/rotate-secret/finish"), "has already ended"),
        (format!("{path}/events/done/retry"), "no longer waiting for a retry"),
        (format!("{path}/events/done/skip"), "no longer waiting for a retry"),
        (format!("{notices}/slack/remove"), "has no URL"),
        (format!("{notices}/slack/test"), "has no URL"),
        (format!("{notices}/addresses/na_0/remove"), "no longer in the list"),
    ] {
        assert_warns(&browser.send_and_follow(&page, &action, &[("status", "200")]).await, words);
        assert_eq!(newest_entry(&service).await, before, "{action}");
    }
    assert_eq!(service.delete("/v1/workspaces/acme/notices/slack").await.status, 204);
    assert_eq!(newest_entry(&service).await, before);
}

async fn a_remedy_is_not_applied_to_settings_that_have_changed(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (endpoint, path, mut browser) = with_webhook(&service).await;
    service.patch(&endpoint, r#"{"lanes": 4}"#).await;
    let question = browser.get(&format!("{path}/slow-down")).await;
    let changed = service.patch(&endpoint, r#"{"lanes": 64, "url": "https://other.example/"}"#).await.body;
    let fields = [("version", hidden_field(&question, "version")), ("lanes", "1"), ("status", "302")];
    for action in ["speed-up", "accept"] {
        let page = browser.send_and_follow(&question, &format!("{path}/{action}"), &fields).await;
        assert_warns(&page, "Your choice was not applied");
    }
    let present = service.get(&endpoint).await.body;
    assert_eq!((&present["lanes"], &present["success"]), (&changed["lanes"], &changed["success"]));
}

async fn more_lanes_can_be_taken_back_from_the_overview(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (endpoint, path, mut browser) = with_webhook(&service).await;
    let page = browser.get(&path).await;
    assert_eq!(link(&page.text, "Send fewer at a time"), None);
    let speed_up = format!("{path}/speed-up");
    let overview = browser.send_and_follow(&page, &speed_up, &[("lanes", "16")]).await;
    let slow_down = link(&overview.text, "Send fewer at a time").unwrap();
    let mut reader = Browser::of(&service, "acme", true).await;
    assert!(!reader.get(&path).await.text.contains(&slow_down));
    assert_eq!(reader.get(&slow_down).await.status, 403);

    let question = browser.get(&slow_down).await;
    let offered = ["1", "4", "16"].map(|lanes| question.text.contains(&format!("name=\"lanes\" value=\"{lanes}\"")));
    assert_eq!(offered, [true, true, false]);
    let fields = [("version", hidden_field(&question, "version")), ("lanes", "1")];
    let overview = browser.send_and_follow(&question, &speed_up, &fields).await;
    assert!(overview.text.contains("We send one event at a time, in order."), "{overview:?}");
    assert_eq!(service.get(&endpoint).await.body["lanes"], 1);
}
