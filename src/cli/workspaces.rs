//! `recadero workspaces`: the plan and the addresses of a workspace, a link to its console, and its deletion.
//!
//! `set` sends a `PATCH` first, so that it can say when it has created a workspace, whose id may be mistyped.
//!
//! Rejected: flags that add or remove one address. The API replaces the list, so one of two such changes could be lost.

pub mod contacts;
mod delete;

use anyhow::Context;
use recadero_core::ids::WorkspaceId;
use reqwest::StatusCode;
use serde_json::{Value, json};

use super::client::{Api, Client, Record, Refusal, workspace_path};
use super::output::{self, printable, text};
use super::tokens::lifetime;
use crate::input::flags::{self, Trimmed};

const EXAMPLES: &str = "\
Examples:
  recadero workspaces set acme --plan advanced --notify ops@acme.example
  recadero workspaces link acme --name 'Ana Ruiz'
  recadero workspaces delete acme";

/// Set the plan and the addresses of a workspace, get a link to its console, or delete it
///
/// These commands call the API. All but `show` need an admin token.
#[derive(clap::Args, Clone)]
#[command(after_long_help = EXAMPLES)]
pub struct Options {
    #[command(subcommand)]
    command: Command,
}

#[derive(clap::Subcommand, Clone)]
enum Command {
    Show(Show),
    Set(Set),
    Link(Link),
    Delete(delete::Delete),
}

/// Show the plan and the addresses of a workspace
#[derive(clap::Args, Clone)]
struct Show {
    #[command(flatten)]
    target: Target,
}

/// Change settings of a workspace, or create it
///
/// Settings that you do not name keep their values. A new workspace needs --plan, unless all plans include webhooks.
#[derive(clap::Args, Clone)]
struct Set {
    #[command(flatten)]
    changes: Changes,
    #[command(flatten)]
    target: Target,
}

#[derive(clap::Args, Clone)]
#[group(required = true, multiple = true)]
struct Changes {
    /// Plan, which decides whether the workspace can use webhooks
    #[arg(long)]
    plan: Option<String>,
    /// E-mail address that gets the notices; repeat the flag for several. They replace the current addresses, except those that the workspace has added
    #[arg(long, value_name = "ADDRESS", value_delimiter = ',')]
    notify: Vec<String>,
    /// Remove all addresses, except those that the workspace has added
    #[arg(long, conflicts_with = "notify")]
    no_notify: bool,
    /// Name to show in the console and in notices
    #[arg(long)]
    name: Option<String>,
    /// Language of the notices
    #[arg(long, ignore_case = true, value_parser = Trimmed(clap::builder::PossibleValuesParser::new(["en", "es"])))]
    locale: Option<String>,
}

/// Print a link that opens the console of a workspace
///
/// The link works once, within 10 minutes. The service needs RECADERO_TOKEN_KEYS.
#[derive(clap::Args, Clone)]
struct Link {
    /// Person who gets the link, for the audit log
    #[arg(long)]
    name: Option<String>,
    /// How long the person has access; defaults to 1h
    #[arg(long, value_name = "DURATION", value_parser = lifetime)]
    ttl: Option<u64>,
    /// Allow no changes
    #[arg(long)]
    read_only: bool,
    /// Page to open, such as /console/workspaces/acme/notices
    #[arg(long, value_name = "PATH")]
    page: Option<String>,
    #[command(flatten)]
    target: Target,
}

/// The options of every command.
#[derive(clap::Args, Clone)]
struct Target {
    /// Id of the workspace
    #[arg(value_parser = Trimmed(flags::workspace))]
    workspace: WorkspaceId,
    /// Print one line of JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    api: Api,
}

pub fn run(options: Options) -> anyhow::Result<()> {
    match options.command {
        Command::Show(options) => super::block_on(show(options)),
        Command::Set(options) => super::block_on(set(options)),
        Command::Link(options) => super::block_on(link(options)),
        Command::Delete(options) => super::block_on(delete::run(options)),
    }
}

async fn show(Show { target }: Show) -> anyhow::Result<()> {
    let client = target.api.client()?;
    let settings = client.get(&workspace_path(&target.workspace)).await?;
    report(&client, &target, &settings).await
}

