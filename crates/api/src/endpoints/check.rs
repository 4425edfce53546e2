//! Checks changes to a workspace and its endpoints together, without making them. `recadero endpoints apply` needs this.
//!
//! Rejected: a parameter `dry_run` on the routes that make the changes. One change could then not depend on another, such
//! as a new endpoint on a new plan.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::extract::State;
use axum::{Extension, Json};
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::parsing::input::typed;
use recadero_core::store::records::{Config, PutResult, WORKSPACE_CONDITIONS_BYTES_MAX, Workspace};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::value::RawValue;
use utoipa::ToSchema;

use super::import::external_id_taken;
use super::requests::{Create, Patch};
use super::settings::Settings;
use crate::problem::FieldError;
use crate::request::body::{self, Body, integer, null_as_default};
use crate::request::path::WorkspacePath;
use crate::workspace::workspaces;
use crate::{Caller, Code, Problem, Service};

/// The maximum number of endpoints in one request.
pub const CHECKED_ENDPOINTS_MAX: usize = 100;

/// Changes to check, in the order in which they would be made.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Changes {
    /// The body of a request that sets the workspace. Without it, the current settings apply.
    #[schema(value_type = Option<Object>)]
    workspace: Option<Fields>,
    /// Endpoints to create or update.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schema(value_type = Option<Vec<PlannedEndpoint>>, max_items = 100)]
    endpoints: Vec<PlannedEndpoint>,
    /// The `totals` of the previous response, if the changes take several requests.
    totals: Option<Totals>,
}

/// An endpoint to create or update.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct PlannedEndpoint {
    /// The endpoint to update. Without it, one is created.
    id: Option<String>,
    /// The body of the request that creates or updates it.
    #[schema(value_type = Object)]
    body: Fields,
}

/// An object that is parsed later, so that its errors do not hide those of the others.
struct Fields(Box<RawValue>);

impl<'de> Deserialize<'de> for Fields {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let json = Box::<RawValue>::deserialize(deserializer)?;
        if json.get().starts_with('{') { Ok(Self(json)) } else { Err(serde::de::Error::custom("must be an object")) }
    }
}

/// What the workspace would have after the changes, of the things that are limited.
#[derive(Clone, Copy, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct Totals {
    /// The number of endpoints.
    #[serde(deserialize_with = "count")]
    #[schema(value_type = u64, maximum = 4_294_967_295_u64)]
    endpoints: u64,
    /// The size of their conditions in bytes.
    #[serde(deserialize_with = "count")]
    #[schema(value_type = u64, maximum = 4_294_967_295_u64)]
    conditions_bytes: u64,
}

fn count<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
    let number = serde_json::Number::deserialize(deserializer)?;
    match number.as_f64().is_some_and(|number| (0.0..=f64::from(u32::MAX)).contains(&number)) {
        true => integer(number).map_err(serde::de::Error::custom),
        false => Err(serde::de::Error::custom(format_args!("must be a whole number from 0 to {}", u32::MAX))),
    }
}

/// What the changes would do.
#[derive(Serialize, ToSchema)]
pub struct CheckedChanges {
    /// The result for `workspace`. Null if the request has none.
    workspace: Option<CheckedChange>,
    /// A result for each of `endpoints`.
    endpoints: Vec<CheckedChange>,
    totals: Totals,
    /// Present and true while the service waits for lost data. A new endpoint can then have its former `id`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    restores_ids: bool,
}

/// What one change would do.
#[derive(Default, Serialize, ToSchema)]
struct CheckedChange {
    /// Whether it would change anything.
    changed: bool,
    /// Why it would be refused.
    errors: Vec<FieldError>,
    /// Texts for people about what is allowed but probably a mistake, such as a plan that pauses the endpoints.
    warnings: Vec<String>,
}

impl From<Result<Self, Problem>> for CheckedChange {
    fn from(result: Result<Self, Problem>) -> Self {
        result.unwrap_or_else(|problem| Self { errors: problem.to_list(), ..Self::default() })
    }
}

