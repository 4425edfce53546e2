//! Remembers at which of a host's addresses a URL has failed, so that its retry goes to another one. If that one fails too,
//! in any way, the next request returns to the address that has delivered.
//!
//! This is kept per URL and not per host. Many customers can share a host, and the errors of one must not steer the others.

use std::net::IpAddr;
use std::num::NonZeroUsize;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use lru::LruCache;
use url::Url;

use crate::resolve::ADDRESSES_MAX;

/// How many URLs are remembered with their failures, and how many with their last delivery.
const URLS_MAX: NonZeroUsize = NonZeroUsize::new(4096).expect("it is not 0");

/// For how long after its last failure a URL that works again avoids addresses. An address that stays broken costs one
/// failed attempt in each such period.
const AVOIDED_FOR: Duration = Duration::from_secs(10 * 60);

/// The failures of one URL.
#[derive(Clone, Default)]
pub struct Failures {
    /// The address that is dialled first.
    preferred: Option<IpAddr>,
    /// Those that are dialled last. The one that failed last comes last.
    avoided: Vec<IpAddr>,
    /// An alternative that has answered 4xx, as an allow list or a default virtual host does. It misses its next chance, so
    /// that an event's last retry is not spent on it.
    refusing: Option<IpAddr>,
    /// The address that has answered 200, after an alternative has answered another 2xx. Only a retry shows that the endpoint
    /// does not accept that status.
    for_retries: Option<IpAddr>,
    /// Whether the last request has failed. The pool may have further connections to its address.
    pub needs_new_connection: bool,
    /// Whether the pool has led back to an avoided address, because other URLs of the host keep connections there.
    pub avoids_pool: bool,
    /// When the last failure was, in monotonic time.
    last_at: Duration,
}

impl Failures {
    /// Puts a host's addresses into the order in which they are dialled.
    pub fn sort(&self, addresses: &mut [IpAddr]) {
        let rank = |address: &IpAddr| self.avoided.iter().position(|avoided| avoided == address);
        addresses
            .sort_by_key(|address| (self.preferred != Some(*address), self.refusing == Some(*address), rank(address)));
    }
}

/// What is known about the URLs whose hosts have several addresses.
pub struct FailedAddresses(Mutex<Urls>);

struct Urls {
    failures: LruCache<Arc<Url>, Failures>,
    /// The address and the status of the last delivery. They only matter after a failure.
    deliveries: LruCache<Arc<Url>, (IpAddr, u16)>,
}

impl Default for FailedAddresses {
    fn default() -> Self {
        Self(Mutex::new(Urls { failures: LruCache::sparse(URLS_MAX), deliveries: LruCache::sparse(URLS_MAX) }))
    }
}

impl FailedAddresses {
    /// The recent failures of a URL. The request after a failure always learns of it, however long its retry delay is.
    pub fn of(&self, url: &Arc<Url>, is_retry: impl Fn() -> bool, now: Duration) -> Option<Failures> {
        let mut urls = self.lock();
        let failures = urls.failures.peek_mut(url)?;
        if failures.for_retries.is_some() && is_retry() {
            failures.refusing = failures.preferred;
            failures.preferred = failures.for_retries.take();
            failures.needs_new_connection = true;
        }
        if failures.needs_new_connection || now < failures.last_at + AVOIDED_FOR {
            return Some(failures.clone());
        }
        urls.failures.pop(url);
        None
    }

    /// Records how a request has ended: with a status, or without a response. `address` is `None` if the host has only one,
    /// or if none has connected. Returns whether its connection has to leave the pool.
    pub fn record(&self, url: &Arc<Url>, address: Option<IpAddr>, status: Option<u16>, now: Duration) -> bool {
        let mut urls = self.lock();
        if address.is_none() && status.is_some() {
            urls.failures.pop(url);
            return false;
        }
        let delivery = urls.deliveries.peek(url).copied();
        let elsewhere = delivery.filter(|(delivering, _)| Some(*delivering) != address);
        if let (Some(address), Some(status @ 200..=299)) = (address, status) {
            if status != 200
                && let Some((delivering, 200)) = elsewhere
                && let Some(failures) = urls.failures.peek_mut(url)
                // If no retry has followed the previous such answer, the endpoint accepts it.
                && failures.for_retries.is_none()
            {
                failures.preferred = Some(address);
                failures.for_retries = Some(delivering);
                failures.needs_new_connection = false;
                return true;
            }
            urls.record_delivery(url, address, status);
            return false;
        }
        let blames_address = address.is_some() && status.is_none_or(depends_on_address);
        // The address that delivers can refuse an event. Only a refusal of the sender is a reason to leave it.
        let is_searching = |it: &Failures| it.needs_new_connection || matches!(status, None | Some(401 | 403));
        let may_be_allow_list = delivery.is_none() && matches!(status, Some(401 | 403));
        if !blames_address
            && !may_be_allow_list
            && elsewhere.is_none()
            && !urls.failures.peek(url).is_some_and(is_searching)
        {
            return false;
        }
        let failures = urls.failures.get_or_insert_mut(url.clone(), Failures::default);
        failures.avoids_pool |=
            !failures.needs_new_connection && address.is_some_and(|it| failures.avoided.contains(&it));
        failures.avoided.retain(|avoided| Some(*avoided) != address);
        let has_returned = address.is_some() && failures.preferred == address;
        failures.preferred = match delivery {
            Some(_) => elsewhere.map(|(delivering, _)| delivering),
            // No delivery is known. An address that has had an error is more promising than one that refuses us.
            None if !blames_address && failures.preferred.is_none() => failures.avoided.last().copied(),
            None => None,
        };
        if failures.avoided.len() == ADDRESSES_MAX {
            failures.avoided.remove(0);
        }
        failures.avoided.extend(address);
        if matches!(status, Some(400..=499)) && failures.preferred.is_some() {
            failures.refusing = address;
        } else if !has_returned {
            failures.refusing = None;
        }
        failures.needs_new_connection = true;
        failures.for_retries = None;
        failures.last_at = now;
        true
    }

