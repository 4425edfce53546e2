//! What processes tell each other about their roles.

use recadero_core::observe::finding::Severity;

use crate::faults::installation::metric;
use crate::operations::formats::store_options;
use crate::rig::ports::Port;
use crate::rig::recadero::{ADMIN_TOKEN, Process};
use crate::rig::until;
use crate::service::{Service, TIMEOUT};

/// Waits until a process sees this many working, failing and unknown processes with a role.
async fn until_counted(process: &Process, role: &str, expected: [f64; 3]) {
    until(&format!("{role} has {expected:?}"), TIMEOUT, async || {
        let count = async |state| metric(process, "role_processes", &format!("\"{role}\",state=\"{state}\"")).await;
        [count("working").await, count("failing").await, count("unknown").await] == expected
    })
    .await;
}

pub async fn page_for_operators(process: &Process) -> String {
    let client = reqwest::Client::builder().redirect(reqwest::redirect::Policy::none()).build().unwrap();
    let sign_in = client.post(format!("{}/console/sign-in", process.http())).body(format!("token={ADMIN_TOKEN}"));
    let signed_in = sign_in.send().await.unwrap();
    let cookie = signed_in.headers()["set-cookie"].to_str().unwrap().split(';').next().unwrap();
    let page = client.get(format!("{}/console/trouble", process.http())).header("cookie", cookie);
    page.send().await.unwrap().text().await.unwrap()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_role_that_nobody_performs_shows_in_the_metrics_in_doctor_and_in_the_console() {
    let service = Service::start(&[("RECADERO_ROLES", "api")]).await;
    let (api, redis_url) = (&service.process, service.redis.url());
    let closed = Port::take();
    let nowhere = format!("amqp://127.0.0.1:{}", closed.number());
    let variables = [("RECADERO_ROLES", "router"), ("RECADERO_REDIS_URL", &redis_url), ("RECADERO_AMQP_URL", &nowhere)];
    let _router = Process::start(&["serve"], &variables);
    let mut deliverer = service.start_another(&[("RECADERO_ROLES", "deliverer")]).await;
    until_counted(api, "router", [0.0, 1.0, 0.0]).await;
    until_counted(api, "deliverer", [1.0, 0.0, 0.0]).await;
    until_counted(&deliverer, "api", [1.0, 0.0, 0.0]).await;

    let findings =
        recadero_redis::inspect(store_options(&service.redis), &recadero_core::process::clock::Clock::system()).await;
    let of_roles: Vec<_> = findings.iter().filter(|it| it.subject == "roles").map(|it| it.severity).collect();
    assert_eq!(of_roles, [Severity::Problem, Severity::Ok, Severity::Ok, Severity::Warning], "{findings:?}");
    let page = page_for_operators(api).await;
    let is_named = |role| page.contains(&format!("No process works as {role}."));
    assert_eq!(["router", "deliverer", "api", "notifier"].map(is_named), [true, false, false, true], "{page}");
    assert!(!page.contains("All webhooks are working"), "{page}");

    deliverer.pause();
    until_counted(api, "deliverer", [0.0; 3]).await;
    deliverer.resume();
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn gauges_disappear_while_they_cannot_be_measured() {
    let mut service = Service::start(&[]).await;
    let receiver = crate::rig::receiver::Receiver::ok().await;
    service.connect("acme", &receiver.url()).await;
    until("the endpoint is counted", TIMEOUT, async || metric(&service.process, "endpoints", "").await == 1.0).await;
    let shown = async || {
        let metrics = service.process.metrics().await;
        let names = ["role_processes", "endpoints", "backlog_events", "store_memory_bytes", "intake_queue_messages"];
        names.map(|name| metrics.contains(&format!("\nrecadero_{name}{{")))
    };
    until("all are measured", TIMEOUT, async || shown().await == [true; 5]).await;
    service.redis.pause();
    until("only the queue is measured", TIMEOUT, async || shown().await == [false, false, false, false, true]).await;
    service.redis.resume();
    until("all are measured again", TIMEOUT, async || shown().await == [true; 5]).await;
}
