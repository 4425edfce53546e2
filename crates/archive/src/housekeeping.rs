//! Merges files, removes erased data from them, and deletes them after the retention.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use recadero_core::clock::millis;
use recadero_core::ids::{Partition, WorkspaceId};
use recadero_core::observe::telemetry::ArchiveWork;
use recadero_core::store::archive::ERASURE_DEADLINE;
use tokio::time::Instant;

use crate::entries::{Key, workspace_of};
use crate::error::Result;
use crate::files::{DAY_MS, File, Label, plan_merges};
use crate::storage::LISTING_TIME_MAX;
use crate::table::{Bounds, Scan, Writer};
use crate::view::Privacies;
use crate::{Archive, Owner};

/// The pause before the first round, in which the deliverers find out who owns what, and between the others.
const FIRST_PAUSE: Duration = Duration::from_secs(30);
const ROUND_PAUSE: Duration = Duration::from_secs(10 * 60);

/// A pass has this long to end before the deadline of the erasures that it is for.
const PASS_MS: u64 = DAY_MS;

/// What a cleaning has done so far.
#[derive(Clone, Copy, Default, Debug)]
#[non_exhaustive]
pub struct Cleaned {
    /// The partitions that are done.
    pub partitions: u16,
    /// The files that were examined.
    pub files: u64,
    /// Those of them that were rewritten or merged.
    pub rewritten: u64,
}

/// What the storage has.
#[derive(Clone, Default, Debug)]
#[non_exhaustive]
pub struct Inventory {
    /// The number of files.
    pub files: u64,
    /// Their size.
    pub bytes: u64,
    /// The ids of the keys that encrypt them.
    pub keys: BTreeSet<String>,
}

/// Files that were merged into others, each with the time from which no listing can need it.
#[derive(Default)]
struct Replaced(VecDeque<(Instant, File)>);

impl Archive {
    /// Keeps the files of the owner's partitions in order, for ever.
    pub(crate) async fn keep_house(&self, owner: &dyn Owner) {
        tokio::time::sleep(FIRST_PAUSE).await;
        loop {
            let mut replaced = Replaced::default();
            for partition in self.partitions() {
                if owner.owns(partition)
                    && self.journal().is_ok()
                    && let Err(error) = self.tidy(partition, false, &mut replaced, &mut Cleaned::default()).await
                {
                    self.report(ArchiveWork::Clean, &error);
                }
            }
            if let Err(error) = self.delete_replaced(&mut replaced, true).await {
                self.report(ArchiveWork::Clean, &error);
            }
            tokio::time::sleep(ROUND_PAUSE).await;
        }
    }

    /// Removes all that is erased from the files now, and encrypts them with the first key. The service can
    /// run meanwhile. `report` gets the progress.
    pub async fn clean(&self, report: &(dyn Fn(&Cleaned) + Sync)) -> Result<Cleaned> {
        let mut cleaned = Cleaned::default();
        let mut replaced = Replaced::default();
        let mut failure = None;
        for partition in self.partitions() {
            if let Err(error) = self.tidy(partition, true, &mut replaced, &mut cleaned).await {
                failure.get_or_insert(error);
            }
            cleaned.partitions += 1;
            report(&cleaned);
        }
        self.delete_replaced(&mut replaced, true).await?;
        failure.map_or(Ok(cleaned), Err)
    }

    /// Lists all files.
    pub async fn inventory(&self) -> Result<Inventory> {
        let mut inventory = Inventory::default();
        for partition in self.partitions() {
            for File { size, label, .. } in self.list(partition).await? {
                inventory.files += 1;
                inventory.bytes += size;
                inventory.keys.extend(label.key);
            }
        }
        Ok(inventory)
    }

