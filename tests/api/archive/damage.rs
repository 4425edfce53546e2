//! Harms a random file of a random history. Each answer must then be as before, say that it is incomplete, or be an error.
//!
//! `RECADERO_DAMAGE=0..500` chooses the seeds.

use object_store::memory::InMemory;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng};
use recadero_core::attempts::retry::AfterFailure;
use serde_json::{Value, json};

use super::FAILED;
use super::fixture::{Archived, DAY, EVENTS, HOUR, SECOND};
use super::following::Follower;

const HOURS: u32 = 5;

#[derive(Clone, Copy, Debug)]
enum Harm {
    Delete,
    /// Also deletes the copy of the file's notes.
    DeleteBoth,
    Truncate,
    ChangeByte,
    OutdatedCopy,
}

const HARMS: [Harm; 5] = [Harm::Delete, Harm::DeleteBoth, Harm::Truncate, Harm::ChangeByte, Harm::OutdatedCopy];

struct History {
    it: Archived,
    endpoint: String,
    events: Vec<String>,
    /// The events whose contacts were erased.
    erased: Vec<String>,
    /// The storage after each hour.
    copies: Vec<InMemory>,
}

impl History {
    async fn new(random: &mut StdRng) -> Self {
        let it = Archived::without_quota().await;
        let endpoint = it.endpoint().await;
        let mut history = Self { it, endpoint, events: Vec::new(), erased: Vec::new(), copies: Vec::new() };
        for _ in 0..HOURS {
            history.add_hour(random).await;
        }
        history
    }

