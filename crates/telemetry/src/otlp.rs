//! Records spans and exports them to an OpenTelemetry collector.
//!
//! A span is created when its step has ended, and passed to the SDK's batch processor, which never blocks. If the
//! collector is unavailable, spans are lost and nothing else is affected.
//!
//! Rejected: `tracing-opentelemetry`. It would add a registry to the hot path, and random ids in place of derived ones.

mod export;
mod settings;
mod span;

use std::time::Duration;

use opentelemetry_sdk::trace::{BatchSpanProcessor, SpanProcessor};
use recadero_core::events::trace::Traceparent;
use recadero_core::observe::trace::StartedSpan;
use recadero_core::process::clock::Clock;

pub use self::export::ExportError;
pub use self::settings::{Sampler, TracingSettings};

/// Creates spans and exports them.
pub struct OtlpTraces {
    sampler: Sampler,
    /// The name of the events exchange, for attributes and names of spans.
    exchange: String,
    clock: Clock,
    processor: BatchSpanProcessor,
}

impl OtlpTraces {
    /// Starts exporting spans to a collector. Must be called in the runtime of the service, because its tasks send the
    /// requests. `instance` identifies the process.
    pub fn start(tracing: &TracingSettings, exchange: &str, instance: &str, clock: Clock) -> Result<Self, ExportError> {
        let processor = export::processor(tracing, instance)?;
        Ok(Self { sampler: tracing.sampler, exchange: exchange.to_owned(), clock, processor })
    }

    /// Exports the remaining spans, and waits for this up to a time limit.
    pub fn finish(&self, limit: Duration) {
        if let Err(error) = self.processor.shutdown_with_timeout(limit) {
            tracing::warn!(%error, "cannot export the remaining spans");
        }
    }

    fn begin(&self, parent: Option<Traceparent>, context: Traceparent) -> Option<StartedSpan> {
        let is_sampled = self.sampler.samples(parent, context);
        is_sampled.then(|| StartedSpan { parent, context: context.sampled(), at: self.clock.unix() })
    }
}
