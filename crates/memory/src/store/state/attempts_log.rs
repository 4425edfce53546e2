//! The attempts log of an endpoint.

use std::collections::VecDeque;

use recadero_core::attempts::attempt::Outcome;
use recadero_core::ids::ContactHash;
use recadero_core::memory_pressure::behind::{BEHIND_ROWS, Delivery};
use recadero_core::memory_pressure::history::{failures_after_cut, rows_after_cut};
use recadero_core::settings::policy::Limits;
use recadero_core::store::history::LogReach;
use recadero_core::store::records::TEST_ROWS;
use recadero_core::store::records::{Attempt, AttemptRow, TEST_REPEAT_ROWS};

/// The attempts log of an endpoint.
#[derive(Default)]
pub struct AttemptsLog {
    /// The newest rows, oldest first.
    recent: VecDeque<Attempt>,
    /// The failed attempts before these.
    older_failures: VecDeque<Attempt>,
    /// The summaries of the other rows before these.
    summaries: VecDeque<Attempt>,
    /// The number of the last row.
    last_number: u64,
    /// The last attempt, while only rows about skipped events and test events follow it. The endpoint still shows it when its
    /// row is gone.
    attempt_before_skips: Option<Attempt>,
    /// When the endpoint's history was last cut to free memory.
    pub cut_ms: Option<u64>,
}

impl AttemptsLog {
    /// Whether one of the recent attempts is of the event with this number.
    pub fn has_recent_row(&self, seq: u64) -> bool {
        self.recent.iter().any(|attempt| attempt.seq == seq)
    }

    /// Adds a row, and returns its number. `attempt.number` is ignored.
    pub fn push(&mut self, attempt: Attempt, limits: &Limits) -> u64 {
        if !counts_as_attempt(&attempt)
            && let Some(attempt) = self.newest_attempt()
        {
            self.attempt_before_skips = Some(attempt.clone());
        }
        self.last_number += 1;
        self.recent.push_back(Attempt { number: self.last_number, ..attempt });
        while self.recent.len() as u64 > limits.log_attempts {
            let Some(oldest) = self.recent.pop_front() else { break };
            match oldest.row.outcome {
                Outcome::Failed(_) => self.older_failures.push_back(oldest),
                Outcome::Delivered | Outcome::Skipped(_) => {
                    let row = AttemptRow::summary(&oldest.row);
                    push_bounded(&mut self.summaries, Attempt { row, ..oldest }, limits.log_events);
                }
            }
            keep_newest(&mut self.older_failures, limits.log_attempts);
        }
        self.last_number
    }

    /// The number of a test event's row, if it is among the newest ones.
    pub fn find_test(&self, row: &AttemptRow) -> Option<u64> {
        let mut newest = self.recent.iter().rev().take(TEST_REPEAT_ROWS);
        newest.find(|known| known.is_test() && known.row.summary() == row.summary()).map(|known| known.number)
    }

    /// The numbers of recent rows, older failures and summaries.
    pub fn counts(&self) -> [u64; 3] {
        [&self.recent, &self.older_failures, &self.summaries].map(|rows| rows.len() as u64)
    }

    /// Deletes the older half of the rows that are not failures. Returns how many these are.
    pub fn cut_deliveries(&mut self) -> u64 {
        let [recent, failures, summaries] = self.counts();
        let (kept_recent, kept_summaries) = rows_after_cut(recent, summaries);
        keep_newest(&mut self.summaries, kept_summaries);
        while self.recent.len() as u64 > kept_recent {
            let oldest = self.recent.pop_front();
            self.older_failures.extend(oldest.filter(|oldest| matches!(oldest.row.outcome, Outcome::Failed(_))));
        }
        recent + failures + summaries - self.counts().iter().sum::<u64>()
    }

    /// Deletes the summaries. Returns how many these are.
    pub fn cut_summaries(&mut self) -> u64 {
        keep_newest(&mut self.summaries, 0)
    }

    /// Deletes the older half of the older failures. Returns how many these are.
    pub fn cut_failures(&mut self) -> u64 {
        let kept = failures_after_cut(self.older_failures.len() as u64);
        keep_newest(&mut self.older_failures, kept)
    }

    pub fn reach(&self) -> LogReach {
        let lists = [&self.recent, &self.older_failures, &self.summaries];
        let mut firsts: Vec<&Attempt> = lists.iter().filter_map(|rows| rows.front()).collect();
        firsts.sort_by_key(|first| first.number);
        let is_complete = |first: &&&Attempt| {
            let later = lists.iter().copied().flatten().filter(|row| row.number > first.number);
            first.number + later.count() as u64 == self.last_number
        };
        LogReach {
            oldest_ms: firsts.first().map(|first| first.at_ms),
            complete_since_ms: firsts.iter().find(is_complete).map(|first| first.at_ms),
            cut_ms: self.cut_ms,
        }
    }

