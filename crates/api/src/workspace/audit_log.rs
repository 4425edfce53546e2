//! Lists the audit log.

use std::sync::Arc;

use axum::extract::State;
use axum::{Extension, Json};
use recadero_core::ids::{EndpointId, EventId, WORKSPACE_RULE, WorkspaceId};
use recadero_core::process::clock::rfc3339;
use recadero_core::reporting::audit::{ActorKind, AuditAction};
use recadero_core::store::PAGE_ROWS_MAX;
use recadero_core::store::audit::AuditRow;
use recadero_core::store::seek::Seek;
use serde::Serialize;
use utoipa::ToSchema;

use crate::history::attempts::time_span;
use crate::request::page::{Page, PageParams, Params, TimeSpanParams};
use crate::{Caller, Code, Problem, ProblemReason, Service};

/// An entry of the audit log.
#[derive(Serialize, ToSchema)]
#[schema(as = AuditEntry)]
pub struct AuditView {
    /// Identifies the entry.
    id: String,
    /// When it was recorded.
    #[schema(format = DateTime)]
    at: String,
    /// Who or what did it.
    actor: ActorView,
    /// What was done.
    action: &'static str,
    /// The workspace. Null if the entry belongs to none.
    #[schema(value_type = Option<String>)]
    workspace: Option<WorkspaceId>,
    /// The endpoint that it was done to.
    #[schema(value_type = Option<String>)]
    endpoint: Option<EndpointId>,
    /// The event that it was done to.
    #[schema(value_type = Option<String>)]
    event: Option<EventId>,
    /// The names of the fields that were changed. `move_credentials` says that credentials went to a URL with another origin.
    /// An erasure has `nothing_matched` if it has found no data, and `not_counted` if it has found none but could not read all
    /// of the archive.
    fields: Vec<String>,
    /// The name of the token that was created.
    token: Option<String>,
}

/// Who or what did something.
#[derive(Serialize, ToSchema)]
#[schema(as = Actor)]
struct ActorView {
    /// `admin`, `staff` or `workspace` for the holder of such a token, `quota`, `gone`, `exhausted` or `recovery` for an automatic
    /// change, and `recipient` for the owner of an e-mail address.
    kind: &'static str,
    /// The name of the workspace token or staff token.
    token: Option<String>,
    /// Whether it was done in the console, in a session that the token has opened.
    console: bool,
}

/// Selects entries. A field that is `None` matches all of them.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct AuditFilter {
    /// What was done.
    pub action: Option<AuditAction>,
    /// Who or what did it.
    pub actor: Option<ActorKind>,
    /// The name of a workspace token or staff token.
    pub token: Option<String>,
    pub endpoint: Option<String>,
    pub event_id: Option<String>,
    /// Entries that were recorded at or after this time, in Unix milliseconds.
    pub since_ms: Option<u64>,
    /// Entries that were recorded before this time, in Unix milliseconds.
    pub until_ms: Option<u64>,
}

impl AuditFilter {
    fn from_params(params: &Params) -> Result<Self, Problem> {
        let text = |name| params.get(name).map(str::to_owned);
        let (since_ms, until_ms) = time_span(params)?;
        Ok(Self {
            action: params.one_of("action", AuditAction::ALL.iter().copied(), AuditAction::as_str)?,
            actor: params.one_of("actor", ActorKind::ALL.iter().copied(), ActorKind::as_str)?,
            token: text("token"),
            endpoint: text("endpoint"),
            event_id: text("event_id"),
            since_ms,
            until_ms,
        })
    }

    fn matches(&self, row: &AuditRow) -> bool {
        let is = |wanted: &Option<String>, value: Option<&str>| wanted.is_none() || wanted.as_deref() == value;
        let (at_ms, entry) = (row.at_ms(), &row.entry);
        self.action.is_none_or(|action| action == entry.action)
            && self.actor.is_none_or(|actor| actor == entry.actor.kind)
            && is(&self.token, entry.actor.token.as_deref())
            && is(&self.endpoint, entry.endpoint.as_ref().map(EndpointId::as_str))
            && is(&self.event_id, entry.event.as_ref().map(EventId::as_str))
            && self.since_ms.is_none_or(|since_ms| at_ms >= since_ms)
            && self.until_ms.is_none_or(|until_ms| at_ms < until_ms)
    }
}

