//! Replays of the archive.

use std::time::Duration;

use recadero_core::settings::policy::Limits;
use serde_json::{Value, json};

use super::fixture::{Archived, DAY, EVENTS, HOUR, names};
use crate::service::{Service, StoreKind};

promises! {
    a_day_is_resent_once_in_order_and_leaves_room_for_new_events,
    a_replay_of_only_the_store_leaves_out_the_archive_and_one_of_only_the_archive_needs_a_start,
    filters_apply_and_what_waits_or_is_erased_is_left_out,
    an_endpoint_gets_what_it_has_missed_once_and_in_order,
    missed_events_are_those_that_fit_today_and_are_kept,
    missed_events_whose_copies_were_withdrawn_are_missed_again,
}

/// Runs a replay to its end, and delivers its events. The work is cut off again and again, wherever it stands.
async fn replay(it: &Archived, endpoint: &str, filter: Value, backlog_max: usize) -> Vec<(String, Option<u64>)> {
    run(it, endpoint, json!({"archive": true, "filter": filter}), backlog_max).await
}

pub async fn run(it: &Archived, endpoint: &str, request: Value, backlog_max: usize) -> Vec<(String, Option<u64>)> {
    let started = it.post(&format!("{endpoint}/replay"), &request.to_string()).await;
    assert_eq!(started.body["state"], "running", "{started:?}");
    let mut delivered = Vec::new();
    for round in 1..400 {
        it.while_replaying(tokio::time::sleep(Duration::from_millis(3 * round))).await;
        let is_done = it.get(&format!("{endpoint}/replay")).await.body["state"] == "done";
        let waiting = it.deliver_all(endpoint).await;
        assert!(waiting.len() <= backlog_max, "{} events waited", waiting.len());
        delivered.extend(waiting);
        if is_done {
            return delivered;
        }
    }
    panic!("the replay does not end")
}

/// Delivers the events of a running replay until it has ended, and returns their number. A large replay waits for that.
pub async fn deliver_replay(it: &Archived, endpoint: &str) -> usize {
    it.while_replaying(async {
        let mut delivered = 0;
        while it.get(&format!("{endpoint}/replay")).await.body["state"] == "running" {
            tokio::time::sleep(Duration::from_millis(20)).await;
            for _ in 0..it.get(endpoint).await.body["backlog"]["events"].as_u64().unwrap() {
                it.deliver(endpoint).await;
                delivered += 1;
            }
        }
        delivered
    })
    .await
}

