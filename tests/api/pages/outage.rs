//! The console during and after an outage: why a webhook was disabled, what was dropped, and enabling it.

use std::time::Duration;

use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::settings::policy::Limits;

use crate::console::{Browser, link, location, without_links};
use crate::service::{Service, StoreKind};

promises!(
    a_disabled_webhook_shows_its_cause_and_no_numbers_that_contradict_it,
    a_webhook_with_dropped_events_is_not_healthy_until_they_are_recovered,
    enabling_offers_everything_that_was_missed_and_says_what_was_restored,
    enabling_sends_no_test_event_and_shows_that_the_first_event_failed,
    enabling_does_not_claim_a_result_that_it_has_not_seen,
    enabling_can_discard_the_waiting_events,
    a_disabled_webhook_leads_from_its_drops_to_enabling_which_tells_what_is_gone,
    events_that_were_discarded_are_not_called_missing,
    an_event_that_stops_its_webhook_can_be_skipped,
    a_short_list_has_disabled_webhooks_first_and_a_long_one_has_filters,
);

const WEBHOOKS: &str = "/console/workspaces/acme";
const FAILED: Outcome = Outcome::Failed(FailureReason::Status);

pub fn assert_shows(page: &str, texts: &[&str]) {
    let page = without_links(page);
    for text in texts {
        assert!(page.contains(text), "{text}: {page}");
    }
}

/// Fails the first waiting event until the quota disables the endpoint.
async fn exceed_quota(service: &Service, endpoint: &str) {
    while service.get(endpoint).await.body["status"] == "enabled" {
        service.attempt(endpoint, FAILED, AfterFailure::RetryAfter(Duration::ZERO)).await;
    }
}

