//! Workspaces: their plan, who gets their notices, and their error quota.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::observe::telemetry::TelemetryEvent;
use recadero_core::process::clock::rfc3339;
use recadero_core::reporting::notice::DropReason;
use recadero_core::settings::pace::Rate;
use recadero_core::settings::policy::Plans;
use recadero_core::store::StoreError;
use recadero_core::store::journal::{Erased, Marked};
use recadero_core::store::records::{QuotaUse, Retention, Workspace};
use serde::{Deserialize, Serialize};
use utoipa::openapi::{RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

use crate::access::auth::Admin;
use crate::document::schemas;
use crate::endpoints::EndpointView;
use crate::request::body::{Body, Integer, not_null, patch_or_default};
use crate::request::conditional::IfNoneMatch;
use crate::request::fields;
use crate::request::path::WorkspacePath;
use crate::request::prefer::Prefer;
use crate::setup::rate::{RateChange, RateView};
use crate::{Code, Errors, Problem, ProblemReason, Service, audit, problem};

/// How often a change starts again because another request has changed the workspace first.
const CHANGE_ATTEMPTS_MAX: usize = 16;

const NOT_SET_UP: &str = "This workspace was not set up, so check its id. Any history that the archive has under this id is \
    erased, and later events are discarded until a PUT or a new endpoint creates the workspace";

/// The body of a `PUT`. It has the fields of a change, and can also create the workspace.
#[derive(Clone, Deserialize)]
#[serde(transparent)]
pub struct Settings(WorkspaceChange);

impl PartialSchema for Settings {
    fn schema() -> RefOr<Schema> {
        WorkspaceChange::schema()
    }
}

impl ToSchema for Settings {
    fn name() -> Cow<'static, str> {
        "NewWorkspace".into()
    }
}

impl Settings {
    /// Returns the new settings of a workspace. `current` is `None` if it does not exist.
    pub fn apply(self, current: Option<Workspace>, plans: &Plans) -> Result<Workspace, Problem> {
        let Self(change) = self;
        if current.is_none() && change.plan.is_none() && !plans.are_all_entitled() {
            return Err(Problem::with_field(Code::InvalidBody, "plan", "is missing"));
        }
        let mut record = current.unwrap_or_else(|| default_settings(plans));
        if change.rate.is_some() {
            // Unlike a `PATCH`, a `PUT` replaces a rate as a whole.
            record.rate = None;
        }
        change.apply(record, plans)
    }
}

/// Settings of a workspace. A field that is missing keeps its value, and null sets the default value.
#[derive(Clone, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct WorkspaceChange {
    /// The plan of the workspace. It decides whether the workspace can use webhooks. Letter case does not matter, and it
    /// cannot be null. A new workspace needs one, unless all plans include webhooks.
    #[schema(value_type = String, required = false, pattern = "^[A-Za-z0-9._-]{1,64}$", example = "advanced")]
    #[serde(default, deserialize_with = "not_null")]
    plan: Option<String>,
    #[schema(schema_with = schemas::workspace_name, required = false)]
    #[serde(default, deserialize_with = "patch_or_default")]
    name: Option<String>,
    #[schema(schema_with = schemas::notify, required = false)]
    #[serde(default, deserialize_with = "patch_or_default")]
    notify: Option<Vec<String>>,
    /// The language of notices: `en` or `es`. Null means `en`.
    #[schema(value_type = Option<String>, pattern = "^(en|es)$")]
    #[serde(default, deserialize_with = "patch_or_default")]
    locale: Option<Option<String>>,
    #[schema(schema_with = schemas::workspace_rate, required = false)]
    #[serde(default, deserialize_with = "patch_or_default")]
    rate: Option<Option<RateChange>>,
    /// Whether payloads of delivered events are kept, for viewing and resending. Null means `true`.
    #[schema(value_type = Option<bool>)]
    #[serde(default, deserialize_with = "patch_or_default")]
    keep_payloads: Option<Option<bool>>,
    /// The maximum age of the logs in days. With null, only the operator's limit applies.
    #[schema(value_type = Option<u16>, minimum = 1, maximum = 3650)]
    #[serde(default, deserialize_with = "patch_or_default")]
    log_days: Option<Option<Integer<u16>>>,
}

