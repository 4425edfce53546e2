//! Chooses between the store's and the archive's plan for a replay. These rules read nothing.
//!
//! The store's events fall into two parts: the *older* ones were received before the archive begins, and the *recent* ones
//! since then. Only the recent ones compete with the archive's. If the archive wins, the older ones are sent ahead of its events.

use recadero_core::store::StoreError;
use recadero_core::store::replays::ReplayFilter;

use super::{FurtherBack, ReplayPlan, is_of_dropped};
use crate::{Error, Missing};

/// What the store would send.
pub(crate) struct StoredPlan {
    pub plan: ReplayPlan,
    /// How many of its events were received before the archive begins.
    pub older: u64,
    /// Whether the replay has to wait for a long backlog, whose deliveries replace the kept payloads.
    pub must_wait: bool,
}

/// What the archive would send.
pub(crate) struct ArchivedPlan {
    /// Its `missing` has the gaps of the period, and says whether the count is an estimate.
    pub plan: ReplayPlan,
    /// When the archive begins, in Unix milliseconds.
    pub begins_ms: u64,
}

/// The archive's reply to the request for a plan.
pub(crate) enum ArchiveReply {
    Plan(Box<ArchivedPlan>),
    /// There is no archive, or it does not keep this workspace's payloads.
    NoPayloads,
    Unreadable(StoreError),
}

/// Returns the plan to offer. Fails if the store has no event, and the archive may have some but cannot be read.
/// `dropped_gone` is how many of the endpoint's dropped events the store no longer has.
pub(crate) fn choose(stored: StoredPlan, archive: ArchiveReply, dropped_gone: u64) -> Result<ReplayPlan, Error> {
    let mut archived = match archive {
        ArchiveReply::Plan(archived) => *archived,
        ArchiveReply::NoPayloads => return Ok(stored.plan),
        ArchiveReply::Unreadable(error) if stored.plan.events == 0 => return Err(error.into()),
        ArchiveReply::Unreadable(error) => {
            return Ok(ReplayPlan { missing: Missing::after_failure(error), ..stored.plan });
        }
    };
    if !is_archive_better(&stored, &archived, dropped_gone) {
        // The store never knows that it has all events, so what the archive lacks may be missing from its plan too.
        return Ok(ReplayPlan { missing: archived.plan.missing, ..stored.plan });
    }
    if archived.plan.is_estimate() {
        // The store has counted its events, so an estimate below them is too low.
        archived.plan.events = archived.plan.events.max(stored.recent());
    }
    if stored.older == 0 { Ok(archived.plan) } else { Ok(join(stored, archived)) }
}

/// What to tell a program that replays from the store. `since_ms` is the beginning of its period, as far as the archive has it.
pub(crate) fn advise(stored: &StoredPlan, archive: &ArchiveReply, since_ms: u64) -> Option<FurtherBack> {
    let archived = match archive {
        ArchiveReply::Plan(archived) => &archived.plan,
        ArchiveReply::NoPayloads => return None,
        ArchiveReply::Unreadable(_) => return Some(FurtherBack { since_ms, events: None, older: 0 }),
    };
    if archived.events > stored.recent() {
        Some(FurtherBack { since_ms, events: Some(archived.events), older: stored.older })
    } else if archived.is_estimate() {
        Some(FurtherBack { since_ms, events: None, older: stored.older })
    } else {
        None
    }
}

impl StoredPlan {
    /// How many of its events were received since the archive begins.
    fn recent(&self) -> u64 {
        self.plan.events.saturating_sub(self.older)
    }
}

/// Whether the events since the archive begins should come from it.
fn is_archive_better(stored: &StoredPlan, archived: &ArchivedPlan, dropped_gone: u64) -> bool {
    let archived = &archived.plan;
    if archived.events > stored.recent()
        || stored.must_wait && archived.events > 0 && archived.events == stored.recent()
    {
        return true;
    }
    if archived.is_estimate() {
        // The archive may have more than it has estimated, unless the replay is of dropped events and the store has them all.
        let store_has_all = is_of_dropped(&stored.plan.filter) && stored.plan.events > 0 && dropped_gone == 0;
        return !store_has_all;
    }
    // The store can count too many, because it does not know when an event was first received, or whether a copy was delivered.
    // So an archive that lacks nothing is right even if it has fewer.
    archived.events > 0 && stored.older == 0 && archived.missing.gaps().is_empty()
}

/// The plan that sends the store's older events, and then those of the archive.
fn join(stored: StoredPlan, archived: ArchivedPlan) -> ReplayPlan {
    // `archive_since_ms` divides the period: events received before it come from the store, and the others from the archive.
    let filter = ReplayFilter { archive_since_ms: Some(archived.begins_ms), ..stored.plan.filter };
    ReplayPlan {
        filter,
        events: stored.older + archived.plan.events,
        since_ms: stored.plan.since_ms,
        missing: archived.plan.missing,
        selection: stored.plan.selection,
        until: stored.plan.until,
    }
}
