//! `recadero endpoints`: the daily work on endpoints, and workspaces and endpoints as a YAML file, which can be kept under
//! version control.
//!
//! The command uses the HTTP API, so a file is validated like any other request. Rejected: writing to the store, which
//! would need access to Redis and the service's rules wherever the command runs.
//!
//! `apply` has the service check its file, because only the service knows the plans, event types and allowed networks.

mod allow_recovery;
mod check;
mod client;
mod file;
mod list;
mod plan;
mod progress;
mod replay;
mod response;
mod show;
mod switch;

use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow, bail};
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::parsing::masking::is_masked;
use reqwest::Method;
use serde_json::{Value, json};
use url::Url;

use self::check::Checked;
use self::file::{Fault, File, Workspace};
use self::plan::PlannedStep;
use super::client::{Api, Client, endpoint_path};
use crate::input;
use crate::input::flags::{self, ApiToken, Trimmed};
use crate::input::yaml::Document;

/// The maximum size of a file. The command needs about ten times as much memory.
const FILE_BYTES_MAX: u64 = 128 << 20;

/// The maximum number of mistakes that are printed.
const FAULTS_SHOWN_MAX: usize = 50;

/// The fields whose values can have any character.
const SECRET_FIELDS: [&str; 5] = ["secret", "previous_secret", "password", "client_secret", "headers"];

/// List, enable and replay endpoints, or manage them as a YAML file
///
/// These commands call the API, and work within the scopes of the token. Their JSON is that of the API, with
/// `workspace` added to each endpoint. If the service says that a list is incomplete, the status is 1. Times are
/// written as for `recadero events`.
#[derive(clap::Args, Clone)]
pub struct Options {
    #[command(subcommand)]
    command: Command,
}

#[derive(clap::Subcommand, Clone)]
enum Command {
    List(list::Options),
    Show(show::Options),
    Enable(switch::Enable),
    Disable(switch::Disable),
    Replay(replay::Options),
    Apply(Apply),
    Export(Export),
    AllowRecovery(allow_recovery::Options),
}

/// Shown in the help.
const FORMAT: &str = concat!(
    "Format of the file, with all fields:\n\n",
    include_str!("endpoints/example.yaml"),
    "\nExamples:
  recadero endpoints apply -f endpoints.yaml --dry-run   Show what would change
  recadero endpoints export > endpoints.yaml             Begin with the current state"
);

/// Make workspaces and endpoints match a YAML file
///
/// Workspaces that are not in the file do not change. A workspace keeps the settings that the file does not name, and `null`
/// resets one. If it has a list of `endpoints`, its other endpoints are listed, and deleted only with `--prune`. Endpoints
/// are matched by `external_id`, then by id, then by URL.
///
/// The whole file is checked before anything changes. The secrets of new endpoints are printed, unless
/// they are in the file. While the service waits for lost data, new endpoints get the ids that the file has.
///
/// A URL never matches an endpoint that has another external id. A setting that an endpoint's entry omits is reset, but its
/// `external_id` and its `secret` stay. A `status` applies only to a new endpoint. A pattern can be a string that contains
/// JSON, which `export` uses for very long numbers.
#[derive(clap::Args, Clone)]
#[command(after_long_help = FORMAT)]
struct Apply {
    #[command(flatten)]
    api: Api,
    #[command(flatten)]
    run: Run,
}

#[derive(clap::Args, Clone)]
struct Run {
    /// File to apply; `-` reads stdin
    #[arg(short, long, value_name = "FILE")]
    file: PathBuf,
    /// Show the changes without making them
    #[arg(long)]
    dry_run: bool,
    /// Delete the endpoints that a workspace's list of `endpoints` lacks, with their waiting events
    ///
    /// These include the endpoints that customers have added themselves. Without this flag they stay, and are listed; with
    /// `--json`, on stderr.
    #[arg(long)]
    prune: bool,
    /// Let endpoints take their headers and passwords to a URL with another scheme, host or port
    ///
    /// Without it, the file must have their values, or remove them.
    #[arg(long)]
    move_credentials: bool,
    /// Print one line of JSON for each change, and nothing else
    ///
    /// Each line has `action`, `workspace` and `dry_run`. The action decides the other fields.
    ///
    /// `set_workspace` has `changes`, a list of texts for people, and `created`.
    ///
    /// `create_endpoint` has `url`, `endpoint`, `secret` and `verification_error`. The last three are null in a dry
    /// run. A secret from the file is null too.
    ///
    /// `change_endpoint` has `endpoint` and `changes`. `delete_endpoint` has `endpoint` and `url`.
    #[arg(long)]
    json: bool,
}

