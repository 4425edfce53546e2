//! Reads the store's lists of an endpoint. They are bounded, so every loop ends.

use recadero_core::ids::EndpointId;
use recadero_core::store::records::Attempt;
use recadero_core::store::replays::{ResendableEvent, StoredCopy};
use recadero_core::store::{PAGE_ROWS_MAX, Result};

use crate::{Answer, Cause, DroppedFilter, Filter, Missing, Reader};

impl Reader<'_> {
    /// Returns at most `limit` matching rows of the store's log, newest first, with numbers below `before`.
    pub async fn recent_attempts(
        &self,
        endpoint: &EndpointId,
        filter: &Filter<'_>,
        before: Option<u64>,
        limit: usize,
    ) -> Result<Answer<Attempt>> {
        let step = if filter.matches_all() { limit.min(PAGE_ROWS_MAX) } else { PAGE_ROWS_MAX };
        self.read_log(endpoint, before, limit, step, &|attempt| filter.matches(attempt)).await
    }

    /// Returns at most `limit` matching events of the dropped list, with a number above `after`, oldest event first.
    pub async fn dropped(
        &self,
        endpoint: &EndpointId,
        filter: &DroppedFilter<'_>,
        mut after: u64,
        limit: usize,
    ) -> Result<Vec<ResendableEvent>> {
        let mut found = Vec::new();
        let mut has_more = true;
        while has_more && found.len() < limit {
            let copies = self.parts.store.stored_copies(self.workspace, endpoint, after, PAGE_ROWS_MAX).await?;
            has_more = copies.len() == PAGE_ROWS_MAX;
            after = copies.last().map_or(after, |last| last.event.seq);
            found.extend(copies.into_iter().map(|copy| copy.event).filter(|event| filter.matches(event)));
        }
        found.truncate(limit);
        Ok(found)
    }

    /// Returns all rows of the store's log below a number, without the responses, which are most of its size.
    pub async fn log_without_responses(&self, endpoint: &EndpointId, before: Option<u64>) -> Result<Answer<Attempt>> {
        let shorten = |attempt: &mut Attempt| {
            (attempt.row.excerpt, attempt.row.response_headers) = Default::default();
            true
        };
        self.read_log(endpoint, before, usize::MAX, PAGE_ROWS_MAX, &shorten).await
    }

    /// Reads the whole log, which has no index, and keeps the wanted rows.
    pub(crate) async fn whole_log(&self, endpoint: &EndpointId, is_wanted: Wanted<'_>) -> Result<Answer<Attempt>> {
        self.read_log(endpoint, None, usize::MAX, PAGE_ROWS_MAX, is_wanted).await
    }

    /// Everything before the first break in the rows' numbers is missing. `next` is the lowest number above that break.
    async fn read_log(
        &self,
        endpoint: &EndpointId,
        mut before: Option<u64>,
        limit: usize,
        step: usize,
        is_wanted: Wanted<'_>,
    ) -> Result<Answer<Attempt>> {
        let mut log = Answer { next: before, ..Answer::default() };
        let mut older = 0..self.parts.now_ms + 1;
        let mut has_more = true;
        while has_more && log.rows.len() < limit {
            let rows = self.parts.store.attempts(self.workspace, endpoint, before, step).await?;
            has_more = rows.len() == step;
            for mut attempt in rows {
                before = Some(attempt.number);
                if log.next.is_none_or(|number| number == attempt.number + 1) {
                    log.next = before;
                    older.end = attempt.at_ms + 1;
                }
                if is_wanted(&mut attempt) {
                    log.rows.push(attempt);
                }
                if log.rows.len() == limit {
                    break;
                }
            }
        }
        if log.next > Some(1) {
            log.missing = Missing::of(older, Cause::NotKept);
        }
        Ok(log)
    }

    /// Returns the dropped events and the kept payloads of an endpoint, in the order of their numbers.
    pub async fn stored_copies(&self, endpoint: &EndpointId) -> Result<Vec<StoredCopy>> {
        let mut copies: Vec<StoredCopy> = Vec::new();
        let mut has_more = true;
        while has_more {
            let after = copies.last().map_or(0, |last| last.event.seq);
            let page = self.parts.store.stored_copies(self.workspace, endpoint, after, PAGE_ROWS_MAX).await?;
            has_more = page.len() == PAGE_ROWS_MAX;
            copies.extend(page);
        }
        Ok(copies)
    }
}

/// Says whether a row is kept, and can shorten it.
type Wanted<'a> = &'a (dyn Fn(&mut Attempt) -> bool + Sync);
