//! What became of an endpoint's events, by their sequence numbers.

use std::collections::BTreeSet;

use async_trait::async_trait;
use recadero_core::store;
use recadero_core::store::event_state::per_number;
use recadero_core::store::history::{History, PastEvent};
use recadero_core::store::records::Endpoint;

use crate::extent::start_of_log_ms;
use crate::merge::BySource;
use crate::reader::{Archived, Kind, Question, Source, Stored};
use crate::{Answer, Cause, Error, Missing, Reader};

impl Reader<'_> {
    /// Returns the events with the `limit` numbers above `after`, of any age.
    pub async fn sequence(&self, endpoint: &Endpoint, after: u64, limit: usize) -> Result<Answer<PastEvent>, Error> {
        let mut page = self.ask(&Sequence { endpoint, after, limit }).await?;
        let last_seq = page.rows.last().map_or(after, |last| last.seq);
        if page.missing.has(Cause::Gap) && last_seq - after == page.rows.len() as u64 {
            // A gap may have had the next number, unless the store still has this one and says that it is the highest.
            let last = self.parts.store.history(self.workspace, &endpoint.id, last_seq.saturating_sub(1), 1).await?;
            if last.next.is_none() && last.events.iter().any(|event| event.seq == last_seq) {
                page.missing.remove(Cause::Gap);
            }
        }
        page.unless_empty_by_failure()
    }
}

struct Sequence<'q> {
    endpoint: &'q Endpoint,
    after: u64,
    limit: usize,
}

impl Question for Sequence<'_> {
    type Row = PastEvent;
    type Cursor = u64;
    const ASKED_FIRST: Kind = Kind::Store;

    /// The later record of a number counts, and the store's is never earlier than the archive's.
    fn unite(rows: BySource<Vec<PastEvent>>) -> Vec<PastEvent> {
        per_number(rows.archived.into_iter().chain(rows.stored).collect())
    }
}

#[async_trait]
impl<'q> Source<Sequence<'q>> for Stored<'_> {
    async fn read(&self, question: &Sequence<'q>, _: &Answer<PastEvent>) -> store::Result<Answer<PastEvent>> {
        let Sequence { endpoint, after, limit } = *question;
        let History { events, next } = self.0.parts.store.history(self.0.workspace, &endpoint.id, after, limit).await?;
        let mut page = Answer { covers_alone: events.len() >= limit, rows: events, next, ..Answer::default() };
        // A number that is absent can be of any time, because lanes end their events in any order.
        page.missing.add_if(!page.covers_alone, Cause::NotKept);
        Ok(page)
    }
}

#[async_trait]
impl<'q> Source<Sequence<'q>> for Archived<'_> {
    async fn read(&self, question: &Sequence<'q>, known: &Answer<PastEvent>) -> store::Result<Answer<PastEvent>> {
        let Sequence { endpoint, after, limit } = *question;
        let spilled = self.1.spilled(self.0.workspace, endpoint, after, limit + 1).await?;
        let ended = self.1.history(self.0.workspace, &endpoint.id, after, limit + 1).await?;
        let events = per_number([spilled.events, ended.events].concat());
        let lacks = [spilled.lacks, ended.lacks].concat();
        let last_seq = events.last().map_or(0, |last| last.seq);
        let History { events, next } = History::part(events, after, limit, last_seq);
        let next = next.into_iter().chain(known.next).min();
        let numbers: BTreeSet<_> = events.iter().chain(&known.rows).map(|event| event.seq).collect();
        let mut page = Answer { next, ..Answer::new(events, Missing::of_archive(&lacks)) };
        // If the page is short and no damage explains that, its other numbers may have expired or be in a gap.
        if numbers.len() < limit && lacks.is_empty() {
            let created_ms = start_of_log_ms(endpoint);
            page.missing = self.expired_since(created_ms).await?;
            match self.1.gaps(self.0.workspace, page.missing.end_ms().max(created_ms)..u64::MAX).await {
                Ok(gaps) => page.missing.add_gaps(gaps, Cause::Gap),
                // The rows that were read are still good.
                Err(error) => page.missing = Missing::after_failure(error),
            }
        }
        Ok(page)
    }
}
