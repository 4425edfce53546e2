//! Search, filters, conditions and the signature check.

use std::time::Duration;

use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::attempts::retry::AfterFailure;
use serde_json::{Value, json};

use crate::ENDPOINTS;
use crate::console::{Browser, location};
use crate::service::{HttpResponse, Service, StoreKind, TOKEN};

promises! {
    endpoints_that_need_attention_are_listed_for_all_workspaces,
    administrators_find_workspaces_webhooks_and_events,
    filters_of_attempts_are_part_of_the_url,
    common_conditions_are_fields_of_the_webhook_form,
    the_form_keeps_long_numbers_and_warns_of_unknown_paths,
    a_condition_can_be_tried_before_it_is_saved,
    a_condition_suggests_recent_values_only_to_those_who_may_read_payloads,
    the_signature_check_explains_invalid_signatures,
}

const WEBHOOKS: &str = "/console/workspaces/acme";

async fn endpoints_that_need_attention_are_listed_for_all_workspaces(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (failing, disabled, healthy) = (service.endpoint().await, service.endpoint().await, service.endpoint().await);
    for endpoint in [&failing, &disabled, &healthy] {
        service.append(endpoint, &format!("e{}", endpoint.len())).await;
        service.pass(Duration::from_secs(1));
    }
    let retry = AfterFailure::RetryAfter(Duration::from_secs(30));
    service.attempt(&failing, Outcome::Failed(FailureReason::Status), retry).await;
    service.post(&format!("{disabled}/disable"), "").await;
    let list = async |query: &str| {
        let page = service.get(&format!("/v1/endpoints{query}")).await;
        assert_eq!(page.status, 200, "{page:?}");
        assert_eq!(page.body["next_cursor"].is_string(), query == "?limit=1");
        let path = |row: &Value| {
            assert_eq!(row["workspace"], "acme");
            format!("{ENDPOINTS}/{}", row["endpoint"]["id"].as_str().unwrap())
        };
        page.body["data"].as_array().unwrap().iter().map(path).collect::<Vec<_>>()
    };
    assert_eq!(list("").await, [failing.clone(), disabled.clone()]);
    assert_eq!(list("?status=disabled").await, std::slice::from_ref(&disabled));
    assert_eq!(list("?limit=1").await, std::slice::from_ref(&failing));
    let cursor = service.get("/v1/endpoints?limit=1").await.body["next_cursor"].take();
    assert_eq!(list(&format!("?limit=1&cursor={}", cursor.as_str().unwrap())).await, std::slice::from_ref(&disabled));
    let id = healthy.rsplit('/').next().unwrap();
    assert_eq!(list(&format!("?query={id}")).await, std::slice::from_ref(&healthy));
    assert_eq!(list("?query=no-such-host").await, [""; 0]);
    for (query, expected) in [("sort=worst", "422 invalid_query sort:"), ("status=lost", "422 invalid_query status:")] {
        let problem = service.get(&format!("/v1/endpoints?{query}")).await.problem();
        assert!(problem.starts_with(expected), "{problem}");
    }
}

async fn administrators_find_workspaces_webhooks_and_events(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (endpoint, other) = (service.endpoint().await, service.endpoint().await);
    service.append(&endpoint, "order-17").await;
    service.append(&other, "order-18").await;
    let mut admin = Browser::new(&service);
    admin.post("/console/sign-in", &[("token", TOKEN)]).await;
    let console_path = endpoint.replace("/v1", "/console");
    let id = endpoint.rsplit('/').next().unwrap().to_owned();
    for (query, target) in [
        ("acme", WEBHOOKS.to_owned()),
        (&id, console_path.clone()),
        ("order-17", format!("{WEBHOOKS}/events/order-17")),
        ("acme+marta+m", format!("{WEBHOOKS}/events?query=marta+m")),
    ] {
        let found = admin.get(&format!("/console/search?query={query}")).await;
        assert_eq!(location(&found), target, "{query}");
    }
    let several = admin.get("/console/search?query=r.example").await.text;
    assert!(several.contains(&console_path) && several.contains(&other.replace("/v1", "/console")), "{several}");
    for query in ["nothing", "none+marta+m"] {
        let page = admin.get(&format!("/console/search?query={query}")).await.text;
        assert!(page.contains("No results.") && page.contains("ID alone finds it for 1 h."), "{page}");
    }
    let mut customer = Browser::of(&service, "acme", false).await;
    assert_eq!(customer.get("/console/search?query=acme").await.status, 403);
}

