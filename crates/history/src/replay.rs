//! What a replay would send, and from which source.
//!
//! A request usually only says which events to send again. One that names the source is told if the other one reaches further back.
//! A running replay reads one source at a time, so its plan cannot take the union of both, and does not go through the merge.
//! Each source makes its own plan, and [`choice`] has the rules that choose between them.
//!
//! Rejected: merging the events of both sources. A stored replay has one cursor, which one worker moves through one source, and
//! the store cannot always say of which event a payload is a copy. A union would need a new storage format, and could send an
//! event twice.

pub(crate) mod choice;

use std::collections::HashSet;
use std::time::Duration;

use recadero_core::ids::EndpointId;
use recadero_core::store;
use recadero_core::store::records::{Attempt, Endpoint};
use recadero_core::store::replays::{ReplayFilter, Selection, StoredCopy};

use self::choice::{ArchiveReply, ArchivedPlan, StoredPlan};
use crate::reader::within;
use crate::{Cause, Error, Extent, Limit, Missing, Reader};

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
        let filter = &self.without_recalled(filter);
        let extent = self.extent().await;
        let archive_begins_ms = match &extent {
            Ok(Some(extent)) => Some(extent.since_ms),
            Ok(None) | Err(_) => None,
        };
        let stored = self.stored_plan(&endpoint.id, filter, archive_begins_ms).await?;
        let archive = match extent {
            Ok(Some(extent)) => self.archived_plan(&endpoint.id, filter, &extent, None).await,
            Ok(None) => ArchiveReply::NoPayloads,
            Err(error) => ArchiveReply::Unreadable(error),
        };
        choice::choose(StoredPlan { must_wait: endpoint.spill.is_some(), ..stored }, archive, endpoint.dropped.gone)
    }

    /// Plans a replay from the sources that its filter names.
    pub async fn plan_from(&self, endpoint: &EndpointId, filter: &ReplayFilter) -> store::Result<ReplayPlan> {
        let filter = &self.without_recalled(filter);
        if filter.archive {
            return self.plan_from_archive(endpoint, filter).await;
        }
        let stored = self.stored_plan(endpoint, filter, None).await?;
        self.with_archived_part(endpoint, stored.plan).await
    }

    /// Says whether the archive has, or may have, events that a replay from the store lacks, or the reverse.
    pub async fn advise(&self, endpoint: &EndpointId, filter: &ReplayFilter) -> store::Result<Option<FurtherBack>> {
        if filter.missed {
            return Ok(None);
        }
        let Ok(Some(extent)) = self.extent().await else { return Ok(None) };
        let since_ms = extent.since_ms.max(filter.period().start);
        if filter.archive {
            let older = self.stored_plan(endpoint, filter, Some(since_ms)).await?.older;
            return Ok((older > 0).then_some(FurtherBack { since_ms, events: None, older }));
        }
        if !extent.has_payloads {
            // The store need not count its events.
            return Ok(None);
        }
        let stored = self.stored_plan(endpoint, filter, Some(extent.since_ms)).await?;
        let archive = self.archived_plan(endpoint, filter, &extent, Some(ADVICE_TIME_MAX)).await;
        Ok(choice::advise(&stored, &archive, since_ms))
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

    /// The filter with the recalls that concern it.
    pub fn without_recalled(&self, filter: &ReplayFilter) -> ReplayFilter {
        let mut recalls = self.parts.store.interventions().recalls.clone();
        recalls.retain(|recall| recall.applies_to(self.workspace) && recall.until_ms > filter.period().start);
        ReplayFilter { recalls, ..filter.clone() }
    }

    async fn stored_plan(
        &self,
        endpoint: &EndpointId,
        filter: &ReplayFilter,
        archive_begins_ms: Option<u64>,
    ) -> store::Result<StoredPlan> {
        let copies = self.stored_copies(endpoint).await?;
        // The log says when a kept payload was delivered.
        let needs_log = |copy: &&StoredCopy| {
            copy.event.dropped.is_none() && filter.ended_before_ms.is_some() && filter.matches(&copy.event)
        };
        let ids: HashSet<_> = copies.iter().filter(needs_log).map(|copy| copy.event.id.clone()).collect();
        let mut log = Vec::new();
        if !ids.is_empty() {
            log = self.whole_log(endpoint, &|attempt| ids.contains(&attempt.row.event_id)).await?.rows;
        }
        Ok(StoredPlan::of(filter, &copies, &log, archive_begins_ms))
    }

    /// After `time_max`, the archive counts as unreadable.
    async fn archived_plan(
        &self,
        endpoint: &EndpointId,
        filter: &ReplayFilter,
        extent: &Extent,
        time_max: Option<Duration>,
    ) -> ArchiveReply {
        if !extent.has_payloads {
            return ArchiveReply::NoPayloads;
        }
        let since_ms = filter.since_ms.unwrap_or(extent.since_ms);
        let filter = ReplayFilter { archive: true, since_ms: Some(since_ms), ..filter.clone() };
        match within(time_max, self.plan_from_archive(endpoint, &filter)).await {
            Ok(plan) => ArchiveReply::Plan(Box::new(ArchivedPlan { plan, begins_ms: extent.since_ms })),
            Err(error) => ArchiveReply::Unreadable(error),
        }
    }

    /// The plan for a filter that names the archive alone.
    async fn plan_from_archive(&self, endpoint: &EndpointId, filter: &ReplayFilter) -> store::Result<ReplayPlan> {
        let empty = ReplayPlan { filter: filter.clone(), since_ms: filter.since_ms, ..ReplayPlan::default() };
        self.with_archived_part(endpoint, empty).await
    }

    /// Adds the events that a plan's filter takes from the archive, if it takes any.
    async fn with_archived_part(&self, endpoint: &EndpointId, mut plan: ReplayPlan) -> store::Result<ReplayPlan> {
        let Some((archive, part)) = self.parts.archive.zip(plan.filter.archived_part()) else { return Ok(plan) };
        let counted = archive.count_replay(self.workspace, endpoint, &part).await?;
        plan.events += counted.events;
        // A replay skips a damaged file and goes on. So whatever the count lacks, it only makes the number an estimate.
        plan.missing.add_if(!counted.lacks.is_empty(), Cause::NotSearched(Limit::Count));
        plan.missing.add_gaps(archive.gaps(self.workspace, part.period()).await?, Cause::Gap);
        Ok(plan)
    }
}

