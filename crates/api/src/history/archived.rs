//! Joins what the store has of an endpoint's history with what the archive has. Callers do not learn which had a row.
//!
//! While the archive cannot be read, an answer has what the store has and is marked as incomplete. One that would be empty
//! is an error instead, so that nobody takes it for the truth. A damaged file only makes answers incomplete.

use std::cmp::Reverse;
use std::time::Duration;

use recadero_core::clock::millis;
use recadero_core::ids::{EndpointId, EventId, Partition, WorkspaceId};
use recadero_core::store::archive::{Archive, AttemptQuery};
use recadero_core::store::event_state::per_number;
use recadero_core::store::history::{History, LogReach};
use recadero_core::store::journal::{Gap, JournalStatus};
use recadero_core::store::records::{Attempt, Endpoint};

use crate::history::attempts::Filter;
use crate::{Problem, Service};

/// How long the reach of a log waits for the storage. The rows that come with it may all be from the store.
const REACH_TIME_MAX: Duration = Duration::from_secs(1);

/// Some rows of an endpoint's log, newest first.
pub struct LogPart {
    pub rows: Vec<Attempt>,
    /// The argument `before` for the next part, if there may be one.
    pub next: Option<u64>,
    /// Whether rows may be missing, because the archive cannot be read.
    pub is_incomplete: bool,
    /// The latest gap of the archive that may have had rows of this part.
    pub gap: Option<Gap>,
    /// Whether the search has reached its bound before it had enough rows.
    pub has_stopped_early: bool,
}

/// The period that the archive has of a workspace, in Unix milliseconds.
#[derive(Clone, Copy)]
pub struct ArchiveReach {
    pub since_ms: u64,
    /// Later records still wait in the journal, where reads find them too.
    pub until_ms: u64,
    /// The latest gap within the period.
    pub gap: Option<Gap>,
}

impl Service {
    /// The archive, unless it is off or waits for the storage format.
    pub(crate) fn archive(&self) -> Option<&dyn Archive> {
        self.store.journal().and(self.archive.as_deref())
    }

    /// Whether history reaches beyond the store.
    pub fn has_archive(&self) -> bool {
        self.archive().is_some()
    }

    /// The state of the journal that has a workspace's records. `None` without an archive.
    pub(crate) async fn journal_status(&self, workspace: &WorkspaceId) -> Result<Option<JournalStatus>, Problem> {
        let (Some(archive), Some(journal)) = (self.archive(), self.store.journal()) else { return Ok(None) };
        let partition = Partition::of(workspace, archive.partition_count());
        Ok(journal.journal_status(&[partition]).await.pop().transpose()?)
    }

    /// Whether the archive can have rows that the store has lost without a gap in their numbers.
    pub(super) async fn was_set_back(&self, workspace: &WorkspaceId) -> Result<bool, Problem> {
        let retention_ms = millis(self.policy.archive.unwrap_or_default().retention);
        let status = self.journal_status(workspace).await?;
        Ok(status.is_some_and(|status| status.set_back_ms > status.now_ms.saturating_sub(retention_ms)))
    }

