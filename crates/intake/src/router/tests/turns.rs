//! Tests of the router when the events of one workspace would keep the store busy: other workspaces do not wait for
//! them.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use recadero_core::ids::{EndpointId, EventId, EventType, WorkspaceId};
use recadero_core::messaging::publisher::{OutgoingMessage, Publisher};
use recadero_core::routing::conditions::Pattern;
use recadero_core::store::AdminStore;
use recadero_core::store::StoreError;
use recadero_core::store::records::Config;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::fakes::{Failure, Op};
use super::fixture::{EXCHANGE, RouterFixture};

/// The number of endpoints of the workspace that floods the queue.
const ENDPOINTS: usize = 100;
const EVENTS: usize = 300;
const PREFETCH: u16 = 512;

/// A queue with many events of one workspace and a few of another. Returns the ids in the order in which they are
/// appended.
async fn flooded_queue() -> (RouterFixture, Arc<Mutex<Vec<String>>>) {
    let fixture = RouterFixture::new().await;
    for number in 0..ENDPOINTS {
        fixture.connect_another("flood", &format!("ep_{number}")).await;
    }
    for number in 0..EVENTS {
        fixture.publish("flood", &format!("flood-{number}")).await;
        if number % 100 == 99 {
            fixture.publish("acme", &format!("acme-{}", number / 100)).await;
        }
    }
    let appended = Arc::new(Mutex::new(Vec::new()));
    let order = Arc::clone(&appended);
    fixture.faults.check(move |items| {
        order.lock().extend(items.iter().map(|item| item.id.to_string()));
        None
    });
    (fixture, appended)
}

/// The ids of a workspace's events in the order of their first append.
fn appended_ids(workspace: &str, appended: &[String]) -> Vec<String> {
    let mut ids: Vec<String> = Vec::new();
    for id in appended.iter().filter(|id| id.starts_with(workspace)) {
        if !ids.contains(id) {
            ids.push(id.clone());
        }
    }
    ids
}

fn numbered(workspace: &str, count: usize) -> Vec<String> {
    (0..count).map(|number| format!("{workspace}-{number}")).collect()
}

async fn route(fixture: &RouterFixture) {
    let stop = CancellationToken::new();
    tokio::join!(fixture.router(PREFETCH).run(stop.clone()), async {
        fixture.until("the queue is empty", || fixture.broker.depth() == (0, 0)).await;
        stop.cancel();
    });
}

#[tokio::test(start_paused = true)]
async fn a_flood_of_costly_events_delays_only_its_own_workspace_and_keeps_the_order() {
    let (fixture, appended) = flooded_queue().await;
    route(&fixture).await;
    let appended = appended.lock().clone();
    let last = appended.iter().position(|id| id == "acme-2").unwrap();
    assert!(last < 60, "{last} of {} events were appended before one of another workspace", appended.len());
    assert_eq!(appended_ids("flood", &appended), numbered("flood", EVENTS));
    assert_eq!(fixture.delivered("acme").await, numbered("acme", 3));
}

#[tokio::test(start_paused = true)]
async fn taking_turns_loses_repeats_and_reorders_nothing_whichever_operation_fails() {
    for (op, nth) in
        [(Op::Append, 3), (Op::Append, 9), (Op::Persist, 2), (Op::Ack, 2), (Op::AckEach, 1), (Op::AckEach, 3)]
    {
        for failure in [Failure::Before, Failure::After] {
            let (fixture, appended) = flooded_queue().await;
            *fixture.faults.plan.lock() = vec![(op, nth, failure)];
            route(&fixture).await;
            let context = format!("{op:?} {nth} {failure:?}");
            assert_eq!(appended_ids("flood", &appended.lock()), numbered("flood", EVENTS), "{context}");
            assert_eq!(fixture.delivered("acme").await, numbered("acme", 3), "{context}");
            assert_eq!(fixture.delivered_to("flood", "ep_7").await, numbered("flood", EVENTS), "{context}");
        }
    }
}

