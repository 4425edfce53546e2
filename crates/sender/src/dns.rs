//! Looks up host names at the name servers, without a thread for each lookup.
//!
//! Customers choose the names. A name server that never answers may fail the attempts of its own endpoints, but must
//! not affect others. A lookup is therefore a future with a few sockets, answers are cached for a short time, and the
//! number of concurrent lookups is limited (`resolve/lookup_permits.rs`).
//!
//! hickory-resolver is the DNS client. This module itself handles:
//!
//! - search domains and the hosts file
//! - name servers that answer for only one address family, because hickory waits for both
//! - one name server that answers with an error, which hickory takes for the result of all
//! - name servers that are down (`dns/probe.rs`)
//!
//! A name that contains a dot is first looked up without a search domain, whatever `ndots` says. Kubernetes sets
//! `ndots` to 5, which would cause four queries for nearly every customer's name.

mod answers;
mod probe;
pub mod system;

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::ops::Range;
use std::time::Duration;

use async_trait::async_trait;
use futures_util::future::{Either, join, select};
use futures_util::{StreamExt, stream};
use hickory_resolver::config::{
    ConnectionConfig, LookupIpStrategy, NameServerConfig, ProtocolConfig, ResolveHosts, ResolverConfig, ResolverOpts,
};
use hickory_resolver::lookup::Lookup as Answer;
use hickory_resolver::net::runtime::TokioRuntimeProvider;
use hickory_resolver::net::udp::UdpClientStream;
use hickory_resolver::net::{DnsError, NetError};
use hickory_resolver::proto::op::{Query, ResponseCode};
use hickory_resolver::proto::rr::{Name, RecordType};
use hickory_resolver::{ConnectionProvider, Hosts, PoolContext, Resolver};
use lru::LruCache;
use parking_lot::Mutex;
use recadero_core::attempts::attempt::Shortage;
use tokio::time::{Instant, timeout};

use self::answers::{AnswerCache, CachedAnswer};
use self::probe::Probe;
use crate::resolve::{ADDRESSES_MAX, Lookup, NameServersDown, SOCKETS_PER_LOOKUP};
use crate::shortage;

/// How many name servers are queried in parallel, which avoids waiting for a dead one. A lookup uses a socket for each
/// of them and each address family (see [`SingleSocket`]).
const PARALLEL_SERVERS: usize = SOCKETS_PER_LOOKUP / 2;

/// How long to wait for the name servers before a query is repeated, and the minimum number of repeats. Together they
/// last as long as an attempt usually may. A name server that is still resolving the name answers the latest query.
const QUERY_TIMEOUT: Duration = Duration::from_secs(1);
const REPEATS_MIN: usize = 4;

/// How long to wait for the addresses of the second family once those of the first are known. Many name servers never
/// answer for one of them.
const OTHER_FAMILY_WAIT_MAX: Duration = Duration::from_millis(250);

/// How long to wait for them once more, if no address of the first family connects.
const LATE_FAMILY_WAIT_MAX: Duration = Duration::from_secs(2);

/// Types of records that are not assigned. No cache has an answer for a random one, so a query for it reaches the name's own
/// servers, which answer that there is no such record (RFC 3597).
const UNASSIGNED_TYPES: Range<u16> = 40_000..65_000;

/// Resolves names with a hosts file and the name servers of a `resolv.conf`.
pub struct Dns {
    resolver: Resolver<SingleSocket>,
    /// A client for each name server, if there are several.
    single_servers: Vec<Resolver<SingleSocket>>,
    /// For each host with only one address family so far, the query that had no answer.
    unanswered: Mutex<LruCache<String, Query>>,
    search: Vec<Name>,
    hosts: Hosts,
    cache: AnswerCache,
    probe: Probe,
}

impl Dns {
    /// Creates a client from the contents of the two files.
    ///
    /// # Errors
    ///
    /// If `resolv_conf` has no valid name server.
    pub fn new(resolv_conf: &[u8], hosts: &[u8]) -> io::Result<Self> {
        let (config, options) =
            hickory_resolver::system_conf::parse_resolv_conf(resolv_conf).map_err(io::Error::other)?;
        Self::with_config(config, options, hosts)
    }

