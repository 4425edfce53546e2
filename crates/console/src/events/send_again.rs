//! *Resend*: resends the events that a list or a count selects. The user confirms their number and period, and then sees their
//! progress on the overview.

use std::sync::Arc;

use askama::Template;
use askama::filters::HtmlSafe;
use axum::Router;
use axum::extract::{RawQuery, State};
use axum::http::StatusCode;
use axum::response::Response;
use axum::routing::{get, post};
use recadero_api::endpoints::Depth;
use recadero_api::request::idempotency::IdempotencyKey;
use recadero_api::request::path::EndpointPath;
use recadero_api::{Code, Problem, Service, audit};
use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::report::Report;
use recadero_core::report::next_step::NextStep;
use recadero_core::store::records::Endpoint;
use recadero_core::store::replays::ReplayFilter;
use recadero_history::{Cause, Limit, ReplayPlan};
use uuid::Uuid;

use super::replay_progress::ReplayProgress;
use crate::access::form::FormData;
use crate::layout::flash::Flash;
use crate::layout::page::{Breadcrumb, Page, show, show_as};
use crate::texts::{Text, Texts};
use crate::webhooks::correction::arrival_check;
use crate::webhooks::questions::endpoint_path;
use crate::widgets::confirm::Question;
use crate::widgets::timestamp::Timestamp;
use crate::widgets::webhook_name::WebhookName;

mod selection;

pub use selection::Selection;

/// A button that leads to the confirmation.
#[derive(Template)]
#[template(path = "console/events/send_again.html")]
pub struct SendAgain {
    page: Page,
    /// The path of the endpoint's page.
    path: String,
    selection: Selection,
    label: String,
    /// The page to return to, with its filters.
    origin: String,
    is_recommended: bool,
}

/// The template escapes its values.
impl HtmlSafe for SendAgain {}

impl SendAgain {
    /// A button whose label names its events.
    pub fn named(page: &Page, path: &str, origin: &str, selection: Selection, label: String) -> Self {
        Self {
            page: page.clone(),
            path: path.to_owned(),
            selection,
            label,
            origin: origin.to_owned(),
            is_recommended: false,
        }
    }

    /// Makes it the main button if resending is the next step.
    pub fn following(self, report: &Report) -> Self {
        Self { is_recommended: report.next_step == Some(NextStep::Resend), ..self }
    }

    /// The button of a confirmation that adds the events which were skipped or discarded, or leaves them out again. It leads
    /// to another confirmation, because the count changes. The dropped list has a filter for them instead.
    fn switching_discarded(page: &Page, at: &EndpointPath, form: &FormData) -> Result<Option<Self>, Problem> {
        let mut selection = Selection::of(form)?;
        let is_open = selection.dropped != Some(false) && selection.reason.is_none() && !selection.is_only_recent;
        if !is_open {
            return Ok(None);
        }
        let texts = &page.texts.replay;
        let label = if selection.excludes_discarded { texts.include_discarded } else { texts.exclude_discarded };
        selection.excludes_discarded = !selection.excludes_discarded;
        let path = format!("{}{}", page.base(), endpoint_path(at));
        Ok(Some(Self::named(page, &path, form.get("list"), selection, label.to_owned())))
    }
}

/// Whether pages offer to resend events. A disabled webhook is enabled first, which keeps the order that a resend would lose.
pub fn may_resend(page: &Page, endpoint: &Endpoint) -> bool {
    page.may_write() && endpoint.status() == EndpointStatus::Enabled
}

#[derive(Template)]
#[template(path = "console/events/nothing_to_send.html")]
struct NothingToSend {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    title: Text,
    sentences: Vec<String>,
    /// The page with the button, below the console's path.
    back: String,
    related: Related,
}

/// What stands around the question, or around the answer that there is nothing to send.
struct Related {
    /// *Back* leads here after a resend, and must not look as if nothing had happened.
    last_replay: ReplayProgress,
    alternative: Option<SendAgain>,
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new()
        .route("/console/workspaces/{workspace}/endpoints/{endpoint}/replay", get(show_question).post(replay))
        .route("/console/workspaces/{workspace}/endpoints/{endpoint}/replay/cancel", post(cancel))
}

