//! The log of a workspace's events, with what became of each at all endpoints. It is a view of the archive.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::{Extension, Json};
use recadero_core::flow::rate_limiter::{Rate, RateLimiter};
use recadero_core::ids::{ContactHash, EndpointId, EventId, EventType, WorkspaceId};
use recadero_core::parsing::search_term::{Place, SearchTerm, TERM_CHARS_MAX};
use recadero_core::process::clock::rfc3339;
use recadero_core::store::event_log::{Delivery, EventQuery, LogCursor, LoggedEvent};
use recadero_core::store::journal::Gap;
use recadero_history::{Cause, Events};
use serde::Serialize;
use serde_json::value::RawValue;
use utoipa::ToSchema;

use crate::access::auth::Proof;
use crate::access::scopes::Scopes;
use crate::history::attempts::{GapView, time_span};
use crate::request::page::{PageParams, Params, TimeSpanParams, encode_cursor};
use crate::request::path::{WorkspaceEventPath, WorkspacePath};
use crate::{Caller, Code, Problem, ProblemReason, Service, audit, problem};

/// How often the log readers of a workspace can ask for a page.
const FOLLOWING: Rate = Rate { per_second: 20, burst: 100 };

/// How many pages of a workspace's payloads can be searched. The burst covers a million events.
const SEARCHING: Rate = Rate { per_second: 2, burst: 60 };

/// The lists that a caller reads with payloads leave one audit entry in this many seconds, and so do the searches.
const AUDITED_EVERY_SECONDS: u32 = 10 * 60;

const UNROUTED_NOT_KEPT: &str =
    "events that no endpoint got are not kept; the operator can keep them with RECADERO_ARCHIVE_EVENTS=all";

const UNROUTED_KEPT_TODAY: &str =
    "an event that no endpoint got is kept only if RECADERO_ARCHIVE_EVENTS=all was in effect and `*` included it";

const PLAN_KEEPS_NOTHING: &str = "the workspace's plan does not include webhooks, so its events are not kept";

const PAYLOADS_NOT_KEPT: &str = "the workspace does not keep payloads, so `contains` finds nothing";

/// What the readers of event logs have used of their limits.
pub struct EventLogLimits {
    following: RateLimiter<WorkspaceId>,
    searching: RateLimiter<WorkspaceId>,
    audited: RateLimiter<AuditedRead>,
}

/// The reads of payloads that share an audit entry.
#[derive(PartialEq, Eq, Hash)]
struct AuditedRead {
    workspace: WorkspaceId,
    actor: std::mem::Discriminant<Caller>,
    token_name: Option<String>,
    is_console: bool,
    is_search: bool,
}

impl Default for EventLogLimits {
    fn default() -> Self {
        Self {
            following: RateLimiter::new(FOLLOWING),
            searching: RateLimiter::new(SEARCHING),
            audited: RateLimiter::new(Rate { per_second: 1, burst: 1 }),
        }
    }
}

/// An event of a workspace.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkspaceEvent)]
pub struct LoggedEventView {
    /// The id of the event.
    #[schema(value_type = String)]
    event_id: EventId,
    /// The type of the event.
    #[schema(value_type = String)]
    event_type: EventType,
    /// When the event was received.
    #[schema(format = DateTime)]
    received_at: String,
    /// One for each endpoint that got the event. Empty if none did. A list has up to 20, and leaves out successful ones
    /// first. To choose them, it examines up to 50,000 deliveries per page.
    deliveries: Vec<DeliveryView>,
    /// Whether the list has left deliveries out. Retrieve the event to get all.
    has_more_deliveries: bool,
    /// Present and true if deliveries may be missing or outdated, because a part of the archive cannot be read.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    incomplete: bool,
    /// The payload, exactly as it is sent. Null if it is not kept. Absent if the token lacks `payloads:read`, and in a list
    /// without `payloads=true`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>)]
    payload: Option<Option<Box<RawValue>>>,
}

