//! Compares what the front ends say about one endpoint's events with its receiver's record.
//!
//! The test of an installation's life includes this module too, so it uses nothing else of this test. Only the service
//! knows which events still wait. That claim is read once, and every other statement has to agree with it.

#[path = "checks/api.rs"]
mod api;
#[path = "checks/commands.rs"]
mod commands;
#[path = "checks/console.rs"]
mod console;
#[path = "checks/report.rs"]
pub mod report;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::SystemTime;

use serde_json::Value;

pub const HELD_IS_NOT_DROPPED: &str = "no attempt of a held event says that it was dropped";
pub const AUTOMATIC_TRY: &str = "an automatic try is called one";

/// The ways in which people ask the service.
pub trait FrontEnds {
    /// The status and body of a route of the API, or of a page of the console.
    async fn read(&self, path: &str) -> (u16, String);

    /// What a command prints.
    async fn output(&self, arguments: &[&str]) -> String;

    fn now(&self) -> SystemTime;

    /// The text that a warning about an endpoint would have now, if the test can ask for one.
    async fn mail(&self, _workspace: &str, _endpoint: &str) -> Option<String> {
        None
    }

    /// `None` for a 404.
    async fn found(&self, path: &str) -> Option<String> {
        let (status, body) = self.read(path).await;
        assert!(matches!(status, 200 | 404), "{path}: {status} {body}");
        (status == 200).then_some(body)
    }

    /// Null for a 404.
    async fn json(&self, path: &str) -> Value {
        self.found(path).await.map_or(Value::Null, |body| serde_json::from_str(&body).unwrap())
    }

    /// The rows of all pages of a list.
    async fn rows(&self, path: &str) -> Vec<Value> {
        let mut rows = Vec::new();
        let mut cursor = String::new();
        loop {
            let mut page = self.json(&format!("{path}?limit=70&cursor={cursor}")).await;
            rows.append(page["data"].as_array_mut().unwrap());
            match page["next_cursor"].as_str() {
                Some(next) => next.clone_into(&mut cursor),
                None => return rows,
            }
        }
    }
}

/// A request, as its receiver has recorded it.
#[derive(Clone, Debug)]
pub struct Received {
    pub id: String,
    pub sequence: u64,
    pub attempt: u64,
    /// What the receiver answered.
    pub status: u16,
    pub path: String,
    /// Whether it had the header `x-setting`.
    pub has_own_header: bool,
    /// Whether the endpoint was disabled at that moment, if the test knows.
    pub was_disabled: Option<bool>,
}

/// What happened at an endpoint.
#[derive(Clone, Default)]
pub struct Truth {
    pub workspace: String,
    pub endpoint: String,
    pub published: Vec<String>,
    pub erased: BTreeSet<String>,
    pub requests: Vec<Received>,
    /// Whether it has always held an event after its last attempt.
    pub holds: bool,
    pub has_archive: bool,
    /// The events of which a fault may have destroyed records. They may be unknown, but nothing false may be said of them.
    pub forgotten: BTreeSet<String>,
}

impl Truth {
    /// The endpoint's path in the API, followed by `rest`.
    pub fn route(&self, rest: &str) -> String {
        format!("/v1/workspaces/{}/endpoints/{}{rest}", self.workspace, self.endpoint)
    }

    /// The same in the console.
    pub fn page(&self, rest: &str) -> String {
        self.route(rest).replacen("/v1", "/console", 1)
    }

    /// The highest number under which the receiver has accepted an event.
    pub fn accepted_as(&self, id: &str) -> Option<u64> {
        self.requests_of(id).filter(|request| request.status == 200).map(|request| request.sequence).max()
    }

    fn requests_of(&self, id: &str) -> impl DoubleEndedIterator<Item = &Received> {
        self.requests.iter().filter(move |request| request.id == id)
    }

    fn must_be_known(&self, id: &str) -> bool {
        self.has_archive && !self.forgotten.contains(id) && !self.erased.contains(id)
    }
}

/// The promises that were tested, and the first breach of each.
#[derive(Default)]
pub struct Findings {
    pub tested: BTreeSet<&'static str>,
    pub broken: BTreeMap<&'static str, String>,
}

impl Findings {
    pub fn expect(&mut self, promise: &'static str, is_kept: bool, evidence: impl FnOnce() -> String) {
        self.tested.insert(promise);
        if !is_kept {
            self.broken.entry(promise).or_insert_with(evidence);
        }
    }
}

