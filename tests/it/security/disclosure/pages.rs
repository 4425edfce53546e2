//! Reads the console. Every viewer opens all pages that an administrator can reach, even without a link to them.

use std::collections::BTreeSet;
use std::path::Path;

use reqwest::{Client, RequestBuilder, redirect};

use super::Viewer;
use super::site::Site;
use crate::rig::recadero::ADMIN_TOKEN;

struct Session {
    client: Client,
    base: String,
    cookies: Vec<String>,
}

impl Session {
    /// Signs in with the link, or else with the token.
    async fn open(site: &Site, token: &str, link: Option<&str>) -> Self {
        let client = Client::builder().redirect(redirect::Policy::none()).build().unwrap();
        let mut session = Self { client, base: site.service.process.http(), cookies: Vec::new() };
        match link {
            Some(link) => session.get(link).await,
            None => session.post("/console/sign-in", &format!("token={token}")).await,
        };
        session
    }

    async fn get(&mut self, path: &str) -> String {
        self.send(self.client.get(format!("{}{path}", self.base))).await
    }

    async fn post(&mut self, path: &str, form: &str) -> String {
        let request = self.client.post(format!("{}{path}", self.base)).header("sec-fetch-site", "same-origin");
        self.send(request.header("content-type", "application/x-www-form-urlencoded").body(form.to_owned())).await
    }

    /// Sends a form of this session, and returns the page that follows it.
    async fn submit(&mut self, path: &str, fields: &str) -> String {
        let page = self.get("/console/workspaces/acme").await;
        let csrf = values_after(&page, r#"name="csrf" value=""#).next().unwrap_or_default();
        let response = self.post(path, &format!("csrf={csrf}&{fields}")).await;
        match values_after(&response, r#""location": ""#).next() {
            Some(next) => self.get(&next).await,
            None => response.clone(),
        }
    }

    /// Returns the headers and the body.
    async fn send(&mut self, request: RequestBuilder) -> String {
        let response = request.header("cookie", self.cookies.join("; ")).send().await.unwrap();
        for cookie in response.headers().get_all("set-cookie") {
            let cookie = cookie.to_str().unwrap().split(';').next().unwrap();
            self.cookies.retain(|known| known.split('=').next() != cookie.split('=').next());
            self.cookies.push(cookie.to_owned());
        }
        let headers = format!("{:?}", response.headers());
        headers + &response.text().await.unwrap()
    }

    async fn read(&mut self, viewer: &mut Viewer, paths: &[String]) {
        for path in paths {
            viewer.seen.push((path.clone(), self.get(path).await));
        }
    }
}

/// The texts between this one and the next quotation mark.
fn values_after<'a>(page: &'a str, start: &'a str) -> impl Iterator<Item = String> + 'a {
    let value = |rest: &str| rest.split('"').next().unwrap().replace("&amp;", "&").replace("&#38;", "&");
    page.split(start).skip(1).map(value)
}

/// The paths of the routes that the console's source has. Not each has a link to it.
fn routes_in(folder: &Path, site: &Site) -> Vec<String> {
    let mut paths = Vec::new();
    for entry in std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
        if entry.is_dir() {
            paths.extend(routes_in(&entry, site));
            continue;
        }
        let source = std::fs::read_to_string(entry).unwrap();
        for route in values_after(&source, ".route(\"").filter(|route| !route.contains("/sign-")) {
            let route = route.replace("{workspace}", "acme").replace("{event}", "e1");
            paths.push(route.replace("{endpoint}", &site.endpoints[0].id));
        }
    }
    paths
}

/// The paths of all pages and their parts. Of those that differ only in the values of their queries, it has one.
pub async fn all(site: &Site) -> Vec<String> {
    let mut session = Session::open(site, ADMIN_TOKEN, None).await;
    let test = format!("/console/workspaces/acme/endpoints/{}/test", site.endpoints[0].id);
    session.submit(&test, "event_type=message.sent").await;
    let mut paths = Vec::from(["/console/workspaces", "/console/search?query=127.0.0.1"].map(str::to_owned));
    // The log has three failures before the test.
    paths.push(format!("{test}?attempt=4&body=sample"));
    let mut kinds = BTreeSet::new();
    let mut next = 0;
    while let Some(path) = paths.get(next) {
        let page = session.get(path).await;
        for link in values_after(&page, "href=\"").chain(values_after(&page, "hx-get=\"")) {
            let link = link.split('#').next().unwrap();
            let kind: String = link.split('&').map(|part| part.split('=').next().unwrap()).collect();
            let is_page = link.starts_with("/console/") && !link.contains("/assets/") && !link.contains("lang=");
            if is_page && kinds.insert(kind) {
                paths.push(link.to_owned());
            }
        }
        next += 1;
    }
    for end in ["/settings", "/edit", "/dropped", "/queue", "/enable", "/events/e1/body", "/audit", "/notices"] {
        assert!(paths.iter().any(|path| path.ends_with(end)), "no link to {end}: {paths:#?}");
    }
    paths.extend(routes_in(Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/crates/console/src")), site));
    paths
}

pub async fn read(site: &Site, viewer: &mut Viewer, paths: &[String]) {
    let mut session = Session::open(site, &viewer.token, viewer.console_url.as_deref()).await;
    let is_signed_in = session.get("/console/workspaces/acme").await.contains("127.0.0.1");
    assert_eq!(is_signed_in, viewer.console_url.is_some() || !viewer.token.starts_with("rwt_"), "{}", viewer.name);
    if !is_signed_in {
        return;
    }
    session.read(viewer, paths).await;
    let endpoint = format!("/console/workspaces/acme/endpoints/{}", site.endpoints[0].id);
    for (form, fields) in [("test", "event_type=message.sent"), ("reveal-secret", ""), ("edit", "url=x")] {
        let path = format!("{endpoint}/{form}");
        viewer.seen.push((format!("POST {path}"), session.submit(&path, fields).await));
    }
}

pub async fn read_as_customer(site: &Site, viewer: &mut Viewer, paths: &[String]) {
    let mut session = Session::open(site, &viewer.token, None).await;
    session.submit("/console/view", "workspace=acme&as=customer").await;
    let of_workspace = paths.iter().filter(|path| path.starts_with("/console/workspaces/acme"));
    session.read(viewer, &of_workspace.cloned().collect::<Vec<_>>()).await;
}
