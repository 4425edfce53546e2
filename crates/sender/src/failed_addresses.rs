//! Remembers at which of a host's addresses a URL has failed, so that its retry goes to another one.
//!
//! This is kept per URL and not per host. Many customers can share a host, and the errors of one must not steer the others.

use std::net::IpAddr;
use std::num::NonZeroUsize;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use lru::LruCache;
use url::Url;

use crate::resolve::ADDRESSES_MAX;

/// How many URLs are remembered.
const URLS_MAX: NonZeroUsize = NonZeroUsize::new(4096).expect("it is not 0");

/// The failures of one URL.
#[derive(Clone, Default)]
pub struct Failures {
    /// The address that failed last comes last.
    pub addresses: Vec<IpAddr>,
    /// Whether the last request has failed. The pool may have further connections to its address.
    pub needs_new_connection: bool,
}

/// The failures of URLs whose hosts have several addresses.
pub struct FailedAddresses(Mutex<LruCache<Arc<Url>, Failures>>);

impl Default for FailedAddresses {
    fn default() -> Self {
        Self(Mutex::new(LruCache::sparse(URLS_MAX)))
    }
}

impl FailedAddresses {
    /// The failures of a URL, if it has had any.
    pub fn of(&self, url: &Arc<Url>) -> Option<Failures> {
        self.lock().peek(url).cloned()
    }

    /// Records that a request has failed at an address.
    pub fn record_failure(&self, url: &Arc<Url>, address: IpAddr) {
        let mut urls = self.lock();
        let failures = urls.get_or_insert_mut(url.clone(), Failures::default);
        failures.needs_new_connection = true;
        failures.addresses.retain(|failed| *failed != address);
        if failures.addresses.len() == ADDRESSES_MAX {
            failures.addresses.remove(0);
        }
        failures.addresses.push(address);
    }

    /// Records that a request has ended in any other way. New connections keep their order of addresses.
    pub fn record_other(&self, url: &Arc<Url>) {
        if let Some(failures) = self.lock().peek_mut(url) {
            failures.needs_new_connection = false;
        }
    }

    fn lock(&self) -> MutexGuard<'_, LruCache<Arc<Url>, Failures>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Whether another server of the same host may well give a better answer than this status.
pub fn depends_on_address(status: u16) -> bool {
    matches!(status, 404 | 421 | 500..)
}
