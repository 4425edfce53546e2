//! The console over HTTP: sessions, permissions, forms, security headers and languages.

mod console_url;
mod embedding;
mod kept_input;
mod platform_sign_in;
mod sessions;

use std::net::SocketAddr;
use std::time::Duration;

use crate::service::{self, HttpResponse, Service, StoreKind, TOKEN};

promises!(
    a_console_url_signs_in_once_and_redirects_to_a_url_without_its_code,
    users_can_sign_in_with_a_token_and_sign_out,
    requests_without_a_session_are_redirected_to_sign_in,
    forms_from_other_sites_or_sessions_are_refused,
    read_only_users_see_no_buttons_and_can_change_nothing,
    pages_of_other_workspaces_are_refused,
    every_page_has_a_strict_content_security_policy,
    a_selected_language_overrides_that_of_the_browser,
    an_endpoint_can_be_disabled_and_enabled_without_javascript,
);

/// A browser without JavaScript. It stores cookies and submits forms.
#[derive(Clone)]
pub struct Browser {
    /// The replica that it sends requests to.
    pub address: SocketAddr,
    cookies: Vec<(String, String)>,
    /// Additional headers of every request. Each ends with a line break.
    pub headers: String,
}

impl Browser {
    pub fn new(service: &Service) -> Self {
        Self { address: service.address, cookies: Vec::new(), headers: String::new() }
    }

    /// A browser that is signed in with a new workspace token.
    pub async fn of(service: &Service, workspace: &str, read_only: bool) -> Self {
        let token = service.token(workspace, read_only).await;
        let mut browser = Self::new(service);
        let response = browser.post("/console/sign-in", &[("token", &token)]).await;
        assert_eq!(response.status, 303, "{response:?}");
        browser
    }

    pub async fn get(&mut self, path: &str) -> HttpResponse {
        self.request("GET", path, "").await
    }

    pub fn cookie(&self, name: &str) -> &str {
        self.cookies.iter().find(|(stored, _)| stored == name).map(|(_, value)| value).unwrap()
    }

    /// Posts only these fields, without the CSRF token of a page.
    pub async fn post(&mut self, path: &str, fields: &[(&str, &str)]) -> HttpResponse {
        let body = url::form_urlencoded::Serializer::new(String::new()).extend_pairs(fields).finish();
        self.request("POST", path, &body).await
    }

    /// Submits a form of a page, with its CSRF token.
    pub async fn send(&mut self, page: &HttpResponse, path: &str, fields: &[(&str, &str)]) -> HttpResponse {
        let csrf = csrf(page);
        let fields: Vec<_> = [("csrf", csrf.as_str())].into_iter().chain(fields.iter().copied()).collect();
        self.post(path, &fields).await
    }

    /// Submits a form that must redirect, and returns the page that it leads to.
    pub async fn send_and_follow(&mut self, page: &HttpResponse, path: &str, fields: &[(&str, &str)]) -> HttpResponse {
        let response = self.send(page, path, fields).await;
        self.get(location(&response)).await
    }

    async fn request(&mut self, method: &str, path: &str, body: &str) -> HttpResponse {
        let cookies: Vec<_> = self.cookies.iter().map(|(name, value)| format!("{name}={value}")).collect();
        let headers = match cookies.is_empty() {
            true => self.headers.clone(),
            false => format!("Cookie: {}\r\n{}", cookies.join("; "), self.headers),
        };
        let response = service::send_request(self.address, method, path, &headers, body).await;
        for line in response.head.lines().filter_map(|line| line.strip_prefix("set-cookie: ")) {
            let (name, rest) = line.split_once('=').unwrap();
            assert!(rest.contains("HttpOnly") && rest.contains("SameSite=Lax"), "{line}");
            // Browsers accept the prefix `__Host-` only on secure cookies with `Path=/` and without `Domain`.
            let is_secure = rest.split("; ").any(|attribute| attribute == "Secure");
            let path = if is_secure { "Path=/" } else { "Path=/console" };
            assert!(rest.split("; ").any(|attribute| attribute == path), "{line}");
            assert!(name.starts_with("__Host-") == is_secure && !rest.contains("Domain"), "{line}");
            self.cookies.retain(|(stored, _)| stored != name);
            if !rest.contains("Max-Age=0") {
                self.cookies.push((name.to_owned(), rest.split(';').next().unwrap().to_owned()));
            }
        }
        response
    }
}

