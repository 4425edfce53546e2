//! The events of a workspace in the console, from the archive's log.

use std::time::Duration;

use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::attempts::retry::AfterFailure;

use super::fixture::{Archived, DAY, names};
use crate::console::{Browser, link, location};
use crate::pages::events::{EVENTS, rows, staff};
use crate::service::{StoreKind, lane};

promises! {
    a_workspace_that_has_only_its_log_can_be_searched_and_deleted,
    a_contact_is_found_after_the_store_has_forgotten_its_events,
    rows_name_the_contact_from_the_archive_to_those_who_may_read_payloads,
    the_list_of_a_webhook_names_a_contact_whose_payload_only_the_archive_has,
    the_log_is_listed_in_pages_with_the_newest_event_first,
    without_its_storage_a_search_has_what_the_store_has_and_says_so,
    right_after_a_burst_the_body_is_there_and_a_replay_is_counted_and_shown,
}

async fn a_contact_is_found_after_the_store_has_forgotten_its_events(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.deliver_new(&endpoint, names("old", 0..40)).await;
    it.after(8 * DAY).await.append(&endpoint, "head").await;
    let retry = AfterFailure::RetryAfter(Duration::from_secs(30));
    it.attempt(&endpoint, Outcome::Failed(FailureReason::Status), retry).await;
    it.append_for(&endpoint, 0, "behind", Some("of-old-34"), "{}").await;

    let mut browser = staff(&it).await;
    let page = browser.get(&format!("{EVENTS}?query=of-old-34")).await.text;
    assert_eq!(rows(&page), ["behind Waiting", "old-34 Delivered"], "{page}");
    assert_eq!(location(&browser.get(&format!("{EVENTS}?query=old-3")).await), format!("{EVENTS}/old-3"));
    let page = browser.get(&format!("{EVENTS}/old-3")).await.text;
    assert!(page.contains("/events/old-3?attempt=4") && !page.contains("body of"), "{page}");
    assert!(Browser::of(&it, "acme", true).await.get(&format!("{EVENTS}/old-3")).await.text.contains("body of old-3"));
    let attempts = format!("{}/attempts?contact_id=of-old-34", endpoint.replace("/v1", "/console"));
    assert!(browser.get(&attempts).await.text.contains("<code>old-34</code>"));

    assert_eq!(it.delete("/v1/workspaces/acme/contacts/of-old-7/data").await.status, 200);
    for query in ["of-old-7", "unknown"] {
        let page = browser.get(&format!("{EVENTS}?query={query}")).await.text;
        assert!(page.contains("No event was found.") && page.contains("no webhook wanted are not kept"), "{page}");
    }
    assert_eq!(browser.get(&format!("{EVENTS}/old-7")).await.status, 404);
}

