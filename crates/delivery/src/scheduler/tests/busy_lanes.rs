//! Tests of lanes that an append leases before their previous worker has ended.

use std::sync::Arc;

use recadero_core::store::lease::Pool;

use super::{SchedulerFixture, count_due, lane, stopped, until_given_back};
use crate::permits::AttemptSlot;
use crate::scheduler::{PendingWake, SchedulerEvent, Worker};
use crate::worker::Yielded;

/// A fixture in which an append has leased the lane although worker `id` has not left it yet.
async fn pre_leased_while_busy(id: u64) -> SchedulerFixture {
    let mut fixture = SchedulerFixture::new(16).await;
    assert!(fixture.scheduler.permits.try_acquire(Pool::Healthy, &lane().workspace));
    let slot = Arc::new(AttemptSlot::default());
    fixture.scheduler.workers.insert(id, Worker { slot, pool: Pool::Healthy, lane: lane() });
    fixture.scheduler.busy.insert(lane(), PendingWake::Nothing);
    fixture.append("1").await;
    let event = fixture.scheduler.events.1.recv().await.expect("an event for the pre-lease");
    fixture.scheduler.handle_event(event);
    fixture.scheduler.enqueue_ready(Pool::Healthy, lane());
    assert_eq!(fixture.free(), 11, "only the worker has a permit");
    fixture
}

#[tokio::test]
async fn a_lane_that_is_pre_leased_while_its_worker_leaves_is_delivered() {
    let mut fixture = pre_leased_while_busy(7).await;
    fixture.scheduler.handle_event(SchedulerEvent::Yielded { worker: 7, yielded: Yielded::NothingToDo });
    assert_eq!(fixture.run_until(1).await, ["1/1"]);
}

#[tokio::test]
async fn a_lane_that_is_pre_leased_while_its_worker_leaves_is_given_back_at_shutdown() {
    let fixture = pre_leased_while_busy(7).await;
    fixture.scheduler.run(stopped()).await;
    assert_eq!(count_due(&fixture.store).await, 1);
}

#[tokio::test]
async fn a_lane_that_is_pre_leased_while_its_worker_leaves_is_given_back_without_a_free_permit() {
    let mut fixture = pre_leased_while_busy(7).await;
    while fixture.scheduler.permits.try_acquire(Pool::Healthy, &lane().workspace) {}
    let (lane, token) = fixture.scheduler.busy[&lane()].lease_of(&lane()).expect("the lane is leased");
    fixture.scheduler.claim_pre_leased(lane, token);
    until_given_back(&fixture.store).await;
}
