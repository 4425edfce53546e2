//! Replays: resend many events of an endpoint, a few at a time. The deliverers do the work.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use recadero_core::ids::{ContactHash, EndpointId, WorkspaceId};
use recadero_core::parsing::input::typed;
use recadero_core::process::clock::rfc3339;
use recadero_core::reporting::notice::DropReason;
use recadero_core::store::ephemeral::EphemeralKey;
use recadero_core::store::records::Endpoint;
use recadero_core::store::replays::{Counts, Progress, Replay, ReplayFilter, ReplayState, Selection};
use recadero_history::{FurtherBack, ReplayPlan};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use uuid::Uuid;

use crate::document::schemas;
use crate::history::attempts::GapView;
use crate::request::body::{Body, object};
use crate::request::idempotency::{IdempotencyKey, KEY_TTL};
use crate::request::path::EndpointPath;
use crate::request::{fields, time};
use crate::{Code, Problem, Service, audit, problem};

/// How often a change is tried if the replay progresses at the same time.
const UPDATE_ATTEMPTS_MAX: usize = 8;

/// A request for a replay.
#[derive(Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct NewReplay {
    /// Which events to resend. Without a filter, all events that can be resent.
    #[serde(deserialize_with = "object")]
    filter: FilterFields,
    /// Where the events come from. If it is left out, the replay takes the archive when its period needs it. `true` takes
    /// only the archive, and needs `filter.since`. `false` takes only the dropped list and the latest payloads.
    #[serde(skip_serializing_if = "Option::is_none")]
    archive: Option<bool>,
    /// Send the archived events that were not routed to the endpoint, and that fit its subscriptions, its conditions and
    /// the plan today. They have the original sequence number 0. They then count as routed, so repeating the replay sends
    /// nothing. The filter needs `since`, and cannot have `state` or `reason`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    missed: bool,
    /// Only count the events.
    dry_run: bool,
}

/// Selects events. All conditions must be fulfilled, and fields that are left out match all events.
#[derive(Default, Serialize, Deserialize, ToSchema)]
#[schema(as = ReplayFilter)]
#[serde(deny_unknown_fields, default)]
struct FilterFields {
    /// Events that were received at or after this time.
    #[schema(format = DateTime)]
    since: Option<String>,
    /// Events that were received before this time.
    #[schema(format = DateTime)]
    until: Option<String>,
    /// Events of these types.
    #[schema(schema_with = schemas::replayed_types)]
    event_types: Option<Vec<String>>,
    /// `dropped` for events that were dropped, or `delivered` for delivered and skipped events whose payload is kept.
    /// `recalled` is for events that were skipped because of a recall that has been undone. Only the archive has those.
    state: Option<EventStateFilter>,
    /// Events that were dropped for this reason.
    #[schema(schema_with = schemas::drop_reason)]
    reason: Option<DropReason>,
    /// Events of this contact.
    contact_id: Option<String>,
    /// Leave out the events that somebody has skipped or discarded by hand, which have the reason `discarded`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    exclude_discarded: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = ReplayedState)]
#[serde(rename_all = "lowercase")]
enum EventStateFilter {
    Dropped,
    Delivered,
    Recalled,
}

/// A replay.
#[derive(Default, Serialize, ToSchema)]
#[schema(as = EventReplay)]
pub struct ReplayView {
    /// The id of the replay. Null for a dry run.
    id: Option<String>,
    /// `running` until its last event has left its lane, and then `done`; or `cancelled`. Null for a dry run.
    #[schema(value_type = Option<String>)]
    state: Option<ReplayState>,
    /// Present and true if events come from the archive.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    archive: bool,
    /// The number of events that matched the filter at the beginning. With `archive`, it is an estimate until the end.
    matched: u64,
    /// Present and true if a dry run has examined only a part of the period. `matched` is then an estimate, and can be 0
    /// although events match.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    partial: bool,
    /// The number of events that were added to their lanes so far.
    resent: u64,
    /// The number of events that the receiver has accepted.
    delivered: u64,
    /// The number of events that are in a lane, or still have to be added to one.
    waiting: u64,
    /// The number of events that were resent and then dropped.
    failed: u64,
    /// The number of events that are not sent: the replay was cancelled, or they were erased, recalled or no longer stored.
    unsent: u64,
    /// The number of resent events of which the attempts log has no result. Absent if there are none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    unknown: Option<u64>,
    /// When the replay was requested. Null for a dry run.
    #[schema(format = DateTime)]
    created_at: Option<String>,
    /// With `archive`, the times within the period of which events may be missing. Absent if there are none. The list is
    /// final when the replay is done.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    gaps: Vec<GapView>,
    /// Present if the request has `"archive": false`, and the archive reaches further back. Use it as `filter.since`.
    /// Otherwise it is present only together with `older_matched`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false, format = DateTime)]
    archive_since: Option<String>,
    /// With `archive_since`, the number of events that match in the archive. Absent unless it is known to have more.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    archive_matched: Option<u64>,
    /// With `archive_since`, the number of matching events from before it. A replay from the archive lacks them. Replay
    /// them with `"archive": false`, and with `archive_since` as `filter.until`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    older_matched: Option<u64>,
    /// With `archive_since`, the same advice in a sentence.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    note: Option<&'static str>,
}

impl ReplayView {
    fn of_dry_run(plan: &ReplayPlan) -> Self {
        Self {
            archive: plan.filter.archived_part().is_some(),
            matched: plan.events,
            partial: plan.is_estimate(),
            gaps: plan.missing.gaps().into_iter().map(GapView::from).collect(),
            ..Self::default()
        }
    }

