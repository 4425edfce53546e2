//! Resends many events at once. The user first sees how many they are, and then their progress.

use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::post;
use recadero_api::request::fields;
use recadero_api::request::idempotency::IdempotencyKey;
use recadero_api::request::page::Params;
use recadero_api::request::path::EndpointPath;
use recadero_api::{Problem, Service, audit};
use recadero_core::ids::ContactHash;
use recadero_core::store::replays::{Replay, ReplayFilter, ReplayState};
use uuid::Uuid;

use super::show_list;
use crate::access::form::FormData;
use crate::frame::flash::Flash;
use crate::frame::page::{Breadcrumb, Page};
use crate::frame::problem::explain;
use crate::webhooks::questions::endpoint_path;
use crate::widgets::confirm::Question;
use crate::widgets::time_field;
use crate::widgets::timestamp::Timestamp;
use crate::widgets::webhook_name::WebhookName;

/// How long the result of a replay is shown.
const RESULT_SHOWN_MS: u64 = 3_600_000;

/// The values of the form, and what is wrong with them.
#[derive(Default)]
pub struct ReplayForm {
    /// `dropped`, `delivered`, or empty for both.
    pub state: String,
    pub event_type: String,
    pub contact_id: String,
    pub since: String,
    pub until: String,
    /// The field with an error, and the error.
    error: Option<(String, String)>,
}

impl ReplayForm {
    /// The form before anything is entered.
    pub fn empty() -> Self {
        Self { state: "dropped".to_owned(), ..Self::default() }
    }

    fn of(form: &FormData) -> Self {
        let text = |name| form.get(name).to_owned();
        Self {
            state: text("state"),
            event_type: text("event_type"),
            contact_id: text("contact_id"),
            since: text("since"),
            until: text("until"),
            error: None,
        }
    }

    pub fn error_of(&self, field: &str) -> Option<&str> {
        self.error.as_ref().filter(|(wrong, _)| wrong == field).map(|(_, text)| text.as_str())
    }

    pub fn has_error(&self) -> bool {
        self.error.is_some()
    }

    fn filter(&self, service: &Service, offset: &str) -> Result<ReplayFilter, Problem> {
        let known = |name| fields::known_event_type(&service.event_types, "event_type", name);
        let event_type = Some(self.event_type.as_str()).filter(|name| !name.is_empty()).map(known).transpose()?;
        // The field has no fractions of a second, so the last second is included.
        let until_ms = time_field::parse("until", &self.until, offset)?.map(|until_ms| until_ms + 1_000);
        let since_ms = time_field::parse("since", &self.since, offset)?;
        Ok(ReplayFilter {
            // The list of dropped events is what the page shows, whatever their age.
            archive: service.has_archive() && since_ms.is_some() && self.state != "dropped",
            missed: false,
            since_ms,
            until_ms,
            event_types: event_type.into_iter().collect(),
            reason: None,
            dropped: match self.state.as_str() {
                "dropped" => Some(true),
                "delivered" => Some(false),
                _ => None,
            },
            contact: Some(self.contact_id.as_str()).filter(|id| !id.is_empty()).map(ContactHash::of),
        })
    }
}

/// How far a replay has got.
pub struct Progress {
    pub text: String,
    pub resent: u64,
    pub matched: u64,
    pub is_running: bool,
    /// The times of which the archive may lack events.
    pub gaps: Vec<(Timestamp, Timestamp)>,
}

