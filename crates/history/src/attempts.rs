//! A page of an endpoint's attempts, newest first.

use std::cmp::Reverse;

use async_trait::async_trait;
use recadero_core::ids::EventId;
use recadero_core::store;
use recadero_core::store::archive::AttemptQuery;
use recadero_core::store::records::{Attempt, Endpoint};

use crate::extent::start_of_log_ms;
use crate::reader::{Archived, Kind, Question, Source, Stored};
use crate::{Answer, Cause, Error, Filter, Reader};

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
        let mut page = self.ask(&Attempts { endpoint, filter, before, limit }).await?.unless_empty_by_failure()?;
        page.rows.retain(|row| Some(row.number) >= page.next);
        page.has_stopped_early = page.next.is_some() && page.rows.len() < limit;
        if let Some(next) = page.rows.get(limit).map(|row| row.number) {
            // The next page begins below a number, so rows that share one stay together.
            let lowest = if page.rows[0].number > next { next + 1 } else { next };
            page.rows.retain(|row| row.number >= lowest);
            page.next = page.rows.last().map(|row| row.number);
        } else if page.missing.require_finished().is_err() {
            page.next = page.rows.last().map(|row| row.number).filter(|number| *number > 1);
        }
        Ok(page)
    }
}

pub(crate) struct Attempts<'q> {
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
    const ORDER: [Kind; 2] = [Kind::Store, Kind::Archive];

    /// The archive has the whole row where the store has kept a summary. A number can repeat after lost writes.
    fn unite(mut rows: Vec<Attempt>) -> Vec<Attempt> {
        rows.reverse();
        rows.sort_by_key(|attempt| (Reverse((attempt.number, attempt.at_ms)), attempt.row.is_summary()));
        rows.dedup_by_key(|attempt| (attempt.number, attempt.at_ms));
        rows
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
        let mut found = self.1.attempts(self.0.workspace, &endpoint.id, &query).await?;
        found.gaps.retain(|gap| gap.until_ms >= start_of_log_ms(endpoint));
        if !found.gaps.is_empty() {
            // Consecutive numbers show that a gap has cost this page no row, unless it may have had the newest ones.
            let rows = Attempts::unite([&found.rows[..], &known.rows].concat());
            let has_newest = filter.matches_all() && (before.is_some() || !known.rows.is_empty());
            if question.is_unbroken(&rows) {
                found.gaps.retain(|gap| !has_newest && gap.until_ms >= rows[0].at_ms);
            }
        }
        let mut missing = self.expired_since(query.period.start).await?;
        missing.add_gaps(found.gaps, Cause::Gap);
        missing.add_if(found.is_incomplete, Cause::Unreadable);
        Ok(Answer { next: found.examined_until, ..Answer::new(found.rows, missing) })
    }
}
