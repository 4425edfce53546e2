use std::io::Write;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use recadero_core::attempts::attempt::{FailureReason, Shortage};
use recadero_core::ids::{EndpointId, EventId, EventType, LaneId, WorkspaceId};
use recadero_core::observe::operation::StoreOperation;
use recadero_core::settings::subscription::SkipReason;

use super::*;

#[derive(Clone, Default)]
struct Buffer(Arc<Mutex<Vec<u8>>>);

impl Write for Buffer {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().write(bytes)
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

#[test]
fn lines_from_lapin_are_hidden_unless_the_filter_mentions_it() {
    let count_lines = |directives: &str| {
        let buffer = Buffer::default();
        let writer = buffer.clone();
        let lines = tracing_subscriber::fmt::layer().with_writer(move || writer.clone());
        let subscriber = tracing_subscriber::registry().with(parse_filter(directives).expect("a filter")).with(lines);
        tracing::subscriber::with_default(subscriber, || {
            error!(target: "lapin::channel", "Channel closed");
            error!(target: "lapin::channels", "Connection error");
            error!("ours");
        });
        buffer.0.lock().iter().filter(|byte| **byte == b'\n').count()
    };
    assert_eq!([count_lines("info"), count_lines("info,lapin=error")], [1, 3]);
}

fn log(level: tracing::Level, events: &[TelemetryEvent<'_>]) -> String {
    let buffer = Buffer::default();
    let writer = buffer.clone();
    let subscriber = tracing_subscriber::fmt().json().flatten_event(true).with_max_level(level);
    let subscriber = subscriber.with_writer(move || EscapeInvisible(writer.clone())).finish();
    let sink = LogSink::default();
    tracing::subscriber::with_default(subscriber, || events.iter().for_each(|event| sink.record(event)));
    let written = buffer.0.lock().clone();
    String::from_utf8(written).expect("UTF-8")
}

const TRACEPARENT: &str = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";

#[test]
fn a_failed_attempt_is_one_line_with_fields() {
    let lane = LaneId::parse("acme/ep_a.1.0").expect("a lane");
    let failed = TelemetryEvent::Attempted {
        lane: &lane,
        event_id: &EventId::trusted("e1"),
        event_type: &EventType::trusted("message.sent"),
        traceparent: Some(TRACEPARENT),
        attempt: 2,
        outcome: Outcome::Failed(FailureReason::Status),
        status: Some(500),
        detail: Some("turned \u{202e}round"),
        duration: Duration::from_millis(12),
        reconnected: true,
        latency: None,
        queued: true,
        retry_in: Some(Duration::from_secs(60)),
    };
    let line = log(tracing::Level::INFO, &[failed]);
    assert!(line.contains("turned \\u202eround"), "{line}");
    let line: serde_json::Value = serde_json::from_str(&line).expect("one line");
    let expected = serde_json::json!({
        "level": "INFO", "message": "attempt failed", "lane": "acme/ep_a.1.0", "event_id": "e1",
        "workspace": "acme", "endpoint": "ep_a", "trace_id": "4bf92f3577b34da6a3ce929d0e0e4736",
        "event_type": "message.sent", "attempt": 2, "reason": "status", "status": 500, "duration_ms": 12,
        "detail": "turned \u{202e}round", "reconnected": true, "retry_in_ms": 60_000,
    });
    for (field, value) in expected.as_object().expect("an object") {
        assert_eq!(&line[field], value, "{field} in {line}");
    }
}

#[test]
fn every_line_about_an_event_names_its_workspace_endpoint_and_trace() {
    let lane = LaneId::parse("acme/ep_a.1.0").expect("a lane");
    let (workspace, endpoint) = (&WorkspaceId::trusted("acme"), &EndpointId::trusted("ep_a"));
    let (event_id, event_type) = (&EventId::trusted("e1"), &EventType::trusted("message.sent"));
    let (lane, traceparent) = (&lane, Some(TRACEPARENT));
    let attempted = |outcome| TelemetryEvent::Attempted {
        lane,
        event_id,
        event_type,
        traceparent,
        attempt: 1,
        outcome,
        status: None,
        detail: None,
        duration: Duration::ZERO,
        reconnected: false,
        latency: None,
        queued: false,
        retry_in: None,
    };
    let dropped = |reason| TelemetryEvent::Dropped {
        reason,
        count: 1,
        workspace,
        endpoint: Some(endpoint),
        event_id: Some(event_id),
        traceparent,
    };
    // Of these, the endpoint is not known.
    let at_intake = [
        TelemetryEvent::Routed { event_type, workspace, event_id, lanes: 1, traceparent },
        TelemetryEvent::Duplicate { workspace, event_id, traceparent },
        TelemetryEvent::Unmatched { workspace, event_id, traceparent },
        TelemetryEvent::Rejected {
            workspace: Some("acme"),
            event_id: Some("e1"),
            traceparent,
            reason: "not_json",
            detail: "it is empty",
        },
    ];
    let at_an_endpoint = [
        attempted(Outcome::Delivered),
        attempted(Outcome::Failed(FailureReason::Status)),
        TelemetryEvent::Postponed { lane, event_id, traceparent, shortage: Shortage::Lookups },
        TelemetryEvent::Skipped { lane, event_id, event_type, traceparent, reason: SkipReason::Unsubscribed },
        dropped(DropReason::Retries),
        TelemetryEvent::LeaseLost { lane, event_id, traceparent },
    ];
    let lines = log(tracing::Level::TRACE, &[&at_intake[..], &at_an_endpoint].concat());
    assert_eq!(lines.lines().count(), at_intake.len() + at_an_endpoint.len(), "{lines}");
    for (index, line) in lines.lines().enumerate() {
        let fields: serde_json::Value = serde_json::from_str(line).expect("JSON");
        assert_eq!((&fields["workspace"], &fields["event_id"]), (&"acme".into(), &"e1".into()), "{line}");
        assert_eq!(fields["trace_id"], "4bf92f3577b34da6a3ce929d0e0e4736", "{line}");
        assert_eq!(fields["endpoint"] == "ep_a", index >= at_intake.len(), "{line}");
    }
    // These are about several events.
    let resent = TelemetryEvent::Resent { workspace, endpoint, count: 2, event_id: None };
    for line in log(tracing::Level::INFO, &[dropped(DropReason::BacklogAge), resent]).lines() {
        assert!(line.contains(r#""workspace":"acme","endpoint":"ep_a""#) && !line.contains("event_id"), "{line}");
    }
}

#[test]
fn routine_events_are_logged_below_info() {
    let (workspace, event_id) = (&WorkspaceId::trusted("acme"), &EventId::trusted("e1"));
    let (event_type, traceparent) = (&EventType::trusted("message.sent"), None);
    let routine = [
        TelemetryEvent::Routed { event_type, workspace, event_id, lanes: 1, traceparent },
        TelemetryEvent::Duplicate { workspace, event_id, traceparent },
        TelemetryEvent::Unmatched { workspace, event_id, traceparent },
        TelemetryEvent::StoreOperation { operation: StoreOperation::Append, duration: Duration::from_micros(90) },
    ];
    assert_eq!(log(tracing::Level::INFO, &routine), "");
    assert_eq!(log(tracing::Level::TRACE, &routine).lines().count(), routine.len());
}

#[test]
fn each_cause_is_logged_once_per_outage() {
    let down = |detail| TelemetryEvent::Broker { connected: false, detail: Some(detail) };
    let up = TelemetryEvent::Broker { connected: true, detail: None };
    let store = TelemetryEvent::Store { connected: false, detail: Some("a") };
    let events = [down("a"), down("a"), store.clone(), store, down("b"), down("a"), up, down("a")];
    let written = log(tracing::Level::WARN, &events);
    let has_cause_b: Vec<_> = written.lines().map(|line| line.contains("\"detail\":\"b\"")).collect();
    assert_eq!(has_cause_b, [false, false, true, false], "{written}");
}

#[test]
fn only_endpoints_that_a_user_disabled_are_no_warning() {
    let (workspace, endpoint) = (WorkspaceId::trusted("acme"), EndpointId::trusted("ep_a"));
    let disabled = |reason| TelemetryEvent::Disabled { workspace: &workspace, endpoint: &endpoint, reason };
    assert!(log(tracing::Level::WARN, &[disabled(DisableReason::Quota)]).contains("ep_a"));
    assert_eq!(log(tracing::Level::WARN, &[disabled(DisableReason::Manual)]), "");
}