async fn filters_of_attempts_are_part_of_the_url(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    for (event, reason) in [("e1", FailureReason::Dns), ("e2", FailureReason::Timeout)] {
        service.append(&endpoint, event).await;
        service.attempt(&endpoint, Outcome::Failed(reason), AfterFailure::Drop).await;
        service.pass(Duration::from_secs(60));
    }
    let mut browser = Browser::of(&service, "acme", true).await;
    let attempts = format!("{}/attempts", endpoint.replace("/v1", "/console"));
    for (filter, found) in [
        ("reason=timeout", "e2"),
        ("since=2026-01-01T00%3A01%3A00Z", "e2"),
        ("until=2026-01-01T01%3A00%3A30&offset=-60", "e1"),
        ("event_id=e1&outcome=failed&status=&live=", "e1"),
    ] {
        let page = browser.get(&format!("{attempts}?{filter}")).await.text;
        let rows: Vec<_> = ["e1", "e2"].into_iter().filter(|it| page.contains(&format!("<code>{it}</code>"))).collect();
        assert_eq!(rows, [found], "{filter}: {page}");
    }
    let page = browser.get(&format!("{attempts}?until=2026-01-01T01%3A00%3A30&offset=-60")).await.text;
    assert!(page.contains("until=2026-01-01T00%3A00%3A30.000Z"), "links contain the time in UTC: {page}");
    assert!(page.contains("value=\"2026-01-01T00:00:30\""), "{page}");
}