/// An event at one endpoint.
#[derive(Serialize, ToSchema)]
#[schema(as = EventDelivery)]
pub struct DeliveryView {
    /// The id of the endpoint. It may have been deleted since.
    #[schema(value_type = String)]
    endpoint: EndpointId,
    /// The sequence number, as in the header `X-Webhook-Sequence`.
    sequence: u64,
    /// `waiting`, `delivered`, `skipped` or `dropped`. If an event that was not delivered is resent, the number and the
    /// state are those of the copy, from its first attempt on. Null if the state is not known, for example because the
    /// endpoint was deleted while the event waited. After several resends, the first delivered copy counts, or else one
    /// that waits, or else the latest.
    state: Option<&'static str>,
    /// Why the event was skipped or dropped. Null if it was not.
    reason: Option<&'static str>,
    /// When the event reached this state.
    #[schema(format = DateTime)]
    at: Option<String>,
}

/// A page of a workspace's events.
#[derive(Serialize, ToSchema)]
#[schema(as = Page_WorkspaceEvent)]
pub struct EventPageView {
    /// The items of the page.
    data: Vec<LoggedEventView>,
    /// The `cursor` of the next page. Null on the last page, and never with `order=asc`.
    next_cursor: Option<String>,
    /// Whether further events may follow already. If not, the reader has caught up.
    has_more: bool,
    /// Present and true if the search has stopped before the page was full. Continue with `next_cursor`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    stopped_early: bool,
    /// Present and true if events or deliveries may be missing, because of `gaps` or because the archive cannot be read.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    incomplete: bool,
    /// The times that this page has passed, of which events may be missing. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    gaps: Vec<GapView>,
    /// Present and true if the cursor of `order=asc` is older than `kept_since`. The page continues with the oldest event
    /// that is kept, and `gaps` has the time in between.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    cursor_expired: bool,
    /// How far back the log reaches.
    #[schema(format = DateTime)]
    kept_since: String,
    /// With `contains`, how far back this page and those before it have searched. Absent with `order=asc`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false, format = DateTime)]
    searched_since: Option<String>,
    /// Whether events that no endpoint gets are kept today.
    keeps_unrouted: bool,
    /// What the log lacks, in a sentence. Present if `keeps_unrouted` is false, and if a list is empty because of the plan
    /// or because `contains` has no payloads to search.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    note: Option<&'static str>,
}

impl LoggedEventView {
    fn new(
        LoggedEvent { event, deliveries, has_more_deliveries, is_incomplete }: LoggedEvent,
        with_payload: bool,
    ) -> Self {
        Self {
            payload: with_payload.then(|| serde_json::from_slice(&event.body).ok()),
            event_id: event.id,
            event_type: event.event_type,
            received_at: rfc3339(event.at_ms),
            deliveries: deliveries.into_iter().map(DeliveryView::from).collect(),
            has_more_deliveries,
            incomplete: is_incomplete,
        }
    }

    fn has_payload(&self) -> bool {
        matches!(self.payload, Some(Some(_)))
    }
}

impl From<Delivery> for DeliveryView {
    fn from(Delivery { endpoint, seq, state }: Delivery) -> Self {
        Self {
            endpoint,
            sequence: seq,
            state: state.map(|(state, _)| state.as_str()),
            reason: state.and_then(|(state, _)| state.reason()),
            at: state.map(|(_, at_ms)| rfc3339(at_ms)),
        }
    }
}