    /// Creates a client for these name servers, without search domains.
    ///
    /// # Errors
    ///
    /// If the client cannot be created.
    pub fn from_servers(addresses: &[SocketAddr], hosts: &[u8]) -> io::Result<Self> {
        let server = |address: &SocketAddr| {
            let connections = [ProtocolConfig::Udp, ProtocolConfig::Tcp].map(|protocol| {
                let mut connection = ConnectionConfig::new(protocol);
                connection.port = address.port();
                connection
            });
            NameServerConfig::new(address.ip(), true, connections.into())
        };
        let servers = addresses.iter().map(server).collect();
        Self::with_config(ResolverConfig::from_name_servers(servers), ResolverOpts::default(), hosts)
    }

    fn with_config(config: ResolverConfig, mut options: ResolverOpts, hosts: &[u8]) -> io::Result<Self> {
        options.timeout = options.timeout.min(QUERY_TIMEOUT);
        options.attempts = options.attempts.max(REPEATS_MIN);
        options.num_concurrent_reqs = PARALLEL_SERVERS;
        options.use_hosts_file = ResolveHosts::Never; // This module reads the hosts file.
        options.cache_size = 0; // `AnswerCache` caches only addresses, and probe queries must reach a server.
        options.ip_strategy = LookupIpStrategy::Ipv4Only; // Unused: this module queries both families.
        let search = config.search().to_vec();
        let mut names = Hosts::default();
        names.read_hosts_conf(hosts)?;
        let client = |config, options| {
            let builder = Resolver::builder_with_config(config, SingleSocket(TokioRuntimeProvider::default()));
            builder.with_options(options).build().map_err(io::Error::other)
        };
        let mut single_servers = Vec::new();
        if let servers @ [_, _, ..] = config.name_servers() {
            // A server that is down must not turn the error of the others into a timeout.
            let mut options = options.clone();
            options.attempts = 1;
            for server in servers {
                single_servers.push(client(ResolverConfig::from_name_servers(vec![server.clone()]), options.clone())?);
            }
        }
        Ok(Self {
            resolver: client(config, options)?,
            single_servers,
            unanswered: Mutex::new(LruCache::sparse(answers::NAMES_MAX)),
            search,
            hosts: names,
            cache: AnswerCache::default(),
            probe: Probe::default(),
        })
    }

    /// The addresses in the hosts file. If there are any, the name servers are not queried.
    fn addresses_in_hosts(&self, name: &Name) -> Vec<IpAddr> {
        let lookup = |family| self.hosts.lookup_static_host(&Query::query(name.clone(), family));
        let answers = [lookup(RecordType::A), lookup(RecordType::AAAA)];
        answers.into_iter().flatten().flat_map(|answer| addresses(&answer).collect::<Vec<_>>()).collect()
    }

    /// The fully qualified names to query, in order.
    fn candidates(&self, name: Name) -> Vec<Name> {
        if name.is_fqdn() {
            return vec![name];
        }
        // Appending a search domain fails if the name becomes too long. Such names are skipped.
        let searched = self.search.iter().filter_map(|domain| name.clone().append_domain(domain).ok());
        let mut names: Vec<_> = searched.collect();
        let is_first = name.num_labels() > 1 || name.is_localhost();
        let position = if is_first { 0 } else { names.len() };
        let mut absolute = name;
        absolute.set_fqdn(true);
        names.insert(position, absolute);
        names
    }

