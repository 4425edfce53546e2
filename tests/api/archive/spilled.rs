//! What people see of a backlog that continues in the archive. No feed runs here, so it stays there.

use recadero_core::reporting::notice::WarningCause;
use recadero_core::settings::policy::Limits;
use recadero_core::store::outbox::LeasedNotice;
use serde_json::{Value, json};

use super::fixture::{Archived, DAY, SECOND, names};
use crate::console::{Browser, link};
use crate::service::StoreKind;

promises! {
    counts_lists_and_states_include_the_events_in_the_archive,
    a_single_resend_is_refused_and_the_pages_say_so_beforehand,
    a_handover_finds_its_event_in_the_archive,
    discarded_events_are_known_as_such_wherever_they_waited,
    the_queue_has_its_first_page_without_the_storage,
    a_retention_that_would_delete_waiting_events_is_refused_until_they_are_discarded,
    the_owner_is_reminded_and_warned_of_the_age_but_not_of_a_full_queue,
}

/// `old` was dropped. Of `e-0` to `e-79`, eleven are in the lane, some in a file, and the rest in the journal.
async fn spilled(kind: StoreKind) -> (Archived, String) {
    let it = Archived::with_limits(kind, Limits { backlog_events: 10, ..Limits::default() }).await;
    let endpoint = it.endpoint().await;
    it.drop_event(&endpoint, "old").await;
    for part in [0..40, 40..80] {
        it.after(SECOND).await;
        for event in names("e", part) {
            it.append(&endpoint, &event).await;
        }
    }
    (it, endpoint)
}

async fn page(it: &Archived, path: &str) -> String {
    Browser::of(it, "acme", false).await.get(&path.replace("/v1/", "/console/")).await.text
}

async fn backlog(it: &Archived, endpoint: &str) -> Value {
    let backlog = &it.get(endpoint).await.body["backlog"];
    json!([backlog["events"], backlog["archived"]])
}

async fn counts_lists_and_states_include_the_events_in_the_archive(kind: StoreKind) {
    let (it, endpoint) = spilled(kind).await;
    assert_eq!(backlog(&it, &endpoint).await, json!([80, 69]));
    let sequence = it.all(&format!("{endpoint}/sequence?after=1&limit=7")).await;
    let listed = Vec::from_iter(sequence.iter().map(|it| json!([it["event_id"], it["state"]])));
    assert_eq!(listed, Vec::from_iter(names("e", 0..80).iter().map(|id| json!([id, "waiting"]))));
    for event in ["e-20", "e-70"] {
        assert_eq!(it.get(&format!("{endpoint}/events/{event}")).await.body["state"], "waiting");
        assert!(page(&it, &format!("{endpoint}/events/{event}")).await.contains(">Waiting<"));
    }
    let shown = |text: String| Vec::from_iter((0..80).filter(|it| text.contains(&format!("/events/e-{it}\""))));
    let first = page(&it, &format!("{endpoint}/queue")).await;
    let second = page(&it, &link(&first, "Next").unwrap()).await;
    let first_again = page(&it, &link(&second, "Previous").unwrap()).await;
    assert_eq!([first, second, first_again].map(shown), [0..50, 50..80, 0..50].map(Vec::from_iter));
}

