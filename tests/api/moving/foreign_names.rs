//! Wildcards, ids with punctuation and a custom signature, in the API and the console.

use std::sync::Arc;

use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::credentials::custom_signature::CustomSignature;
use recadero_core::events::event_types::UnknownEventTypes;
use recadero_core::settings::policy::Policy;
use serde_json::json;

use crate::ENDPOINTS;
use crate::console::{Browser, location};
use crate::service::{Service, StoreKind, TOKEN};

promises! {
    a_wildcard_is_the_beginning_of_a_type_and_an_asterisk,
    the_console_shows_wildcards_and_its_form_keeps_them,
    a_workspace_id_with_punctuation_works_in_tokens_links_and_cookies,
    the_console_checks_a_custom_signature_and_hides_it_from_readers,
}

async fn a_wildcard_is_the_beginning_of_a_type_and_an_asterisk(kind: StoreKind) {
    let service = Service::start(kind).await;
    let create = async |events| {
        service.post(ENDPOINTS, &json!({"url": "https://r.example/", "events": events}).to_string()).await
    };
    let events = json!(["contact.*", "message.sent", "contact.tag.*"]);
    assert_eq!(create(events.clone()).await.body["events"], events);
    for invalid in ["contact*", "*.created", ".*", "contact.*.updated"] {
        let problem = create(json!([invalid])).await.problem();
        assert!(problem.starts_with("422 invalid_event_type events: ") && problem.contains("contact.*"), "{problem}");
    }
    assert!(create(json!(["*", "contact.*"])).await.problem().contains("list it alone"));
}

async fn the_console_shows_wildcards_and_its_form_keeps_them(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let page = endpoint.replacen("/v1", "/console", 1);
    let edit = format!("{page}/edit");
    let mut browser = Browser::of(&service, "acme", false).await;
    assert!(!browser.get(&edit).await.text.contains("other_events"), "nothing needs the field");
    service.patch(&endpoint, r#"{"events":["contact.*","order.*","message.sent"]}"#).await;
    for path in ["/console/workspaces/acme".to_owned(), format!("{page}/settings")] {
        assert!(browser.get(&path).await.text.contains("contact.*"), "{path}");
    }
    let save = async |browser: &mut Browser, selected: &str| {
        let form = browser.get(&edit).await;
        let value = |name: &str| form.text.split(&format!("name=\"{name}\" value=\"")).nth(1)?.split('"').next();
        let (key, others) = (value("key").unwrap(), value("other_events").unwrap_or_default());
        let fields = [("key", key), ("url", "https://r.example/"), ("events", selected), ("other_events", others)];
        location(&browser.send(&form, &edit, &fields).await);
        service.get(&endpoint).await.body["events"].take()
    };
    assert_eq!(save(&mut browser, "message.sent").await, json!(["contact.*", "order.*", "message.sent"]));
    browser.address =
        service.replica(|api| api.event_types = api.event_types.clone().with_unknown(UnknownEventTypes::Accept)).await;
    assert_eq!(save(&mut browser, "*").await, json!(["*", "contact.*", "order.*"]));
    let settings = browser.get(&format!("{page}/settings")).await.text;
    assert!(settings.contains("<li>All events") && settings.contains("<li>order.*"), "{settings}");
    browser.address = service.address;
    assert_eq!(save(&mut browser, "*").await, json!(["*", "contact.*", "order.*"]), "nothing was changed");
    service.patch(&endpoint, r#"{"events":["contact.*"]}"#).await;
    assert_eq!(save(&mut browser, "*").await, json!(["*"]), "without unknown types, `*` includes the wildcards");
}

async fn a_workspace_id_with_punctuation_works_in_tokens_links_and_cookies(kind: StoreKind) {
    const WORKSPACE: &str = "org:a|b+c@d=";
    const ENCODED: &str = "workspaces/org%3Aa%7Cb%2Bc%40d%3D";
    let service = Service::start(kind).await;
    assert_eq!(service.put(&format!("/v1/{ENCODED}"), r#"{"plan":"advanced"}"#).await.body["id"], WORKSPACE);
    let created =
        service.post(&format!("/v1/{ENCODED}/endpoints"), r#"{"url":"https://r.example/","events":["*"]}"#).await;
    let settings = format!("/console/{ENCODED}/endpoints/{}/settings", created.body["id"].as_str().unwrap());
    let token =
        service.post(&format!("/v1/workspaces/{WORKSPACE}/tokens"), &json!({"page": settings}).to_string()).await;
    let mut user = Browser::new(&service);
    let entry = token.body["console_url"].as_str().unwrap().trim_start_matches("https://hooks.example");
    assert_eq!(location(&user.get(entry).await), settings);
    assert_eq!(user.get(&settings).await.status, 200);
    assert_eq!(user.get("/console/workspaces/org:a").await.status, 403);

    let mut admin = Browser::new(&service);
    admin.post("/console/sign-in", &[("token", TOKEN)]).await;
    let found = admin.get("/console/search?query=org%3Aa%7Cb%2Bc%40d%3D").await;
    let page = admin.get(location(&found)).await;
    assert!(page.text.contains("r.example"), "{page:?}");
    location(&admin.send(&page, "/console/view", &[("workspace", WORKSPACE), ("as", "customer")]).await);
    assert_eq!([admin.get(&settings).await.status, admin.get("/console/workspaces/acme").await.status], [200, 403]);
}

async fn the_console_checks_a_custom_signature_and_hides_it_from_readers(kind: StoreKind) {
    let signature = CustomSignature::preset("github").map(Arc::new);
    let service = Service::with_policy(kind, Policy { signature, ..Policy::default() }).await;
    service.put("/v1/workspaces/acme", r#"{"plan":"advanced"}"#).await;
    let endpoint = service.endpoint().await;
    service.append_body(&endpoint, "a.b", "{}").await;
    service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    let event = format!("{endpoint}/events/a.b");
    let signature = service.get(&event).await.body["headers"]["x-hub-signature-256"].as_str().unwrap().to_owned();
    let reader = service.token("acme", true).await;
    assert_eq!(service.send_as(&reader, "GET", &event, "").await.body["headers"]["x-hub-signature-256"], "(hidden)");
    for read_only in [false, true] {
        let page = Browser::of(&service, "acme", read_only).await.get(&event.replacen("/v1", "/console", 1)).await;
        assert_eq!((page.status, page.text.contains(&signature)), (200, !read_only));
    }

    let path = format!("{}/signatures", endpoint.replacen("/v1", "/console", 1));
    let mut browser = Browser::of(&service, "acme", false).await;
    let page = browser.get(&path).await;
    assert!(page.text.contains("also signed in X-Hub-Signature-256"), "{page:?}");
    for (body, class) in [("{}", "good"), ("{ }", "bad")] {
        let fields = [("headers", &*format!("X-Hub-Signature-256: {signature}")), ("body", body)];
        let checked = browser.send(&page, &path, &fields).await.text;
        assert!(checked.contains(&format!("class=\"note {class}\"><code>X-Hub-Signature-256</code>")), "{checked}");
    }
    service.post(&format!("{endpoint}/rotate-secret"), "").await;
    let page = browser.get(&path).await.text;
    let signed_with =
        |header: &str| page.split(&format!("<dt><code>{header}</code></dt>")).nth(1)?.split("</dd>").next();
    assert_eq!(signed_with("X-Hub-Signature-256").unwrap(), signed_with("X-Webhook-Signature").unwrap());
}
