//! The events of a workspace in the console, without an archive.

use std::time::Duration;

use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::settings::policy::Limits;
use serde_json::json;

use crate::ENDPOINTS;
use crate::console::{Browser, link, location};
use crate::service::{Service, StoreKind};

promises! {
    a_contact_is_found_whether_its_events_are_delivered_dropped_or_waiting,
    the_page_of_an_event_tells_what_became_of_it_at_each_webhook,
    a_search_says_how_far_it_has_looked,
    without_the_scope_the_pages_of_an_event_have_its_attempts_and_no_payload,
    the_list_of_webhooks_leads_to_the_events_of_an_id,
}

pub const EVENTS: &str = "/console/workspaces/acme/events";
const FAILED: Outcome = Outcome::Failed(FailureReason::Status);
const RETRY: AfterFailure = AfterFailure::RetryAfter(Duration::from_secs(30));

/// The id and the first state of each event in a list.
pub fn rows(page: &str) -> Vec<String> {
    let between = |row: &str, start: &str, end: char| {
        row.split_once(start).unwrap().1.split_once('>').unwrap().1.split(end).next().unwrap().to_owned()
    };
    let table = |id: &str| page.split_once(&format!("id=\"{id}\"")).unwrap().1.split("</tbody>").next().unwrap();
    let rows = ["found-contact-rows", "found-rows"].into_iter().flat_map(|id| table(id).split("<tr>").skip(1));
    rows.map(|row| format!("{} {}", between(row, "<code", '<'), between(row, "class=\"state", '<'))).collect()
}