/// The target of a redirect.
pub fn location(response: &HttpResponse) -> &str {
    assert_eq!(response.status, 303, "{response:?}");
    response.head.lines().find_map(|line| line.strip_prefix("location: ")).unwrap()
}

/// The URL of the first link with this text.
pub fn link(page: &str, text: &str) -> Option<String> {
    let (before, _) = page.split_once(&format!(">{text}</a>"))?;
    Some(before.rsplit("href=\"").next()?.split('"').next()?.replace("&#38;", "&"))
}

fn csrf(page: &HttpResponse) -> String {
    let rest = page.text.split("name=\"csrf\" value=\"").nth(1).unwrap_or_else(|| panic!("no form: {page:?}"));
    rest.split('"').next().unwrap().to_owned()
}

const WEBHOOKS: &str = "/console/workspaces/acme";

async fn a_console_url_signs_in_once_and_redirects_to_a_url_without_its_code(kind: StoreKind) {
    let service = Service::start(kind).await;
    let created = service.post("/v1/workspaces/acme/tokens", "{}").await;
    let url = created.body["console_url"].as_str().unwrap();
    let path = url.strip_prefix("https://hooks.example").unwrap();

    let mut browser = Browser::new(&service);
    let head = browser.request("HEAD", path, "").await;
    assert_eq!(head.status, 204, "a HEAD request does not use the code");
    assert_eq!(location(&browser.get(path).await), WEBHOOKS);
    assert_eq!(browser.get(WEBHOOKS).await.status, 200);

    let mut other = Browser::new(&service);
    let reused = other.get(path).await;
    assert_eq!(reused.status, 401, "{reused:?}");
    assert!(reused.text.contains("This link has expired or has already been used."), "{}", reused.text);
    assert_eq!(other.get("/console/enter").await.status, 401);

    service.pass(Duration::from_secs(60 * 60));
    assert_eq!(browser.get(WEBHOOKS).await.status, 303, "the token has expired");
}

async fn users_can_sign_in_with_a_token_and_sign_out(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut browser = Browser::new(&service);
    let invalid = browser.post("/console/sign-in", &[("token", "wrong")]).await;
    assert_eq!(invalid.status, 401);
    assert!(invalid.text.contains("Invalid or expired token"), "{}", invalid.text);

    let signed_in = browser.post("/console/sign-in", &[("token", TOKEN), ("next", WEBHOOKS)]).await;
    assert_eq!(location(&signed_in), WEBHOOKS);
    assert!(!signed_in.head.contains(TOKEN), "the admin token is not stored in the browser");
    let page = browser.get(WEBHOOKS).await;
    assert_eq!(page.status, 200, "{page:?}");

    assert_eq!(location(&browser.send(&page, "/console/sign-out", &[]).await), "/console/sign-in");
    assert_eq!(browser.get(WEBHOOKS).await.status, 303);

    for target in ["https://elsewhere.example/", "//elsewhere.example", "/consoles", "/v1/workspaces"] {
        let signed_in = browser.post("/console/sign-in", &[("token", TOKEN), ("next", target)]).await;
        assert_eq!(location(&signed_in), "/console", "{target}");
    }
    service.pass(Duration::from_secs(12 * 60 * 60));
    assert_eq!(browser.get(WEBHOOKS).await.status, 303, "an administrator's session ends after 12 hours");
}

async fn requests_without_a_session_are_redirected_to_sign_in(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut browser = Browser::new(&service);
    let refused = browser.get("/console/workspaces/acme?x=1").await;
    assert_eq!(location(&refused), "/console/sign-in?next=%2Fconsole%2Fworkspaces%2Facme%3Fx%3D1");
    for cookie in ["rwt_AAAA", "ras_AAAA", TOKEN, ""] {
        browser.headers = format!("Cookie: __Host-recadero_session={cookie}\r\n");
        assert_eq!(browser.get(WEBHOOKS).await.status, 303, "{cookie}");
    }
}

