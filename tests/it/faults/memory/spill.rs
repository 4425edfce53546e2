//! Backlogs that continue in the archive, with real processes. `benches/spill` has an import of a million events.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::faults::failover::{start_replica, until_in_sync};
use crate::faults::figures::report;
use crate::faults::installation::{Installation, create_endpoint, metric, set_plan};
use crate::faults::proxy::Proxy;
use crate::faults::upstream::incompressible;
use crate::faults::{TIMEOUT, ms, sized};
use crate::rig::publish::Publisher;
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::{self, Process};
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::{Aof, Options, Redis};
use crate::rig::{until, while_progressing};

const CONTACTS: usize = 20;
const DAY_SECONDS: i64 = 86_400;

/// The events of a backlog that is larger than its limit.
const EVENTS: usize = 1_500;
const SMALL_LIMIT: (&str, &str) = ("RECADERO_BACKLOG_MAX_EVENTS", "100");

struct Site {
    process: Process,
    installation: Installation,
    redis: Redis,
    address: Proxy,
    publisher: Publisher,
    receiver: Receiver,
    /// The path of the endpoint of the workspace `w`.
    endpoint: String,
    folder: TempDir,
    _rabbit: Rabbit,
}

impl Site {
    async fn start(redis: Options, variables: &[(&str, &str)]) -> Self {
        let (redis, rabbit, folder) = (Redis::start(redis).await, Rabbit::shared().await, tempfile::tempdir().unwrap());
        let address = Proxy::to(redis.port()).await;
        let mut installation = Installation::new(&format!("redis://127.0.0.1:{}", address.port()), rabbit.url())
            .with("RECADERO_ARCHIVE_URL", &format!("file://{}/archive", folder.path().display()))
            .with("RECADERO_ARCHIVE_INTERVAL", "1s")
            .with("RECADERO_TIMEOUT", "5s")
            .with("RECADERO_GENTLE_ENABLE", "false");
        for (name, value) in variables {
            installation = installation.with(name, value);
        }
        let process = installation.serve().await;
        let receiver = Receiver::start(|_| Response::ok().after(ms(5))).await;
        let publisher = Publisher::connect(rabbit.url()).await;
        let mut site = Self {
            process,
            installation,
            redis,
            address,
            publisher,
            receiver,
            endpoint: String::new(),
            folder,
            _rabbit: rabbit,
        };
        site.endpoint = site.connect("w").await;
        site
    }

    /// The endpoint is disabled, and most of its events are in files.
    async fn with_backlog(redis: Options) -> Self {
        let site = Self::start(redis, &[SMALL_LIMIT]).await;
        site.call("POST", "/disable", None).await;
        site.publish("w", 0..EVENTS).await;
        site.until_backlog("the lanes keep only their reserve", |waiting, archived| {
            (waiting, archived) == (EVENTS, EVENTS - 50)
        })
        .await;
        site.until_filed().await;
        site
    }

    async fn connect(&self, workspace: &str) -> String {
        set_plan(&self.process, workspace).await;
        let id = create_endpoint(&self.process, workspace, &self.receiver.url(), 1).await;
        format!("/v1/workspaces/{workspace}/endpoints/{id}")
    }

    async fn call(&self, method: &str, path: &str, body: Option<Value>) -> Value {
        let (status, answer) = self.process.api(method, &format!("{}{path}", self.endpoint), body.as_ref()).await;
        assert_eq!(status, 200, "{answer}");
        answer
    }

    async fn publish(&self, workspace: &str, numbers: Range<usize>) {
        let body = |number| json!({"contact": {"id": number % CONTACTS}, "text": incompressible(400)}).to_string();
        let events = Vec::from_iter(numbers.map(|number| (number.to_string(), body(number))));
        self.publisher
            .events(events.iter().map(|(id, body)| ("message.sent", workspace, &**id, body.as_bytes())))
            .await;
    }

    async fn until_backlog(&self, what: &str, is_wanted: impl Fn(usize, usize) -> bool) {
        until(what, 2 * TIMEOUT, async || {
            let backlog = &self.process.api("GET", &self.endpoint, None).await.1["backlog"];
            let count = |name: &str| backlog[name].as_u64().map(|count| count as usize);
            count("events").zip(count("archived")).is_some_and(|(waiting, archived)| is_wanted(waiting, archived))
        })
        .await;
    }

    async fn until_filed(&self) {
        let is_empty = async || self.redis.cli(&["KEYS", "*:journal"]).await == redis::Value::Array(Vec::new());
        until("the journals are empty", TIMEOUT, is_empty).await;
    }

