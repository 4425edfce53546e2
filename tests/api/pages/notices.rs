//! Customers learn that nobody gets their notices before a webhook fails.

use recadero_core::settings::policy::{MailServer, Policy};

use crate::console::Browser;
use crate::service::{Service, StoreKind};

promises! {
    the_console_says_that_nobody_gets_notices_until_there_is_an_address_or_a_channel,
    an_address_is_no_recipient_without_a_mail_server,
}

const WORKSPACE: &str = "/v1/workspaces/acme";
const LIST: &str = "/console/workspaces/acme";
const NOTICES: &str = "/console/workspaces/acme/notices";
const NOBODY: &str = "Nobody is notified if a webhook fails.";
const NO_ADDRESS: &str = "This workspace has no address.";

/// Whether the list of webhooks and the page of notices warn.
async fn warnings(browser: &mut Browser) -> [bool; 2] {
    [browser.get(LIST).await.text.contains(NOBODY), browser.get(NOTICES).await.text.contains(NOBODY)]
}

async fn the_console_says_that_nobody_gets_notices_until_there_is_an_address_or_a_channel(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    assert_eq!(service.patch(WORKSPACE, r#"{"notify":[]}"#).await.status, 200);
    assert_eq!(warnings(&mut browser).await, [false, true], "there is no webhook yet");
    service.endpoint().await;
    assert_eq!(warnings(&mut browser).await, [true, true]);
    let page = browser.get(NOTICES).await;
    assert!(page.text.contains(NO_ADDRESS), "{}", page.text);

    browser.send(&page, &format!("{NOTICES}/slack"), &[("url", "https://hooks.slack.example/a")]).await;
    assert_eq!(warnings(&mut browser).await, [false, false]);
    assert!(browser.get(NOTICES).await.text.contains(NO_ADDRESS));

    service.delete(&format!("{WORKSPACE}/notices/slack")).await;
    service.patch(WORKSPACE, r#"{"notify":["ana@acme.test"]}"#).await;
    assert_eq!(warnings(&mut browser).await, [false, false]);
    assert!(!browser.get(NOTICES).await.text.contains(NO_ADDRESS));
}

async fn an_address_is_no_recipient_without_a_mail_server(kind: StoreKind) {
    let policy = Policy { mail_server: MailServer::Absent, ..Policy::default() };
    let service = Service::with_policy(kind, policy).await;
    assert_eq!(service.put(WORKSPACE, r#"{"plan":"advanced","notify":["ana@acme.test"]}"#).await.status, 200);
    service.endpoint().await;
    let mut browser = Browser::of(&service, "acme", false).await;
    assert_eq!(warnings(&mut browser).await, [true, true]);
}
