//! Host names that are resolved by name servers that lie, fail or do not respond.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use hickory_resolver::proto::op::{Message, Query, ResponseCode};
use hickory_resolver::proto::rr::rdata::CNAME;
use hickory_resolver::proto::rr::{Name, RData, Record, RecordType};
use recadero_core::attempts::attempt::{FailureReason, Shortage};
use recadero_sender::dns::Dns;
use tokio::net::UdpSocket;
use tokio::task::{AbortHandle, JoinSet};

use super::receiver_fixture::{Receiver, answering};
use super::{LONG_TIMEOUT, Setup, assert_failed, post, post_for, status};

const OK: &str = "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 0\r\n\r\n";

/// The reply of a name server.
enum Reply {
    /// No reply.
    Nothing,
    Code(ResponseCode),
    /// One address, after this many milliseconds.
    Late(u64, &'static str),
    /// The time to live in seconds, and addresses or aliases. An alias applies to the records after it.
    Records(u32, Vec<&'static str>),
}

/// A name server that replies as its script says.
struct NameServer {
    address: SocketAddr,
    queries: Arc<Mutex<Vec<String>>>,
    task: AbortHandle,
}

impl NameServer {
    /// Uses the script for queries for IPv4 addresses. It gets the name without the trailing dot. Replies to other
    /// queries are empty.
    async fn start(script: impl Fn(&str) -> Reply + Send + 'static) -> Self {
        let nothing = |_: &str| Reply::Records(0, vec![]);
        Self::start_with(move |name, family| if family == RecordType::A { script(name) } else { nothing(name) }).await
    }

    async fn start_with(script: impl Fn(&str, RecordType) -> Reply + Send + 'static) -> Self {
        let socket = Arc::new(UdpSocket::bind("127.0.0.1:0").await.unwrap());
        let address = socket.local_addr().unwrap();
        let queries = Arc::new(Mutex::new(Vec::new()));
        let seen = queries.clone();
        let task = tokio::spawn(async move {
            let mut buffer = [0; 2048];
            while let Ok((length, from)) = socket.recv_from(&mut buffer).await {
                let question = Message::from_vec(&buffer[..length]).unwrap();
                let query = question.queries[0].clone();
                let name = query.name().to_ascii().trim_end_matches('.').to_lowercase();
                seen.lock().unwrap().push(format!("{name} {}", query.query_type()));
                let reply = script(&name, query.query_type());
                let delay_ms = if let Reply::Late(ms, _) = reply { ms } else { 0 };
                if let Some(answer) = answer(&question, &query, reply) {
                    let socket = socket.clone();
                    tokio::spawn(async move {
                        tokio::time::sleep(Duration::from_millis(delay_ms)).await;
                        socket.send_to(&answer.to_vec().unwrap(), from).await.unwrap();
                    });
                }
            }
        });
        Self { address, queries, task: task.abort_handle() }
    }

    fn setup(&self, timeout: Duration) -> Setup {
        Setup { lookup: Arc::new(Dns::from_servers(&[self.address], b"").unwrap()), ..Setup::with_timeout(timeout) }
    }

    /// The number of queries for a name's IPv4 addresses.
    fn query_count(&self, name: &str) -> usize {
        self.queries.lock().unwrap().iter().filter(|query| **query == format!("{name} A")).count()
    }

    /// The number of different names under `dead.test` in queries.
    fn dead_names_queried(&self) -> usize {
        let queries = self.queries.lock().unwrap();
        let names = queries.iter().filter_map(|query| query.split_once(".dead.test "));
        names.map(|(name, _)| name).collect::<BTreeSet<_>>().len()
    }
}

impl Drop for NameServer {
    fn drop(&mut self) {
        self.task.abort();
    }
}

fn answer(question: &Message, query: &Query, reply: Reply) -> Option<Message> {
    let mut answer = Message::response(question.metadata.id, question.metadata.op_code);
    answer.add_query(query.clone());
    match reply {
        Reply::Nothing => return None,
        Reply::Late(_, address) => return self::answer(question, query, Reply::Records(60, vec![address])),
        Reply::Code(code) => answer.metadata.response_code = code,
        Reply::Records(ttl, records) => {
            let mut owner = query.name().clone();
            for record in records {
                let data = record.parse().map_or_else(
                    |_| RData::CNAME(CNAME(Name::from_ascii(format!("{record}.")).unwrap())),
                    |address: std::net::IpAddr| RData::from(address),
                );
                answer.add_answer(Record::from_rdata(owner.clone(), ttl, data.clone()));
                if let RData::CNAME(next) = data {
                    owner = next.0;
                }
            }
        }
    }
    Some(answer)
}

/// Each lookup needs several sockets, and many shells allow a process only 1,024 file descriptors.
fn allow_descriptors() {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    let maximum = getrlimit(Resource::Nofile).maximum;
    setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }).unwrap();
}

