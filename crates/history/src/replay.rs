//! What a replay would send, and from which source.
//!
//! A program names the source, and is told if the archive reaches further back. A person only says which events to send again.
//! A running replay reads one source at a time, so its plan cannot take the union of both:
//!
//! - If the archive lacks nothing of the period, it is the source. It knows when an event was first received and whether a
//!   copy was delivered, which the store does not.
//! - Otherwise the source that has more events of the archive's period is. The store's older events are then sent first.
//! - If the period has too many events to count, the store's dropped events are offered first, unless it has lost some.
//! - While the archive cannot be read, the events of the store are offered.
//!
//! Rejected: merging the events of both sources. A stored replay has one cursor, which one worker moves through one source, and
//! the store cannot always say of which event a payload is a copy. A union would need a new storage format, and could send an
//! event twice.

use std::collections::HashSet;
use std::time::Duration;

use async_trait::async_trait;
use recadero_core::ids::EndpointId;
use recadero_core::store;
use recadero_core::store::format::FORMAT_JOINED_REPLAYS;
use recadero_core::store::records::Endpoint;
use recadero_core::store::replays::{ReplayFilter, Selection, StoredCopy};

use crate::answer::ALL_TIME;
use crate::reader::{Archived, Kind, Question, Source, Stored};
use crate::{Answer, Cause, Error, Limit, Missing, Reader};

/// How long a replay from the store waits for the archive's count, which is only advice.
const ADVICE_TIME_MAX: Duration = Duration::from_secs(2);

/// A delivery is dated by its end, and is usually committed within this time. A failure is committed at once.
const COMMIT_TIME_MS: u64 = 50;

/// What a replay would send.
#[derive(Default)]
pub struct ReplayPlan {
    /// The filter to start it with.
    pub filter: ReplayFilter,
    pub events: u64,
    /// None of the events was received earlier.
    pub since_ms: Option<u64>,
    pub missing: Missing,
    /// The events that come from the store, and the highest number that it can resend.
    pub selection: Selection,
    pub until: u64,
    /// How many of the events are older than the archive.
    older: u64,
}

impl ReplayPlan {
    /// Whether the period is too long to count. `events` can then be 0 although some match.
    pub fn is_estimate(&self) -> bool {
        self.filter.archived_part().is_some() && self.missing.has(Cause::NotSearched(Limit::Count))
    }
}

/// What the other source has of the events of a replay.
pub struct FurtherBack {
    /// The beginning of the period, as far as the archive has it.
    pub since_ms: u64,
    /// The number of matching events in the archive, if it is known to exceed that of the store.
    pub events: Option<u64>,
    /// The number of matching events that only the store has, because they are older than the archive.
    pub older: u64,
}

impl Reader<'_> {
    /// Plans a replay of the events that match a filter, wherever they are kept.
    pub async fn plan_replay(&self, endpoint: &Endpoint, filter: &ReplayFilter) -> Result<ReplayPlan, Error> {
        let Answer { mut rows, missing, .. } = self.ask(&Replay { endpoint: &endpoint.id, filter }).await?;
        let stored = ReplayPlan { missing, ..rows.pop().unwrap_or_default() };
        if stored.events == 0 {
            stored.missing.require_finished()?;
        }
        let Some(mut archived) = rows.pop() else { return Ok(stored) };
        let recent = stored.events.saturating_sub(stored.older);
        if archived.is_estimate() {
            if is_of_dropped(filter) && archived.events <= recent && stored.events > 0 && endpoint.dropped.gone == 0 {
                return Ok(stored);
            }
            archived.events = archived.events.max(recent);
        } else {
            let has_all = archived.events > 0 && stored.older == 0 && !stored.missing.is_incomplete();
            if !has_all && archived.events <= recent {
                return Ok(stored);
            }
        }
        if stored.older > 0
            && let Some(until_ms) = stored.missing.kept_since_ms()
        {
            if self.parts.store.format() >= FORMAT_JOINED_REPLAYS {
                let filter = ReplayFilter { archive_since_ms: Some(until_ms), ..stored.filter };
                return Ok(ReplayPlan { filter, events: stored.older + archived.events, ..stored });
            }
            archived.missing.add(0..until_ms, Cause::NotSearched(Limit::Format { events: stored.older, until_ms }));
        }
        Ok(archived)
    }

    /// Plans a replay from the sources that its filter names.
    pub async fn plan_from(&self, endpoint: &EndpointId, filter: &ReplayFilter) -> store::Result<ReplayPlan> {
        let mut plan = ReplayPlan { filter: filter.clone(), since_ms: filter.since_ms, ..ReplayPlan::default() };
        if !filter.archive {
            plan = Stored(self).plan(endpoint, filter, 0).await?;
        }
        if let Some((archive, part)) = self.parts.archive.zip(filter.archived_part()) {
            let counted = archive.count_replay(self.workspace, endpoint, &part).await?;
            plan.events += counted.events;
            plan.missing.add_if(counted.is_partial, Cause::NotSearched(Limit::Count));
            plan.missing.add_gaps(archive.gaps(self.workspace, part.period()).await?, Cause::Gap);
        }
        Ok(plan)
    }

    /// Says whether the archive has, or may have, events that a replay from the store lacks, or the reverse.
    pub async fn advise(mut self, endpoint: &EndpointId, filter: &ReplayFilter) -> store::Result<Option<FurtherBack>> {
        if filter.missed {
            return Ok(None);
        }
        let Ok(Some(extent)) = self.extent().await else { return Ok(None) };
        let since_ms = extent.since_ms.max(filter.period().start);
        if filter.archive {
            let older = Stored(&self).plan(endpoint, filter, since_ms).await?.older;
            return Ok((older > 0).then_some(FurtherBack { since_ms, events: None, older }));
        }
        if !extent.has_payloads {
            return Ok(None);
        }
        self.archive_time_max = ADVICE_TIME_MAX;
        let plans = self.ask(&Replay { endpoint, filter }).await?.rows;
        let [archived, stored] = &plans[..] else { return Ok(Some(FurtherBack { since_ms, events: None, older: 0 })) };
        let events = (archived.events + stored.older > stored.events).then_some(archived.events);
        let advice = FurtherBack { since_ms, events, older: stored.older };
        Ok((events.is_some() || archived.is_estimate()).then_some(advice))
    }

    /// The end of the period in which a filter's events can be counted: no further one will turn out to have ended by then.
    pub async fn counted_until_ms(&self, endpoint: &Endpoint, filter: &ReplayFilter) -> store::Result<u64> {
        // The store's clock dates the events, and can be ahead of this one.
        let newest = self.parts.store.attempts(self.workspace, &endpoint.id, None, 1).await?;
        let end_ms = self.parts.now_ms.max(newest.first().map_or(0, |attempt| attempt.at_ms)) + 1;
        Ok(match endpoint.oldest_ms {
            // An event that seems to wait may have just been delivered, though not before it arrived.
            Some(oldest_ms) if endpoint.disabled.is_none() && !is_of_dropped(filter) => {
                oldest_ms.clamp(end_ms.saturating_sub(COMMIT_TIME_MS), end_ms)
            }
            _ => end_ms,
        })
    }
}