    /// Queries the candidates of a host until one has addresses.
    async fn search(&self, host: &str, started_at: Instant) -> io::Result<Vec<IpAddr>> {
        let mut pending = self.cache.begin(host, &self.probe);
        let mut exists = false;
        for name in self.candidates(parse_name(host)?) {
            match self.query(&name).await {
                Ok(records) => {
                    match records.unanswered {
                        Some(family) => self.unanswered.lock().put(host.to_owned(), Query::query(name, family)),
                        None => self.unanswered.lock().pop(host),
                    };
                    pending.complete(records.addresses.clone(), records.ttl);
                    return Ok(records.addresses);
                }
                Err(error) if error.is_no_records_found() => {
                    pending.record_answer();
                    exists |= !error.is_nx_domain();
                }
                Err(error @ NetError::Dns(_)) => {
                    pending.record_answer();
                    return Err(describe_error(&error));
                }
                Err(error) => {
                    let error = describe_error(&error);
                    let is_outage = shortage::of(&error).is_none() && self.were_down(started_at).await;
                    return Err(if is_outage { outage() } else { error });
                }
            }
        }
        match exists {
            true => Ok(Vec::new()),
            false => Err(io::Error::new(io::ErrorKind::NotFound, "the name does not exist")),
        }
    }

    /// Queries both address families in parallel. IPv4 addresses come first, because IPv4 works everywhere.
    async fn query(&self, name: &Name) -> Result<Records, NetError> {
        let v4 = std::pin::pin!(self.ask(name, RecordType::A));
        let v6 = std::pin::pin!(self.ask(name, RecordType::AAAA));
        let timed_out = |_| Err(NetError::Timeout);
        let (v4, v6) = match select(v4, v6).await {
            Either::Left((v4 @ Ok(_), v6)) => (v4, timeout(OTHER_FAMILY_WAIT_MAX, v6).await.unwrap_or_else(timed_out)),
            Either::Right((v6 @ Ok(_), v4)) => (timeout(OTHER_FAMILY_WAIT_MAX, v4).await.unwrap_or_else(timed_out), v6),
            Either::Left((v4, v6)) => (v4, v6.await),
            Either::Right((v6, v4)) => (v4.await, v6),
        };
        match (v4, v6) {
            (Ok(v4), Ok(v6)) => Ok(Records::of(&[v4, v6])),
            (Ok(v4), Err(error)) => Ok(Records::of_one(v4, RecordType::AAAA, &error)),
            (Err(error), Ok(v6)) => Ok(Records::of_one(v6, RecordType::A, &error)),
            // "No records found" is the result only if it applies to both families.
            (Err(v4), Err(v6)) if v4.is_no_records_found() => Err(v6),
            (Err(v4), Err(_)) => Err(v4),
        }
    }

    /// Sends one query. If a name server answers with an error, such as `SERVFAIL`, each of them is asked by itself.
    async fn ask(&self, name: &Name, record_type: RecordType) -> Result<Answer, NetError> {
        let first = self.probe.query(&self.resolver, name, record_type).await;
        if !matches!(first, Err(NetError::Dns(DnsError::ResponseCode(_)))) {
            return first;
        }
        let queries = self.single_servers.iter().map(|server| self.probe.query(server, name, record_type));
        let mut results = stream::iter(queries.collect::<Vec<_>>()).buffer_unordered(PARALLEL_SERVERS);
        while let Some(result) = results.next().await {
            if result.as_ref().err().is_none_or(NetError::is_no_records_found) {
                return result;
            }
        }
        first
    }

    /// Resolves a name, and checks that the name servers have not just answered from their caches.
    async fn query_afresh(&self, name: &Name) -> Result<Records, NetError> {
        let uncached = self.ask(name, RecordType::Unknown(rand::random_range(UNASSIGNED_TYPES)));
        let (records, uncached) = join(self.query(name), uncached).await;
        match uncached {
            Err(error @ (NetError::Timeout | NetError::Dns(DnsError::ResponseCode(ResponseCode::ServFail)))) => {
                Err(error)
            }
            // Some resolvers refuse every unknown type, and dnsmasq refuses whatever its upstream does not answer.
            Err(NetError::Dns(DnsError::ResponseCode(_))) if records.is_ok() => {
                self.query_random_subdomain(name).await.and(records)
            }
            _ => records,
        }
    }

