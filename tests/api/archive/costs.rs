//! A read costs what it returns: the requests to the storage and their bytes, in a log and in one of ten times its size.

use std::collections::BTreeMap;
use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng};
use recadero_core::attempts::retry::AfterFailure;
use serde_json::json;

use super::FAILED;
use super::fixture::{Archived, DAY, EVENTS, SECOND, ids};
use super::following::Follower;
use super::replays::deliver_replay;
use crate::console::{Browser, location};

const SMALL_LOG_EVENTS: usize = 2_000;
const EVENTS_PER_SEGMENT: usize = 1_000;

/// The log that has an erasure in each file.
const FEW_FILES: usize = 3;
const EVENTS_PER_SMALL_FILE: usize = 200;

/// Reads that open only the files around their rows.
const NEARBY_READS: [&str; 9] = [
    "/v1{log}?limit=100",
    "/v1{log}?limit=100&order=asc",
    "/v1{log}?event_type=message.sent",
    "/v1{log}?contains=paid",
    "/v1{log}/{recent}",
    "/v1{endpoint}/attempts?limit=500",
    "/v1{endpoint}/attempts?outcome=failed",
    "/v1{endpoint}/sequence?limit=500&after={recent_number}",
    "/console{log}",
];

/// Reads that may open every file, because the name of a file does not say which ids, contacts and numbers it has.
const INDEXED_READS: [&str; 14] = [
    "/v1{log}/{id}",
    "/v1{log}?contact_id={id}&payloads=true",
    "/v1{endpoint}/events/{id}",
    "/v1{endpoint}/attempts?event_id={id}",
    "/v1{endpoint}/attempts?contact_id={id}",
    "/v1{endpoint}/sequence?limit=500",
    "/console{log}?query={id}",
    "/console{log}?query=paid",
    "/console{log}/{id}",
    "/console{endpoint}/events/{id}",
    "/console{endpoint}/events/{id}/body",
    "/console{endpoint}/attempts?before=500",
    "/console{endpoint}/attempts?before=500&outcome=failed",
    "/console{endpoint}/attempts?event_id={id}",
];

/// What a further file may add to those: its end, and a block of each of two indexes.
const REQUESTS_PER_FILE_MAX: usize = 3;

#[derive(Clone, Copy, Debug)]
struct Cost {
    requests: usize,
    bytes: usize,
}

struct Log {
    it: Archived,
    endpoint: String,
    events: Vec<String>,
    /// The index of the dropped event that is looked up.
    sample: usize,
    has_erasures: bool,
    costs: BTreeMap<String, Cost>,
}

impl Log {
    /// Events with random ids, of which every tenth is dropped.
    async fn new(size: usize, events_per_file: usize, has_erasures: bool) -> Self {
        let it = Archived::without_quota().await;
        let endpoint = it.endpoint().await;
        let mut random = StdRng::seed_from_u64(0);
        let mut events = Vec::new();
        for number in 1..=size {
            let id = uuid::Uuid::from_u128(random.random()).to_string();
            let body = json!(["paid", random.random::<[u64; 8]>(), number]);
            it.append_for(&endpoint, 0, &id, Some(&id), &body.to_string()).await;
            it.pass(Duration::from_millis(1));
            if number % 10 == 0 {
                it.attempt(&endpoint, FAILED, AfterFailure::Drop).await;
            } else {
                it.deliver(&endpoint).await;
            }
            if number % events_per_file == 0 {
                if has_erasures {
                    assert_eq!(
                        it.delete(&format!("/v1/workspaces/acme/contacts/gone-{number}/data")).await.status,
                        200
                    );
                }
                it.archive.flush().await.unwrap();
            }
            events.push(id);
        }
        Self { it, endpoint, events, sample: 709 % events_per_file, has_erasures, costs: BTreeMap::new() }
    }

