//! The console's tab *Events*, without JavaScript: its filters, its rows, and an event that is opened from it.

use std::time::Duration;

use recadero_core::attempts::attempt::{AttemptResult, FailureReason, Outcome};
use recadero_core::attempts::retry::AfterFailure;
use serde_json::json;

use super::events::{EVENTS, staff};
use crate::console::{Browser, link, location};
use crate::service::{Service, StoreKind};

promises! {
    every_list_has_the_states_with_their_counts,
    the_search_field_of_a_webhook_leads_to_the_search_of_the_workspace,
    filters_are_named_can_be_removed_and_stay_when_the_state_changes,
    rows_name_the_contact_to_those_who_may_read_payloads_until_it_is_erased,
    a_failed_attempt_is_explained_and_its_response_comes_first,
    a_delivery_says_nothing_about_further_attempts,
    a_test_event_is_marked_and_is_no_failure_of_the_webhook,
    an_event_that_is_held_after_its_last_attempt_is_not_called_dropped_and_can_be_skipped,
    all_dropped_events_can_be_resent_with_one_button,
    a_resent_event_does_not_claim_to_have_been_received_then,
}

const FAILED: Outcome = Outcome::Failed(FailureReason::Status);

/// An endpoint with a delivered, a dropped and two waiting events, of which one has failed. Returns its paths in the API and
/// in the console.
async fn endpoint_with_events(service: &Service) -> (String, String) {
    let endpoint = service.endpoint().await;
    let retry = AfterFailure::RetryAfter(Duration::from_secs(30));
    for (event, contact, attempt) in [
        (
            "delivered",
            json!({"id": 1, "firstName": "Ana", "lastName": "<Lim>"}),
            Some((Outcome::Delivered, AfterFailure::Drop)),
        ),
        ("dropped", json!({"id": 2, "email": "bo@shop.test"}), Some((FAILED, AfterFailure::Drop))),
        ("retried", json!({"id": 3, "firstName": "Cruz"}), Some((FAILED, retry))),
        ("waiting", json!({"id": 4444}), None),
    ] {
        let body = json!({ "contact": contact }).to_string();
        service.append_for(&endpoint, 0, event, Some(&contact["id"].to_string()), &body).await;
        if let Some((outcome, next)) = attempt {
            service.attempt(&endpoint, outcome, next).await;
        }
    }
    (endpoint.clone(), endpoint.replace("/v1", "/console"))
}

fn all_between<'a>(page: &'a str, from: &str, to: &str) -> Vec<&'a str> {
    page.split(from).skip(1).map(|rest| rest.split(to).next().unwrap()).collect()
}

fn in_rows<'a>(page: &'a str, from: &str, to: &str) -> Vec<&'a str> {
    all_between(page, "<table", "</table>").into_iter().flat_map(|table| all_between(table, from, to)).collect()
}

/// The links of the states, such as `Dropped <b>2</b>`, and the current one.
fn states(page: &str) -> (Vec<&str>, &str) {
    let views = all_between(page, "class=\"views\"", "</nav>")[0];
    let labels = all_between(views, "<a ", "</a>").into_iter().map(|link| link.split_once('>').unwrap().1);
    (labels.collect(), all_between(views, "aria-current=\"true\">", "</a>")[0])
}

/// The ids of the events in a list.
fn ids(page: &str) -> Vec<&str> {
    if page.contains("<table") { in_rows(page, "<code>", "<") } else { Vec::new() }
}

async fn every_list_has_the_states_with_their_counts(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (_, path) = endpoint_with_events(&service).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let expected: [(_, &[_]); 8] = [
        ("Sent", &["retried", "dropped", "delivered"]),
        ("Delivered <b>1</b>", &["delivered"]),
        ("Waiting <b>2</b>", &["retried", "waiting"]),
        ("Dropped <b>1</b>", &["dropped"]),
        ("Failed attempts <b>2</b>", &["retried", "dropped"]),
        ("Tests", &[]),
        ("Skipped automatically", &[]),
        ("Skipped or discarded by hand", &[]),
    ];
    let labels = expected.map(|(label, _)| label).to_vec();
    let first = browser.get(&format!("{path}/attempts")).await.text;
    for (label, events) in expected {
        let page = browser.get(&link(&first, label).unwrap()).await.text;
        let current = if label.ends_with("by hand") { "Dropped <b>1</b>" } else { label };
        assert_eq!((states(&page), ids(&page)), ((labels.clone(), current), events.to_vec()));
        assert!(events.is_empty() || page.contains("<aside"), "{label} opens an event beside the list");
    }
    for filter in ["event_id=dropped", "day=2020-01-01"] {
        let page = browser.get(&format!("{path}/attempts?{filter}")).await.text;
        assert_eq!(states(&page).0[1..5], ["Delivered", "Waiting <b>2</b>", "Dropped", "Failed attempts"], "{filter}");
    }
    let unused = service.endpoint().await.replace("/v1", "/console");
    assert!(first.contains("Resend events"), "{first}");
    assert!(!browser.get(&format!("{unused}/attempts")).await.text.contains("Resend events"), "nothing to resend");
}

