//! Tests of the router with a broker and a store that fail on demand.

mod acks;
mod alarms;
mod fakes;
mod fixture;
mod sharing;
mod syncs;
mod turns;

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use recadero_core::ids::{Partition, WorkspaceId};
use recadero_core::messaging::broker::Broker;
use recadero_core::store::StoreError;
use recadero_core::store::append::{Append, MemoryUsage};
use recadero_memory::broker::LocalBroker;
use tokio_util::sync::CancellationToken;

use self::fakes::{Failure, Op};
use self::fixture::{EXCHANGE, PARTITIONS, RouterFixture, WORKSPACES, lane, reason};
use super::STORE_WAIT_MAX;

#[tokio::test(start_paused = true)]
async fn events_reach_their_lanes_in_order_and_poison_is_rejected() {
    let fixture = RouterFixture::new().await;
    // The id occurs twice in one batch, and the routing is not cached yet.
    fixture.publish("acme", "acme-0").await;
    fixture.publish_thirty().await;
    fixture.publish("acme", "acme-3").await;
    fixture.publish("unknown", "x").await;
    fixture.route().await;
    fixture.assert_thirty("no faults").await;
    assert_eq!(fixture.broker.rejected().len(), 1);
    assert_eq!(fixture.recorder.woken.lock().len(), 3, "each idle lane became ready once");
    let counts =
        ["Received", "Routed", "Duplicate", "Unmatched", "Rejected"].map(|signal| fixture.recorder.count(signal));
    assert_eq!(counts, [33, 30, 2, 1, 1]);
    assert_eq!(fixture.faults.count(Op::Ack), fixture.faults.count(Op::Persist), "one acknowledgement per batch");
    assert!(fixture.faults.count(Op::Ack) <= 5, "events are taken in batches");
}

#[tokio::test(start_paused = true)]
async fn pre_leases_of_an_append_are_handed_over() {
    let fixture = RouterFixture::new().await;
    fixture.recorder.permits.store(2, Ordering::Relaxed);
    fixture.publish_thirty().await;
    fixture.route().await;
    let reservations = fixture.recorder.reservations.lock();
    assert!(reservations.unanswered.is_empty());
    assert!(!reservations.pre_leases.is_empty());
    assert_eq!(reservations.pre_leases.len() + fixture.recorder.woken.lock().len(), 3, "leased or ready, but not both");
}

#[tokio::test(start_paused = true)]
async fn a_filled_queue_of_small_workspaces_is_leased_with_128_free_permits() {
    let fixture = RouterFixture::new().await;
    fixture.recorder.permits.store(128, Ordering::Relaxed);
    // This store makes a call for each partition.
    let is_in_first = |name: &String| Partition::of(&WorkspaceId::trusted(&**name), PARTITIONS) == Partition(0);
    for workspace in (0..).map(|number| format!("small{number}")).filter(is_in_first).take(200) {
        fixture.connect(&workspace).await;
        fixture.connect_another(&workspace, "ep_second").await;
        fixture.publish(&workspace, "first").await;
    }
    fixture.route_with(512).await;
    assert_eq!(fixture.recorder.reservations.lock().pre_leases.len(), 400);
}

#[tokio::test(start_paused = true)]
async fn a_batch_for_a_hundred_busy_lanes_is_one_call() {
    let fixture = RouterFixture::new().await;
    fixture.recorder.permits.store(128, Ordering::Relaxed);
    let is_in_first = |name: &String| Partition::of(&WorkspaceId::trusted(&**name), PARTITIONS) == Partition(0);
    let workspaces: Vec<String> = (0..).map(|number| format!("busy{number}")).filter(is_in_first).take(100).collect();
    for workspace in &workspaces {
        fixture.connect(workspace).await;
    }
    for round in 0..5 {
        for workspace in &workspaces {
            fixture.publish(workspace, &format!("event{round}")).await;
        }
    }
    fixture.route_with(512).await;
    let sizes = fixture.recorder.reservations.lock().sizes.clone();
    assert!(sizes.contains(&super::BATCH_MAX), "{sizes:?}");
}

#[tokio::test(start_paused = true)]
async fn a_reservation_is_dropped_if_its_append_gets_no_reply() {
    let fixture = RouterFixture::new().await;
    fixture.recorder.permits.store(2, Ordering::Relaxed);
    fixture.publish("acme", "acme-0").await;
    *fixture.faults.plan.lock() = vec![(Op::Append, 1, Failure::After)];
    fixture.route().await;
    let reservations = fixture.recorder.reservations.lock();
    assert_eq!(reservations.unanswered, [lane("acme")], "it may have been leased");
    assert!(reservations.pre_leases.is_empty() && fixture.recorder.woken.lock().is_empty());
}

