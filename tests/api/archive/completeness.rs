//! An answer has all that was recorded, or says that it may not (contract, *When records cannot be read*).

use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::ids::{Partition, WorkspaceId};
use recadero_core::process::clock::millis;
use recadero_core::settings::policy::Limits;
use serde_json::{Value, json};

use super::fixture::{Archived, DAY, EVENTS, HOUR, SECOND, ids, names};
use super::following::Follower;
use crate::console::Browser;
use crate::service::{PARTITIONS, StoreKind};

promises! {
    lost_events_are_not_archived_after_the_retention_or_without_payloads,
    a_failure_below_a_break_in_the_log_may_have_been_followed_by_a_delivery,
    lost_events_that_are_older_than_the_retention_are_not_called_archived,
    without_the_storage_an_event_has_the_attempts_of_the_store,
    a_gap_that_the_store_covers_is_not_missing_but_an_earlier_one_is,
    a_process_with_an_outdated_copy_keeps_the_cursor_and_shows_nothing_that_was_erased,
    records_in_the_store_are_served_without_the_storage_after_an_erasure_and_a_neighbour_s_cut,
    a_neighbour_s_large_events_leave_a_workspace_s_log_whole,
    a_deliverer_without_the_newest_file_writes_only_if_no_other_one_does,
    a_sequence_is_incomplete_if_only_waiting_events_follow_a_lost_number,
    a_sequence_is_incomplete_if_its_highest_number_may_be_lost,
    a_sequence_is_incomplete_if_a_lost_number_has_ended_before_a_lower_one,
    attempts_are_incomplete_where_a_gap_may_have_had_some,
    an_event_is_incomplete_if_a_gap_may_have_had_its_attempts,
    pages_from_the_newest_files_leave_out_no_attempt_and_no_number,
}

/// An endpoint with the events `h0-0` to `h3-0`, each in the file of its hour.
async fn with_four_files(kind: StoreKind) -> (Archived, String) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    for hour in 0..4 {
        it.deliver_new(&endpoint, names(&format!("h{hour}"), 0..1)).await;
        it.after(HOUR).await;
    }
    (it, endpoint)
}

