//! Prints the figures of a test as one line of JSON. `tests/tools/reliability` collects them.

use serde_json::{Value, json};

use super::ledger::Findings;

/// Prints the figures of the calling test: names and values, in this order.
pub fn report(figures: &[(&str, Value)]) {
    let thread = std::thread::current();
    let test = thread.name().expect("the thread of a test has its name");
    println!("fault: {}", json!({"test": test, "figures": figures}));
}

impl Findings {
    /// Prints these findings and additional figures.
    pub fn report(&self, more: &[(&str, Value)]) {
        let mut figures: Vec<(&str, Value)> = vec![("events", self.events.into()), ("lost", self.lost.into())];
        figures.extend_from_slice(more);
        figures.push(("repeats", self.repeats.into()));
        if self.repeats > 0 {
            figures.push(("at most per lane", self.repeats_per_lane_max.into()));
        }
        figures.push(("longest pause", format_duration(self.longest_gap)));
        report(&figures);
    }
}

/// Formats a duration as a figure.
pub fn format_duration(duration: std::time::Duration) -> Value {
    match duration.as_millis() {
        ms @ 0..1_000 => format!("{ms} ms").into(),
        _ => format!("{:.1} s", duration.as_secs_f64()).into(),
    }
}