/// How many events a replay from the store would send, for a page that has read its [copies](Reader::stored_copies).
pub fn count_among(copies: &[StoredCopy], filter: &ReplayFilter) -> u64 {
    count_selected(filter, copies, &[])
}

fn count_selected(filter: &ReplayFilter, copies: &[StoredCopy], log: &[Attempt]) -> u64 {
    let (_selection, events) = Selection::of(filter, copies, log);
    events
}

fn is_of_dropped(filter: &ReplayFilter) -> bool {
    filter.dropped == Some(true) || filter.reason.is_some()
}

impl StoredPlan {
    /// Selects the matching events among the store's copies. `log` has their attempts, if the filter needs them.
    pub(crate) fn of(
        filter: &ReplayFilter,
        copies: &[StoredCopy],
        log: &[Attempt],
        archive_begins_ms: Option<u64>,
    ) -> Self {
        let (selection, events) = Selection::of(filter, copies, log);
        let selected = copies.iter().filter(|copy| selection.source_of(filter, &copy.event).is_some());
        let since_ms = selected.map(|copy| copy.event.received_ms).min();
        let mut older = 0;
        if since_ms.zip(archive_begins_ms).is_some_and(|(since_ms, begins_ms)| since_ms < begins_ms) {
            // With `archive_since_ms`, a filter matches only the copies that were received before that time.
            let of_older = ReplayFilter { archive_since_ms: archive_begins_ms, ..filter.clone() };
            older = count_selected(&of_older, copies, log);
        }
        let until = copies.last().map_or(0, |last| last.event.seq);
        let plan =
            ReplayPlan { filter: filter.clone(), events, since_ms, missing: Missing::default(), selection, until };
        Self { plan, older, must_wait: false }
    }
}