    /// Returns at most `limit` matching rows with numbers below `before`, of any age. It examines a bounded number, so it
    /// can return fewer although more follow.
    pub async fn log_part(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        filter: &Filter<'_>,
        before: Option<u64>,
        limit: usize,
    ) -> Result<LogPart, Problem> {
        let mut rows = self.attempts(workspace, endpoint, filter, before, limit + 1).await?;
        let mut examined_until = None;
        let mut is_incomplete = false;
        let mut gap = None;
        let mut has_stopped_early = false;
        if let Some(archive) = self.archive()
            && !(filter.matches_all() && is_whole(&rows, before, limit) && !self.was_set_back(workspace).await?)
        {
            let query = AttemptQuery {
                before,
                period: filter.since_ms.unwrap_or(0)..filter.until_ms.unwrap_or(u64::MAX),
                event: filter.event_id.and_then(EventId::parse),
                index: filter.index(),
                matches: &|attempt| filter.matches(attempt),
                limit: limit + 1,
            };
            match archive.attempts(workspace, endpoint, &query).await {
                Ok(archived) => {
                    examined_until = archived.examined_until;
                    is_incomplete = archived.is_incomplete;
                    let is_start_known = before.is_some() || !rows.is_empty();
                    rows = merge_attempts(rows, archived.rows);
                    rows.retain(|row| row.number >= examined_until.unwrap_or(0));
                    has_stopped_early = examined_until.is_some() && rows.len() < limit;
                    gap = archived.gap;
                    if let Some(Gap { until_ms, .. }) = gap
                        && is_unbroken(&rows[..rows.len().min(limit + 1)], before, limit)
                        && (is_start_known && filter.matches_all() || until_ms < rows[0].at_ms)
                    {
                        // The numbers show that the gap has cost this part no row.
                        gap = None;
                    }
                }
                Err(error) if rows.is_empty() => return Err(error.into()),
                Err(_) => {
                    is_incomplete = true;
                    examined_until = rows.last().map(|row| row.number).filter(|number| *number > 1);
                }
            }
        }
        if rows.len() > limit {
            // The next page begins below a number, so rows that share one stay together.
            let next = rows[limit].number;
            let lowest = if rows[0].number > next { next + 1 } else { next };
            rows.retain(|row| row.number >= lowest);
            examined_until = rows.last().map(|row| row.number);
        }
        Ok(LogPart { rows, next: examined_until, is_incomplete, gap, has_stopped_early })
    }

    /// Returns the events with the `limit` numbers above `after`, of any age, and whether some may be missing.
    pub(crate) async fn history_part(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        after: u64,
        limit: usize,
    ) -> Result<(History, bool), Problem> {
        let created_ms = start_of_log_ms(&self.endpoint(workspace, endpoint).await?);
        let mut history = self.store.history(workspace, endpoint, after, limit).await?;
        let Some(archive) = self.archive().filter(|_| history.events.len() < limit) else {
            return Ok((history, false));
        };
        let (archived, is_incomplete) = match archive.history(workspace, endpoint, after, limit + 1).await {
            Ok(archived) => archived,
            Err(error) if history.events.is_empty() => return Err(error.into()),
            Err(_) => return Ok((history, true)),
        };
        let last_seq = archived.last().map_or(0, |last| last.seq);
        let archived = History::part(archived, after, limit, last_seq);
        history.next = history.next.into_iter().chain(archived.next).min();
        history.events = per_number([archived.events, history.events].concat());

        // A number that neither has may be in a gap of any time: lanes end their events in any order.
        let numbers = after.saturating_add(1)..=u64::MAX;
        let unbroken = history.events.iter().zip(numbers).take_while(|(event, seq)| event.seq == *seq).count();
        let known_until = after.saturating_add(unbroken as u64);
        if is_incomplete || unbroken >= limit {
            return Ok((history, is_incomplete));
        }
        let kept_since_ms = self.archive_reach(workspace).await?.map_or(0, |reach| reach.since_ms).max(created_ms);
        if archive.gaps(workspace, kept_since_ms..u64::MAX).await.is_ok_and(|gaps| gaps.is_empty()) {
            return Ok((history, false));
        }
        // The gap may have had the next number, unless the store still has this one and says that it is the highest.
        let last = self.store.history(workspace, endpoint, known_until.saturating_sub(1), 1).await?;
        let is_highest = last.next.is_none() && last.events.iter().any(|event| event.seq == known_until);
        let is_incomplete = unbroken < history.events.len() || !is_highest;
        Ok((history, is_incomplete))
    }

