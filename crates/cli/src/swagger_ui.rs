//! Swagger UI, the page to try the API. It is part of the binary and loads nothing from other hosts.

use std::sync::Arc;

use axum::Router;
use utoipa_swagger_ui::{Config, SwaggerUi};

use crate::api::Api;
use crate::api::openapi::DOCUMENT;

/// Serves the page `/docs`.
pub(crate) fn routes() -> Router<Arc<Api>> {
    SwaggerUi::new("/docs").config(Config::from(DOCUMENT)).into()
}
