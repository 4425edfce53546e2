//! The events that are stored, and are acknowledged once they are on disk.
//!
//! Redis syncs its append-only file once a second. Later batches are appended meanwhile, and deliveries do not wait, so the
//! prefetch has to cover a second of events. Their bodies are not kept. If a sync fails, the router ends its subscription, and
//! RabbitMQ delivers them again in order.

use futures_util::future::BoxFuture;
use futures_util::stream::FuturesOrdered;
use futures_util::{FutureExt as _, StreamExt as _};
use recadero_core::events::message::Tag;
use recadero_core::store::Result;
use recadero_core::store::append::DiskSync;

use crate::batch::Report;

/// Events that the store has taken.
#[derive(Default)]
pub(super) struct Stored {
    pub(super) tags: Vec<Tag>,
    pub(super) reports: Vec<Report>,
}

/// Batches that wait for the disk, oldest first. Bounded by the prefetch.
#[derive(Default)]
pub(super) struct Unsynced(FuturesOrdered<BoxFuture<'static, Result<Stored>>>);

impl Unsynced {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn push(&mut self, stored: Stored, sync: DiskSync) {
        self.0.push_back(sync.map(|synced| synced.map(|()| stored)).boxed());
    }

    /// Waits until the oldest batch is on disk, and adds the following ones that are. Cancel safe.
    pub(super) async fn next(&mut self) -> Result<Stored> {
        let mut stored = self.0.next().await.transpose()?.unwrap_or_default();
        while let Some(Some(following)) = self.0.next().now_or_never() {
            let Stored { tags, reports } = following?;
            stored.tags.extend(tags);
            stored.reports.extend(reports);
        }
        Ok(stored)
    }
}
