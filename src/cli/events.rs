//! `recadero events`: finds the events of a workspace, and resends or skips one.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::bail;
use futures_util::{StreamExt, TryStreamExt, stream};
use recadero_core::ids::{EndpointId, EventId, WorkspaceId};
use recadero_core::parsing::search_term::{SearchTerm, TERM_CHARS_MAX};
use recadero_core::process::clock::rfc3339;
use reqwest::StatusCode;
use serde_json::{Value, json};

use super::client::{Api, Client, PAGE_SIZE, Record, Refusal, endpoint_path, path_segment, with_query, workspace_path};
use super::incidents::recalls;
use super::output::{self, count, text};
use super::progress::Progress;
use crate::input::flags::{self, Trimmed};

/// The number of endpoints that are read at the same time.
const ENDPOINTS_AT_ONCE: usize = 4;

const EXAMPLES: &str = "\
Examples:
  recadero events list --workspace acme --contains 1234 --since 24h     Find the events about an order
  recadero events list --workspace acme --contact-contains 'Ana Tan'    Find the events of a person
  recadero events show --workspace acme evt-1                           See who got one, and its payload
  recadero events resend --workspace acme evt-1 --endpoint ep_…         Send it to one endpoint again
  recadero events skip --workspace acme evt-1 --endpoint ep_…           Let the events behind it pass";

/// Find the events of a workspace, resend or skip one, or recall many
///
/// These commands call the API, and work within the scopes of the token. If the service says that a list is incomplete,
/// the status is 1.
///
/// A time is RFC 3339, a day, `today`, `yesterday`, `now`, or an age such as `2h`. A day stands for its beginning in
/// UTC, so `--since yesterday --until today` is one whole day.
#[derive(clap::Args, Clone)]
#[command(after_long_help = EXAMPLES)]
pub struct Options {
    #[command(subcommand)]
    command: Command,
}

#[derive(clap::Subcommand, Clone)]
enum Command {
    List(List),
    /// Show an event, and what became of it at each endpoint
    ///
    /// The payload needs the scope payloads:read. With --endpoint, it shows the attempts there, which needs that scope and
    /// no archive.
    ///
    /// The JSON adds the endpoint's current `url` and `endpoint_status` to each delivery. They are null if unknown.
    Show(Target),
    /// Send an event again, to all endpoints that it was routed to
    ///
    /// With --endpoint, only that one gets it, which needs no archive.
    ///
    /// The event can have been delivered, dropped or skipped. The status is 1 if it cannot be resent to one of the
    /// endpoints.
    Resend(Target),
    /// Drop an event that keeps failing, so that the events behind it can be sent
    ///
    /// It is skipped at every endpoint where it is held or waits for a retry, and can be resent later. With --endpoint, it is
    /// skipped only there, which needs no archive.
    ///
    /// The reason of the drop is `discarded`. A disabled endpoint stays disabled. The status is 1 if the event is not
    /// waiting, or cannot be skipped at one of its endpoints.
    Skip(Target),
    Recall(recalls::Recall),
}

/// List the events of a workspace, newest first
///
/// The service must have an archive.
#[derive(clap::Args, Clone)]
struct List {
    /// Workspace of the events
    #[arg(long, value_name = "ID", value_parser = Trimmed(flags::workspace))]
    workspace: WorkspaceId,
    /// Only events of this type
    #[arg(long = "type", visible_alias = "event-type", value_name = "TYPE")]
    event_type: Option<String>,
    /// Only events of this contact
    #[arg(long, visible_alias = "contact", value_name = "ID")]
    contact_id: Option<String>,
    /// Only events with these whole words in a value of their payload, ignoring case; requires the scope payloads:read
    #[arg(long, value_name = "TEXT", value_parser = search_term, allow_negative_numbers = true)]
    contains: Option<String>,
    /// Only events whose contact has this name, phone number or e-mail address, however it is written; requires the scope payloads:read
    #[arg(long, value_name = "TEXT", value_parser = search_term)]
    contact_contains: Option<String>,
    /// Only events received since then: a time such as 2026-01-31T08:00:00Z, yesterday, or 2h for two hours ago
    #[arg(long, value_name = "TIME", value_parser = flags::time)]
    since: Option<u64>,
    /// Only events received before then
    #[arg(long, value_name = "TIME", value_parser = flags::time)]
    until: Option<u64>,
    /// Maximum number of events
    #[arg(long, default_value = "50", value_parser = Trimmed(clap::value_parser!(u32).range(1..)))]
    limit: u32,
    /// Print one line of JSON for each event
    #[arg(long)]
    json: bool,
    /// Add the payloads to the JSON; requires the scope payloads:read
    #[arg(long, requires = "json")]
    payloads: bool,
    #[command(flatten)]
    api: Api,
}

