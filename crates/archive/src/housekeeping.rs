//! Merges files, removes erased data from them, and deletes them after the retention.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use recadero_core::ids::{Partition, WorkspaceId};
use recadero_core::observe::telemetry::ArchiveWork;
use tokio::time::Instant;

use crate::coverage::has_unlinked_notes;
use crate::due::is_pass_due;
use crate::entries::{Key, Kind, workspace_of};
use crate::error::{Error, Result};
use crate::files::{File, Label, overlapping, plan_merges};
use crate::notes::FileWriter;
use crate::storage::LISTING_TIME_MAX;
use crate::table::{Bounds, Run, Scan};
use crate::view::Privacies;
use crate::{Archive, Owner};

/// The pause before the first round, in which the deliverers find out who owns what, and between the others.
const FIRST_PAUSE: Duration = Duration::from_secs(30);
const ROUND_PAUSE: Duration = Duration::from_secs(10 * 60);

/// A round begins no pass after this time, so that passes which are due together do not hold up the merges.
const PASSES_BEGIN_WITHIN: Duration = Duration::from_secs(5 * 60);

/// Whether the files of a partition are cleaned, besides those that are merged.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Pass {
    Later,
    IfDue,
    /// For a command. It may lack the service's retention, so nothing expires.
    Forced,
}

/// What a cleaning has done so far.
#[derive(Clone, Copy, Default, Debug)]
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
        let mut partitions: Vec<_> = self.partitions().collect();
        loop {
            let began_at = Instant::now();
            let mut replaced = Replaced::default();
            // Each partition is at times the first, even if the merges alone take long.
            partitions.rotate_left(1);
            for &partition in &partitions {
                let pass = if began_at.elapsed() < PASSES_BEGIN_WITHIN { Pass::IfDue } else { Pass::Later };
                if owner.owns(partition)
                    && self.journal().is_ok()
                    && let Err(error) = self.tidy(partition, pass, &mut replaced, &mut Cleaned::default()).await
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
    /// run meanwhile. `report` gets the progress. A damaged file stays as it is, and is the error at the end.
    pub async fn clean(&self, report: &(dyn Fn(&Cleaned) + Sync)) -> Result<Cleaned> {
        self.require_identity().await?;
        let mut cleaned = Cleaned::default();
        let mut replaced = Replaced::default();
        let mut failure = None;
        for partition in self.partitions() {
            if let Err(error) = self.tidy(partition, Pass::Forced, &mut replaced, &mut cleaned).await {
                failure.get_or_insert(error);
            }
            cleaned.partitions += 1;
            report(&cleaned);
        }
        self.delete_replaced(&mut replaced, true).await?;
        failure.or_else(|| self.damaged.any_error()).map_or(Ok(cleaned), Err)
    }

    /// Lists all files.
    pub async fn inventory(&self) -> Result<Inventory> {
        self.require_identity().await?;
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

    /// Merges the files of a partition that are due. A pass also cleans the others. A file that fails
    /// does not keep it from the rest.
    async fn tidy(
        &self,
        partition: Partition,
        pass: Pass,
        replaced: &mut Replaced,
        cleaned: &mut Cleaned,
    ) -> Result<()> {
        self.check_identity().await?;
        let status = self.status(partition).await?;
        let now_ms = self.now_ms(&status);
        let listing = self.list_anew(&status).await?;
        let missing_end = self.coverage(&status, &listing)?.missing_end;
        let mut files = listing.files.to_vec();
        let is_pass = match pass {
            Pass::Later => false,
            // Once the erased data has left the files, the loss of an erasure shows nothing.
            Pass::IfDue if has_unlinked_notes(&files, &(status.cleaned_ms..now_ms)) => true,
            Pass::IfDue => is_pass_due(partition, self.parts.partitions, status.cleaned_ms, now_ms),
            Pass::Forced => true,
        };
        cleaned.files += files.len() as u64;
        let retained_since_ms = if pass == Pass::Forced { 0 } else { self.retained_since_ms(&status) };
        let expired: Vec<_> = files.extract_if(.., |file| file.label.newest_ms < retained_since_ms).collect();
        if let Some(newest_ms) = expired.iter().map(|file| file.label.newest_ms).max() {
            self.journal()?.note_expired(partition, newest_ms.max(status.expired_ms)).await?;
        }
        // An erasure is in a file that is at least as new as those that it covers, so they go first.
        for file in &expired {
            self.delete(file).await?;
        }
        self.delete_abandoned(partition).await?;
        files.retain(|file| !file.is_stand_in() && self.damaged.error_of(&file.path).is_none());
        if overlapping(&files).len() < files.len() {
            // If the last merge could not delete its files, each further one would only add a copy.
            self.try_deleting(partition).await?;
        }
        let mut groups = plan_merges(&files, now_ms);
        groups.retain(|group| is_pass || group.len() > 1);
        let mut privacies =
            Privacies::since(groups.iter().flatten().map(|file| file.label.oldest_ms).min().unwrap_or(0));
        let mut failure = None;
        for mut group in groups {
            match self.rewrite_intact(partition, &mut group, is_pass, &mut privacies).await {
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
            if let Some(hole) = missing_end {
                // This may be an outdated copy, and then the archive itself still needs its pass.
                return Err(self.error_of_hole(&status, &hole));
            }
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

    /// Like [`Self::rewrite_if_due`], but takes the files that turn out to be damaged out of the group.
    async fn rewrite_intact(
        &self,
        partition: Partition,
        files: &mut Vec<File>,
        is_pass: bool,
        privacies: &mut Privacies,
    ) -> Result<bool> {
        loop {
            match self.rewrite_if_due(partition, files, is_pass, privacies).await {
                Err(Error::Unreadable { file, .. }) if files.iter().any(|it| it.path.as_ref() == file) => {
                    files.retain(|it| it.path.as_ref() != file);
                }
                result => return result,
            }
        }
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
        let Some(mut label) = Label::of_merge(files, self.next_file_id(), key) else { return Ok(false) };
        let holes: Run = self.spans(files).await?.hole_entries(&label).into();
        label.has_holes = !holes.is_empty();
        let mut entries =
            Scan::open(self, files.to_vec(), Bounds::all(), None).await?.with_runs(std::slice::from_ref(&holes));
        let mut writer = FileWriter::new(self, partition, label)?;
        let copy = async {
            while let Some(entry) = entries.next().await? {
                if Kind::of(&entry.key) == Kind::Hole && holes.iter().all(|hole| hole.key != entry.key) {
                    // Another of the files has filled or widened it.
                    continue;
                }
                // What is only hidden stays: the damaged file may be restored.
                let (privacy, _) = privacies.of(self, &entry.key).await?;
                if let Some(entry) = privacy.apply(entry)? {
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
        let mut entries = Scan::open(self, vec![file.clone()], Bounds::all(), None).await?;
        while let Some(entry) = entries.next().await? {
            let (privacy, _) = privacies.of(self, &entry.key).await?;
            if !privacy.covers(file.label.oldest_ms) {
                entries.seek(&Key::workspace(&WorkspaceId::trusted(workspace_of(&entry.key))).range().end);
            } else if privacy.apply(entry.clone())? != Some(entry) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
