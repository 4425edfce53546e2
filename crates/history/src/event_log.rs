//! The log of a workspace's events. Only the archive can list them.
//!
//! The archive does not know the state of an event that was dropped before a gap, because a resend may be in the gap. The
//! store's records then decide, as they do for the event at its endpoint.

use std::collections::{BTreeMap, HashSet};
use std::time::Duration;

use futures_util::future::{try_join, try_join_all};
use futures_util::{StreamExt, stream};
use recadero_core::ids::{EndpointId, EventId};
use recadero_core::store::event_log::{Delivery, EventQuery, LogCursor, LoggedEvent};
use recadero_core::store::event_state::{Fact, Origin};
use recadero_core::store::history::EventState;
use recadero_core::store::journal::Gap;
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::replays::{COPY_IDS_MAX, StoredCopy};
use recadero_core::store::{PAGE_ROWS_MAX, Result};
use tokio::time::timeout;

use crate::answer::ALL_TIME;
use crate::search::CONCURRENT_READS;
use crate::{Answer, Cause, Missing, Reader, Records};

/// How long the store is asked about the states that the archive does not know. The others stay unknown.
const STATES_TIME_MAX: Duration = Duration::from_secs(2);

/// Events of a workspace, each with what became of it at its endpoints.
pub type Events = Answer<LoggedEvent, LogCursor>;

impl Reader<'_> {
    /// Returns a page of the log. It is empty without an archive.
    pub async fn events(&self, query: &EventQuery) -> Result<Events> {
        let Some(archive) = self.parts.archive else { return Ok(Events::default()) };
        let mut page = archive.logged_events(self.workspace, query).await?;
        self.add_states(&mut page.events).await;
        let mut missing = Missing::of_archive(&page.lacks);
        // A damaged file within the page's period is one of its gaps. A later one may have states of its events.
        let may_lack_states = missing.gaps().is_empty() && page.events.iter().any(|event| event.is_incomplete);
        missing.add_if(may_lack_states, Cause::Unreadable);
        let answer = Answer { next: page.next, ..Answer::new(page.events, missing) };
        Ok(Answer { has_stopped_early: page.has_stopped_early, has_caught_up: !page.has_more, ..answer })
    }

    /// Returns the latest event with an id that the log has, with its payload.
    pub async fn logged_event(&self, id: &EventId) -> Result<Option<LoggedEvent>> {
        let Some(archive) = self.parts.archive else { return Ok(None) };
        let mut event = archive.logged_event(self.workspace, id).await?;
        self.add_states(event.as_mut_slice()).await;
        Ok(event)
    }

    /// The gaps of the whole log.
    pub async fn gaps(&self) -> Result<Vec<Gap>> {
        let Some(archive) = self.parts.archive else { return Ok(Vec::new()) };
        archive.gaps(self.workspace, ALL_TIME).await
    }

    async fn add_states(&self, events: &mut [LoggedEvent]) {
        let mut unknown: BTreeMap<EndpointId, Vec<_>> = BTreeMap::new();
        for LoggedEvent { event, deliveries, .. } in events {
            for delivery in deliveries.iter_mut().filter(|delivery| delivery.state.is_none()) {
                unknown.entry(delivery.endpoint.clone()).or_default().push((&*event, delivery));
            }
        }
        let mut reads = Vec::new();
        for (endpoint, deliveries) in unknown {
            reads.push(self.add_states_at(endpoint, deliveries));
        }
        // A read that fails leaves its states unknown too.
        let _ = timeout(STATES_TIME_MAX, stream::iter(reads).buffer_unordered(CONCURRENT_READS).count()).await;
    }

    /// Reads by ranges of numbers, because the events of a page are neighbours.
    async fn add_states_at(&self, endpoint: EndpointId, mut open: Vec<(&QueuedEvent, &mut Delivery)>) -> Result<()> {
        let store = self.parts.store;
        let mut listed = Vec::new();
        for (after, count) in ranges(&open) {
            listed.extend(store.stored_copies(self.workspace, &endpoint, after, count).await?);
        }
        // An event that is in the dropped list under its first number was never resent, so the log is not needed.
        for (event, delivery) in &mut open {
            let own = listed.iter().find(|copy| copy.event.seq == delivery.seq && copy.event.id == event.id);
            set_state(delivery, own.filter(|copy| copy.origin == Origin::NeverResent).map(StoredCopy::fact));
        }
        open.retain(|(_, delivery)| delivery.state.is_none());
        if open.is_empty() {
            return Ok(());
        }

        // The queue comes first: an event that leaves it meanwhile is then in the log.
        let ids: HashSet<_> = open.iter().map(|(event, _)| event.id.clone()).collect();
        let asked = Vec::from_iter(ids.clone());
        let reads = asked.chunks(COPY_IDS_MAX).map(|ids| store.waiting_copies(self.workspace, &endpoint, ids));
        let waiting = try_join_all(reads).await?.concat();
        let numbers = ranges(&open);
        let read_ends = async {
            let mut ends = Vec::new();
            for (after, count) in numbers {
                ends.extend(store.history(self.workspace, &endpoint, after, count).await?.events);
            }
            Ok(ends)
        };
        let (ends, log) = try_join(read_ends, self.whole_log(&endpoint, &|it| ids.contains(&it.row.event_id))).await?;
        for (event, delivery) in open {
            let mut records = Records::default();
            let is_own = |id: &EventId, at_ms: u64| *id == event.id && at_ms >= event.at_ms;
            records.attempts.extend(log.rows.iter().filter(|it| is_own(&it.row.event_id, it.at_ms)).cloned());
            for end in ends.iter().filter(|end| is_own(&end.id, end.at_ms)) {
                records.numbers.push((end.clone(), Origin::Unknown));
            }
            if !records.attempts.is_empty() {
                self.complete(&endpoint, &event.id, &mut records).await?;
            }
            let mut facts = records.facts();
            for copy in waiting.iter().filter(|copy| copy.event.id == event.id) {
                facts.add(Fact { state: Some(EventState::Waiting), ..copy.fact() }, copy.origin);
            }
            // A higher first number is that of a later event with the id.
            let first_seq = facts.latest_first_seq().min(Some(delivery.seq));
            set_state(delivery, facts.of_event(first_seq, log.missing.until_ms()));
        }
        Ok(())
    }
}

/// The ranges that have these deliveries, each as the number before it and a count of at most a page.
fn ranges(deliveries: &[(&QueuedEvent, &mut Delivery)]) -> Vec<(u64, usize)> {
    let mut numbers: Vec<u64> = deliveries.iter().map(|(_, delivery)| delivery.seq).collect();
    numbers.sort_unstable();
    let runs = numbers.chunk_by(|one, other| one / PAGE_ROWS_MAX as u64 == other / PAGE_ROWS_MAX as u64);
    runs.map(|run| (run[0].saturating_sub(1), (run[run.len() - 1] - run[0]) as usize + 1)).collect()
}

pub(crate) fn set_state(delivery: &mut Delivery, fact: Option<Fact>) {
    if let Some(Fact { seq, state: Some(state), at_ms }) = fact {
        delivery.seq = seq;
        delivery.state = Some((state, at_ms));
    }
}
