//! Finds the events that a recall covers, with what became of each at its endpoints, in the event logs of the workspaces.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, bail};
use futures_util::{StreamExt, stream};
use recadero_core::ids::{EndpointId, WorkspaceId};
use reqwest::StatusCode;
use serde::Serialize;
use serde_json::Value;

use crate::cli::client::{Client, Record, Refusal, path_segment, with_query, workspace_path};
use crate::cli::output::{self, count, text};
use crate::cli::progress::Progress;

/// The number of workspaces that are read at the same time.
const WORKSPACES_AT_ONCE: usize = 8;

/// The largest page of an event log.
const PAGE_EVENTS: usize = 500;

/// An event at one endpoint.
#[derive(Serialize)]
pub struct Delivery {
    pub workspace: WorkspaceId,
    pub endpoint: EndpointId,
    event_id: String,
    received_at: String,
    state: Option<String>,
    pub reason: Option<String>,
    /// Events with the same time of receipt are in the order of these.
    sequence: u64,
}

impl Delivery {
    fn state(&self) -> &str {
        self.state.as_deref().unwrap_or("unknown")
    }
}

#[derive(Default)]
pub struct Deliveries {
    /// Those of each endpoint are in the order of their receipt.
    pub all: Vec<Delivery>,
    is_incomplete: bool,
}

impl Deliveries {
    pub async fn of(client: &Client, recall: &Record) -> anyhow::Result<Self> {
        let workspaces = match recall.value("workspace").as_str() {
            Some(workspace) => vec![workspace.to_owned()],
            None => client.workspace_ids().await?,
        };
        let read = |workspace: &String| Self::of_workspace(client, recall, WorkspaceId::trusted(workspace.as_str()));
        let mut parts = stream::iter(&workspaces).map(read).buffered(WORKSPACES_AT_ONCE).enumerate();
        let (mut found, progress) = (Self::default(), Progress::default());
        while let Some((done, part)) = parts.next().await {
            let part = match part {
                Err(error) if Refusal::has_status(&error, StatusCode::CONFLICT) => {
                    return Err(error).context("the events of a recall cannot be listed without an archive");
                }
                part => part?,
            };
            found.all.extend(part.all);
            found.is_incomplete |= part.is_incomplete;
            progress.report(|| format!("read {} of {} workspaces", done + 1, workspaces.len()));
        }
        Ok(found)
    }

    async fn of_workspace(client: &Client, recall: &Record, workspace: WorkspaceId) -> anyhow::Result<Self> {
        let log = format!("{}/events", workspace_path(&workspace));
        let mut found = Self::default();
        for event_type in recall.value("event_types").as_array().into_iter().flatten() {
            let mut cursor = None;
            loop {
                let parameters = [
                    ("event_type", Some(text(event_type))),
                    ("since", Some(recall.text("since"))),
                    ("until", Some(recall.text("until"))),
                    ("limit", Some(PAGE_EVENTS.to_string())),
                    ("cursor", cursor),
                ];
                let page = client.page(&with_query(&log, &parameters)).await?;
                found.is_incomplete |= page.is_incomplete();
                for mut event in page.records {
                    if event.value("has_more_deliveries") == true {
                        event = client.get(&format!("{log}/{}", path_segment(&event.text("event_id")))).await?;
                    }
                    found.add(&workspace, &event);
                }
                cursor = page.next_cursor;
                if cursor.is_none() {
                    break;
                }
            }
        }
        found.all.sort_by_cached_key(|it| (it.endpoint.clone(), it.received_at.clone(), it.sequence));
        Ok(found)
    }

    fn add(&mut self, workspace: &WorkspaceId, event: &Record) {
        let optional = |value: &Value| value.as_str().map(str::to_owned);
        for delivery in event.value("deliveries").as_array().into_iter().flatten() {
            self.all.push(Delivery {
                workspace: workspace.clone(),
                endpoint: EndpointId::trusted(text(&delivery["endpoint"])),
                event_id: event.text("event_id"),
                received_at: event.text("received_at"),
                state: optional(&delivery["state"]),
                reason: optional(&delivery["reason"]),
                sequence: delivery["sequence"].as_u64().unwrap_or_default(),
            });
        }
    }

    /// Prints a line for each.
    pub fn print(&self, json: bool) -> anyhow::Result<()> {
        if json {
            for delivery in &self.all {
                output::print(&output::json_lines([&Record::parse(&serde_json::to_vec(delivery)?)?]))?;
            }
        } else if !self.all.is_empty() {
            let row = |it: &Delivery| {
                [
                    it.workspace.to_string(),
                    it.endpoint.to_string(),
                    it.event_id.clone(),
                    it.received_at.clone(),
                    it.state().to_owned(),
                ]
            };
            let headings = ["WORKSPACE", "ENDPOINT", "EVENT", "RECEIVED", "STATE"];
            output::print(&output::table(headings, self.all.iter().map(row)))?;
        }
        Ok(())
    }

    /// How many there are, in how many workspaces, and in each state. An event counts once for each endpoint.
    pub fn totals(&self) -> String {
        let mut by_state = BTreeMap::<_, usize>::new();
        for delivery in &self.all {
            *by_state.entry(delivery.state()).or_default() += 1;
        }
        let totals: String = by_state.iter().map(|(state, events)| format!(", {events} {state}")).collect();
        let workspaces = self.all.iter().map(|delivery| &delivery.workspace).collect::<BTreeSet<_>>().len();
        format!("{} in {}{totals}", count(self.all.len(), "event"), count(workspaces, "workspace"))
    }

    /// Fails if some events could not be read.
    pub fn require_complete(&self) -> anyhow::Result<()> {
        if self.is_incomplete {
            bail!("events may be missing, because the archive has gaps in this period or cannot be read");
        }
        Ok(())
    }
}
