//! The archive as a workspace may see it: the files of its partition, and its privacy.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use recadero_core::clock::millis;
use recadero_core::ids::{EndpointId, EventId, Partition, WorkspaceId};
use recadero_core::store::journal::JournalStatus;
use recadero_core::store::queued_event::QueuedEvent;

use crate::Archive;
use crate::entries::{Key, position_of, workspace_of};
use crate::error::Result;
use crate::files::File;
use crate::privacy::Privacy;
use crate::table::{Bounds, Entry, Scan};

/// How long a listing is used if the journal was not trimmed since.
const LISTING_KEPT: Duration = Duration::from_secs(60);

/// The last listing of each partition.
#[derive(Default)]
pub struct Listings(Mutex<BTreeMap<Partition, Listing>>);

struct Listing {
    trims: u64,
    /// In monotonic time.
    listed_at: Duration,
    files: Arc<[File]>,
}

impl Listings {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<Partition, Listing>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// What a workspace has in the archive at one moment.
pub struct View<'a> {
    archive: &'a Archive,
    pub workspace: &'a WorkspaceId,
    pub status: JournalStatus,
    pub privacy: Privacy,
    /// The time of the workspace's last erasure. `privacy` includes it.
    pub erased_ms: u64,
    files: Arc<[File]>,
}

impl Archive {
    /// Reads from the view of a workspace, and from a new one if a merge has deleted a file in the meantime.
    pub(crate) async fn read<'a, T, F: Future<Output = Result<T>>>(
        &'a self,
        workspace: &'a WorkspaceId,
        read: impl Fn(View<'a>) -> F,
    ) -> Result<T> {
        let partition = Partition::of(workspace, self.parts.partitions);
        match async { read(self.view(partition, workspace).await?).await }.await {
            Err(error) if error.is_outdated_listing() => self.listings.lock().remove(&partition),
            result => return result,
        };
        read(self.view(partition, workspace).await?).await
    }

    async fn view<'a>(&'a self, partition: Partition, workspace: &'a WorkspaceId) -> Result<View<'a>> {
        // An erasure moves from the store to a file, so the store is read first.
        let (mut erasures, erased_ms) = self.journal()?.waiting_erasures(workspace).await?;
        let retention = self.parts.store.workspace(workspace).await?.unwrap_or_default().retention;
        let status = self.status(partition).await?;
        let files = self.current_files(&status).await?;
        let with_notes = files.iter().filter(|file| file.label.has_notes).cloned().collect();
        let mut stored = Scan::open(self, with_notes, Bounds::of(Key::erasures(workspace).range())).await?;
        while let Some(entry) = stored.next().await? {
            erasures.push(entry.erasure()?);
        }
        let privacy = Privacy::new(erasures, retention, self.now_ms(&status));
        Ok(View { archive: self, workspace, status, privacy, erased_ms, files })
    }

    /// The files of a partition, with all that its journal has lost by trimming.
    async fn current_files(&self, status: &JournalStatus) -> Result<Arc<[File]>> {
        let now = self.parts.clock.monotonic();
        if let Some(known) = self.listings.lock().get(&status.partition)
            && known.trims == status.trims
            && now < known.listed_at + LISTING_KEPT
        {
            return Ok(known.files.clone());
        }
        let files: Arc<[File]> = self.list(status.partition).await?.into();
        self.listings
            .lock()
            .insert(status.partition, Listing { trims: status.trims, listed_at: now, files: files.clone() });
        Ok(files)
    }

    /// The time of the oldest record that has not exceeded the retention.
    pub(crate) fn retained_since_ms(&self, status: &JournalStatus) -> u64 {
        self.now_ms(status).saturating_sub(millis(self.parts.policy.retention)) + 1
    }
}

impl<'a> View<'a> {
    /// Reads the entries with these keys that have not expired. The caller applies the privacy.
    pub async fn scan(&self, keys: Range<Bytes>, period: Range<u64>) -> Result<Scan<'a>> {
        self.scan_files(self.files.to_vec(), keys, period).await
    }

    /// Prepares to [get](Scan::get) the entries with these keys. It opens only the files that can have them.
    pub async fn scan_for(&self, keys: &[Bytes]) -> Result<Scan<'a>> {
        let has_any = |file: &&File| keys.iter().any(|key| file.label.positions.contains(&position_of(key)));
        let files = self.files.iter().filter(has_any).cloned().collect();
        let start = keys.iter().min().cloned().unwrap_or_default();
        let end = [keys.iter().max().map_or(&[][..], |last| &last[..]), &[0]].concat().into();
        self.scan_files(files, start..end, 0..u64::MAX).await
    }

    async fn scan_files(&self, files: Vec<File>, keys: Range<Bytes>, period: Range<u64>) -> Result<Scan<'a>> {
        let since_ms = period.start.max(self.privacy.since_ms()).max(self.archive.retained_since_ms(&self.status));
        Scan::open(self.archive, files, Bounds { keys, period: since_ms..period.end }).await
    }

    /// The keys of an event's payloads, or of what an endpoint has of it, in order. There are at most `limit`.
    pub async fn find(
        &self,
        event: &EventId,
        endpoint: Option<&EndpointId>,
        period: Range<u64>,
        limit: usize,
    ) -> Result<Vec<Bytes>> {
        let mut ids = self.scan(Key::id(self.workspace, event, endpoint).range(), period).await?;
        let mut keys = Vec::new();
        while keys.len() < limit
            && let Some(id) = ids.next().await?
        {
            keys.push(id.target());
        }
        Ok(keys)
    }

    /// The key that the payload of a queued event usually has.
    pub fn payload_key(&self, queued: &Entry) -> Bytes {
        Key::events(self.workspace).number(position_of(&queued.key)).finish()
    }

    /// The event of a queued one, if its payload is kept. `payloads` was prepared for its [key](Self::payload_key).
    pub async fn payload(&self, queued: &Entry, payloads: &mut Scan<'a>) -> Result<Option<QueuedEvent>> {
        let key = self.payload_key(queued);
        let mut entry = payloads.get(&key).await?;
        if entry.is_none() {
            // An event for many endpoints is appended in parts, and only the first has the payload.
            let mut keys = self.find(&queued.event()?.id, None, 0..queued.at_ms + 1, usize::MAX).await?;
            keys.retain(|earlier| *earlier <= key);
            if let Some(latest) = keys.pop() {
                entry = self.scan_for(std::slice::from_ref(&latest)).await?.next().await?;
            }
        }
        let Some(entry) = entry else { return Ok(None) };
        let Some(entry) = self.privacy.apply(entry)? else { return Ok(None) };
        let event = QueuedEvent { original_seq: Some(queued.number()), ..entry.event()? };
        Ok((!event.is_erased()).then_some(event))
    }
}

/// The privacy of the workspaces of a partition, for work that covers all of them. Each is read once.
#[derive(Default)]
pub struct Privacies(BTreeMap<String, Privacy>);

impl Privacies {
    /// The privacy of the workspace that a key belongs to.
    pub async fn of(&mut self, archive: &Archive, key: &[u8]) -> Result<&Privacy> {
        let name = workspace_of(key);
        if !self.0.contains_key(name) {
            let privacy = match name {
                "" => Privacy::default(),
                _ => archive.read(&WorkspaceId::trusted(name), |view| async { Ok(view.privacy) }).await?,
            };
            self.0.insert(name.to_owned(), privacy);
        }
        Ok(&self.0[name])
    }
}
