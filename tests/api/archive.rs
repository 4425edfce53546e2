//! The routes and pages with an archive. The store keeps next to no history here.

mod completeness;
mod contains;
mod costs;
mod damage;
mod event_log;
mod fixture;
mod following;
mod long_backlogs;
mod pages;
mod people;
mod privacy;
pub mod replays;
mod send_again;
mod spilled;
mod states;

use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::attempts::retry::AfterFailure;
use serde_json::{Value, json};

use self::fixture::{Archived, DAY, HOUR, SECOND, ids, names};
use crate::console::{Browser, link};
use crate::service::{Service, StoreKind};

promises! {
    an_old_event_is_found_with_its_payload_and_attempts_and_can_be_resent,
    pages_have_each_attempt_once_and_whole_wherever_it_is_kept,
    the_sequence_has_every_number_with_its_state,
    what_waits_for_the_archive_is_read_as_if_it_were_there,
    merged_files_have_what_their_parts_had_until_the_retention_ends,
    reach_says_from_when_up_to_when_and_what_is_missing,
    without_its_storage_the_log_says_that_it_is_incomplete,
    a_payload_in_the_store_is_resent_while_the_storage_is_silent,
    the_console_finds_an_event_by_its_id_and_by_its_day,
}

const FAILED: Outcome = Outcome::Failed(FailureReason::Status);

async fn an_old_event_is_found_with_its_payload_and_attempts_and_can_be_resent(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let (endpoint, other) = (it.endpoint().await, it.endpoint().await);
    it.append_body(&endpoint, "old", "{\n \"n\": 1.50 }").await;
    it.attempt(&endpoint, FAILED, AfterFailure::RetryAfter(HOUR)).await;
    it.pass(HOUR);
    it.deliver(&endpoint).await;
    it.deliver_new(&endpoint, names("later", 0..40)).await;
    it.after(8 * DAY).await;
    assert_eq!(it.stored_attempts(&endpoint).await, 0, "the store has forgotten it");

    let event = it.get(&format!("{endpoint}/events/old")).await;
    assert!(event.text.contains("\"payload\":{\n \"n\": 1.50 }"), "{event:?}");
    assert_eq!(event.body["received_at"], "2026-01-01T00:00:00.000Z");
    assert_eq!(event.body["headers"]["x-webhook-sequence"], "1");
    let attempts = event.body["attempts"].as_array().unwrap().iter();
    let attempts: Vec<_> = attempts.map(|it| json!([it["attempt"], it["status"], it["response_excerpt"]])).collect();
    assert_eq!(attempts, [json!([2, 200, "oh"]), json!([1, 500, "oh"])]);
    assert_eq!(it.get(&format!("{other}/events/old")).await.status, 404, "it was not routed there");
    assert_eq!(it.post(&format!("{other}/events/old/resend"), "").await.body["code"], "payload_gone");

    assert_eq!(it.post(&format!("{endpoint}/events/old/resend"), "").await.body, json!({"resent": 1}));
    it.post(&format!("{endpoint}/events/old/resend"), "").await;
    let resent = it.deliver_all(&endpoint).await;
    assert_eq!(resent, [("old".to_owned(), Some(1))], "one copy waits, however often it is asked for");
    let headers = &it.get(&format!("{endpoint}/events/old")).await.body["headers"];
    assert_eq!([&headers["x-webhook-sequence"], &headers["x-webhook-original-sequence"]], ["42", "1"]);
}