/// A workspace gets at least this many concurrent lookups. Its other lookups wait.
const CONCURRENT_LOOKUPS_MIN: usize = 16;

/// Two receivers on the same port: one at an allowed address (127.0.0.1), one at a forbidden address (127.0.0.2).
async fn outside_and_inside() -> (Receiver, Receiver) {
    let outside = Receiver::start(answering(OK)).await;
    let inside = Receiver::start_at("127.0.0.2", outside.address.port(), answering(OK)).await;
    (outside, inside)
}

#[tokio::test]
async fn names_that_never_resolve_fail_with_timeout_and_do_not_delay_other_workspaces() {
    allow_descriptors();
    // On a slow machine, dead names can time out before the healthy one is resolved. Such a run proves nothing and is
    // repeated.
    for _ in 0..5 {
        if is_resolved_despite(300).await {
            return;
        }
    }
    panic!("the healthy name was never resolved before a dead one timed out");
}

/// Whether the healthy name of one workspace was resolved while `count` dead names of another were all still pending.
async fn is_resolved_despite(count: usize) -> bool {
    let receiver = Receiver::start(answering(OK)).await;
    let names = NameServer::start(|name| match name {
        "healthy.test" => Reply::Records(0, vec!["127.0.0.1"]),
        _ => Reply::Nothing,
    })
    .await;
    let sender = Arc::new(names.setup(LONG_TIMEOUT).sender());
    let port = receiver.address.port();
    let mut dead = JoinSet::new();
    for n in 0..count {
        let sender = sender.clone();
        dead.spawn(async move { post(&sender, &format!("http://n{n}.dead.test:{port}")).await });
    }
    let mut ended = Vec::new();
    while names.dead_names_queried() < CONCURRENT_LOOKUPS_MIN && ended.is_empty() {
        tokio::time::sleep(Duration::from_millis(20)).await;
        ended.extend(dead.try_join_next());
    }
    let healthy = format!("http://healthy.test:{port}");
    assert_eq!(status(&post_for("other", &sender, &healthy).await), Some(200));
    ended.extend(dead.try_join_next());
    let all_pending = ended.is_empty();
    for attempted in ended {
        assert_failed(&attempted.unwrap(), FailureReason::Timeout, "");
    }
    // Either the attempt or the lookup times out first.
    for attempted in dead.join_all().await {
        assert_failed(&attempted, FailureReason::Timeout, "");
    }
    all_pending
}

#[tokio::test]
async fn name_servers_that_answer_nothing_postpone_the_attempt_whatever_its_time_limit() {
    let names = NameServer::start_with(|_, _| Reply::Nothing).await;
    for timeout in [Duration::from_millis(200), LONG_TIMEOUT] {
        assert_eq!(names.setup(timeout).postponed("https://a.example").await, Shortage::NameServers);
    }
}

#[tokio::test]
async fn a_name_without_a_response_fails_with_timeout_if_the_probe_query_gets_any_answer() {
    let names = NameServer::start_with(|name, _| match name {
        "a.example" => Reply::Nothing,
        _ => Reply::Code(ResponseCode::Refused),
    })
    .await;
    assert_failed(&names.setup(Duration::from_millis(200)).post("https://a.example").await, FailureReason::Timeout, "");
    let setup = names.setup(Duration::from_secs(60));
    assert_failed(&setup.post("https://a.example").await, FailureReason::Timeout, "no name server answered in time");
}

#[tokio::test]
async fn when_a_name_server_is_down_the_next_one_is_used() {
    let receiver = Receiver::start(answering(OK)).await;
    let down = NameServer::start_with(|_, _| Reply::Nothing).await;
    let up = NameServer::start(|_| Reply::Records(0, vec!["127.0.0.1"])).await;
    for servers in [[down.address, up.address], [up.address, down.address]] {
        let setup =
            Setup { lookup: Arc::new(Dns::from_servers(&servers, b"").unwrap()), ..Setup::with_timeout(LONG_TIMEOUT) };
        let sender = setup.sender();
        for n in 0..5 {
            let url = format!("http://n{n}.test:{}", receiver.address.port());
            assert_eq!(status(&post(&sender, &url).await), Some(200));
        }
    }
}

