//! The rules of delivery on virtual time: order, retries, the error quota and isolation.

use recadero_core::store::short_forms::ShortForms;
use std::time::Duration;

use recadero_core::settings::policy::Policy;
use recadero_core::store::QueryStore;
use recadero_core::store::seek::Seek;

use crate::in_process_service::{InProcessService, Reply, advance, event_ids, statuses};

const IMMEDIATELY: Duration = Duration::from_millis(1);

fn seconds(time: Duration) -> u64 {
    time.as_secs()
}

#[tokio::test(start_paused = true)]
async fn events_are_delivered_in_the_order_of_the_queue() {
    let service = InProcessService::new(Policy::default(), |_| Reply::Status(200, IMMEDIATELY));
    let workspace = service.create_workspace("w").await;
    service.create_endpoint(&workspace, "a", 1).await;
    for number in 0..500 {
        service.publish(&workspace, &format!("e{number}"), number).await;
    }
    advance(Duration::from_secs(10)).await;
    let expected: Vec<String> = (0..500).map(|number| format!("e{number}")).collect();
    assert_eq!(event_ids(&service.requests("a")), expected);
    assert_eq!(service.requests("a").len(), 500, "no event is repeated");
}

#[tokio::test(start_paused = true)]
async fn a_failed_event_is_retried_after_30_60_and_90_seconds_and_then_dropped() {
    let service = InProcessService::new(Policy::default(), |request| match request.event.as_str() {
        "bad" => Reply::Status(500, Duration::from_secs(2)),
        _ => Reply::Status(200, IMMEDIATELY),
    });
    let workspace = service.create_workspace("w").await;
    let endpoint = service.create_endpoint(&workspace, "a", 1).await;
    service.publish(&workspace, "bad", 1).await;
    service.publish(&workspace, "good", 1).await;
    advance(Duration::from_secs(600)).await;

    let requests = service.requests("a");
    let attempts: Vec<(&str, u32)> = requests.iter().map(|request| (request.event.as_str(), request.attempt)).collect();
    assert_eq!(attempts, [("bad", 1), ("bad", 2), ("bad", 3), ("bad", 4), ("good", 1)]);
    let waits: Vec<u64> = requests.windows(2).map(|pair| seconds(pair[1].at - pair[0].at)).collect();
    // An attempt takes two seconds, and then the retry delay starts. The next event is sent as soon as the last attempt
    // has failed.
    assert_eq!(waits, [32, 62, 92, 2]);
    let dropped = service.store.dropped(&workspace, &endpoint, Seek::First, 10).await.unwrap();
    assert_eq!(dropped.iter().map(|dropped| dropped.event.id.as_str()).collect::<Vec<_>>(), ["bad"]);
}