    async fn add_hour(&mut self, random: &mut StdRng) {
        let Self { it, endpoint, events, .. } = self;
        // The larger files have several blocks.
        for _ in 0..[3, 20, 250][random.random_range(0..3)] {
            let id = format!("{:032x}", random.random::<u128>());
            it.append_for(endpoint, 0, &id, Some(&id), &format!(r#"{{"text":"body of {id}"}}"#)).await;
            if random.random_ratio(1, 5) {
                it.attempt(endpoint, FAILED, AfterFailure::Drop).await;
            } else {
                it.deliver(endpoint).await;
            }
            events.push(id);
            it.pass(SECOND);
        }
        for _ in 0..3 {
            let id = &events[random.random_range(0..events.len())];
            if it.post(&format!("{endpoint}/events/{id}/resend"), "{}").await.status < 300 {
                it.deliver(endpoint).await;
            }
        }
        if random.random_ratio(1, 4) {
            let id = events[random.random_range(0..events.len())].clone();
            assert_eq!(it.delete(&format!("/v1/workspaces/acme/contacts/{id}/data")).await.status, 200);
            self.erased.push(id);
        }
        it.after(HOUR).await;
        if random.random_ratio(1, 5) {
            it.after(DAY).await.keep_house().await;
        }
        self.copies.push(it.snapshot());
    }

    async fn harm(&mut self, harm: Harm, random: &mut StdRng) {
        let mut objects = self.it.objects().await;
        let (name, mut content) = objects.remove(random.random_range(0..objects.len()));
        let offset = random.random_range(0..content.len());
        match harm {
            Harm::Delete => self.it.delete_object(&name).await,
            Harm::DeleteBoth => {
                self.it.delete_object(&name.replace(".rca", ".rcn")).await;
                self.it.delete_object(&name.replace(".rcn", ".rca")).await;
            }
            Harm::Truncate => self.it.put_object(&name, content[..offset].to_vec()).await,
            Harm::ChangeByte => {
                content[offset] ^= random.random_range(1..=u8::MAX);
                self.it.put_object(&name, content).await;
            }
            Harm::OutdatedCopy => {
                let copy = self.copies.remove(random.random_range(0..self.copies.len() - 1));
                self.it.restart_with_storage(copy).await;
            }
        }
        if random.random_ratio(3, 4) {
            self.it.restart().await;
        }
        if random.random() {
            self.it.keep_house().await;
        }
    }

    /// Each request with its answer. That is `None` if it is an error, or says that it is incomplete.
    async fn answers(&self) -> Vec<(String, Option<Value>)> {
        let Self { it, endpoint, .. } = self;
        let mut paths = vec![
            format!("{EVENTS}?limit=500&payloads=true"),
            format!("{EVENTS}?limit=500&order=asc"),
            format!("{EVENTS}?limit=3"),
            format!("{endpoint}/attempts?limit=500"),
            format!("{endpoint}/attempts?limit=500&outcome=failed"),
            format!("{endpoint}/sequence?limit=500"),
        ];
        for id in self.events.iter().step_by(self.events.len() / 6).chain(&self.erased) {
            paths.push(format!("{EVENTS}/{id}"));
            paths.push(format!("{EVENTS}?contact_id={id}&payloads=true"));
            paths.push(format!("{endpoint}/events/{id}"));
            paths.push(format!("{endpoint}/attempts?event_id={id}"));
        }
        let mut responses = Vec::new();
        for path in paths {
            responses.push((it.get(&path).await, path));
        }
        for missed in [false, true] {
            let body = json!({"archive": true, "missed": missed, "dry_run": true, "filter": {"since": "2026-01-01"}});
            responses.push((it.post(&format!("{endpoint}/replay"), &body.to_string()).await, body.to_string()));
        }
        let mut answers = Vec::new();
        for (response, request) in responses {
            self.assert_private(&response.text);
            let is_marked = response.body["incomplete"] == true || response.body["gaps"].is_array();
            let answer = match response.status {
                200 => (!is_marked).then_some(response.body),
                404 => Some(Value::Null),
                503 => None,
                _ => panic!("{request}: {response:?}"),
            };
            answers.push((request, answer));
        }
        let (export, has_succeeded) = it.try_export().await;
        self.assert_private(&export);
        let mut lines = Vec::from_iter(export.lines());
        lines.sort_unstable();
        answers.push(("export".to_owned(), (has_succeeded && !export.contains("Gap {")).then(|| json!(lines))));
        answers
    }

    fn assert_private(&self, text: &str) {
        for id in &self.erased {
            assert!(!text.contains(&format!("body of {id}")), "the erased event {id} is shown");
        }
    }
}

/// Follows the log as far as it goes, and returns the gaps.
async fn follow(it: &Archived, follower: &mut Follower) -> Vec<Value> {
    let mut gaps = Vec::new();
    while let Some(page) = follower.try_page(it, 100).await {
        gaps.extend(page["gaps"].as_array().into_iter().flatten().cloned());
        if page["has_more"] == false {
            break;
        }
    }
    gaps
}

/// Returns how many answers were marked, or were errors.
async fn check(seed: usize) -> usize {
    let harm = HARMS[seed % HARMS.len()];
    println!("seed {seed}: {harm:?}");
    let mut random = StdRng::seed_from_u64(seed as u64);
    let mut history = History::new(&mut random).await;
    history.it.after(8 * DAY).await;
    let intact = history.it.snapshot();
    let events = history.it.all(&format!("{EVENTS}?limit=500")).await;
    assert_eq!(events.len(), history.events.iter().filter(|id| !history.erased.contains(id)).count());
    let expected = history.answers().await;
    history.harm(harm, &mut random).await;
    let mut marked = 0;
    for ((request, answer), (_, expected)) in history.answers().await.into_iter().zip(expected) {
        assert!(expected.is_some(), "{request} is incomplete without a cause");
        assert!(answer.is_none() || answer == expected, "{request} is wrong, and does not say so: {answer:?}");
        marked += usize::from(answer.is_none());
    }

    let mut follower = Follower::default();
    let gaps = follow(&history.it, &mut follower).await;
    history.it.restart_with_storage(intact).await;
    assert!(follow(&history.it, &mut follower).await.is_empty());
    for event in events {
        let at = event["received_at"].as_str();
        let is_in_gap = gaps.iter().any(|gap| gap["since"].as_str() <= at && at <= gap["until"].as_str());
        let was_seen = follower.seen.pop_if(|id| event["event_id"] == *id).is_some();
        assert!(was_seen || is_in_gap, "the follower lacks {event}, and knows only of {gaps:?}");
    }
    assert_eq!(follower.seen, [""; 0], "the follower got these twice, out of order or after their erasure");
    marked
}

#[tokio::test]
async fn every_answer_is_right_or_marked_as_incomplete_or_an_error() {
    let seeds = std::env::var("RECADERO_DAMAGE").unwrap_or_else(|_| "0..10".to_owned());
    let (first, end) = seeds.split_once("..").expect("a range of seeds");
    let mut marked = 0;
    for seed in first.parse().unwrap()..end.parse().unwrap() {
        marked += Box::pin(check(seed)).await;
    }
    assert!(marked > 0, "no harm was noticed");
}
