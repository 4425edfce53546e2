//! Three days of events, at ten per second, wait for one receiver. The short form has a hundredth of the events and limits.

use std::time::Duration;

use serde::Deserialize;
use serde_json::json;

use super::behind::create;
use super::call;
use crate::faults::failover::until_in_sync;
use crate::faults::figures::report;
use crate::faults::installation::{Installation, backlog, metric, until_idle};
use crate::faults::proxy::Proxy;
use crate::faults::upstream::incompressible;
use crate::faults::{TIMEOUT, ms, sized};
use crate::rig::publish::Publisher;
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::Process;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::{Options, Redis};
use crate::rig::until;

const EVENT_BYTES: usize = 1_024;
const BATCH_EVENTS: usize = 500;
const PUBLISHED_AT_ONCE: usize = 1_000;
/// The publisher waits for the intake after this many events, so that the queue stays short.
const QUEUED_MAX: usize = 13_000;
/// By how much the peak memory of a process may exceed that after the first events.
const GROWTH_MIB_MAX: u64 = 48;
/// The time in which some progress is expected.
const STALL_MAX: Duration = Duration::from_secs(180);

#[derive(Deserialize)]
struct Batch {
    events: Vec<Member>,
}

#[derive(Deserialize)]
struct Member {
    id: String,
    sequence: usize,
}

#[derive(Default)]
struct Arrivals {
    last: usize,
    repeats: usize,
}

impl Arrivals {
    /// Checks the requests until the event with this number has arrived. The id of each event is its number.
    async fn check_until(&mut self, receiver: &Receiver, number: usize) {
        while self.last < number {
            receiver.wait_for(1, STALL_MAX).await;
            for request in receiver.take_requests() {
                for Member { id, sequence } in serde_json::from_slice::<Batch>(&request.body).unwrap().events {
                    assert!(
                        id == sequence.to_string() && sequence <= self.last + 1,
                        "{id} has {sequence}, after {}",
                        self.last
                    );
                    self.repeats += usize::from(sequence <= self.last);
                    self.last = self.last.max(sequence);
                }
            }
        }
    }
}

/// A sample event, filled up with a text that cannot be compressed.
fn body() -> String {
    let sample = include_str!("../../../../crates/core/events/message.received.json");
    let fields = sample.split_once(",\"event_type\"").unwrap().0;
    let text = incompressible(EVENT_BYTES);
    format!("{}\"}}", &format!("{fields},\"text\":\"{text}")[..EVENT_BYTES - 2])
}

pub fn peak_mib(process: &Process) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{}/status", process.pid())).unwrap();
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
    peak.split_whitespace().next().unwrap().parse::<u64>().unwrap() >> 10
}

async fn start_redis(replica_of: Option<u16>) -> Redis {
    Redis::start(Options { maxmemory: Some(4_000_000_000), replica_of, ..Options::default() }).await
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn three_days_of_events_wait_and_arrive_in_order_across_a_restart_and_a_failover() {
    let events: usize = sized(26_000, 2_600_000);
    let (mut primary, rabbit) = (start_redis(None).await, Rabbit::shared().await);
    let replica = start_redis(Some(primary.port())).await;
    until_in_sync(&primary).await;
    let address = Proxy::to(primary.port()).await;
    let installation = Installation::durable(&format!("redis://127.0.0.1:{}", address.port()), rabbit.url())
        .with("RECADERO_PRESET", "general")
        .with("RECADERO_BACKLOG_MAX_EVENTS", sized("1000", ""))
        .with("RECADERO_BACKLOG_MAX_BYTES", sized("655KiB", ""))
        .with("RECADERO_BACKLOG_BORROW", sized("true", ""))
        .with("RECADERO_TIMEOUT", "5s")
        .with("RECADERO_RECOVERY", "2s");
    let mut process = installation.serve().await;
    let receiver = Receiver::start(|_| Response::status(500)).await;
    let batch = json!({"batch": {"max_events": BATCH_EVENTS, "max_bytes": 768 << 10}});
    let path = create(&process, 0, &receiver, batch).await;

    let (publisher, body) = (Publisher::connect(rabbit.url()).await, body());
    let mut peaks = Vec::new();
    for last in (PUBLISHED_AT_ONCE..=events).step_by(PUBLISHED_AT_ONCE) {
        let ids: Vec<String> = (last + 1 - PUBLISHED_AT_ONCE..=last).map(|number| number.to_string()).collect();
        publisher.events(ids.iter().map(|id| ("message.received", "w0", id.as_str(), body.as_bytes()))).await;
        if last.is_multiple_of(QUEUED_MAX) {
            let is_stored = async || {
                tokio::time::sleep(ms(50)).await;
                backlog(&process, 0).await == last as u64
            };
            until("all published events wait", STALL_MAX, is_stored).await;
            peaks.push(peak_mib(&process));
        }
    }
    until("the endpoint is disabled", TIMEOUT, async || call(&process, "GET", &path).await["status"] == "disabled")
        .await;
    let redis_mb = metric(&process, "store_memory_bytes", "kind=\"used\"").await as u64 / 1_000_000;
    until_in_sync(&primary).await;

    receiver.take_requests();
    receiver.respond_with(|_| Response::ok());
    let mut arrivals = Arrivals::default();
    arrivals.check_until(&receiver, events / 4).await;
    peaks.push(peak_mib(&process));
    process.kill9();
    process = installation.serve().await;
    arrivals.check_until(&receiver, events / 2).await;
    primary.kill();
    replica.cli(&["REPLICAOF", "NO", "ONE"]).await;
    address.redirect_to(replica.port());
    arrivals.check_until(&receiver, events).await;
    until_idle(&process, 1).await;

    let peak = peaks.iter().copied().fold(peak_mib(&process), u64::max);
    assert!(peak <= peaks[0] + GROWTH_MIB_MAX, "serve has grown from {} to {peak} MiB", peaks[0]);
    report(&[
        ("events", events.into()),
        ("repeated", arrivals.repeats.into()),
        ("MB of Redis", redis_mb.into()),
        ("MiB of serve at first", peaks[0].into()),
        ("MiB of serve at most", peak.into()),
    ]);
}
