//! `recadero events recall` and `recadero recalls`: withdraws events, lists the recalls, and undoes one.

mod deliveries;

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::bail;
use futures_util::{StreamExt, stream};
use recadero_core::ids::WorkspaceId;
use recadero_core::process::clock::rfc3339;
use reqwest::Method;
use serde_json::json;

use self::deliveries::Deliveries;
use crate::cli::client::{Api, Client, Record, Refusal, encoded, endpoint_path};
use crate::cli::output::{self, count, printable, text};
use crate::cli::progress::Progress;
use crate::input::flags::{self, Trimmed};

/// The time in which every process learns that a recall is undone.
const TAKES_EFFECT_WITHIN: Duration = Duration::from_secs(2);

/// The number of endpoints to which events are resent at the same time.
const ENDPOINTS_AT_ONCE: usize = 8;

/// Why a replay that has begun counts fewer events than its endpoint has skipped.
const NOT_FOUND: &str = "the payload is not kept, another recall applies, or the period is too long to count; \
                         the endpoint's replay shows what it sends";

const EXAMPLES: &str = "\
Examples:
  recadero events recall --type contact.updated --since 20m --all-workspaces --dry-run   See who got which
  recadero events recall --type contact.updated --since 20m --all-workspaces             Withdraw the others";

/// Withdraw the events of a type and a period that have not been sent
///
/// From two seconds on, none of them is sent, even after an endpoint is enabled or they are resent. Other events keep their
/// order. With an archive, the command then counts the events that the recall covers.
///
/// Publish corrected events afterwards, with new ids. `recadero recalls` lists and undoes recalls. This needs an admin token.
#[derive(clap::Args, Clone)]
#[command(after_long_help = EXAMPLES)]
pub struct Recall {
    /// Events of these types, comma-separated
    #[arg(long = "type", visible_alias = "event-type", value_name = "LIST", value_delimiter = ',', required = true)]
    event_types: Vec<String>,
    /// Events that Recadero has received since then: a time such as 2026-01-31T08:00:00Z, or 2h for two hours ago
    #[arg(long, value_name = "TIME", value_parser = flags::time)]
    since: u64,
    /// Events that it has received before then; defaults to now, and can be up to 24 hours ahead
    #[arg(long, value_name = "TIME", value_parser = flags::time)]
    until: Option<u64>,
    /// Events of this workspace
    #[arg(long, value_name = "ID", value_parser = Trimmed(flags::workspace), required_unless_present = "all_workspaces")]
    workspace: Option<WorkspaceId>,
    /// Events of every workspace
    #[arg(long, conflicts_with = "workspace")]
    all_workspaces: bool,
    /// Only list the events, with their state at each endpoint; this needs an archive
    #[arg(long)]
    dry_run: bool,
    /// Print the recall as one line of JSON, or with --dry-run a line for each event and endpoint
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    api: Api,
}

/// List and undo what `recadero events recall` has withdrawn
#[derive(clap::Args, Clone)]
pub struct Options {
    #[command(subcommand)]
    command: Command,
}

#[derive(clap::Subcommand, Clone)]
enum Command {
    List(List),
    Undo(Undo),
}

/// List the recalls that apply, newest first
#[derive(clap::Args, Clone)]
struct List {
    /// Print one line of JSON for each recall
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    api: Api,
}

/// Undo a recall, and send what it has withdrawn
///
/// The events that still wait keep their place. A replay at each endpoint resends those that were skipped, after newer ones. That
/// needs an archive. If some cannot be resent, it says why, and the status is 1. It is safe to repeat, and needs an admin token.
#[derive(clap::Args, Clone)]
struct Undo {
    /// Id of the recall
    id: String,
    /// Print the recall as one line of JSON, with the number of events that are `resent`
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    api: Api,
}

pub fn run(options: Options) -> anyhow::Result<()> {
    match options.command {
        Command::List(options) => crate::cli::block_on(list(options)),
        Command::Undo(options) => crate::cli::block_on(undo(options)),
    }
}

