use std::time::Duration;

use bytes::Bytes;
use recadero_core::events::event::Event;
use recadero_core::ids::{EndpointId, EventId, EventType, LaneId, WorkspaceId};
use recadero_core::settings::subscription::SkipReason;

use super::*;

fn metrics() -> Metrics {
    Metrics::new(&EventTypes::new([EventType::trusted("order.placed")]))
}

fn text(metrics: &Metrics) -> String {
    String::from_utf8(metrics.render()).expect("UTF-8")
}

fn received() -> Event {
    Event {
        id: EventId::trusted("e1"),
        event_type: EventType::trusted("message.sent"),
        workspace: WorkspaceId::trusted("acme"),
        contact: None,
        traceparent: None,
        body: Bytes::new(),
    }
}

/// The value of a series.
fn value(metrics: &Metrics, series: &str) -> String {
    let text = text(metrics);
    let line = text.lines().find_map(|line| line.strip_prefix(series)?.strip_prefix(' '));
    line.unwrap_or_else(|| panic!("no series {series} in\n{text}")).to_owned()
}

#[test]
fn series_with_known_labels_start_at_0() {
    let metrics = metrics();
    for series in [
        "recadero_events_received_total{event_type=\"message.sent\"}",
        "recadero_events_routed_total{event_type=\"order.placed\"}",
        "recadero_events_rejected_total{reason=\"store_error\"}",
        "recadero_delivery_attempts_total{outcome=\"failed\",reason=\"timeout\"}",
        "recadero_delivery_attempts_total{outcome=\"delivered\",reason=\"\"}",
        "recadero_delivery_reconnects_total",
        "recadero_deliveries_postponed_total{reason=\"lookups\"}",
        "recadero_events_dropped_total{reason=\"endpoint_deleted\"}",
        "recadero_events_dropped_total{reason=\"handed_over\"}",
        "recadero_endpoints_disabled_total{reason=\"quota\"}",
        "recadero_notices_total{channel=\"mail\",outcome=\"given_up\"}",
        "recadero_deliveries_inflight{pool=\"slow\"}",
        "recadero_deliveries_inflight_max{pool=\"healthy\"}",
        "recadero_delivery_latency_seconds_count{queued=\"false\"}",
        "recadero_server_connected{server=\"redis\"}",
        "recadero_store_operation_duration_seconds_count{operation=\"append\"}",
        "recadero_broker_connected",
        "recadero_store_connected",
    ] {
        assert_eq!(value(&metrics, series), "0");
    }
    let build = format!("recadero_build_info{{version=\"{}\"}}", env!("CARGO_PKG_VERSION"));
    assert_eq!(value(&metrics, &build), "1");
}

#[test]
fn a_gauge_is_absent_until_it_is_measured() {
    let metrics = metrics();
    for gauge in ["recadero_endpoints{", "recadero_backlog_", "recadero_store_memory_", "recadero_archive_lag_seconds"]
    {
        assert!(!text(&metrics).contains(gauge), "{gauge}");
    }
    metrics.record(&TelemetryEvent::Memory { used: 7, max: 0 });
    assert_eq!(value(&metrics, "recadero_store_memory_bytes{kind=\"used\"}"), "7");
}