/// A browser that is signed in with a default staff token.
pub async fn staff(service: &Service) -> Browser {
    let created = service.post("/v1/staff-tokens", r#"{"name": "Support"}"#).await.body;
    let mut browser = Browser::new(service);
    location(&browser.post("/console/sign-in", &[("token", created["token"].as_str().unwrap())]).await);
    browser
}

async fn a_contact_is_found_whether_its_events_are_delivered_dropped_or_waiting(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    for (event, contact) in [("sent", "marta m"), ("lost", "marta m"), ("head", "luis"), ("behind", "marta m")] {
        service.append_for(&endpoint, 0, event, Some(contact), "{}").await;
        match event {
            "sent" => service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await,
            "lost" => service.attempt(&endpoint, FAILED, AfterFailure::Drop).await,
            "head" => service.attempt(&endpoint, FAILED, RETRY).await,
            _ => {}
        }
        service.pass(Duration::from_secs(1));
    }
    let mut browser = staff(&service).await;
    let page = browser.get(&format!("{EVENTS}?query=marta+m")).await.text;
    assert_eq!(rows(&page), ["behind Waiting", "lost Dropped", "sent Delivered"], "{page}");
    assert_eq!(rows(&browser.get(&format!("{EVENTS}?query=luis")).await.text), ["head Waiting"]);
    assert_eq!(location(&browser.get(&format!("{EVENTS}?query=behind")).await), format!("{EVENTS}/behind"));
    let page = browser.get(&format!("{EVENTS}/behind")).await.text;
    assert!(page.contains(">Waiting</span>") && page.contains("1 event is ahead of this one."), "{page}");

    // An id can be that of an event and that of a contact.
    service.append_for(&endpoint, 0, "luis", None, "{}").await;
    assert_eq!(rows(&browser.get(&format!("{EVENTS}?query=luis")).await.text), ["luis Waiting", "head Waiting"]);

    assert_eq!(service.delete("/v1/workspaces/acme/contacts/marta%20m/data").await.status, 200);
    assert_eq!(rows(&browser.get(&format!("{EVENTS}?query=marta+m")).await.text), [""; 0]);
    assert_eq!(Browser::of(&service, "other", true).await.get(&format!("{EVENTS}/head")).await.status, 403);
}

async fn the_page_of_an_event_tells_what_became_of_it_at_each_webhook(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (fine, failing) = (service.endpoint().await, service.endpoint().await);
    let conditions = json!({"message.sent": {"channel": {"source": ["sms"]}}});
    for settings in [
        json!({"url": "https://r.example/a", "events": ["contact.created"]}),
        json!({"url": "https://r.example/b", "events": ["*"], "conditions": conditions}),
    ] {
        assert_eq!(service.post(ENDPOINTS, &settings.to_string()).await.status, 201);
    }
    service.append_to_all(&[&fine, &failing], "order-17").await;
    service.attempt(&fine, Outcome::Delivered, AfterFailure::Drop).await;
    service.attempt(&failing, FAILED, RETRY).await;
    service.pass(Duration::from_secs(1));
    service.endpoint().await;
    let mut browser = Browser::of(&service, "acme", true).await;
    let page = browser.get(&format!("{EVENTS}/order-17")).await.text;
    let [fine, failing] = [fine, failing].map(|path| format!("{}/events/order-17", path.replace("/v1", "/console")));
    let mut rest = page.as_str();
    for text in [
        &failing,
        "Waiting for a retry",
        "Attempt 1 of 4",
        &fine,
        "Delivered",
        "Not subscribed to this type",
        "Has a condition for this type",
        "Added after the event",
    ] {
        rest = rest.split_once(text).unwrap_or_else(|| panic!("{text} is missing or too early: {page}")).1;
    }
    let back = link(&browser.get(&fine).await.text, "This event at all webhooks");
    assert_eq!(back, Some(format!("{EVENTS}/order-17")));
    assert_eq!(browser.get(&format!("{EVENTS}/order-18")).await.status, 404);
}

async fn a_search_says_how_far_it_has_looked(kind: StoreKind) {
    let limits = Limits { log_attempts: 1, log_events: 1, log_payloads: 0, ..Limits::default() };
    let service = Service::with_limits(kind, limits).await;
    let endpoint = service.endpoint().await;
    let mut browser = Browser::of(&service, "acme", true).await;
    let unknown = format!("{EVENTS}?query=unknown");
    let notes = ["Some logs lack attempts", "could only be searched by event ID", "webhooks were searched"];
    let page = browser.get(&unknown).await.text;
    for text in ["No event was found.", "the attempts of up to 7 d.", "no webhook wanted are not kept"] {
        assert!(page.contains(text), "{text}: {page}");
    }
    assert_eq!(notes.map(|note| page.contains(note)), [false; 3], "{page}");

    for number in 0..3 {
        service.append(&endpoint, &format!("sent-{number}")).await;
        service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
        service.pass(Duration::from_secs(1));
    }
    for number in 0..503 {
        service.append_for(&endpoint, 0, &format!("e{number}"), Some(&format!("c{number}")), "{}").await;
    }
    for _ in 0..100 {
        service.endpoint().await;
    }
    let page = browser.get(&unknown).await.text;
    for text in [
        "Some logs lack attempts from before <time datetime=\"2026-01-01T00:00:01.000Z\"",
        "3 events could only be searched by event ID.",
        "The logs of 100 of 101 webhooks were searched.",
    ] {
        assert!(page.contains(text), "{text}: {page}");
    }
    assert_eq!(rows(&browser.get(&format!("{EVENTS}?query=c499")).await.text), ["e499 Waiting"]);
    assert_eq!(location(&browser.get(&format!("{EVENTS}?query=e502")).await), format!("{EVENTS}/e502"));
    let counts = browser.get(&format!("{}/attempts", endpoint.replace("/v1", "/console"))).await.text;
    assert!(counts.contains("The counts at the top may lack events that were sent before <time"), "{counts}");
}

async fn without_the_scope_the_pages_of_an_event_have_its_attempts_and_no_payload(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    service.append_body(&endpoint, "e1", r#"{"contact": {"name": "private"}}"#).await;
    service.attempt(&endpoint, FAILED, RETRY).await;
    let reads = async || {
        let entries = service.get("/v1/audit?workspace=acme&action=payload_read").await.body;
        entries["data"].as_array().unwrap().len()
    };
    let pages = [format!("{EVENTS}/e1"), format!("{}/events/e1", endpoint.replace("/v1", "/console"))];
    let mut staff = staff(&service).await;
    for path in &pages {
        let page = staff.get(path).await;
        assert!(page.status == 200 && page.text.contains("Attempt 1 of 4"), "{page:?}");
        assert!(!page.text.contains("private") && page.text.contains("does not include the bodies"), "{page:?}");
    }
    assert_eq!(reads().await, 0);
    let mut customer = Browser::of(&service, "acme", true).await;
    for path in &pages {
        assert!(customer.get(path).await.text.contains("private"), "{path}");
    }
    assert_eq!(reads().await, 2);
}

async fn the_list_of_webhooks_leads_to_the_events_of_an_id(kind: StoreKind) {
    const WEBHOOKS: &str = "/console/workspaces/acme";
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    // The second contact is also a part of the webhook's URL.
    for (event, contact) in [("order-17", "marta"), ("order-19", "example")] {
        service.append_for(&endpoint, 0, event, Some(contact), "{}").await;
    }
    let mut browser = Browser::of(&service, "acme", true).await;
    assert_eq!(rows(&browser.get(&format!("{WEBHOOKS}?query=marta")).await.text), ["order-17 Waiting"]);
    let page = browser.get(&format!("{WEBHOOKS}?query=luis")).await.text;
    assert!(page.contains("No webhooks match these filters") && page.contains("No event was found."), "{page}");
    let page = browser.get(&format!("{WEBHOOKS}?query=example")).await.text;
    let events = link(&page, "Find events with this event ID or contact ID").unwrap();
    assert_eq!(rows(&browser.get(&events).await.text), ["order-19 Waiting"]);
}