async fn rows_name_the_contact_from_the_archive_to_those_who_may_read_payloads(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.append_for(&endpoint, 0, "old", Some("7"), r#"{"contact":{"id":7,"firstName":"Marta","lastName":"Gil"}}"#).await;
    it.deliver(&endpoint).await;
    it.after(8 * DAY).await;
    let mut owner = Browser::of(&it, "acme", true).await;
    for query in ["", "7", "gil"] {
        let page = owner.get(&format!("{EVENTS}?query={query}")).await.text;
        assert!(page.contains("<bdi>Marta Gil</bdi>") && page.contains("Name, phone, text or ID"), "{query}: {page}");
    }
    let quoted = owner.get(&format!("{EVENTS}?query=%22Marta+Ruiz%22")).await.text;
    assert!(quoted.contains("Try without them.") && quoted.contains("Results from all webhooks"), "{quoted}");
    let page = staff(&it).await.get(EVENTS).await.text;
    assert_eq!(rows(&page), ["old Delivered"]);
    assert!(!page.contains("Marta") && page.contains("Event ID or contact ID"), "{page}");
    assert_eq!(it.delete("/v1/workspaces/acme/contacts/7/data").await.status, 200);
    assert!(!owner.get(EVENTS).await.text.contains("Marta"));
}

async fn the_list_of_a_webhook_names_a_contact_whose_payload_only_the_archive_has(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.append_for(&endpoint, 0, "old", Some("7"), r#"{"contact":{"id":7,"firstName":"Marta","lastName":"Gil"}}"#).await;
    it.deliver(&endpoint).await;
    it.after(DAY).await.deliver_new(&endpoint, names("e", 0..60)).await;
    it.after(Duration::from_secs(600)).await;
    let list = format!("{}/attempts?event_id=old", endpoint.replace("/v1", "/console"));
    let mut owner = Browser::of(&it, "acme", true).await;
    let page = owner.get(&list).await.text;
    assert!(page.contains("<bdi>Marta Gil</bdi>"), "{page}");
    let page = staff(&it).await.get(&list).await.text;
    assert!(page.contains("<code>old</code>") && !page.contains("Marta"), "{page}");
    assert_eq!(it.delete("/v1/workspaces/acme/contacts/7/data").await.status, 200);
    assert!(!owner.get(&list).await.text.contains("Marta"));
}

async fn the_log_is_listed_in_pages_with_the_newest_event_first(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    assert!(staff(&it).await.get(EVENTS).await.text.contains("No events yet."));
    it.deliver_new(&endpoint, names("e", 0..20)).await;
    it.after(DAY).await.deliver_new(&endpoint, names("e", 20..30)).await;
    let mut browser = staff(&it).await;
    let first = browser.get(EVENTS).await.text;
    let second = browser.get(&link(&first, "Older events").unwrap()).await.text;
    let expected: Vec<_> = names("e", 0..30).iter().rev().map(|id| format!("{id} Delivered")).collect();
    assert_eq!([rows(&first), rows(&second)].concat(), expected);
    assert_eq!(link(&second, "Older events"), None);
    assert_eq!(browser.get(&format!("{EVENTS}?cursor=x")).await.status, 422);
}

async fn without_its_storage_a_search_has_what_the_store_has_and_says_so(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.append_for(&endpoint, 0, "waits", Some("marta"), "{}").await;
    it.after(Duration::from_secs(600)).await.set_away(true);
    let mut browser = staff(&it).await;
    let page = browser.get(&format!("{EVENTS}?query=marta")).await.text;
    assert!(rows(&page) == ["waits Waiting"] && page.contains("events may be missing"), "{page}");
    let page = browser.get(&format!("{EVENTS}/waits")).await.text;
    assert!(page.contains("This event is the next one.") && page.contains("events may be missing"), "{page}");
    assert_eq!(browser.get(&format!("{EVENTS}/unknown")).await.status, 503);
}

async fn right_after_a_burst_the_body_is_there_and_a_replay_is_counted_and_shown(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.deliver_new(&endpoint, names("e", 0..120)).await;
    it.pass(Duration::from_secs(25));
    let path = endpoint.replace("/v1", "/console");
    let mut browser = Browser::of(&it, "acme", false).await;
    let page = browser.get(&format!("{path}/events/e-0")).await;
    assert!(page.text.contains("body of e-0") && !page.text.contains("no longer stored"), "{page:?}");
    let (replay, since) = (format!("{path}/replay"), ("since", "2026-01-01T00:00"));
    let question = browser.send_and_follow(&page, &replay, &[since]).await.text;
    assert!(question.contains("Resend 120 events?"), "{question}");
    let list = location(&browser.send(&page, &replay, &[since, ("confirmed", "1")]).await).to_owned();
    for path in [list, format!("{replay}/progress")] {
        let page = browser.get(&path).await.text;
        assert!(page.contains("Resending events: 0 of 120 delivered") && !page.contains("No dropped events"), "{page}");
    }
}

#[tokio::test]
async fn a_local_url_leads_to_the_command_that_forwards_events_if_payloads_are_kept() {
    let it = Archived::start(StoreKind::Memory).await;
    let mut browser = Browser::of(&it, "acme", false).await;
    let path = "/console/workspaces/acme/endpoints";
    let form = browser.get(&format!("{path}/new")).await;
    let mut check = async || {
        let checked = browser.send(&form, &format!("{path}/check"), &[("url", "localhost:3000/hook")]).await;
        checked.text.replace("&#39;", "'")
    };
    let command = "recadero listen --workspace 'acme' --forward 'http://localhost:3000/hook' --api-url \
                   'https://hooks.example' --api-token TOKEN";
    assert!(check().await.contains(command));
    assert_eq!(it.put("/v1/workspaces/acme", r#"{"plan": "advanced", "keep_payloads": false}"#).await.status, 200);
    assert!(check().await.contains("with a tunnel"));
}

async fn a_workspace_that_has_only_its_log_can_be_searched_and_deleted(kind: StoreKind) {
    const WORKSPACE: &str = "/v1/workspaces/unset";
    let it = Archived::start(kind).await;
    let model = lane(&it.endpoint().await, 0);
    let config = it.store.endpoint(&model.workspace, &model.endpoint).await.unwrap().unwrap().config;
    let endpoint = format!("{WORKSPACE}/endpoints/ep_1");
    let own = lane(&endpoint, 0);
    it.store.put_endpoint(&own.workspace, &own.endpoint, &config).await.unwrap();
    it.append(&endpoint, "e-1").await;
    it.delete(&endpoint).await;
    assert_eq!(it.get(WORKSPACE).await.status, 404);

    let found = staff(&it).await.get("/console/search?query=unset+e-1").await;
    assert_eq!(location(&found), "/console/workspaces/unset/events?query=e-1");
    assert_eq!(it.delete(WORKSPACE).await.status, 200);
    assert_eq!(it.all(&format!("{WORKSPACE}/events")).await.len(), 0);
    assert_eq!(it.delete(WORKSPACE).await.status, 404);
}
