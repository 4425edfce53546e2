//! What a receiver's responses say about reusing its connections. [`crate::kept_connections::open_connections`] enforces the times.
//!
//! - A receiver can announce how long it keeps idle connections (`Keep-Alive: timeout=5`). Its connection is retired
//!   shortly before that. hyper itself honours `Connection: close`.
//! - A receiver that closes the connection after each response without announcing it is remembered for five minutes.
//!   During that time, each of its requests gets a new connection.

use std::collections::HashMap;
use std::time::Duration;

use http::header::SERVER;
use http::{HeaderMap, HeaderName};
use parking_lot::Mutex;
use recadero_core::process::clock::Clock;
use recadero_core::webhook::IDLE_MAX;
use url::Url;

use crate::kept_connections::repeat::Unanswered;

/// How long a connection may be idle if its death would not be noticed, or if nothing shows that it works. Below the 5 s
/// after which Node and Apache close it.
pub const CAUTIOUS_IDLE_MAX: Duration = Duration::from_secs(4);

/// The shortest idle time that is taken for a server's timeout: one second, as it looks from a distance.
pub const IDLE_TIMEOUT_MIN: Duration = Duration::from_millis(700);

/// How the `Server` header begins for servers that by default serve one connection at a time and never close it: Python's
/// `http.server` and Perl's `HTTP::Daemon`. An idle connection locks out all others, including other Recadero processes.
const SERIAL_SERVERS: [&[u8]; 3] = [b"BaseHTTP/", b"SimpleHTTP/", b"libwww-perl-daemon/"];

/// How long a connection to such a server may be idle.
const SERIAL_IDLE_MAX: Duration = Duration::from_millis(500);

const KEEP_ALIVE: HeaderName = HeaderName::from_static("keep-alive");

/// How long before the receiver's timeout a connection is retired. If the timeout is shorter than two
/// seconds, half of it is used instead.
const MARGIN_MAX: Duration = Duration::from_secs(1);

/// A connection that ends this soon after a response was not closed because it was idle.
const CLOSED_AT_ONCE: Duration = Duration::from_secs(1);

/// How many connections in a row must be closed at once before the host is remembered. A single one may be a restart.
const CLOSED_IN_A_ROW: u32 = 2;

/// How long a host is remembered.
pub const REMEMBERED_FOR: Duration = Duration::from_secs(300);

/// The maximum number of remembered hosts.
const HOSTS_MAX: usize = 4096;

/// How long a connection may be reused after a response, if the response limits it.
fn reusable_for(headers: &HeaderMap) -> Option<Duration> {
    let values = headers.get_all(KEEP_ALIVE).into_iter().filter_map(|value| value.to_str().ok());
    let timeout = |parameter: &str| {
        let (name, value) = parameter.split_once('=')?;
        let value = value.trim().trim_matches('"');
        if name.trim().eq_ignore_ascii_case("timeout") { value.parse().ok() } else { None }
    };
    let seconds = values.flat_map(|value| value.split(',')).find_map(timeout)?;
    Some(before_timeout(Duration::from_secs(seconds)))
}

/// How long a connection may be idle if the receiver closes it after `timeout`.
pub fn before_timeout(timeout: Duration) -> Duration {
    timeout - MARGIN_MAX.min(timeout / 2)
}

/// How long a connection may be idle after a response with these headers.
pub fn idle_max(headers: &HeaderMap) -> Duration {
    let server = headers.get(SERVER).map(|server| server.as_bytes()).unwrap_or_default();
    let is_serial = SERIAL_SERVERS.iter().any(|name| server.starts_with(name));
    reusable_for(headers).unwrap_or(Duration::MAX).min(if is_serial { SERIAL_IDLE_MAX } else { IDLE_MAX })
}

/// The hosts that close the connection after each response.
pub struct ClosingHosts {
    hosts: Mutex<HashMap<String, Host>>,
    clock: Clock,
}

struct Host {
    /// The number of connections in a row that were closed at once.
    closed_in_a_row: u32,
    /// When the entry expires.
    expires_at: Duration,
}

impl ClosingHosts {
    /// Creates an empty set.
    pub fn new(clock: Clock) -> Self {
        Self { hosts: Mutex::default(), clock }
    }

    /// Whether the host of a URL closes the connection after each response.
    pub fn contains(&self, url: &Url) -> bool {
        let hosts = self.hosts.lock();
        // Usually empty, which saves building the key.
        !hosts.is_empty()
            && hosts
                .get(&host_key(url))
                .is_some_and(|host| host.closed_in_a_row >= CLOSED_IN_A_ROW && self.clock.monotonic() < host.expires_at)
    }

    /// Records that a reused connection ended before a response.
    pub fn record_close(&self, url: &Url, unanswered: &Unanswered) {
        let now = self.clock.monotonic();
        let first_reuse = unanswered.usage_before.requests == 1 && !unanswered.connection.is_http2();
        if !first_reuse || now.saturating_sub(unanswered.idle_since) > CLOSED_AT_ONCE {
            return;
        }
        let mut hosts = self.hosts.lock();
        let host = host_key(url);
        if hosts.len() >= HOSTS_MAX && !hosts.contains_key(&host) {
            hosts.retain(|_, host| now < host.expires_at);
            if hosts.len() >= HOSTS_MAX {
                return;
            }
        }
        let host = hosts.entry(host).or_insert(Host { closed_in_a_row: 0, expires_at: now });
        host.closed_in_a_row = if now < host.expires_at { host.closed_in_a_row + 1 } else { 1 };
        host.expires_at = now + REMEMBERED_FOR;
    }

    /// Records that a reused connection served another request, and forgets its host.
    pub fn record_reuse(&self, url: &Url) {
        let mut hosts = self.hosts.lock();
        if !hosts.is_empty() {
            hosts.remove(&host_key(url));
        }
    }
}

/// The host and port of a URL.
fn host_key(url: &Url) -> String {
    format!("{}:{}", url.host_str().unwrap_or_default(), url.port_or_known_default().unwrap_or_default())
}

#[cfg(test)]
mod tests;
