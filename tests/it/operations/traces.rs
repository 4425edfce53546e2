//! Traces: the spans of an event, as a collector receives them.

use std::collections::BTreeMap;
use std::sync::Arc;

use lapin::types::AMQPValue;
use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceRequest;
use opentelemetry_proto::tonic::common::v1::{KeyValue, any_value};
use opentelemetry_proto::tonic::trace::v1::Span;
use opentelemetry_proto::tonic::trace::v1::span::SpanKind;
use opentelemetry_proto::tonic::trace::v1::status::StatusCode;
use prost::Message;

use crate::rig::publish::headers;
use crate::rig::recadero::{ADMIN_TOKEN, run};
use crate::rig::receiver::{Receiver, Request, Response};
use crate::rig::until;
use crate::service::{Service, TIMEOUT};

const TRACE: &str = "4bf92f3577b34da6a3ce929d0e0e4736";
const SPAN: &str = "00f067aa0ba902b7";
const EXCHANGE: &str = "recadero.events";

/// The variables of a service that exports spans to this collector after 100 ms, with short retry delays.
fn trace_variables(collector: &str) -> Vec<(&'static str, String)> {
    vec![
        ("OTEL_EXPORTER_OTLP_ENDPOINT", collector.to_owned()),
        ("OTEL_BSP_SCHEDULE_DELAY", "100".to_owned()),
        ("RECADERO_RETRY_DELAYS", "100ms,100ms".to_owned()),
    ]
}

