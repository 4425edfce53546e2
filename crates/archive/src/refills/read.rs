//! Reads the events that follow an endpoint's cursor.
//!
//! Numbers have no holes, so the events are right as long as they follow each other, from whichever part of the archive they come.
//! Only an [absence](super::absences) takes all files and the journal to prove.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::store::journal::spill::{Absence, Refill, Spill, Window};
use recadero_core::store::queued_event::QueuedEvent;

use super::absences;
use crate::Archive;
use crate::entries::Key;
use crate::error::Result;
use crate::files::{File, overlapping};
use crate::table::Entry;
use crate::view::{Extent, FIRST_FILES, GROWTH, View};

/// A step reads no further payload after this time. Those that are not where their events were queued take a search each.
const PAYLOADS_TIME_MAX: Duration = Duration::from_secs(10);

/// What a refill is read for.
pub struct Wanted<'a> {
    pub workspace: &'a WorkspaceId,
    pub endpoint: &'a EndpointId,
    pub spill: Spill,
    /// How long an event can wait.
    pub age: Duration,
    pub room: Window,
}

impl Wanted<'_> {
    /// A refill that leaves the cursor where it is. If nothing waits behind that, it ends the spill.
    pub fn empty_refill(&self, erased_ms: u64) -> Refill {
        let Spill { cursor, since_ms, .. } = self.spill;
        Refill { after: cursor, until: cursor, events: Vec::new(), absence: Absence::Erased, since_ms, erased_ms }
    }
}

impl Archive {
    /// Returns `None` while the next event cannot be read, and is not known to be gone.
    pub(super) async fn next_refill(&self, wanted: &Wanted<'_>) -> Result<Option<Refill>> {
        let Wanted { workspace, spill, .. } = *wanted;
        if spill.until <= spill.cursor {
            let (_, erased_ms) = self.journal()?.waiting_erasures(workspace).await?;
            return Ok(Some(wanted.empty_refill(erased_ms)));
        }
        let status = self.status(self.partition_of(workspace)).await?;
        // After lost writes, a file can have another event under a number that was given out again.
        let may_be_in_files = status.archived_until_ms() > spill.since_ms && status.writes_lost_ms < spill.since_ms;
        let mut from_files = Ok(None);
        if may_be_in_files {
            from_files = self.read(workspace, Extent::Files, |view| from_first_files(view, wanted)).await;
            if let Ok(Some(_)) = from_files {
                return from_files;
            }
        }
        // This works without the storage.
        if let Some(view) = self.view_of_tail(workspace).await?
            && let Some(refill) = consecutive(&view, Vec::new(), wanted, spill.since_ms).await?
        {
            return Ok(Some(refill));
        }
        from_files?;
        self.read(workspace, Extent::FilesAndTail, |view| from_everything(view, wanted)).await
    }
}

/// An import leaves hundreds of files within the hour, of which a step needs one or two.
async fn from_first_files(view: View<'_>, wanted: &Wanted<'_>) -> Result<Option<Refill>> {
    let since_ms = wanted.spill.since_ms;
    let mut groups = overlapping(&view.files);
    groups.retain(|group| group.iter().any(|file| file.label.touches(&(since_ms..u64::MAX))));
    let mut count = FIRST_FILES;
    loop {
        let refill = consecutive(&view, groups[..count.min(groups.len())].concat(), wanted, since_ms).await?;
        if refill.is_some() || count >= groups.len() {
            return Ok(refill);
        }
        count *= GROWTH;
    }
}

async fn from_everything(view: View<'_>, wanted: &Wanted<'_>) -> Result<Option<Refill>> {
    if let Some(refill) = consecutive(&view, view.files.to_vec(), wanted, wanted.spill.since_ms).await? {
        return Ok(Some(refill));
    }
    // The clock may have stepped back. What is older than a restored id belongs to its former endpoint.
    let Some(endpoint) = view.archive.parts.store.endpoint(wanted.workspace, wanted.endpoint).await? else {
        return Ok(None);
    };
    let since_ms = if endpoint.config.has_restored_id { endpoint.config.created_ms } else { 0 };
    match consecutive(&view, view.files.to_vec(), wanted, since_ms).await? {
        Some(refill) => Ok(Some(refill)),
        None => absences::refill(&view, wanted, since_ms).await,
    }
}

/// The events behind the cursor, up to the first that is neither in these files nor in the tail. `None` if that is the next one.
async fn consecutive(view: &View<'_>, files: Vec<File>, wanted: &Wanted<'_>, since_ms: u64) -> Result<Option<Refill>> {
    let Wanted { workspace, endpoint, spill, room, .. } = *wanted;
    let numbers = spill.cursor + 1..spill.until.min(spill.cursor + room.events) + 1;
    let keys = Key::queued(workspace, endpoint).between(numbers.clone());
    let mut scan = view.scan_files(files, keys, since_ms..u64::MAX).await?;
    // If a number was given out twice, the later record counts.
    let mut queued: BTreeMap<u64, Entry> = BTreeMap::new();
    while let Some(entry) = scan.next().await? {
        queued.insert(entry.number(), entry);
    }
    let queued: Vec<Entry> = numbers.map_while(|number| queued.remove(&number)).collect();
    if queued.is_empty() {
        return Ok(None);
    }
    let keys: Vec<_> = queued.iter().map(|entry| view.payload_key(entry)).collect();
    let mut payloads = view.scan_for(&keys).await?;
    let mut refill = wanted.empty_refill(view.erased_ms);
    let mut bytes = 0;
    for entry in queued {
        let (number, at_ms) = (entry.number(), entry.at_ms);
        if let Some(entry) = view.privacy.apply(entry)? {
            let Some(event) = view.payload(&entry, &mut payloads).await? else { break };
            bytes += event.body.len() as u64;
            refill.events.push((number, QueuedEvent { original_seq: None, ..event }));
        }
        (refill.until, refill.since_ms) = (number, at_ms);
        if bytes >= room.bytes || view.began_at.elapsed() >= PAYLOADS_TIME_MAX {
            break;
        }
    }
    Ok((refill.until > refill.after).then_some(refill))
}

/// The periods of which the files have every event with its payload, in order.
pub async fn periods_with_all_payloads(view: View<'_>) -> Result<Vec<Range<u64>>> {
    let mut since_ms = view.kept_since_ms().max(view.coverage.began_ms).max(view.privacy.payloads_since_ms());
    let until_ms = view.status.archived_until_ms();
    let mut periods = Vec::new();
    for gap in view.expected_gaps(&(since_ms..until_ms)).await? {
        periods.push(since_ms..gap.since_ms);
        since_ms = gap.until_ms + 1;
    }
    periods.push(since_ms..until_ms);
    periods.retain(|period| !period.is_empty());
    Ok(periods)
}