/// Every delivery to another workspace needs the store too, and the store does one thing at a time.
#[tokio::test(start_paused = true)]
async fn after_an_event_for_very_many_lanes_the_store_gets_as_much_time_for_others() {
    const EVENTS: u32 = 10;
    const APPEND_DURATION: Duration = Duration::from_millis(20);
    let fixture = RouterFixture::new().await;
    for number in 0..600 {
        fixture.connect_another("flood", &format!("ep_{number}")).await;
    }
    for number in 0..EVENTS {
        fixture.publish("flood", &format!("flood-{number}")).await;
    }
    *fixture.faults.append_duration.lock() = APPEND_DURATION;
    let started_at = Instant::now();
    route(&fixture).await;
    assert!(started_at.elapsed() >= 2 * EVENTS * APPEND_DURATION, "{:?}", started_at.elapsed());
    assert_eq!(fixture.delivered_to("flood", "ep_7").await.len(), 10);
}

/// The pause after such an event does not apply to others.
#[tokio::test(start_paused = true)]
async fn an_event_waits_for_at_most_one_event_for_very_many_lanes() {
    const APPEND_DURATION: Duration = Duration::from_millis(20);
    let fixture = RouterFixture::new().await;
    for number in 0..600 {
        fixture.connect_another("flood", &format!("ep_{number}")).await;
    }
    *fixture.faults.append_duration.lock() = APPEND_DURATION;
    let appended_at = Arc::new(Mutex::new(HashMap::new()));
    let record = Arc::clone(&appended_at);
    fixture.faults.check(move |items| {
        record.lock().extend(items.iter().map(|item| (item.id.to_string(), Instant::now())));
        None
    });
    let stop = CancellationToken::new();
    tokio::join!(fixture.router(PREFETCH).run(stop.clone()), async {
        // The first event of a workspace needs another call, which loads the workspace's routing.
        fixture.publish("flood", "flood-first").await;
        fixture.publish("acme", "acme-first").await;
        fixture.until("the queue is empty", || fixture.broker.depth() == (0, 0)).await;
        for number in 0..20 {
            fixture.publish("flood", &format!("flood-{number}")).await;
        }
        for number in 0..20 {
            tokio::time::sleep(Duration::from_millis(17)).await;
            let (id, published_at) = (format!("acme-{number}"), Instant::now());
            fixture.publish("acme", &id).await;
            fixture.until("the event is appended", || appended_at.lock().contains_key(&id)).await;
            let waited = appended_at.lock()[&id] - published_at;
            assert!(waited <= APPEND_DURATION, "{id} waited for {waited:?}");
        }
        fixture.until("the queue is empty", || fixture.broker.depth() == (0, 0)).await;
        stop.cancel();
    });
}

/// Another router continues with the messages that the first one had not acknowledged.
#[tokio::test(start_paused = true)]
async fn taking_turns_loses_repeats_and_reorders_nothing_wherever_a_router_crashes() {
    for polls in (1..120).step_by(7) {
        let (fixture, _) = flooded_queue().await;
        let mut first = Box::pin(fixture.router(PREFETCH).run(CancellationToken::new()));
        for _ in 0..polls {
            assert!(futures_util::poll!(&mut first).is_pending());
        }
        drop(first);
        route(&fixture).await;
        assert_eq!(fixture.delivered("acme").await, numbered("acme", 3), "{polls} polls");
        assert_eq!(fixture.delivered_to("flood", "ep_7").await, numbered("flood", EVENTS), "{polls} polls");
    }
}

/// Three events of five parts each.
async fn queue_of_costly_events() -> RouterFixture {
    let fixture = RouterFixture::new().await;
    for number in 0..300 {
        fixture.connect_to("flood", &format!("ep_{number}"), "message.sent").await;
    }
    for id in numbered("flood", 3) {
        fixture.publish("flood", &id).await;
    }
    fixture
}

#[tokio::test(start_paused = true)]
async fn an_event_for_very_many_lanes_is_appended_in_parts_of_64() {
    let fixture = queue_of_costly_events().await;
    let sizes = Arc::new(Mutex::new(Vec::new()));
    let record = Arc::clone(&sizes);
    fixture.faults.check(move |items| {
        record.lock().extend(items.iter().map(|item| item.lanes.len()).filter(|lanes| *lanes > 0));
        None
    });
    route(&fixture).await;
    assert_eq!(*sizes.lock(), [64, 64, 64, 64, 44].repeat(3));
}