async fn start_service(variables: &[(&'static str, String)]) -> Service {
    let variables: Vec<_> = variables.iter().map(|(name, value)| (*name, value.as_str())).collect();
    Service::start(&variables).await
}

/// The value of an attribute as text.
fn attribute_value(pair: &KeyValue) -> String {
    match pair.value.as_ref().and_then(|value| value.value.as_ref()) {
        Some(any_value::Value::StringValue(text)) => text.clone(),
        Some(any_value::Value::IntValue(number)) => number.to_string(),
        Some(any_value::Value::BoolValue(value)) => value.to_string(),
        other => panic!("{other:?}"),
    }
}

fn attributes(pairs: &[KeyValue]) -> BTreeMap<&str, String> {
    pairs.iter().map(|pair| (pair.key.as_str(), attribute_value(pair))).collect()
}

fn to_hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// The exports that a collector received.
fn exports(collector: &Receiver) -> Vec<ExportTraceServiceRequest> {
    let decode = |request: &Arc<Request>| {
        assert_eq!((request.method.as_str(), request.path.as_str()), ("POST", "/v1/traces"));
        assert_eq!(request.header("content-type"), Some("application/x-protobuf"));
        ExportTraceServiceRequest::decode(request.body.as_slice()).expect("protobuf")
    };
    collector.requests().iter().map(decode).collect()
}

fn spans(collector: &Receiver) -> Vec<Span> {
    let resources = exports(collector).into_iter().flat_map(|export| export.resource_spans);
    resources.flat_map(|resource| resource.scope_spans).flat_map(|scope| scope.spans).collect()
}

async fn spans_until(collector: &Receiver, count: usize) -> Vec<Span> {
    until(&format!("{count} spans are exported"), TIMEOUT, async || spans(collector).len() >= count).await;
    spans(collector)
}

/// Publishes an event by HTTP, with a trace context.
async fn publish(service: &Service, traceparent: &str) {
    let url = format!("{}/v1/workspaces/acme/events", service.process.http());
    let request = reqwest::Client::new().post(url).bearer_auth(ADMIN_TOKEN).header("traceparent", traceparent);
    let body = r#"{"event_type":"message.sent","event_id":"e1"}"#;
    let response = request.header("content-type", "application/json").body(body).send().await.unwrap();
    assert_eq!(response.status(), 202);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn publishing_append_and_attempts_of_an_event_are_one_trace() {
    let collector = Receiver::ok().await;
    let service = start_service(&trace_variables(&collector.url())).await;
    // The second attempt sends its request twice, because the receiver closes the reused connection.
    let receiver = Receiver::with_responses(vec![Response::status(503), Response::close(), Response::ok()]).await;
    let url = format!("{}/hook?key=sw0rdfish", receiver.url());
    let endpoint = service.connect_with("acme", serde_json::json!({"url": url, "events": ["*"]})).await;

    publish(&service, &format!("00-{TRACE}-{SPAN}-01")).await;
    let requests = receiver.wait_for(3, TIMEOUT).await;
    let mut spans = spans_until(&collector, 4).await;
    spans.sort_by_key(|span| span.start_time_unix_nano);
    let [published, appended, first, second] = spans.as_slice() else { panic!("{spans:#?}") };

    // All spans belong to the publisher's trace. The parent of the append is the publishing, and the append is the
    // parent of both attempts.
    assert!(spans.iter().all(|span| to_hex(&span.trace_id) == TRACE), "{spans:#?}");
    let parents = spans.iter().map(|span| to_hex(&span.parent_span_id));
    let (publishing, appending) = (to_hex(&published.span_id), to_hex(&appended.span_id));
    assert!(parents.eq([SPAN.to_owned(), publishing, appending.clone(), appending]), "{spans:#?}");
    assert!(spans.iter().all(|span| span.start_time_unix_nano <= span.end_time_unix_nano));

    // The receiver gets the attempt's span as the parent of its own.
    for (span, request) in [first, second, second].into_iter().zip(&requests) {
        assert_eq!(request.header("traceparent").unwrap(), format!("00-{TRACE}-{}-01", to_hex(&span.span_id)));
    }

    let summary = |span: &Span| {
        let status = span.status.as_ref().map_or(0, |status| status.code);
        (span.name.clone(), span.kind, status == StatusCode::Error as i32)
    };
    let expected = [
        ("publish recadero.events", SpanKind::Producer, false),
        ("append recadero.events.0", SpanKind::Consumer, false),
        ("POST", SpanKind::Client, true),
        ("POST", SpanKind::Client, false),
    ];
    let expected = expected.map(|(name, kind, failed)| (name.to_owned(), kind as i32, failed));
    assert_eq!(spans.iter().map(summary).collect::<Vec<_>>(), expected);

    // The names of the attributes follow OpenTelemetry's semantic conventions.
    let values = |span: &'_ Span, names: &[&str]| -> Vec<String> {
        let all = attributes(&span.attributes);
        names.iter().map(|name| all.get(name).cloned().unwrap_or_else(|| panic!("no {name} in {all:?}"))).collect()
    };
    let names = ["messaging.system", "messaging.operation.type", "messaging.destination.name", "messaging.message.id"];
    assert_eq!(values(published, &names), ["rabbitmq", "send", "recadero.events:message.sent", "e1"]);
    let queue = "recadero.events:message.sent:recadero.events.0";
    assert_eq!(values(appended, &names), ["rabbitmq", "process", queue, "e1"]);
    assert_eq!(values(appended, &["recadero.workspace", "recadero.lanes"]), ["acme", "1"]);
    let names =
        ["http.request.method", "server.address", "url.scheme", "http.response.status_code", "recadero.endpoint"];
    assert_eq!(values(first, &names), ["POST", "127.0.0.1", "http", "503", &endpoint.id]);
    assert_eq!(values(first, &["error.type", "server.port"]), ["503".to_owned(), receiver.port().to_string()]);
    assert_eq!(values(second, &["http.request.resend_count", "recadero.attempt"]), ["1", "2"]);
    assert_eq!(values(second, &["recadero.reconnected", "http.response.status_code"]), ["true", "200"]);
    assert!(!attributes(&first.attributes).contains_key("recadero.reconnected"));

    let export = exports(&collector).remove(0);
    let resource = export.resource_spans[0].resource.as_ref().unwrap();
    let resource = attributes(&resource.attributes);
    assert_eq!(
        (resource["service.name"].as_str(), resource["service.version"].as_str()),
        ("recadero", env!("CARGO_PKG_VERSION"))
    );
    let all = format!("{:?}", exports(&collector));
    assert!(!all.contains("sw0rdfish") && !all.contains("/hook"), "the path of an endpoint is not exported");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_unsampled_trace_is_forwarded_but_not_exported_and_an_event_without_a_trace_starts_one() {
    let collector = Receiver::ok().await;
    let service = start_service(&trace_variables(&collector.url())).await;
    let receiver = Receiver::ok().await;
    service.connect("acme", &receiver.url()).await;
    let workspace = ("workspace_id", AMQPValue::LongString("acme".into()));
    let unsampled = ("traceparent", AMQPValue::LongString(format!("00-{TRACE}-{SPAN}-00").into()));
    let properties = headers(&[workspace.clone(), unsampled]).with_message_id("e1".into());
    service.publisher.message(EXCHANGE, "message.sent", properties, b"{}").await;
    service.publisher.event("message.sent", "acme", "e2", b"{}").await;

    let requests = receiver.wait_for(2, TIMEOUT).await;
    let spans = spans_until(&collector, 2).await;
    let traceparent = |request: &Request| request.header("traceparent").unwrap().to_owned();
    assert_eq!(traceparent(&requests[0]).split('-').nth(1), Some(TRACE));
    assert!(traceparent(&requests[0]).ends_with("-00"), "the trace context is forwarded although it is not sampled");
    let trace = traceparent(&requests[1]).split('-').nth(1).unwrap().to_owned();
    assert!(traceparent(&requests[1]).ends_with("-01") && trace != TRACE);
    assert!(spans.iter().all(|span| to_hex(&span.trace_id) == trace), "{spans:#?}");
    let append = spans.iter().find(|span| span.kind == SpanKind::Consumer as i32).unwrap();
    assert!(append.parent_span_id.is_empty(), "the append is the root of the trace");
    assert_eq!(spans.len(), 2);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_unavailable_collector_affects_neither_deliveries_nor_the_shutdown() {
    for (response, error) in
        [(Response::status(500), "the collector returned 500"), (Response::close(), "error"), (Response::hang(), "")]
    {
        let collector = Receiver::with_responses(vec![response]).await;
        let mut variables = trace_variables(&collector.url());
        // A request that hangs does not time out. Only the time limit for the last export at shutdown ends it.
        variables.push(("OTEL_EXPORTER_OTLP_TIMEOUT", "3600000".to_owned()));
        variables.push(("OTEL_BSP_MAX_QUEUE_SIZE", "10".to_owned()));
        let mut service = start_service(&variables).await;
        let receiver = Receiver::ok().await;
        service.connect("acme", &receiver.url()).await;
        let ids: Vec<_> = (0..200).map(|n| format!("e{n}")).collect();
        service.publisher.events(ids.iter().map(|id| ("message.sent", "acme", id.as_str(), b"{}".as_slice()))).await;
        let requests = receiver.wait_for(200, TIMEOUT).await;
        assert!(
            requests.iter().map(|request| request.header("webhook-id").unwrap()).eq(&ids),
            "each event arrives once and in order"
        );
        until("spans are exported", TIMEOUT, async || collector.count() > 0).await;
        assert_eq!(service.process.term(TIMEOUT).await, 0);
        let log = service.process.log();
        let lines: Vec<_> = log.lines().filter(|line| line.contains("cannot export spans")).collect();
        assert!(
            lines.len() == usize::from(!error.is_empty()) && lines.iter().all(|line| line.contains(error)),
            "{log}"
        );
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_variables_of_a_whole_cluster_are_understood_or_warned_of() {
    let collector = Receiver::ok().await;
    let ignored = [
        ("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc"),
        ("OTEL_EXPORTER_OTLP_HEADERS", "a b=sw0rdfish"),
        ("OTEL_EXPORTER_OTLP_COMPRESSION", "zstd"),
        ("OTEL_BSP_MAX_QUEUE_SIZE", "0"),
    ];
    let understood = [("OTEL_TRACES_SAMPLER", "ALWAYS_ON"), ("OTEL_EXPORTER_OTLP_TIMEOUT", "0")];
    let mut variables = trace_variables(&collector.url());
    variables.extend(ignored.iter().chain(&understood).map(|(name, value)| (*name, (*value).to_owned())));
    let service = start_service(&variables).await;
    service.connect("acme", &Receiver::ok().await.url()).await;
    publish(&service, "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-00").await;
    spans_until(&collector, 1).await;
    let log = service.process.log();
    assert!(ignored.iter().all(|(name, _)| log.contains(name)) && !log.contains("sw0rdfish"), "{log}");
    assert!(!understood.iter().any(|(name, _)| log.contains(name)), "{log}");
}

#[tokio::test]
async fn an_invalid_collector_is_reported_in_one_line_with_exit_status_2() {
    let variables = [("RECADERO_ADMIN_TOKENS", ADMIN_TOKEN), ("OTEL_EXPORTER_OTLP_ENDPOINT", "u:sw0rdfish@collector")];
    let (status, printed) = run(&["serve"], &variables).await;
    assert_eq!((status, printed.lines().count()), (2, 1), "{printed}");
    assert!(printed.contains("OTEL_EXPORTER_OTLP_ENDPOINT") && !printed.contains("sw0rdfish"), "{printed}");
}