/// Another workspace of the same partition, and its endpoint.
async fn neighbour(it: &Archived) -> (WorkspaceId, String) {
    let mut workspaces = (0..).map(|number| WorkspaceId::trusted(format!("neighbour-{number}")));
    let workspace = workspaces.find(|workspace| Partition::of(workspace, PARTITIONS) == it.partition()).unwrap();
    let path = format!("/v1/workspaces/{workspace}");
    it.put(&path, r#"{"plan": "advanced"}"#).await;
    let created = it.post(&format!("{path}/endpoints"), r#"{"url": "https://r.example/", "events": ["*"]}"#).await;
    (workspace, format!("{path}/endpoints/{}", created.body["id"].as_str().unwrap()))
}

async fn a_process_with_an_outdated_copy_keeps_the_cursor_and_shows_nothing_that_was_erased(kind: StoreKind) {
    let (mut it, endpoint) = with_four_files(kind).await;
    let outdated = it.snapshot();
    let mut follower = Follower::default();
    follower.page(&it, 2).await;
    it.deliver_new(&endpoint, names("moved", 0..1)).await;
    it.delete("/v1/workspaces/acme/contacts/of-h0-0/data").await;
    it.after(HOUR).await.deliver_new(&endpoint, names("in-journal", 0..1)).await;
    let current = it.snapshot();

    it.restart_with_storage(outdated).await;
    let cursor = follower.cursor.clone();
    let page = follower.page(&it, 50).await;
    assert_eq!((&page["incomplete"], &page["gaps"], &follower.cursor), (&json!(true), &Value::Null, &cursor));
    for id in ["h0-0", "moved-0"] {
        assert_eq!(it.get(&format!("{EVENTS}/{id}")).await.status, 503, "{id}");
    }
    it.restart_with_storage(current).await;
    assert_eq!(follower.page(&it, 50).await["incomplete"], Value::Null);
    assert_eq!(follower.seen, ["h0-0", "h1-0", "h2-0", "h3-0", "moved-0", "in-journal-0"]);
}

#[tokio::test]
async fn a_deleted_file_is_a_gap_that_outlasts_merges_until_the_file_is_restored() {
    let (mut it, _) = with_four_files(StoreKind::Memory).await;
    let (name, content) = it.objects().await.remove(2);
    it.delete_object(&name).await;
    for files in [3, 1] {
        assert_eq!(it.objects().await.len(), files);
        let page = Follower::default().page(&it, 50).await;
        assert_eq!(ids(page["data"].as_array().unwrap()), ["h0-0", "h1-0", "h3-0"]);
        assert_eq!(page["gaps"], json!([{"since": "2026-01-01T01:00:00.000Z", "until": "2026-01-01T02:00:00.000Z"}]));
        it.after(DAY).await.keep_house().await;
    }
    it.put_object(&name, content).await;
    it.restart().await;
    for files in [2, 1] {
        assert_eq!(it.objects().await.len(), files);
        let page = it.get(EVENTS).await.body;
        assert_eq!((page["data"].as_array().unwrap().len(), &page["incomplete"]), (4, &Value::Null));
        it.keep_house().await;
    }
}

#[tokio::test]
async fn a_lost_file_hides_what_its_erasures_may_cover_until_the_operator_accepts_the_loss() {
    let (mut it, _) = with_four_files(StoreKind::Memory).await;
    it.delete("/v1/workspaces/acme/contacts/of-h0-0/data").await;
    let (name, _) = it.objects().await.remove(2);
    it.delete_object(&name).await;
    // The erasure has read the file for its receipt.
    it.restart().await;
    assert_eq!(ids(&it.all(EVENTS).await), ["h3-0"]);

    assert!(!it.try_export().await.1);

    let failure = it.failures().pop().unwrap();
    it.put_object(failure.split_once("create the empty file ").unwrap().1, Vec::new()).await;
    for _ in 0..2 {
        it.restart().await;
        let page = it.get(EVENTS).await.body;
        assert_eq!(ids(page["data"].as_array().unwrap()), ["h3-0", "h1-0"]);
        assert!(page["gaps"].is_array(), "{page}");
        assert!(it.export().await.contains("Gap {"));
        let unknown = it.get(&format!("{EVENTS}/h2-0")).await.problem();
        assert!(unknown.starts_with("404 ") && unknown.contains("gaps"), "{unknown}");
        it.after(DAY).await.keep_house().await;
        assert_eq!(it.failures(), [""; 0]);
    }
}

#[tokio::test]
async fn a_longer_retention_does_not_claim_the_days_that_have_expired() {
    let (mut it, endpoint) = with_four_files(StoreKind::Memory).await;
    let mut follower = Follower::default();
    follower.page(&it, 1).await;
    it.restart_with_retention(2 * DAY).await;
    it.after(3 * DAY).await.keep_house().await;
    it.deliver_new(&endpoint, names("new", 0..1)).await;
    it.restart_with_retention(30 * DAY).await;

    let kept_since = "2026-01-01T03:00:00.001Z";
    let page = follower.page(it.after(HOUR).await, 50).await;
    assert_eq!(follower.seen, ["h0-0", "new-0"]);
    assert_eq!(page["gaps"], json!([{"since": "2026-01-01T00:00:00.000Z", "until": kept_since}]));
    assert_eq!([&page["kept_since"], &page["cursor_expired"]], [&json!(kept_since), &json!(true)]);
    assert_eq!(it.get(EVENTS).await.body["incomplete"], Value::Null);
    assert_eq!(it.get(&format!("{endpoint}/attempts")).await.body["reach"]["archive"]["since"], kept_since);
    let dry_run = r#"{"archive": true, "dry_run": true, "filter": {"since": "2026-01-01"}}"#;
    assert!(it.post(&format!("{endpoint}/replay"), dry_run).await.body["gaps"].is_array());
    assert_eq!(it.failures(), [""; 0]);
}

async fn records_in_the_store_are_served_without_the_storage_after_an_erasure_and_a_neighbour_s_cut(kind: StoreKind) {
    let (mut it, endpoint) = with_four_files(kind).await;
    let (workspace, of_neighbour) = neighbour(&it).await;
    let mut follower = Follower::default();
    follower.catch_up(&it).await;
    it.restart().await;
    it.set_away(true);
    it.deliver_new(&endpoint, names("new", 0..2)).await;
    it.append(&of_neighbour, "cut").await;
    it.pass(SECOND);
    assert_eq!(it.delete("/v1/workspaces/acme/contacts/of-new-0/data").await.status, 200);
    assert_eq!(it.store.journal().unwrap().cut_journal_of(&workspace, 0).await.unwrap(), 1);

    assert_eq!(follower.page(&it, 50).await["incomplete"], Value::Null);
    assert_eq!(follower.seen[4..], ["new-1"]);
    assert_eq!(ids(it.get(EVENTS).await.body["data"].as_array().unwrap()), ["new-1"]);
    assert_eq!(it.get(&format!("{EVENTS}/new-1")).await.status, 200);

    it.deliver_new(&endpoint, names("lost", 0..1)).await;
    it.store.journal().unwrap().cut_journal(it.partition(), 0).await.unwrap();
    it.pass(SECOND);
    it.deliver_new(&endpoint, names("last", 0..1)).await;
    assert!(follower.page(&it, 50).await["gaps"].is_array());
    assert_eq!(follower.seen[5..], ["last-0"]);
}

async fn a_neighbour_s_large_events_leave_a_workspace_s_log_whole(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let (workspace, of_neighbour) = neighbour(&it).await;
    for id in names("large", 0..400) {
        it.append_body(&of_neighbour, &id, &format!(r#"{{"text":"{}"}}"#, "x".repeat(200_000))).await;
    }
    it.deliver_new(&it.endpoint().await, names("e", 0..1)).await;
    assert_eq!(it.get(&format!("/v1/workspaces/{workspace}/events")).await.body["incomplete"], true);
    let page = it.get(EVENTS).await.body;
    assert_eq!((ids(page["data"].as_array().unwrap()), &page["incomplete"]), (vec!["e-0"], &Value::Null));
    assert_eq!(it.get(&format!("{EVENTS}/e-0")).await.status, 200);
}

#[tokio::test]
async fn the_cursor_of_another_workspace_is_refused() {
    let it = Archived::start(StoreKind::Memory).await;
    let mut follower = Follower::default();
    follower.catch_up(&it).await;
    let refused = it.get(&format!("/v1/workspaces/other/events?order=asc&cursor={}", follower.cursor)).await;
    assert!(refused.problem().starts_with("422 invalid_query "), "{refused:?}");
}

#[tokio::test]
async fn an_event_without_a_payload_is_served_although_an_earlier_file_is_missing() {
    let (it, endpoint) = with_four_files(StoreKind::Memory).await;
    it.delete_object(&it.objects().await[1].0).await;
    it.put("/v1/workspaces/acme", r#"{"plan": "advanced", "keep_payloads": false}"#).await;
    let event = it.after(8 * DAY).await.get(&format!("{endpoint}/events/h3-0")).await;
    assert_eq!((event.status, &event.body["incomplete"]), (200, &Value::Null), "{event:?}");
}

#[tokio::test]
async fn a_sequence_that_lacks_a_number_in_a_gap_is_incomplete() {
    let (it, endpoint) = with_four_files(StoreKind::Memory).await;
    it.deliver_new(&endpoint, names("lost", 0..1)).await;
    it.store.journal().unwrap().cut_journal(it.partition(), 0).await.unwrap();
    it.after(HOUR).await.deliver_new(&endpoint, names("later", 0..1)).await;
    it.after(8 * DAY).await;
    assert_eq!(it.get(&format!("{endpoint}/sequence")).await.body["incomplete"], true);
    assert_eq!(it.get(&format!("{endpoint}/sequence?limit=2")).await.body["incomplete"], Value::Null);
}

async fn a_sequence_is_incomplete_if_only_waiting_events_follow_a_lost_number(kind: StoreKind) {
    let (it, endpoint) = with_four_files(kind).await;
    it.deliver_new(&endpoint, names("lost", 0..1)).await;
    it.store.journal().unwrap().cut_journal(it.partition(), 0).await.unwrap();
    it.after(8 * DAY).await;
    it.append(&endpoint, "waiting").await;
    for query in ["", "limit=5", "after=4", "after=4&limit=1"] {
        assert_eq!(it.get(&format!("{endpoint}/sequence?{query}")).await.body["incomplete"], true, "{query}");
    }
    for query in ["limit=4", "after=5", "after=6"] {
        assert_eq!(it.get(&format!("{endpoint}/sequence?{query}")).await.body["incomplete"], Value::Null, "{query}");
    }
}

async fn a_sequence_is_incomplete_if_its_highest_number_may_be_lost(kind: StoreKind) {
    let (it, endpoint) = with_four_files(kind).await;
    it.deliver_new(&endpoint, names("lost", 0..1)).await;
    it.store.journal().unwrap().cut_journal(it.partition(), 0).await.unwrap();
    it.after(8 * DAY).await;
    for query in ["", "after=4"] {
        assert_eq!(it.get(&format!("{endpoint}/sequence?{query}")).await.body["incomplete"], true, "{query}");
    }
    let newer = it.endpoint().await;
    assert_eq!(it.get(&format!("{newer}/sequence")).await.body, json!({"data": [], "next_cursor": null}));
}

async fn a_sequence_is_incomplete_if_a_lost_number_has_ended_before_a_lower_one(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let body = r#"{"url": "https://r.example/", "events": ["*"], "lanes": 2}"#;
    let created = it.post("/v1/workspaces/acme/endpoints", body).await;
    let endpoint = format!("/v1/workspaces/acme/endpoints/{}", created.body["id"].as_str().unwrap());
    it.append_to(&endpoint, 0, "slow", "{}").await;
    it.after(HOUR).await.append_to(&endpoint, 1, "lost", "{}").await;
    it.attempt_in(&endpoint, 1, Outcome::Delivered, AfterFailure::Drop).await;
    it.store.journal().unwrap().cut_journal(it.partition(), 0).await.unwrap();
    it.after(HOUR).await.attempt_in(&endpoint, 0, Outcome::Delivered, AfterFailure::Drop).await;
    it.after(8 * DAY).await;
    let page = it.get(&format!("{endpoint}/sequence")).await.body;
    assert_eq!((page["data"].as_array().unwrap().len(), &page["incomplete"]), (1, &json!(true)), "{page}");
}

async fn an_event_is_incomplete_if_a_gap_may_have_had_its_attempts(kind: StoreKind) {
    let (it, endpoint) = with_four_files(kind).await;
    it.deliver_new(&endpoint, names("lost", 0..1)).await;
    it.store.journal().unwrap().cut_journal(it.partition(), 0).await.unwrap();
    it.after(HOUR).await.deliver_new(&endpoint, names("later", 0..1)).await;
    let event = async |id: &str| it.get(&format!("{endpoint}/events/{id}")).await.body;
    assert_eq!(event("h3-0").await["incomplete"], Value::Null, "the store still has all rows");
    it.after(8 * DAY).await;
    assert_eq!(event("h3-0").await["incomplete"], true);
    assert_eq!(event("later-0").await["incomplete"], Value::Null);
    let unknown = event("unknown").await;
    assert!(unknown["detail"].as_str().unwrap().contains("gaps between 2026-01-01T04:00"), "{unknown}");
}

async fn attempts_are_incomplete_where_a_gap_may_have_had_some(kind: StoreKind) {
    let (it, endpoint) = with_four_files(kind).await;
    it.deliver_new(&endpoint, names("lost", 0..1)).await;
    it.store.journal().unwrap().cut_journal(it.partition(), 0).await.unwrap();
    let is_incomplete =
        async |query: &str| it.get(&format!("{endpoint}/attempts?{query}")).await.body["incomplete"] == true;
    assert!(!is_incomplete("").await, "the store still has the row");
    it.after(8 * DAY).await;
    assert!(is_incomplete("").await, "the newest row is lost");

    it.deliver_new(&endpoint, names("later", 0..3)).await;
    it.after(8 * DAY).await;
    for query in ["", "outcome=failed", "event_id=lost-0"] {
        assert!(is_incomplete(query).await, "{query}");
    }
    for query in ["limit=2", "since=2026-01-02", "until=2026-01-01T03:30:00Z"] {
        assert!(!is_incomplete(query).await, "{query}");
    }
    let younger = it.endpoint().await;
    assert_eq!(it.get(&format!("{younger}/attempts")).await.body["incomplete"], Value::Null);
}

#[tokio::test]
async fn reach_claims_neither_a_missing_file_nor_files_that_cannot_be_listed() {
    let (mut it, endpoint) = with_four_files(StoreKind::Memory).await;
    it.delete_object(&it.objects().await[2].0).await;
    it.after(8 * DAY).await.deliver_new(&endpoint, names("new", 0..2)).await;
    let path = format!("{endpoint}/attempts?limit=1");
    let reach = it.get(&path).await.body["reach"].clone();
    assert_eq!(reach["archive"]["gap"]["until"], "2026-01-01T02:00:00.000Z");
    assert_eq!(reach["complete_since"], "2026-01-01T02:00:00.001Z");
    it.restart().await;
    it.set_away(true);
    assert_eq!(it.get(&path).await.body["reach"]["complete_since"], "2026-01-09T04:00:00.000Z");
}

async fn a_deliverer_without_the_newest_file_writes_only_if_no_other_one_does(kind: StoreKind) {
    let (mut it, endpoint) = with_four_files(kind).await;
    let outdated = it.snapshot();
    it.deliver_new(&endpoint, names("moved", 0..1)).await;
    it.after(SECOND).await.deliver_new(&endpoint, names("next", 0..1)).await;
    it.restart_with_storage(outdated).await;

    // After 80 seconds, any other deliverer would write the journal.
    it.after(90 * SECOND).await.after(10 * SECOND).await;
    assert!(!it.has_text("next-0").await);
    assert!(it.failures().pop().unwrap().contains("correct RECADERO_ARCHIVE_URL"));
    assert!(it.archive.clean(&|_| {}).await.is_err(), "cleaning a copy does not clean the archive");
    assert!(it.after(SECOND).await.has_text("next-0").await);
}

#[tokio::test]
async fn an_export_with_an_empty_store_fails_for_a_missing_file_but_not_for_an_expired_one() {
    let (mut it, _) = with_four_files(StoreKind::Memory).await;
    it.deliver_new(&it.endpoint().await, names("h4", 0..1)).await;
    let files = it.after(SECOND).await.objects().await;
    it.restart_with_retention(3 * HOUR).await;
    it.keep_house().await;
    assert!(!it.has_text("h1-0").await);

    let mut rescue = Archived::start(StoreKind::Memory).await;
    rescue.delete("/v1/workspaces/acme").await;
    rescue.pass(DAY);
    rescue.restart_with_storage(it.snapshot()).await;
    assert!(rescue.export().await.contains("h2-0"));
    rescue.delete_object(&files[3].0).await;
    assert!(!rescue.try_export().await.1);
}

async fn pages_from_the_newest_files_leave_out_no_attempt_and_no_number(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    let mut events = names("e", 0..16);
    for pair in events.chunks(2) {
        it.deliver_new(&endpoint, pair.to_vec()).await;
        it.after(SECOND).await;
    }
    it.after(8 * DAY).await;
    for after in 0..events.len() {
        assert_eq!(ids(&it.all(&format!("{endpoint}/sequence?after={after}")).await), &events[after..]);
    }
    events.reverse();
    for limit in [1, 3, 7, 8, 9] {
        assert_eq!(ids(&it.all(&format!("{endpoint}/attempts?limit={limit}")).await), events);
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn attempts_are_incomplete_only_for_a_gap_that_their_reach_shows() {
    let it = Archived::start(StoreKind::Redis).await;
    let endpoint = it.endpoint().await;
    it.after(HOUR).await.deliver_new(&endpoint, names("lost", 0..1)).await;
    it.store.journal().unwrap().cut_journal(it.partition(), 0).await.unwrap();
    it.after(8 * DAY).await;
    let says = async || {
        let page = it.get(&format!("{endpoint}/attempts")).await.body;
        (page["incomplete"] == true, page["reach"]["archive"]["gap"].is_object())
    };
    assert_eq!(says().await, (true, true));

    // Another archive begins.
    let mut redis = redis::Client::open(it.redis_url()).unwrap().get_connection().unwrap();
    redis::cmd("HSET").arg("t:meta").arg("archive_since_ms").arg(millis(it.api.clock.unix())).exec(&mut redis).unwrap();
    it.store.heartbeat(None).await.unwrap();
    assert_eq!(says().await, (false, false));
}

async fn lost_events_that_are_older_than_the_retention_are_not_called_archived(kind: StoreKind) {
    let limits = Limits { backlog_events: 1, backlog_age: 60 * DAY, dropped_events: 0, ..Limits::default() };
    let it = Archived::with_limits(kind, limits).await;
    let endpoint = it.endpoint().await;
    it.post(&format!("{endpoint}/disable"), "").await;
    it.append(&endpoint, "first").await;
    for (events, is_incomplete) in [(1, false), (2, true)] {
        it.after(22 * DAY).await.append(&endpoint, &format!("later-{events}")).await;
        let lost = it.get(&endpoint).await.body["lost"].take();
        let said = json!([lost["events"], lost["archived"], lost["archive_incomplete"]]);
        assert_eq!(said, json!([events, true, is_incomplete]));
        let page = Browser::of(&it, "acme", false).await.get(&endpoint.replace("/v1", "/console")).await.text;
        assert_eq!(page.contains("The history is incomplete"), is_incomplete, "{page}");
    }
}

async fn without_the_storage_an_event_has_the_attempts_of_the_store(kind: StoreKind) {
    // The store keeps only the last two payloads.
    let (mut it, endpoint) = with_four_files(kind).await;
    it.restart().await;
    it.set_away(true);
    let path = format!("{endpoint}/events/h1-0");
    let event = it.get(&path).await.body;
    let said = json!([event["state"], event["attempts"][0]["status"], event["payload"], event["incomplete"]]);
    assert_eq!(said, json!(["delivered", 200, null, true]), "{event}");

    // Nothing says that the payload is gone.
    assert_eq!(it.post(&format!("{path}/resend"), "").await.status, 503);
    let mut browser = Browser::of(&it, "acme", false).await;
    let path = path.replace("/v1", "/console");
    let page = browser.get(&path).await.text;
    assert!(page.contains("may be missing") && !page.contains("no longer stored"), "{page}");
    assert_eq!(browser.get(&format!("{path}/body")).await.status, 503);
}

async fn a_gap_that_the_store_covers_is_not_missing_but_an_earlier_one_is(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    for (name, pause) in [("old", 8 * DAY), ("new", HOUR)] {
        it.deliver_new(&endpoint, names(name, 0..1)).await;
        it.after(HOUR).await.deliver_new(&endpoint, names(name, 1..2)).await;
        it.store.journal().unwrap().cut_journal(it.partition(), 0).await.unwrap();
        it.after(pause).await;
    }
    let failed = format!("{endpoint}/attempts?outcome=failed");
    assert_eq!(it.get(&failed).await.body["incomplete"], true);
    assert_eq!(it.get(&format!("{failed}&since=2026-01-02")).await.body["incomplete"], Value::Null);
}

async fn lost_events_are_not_archived_after_the_retention_or_without_payloads(kind: StoreKind) {
    let it = Archived::with_room_for_one(kind).await;
    let endpoint = it.endpoint().await;
    it.append(&endpoint, "lost").await;
    it.append(&endpoint, "waiting").await;
    it.pass(2 * DAY);
    for (days, keeps_payloads, is_archived) in [(3, true, true), (3, false, false), (1, true, false)] {
        let settings = json!({"plan": "advanced", "log_days": days, "keep_payloads": keeps_payloads});
        assert_eq!(it.put("/v1/workspaces/acme", &settings.to_string()).await.status, 200);
        let lost = it.get(&endpoint).await.body["lost"].take();
        assert_eq!([&lost["archived"], &lost["archive_incomplete"]], [is_archived, false], "{settings}");
    }
}

async fn a_failure_below_a_break_in_the_log_may_have_been_followed_by_a_delivery(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    let list = format!("{}/attempts?outcome=failed", endpoint.replace("/v1", "/console"));
    let mut browser = Browser::of(&it, "acme", false).await;
    let mut is_called_dropped = async || {
        let page = browser.get(&list).await.text;
        let rows = page.split_once("<tbody").expect(&page).1.split("</table>").next().unwrap();
        assert!(rows.contains("recovered"), "{page}");
        rows.contains("Dropped")
    };
    it.drop_event(&endpoint, "recovered").await;
    assert!(is_called_dropped().await);
    assert_eq!(it.post(&format!("{endpoint}/dropped/recovered/resend"), "").await.status, 200);
    it.deliver(&endpoint).await;
    it.deliver_new(&endpoint, names("e", 0..70)).await;
    it.after(SECOND).await;
    assert!(!is_called_dropped().await);
}