/// The confirmation has the selection in its URL, so that *Back* and *Reload* count the events again.
async fn show_question(
    page: Page,
    at: EndpointPath,
    State(service): State<Arc<Service>>,
    RawQuery(query): RawQuery,
) -> Result<Response, Problem> {
    page.require_write()?;
    let form = FormData::from_query(&query.unwrap_or_default());
    let endpoint = service.entitled_endpoint(page.url_access(), &at.workspace, &at.endpoint).await?;
    let page = page.in_workspace(&service, &at.workspace).await?;
    let last_replay = ReplayProgress::find(&service, &page, &at).await?;
    if last_replay.is_running() {
        return Ok(show_running(page, &at, &endpoint, last_replay));
    }
    let (mut selection, plan) = count(&service, &at, &endpoint, &form).await?;
    // The confirmation selects what was counted, even if the archive returns or the format is raised meanwhile.
    selection.is_only_recent |=
        plan.missing.is_interrupted() || plan.missing.has(Cause::NotSearched(Limit::Count)) && !plan.is_estimate();
    selection.excludes_discarded = plan.filter.exclude_discarded;
    let report = service.report(page.url_access(), &at.workspace, &endpoint, Depth::Full).await;
    let related = Related { last_replay, alternative: SendAgain::switching_discarded(&page, &at, &form)? };
    Ok(ask(page, &at, (&endpoint, &report), &selection, &plan, form.get("list"), related))
}

/// Shows the replay that runs, in place of the question.
fn show_running(page: Page, at: &EndpointPath, endpoint: &Endpoint, last_replay: ReplayProgress) -> Response {
    let texts = page.texts;
    let breadcrumbs = page.breadcrumbs(vec![
        Breadcrumb { name: WebhookName::of(endpoint).text(), path: Some(endpoint_path(at)) },
        Breadcrumb::current(texts.replay.title),
    ]);
    show(&NothingToSend {
        page,
        breadcrumbs,
        texts,
        title: texts.replay.already_running,
        sentences: vec![texts.replay.one_at_a_time.to_owned()],
        back: endpoint_path(at),
        related: Related { last_replay, alternative: None },
    })
}

/// Finds the events that a form selects.
async fn count(
    service: &Service,
    at: &EndpointPath,
    endpoint: &Endpoint,
    form: &FormData,
) -> Result<(Selection, ReplayPlan), Problem> {
    let mut selection = Selection::of(form)?;
    let history = service.history(&at.workspace);
    if !form.get("list").is_empty() && selection.has_period_of_drops() {
        selection.move_to_arrivals(&history.stored_copies(&at.endpoint).await?);
    }
    let mut filter = selection.to_filter(service)?;
    // Events that arrive or end after the count are not sent twice.
    let counted_until_ms = match form.get("counted_until").parse::<u64>() {
        Ok(until_ms) => until_ms,
        Err(_) => history.counted_until_ms(endpoint, &filter).await?,
    };
    filter.until_ms = Some(filter.period().end.min(counted_until_ms));
    filter.ended_before_ms = Some(counted_until_ms);
    let plan = if selection.is_only_recent {
        history.plan_from(&at.endpoint, &filter).await?
    } else {
        history.plan_replay(endpoint, &filter).await?
    };
    Ok((selection, plan))
}

async fn replay(
    page: Page,
    at: EndpointPath,
    State(service): State<Arc<Service>>,
    form: FormData,
) -> Result<Response, Problem> {
    let to_question = || {
        audit::describe_void();
        page.context.redirect(&format!("{}/replay?{}", endpoint_path(&at), form.to_query()))
    };
    if form.get("confirmed").is_empty() {
        return Ok(to_question());
    }
    let endpoint = service.entitled_endpoint(page.url_access(), &at.workspace, &at.endpoint).await?;
    let (_, plan) = count(&service, &at, &endpoint, &form).await?;
    // Whoever has confirmed all events gets all or an error.
    plan.missing.require_finished()?;
    // With the key, a form that is sent twice only starts one replay.
    let key = Uuid::parse_str(form.get("key")).unwrap_or_else(|_| Uuid::new_v4());
    let key = IdempotencyKey(Some(key.to_string()));
    let replay = match service.start_replay(&at.workspace, &at.endpoint, &key, plan.filter.clone()).await {
        // That page shows the replay that runs, or the one that this form has started earlier.
        Err(problem) if problem.code() == Code::Conflict => return Ok(to_question()),
        result => result?,
    };
    let texts = &page.texts.replay;
    let started = if plan.is_estimate() { texts.started_uncounted.to_owned() } else { (texts.started)(replay.matched) };
    let flash = if endpoint.disabled.is_some() { Flash::warning(started) } else { Flash::success(started) };
    Ok(flash.redirect(&page, &endpoint_path(&at)))
}

