//! A single event at an endpoint: its payload, headers and attempts, and resending it.

mod queue_place;
pub mod unblock;

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::State;
use axum::http::{HeaderMap, HeaderValue};
use axum::{Extension, Json};
use recadero_core::ids::{EndpointId, EventId, EventType, WorkspaceId};
use recadero_core::observe::telemetry::TelemetryEvent;
use recadero_core::process::clock::rfc3339;
use recadero_core::settings::policy::Policy;
use recadero_core::store::history::EventState;
use recadero_core::store::queue_place::LocatedEvent;
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::{Attempt, Config, Endpoint, ResendFrom};
use recadero_core::webhook::header_names::{WEBHOOK_SIGNATURE, X_WEBHOOK_SIGNATURE};
use recadero_core::webhook::reconstructed_headers;
use recadero_history::EventRecord;
use serde::Serialize;
use serde_json::value::RawValue;
use utoipa::ToSchema;

use self::queue_place::QueuePlaceView;
use crate::access::scopes::Scopes;
use crate::history::attempts::AttemptView;
use crate::request::path::{EndpointPath, EventPath};
use crate::{Caller, Code, Problem, ProblemReason, Service, UrlAccess, audit, problem};

/// How often an event is read from the archive for a resend, if erasures in its workspace come in between.
const READS_PER_RESEND_MAX: usize = 4;

/// An event at an endpoint.
#[derive(Serialize, ToSchema)]
#[schema(as = Event)]
pub struct EventView {
    /// The id of the event.
    #[schema(value_type = String)]
    event_id: EventId,
    /// The type of the event.
    #[schema(value_type = String)]
    event_type: EventType,
    /// `waiting`, `delivered`, `skipped` or `dropped`, including what became of resent copies. Null if it is unknown.
    /// An event stays `delivered` even if a later copy is dropped.
    state: Option<&'static str>,
    /// Why the event was skipped or dropped. Null if it was not.
    reason: Option<&'static str>,
    /// When the event was received, or last resent. Null if the payload is no longer kept.
    #[schema(format = DateTime)]
    received_at: Option<String>,
    /// The payload, exactly as it is sent. Null if it is no longer kept.
    #[schema(value_type = Option<Object>)]
    payload: Option<Box<RawValue>>,
    /// The event's place in the queue. Null if it does not wait, or waits only in the archive.
    queue: Option<QueuePlaceView>,
    /// The headers of the newest attempt, by name. Null if there was no attempt, or only its summary is left. The values
    /// of custom headers are hidden, and so are signatures if the token is read-only. Signatures are missing if they can
    /// no longer be computed. Of a batch with several events, only the first has the headers, without signatures.
    headers: Option<BTreeMap<String, String>>,
    /// The URL that this attempt was sent to. Null if there was no attempt, or the URL is no longer known.
    url: Option<String>,
    /// Present and true if `headers` leaves out the endpoint's custom headers and `authorization`. They are not recorded,
    /// and the endpoint has been changed since this attempt.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    settings_changed: bool,
    /// All attempts for the event in the log, newest first.
    attempts: Vec<AttemptView>,
    /// Present and true if attempts may be missing, because the archive has a gap or cannot be read, or if the search of a
    /// long queue did not finish. While the archive cannot be read, the payload may be missing too.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    incomplete: bool,
}

/// The number of events that were resent.
#[derive(Serialize, ToSchema)]
pub struct Resent {
    /// The number of events that are sent again.
    pub resent: u64,
}

/// Retrieve an event
///
/// Returns the payload of the event while it is kept, the headers as they were sent, and all attempts in the log. For an event
/// that waits, the response also says how many events are ahead of it.
///
/// If several events share the id, the response has the latest, with the attempts of all. Without an archive, it can
/// have an earlier one.
#[utoipa::path(
    get,
    path = "/v1/workspaces/{workspace}/endpoints/{endpoint}/events/{event}",
    operation_id = "get_event",
    tag = "Logs",
    params(EventPath),
    responses((status = 200, body = EventView)),
)]
pub async fn get(
    State(service): State<Arc<Service>>,
    Extension(caller): Extension<Caller>,
    at: EventPath,
) -> Result<Json<EventView>, Problem> {
    let event = service.event_view(&caller, at).await?;
    if event.payload.is_none() {
        audit::describe_void();
    }
    Ok(Json(event))
}

