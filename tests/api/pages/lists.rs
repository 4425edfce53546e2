//! Paging and sorting of the console's lists, without JavaScript.

use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::settings::policy::Limits;
use serde_json::json;

use crate::ENDPOINTS;
use crate::console::{Browser, link, location};
use crate::publishing::reject;
use crate::service::{HttpResponse, Service, StoreKind, TOKEN};

promises!(
    paging_back_shows_the_same_webhooks,
    paging_back_shows_the_same_attempts_after_events_arrived,
    paging_back_shows_the_same_dropped_events_after_events_arrived,
    paging_back_shows_the_same_audit_entries_after_entries_arrived,
    paging_back_shows_the_same_workspaces,
    paging_back_shows_the_same_rejected_events,
    a_page_without_rows_redirects_to_the_first_page,
    webhooks_can_be_sorted_by_column,
    sorting_keeps_the_filter_and_filtering_keeps_the_order,
    attempts_can_be_sorted_by_duration,
);

const WEBHOOKS: &str = "/console/workspaces/acme";

/// The rows of a page's table.
fn rows(page: &str) -> Vec<&str> {
    let table = page.split("<table class=\"rows").nth(1).unwrap_or_else(|| panic!("no table: {page}"));
    let table = table.split("</table>").next().unwrap();
    table.split("<th scope=\"row\">").skip(1).map(|row| row.split("</tr>").next().unwrap()).collect()
}

/// Follows *Next* to the last page and *Previous* back, and asserts that both ways show the same rows.
/// `change` changes the list in between.
async fn assert_same_pages_back(browser: &mut Browser, path: &str, change: impl AsyncFnOnce()) {
    let mut pages = vec![browser.get(path).await.text];
    assert_eq!(link(&pages[0], "Previous"), None, "{path}");
    while let Some(next) = link(pages.last().unwrap(), "Next") {
        pages.push(browser.get(&next).await.text);
    }
    assert_eq!(pages.len(), 3, "{path}");
    change().await;
    let mut page = pages.pop().unwrap();
    while let Some(expected) = pages.pop() {
        let previous = link(&page, "Previous").unwrap_or_else(|| panic!("{path}: {page}"));
        page = browser.get(&previous).await.text;
        assert_eq!(rows(&page), rows(&expected), "{previous}");
    }
    let first = link(below_table(&page), "First page");
    assert!(first.is_none_or(|first| first.split('?').next() == path.split('?').next()), "{page}");
}

fn below_table(page: &str) -> &str {
    page.split("</table>").last().unwrap()
}

async fn add_webhook(service: &Service, url: &str) -> String {
    let created = service.post(ENDPOINTS, &json!({"url": url, "events": ["*"]}).to_string()).await;
    assert_eq!(created.status, 201, "{created:?}");
    format!("{ENDPOINTS}/{}", created.body["id"].as_str().unwrap())
}

pub async fn sign_in_as_admin(service: &Service) -> Browser {
    let mut admin = Browser::new(service);
    let response: HttpResponse = admin.post("/console/sign-in", &[("token", TOKEN)]).await;
    assert_eq!(response.status, 303, "{response:?}");
    admin
}

async fn paging_back_shows_the_same_webhooks(kind: StoreKind) {
    let service = Service::start(kind).await;
    for number in 0..60 {
        add_webhook(&service, &format!("https://r.example/{number}")).await;
    }
    let mut browser = Browser::of(&service, "acme", true).await;
    for query in ["", "?sort=-name", "?query=r.example&sort=queued"] {
        assert_same_pages_back(&mut browser, &format!("{WEBHOOKS}{query}"), async || ()).await;
    }
}

async fn paging_back_shows_the_same_attempts_after_events_arrived(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let deliver = async |event: &str| {
        service.append(&endpoint, event).await;
        service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    };
    for number in 0..60 {
        deliver(&format!("e{number}")).await;
    }
    let mut browser = Browser::of(&service, "acme", true).await;
    let log = format!("{}/attempts", endpoint.replace("/v1", "/console"));
    for (query, event) in [("", "new-1"), ("?outcome=delivered&sort=time", "new-2")] {
        assert_same_pages_back(&mut browser, &format!("{log}{query}"), async || deliver(event).await).await;
    }
}

