//! Chooses between the store and the archive for a replay.
//!
//! A person only says which events to send again, and gets the source that has them. A program names the source, and is told
//! if the archive reaches further back.
//!
//! For a person, these rules apply:
//!
//! - The period selects events by when they were received. For dropped events, the console widens it: if an event from
//!   Monday was dropped on Tuesday, a replay of Tuesday's drops begins on Monday.
//! - The replay leaves out events that were still waiting when they were counted, and events that arrived later.
//! - If the period has too many events to count, the count is an estimate. Of dropped events, only those in the store
//!   are offered first, unless it is known to lack some.
//! - While the archive cannot be read, the events of the store are offered.
//! - Events of the store that are older than the archive are sent first, in the same replay. This needs storage format
//!   7.

use std::time::Duration;

use recadero_core::clock::millis;
use recadero_core::store::format::FORMAT_JOINED_REPLAYS;
use recadero_core::store::journal::Gap;
use recadero_core::store::replays::ReplayFilter;

use super::stored::Selected;
use crate::request::path::EndpointPath;
use crate::{Problem, Service};

/// How long a replay from the store waits for the archive's count, which is only advice.
const ADVICE_TIME_MAX: Duration = Duration::from_secs(2);

/// What a replay would send.
pub struct ReplayPlan {
    /// The filter to start it with.
    pub filter: ReplayFilter,
    pub events: u64,
    /// None of the events was received earlier.
    pub since_ms: Option<u64>,
    /// Whether the period is too long to count. `events` can then be 0 although some match.
    pub is_estimate: bool,
    /// The times within the period of which events may be missing.
    pub gaps: Vec<Gap>,
    pub left_out: Option<LeftOut>,
}

/// Events that match and are not in a plan.
pub enum LeftOut {
    /// Any that only the archive has, because it cannot be read.
    Unreadable(Problem),
    /// Any dropped events that only the archive has. Finding them takes long, so those of the store are sent first.
    Uncounted,
    /// Those that are older than the archive, before storage format 7. A replay of the period before this time sends them.
    Older { events: u64, until_ms: u64 },
}

/// What the archive has of the events that a replay takes from the store.
pub(super) struct FurtherBack {
    /// The beginning of the period, as far as the archive has it.
    pub since_ms: u64,
    /// The number of matching events, if it is known to exceed that of the store.
    pub events: Option<u64>,
    /// The number of matching events that only the store has, because they are older than the archive.
    pub older: u64,
}

impl Service {
    /// Plans a replay of the events that match a filter, wherever they are kept.
    pub async fn plan_replay(&self, at: &EndpointPath, filter: ReplayFilter) -> Result<ReplayPlan, Problem> {
        let mut stored = self.plan_from(at, ReplayFilter { archive: false, ..filter.clone() }).await?;
        let (archived, since_ms) = match self.plan_from_archive(at, &filter).await {
            Ok(Some(archived)) => archived,
            Ok(None) => return Ok(stored),
            Err(problem) if stored.events == 0 => return Err(problem),
            Err(problem) => return Ok(ReplayPlan { left_out: Some(LeftOut::Unreadable(problem)), ..stored }),
        };
        let older = self.count_older(at, &filter, since_ms).await?;
        let recent = stored.events.saturating_sub(older);
        let needs_archive = if archived.events > recent {
            true
        } else if includes_delivered(&filter) {
            // The store dates a resent event by its latest copy, so the archive knows better which events a period has.
            archived.is_estimate || archived.events > 0 && older == 0 && archived.gaps.is_empty()
        } else if archived.events > 0 && !archived.is_estimate && older == 0 && archived.gaps.is_empty() {
            // The dropped list can have copies of delivered events, even in place of events that it has lost.
            archived.events < recent || self.store.loss(&at.workspace, &at.endpoint).await?.is_some()
        } else {
            archived.is_estimate
                && (stored.events == 0 || self.endpoint(&at.workspace, &at.endpoint).await?.dropped.gone > 0)
        };
        if needs_archive {
            let events = if archived.is_estimate { archived.events.max(recent) } else { archived.events };
            if older > 0 && self.store.format() >= FORMAT_JOINED_REPLAYS {
                let filter = ReplayFilter { archive_since_ms: Some(since_ms), ..stored.filter };
                return Ok(ReplayPlan { filter, events: older + events, since_ms: stored.since_ms, ..archived });
            }
            let left_out = (older > 0).then_some(LeftOut::Older { events: older, until_ms: since_ms });
            return Ok(ReplayPlan { events, left_out, ..archived });
        }
        stored.left_out = archived.is_estimate.then_some(LeftOut::Uncounted);
        stored.gaps = archived.gaps;
        Ok(stored)
    }

