//! Console sessions: their rights, their end and their number.

use std::time::Duration;

use serde_json::json;

use crate::console::{Browser, location};
use crate::service::{OTHER_TOKEN, Service, StoreKind, TOKEN, TOKEN_KEY, admin_tokens, send_request, token_keys};

promises! {
    signing_out_ends_the_session_on_every_replica,
    signing_in_again_ends_the_earlier_session,
    session_cookies_and_bearer_tokens_are_not_interchangeable,
    a_session_ends_with_its_token_or_after_12_hours,
    a_session_ends_when_its_token_key_or_admin_token_is_removed,
    the_number_of_sessions_of_a_workspace_is_limited,
}

const SESSION: &str = "__Host-recadero_session";
const WEBHOOKS: &str = "/console/workspaces/acme";
const HOUR: Duration = Duration::from_secs(60 * 60);

async fn sign_in(service: &Service, token: &str) -> Browser {
    let mut browser = Browser::new(service);
    let response = browser.post("/console/sign-in", &[("token", token)]).await;
    assert_eq!(response.status, 303, "{response:?}");
    browser
}

async fn signing_out_ends_the_session_on_every_replica(kind: StoreKind) {
    let service = Service::start(kind).await;
    let replica = service.replica(|_| {}).await;
    for token in [TOKEN, &service.token("acme", false).await] {
        let mut browser = sign_in(&service, token).await;
        let page = browser.get(WEBHOOKS).await;
        let mut copy = browser.clone();
        copy.address = replica;
        assert_eq!(copy.get(WEBHOOKS).await.status, 200, "a session is valid on every replica");
        browser.send(&page, "/console/sign-out", &[]).await;
        assert!(
            location(&copy.get(WEBHOOKS).await).starts_with("/console/sign-in"),
            "copies of the cookie are invalid"
        );
        copy.address = service.address;
        assert_eq!(copy.get(WEBHOOKS).await.status, 303);
        assert_eq!(copy.send(&page, "/console/sign-out", &[]).await.status, 303, "signing out can be repeated");
    }
}

async fn signing_in_again_ends_the_earlier_session(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut browser = sign_in(&service, TOKEN).await;
    let mut earlier = browser.clone();
    browser.post("/console/sign-in", &[("token", "wrong")]).await;
    assert_eq!(earlier.get(WEBHOOKS).await.status, 200, "a wrong token does not end the session");
    browser.post("/console/sign-in", &[("token", TOKEN)]).await;
    assert_eq!((browser.get(WEBHOOKS).await.status, earlier.get(WEBHOOKS).await.status), (200, 303));
}

async fn session_cookies_and_bearer_tokens_are_not_interchangeable(kind: StoreKind) {
    let service = Service::start(kind).await;
    for token in [TOKEN, &service.token("acme", false).await] {
        let browser = sign_in(&service, token).await;
        let cookie = browser.cookie(SESSION);
        for bearer in [cookie.to_owned(), format!("rwt_{cookie}")] {
            let response = service.send_as(&bearer, "GET", "/v1/workspaces/acme", "").await;
            assert!(response.problem().starts_with("401 unauthorized "), "{response:?}");
        }
        for value in [token, token.trim_start_matches("rwt_")] {
            let headers = format!("Cookie: {SESSION}={value}\r\n");
            assert_eq!(send_request(service.address, "GET", WEBHOOKS, &headers, "").await.status, 303, "{value}");
        }
    }
}

async fn a_session_ends_with_its_token_or_after_12_hours(kind: StoreKind) {
    let service = Service::start(kind).await;
    let create_token = async |ttl_s: u64| {
        let created = service.post("/v1/workspaces/acme/tokens", &json!({"ttl_seconds": ttl_s}).to_string()).await;
        created.body["token"].as_str().unwrap().to_owned()
    };
    let (hour, year) = (create_token(60 * 60).await, create_token(31_536_000).await);
    let mut with_hour = sign_in(&service, &hour).await;
    let mut others = [sign_in(&service, &year).await, sign_in(&service, TOKEN).await];
    service.pass(HOUR);
    assert_eq!(with_hour.get(WEBHOOKS).await.status, 303);
    service.pass(11 * HOUR - Duration::from_secs(1));
    for browser in &mut others {
        assert_eq!(browser.get(WEBHOOKS).await.status, 200);
    }
    service.pass(Duration::from_secs(1));
    for browser in &mut others {
        assert_eq!(browser.get(WEBHOOKS).await.status, 303);
    }
    assert_eq!(service.send_as(&year, "GET", "/v1/workspaces/acme", "").await.status, 200, "the token is still valid");
}

async fn a_session_ends_when_its_token_key_or_admin_token_is_removed(kind: StoreKind) {
    const NEW_KEY: &str = "a-new-key-for-workspace-tokens-012345";
    let service = Service::start(kind).await;
    let token = service.token("acme", false).await;
    let created = service.post("/v1/workspaces/acme/tokens", "{}").await;
    let (_, console_url) = created.body["console_url"].as_str().unwrap().split_once("hooks.example").unwrap();
    let with_both_keys = service.replica(|api| api.tokens = token_keys(&[NEW_KEY, TOKEN_KEY])).await;
    let with_new_key = service.replica(|api| {
        api.admin_tokens = admin_tokens(&[OTHER_TOKEN]);
        api.tokens = token_keys(&[NEW_KEY]);
    });
    let with_new_key = with_new_key.await;
    for credential in [TOKEN, &token, console_url] {
        // The replica signs with the new key, but the session still depends on the key of the token.
        let mut browser = Browser::new(&service);
        browser.address = with_both_keys;
        let response = match credential.starts_with('/') {
            true => browser.get(credential).await,
            false => browser.post("/console/sign-in", &[("token", credential)]).await,
        };
        assert_eq!(response.status, 303, "{response:?}");
        assert_eq!(browser.get(WEBHOOKS).await.status, 200);
        browser.address = with_new_key;
        assert_eq!(browser.get(WEBHOOKS).await.status, 303, "{credential}");
    }
}

async fn the_number_of_sessions_of_a_workspace_is_limited(kind: StoreKind) {
    const SESSIONS_MAX: usize = 1024;
    let service = Service::start(kind).await;
    let token = service.token("acme", false).await;
    let mut other = Browser::of(&service, "other", false).await;
    let mut browsers = Vec::new();
    for _ in 0..SESSIONS_MAX + 200 {
        browsers.push(sign_in(&service, &token).await);
    }
    assert_eq!(browsers.last_mut().unwrap().get(WEBHOOKS).await.status, 200, "the newest session is valid");
    let mut valid = 0;
    for browser in &mut browsers {
        valid += usize::from(browser.get("/console/").await.head.contains(WEBHOOKS));
    }
    assert!((SESSIONS_MAX / 2..=SESSIONS_MAX).contains(&valid), "{valid}");
    assert_eq!(
        other.get("/console/workspaces/other").await.status,
        200,
        "sessions of other workspaces are not affected"
    );
}
