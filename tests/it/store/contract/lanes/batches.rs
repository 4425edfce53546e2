//! Batches: leases of followers, and their commits.

use std::time::Duration;

use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::attempts::batch::{BATCH_BYTES_MAX, BATCH_EVENTS_MAX, BatchLimits, CEILING_MS};
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::ids::ContactHash;
use recadero_core::settings::policy::Policy;
use recadero_core::settings::subscription::SkipReason;
use recadero_core::store::lease::{Commit, Lease, NextStep, Pool};
use recadero_core::store::records::{Attempt, AttemptRow};
use recadero_core::webhook::batch::Batch;

use crate::store::backends::Open;
use crate::store::store_fixture::{LEASE, StoreFixture, ep, erase_contact, expect_next, failed, lane, ws};

promises! {
    one_commit_delivers_the_largest_batch_and_each_row_names_it,
    a_split_uses_no_attempt_and_after_two_the_head_goes_alone,
    after_an_unanswered_batch_the_lane_pauses_and_the_head_goes_alone,
    a_lane_keeps_to_the_size_that_works_and_seldom_tries_a_larger_one,
    a_failure_that_cannot_depend_on_the_content_counts_once_and_drops_only_the_head,
    backlog_limits_drop_no_event_of_a_batch_in_flight,
    a_batch_in_flight_does_not_count_as_evictable,
    a_batch_whose_lease_was_taken_over_records_nothing,
    erased_events_are_left_out_and_responses_to_batches_are_erased,
}

const LARGEST: BatchLimits = BatchLimits { max_events: BATCH_EVENTS_MAX, max_bytes: BATCH_BYTES_MAX };
const EIGHT: BatchLimits = BatchLimits { max_events: 8, ..LARGEST };

/// Publishes events of equal size, whose contacts are their numbers.
async fn publish(fixture: &StoreFixture, numbers: impl Iterator<Item = u64>) {
    for number in numbers {
        fixture.publish_for_contact(&format!("{number:04}"), number).await;
    }
}

async fn leased_with_events(open: &Open, events: u64) -> (StoreFixture, Lease) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    publish(&fixture, 1..=events).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    (fixture, lease)
}

/// Fills a batch, and returns its commit. Without a status, it has timed out.
async fn send(fixture: &StoreFixture, lease: &Lease, limits: BatchLimits, status: Option<u16>) -> Commit {
    let batch = Batch::new(lease, fixture.store.lease_followers(lease, limits).await.unwrap(), usize::MAX);
    let outcome = match status {
        Some(200) => Outcome::Delivered,
        Some(_) => failed(),
        None => Outcome::Failed(FailureReason::Timeout),
    };
    let commit = fixture.commit_of(lease, outcome);
    let row = AttemptRow { status, batch: Some(batch.label), ..AttemptRow::clone(&commit.row) };
    Commit { row: row.into(), followers: batch.followers, ..commit }
}

/// Oldest first.
async fn rows(fixture: &StoreFixture) -> Vec<Attempt> {
    let mut rows: Vec<Attempt> = Vec::new();
    loop {
        let before = rows.last().map(|row| row.number);
        let page = fixture.store.attempts(&ws("w"), &ep("ep_a"), before, 500).await.unwrap();
        if page.is_empty() {
            rows.reverse();
            return rows;
        }
        rows.extend(page);
    }
}

async fn delivered_and_failed(fixture: &StoreFixture) -> (u64, u64) {
    let hours = fixture.store.stats(&ws("w"), &ep("ep_a")).await.unwrap();
    (hours.iter().map(|hour| hour.delivered).sum(), hours.iter().map(|hour| hour.failed).sum())
}

async fn one_commit_delivers_the_largest_batch_and_each_row_names_it(open: &Open) {
    let (fixture, lease) = leased_with_events(open, 1_002).await;
    let commit = send(&fixture, &lease, LARGEST, Some(200)).await;
    for _repeat in 0..2 {
        assert_eq!(expect_next(fixture.commit(&commit).await).seq, 1_001);
    }
    assert_eq!(fixture.endpoint("ep_a").await.backlog_events, 2);
    assert_eq!(delivered_and_failed(&fixture).await, (1_000, 0));
    let logged = rows(&fixture).await.into_iter().map(|it| (it.seq, it.row.event_id.to_string(), it.row.batch));
    assert!(logged.eq((1..=1_000).map(|seq| (seq, format!("{seq:04}"), commit.row.batch))));
}

async fn a_split_uses_no_attempt_and_after_two_the_head_goes_alone(open: &Open) {
    let (fixture, mut lease) = leased_with_events(open, 30).await;
    let mut sent = Vec::new();
    for status in [500, 422, 200, 200, 200, 200] {
        let commit = send(&fixture, &lease, EIGHT, Some(status)).await;
        sent.push((lease.seq, commit.followers.len() + 1));
        fixture.commit(&commit).await;
        lease = expect_next(fixture.commit(&commit).await);
        assert_eq!((lease.attempt, lease.pool), (1, Pool::Healthy));
    }
    assert_eq!(sent, [(1, 8), (1, 4), (1, 1), (2, 2), (4, 4), (8, 8)]);
    assert_eq!((fixture.quota_used().await, delivered_and_failed(&fixture).await), (0, (15, 0)));
    assert_eq!(rows(&fixture).await.iter().filter(|it| it.row.is_split()).count(), 2);
}

