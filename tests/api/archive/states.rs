//! Lists, single events and replays agree on what became of an event (contract, *State of an event*).

use recadero_core::store::short_forms::ShortForms;

use recadero_core::attempts::retry::AfterFailure;
use recadero_core::process::clock::millis;
use recadero_core::settings::policy::Limits;
use recadero_core::store::lease::{Claim, ClaimRequest, Token};
use serde_json::{Value, json};

use super::FAILED;
use super::fixture::{Archived, DAY, EVENTS, HOUR, SECOND, names};
use super::replays::{deliver_replay, missed, run, until_resent};
use crate::console::Browser;
use crate::service::{StoreKind, lane};

promises! {
    a_drop_before_a_gap_has_the_state_that_the_store_knows_in_every_list,
    recovered_events_are_delivered_in_lists_and_no_replay_of_dropped_ones_sends_them,
    a_restored_event_waits_again,
    a_drop_before_a_gap_is_unknown_and_can_still_be_replayed,
    an_event_that_arrived_during_a_gap_does_not_get_the_state_of_an_earlier_one_with_its_id,
    a_resend_sends_the_latest_event_with_an_id_although_only_an_earlier_one_is_in_the_store,
    events_with_the_same_id_are_each_replayed_with_their_own_payload,
    a_replay_leaves_another_event_with_the_same_id_in_the_dropped_list,
    a_missed_event_has_the_state_of_its_copies,
    a_list_s_twenty_deliveries_include_the_one_that_has_failed,
    sending_dropped_events_again_takes_the_lost_ones_and_not_copies_of_delivered_ones,
}

fn of_dropped(is_dry_run: bool) -> Value {
    json!({"archive": true, "dry_run": is_dry_run, "filter": {"since": "2026-01-01", "state": "dropped"}})
}

fn state_at(event: &Value, endpoint: &str) -> Value {
    let mut deliveries = event["deliveries"].as_array().unwrap().iter();
    let delivery = deliveries.find(|it| endpoint.ends_with(it["endpoint"].as_str().unwrap()));
    delivery.map_or(json!("not routed"), |it| it["state"].clone())
}

/// The state of an event, on which the list and both of its own routes have to agree.
async fn state(it: &Archived, endpoint: &str, id: &str) -> Value {
    let listed = state_at(it.all(EVENTS).await.iter().find(|event| event["event_id"] == id).unwrap(), endpoint);
    assert_eq!(state_at(&it.get(&format!("{EVENTS}/{id}")).await.body, endpoint), listed);
    assert_eq!(it.get(&format!("{endpoint}/events/{id}")).await.body["state"], listed);
    listed
}

async fn count(it: &Archived, endpoint: &str, request: Value) -> Value {
    it.post(&format!("{endpoint}/replay"), &request.to_string()).await.body["matched"].clone()
}

async fn resend(it: &Archived, endpoint: &str, id: &str) {
    assert_eq!(it.post(&format!("{endpoint}/events/{id}/resend"), "").await.status, 200);
}

