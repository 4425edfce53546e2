//! What is evicted when the journals are too large: the largest journal, and in it the largest workspace.
//!
//! A sample finds that workspace. Rejected: counting the bytes of each, which would cost every append and commit.

use std::collections::BTreeMap;

use super::{JournalStatus, JournalStore};
use crate::ids::WorkspaceId;
use crate::memory_pressure::relief::lower_largest;
use crate::observe::telemetry::{Telemetry, TelemetryEvent};
use crate::store::Result;

/// The size of a sample.
pub const SAMPLED_RECORDS: usize = 61;

/// A workspace stands out if it has at least this part of a journal. If none does, the oldest records of all go.
const LARGE_PERCENT: u64 = 12;

/// Cuts `bytes` from the largest of these journals, and reports what is lost.
pub async fn evict_records(store: &dyn JournalStore, journals: &[JournalStatus], bytes: u64, telemetry: &Telemetry) {
    if bytes == 0 {
        return;
    }
    for (journal, loss) in lower_largest(journals.iter().map(|journal| (journal, journal.bytes)).collect(), bytes) {
        // After an error, the caller's next look tries again.
        let _ = cut(store, journal, journal.bytes - loss, telemetry).await;
    }
}

async fn cut(store: &dyn JournalStore, journal: &JournalStatus, bytes_max: u64, telemetry: &Telemetry) -> Result<()> {
    let JournalStatus { partition, mut bytes, .. } = *journal;
    while bytes > bytes_max {
        let records = match largest(store.sample_journal(partition).await?) {
            Some((workspace, percent)) if bytes_max > 0 => {
                // Without half of its records, another workspace may be the largest.
                bytes = bytes_max.max(bytes - (bytes * percent).div_ceil(200));
                store.cut_journal_of(&workspace, bytes).await?
            }
            _ => {
                bytes = bytes_max;
                store.cut_journal(partition, bytes).await?
            }
        };
        telemetry.emit(&TelemetryEvent::ArchiveLost { partition, records });
    }
    Ok(())
}

/// The workspace that stands out in a sample, with its part in percent.
fn largest(sample: Vec<(WorkspaceId, u64)>) -> Option<(WorkspaceId, u64)> {
    let mut sizes: BTreeMap<WorkspaceId, u64> = BTreeMap::new();
    for (workspace, bytes) in sample {
        *sizes.entry(workspace).or_default() += bytes;
    }
    let total: u64 = sizes.values().sum();
    let (workspace, bytes) = sizes.into_iter().max_by_key(|(_, bytes)| *bytes)?;
    let percent = (100 * bytes).checked_div(total)?;
    (percent >= LARGE_PERCENT).then_some((workspace, percent))
}
