//! The measured service: its options, its data in RabbitMQ and Redis, and its processes.

use std::ffi::OsStr;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};

use anyhow::{Context, ensure};
use rustix::process::{Pid, Signal, kill_process};
use tokio::process::{Child, Command};

use super::backlog;
use super::console_users::Console;
use super::endpoint_config::configuration;
use super::full_logs;
use super::plan::Plan;
use super::receiver::Receivers;
use super::usage::{Process, Redis};
use recadero::cli::serve::store_options;
use recadero::config::{Amqp, ServeOptions, Settings};
use recadero_amqp::AmqpUrl;
use recadero_amqp::topology::Topology;
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::process::clock::Clock;
use recadero_core::security::renewal::Renewal;
use recadero_core::store::AdminStore;
use recadero_core::store::records::{Config, PutResult, Workspace};
use recadero_redis::RedisStore;

/// The number of workspaces that are set up concurrently.
const CONCURRENT_WORKSPACES: usize = 64;

/// Lets the service choose a free port.
pub const ANY_PORT: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0);

/// Adapts the options of the service to the run: its own names, and limits that the load does not reach.
pub fn options(options: ServeOptions, name: &str, plan: &Plan) -> ServeOptions {
    let event_types = plan.event_types().map(|event_type| event_type.to_string()).collect::<Vec<_>>().join(",");
    let options = options.with([
        ("roles", "router,deliverer,notifier"),
        ("run-without", "archive,encryption,mail,memory-limit"),
        ("amqp-exchange", name),
        ("sources-file", ""),
        ("declare", "true"),
        ("redis-prefix", name),
        ("extra-event-types", event_types.as_str()),
        ("max-event-bytes", "16MiB"),
        ("max-endpoints", "100000"),
        ("quota-limit", "100000"),
        // With a filled queue, all events are a backlog at first, and none of them may be dropped.
        ("backlog-max-events", "100000000"),
        ("backlog-max-bytes", "1024GiB"),
        ("allow-http", "true"),
        ("allow-nets", "127.0.0.0/8"),
        ("allow-ports", "all"),
        ("egress-proxy", ""),
        // Without this filter, the endpoints that --waiting disables would cause warnings about notices.
        ("log", "warn,lapin=off,recadero_notify=error"),
        ("log-format", "text"),
    ]);
    // Its records must never get into the files of an installation.
    match options.check().map(|settings| settings.archive) {
        Ok(Some(location)) => {
            options.with([("archive-url", &*format!("{}/{name}", location.to_string().trim_end_matches('/')))])
        }
        _ => options,
    }
}

/// Adds the console to the options.
pub fn with_console(options: ServeOptions, console: &Console) -> ServeOptions {
    let address = console.address.get().to_string();
    options.with([
        ("roles", "router,deliverer,notifier,api"),
        ("http-addr", address.as_str()),
        ("admin-tokens", console.token.as_str()),
    ])
}

/// The run's own exchange, queue and Redis keys.
pub struct Environment {
    pub settings: Settings,
    url: AmqpUrl,
    topology: Topology,
    store: RedisStore,
}

impl Environment {
    /// Connects to the store.
    pub async fn open(settings: Settings) -> anyhow::Result<Self> {
        let Amqp { url, topology } = settings.amqp.clone();
        let store = RedisStore::open(
            store_options(&settings.store, &settings.policy),
            Renewal::default(),
            Telemetry::default(),
        )
        .await?;
        Ok(Self { settings, url, topology, store })
    }

    /// Declares the queue and creates the workspaces and endpoints.
    pub async fn set_up(&self, plan: Plan, receivers: &Receivers, clock: &Clock) -> anyhow::Result<()> {
        recadero_amqp::prepare(&self.url, &self.topology, true).await?;
        let now_ms = clock.unix_ms();
        let mut tasks = tokio::task::JoinSet::new();
        for number in 0..plan.workspaces() {
            if tasks.len() == CONCURRENT_WORKSPACES {
                tasks.join_next().await.context("no task")???;
            }
            let plans = &self.settings.policy.plans.entitled;
            let entitled = plans.first().context("--entitled-plans is empty")?.clone();
            tasks.spawn(create_workspace(self.store.clone(), plan, number, entitled, receivers.clone(), now_ms));
        }
        while let Some(result) = tasks.join_next().await {
            result??;
        }
        Ok(())
    }

    /// Creates a backlog of disabled endpoints.
    pub async fn add_backlog(
        &self,
        plan: Plan,
        events: u64,
        receivers: &Receivers,
        clock: &Clock,
    ) -> anyhow::Result<()> {
        backlog::add_backlog(&self.store, plan, events, receivers, clock.unix_ms()).await
    }

    /// Fills the logs of a platform's busiest endpoints.
    pub async fn fill_logs(&self, plan: Plan, redis: &mut Redis) -> anyhow::Result<()> {
        full_logs::fill(&self.store, &self.settings, plan, redis).await
    }

    /// The name of the queue.
    pub fn queue(&self) -> String {
        self.topology.queue(0)
    }

    /// Deletes the exchange, queue, keys and files. If one deletion fails, the others still happen.
    pub async fn delete(self) -> anyhow::Result<()> {
        let queue = recadero_amqp::remove(&self.url, &self.topology).await;
        self.store.erase().await.context("cannot delete the keys of this run from Redis")?;
        if let Some(location) = self.settings.archive.filter(|it| it.to_string().ends_with(&self.settings.store.prefix))
        {
            location.open()?.delete_all().await.context("cannot delete the files of this run from the archive")?;
        }
        queue.context("cannot delete the queue of this run from RabbitMQ")
    }
}

