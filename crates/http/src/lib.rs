//! Builds every HTTP client other than that of deliveries: for commands, the archive, RabbitMQ's management API and traces.
//!
//! They trust the same roots as deliveries, know the same local names, have timeouts, and replace a dead connection. Their
//! URLs come from the operator, so no address guard applies. Clippy forbids building a client anywhere else.
//!
//! The roots are the system's, or built-in ones if it has none. `localhost` and names such as `app.localhost` mean this
//! machine, unless `/etc/hosts` lists them. `RECADERO_EGRESS_PROXY` does not apply.

mod names;
mod roots;

use std::sync::Arc;
use std::time::Duration;

use reqwest::ClientBuilder;
use rustls::{ClientConfig, RootCertStore};

pub use self::names::{Resolver, is_local_name, lookup};
pub use self::roots::{InvalidRoots, roots};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// A request that times out closes an HTTP/1.1 connection, but only its own stream in HTTP/2. So a connection gets a ping
/// if it is silent for this long during a request, and is closed if that has no answer in time.
const PING_AFTER: Duration = Duration::from_secs(5);
const PING_TIMEOUT: Duration = Duration::from_secs(10);

/// Which certificates of servers a client accepts. Extra roots are PEM.
#[derive(Clone, Copy, Debug)]
pub enum Trust<'a> {
    /// The system's roots or else the built-in ones, and these extra ones.
    System(Option<&'a [u8]>),
    /// No roots other than these.
    Only(Option<&'a [u8]>),
    /// Any certificate.
    Anyone,
}

/// The versions of HTTP that a client speaks.
#[derive(Clone, Copy, Debug)]
pub enum Versions {
    /// HTTP/2 if a TLS server offers it, or else HTTP/1.1.
    Negotiated,
    /// Only HTTP/1.1.
    Http1,
    /// Only HTTP/2, even without TLS.
    Http2,
}

/// Prepares a client whose requests end after `timeout`. Unless the caller changes that, it follows redirects and uses the
/// proxies of the environment.
pub fn client(timeout: Duration, trust: Trust<'_>) -> Result<ClientBuilder, InvalidRoots> {
    client_with_versions(timeout, trust, Versions::Negotiated)
}

/// Like [`client`], for certain versions of HTTP.
#[allow(clippy::disallowed_methods)] // Only this function may build a client.
pub fn client_with_versions(
    timeout: Duration,
    trust: Trust<'_>,
    versions: Versions,
) -> Result<ClientBuilder, InvalidRoots> {
    let builder = ClientBuilder::new()
        .timeout(timeout)
        .connect_timeout(CONNECT_TIMEOUT)
        .http2_keep_alive_interval(PING_AFTER)
        .http2_keep_alive_timeout(PING_TIMEOUT)
        .dns_resolver(Resolver::InOrder);
    let (builder, protocols) = match versions {
        Versions::Negotiated => (builder, vec!["h2", "http/1.1"]),
        Versions::Http1 => (builder.http1_only(), vec!["http/1.1"]),
        Versions::Http2 => (builder.http2_prior_knowledge(), vec!["h2"]),
    };
    #[expect(deprecated, reason = "the same library as for deliveries")]
    let provider = rustls::crypto::ring::default_provider();
    let roots = match trust {
        Trust::System(extra) => roots(rustls_native_certs::load_native_certs().certs, extra)?,
        Trust::Only(extra) => roots::with_extra(RootCertStore::empty(), extra)?,
        Trust::Anyone => {
            // reqwest takes the provider of the process. This fails only if there already is one.
            let _ = provider.install_default();
            return Ok(builder.tls_danger_accept_invalid_certs(true));
        }
    };
    let mut tls = ClientConfig::builder_with_provider(Arc::new(provider))
        .with_safe_default_protocol_versions()
        .expect("ring has the default protocol versions")
        .with_root_certificates(roots)
        .with_no_client_auth();
    tls.alpn_protocols = protocols.into_iter().map(Vec::from).collect();
    Ok(builder.tls_backend_preconfigured(tls))
}
