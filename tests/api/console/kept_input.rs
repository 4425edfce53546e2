//! A form keeps its input if its session was replaced, if somebody else has saved the webhook, and in another language. It
//! changes nothing that was not typed, and *Reload* repeats nothing.

use recadero_core::events::event_types::EventTypes;
use serde_json::{Value, json};

use crate::ENDPOINTS;
use crate::console::{Browser, location};
use crate::service::{HttpResponse, Service, StoreKind};

promises! {
    a_form_of_a_replaced_session_returns_without_its_secrets_and_saves_nothing,
    the_url_for_notices_returns_after_its_session_was_replaced,
    only_a_writer_of_the_workspace_on_the_same_origin_gets_a_form_back,
    after_a_conflict_the_form_names_and_keeps_the_other_change,
    a_setting_that_both_have_changed_is_named_before_it_is_replaced,
    no_setting_of_the_other_person_is_undone,
    a_form_changes_only_what_was_typed,
    the_language_button_returns_a_form_with_its_input_and_saves_nothing,
    errors_in_conditions_are_in_the_language_of_the_page,
    a_background_request_without_a_session_does_not_navigate,
    a_test_is_sent_once_however_often_its_result_is_loaded,
}

const NEW: &str = "/console/workspaces/acme/endpoints/new";
const TYPED: &str = "typed-by-ana";

/// The fields that a browser would send for the form of a webhook.
struct Form(Vec<(String, String)>);

impl Form {
    fn of(page: &HttpResponse) -> Self {
        let html = between(&page.text, "webhook-form", "</form>");
        let mut fields = Vec::new();
        for (at, _) in html.match_indices('<') {
            let (tag, rest) = html[at + 1..].split_once('>').unwrap_or_default();
            let Some(name) = attribute(tag, "name") else { continue };
            let is_choice = matches!(attribute(tag, "type"), Some("checkbox" | "radio"));
            let value = match tag.split(' ').next() {
                Some("input") if !is_choice || tag.contains(" checked") => attribute(tag, "value").unwrap(),
                Some("textarea") => rest.split_once("</textarea>").unwrap().0,
                Some("select") => {
                    let options: Vec<_> = rest.split_once("</select>").unwrap().0.split("<option").skip(1).collect();
                    attribute(options.iter().find(|it| it.contains(" selected")).unwrap_or(&options[0]), "value")
                        .unwrap()
                }
                _ => continue,
            };
            fields.push((name.to_owned(), value.replace("&#34;", "\"").replace('\n', "\r\n")));
        }
        Self(fields)
    }

    fn with(mut self, changes: &[(&str, &str)]) -> Self {
        self.0.retain(|(name, _)| changes.iter().all(|(changed, _)| changed != name));
        self.0.extend(changes.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())));
        self
    }

    async fn save(&self, browser: &mut Browser, path: &str) -> HttpResponse {
        browser.post(path, &self.0.iter().map(|(name, value)| (&**name, &**value)).collect::<Vec<_>>()).await
    }
}

fn attribute<'a>(tag: &'a str, name: &str) -> Option<&'a str> {
    tag.split_once(&format!(" {name}=\""))?.1.split('"').next()
}

fn between<'a>(text: &'a str, start: &str, end: &str) -> &'a str {
    text.split_once(start).unwrap_or_else(|| panic!("no {start} in {text}")).1.split(end).next().unwrap()
}

/// The items of the list with this id, without their tags.
fn list(page: &HttpResponse, id: &str) -> Vec<String> {
    let items = between(&page.text, &format!("<ul id=\"{id}\">"), "</ul>").trim().lines();
    items.map(|item| item.split('<').filter_map(|part| Some(part.split_once('>')?.1)).collect()).collect()
}

/// Replaces the browser's session, as a second tab does.
async fn sign_in_again(service: &Service, browser: &mut Browser, workspace: &str, read_only: bool) {
    location(&browser.post("/console/sign-in", &[("token", &service.token(workspace, read_only).await)]).await);
}

