//! Opens TCP connections to an endpoint's host, directly or through an egress proxy.
//!
//! Host names are resolved here, and only addresses that the guard permits are dialled. hyper-util's connector, which
//! opens the individual connections, cannot resolve names. No other address can therefore be reached.

use std::error::Error;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use http::Uri;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::connect::dns::Name;
use hyper_util::rt::TokioIo;
use recadero_core::attempts::attempt::Shortage;
use recadero_core::attempts::egress::{Network, Stage};
use recadero_core::flow::keyed_permits::KeyedPermits;
use recadero_core::ids::WorkspaceId;
use recadero_core::process::clock::millis;
use recadero_core::webhook::guard::{Guard, ResolveError};
use tokio::net::TcpStream;
use tokio::time::Instant;
use tower_service::Service;

use crate::attempt_context::{AttemptContext, Awaited, Progress};
use crate::connecting::dial_log::DialLog;
use crate::connecting::egress::{EgressProxy, ProxyDown, TunnelRefused, Tunnels};
use crate::connecting::happy_eyeballs::{connect_first, interleave, or_late};
use crate::connecting::socket::Socket;
use crate::connecting::tcp::tcp;
use crate::error::{SendError, find_cause};
use crate::kept_connections::open_connections::OpenConnections;
use crate::outage_log::OutageLog;
use crate::resolve::{ADDRESSES_MAX, Resolver};
use crate::responses::bounded::ByteLimit;
use crate::responses::inspected_io::InspectedIo;
use crate::{descriptors, shortage};

/// Parallel connections of the same attempt may use one in this many of the process's file descriptors.
const DESCRIPTORS_SHARE: usize = 16;

/// A workspace may have one in this many of those parallel connections.
const WORKSPACE_SHARE: usize = 4;

/// How often an attempt dials an address that fails at once, and until when. One broken gateway or proxy among several then
/// fails few attempts. The receiver's application sees nothing of it.
const DIALS_MAX: usize = 8;
const REDIAL_WITHIN: Duration = Duration::from_millis(250);

/// A TCP stream with a limit on received bytes.
pub type LimitedTcpStream = TokioIo<InspectedIo<Socket, ByteLimit>>;

/// Resolves and dials the hosts of endpoints.
#[derive(Clone)]
pub struct Route {
    resolver: Resolver,
    dialler: Dialler,
    dials_max: usize,
    /// Permits for the second and further parallel connections of an attempt.
    parallel: Arc<KeyedPermits<WorkspaceId>>,
    pub outages: Arc<OutageLog>,
    open: Arc<OpenConnections>,
}

#[derive(Clone)]
enum Dialler {
    Direct(HttpConnector<RejectNames>),
    Proxied(Box<Tunnels>),
}

impl Route {
    /// Creates a route to the addresses that the resolver permits. Its connections are added to `open`.
    pub fn new(resolver: Resolver, proxy: Option<&EgressProxy>, open: Arc<OpenConnections>) -> Self {
        let dialler = match proxy {
            None => Dialler::Direct(tcp(RejectNames)),
            Some(proxy) => Dialler::Proxied(Box::new(Tunnels::new(proxy))),
        };
        let parallel_max = (descriptors::limit() / DESCRIPTORS_SHARE).max(1);
        let share = (parallel_max / WORKSPACE_SHARE).max(1);
        Self {
            resolver,
            dialler,
            dials_max: DIALS_MAX,
            parallel: Arc::new(KeyedPermits::new(parallel_max, share)),
            outages: Arc::default(),
            open,
        }
    }

    /// The same route for probes. They have other permits for their lookups, and dial once, so that they see each failure.
    pub fn for_probes(self, resolver: Resolver) -> Self {
        Self { resolver, dials_max: 1, ..self }
    }

    /// The outage that explains why no connection was established in time, if there is one. Takes up to a few seconds.
    pub async fn outage_after_timeout(&self, context: &AttemptContext) -> Option<Shortage> {
        match context.awaited()? {
            Awaited::NameServers(since) => self.resolver.were_down(since).await.then(|| {
                self.outages.record_name_servers();
                Shortage::NameServers
            }),
            Awaited::Proxy => self.proxy_outage().await,
        }
    }

    /// Whether there is a proxy, and a probe connection shows that it is down. Takes up to a few seconds.
    pub async fn proxy_outage(&self) -> Option<Shortage> {
        let Dialler::Proxied(tunnels) = &self.dialler else { return None };
        let error = tunnels.check().await.err()?;
        self.outages.record_proxy(&error);
        Some(Shortage::Proxy)
    }

    async fn connect(self, endpoint: Uri) -> Result<LimitedTcpStream, SendError> {
        let context = AttemptContext::current().ok_or("connections are only opened for an attempt")?;
        let host = endpoint.host().ok_or("the URL has no host")?;
        let port = endpoint.port_u16().unwrap_or(if endpoint.scheme_str() == Some("http") { 80 } else { 443 });
        let mut addresses = self.addresses_of(host, &context).await?;
        if let Some(failures) = context.failures.get() {
            failures.sort(&mut addresses);
        }
        let is_proxied = matches!(self.dialler, Dialler::Proxied(_));
        let stage = if is_proxied { Stage::Tunnel } else { Stage::Connect };
        *context.progress() =
            Progress { stage: Some(stage), network: Some(network_of(&addresses)), one_of_several: None };
        context.set_awaited(is_proxied.then_some(Awaited::Proxy));
        let started = Instant::now();
        let first = self.dial_first(&addresses, port, &context, &context.dials);
        let late = async {
            let mut late = self.resolver.late_addresses(host, &context.workspace).await;
            late.retain(|address| !addresses.contains(address));
            Box::pin(self.dial_first(&late, port, &context, &DialLog::default())).await.ok()
        };
        let (stream, address) = or_late(first, late).await?;
        context.record_time(|times| times.tcp_ms = Some(millis(started.elapsed())));
        let (socket, state) = self.open.add((host.to_owned(), port), stream, &context);
        let one_of_several = (addresses.len() > 1).then_some(address);
        state.lifetime().history().one_of_several = one_of_several;
        state.lifetime().history().is_steered = context.failures.get().is_some();
        context.progress().one_of_several = one_of_several;
        context.progress().stage = Some(Stage::Tls);
        Ok(TokioIo::new(InspectedIo::new(socket, ByteLimit::new(state))))
    }

