//! Whose archive this is. The object `identity.json` has a random number, which the store remembers in its [`ArchiveLink`].
//!
//! A store claims an archive by itself in two cases: the archive is empty and the store expects none, or its newest file
//! is the one that the store's journal has written last. The store chooses the number first, so that processes agree on it
//! without conditional writes to the storage.
//!
//! This identity is separate from those of the partitions, because a backup has the same partition identities as the
//! original. Only the operator knows whether a copy is a restore or a drill, and says so with `adopt --archive`.

use std::time::Duration;

use object_store::ObjectStoreExt;
use object_store::path::Path;
use parking_lot::Mutex;
use recadero_core::ids::Partition;
use recadero_core::store::StoreError;
use recadero_core::store::journal::{ArchiveLink, JournalStatus, LinkState, POSITIONS_PER_MS};
use recadero_core::store::seek::Seek;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::Archive;
use crate::error::{Error, Refusal, Result};
use crate::files::{File, last_position};
use crate::writer::next_position;

const OBJECT: &str = "identity.json";

/// How much older than the archive's newest record another partition's waiting records can have been.
const JOURNAL_LAG_MS_MAX: u64 = 120_000;

/// How long the result of a check is relied on: for a write, for other work, and for the metric alone.
const KEPT_FOR_WRITES: Duration = Duration::from_secs(1);
const KEPT_FOR_WORK: Duration = Duration::from_secs(10);
const KEPT_WHILE_IDLE: Duration = Duration::from_secs(60);

/// How long a refusal is relied on. It can take a listing of all files.
const REFUSAL_KEPT: Duration = Duration::from_secs(5);

/// How often a claim is tried while other processes make the same.
const CLAIMS_MAX: usize = 4;

#[derive(Serialize, Deserialize)]
struct Stored {
    /// Hexadecimal digits.
    identity: String,
}

/// Why a store may use an archive.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Standing {
    Linked,
    /// It is the store's and has this identity, but the store has not recorded that.
    Recognised(u64),
    /// It matches the journals, and has no identity.
    Unnamed,
    Empty,
}

type Verdict = std::result::Result<Standing, Refusal>;

/// What earlier checks have found.
#[derive(Default)]
pub struct LastCheck {
    verdict: Mutex<Option<(Instant, Verdict)>>,
    /// The last identity that the store was linked to. A failover can make the store forget it.
    linked: Mutex<Option<u64>>,
}

impl LastCheck {
    pub fn forget(&self) {
        *self.verdict.lock() = None;
    }

    pub fn has_refused(&self) -> bool {
        matches!(*self.verdict.lock(), Some((_, Err(_))))
    }

    /// Whether the archive was empty, so that the store may begin it.
    pub fn has_found_nothing(&self) -> bool {
        matches!(*self.verdict.lock(), Some((_, Ok(Standing::Empty))))
    }

    fn within(&self, age_max: Duration) -> Option<Verdict> {
        let (checked_at, verdict) = (*self.verdict.lock())?;
        let age_max = if verdict.is_ok() { age_max } else { REFUSAL_KEPT };
        (checked_at.elapsed() < age_max).then_some(verdict)
    }
}

impl Archive {
    /// Fails unless the store may use the archive.
    pub async fn check_identity(&self) -> Result<()> {
        self.standing(KEPT_FOR_WORK).await.map(drop)
    }

    /// Whether the store never had an archive, and was given that of another store. Its process then probably
    /// has the wrong Redis.
    pub async fn has_wrong_store(&self) -> Result<bool> {
        let link = self.journal()?.archive_link().await?;
        if link.identity != 0 || link.state == LinkState::Left {
            return Ok(false);
        }
        match self.standing(Duration::ZERO).await {
            Err(Error::Refused(refusal)) => Ok(matches!(refusal, Refusal::Foreign)),
            standing => standing.map(|_| false),
        }
    }

    /// Like [`Self::check_identity`], once a minute. An empty archive is not claimed before there is something to write.
    pub(crate) async fn check_identity_at_times(&self, may_claim: bool) -> Result<()> {
        match self.standing(KEPT_WHILE_IDLE).await? {
            // Any process links it, because that records the time in which it was off.
            Standing::Recognised(_) => self.claim().await,
            Standing::Unnamed if may_claim => self.claim().await,
            _ => Ok(()),
        }
    }

