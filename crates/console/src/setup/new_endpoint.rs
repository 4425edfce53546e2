//! The first page of a new endpoint, which shows its secret once.
//!
//! The form that adds an endpoint redirects to it, so reloading the page does not send the form again. The store remembers
//! that the page was not opened yet, for the session that sent the form. It does not get another copy of the secret.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::get;
use recadero_api::path::EndpointPath;
use recadero_api::{Api, Problem};
use recadero_core::store::ephemeral::EphemeralKey;

use super::secret;
use crate::access::session::Session;
use crate::frame::page::Page;
use crate::webhooks::questions::endpoint_path;

/// How long the page can be opened.
const LIFETIME: Duration = Duration::from_secs(5 * 60);

pub fn routes() -> Router<Arc<Api>> {
    Router::new().route("/console/workspaces/{workspace}/endpoints/{endpoint}/created", get(show_once))
}

/// Redirects to the page.
pub async fn redirect(api: &Api, page: &Page, at: &EndpointPath) -> Result<Response, Problem> {
    if let Some(session) = &page.context.session {
        api.store.put_if_absent(&unopened(session, at), "unopened", LIFETIME).await?;
    }
    Ok(page.context.redirect(&format!("{}/created", endpoint_path(at))))
}

async fn show_once(page: Page, at: EndpointPath, State(api): State<Arc<Api>>) -> Result<Response, Problem> {
    let endpoint = api.endpoint(&at.workspace, &at.endpoint).await?;
    let is_first = match &page.context.session {
        Some(session) => api.store.get_and_delete(&unopened(session, &at)).await?.is_some(),
        None => false,
    };
    if !is_first {
        return Ok(page.context.redirect(&endpoint_path(&at)));
    }
    let page = page.in_workspace(&api, &at.workspace).await?;
    Ok(secret::page(&api, page, &at.workspace, &endpoint, secret::Occasion::EndpointAdded))
}

/// The record that the page was not opened yet. Its key has a MAC of the session, so other sessions do not find it.
fn unopened(session: &Session, at: &EndpointPath) -> EphemeralKey {
    EphemeralKey::of(&["console new endpoint", &session.mac(endpoint_path(at).as_bytes())])
}