async fn pages_have_each_attempt_once_and_whole_wherever_it_is_kept(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.deliver_new(&endpoint, names("monday", 0..30)).await;
    it.drop_event(&endpoint, "refused").await;
    it.after(DAY).await.deliver_new(&endpoint, names("tuesday", 0..30)).await;
    it.after(DAY).await.deliver_new(&endpoint, names("not-archived", 0..2)).await;

    let mut expected =
        [names("monday", 0..30), vec!["refused".to_owned()], names("tuesday", 0..30), names("not-archived", 0..2)]
            .concat();
    expected.reverse();
    for limit in [1, 7, 63, 500] {
        let rows = it.all(&format!("{endpoint}/attempts?limit={limit}")).await;
        assert_eq!(ids(&rows), expected, "limit {limit}");
        assert!(rows.iter().all(|row| row["response_excerpt"] == "oh"), "no row is a summary");
    }
    let tuesday = it.all(&format!("{endpoint}/attempts?since=2026-01-02&until=2026-01-03&limit=8")).await;
    assert_eq!(ids(&tuesday), expected[2..32]);
    for filter in ["outcome=failed", "status=5xx", "event_id=refused"] {
        assert_eq!(ids(&it.all(&format!("{endpoint}/attempts?{filter}")).await), ["refused"], "{filter}");
    }
    let of_contact = it.all(&format!("{endpoint}/attempts?contact_id=of-monday-3")).await;
    assert_eq!(ids(&of_contact), ["monday-3"]);
}

async fn the_sequence_has_every_number_with_its_state(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.drop_event(&endpoint, "refused").await;
    it.deliver_new(&endpoint, names("old", 0..20)).await;
    it.after(8 * DAY).await.deliver_new(&endpoint, names("new", 0..2)).await;
    it.append(&endpoint, "waiting").await;
    for limit in [1, 5, 24, 100] {
        let entries = it.all(&format!("{endpoint}/sequence?limit={limit}")).await;
        let numbers: Vec<_> = entries.iter().map(|entry| entry["sequence"].as_u64().unwrap()).collect();
        assert_eq!(numbers, Vec::from_iter(1..=24), "limit {limit}");
        let states = [0, 1, 22, 23].map(|at| json!([entries[at]["state"], entries[at]["reason"]]));
        assert_eq!(
            Value::from(states.to_vec()),
            json!([["dropped", "retries"], ["delivered", null], ["delivered", null], ["waiting", null]])
        );
    }
    assert_eq!(it.get(&format!("{endpoint}/sequence?after=24")).await.body, json!({"data": [], "next_cursor": null}));
}

async fn what_waits_for_the_archive_is_read_as_if_it_were_there(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.deliver_new(&endpoint, names("e", 0..120)).await;
    it.append(&endpoint, "waiting").await;
    assert!(it.files().await.is_empty() && it.stored_attempts(&endpoint).await < 10);

    assert_eq!(it.get(&format!("{endpoint}/events/e-3")).await.body["payload"]["text"], "body of e-3");
    assert_eq!(it.all(&format!("{endpoint}/attempts")).await.len(), 120);
    assert_eq!(it.all(&format!("{endpoint}/sequence")).await.len(), 121);
    assert_eq!(ids(&it.all(&format!("{endpoint}/attempts?contact_id=of-e-35")).await), ["e-35"]);
    let dry_run = r#"{"archive": true, "dry_run": true, "filter": {"since": "2026-01-01"}}"#;
    assert_eq!(it.post(&format!("{endpoint}/replay"), dry_run).await.body["matched"], 120);
    assert_eq!(it.post(&format!("{endpoint}/events/e-3/resend"), "").await.status, 200);
    assert_eq!(it.deliver_all(&endpoint).await[1], ("e-3".to_owned(), Some(4)));
}

async fn merged_files_have_what_their_parts_had_until_the_retention_ends(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    for hour in 0..48 {
        it.deliver_new(&endpoint, names(&format!("h{hour}"), 0..2)).await;
        it.after(HOUR).await;
    }
    let before = it.all(&format!("{endpoint}/attempts")).await;
    assert_eq!((before.len(), it.files().await.len()), (96, 48));
    it.after(DAY).await.clean().await;
    assert_eq!(it.files().await.len(), 2, "one for each day");
    assert_eq!(it.all(&format!("{endpoint}/attempts")).await, before);

    // The first 25 hours are 30 days old.
    it.after(28 * DAY).await;
    assert_eq!(it.all(&format!("{endpoint}/attempts")).await, before[..46]);
    assert_eq!(it.get(&format!("{endpoint}/events/h24-0")).await.status, 404);
    assert_eq!(it.get(&format!("{endpoint}/events/h25-0")).await.status, 200);
}

