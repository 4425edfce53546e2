//! Settings: which traces are recorded, and where they are sent.

use std::time::Duration;

use recadero_core::events::trace::Traceparent;
use recadero_core::security::sensitive::Sensitive;

/// The settings for tracing.
#[derive(Clone, Debug)]
pub struct TracingSettings {
    /// The URL of the collector.
    pub endpoint: Sensitive,
    /// The timeout of a request.
    pub timeout: Duration,
    /// Additional root certificates, as valid PEM.
    pub roots: Option<Vec<u8>>,
    /// Which traces are recorded.
    pub sampler: Sampler,
    /// Whether OpenTelemetry's variables set the name of the service.
    pub is_named: bool,
    /// How long spans wait to share a request.
    pub batch_delay: Duration,
    /// The maximum number of spans in a request.
    pub batch_spans_max: usize,
    /// The maximum number of spans that wait.
    pub queued_spans_max: usize,
}

/// Which traces are recorded.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Sampler {
    /// Whether the publisher's decision is used, if there is one.
    pub parent_based: bool,
    /// The share of the other traces that is recorded, from 0 to 1.
    pub ratio: f64,
}

impl Sampler {
    /// Whether a span is recorded.
    pub fn samples(self, parent: Option<Traceparent>, context: Traceparent) -> bool {
        match parent {
            Some(parent) if self.parent_based => parent.is_sampled(),
            _ => self.samples_trace(context.trace()),
        }
    }

    /// Decides by the lower half of the trace id. All OpenTelemetry SDKs use this rule, so all services make the same
    /// decision for a trace.
    fn samples_trace(self, trace: u128) -> bool {
        const RANGE: u64 = 1 << 63;
        let limit = (self.ratio * RANGE as f64) as u64;
        ((trace as u64) >> 1) < limit
    }
}