/// Print all workspaces and endpoints as a YAML file for `apply`
///
/// The file contains the names of custom headers but not their values, which are secrets. Applying it keeps the current
/// values. To move to another installation, use `--with-secrets`.
///
/// The file has no events or logs, no URLs for notices, and no addresses that workspaces have added. Another
/// installation refuses expired client certificates, and
/// assigns new ids, which receivers of `v2a` signatures must learn.
#[derive(clap::Args, Clone)]
struct Export {
    #[command(flatten)]
    api: Api,
    /// Include all secrets, header values and credentials, and which endpoints are disabled; the audit log records it
    ///
    /// It needs an admin token. An endpoint that was disabled automatically and has `recover` is exported as enabled,
    /// so that it is tried again.
    #[arg(long)]
    with_secrets: bool,
}

/// The options of a command for one endpoint.
#[derive(clap::Args, Clone)]
struct Target {
    /// Workspace of the endpoint
    #[arg(long, value_name = "ID", value_parser = Trimmed(flags::workspace))]
    workspace: WorkspaceId,
    /// Id of the endpoint
    #[arg(value_parser = Trimmed(flags::endpoint))]
    endpoint: EndpointId,
    /// Print the API's response as one line of JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    api: Api,
}

impl Target {
    fn path(&self) -> String {
        endpoint_path(&self.workspace, &self.endpoint)
    }
}

pub fn run(options: Options) -> anyhow::Result<()> {
    match options.command {
        Command::List(options) => super::block_on(list::run(options)),
        Command::Show(options) => super::block_on(show::run(options)),
        Command::Enable(options) => super::block_on(switch::enable(options)),
        Command::Disable(options) => super::block_on(switch::disable(options)),
        Command::Replay(options) => super::block_on(replay::run(options)),
        Command::Apply(options) => super::block_on(async { apply(&options.api.client()?, &options.run).await }),
        Command::AllowRecovery(options) => super::block_on(allow_recovery::run(options)),
        Command::Export(options) => super::block_on(async {
            let mut workspaces = options.api.client()?.workspaces(options.with_secrets).await?;
            workspaces.iter_mut().for_each(Workspace::leave_out_defaults);
            let mut endpoints = workspaces.iter().flat_map(|workspace| workspace.endpoints.iter().flatten());
            if endpoints.any(|endpoint| Url::parse(&endpoint.url).is_ok_and(|url| is_masked(&url))) {
                eprintln!(
                    "warning: the URLs are masked, so `apply` refuses this file; use a token with endpoints:write"
                );
            }
            print!("{}", input::yaml::write(&File { workspaces })?);
            Ok(())
        }),
    }
}

/// Applies a file to an API in this process.
pub async fn apply_endpoints(file: &Path, api: Url, token: &str) -> anyhow::Result<()> {
    let client = Client::direct(api, ApiToken::parse(token)?)?;
    apply(&client, &Run { file: file.to_owned(), dry_run: false, prune: false, move_credentials: false, json: false })
        .await
}

async fn apply(client: &Client, options: &Run) -> anyhow::Result<()> {
    let name = options.file.display().to_string();
    let text = match name.as_str() {
        "-" => input::text_of(std::io::stdin(), FILE_BYTES_MAX),
        _ => input::read_text(&options.file, FILE_BYTES_MAX),
    };
    let text = text.map_err(|problem| anyhow!("the file {name} {problem}"))?;
    let document = Document::parse(&text).with_context(|| name.clone())?;
    let mut file = File::read(&document).with_context(|| name.clone())?;
    refuse_faults(&name, &document, file.check())?;
    for line in document.commented_values(&SECRET_FIELDS) {
        eprintln!(
            "warning: {name}: line {line}: the value ends before #, which begins a comment; put it in single quotes"
        );
    }
    let Checked { mut steps, faults } = check::check(client, &file, options.move_credentials).await?;
    refuse_faults(&name, &document, faults)?;
    if !options.prune {
        list_instead_of_deleting(&mut steps, options.json);
    }
    for step in &steps {
        let created = match options.dry_run {
            true => None,
            false => execute(client, step).await.with_context(|| step.to_string())?,
        };
        let created = created.as_ref();
        // Each line at once: if a later step fails, the secrets of new endpoints must not be lost.
        match options.json {
            true => println!("{}", json_line(step, created, options.dry_run)),
            false => println!("{step}{}", created.map(details).unwrap_or_default()),
        }
    }
    match (steps.len(), options.dry_run) {
        _ if options.json => {}
        (0, _) => println!("no changes"),
        (count, true) => println!("{count} to apply (dry run)"),
        (count, false) => println!("{count} applied"),
    }
    Ok(())
}

/// Removes the deletions from the steps, and prints their endpoints.
fn list_instead_of_deleting(steps: &mut Vec<PlannedStep>, json: bool) {
    steps.retain(|step| {
        let PlannedStep::Delete { workspace, id, url } = step else { return true };
        let line = format!("? {workspace}/{id} {url} is not in the file, and stays; --prune deletes it");
        if json {
            eprintln!("{line}");
        } else {
            println!("{line}");
        }
        false
    });
}

