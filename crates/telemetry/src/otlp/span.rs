//! The contents of spans. They follow OpenTelemetry's semantic conventions for messaging (RabbitMQ) and HTTP clients.
//!
//! Invariant: spans contain no path or query of an endpoint's URL, no headers and no bodies, because these can
//! contain the customer's data. The attribute `url.full` of the conventions is therefore missing; `server.address`
//! names the host.

use std::time::{Duration, UNIX_EPOCH};

use opentelemetry::trace::{SpanContext, SpanId, SpanKind, Status, TraceFlags, TraceId, TraceState};
use opentelemetry::{InstrumentationScope, KeyValue};
use opentelemetry_sdk::trace::{SpanData, SpanEvents, SpanLinks, SpanProcessor};
use recadero_core::attempts::attempt::{AttemptResult, FinishedAttempt, Outcome};
use recadero_core::events::trace::Traceparent;
use recadero_core::ids::{EventId, WorkspaceId};
use recadero_core::observe::trace::{AttemptAttributes, EventAttributes, StartedSpan, Traces};
use url::Url;

use super::OtlpTraces;

/// The contents of a span that do not depend on its time and context.
struct SpanContents {
    kind: SpanKind,
    name: String,
    attributes: Vec<KeyValue>,
    /// The value of `error.type`, if the step failed.
    error: Option<String>,
}

impl Traces for OtlpTraces {
    fn begin_publish(&self, parent: Option<Traceparent>) -> Option<StartedSpan> {
        self.begin(parent, Traceparent::continue_or_start(parent, rand::random(), rand::random()))
    }

    fn end_publish(&self, span: Option<StartedSpan>, event: EventAttributes<'_>, error: Option<&'static str>) {
        let Some(span) = span else { return };
        let exchange = &self.exchange;
        let mut attributes = message_attributes(event);
        attributes.extend([
            KeyValue::new("messaging.operation.name", "publish"),
            KeyValue::new("messaging.operation.type", "send"),
            KeyValue::new("messaging.destination.name", format!("{exchange}:{}", event.event_type)),
        ]);
        let (name, error) = (format!("publish {exchange}"), error.map(str::to_owned));
        self.end(span, self.clock.unix(), SpanContents { kind: SpanKind::Producer, name, attributes, error });
    }

    fn begin_append(&self, parent: Option<&str>, workspace: &WorkspaceId, event: &EventId) -> Option<StartedSpan> {
        let parent = parent.and_then(Traceparent::parse);
        self.begin(parent, Traceparent::append(parent, workspace, event))
    }

    fn end_append(&self, span: Option<StartedSpan>, event: EventAttributes<'_>, queue: usize, lanes: usize) {
        let Some(span) = span else { return };
        let exchange = &self.exchange;
        let queue = format!("{exchange}.{queue}");
        let mut attributes = message_attributes(event);
        attributes.extend([
            KeyValue::new("messaging.operation.name", "append"),
            KeyValue::new("messaging.operation.type", "process"),
            KeyValue::new("messaging.destination.name", format!("{exchange}:{}:{queue}", event.event_type)),
            KeyValue::new("recadero.lanes", to_i64(lanes)),
        ]);
        let name = format!("append {queue}");
        self.end(span, self.clock.unix(), SpanContents { kind: SpanKind::Consumer, name, attributes, error: None });
    }

    fn record_attempt(&self, step: &AttemptAttributes<'_>, finished: &FinishedAttempt, outcome: Outcome, at: Duration) {
        let AttemptAttributes { lane, event, attempt, url, .. } = *step;
        let Some(parent) = step.traceparent.and_then(Traceparent::parse) else { return };
        if !parent.is_sampled() {
            return;
        }
        let context = parent.attempt(&lane.endpoint, event.id, attempt, at);
        let mut attributes = vec![
            KeyValue::new("http.request.method", "POST"),
            KeyValue::new("http.request.body.size", to_i64(event.bytes)),
            KeyValue::new("messaging.message.id", event.id.to_string()),
            KeyValue::new("recadero.event_type", event.event_type.to_string()),
            KeyValue::new("recadero.workspace", event.workspace.to_string()),
            KeyValue::new("recadero.endpoint", lane.endpoint.to_string()),
            KeyValue::new("recadero.attempt", i64::from(attempt)),
        ];
        if attempt > 1 {
            attributes.push(KeyValue::new("http.request.resend_count", i64::from(attempt - 1)));
        }
        if let Ok(url) = Url::parse(url) {
            attributes.push(KeyValue::new("url.scheme", url.scheme().to_owned()));
            attributes.extend(url.host_str().map(|host| KeyValue::new("server.address", host.to_owned())));
            attributes.extend(url.port_or_known_default().map(|port| KeyValue::new("server.port", i64::from(port))));
        }
        let mut error = match outcome {
            Outcome::Delivered | Outcome::Skipped(_) => None,
            Outcome::Failed(reason) => Some(reason.as_str().to_owned()),
        };
        if let AttemptResult::Response { status, .. } = &finished.result {
            attributes.push(KeyValue::new("http.response.status_code", i64::from(*status)));
            error = error.map(|_| status.to_string());
        }
        let detail = finished.detail();
        if !detail.is_empty() {
            attributes.push(KeyValue::new("recadero.detail", detail));
        }
        if finished.transport.reconnected {
            attributes.push(KeyValue::new("recadero.reconnected", true));
        }
        let span = StartedSpan { parent: Some(parent), context, at };
        let contents = SpanContents { kind: SpanKind::Client, name: "POST".to_owned(), attributes, error };
        self.end(span, at + finished.duration, contents);
    }
}

impl OtlpTraces {
    fn end(&self, span: StartedSpan, ended: Duration, contents: SpanContents) {
        let StartedSpan { parent, context, at } = span;
        let SpanContents { kind, name, mut attributes, error } = contents;
        let status = match &error {
            None => Status::Unset,
            Some(error) => Status::error(error.clone()),
        };
        attributes.extend(error.map(|error| KeyValue::new("error.type", error)));
        self.processor.on_end(SpanData {
            span_context: SpanContext::new(
                TraceId::from(context.trace()),
                SpanId::from(context.span()),
                TraceFlags::SAMPLED,
                false,
                TraceState::NONE,
            ),
            parent_span_id: parent.map_or(SpanId::INVALID, |parent| SpanId::from(parent.span())),
            parent_span_is_remote: parent.is_some(),
            span_kind: kind,
            name: name.into(),
            start_time: UNIX_EPOCH + at,
            end_time: UNIX_EPOCH + ended.max(at),
            attributes,
            dropped_attributes_count: 0,
            events: SpanEvents::default(),
            links: SpanLinks::default(),
            status,
            instrumentation_scope: InstrumentationScope::builder("recadero")
                .with_version(env!("CARGO_PKG_VERSION"))
                .build(),
        });
    }
}

fn message_attributes(event: EventAttributes<'_>) -> Vec<KeyValue> {
    vec![
        KeyValue::new("messaging.system", "rabbitmq"),
        KeyValue::new("messaging.message.id", event.id.to_string()),
        KeyValue::new("messaging.message.body.size", to_i64(event.bytes)),
        KeyValue::new("messaging.rabbitmq.destination.routing_key", event.event_type.to_string()),
        KeyValue::new("recadero.workspace", event.workspace.to_string()),
    ]
}

fn to_i64(count: usize) -> i64 {
    i64::try_from(count).unwrap_or(i64::MAX)
}
