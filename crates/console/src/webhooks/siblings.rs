//! The other webhooks that still need their owner at the end of a repair. An outage often stops several, and one that keeps
//! failing uses up the error quota of all.
//!
//! Finding them reads all webhooks of the workspace, so they are not in the part of the overview that is polled.

use recadero_api::Service;
use recadero_api::request::path::EndpointPath;
use recadero_core::settings::policy::QuotaScope;
use recadero_core::store::records::Endpoint;

use recadero_core::report::state::StateName;

use super::state::state_name;
use crate::layout::page::Page;
use crate::widgets::webhook_name::WebhookName;

/// The number of webhooks that a note names.
const LINKS_MAX: usize = 5;

/// A note about some of them.
pub struct Siblings {
    pub sentence: String,
    /// Their names and paths.
    pub links: Vec<(String, String)>,
}

impl Siblings {
    /// What cannot be read is left out, because the page is about another webhook.
    pub async fn find(service: &Service, page: &Page, at: &EndpointPath) -> Vec<Self> {
        let texts = &page.texts.repair;
        let mut others = service.endpoints(page.url_access(), &at.workspace).await.unwrap_or_default();
        others.retain(|other| other.id != at.endpoint);
        let mut notes = Vec::new();
        let mut disabled = Vec::new();
        for other in others.iter().filter(|other| other.disabled.is_some()) {
            if state_name(service, &at.workspace, other).await == StateName::DisabledAutomatically {
                disabled.push(other);
            }
        }
        if !disabled.is_empty() {
            notes.push(Self::new(page, at, (texts.others_disabled)(disabled.len()), &disabled));
        }
        let rule = service.policy.quota;
        if rule.scope == QuotaScope::Workspace {
            let quota = service.quota(&at.workspace).await.unwrap_or_default();
            if let Some((id, failures)) = quota.by_endpoint.iter().find(|(_, failures)| *failures > rule.limit / 2)
                && let Some(other) = others.iter().find(|other| other.id == *id)
            {
                notes.push(Self::new(page, at, (texts.quota_in_use)(*failures, rule.limit), &[other]));
            }
        }
        notes
    }

    fn new(page: &Page, at: &EndpointPath, sentence: String, endpoints: &[&Endpoint]) -> Self {
        let link = |endpoint: &&Endpoint| {
            let path = format!("{}/workspaces/{}/endpoints/{}", page.base(), at.workspace, endpoint.id);
            (WebhookName::of(endpoint).text(), path)
        };
        Self { sentence, links: endpoints.iter().take(LINKS_MAX).map(link).collect() }
    }
}