/// The options of a command for one event.
#[derive(clap::Args, Clone)]
struct Target {
    /// Workspace of the event
    #[arg(long, value_name = "ID", value_parser = Trimmed(flags::workspace))]
    workspace: WorkspaceId,
    /// Id of the event
    #[arg(value_parser = event_id)]
    event: EventId,
    /// Only at this endpoint
    #[arg(long, value_name = "ID", value_parser = Trimmed(flags::endpoint))]
    endpoint: Option<EndpointId>,
    /// Print the API's responses as lines of JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    api: Api,
}

#[derive(Default)]
struct EndpointFacts {
    url: String,
    status: String,
}

impl Target {
    /// The path of the event at an endpoint, or in the log of its workspace.
    fn path(&self, endpoint: Option<&EndpointId>) -> String {
        let owner = endpoint.map_or_else(|| workspace_path(&self.workspace), |id| endpoint_path(&self.workspace, id));
        let id = self.event.as_str();
        format!("{owner}/events/{}", path_segment(id))
    }

    /// Reads today's URL and status of an endpoint. They are empty if the token may not read it.
    async fn endpoint_facts(&self, client: &Client, id: &EndpointId) -> anyhow::Result<EndpointFacts> {
        match client.get(&endpoint_path(&self.workspace, id)).await {
            Ok(endpoint) => Ok(EndpointFacts { url: endpoint.text("url"), status: endpoint.text("status") }),
            Err(error) if Refusal::has_status(&error, StatusCode::NOT_FOUND) => {
                Ok(EndpointFacts { url: String::new(), status: "deleted".to_owned() })
            }
            Err(error) if Refusal::has_status(&error, StatusCode::FORBIDDEN) => Ok(EndpointFacts::default()),
            Err(error) => Err(error),
        }
    }

    /// The endpoint that was named, or else those of the event's deliveries that fulfil a condition.
    async fn endpoints(&self, client: &Client, is_wanted: fn(&Value) -> bool) -> anyhow::Result<BTreeSet<EndpointId>> {
        if let Some(endpoint) = &self.endpoint {
            return Ok(BTreeSet::from([endpoint.clone()]));
        }
        let wanted = deliveries(&self.logged(client).await?).into_iter().filter(is_wanted);
        Ok(wanted.map(|delivery| EndpointId::trusted(text(&delivery["endpoint"]))).collect())
    }

    /// Reads the event from the log of its workspace.
    async fn logged(&self, client: &Client) -> anyhow::Result<Record> {
        client.get(&self.path(None)).await.map_err(|error| match Refusal::has_status(&error, StatusCode::CONFLICT) {
            true => error.context("without an archive, name the endpoint with --endpoint"),
            false => error,
        })
    }
}

pub fn event_id(text: &str) -> Result<EventId, &'static str> {
    EventId::parse(text.trim()).ok_or("expected 1 to 128 visible ASCII characters")
}

fn search_term(text: &str) -> Result<String, String> {
    SearchTerm::new(text).map(|_| text.to_owned()).ok_or(format!("expected 1 to {TERM_CHARS_MAX} characters"))
}

pub fn run(options: Options) -> anyhow::Result<()> {
    match options.command {
        Command::List(options) => super::block_on(list(&options)),
        Command::Show(target) => super::block_on(show(&target)),
        Command::Resend(target) => super::block_on(resend(&target)),
        Command::Skip(target) => super::block_on(skip(&target)),
        Command::Recall(options) => super::block_on(recalls::recall(options)),
    }
}