async fn create_workspace(
    store: RedisStore,
    plan: Plan,
    number: u64,
    entitled: String,
    receivers: Receivers,
    now_ms: u64,
) -> anyhow::Result<()> {
    let workspace = plan.workspace(number);
    let record = Workspace { plan: entitled, name: "bench".to_owned(), ..Workspace::default() };
    store.put_workspace_if(&workspace, None, &record).await?;
    for index in plan.endpoints_of(number) {
        let (_, endpoint, event_type) = plan.endpoint(index);
        let config = configuration(receivers.url(index), event_type, plan.lanes(), now_ms);
        let config = Config { conditions: plan.conditions(index), batch: plan.batch(), ..config };
        let put = store.put_endpoint(&workspace, &endpoint, &config).await?;
        ensure!(put == PutResult::Done, "cannot create the endpoint {endpoint}: {put:?}");
    }
    Ok(())
}

/// Sets the address for metrics.
fn with_ops_addr(options: &ServeOptions, ops: SocketAddr) -> ServeOptions {
    options.clone().with([("ops-addr", ops.to_string().as_str())])
}

/// The processes of the measured program. Dropping this kills them.
pub struct Processes {
    children: Vec<Child>,
    processes: Vec<Process>,
}

impl Processes {
    /// Starts `count` processes of the service. The first has its metrics at the address `ops`.
    pub fn start_service(program: &Path, options: &ServeOptions, ops: SocketAddr, count: u16) -> anyhow::Result<Self> {
        let mut processes = Self { children: Vec::new(), processes: Vec::new() };
        processes.add_service(program, options, ops)?;
        for _ in 1..count {
            processes.add_service(program, options, ANY_PORT)?;
        }
        Ok(processes)
    }

    /// Starts another process of the service with its metrics at the address `ops`.
    pub fn add_service(&mut self, program: &Path, options: &ServeOptions, ops: SocketAddr) -> anyhow::Result<()> {
        self.add(start(program, "serve", [], with_ops_addr(options, ops).environment())?)
    }

    /// Starts the bare forwarder.
    pub fn start_forwarder(
        amqp_url: &str,
        queue: &str,
        receivers: SocketAddr,
        endpoints: u64,
        concurrency: u16,
    ) -> anyhow::Result<Self> {
        let arguments = [
            format!("--queue={queue}"),
            format!("--receivers={receivers}"),
            format!("--endpoints={endpoints}"),
            format!("--at-once={concurrency}"),
        ];
        let environment = [("RECADERO_AMQP_URL".to_owned(), amqp_url)];
        let mut processes = Self { children: Vec::new(), processes: Vec::new() };
        processes.add(start(&std::env::current_exe()?, "forward", arguments, environment)?)?;
        Ok(processes)
    }

    fn add(&mut self, child: Child) -> anyhow::Result<()> {
        self.processes.push(child.id().map(Process).context("the process exited at once")?);
        self.children.push(child);
        Ok(())
    }

    /// Sums up a figure over all processes. `None` if it cannot be read for one of them.
    pub fn sum<T: std::iter::Sum>(&self, figure: impl Fn(Process) -> Option<T>) -> Option<T> {
        self.processes.iter().map(|process| figure(*process)).sum()
    }

    /// Sends a signal to all processes.
    pub fn signal(&self, signal: Signal) -> anyhow::Result<()> {
        for Process(id) in &self.processes {
            kill_process(Pid::from_raw(i32::try_from(*id)?).context("the process has no id")?, signal)?;
        }
        Ok(())
    }

    /// Waits until one of the processes exits.
    pub async fn wait(&mut self) -> std::io::Result<ExitStatus> {
        let waits = self.children.iter_mut().map(|child| Box::pin(child.wait()));
        futures_util::future::select_all(waits).await.0
    }

    /// Kills the processes. They need no graceful shutdown, because their data is deleted afterwards.
    pub async fn kill(mut self) -> std::io::Result<()> {
        for child in &mut self.children {
            child.kill().await?;
        }
        Ok(())
    }
}

/// The path of `recadero`, which is installed next to this program unless another one is chosen.
pub fn program(chosen: Option<PathBuf>) -> anyhow::Result<PathBuf> {
    if let Some(path) = chosen {
        return path.canonicalize().with_context(|| format!("--program {}", path.display()));
    }
    let program = std::env::current_exe()?.with_file_name("recadero");
    ensure!(program.exists(), "{} does not exist; install recadero next to recadero-bench", program.display());
    Ok(program)
}

fn start(
    program: &Path,
    name: &str,
    arguments: impl IntoIterator<Item = String>,
    environment: impl IntoIterator<Item = (String, impl AsRef<OsStr>)>,
) -> anyhow::Result<Child> {
    let mut command = Command::new(program);
    command.arg(name).args(arguments).stdin(Stdio::null()).stdout(Stdio::null()).kill_on_drop(true);
    for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("RECADERO_")) {
        command.env_remove(name);
    }
    command.envs(environment).spawn().with_context(|| format!("cannot start {} {name}", program.display()))
}
