//! A workspace's URLs for notices.

use recadero_core::attempts::attempt::{AttemptResult, FailureReason};
use serde_json::json;

use crate::console::{Browser, location};
use crate::service::{Service, StoreKind};

promises! {
    a_url_for_notices_can_be_set_tested_and_removed_but_is_never_returned,
    urls_for_notices_can_be_set_in_the_console,
}

const NOTICES: &str = "/v1/workspaces/acme/notices";
const SLACK: &str = r#"{"url":"https://hooks.slack.example/services/T0/B0/s3cret"}"#;

async fn a_url_for_notices_can_be_set_tested_and_removed_but_is_never_returned(kind: StoreKind) {
    let service = Service::start(kind).await;
    let slack = format!("{NOTICES}/slack");
    assert_eq!(service.put("/v1/workspaces/unknown/notices/slack", SLACK).await.status, 404);
    assert_eq!(service.put(&format!("{NOTICES}/mail"), SLACK).await.status, 404);
    assert!(service.put(&slack, r#"{"url":"http://a.example/"}"#).await.problem().starts_with("422 invalid_url url"));
    assert!(service.post(&format!("{slack}/test"), "").await.problem().starts_with("404 not_found"));

    let shown = json!({"channel": "slack", "url": "https://hooks.slack.example"});
    assert_eq!(service.put(&slack, SLACK).await.body, shown);
    let webhook = service.put(&format!("{NOTICES}/webhook"), r#"{"url":"https://a.example/"}"#).await.body;
    assert!(webhook["secret"].as_str().unwrap().starts_with("whsec_"), "{webhook}");
    let all = service.get(NOTICES).await.body;
    assert_eq!(all["data"], json!([shown, {"channel": "webhook", "url": "https://a.example"}]));

    let tested = service.post(&format!("{slack}/test"), "").await.body;
    assert_eq!(tested, json!({"delivered": true, "status": 200, "detail": null}));
    let request = service.receivers.requests.lock().unwrap().pop().unwrap();
    assert!(request.url.as_str().ends_with("/s3cret") && request.body.starts_with(b"{\"blocks\":"), "{request:?}");
    let detail = "timed out".to_owned();
    *service.receivers.answer.lock().unwrap() = AttemptResult::Failed { reason: FailureReason::Timeout, detail };
    let tested = service.post(&format!("{slack}/test"), "").await.body;
    assert_eq!(tested, json!({"delivered": false, "status": null, "detail": "timed out"}));

    for _ in 0..2 {
        assert_eq!(service.delete(&slack).await.status, 204);
    }
    assert_eq!(service.get(NOTICES).await.body["data"].as_array().unwrap().len(), 1);
}

async fn urls_for_notices_can_be_set_in_the_console(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let notices = "/console/workspaces/acme/notices";
    let page = browser.get(notices).await;
    let refused = browser.send(&page, &format!("{notices}/slack"), &[("url", "https://10.0.0.1/")]).await;
    assert!(refused.status == 422 && refused.text.contains("Events can only be sent to public"), "{refused:?}");
    let url = [("url", "https://hooks.slack.example/services/s3cret")];
    assert_eq!(location(&browser.send(&page, &format!("{notices}/slack"), &url).await), notices);
    let page = browser.get(notices).await;
    assert!(page.text.contains("https://hooks.slack.example<") && !page.text.contains("s3cret"), "{}", page.text);
    assert_eq!(location(&browser.send(&page, &format!("{notices}/slack/test"), &[]).await), notices);
    assert!(browser.get(notices).await.text.contains("Test notice sent."));
    let saved = browser.send_and_follow(&page, &format!("{notices}/webhook"), &[("url", "https://a.example/")]).await;
    assert!(saved.status == 200 && saved.text.contains("whsec_"), "{saved:?}");
    assert_eq!(location(&browser.send(&page, &format!("{notices}/slack/remove"), &[]).await), notices);
    let mut reader = Browser::of(&service, "acme", true).await;
    let page = reader.get(notices).await.text;
    assert!(page.contains("https://a.example") && !page.contains("<button>Save"), "{page}");
}