    /// Maintenance needs some seconds to see that days have passed.
    async fn until_spilled(&self, endpoints: usize) {
        let script = "local n = 0 for _, key in ipairs(redis.call('KEYS', '*:spilled')) do n = n + redis.call('SCARD', key) end return n";
        let have_spilled = async || self.redis.cli(&["EVAL", script, "0"]).await == redis::Value::Int(endpoints as i64);
        until("the endpoints spill", 2 * TIMEOUT, have_spilled).await;
    }

    fn archive(&self) -> PathBuf {
        self.folder.path().join("archive")
    }

    /// Waits until nothing waits. Returns the events that have arrived, each of which came first in its contact's order.
    async fn arrived(&self) -> BTreeSet<usize> {
        let drain = self.until_backlog("nothing waits", |waiting, _| waiting == 0);
        while_progressing("events arrive", TIMEOUT, async || self.receiver.count(), drain).await;
        let (mut arrived, mut last) = (BTreeSet::new(), BTreeMap::new());
        for request in self.receiver.requests() {
            let number: usize = request.header("webhook-id").unwrap().parse().unwrap();
            if arrived.insert(number) {
                assert!(last.insert(number % CONTACTS, number) < Some(number), "{number} is late");
            }
        }
        assert_eq!(self.call("GET", "", None).await.get("lost"), None);
        arrived
    }

