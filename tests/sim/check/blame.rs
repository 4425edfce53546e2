//! Checks [`Invariant::Blame`]: an event that the receiver would accept alone is dropped only by an outage of its
//! endpoint or by a limit.
//!
//! The service has to guess why a request failed. The receivers write the real cause to the trace.

use std::collections::BTreeMap;

use super::{Invariant, RETRY_DELAYS_MS, Settings, Violation};
use crate::trace::{Cause, Entry, TraceEvent};

const ATTEMPTS: usize = RETRY_DELAYS_MS.len() + 1;

/// How many more events an outage may cost several lanes than one. It takes more than one failure to recognise it.
const EXTRA_DROPS_MAX: u64 = 1;

/// The failed requests in which an event was the first.
#[derive(Clone, Copy, Default, Debug)]
struct Failures {
    own: usize,
    by_outage: usize,
    by_batch: usize,
}

/// The outage of an endpoint. Those of a history count as one.
struct Outage {
    start_ms: u64,
    drops: u64,
}

#[derive(Default)]
struct Blame {
    /// The workspace of each endpoint.
    workspaces: BTreeMap<String, String>,
    /// When each event of a workspace was published.
    published_ms: BTreeMap<String, BTreeMap<String, u64>>,
    /// The endpoint and the head of each lease.
    leases: BTreeMap<u64, (String, String)>,
    failures: BTreeMap<(String, String), Failures>,
    outages: BTreeMap<String, Outage>,
}

pub fn check(settings: &Settings, trace: &[Entry]) -> Vec<Violation> {
    let mut blame = Blame::default();
    let violation = |(at, entry)| {
        let text = blame.apply(settings, entry).err()?;
        Some(Violation { invariant: Invariant::Blame, at, text })
    };
    trace.iter().enumerate().filter_map(violation).collect()
}

impl Blame {
    fn apply(&mut self, settings: &Settings, Entry { at_ms, event }: &Entry) -> Result<(), String> {
        match event {
            TraceEvent::EndpointCreated { workspace, endpoint, .. } => {
                self.workspaces.insert(endpoint.clone(), workspace.clone());
            }
            TraceEvent::EventPublished { workspace, event, .. } => {
                self.published_ms.entry(workspace.clone()).or_default().insert(event.clone(), *at_ms);
            }
            TraceEvent::LaneClaimed { lease, endpoint, event, .. } => {
                self.leases.insert(*lease, (endpoint.clone(), event.clone()));
            }
            TraceEvent::RequestFailed { endpoint, head, cause } => {
                let failures = self.failures.entry((endpoint.clone(), head.clone())).or_default();
                match cause {
                    Cause::Event(event) if event == head => failures.own += 1,
                    Cause::Event(_) | Cause::Size => failures.by_batch += 1,
                    Cause::Outage => {
                        failures.by_outage += 1;
                        self.outages.entry(endpoint.clone()).or_insert(Outage { start_ms: *at_ms, drops: 0 });
                    }
                }
            }
            TraceEvent::AttemptRecorded { lease, dropped, exhausted, .. } if *dropped || *exhausted => {
                return self.check_last_attempt(*lease, *dropped, *at_ms);
            }
            TraceEvent::EventDroppedByLimit { endpoint, event, reason } => {
                let published_ms = &self.published_ms[&self.workspaces[endpoint]];
                let may_be_reached = match reason.as_str() {
                    "backlog_age" => at_ms - published_ms[event] >= settings.backlog_age_ms,
                    "backlog_bytes" => settings.memory_max.is_some(),
                    _ => published_ms.len() as u64 > settings.backlog_events,
                };
                if !may_be_reached {
                    return Err(format!("{event} of {endpoint} is dropped by {reason}, but that limit is not reached"));
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Checks an attempt after which its event is dropped or held.
    fn check_last_attempt(&mut self, lease: u64, is_dropped: bool, now_ms: u64) -> Result<(), String> {
        // The model reports an outcome without a lease.
        let Some(key @ (endpoint, event)) = self.leases.get(&lease) else { return Ok(()) };
        let failures = self.failures.get(key).copied().unwrap_or_default();
        if failures.own + failures.by_outage < ATTEMPTS {
            return Err(format!("{event} of {endpoint} has no attempts left, but its requests had {failures:?}"));
        }
        if failures.own > 0 || !is_dropped {
            return Ok(());
        }
        let outage = self.outages.get_mut(endpoint).expect("an outage has caused the failures");
        outage.drops += 1;
        let one_lane = (now_ms - outage.start_ms) / RETRY_DELAYS_MS.iter().sum::<u64>();
        if outage.drops > one_lane + EXTRA_DROPS_MAX {
            return Err(format!("an outage has cost {endpoint} {} events, and one lane {one_lane}", outage.drops));
        }
        Ok(())
    }
}
