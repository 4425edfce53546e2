//! The OpenAPI document, its schemas, and the page to try the API.

pub mod openapi;
pub(crate) mod schemas;
mod swagger_ui;
