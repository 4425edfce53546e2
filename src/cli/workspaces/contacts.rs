//! `recadero contacts`: erases the data of a contact.
//!
//! The person is named only in the question. A script's output often ends in a log, which no erasure reaches.

use anyhow::{Context, bail};
use recadero_core::ids::{EventId, WorkspaceId};
use reqwest::StatusCode;
use serde_json::Value;

use crate::cli::client::{Api, Client, Record, Refusal, path_segment, with_query, workspace_path};
use crate::cli::events::event_id;
use crate::cli::output::{self, text};
use crate::input::flags::{self, Trimmed};

/// The numbers of a receipt, which add up over the requests of an erasure.
const COUNTS: [&str; 5] = ["waiting_events", "payloads", "dropped_events", "attempts", "archived_events"];

/// The most requests of one erasure. Each takes up to 1,000 steps.
const REQUESTS_MAX: usize = 1_000;

const EXAMPLES: &str = "\
Examples:
  recadero contacts erase --workspace acme 42                           Erase the contact with the id 42
  recadero events list --workspace acme --contact-contains 'Ana Tan'    Find an event of a person
  recadero contacts erase --workspace acme --event evt-1                Erase the contact of that event";

/// Erase the data of a contact
///
/// These commands call the API, and need the scope endpoints:write.
#[derive(clap::Args, Clone)]
#[command(after_long_help = EXAMPLES)]
pub struct Options {
    #[command(subcommand)]
    command: Command,
}

#[derive(clap::Subcommand, Clone)]
enum Command {
    Erase(Erase),
}

/// Erase what a workspace's endpoints and the archive store about a contact
///
/// It says who the contact is, and asks. Waiting events of the contact are not sent. This cannot be undone.
///
/// It prints how much it has erased. The status is 0 even if nothing matched, which `matched` in the JSON tells. If it
/// fails, you can run it again.
#[derive(clap::Args, Clone)]
struct Erase {
    /// Workspace of the contact
    #[arg(long, value_name = "ID", value_parser = Trimmed(flags::workspace))]
    workspace: WorkspaceId,
    /// Id with which the contact's events were published
    #[arg(required_unless_present = "event", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    contact: Option<String>,
    /// Erase the contact of this event; requires the scope payloads:read
    #[arg(long, value_name = "ID", value_parser = event_id, conflicts_with = "contact")]
    event: Option<EventId>,
    /// Do not ask
    ///
    /// Without a terminal to ask on, the command otherwise changes nothing, and exits with the status 2.
    #[arg(short, long)]
    yes: bool,
    /// Print the receipt as one line of JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    api: Api,
}

pub fn run(options: Options) -> anyhow::Result<()> {
    match options.command {
        Command::Erase(options) => crate::cli::block_on(erase(options)),
    }
}

async fn erase(options: Erase) -> anyhow::Result<()> {
    let client = options.api.client()?;
    let workspace = workspace_path(&options.workspace);
    let mut found = None;
    if let Some(event) = &options.event {
        found = Some(client.get(&format!("{workspace}/events/{}/contact", path_segment(event.as_str()))).await?);
    }
    let contact = options.contact.or_else(|| Some(found.as_ref()?.text("reference"))).context("no contact")?;
    let path = format!("{workspace}/contacts/{}", path_segment(&contact));
    if options.yes && found.as_ref().is_some_and(|found| found.value("has_other_id") == true) {
        bail!(
            "this event was published with another id than that of its person, so others' events may have it too; name the \
             contact's id, or leave out --yes"
        );
    }
    if !options.yes {
        output::require_terminal()?;
        if found.is_none() {
            found = look_up(&client, &path).await?;
        }
        let whom = options.event.map_or_else(|| format!("contact {contact}"), |id| format!("the contact of {id}"));
        ask(&options.workspace, &whom, found.as_ref())?;
    }
    let again =
        || format!("the erasure may be incomplete; run it again with the contact '{}'", output::printable(&contact));
    let receipt = erase_all(&client, &format!("{path}/data")).await.with_context(again)?;
    if receipt.value("matched") != true {
        client.warn_if_unknown(&options.workspace).await;
    }
    report(&receipt, options.json)
}