/// An endpoint that has dropped the events `e0`, `e1` and so on, because its backlog is limited to one event.
async fn service_with_dropped_events(kind: StoreKind, count: u32) -> (Service, String) {
    let service = Service::with_limits(kind, Limits { backlog_events: 1, ..Limits::default() }).await;
    let endpoint = service.endpoint().await;
    for number in 0..=count {
        service.append(&endpoint, &format!("e{number}")).await;
    }
    (service, endpoint)
}

async fn paging_back_shows_the_same_dropped_events_after_events_arrived(kind: StoreKind) {
    let (service, endpoint) = service_with_dropped_events(kind, 110).await;
    let mut browser = Browser::of(&service, "acme", true).await;
    let dropped = format!("{}/dropped", endpoint.replace("/v1", "/console"));
    assert_same_pages_back(&mut browser, &dropped, async || service.append(&endpoint, "new").await).await;
    assert_same_pages_back(&mut browser, &format!("{dropped}?reason=backlog_events"), async || ()).await;
}

async fn paging_back_shows_the_same_audit_entries_after_entries_arrived(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let change = async |number: u32| {
        let changed = service.patch(&endpoint, &json!({"rate": {"events": number + 1}}).to_string()).await;
        assert_eq!(changed.status, 200, "{changed:?}");
    };
    for number in 0..110 {
        change(number).await;
    }
    let mut browser = Browser::of(&service, "acme", true).await;
    for (query, number) in [("", 200), ("?action=endpoint_changed", 201)] {
        assert_same_pages_back(&mut browser, &format!("{WEBHOOKS}/audit{query}"), async || change(number).await).await;
    }
}

