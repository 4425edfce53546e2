//! `recadero serve`: runs the service with RabbitMQ and Redis.
//!
//! Connections are named like `recadero-router+api@host`. In RabbitMQ, the name ends with the connection's purpose. In
//! Redis, it ends with the newest format that the process knows, as in `/format-7`. Connections that are opened to
//! Cluster nodes after a failover have no name.

mod api_threads;
pub(crate) mod startup;

use std::io::IsTerminal;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use recadero_amqp::{AmqpBroker, AmqpPublisher, AmqpRejectedMessages};
use recadero_api::serve::{self, OPS_CONNECTIONS_MAX, TrustedProxies, listen, serve};
use recadero_api::{AdminTokens, WorkspaceTokens};
use recadero_archive::Archive;
use recadero_core::flow::backoff::Backoff;
use recadero_core::ids::Partition;
use recadero_core::messaging::broker::Broker;
use recadero_core::messaging::publisher::Publisher;
use recadero_core::messaging::rejects::RejectedMessages;
use recadero_core::observe::finding::{Finding, Severity};
use recadero_core::observe::telemetry::{Sink, Telemetry, TelemetryEvent};
use recadero_core::process::clock::Clock;
use recadero_core::security::renewal::Renewal;
use recadero_core::settings::policy::{MailServer, Policy};
use recadero_core::store::{Store, StoreError};
use recadero_core::webhook::Sender;
use recadero_delivery::egress::Egress;
use recadero_intake::router::WHOLE_LANES_MAX;
use recadero_notify::NotificationChannel;
use recadero_notify::mail::EmailWriter;
use recadero_notify::smtp::EmailChannel;
use recadero_notify::urls::UrlChannel;
use recadero_redis::{MissingSettings, RedisStore};
use recadero_sender::dns::system::SystemLookup;
use recadero_sender::{HttpOptions, HttpSender};
use recadero_telemetry::event_schemas::SchemaChecks;
use recadero_telemetry::health::{Health, ops_routes};
use recadero_telemetry::ignored_types::IgnoredTypes;
use recadero_telemetry::log::{self, LogSink};
use recadero_telemetry::metrics::Metrics;
use recadero_telemetry::otlp::OtlpTraces;
use recadero_telemetry::working_roles::WorkingRoles;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use self::api_threads::ApiThreads;
use super::missing;
use super::safeguards::{self, MissingSafeguards};
use crate::app::{self, Components};
use crate::command::stop_on_signals_with;
use crate::config::{ConfigError, Mail, ServeOptions, Settings, StoreSettings, open_archive};
use crate::public_port;

/// The first and the longest delay between attempts to connect to the store at startup.
const CONNECT_DELAY: Duration = Duration::from_millis(250);
const CONNECT_DELAY_MAX: Duration = Duration::from_secs(2);

/// The time limit for exporting the last spans at shutdown.
const TRACES_GRACE: Duration = Duration::from_secs(2);

/// Run the service
///
/// Consumes events from RabbitMQ, keeps them in ordered lanes in Redis and delivers them to endpoints.
///
/// Every option is also an environment variable. An empty value is treated as unset. While RabbitMQ or Redis cannot be
/// reached, at startup or later, the service keeps trying.
///
/// SIGTERM or Ctrl-C stops the service after the attempts in progress are finished; a second signal ends it at once.
///
/// It needs an archive, an encryption key, a mail server, a memory limit of Redis, and an append-only file or a replica.
/// `--run-without` and `--durability memory` waive them. If one is missing, the process ends with status 2, and changes
/// nothing. So it does for an invalid option, and for a storage format that it does not support.
///
/// Until the store has its first workspace, events wait in RabbitMQ.
#[derive(clap::Args, Clone)]
#[command(mut_args = hide_unless_first, after_help = MORE, after_long_help = "")]
pub struct Options {
    #[command(flatten)]
    serve: ServeOptions,
}

/// The options of a first start. `-h` shows only these.
const FIRST_OPTIONS: [&str; 14] = [
    "amqp-url",
    "redis-url",
    "http-addr",
    "admin-tokens",
    "token-keys",
    "public-url",
    "preset",
    "event-types-file",
    "allow-http",
    "allow-nets",
    "smtp-url",
    "mail-from",
    "archive-url",
    "encryption-keys",
];