/// How many events a replay from the store would send, for a page that has read its [copies](Reader::stored_copies).
pub fn count_among(copies: &[StoredCopy], filter: &ReplayFilter) -> u64 {
    Selection::of(filter, copies, &[]).1
}

fn is_of_dropped(filter: &ReplayFilter) -> bool {
    filter.dropped == Some(true) || filter.reason.is_some()
}

/// Each source that has payloads answers with its plan.
struct Replay<'q> {
    endpoint: &'q EndpointId,
    filter: &'q ReplayFilter,
}

impl Question for Replay<'_> {
    type Row = ReplayPlan;
    type Cursor = u64;
    const ORDER: [Kind; 2] = [Kind::Store, Kind::Archive];
}

#[async_trait]
impl<'q> Source<Replay<'q>> for Stored<'_> {
    async fn read(&self, replay: &Replay<'q>, _: &Answer<ReplayPlan>) -> store::Result<Answer<ReplayPlan>> {
        // A failure shows in the archive's answer.
        let archived_since_ms = self.0.extent().await.ok().flatten().map_or(0, |extent| extent.since_ms);
        let plan = self.plan(replay.endpoint, replay.filter, archived_since_ms).await?;
        Ok(Answer::new(vec![plan], Missing::of(ALL_TIME, Cause::NotKept)))
    }
}

#[async_trait]
impl<'q> Source<Replay<'q>> for Archived<'_> {
    async fn read(&self, replay: &Replay<'q>, _: &Answer<ReplayPlan>) -> store::Result<Answer<ReplayPlan>> {
        let extent = self.extent().await?;
        if !extent.has_payloads {
            return Ok(Answer::new(Vec::new(), Missing::of(ALL_TIME, Cause::NotKept)));
        }
        let since_ms = replay.filter.since_ms.or(Some(extent.since_ms));
        let filter = ReplayFilter { archive: true, since_ms, ..replay.filter.clone() };
        let plan = self.0.plan_from(replay.endpoint, &filter).await?;
        let mut missing = plan.missing.clone();
        missing.add(0..extent.since_ms, Cause::Expired);
        Ok(Answer::new(vec![plan], missing))
    }
}

impl Stored<'_> {
    /// Selects the store's events. Those from before `archived_ms` are also counted on their own.
    async fn plan(&self, endpoint: &EndpointId, filter: &ReplayFilter, archived_ms: u64) -> store::Result<ReplayPlan> {
        let copies = self.0.stored_copies(endpoint).await?;
        // The log says when a kept payload was delivered.
        let needs_log = |copy: &&StoredCopy| {
            copy.event.dropped.is_none() && filter.ended_before_ms.is_some() && filter.matches(&copy.event)
        };
        let ids: HashSet<_> = copies.iter().filter(needs_log).map(|copy| copy.event.id.clone()).collect();
        let mut log = Vec::new();
        if !ids.is_empty() {
            log = self.0.whole_log(endpoint, &|attempt| ids.contains(&attempt.row.event_id)).await?.rows;
        }
        let (selection, events) = Selection::of(filter, &copies, &log);
        let selected = copies.iter().filter(|copy| selection.source_of(filter, &copy.event).is_some());
        let since_ms = selected.map(|copy| copy.event.received_ms).min();
        let mut older = 0;
        if since_ms.is_some_and(|since_ms| since_ms < archived_ms) {
            let filter = ReplayFilter { archive_since_ms: Some(archived_ms), ..filter.clone() };
            older = Selection::of(&filter, &copies, &log).1;
        }
        let until = copies.last().map_or(0, |last| last.event.seq);
        Ok(ReplayPlan { filter: filter.clone(), events, since_ms, selection, until, older, ..ReplayPlan::default() })
    }
}