async fn paging_back_shows_the_same_workspaces(kind: StoreKind) {
    let service = Service::start(kind).await;
    for number in 0..110 {
        let created = service.put(&format!("/v1/workspaces/w-{number}"), r#"{"plan":"advanced"}"#).await;
        assert!(created.status < 300, "{created:?}");
    }
    let mut admin = sign_in_as_admin(&service).await;
    assert_same_pages_back(&mut admin, "/console/workspaces?query=w-", async || ()).await;
    let second = link(&admin.get("/console/workspaces").await.text, "Next").unwrap();
    let before = admin.get(&second).await.text;
    service.put("/v1/workspaces/w-0-new", r#"{"plan":"advanced"}"#).await;
    assert_eq!(rows(&admin.get(&second).await.text), rows(&before), "a new workspace does not shift the page");
}

async fn paging_back_shows_the_same_rejected_events(kind: StoreKind) {
    let service = Service::start(kind).await;
    reject(&service, 0..60).await;
    let mut admin = sign_in_as_admin(&service).await;
    assert_same_pages_back(&mut admin, "/console/rejected", async || reject(&service, 60..61).await).await;
}

async fn a_page_without_rows_redirects_to_the_first_page(kind: StoreKind) {
    let (service, endpoint) = service_with_dropped_events(kind, 51).await;
    let mut browser = Browser::of(&service, "acme", true).await;
    let dropped = format!("{}/dropped", endpoint.replace("/v1", "/console"));
    let second = link(&browser.get(&dropped).await.text, "Next").expect("a second page");
    let previous = link(&browser.get(&second).await.text, "Previous").expect("a first page");
    assert_eq!(service.post(&format!("{endpoint}/dropped/e50/resend"), "").await.status, 200);
    assert_eq!(location(&browser.get(&second).await), dropped);
    assert_eq!(service.post(&format!("{endpoint}/dropped/e49/resend"), "").await.status, 200);
    assert_eq!(location(&browser.get(&previous).await), dropped, "the previous page would be incomplete");
}

/// The hosts of the webhooks on a page, without `.example`.
fn hosts(page: &str) -> Vec<String> {
    let host = |row: &&str| row.split(".example").next().unwrap().rsplit("//").next().unwrap().to_owned();
    rows(page).iter().map(host).collect()
}

async fn webhooks_can_be_sorted_by_column(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (b, a, c) = (
        add_webhook(&service, "https://b.example/").await,
        add_webhook(&service, "https://a.example/").await,
        add_webhook(&service, "https://c.example/").await,
    );
    let failed = Outcome::Failed(FailureReason::Status);
    for (endpoint, event, outcome) in [(&a, "a1", Outcome::Delivered), (&c, "c1", failed)] {
        service.append(endpoint, event).await;
        service.attempt(endpoint, outcome, AfterFailure::Drop).await;
    }
    for event in ["b1", "b2"] {
        service.append(&b, event).await;
    }
    service.append(&a, "a2").await;
    let mut browser = Browser::of(&service, "acme", true).await;
    let page = browser.get(WEBHOOKS).await.text;
    assert!(hosts(&page) == ["b", "a", "c"] && !page.contains("aria-sort"), "in the order of their creation: {page}");
    for (heading, first, order, reversed) in [
        ("Webhook", ["a", "b", "c"], "ascending", ["c", "b", "a"]),
        ("Status", ["c", "b", "a"], "ascending", ["a", "b", "c"]),
        ("Waiting", ["b", "a", "c"], "descending", ["c", "a", "b"]),
        ("Last 24 hours", ["c", "a", "b"], "ascending", ["a", "c", "b"]),
    ] {
        let sorted = browser.get(&link(&page, heading).unwrap_or_else(|| panic!("{heading}: {page}"))).await.text;
        assert_eq!(hosts(&sorted), first, "{heading}");
        let cell = sorted.split("<th").find(|cell| cell.contains(&format!(">{heading}</a>"))).unwrap();
        assert!(cell.contains(&format!("aria-sort=\"{order}\"")), "{cell}");
        assert_eq!(sorted.matches("aria-sort").count(), 1, "{sorted}");
        let resorted = browser.get(&link(&sorted, heading).unwrap()).await.text;
        assert_eq!(hosts(&resorted), reversed, "{heading}, reversed");
    }
    assert_eq!(hosts(&browser.get(&link(&page, "Dropped").unwrap()).await.text)[0], "c");
    let unknown = browser.get(&format!("{WEBHOOKS}?sort=secret")).await.text;
    assert_eq!(hosts(&unknown), ["b", "a", "c"]);
}

async fn sorting_keeps_the_filter_and_filtering_keeps_the_order(kind: StoreKind) {
    let service = Service::start(kind).await;
    for number in 0..60 {
        add_webhook(&service, &format!("https://r{}.example/{number}", number % 2)).await;
    }
    let mut browser = Browser::of(&service, "acme", true).await;
    let page = browser.get(&format!("{WEBHOOKS}?query=r1.")).await.text;
    let sorted = browser.get(&link(&page, "Webhook").unwrap()).await.text;
    assert!(sorted.contains("30 of 60 webhooks"), "{sorted}");
    assert!(sorted.contains(r#"<input type="hidden" name="sort" value="name">"#), "the filter form keeps the order");
    let next = link(&sorted, "Next").unwrap();
    assert!(next.contains("query=r1.") && next.contains("sort=name") && next.contains("cursor="), "{next}");
    let next = browser.get(&next).await.text;
    assert_eq!((hosts(&next), next.contains("30 of 60 webhooks")), (vec!["r1".to_owned(); 5], true));
}

async fn attempts_can_be_sorted_by_duration(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    for event in ["e1", "e2", "e3"] {
        service.append(&endpoint, event).await;
        let duration_ms = if event == "e2" { 900 } else { 12 };
        service.attempt_for(&endpoint, duration_ms).await;
    }
    let mut browser = Browser::of(&service, "acme", true).await;
    let page = browser.get(&format!("{}/attempts", endpoint.replace("/v1", "/console"))).await.text;
    let events = |page: &str| -> Vec<String> {
        rows(page).iter().map(|row| row.split("<code>").nth(1).unwrap()[..2].to_owned()).collect()
    };
    assert_eq!(events(&page), ["e3", "e2", "e1"]);
    assert!(page.contains("<p class=\"count\">3 events</p>"), "{page}");
    let slowest = browser.get(&link(&page, "Duration").unwrap()).await.text;
    assert_eq!(events(&slowest), ["e2", "e3", "e1"]);
    let oldest = browser.get(&link(&page, "Time").unwrap()).await.text;
    assert_eq!(events(&oldest), ["e1", "e2", "e3"]);
}