impl Progress {
    /// The progress of the last replay. `None` if it ended some time ago.
    pub async fn find(service: &Service, page: &Page, at: &EndpointPath) -> Result<Option<Self>, Problem> {
        let last = service.find_replay(&at.workspace, &at.endpoint).await?;
        let is_recent = |replay: &Replay| service.now_ms() < replay.created_ms.saturating_add(RESULT_SHOWN_MS);
        let shown = last.filter(|replay| replay.state == ReplayState::Running || is_recent(replay));
        Ok(shown.map(|Replay { state, resent, matched, gaps, .. }| {
            let texts = &page.texts.replay;
            let text = match state {
                ReplayState::Running => texts.running,
                ReplayState::Done => texts.done,
                ReplayState::Cancelled => texts.cancelled,
            };
            let gaps = gaps.iter().map(|gap| (Timestamp(gap.since_ms), Timestamp(gap.until_ms))).collect();
            Self { text: text(resent, matched), resent, matched, gaps, is_running: state == ReplayState::Running }
        }))
    }
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new()
        .route("/console/workspaces/{workspace}/endpoints/{endpoint}/replay", post(replay))
        .route("/console/workspaces/{workspace}/endpoints/{endpoint}/replay/cancel", post(cancel))
}

async fn replay(
    page: Page,
    at: EndpointPath,
    State(service): State<Arc<Service>>,
    form: FormData,
) -> Result<Response, Problem> {
    let endpoint = service.entitled_endpoint(&at.workspace, &at.endpoint).await?;
    let (texts, values) = (page.texts, ReplayForm::of(&form));
    let refuse = async |page, field: &str, error| {
        audit::describe_void();
        let sent = ReplayForm { error: Some((field.to_owned(), error)), ..ReplayForm::of(&form) };
        show_list(&service, page, &at, &Params::default(), Some(sent)).await
    };
    let filter = match values.filter(&service, form.get("offset")) {
        Ok(filter) => filter,
        Err(problem) => {
            let error = explain(texts, &problem).text;
            return refuse(page, problem.field().unwrap_or("state"), error).await;
        }
    };
    let dropped = format!("{}/dropped", endpoint_path(&at));
    if !form.get("confirmed").is_empty() {
        // With the key, a form that is sent twice only starts one replay.
        let key = Uuid::parse_str(form.get("key")).unwrap_or_else(|_| Uuid::new_v4());
        let key = IdempotencyKey(Some(key.to_string()));
        let replay = service.start_replay(&at.workspace, &at.endpoint, &key, filter).await?;
        let started = (texts.replay.started)(replay.matched);
        let flash = if endpoint.disabled.is_some() { Flash::warning(started) } else { Flash::success(started) };
        return Ok(flash.redirect(&page, &dropped));
    }
    let (events, _) = service.count_resendable(&at.workspace, &at.endpoint, &filter).await?;
    if events == 0 {
        return refuse(page, "state", texts.replay.no_matches.to_owned()).await;
    }
    let page = page.in_workspace(&service, &at.workspace).await?;
    let mut effects = vec![texts.replay.order.to_owned()];
    effects.extend(endpoint.disabled.map(|_| texts.replay.while_disabled.to_owned()));
    let names = ["state", "event_type", "contact_id", "since", "until", "offset"];
    let own = [("key", Uuid::new_v4().to_string()), ("confirmed", "1".to_owned())];
    let question = Question {
        title: (texts.replay.question)(events),
        effects,
        fields: names.map(|name| (name, form.get(name).to_owned())).into_iter().chain(own).collect(),
        button: texts.actions.resend.to_owned(),
        action: format!("{}/replay", endpoint_path(&at)),
        cancel: dropped.clone(),
        ..Question::default()
    };
    let above = page.breadcrumbs(vec![
        Breadcrumb { name: WebhookName::of(&endpoint.config).text(), path: Some(endpoint_path(&at)) },
        Breadcrumb { name: texts.terms.dropped_events.to_owned(), path: Some(dropped) },
    ]);
    Ok(question.show(page, above))
}

async fn cancel(page: Page, at: EndpointPath, State(service): State<Arc<Service>>) -> Result<Response, Problem> {
    service.cancel_replay(&at.workspace, &at.endpoint).await?;
    Ok(page.context.redirect(&format!("{}/dropped", endpoint_path(&at))))
}
