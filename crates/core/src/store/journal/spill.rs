//! A backlog that continues in the [archive](crate::store::archive).
//!
//! An endpoint that may do so *spills* where it would otherwise borrow memory or lose events. Its lanes keep the oldest events.
//! A new one gets its number and goes only to the [journal](super). The *cursor* is the highest number that does not
//! wait there. The archive's feed moves it: up by a [`Refill`] of the lanes, and down by a [`Shrink`]. A refill that reaches the
//! endpoint's last number ends the spill.
//!
//! 1. No lane has a number above the cursor, and nothing above it was delivered or dropped. So no event can be resent meanwhile.
//! 2. Events return in order, with their number, time and bytes.
//! 3. Each spilled event returns, or is erased, discarded or counted as lost.
//! 4. What cannot be read proves no loss. The feed waits, at most until the events expire.
//! 5. No endpoint waits for another's reads.
//!
//! Limits take no waiting event from an endpoint that spills or may spill. Memory pressure does only if it may not send, and
//! the intake is about to stop. Those events are what no shrink could take, such as the ones in front of a resent copy.
//!
//! Rejected:
//!
//! - References in the lanes, without bodies. Three million events would still take about 400 MB.
//! - One reference to many events. It has no contact, so a change of lanes could not move it.
//! - An automatic replay. It renumbers the events, and new ones overtake it.

use std::ops::Range;
use std::time::Duration;

use async_trait::async_trait;

use crate::ids::{EndpointId, LaneId, Partition, WorkspaceId};
use crate::process::clock::HOUR_MS;
use crate::reporting::notice::DropReason;
use crate::settings::policy::{Limits, Policy};
use crate::store::Result;
use crate::store::queued_event::QueuedEvent;
use crate::store::records::Retention;

/// What a refill adds at most. It is also what the lanes of an endpoint keep while it sends nothing.
pub const STEP: Window = Window { events: 250, bytes: 1 << 20 };

/// What the lanes of an endpoint that sends have at most. Batches in 64 lanes need so many.
const SENDING: Window = Window { events: 10_000, bytes: 16 << 20 };

/// They take at most this part of the store's memory.
const SENDING_MEMORY_PERCENT: u64 = 2;

/// The number of events that a shrink removes at most.
pub const SHRINK_EVENTS_MAX: usize = 1_000;

/// The number of discards that an endpoint remembers.
pub const DISCARDS_MAX: usize = 20;

/// The backlog of an endpoint that may not send spills at this age. Until then, most outages end without the archive.
const IDLE_AFTER_MS: u64 = 72 * HOUR_MS;

/// A younger backlog is a burst, which is gone before a spill would free its memory.
const BURST_MS: u64 = 10_000;

/// Keeps the cursors. Every operation can be repeated, also by two processes at once.
#[async_trait]
pub trait SpillStore: Send + Sync {
    /// Returns the endpoints of some partitions that spill.
    async fn spilled(&self, partitions: &[Partition]) -> Result<Vec<(WorkspaceId, EndpointId)>>;

