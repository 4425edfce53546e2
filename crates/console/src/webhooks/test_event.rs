//! Test events: the sample of a type, which can be edited before it is sent, and the request and response.
//!
//! The page after the form reads the result from the log. The log has no bodies of tests, so a sample is made again, and
//! an edited body is handed over. If that is too large, or the test is not in the log, the form is answered directly.

use std::collections::BTreeMap;
use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::get;
use recadero_api::history::attempts::Filter;
use recadero_api::request::page::Params;
use recadero_api::request::path::EndpointPath;
use recadero_api::setup::sample::EditedSample;
use recadero_api::{Problem, Service, audit};
use recadero_core::advice::cause::Cause;
use recadero_core::advice::next_step::NextStep;
use recadero_core::attempts::attempt::Outcome;
use recadero_core::events::chat_message::{ChatEvent, ChatMessage, Occasion};
use recadero_core::ids::{EventId, EventType};
use recadero_core::settings::subscription::is_subscribed;
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::{Attempt, AttemptRow, Endpoint};
use recadero_texts::Explanation;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};

use super::correction::Correction;
use super::endpoint_head::Tab;
use super::endpoint_tab::EndpointTab;
use super::questions::endpoint_path;
use super::quick_test::Place;
use crate::access::form::FormData;
use crate::events::event::exchange::AttemptDetails;
use crate::layout::flash::Flash;
use crate::layout::handover;
use crate::layout::page::{Page, show};
use crate::texts::{Text, Texts};
use crate::widgets::event_names::Choice;
use crate::widgets::{body, event_names, result};

/// The type of a test event where any type is accepted and none is known.
const ANY_TYPE: &str = "webhook.test";

#[derive(Template)]
#[template(path = "console/webhooks/test_event.html")]
struct TestPage {
    page: Page,
    texts: &'static Texts,
    tab: EndpointTab,
    /// Why no test event can be sent.
    blocked: Option<Text>,
    /// Event types that have a sample.
    samples: Vec<Choice>,
    event: Draft,
    /// What a chat channel gets for that event.
    message: Option<ChatMessage>,
    language: String,
    chat_service: Text,
    /// `None` if no event was sent.
    result: Option<TestResult>,
}

struct TestResult {
    attempt: AttemptDetails,
    correction: Correction,
    /// Whether the next step is on the overview.
    continues_repair: bool,
}

/// A test whose result the page shows.
#[derive(Serialize, Deserialize)]
struct SentTest {
    /// The number of its attempt.
    number: u64,
    /// `None` if it was the sample.
    edited_body: Option<String>,
}

impl SentTest {
    /// Redirects to the page with the result, unless that page could not show it.
    fn redirect(&self, page: &Page, at: &EndpointPath) -> Option<Response> {
        // A test that is not in the log has no number.
        if self.number == 0 {
            return None;
        }
        match self.edited_body {
            Some(_) => handover::redirect(page, &test_path(at), self),
            None => Some(page.context.redirect(&format!("{}?attempt={}", test_path(at), self.number))),
        }
    }

    /// Reads what [`Self::redirect`] has written.
    fn of(page: &Page, at: &EndpointPath, params: &Params) -> Option<Self> {
        match params.get("attempt") {
            Some(number) => Some(Self { number: number.parse().ok()?, edited_body: None }),
            None => handover::read(page, &test_path(at), params),
        }
    }

    /// The event and its attempt, while the log has it.
    async fn find(self, service: &Service, at: &EndpointPath) -> Result<Option<(QueuedEvent, Attempt)>, Problem> {
        let before = self.number.saturating_add(1);
        let rows = service.attempts(&at.workspace, &at.endpoint, &Filter::default(), Some(before), 1).await?;
        let Some(attempt) = rows.into_iter().find(|it| it.number == self.number && it.is_test()) else {
            return Ok(None);
        };
        let row = &attempt.row;
        let sample = || Some(service.event_types.for_test(row.event_type.as_str())?.sample_with_id(&row.event_id));
        let event = QueuedEvent {
            id: row.event_id.clone(),
            event_type: row.event_type.clone(),
            contact: None,
            traceparent: None,
            at_ms: attempt.at_ms,
            resend: false,
            original_seq: None,
            body: self.edited_body.or_else(sample).unwrap_or_default().into(),
        };
        Ok(Some((event, attempt)))
    }
}