    /// Begins to count, in a process that has cached nothing but the erasures, which it reads once.
    async fn begin(&mut self) {
        self.it.restart().await;
        if self.has_erasures {
            assert_eq!(self.it.get(&format!("{EVENTS}?until=2020-01-01")).await.body["data"], json!([]));
        }
        self.it.take_requests();
        self.it.take_bytes();
    }

    fn note(&mut self, name: &str, pages: usize) -> Cost {
        let cost = Cost { requests: self.it.take_requests(), bytes: self.it.take_bytes() };
        self.costs.insert(name.to_owned(), Cost { requests: cost.requests.div_ceil(pages), bytes: cost.bytes / pages });
        cost
    }

    async fn read(&mut self, stage: &str, routes: &[&str]) {
        let mut browser = Browser::of(&self.it, "acme", false).await;
        for route in routes {
            let path = route
                .replace("{log}", "/workspaces/acme/events")
                .replace("{endpoint}", self.endpoint.trim_start_matches("/v1"))
                .replace("{id}", &self.events[self.sample])
                .replace("{recent_number}", &(self.events.len() - 500).to_string())
                .replace("{recent}", &self.events[self.events.len() - 11]);
            self.begin().await;
            if path.starts_with("/console") {
                browser.address = self.it.address;
                let mut page = browser.get(&path).await;
                if page.status == 303 {
                    page = browser.get(location(&page)).await;
                }
                let mut links = page.text.split("/events/").skip(1);
                let has_event = links.any(|link| self.events.iter().any(|id| link.starts_with(id.as_str())))
                    || page.text.starts_with(r#"["paid""#);
                assert!(page.status == 200 && has_event, "{route}: {page:?}");
            } else {
                let response = self.it.get(&path).await;
                let is_whole = response.body["data"] != json!([]) && response.body["incomplete"].is_null();
                assert!(response.status == 200 && is_whole, "{route}: {response:?}");
            }
            self.note(&format!("{stage}: {route}"), 1);
        }
    }

    async fn read_log(&mut self, stage: &str) {
        self.read(stage, &["/v1{log}?limit=500", "/v1{log}?limit=500&order=asc&payloads=true"]).await;
        let size: usize = self.it.objects().await.iter().map(|(_, content)| content.len()).sum();
        self.begin().await;
        let mut follower = Follower::default();
        while follower.page(&self.it, 250).await["has_more"] == true {
            self.it.pass(SECOND);
        }
        assert!(follower.seen == self.events);
        let Cost { bytes, .. } = self.note(&format!("{stage}: a follower's page"), self.events.len() / 250);
        println!("{stage}: following {} events reads {bytes} of {size} bytes", self.events.len());
        assert!(bytes <= 3 * size);
    }

    /// Searches all payloads for the number of the first event.
    async fn search(&mut self, stage: &str) {
        self.begin().await;
        assert_eq!(ids(&self.it.all(&format!("{EVENTS}?contains=1")).await), [self.events[0].as_str()]);
        self.note(&format!("{stage}: a search of 1,000 payloads"), self.events.len() / 1_000);
    }

    /// Counts the events before the sample.
    async fn dry_run(&mut self, name: &str, endpoint: &str, missed: bool) {
        let sample = self.it.get(&format!("{EVENTS}/{}", self.events[self.sample])).await;
        let filter = json!({"since": "2026-01-01", "until": sample.body["received_at"]});
        let request = json!({"archive": true, "missed": missed, "dry_run": true, "filter": filter});
        self.begin().await;
        let response = self.it.post(&format!("{endpoint}/replay"), &request.to_string()).await;
        assert_eq!(response.body["matched"], self.sample, "{response:?}");
        self.note(&format!("a dry run of {name}"), 1);
    }

    /// The console counts a contact's events among all that the endpoint had.
    async fn ask_to_send_again(&mut self) {
        let path = self.endpoint.replace("/v1", "/console");
        let mut browser = Browser::of(&self.it, "acme", false).await;
        let page = browser.get(&path).await;
        self.begin().await;
        browser.address = self.it.address;
        let question =
            browser.send_and_follow(&page, &format!("{path}/replay"), &[("contact_id", self.events[0].as_str())]).await;
        assert_eq!(question.status, 200, "{question:?}");
        self.note("the console's count of 1,000 events", self.events.len() / 1_000);
    }

    async fn replay(&mut self, name: &str, endpoint: &str, missed: bool) {
        let path = format!("{endpoint}/replay");
        let request = json!({"archive": true, "missed": missed, "filter": {"since": "2026-01-01"}});
        assert_eq!(self.it.post(&path, &request.to_string()).await.body["state"], "running");
        self.it.after(SECOND).await;
        self.begin().await;
        let delivered = deliver_replay(&self.it, endpoint).await;
        assert_eq!(delivered, self.events.len(), "{name}");
        self.note(&format!("200 events of {name}"), delivered / 200);
    }
}

async fn costs_by_events(size: usize) -> BTreeMap<String, Cost> {
    let mut log = Log::new(size, EVENTS_PER_SEGMENT, false).await;
    log.read_log("segments").await;
    log.search("segments").await;
    log.it.after(8 * DAY).await.keep_house().await;
    log.read_log("merged").await;
    log.search("merged").await;
    log.read("merged", &NEARBY_READS).await;
    log.read("merged", &INDEXED_READS).await;
    log.ask_to_send_again().await;
    log.dry_run("a replay", &log.endpoint.clone(), false).await;
    log.replay("a replay", &log.endpoint.clone(), false).await;
    log.it.after(DAY).await.keep_house().await;
    let new = log.it.endpoint().await;
    log.dry_run("a replay of missed ones", &new, true).await;
    log.replay("a replay of missed ones", &new, true).await;
    log.it.after(DAY).await.keep_house().await;
    log.read_log("replayed").await;
    log.costs
}

async fn costs_by_files(files: usize) -> BTreeMap<String, Cost> {
    let mut log = Log::new(files * EVENTS_PER_SMALL_FILE, EVENTS_PER_SMALL_FILE, true).await;
    log.read("nearby", &NEARBY_READS).await;
    log.read("indexed", &INDEXED_READS).await;
    let new = log.it.endpoint().await;
    log.dry_run("a replay", &log.endpoint.clone(), false).await;
    log.dry_run("a replay of missed ones", &new, true).await;
    log.replay("a replay", &log.endpoint.clone(), false).await;
    log.replay("a replay of missed ones", &new, true).await;
    log.costs
}

/// The reads that cost more than twice as much in the large log.
fn more_than_doubled<'a>(of_small: &'a BTreeMap<String, Cost>, of_large: &BTreeMap<String, Cost>) -> Vec<&'a str> {
    let mut names = Vec::new();
    for (name, small) in of_small {
        let large = of_large[name];
        println!("{name}: {small:?}, then {large:?}");
        if large.requests > 2 * small.requests || large.bytes > 2 * small.bytes {
            names.push(name.as_str());
        }
    }
    names
}

#[tokio::test]
async fn a_page_of_a_log_with_ten_times_the_events_costs_at_most_twice_as_much() {
    let of_small = Box::pin(costs_by_events(SMALL_LOG_EVENTS)).await;
    let of_large = Box::pin(costs_by_events(10 * SMALL_LOG_EVENTS)).await;
    let too_costly = more_than_doubled(&of_small, &of_large);
    assert!(too_costly.is_empty(), "{too_costly:?}");
    for (name, small) in &of_small {
        assert!(small.bytes > 0, "{name} has not read the archive");
    }
}

#[tokio::test]
async fn only_reads_by_id_contact_or_number_grow_with_the_number_of_files() {
    let of_few = Box::pin(costs_by_files(FEW_FILES)).await;
    let of_many = Box::pin(costs_by_files(10 * FEW_FILES)).await;
    for name in more_than_doubled(&of_few, &of_many) {
        let requests_max = of_few[name].requests + 9 * FEW_FILES * REQUESTS_PER_FILE_MAX;
        assert!(name.starts_with("indexed") && of_many[name].requests <= requests_max, "{name}");
    }
}
