//! The pages of a webhook and its events: lanes waiting for a retry, the quota, custom headers, attempts.

use std::time::Duration;

use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::attempts::retry::AfterFailure;

use crate::console::{Browser, location, without_links};
use crate::service::{Service, StoreKind};

promises!(
    each_lane_that_waits_for_a_retry_is_shown,
    only_the_20_lanes_with_the_most_events_are_shown,
    the_quota_shows_failures_by_webhook_and_when_the_oldest_expires,
    a_disabled_webhook_shows_which_webhooks_used_up_the_quota,
    custom_headers_can_be_changed_but_their_values_are_never_shown,
    the_event_page_shows_the_body_and_each_attempt,
    the_event_page_links_to_attempts_of_other_webhooks,
);

const WEBHOOKS: &str = "/console/workspaces/acme";
const RETRY: AfterFailure = AfterFailure::RetryAfter(Duration::from_secs(30));
const FAILED: Outcome = Outcome::Failed(FailureReason::Status);

/// Creates an endpoint of `acme` and returns its path.
async fn endpoint(service: &Service, url: &str, lanes: u16) -> String {
    let body = serde_json::json!({"url": url, "events": ["*"], "lanes": lanes}).to_string();
    let created = service.post(crate::ENDPOINTS, &body).await;
    assert_eq!(created.status, 201, "{created:?}");
    format!("{}/{}", crate::ENDPOINTS, created.body["id"].as_str().unwrap())
}

async fn each_lane_that_waits_for_a_retry_is_shown(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = endpoint(&service, "https://r.example/", 4).await;
    let console_path = endpoint.replace("/v1", "/console");
    let mut browser = Browser::of(&service, "acme", false).await;
    for (index, event) in [(0, "a1"), (0, "a2"), (2, "c1"), (3, "d1"), (3, "d2"), (3, "d3")] {
        service.append_to(&endpoint, index, event, "{}").await;
    }
    for index in [0, 2, 3] {
        service.refuse_in(&endpoint, index, RETRY).await;
        service.pass(Duration::from_secs(1));
    }
    let page = without_links(&browser.get(&console_path).await.text);
    for words in [
        "Lanes waiting for a retry: 3 of 4",
        "<b>Lane 4</b> · Event d1 · Attempt 2 at <time datetime=\"2026-01-01T00:00:32.000Z\">",
        "<b>Lane 1</b> · Event a1 · Attempt 2 at <time datetime=\"2026-01-01T00:00:30.000Z\">",
        "<b>Lane 3</b> · Event c1 · Attempt 2 at <time datetime=\"2026-01-01T00:00:31.000Z\">",
        " · 1 later event waiting",
        " · 2 later events waiting",
    ] {
        assert!(page.contains(words), "{words}: {page}");
    }
    assert!(page.find("Lane 4<") < page.find("Lane 1<"), "the lane with the most events comes first");

    service.pass(Duration::from_secs(30));
    let page = without_links(&browser.get(&console_path).await.text);
    assert!(page.contains("Event d1 · Attempt 2 in progress · 2 later events waiting"), "{page}");
    browser.headers = "Accept-Language: es\r\n".to_owned();
    let page = without_links(&browser.get(&console_path).await.text);
    for words in [
        "Carriles a la espera de un reintento: 3 de 4",
        "<b>Carril 4</b> · Evento d1 · Intento 2 en curso · 2 eventos posteriores a la espera",
    ] {
        assert!(page.contains(words), "{words}: {page}");
    }
    service.post(&format!("{endpoint}/disable"), "{}").await;
    assert!(!browser.get(&console_path).await.text.contains("Carril 4"), "a disabled webhook has no retries");
}

async fn only_the_20_lanes_with_the_most_events_are_shown(kind: StoreKind) {
    const LANES: u16 = 22;
    let service = Service::start(kind).await;
    let endpoint = endpoint(&service, "https://r.example/", LANES).await;
    for index in 0..LANES {
        service.append_to(&endpoint, index, &format!("e{index}"), "{}").await;
        service.refuse_in(&endpoint, index, RETRY).await;
    }
    service.append_to(&endpoint, LANES - 1, "more", "{}").await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let page = without_links(&browser.get(&endpoint.replace("/v1", "/console")).await.text);
    assert!(page.contains("More than 20 lanes are waiting for a retry."), "{page}");
    assert_eq!(page.matches("Attempt 2 at").count(), 20, "{page}");
    assert!(page.contains("<b>Lane 22</b> · Event e21") && !page.contains("<b>Lane 20</b>"), "{page}");
}

