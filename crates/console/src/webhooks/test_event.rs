//! Test events: the sample of a type, which can be edited before it is sent, and the request and response.
//!
//! Sending redirects to the result, which comes from the log, so *Reload* sends nothing. The log has no bodies: the result
//! builds the sample again. An edited body exists only in its form, so that form is answered directly. Its event's id follows
//! from the form, and an id that is in the log is not sent again.

use std::collections::BTreeMap;
use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use axum::routing::get;
use recadero_api::endpoints::Depth;
use recadero_api::request::page::Params;
use recadero_api::request::path::EndpointPath;
use recadero_api::setup::sample::{EditedSample, sample_event, test_id};
use recadero_api::{Problem, Service, audit};
use recadero_core::advice::cause::Cause;
use recadero_core::attempts::attempt::Outcome;
use recadero_core::events::chat_message::{ChatEvent, ChatMessage, Occasion};
use recadero_core::ids::{EventId, EventType};
use recadero_core::report::Report;
use recadero_core::report::next_step::NextStep;
use recadero_core::security::sha256;
use recadero_core::settings::subscription::is_subscribed;
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::{Attempt, AttemptRow, Endpoint};
use recadero_history::Filter;
use recadero_texts::Explanation;
use serde::de::IgnoredAny;
use uuid::Uuid;

use super::correction::Correction;
use super::endpoint_head::Tab;
use super::endpoint_tab::EndpointTab;
use super::questions::endpoint_path;
use super::quick_test::Place;
use crate::access::form::{FormData, Submission};
use crate::events::event::exchange::AttemptDetails;
use crate::layout::flash::Flash;
use crate::layout::language;
use crate::layout::page::{Page, show_as};
use crate::layout::problem::explain;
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
    is_edited: bool,
    /// What a chat channel gets for that event.
    message: Option<ChatMessage>,
    language: String,
    chat_service: Text,
    /// `None` if no event was sent.
    result: Option<TestResult>,
}

/// What the page shows above its form.
enum Shown {
    Nothing,
    /// Why the event of a form was not sent.
    Refusal(StatusCode, Flash),
    /// A test, with its event if the body is known.
    Test {
        attempt: Box<Attempt>,
        event: Option<QueuedEvent>,
        answers_form: bool,
    },
}

struct TestResult {
    attempt: AttemptDetails,
    has_body: bool,
    correction: Correction,
    /// Whether the next step is on the overview.
    continues_repair: bool,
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
            return Self::sample(service, event_type, new_id().as_str());
        }
        Self { event_type: event_type.to_owned(), id: id.to_owned(), body: body.replace("\r\n", "\n") }
    }

    /// What the user has changed. A sample is sent without the whitespace that the form shows, like other events.
    fn edited(&self, service: &Service) -> Option<EditedSample<'_>> {
        let is_edited = self.body != Self::sample(service, &self.event_type, &self.id).body;
        is_edited.then_some(EditedSample { body: &self.body, id: &self.id })
    }

    /// The id with which an edited event is sent. Every page gives its draft another id, so only a repeated form has the same.
    fn id_when_edited(&self) -> EventId {
        let digest = sha256::digest(&[&sha256::with_lengths(&[&self.id, &self.event_type, &self.body])]);
        test_id(Uuid::from_bytes(std::array::from_fn(|index| digest[index])))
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
    let number = params.get("attempt").and_then(|number| number.parse().ok());
    let test = match number {
        Some(number) => test_with_number(&service, &at, number).await?,
        None => None,
    };
    let event_type = match &test {
        Some(test) => test.row.event_type.as_str(),
        None => params.get("event_type").unwrap_or_else(|| sample_type(&service, &endpoint.config.events)),
    };
    let draft = Draft::sample(&service, event_type, new_id().as_str());
    let mut shown = Shown::Nothing;
    if let Some(attempt) = test {
        let mut event = None;
        if params.get("body") == Some("sample") {
            event = rebuild(&service, &attempt, None);
        }
        shown = Shown::Test { attempt: Box::new(attempt), event, answers_form: false };
    }
    show_event(&service, page, &at, &endpoint, draft, shown).await
}