/// Asks for confirmation, or says that there is nothing to send. `origin` is the page with the button.
fn ask(
    page: Page,
    at: &EndpointPath,
    (endpoint, report): (&Endpoint, &Report),
    selection: &Selection,
    plan: &ReplayPlan,
    origin: &str,
    related: Related,
) -> Response {
    let texts = page.texts;
    let (list, list_name) = list_of(texts, at, &plan.filter);
    let back = origin.strip_prefix(page.base()).filter(|path| path.starts_with(&endpoint_path(at)));
    let back = back.unwrap_or(&list).to_owned();
    let mut breadcrumbs = page.breadcrumbs(vec![
        Breadcrumb { name: WebhookName::of(endpoint).text(), path: Some(endpoint_path(at)) },
        Breadcrumb { name: list_name.to_owned(), path: Some(list) },
    ]);
    let mut sentences = vec![selection.describe(texts)];
    if selection.dropped != Some(false) && selection.reason.is_none() {
        let replay = &texts.replay;
        sentences.push(
            if selection.excludes_discarded { replay.without_discarded } else { replay.with_discarded }.to_owned(),
        );
    }
    if selection.dropped != Some(true) {
        sentences.push(texts.replay.left_out.to_owned());
        if selection.since_ms.is_some() || selection.until_ms.is_some() {
            sentences.push(texts.replay.by_arrival.to_owned());
        }
    }
    let warning = warning(texts, plan);
    if plan.events == 0 && !plan.is_estimate() {
        if selection.dropped == Some(true) {
            sentences.push(texts.replay.resent_left_out.to_owned());
        }
        sentences.extend(warning);
        breadcrumbs.push(Breadcrumb::current(texts.replay.title));
        let nothing =
            NothingToSend { page, breadcrumbs, texts, title: texts.replay.no_matches, sentences, back, related };
        return show_as(StatusCode::UNPROCESSABLE_ENTITY, &nothing);
    }
    sentences.push(texts.replay.order.to_owned());
    sentences.extend(endpoint.disabled.map(|_| texts.replay.while_disabled.to_owned()));
    let note = if selection.dropped == Some(false) {
        None
    } else {
        report.receiver.accepted_status.map(texts.repair.probably_has)
    };
    let fails = report.would_fail();
    let warning = match warning {
        Some(warning) if fails => Some(format!("{} {warning}", texts.repair.not_repaired)),
        None if fails => Some(texts.repair.not_repaired.to_owned()),
        warning => warning,
    };
    let mut fields = selection.fields();
    fields.extend(plan.filter.ended_before_ms.map(|at_ms| ("counted_until", at_ms.to_string())));
    fields.extend([("key", Uuid::new_v4().to_string()), ("confirmed", "1".to_owned())]);
    let since_ms = selection.since_ms.or(plan.since_ms).unwrap_or(0).max(endpoint.config.created_ms);
    let title = if plan.is_estimate() { texts.replay.question_estimated } else { texts.replay.question };
    let question = Question {
        title: title(plan.events),
        warning,
        check: arrival_check(texts, report),
        note,
        is_discouraged: report.receiver.failure().is_some(),
        period: plan.filter.until_ms.map(|until_ms| (Timestamp(since_ms), Timestamp(until_ms))),
        effects: sentences,
        last_replay: Some(related.last_replay),
        alternative: related.alternative,
        fields,
        button: texts.actions.resend.to_owned(),
        action: format!("{}/replay", endpoint_path(at)),
        cancel: back,
        ..Question::default()
    };
    question.show(page, breadcrumbs)
}

/// Says why the count may be wrong, and which matching events may not be sent.
fn warning(texts: &Texts, plan: &ReplayPlan) -> Option<String> {
    let mut sentences = Vec::new();
    if plan.missing.is_interrupted() {
        sentences.push(texts.replay.only_recent.to_owned());
    }
    if !plan.missing.limits().is_empty() {
        let sentence = if plan.is_estimate() { texts.replay.estimated } else { texts.replay.older_uncounted };
        sentences.push(sentence.to_owned());
    }
    let gaps = plan.missing.gaps();
    if let Some((first, last)) = gaps.first().zip(gaps.last()) {
        let since = Timestamp(first.since_ms).text();
        let until = Timestamp(last.until_ms).text();
        sentences.push(format!("{} {since} {} {until}.", texts.log.gap, texts.log.gap_until));
    }
    (!sentences.is_empty()).then(|| sentences.join(" "))
}

async fn cancel(page: Page, at: EndpointPath, State(service): State<Arc<Service>>) -> Result<Response, Problem> {
    service.cancel_replay(&at.workspace, &at.endpoint).await?;
    Ok(page.context.redirect(&endpoint_path(&at)))
}

/// The path and the name of the list that has the events of a replay.
fn list_of(texts: &Texts, at: &EndpointPath, filter: &ReplayFilter) -> (String, Text) {
    match filter.dropped {
        Some(true) => (format!("{}/dropped", endpoint_path(at)), texts.terms.dropped_events),
        _ => (format!("{}/attempts", endpoint_path(at)), texts.terms.events),
    }
}
