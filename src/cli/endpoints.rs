//! `recadero endpoints`: manages workspaces and endpoints as a YAML file, which can be kept under version control.
//!
//! The command uses the HTTP API, so a file is validated like any other request. Rejected: writing to the store, which
//! would need access to Redis and the service's rules wherever the command runs.

mod client;
mod file;
mod plan;
mod response;

use std::collections::BTreeSet;
use std::path::PathBuf;

use anyhow::{Context, bail};
use reqwest::Method;
use serde_json::{Value, json};
use url::Url;

use self::client::Client;
use self::file::File;
use self::plan::{PlannedStep, plan};

/// The maximum size of a file.
const FILE_BYTES_MAX: u64 = 64 << 20;

/// Manage workspaces and endpoints as a YAML file
#[derive(clap::Args, Clone)]
pub struct Options {
    #[command(subcommand)]
    command: Command,
}

#[derive(clap::Subcommand, Clone)]
enum Command {
    Apply(Apply),
    Export(Export),
}

/// Shown in the help and in `docs/guides/api.md`.
const FORMAT: &str = concat!(
    "Format of the file, with all fields:\n\n",
    include_str!("endpoints/example.yaml"),
    "\nExamples:
  recadero endpoints apply -f endpoints.yaml --dry-run   Show what would change
  recadero endpoints export > endpoints.yaml             Begin with the current state"
);

/// Make workspaces and endpoints match a YAML file
///
/// Workspaces that are not in the file do not change. If a workspace in the file has a list of `endpoints`, its other
/// endpoints are deleted; without the list, its endpoints do not change. Endpoints are matched by id and then by URL.
/// The secrets of new endpoints are printed.
#[derive(clap::Args, Clone)]
#[command(after_long_help = FORMAT)]
struct Apply {
    #[command(flatten)]
    api: Api,
    /// File to apply; `-` reads stdin
    #[arg(short, long, value_name = "FILE")]
    file: PathBuf,
    /// Show the changes without making them
    #[arg(long)]
    dry_run: bool,
    /// Print one line of JSON for each change, and nothing else
    #[arg(long)]
    json: bool,
}

/// Print all workspaces and endpoints as a YAML file for `apply`
///
/// The file contains the names of custom headers but not their values, which are secrets. Applying it keeps the current
/// values.
#[derive(clap::Args, Clone)]
struct Export {
    #[command(flatten)]
    api: Api,
}

#[derive(clap::Args, Clone)]
struct Api {
    /// URL of the API
    #[arg(long, env = "RECADERO_API_URL", default_value = "http://127.0.0.1:8080")]
    api_url: Url,
    /// Admin token
    #[arg(long, env = "RECADERO_API_TOKEN", hide_env_values = true)]
    api_token: String,
}

impl Api {
    fn client(self) -> anyhow::Result<Client> {
        Client::new(self.api_url, self.api_token)
    }
}

pub fn run(options: Options) -> anyhow::Result<()> {
    match options.command {
        Command::Apply(options) => super::block_on(apply(options)),
        Command::Export(options) => super::block_on(async {
            let workspaces = options.api.client()?.workspaces().await?;
            print!("{}", serde_saphyr::to_string(&File { workspaces })?);
            Ok(())
        }),
    }
}

async fn apply(options: Apply) -> anyhow::Result<()> {
    let file: File = serde_saphyr::from_str(&read(&options.file)?).context(options.file.display().to_string())?;
    let mut ids = BTreeSet::new();
    if let Some(duplicate) = file.workspaces.iter().find(|workspace| !ids.insert(&workspace.id)) {
        bail!("{}: duplicate workspace {}", options.file.display(), duplicate.id);
    }
    file.workspaces.iter().for_each(warn_of_rounded_numbers);
    let client = options.api.client()?;
    // Plan everything before the first change, so an error in the last line does not leave the file half applied.
    let mut steps = Vec::new();
    for workspace in &file.workspaces {
        let current = client.workspace(&workspace.id).await?;
        steps.extend(plan(workspace, current.as_ref()).map_err(anyhow::Error::msg)?);
    }
    let mut changes = 0;
    for step in &steps {
        let effect = match options.dry_run {
            true => Effect::Changed,
            false => execute(&client, step).await.with_context(|| step.to_string())?,
        };
        let created = match &effect {
            Effect::Unchanged => continue,
            Effect::Changed => None,
            Effect::Created(created) => Some(created),
        };
        // Each line at once: if a later step fails, the secrets of new endpoints must not be lost.
        match options.json {
            true => println!("{}", json_line(step, created, options.dry_run)),
            false => println!("{step}{}", created.map(details).unwrap_or_default()),
        }
        changes += 1;
    }
    match (changes, options.dry_run) {
        _ if options.json => {}
        (0, _) => println!("no changes"),
        (count, true) => println!("{count} to apply (dry run)"),
        (count, false) => println!("{count} applied"),
    }
    Ok(())
}

