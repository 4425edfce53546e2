//! The pages that set a webhook up: its form, its settings, the check of signatures, and the help.

use std::time::Duration;

use recadero_core::attempts::attempt::{Outcome, SuccessRule};
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::settings::policy::Policy;
use recadero_core::store::condition_counts::{ConditionCounts, EndpointCounts};
use recadero_core::webhook::sign::Secret;
use serde_json::json;

use crate::ENDPOINTS;
use crate::console::{Browser, link, location};
use crate::service::{Service, StoreKind, TOKEN};

promises! {
    a_condition_under_an_event_that_is_not_selected_is_refused,
    the_settings_show_conditions_as_the_form_has_them,
    the_example_of_a_pattern_can_be_saved_for_every_event_type,
    events_that_conditions_exclude_are_counted_and_all_of_them_are_a_warning,
    the_form_sets_what_follows_the_last_attempt_and_says_its_price,
    the_signature_check_reads_headers_as_logs_and_tools_show_them,
    customers_get_help_for_receivers_and_administrators_the_api,
}

const NEW: &str = "/console/workspaces/acme/endpoints/new";

async fn a_condition_under_an_event_that_is_not_selected_is_refused(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let form = browser.get(NEW).await;
    let fields = |event| [("url", "https://r.example/"), ("events", event), ("condition/message.sent/channel", "sms")];
    let refused = browser.send(&form, NEW, &fields("contact.created")).await;
    let error =
        "<a href=\"#condition/message.sent/event\">New Outgoing Message</a>: This event has conditions but is not";
    assert!(refused.status == 422 && refused.text.contains(error), "{refused:?}");
    assert!(refused.text.contains("id=\"condition/message.sent/event\"") && refused.text.contains("value=\"sms\""));
    assert_eq!(service.get(ENDPOINTS).await.body["data"], json!([]));

    let edit = location(&browser.send(&form, NEW, &fields("message.sent")).await).replace("/created", "/edit");
    let unticked = [&fields("contact.created")[..], &[("key", "1")]].concat();
    let refused = browser.send(&form, &edit, &unticked).await;
    assert!(refused.status == 422 && refused.text.contains(error), "{refused:?}");
    assert_eq!(service.get(ENDPOINTS).await.body["data"][0]["events"], json!(["message.sent"]));
}

async fn the_settings_show_conditions_as_the_form_has_them(kind: StoreKind) {
    let service = Service::start(kind).await;
    let conditions = json!({
        "message.sent": {"channel": {"source": ["whatsapp", "sms"]}, "contact": {"id": [7]}},
        "contact.tag.updated": {"tag": ["<b>VIP</b>"], "action": ["add"]},
    });
    let endpoint = service.endpoint().await;
    service.patch(&endpoint, &json!({"events": ["message.sent"], "conditions": conditions}).to_string()).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let page = browser.get(&format!("{}/settings", endpoint.replace("/v1", "/console"))).await.text;
    for shown in [
        "Channel: <bdi>whatsapp, sms</bdi>",
        "<code>{&#34;contact&#34;:{&#34;id&#34;:[7]}}</code>",
        "Tag: <bdi>&#60;b&#62;VIP&#60;/b&#62;</bdi>",
        "Change: <bdi>Tag added</bdi>",
        "Contact Tag Updated <span class=\"state warn\">No effect",
        "Show secret",
        "Check a signature",
    ] {
        assert!(page.contains(shown), "{shown}: {page}");
    }
    assert_eq!(page.matches("No effect").count(), 1);
    assert!(!page.contains("&#34;channel&#34;"), "what has a field is not JSON: {page}");
}

async fn the_example_of_a_pattern_can_be_saved_for_every_event_type(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let form = browser.get(NEW).await;
    let example = form.text.split("Colombia: <code translate=\"no\">").nth(1).unwrap().split('<').next().unwrap();
    let example = example.replace("&#34;", "\"");
    let types = recadero_core::events::event_types::KNOWN_EVENT_TYPES;
    let names: Vec<_> = types.iter().map(|known| format!("condition/{}/pattern", known.event_type)).collect();
    let mut fields = vec![("url", "https://r.example/"), ("events", "*")];
    fields.extend(names.iter().map(|name| (name.as_str(), example.as_str())));
    let created = location(&browser.send(&form, NEW, &fields).await).to_owned();
    let page = browser.get(&created).await.text;
    assert!(page.contains("Send a test") && !page.contains("no known value"), "{page}");
    assert_eq!(service.get(ENDPOINTS).await.body["data"][0]["conditions"].as_object().unwrap().len(), types.len());
}

