//! `recadero endpoints enable` and `disable`.

use anyhow::{Context, bail};
use recadero_api::request::time;
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::process::clock::rfc3339;
use reqwest::StatusCode;
use serde_json::json;

use super::{Target, list};
use crate::cli::client::{Api, Client, Record, Refusal, endpoint_path};
use crate::cli::output::{self, confirm, count, text};
use crate::input::flags::{self, Trimmed};

/// The reasons for which the service disables an endpoint by itself.
const AUTOMATIC_REASONS: [&str; 3] = ["quota", "exhausted", "gone"];

const EXAMPLES: &str = "\
Examples:
  recadero endpoints enable --workspace acme ep_…   Enable one, and restore its dropped events
  recadero endpoints enable --disabled-since 2h     Enable all that an outage has disabled";

/// Enable an endpoint, or all that were disabled automatically since a time
///
/// The events that were dropped since the last delivery are restored, and sent before those that wait.
#[derive(clap::Args, Clone)]
#[command(after_long_help = EXAMPLES)]
pub struct Enable {
    /// Workspace of the endpoint; with --disabled-since, the default is all workspaces
    #[arg(long, value_name = "ID", value_parser = Trimmed(flags::workspace))]
    workspace: Option<WorkspaceId>,
    /// Id of the endpoint
    #[arg(value_parser = Trimmed(flags::endpoint), requires = "workspace", required_unless_present = "disabled_since")]
    endpoint: Option<EndpointId>,
    /// Enable all that were disabled automatically since then: a time such as 2026-01-31T08:00:00Z, or 2h for two hours ago
    ///
    /// It shows them first, and asks. Endpoints that a person has disabled stay disabled.
    ///
    /// If an endpoint cannot be enabled, the command continues with the others, and exits with the status 1. You can
    /// run it again.
    #[arg(long, visible_alias = "since", value_name = "TIME", value_parser = flags::time, conflicts_with = "endpoint")]
    disabled_since: Option<u64>,
    /// Which events are sent: the dropped and the waiting ones (all, the default), only the waiting ones (deliver), or
    /// none (discard)
    #[arg(long, value_parser = ["deliver", "all", "discard"])]
    backlog: Option<String>,
    /// Do not ask
    ///
    /// Without a terminal to ask on, the command otherwise changes nothing, and exits with the status 2.
    #[arg(short, long)]
    yes: bool,
    /// Print one line of JSON for each endpoint that is enabled
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    api: Api,
}

/// Disable an endpoint; its events wait until it is enabled
#[derive(clap::Args, Clone)]
pub struct Disable {
    #[command(flatten)]
    target: Target,
}

pub async fn disable(Disable { target }: Disable) -> anyhow::Result<()> {
    let endpoint = target.api.client()?.post(&format!("{}/disable", target.path()), &json!({})).await?;
    report(endpoint, &target.workspace, target.json)
}

pub async fn enable(options: Enable) -> anyhow::Result<()> {
    let client = options.api.client()?;
    if let Some(since_ms) = options.disabled_since {
        return enable_all(&client, &options, since_ms).await;
    }
    let (workspace, endpoint) = options.workspace.as_ref().zip(options.endpoint.as_ref()).context("no endpoint")?;
    let path = format!("{}/enable", endpoint_path(workspace, endpoint));
    let endpoint: Record = client.post(&path, &json!({"backlog": options.backlog})).await?;
    note_discard(&endpoint, options.backlog.as_deref());
    report(endpoint, workspace, options.json)
}

fn note_discard(endpoint: &Record, backlog: Option<&str>) {
    for warning in endpoint.value("warnings").as_array().into_iter().flatten() {
        eprintln!("warning: {}: {}", endpoint.text("id"), text(warning));
    }
    if backlog == Some("discard") && endpoint.text("status") == "disabled" {
        eprintln!(
            "the backlog of {} is still being discarded; the endpoint is enabled when that ends",
            endpoint.text("id")
        );
    }
}

