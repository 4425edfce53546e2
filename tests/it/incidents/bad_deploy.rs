//! A bad deploy of the platform publishes wrong events: pause, recall and resume.

use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::{Installation, received};
use crate::faults::sized;
use crate::rig::recadero::{ADMIN_TOKEN, run};
use crate::rig::receiver::{Receiver, Response};
use crate::rig::{TIMEOUT, until};
use crate::service::metric;

const WRONG: &str = "contact.updated";
const GOOD: &str = "message.sent";

/// The time in which a pause or a recall takes effect.
const TWO_SECONDS: Duration = Duration::from_secs(2);

fn events(numbers: std::ops::Range<usize>) -> Vec<(&'static str, String)> {
    numbers.flat_map(|number| [(WRONG, format!("wrong-{number}")), (GOOD, format!("good-{number}"))]).collect()
}

fn named(prefix: &str, numbers: std::ops::Range<usize>) -> Vec<String> {
    numbers.map(|number| format!("{prefix}-{number}")).collect()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test(flavor = "multi_thread")]
async fn after_a_recall_no_wrong_event_goes_out_and_no_good_one_is_missing() {
    let (workspaces, affected, each) = sized((20, 8, 4), (2_000, 400, 13));
    let mut it = Installation::start(&[]).await;
    let receiver = Receiver::start(|_| Response::ok().after(Duration::from_secs(1))).await;
    let endpoints = it.connect(0..workspaces, &receiver).await;
    let (disabled, enabled) = endpoints[..affected].split_at(affected / 4);
    for endpoint in disabled {
        it.service.call_endpoint(endpoint, "POST", "/disable", json!({})).await;
    }
    it.publish(&endpoints[..affected], &events(0..each)).await;
    receiver.wait_for(enabled.len(), TIMEOUT).await;

    let began = Instant::now();
    assert!(it.run("deliveries pause").await.contains("limits on size"));
    tokio::time::sleep(TWO_SECONDS).await;
    let sent = receiver.count();
    let last = format!("{}/events/good-{}", endpoints[affected - 1].path(), each - 1);
    until("all events are stored", TIMEOUT, async || it.service.process.api("GET", &last, None).await.0 == 200).await;
    let recall = format!("events recall --type {WRONG} --since 1h --all-workspaces");
    let listed = it.lines(&format!("{recall} --dry-run")).await;
    println!("pause and dry run: {:?}", began.elapsed());
    let is_wrong = |id: &String| id.starts_with("wrong");
    let wrong_before: Vec<Vec<_>> =
        enabled.iter().map(|endpoint| received(&receiver, endpoint).into_iter().filter(is_wrong).collect()).collect();
    let with_state = |state: &str| listed.iter().filter(|line| line["state"] == state).count();
    assert_eq!((listed.len(), with_state("delivered")), (affected * each, wrong_before.concat().len()));
    assert!(with_state("waiting") > disabled.len() * each);

    // The pause outlasts a restart, and blames nobody.
    it.second.term(TIMEOUT).await;
    it.second.restart().await;
    assert_eq!(it.service.get_endpoint(&enabled[0]).await["report"]["state"], "postponed");
    until("the gauge is set", TIMEOUT, async || metric(&it.second, "recadero_deliveries_paused").await == 1.0).await;
    let printed = it.run(&recall).await;
    assert!(
        printed.contains(&format!("the recall covers {} events in {affected} workspaces", affected * each)),
        "{printed}"
    );
    it.publish(&endpoints[..affected], &[(WRONG, "corrected".to_owned())]).await;
    assert_eq!(receiver.count(), sent);
    receiver.respond_with(|_| Response::ok());
    it.run("deliveries resume").await;
    println!("until the resume: {:?}", began.elapsed());
    assert!(began.elapsed() < Duration::from_secs(60));
    receiver.wait_for(sent + 1, TWO_SECONDS).await;

    for endpoint in disabled {
        it.service.call_endpoint(endpoint, "POST", "/enable", json!({})).await;
    }
    let expected = [named("good", 0..each), vec!["corrected".to_owned()]].concat();
    let wrong_before = [vec![Vec::new(); disabled.len()], wrong_before].concat();
    for (endpoint, wrong_before) in endpoints.iter().zip(wrong_before) {
        until("the last event arrives", TIMEOUT, async || received(&receiver, endpoint).last() == expected.last())
            .await;
        let (wrong, good): (Vec<_>, Vec<_>) = received(&receiver, endpoint).into_iter().partition(is_wrong);
        assert_eq!((wrong, &good), (wrong_before, &expected), "{}", endpoint.workspace);
        assert_eq!(it.service.failures(&endpoint.workspace).await, 0);
    }
    assert_eq!(it.audited().await, ["deliveries_paused", "events_recalled", "deliveries_resumed"]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn no_way_to_send_again_brings_a_recalled_event_back_until_the_recall_is_undone() {
    let it = Installation::start(&[("RECADERO_RETRY_DELAYS", "50ms")]).await;
    let receiver = Receiver::start(|_| Response::status(500)).await;
    let endpoints = it.connect(0..2, &receiver).await;
    let [endpoint, other] = &endpoints[..] else { unreachable!() };
    it.publish(&endpoints, &events(0..2)).await;
    for endpoint in &endpoints {
        it.service.until_endpoint(endpoint, "all are dropped", |shown| shown["dropped"]["events"] == 4).await;
    }
    let recall = it.lines(&format!("events recall --type {WRONG} --since 1h --workspace w0")).await.remove(0);
    assert_eq!((&recall["waiting_in_rabbitmq"], &it.lines("recalls list").await[0]["id"]), (&json!(0), &recall["id"]));
    tokio::time::sleep(TWO_SECONDS).await;
    receiver.respond_with(|_| Response::ok());
    receiver.take_requests();

    let resend = format!("{}/dropped/wrong-0/resend", endpoint.path());
    assert_eq!(it.service.process.api("POST", &resend, Some(&json!({}))).await.0, 409);

    // A copy has the time of its resend, which is after the period.
    for endpoint in &endpoints {
        it.service.call_endpoint(endpoint, "POST", "/recover", json!({"since": "2020-01-01"})).await;
        let is_done =
            async || it.service.call_endpoint(endpoint, "GET", "/replay", Value::Null).await["state"] == "done";
        until("the replay is done", TIMEOUT, is_done).await;
    }
    assert_eq!((received(&receiver, endpoint), received(&receiver, other).len()), (named("good", 0..2), 4));
    let event = it.service.call_endpoint(endpoint, "GET", "/events/wrong-0", Value::Null).await;
    assert_eq!((&event["state"], &event["reason"]), (&json!("skipped"), &json!("recalled")));
    let resend = format!("{}/events/wrong-0/resend", endpoint.path());
    let (status, problem) = it.service.process.api("POST", &resend, Some(&json!({}))).await;
    assert!(status == 409 && problem["detail"].as_str().unwrap().contains("withdrawn"), "{problem}");
    receiver.take_requests();
    let replay =
        it.lines(&format!("endpoints replay --workspace w0 {} --since 1h --wait", endpoint.id)).await.remove(0);
    it.service.until_idle(endpoint).await;
    assert_eq!((received(&receiver, endpoint), &replay["matched"]), (named("good", 0..2), &json!(2)));

    // The other workspace has got these events.
    let of_skipped = json!({"filter": {"state": "recalled"}, "dry_run": true});
    assert_eq!(it.service.call_endpoint(other, "POST", "/replay", of_skipped).await["matched"], 0);

    receiver.take_requests();
    let undo = format!("recalls undo {}", recall["id"].as_str().unwrap());
    for resent in [2, 0] {
        assert_eq!(it.lines(&undo).await[0]["resent"], resent);
        let is_done =
            async || it.service.call_endpoint(endpoint, "GET", "/replay", Value::Null).await["state"] == "done";
        until("the replay is done", TIMEOUT, is_done).await;
        assert_eq!(received(&receiver, endpoint), named("wrong", 0..2));
    }
    assert!(it.lines("recalls list").await.is_empty());
    assert_eq!(it.audited().await, ["events_recalled", "recall_undone"]);
}

/// A real count is an estimate only for a very long log, so the API is scripted.
#[tokio::test]
async fn an_undo_names_the_endpoint_whose_replay_lacks_events_unless_their_number_is_an_estimate() {
    let undo = async |is_estimate: bool| {
        let api = Receiver::start(move |request| {
            let body = match request.method.as_str() {
                "DELETE" => json!({"event_types": [WRONG], "workspace": "w0"}),
                "GET" => {
                    let skipped = json!({"endpoint": "ep_1", "state": "skipped", "reason": "recalled"});
                    json!({"data": vec![json!({"deliveries": [skipped]}); 3], "next_cursor": null})
                }
                _ if is_estimate && request.json()["dry_run"] == true => json!({"matched": 1, "partial": true}),
                _ => json!({"matched": 1}),
            };
            Response::ok().body(body.to_string())
        })
        .await;
        let variables = [("RECADERO_API_URL", &*api.url()), ("RECADERO_API_TOKEN", ADMIN_TOKEN)];
        run(&["recalls", "undo", "r1"], &variables).await
    };
    let ((status, printed), (exact_status, exact_printed)) = tokio::join!(undo(true), undo(false));
    assert!(status == 0 && printed.contains("replays resend 3 events"), "{printed}");
    assert!(exact_status == 1 && exact_printed.contains("w0 ep_1: 2 events"), "{exact_printed}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_recall_says_that_events_wait_in_rabbitmq_and_refuses_slips() {
    let mut it = Installation::start(&[]).await;
    let receiver = Receiver::ok().await;
    let endpoints = it.connect(0..1, &receiver).await;
    let api = it.service.start_another(&[("RECADERO_ROLES", "api")]).await;
    it.second.term(TIMEOUT).await;
    std::mem::replace(&mut it.service.process, api).term(TIMEOUT).await;
    it.publish(&endpoints, &events(0..3)).await;
    let printed = it.run(&format!("events recall --type {WRONG} --since 1h --all-workspaces")).await;
    assert!(printed.contains("6 events of any type still wait in RabbitMQ"), "{printed}");

    let valid = json!({"event_types": [WRONG], "since": "2020-01-01", "workspace": "w0"});
    for (field, value) in [
        ("event_types", json!(["contact.updatd"])),
        ("event_types", json!([])),
        ("workspace", json!("w00")),
        ("workspace", Value::Null),
        ("since", json!("2999-01-01")),
        ("until", json!("2999-01-01")),
    ] {
        let mut body = valid.clone();
        body[field] = value;
        let (status, problem) = it.service.process.api("POST", "/v1/recalls", Some(&body)).await;
        assert!(status == 422 && problem["detail"].as_str().unwrap().contains(field), "{body}: {problem}");
    }
    assert_eq!(it.lines("recalls list").await.len(), 1);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_recall_warns_of_events_that_a_router_holds_while_redis_is_full() {
    let it = Installation::start(&[]).await;
    let receiver = Receiver::ok().await;
    let endpoints = it.connect(0..1, &receiver).await;
    let request = json!({"event_types": [WRONG], "since": "2020-01-01", "workspace": "w0", "dry_run": true});
    let waiting = async || it.service.call("POST", "/v1/recalls", request.clone()).await["waiting_in_rabbitmq"].take();
    until("the routers work", TIMEOUT, async || waiting().await == 0).await;

    it.service.redis.cli(&["CONFIG", "SET", "maxmemory", "1"]).await;
    it.publish(&endpoints, &events(0..3)).await;
    until("the number is unknown", TIMEOUT, async || waiting().await.is_null()).await;
    let printed = it.run(&format!("events recall --type {WRONG} --since 1h --workspace w0")).await;
    assert!(printed.contains("events may still wait in RabbitMQ"), "{printed}");
    assert!(printed.contains("the recall covers no event so far"), "{printed}");
}