    /// Merges the files of a partition that are due. Once a week, or if `is_forced`, it also cleans the others. A file that
    /// fails does not keep it from the rest.
    async fn tidy(
        &self,
        partition: Partition,
        is_forced: bool,
        replaced: &mut Replaced,
        cleaned: &mut Cleaned,
    ) -> Result<()> {
        let status = self.status(partition).await?;
        let now_ms = self.now_ms(&status);
        let is_pass = is_forced || now_ms.abs_diff(status.cleaned_ms) >= millis(ERASURE_DEADLINE) - PASS_MS;
        let mut files = self.list(partition).await?;
        cleaned.files += files.len() as u64;
        // A command may lack the service's retention, so it deletes nothing.
        let retained_since_ms = if is_forced { 0 } else { self.retained_since_ms(&status) };
        let expired: Vec<_> = files.extract_if(.., |file| file.label.newest_ms < retained_since_ms).collect();
        // An erasure is in a file that is at least as new as those that it covers, so they go first.
        for file in &expired {
            self.delete(file).await?;
        }
        self.delete_abandoned(partition).await?;
        let mut privacies = Privacies::default();
        let mut failure = None;
        for group in plan_merges(&files, now_ms) {
            match self.rewrite_if_due(partition, &group, is_pass, &mut privacies).await {
                Ok(false) => {}
                Ok(true) => {
                    cleaned.rewritten += group.len() as u64;
                    let from = Instant::now() + LISTING_TIME_MAX;
                    replaced.0.extend(group.into_iter().map(|file| (from, file)));
                }
                Err(error) => failure = Some(error),
            }
            self.delete_replaced(replaced, false).await?;
        }
        if let Some(error) = failure {
            return Err(error);
        }
        if is_pass {
            self.journal()?.note_cleaned(partition, now_ms).await?;
        }
        Ok(())
    }

    /// Deletes the replaced files whose time has come, or waits for all of them. What a crash leaves overlaps its
    /// successor, and is merged with it again.
    async fn delete_replaced(&self, replaced: &mut Replaced, waits: bool) -> Result<()> {
        while let Some((from, file)) = replaced.0.front()
            && (waits || *from <= Instant::now())
        {
            tokio::time::sleep_until(*from).await;
            self.delete(file).await?;
            replaced.0.pop_front();
        }
        Ok(())
    }

    /// Writes the successor of several files, or of one that a pass has to clean. Returns whether it did.
    async fn rewrite_if_due(
        &self,
        partition: Partition,
        files: &[File],
        is_pass: bool,
        privacies: &mut Privacies,
    ) -> Result<bool> {
        let key = self.key_for(files.iter().any(|file| file.label.key.is_some()));
        if let [file] = files
            && !(is_pass && (file.label.key != key || self.has_erased_data(file, privacies).await?))
        {
            return Ok(false);
        }
        let Some(label) = Label::of_merge(files, self.next_file_id(), key) else { return Ok(false) };
        let mut entries = Scan::open(self, files.to_vec(), Bounds::all()).await?;
        let mut writer = Writer::new(self, &self.folder(partition), label)?;
        let copy = async {
            while let Some(entry) = entries.next().await? {
                if let Some(entry) = privacies.of(self, &entry.key).await?.apply(entry)? {
                    writer.push(entry).await?;
                }
            }
            Ok(())
        };
        if let Err(error) = copy.await {
            writer.abort().await;
            return Err(error);
        }
        writer.finish().await?;
        Ok(true)
    }

    /// Whether a file has something that the privacy of its workspace would change. It reads only the workspaces with rules.
    async fn has_erased_data(&self, file: &File, privacies: &mut Privacies) -> Result<bool> {
        let mut entries = Scan::open(self, vec![file.clone()], Bounds::all()).await?;
        while let Some(entry) = entries.next().await? {
            let privacy = privacies.of(self, &entry.key).await?;
            if !privacy.covers(file.label.oldest_ms) {
                entries.seek(&Key::workspace(&WorkspaceId::trusted(workspace_of(&entry.key))).range().end);
            } else if privacy.apply(entry.clone())? != Some(entry) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
