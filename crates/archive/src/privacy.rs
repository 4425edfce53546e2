//! What a workspace's erasures and retention leave of its entries. Readers and the cleaning of files share these rules.
//!
//! Erasing a contact adds a marker, and readers leave out what it covers until the files are rewritten. A marker covers
//! only earlier records, so it can expire with its file. Rewriting files for each erasure would let one workspace cause
//! gigabytes of work, so a weekly pass does it. Each partition has its own time of the week for that.
//!
//! A marker names its contact by a hash with a key of the workspace. That keeps workspaces apart, but the key is in the
//! same file: only `RECADERO_ENCRYPT_PAYLOADS` stops someone with the bucket from trying ids.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use recadero_core::ids::{ContactHash, EndpointId};
use recadero_core::process::clock::millis;
use recadero_core::store::journal::{Erased, Erasure};
use recadero_core::store::records::Retention;

use crate::entries::Kind;
use crate::error::Result;
use crate::table::Entry;

/// The rules of a workspace. Each time is the last one that is covered, in Unix milliseconds, or 0. Cheap to clone.
#[derive(Clone, Default, Debug)]
pub struct Privacy {
    /// Everything is removed.
    all_until_ms: u64,
    /// Events lose their payloads.
    payloads_until_ms: u64,
    /// The erased contacts by the key of their hashes.
    contacts: Arc<BTreeMap<u64, HashMap<ContactHash, u64>>>,
    /// The time of the last erasure of attempts.
    attempts_until_ms: u64,
    /// The erased contacts of the endpoints that these erasures list.
    logs: Arc<BTreeMap<String, ErasedLog>>,
    /// The time of the last erasure of events.
    events_until_ms: u64,
    /// The time of the last erasure of any kind.
    pub erased_ms: u64,
}

#[derive(Clone, Default, Debug)]
struct ErasedLog {
    contacts: HashMap<ContactHash, u64>,
    /// The last erasure that does not list the endpoint, which may have had the contact.
    unlisted_until_ms: u64,
}

impl Privacy {
    /// Adds erasures that are later than those which it has.
    pub fn with(mut self, mut erasures: Vec<Erasure>) -> Self {
        erasures.sort_by_key(|erasure| erasure.at_ms);
        for Erasure { at_ms, subject } in erasures {
            self.erased_ms = self.erased_ms.max(at_ms);
            match subject {
                Erased::Workspace => self.all_until_ms = self.all_until_ms.max(at_ms),
                Erased::Retention(retention) => self.restrict(retention, at_ms),
                Erased::Events { key, contact } => {
                    Arc::make_mut(&mut self.contacts).entry(key).or_default().insert(contact, at_ms);
                    self.events_until_ms = at_ms;
                }
                Erased::Attempts(listed) => self.erase_attempts(&listed, at_ms),
            }
        }
        self
    }

    /// Adds the workspace's current retention.
    pub fn under(mut self, retention: Retention, now_ms: u64) -> Self {
        self.restrict(retention, now_ms);
        if retention.deletes_payloads {
            self.payloads_until_ms = u64::MAX;
        }
        self
    }

    fn restrict(&mut self, retention: Retention, at_ms: u64) {
        if retention.log_days.is_some() {
            let expired_ms = at_ms.saturating_sub(millis(retention.log_age(Duration::MAX)));
            self.all_until_ms = self.all_until_ms.max(expired_ms);
        }
        if retention.deletes_payloads {
            self.payloads_until_ms = self.payloads_until_ms.max(at_ms);
        }
    }

    fn erase_attempts(&mut self, listed: &BTreeMap<EndpointId, ContactHash>, at_ms: u64) {
        let logs = Arc::make_mut(&mut self.logs);
        let mut names = BTreeSet::new();
        for (listed_as, contact) in listed {
            let (endpoint, restored_ms) = listed_as.as_str().split_once('@').unwrap_or((listed_as.as_str(), "0"));
            let unknown = ErasedLog { unlisted_until_ms: self.attempts_until_ms, ..ErasedLog::default() };
            let log = logs.entry(endpoint.to_owned()).or_insert(unknown);
            log.contacts.insert(*contact, at_ms);
            log.unlisted_until_ms = log.unlisted_until_ms.max(restored_ms.parse().unwrap_or(at_ms));
            names.insert(endpoint);
        }
        for (_, log) in logs.iter_mut().filter(|(endpoint, _)| !names.contains(endpoint.as_str())) {
            log.unlisted_until_ms = at_ms;
        }
        self.attempts_until_ms = at_ms;
    }

    /// Whether any rule covers entries of this time.
    pub fn covers(&self, at_ms: u64) -> bool {
        at_ms <= self.all_until_ms.max(self.payloads_until_ms).max(self.attempts_until_ms).max(self.events_until_ms)
    }

    /// Whether events of this time keep their payloads.
    pub fn keeps_payload(&self, at_ms: u64) -> bool {
        at_ms > self.payloads_until_ms
    }

    /// The time from which they do.
    pub fn payloads_since_ms(&self) -> u64 {
        self.payloads_until_ms.saturating_add(1)
    }

    /// The time from which entries can be left.
    pub fn since_ms(&self) -> u64 {
        self.all_until_ms + 1
    }

    /// What is left of an entry. Erasures themselves stay, because other files may still need them.
    pub fn apply(&self, entry: Entry) -> Result<Option<Entry>> {
        if !self.covers(entry.at_ms) {
            return Ok(Some(entry));
        }
        Ok(match Kind::of(&entry.key) {
            Kind::Gap | Kind::Erasure => Some(entry),
            _ if entry.at_ms <= self.all_until_ms => None,
            Kind::Event | Kind::EventOfContact | Kind::Queued if self.is_of_erased_contact(&entry)? => None,
            Kind::Event if !self.keeps_payload(entry.at_ms) => Some(entry.without_payload()),
            Kind::Attempt if entry.at_ms <= self.attempts_until_ms => Some(self.erase_attempt(entry)?),
            Kind::AttemptOfContact if entry.at_ms <= self.attempts_erased_ms(&entry, Some(entry.indexed_contact())) => {
                None
            }
            _ => Some(entry),
        })
    }

    fn is_of_erased_contact(&self, entry: &Entry) -> Result<bool> {
        if self.contacts.is_empty() {
            return Ok(false);
        }
        let Some(contact) = entry.event()?.contact else { return Ok(false) };
        let mut erased_ms = self.contacts.iter().filter_map(|(key, erased)| erased.get(&contact.keyed(*key)));
        Ok(erased_ms.any(|erased_ms| entry.at_ms <= *erased_ms))
    }

    /// The time up to which a contact is erased from the attempts of an entry's endpoint.
    fn attempts_erased_ms(&self, entry: &Entry, contact: Option<ContactHash>) -> u64 {
        self.logs.get(entry.endpoint()).map_or(self.attempts_until_ms, |log| {
            let listed_ms = contact.and_then(|contact| log.contacts.get(&contact).copied());
            log.unlisted_until_ms.max(listed_ms.unwrap_or(0))
        })
    }

    fn erase_attempt(&self, entry: Entry) -> Result<Entry> {
        let mut attempt = entry.attempt()?;
        if entry.at_ms <= self.attempts_erased_ms(&entry, attempt.row.contact) {
            attempt.row = attempt.row.without_contact();
        } else if attempt.row.shares_request() {
            // The response can quote any event of the batch.
            attempt.row = attempt.row.summary();
        } else {
            return Ok(entry);
        }
        Ok(entry.with_attempt(attempt))
    }
}
