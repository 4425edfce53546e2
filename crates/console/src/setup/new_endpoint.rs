//! The first page of a new endpoint, which shows its secret once.
//!
//! The form that adds an endpoint redirects to it, so reloading the page does not send the form again. The store remembers
//! that the page was not opened yet, for the session that sent the form. It does not get another copy of the secret.

use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::get;
use recadero_api::request::path::EndpointPath;
use recadero_api::{Problem, Service};

use super::secret;
use crate::layout::page::Page;
use crate::webhooks::questions::endpoint_path;

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/workspaces/{workspace}/endpoints/{endpoint}/created", get(show_once))
}

/// Redirects to the page.
pub async fn redirect(service: &Service, page: &Page, at: &EndpointPath) -> Result<Response, Problem> {
    page.allow_single_view(service, &endpoint_path(at)).await?;
    Ok(page.context.redirect(&format!("{}/created", endpoint_path(at))))
}

async fn show_once(page: Page, at: EndpointPath, State(service): State<Arc<Service>>) -> Result<Response, Problem> {
    let endpoint = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?;
    if !page.take_single_view(&service, &endpoint_path(&at)).await? {
        return Ok(page.context.redirect(&endpoint_path(&at)));
    }
    let page = page.in_workspace(&service, &at.workspace).await?;
    Ok(secret::page(&service, page, &at.workspace, &endpoint, secret::Occasion::EndpointAdded).await)
}