/// Check changes
///
/// Says whether a workspace and its endpoints could be set, created and updated like this, and changes nothing. The
/// endpoints are checked with the plan in `workspace`, which requires an admin token, and with no plan if `workspace` has
/// errors. No receiver is contacted, so a URL can still fail its verification later.
///
/// A change can also fail later if `lanes` was changed too often, or if something else has changed in between.
#[utoipa::path(
    post,
    path = "/v1/workspaces/{workspace}/check",
    operation_id = "check_changes",
    tag = "Workspaces",
    params(WorkspacePath),
    request_body = Changes,
    responses((status = 200, body = CheckedChanges)),
)]
pub async fn check(
    State(service): State<Arc<Service>>,
    Extension(caller): Extension<Caller>,
    WorkspacePath(workspace): WorkspacePath,
    Body(changes): Body<Changes>,
) -> Result<Json<CheckedChanges>, Problem> {
    if changes.workspace.is_some() && !matches!(caller, Caller::Admin) {
        return Err(Problem::with_field(Code::Forbidden, "workspace", "can only be set with an admin token"));
    }
    if changes.endpoints.len() > CHECKED_ENDPOINTS_MAX {
        let sentence = format!("has more than {CHECKED_ENDPOINTS_MAX} entries; send several requests, with `totals`");
        return Err(Problem::with_field(Code::InvalidBody, "endpoints", sentence));
    }
    service.check_changes(&caller, &workspace, changes).await.map(Json)
}

impl Service {
    async fn check_changes(
        &self,
        caller: &Caller,
        workspace: &WorkspaceId,
        changes: Changes,
    ) -> Result<CheckedChanges, Problem> {
        let (before, routing) = tokio::try_join!(self.store.workspace(workspace), self.store.routing(workspace))?;
        let mut plan = before.as_ref().map_or(&self.policy.plans.default, |record| &record.plan).clone();
        let settings = changes.workspace.map(|Fields(json)| {
            let plans = &self.policy.plans;
            let has_endpoints = !routing.routes.is_empty();
            let current = before.clone().or_else(|| has_endpoints.then(|| workspaces::default_settings(plans)));
            let after = body::parse::<workspaces::Settings>(json.get().as_bytes())?.apply(current, plans)?;
            let warnings = self.pause_warning(&plan, &after, routing.routes.len()).into_iter().collect();
            plan.clone_from(&after.plan);
            Ok(CheckedChange { changed: before != Some(after), errors: Vec::new(), warnings })
        });
        // Settings that are refused do not say which plan will apply.
        let plan = if matches!(settings, Some(Err(_))) { None } else { Some(plan.as_str()) };
        let updated: BTreeSet<_> = changes.endpoints.iter().filter_map(|it| it.id.as_deref()).collect();
        let is_updated = |id: &&EndpointId| updated.contains(id.as_str());
        let ids: Vec<_> = routing.routes.iter().map(|route| &route.endpoint).filter(is_updated).cloned().collect();
        let stored = self.store.endpoints_among(workspace, &ids).await?;
        let current =
            Totals { endpoints: routing.routes.len() as u64, conditions_bytes: routing.conditions_size() as u64 };
        let mut totals = changes.totals.unwrap_or(current);
        let mut taken = self.taken_external_ids(workspace, &changes.endpoints).await?;
        let check = |PlannedEndpoint { id, body }: PlannedEndpoint| {
            let find = |id| stored.iter().find(|it| it.id.as_str() == id).ok_or_else(Problem::no_endpoint);
            let before = id.as_deref().map(find).transpose()?.map(|endpoint| &endpoint.config);
            self.check_endpoint(caller, plan, before, &body, &mut totals, &mut taken)
        };
        let endpoints = changes.endpoints.into_iter().map(check).map(CheckedChange::from).collect();
        Ok(CheckedChanges {
            workspace: settings.map(CheckedChange::from),
            endpoints,
            totals,
            restores_ids: self.store.is_data_lost(),
        })
    }

