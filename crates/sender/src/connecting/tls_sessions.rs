//! Keeps TLS sessions, so that a new connection to a known host needs no certificates and signatures.
//!
//! A resumed session shows no certificate, and brings a ticket for the next one. So the sessions of a host end an hour after
//! a full handshake, or with the certificates that it has shown.
//!
//! Rejected: rustls's cache with a larger size. It keeps eight tickets per host, each with a copy of the certificate chain,
//! and evicts the host that was added first, however busy it is.

use std::fmt;
use std::num::NonZeroUsize;
use std::time::Duration;

use lru::LruCache;
use parking_lot::Mutex;
use recadero_core::process::clock::Clock;
use rustls::NamedGroup;
use rustls::client::{ClientSessionStore, Tls12ClientSessionValue, Tls13ClientSessionValue};
use rustls::pki_types::ServerName;

/// The maximum number of hosts with sessions.
const HOSTS_MAX: NonZeroUsize = NonZeroUsize::new(4096).expect("it is not 0");

/// The maximum number of TLS 1.3 tickets per host. Each is used once, and its connection brings a new one.
const TICKETS_MAX: usize = 2;

/// For how long sessions replace a full handshake.
const RESUMED_FOR: Duration = Duration::from_secs(60 * 60);

/// The sessions of the hosts that were connected most recently.
pub struct TlsSessions {
    hosts: Mutex<LruCache<ServerName<'static>, Host>>,
    clock: Clock,
}

#[derive(Default)]
struct Host {
    group: Option<NamedGroup>,
    /// Until when its sessions may be resumed, on the monotonic clock.
    verified_until: Duration,
    tls12: Option<Tls12ClientSessionValue>,
    /// The newest is last.
    tickets: Vec<Tls13ClientSessionValue>,
}

impl TlsSessions {
    pub fn new(clock: Clock) -> Self {
        Self { hosts: Mutex::new(LruCache::sparse(HOSTS_MAX)), clock }
    }

    /// Records a full handshake, whose certificates are valid for this long, if that is known.
    pub fn record_handshake(&self, name: &ServerName<'_>, valid_for: Option<Duration>) {
        let now = self.clock.monotonic();
        let until = now + valid_for.map_or(RESUMED_FOR, |valid_for| valid_for.min(RESUMED_FOR));
        self.save(name.to_owned(), |host| {
            if now < host.verified_until {
                // The sessions of an earlier handshake are still there, and it may have shown another certificate.
                host.verified_until = host.verified_until.min(until);
            } else {
                *host = Host { verified_until: until, ..Host::default() };
            }
        });
    }

    fn resume<T>(&self, name: &ServerName<'_>, session: impl FnOnce(&mut Host) -> Option<T>) -> Option<T> {
        let now = self.clock.monotonic();
        self.find(name, |host| if now < host.verified_until { session(host) } else { None })
    }

    fn save(&self, name: ServerName<'static>, change: impl FnOnce(&mut Host)) {
        change(self.hosts.lock().get_or_insert_mut(name, Host::default));
    }

    fn find<T>(&self, name: &ServerName<'_>, part: impl FnOnce(&mut Host) -> Option<T>) -> Option<T> {
        self.hosts.lock().get_mut(&name.to_owned()).and_then(part)
    }
}

impl ClientSessionStore for TlsSessions {
    fn set_kx_hint(&self, name: ServerName<'static>, group: NamedGroup) {
        self.save(name, |host| host.group = Some(group));
    }

    fn kx_hint(&self, name: &ServerName<'_>) -> Option<NamedGroup> {
        self.resume(name, |host| host.group)
    }

    fn set_tls12_session(&self, name: ServerName<'static>, session: Tls12ClientSessionValue) {
        self.save(name, |host| host.tls12 = Some(session));
    }

    fn tls12_session(&self, name: &ServerName<'_>) -> Option<Tls12ClientSessionValue> {
        self.resume(name, |host| host.tls12.clone())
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
        self.resume(name, |host| host.tickets.pop())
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
        let sessions = TlsSessions::new(Clock::system());
        let name = |number: usize| ServerName::try_from(format!("h{number}.example")).unwrap();
        for number in (0..4096).chain([0, 4096]) {
            sessions.record_handshake(&name(number), None);
            sessions.set_kx_hint(name(number), NamedGroup::X25519);
        }
        let forgotten: Vec<_> = (0..=4096).filter(|number| sessions.kx_hint(&name(*number)).is_none()).collect();
        assert_eq!(forgotten, [1]);
    }

    #[test]
    fn the_hint_for_the_key_exchange_ends_with_the_sessions() {
        let sessions = TlsSessions::new(Clock::system());
        let name = ServerName::try_from("h.example").unwrap();
        sessions.record_handshake(&name, Some(Duration::ZERO));
        sessions.set_kx_hint(name.clone(), NamedGroup::secp384r1);
        assert_eq!(sessions.kx_hint(&name), None);
        sessions.record_handshake(&name, None);
        assert_eq!(sessions.kx_hint(&name), None);
    }
}
