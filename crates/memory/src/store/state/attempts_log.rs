//! The attempts log of an endpoint.

use std::collections::VecDeque;

use recadero_core::decide::attempt::Outcome;
use recadero_core::decide::ids::ContactHash;
use recadero_core::decide::policy::Limits;
use recadero_core::store::records::{Attempt, AttemptRow};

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
    /// The last attempt, while only rows about skipped events follow it. The endpoint still shows it when its row is gone.
    attempt_before_skips: Option<Attempt>,
}

impl AttemptsLog {
    /// Adds a row. `attempt.number` is ignored.
    pub fn push(&mut self, attempt: Attempt, limits: &Limits) {
        if attempt.row.outcome.is_skip()
            && let Some(attempt) = self.newest_attempt()
        {
            self.attempt_before_skips = Some(attempt.clone());
        }
        self.last_number += 1;
        self.recent.push_back(Attempt { number: self.last_number, ..attempt });
        while self.recent.len() as u64 > limits.log_attempts {
            let Some(oldest) = self.recent.pop_front() else { break };
            match oldest.row.outcome {
                Outcome::Failed(_) => push_bounded(&mut self.older_failures, oldest, limits.log_attempts),
                Outcome::Delivered | Outcome::Skipped(_) => {
                    let row = AttemptRow::summary(&oldest.row);
                    push_bounded(&mut self.summaries, Attempt { row, ..oldest }, limits.log_events);
                }
            }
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

    /// Removes what identifies a contact from its rows. Returns how many there are.
    pub fn erase_contact(&mut self, contact: ContactHash) -> u64 {
        let is_erased = |attempt: &&mut Attempt| attempt.row.contact == Some(contact);
        let erase = |attempt: &mut Attempt| attempt.row = attempt.row.without_contact();
        self.attempt_before_skips.iter_mut().filter(is_erased).for_each(erase);
        let rows = self.recent.iter_mut().chain(&mut self.older_failures).chain(&mut self.summaries);
        rows.filter(is_erased).map(erase).count() as u64
    }

    /// The last attempt. Skipped events are not attempts.
    pub fn last_attempt(&self) -> Option<&Attempt> {
        self.newest_attempt().or(self.attempt_before_skips.as_ref())
    }

    /// The newest row, unless it is about a skipped event.
    fn newest_attempt(&self) -> Option<&Attempt> {
        self.recent.back().filter(|newest| !newest.row.outcome.is_skip())
    }
}

/// Adds an element, and deletes the oldest ones beyond `count_max`.
pub fn push_bounded<T>(elements: &mut VecDeque<T>, element: T, count_max: u64) {
    elements.push_back(element);
    while elements.len() as u64 > count_max {
        elements.pop_front();
    }
}
