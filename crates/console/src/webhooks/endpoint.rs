//! The first page of an endpoint: its state, queue and error quota, and the last 24 hours.
//!
//! The part that changes is in `live`.

use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::get;
use recadero_api::request::page::Params;
use recadero_api::request::path::EndpointPath;
use recadero_api::{Problem, Service};
use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::report::state::StateName;

use super::endpoint_head::Tab;
use super::endpoint_tab::EndpointTab;
use super::live::{self, Live};
use super::siblings::Siblings;
use crate::layout::page::{Page, show};
use crate::setup::client_certificate::expiry;
use crate::setup::exclusions::Exclusions;
use crate::setup::secret::Snippets;
use crate::texts::{Text, Texts};
use crate::widgets::panel::Panel;
use crate::widgets::timestamp::Timestamp;

#[derive(Template)]
#[template(path = "console/webhooks/endpoint.html")]
struct EndpointPage {
    page: Page,
    texts: &'static Texts,
    tab: EndpointTab,
    /// When the client certificate expires, if that is soon.
    certificate: Option<(Text, Timestamp)>,
    exclusions: Option<Exclusions>,
    siblings: Vec<Siblings>,
    live: Live,
    /// Receivers that confirm the URL, while it has to be verified.
    snippets: Option<Snippets>,
    panel: Panel,
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/workspaces/{workspace}/endpoints/{endpoint}", get(endpoint)).merge(live::routes())
}

async fn endpoint(
    page: Page,
    at: EndpointPath,
    State(service): State<Arc<Service>>,
    params: Params,
) -> Result<Response, Problem> {
    let texts = page.texts;
    let endpoint = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?;
    let page = page.in_workspace(&service, &at.workspace).await?;
    let live = Live::find(&service, &page, &at.workspace, &endpoint).await?;
    let tab = EndpointTab::new(&page, &at, &endpoint, live.state, Tab::Overview);
    // A message follows *Enable*, even if the failures were days ago.
    let may_end_repair = live.has_recent_failures || page.context.flash.is_some();
    let mut siblings = Vec::new();
    if may_end_repair && endpoint.status() == EndpointStatus::Enabled {
        siblings = Siblings::find(&service, &page, &at).await;
    }
    Ok(show(&EndpointPage {
        texts,
        siblings,
        panel: Panel::new(texts, &tab.path, &params),
        tab,
        certificate: expiry(texts, endpoint.config.client_certificate.as_ref(), service.now_ms()),
        exclusions: match live.state {
            // The headline says it.
            StateName::Excluding => None,
            _ => Exclusions::find(&service, &page, &at.workspace, &endpoint).await?,
        },
        live,
        snippets: endpoint.config.unverified.then(|| Snippets::new(texts, service.policy.signature.as_deref())),
        page,
    }))
}
