//! Batches: several events of a lane in one request.
//!
//! A batch is an attempt of its lane's head. The events behind the head are its *followers*: they share its success, and
//! none of its failures. If a follower or the size may have caused a failure, the batch is *split*: a smaller one follows,
//! until the head goes alone and the failure is its own.
//!
//! A split uses no attempt and no error quota. The result of a request decides what follows:
//!
//! - After a success, a batch that resulted from a split can double.
//! - After a failing status, half of the batch follows at once. After two splits in a row, the head goes alone.
//! - After `timeout`, `protocol` or 504, the receiver may still be working. The lane pauses for the endpoint's timeout,
//!   and then the head goes alone.
//! - If the head fails alone in one of these ways, its retries go alone too.
//! - The content cannot cause `connect`, `dns`, `tls`, `auth`, `blocked`, 410, 429, or 503 with `Retry-After`. The
//!   head's attempt fails, and its retry is a new batch.
//!
//! A lane remembers which size works, and tries a larger one every two minutes. A test event and a try of automatic
//! recovery are batches of one. Erased and unsubscribed events are left out, and count as skipped once the batch is
//! delivered. Neither the backlog limits nor a discard remove the events of a batch in flight.
//!
//! Batches are halved because a receiver cannot say which event it refuses, and firewalls and proxies refuse large
//! requests with any status. Halving 1,000 events down to one would take ten requests. With at most two splits in a
//! row, an outage costs only two more requests. A split is no evidence of an outage, because all lanes meet a limit on
//! size at once. The store keeps the reduced size, because another process may send the next batch. It does not record
//! the batch's members.
//!
//! Rejected: retrying and dropping a batch as a whole. One bad event would take all others with it.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::attempt::{FailureReason, Outcome};
use crate::ids::EventId;
use crate::security::sha256::Hasher;

/// The highest `max_events` of an endpoint.
pub const BATCH_EVENTS_MAX: u16 = 1_000;

/// The highest `max_bytes` of an endpoint. nginx refuses more than 1 MiB by default.
pub const BATCH_BYTES_MAX: u32 = 768 << 10;

/// After this many splits in a row, the head goes alone.
pub const SPLITS_MAX: u8 = 2;

/// How long a lane keeps to the size that works before it tries a larger one. Each try can cost a timeout.
pub const CEILING_MS: u64 = 120_000;

/// What the id of a batch begins with.
pub const BATCH_ID_PREFIX: &str = "batch_";

/// The limits of an endpoint's batches.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct BatchLimits {
    /// The maximum number of events.
    pub max_events: u16,
    /// The maximum size of the request's body. A larger event goes alone.
    pub max_bytes: u32,
}

impl Default for BatchLimits {
    /// Express refuses more than 100 kB by default.
    fn default() -> Self {
        Self { max_events: 100, max_bytes: 96 << 10 }
    }
}

/// The id of a batch, which is its `webhook-id`.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct BatchId(pub u64);

impl BatchId {
    /// The id of the batch with these members, each with its number.
    pub fn of<'a>(members: impl IntoIterator<Item = (u64, &'a EventId)>) -> Self {
        let mut hasher = Hasher::default();
        for (seq, id) in members {
            hasher.update(&seq.to_be_bytes());
            hasher.update(id.as_str().as_bytes());
            hasher.update(b"\n");
        }
        Self(u64::from_be_bytes(*hasher.finish().first_chunk().expect("a digest has 32 bytes")))
    }

    /// Reads an id as it is displayed.
    pub fn parse(text: &str) -> Option<Self> {
        let digits = text.strip_prefix(BATCH_ID_PREFIX).filter(|digits| digits.len() == 16)?;
        u64::from_str_radix(digits, 16).ok().map(Self)
    }
}

impl fmt::Display for BatchId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{BATCH_ID_PREFIX}{:016x}", self.0)
    }
}

/// A batch as the rows of the attempts log name it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BatchLabel {
    /// The `webhook-id` of the request.
    pub id: BatchId,
    /// The number of events in the request.
    pub events: u16,
}

/// What the outcome of a request says about its batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum BatchVerdict {
    /// It was delivered.
    Accepted,
    /// One of its events or its size may have caused the failure.
    BadContent,
    /// The receiver says that it is too large.
    TooLarge,
    /// The failure cannot depend on the content.
    Unrelated,
    /// As [`Self::BadContent`], but the receiver may still be working on it.
    Unanswered,
}

