//! Replays of the archive.

use std::time::Duration;

use recadero::archive::Owner;
use recadero_core::ids::{LaneId, Partition};
use recadero_core::settings::policy::Limits;
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::fixture::{Archived, DAY, HOUR, names};
use crate::service::StoreKind;

promises! {
    a_day_is_resent_once_in_order_and_leaves_room_for_new_events,
    a_replay_reads_the_archive_only_when_asked_and_then_needs_a_start,
    filters_apply_and_what_waits_or_is_erased_is_left_out,
}

struct SoleOwner;

impl Owner for SoleOwner {
    fn owns(&self, _: Partition) -> bool {
        true
    }

    fn notify_ready(&self, _: Vec<LaneId>) {}
}

/// Runs a replay to its end, and delivers its events. The work is cut off again and again, wherever it stands.
async fn replay(it: &Archived, endpoint: &str, filter: Value, backlog_max: usize) -> Vec<(String, Option<u64>)> {
    let started = it.post(&format!("{endpoint}/replay"), &json!({"archive": true, "filter": filter}).to_string()).await;
    assert_eq!(started.body["state"], "running", "{started:?}");
    let mut delivered = Vec::new();
    for round in 1..400 {
        let never = CancellationToken::new();
        let _ = tokio::time::timeout(Duration::from_millis(3 * round), it.archive.run(Some(&SoleOwner), &never)).await;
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

async fn a_replay_reads_the_archive_only_when_asked_and_then_needs_a_start(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.deliver_new(&endpoint, names("old", 0..5)).await;
    it.after(8 * DAY).await;
    let path = format!("{endpoint}/replay");
    let plain = it.post(&path, r#"{"filter": {"since": "2026-01-01"}}"#).await.body;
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
    let stop = CancellationToken::new();
    let watch = async {
        while it.get(&format!("{endpoint}/replay")).await.body["state"] != "done" {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        stop.cancel();
    };
    tokio::join!(it.archive.run(Some(&SoleOwner), &stop), watch);
    let sent: Vec<_> = it.deliver_all(&endpoint).await.into_iter().map(|(id, _)| id).collect();
    assert_eq!(sent, ["waiting", "e-0", "e-2", "refused", "not-archived-0"]);
}
