//! Caches recent answers of the name servers, and the names for which they did not answer.
//!
//! Looking up a name for which no server answers holds a permit as long as an attempt lasts. Such a name is therefore
//! remembered for 5 s as silent, and lookups of it fail at once. This applies only if the name servers still answer
//! other queries. Otherwise they were unavailable, and working names would keep failing after the servers
//! are back.

use std::net::IpAddr;
use std::num::NonZeroUsize;
use std::time::Duration;

use lru::LruCache;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::probe::Probe;
use crate::resolve::ADDRESSES_MAX;

/// The maximum number of cached names, and how long an answer is kept at most.
pub const NAMES_MAX: NonZeroUsize = NonZeroUsize::new(4096).expect("it is not 0");
const TTL_MAX: Duration = Duration::from_secs(30);

/// A name is silent if there is no answer for this long. The query has been repeated by then.
const SILENT_AFTER: Duration = Duration::from_secs(2);

/// How long a silent name is remembered. Shorter than the delay before a retry.
const SILENT_FOR: Duration = Duration::from_secs(5);

/// The cached result of a lookup.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CachedAnswer {
    Addresses(Vec<IpAddr>),
    /// No name server answered.
    Silent,
}

/// Recent answers by host name, and when they expire.
pub struct AnswerCache(Mutex<LruCache<String, (Instant, CachedAnswer)>>);

impl Default for AnswerCache {
    fn default() -> Self {
        Self(Mutex::new(LruCache::sparse(NAMES_MAX)))
    }
}

impl AnswerCache {
    /// The cached answer for a name.
    pub fn get(&self, host: &str) -> Option<CachedAnswer> {
        let mut names = self.0.lock();
        let (expires_at, answer) = names.get(host)?;
        (Instant::now() < *expires_at).then(|| answer.clone())
    }

    /// Begins a lookup. If it ends or is cancelled without an answer, the name may be marked as silent.
    pub fn begin<'a>(&'a self, host: &'a str, probe: &'a Probe) -> PendingLookup<'a> {
        PendingLookup { cache: self, probe, host, started_at: Instant::now(), is_answered: false }
    }

    /// Puts addresses ahead of the cached ones of a name.
    pub fn add(&self, host: &str, late: &[IpAddr]) {
        if let Some((_, CachedAnswer::Addresses(addresses))) = self.0.lock().peek_mut(host) {
            addresses.retain(|address| !late.contains(address));
            addresses.splice(..0, late.iter().copied());
            addresses.truncate(ADDRESSES_MAX);
        }
    }

    fn insert(&self, host: &str, answer: CachedAnswer, ttl: Duration) {
        match ttl.is_zero() {
            true => self.0.lock().pop(host),
            false => self.0.lock().put(host.to_owned(), (Instant::now() + ttl.min(TTL_MAX), answer)),
        };
    }
}

/// A lookup in progress.
pub struct PendingLookup<'a> {
    cache: &'a AnswerCache,
    probe: &'a Probe,
    host: &'a str,
    started_at: Instant,
    is_answered: bool,
}

impl PendingLookup<'_> {
    /// Records that the lookup got an answer, with or without addresses.
    pub fn record_answer(&mut self) {
        self.is_answered = true;
    }

    /// Ends the lookup and caches the addresses for the time `ttl`.
    pub fn complete(mut self, addresses: Vec<IpAddr>, ttl: Duration) {
        self.record_answer();
        self.cache.insert(self.host, CachedAnswer::Addresses(addresses), ttl);
    }
}

impl Drop for PendingLookup<'_> {
    fn drop(&mut self) {
        if !self.is_answered && self.started_at.elapsed() >= SILENT_AFTER && self.probe.is_up(self.started_at) {
            self.cache.insert(self.host, CachedAnswer::Silent, SILENT_FOR);
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn insert(cache: &AnswerCache, host: &str, seconds: u64) {
        cache.begin(host, &Probe::default()).complete(vec![], Duration::from_secs(seconds));
    }

    #[tokio::test(start_paused = true)]
    async fn the_cache_is_limited_in_size_and_time() {
        let cache = AnswerCache::default();
        insert(&cache, "expired", 0);
        assert_eq!(cache.get("expired"), None);
        insert(&cache, "a", 3600);
        assert!(cache.get("a").is_some());
        advance(TTL_MAX).await;
        assert_eq!(cache.get("a"), None);
        for n in 0..3 * NAMES_MAX.get() {
            insert(&cache, &n.to_string(), 30);
            assert!(cache.0.lock().len() <= NAMES_MAX.get());
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_full_cache_keeps_the_names_that_are_in_use() {
        let cache = AnswerCache::default();
        insert(&cache, "busy", 30);
        for n in 0..2 * NAMES_MAX.get() {
            insert(&cache, &n.to_string(), 30);
            assert!(cache.get("busy").is_some(), "after {n} other names");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_name_without_an_answer_is_remembered_as_silent_for_five_seconds() {
        let (cache, probe) = (AnswerCache::default(), Probe::default());
        let cancelled_early = cache.begin("early", &probe);
        let silent = cache.begin("silent", &probe);
        advance(SECOND).await;
        drop(cancelled_early);
        probe.record_answer();
        advance(SECOND).await;
        drop(silent);
        assert_eq!((cache.get("early"), cache.get("silent")), (None, Some(CachedAnswer::Silent)));
        advance(SILENT_FOR).await;
        assert_eq!(cache.get("silent"), None);
    }

    #[tokio::test(start_paused = true)]
    async fn no_name_is_marked_as_silent_while_the_name_servers_are_unavailable() {
        let (cache, probe) = (AnswerCache::default(), Probe::default());
        let silent = cache.begin("silent", &probe);
        probe.record_answer(); // The last one before the outage.
        advance(5 * SECOND).await;
        drop(silent);
        assert_eq!(cache.get("silent"), None);
    }
}
