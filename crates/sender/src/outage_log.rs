//! Tells the operator why attempts are postponed when the egress proxy or the name servers are down.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::connecting::egress::ProxyDown;
use crate::error::root_cause;

/// The shortest time between two lines about the same server.
const INTERVAL: Duration = Duration::from_secs(60);

/// When the last line about each server was written.
#[derive(Default)]
pub struct OutageLog {
    proxy: Mutex<Option<Instant>>,
    name_servers: Mutex<Option<Instant>>,
}

impl OutageLog {
    /// Records that the proxy is down.
    pub fn record_proxy(&self, error: &ProxyDown) {
        if is_due(&self.proxy) {
            let cause = root_cause(error);
            tracing::warn!(cause, "egress proxy unavailable; requests are postponed; check RECADERO_EGRESS_PROXY");
        }
    }

    /// Records that the name servers are down.
    pub fn record_name_servers(&self) {
        if is_due(&self.name_servers) {
            tracing::warn!(
                "name servers do not answer; requests are postponed; check RECADERO_NAME_SERVERS or resolv.conf"
            );
        }
    }
}

fn is_due(logged_at: &Mutex<Option<Instant>>) -> bool {
    let mut logged_at = logged_at.lock();
    let is_due = logged_at.is_none_or(|at| at.elapsed() >= INTERVAL);
    if is_due {
        *logged_at = Some(Instant::now());
    }
    is_due
}