impl BatchVerdict {
    /// `status` is that of the response, if there was one. A response with `Retry-After` is unrelated, whatever this returns.
    pub fn of(outcome: Outcome, status: Option<u16>) -> Self {
        let reason = match outcome {
            Outcome::Delivered => return Self::Accepted,
            Outcome::Skipped(_) => return Self::Unrelated,
            Outcome::Failed(reason) => reason,
        };
        match (reason, status) {
            (FailureReason::Timeout | FailureReason::Protocol, _) | (FailureReason::Status, Some(504)) => {
                Self::Unanswered
            }
            (FailureReason::Status, Some(413)) => Self::TooLarge,
            (FailureReason::Status, Some(410 | 429)) => Self::Unrelated,
            (FailureReason::Status, _) => Self::BadContent,
            (FailureReason::Dns | FailureReason::Connect | FailureReason::Tls, _) => Self::Unrelated,
            (FailureReason::Blocked | FailureReason::Auth, _) => Self::Unrelated,
        }
    }

    /// Whether a batch with this number of events is split.
    pub fn splits(self, events: u16) -> bool {
        events > 1 && matches!(self, Self::BadContent | Self::TooLarge | Self::Unanswered)
    }
}

/// A batch whose request has ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SentBatch {
    /// What its outcome says.
    pub verdict: BatchVerdict,
    /// The number of events in the request.
    pub events: u16,
    /// The size of their payloads.
    pub bytes: u32,
    /// The number of followers, including those that were left out.
    pub followers: u16,
}

/// What a lane has learned about the size of its batches. The default limits nothing.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct BatchSize {
    /// The maximum number of events, or 0 for any.
    events_max: u16,
    /// How many batches in a row were split.
    splits: u8,
    /// The maximum size of the payloads until `ceiling_until_ms`, in Unix milliseconds.
    ceiling_bytes: u32,
    ceiling_until_ms: u64,
    /// The size of the largest batch that was delivered since the lane last had to start learning, or 0.
    accepted_bytes: u32,
}

impl BatchSize {
    /// Lowers limits to what the lane has learned.
    pub fn restrict(self, mut limits: BatchLimits, now_ms: u64) -> BatchLimits {
        if self.events_max > 0 {
            limits.max_events = limits.max_events.min(self.events_max);
        }
        // A later end is from before a step of the clock.
        if (now_ms + 1..=now_ms + CEILING_MS).contains(&self.ceiling_until_ms) {
            limits.max_bytes = limits.max_bytes.min(self.ceiling_bytes);
        }
        limits
    }

    /// Learns from a batch.
    pub fn record(&mut self, batch: SentBatch, now_ms: u64) {
        let is_split = batch.verdict.splits(batch.events);
        self.splits = if is_split { (self.splits + 1).min(SPLITS_MAX) } else { 0 };
        match batch.verdict {
            BatchVerdict::Accepted if self.events_max > 0 => {
                self.events_max = self.events_max.max(2 * (batch.followers + 1));
                self.accepted_bytes = self.accepted_bytes.max(batch.bytes);
            }
            BatchVerdict::Accepted | BatchVerdict::Unrelated => {}
            BatchVerdict::BadContent | BatchVerdict::TooLarge | BatchVerdict::Unanswered => {
                let is_halved = is_split && self.splits < SPLITS_MAX && batch.verdict != BatchVerdict::Unanswered;
                self.events_max = if is_halved { batch.events / 2 } else { 1 };
                self.learn_ceiling(batch, now_ms);
            }
        }
    }

