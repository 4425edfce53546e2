//! The demo's output on the terminal: a line for each failure, each batch of several events, each change of an
//! endpoint's state, and each e-mail. Successes that follow each other are only counted, so that they do not hide the rest.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use recadero_core::attempts::attempt::Outcome;
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::observe::telemetry::{Sink, TelemetryEvent};
use recadero_core::process::clock::{Clock, TimeUnit, in_whole_unit, rfc3339};
use recadero_core::settings::policy::Policy;
use recadero_core::store::Store;
use recadero_notify::mail::EmailBody;
use tokio::sync::mpsc;
use tokio::time::interval;

use super::curl::Curl;
use crate::command::{Colour, Style};

/// The maximum number of lines in the queue. Further lines are dropped, so a slow terminal does not slow the service
/// down.
const QUEUED_LINES_MAX: usize = 4096;

/// How often the printer says how many events were delivered.
const SUMMARY_INTERVAL: Duration = Duration::from_secs(10);

/// Queues lines about telemetry events for a [`Printer`].
pub struct TerminalSink {
    lines: mpsc::Sender<Line>,
    receivers: OnceLock<BTreeMap<EndpointId, &'static str>>,
    attempts_max: usize,
}

enum Line {
    /// A message about a receiver.
    Message { receiver: &'static str, text: String },
    /// A request with several events. They are reported like others.
    Batch { receiver: &'static str, text: String },
    /// A delivered event.
    Success { receiver: &'static str, text: String },
    /// A failed attempt. The printer adds the state of the error quota.
    Failure { receiver: &'static str, text: String },
    /// An endpoint was disabled. The printer adds the commands that enable it.
    Disabled { receiver: &'static str, endpoint: EndpointId },
    /// An e-mail that `serve` would send.
    Email { to: Vec<String>, email: EmailBody },
}

impl TerminalSink {
    /// Creates a sink and the printer for its lines.
    pub fn new(policy: &Policy) -> (Arc<Self>, Printer) {
        let (lines, queue) = mpsc::channel(QUEUED_LINES_MAX);
        let attempts_max = policy.retry_delays.len() + 1;
        (Arc::new(Self { lines, receivers: OnceLock::new(), attempts_max }), Printer(queue))
    }

    /// Sets the names of the receivers behind the endpoints.
    pub fn set_receivers(&self, receivers: BTreeMap<EndpointId, &'static str>) {
        // This is called once, so it cannot fail.
        let _ = self.receivers.set(receivers);
    }

    /// Prints an e-mail that `serve` would send.
    pub fn email(&self, to: Vec<String>, email: EmailBody) {
        self.queue(Line::Email { to, email });
    }

    fn receiver(&self, endpoint: &EndpointId) -> &'static str {
        self.receivers.get().and_then(|receivers| receivers.get(endpoint)).copied().unwrap_or("other")
    }

    fn queue(&self, line: Line) {
        // A full queue drops the line.
        let _ = self.lines.try_send(line);
    }
}

impl Sink for TerminalSink {
    fn record(&self, event: &TelemetryEvent<'_>) {
        match event {
            TelemetryEvent::Attempted { lane, event_type, attempt, outcome, status, duration, retry_in, .. } => {
                let receiver = self.receiver(&lane.endpoint);
                let result = match (outcome, status) {
                    (Outcome::Failed(_), Some(status)) => format!("HTTP {status}"),
                    (Outcome::Failed(reason), None) => reason.to_string(),
                    (outcome, _) => outcome.as_str().to_owned(),
                };
                let attempt = format!("{:<26} attempt {attempt} of {}", event_type.as_str(), self.attempts_max);
                let text = format!("{attempt}: {result} after {} ms", duration.as_millis());
                self.queue(match (outcome, retry_in) {
                    (Outcome::Failed(_), None) => Line::Failure { receiver, text },
                    (Outcome::Failed(_), Some(delay)) => {
                        Line::Failure { receiver, text: format!("{text}; next attempt in {}", seconds(*delay)) }
                    }
                    _ => Line::Success { receiver, text },
                });
            }
            TelemetryEvent::BatchSent { lane, batch, split, status, .. } if batch.events > 1 => {
                let result = status.map_or("no response".to_owned(), |status| format!("HTTP {status}"));
                let next = if split.is_some() { "; a smaller batch follows, and no attempt is used" } else { "" };
                let text = format!("batch of {} events: {result}{next}", batch.events);
                self.queue(Line::Batch { receiver: self.receiver(&lane.endpoint), text });
            }
            TelemetryEvent::Skipped { lane, event_type, .. } => {
                let text = format!("{:<26} skipped: no longer subscribed", event_type.as_str());
                self.queue(Line::Message { receiver: self.receiver(&lane.endpoint), text });
            }
            TelemetryEvent::Dropped { reason, count, endpoint: Some(endpoint), .. } => {
                let events = if *count == 1 { "event" } else { "events" };
                let text = format!("{count} {events} dropped ({}); continuing with the next one", reason.as_str());
                self.queue(Line::Message { receiver: self.receiver(endpoint), text });
            }
            TelemetryEvent::Disabled { endpoint, .. } => {
                self.queue(Line::Disabled { receiver: self.receiver(endpoint), endpoint: (*endpoint).clone() });
            }
            TelemetryEvent::Enabled { endpoint, .. } => {
                let text = "ENABLED: past failures no longer count; delivering the waiting events in order".to_owned();
                self.queue(Line::Message { receiver: self.receiver(endpoint), text });
            }
            _ => {}
        }
    }
}

/// Prints the lines of a [`TerminalSink`].
pub struct Printer(mpsc::Receiver<Line>);

impl Printer {
    /// Prints lines until the sink is dropped.
    pub async fn run(
        mut self,
        workspace: WorkspaceId,
        policy: &Policy,
        store: Arc<dyn Store>,
        curl: Curl,
        clock: Clock,
    ) {
        let output = Output { style: Style::of_stdout(), clock };
        let mut successes = Successes::default();
        let mut summary = interval(SUMMARY_INTERVAL);
        loop {
            let line = tokio::select! {
                biased;
                line = self.0.recv() => line,
                _ = summary.tick() => {
                    successes.take_counts().for_each(|(receiver, text)| output.print(receiver, &text));
                    continue;
                }
            };
            let Some(line) = line else { return };
            match line {
                Line::Batch { receiver, text } => output.print(receiver, &text),
                Line::Success { receiver, text } => {
                    if successes.is_first(receiver) {
                        output.print(receiver, &text);
                    }
                }
                Line::Message { receiver, text } => {
                    successes.interrupt(receiver);
                    output.print(receiver, &text);
                }
                Line::Failure { receiver, text } => {
                    successes.interrupt(receiver);
                    let used = store.quota(&workspace).await.map(|quota| quota.used).unwrap_or_default();
                    // The failures of an endpoint leave the quota when it is disabled.
                    let text = match used {
                        0 => text,
                        _ => format!("{text} (error quota: {used} of {})", policy.quota.limit),
                    };
                    output.print(receiver, &output.style.paint(Colour::Red, &text));
                }
                Line::Disabled { receiver, endpoint } => {
                    successes.interrupt(receiver);
                    let text = "DISABLED: the workspace exceeded its error quota; events now wait in order";
                    output.print(receiver, &output.style.paint(Colour::Bold, text));
                    output.print("", &format!("  repair the receiver:  {}", curl.repair(receiver)));
                    output.print("", &format!("  enable the endpoint:  {}", curl.enable(&endpoint)));
                }
                Line::Email { to, email } => {
                    output.print("e-mail", &format!("to {}: {}", to.join(", "), email.subject));
                    email.text.lines().for_each(|line| output.print("", &format!("  | {line}")));
                }
            }
        }
    }
}

/// Events that were delivered since the last line about their receiver. The first one has a line of its own.
#[derive(Default)]
struct Successes(BTreeMap<&'static str, u64>);

impl Successes {
    /// Counts an event. Returns whether it is the first one.
    fn is_first(&mut self, receiver: &'static str) -> bool {
        let count = self.0.entry(receiver).or_default();
        *count += 1;
        *count == 1
    }

    /// The next event will be the first one again.
    fn interrupt(&mut self, receiver: &'static str) {
        self.0.remove(receiver);
    }

    /// What to print about the events after the first one, by receiver. They are not counted again.
    fn take_counts(&mut self) -> impl Iterator<Item = (&'static str, String)> {
        let counts = self.0.iter_mut().filter(|(_, count)| **count > 1);
        counts.map(|(receiver, count)| {
            let more = std::mem::replace(count, 1) - 1;
            let events = if more == 1 { "event" } else { "events" };
            (*receiver, format!("{more} more {events} delivered"))
        })
    }
}

struct Output {
    style: Style,
    clock: Clock,
}

impl Output {
    fn print(&self, receiver: &str, text: &str) {
        let time = self.style.time_of_day(&rfc3339(self.clock.unix_ms()));
        println!("{time}{receiver:>12}  {text}");
    }
}

fn seconds(duration: Duration) -> String {
    match in_whole_unit(duration, TimeUnit::Second) {
        (count @ 1.., TimeUnit::Millisecond) => format!("{count} ms"),
        (count, _) => format!("{count} s"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn successes_after_the_first_one_are_only_counted() {
        let mut successes = Successes::default();
        let first = ["fine", "fine", "slow", "fine"].map(|receiver| successes.is_first(receiver));
        assert_eq!(first, [true, false, true, false]);
        assert_eq!(successes.take_counts().collect::<Vec<_>>(), [("fine", "2 more events delivered".to_owned())]);
        assert_eq!(successes.take_counts().count(), 0);
        assert!(!successes.is_first("fine"));
        successes.interrupt("fine");
        assert!(successes.is_first("fine"), "after a failure, the next success is news");
    }
}
