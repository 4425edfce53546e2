//! Following the log of a workspace's events.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use recadero_core::ids::{Partition, WorkspaceId};
use recadero_core::process::clock::{Clock, TimeSource, millis};
use recadero_core::store::journal::{ArchiveLink, LinkState, Record};
use serde_json::{Value, json};

use super::fixture::{Archived, DAY, EVENTS, HOUR, SECOND, ids, names};
use crate::service::{PARTITIONS, StoreKind};

promises! {
    a_follower_gets_each_event_once_and_in_order_across_files_merges_and_processes,
    a_follower_that_has_caught_up_costs_the_storage_nothing,
    a_follower_is_told_of_a_gap_and_of_an_expired_cursor_once,
    a_follower_sees_nothing_that_was_erased_after_it_was_read_from_the_journal,
    followers_have_a_rate_per_workspace,
    a_follower_skips_nothing_while_the_folder_of_the_archive_is_missing,
    a_follower_is_told_once_that_the_archive_was_off_or_is_another,
}

#[derive(Default)]
pub struct Follower {
    pub cursor: String,
    pub seen: Vec<String>,
}

impl Follower {
    pub async fn page(&mut self, it: &Archived, limit: usize) -> Value {
        self.try_page(it, limit).await.expect("the log is unavailable")
    }

    /// `None` after a 503.
    pub async fn try_page(&mut self, it: &Archived, limit: usize) -> Option<Value> {
        let response = it.get(&format!("{EVENTS}?order=asc&limit={limit}&cursor={}", self.cursor)).await;
        if response.status == 503 {
            return None;
        }
        let page = response.body;
        page["next_cursor"].as_str().unwrap_or_else(|| panic!("{page}")).clone_into(&mut self.cursor);
        self.seen.extend(ids(page["data"].as_array().unwrap()).into_iter().map(str::to_owned));
        Some(page)
    }

    pub async fn catch_up(&mut self, it: &Archived) {
        while self.page(it, 7).await["has_more"] == true {}
    }
}

async fn a_follower_gets_each_event_once_and_in_order_across_files_merges_and_processes(kind: StoreKind) {
    let mut it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    let [mut quick, mut slow, mut late] = [(); 3].map(|()| Follower::default());
    quick.catch_up(&it).await;
    let mut expected = Vec::new();
    for round in 0..24 {
        let events = names(&format!("r{round}"), 0..round % 5);
        expected.extend(events.clone());
        it.deliver_new(&endpoint, events).await;
        if round % 3 != 1 {
            quick.catch_up(&it).await;
            assert_eq!(quick.seen, expected, "round {round}");
        }
        assert_eq!(slow.page(&it, 1).await["incomplete"], Value::Null);
        match round % 6 {
            0 => drop(it.after(SECOND).await),
            1 | 4 => drop(it.after(5 * HOUR).await),
            2 => it.restart().await,
            3 if round == 15 => it.clean().await,
            _ => {}
        }
    }
    for follower in [&mut quick, &mut slow, &mut late] {
        follower.catch_up(&it).await;
        assert_eq!(follower.seen, expected);
    }
}

async fn a_follower_that_has_caught_up_costs_the_storage_nothing(kind: StoreKind) {
    let mut it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.deliver_new(&endpoint, names("old", 0..3)).await;
    let mut follower = Follower::default();
    follower.catch_up(it.after(DAY).await).await;
    for round in 0..3 {
        it.restart().await;
        it.take_requests();
        assert_eq!(follower.page(&it, 50).await["data"], json!([]));
        it.deliver_new(&endpoint, names(&format!("r{round}"), 0..1)).await;
        assert_eq!(follower.page(&it, 50).await["data"][0]["deliveries"][0]["state"], "delivered");
        assert_eq!(it.take_requests(), 0, "round {round}");
        it.after(HOUR).await;
    }
    assert_eq!(follower.seen.len(), 6);
}

async fn a_follower_is_told_of_a_gap_and_of_an_expired_cursor_once(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    let [mut follower, mut absent] = [(); 2].map(|()| Follower::default());
    it.deliver_new(&endpoint, names("first", 0..1)).await;
    follower.catch_up(&it).await;
    absent.catch_up(&it).await;
    it.after(HOUR).await.deliver_new(&endpoint, names("lost", 0..2)).await;
    it.store.journal().unwrap().cut_journal(it.partition(), 0).await.unwrap();
    it.pass(HOUR);
    it.deliver_new(&endpoint, names("second", 0..1)).await;

    let gaps = json!([{"since": "2026-01-01T01:00:00.000Z", "until": "2026-01-01T01:00:00.000Z"}]);
    for page in [follower.page(&it, 50).await, it.get(EVENTS).await.body] {
        assert_eq!([&page["gaps"], &page["incomplete"], &page["cursor_expired"]], [&gaps, &json!(true), &Value::Null]);
    }
    assert_eq!(follower.page(it.after(HOUR).await, 50).await["gaps"], Value::Null);
    assert_eq!(follower.seen, ["first-0", "second-0"]);

    it.after(31 * DAY).await.deliver_new(&endpoint, names("third", 0..1)).await;
    let page = absent.page(&it, 50).await;
    let gaps = json!([{"since": "2026-01-01T00:00:00.000Z", "until": "2026-01-02T03:00:00.001Z"}]);
    assert_eq!([&page["gaps"], &page["incomplete"], &page["cursor_expired"]], [&gaps, &json!(true), &json!(true)]);
    assert_eq!(absent.page(&it, 50).await["cursor_expired"], Value::Null);
    assert_eq!(absent.seen, ["first-0", "third-0"]);
}