    async fn used_memory(&self) -> u64 {
        let info = self.redis.info("memory").await;
        info.lines().find_map(|line| line.strip_prefix("used_memory:")).unwrap().trim().parse().unwrap()
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_refill_goes_on_through_a_crash_a_failover_and_a_change_of_lanes() {
    let mut site = Site::with_backlog(Options::default()).await;
    let replica = start_replica(site.redis.port()).await;
    until_in_sync(&site.redis).await;
    site.call("POST", "/enable", None).await;
    site.receiver.wait_for(EVENTS / 5, TIMEOUT).await;
    site.process.kill9();
    site.process = site.installation.serve().await;
    site.receiver.wait_for(2 * EVENTS / 5, TIMEOUT).await;
    site.redis.kill();
    replica.cli(&["REPLICAOF", "NO", "ONE"]).await;
    site.address.redirect_to(replica.port());
    site.receiver.wait_for(3 * EVENTS / 5, 2 * TIMEOUT).await;
    site.call("PATCH", "", Some(json!({"lanes": 8}))).await;
    site.publish("w", EVENTS..EVENTS + 100).await;
    site.receiver.wait_for(EVENTS + 100, 2 * TIMEOUT).await;
    assert_eq!(site.arrived().await, BTreeSet::from_iter(0..EVENTS + 100));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_restored_backup_takes_its_backlog_from_the_archive_again_and_an_erased_contact_does_not_return() {
    restore_after_erasure(false).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_restored_backup_takes_its_erased_events_for_no_loss_although_they_have_left_the_files() {
    restore_after_erasure(true).await;
}

async fn restore_after_erasure(is_cleaned: bool) {
    let mut site = Site::with_backlog(Options { aof: Aof::Always, ..Options::default() }).await;
    let backup = site.redis.copy_disk();
    assert_eq!(site.process.api("DELETE", "/v1/workspaces/w/contacts/3/data", None).await.0, 200);
    site.call("POST", "/enable", None).await;
    site.receiver.wait_for(EVENTS / 5, TIMEOUT).await;
    site.call("POST", "/disable", None).await;
    site.until_filed().await;
    site.process.term(TIMEOUT).await;
    if is_cleaned {
        let (status, output) = recadero::run(&["archive", "clean"], &site.installation.variables()).await;
        assert_eq!(status, 0, "{output}");
    }
    site.redis.swap_disk(Some(backup)).await;
    let (status, output) = recadero::run(&["adopt", "--archive"], &site.installation.variables()).await;
    assert_eq!(status, 0, "{output}");
    site.receiver.take_requests();
    site.process = site.installation.serve().await;
    site.publish("w", EVENTS..EVENTS + 30).await;
    site.until_backlog("the new events wait", |waiting, _| waiting == EVENTS + 30).await;
    site.call("POST", "/enable", None).await;
    // For a minute after the restore, the backlog waits at the first event that the files lack.
    site.receiver.wait_for(EVENTS / 5, 2 * TIMEOUT).await;
    // The backup's lanes are older than the erasure.
    let is_spilled_and_erased = |number: &usize| (50..EVENTS).contains(number) && number % CONTACTS == 3;
    assert_eq!(site.arrived().await, (0..EVENTS + 30).filter(|it| !is_spilled_and_erased(it)).collect());
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_backlog_waits_for_a_storage_that_is_away_and_grows_beyond_the_buffer() {
    let redis = Options { maxmemory: Some(128 << 20), ..Options::default() };
    let site = Site::start(redis, &[SMALL_LIMIT, ("RECADERO_ARCHIVE_BUFFER_BYTES", "64KiB")]).await;
    site.call("POST", "/disable", None).await;
    site.publish("w", 0..500).await;
    site.until_backlog("the events wait", |waiting, _| waiting == 500).await;
    site.until_filed().await;
    let elsewhere = site.folder.path().join("elsewhere");
    std::fs::rename(site.archive(), &elsewhere).unwrap();
    std::fs::write(site.archive(), "").unwrap();
    site.publish("w", 500..EVENTS).await;
    site.call("POST", "/enable", None).await;
    let has_stalled = async || metric(&site.process, "refill_stall_seconds", "").await > sized(50.0, 600.0);
    until("the stall is reported", Duration::from_secs(sized(120, 700)), has_stalled).await;
    std::fs::remove_file(site.archive()).unwrap();
    std::fs::rename(&elsewhere, site.archive()).unwrap();
    assert_eq!(site.arrived().await, BTreeSet::from_iter(0..EVENTS));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_deliverer_needs_the_archive_until_the_backlog_is_discarded() {
    let site = Site::with_backlog(Options::default()).await;
    let without = site.installation.clone().with("RECADERO_ARCHIVE_URL", "");
    let mut refused = Process::start(&["serve"], &without.variables());
    assert_eq!(refused.wait(TIMEOUT).await, 2);
    assert!(refused.log().contains("backlogs continue in the archive"), "{}", refused.log());
    site.call("POST", "/enable", Some(json!({"backlog": "discard"}))).await;
    assert_eq!(metric(&site.process, "events_dropped_total", "discarded").await, EVENTS as f64);
    site.publish("w", EVENTS..EVENTS + 1).await;
    site.receiver.wait_for(1, TIMEOUT).await;
    assert_eq!(site.arrived().await, BTreeSet::from([EVENTS]));
    without.serve().await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_webhook_that_the_quota_has_disabled_gets_the_events_of_29_days_once_and_in_order() {
    const PER_DAY: usize = 30;
    let redis = Options { adjustable_clock: true, ..Options::default() };
    let site = Site::start(redis, &[("RECADERO_QUOTA_LIMIT", "30"), ("RECADERO_RETRY_DELAYS", "10ms,10ms,10ms")]).await;
    site.receiver.respond_with(|_| Response::status(500));
    site.publish("w", 0..PER_DAY).await;
    until("the quota disables it", TIMEOUT, async || site.call("GET", "", None).await["status"] == "disabled").await;
    let dropped = site.call("GET", "", None).await["dropped"]["events"].as_u64().unwrap() as usize;
    assert!(dropped > 0);
    for day in 1..=29 {
        site.redis.shift_clock(DAY_SECONDS * day as i64 - 3_600);
        site.publish("w", day * PER_DAY..(day + 1) * PER_DAY).await;
        site.until_backlog("the day's events wait", |waiting, _| waiting + dropped == (day + 1) * PER_DAY).await;
        if day == 9 {
            site.until_spilled(1).await;
        }
        // A journal expires after a week.
        if day % 5 == 0 {
            site.until_filed().await;
        }
    }
    site.until_backlog("most wait in the archive", |_, archived| archived >= 20 * PER_DAY).await;
    site.receiver.take_requests();
    site.receiver.respond_with(|_| Response::ok());
    site.call("POST", "/enable", None).await;
    site.arrived().await;
    let ids = Vec::from_iter(site.receiver.requests().iter().map(|it| it.header("webhook-id").unwrap().to_owned()));
    assert_eq!(ids, Vec::from_iter((0..30 * PER_DAY).map(|number| number.to_string())));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_memory_of_a_crowd_of_disabled_endpoints_levels_off_and_a_neighbour_keeps_its_log() {
    const PER_DAY: usize = 60;
    let (crowd, days) = (sized(10, 200), 30);
    let redis = Options { adjustable_clock: true, maxmemory: Some(128 << 20), ..Options::default() };
    let site = Site::start(redis, &[]).await;
    let empty = site.used_memory().await;
    let workspaces = Vec::from_iter((0..crowd).map(|number| format!("c{number}")));
    for workspace in &workspaces {
        let path = format!("{}/disable", site.connect(workspace).await);
        assert_eq!(site.process.api("POST", &path, None).await.0, 200);
    }
    let mut used = Vec::new();
    for day in 1..=days {
        site.redis.shift_clock(DAY_SECONDS * (day as i64 - 1));
        for workspace in &workspaces {
            site.publish(workspace, (day - 1) * PER_DAY..day * PER_DAY).await;
        }
        site.publish("w", day..day + 1).await;
        site.receiver.wait_for(day, TIMEOUT).await;
        if day == 5 {
            site.until_spilled(crowd).await;
        }
        // A journal expires after a week.
        if day % 5 == 0 {
            site.until_filed().await;
        }
        if day % 10 == 0 {
            let archived = (crowd * (day - 5) * PER_DAY) as f64;
            let are_archived = async || metric(&site.process, "backlog_archived_events", "").await >= archived;
            until("the later events wait in the archive", 3 * TIMEOUT, are_archived).await;
            used.push(site.used_memory().await - empty);
        }
    }
    assert!(used[2] < used[0] + used[0] / 5, "{used:?}");
    let log = site.call("GET", "/attempts", None).await;
    assert_eq!((log["data"].as_array().unwrap().len(), &log["reach"]["cut_at"]), (days, &Value::Null), "{log}");
    assert_eq!(metric(&site.process, "store_evicted_total", "").await, 0.0);
    let per_endpoint = |bytes: u64| (bytes / crowd as u64 / 1_000).into();
    report(&[("kB of an endpoint on day 10", per_endpoint(used[0])), ("kB on day 30", per_endpoint(used[2]))]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn many_small_backlogs_leave_redis_and_one_that_cannot_is_evicted_before_the_intake_stops() {
    let site = Site::start(Options { maxmemory: Some(12 << 20), ..Options::default() }, &[]).await;
    let body = json!({"text": incompressible(8_000)}).to_string();
    let publish = async |workspace: &str, count: usize| {
        let ids = Vec::from_iter((0..count).map(|number| format!("e{number}")));
        site.publisher.events(ids.iter().map(|id| ("message.sent", workspace, &**id, body.as_bytes()))).await;
    };
    let mut paths = Vec::new();
    for number in 0..20 {
        paths.push(site.connect(&format!("c{number}")).await);
        site.process.api("POST", &format!("{}/disable", paths[number]), None).await;
    }
    for number in 0..20 {
        publish(&format!("c{number}"), 120).await;
    }
    site.publish("w", 0..1).await;
    site.receiver.wait_for(1, 3 * TIMEOUT).await;
    for path in &paths {
        until("all events wait", TIMEOUT, async || {
            site.process.api("GET", path, None).await.1["backlog"]["events"] == 120
        })
        .await;
    }

    // No shrink passes a resent copy.
    site.redis.cli(&["CONFIG", "SET", "maxmemory", "64mb"]).await;
    let stuck = site.connect("stuck").await;
    site.publish("stuck", 0..1).await;
    site.receiver.wait_for(2, TIMEOUT).await;
    site.process.api("POST", &format!("{stuck}/disable"), None).await;
    publish("stuck", 2_000).await;
    let waiting = async || site.process.api("GET", &stuck, None).await.1["backlog"]["events"].as_u64().unwrap();
    until("its events wait", TIMEOUT, async || waiting().await == 2_000).await;
    assert_eq!(site.process.api("POST", &format!("{stuck}/events/0/resend"), None).await.0, 200);
    site.until_filed().await;
    site.redis.cli(&["CONFIG", "SET", "maxmemory", "12mb"]).await;
    site.publish("w", 1..2).await;
    site.receiver.wait_for(3, 2 * TIMEOUT).await;
    assert!(waiting().await < 2_000);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_replay_waits_until_the_backlog_has_left_the_archive() {
    for archive in [None, Some(true)] {
        let site = Site::start(Options::default(), &[SMALL_LIMIT]).await;
        site.publisher.event("message.sent", "w", "old", br#"{"contact": {"id": 77}}"#).await;
        site.receiver.wait_for(1, TIMEOUT).await;
        site.until_backlog("it is delivered", |waiting, _| waiting == 0).await;
        site.call("POST", "/disable", None).await;
        site.publish("w", 0..400).await;
        site.until_backlog("the events wait", |waiting, _| waiting == 400).await;
        site.call("POST", "/enable", None).await;
        let replay = json!({"archive": archive, "filter": {"since": "2020-01-01", "contact_id": "77"}});
        let (status, answer) = site.process.api("POST", &format!("{}/replay", site.endpoint), Some(&replay)).await;
        assert!(status < 300, "{answer}");
        let requests = site.receiver.wait_for(402, TIMEOUT).await;
        assert_eq!(requests[401].header("webhook-id"), Some("old"), "from the archive: {archive:?}");
    }
}