async fn the_search_field_of_a_webhook_leads_to_the_search_of_the_workspace(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (_, path) = endpoint_with_events(&service).await;
    let mut browser = Browser::of(&service, "acme", true).await;
    for list in ["attempts", "queue", "dropped"] {
        let page = browser.get(&format!("{path}/{list}?query=")).await.text;
        assert!(page.contains("placeholder=\"Event ID or contact ID\""), "there is no archive: {page}");
        let search = browser.get(&format!("{path}/{list}?query=a%26b&status=5xx&day=2026-01-01&offset=-60")).await;
        assert_eq!(location(&search), format!("{EVENTS}?query=a%26b&day=2026-01-01&offset=-60"));
    }
    for (contact, name) in [("1", "Ana &#60;Lim&#62;"), ("2", "bo@shop.test"), ("3", "Cruz")] {
        let search = format!("{EVENTS}?query={contact}&day=2026-01-01");
        assert_eq!(in_rows(&browser.get(&search).await.text, "<bdi>", "<"), [name]);
        let page = staff(&service).await.get(&search).await.text;
        assert!(ids(&page).len() == 1 && !page.contains(name), "staff may not read payloads: {page}");
    }
    assert_eq!(ids(&browser.get(&format!("{EVENTS}?query=1&day=2026-01-02")).await.text), [""; 0]);
}

async fn filters_are_named_can_be_removed_and_stay_when_the_state_changes(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (_, path) = endpoint_with_events(&service).await;
    let mut browser = Browser::of(&service, "acme", true).await;
    let page = browser.get(&format!("{path}/attempts?outcome=failed&day=2026-01-02&contact_id=2")).await.text;
    let applied = all_between(&page, "class=\"applied\" href=\"", "</a>");
    let expected: [(_, &[_]); 3] = [("Failed attempts", &[]), ("2026-01-02", &["dropped"]), ("2", &[])];
    assert_eq!(applied.len(), expected.len(), "{page}");
    for (filter, (value, events_without_it)) in applied.into_iter().zip(expected) {
        assert_eq!(all_between(filter, "<bdi>", "<"), [value]);
        let without = filter.split('"').next().unwrap().replace("&#38;", "&");
        assert_eq!(ids(&browser.get(&without).await.text), events_without_it, "{without}");
    }
    assert_eq!(link(&page, "Clear filters"), Some(format!("{path}/attempts?outcome=failed")));
    let dropped = link(&page, "Dropped").unwrap();
    assert_eq!(dropped, format!("{path}/dropped?contact_id=2&day=2026-01-02"));
    assert_eq!(ids(&browser.get(&dropped).await.text), [""; 0]);
    assert_eq!(ids(&browser.get(&dropped.replace("01-02", "01-01")).await.text), ["dropped"]);
}

