//! The other webhooks of the workspace to which an event was sent, with its latest attempt at each.
//!
//! Only the logs of webhooks that are subscribed to the event's type are searched. They are bounded.

use std::collections::HashMap;

use futures_util::{StreamExt, TryStreamExt, stream};
use recadero_api::history::attempts::Filter;
use recadero_api::request::path::EventPath;
use recadero_api::{Problem, Service};
use recadero_core::attempts::attempt::Outcome;
use recadero_core::ids::{EndpointId, EventType};
use recadero_core::store::records::Endpoint;
use recadero_history::MissingAttempts;

use crate::events::attempt_summary::AttemptSummary;
use crate::layout::page::Page;
use crate::widgets::webhook_name::WebhookName;

/// The number of webhooks whose log is searched, and of those that are searched at the same time.
const ENDPOINTS_MAX: usize = 20;
const CONCURRENT_READS: usize = 4;

#[derive(Default)]
pub struct Elsewhere {
    pub deliveries: Vec<Delivery>,
    /// Which logs were searched, if not all of them.
    pub searched: Option<String>,
}

pub struct Delivery {
    pub webhook: WebhookName,
    pub latest: AttemptSummary,
}

/// Finds the event in the logs of other webhooks.
pub async fn find(
    service: &Service,
    page: &Page,
    at: &EventPath,
    event_type: &EventType,
) -> Result<Elsewhere, Problem> {
    let mut others = service.subscribers(&at.workspace, event_type).await?;
    others.retain(|other| *other != at.endpoint);
    let count = others.len();
    others.truncate(ENDPOINTS_MAX);
    let filter = Filter { event_id: Some(at.event.as_str()), ..Filter::default() };
    let find = async |endpoint: EndpointId| {
        let Some(latest) = service.attempts(&at.workspace, &endpoint, &filter, None, 1).await?.pop() else {
            return Ok::<_, Problem>(None);
        };
        let mut records = None;
        if matches!(latest.row.outcome, Outcome::Failed(_)) {
            let attempts = vec![latest.clone()];
            let history = service.history(&at.workspace);
            records = Some(history.records_with(&endpoint, &at.event, attempts, MissingAttempts::Any).await?);
        }
        Ok(Some((endpoint, (latest, records))))
    };
    let found: Vec<_> = stream::iter(others).map(find).buffered(CONCURRENT_READS).try_collect().await?;
    let mut latest: HashMap<_, _> = found.into_iter().flatten().collect();
    let ids: Vec<_> = latest.keys().cloned().collect();
    let delivery = |endpoint: Endpoint| {
        let path = format!("{}/workspaces/{}/endpoints/{}", page.base(), at.workspace, endpoint.id);
        let (attempt, records) = latest.remove(&endpoint.id)?;
        let mut latest = AttemptSummary::new(service, page.texts, &endpoint, &path, attempt);
        if let Some(records) = records {
            latest.show_present(page.texts, &endpoint, &records);
        }
        Some(Delivery { webhook: WebhookName::of(&endpoint), latest })
    };
    let mut deliveries: Vec<_> = service
        .endpoints_among(page.url_access(), &at.workspace, &ids)
        .await?
        .into_iter()
        .filter_map(delivery)
        .collect();
    deliveries.sort_by_key(|delivery| delivery.webhook.text());
    let searched = (count > ENDPOINTS_MAX).then(|| (page.texts.event.elsewhere_searched)(ENDPOINTS_MAX, count));
    Ok(Elsewhere { deliveries, searched })
}