#[test]
fn telemetry_events_are_counted() {
    let metrics = metrics();
    let lane = LaneId::parse("acme/ep_a.1.0").expect("a lane");
    let (event, event_type) = (EventId::trusted("e1"), EventType::trusted("message.sent"));
    let endpoint = EndpointId::trusted("ep_a");
    let attempted = |outcome, took_ms, latency| TelemetryEvent::Attempted {
        lane: &lane,
        event_id: &event,
        event_type: &event_type,
        traceparent: None,
        attempt: 1,
        outcome,
        status: None,
        detail: None,
        duration: Duration::from_millis(took_ms),
        reconnected: took_ms > 20,
        latency,
        queued: took_ms > 20,
        retry_in: None,
    };
    metrics.record(&TelemetryEvent::Received { event: &received() });
    metrics.record(&TelemetryEvent::SchemaMismatch { event: &received(), rule: "/type" });
    metrics.record(&attempted(Outcome::Delivered, 20, Some(Duration::from_secs(2))));
    metrics.record(&attempted(Outcome::Delivered, 21, None));
    metrics.record(&attempted(Outcome::Delivered, 22, Some(Duration::from_secs(60))));
    metrics.record(&attempted(Outcome::Failed(FailureReason::Timeout), 5_000, None));
    let (workspace, traceparent) = (&WorkspaceId::trusted("acme"), None);
    metrics.record(&TelemetryEvent::Dropped {
        reason: DropReason::BacklogAge,
        count: 7,
        workspace,
        endpoint: None,
        event_id: None,
        traceparent,
    });
    let shortage = Shortage::Descriptors;
    metrics.record(&TelemetryEvent::Postponed { lane: &lane, event_id: &event, traceparent, shortage });
    metrics.record(&TelemetryEvent::Skipped {
        lane: &lane,
        event_id: &event,
        event_type: &event_type,
        traceparent,
        reason: SkipReason::Unsubscribed,
    });
    metrics.record(&TelemetryEvent::Disabled { workspace, endpoint: &endpoint, reason: DisableReason::Quota });
    metrics.record(&TelemetryEvent::Notice {
        id: "disabled-ep_a-1",
        workspace,
        endpoint: &endpoint,
        channel: Channel::Mail,
        outcome: NoticeOutcome::Failed,
        detail: None,
    });
    metrics.record(&TelemetryEvent::Rejected {
        workspace: None,
        event_id: None,
        traceparent,
        reason: "not_json",
        detail: "",
    });
    metrics.record(&TelemetryEvent::Request {
        method: "POST",
        route: "/v1/workspaces/{workspace}/events",
        status: 202,
        duration: Duration::from_millis(30),
    });
    metrics.record(&TelemetryEvent::Store { connected: true, detail: None });
    metrics.record(&TelemetryEvent::StoreOperation {
        operation: StoreOperation::Commit,
        duration: Duration::from_micros(80),
    });
    for (series, expected) in [
        ("recadero_events_received_total{event_type=\"message.sent\"}", "1"),
        ("recadero_events_schema_mismatch_total{event_type=\"message.sent\"}", "1"),
        ("recadero_events_schema_unchecked_total{event_type=\"message.sent\"}", "0"),
        ("recadero_delivery_attempts_total{outcome=\"delivered\",reason=\"\"}", "3"),
        ("recadero_delivery_attempts_total{outcome=\"failed\",reason=\"timeout\"}", "1"),
        ("recadero_delivery_attempt_duration_seconds_bucket{outcome=\"failed\",le=\"5\"}", "1"),
        ("recadero_delivery_attempt_duration_seconds_bucket{outcome=\"failed\",le=\"4\"}", "0"),
        ("recadero_delivery_attempt_duration_seconds_count{outcome=\"delivered\"}", "3"),
        ("recadero_delivery_reconnects_total", "3"),
        ("recadero_delivery_latency_seconds_bucket{queued=\"false\",le=\"5\"}", "1"),
        ("recadero_delivery_latency_seconds_sum{queued=\"true\"}", "60"),
        ("recadero_deliveries_postponed_total{reason=\"descriptors\"}", "1"),
        ("recadero_events_dropped_total{reason=\"backlog_age\"}", "7"),
        ("recadero_events_skipped_total{reason=\"unsubscribed\"}", "1"),
        ("recadero_endpoints_disabled_total{reason=\"quota\"}", "1"),
        ("recadero_notices_total{channel=\"mail\",outcome=\"failed\"}", "1"),
        ("recadero_events_rejected_total{reason=\"not_json\"}", "1"),
        ("recadero_store_connected", "1"),
        ("recadero_server_connected{server=\"redis\"}", "1"),
        ("recadero_server_connected{server=\"smtp\"}", "0"),
        (
            "recadero_api_request_duration_seconds_bucket{method=\"POST\",route=\"/v1/workspaces/{workspace}/events\",\
             status=\"202\",le=\"0.1\"}",
            "1",
        ),
        ("recadero_store_operation_duration_seconds_bucket{operation=\"commit\",le=\"0.0001\"}", "1"),
    ] {
        assert_eq!(value(&metrics, series), expected, "{series}");
    }
}