    /// The period that the archive has of a workspace. `None` without an archive.
    pub async fn archive_reach(&self, workspace: &WorkspaceId) -> Result<Option<ArchiveReach>, Problem> {
        let Some(status) = self.journal_status(workspace).await? else { return Ok(None) };
        let kept_for = self.policy.archive.unwrap_or_default().retention;
        let kept_for = self.store.workspace(workspace).await?.unwrap_or_default().retention.log_age(kept_for);
        let started_ms = self.store.journal().and_then(|journal| journal.archive_since_ms()).unwrap_or(status.now_ms);
        let since_ms = started_ms.max(status.now_ms.saturating_sub(millis(kept_for))).max(status.expired_ms + 1);
        let gap = status.last_gap_for(workspace).filter(|gap| gap.until_ms >= since_ms);
        Ok(Some(ArchiveReach {
            since_ms,
            until_ms: status.archived_until_ms().max(since_ms),
            gap: gap.map(|gap| Gap { since_ms: gap.since_ms.max(since_ms), ..gap }),
        }))
    }

    /// Makes missing files the gap of a reach, unless it has a later one. Returns the time from which the reach is certain: if
    /// the storage does not answer, that holds only for the journal.
    async fn check_files(&self, workspace: &WorkspaceId, reach: &mut ArchiveReach) -> u64 {
        let Some(archive) = self.archive() else { return reach.until_ms };
        let Ok(Ok(hole)) = tokio::time::timeout(REACH_TIME_MAX, archive.last_hole(workspace)).await else {
            return reach.until_ms;
        };
        if let Some(hole) = hole
            && hole.until_ms >= reach.gap.map_or(reach.since_ms, |gap| gap.until_ms)
        {
            reach.gap = Some(Gap { since_ms: hole.since_ms.max(reach.since_ms), ..hole });
        }
        reach.since_ms
    }

    /// How far back an endpoint's log reaches, and the archive's part in that.
    pub async fn reach(
        &self,
        workspace: &WorkspaceId,
        endpoint: &Endpoint,
    ) -> Result<(LogReach, Option<ArchiveReach>), Problem> {
        let mut log = self.store.log_reach(workspace, &endpoint.id).await?;
        let Some(mut archive) = self.archive_reach(workspace).await? else { return Ok((log, None)) };
        let checked_since_ms = self.check_files(workspace, &mut archive).await;
        let created_ms = start_of_log_ms(endpoint);
        let is_young = created_ms + millis(self.policy.limits.log_age) > self.now_ms();
        if log == LogReach::default() && is_young && !self.was_set_back(workspace).await? {
            // It never had a row.
            return Ok((log, Some(archive)));
        }
        let since_ms = archive.since_ms.max(created_ms);
        log.oldest_ms = Some(log.oldest_ms.unwrap_or(u64::MAX).min(since_ms));
        let archived_ms = since_ms.max(checked_since_ms).max(archive.gap.map_or(0, |gap| gap.until_ms + 1));
        log.complete_since_ms = Some(log.complete_since_ms.unwrap_or(u64::MAX).min(archived_ms));
        Ok((log, Some(archive)))
    }
}

/// No row of an endpoint is older than this.
pub(crate) fn start_of_log_ms(endpoint: &Endpoint) -> u64 {
    if endpoint.config.has_restored_id { 0 } else { endpoint.config.created_ms }
}

/// Whether these rows of the store fill a page or reach the first row, with none missing or shortened.
fn is_whole(rows: &[Attempt], before: Option<u64>, limit: usize) -> bool {
    is_unbroken(rows, before, limit) && rows.iter().all(|attempt| !attempt.row.is_summary())
}

/// Whether these rows fill a page or reach the first row, and their numbers are consecutive.
fn is_unbroken(rows: &[Attempt], before: Option<u64>, limit: usize) -> bool {
    let (Some(first), Some(last)) = (rows.first(), rows.last()) else { return false };
    before.is_none_or(|before| before == first.number + 1)
        && first.number - last.number + 1 == rows.len() as u64
        && (rows.len() > limit || last.number == 1)
}

/// Each row once, newest first. The archive has the whole row where the store has kept a summary.
pub(crate) fn merge_attempts(mut rows: Vec<Attempt>, archived: Vec<Attempt>) -> Vec<Attempt> {
    rows.extend(archived);
    // A number can repeat after a setback.
    rows.sort_by_key(|attempt| (Reverse((attempt.number, attempt.at_ms)), attempt.row.is_summary()));
    rows.dedup_by_key(|attempt| (attempt.number, attempt.at_ms));
    rows
}
