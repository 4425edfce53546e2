//! The interface for traces. Publishing an event, appending it to the store, and each attempt are spans of one trace.
//!
//! Between steps, the trace context is stored as `traceparent` in the message and in the lane. A span is recorded when
//! its step has ended.

use std::time::Duration;

use crate::attempts::attempt::{FinishedAttempt, Outcome};
use crate::events::event::Event;
use crate::events::trace::Traceparent;
use crate::ids::{EventId, EventType, LaneId, WorkspaceId};

/// Records spans. No method may block. The default methods record nothing.
pub trait Traces: Send + Sync {
    /// Starts the span of publishing an event. `parent` is the context of the request.
    fn begin_publish(&self, _parent: Option<Traceparent>) -> Option<StartedSpan> {
        None
    }

    /// Ends the span of publishing an event. `error` is the type of the error, if it failed.
    fn end_publish(&self, _span: Option<StartedSpan>, _event: EventAttributes<'_>, _error: Option<&'static str>) {}

    /// Starts the span of appending an event to the store.
    fn begin_append(&self, _parent: Option<&str>, _workspace: &WorkspaceId, _event: &EventId) -> Option<StartedSpan> {
        None
    }

    /// Ends the span of appending an event, after the event was stored in `lanes` lanes and acknowledged.
    fn end_append(&self, _span: Option<StartedSpan>, _event: EventAttributes<'_>, _queue: usize, _lanes: usize) {}

    /// Records the span of a finished attempt. `at` is its start, which is also the signed time.
    fn record_attempt(
        &self,
        _step: &AttemptAttributes<'_>,
        _finished: &FinishedAttempt,
        _outcome: Outcome,
        _at: Duration,
    ) {
    }
}

/// Records no spans.
pub struct NoTraces;

impl Traces for NoTraces {}

/// A span that has started but not ended.
#[derive(Clone, Copy, Debug)]
pub struct StartedSpan {
    /// The context of the previous step.
    pub parent: Option<Traceparent>,
    /// The context for the next step.
    pub context: Traceparent,
    /// The start, as a Unix time.
    pub at: Duration,
}

/// The properties of an event that its spans contain.
#[derive(Clone, Copy, Debug)]
pub struct EventAttributes<'a> {
    pub workspace: &'a WorkspaceId,
    pub id: &'a EventId,
    pub event_type: &'a EventType,
    /// The size of the body, in bytes.
    pub bytes: usize,
}

impl<'a> From<&'a Event> for EventAttributes<'a> {
    fn from(event: &'a Event) -> Self {
        let Event { id, event_type, workspace, body, .. } = event;
        Self { workspace, id, event_type, bytes: body.len() }
    }
}

/// The properties of an attempt that its span contains.
#[derive(Clone, Copy, Debug)]
pub struct AttemptAttributes<'a> {
    pub lane: &'a LaneId,
    pub event: EventAttributes<'a>,
    /// The trace context that is stored with the event.
    pub traceparent: Option<&'a str>,
    /// The number of the attempt, from 1.
    pub attempt: u32,
    /// The endpoint's URL. The span contains only its scheme, host and port.
    pub url: &'a str,
}
