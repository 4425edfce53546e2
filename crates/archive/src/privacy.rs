//! What a workspace's erasures and retention leave of its entries. Readers and the cleaning of files share these rules.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

use recadero_core::clock::millis;
use recadero_core::ids::{ContactHash, EndpointId};
use recadero_core::store::journal::{Erased, Erasure};
use recadero_core::store::records::Retention;

use crate::entries::Kind;
use crate::error::Result;
use crate::table::Entry;

/// The rules of a workspace. Each time is the last one that is covered, in Unix milliseconds, or 0.
#[derive(Clone, Default, Debug)]
pub struct Privacy {
    /// Everything is removed.
    all_until_ms: u64,
    /// Events lose their payloads.
    payloads_until_ms: u64,
    /// The erased contacts by the key of their hashes.
    contacts: BTreeMap<u64, HashMap<ContactHash, u64>>,
    /// The time of the last erasure of attempts.
    attempts_until_ms: u64,
    /// The erased contacts of the endpoints that these erasures list.
    logs: BTreeMap<String, ErasedLog>,
    /// The latest of all these times.
    until_ms: u64,
}

#[derive(Clone, Default, Debug)]
struct ErasedLog {
    contacts: HashMap<ContactHash, u64>,
    /// The last erasure that does not list the endpoint, which may have had the contact.
    unlisted_until_ms: u64,
}

impl Privacy {
    /// `retention` is the workspace's current one.
    pub fn new(mut erasures: Vec<Erasure>, retention: Retention, now_ms: u64) -> Self {
        let mut privacy = Self::default();
        privacy.restrict(retention, now_ms);
        if retention.deletes_payloads {
            privacy.payloads_until_ms = u64::MAX;
        }
        erasures.sort_by_key(|erasure| erasure.at_ms);
        for Erasure { at_ms, subject } in erasures {
            match subject {
                Erased::Workspace => privacy.all_until_ms = privacy.all_until_ms.max(at_ms),
                Erased::Retention(replaced) => privacy.restrict(replaced, at_ms),
                Erased::Events { key, contact } => {
                    privacy.contacts.entry(key).or_default().insert(contact, at_ms);
                    privacy.until_ms = at_ms;
                }
                Erased::Attempts(listed) => privacy.erase_attempts(&listed, at_ms),
            }
        }
        let times = [privacy.until_ms, privacy.all_until_ms, privacy.payloads_until_ms, privacy.attempts_until_ms];
        Self { until_ms: times.into_iter().max().unwrap_or(0), ..privacy }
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
        let names: BTreeSet<&str> = listed.keys().map(EndpointId::as_str).collect();
        for (_, log) in self.logs.iter_mut().filter(|(endpoint, _)| !names.contains(endpoint.as_str())) {
            log.unlisted_until_ms = at_ms;
        }
        for (endpoint, contact) in listed {
            let unknown = ErasedLog { unlisted_until_ms: self.attempts_until_ms, ..ErasedLog::default() };
            self.logs.entry(endpoint.to_string()).or_insert(unknown).contacts.insert(*contact, at_ms);
        }
        self.attempts_until_ms = at_ms;
    }

    /// Whether any rule covers entries of this time.
    pub fn covers(&self, at_ms: u64) -> bool {
        at_ms <= self.until_ms
    }

    /// Whether events of this time keep their payloads.
    pub fn keeps_payload(&self, at_ms: u64) -> bool {
        at_ms > self.payloads_until_ms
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
            Kind::Event | Kind::Queued if self.is_of_erased_contact(&entry)? => None,
            Kind::Event if !self.keeps_payload(entry.at_ms) => Some(entry.without_payload()),
            Kind::Attempt if entry.at_ms <= self.attempts_until_ms => Some(self.erase_attempt(entry)?),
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

    fn erase_attempt(&self, entry: Entry) -> Result<Entry> {
        let mut attempt = entry.attempt()?;
        let erased_ms = self.logs.get(entry.endpoint()).map_or(self.attempts_until_ms, |log| {
            let listed_ms = attempt.row.contact.and_then(|contact| log.contacts.get(&contact).copied());
            log.unlisted_until_ms.max(listed_ms.unwrap_or(0))
        });
        if entry.at_ms <= erased_ms {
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