impl WorkspaceChange {
    fn apply(self, mut record: Workspace, plans: &Plans) -> Result<Workspace, Problem> {
        let mut errors = Errors::default();
        if let Some(plan) = self.plan {
            record.plan = errors.check(fields::plan(plans, &plan));
        }
        if let Some(name) = self.name {
            record.name = errors.check(fields::text("name", name, fields::NAME_CHARS_MAX));
        }
        if let Some(notify) = self.notify {
            record.notify = errors.check(fields::notify(notify));
        }
        if let Some(locale) = self.locale {
            record.locale = errors.check(fields::locale(locale.unwrap_or_else(default_locale)));
        }
        if let Some(rate) = self.rate {
            record.rate = errors.check(rate.map(|rate| rate.apply(record.rate)).transpose());
        }
        if let Some(keep_payloads) = self.keep_payloads {
            record.retention.deletes_payloads = keep_payloads == Some(false);
        }
        if let Some(days) = self.log_days {
            record.retention.log_days = errors.check(days.map(|Integer(days)| fields::log_days(days)).transpose());
        }
        errors.finish().map(|()| record)
    }
}

/// A workspace with the settings that apply to it.
pub struct WorkspaceState {
    /// Its settings, or the defaults.
    pub record: Workspace,
    /// Whether it has settings of its own.
    pub is_set: bool,
    /// Whether its plan includes webhooks.
    pub is_entitled: bool,
}

/// A workspace.
#[derive(Serialize, ToSchema)]
#[schema(as = Workspace)]
pub struct WorkspaceView {
    /// The id of the workspace on the platform.
    #[schema(value_type = String)]
    pub(super) id: WorkspaceId,
    /// The plan of the workspace.
    plan: String,
    /// The name of the workspace, for display.
    name: String,
    /// The e-mail addresses that receive notices.
    notify: Vec<String>,
    /// The language of notices: `en` or `es`.
    locale: String,
    /// The rate for endpoints that have none of their own. Null if there is no limit.
    rate: Option<RateView>,
    /// Whether payloads of delivered events are kept, for viewing and resending.
    keep_payloads: bool,
    /// The maximum age of the logs in days. Null if only the operator's limit applies.
    log_days: Option<u16>,
    /// Whether the plan includes webhooks.
    entitled: bool,
    /// All its endpoints, in the order of their creation. Only in a list with `include=endpoints`, and if they fit.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub(super) endpoints: Option<Vec<EndpointView>>,
}

/// What was deleted with a workspace.
#[derive(Serialize, ToSchema)]
pub struct DeletionReceipt {
    /// When the deletion started.
    #[schema(format = DateTime)]
    started_at: String,
    /// When it ended. Nothing about the workspace's events was stored any more.
    #[schema(format = DateTime)]
    ended_at: String,
    /// The number of endpoints, with their events, payloads and logs.
    endpoints: usize,
    /// The number of events that were waiting for these endpoints.
    waiting_events: u64,
    /// When the archive's files will no longer have the workspace's history. It is hidden already. Absent without an
    /// archive.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false, format = DateTime)]
    archive_deadline: Option<String>,
    /// Present if the workspace had neither settings nor endpoints, so that its id may be wrong.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    note: Option<String>,
}

/// The error quota of a workspace. It counts the failed attempts of all endpoints in a sliding time window.
#[derive(Serialize, ToSchema)]
pub struct Quota {
    /// The number of failed attempts in the window.
    used: u32,
    /// The number of failed attempts that are allowed. The next one disables its endpoint.
    limit: u32,
    /// The length of the window in seconds.
    window_seconds: u64,
    /// The number of failed attempts in the window for each endpoint.
    #[schema(value_type = BTreeMap<String, u32>)]
    by_endpoint: BTreeMap<EndpointId, u32>,
    /// When the oldest failed attempt leaves the window.
    #[schema(format = DateTime)]
    next_leaves_at: Option<String>,
}

/// The settings of a workspace that has none of its own.
pub(crate) fn default_settings(plans: &Plans) -> Workspace {
    Workspace { plan: plans.default.clone(), locale: default_locale(), ..Workspace::default() }
}

fn default_locale() -> String {
    fields::LOCALES[0].to_owned()
}