/// Waits until the last replay of an endpoint has queued so many events.
pub async fn until_resent(it: &Service, endpoint: &str, events: u64) {
    let reached = async {
        while it.get(&format!("{endpoint}/replay")).await.body["resent"].as_u64() < Some(events) {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(30), reached).await.expect("the replay queues its events");
}

async fn a_day_is_resent_once_in_order_and_leaves_room_for_new_events(kind: StoreKind) {
    let it = Archived::with_limits(kind, Limits { backlog_events: 20, ..Limits::default() }).await;
    let endpoint = it.endpoint().await;
    it.deliver_new(&endpoint, names("monday", 0..5)).await;
    it.after(DAY).await.deliver_new(&endpoint, names("tuesday", 0..30)).await;
    it.after(HOUR).await.deliver_new(&endpoint, names("tuesday", 30..60)).await;
    it.after(DAY).await.deliver_new(&endpoint, names("wednesday", 0..5)).await;
    it.after(8 * DAY).await;
    let tuesday = json!({"since": "2026-01-02", "until": "2026-01-03"});
    let dry_run = json!({"archive": true, "dry_run": true, "filter": tuesday}).to_string();
    assert_eq!(it.post(&format!("{endpoint}/replay"), &dry_run).await.body["matched"], 60);

    let expected: Vec<_> = names("tuesday", 0..60).into_iter().zip((6..).map(Some)).collect();
    assert_eq!(replay(&it, &endpoint, tuesday, 10).await, expected);
    let done = it.get(&format!("{endpoint}/replay")).await.body;
    assert_eq!([&done["matched"], &done["resent"]], [60, 60]);
    it.after(HOUR).await;
    let again = replay(&it, &endpoint, json!({"since": "2026-01-02"}), 10).await;
    assert_eq!((again.len(), &again[..60]), (65, &expected[..]), "resent copies are not replayed");
}

async fn a_replay_of_only_the_store_leaves_out_the_archive_and_one_of_only_the_archive_needs_a_start(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.deliver_new(&endpoint, names("old", 0..5)).await;
    it.after(DAY).await;
    let path = format!("{endpoint}/replay");
    let plain = it.post(&path, r#"{"archive": false, "filter": {"since": "2026-01-01"}}"#).await.body;
    assert_eq!(plain["matched"], 2, "the payloads that the store keeps");
    let refused = it.post(&path, r#"{"archive": true}"#).await;
    assert!(refused.problem().starts_with("422 invalid_body filter.since: is missing"), "{refused:?}");
}

async fn filters_apply_and_what_waits_or_is_erased_is_left_out(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.deliver_new(&endpoint, names("e", 0..3)).await;
    it.drop_event(&endpoint, "refused").await;
    it.after(8 * DAY).await.delete("/v1/workspaces/acme/contacts/of-e-1/data").await;
    it.pass(HOUR);
    let ids =
        async |filter: Value| Vec::from_iter(replay(&it, &endpoint, filter, 99).await.into_iter().map(|(id, _)| id));
    assert_eq!(ids(json!({"since": "2026-01-01", "state": "dropped"})).await, ["refused"]);
    assert_eq!(ids(json!({"since": "2026-01-01", "contact_id": "of-e-2"})).await, ["e-2"]);
    assert_eq!(ids(json!({"since": "2026-01-01", "event_types": ["order.placed"]})).await, [""; 0]);
    it.deliver_new(&endpoint, names("not-archived", 0..1)).await;
    it.append(&endpoint, "waiting").await;
    it.post(&format!("{endpoint}/replay"), r#"{"archive": true, "filter": {"since": "2026-01-01"}}"#).await;
    it.while_replaying(until_resent(&it, &endpoint, 4)).await;
    let sent: Vec<_> = it.deliver_all(&endpoint).await.into_iter().map(|(id, _)| id).collect();
    assert_eq!(sent, ["waiting", "e-0", "e-2", "refused", "not-archived-0"]);
}

pub fn missed(is_dry_run: bool) -> Value {
    json!({"archive": true, "missed": true, "dry_run": is_dry_run, "filter": {"since": "2026-01-01"}})
}

async fn an_endpoint_gets_what_it_has_missed_once_and_in_order(kind: StoreKind) {
    let it = Archived::with_limits(kind, Limits { backlog_events: 20, ..Limits::default() }).await;
    let first = it.endpoint().await;
    it.deliver_new(&first, names("before", 0..25)).await;
    let endpoint = it.after(DAY).await.endpoint().await;
    it.append_to_all(&[&first, &endpoint], "for-both").await;
    it.deliver(&first).await;
    it.deliver(&endpoint).await;
    it.after(8 * DAY).await.deliver_new(&first, names("not-archived", 0..2)).await;
    let count =
        async || it.post(&format!("{endpoint}/replay"), &missed(true).to_string()).await.body["matched"].clone();
    assert_eq!(count().await, 27);

    let expected = [names("before", 0..25), names("not-archived", 0..2)].concat();
    let expected = Vec::from_iter(expected.into_iter().map(|id| (id, Some(0))));
    assert_eq!(run(&it, &endpoint, missed(false), 10).await, expected);
    for _ in 0..2 {
        assert_eq!(count().await, 0);
        assert_eq!(run(&it, &endpoint, missed(false), 0).await, []);
        let listed = it.all(&format!("{EVENTS}?contact_id=of-before-3")).await.remove(0);
        for event in [listed, it.get(&format!("{EVENTS}/before-3")).await.body] {
            let deliveries = event["deliveries"].as_array().unwrap();
            let late = deliveries.iter().find(|it| endpoint.ends_with(it["endpoint"].as_str().unwrap())).unwrap();
            assert_eq!(json!([deliveries.len(), late["sequence"], late["state"]]), json!([2, 5, "delivered"]));
        }
        it.after(DAY).await;
    }
    let again = replay(&it, &endpoint, json!({"since": "2026-01-01"}), 10).await;
    assert_eq!(again[1..], expected, "they count as routed to it");
    assert_eq!(it.all(EVENTS).await.len(), 28, "the log has each event once");
}

async fn missed_events_are_those_that_fit_today_and_are_kept(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let first = it.endpoint().await;
    it.deliver_new(&first, names("e", 0..4)).await;
    it.after(DAY).await.delete("/v1/workspaces/acme/contacts/of-e-1/data").await;
    it.pass(HOUR);
    let endpoint = it.endpoint().await;
    let sent_with = async |settings: Value| {
        assert_eq!(it.patch(&endpoint, &settings.to_string()).await.status, 200);
        Vec::from_iter(run(&it, &endpoint, missed(false), 9).await.into_iter().map(|(id, _)| id))
    };
    assert_eq!(sent_with(json!({"events": ["message.received"]})).await, [""; 0]);
    let conditions = json!({"message.sent": {"text": ["body of e-1", "body of e-2"]}});
    assert_eq!(sent_with(json!({"events": ["message.sent"], "conditions": conditions})).await, ["e-2"]);
    assert_eq!(sent_with(json!({"conditions": null})).await, ["e-0", "e-3"]);

    let path = format!("{}/replay", it.endpoint().await);
    it.put("/v1/workspaces/acme", r#"{"plan": "advanced", "keep_payloads": false}"#).await;
    assert_eq!(it.post(&path, &missed(true).to_string()).await.body["matched"], 0);
    for (request, field) in [
        (json!({"missed": true, "archive": false}), "missed"),
        (json!({"missed": true}), "filter.since"),
        (
            json!({"archive": true, "missed": true, "filter": {"since": "2026-01-01", "state": "dropped"}}),
            "filter.state",
        ),
    ] {
        let refused = it.post(&path, &request.to_string()).await;
        assert!(refused.problem().starts_with(&format!("422 invalid_body {field}: ")), "{refused:?}");
    }
}

async fn missed_events_whose_copies_were_withdrawn_are_missed_again(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let first = it.endpoint().await;
    it.deliver_new(&first, names("e", 0..9)).await;
    let endpoint = it.after(DAY).await.endpoint().await;
    let path = format!("{endpoint}/replay");
    it.post(&path, &missed(false).to_string()).await;
    it.while_replaying(until_resent(&it, &endpoint, 3)).await;
    it.deliver(&endpoint).await;
    it.post(&format!("{path}/cancel"), "").await;
    let shown = it.get(&endpoint).await.body;
    assert_eq!([&shown["backlog"]["events"], &shown["dropped"]["events"]], [0, 0]);

    it.pass(HOUR);
    assert_eq!(it.post(&path, &missed(true).to_string()).await.body["matched"], 8);
    let rest = Vec::from_iter(names("e", 1..9).into_iter().map(|id| (id, Some(0))));
    assert_eq!(run(&it, &endpoint, missed(false), 9).await, rest);
    it.pass(HOUR);
    assert_eq!(it.post(&path, &missed(true).to_string()).await.body["matched"], 0);
    assert_eq!(replay(&it, &endpoint, json!({"since": "2026-01-01"}), 9).await.len(), 9, "each is routed once");
}
