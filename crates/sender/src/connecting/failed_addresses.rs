//! Chooses among the addresses of a host after a request has failed.
//!
//! A URL's *home* is the address that delivered last. After a failure at any other address, the next request returns home.
//! Otherwise it goes to the address with the lowest penalty, which grows with each failure since the last delivery.
//!
//! A URL that has left an address stays away until its new home fails. Rejected: trying the address again after some time.
//! If it is broken for good, those attempts use up the error quota of a workspace with many endpoints.
//!
//! This is kept per workspace and URL. Many customers can share a host, and the errors of one must not steer the others.
//!
//! A 4xx other than 403, 404 or 421 does not move a URL away from home. An event's third, fifth and later odd attempts
//! always go home, so with more than two addresses it can use up its attempts before a working one is found.
//!
//! One address may be a server that does not know the URL. A 410 therefore disables the endpoint at once only if it
//! comes from home, or from the first address while nothing is remembered. From another address, it fails the attempt
//! with `protocol`, unless the previous request got a 410 too or failed at the same address.

use std::net::IpAddr;
use std::num::NonZeroUsize;
use std::sync::Arc;

use lru::LruCache;
use parking_lot::Mutex;
use recadero_core::ids::WorkspaceId;
use url::Url;

use crate::client::Connections;
use crate::resolve::ADDRESSES_MAX;

/// How many URLs are remembered with their failures, and how many with their home.
const URLS_MAX: NonZeroUsize = NonZeroUsize::new(4096).expect("it is not 0");

/// An error often passes. An alternative that refuses us, as an allow list or a default virtual host does, will probably do
/// so again. It misses its next chance, so that an event's last retry is not spent on it.
const ERROR_PENALTY: u32 = 1;
const REFUSAL_PENALTY: u32 = 2;

pub type Target = (WorkspaceId, Arc<Url>);

/// What is known about the URLs whose hosts have several addresses.
pub struct FailedAddresses(Mutex<Urls>);

/// The two are apart, so that any number of URLs that work does not evict one that waits for its retry.
struct Urls {
    failures: LruCache<Target, Failures>,
    homes: LruCache<Target, IpAddr>,
}

/// The failures of one URL.
#[derive(Clone)]
pub struct Failures {
    home: Option<IpAddr>,
    /// The one that failed last comes last.
    addresses: Vec<FailedAddress>,
    must_go_home: bool,
}

#[derive(Clone)]
struct FailedAddress {
    address: IpAddr,
    penalty: u32,
    status: Option<u16>,
    is_refusal: bool,
    /// Whether a request came here while the address was avoided, because other URLs keep connections to it.
    is_in_pool: bool,
}

impl Default for FailedAddresses {
    fn default() -> Self {
        Self(Mutex::new(Urls { failures: LruCache::sparse(URLS_MAX), homes: LruCache::sparse(URLS_MAX) }))
    }
}

impl FailedAddresses {
    /// The failures of a URL at addresses that have not delivered since.
    pub fn of(&self, target: &Target) -> Option<Failures> {
        let mut urls = self.0.lock();
        let failures = urls.failures.get(target)?;
        if failures.addresses.is_empty() {
            urls.failures.pop(target);
            return None;
        }
        Some(failures.clone())
    }

    pub fn record_delivery(&self, target: Target, address: IpAddr) {
        let mut urls = self.0.lock();
        if let Some(failures) = urls.failures.peek_mut(&target) {
            failures.home = Some(address);
            failures.addresses.retain(|failed| failed.address != address);
            for failed in &mut failures.addresses {
                failed.penalty = 0;
            }
        }
        urls.homes.put(target, address);
    }