const MORE: &str = "These are the options of a first start. `recadero serve --help` has all of them.";

fn hide_unless_first(option: clap::Arg) -> clap::Arg {
    let is_first = option.get_long().is_some_and(|flag| FIRST_OPTIONS.contains(&flag));
    option.hide_short_help(!is_first)
}

/// The end of the help for the other commands that take the options of `serve`.
pub(super) const TAKES_ALL_OPTIONS: &str = "It takes all options and variables that `recadero serve --help` lists.";

/// The options of `serve` that the help of those commands shows.
const SERVER_OPTIONS: [&str; 3] = ["amqp-url", "redis-url", "archive-url"];

/// Leaves the other options of `serve` out of the help. Unlike a command's own flags, they have variables.
pub(super) fn hide_unless_own_or_server(option: clap::Arg) -> clap::Arg {
    let is_own = option.get_env().is_none();
    let is_server = option.get_long().is_some_and(|flag| SERVER_OPTIONS.contains(&flag));
    let is_hidden = !is_own && !is_server;
    option.hide_short_help(is_hidden).hide_long_help(is_hidden)
}

/// Runs the service until a signal stops it.
pub fn run(options: Options) -> anyhow::Result<()> {
    let mut settings = options.serve.check()?;
    if !options.serve.is_set("log-format") && std::io::stderr().is_terminal() {
        settings.log.format = log::LogFormat::Text;
    }
    log::init(&settings.log)?;
    options.serve.renew(&mut settings);
    let descriptor_limit = startup::apply_descriptor_limit(&mut settings);
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
    let name = uuid::Uuid::now_v7().simple().to_string();
    let traces = match &settings.tracing {
        None => None,
        Some(tracing) => {
            let _guard = runtime.enter();
            let traces = OtlpTraces::start(tracing, &settings.amqp.topology.exchange, &name, Clock::system());
            Some(Arc::new(traces.map_err(|error| ConfigError::new("otel-exporter-otlp-endpoint", error))?))
        }
    };
    let log_startup = |settings: &Settings| startup::log(&options.serve, settings, descriptor_limit);
    let result = runtime.block_on(run_service(&options.serve, settings, name, traces.clone(), log_startup));
    if let Some(traces) = traces {
        traces.finish(TRACES_GRACE);
    }
    // Dropping the runtime would wait for a blocked name lookup.
    runtime.shutdown_background();
    result
}

/// Runs the service until it is stopped. `log_startup` is called when nothing can be wrong with the options any more.
async fn run_service(
    options: &ServeOptions,
    settings: Settings,
    name: String,
    traces: Option<Arc<OtlpTraces>>,
    log_startup: impl FnOnce(&Settings),
) -> anyhow::Result<()> {
    let (metrics, health) = (Arc::new(Metrics::new(&settings.event_types)), Arc::new(Health::new(settings.roles)));
    metrics.set_schema_version(recadero_core::store::format::FORMAT_NEWEST);
    let stop = stop_on_signals_with({
        let (metrics, grace) = (metrics.clone(), humantime::format_duration(settings.shutdown_grace).to_string());
        move |signal| {
            let attempts = metrics.attempts_in_progress();
            tracing::info!(signal, attempts, grace, "stopping; finishing attempts in progress");
        }
    })?;
    let working = Arc::new(WorkingRoles::new(settings.roles, health.clone(), Clock::system()));
    let (log, ignored) = (Arc::new(LogSink::default()), Arc::new(IgnoredTypes::default()));
    let sinks: [Arc<dyn Sink>; 5] = [metrics.clone(), health.clone(), log, ignored.clone(), working.clone()];
    let mut telemetry = Telemetry::new(sinks.clone());
    if let Some(checks) = SchemaChecks::start(&settings.event_types, telemetry.clone())? {
        telemetry = Telemetry::new(sinks.into_iter().chain([Arc::new(checks) as Arc<dyn Sink>]));
    }
    if let Some(traces) = traces {
        telemetry = telemetry.with_traces(traces);
    }

    // Health and metrics start first, so they can report that the store cannot be reached. They stop last.
    let stop_ops = CancellationToken::new();
    let ops_listener = listen_at(settings.ops_addr, "ops-addr").await?;
    let http_listener = match settings.roles.api {
        true => Some(listen_at(settings.http_addr, "http-addr").await?),
        false => None,
    };
    log_startup(&settings);
    // A separate connection limit keeps probes working while the API's connections are exhausted.
    let ops_options = serve::Options { connections_max: OPS_CONNECTIONS_MAX, ..serve::Options::default() };
    let ops_routes = ops_routes(metrics, health.clone());
    let ops = tokio::spawn(serve(ops_listener, ops_routes, ops_options, stop_ops.clone(), Duration::from_secs(1)));

    let result = match connect_store(options, &settings, &telemetry, &stop).await? {
        Some(store) => {
            require_archive_for_backlogs(&*store, &settings).await?;
            missing::log_workspaces(store.clone(), &settings);
            store.report_roles(move || working.current());
            tokio::spawn(ignored.write(store.clone(), Clock::system()));
            let components = build_components(options, &settings, store.clone(), telemetry)?;
            let service = serve_components(&settings, name, components, http_listener, &health, stop);
            // Finishing the work in progress would write more data in the wrong format.
            tokio::select! {
                biased;
                error = store.until_format_is_unknown() => Err(refused(error)),
                result = service => result,
            }
        }
        None => Ok(()),
    };
    stop_ops.cancel();
    // The only possible error is a panic, which has already been printed.
    let _ = ops.await;
    result
}

