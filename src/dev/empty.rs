//! `recadero dev --empty`: the service without servers and without sample data, for a laptop and CI.
//!
//! Its options are checked and its parts are built by the code of `serve`, so an application meets the same rules here
//! as in production. Only store, broker, archive and mail are replaced.

use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail};
use async_trait::async_trait;
use axum::Router;
use ipnet::IpNet;
use recadero_api::serve::{self, TrustedProxies, listen, serve};
use recadero_core::observe::telemetry::{Sink, Telemetry, TelemetryEvent};
use recadero_core::parsing::text::escape_invisible;
use recadero_core::process::clock::Clock;
use recadero_core::reporting::notice::Notice;
use recadero_core::security::sensitive::Sensitive;
use recadero_memory::broker::LocalBroker;
use recadero_memory::store::MemoryStore;
use recadero_notify::mail::EmailWriter;
use recadero_notify::{NotificationChannel, SendFailure, SendResult};
use recadero_telemetry::event_schemas::SchemaChecks;
use recadero_telemetry::health::{Health, ops_routes};
use recadero_telemetry::log::{self, LogSink};
use recadero_telemetry::metrics::Metrics;

use super::{DEFAULT_ADDRESS, Options, PARTITIONS, archive_in_memory, archive_policy};
use crate::cli::serve::{api_parts, app_options, components, email_writer, listen_at, startup};
use crate::command::stop_on_signals;
use crate::config::{ConfigError, ServeOptions, Settings};
use crate::{app, cli, public_port};

/// The defaults that differ from those of `serve`.
const DEFAULTS: [(&str, &str); 3] = [("http-addr", DEFAULT_ADDRESS), ("allow-http", "true"), ("log-format", "text")];

/// The defaults with `--fast`, as in the demo.
const FAST: [(&str, &str); 3] = [("timeout", "500ms"), ("retry-delays", "1s,2s,3s"), ("quota-window", "2m")];

/// How long work in progress may take after a signal. Nothing of it would be kept.
const GRACE: Duration = Duration::from_secs(1);

/// Runs the service until a signal stops it.
pub fn run(options: &Options) -> anyhow::Result<()> {
    let raw = with_defaults(options);
    let mut settings = raw.check()?;
    let has_own_token = options.serve.taken().is_set("admin-tokens");
    if !has_own_token && !settings.http_addr.ip().is_loopback() {
        let problem = "is not a loopback address, so it needs an admin token of your own; set RECADERO_ADMIN_TOKENS";
        bail!(ConfigError::new("http-addr", problem));
    }
    settings.policy.archive = Some(archive_policy());
    settings.store.partitions = PARTITIONS;
    settings.shutdown_grace = GRACE;
    settings.egress.guard.allow_nets.extend(loopback_networks());
    log::init(&settings.log)?;
    startup::apply_descriptor_limit(&mut settings);
    startup::warn_of_mistakes(&raw);
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
    let result = runtime.block_on(run_service(options, &raw, settings, has_own_token));
    // Dropping the runtime would wait for a blocked name lookup.
    runtime.shutdown_background();
    result
}

/// The options as `serve` would get them.
fn with_defaults(options: &Options) -> ServeOptions {
    let mut raw = options.serve.taken();
    if let Some(address) = options.http_addr {
        raw = raw.with([("http-addr", address.to_string().as_str())]);
    }
    if options.verify_urls {
        raw = raw.with([("verify-urls", "true")]);
    }
    let (token, key) = (random_secret(), random_secret());
    let mut defaults = vec![("admin-tokens", token.as_str()), ("token-keys", key.as_str())];
    defaults.extend(DEFAULTS);
    if options.fast {
        defaults.extend(FAST);
    }
    defaults.retain(|(name, _)| !raw.is_set(name));
    // The longest grace period allows every `--timeout-max`.
    raw.with(defaults).with([("shutdown-grace", "1h")])
}

fn random_secret() -> String {
    format!("dev-{}", uuid::Uuid::new_v4().simple())
}

fn loopback_networks() -> [IpNet; 2] {
    [IpNet::new_assert(Ipv4Addr::new(127, 0, 0, 0).into(), 8), IpNet::new_assert(Ipv6Addr::LOCALHOST.into(), 128)]
}