async fn set(Set { changes, target }: Set) -> anyhow::Result<()> {
    let client = target.api.client()?;
    let body = changes.into_body();
    let settings = match client.patch(&workspace_path(&target.workspace), &body).await {
        Err(error) if Refusal::has_status(&error, StatusCode::NOT_FOUND) => {
            create(&client, &target.workspace, &body).await?
        }
        changed => changed?,
    };
    report(&client, &target, &settings).await
}

/// Creates a workspace. If somebody else was faster, it changes theirs.
async fn create(client: &Client, workspace: &WorkspaceId, body: &Value) -> anyhow::Result<Record> {
    let path = workspace_path(workspace);
    match client.put_if_absent(&path, body).await {
        Ok(settings) => {
            eprintln!("created the workspace {workspace}");
            Ok(settings)
        }
        Err(error) if Refusal::has_status(&error, StatusCode::PRECONDITION_FAILED) => client.patch(&path, body).await,
        Err(error) => Err(error).context(format!("the workspace {workspace} does not exist, and was not created")),
    }
}

impl Changes {
    /// The fields that were given, and no others.
    fn into_body(self) -> Value {
        let mut body = json!({});
        if let Some(plan) = self.plan {
            body["plan"] = plan.trim().into();
        }
        if self.no_notify || !self.notify.is_empty() {
            body["notify"] = self.notify.iter().map(|address| address.trim()).collect();
        }
        if let Some(name) = self.name {
            body["name"] = name.into();
        }
        if let Some(locale) = self.locale {
            body["locale"] = locale.to_lowercase().into();
        }
        body
    }
}

async fn link(Link { name, ttl, read_only, page, target }: Link) -> anyhow::Result<()> {
    let client = target.api.client()?;
    let path = workspace_path(&target.workspace);
    let body = json!({"name": name, "ttl_seconds": ttl, "read_only": read_only, "page": page});
    let created = client.post(&format!("{path}/tokens"), &body).await?;
    let mut url = created.text("console_url");
    if url.starts_with('/') {
        eprintln!("warning: the service has no RECADERO_PUBLIC_URL, so the link begins with the URL of the API");
        url = client.link(&url);
    }
    match client.get(&path).await {
        Ok(settings) => warn_of_mistakes(&client, &target.workspace, &settings).await,
        Err(_) => client.warn_if_unknown(&target.workspace).await,
    }
    if target.json {
        return output::print(&format!("{}\n", json!({"console_url": url, "expires_at": created.text("expires_at")})));
    }
    eprintln!("the link works once, within 10 minutes");
    output::print(&format!("{}\n", printable(&url)))
}

async fn report(client: &Client, target: &Target, settings: &Record) -> anyhow::Result<()> {
    warn_of_mistakes(client, &target.workspace, settings).await;
    if target.json {
        return output::print(&output::json_lines([settings]));
    }
    let mut addresses = Vec::from_iter(Some(text(&settings.value("notify"))).filter(|notify| !notify.is_empty()));
    for address in confirmed_addresses(client, &target.workspace).await {
        addresses.push(format!("{address} (added by the workspace)"));
    }
    output::print(&output::fields([
        ("workspace", settings.text("id")),
        ("name", settings.text("name")),
        ("plan", settings.text("plan")),
        ("notify", if addresses.is_empty() { "nobody".to_owned() } else { addresses.join(", ") }),
        ("locale", settings.text("locale")),
    ]))
}

/// Says what the customer would miss with these settings.
async fn warn_of_mistakes(client: &Client, workspace: &WorkspaceId, settings: &Record) {
    if settings.value("entitled") == false {
        eprintln!("warning: the plan {} does not include webhooks", printable(&settings.text("plan")));
    } else if settings.value("notify") == json!([])
        && let Ok(channels) = client.page(&format!("{}/notices", workspace_path(workspace))).await
        && channels.records.is_empty()
        && confirmed_addresses(client, workspace).await.is_empty()
    {
        eprintln!(
            "warning: nobody is told when an endpoint of {workspace} fails; add an address with \
             `recadero workspaces set --notify`"
        );
    }
}

/// The addresses that the workspace has added and that get its notices. There are none if they cannot be read.
async fn confirmed_addresses(client: &Client, workspace: &WorkspaceId) -> Vec<String> {
    let added = client.page(&format!("{}/notices/addresses", workspace_path(workspace))).await;
    let Ok(added) = added else { return Vec::new() };
    let confirmed = added.records.iter().filter(|added| added.text("status") == "confirmed");
    confirmed.map(|added| added.text("address")).collect()
}
