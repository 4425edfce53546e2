//! A form leads to a page that shows its result, and that page can be loaded again without repeating anything.

use crate::console::{Browser, location};
use crate::service::{Service, StoreKind};

promises!(
    a_secret_is_shown_once_and_only_in_the_session_that_has_asked,
    an_erasure_can_be_reloaded_and_has_no_contact_in_its_urls,
    the_question_before_a_resend_is_a_page_that_changes_nothing,
);

const WEBHOOKS: &str = "/console/workspaces/acme";

/// The path of a new webhook's overview, and an owner who is signed in.
async fn with_webhook(service: &Service) -> (String, Browser) {
    let path = service.endpoint().await.replace("/v1", "/console");
    (path, Browser::of(service, "acme", false).await)
}

async fn a_secret_is_shown_once_and_only_in_the_session_that_has_asked(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (path, mut browser) = with_webhook(&service).await;
    let mut colleague = Browser::of(&service, "acme", false).await;
    let question = browser.get(&format!("{path}/rotate-secret")).await;
    let newest = question.text.split("name=\"newest\" value=\"").nth(1).unwrap().split('"').next().unwrap();
    for (action, fields) in [
        (format!("{path}/reveal-secret"), vec![]),
        (format!("{path}/rotate-secret"), vec![("newest", newest)]),
        (format!("{WEBHOOKS}/notices/webhook"), vec![("url", "https://a.example/")]),
    ] {
        let sent = browser.send(&question, &action, &fields).await;
        assert!(!sent.head.contains("whsec_"), "{sent:?}");
        let result = location(&sent);
        assert!(!colleague.get(result).await.text.contains("whsec_"), "{action}");
        assert!(browser.get(result).await.text.contains("whsec_"), "{action}");
        let reloaded = browser.get(result).await;
        assert!(reloaded.status < 400 && !reloaded.text.contains("whsec_"), "{action}: {reloaded:?}");
    }
    assert_eq!(location(&browser.get(&format!("{path}/secret")).await), format!("{path}/signatures"));
}

async fn an_erasure_can_be_reloaded_and_has_no_contact_in_its_urls(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    service.append_for(&endpoint, 0, "e", Some("marta"), "{}").await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let erase = format!("{WEBHOOKS}/erase");
    let form = browser.get(&erase).await;
    let asked = browser.send(&form, &erase, &[("contact_id", "marta")]).await;
    assert!(browser.get(location(&asked)).await.text.contains("Erase the data of contact marta?"));
    let erased = browser.send(&form, &erase, &[("contact_id", "marta"), ("confirmed", "1")]).await;
    for _ in 0..2 {
        let receipt = browser.get(location(&erased)).await.text;
        assert!(receipt.contains("<dt>Queued events</dt><dd>1</dd>"), "{receipt}");
    }
    assert!(!location(&asked).contains("marta") && !location(&erased).contains("marta"));
    let back = browser.get(location(&asked)).await;
    assert!(back.status == 200 && !back.text.contains("marta"), "the question has been answered: {back:?}");
}

async fn the_question_before_a_resend_is_a_page_that_changes_nothing(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    service.drop_event(&endpoint, "lost").await;
    service.pass(std::time::Duration::from_secs(60));
    let replay = format!("{}/replay", endpoint.replace("/v1", "/console"));
    let mut browser = Browser::of(&service, "acme", false).await;
    let page = browser.get(WEBHOOKS).await;
    let pressed = browser.send(&page, &replay, &[("state", "dropped")]).await;
    assert_eq!(location(&pressed), format!("{replay}?state=dropped"), "the CSRF token is left out");
    let question = browser.get(&format!("{replay}?state=dropped&confirmed=1")).await;
    assert!(question.text.contains("Resend 1 event?"), "{question:?}");
    assert_eq!(service.get(&format!("{endpoint}/replay")).await.status, 404);
    assert_eq!(Browser::of(&service, "acme", true).await.get(location(&pressed)).await.status, 403);

    assert!(!question.text.contains("Last resend"), "{question:?}");
    location(&browser.send(&page, &replay, &[("state", "dropped"), ("confirmed", "1")]).await);
    let back = browser.get(location(&pressed)).await;
    assert!(back.text.contains("Last resend"), "Back shows that it has been answered: {back:?}");
}
