//! Programs that follow the event logs of workspaces during a run, as `recadero listen --workspace` does.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::ensure;
use http::StatusCode;
use serde::Deserialize;

/// How long a follower waits when it has caught up.
pub const PAUSE: Duration = Duration::from_secs(1);

#[derive(Deserialize)]
struct Page {
    next_cursor: String,
    has_more: bool,
}

/// Follows the log at `url`, with payloads, and counts the pages. Returns only if a request is refused.
pub async fn follow(client: &reqwest::Client, url: &str, token: &str, pages: &AtomicU64) -> anyhow::Result<()> {
    let mut cursor = String::new();
    loop {
        let request = client.get(format!("{url}?order=asc&payloads=true&cursor={cursor}")).bearer_auth(token);
        // While the queue is filled, the service is stopped, and afterwards it finds some time limits exceeded.
        let response = match request.send().await {
            Ok(response) if response.status() != StatusCode::SERVICE_UNAVAILABLE => response,
            _ => {
                tokio::time::sleep(PAUSE).await;
                continue;
            }
        };
        let status = response.status();
        let body = response.bytes().await?;
        ensure!(status.is_success(), "cannot follow {url}: {}", String::from_utf8_lossy(&body));
        let page: Page = serde_json::from_slice(&body)?;
        pages.fetch_add(1, Ordering::Relaxed);
        cursor = page.next_cursor;
        if !page.has_more {
            tokio::time::sleep(PAUSE).await;
        }
    }
}