async fn run_service(
    options: &Options,
    raw: &ServeOptions,
    mut settings: Settings,
    has_own_token: bool,
) -> anyhow::Result<()> {
    let stop = stop_on_signals()?;
    let listener = listen_at(settings.http_addr, "http-addr").await?;
    // With a default port, two of these could not run side by side.
    let ops_listener = match raw.is_set("ops-addr") {
        true => Some(listen_at(settings.ops_addr, "ops-addr").await?),
        false => None,
    };
    let address = listener.local_addr()?;
    if settings.public_url.is_none() && !address.ip().is_unspecified() {
        settings.public_url = Some(format!("http://{address}").parse().context("the console's URL")?);
    }

    let (metrics, health) = (Arc::new(Metrics::new(&settings.event_types)), Arc::new(Health::new(settings.roles)));
    let mut sinks: Vec<Arc<dyn Sink>> = vec![metrics.clone(), health.clone(), Arc::new(LogWithoutServers::default())];
    if let Some(checks) = SchemaChecks::start(&settings.event_types, Telemetry::new(sinks.clone()))? {
        sinks.push(Arc::new(checks));
    }
    let store = Arc::new(MemoryStore::new(settings.policy.clone(), PARTITIONS, Clock::system()));
    let broker = Arc::new(LocalBroker::new(&settings.amqp.topology.exchange));
    let mut components =
        components(raw, &settings, store.clone(), broker.clone(), broker.clone(), Telemetry::new(sinks))?;
    components.mail = Some(Arc::new(EmailPrinter(email_writer(&settings, store, components.clock.clone()))));
    let (store, telemetry) = (components.store.clone(), components.telemetry.clone());
    let archive = archive_in_memory(store, &settings.policy, settings.event_types.clone(), telemetry);
    let routes = public_port::routes(api_parts(&settings, &components, broker, Some(archive.clone())));

    // Requests wait until the file is applied, so whoever gets a response finds its endpoints.
    let token = settings.admin_tokens.first().context("there is no admin token")?;
    if let Some(file) = &options.endpoints {
        let Some(applied) = stop.run_until_cancelled(apply(file, routes.clone(), token)).await else { return Ok(()) };
        applied?;
    }
    let proxies = TrustedProxies::new(settings.trusted_proxies.clone());
    tokio::spawn(serve(listener, routes, serve::Options { proxies, ..serve::Options::default() }, stop.clone(), GRACE));
    if let Some(listener) = ops_listener {
        tokio::spawn(serve(listener, ops_routes(metrics, health), serve::Options::default(), stop.clone(), GRACE));
    }
    print_introduction(address, (!has_own_token).then_some(token));
    app::run(app_options(&settings, "dev".to_owned()), components, Some(archive), stop).await;
    Ok(())
}

/// Applies a file as `recadero endpoints apply` does, through a port of its own.
async fn apply(file: &Path, routes: Router, token: &Sensitive) -> anyhow::Result<()> {
    let listener = listen((Ipv4Addr::LOCALHOST, 0).into()).await?;
    let url = format!("http://{}", listener.local_addr()?).parse()?;
    let done = tokio_util::sync::CancellationToken::new();
    tokio::spawn(serve(listener, routes, serve::Options::default(), done.clone(), GRACE));
    let _close = done.drop_guard();
    cli::apply_endpoints(file, url, token.reveal()).await
}

/// A token that the user has given is not printed, because the output often ends up in a log.
fn print_introduction(address: SocketAddr, token: Option<&Sensitive>) {
    let token = token.map_or("as in RECADERO_ADMIN_TOKENS", Sensitive::reveal);
    // If stdout is a closed pipe, the service continues without output.
    println!(
        "Recadero without servers. Its data is lost when it ends. Press Ctrl-C to stop.\n\n\
         API:         http://{address} (try it at /docs)\n\
         Console:     http://{address}/console\n\
         Admin token: {token}\n"
    );
}

/// The log of `serve`, without the lines that would report connections to RabbitMQ and Redis.
#[derive(Default)]
struct LogWithoutServers(LogSink);

impl Sink for LogWithoutServers {
    fn record(&self, event: &TelemetryEvent<'_>) {
        if !matches!(event, TelemetryEvent::Broker { .. } | TelemetryEvent::Store { .. }) {
            self.0.record(event);
        }
    }
}

/// Prints the e-mails that `serve` would send.
struct EmailPrinter(EmailWriter);

#[async_trait]
impl NotificationChannel for EmailPrinter {
    async fn send(&self, notice: &Notice) -> Result<SendResult, SendFailure> {
        let written = self.0.write(notice).await.map_err(|error| SendFailure::ChannelUnavailable(error.to_string()))?;
        let Some((to, email)) = written else { return Ok(SendResult::NoRecipients) };
        let mut text = format!("e-mail to {}: {}\n", to.join(", "), email.subject);
        text.extend(email.text.lines().map(|line| format!("  | {line}\n")));
        print!("{}", escape_invisible(&text));
        Ok(SendResult::Sent)
    }
}
