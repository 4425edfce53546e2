//! The TCP settings of deliveries.

use std::io;
use std::time::Duration;

use hyper_util::client::legacy::connect::HttpConnector;
use socket2::SockRef;
use tokio::net::TcpStream;

/// The largest body with which silence is detected. The system applies [`SILENT_AFTER`] also to a receiver whose buffer is
/// full, so the request must fit into that buffer. Otherwise a receiver that reads late would be taken for dead.
pub const SMALL_BODY_BYTES_MAX: usize = 16 * 1024;

/// How long the system retransmits a request on a reused connection until it closes the connection. It begins to
/// retransmit only after the round-trip time that it has measured, so distance alone never has this effect.
const SILENT_AFTER: Duration = Duration::from_millis(750);

/// How long sent data may stay unacknowledged before the system closes the connection. The system's default would keep
/// the data for a dead host for minutes after the attempt has ended.
const UNACKNOWLEDGED_MAX: Duration = Duration::from_secs(10);

/// How long a connection may be idle before the system sends keep-alive probes. They detect a dead connection, and
/// keep firewalls and NAT gateways from forgetting a live one.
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

/// Sets whether the system closes a connection soon if what is sent is not acknowledged.
pub fn detect_silence(stream: &TcpStream, detects: bool) -> io::Result<()> {
    SockRef::from(stream).set_tcp_user_timeout(Some(if detects { SILENT_AFTER } else { UNACKNOWLEDGED_MAX }))
}

/// Whether the system has closed a connection because nothing was acknowledged.
pub fn is_silence(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::TimedOut | io::ErrorKind::HostUnreachable | io::ErrorKind::NetworkUnreachable)
}
