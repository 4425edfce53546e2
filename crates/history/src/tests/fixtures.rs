//! Values that several tables need.

use std::ops::Range;
use std::time::Duration;

use recadero_core::attempts::attempt::{ConnectTimes, Outcome};
use recadero_core::credentials::signing::SignedBy;
use recadero_core::ids::{EventId, EventType};
use recadero_core::store::StoreError;
use recadero_core::store::journal::Gap;
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::{Attempt, AttemptRow};

use crate::{Cause, Extent, Missing};

/// An archive that begins at 100, whose files end at 800, and that has no gap.
pub const EXTENT: Extent = Extent {
    since_ms: 100,
    until_ms: 800,
    gap: None,
    kept_for: Duration::from_secs(1),
    now_ms: 1_000,
    has_payloads: true,
    writes_lost_ms: None,
};

/// Both times are in the gap.
pub const fn gap(since_ms: u64, until_ms: u64) -> Gap {
    Gap { since_ms, until_ms, records: 0 }
}

pub fn missing(periods: &[(Range<u64>, Cause)]) -> Missing {
    let mut missing = Missing::default();
    for (period, cause) in periods {
        missing.add(period.clone(), *cause);
    }
    missing
}

pub fn failure() -> StoreError {
    StoreError::Unavailable("no storage".to_owned())
}

pub fn event(id: &str, at_ms: u64) -> QueuedEvent {
    QueuedEvent {
        id: EventId::trusted(id),
        event_type: EventType::trusted("message.sent"),
        contact: None,
        traceparent: None,
        at_ms,
        waited_ms: 0,
        resend: false,
        original_seq: None,
        first_at_ms: None,
        former_drop: None,
        body: "{}".into(),
    }
}

/// The delivery of the event `e1`, at 100 times its number.
pub fn attempt(number: u64) -> Attempt {
    let row = AttemptRow {
        event_id: EventId::trusted("e1"),
        event_type: EventType::trusted("message.sent"),
        contact: None,
        attempt: 1,
        duration_ms: 1,
        outcome: Outcome::Delivered,
        status: Some(200),
        excerpt: String::new(),
        detail: String::new(),
        remarks: Vec::new(),
        response_headers: String::new(),
        reconnected: false,
        connect_times: ConnectTimes::default(),
        signed_ms: number * 100,
        signed_by: SignedBy::default(),
        batch: None,
        resend: false,
        config_version: 1,
        kept_whole: false,
        applied: None,
    };
    Attempt { number, seq: 1, at_ms: number * 100, next_attempt_ms: None, row }
}

pub fn attempts(numbers: &[u64]) -> Vec<Attempt> {
    numbers.iter().copied().map(attempt).collect()
}

pub fn numbers(attempts: &[Attempt]) -> Vec<u64> {
    attempts.iter().map(|attempt| attempt.number).collect()
}