/// Sends the form that enables an endpoint, and makes the first attempt as a worker would. Returns the next page.
async fn enable(
    service: &Service,
    browser: &mut Browser,
    endpoint: &str,
    fields: &[(&str, &str)],
    first: Outcome,
) -> String {
    let path = format!("{}/enable", endpoint.replace("/v1", "/console"));
    let question = browser.get(&path).await;
    let worker = async {
        while service.get(endpoint).await.body["status"] != "enabled" {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        service.attempt(endpoint, first, AfterFailure::RetryAfter(Duration::from_secs(30))).await;
    };
    let both = async { tokio::join!(browser.send(&question, &path, fields), worker) };
    let (enabled, ()) = tokio::time::timeout(Duration::from_secs(60), both).await.unwrap();
    browser.get(location(&enabled)).await.text
}

async fn a_disabled_webhook_shows_its_cause_and_no_numbers_that_contradict_it(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let path = endpoint.replace("/v1", "/console");
    service.append(&endpoint, "1").await;
    exceed_quota(&service, &endpoint).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let page = browser.get(&path).await.text;
    assert_shows(
        &page,
        &[
            "We disabled this webhook after too many failed deliveries",
            "Since: <time datetime=\"2026-01-01T00:00:00.000Z\">",
            "Your server answered 500",
            ">oh</pre>",
            "More than 30 attempts failed within 30 min.",
            "<b>31</b> × HTTP 500",
            "Waiting</dt><dd>1</dd>",
        ],
    );
    assert_eq!(link(&page, "Enable"), Some(format!("{path}/enable")));
    for page in [page, browser.get(WEBHOOKS).await.text] {
        assert!(!page.contains("failures allowed"), "{page}");
    }
    let read_only = Browser::of(&service, "acme", true).await.get(&path).await.text;
    assert!(read_only.contains("Your server answered 500") && link(&read_only, "Enable").is_none(), "{read_only}");
}

async fn a_webhook_with_dropped_events_is_not_healthy_until_they_are_recovered(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let path = endpoint.replace("/v1", "/console");
    service.drop_event(&endpoint, "lost").await;
    service.append(&endpoint, "later").await;
    service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let expiry = "Kept until <time datetime=\"2026-01-04T00:00:00.000Z\"";
    let page = browser.get(&path).await;
    assert_shows(
        &page.text,
        &["Your server is missing 1 event", "<dd class=\"bad\">1</dd>", expiry, "Resend 1 event<"],
    );
    let list = browser.get(&format!("{WEBHOOKS}?state=dropped")).await.text;
    assert_shows(
        &list,
        &["<span class=\"state dropped\">Events missing", "<b>1</b>", &expiry.replace("Kept until", "until")],
    );
    assert!(!page.text.contains("healthy"), "{page:?}");
    assert_shows(&browser.get(&format!("{WEBHOOKS}?state=healthy")).await.text, &["No webhooks match"]);

    let question = browser.send_and_follow(&page, &format!("{path}/replay"), &[("state", "dropped")]).await;
    assert_shows(&question.text, &["1 event?"]);
    browser.send(&page, &format!("{path}/dropped/lost/resend"), &[]).await;
    service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    assert_shows(&browser.get(&path).await.text, &["Events are being delivered", "Dropped</dt><dd>0</dd>"]);
}

async fn enabling_offers_everything_that_was_missed_and_says_what_was_restored(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    service.drop_event(&endpoint, "older").await;
    service.append(&endpoint, "delivered").await;
    service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    for event in ["1", "2"] {
        service.drop_event(&endpoint, event).await;
    }
    for event in ["3", "4", "5"] {
        service.append(&endpoint, event).await;
    }
    exceed_quota(&service, &endpoint).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let question = browser.get(&format!("{}/enable?from=list", endpoint.replace("/v1", "/console"))).await.text;
    assert_shows(
        &question,
        &[
            "Enable r.example?",
            "value=\"all\" checked> <span>Everything it missed: 5 events",
            "2 dropped and 3 waiting",
            "value=\"deliver\"> <span>3 waiting events, in order",
            "Not included: 1 dropped event,",
            "Kept until <time",
        ],
    );
    let fields = [("backlog", "all"), ("from", "list")];
    let overview = enable(&service, &mut browser, &endpoint, &fields, Outcome::Delivered).await;
    assert_shows(
        &overview,
        &["<div id=\"live\"", "Webhook enabled. 2 dropped events included.", "first event was delivered."],
    );
    let shown = service.get(&endpoint).await.body;
    assert_eq!(shown["last_attempt"]["event_id"], "1");
    assert_eq!((&shown["backlog"]["events"], &shown["dropped"]["events"]), (&4.into(), &1.into()));
}

async fn enabling_sends_no_test_event_and_shows_that_the_first_event_failed(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    service.append(&endpoint, "1").await;
    exceed_quota(&service, &endpoint).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let page = enable(&service, &mut browser, &endpoint, &[("backlog", "deliver")], FAILED).await;
    assert_shows(
        &page,
        &["class=\"note warn\"", "Webhook enabled. The first event failed: HTTP 500.", "will be retried"],
    );
    assert!(service.receivers.requests.lock().unwrap().is_empty());
    let shown = service.get(&endpoint).await.body;
    assert_eq!((&shown["status"], &shown["backlog"]["events"]), (&"enabled".into(), &1.into()));
}

async fn enabling_does_not_claim_a_result_that_it_has_not_seen(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let path = endpoint.replace("/v1", "/console");
    for event in ["1", "2"] {
        service.append(&endpoint, event).await;
    }
    service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    service.post(&format!("{endpoint}/disable"), "{}").await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let page = browser.get(&path).await;
    browser.send(&page, &format!("{path}/enable"), &[("backlog", "deliver")]).await;
    assert_shows(&browser.get(&path).await.text, &["Webhook enabled. The first event is on its way."]);
}

async fn enabling_can_discard_the_waiting_events(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let path = endpoint.replace("/v1", "/console");
    service.append(&endpoint, "1").await;
    service.post(&format!("{endpoint}/disable"), "{}").await;
    let mut browser = Browser::of(&service, "acme", false).await;
    assert_shows(&browser.get(&path).await.text, &["Disabled manually", "<p>Done by: Administrator</p>"]);
    let question = browser.get(&format!("{path}/enable")).await;
    assert_shows(&question.text, &["value=\"deliver\" checked>", "Discards 1 waiting event.", "for 72 h"]);
    assert!(!question.text.contains("value=\"all\""), "{question:?}");
    assert_eq!(location(&browser.send(&question, &format!("{path}/enable"), &[("backlog", "discard")]).await), path);
    assert_shows(&browser.get(&path).await.text, &["Webhook enabled. 1 event discarded.</p>"]);
}

async fn an_event_that_stops_its_webhook_can_be_skipped(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let path = endpoint.replace("/v1", "/console");
    assert_eq!(service.patch(&endpoint, r#"{"on_exhausted": "hold"}"#).await.status, 200);
    for event in ["bad", "good"] {
        service.append(&endpoint, event).await;
    }
    service.attempt(&endpoint, FAILED, AfterFailure::Hold).await;
    assert_eq!(service.get(&endpoint).await.body["disabled"]["reason"], "exhausted");
    let mut browser = Browser::of(&service, "acme", false).await;
    let page = browser.get(&path).await;
    assert_shows(&page.text, &["because an event failed every attempt", "it stops the webhook until you skip it"]);
    let skip = link(&page.text, "Skip this event").unwrap();
    assert_eq!(skip, format!("{path}/events/bad/skip"));
    assert_eq!(location(&browser.send(&page, &skip, &[]).await), path);
    let page = browser.get(&path).await.text;
    assert_shows(
        &page,
        &["Event skipped. Later events are sent when you enable the webhook.", "Waiting</dt><dd>1</dd>"],
    );
    assert_eq!(link(&page, "Skip this event"), None);
    enable(&service, &mut browser, &endpoint, &[("backlog", "all")], Outcome::Delivered).await;
    assert_eq!(service.get(&endpoint).await.body["last_attempt"]["event_id"], "good");
}

async fn a_short_list_has_disabled_webhooks_first_and_a_long_one_has_filters(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let first = service.endpoint().await;
    assert!(!browser.get(WEBHOOKS).await.text.contains("<form class=\"filters\""));
    service.pass(Duration::from_secs(1));
    let disabled = service.endpoint().await;
    service.append(&disabled, "1").await;
    exceed_quota(&service, &disabled).await;
    let page = browser.get(WEBHOOKS).await.text;
    let place = |text: &str| page.find(&text.replace("/v1", "/console")).unwrap();
    assert!(place(&disabled) < place(&first) && place(&first) < place("<form class=\"filters\""), "{page}");
    for _ in 0..4 {
        service.endpoint().await;
    }
    let page = browser.get(WEBHOOKS).await.text;
    assert!(page.find("<form class=\"filters\"").unwrap() < page.find("<table").unwrap(), "{page}");
}

async fn a_disabled_webhook_leads_from_its_drops_to_enabling_which_tells_what_is_gone(kind: StoreKind) {
    let service = Service::with_limits(kind, Limits { dropped_events: 1, ..Limits::default() }).await;
    let endpoint = service.endpoint().await;
    let path = endpoint.replace("/v1", "/console");
    for event in ["1", "2", "3"] {
        service.drop_event(&endpoint, event).await;
    }
    service.post(&format!("{endpoint}/disable"), "").await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let dropped = browser.get(&format!("{path}/dropped")).await.text;
    assert!(!dropped.contains("Resend") && dropped.contains(&format!("href=\"{path}/enable")), "{dropped}");
    assert!(dropped.contains(&format!("main\" href=\"{path}\">Repair the webhook")), "{dropped}");
    assert_shows(&browser.get(&format!("{path}/enable")).await.text, &["Lost from the queue: 2 events."]);
    let page = enable(&service, &mut browser, &endpoint, &[("backlog", "all")], Outcome::Delivered).await;
    assert_shows(&page, &["1 dropped event included.", "Lost from the queue: 2 events."]);
}

async fn events_that_were_discarded_are_not_called_missing(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    service.append(&endpoint, "1").await;
    service.post(&format!("{endpoint}/disable"), "").await;
    service.post(&format!("{endpoint}/enable"), r#"{"backlog": "discard"}"#).await;
    let page = Browser::of(&service, "acme", false).await.get(&endpoint.replace("/v1", "/console")).await.text;
    assert!(!page.contains("missing") && !page.contains("Resend 1 event"), "{page}");
    assert_shows(&page, &["Dropped</dt><dd class=\"bad\">1</dd>"]);
}