async fn the_quota_shows_failures_by_webhook_and_when_the_oldest_expires(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (one, other) =
        (endpoint(&service, "https://one.example/a", 1).await, endpoint(&service, "https://other.example/b", 1).await);
    let mut browser = Browser::of(&service, "acme", false).await;
    let page = browser.get(&one.replace("/v1", "/console")).await.text;
    assert!(!page.contains("Oldest failure expires"), "{page}");
    for (endpoint, event) in [(&one, "e1"), (&other, "e2"), (&other, "e3")] {
        service.drop_event(endpoint, event).await;
        service.pass(Duration::from_secs(60));
    }
    let page = browser.get(&one.replace("/v1", "/console")).await.text;
    let link = format!("<a href=\"{}\">other.example/b</a>: <b>2</b>", other.replace("/v1", "/console"));
    for words in [
        link.as_str(),
        "This webhook: <b>1</b>",
        "3 of 30 failures allowed per 30 min",
        "Oldest failure expires at <time datetime=\"2026-01-01T00:30:00.000Z\">",
    ] {
        assert!(page.contains(words), "{words}: {page}");
    }
    let live = browser.get(&format!("{}/live?state=failing", one.replace("/v1", "/console"))).await.text;
    assert!(live.contains(&link), "{live}");
    service.pass(Duration::from_secs(27 * 60));
    let page = browser.get(&one.replace("/v1", "/console")).await.text;
    let next = "Oldest failure expires at <time datetime=\"2026-01-01T00:31:00.000Z\">";
    assert!(page.contains("2 of 30 failures") && page.contains(next), "{page}");
}

async fn a_disabled_webhook_shows_which_webhooks_used_up_the_quota(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut endpoints = Vec::new();
    for path in ["failing", "recovering", "healthy", "deleted", "own"] {
        endpoints.push(endpoint(&service, &format!("https://r.example/{path}"), 1).await);
    }
    let [failing, recovering, healthy, deleted, own] = &endpoints[..] else { unreachable!() };
    service.append(healthy, "delivered").await;
    service.attempt(healthy, Outcome::Delivered, AfterFailure::Drop).await;
    for (endpoint, failures) in [(failing, 6), (recovering, 8), (deleted, 2), (own, 15)] {
        service.append(endpoint, &format!("e{failures}")).await;
        for _ in 0..failures {
            service.attempt(endpoint, FAILED, AfterFailure::RetryAfter(Duration::ZERO)).await;
        }
    }
    assert_eq!(service.get(own).await.body["disabled"]["reason"], "quota");
    assert_eq!(service.delete(deleted).await.status, 204);
    let mut browser = Browser::of(&service, "acme", false).await;
    // The failures are no longer in the quota's window.
    service.pass(Duration::from_secs(40 * 60));
    let page = browser.get(&own.replace("/v1", "/console")).await.text;
    assert!(page.contains("<p>This webhook 15, /recovering 8, /failing 6, Other webhooks 2</p>"), "{page}");
    browser.headers = "Accept-Language: es\r\n".to_owned();
    let page = browser.get(&own.replace("/v1", "/console")).await.text;
    assert!(page.contains("<p>Este webhook 15, /recovering 8, /failing 6, Otros webhooks 2</p>"), "{page}");
}

async fn custom_headers_can_be_changed_but_their_values_are_never_shown(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let new = format!("{WEBHOOKS}/endpoints/new");
    let form = browser.get(&new).await;
    let fields = |headers| [("url", "https://r.example/"), ("events", "*"), ("lanes", "1"), ("headers", headers)];
    for (headers, response) in [
        ("no colon", "Enter one header per line, as Name: value."),
        ("a: 1\nA: 2", "Enter each header only once."),
        ("host: x", "The header host belongs to the HTTP connection and cannot be set."),
        ("x y: z", "is not a valid header name"),
    ] {
        let refused = browser.send(&form, &new, &fields(headers)).await;
        assert!(refused.status == 422 && refused.text.contains(response), "{response}: {refused:?}");
        assert!(
            refused.text.contains("<details class=\"fold advanced\" open>") && refused.text.contains(headers),
            "{refused:?}"
        );
    }
    let added = browser.send(&form, &new, &fields("X-Api-Key: s3cret-one\r\n\r\n Authorization:Bearer a:b \n")).await;
    assert_eq!(added.status, 303, "{added:?}");
    let all = service.get(crate::ENDPOINTS).await.body;
    let endpoint = format!("{}/{}", crate::ENDPOINTS, all["data"][0]["id"].as_str().unwrap());
    let console_path = endpoint.replace("/v1", "/console");
    let (edit, settings) = (format!("{console_path}/edit"), format!("{console_path}/settings"));
    let sent = async |browser: &mut Browser| {
        let page = browser.get(&console_path).await;
        browser.send(&page, &format!("{console_path}/test"), &[("event_type", "comment.created")]).await;
        let requests = service.receivers.requests.lock().unwrap();
        let headers =
            requests.last().unwrap().headers.iter().map(|(name, value)| format!("{name}: {}", value.to_str().unwrap()));
        headers.filter(|line| line.starts_with("x-api-key") || line.starts_with("authorization")).collect::<Vec<_>>()
    };
    let both = ["authorization: Bearer a:b", "x-api-key: s3cret-one"];
    let mut found = sent(&mut browser).await;
    found.sort();
    assert_eq!(found, both);

    let form = browser.get(&edit).await;
    for path in [&settings, &edit] {
        let page = browser.get(path).await.text;
        assert!(
            page.contains("x-api-key") && !page.contains("s3cret") && !page.contains("Bearer a:b"),
            "{path}: {page}"
        );
    }
    let version =
        |form: &str| form.split("name=\"key\" value=\"").nth(1).unwrap().split('"').next().unwrap().to_owned();
    let key = version(&form.text);
    let change = [("key", key.as_str()), ("remove", "authorization"), ("headers", "X-API-KEY: s3cret-two")];
    let fields = [("url", "https://r.example/"), ("events", "*"), ("lanes", "1")];
    let refused =
        browser.send(&form, &edit, &[&[("url", "http://r.example/"), ("events", "*")], &change[..]].concat()).await;
    assert!(refused.status == 422 && refused.text.contains("value=\"authorization\" checked"), "{refused:?}");
    assert_eq!(location(&browser.send(&form, &edit, &[&fields[..], &change[..]].concat()).await), settings);
    assert_eq!(sent(&mut browser).await, ["x-api-key: s3cret-two"]);

    let form = browser.get(&edit).await;
    let key = version(&form.text);
    let kept = [&fields[..], &[("key", key.as_str()), ("description", "kept")]].concat();
    assert_eq!(location(&browser.send(&form, &edit, &kept).await), settings);
    assert_eq!(sent(&mut browser).await, ["x-api-key: s3cret-two"], "other headers stay as they are");
}