#[tokio::test]
async fn a_name_without_an_address_fails_with_dns() {
    let names = NameServer::start_with(|name, _| match name {
        "none.test" => Reply::Code(ResponseCode::NXDomain),
        "broken.test" => Reply::Code(ResponseCode::ServFail),
        "refused.test" => Reply::Code(ResponseCode::Refused),
        _ => Reply::Records(60, vec![]),
    })
    .await;
    let setup = names.setup(LONG_TIMEOUT);
    assert_failed(&setup.post("https://none.test").await, FailureReason::Dns, "the name does not exist");
    assert_failed(&setup.post("https://broken.test").await, FailureReason::Dns, "Server Failure");
    assert_failed(&setup.post("https://refused.test").await, FailureReason::Dns, "Query Refused");
    assert_failed(&setup.post("https://empty.test").await, FailureReason::Dns, "no address");
}

#[tokio::test]
async fn a_name_that_a_server_rebinds_to_a_forbidden_address_is_blocked() {
    let (outside, inside) = outside_and_inside().await;
    let lookups = AtomicUsize::new(0);
    let names = NameServer::start(move |_| match lookups.fetch_add(1, Ordering::SeqCst) {
        0 => Reply::Records(0, vec!["127.0.0.1"]),
        _ => Reply::Records(0, vec!["127.0.0.2"]),
    })
    .await;
    let sender = names.setup(LONG_TIMEOUT).sender();
    let url = format!("http://a.example:{}", outside.address.port());
    assert_eq!(status(&post(&sender, &url).await), Some(200));
    assert_eq!(names.query_count("a.example"), 1, "the address that was checked is the one that was dialled");
    assert_failed(&post(&sender, &url).await, FailureReason::Blocked, "loopback");
    assert_eq!((outside.connections(), inside.connections()), (1, 0));
}

#[tokio::test]
async fn a_forbidden_address_of_a_name_is_left_out() {
    let (outside, inside) = outside_and_inside().await;
    let names = NameServer::start(|_| Reply::Records(0, vec!["127.0.0.2", "10.0.0.1", "127.0.0.1"])).await;
    let attempted = names.setup(LONG_TIMEOUT).post(&format!("http://a.example:{}", outside.address.port())).await;
    assert_eq!(status(&attempted), Some(200));
    assert_eq!((outside.connections(), inside.connections()), (1, 0));
}

/// One address of each range that is not globally reachable, the metadata services of clouds, and loopback addresses
/// embedded in IPv6 addresses.
const FORBIDDEN: [&str; 22] = [
    "0.0.0.0",
    "10.0.0.1",
    "100.64.0.1",
    "127.0.0.2",
    "168.63.129.16",
    "169.254.169.254",
    "172.16.0.1",
    "192.0.0.1",
    "192.0.2.1",
    "192.168.0.1",
    "198.18.0.1",
    "203.0.113.1",
    "224.0.0.1",
    "255.255.255.255",
    "::",
    "::1",
    "::ffff:127.0.0.2",
    "64:ff9b::7f00:2",
    "2001:0:7f00:2::",
    "2002:7f00:2::",
    "fd00:ec2::254",
    "fe80::1",
];

#[tokio::test]
async fn a_name_with_only_a_forbidden_address_is_blocked() {
    let (_, inside) = outside_and_inside().await;
    let names = NameServer::start_with(|name, family| {
        let number: usize = name.split_once('.').unwrap().0[1..].parse().unwrap();
        let is_ipv4 = FORBIDDEN[number].contains('.') && !FORBIDDEN[number].contains(':');
        let matches = is_ipv4 == (family == RecordType::A);
        Reply::Records(60, if matches { vec![FORBIDDEN[number]] } else { vec![] })
    })
    .await;
    let setup = names.setup(LONG_TIMEOUT);
    for number in 0..FORBIDDEN.len() {
        let attempted = setup.post(&format!("http://n{number}.test:{}", inside.address.port())).await;
        assert_failed(&attempted, FailureReason::Blocked, "a non-public address");
    }
    assert_eq!(inside.connections(), 0);
}

