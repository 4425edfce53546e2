//! The queue of an endpoint and the positions of waiting events, in the API and the console.

use std::time::Duration;

use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::attempts::retry::AfterFailure;
use serde_json::{Value, json};

use crate::console::{Browser, link, location, without_links};
use crate::service::{Service, StoreKind};

promises!(
    a_waiting_event_shows_how_many_events_are_ahead,
    a_waiting_event_shows_what_blocks_it,
    a_resent_event_is_queued_again,
    the_queue_shows_the_next_events_and_what_blocks_them,
    the_queue_can_be_paged_while_events_are_delivered,
    a_link_can_open_an_event_in_a_list,
);

const FAILED: Outcome = Outcome::Failed(FailureReason::Status);
const RETRY: AfterFailure = AfterFailure::RetryAfter(Duration::from_secs(30));

async fn queue(service: &Service, endpoint: &str, event: &str) -> Value {
    let response = service.get(&format!("{endpoint}/events/{event}")).await;
    assert_eq!(response.status, 200, "{response:?}");
    response.body["queue"].clone()
}

/// The position in the queue as shown on the event's page.
async fn queue_position(browser: &mut Browser, endpoint: &str, event: &str) -> Option<String> {
    let page = browser.get(&format!("{}/events/{event}", endpoint.replace("/v1", "/console"))).await;
    assert_eq!(page.status, 200, "{page:?}");
    let text = without_links(&page.text);
    let (_, rest) = text.split_once("id=\"place\">")?;
    Some(rest.split("</p>").next().unwrap().to_owned())
}

async fn a_waiting_event_shows_how_many_events_are_ahead(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    for event in ["e1", "e2", "e3"] {
        service.append(&endpoint, event).await;
    }
    let mut browser = Browser::of(&service, "acme", false).await;
    for (ahead, text) in [(2, "2 events are ahead of this one."), (1, "1 event is ahead of this one.")] {
        assert_eq!(queue(&service, &endpoint, "e3").await, json!({"events_ahead": ahead, "retry": null}));
        assert_eq!(queue_position(&mut browser, &endpoint, "e3").await.as_deref(), Some(text));
        service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    }
    assert_eq!(queue_position(&mut browser, &endpoint, "e3").await.as_deref(), Some("This event is the next one."));
    service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    assert_eq!(queue(&service, &endpoint, "e3").await, Value::Null);
    assert_eq!(queue_position(&mut browser, &endpoint, "e3").await, None, "the event was delivered");
}

async fn a_waiting_event_shows_what_blocks_it(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    for event in ["e1", "e2"] {
        service.append(&endpoint, event).await;
    }
    service.attempt(&endpoint, FAILED, RETRY).await;
    let retry = json!({"event_id": "e1", "attempt": 2, "due_at": "2026-01-01T00:00:30.000Z"});
    assert_eq!(queue(&service, &endpoint, "e2").await, json!({"events_ahead": 1, "retry": retry}));
    assert_eq!(queue(&service, &endpoint, "e1").await, json!({"events_ahead": 0, "retry": retry}));
    let mut browser = Browser::of(&service, "acme", false).await;
    let behind = queue_position(&mut browser, &endpoint, "e2").await.unwrap();
    let due = "Attempt 2 at <time datetime=\"2026-01-01T00:00:30.000Z\">";
    assert!(
        behind.starts_with(&format!("1 event is ahead of this one. The first one has failed: e1 · {due}")),
        "{behind}"
    );
    let first = queue_position(&mut browser, &endpoint, "e1").await.unwrap();
    assert!(first.starts_with(&format!("This event is the next one. {due}")), "{first}");

    browser.headers = "Accept-Language: es\r\n".to_owned();
    let behind = queue_position(&mut browser, &endpoint, "e2").await.unwrap();
    assert!(behind.starts_with("Hay 1 evento por delante de este. El primero ha fallado: e1 · Intento 2"), "{behind}");
    browser.headers.clear();
    service.post(&format!("{endpoint}/disable"), "{}").await;
    let disabled = "1 event is ahead of this one. No events are sent while the webhook is disabled.";
    assert_eq!(queue_position(&mut browser, &endpoint, "e2").await.as_deref(), Some(disabled));
}

