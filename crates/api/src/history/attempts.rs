//! The log of an endpoint: its attempts, its test events, and the events that were skipped.
//!
//! A failure is explained with the timeout that applied to it, or with the current one if its row does not record that.

mod filter;

use std::sync::Arc;

use axum::extract::State;
use axum::{Extension, Json};
use recadero_core::attempts::attempt::Outcome;
use recadero_core::failures::recent_failures;
use recadero_core::ids::{EndpointId, EventId, EventType, WorkspaceId};
use recadero_core::process::clock::rfc3339;
use recadero_core::settings::policy::Policy;
use recadero_core::store::history::LogReach;
use recadero_core::store::journal::Gap;
use recadero_core::store::records::{Attempt, AttemptRow, Config, Consequence, ShownResponse};
use recadero_history::Extent;
pub use recadero_history::{Filter, StatusFilter};
use recadero_texts::{Explanation, Locale};
use serde::Serialize;
use utoipa::ToSchema;

pub use self::filter::{FILTER_PARAMS, OUTCOMES, time_span};
use crate::request::page::{PageParams, Params, TimeSpanParams, encode_cursor};
use crate::request::path::EndpointPath;
use crate::{Caller, Problem, Service, UrlAccess};

/// An attempt to deliver an event, or an event that was skipped.
///
/// Without an archive, only a summary is left of old deliveries, without the response and the detail. Of a batch, only the row of the
/// first event has them.
#[derive(Serialize, ToSchema)]
#[schema(as = Attempt)]
pub struct AttemptView {
    /// The id of the event.
    #[schema(value_type = String)]
    pub event_id: EventId,
    /// The type of the event.
    #[schema(value_type = String)]
    pub event_type: EventType,
    /// The sequence number of the event, as in the header `X-Webhook-Sequence`. Null for a test event.
    pub sequence: Option<u64>,
    /// The number of the attempt, from 1. For a skipped event, it is the number that the next attempt would have had.
    /// After a failure that used no attempt, such as a split batch, the next row has the same number.
    pub attempt: u32,
    /// When the attempt ended.
    #[schema(format = DateTime)]
    pub at: String,
    /// The time from the start of the attempt to the status line or the failure, in milliseconds.
    pub duration_ms: u64,
    /// `delivered`, `failed`, or `skipped` if no attempt was made.
    pub outcome: &'static str,
    /// The HTTP status code of the response. Null if there was no response.
    pub status: Option<u16>,
    /// Why the attempt failed: `timeout`, `dns`, `connect`, `tls`, `protocol`, `status`, `blocked` or `auth`. Why the
    /// event was skipped: `unsubscribed`, `erased` or `recalled`. A host name with a private address has `dns`, as if it did not
    /// exist.
    pub reason: Option<&'static str>,
    /// The first KiB of the response body. For a failed attempt without a response body, this is the `detail`. Text is
    /// decompressed and decoded, and loses control characters other than line breaks. Other data is described by its
    /// type and size. Credentials and signatures are masked with `…`, and so are URLs without the scope `endpoints:write`.
    pub response_excerpt: String,
    /// The headers of the response if a failed attempt or a test had a status other than 200, or if they show a
    /// redirect: one per line, without cookies, up to 1 KiB.
    pub response_headers: String,
    /// Present and true if the response is left out, because the token lacks the scope `payloads:read`. Of its headers, only
    /// the host in `location` is shown then.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub response_hidden: bool,
    /// A remark by Recadero on how the attempt was made or ended, in one line. Null if there is none.
    pub detail: Option<String>,
    /// Whether the request was sent a second time, on a new connection, because a reused connection closed before the
    /// response began.
    pub reconnected: bool,
    /// How long the DNS lookup took, in milliseconds. Null if there was none.
    pub dns_ms: Option<u64>,
    /// How long it took to open the TCP connection, in milliseconds. Null if an existing connection was used.
    pub tcp_ms: Option<u64>,
    /// How long the TLS handshake took, in milliseconds. Null if there was none.
    pub tls_ms: Option<u64>,
    /// When the next attempt is due. Null if there will be none, and if a smaller batch follows at once.
    #[schema(format = DateTime)]
    pub next_attempt_at: Option<String>,
    /// What a failure meant for the event at that time, unless a usual retry followed: `held` or `dropped`. It is
    /// `automatic_try` if the attempt tested whether a disabled endpoint had recovered. Absent from other rows. Like
    /// `next_attempt_at`, it does not change if the event is later skipped or resent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub consequence: Option<&'static str>,
    /// Whether the event was resent or recovered.
    pub resend: bool,
    /// Whether this is a test event. It counts neither as a delivery nor as a failure of the endpoint.
    pub test: bool,
    /// The id of the batch in which the event was sent, as in the header `webhook-id`. Null if the request was no batch.
    pub batch: Option<String>,
    /// The number of events in that batch. Null if the request was no batch.
    pub batch_events: Option<u16>,
    /// Whether the batch failed and a smaller one replaces it. This uses no attempt of the event and no error quota.
    pub split: bool,
    /// The failure in plain words, for the owner of the endpoint. Null if the attempt has not failed.
    #[schema(required = true)]
    pub explanation: Option<ExplanationView>,
}