/// Resend an event
///
/// Adds the event to the end of its lane, where it begins with attempt 1 again. This is possible while its payload is
/// kept. A dropped event is removed from the list of dropped events.
///
/// The copy keeps its `webhook-id`, and gets a new sequence number. Subscriptions and conditions do not apply to it.
#[utoipa::path(
    post,
    path = "/v1/workspaces/{workspace}/endpoints/{endpoint}/events/{event}/resend",
    operation_id = "resend_event",
    tag = "Logs",
    params(EventPath),
    responses(
        (status = 200, body = Resent),
        (status = 409, description = "`payload_gone`: the payload is no longer kept; `conflict`: the event is already \
            waiting for delivery, or a part of the endpoint's backlog waits in the archive",
            body = problem::Body, content_type = "application/problem+json"),
    ),
)]
pub async fn resend(State(service): State<Arc<Service>>, at: EventPath) -> Result<Json<Resent>, Problem> {
    service.resend(&at).await?;
    Ok(Json(Resent { resent: 1 }))
}

/// The URL that an attempt was sent to, if it is still known. A summary does not say which of several it had.
pub fn url_of<'c>(attempt: &Attempt, config: &'c Config) -> Option<&'c str> {
    if attempt.row.is_summary() && !config.past_urls.is_empty() {
        return None;
    }
    config.url_in(attempt.row.config_version)
}

/// Whether an endpoint's settings are known to have changed since an attempt.
pub fn has_changed_since(attempt: &Attempt, config: &Config) -> bool {
    !attempt.row.is_summary() && attempt.row.config_version != config.version
}

/// The headers of an attempt. Signatures are hidden from users who may only read: a valid signature would let them send
/// the event to the endpoint in Recadero's name.
pub fn visible_headers(
    may_write: bool,
    policy: &Policy,
    workspace: Option<&WorkspaceId>,
    endpoint: &EndpointId,
    attempt: &Attempt,
    event: Option<&QueuedEvent>,
    config: &Config,
) -> HeaderMap {
    let signature = policy.signature.as_deref().zip(workspace);
    let mut config = config.clone();
    if has_changed_since(attempt, &config) {
        // Today's custom headers and credentials may not have been sent.
        config.headers.clear();
        config.auth = None;
    }
    let mut headers = reconstructed_headers::headers(signature, endpoint, attempt, event, &config);
    headers.extend(policy.user_agent.clone().map(|agent| (axum::http::header::USER_AGENT, agent)));
    if let Some(workspace) = workspace.filter(|_| policy.workspace_header) {
        recadero_core::webhook::headers::add_workspace(&mut headers, workspace);
    }
    let custom = signature.map(|(signature, _)| signature.header().name.clone());
    for signature in [X_WEBHOOK_SIGNATURE, WEBHOOK_SIGNATURE].into_iter().chain(custom) {
        if let Some(value) = headers.get_mut(signature).filter(|_| !may_write) {
            *value = HeaderValue::from_static(reconstructed_headers::HIDDEN);
        }
    }
    headers
}

impl Service {
    /// What the API shows of an event. Its payload is hidden from callers who may not read it.
    pub(crate) async fn event_view(&self, caller: &Caller, at: EventPath) -> Result<EventView, Problem> {
        let config = self.endpoint_for(UrlAccess::of(caller), &at.workspace, &at.endpoint).await?.config;
        let mut answer = self.history(&at.workspace).event(&at.endpoint, &at.event).await?;
        let Some(EventRecord { event_type, state, located, attempts }) = answer.rows.pop() else {
            return Err(Problem::no_event().followed_by(&super::event_log::sentence_on_gaps(&answer.missing.gaps())));
        };
        let (event, place) = located.map_or((None, None), |located| (Some(located.event), located.place));
        let may_read = caller.has(Scopes::PAYLOADS_READ);
        let newest = attempts.iter().find(|row| !row.row.outcome.is_skip());
        let headers = newest.filter(|newest| !newest.row.is_summary()).map(|newest| {
            let headers = visible_headers(
                caller.may_write(),
                &self.policy,
                Some(&at.workspace),
                &at.endpoint,
                newest,
                event.as_ref(),
                &config,
            );
            headers
                .iter()
                .map(|(name, value)| (name.to_string(), String::from_utf8_lossy(value.as_bytes()).into()))
                .collect()
        });
        let has_own_headers = !config.headers.is_empty() || config.auth.is_some();
        Ok(EventView {
            event_type,
            state: state.map(EventState::as_str),
            reason: state.and_then(EventState::reason),
            url: newest.and_then(|newest| url_of(newest, &config)).map(str::to_owned),
            settings_changed: has_own_headers && newest.is_some_and(|newest| has_changed_since(newest, &config)),
            incomplete: answer.missing.is_incomplete(),
            event_id: at.event,
            received_at: event.as_ref().map(|event| rfc3339(event.at_ms)),
            payload: event.filter(|_| may_read).and_then(|event| serde_json::from_slice(&event.body).ok()),
            queue: place.map(QueuePlaceView::from),
            headers,
            attempts: attempts
                .into_iter()
                .map(|attempt| AttemptView::new(attempt, &config, &self.policy, caller))
                .collect(),
        })
    }