async fn reach_says_from_when_up_to_when_and_what_is_missing(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    let reach = async || it.get(&format!("{endpoint}/attempts")).await.body["reach"].clone();
    assert_eq!(reach().await["complete_since"], Value::Null);
    it.deliver_new(&endpoint, names("first", 0..20)).await;
    it.after(DAY).await.deliver_new(&endpoint, names("lost", 0..20)).await;
    it.pass(HOUR);
    let (start, second_day) = ("2026-01-01T00:00:00.000Z", "2026-01-02T00:00:00.000Z");
    assert_eq!(reach().await["archive"], json!({"since": start, "until": second_day, "gap": null}));
    assert_eq!([&reach().await["complete_since"], &reach().await["oldest_at"]], [start, start]);

    assert_eq!(it.store.journal().unwrap().cut_journal(it.partition(), 0).await.unwrap(), 40);
    it.after(8 * DAY).await;
    assert_eq!(reach().await["archive"]["gap"], json!({"since": second_day, "until": second_day}));
    assert_eq!(reach().await["complete_since"], "2026-01-02T00:00:00.001Z");
    let page =
        Browser::of(&it, "acme", false).await.get(&format!("{}/attempts", endpoint.replace("/v1", "/console"))).await;
    assert!(page.text.contains("Some entries may be missing"), "{}", page.text);
}

async fn without_its_storage_the_log_says_that_it_is_incomplete(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.deliver_new(&endpoint, names("old", 0..3)).await;
    it.after(8 * DAY).await.deliver_new(&endpoint, names("new", 0..2)).await;
    it.append(&endpoint, "waiting").await;
    it.set_away(true);
    let page = it.get(&format!("{endpoint}/attempts")).await.body;
    assert_eq!(ids(page["data"].as_array().unwrap()), ["new-1", "new-0"]);
    assert_eq!(page["incomplete"], true);
    let next = format!("{endpoint}/attempts?cursor={}", page["next_cursor"].as_str().unwrap());
    for path in [&next, &format!("{endpoint}/events/old-0"), &format!("{endpoint}/sequence?limit=2")] {
        assert_eq!(it.get(path).await.status, 503, "{path}");
    }
    assert_eq!(it.get(&format!("{endpoint}/events/waiting")).await.status, 200);
    it.set_away(false);
    assert_eq!(ids(it.get(&next).await.body["data"].as_array().unwrap()), ["old-2", "old-1", "old-0"]);
}

async fn a_payload_in_the_store_is_resent_while_the_storage_is_silent(kind: StoreKind) {
    let mut it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.deliver_new(&endpoint, names("e", 0..1)).await;
    it.after(HOUR).await;
    it.restart().await;
    it.fall_silent();
    let path = format!("{endpoint}/events/e-0/resend");
    // The second time, the store has the payload of a copy.
    for _ in 0..2 {
        let resend = tokio::time::timeout(10 * SECOND, it.post(&path, "")).await;
        assert_eq!(resend.expect("the resend does not wait for the storage").body, json!({"resent": 1}));
        assert_eq!(it.deliver_all(&endpoint).await, [("e-0".to_owned(), Some(1))]);
    }
}