/// Why an attempt failed, in English. The wording can change: programs use `reason` and `status`.
#[derive(Serialize, ToSchema)]
#[schema(as = Explanation)]
pub struct ExplanationView {
    /// What happened.
    what: String,
    /// The likely cause.
    cause: String,
    /// What removes this cause. It does not depend on the endpoint's present state.
    action: String,
}

impl From<Explanation> for ExplanationView {
    fn from(Explanation { what, cause, action }: Explanation) -> Self {
        Self { what, cause, action }
    }
}

impl AttemptView {
    /// Shows a row of the log to a caller. The configuration is as that caller may see it.
    pub fn new(attempt: Attempt, config: &Config, policy: &Policy, caller: &Caller) -> Self {
        let explanation = Explanation::of_failure(Locale::En, &attempt.row, Some(config), policy);
        let response = config.shown_response(&attempt.row, caller.may_read_payloads());
        Self::of(attempt, response, explanation)
    }

    /// A row as it is stored, for the operator. It has no explanation, which depends on the endpoint's settings.
    pub fn stored(attempt: Attempt) -> Self {
        let AttemptRow { excerpt: body, response_headers: headers, .. } = attempt.row.clone();
        Self::of(attempt, ShownResponse { body, headers, is_hidden: false }, None)
    }

    fn of(attempt: Attempt, response: ShownResponse, explanation: Option<Explanation>) -> Self {
        let consequence = attempt.consequence().filter(|it| *it != Consequence::Retry).map(Consequence::as_str);
        let (test, row) = (attempt.is_test(), attempt.row);
        let failed_without_body = matches!(row.outcome, Outcome::Failed(_)) && row.excerpt.is_empty();
        Self {
            test,
            consequence,
            batch: row.batch.map(|batch| batch.id.to_string()),
            batch_events: row.batch.map(|batch| batch.events),
            split: row.is_split(),
            explanation: explanation.map(ExplanationView::from),
            response_excerpt: if failed_without_body { row.detail.clone() } else { response.body },
            response_hidden: response.is_hidden,
            event_id: row.event_id,
            event_type: row.event_type,
            sequence: Some(attempt.seq).filter(|seq| *seq > 0),
            attempt: row.attempt,
            at: rfc3339(attempt.at_ms),
            duration_ms: row.duration_ms,
            outcome: row.outcome.as_str(),
            status: row.status,
            reason: row.outcome.reason(),
            detail: Some(row.detail).filter(|detail| !detail.is_empty()),
            response_headers: response.headers,
            reconnected: row.reconnected,
            dns_ms: row.connect_times.dns_ms,
            tcp_ms: row.connect_times.tcp_ms,
            tls_ms: row.connect_times.tls_ms,
            next_attempt_at: attempt.next_attempt_ms.map(rfc3339),
            resend: row.resend,
        }
    }
}

/// A page of a list.
#[derive(Serialize, ToSchema)]
#[schema(as = Page_Attempt)]
pub struct AttemptPage {
    /// The items of the page.
    #[schema(inline)]
    pub data: Vec<AttemptView>,
    /// The `cursor` of the next page. Null on the last page.
    pub next_cursor: Option<String>,
    /// How far back the log reaches, whatever the filters and the page.
    pub reach: ReachView,
    /// Present and true if attempts may be missing, because the archive has a gap or cannot be read in full.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub incomplete: bool,
    /// Present and true if the search has stopped before the page was full. Continue with `next_cursor`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub stopped_early: bool,
}

/// How far back the log of an endpoint reaches.
#[derive(Serialize, ToSchema)]
#[schema(as = LogReach)]
pub struct ReachView {
    /// No attempt is missing from this time on. Null if the log is empty.
    #[schema(format = DateTime)]
    pub complete_since: Option<String>,
    /// When the oldest attempt in the log ended. Failed attempts are kept longer than others. With an archive, no attempt
    /// is older than this. Null if the log is empty.
    #[schema(format = DateTime)]
    pub oldest_at: Option<String>,
    /// When rows or payloads were last deleted early, because the service was short of memory. Null if they never were.
    #[schema(format = DateTime)]
    pub cut_at: Option<String>,
    /// The period that the archive has. Null without an archive.
    pub archive: Option<ArchiveReachView>,
}

/// The period of which all events and attempts are kept.
#[derive(Serialize, ToSchema)]
#[schema(as = ArchiveReach)]
pub struct ArchiveReachView {
    /// When it begins.
    #[schema(format = DateTime)]
    pub since: String,
    /// When it ends. Later events and attempts wait in the store, and are found there.
    #[schema(format = DateTime)]
    pub until: String,
    /// The latest time within it of which events or attempts may be missing. Null if there is none.
    pub gap: Option<GapView>,
}