    /// Checks that the name servers can say whether a name exists that no cache has.
    async fn query_random_subdomain(&self, name: &Name) -> Result<(), NetError> {
        let Ok(subdomain) = name.prepend_label(format!("recadero-{:08x}", rand::random::<u32>())) else {
            return Ok(());
        };
        match self.ask(&subdomain, RecordType::A).await {
            Err(error) if !error.is_no_records_found() => Err(error),
            _ => Ok(()),
        }
    }
}

#[async_trait]
impl Lookup for Dns {
    async fn lookup(&self, host: &str) -> io::Result<Vec<IpAddr>> {
        if let Some(known) = self.known(host) {
            return known;
        }
        let started_at = Instant::now();
        tokio::select! {
            biased;
            result = self.search(host, started_at) => result,
            () = self.probe.until_down(&self.resolver, started_at) => Err(outage()),
        }
    }

    async fn were_down(&self, since: Instant) -> bool {
        self.probe.were_down(&self.resolver, since).await
    }

    async fn late_addresses(&self, host: &str) -> Vec<IpAddr> {
        let Some(query) = self.unanswered.lock().get(host).cloned() else { return Vec::new() };
        let Ok(Ok(answer)) = timeout(LATE_FAMILY_WAIT_MAX, self.ask(query.name(), query.query_type())).await else {
            return Vec::new();
        };
        let late = Records::of(&[answer]).addresses;
        self.cache.add(host, &late);
        late
    }

    async fn probe(&self, host: &str) -> Option<io::Result<Vec<IpAddr>>> {
        let name = parse_name(host).ok()?;
        if probe::is_local(&name) || !self.addresses_in_hosts(&name).is_empty() {
            return None;
        }
        for name in self.candidates(name) {
            match self.query_afresh(&name).await {
                Ok(records) => return Some(Ok(records.addresses)),
                Err(error) if error.is_no_records_found() => {}
                Err(error) => return Some(Err(describe_error(&error))),
            }
        }
        Some(Err(io::Error::new(io::ErrorKind::NotFound, "the name has no address")))
    }

    fn known(&self, host: &str) -> Option<io::Result<Vec<IpAddr>>> {
        let listed = match parse_name(host) {
            Ok(name) => self.addresses_in_hosts(&name),
            Err(error) => return Some(Err(error)),
        };
        if !listed.is_empty() {
            return Some(Ok(listed));
        }
        Some(match self.cache.get(host)? {
            CachedAnswer::Addresses(addresses) => Ok(addresses),
            CachedAnswer::Silent => Err(describe_error(&NetError::Timeout)),
        })
    }
}

fn outage() -> io::Error {
    io::Error::new(io::ErrorKind::TimedOut, NameServersDown)
}

fn parse_name(host: &str) -> io::Result<Name> {
    Name::from_ascii(host).map_err(|_| io::Error::new(io::ErrorKind::InvalidInput, "not a valid domain name"))
}

/// UDP connections that send each query once. hickory's own send it three times within a second, each time on a new
/// socket, which would need a hundred thousand sockets for ten thousand silent names. Queries are repeated by
/// [`REPEATS_MIN`].
#[derive(Clone)]
struct SingleSocket(TokioRuntimeProvider);

impl ConnectionProvider for SingleSocket {
    type Conn = <TokioRuntimeProvider as ConnectionProvider>::Conn;
    type FutureConn = <TokioRuntimeProvider as ConnectionProvider>::FutureConn;
    type RuntimeProvider = TokioRuntimeProvider;

    fn new_connection(
        &self,
        ip: IpAddr,
        config: &ConnectionConfig,
        pool: &PoolContext,
    ) -> Result<Self::FutureConn, NetError> {
        if config.protocol != ProtocolConfig::Udp {
            return self.0.new_connection(ip, config, pool);
        }
        let udp = UdpClientStream::builder(SocketAddr::new(ip, config.port), self.0.clone())
            .with_timeout(Some(pool.options.timeout))
            .with_max_retries(1);
        Ok(Box::pin(async move { Ok(udp.exchange()) }))
    }

