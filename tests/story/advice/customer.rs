//! A customer who is no developer: reads the e-mail, and presses the main button of each page.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::sleep;
use url::form_urlencoded::byte_serialize;

use super::imitations::{Case, Fix, Imitation, Imitations};
use crate::checks::{Findings, FrontEnds, between, report, words};
use crate::owner::{WORKSPACE, hidden_fields};
use crate::shop::ids;
use crate::site::Site;

pub const CONSOLE: &str = "/console/workspaces/acme";
const PUBLIC_URL: &str = "https://hooks.example";
const PRESSES_MAX: usize = 10;

/// How long the customer waits for an e-mail or for the backlog, in seconds.
const PATIENCE_SECONDS: u32 = 900;

pub struct Customer {
    pub site: Site,
    /// The labels of the buttons that were pressed.
    pub pressed: Vec<String>,
    /// The path and the main part of the page that is open.
    pub path: String,
    pub page: String,
    receivers: Arc<Imitations>,
}

/// The main button of a page.
pub enum Button {
    Link { label: String, path: String },
    Form { label: String, form: String },
}

impl Button {
    pub fn label(&self) -> &str {
        let (Self::Link { label, .. } | Self::Form { label, .. }) = self;
        label
    }
}

impl Customer {
    pub async fn start(options: &[(&str, &str)]) -> Self {
        let receivers = Arc::new(Imitations::default());
        let options = [options, &[("public-url", PUBLIC_URL), ("retry-delays", "2s,4s,6s")]].concat();
        let site = Site::start_with(&options, Some(receivers.clone())).await;
        site.change("PUT", WORKSPACE, json!({"plan": "advanced", "notify": ["owner@acme.example"]})).await.unwrap();
        Self { site, pressed: Vec::new(), path: String::new(), page: String::new(), receivers }
    }

    /// Adds a webhook with the form, and returns its id. `format` is as in [`Case::format`].
    pub async fn add(&mut self, url: &str, format: &str, receiver: Imitation) -> String {
        self.answer_at(url, receiver);
        self.open(&format!("{CONSOLE}/endpoints/new")).await;
        let at_first = if format.starts_with('?') { "" } else { format };
        self.save(url, at_first).await;
        if self.path.ends_with("/new") {
            self.save(url, format.trim_start_matches('?')).await;
        }
        between(&self.path, "/endpoints/", "/created").next().expect("the webhook is added").to_owned()
    }

    pub fn answer_at(&self, url: &str, receiver: Imitation) {
        self.receivers.by_url.lock().unwrap().insert(url.to_owned(), receiver);
    }

    pub async fn publish(&self, numbers: Range<u32>) {
        for id in ids(numbers) {
            let event = json!({"event_type": "message.sent", "event_id": id});
            self.site.change("POST", &format!("{WORKSPACE}/events"), event).await.unwrap();
        }
    }

    /// The events that have reached a receiver, without test events.
    pub fn arrived(&self) -> Vec<String> {
        self.receivers.taken.lock().unwrap().iter().filter(|id| !id.starts_with("test-")).cloned().collect()
    }

    pub async fn endpoint(&self, id: &str) -> Value {
        self.site.json(&format!("{WORKSPACE}/endpoints/{id}")).await
    }

    /// Fails unless all front ends say the same about a webhook. Returns its state, cause and next step.
    pub async fn compare_reports(&self, id: &str, runs_commands: bool) -> String {
        let mut findings = Findings::default();
        report::compare(&self.site, "acme", id, runs_commands, &mut findings).await;
        assert!(findings.broken.is_empty(), "after {:?}: {findings}", self.pressed);
        let report = self.endpoint(id).await["report"].take();
        ["state", "cause", "next_step"].map(|name| report[name].as_str().unwrap_or("-")).join(" ")
    }

    /// The first e-mail whose subject begins like this.
    pub async fn await_mail(&self, subject: &str) -> Result<String, String> {
        for _ in 0..PATIENCE_SECONDS {
            if let Some(mail) = self.site.mailbox.mails.lock().unwrap().iter().find(|mail| mail.starts_with(subject)) {
                return Ok(mail.clone());
            }
            sleep(Duration::from_secs(1)).await;
        }
        Err(format!("there is no e-mail {subject:?}"))
    }

    pub async fn await_idle(&self, id: &str) -> Result<(), String> {
        for _ in 0..PATIENCE_SECONDS / 5 {
            sleep(Duration::from_secs(5)).await;
            let endpoint = self.endpoint(id).await;
            if endpoint["status"] != "enabled" {
                break;
            }
            if endpoint["backlog"]["events"] == 0 {
                return Ok(());
            }
        }
        Err(format!("after {:?}, the events still wait", self.pressed))
    }

    pub async fn open_link_of(&mut self, mail: &str) {
        let link = between(mail, PUBLIC_URL, "\n").next().expect("the e-mail has a link").to_owned();
        self.open(&link).await;
    }

