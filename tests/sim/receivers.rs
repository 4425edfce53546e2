//! The simulated receivers, and the service's HTTP client for them.
//!
//! The sender enforces the time limit of an attempt: without a status line in time the attempt has failed, whatever the
//! receiver does later. If a process is paused and the limit passes before the request was written, the request is
//! never written, because the sender's clock runs on during the pause.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use recadero_core::attempts::attempt::{AttemptResult, FailureReason, FinishedAttempt, Postponed, Shortage};
use recadero_core::attempts::egress::witnesses::Witness;
use recadero_core::attempts::egress::{Reach, Stage};
use recadero_core::credentials::client_certificate::ClientCertificate;
use recadero_core::webhook::client_certificate::CertificateProblem;
use recadero_core::webhook::{Request, Sender};
use serde_json::Value;
use tokio::time::Instant;

use crate::network::SimNetwork;
use crate::process::Process;
use crate::trace::{Batch, BatchLabel, Cause, Member, Trace, TraceEvent};

/// How a receiver responds to requests.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Behaviour {
    /// Status 200 within milliseconds.
    Healthy,
    /// Status 200 after this many milliseconds.
    Slow(u64),
    /// This status at once.
    Status(u16),
    /// Never a status line.
    Hangs,
    /// Status 200, after the time limit.
    TooLate,
    RefusesConnections,
    /// Status 503 at once, with a `Retry-After` header of this many seconds.
    Unavailable(u64),
    /// Alternates between status 503 and healthy, each for this many milliseconds.
    Flaps(u64),
    /// This status for requests with one event, which is given by its position among the published ones.
    RefusesEvent {
        event: usize,
        status: u16,
    },
    /// Status 413 for bodies of more than this many bytes.
    RefusesAbove(usize),
    /// No status line for such bodies.
    HangsAbove(usize),
    /// Reads the request and resets the connection.
    Resets,
    /// Fails bodies of more than this many bytes.
    FailsAbove {
        bytes: usize,
        refusal: Refusal,
    },
    /// Fails requests with an event of this contact.
    FailsContact {
        contact: u64,
        refusal: Refusal,
    },
    /// This status for half of the requests, at random.
    FailsHalf(u16),
    /// Status 200 with the challenge of a bot filter.
    Challenges,
}

/// How a receiver fails a request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Refusal {
    Status(u16),
    Reset,
    Hang,
}

impl From<Refusal> for Behaviour {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::Status(status) => Self::Status(status),
            Refusal::Reset => Self::Resets,
            Refusal::Hang => Self::Hangs,
        }
    }
}

/// All receivers. Each is identified by the endpoint id in the URL's path.
#[derive(Clone)]
pub struct Receivers {
    trace: Trace,
    timeout: Duration,
    /// Whether the clients postpone some attempts.
    postpones: bool,
    pub network: SimNetwork,
    behaviours: Arc<Mutex<BTreeMap<String, Behaviour>>>,
}

impl Receivers {
    pub fn new(trace: Trace, timeout: Duration, postpones: bool) -> Self {
        Self { trace, timeout, postpones, network: SimNetwork::default(), behaviours: Arc::default() }
    }

    pub fn set_behaviour(&self, endpoint: &str, behaviour: Behaviour) {
        self.behaviours.lock().unwrap().insert(endpoint.to_owned(), behaviour);
    }

    pub fn make_all_healthy(&self) {
        self.behaviours.lock().unwrap().clear();
    }

    /// The HTTP client of a process.
    pub fn client(&self, process: Arc<Process>) -> Client {
        Client { receivers: self.clone(), process }
    }

