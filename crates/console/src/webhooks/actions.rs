//! Actions on an endpoint. Those with consequences ask first: `GET` shows the question, `POST` does it. Each redirects to
//! a page that shows the result.
//!
//! The page with a secret opens once for each form, and only in the session that has sent it. Every view thus has its
//! entry in the audit log, and the browser's history leads to the page with *Show secret* instead.

use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::{get, post};
use recadero_api::request::conditional::IfMatch;
use recadero_api::request::page::Params;
use recadero_api::request::path::EndpointPath;
use recadero_api::{Problem, Service};
use recadero_core::credentials::signing::OVERLAP_HOURS;

use super::questions::{self, endpoint_path};
use crate::access::form::FormData;
use crate::layout::flash::Flash;
use crate::layout::outdated::{self, is_outdated};
use crate::layout::page::Page;
use crate::setup::rotation::newest_secret;
use crate::setup::secret;

/// The parameter which says that the secret is new.
const ROTATED: &str = "rotated";

pub fn routes() -> Router<Arc<Service>> {
    Router::new()
        .route("/console/workspaces/{workspace}/endpoints/{endpoint}/disable", get(ask_disable).post(disable))
        .route("/console/workspaces/{workspace}/endpoints/{endpoint}/reveal-secret", post(reveal_secret))
        .route("/console/workspaces/{workspace}/endpoints/{endpoint}/secret", get(show_secret))
        .route("/console/workspaces/{workspace}/endpoints/{endpoint}/rotate-secret", get(ask_rotate).post(rotate))
        .route("/console/workspaces/{workspace}/endpoints/{endpoint}/rotate-secret/finish", post(finish_rotation))
        .route("/console/workspaces/{workspace}/endpoints/{endpoint}/delete", get(ask_delete).post(delete))
}

async fn ask_disable(
    page: Page,
    at: EndpointPath,
    State(service): State<Arc<Service>>,
    params: Params,
) -> Result<Response, Problem> {
    page.require_write()?;
    let endpoint = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?;
    let back = origin(&at, params.get("from"));
    if endpoint.disabled.is_some() {
        return Ok(Flash::warning(page.texts.settings.already_disabled).redirect(&page, &back));
    }
    let page = page.in_workspace(&service, &at.workspace).await?;
    Ok(questions::disable(&service, page, &at, &endpoint, back))
}

async fn disable(
    page: Page,
    at: EndpointPath,
    State(service): State<Arc<Service>>,
    form: FormData,
) -> Result<Response, Problem> {
    let back = origin(&at, Some(form.get("from")));
    if !service.disable_endpoint(&at.workspace, &at.endpoint).await? {
        return Ok(outdated::redirect(&page, &back, page.texts.settings.already_disabled));
    }
    Ok(Flash::success(page.texts.settings.disabled).redirect(&page, &back))
}

async fn ask_rotate(page: Page, at: EndpointPath, State(service): State<Arc<Service>>) -> Result<Response, Problem> {
    page.require_write()?;
    let endpoint = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?;
    let page = page.in_workspace(&service, &at.workspace).await?;
    Ok(questions::rotate(page, &at, &endpoint, service.now_ms()))
}

async fn rotate(
    page: Page,
    at: EndpointPath,
    State(service): State<Arc<Service>>,
    form: FormData,
) -> Result<Response, Problem> {
    let config = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?.config;
    // A form that is sent twice only rotates once.
    if is_outdated(&form, "newest", newest_secret(&config)) {
        return Ok(outdated::redirect(&page, &signing_path(&at), page.texts.outdated.not_rotated));
    }
    let version = IfMatch::version(config.version);
    let overlap_hours = form.get("overlap_hours").parse().unwrap_or(OVERLAP_HOURS);
    service.rotate_secret(&at.workspace, &at.endpoint, &version, overlap_hours).await?;
    page.allow_single_view(&service, &secret_path(&at)).await?;
    Ok(page.context.redirect(&format!("{}?{ROTATED}=1", secret_path(&at))))
}

async fn reveal_secret(page: Page, at: EndpointPath, State(service): State<Arc<Service>>) -> Result<Response, Problem> {
    // An unknown endpoint is refused here, so that it leaves no entry in the audit log.
    service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?;
    page.allow_single_view(&service, &secret_path(&at)).await?;
    Ok(page.context.redirect(&secret_path(&at)))
}

async fn show_secret(
    page: Page,
    at: EndpointPath,
    State(service): State<Arc<Service>>,
    params: Params,
) -> Result<Response, Problem> {
    let endpoint = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?;
    let page = page.in_workspace(&service, &at.workspace).await?;
    if !page.take_single_view(&service, &secret_path(&at)).await? {
        return Ok(page.context.redirect(&signing_path(&at)));
    }
    let occasion = match params.get(ROTATED) {
        Some(_) => secret::Occasion::SecretRotated,
        None => secret::Occasion::SecretRevealed,
    };
    Ok(secret::page(&service, page, &at.workspace, &endpoint, occasion).await)
}

fn secret_path(at: &EndpointPath) -> String {
    format!("{}/secret", endpoint_path(at))
}

fn signing_path(at: &EndpointPath) -> String {
    format!("{}/signatures", endpoint_path(at))
}

async fn finish_rotation(
    page: Page,
    at: EndpointPath,
    State(service): State<Arc<Service>>,
    form: FormData,
) -> Result<Response, Problem> {
    let config = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?.config;
    // A repair continues on the overview.
    let target = if form.get("from") == "repair" { endpoint_path(&at) } else { signing_path(&at) };
    // The receiver may not have the secret of a later rotation yet.
    if is_outdated(&form, "newest", newest_secret(&config)) {
        return Ok(outdated::redirect(&page, &signing_path(&at), page.texts.outdated.not_finished));
    }
    if config.secrets.overlap_until_ms(service.now_ms()).is_none() {
        return Ok(outdated::redirect(&page, &target, page.texts.outdated.already_finished));
    }
    service.finish_secret_rotation(&at.workspace, &at.endpoint, &IfMatch::version(config.version)).await?;
    Ok(Flash::success(page.texts.secret.rotation_finished).redirect(&page, &target))
}

async fn ask_delete(
    page: Page,
    at: EndpointPath,
    State(service): State<Arc<Service>>,
    params: Params,
) -> Result<Response, Problem> {
    page.require_write()?;
    let endpoint = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?;
    let page = page.in_workspace(&service, &at.workspace).await?;
    Ok(questions::delete(page, &at, &endpoint, origin(&at, params.get("from"))))
}

async fn delete(page: Page, at: EndpointPath, State(service): State<Arc<Service>>) -> Result<Response, Problem> {
    let dropped = service.delete_endpoint(&at.workspace, &at.endpoint, &IfMatch::any()).await?;
    let text = match dropped {
        0 => page.texts.settings.deleted.to_owned(),
        _ => (page.texts.settings.deleted_and_dropped)(dropped),
    };
    Ok(Flash::success(text).redirect(&page, &format!("/workspaces/{}", at.workspace)))
}

/// The page where the action was chosen: the workspace's list or the endpoint's page.
pub fn origin(at: &EndpointPath, from: Option<&str>) -> String {
    let EndpointPath { workspace, endpoint } = at;
    match from {
        Some(questions::FROM_LIST) => format!("/workspaces/{workspace}"),
        _ => format!("/workspaces/{workspace}/endpoints/{endpoint}"),
    }
}
