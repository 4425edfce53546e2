//! Enables an endpoint, after asking what its receiver should get of the events that it has missed.
//!
//! The first of these events shows whether the receiver works. The response waits for its attempt, so that the result is on
//! the next page without a script. A test event is sent only on request, because a production system may store it.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::get;
use recadero_api::endpoints::Depth;
use recadero_api::endpoints::{Backlog, Enabled};
use recadero_api::history::attempts::Filter;
use recadero_api::request::page::Params;
use recadero_api::request::path::EndpointPath;
use recadero_api::{Code, Problem, Service, UrlAccess, audit};
use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::process::clock::about;
use recadero_core::report::next_step::NextStep;
use recadero_core::report::remedies::Speed;
use recadero_core::reporting::audit::AuditAction;
use recadero_core::reporting::delay_warnings::LATE_AFTER_MS;
use recadero_core::store::PAGE_ROWS_MAX;
use recadero_core::store::records::{Attempt, AttemptRow, Endpoint};
use tokio::time::{Instant, sleep};

use super::actions::origin;
use super::correction::arrival_check;
use super::delay::DelayNote;
use super::figures::{Figures, Undelivered};
use super::questions::{self, endpoint_path, from_field};
use super::quick_test::{Place, QuickTest};
use crate::access::form::FormData;
use crate::layout::flash::Flash;
use crate::layout::outdated::{self, is_outdated};
use crate::layout::page::Page;
use crate::layout::problem::explain;
use crate::texts::Texts;
use crate::widgets::confirm::{Choice, Question};
use crate::widgets::result;
use crate::widgets::timestamp::duration;
use crate::widgets::webhook_name::WebhookName;

/// How long a worker may take to begin the first attempt, and to record it.
const WORKER_DELAY_MAX: Duration = Duration::from_secs(1);

/// The longest wait for the first attempt, whatever its time limit. A proxy would end a much longer request.
const WAIT_MAX: Duration = Duration::from_secs(10);

/// How often the store is asked whether the first attempt has ended.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The field that tells which disabling the question is about.
const EPOCH: &str = "epoch";

/// What became of the first event after enabling.
enum FirstEvent {
    /// There was nothing to send.
    None,
    Pending,
    Attempted(Box<AttemptRow>),
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/workspaces/{workspace}/endpoints/{endpoint}/enable", get(ask).post(enable))
}

/// Whether pages offer to enable the endpoint.
pub fn may_enable(page: &Page, endpoint: &Endpoint) -> bool {
    page.may_write() && endpoint.status() == EndpointStatus::Disabled
}

async fn ask(
    page: Page,
    at: EndpointPath,
    State(service): State<Arc<Service>>,
    params: Params,
) -> Result<Response, Problem> {
    page.require_write()?;
    service.require_plan(&at.workspace).await?;
    let endpoint = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?;
    let back = origin(&at, params.get("from"));
    if endpoint.disabled.is_none() {
        return Ok(outdated::redirect(&page, &back, page.texts.outdated.already_enabled));
    }
    if let Some(discard) = service.discard(&at.workspace, &endpoint).await? {
        return Ok(Flash::warning(DelayNote::of_discard(page.texts, discard).text).redirect(&page, &back));
    }
    let page = page.in_workspace(&service, &at.workspace).await?;
    let texts = &page.texts.enable;
    let (waiting, dropped) = (endpoint.backlog_events, endpoint.dropped.events);
    let restorable = service.restorable_events(&at.workspace, &at.endpoint).await?;
    let (title, effect) = match (endpoint.config.unverified, waiting + restorable) {
        (true, _) => (texts.verify, texts.verify_effect),
        (false, 0) => (texts.question, texts.effect_without_events),
        (false, _) => (texts.question, texts.effect),
    };
    let mut effects = vec![effect.to_owned()];
    let report = service.report(page.url_access(), &at.workspace, &endpoint, Depth::Full).await;
    let note = if restorable > 0 { report.receiver.accepted_status.map(page.texts.repair.probably_has) } else { None };
    effects.extend((dropped > restorable).then(|| (texts.not_restorable)(dropped - restorable)));
    effects.extend((endpoint.dropped.gone > 0).then(|| (texts.gone)(endpoint.dropped.gone)));
    let path = format!("{}{}", page.base(), endpoint_path(&at));
    let figures = Figures::new(page.texts, path, Undelivered::of(&endpoint, service.now_ms()));
    let test = QuickTest::new(&service, &page, &at, &endpoint, &report, Place::Enable);
    let is_discouraged = test.is_some() && report.next_step.is_some_and(NextStep::is_repair);
    let fails = is_discouraged && report.would_fail();
    let mut fields = from_field(&at, &back);
    fields.push((EPOCH, endpoint.enable_epoch.to_string()));
    let question = Question {
        check: arrival_check(page.texts, &report),
        note,
        warning: fails.then(|| page.texts.repair.not_repaired.to_owned()),
        is_discouraged,
        title: title(&WebhookName::of(&endpoint).text()),
        figures: (waiting + dropped > 0).then_some(figures),
        test,
        effects,
        legend: texts.legend,
        choices: choices(&service, page.texts, &endpoint, restorable, report.speed),
        fields,
        button: page.texts.enable_label(&endpoint).to_owned(),
        action: format!("{}/enable", endpoint_path(&at)),
        cancel: back,
        ..Question::default()
    };
    Ok(questions::show(page, &at, &endpoint, question))
}

