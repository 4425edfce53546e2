//! The event catalogue in the API, the OpenAPI document and the console, and event types that only some plans include.

use std::net::SocketAddr;

use recadero_core::events::event_types::{Description, EventTypes, KNOWN_EVENT_TYPES, Translations};
use recadero_core::ids::EventType;
use serde_json::json;

use crate::ENDPOINTS;
use crate::console::Browser;
use crate::service::{HttpResponse, Service, StoreKind, TOKEN, send_request};

promises! {
    event_type_descriptions_appear_in_the_api_the_openapi_document_and_the_form,
    an_event_type_of_another_plan_is_refused_unless_the_endpoint_already_has_it,
}

/// Adds `order.refunded`, which only the plan `enterprise` includes. `comment.created` is deprecated.
fn event_types() -> EventTypes {
    let translations = |en: &str, es: &str| Translations { en: en.to_owned(), es: es.to_owned() };
    let refunded = Description {
        event_type: EventType::trusted("order.refunded"),
        names: translations("Order Refunded", "Pedido Reembolsado"),
        uses: translations("correct reports", "corregir informes"),
        sample: r#"{"total":12.5,"event_type":"order.refunded","event_id":"sample"}"#.to_owned(),
        schema: Some(
            json!({"properties": {"total": {"$ref": "#/$defs/money"}}, "$defs": {"money": {"type": "number"}}}),
        ),
        deprecated: false,
        plans: vec!["enterprise".to_owned()],
    };
    let comment = KNOWN_EVENT_TYPES.iter().find(|known| known.event_type == "comment.created").unwrap();
    let comment = Description { deprecated: true, ..Description::from(comment) };
    EventTypes::with_descriptions([EventType::trusted("order.placed")], [refunded, comment])
}

async fn call(address: SocketAddr, method: &str, path: &str, body: &str) -> HttpResponse {
    send_request(address, method, path, &format!("Authorization: Bearer {TOKEN}\r\n"), body).await
}

async fn event_type_descriptions_appear_in_the_api_the_openapi_document_and_the_form(kind: StoreKind) {
    let service = Service::start(kind).await;
    let address = service.replica(|api| api.event_types = event_types()).await;
    let listed = call(address, "GET", "/v1/event-types", "").await.body;
    let row = |name: &str| listed["data"].as_array().unwrap().iter().find(|row| row["event_type"] == name).unwrap();
    let refunded = json!({
        "event_type": "order.refunded",
        "names": {"en": "Order Refunded", "es": "Pedido Reembolsado"},
        "uses": {"en": "correct reports", "es": "corregir informes"},
        "sample": {"total": 12.5, "event_type": "order.refunded", "event_id": "sample"},
        "schema": {"properties": {"total": {"$ref": "#/$defs/money"}}, "$defs": {"money": {"type": "number"}}},
        "deprecated": false,
        "plans": ["enterprise"],
    });
    assert_eq!(row("order.refunded"), &refunded);
    assert_eq!((&row("comment.created")["deprecated"], &row("comment.created")["plans"]), (&json!(true), &json!(null)));
    assert_eq!((&row("order.placed")["sample"], &row("order.placed")["uses"]), (&json!(null), &json!(null)));

    let document = call(address, "GET", "/openapi.json", "").await.body;
    let webhooks = document["webhooks"].as_object().unwrap();
    assert_eq!(
        webhooks.len(),
        KNOWN_EVENT_TYPES.len() + 3,
        "with `order.refunded`, the batch, and the challenge that verifies URLs"
    );
    let challenge = &webhooks["endpoint.verification"]["post"]["requestBody"]["content"]["application/json"];
    assert_eq!(challenge["schema"]["required"], json!(["event_type", "event_id", "challenge"]));
    assert_eq!(webhooks["comment.created"]["post"]["deprecated"], true);
    let content = &webhooks["order.refunded"]["post"]["requestBody"]["content"]["application/json"];
    assert_eq!(
        (&content["example"], &content["schema"]["$ref"]),
        (&refunded["sample"], &json!("#/components/schemas/Event.order.refunded"),)
    );
    let reference = document.pointer("/components/schemas/Event.order.refunded/allOf/0/properties/total/$ref").unwrap();
    let money = document.pointer(reference.as_str().unwrap().strip_prefix('#').unwrap());
    assert_eq!(money, Some(&json!({"type": "number"})), "{reference}");

    let mut browser = Browser::of(&service, "acme", false).await;
    browser.address = address;
    let form = browser.get("/console/workspaces/acme/endpoints/new").await.text;
    let choice = |event_type: &str| {
        let input = form.split("<label").find(|label| label.contains(&format!("value=\"{event_type}\""))).unwrap();
        (input.contains(" disabled"), input.contains("Deprecated"), input.contains("Available on: enterprise."))
    };
    assert_eq!(choice("order.refunded"), (true, false, true));
    assert_eq!(choice("comment.created"), (false, true, false));
    assert_eq!(choice("message.sent"), (false, false, false));
    assert!(form.contains("Order Refunded") && form.contains("correct reports"), "{form}");
    service.put("/v1/workspaces/acme", r#"{"plan":"enterprise"}"#).await;
    let form = browser.get("/console/workspaces/acme/endpoints/new").await.text;
    assert!(!form.contains(" disabled") && !form.contains("Available on"), "{form}");
}

async fn an_event_type_of_another_plan_is_refused_unless_the_endpoint_already_has_it(kind: StoreKind) {
    let service = Service::start(kind).await;
    let address = service.replica(|api| api.event_types = event_types()).await;
    let refunds = r#"{"url":"https://r.example/","events":["message.sent","order.refunded"]}"#;
    let refused = call(address, "POST", ENDPOINTS, refunds).await.problem();
    let problem = "403 plan_required events: the workspace's plan, advanced, does not include order.refunded; \
                   these plans do: enterprise";
    assert_eq!(refused, problem);
    assert_eq!(service.get(ENDPOINTS).await.body["data"], json!([]));

    service.put("/v1/workspaces/acme", r#"{"plan":"enterprise"}"#).await;
    let created = call(address, "POST", ENDPOINTS, refunds).await;
    assert_eq!(created.status, 201, "{created:?}");
    service.put("/v1/workspaces/acme", r#"{"plan":"advanced"}"#).await;
    let path = format!("{ENDPOINTS}/{}", created.body["id"].as_str().unwrap());
    let patch = async |events: &str| call(address, "PATCH", &path, &format!("{{\"events\":{events}}}")).await;
    assert_eq!(patch(r#"["order.refunded","order.placed"]"#).await.status, 200, "the endpoint already has the type");
    assert_eq!(patch(r#"["order.placed"]"#).await.status, 200);
    assert_eq!(patch(r#"["order.refunded"]"#).await.problem(), problem);
    assert_eq!(patch(r#"["*"]"#).await.status, 200, "`*` means all types of the plan");
}