/// Create or update a workspace
///
/// Fields that you leave out keep their values, or have their defaults in a new workspace. Null resets a field to its
/// default value, except `plan`. A `rate` is replaced as a whole. Requires an admin token, because the platform decides
/// about the plan.
#[utoipa::path(
    put,
    path = "/v1/workspaces/{workspace}",
    operation_id = "set_workspace",
    tag = "Workspaces",
    params(WorkspacePath, IfNoneMatch),
    request_body = Settings,
    responses(
        (status = 200, body = WorkspaceView),
        (status = 409, description = "`conflict`: many other requests changed the workspace at the same time",
            body = problem::Body, content_type = "application/problem+json"),
        (status = 412, description = "`conflict`: `If-None-Match` is `*`, and the workspace already has settings",
            body = problem::Body, content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn put(
    State(service): State<Arc<Service>>,
    _: Admin,
    WorkspacePath(workspace): WorkspacePath,
    if_none_match: IfNoneMatch,
    Body(settings): Body<Settings>,
) -> Result<Json<WorkspaceView>, Problem> {
    let state = if if_none_match.is_any() {
        service.create_workspace(&workspace, settings).await?
    } else {
        service.change_workspace(&workspace, |current| settings.clone().apply(current, &service.policy.plans)).await?
    };
    Ok(Json(WorkspaceView::new(workspace, state)))
}

/// Update a workspace
///
/// Changes only the fields that you send. Null resets a field to its default value, except `plan`. Requires an admin token.
#[utoipa::path(
    patch,
    path = "/v1/workspaces/{workspace}",
    operation_id = "change_workspace",
    tag = "Workspaces",
    params(WorkspacePath),
    request_body = WorkspaceChange,
    responses(
        (status = 200, body = WorkspaceView),
        (status = 409, description = "`conflict`: many other requests changed the workspace at the same time",
            body = problem::Body, content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn patch(
    State(service): State<Arc<Service>>,
    _: Admin,
    WorkspacePath(workspace): WorkspacePath,
    Body(change): Body<WorkspaceChange>,
) -> Result<Json<WorkspaceView>, Problem> {
    let apply = |current: Option<_>| change.clone().apply(current.ok_or_else(no_workspace)?, &service.policy.plans);
    let state = service.change_workspace(&workspace, apply).await?;
    Ok(Json(WorkspaceView::new(workspace, state)))
}

/// Retrieve a workspace
#[utoipa::path(
    get,
    path = "/v1/workspaces/{workspace}",
    operation_id = "get_workspace",
    tag = "Workspaces",
    params(WorkspacePath),
    responses((status = 200, body = WorkspaceView)),
)]
pub async fn get(
    State(service): State<Arc<Service>>,
    WorkspacePath(workspace): WorkspacePath,
) -> Result<Json<WorkspaceView>, Problem> {
    let state = service.find_workspace(&workspace).await?.ok_or_else(no_workspace)?;
    Ok(Json(WorkspaceView::new(workspace, state)))
}

/// Delete a workspace
///
/// Deletes the workspace with its endpoints and everything that is stored about their events, and revokes its tokens.
/// The tokens stay revoked if a workspace with the same id is created later. Requires an admin token.
///
/// A workspace that was never set up can be deleted too, if the event log has its events or cannot be checked. Otherwise
/// the response is 404, as for one that is already deleted. To discard the future events of an unknown id, `PUT` the
/// workspace and then delete it.
#[utoipa::path(
    delete,
    path = "/v1/workspaces/{workspace}",
    operation_id = "delete_workspace",
    tag = "Workspaces",
    params(WorkspacePath, Prefer),
    responses(
        (status = 200, body = DeletionReceipt),
        (status = 204, description = "Success, with `Prefer: return=minimal`"),
    ),
)]
pub async fn delete(
    State(service): State<Arc<Service>>,
    _: Admin,
    WorkspacePath(workspace): WorkspacePath,
    prefer: Prefer,
) -> Result<Response, Problem> {
    Ok(prefer.respond(service.delete_workspace(&workspace).await?))
}

/// Retrieve the error quota of a workspace
#[utoipa::path(
    get,
    path = "/v1/workspaces/{workspace}/quota",
    operation_id = "get_quota",
    tag = "Workspaces",
    params(WorkspacePath),
    responses((status = 200, body = Quota)),
)]
pub async fn quota(
    State(service): State<Arc<Service>>,
    WorkspacePath(workspace): WorkspacePath,
) -> Result<Json<Quota>, Problem> {
    let used = service.quota(&workspace).await?;
    Ok(Json(Quota {
        used: used.used,
        limit: service.policy.quota.limit,
        window_seconds: service.policy.quota.window.as_secs(),
        by_endpoint: used.by_endpoint.into_iter().collect(),
        next_leaves_at: used.next_leaves_ms.map(rfc3339),
    }))
}