async fn a_single_resend_is_refused_and_the_pages_say_so_beforehand(kind: StoreKind) {
    let (it, endpoint) = spilled(kind).await;
    for (path, body) in
        [("dropped/old/resend", ""), ("events/old/resend", ""), ("replay", r#"{"archive": false, "filter": {}}"#)]
    {
        let refused = it.post(&format!("{endpoint}/{path}"), body).await;
        assert!(refused.status == 409 && refused.text.contains("waits in the archive"), "{refused:?}");
    }
    for path in ["dropped", "events/old"] {
        let text = page(&it, &format!("{endpoint}/{path}")).await;
        assert!(text.contains("when it has caught up") && !text.contains("/old/resend"), "{text}");
    }
    assert_eq!(it.post(&format!("{endpoint}/recover"), r#"{"since": "2020-01-01"}"#).await.body["resent"], 1);
    assert_eq!(it.get(&format!("{endpoint}/replay")).await.body["waiting"], 1, "its replay waits");
    assert_eq!(it.get(&endpoint).await.body["dropped"]["events"], 1);
}

async fn a_handover_finds_its_event_in_the_archive(kind: StoreKind) {
    let (it, endpoint) = spilled(kind).await;
    it.post(&format!("{endpoint}/disable"), "").await;
    let enabled = it.post(&format!("{endpoint}/enable"), r#"{"after": "e-49"}"#).await;
    assert_eq!(enabled.status, 200, "{enabled:?}");
    assert_eq!(backlog(&it, &endpoint).await, json!([30, 30]));
}

async fn discarded_events_are_known_as_such_wherever_they_waited(kind: StoreKind) {
    let (it, endpoint) = spilled(kind).await;
    it.post(&format!("{endpoint}/disable"), "").await;
    it.post(&format!("{endpoint}/enable"), r#"{"backlog": "discard"}"#).await;
    it.after(SECOND).await;
    let sequence = it.all(&format!("{endpoint}/sequence?after=1&limit=7")).await;
    assert_eq!(Vec::from_iter(sequence.iter().map(|it| &it["reason"])), ["discarded"; 80]);
    assert_eq!(it.get(&format!("{endpoint}/events/e-70")).await.body["reason"], "discarded");
    for (mut filter, matched) in [(json!({"exclude_discarded": true}), 1), (json!({"reason": "discarded"}), 80)] {
        filter["since"] = json!("2020-01-01");
        let request = json!({"archive": true, "dry_run": true, "filter": filter});
        let counted = it.post(&format!("{endpoint}/replay"), &request.to_string()).await;
        assert_eq!(counted.body["matched"], matched, "{counted:?}");
    }
}

async fn the_queue_has_its_first_page_without_the_storage(kind: StoreKind) {
    let (mut it, endpoint) = spilled(kind).await;
    it.restart().await;
    it.set_away(true);
    let text = page(&it, &format!("{endpoint}/queue")).await;
    assert!(text.contains("/events/e-10\"") && text.contains("We cannot read all of them"), "{text}");
}

async fn a_retention_that_would_delete_waiting_events_is_refused_until_they_are_discarded(kind: StoreKind) {
    let (it, endpoint) = spilled(kind).await;
    for change in [r#"{"keep_payloads": false}"#, r#"{"log_days": 1}"#] {
        let refused = it.patch("/v1/workspaces/acme", change).await;
        assert!(refused.status == 409 && refused.text.contains("would delete 69 events"), "{refused:?}");
    }
    it.post(&format!("{endpoint}/disable"), "").await;
    it.post(&format!("{endpoint}/enable"), r#"{"backlog": "discard"}"#).await;
    assert_eq!(backlog(&it, &endpoint).await, json!([0, 0]));
    assert_eq!(it.patch("/v1/workspaces/acme", r#"{"keep_payloads": false}"#).await.status, 200);
}

async fn the_owner_is_reminded_and_warned_of_the_age_but_not_of_a_full_queue(kind: StoreKind) {
    let (it, endpoint) = spilled(kind).await;
    it.post(&format!("{endpoint}/disable"), "").await;
    assert!(page(&it, &endpoint).await.contains("Each waits for up to 30 d"));
    let mut warnings = Vec::new();
    for day in 1..30 {
        it.after(DAY).await;
        for LeasedNotice { notice, .. } in it.store.lease_notices(it.partition(), 100).await.unwrap() {
            let is_known = warnings.iter().any(|(_, _, id)| *id == notice.id);
            if notice.count == Some(80) && !is_known {
                warnings.push((day, notice.cause.unwrap(), notice.id));
            }
        }
    }
    let mut expected = Vec::from_iter([3, 10, 17, 24].map(|day| (day, WarningCause::Waiting)));
    expected.push((29, WarningCause::Aging));
    assert_eq!(Vec::from_iter(warnings.into_iter().map(|(day, cause, _)| (day, cause))), expected);
}
