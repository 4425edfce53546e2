use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use http::HeaderValue;
use recadero_core::process::clock::TimeSource;

use super::*;
use crate::kept_connections::connection::{ConnectionState, Usage};

#[test]
fn a_connection_is_retired_one_second_before_its_timeout_or_at_half_of_it() {
    for (header, reusable_ms) in [
        ("timeout=1", Some(500)),
        ("timeout=2", Some(1000)),
        ("timeout=3", Some(2000)),
        ("timeout=75", Some(74_000)),
        ("max=100, Timeout = 5", Some(4000)),
        ("timeout=\"5\",max=1", Some(4000)),
        ("timeout=0", Some(0)),
        ("timeout=18446744073709551615", Some(18_446_744_073_709_551_614_000)),
        ("timeout=soon", None),
        ("timeout", None),
        ("max=100", None),
    ] {
        let mut headers = HeaderMap::new();
        headers.insert(KEEP_ALIVE, HeaderValue::from_static(header));
        assert_eq!(reusable_for(&headers).map(|span| span.as_millis()), reusable_ms, "{header}");
    }
    assert_eq!(reusable_for(&HeaderMap::new()), None);
}

#[derive(Clone, Default)]
struct Manual(Arc<AtomicU64>);

impl TimeSource for Manual {
    fn monotonic(&self) -> Duration {
        Duration::from_millis(self.0.load(Ordering::Relaxed))
    }

    fn unix(&self) -> Duration {
        self.monotonic()
    }
}

impl Manual {
    fn pass(&self, span: Duration) {
        self.0.fetch_add(u64::try_from(span.as_millis()).unwrap(), Ordering::Relaxed);
    }
}

/// A connection that ended after this many requests. The last response arrived just now.
fn ended(time: &Manual, requests: u64) -> Unanswered {
    let connection = ConnectionState::default();
    Unanswered { connection, usage_before: Usage { requests, received: 1 }, idle_since: time.monotonic() }
}

fn url(host: &str) -> Url {
    Url::parse(&format!("https://{host}/hook")).unwrap()
}

fn set_up() -> (Manual, ClosingHosts) {
    let time = Manual::default();
    (time.clone(), ClosingHosts::new(Clock::new(time)))
}

#[test]
fn a_host_that_closes_twice_in_a_row_is_remembered_for_five_minutes() {
    let (time, hosts) = set_up();
    let (closing, other) = (url("closes.example"), url("keeps.example"));
    hosts.record_close(&closing, &ended(&time, 1));
    assert!(!hosts.contains(&closing), "a single one may be a restart");
    hosts.record_close(&closing, &ended(&time, 1));
    assert!(hosts.contains(&closing) && !hosts.contains(&other));
    assert!(!hosts.contains(&url("closes.example:8443")), "another port is another server");
    time.pass(REMEMBERED_FOR - Duration::from_millis(1));
    assert!(hosts.contains(&closing));
    time.pass(Duration::from_millis(1));
    assert!(!hosts.contains(&closing));
    hosts.record_close(&closing, &ended(&time, 1));
    assert!(!hosts.contains(&closing), "counting starts again");
}

#[test]
fn a_host_that_keeps_connections_for_a_while_is_not_remembered() {
    let (time, hosts) = set_up();
    let url = url("keeps.example");
    for _ in 0..9 {
        hosts.record_close(&url, &ended(&time, 2));
        let idle = ended(&time, 1);
        time.pass(CLOSED_AT_ONCE + Duration::from_millis(1));
        hosts.record_close(&url, &idle);
        hosts.record_close(&url, &ended(&time, 1));
        hosts.record_reuse(&url);
        assert!(!hosts.contains(&url));
    }
}

#[test]
fn the_number_of_remembered_hosts_is_limited() {
    let (time, hosts) = set_up();
    let is_remembered = |n: usize| {
        let url = url(&format!("h{n}.example"));
        (0..CLOSED_IN_A_ROW).for_each(|_| hosts.record_close(&url, &ended(&time, 1)));
        hosts.contains(&url)
    };
    assert!((0..HOSTS_MAX).all(is_remembered));
    assert!(!is_remembered(HOSTS_MAX));
    time.pass(REMEMBERED_FOR);
    assert!(is_remembered(HOSTS_MAX), "expired hosts make room");
    assert_eq!(hosts.hosts.lock().len(), 1);
}
