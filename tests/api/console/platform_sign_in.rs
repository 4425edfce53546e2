//! The way from a link in an e-mail to its page, through the platform's sign-in.

use std::net::SocketAddr;
use std::sync::Arc;

use recadero_api::ConsoleOptions;
use serde_json::json;
use url::Url;

use crate::console::{Browser, link, location};
use crate::service::{HttpResponse, Service, StoreKind};

promises! {
    a_link_leads_through_the_platforms_sign_in_to_its_page,
    a_link_to_another_workspace_leads_to_the_platforms_sign_in,
    a_form_without_a_session_leads_to_a_page_that_links_to_the_platform,
    without_a_sign_in_url_the_page_tells_where_the_platform_has_its_webhooks,
    every_page_that_a_token_accepts_exists,
    a_token_refuses_any_page_but_a_known_one_of_its_workspace,
}

const ACME: &str = "/console/workspaces/acme";

async fn with_sign_in(service: &Service) -> SocketAddr {
    let sign_in_url = Some("https://app.example/hooks?region=eu".parse().unwrap());
    service.replica(|api| api.console = Arc::new(ConsoleOptions { sign_in_url, ..ConsoleOptions::default() })).await
}

async fn endpoint_page(service: &Service) -> String {
    service.endpoint().await.replacen("/v1", "/console", 1)
}

async fn token_for(service: &Service, page: &str) -> HttpResponse {
    service.post("/v1/workspaces/acme/tokens", &json!({ "page": page }).to_string()).await
}

fn entry(created: &HttpResponse) -> &str {
    created.body["console_url"].as_str().unwrap().trim_start_matches("https://hooks.example")
}

/// The workspace and the page that the platform's sign-in gets.
fn asked_for(url: &str) -> [String; 2] {
    let url = Url::parse(url).unwrap();
    let query: Vec<_> = url.query_pairs().into_owned().collect();
    let names: Vec<_> = query.iter().map(|(name, _)| name.as_str()).collect();
    assert_eq!(
        (url.host_str(), url.path(), names),
        (Some("app.example"), "/hooks", vec!["region", "workspace", "page"])
    );
    [query[1].1.clone(), query[2].1.clone()]
}

async fn a_link_leads_through_the_platforms_sign_in_to_its_page(kind: StoreKind) {
    let service = Service::start(kind).await;
    let page = format!("{}/dropped", endpoint_page(&service).await);
    let mut browser = Browser::new(&service);
    browser.address = with_sign_in(&service).await;
    for link in [page.clone(), format!("{page}?reason=retries"), format!("{page}/unknown/page")] {
        assert_eq!(asked_for(location(&browser.get(&link).await)), ["acme", &page], "the link grants nothing");
    }
    assert!(location(&browser.get("/console/workspaces").await).starts_with("/console/sign-in"), "no workspace");

    let created = token_for(&service, &page).await;
    assert!(!entry(&created).contains("dropped"), "the page is stored with the code");
    let edited = format!("{}&page={ACME}/audit", entry(&created));
    assert_eq!(location(&browser.get(&edited).await), page);
    assert_eq!(browser.get(&page).await.status, 200);
    assert_eq!(Browser::new(&service).get(entry(&created)).await.status, 401, "the code works once");
}

async fn a_link_to_another_workspace_leads_to_the_platforms_sign_in(kind: StoreKind) {
    let service = Service::start(kind).await;
    let page = endpoint_page(&service).await;
    let mut browser = Browser::of(&service, "other", false).await;
    browser.address = with_sign_in(&service).await;
    assert_eq!(asked_for(location(&browser.get(&page).await)), ["acme", &page]);
    assert_eq!(browser.get("/console/workspaces/other").await.status, 200);
    let created = token_for(&service, &page).await;
    let question = browser.get(entry(&created)).await;
    let code = entry(&created).split_once("code=").unwrap().1;
    assert_eq!(location(&browser.send(&question, "/console/enter", &[("code", code)]).await), page);
}

async fn a_form_without_a_session_leads_to_a_page_that_links_to_the_platform(kind: StoreKind) {
    let service = Service::start(kind).await;
    let page = format!("{}/attempts", endpoint_page(&service).await);
    let mut browser = Browser::new(&service);
    browser.address = with_sign_in(&service).await;
    browser.headers = format!("Referer: https://hooks.example{page}\r\n");
    for response in
        [browser.get(&format!("{page}?status=500")).await, browser.post(&format!("{ACME}/erase"), &[]).await]
    {
        let sign_in = browser.get(location(&response)).await;
        assert_eq!(asked_for(&link(&sign_in.text, "Continue to your account").unwrap()), ["acme", &page]);
    }
}

async fn without_a_sign_in_url_the_page_tells_where_the_platform_has_its_webhooks(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut browser = Browser::new(&service);
    for (language, path) in [("en", "Settings → Integrations → Webhooks"), ("es", "Ajustes → Integraciones → Webhooks")]
    {
        let redirect = browser.get(&format!("{ACME}?lang={language}")).await;
        let page = browser.get(location(&redirect)).await.text;
        assert!(page.find(path).is_some_and(|at| Some(at) < page.find("name=\"token\"")), "{page}");
    }
}

async fn every_page_that_a_token_accepts_exists(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = endpoint_page(&service).await;
    service.append(&endpoint.replacen("/console", "/v1", 1), "order:1").await;
    service.post(&format!("{}/disable", endpoint.replacen("/console", "/v1", 1)), "").await;
    let of_workspace = ["", "/notices", "/audit", "/erase", "/endpoints/new"].map(|page| format!("{ACME}{page}"));
    let of_endpoint = "/enable /attempts /queue /dropped /settings /edit /signatures /test /events/order%3A1 ";
    for page in of_workspace.into_iter().chain(of_endpoint.split(' ').map(|page| format!("{endpoint}{page}"))) {
        let mut browser = Browser::new(&service);
        assert_eq!(location(&browser.get(entry(&token_for(&service, &page).await)).await), page);
        assert_eq!(browser.get(&page).await.status, 200, "{page}");
    }
}

async fn a_token_refuses_any_page_but_a_known_one_of_its_workspace(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = format!("{ACME}/endpoints/ep_1");
    let elsewhere = ["", "/", "//app.example", "https://app.example/", "/console", "/console/workspaces", "/v1/audit"];
    let below_workspace =
        ["/", "/..", "/../other", "?lang=es", "#top", "/revoke-tokens", "/endpoints/x", "\r\nA: b", " "];
    let below_endpoint = ["/", "/delete", "/live", "/events/", "/events/%2E%2e", "/events/a/body", "/events/a\\b"];
    let pages = (elsewhere.map(str::to_owned).into_iter())
        .chain(below_workspace.map(|rest| format!("{ACME}{rest}")))
        .chain(below_endpoint.map(|rest| format!("{endpoint}{rest}")));
    for page in pages {
        let problem = token_for(&service, &page).await.problem();
        assert!(problem.starts_with("422 invalid_body page: must be the path of a page"), "{page:?}: {problem}");
    }
    for page in ["/console/workspaces/other", "/console/workspaces/acme2/notices"] {
        assert!(token_for(&service, page).await.problem().starts_with("422 invalid_body page: belongs to another"));
    }
    let body = json!({"page": ACME, "scopes": ["events:publish"]}).to_string();
    let problem = service.post("/v1/workspaces/acme/tokens", &body).await.problem();
    assert!(problem.starts_with("422 invalid_body page: needs the scope endpoints:read"), "{problem}");
}
