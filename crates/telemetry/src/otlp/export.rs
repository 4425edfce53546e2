//! Exports spans to a collector with OTLP over HTTP, as protobuf.
//!
//! The SDK's batch processor has its own thread and a bounded queue. The HTTP client needs a runtime, so a task of the
//! service's runtime sends the requests.
//!
//! When exports begin to fail, and when they work again, one line is logged. The SDK itself would log each batch.

use std::collections::HashMap;
use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};

use async_trait::async_trait;
use bytes::{Bytes, BytesMut};
use http::{Request, Response};
use opentelemetry::KeyValue;
use opentelemetry_http::{HttpClient, HttpError};
use opentelemetry_otlp::{Protocol, SpanExporter, WithExportConfig, WithHttpConfig};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::trace::{BatchConfigBuilder, BatchSpanProcessor, SpanProcessor};
use recadero_http::Trust;
use tokio::runtime::Handle;

use super::TracingSettings;

/// Maximum size of a response from the collector.
const RESPONSE_BYTES_MAX: usize = 64 << 10;

/// Why the exporter could not be created: the client rejected a root certificate or the URL.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct ExportError(String);

/// Creates the span processor.
pub(super) fn processor(tracing: &TracingSettings, instance: &str) -> Result<BatchSpanProcessor, ExportError> {
    let to_error = |error: &dyn fmt::Display| ExportError(error.to_string());
    let trust = Trust::System(tracing.roots.as_deref());
    let client = recadero_http::client(tracing.timeout, trust).map_err(|error| to_error(&error))?;
    let client = client.redirect(reqwest::redirect::Policy::none()).build().map_err(|error| to_error(&error))?;
    let client = Client { client, runtime: Handle::current(), is_healthy: AtomicBool::new(true) };
    let exporter = SpanExporter::builder()
        .with_http()
        .with_http_client(client)
        .with_protocol(Protocol::HttpBinary)
        .with_endpoint(tracing.endpoint.reveal())
        .with_timeout(tracing.timeout)
        .with_headers(HashMap::from([(
            "user-agent".to_owned(),
            concat!("Recadero/", env!("CARGO_PKG_VERSION")).to_owned(),
        )]))
        .build()
        .map_err(|error| to_error(&error))?;
    let batches = BatchConfigBuilder::default()
        .with_scheduled_delay(tracing.batch_delay)
        .with_max_queue_size(tracing.queued_spans_max)
        .with_max_export_batch_size(tracing.batch_spans_max);
    let mut processor = BatchSpanProcessor::builder(exporter).with_batch_config(batches.build()).build();
    processor.set_resource(&resource(tracing, instance));
    Ok(processor)
}

/// Describes this process. The service is named by OpenTelemetry's variables, or else `recadero`.
fn resource(tracing: &TracingSettings, instance: &str) -> Resource {
    let attributes = [
        KeyValue::new("service.version", env!("CARGO_PKG_VERSION")),
        KeyValue::new("service.instance.id", instance.to_owned()),
    ];
    let resource = Resource::builder().with_attributes(attributes);
    if tracing.is_named { resource.build() } else { resource.with_service_name("recadero").build() }
}

/// Sends requests in tasks of the runtime.
struct Client {
    client: reqwest::Client,
    runtime: Handle,
    /// Whether the last request succeeded.
    is_healthy: AtomicBool,
}

#[async_trait]
impl HttpClient for Client {
    async fn send_bytes(&self, request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        let result = self.runtime.spawn(send(self.client.clone(), request)).await?;
        match &result {
            Ok(response) if response.status().is_success() => {
                if !self.is_healthy.swap(true, Ordering::Relaxed) {
                    tracing::info!("span export resumed");
                }
            }
            Ok(response) => self.log_failure(&format!("the collector returned {}", response.status())),
            Err(error) => self.log_failure(&error_chain(&**error)),
        }
        result
    }
}

impl Client {
    fn log_failure(&self, detail: &str) {
        if self.is_healthy.swap(false, Ordering::Relaxed) {
            tracing::warn!(detail, "cannot export spans; deliveries are not affected");
        }
    }
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Client")
    }
}

async fn send(client: reqwest::Client, request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
    let mut response = client.execute(request.try_into()?).await.map_err(reqwest::Error::without_url)?;
    let mut body = BytesMut::new();
    while let Some(chunk) = response.chunk().await.map_err(reqwest::Error::without_url)? {
        if body.len() + chunk.len() > RESPONSE_BYTES_MAX {
            return Err("the collector's response is too large".into());
        }
        body.extend_from_slice(&chunk);
    }
    let mut complete = Response::new(body.freeze());
    (*complete.status_mut(), *complete.headers_mut()) = (response.status(), response.headers().clone());
    Ok(complete)
}

/// Formats an error and its causes in one line.
fn error_chain(error: &dyn std::error::Error) -> String {
    let causes = std::iter::successors(error.source(), |cause| cause.source());
    causes.fold(error.to_string(), |line, cause| format!("{line}: {cause}"))
}
