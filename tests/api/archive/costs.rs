//! A read costs what it returns: the requests to the storage and their bytes, in a log and in one of ten times its size.

use std::collections::BTreeMap;
use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng};
use recadero_core::attempts::retry::AfterFailure;
use serde_json::json;

use super::FAILED;
use super::fixture::{Archived, DAY, EVENTS, SECOND};
use super::following::Follower;

const SMALL_LOG_EVENTS: usize = 2_000;
const EVENTS_PER_SEGMENT: usize = 1_000;

#[derive(Clone, Copy, Debug)]
struct Cost {
    requests: usize,
    bytes: usize,
}

struct Log {
    it: Archived,
    endpoint: String,
    events: Vec<String>,
    costs: BTreeMap<String, Cost>,
}

impl Log {
    /// Events with random ids, of which every tenth is dropped.
    async fn new(size: usize) -> Self {
        let it = Archived::without_quota().await;
        let endpoint = it.endpoint().await;
        let mut random = StdRng::seed_from_u64(0);
        let mut events = Vec::new();
        for number in 1..=size {
            let id = uuid::Uuid::from_u128(random.random()).to_string();
            it.append_for(&endpoint, 0, &id, Some(&id), &json!(random.random::<[u64; 8]>()).to_string()).await;
            it.pass(Duration::from_millis(1));
            if number % 10 == 0 {
                it.attempt(&endpoint, FAILED, AfterFailure::Drop).await;
            } else {
                it.deliver(&endpoint).await;
            }
            if number % EVENTS_PER_SEGMENT == 0 {
                it.archive.flush().await.unwrap();
            }
            events.push(id);
        }
        Self { it, endpoint, events, costs: BTreeMap::new() }
    }

    /// Begins to count, in a process that has cached nothing.
    async fn begin(&mut self) {
        self.it.restart().await;
        self.it.take_requests();
        self.it.take_bytes();
    }

    fn note(&mut self, name: &str, pages: usize) -> Cost {
        let cost = Cost { requests: self.it.take_requests(), bytes: self.it.take_bytes() };
        self.costs.insert(name.to_owned(), Cost { requests: cost.requests.div_ceil(pages), bytes: cost.bytes / pages });
        cost
    }

    async fn read(&mut self, stage: &str, routes: &[&str]) {
        for route in routes {
            let path =
                route.replace("{log}", EVENTS).replace("{endpoint}", &self.endpoint).replace("{id}", &self.events[709]);
            self.begin().await;
            let response = self.it.get(&path).await;
            let is_whole = response.body["data"] != json!([]) && response.body["incomplete"].is_null();
            assert!(response.status == 200 && is_whole, "{route}: {response:?}");
            self.note(&format!("{stage}: {route}"), 1);
        }
    }

    async fn read_log(&mut self, stage: &str) {
        self.read(stage, &["{log}?limit=500", "{log}?limit=500&order=asc&payloads=true"]).await;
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

    async fn replay(&mut self, name: &str, endpoint: &str, missed: bool) {
        let path = format!("{endpoint}/replay");
        let request = json!({"archive": true, "missed": missed, "filter": {"since": "2026-01-01"}});
        assert_eq!(self.it.post(&path, &request.to_string()).await.body["state"], "running");
        self.it.after(SECOND).await;
        self.begin().await;
        let mut delivered = 0;
        while self.it.get(&path).await.body["state"] == "running" {
            self.it.run_for(SECOND).await;
            for _ in 0..self.it.get(endpoint).await.body["backlog"]["events"].as_u64().unwrap() {
                self.it.deliver(endpoint).await;
                delivered += 1;
            }
        }
        assert_eq!(delivered, self.events.len(), "{name}");
        self.note(&format!("1,000 events of {name}"), delivered / 1_000);
        self.it.after(DAY).await.keep_house().await;
    }
}

async fn costs(size: usize) -> BTreeMap<String, Cost> {
    let mut log = Log::new(size).await;
    log.read_log("segments").await;
    log.it.after(8 * DAY).await.keep_house().await;
    log.read_log("merged").await;
    let routes = [
        "{log}/{id}",
        "{log}?contact_id={id}&payloads=true",
        "{log}?event_type=message.sent",
        "{endpoint}/events/{id}",
        "{endpoint}/attempts?limit=500",
        "{endpoint}/attempts?outcome=failed",
        "{endpoint}/attempts?event_id={id}",
        "{endpoint}/attempts?contact_id={id}",
        "{endpoint}/sequence?limit=500",
    ];
    log.read("merged", &routes).await;
    log.replay("a replay", &log.endpoint.clone(), false).await;
    let new = log.it.endpoint().await;
    log.replay("a replay of missed ones", &new, true).await;
    log.read_log("replayed").await;
    log.costs
}

#[tokio::test]
async fn a_page_of_a_log_with_ten_times_the_events_costs_at_most_twice_as_much() {
    let of_small = Box::pin(costs(SMALL_LOG_EVENTS)).await;
    let of_large = Box::pin(costs(10 * SMALL_LOG_EVENTS)).await;
    let mut too_costly = Vec::new();
    for (name, small) in &of_small {
        let large = of_large[name];
        println!("{name}: {small:?}, then {large:?}");
        assert!(small.bytes > 0, "{name} has not read the archive");
        if large.requests > 2 * small.requests || large.bytes > 2 * small.bytes {
            too_costly.push(name);
        }
    }
    assert!(too_costly.is_empty(), "{too_costly:?}");
}
