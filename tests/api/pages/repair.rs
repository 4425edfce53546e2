//! What an owner does to repair a webhook: testing it, and accepting the status of a receiver that works.

use recadero_core::attempts::attempt::AttemptResult;
use recadero_core::settings::policy::Policy;
use serde_json::{Value, json};

use crate::console::{Browser, link, location};
use crate::pages::outage::assert_shows;
use crate::service::{HttpResponse, Service, StoreKind};

promises!(
    a_disabled_webhook_is_tested_in_place_and_can_be_enabled_whatever_the_result,
    an_accepted_status_is_added_to_those_that_count,
    no_status_is_offered_if_the_operator_forbids_it,
    the_form_keeps_any_statuses_and_leaves_the_default_unset,
    cookies_of_other_sites_do_not_matter,
);

/// Presses *Test* on a page of a disabled endpoint, and returns the page that follows.
async fn test(service: &Service, browser: &mut Browser, endpoint: &str, page: &str, status: u16) -> HttpResponse {
    service.post(&format!("{endpoint}/disable"), "").await;
    *service.receivers.answer.lock().unwrap() = AttemptResult::Response { status, excerpt: String::new() };
    let path = endpoint.replace("/v1", "/console");
    let before = browser.get(&format!("{path}{page}")).await;
    let fields = ["event_type", "from"].map(|name| (name, value_of(&before, name)));
    let response = browser.send(&before, &format!("{path}/test"), &fields).await;
    assert_eq!(location(&response), format!("{path}{page}#test"));
    browser.get(&format!("{path}{page}")).await
}

fn value_of<'a>(page: &'a HttpResponse, field: &str) -> &'a str {
    page.text.split_once(&format!("name=\"{field}\" value=\"")).expect(field).1.split('"').next().unwrap()
}

async fn a_disabled_webhook_is_tested_in_place_and_can_be_enabled_whatever_the_result(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let failed = test(&service, &mut browser, &endpoint, "", 503).await.text;
    assert_shows(&failed, &["Test event failed after 12 ms: HTTP 503."]);
    assert!(link(&failed, "Enable").is_some() && !failed.contains("/accept"), "{failed}");
    assert_shows(&test(&service, &mut browser, &endpoint, "/enable", 200).await.text, &["Test event delivered"]);
    assert_eq!(service.get(&endpoint).await.body["status"], "disabled");

    service.patch(&endpoint, r#"{"url": "https://other.example/"}"#).await;
    let page = browser.get(&endpoint.replace("/v1", "/console")).await.text;
    assert!(!page.contains("Test event delivered"), "that was another server");
}

async fn an_accepted_status_is_added_to_those_that_count(kind: StoreKind) {
    let service = Service::start(kind).await;
    for (before, after) in [(Value::Null, json!([200, 204])), (json!([202, 302]), json!([202, 204, 302]))] {
        let endpoint = service.endpoint().await;
        service.patch(&endpoint, &json!({"success": before}).to_string()).await;
        let mut browser = Browser::of(&service, "acme", false).await;
        let page = test(&service, &mut browser, &endpoint, "", 204).await;
        assert_shows(&page.text, &[">Count 204 as delivered</button>"]);
        let action = format!("{}/accept", endpoint.replace("/v1", "/console"));
        for _ in 0..2 {
            location(&browser.send(&page, &action, &[("status", value_of(&page, "status"))]).await);
        }
        assert_eq!(service.get(&endpoint).await.body["success"], after);
        assert_shows(&test(&service, &mut browser, &endpoint, "", 204).await.text, &["Test event delivered"]);
    }
}

async fn no_status_is_offered_if_the_operator_forbids_it(kind: StoreKind) {
    let service = Service::with_policy(kind, Policy { endpoint_success: false, ..Policy::default() }).await;
    service.put("/v1/workspaces/acme", r#"{"plan": "advanced"}"#).await;
    let endpoint = service.endpoint().await;
    let path = endpoint.replace("/v1", "/console");
    let mut browser = Browser::of(&service, "acme", false).await;
    let page = test(&service, &mut browser, &endpoint, "", 204).await;
    assert!(page.text.contains("Make it answer 200.") && !page.text.contains("/accept"), "{page:?}");
    assert_eq!(browser.send(&page, &format!("{path}/accept"), &[("status", "204")]).await.status, 422);
    assert!(!browser.get(&format!("{path}/edit")).await.text.contains("name=\"success\""));
}

async fn the_form_keeps_any_statuses_and_leaves_the_default_unset(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let path = format!("{}/edit", endpoint.replace("/v1", "/console"));
    let mut browser = Browser::of(&service, "acme", false).await;
    let mut save = async |typed: Option<&str>| {
        let form = browser.get(&path).await;
        let [key, shown] = ["key", "success"].map(|name| value_of(&form, name));
        let fields =
            [("key", key), ("url", "https://r.example/"), ("events", "*"), ("success", typed.unwrap_or(shown))];
        (browser.send(&form, &path, &fields).await.status, service.get(&endpoint).await.body["success"].take())
    };
    for rule in [Value::Null, json!("200"), json!("2xx"), json!([204]), json!([200, 302])] {
        service.patch(&endpoint, &json!({"success": rule}).to_string()).await;
        assert_eq!(save(None).await, (303, rule));
    }
    assert_eq!(save(Some(" 200,204 ")).await, (303, json!([200, 204])));
    assert_eq!(save(Some("ok")).await, (422, json!([200, 204])));
    assert_eq!(save(Some("")).await, (303, Value::Null));
}

async fn cookies_of_other_sites_do_not_matter(kind: StoreKind) {
    let service = Service::start(kind).await;
    service.endpoint().await;
    let session = Browser::of(&service, "acme", false).await.cookie("__Host-recadero_session").to_owned();
    for other in ["city=Bogotá", "flag", "share=100%; bytes=%FF", "json={\"a\": \"b;c\"}"] {
        let mut browser = Browser::new(&service);
        browser.headers = format!("cookie: {other}; __Host-recadero_session={session}\r\n");
        assert_eq!(browser.get("/console/workspaces/acme").await.status, 200, "{other}");
    }
}
