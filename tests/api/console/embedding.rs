//! The console with a platform's branding, and embedded in its pages.

use std::sync::Arc;

use recadero::config::ServeOptions;
use recadero_api::{ConsoleOptions, Spanish, Theme};
use recadero_core::process::clock::Clock;
use recadero_core::reporting::notice::{Notice, NoticeKind};
use recadero_notify::mail::EmailWriter;

use crate::service::{HttpResponse, Service, StoreKind, TOKEN, lane, send_request};

promises!(
    the_configured_sites_can_embed_the_console,
    a_link_can_ask_for_no_header_and_for_a_theme,
    the_host_page_decides_whose_workspace_a_frame_without_a_header_shows,
    the_console_shows_the_configured_branding,
    the_console_uses_the_configured_variant_of_spanish,
);

const WEBHOOKS: &str = "/console/workspaces/acme";

fn header<'a>(response: &'a HttpResponse, name: &str) -> &'a str {
    let line = response
        .head
        .lines()
        .find_map(|line| line.strip_prefix(name))
        .unwrap_or_else(|| panic!("{name}: {response:?}"));
    line.trim_start_matches(": ")
}

fn cookies_of(response: &HttpResponse) -> String {
    let cookies = response.head.lines().filter_map(|line| line.strip_prefix("set-cookie: ")?.split(';').next());
    cookies.collect::<Vec<_>>().join("; ")
}

/// The path of a new `console_url`.
async fn console_path(service: &Service) -> String {
    let created = service.post("/v1/workspaces/acme/tokens", "{}").await.body;
    created["console_url"].as_str().unwrap().trim_start_matches("https://hooks.example").to_owned()
}

async fn the_configured_sites_can_embed_the_console(kind: StoreKind) {
    const FRAME: &str = "Sec-Fetch-Dest: iframe\r\n";
    let service = Service::start(kind).await;
    let new_path = async || console_path(&service).await;
    let sign_in = send_request(service.address, "GET", "/console/sign-in", "", "").await;
    assert!(header(&sign_in, "content-security-policy").ends_with("frame-ancestors 'none'"), "{sign_in:?}");
    let not_configured = send_request(service.address, "GET", &new_path().await, FRAME, "").await;
    assert!(header(&not_configured, "set-cookie").contains("SameSite=Lax"), "{not_configured:?}");

    let embed_origins = vec!["https://app.example".to_owned(), "https://app2.example:8443".to_owned()];
    let options = Arc::new(ConsoleOptions { embed_origins, ..ConsoleOptions::default() });
    let embedded = service.replica(|api| api.console = options).await;
    let sign_in = send_request(embedded, "GET", "/console/sign-in", "", "").await;
    let policy = header(&sign_in, "content-security-policy");
    assert!(policy.ends_with("frame-ancestors https://app.example https://app2.example:8443"), "{policy}");

    let framed = send_request(embedded, "GET", &new_path().await, FRAME, "").await;
    let cookie = header(&framed, "set-cookie");
    for attribute in ["__Host-recadero_session=", "HttpOnly", "Secure", "SameSite=None", "Partitioned"] {
        assert!(cookie.contains(attribute), "{attribute}: {cookie}");
    }
    let cookie = format!("Cookie: {}\r\n{FRAME}", cookie.split(';').next().unwrap());
    assert_eq!(send_request(embedded, "GET", WEBHOOKS, &cookie, "").await.status, 200);
    let top_level = send_request(embedded, "GET", &new_path().await, "Sec-Fetch-Dest: document\r\n", "").await;
    let cookie = header(&top_level, "set-cookie");
    assert!(cookie.contains("SameSite=Lax") && !cookie.contains("Partitioned"), "{cookie}");
}

async fn a_link_can_ask_for_no_header_and_for_a_theme(kind: StoreKind) {
    let service = Service::start(kind).await;
    let options = ConsoleOptions {
        embed_origins: vec!["https://app.example".to_owned()],
        back_url: Some("https://app.example/settings".parse().unwrap()),
        theme: Theme::Light,
        ..ConsoleOptions::default()
    };
    let address = service.replica(|api| api.console = Arc::new(options)).await;
    let get = async |path: &str, cookies: &str, destination: &str| {
        let headers = format!("Cookie: {cookies}\r\nSec-Fetch-Dest: {destination}\r\n");
        send_request(address, "GET", path, &headers, "").await
    };
    let look = |page: HttpResponse| {
        ["<header", "Sign out", "Back</a>", "data-theme=\"dark\""].map(|text| page.text.contains(text))
    };
    let link = format!("{}&embed=true&theme=dark", console_path(&service).await);
    let cookies = cookies_of(&get(&link, "", "iframe").await);
    assert_eq!(look(get(WEBHOOKS, &cookies, "iframe").await), [false, false, false, true]);
    assert_eq!(look(get(WEBHOOKS, &cookies, "document").await), [true; 4], "a window of its own has a header");

    let plain = get(&console_path(&service).await, &cookies, "iframe").await;
    assert!(cookies_of(&plain).ends_with("recadero_look="), "{plain:?}");
    assert_eq!(look(get(WEBHOOKS, &cookies_of(&plain), "iframe").await), [true, true, true, false]);
}