    fn with_advice(self, further_back: Option<FurtherBack>) -> Self {
        let Some(FurtherBack { since_ms, events, older }) = further_back else { return self };
        let note = if older > 0 {
            "the archive lacks the oldest of these events; to send them, replay with `archive` set to false and \
             `filter.until` set to `archive_since`"
        } else {
            "this replay has only the latest events, and the archive can reach further back; to use it, leave out `archive`"
        };
        Self {
            archive_since: Some(rfc3339(since_ms)),
            archive_matched: events,
            older_matched: (older > 0).then_some(older),
            note: Some(note),
            ..self
        }
    }
}

impl From<Replay> for ReplayView {
    fn from(replay: Replay) -> Self {
        let Counts { delivered, waiting, failed, unsent, unknown } = replay.counts();
        Self {
            delivered,
            waiting,
            failed,
            unsent,
            unknown: (unknown > 0).then_some(unknown),
            id: Some(replay.id),
            state: Some(replay.state),
            archive: replay.filter.archived_part().is_some(),
            matched: replay.matched,
            partial: false,
            resent: replay.resent,
            created_at: Some(rfc3339(replay.created_ms)),
            gaps: replay.gaps.into_iter().map(GapView::from).collect(),
            ..Self::default()
        }
    }
}

/// Replay events
///
/// Resends all events that match a filter: dropped events, and delivered ones whose payload is kept. They are added to the
/// ends of their lanes in their original order, a few at a time, so they arrive after newer events. The replay continues
/// in the background; `GET` shows its progress.
///
/// If there is an archive, the replay takes it when its period needs it, unless `archive` is false. Without `filter.since`,
/// the period is as long as the archive's. If the archive cannot be read, the response is 503, and nothing is sent. With
/// `missed`, the replay sends the events that the endpoint never got, such as the ones from before it was created.
///
/// A replay goes as fast as the endpoint takes events, and keeps about four seconds of its work in the lanes. If new events
/// leave no room, the replay gets a tenth of the deliveries. An event whose resent copy still waits gets no second one.
///
/// It pauses while the endpoint is not enabled, and while its backlog has 1,000 events, or half of its limit.
///
/// An endpoint has one replay at a time. With an `Idempotency-Key`, a repeated request returns the same replay.
///
/// From the dropped list and the latest payloads:
///
/// - The events are selected when the replay starts, and each is sent once. A payload that is deleted before the replay
///   reaches it is not sent, so `resent` can be lower than `matched`.
/// - Delivered events, and dropped ones that expire within five minutes, do not wait for room, because they would be deleted.
///   Neither do the events before them.
/// - The state `dropped` selects the list of dropped events, including dropped copies of delivered events.
/// - Of several events that share an id, at most the last dropped and the last delivered one are sent.
/// - With `"archive": false`, the response has `archive_since` if the archive has more matching events, or cannot count them
///   within two seconds.
///
/// From the archive:
///
/// - Each event is sent once and with its own payload, even after a crash. Events that still wait, were erased or have
///   no payload are left out.
/// - Events that expire within five minutes do not wait for room.
/// - `filter.state` and `filter.reason` refer to the state of the event. One that was dropped, resent and delivered is
///   not `dropped`. If a gap may hide such a delivery, the event is sent anyway.
/// - A dry run examines up to 200,000 events, for about two seconds.
#[utoipa::path(
    post,
    path = "/v1/workspaces/{workspace}/endpoints/{endpoint}/replay",
    operation_id = "replay_events",
    tag = "Dropped events",
    params(
        EndpointPath,
        ("Idempotency-Key" = Option<String>, Header, nullable = false, pattern = "^[!-~]{1,255}$",
            description = "A key of your choice that makes it safe to repeat the request."),
    ),
    request_body = NewReplay,
    responses(
        (status = 200, body = ReplayView),
        (status = 409, description = "`conflict`: another replay is running, the key was used for an earlier one, there is \
            no archive, or `archive` is false while a part of the backlog waits there",
            body = problem::Body, content_type = "application/problem+json"),
    ),
)]
pub async fn create(
    State(service): State<Arc<Service>>,
    at: EndpointPath,
    key: IdempotencyKey,
    Body(request): Body<NewReplay>,
) -> Result<Json<ReplayView>, Problem> {
    let endpoint = service.endpoint(&at.workspace, &at.endpoint).await?;
    let archive = request.archive.unwrap_or(request.missed);
    let mut filter = ReplayFilter { archive, missed: request.missed, ..request.filter.into_filter(&service)? };
    if filter.missed && !filter.archive {
        return Err(Problem::with_field(Code::InvalidBody, "missed", "needs the archive; leave out `archive`"));
    }
    if filter.missed && (filter.dropped.is_some() || filter.reason.is_some()) {
        let field = if filter.dropped.is_some() { "filter.state" } else { "filter.reason" };
        return Err(Problem::with_field(Code::InvalidBody, field, "does not apply to missed events; leave it out"));
    }
    if filter.archive && filter.since_ms.is_none() {
        return Err(Problem::with_field(
            Code::InvalidBody,
            "filter.since",
            "is missing; a replay of the archive needs it",
        ));
    }
    if request.archive == Some(false)
        && endpoint.spill.is_some()
        && filter.dropped != Some(true)
        && filter.reason.is_none()
    {
        let sentence = "must not be false while a part of the backlog waits in the archive, because Redis would replace the \
                        delivered payloads before the replay begins; leave it out, or replay only dropped events";
        return Err(Problem::with_field(Code::Conflict, "archive", sentence));
    }
    let names_source = request.archive.is_some() || request.missed;
    let mut chosen = None;
    let mut further_back = None;
    if names_source {
        further_back = service.history(&at.workspace).advise(&at.endpoint, &filter).await?;
    } else {
        let plan = service.plan_from_any_source(&at.workspace, &endpoint, &filter).await?;
        filter = plan.filter.clone();
        chosen = Some(plan);
    }
    if request.dry_run {
        audit::describe_void();
        let plan = match chosen {
            Some(plan) => plan,
            None => service.plan_from(&at.workspace, &at.endpoint, &filter).await?,
        };
        return Ok(Json(ReplayView::of_dry_run(&plan).with_advice(further_back)));
    }
    service.require_plan(&at.workspace).await?;
    let replay = service.start_replay(&at.workspace, &at.endpoint, &key, filter).await?;
    Ok(Json(ReplayView::from(replay).with_advice(further_back)))
}