async fn events_that_conditions_exclude_are_counted_and_all_of_them_are_a_warning(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    service.patch(&path, r#"{"conditions": {"message.sent": {"channel": {"source": ["watsapp"]}}}}"#).await;
    let count = async |matched, excluded| {
        let (workspace, endpoint) =
            (WorkspaceId::trusted("acme"), EndpointId::trusted(path.rsplit('/').next().unwrap()));
        let counts = ConditionCounts { matched, excluded };
        service
            .store
            .count_conditions(&[EndpointCounts { workspace, endpoint, counts, excluded: Vec::new() }])
            .await
            .unwrap();
    };
    let pages = async || {
        let (mut browser, overview) = (Browser::of(&service, "acme", true).await, path.replace("/v1", "/console"));
        [browser.get(&overview).await.text, browser.get(&format!("{overview}/settings")).await.text]
    };
    let list = async || Browser::of(&service, "acme", true).await.get("/console/workspaces/acme").await.text;
    service.append(&path, "of-another-type").await;
    service.attempt(&path, Outcome::Delivered, AfterFailure::Drop).await;
    count(0, 5).await;
    service.pass(Duration::from_secs(3_600));
    count(0, 7).await;
    let hours = service.get(&format!("{path}/stats")).await.body;
    assert_eq!([21, 22, 23].map(|hour| hours["data"][hour]["excluded"].as_u64().unwrap()), [0, 5, 7]);
    for page in pages().await {
        assert!(page.contains("excluded every event that they apply to in the last 24 hours: 12 events."), "{page}");
        assert!(page.contains("class=\"state excluding\">Check conditions"), "{page}");
    }
    let page = list().await;
    assert!(page.contains("No event meets the conditions") && !page.contains("state healthy"), "{page}");

    count(3, 0).await;
    assert_eq!(service.get(&format!("{path}/stats")).await.body["data"][23]["matched"], 3);
    for page in pages().await {
        assert!(page.contains("Conditions excluded 12 of 15 events") && !page.contains("every event that"), "{page}");
    }
    assert!(list().await.contains("state healthy"));
    service.pass(Duration::from_secs(24 * 3_600));
    assert!(pages().await.iter().all(|page| !page.contains("Conditions excluded")));
}

async fn the_form_sets_what_follows_the_last_attempt_and_says_its_price(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let path = endpoint.replace("/v1", "/console");
    let (edit, mut browser) = (format!("{path}/edit"), Browser::of(&service, "acme", false).await);
    let price = "one bad event stops the webhook until you skip it";
    for (checked, chosen, rule, is_default) in
        [("", "", "drop", true), ("", "hold", "hold", false), ("hold", "drop", "drop", false)]
    {
        let form = browser.get(&edit).await;
        let selected = format!("name=\"on_exhausted\" value=\"{checked}\" checked");
        assert!(form.text.contains(&selected) && form.text.contains(price), "{selected}: {form:?}");
        let key = form.text.split("name=\"key\" value=\"").nth(1).unwrap().split('"').next().unwrap();
        let fields = [("key", key), ("url", "https://r.example/"), ("events", "*"), ("on_exhausted", chosen)];
        let settings = location(&browser.send(&form, &edit, &fields).await).to_owned();
        let saved = service.get(&endpoint).await.body;
        assert_eq!((&saved["on_exhausted"], &saved["on_exhausted_is_default"]), (&json!(rule), &json!(is_default)));
        assert_eq!(browser.get(&settings).await.text.contains(price), rule == "hold");
    }
    let form = browser.get(NEW).await;
    let fields = [("url", "https://r.example/"), ("events", "*"), ("on_exhausted", "hold")];
    let added = location(&browser.send(&form, NEW, &fields).await).replace("/console", "/v1").replace("/created", "");
    assert_eq!(service.get(&added).await.body["on_exhausted"], "hold");
}

async fn the_signature_check_reads_headers_as_logs_and_tools_show_them(kind: StoreKind) {
    let service = Service::start(kind).await;
    let created = service.post(ENDPOINTS, r#"{"url": "https://r.example/", "events": ["*"]}"#).await.body;
    let secret = Secret::parse(created["secret"].as_str().unwrap()).unwrap();
    let signature = format!("v1,{}", secret.sign_standard("e1", "1767225600", b"{}").unwrap().as_str());
    let object = json!({"webhook-id": "e1", "webhook-timestamp": "1767225600", "webhook-signature": signature});
    let pairs = || object.as_object().unwrap().iter();
    let path = format!("/console/workspaces/acme/endpoints/{}/signatures", created["id"].as_str().unwrap());
    let mut browser = Browser::of(&service, "acme", false).await;
    let form = browser.get(&path).await;
    for headers in [
        object.to_string(),
        format!("{object:#}"),
        object.to_string().replace('"', "'"),
        format!(
            "{{\n  'webhook-id': 'e1',\n  host: 'r',\n  'webhook-timestamp': '1767225600',\n  'webhook-signature': '{signature}'\n}}"
        ),
        json!({"method": "POST", "headers": object}).to_string(),
        json!({"Webhook-Id": ["e1"], "Webhook-Timestamp": 1_767_225_600, "Webhook-Signature": [signature]}).to_string(),
        json!({"HTTP_WEBHOOK_ID": "e1", "HTTP_WEBHOOK_TIMESTAMP": "1767225600", "HTTP_WEBHOOK_SIGNATURE": signature})
            .to_string(),
        json!(pairs().map(|(name, value)| json!({"name": name, "value": value})).collect::<Vec<_>>()).to_string(),
        json!(pairs().collect::<Vec<_>>()).to_string(),
    ] {
        let page = browser.send(&form, &path, &[("headers", &headers), ("body", "{}")]).await.text;
        assert!(
            page.contains("<code>webhook-signature</code>: valid.") && !page.contains("proxy"),
            "{headers}: {page}"
        );
    }
    for headers in ["hello", "{\"accept\": \"*/*\"}", "[1, {"] {
        let page = browser.send(&form, &path, &[("headers", headers), ("body", "{}")]).await.text;
        assert!(page.contains("The pasted headers contain no signature.") && !page.contains("proxy"), "{page}");
    }
}

async fn customers_get_help_for_receivers_and_administrators_the_api(kind: StoreKind) {
    let retry_delays = vec![Duration::from_secs(7), Duration::from_secs(120)];
    let policy = Policy { success: SuccessRule::Any2xx, retry_delays, ..Policy::default() };
    let service = Service::with_policy(kind, policy).await;
    let page = Browser::of(&service, "acme", true).await.get("/console/workspaces/acme").await.text;
    assert_eq!(link(&page, "API documentation"), None);
    let help = Browser::new(&service).get(&link(&page, "Help with webhooks").unwrap()).await;
    for words in ["the status 200–299 within 5 s", "these waits: 7 s, 2 min.", "X-Webhook-Test", "WEBHOOK_SECRET"] {
        assert!(help.status == 200 && help.text.contains(words), "{words}: {help:?}");
    }
    let mut admin = Browser::new(&service);
    admin.post("/console/sign-in", &[("token", TOKEN)]).await;
    assert_eq!(link(&admin.get("/console/workspaces").await.text, "API documentation").as_deref(), Some("/docs"));
}

#[tokio::test]
async fn without_an_archive_a_local_url_leads_to_a_tunnel() {
    let service = Service::start(StoreKind::Memory).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let path = "/console/workspaces/acme/endpoints";
    let form = browser.get(&format!("{path}/new")).await;
    for url in
        ["http://localhost:3000/hook", "https://app.localhost/", "localhost:3000", "https://127.0.0.1/", "http://[::1]"]
    {
        let checked = browser.send(&form, &format!("{path}/check"), &[("url", url)]).await.text;
        assert!(checked.contains("with a tunnel") && !checked.contains("recadero listen"), "{url}: {checked}");
    }
    for url in ["http://localhost", "https://localhost:3000/hook"] {
        let refused = browser.send(&form, &format!("{path}/new"), &[("url", url), ("events", "*")]).await;
        assert!(refused.status == 422 && refused.text.contains("with a tunnel"), "{refused:?}");
        assert!(!refused.text.contains("2 errors"), "{refused:?}");
    }
    let check = async |browser: &mut Browser, url| browser.send(&form, &format!("{path}/check"), &[("url", url)]).await;
    assert!(check(&mut browser, "https://localhost.example/").await.text.contains("Valid URL"));
    browser.address = service.replica(|api| api.guard.allow_nets = vec!["127.0.0.0/8".parse().unwrap()]).await;
    assert!(check(&mut browser, "https://localhost/").await.text.contains("Valid URL"));
}

#[tokio::test]
async fn the_help_follows_the_rules_of_the_installation() {
    let service = Service::start(StoreKind::Memory).await;
    let sentences = ["unless it has the header X-Webhook-Resend", "count together", "We also try such a webhook again"];
    let mut browser = Browser::new(&service);
    let page = browser.get("/console/help").await.text;
    assert_eq!(sentences.map(|sentence| page.contains(sentence)), [true, true, false], "{page}");
    let preset =
        recadero::config::ServeOptions::from_pairs([("admin-tokens", crate::service::TOKEN), ("preset", "general")]);
    browser.address = service.replica(|api| api.policy = preset.check().unwrap().policy).await;
    let page = browser.get("/console/help").await.text;
    assert_eq!(sentences.map(|sentence| page.contains(sentence)), [true, false, true], "{page}");
}
