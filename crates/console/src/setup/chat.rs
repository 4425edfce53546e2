//! The format and the language in the form of a webhook, and the preview of a message.
//!
//! A new webhook's format follows its URL until the user chooses another one. That also works without scripts. The URL of a
//! flow does not show whether it wants messages or events, so the form asks.

use std::sync::Arc;

use askama::Template;
use askama::filters::HtmlSafe;
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::post;
use recadero_api::request::path::WorkspacePath;
use recadero_api::{Problem, Service};
use recadero_core::events::chat_message::{ChatEvent, ChatMessage, Occasion};
use recadero_core::ids::{EventType, WorkspaceId};
use recadero_core::settings::body_format::BodyFormat;
use recadero_core::settings::pace::Rate;
use recadero_core::store::records::Config;
use recadero_texts::Locale;

use crate::access::form::{FormData, Submission};
use crate::layout::page::{Page, show};
use crate::texts::Texts;
use crate::webhooks::test_event::sample_type;
use crate::widgets::rate::RateValues;

/// The value of the hidden field `suggested_format` while the form asks.
const ASKED: &str = "asked";

/// The values of the fields.
#[derive(Clone, Default)]
pub struct ChatValues {
    /// `None` if it is automatic, and the URL is not that of a chat service.
    pub format: Option<BodyFormat>,
    /// Whether the format comes from the URL.
    is_suggested: bool,
    /// Whether the user has yet to choose it.
    pub is_asked: bool,
    pub locale: Option<String>,
    /// The URL and the webhook's own rate, from which the channel's rate follows.
    url: String,
    rate: Option<Rate>,
}

/// The part of the form below the events. It is empty for JSON.
#[derive(Template)]
#[template(path = "console/setup/chat_preview.html")]
pub struct Preview {
    texts: &'static Texts,
    chat: ChatValues,
    /// Whether it also replaces the field of the format.
    has_format_field: bool,
    languages: [&'static Texts; 2],
    language: String,
    message: Option<ChatMessage>,
    /// The rate at which the channel gets messages, in words.
    rate: Option<String>,
}

/// The template escapes its values.
impl HtmlSafe for Preview {}

impl ChatValues {
    pub fn from_form(form: &FormData, is_new: bool) -> Self {
        let is_suggested = is_new && ["", form.get("suggested_format")].contains(&form.get("format"));
        let is_asked = is_suggested && BodyFormat::is_flow(form.get("url"));
        let format = match (is_asked, is_suggested) {
            (true, _) => None,
            (false, true) => BodyFormat::of_host(form.get("url")),
            (false, false) => BodyFormat::parse(form.get("format")),
        };
        let has_locale = format.is_some_and(BodyFormat::is_chat) && !form.get("locale").is_empty();
        let locale = has_locale.then(|| form.get("locale").to_owned());
        let rate = RateValues::from_form(form).parse().ok().flatten();
        Self { format, is_suggested, is_asked, locale, url: form.get("url").to_owned(), rate }
    }

    pub fn from_config(config: &Config) -> Self {
        Self {
            format: Some(config.format),
            is_suggested: false,
            is_asked: false,
            locale: config.locale.clone(),
            url: config.url.clone(),
            rate: config.rate,
        }
    }

    /// The value of the field `format`.
    pub fn selected(&self) -> &'static str {
        self.format.map_or("", BodyFormat::as_str)
    }

    /// The value of the hidden field that tells a suggestion from a choice.
    fn suggested(&self) -> &'static str {
        if self.is_suggested { self.selected() } else { "" }
    }
}

impl Preview {
    /// Shows the sample of the first of these event types.
    pub async fn of(
        service: &Service,
        texts: &'static Texts,
        workspace: &WorkspaceId,
        chat: ChatValues,
        events: &[String],
    ) -> Result<Self, Problem> {
        let record = service.workspace(workspace).await?.record;
        let language = chat.locale.clone().unwrap_or(record.locale);
        let message = chat.format.is_some_and(BodyFormat::is_chat).then(|| {
            let events: Vec<_> = events.iter().map(|name| EventType::trusted(name.as_str())).collect();
            let event_type = sample_type(service, &events);
            let sample = service.event_types.description(event_type).map_or("", |it| it.sample.as_str());
            let event = ChatEvent {
                workspace: workspace.as_str(),
                event_type,
                id: "test",
                body: sample.as_bytes(),
                occasion: Occasion::NEWS,
            };
            ChatMessage::of(&service.event_types, &language, event)
        });
        let mut config = Config::initial(chat.url.clone(), Vec::new(), 0);
        config.format = chat.format.unwrap_or_default();
        config.rate = chat.rate;
        let rate = config.rate_under(record.rate).map(texts.rate.value);
        let languages = [Locale::En, Locale::Es].map(Texts::of);
        Ok(Self { texts, chat, has_format_field: false, languages, language, message, rate })
    }
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/workspaces/{workspace}/endpoints/preview", post(update))
}

/// Follows the user's changes of the form.
async fn update(
    page: Page,
    WorkspacePath(workspace): WorkspacePath,
    State(service): State<Arc<Service>>,
    Submission { form, .. }: Submission,
) -> Result<Response, Problem> {
    // The form of an existing webhook always has a format, and never a suggestion.
    let chat = ChatValues::from_form(&form, true);
    let has_format_field =
        chat.selected() != form.get("format") || chat.is_asked != (form.get("suggested_format") == ASKED);
    let events: Vec<_> = form.get_all("events").map(str::to_owned).collect();
    let preview = Preview::of(&service, page.texts, &workspace, chat, &events).await?;
    Ok(show(&Preview { has_format_field, ..preview }))
}