async fn send(
    page: Page,
    at: EndpointPath,
    State(service): State<Arc<Service>>,
    Submission { form, is_of_other_session }: Submission,
) -> Result<Response, Problem> {
    let endpoint = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?;
    let mut draft = Draft::of(&service, &form);
    let shown = if is_of_other_session {
        Shown::Refusal(StatusCode::FORBIDDEN, Flash::warning(page.texts.returned_form.test_of_other_session))
    } else if language::is_requested_by_form(&page) {
        Shown::Nothing
    } else if draft.edited(&service).is_some() {
        send_edited(&service, page.texts, &at, &draft).await.unwrap_or_else(|problem| {
            audit::describe_void();
            Shown::Refusal(problem.status(), Flash::failure(explain(page.texts, &problem).text))
        })
    } else {
        let (event, attempt) = service
            .send_test_event(&at.workspace, &at.endpoint, test_id(Uuid::new_v4()), &draft.event_type, None)
            .await?;
        // A test that is not in the log has no number.
        if attempt.number > 0 {
            return Ok(redirect_to_result(&service, &page, &at, &endpoint, &attempt, form.get("from")).await);
        }
        Shown::Test { attempt: Box::new(attempt), event: Some(event), answers_form: true }
    };
    if let Shown::Test { event: Some(sent), .. } = &shown {
        draft.id = sent.id.to_string();
        draft.body = indent(&String::from_utf8_lossy(&sent.body));
    }
    show_event(&service, page, &at, &endpoint, draft, shown).await
}

/// Sends an edited event, unless its form has done that before.
async fn send_edited(service: &Service, texts: &Texts, at: &EndpointPath, draft: &Draft) -> Result<Shown, Problem> {
    if !is_object(&draft.body) {
        return Ok(Shown::Refusal(StatusCode::UNPROCESSABLE_ENTITY, Flash::failure(texts.test.not_an_object)));
    }
    let id = draft.id_when_edited();
    let edited = draft.edited(service);
    let filter = Filter { event_id: Some(id.as_str()), ..Filter::default() };
    let earlier = service.history(&at.workspace).recent_attempts(&at.endpoint, &filter, None, 1).await?.rows.pop();
    if let Some(attempt) = earlier.filter(Attempt::is_test) {
        audit::describe_void();
        let event = rebuild(service, &attempt, edited);
        return Ok(Shown::Test { attempt: Box::new(attempt), event, answers_form: true });
    }
    let (event, attempt) = service.send_test_event(&at.workspace, &at.endpoint, id, &draft.event_type, edited).await?;
    Ok(Shown::Test { attempt: Box::new(attempt), event: Some(event), answers_form: true })
}

/// `from` names the page with the button, if it is that of a repair.
async fn redirect_to_result(
    service: &Service,
    page: &Page,
    at: &EndpointPath,
    endpoint: &Endpoint,
    attempt: &Attempt,
    from: &str,
) -> Response {
    let Some(place) = Place::parse(from) else {
        return page.context.redirect(&format!("{}/test?attempt={}&body=sample", endpoint_path(at), attempt.number));
    };
    if report_after(service, page, at, endpoint, attempt).await.is_under_repair() {
        return page.context.redirect(&place.result_path(at));
    }
    summary(page, service, endpoint, &attempt.row).redirect(page, &endpoint_path(at))
}

/// The report of an endpoint that was read before a test.
async fn report_after(
    service: &Service,
    page: &Page,
    at: &EndpointPath,
    endpoint: &Endpoint,
    test: &Attempt,
) -> Report {
    let tested = Endpoint { last_test: Some(test.clone()), ..endpoint.clone() };
    service.report(page.url_access(), &at.workspace, &tested, Depth::List).await
}

