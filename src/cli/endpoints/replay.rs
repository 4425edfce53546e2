//! `recadero endpoints replay`: starts, follows or cancels the replay of an endpoint.

use std::time::Duration;

use anyhow::bail;
use recadero_core::process::clock::rfc3339;
use serde_json::{Value, json};

use super::Target;
use crate::cli::client::{Client, Record};
use crate::cli::output;
use crate::cli::progress::Progress;
use crate::input::flags;

/// How often `--wait` asks for the progress.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// The fields that count the events which are not delivered, each with its words.
const OTHER_COUNTS: [(&str, &str); 4] =
    [("waiting", "waiting"), ("failed", "failed"), ("unsent", "not sent"), ("unknown", "without a recorded result")];

const EXAMPLES: &str = "\
Examples:
  recadero endpoints replay --workspace acme ep_… --state dropped --dry-run   Count the dropped events
  recadero endpoints replay --workspace acme ep_… --since 24h                 Send the last day again";

/// Send events to an endpoint again
///
/// The events come from the archive when the period needs it. Without a filter, these are all events of the endpoint that are
/// still kept. The replay continues in the service, and `recadero endpoints show` has its progress.
#[derive(clap::Args, Clone)]
#[command(after_long_help = EXAMPLES)]
pub struct Options {
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    selection: Selection,
    /// Only count the events
    #[arg(long, conflicts_with = "wait")]
    dry_run: bool,
    /// Show the progress until all events are delivered or have failed
    #[arg(long)]
    wait: bool,
    /// Cancel the running replay instead, and withdraw its copies that wait
    #[arg(long, conflicts_with_all = ["Selection", "dry_run", "wait"])]
    cancel: bool,
}

#[derive(clap::Args, Clone)]
struct Selection {
    /// Events received since then: a time such as 2026-01-31T08:00:00Z, yesterday, or 2h for two hours ago
    #[arg(long, value_name = "TIME", value_parser = flags::time, required_if_eq("archive", "true"))]
    since: Option<u64>,
    /// Events received before then
    #[arg(long, value_name = "TIME", value_parser = flags::time)]
    until: Option<u64>,
    /// Events of these types, comma-separated
    #[arg(long = "type", visible_alias = "event-type", value_name = "LIST", value_delimiter = ',')]
    event_types: Vec<String>,
    /// Events of this contact
    #[arg(long, visible_alias = "contact", value_name = "ID")]
    contact_id: Option<String>,
    /// Events in this state
    #[arg(long, value_parser = ["dropped", "delivered"])]
    state: Option<String>,
    /// Events that were dropped for this reason, such as retries
    #[arg(long)]
    reason: Option<String>,
    /// Leave out the events that somebody has skipped or discarded by hand
    #[arg(long)]
    exclude_discarded: bool,
    /// Take only the archive, which requires --since; with --archive=false, take only the dropped list and the latest payloads
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    archive: Option<bool>,
    /// Send the archived events that the endpoint would get today, and did not get then; requires --since
    #[arg(long, requires = "since")]
    missed: bool,
}

impl Selection {
    /// Whether it asks for the delivered events of a period, of which a replay without the archive has only the latest.
    fn may_lack_deliveries(&self) -> bool {
        self.since.is_some() && self.reason.is_none() && self.state.as_deref() != Some("dropped")
    }
}

pub async fn run(options: Options) -> anyhow::Result<()> {
    flags::check_period(options.selection.since, options.selection.until)?;
    let client = options.target.api.client()?;
    let path = format!("{}/replay", options.target.path());
    let mut replay = match options.cancel {
        true => client.post(&format!("{path}/cancel"), &json!({})).await?,
        false => client.post(&path, &request(&options.selection, options.dry_run)).await?,
    };
    // A token that may replay need not be able to read the endpoint.
    if replay.text("state") == "running"
        && let Ok(endpoint) = client.get(&options.target.path()).await
        && endpoint.text("status") != "enabled"
    {
        eprintln!("warning: the endpoint is {}, so the replay waits until it is enabled", endpoint.text("status"));
    }
    let advice = advice(&replay, &options.selection);
    if options.wait {
        replay = wait(&client, &path, replay).await?;
    }
    output::warn_of_gaps(&replay);
    output::print(&if options.target.json { output::json_lines([&replay]) } else { describe(&replay) + "\n" })?;
    if let Some(advice) = advice {
        eprintln!("note: {advice}");
    } else if options.selection.may_lack_deliveries() && replay.value("archive") != true && !options.target.json {
        eprintln!("note: of the delivered events, this has only the latest; older ones need an archive");
    }
    if options.wait && replay.text("state") == "cancelled" {
        bail!("the replay was cancelled");
    }
    Ok(())
}

/// The state of a replay in a few words.
pub fn describe(replay: &Record) -> String {
    let matched = replay.value("matched");
    match replay.text("state").as_str() {
        "" if replay.value("partial") == true => {
            format!("about {matched} to resend (dry run; a partial count, so shorten the period for an exact one)")
        }
        "" => format!("{matched} to resend (dry run)"),
        state => {
            let mut text = format!("{state}, {} of {matched} delivered", replay.value("delivered"));
            for (field, name) in OTHER_COUNTS {
                if let Some(count @ 1..) = replay.value(field).as_u64() {
                    text = format!("{text}, {count} {name}");
                }
            }
            text
        }
    }
}

/// What to type, if the service says that the archive reaches further back, or not far enough.
fn advice(replay: &Record, selection: &Selection) -> Option<String> {
    replay.raw("archive_since")?;
    let since = replay.text("archive_since");
    let until = match (selection.until, flags::time(&since)) {
        (Some(until_ms), Ok(since_ms)) if until_ms < since_ms => rfc3339(until_ms),
        _ => since.clone(),
    };
    if selection.archive != Some(false) {
        let older = replay.raw("older_matched")?;
        return Some(format!(
            "the archive lacks the oldest events ({older}); to send them, replay with --archive=false --until {until}"
        ));
    }
    let fact = match replay.raw("archive_matched") {
        Some(matched) => format!("the archive has more of these events ({matched})"),
        None => "this has only the latest events, and the archive may have more".to_owned(),
    };
    Some(format!("{fact}; to send all, leave out --archive=false"))
}

fn request(selection: &Selection, dry_run: bool) -> Value {
    let filter = json!({
        "since": selection.since.map(rfc3339),
        "until": selection.until.map(rfc3339),
        "event_types": (!selection.event_types.is_empty()).then_some(&selection.event_types),
        "contact_id": selection.contact_id,
        "state": selection.state,
        "reason": selection.reason,
        "exclude_discarded": selection.exclude_discarded,
    });
    let mut request = json!({"filter": filter, "missed": selection.missed, "dry_run": dry_run});
    if let Some(archive) = selection.archive {
        request["archive"] = archive.into();
    }
    request
}

async fn wait(client: &Client, path: &str, mut replay: Record) -> anyhow::Result<Record> {
    let (id, progress) = (replay.text("id"), Progress::default());
    while replay.text("state") == "running" {
        progress.report(|| describe(&replay));
        tokio::time::sleep(POLL_INTERVAL).await;
        replay = client.get(path).await?;
        if replay.text("id") != id {
            bail!("the replay has ended, and somebody has started another one");
        }
    }
    Ok(replay)
}
