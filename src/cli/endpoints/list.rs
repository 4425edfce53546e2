//! `recadero endpoints list`: the endpoints of one workspace, or of all.

use anyhow::{Context, bail};
use futures_util::{StreamExt, stream};
use recadero_core::ids::WorkspaceId;
use reqwest::StatusCode;
use serde_json::Value;

use super::client::{REQUESTS_AT_ONCE, parts_of, path_of_workspaces};
use super::progress::Progress;
use crate::cli::client::{Api, Client, OTHER_RELEASE, Record, Refusal, with_query, workspace_path};
use crate::cli::output::{self, first_of, text};
use crate::input::flags::{self, Trimmed};

/// The most endpoints that the API finds by a search or by their backlogs.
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
    /// List across workspaces: all failing and disabled endpoints, or the 500 with the largest or oldest backlogs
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
    let found = if options.query.is_some() || options.sort.is_some() {
        search(&client, options.query.as_deref(), options.sort.as_deref(), options.status.as_deref()).await?
    } else {
        select(&client, options.workspace.as_ref(), options.status.as_deref()).await?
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

/// Reads the endpoints of one workspace, or of all, and keeps those with a status. A workspace that the API cannot read does
/// not hide the others.
pub async fn select(client: &Client, workspace: Option<&WorkspaceId>, status: Option<&str>) -> anyhow::Result<Found> {
    if workspace.is_none() && status == Some("disabled") {
        let mut found = search(client, None, None, status).await?;
        found.endpoints.sort_by_cached_key(|endpoint| (endpoint.text("workspace"), endpoint.text("created_at")));
        return Ok(found);
    }
    let is_wanted = |endpoint: &Record| status.is_none_or(|status| endpoint.text("status") == status);
    if let Some(workspace) = workspace {
        let mut endpoints = endpoints_of(client, workspace, None).await?;
        endpoints.retain(is_wanted);
        if endpoints.is_empty() {
            client.warn_if_unknown(workspace).await;
        }
        return Ok(Found { endpoints, is_incomplete: false });
    }
    let ids = client.workspace_ids().await.map_err(suggest_workspace)?;
    let ids: Vec<_> = ids.iter().map(String::as_str).collect();
    let mut progress = Progress::new("read", ids.len());
    let read = async |ids: &[&str]| (ids.len(), read_part(client, ids).await);
    let mut parts = stream::iter(parts_of(&ids)).map(read).buffered(REQUESTS_AT_ONCE);
    let mut found = Found::default();
    while let Some((workspaces, part)) = parts.next().await {
        let part = part?;
        progress.add(workspaces);
        found.endpoints.extend(part.endpoints.into_iter().filter(is_wanted));
        found.is_incomplete |= part.is_incomplete;
    }
    Ok(found)
}

/// Reads the endpoints of some workspaces.
async fn read_part(client: &Client, ids: &[&str]) -> anyhow::Result<Found> {
    let mut found = Found::default();
    for workspace in client.all(&path_of_workspaces(ids)).await? {
        match endpoints_of(client, &WorkspaceId::trusted(workspace.text("id")), workspace.raw("endpoints")).await {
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

/// The endpoints of a workspace. They are fetched, unless the list of workspaces has `included` them.
async fn endpoints_of(client: &Client, workspace: &WorkspaceId, included: Option<&str>) -> anyhow::Result<Vec<Record>> {
    let endpoints: Vec<Record> = match included {
        Some(json) => serde_json::from_str(json).context(OTHER_RELEASE)?,
        None => client.all(&format!("{}/endpoints", workspace_path(workspace))).await?,
    };
    Ok(endpoints.into_iter().map(|endpoint| endpoint.with("workspace", workspace.as_str())).collect())
}

/// Reads all pages of `GET /v1/endpoints`.
async fn search(
    client: &Client,
    query: Option<&str>,
    sort: Option<&str>,
    status: Option<&str>,
) -> anyhow::Result<Found> {
    let mut found = Found::default();
    let mut cursor = None;
    loop {
        let parameters = [
            ("limit", Some(FOUND_MAX.to_string())),
            ("query", query.map(str::to_owned)),
            ("sort", sort.map(str::to_owned)),
            ("status", status.map(str::to_owned)),
            ("cursor", cursor),
        ];
        let page = client.page(&with_query("/v1/endpoints", &parameters)).await.map_err(suggest_workspace)?;
        found.is_incomplete |= page.is_incomplete();
        for record in &page.records {
            let endpoint = Record::parse(record.raw("endpoint").context(OTHER_RELEASE)?.as_bytes())?;
            found.endpoints.push(endpoint.with("workspace", &record.text("workspace")));
        }
        let has_no_reports = found.endpoints.last().is_some_and(|endpoint| endpoint.raw("report").is_none());
        if has_no_reports && page.records.len() == FOUND_MAX {
            bail!(
                "the API is of an earlier release, and returns only {FOUND_MAX} endpoints; use the command of that release"
            );
        }
        cursor = page.next_cursor;
        if cursor.is_none() {
            break;
        }
    }
    let has_pages = query.is_none() && matches!(sort, None | Some("failing"));
    if !has_pages && found.endpoints.len() == FOUND_MAX {
        eprintln!("these are the first {FOUND_MAX}; without --query and --sort, the list has all endpoints");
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
            state(endpoint),
            text(&backlog["events"]),
            text(&backlog["oldest_at"]),
            last_attempt(&endpoint.value("last_attempt")),
            endpoint.text("url"),
        ]
    };
    let headings = ["WORKSPACE", "ID", "STATUS", "STATE", "WAITING", "OLDEST", "LAST ATTEMPT", "URL"];
    output::table(headings, endpoints.iter().map(row))
}

/// The status with its reason, such as `disabled (quota)`.
pub fn status(endpoint: &Record) -> String {
    match endpoint.value("disabled")["reason"].as_str() {
        Some(reason) => format!("{} ({reason})", endpoint.text("status")),
        None => endpoint.text("status"),
    }
}

/// The state in its report with the cause, such as `failing (not_found)`.
pub fn state(endpoint: &Record) -> String {
    let report = endpoint.value("report");
    match report["cause"].as_str() {
        Some(cause) => format!("{} ({cause})", text(&report["state"])),
        None => text(&report["state"]),
    }
}

fn last_attempt(attempt: &Value) -> String {
    if attempt.is_null() {
        return String::new();
    }
    let [at, outcome, ms] = ["at", "outcome", "duration_ms"].map(|name| text(&attempt[name]));
    format!("{at} {outcome} {} in {ms} ms", first_of(attempt, "status", "reason"))
}
