//! `recadero endpoints show`: what support needs to know about one endpoint.

use reqwest::StatusCode;
use serde_json::Value;

use super::{Target, list, replay};
use crate::cli::client::{Record, Refusal};
use crate::cli::output::{self, text};

/// The number of attempts that are shown.
const ATTEMPTS_SHOWN: usize = 10;

/// Show an endpoint with its last attempts
#[derive(clap::Args, Clone)]
pub struct Options {
    #[command(flatten)]
    target: Target,
}

pub async fn run(Options { target }: Options) -> anyhow::Result<()> {
    let (client, path) = (target.api.client()?, target.path());
    let endpoint = client.get(&path).await?.with("workspace", target.workspace.as_str());
    if target.json {
        return output::print(&output::json_lines([&endpoint]));
    }
    let replay = match client.get(&format!("{path}/replay")).await {
        Ok(replay) => replay::describe(&replay),
        Err(error) if Refusal::has_status(&error, StatusCode::NOT_FOUND) => String::new(),
        Err(error) => return Err(error),
    };
    output::print(&describe(&endpoint, replay))?;
    let page = client.page(&format!("{path}/attempts?limit={ATTEMPTS_SHOWN}")).await?;
    let attempts: Vec<_> = page.records.iter().map(Record::to_value).collect();
    match attempts.is_empty() {
        true => output::print("\nno attempts\n"),
        false => output::print(&format!("\n{}", output::attempts(&attempts))),
    }
}

fn describe(endpoint: &Record, replay: String) -> String {
    let events = |summary: Value| match summary["oldest_at"].as_str() {
        Some(oldest) => format!("{} since {oldest}", summary["events"]),
        None => text(&summary["events"]),
    };
    let map = |name: &str| endpoint.raw(name).filter(|json| *json != "{}").unwrap_or_default().to_owned();
    let report = endpoint.value("report");
    let explanation = &report["explanation"];
    output::fields([
        ("id", endpoint.text("id")),
        ("external id", endpoint.text("external_id")),
        ("url", endpoint.text("url")),
        ("description", endpoint.text("description")),
        ("metadata", map("metadata")),
        ("events", text(&endpoint.value("events"))),
        ("conditions", map("conditions")),
        ("lanes", text(&endpoint.value("lanes"))),
        ("status", list::status(endpoint)),
        ("disabled at", text(&endpoint.value("disabled")["at"])),
        ("state", list::state(endpoint)),
        ("next step", text(&report["next_step"])),
        ("health", output::first_of(&endpoint.value("health"), "detail", "state")),
        ("what happened", text(&explanation["what"])),
        ("likely cause", text(&explanation["cause"])),
        ("caused by", text(&report["caused_by"])),
        ("what to do", text(&explanation["action"])),
        ("waiting", events(endpoint.value("backlog"))),
        ("dropped", events(endpoint.value("dropped"))),
        ("lost", lost(&endpoint.value("lost"))),
        ("swallowed", swallowed(&report["swallowed"])),
        ("last replay", replay),
    ])
}

fn lost(lost: &Value) -> String {
    if lost.is_null() {
        return String::new();
    }
    let copies = if lost["includes_copies"] == true {
        format!(", including resent copies ({})", lost["copies"])
    } else {
        String::new()
    };
    format!("{} since {}{copies}; {}", lost["events"], text(&lost["since"]), text(&lost["detail"]))
}

fn swallowed(period: &Value) -> String {
    if period.is_null() {
        return String::new();
    }
    format!(
        "a bot filter answered events from {} to {}; a replay resends them",
        text(&period["since"]),
        text(&period["until"])
    )
}