pub async fn recall(options: Recall) -> anyhow::Result<()> {
    flags::check_period(Some(options.since), options.until)?;
    let client = options.api.client()?;
    let request = json!({
        "event_types": options.event_types.iter().map(|name| name.trim()).collect::<Vec<_>>(),
        "since": rfc3339(options.since),
        "until": options.until.map(rfc3339),
        "workspace": options.workspace,
        "all_workspaces": options.all_workspaces,
        "dry_run": options.dry_run,
    });
    let recall = client.post("/v1/recalls", &request).await?;
    let advice =
        "those that are received after the period are not withdrawn, so recall again when the queues are empty";
    match recall.value("waiting_in_rabbitmq").as_u64() {
        Some(0) => {}
        Some(waiting) => eprintln!("warning: {waiting} events of any type still wait in RabbitMQ; {advice}"),
        None => eprintln!("warning: events may still wait in RabbitMQ, because it or a router does not work; {advice}"),
    }
    if options.dry_run {
        let found = Deliveries::of(&client, &recall).await?;
        found.print(options.json)?;
        eprintln!("dry run: {}; nothing was withdrawn", found.totals());
        return found.require_complete();
    }
    output::print(&if options.json { output::json_lines([&recall]) } else { table(std::slice::from_ref(&recall)) })?;
    // A slip in the type or the period shows only in what the recall covers.
    match Deliveries::of(&client, &recall).await.and_then(|found| found.require_complete().map(|()| found)) {
        Ok(found) if found.all.is_empty() => {
            eprintln!("warning: the recall covers no event so far; check its type and period before you resume");
        }
        Ok(found) => eprintln!("the recall covers {}", found.totals()),
        Err(error) => {
            eprintln!("the recall applies, but its events were not counted: {}", printable(&error.to_string()))
        }
    }
    Ok(())
}

async fn list(options: List) -> anyhow::Result<()> {
    let recalls = options.api.client()?.page("/v1/recalls").await?.records;
    if options.json {
        return output::print(&output::json_lines(&recalls));
    }
    if recalls.is_empty() {
        eprintln!("no recalls");
        return Ok(());
    }
    output::print(&table(&recalls))
}

fn table(recalls: &[Record]) -> String {
    let row = |recall: &Record| {
        let workspace = recall.value("workspace").as_str().unwrap_or("(all)").to_owned();
        [recall.text("id"), text(&recall.value("event_types")), workspace, recall.text("since"), recall.text("until")]
    };
    output::table(["RECALL", "TYPES", "WORKSPACE", "SINCE", "UNTIL"], recalls.iter().map(row))
}

async fn undo(options: Undo) -> anyhow::Result<()> {
    let client = options.api.client()?;
    let path = format!("/v1/recalls/{}", encoded(options.id.trim()));
    let recall = Record::parse(&client.send(Method::DELETE, &path, None).await?)?;
    eprintln!("the recall is undone, and its waiting events are sent; looking for those that were skipped");
    tokio::time::sleep(TAKES_EFFECT_WITHIN).await;
    let found = Deliveries::of(&client, &recall).await?;
    let mut by_endpoint = BTreeMap::<_, usize>::new();
    for delivery in found.all.iter().filter(|delivery| delivery.reason.as_deref() == Some("recalled")) {
        *by_endpoint.entry((&delivery.workspace, &delivery.endpoint)).or_default() += 1;
    }
    let skipped: usize = by_endpoint.values().sum();
    let replay = async |((workspace, endpoint), events)| {
        let result = replay_skipped(&client, &recall, &endpoint_path(workspace, endpoint), events).await;
        (format!("{workspace} {endpoint}"), events, result)
    };
    let mut results = stream::iter(by_endpoint).map(replay).buffer_unordered(ENDPOINTS_AT_ONCE);
    let mut resent = 0;
    let progress = Progress::default();
    while let Some((endpoint, events, result)) = results.next().await {
        let (taken, cause) = match result {
            Ok(taken) => (taken, NOT_FOUND.to_owned()),
            Err(error) => (0, error.downcast::<Refusal>().map_or_else(|other| other.to_string(), |it| it.detail)),
        };
        resent += taken;
        if taken < events {
            eprintln!("{endpoint}: {}: {}", count(events - taken, "event"), printable(&cause));
        }
        progress.report(|| format!("replays have begun for {resent} of {skipped} events"));
    }
    drop(results);
    if options.json {
        output::print(&output::json_lines([&recall.with_value("resent", &resent.into())]))?;
    } else {
        output::print(&format!("replays resend {}, as soon as their endpoints take them\n", count(resent, "event")))?;
    }
    if resent < skipped {
        bail!("{} may not be resent, for the reasons above", count(skipped - resent, "event"));
    }
    found.require_complete()
}

/// Starts a replay of the events that an endpoint has skipped. Returns how many of them it takes.
async fn replay_skipped(client: &Client, recall: &Record, endpoint: &str, skipped: usize) -> anyhow::Result<usize> {
    let path = format!("{endpoint}/replay");
    let filter = json!({
        "state": "recalled",
        "event_types": recall.value("event_types"),
        "since": recall.value("since"),
        "until": recall.value("until"),
    });
    // Only a dry run says whether its number is an estimate.
    let counted = client.post(&path, &json!({"archive": true, "filter": filter, "dry_run": true})).await?;
    client.post(&path, &json!({"archive": true, "filter": filter})).await?;
    let matched = counted.value("matched").as_u64().unwrap_or_default() as usize;
    let is_estimate = counted.value("partial") == true && matched > 0;
    Ok(if is_estimate { skipped } else { skipped.min(matched) })
}
