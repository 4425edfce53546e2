//! A page of an endpoint's attempts, newest first.

use std::cmp::Reverse;

use async_trait::async_trait;
use recadero_core::ids::EventId;
use recadero_core::store;
use recadero_core::store::archive::{AttemptQuery, Lack};
use recadero_core::store::records::{Attempt, Endpoint};

use crate::extent::start_of_log_ms;
use crate::merge::BySource;
use crate::reader::{Archived, Kind, Question, Source, Stored};
use crate::{Answer, Cause, Error, Filter, Missing, Reader};

impl Reader<'_> {
    /// Returns at most `limit` matching rows with numbers below `before`, of any age. It examines a bounded number, so it
    /// can return fewer although more follow.
    pub async fn attempts(
        &self,
        endpoint: &Endpoint,
        filter: &Filter<'_>,
        before: Option<u64>,
        limit: usize,
    ) -> Result<Answer<Attempt>, Error> {
        let found = self.ask(&Attempts { endpoint, filter, before, limit }).await?.unless_empty_by_failure()?;
        Ok(cut_to_page(found, limit))
    }
}

/// Makes one list of attempts, newest first. A number can repeat after lost writes, so an attempt is known by its number and its
/// time. Of two rows for one attempt, the store's counts, unless it is only a summary.
pub(crate) fn unite(rows: BySource<Vec<Attempt>>) -> Vec<Attempt> {
    let BySource { stored, archived } = rows;
    // The sort is stable, so the row that was recorded last stays in front of its duplicates.
    let mut rows: Vec<_> = stored.into_iter().rev().chain(archived.into_iter().rev()).collect();
    rows.sort_by_key(|attempt| (Reverse((attempt.number, attempt.at_ms)), attempt.row.is_summary()));
    rows.dedup_by_key(|attempt| (attempt.number, attempt.at_ms));
    rows
}

/// Leaves the rows of one page, and says where the next one begins.
pub(crate) fn cut_to_page(mut page: Answer<Attempt>, limit: usize) -> Answer<Attempt> {
    if let Some(examined_until) = page.next {
        // The store's rows below this number belong to a later page, because the archive may have others between them.
        page.rows.retain(|row| row.number >= examined_until);
        page.has_stopped_early = page.rows.len() < limit;
    }
    if let Some(next) = page.rows.get(limit).map(|row| row.number) {
        // The next page begins below a number, so rows that share one stay together.
        let lowest = if page.rows[0].number > next { next + 1 } else { next };
        page.rows.retain(|row| row.number >= lowest);
        page.next = page.rows.last().map(|row| row.number);
    } else if page.missing.require_finished().is_err() {
        // The archive may have older rows when it answers again.
        page.next = page.rows.last().map(|row| row.number).filter(|number| *number > 1);
    }
    page
}

struct Attempts<'q> {
    endpoint: &'q Endpoint,
    filter: &'q Filter<'q>,
    before: Option<u64>,
    limit: usize,
}

impl Attempts<'_> {
    /// Whether these rows fill the page or reach the first row, and their numbers are consecutive.
    fn is_unbroken(&self, rows: &[Attempt]) -> bool {
        let rows = &rows[..rows.len().min(self.limit + 1)];
        let (Some(first), Some(last)) = (rows.first(), rows.last()) else { return false };
        self.before.is_none_or(|before| before == first.number + 1)
            && first.number - last.number + 1 == rows.len() as u64
            && (rows.len() > self.limit || last.number == 1)
    }
}

impl Question for Attempts<'_> {
    type Row = Attempt;
    type Cursor = u64;
    const ASKED_FIRST: Kind = Kind::Store;

    fn unite(rows: BySource<Vec<Attempt>>) -> Vec<Attempt> {
        unite(rows)
    }
}

#[async_trait]
impl<'q> Source<Attempts<'q>> for Stored<'_> {
    async fn read(&self, question: &Attempts<'q>, _: &Answer<Attempt>) -> store::Result<Answer<Attempt>> {
        let Attempts { endpoint, filter, before, limit } = *question;
        let log = self.0.recent_attempts(&endpoint.id, filter, before, limit + 1).await?;
        let is_whole = question.is_unbroken(&log.rows) && log.rows.iter().all(|attempt| !attempt.row.is_summary());
        if filter.matches_all() && is_whole && self.writes_lost_ms().await.is_none() {
            return Ok(Answer { rows: log.rows, covers_alone: true, ..Answer::default() });
        }
        let mut missing = self.with_lost_writes(&log.missing).await;
        // A log that has expired as a whole shows no break.
        missing.add_if(log.next.is_none(), Cause::NotKept);
        Ok(Answer::new(log.rows, missing))
    }
}

#[async_trait]
impl<'q> Source<Attempts<'q>> for Archived<'_> {
    async fn read(&self, question: &Attempts<'q>, known: &Answer<Attempt>) -> store::Result<Answer<Attempt>> {
        let Attempts { endpoint, filter, before, limit } = *question;
        let query = AttemptQuery {
            before,
            period: filter.since_ms.unwrap_or(0)..filter.until_ms.unwrap_or(u64::MAX),
            event: filter.event_id.and_then(EventId::parse),
            index: filter.index(),
            matches: &|attempt| filter.matches(attempt),
            limit: limit + 1,
        };
        let found = self.1.attempts(self.0.workspace, &endpoint.id, &query).await?;
        let mut lacks = found.lacks;
        remove_gaps_before(&mut lacks, start_of_log_ms(endpoint));
        if lacks.iter().any(|lack| lack.gap().is_some()) {
            // Consecutive numbers show that a gap has cost this page no row, unless it may have had the newest ones.
            let rows = unite(BySource { stored: known.rows.clone(), archived: found.rows.clone() });
            if question.is_unbroken(&rows) {
                let has_newest = filter.matches_all() && (before.is_some() || !known.rows.is_empty());
                if has_newest {
                    lacks.retain(|lack| lack.gap().is_none());
                } else {
                    remove_gaps_before(&mut lacks, rows[0].at_ms);
                }
            }
        }
        lacks.push(Lack::Expired(query.period.start..self.extent().await?.since_ms));
        Ok(Answer { next: found.examined_until, ..Answer::new(found.rows, Missing::of_archive(&lacks)) })
    }
}

fn remove_gaps_before(lacks: &mut Vec<Lack>, at_ms: u64) {
    lacks.retain(|lack| lack.gap().is_none_or(|gap| gap.until_ms >= at_ms));
}
