//! `recadero workspaces delete`.

use recadero_core::ids::WorkspaceId;
use reqwest::StatusCode;

use super::Target;
use crate::cli::client::{Client, Refusal, workspace_path};
use crate::cli::output::{self, text};

/// Delete a workspace with its endpoints, events and history, and revoke its tokens
///
/// It shows the workspace first, and asks. Waiting events are not sent. This cannot be undone.
#[derive(clap::Args, Clone)]
pub struct Delete {
    /// Do not ask
    ///
    /// Without a terminal to ask on, the command otherwise changes nothing, and exits with the status 2.
    #[arg(short, long)]
    yes: bool,
    #[command(flatten)]
    target: Target,
}

pub async fn run(Delete { yes, target }: Delete) -> anyhow::Result<()> {
    let client = target.api.client()?;
    let workspace = &target.workspace;
    if !yes {
        output::require_terminal()?;
        eprint!("{}", describe(&client, workspace).await?);
        output::confirm(&format!("Delete the workspace {workspace} and all its data? This cannot be undone."))?;
    }
    let receipt = match client.delete(&workspace_path(workspace)).await {
        Err(error) if error.downcast_ref::<Refusal>().is_some_and(|refusal| refusal.code == "not_found") => {
            anyhow::bail!("the workspace {workspace} does not exist, so nothing was deleted; check its id");
        }
        deleted => deleted?,
    };
    if receipt.has("note") {
        eprintln!("warning: {}", output::printable(&receipt.text("note")));
    }
    if target.json {
        return output::print(&output::json_lines([&receipt.with("workspace", workspace.as_str())]));
    }
    output::print(&output::fields([
        ("deleted", workspace.to_string()),
        ("endpoints", text(&receipt.value("endpoints"))),
        ("waiting events", text(&receipt.value("waiting_events"))),
        ("out of the archive by", receipt.text("archive_deadline")),
    ]))
}

/// What tells the workspace from others, and what would be lost.
async fn describe(client: &Client, workspace: &WorkspaceId) -> anyhow::Result<String> {
    let path = workspace_path(workspace);
    let settings = match client.get(&path).await {
        Err(error) if Refusal::has_status(&error, StatusCode::NOT_FOUND) => {
            return Ok(format!("warning: the workspace {workspace} is not set up, so it can only have a history\n"));
        }
        settings => settings?,
    };
    let endpoints = client.all(&format!("{path}/endpoints")).await?;
    let waiting: u64 = endpoints.iter().filter_map(|endpoint| endpoint.value("backlog")["events"].as_u64()).sum();
    Ok(output::fields([
        ("workspace", workspace.to_string()),
        ("name", settings.text("name")),
        ("plan", settings.text("plan")),
        ("endpoints", endpoints.len().to_string()),
        ("waiting events", waiting.to_string()),
    ]))
}