async fn forms_from_other_sites_or_sessions_are_refused(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let disable = format!("{}/disable", endpoint.replace("/v1", "/console"));
    let mut browser = Browser::of(&service, "acme", false).await;
    let page = browser.get(WEBHOOKS).await;
    let mut other = Browser::of(&service, "elsewhere", false).await;
    let others_page = other.get("/console/workspaces/elsewhere").await;

    for fields in [vec![], vec![("csrf", "")], vec![("csrf", "AAAA")]] {
        assert_eq!(browser.post(&disable, &fields).await.status, 403, "{fields:?}");
    }
    assert_eq!(browser.send(&others_page, &disable, &[]).await.status, 403, "a form of another session");
    for header in
        ["Sec-Fetch-Site: cross-site", "Sec-Fetch-Site: same-site", "Origin: https://evil.example", "Origin: null"]
    {
        browser.headers = format!("{header}\r\n");
        assert_eq!(browser.send(&page, &disable, &[]).await.status, 403, "{header}");
        assert_eq!(browser.post("/console/sign-in", &[("token", TOKEN)]).await.status, 403, "{header}");
    }
    assert_eq!(service.get(&endpoint).await.body["status"], "enabled");
    for header in ["Sec-Fetch-Site: same-origin", "Origin: http://t"] {
        browser.headers = format!("{header}\r\n");
        assert_eq!(browser.send(&page, &disable, &[]).await.status, 303, "{header}");
    }
    assert_eq!(service.get(&endpoint).await.body["status"], "disabled");
}

async fn read_only_users_see_no_buttons_and_can_change_nothing(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let mut browser = Browser::of(&service, "acme", true).await;
    let page = browser.get(WEBHOOKS).await;
    assert!(page.text.contains("https://r.example/") && !page.text.contains("/disable"), "{}", page.text);
    let webhook = endpoint.replace("/v1", "/console");
    for path in ["", "/attempts", "/dropped", "/settings"].map(|tab| format!("{webhook}{tab}")) {
        let path = &path;
        let page = browser.get(path).await;
        assert_eq!(page.status, 200, "{page:?}");
        let forms: Vec<_> = page.text.split("<form").skip(1).filter(|form| form.contains("method=\"post\"")).collect();
        assert_eq!(forms.len(), 2, "only the language and sign-out forms: {path} {forms:?}");
    }
    assert_eq!(browser.get(&format!("{WEBHOOKS}/endpoints/new")).await.status, 403);
    for action in ["edit", "delete", "enable", "disable", "rotate-secret"] {
        assert_eq!(browser.get(&format!("{webhook}/{action}")).await.status, 403, "{action}");
    }
    let disable = format!("{webhook}/disable");
    let refused = browser.send(&page, &disable, &[]).await;
    assert_eq!(refused.status, 403);
    assert!(refused.text.contains("You have read-only access."), "{}", refused.text);
    assert_eq!(service.get(&endpoint).await.body["status"], "enabled");
    assert_eq!(browser.send(&page, "/console/sign-out", &[]).await.status, 303);
}

async fn pages_of_other_workspaces_are_refused(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await.replace("/v1", "/console");
    let mut browser = Browser::of(&service, "elsewhere", false).await;
    let own = browser.get("/console/workspaces/elsewhere").await;
    for path in [WEBHOOKS, "/console/workspaces"] {
        assert!([403, 404].contains(&browser.get(path).await.status), "{path}");
    }
    let refused = browser.send(&own, &format!("{endpoint}/disable"), &[]).await;
    assert_eq!(refused.status, 403, "{refused:?}");
    assert!(!browser.get(WEBHOOKS).await.text.contains("r.example"));
}