/// Retrieve the last replay
#[utoipa::path(
    get,
    path = "/v1/workspaces/{workspace}/endpoints/{endpoint}/replay",
    operation_id = "get_replay",
    tag = "Dropped events",
    params(EndpointPath),
    responses((status = 200, body = ReplayView)),
)]
pub async fn get(State(service): State<Arc<Service>>, at: EndpointPath) -> Result<Json<ReplayView>, Problem> {
    Ok(Json(service.last_replay(&at.workspace, &at.endpoint).await?.into()))
}

/// Cancel a replay
///
/// No more events are resent, and the copies that wait are taken out of their lanes. A dropped or missed event is then dropped or
/// missed again. An attempt in progress ends, and is not retried.
#[utoipa::path(
    post,
    path = "/v1/workspaces/{workspace}/endpoints/{endpoint}/replay/cancel",
    operation_id = "cancel_replay",
    tag = "Dropped events",
    params(EndpointPath),
    responses((status = 200, body = ReplayView)),
)]
pub async fn cancel(State(service): State<Arc<Service>>, at: EndpointPath) -> Result<Json<ReplayView>, Problem> {
    Ok(Json(service.cancel_replay(&at.workspace, &at.endpoint).await?.into()))
}

/// The error for a replay that cannot start beside this one.
pub(crate) fn already_running(running: Option<&Replay>) -> Problem {
    let Counts { delivered, waiting, failed, .. } = running.map(Replay::counts).unwrap_or_default();
    let detail = format!(
        "a replay of this endpoint is running ({delivered} delivered, {waiting} waiting, {failed} failed); cancel it or wait for its end"
    );
    Problem::new(Code::Conflict, detail)
}