async fn the_host_page_decides_whose_workspace_a_frame_without_a_header_shows(kind: StoreKind) {
    const HOST: &str = "https://app.example";
    let service = Service::start(kind).await;
    let options = ConsoleOptions { embed_origins: vec![HOST.to_owned()], ..ConsoleOptions::default() };
    let address = service.replica(|api| api.console = Arc::new(options)).await;
    let get = async |path: &str, cookies: &str, site: &str| {
        let headers = format!("Cookie: {cookies}\r\nSec-Fetch-Dest: iframe\r\nReferer: {site}/\r\n");
        send_request(address, "GET", path, &headers, "").await
    };
    let of_acme = cookies_of(&get(&format!("{}&embed=true", console_path(&service).await), "", HOST).await);
    let created = service.post("/v1/workspaces/globex/tokens", "{}").await.body;
    let link = created["console_url"].as_str().unwrap().replace("https://hooks.example", "") + "&embed=true";

    let asked = get(&link, &of_acme, "https://other.example").await;
    assert!(asked.text.contains("Switch workspace?") && !asked.text.contains("Keep current"), "{asked:?}");
    assert!(get("/console/help", &of_acme, HOST).await.text.contains("<a href=\"/console\">Webhooks</a>"));
    assert_eq!(header(&get(&link, &of_acme, HOST).await, "location"), "/console/workspaces/globex");
    let sign_in = get(header(&get(WEBHOOKS, &of_acme, HOST).await, "location"), &of_acme, HOST).await;
    assert!(sign_in.text.contains("Reload the page") && !sign_in.text.contains("name=\"token\""), "{sign_in:?}");
}

async fn the_console_shows_the_configured_branding(kind: StoreKind) {
    let service = Service::start(kind).await;
    let options = ConsoleOptions {
        name: "Acme <Webhooks>".to_owned(),
        logo_url: Some("https://cdn.example/logo.svg".parse().unwrap()),
        accent: Some("#ffee00".parse().unwrap()),
        theme: Theme::Dark,
        back_url: Some("https://app.example/settings".parse().unwrap()),
        ..ConsoleOptions::default()
    };
    let address = service.replica(|api| api.console = Arc::new(options)).await;
    let page = send_request(address, "GET", "/console/sign-in", "", "").await;
    for text in [
        "data-theme=\"dark\"",
        " · Acme &#60;Webhooks&#62;</title>",
        "<img src=\"https://cdn.example/logo.svg\"",
        "<a href=\"https://app.example/settings\" target=\"_top\">",
    ] {
        assert!(page.text.contains(text), "{text}: {}", page.text);
    }
    assert!(header(&page, "content-security-policy").contains("img-src 'self' https://cdn.example;"), "{page:?}");
    let link = page.text.split('"').find(|text| text.contains("/accent.css")).unwrap();
    let accent = send_request(address, "GET", link, "", "").await;
    assert!(
        accent.status == 200 && accent.text.contains(":root[data-theme=dark] { --accent: #ffee00; }"),
        "{accent:?}"
    );
    assert!(!accent.text.starts_with(":root { --accent: #ffee00"), "yellow text is unreadable on white");
    assert_eq!(send_request(service.address, "GET", "/console/assets/accent.css", "", "").await.status, 404);
}

async fn the_console_uses_the_configured_variant_of_spanish(kind: StoreKind) {
    let service = Service::start(kind).await;
    service.endpoint().await;
    for (spanish, button) in [(Spanish::Spain, "Añadir webhook"), (Spanish::LatinAmerica, "Agregar webhook")] {
        let options = ConsoleOptions { spanish, ..ConsoleOptions::default() };
        let address = service.replica(|api| api.console = Arc::new(options)).await;
        let signed_in = send_request(address, "GET", &console_path(&service).await, "", "").await;
        let session = header(&signed_in, "set-cookie").split(';').next().unwrap();
        for (language, expected) in [("es", button), ("en", "Add Webhook")] {
            let headers = format!("Cookie: {session}\r\nAccept-Language: {language}\r\n");
            let page = send_request(address, "GET", WEBHOOKS, &headers, "").await;
            assert!(page.text.contains(&format!(">{expected}</a>")), "{expected}: {page:?}");
        }
    }
}

#[tokio::test]
async fn e_mails_have_the_configured_colour() {
    let service = Service::start(StoreKind::Memory).await;
    let endpoint = service.endpoint().await;
    service.put("/v1/workspaces/acme", r#"{"plan": "advanced", "notify": ["owner@acme.example"]}"#).await;
    let options = ServeOptions::from_pairs([("admin-tokens", TOKEN), ("console-accent", "#00695c")]);
    let writer = EmailWriter {
        clock: Clock::system(),
        store: service.store.clone(),
        policy: Arc::new(options.check().unwrap().policy),
        public_url: service.api.public_url.clone(),
        platform: "Acme".to_owned(),
    };
    let lane = lane(&endpoint, 0);
    let notice = Notice {
        id: "n1".to_owned(),
        kind: NoticeKind::Enabled,
        at_ms: 0,
        workspace: lane.workspace,
        endpoint: lane.endpoint,
        event: None,
        reason: String::new(),
        cause: None,
        count: None,
        audit: None,
    };
    let html = writer.write(&notice).await.unwrap().expect("recipients").1.html;
    assert!(html.contains("background:#00695c") && !html.contains("#3b3bd6"), "{html}");
}
