//! The events that a receiver lacks although they no longer wait, and whether they can be sent again.

use std::ops::Range;

use super::Facts;
use crate::reporting::loss::Loss;
use crate::settings::policy::Policy;
use crate::store::replays::{Replay, ReplayState};

/// What a receiver lacks.
#[derive(Clone, Debug)]
pub struct Missing {
    /// The events in the dropped list that were dropped against the owner's will.
    pub dropped: u64,
    /// The events that a limit has deleted lately.
    pub lost: Option<Lost>,
    /// Whether the last replay has resent those of them that the archive has.
    pub is_lost_resent: bool,
    /// When the events were received that were [swallowed](crate::reporting::swallowed) lately, and not resent.
    pub swallowed_ms: Option<Range<u64>>,
    /// Whether only the latest delivered events can be resent, because there is no archive.
    pub has_only_latest: bool,
    /// Whether a replay is running.
    pub is_resending: bool,
}

/// A loss, and what the archive has of it.
#[derive(Clone, Copy, Debug)]
pub struct Lost {
    /// What the store has counted.
    pub loss: Loss,
    /// Whether the archive has the workspace's payloads of that time.
    pub is_archived: bool,
    /// Whether it may lack some of them nevertheless.
    pub is_archive_incomplete: bool,
    /// None of the events was received earlier.
    pub since_ms: u64,
}

impl Missing {
    pub(super) fn of(facts: &Facts<'_>, policy: &Policy) -> Self {
        let Facts { endpoint, lost, replay, .. } = facts;
        let swallowed = endpoint.swallowed.filter(|swallowed| swallowed.is_missing(facts.now_ms));
        Self {
            dropped: endpoint.dropped.missed(),
            lost: *lost,
            is_lost_resent: lost.zip(replay.as_ref()).is_some_and(|(lost, replay)| lost.is_resent_by(replay)),
            swallowed_ms: swallowed.map(|swallowed| swallowed.since_ms..swallowed.until_ms),
            has_only_latest: policy.archive.is_none(),
            is_resending: endpoint.is_replaying,
        }
    }

    /// The loss, if the archive can send its events again, and has not yet.
    pub fn resendable_loss(&self) -> Option<Lost> {
        self.lost.filter(|lost| lost.is_archived && !self.is_lost_resent)
    }

    /// How many of the lost events the receiver may still lack.
    pub fn lost_events(&self) -> u64 {
        self.lost.map_or(0, |lost| lost.events_left(self.is_lost_resent))
    }

    /// Whether there is anything to resend.
    pub fn has_resendable(&self) -> bool {
        self.dropped > 0 || self.resendable_loss().is_some() || self.swallowed_ms.is_some()
    }
}

impl Lost {
    /// How many of the events the receiver may still lack.
    pub fn events_left(&self, is_resent: bool) -> u64 {
        if is_resent && self.is_archived && !self.is_archive_incomplete { 0 } else { self.loss.events }
    }

    /// Whether a replay has resent those of the events that the archive has.
    pub fn is_resent_by(&self, replay: &Replay) -> bool {
        let filter = &replay.filter;
        let covers_period = filter.period().contains(&self.since_ms) && filter.period().contains(&self.loss.last_ms);
        let takes_drops = filter.dropped != Some(false) && filter.takes_any_event();
        replay.state == ReplayState::Done && filter.archive && takes_drops && covers_period
    }
}
