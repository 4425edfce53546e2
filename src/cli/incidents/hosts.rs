//! `recadero hosts`: finds the hosts whose endpoints fail, and recovers the endpoints of one after its outage.

use std::time::Duration;

use anyhow::{Context, bail};
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::parsing::host::{HOST_RULE, HostPattern};
use recadero_core::process::clock::rfc3339;
use reqwest::{Method, StatusCode};
use serde_json::json;

use crate::cli::client::{Api, Client, Page, Record, Refusal, encoded, endpoint_path};
use crate::cli::output::{self, count, printable, text};
use crate::cli::progress::Progress;
use crate::input::flags;

/// The pause between two looks of `--wait` at the endpoints.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

const INCOMPLETE: &str = "some endpoints could not be read and were left out; `recadero doctor` looks for the cause";

const EXAMPLES: &str = "\
Examples:
  recadero hosts list                                     Find the host that was down
  recadero hosts recover hooks.example.com --since 2h     Send what its customers have missed
  recadero hosts recover '*.example.com' --since 2h       The same if each customer has a name of their own";

/// Find a host that many customers share, and recover them after its outage
#[derive(clap::Args, Clone)]
#[command(after_long_help = EXAMPLES)]
pub struct Options {
    #[command(subcommand)]
    command: Command,
}

#[derive(clap::Subcommand, Clone)]
enum Command {
    List(List),
    Recover(Recover),
}

/// List the hosts with endpoints that were disabled automatically, fail or have dropped events
///
/// Those with the most such endpoints come first. This needs an admin token or a staff token.
#[derive(clap::Args, Clone)]
struct List {
    /// Print one line of JSON for each host
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    api: Api,
}

/// Enable the endpoints of a host, and send what they have dropped
///
/// Run it when the host works again. It enables the endpoints that were disabled automatically, and restores their events in
/// order. Other dropped events are replayed, and arrive after newer ones. Owners are told that the outage is over. For 24 hours, a
/// 429 of the host uses no attempt and no error quota.
///
/// Endpoints that a person or a 410 has disabled stay disabled. If an endpoint cannot be recovered, the status is 1. The command is safe to
/// repeat, and needs an admin token.
#[derive(clap::Args, Clone)]
struct Recover {
    /// The host, or all below a domain: *.example.com; without a port, it stands for every port
    #[arg(value_parser = host)]
    host: HostPattern,
    /// When the outage began, or earlier: a time such as 2026-01-31T08:00:00Z, or 2h for two hours ago
    #[arg(long, value_name = "TIME", value_parser = flags::time)]
    since: u64,
    /// Only list the endpoints
    #[arg(long, conflicts_with = "wait")]
    dry_run: bool,
    /// Show the progress until the events are delivered; without it, they are delivered in the background
    #[arg(long)]
    wait: bool,
    /// Print one line of JSON for each endpoint
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    api: Api,
}

fn host(text: &str) -> Result<HostPattern, &'static str> {
    HostPattern::parse(text.trim()).ok_or(HOST_RULE)
}

pub fn run(options: Options) -> anyhow::Result<()> {
    match options.command {
        Command::List(options) => crate::cli::block_on(list(options)),
        Command::Recover(options) => crate::cli::block_on(recover(options)),
    }
}

async fn list(options: List) -> anyhow::Result<()> {
    let page = options.api.client()?.page("/v1/hosts").await?;
    if options.json {
        output::print(&output::json_lines(&page.records))?;
    } else if page.records.is_empty() {
        eprintln!("no host has failures");
    } else {
        let fields = ["host", "disabled", "failing", "dropping", "waiting_events", "dropped_events", "busy_until"];
        let headings = ["HOST", "DISABLED", "FAILING", "DROPPING", "WAITING EVENTS", "DROPPED EVENTS", "BUSY UNTIL"];
        output::print(&table(headings, fields, &page.records))?;
    }
    if page.is_incomplete() {
        bail!(INCOMPLETE);
    }
    Ok(())
}

fn table<const N: usize>(headings: [&str; N], fields: [&str; N], records: &[Record]) -> String {
    output::table(headings, records.iter().map(|record| fields.map(|name| text(&record.value(name)))))
}

async fn recover(options: Recover) -> anyhow::Result<()> {
    let client = options.api.client()?;
    let path = format!("/v1/hosts/{}/recover", encoded(&options.host.to_string()));
    let mut endpoints = Vec::new();
    let mut is_incomplete = false;
    let mut cursor = None;
    let progress = Progress::default();
    loop {
        let request = json!({"since": rfc3339(options.since), "dry_run": options.dry_run, "cursor": cursor});
        let response = match client.send(Method::POST, &path, Some(&request)).await {
            Err(error) if cursor.is_some() => {
                return Err(
                    error.context(format!("stopped after {}; run the command again for the rest", summary(&endpoints)))
                );
            }
            response => response?,
        };
        let page = Page::parse(&response)?;
        is_incomplete |= page.is_incomplete();
        endpoints.extend(page.records);
        cursor = page.next_cursor;
        if cursor.is_none() {
            break;
        }
        progress.report(|| format!("{} so far", summary(&endpoints)));
    }
    report(&endpoints, &options)?;
    if options.wait {
        wait(&client, &endpoints).await.context("the recovery continues in the service")?;
    }
    let failed = endpoints.iter().filter(|endpoint| endpoint.raw("error").is_some()).count();
    if failed > 0 {
        bail!("{} could not be recovered in full; run the command again for the rest", count(failed, "endpoint"));
    }
    if is_incomplete {
        bail!(INCOMPLETE);
    }
    Ok(())
}