async fn common_conditions_are_fields_of_the_webhook_form(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let new = format!("{WEBHOOKS}/endpoints/new");
    let form = browser.get(&new).await;
    let fields = [
        ("url", "https://r.example/"),
        ("events", "*"),
        ("condition/message.sent/channel", "WhatsApp; sms"),
        ("condition/message.sent/pattern", r#"{"contact": {"email": [{"exists": true}]}}"#),
        ("condition/contact.tag.updated/action", "removed"),
    ];
    let added = browser.send(&form, &new, &fields).await;
    assert_eq!(added.status, 303, "{added:?}");
    let endpoint = &service.get(ENDPOINTS).await.body["data"][0];
    let conditions = json!({
        "contact.tag.updated": {"action": [{"anything-but": ["add"]}]},
        "message.sent": {"channel": {"source": ["whatsapp", "sms"]}, "contact": {"email": [{"exists": true}]}},
    });
    assert_eq!(endpoint["conditions"], conditions);

    let console_path = format!("{WEBHOOKS}/endpoints/{}", endpoint["id"].as_str().unwrap());
    let edit = format!("{console_path}/edit");
    let form = browser.get(&edit).await;
    assert!(
        form.text.contains("value=\"whatsapp, sms\"") && form.text.contains("value=\"removed\" selected"),
        "{form:?}"
    );
    let version = form.text.split("name=\"key\" value=\"").nth(1).unwrap().split('"').next().unwrap();
    let send = async |browser: &mut Browser, pattern: &str| {
        let fields = [
            ("url", "https://r.example/"),
            ("events", "*"),
            ("key", version),
            ("condition/message.sent/pattern", pattern),
        ];
        browser.send(&form, &edit, &fields).await
    };
    for (wrong, expected) in [("{", "This condition is not valid"), (r#"{"a": 1}"#, "a: must be a list of values")] {
        let refused = send(&mut browser, wrong).await;
        assert!(refused.status == 422 && refused.text.contains(expected), "{wrong}: {refused:?}");
    }
    assert_eq!(location(&send(&mut browser, "").await), format!("{console_path}/settings"));
    assert_eq!(service.get(ENDPOINTS).await.body["data"][0]["conditions"], json!({}));
}

async fn the_form_keeps_long_numbers_and_warns_of_unknown_paths(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let new = format!("{WEBHOOKS}/endpoints/new");
    let form = browser.get(&new).await;
    let pattern = r#"{"contact":{"ID":[123456789012345678901]}}"#;
    let fields = [("url", "https://r.example/"), ("events", "*"), ("condition/message.sent/pattern", pattern)];
    let created = location(&browser.send(&form, &new, &fields).await).to_owned();
    assert!(service.get(ENDPOINTS).await.text.contains(pattern));
    for page in [created.clone(), created.replace("/created", "/settings")] {
        let page = browser.get(&page).await;
        assert!(page.text.contains("no known value at contact.ID. Did you mean contact.id?"), "{page:?}");
    }
    let edit = browser.get(&created.replace("/created", "/edit")).await;
    assert!(edit.text.contains("[123456789012345678901]"), "{edit:?}");
}

async fn a_condition_can_be_tried_before_it_is_saved(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    for (event, channel) in [("e1", "sms"), ("e2", "email")] {
        let body = json!({"channel": {"source": channel}, "contact": {"firstName": "<Ana>"}});
        service.append_body(&endpoint, event, &body.to_string()).await;
        service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    }
    let mut browser = Browser::of(&service, "acme", false).await;
    let form = browser.get(&format!("{WEBHOOKS}/endpoints/new")).await;
    let try_condition = async |browser: &mut Browser, name: &str, value: &str| -> HttpResponse {
        let fields = [("try", "message.sent"), (name, value)];
        browser.send(&form, &format!("{WEBHOOKS}/endpoints/match"), &fields).await
    };
    let tried = try_condition(&mut browser, "condition/message.sent/channel", "sms").await;
    assert!(tried.status == 200 && tried.text.contains("1 of the last 2 events would have been sent."), "{tried:?}");
    let row = |state: &str, channel: &str| format!(">{state}</span> Channel: <code translate=\"no\">{channel}</code>");
    assert!(tried.text.contains(&row("Sent", "sms")) && tried.text.contains(&row("Not sent", "email")), "{tried:?}");
    let pattern = r#"{"$or": [{"channel": {"source": ["sms"]}}, {"contact": {"firstName": ["Eva"]}}]}"#;
    let tried = try_condition(&mut browser, "condition/message.sent/pattern", pattern).await;
    for shown in ["contact.firstName: <code translate=\"no\">&#60;Ana&#62;</code>", "<bdi>&#60;Ana&#62;</bdi>"] {
        assert!(tried.text.contains(shown) && !tried.text.contains("channel.source"), "{tried:?}");
    }
    let all = try_condition(&mut browser, "condition/message.sent/channel", "").await;
    assert!(all.text.contains("2 of the last 2 events would have been sent."), "{all:?}");
    let wrong = try_condition(&mut browser, "condition/message.sent/pattern", "[").await;
    assert!(wrong.status == 200 && wrong.text.contains("This condition is not valid"), "{wrong:?}");
}

async fn a_condition_suggests_recent_values_only_to_those_who_may_read_payloads(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    // The field would read the last two as other values.
    for (number, channel) in ["sms", "whatsapp_cloud", "whatsapp_cloud", "SMS", "a,b"].into_iter().enumerate() {
        let body = json!({"channel": {"source": channel}});
        service.append_body(&endpoint, &format!("e{number}"), &body.to_string()).await;
        service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    }
    let hint = |page: &str, field: &str| {
        let hint = page.split_once(&format!("id=\"condition/{field}-hint\">")).unwrap().1.split("</p>").next().unwrap();
        hint.replace("\n<p class=\"hint suggested\">", "").replace("<code translate=\"no\">", "").replace("</code>", "")
    };
    let token = service.post("/v1/workspaces/acme/tokens", r#"{"scopes": ["endpoints:write"]}"#).await.body;
    let mut without_payloads = Browser::new(&service);
    without_payloads.post("/console/sign-in", &[("token", token["token"].as_str().unwrap())]).await;
    let edit = format!("{}/edit", endpoint.replace("/v1", "/console"));
    for path in [&format!("{WEBHOOKS}/endpoints/new"), &edit] {
        let page = Browser::of(&service, "acme", false).await.get(path).await.text;
        assert_eq!(hint(&page, "message.sent/channel"), "In recent events: whatsapp_cloud, sms");
        assert_eq!(hint(&page, "message.received/channel"), "In the sample: facebook");
    }
    let page = without_payloads.get(&edit).await.text;
    assert_eq!(hint(&page, "message.sent/channel"), "In the sample: facebook");
    assert!(!page.contains("whatsapp_cloud") && !page.contains("Try on recent events"), "{page}");
}

async fn the_signature_check_explains_invalid_signatures(kind: StoreKind) {
    let service = Service::start(kind).await;
    let page = format!("{}/signatures", service.endpoint().await.replace("/v1", "/console"));
    let mut browser = Browser::of(&service, "acme", false).await;
    let form = browser.get(&page).await;
    let headers = "webhook-id: e1\r\nwebhook-timestamp: 1767225600\r\n\
                   webhook-signature: v1,MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDE=";
    let checked = browser.send(&form, &page, &[("headers", headers), ("body", "{}")]).await;
    for expected in ["No known secret made this signature", "headers do not include x-webhook-signature"] {
        assert!(checked.status == 200 && checked.text.contains(expected), "{checked:?}");
    }
    browser.headers = "Accept-Language: es\r\n".to_owned();
    let checked = browser.send(&form, &page, &[("headers", headers), ("body", "{}")]).await;
    assert!(checked.text.contains("Ningún secreto conocido hizo esta firma."), "{checked:?}");
}
