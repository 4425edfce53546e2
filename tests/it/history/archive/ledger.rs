//! Many events of many workspaces, while the writer is killed and the storage stops. The archive has each of them once.
//!
//! With `RECADERO_FAULTS=full`, they are a million.

use std::collections::{BTreeMap, HashMap};
use std::path::PathBuf;
use std::time::Duration;

use serde_json::{Value, json};

use super::lines;
use crate::faults::figures::report;
use crate::faults::installation::{Installation, create_endpoint, metric, set_plan};
use crate::faults::sized;
use crate::rig::publish::Publisher;
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::{self, Process};
use crate::rig::receiver::{Receiver, Request, Response};
use crate::rig::redis::Redis;
use crate::rig::s3::S3;
use crate::rig::{TIMEOUT, until};

/// The first attempt fails for one in this many events.
const FAILURE_ODDS: usize = 97;

/// Every tenth workspace has a second endpoint.
const SECOND_ENDPOINT_ODDS: usize = 10;

/// The number of events that are published before the earlier ones have arrived.
const AHEAD_MAX: usize = 20_000;

enum Storage {
    Folder(PathBuf),
    S3(Box<S3>),
}

impl Storage {
    async fn stop_for(&mut self, time: Duration) {
        match self {
            Self::Folder(folder) => {
                let aside = folder.with_extension("away");
                std::fs::rename(&folder, &aside).unwrap();
                tokio::time::sleep(time).await;
                std::fs::rename(&aside, &folder).unwrap();
            }
            Self::S3(server) => {
                server.hang_and_stop(time).await;
                server.restart().await;
            }
        }
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test(flavor = "multi_thread")]
async fn a_folder_has_each_event_and_attempt_once() {
    let directory = tempfile::tempdir().unwrap();
    // A link whose target is gone fails every request, as a lost mount does.
    let (disk, link) = (directory.path().join("disk"), directory.path().join("link"));
    std::fs::create_dir(&disk).unwrap();
    std::os::unix::fs::symlink(&disk, &link).unwrap();
    run(Storage::Folder(disk), vec![("RECADERO_ARCHIVE_URL", format!("file://{}", link.display()))]).await;
}

#[ignore = "needs SeaweedFS: run tests/run --all archive"]
#[tokio::test(flavor = "multi_thread")]
async fn a_bucket_has_each_event_and_attempt_once() {
    let server = S3::start().await;
    let variables = server.variables();
    run(Storage::S3(Box::new(server)), variables).await;
}

fn body(number: usize) -> String {
    let (id, text) = (format!("e{number}"), format!("message number {number}"));
    json!({"event_id": id, "event_type": "message.sent", "contact": {"id": number % 5_003}, "text": text}).to_string()
}

fn respond(request: &Request) -> Response {
    let number: usize = request.header("webhook-id").unwrap()[1..].parse().unwrap();
    let fails = number.is_multiple_of(FAILURE_ODDS) && request.header("x-webhook-attempt") == Some("1");
    Response::status(if fails { 422 } else { 200 })
}

async fn run(mut storage: Storage, variables: Vec<(&str, String)>) {
    let (events, workspaces) = sized((3_000, 20), (1_000_000, 1_000));
    let (redis, rabbit) = tokio::join!(Redis::start_with(&[]), Rabbit::shared());
    let mut installation = Installation::new(&redis.url(), rabbit.url())
        .with("RECADERO_TIMEOUT", sized("1s", "5s"))
        .with("RECADERO_RETRY_DELAYS", "10ms,1s,1s,1s,1s,1s")
        .with("RECADERO_ARCHIVE_INTERVAL", sized("1s", "10s"))
        .with("RECADERO_PARTITIONS", sized("4", "64"))
        .with("RECADERO_LOG", "warn")
        .with("RECADERO_LOG_ATTEMPTS", "5")
        .with("RECADERO_LOG_EVENTS", "5")
        .with("RECADERO_LOG_PAYLOADS", "1");
    for (name, value) in &variables {
        installation = installation.with(name, value);
    }
    let mut process = installation.serve().await;
    // One receiver takes at most a million requests.
    let receivers = [Receiver::start(respond).await, Receiver::start(respond).await];
    let received = || receivers.iter().map(Receiver::count).sum::<usize>();
    let mut endpoints: Vec<Vec<String>> = Vec::new();
    for number in 0..workspaces {
        let (workspace, receiver) = (format!("w{number}"), &receivers[number % 2]);
        set_plan(&process, &workspace).await;
        endpoints.push(vec![create_endpoint(&process, &workspace, &receiver.url(), 1).await]);
        if number % SECOND_ENDPOINT_ODDS == 0 {
            endpoints[number].push(create_endpoint(&process, &workspace, &receiver.url(), 2).await);
        }
    }

    let publish = async {
        let publisher = Publisher::connect(rabbit.url()).await;
        for first in (0..events).step_by(500) {
            until("deliveries keep up", 3 * TIMEOUT, async || received() + AHEAD_MAX > first).await;
            let some: Vec<_> =
                (first..first + 500).map(|n| (format!("w{}", n % workspaces), format!("e{n}"), body(n))).collect();
            publisher
                .events(some.iter().map(|(workspace, id, body)| ("message.sent", &**workspace, &**id, body.as_bytes())))
                .await;
        }
    };
    let mut peaks_mib = Vec::new();
    let faults = async {
        let reach = async |tenths: usize| {
            until("events arrive", 10 * TIMEOUT, async || received() >= events * tenths / 10).await
        };
        reach(1).await;
        peaks_mib.push(peak_mib(&process));
        process.restart().await;
        reach(3).await;
        let outage = storage.stop_for(Duration::from_secs(sized(3, 15)));
        let kill = async {
            tokio::time::sleep(Duration::from_secs(2)).await;
            process.restart().await;
        };
        tokio::join!(outage, kill);
        reach(6).await;
        process.restart().await;
    };
    tokio::join!(publish, faults);
    let deliveries = events + events / SECOND_ENDPOINT_ODDS;
    until("all events arrive", 5 * TIMEOUT, async || received() >= deliveries).await;
    for (number, ids) in endpoints.iter().enumerate() {
        for id in ids {
            let path = format!("/v1/workspaces/w{number}/endpoints/{id}");
            until("the backlog is empty", TIMEOUT, async || get(&process, &path).await["backlog"]["events"] == 0).await;
        }
    }
    let is_archived = async || redis.cli(&["KEYS", "*:journal"]).await == redis::Value::Array(Vec::new());
    until("the records arrive within two minutes", 2 * TIMEOUT, is_archived).await;
    peaks_mib.push(peak_mib(&process));
    assert_eq!(metric(&process, "archive_lost_records_total", "").await, 0.0);

    // The export: each event once, and its attempts at each endpoint once each, from the first one to the delivery.
    let (status, output) = recadero::run_within(10 * TIMEOUT, &["archive", "export"], &installation.variables()).await;
    assert_eq!(status, 0, "{}", output.lines().last().unwrap_or_default());
    let mut copies = vec![0; events];
    let mut attempts: HashMap<(usize, String), Vec<(u64, bool)>> = HashMap::new();
    let mut failures: BTreeMap<String, u64> = BTreeMap::new();
    for line in lines(&output) {
        let number: usize = line["event_id"].as_str().unwrap_or_else(|| panic!("{line}"))[1..].parse().unwrap();
        assert_eq!(line["workspace"], format!("w{}", number % workspaces));
        if line["kind"] == "event" {
            assert_eq!(line["payload"].to_string(), body(number));
            copies[number] += 1;
            continue;
        }
        assert_eq!(line["sequence"], number / workspaces + 1, "{line}");
        let (endpoint, is_delivered) = (line["endpoint"].as_str().unwrap().to_owned(), line["outcome"] == "delivered");
        *failures.entry(endpoint.clone()).or_default() += u64::from(!is_delivered);
        attempts.entry((number, endpoint)).or_default().push((line["attempt"].as_u64().unwrap(), is_delivered));
    }
    assert_eq!(copies.iter().position(|copies| *copies != 1), None);
    assert_eq!(attempts.len(), deliveries);
    for ((number, endpoint), rows) in &mut attempts {
        rows.sort_unstable();
        let is_fine = rows.iter().filter(|(_, is_delivered)| *is_delivered).count() == 1 && rows.last().unwrap().1;
        assert!(is_fine && (rows.len() > 1 || number % FAILURE_ODDS > 0), "e{number} at {endpoint}: {rows:?}");
    }

    // The API, for a sample. The statistics count the recorded attempts without the archive.
    for number in (0..workspaces).step_by(workspaces / 10) {
        let endpoint = endpoints[number].last().unwrap();
        let path = format!("/v1/workspaces/w{number}/endpoints/{endpoint}");
        let hours = get(&process, &format!("{path}/stats")).await;
        let counted =
            |name: &str| hours["data"].as_array().unwrap().iter().map(|hour| hour[name].as_u64().unwrap()).sum::<u64>();
        assert_eq!((counted("delivered"), counted("failed")), ((events / workspaces) as u64, failures[endpoint]));
        assert_eq!(count_items(&process, &format!("{path}/attempts")).await, counted("delivered") + counted("failed"));
        assert_eq!(count_items(&process, &format!("{path}/sequence")).await, counted("delivered"));
        for event in (number..events).step_by(events / 10) {
            let found = get(&process, &format!("{path}/events/e{event}")).await;
            assert_eq!(found["payload"].to_string(), body(event));
            assert_eq!(found["attempts"].as_array().unwrap().len(), attempts[&(event, endpoint.clone())].len());
        }
    }
    let recorded: usize = attempts.values().map(Vec::len).sum();
    report(&[
        ("events", events.into()),
        ("attempts", recorded.into()),
        ("peak MiB at a tenth and at the end", peaks_mib.into()),
    ]);
}

/// Repeats a request that is refused because they come too fast.
async fn get(process: &Process, path: &str) -> Value {
    loop {
        match process.api("GET", path, None).await {
            (200, body) => return body,
            (429, _) => tokio::time::sleep(Duration::from_millis(100)).await,
            (status, body) => panic!("{path}: {status} {body}"),
        }
    }
}

async fn count_items(process: &Process, list: &str) -> u64 {
    let (mut count, mut cursor) = (0, String::new());
    loop {
        let page = get(process, &format!("{list}?limit=100&cursor={cursor}")).await;
        count += page["data"].as_array().unwrap().len() as u64;
        match page["next_cursor"].as_str() {
            Some(next) => cursor = next.to_owned(),
            None => return count,
        }
    }
}

fn peak_mib(process: &Process) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{}/status", process.pid())).unwrap();
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
    peak.trim_end_matches("kB").trim().parse::<u64>().unwrap() >> 10
}