    /// What a receiver does now with a body of this size and with these events and their contacts, and the cause if it fails.
    fn behaviour(&self, endpoint: &str, bytes: usize, events: &[Content], process: &Process) -> (Behaviour, Cause) {
        let behaviour = self.behaviours.lock().unwrap().get(endpoint).copied().unwrap_or(Behaviour::Healthy);
        let too_large = if let [(only, _)] = events { Cause::Event(only.clone()) } else { Cause::Size };
        let refuse = |refusal: Refusal, refused: Option<&Content>| match refused {
            Some((event, _)) => (refusal.into(), Cause::Event(event.clone())),
            None => (Behaviour::Healthy, Cause::Outage),
        };
        match behaviour {
            Behaviour::Flaps(span_ms) if (self.trace.now_ms() / span_ms).is_multiple_of(2) => {
                (Behaviour::Status(503), Cause::Outage)
            }
            Behaviour::FailsHalf(status) if process.random(2) == 0 => (Behaviour::Status(status), Cause::Outage),
            Behaviour::RefusesEvent { event, status } => {
                refuse(Refusal::Status(status), events.iter().find(|(id, _)| *id == format!("e{event}")))
            }
            Behaviour::FailsContact { contact, refusal } => {
                refuse(refusal, events.iter().find(|(_, of)| *of == Some(contact)))
            }
            Behaviour::RefusesAbove(max) if bytes > max => (Behaviour::Status(413), too_large),
            Behaviour::HangsAbove(max) if bytes > max => (Behaviour::Hangs, too_large),
            Behaviour::FailsAbove { bytes: max, refusal } if bytes > max => (refusal.into(), too_large),
            steady => (steady, Cause::Outage),
        }
    }
}

/// The id of an event in a request, and its contact.
type Content = (String, Option<u64>);

/// For one in this many events, each answered attempt reports that it needed a second connection.
const RECONNECTS_EVERY: usize = 5;

/// One in this many events is sometimes postponed, as if the process lacked a resource.
const POSTPONES_EVERY: usize = 7;

/// How long a postponed event waits for the resource before it returns to its lane.
const POSTPONED_AFTER: Duration = Duration::from_millis(700);

const PROBE_TIME_MAX: Duration = Duration::from_secs(2);

/// The HTTP client of one process.
pub struct Client {
    receivers: Receivers,
    process: Arc<Process>,
}

#[async_trait]
impl Sender for Client {
    async fn send(&self, request: Request) -> Result<FinishedAttempt, Postponed> {
        let (timeout, trace) = (self.receivers.timeout, &self.receivers.trace);
        let (start, started_ms, process) = (Instant::now(), trace.now_ms(), &self.process);
        let header = |name: &str| request.headers.get(name).and_then(|it| it.to_str().ok()).unwrap_or_default();
        let id = header("webhook-id").to_owned();
        let label = header("x-webhook-batch").parse().ok().map(|events| BatchLabel { id: id.clone(), events });
        let batch = label.clone().map(|label| read_batch(label, &request.body));
        let events = match &batch {
            Some(batch) => batch.members.iter().map(|member| (member.event.clone(), member.contact)).collect(),
            None => vec![(id, read_contact(&serde_json::from_slice(&request.body).expect("an event is JSON")))],
        };
        let (url, event) = (request.url.to_string(), events[0].0.clone());
        let endpoint = url.rsplit('/').nth(1).unwrap_or_default().to_owned();
        if self.receivers.postpones && self.postpones(&event) {
            tokio::time::sleep(POSTPONED_AFTER).await;
            return Err(Postponed(Shortage::Descriptors));
        }
        process.step().await;
        let reach =
            self.receivers.network.go(&process.name, request.url.host_str().unwrap(), Stage::Tls, timeout).await;
        let (behaviour, cause) = match reach.fault {
            Some(_) => (Behaviour::RefusesConnections, Cause::Outage),
            None => self.receivers.behaviour(&endpoint, request.body.len(), &events, process),
        };
        let received = start.elapsed() < timeout && behaviour != Behaviour::RefusesConnections;
        let status = if received {
            trace.record(TraceEvent::RequestReceived {
                process: process.name.clone(),
                url: url.clone(),
                event: event.clone(),
                attempt: header("x-webhook-attempt").parse().unwrap(),
                resend: header("x-webhook-resend") == "true",
                timestamp: header("webhook-timestamp").parse().unwrap(),
                batch,
            });
            let (status, delay) = response(behaviour, process);
            let remaining = timeout.saturating_sub(start.elapsed());
            let status = status.filter(|_| delay < remaining);
            if behaviour == Behaviour::Challenges && status.is_some() {
                trace.record(TraceEvent::RequestChallenged { endpoint: endpoint.clone() });
            }
            trace.record(if status == Some(200) {
                TraceEvent::RequestAccepted { endpoint, events: events.into_iter().map(|(id, _)| id).collect() }
            } else {
                TraceEvent::RequestFailed { endpoint, head: event.clone(), cause }
            });
            tokio::time::sleep(delay.min(remaining)).await;
            status
        } else {
            None
        };
        process.step().await;
        let reconnected = status.is_some() && byte_sum(&event).is_multiple_of(RECONNECTS_EVERY);
        let retry_after_s = match behaviour {
            Behaviour::Unavailable(seconds) if status.is_some() => Some(seconds),
            _ => None,
        };
        let name = process.name.clone();
        trace.record(TraceEvent::AttemptEnded {
            process: name,
            url,
            event,
            started_ms,
            received,
            status,
            retry_after_s,
            timed_out: status.is_none() && behaviour != Behaviour::RefusesConnections,
            batch: label,
        });
        let answer = match status {
            Some(status) if behaviour == Behaviour::Challenges => {
                AttemptResult::Response { status, excerpt: "<p>Verify you are human".to_owned() }
            }
            Some(status) => AttemptResult::Response { status, excerpt: String::new() },
            None if behaviour == Behaviour::RefusesConnections => {
                AttemptResult::Failed { reason: FailureReason::Connect, detail: "refused".to_owned() }
            }
            None if behaviour == Behaviour::Resets => {
                AttemptResult::Failed { reason: FailureReason::Protocol, detail: "reset".to_owned() }
            }
            None => AttemptResult::Failed { reason: FailureReason::Timeout, detail: "no status line".to_owned() },
        };
        let mut attempted = FinishedAttempt::new(answer, start.elapsed());
        attempted.transport.reconnected = reconnected;
        attempted.transport.reach = reach;
        attempted.retry_after = retry_after_s.map(Duration::from_secs);
        Ok(attempted)
    }

