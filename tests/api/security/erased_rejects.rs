//! What a replay of rejected messages leaves out after many erasures, and after a long time.

use std::time::Duration;

use bytes::Bytes;
use recadero_core::events::event::RejectReason;
use recadero_core::events::message::{Message, Properties, Tag};
use recadero_core::messaging::publisher::Publisher;
use recadero_core::store::erasure_times::CONTACT_KEPT_FOR;
use serde_json::{Value, json};

use crate::pages::lists::sign_in_as_admin;
use crate::service::{Service, StoreKind};

promises! {
    a_thousand_erasures_leave_out_exactly_their_own_rejected_messages,
    a_rejected_message_stays_erased_when_its_contact_is_forgotten,
    a_rejected_message_without_a_time_is_older_than_every_erasure,
    a_flood_of_erasures_costs_only_its_own_workspace_its_rejected_messages,
    the_console_hides_an_erased_rejected_message_and_says_that_it_is_left_out,
}

const SECOND: Duration = Duration::from_secs(1);

fn message(workspace: &str, body: Value) -> Message {
    let headers = [("workspace_id".to_owned(), workspace.into())].into();
    let properties = Properties { headers, ..Properties::default() };
    let body = Bytes::from(body.to_string());
    Message { tag: Tag(0), routing_key: "order.lost".to_owned(), properties, body, redelivered: false }
}

fn about(workspace: &str, contact: u32) -> Message {
    message(workspace, json!({"contact": {"id": contact, "name": "Marta"}}))
}

async fn reject_without_time(service: &Service, message: Message) {
    service
        .broker
        .publish(vec![message.to_rejected(&RejectReason::UnknownEventType.with_detail("why"))])
        .await
        .unwrap();
}

async fn reject(service: &Service, mut message: Message) {
    message.note_rejection(service.api.clock.unix_ms());
    reject_without_time(service, message).await;
}

async fn erase(service: &Service, contact: u32) {
    assert_eq!(service.delete(&format!("/v1/workspaces/acme/contacts/{contact}/data")).await.status, 200);
}

/// For each rejected message, whether it is listed as erased.
async fn are_erased(service: &Service) -> Vec<bool> {
    let page = service.get("/v1/rejected").await.body;
    page["data"].as_array().unwrap().iter().map(|row| row["reason"] == "erased").collect()
}

async fn replay(service: &Service) -> Value {
    service.post("/v1/rejected/replay", "{}").await.body
}

async fn a_thousand_erasures_leave_out_exactly_their_own_rejected_messages(kind: StoreKind) {
    let service = Service::start(kind).await;
    for contact in 0..450 {
        reject(&service, about("acme", 3 * contact)).await;
        reject(&service, about("other", contact)).await;
    }
    for contact in 0..1_000 {
        erase(&service, contact).await;
    }
    assert_eq!(replay(&service).await, json!({"replayed": 566, "erased": 334, "left": 0}));
    assert_eq!((service.broker.depth().0, service.broker.rejected().len()), (566, 0));
}

async fn a_rejected_message_stays_erased_when_its_contact_is_forgotten(kind: StoreKind) {
    let service = Service::start(kind).await;
    for message in [about("acme", 1), about("acme", 2), message("acme", json!({})), about("other", 1)] {
        reject(&service, message).await;
    }
    erase(&service, 1).await;
    service.pass(SECOND);
    reject(&service, about("acme", 1)).await;
    service.pass(CONTACT_KEPT_FOR - 2 * SECOND);
    assert_eq!(are_erased(&service).await, [true, false, false, false, false]);
    service.pass(SECOND);
    assert_eq!(are_erased(&service).await, [true, true, false, false, false], "either contact may have been erased");
    service.pass(CONTACT_KEPT_FOR);
    assert_eq!(replay(&service).await, json!({"replayed": 3, "erased": 2, "left": 0}));
}

async fn a_rejected_message_without_a_time_is_older_than_every_erasure(kind: StoreKind) {
    let service = Service::start(kind).await;
    reject_without_time(&service, about("acme", 1)).await;
    reject_without_time(&service, about("acme", 2)).await;
    erase(&service, 1).await;
    assert_eq!(are_erased(&service).await, [true, false]);
}

async fn a_flood_of_erasures_costs_only_its_own_workspace_its_rejected_messages(kind: StoreKind) {
    let service = Service::start(kind).await;
    for message in [about("acme", 10_000), about("acme", 20_000), about("other", 10_000)] {
        reject(&service, message).await;
    }
    for _ in 0..10_000 {
        erase(&service, 1).await;
    }
    assert_eq!(are_erased(&service).await, [false; 3]);
    erase(&service, 10_000).await;
    assert_eq!(are_erased(&service).await, [true, true, false]);
}

async fn the_console_hides_an_erased_rejected_message_and_says_that_it_is_left_out(kind: StoreKind) {
    let service = Service::start(kind).await;
    reject(&service, about("acme", 1)).await;
    let mut admin = sign_in_as_admin(&service).await;
    assert!(admin.get("/console/rejected").await.text.contains("Marta"));
    erase(&service, 1).await;
    let listed = admin.get("/console/rejected").await;
    assert!(!listed.text.contains("Marta"));
    let page = admin.send_and_follow(&listed, "/console/rejected/replay", &[]).await.text;
    assert!(page.contains("1 event left out and discarded"), "{page}");
    assert_eq!(service.broker.depth().0, 0);
}
