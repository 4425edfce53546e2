//! `recadero tokens`: creates workspace tokens and staff tokens.

use recadero_core::ids::WorkspaceId;
use serde_json::json;

use super::client::{Api, workspace_path};
use super::output::{self, printable, text};
use crate::input::flags::{self, Trimmed};

const EXAMPLES: &str = "\
Examples:
  recadero tokens create --workspace acme --scope events:publish --ttl 30d
  recadero tokens create --staff --name 'Ana Ruiz'";

/// Create tokens for a workspace or for your staff
#[derive(clap::Args, Clone)]
pub struct Options {
    #[command(subcommand)]
    command: Command,
}

#[derive(clap::Subcommand, Clone)]
enum Command {
    Create(Create),
}

/// Create a token, and print it
///
/// The command calls the API with an admin token. The service needs RECADERO_TOKEN_KEYS. The token is not shown again.
#[derive(clap::Args, Clone)]
#[command(after_long_help = EXAMPLES)]
struct Create {
    /// Workspace that the token gives access to
    #[arg(long, value_name = "ID", value_parser = Trimmed(flags::workspace), required_unless_present = "staff")]
    workspace: Option<WorkspaceId>,
    /// Create a staff token, which gives access to all workspaces
    #[arg(long, conflicts_with = "workspace", requires = "name")]
    staff: bool,
    /// Person or program that uses the token, for the audit log
    #[arg(long)]
    name: Option<String>,
    /// What the token may do: endpoints:read, endpoints:write, payloads:read or events:publish; repeat the flag for several
    ///
    /// By default, a workspace token has all scopes but events:publish, and a staff token has endpoints:read. Creating an
    /// endpoint or changing its URL needs both endpoints:write and payloads:read.
    #[arg(long = "scope", value_name = "SCOPE", value_delimiter = ',')]
    scopes: Vec<String>,
    /// How long the token is valid, at most 365d; defaults to 1h for a workspace token, and 30d for a staff token
    #[arg(long, value_name = "DURATION", value_parser = lifetime)]
    ttl: Option<u64>,
    /// Print the API's response as one line of JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    api: Api,
}

pub fn run(options: Options) -> anyhow::Result<()> {
    let Command::Create(options) = options.command;
    super::block_on(create(options))
}

/// Parses the lifetime of a token into seconds. The API checks its limits.
pub fn lifetime(text: &str) -> Result<u64, &'static str> {
    let duration =
        humantime::parse_duration(text).map_err(|_| "expected a duration with a unit, such as 12h or 30d")?;
    Ok(duration.as_secs())
}

async fn create(options: Create) -> anyhow::Result<()> {
    let client = options.api.client()?;
    let path = match &options.workspace {
        Some(workspace) => format!("{}/tokens", workspace_path(workspace)),
        None => "/v1/staff-tokens".to_owned(),
    };
    let mut body = json!({"name": options.name, "ttl_seconds": options.ttl});
    if !options.scopes.is_empty() {
        body["scopes"] = options.scopes.iter().map(|scope| scope.trim()).collect();
    }
    let created = client.post(&path, &body).await?;
    if let Some(workspace) = &options.workspace {
        client.warn_if_unknown(workspace).await;
    }
    for warning in created.value("warnings").as_array().into_iter().flatten() {
        eprintln!("warning: {}", printable(&text(warning)));
    }
    if options.json {
        return output::print(&output::json_lines([&created]));
    }
    eprintln!("the token expires at {}", printable(&created.text("expires_at")));
    output::print(&format!("{}\n", printable(&created.text("token"))))
}