async fn list(options: &List) -> anyhow::Result<()> {
    flags::check_period(options.since, options.until)?;
    let (client, progress) = (options.api.client()?, Progress::default());
    let path = format!("{}/events", workspace_path(&options.workspace));
    let (mut rows, mut cursor) = (Vec::new(), None);
    let (mut left, mut is_incomplete) = (options.limit as usize, false);
    // A page can be empty although older events match.
    let last = loop {
        let parameters = [
            ("limit", Some(left.min(PAGE_SIZE).to_string())),
            ("cursor", cursor),
            ("event_type", options.event_type.clone()),
            ("contact_id", options.contact_id.clone()),
            ("contains", options.contains.clone()),
            ("contact_contains", options.contact_contains.clone()),
            ("since", options.since.map(rfc3339)),
            ("until", options.until.map(rfc3339)),
            ("payloads", options.payloads.then(|| "true".to_owned())),
        ];
        let page = client.page(&with_query(&path, &parameters)).await?;
        match options.json {
            true => output::print(&output::json_lines(&page.records))?,
            false => rows.extend(page.records.iter().map(row)),
        }
        output::warn_of_gaps(&page.rest);
        is_incomplete |= page.is_incomplete();
        left = left.saturating_sub(page.records.len());
        if left == 0 || page.next_cursor.is_none() {
            break page;
        }
        progress.report(|| format!("searching; {} so far", count(options.limit as usize - left, "event")));
        cursor = page.next_cursor;
    };
    if !rows.is_empty() {
        output::print(&output::table(["RECEIVED", "ID", "TYPE", "DELIVERIES"], rows))?;
    }
    if last.next_cursor.is_some() {
        eprintln!("there may be older events; raise --limit, or use --until");
    } else if left == options.limit as usize {
        eprintln!("no events; the log reaches back to {}", last.rest.text("kept_since"));
        client.warn_if_unknown(&options.workspace).await;
    }
    if last.rest.has("note") {
        eprintln!("note: {}", last.rest.text("note"));
    }
    if is_incomplete {
        bail!("the list may lack events, because the archive cannot be read or has a gap");
    }
    Ok(())
}

fn row(event: &Record) -> [String; 4] {
    let mut states = BTreeMap::<String, usize>::new();
    for delivery in deliveries(event) {
        *states.entry(state(&delivery)).or_default() += 1;
    }
    let mut parts: Vec<_> = states.iter().map(|(state, number)| format!("{number} {state}")).collect();
    if event.value("incomplete") == true {
        parts.push("incomplete".to_owned());
    } else if parts.is_empty() {
        parts.push(UNWANTED.to_owned());
    }
    if event.value("has_more_deliveries") == true {
        parts.push("and more".to_owned());
    }
    [event.text("received_at"), event.text("event_id"), event.text("event_type"), parts.join(", ")]
}

const UNWANTED: &str = "no endpoint wanted it";

fn deliveries(event: &Record) -> Vec<Value> {
    event.value("deliveries").as_array().cloned().unwrap_or_default()
}

fn state(delivery: &Value) -> String {
    delivery["state"].as_str().unwrap_or("unknown").to_owned()
}

async fn show(target: &Target) -> anyhow::Result<()> {
    let client = target.api.client()?;
    let event = match &target.endpoint {
        Some(endpoint) => client.get(&target.path(Some(endpoint))).await?,
        None => target.logged(&client).await?,
    };
    if event.value("incomplete") == true {
        eprintln!(
            "warning: the archive has a gap or a part that cannot be read, so deliveries and attempts may be missing"
        );
    }
    if target.json {
        let event = if target.endpoint.is_some() { event } else { with_endpoint_facts(target, &client, event).await };
        return output::print(&output::json_lines([&event]));
    }
    let mut head = output::fields([
        ("id", event.text("event_id")),
        ("type", event.text("event_type")),
        ("received", event.text("received_at")),
    ]);
    let history = match &target.endpoint {
        Some(endpoint) => {
            let EndpointFacts { url, status } = target.endpoint_facts(&client, endpoint).await?;
            head.push('\n');
            head += &output::fields([
                ("state", state(&event.to_value())),
                ("reason", event.text("reason")),
                ("current url", url),
                ("endpoint status", status),
            ]);
            output::attempts(event.value("attempts").as_array().map_or(&[], Vec::as_slice))
        }
        None => table_of_deliveries(target, &client, &event).await?,
    };
    let payload = match event.raw("payload") {
        Some(payload) => output::printable(payload),
        None if event.has("payload") => "the payload is not kept".to_owned(),
        None => "the payload needs the scope payloads:read".to_owned(),
    };
    output::print(&format!("{head}\n{history}\n{payload}\n"))
}