impl FilterFields {
    fn into_filter(self, service: &Service) -> Result<ReplayFilter, Problem> {
        let time = |field, text: Option<String>| text.map(|text| time::unix_ms(field, &text)).transpose();
        let event_types = self
            .event_types
            .unwrap_or_default()
            .into_iter()
            .map(|name| fields::known_event_type(&service.event_types, "filter.event_types", &name));
        Ok(ReplayFilter {
            since_ms: time("filter.since", self.since)?,
            until_ms: time("filter.until", self.until)?,
            event_types: event_types.collect::<Result<_, _>>()?,
            reason: self.reason,
            exclude_discarded: self.exclude_discarded,
            was_recalled: self.state == Some(EventStateFilter::Recalled),
            dropped: self.state.map(|state| state == EventStateFilter::Dropped),
            contact: self.contact_id.map(|contact| ContactHash::of(typed::trim(&contact))),
            ..ReplayFilter::default()
        })
    }
}

impl Service {
    /// Starts a replay, or returns the one that was already started with the key.
    pub async fn start_replay(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        IdempotencyKey(key): &IdempotencyKey,
        filter: ReplayFilter,
    ) -> Result<Replay, Problem> {
        let mut filter = self.history(workspace).without_recalled(&filter);
        let id = Uuid::new_v4().simple().to_string();
        let last = self.replay_to_replace(workspace, endpoint).await?;
        let mut created_ms = self.now_ms();
        let reads_archive = filter.archived_part().is_some();
        if reads_archive {
            // The store's clock has given the events their times. Later ones are sent anyway.
            self.require_archive()?;
            created_ms = self.history(workspace).extent().await?.map_or(created_ms, |extent| extent.now_ms);
            filter.until_ms = Some(filter.period().end.min(created_ms + 1));
        }
        // A count that fails must not use up the key.
        let is_free = last.as_ref().is_none_or(|last| last.state != ReplayState::Running);
        let counted = if is_free { Some(self.plan_from(workspace, endpoint, &filter).await?) } else { None };
        let claim = key.as_ref().map(|key| EphemeralKey::of(&["replay", workspace.as_str(), endpoint.as_str(), key]));
        if let Some(claim) = &claim
            && let Some(known) = self.store.put_if_absent(claim, &id, KEY_TTL).await?
        {
            audit::describe_void();
            let same = self.store.replay(workspace, endpoint).await?.filter(|replay| replay.id == known);
            let detail = "was already used for an earlier replay; use a new key";
            return same.ok_or_else(|| Problem::with_field(Code::Conflict, "Idempotency-Key", detail));
        }
        if let Some(ReplayPlan { selection, events: matched, until, missing, .. }) = counted {
            let replay = Replay {
                version: last.map_or(0, |last| last.version) + 1,
                id,
                state: if matched == 0 && !reads_archive { ReplayState::Done } else { ReplayState::Running },
                filter,
                created_ms,
                matched,
                resent: 0,
                after: 0,
                until,
                gaps: missing.gaps(),
                selection,
                progress: Progress::default(),
            };
            if self.store.put_replay(workspace, endpoint, &replay).await? {
                return Ok(replay);
            }
        }
        if let Some(claim) = &claim {
            self.store.get_and_delete(claim).await?;
        }
        Err(already_running(self.find_replay(workspace, endpoint).await?.as_ref()))
    }

