//! The event catalogue in a running service. `tests/api/event_types.rs` has what the
//! API and the console show of it.

use std::fs;

use serde_json::{Map, Value, json};

use crate::rig::receiver::Receiver;
use crate::rig::until;
use crate::service::{Service, TIMEOUT, metric};

/// Describes `contact.lifecycle.updated`, with a schema.
pub const EXAMPLE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/crates/core/events/contact.lifecycle.updated.yaml");

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn events_that_do_not_match_their_schema_are_delivered_counted_and_logged_once_a_minute() {
    let service = Service::start(&[("RECADERO_EVENT_TYPES_FILE", EXAMPLE)]).await;
    let receiver = Receiver::ok().await;
    service.connect("acme", &receiver.url()).await;
    let valid = json!({"contact": {"id": 1}, "lifecycle": "Customer", "oldLifecycle": null}).to_string();
    let invalid = json!({"contact": {"id": "sw0rdfish"}, "lifecycle": null, "oldLifecycle": null}).to_string();
    for (id, body) in [("1", &valid), ("2", &invalid), ("3", &invalid), ("4", &invalid)] {
        service.publisher.event("contact.lifecycle.updated", "acme", id, body.as_bytes()).await;
    }
    let requests = receiver.wait_for(4, TIMEOUT).await;
    assert!(requests[1].text().starts_with(invalid.trim_end_matches('}')), "{}", requests[1].text());
    let series = "recadero_events_schema_mismatch_total{event_type=\"contact.lifecycle.updated\"}";
    until("the mismatches are counted", TIMEOUT, async || metric(&service.process, series).await == 3.0).await;
    let log = service.process.log();
    let lines: Vec<_> = log.lines().filter(|line| line.contains("does not match the schema")).collect();
    assert_eq!(lines.len(), 1, "{log}");
    let rule = "rule=\"/properties/contact/properties/id/type\"";
    assert!(lines[0].contains(rule) && lines[0].contains("event_id=2"), "{}", lines[0]);
    assert!(!log.contains("sw0rdfish"), "the log contains nothing of the event: {log}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_subscription_to_all_types_has_those_of_the_plan() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("types.yaml");
    fs::write(&file, "event_types: [{event_type: comment.created, plans: [enterprise]}]").unwrap();
    let service = Service::start(&[("RECADERO_EVENT_TYPES_FILE", file.to_str().unwrap())]).await;
    let receiver = Receiver::ok().await;
    for (workspace, plan) in [("advanced", "advanced"), ("enterprise", "enterprise")] {
        service.connect(workspace, &format!("{}/{workspace}", receiver.url())).await;
        service.call("PUT", &format!("/v1/workspaces/{workspace}"), json!({"plan": plan})).await;
        service.publisher.event("comment.created", workspace, "1", b"{}").await;
        service.publisher.event("message.sent", workspace, "2", b"{}").await;
    }
    receiver.wait_for(3, TIMEOUT).await;
    let ids = |path: &str| -> Vec<String> {
        receiver.requests_at(path).iter().map(|request| request.header("webhook-id").unwrap().to_owned()).collect()
    };
    assert_eq!((ids("/advanced"), ids("/enterprise")), (vec!["2".to_owned()], vec!["1".to_owned(), "2".to_owned()]));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn two_thousand_types_in_eight_mebibytes_fit_into_the_smallest_pod_of_the_chart() {
    // Many small objects take the most memory.
    let properties: Map<_, _> = (0..138).map(|number| (format!("field_{number}"), json!({"type": "string"}))).collect();
    let schema = json!({"properties": properties});
    let entry = |number| format!(r#"{{"event_type":"t.{number}","names":"T","sample":{{}},"schema":{schema}}}"#);
    let text = format!(r#"{{"event_types":[{}]}}"#, (0..2_000).map(entry).collect::<Vec<_>>().join(","));
    assert!(text.len() > 8_000_000, "{}", text.len());
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("types.json");
    fs::write(&file, text).unwrap();
    let service = Service::start(&[("RECADERO_EVENT_TYPES_FILE", file.to_str().unwrap())]).await;

    let receiver = Receiver::ok().await;
    service.connect_with("acme", json!({"url": receiver.url(), "events": ["t.*"]})).await;
    for number in 1_300..2_000 {
        service.publisher.event(&format!("t.{number}"), "acme", &number.to_string(), br#"{"field_0":1}"#).await;
    }
    receiver.wait_for(700, TIMEOUT).await;
    let series = "recadero_events_schema_mismatch_total{event_type=\"t.1999\"}";
    until("the last event is compared", TIMEOUT, async || metric(&service.process, series).await == 1.0).await;
    let listed = service.call("GET", "/v1/event-types", Value::Null).await;
    assert_eq!((listed["data"].as_array().unwrap().len(), &listed["data"][2_008]["schema"]), (2_009, &schema));
    drop(listed);
    let document = service.call("GET", "/openapi.json", Value::Null).await;
    assert_eq!(document["components"]["schemas"]["Event.t.1999"]["allOf"][0], schema);

    let status = fs::read_to_string(format!("/proc/{}/status", service.process.pid())).unwrap();
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
    let peak_kib: u64 = peak.trim_end_matches("kB").trim().parse().unwrap();
    println!("peak: {} MiB", peak_kib >> 10);
    assert!(peak_kib < 256 << 10, "{peak}");
}
