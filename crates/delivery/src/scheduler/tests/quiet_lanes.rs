//! Tests of how long the outcome of a quiet lane waits for others.

use std::time::Duration;

use recadero_core::ids::LaneId;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::{SchedulerFixture, event, lane, until_delivered};

/// The time until a delivery is recorded, if an append to `next` begins after two milliseconds.
async fn recorded_after(next: LaneId) -> Duration {
    let fixture = SchedulerFixture::new(16).await;
    let (waker, started_at) = (fixture.waker.clone(), Instant::now());
    fixture.append("1").await;
    tokio::spawn(async move {
        sleep(Duration::from_millis(2)).await;
        waker.reserve(&[event("2", vec![next])]).expect("permits are free").use_pre_leases(Vec::new());
    });
    until_delivered(fixture, "1/1").await;
    started_at.elapsed()
}

#[tokio::test(start_paused = true)]
async fn the_outcome_of_a_quiet_lane_waits_for_25_milliseconds() {
    assert_eq!(recorded_after(LaneId { index: 1, ..lane() }).await, Duration::from_millis(25));
}

#[tokio::test(start_paused = true)]
async fn the_next_event_of_a_quiet_lane_ends_the_wait() {
    assert_eq!(recorded_after(lane()).await, Duration::from_millis(2));
}

#[tokio::test(start_paused = true)]
async fn a_shutdown_ends_the_wait() {
    let fixture = SchedulerFixture::new(16).await;
    fixture.append("1").await;
    let stop = CancellationToken::new();
    let running = tokio::spawn(fixture.scheduler.run(stop.clone()));
    sleep(Duration::from_millis(2)).await;
    assert_eq!(*fixture.receiver.0.lock(), ["1/1"]);
    let stopped_at = Instant::now();
    stop.cancel();
    running.await.unwrap();
    assert_eq!(stopped_at.elapsed(), Duration::ZERO);
}