    /// A failure points to a limit if only smaller batches were delivered. If one as large was, or a single event fails, the
    /// cause is another one or the limit has changed, and learning starts again.
    fn learn_ceiling(&mut self, batch: SentBatch, now_ms: u64) {
        if batch.events == 1 || batch.bytes <= self.accepted_bytes {
            self.accepted_bytes = 0;
        }
        let is_too_large = batch.events > 1 && batch.verdict == BatchVerdict::TooLarge;
        if is_too_large || self.accepted_bytes > 0 {
            self.ceiling_bytes = self.accepted_bytes.max(batch.bytes / 2);
            self.ceiling_until_ms = now_ms + CEILING_MS;
        } else {
            self.ceiling_until_ms = 0;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::BatchVerdict::{Accepted, BadContent, TooLarge, Unanswered, Unrelated};
    use super::*;

    const EVENT_BYTES: u32 = 100;

    /// Sends a full batch for each verdict. Returns their sizes.
    fn send(size: &mut BatchSize, now_ms: u64, verdicts: &[BatchVerdict]) -> Vec<u16> {
        let send = |verdict: &BatchVerdict| {
            let limits = size.restrict(BatchLimits::default(), now_ms);
            let events = u16::try_from(limits.max_bytes / EVENT_BYTES).unwrap().clamp(1, limits.max_events);
            let bytes = u32::from(events) * EVENT_BYTES;
            size.record(SentBatch { verdict: *verdict, events, bytes, followers: events - 1 }, now_ms);
            events
        };
        verdicts.iter().map(send).collect()
    }

    #[test]
    fn after_two_splits_in_a_row_the_head_goes_alone_and_success_doubles_the_size() {
        let size = &mut BatchSize::default();
        assert_eq!(send(size, 0, &[BadContent; 4]), [100, 50, 1, 1]);
        assert_eq!(send(size, 0, &[Accepted; 9]), [1, 2, 4, 8, 16, 32, 64, 100, 100]);
        assert_eq!(send(size, 0, &[BadContent, Unrelated, BadContent, Accepted]), [100, 50, 50, 25]);
    }

    #[test]
    fn a_batch_that_was_too_large_is_remembered_for_a_while() {
        let size = &mut BatchSize::default();
        assert_eq!(send(size, 0, &[TooLarge, Accepted]), [100, 50]);
        assert_eq!(send(size, CEILING_MS - 1, &[Accepted]), [50]);
        assert_eq!(send(size, CEILING_MS, &[Accepted]), [100]);
    }

    #[test]
    fn an_outage_is_not_remembered_as_a_limit() {
        let size = &mut BatchSize::default();
        assert_eq!(send(size, 0, &[TooLarge; 3]), [100, 50, 1]);
        assert_eq!(send(size, 0, &[Accepted; 8]).last(), Some(&100));
    }

    #[test]
    fn a_limit_behind_any_status_is_learned_and_costs_one_request_now_and_then() {
        let size = &mut BatchSize::default();
        assert_eq!(send(size, 0, &[BadContent, BadContent, Accepted, Accepted, Accepted]), [100, 50, 1, 2, 4]);
        assert_eq!(send(size, 0, &[BadContent, Accepted, Accepted, Accepted]), [8, 4, 4, 4]);
        assert_eq!(send(size, CEILING_MS, &[BadContent, Accepted, Accepted]), [8, 4, 4]);
        assert_eq!(send(size, 2 * CEILING_MS, &[Accepted; 3]), [8, 16, 32], "the limit was raised");
    }

    #[test]
    fn a_failure_of_a_size_that_has_worked_is_no_limit() {
        let size = &mut BatchSize::default();
        assert_eq!(send(size, 0, &[BadContent, Accepted, BadContent, Accepted]), [100, 50, 100, 50]);
        assert_eq!(send(size, 0, &[BadContent, Accepted, Accepted, Accepted]), [50, 25, 50, 100]);
    }

    #[test]
    fn after_an_unanswered_batch_the_head_goes_alone() {
        assert_eq!(send(&mut BatchSize::default(), 0, &[Unanswered, Accepted, Accepted]), [100, 1, 2]);
    }

    #[test]
    fn a_step_back_of_the_clock_does_not_prolong_a_ceiling() {
        let size = &mut BatchSize::default();
        send(size, 10 * CEILING_MS, &[TooLarge, Accepted]);
        assert_eq!(send(size, 0, &[Accepted]), [100]);
    }

    #[test]
    fn only_failures_that_cannot_depend_on_the_content_leave_a_batch_whole() {
        let splits = |reason, status| BatchVerdict::of(Outcome::Failed(reason), status).splits(2);
        let statuses: Vec<u16> = (201..600).filter(|status| !splits(FailureReason::Status, Some(*status))).collect();
        assert_eq!(statuses, [410, 429]);
        let reasons: Vec<_> = FailureReason::ALL.into_iter().filter(|reason| splits(*reason, None)).collect();
        assert_eq!(reasons, [FailureReason::Timeout, FailureReason::Protocol, FailureReason::Status]);
        assert!(!TooLarge.splits(1));
    }

    #[test]
    fn the_id_changes_with_the_members() {
        let [a, b] = ["a", "b"].map(EventId::trusted);
        let id = BatchId::of([(1, &a), (2, &b)]);
        assert_eq!(BatchId::parse(&id.to_string()), Some(BatchId::of([(1, &a), (2, &b)])));
        for other in [BatchId::of([(1, &a)]), BatchId::of([(1, &a), (3, &b)]), BatchId::of([(1, &b), (2, &a)])] {
            assert_ne!(other, id);
        }
    }
}
