//! Checks [`Invariant::Isolation`]: beside any neighbours, the small workspace gets all its events, in time.
//!
//! An event may wait for reasons of its own endpoint or lane, and while the service has a fault. Nothing that happens to
//! another workspace is such a reason.

use std::collections::{BTreeMap, BTreeSet};

use super::{Invariant, Settings, Violation};
use crate::trace::{Cause, Entry, TraceEvent};

/// How long an event may take when it has no reason to wait. This includes a lease that has to end, and the time that
/// the service needs to notice a full store and to free memory.
const DELIVERED_WITHIN_MS: u64 = 60_000;

/// The longest wait for a retry, or that a receiver can ask for.
const WAIT_MS_MAX: u64 = 100_000;

/// After a fault of the service, a full store evicts nothing for four times the delay, and the intake waits.
/// No fault of these histories delays a lane by more than 25 s.
const DRAIN_TIME_MS_MAX: u64 = 100_000;

/// The small workspace, which has one endpoint. Times are in milliseconds.
#[derive(Default)]
struct SmallWorkspace {
    id: String,
    endpoint: String,
    is_disabled: bool,
    /// How long events may wait after a fault of the service.
    drain_time_ms: u64,
    /// The events that the receiver has to get, and since when.
    owed: BTreeMap<String, u64>,
    /// The events that the owner has discarded. A replay asks for them again.
    discarded: BTreeSet<String>,
    lanes: BTreeMap<String, u16>,
    /// Until when all events may wait, and until when those of a lane.
    excused_until_ms: u64,
    lane_excused_until_ms: BTreeMap<u16, u64>,
    /// The head of each lease.
    leases: BTreeMap<u64, String>,
    problems: Vec<String>,
}

pub fn check(settings: &Settings, workspace: &str, trace: &[Entry]) -> Vec<Violation> {
    let drain_time_ms = if settings.memory_max.is_some() { DRAIN_TIME_MS_MAX } else { 0 };
    let mut small = SmallWorkspace { id: workspace.to_owned(), drain_time_ms, ..SmallWorkspace::default() };
    let mut violations = Vec::new();
    for (at, entry) in trace.iter().enumerate() {
        small.check_waits(entry.at_ms);
        small.apply(entry);
        violations.extend(small.problems.drain(..).map(|text| Violation { invariant: Invariant::Isolation, at, text }));
    }
    violations
}

impl SmallWorkspace {
    fn apply(&mut self, Entry { at_ms: now_ms, event }: &Entry) {
        let now_ms = *now_ms;
        match event {
            TraceEvent::EndpointCreated { workspace, endpoint, .. } if *workspace == self.id => {
                self.endpoint.clone_from(endpoint);
            }
            TraceEvent::EventPublished { workspace, event, .. } if *workspace == self.id => {
                self.owed.insert(event.clone(), now_ms);
            }
            TraceEvent::EventRouted { endpoint, event, lane } if *endpoint == self.endpoint => {
                self.lanes.insert(event.clone(), *lane);
            }

            TraceEvent::EndpointDisabled { endpoint } if *endpoint == self.endpoint => self.is_disabled = true,
            TraceEvent::EndpointEnabled { endpoint } if *endpoint == self.endpoint => {
                self.is_disabled = false;
                self.excuse(now_ms);
            }
            TraceEvent::EventHandedOver { endpoint, event, .. } if *endpoint == self.endpoint => {
                self.owed.remove(event);
            }
            TraceEvent::EventDiscarded { endpoint, event } if *endpoint == self.endpoint => {
                self.owed.remove(event);
                self.discarded.insert(event.clone());
            }
            TraceEvent::ReplayStarted { endpoint } if *endpoint == self.endpoint => {
                self.owed.extend(std::mem::take(&mut self.discarded).into_iter().map(|event| (event, now_ms)));
            }

            TraceEvent::LaneClaimed { lease, endpoint, event, .. } if *endpoint == self.endpoint => {
                self.leases.insert(*lease, event.clone());
            }
            TraceEvent::RequestAccepted { endpoint, events } if *endpoint == self.endpoint => {
                self.owed.retain(|event, _| !events.contains(event));
            }
            TraceEvent::RequestFailed { endpoint, head, cause } if *endpoint == self.endpoint => match cause {
                Cause::Outage => self.excuse(now_ms + WAIT_MS_MAX),
                Cause::Size | Cause::Event(_) => {
                    self.lane_excused_until_ms.insert(self.lanes[head], now_ms + WAIT_MS_MAX);
                }
            },
            // `blame` checks whether the receiver has caused this.
            TraceEvent::AttemptRecorded { lease, dropped, disabled, .. } if self.leases.contains_key(lease) => {
                self.is_disabled |= disabled;
                if *dropped {
                    self.owed.remove(&self.leases[lease]);
                }
            }
            TraceEvent::EventDroppedByLimit { endpoint, event, reason } if *endpoint == self.endpoint => {
                self.owed.remove(event);
                self.problems.push(format!("{event} of the small workspace is dropped by {reason}"));
            }
            TraceEvent::EventsEvicted { endpoint, .. } if *endpoint == self.endpoint => {
                self.problems.push("events of the small workspace are evicted".to_owned());
            }

            // A wait that was stored before the step can begin again.
            TraceEvent::StoreClockStepped { .. } => self.excuse(now_ms + WAIT_MS_MAX),
            TraceEvent::ProcessCrashed { .. }
            | TraceEvent::ProcessStopped { .. }
            | TraceEvent::ReplyLost { .. }
            | TraceEvent::StoreOutage { .. } => self.excuse(now_ms + self.drain_time_ms),

            TraceEvent::QueueDepth { .. } if !self.is_disabled && !self.owed.is_empty() => {
                self.problems.push(format!("the small workspace never gets {:?}", self.owed.keys()));
            }
            _ => {}
        }
    }

    fn excuse(&mut self, until_ms: u64) {
        self.excused_until_ms = self.excused_until_ms.max(until_ms);
    }

    fn check_waits(&mut self, now_ms: u64) {
        if self.is_disabled {
            return;
        }
        self.owed.retain(|event, owed_ms| {
            let lane_ms = self.lanes.get(event).and_then(|lane| self.lane_excused_until_ms.get(lane));
            let since_ms = self.excused_until_ms.max(*owed_ms).max(lane_ms.copied().unwrap_or(0));
            let is_late = now_ms > since_ms + DELIVERED_WITHIN_MS;
            if is_late {
                self.problems
                    .push(format!("{event} of the small workspace waits without a reason since {since_ms} ms"));
            }
            !is_late
        });
    }
}