pub(crate) fn no_workspace() -> Problem {
    Problem::new(Code::NotFound, "this workspace does not exist; create it with PUT")
}

impl Service {
    /// Returns any workspace, also one that does not exist.
    pub async fn workspace(&self, workspace: &WorkspaceId) -> Result<WorkspaceState, StoreError> {
        Ok(self.state_of(self.store.workspace(workspace).await?))
    }

    /// Returns a workspace if it exists: if it was set or has endpoints.
    pub async fn find_workspace(&self, workspace: &WorkspaceId) -> Result<Option<WorkspaceState>, StoreError> {
        let state = self.workspace(workspace).await?;
        let exists = state.is_set || !self.endpoint_ids(workspace).await?.is_empty();
        Ok(exists.then_some(state))
    }

    fn state_of(&self, record: Option<Workspace>) -> WorkspaceState {
        let plans = &self.policy.plans;
        WorkspaceState {
            is_set: record.is_some(),
            is_entitled: plans.includes_webhooks(record.as_ref().map(|record| record.plan.as_str())),
            record: record.unwrap_or_else(|| default_settings(plans)),
        }
    }

    /// Stores the first settings of a workspace. Of two concurrent requests, one fails.
    async fn create_workspace(&self, workspace: &WorkspaceId, settings: Settings) -> Result<WorkspaceState, Problem> {
        let record = settings.apply(None, &self.policy.plans)?;
        if self.store.workspace(workspace).await?.is_none() {
            self.prepare_workspace_change(workspace, &Workspace::default(), &record).await?;
            if self.store.put_workspace_if(workspace, None, &record).await? {
                return Ok(self.state_of(Some(record)));
            }
        }
        let detail = "this workspace already has settings; change them with PATCH";
        Err(Problem::new(Code::Conflict, detail).with_status(StatusCode::PRECONDITION_FAILED))
    }

    /// Changes some settings of a workspace, without undoing a concurrent change of the others. `change` gets `None` if the
    /// workspace does not exist.
    async fn change_workspace(
        &self,
        workspace: &WorkspaceId,
        change: impl Fn(Option<Workspace>) -> Result<Workspace, Problem>,
    ) -> Result<WorkspaceState, Problem> {
        for _ in 0..CHANGE_ATTEMPTS_MAX {
            let found = self.find_workspace(workspace).await?;
            let has_settings = found.as_ref().is_some_and(|state| state.is_set);
            let before = found.map(|state| state.record);
            let record = change(before.clone())?;
            let before = before.unwrap_or_default();
            self.prepare_workspace_change(workspace, &before, &record).await?;
            if self.store.put_workspace_if(workspace, has_settings.then_some(&before), &record).await? {
                return Ok(self.state_of(Some(record)));
            }
        }
        Err(Problem::new(Code::Conflict, "other requests are changing this workspace; try again"))
    }

    /// Tells the audit log and the archive about settings that are about to be stored.
    async fn prepare_workspace_change(
        &self,
        workspace: &WorkspaceId,
        before: &Workspace,
        record: &Workspace,
    ) -> Result<(), Problem> {
        audit::describe_workspace_change(before, record);
        if record.retention.archived_for(&self.policy) < before.retention.archived_for(&self.policy) {
            self.refuse_if_backlog_is_archived(workspace).await?;
        }
        if before.retention != record.retention {
            // What the workspace does not keep must not return from files that were not cleaned yet, even if the setting is
            // changed back or lost with the store.
            for retention in [before.retention, record.retention] {
                if retention != Retention::default() {
                    self.mark_erased(workspace, Erased::Retention(retention)).await?;
                }
            }
        }
        Ok(())
    }