    /// Says whether the archive has, or may have, events that a replay from the store lacks, or the reverse.
    pub(super) async fn further_back(
        &self,
        at: &EndpointPath,
        filter: &ReplayFilter,
    ) -> Result<Option<FurtherBack>, Problem> {
        if filter.missed || !self.has_archive() {
            return Ok(None);
        }
        if filter.archive {
            // The replay's own count reports an archive that cannot be read.
            let Ok(Some(reach)) = self.archive_reach(&at.workspace).await else { return Ok(None) };
            let older = self.count_older(at, filter, reach.since_ms).await?;
            return Ok((older > 0).then_some(FurtherBack { since_ms: reach.since_ms, events: None, older }));
        }
        let (archived, since_ms) = match tokio::time::timeout(ADVICE_TIME_MAX, self.plan_from_archive(at, filter)).await
        {
            Ok(Ok(Some(archived))) => archived,
            Ok(Ok(None)) => return Ok(None),
            Ok(Err(_)) | Err(_) => {
                let retention = self.policy.archive.unwrap_or_default().retention;
                let since_ms = self.now_ms().saturating_sub(millis(retention));
                return Ok(Some(FurtherBack { since_ms: since_ms.max(filter.period().start), events: None, older: 0 }));
            }
        };
        let since_ms = since_ms.max(filter.period().start);
        let stored = self.plan_from(at, ReplayFilter { since_ms: Some(since_ms), ..filter.clone() }).await?;
        let events = (archived.events > stored.events).then_some(archived.events);
        if events.is_none() && !archived.is_estimate {
            return Ok(None);
        }
        Ok(Some(FurtherBack { since_ms, events, older: self.count_older(at, filter, since_ms).await? }))
    }

    /// The end of a period that has every event which an endpoint has got so far.
    pub async fn end_of_history_ms(&self, at: &EndpointPath) -> Result<u64, Problem> {
        // The store's clock dates the events, and can be ahead of this one.
        let newest = self.store.attempts(&at.workspace, &at.endpoint, None, 1).await?;
        Ok(self.now_ms().max(newest.first().map_or(0, |attempt| attempt.at_ms)) + 1)
    }

    /// Counts the matching events that the store has from before a time.
    async fn count_older(&self, at: &EndpointPath, filter: &ReplayFilter, until_ms: u64) -> Result<u64, Problem> {
        let older =
            ReplayFilter { archive: false, until_ms: Some(until_ms.min(filter.period().end)), ..filter.clone() };
        Ok(self.plan_from(at, older).await?.events)
    }

    /// The archive's plan, and the time at which the archive begins. `None` if no archive has payloads.
    async fn plan_from_archive(
        &self,
        at: &EndpointPath,
        filter: &ReplayFilter,
    ) -> Result<Option<(ReplayPlan, u64)>, Problem> {
        if !self.logs_payloads(&at.workspace).await? {
            return Ok(None);
        }
        let Some(reach) = self.archive_reach(&at.workspace).await? else { return Ok(None) };
        let filter =
            ReplayFilter { archive: true, since_ms: filter.since_ms.or(Some(reach.since_ms)), ..filter.clone() };
        Ok(Some((self.plan_from(at, filter).await?, reach.since_ms)))
    }

    /// The plan for the source that a filter names.
    pub async fn plan_from(&self, at: &EndpointPath, filter: ReplayFilter) -> Result<ReplayPlan, Problem> {
        if !filter.archive {
            let Selected { events, since_ms, .. } = self.select_stored(&at.workspace, &at.endpoint, &filter).await?;
            return Ok(ReplayPlan { filter, events, since_ms, is_estimate: false, gaps: Vec::new(), left_out: None });
        }
        let counted = self.count_replay(&at.workspace, &at.endpoint, &filter).await?;
        let gaps = self.gaps(&at.workspace, &filter).await?;
        let since_ms = filter.since_ms;
        Ok(ReplayPlan {
            filter,
            events: counted.events,
            since_ms,
            is_estimate: counted.is_partial,
            gaps,
            left_out: None,
        })
    }
}

fn includes_delivered(filter: &ReplayFilter) -> bool {
    filter.dropped != Some(true) && filter.reason.is_none()
}
