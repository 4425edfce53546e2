//! The settings of an endpoint: what it is subscribed to, and how to disable or delete it.

use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::get;
use recadero_api::path::EndpointPath;
use recadero_api::{Api, Problem};
use recadero_core::decide::receiver_auth::ReceiverAuth;
use recadero_core::store::records::Endpoint;

use super::condition_warnings::condition_warnings;
use crate::frame::page::{Page, show};
use crate::texts::Texts;
use crate::webhooks::endpoint_head::Tab;
use crate::webhooks::endpoint_tab::EndpointTab;
use crate::webhooks::endpoints::all_event_names;
use crate::widgets::event_names::name;
use crate::widgets::timestamp::Timestamp;

#[derive(Template)]
#[template(path = "console/settings.html")]
struct SettingsPage {
    page: Page,
    texts: &'static Texts,
    tab: EndpointTab,
    endpoint: Endpoint,
    event_names: String,
    /// The names of event types with conditions, and their patterns.
    conditions: Vec<(String, String)>,
    warnings: Vec<String>,
    header_names: String,
    /// The rate of the endpoint, or of its workspace.
    rate: Option<String>,
    changed: Timestamp,
}

pub fn routes() -> Router<Arc<Api>> {
    Router::new().route("/console/workspaces/{workspace}/endpoints/{endpoint}/settings", get(settings))
}

async fn settings(page: Page, at: EndpointPath, State(api): State<Arc<Api>>) -> Result<Response, Problem> {
    let texts = page.texts;
    let endpoint = api.endpoint(&at.workspace, &at.endpoint).await?;
    let page = page.in_workspace(&api, &at.workspace).await?;
    let rate = match endpoint.config.rate {
        Some(rate) => Some(rate),
        None => api.store.workspace(&at.workspace).await?.and_then(|workspace| workspace.rate),
    };
    let header_names: Vec<_> = endpoint.config.headers.iter().map(|(name, _)| name.as_str()).collect();
    let conditions = endpoint.config.conditions.clone();
    let conditions = conditions
        .iter()
        .map(|(event_type, pattern)| (name(texts, &api.event_types, event_type), pattern.as_str().to_owned()));
    Ok(show(&SettingsPage {
        texts,
        tab: EndpointTab::find(&api, &page, &at, &endpoint, Tab::Settings).await?,
        event_names: all_event_names(texts, &api.event_types, &endpoint),
        conditions: conditions.collect(),
        warnings: condition_warnings(&api, texts, &endpoint),
        header_names: header_names.join(", "),
        rate: rate.map(texts.rate.value),
        changed: Timestamp(endpoint.config.updated_ms),
        endpoint,
        page,
    }))
}