/// List the events of a workspace
///
/// Lists events, newest first, each with what became of it at the endpoints that got it. This needs an archive.
///
/// A page examines a bounded number of events. With a filter, it can have fewer items than `limit`, or none, and still have a
/// `next_cursor`.
///
/// `contains` and `contact_contains` search the payloads. A workspace can ask for 60 such pages at once, and then for 2 per second.
///
/// To follow the log, set `order=asc`. Each page then has a `next_cursor`, which later returns the events that have come since.
/// A workspace can ask for 20 such pages per second. Above this limit, the response is 429 `rate_limited`.
///
/// Send such a cursor to the same workspace, with the same filters and order. You get each event once and in order;
/// only a failover or a restore of Redis can repeat one. A page that is `incomplete` without `gaps` has lost nothing:
/// events are late, or their deliveries are incomplete.
///
/// A page stops after it has examined 20,000 events or 64 MiB, or after about two seconds. With payloads, it ends at 2
/// MiB. The log lacks events that were erased, rejected, ignored or discarded as repeats. An event that no endpoint got
/// is kept only with `keeps_unrouted`, and if a subscription to `*` would have included it under the workspace's plan.
///
/// These rules apply to `contains`:
///
/// - It has up to 256 characters, and must be found within one value. Names of fields are not searched.
/// - A word is a run of letters and digits. In Chinese, Japanese, Korean, Thai and Lao, a match can begin and end
///   anywhere.
/// - Accents count. Strings are compared after their escapes are decoded, and numbers as they are written.
/// - A phone number with a space, a parenthesis or a plus sign is found however its digits are grouped, with or without its
///   country code.
/// - The search is audited as a read of payloads, even if nothing matches. Its text is in no log, trace or audit entry
///   of Recadero, but a proxy may log the URL.
#[utoipa::path(
    get,
    path = "/v1/workspaces/{workspace}/events",
    operation_id = "list_workspace_events",
    tag = "Logs",
    params(
        WorkspacePath,
        PageParams,
        TimeSpanParams,
        ("event_type" = Option<String>, Query, nullable = false, pattern = "^[^*,]*$",
            description = "Only return events of this type."),
        ("contact_id" = Option<String>, Query, nullable = false, description = "Only return events of this contact."),
        ("contains" = Option<String>, Query, nullable = false, min_length = 1, max_length = 256,
            description = "Only return events with this text in a value of their payload, as whole words and ignoring case. \
                `1234` finds `1234` and `\"order-1234\"`, but not `51234`. This needs the scope `payloads:read`."),
        ("contact_contains" = Option<String>, Query, nullable = false, min_length = 1, max_length = 256,
            description = "Only return events whose `contact` has all of these words in its own fields, such as a name or a phone \
                number. Accents do not count, and neither do objects such as `contact.assignee`. It is limited and audited \
                like `contains`. With both, an event must match both."),
        ("order" = Option<String>, Query, nullable = false, pattern = "^(asc|desc)?$",
            description = "`desc` for the newest event first, or `asc` for the oldest. Defaults to `desc`."),
        ("payloads" = Option<bool>, Query, nullable = false,
            description = "Whether to return the payloads. This needs the scope `payloads:read`. Defaults to false."),
    ),
    responses(
        (status = 200, body = EventPageView),
        (status = 409, description = "`conflict`: there is no archive",
            body = problem::Body, content_type = "application/problem+json"),
    ),
)]
pub async fn list(
    State(service): State<Arc<Service>>,
    Extension(caller): Extension<Caller>,
    WorkspacePath(workspace): WorkspacePath,
    params: Params,
) -> Result<Json<EventPageView>, Problem> {
    audit::describe_void();
    let query = read_query(&service, &workspace, &params)?;
    if query.with_payloads && !caller.has(Scopes::PAYLOADS_READ) {
        let detail = "this token lacks the scope payloads:read, which a list with payloads needs";
        return Err(Problem::new(Code::Forbidden, detail).with_reason(ProblemReason::ScopeRequired));
    }
    let reader = Proof::Token(&caller);
    let is_search = query.is_search();
    let page = if is_search {
        service.search_payloads(&workspace, reader, &query).await?
    } else {
        service.workspace_events(&workspace, &query).await?
    };
    let has_more = page.has_more();
    let kept_since_ms = page.missing.kept_since_ms().unwrap_or(0);
    let data: Vec<_> = page.rows.into_iter().map(|event| LoggedEventView::new(event, query.with_payloads)).collect();
    if !is_search && data.iter().any(LoggedEventView::has_payload) && service.is_audit_due(&workspace, reader, &query) {
        audit::describe(|details| details.is_void = false);
    }
    let keeps_unrouted = service.keeps_unrouted_events();
    let mut note = (!keeps_unrouted).then_some(UNROUTED_NOT_KEPT);
    if data.is_empty() && !query.is_ascending && keeps_unrouted && !service.workspace(&workspace).await?.is_entitled {
        note = Some(PLAN_KEEPS_NOTHING);
    }
    if data.is_empty() && is_search && !service.logs_payloads(&workspace).await? {
        note = Some(PAYLOADS_NOT_KEPT);
    }
    let searched_since_ms = page.next.map_or(kept_since_ms.max(query.period().start), |next| next.at_ms);
    Ok(Json(EventPageView {
        data,
        next_cursor: page.next.map(|cursor| encode_cursor(&cursor_text(&workspace, cursor))),
        has_more,
        stopped_early: page.has_stopped_early,
        incomplete: page.missing.is_incomplete(),
        gaps: page.missing.gaps().into_iter().map(GapView::from).collect(),
        cursor_expired: page.missing.has(Cause::ExpiredUnread),
        kept_since: rfc3339(kept_since_ms),
        searched_since: (is_search && !query.is_ascending).then(|| rfc3339(searched_since_ms)),
        keeps_unrouted,
        note,
    }))
}