/// The choices that differ for these numbers of events. The one that loses least is first, and selected.
fn choices(service: &Service, texts: &Texts, endpoint: &Endpoint, restorable: u64, speed: Speed) -> Vec<Choice> {
    let waiting = endpoint.backlog_events;
    let texts = &texts.enable;
    let mut choices = Vec::new();
    let mut add = |value, label, hint| {
        choices.push(Choice { name: "backlog", value, label, hint, is_selected: choices.is_empty() });
    };
    let with_time = |hint: String, events| match speed.time_ms(events) {
        Some(ms) if ms > LATE_AFTER_MS => {
            format!("{hint} {}", (texts.time)(&duration(about(ms)))).trim_start().to_owned()
        }
        _ => hint,
    };
    let without_dropped = if restorable > 0 { (texts.deliver_hint)(restorable) } else { String::new() };
    if restorable > 0 {
        let label = if endpoint.dropped.gone > 0 { texts.all_kept } else { texts.all };
        add("all", label(restorable + waiting), with_time((texts.all_hint)(restorable, waiting), restorable + waiting));
    }
    if waiting > 0 {
        let retention = duration(endpoint.rules.dropped_retention);
        add("deliver", (texts.deliver)(waiting), with_time(without_dropped, waiting));
        let kept = service.policy.limits.dropped_events;
        let hint = if endpoint.archived_events() > 0 {
            (texts.discard_archived_hint)(waiting)
        } else if waiting > kept {
            (texts.discard_many_hint)(waiting, kept, &retention)
        } else {
            (texts.discard_hint)(waiting, &retention)
        };
        add("discard", texts.only_new.to_owned(), hint);
    } else if restorable > 0 {
        add("deliver", texts.only_new.to_owned(), without_dropped);
    }
    choices
}

async fn enable(
    page: Page,
    at: EndpointPath,
    State(service): State<Arc<Service>>,
    form: FormData,
) -> Result<Response, Problem> {
    let backlog = match form.get("backlog") {
        "deliver" => Backlog::Deliver,
        "discard" => Backlog::Discard,
        _ => Backlog::All,
    };
    let before = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?;
    let back = origin(&at, Some(form.get("from")));
    if let Some(discard) = service.discard(&at.workspace, &before).await? {
        return Ok(outdated::redirect(&page, &back, DelayNote::of_discard(page.texts, discard).text));
    }
    if before.disabled.is_some() && is_outdated(&form, EPOCH, before.enable_epoch) {
        let question = format!("{}/enable", endpoint_path(&at));
        return Ok(outdated::redirect(&page, &question, page.texts.outdated.disabled_again));
    }
    let enabled = match service.enable_endpoint(&at.workspace, &at.endpoint, backlog).await {
        Err(problem) if problem.code() == Code::UnverifiedUrl => {
            audit::describe_void();
            return Ok(Flash::failure(explain(page.texts, &problem).text).redirect(&page, &back));
        }
        enabled => enabled?,
    };
    if enabled.is_pending {
        return Ok(Flash::warning(page.texts.enable.still_discarding).redirect(&page, &back));
    }
    if enabled.was_enabled {
        let texts = &page.texts.outdated;
        let why = if form.get("backlog").is_empty() { texts.already_enabled } else { texts.backlog_not_chosen };
        return Ok(outdated::redirect(&page, &endpoint_path(&at), why));
    }
    // The endpoint is enabled even if its log cannot be read.
    let first = await_first_event(&service, &at, &before).await.unwrap_or(FirstEvent::Pending);
    let message = summary(&service, page.texts, page.texts.enable.enabled, &before, &enabled, &first);
    // The list of webhooks refreshes too rarely to show the backlog being delivered.
    Ok(message.redirect(&page, &endpoint_path(&at)))
}

