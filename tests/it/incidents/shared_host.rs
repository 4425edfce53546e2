//! A host that many customers share is down, and returns with a rate limit.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use recadero_core::process::clock::rfc3339;
use serde_json::{Value, json};

use super::Installation;
use crate::faults::sized;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::smtp::{self, Smtp};
use crate::rig::{TIMEOUT, until};

const REQUESTS_PER_SECOND: usize = 5;

/// Each event fails four times, so the eighth exceeds the error quota, and the ninth waits.
const EVENTS_OF_BUSY_CUSTOMER: usize = 9;
const EVENTS_OF_QUIET_CUSTOMER: usize = 2;

fn events(count: usize) -> Vec<(&'static str, String)> {
    (0..count).map(|number| ("message.sent", format!("e{number}"))).collect()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test(flavor = "multi_thread")]
async fn two_commands_name_the_host_and_deliver_everything() {
    let (workspaces, on_host) = sized((44, 40), (2_000, 400));
    let per_second = sized(4 * REQUESTS_PER_SECOND, REQUESTS_PER_SECOND);
    let smtp = Smtp::start(smtp::Options::default()).await;
    let url = smtp.url();
    // With these delays, the outage takes seconds, and a recovery that used attempts would drop events at once.
    let it = Installation::start(&[
        ("RECADERO_RETRY_DELAYS", sized("300ms,50ms,50ms", "3s,50ms,50ms")),
        ("RECADERO_SMTP_URL", &url),
        ("RECADERO_MAIL_FROM", "hooks@platform.test"),
    ])
    .await;
    let host = Receiver::start(|_| Response::status(500)).await;
    let elsewhere = Receiver::start(|_| Response::status(500)).await;
    let endpoints = it.connect(0..on_host, &host).await;
    let others = it.connect(on_host..workspaces, &elsewhere).await;
    let (busy, quiet) = endpoints.split_at(on_host / 2);
    it.publish(busy, &events(EVENTS_OF_BUSY_CUSTOMER)).await;
    it.publish(quiet, &events(EVENTS_OF_QUIET_CUSTOMER)).await;
    it.publish(&others[..1], &events(EVENTS_OF_BUSY_CUSTOMER)).await;
    let name = format!("127.0.0.1:{}", host.port());
    let expected = json!({
        "host": name, "disabled": busy.len(), "failing": quiet.len(), "dropping": 0, "busy_until": null,
        "waiting_events": 2 * busy.len(), "dropped_events": 7 * busy.len() + EVENTS_OF_QUIET_CUSTOMER * quiet.len(),
    });
    let is_listed = async || {
        let hosts = it.lines("hosts list").await;
        hosts.len() == 2 && hosts[0] == expected && hosts[1]["disabled"] == 1
    };
    until("the outage has run its course", 4 * TIMEOUT, is_listed).await;
    let (by_hand, quiet) = quiet.split_first().unwrap();
    it.service.call_endpoint(by_hand, "POST", "/disable", json!({})).await;

    let accepted = Arc::new(Mutex::new(Vec::<(Instant, String, String)>::new()));
    let log = accepted.clone();
    host.respond_with(move |request| {
        let mut log = log.lock().unwrap();
        if log.iter().rev().take_while(|(at, ..)| at.elapsed() < Duration::from_secs(1)).count() >= per_second {
            return Response::status(429);
        }
        log.push((Instant::now(), request.path.clone(), request.header("webhook-id").unwrap().to_owned()));
        Response::ok()
    });
    let recover = format!("hosts recover {name} --since 2h");
    let too_late = it.run(&format!("hosts recover {name} --since 0s --dry-run")).await;
    assert!(too_late.contains(&format!("endpoints that stay disabled: {};", busy.len())), "{too_late}");
    let planned = it.lines(&format!("{recover} --dry-run")).await;
    assert!(accepted.lock().unwrap().is_empty());
    let began = Instant::now();
    assert_eq!(it.lines(&format!("{recover} --wait")).await, planned);
    println!("{} events after {:?}", accepted.lock().unwrap().len(), began.elapsed());
    assert_eq!(planned.len(), on_host - 1);

    for (endpoints, count) in [(busy, EVENTS_OF_BUSY_CUSTOMER), (quiet, EVENTS_OF_QUIET_CUSTOMER)] {
        for endpoint in endpoints {
            let path = format!("/{}", endpoint.workspace);
            let ids: Vec<_> =
                accepted.lock().unwrap().iter().filter(|it| it.1 == path).map(|it| it.2.clone()).collect();
            assert_eq!(ids, events(count).into_iter().map(|(_, id)| id).collect::<Vec<_>>(), "{path}");
        }
    }
    for untouched in [by_hand, &others[0]] {
        assert_eq!(it.service.get_endpoint(untouched).await["status"], "disabled");
    }
    assert!(it.lines(&recover).await.is_empty(), "a repeat finds nothing to do");
    let all_clears = || smtp.mails().iter().filter(|mail| mail.parsed().subject().unwrap().contains("is over")).count();
    until("each owner is told once", 4 * TIMEOUT, async || all_clears() == on_host - 1).await;
    assert_eq!(it.audited().await[0], "host_recovered");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_owner_of_an_endpoint_on_a_busy_host_is_not_advised_to_set_a_rate() {
    let it = Installation::start(&[("RECADERO_RETRY_DELAYS", "50ms")]).await;
    let host = Receiver::start(|_| Response::status(500)).await;
    let endpoints = it.connect(0..1, &host).await;
    it.publish(&endpoints, &events(1)).await;
    it.service.until_endpoint(&endpoints[0], "it is dropped", |shown| shown["dropped"]["events"] == 1).await;
    host.respond_with(|_| Response::status(429));
    it.run(&format!("hosts recover 127.0.0.1:{} --since 1h", host.port())).await;
    let is_left_alone = |report: &Value| report["state"] == "limited" && report["next_step"].is_null();
    it.service.until_endpoint(&endpoints[0], "it is limited", |shown| is_left_alone(&shown["report"])).await;
    let shown = it.service.get_endpoint(&endpoints[0]).await["report"].to_string();
    assert!(shown.contains("You do not need to do anything") && !shown.contains("maximum rate"), "{shown}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_recovery_from_an_earlier_time_says_that_a_running_one_lacks_its_events() {
    let it = Installation::start(&[("RECADERO_RETRY_DELAYS", "50ms")]).await;
    let host = Receiver::start(|_| Response::status(500)).await;
    let endpoints = it.connect(0..1, &host).await;
    let mut between = String::new();
    for (number, event) in events(2).into_iter().enumerate() {
        between = rfc3339(SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis() as u64);
        it.publish(&endpoints, &[event]).await;
        it.service.until_endpoint(&endpoints[0], "it is dropped", |it| it["dropped"]["events"] == number + 1).await;
    }
    host.respond_with(|_| Response::status(429));
    let path = format!("/v1/hosts/127.0.0.1:{}/recover", host.port());
    let recover = async |since: &str| it.service.call("POST", &path, json!({"since": since})).await["data"][0].clone();
    let first = recover(&between).await;
    assert_eq!((&first["replayed"], &first["left"]), (&json!(1), &json!(1)), "{first}");
    let second = recover("2020-01-01").await;
    assert!(second["error"].as_str().is_some_and(|error| error.contains("is running")), "{second}");
}