/// Fails if there are faults, and names their places.
fn refuse_faults(name: &str, document: &Document<'_>, faults: Vec<Fault>) -> anyhow::Result<()> {
    let count = faults.len();
    let mut mistakes = faults.into_iter().map(|Fault { field, sentence }| document.mistake(field, sentence));
    if count > 1 {
        mistakes.by_ref().take(FAULTS_SHOWN_MAX).for_each(|mistake| eprintln!("{name}: {mistake}"));
        bail!("{name} has {count} mistakes; nothing was changed");
    }
    mistakes.next().map_or(Ok(()), |mistake| bail!("{name}: {mistake}; nothing was changed"))
}

/// Makes a change. Returns the endpoint if it is new.
async fn execute(client: &Client, step: &PlannedStep) -> anyhow::Result<Option<Value>> {
    match step {
        PlannedStep::Set { workspace, body, is_new, .. } => {
            // A workspace that somebody has deleted since the check must not return with only some of its settings.
            let method = if *is_new { Method::PUT } else { Method::PATCH };
            client.request(method, &format!("/v1/workspaces/{workspace}"), Some(body)).await?;
        }
        PlannedStep::Delete { workspace, id, .. } => {
            client.request(Method::DELETE, &format!("/v1/workspaces/{workspace}/endpoints/{id}"), None).await?;
        }
        PlannedStep::Change { workspace, id, body, .. } => {
            client.request(Method::PATCH, &format!("/v1/workspaces/{workspace}/endpoints/{id}"), Some(body)).await?;
        }
        PlannedStep::Create { workspace, body, .. } => {
            let path = format!("/v1/workspaces/{workspace}/endpoints");
            let mut created = client.request(Method::POST, &path, Some(body)).await?;
            // The output often ends up in a log, and whoever has the file knows the secret.
            if let Some(secret) = created.get_mut("secret").filter(|_| body.get("secret").is_some()) {
                secret.take();
            }
            return Ok(Some(created));
        }
    }
    Ok(None)
}

/// The end of the line about a new endpoint.
fn details(created: &Value) -> String {
    let text = |name: &str| created[name].as_str().unwrap_or_default();
    let unverified = match text("verification_error") {
        "" => String::new(),
        error => format!(" (disabled until its URL is verified: {error})"),
    };
    let secret = created["secret"].as_str().map(|secret| format!(" secret {secret}")).unwrap_or_default();
    format!(" id {}{secret}{unverified}", text("id"))
}

/// A step for programs.
fn json_line(step: &PlannedStep, created: Option<&Value>, dry_run: bool) -> Value {
    let of_new = |name: &str| created.map(|created| created[name].clone());
    let mut line = match step {
        PlannedStep::Set { workspace, changes, is_new, .. } => {
            json!({"action": "set_workspace", "workspace": workspace, "changes": changes, "created": is_new})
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

#[cfg(test)]
mod tests {
    use recadero_api::endpoints::EndpointView;
    use recadero_api::endpoints::create::Create;
    use utoipa::PartialSchema;

    use super::*;

    const EXAMPLE: &str = include_str!("endpoints/example.yaml");

    fn fields_of<T: PartialSchema>() -> Vec<String> {
        json!(T::schema())["properties"].as_object().expect("fields").keys().cloned().collect()
    }

    /// The mistake of an endpoint with this further field, or an empty text.
    fn mistake_with(field: &str) -> String {
        let text = format!("workspaces: [{{id: a, endpoints: [{{url: u, events: [], {field}}}]}}]");
        let file = Document::parse(&text).and_then(|document| File::read(&document));
        file.err().map(|mistake| mistake.sentence).unwrap_or_default()
    }

    #[test]
    fn a_file_may_have_the_fields_of_requests_and_responses_and_no_others() {
        for name in [fields_of::<Create>(), fields_of::<EndpointView>()].concat() {
            assert!(!mistake_with(&format!("{name}: 1")).contains("unknown field"), "{name}");
        }
        assert_eq!(mistake_with("lost: {events: 3}"), "");
        assert_eq!(mistake_with("lane: 1"), "unknown field; did you mean lanes?");
        for misplaced in ["entitled: true", "rate: {events: 1, lost: 1}"] {
            assert!(mistake_with(misplaced).starts_with("unknown field"), "{misplaced}");
        }
    }

    #[test]
    fn the_example_has_every_field() {
        let file: File = Document::parse(EXAMPLE).and_then(|file| file.read()).expect("a valid file");
        // Fields with their default values are left out or empty.
        let Value::Object(workspace) = serde_json::to_value(&file.workspaces[0]).expect("JSON") else { panic!() };
        let Value::Object(endpoint) = workspace["endpoints"][0].clone() else { panic!() };
        assert_eq!(workspace.len(), 9, "add new fields to the example");
        let mut missing = fields_of::<Create>();
        missing.retain(|name| !endpoint.contains_key(name));
        // The example has the default `format`, which its batches need. Its last line names the others.
        assert_eq!(missing, ["ed25519_key", "format", "ignore_plan", "older_secrets"], "add new fields to the example");
        for (name, value) in workspace.iter().chain(&endpoint) {
            let is_default = value.is_null() || *value == "" || *value == (name == "keep_payloads");
            assert!(!is_default, "{name} has no example");
        }
    }
}
