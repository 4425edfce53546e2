//! The webhooks whose failures exceeded the error quota, when one of them was disabled.
//!
//! The store forgets a failure when it leaves the quota's window. The logs have it for longer, so the failures are counted
//! there. Only some logs are read, and what they do not explain is shown as the failures of other webhooks.

use std::cmp::Reverse;

use futures_util::{StreamExt, TryStreamExt, stream};
use recadero_api::{Problem, Service};
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::store::records::Endpoint;

use crate::layout::page::Page;
use crate::widgets::webhook_name::WebhookName;

/// The number of other webhooks whose log is read, and of those that are read at the same time.
const ENDPOINTS_MAX: usize = 20;
const CONCURRENT_READS: usize = 4;

/// Names the webhooks with their failures, most first: "This webhook 15, /recovering 10". `own` of the `total` failures are
/// those of the endpoint, which was disabled at `at_ms`.
pub async fn describe(
    service: &Service,
    page: &Page,
    workspace: &WorkspaceId,
    endpoint: &Endpoint,
    at_ms: u64,
    (own, total): (u32, u32),
) -> Result<String, Problem> {
    let ids = service.endpoint_ids(workspace).await?;
    let others = ids.into_iter().filter(|other| *other != endpoint.id).take(ENDPOINTS_MAX);
    let count = async |other: EndpointId| {
        let failures = service.recent_failures(workspace, &other, at_ms).await?;
        Ok::<_, Problem>((other, u32::try_from(failures.len()).unwrap_or(total)))
    };
    let others: Vec<_> = others.collect();
    let mut counts: Vec<_> = stream::iter(others).map(count).buffered(CONCURRENT_READS).try_collect().await?;
    counts.retain(|(_, count)| *count > 0);
    counts.sort_by_key(|(_, count)| Reverse(*count));
    let ids: Vec<_> = counts.iter().map(|(id, _)| id.clone()).collect();
    let endpoints = service.endpoints_among(page.url_access(), workspace, &ids).await?;
    let texts = &page.texts.quota;
    let name = WebhookName::of(&endpoint.config);
    let mut shares = vec![format!("{} {own}", texts.this_webhook)];
    let mut remaining = total - own;
    for (id, count) in counts {
        // Attempts that overlap are in the log, but count only once.
        let count = count.min(remaining);
        let Some(other) = endpoints.iter().find(|other| other.id == id).filter(|_| count > 0) else { continue };
        shares.push(format!("{} {count}", WebhookName::of(&other.config).text_next_to(&name)));
        remaining -= count;
    }
    shares.extend((remaining > 0).then(|| format!("{} {remaining}", texts.other_webhooks)));
    Ok(shares.join(", "))
}
