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
use recadero_core::advice::next_step::Sending;
use recadero_core::store::records::Endpoint;

use super::endpoint_head::Tab;
use super::endpoint_tab::EndpointTab;
use super::live::{self, Live};
use super::state::State as WebhookState;
use crate::layout::page::{Page, show};
use crate::setup::client_certificate::expiry;
use crate::setup::exclusions::Exclusions;
use crate::setup::secret::Snippets;
use crate::texts::{Text, Texts};
use crate::widgets::panel::Panel;
use crate::widgets::timestamp::Timestamp;
use crate::widgets::webhook_name::WebhookName;

/// The number of other disabled webhooks that are named.
const SIBLINGS_MAX: usize = 5;

#[derive(Template)]
#[template(path = "console/webhooks/endpoint.html")]
struct EndpointPage {
    page: Page,
    texts: &'static Texts,
    tab: EndpointTab,
    /// When the client certificate expires, if that is soon.
    certificate: Option<(Text, Timestamp)>,
    exclusions: Option<Exclusions>,
    /// A sentence, and the names and paths of the first ones.
    disabled_siblings: Option<(String, Vec<(String, String)>)>,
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
    Ok(show(&EndpointPage {
        texts,
        disabled_siblings: disabled_siblings(&service, &page, &at, &endpoint).await?,
        panel: Panel::new(texts, &tab.path, &params),
        tab,
        certificate: expiry(texts, endpoint.config.client_certificate.as_ref(), service.now_ms()),
        exclusions: match live.state {
            // The headline says it.
            WebhookState::Excluding => None,
            _ => Exclusions::find(&service, &page, &at.workspace, &endpoint).await?,
        },
        live,
        snippets: endpoint.config.unverified.then(|| Snippets::new(texts, service.policy.signature.as_deref())),
        page,
    }))
}

/// The webhooks that failures have disabled, once this one is enabled: an outage often stops several. They are not in the
/// part that is polled, because finding them reads all webhooks.
async fn disabled_siblings(
    service: &Service,
    page: &Page,
    at: &EndpointPath,
    endpoint: &Endpoint,
) -> Result<Option<(String, Vec<(String, String)>)>, Problem> {
    if endpoint.sending() != Sending::Enabled {
        return Ok(None);
    }
    let mut siblings = service.endpoints(page.url_access(), &at.workspace).await?;
    siblings.retain(|sibling| sibling.sending() == Sending::DisabledByFailures);
    if siblings.is_empty() {
        return Ok(None);
    }
    let link = |sibling: &Endpoint| {
        let path = format!("{}/workspaces/{}/endpoints/{}", page.base(), at.workspace, sibling.id);
        (WebhookName::of(&sibling.config).text(), path)
    };
    let links = siblings.iter().take(SIBLINGS_MAX).map(link).collect();
    Ok(Some(((page.texts.repair.others_disabled)(siblings.len()), links)))
}
