//! A subscription has its priority only after the store has accepted a write.

use std::num::NonZeroU16;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::fakes::{Failure, Op};
use super::fixture::RouterFixture;

const PRIORITY: Option<NonZeroU16> = NonZeroU16::new(7);

/// Routes thirty events, and returns the priority of each subscription once there have been `count`.
async fn subscriptions(fixture: &RouterFixture, count: usize) -> Vec<Option<NonZeroU16>> {
    fixture.publish_thirty().await;
    let mut router = fixture.router(8);
    router.priority = PRIORITY;
    let stop = CancellationToken::new();
    tokio::join!(router.run(stop.clone()), async {
        fixture.until("the router has subscribed", || fixture.faults.priorities.lock().len() >= count).await;
        fixture.until("the queue is empty", || fixture.broker.depth() == (0, 0)).await;
        tokio::time::sleep(Duration::from_secs(600)).await;
        stop.cancel();
    });
    fixture.assert_thirty("").await;
    fixture.faults.priorities.lock().clone()
}

#[tokio::test(start_paused = true)]
async fn a_working_router_subscribes_once() {
    assert_eq!(subscriptions(&RouterFixture::new().await, 1).await, [PRIORITY]);
}

#[tokio::test(start_paused = true)]
async fn a_router_whose_writes_are_slow_subscribes_without_its_priority_first() {
    let fixture = RouterFixture::new().await;
    *fixture.faults.persist_duration.lock() = Duration::from_secs(2);
    assert_eq!(subscriptions(&fixture, 2).await, [None, PRIORITY]);
}

#[tokio::test(start_paused = true)]
async fn a_router_that_has_given_up_its_queue_takes_it_back_only_after_a_write() {
    let fixture = RouterFixture::new().await;
    let mut plan = vec![(Op::Append, 1, Failure::Hang)];
    plan.extend((2..10).map(|nth| (Op::Persist, nth, Failure::Before)));
    *fixture.faults.plan.lock() = plan;
    assert_eq!(subscriptions(&fixture, 3).await, [PRIORITY, None, PRIORITY]);
}
