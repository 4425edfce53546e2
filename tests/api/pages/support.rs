//! The platform's support finds a customer by what a ticket contains, and sees names in its tables.

use serde_json::json;

use crate::console::{Browser, link, location};
use crate::service::{Service, StoreKind, TOKEN};

promises! {
    support_finds_a_customer_by_name_address_and_description,
    a_search_with_many_results_can_be_continued,
    an_event_is_found_although_a_name_contains_its_id,
    tables_show_the_names_of_workspaces_and_webhooks,
}

const SHOP: &str = "<a href=\"/console/workspaces/w-7\"><bdi>Ferretería Núñez &#60;i&#62;</bdi></a>";

async fn admin(service: &Service) -> Browser {
    let mut admin = Browser::new(service);
    admin.post("/console/sign-in", &[("token", TOKEN)]).await;
    admin
}

/// Creates a customer, and returns the path of its endpoint in the API.
async fn create_shop(service: &Service) -> String {
    let workspace = json!({"plan": "advanced", "name": "Ferretería Núñez <i>", "notify": ["Ana@correo.example"]});
    service.put("/v1/workspaces/w-7", &workspace.to_string()).await;
    let endpoint = json!({"url": "https://r.example/", "events": ["*"], "description": "Envíos del almacén"});
    let created = service.post("/v1/workspaces/w-7/endpoints", &endpoint.to_string()).await;
    format!("/v1/workspaces/w-7/endpoints/{}", created.body["id"].as_str().unwrap())
}

async fn support_finds_a_customer_by_name_address_and_description(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (endpoint, mut admin) = (create_shop(&service).await, admin(&service).await);
    for page in ["search", "workspaces"] {
        for query in ["ferreteria+NUNEZ", "N%C3%BA%C3%B1ez", "+ana%40correo.example", "W-7"] {
            let found = admin.get(&format!("/console/{page}?query={query}")).await.text;
            assert!(found.contains(SHOP) && found.contains("Ana@correo.example"), "{page} {query}: {found}");
            assert!(!found.contains("/workspaces/acme"), "{page} {query}: {found}");
        }
    }
    assert_eq!(
        location(&admin.get("/console/search?query=envios+del+ALMACEN").await),
        endpoint.replace("/v1", "/console")
    );
    service.endpoint().await;
    assert!(
        admin.get("/console/search?query=r.example").await.text.contains(SHOP),
        "a webhook has its customer's name"
    );
}

async fn a_search_with_many_results_can_be_continued(kind: StoreKind) {
    let service = Service::start(kind).await;
    for number in 0..30 {
        service.put(&format!("/v1/workspaces/w-{number}"), r#"{"plan": "advanced", "name": "Panadería"}"#).await;
    }
    let mut admin = admin(&service).await;
    let first = admin.get("/console/search?query=panaderia").await.text;
    let second = admin.get(&link(&first, "Search further").unwrap()).await.text;
    assert_eq!([&first, &second].map(|page| page.matches("<bdi>Panadería</bdi>").count()), [25, 5]);
    assert_eq!(link(&second, "Search further"), None);
}

async fn an_event_is_found_although_a_name_contains_its_id(kind: StoreKind) {
    let service = Service::start(kind).await;
    create_shop(&service).await;
    service.append(&service.endpoint().await, "ana").await;
    let page = admin(&service).await.get("/console/search?query=ana").await.text;
    assert!(page.contains("/events/ana\"") && page.contains(SHOP), "{page}");
}

async fn tables_show_the_names_of_workspaces_and_webhooks(kind: StoreKind) {
    let service = Service::start(kind).await;
    service.post(&format!("{}/disable", create_shop(&service).await), "").await;
    let mut admin = admin(&service).await;
    let page = admin.get("/console/trouble").await.text;
    assert_eq!(page.matches(SHOP).count(), 2, "next to the webhook, and among the workspaces: {page}");
    let page = admin.get("/console/workspaces/w-7/audit").await.text;
    assert!(page.contains("Envíos del almacén") && !page.contains("<code>ep_"), "{page}");
}