/// Each operation fails at its first, second, … call, without effect or with its reply lost.
#[tokio::test(start_paused = true)]
async fn nothing_is_lost_repeated_or_reordered_whichever_operation_fails() {
    for op in [Op::Subscribe, Op::Next, Op::Ack, Op::AckEach, Op::Reject, Op::OpenAppender, Op::Append, Op::Persist] {
        for nth in 1..=12 {
            for failure in [Failure::Before, Failure::After] {
                let fixture = RouterFixture::new().await;
                fixture.publish_thirty().await;
                // Two failures in a row: the retry fails as well.
                *fixture.faults.plan.lock() = vec![(op, nth, failure), (op, nth + 1, failure)];
                fixture.route().await;
                fixture.assert_thirty(&format!("{op:?} {nth} {failure:?}")).await;
                let counts =
                    ["Received", "Routed", "Duplicate", "Rejected"].map(|signal| fixture.recorder.count(signal));
                // If only the reply to an acknowledgement is lost, the messages cannot be counted.
                if !matches!((op, failure), (Op::Ack | Op::AckEach, Failure::After)) {
                    assert_eq!(counts, [30, 30, 0, 1], "{op:?} {nth} {failure:?}");
                }
            }
        }
    }
}

/// Crashes the first router at each of its await points. Another router continues.
#[tokio::test(start_paused = true)]
async fn nothing_is_lost_repeated_or_reordered_wherever_a_router_crashes() {
    for polls in 1..200 {
        let fixture = RouterFixture::new().await;
        fixture.publish_thirty().await;
        let mut first = Box::pin(fixture.router(8).run(CancellationToken::new()));
        for _ in 0..polls {
            assert!(futures_util::poll!(&mut first).is_pending());
        }
        drop(first);
        fixture.route().await;
        fixture.assert_thirty(&format!("stopped after {polls} polls")).await;
    }
}

/// Two routers hold the same messages when one of them has lost its subscription without noticing.
#[tokio::test(start_paused = true)]
async fn two_routers_with_the_same_messages_deliver_them_once_in_order() {
    for (one, other) in [(1, 1), (3, 7), (31, 5)] {
        let fixture = RouterFixture::new().await;
        let double = RouterFixture { broker: LocalBroker::new(EXCHANGE), faults: Arc::default(), ..fixture };
        let fixture =
            RouterFixture { memory: double.memory.clone(), recorder: Arc::default(), ..RouterFixture::new().await };
        fixture.publish_thirty().await;
        double.publish_thirty().await;
        let stop = CancellationToken::new();
        let routing =
            futures_util::future::join(fixture.router(one).run(stop.clone()), double.router(other).run(stop.clone()));
        tokio::join!(routing, async {
            fixture.until("both queues are empty", || fixture.broker.depth() == (0, 0)).await;
            double.until("both queues are empty", || double.broker.depth() == (0, 0)).await;
            stop.cancel();
        });
        fixture.assert_thirty(&format!("{one} and {other} at a time")).await;
    }
}