#[tokio::test(start_paused = true)]
async fn each_lane_gets_an_event_once_whichever_of_its_parts_fails() {
    for (nth, failure) in (2..8).flat_map(|nth| [(nth, Failure::Before), (nth, Failure::After)]) {
        let fixture = queue_of_costly_events().await;
        *fixture.faults.plan.lock() = vec![(Op::Append, nth, failure)];
        route(&fixture).await;
        for number in 0..300 {
            let delivered = fixture.delivered_to("flood", &format!("ep_{number}")).await;
            assert_eq!(delivered, numbered("flood", 3), "ep_{number}, call {nth}, {failure:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn an_event_for_one_lane_does_not_overtake_the_final_part_of_an_earlier_one() {
    let fixture = queue_of_costly_events().await;
    fixture.connect_another("flood", "ep_last").await;
    fixture.publish_as("flood", "flood-3", "contact.created").await;
    route(&fixture).await;
    assert_eq!(fixture.delivered_to("flood", "ep_last").await, numbered("flood", 4));
}

#[tokio::test(start_paused = true)]
async fn a_refused_event_does_not_follow_the_first_part_of_a_later_one() {
    let fixture = queue_of_costly_events().await;
    let repaired_at = Instant::now() + Duration::from_secs(30);
    fixture.faults.check(move |items| {
        let mut routed = items.iter().filter(|item| !item.lanes.is_empty());
        let is_refused = routed.any(|item| item.id.as_str() == "flood-0" || item.part.after.is_some());
        (is_refused && Instant::now() < repaired_at).then(|| StoreError::Refused("wrong type".to_owned()))
    });
    tokio::join!(route(&fixture), async {
        tokio::time::sleep_until(repaired_at + Duration::from_secs(10)).await;
        fixture.publish("acme", "control").await;
    });
    assert_eq!(fixture.delivered_to("flood", "ep_0").await, ["flood-1", "flood-2"]);
}

#[tokio::test(start_paused = true)]
async fn the_parts_of_an_event_do_not_each_wait_for_a_slow_disk() {
    let fixture = queue_of_costly_events().await;
    *fixture.faults.persist_duration.lock() = Duration::from_secs(1);
    let started_at = Instant::now();
    route(&fixture).await;
    assert!(started_at.elapsed() < Duration::from_secs(5), "fifteen parts took {:?}", started_at.elapsed());
}

#[tokio::test(start_paused = true)]
async fn with_a_raised_prefetch_an_event_behind_a_long_burst_does_not_wait_for_it() {
    let fixture = RouterFixture::new().await;
    fixture.connect_another("flood", "ep_0").await;
    for number in 0..5_000 {
        fixture.publish("flood", &format!("flood-{number}")).await;
    }
    fixture.publish("acme", "acme-0").await;
    let appended = Arc::new(Mutex::new(Vec::new()));
    let order = Arc::clone(&appended);
    fixture.faults.check(move |items| {
        order.lock().extend(items.iter().map(|item| item.id.to_string()));
        None
    });
    let stop = CancellationToken::new();
    tokio::join!(fixture.router(8_192).run(stop.clone()), async {
        fixture.until("the queue is empty", || fixture.broker.depth() == (0, 0)).await;
        stop.cancel();
    });
    let position = appended.lock().iter().position(|id| id == "acme-0").unwrap();
    assert!(position < 600, "{position} events were appended before the one of another workspace");
    assert_eq!(fixture.delivered_to("flood", "ep_0").await, numbered("flood", 5_000));
}

/// On real time, because the time of conditions is measured.
#[tokio::test]
async fn events_whose_conditions_take_long_delay_only_their_own_workspace() {
    let fixture = RouterFixture::new().await;
    let (workspace, event_type) = (WorkspaceId::trusted("flood"), EventType::trusted("message.sent"));
    fixture.connect("flood").await;
    let pattern = format!(r#"{{"a":{{"$or":[{}]}}}}"#, [r#"{"b":[2]}"#; 400].join(","));
    let mut config = Config::for_tests();
    config.events = vec![event_type.clone()];
    config.conditions.set(event_type.clone(), Some(Pattern::parse(&pattern).unwrap()));
    for number in 0..4 {
        let endpoint = EndpointId::trusted(format!("ep_{number}"));
        fixture.memory.put_endpoint(&workspace, &endpoint, &config).await.unwrap();
    }
    let body = format!(r#"{{"a":[{}]}}"#, [r#"{"b":1}"#; 100].join(","));
    let publish = |number| {
        let id = EventId::trusted(format!("flood-{number}"));
        OutgoingMessage::event(EXCHANGE, &workspace, &event_type, Some(&id), body.clone().into())
    };
    let appended = Arc::new(Mutex::new(Vec::new()));
    let order = Arc::clone(&appended);
    fixture.faults.check(move |items| {
        order.lock().extend(items.iter().map(|item| item.id.to_string()));
        None
    });
    let stop = CancellationToken::new();
    tokio::join!(fixture.router(PREFETCH).run(stop.clone()), async {
        // Workspaces whose routing is not known yet take turns anyway.
        fixture.broker.publish(vec![publish(0)]).await.unwrap();
        fixture.until("the routing is known", || fixture.broker.depth() == (0, 0)).await;
        let (acme, id) = (WorkspaceId::trusted("acme"), EventId::trusted("acme-0"));
        let neighbour = OutgoingMessage::event(EXCHANGE, &acme, &event_type, Some(&id), "{}".into());
        fixture.broker.publish((1..60).map(publish).chain([neighbour]).collect()).await.unwrap();
        fixture.until("the queue is empty", || fixture.broker.depth() == (0, 0)).await;
        stop.cancel();
    });
    let appended = appended.lock().clone();
    let position = appended.iter().position(|id| id == "acme-0").unwrap();
    assert!(position < 30, "{position} events were appended before that of another workspace");
    assert_eq!(appended_ids("flood", &appended), numbered("flood", 60));
}

/// On real time too.
#[tokio::test]
async fn one_event_whose_conditions_take_long_lets_other_workspaces_pass_and_reaches_the_right_endpoints() {
    const ENDPOINTS: usize = 48;
    let fixture = RouterFixture::new().await;
    let (workspace, event_type) = (WorkspaceId::trusted("flood"), EventType::trusted("message.sent"));
    fixture.connect("flood").await;
    for number in 0..ENDPOINTS {
        // Only the event's last object can match, and only for every other endpoint.
        let pattern =
            format!(r#"{{"a":{{"$or":[{}]}}}}"#, vec![format!(r#"{{"b":[{}]}}"#, 2 + number % 2); 400].join(","));
        let mut config = Config::for_tests();
        config.events = vec![event_type.clone()];
        config.conditions.set(event_type.clone(), Some(Pattern::parse(&pattern).unwrap()));
        let endpoint = EndpointId::trusted(format!("ep_{number}"));
        fixture.memory.put_endpoint(&workspace, &endpoint, &config).await.unwrap();
    }
    let message = |workspace: &str, id: &str, body: String| {
        let (workspace, id) = (WorkspaceId::trusted(workspace), EventId::trusted(id));
        OutgoingMessage::event(EXCHANGE, &workspace, &event_type, Some(&id), body.into())
    };
    let messages = vec![
        message("flood", "flood-0", format!(r#"{{"a":[{}{{"b":2}}]}}"#, r#"{"b":1},"#.repeat(1_000))),
        message("flood", "flood-1", r#"{"a":{"b":2}}"#.to_owned()),
        message("acme", "acme-0", "{}".to_owned()),
    ];
    fixture.broker.publish(messages).await.unwrap();
    let appended = Arc::new(Mutex::new(Vec::new()));
    let order = Arc::clone(&appended);
    fixture.faults.check(move |items| {
        order.lock().extend(items.iter().map(|item| item.id.to_string()));
        None
    });
    let mut router = fixture.router(PREFETCH);
    router.options.event_bytes_max = 64 << 10;
    let stop = CancellationToken::new();
    tokio::join!(router.run(stop.clone()), async {
        fixture.until("the queue is empty", || fixture.broker.depth() == (0, 0)).await;
        stop.cancel();
    });
    assert_eq!(*appended.lock(), ["acme-0", "flood-0", "flood-1"]);
    for number in 0..ENDPOINTS {
        let expected = numbered("flood", if number % 2 == 0 { 2 } else { 0 });
        assert_eq!(fixture.delivered_to("flood", &format!("ep_{number}")).await, expected, "{number}");
    }
}