/// A time of which events or attempts may be missing.
#[derive(Serialize, ToSchema)]
#[schema(as = ArchiveGap)]
pub struct GapView {
    /// When it begins.
    #[schema(format = DateTime)]
    pub since: String,
    /// When it ends.
    #[schema(format = DateTime)]
    pub until: String,
}

impl From<Gap> for GapView {
    fn from(gap: Gap) -> Self {
        Self { since: rfc3339(gap.since_ms), until: rfc3339(gap.until_ms) }
    }
}

impl ReachView {
    fn new(reach: LogReach, archive: Option<Extent>) -> Self {
        Self {
            complete_since: reach.complete_since_ms.map(rfc3339),
            oldest_at: reach.oldest_ms.map(rfc3339),
            cut_at: reach.cut_ms.map(rfc3339),
            archive: archive.map(|Extent { since_ms, until_ms, gap, .. }| ArchiveReachView {
                since: rfc3339(since_ms),
                until: rfc3339(until_ms),
                gap: gap.map(GapView::from),
            }),
        }
    }
}

/// List attempts
///
/// Lists the attempts of an endpoint, newest first. Filters can be combined. New attempts do not shift the pages that
/// follow.
///
/// A page examines a bounded number of attempts. With a filter, it can have fewer items than `limit`, or none, and still
/// have a `next_cursor`.
///
/// `since` and `until` refer to the end of an attempt. Without an archive, the log has the newest
/// `RECADERO_LOG_ATTEMPTS` rows and as many older failures in full, and `RECADERO_LOG_EVENTS` older deliveries and
/// skipped events as summaries. They are kept for up to `RECADERO_LOG_MAX_AGE`, or less if Redis is short of memory.
///
/// A delivered batch has a row for each event, and a failed one has a single row.
#[utoipa::path(
    get,
    path = "/v1/workspaces/{workspace}/endpoints/{endpoint}/attempts",
    operation_id = "list_attempts",
    tag = "Logs",
    params(
        EndpointPath,
        PageParams,
        TimeSpanParams,
        ("outcome" = Option<String>, Query, nullable = false, pattern = "^(delivered|failed|skipped)?$",
            description = "Only return attempts with this outcome: `delivered`, `failed` or `skipped`."),
        ("status" = Option<String>, Query, nullable = false, pattern = "^([1-5]xx|[1-5][0-9][0-9])?$",
            description = "Only return attempts with this HTTP status, such as `404`, or a class of them, such as `5xx`."),
        ("reason" = Option<String>, Query, nullable = false,
            pattern = "^(timeout|dns|connect|tls|protocol|status|blocked|auth|unsubscribed|erased|recalled)?$",
            description = "Only return attempts that failed, or events that were skipped, for this reason."),
        ("event_type" = Option<String>, Query, nullable = false,
            description = "Only return attempts for events of this type."),
        ("event_id" = Option<String>, Query, nullable = false,
            description = "Only return attempts for this event."),
        ("batch" = Option<String>, Query, nullable = false,
            description = "Only return the rows of the batch with this id."),
        ("contact_id" = Option<String>, Query, nullable = false,
            description = "Only return attempts for events of this contact."),
    ),
    responses((status = 200, body = AttemptPage)),
)]
pub async fn list(
    State(service): State<Arc<Service>>,
    Extension(caller): Extension<Caller>,
    at: EndpointPath,
    params: Params,
) -> Result<Json<AttemptPage>, Problem> {
    params.allow_only(&[&["limit", "cursor"], &FILTER_PARAMS[..]].concat())?;
    let limit = params.limit()?;
    let before = params.cursor(|text| text.parse().ok())?;
    let endpoint = service.endpoint_for(UrlAccess::of(&caller), &at.workspace, &at.endpoint).await?;
    let filter = filter::read_filter(&params, &service.event_types, &endpoint.config)?;
    let history = service.history(&at.workspace);
    let part = history.attempts(&endpoint, &filter, before, limit).await?;
    let (reach, archive) = history.reach(&endpoint).await?;
    Ok(Json(AttemptPage {
        data: part
            .rows
            .into_iter()
            .map(|row| AttemptView::new(row, &endpoint.config, &service.policy, &caller))
            .collect(),
        next_cursor: part.next.map(|number| encode_cursor(&number.to_string())),
        reach: ReachView::new(reach, archive),
        incomplete: part.missing.is_incomplete(),
        stopped_early: part.has_stopped_early,
    }))
}

impl Service {
    /// Returns at most `limit` matching rows that the store has of an endpoint's log, newest first, with numbers below
    /// `before`.
    pub async fn attempts(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        filter: &Filter<'_>,
        before: Option<u64>,
        limit: usize,
    ) -> Result<Vec<Attempt>, Problem> {
        Ok(self.history(workspace).recent_attempts(endpoint, filter, before, limit).await?.rows)
    }

    /// The failed attempts of an endpoint in the window of the error quota that ends at `at_ms`.
    pub async fn recent_failures(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        at_ms: u64,
    ) -> Result<Vec<Attempt>, Problem> {
        Ok(recent_failures(&*self.store, &self.policy, workspace, endpoint, at_ms).await?)
    }
}