/// Adds the URL and the status of its endpoint to each delivery. What cannot be read is null.
async fn with_endpoint_facts(target: &Target, client: &Client, event: Record) -> Record {
    let extend = async |mut delivery: Value| {
        let endpoint = EndpointId::trusted(text(&delivery["endpoint"]));
        let facts = target.endpoint_facts(client, &endpoint).await.unwrap_or_else(|error| {
            eprintln!("warning: the URL and the status of {endpoint} are missing: {error}");
            EndpointFacts::default()
        });
        for (name, fact) in [("url", facts.url), ("endpoint_status", facts.status)] {
            delivery[name] = if fact.is_empty() { Value::Null } else { Value::String(fact) };
        }
        delivery
    };
    let extended: Vec<_> = stream::iter(deliveries(&event)).map(extend).buffered(ENDPOINTS_AT_ONCE).collect().await;
    event.with_value("deliveries", &Value::Array(extended))
}

async fn table_of_deliveries(target: &Target, client: &Client, event: &Record) -> anyhow::Result<String> {
    let row = async |delivery: Value| {
        let [endpoint, sequence, reason, at] =
            ["endpoint", "sequence", "reason", "at"].map(|name| text(&delivery[name]));
        let facts = target.endpoint_facts(client, &EndpointId::trusted(endpoint.as_str())).await?;
        anyhow::Ok([endpoint, sequence, state(&delivery), reason, at, facts.status, facts.url])
    };
    let rows: Vec<_> = stream::iter(deliveries(event)).map(row).buffered(ENDPOINTS_AT_ONCE).try_collect().await?;
    if rows.is_empty() && event.value("incomplete") != true {
        return Ok(format!("{UNWANTED}\n"));
    }
    Ok(output::table(["ENDPOINT", "SEQUENCE", "STATE", "REASON", "AT", "ENDPOINT STATUS", "CURRENT URL"], rows))
}

async fn resend(target: &Target) -> anyhow::Result<()> {
    let client = target.api.client()?;
    let endpoints = target.endpoints(&client, |_| true).await?;
    if endpoints.is_empty() {
        bail!("this event was routed to no endpoint; `recadero endpoints replay --missed` sends such events");
    }
    post_to_each(target, &client, &endpoints, "resend", "resent").await
}

async fn skip(target: &Target) -> anyhow::Result<()> {
    let client = target.api.client()?;
    let endpoints = target.endpoints(&client, |delivery| delivery["state"] == "waiting").await?;
    if endpoints.is_empty() {
        bail!("the event is not waiting at any endpoint; to skip a resent copy of a delivered event, use --endpoint");
    }
    post_to_each(target, &client, &endpoints, "skip", "skipped").await
}

/// Posts an action for the event at each endpoint, and prints `done` for it. A refusal does not stop the others.
async fn post_to_each(
    target: &Target,
    client: &Client,
    endpoints: &BTreeSet<EndpointId>,
    action: &str,
    done: &str,
) -> anyhow::Result<()> {
    let mut failed = 0;
    for endpoint in endpoints {
        match client.post(&format!("{}/{action}", target.path(Some(endpoint))), &json!({})).await {
            Ok(response) if target.json => {
                output::print(&output::json_lines([&response.with("endpoint", endpoint.as_str())]))?
            }
            Ok(_) => output::print(&format!("{endpoint}: {done}\n"))?,
            Err(error) if endpoints.len() == 1 => return Err(error),
            Err(error) => {
                failed += 1;
                eprintln!("{endpoint}: {error}");
                continue;
            }
        }
        if target.endpoint_facts(client, endpoint).await.is_ok_and(|facts| facts.status == "disabled") {
            eprintln!(
                "note: the endpoint is disabled; to send its events, run `recadero endpoints enable --workspace '{}' {endpoint}`",
                target.workspace
            );
        }
    }
    if failed > 0 {
        bail!(
            "the event was not {done} at {failed} of {} endpoints; to try one again, use --endpoint",
            endpoints.len()
        );
    }
    Ok(())
}
