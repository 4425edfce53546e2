//! The two sources, and how a question for rows is put to them.

use std::time::Duration;

use async_trait::async_trait;
use recadero_core::ids::WorkspaceId;
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::settings::policy::Policy;
use recadero_core::store::archive::Archive;
use recadero_core::store::{Result, Store, StoreError};
use tokio::sync::OnceCell;
use tokio::time::timeout;

use crate::merge::{BySource, merge};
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
}

/// A question to which each source answers with a list of rows, and whose whole answer is their union.
pub(crate) trait Question: Sync {
    type Row: Send + Sync;
    type Cursor: Copy + Send + Sync;

    /// The source that is cheaper for this question.
    const ASKED_FIRST: Kind;

    /// Makes one list of the rows of both sources.
    fn unite(rows: BySource<Vec<Self::Row>>) -> Vec<Self::Row>;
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
        Self { parts, workspace, extent: OnceCell::new() }
    }

    /// Asks one source, and then the other unless the first covers the question alone. A failure of the store is an error.
    /// One of the archive is a part of the answer.
    pub(crate) async fn ask<Q: Question>(&self, question: &Q) -> Result<AnswerTo<Q>>
    where
        for<'s> Stored<'s>: Source<Q>,
        for<'s> Archived<'s>: Source<Q>,
    {
        let nothing = Answer::default();
        let store = Stored(self);
        let Some(archive) = self.parts.archive else { return store.read(question, &nothing).await };
        let archive = Archived(self, archive);
        // The archive reports its own failures to the operator.
        let unreadable = |error| Answer::new(Vec::new(), Missing::after_failure(error));
        let answers = match Q::ASKED_FIRST {
            Kind::Store => {
                let stored = store.read(question, &nothing).await?;
                if stored.covers_alone {
                    return Ok(stored);
                }
                let archived = archive.read(question, &stored).await.unwrap_or_else(unreadable);
                BySource { stored, archived }
            }
            Kind::Archive => {
                let archived = archive.read(question, &nothing).await.unwrap_or_else(unreadable);
                if archived.covers_alone {
                    return Ok(archived);
                }
                let stored = store.read(question, &archived).await?;
                BySource { stored, archived }
            }
        };
        Ok(merge(answers, Q::unite))
    }
}

/// Lets a read of the archive fail if it takes longer than `time_max`. The archive also has a limit of its own.
pub(crate) async fn within<T>(time_max: Option<Duration>, read: impl Future<Output = Result<T>>) -> Result<T> {
    let Some(time_max) = time_max else { return read.await };
    match timeout(time_max, read).await {
        Ok(result) => result,
        Err(_) => Err(StoreError::Unavailable("the archive is too slow".to_owned())),
    }
}