async fn a_resent_event_is_queued_again(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    service.append(&endpoint, "e1").await;
    service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    service.pass(Duration::from_secs(1));
    service.append(&endpoint, "e2").await;
    assert_eq!(service.post(&format!("{endpoint}/events/e1/resend"), "").await.status, 200);
    assert_eq!(queue(&service, &endpoint, "e1").await["events_ahead"], 1);
    let mut browser = Browser::of(&service, "acme", false).await;
    let page = browser.get(&format!("{}/events/e1", endpoint.replace("/v1", "/console"))).await.text;
    assert!(page.contains("<span class=\"state new\">Queued</span>"), "{page}");
    assert!(!page.contains("/resend\""), "a waiting event cannot be resent: {page}");
}

async fn the_queue_shows_the_next_events_and_what_blocks_them(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let path = endpoint.replace("/v1", "/console");
    let queue = format!("{path}/queue");
    assert!(browser.get(&queue).await.text.contains("No queued events"));
    service.append(&endpoint, "delivered").await;
    service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    for number in 1..=60 {
        service.append(&endpoint, &format!("e{number}")).await;
    }
    service.attempt(&endpoint, FAILED, RETRY).await;
    let page = browser.get(&queue).await;
    let text = without_links(&page.text);
    let events: Vec<_> = text.split("<code>").skip(1).map(|row| row.split('<').next().unwrap().to_owned()).collect();
    assert_eq!(
        events,
        (1..=50).map(|number| format!("e{number}")).collect::<Vec<_>>(),
        "the page has the first 50 events: {text}"
    );
    assert!(text.contains("60 queued events") && text.contains("Event e1 · Attempt 2 at <time"), "{text}");
    assert!(page.text.contains(&format!("href=\"{path}/events/e1/skip\"")), "{text}");
    let reader = Browser::of(&service, "acme", true).await.get(&queue).await.text;
    assert!(reader.contains("Attempt 2 at") && !reader.contains("Retry now"), "{reader}");
    assert_eq!(browser.send(&page, &format!("{path}/events/e1/retry"), &[]).await.status, 303);
    assert!(without_links(&browser.get(&queue).await.text).contains("Event e1 · Attempt 2 in progress"));
    service.post(&format!("{endpoint}/disable"), "{}").await;
    browser.headers = "Accept-Language: es\r\n".to_owned();
    let disabled = browser.get(&queue).await.text;
    assert!(
        disabled.contains("No se envían eventos mientras") && disabled.contains("60 eventos en cola"),
        "{disabled}"
    );
}

async fn the_queue_can_be_paged_while_events_are_delivered(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    // The history of the lane has more than one part, and its first events are delivered.
    for number in 1..=560 {
        service.append(&endpoint, &format!("e{number}")).await;
    }
    service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let numbers = |page: &str| -> (usize, usize) {
        let rows = page.split("<code>e").skip(1).map(|row| row.split('<').next().unwrap().parse().unwrap());
        let rows: Vec<usize> = rows.collect();
        assert!(rows.is_sorted(), "{rows:?}");
        (rows[0], rows[rows.len() - 1])
    };
    let mut page = browser.get(&format!("{}/queue", endpoint.replace("/v1", "/console"))).await.text;
    assert!(numbers(&page) == (2, 51) && link(&page, "Previous").is_none(), "{page}");
    for first in (52..560).step_by(50) {
        page = browser.get(&link(&page, "Next").unwrap()).await.text;
        assert_eq!(numbers(&page), (first, (first + 49).min(560)));
    }
    assert!(link(&page, "Next").is_none(), "{page}");
    for first in (52..=502).rev().step_by(50) {
        page = browser.get(&link(&page, "Previous").unwrap()).await.text;
        assert_eq!(numbers(&page), (first, first + 49));
    }
    // The events before this page were delivered.
    let previous = link(&page, "Previous").unwrap();
    for _ in 0..50 {
        service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    }
    let first = browser.get(&previous).await;
    assert_eq!(numbers(&browser.get(location(&first)).await.text), (52, 101));
}

async fn a_link_can_open_an_event_in_a_list(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    service.append(&endpoint, "a/b").await;
    service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let path = endpoint.replace("/v1", "/console");
    for list in [path.clone(), format!("{path}/attempts")] {
        let page = browser.get(&format!("{list}?open=a%2Fb&attempt=1")).await.text;
        let panel = page.split("<aside").nth(1).unwrap();
        assert_eq!(link(panel, "a/b"), Some(format!("{path}/events/~base64~YS9i?attempt=1")), "{panel}");
        assert!(!panel.split('>').next().unwrap().contains("hidden"), "{panel}");
        assert!(browser.get(&list).await.text.contains("/events/\" hidden>"), "{list}");
    }
}
