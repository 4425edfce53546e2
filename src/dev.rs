//! `recadero dev`: a demo of the whole service in one process, without RabbitMQ and Redis.
//!
//! It runs the same code as `serve` with an in-memory store and broker. It adds a demo workspace, sample events,
//! receivers, and a report of what happens on the terminal. With `--empty`, it adds none of these.
//!
//! The demo gives every visitor a session, so it answers only to loopback names, and refuses changes from other
//! origins.

mod console;
mod curl;
mod emails;
mod empty;
mod origin_guard;
mod receivers;
mod terminal;
mod traffic;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail};
use recadero_api::serve::{self, listen, serve};
use recadero_api::{AdminTokens, WorkspaceTokens};
use recadero_archive::{Archive, Parts, Storage};
use recadero_core::credentials::signing::Secrets;
use recadero_core::events::event_types::EventTypes;
use recadero_core::ids::{EndpointId, EventType, WorkspaceId};
use recadero_core::messaging::publisher::DEFAULT_EXCHANGE;
use recadero_core::observe::telemetry::{Sink, Telemetry};
use recadero_core::process::clock::Clock;
use recadero_core::security::sensitive::Sensitive;
use recadero_core::settings::policy::{ArchivePolicy, ArchivedEvents, Policy};
use recadero_core::store::Store;
use recadero_core::store::records::{Config, PutResult, Workspace};
use recadero_core::webhook::guard::Guard;
use recadero_core::webhook::sign::Secret;
use recadero_delivery::egress::Egress;
use recadero_intake::router::WHOLE_LANES_MAX;
use recadero_memory::broker::LocalBroker;
use recadero_memory::store::MemoryStore;
use recadero_notify::mail::EmailWriter;
use recadero_notify::urls::UrlChannel;
use recadero_sender::resolve::SystemResolver;
use recadero_sender::{HttpOptions, HttpSender};
use recadero_telemetry::log::{self, LogFormat};

use self::console::DemoState;
use self::curl::Curl;
use self::emails::EmailCapture;
use self::receivers::{CONNECTED, Receivers};
use self::terminal::TerminalSink;
use crate::app::{self, Components};
use crate::command::{UsageError, stop_on_signals};
use crate::config::{DevOptions, environment};
use crate::public_port;

/// The id of the demo's workspace.
const WORKSPACE: &str = "demo";

/// The address of the API and the console, unless another one is given.
const DEFAULT_ADDRESS: &str = "127.0.0.1:8080";

/// The maximum size of an event.
const EVENT_BYTES_MAX: usize = 256 << 10;

/// The number of partitions of the in-memory store.
const PARTITIONS: u16 = 16;

const EXAMPLES: &str = "\
Examples:
  recadero dev                              Run the demo; its console is at http://127.0.0.1:8080/console
  recadero dev --fast                       See retries, drops and a disabled endpoint within a minute
  recadero dev --http-addr 127.0.0.1:8090   Use another port
  recadero dev --empty --preset general --endpoints endpoints.yaml
                                            Run the service for your own events and endpoints";

