//! Erasing the data of a contact.

use std::time::Duration;

use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::ids::WorkspaceId;
use recadero_core::settings::subscription::SkipReason;
use serde_json::{Value, json};

use crate::console::Browser;
use crate::service::{Service, StoreKind};

promises! {
    erasing_the_data_of_a_contact_returns_a_receipt,
    an_erasure_continues_at_its_cursor,
    the_console_asks_for_confirmation_before_it_erases_a_contact,
}

const PATH: &str = "/v1/workspaces/acme/contacts/marta%20m/data";

/// Appends an event of the contact `marta m`.
async fn append(service: &Service, endpoint: &str, event: &str) {
    service.append_for(endpoint, 0, event, Some("marta m"), r#"{"text":"from Marta"}"#).await;
}

async fn erasing_the_data_of_a_contact_returns_a_receipt(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    for event in ["delivered", "dropped", "waiting"] {
        append(&service, &endpoint, event).await;
    }
    service.append_body(&endpoint, "other", r#"{"text":"keep me"}"#).await;
    service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    service.attempt(&endpoint, Outcome::Failed(FailureReason::Status), AfterFailure::Drop).await;
    let replay = r#"{"filter":{"contact_id":"marta m","state":"dropped"}}"#;
    assert_eq!(service.post(&format!("{endpoint}/replay"), replay).await.body["state"], "running");

    let receipt = service.delete(PATH).await;
    let now = "2026-01-01T00:00:00.000Z";
    let expected = json!({
        "started_at": now, "ended_at": now, "waiting_events": 1, "payloads": 1, "dropped_events": 1, "attempts": 2,
        "matched": true, "next_cursor": null,
    });
    assert_eq!((receipt.status, receipt.body), (200, expected));
    assert_eq!(service.get(&format!("{endpoint}/replay")).await.body["state"], "done", "nothing is left to resend");
    assert_eq!(service.get(&endpoint).await.body["backlog"]["events"], 2);
    service.attempt(&endpoint, Outcome::Skipped(SkipReason::Erased), AfterFailure::Drop).await;
    service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;

    let rows = service.get(&format!("{endpoint}/attempts")).await.body;
    let row = |row: &Value| json!([row["event_id"], row["outcome"], row["reason"], row["response_excerpt"]]);
    assert_eq!(
        rows["data"].as_array().unwrap().iter().map(row).collect::<Vec<_>>(),
        [
            json!(["other", "delivered", null, "oh"]),
            json!(["waiting", "skipped", "erased", "oh"]),
            json!(["dropped", "failed", "status", ""]),
            json!(["delivered", "delivered", null, ""]),
        ]
    );
    let of_contact = service.get(&format!("{endpoint}/attempts?contact_id=marta%20m")).await.body;
    assert_eq!(of_contact["data"], json!([]));
    let mut browser = Browser::of(&service, "acme", false).await;
    let console = endpoint.replace("/v1/", "/console/");
    for event in ["delivered", "dropped", "waiting"] {
        let shown = service.get(&format!("{endpoint}/events/{event}")).await;
        assert_eq!((shown.status, &shown.body["payload"]), (200, &Value::Null), "{shown:?}");
        let resent = service.post(&format!("{endpoint}/events/{event}/resend"), "").await;
        assert!(resent.problem().starts_with("409 payload_gone "), "{resent:?}");
        let page = browser.get(&format!("{console}/events/{event}")).await;
        assert!(page.status == 200 && !page.text.contains("Marta"), "{page:?}");
    }
    assert!(browser.get(&format!("{console}/events/other")).await.text.contains("keep me"));
    assert!(browser.get(&format!("{console}/attempts")).await.text.contains("Skipped: data erased"));

    // Later events are delivered as usual.
    service.pass(Duration::from_secs(1));
    append(&service, &endpoint, "later").await;
    assert!(service.get(&format!("{endpoint}/events/later")).await.text.contains("from Marta"));
}

async fn an_erasure_continues_at_its_cursor(kind: StoreKind) {
    let service = Service::start(kind).await;
    for event in ["1", "2", "3"] {
        append(&service, &service.endpoint().await, event).await;
    }
    let first = service.layer().erase_contact(&WorkspaceId::trusted("acme"), "marta m", None, 2).await.unwrap();
    let cursor = first.next_cursor.expect("one endpoint is left");
    let second = service.delete(&format!("{PATH}?cursor={cursor}")).await;
    assert_eq!(
        (second.status, &second.body["waiting_events"], &second.body["next_cursor"]),
        (200, &json!(1), &Value::Null)
    );
    assert_eq!(service.delete(PATH).await.body["waiting_events"], 0);
    let matched = service.delete(&format!("{PATH}?cursor={cursor}")).await.body["matched"].take();
    assert_eq!(matched, true, "the cursor knows what the first request has found");
    for (query, field) in [("cursor=x", "cursor"), ("limit=1", "limit")] {
        let problem = service.delete(&format!("{PATH}?{query}")).await.problem();
        assert!(problem.starts_with(&format!("422 invalid_query {field}: ")), "{problem}");
    }
}

async fn the_console_asks_for_confirmation_before_it_erases_a_contact(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    append(&service, &endpoint, "waiting").await;
    let path = "/console/workspaces/acme/erase";
    let mut reader = Browser::of(&service, "acme", true).await;
    assert!(!reader.get("/console/workspaces/acme").await.text.contains(path));
    assert_eq!(reader.get(path).await.status, 403);

    let mut browser = Browser::of(&service, "acme", false).await;
    assert!(browser.get("/console/workspaces/acme").await.text.contains(path));
    let form = browser.get(path).await;
    let refused = browser.send(&form, path, &[("contact_id", " ")]).await;
    assert!(refused.status == 422 && refused.text.contains("Enter the ID of the contact."), "{refused:?}");
    let confirmation = browser.send_and_follow(&form, path, &[("contact_id", "marta m")]).await;
    for text in ["Erase the data of contact marta m?", "earlier events cannot be resent", "This cannot be undone."] {
        assert!(confirmation.text.contains(text), "{text}: {}", confirmation.text);
    }
    assert!(
        service.get(&format!("{endpoint}/events/waiting")).await.text.contains("from Marta"),
        "nothing is erased before the confirmation"
    );

    let confirmed = [("contact_id", "marta m"), ("confirmed", "1")];
    let receipt = browser.send_and_follow(&confirmation, path, &confirmed).await;
    for row in ["<dt>Erased at</dt><dd>2026-01-01 00:00:00 UTC</dd>", "<dt>Queued events</dt><dd>1</dd>"] {
        assert!(receipt.text.contains(row), "{row}: {}", receipt.text);
    }
    assert_eq!(service.get(&format!("{endpoint}/events/waiting")).await.status, 404);
    let audit = service.get("/v1/audit?workspace=acme&action=contact_erased").await.body;
    assert_eq!(audit["data"].as_array().unwrap().len(), 1, "the confirmation page leaves no entry: {audit}");
    let invalid = browser.send(&confirmation, &format!("{path}?cursor=x"), &confirmed).await;
    assert_eq!(invalid.status, 422, "{invalid:?}");
}
