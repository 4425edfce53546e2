//! Checks what a full backlog and an expiring log keep.

use super::{Invariant, Settings, Violation};
use crate::trace::{Entry, TraceEvent};

pub fn check(settings: &Settings, trace: &[Entry]) -> Vec<Violation> {
    let limit = settings.backlog_events;
    let slack = limit / 100;
    let mut violations = Vec::new();
    for (at, entry) in trace.iter().enumerate() {
        let mut violate = |text| violations.push(Violation { invariant: Invariant::Limits, at, text });
        match &entry.event {
            TraceEvent::BacklogGrew { endpoint, waiting, dropped } => {
                // Events that are being attempted cannot be dropped, and can exceed a limit that is too small for a slack.
                let is_too_long = slack > 0 && *waiting > limit + slack;
                let has_dropped_early = *dropped > 0 && (*waiting < limit || *dropped <= slack);
                if is_too_long || has_dropped_early {
                    violate(format!("{endpoint} drops {dropped} events and keeps {waiting}, with a limit of {limit}"));
                }
            }
            TraceEvent::LogMaintained { endpoint, delivered, payloads } if delivered != payloads => {
                violate(format!("the log of {endpoint} has {delivered:?}, but the payloads are those of {payloads:?}"));
            }
            _ => {}
        }
    }
    violations
}