    /// Records a status that the endpoint does not accept, or a missing response. Returns whether the address is avoided.
    pub fn record_failure(&self, target: Target, address: IpAddr, status: Option<u16>) -> bool {
        let mut urls = self.0.lock();
        let known = urls.failures.peek(&target);
        let home = known.map_or_else(|| urls.homes.peek(&target).copied(), |failures| failures.home);
        let is_home = home == Some(address);
        let is_refusal = match status {
            None | Some(500..) => false,
            Some(..=399 | 403 | 404 | 421) => !is_home,
            // At home, any other 4xx concerns the request.
            Some(_) if is_home => return false,
            Some(401 | 405 | 410) => true,
            // Without a known delivery, this may be the right server, which rejects one event.
            Some(_) => home.is_some(),
        };
        let failures =
            urls.failures.get_or_insert_mut(target, || Failures { home, addresses: Vec::new(), must_go_home: false });
        failures.add(address, status, is_refusal);
        true
    }

    /// Whether the URL may still exist although this address has answered 410, because the previous request ended otherwise
    /// at another, or another URL's failures have steered the connection here. `failures` are those that were known when the
    /// request began.
    pub fn doubts_gone(&self, target: &Target, failures: Option<&Failures>, address: IpAddr, is_steered: bool) -> bool {
        let home = failures.map_or_else(|| self.0.lock().homes.peek(target).copied(), |failures| failures.home);
        match failures.and_then(Failures::previous) {
            _ if home == Some(address) => false,
            Some(previous) => previous.address != address && previous.status != Some(410),
            None => home.is_some() || is_steered,
        }
    }

    /// Forgets the failures of a URL whose host has only one address left.
    pub fn forget(&self, target: &Target) {
        self.0.lock().failures.pop(target);
    }
}

impl Failures {
    /// Sends the third, fifth and further odd attempts of an event home. Otherwise an event could always follow the failure
    /// of another lane's event, and spend all its attempts on alternatives.
    pub fn for_attempt(self, number: u32) -> Self {
        Self { must_go_home: number > 1 && number % 2 == 1, ..self }
    }

    /// The failure of the previous request, unless that one was delivered.
    fn previous(&self) -> Option<&FailedAddress> {
        self.addresses.last().filter(|last| last.penalty > 0)
    }

    /// Puts a host's addresses into the order in which they are dialled.
    pub fn sort(&self, addresses: &mut [IpAddr]) {
        let home = self.home.or_else(|| self.likely_home());
        let returns_home = self.must_go_home || self.addresses.last().is_some_and(|last| Some(last.address) != home);
        addresses.sort_by_key(|address| {
            let is_home = Some(*address) == home;
            let index = self.index_of(*address);
            let penalty = index.map_or(0, |index| self.addresses[index].penalty);
            (!(is_home && returns_home), penalty, !is_home, index)
        });
    }

    /// The connections for the next request. The shared pool knows only hosts, so it may lead to an avoided address.
    pub fn connections(&self) -> Connections {
        if self.addresses.iter().any(|failed| failed.penalty > 0) {
            return Connections::New;
        }
        match self.home {
            Some(home) if self.addresses.iter().any(|failed| failed.is_in_pool) => Connections::PooledAt(home),
            _ => Connections::Pooled,
        }
    }

    /// Without a known delivery: if one address refuses us, another that has only had an error is the best guess.
    fn likely_home(&self) -> Option<IpAddr> {
        if !self.addresses.iter().any(|failed| failed.is_refusal) {
            return None;
        }
        self.addresses.iter().find(|failed| !failed.is_refusal).map(|failed| failed.address)
    }

    fn add(&mut self, address: IpAddr, status: Option<u16>, is_refusal: bool) {
        let penalty = if is_refusal { REFUSAL_PENALTY } else { ERROR_PENALTY };
        let mut failed = FailedAddress { address, penalty, status, is_refusal, is_in_pool: false };
        let has_used_pool = self.connections() == Connections::Pooled;
        if let Some(index) = self.index_of(address) {
            let earlier = self.addresses.remove(index);
            failed.penalty = earlier.penalty.saturating_add(penalty);
            failed.is_in_pool = earlier.is_in_pool || has_used_pool;
        } else if self.addresses.len() == ADDRESSES_MAX {
            self.addresses.remove(0);
        }
        self.addresses.push(failed);
    }