/// Retrieve an event of a workspace
///
/// Returns the event with what became of it at every endpoint that got it. It has the payload if the token has the scope
/// `payloads:read`. This needs an archive.
///
/// If several events share the id, it is the latest. The `detail` of a 404 names gaps of the archive.
#[utoipa::path(
    get,
    path = "/v1/workspaces/{workspace}/events/{event}",
    operation_id = "get_workspace_event",
    tag = "Logs",
    params(WorkspaceEventPath),
    responses(
        (status = 200, body = LoggedEventView),
        (status = 409, description = "`conflict`: there is no archive",
            body = problem::Body, content_type = "application/problem+json"),
    ),
)]
pub async fn get(
    State(service): State<Arc<Service>>,
    Extension(caller): Extension<Caller>,
    at: WorkspaceEventPath,
) -> Result<Json<LoggedEventView>, Problem> {
    audit::describe_void();
    service.require_event_log()?;
    let Some(event) = service.history(&at.workspace).logged_event(&at.event).await? else {
        return Err(Problem::new(Code::NotFound, why_not_found(&service, &at.workspace).await?));
    };
    let event = LoggedEventView::new(event, caller.has(Scopes::PAYLOADS_READ));
    audit::describe(|details| details.is_void = !event.has_payload());
    Ok(Json(event))
}

/// Names every reason why the log can lack an event of this workspace.
async fn why_not_found(service: &Service, workspace: &WorkspaceId) -> Result<String, Problem> {
    let gaps = sentence_on_gaps(&service.history(workspace).gaps().await?);
    let detail = format!("the log has no such event: it was not received, or has expired or was erased{gaps}");
    let unrouted = if !service.keeps_unrouted_events() {
        UNROUTED_NOT_KEPT
    } else if service.workspace(workspace).await?.is_entitled {
        UNROUTED_KEPT_TODAY
    } else {
        PLAN_KEEPS_NOTHING
    };
    Ok(format!("{detail}. Also, {unrouted}"))
}

/// What follows the statement that an event was not found. It is empty unless there is an archive with gaps.
pub(super) fn sentence_on_gaps(gaps: &[Gap]) -> String {
    let Some((first, last)) = gaps.first().zip(gaps.last()) else { return String::new() };
    let (since, until) = (rfc3339(first.since_ms), rfc3339(last.until_ms));
    format!(". It may also be in one of the log's gaps between {since} and {until}")
}

/// A cursor names its workspace, because it would skip events in the log of another.
fn cursor_text(workspace: &WorkspaceId, cursor: LogCursor) -> String {
    format!("{cursor}@{workspace}")
}

fn read_query(service: &Service, workspace: &WorkspaceId, params: &Params) -> Result<EventQuery, Problem> {
    params.allow_only(&[
        "limit",
        "cursor",
        "event_type",
        "contact_id",
        "contains",
        "contact_contains",
        "since",
        "until",
        "order",
        "payloads",
    ])?;
    if params.get("event_type").is_some_and(|name| name.contains(['*', ','])) {
        return Err(Problem::with_field(Code::InvalidQuery, "event_type", "has a wildcard or a comma; name one type"));
    }
    let (since_ms, until_ms) = time_span(params)?;
    let term = |name: &'static str, parse: fn(&str) -> Option<SearchTerm>| {
        let invalid =
            || Problem::with_field(Code::InvalidQuery, name, format!("must have 1 to {TERM_CHARS_MAX} characters"));
        params.get_even_if_empty(name).map(|text| parse(text).ok_or_else(invalid)).transpose()
    };
    let contains = term("contains", SearchTerm::new)?;
    let contact_contains = term("contact_contains", |text| SearchTerm::keywords(text, Place::Contact))?;
    Ok(EventQuery {
        event_type: params.event_type(&service.event_types).map(str::to_owned),
        contact: params.get("contact_id").map(ContactHash::of),
        contains: contains.into_iter().chain(contact_contains).collect(),
        since_ms,
        until_ms,
        cursor: params.cursor(|text| LogCursor::parse(text.strip_suffix(&format!("@{workspace}")).unwrap_or(text)))?,
        is_ascending: params.one_of("order", ["desc", "asc"], |order| order)? == Some("asc"),
        with_payloads: params.one_of("payloads", ["true", "false"], |choice| choice)? == Some("true"),
        limit: params.limit()?,
    })
}