    /// The same for a command. It would draw wrong conclusions from an empty archive, even if the service may begin one.
    pub(crate) async fn require_identity(&self) -> Result<()> {
        if self.standing(Duration::ZERO).await? == Standing::Empty && self.last_written_ms().await?.is_some() {
            return Err(Refusal::Missing.into());
        }
        Ok(())
    }

    /// The same for the export, which can also rescue an archive with the help of an empty Redis.
    pub(crate) async fn require_identity_or_empty_store(&self) -> Result<()> {
        match self.require_identity().await {
            Err(Error::Refused(Refusal::Foreign))
                if self.parts.store.workspaces(Seek::First, None, 1).await?.require_complete()?.is_empty() =>
            {
                Ok(())
            }
            result => result,
        }
    }

    /// The files of a partition. A folder that has vanished since the last check looks empty, so an empty listing counts only
    /// right after a check.
    pub(crate) async fn list_unless_missing(&self, partition: Partition) -> Result<Vec<File>> {
        let files = self.list(partition).await?;
        if !files.is_empty() || self.last_check.linked.lock().is_none() {
            return Ok(files);
        }
        self.examine().await?;
        self.list(partition).await
    }

    /// Makes sure that the archive is linked to the store, before a write.
    pub(crate) async fn claim(&self) -> Result<()> {
        if self.parts.store.is_data_lost() {
            return Err(StoreError::Unavailable("the store has lost its data".to_owned()).into());
        }
        if self.standing(KEPT_FOR_WRITES).await? == Standing::Linked {
            return Ok(());
        }
        let store = self.journal()?;
        for _ in 0..CLAIMS_MAX {
            let (link, standing) = self.examine().await?;
            match standing {
                Standing::Linked => return Ok(()),
                Standing::Recognised(identity) => {
                    store.link_archive(link, ArchiveLink { state: LinkState::Linked, identity }, None).await?;
                }
                _ if link.state == LinkState::Beginning => self.write_identity(link.identity).await?,
                Standing::Unnamed | Standing::Empty => {
                    // What was written before is in another archive.
                    let written_ms = if standing == Standing::Empty { self.last_written_ms().await? } else { None };
                    let since_ms =
                        written_ms.map(|at_ms| at_ms + 1).filter(|at_ms| Some(*at_ms) > store.archive_since_ms());
                    let beginning = ArchiveLink { state: LinkState::Beginning, identity: self.new_identity() };
                    store.link_archive(link, beginning, since_ms).await?;
                }
            }
        }
        Err(changed_meanwhile())
    }

    /// Fails if [`Self::take_over`] would exchange the store's archive for nothing. A store that `has_forgotten` may have had
    /// one. Returns the number of files.
    pub async fn check_takeover(&self, has_forgotten: bool) -> Result<usize> {
        let is_expected = has_forgotten || self.journal()?.archive_link().await?.state == LinkState::Linked;
        let files = self.list_all().await?;
        if is_expected && files.is_empty() && self.read_identity().await?.is_none() {
            return Err(Refusal::Missing.into());
        }
        Ok(files.len())
    }

    /// Gives the archive to this store. It gets a new identity, so its previous store stops using it. Returns the time up
    /// to which it has all records of that store.
    pub async fn take_over(&self) -> Result<Option<u64>> {
        let store = self.journal()?;
        let files = self.list_all().await?;
        let complete_until_ms = files.iter().map(|file| file.label.newest_ms.saturating_sub(JOURNAL_LAG_MS_MAX)).max();
        // This store may have worked without an archive since then.
        if let Some(since_ms) = complete_until_ms
            && store.archive_link().await?.state != LinkState::Linked
        {
            store.add_gap_since(since_ms).await?;
        }
        let linked = ArchiveLink { state: LinkState::Linked, identity: self.new_identity() };
        self.write_identity(linked.identity).await?;
        // A gap can be older than the archive, and so can the position that its first file follows.
        let began_ms = |File { label, .. }: &File| label.oldest_ms.max(label.positions.start() / POSITIONS_PER_MS);
        let since_ms = files.iter().map(began_ms).min();
        if !store.link_archive(store.archive_link().await?, linked, since_ms).await? {
            return Err(changed_meanwhile());
        }
        Ok(complete_until_ms)
    }