async fn serve_components(
    settings: &Settings,
    name: String,
    components: Components,
    http_listener: Option<TcpListener>,
    health: &Health,
    stop: CancellationToken,
) -> anyhow::Result<()> {
    let mut archive = None;
    if let Some(location) = &settings.archive {
        let (store, telemetry) = (components.store.clone(), components.telemetry.clone());
        let opened =
            open_archive(location, store, &settings.store, &settings.policy, &settings.event_types, telemetry)?;
        archive = Some(Arc::new(opened));
    }
    tracing::info!("recadero started");
    let rejected =
        AmqpRejectedMessages::new(&settings.amqp.url, components.publisher.clone(), settings.sources.clone());
    let routes = public_port::routes(api_parts(settings, &components, Arc::new(rejected), archive.clone()));
    let options =
        serve::Options { proxies: TrustedProxies::new(settings.trusted_proxies.clone()), ..serve::Options::default() };
    let api_threads = ApiThreads::start().context("cannot start the API's threads")?;
    let (stop_api, grace) = (stop.clone(), settings.shutdown_grace);
    let serve_api = move |listener, routes| serve(listener, routes, options, stop_api, grace);
    let http = http_listener.map(|listener| api_threads.spawn(listener, routes, serve_api)).transpose()?;
    let mut service = tokio::spawn(app::run(app_options(settings, name), components, archive, stop.clone()));
    tokio::select! {
        biased;
        () = stop.cancelled() => {}
        result = &mut service => return result.context("the service stopped unexpectedly"),
    }
    health.drain();
    if let Some(http) = http {
        http.await.context("the API stopped unexpectedly")??;
    }
    service.await.context("the service stopped unexpectedly")?;
    tracing::info!("stopped");
    Ok(())
}

/// The parts of the API and the console.
pub(crate) fn api_parts(
    settings: &Settings,
    components: &Components,
    rejected_messages: Arc<dyn RejectedMessages>,
    archive: Option<Arc<Archive>>,
) -> recadero_api::Parts {
    let mail_server = match &components.mail {
        Some(_) => MailServer::Present,
        None if settings.roles.notifier => MailServer::Absent,
        None => MailServer::Unknown,
    };
    recadero_api::Parts {
        store: components.store.clone(),
        archive: archive.map(|archive| archive as _),
        sender: components.egress.sender.clone(),
        publisher: components.publisher.clone(),
        broker: components.broker.clone(),
        rejected_messages,
        exchange: settings.amqp.topology.exchange.clone(),
        policy: Policy { mail_server, ..settings.policy.clone() },
        event_types: settings.event_types.clone(),
        event_bytes_max: settings.event_bytes_max,
        guard: settings.egress.guard.clone(),
        admin_tokens: AdminTokens::new(&settings.admin_tokens),
        tokens: WorkspaceTokens::new(&settings.token_keys),
        public_url: settings.public_url.clone(),
        console: Arc::new(settings.console.clone()),
        demo: None,
        clock: components.clock.clone(),
        telemetry: components.telemetry.clone(),
    }
}