async fn every_page_has_a_strict_content_security_policy(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let endpoint = service.endpoint().await.replace("/v1", "/console");
    let edit = format!("{endpoint}/edit");
    let dropped = format!("{endpoint}/dropped");
    assert_eq!(location(&browser.get("/").await), "/console");
    let outside = ["/console", "/console/sign-in", "/console/enter?code=x", "/console/no/such/page"];
    for path in [WEBHOOKS, &endpoint, &edit, &dropped].into_iter().chain(outside) {
        let response = browser.get(path).await;
        let policy = response.head.lines().find(|line| line.starts_with("content-security-policy: ")).unwrap();
        assert!(policy.contains("default-src 'none'") && !policy.contains("unsafe"), "{policy}");
        assert!(response.head.contains("x-content-type-options: nosniff"), "{response:?}");
        assert!(response.head.contains("cache-control: no-store"), "{response:?}");
        for inline in ["<style", " style=", " onclick=", "javascript:", "<script>"] {
            assert!(!response.text.contains(inline), "{path}: {inline}");
        }
        // All files come from the console itself, and exist.
        for (kind, after) in [("src", " src=\""), ("href", "<link rel=\"stylesheet\" href=\"")] {
            for file in response.text.split(after).skip(1).map(|rest| rest.split('"').next().unwrap()) {
                assert!(file.starts_with("/console/assets/"), "{kind} {file}");
                let file = browser.get(file).await;
                assert!(file.status == 200 && file.head.contains("immutable"), "{}", file.head);
            }
        }
    }
}

async fn a_selected_language_overrides_that_of_the_browser(kind: StoreKind) {
    let service = Service::start(kind).await;
    service.endpoint().await;
    let mut browser = Browser::of(&service, "acme", false).await;
    assert!(browser.get(WEBHOOKS).await.text.contains("<html lang=\"en\">"));
    browser.headers = "Accept-Language: es-MX,es;q=0.9,en;q=0.8\r\n".to_owned();
    let spanish = browser.get(WEBHOOKS).await.text;
    for text in ["<html lang=\"es\">", "Acción", "Deshabilitar", "Cerrar sesión"] {
        assert!(spanish.contains(text), "{text}: {spanish}");
    }
    let switched = browser.post("/console/language", &[("to", "en"), ("back", WEBHOOKS)]).await;
    assert_eq!(location(&switched), WEBHOOKS);
    assert!(browser.get(WEBHOOKS).await.text.contains("<html lang=\"en\">"));
    let external = browser.post("/console/language", &[("to", "es"), ("back", "https://elsewhere.example")]).await;
    assert_eq!(location(&external), "/console");
}

async fn an_endpoint_can_be_disabled_and_enabled_without_javascript(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let webhook = endpoint.replace("/v1", "/console");
    let mut browser = Browser::of(&service, "acme", false).await;
    let page = browser.get(WEBHOOKS).await;
    let response = browser.send(&page, &format!("{webhook}/disable"), &[("from", "list")]).await;
    assert_eq!(location(&response), WEBHOOKS);
    let page = browser.get(WEBHOOKS).await;
    assert!(page.text.contains("Webhook disabled."), "{}", page.text);
    assert!(!browser.get(WEBHOOKS).await.text.contains("Webhook disabled."), "the message is shown only once");
    assert_eq!(service.get(&endpoint).await.body["status"], "disabled");

    service.append(&endpoint, "1").await;
    let response = browser.send(&page, &format!("{webhook}/enable"), &[("from", "list"), ("backlog", "discard")]).await;
    assert_eq!(location(&response), webhook);
    assert!(browser.get(&webhook).await.text.contains("Webhook enabled. 1 event discarded."));
    assert_eq!(service.get(&endpoint).await.body["status"], "enabled");
    assert_eq!(service.get(&endpoint).await.body["backlog"]["events"], 0);

    let unknown = browser.send(&page, &format!("{WEBHOOKS}/endpoints/ep_none/enable"), &[]).await;
    assert!(
        unknown.status == 404 && unknown.text.contains("This webhook does not exist or has been deleted."),
        "{unknown:?}"
    );
}

/// Removes the tags of links from a page, and keeps their text.
pub fn without_links(html: &str) -> String {
    let parts = html.split("<a ").enumerate();
    let parts = parts.map(|(number, part)| if number == 0 { part } else { part.split_once('>').expect("a tag").1 });
    parts.collect::<String>().replace("</a>", "")
}
