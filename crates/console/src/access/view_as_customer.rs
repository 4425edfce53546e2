//! The buttons that begin and end the view of `customer_view`.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::http::HeaderMap;
use axum::response::Response;
use axum::routing::post;
use recadero_api::{Problem, Service};
use recadero_core::ids::WorkspaceId;

use super::customer_view;
use super::form::{self, FormData};
use crate::layout::page::Page;

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/view", post(select))
}

/// Begins or ends the view, and shows the workspace.
async fn select(page: Page, headers: HeaderMap, body: Body) -> Result<Response, Problem> {
    form::require_same_origin(&headers)?;
    let form = FormData::read(body).await?;
    let Some(workspace) = WorkspaceId::parse(form.get("workspace")) else { return Ok(page.context.redirect("")) };
    let mut response = page.context.redirect(&format!("/workspaces/{workspace}"));
    match page.context.session.as_ref().filter(|_| form.get("as") == "customer") {
        Some(session) => page.context.set_cookie(
            &mut response,
            customer_view::COOKIE,
            &customer_view::to_cookie(session, &workspace),
            None,
        ),
        None => page.context.set_cookie(&mut response, customer_view::COOKIE, "", Some(Duration::ZERO)),
    }
    Ok(response)
}