fn warn_of_rounded_numbers(workspace: &file::Workspace) {
    for (event_type, pattern) in workspace.endpoints.iter().flatten().flat_map(|endpoint| &endpoint.conditions) {
        if let Some(number) = file::rounded_number(pattern) {
            let advice = "to keep every digit, write the pattern as JSON in single quotes";
            eprintln!("warning: {}: conditions.{event_type}: a number is read as {number}; {advice}", workspace.id);
        }
    }
}

/// Prints the warnings in the response about a saved endpoint.
fn print_warnings(workspace: &str, endpoint: &Value) {
    for warning in endpoint["warnings"].as_array().into_iter().flatten().filter_map(Value::as_str) {
        eprintln!("warning: {workspace}/{}: {warning}", endpoint["id"].as_str().unwrap_or_default());
    }
}

/// What a step has done.
enum Effect {
    Unchanged,
    Changed,
    /// With the API's response.
    Created(Value),
}

async fn execute(client: &Client, step: &PlannedStep) -> anyhow::Result<Effect> {
    match step {
        PlannedStep::Set { workspace, body, .. } => {
            client.request(Method::PUT, &format!("/v1/workspaces/{workspace}"), Some(body)).await?;
        }
        PlannedStep::Delete { workspace, id, .. } => {
            client.request(Method::DELETE, &format!("/v1/workspaces/{workspace}/endpoints/{id}"), None).await?;
        }
        PlannedStep::Change { workspace, id, body, .. } => {
            let path = format!("/v1/workspaces/{workspace}/endpoints/{id}");
            let before = client.request(Method::GET, &path, None).await?.etag;
            // Only the API knows whether a header already has this value.
            let changed = client.request(Method::PATCH, &path, Some(body)).await?;
            if changed.etag == before {
                return Ok(Effect::Unchanged);
            }
            print_warnings(workspace, &changed.body);
        }
        PlannedStep::Create { workspace, body, .. } => {
            let path = format!("/v1/workspaces/{workspace}/endpoints");
            let created = client.request(Method::POST, &path, Some(body)).await?.body;
            print_warnings(workspace, &created);
            return Ok(Effect::Created(created));
        }
    }
    Ok(Effect::Changed)
}

/// The end of the line about a new endpoint.
fn details(created: &Value) -> String {
    let text = |name: &str| created[name].as_str().unwrap_or_default();
    let unverified = match text("verification_error") {
        "" => String::new(),
        error => format!(" (disabled until its URL is verified: {error})"),
    };
    format!(" id {} secret {}{unverified}", text("id"), text("secret"))
}

/// A step for programs (contract, section 7).
fn json_line(step: &PlannedStep, created: Option<&Value>, dry_run: bool) -> Value {
    let of_new = |name: &str| created.map(|created| created[name].clone());
    let mut line = match step {
        PlannedStep::Set { workspace, changes, .. } => {
            json!({"action": "set_workspace", "workspace": workspace, "changes": changes})
        }
        PlannedStep::Delete { workspace, id, url } => {
            json!({"action": "delete_endpoint", "workspace": workspace, "endpoint": id, "url": url})
        }
        PlannedStep::Change { workspace, id, changes, .. } => {
            json!({"action": "change_endpoint", "workspace": workspace, "endpoint": id, "changes": changes})
        }
        PlannedStep::Create { workspace, url, .. } => json!({
            "action": "create_endpoint",
            "workspace": workspace,
            "endpoint": of_new("id"),
            "url": url,
            "secret": of_new("secret"),
            "verification_error": of_new("verification_error"),
        }),
    };
    line["dry_run"] = dry_run.into();
    line
}

fn read(path: &PathBuf) -> anyhow::Result<String> {
    use std::io::Read;
    let mut text = String::new();
    let mut source: Box<dyn Read> = if path.as_os_str() == "-" {
        Box::new(std::io::stdin())
    } else {
        Box::new(std::fs::File::open(path).with_context(|| format!("--file {}", path.display()))?)
    };
    source.as_mut().take(FILE_BYTES_MAX + 1).read_to_string(&mut text).context("--file")?;
    if text.len() as u64 > FILE_BYTES_MAX {
        bail!("--file {} is larger than {FILE_BYTES_MAX} bytes", path.display());
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    const EXAMPLE: &str = include_str!("endpoints/example.yaml");

    #[test]
    fn the_example_has_every_field_and_is_in_the_guide() {
        let file: File = serde_saphyr::from_str(EXAMPLE).expect("a valid file");
        // Fields with their default values are left out or empty.
        let Value::Object(workspace) = serde_json::to_value(&file.workspaces[0]).expect("JSON") else { panic!() };
        let Value::Object(endpoint) = workspace["endpoints"][0].clone() else { panic!() };
        assert_eq!((workspace.len(), endpoint.len()), (9, 12), "add new fields to the example");
        for (name, value) in workspace.iter().chain(&endpoint) {
            let is_default = value.is_null() || *value == "" || *value == (name == "keep_payloads");
            assert!(!is_default, "{name} has no example");
        }
        let guide = include_str!("../../docs/guides/api.md");
        assert!(guide.contains(&format!("```yaml\n{EXAMPLE}```")), "docs/guides/api.md has another example");
    }
}