async fn after_an_unanswered_batch_the_lane_pauses_and_the_head_goes_alone(open: &Open) {
    for status in [None, Some(504)] {
        let (fixture, lease) = leased_with_events(open, 30).await;
        let step = fixture.commit(&send(&fixture, &lease, EIGHT, status).await).await.next_step;
        let pause = Policy::default().timeout;
        assert!(matches!(step, NextStep::Waiting { wait, .. } if wait == pause), "{step:?}");
        fixture.advance(pause);
        assert_eq!((fixture.due(Pool::Suspect).await, fixture.quota_used().await), (vec![lane("ep_a")], 0));
        assert!(fixture.endpoint("ep_a").await.health.probe.is_none());
        let alone = send(&fixture, &fixture.lease(&lane("ep_a")).await, EIGHT, Some(200)).await;
        assert_eq!((alone.seq, alone.attempt, alone.followers.len()), (1, 1, 0));
    }
}

async fn a_lane_keeps_to_the_size_that_works_and_seldom_tries_a_larger_one(open: &Open) {
    let (fixture, mut lease) = leased_with_events(open, 60).await;
    let mut sent = Vec::new();
    for (status, wait_ms) in [(403, 0), (200, 0), (403, 0), (200, 0), (200, CEILING_MS - 1), (200, 1), (200, 0)] {
        let commit = send(&fixture, &lease, EIGHT, Some(status)).await;
        sent.push(commit.followers.len() + 1);
        fixture.commit(&Commit { wants_next: false, ..commit }).await;
        fixture.advance(Duration::from_millis(wait_ms));
        lease = fixture.lease(&lane("ep_a")).await;
    }
    assert_eq!((sent, fixture.quota_used().await), (vec![8, 4, 8, 4, 4, 4, 8], 0));
}

async fn a_failure_that_cannot_depend_on_the_content_counts_once_and_drops_only_the_head(open: &Open) {
    let (fixture, lease) = leased_with_events(open, 9).await;
    fixture.commit(&Commit { next: AfterFailure::Drop, ..send(&fixture, &lease, EIGHT, Some(429)).await }).await;
    assert_eq!((fixture.dropped_ids("ep_a").await, fixture.quota_used().await), (vec!["0001".to_owned()], 1));
    let next = send(&fixture, &fixture.lease(&lane("ep_a")).await, EIGHT, Some(200)).await;
    assert_eq!((next.seq, next.attempt, next.followers.len()), (2, 1, 7));
}

async fn backlog_limits_drop_no_event_of_a_batch_in_flight(open: &Open) {
    let mut policy = Policy::default();
    policy.limits.backlog_events = 10;
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    publish(&fixture, 1..=10).await;
    let commit = send(&fixture, &fixture.lease(&lane("ep_a")).await, EIGHT, Some(200)).await;
    publish(&fixture, 11..=12).await;
    assert_eq!(fixture.dropped_ids("ep_a").await, ["0009", "0010"]);
    assert_eq!(fixture.deliver_from(expect_next(fixture.commit(&commit).await)).await, ["0011", "0012"]);
}

async fn a_batch_in_flight_does_not_count_as_evictable(open: &Open) {
    let (fixture, lease) = leased_with_events(open, 8).await;
    assert_eq!(fixture.store.lease_followers(&lease, EIGHT).await.unwrap().len(), 7);
    fixture.disable("ep_a").await;
    let evictable = async || fixture.run_maintenance().await.memory[0].footprint.evictable;
    assert_eq!(evictable().await, 0);
    publish(&fixture, 9..=9).await;
    assert!(evictable().await > 0);
}

async fn a_batch_whose_lease_was_taken_over_records_nothing(open: &Open) {
    let (fixture, lease) = leased_with_events(open, 9).await;
    let late = send(&fixture, &lease, EIGHT, Some(200)).await;
    fixture.advance(LEASE);
    let successor = fixture.lease(&lane("ep_a")).await;
    for commit in [late.clone(), Commit { token: successor.token, ..late.clone() }] {
        assert!(matches!(fixture.commit(&commit).await.next_step, NextStep::Lost));
    }
    assert_eq!(fixture.store.lease_followers(&lease, EIGHT).await.unwrap(), []);
    assert_eq!(send(&fixture, &successor, EIGHT, Some(200)).await.row.batch, late.row.batch);
}

async fn erased_events_are_left_out_and_responses_to_batches_are_erased(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let erase = async |hash| erase_contact(fixture.store.as_ref(), &ws("w"), &ep("ep_a"), ContactHash(hash)).await;
    publish(&fixture, 1..=12).await;
    erase(2).await;
    let first = send(&fixture, &fixture.lease(&lane("ep_a")).await, EIGHT, Some(200)).await;
    assert_eq!(first.row.batch.unwrap().events, 7);
    let second = send(&fixture, &expect_next(fixture.commit(&first).await), EIGHT, Some(200)).await;
    assert_eq!(rows(&fixture).await[0].row.excerpt, "a response body");
    erase(10).await;
    fixture.commit(&second).await;

    let rows: Vec<_> = rows(&fixture).await.into_iter().map(|it| it.row).collect();
    assert_eq!((rows[1].outcome, rows[1].batch), (Outcome::Skipped(SkipReason::Erased), None));
    assert_eq!((rows[9].outcome, rows[9].contact, rows[10].contact.is_some()), (Outcome::Delivered, None, true));
    assert!(rows[1..].iter().all(|row| row.excerpt.is_empty()), "{rows:?}");
    assert_eq!(rows[0].excerpt, "a response body", "the first batch did not have the contact");
    erase(9).await;
    assert_eq!(self::rows(&fixture).await[0].row.excerpt, "a response body", "that event was in the next batch");
    erase(8).await;
    assert_eq!(self::rows(&fixture).await[0].row.excerpt, "", "that event was its last");
}
