//! Tests of events that wait for the store's disk.

use std::time::Duration;

use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::fakes::{Failure, Op};
use super::fixture::RouterFixture;

const SYNC: Duration = Duration::from_secs(1);
const STEP: Duration = Duration::from_millis(100);

async fn fixture_with_disk() -> RouterFixture {
    let fixture = RouterFixture::new().await;
    *fixture.faults.sync_duration.lock() = Some(SYNC);
    fixture
}

/// Runs a router during `steps`, and until it has stopped.
async fn with_router(fixture: &RouterFixture, steps: impl AsyncFnOnce()) {
    let stop = CancellationToken::new();
    tokio::join!(fixture.router(512).run(stop.clone()), async {
        steps().await;
        stop.cancel();
    });
}

async fn publish_apart(fixture: &RouterFixture, ids: &[&str]) {
    for id in ids {
        fixture.publish("acme", id).await;
        sleep(STEP).await;
    }
}

#[tokio::test(start_paused = true)]
async fn an_event_is_acknowledged_after_its_sync_and_neither_its_delivery_nor_later_events_wait() {
    let fixture = fixture_with_disk().await;
    with_router(&fixture, async || {
        publish_apart(&fixture, &["a", "b", "c"]).await;
        assert_eq!(fixture.delivered("acme").await, ["a", "b", "c"]);
        assert_eq!(fixture.broker.depth(), (0, 3));
        sleep(SYNC - 3 * STEP + STEP / 2).await;
        assert_eq!(fixture.broker.depth(), (0, 2));
        sleep(2 * STEP).await;
        assert_eq!(fixture.broker.depth(), (0, 0));
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_router_that_stops_waits_for_the_sync() {
    let fixture = fixture_with_disk().await;
    with_router(&fixture, async || publish_apart(&fixture, &["a"]).await).await;
    assert_eq!(fixture.broker.depth(), (0, 0));
}

#[tokio::test(start_paused = true)]
async fn after_a_failed_sync_the_broker_delivers_the_events_again() {
    let fixture = fixture_with_disk().await;
    fixture.faults.plan.lock().push((Op::Sync, 2, Failure::Before));
    with_router(&fixture, async || {
        publish_apart(&fixture, &["a", "b", "c"]).await;
        sleep(SYNC).await;
        let (ready, unacknowledged) = fixture.broker.depth();
        assert_eq!(ready + unacknowledged, 2, "only the first event is on disk");
        fixture.until("the queue is empty", || fixture.broker.depth() == (0, 0)).await;
    })
    .await;
    assert_eq!(fixture.faults.count(Op::Subscribe), 2);
    assert_eq!(fixture.delivered("acme").await, ["a", "b", "c"]);
}

#[tokio::test(start_paused = true)]
async fn after_a_failed_append_no_event_is_appended_until_the_earlier_ones_are_on_disk() {
    let fixture = fixture_with_disk().await;
    with_router(&fixture, async || {
        publish_apart(&fixture, &["a"]).await;
        let failing = fixture.faults.count(Op::Append) + 1;
        fixture.faults.plan.lock().push((Op::Append, failing, Failure::Before));
        publish_apart(&fixture, &["b"]).await;
        sleep(SYNC - 3 * STEP).await;
        assert_eq!(fixture.faults.count(Op::Append), failing, "the store may have lost the first event");
        fixture.until("the queue is empty", || fixture.broker.depth() == (0, 0)).await;
    })
    .await;
    assert_eq!(fixture.faults.count(Op::Subscribe), 1);
    assert_eq!(fixture.delivered("acme").await, ["a", "b"]);
}