/// Run a demo of the whole service, without other servers
///
/// Keeps everything in memory. Sample events go to five receivers, which work until you make one fail or hang. The
/// terminal shows what happens and suggests what to try next.
///
/// The demo listens on loopback only, and its data is lost when it ends.
///
/// With --empty, it is the service for your own application and its tests: without samples, and with the options and
/// variables of `serve` that need no server.
#[derive(clap::Args, Clone, Debug)]
#[command(after_long_help = EXAMPLES)]
pub struct Options {
    /// Start without sample data, and take the options of serve
    ///
    /// Requests need a token; without --admin-tokens, one is printed. Receivers on this machine are allowed, also over
    /// http://. E-mails are printed, and the archive has all events.
    ///
    /// The log is text, a key for tokens is made if there is none, and links use the address of the API. Health checks
    /// and metrics are served only if RECADERO_OPS_ADDR is set. Variables for servers, the archive, traces, roles and
    /// the egress proxy are named and ignored.
    #[arg(long)]
    empty: bool,
    /// File of workspaces and endpoints to begin with, as for `recadero endpoints apply`; requires --empty
    ///
    /// It is applied before the first request is answered. A mistake in it ends the command.
    #[arg(long, value_name = "FILE", requires = "empty")]
    endpoints: Option<PathBuf>,
    /// Address of the API and the console, by default 127.0.0.1:8080
    ///
    /// It must be a loopback address, except with --empty and --admin-tokens. With --empty, RECADERO_HTTP_ADDR sets it too.
    #[arg(long, value_name = "ADDR", value_parser = crate::input::flags::address)]
    http_addr: Option<SocketAddr>,
    /// Shorten all timeouts and delays, so that the endpoint of a broken receiver is disabled within a minute
    ///
    /// The timeout is 500 ms, retries follow after 1, 2 and 3 s, and the quota window is 2 minutes.
    #[arg(long)]
    fast: bool,
    /// Require new URLs to answer a challenge before they get events, as RECADERO_VERIFY_URLS does
    #[arg(long)]
    verify_urls: bool,
    #[command(flatten)]
    serve: DevOptions,
}

struct Timing {
    policy: Policy,
    slow_delay: Duration,
    event_interval: Duration,
}

impl Timing {
    fn new(fast: bool) -> Self {
        let mut policy = Policy { archive: Some(archive_policy()), ..Policy::default() };
        if !fast {
            return Self { policy, slow_delay: Duration::from_secs(2), event_interval: Duration::from_secs(3) };
        }
        policy.timeout = Duration::from_millis(500);
        policy.retry_delays = [1, 2, 3].map(Duration::from_secs).to_vec();
        policy.quota.window = Duration::from_secs(120);
        Self { policy, slow_delay: Duration::from_millis(200), event_interval: Duration::from_millis(500) }
    }
}

/// Runs the command.
pub fn run(options: Options) -> anyhow::Result<()> {
    let ignored = options.serve.ignored_variables(options.empty).join(", ");
    if options.empty {
        if !ignored.is_empty() {
            eprintln!("warning: these variables have no effect without servers: {ignored}");
        }
        return empty::run(&options);
    }
    if let Some(flag) = options.serve.given().first() {
        // Other values can be secrets.
        let value = if flag == "preset" { "general" } else { "…" };
        let problem =
            format!("is missing; the plain demo does not take --{flag}; run `recadero dev --empty --{flag} {value}`");
        bail!(UsageError { option: "empty", problem });
    }
    environment::check()?;
    let address = options.http_addr.unwrap_or(DEFAULT_ADDRESS.parse()?);
    if !address.ip().is_loopback() {
        bail!(address_error("must be a loopback address: the demo requires no token"));
    }
    if !ignored.is_empty() {
        eprintln!("warning: the demo ignores {ignored}; `recadero dev --empty` takes the options that need no server");
    }
    log::init(&log::Log { filter: "warn".to_owned(), format: LogFormat::Text })?;
    tokio::runtime::Builder::new_multi_thread().enable_all().build()?.block_on(demo(&options, address))
}

