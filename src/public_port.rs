//! The routes of the public port: the API and the console, behind a shared admission control.

use std::sync::Arc;

use axum::{Router, middleware};
use recadero_api::serve::{admit, request_metrics};
use recadero_api::{Parts, Service, problem};

/// The routes of the API, its OpenAPI document and the console.
pub fn routes(parts: Parts) -> Router {
    let service = Arc::new(Service::new(parts));
    recadero_api::routes(&service)
        .merge(recadero_console::routes(&service))
        .fallback(problem::no_such_route)
        .method_not_allowed_fallback(problem::no_such_method)
        .layer(middleware::from_fn_with_state(Arc::clone(&service), admit::admit))
        // Around the admission control, to answer refused console requests with an HTML page.
        .layer(middleware::from_fn_with_state(Arc::clone(&service), recadero_console::receive))
        // Outermost, to include the requests that are refused.
        .layer(middleware::from_fn_with_state(Arc::clone(&service), request_metrics::measure))
        .with_state(service)
}
