//! The archive with real processes. `tests/api/archive.rs` has its routes and pages.
//!
//! `tests/run --all archive` publishes a million events to 1,000 workspaces, on a folder and on SeaweedFS. Meanwhile,
//! it kills the writer three times, and stops the storage for 15 s. The export must have each event and each attempt
//! exactly once, and so must the API for a sample. That part also uses MinIO and Garage. All three servers come from
//! conda-forge.

mod commands;
mod costs;
mod damage;
mod event_log;
mod identity;
mod ledger;
pub mod on_virtual_time;
mod privacy;
mod spill;

use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::faults::installation::metric;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::{TIMEOUT, recadero, until};
use crate::service::{Endpoint, Service};

/// A service whose archive is in a folder, and whose Redis keeps next to no history.
struct Archived {
    service: Service,
    folder: TempDir,
    variables: Vec<(String, String)>,
}

impl Archived {
    async fn start(more: &[(&str, &str)]) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let url = format!("file://{}/the%20archive", folder.path().display());
        let own = [
            ("RECADERO_ARCHIVE_URL", url.as_str()),
            ("RECADERO_ARCHIVE_INTERVAL", "1s"),
            ("RECADERO_PARTITIONS", "4"),
            ("RECADERO_LOG_ATTEMPTS", "1"),
            ("RECADERO_LOG_EVENTS", "0"),
            ("RECADERO_LOG_PAYLOADS", "0"),
        ];
        let variables = [&own[..], more].concat();
        let service = Service::start(&variables).await;
        let mut variables: Vec<_> =
            variables.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect();
        variables.push(("RECADERO_REDIS_URL".to_owned(), service.redis.url()));
        Self { service, folder, variables }
    }

    fn root(&self) -> PathBuf {
        self.folder.path().join("the archive")
    }

    fn variables<'a>(&'a self, more: &[(&'a str, &'a str)]) -> Vec<(&'a str, &'a str)> {
        self.variables.iter().map(|(name, value)| (name.as_str(), value.as_str())).chain(more.iter().copied()).collect()
    }

    /// Runs a command with the variables of the service, and these.
    async fn run(&self, arguments: &[&str], more: &[(&str, &str)]) -> (i32, String) {
        recadero::run(arguments, &self.variables(more)).await
    }

    async fn export(&self, arguments: &[&str]) -> Vec<Value> {
        let (status, output) = self.run(&[&["archive", "export"], arguments].concat(), &[]).await;
        assert_eq!(status, 0, "{output}");
        lines(&output).collect()
    }

    /// Delivers and archives these events at a new endpoint.
    async fn with_events(&self, workspace: &str, receiver: &Receiver, count: usize) -> Endpoint {
        let endpoint = self.service.connect(workspace, &receiver.url()).await;
        self.deliver(&endpoint, receiver, 0..count).await;
        self.until_archived(&endpoint).await;
        endpoint
    }

    async fn deliver(&self, endpoint: &Endpoint, receiver: &Receiver, numbers: std::ops::Range<usize>) {
        let requests = receiver.count() + numbers.len();
        self.publish(&endpoint.workspace, numbers).await;
        receiver.wait_for(requests, TIMEOUT).await;
        self.service.until_idle(endpoint).await;
    }

    async fn until_metric(&self, name: &str, value: f64) {
        until(&format!("{name} is {value}"), TIMEOUT, async || metric(&self.service.process, name, "").await == value)
            .await;
    }

    /// Waits until the storage has taken nothing for so long that journals are cut.
    async fn until_stalled(&self) {
        let value = async |name| metric(&self.service.process, name, "").await;
        // A cut can take all old records, and the lag then begins again.
        let has_stalled =
            async || value("archive_lag_seconds").await > 43.0 || value("archive_lost_records_total").await > 0.0;
        until("the storage has stalled", TIMEOUT, has_stalled).await;
    }

    /// Replays all of the archive, and returns the replay when it is done.
    async fn replay(&self, endpoint: &Endpoint) -> Value {
        let request = json!({"archive": true, "filter": {"since": "2020-01-01"}});
        let mut replay = self.service.call_endpoint(endpoint, "POST", "/replay", request).await;
        until("the replay is done", TIMEOUT, async || {
            replay = self.service.call_endpoint(endpoint, "GET", "/replay", Value::Null).await;
            replay["state"] == "done"
        })
        .await;
        replay
    }

    /// Publishes events with these numbers. Each is of one of three contacts.
    async fn publish(&self, workspace: &str, numbers: std::ops::Range<usize>) {
        let body = |number| json!({"contact": {"id": number % 3}, "text": format!("words of contact {}", number % 3)});
        let events: Vec<_> = numbers.map(|number| (format!("e{number}"), format!("{:#}", body(number)))).collect();
        let events = events.iter().map(|(id, body)| ("message.sent", workspace, id.as_str(), body.as_bytes()));
        self.service.publisher.events(events).await;
    }

    /// Waits until nothing waits for the endpoint or for the archive.
    async fn until_archived(&self, endpoint: &Endpoint) {
        self.service.until_idle(endpoint).await;
        until("the journals are empty", TIMEOUT, async || {
            self.service.redis.cli(&["KEYS", "*:journal"]).await == redis::Value::Array(Vec::new())
        })
        .await;
    }
}