async fn audit_entries(service: &Service) -> usize {
    let log = service.get("/v1/audit?workspace=acme").await.body;
    let is_about_webhook =
        |entry: &&Value| !["signed_in", "token_created"].contains(&entry["action"].as_str().unwrap());
    log["data"].as_array().unwrap().iter().filter(is_about_webhook).count()
}

async fn a_form_of_a_replaced_session_returns_without_its_secrets_and_saves_nothing(kind: StoreKind) {
    let service = Service::start(kind).await;
    let edit = format!("{}/edit", service.endpoint().await.replace("/v1", "/console"));
    let mut browser = Browser::of(&service, "acme", false).await;
    for (path, saved_so_far) in [(edit.as_str(), 0), (NEW, 1)] {
        let form = Form::of(&browser.get(path).await).with(&[
            ("url", "https://typed.example/"),
            ("description", TYPED),
            ("events", "message.sent"),
            ("condition/message.sent/channel", "sms"),
            ("auth_type", "basic"),
            ("auth_username", "ana"),
            ("auth_password", "s3cret-password"),
            ("auth_client_secret", "s3cret-of-another-type"),
            ("client_certificate_private_key", "s3cret-key"),
            ("headers", "x-api-key: s3cret-header"),
        ]);
        sign_in_again(&service, &mut browser, "acme", false).await;
        let before = (service.get(ENDPOINTS).await.body, audit_entries(&service).await);
        // The second one is a reload.
        form.save(&mut browser, path).await;
        let returned = form.save(&mut browser, path).await;
        assert!(returned.status == 403 && returned.text.contains("Not saved yet: you signed in again"), "{returned:?}");
        assert!(!returned.text.contains("s3cret"), "{returned:?}");
        assert_eq!(list(&returned, "withheld"), ["Password", "Private key (PEM)", "Custom headers"]);
        assert_eq!((service.get(ENDPOINTS).await.body, audit_entries(&service).await), before);
        let checked = form.save(&mut browser, "/console/workspaces/acme/endpoints/check").await;
        assert!(checked.text.contains("Valid URL"), "the open form still checks its URL: {checked:?}");

        location(&Form::of(&returned).with(&[("auth_password", "again")]).save(&mut browser, path).await);
        let all = service.get(ENDPOINTS).await.body;
        let saved: Vec<_> = all["data"].as_array().unwrap().iter().filter(|it| it["description"] == TYPED).collect();
        assert_eq!(saved.len(), saved_so_far + 1);
        for endpoint in saved {
            assert_eq!(endpoint["conditions"], json!({"message.sent": {"channel": {"source": ["sms"]}}}));
            assert_eq!(endpoint["auth"], json!({"type": "basic", "username": "ana"}));
        }
    }
}

async fn the_url_for_notices_returns_after_its_session_was_replaced(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let notices = "/console/workspaces/acme/notices";
    let action = format!("{notices}/slack");
    let fields = [("url", "https://hooks.slack.example/typed")];
    let page = browser.get(notices).await;
    sign_in_again(&service, &mut browser, "acme", false).await;
    let before = audit_entries(&service).await;
    let returned = browser.send(&page, &action, &fields).await;
    assert!(returned.status == 403 && returned.text.contains("Not saved yet"), "{returned:?}");
    assert!(returned.text.contains("value=\"https://hooks.slack.example/typed\""), "{returned:?}");
    assert!(!browser.get(notices).await.text.contains("hooks.slack.example"));
    assert_eq!(audit_entries(&service).await, before);
    location(&browser.send(&returned, &action, &fields).await);
    assert!(browser.get(notices).await.text.contains("hooks.slack.example"));

    sign_in_again(&service, &mut browser, "acme", true).await;
    assert!(!browser.send(&returned, &action, &fields).await.text.contains("typed"), "only a writer gets it back");
}