async fn a_follower_sees_nothing_that_was_erased_after_it_was_read_from_the_journal(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    let [mut at_once, mut later] = [(); 2].map(|()| Follower::default());
    at_once.catch_up(&it).await;
    later.catch_up(&it).await;
    it.deliver_new(&endpoint, names("e", 0..2)).await;
    assert_eq!(it.all(EVENTS).await.len(), 2);
    it.delete("/v1/workspaces/acme/contacts/of-e-0/data").await;
    at_once.catch_up(&it).await;
    later.catch_up(it.after(SECOND).await).await;
    assert_eq!([at_once.seen, later.seen], [["e-1"], ["e-1"]]);
}

async fn a_follower_is_told_once_that_the_archive_was_off_or_is_another(kind: StoreKind) {
    let mut it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    let mut follower = Follower::default();
    follower.catch_up(&it).await;
    let gaps = |since: u8, until: u8| json!([{"since": format!("2026-01-01T0{since}:00:00.000Z"), "until": format!("2026-01-01T0{until}:00:00.000Z")}]);
    let set_off = async |it: &Archived, on_since_ms| {
        let journal = it.store.journal().unwrap();
        let link = journal.archive_link().await.unwrap();
        journal.link_archive(link, ArchiveLink { state: LinkState::Off, ..link }, on_since_ms).await.unwrap();
        it.store.heartbeat(None).await.unwrap();
    };
    it.pass(HOUR);
    set_off(&it, Some(millis(it.api.clock.unix()))).await;
    assert_eq!(follower.page(&it, 50).await["gaps"], gaps(0, 1));

    it.after(HOUR).await.deliver_new(&endpoint, names("elsewhere", 0..1)).await;
    set_off(it.after(HOUR).await, None).await;
    it.restart_with_empty_storage().await;
    assert_eq!(follower.page(&it, 50).await["gaps"], gaps(1, 2));
    assert_eq!(follower.page(&it, 50).await["gaps"], Value::Null);
}

async fn a_follower_skips_nothing_while_the_folder_of_the_archive_is_missing(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    let mut follower = Follower::default();
    follower.catch_up(&it).await;
    it.deliver_new(&endpoint, names("e", 0..3)).await;
    it.after(SECOND).await.after(SECOND).await;

    let next_page = format!("{EVENTS}?order=asc&cursor={}", follower.cursor);
    for path in [&next_page, &format!("{EVENTS}/e-1"), EVENTS] {
        let response = it.while_unmounted(it.get(path)).await;
        assert_eq!(response.status, 503, "{path}: {}", response.body);
    }
    // A refusal is remembered for five seconds.
    tokio::time::sleep(5 * SECOND).await;
    follower.catch_up(&it).await;
    assert_eq!(follower.seen, names("e", 0..3));
}

async fn followers_have_a_rate_per_workspace(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let mut follower = Follower::default();
    for _ in 0..100 {
        follower.page(&it, 1).await;
    }
    let refused = it.get(&format!("{EVENTS}?order=asc")).await;
    assert!(
        refused.problem().starts_with("429 rate_limited ") && refused.head.contains("retry-after: 1"),
        "{refused:?}"
    );
    for path in [EVENTS, "/v1/workspaces/other/events?order=asc"] {
        assert_eq!(it.get(path).await.status, 200, "{path}");
    }
    it.pass(SECOND);
    follower.page(&it, 1).await;
}