    /// Those of the planned external ids that an endpoint has.
    async fn taken_external_ids(
        &self,
        workspace: &WorkspaceId,
        planned: &[PlannedEndpoint],
    ) -> Result<BTreeSet<String>, Problem> {
        #[derive(Deserialize)]
        struct WithId {
            external_id: String,
        }
        let with_ids: Vec<WithId> =
            planned.iter().filter_map(|it| serde_json::from_str(it.body.0.get()).ok()).collect();
        let ids: Vec<_> = with_ids.iter().map(|it| typed::trim(&it.external_id)).collect();
        let holders = self.store.resolve_external_ids(workspace, &ids).await?;
        Ok(ids.into_iter().zip(holders).filter_map(|(id, holder)| holder.map(|_| id.to_owned())).collect())
    }

    fn pause_warning(&self, plan: &str, after: &Workspace, endpoints: usize) -> Option<String> {
        let problem = self.check_plan(&after.plan).err().filter(|_| endpoints > 0 && self.check_plan(plan).is_ok())?;
        let endpoints = if endpoints == 1 { "1 endpoint".to_owned() } else { format!("{endpoints} endpoints") };
        Some(format!("this pauses {endpoints}, and new events are discarded: {}", problem.sentence()))
    }

    /// Makes the checks of a request that creates or updates an endpoint, and those of the store. Without a plan, it leaves
    /// out those that depend on one.
    fn check_endpoint(
        &self,
        caller: &Caller,
        mut plan: Option<&str>,
        before: Option<&Config>,
        Fields(json): &Fields,
        totals: &mut Totals,
        taken_external_ids: &mut BTreeSet<String>,
    ) -> Result<CheckedChange, Problem> {
        let json = json.get().as_bytes();
        let mut warnings = Vec::new();
        let after = match before.cloned() {
            None => {
                let create: Create = body::parse(json)?;
                super::destination::authorize(caller)?;
                create.import().authorize(caller)?;
                warnings.extend(create.import().warnings());
                if create.ignore_plan {
                    plan = None;
                }
                let config = self.new_config(create)?;
                if let Some(plan) = plan {
                    self.check_plan(plan)?;
                }
                config
            }
            Some(mut config) => {
                let patch: Patch = body::parse(json)?;
                patch.import().authorize(caller)?;
                warnings.extend(patch.import().warnings());
                self.parse_patch(&patch, Some(&config))?;
                Settings::change(self, caller, &mut config, &patch, self.now_ms())?;
                config
            }
        };
        if before == Some(&after) {
            return Ok(CheckedChange::default());
        }
        if let Some(plan) = plan {
            self.check_event_types(plan, before.map_or(&[], |config| &config.events), &after.events)?;
        }
        let size = |config: &Config| config.conditions.size() as u64;
        let endpoints = totals.endpoints.saturating_add(before.is_none().into());
        let conditions_bytes =
            totals.conditions_bytes.saturating_add(size(&after)).saturating_sub(before.map_or(0, size));
        if before.is_none() && endpoints > self.policy.limits.endpoints.into() {
            self.check_put(PutResult::LimitReached)?;
        }
        if !after.conditions.is_empty() && conditions_bytes > WORKSPACE_CONDITIONS_BYTES_MAX as u64 {
            self.check_put(PutResult::ConditionsLimit)?;
        }
        let previous_id = before.and_then(|config| config.external_id.as_ref());
        if after.external_id.as_ref() != previous_id {
            if after.external_id.clone().is_some_and(|id| !taken_external_ids.insert(id)) {
                return Err(external_id_taken());
            }
            if let Some(id) = previous_id {
                taken_external_ids.remove(id);
            }
        }
        *totals = Totals { endpoints, conditions_bytes };
        warnings.extend(crate::request::fields::warnings(&self.event_types, &after.events, &after.conditions));
        Ok(CheckedChange { changed: true, errors: Vec::new(), warnings })
    }
}