    fn index_of(&self, address: IpAddr) -> Option<usize> {
        self.addresses.iter().position(|failed| failed.address == address)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sends a request for each status to the first of so many addresses. Returns their numbers.
    fn addresses(count: u8, statuses: &[u16]) -> Vec<u8> {
        let known = FailedAddresses::default();
        let target = (WorkspaceId::trusted("w"), Arc::new(Url::parse("https://a.example").unwrap()));
        let send = |status: &u16| {
            let mut addresses = Vec::from_iter((1..=count).map(|number| IpAddr::from([1, 1, 1, number])));
            if let Some(failures) = known.of(&target) {
                failures.sort(&mut addresses);
            }
            if *status == 200 {
                known.record_delivery(target.clone(), addresses[0]);
            } else {
                known.record_failure(target.clone(), addresses[0], Some(*status));
            }
            let IpAddr::V4(address) = addresses[0] else { unreachable!() };
            address.octets()[3]
        };
        statuses.iter().map(send).collect()
    }

    #[test]
    fn a_url_stays_with_the_address_that_delivers_until_that_fails() {
        assert_eq!(addresses(2, &[502, 200, 200, 502, 200, 200]), [1, 2, 2, 2, 1, 1]);
        assert_eq!(addresses(4, &[502, 200, 502, 200, 502, 200]), [1, 2, 2, 3, 3, 4]);
    }

    #[test]
    fn each_address_is_tried_while_the_one_that_delivered_stays_broken() {
        assert_eq!(addresses(4, &[200, 502, 403, 502, 500, 502, 200]), [1, 1, 2, 1, 3, 1, 4]);
        assert_eq!(addresses(4, &[502; 5]), [1, 2, 3, 4, 1]);
    }

    #[test]
    fn an_alternative_that_refuses_us_misses_only_its_next_chance() {
        for status in [204, 301, 401, 403, 404, 410] {
            assert_eq!(addresses(2, &[200, 502, status, 502, 502, 200, 200]), [1, 1, 2, 1, 1, 2, 2]);
            assert_eq!(addresses(2, &[502, status, 502, 502, 200, 200]), [1, 2, 1, 1, 2, 2]);
        }
    }

    #[test]
    fn a_first_410_is_doubted_on_a_connection_that_a_neighbour_has_opened_to_another_address() {
        let known = FailedAddresses::default();
        let target = (WorkspaceId::trusted("w"), Arc::new(Url::parse("https://a.example").unwrap()));
        let [home, other] = [1, 2].map(|number| IpAddr::from([1, 1, 1, number]));
        let doubts = |address| known.doubts_gone(&target, known.of(&target).as_ref(), address, false);
        assert!(!doubts(other));
        for _ in 0..2 {
            known.record_delivery(target.clone(), home);
            assert!(doubts(other) && !doubts(home));
            known.record_failure(target.clone(), other, Some(410));
            assert!(!doubts(other));
        }
    }

    #[test]
    fn the_refusal_of_an_event_moves_no_request() {
        assert_eq!(addresses(4, &[200, 422, 422, 401, 200]), [1; 5]);
        assert_eq!(addresses(2, &[502, 200, 429, 422, 200]), [1, 2, 2, 2, 2]);
        assert_eq!(addresses(2, &[429, 403, 429, 200]), [1, 2, 1, 1]);
        assert_eq!(addresses(3, &[400, 503, 503, 400, 503, 503, 200]), [1, 2, 3, 1, 2, 3, 1]);
    }

    #[test]
    fn a_url_that_has_never_delivered_leaves_an_address_that_forbids_us() {
        assert_eq!(addresses(3, &[403, 401, 200, 200]), [1, 2, 3, 3]);
        assert_eq!(addresses(2, &[405, 200, 200]), [1, 2, 2]);
        assert_eq!(addresses(4, &[429, 403, 200]), [1, 2, 1]);
        assert_eq!(addresses(2, &[403, 502, 502, 200]), [1, 2, 2, 2]);
    }
}