    /// Follows the link of an e-mail, and then the pages until they recommend nothing.
    pub async fn repair(&mut self, mail: &str, case: &Case) -> Result<(), String> {
        self.open_link_of(mail).await;
        let mut new_url = None;
        while let Some(button) = self.recommended() {
            if self.pressed.len() == PRESSES_MAX {
                return Err(format!("the advice has no end: {:?}", self.pressed));
            }
            let text = self.text();
            match case.fix {
                // The customer presses the button once before doing what the page says.
                Fix::AtReceiver(words, repaired) if text.contains(words) && !self.pressed.is_empty() => {
                    self.answer_at(case.url, repaired);
                }
                Fix::NewUrl(words, url, receiver) if text.contains(words) => {
                    self.answer_at(url, receiver);
                    new_url = Some(url);
                }
                _ => {}
            }
            if self.page.contains("/accept\"") {
                let has_arrived = !self.receivers.taken.lock().unwrap().is_empty();
                if !has_arrived {
                    return Err("a status is offered although no event has arrived".to_owned());
                }
                if !text.contains("First check that") {
                    return Err("a status is offered without a check".to_owned());
                }
            }
            self.press(button, new_url).await;
        }
        Ok(())
    }

    pub async fn open(&mut self, path: &str) {
        let path = path.split('#').next().unwrap().to_owned();
        let page = self.site.found(&path).await.expect("the page exists");
        self.show(path, &page);
    }

    pub fn text(&self) -> String {
        words(&self.page).replace("&#39;", "'")
    }

    /// The main button of the page.
    pub fn recommended(&self) -> Option<Button> {
        let content = &self.page;
        let link = content.find("<a class=\"button main\"");
        let button = content.find("<button class=\"main\"");
        let at = link.into_iter().chain(button).min()?;
        let label = between(&content[at..], ">", "<").next().unwrap().to_owned();
        if Some(at) == link {
            return Some(Button::Link { label, path: between(&content[at..], "href=\"", "\"").next()?.to_owned() });
        }
        Some(Button::Form { label, form: content[content[..at].rfind("<form")?..at].to_owned() })
    }

    /// Presses the main button, which must have this label.
    pub async fn press_main(&mut self, label: &str) {
        let button = self.recommended().unwrap_or_else(|| panic!("no {label:?} in {}", self.text()));
        assert_eq!(button.label(), label, "{}", self.text());
        self.press(button, None).await;
    }

    /// Keeps what a form has selected. In the form of the webhook, `new_url` replaces the URL.
    pub async fn press(&mut self, button: Button, new_url: Option<&str>) {
        if let Some(id) = self.path.split("/endpoints/").nth(1).and_then(|rest| rest.split(['/', '?']).next()) {
            self.compare_reports(id, false).await;
        }
        self.pressed.push(button.label().to_owned());
        match button {
            Button::Link { path, .. } => self.open(&path).await,
            Button::Form { form, .. } if form.contains("webhook-form") => {
                let field = between(&form, "<input id=\"url\"", ">").next().unwrap();
                let url = between(field, "value=\"", "\"").next().unwrap();
                let formats = between(&form, "<select id=\"format\"", "</select>").next().unwrap();
                let selected = between(formats, "<option value=\"", ">").find_map(|it| it.strip_suffix("\" selected"));
                self.save(new_url.unwrap_or(url), selected.unwrap()).await;
            }
            Button::Form { form, .. } if form.contains("<select id=\"event_type\"") => {
                self.submit(&form, "event_type=message.sent").await;
            }
            Button::Form { form, .. } => {
                let chosen = between(&form, "type=\"radio\" name=\"", ">").find_map(|it| it.strip_suffix("\" checked"));
                self.submit(&form, &chosen.unwrap_or_default().replace("\" value=\"", "=")).await;
            }
        }
    }

    /// Sends the form of the webhook, which is open.
    pub async fn save(&mut self, url: &str, format: &str) {
        let form = between(&self.page, "webhook-form", "</form>").next().unwrap().to_owned();
        let url: String = byte_serialize(url.as_bytes()).collect();
        self.submit(&form, &format!("url={url}&events=*&format={format}")).await;
    }

    async fn submit(&mut self, form: &str, fields: &str) {
        let action = between(form, "action=\"", "\"").next().unwrap();
        let response = self.site.request("POST", action, format!("{}&{fields}", hidden_fields(form))).await;
        match response.headers().get("location") {
            Some(location) => self.open(location.to_str().unwrap()).await,
            None => self.show(action.to_owned(), response.body()),
        }
    }

    fn show(&mut self, path: String, html: &str) {
        self.path = path;
        between(html, "<main", "</main>").next().unwrap().clone_into(&mut self.page);
        let main_buttons = self.page.matches("class=\"button main").count() + self.page.matches("class=\"main").count();
        assert!(main_buttons <= 1, "{} recommends {main_buttons} steps: {}", self.path, self.text());
    }
}
