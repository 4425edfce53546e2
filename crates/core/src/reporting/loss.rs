//! The events that an endpoint has lost in an outage: a limit has deleted them from the store before they were delivered.
//!
//! The store counts each one as it deletes it. The count outlasts the outage, because that is when the owner can act.
//! Rejected: ending the count at the next delivery. An endpoint that catches up slowly delivers and loses at the same time.

use crate::process::clock::HOUR_MS;

/// The time without a loss that ends an outage, even if the endpoint was never disabled.
pub const LOSS_PAUSE_MS: u64 = 24 * HOUR_MS;

/// How long people are shown a count after its last loss.
pub const SHOWN_FOR_MS: u64 = 7 * 24 * HOUR_MS;

/// What an endpoint has lost in the last outage in which it lost anything. Times are Unix milliseconds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Loss {
    /// The number of events. A resent copy counts as one.
    pub events: u64,
    /// How many of them are resent copies.
    pub copies: u64,
    /// How many of them the archive had lost or deleted by then.
    pub unarchived: u64,
    /// None of them was received earlier. It is 0 if one was a copy, which does not have its original's time.
    pub since_ms: u64,
    /// When the last of them was lost.
    pub last_ms: u64,
    /// The highest number that the endpoint had given an event at that moment.
    pub last_seq: u64,
    /// The enable epoch in which the outage has disabled the endpoint, or would.
    pub epoch: u64,
    /// Whether the owner was warned.
    pub is_told: bool,
}

/// An event at the moment of its loss, with the state of its endpoint.
#[derive(Clone, Copy, Debug)]
pub struct LostEvent {
    pub seq: u64,
    pub queued_ms: u64,
    pub is_copy: bool,
    pub is_unarchived: bool,
    pub last_seq: u64,
    pub enable_epoch: u64,
    pub is_enabled: bool,
}

impl Loss {
    /// Counts an event. One that was already queued at the previous loss belongs to the same outage. Its number shows
    /// that whatever the clock does.
    pub fn count(previous: Option<Self>, event: LostEvent, now_ms: u64) -> Self {
        let epoch = event.enable_epoch + u64::from(event.is_enabled);
        let since_ms = if event.is_copy { 0 } else { event.queued_ms };
        let goes_on =
            |loss: &Self| event.seq <= loss.last_seq || loss.epoch == epoch && now_ms < loss.last_ms + LOSS_PAUSE_MS;
        let last_seq = event.last_seq;
        let unarchived = u64::from(event.is_unarchived);
        let Some(loss) = previous.filter(goes_on) else {
            let copies = event.is_copy.into();
            return Self { events: 1, copies, unarchived, since_ms, last_ms: now_ms, last_seq, epoch, is_told: false };
        };
        Self {
            events: loss.events + 1,
            copies: loss.copies + u64::from(event.is_copy),
            unarchived: loss.unarchived + unarchived,
            since_ms: loss.since_ms.min(since_ms),
            last_ms: now_ms,
            last_seq,
            epoch: if event.is_enabled { loss.epoch } else { epoch },
            is_told: loss.is_told,
        }
    }

    /// Whether some are resent copies. The store does not know whether their originals have arrived, or are counted too.
    pub fn includes_copies(&self) -> bool {
        self.copies > 0
    }

    /// No event of the loss was received before this time, at an endpoint that was created at `created_ms`.
    pub fn received_since_ms(&self, created_ms: u64) -> u64 {
        if self.since_ms == 0 { created_ms } else { self.since_ms }
    }

    /// Whether people are still shown it.
    pub fn is_recent(&self, now_ms: u64) -> bool {
        now_ms < self.last_ms + SHOWN_FOR_MS
    }

    /// Whether the endpoint has not been disabled again since this outage.
    pub fn is_of_last_outage(&self, enable_epoch: u64) -> bool {
        enable_epoch <= self.epoch + 1
    }
}