/// Listens on an address. An error names the option that the address comes from.
pub(crate) async fn listen_at(address: SocketAddr, option: &str) -> Result<TcpListener, ConfigError> {
    listen(address).await.map_err(|error| ConfigError::new(option, error))
}

/// Connects to the store, and retries while it cannot be reached. `None` if `stop` is cancelled first.
async fn connect_store(
    options: &ServeOptions,
    settings: &Settings,
    telemetry: &Telemetry,
    stop: &CancellationToken,
) -> anyhow::Result<Option<Arc<RedisStore>>> {
    let client = settings.roles.name();
    let read = move |options: &ServeOptions| Ok(store_options(&options.check_store(&client)?, &Policy::default()));
    let renewal = options.renewal("redis-", read);
    let options = store_options(&settings.store, &settings.policy);
    let mut backoff = Backoff::new(CONNECT_DELAY, CONNECT_DELAY_MAX);
    loop {
        let checking = recadero_redis::missing_settings(&options, renewal.clone());
        let Some(checked) = stop.run_until_cancelled(checking).await else { return Ok(None) };
        require_safeguards(settings, &checked)?;
        let store = async {
            checked?;
            open_store(options.clone(), renewal.clone(), telemetry.clone()).await
        };
        match stop.run_until_cancelled(store).await {
            None => return Ok(None),
            // The store's first heartbeat reports the connection.
            Some(Ok(store)) => return Ok(Some(Arc::new(store))),
            Some(Err(error @ StoreError::Refused(_))) => return Err(refused(error)),
            Some(Err(error)) => {
                telemetry.emit(&TelemetryEvent::Store { connected: false, detail: Some(&error.to_string()) });
            }
        }
        if stop.run_until_cancelled(tokio::time::sleep(backoff.next_delay())).await.is_none() {
            return Ok(None);
        }
    }
}

/// Fails with all that is missing. What the options lack is reported even if Redis cannot be asked.
fn require_safeguards(
    settings: &Settings,
    in_redis: &Result<MissingSettings, StoreError>,
) -> Result<(), MissingSafeguards> {
    let mut missing = safeguards::in_options(settings);
    match in_redis {
        Ok(in_redis) => missing.extend(safeguards::in_redis(in_redis.clone(), settings)),
        Err(_) if missing.is_empty() => {}
        Err(error) => {
            let text =
                format!("The memory limit of Redis, and its append-only file or replica, were not checked: {error}");
            missing.push(Finding::new(Severity::Skipped, "redis", text));
        }
    }
    if missing.is_empty() { Ok(()) } else { Err(MissingSafeguards(missing)) }
}

/// Without the archive, a deliverer would leave the events there waiting, and let those in Redis expire early.
async fn require_archive_for_backlogs(store: &dyn Store, settings: &Settings) -> Result<(), ConfigError> {
    if !settings.roles.deliverer || settings.archive.is_some() {
        return Ok(());
    }
    let partitions: Vec<_> = (0..settings.store.partitions).map(Partition).collect();
    // A damaged partition must not keep the others from being served.
    let spilled = store.spilled(&partitions).await.unwrap_or_default();
    let Some((workspace, endpoint)) = spilled.first() else { return Ok(()) };
    let problem = format!(
        "is missing, but {} backlogs continue in the archive, such as that of {endpoint} in {workspace}; set it again, and remove it \
         when these endpoints have caught up, have discarded their backlog or are deleted",
        spilled.len()
    );
    Err(ConfigError::new("archive-url", problem))
}

/// A store that refuses its options is an error of the configuration.
pub(super) fn refused(error: StoreError) -> anyhow::Error {
    match error {
        StoreError::Refused(detail) => ConfigError::reported("redis-url", detail).into(),
        error => error.into(),
    }
}

