//! Keeps TLS sessions, so that a new connection to a known host needs no certificates and signatures.
//!
//! Rejected: rustls's cache with a larger size. It keeps eight tickets per host, each with a copy of the certificate chain,
//! and evicts the host that was added first, however busy it is.

use std::fmt;
use std::num::NonZeroUsize;
use std::sync::{Mutex, PoisonError};

use lru::LruCache;
use rustls::NamedGroup;
use rustls::client::{ClientSessionStore, Tls12ClientSessionValue, Tls13ClientSessionValue};
use rustls::pki_types::ServerName;

/// The maximum number of hosts with sessions.
const HOSTS_MAX: NonZeroUsize = NonZeroUsize::new(4096).expect("it is not 0");

/// The maximum number of TLS 1.3 tickets per host. Each is used once, and its connection brings a new one.
const TICKETS_MAX: usize = 2;

/// The sessions of the hosts that were connected most recently.
pub struct TlsSessions(Mutex<LruCache<ServerName<'static>, Host>>);

#[derive(Default)]
struct Host {
    group: Option<NamedGroup>,
    tls12: Option<Tls12ClientSessionValue>,
    /// The newest is last.
    tickets: Vec<Tls13ClientSessionValue>,
}

impl Default for TlsSessions {
    fn default() -> Self {
        Self(Mutex::new(LruCache::sparse(HOSTS_MAX)))
    }
}

impl TlsSessions {
    fn save(&self, name: ServerName<'static>, change: impl FnOnce(&mut Host)) {
        change(self.0.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert_mut(name, Host::default));
    }

    fn find<T>(&self, name: &ServerName<'_>, part: impl FnOnce(&mut Host) -> Option<T>) -> Option<T> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).get_mut(&name.to_owned()).and_then(part)
    }
}

impl ClientSessionStore for TlsSessions {
    fn set_kx_hint(&self, name: ServerName<'static>, group: NamedGroup) {
        self.save(name, |host| host.group = Some(group));
    }

    fn kx_hint(&self, name: &ServerName<'_>) -> Option<NamedGroup> {
        self.find(name, |host| host.group)
    }

    fn set_tls12_session(&self, name: ServerName<'static>, session: Tls12ClientSessionValue) {
        self.save(name, |host| host.tls12 = Some(session));
    }

    fn tls12_session(&self, name: &ServerName<'_>) -> Option<Tls12ClientSessionValue> {
        self.find(name, |host| host.tls12.clone())
    }

    fn remove_tls12_session(&self, name: &ServerName<'static>) {
        self.find(name, |host| host.tls12.take());
    }

    fn insert_tls13_ticket(&self, name: ServerName<'static>, ticket: Tls13ClientSessionValue) {
        self.save(name, |host| {
            if host.tickets.len() == TICKETS_MAX {
                host.tickets.remove(0);
            }
            host.tickets.push(ticket);
        });
    }

    fn take_tls13_ticket(&self, name: &ServerName<'static>) -> Option<Tls13ClientSessionValue> {
        self.find(name, |host| host.tickets.pop())
    }
}

/// Sessions contain secrets.
impl fmt::Debug for TlsSessions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TlsSessions").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn beyond_4096_hosts_the_one_that_was_used_least_recently_is_forgotten() {
        let sessions = TlsSessions::default();
        let name = |number: usize| ServerName::try_from(format!("h{number}.example")).unwrap();
        (0..4096).chain([0, 4096]).for_each(|number| sessions.set_kx_hint(name(number), NamedGroup::X25519));
        let forgotten: Vec<_> = (0..=4096).filter(|number| sessions.kx_hint(&name(*number)).is_none()).collect();
        assert_eq!(forgotten, [1]);
    }
}
