//! Gives the S3 library its HTTP clients: one for the bucket, and one for the server that issues credentials.
//!
//! The library's own clients cannot be built without the system's CA certificates. These have the same settings, such as
//! `AWS_TIMEOUT` and `AWS_PROXY_URL`.

use std::ops::Range;
use std::time::Duration;

use object_store::client::{HttpClient, HttpConnector};
use object_store::{ClientConfigKey as Key, ClientOptions};
use recadero_http::{Resolver, Trust, Versions};
use reqwest::{ClientBuilder, NoProxy, Proxy};

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

type SetDuration = fn(ClientBuilder, Duration) -> ClientBuilder;

const DURATIONS: [(Key, SetDuration); 6] = [
    (Key::Timeout, ClientBuilder::timeout),
    (Key::ConnectTimeout, ClientBuilder::connect_timeout),
    (Key::ReadTimeout, ClientBuilder::read_timeout),
    (Key::PoolIdleTimeout, ClientBuilder::pool_idle_timeout),
    (Key::Http2KeepAliveInterval, ClientBuilder::http2_keep_alive_interval),
    (Key::Http2KeepAliveTimeout, ClientBuilder::http2_keep_alive_timeout),
];

const DEFAULT_TIMEOUT: Duration = Duration::from_secs(30);

/// Longer durations are cut to this, because adding them to the current time could overflow.
const DURATION_MAX: Duration = Duration::from_secs(24 * 60 * 60);

/// The sizes of a frame that HTTP/2 allows.
const FRAME_BYTES: Range<u32> = 1 << 14..1 << 24;

const USER_AGENT: &str = concat!("Recadero/", env!("CARGO_PKG_VERSION"));

#[derive(Clone, Debug)]
pub struct Connector {
    /// The content of `AWS_CA_BUNDLE`.
    pub extra_roots: Option<String>,
}

impl HttpConnector for Connector {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        self.client(options).map(HttpClient::new).map_err(|source| object_store::Error::Generic { store: "S3", source })
    }
}

impl Connector {
    fn client(&self, options: &ClientOptions) -> Result<reqwest::Client> {
        let get = |key: Key| options.get_config_value(&key);
        let mut builder = self
            .builder(options)?
            .https_only(!is_on(options, Key::AllowHttp)?)
            .http2_keep_alive_while_idle(is_on(options, Key::Http2KeepAliveWhileIdle)?)
            .user_agent(get(Key::UserAgent).as_deref().unwrap_or(USER_AGENT));
        for (key, set) in DURATIONS {
            let Some(text) = get(key) else { continue };
            let duration = humantime::parse_duration(&text).map_err(|_| "expected a duration such as 30s")?;
            if duration.is_zero() && key != Key::PoolIdleTimeout {
                return Err("must be more than 0s".into());
            }
            builder = set(builder, duration.min(DURATION_MAX));
        }
        if let Some(url) = get(Key::ProxyUrl) {
            let proxy = Proxy::all(url).map_err(|_| "expected a URL such as http://proxy:3128")?;
            builder = builder.proxy(proxy.no_proxy(get(Key::ProxyExcludes).as_deref().and_then(NoProxy::from_string)));
        }
        if let Some(text) = get(Key::PoolMaxIdlePerHost) {
            builder = builder.pool_max_idle_per_host(text.parse().map_err(|_| "expected a whole number")?);
        }
        if let Some(text) = get(Key::Http2MaxFrameSize) {
            let bytes = text.parse::<u32>().ok().filter(|bytes| FRAME_BYTES.contains(bytes));
            builder = builder.http2_max_frame_size(bytes.ok_or("expected a whole number from 16384 to 16777215")?);
        }
        if is_on(options, Key::RandomizeAddresses)? {
            builder = builder.dns_resolver(Resolver::Shuffled);
        }
        Ok(builder.build()?)
    }

    /// Applies the settings of TLS.
    fn builder(&self, options: &ClientOptions) -> Result<ClientBuilder> {
        let of_proxy = options.get_config_value(&Key::ProxyCaCertificate);
        let pem = self.extra_roots.iter().cloned().chain(of_proxy).reduce(|one, other| format!("{one}\n{other}"));
        let extra_roots = pem.as_ref().map(String::as_bytes);
        let trust = if is_on(options, Key::AllowInvalidCertificates)? {
            Trust::Anyone
        } else if is_on(options, Key::NoSystemCertificates)? {
            Trust::Only(extra_roots)
        } else {
            Trust::System(extra_roots)
        };
        let versions = if is_on(options, Key::Http2Only)? {
            Versions::Http2
        } else if is_on(options, Key::Http1Only)? {
            Versions::Http1
        } else {
            Versions::Negotiated
        };
        Ok(recadero_http::client_with_versions(DEFAULT_TIMEOUT, trust, versions)?)
    }
}

/// Reads a switch in any of the library's spellings.
fn is_on(options: &ClientOptions, key: Key) -> Result<bool> {
    match options.get_config_value(&key).unwrap_or_default().to_ascii_lowercase().as_str() {
        "true" | "yes" | "y" | "on" | "1" => Ok(true),
        "false" | "no" | "n" | "off" | "0" | "" => Ok(false),
        _ => Err("expected true or false".into()),
    }
}
