//! The one type of answer, and what it says about its own completeness. Times are in Unix milliseconds.

use std::ops::Range;

use recadero_core::store::StoreError;
use recadero_core::store::archive::Lack;
use recadero_core::store::journal::Gap;
use recadero_core::store::scans::Progress;

pub(crate) const ALL_TIME: Range<u64> = 0..u64::MAX;

/// What one source knows about a question, or all of them together.
pub struct Answer<Row, Cursor = u64> {
    pub rows: Vec<Row>,
    pub missing: Missing,
    /// Where the next page begins, if there may be one.
    pub next: Option<Cursor>,
    /// Whether the reading has stopped at a bound of work, before the page was full.
    pub has_stopped_early: bool,
    /// Whether `next` only leads to rows that are yet to come.
    pub(crate) has_caught_up: bool,
    /// Whether no further source has to be read.
    pub(crate) covers_alone: bool,
}

/// The periods of which an answer may lack records. A period that both sources lack is listed with the cause of each.
#[derive(Clone, Default, Debug)]
pub struct Missing {
    periods: Vec<(Range<u64>, Cause)>,
    /// Why the archive has given no answer.
    failure: Option<StoreError>,
}

/// Why a source lacks a period.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Cause {
    /// It is older than the archive, or than its retention.
    Expired,
    /// It has expired before a client that follows the event log has read it.
    ExpiredUnread,
    /// The source does not keep all such records. The store keeps only the latest.
    NotKept,
    /// It was lost in an archive gap.
    Gap,
    Unreadable,
    NotSearched(Limit),
}

/// What has kept a source from looking at everything.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Limit {
    /// Some log of the store lacks attempts before this time.
    Attempts { since_ms: u64 },
    /// A workspace has more endpoints than a search covers, or than it had time for.
    Endpoints { searched: usize, total: usize, has_timed_out: bool },
    /// So many waiting events were searched for an event's id, but not for a contact.
    Contacts(u64),
    /// The time was over before all waiting events were searched.
    Backlog(Progress),
    /// The period has too many events to count.
    Count,
}

/// Why there is no answer.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(
        "searched the oldest {searched} of {total} waiting events before the time was over; the event may be among the \
         others, so try again when fewer events wait or fewer searches run"
    )]
    Backlog { searched: u64, total: u64 },
    #[error("searched {searched} of {total} endpoints before the time was over; try again later")]
    Endpoints { searched: usize, total: usize },
}

impl From<Progress> for Error {
    fn from(Progress { searched, left }: Progress) -> Self {
        Self::Backlog { searched, total: searched + left }
    }
}

impl<Row, Cursor> Default for Answer<Row, Cursor> {
    fn default() -> Self {
        Self::new(Vec::new(), Missing::default())
    }
}

impl<Row, Cursor> Answer<Row, Cursor> {
    pub(crate) fn new(rows: Vec<Row>, missing: Missing) -> Self {
        Self { rows, missing, next: None, has_stopped_early: false, has_caught_up: false, covers_alone: false }
    }

    /// Whether further rows may follow already.
    pub fn has_more(&self) -> bool {
        self.next.is_some() && !self.has_caught_up
    }

    /// Whether nothing was found, and no page follows.
    pub fn has_ended_empty(&self) -> bool {
        self.rows.is_empty() && self.next.is_none()
    }

    /// Fails if there is no row, and another try may find one.
    pub(crate) fn unless_empty_by_failure(self) -> Result<Self, Error> {
        if self.rows.is_empty() {
            self.missing.require_finished()?;
        }
        Ok(self)
    }
}

impl Missing {
    pub(crate) fn of(period: Range<u64>, cause: Cause) -> Self {
        let mut missing = Self::default();
        missing.add(period, cause);
        missing
    }

    /// What the archive says that it lacks.
    pub(crate) fn of_archive(lacks: &[Lack]) -> Self {
        let mut missing = Self::default();
        for lack in lacks {
            match lack {
                Lack::Expired(period) => missing.add(period.clone(), Cause::Expired),
                Lack::ExpiredUnread(gap) => missing.add_gaps([*gap], Cause::ExpiredUnread),
                Lack::Gap(gap) => missing.add_gaps([*gap], Cause::Gap),
                Lack::Unreadable => missing.add(ALL_TIME, Cause::Unreadable),
                Lack::NotCounted => missing.add(ALL_TIME, Cause::NotSearched(Limit::Count)),
            }
        }
        missing
    }

