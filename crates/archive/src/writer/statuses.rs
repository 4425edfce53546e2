//! The cached status of every journal. Two tasks share it: one writes the archive, and one limits the journals' total size.
//!
//! Each call of `look` refreshes the journals that this process owns, and those that are late: their first record has waited
//! for the archive's interval or longer. The others matter only for the total size, so they are read less often while that
//! is far from the limit.

use std::time::Duration;

use parking_lot::Mutex;
use recadero_core::process::clock::millis;
use recadero_core::store::journal::JournalStatus;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::{Archive, Owner};

const READ_ALL_EVERY: Duration = Duration::from_secs(10);

/// If the journals take more than this part of the buffer, or hold up the intake, every look reads all of them.
const FILLING_PERCENT: u64 = 25;

pub(crate) struct Statuses<'a> {
    archive: &'a Archive,
    owner: Option<&'a dyn Owner>,
    /// The journals that could be read, in the order of their partitions.
    latest: watch::Sender<Vec<JournalStatus>>,
    read_all_at: Mutex<Instant>,
}

impl<'a> Statuses<'a> {
    pub fn new(archive: &'a Archive, owner: Option<&'a dyn Owner>) -> Self {
        Self { archive, owner, latest: watch::Sender::default(), read_all_at: Mutex::new(Instant::now()) }
    }

    /// Returns the journals that can be read. If they are filling the buffer, all of them are up to date.
    pub async fn look(&self) -> Vec<JournalStatus> {
        let mut journals = self.latest.borrow().clone();
        let mut reads_all = Instant::now() >= *self.read_all_at.lock() || self.are_filling(&journals);
        if !reads_all {
            journals = self.refresh(journals).await;
            reads_all = self.are_filling(&journals);
        }
        if reads_all {
            *self.read_all_at.lock() = Instant::now() + READ_ALL_EVERY;
            journals = self.archive.all_journals().await;
        }
        self.latest.send_replace(journals.clone());
        journals
    }

    /// Waits for the result of another task's look.
    pub async fn next_look(&self) -> Vec<JournalStatus> {
        // This cannot fail while `self` has the sender.
        let _ = self.latest.subscribe().changed().await;
        self.latest.borrow().clone()
    }

    /// Reads the status of each journal that this process owns, that is late, or that is not in `journals`.
    async fn refresh(&self, mut journals: Vec<JournalStatus>) -> Vec<JournalStatus> {
        let interval_ms = millis(self.archive.parts.policy.interval);
        let is_own = |journal: &JournalStatus| self.owner.is_some_and(|owner| owner.owns(journal.partition));
        journals.retain(|journal| !is_own(journal) && journal.lag_ms() < interval_ms);
        let mut needed: Vec<_> = self.archive.partitions().collect();
        needed.retain(|partition| journals.binary_search_by_key(partition, |journal| journal.partition).is_err());
        if !needed.is_empty() {
            journals.extend(self.archive.journals(&needed).await);
            journals.sort_by_key(|journal| journal.partition);
        }
        journals
    }

    fn are_filling(&self, journals: &[JournalStatus]) -> bool {
        let bytes: u64 = journals.iter().map(|journal| journal.bytes).sum();
        self.archive.intake_gate.is_closed() || bytes > self.archive.parts.policy.buffer_bytes / 100 * FILLING_PERCENT
    }
}
