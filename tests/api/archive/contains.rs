//! Searching the payloads of the event log, in the API and the console.

use serde_json::json;

use super::fixture::{Archived, DAY, EVENTS, HOUR, SECOND, ids, names};
use crate::console::{Browser, link};
use crate::pages::events::{EVENTS as PAGE, rows, staff};
use crate::service::{Service, StoreKind};

promises! {
    contains_matches_values_at_word_boundaries_ignoring_case,
    contains_never_matches_an_erased_payload,
    contains_needs_its_scope_and_is_audited_without_its_term,
    the_api_and_the_console_share_the_rate_limit_of_searches,
    the_search_field_tries_ids_first_and_then_bodies,
    the_search_field_finds_a_person_as_people_type_and_contains_stays_exact,
    the_search_field_says_why_it_has_not_searched_bodies,
    an_erasure_says_if_nothing_matched,
}

/// Two events about order 1234, one in a file and one in the journal, and two near misses.
async fn with_orders(kind: StoreKind) -> (Archived, String) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    for (event, contact, body) in [
        ("number", "ana", r#"{"order":{"id":1234}}"#),
        ("longer", "ana", r#"{"order":{"id":51234}}"#),
        ("key", "luis", r#"{"1234":"N\u00fa\u00f1ez"}"#),
        ("text", "luis", r#"{"refs":["Order-1234"],"friend":"ana"}"#),
    ] {
        it.after(DAY).await.append_for(&endpoint, 0, event, Some(contact), body).await;
        it.deliver(&endpoint).await;
    }
    it.pass(SECOND);
    (it, endpoint)
}

async fn found(it: &Archived, query: &str) -> String {
    ids(&it.all(&format!("{EVENTS}?contains={query}")).await).join(" ")
}

async fn contains_matches_values_at_word_boundaries_ignoring_case(kind: StoreKind) {
    let (it, _) = with_orders(kind).await;
    for (query, expected) in [
        ("1234", "text number"),
        ("1234&limit=1", "text number"),
        ("123", ""),
        ("ORDER", "text"),
        ("N%C3%9A%C3%91EZ", "key"),
        ("1234&contact_id=ana", "number"),
        ("1234&since=2026-01-03", "text"),
        ("1234&event_type=contact.created", ""),
    ] {
        assert_eq!(found(&it, query).await, expected, "{query}");
    }
    let page = it.get(&format!("{EVENTS}?contains=1234")).await.body;
    assert_eq!((page["data"][0].get("payload"), &page["searched_since"]), (None, &page["kept_since"]));
    let page = it.get(&format!("{EVENTS}?contains=1234&order=asc&payloads=true")).await.body;
    assert_eq!(page["data"][0]["payload"], json!({"order": {"id": 1234}}));
    for term in ["", "%20", &"x".repeat(257)] {
        let refused = it.get(&format!("{EVENTS}?contains={term}")).await.problem();
        assert_eq!(refused, "422 invalid_query contains: must have 1 to 256 characters");
    }
}

async fn contains_never_matches_an_erased_payload(kind: StoreKind) {
    let (it, _) = with_orders(kind).await;
    for (contact, left) in [("ana", "text"), ("luis", "")] {
        assert_eq!(it.delete(&format!("/v1/workspaces/acme/contacts/{contact}/data")).await.status, 200);
        assert_eq!(found(&it, "1234").await, left);
        assert_eq!(found(&it, &format!("1234&contact_id={contact}")).await, "");
    }
    let (it, _) = with_orders(kind).await;
    it.put("/v1/workspaces/acme", r#"{"plan": "advanced", "keep_payloads": false}"#).await;
    assert!(it.get(&format!("{EVENTS}?contains=1234")).await.text.contains("does not keep payloads"));
    it.put("/v1/workspaces/acme", r#"{"plan": "advanced", "keep_payloads": true}"#).await;
    assert_eq!(found(&it, "1234").await, "");
}

async fn contains_needs_its_scope_and_is_audited_without_its_term(kind: StoreKind) {
    let (it, _) = with_orders(kind).await;
    let reads = async || it.all("/v1/audit?workspace=acme&action=payload_read").await;
    let token = it.post("/v1/staff-tokens", r#"{"name":"Support"}"#).await.body;
    let refused = it.send_as(token["token"].as_str().unwrap(), "GET", &format!("{EVENTS}?contains=1234"), "").await;
    assert!(refused.problem().starts_with("403 forbidden this token lacks the scope payloads:read"), "{refused:?}");
    assert_eq!(rows(&staff(&it).await.get(&format!("{PAGE}?query=1234&in=bodies")).await.text), [""; 0]);
    let mut owner = Browser::of(&it, "acme", true).await;
    owner.get(&format!("{PAGE}?query=ana")).await;
    assert_eq!(reads().await.len(), 0);

    for _ in 0..3 {
        assert_eq!(found(&it, "zanzibar").await, "");
        owner.get(&format!("{PAGE}?query=zanzibar")).await;
    }
    assert_eq!(reads().await.len(), 2, "one for each reader, although nothing has matched");
    it.pass(HOUR);
    found(&it, "zanzibar").await;
    assert_eq!(reads().await.len(), 3);
    assert!(!format!("{:?}", (reads().await, it.seen.all(), it.seen.requests())).contains("zanzibar"));
}

async fn the_api_and_the_console_share_the_rate_limit_of_searches(kind: StoreKind) {
    let (it, _) = with_orders(kind).await;
    let path = format!("{EVENTS}?contains=1234");
    for _ in 0..60 {
        assert_eq!(it.get(&path).await.status, 200);
    }
    let refused = it.get(&path).await;
    assert!(
        refused.problem().starts_with("429 rate_limited") && refused.head.contains("retry-after: 1"),
        "{refused:?}"
    );
    for other in [EVENTS, "/v1/workspaces/other/events?contains=1234"] {
        assert_eq!(it.get(other).await.status, 200);
    }
    let mut browser = Browser::of(&it, "acme", true).await;
    let page = browser.get(&format!("{PAGE}?query=1234")).await.text;
    assert!(page.contains("too many searches") && !page.contains("No event was found."), "{page}");
    it.pass(SECOND);
    assert_eq!(rows(&browser.get(&link(&page, "Search the bodies for this text").unwrap()).await.text).len(), 2);
}

async fn the_search_field_tries_ids_first_and_then_bodies(kind: StoreKind) {
    let (it, endpoint) = with_orders(kind).await;
    let mut browser = Browser::of(&it, "acme", true).await;
    for (query, expected) in [
        ("query=1234", "text number"),
        ("query=ana", "longer number"),
        ("query=ana&in=bodies", "text"),
        ("query=1234&until=2026-01-05T01:00&offset=-60", "number"),
        ("query=1234&event_type=contact.created", ""),
        ("query=key&event_type=contact.created", ""),
        ("since=2026-01-04T00:00&event_type=message.sent", "text key"),
    ] {
        let page = browser.get(&format!("{PAGE}?{query}")).await.text;
        assert_eq!(rows(&page).join(" ").replace(" Delivered", ""), expected, "{query}");
        assert_eq!(page.contains("No event was found."), expected.is_empty(), "{query}");
    }
    let page = browser.get(&format!("{PAGE}?query=9&since=2026-01-03")).await.text;
    assert!(page.contains("back to <time datetime=\"2026-01-03T00:00:00"), "{page}");
    let page = browser.get(&format!("{PAGE}?query=9&since=2026-01-03&until=2026-01-02")).await.text;
    assert!(page.contains("must end after it begins") && !page.contains("We searched"), "{page}");

    it.deliver_new(&endpoint, names("e", 0..30)).await;
    let first = browser.get(&format!("{PAGE}?query=body+of")).await.text;
    let second = browser.get(&link(&first, "Older events").unwrap()).await.text;
    assert_eq!((rows(&first).len(), rows(&second).len()), (25, 5));
}

async fn the_search_field_finds_a_person_as_people_type_and_contains_stays_exact(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    for (event, body) in [
        ("filed", r#"{"contact":{"firstName":"José","lastName":"Núñez","phone":"+34600110001"}}"#),
        ("namesake", r#"{"contact":{"firstName":"Jose","lastName":"Gil"},"parts":[34,600,11,"00","01"]}"#),
        ("recent", r#"{"contact":{"firstName":"Jos\u00e9","lastName":"N\u00fa\u00f1ez","phone":"+34600110001"}}"#),
    ] {
        it.after(DAY).await.append_for(&endpoint, 0, event, Some("7"), body).await;
        it.deliver(&endpoint).await;
    }
    it.pass(SECOND);
    let mut browser = Browser::of(&it, "acme", true).await;
    for (typed, in_console, in_api) in [
        ("José Núñez", "recent filed", ""),
        ("Jose", "recent namesake filed", "namesake"),
        ("+34 600 11 00 01", "recent filed", "recent filed"),
        ("600-11-00-01", "recent filed", ""),
        ("José García", "", ""),
    ] {
        let text: String = url::form_urlencoded::byte_serialize(typed.as_bytes()).collect();
        let page = browser.get(&format!("{PAGE}?query={text}")).await.text;
        assert_eq!(rows(&page).join(" ").replace(" Delivered", ""), in_console, "{typed}");
        assert_eq!(found(&it, &text).await, in_api, "{typed}");
    }
}

async fn the_search_field_says_why_it_has_not_searched_bodies(kind: StoreKind) {
    let says = async |browser: &mut Browser, text: &str, reason: &str| {
        let page = browser.get(&format!("{PAGE}?query={text}")).await.text;
        assert!(rows(&page).is_empty() && page.contains(reason), "{reason}: {page}");
    };
    let plain = Service::start(kind).await;
    plain.endpoint().await;
    says(&mut Browser::of(&plain, "acme", true).await, "1234", "keeps no archive").await;
    let (mut it, _) = with_orders(kind).await;
    says(&mut staff(&it).await, "1234", "your access does not include them").await;
    it.after(HOUR).await.set_away(true);
    it.restart().await;
    let mut owner = Browser::of(&it, "acme", true).await;
    says(&mut owner, "1234", "they cannot be read at the moment").await;
    says(&mut owner, &"x".repeat(300), "more than 256 characters").await;
    it.put("/v1/workspaces/acme", r#"{"plan": "advanced", "keep_payloads": false}"#).await;
    says(&mut owner, "1234&lang=es", "este espacio de trabajo no los conserva").await;
}

async fn an_erasure_says_if_nothing_matched(kind: StoreKind) {
    const ERASE: &str = "/console/workspaces/acme/erase";
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.append_for(&endpoint, 0, "e", Some("order-7"), r#"{"contact":{"id":77,"name":"Marta"}}"#).await;
    it.deliver(&endpoint).await;
    it.after(8 * DAY).await;
    let mut browser = Browser::of(&it, "acme", false).await;
    let page = browser.get(&format!("{PAGE}/e")).await.text;
    assert!(page.contains("Marta") && !page.contains("<bdi>Marta"), "the body's contact is not the event's: {page}");
    let form = browser.get(ERASE).await;
    let mut erase =
        async |id| browser.send_and_follow(&form, ERASE, &[("contact_id", id), ("confirmed", "1")]).await.text;

    let receipt = erase("77").await;
    assert!(
        receipt.contains("Nothing matched") && receipt.contains("another ID") && !receipt.contains("data was erased")
    );
    let receipt = it.delete("/v1/workspaces/acme/contacts/77/data").await.body;
    assert!(receipt["note"].as_str().unwrap().starts_with("Nothing matched"), "{receipt}");
    assert_eq!(found(&it, "77").await, "e");

    let receipt = erase("order-7").await;
    assert!(receipt.contains("data was erased") && !receipt.contains("Nothing matched"), "only the archive had it");
    assert_eq!(found(&it, "77").await, "");
}

#[tokio::test]
async fn a_long_log_is_searched_in_steps_and_its_last_event_can_be_sent_again() {
    let it = Archived::start(StoreKind::Memory).await;
    let endpoint = it.endpoint().await;
    it.deliver_new(&endpoint, names("order", 1234..1235)).await;
    it.after(DAY).await.deliver_new(&endpoint, names("e", 10_000..30_010)).await;
    it.after(8 * DAY).await;
    let first = it.get(&format!("{EVENTS}?contains=1234")).await.body;
    assert_eq!(
        json!([first["data"], first["stopped_early"], first["searched_since"]]),
        json!([[], true, "2026-01-02T00:00:00.000Z"])
    );

    let mut browser = Browser::of(&it, "acme", false).await;
    let mut page = browser.get(&format!("{PAGE}?query=1234")).await;
    assert!(page.text.contains("hx-trigger=\"load\"") && !page.text.contains("No event was found."), "{page:?}");
    while let Some(next) = link(&page.text, "Look further back") {
        page = browser.get(&next).await;
    }
    assert_eq!(rows(&page.text), ["order-1234 Delivered"]);

    let replay = format!("{}/replay", endpoint.replace("/v1", "/console"));
    let question = browser.send_and_follow(&page, &replay, &[("contact_id", "of-e-30009")]).await.text;
    assert!(question.contains("Resend 1 event?") || question.contains("too many events to count"), "{question}");
}