async fn demo(options: &Options, address: SocketAddr) -> anyhow::Result<()> {
    let mut timing = Timing::new(options.fast);
    timing.policy.verify_urls = options.verify_urls;
    let stop = stop_on_signals()?;
    crate::printing::cancel_when_discarded(&stop);
    let listener = listen(address).await.map_err(address_error)?;
    let receivers = Receivers::start(timing.slow_delay).await.context("cannot start the demo's receivers")?;

    let clock = Clock::system();
    let (terminal, printer) = TerminalSink::new(&timing.policy);
    let telemetry = Telemetry::new([terminal.clone() as Arc<dyn Sink>]);
    let store: Arc<dyn Store> = Arc::new(MemoryStore::new(timing.policy.clone(), PARTITIONS, clock.clone()));
    let broker = LocalBroker::new(DEFAULT_EXCHANGE);
    // Loopback is the only private network that is allowed. The demo must not give access to the local network.
    let guard = Guard {
        allow_http: true,
        allow_nets: vec!["127.0.0.0/8".parse().context("the loopback network")?],
        allow_ports: None,
    };
    let http = HttpOptions {
        timeout: timing.policy.timeout,
        extra_roots: None,
        renewal_of_roots: Default::default(),
        egress_proxy: None,
    };
    let sender = HttpSender::new(&http, Arc::new(guard.clone()), Arc::new(SystemResolver), clock.clone())?;

    let workspace = WorkspaceId::trusted(WORKSPACE);
    let endpoints = create_endpoints(&*store, &workspace, &receivers, &clock).await?;
    terminal.set_receivers(endpoints.iter().cloned().collect());
    let token = Sensitive::new(format!("demo-{}", uuid::Uuid::new_v4().simple()));
    let api_url = format!("http://{}", listener.local_addr()?);
    let public_url: url::Url = api_url.parse().context("the console's URL")?;
    let writer = EmailWriter {
        store: store.clone(),
        policy: Arc::new(timing.policy.clone()),
        public_url: Some(public_url.clone()),
        platform: recadero_api::ConsoleOptions::default().name,
        clock: clock.clone(),
    };
    let emails = EmailCapture::new(writer.clone(), terminal);
    let curl = Curl {
        api: api_url,
        receivers: receivers.base_url(),
        token: token.reveal().to_owned(),
        workspace: workspace.clone(),
    };
    print_introduction(&curl, &timing);

    let egress = Egress::new(Arc::new(sender), store.clone(), clock.clone(), &timing.policy);
    let archive = archive_in_memory(store.clone(), &timing.policy, EventTypes::new([]), telemetry.clone());
    let routes = public_port::routes(recadero_api::Parts {
        store: store.clone(),
        archive: Some(archive.clone()),
        sender: egress.sender.clone(),
        publisher: Arc::new(broker.clone()),
        broker: Arc::new(broker.clone()),
        rejected_messages: Arc::new(broker.clone()),
        exchange: DEFAULT_EXCHANGE.to_owned(),
        policy: timing.policy.clone(),
        event_types: EventTypes::new([]),
        event_bytes_max: EVENT_BYTES_MAX,
        guard,
        admin_tokens: AdminTokens::new(std::slice::from_ref(&token)),
        tokens: WorkspaceTokens::new(&[Sensitive::new(uuid::Uuid::new_v4().to_string())]),
        public_url: Some(public_url),
        console: Arc::default(),
        demo: Some(Arc::new(DemoState {
            token,
            workspace: workspace.clone(),
            endpoints,
            receivers,
            emails: emails.clone(),
        })),
        clock: clock.clone(),
        telemetry: telemetry.clone(),
    });
    let routes = routes.layer(axum::middleware::from_fn(origin_guard::guard));
    let components = Components {
        store: store.clone(),
        broker: Arc::new(broker.clone()),
        publisher: Arc::new(broker.clone()),
        mail: Some(Arc::new(emails)),
        notice_urls: UrlChannel::all(&writer, &egress.sender, &clock),
        egress,
        clock,
        telemetry,
    };
    tokio::spawn(serve(listener, routes, serve::Options::default(), stop.clone(), Duration::from_secs(1)));
    tokio::spawn(traffic::publish_samples(broker, workspace.clone(), timing.event_interval, stop.clone()));
    let policy = timing.policy.clone();
    tokio::spawn(async move { printer.run(workspace, &policy, store, curl, Clock::system()).await });
    app::run(app_options(&timing), components, Some(archive), stop).await;
    Ok(())
}

fn archive_policy() -> ArchivePolicy {
    // The files are in memory, where more of them cost nothing.
    ArchivePolicy { interval: Duration::from_secs(2), events: ArchivedEvents::All, ..ArchivePolicy::default() }
}