/// Returns `None` if the token may not read payloads.
async fn look_up(client: &Client, path: &str) -> anyhow::Result<Option<Record>> {
    match client.get(path).await {
        Err(error) if Refusal::has_status(&error, StatusCode::FORBIDDEN) => Ok(None),
        found => found.map(Some),
    }
}

fn ask(workspace: &WorkspaceId, whom: &str, found: Option<&Record>) -> anyhow::Result<()> {
    let found = found.map(Record::to_value).unwrap_or_default();
    let person = &found["person"];
    eprint!("{}", output::fields(["name", "phone", "email", "id"].map(|name| (name, text(&person[name])))));
    if found["has_events"] == false {
        eprintln!(
            "warning: no event has this id; to find a name or a number, run `recadero events list --contact-contains`"
        );
    } else if found["has_other_id"] == true {
        eprintln!("warning: these events were published with another id than that of their person, who may have more");
    } else if person.is_null() {
        eprintln!(
            "warning: no person is known for this id; if it is that of an order, the person may have more events"
        );
    }
    let whom = output::printable(person["name"].as_str().unwrap_or(whom));
    output::confirm(&format!("Erase the data of {whom} in {workspace}? This cannot be undone."))
}

/// Repeats the request until the erasure is complete, and returns one receipt for all.
async fn erase_all(client: &Client, path: &str) -> anyhow::Result<Record> {
    let mut total = client.delete(path).await?;
    for _ in 0..REQUESTS_MAX {
        let Value::String(cursor) = total.value("next_cursor") else { return Ok(total) };
        let later = client.delete(&with_query(path, &[("cursor", Some(cursor))])).await?;
        total = joined(total, &later);
    }
    bail!("it has not ended after {REQUESTS_MAX} requests")
}

fn joined(mut total: Record, later: &Record) -> Record {
    for (name, value) in later.to_value().as_object().into_iter().flatten() {
        if COUNTS.contains(&name.as_str()) {
            let sum = total.value(name).as_u64().unwrap_or(0) + value.as_u64().unwrap_or(0);
            total = total.with_value(name, &sum.into());
        } else if name != "started_at" {
            total = total.with_value(name, value);
        }
    }
    total
}

fn report(receipt: &Record, json: bool) -> anyhow::Result<()> {
    if receipt.has("note") {
        eprintln!("warning: {}", output::printable(&receipt.text("note")));
    } else if receipt.value("archive_uncounted") == true {
        eprintln!("warning: the archive may have had more events than were counted; they are erased too");
    }
    if receipt.value("archive_erased") == true {
        eprintln!(
            "warning: the workspace's whole archived history was erased, because too many erasures waited for it"
        );
    }
    if json {
        return output::print(&output::json_lines([receipt]));
    }
    let result = match receipt.value("matched").as_bool() {
        Some(true) => "erased",
        Some(false) => "nothing matched",
        None => "nothing counted",
    };
    let field = |name| text(&receipt.value(name));
    output::print(&output::fields([
        ("result", result.to_owned()),
        ("waiting events", field("waiting_events")),
        ("payloads", field("payloads")),
        ("dropped events", field("dropped_events")),
        ("attempts", field("attempts")),
        ("archived events", field("archived_events")),
        ("out of the archive by", field("archive_deadline")),
    ]))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_receipts_of_an_erasure_add_up() {
        let first = json!({"started_at": "1", "ended_at": "2", "payloads": 2, "archived_events": 7,
            "archive_uncounted": true, "matched": null, "next_cursor": "c"});
        let later = json!({"started_at": "3", "ended_at": "4", "payloads": 3, "matched": true, "next_cursor": null});
        let [first, later] = [first, later].map(|receipt| Record::parse(receipt.to_string().as_bytes()).unwrap());
        let expected = json!({"started_at": "1", "ended_at": "4", "payloads": 5, "archived_events": 7,
            "archive_uncounted": true, "matched": true, "next_cursor": null});
        assert_eq!(joined(first, &later).to_value(), expected);
    }
}