    async fn probe(&self, witness: &Witness, stage: Stage) -> Option<(Reach, String)> {
        self.process.step().await;
        let host = witness.origin.url().host_str()?;
        Some((self.receivers.network.go(&self.process.name, host, stage, PROBE_TIME_MAX).await, String::new()))
    }

    fn with_certificate(self: Arc<Self>, _: &ClientCertificate) -> Result<Arc<dyn Sender>, CertificateProblem> {
        Ok(self)
    }

    fn with_timeout(&self, timeout: Duration) -> Option<Arc<dyn Sender>> {
        Some(Arc::new(Receivers { timeout, ..self.receivers.clone() }.client(self.process.clone())))
    }
}

impl Client {
    /// Whether the process lacks a resource to send this event. For the events concerned, that is every other second,
    /// with exceptions. A pace of one request in two seconds would otherwise meet it each time.
    fn postpones(&self, event: &str) -> bool {
        let second = usize::try_from(self.receivers.trace.now_ms() / 1000).unwrap();
        second % 2 == 1 && second % 61 != 0 && (byte_sum(event) + 1).is_multiple_of(POSTPONES_EVERY)
    }
}

fn read_batch(label: BatchLabel, body: &[u8]) -> Batch {
    let json: Value = serde_json::from_slice(body).expect("a batch is JSON");
    let member = |member: &Value| Member {
        event: member["id"].as_str().unwrap().to_owned(),
        event_type: member["type"].as_str().unwrap().to_owned(),
        sequence: member["sequence"].as_u64().unwrap(),
        contact: read_contact(&member["payload"]),
    };
    Batch { label, bytes: body.len(), members: json["events"].as_array().unwrap().iter().map(member).collect() }
}

fn read_contact(payload: &Value) -> Option<u64> {
    payload["contact"]["id"].as_u64()
}

/// Selects events without drawing a random number.
fn byte_sum(event: &str) -> usize {
    event.bytes().map(usize::from).sum()
}

/// The status of a response, if there ever is one, and its delay.
fn response(behaviour: Behaviour, process: &Process) -> (Option<u16>, Duration) {
    let quick = Duration::from_millis(1 + process.random(30));
    match behaviour {
        Behaviour::Slow(ms) => (Some(200), Duration::from_millis(ms)),
        Behaviour::Status(status) => (Some(status), quick),
        Behaviour::Unavailable(_) => (Some(503), quick),
        Behaviour::Hangs => (None, Duration::MAX),
        Behaviour::Resets => (None, quick),
        Behaviour::TooLate => (Some(200), Duration::from_millis(5_000 + process.random(3_000))),
        Behaviour::Healthy
        | Behaviour::Challenges
        | Behaviour::Flaps(_)
        | Behaviour::RefusesConnections
        | Behaviour::RefusesEvent { .. }
        | Behaviour::RefusesAbove(_)
        | Behaviour::HangsAbove(_)
        | Behaviour::FailsAbove { .. }
        | Behaviour::FailsContact { .. }
        | Behaviour::FailsHalf(_) => (Some(200), quick),
    }
}