/// The records in the output of an export.
fn lines(output: &str) -> impl Iterator<Item = Value> {
    output.lines().filter(|line| line.starts_with('{')).map(|line| serde_json::from_str(line).expect(line))
}

/// The contents of all files with blocks below a folder.
fn files(folder: &Path) -> Vec<Vec<u8>> {
    let paths = folder.read_dir().unwrap().map(|entry| entry.unwrap().path());
    paths
        .filter(|path| !path.ends_with("identity.json"))
        .flat_map(|path| if path.is_dir() { files(&path) } else { std::fs::read(path).into_iter().collect() })
        .collect()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_replay_survives_a_crash_and_each_event_has_its_original_number() {
    const EVENTS: usize = 1_500;
    let mut it = Archived::start(&[("RECADERO_TIMEOUT", "1s"), ("RECADERO_BACKLOG_MAX_EVENTS", "1600")]).await;
    let receiver = Receiver::ok().await;
    let endpoint = it.service.connect("w", &receiver.url()).await;
    it.publish("w", 0..EVENTS).await;
    receiver.wait_for(EVENTS, TIMEOUT).await;
    it.until_archived(&endpoint).await;

    let request = json!({"archive": true, "filter": {"since": "2020-01-01T00:00:00Z"}});
    assert_eq!(it.service.call_endpoint(&endpoint, "POST", "/replay", request).await["matched"], EVENTS);
    receiver.wait_for(EVENTS + 100, TIMEOUT).await;
    it.service.process.restart().await;
    let is_done = async || it.service.call_endpoint(&endpoint, "GET", "/replay", Value::Null).await["state"] == "done";
    until("the replay is done", TIMEOUT, is_done).await;
    it.service.until_idle(&endpoint).await;

    let requests = receiver.requests();
    assert!(requests[..EVENTS].iter().all(|request| request.header("x-webhook-original-sequence").is_none()));
    let mut resent: Vec<_> = requests[EVENTS..].iter().collect();
    // The crash can repeat a request, which then has the same number.
    resent.dedup_by_key(|request| request.header("x-webhook-sequence"));
    assert_eq!(resent.len(), EVENTS);
    for (first, again) in requests.iter().zip(resent) {
        assert_eq!(again.header("x-webhook-original-sequence"), first.header("x-webhook-sequence"));
        assert_eq!((&again.body, again.header("webhook-id")), (&first.body, first.header("webhook-id")));
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_batch_has_the_original_number_of_each_resent_event() {
    let it = Archived::start(&[]).await;
    let receiver = Receiver::ok().await;
    let endpoint = it.service.connect_with("w", json!({"url": receiver.url(), "events": ["*"], "batch": {}})).await;
    let members =
        || Vec::from_iter(receiver.requests().iter().flat_map(|it| it.json()["events"].as_array().unwrap().clone()));
    it.publish("w", 0..20).await;
    until("all have arrived", TIMEOUT, async || members().len() == 20).await;
    it.until_archived(&endpoint).await;
    assert_eq!(it.export(&[]).await.iter().filter(|line| line["kind"] == "attempt").count(), 20);
    it.service
        .call_endpoint(&endpoint, "POST", "/replay", json!({"archive": true, "filter": {"since": "2020-01-01"}}))
        .await;
    until("all have arrived again", TIMEOUT, async || members().len() == 40).await;
    for (first, again) in members().iter().zip(&members()[20..]) {
        assert_eq!((first.get("original_sequence"), &again["original_sequence"]), (None, &first["sequence"]));
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn without_its_storage_all_is_delivered_and_the_gap_is_counted_and_shown() {
    let it = Archived::start(&[("RECADERO_ARCHIVE_BUFFER_BYTES", "16KiB")]).await;
    // A file in the place of the folder stops even a process that may write anywhere.
    std::fs::write(it.root(), "").unwrap();
    let receiver = Receiver::start(|_| Response::ok()).await;
    let endpoint = it.service.connect("w", &receiver.url()).await;
    it.publish("w", 0..150).await;
    it.until_metric("archive_holds_intake", 1.0).await;
    it.publish("w", 150..300).await;
    it.until_stalled().await;
    receiver.wait_for(300, TIMEOUT).await;
    it.service.until_idle(&endpoint).await;
    let process = &it.service.process;
    until("the journal is within its limit", TIMEOUT, async || {
        (1.0..=16_384.0).contains(&metric(process, "archive_waiting_bytes", "").await)
            && metric(process, "archive_lost_records_total", "").await > 0.0
            && metric(process, "archive_errors_total", "write").await > 0.0
    })
    .await;
    until("the gap is logged", TIMEOUT, async || process.log().contains("the archive has a gap")).await;

    std::fs::remove_file(it.root()).unwrap();
    it.until_archived(&endpoint).await;
    let (gaps, records): (Vec<_>, Vec<_>) = it.export(&[]).await.into_iter().partition(|line| line["kind"] == "gap");
    let lost: u64 = gaps.iter().map(|gap| gap["records"].as_u64().unwrap()).sum();
    assert_eq!(lost + records.len() as u64, 600, "each record is stored or counted");
    assert_eq!(metric(process, "archive_lost_records_total", "").await, lost as f64);
    let page = it.service.call_endpoint(&endpoint, "GET", "/attempts", Value::Null).await;
    assert_eq!(page["reach"]["archive"]["gap"]["until"], gaps.last().unwrap()["until"]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn events_wait_in_rabbitmq_for_a_writer_that_is_behind_and_no_record_is_lost() {
    let it = Archived::start(&[("RECADERO_ARCHIVE_BUFFER_BYTES", "16KiB")]).await;
    std::fs::write(it.root(), "").unwrap();
    let receiver = Receiver::ok().await;
    let endpoint = it.service.connect("w", &receiver.url()).await;
    it.publish("w", 0..300).await;
    it.until_metric("archive_holds_intake", 1.0).await;
    it.publish("w", 300..3_000).await;
    tokio::time::sleep(std::time::Duration::from_secs(3)).await;
    assert!(receiver.count() <= 300, "{} have arrived", receiver.count());

    std::fs::remove_file(it.root()).unwrap();
    receiver.wait_for(3_000, TIMEOUT).await;
    it.until_archived(&endpoint).await;
    it.until_metric("archive_holds_intake", 0.0).await;
    let lines = it.export(&[]).await;
    let count = |kind: &str| lines.iter().filter(|line| line["kind"] == kind).count();
    assert_eq!((count("event"), count("attempt"), count("gap")), (3_000, 3_000, 0));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_process_without_the_option_leaves_no_hole() {
    let it = Archived::start(&[("RECADERO_ROLES", "api,deliverer"), ("RECADERO_DECLARE", "true")]).await;
    let router = it.service.start_another(&[("RECADERO_ROLES", "router"), ("RECADERO_PARTITIONS", "4")]).await;
    let receiver = Receiver::ok().await;
    let endpoint = it.service.connect("w", &receiver.url()).await;
    it.publish("w", 0..5).await;
    receiver.wait_for(5, TIMEOUT).await;
    it.until_archived(&endpoint).await;
    assert_eq!(it.export(&[]).await.iter().filter(|line| line["kind"] == "event").count(), 5);
    assert!(router.log().contains("give all the same RECADERO_ARCHIVE_URL"), "{}", router.log());
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_workspace_that_floods_the_buffer_loses_records_and_its_replay_names_the_gap() {
    let it = Archived::start(&[("RECADERO_ARCHIVE_BUFFER_BYTES", "32KiB"), ("RECADERO_PARTITIONS", "1")]).await;
    std::fs::write(it.root(), "").unwrap();
    let receiver = Receiver::ok().await;
    let (quiet, flooding) =
        (it.service.connect("quiet", &receiver.url()).await, it.service.connect("w", &receiver.url()).await);
    for round in 0..4 {
        it.deliver(&quiet, &receiver, 5 * round..5 * round + 5).await;
        it.until_stalled().await;
        it.deliver(&flooding, &receiver, 100 * round..100 * round + 100).await;
    }
    let has_lost = async || metric(&it.service.process, "archive_lost_records_total", "").await > 400.0;
    until("records are given up", TIMEOUT, has_lost).await;
    std::fs::remove_file(it.root()).unwrap();
    it.until_archived(&quiet).await;

    let replay = it.replay(&quiet).await;
    assert_eq!((&replay["resent"], &replay["gaps"]), (&json!(20), &Value::Null));
    let page = it.service.call_endpoint(&quiet, "GET", "/attempts", Value::Null).await;
    assert_eq!(page["reach"]["archive"]["gap"], Value::Null);
    let replay = it.replay(&flooding).await;
    assert!(replay["resent"].as_u64() < Some(400) && replay["gaps"][0]["until"].is_string(), "{replay}");
}
