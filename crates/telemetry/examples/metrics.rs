//! Prints every metric as `/metrics` shows it, for `docs/generate`.
//!
//! Rejected: asking a running service. It would need Redis to show all of them.

use std::io::{self, Write};
use std::time::Duration;

use recadero_core::events::event_types::EventTypes;
use recadero_core::observe::telemetry::{Sink, TelemetryEvent};
use recadero_telemetry::metrics::Metrics;

fn main() -> io::Result<()> {
    let metrics = Metrics::new(&EventTypes::new([]));
    // Series without known labels appear with their first value.
    metrics.record(&TelemetryEvent::Queue { name: "recadero.events.0", ready: 0, lag: Duration::ZERO });
    metrics.record(&TelemetryEvent::Request { method: "GET", route: "other", status: 404, duration: Duration::ZERO });
    metrics.record(&TelemetryEvent::Census { census: Default::default() });
    io::stdout().write_all(&metrics.render_all())
}
