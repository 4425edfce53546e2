//! Tests of the router while RabbitMQ accepts no publishes: events are processed, and no rejected message is lost.

use std::sync::Arc;

use recadero_core::messaging::publisher::OutgoingMessage;
use recadero_core::messaging::rejects::REASON_HEADER;
use recadero_core::store::StoreError;
use recadero_core::store::append::MemoryUsage;
use tokio_util::sync::CancellationToken;

use super::fakes::{Failure, Op};
use super::fixture::{RouterFixture, WORKSPACES, reason};
use crate::rejecter::DEAD_LETTER_AFTER;

/// The number of unpublished messages that a router holds with a prefetch of 8.
const HELD_MAX: usize = 2;

fn set_alarm(fixture: &RouterFixture, is_on: bool) {
    *fixture.faults.alarm.lock() = is_on;
}

fn has_reason(message: &OutgoingMessage) -> bool {
    message.properties.headers.contains_key(REASON_HEADER)
}

#[tokio::test(start_paused = true)]
async fn events_are_processed_during_an_alarm_and_rejected_messages_published_after_it() {
    let fixture = RouterFixture::new().await;
    set_alarm(&fixture, true);
    fixture.publish_poison("not json").await;
    fixture.publish_thirty().await;
    let stop = CancellationToken::new();
    tokio::join!(fixture.router(8).run(stop.clone()), async {
        fixture.until("the events are acknowledged", || fixture.broker.depth() == (0, HELD_MAX)).await;
        assert!(fixture.broker.rejected().is_empty());
        assert_eq!(fixture.recorder.count("Routed"), 30);
        assert_eq!(fixture.recorder.count("Broker { connected: false"), 0);
        assert_eq!(fixture.recorder.count("RejectsHeld { count: 1, detail: Some("), 1, "reported once for each count");
        set_alarm(&fixture, false);
        fixture.until("the rejected messages are published", || fixture.broker.depth() == (0, 0)).await;
        stop.cancel();
    });
    fixture.assert_thirty("an alarm").await;
    assert_eq!((fixture.broker.rejected().len(), fixture.recorder.count("Rejected {")), (2, 2));
    assert_eq!(fixture.recorder.count("RejectsHeld { count: 0, detail: None"), 1);
}

#[tokio::test(start_paused = true)]
async fn rabbitmq_dead_letters_rejected_messages_beyond_the_limits() {
    let fixture = RouterFixture::new().await;
    set_alarm(&fixture, true);
    for _ in 0..20 {
        fixture.publish_poison("not json").await;
    }
    fixture.publish("acme", "acme-0").await;
    let stop = CancellationToken::new();
    tokio::join!(fixture.router(8).run(stop.clone()), async {
        fixture.until("the event is acknowledged", || fixture.broker.depth() == (0, HELD_MAX)).await;
        assert_eq!(fixture.broker.rejected().len(), 20 - HELD_MAX);
        tokio::time::sleep(DEAD_LETTER_AFTER).await;
        fixture.until("the router holds nothing", || fixture.broker.depth() == (0, 0)).await;
        assert!(!fixture.broker.rejected().iter().any(has_reason));
        set_alarm(&fixture, false);
        fixture.publish_poison("not json").await;
        fixture.until("another message is rejected", || fixture.broker.rejected().len() == 21).await;
        assert!(has_reason(&fixture.broker.rejected()[20]), "published, not dead-lettered, once that is possible");
        stop.cancel();
    });
    assert_eq!(fixture.delivered("acme").await, ["acme-0"]);
    assert_eq!(fixture.recorder.count("Rejected { reason: \"not_json\""), 21);
}

/// Crashes the first router at each of its await points. Another router continues during and after the alarm.
#[tokio::test(start_paused = true)]
async fn a_crash_during_an_alarm_loses_repeats_and_reorders_nothing() {
    for polls in 1..200 {
        let fixture = RouterFixture::new().await;
        set_alarm(&fixture, true);
        fixture.publish_poison("not json").await;
        fixture.publish_thirty().await;
        let mut first = Box::pin(fixture.router(8).run(CancellationToken::new()));
        for _ in 0..polls {
            assert!(futures_util::poll!(&mut first).is_pending());
        }
        drop(first);
        let stop = CancellationToken::new();
        tokio::join!(fixture.router(8).run(stop.clone()), async {
            fixture.until("the events are acknowledged", || fixture.broker.depth() == (0, HELD_MAX)).await;
            set_alarm(&fixture, false);
            fixture.until("the queue is empty", || fixture.broker.depth() == (0, 0)).await;
            stop.cancel();
        });
        fixture.assert_thirty(&format!("stopped after {polls} polls")).await;
        assert_eq!(fixture.broker.rejected().len(), 2);
    }
}

