//! Decides what has become of spilled events that the archive does not show.

use recadero_core::process::clock::millis;
use recadero_core::store::journal::spill::{Absence, Refill};

use super::read::Wanted;
use crate::entries::Key;
use crate::error::Result;
use crate::view::{EXAMINED_EVENTS_MAX, View};

/// For so long after the store has lost writes, the numbers that a step has read from it may be of events that it has lost.
const SETTLED_AFTER_MS: u64 = 60_000;

/// Passes the next number, and those that follow it without a payload. `view` has all files and the tail, and lacks that event.
///
/// Returns `None` while something that cannot be read may have them.
pub async fn refill(view: &View<'_>, wanted: &Wanted<'_>, read_since_ms: u64) -> Result<Option<Refill>> {
    let Wanted { workspace, endpoint, spill, age, .. } = *wanted;
    let now_ms = view.status.now_ms;
    if now_ms.abs_diff(view.status.writes_lost_ms) < SETTLED_AFTER_MS {
        return Ok(None);
    }
    let keys = Key::queued(workspace, endpoint).between(spill.cursor + 1..spill.until + 1);
    let mut queued = view.scan(keys, read_since_ms..u64::MAX).await?;
    let mut without_payload = 0;
    let mut next = None;
    while let Some(entry) = queued.next().await? {
        let is_absent = entry.number() == spill.cursor + 1
            || without_payload < EXAMINED_EVENTS_MAX && !view.privacy.keeps_payload(entry.at_ms);
        if !is_absent {
            next = Some(entry);
            break;
        }
        without_payload += 1;
    }
    let latest_ms = next.as_ref().map_or(now_ms, |next| next.at_ms);
    let period = spill.since_ms.min(latest_ms)..spill.since_ms.max(latest_ms) + 1;
    let is_expired = |at_ms: u64| at_ms + millis(age) <= now_ms;
    let absence = if is_expired(latest_ms) {
        Absence::Expired
    } else if view.awaits_records_in(&period) {
        return Ok(None);
    } else if period.start < view.kept_since_ms() {
        if is_expired(period.start) { Absence::Expired } else { Absence::Lost }
    } else if without_payload == 0 && view.privacy.erased_ms >= period.start && view.gaps(&period).await?.is_empty() {
        // Cleaning has removed them from the files. After a restore, only the files know of that erasure.
        Absence::Erased
    } else {
        Absence::Lost
    };
    let (until, since_ms) = next.map_or((spill.until, spill.since_ms), |next| (next.number() - 1, next.at_ms));
    Ok(Some(Refill { until, absence, since_ms, ..wanted.empty_refill(view.erased_ms) }))
}
