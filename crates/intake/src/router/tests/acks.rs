//! Tests of when the router appends and acknowledges events that arrive one after another.

use std::time::Duration;

use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::fakes::{Failure, Op};
use super::fixture::RouterFixture;
use crate::router::APPEND_INTERVAL;
use crate::session::ACK_INTERVAL;

const MS: Duration = Duration::from_millis(1);

/// Publishes events to a running router, one per millisecond, and then runs `check` before the router stops.
async fn publish_and_check(fixture: &RouterFixture, prefetch: u16, events: usize, check: impl AsyncFnOnce()) {
    let stop = CancellationToken::new();
    tokio::join!(fixture.router(prefetch).run(stop.clone()), async {
        for number in 0..events {
            fixture.publish("acme", &format!("acme-{number}")).await;
            sleep(MS).await;
        }
        check().await;
        stop.cancel();
    });
}

#[tokio::test(start_paused = true)]
async fn a_single_event_is_acknowledged_at_once() {
    let fixture = RouterFixture::new().await;
    publish_and_check(&fixture, 512, 1, async || assert_eq!(fixture.broker.depth(), (0, 0))).await;
}

#[tokio::test(start_paused = true)]
async fn events_that_follow_each_other_closely_share_an_acknowledgement() {
    let fixture = RouterFixture::new().await;
    publish_and_check(&fixture, 512, 5, async || {
        assert_eq!(fixture.broker.depth(), (0, 4));
        sleep(ACK_INTERVAL).await;
        assert_eq!((fixture.broker.depth(), fixture.faults.count(Op::Ack)), ((0, 0), 2));
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn events_that_follow_each_other_closely_share_an_append() {
    let fixture = RouterFixture::new().await;
    publish_and_check(&fixture, 512, 5, async || {
        let appends = fixture.faults.count(Op::Append);
        sleep(APPEND_INTERVAL).await;
        assert_eq!((fixture.broker.depth(), fixture.faults.count(Op::Append)), ((0, 0), appends + 1));
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn waiting_events_use_at_most_an_eighth_of_the_prefetch() {
    let fixture = RouterFixture::new().await;
    publish_and_check(&fixture, 32, 5, async || assert_eq!(fixture.broker.depth(), (0, 0))).await;
}

#[tokio::test(start_paused = true)]
async fn a_router_that_stops_acknowledges_the_events_that_wait() {
    let fixture = RouterFixture::new().await;
    publish_and_check(&fixture, 512, 5, async || assert_eq!(fixture.broker.depth(), (0, 4))).await;
    assert_eq!(fixture.broker.depth(), (0, 0));
}

#[tokio::test(start_paused = true)]
async fn a_rejected_message_is_acknowledged_without_waiting() {
    let fixture = RouterFixture::new().await;
    publish_and_check(&fixture, 512, 1, async || {
        fixture.publish_poison("not json").await;
        fixture.publish("acme", "acme-1").await;
        sleep(MS).await;
        assert_eq!((fixture.broker.depth(), fixture.broker.rejected().len()), ((0, 1), 1), "only the event waits");
        sleep(APPEND_INTERVAL + ACK_INTERVAL).await;
        assert_eq!(fixture.broker.depth(), (0, 0));
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_slow_store_does_not_delay_the_acknowledgement_of_stored_events() {
    let fixture = RouterFixture::new().await;
    publish_and_check(&fixture, 512, 5, async || {
        sleep(APPEND_INTERVAL - 4 * MS).await;
        *fixture.faults.append_duration.lock() = 100 * ACK_INTERVAL;
        fixture.publish("acme", "acme-5").await;
        sleep(ACK_INTERVAL).await;
        assert_eq!(fixture.broker.depth(), (0, 1));
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn events_whose_acknowledgement_fails_are_counted_and_delivered_once() {
    let fixture = RouterFixture::new().await;
    *fixture.faults.plan.lock() = vec![(Op::Ack, 2, Failure::Before)];
    let is_empty = || fixture.broker.depth() == (0, 0);
    publish_and_check(&fixture, 512, 5, async || fixture.until("the queue is empty", is_empty).await).await;
    assert_eq!(fixture.faults.count(Op::Subscribe), 2);
    assert_eq!(["Received", "Routed", "Duplicate"].map(|signal| fixture.recorder.count(signal)), [5, 5, 0]);
    assert_eq!(fixture.delivered("acme").await, ["acme-0", "acme-1", "acme-2", "acme-3", "acme-4"]);
}