fn archive_in_memory(
    store: Arc<dyn Store>,
    policy: &Policy,
    event_types: EventTypes,
    telemetry: Telemetry,
) -> Arc<Archive> {
    Arc::new(Archive::new(Parts {
        storage: Storage::in_memory(),
        store,
        partitions: PARTITIONS,
        policy: policy.archive.unwrap_or_default(),
        limits: policy.limits.clone(),
        event_types,
        plans: policy.plans.clone(),
        cipher: None,
        clock: Clock::system(),
        telemetry,
        seed: rand::random(),
    }))
}

fn address_error(problem: impl ToString) -> UsageError {
    UsageError { option: "http-addr", problem: problem.to_string() }
}

fn app_options(timing: &Timing) -> app::Options {
    app::Options {
        router: true,
        deliverer: true,
        notifier: true,
        name: "dev".to_owned(),
        partitions: PARTITIONS,
        policy: Arc::new(timing.policy.clone()),
        event_types: Arc::new(EventTypes::new([])),
        prefetch: None,
        whole_lanes_max: WHOLE_LANES_MAX,
        event_bytes_max: EVENT_BYTES_MAX,
        inflight_max: 64,
        slow_max: 256,
        grace: timing.policy.timeout + Duration::from_secs(1),
        seed: rand::random(),
    }
}

/// Creates the demo workspace and an endpoint for each receiver. Returns the endpoints with the receivers' names.
async fn create_endpoints(
    store: &dyn Store,
    workspace: &WorkspaceId,
    receivers: &Receivers,
    clock: &Clock,
) -> anyhow::Result<Vec<(EndpointId, &'static str)>> {
    let record = Workspace {
        plan: "advanced".to_owned(),
        name: "Demo".to_owned(),
        notify: vec!["owner@demo.test".to_owned()],
        locale: "en".to_owned(),
        ..Workspace::default()
    };
    store.put_workspace_if(workspace, None, &record).await?;
    let mut endpoints = Vec::new();
    for (receiver, _) in CONNECTED {
        let config = Config {
            description: format!("Demo receiver: {receiver}"),
            secrets: Secrets::new(Secret::from_random(rand::random()).expose().to_owned()),
            ..Config::initial(receivers.url(receiver), vec![EventType::trusted("*")], clock.unix_ms())
        };
        let endpoint = EndpointId::trusted(format!("ep_{receiver}"));
        let put = store.put_endpoint(workspace, &endpoint, &config).await?;
        anyhow::ensure!(put == PutResult::Done, "cannot create the endpoint {endpoint}: {put:?}");
        endpoints.push((endpoint, receiver));
    }
    Ok(endpoints)
}

fn print_introduction(curl: &Curl, timing: &Timing) {
    let Policy { timeout, retry_delays, quota, .. } = &timing.policy;
    let delays = retry_delays.iter().map(|delay| format!("{} s", delay.as_secs())).collect::<Vec<_>>();
    println!("Recadero demo. Press Ctrl-C to stop.");
    println!();
    println!("Events are delivered if the receiver answers 200 within {timeout:?}.");
    println!("Otherwise they are retried after {}, and then dropped.", delays.join(", "));
    let minutes = quota.window.as_secs() / 60;
    println!("An endpoint is disabled after more than {} failed attempts within {minutes} minutes.", quota.limit);
    println!();
    println!("Console: {}/console", curl.api);
    println!("All receivers work until you break one: {}/console/demo", curl.api);
    println!();
    println!("Try:");
    println!("  list the endpoints:   {}", curl.endpoints());
    println!("  show the error quota: {}", curl.quota());
    println!("  break a receiver:     {}", curl.break_receiver("crm"));
    println!("  repair it:            {}", curl.repair("crm"));
    println!("  publish an event:     {}", curl.publish());
    println!();
}
