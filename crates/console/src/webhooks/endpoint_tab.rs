//! What the tabs of an endpoint's page have in common: title, breadcrumbs, and the head with the bar of tabs.
//!
//! The template of a tab extends `endpoint_tab.html`.

use recadero_api::request::path::EndpointPath;
use recadero_api::{Problem, Service};
use recadero_core::report::state::StateName;
use recadero_core::store::records::Endpoint;

use super::endpoint_head::{EndpointHead, Tab};
use super::questions::endpoint_path;
use super::state::state_name;
use crate::layout::page::{Breadcrumb, Page};
use crate::widgets::webhook_name::WebhookName;

/// What the templates know as `tab`.
pub struct EndpointTab {
    pub title: String,
    pub breadcrumbs: Vec<Breadcrumb>,
    /// The path of the endpoint's first page, which the paths of all others begin with.
    pub path: String,
    pub head: EndpointHead,
}

impl EndpointTab {
    pub async fn find(
        service: &Service,
        page: &Page,
        at: &EndpointPath,
        endpoint: &Endpoint,
        tab: Tab,
    ) -> Result<Self, Problem> {
        Ok(Self::new(page, at, endpoint, state_name(service, &at.workspace, endpoint).await, tab))
    }

    /// `page` is that of the endpoint's workspace.
    pub fn new(page: &Page, at: &EndpointPath, endpoint: &Endpoint, state: StateName, tab: Tab) -> Self {
        let name = WebhookName::of(endpoint).text();
        let label = tab.label(page.texts);
        let (title, below) = match tab {
            Tab::Overview => (name.clone(), vec![Breadcrumb::current(name)]),
            _ => (
                format!("{label} · {name}"),
                vec![Breadcrumb { name, path: Some(endpoint_path(at)) }, Breadcrumb::current(label)],
            ),
        };
        Self {
            title,
            breadcrumbs: page.breadcrumbs(below),
            path: format!("{}{}", page.base(), endpoint_path(at)),
            head: EndpointHead::new(page, &at.workspace, endpoint, state, tab),
        }
    }
}
