//! What is erased, or was not to be kept, is hidden at once and leaves the files.

use std::time::Duration;

use recadero_core::process::clock::millis;
use recadero_core::store::journal::POSITIONS_PER_MS;
use serde_json::Value;

use super::fixture::{Archived, DAY, EVENTS, HOUR, SECOND, ids, names};
use crate::service::StoreKind;

promises! {
    an_erased_contact_is_hidden_at_once_and_then_leaves_every_block,
    records_that_wait_are_erased_before_they_reach_a_file,
    a_deleted_workspace_leaves_nothing_to_its_successor,
    what_a_workspace_does_not_keep_is_hidden_for_good,
}

const ERASE: &str = "/v1/workspaces/acme/contacts/of-ana-0/data";

async fn an_erased_contact_is_hidden_at_once_and_then_leaves_every_block(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.deliver_new(&endpoint, [names("ana", 0..1), names("bo", 0..1)].concat()).await;
    it.after(8 * DAY).await;
    let receipt = it.delete(ERASE).await;
    assert_eq!(receipt.body["archive_deadline"], "2026-01-16T00:00:00.000Z", "{receipt:?}");
    it.pass(Duration::from_secs(1));
    it.append_for(&endpoint, 0, "again", Some("of-ana-0"), r#"{"text":"she is back"}"#).await;
    it.deliver(&endpoint).await;

    let is_hidden = async || {
        let event = it.get(&format!("{endpoint}/events/ana-0")).await.body;
        assert_eq!(
            (&event["payload"], &event["attempts"][0]["response_excerpt"]),
            (&Value::Null, &"".into()),
            "{event}"
        );
        assert_eq!(it.post(&format!("{endpoint}/events/ana-0/resend"), "").await.body["code"], "payload_gone");
        assert_eq!(ids(&it.all(&format!("{endpoint}/attempts?contact_id=of-ana-0")).await), ["again"]);
        assert_eq!(it.get(&format!("{endpoint}/events/bo-0")).await.body["payload"]["text"], "body of bo-0");
        let export = it.export().await;
        assert!(!export.contains("body of ana") && export.contains("body of bo"), "{export}");
    };
    is_hidden().await;
    it.after(HOUR).await;
    assert!(it.has_text("body of ana").await, "only the pass changes files");
    is_hidden().await;
    it.clean().await;
    is_hidden().await;
    assert!(!it.has_text("body of ana").await && !it.has_text("of-ana-0").await);
    assert!(it.has_text("body of bo").await && it.has_text("she is back").await, "it covers only her earlier records");
}

async fn records_that_wait_are_erased_before_they_reach_a_file(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.deliver_new(&endpoint, [names("ana", 0..1), names("bo", 0..1)].concat()).await;
    assert_eq!(it.delete(ERASE).await.status, 200);
    it.after(HOUR).await;
    assert!(it.has_text("body of bo").await && !it.has_text("body of ana").await);
}

async fn a_deleted_workspace_leaves_nothing_to_its_successor(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.deliver_new(&endpoint, names("first", 0..3)).await;
    it.after(DAY).await;
    assert_eq!(it.delete("/v1/workspaces/acme").await.body["archive_deadline"], "2026-01-09T00:00:00.000Z");
    assert!(!it.export().await.contains("first-"));
    it.after(HOUR).await.put("/v1/workspaces/acme", r#"{"plan": "advanced"}"#).await;
    it.deliver_new(&it.endpoint().await, names("second", 0..1)).await;
    it.after(HOUR).await.clean().await;
    assert!(!it.has_text("first-").await && it.export().await.contains("body of second-0"));
}

async fn what_a_workspace_does_not_keep_is_hidden_for_good(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.deliver_new(&endpoint, names("old", 0..1)).await;
    it.after(3 * DAY).await.deliver_new(&endpoint, names("recent", 0..1)).await;
    it.after(HOUR)
        .await
        .put("/v1/workspaces/acme", r#"{"plan": "advanced", "keep_payloads": false, "log_days": 2}"#)
        .await;
    it.deliver_new(&endpoint, names("private", 0..1)).await;
    it.after(HOUR).await;
    assert!(!it.has_text("body of private").await, "it is never written");
    for settings in ["", r#"{"plan": "advanced"}"#] {
        if !settings.is_empty() {
            assert_eq!(it.put("/v1/workspaces/acme", settings).await.status, 200);
        }
        assert_eq!(ids(&it.all(&format!("{endpoint}/attempts")).await), ["private-0", "recent-0"]);
        assert!(!it.export().await.contains("body of"), "{settings}");
    }
    it.after(HOUR).await.clean().await;
    assert!(!it.has_text("body of").await && !it.has_text("old-0").await && it.has_text("recent-0").await);
}

#[tokio::test]
async fn the_next_owner_of_an_id_does_not_see_the_audit_log_of_the_previous_one() {
    let it = Archived::start(StoreKind::Memory).await;
    it.endpoint().await;
    it.delete("/v1/workspaces/acme").await;
    it.put("/v1/workspaces/acme", r#"{"plan": "advanced"}"#).await;
    let own = it.endpoint().await;
    let path = "/v1/audit?workspace=acme&action=endpoint_created";
    let page = it.send_as(&it.token("acme", true).await, "GET", path, "").await.body;
    assert!(own.ends_with(page["data"][0]["endpoint"].as_str().unwrap()) && page["data"][1].is_null(), "{page}");
    assert_eq!(it.all(path).await.len(), 2, "administrators see both");
}

/// Three files, of which the second has an erasure for the first. Like those of 0.3.0, they name no predecessor.
async fn with_unlinked_files() -> Archived {
    let it = Archived::start(StoreKind::Memory).await;
    let endpoint = it.endpoint().await;
    it.pass(SECOND);
    it.store.journal().unwrap().note_cleaned(it.partition(), millis(it.api.clock.unix())).await.unwrap();
    it.deliver_new(&endpoint, [names("ana", 0..1), names("bo", 0..1)].concat()).await;
    it.after(SECOND).await.delete(ERASE).await;
    it.pass(SECOND);
    it.after(SECOND).await.deliver_new(&endpoint, names("later", 0..1)).await;
    for (path, content) in it.after(SECOND).await.objects().await {
        let (folder, name) = path.rsplit_once('/').unwrap();
        let (_, rest) = name.split_once('-').unwrap();
        let oldest_ms: u64 = rest.split('-').nth(1).unwrap().parse().unwrap();
        it.delete_object(&path).await;
        it.put_object(&format!("{folder}/{:016x}-{rest}", oldest_ms * POSITIONS_PER_MS), content).await;
    }
    it
}

#[tokio::test]
async fn the_loss_of_an_earlier_release_s_file_with_the_last_erasure_shows_nothing_that_was_erased() {
    let it = with_unlinked_files().await;
    for (name, _) in it.objects().await.iter().filter(|(name, _)| name.contains("-sn")) {
        it.delete_object(name).await;
    }
    let page = it.get(EVENTS).await.body;
    assert!(ids(page["data"].as_array().unwrap()) == ["later-0"] && page["incomplete"] == true, "{page}");
    assert!(it.failures().pop().unwrap().contains("an erasure of workspace acme"));
    let (export, has_succeeded) = it.try_export().await;
    assert!(!has_succeeded && !export.contains("body of ana"), "{export}");

    it.delete(ERASE).await;
    assert_eq!(ids(&it.all(EVENTS).await), ["later-0", "bo-0"]);
}

#[tokio::test]
async fn the_erasures_in_an_earlier_release_s_files_do_not_wait_for_the_weekly_pass() {
    let it = with_unlinked_files().await;
    it.keep_house().await;
    assert!(!it.has_text("body of ana").await && it.has_text("body of bo").await);

    it.delete("/v1/workspaces/acme/contacts/of-bo-0/data").await;
    it.after(SECOND).await.keep_house().await;
    assert!(it.has_text("body of bo").await, "a new erasure causes no further pass");
}