impl Service {
    /// Returns a page of a workspace's events. The caller checks who may read payloads.
    pub async fn workspace_events(&self, workspace: &WorkspaceId, query: &EventQuery) -> Result<Events, Problem> {
        self.require_event_log()?;
        let following = &self.limiters.event_log.following;
        if query.is_ascending && following.try_consume(workspace.clone(), 1, self.clock.monotonic()).is_err() {
            let detail = "this workspace asks for new events too often; wait a second whenever `has_more` is false";
            return Err(Problem::new(Code::RateLimited, detail).retry_after(Duration::from_secs(1)));
        }
        Ok(self.history(workspace).events(query).await?)
    }

    /// Returns a page for a query with `contains`. Even an empty one tells something about the payloads, so every search
    /// needs their scope and is audited.
    pub(crate) async fn search_payloads(
        self: &Arc<Self>,
        workspace: &WorkspaceId,
        reader: Proof<'_>,
        query: &EventQuery,
    ) -> Result<Events, Problem> {
        if !reader.access().has(Scopes::PAYLOADS_READ) {
            let detail = "this token lacks the scope payloads:read, which a search of payloads needs";
            return Err(Problem::new(Code::Forbidden, detail).with_reason(ProblemReason::ScopeRequired));
        }
        self.require_event_log()?;
        if self.limiters.event_log.searching.try_consume(workspace.clone(), 1, self.clock.monotonic()).is_err() {
            let detail = "this workspace searches its payloads too often; wait a second, and narrow the period";
            return Err(Problem::new(Code::RateLimited, detail).retry_after(Duration::from_secs(1)));
        }
        if self.is_audit_due(workspace, reader, query) {
            self.record_search(workspace, reader).await;
        }
        self.workspace_events(workspace, query).await
    }

    /// Whether the log has the payloads of a workspace's events.
    pub async fn logs_payloads(&self, workspace: &WorkspaceId) -> Result<bool, Problem> {
        Ok(self.has_archive() && !self.workspace(workspace).await?.record.retention.deletes_payloads)
    }

    /// Whether the log may have events of a workspace. One that was never set up can have those that no endpoint got.
    pub async fn has_logged_events(&self, workspace: &WorkspaceId) -> Result<bool, Problem> {
        let page = self.history(workspace).events(&EventQuery { limit: 1, ..EventQuery::default() }).await?;
        Ok(!page.has_ended_empty() || page.missing.is_incomplete())
    }

    /// Whether the log also gets the events that no endpoint got.
    pub fn keeps_unrouted_events(&self) -> bool {
        self.has_archive() && self.policy.keeps_unrouted_events()
    }

    /// Whether a read of payloads is the first of its kind in [`AUDITED_EVERY_SECONDS`].
    fn is_audit_due(&self, workspace: &WorkspaceId, reader: Proof<'_>, query: &EventQuery) -> bool {
        let read = AuditedRead {
            workspace: workspace.clone(),
            actor: std::mem::discriminant(reader.actor()),
            token_name: reader.actor().token_name().map(str::to_owned),
            is_console: reader.is_console(),
            is_search: query.is_search(),
        };
        self.limiters.event_log.audited.try_consume(read, AUDITED_EVERY_SECONDS, self.clock.monotonic()).is_ok()
    }

    fn require_event_log(&self) -> Result<(), Problem> {
        if self.has_archive() {
            return Ok(());
        }
        let detail =
            "the log of a workspace's events needs an archive; the operator can turn it on with RECADERO_ARCHIVE_URL";
        Err(Problem::new(Code::Conflict, detail))
    }
}
