//! How far back an endpoint's log of attempts reaches, with the archive. Times are in Unix milliseconds.
//!
//! Each source has all rows from some time on. The log is complete from the earlier of the two times.

use std::time::Duration;

use futures_util::future::try_join;
use recadero_core::process::clock::millis;
use recadero_core::store::Result;
use recadero_core::store::history::LogReach;
use recadero_core::store::records::Endpoint;

use crate::extent::start_of_log_ms;
use crate::reader::within;
use crate::{Extent, Reader};

/// How long the reach of a log waits for the storage. The rows that come with it may all be from the store.
const REACH_TIME_MAX: Duration = Duration::from_secs(1);

/// Whether the archive's files were checked for missing ones.
#[derive(Clone, Copy)]
pub(crate) enum Files {
    /// The extent has the latest period that they lack, if there is one.
    Checked,
    /// The storage has not answered, so only the records that still wait in the journal are certain.
    Unchecked,
}

/// The times of an endpoint's log.
#[derive(Clone, Copy)]
pub(crate) struct Lifetime {
    /// No row is older.
    pub start_ms: u64,
    /// Whether the endpoint is so new that no row can have expired from the store.
    pub is_young: bool,
}

impl Reader<'_> {
    /// How far back an endpoint's log reaches, and what the archive keeps, if there is one.
    pub async fn reach(&self, endpoint: &Endpoint) -> Result<(LogReach, Option<Extent>)> {
        let read_stored = self.parts.store.log_reach(self.workspace, &endpoint.id);
        let (stored, extent) = try_join(read_stored, self.extent()).await?;
        let Some((archive, mut extent)) = self.parts.archive.zip(extent) else { return Ok((stored, None)) };
        // Missing files are a gap too, but one that only the storage can show.
        let files = match within(Some(REACH_TIME_MAX), archive.last_hole(self.workspace)).await {
            Ok(gap) => {
                extent = extent.with_gap(gap);
                Files::Checked
            }
            Err(_) => Files::Unchecked,
        };
        let start_ms = start_of_log_ms(endpoint);
        let is_young = start_ms + millis(self.parts.policy.limits.log_age) > self.parts.now_ms;
        Ok((extend(stored, &extent, files, Lifetime { start_ms, is_young }), Some(extent)))
    }
}

/// Extends the reach of the store's log by that of the archive.
pub(crate) fn extend(stored: LogReach, extent: &Extent, files: Files, lifetime: Lifetime) -> LogReach {
    // An empty log shows that there never was a row, unless rows can have expired or were lost with the store's last writes.
    let never_had_rows = stored == LogReach::default() && lifetime.is_young && extent.writes_lost_ms.is_none();
    if never_had_rows {
        return stored;
    }
    let archive_oldest_ms = extent.since_ms.max(lifetime.start_ms);
    let archive_complete_ms = match files {
        Files::Checked => extent.complete_since_ms(),
        Files::Unchecked => extent.complete_since_ms().max(extent.until_ms),
    };
    let archive_complete_ms = archive_complete_ms.max(lifetime.start_ms);
    LogReach {
        oldest_ms: Some(earlier(stored.oldest_ms, archive_oldest_ms)),
        complete_since_ms: Some(earlier(stored.complete_since_ms, archive_complete_ms)),
        cut_ms: stored.cut_ms,
    }
}

/// The earlier of two times. An empty log of the store has none.
fn earlier(stored_ms: Option<u64>, archived_ms: u64) -> u64 {
    stored_ms.map_or(archived_ms, |stored_ms| stored_ms.min(archived_ms))
}