    fn lock(&self) -> MutexGuard<'_, Urls> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Urls {
    fn record_delivery(&mut self, url: &Arc<Url>, address: IpAddr, status: u16) {
        self.deliveries.put(url.clone(), (address, status));
        if let Some(failures) = self.failures.peek_mut(url) {
            failures.preferred = Some(address);
            failures.refusing = None;
            failures.for_retries = None;
            failures.avoided.retain(|avoided| *avoided != address);
            failures.needs_new_connection = false;
        }
    }
}

/// Whether another server of the same host may well give a better answer than this status.
fn depends_on_address(status: u16) -> bool {
    matches!(status, 404 | 421 | 500..)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn addresses_for(requests: &[(u64, u16)]) -> Vec<u8> {
        addresses_among(4, requests)
    }

    /// Sends a request for each status, at these seconds, to the first of so many addresses. Returns their numbers.
    fn addresses_among(count: u8, requests: &[(u64, u16)]) -> Vec<u8> {
        let known = FailedAddresses::default();
        let url = Arc::new(Url::parse("https://a.example").unwrap());
        let send = |(seconds, status): &(u64, u16)| {
            let now = Duration::from_secs(*seconds);
            let mut addresses = Vec::from_iter((1..=count).map(|number| IpAddr::from([1, 1, 1, number])));
            known.of(&url, || false, now).unwrap_or_default().sort(&mut addresses);
            known.record(&url, Some(addresses[0]), Some(*status), now);
            let IpAddr::V4(address) = addresses[0] else { unreachable!() };
            address.octets()[3]
        };
        requests.iter().map(send).collect()
    }

    #[test]
    fn an_address_is_avoided_for_ten_minutes_or_until_the_retry() {
        assert_eq!(addresses_for(&[(0, 502), (30, 200), (599, 200), (600, 200)]), [1, 2, 2, 1]);
        assert_eq!(addresses_for(&[(0, 502), (3_600, 200), (3_601, 200)]), [1, 2, 1]);
    }

    #[test]
    fn each_address_is_tried_while_the_one_that_delivered_stays_broken() {
        assert_eq!(addresses_for(&[200, 502, 403, 502, 500, 502, 200].map(|it| (0, it))), [1, 1, 2, 1, 3, 1, 4]);
        assert_eq!(addresses_for(&[(0, 502); 5]), [1, 2, 3, 4, 1]);
    }

    #[test]
    fn an_alternative_that_refuses_us_misses_only_its_next_chance() {
        for status in [401, 403, 404] {
            let requests = [200, 502, status, 502, 502, 200, 200].map(|it| (0, it));
            assert_eq!(addresses_among(2, &requests), [1, 1, 2, 1, 1, 2, 2]);
            assert_eq!(
                addresses_among(3, &[200, 502, status, 502, 502, 502, 200].map(|it| (0, it))),
                [1, 1, 2, 1, 3, 1, 2]
            );
        }
    }

    #[test]
    fn the_refusal_of_an_event_moves_no_request() {
        assert_eq!(addresses_for(&[422, 200, 422, 200].map(|it| (0, it))), [1; 4]);
        assert_eq!(addresses_among(2, &[502, 200, 429, 422, 200].map(|it| (0, it))), [1, 2, 2, 2, 2]);
    }

    #[test]
    fn an_alternative_with_another_2xx_is_kept_unless_the_event_is_retried() {
        assert_eq!(addresses_among(2, &[200, 502, 202, 202, 202].map(|it| (0, it))), [1, 1, 2, 2, 2]);
        assert_eq!(addresses_among(2, &[200, 502, 202, 202, 429, 202].map(|it| (0, it))), [1, 1, 2, 2, 2, 2]);
    }

    #[test]
    fn a_url_that_has_never_delivered_leaves_an_address_that_forbids_us() {
        assert_eq!(addresses_among(2, &[403, 200, 200].map(|it| (0, it))), [1, 2, 2]);
    }
}