/// The event in the form.
struct Draft {
    event_type: String,
    /// The id in the body. It is replaced when the event is sent.
    id: String,
    body: String,
}

impl Draft {
    /// The sample of a type. Empty if it has none.
    fn sample(service: &Service, event_type: &str, id: &str) -> Self {
        let description = service.event_types.for_test(event_type);
        let sample = description.map(|description| description.sample_with_id(&EventId::trusted(id)));
        Self { event_type: event_type.to_owned(), id: id.to_owned(), body: indent(&sample.unwrap_or_default()) }
    }

    /// The event that was sent in a form. The body is a sample of another type if only the type was changed since.
    fn of(service: &Service, form: &FormData) -> Self {
        let (event_type, id) = (form.get("event_type"), form.get("event_id"));
        let (body, body_type) = (form.get("body"), form.get("body_type"));
        if body.is_empty() || (!body_type.is_empty() && body_type != event_type) {
            return Self::sample(service, event_type, id);
        }
        Self { event_type: event_type.to_owned(), id: id.to_owned(), body: body.replace("\r\n", "\n") }
    }

    /// What the user has changed. A sample is sent without the whitespace that the form shows, like other events.
    fn edited(&self, service: &Service) -> Option<EditedSample<'_>> {
        let is_edited = self.body != Self::sample(service, &self.event_type, &self.id).body;
        is_edited.then_some(EditedSample { body: &self.body, id: &self.id })
    }
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/workspaces/{workspace}/endpoints/{endpoint}/test", get(choose).post(send))
}

async fn choose(
    page: Page,
    at: EndpointPath,
    State(service): State<Arc<Service>>,
    params: Params,
) -> Result<Response, Problem> {
    page.require_write()?;
    let endpoint = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?;
    let page = page.in_workspace(&service, &at.workspace).await?;
    if let Some(test) = SentTest::of(&page, &at, &params)
        && let Some((sent, attempt)) = test.find(&service, &at).await?
    {
        return show_result(&service, page, &at, &endpoint, &sent, attempt).await;
    }
    let event_type = params.get("event_type").unwrap_or_else(|| sample_type(&service, &endpoint.config.events));
    let event = Draft::sample(&service, event_type, "test");
    show_event(&service, page, &at, &endpoint, event, None).await
}

async fn send(
    page: Page,
    at: EndpointPath,
    State(service): State<Arc<Service>>,
    form: FormData,
) -> Result<Response, Problem> {
    let endpoint = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?;
    let mut page = page.in_workspace(&service, &at.workspace).await?;
    let event = Draft::of(&service, &form);
    let edited = event.edited(&service);
    let is_edited = edited.is_some();
    if is_edited && !is_object(&event.body) {
        audit::describe_void();
        page.context.flash = Some(Flash::failure(page.texts.test.not_an_object));
        return show_event(&service, page, &at, &endpoint, event, None).await;
    }
    let (sent, attempt) = service.send_test_event(&at.workspace, &at.endpoint, &event.event_type, edited).await?;
    // A page under repair reads the result from the log. A test that is not in the log has no number.
    if let Some(place) = Place::parse(form.get("from"))
        && attempt.number > 0
    {
        let advice = service.advice_after(page.url_access(), &at.workspace, &endpoint, Some(&attempt)).await;
        if advice.is_under_repair() {
            return Ok(page.context.redirect(&place.result_path(&at)));
        }
        return Ok(summary(&page, &service, &endpoint, &attempt.row).redirect(&page, &endpoint_path(&at)));
    }
    let edited_body = is_edited.then(|| String::from_utf8_lossy(&sent.body).into_owned());
    let test = SentTest { number: attempt.number, edited_body };
    match test.redirect(&page, &at) {
        Some(redirect) => Ok(redirect),
        None => show_result(&service, page, &at, &endpoint, &sent, attempt).await,
    }
}