/// List the audit log
///
/// Lists who did what, newest first: changes of workspaces and endpoints, resent events, payloads that were read, and
/// sign-ins to the console. Filters can be combined. Entries are kept for 90 days, at most 10,000 for each workspace.
///
/// A workspace token sees the entries of its workspace. With an admin or staff token, set `workspace`; without it, the list has
/// the entries that belong to no workspace.
#[utoipa::path(
    get,
    path = "/v1/audit",
    operation_id = "list_audit",
    tag = "Logs",
    params(
        PageParams,
        TimeSpanParams,
        ("workspace" = Option<String>, Query, nullable = false,
            description = "Only return entries of this workspace."),
        ("action" = Option<String>, Query, nullable = false, pattern = "^[a-z_]*$",
            description = "Only return entries with this action."),
        ("actor" = Option<String>, Query, nullable = false, pattern = "^(admin|workspace|quota|gone|recovery|exhausted|staff)?$",
            description = "Only return what this kind of actor did."),
        ("token" = Option<String>, Query, nullable = false,
            description = "Only return what was done with the token of this name."),
        ("endpoint" = Option<String>, Query, nullable = false,
            description = "Only return entries about this endpoint."),
        ("event_id" = Option<String>, Query, nullable = false,
            description = "Only return entries about this event."),
    ),
    responses((status = 200, body = Page<AuditView>)),
)]
pub async fn list(
    State(service): State<Arc<Service>>,
    Extension(caller): Extension<Caller>,
    params: Params,
) -> Result<Json<Page<AuditView>>, Problem> {
    params.allow_only(&[
        "limit",
        "cursor",
        "workspace",
        "action",
        "actor",
        "token",
        "endpoint",
        "event_id",
        "since",
        "until",
    ])?;
    let limit = params.limit()?;
    let seek = Seek::after(params.cursor(|text| text.parse().ok())?);
    let invalid = || Problem::with_field(Code::InvalidQuery, "workspace", WORKSPACE_RULE);
    let workspace = params.get("workspace").map(|text| WorkspaceId::parse(text).ok_or_else(invalid)).transpose()?;
    if workspace.as_ref().is_some_and(|workspace| !caller.has_access_to(workspace)) {
        return Err(Problem::new(Code::Forbidden, "this token is for another workspace")
            .with_reason(ProblemReason::NoWorkspaceAccess));
    }
    let workspace = workspace.as_ref().or(caller.workspace());
    let rows = service.audit_log(workspace, &AuditFilter::from_params(&params)?, seek, limit + 1).await?;
    let rows = service.visible_audit_rows(&caller, rows).await?;
    Ok(Json(Page::of(rows, limit, |row| row.number.to_string(), |row| AuditView::of(workspace, row))))
}

impl AuditView {
    fn of(workspace: Option<&WorkspaceId>, row: AuditRow) -> Self {
        let at = rfc3339(row.at_ms());
        let entry = row.entry;
        let actor =
            ActorView { kind: entry.actor.kind.as_str(), token: entry.actor.token, console: entry.actor.console };
        Self {
            id: entry.id,
            at,
            actor,
            action: entry.action.as_str(),
            workspace: workspace.cloned(),
            endpoint: entry.endpoint,
            event: entry.event,
            fields: entry.fields,
            token: entry.token,
        }
    }
}

impl Service {
    /// Leaves out what a workspace's own tokens must not see: the entries up to its last deletion, which are an earlier owner's.
    pub async fn visible_audit_rows(&self, caller: &Caller, mut rows: Vec<AuditRow>) -> Result<Vec<AuditRow>, Problem> {
        let Some(workspace) = caller.workspace() else { return Ok(rows) };
        let Some(oldest) = rows.last().map(|row| row.number) else { return Ok(rows) };
        let mut seek = Seek::First;
        loop {
            let batch = self.store.audit_log(Some(workspace), seek, PAGE_ROWS_MAX).await?;
            if let Some(deletion) = batch.iter().find(|row| row.entry.action == AuditAction::WorkspaceDeleted) {
                rows.retain(|row| row.number > deletion.number);
                return Ok(rows);
            }
            match batch.last() {
                Some(last) if last.number > oldest => seek = Seek::After(last.number),
                _ => return Ok(rows),
            }
        }
    }

    /// Returns at most `limit` matching entries, newest first.
    pub async fn audit_log(
        &self,
        workspace: Option<&WorkspaceId>,
        filter: &AuditFilter,
        mut seek: Seek<u64>,
        limit: usize,
    ) -> Result<Vec<AuditRow>, Problem> {
        let is_backward = seek.is_backward();
        let mut rows = Vec::new();
        // The log is bounded, so the loop ends.
        while rows.len() < limit {
            let mut batch = self.store.audit_log(workspace, seek, PAGE_ROWS_MAX).await?;
            let is_last = batch.len() < PAGE_ROWS_MAX;
            // The entries next to the position come first here.
            if is_backward {
                batch.reverse();
            }
            let Some(end) = batch.last().map(|row| row.number) else { break };
            seek = if is_backward { Seek::Before(end) } else { Seek::After(end) };
            rows.extend(batch.into_iter().filter(|row| filter.matches(row)));
            if is_last {
                break;
            }
        }
        rows.truncate(limit);
        if is_backward {
            rows.reverse();
        }
        Ok(rows)
    }
}