#[tokio::test(start_paused = true)]
async fn an_event_that_the_store_keeps_refusing_is_rejected_and_the_others_are_stored() {
    for bad in ["acme-0", "acme-5", "cora-9"] {
        let fixture = RouterFixture::new().await;
        fixture.faults.check(move |items| refuse(items, |item| item.id.as_str() == bad));
        fixture.publish_thirty().await;
        fixture.route().await;
        for workspace in WORKSPACES {
            let expected: Vec<_> = (0..10).map(|n| format!("{workspace}-{n}")).filter(|id| id != bad).collect();
            assert_eq!(fixture.delivered(workspace).await, expected, "{bad}");
        }
        let rejected = fixture.broker.rejected();
        let store_errors: Vec<_> = rejected.iter().filter(|message| reason(message) == "store_error").collect();
        assert_eq!(store_errors.len(), 1, "{bad}");
        assert_eq!(store_errors[0].properties.message_id.as_deref(), Some(bad));
        assert_eq!(fixture.recorder.count("Rejected { reason: \"store_error\", detail: \"WRONGTYPE\""), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn an_event_that_is_refused_twice_and_then_accepted_keeps_its_position() {
    let fixture = RouterFixture::new().await;
    fixture.faults.check(refuse_first("acme-5", 3));
    fixture.publish_thirty().await;
    fixture.route().await;
    fixture.assert_thirty("refused once in its group and twice alone").await;
    assert_eq!(fixture.broker.rejected().len(), 1, "only the malformed message");
}

#[tokio::test(start_paused = true)]
async fn events_stay_with_rabbitmq_while_the_gate_is_closed_and_then_arrive_in_order() {
    // After a while, the router holds no message either.
    for (closed_for, depth) in [(STORE_WAIT_MAX / 2, (0, 3)), (STORE_WAIT_MAX * 3, (3, 0))] {
        let fixture = RouterFixture::new().await;
        fixture.gate.set_closed(true);
        for n in 0..3 {
            fixture.publish("acme", &format!("acme-{n}")).await;
        }
        tokio::join!(fixture.route(), async {
            tokio::time::sleep(closed_for).await;
            assert_eq!(fixture.broker.depth(), depth);
            assert_eq!(fixture.delivered("acme").await, [""; 0]);
            fixture.gate.set_closed(false);
        });
        assert_eq!(fixture.delivered("acme").await, ["acme-0", "acme-1", "acme-2"]);
    }
}

/// In an installation with one workspace, the control event is a later event of the same workspace. The store becomes
/// unavailable while that one is appended, in one case until the batch is redelivered, and then accepts the refused
/// event.
#[tokio::test(start_paused = true)]
async fn a_refused_event_is_never_stored_after_a_later_one_of_its_workspace() {
    for outage in [Duration::ZERO, STORE_WAIT_MAX * 3] {
        for (nth, failure) in (1..=18).flat_map(|nth| [(nth, Failure::Before), (nth, Failure::After)]) {
            let fixture = RouterFixture::new().await;
            // Once in its group and three times alone, in each of three rounds.
            fixture.faults.check(refuse_first("acme-0", 12));
            *fixture.faults.plan.lock() = vec![(Op::Append, nth, failure)];
            *fixture.faults.outage.lock() = outage;
            for n in 0..3 {
                fixture.publish("acme", &format!("acme-{n}")).await;
            }
            fixture.route().await;
            let mut all = fixture.delivered("acme").await;
            assert!(all.is_sorted(), "{nth} {failure:?}: {all:?}");
            let rejected = fixture.broker.rejected();
            all.extend(rejected.iter().map(|message| message.properties.message_id.clone().unwrap()));
            all.sort();
            assert_eq!(all, ["acme-0", "acme-1", "acme-2"], "{nth} {failure:?}: each is in its lane or rejected");
        }
    }
}

/// An event is refused repeatedly. Then the store becomes unavailable before or while the control event is stored.
#[tokio::test(start_paused = true)]
async fn no_event_is_rejected_if_the_store_becomes_unavailable_during_the_isolation() {
    for (nth, failure) in (1..=9).flat_map(|nth| [(nth, Failure::Before), (nth, Failure::After)]) {
        let fixture = RouterFixture::new().await;
        fixture.faults.check(refuse_first("acme-0", 4));
        *fixture.faults.plan.lock() = vec![(Op::Append, nth, failure), (Op::Append, nth + 1, failure)];
        fixture.publish_thirty().await;
        fixture.route().await;
        fixture.assert_thirty(&format!("{nth} {failure:?}")).await;
    }
}

#[tokio::test(start_paused = true)]
async fn no_event_is_rejected_if_the_store_temporarily_refuses_everything() {
    for refusals in 1..=12 {
        let fixture = RouterFixture::new().await;
        fixture.faults.check(refuse_first("", refusals));
        fixture.publish_thirty().await;
        fixture.route().await;
        fixture.assert_thirty(&format!("{refusals} refusals")).await;
    }
    for pause in [1, 10, 59, 61, 600].map(Duration::from_secs) {
        let fixture = RouterFixture::new().await;
        let recovery = tokio::time::Instant::now() + pause;
        fixture.faults.check(move |items| refuse(items, |_| tokio::time::Instant::now() < recovery));
        fixture.publish_thirty().await;
        fixture.route().await;
        fixture.assert_thirty(&format!("refused for {pause:?}")).await;
    }
}

#[tokio::test(start_paused = true)]
async fn refused_events_of_the_only_workspace_are_rejected_one_by_one() {
    let fixture = RouterFixture::new().await;
    fixture.faults.check(|items| refuse(items, |item| ["a0", "a1", "a4"].contains(&item.id.as_str())));
    for n in 0..6 {
        fixture.publish("acme", &format!("a{n}")).await;
    }
    let stop = CancellationToken::new();
    tokio::join!(fixture.router(8).run(stop.clone()), async {
        fixture.until("the queue is empty", || fixture.broker.depth() == (0, 0)).await;
        fixture.faults.check(|_| None);
        fixture.publish("acme", "a0").await;
        fixture.until("the queue is empty again", || fixture.broker.depth() == (0, 0)).await;
        stop.cancel();
    });
    assert_eq!(fixture.delivered("acme").await, ["a2", "a3", "a5", "a0"], "a0 was published again after the repair");
    let rejected = fixture.broker.rejected();
    let ids: Vec<_> = rejected.iter().map(|message| message.properties.message_id.as_deref().unwrap()).collect();
    assert_eq!(ids, ["a0", "a1", "a4"]);
}

#[tokio::test(start_paused = true)]
async fn no_event_is_rejected_while_the_store_refuses_everything() {
    let fixture = RouterFixture::new().await;
    fixture.faults.check(|items| refuse(items, |_| true));
    fixture.publish("acme", "acme-0").await;
    fixture.publish("bolt", "bolt-0").await;
    let stop = CancellationToken::new();
    tokio::join!(fixture.router(8).run(stop.clone()), async {
        tokio::time::sleep(Duration::from_secs(600)).await;
        assert!(fixture.broker.rejected().is_empty());
        fixture.faults.check(|items| refuse(items, |item| item.id.as_str() == "acme-0"));
        fixture.until("the queue is empty", || fixture.broker.depth() == (0, 0)).await;
        stop.cancel();
    });
    assert_eq!(fixture.broker.rejected().len(), 1, "once another event is accepted");
    assert_eq!(fixture.delivered("bolt").await, ["bolt-0"]);
}

#[tokio::test(start_paused = true)]
async fn events_stay_in_rabbitmq_while_the_store_is_full() {
    let fixture = RouterFixture::new().await;
    fixture.faults.check(|_| Some(StoreError::Full("OOM".to_owned())));
    *fixture.faults.memory_usage.lock() = MemoryUsage { used: 10, max: 10, fullest: (10, 10), is_incomplete: false };
    fixture.publish_thirty().await;
    let stop = CancellationToken::new();
    tokio::join!(fixture.router(8).run(stop.clone()), async {
        tokio::time::sleep(Duration::from_secs(30)).await;
        assert_eq!(fixture.broker.depth(), (23, 8), "the router holds no more than the prefetch");
        tokio::time::sleep(Duration::from_secs(3600)).await;
        assert_eq!(fixture.broker.depth(), (31, 0), "after the time limit the router holds nothing");
        assert_eq!(fixture.faults.count(Op::Subscribe), 1, "it does not subscribe while the store is full");
        assert_eq!(fixture.recorder.count("Intake { is_running: false"), 1, "reported once");
        fixture.faults.check(|_| None);
        *fixture.faults.memory_usage.lock() = MemoryUsage::default();
        fixture.until("the queue is empty", || fixture.broker.depth() == (0, 0)).await;
        stop.cancel();
    });
    fixture.assert_thirty("after an hour").await;
    assert_eq!(fixture.recorder.count("Intake { is_running: true"), 1);
}

#[tokio::test(start_paused = true)]
async fn a_router_stops_reporting_a_full_store_once_another_one_has_taken_over() {
    let fixture = RouterFixture::new().await;
    fixture.faults.check(|_| Some(StoreError::Full("OOM".to_owned())));
    *fixture.faults.memory_usage.lock() = MemoryUsage { used: 10, max: 10, fullest: (10, 10), is_incomplete: false };
    fixture.publish("acme", "acme-0").await;
    let stop = CancellationToken::new();
    tokio::join!(fixture.router(8).run(stop.clone()), async {
        fixture
            .until("the router holds nothing", || {
                fixture.recorder.count("Intake { is_running: false") == 1 && fixture.broker.depth() == (1, 0)
            })
            .await;
        let mut other = fixture.broker.subscribe(0, 8).await.unwrap();
        let taken = other.next(8).await.unwrap();
        other.ack(taken[0].tag).await.unwrap();
        *fixture.faults.memory_usage.lock() = MemoryUsage::default();
        fixture.until("the recovery is reported", || fixture.recorder.count("Intake { is_running: true") == 1).await;
        stop.cancel();
        other.close().await;
    });
}

#[tokio::test(start_paused = true)]
async fn a_store_that_never_responds_is_not_waited_for_forever() {
    for op in [Op::OpenAppender, Op::Append, Op::Persist] {
        let fixture = RouterFixture::new().await;
        fixture.publish_thirty().await;
        *fixture.faults.plan.lock() = vec![(op, 1, Failure::Hang)];
        fixture.route().await;
        fixture.assert_thirty(&format!("{op:?} hangs")).await;
        assert_eq!(fixture.faults.count(Op::Subscribe), 2);
    }
}

#[tokio::test(start_paused = true)]
async fn a_lost_subscription_is_detected_while_the_batch_waits_for_the_store() {
    let fixture = RouterFixture::new().await;
    fixture.publish_thirty().await;
    *fixture.faults.plan.lock() = vec![(Op::Append, 1, Failure::Hang)];
    let stop = CancellationToken::new();
    tokio::join!(fixture.router(8).run(stop.clone()), async {
        tokio::time::sleep(Duration::from_secs(1)).await;
        assert_eq!(fixture.broker.depth().1, 8, "the router holds its prefetch");
        fixture.faults.closed.notify_waiters();
        fixture.until("the queue is empty", || fixture.broker.depth() == (0, 0)).await;
        stop.cancel();
    });
    fixture.assert_thirty("subscription lost").await;
    assert_eq!(
        (fixture.recorder.count("Broker { connected: false"), fixture.recorder.count("Broker { connected: true")),
        (1, 2)
    );
}

#[tokio::test(start_paused = true)]
async fn a_stop_finishes_the_current_batch_and_starts_no_other() {
    let fixture = RouterFixture::new().await;
    fixture.publish_thirty().await;
    let stop = CancellationToken::new();
    let mut routing = Box::pin(fixture.router(8).run(stop.clone()));
    while fixture.faults.count(Op::Append) == 0 {
        assert!(futures_util::poll!(&mut routing).is_pending());
    }
    stop.cancel();
    routing.await;
    assert_eq!(fixture.broker.depth(), (23, 0), "eight are stored and acknowledged, none is held");
    fixture.route().await;
    fixture.assert_thirty("stopped").await;
    assert_eq!(fixture.recorder.count("Duplicate"), 0, "nothing was appended twice");
}

#[tokio::test(start_paused = true)]
async fn a_stop_does_not_wait_for_an_unavailable_store() {
    let fixture = RouterFixture::new().await;
    fixture.publish_thirty().await;
    fixture.faults.check(|_| Some(StoreError::Unavailable("down".to_owned())));
    let stop = CancellationToken::new();
    tokio::join!(fixture.router(8).run(stop.clone()), async {
        tokio::time::sleep(Duration::from_secs(10)).await;
        stop.cancel();
    });
    assert_eq!(fixture.broker.depth(), (31, 0), "all messages are back in the queue");
}

#[tokio::test(start_paused = true)]
async fn a_routing_change_is_applied_in_the_middle_of_a_batch() {
    let fixture = RouterFixture::new().await;
    fixture.publish("acme", "acme-0").await;
    fixture.publish("late", "late-0").await;
    fixture.route().await;
    assert_eq!(fixture.recorder.count("Unmatched"), 1, "no plan yet");
    let stop = CancellationToken::new();
    tokio::join!(fixture.router(8).run(stop.clone()), async {
        for n in 1..5 {
            fixture.publish("late", &format!("late-{n}")).await;
            fixture.until("the event is routed", || fixture.broker.depth() == (0, 0)).await;
            if n == 2 {
                fixture.connect("late").await;
            }
        }
        stop.cancel();
    });
    assert_eq!(fixture.delivered("late").await, ["late-3", "late-4"]);
}

fn refuse(items: &[Append], bad: impl Fn(&Append) -> bool) -> Option<StoreError> {
    items.iter().any(bad).then(|| StoreError::Refused("WRONGTYPE".to_owned()))
}

/// Refuses the event with this id, or all events if it is empty, this many times.
fn refuse_first(bad: &'static str, times: usize) -> impl Fn(&[Append]) -> Option<StoreError> + Send {
    let left = std::sync::atomic::AtomicUsize::new(times);
    move |items| {
        let refused = refuse(items, |item| bad.is_empty() || item.id.as_str() == bad)?;
        let one_less = |left: usize| left.checked_sub(1);
        let relaxed = std::sync::atomic::Ordering::Relaxed;
        left.try_update(relaxed, relaxed, one_less).is_ok().then_some(refused)
    }
}