    /// All rows, newest first.
    pub fn rows(&self) -> Vec<&Attempt> {
        let mut rows: Vec<_> = self.recent.iter().chain(&self.older_failures).chain(&self.summaries).collect();
        rows.sort_by_key(|row| std::cmp::Reverse(row.number));
        rows
    }

    /// Deletes expired rows in the order of their numbers. A row that has not expired keeps those behind it.
    pub fn expire(&mut self, now_ms: u64, max_age_ms: u64) {
        let is_expired = |attempt: &Attempt| attempt.at_ms.saturating_add(max_age_ms) <= now_ms;
        for rows in [&mut self.recent, &mut self.older_failures, &mut self.summaries] {
            while rows.front().is_some_and(is_expired) {
                rows.pop_front();
            }
        }
        self.attempt_before_skips.take_if(|attempt| is_expired(attempt));
    }

    /// Removes what identifies a contact from its rows, and the responses to batches that may quote one of its events.
    /// Returns how many rows the contact has.
    pub fn erase_contact(&mut self, contact: ContactHash) -> u64 {
        for position in 0..self.recent.len() {
            let row = &self.recent[position].row;
            if row.shares_request() && *row != row.summary() && self.may_have_contact(position, contact) {
                self.recent[position].row = row.summary();
            }
        }
        let others = self.older_failures.iter_mut().chain(&mut self.attempt_before_skips);
        for attempt in others.filter(|attempt| attempt.row.shares_request()) {
            attempt.row = attempt.row.summary();
        }
        let is_erased = |attempt: &&mut Attempt| attempt.row.contact == Some(contact);
        let erase = |attempt: &mut Attempt| attempt.row = attempt.row.without_contact();
        self.attempt_before_skips.iter_mut().filter(is_erased).for_each(erase);
        let rows = self.recent.iter_mut().chain(&mut self.older_failures).chain(&mut self.summaries);
        rows.filter(is_erased).map(erase).count() as u64
    }

    /// Whether the batch whose first row is the recent one at this position may have had the contact. Only a delivered batch
    /// has rows for its other events. They follow the first, with those of skipped events in between.
    fn may_have_contact(&self, position: usize, contact: ContactHash) -> bool {
        let first = &self.recent[position].row;
        let events = first.batch.map_or(1, |batch| usize::from(batch.events));
        let mut members = self.recent.range(position..).filter(|attempt| attempt.row.shares_request()).take(events);
        first.outcome != Outcome::Delivered || members.any(|member| member.row.contact == Some(contact))
    }

    /// The last attempt. Skipped events and test events do not count.
    pub fn last_attempt(&self) -> Option<&Attempt> {
        self.newest_attempt().or(self.attempt_before_skips.as_ref())
    }

    /// The last test, if it follows the last attempt and is among the newest rows.
    pub fn last_test(&self) -> Option<&Attempt> {
        let newest = self.recent.iter().rev().zip(0..TEST_ROWS).map(|(row, _)| row);
        newest.take_while(|row| !counts_as_attempt(row)).find(|row| row.is_test())
    }

    /// The deliveries among the newest rows.
    pub fn last_deliveries(&self) -> Vec<Delivery> {
        let newest = self.recent.iter().rev().zip(0..BEHIND_ROWS).map(|(attempt, _)| attempt);
        let delivered = newest.filter(|it| it.row.outcome == Outcome::Delivered && !it.is_test());
        let delivery = |Attempt { row, .. }: &Attempt| Delivery {
            duration_ms: row.duration_ms,
            events: row.batch.as_ref().map_or(1, |batch| batch.events.into()),
        };
        delivered.map(delivery).collect()
    }

    /// The newest row, unless it is about a skipped event or a test event.
    fn newest_attempt(&self) -> Option<&Attempt> {
        self.recent.back().filter(|newest| counts_as_attempt(newest))
    }
}

fn counts_as_attempt(row: &Attempt) -> bool {
    !row.row.outcome.is_skip() && !row.is_test()
}

/// Adds an element, and deletes the oldest ones beyond `count_max`.
pub fn push_bounded<T>(elements: &mut VecDeque<T>, element: T, count_max: u64) {
    elements.push_back(element);
    keep_newest(elements, count_max);
}

/// Deletes the oldest elements beyond `count_max`. Returns how many these are.
pub fn keep_newest<T>(elements: &mut VecDeque<T>, count_max: u64) -> u64 {
    let excess = elements.len().saturating_sub(usize::try_from(count_max).unwrap_or(usize::MAX));
    elements.drain(..excess).count() as u64
}
