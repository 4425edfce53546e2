//! Plans all steps of a file and has the service check them, before the first one is made.

use std::collections::HashSet;

use anyhow::Context;
use futures_util::{StreamExt, stream};
use recadero_api::endpoints::check::CHECKED_ENDPOINTS_MAX;
use recadero_api::request::body::BODY_BYTES_MAX;
use reqwest::Method;
use serde_json::{Value, json};

use super::client::{REQUESTS_AT_ONCE, parts_of};
use super::file::{Fault, File, Workspace};
use super::plan::{PlannedStep, ignored_statuses, plan};
use super::progress::Progress;
use crate::cli::client::Client;

/// The size of the endpoints in one request, which leaves room for the settings of the workspace.
const PART_BYTES_MAX: usize = BODY_BYTES_MAX / 2;

/// The steps that would change something, and why some would be refused.
#[derive(Default)]
pub struct Checked {
    pub steps: Vec<PlannedStep>,
    pub faults: Vec<Fault>,
}

/// What the service says about the steps of a workspace.
struct OfWorkspace {
    checked: Checked,
    warnings: Vec<String>,
}

/// Checks a file, and prints warnings.
pub async fn check(client: &Client, file: &File, moves_credentials: bool) -> anyhow::Result<Checked> {
    let restores_ids = restores_ids(client, file).await?;
    let checks = stream::iter(parts_of(&file.workspaces))
        .map(|workspaces| check_part(client, workspaces, restores_ids, moves_credentials));
    let mut checks = checks.buffered(REQUESTS_AT_ONCE);
    let mut all = Checked::default();
    let mut former_ids = 0;
    let mut progress = Progress::new("checked", file.workspaces.len());
    let mut workspaces = file.workspaces.iter().enumerate();
    while let Some(results) = checks.next().await {
        for (result, (index, desired)) in results?.into_iter().zip(&mut workspaces) {
            let Checked { steps, faults } = result.checked;
            result.warnings.iter().for_each(|warning| eprintln!("warning: {warning}"));
            former_ids += steps.iter().filter_map(|step| former_id(desired, step)).count();
            all.steps.extend(steps);
            all.faults.extend(faults.into_iter().map(|fault| fault.inside(&format!("workspaces[{index}]"))));
            progress.add(1);
        }
    }
    if restores_ids {
        all.faults.extend(repeated_ids(file));
    } else if former_ids > 0 {
        eprintln!(
            "note: {former_ids} new endpoints get other ids than the file has. After a loss of Redis, their history in an \
             archive needs the old ones; see \"Continue without a backup\" in the manual"
        );
    }
    Ok(all)
}

/// Whether the file has ids of endpoints, and the service would give them to new ones.
async fn restores_ids(client: &Client, file: &File) -> anyhow::Result<bool> {
    let has_id = |workspace: &&Workspace| workspace.endpoints.iter().flatten().any(|endpoint| endpoint.id.is_some());
    let Some(workspace) = file.workspaces.iter().find(has_id) else { return Ok(false) };
    let path = format!("/v1/workspaces/{}/check", workspace.id);
    Ok(client.request(Method::POST, &path, Some(&json!({}))).await?["restores_ids"] == true)
}

/// The id that the file has for a new endpoint.
fn former_id<'a>(desired: &'a Workspace, step: &PlannedStep) -> Option<&'a str> {
    let PlannedStep::Create { index, .. } = step else { return None };
    desired.endpoints.as_ref()?[*index].id.as_deref()
}

fn add_former_ids(desired: &Workspace, steps: &mut [PlannedStep]) {
    for step in steps {
        if let Some(id) = former_id(desired, step)
            && let PlannedStep::Create { body, .. } = step
        {
            body["id"] = json!(id);
        }
    }
}

fn confirm_moves(steps: &mut [PlannedStep]) {
    for step in steps {
        if let PlannedStep::Change { body, .. } = step
            && body.get("url").is_some()
        {
            body["move_credentials"] = json!(true);
        }
    }
}

fn repeated_ids(file: &File) -> Vec<Fault> {
    let mut ids = HashSet::new();
    let mut faults = Vec::new();
    for (number, workspace) in file.workspaces.iter().enumerate() {
        for (index, endpoint) in workspace.endpoints.iter().flatten().enumerate() {
            if endpoint.id.as_ref().is_some_and(|id| !ids.insert(id)) {
                let field = format!("workspaces[{number}].endpoints[{index}].id");
                faults.push(Fault::new(field, "an earlier endpoint has this id too; remove it from the copy"));
            }
        }
    }
    faults
}

