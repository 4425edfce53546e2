//! Keeps the last listing of each partition's files.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use recadero_core::ids::Partition;
use recadero_core::store::journal::JournalStatus;

use crate::Archive;
use crate::coverage::Spans;
use crate::error::Result;
use crate::files::File;

/// How long a listing is used if the journal was not trimmed since.
const LISTING_KEPT: Duration = Duration::from_secs(60);

/// The files of a partition, and the positions that they have. Cheap to clone.
#[derive(Clone)]
pub struct Listing {
    pub files: Arc<[File]>,
    pub spans: Arc<Spans>,
}

#[derive(Default)]
pub struct Listings(Mutex<BTreeMap<Partition, Known>>);

struct Known {
    listing: Listing,
    /// The journal just before the listing.
    status: JournalStatus,
    /// In monotonic time.
    listed_at: Duration,
}

impl Known {
    fn is_current(&self, status: &JournalStatus, now: Duration) -> bool {
        self.status.trims == status.trims
            && self.status.position == status.position
            && self.status.writes_lost_ms == status.writes_lost_ms
            && self.status.expired_ms == status.expired_ms
            && now < self.listed_at + LISTING_KEPT
    }
}

impl Listings {
    pub fn forget(&self, partition: Partition) {
        self.0.lock().remove(&partition);
    }

    pub fn forget_all(&self) {
        self.0.lock().clear();
    }
}

impl Archive {
    /// The files of a partition, with all that its journal has lost by trimming.
    pub(crate) async fn current_listing(&self, status: &JournalStatus) -> Result<Listing> {
        if let Some(known) = self.listings.0.lock().get(&status.partition)
            && known.is_current(status, self.parts.clock.monotonic())
        {
            return Ok(known.listing.clone());
        }
        self.list_anew(status).await
    }

    /// Lists the files of a partition whose status has just been read, also for the views that follow.
    pub(crate) async fn list_anew(&self, status: &JournalStatus) -> Result<Listing> {
        let listed_at = self.parts.clock.monotonic();
        let files = self.list_unless_missing(status.partition).await?;
        let listing = Listing { spans: Arc::new(self.spans(&files).await?), files: files.into() };
        self.report_holes(status, &self.coverage(status, &listing)?);
        let known = Known { listing: listing.clone(), status: status.clone(), listed_at };
        self.listings.0.lock().insert(status.partition, known);
        Ok(listing)
    }
}