#[tokio::test]
async fn an_alias_for_a_forbidden_address_is_blocked() {
    let (outside, inside) = outside_and_inside().await;
    let names = NameServer::start(|name| match name {
        "at-once.test" => Reply::Records(60, vec!["inside.test", "127.0.0.2"]),
        "later.test" => Reply::Records(60, vec!["inside.test"]),
        "inside.test" => Reply::Records(60, vec!["127.0.0.2"]),
        "good.test" => Reply::Records(60, vec!["outside.test", "127.0.0.1"]),
        _ => Reply::Code(ResponseCode::NXDomain),
    })
    .await;
    let setup = names.setup(LONG_TIMEOUT);
    let port = outside.address.port();
    for host in ["at-once.test", "later.test"] {
        assert_failed(&setup.post(&format!("http://{host}:{port}")).await, FailureReason::Blocked, "loopback");
    }
    assert_eq!(status(&setup.post(&format!("http://good.test:{port}")).await), Some(200));
    assert_eq!((outside.connections(), inside.connections()), (1, 0));
}

/// The attempt's timeout is shorter than that of an unanswered query.
#[tokio::test]
async fn a_name_server_that_ignores_ipv6_queries_does_not_delay_the_attempt() {
    let receiver = Receiver::start(answering(OK)).await;
    let names = NameServer::start_with(|_, family| match family {
        RecordType::A => Reply::Records(0, vec!["127.0.0.1"]),
        _ => Reply::Nothing,
    })
    .await;
    let setup = names.setup(Duration::from_secs(3));
    assert_eq!(status(&setup.post(&format!("http://a.example:{}", receiver.address.port())).await), Some(200));
}

#[tokio::test]
async fn addresses_are_cached_for_their_time_to_live() {
    let receiver = Receiver::start(answering(OK)).await;
    let names = NameServer::start(|name| match name {
        "cached.test" => Reply::Records(3600, vec!["127.0.0.1"]),
        _ => Reply::Records(0, vec!["127.0.0.1"]),
    })
    .await;
    let sender = names.setup(LONG_TIMEOUT).sender();
    for host in ["cached.test", "uncached.test"] {
        for _ in 0..3 {
            assert_eq!(status(&post(&sender, &format!("http://{host}:{}", receiver.address.port())).await), Some(200));
        }
    }
    assert_eq!((names.query_count("cached.test"), names.query_count("uncached.test")), (1, 3));
}

#[tokio::test]
async fn the_error_of_one_name_server_is_not_the_truth_about_a_name() {
    let receiver = Receiver::start(answering(OK)).await;
    let broken = NameServer::start_with(|_, _| Reply::Code(ResponseCode::ServFail)).await;
    let refusing = NameServer::start_with(|_, _| Reply::Code(ResponseCode::Refused)).await;
    let right = NameServer::start(|_| Reply::Late(20, "127.0.0.1")).await;
    let setup = Setup::with_lookup(Dns::from_servers(&[broken.address, refusing.address, right.address], b"").unwrap());
    for n in 0..5 {
        assert_eq!(status(&setup.post(&format!("http://n{n}.test:{}", receiver.address.port())).await), Some(200));
    }
    let setup = Setup::with_lookup(Dns::from_servers(&[broken.address, refusing.address], b"").unwrap());
    assert_failed(&setup.post("https://a.example").await, FailureReason::Dns, "DNS");
}

#[tokio::test]
async fn a_late_address_family_is_used_if_the_other_does_not_connect_and_passes_the_guard() {
    let (outside, inside) = outside_and_inside().await;
    let names = NameServer::start_with(|name, family| match (name, family) {
        ("inside.test", RecordType::A) => Reply::Late(400, "127.0.0.2"),
        (_, RecordType::A) => Reply::Late(400, "127.0.0.1"),
        _ => Reply::Records(60, vec!["::1"]),
    })
    .await;
    let setup = Setup { allowed: vec!["127.0.0.1/32", "::1/128"], ..names.setup(LONG_TIMEOUT) };
    let url = |host| format!("http://{host}:{}", outside.address.port());
    assert_eq!(status(&setup.post(&url("a.test")).await), Some(200));
    let queries = names.query_count("a.test");
    assert_eq!(status(&setup.post(&url("a.test")).await), Some(200));
    assert_eq!(names.query_count("a.test"), queries, "the cache has both families");
    assert_failed(&setup.post(&url("inside.test")).await, FailureReason::Connect, "");
    assert_eq!(inside.connections(), 0);
}