    /// Lets an endpoint spill, if it may. That ends its loan of memory.
    async fn begin_spill(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<()>;

    /// Returns `None` unless the endpoint spills.
    async fn spill_state(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<SpillState>>;

    /// Returns the last [`DISCARDS_MAX`] discards of spilled events. The archive has no record of these.
    async fn discarded_spills(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Vec<DiscardedSpill>>;

    /// Appends spilled events to the newest lanes, and advances the cursor. Returns `None` if the request is refused.
    async fn refill(&self, workspace: &WorkspaceId, endpoint: &EndpointId, refill: &Refill)
    -> Result<Option<Refilled>>;

    /// Takes the newest events out of the lanes, and lowers the cursor. Returns their number.
    async fn shrink(&self, workspace: &WorkspaceId, endpoint: &EndpointId, shrink: &Shrink) -> Result<u64>;
}

/// How long an endpoint's events are kept, and where.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BacklogRules {
    /// How long an event can wait.
    pub age: Duration,
    /// How long a dropped event is kept.
    pub dropped_retention: Duration,
    /// How long the archive keeps the payloads, if it can hold backlogs at all.
    pub archived_for: Option<Duration>,
    /// Whether the archive keeps the payloads for as long as they can wait.
    pub may_spill: bool,
}

impl BacklogRules {
    pub fn without_archive(limits: &Limits) -> Self {
        Self {
            age: limits.backlog_age,
            dropped_retention: limits.dropped_retention,
            archived_for: None,
            may_spill: false,
        }
    }

    /// The rules in a workspace with this retention. Nobody wants messages of weeks ago in a chat.
    pub fn of(policy: &Policy, retention: Retention, is_chat: bool) -> Self {
        let Limits { backlog_age: age, dropped_retention, .. } = policy.limits;
        let archive = policy.archive.filter(|archive| archive.holds_backlogs);
        let Some((archive, kept)) = archive.zip(retention.archived_for(policy)) else {
            return Self::without_archive(&policy.limits);
        };
        let extended = |limit: Duration, extends: bool| if extends && !is_chat { limit.max(kept) } else { limit };
        Self {
            age: extended(age, archive.extends_backlog_age),
            dropped_retention: extended(dropped_retention, archive.extends_dropped_retention),
            archived_for: Some(kept),
            may_spill: kept >= age,
        }
    }
}

/// The events of an endpoint that wait only in the archive.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Spill {
    /// All of them have higher numbers.
    pub cursor: u64,
    pub events: u64,
    /// The numbers above the cursor and up to this one are those of events. It is the last one, unless they have jumped.
    pub until: u64,
    /// None of them was received earlier, unless the clock has stepped back. In Unix milliseconds.
    pub since_ms: u64,
}

/// Spilled events that their owner has discarded.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DiscardedSpill {
    pub numbers: Range<u64>,
    pub at_ms: u64,
}

/// What the feed needs to know of an endpoint.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SpillState {
    pub spill: Spill,
    pub in_lanes: Window,
    /// Whether it is enabled, and its workspace has a plan with webhooks.
    pub may_send: bool,
    pub rules: BacklogRules,
    /// Whether the workspace keeps no payloads, so that new events are lost until the spill ends.
    pub deletes_payloads: bool,
}

/// A number of events, and the size of their bodies.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Window {
    pub events: u64,
    pub bytes: u64,
}

impl Window {
    pub const EMPTY: Self = Self { events: 0, bytes: 0 };

    /// One event of any size.
    pub const ONE: Self = Self { events: 1, bytes: 1 };

    /// What the lanes of an endpoint that spills may have while it sends. `memory_max` is 0 if there is no limit.
    pub fn sending(limits: &Limits, memory_max: u64) -> Self {
        let by_limits = Self { events: limits.backlog_events / 2, bytes: limits.backlog_bytes / 2 };
        let by_memory = if memory_max == 0 { u64::MAX } else { memory_max / 100 * SENDING_MEMORY_PERCENT };
        let Self { events, bytes } = SENDING.within(by_limits);
        Self { events: events.max(1), bytes: bytes.min(by_memory).max(1) }
    }

    /// What they may have while it does not send, or while memory is short.
    pub fn reserve(limits: &Limits) -> Self {
        Self::sending(limits, 0).within(STEP)
    }

    /// What a refill adds to lanes that have so much. `None` while that is too little to be worth reading.
    pub fn room(self, in_lanes: Self) -> Option<Self> {
        let worth = Self { events: self.events.div_ceil(2), bytes: self.bytes.div_ceil(2) }.within(STEP);
        let events = self.events.saturating_sub(in_lanes.events);
        let bytes = self.bytes.saturating_sub(in_lanes.bytes);
        (events >= worth.events && bytes >= worth.bytes).then(|| Self { events, bytes }.within(STEP))
    }

    pub fn exceeds(self, other: Self) -> bool {
        self.events > other.events || self.bytes > other.bytes
    }

    fn within(self, other: Self) -> Self {
        Self { events: self.events.min(other.events), bytes: self.bytes.min(other.bytes) }
    }
}

/// Whether an endpoint that is beyond its limits spills. Otherwise its dropped events take most of the bytes.
pub fn is_large(in_lanes: Window, limits: &Limits) -> bool {
    in_lanes.events > limits.backlog_events || 2 * in_lanes.bytes > limits.backlog_bytes
}

/// An endpoint that may spill, does not, and has several waiting events.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Spillable {
    pub workspace: WorkspaceId,
    pub endpoint: EndpointId,
    /// For how long its oldest event has waited.
    pub age_ms: u64,
    pub may_send: bool,
    /// Whether it has more than its [reserve](Window::reserve).
    pub exceeds_reserve: bool,
}