#[tokio::test]
async fn what_a_process_cannot_hold_of_a_journal_is_said_to_be_missing_and_comes_later() {
    let it = Archived::start(StoreKind::Memory).await;
    let endpoint = it.endpoint().await;
    let expected = names("e", 0..60);
    for id in &expected {
        it.append_body(&endpoint, id, &format!(r#"{{"text":"{}"}}"#, "x".repeat(1 << 20))).await;
        it.deliver(&endpoint).await;
        it.pass(SECOND);
    }
    let mut follower = Follower::default();
    let page = follower.page(&it, 500).await;
    assert_eq!([&page["incomplete"], &page["gaps"]], [&json!(true), &Value::Null]);
    assert_eq!(follower.seen, expected[..48]);
    assert_eq!(it.get(EVENTS).await.body["incomplete"], true);
    assert_eq!(it.get(&format!("{EVENTS}/e-59")).await.status, 503);

    follower.catch_up(it.after(HOUR).await).await;
    assert_eq!(follower.seen, expected);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn followers_read_only_new_records_although_the_journals_of_their_neighbours_do_not_fit() {
    let it = Archived::start(StoreKind::Redis).await;
    let in_each_partition = |prefix: &str| {
        let with_partition = |name: String| (Partition::of(&WorkspaceId::trusted(&*name), PARTITIONS), name);
        names(prefix, 0..100).into_iter().map(with_partition).collect::<BTreeMap<_, _>>()
    };
    let publish = async |workspace: &str, events: Range<u32>, bytes: usize| {
        let endpoints = format!("/v1/workspaces/{workspace}/endpoints");
        it.put(&format!("/v1/workspaces/{workspace}"), r#"{"plan": "advanced"}"#).await;
        let created = it.post(&endpoints, r#"{"url": "https://r.example/", "events": ["*"]}"#).await;
        let endpoint = format!("{endpoints}/{}", created.body["id"].as_str().unwrap());
        for id in names("e", events) {
            it.append_body(&endpoint, &id, &format!(r#"{{"text":"{}"}}"#, "x".repeat(bytes))).await;
        }
    };
    let listed = async |workspace: &str| {
        let page = it.get(&format!("/v1/workspaces/{workspace}/events?order=asc")).await.body;
        assert_eq!(page["incomplete"], Value::Null, "{page}");
        page["data"].as_array().unwrap().len()
    };
    let large = in_each_partition("large");
    let small = in_each_partition("small");
    for (partition, workspace) in &small {
        publish(&large[partition], 0..30, 1 << 20).await;
        it.put(&format!("/v1/workspaces/{workspace}"), r#"{"plan": "advanced"}"#).await;
        assert_eq!(listed(workspace).await, 0);
    }

    let mut redis = redis::Client::open(it.redis_url()).unwrap().get_multiplexed_async_connection().await.unwrap();
    redis::cmd("CONFIG").arg("RESETSTAT").exec_async(&mut redis).await.unwrap();
    for workspace in small.values() {
        assert_eq!(listed(workspace).await, 0);
    }
    let stats: redis::InfoDict = redis::cmd("INFO").arg("commandstats").query_async(&mut redis).await.unwrap();
    // In each journal: the last known record, and the nothing behind it.
    let reads: String = stats.get("cmdstat_lrange").unwrap();
    assert!(reads.starts_with("calls=8,"), "{reads}");
    for workspace in small.values() {
        publish(workspace, 0..2, 10).await;
        assert_eq!(listed(workspace).await, 2);
    }
    for workspace in large.values() {
        assert_eq!(listed(workspace).await, 30, "a new reader gets what was left out");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn one_read_of_a_journal_is_bounded_by_the_size_of_its_bodies_after_decompression() {
    let it = Archived::start(StoreKind::Redis).await;
    let endpoint = it.endpoint().await;
    for id in names("e", 0..12) {
        it.append_body(&endpoint, &id, &format!(r#"{{"text":"{}"}}"#, "x".repeat(1 << 20))).await;
    }
    let slice = it.store.journal().unwrap().read_journal_slice(it.partition(), None, None).await.unwrap();
    assert_eq!((slice.records.len(), slice.has_more), (8, true));
    assert_eq!(it.all(EVENTS).await.len(), 12);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_records_of_workspaces_without_readers_are_not_decoded() {
    let it = Archived::start(StoreKind::Redis).await;
    it.deliver_new(&it.endpoint().await, names("e", 0..3)).await;
    let journal = it.store.journal().unwrap();
    let read_for = async |workspace: &str| {
        let workspaces = BTreeSet::from([WorkspaceId::trusted(workspace)]);
        journal.read_journal_slice(it.partition(), None, Some(&workspaces)).await.unwrap().records
    };
    let mut expected = journal.read_journal_slice(it.partition(), None, None).await.unwrap().records;
    assert_eq!(read_for("acme").await, expected);
    for (_, record) in &mut expected[1..5] {
        *record = Record::Nothing;
    }
    assert_eq!(read_for("acm").await, expected);
}

/// A clock on which each step takes six seconds.
struct Overloaded(Clock, AtomicU64);

impl TimeSource for Overloaded {
    fn monotonic(&self) -> Duration {
        Duration::from_secs(self.1.fetch_add(6, Ordering::SeqCst))
    }

    fn unix(&self) -> Duration {
        self.0.unix()
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_journal_that_takes_too_long_to_read_gives_an_incomplete_page_and_the_rest_later() {
    let mut it = Archived::start(StoreKind::Redis).await;
    let endpoint = it.endpoint().await;
    for id in names("e", 0..12) {
        it.append_body(&endpoint, &id, &format!(r#"{{"text":"{}"}}"#, "x".repeat(1 << 20))).await;
    }
    it.restart_with_clock(Clock::new(Overloaded(it.api.clock.clone(), AtomicU64::new(0)))).await;
    let mut follower = Follower::default();
    let page = follower.page(&it, 50).await;
    assert_eq!((follower.seen.len(), &page["incomplete"], &page["gaps"]), (8, &json!(true), &Value::Null));
    assert_eq!(follower.page(&it, 50).await["incomplete"], Value::Null);
    assert_eq!(follower.seen, names("e", 0..12));
}