    pub(crate) fn after_failure(error: StoreError) -> Self {
        Self { failure: Some(error), ..Self::of(ALL_TIME, Cause::Unreadable) }
    }

    pub(crate) fn add(&mut self, period: Range<u64>, cause: Cause) {
        if !period.is_empty() && !self.periods.contains(&(period.clone(), cause)) {
            self.periods.push((period, cause));
        }
    }

    /// Adds a cause that is not limited to a period, if it applies.
    pub(crate) fn add_if(&mut self, applies: bool, cause: Cause) {
        if applies {
            self.add(ALL_TIME, cause);
        }
    }

    pub(crate) fn add_gaps(&mut self, gaps: impl IntoIterator<Item = Gap>, cause: Cause) {
        for gap in gaps {
            self.add(gap.since_ms..gap.until_ms.saturating_add(1), cause);
        }
    }

    pub(crate) fn remove(&mut self, cause: Cause) {
        self.periods.retain(|(_, other)| *other != cause);
    }

    /// What both of two sources lack, and what either could not read.
    pub(crate) fn in_both(self, other: Self) -> Self {
        let is_unreadable = self.has(Cause::Unreadable) || other.has(Cause::Unreadable);
        let mut both = Self { periods: Vec::new(), failure: self.failure.or(other.failure) };
        both.add_if(is_unreadable, Cause::Unreadable);
        for (period, cause) in &self.periods {
            for (other_period, other_cause) in &other.periods {
                let overlap = period.start.max(other_period.start)..period.end.min(other_period.end);
                both.add(overlap.clone(), *cause);
                both.add(overlap, *other_cause);
            }
        }
        both
    }

    /// Adds what an earlier step of a search could not read or search.
    pub fn carry_over(&mut self, earlier: Self) {
        for (period, cause) in earlier.periods {
            if !matches!(cause, Cause::Expired | Cause::Gap) {
                self.add(period, cause);
            }
        }
    }

    pub fn has(&self, cause: Cause) -> bool {
        self.periods.iter().any(|(_, other)| *other == cause)
    }

    /// Whether more may be missing than the documented limits and the retention explain.
    pub fn is_incomplete(&self) -> bool {
        self.is_interrupted() || !self.gaps().is_empty()
    }

    /// Whether something could not be read, or the time was over.
    pub fn is_interrupted(&self) -> bool {
        self.has(Cause::Unreadable) || self.require_finished().is_err()
    }

    /// Fails if the time was over, or the archive has given no answer.
    pub fn require_finished(&self) -> Result<(), Error> {
        for limit in self.limits() {
            match limit {
                Limit::Backlog(progress) => return Err(progress.into()),
                Limit::Endpoints { searched, total, has_timed_out: true } => {
                    return Err(Error::Endpoints { searched, total });
                }
                _ => {}
            }
        }
        self.failure.clone().map_or(Ok(()), |error| Err(error.into()))
    }

    /// The periods whose records are lost, in order.
    pub fn gaps(&self) -> Vec<Gap> {
        let lost = self.periods.iter().filter(|(_, cause)| matches!(cause, Cause::Gap | Cause::ExpiredUnread));
        lost.map(|(period, _)| Gap { since_ms: period.start, until_ms: period.end - 1, records: 0 }).collect()
    }

    /// The limits that the reading has met, each once.
    pub fn limits(&self) -> Vec<Limit> {
        let mut limits = Vec::new();
        for (_, cause) in &self.periods {
            if let Cause::NotSearched(limit) = cause
                && !limits.contains(limit)
            {
                limits.push(*limit);
            }
        }
        limits
    }

    /// The end of what has expired. `None` if no archive was read.
    pub fn kept_since_ms(&self) -> Option<u64> {
        self.periods.iter().find(|(_, cause)| *cause == Cause::Expired).map(|(period, _)| period.end)
    }

    /// Nothing is missing from this time on.
    pub(crate) fn end_ms(&self) -> u64 {
        self.periods.iter().map(|(period, _)| period.end).max().unwrap_or(0)
    }

    /// The last moment of which anything may be missing.
    pub fn until_ms(&self) -> Option<u64> {
        self.end_ms().checked_sub(1)
    }

    #[cfg(test)]
    pub(crate) fn periods(&self) -> &[(Range<u64>, Cause)] {
        &self.periods
    }
}
