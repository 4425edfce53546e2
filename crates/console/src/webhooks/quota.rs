//! The gauge of the error quota: how much is used, by which webhooks, and when the next failure expires.
//!
//! It is shown only while failures count. Those of a disabled webhook have left the quota, so next to it the gauge would
//! contradict the reason for disabling.

use std::cmp::Reverse;

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_api::{Problem, Service};
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::settings::policy::QuotaScope;
use recadero_core::store::records::{Endpoint, QuotaUse};

use crate::layout::page::Page;
use crate::texts::Texts;
use crate::widgets::timestamp::{Timestamp, duration};
use crate::widgets::webhook_name::WebhookName;

/// The number of webhooks that are listed with their failures. The others are added up.
const LISTED_MAX: usize = 10;

/// A part of a page.
#[derive(Template)]
#[template(path = "console/webhooks/quota.html")]
pub struct Quota {
    texts: &'static Texts,
    /// How much of the quota is used, from 0 to 100.
    percent: u64,
    /// The same in words.
    summary: String,
    /// Whether all webhooks of the workspace share the quota.
    is_shared: bool,
    /// Failures by webhook, most first.
    shares: Vec<Share>,
    /// When the oldest failure leaves the window.
    next_expiry: Option<Timestamp>,
}

/// The template escapes its values.
impl HtmlSafe for Quota {}

/// The failures of one webhook.
struct Share {
    count: u32,
    /// The webhook's name, or a text in its place.
    name: String,
    /// The page of the webhook.
    link: Option<String>,
}

impl Quota {
    /// The quota that an endpoint's failures count towards.
    pub async fn of_endpoint(
        service: &Service,
        page: &Page,
        workspace: &WorkspaceId,
        endpoint: &Endpoint,
    ) -> Result<Option<Self>, Problem> {
        if endpoint.disabled.is_some() || endpoint.paused {
            return Ok(None);
        }
        let mut quota = service.quota(workspace).await?;
        if service.policy.quota.scope == QuotaScope::Endpoint {
            quota.by_endpoint.retain(|(id, _)| *id == endpoint.id);
            quota.used = quota.by_endpoint.iter().map(|(_, count)| count).sum();
            // This may be the time of another endpoint.
            quota.next_leaves_ms = None;
        }
        Self::new(service, page, workspace, quota, Some(endpoint)).await
    }

    /// The quota that all endpoints of a workspace share. `None` if each has its own.
    pub async fn of_workspace(
        service: &Service,
        page: &Page,
        workspace: &WorkspaceId,
    ) -> Result<Option<Self>, Problem> {
        if service.policy.quota.scope == QuotaScope::Endpoint {
            return Ok(None);
        }
        let quota = service.quota(workspace).await?;
        Self::new(service, page, workspace, quota, None).await
    }

    async fn new(
        service: &Service,
        page: &Page,
        workspace: &WorkspaceId,
        mut quota: QuotaUse,
        current: Option<&Endpoint>,
    ) -> Result<Option<Self>, Problem> {
        if quota.used == 0 {
            return Ok(None);
        }
        let (texts, rule) = (page.texts, service.policy.quota);
        quota.by_endpoint.sort_by_key(|(_, count)| Reverse(*count));
        let others = quota.by_endpoint.split_off(quota.by_endpoint.len().min(LISTED_MAX));
        let mut shares = shares(service, page, workspace, current, quota.by_endpoint).await?;
        let others: u32 = others.iter().map(|(_, count)| count).sum();
        let other_webhooks = || Share { count: others, name: texts.quota.other_webhooks.to_owned(), link: None };
        shares.extend((others > 0).then(other_webhooks));
        Ok(Some(Self {
            texts,
            percent: (u64::from(quota.used) * 100).div_ceil(u64::from(rule.limit).max(1)).min(100),
            summary: (texts.quota.used)(quota.used, rule.limit, &duration(rule.window)),
            is_shared: rule.scope == QuotaScope::Workspace,
            shares,
            next_expiry: quota.next_leaves_ms.map(Timestamp),
        }))
    }
}

async fn shares(
    service: &Service,
    page: &Page,
    workspace: &WorkspaceId,
    current: Option<&Endpoint>,
    counts: Vec<(EndpointId, u32)>,
) -> Result<Vec<Share>, Problem> {
    let is_current = |id: &EndpointId| current.is_some_and(|current| current.id == *id);
    let others: Vec<_> = counts.iter().map(|(id, _)| id.clone()).filter(|id| !is_current(id)).collect();
    let others = service.endpoints_among(page.url_access(), workspace, &others).await?;
    let current_name = current.map(WebhookName::of);
    let share = |(id, count): (EndpointId, u32)| {
        if is_current(&id) {
            return Share { count, name: page.texts.quota.this_webhook.to_owned(), link: None };
        }
        let name = others.iter().find(|other| other.id == id).map(WebhookName::of);
        let name = name.map(|name| match &current_name {
            Some(current) => name.text_next_to(current),
            None => name.text(),
        });
        let link = Some(format!("{}/workspaces/{workspace}/endpoints/{id}", page.base()));
        Share { count, name: name.unwrap_or_else(|| id.to_string()), link }
    };
    Ok(counts.into_iter().map(share).collect())
}
