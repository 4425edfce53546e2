//! Reports the duration and the status of each request.
//!
//! Requests are grouped by the template of their route and never by their path, which contains customers' ids and which
//! anybody can choose.

use std::sync::Arc;

use axum::extract::{MatchedPath, Request, State};
use axum::http::Method;
use axum::middleware::Next;
use axum::response::Response;
use recadero_core::observe::telemetry::TelemetryEvent;

use crate::Service;

/// The route of requests that match none.
const OTHER: &str = "other";

/// Middleware around all routes.
pub async fn measure(State(service): State<Arc<Service>>, request: Request, next: Next) -> Response {
    let method = method_name(request.method());
    let route = request.extensions().get::<MatchedPath>().cloned();
    let started_at = service.clock.monotonic();
    let response = next.run(request).await;
    service.telemetry.emit(&TelemetryEvent::Request {
        method,
        route: route.as_ref().map_or(OTHER, MatchedPath::as_str),
        status: response.status().as_u16(),
        duration: service.clock.monotonic().saturating_sub(started_at),
    });
    response
}

/// The name of a method that a route can have. Clients can invent others.
fn method_name(method: &Method) -> &'static str {
    match *method {
        Method::GET => "GET",
        Method::HEAD => "HEAD",
        Method::POST => "POST",
        Method::PUT => "PUT",
        Method::PATCH => "PATCH",
        Method::DELETE => "DELETE",
        _ => OTHER,
    }
}