    /// Cancels the running replay of an endpoint, and withdraws its copies. Returns the last one.
    pub async fn cancel_replay(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Replay, Problem> {
        let mut last = self.last_replay(workspace, endpoint).await?;
        for _ in 0..UPDATE_ATTEMPTS_MAX {
            if last.state != ReplayState::Running {
                audit::describe_void();
                return Ok(last);
            }
            let mut cancelled = Replay {
                version: last.version + 1,
                state: ReplayState::Cancelled,
                selection: Selection::default(),
                ..last
            };
            if self.store.put_replay(workspace, endpoint, &cancelled).await? {
                // A deliverer does the same, in case this request ends here.
                self.store.withdraw(workspace, endpoint, &cancelled.progress.queued).await?;
                cancelled.settle(&*self.store, workspace, endpoint).await?;
                cancelled.version += 1;
                self.store.put_replay(workspace, endpoint, &cancelled).await?;
                return Ok(cancelled);
            }
            // Counting again would take longer than the next step of a fast replay.
            let Some(stored) = self.store.replay(workspace, endpoint).await? else { break };
            last = stored;
        }
        Err(Problem::new(Code::Conflict, "the replay changed at the same time; try again"))
    }

    /// Returns the last replay of an endpoint, or the error `not_found`.
    pub async fn last_replay(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Replay, Problem> {
        self.endpoint(workspace, endpoint).await?;
        let replay = self.find_replay(workspace, endpoint).await?;
        replay.ok_or_else(|| Problem::new(Code::NotFound, "this endpoint never had a replay"))
    }

    /// Returns the last replay of an endpoint, if it had one. Its numbers are current, although a deliverer stores them only
    /// once a second.
    pub async fn find_replay(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<Replay>, Problem> {
        let Some(mut replay) = self.store.replay(workspace, endpoint).await? else { return Ok(None) };
        replay.settle(&*self.store, workspace, endpoint).await?;
        Ok(Some(replay))
    }

    /// Returns the last replay. If that has just ended, its end is stored first, because it can count as the resend of swallowed
    /// events.
    async fn replay_to_replace(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
    ) -> Result<Option<Replay>, Problem> {
        let Some(stored) = self.store.replay(workspace, endpoint).await? else { return Ok(None) };
        let mut settled = Replay { version: stored.version + 1, ..stored.clone() };
        settled.settle(&*self.store, workspace, endpoint).await?;
        if settled.state == stored.state {
            return Ok(Some(stored));
        }
        // If a deliverer was faster, it has stored the same version.
        self.store.put_replay(workspace, endpoint, &settled).await?;
        Ok(Some(settled))
    }

    /// Plans a replay from the sources that have its events. Fails if the archive may have more, and cannot be read.
    pub(crate) async fn plan_from_any_source(
        &self,
        workspace: &WorkspaceId,
        endpoint: &Endpoint,
        filter: &ReplayFilter,
    ) -> Result<ReplayPlan, Problem> {
        let plan = self.history(workspace).plan_replay(endpoint, filter).await?;
        if let Err(error) = plan.missing.require_finished() {
            tracing::warn!(%error, "replay refused");
            let detail = "the archive cannot be read, and may have more of these events, so nothing was sent; try again, or set \
                          `archive` to false for only the dropped list and the latest payloads";
            return Err(Problem::new(Code::StoreUnavailable, detail));
        }
        Ok(plan)
    }

    /// Plans a replay from the sources that its filter names, if the installation has them.
    async fn plan_from(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        filter: &ReplayFilter,
    ) -> Result<ReplayPlan, Problem> {
        if filter.archived_part().is_some() {
            self.require_archive()?;
        }
        Ok(self.history(workspace).plan_from(endpoint, filter).await?)
    }

    fn require_archive(&self) -> Result<(), Problem> {
        let sentence = "this installation has no archive; without it, a replay resends the events that are still kept";
        if self.has_archive() { Ok(()) } else { Err(Problem::with_field(Code::Conflict, "archive", sentence)) }
    }
}