/// Returns a result for each of the workspaces.
async fn check_part(
    client: &Client,
    workspaces: &[Workspace],
    restores_ids: bool,
    moves_credentials: bool,
) -> anyhow::Result<Vec<OfWorkspace>> {
    let ids: Vec<_> = workspaces.iter().map(|workspace| workspace.id.as_str()).collect();
    let existing = client.workspaces_among(&ids, false).await?;
    let mut results = Vec::with_capacity(workspaces.len());
    for desired in workspaces {
        let current = existing.iter().find(|current| current.id == desired.id);
        results.push(check_workspace(client, desired, current, restores_ids, moves_credentials).await?);
    }
    Ok(results)
}

async fn check_workspace(
    client: &Client,
    desired: &Workspace,
    current: Option<&Workspace>,
    restores_ids: bool,
    moves_credentials: bool,
) -> anyhow::Result<OfWorkspace> {
    let (mut steps, faults) = plan(desired, current);
    if restores_ids {
        add_former_ids(desired, &mut steps);
    }
    if moves_credentials {
        confirm_moves(&mut steps);
    }
    let warnings = ignored_statuses(desired, current);
    let mut result = OfWorkspace { checked: Checked { steps: Vec::new(), faults }, warnings };
    let mut verdicts = verdicts(client, &desired.id, &steps).await?.into_iter();
    for step in steps {
        match step {
            PlannedStep::Delete { .. } => result.checked.steps.push(step),
            _ => result.add(&desired.id, step, &verdicts.next().context("the service has not checked every change")?),
        }
    }
    Ok(result)
}

/// A result for each step that is no deletion.
async fn verdicts(client: &Client, id: &str, steps: &[PlannedStep]) -> anyhow::Result<Vec<Value>> {
    let (mut workspace, mut parts, mut part_bytes) = (None, vec![Vec::new()], 0);
    for step in steps {
        let endpoint = match step {
            PlannedStep::Change { id, body, .. } => json!({"id": id, "body": body}),
            PlannedStep::Create { body, .. } => json!({"body": body}),
            PlannedStep::Set { body, .. } => {
                workspace = Some(body);
                continue;
            }
            PlannedStep::Delete { .. } => continue,
        };
        let bytes = endpoint.to_string().len();
        part_bytes += bytes;
        match parts.last_mut().filter(|part| part.len() < CHECKED_ENDPOINTS_MAX && part_bytes <= PART_BYTES_MAX) {
            Some(part) => part.push(endpoint),
            None => {
                parts.push(vec![endpoint]);
                part_bytes = bytes;
            }
        }
    }
    let (path, mut verdicts, mut totals) = (format!("/v1/workspaces/{id}/check"), Vec::new(), Value::Null);
    for endpoints in parts.into_iter().filter(|part| workspace.is_some() || !part.is_empty()) {
        let body = json!({"workspace": workspace, "endpoints": endpoints, "totals": totals});
        let mut response = client.request(Method::POST, &path, Some(&body)).await?;
        if workspace.is_some() && verdicts.is_empty() {
            verdicts.push(response["workspace"].take());
        }
        verdicts.extend(response["endpoints"].as_array().into_iter().flatten().cloned());
        totals = json!({"endpoints": response["totals"]["endpoints"], "conditions_bytes": response["totals"]["conditions_bytes"]});
    }
    Ok(verdicts)
}

impl OfWorkspace {
    fn add(&mut self, workspace: &str, step: PlannedStep, verdict: &Value) {
        let list = |name: &str| verdict[name].as_array().into_iter().flatten();
        let (subject, index) = match &step {
            PlannedStep::Change { id, index, .. } => (format!("{workspace}/{id}"), Some(index)),
            PlannedStep::Create { url, index, .. } => (format!("{workspace} {url}"), Some(index)),
            PlannedStep::Set { .. } | PlannedStep::Delete { .. } => (workspace.to_owned(), None),
        };
        for error in list("errors") {
            let [field, detail] = ["field", "detail"].map(|name| error[name].as_str().unwrap_or_default());
            let sentence = detail.strip_prefix(&format!("{field}: ")).unwrap_or(detail);
            let fault = match field {
                // The command has a flag in place of this field.
                "move_credentials" => Fault::new("url", sentence.replace(field, "--move-credentials")),
                _ => Fault::new(field, sentence),
            };
            self.checked.faults.push(match index {
                Some(index) => fault.inside(&format!("endpoints[{index}]")),
                None => fault,
            });
        }
        self.warnings.extend(list("warnings").filter_map(Value::as_str).map(|warning| format!("{subject}: {warning}")));
        // Only the service knows whether a header already has this value, or `Advanced` is `advanced`.
        if verdict["changed"] == true {
            self.checked.steps.push(step);
        }
    }
}