async fn enable_all(client: &Client, options: &Enable, since_ms: u64) -> anyhow::Result<()> {
    let mut found = list::select(client, options.workspace.as_ref(), Some("disabled")).await?;
    found.endpoints.retain(|endpoint| is_disabled_automatically(endpoint, since_ms));
    if found.endpoints.is_empty() {
        eprintln!("no endpoint was disabled automatically since {}", rfc3339(since_ms));
        return found.require_complete();
    }
    match options.json {
        true => eprint!("{}", list::table(&found.endpoints)),
        false => output::print(&list::table(&found.endpoints))?,
    }
    let backlog = options.backlog.as_deref();
    if !options.yes {
        let endpoints = count(found.endpoints.len(), "endpoint");
        confirm(&format!("Enable {endpoints} with --backlog {}?", backlog.unwrap_or("all")))?;
    }
    let (mut enabled, mut failed) = (0, 0);
    for listed in &found.endpoints {
        let (workspace, id) = (WorkspaceId::trusted(listed.text("workspace")), EndpointId::trusted(listed.text("id")));
        match enable_unless_changed(client, &endpoint_path(&workspace, &id), backlog, since_ms).await {
            Ok(Some(endpoint)) => {
                enabled += 1;
                note_discard(&endpoint, options.backlog.as_deref());
                report(endpoint, &workspace, options.json)?;
            }
            Ok(None) => eprintln!("{workspace}/{id}: left as it is, because it has changed since it was listed"),
            Err(error) if concerns_all(&error) => {
                let done = count(enabled, "endpoint");
                return Err(error
                    .context(format!("stopped after {done}; mend the cause, and run the command again for the rest")));
            }
            Err(error) => {
                failed += 1;
                eprintln!("{workspace}/{id}: {error}");
            }
        }
    }
    eprintln!("{} enabled", count(enabled, "endpoint"));
    if failed > 0 {
        bail!("{} could not be enabled; run the command again for the rest", count(failed, "endpoint"));
    }
    found.require_complete()
}

/// Minutes can pass between the list and an endpoint's turn, in which its owner may disable or delete it.
async fn enable_unless_changed(
    client: &Client,
    path: &str,
    backlog: Option<&str>,
    since_ms: u64,
) -> anyhow::Result<Option<Record>> {
    match client.get(path).await {
        Ok(endpoint) if is_disabled_automatically(&endpoint, since_ms) => {
            client.post(&format!("{path}/enable"), &json!({"backlog": backlog})).await.map(Some)
        }
        Err(error) if !Refusal::has_status(&error, StatusCode::NOT_FOUND) => Err(error),
        _ => Ok(None),
    }
}

/// Whether the next endpoint would fail in the same way: the API is away, or the token is not good enough.
fn concerns_all(error: &anyhow::Error) -> bool {
    error.downcast_ref::<Refusal>().is_none_or(|refusal| ["unauthorized", "forbidden"].contains(&refusal.code.as_str()))
}

fn is_disabled_automatically(endpoint: &Record, since_ms: u64) -> bool {
    let disabled = endpoint.value("disabled");
    let is_automatic = AUTOMATIC_REASONS.iter().any(|reason| disabled["reason"] == *reason);
    let is_recent = time::parse(&text(&disabled["at"])).is_ok_and(|at_ms| at_ms >= since_ms);
    endpoint.text("status") == "disabled" && is_automatic && is_recent
}

/// Prints an endpoint after its change.
fn report(endpoint: Record, workspace: &WorkspaceId, json: bool) -> anyhow::Result<()> {
    if json {
        return output::print(&output::json_lines([&endpoint.with("workspace", workspace.as_str())]));
    }
    let waiting = text(&endpoint.value("backlog")["events"]);
    let mut line = format!("{workspace}/{}: {}, {waiting} waiting", endpoint.text("id"), list::status(&endpoint));
    for (name, meaning) in [("restored", "restored"), ("left", "still dropped"), ("gone", "no longer stored")] {
        if let Some(number @ 1..) = endpoint.value(name).as_u64() {
            line += &format!(", {number} {meaning}");
        }
    }
    output::print(&(line + "\n"))
}