/// Acknowledged messages are not redelivered, so the dedupe window need not be as long as an alarm.
#[tokio::test(start_paused = true)]
async fn after_a_lost_connection_only_the_rejected_messages_are_redelivered() {
    let fixture = RouterFixture::new().await;
    set_alarm(&fixture, true);
    fixture.publish_poison("not json").await;
    for n in 0..10 {
        fixture.publish("acme", &format!("acme-{n}")).await;
    }
    let stop = CancellationToken::new();
    tokio::join!(fixture.router(8).run(stop.clone()), async {
        fixture.until("the events are acknowledged", || fixture.broker.depth() == (0, 1)).await;
        let appends = fixture.faults.count(Op::Append);
        fixture.faults.closed.notify_waiters();
        fixture.publish("bolt", "bolt-0").await;
        fixture.until("the later event is acknowledged", || fixture.broker.depth() == (0, 1)).await;
        assert_eq!(fixture.faults.count(Op::Subscribe), 2);
        assert!(fixture.faults.count(Op::Append) <= appends + 2, "one to get the routing, one for the event");
        set_alarm(&fixture, false);
        fixture.until("the queue is empty", || fixture.broker.depth() == (0, 0)).await;
        stop.cancel();
    });
    assert_eq!(fixture.delivered("acme").await.len(), 10);
    assert_eq!(fixture.broker.rejected().len(), 1);
}

/// Publishing has only a few channels, and the API needs them too.
#[tokio::test(start_paused = true)]
async fn no_publish_of_a_rejected_message_stays_in_progress_while_the_store_is_full() {
    let fixture = RouterFixture::new().await;
    *fixture.faults.plan.lock() = vec![(Op::Reject, 1, Failure::Hang)];
    fixture.faults.check(|_| Some(StoreError::Full("OOM".to_owned())));
    *fixture.faults.memory_usage.lock() = MemoryUsage { used: 10, max: 10, fullest: (10, 10), is_incomplete: false };
    fixture.publish_poison("not json").await;
    fixture.publish("acme", "acme-0").await;
    let stop = CancellationToken::new();
    tokio::join!(fixture.router(8).run(stop.clone()), async {
        fixture
            .until("the rejected message is being published", || Arc::strong_count(&fixture.faults.rejecting) == 2)
            .await;
        fixture.until("the router holds nothing", || fixture.broker.depth() == (2, 0)).await;
        assert_eq!(Arc::strong_count(&fixture.faults.rejecting), 1);
        stop.cancel();
    });
}

/// Later events wait until the refused one is dead-lettered, because it could not be stored after them.
#[tokio::test(start_paused = true)]
async fn an_event_that_the_store_refuses_does_not_stop_the_intake_during_an_alarm() {
    let fixture = RouterFixture::new().await;
    set_alarm(&fixture, true);
    fixture.faults.check(|items| {
        let refused = items.iter().any(|item| item.id.as_str() == "acme-3");
        refused.then(|| StoreError::Refused("WRONGTYPE".to_owned()))
    });
    fixture.publish_thirty().await;
    let stop = CancellationToken::new();
    tokio::join!(fixture.router(8).run(stop.clone()), async {
        fixture.until("the events are acknowledged", || fixture.broker.depth() == (0, 1)).await;
        set_alarm(&fixture, false);
        fixture.until("the queue is empty", || fixture.broker.depth() == (0, 0)).await;
        stop.cancel();
    });
    for workspace in WORKSPACES {
        let expected: Vec<_> = (0..10).map(|n| format!("{workspace}-{n}")).filter(|id| id != "acme-3").collect();
        assert_eq!(fixture.delivered(workspace).await, expected);
    }
    let rejected = fixture.broker.rejected();
    assert_eq!(rejected.iter().filter(|message| has_reason(message)).map(reason).collect::<Vec<_>>(), ["not_json"]);
    assert_eq!(rejected.len(), 2);
}