    async fn addresses_of(&self, host: &str, context: &AttemptContext) -> Result<Vec<IpAddr>, ResolveError> {
        // An IP address in the URL was checked together with the URL.
        if let Ok(address) = host.trim_start_matches('[').trim_end_matches(']').parse() {
            return Ok(vec![address]);
        }
        let started = Instant::now();
        context.progress().stage = Some(Stage::Lookup);
        context.set_awaited(Some(Awaited::NameServers(started)));
        let resolved = self.resolver.resolve(host, &context.workspace, context.take_lookup_permit()).await;
        context.set_awaited(None);
        if let Err(ResolveError::Postponed(shortage)) = resolved {
            if shortage == Shortage::NameServers {
                self.outages.record_name_servers();
            }
            context.record_shortage(shortage);
        }
        let resolved = resolved?;
        context.record_time(|times| times.dns_ms = Some(millis(started.elapsed())));
        Ok(interleave(resolved))
    }

    /// Connects to an address. A proxy that is down or answers 407 is not asked again, because the operator must hear of it.
    async fn dial(&self, address: SocketAddr) -> Result<TcpStream, SendError> {
        let started = Instant::now();
        let error = match self.dialler.clone().dial(address).await {
            Ok(stream) => return Ok(stream),
            Err(error) => error,
        };
        let is_ours = shortage_of(&*error, address.ip()).is_some()
            || find_cause::<ProxyDown>(&*error).is_some()
            || matches!(find_cause(&*error), Some(TunnelRefused(407)));
        for _ in 1..self.dials_max {
            if is_ours || started.elapsed() >= REDIAL_WITHIN {
                break;
            }
            if let Ok(stream) = self.dialler.clone().dial(address).await {
                return Ok(stream);
            }
        }
        Err(error)
    }

    /// Connects to the first of these addresses that answers.
    async fn dial_first(
        &self,
        addresses: &[IpAddr],
        port: u16,
        context: &AttemptContext,
        log: &DialLog,
    ) -> Result<(TcpStream, IpAddr), SendError> {
        let permit = || self.parallel.try_acquire(context.workspace.clone()).ok();
        let dial = |address| async move {
            let result = self.dial(SocketAddr::new(address, port)).await;
            if let Err(error) = &result {
                if let Some(shortage) = shortage_of(&**error, address) {
                    context.record_shortage(shortage);
                } else if let Some(error) = find_cause::<ProxyDown>(&**error) {
                    self.outages.record_proxy(error);
                    context.record_shortage(Shortage::Proxy);
                }
            }
            result.map(|stream| (stream, address))
        };
        connect_first(&addresses[..addresses.len().min(self.dialler.addresses_max())], log, permit, dial).await
    }
}

/// Where a host with these addresses is.
pub fn network_of(addresses: &[IpAddr]) -> Network {
    let is_public = |address: &IpAddr| Guard::default().check_ip(*address).is_ok();
    if addresses.iter().any(is_public) { Network::Public } else { Network::Private }
}

/// The resource that was lacking, if that is why an address could not be dialled.
fn shortage_of(error: &(dyn Error + 'static), address: IpAddr) -> Option<Shortage> {
    // On a machine without IPv6, dialling an IPv6 address fails with the same error as a lack of ports.
    shortage::of(find_cause(error)?).filter(|shortage| *shortage != Shortage::Ports || address.is_ipv4())
}

impl Dialler {
    /// How many of a host's addresses are dialled.
    fn addresses_max(&self) -> usize {
        match self {
            Self::Direct(_) => ADDRESSES_MAX,
            Self::Proxied(_) => Tunnels::PER_HOST_MAX,
        }
    }

    async fn dial(self, address: SocketAddr) -> Result<TcpStream, SendError> {
        match self {
            Self::Direct(mut tcp) => Ok(tcp.call(Uri::try_from(format!("http://{address}"))?).await?.into_inner()),
            Self::Proxied(tunnels) => tunnels.open(address).await,
        }
    }
}

impl Service<Uri> for Route {
    type Response = LimitedTcpStream;
    type Error = SendError;
    type Future = Pin<Box<dyn Future<Output = Result<Self::Response, Self::Error>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, endpoint: Uri) -> Self::Future {
        Box::pin(self.clone().connect(endpoint))
    }
}

/// A resolver that refuses every name, because only checked addresses may be dialled.
#[derive(Clone)]
struct RejectNames;

impl Service<Name> for RejectNames {
    type Response = std::iter::Empty<SocketAddr>;
    type Error = io::Error;
    type Future = std::future::Ready<Result<Self::Response, Self::Error>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _: Name) -> Self::Future {
        std::future::ready(Err(io::Error::other("host names cannot be dialled, only checked addresses")))
    }
}
