//! `recadero health`: queries the readiness of a running process, for health checks in containers without curl.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use anyhow::{Context, bail};
use clap::builder::StringValueParser;
use recadero_http::Trust;
use serde::Deserialize;

use crate::config::ConfigError;
use crate::input::flags::Trimmed;

/// The timeout of the request. `/readyz` makes no requests of its own, so it answers at once.
const TIMEOUT: Duration = Duration::from_secs(5);

const DEFAULT_ADDRESS: &str = "0.0.0.0:9464";

/// Check whether a running process is ready
///
/// Prints `ready` and a line for each thing that is degraded, or fails and prints what is missing. With `--live`, it only
/// checks that the process responds, whatever the state of RabbitMQ and Redis. Use that to decide whether to restart a
/// container.
#[derive(clap::Args, Clone)]
pub struct Options {
    /// The value of --ops-addr that the process runs with
    #[arg(long, value_name = "ADDR", env = "RECADERO_OPS_ADDR", default_value = DEFAULT_ADDRESS)]
    #[arg(value_parser = Trimmed(StringValueParser::new()))]
    ops_addr: String,
    /// Only check that the process responds
    #[arg(long)]
    live: bool,
}

#[derive(Deserialize)]
struct Readiness {
    ready: bool,
    missing: Vec<Missing>,
    #[serde(default)]
    degraded: Vec<Missing>,
}

#[derive(Deserialize)]
struct Missing {
    what: String,
    detail: String,
}

pub fn run(options: Options) -> anyhow::Result<()> {
    let text = Some(options.ops_addr.as_str()).filter(|text| !text.is_empty()).unwrap_or(DEFAULT_ADDRESS);
    let invalid =
        |_| ConfigError::new("ops-addr", format!("invalid value {text:?}: expected an address such as 127.0.0.1:9464"));
    let address = connectable(text.parse().map_err(invalid)?);
    super::block_on(async move {
        let client = recadero_http::client(TIMEOUT, Trust::Only(None))?.no_proxy().build()?;
        let path = if options.live { "healthz" } else { "readyz" };
        let response = client.get(format!("http://{address}/{path}")).send().await;
        let response = response.with_context(|| format!("cannot reach {address}"))?;
        if options.live {
            if !response.status().is_success() {
                bail!("{address} responded with HTTP {}", response.status().as_u16());
            }
            println!("alive");
            return Ok(());
        }
        let readiness = serde_json::from_slice(&response.bytes().await?);
        let Readiness { ready, missing, degraded } =
            readiness.with_context(|| format!("the server at {address} is not recadero"))?;
        if !ready {
            let missing: Vec<_> = missing
                .iter()
                .chain(&degraded)
                .map(|missing| format!("{}: {}", missing.what, missing.detail))
                .collect();
            bail!("not ready; {}", missing.join("; "));
        }
        println!("ready");
        for Missing { what, detail } in degraded {
            println!("degraded: {what}: {detail}");
        }
        Ok(())
    })
}

/// Replaces an unspecified address, which a server listens on, by the loopback address.
fn connectable(address: SocketAddr) -> SocketAddr {
    let ip = match address.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(ip) if ip.is_unspecified() => Ipv6Addr::LOCALHOST.into(),
        ip => ip,
    };
    SocketAddr::new(ip, address.port())
}
