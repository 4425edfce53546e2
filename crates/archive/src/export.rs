//! Reads everything of a period, for `recadero archive export`.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;

use bytes::Bytes;
use recadero_core::ids::{Partition, WorkspaceId};
use recadero_core::store::history::{EventState, PastEvent};
use recadero_core::store::journal::Gap;
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::Attempt;

use crate::Archive;
use crate::entries::{Key, Kind, position_of, workspace_of};
use crate::error::Result;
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
#[allow(missing_docs, reason = "the names say it")]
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
}

impl Progress {
    fn has_written(&self, key: &Bytes) -> bool {
        let position = position_of(key);
        position <= self.position
            || self.interrupted.iter().any(|(last, last_key)| position <= *last && key <= last_key)
    }
}

impl Archive {
    /// Passes each record once to `sink`, partition by partition and file by file.
    pub async fn export(&self, selection: &Selection, sink: &mut Sink<'_>) -> Result<()> {
        let own = selection.workspace.as_ref().map(|workspace| Partition::of(workspace, self.parts.partitions));
        for partition in self.partitions().filter(|partition| own.is_none_or(|own| own == *partition)) {
            let status = self.status(partition).await?;
            let period = selection.period.start.max(self.retained_since_ms(&status))..selection.period.end;
            let keys = selection.workspace.as_ref().map_or(Bounds::all().keys, |it| Key::workspace(it).range());
            let bounds = Bounds { keys, period };
            let mut progress = Progress::default();
            let mut listings = 1;
            let mut gaps = loop {
                match self.export_partition(partition, &bounds, &mut progress, sink).await {
                    Err(error) if error.is_outdated_listing() && listings < LISTINGS_MAX => listings += 1,
                    result => break result?,
                }
            };
            gaps.extend(status.last_gap.map(|gap| (gap.since_ms, gap)));
            for gap in gaps.into_values() {
                if gap.since_ms < bounds.period.end && gap.until_ms >= bounds.period.start {
                    sink(Exported::Gap { partition, gap })?;
                }
            }
            sink(Exported::PartitionDone { waiting_since_ms: status.oldest_ms })?;
        }
        Ok(())
    }

    /// Returns the gaps by their beginnings.
    async fn export_partition(
        &self,
        partition: Partition,
        bounds: &Bounds,
        progress: &mut Progress,
        sink: &mut Sink<'_>,
    ) -> Result<BTreeMap<u64, Gap>> {
        let files = self.list(partition).await?;
        for group in overlapping(&files) {
            let last = last_position(group);
            if last > progress.position {
                let mut last_key = Bytes::new();
                let result = self.export_files(group, bounds, progress, &mut last_key, sink).await;
                result.inspect_err(|_| progress.interrupted.push((last, last_key)))?;
                progress.position = last;
            }
        }
        let with_notes = files.into_iter().filter(|file| file.label.has_notes).collect();
        let mut entries = Scan::open(self, with_notes, Bounds::of(Key::gaps().range())).await?;
        let mut gaps = BTreeMap::new();
        while let Some(entry) = entries.next().await? {
            // A gap that has grown is stored again.
            gaps.insert(entry.number(), entry.gap()?);
        }
        Ok(gaps)
    }

    async fn export_files(
        &self,
        files: &[File],
        bounds: &Bounds,
        progress: &mut Progress,
        last_key: &mut Bytes,
        sink: &mut Sink<'_>,
    ) -> Result<()> {
        let mut entries = Scan::open(self, files.to_vec(), bounds.clone()).await?;
        while let Some(entry) = entries.next().await? {
            let key = entry.key.clone();
            if matches!(Kind::of(&key), Kind::Event | Kind::Attempt | Kind::End)
                && !progress.has_written(&key)
                && let Some(entry) = progress.privacies.of(self, &key).await?.apply(entry)?
                && let Some(record) = exported(&entry)?
            {
                sink(record)?;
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
