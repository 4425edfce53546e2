//! The tabs of a webhook.

use crate::console::{Browser, link};
use crate::service::{Service, StoreKind};

promises!(
    all_tabs_of_a_webhook_have_the_same_navigation,
    a_sample_can_be_edited_before_it_is_sent,
    the_activity_tab_shows_the_audit_log_of_the_webhook,
);

const TABS: [(&str, &str); 3] = [("", "Overview"), ("/attempts", "Events"), ("/settings", "Settings")];

/// The pages of a webhook: path, title, and the tab that it is under.
const PAGES: [(&str, &str, &str); 8] = [
    ("", "Overview", ""),
    ("/attempts", "Events", "/attempts"),
    ("/queue", "Queue", "/attempts"),
    ("/dropped", "Dropped", "/attempts"),
    ("/test", "Test", ""),
    ("/signatures", "Signing", "/settings"),
    ("/settings", "Settings", "/settings"),
    ("/activity", "Activity", "/settings"),
];

async fn all_tabs_of_a_webhook_have_the_same_navigation(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await.replace("/v1", "/console");
    let (mut browser, mut reader) =
        (Browser::of(&service, "acme", false).await, Browser::of(&service, "acme", true).await);
    for (tab, label, parent) in PAGES {
        let page = browser.get(&format!("{path}{tab}")).await;
        assert_eq!(page.status, 200, "{page:?}");
        let title =
            if tab.is_empty() { "r.example · acme".to_owned() } else { format!("{label} · r.example · acme") };
        assert!(page.text.contains(&format!("<title>{title}")), "{title}: {}", page.text);
        let tabs = page.text.split("<nav class=\"tabs\"").nth(1).unwrap().split("</nav>").next().unwrap();
        assert_eq!(tabs.matches("<li>").count(), TABS.len(), "{tabs}");
        for (other, label) in TABS {
            let current = match (other == tab, other == parent) {
                (true, _) => " aria-current=\"page\"",
                (false, true) => " aria-current=\"true\"",
                (false, false) => "",
            };
            assert!(
                tabs.contains(&format!("<a href=\"{path}{other}\"{current}>{label}</a>")),
                "{tab}: {label}: {tabs}"
            );
        }
        let expected = if tab == "/test" { 403 } else { 200 };
        let read = reader.get(&format!("{path}{tab}")).await;
        assert!(read.status == expected && link(&read.text, "Test").is_none(), "{tab}: {read:?}");
    }
}

async fn a_sample_can_be_edited_before_it_is_sent(kind: StoreKind) {
    let service = Service::start(kind).await;
    let test = format!("{}/test", service.endpoint().await.replace("/v1", "/console"));
    let mut browser = Browser::of(&service, "acme", false).await;
    let page = browser.get(&format!("{test}?event_type=comment.created")).await;
    let body =
        page.text.split("<textarea").nth(1).unwrap().split_once('>').unwrap().1.split("</textarea>").next().unwrap();
    let body = body.replace("&#34;", "\"").replace("&#39;", "'").replace("&#38;", "&");
    assert!(body.contains("\n  \"event_type\": \"comment.created\""), "{body}");
    let id = page.text.split("name=\"event_id\" value=\"").nth(1).unwrap().split('"').next().unwrap();
    let sent = async |browser: &mut Browser, event_type: &str, body: &str| {
        // A browser ends lines with CR LF.
        let body = body.replace('\n', "\r\n");
        let fields =
            [("event_type", event_type), ("event_id", id), ("body_type", "comment.created"), ("body", body.as_str())];
        assert!(browser.send(&page, &test, &fields).await.status < 400);
        let requests = service.receivers.requests.lock().unwrap();
        String::from_utf8(requests.last().unwrap().body.to_vec()).unwrap()
    };
    let sample = sent(&mut browser, "comment.created", &body).await;
    assert!(
        sample.contains("\"event_type\":\"comment.created\""),
        "an unchanged sample is sent in compact form: {sample}"
    );
    let edited = sent(&mut browser, "comment.created", &body.replace("comment.created", "mine")).await;
    assert!(edited.contains("\n  \"event_type\": \"mine\"") && !edited.contains('\r'), "{edited}");
    let other = sent(&mut browser, "contact.created", &body).await;
    assert!(other.contains("\"event_type\":\"contact.created\""), "the sample follows the selected type: {other}");
    for body in [&sample, &edited, &other] {
        assert!(body.contains("\"test-") && !body.contains(id), "each test event has a new id: {body}");
        assert!(body.contains("\"ana@customer.test\""), "nothing but the id is replaced: {body}");
    }
}

async fn the_activity_tab_shows_the_audit_log_of_the_webhook(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (one, other) = (service.endpoint().await, service.endpoint().await);
    service.post(&format!("{one}/disable"), "{}").await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let activity = format!("{}/activity", one.replace("/v1", "/console"));
    let page = browser.get(&activity).await.text;
    assert!(page.contains("Webhook disabled</th>") && page.contains("Webhook added</th>"), "{page}");
    assert!(!page.contains("Signed in</th>") && !page.contains(other.rsplit('/').next().unwrap()), "{page}");
    let filtered = browser.get(&format!("{activity}?action=endpoint_created")).await.text;
    assert!(!filtered.contains("Webhook disabled</th>") && filtered.contains("Webhook added</th>"), "{filtered}");
    assert_eq!(link(&filtered, "Clear filters"), Some(activity));
}
