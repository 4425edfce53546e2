//! The TCP settings of deliveries.

use std::time::Duration;

use hyper_util::client::legacy::connect::HttpConnector;

/// How long sent data may stay unacknowledged before the system closes the connection. The system's default would keep
/// the data for a dead host for minutes after the attempt has ended.
const UNACKNOWLEDGED_MAX: Duration = Duration::from_secs(10);

/// How long a connection may be idle before the system sends keep-alive probes. If the time limit of attempts is long,
/// they detect a dead connection earlier.
const KEEPALIVE: Duration = Duration::from_secs(10);

/// Creates a TCP connector for deliveries.
pub fn tcp<R>(resolver: R) -> HttpConnector<R> {
    let mut tcp = HttpConnector::new_with_resolver(resolver);
    tcp.enforce_http(false);
    tcp.set_nodelay(true);
    tcp.set_keepalive(Some(KEEPALIVE));
    tcp.set_keepalive_interval(Some(KEEPALIVE));
    tcp.set_tcp_user_timeout(Some(UNACKNOWLEDGED_MAX));
    tcp
}
