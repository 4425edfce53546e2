//! Tests of lanes that are leased before their previous worker has ended.

use recadero_core::store::short_forms::ShortForms;
use std::sync::Arc;
use std::time::Duration;

use recadero_core::store::lease::{ClaimRequest, Pool, Token};

use super::{SchedulerFixture, count_due, lane, stopped, until_given_back};
use crate::permits::AttemptSlot;
use crate::scheduler::{SchedulerEvent, Worker};
use crate::worker::Yielded;

/// A fixture in which an append has leased the lane although its worker has not left it yet.
async fn pre_leased_while_busy() -> SchedulerFixture {
    let mut fixture = SchedulerFixture::new(16).await;
    assert!(fixture.scheduler.permits.try_acquire(Pool::Healthy, &lane().workspace));
    let slot = Arc::new(AttemptSlot::default());
    fixture.scheduler.lanes.start(lane(), Worker { number: 7, slot, pool: Pool::Healthy });
    fixture.append("1").await;
    let event = fixture.scheduler.events.1.recv().await.expect("an event for the pre-lease");
    fixture.scheduler.handle_event(event);
    fixture.scheduler.enqueue_ready(Pool::Healthy, lane());
    assert_eq!(fixture.free(), 11, "only the worker has a permit");
    fixture
}

#[tokio::test]
async fn a_lane_that_is_pre_leased_while_its_worker_leaves_is_delivered() {
    let mut fixture = pre_leased_while_busy().await;
    fixture.scheduler.handle_event(SchedulerEvent::Yielded { lane: lane(), yielded: Yielded::NothingToDo });
    assert_eq!(fixture.run_until(1).await, ["1/1"]);
}

#[tokio::test]
async fn a_lane_that_is_pre_leased_while_its_worker_leaves_is_given_back_at_shutdown() {
    let fixture = pre_leased_while_busy().await;
    fixture.scheduler.run(stopped()).await;
    assert_eq!(count_due(&fixture.store).await, 1);
}

#[tokio::test]
async fn a_lane_that_is_pre_leased_while_its_worker_leaves_is_given_back_without_a_free_permit() {
    let mut fixture = pre_leased_while_busy().await;
    while fixture.scheduler.permits.try_acquire(Pool::Healthy, &lane().workspace) {}
    let (lane, token) = fixture.scheduler.lanes.deferred_leases().next().expect("the lane is leased");
    fixture.scheduler.claim_pre_leased(lane, token);
    until_given_back(&fixture.store).await;
}

#[tokio::test]
async fn a_claim_that_returns_while_the_lane_has_a_worker_waits_for_that_worker() {
    let mut fixture = pre_leased_while_busy().await;
    let (_, token) = fixture.scheduler.lanes.deferred_leases().next().expect("the lane is leased");
    fixture.store.give_back_one(&lane(), token).await.expect("give_back");
    let (pool, requests) = (Pool::Healthy, vec![ClaimRequest::new(lane(), Token(8), None)]);
    let claims = fixture.store.claim_uncached(&requests).await.expect("claim");
    let scheduler = &mut fixture.scheduler;
    assert!(scheduler.permits.try_acquire(pool, &lane().workspace));
    scheduler.claiming[pool] += 1;
    scheduler.handle_event(SchedulerEvent::Claimed { pool, requests, claims, requested_at: Duration::ZERO });
    assert_eq!(fixture.free(), 11, "only the worker has a permit");
    fixture.scheduler.handle_event(SchedulerEvent::Yielded { lane: lane(), yielded: Yielded::NothingToDo });
    assert_eq!(fixture.run_until(1).await, ["1/1"]);
}
