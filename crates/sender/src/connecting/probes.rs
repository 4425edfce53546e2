//! Probes: lookups and connections without a request, which show whether this process can reach a host. They take the
//! way of an attempt, through the guard and the proxy.
//!
//! A connection to an `https` host always completes its handshake and is closed in order. Servers log anything else as an error.

use std::sync::Arc;
use std::time::Duration;

use http::Uri;
use recadero_core::attempts::attempt::FailureReason;
use recadero_core::attempts::egress::witnesses::Witness;
use recadero_core::attempts::egress::{Reach, Stage};
use recadero_core::webhook::guard::Guard;
use rustls::ClientConfig;
use rustls::client::Resumption;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt as _};
use tokio::time::timeout;
use tower_service::Service;

use crate::attempt_context::AttemptContext;
use crate::classify::{cause_of, classify};
use crate::connecting::connect::Connector;
use crate::connecting::route::{Route, network_of};
use crate::error::{ConnectTimeout, SendError};
use crate::resolve::lookup_permits::LookupPermits;
use crate::resolve::{Lookup, Resolver};

/// How long a probe may take. It allows for one lost packet.
const TIME_MAX: Duration = Duration::from_secs(2);

/// Probes have their own permits for lookups, because attempts use up theirs in an outage.
const LOOKUPS_MAX: usize = 128;

/// Makes probes.
pub struct Probes {
    guard: Arc<Guard>,
    resolver: Resolver,
    connector: Connector,
}

impl Probes {
    /// Creates probes that use the route and the certificates of attempts.
    pub fn new(guard: Arc<Guard>, lookup: Arc<dyn Lookup>, route: Route, mut tls: ClientConfig) -> Self {
        let permits = Arc::new(LookupPermits::new(LOOKUPS_MAX, LOOKUPS_MAX));
        let resolver = Resolver::new(guard.clone(), lookup, permits);
        let route = route.for_probes(resolver.clone());
        // A resumed session would skip the check of the certificate.
        tls.resumption = Resumption::disabled();
        Self { guard, resolver, connector: Connector::new(route, &tls, TIME_MAX) }
    }

    /// See [`Sender::probe`](recadero_core::webhook::Sender::probe).
    pub async fn make(&self, witness: &Witness, stage: Stage) -> Option<(Reach, String)> {
        let url = witness.origin.url();
        self.guard.check(url).ok()?;
        let context = AttemptContext::new(witness.workspace.clone(), None);
        let going = context.clone().scope(self.go(Uri::try_from(url.as_str()).ok()?, stage, &context));
        let result = timeout(TIME_MAX, going).await.unwrap_or_else(|_| Some(Err(ConnectTimeout(TIME_MAX).into())));
        let Err(error) = result? else { return Some((context.reach(None), String::new())) };
        if context.progress().stage == Some(Stage::Tls) && stage != Stage::Tls {
            return Some((context.reach(None), String::new()));
        }
        let (reason, remark) = classify(&*error);
        // A filtering resolver gives forbidden addresses to names that worked. Any other such name shows nothing.
        if reason == FailureReason::Blocked && (stage != Stage::Lookup || witness.worked_ms.is_none()) {
            return None;
        }
        Some((context.reach(Some(cause_of(&*error))), remark.to_string()))
    }

    async fn go(&self, origin: Uri, stage: Stage, context: &AttemptContext) -> Option<Result<(), SendError>> {
        Some(match stage {
            Stage::Lookup => {
                context.progress().stage = Some(Stage::Lookup);
                let addresses = self.resolver.probe(origin.host()?).await?;
                context.progress().network = addresses.as_deref().ok().map(network_of);
                addresses.map(drop).map_err(SendError::from)
            }
            Stage::Connect | Stage::Tunnel | Stage::Tls => {
                let connected = self.connector.clone().call(origin).await;
                connected.map(|stream| drop(tokio::spawn(timeout(TIME_MAX, close(stream.into_inner())))))
            }
        })
    }
}

/// Ends a connection, and reads what the server still sends. Unread session tickets would make the kernel reset it.
async fn close(mut stream: impl AsyncRead + AsyncWrite + Unpin) -> std::io::Result<u64> {
    stream.shutdown().await?;
    tokio::io::copy(&mut stream, &mut tokio::io::sink()).await
}