/// Opens the store, tries its durability and checks its data. A missing replica stops only the intake, and only until it is back.
async fn open_store(
    options: recadero_redis::Options,
    renewal: Renewal<recadero_redis::Options>,
    telemetry: Telemetry,
) -> Result<RedisStore, StoreError> {
    let store = RedisStore::open(options, renewal, telemetry).await?;
    match store.try_durability().await {
        Err(StoreError::NotDurable(detail)) => tracing::warn!(detail, "Redis lacks a replica; events stay in RabbitMQ"),
        tried => tried?,
    }
    store.check_data().await;
    Ok(store)
}

/// The options of the store.
pub fn store_options(store: &StoreSettings, policy: &Policy) -> recadero_redis::Options {
    recadero_redis::Options {
        url: store.urls.iter().map(|url| url.reveal()).collect::<Vec<_>>().join(","),
        prefix: store.prefix.clone(),
        partitions: store.partitions,
        durability: store.durability,
        access: store.access.clone(),
        policy: policy.clone(),
        encryption: store.encryption.clone(),
    }
}

fn build_components(
    options: &ServeOptions,
    settings: &Settings,
    store: Arc<RedisStore>,
    telemetry: Telemetry,
) -> anyhow::Result<Components> {
    let amqp = &settings.amqp;
    let publisher = AmqpPublisher::new(&amqp.url);
    let publisher = Arc::new(match settings.roles.notifier {
        true => publisher.declaring_outcomes(settings.declare),
        false => publisher,
    });
    let broker = AmqpBroker::new(
        &amqp.url,
        amqp.topology.clone(),
        settings.sources.clone(),
        settings.declare,
        publisher.clone(),
    );
    components(options, settings, store, Arc::new(broker), publisher, telemetry)
}

/// Adds the sender and the channels of notices to a store and a broker.
pub(crate) fn components(
    options: &ServeOptions,
    settings: &Settings,
    store: Arc<dyn Store>,
    broker: Arc<dyn Broker>,
    publisher: Arc<dyn Publisher>,
    telemetry: Telemetry,
) -> anyhow::Result<Components> {
    let egress = &settings.egress;
    let options = HttpOptions {
        timeout: settings.policy.timeout,
        extra_roots: egress.extra_roots.clone(),
        renewal_of_roots: options.renewal_of_roots(),
        egress_proxy: egress.proxy.clone(),
    };
    let clock = Clock::system();
    let lookup = SystemLookup::new(egress.name_servers.clone());
    let sender = HttpSender::new(&options, Arc::new(egress.guard.clone()), Arc::new(lookup), clock.clone())
        .map_err(|error| ConfigError::new("ca-file", error))?;
    let sender: Arc<dyn Sender> = Arc::new(sender.with_names_of(settings.policy.signature.as_deref()));
    let writer = email_writer(settings, store.clone(), clock.clone());
    let egress = Egress::new(sender, store.clone(), clock.clone(), &settings.policy);
    let notice_urls = UrlChannel::all(&writer, &egress.sender, &clock);
    let mail = settings
        .mail
        .clone()
        .map(|Mail { relay, from }| Arc::new(EmailChannel { writer, relay, from }) as Arc<dyn NotificationChannel>);
    Ok(Components { store, broker, publisher, mail, notice_urls, egress, clock, telemetry })
}

pub(crate) fn email_writer(settings: &Settings, store: Arc<dyn Store>, clock: Clock) -> EmailWriter {
    let (policy, public_url) = (Arc::new(settings.policy.clone()), settings.public_url.clone());
    EmailWriter { store, policy, public_url, platform: settings.console.name.clone(), clock }
}

pub(crate) fn app_options(settings: &Settings, name: String) -> app::Options {
    app::Options {
        router: settings.roles.router,
        deliverer: settings.roles.deliverer,
        notifier: settings.roles.notifier,
        name,
        partitions: settings.store.partitions,
        policy: Arc::new(settings.policy.clone()),
        event_types: Arc::new(settings.event_types.clone()),
        prefetch: settings.prefetch,
        whole_lanes_max: WHOLE_LANES_MAX,
        event_bytes_max: settings.event_bytes_max,
        inflight_max: settings.inflight_max,
        slow_max: settings.slow_max,
        grace: settings.shutdown_grace,
        seed: rand::random(),
    }
}