async fn only_a_writer_of_the_workspace_on_the_same_origin_gets_a_form_back(kind: StoreKind) {
    let service = Service::start(kind).await;
    let webhook = service.endpoint().await.replace("/v1", "/console");
    let (edit, test) = (format!("{webhook}/edit"), format!("{webhook}/test"));
    let body = json!({"text": TYPED}).to_string();
    let before = (service.get(ENDPOINTS).await.body, audit_entries(&service).await);
    for (workspace, read_only, header, returns) in [
        ("acme", false, "Sec-Fetch-Site: same-origin\r\n", true),
        ("acme", false, "Sec-Fetch-Site: cross-site\r\n", false),
        ("acme", false, "Sec-Fetch-Site: same-site\r\n", false),
        ("acme", false, "Origin: https://other.example\r\n", false),
        ("acme", true, "", false),
        ("elsewhere", false, "", false),
    ] {
        let mut browser = Browser::of(&service, "acme", false).await;
        let typed = [("description", TYPED), ("event_type", "message.sent"), ("body", &body)];
        let form = Form::of(&browser.get(&edit).await).with(&typed);
        sign_in_again(&service, &mut browser, workspace, read_only).await;
        header.clone_into(&mut browser.headers);
        for path in [NEW, &edit, &test] {
            let refused = form.save(&mut browser, path).await;
            assert_eq!((refused.status, refused.text.contains(TYPED)), (403, returns), "{workspace} {header} {path}");
        }
        assert_eq!(form.save(&mut browser, &format!("{webhook}/delete")).await.status, 403);
        let without_session = form.save(&mut Browser::new(&service), &edit).await;
        assert!(
            without_session.status == 401 && without_session.text.contains("reload this page"),
            "{without_session:?}"
        );
        assert!(!without_session.head.contains(TYPED) && !without_session.text.contains(TYPED));
    }
    assert_eq!((service.get(ENDPOINTS).await.body, audit_entries(&service).await), before);
    assert!(service.receivers.requests.lock().unwrap().is_empty());
}