fn report(endpoints: &[Record], options: &Recover) -> anyhow::Result<()> {
    if endpoints.is_empty() {
        let host = printable(&options.host.to_string());
        eprintln!(
            "no endpoint of {host} has anything to recover since then; `recadero hosts list` shows those that fail"
        );
        return Ok(());
    }
    if options.json {
        output::print(&output::json_lines(endpoints))?;
    } else {
        let fields = ["workspace", "endpoint", "enabled", "restored", "replayed", "left", "disabled_at", "error"];
        output::print(&table(
            ["WORKSPACE", "ENDPOINT", "ENABLED", "RESTORED", "REPLAYED", "LEFT", "DISABLED SINCE", "ERROR"],
            fields,
            endpoints,
        ))?;
    }
    eprintln!("{}{}", summary(endpoints), if options.dry_run { " (dry run)" } else { "" });
    if let disabled @ 1.. = endpoints.iter().filter(|endpoint| stays_disabled(endpoint)).count() {
        eprintln!(
            "note: endpoints that stay disabled: {disabled}; give an earlier --since only if the outage began earlier"
        );
    }
    if let left @ 1.. = total(endpoints, "left") {
        eprintln!(
            "warning: dropped events that are not sent: {left}; an earlier --since includes those that were received before it"
        );
    }
    Ok(())
}

fn summary(endpoints: &[Record]) -> String {
    let enabled = endpoints.iter().filter(|endpoint| endpoint.value("enabled") == true).count();
    let (restored, replayed) = (total(endpoints, "restored"), total(endpoints, "replayed"));
    format!(
        "{}: {enabled} enabled, {restored} events restored, {replayed} replayed",
        count(endpoints.len(), "endpoint")
    )
}

fn stays_disabled(endpoint: &Record) -> bool {
    endpoint.raw("disabled_at").is_some()
}

fn total(endpoints: &[Record], field: &str) -> u64 {
    endpoints.iter().filter_map(|endpoint| endpoint.value(field).as_u64()).sum()
}

/// Follows each endpoint until it has caught up once. Fails if one has failed again.
async fn wait(client: &Client, endpoints: &[Record]) -> anyhow::Result<()> {
    let mut unfinished: Vec<_> = endpoints.iter().filter(|endpoint| !stays_disabled(endpoint)).collect();
    let mut failing = 0;
    while !unfinished.is_empty() {
        tokio::time::sleep(POLL_INTERVAL).await;
        let mut events = 0;
        for recovered in std::mem::take(&mut unfinished) {
            match rest(client, recovered).await {
                Ok(Rest::Events(waiting)) => {
                    events += waiting;
                    unfinished.push(recovered);
                }
                Ok(Rest::Failing) => failing += 1,
                Err(error) if !Refusal::has_status(&error, StatusCode::NOT_FOUND) => return Err(error),
                Ok(Rest::Nothing) | Err(_) => {}
            }
        }
        eprintln!("{events} events wait at {} of {}", unfinished.len(), count(endpoints.len(), "endpoint"));
    }
    if failing > 0 {
        bail!("{} failed again; see `recadero hosts list`", count(failing, "endpoint"));
    }
    Ok(())
}

/// What is left of an endpoint's recovery.
enum Rest {
    Nothing,
    Events(u64),
    /// It is not enabled, or has dropped its last event.
    Failing,
}

async fn rest(client: &Client, recovered: &Record) -> anyhow::Result<Rest> {
    let workspace = WorkspaceId::trusted(recovered.text("workspace"));
    let path = endpoint_path(&workspace, &EndpointId::trusted(recovered.text("endpoint")));
    // The replay comes first, because its events move into the backlog.
    let mut not_queued = None;
    if recovered.value("replayed") != 0 {
        let replay = client.get(&format!("{path}/replay")).await?;
        if replay.text("state") == "running" {
            let [matched, resent] = ["matched", "resent"].map(|name| replay.value(name).as_u64().unwrap_or_default());
            not_queued = Some(matched.saturating_sub(resent));
        }
    }
    let endpoint = client.get(&path).await?;
    let waiting = endpoint.value("backlog")["events"].as_u64().unwrap_or_default();
    Ok(if endpoint.text("status") != "enabled" {
        Rest::Failing
    } else if waiting > 0 || not_queued.is_some() {
        Rest::Events(waiting + not_queued.unwrap_or_default())
    } else if endpoint.value("report")["state"] == "failing" {
        Rest::Failing
    } else {
        Rest::Nothing
    })
}
