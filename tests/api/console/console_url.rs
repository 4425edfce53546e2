//! Signing in to the console with the `console_url` of a token.

use recadero_api::{CODE_TTL, INVALID_TOKENS_MAX};

use crate::console::{Browser, location};
use crate::service::{Service, StoreKind, TOKEN, send_request};

promises! {
    a_console_url_asks_for_confirmation_before_it_replaces_another_session,
    a_console_url_of_the_same_workspace_needs_no_confirmation,
    a_used_console_url_redirects_signed_in_users_to_their_workspace,
    wrong_codes_are_rate_limited,
    a_console_url_never_contains_the_host_of_the_request,
    session_cookies_are_limited_to_the_host_over_https_and_work_over_http,
}

const ACME: &str = "/console/workspaces/acme";
const OTHER: &str = "/console/workspaces/other";

/// The path of a new `console_url` of a workspace.
async fn console_path(service: &Service, workspace: &str) -> String {
    let created = service.post(&format!("/v1/workspaces/{workspace}/tokens"), "{}").await;
    created.body["console_url"].as_str().unwrap().trim_start_matches("https://hooks.example").to_owned()
}

async fn a_console_url_asks_for_confirmation_before_it_replaces_another_session(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut admin = Browser::new(&service);
    admin.post("/console/sign-in", &[("token", TOKEN)]).await;
    let sessions = [
        (Browser::of(&service, "acme", false).await, "You are signed in to acme."),
        (admin, "You are signed in as an administrator."),
    ];
    for (mut browser, current_session) in sessions {
        let path = console_path(&service, "other").await;
        let code = path.split_once("code=").unwrap().1;
        let page = browser.get(&path).await;
        assert_eq!(page.status, 200, "{page:?}");
        assert!(page.text.contains(current_session) && page.text.contains("signs you in to other"), "{}", page.text);
        assert_eq!(browser.get(ACME).await.status, 200, "the session is not replaced before the confirmation");

        for csrf in ["", "AAAA"] {
            let refused = browser.post("/console/enter", &[("csrf", csrf), ("code", code)]).await;
            assert_eq!(refused.status, 403, "a form of another session");
        }
        browser.headers = "Sec-Fetch-Site: cross-site\r\n".to_owned();
        assert_eq!(
            browser.send(&page, "/console/enter", &[("code", code)]).await.status,
            403,
            "a form of another site"
        );
        browser.headers.clear();
        let mut replaced = browser.clone();
        let signed_in = browser.send(&page, "/console/enter", &[("code", code)]).await;
        assert_eq!(location(&signed_in), OTHER);
        assert_eq!(browser.get(OTHER).await.status, 200);
        assert_eq!(replaced.get(ACME).await.status, 303, "the replaced session has ended");
    }
}

async fn a_console_url_of_the_same_workspace_needs_no_confirmation(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut browser = Browser::of(&service, "acme", true).await;
    let path = console_path(&service, "acme").await;
    assert_eq!(location(&browser.get(&path).await), ACME);
    assert!(browser.get(ACME).await.text.contains("Connect"), "the new session has the rights of the new token");
}

async fn a_used_console_url_redirects_signed_in_users_to_their_workspace(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut browser = Browser::new(&service);
    let path = console_path(&service, "acme").await;
    for _ in 0..2 {
        assert_eq!(location(&browser.get(&path).await), ACME);
    }
    assert!(browser.get(ACME).await.text.contains("This link has expired or has already been used."));
}

async fn wrong_codes_are_rate_limited(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = console_path(&service, "acme").await;
    let mut browser = Browser::new(&service);
    for number in 0..INVALID_TOKENS_MAX {
        assert_eq!(browser.get(&format!("/console/enter?code=wrong-{number}")).await.status, 401);
    }
    let limited = browser.get("/console/enter?code=wrong").await;
    assert!(limited.status == 429 && limited.text.contains("Try again in a minute."), "{limited:?}");
    assert_eq!(browser.post("/console/enter", &[("code", "wrong")]).await.status, 429);
    assert_eq!(location(&browser.get(&path).await), ACME, "a valid code is still accepted");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn beyond_the_limit_wrong_and_expired_codes_are_refused_without_the_store() {
    let mut service = Service::start(StoreKind::Redis).await;
    let expired = console_path(&service, "acme").await;
    service.pass(2 * CODE_TTL);
    let mut browser = Browser::new(&service);
    for _ in 0..INVALID_TOKENS_MAX {
        assert_eq!(browser.get("/console/enter?code=wrong").await.status, 401);
    }
    // A call to the store would now end in 503.
    service.stop_redis();
    assert_eq!(browser.get("/console/enter?code=wrong").await.status, 429);
    assert_eq!(browser.post("/console/enter", &[("code", "wrong")]).await.status, 429);
    assert_eq!(browser.get(&expired).await.status, 429);
}

async fn a_console_url_never_contains_the_host_of_the_request(kind: StoreKind) {
    let service = Service::start(kind).await;
    let address = service.replica(|api| api.public_url = None).await;
    let headers = format!("Authorization: Bearer {TOKEN}\r\nX-Forwarded-Host: evil.example\r\n");
    let created = send_request(address, "POST", "/v1/workspaces/acme/tokens", &headers, "{}").await;
    let path = created.body["console_url"].as_str().unwrap();
    assert!(path.starts_with("/console/enter?code="), "{path}");
    let mut browser = Browser::new(&service);
    browser.address = address;
    assert_eq!(location(&browser.get(path).await), ACME);
}

async fn session_cookies_are_limited_to_the_host_over_https_and_work_over_http(kind: StoreKind) {
    let service = Service::start(kind).await;
    for (public_url, cookie) in [
        (None, "recadero_session"),
        (Some("http://127.0.0.1:8080"), "recadero_session"),
        (Some("https://hooks.example"), "__Host-recadero_session"),
        (Some("https://hooks.example/eu/1"), "__Host-recadero_session-eu-1"),
    ] {
        let mut browser = Browser::new(&service);
        browser.address = service.replica(|api| api.public_url = public_url.map(|url| url.parse().unwrap())).await;
        assert_eq!(browser.post("/console/sign-in", &[("token", TOKEN)]).await.status, 303);
        assert!(browser.cookie(cookie).len() > 32);
        assert_eq!(browser.get(ACME).await.status, 200, "{public_url:?}");
    }
}