/// Drops all waiting events.
async fn discard(it: &Archived, endpoint: &str) {
    it.post(&format!("{endpoint}/disable"), "").await;
    assert_eq!(it.post(&format!("{endpoint}/enable"), r#"{"backlog": "discard"}"#).await.status, 200);
}

/// Lets a small replay queue its events, and leaves them waiting.
async fn queue(it: &Archived, endpoint: &str, request: Value) {
    let started = it.post(&format!("{endpoint}/replay"), &request.to_string()).await.body;
    it.while_replaying(until_resent(it, endpoint, started["matched"].as_u64().unwrap())).await;
}

/// Delivers the waiting events, and returns their bodies.
async fn bodies(it: &Archived, endpoint: &str) -> Vec<String> {
    let request = [ClaimRequest::new(lane(endpoint, 0), Token(7), None)];
    let mut bodies = Vec::new();
    while let Claim::Leased(lease) = it.store.claim_uncached(&request).await.unwrap().remove(0) {
        bodies.push(String::from_utf8(lease.event.body.to_vec()).unwrap());
        it.deliver(endpoint).await;
    }
    bodies
}

async fn recovered_events_are_delivered_in_lists_and_no_replay_of_dropped_ones_sends_them(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    for id in ["recovered", "left"] {
        it.drop_event(&endpoint, id).await;
    }
    resend(it.after(HOUR).await, &endpoint, "recovered").await;
    assert_eq!(state(&it, &endpoint, "recovered").await, "waiting", "before the copy's first attempt");
    assert_eq!(count(&it, &endpoint, of_dropped(true)).await, 1);
    it.deliver(&endpoint).await;
    it.after(8 * DAY).await;
    assert_eq!(state(&it, &endpoint, "recovered").await, "delivered");
    assert_eq!(state(&it, &endpoint, "left").await, "dropped");
    let sequence = it.all(&format!("{endpoint}/sequence")).await;
    assert_eq!(Vec::from_iter(sequence.iter().map(|entry| &entry["state"])), ["dropped", "dropped", "delivered"]);

    assert_eq!(run(&it, &endpoint, of_dropped(false), 9).await, [("left".to_owned(), Some(2))]);
    assert_eq!(run(&it, &endpoint, of_dropped(false), 9).await, []);
    assert_eq!(it.all(&format!("{endpoint}/attempts?outcome=failed")).await[0]["consequence"], "dropped");
}

async fn a_restored_event_waits_again(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.append(&endpoint, "e").await;
    it.attempt(&endpoint, FAILED, AfterFailure::RetryAfter(HOUR)).await;
    it.after(HOUR).await.attempt(&endpoint, FAILED, AfterFailure::Drop).await;
    it.after(HOUR).await.post(&format!("{endpoint}/disable"), "").await;
    it.post(&format!("{endpoint}/enable"), r#"{"backlog": "all"}"#).await;
    assert_eq!(state(&it, &endpoint, "e").await, "waiting");
    assert_eq!(count(&it, &endpoint, of_dropped(true)).await, 0);
    it.deliver(&endpoint).await;
    assert_eq!(state(it.after(8 * DAY).await, &endpoint, "e").await, "delivered");
}

async fn a_drop_before_a_gap_has_the_state_that_the_store_knows_in_every_list(kind: StoreKind) {
    let it = Archived::with_limits(kind, Limits { dropped_events: 3, ..Limits::default() }).await;
    let endpoint = it.endpoint().await;
    let events = [("lost", "dropped"), ("listed", "dropped"), ("recovered", "delivered"), ("resent", "waiting")];
    for (id, _) in events {
        it.drop_event(&endpoint, id).await;
    }
    resend(it.after(HOUR).await, &endpoint, "recovered").await;
    it.deliver(&endpoint).await;
    resend(&it, &endpoint, "resent").await;
    it.store.journal().unwrap().cut_journal(it.partition(), 0).await.unwrap();
    it.after(HOUR).await;
    for (id, expected) in events {
        assert_eq!(state(&it, &endpoint, id).await, expected, "{id}");
    }
    discard(&it, &endpoint).await;
    assert_eq!(state(&it, &endpoint, "resent").await, "dropped");
}

async fn a_drop_before_a_gap_is_unknown_and_can_still_be_replayed(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.drop_event(&endpoint, "e").await;
    resend(it.after(HOUR).await, &endpoint, "e").await;
    it.deliver(&endpoint).await;
    it.store.journal().unwrap().cut_journal(it.partition(), 0).await.unwrap();
    it.after(HOUR).await.deliver_new(&endpoint, names("later", 0..9)).await;
    assert_eq!(state(it.after(8 * DAY).await, &endpoint, "e").await, Value::Null);
    assert_eq!(count(&it, &endpoint, of_dropped(true)).await, 1);
}

async fn an_event_that_arrived_during_a_gap_does_not_get_the_state_of_an_earlier_one_with_its_id(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.append_body(&endpoint, "same", "[1]").await;
    it.deliver(&endpoint).await;
    it.after(DAY).await.append_body(&endpoint, "same", "[2]").await;
    it.attempt(&endpoint, FAILED, AfterFailure::RetryAfter(DAY)).await;
    it.store.journal().unwrap().cut_journal(it.partition(), 0).await.unwrap();
    let event = it.after(HOUR).await.get(&format!("{endpoint}/events/same")).await.body;
    assert_eq!(event["state"], "waiting", "{event}");
    assert_ne!(event["payload"], json!([1]));

    let endpoint = it.endpoint().await;
    it.append_body(&endpoint, "other", "[1]").await;
    it.deliver(&endpoint).await;
    it.after(DAY).await.append_body(&endpoint, "other", "[2]").await;
    discard(&it, &endpoint).await;
    it.store.journal().unwrap().cut_journal(it.partition(), 0).await.unwrap();
    let event = it.after(HOUR).await.get(&format!("{endpoint}/events/other")).await.body;
    assert_eq!((&event["state"], &event["payload"]), (&json!("dropped"), &json!([2])), "{event}");
}

async fn a_resend_sends_the_latest_event_with_an_id_although_only_an_earlier_one_is_in_the_store(kind: StoreKind) {
    let it = Archived::with_limits(kind, Limits { log_payloads: 1, ..Limits::default() }).await;
    let endpoint = it.endpoint().await;
    it.append_body(&endpoint, "same", "[1]").await;
    discard(&it, &endpoint).await;
    it.after(DAY).await.append_body(&endpoint, "same", "[2]").await;
    it.deliver(&endpoint).await;
    it.deliver_new(&endpoint, names("later", 0..9)).await;
    resend(it.after(HOUR).await, &endpoint, "same").await;
    assert_eq!(bodies(&it, &endpoint).await, ["[2]"]);
}

async fn events_with_the_same_id_are_each_replayed_with_their_own_payload(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let (other, endpoint) = (it.endpoint().await, it.endpoint().await);
    for (recipient, body) in [(&other, "[1]"), (&endpoint, "[2]"), (&other, "[3]")] {
        it.append_body(recipient, "same", body).await;
        it.deliver(recipient).await;
        it.after(3 * DAY).await;
    }
    let listed = async || Vec::from_iter(it.all(EVENTS).await.iter().rev().map(|event| state_at(event, &endpoint)));
    let first_day = json!({"since": "2026-01-01", "until": "2026-01-02"});
    assert_eq!(count(&it, &endpoint, missed(true)).await, 2);
    queue(&it, &endpoint, json!({"archive": true, "missed": true, "filter": first_day})).await;
    assert_eq!(listed().await, ["waiting", "delivered", "not routed"]);
    assert_eq!(bodies(&it, &endpoint).await, ["[1]"]);
    queue(it.after(SECOND).await, &endpoint, missed(false)).await;
    assert_eq!(bodies(&it, &endpoint).await, ["[3]"]);
    assert_eq!(listed().await, ["delivered"; 3]);
    queue(it.after(SECOND).await, &endpoint, json!({"archive": true, "filter": {"since": "2026-01-01"}})).await;
    assert_eq!(bodies(&it, &endpoint).await, ["[2]", "[1]", "[3]"]);
}

async fn a_replay_leaves_another_event_with_the_same_id_in_the_dropped_list(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.deliver_new(&endpoint, vec!["same".to_owned()]).await;
    it.after(3 * DAY).await.drop_event(&endpoint, "same").await;
    assert_eq!(it.get(&format!("{endpoint}/events/same")).await.body["payload"], json!({}));
    let first_day = json!({"archive": true, "filter": {"since": "2026-01-01", "until": "2026-01-02"}});
    assert_eq!(run(&it, &endpoint, first_day, 9).await.len(), 1);
    assert_eq!(state(&it, &endpoint, "same").await, "dropped");
    assert_eq!(it.all(&format!("{endpoint}/dropped")).await.len(), 1);
    run(&it, &endpoint, of_dropped(false), 9).await;
    assert_eq!(it.all(&format!("{endpoint}/dropped")).await.len(), 0);
}

async fn a_missed_event_has_the_state_of_its_copies(kind: StoreKind) {
    let it = Archived::start(kind).await;
    it.deliver_new(&it.endpoint().await, vec!["e".to_owned()]).await;
    let endpoint = it.after(HOUR).await.endpoint().await;
    queue(&it, &endpoint, missed(false)).await;
    for _ in 0..2 {
        discard(&it, &endpoint).await;
        assert_eq!(state(&it, &endpoint, "e").await, "dropped");
        resend(&it, &endpoint, "e").await;
        assert_eq!(state(&it, &endpoint, "e").await, "waiting");
    }
    discard(&it, &endpoint).await;
    assert_eq!(run(&it, &endpoint, of_dropped(false), 9).await, [("e".to_owned(), Some(0))]);
    assert_eq!(state(&it, &endpoint, "e").await, "delivered");
}

async fn a_list_s_twenty_deliveries_include_the_one_that_has_failed(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let mut endpoints = Vec::new();
    for _ in 0..23 {
        endpoints.push(it.endpoint().await);
    }
    endpoints.sort();
    it.append_to_all(&Vec::from_iter(endpoints.iter().map(String::as_str)), "e").await;
    let last = endpoints.pop().unwrap();
    for endpoint in &endpoints {
        it.deliver(endpoint).await;
    }
    it.attempt(&last, FAILED, AfterFailure::Drop).await;
    assert_eq!(state(&it, &last, "e").await, "dropped");
}

async fn sending_dropped_events_again_takes_the_lost_ones_and_not_copies_of_delivered_ones(kind: StoreKind) {
    let it = Archived::with_limits(kind, Limits { dropped_events: 2, ..Limits::default() }).await;
    let endpoint = it.endpoint().await;
    it.deliver_new(&endpoint, names("e", 0..2)).await;
    it.drop_event(&endpoint, "lost").await;
    for id in names("e", 0..2) {
        resend(&it, &endpoint, &id).await;
        it.attempt(&endpoint, FAILED, AfterFailure::Drop).await;
    }
    let path = endpoint.replace("/v1", "/console");
    let mut browser = Browser::of(&it, "acme", false).await;
    let page = browser.get(&format!("{path}/dropped")).await;
    let question = browser.send_and_follow(&page, &format!("{path}/replay"), &[("state", "dropped")]).await;
    assert!(question.text.contains("Resend 1 event?"), "{question:?}");
}

/// Drops 500 events at several endpoints, recovers them, and reads one page with all of them.
async fn assert_a_page_shows_recovered_events(
    it: &mut Archived,
    endpoints: usize,
    recover: impl AsyncFn(&Archived, &str),
) {
    let mut paths = Vec::new();
    for _ in 0..endpoints {
        paths.push(it.endpoint().await);
    }
    for id in names("e", 0..500) {
        it.append_to_all(&Vec::from_iter(paths.iter().map(String::as_str)), &id).await;
    }
    for endpoint in &paths {
        discard(it, endpoint).await;
        recover(it, endpoint).await;
    }
    it.after(8 * DAY).await;
    it.restart().await;
    it.take_requests();
    let events = it.all(&format!("{EVENTS}?limit=500")).await;
    let requests = it.take_requests();
    assert!(requests < 500, "{requests} requests");
    for endpoint in &paths {
        assert_eq!(events.iter().filter(|event| state_at(event, endpoint) == "delivered").count(), 500);
        assert_eq!(count(it, endpoint, of_dropped(true)).await, 0);
    }
}

#[tokio::test]
async fn a_full_page_of_recovered_events_is_delivered_at_every_endpoint() {
    let replay = async |it: &Archived, endpoint: &str| {
        it.after(HOUR).await.post(&format!("{endpoint}/replay"), &of_dropped(false).to_string()).await;
        assert_eq!(deliver_replay(it, endpoint).await, 500);
    };
    assert_a_page_shows_recovered_events(&mut Archived::start(StoreKind::Memory).await, 8, replay).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn copies_that_format_6_has_not_recorded_are_found_by_their_attempts() {
    let mut it = Archived::start(StoreKind::Redis).await;
    let recover = async |it: &Archived, endpoint: &str| {
        assert!(as_in_format_6(it) > 0, "the drops are in the journal");
        let recovered = it.after(HOUR).await.post(&format!("{endpoint}/recover"), r#"{"since": "2026-01-01"}"#).await;
        assert_eq!(deliver_replay(it, endpoint).await, 500, "{recovered:?}");
        assert!(as_in_format_6(it) > 0, "the copies are in the journal");
    };
    assert_a_page_shows_recovered_events(&mut it, 2, recover).await;

    let endpoint = it.endpoint().await;
    it.drop_event(&endpoint, "resent").await;
    as_in_format_6(&it);
    resend(&it, &endpoint, "resent").await;
    as_in_format_6(&it);
    assert_eq!(state(&it, &endpoint, "resent").await, "waiting");
    assert_eq!(count(&it, &endpoint, of_dropped(true)).await, 0);
}

#[tokio::test]
async fn a_dry_run_counts_what_follows_many_other_events_or_says_that_it_is_partial() {
    let it = Archived::start(StoreKind::Memory).await;
    let (endpoint, other) = (it.endpoint().await, it.endpoint().await);
    for (number, id) in names("e", 0..23_000).iter().enumerate() {
        it.append(if number < 21_000 { &endpoint } else { &other }, id).await;
    }
    let counted = it.after(HOUR).await.post(&format!("{endpoint}/replay"), &missed(true).to_string()).await.body;
    assert!(counted["matched"] == 2_000 || counted["partial"] == true, "{counted}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn reading_a_dropped_event_costs_redis_no_more_than_a_delivered_one() {
    let it = Archived::start(StoreKind::Redis).await;
    let endpoint = it.endpoint().await;
    it.drop_event(&endpoint, "dropped").await;
    it.deliver_new(&endpoint, names("later", 0..9)).await;
    it.after(HOUR).await.get(EVENTS).await;
    let mut redis = redis::Client::open(it.redis_url()).unwrap().get_connection().unwrap();
    let mut commands = Vec::new();
    for id in ["later-0", "dropped"] {
        redis::cmd("CONFIG").arg("RESETSTAT").exec(&mut redis).unwrap();
        assert_eq!(it.get(&format!("{EVENTS}/{id}")).await.status, 200);
        let stats: redis::InfoDict = redis::cmd("INFO").arg("stats").query(&mut redis).unwrap();
        commands.push(stats.get::<u64>("total_commands_processed").unwrap());
    }
    assert!(commands[1] <= commands[0], "{commands:?}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_attempts_of_an_event_stay_in_the_order_of_time_after_redis_has_lost_some() {
    let it = Archived::start(StoreKind::Redis).await;
    let endpoint = it.endpoint().await;
    it.append(&endpoint, "e").await;
    for _ in 0..2 {
        it.attempt(&endpoint, FAILED, AfterFailure::RetryAfter(SECOND)).await;
        it.after(10 * SECOND).await;
    }
    let mut redis = redis::Client::open(it.redis_url()).unwrap().get_connection().unwrap();
    let partition = format!("t:{{p{:04}}}", it.partition().0);
    let log = format!("{partition}:log:acme/{}", lane(&endpoint, 0).endpoint);
    assert_eq!(redis::cmd("DEL").arg(log).query(&mut redis), Ok(1));
    let lost = ("set_back_ms", millis(it.api.clock.unix()));
    redis::cmd("HSET").arg(format!("{partition}:partition")).arg(lost).exec(&mut redis).unwrap();
    it.deliver(&endpoint).await;

    let event = it.get(&format!("{endpoint}/events/e")).await.body;
    let outcomes = event["attempts"].as_array().unwrap().iter().map(|attempt| &attempt["outcome"]);
    assert_eq!(Vec::from_iter(outcomes), ["delivered", "failed", "failed"]);
}

/// Rewrites the journals in Redis as format 6 has them: without records of copies, and without the mark that promises those.
/// Returns how many elements it has changed.
fn as_in_format_6(it: &Archived) -> usize {
    let mut changed = 0;
    use redis::Commands;
    let mut redis = redis::Client::open(it.redis_url()).unwrap().get_connection().unwrap();
    for journal in redis.keys::<_, Vec<String>>("*:journal").unwrap() {
        for (index, element) in (0..).zip(redis.lrange::<_, Vec<Vec<u8>>>(&journal, 0, -1).unwrap()) {
            let element = String::from_utf8_lossy(&element);
            let (time, rest) = element.split_once(' ').unwrap();
            if rest.starts_with("r ") {
                redis.lset::<_, _, ()>(&journal, index, format!("{time} n")).unwrap();
                changed += 1;
            } else if rest.starts_with("d ") {
                redis.lset::<_, _, ()>(&journal, index, element.trim_end_matches(" copies")).unwrap();
                changed += 1;
            }
        }
    }
    changed
}
