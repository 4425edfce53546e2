//! The sources, their interface, and the merge of their answers.

use std::time::Duration;

use async_trait::async_trait;
use recadero_core::ids::WorkspaceId;
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::settings::policy::Policy;
use recadero_core::store::archive::Archive;
use recadero_core::store::{Result, Store, StoreError};
use tokio::sync::OnceCell;
use tokio::time::timeout;

use crate::{Answer, Extent, Missing};

/// What a reader is made of.
pub struct Parts<'a> {
    pub store: &'a dyn Store,
    pub archive: Option<&'a dyn Archive>,
    pub policy: &'a Policy,
    pub telemetry: &'a Telemetry,
    pub now_ms: u64,
    /// The time that the caller has left for reading logs, and for searching backlogs.
    pub read_time_left: fn() -> Duration,
    pub scan_time_left: fn() -> Duration,
    /// Tells the caller that the search of a backlog begins, and returns the time for it.
    pub begin_scan: fn() -> Duration,
}

/// Reads the history of one workspace, for one request.
pub struct Reader<'a> {
    pub(crate) parts: Parts<'a>,
    pub(crate) workspace: &'a WorkspaceId,
    pub(crate) extent: OnceCell<Extent>,
    /// After this time, the archive counts as unreadable. It also has a limit of its own.
    pub(crate) archive_time_max: Duration,
}

pub(crate) trait Question: Sync {
    type Row: Send + Sync;
    type Cursor: Copy + Send + Sync;
    const ORDER: [Kind; 2];

    /// Makes one list of the rows of both sources. Those of the source that was asked last come first.
    fn unite(rows: Vec<Self::Row>) -> Vec<Self::Row> {
        rows
    }
}

pub(crate) type AnswerTo<Q> = Answer<<Q as Question>::Row, <Q as Question>::Cursor>;

#[async_trait]
pub(crate) trait Source<Q: Question> {
    /// Returns what this source has and lacks. With the answer that is `known` so far, it can avoid needless reads.
    async fn read(&self, question: &Q, known: &AnswerTo<Q>) -> Result<AnswerTo<Q>>;
}

pub(crate) enum Kind {
    Store,
    Archive,
}

pub(crate) struct Stored<'a>(pub &'a Reader<'a>);
pub(crate) struct Archived<'a>(pub &'a Reader<'a>, pub &'a dyn Archive);

impl<'a> Reader<'a> {
    pub fn new(parts: Parts<'a>, workspace: &'a WorkspaceId) -> Self {
        Self { parts, workspace, extent: OnceCell::new(), archive_time_max: Duration::MAX }
    }

    /// Asks the sources in the question's order, and merges their answers.
    pub(crate) async fn ask<Q: Question>(&self, question: &Q) -> Result<AnswerTo<Q>>
    where
        for<'s> Stored<'s>: Source<Q>,
        for<'s> Archived<'s>: Source<Q>,
    {
        let mut known = Answer::default();
        let mut is_first = true;
        for kind in Q::ORDER {
            let answer = match (kind, self.parts.archive) {
                (Kind::Store, _) => Stored(self).read(question, &known).await?,
                (Kind::Archive, None) => continue,
                (Kind::Archive, Some(archive)) => {
                    // The archive reports its own failures to the operator.
                    timeout(self.archive_time_max, Archived(self, archive).read(question, &known))
                        .await
                        .unwrap_or_else(|_| Err(StoreError::Unavailable("the archive is too slow".to_owned())))
                        .unwrap_or_else(|error| Answer::new(Vec::new(), Missing::after_failure(error)))
                }
            };
            known = if is_first { answer } else { merge::<Q>(known, answer) };
            is_first = false;
            if known.covers_alone {
                break;
            }
        }
        Ok(known)
    }
}

fn merge<Q: Question>(first: AnswerTo<Q>, mut second: AnswerTo<Q>) -> AnswerTo<Q> {
    second.rows.extend(first.rows);
    let next = second.next.or(first.next);
    Answer { next, ..Answer::new(Q::unite(second.rows), first.missing.in_both(second.missing)) }
}