    async fn standing(&self, age_max: Duration) -> Result<Standing> {
        match self.last_check.within(age_max) {
            Some(verdict) => Ok(verdict?),
            None => Ok(self.examine().await?.1),
        }
    }

    /// Compares the archive with the store, and remembers the result.
    async fn examine(&self) -> Result<(ArchiveLink, Standing)> {
        loop {
            let began_at = Instant::now();
            let link = self.journal()?.archive_link().await?;
            let verdict = self.judge(link).await?;
            // Another process may have claimed the archive in between.
            if verdict.is_ok() || self.journal()?.archive_link().await? == link {
                *self.last_check.verdict.lock() = Some((began_at, verdict));
                return Ok((link, verdict?));
            }
        }
    }

    async fn judge(&self, link: ArchiveLink) -> Result<Verdict> {
        let may_match = link.state != LinkState::Left;
        Ok(match self.read_identity().await? {
            Some(identity) if link == ArchiveLink { state: LinkState::Linked, identity } => {
                *self.last_check.linked.lock() = Some(identity);
                Ok(Standing::Linked)
            }
            Some(identity) if identity == link.identity => Ok(Standing::Recognised(identity)),
            Some(identity)
                if may_match && link.state != LinkState::Linked && *self.last_check.linked.lock() == Some(identity) =>
            {
                Ok(Standing::Recognised(identity))
            }
            Some(_) => Err(Refusal::Foreign),
            None if link.state == LinkState::Linked => Err(Refusal::Missing),
            None => match self.list_all().await?.iter().max_by_key(|file| file.label.positions.end()) {
                Some(newest) if may_match && self.matches_journal(newest).await? => Ok(Standing::Unnamed),
                Some(_) => Err(Refusal::Foreign),
                None if link.state == LinkState::Unknown && self.last_written_ms().await?.is_some() => {
                    Err(Refusal::Missing)
                }
                None => Ok(Standing::Empty),
            },
        })
    }

    /// Whether the files in the folder of this one end where their journal begins, or have its first records. That does not
    /// hold for another store, nor for an older copy of the right one.
    async fn matches_journal(&self, file: &File) -> Result<bool> {
        let partition = self.partitions().find(|partition| file.path.as_ref().starts_with(&self.folder(*partition)));
        let Some(partition) = partition else { return Ok(false) };
        let files = self.list(partition).await?;
        let JournalStatus { position, oldest_ms, .. } = self.status(partition).await?;
        let next = oldest_ms.map(|oldest_ms| next_position(position, oldest_ms));
        Ok(files.last().is_some_and(|last| {
            last_position(&files) == position
                || [next, Some(position + 1)].contains(&Some(*last.label.positions.start()))
        }))
    }

    /// The time of the last record that the store has given to any archive, unless that has exceeded the retention.
    async fn last_written_ms(&self) -> Result<Option<u64>> {
        let mut written_ms = None;
        for status in self.journal()?.journal_status(&self.partitions().collect::<Vec<_>>()).await {
            match status {
                Ok(status) if status.filed_position() / POSITIONS_PER_MS >= self.retained_since_ms(&status) => {
                    written_ms = written_ms.max(Some(status.filed_position() / POSITIONS_PER_MS));
                }
                Ok(_) | Err(StoreError::Refused(_)) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(written_ms)
    }

    /// `None` if the object is missing or damaged.
    async fn read_identity(&self) -> Result<Option<u64>> {
        let json = match self.parts.storage.objects.get(&Path::from(OBJECT)).await {
            Err(object_store::Error::NotFound { .. }) => return Ok(None),
            object => object?.bytes().await?,
        };
        Ok(serde_json::from_slice(&json).ok().and_then(|it: Stored| u64::from_str_radix(&it.identity, 16).ok()))
    }

    async fn write_identity(&self, identity: u64) -> Result<()> {
        let json = serde_json::json!(Stored { identity: format!("{identity:016x}") });
        self.parts.storage.objects.put(&Path::from(OBJECT), format!("{json}\n").into()).await?;
        Ok(())
    }

    fn new_identity(&self) -> u64 {
        self.next_file_id().max(1)
    }
}

fn changed_meanwhile() -> Error {
    StoreError::Unavailable("another process is claiming the archive".to_owned()).into()
}