async fn after_a_conflict_the_form_names_and_keeps_the_other_change(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let edit = format!("{}/edit", endpoint.replace("/v1", "/console"));
    let mut browser = Browser::of(&service, "acme", false).await;
    let typed = [("description", TYPED), ("condition/message.sent/channel", "sms"), ("headers", "x-key: s3cret")];
    let form = Form::of(&browser.get(&edit).await).with(&typed);
    let theirs = json!({"url": "https://theirs.example/", "conditions": {"contact.tag.updated": {"tag": ["<b>"]}}});
    let before = service.patch(&endpoint, &theirs.to_string()).await.body;

    let returned = form.save(&mut browser, &edit).await;
    assert!(returned.status == 412 && !returned.text.contains("s3cret"), "{returned:?}");
    let changes =
        ["Endpoint URL: https://theirs.example/", "Contact Tag Updated (Only some of them): Tag: &#60;b&#62;"];
    assert_eq!(list(&returned, "adopted"), changes);
    assert_eq!(list(&returned, "withheld"), ["Custom headers"]);
    assert!(!returned.text.contains("id=\"contested\""), "{returned:?}");
    assert_eq!(service.get(&endpoint).await.body["description"], before["description"]);

    // A further change is a further conflict, also in another language and session.
    service.patch(&endpoint, r#"{"lanes": 3, "conditions": {"contact.tag.updated": {"tag": ["vip"]}}}"#).await;
    sign_in_again(&service, &mut browser, "acme", false).await;
    browser.headers = "Accept-Language: es\r\n".to_owned();
    let form = Form::of(&returned).with(&[("condition/contact.tag.updated/tag", "<b>")]);
    let returned = form.save(&mut browser, &edit).await;
    assert_eq!(list(&returned, "adopted")[1..], ["Envíos simultáneos: 3"]);

    location(&Form::of(&returned).save(&mut browser, &edit).await);
    let saved = service.get(&endpoint).await.body;
    assert_eq!([&saved["url"], &saved["description"], &saved["lanes"]], [&theirs["url"], &json!(TYPED), &json!(3)]);
    let both = json!({"contact.tag.updated": {"tag": ["vip"]}, "message.sent": {"channel": {"source": ["sms"]}}});
    assert_eq!(saved["conditions"], both);
}

async fn a_setting_that_both_have_changed_is_named_before_it_is_replaced(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let edit = format!("{}/edit", endpoint.replace("/v1", "/console"));
    let mut browser = Browser::of(&service, "acme", false).await;
    let form = Form::of(&browser.get(&edit).await).with(&[("events", "message.sent")]);
    service.patch(&endpoint, r#"{"events": ["contact.created"], "lanes": 2}"#).await;
    let returned = form.save(&mut browser, &edit).await;
    assert_eq!(list(&returned, "contested"), ["Events: New Contact"]);
    let of_earlier_release = form.with(&[("opened", "")]).save(&mut browser, &edit).await;
    assert_eq!(list(&of_earlier_release, "contested"), ["Events: New Contact", "Simultaneous deliveries: 2"]);
    assert_eq!(service.get(&endpoint).await.body["events"], json!(["contact.created"]));

    location(&Form::of(&returned).save(&mut browser, &edit).await);
    assert_eq!(service.get(&endpoint).await.body["events"], json!(["message.sent"]));

    let form = Form::of(&browser.get(&edit).await);
    service.post(&format!("{endpoint}/rotate-secret"), "").await;
    let returned = form.save(&mut browser, &edit).await;
    assert!(returned.text.contains("something that this form does not show"), "{returned:?}");
}

async fn no_setting_of_the_other_person_is_undone(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let edit = format!("{}/edit", endpoint.replace("/v1", "/console"));
    let mut browser = Browser::of(&service, "acme", false).await;
    let oauth2 = |scope| {
        json!({"auth": {
            "type": "oauth2", "token_url": "https://auth.example/", "client_id": "c", "client_secret": "s3cret",
            "scope": scope, "params": {"a": "1", "b": "2"},
        }})
    };
    let pattern =
        |id| json!({"conditions": {"message.sent": {"channel": {"source": ["sms"]}, "contact": {"id": [id]}}}});
    // Each setting is set, and then changed or removed.
    for change in [
        json!({"description": "theirs"}),
        json!({"description": ""}),
        json!({"events": ["message.sent", "contact.created"]}),
        json!({"events": ["message.sent", "contact.*"]}),
        json!({"events": ["*"]}),
        pattern(1),
        pattern(2),
        json!({"conditions": null}),
        json!({"on_exhausted": "hold"}),
        json!({"on_exhausted": null}),
        json!({"success": [200, 204]}),
        json!({"success": null}),
        json!({"timeout_seconds": 2}),
        json!({"timeout_seconds": null}),
        json!({"batch": {"max_events": 5}}),
        json!({"batch": null}),
        json!({"rate": {"events": 5, "per_seconds": 2, "burst": 3}}),
        json!({"rate": null}),
        json!({"ed25519": true}),
        json!({"ed25519": false}),
        oauth2("read"),
        oauth2("write"),
        json!({"auth": null}),
        json!({"headers": {"x-key": "s3cret"}}),
        json!({"headers": null}),
        json!({"format": "slack", "locale": "en"}),
        json!({"locale": "es"}),
        json!({"format": "json"}),
    ] {
        let form = Form::of(&browser.get(&edit).await);
        let theirs = service.patch(&endpoint, &change.to_string()).await;
        assert_eq!(theirs.status, 200, "{change}: {theirs:?}");
        let returned = form.save(&mut browser, &edit).await;
        assert!(!list(&returned, "adopted").is_empty() && !returned.text.contains("id=\"contested\""), "{change}");
        assert!(!returned.text.contains("s3cret"), "{change}");
        location(&Form::of(&returned).save(&mut browser, &edit).await);
        let mut saved = service.get(&endpoint).await.body;
        let mut theirs = theirs.body;
        // The form has its own order.
        for endpoint in [&mut saved, &mut theirs] {
            endpoint["events"].as_array_mut().unwrap().sort_by_key(Value::to_string);
        }
        for setting in change.as_object().unwrap().keys() {
            assert_eq!(saved[setting], theirs[setting], "{change}");
        }
    }
}

async fn a_form_changes_only_what_was_typed(kind: StoreKind) {
    let mut service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let edit = format!("{}/edit", endpoint.replace("/v1", "/console"));
    let settings = json!({
        "events": ["order.placed", "contact.created", "message.sent"],
        "conditions": {"order.placed": {"paid": [true]}, "contact.tag.updated": {"tag": ["vip"]}},
        "description": " spaced ",
        "auth": {"type": "basic", "username": " ana ", "password": "p"},
    });
    assert_eq!(service.patch(&endpoint, &settings.to_string()).await.status, 200);
    let before = service.get(&endpoint).await.body;
    service.address = service.replica(|api| api.event_types = EventTypes::new([])).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let page = browser.get(&edit).await;
    assert!(page.text.contains("No longer offered: order.placed."), "{page:?}");
    location(&Form::of(&page).with(&[("url", "https://r.example/new")]).save(&mut browser, &edit).await);
    let saved = service.get(&endpoint).await.body;
    assert_eq!(saved["url"], "https://r.example/new");
    for setting in settings.as_object().unwrap().keys() {
        assert_eq!(saved[setting], before[setting]);
    }

    let form = Form::of(&browser.get(&edit).await).with(&[("events", "comment.created")]);
    location(&form.save(&mut browser, &edit).await);
    assert_eq!(service.get(&endpoint).await.body["events"], json!(["comment.created", "order.placed"]));
    location(&Form::of(&browser.get(&edit).await).with(&[("other_events", "")]).save(&mut browser, &edit).await);
    assert_eq!(service.get(&endpoint).await.body["events"], json!(["comment.created"]));
}

async fn the_language_button_returns_a_form_with_its_input_and_saves_nothing(kind: StoreKind) {
    let service = Service::start(kind).await;
    let webhook = service.endpoint().await.replace("/v1", "/console");
    let (edit, test) = (format!("{webhook}/edit"), format!("{webhook}/test"));
    let body = json!({"text": TYPED}).to_string();
    let before = (service.get(ENDPOINTS).await.body, audit_entries(&service).await);
    for path in [NEW, &edit, &test] {
        let mut browser = Browser::of(&service, "acme", false).await;
        let page = browser.get(path).await;
        let action = between(&page.text, "form=\"page-form\" formaction=\"", "\"");
        let typed =
            [("url", "https://r.example/"), ("description", TYPED), ("event_type", "message.sent"), ("body", &body)];
        let form = Form::of(&browser.get(&edit).await).with(&typed);
        let returned = form.save(&mut browser, action).await;
        assert!(returned.status == 200 && returned.text.contains("<html lang=\"es\""), "{path}: {returned:?}");
        assert!(returned.text.contains(TYPED) && browser.get(&webhook).await.text.contains("<html lang=\"es\""));
    }
    assert_eq!((service.get(ENDPOINTS).await.body, audit_entries(&service).await), before);
    assert!(service.receivers.requests.lock().unwrap().is_empty());
}

async fn errors_in_conditions_are_in_the_language_of_the_page(kind: StoreKind) {
    let service = Service::start(kind).await;
    let edit = format!("{}/edit", service.endpoint().await.replace("/v1", "/console"));
    let mut browser = Browser::of(&service, "acme", false).await;
    browser.headers = "Accept-Language: es\r\n".to_owned();
    let page = browser.get(&edit).await;
    let half = json!({"a": ["x".repeat(2_100)]}).to_string();
    for (pattern, expected) in [
        ("{\n\"a\" [1]}", "Esta condición no es JSON válido. Revisa la línea 2, cerca del carácter 5."),
        (r#"{"a": {"b": []}}"#, "Esta condición no es válida en a.b: la lista está vacía; indica al menos un valor."),
        (r#"{"a": [{"numeric": [">", 2, "<", 1]}]}"#, "en a: numeric no se cumple nunca"),
        ("[1]", "Esta condición no es válida: debe ser un objeto"),
        (r#"{"channel": {"source": ["x"]}}"#, "se refieren al mismo valor"),
        (&half, "bytes en total. El máximo es 4096."),
    ] {
        let form = Form::of(&page).with(&[
            ("condition/message.sent/channel", "sms"),
            ("condition/message.sent/pattern", pattern),
            ("condition/contact.created/pattern", &half),
        ]);
        let returned = form.save(&mut browser, &edit).await;
        let errors = between(&returned.text, "role=\"alert\"", "</div>");
        assert!(returned.status == 422 && errors.contains(expected), "{pattern}: {errors}");
    }
}

async fn a_background_request_without_a_session_does_not_navigate(kind: StoreKind) {
    let service = Service::start(kind).await;
    let webhook = service.endpoint().await.replace("/v1", "/console");
    let mut browser = Browser::new(&service);
    browser.headers = "HX-Request: true\r\n".to_owned();
    let checked = browser.post("/console/workspaces/acme/endpoints/check", &[("url", "https://r.example/")]).await;
    for response in [checked, browser.get(&format!("{webhook}/live")).await] {
        assert!(response.status == 401 && !response.head.contains("hx-redirect"), "{response:?}");
    }
}

async fn a_test_is_sent_once_however_often_its_result_is_loaded(kind: StoreKind) {
    let service = Service::start(kind).await;
    let webhook = service.endpoint().await.replace("/v1", "/console");
    let test = format!("{webhook}/test");
    let sent = || service.receivers.requests.lock().unwrap().len();
    let mut browser = Browser::of(&service, "acme", false).await;
    let overview = browser.get(&webhook).await;
    let button = between(&overview.text, &format!("<form method=\"post\" action=\"{test}\">"), "</form>");
    let event_type = between(button, "name=\"event_type\" value=\"", "\"");
    let redirect = browser.send(&overview, &test, &[("event_type", event_type)]).await;
    browser.get(location(&redirect)).await;
    let result = browser.get(location(&redirect)).await;
    assert!(result.text.contains("Test event delivered") && sent() == 1, "{result:?}");
    let signature = service.receivers.requests.lock().unwrap()[0].headers["webhook-signature"].clone();
    assert!(between(&result.text, "id=\"curl\"", "</pre>").contains(signature.to_str().unwrap()), "{result:?}");
    assert!(result.text.contains("<details class=\"quiet editor\">"), "the editor is folded: {result:?}");

    let body = json!({"text": TYPED}).to_string();
    let mut page = result;
    for count in [2, 3] {
        let id = between(&page.text, "name=\"event_id\" value=\"", "\"").to_owned();
        let fields = [("event_type", event_type), ("event_id", &id), ("body", &body)];
        browser.send(&page, &test, &fields).await;
        let entries = audit_entries(&service).await;
        page = browser.send(&page, &test, &fields).await;
        assert!(page.text.contains("Test event delivered") && page.text.contains("editor\" open>"), "{page:?}");
        assert!(between(&page.text, "<textarea", "</textarea>").contains(TYPED), "{page:?}");
        assert_eq!((sent(), audit_entries(&service).await), (count, entries));
    }
    for number in ["0", "99", "18446744073709551615", "x"] {
        let page = browser.get(&format!("{test}?attempt={number}")).await;
        assert!(page.status == 200 && !page.text.contains("id=\"result\""), "{number}: {page:?}");
    }
}