    fn runtime_provider(&self) -> &Self::RuntimeProvider {
        &self.0
    }
}

/// An error without the addresses of name servers and search domains, which customers must not see. A lack of
/// descriptors or memory keeps its error code.
fn describe_error(error: &NetError) -> io::Error {
    if let NetError::Io(error) = error
        && let Some(code) = error.raw_os_error()
        // Not `Shortage::Ports`: a name server of an address family that this machine lacks causes the same error.
        && let Some(Shortage::Descriptors | Shortage::Memory) = shortage::of(error)
    {
        return io::Error::from_raw_os_error(code);
    }
    match error {
        NetError::Timeout => io::Error::new(io::ErrorKind::TimedOut, "no name server answered in time"),
        NetError::Dns(error) => io::Error::other(format!("DNS {error}")),
        _ => io::Error::other("cannot reach the name servers"),
    }
}

fn addresses(answer: &Answer) -> impl Iterator<Item = IpAddr> {
    answer.answers().iter().filter_map(|record| record.data.ip_addr())
}

/// The addresses of a name, and how long they are valid.
struct Records {
    addresses: Vec<IpAddr>,
    ttl: Duration,
    /// The family that may have further addresses.
    unanswered: Option<RecordType>,
}

impl Records {
    fn of(answers: &[Answer]) -> Self {
        let seconds = answers.iter().flat_map(|answer| answer.answers()).map(|record| record.ttl).min();
        let ttl = Duration::from_secs(seconds.unwrap_or(0).into());
        Self { addresses: answers.iter().flat_map(addresses).take(ADDRESSES_MAX).collect(), ttl, unanswered: None }
    }

    /// The records of one family, after the query for the `other` has ended with `error`.
    fn of_one(answer: Answer, other: RecordType, error: &NetError) -> Self {
        Self { unanswered: (!error.is_no_records_found()).then_some(other), ..Self::of(&[answer]) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn dns(resolv_conf: &str) -> Dns {
        Dns::new(resolv_conf.as_bytes(), b"").unwrap()
    }

    fn candidates(dns: &Dns, host: &str) -> Vec<String> {
        dns.candidates(Name::from_ascii(host).unwrap()).iter().map(Name::to_ascii).collect()
    }

    #[tokio::test]
    async fn a_name_with_a_dot_is_first_queried_without_a_search_domain() {
        let kubernetes = dns("nameserver 10.0.0.10\nsearch a.svc.cluster.local cluster.local\noptions ndots:5\n");
        let names = candidates(&kubernetes, "hooks.example.com");
        assert_eq!(names[0], "hooks.example.com.");
        assert_eq!(candidates(&kubernetes, "hooks.example.com."), ["hooks.example.com."]);
        assert_eq!(candidates(&kubernetes, "hook_s.a.svc")[2], "hook_s.a.svc.cluster.local.");
        let searched = ["hooks.a.svc.cluster.local.", "hooks.cluster.local.", "hooks."];
        assert_eq!(candidates(&kubernetes, "hooks"), searched);
        assert_eq!(candidates(&kubernetes, "localhost")[0], "localhost.");
        assert_eq!(candidates(&dns("nameserver 10.0.0.10\n"), "hooks"), ["hooks."]);
    }

    #[tokio::test]
    async fn localhost_is_a_loopback_address_without_a_hosts_file() {
        let addresses = dns("nameserver 10.255.255.1\n").lookup("localhost").await.unwrap();
        assert!(!addresses.is_empty() && addresses.iter().all(IpAddr::is_loopback), "{addresses:?}");
    }

    #[tokio::test]
    async fn an_invalid_name_is_not_queried() {
        let long = format!("{}.example", "x".repeat(64));
        for host in [long.as_str(), "a..example"] {
            let error = dns("nameserver 10.255.255.1\n").lookup(host).await.unwrap_err();
            assert_eq!(error.kind(), io::ErrorKind::InvalidInput, "{host}");
        }
    }
}
