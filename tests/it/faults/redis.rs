//! Faults of Redis under traffic: kills, stops, lost scripts, lost replies and full memory.

use std::time::Duration;

use super::figures::report;
use super::installation::{Installation, QUEUE, backlog, create_endpoints, metric, queue_depth, until_idle};
use super::proxy::{Mode, Proxy};
use super::upstream::{Traffic, TrafficPlan};
use super::{TIMEOUT, ms, sized};
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::Process;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::{Aof, Options, Redis};
use crate::rig::until;

/// Seven endpoints with one lane, and one with four.
const LANES: [u16; 8] = [1, 1, 1, 1, 1, 1, 1, 4];

/// The writes that a kill can lose with `appendfsync everysec`. While an fsync is in progress, Redis delays later
/// writes by up to two seconds, but replies at once.
const HELD_BACK: Duration = Duration::from_secs(2);

/// Starts a receiver whose responses take 10 ms.
async fn receiver() -> Receiver {
    Receiver::start(|_| Response::ok().after(ms(10))).await
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn redis_killed_and_restarted_from_an_aof_that_is_always_synced_loses_and_repeats_nothing() {
    let (receiver, rabbit) = (receiver().await, Rabbit::shared().await);
    let mut redis = Redis::start(Options { aof: Aof::Always, ..Options::default() }).await;
    let process = Installation::durable(&redis.url(), rabbit.url()).serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    let traffic = Traffic::start(rabbit.url(), TrafficPlan::new(LANES.len(), sized(2_000, 20_000)));
    let mut kills = 0;
    for _ in 0..sized(3, 20) {
        receiver.wait_for(receiver.count() + 100, TIMEOUT).await;
        redis.restart().await;
        kills += 1;
    }
    let under_traffic = !traffic.is_finished();

    let ledger = traffic.finish().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    until_idle(&process, LANES.len()).await;
    let findings = ledger.verify(&receiver, &LANES);
    findings.report(&[("kills", kills.into())]);
    assert!(under_traffic, "publishing ended before the kills");
    assert_eq!(findings.repeats, 0, "the process recorded all outcomes: {findings}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn redis_killed_in_the_middle_of_its_writes_loses_and_repeats_nothing_when_its_log_is_repaired() {
    torn_writes(false).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn redis_killed_in_the_middle_of_its_writes_loses_and_repeats_nothing_once_its_log_is_rewritten() {
    torn_writes(true).await;
}

/// A kill can leave half of a script in the append-only file. Redis applies this half at the second start after the
/// kill, if the file was neither repaired nor rewritten.
async fn torn_writes(skip_repair: bool) {
    let (receiver, rabbit) = (receiver().await, Rabbit::shared().await);
    let options = Options { aof: Aof::Always, faulty_disk: true, skip_repair, ..Options::default() };
    let mut redis = Redis::start(options).await;
    let process = Installation::durable(&redis.url(), rabbit.url()).serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    let traffic = Traffic::start(rabbit.url(), TrafficPlan::new(LANES.len(), sized(4_000, 40_000)));
    let mut torn = 0;
    for _ in 0..sized(4, 20) {
        receiver.wait_for(receiver.count() + 100, TIMEOUT).await;
        redis.kill_during_write().await; // Redis writes only while events are published.
        redis.restart().await;
        torn += 1;
        if skip_repair {
            until("the append-only file is rewritten", TIMEOUT, async || redis.has_rewritten_aof().await).await;
        }
    }
    let ledger = traffic.finish().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    until_idle(&process, LANES.len()).await;
    let findings = ledger.verify(&receiver, &LANES);
    findings.report(&[("interrupted writes", torn.into())]);
    assert_eq!(findings.repeats, 0, "the process recorded all outcomes: {findings}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn redis_killed_and_restarted_from_an_aof_synced_every_second_loses_at_most_what_it_held_back() {
    let (receiver, rabbit) = (receiver().await, Rabbit::shared().await);
    let mut redis = Redis::start(Options { aof: Aof::Everysec, ..Options::default() }).await;
    let process = Installation::durable(&redis.url(), rabbit.url()).serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    let traffic = Traffic::start(rabbit.url(), TrafficPlan::new(LANES.len(), sized(2_000, 20_000)));
    receiver.wait_for(receiver.count() + 200, TIMEOUT).await;
    let killed = std::time::Instant::now();
    redis.restart().await;

    let mut ledger = traffic.finish().await;
    // When the backlogs are empty, the events that have not arrived are lost.
    let recently_confirmed = |confirmed: std::time::Instant| confirmed + HELD_BACK > killed && confirmed < killed;
    ledger.wait_for_arrival_except(&receiver, TIMEOUT, |entry| recently_confirmed(entry.confirmed_at)).await;
    until_idle(&process, LANES.len()).await;
    let lost = ledger.remove_lost(&receiver);
    let findings = ledger.verify(&receiver, &LANES).with_lost(lost);
    findings.report(&[("kills", 1.into())]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn redis_stopped_for_ten_seconds_loses_and_repeats_nothing() {
    let (receiver, rabbit) = (receiver().await, Rabbit::shared().await);
    let mut redis = Redis::start(Options { aof: Aof::Everysec, ..Options::default() }).await;
    let installation = Installation::durable(&redis.url(), rabbit.url());
    let (one, two) = tokio::join!(installation.serve(), installation.serve());
    create_endpoints(&one, &receiver, &LANES).await;
    let traffic = Traffic::start(rabbit.url(), TrafficPlan::new(LANES.len(), sized(2_000, 20_000)));
    receiver.wait_for(200, TIMEOUT).await;

    redis.pause();
    tokio::time::sleep(Duration::from_secs(7)).await;
    assert_eq!(metric(&one, "store_connected", "").await, 0.0);
    assert_eq!(metric(&two, "store_connected", "").await, 0.0);
    tokio::time::sleep(Duration::from_secs(3)).await;
    redis.resume();

    let ledger = traffic.finish().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    until_idle(&one, LANES.len()).await;
    let findings = ledger.verify(&receiver, &LANES);
    findings.report(&[]);
    assert_eq!(findings.repeats, 0, "{findings}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn scripts_forgotten_under_load_disturb_nothing() {
    let (receiver, rabbit) = (receiver().await, Rabbit::shared().await);
    let redis = Redis::start(Options { aof: Aof::Everysec, ..Options::default() }).await;
    let process = Installation::durable(&redis.url(), rabbit.url()).serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    let traffic = Traffic::start(rabbit.url(), TrafficPlan::new(LANES.len(), sized(1_000, 20_000)));
    let mut connection = redis.connection().await;
    let mut flushes = 0;
    while !traffic.is_finished() {
        redis::cmd("SCRIPT").arg("FLUSH").query_async::<()>(&mut connection).await.unwrap();
        flushes += 1;
        tokio::time::sleep(ms(10)).await;
    }

    let ledger = traffic.finish().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    until_idle(&process, LANES.len()).await;
    let findings = ledger.verify(&receiver, &LANES);
    findings.report(&[("flushes", flushes.into())]);
    assert_eq!(findings.repeats, 0, "{findings}");
    assert!(findings.longest_gap < Duration::from_secs(10), "no lane waited for the end of a lease: {findings}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn replies_of_redis_that_are_lost_lose_nothing_and_count_nothing_twice() {
    let rabbit = Rabbit::shared().await;
    // Every third event fails at its first attempt.
    let fails = |id: &str| id.bytes().map(u32::from).sum::<u32>() % 3 == 0;
    let receiver = Receiver::start(move |request| {
        let first = request.header("x-webhook-attempt") == Some("1");
        // A 500 in several lanes would be an outage, during which a request uses no attempt and is repeated.
        let lanes = LANES[request.path.trim_start_matches("/w").parse::<usize>().unwrap()];
        let refusal = if lanes > 1 { 422 } else { 500 };
        let status = if first && fails(request.header("webhook-id").unwrap()) { refusal } else { 200 };
        Response::status(status).after(ms(10))
    })
    .await;
    let redis = Redis::start(Options { aof: Aof::Everysec, ..Options::default() }).await;
    let proxy = Proxy::to(redis.port()).await;
    let installation = Installation::durable(&format!("redis://127.0.0.1:{}", proxy.port()), rabbit.url());
    let process = installation.with("RECADERO_RETRY_DELAYS", "50ms,50ms,50ms").serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    let traffic = Traffic::start(rabbit.url(), TrafficPlan::new(LANES.len(), sized(600, 6_000)));
    proxy.set_mode(Mode::LoseReplies(40));
    let ledger = traffic.finish().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    proxy.set_mode(Mode::Pass);
    until_idle(&process, LANES.len()).await;

    let findings = ledger.verify(&receiver, &LANES);
    let (mut counted, mut failed) = (0, 0);
    for (tenant, lanes) in LANES.iter().enumerate() {
        let (_, quota) = process.api("GET", &format!("/v1/workspaces/w{tenant}/quota"), None).await;
        let used = usize::try_from(quota["used"].as_u64().unwrap()).unwrap();
        let failures = ledger.0.iter().filter(|entry| entry.tenant == tenant && fails(&entry.id)).count();
        // With one lane, every failure counts. Those of several lanes can overlap.
        assert!(used == failures || *lanes > 1 && used < failures, "w{tenant}: {used} of {failures} failures counted");
        (counted, failed) = (counted + used, failed + failures);
    }
    findings.report(&[("replies lost", proxy.cuts().into()), ("failures", failed.into()), ("counted", counted.into())]);
    assert!(proxy.cuts() >= 10, "only {} replies were lost", proxy.cuts());
    assert_eq!(findings.repeats, 0, "{findings}");
    assert_eq!(findings.retries, failed);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_dead_endpoint_makes_room_for_the_intake_of_others() {
    const MAX: u64 = 24 << 20;
    let (receiver, rabbit) = (Receiver::ok().await, Rabbit::shared().await);
    let redis = Redis::start(Options { maxmemory: Some(MAX), ..Options::default() }).await;
    // Each eviction waits for a pass over all partitions.
    let installation = Installation::new(&redis.url(), rabbit.url()).with("RECADERO_PARTITIONS", "4");
    let process = installation.with("RECADERO_LOG_PAYLOADS", "2").serve().await;
    create_endpoints(&process, &receiver, &[1, 1]).await;
    let (_, listed) = process.api("GET", "/v1/workspaces/w0/endpoints", None).await;
    let dead = format!("/v1/workspaces/w0/endpoints/{}", listed["data"][0]["id"].as_str().unwrap());
    let (status, body) = process.api("POST", &format!("{dead}/disable"), None).await;
    assert!((200..300).contains(&status), "{status} {body}");

    // About 48 MB in Redis, half of it for the disabled endpoint. Published at once, the backlog of the healthy one could
    // fill Redis, and leave the disabled one no event.
    for id_prefix in ["a", "b", "c", "d", "e", "f"] {
        let plan = TrafficPlan { filler: 48 << 10, id_prefix, ..TrafficPlan::new(2, 200) };
        let mut ledger = Traffic::start(rabbit.url(), plan).finish().await;
        ledger.0.retain(|entry| entry.tenant == 1);
        ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    }
    until("the queue is empty", TIMEOUT, async || queue_depth(&rabbit, QUEUE).await == 0).await;
    let dropped = async || metric(&process, "events_dropped_total", "reason=\"backlog_bytes\"").await;
    let backlog_events = backlog(&process, 0).await;
    report(&[("events", 1_200.into()), ("dropped", dropped().await.into()), ("waiting", backlog_events.into())]);
    assert!(dropped().await > 0.0 && backlog_events > 0, "only the oldest events were dropped");
    let under_pressure = async || metric(&process, "store_memory_bytes", "kind=\"used\"").await > 0.8 * MAX as f64;
    until("the memory pressure has ended", TIMEOUT, async || !under_pressure().await).await;
    assert!(process.log().contains("Redis memory above 80 %"), "{}", process.log());
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_full_redis_pauses_the_intake_and_deliveries_make_room() {
    let rabbit = Rabbit::shared().await;
    let receiver = Receiver::start(|_| Response::ok().after(ms(700))).await;
    let redis = Redis::start(Options { maxmemory: Some(20 << 20), ..Options::default() }).await;
    let installation = Installation::new(&redis.url(), rabbit.url())
        .with("RECADERO_LOG_PAYLOADS", "5")
        .with("RECADERO_AMQP_PREFETCH", "64");
    let mut process = installation.serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    // About 32 MB in Redis.
    let plan = TrafficPlan { filler: 48 << 10, ..TrafficPlan::new(LANES.len(), 800) };
    let ledger = Traffic::start(rabbit.url(), plan).finish().await;

    let full = async || {
        let used = metric(&process, "store_memory_bytes", "kind=\"used\"").await;
        used > 0.95 * metric(&process, "store_memory_bytes", "kind=\"max\"").await
    };
    until("store_memory_bytes shows that Redis is full", TIMEOUT, full).await;
    let held = queue_depth(&rabbit, QUEUE).await;
    let arrived = receiver.count();
    receiver.wait_for(arrived + LANES.len(), TIMEOUT).await;
    assert!(held > 0, "intake is paused, and events stay in RabbitMQ");

    // Redis is certainly full now. A process that starts must also be able to free memory.
    assert_eq!(process.term(TIMEOUT).await, 0);
    redis.cli(&["CONFIG", "SET", "maxmemory", "4mb"]).await;
    receiver.respond_with(|_| Response::ok());
    let mut process = Process::start(&["serve"], &installation.variables());
    let arrived = receiver.count();
    receiver.wait_for(arrived + 50, TIMEOUT).await;
    redis.cli(&["CONFIG", "SET", "maxmemory", "20mb"]).await;

    process.ready().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    until_idle(&process, LANES.len()).await;
    let findings = ledger.verify(&receiver, &LANES);
    findings.report(&[("held in RabbitMQ", held.into())]);
    assert_eq!(findings.repeats, 0, "{findings}");
    assert_eq!(metric(&process, "events_dropped_total", "").await, 0.0);
    assert_eq!((queue_depth(&rabbit, QUEUE).await, queue_depth(&rabbit, "recadero.rejected").await), (0, 0));
}