async fn show_result(
    service: &Service,
    mut page: Page,
    at: &EndpointPath,
    endpoint: &Endpoint,
    sent: &QueuedEvent,
    attempt: Attempt,
) -> Result<Response, Problem> {
    let advice = service.advice_after(page.url_access(), &at.workspace, endpoint, Some(&attempt)).await;
    page.context.flash = Some(summary(&page, service, endpoint, &attempt.row));
    let event = Draft {
        event_type: sent.event_type.to_string(),
        id: sent.id.to_string(),
        body: indent(&String::from_utf8_lossy(&sent.body)),
    };
    let path = format!("{}{}", page.base(), endpoint_path(at));
    let mut explanation = None;
    if advice.cause().is_some_and(Cause::needs_repair) {
        explanation = Explanation::of_row(page.context.locale, &attempt.row, Some(&endpoint.config), &service.policy);
    }
    let mut attempt = AttemptDetails::new(service, &page, &path, endpoint, Some(sent), attempt, true);
    // A test that counts as delivered can need one too.
    attempt.explanation = attempt.explanation.or(explanation);
    let correction = Correction::new(&page, &path, endpoint, &advice);
    let continues_repair = match advice.next_step() {
        Some(NextStep::Enable | NextStep::Resend) => true,
        Some(NextStep::Test) => endpoint.disabled.is_some(),
        _ => false,
    };
    show_event(service, page, at, endpoint, event, Some(TestResult { attempt, correction, continues_repair })).await
}

async fn show_event(
    service: &Service,
    page: Page,
    at: &EndpointPath,
    endpoint: &Endpoint,
    event: Draft,
    result: Option<TestResult>,
) -> Result<Response, Problem> {
    let texts = page.texts;
    let mut samples = event_names::choices(texts, &service.event_types, std::slice::from_ref(&event.event_type));
    samples.retain(|choice| service.event_types.description(&choice.event_type).is_some());
    let language = endpoint.config.locale.clone().unwrap_or_default();
    let test = ChatEvent {
        workspace: at.workspace.as_str(),
        event_type: &event.event_type,
        id: &event.id,
        body: event.body.as_bytes(),
        occasion: Occasion::Test,
    };
    let message = || ChatMessage::of(&service.event_types, &language, test);
    Ok(show(&TestPage {
        message: endpoint.config.format.is_chat().then(message),
        language,
        chat_service: endpoint.config.format.label(),
        texts,
        tab: EndpointTab::find(service, &page, at, endpoint, Tab::Test).await?,
        blocked: match (endpoint.paused, endpoint.config.unverified) {
            (true, _) => Some(texts.overview.paused),
            (_, true) => Some(texts.overview.unverified),
            _ => None,
        },
        samples,
        event,
        result,
        page,
    }))
}

fn test_path(at: &EndpointPath) -> String {
    format!("{}/test", endpoint_path(at))
}

/// The first event type with a sample among these subscriptions, or any with a sample. If none has one, any type
/// that is accepted.
pub fn sample_type<'a>(service: &'a Service, events: &'a [EventType]) -> &'a str {
    let types = service.event_types.descriptions();
    let subscribed = types.iter().find(|it| is_subscribed(events, &it.event_type));
    let described = subscribed.or(types.first()).map(|it| &it.event_type);
    let mut named = events.iter().chain(service.event_types.iter());
    let is_accepted = |it: &&EventType| service.event_types.accept(it.as_str()).is_some();
    described.or_else(|| named.find(is_accepted)).map_or(ANY_TYPE, EventType::as_str)
}

/// The body as the form shows it. One that is too long for that stays as it is.
fn indent(text: &str) -> String {
    let indented = body::format_json(text);
    if indented.is_truncated { text.to_owned() } else { indented.text }
}

fn is_object(text: &str) -> bool {
    serde_json::from_str::<BTreeMap<String, IgnoredAny>>(text).is_ok()
}

pub fn summary(page: &Page, service: &Service, endpoint: &Endpoint, row: &AttemptRow) -> Flash {
    let texts = page.texts;
    let config = &endpoint.config;
    if row.outcome != Outcome::Delivered {
        let label = result::label(texts, row, config.timeout_under(&service.policy));
        return Flash::failure((texts.test.failed)(&label, row.duration_ms));
    }
    let delivered = (texts.test.delivered)(row.duration_ms);
    let cause = config.cause_of(row, &service.policy);
    if cause.is_some_and(Cause::needs_repair) {
        return Flash::warning(texts.repair.swallowed);
    }
    if cause == Some(Cause::WebPage)
        && let Some(doubt) = Explanation::of_row(page.context.locale, row, Some(config), &service.policy)
    {
        return Flash::warning([delivered, doubt.what, doubt.cause, doubt.action].join(" "));
    }
    Flash::success(delivered)
}