/// The row of the log with this number, if it is a test.
async fn test_with_number(service: &Service, at: &EndpointPath, number: u64) -> Result<Option<Attempt>, Problem> {
    let before = Some(number.saturating_add(1));
    let mut log = service.history(&at.workspace).recent_attempts(&at.endpoint, &Filter::default(), before, 1).await?;
    Ok(log.rows.pop().filter(|attempt| attempt.number == number && attempt.is_test()))
}

/// The event that a test in the log has sent.
fn rebuild(service: &Service, test: &Attempt, edited: Option<EditedSample<'_>>) -> Option<QueuedEvent> {
    let description = service.event_types.for_test(test.row.event_type.as_str())?;
    Some(sample_event(&description, test.row.event_id.clone(), edited, test.at_ms))
}

fn new_id() -> EventId {
    test_id(Uuid::new_v4())
}

impl TestResult {
    async fn new(
        service: &Service,
        page: &Page,
        at: &EndpointPath,
        endpoint: &Endpoint,
        attempt: Attempt,
        event: Option<&QueuedEvent>,
    ) -> Self {
        let report = report_after(service, page, at, endpoint, &attempt).await;
        let path = format!("{}{}", page.base(), endpoint_path(at));
        let mut explanation = None;
        if report.receiver.cause().is_some_and(Cause::needs_repair) {
            explanation =
                Explanation::of_row(page.context.locale, &attempt.row, Some(&endpoint.config), &service.policy);
        }
        let mut attempt = AttemptDetails::new(service, page, &path, endpoint, event, attempt, true);
        // A test that counts as delivered can need one too.
        attempt.explanation = attempt.explanation.or(explanation);
        let continues_repair = match report.next_step {
            Some(NextStep::Enable | NextStep::Resend) => true,
            Some(NextStep::Test) => endpoint.disabled.is_some(),
            _ => false,
        };
        let correction = Correction::new(page, &path, endpoint, &report);
        Self { attempt, has_body: event.is_some(), correction, continues_repair }
    }
}

async fn show_event(
    service: &Service,
    page: Page,
    at: &EndpointPath,
    endpoint: &Endpoint,
    event: Draft,
    shown: Shown,
) -> Result<Response, Problem> {
    let mut page = page.in_workspace(service, &at.workspace).await?;
    let mut status = StatusCode::OK;
    let mut result = None;
    match shown {
        Shown::Nothing => {}
        Shown::Refusal(refused, message) => {
            status = refused;
            page.context.flash = Some(message);
        }
        Shown::Test { attempt, event: sent, answers_form } => {
            // *Reload* and the choice of a language lead to this result, not to the one on the form's page.
            if answers_form {
                page.context.path = format!("{}{}/test?attempt={}", page.base(), endpoint_path(at), attempt.number);
            }
            page.context.flash = Some(summary(&page, service, endpoint, &attempt.row));
            result = Some(TestResult::new(service, &page, at, endpoint, *attempt, sent.as_ref()).await);
        }
    }
    let blocked = match (endpoint.paused, endpoint.config.unverified) {
        (true, _) => Some(page.texts.overview.paused),
        (_, true) => Some(page.texts.overview.unverified),
        _ => None,
    };
    // A result stays in another language, and the form would return without it.
    if blocked.is_none() && result.is_none() {
        let action = format!("{}{}/test", page.base(), endpoint_path(at));
        page = page.with_form(action);
    }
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
    Ok(show_as(
        status,
        &TestPage {
            message: endpoint.config.format.is_chat().then(message),
            language,
            chat_service: endpoint.config.format.label(),
            texts,
            tab: EndpointTab::find(service, &page, at, endpoint, Tab::Test).await?,
            blocked,
            samples,
            is_edited: event.edited(service).is_some(),
            event,
            result,
            page,
        },
    ))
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
