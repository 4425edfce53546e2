//! The routes of the public port: the API and the console, behind a shared admission control.

use std::sync::Arc;

use axum::{Router, middleware};
use recadero_api::admit::Admission;
use recadero_api::auth::Gate;
use recadero_api::{Api, admit, problem, request_metrics};

/// The routes of the API, its OpenAPI document and the console. `explorer` serves the page `/docs`, where people can
/// try the API.
pub fn routes(api: Arc<Api>, explorer: Router<Arc<Api>>) -> Router {
    let gate = Gate { api: Arc::clone(&api), auth_rate_limiter: Arc::default() };
    let admission = (Arc::clone(&api), Admission::new(api.event_bytes_max));
    recadero_api::routes(gate.clone(), explorer)
        .merge(recadero_console::routes(gate))
        .fallback(problem::no_such_route)
        .method_not_allowed_fallback(problem::no_such_method)
        .layer(middleware::from_fn_with_state(admission, admit::admit))
        // Around the admission control, to answer refused console requests with an HTML page.
        .layer(middleware::from_fn_with_state(Arc::clone(&api), recadero_console::receive))
        // Outermost, to include the requests that are refused.
        .layer(middleware::from_fn_with_state(Arc::clone(&api), request_metrics::measure))
        .with_state(api)
}