    /// Returns an event, if its payload is kept, and the attempts, newest first. `None` if the endpoint has no record of
    /// the event.
    pub async fn event(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        event: &EventId,
    ) -> Result<Option<(Option<LocatedEvent>, Vec<Attempt>)>, Problem> {
        let record = self.history(workspace).event(endpoint, event).await?.rows.pop();
        Ok(record.map(|record| (record.located, record.attempts)))
    }

    /// Returns at most `limit` finished events whose payloads are kept, newest first.
    pub async fn kept_payloads(&self, at: &EndpointPath, limit: usize) -> Result<Vec<QueuedEvent>, Problem> {
        Ok(self.store.kept_payloads(&at.workspace, &at.endpoint, limit).await?)
    }

    /// Resends an event, if the workspace's plan includes webhooks. Returns the endpoint.
    pub async fn resend(&self, at: &EventPath) -> Result<Endpoint, Problem> {
        let endpoint = self.entitled_endpoint(UrlAccess::MASKED, &at.workspace, &at.endpoint).await?;
        self.resend_event(&at.workspace, &at.endpoint, at.event.clone()).await?;
        Ok(endpoint)
    }

    /// Adds an event whose payload is kept to the end of its lane again.
    pub async fn resend_event(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        event: EventId,
    ) -> Result<(), Problem> {
        self.require_not_recalled(workspace, endpoint, &event).await?;
        let sources = self.history(workspace).stored_resend(endpoint, &event).await?;
        if !self.resend_stored(workspace, endpoint, &event, &sources).await? {
            // An event that is waiting or being delivered has a payload as well.
            if !sources.is_empty() && self.history(workspace).locate(endpoint, &event).await?.is_some() {
                let detail = "the event is already waiting for delivery; wait for its attempts";
                return Err(Problem::new(Code::Conflict, detail).with_reason(ProblemReason::EventWaiting));
            }
            if !self.resend_archived(workspace, endpoint, &event).await? {
                let detail = "the event's payload is no longer kept, or was never received";
                return Err(Problem::new(Code::PayloadGone, detail).with_reason(ProblemReason::EventBodyExpired));
            }
        }
        self.telemetry.emit(&TelemetryEvent::Resent { workspace, endpoint, count: 1, event_id: Some(&event) });
        Ok(())
    }

    /// Refuses an event that a worker would only withdraw.
    pub(super) async fn require_not_recalled(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        event: &EventId,
    ) -> Result<(), Problem> {
        let interventions = self.store.interventions();
        if !interventions.recalls.iter().any(|recall| recall.applies_to(workspace)) {
            return Ok(());
        }
        let located = self.event(workspace, endpoint, event).await?.and_then(|(located, _)| located);
        if located.is_some_and(|located| interventions.is_recalled(workspace, &located.event)) {
            let detail = "the platform has withdrawn this event, so it is not sent again";
            return Err(Problem::new(Code::Conflict, detail).with_reason(ProblemReason::EventRecalled));
        }
        Ok(())
    }

    /// Resends a finished or dropped event. Returns whether the store has it.
    pub(super) async fn resend_stored(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        event: &EventId,
        sources: &[ResendFrom],
    ) -> Result<bool, Problem> {
        for &from in sources {
            let result = self.store.resend(workspace, endpoint, from, std::slice::from_ref(event)).await?;
            if result.is_spilled {
                return Err(Problem::resend_must_wait());
            }
            if result.done == [true] {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Resends an event from the archive. Returns whether that has it.
    async fn resend_archived(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        id: &EventId,
    ) -> Result<bool, Problem> {
        let Some(journal) = self.store.journal() else { return Ok(false) };
        for _ in 0..READS_PER_RESEND_MAX {
            let Some(request) = self.history(workspace).archived_resend(endpoint, id).await? else { return Ok(false) };
            if journal.resend_archived(workspace, endpoint, &request).await?.is_some() {
                return Ok(true);
            }
            if self.endpoint(workspace, endpoint).await?.spill.is_some() {
                return Err(Problem::resend_must_wait());
            }
        }
        Err(Problem::new(Code::Conflict, "data of this workspace is being erased; try again"))
    }
}