#[test]
fn gauges_show_the_latest_value() {
    let metrics = metrics();
    let (oldest, oldest_enabled) = (Duration::from_millis(1_500), Duration::from_millis(250));
    metrics.record(&TelemetryEvent::Backlog { oldest, oldest_enabled });
    metrics.record(&TelemetryEvent::BacklogEvents { status: EndpointStatus::Enabled, count: 15 });
    metrics.record(&TelemetryEvent::Queue { name: "recadero.events.0", ready: 9, lag: Duration::from_secs(3) });
    metrics.set_schema_version(2);
    metrics.record(&TelemetryEvent::Intake { is_running: false, reason: Some(IntakeStop::StoreFull), detail: None });
    metrics.record(&TelemetryEvent::Intake { is_running: false, reason: Some(IntakeStop::Durability), detail: None });
    metrics.record(&TelemetryEvent::Endpoints { status: EndpointStatus::Disabled, count: 3 });
    metrics.record(&TelemetryEvent::PacedEndpoints { count: 2 });
    metrics.record(&TelemetryEvent::Inflight { pool: InflightPool::Slow, count: 7, max: 90 });
    metrics.record(&TelemetryEvent::Memory { used: 10, max: 20 });
    for (series, expected) in [
        ("recadero_backlog_events{status=\"enabled\"}", "15"),
        ("recadero_backlog_events{status=\"disabled\"}", "0"),
        ("recadero_intake_queue_messages{queue=\"recadero.events.0\"}", "9"),
        ("recadero_intake_queue_lag_seconds{queue=\"recadero.events.0\"}", "3"),
        ("recadero_store_schema_version", "2"),
        ("recadero_deliveries_inflight_max{pool=\"slow\"}", "90"),
        ("recadero_backlog_oldest_age_seconds", "1.5"),
        ("recadero_backlog_oldest_enabled_age_seconds", "0.25"),
        ("recadero_intake_stopped{reason=\"store_full\"}", "0"),
        ("recadero_intake_stopped{reason=\"durability\"}", "1"),
        ("recadero_endpoints{status=\"disabled\"}", "3"),
        ("recadero_endpoints{status=\"enabled\"}", "0"),
        ("recadero_endpoints_paced", "2"),
        ("recadero_deliveries_inflight{pool=\"slow\"}", "7"),
        ("recadero_store_memory_bytes{kind=\"max\"}", "20"),
    ] {
        assert_eq!(value(&metrics, series), expected, "{series}");
    }
    assert_eq!(metrics.attempts_in_progress(), 7);
}

#[test]
fn the_process_is_described_as_by_other_prometheus_clients() {
    let metrics = metrics();
    for name in ["cpu_seconds_total", "open_fds", "max_fds", "resident_memory_bytes", "virtual_memory_bytes", "threads"]
    {
        let value: f64 = value(&metrics, &format!("process_{name}")).parse().expect("a number");
        assert!(value > 0.0, "{name}: {value}");
    }
    let started_at: f64 = value(&metrics, "process_start_time_seconds").parse().expect("a number");
    let age = recadero_core::process::clock::Clock::system().unix().as_secs_f64() - started_at;
    assert!((0.0..60.0).contains(&age), "{age}");
}

/// The operations in the queries of a text, such as `operation="due"` or `operation=~"append|claim"`. The quotes can be
/// escaped as in JSON.
fn selected_operations(text: &str) -> Vec<String> {
    let mut operations = Vec::new();
    for after in text.split("operation").skip(1) {
        let value = after.trim_start_matches(['=', '~', '!']);
        let is_query = value.len() < after.len();
        let quoted = value.strip_prefix("\\\"").or_else(|| value.strip_prefix('"')).filter(|_| is_query);
        let Some(quoted) = quoted else { continue };
        let end = quoted.find(['\\', '"']).unwrap_or(quoted.len());
        operations.extend(quoted[..end].split('|').map(str::to_owned));
    }
    operations
}

#[test]
fn dashboards_alerts_and_documents_use_existing_operations() {
    let root = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let mut count = 0;
    for folder in ["helm/recadero/files", "helm/recadero/files/dashboards", "docs", "tests/ops"] {
        for file in std::fs::read_dir(root.join(folder)).unwrap() {
            let path = file.unwrap().path();
            let Ok(text) = std::fs::read_to_string(&path) else { continue };
            for operation in selected_operations(&text) {
                let exists = StoreOperation::ALL.iter().any(|known| known.as_str() == operation);
                assert!(exists, "{}: unknown operation {operation}", path.display());
                count += 1;
            }
        }
    }
    assert!(count >= 5, "those in the dashboards are not found: {count}");
}

#[test]
fn operations_in_queries_are_found() {
    assert_eq!(
        selected_operations(r#"{operation="due"} {operation=~\"append|sweep\"} sum by (operation)"#),
        ["due", "append", "sweep"]
    );
}

#[test]
fn each_operation_has_its_own_series() {
    let metrics = metrics();
    for (count, operation) in StoreOperation::ALL.iter().enumerate() {
        let series = format!("recadero_store_operation_duration_seconds_count{{operation=\"{operation}\"}}");
        assert_eq!(value(&metrics, &series), "0");
        for _ in 0..=count {
            metrics
                .record(&TelemetryEvent::StoreOperation { operation: *operation, duration: Duration::from_micros(80) });
        }
        assert_eq!(value(&metrics, &series), (count + 1).to_string());
    }
}
