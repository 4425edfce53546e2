//! Trace context: the trace and span ids of each step (W3C Trace Context).
//!
//! Span ids are derived from the event, the endpoint and the attempt. This has two advantages:
//!
//! - A step that is repeated, even by another replica, produces the same span.
//! - The `traceparent` header of an attempt can be reconstructed instead of stored.
//!
//! Rejected: random ids, which have neither advantage.

use std::fmt;
use std::time::Duration;

use crate::ids::{EndpointId, EventId, WorkspaceId, fnv1a};

/// A W3C `traceparent`: a trace id, a span id and flags.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Traceparent {
    trace: u128,
    span: u64,
    flags: u8,
}

/// The flag `sampled`: the trace is recorded.
const SAMPLED: u8 = 0b01;

/// The flags `sampled` and `random`. Unknown flags must not be passed on (W3C Trace Context, 3.2.2.5).
const KNOWN_FLAGS: u8 = 0b11;

impl Traceparent {
    /// Parses a header. An invalid one is ignored, as the specification requires.
    pub fn parse(text: &str) -> Option<Self> {
        let mut parts = text.split('-');
        let version = hex(parts.next()?, 2)?;
        let trace = hex(parts.next()?, 32)?;
        let span = u64::try_from(hex(parts.next()?, 16)?).ok()?;
        let flags = u8::try_from(hex(parts.next()?, 2)?).ok()?;
        // Only later versions can have additional parts.
        let is_valid = version != 0xff && (version != 0 || parts.next().is_none());
        (is_valid && trace != 0 && span != 0).then_some(Self { trace, span, flags: flags & KNOWN_FLAGS })
    }

    /// The span of an attempt. Its id is derived from data in the attempts log. `at` is the signed time of the
    /// attempt, of which only whole seconds are used.
    pub fn attempt(self, endpoint: &EndpointId, event: &EventId, attempt: u32, at: Duration) -> Self {
        self.child(fnv1a(format!("{endpoint} {event} {attempt} {}", at.as_secs()).as_bytes()))
    }

    /// The span of appending an event to the store, in the publisher's trace or in a new one.
    pub fn append(parent: Option<Self>, workspace: &WorkspaceId, event: &EventId) -> Self {
        let parent = parent.unwrap_or_else(|| {
            let half = |name: &str| u128::from(fnv1a(format!("{name} {workspace} {event}").as_bytes()));
            Self { trace: (half("trace") << 64 | half("id")).max(1), span: 0, flags: 0 }
        });
        parent.child(fnv1a(format!("append {:016x} {workspace} {event}", parent.span).as_bytes()))
    }

    /// A span in the trace of `parent`, or else in the new trace `trace`. Ids of 0 are invalid and become 1.
    pub fn continue_or_start(parent: Option<Self>, trace: u128, span: u64) -> Self {
        parent.unwrap_or(Self { trace: trace.max(1), span: 0, flags: 0 }).child(span)
    }

    fn child(self, span: u64) -> Self {
        Self { span: span.max(1), ..self }
    }

    /// Sets the flag `sampled`.
    #[must_use]
    pub fn sampled(self) -> Self {
        Self { flags: self.flags | SAMPLED, ..self }
    }

    /// Whether the trace is recorded.
    pub fn is_sampled(self) -> bool {
        self.flags & SAMPLED != 0
    }

    /// The trace id.
    pub fn trace(self) -> u128 {
        self.trace
    }

    /// The span id.
    pub fn span(self) -> u64 {
        self.span
    }
}

impl fmt::Display for Traceparent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "00-{:032x}-{:016x}-{:02x}", self.trace, self.span, self.flags)
    }
}

/// Parses exactly `digits` lower-case hexadecimal digits.
fn hex(text: &str, digits: usize) -> Option<u128> {
    let is_lower_hex = text.bytes().all(|b| matches!(b, b'0'..=b'9' | b'a'..=b'f'));
    (is_lower_hex && text.len() == digits).then(|| u128::from_str_radix(text, 16).ok())?
}

#[cfg(test)]
mod tests {
    use super::*;

    const PUBLISHER: &str = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";

    #[test]
    fn invalid_traceparents_are_ignored() {
        for text in [
            "",
            "00",
            "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7",
            "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01-more",
            "ff-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01",
            "00-4BF92F3577B34DA6A3CE929D0E0E4736-00f067aa0ba902b7-01",
            "00-00000000000000000000000000000000-00f067aa0ba902b7-01",
            "00-4bf92f3577b34da6a3ce929d0e0e4736-0000000000000000-01",
            "00-+bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01",
        ] {
            assert_eq!(Traceparent::parse(text), None, "{text}");
        }
        let later = Traceparent::parse("01-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-ff-more").unwrap();
        assert_eq!(later.to_string(), "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-03");
    }

    #[test]
    fn each_step_has_its_own_span_and_a_repeated_step_has_the_same_one() {
        let publisher = Traceparent::parse(PUBLISHER).unwrap();
        let (workspace, event) = (WorkspaceId::trusted("acme"), EventId::trusted("e1"));
        let endpoint = EndpointId::trusted("ep_a");
        let append = Traceparent::append(Some(publisher), &workspace, &event);
        let attempt = |number, at| append.attempt(&endpoint, &event, number, Duration::from_millis(at));
        let steps = [publisher, append, attempt(1, 5_000), attempt(2, 5_000), attempt(1, 6_000)];
        for (n, step) in steps.iter().enumerate() {
            assert_eq!((step.trace(), step.is_sampled()), (publisher.trace(), true));
            assert!(steps[..n].iter().all(|earlier| earlier.span() != step.span()), "{steps:?}");
            assert_eq!(Traceparent::parse(&step.to_string()), Some(*step));
        }
        assert_eq!(append, Traceparent::append(Some(publisher), &workspace, &event));
        assert_eq!(attempt(1, 5_000), attempt(1, 5_999), "the log stores whole seconds");
    }

    #[test]
    fn a_new_trace_is_derived_from_the_event_and_not_sampled() {
        let started =
            |workspace, event| Traceparent::append(None, &WorkspaceId::trusted(workspace), &EventId::trusted(event));
        assert_eq!(started("acme", "e1"), started("acme", "e1"));
        assert_ne!(started("acme", "e1").trace(), started("acme", "e2").trace());
        assert_ne!(started("acme", "e1").trace(), started("other", "e1").trace());
        assert!(!started("acme", "e1").is_sampled() && started("acme", "e1").sampled().is_sampled());
        assert_eq!(Traceparent::continue_or_start(None, 0, 0).to_string(), format!("00-{:032x}-{:016x}-00", 1, 1));
    }
}