impl fmt::Display for Findings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.broken.iter().try_for_each(|(promise, evidence)| writeln!(f, "  broken: {promise}\n    {evidence}"))
    }
}

/// Checks the lists of an endpoint, and the pages of the events in `sample`. Nothing may be sent meanwhile.
pub async fn compare(site: &impl FrontEnds, truth: &Truth, sample: &[String], runs_commands: bool) -> Findings {
    let endpoint = site.json(&truth.route("")).await;
    let sequence = site.rows(&truth.route("/sequence")).await;
    let dropped = site.rows(&truth.route("/dropped")).await;
    let mut comparison = Comparison { site, truth, endpoint, sequence, dropped, findings: Findings::default() };
    comparison.api(sample).await;
    comparison.console(sample).await;
    if runs_commands {
        comparison.commands(&sample[0]).await;
    }
    report::compare(site, &truth.workspace, &truth.endpoint, runs_commands, &mut comparison.findings).await;
    comparison.findings
}

struct Comparison<'a, F> {
    site: &'a F,
    truth: &'a Truth,
    endpoint: Value,
    sequence: Vec<Value>,
    dropped: Vec<Value>,
    findings: Findings,
}

impl<F> Comparison<'_, F> {
    fn waits(&self, id: &str) -> bool {
        self.sequence.iter().any(|entry| entry["event_id"] == id && entry["state"] == "waiting")
    }

    /// Checks an event's state, in the words of the API.
    fn expect_state(&mut self, promise: &'static str, id: &str, state: &str) {
        let truth = self.truth;
        let is_accepted = truth.accepted_as(id).is_some();
        // Without an archive, the record of a delivery can be deleted before that of a copy.
        let is_remembered = truth.must_be_known(id)
            || self.sequence.iter().any(|entry| entry["event_id"] == id && entry["state"] == "delivered");
        let has_later_copy =
            self.sequence.iter().any(|it| id_of(it) == id && Some(number_of(it)) > truth.accepted_as(id));
        let may_be_undelivered = !is_accepted || has_later_copy && !is_remembered;
        let is_true = match state {
            "delivered" => is_accepted,
            "waiting" => may_be_undelivered && self.waits(id),
            // The dropped list says which of its events are copies. The mere record of a drop does not.
            "dropped" if is_accepted && self.dropped.iter().any(|row| id_of(row) == id) => false,
            "dropped" => may_be_undelivered && !self.waits(id),
            "skipped" => may_be_undelivered && truth.erased.contains(id),
            "unknown" => !truth.must_be_known(id) && (!self.waits(id) || truth.erased.contains(id)),
            _ => false,
        };
        self.expect_of(promise, id, is_true, state);
    }

    /// Records a statement about an event, with all that is known of it.
    fn expect_of(&mut self, promise: &'static str, id: &str, is_true: bool, said: impl fmt::Display) {
        self.findings.expect(promise, is_true, || {
            let requests =
                self.truth.requests_of(id).map(|it| format!("#{}/{}: {}", it.sequence, it.attempt, it.status));
            let entries = self.sequence.iter().filter(|entry| id_of(entry) == id);
            let entries = entries.map(|it| format!("#{} {} {}", it["sequence"], it["state"], it["reason"]));
            format!(
                "{id}: said `{said}`; received [{}]; sequence [{}]; erased: {}",
                Vec::from_iter(requests).join(", "),
                Vec::from_iter(entries).join(", "),
                self.truth.erased.contains(id)
            )
        });
    }
}

pub fn id_of(row: &Value) -> &str {
    row["event_id"].as_str().unwrap()
}

pub fn number_of(row: &Value) -> u64 {
    row["sequence"].as_u64().unwrap()
}

/// Each part of a text that stands between two marks.
pub fn between<'a>(text: &'a str, start: &'a str, end: &'a str) -> impl Iterator<Item = &'a str> {
    text.split(start).skip(1).filter_map(move |rest| Some(rest.split_once(end)?.0))
}

/// The words of a piece of HTML that may begin within a tag.
pub fn words(html: &str) -> String {
    let texts = html.split('<').map(|part| part.split_once('>').map_or(part, |(_, text)| text));
    Vec::from_iter(texts.flat_map(str::split_whitespace)).join(" ")
}

/// The number of lost events that an e-mail or a page gives.
pub fn lost_in(text: &str) -> Option<u64> {
    let labels = ["No longer stored: ", "Lost from the queue: "];
    labels.iter().find_map(|label| between(text, label, " event").next()?.parse().ok())
}