async fn the_console_finds_an_event_by_its_id_and_by_its_day(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.deliver_new(&endpoint, names("first", 0..3)).await;
    it.after(DAY).await.deliver_new(&endpoint, names("second", 0..3)).await;
    it.after(8 * DAY).await;
    let list = format!("{}/attempts", endpoint.replace("/v1", "/console"));
    let mut browser = Browser::of(&it, "acme", false).await;
    let shown = |page: &str| ["first-1", "first-2", "second-1"].map(|id| page.contains(&format!("/events/{id}")));
    assert_eq!(shown(&browser.get(&format!("{list}?event_id=first-1")).await.text), [true, false, false]);
    let day = browser.get(&format!("{list}?day=2026-01-02")).await.text;
    assert_eq!(shown(&day), [false, false, true]);
    assert!(day.contains("Resend events"));
    // In New York, that midnight was on the evening before.
    assert_eq!(shown(&browser.get(&format!("{list}?day=2025-12-31&offset=300")).await.text), [true, true, false]);
    let older = link(&browser.get(&list).await.text, "Look further back").unwrap();
    assert_eq!(shown(&browser.get(&older).await.text), [true, true, true]);
    let mut reader = Browser::of(&it, "acme", true).await;
    assert!(!reader.get(&format!("{list}?day=2026-01-02")).await.text.contains("Resend events"));
}

#[tokio::test]
async fn a_search_goes_straight_to_failures_and_contacts_and_otherwise_says_that_it_has_stopped() {
    let it = Archived::start(StoreKind::Memory).await;
    let endpoint = it.endpoint().await;
    it.drop_event(&endpoint, "refused").await;
    it.deliver_new(&endpoint, names("e", 0..20_010)).await;
    it.after(8 * DAY).await;
    let (attempts, events) = (format!("{endpoint}/attempts"), "/v1/workspaces/acme/events");
    for (path, expected) in [
        (format!("{attempts}?outcome=failed"), "refused"),
        (format!("{attempts}?status=500"), "refused"),
        (format!("{attempts}?contact_id=of-e-3"), "e-3"),
        (format!("{events}?contact_id=of-e-3"), "e-3"),
    ] {
        let page = it.get(&path).await.body;
        assert_eq!(
            (ids(page["data"].as_array().unwrap()), &page["next_cursor"]),
            (vec![expected], &Value::Null),
            "{path}"
        );
    }
    for list in [attempts.as_str(), events] {
        let path = format!("{list}?event_type=order.placed");
        let first = it.get(&path).await.body;
        assert_eq!([&first["data"], &first["stopped_early"]], [&json!([]), &json!(true)], "{list}");
        assert!(first["next_cursor"].is_string() && it.all(&path).await.is_empty(), "{list}");
    }

    // The console continues such a search for a while, and says "no match" only at its end.
    let mut browser = Browser::of(&it, "acme", true).await;
    let filter = format!("{}?event_type=order.placed&since=2026-01-01T00:00", attempts.replace("/v1", "/console"));
    let says = |page: &str| ["hx-trigger=\"load\"", "No attempts match"].map(|text| page.contains(text));
    let first = browser.get(&filter).await.text;
    assert_eq!(says(&first), [true, false], "{first}");
    assert_eq!(says(&browser.get(&link(&first, "Look further back").unwrap()).await.text), [false, true]);
    assert_eq!(says(&browser.get(&format!("{filter}&step=50")).await.text), [false, false]);
}

#[tokio::test]
async fn without_an_archive_nothing_mentions_one_and_a_replay_of_it_is_refused() {
    let service = Service::start(StoreKind::Memory).await;
    let endpoint = service.endpoint().await;
    assert_eq!(service.get(&format!("{endpoint}/attempts")).await.body["reach"]["archive"], Value::Null);
    assert_eq!(service.delete("/v1/workspaces/acme/contacts/7/data").await.body["archive_deadline"], Value::Null);
    let refused =
        service.post(&format!("{endpoint}/replay"), r#"{"archive": true, "filter": {"since": "2026-01-01"}}"#).await;
    assert!(refused.problem().starts_with("409 conflict archive: this installation has no archive"), "{refused:?}");
    for path in ["/v1/workspaces/acme/events", "/v1/workspaces/acme/events/e"] {
        let problem = service.get(path).await.problem();
        assert!(problem.starts_with("409 conflict ") && problem.contains("RECADERO_ARCHIVE_URL"), "{problem}");
    }
}