/// Enables an endpoint whose held event has just been skipped, with the choice that loses least. Returns the message.
pub async fn after_skip(service: &Service, texts: &Texts, at: &EndpointPath, before: &Endpoint) -> Flash {
    let result = service.enable_endpoint(&at.workspace, &at.endpoint, Backlog::All).await;
    // The skip has happened, even if enabling has failed or changed nothing.
    audit::describe(|details| {
        let is_enabled = result.is_ok() && !details.is_void;
        details.further_action = is_enabled.then_some(AuditAction::EndpointEnabled);
        details.is_void = false;
    });
    match result {
        Ok(enabled) => {
            let first = await_first_event(service, at, before).await.unwrap_or(FirstEvent::Pending);
            summary(service, texts, texts.event.skipped_and_enabled, before, &enabled, &first)
        }
        Err(problem) => {
            Flash::failure(format!("{} {}", texts.event_list.skipped_while_disabled, explain(texts, &problem).text))
        }
    }
}

/// Waits for the first attempt that the endpoint did not have `before`. A split batch is none: its first event is sent again.
async fn await_first_event(service: &Service, at: &EndpointPath, before: &Endpoint) -> Result<FirstEvent, Problem> {
    let known = before.last_attempt.as_ref().map(|attempt| attempt.number);
    let is_new = |attempt: &Attempt| Some(attempt.number) > known;
    let deadline = Instant::now() + (before.config.timeout_under(&service.policy) + WORKER_DELAY_MAX).min(WAIT_MAX);
    while Instant::now() < deadline {
        let endpoint = service.endpoint_for(UrlAccess::MASKED, &at.workspace, &at.endpoint).await?;
        if let Some(last) = endpoint.last_attempt.filter(is_new) {
            // Other attempts may have followed the first one since the last poll.
            let earlier = service
                .attempts(&at.workspace, &at.endpoint, &Filter::default(), Some(last.number), PAGE_ROWS_MAX)
                .await?;
            let counts = |it: &Attempt| is_new(it) && !it.is_test() && !it.row.outcome.is_skip() && !it.row.is_split();
            if let Some(first) = std::iter::once(last).chain(earlier).rfind(counts) {
                return Ok(FirstEvent::Attempted(Box::new(first.row)));
            }
        }
        if endpoint.backlog_events == 0 {
            return Ok(FirstEvent::None);
        }
        sleep(POLL_INTERVAL).await;
    }
    Ok(FirstEvent::Pending)
}

/// The message about the result. It is a success only if nothing has failed and no event was left out.
fn summary(
    service: &Service,
    all_texts: &Texts,
    done: &str,
    endpoint: &Endpoint,
    enabled: &Enabled,
    first: &FirstEvent,
) -> Flash {
    let texts = &all_texts.enable;
    let (first, is_well) = match first {
        FirstEvent::None => (None, true),
        FirstEvent::Pending => (Some(texts.first_pending.to_owned()), false),
        FirstEvent::Attempted(row) if row.outcome == Outcome::Delivered => {
            (Some(texts.first_delivered.to_owned()), true)
        }
        FirstEvent::Attempted(row) => (
            Some((texts.first_failed)(&result::label(all_texts, row, endpoint.config.timeout_under(&service.policy)))),
            false,
        ),
    };
    let counts = [
        (enabled.restored, texts.restored),
        (enabled.discarded, texts.discarded),
        (enabled.left, texts.left),
        (enabled.gone, texts.gone),
    ];
    let counts = counts.into_iter().filter(|(count, _)| *count > 0).map(|(count, sentence)| sentence(count));
    let text = [done.to_owned()].into_iter().chain(counts).chain(first).collect::<Vec<_>>().join(" ");
    if is_well && enabled.left + enabled.gone == 0 { Flash::success(text) } else { Flash::warning(text) }
}