async fn the_event_page_shows_the_body_and_each_attempt(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    service.append_body(&endpoint, "e1", r#"{"text":"hello"}"#).await;
    service.attempt(&endpoint, FAILED, RETRY).await;
    service.pass(Duration::from_secs(90));
    service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let event = format!("{}/events/e1", endpoint.replace("/v1", "/console"));
    for (query, open, closed) in [("", 2, 1), ("?attempt=1", 1, 2), ("?attempt=9", 2, 1)] {
        let page = browser.get(&format!("{event}{query}")).await.text;
        let (before, attempts) = page.split_once("id=\"timeline\"").unwrap();
        let with_body = if open == 1 { attempts } else { before };
        assert!(with_body.contains(">&#34;hello&#34;<"), "a failure comes before the body: {page}");
        for number in [1, 2] {
            let attempt = attempts.split(&format!("id=\"attempt-{number}\"")).nth(1).unwrap();
            let attempt = attempt.split("id=\"attempt-").next().unwrap();
            assert!(attempt.contains(&format!("x-webhook-attempt: {number}")), "{query}: {number}: {attempt}");
            assert!(attempt.contains(&format!("id=\"response-{number}\"")), "{query}: {number}: {attempt}");
        }
        assert!(attempts.contains(&format!("id=\"attempt-{open}\" open>")), "{query}: {attempts}");
        assert!(attempts.contains(&format!("id=\"attempt-{closed}\">")), "{query}: {attempts}");
        assert_eq!(attempts.matches("curl --globoff &#39;https").count(), 1, "the body is shown once: {attempts}");
    }
}

async fn the_event_page_links_to_attempts_of_other_webhooks(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut endpoints = Vec::new();
    for host in ["first", "second", "third", "fourth"] {
        endpoints.push(endpoint(&service, &format!("https://{host}.example/"), 1).await);
    }
    let [first, second, third, fourth] = &endpoints[..] else { unreachable!() };
    service.append_to_all(&[first, second, third], "shared").await;
    service.append(fourth, "other").await;
    for (endpoint, outcome, next) in [
        (first, Outcome::Delivered, AfterFailure::Drop),
        (second, FAILED, RETRY),
        (fourth, Outcome::Delivered, AfterFailure::Drop),
    ] {
        service.attempt(endpoint, outcome, next).await;
    }
    let mut browser = Browser::of(&service, "acme", false).await;
    let page = browser.get(&format!("{}/events/shared", first.replace("/v1", "/console"))).await;
    let (_, elsewhere) = page.text.split_once("Also sent to").unwrap_or_else(|| panic!("{}", page.text));
    let elsewhere = elsewhere.split("</section>").next().unwrap();
    let link = format!("{}/events/shared?attempt=1", second.replace("/v1", "/console"));
    assert!(elsewhere.contains(&link) && elsewhere.contains("HTTP 500"), "{elsewhere}");
    assert_eq!(elsewhere.matches("<li>").count(), 1, "there is no attempt of the third webhook yet: {elsewhere}");
    let alone = browser.get(&format!("{}/events/other", fourth.replace("/v1", "/console"))).await;
    assert!(!alone.text.contains("Also sent to"), "{}", alone.text);
}
