//! `recadero endpoints list`: the endpoints of one workspace, or of all.

use anyhow::{Context, bail};
use futures_util::{StreamExt, stream};
use recadero_core::ids::WorkspaceId;
use reqwest::StatusCode;
use serde_json::Value;

use super::client::WORKSPACES_AT_ONCE;
use super::progress::Progress;
use crate::cli::client::{Api, Client, OTHER_RELEASE, Record, Refusal, with_query, workspace_path};
use crate::cli::output::{self, first_of, text};
use crate::input::flags::{self, Trimmed};

/// The most endpoints that the API finds across workspaces.
const FOUND_MAX: usize = 500;

const EXAMPLES: &str = "\
Examples:
  recadero endpoints list --workspace acme           The endpoints of a customer
  recadero endpoints list --query hooks.acme.example Find the workspace of a URL
  recadero endpoints list --sort backlog             The largest backlogs";

/// List endpoints with their state, backlog and last attempt
///
/// Without --workspace, it lists those of all workspaces, which needs an admin token or a staff token.
#[derive(clap::Args, Clone)]
#[command(after_long_help = EXAMPLES)]
pub struct Options {
    /// Workspace of the endpoints
    #[arg(long, value_name = "ID", value_parser = Trimmed(flags::workspace))]
    workspace: Option<WorkspaceId>,
    /// Only endpoints with this status
    #[arg(long, value_parser = ["enabled", "disabled", "paused"])]
    status: Option<String>,
    /// Search all workspaces for an endpoint's id, or for part of its URL
    ///
    /// Without the scope endpoints:write, it must be a part of the host, or the whole URL.
    #[arg(long, value_name = "TEXT", conflicts_with = "workspace")]
    query: Option<String>,
    /// List up to 500 endpoints across workspaces: failing ones, or those with the largest or oldest backlogs
    #[arg(long, value_name = "ORDER", conflicts_with = "workspace", value_parser = ["failing", "backlog", "oldest"])]
    sort: Option<String>,
    /// Print one line of JSON for each endpoint
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    api: Api,
}

/// Endpoints, each with the field `workspace`.
#[derive(Default)]
pub struct Found {
    pub endpoints: Vec<Record>,
    /// Whether some could not be read.
    is_incomplete: bool,
}

impl Found {
    /// Fails if some endpoints could not be read.
    pub fn require_complete(&self) -> anyhow::Result<()> {
        if self.is_incomplete {
            bail!("some endpoints could not be read and were left out; `recadero doctor` looks for the cause");
        }
        Ok(())
    }
}

pub async fn run(options: Options) -> anyhow::Result<()> {
    let client = options.api.client()?;
    let has_status =
        |endpoint: &Record| options.status.as_ref().is_none_or(|status| endpoint.text("status") == *status);
    let found = match options.query.is_some() || options.sort.is_some() {
        true => search(&client, &options).await?,
        false => select(&client, options.workspace.as_ref(), has_status).await?,
    };
    if options.json {
        output::print(&output::json_lines(&found.endpoints))?;
    } else if found.endpoints.is_empty() {
        eprintln!("no endpoints");
    } else {
        output::print(&table(&found.endpoints))?;
    }
    found.require_complete()
}

/// Reads the endpoints of one workspace, or of all, and keeps the wanted ones. A workspace that the API cannot read does
/// not hide the others.
pub async fn select(
    client: &Client,
    workspace: Option<&WorkspaceId>,
    is_wanted: impl Fn(&Record) -> bool,
) -> anyhow::Result<Found> {
    let read = async |workspace: &WorkspaceId| {
        let endpoints = client.all(&format!("{}/endpoints", workspace_path(workspace))).await?.into_iter();
        let wanted = endpoints.filter(&is_wanted).map(|endpoint| endpoint.with("workspace", workspace.as_str()));
        anyhow::Ok(wanted.collect::<Vec<_>>())
    };
    if let Some(workspace) = workspace {
        let endpoints = read(workspace).await?;
        if endpoints.is_empty() {
            client.warn_if_unknown(workspace).await;
        }
        return Ok(Found { endpoints, is_incomplete: false });
    }
    let workspaces = client.all("/v1/workspaces").await.map_err(suggest_workspace)?;
    let workspaces: Vec<_> = workspaces.iter().map(|workspace| WorkspaceId::trusted(workspace.text("id"))).collect();
    let mut progress = Progress::new("read", workspaces.len());
    let mut results = stream::iter(&workspaces).map(read).buffered(WORKSPACES_AT_ONCE);
    let mut found = Found::default();
    while let Some(result) = results.next().await {
        progress.add();
        match result {
            Ok(endpoints) => found.endpoints.extend(endpoints),
            Err(error) if Refusal::has_status(&error, StatusCode::SERVICE_UNAVAILABLE) => {
                eprintln!("warning: {error}");
                found.is_incomplete = true;
            }
            Err(error) => return Err(error),
        }
    }
    Ok(found)
}

async fn search(client: &Client, options: &Options) -> anyhow::Result<Found> {
    let parameters = [
        ("limit", Some(FOUND_MAX.to_string())),
        ("query", options.query.clone()),
        ("sort", options.sort.clone()),
        ("status", options.status.clone()),
    ];
    let page = client.page(&with_query("/v1/endpoints", &parameters)).await.map_err(suggest_workspace)?;
    if page.records.len() == FOUND_MAX {
        eprintln!("these are the first {FOUND_MAX}; without --query and --sort, the list has all endpoints");
    }
    let mut found = Found { endpoints: Vec::new(), is_incomplete: page.is_incomplete() };
    for record in &page.records {
        let endpoint = Record::parse(record.raw("endpoint").context(OTHER_RELEASE)?.as_bytes())?;
        found.endpoints.push(endpoint.with("workspace", &record.text("workspace")));
    }
    Ok(found)
}

fn suggest_workspace(error: anyhow::Error) -> anyhow::Error {
    match Refusal::has_status(&error, StatusCode::FORBIDDEN) {
        true => error.context("this token cannot read all workspaces; name its workspace with --workspace"),
        false => error,
    }
}

/// The table of endpoints that have the field `workspace`.
pub fn table(endpoints: &[Record]) -> String {
    let row = |endpoint: &Record| {
        let backlog = endpoint.value("backlog");
        [
            endpoint.text("workspace"),
            endpoint.text("id"),
            status(endpoint),
            text(&backlog["events"]),
            text(&backlog["oldest_at"]),
            last_attempt(&endpoint.value("last_attempt")),
            endpoint.text("url"),
        ]
    };
    let headings = ["WORKSPACE", "ID", "STATUS", "WAITING", "OLDEST", "LAST ATTEMPT", "URL"];
    output::table(headings, endpoints.iter().map(row))
}

/// The status with its reason, such as `disabled (quota)`.
pub fn status(endpoint: &Record) -> String {
    match endpoint.value("disabled")["reason"].as_str() {
        Some(reason) => format!("{} ({reason})", endpoint.text("status")),
        None => endpoint.text("status"),
    }
}

fn last_attempt(attempt: &Value) -> String {
    if attempt.is_null() {
        return String::new();
    }
    let [at, outcome, ms] = ["at", "outcome", "duration_ms"].map(|name| text(&attempt[name]));
    format!("{at} {outcome} {} in {ms} ms", first_of(attempt, "status", "reason"))
}