#[tokio::test(start_paused = true)]
async fn an_attempt_fails_after_5_seconds_and_with_any_other_status_than_200() {
    for (reply, after) in [
        (Reply::Hang, 35),
        (Reply::Status(200, Duration::from_secs(6)), 35),
        (Reply::Status(204, IMMEDIATELY), 30),
        (Reply::Status(302, IMMEDIATELY), 30),
        (Reply::Status(500, IMMEDIATELY), 30),
    ] {
        let service = InProcessService::new(Policy::default(), move |request| match request.attempt {
            1 => reply,
            _ => Reply::Status(200, IMMEDIATELY),
        });
        let workspace = service.create_workspace("w").await;
        service.create_endpoint(&workspace, "a", 1).await;
        service.publish(&workspace, "e", 1).await;
        advance(Duration::from_secs(60)).await;
        let requests = service.requests("a");
        assert_eq!(requests.len(), 2, "{reply:?}");
        assert_eq!(seconds(requests[1].at - requests[0].at), after, "{reply:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_shortage_of_file_descriptors_delays_events_and_is_not_a_failure() {
    let shortage = Duration::from_secs(60);
    let service = InProcessService::new(Policy::default(), move |request| match request.at < shortage {
        true => Reply::Postponed(Duration::from_secs(4)),
        false => Reply::Status(200, IMMEDIATELY),
    });
    let workspace = service.create_workspace("w").await;
    let endpoint = service.create_endpoint(&workspace, "a", 1).await;
    for number in 0..10 {
        service.publish(&workspace, &format!("e{number}"), number).await;
    }
    advance(shortage).await;
    assert!(service.store.attempts(&workspace, &endpoint, None, 50).await.unwrap().is_empty());
    assert_eq!(service.store.quota(&workspace).await.unwrap().used, 0);
    advance(Duration::from_secs(10)).await;
    let requests: Vec<_> = service.requests("a").into_iter().map(|request| (request.event, request.attempt)).collect();
    assert_eq!(requests, (0..10).map(|number| (format!("e{number}"), 1)).collect::<Vec<_>>());
}

#[tokio::test(start_paused = true)]
async fn the_31st_failure_in_a_workspace_disables_only_the_endpoint_that_failed() {
    let service = InProcessService::new(Policy::default(), |request| match request.path.as_str() {
        "good" | "other" => Reply::Status(200, IMMEDIATELY),
        _ => Reply::Status(500, IMMEDIATELY),
    });
    let workspace = service.create_workspace("w").await;
    for number in 0..16 {
        service.create_endpoint(&workspace, &format!("bad{number}"), 1).await;
    }
    service.create_endpoint(&workspace, "good", 8).await;
    let other_workspace = service.create_workspace("elsewhere").await;
    service.create_endpoint(&other_workspace, "other", 1).await;
    // Sixteen endpoints fail: there are 16 failures at once, and 32 after 30 seconds.
    for contact in 0..200 {
        service.publish(&workspace, &format!("e{contact}"), contact).await;
        service.publish(&other_workspace, &format!("e{contact}"), contact).await;
    }
    advance(Duration::from_secs(20)).await;
    let disabled = async || {
        let endpoints = service.store.endpoints(&workspace).await.unwrap().into_iter();
        endpoints.filter(|endpoint| endpoint.disabled.is_some()).map(|it| it.id.to_string()).collect::<Vec<_>>()
    };
    assert_eq!(service.store.quota(&workspace).await.unwrap().used, 16);
    assert_eq!(disabled().await, [] as [&str; 0]);

    advance(Duration::from_secs(20)).await;
    let disabled = disabled().await;
    assert_eq!(disabled.len(), 1, "only the endpoint with the 31st failure is disabled: {disabled:?}");
    assert!(disabled[0].starts_with("ep_bad"), "{disabled:?}");
    assert_eq!(service.requests("good").len(), 200);
    assert_eq!(service.requests("other").len(), 200);
    let outcomes: Vec<String> = service.broker.outcomes().into_iter().map(|outcome| outcome.routing_key).collect();
    assert_eq!(outcomes.iter().filter(|kind| *kind == "endpoint.disabled").count(), 1, "{outcomes:?}");
}

#[tokio::test(start_paused = true)]
async fn enabling_delivers_the_backlog_in_order_and_resets_the_count() {
    let mut policy = Policy::default();
    policy.quota.limit = 2;
    let status = statuses(&[500, 500, 500]);
    let service = InProcessService::new(policy, move |_| Reply::Status(status(), IMMEDIATELY));
    let workspace = service.create_workspace("w").await;
    let endpoint = service.create_endpoint(&workspace, "a", 1).await;
    for number in 0..50 {
        service.publish(&workspace, &format!("e{number}"), number).await;
    }
    advance(Duration::from_secs(600)).await;
    assert_eq!(service.requests("a").len(), 3, "no attempt starts after the endpoint was disabled");
    assert_eq!(
        service.store.quota(&workspace).await.unwrap().used,
        0,
        "the failures of the endpoint have left the window"
    );

    assert_eq!(service.store.enable_fully(&workspace, &endpoint, false).await.unwrap(), Some(0));
    advance(Duration::from_secs(10)).await;
    let requests = service.requests("a");
    assert_eq!(requests[3].attempt, 1, "the interrupted event starts a new retry cycle");
    let expected: Vec<String> = (0..50).map(|number| format!("e{number}")).collect();
    assert_eq!(event_ids(&requests), expected);
}

#[tokio::test(start_paused = true)]
async fn with_several_lanes_order_is_kept_per_contact_and_contacts_do_not_wait_for_each_other() {
    let service = InProcessService::new(Policy::default(), |request| match (request.contact, request.attempt) {
        (Some(3), 1) => Reply::Status(500, IMMEDIATELY),
        _ => Reply::Status(200, Duration::from_millis(100)),
    });
    let workspace = service.create_workspace("w").await;
    service.create_endpoint(&workspace, "a", 8).await;
    for number in 0..80 {
        service.publish(&workspace, &format!("c{}n{number}", number % 8), number % 8).await;
    }
    advance(Duration::from_secs(20)).await;
    let healthy = service.requests("a").iter().filter(|request| request.contact != Some(3)).count();
    assert!(healthy >= 50, "other contacts do not wait for the one that fails: {healthy} events");
    advance(Duration::from_secs(600)).await;
    for contact in 0..8 {
        let of_contact: Vec<_> =
            service.requests("a").into_iter().filter(|request| request.contact == Some(contact)).collect();
        let expected: Vec<String> = (0..80).filter(|n| n % 8 == contact).map(|n| format!("c{contact}n{n}")).collect();
        assert_eq!(event_ids(&of_contact), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn hanging_endpoints_do_not_delay_others() {
    let service = InProcessService::new(Policy::default(), |request| match request.path.starts_with("hang") {
        true => Reply::Hang,
        false => Reply::Status(200, IMMEDIATELY),
    });
    // Many more endpoints than the 48 permits of the healthy pool.
    let workspace = service.create_workspace("w").await;
    for number in 0..400 {
        service.create_endpoint(&workspace, &format!("hang{number}"), 1).await;
    }
    let other_workspace = service.create_workspace("elsewhere").await;
    service.create_endpoint(&other_workspace, "fine", 1).await;
    service.publish(&workspace, "h", 1).await;
    advance(Duration::from_millis(10)).await;
    service.publish(&other_workspace, "f", 1).await;
    let before = service.now();
    advance(Duration::from_secs(4)).await;
    let requests = service.requests("fine");
    assert_eq!(requests.len(), 1);
    assert!(requests[0].at - before < Duration::from_secs(1), "{:?}", requests[0].at - before);
}

#[tokio::test(start_paused = true)]
async fn a_process_that_stops_finishes_its_attempts_and_nothing_is_repeated() {
    let mut service = InProcessService::new(Policy::default(), |_| Reply::Status(200, Duration::from_millis(300)));
    let workspace = service.create_workspace("w").await;
    for number in 0..10 {
        service.create_endpoint(&workspace, &format!("r{number}"), 1).await;
    }
    for number in 0..20 {
        service.publish(&workspace, &format!("e{number}"), number).await;
    }
    advance(Duration::from_secs(2)).await;
    service.stop();
    advance(Duration::from_secs(1)).await;
    service.start_process("two");
    advance(Duration::from_secs(20)).await;
    let expected: Vec<String> = (0..20).map(|number| format!("e{number}")).collect();
    for number in 0..10 {
        let requests = service.requests(&format!("r{number}"));
        assert_eq!(requests.len(), 20, "no event is repeated");
        assert_eq!(event_ids(&requests), expected);
    }
}