async fn rows_name_the_contact_to_those_who_may_read_payloads_until_it_is_erased(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (_, path) = endpoint_with_events(&service).await;
    let mut reader = Browser::of(&service, "acme", true).await;
    let token = service.post("/v1/workspaces/acme/tokens", r#"{"scopes":["endpoints:read"]}"#).await.body;
    let mut without_payloads = Browser::new(&service);
    without_payloads.post("/console/sign-in", &[("token", token["token"].as_str().unwrap())]).await;
    for (list, names) in [
        ("attempts", &["Cruz", "bo@shop.test", "Ana &#60;Lim&#62;"][..]),
        ("live", &["Cruz", "bo@shop.test", "Ana &#60;Lim&#62;"]),
        ("queue", &["Cruz", "4444"]),
        ("dropped", &["bo@shop.test"]),
    ] {
        let list = format!("{path}/{list}");
        assert_eq!(in_rows(&reader.get(&list).await.text, "<bdi>", "<"), names, "{list}");
        assert_eq!(in_rows(&without_payloads.get(&list).await.text, "<bdi>", "<"), [""; 0], "{list}");
    }
    assert_eq!(service.delete("/v1/workspaces/acme/contacts/1/data").await.status, 200);
    assert_eq!(in_rows(&reader.get(&format!("{path}/attempts")).await.text, "<bdi>", "<"), ["Cruz", "bo@shop.test"]);
}

async fn a_failed_attempt_is_explained_and_its_response_comes_first(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (_, path) = endpoint_with_events(&service).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let page = browser.get(&format!("{path}/events/dropped")).await.text;
    let parts = ["Your server answered 500", "Likely cause", "What to do", ">Response<", ">Request<", "id=\"body\""];
    assert!(parts.map(|part| page.find(part).unwrap_or_else(|| panic!("{part}: {page}"))).is_sorted(), "{page}");
    assert!(page.contains("curl --globoff ") && page.contains("refuses it after about 5 minutes"), "{page}");
    assert!(all_between(&page, "/resend\">", "</form>")[0].contains("id=\"resend-hint\""), "beside its button: {page}");
    let spanish = browser.get(&format!("{path}/events/dropped?lang=es")).await.text;
    assert!(spanish.contains("Tu servidor respondió 500") && spanish.contains("Causa probable"), "{spanish}");
}

async fn a_delivery_says_nothing_about_further_attempts(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (_, path) = endpoint_with_events(&service).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    for page in ["attempts?outcome=delivered", "events/delivered"] {
        let page = browser.get(&format!("{path}/{page}")).await.text;
        assert!(["1 of 4", "Then", "Likely cause"].iter().all(|words| !page.contains(words)), "{page}");
    }
    let page = browser.get(&format!("{path}/events/delivered")).await.text;
    assert!(["id=\"body\"", ">Request<", ">Response<"].map(|part| page.find(part).unwrap()).is_sorted(), "{page}");
    let coloured =
        "<span class=\"key\">&#34;lastName&#34;</span>: <span class=\"string\">&#34;&#60;Lim&#62;&#34;</span>";
    assert!(page.contains(coloured), "{page}");
}

async fn a_test_event_is_marked_and_is_no_failure_of_the_webhook(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let path = endpoint.replace("/v1", "/console");
    *service.receivers.answer.lock().unwrap() = AttemptResult::Response { status: 404, excerpt: "no\nhook".to_owned() };
    let mut browser = Browser::of(&service, "acme", false).await;
    let form = browser.get(&format!("{path}/test")).await;
    let result =
        browser.send_and_follow(&form, &format!("{path}/test"), &[("event_type", "contact.created")]).await.text;
    assert!(result.contains("there is nothing at this URL") && result.contains("x-webhook-test: true"), "{result}");
    let list = browser.get(&format!("{path}/attempts")).await.text;
    assert_eq!(in_rows(&list, "class=\"tag\">", "<"), ["Test"]);
    assert!(states(&list).0.contains(&"Failed attempts <b>0</b>"), "{list}");
    assert!(!browser.get(&format!("{path}/attempts?outcome=failed")).await.text.contains("<table"));
    let event = browser.get(in_rows(&list, "<a id=\"row-1\" href=\"", "\"")[0]).await.text;
    assert!(event.contains("A test event with invented data.") && event.contains(">no\nhook</pre>"), "{event}");
    assert!(!event.contains("Dropped") && !event.contains("1 of 4"), "{event}");

    service.append(&endpoint, "real").await;
    service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    let tests = browser.get(&link(&list, "Tests").unwrap()).await.text;
    assert_eq!(ids(&tests), ids(&list));
    assert!(!tests.contains("Resend events"), "a replay has no such filter: {tests}");
}

async fn a_resent_event_does_not_claim_to_have_been_received_then(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (endpoint, path) = endpoint_with_events(&service).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let event = format!("{path}/events/dropped");
    assert!(browser.get(&event).await.text.contains("Received: <time datetime=\"2026-01-01T00:00:00"));
    service.pass(Duration::from_secs(10));
    assert_eq!(service.post(&format!("{endpoint}/events/dropped/resend"), "").await.status, 200);
    let page = browser.get(&event).await.text;
    assert!(
        page.contains("Queued again: <time datetime=\"2026-01-01T00:00:10") && !page.contains("Received:"),
        "{page}"
    );
}

async fn an_event_that_is_held_after_its_last_attempt_is_not_called_dropped_and_can_be_skipped(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    assert_eq!(service.patch(&endpoint, r#"{"on_exhausted":"hold"}"#).await.status, 200);
    service.append(&endpoint, "held").await;
    for _ in 0..3 {
        service.attempt(&endpoint, FAILED, AfterFailure::RetryAfter(Duration::from_secs(30))).await;
        service.pass(Duration::from_secs(600));
    }
    service.attempt(&endpoint, FAILED, AfterFailure::Hold).await;
    assert_eq!(service.get(&endpoint).await.body["disabled"]["reason"], "exhausted");
    let (path, mut browser) = (endpoint.replace("/v1", "/console"), Browser::of(&service, "acme", false).await);
    assert_eq!(in_rows(&browser.get(&format!("{path}/attempts")).await.text, "class=\"state warn\">", "<"), ["Held"]);
    let (event, skip) = (format!("{path}/events/held"), format!("{path}/events/held/skip"));
    let page = browser.get(&event).await;
    assert!(
        page.text.contains(&skip) && !page.text.contains("Dropped") && !page.text.contains("Retry now"),
        "{page:?}"
    );
    assert_eq!(location(&browser.send(&page, &skip, &[]).await), path);
    assert!(browser.get(&path).await.text.contains("Later events are sent when you enable the webhook."));
}

async fn all_dropped_events_can_be_resent_with_one_button(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (_, path) = endpoint_with_events(&service).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let page = browser.get(&format!("{path}/dropped")).await;
    assert!(page.text.contains("The oldest expires: <time datetime=\"2026-01-04T00:00:00"), "{page:?}");
    assert!(page.text.contains(">Resend 1 event</button>"), "{page:?}");
    let question = browser.send_and_follow(&page, &format!("{path}/replay"), &[("state", "dropped")]).await;
    assert!(question.text.contains("Resend 1 event?"), "{question:?}");
}