impl Spillable {
    /// Whether it begins to spill although it is within its limits.
    pub fn is_due(&self, is_near_pressure: bool) -> bool {
        if is_near_pressure {
            self.age_ms >= BURST_MS && (self.exceeds_reserve || !self.may_send)
        } else {
            self.age_ms >= IDLE_AFTER_MS && self.exceeds_reserve && !self.may_send
        }
    }
}

/// The next spilled events. It is refused if the cursor has moved, or if the workspace has had another erasure.
#[derive(Clone, Debug)]
pub struct Refill {
    /// The cursor before and afterwards. The store ignores what lies beyond [`Spill::until`].
    pub after: u64,
    pub until: u64,
    /// The events with their numbers, in order.
    pub events: Vec<(u64, QueuedEvent)>,
    /// What has become of the other numbers.
    pub absence: Absence,
    /// The next [`Spill::since_ms`].
    pub since_ms: u64,
    /// The time of the workspace's last erasure before the events were read.
    pub erased_ms: u64,
}

/// Why a spilled event does not return.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Absence {
    Erased,
    /// It has left the archive at an age at which it could not have waited any longer.
    Expired,
    Lost,
}

impl Absence {
    /// The reason under which such events count as dropped and lost.
    pub fn reason(self) -> Option<DropReason> {
        match self {
            Self::Erased => None,
            Self::Expired => Some(DropReason::BacklogAge),
            Self::Lost => Some(DropReason::BacklogBytes),
        }
    }
}

/// The result of a refill.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Refilled {
    /// The number of events that have not returned.
    pub absent: u64,
    /// Lanes that became ready.
    pub ready: Vec<LaneId>,
}

/// Removes the event with the cursor's number, again and again.
///
/// It stops unless that event is in the newest lane generation, and is neither its first one, a resent copy, a current event nor
/// a follower.
#[derive(Clone, Debug)]
pub struct Shrink {
    /// What stays in the lanes.
    pub keep: Window,
    /// The archive's files have the payloads of all events that were received in this period.
    pub archived: Range<u64>,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::settings::policy::ArchivePolicy;

    const DAY: Duration = Duration::from_hours(24);

    #[test]
    fn events_wait_as_long_as_the_archive_keeps_them_for_the_workspace() {
        let archive = ArchivePolicy::default();
        let days = |days| Retention { log_days: Some(days), ..Retention::default() };
        let usual = Retention::default();
        for (archive, retention, is_chat, expected) in [
            (None, usual, false, (3, 3, false)),
            (Some(archive), usual, false, (30, 30, true)),
            (Some(archive), usual, true, (3, 3, true)),
            (Some(archive), days(7), false, (7, 7, true)),
            (Some(archive), days(2), false, (3, 3, false)),
            (Some(archive), Retention { deletes_payloads: true, ..usual }, false, (3, 3, false)),
            (Some(ArchivePolicy { extends_backlog_age: false, ..archive }), usual, false, (3, 30, true)),
            (Some(ArchivePolicy { extends_dropped_retention: false, ..archive }), usual, false, (30, 3, true)),
            (Some(ArchivePolicy { holds_backlogs: false, ..archive }), usual, false, (3, 3, false)),
        ] {
            let (age, dropped_retention, may_spill) = expected;
            let rules = BacklogRules::of(&Policy { archive, ..Policy::default() }, retention, is_chat);
            assert_eq!(
                (rules.age, rules.dropped_retention, rules.may_spill),
                (age * DAY, dropped_retention * DAY, may_spill),
                "{archive:?} {retention:?} {is_chat}"
            );
        }
    }

    #[test]
    fn empty_lanes_always_have_room_and_nearly_full_ones_have_none() {
        let empty = Window::EMPTY;
        let tiny = Limits { backlog_events: 1, backlog_bytes: 1, ..Limits::default() };
        assert_eq!(Window::reserve(&tiny).room(empty), Some(Window { events: 1, bytes: 1 }));
        let sending = Window::sending(&Limits::default(), 0);
        assert_eq!(sending.room(Window { events: 9_750, ..empty }), Some(STEP));
        assert_eq!(sending.room(Window { events: 9_751, ..empty }), None);
        assert_eq!(STEP.room(Window { events: 125, ..empty }), Some(Window { events: 125, ..STEP }));
        assert_eq!(STEP.room(Window { events: 1, bytes: 600 << 10 }), None);
    }
}