    async fn refuse_if_backlog_is_archived(&self, workspace: &WorkspaceId) -> Result<(), Problem> {
        for endpoint in self.endpoint_ids(workspace).await? {
            let state = self.store.spill_state(workspace, &endpoint).await?;
            if let Some(events @ 1..) = state.map(|state| state.spill.events) {
                let detail = format!(
                    "keeping less would delete {events} events that wait in the archive for {endpoint}; let it catch up, enable it \
                     with the backlog discard, or delete it"
                );
                return Err(Problem::new(Code::Conflict, detail).with_reason(ProblemReason::RetentionLosesBacklog));
            }
        }
        Ok(())
    }

    /// Deletes a workspace with everything in it, and revokes its tokens.
    async fn delete_workspace(&self, workspace: &WorkspaceId) -> Result<DeletionReceipt, Problem> {
        let started_ms = self.now_ms();
        let endpoints = self.endpoint_ids(workspace).await?.len();
        // This comes first, because a request that fails after the deletion finds no workspace when it is repeated.
        self.erasure_times().record_workspace(workspace).await?;
        let deleted = self.store.delete_workspace(workspace).await?;
        let count = match deleted {
            Some(count) => count,
            None if self.delete_history(workspace).await? => 0,
            None => return Err(no_workspace()),
        };
        self.refresh_token_generation(workspace).await;
        if count > 0 {
            self.telemetry.emit(&TelemetryEvent::Dropped {
                reason: DropReason::EndpointDeleted,
                count,
                workspace,
                endpoint: None,
                event_id: None,
                traceparent: None,
            });
        }
        Ok(DeletionReceipt {
            started_at: rfc3339(started_ms),
            ended_at: rfc3339(self.now_ms()),
            endpoints,
            waiting_events: count,
            archive_deadline: self.archive_deadline_ms().map(rfc3339),
            note: deleted.is_none().then(|| NOT_SET_UP.to_owned()),
        })
    }

    /// Deletes a workspace that has no record and no endpoint. Returns whether the archive may have had events of it.
    async fn delete_history(&self, workspace: &WorkspaceId) -> Result<bool, Problem> {
        // Only a process that can read the archive knows that there is nothing to delete.
        if self.has_archive() && !self.has_logged_events(workspace).await? {
            return Ok(false);
        }
        Ok(self.mark_erased(workspace, Erased::Workspace).await? != Marked::Unneeded)
    }

    /// How much of its error quota a workspace has used.
    pub async fn quota(&self, workspace: &WorkspaceId) -> Result<QuotaUse, Problem> {
        Ok(self.store.quota(workspace).await?)
    }

    /// Returns the settings of a workspace, or the error `not_found`.
    pub async fn existing_workspace(&self, workspace: &WorkspaceId) -> Result<Workspace, Problem> {
        self.store.workspace(workspace).await?.ok_or_else(no_workspace)
    }

    /// Sets the rate for endpoints of a workspace that have none of their own. The other settings stay.
    pub async fn set_workspace_rate(&self, workspace: &WorkspaceId, rate: Option<Rate>) -> Result<(), Problem> {
        self.existing_workspace(workspace).await?;
        let set_rate = |current: Option<_>| Ok(Workspace { rate, ..current.ok_or_else(no_workspace)? });
        self.change_workspace(workspace, set_rate).await.map(drop)
    }

    /// Returns an error unless the workspace's plan includes webhooks.
    pub async fn require_plan(&self, workspace: &WorkspaceId) -> Result<(), Problem> {
        self.check_plan(&self.plan(workspace).await?)
    }

    /// Returns an error unless a plan includes webhooks.
    pub(crate) fn check_plan(&self, plan: &str) -> Result<(), Problem> {
        let plans = &self.policy.plans;
        if plans.includes_webhooks(Some(plan)) {
            return Ok(());
        }
        let detail = format!(
            "the workspace's plan, {plan}, does not include webhooks; these plans do: {}",
            plans.entitled.join(", ")
        );
        Err(Problem::new(Code::PlanRequired, detail)
            .with_reason(ProblemReason::PlanRequired { plan: plan.to_owned(), entitled: plans.entitled.clone() }))
    }
}

impl WorkspaceView {
    pub(super) fn new(id: WorkspaceId, state: WorkspaceState) -> Self {
        let Workspace { plan, name, notify, locale, rate, retention } = state.record;
        Self {
            id,
            plan,
            name,
            notify,
            locale,
            rate: rate.map(RateView::from),
            keep_payloads: !retention.deletes_payloads,
            log_days: retention.log_days,
            entitled: state.is_entitled,
            endpoints: None,
        }
    }
}
