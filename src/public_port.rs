//! The routes of the public port: the API and the console, behind a shared admission control.

use std::sync::Arc;

use axum::{Router, middleware};
use recadero_api::library::Api;
use recadero_api::serve::{admit, request_metrics};
use recadero_api::{Service, problem};
use recadero_archive::Archive;

/// The routes of the API, its OpenAPI document and the console. `explorer` serves the page `/docs`, where people can
/// try the API.
pub fn routes(api: Arc<Api>, explorer: Router<Arc<Api>>) -> Router {
    routes_with_archive(api, explorer, None)
}

/// The same routes, whose logs reach into an archive.
#[doc(hidden)]
pub fn routes_with_archive(api: Arc<Api>, explorer: Router<Arc<Api>>, archive: Option<Arc<Archive>>) -> Router {
    let service = Arc::new(Service::new(&api).with_archive(archive.map(|archive| archive as _)));
    recadero_api::routes(&service, explorer.with_state(api))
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
