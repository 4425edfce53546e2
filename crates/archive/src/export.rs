//! Reads everything of a period, for `recadero archive export`.

use std::io;
use std::ops::Range;

use bytes::Bytes;
use recadero_core::ids::{Partition, WorkspaceId};
use recadero_core::store::history::{EventState, PastEvent};
use recadero_core::store::journal::{Gap, JournalStatus};
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::Attempt;

use crate::Archive;
use crate::damage::SkippedPeriods;
use crate::entries::{Key, Kind, position_of, workspace_of};
use crate::error::{Error, Result};
use crate::files::{File, last_position, overlapping};
use crate::table::{Bounds, Entry, Scan};
use crate::view::Privacies;

/// How often the files of a partition are listed again, because merges have replaced some.
const LISTINGS_MAX: usize = 16;

/// What is exported.
#[derive(Clone, Debug)]
pub struct Selection {
    /// When it happened, in Unix milliseconds.
    pub period: Range<u64>,
    /// Only this workspace.
    pub workspace: Option<WorkspaceId>,
}

/// A record of the export, or its progress.
#[derive(Debug)]
#[allow(clippy::large_enum_variant, reason = "only one exists at a time")]
pub enum Exported<'a> {
    /// A routed event. Its body is empty if it is not kept.
    Event {
        workspace: &'a str,
        event: QueuedEvent,
    },
    Attempt {
        workspace: &'a str,
        endpoint: &'a str,
        attempt: Attempt,
    },
    Drop {
        workspace: &'a str,
        endpoint: &'a str,
        event: PastEvent,
    },
    Gap {
        partition: Partition,
        gap: Gap,
    },
    /// A partition is done. It lacks the records from this time on, if any wait in the store.
    PartitionDone {
        waiting_since_ms: Option<u64>,
    },
}

type Sink<'a> = dyn FnMut(Exported<'_>) -> io::Result<()> + Send + 'a;

/// What the export of a partition has written, so that it can continue in other files.
#[derive(Default)]
struct Progress {
    /// Everything up to this position.
    position: u64,
    /// Of the entries up to each of these positions, those up to the key.
    interrupted: Vec<(u64, Bytes)>,
    privacies: Privacies,
    skipped_periods: SkippedPeriods,
    /// Why records were left out, unless a file is damaged.
    loss: Option<Error>,
}

impl Progress {
    fn has_written(&self, key: &Bytes) -> bool {
        let position = position_of(key);
        position <= self.position
            || self.interrupted.iter().any(|(last, last_key)| position <= *last && key <= last_key)
    }
}

impl Archive {
    /// Passes each record once to `sink`, partition by partition and file by file. A damaged or missing file counts as a
    /// gap, and is the error at the end unless its loss is accepted.
    pub async fn export(&self, selection: &Selection, sink: &mut Sink<'_>) -> Result<()> {
        self.require_identity_or_empty_store().await?;
        let mut is_incomplete = false;
        let mut loss = None;
        let own = selection.workspace.as_ref().map(|workspace| Partition::of(workspace, self.parts.partitions));
        for partition in self.partitions().filter(|partition| own.is_none_or(|own| own == *partition)) {
            let status = self.status(partition).await?;
            let period = selection.period.start.max(self.retained_since_ms(&status))..selection.period.end;
            let keys = selection.workspace.as_ref().map_or(Bounds::all().keys, |it| Key::workspace(it).range());
            let bounds = Bounds { keys, period };
            let mut progress = Progress { privacies: Privacies::since(bounds.period.start), ..Progress::default() };
            let mut listings = 1;
            let gaps = loop {
                match self.export_partition(&status, selection, &bounds, &mut progress, sink).await {
                    Err(error) if error.is_outdated_listing() && listings < LISTINGS_MAX => listings += 1,
                    result => break result?,
                }
            };
            is_incomplete |= progress.skipped_periods.has_any();
            loss = loss.or(progress.loss);
            for gap in gaps.into_iter().chain(progress.skipped_periods.gaps()) {
                sink(Exported::Gap { partition, gap })?;
            }
            sink(Exported::PartitionDone { waiting_since_ms: status.oldest_ms })?;
        }
        match self.damaged.any_error() {
            Some(error) if is_incomplete => Err(error),
            _ => loss.map_or(Ok(()), Err),
        }
    }

    /// Returns the gaps.
    async fn export_partition(
        &self,
        status: &JournalStatus,
        selection: &Selection,
        bounds: &Bounds,
        progress: &mut Progress,
        sink: &mut Sink<'_>,
    ) -> Result<Vec<Gap>> {
        let listing = self.list_anew(status).await?;
        for group in overlapping(&listing.files) {
            let last = last_position(group);
            if last > progress.position {
                let mut last_key = Bytes::new();
                let result = self.export_files(group, bounds, progress, &mut last_key, sink).await;
                result.inspect_err(|_| progress.interrupted.push((last, last_key)))?;
                progress.position = last;
            }
        }
        let coverage = self.coverage(status, &listing)?;
        // A hole after the period matters if its erasures have hidden records.
        let has_hidden = progress.loss.is_some();
        for hole in &coverage.lost_records {
            // A store that never wrote these files does not know how far back they should reach.
            let may_have_expired = status.trims == 0
                && listing.files.iter().all(|file| hole.positions.end <= *file.label.positions.start());
            if !hole.is_accepted && !may_have_expired && (has_hidden || hole.period.touches(&bounds.period)) {
                progress.loss = Some(self.error_of_hole(status, hole));
            }
        }
        self.missing((status, &listing.files, &coverage), &bounds.period, selection.workspace.as_ref()).await
    }

    async fn export_files(
        &self,
        files: &[File],
        bounds: &Bounds,
        progress: &mut Progress,
        last_key: &mut Bytes,
        sink: &mut Sink<'_>,
    ) -> Result<()> {
        let mut entries = Scan::open(self, files.to_vec(), bounds.clone(), Some(&progress.skipped_periods)).await?;
        while let Some(entry) = entries.next().await? {
            let key = entry.key.clone();
            if matches!(Kind::of(&key), Kind::Event | Kind::Attempt | Kind::End) && !progress.has_written(&key) {
                let (privacy, hidden_until_ms) = progress.privacies.of(self, &key).await?;
                if entry.at_ms <= *hidden_until_ms {
                    progress.skipped_periods.add(bounds.period.start, *hidden_until_ms);
                    let workspace = workspace_of(&key).to_owned();
                    progress.loss = Some(Error::LostErasure { workspace, at_ms: *hidden_until_ms });
                } else if let Some(entry) = privacy.apply(entry)?
                    && let Some(record) = exported(&entry)?
                {
                    sink(record)?;
                }
            }
            *last_key = key;
        }
        Ok(())
    }
}

fn exported(entry: &Entry) -> Result<Option<Exported<'_>>> {
    let workspace = workspace_of(&entry.key);
    Ok(match Kind::of(&entry.key) {
        Kind::Event => Some(Exported::Event { workspace, event: entry.event()? }),
        Kind::Attempt => Some(Exported::Attempt { workspace, endpoint: entry.endpoint(), attempt: entry.attempt()? }),
        Kind::End => {
            let event = entry.end()?;
            matches!(event.state, EventState::Dropped(_)).then(|| Exported::Drop {
                workspace,
                endpoint: entry.endpoint(),
                event,
            })
        }
        _ => None,
    })
}
