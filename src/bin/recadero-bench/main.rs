//! `recadero-bench`: measures an installation end to end, and verifies that no event is lost or out of order.
//!
//! It publishes events, runs `recadero serve` in a separate process, and receives the deliveries. It therefore measures
//! what operators run, and can tell the costs of the service from those of the load. Each run uses its own exchange,
//! queue and Redis keys, and deletes them at the end, also after Ctrl-C.
//!
//! - `plan`, `platform`, `content`: the events and the endpoints that receive them
//! - `load`, `receiver`, `tally`: publish events, receive them, and verify them
//! - `run`: a single run, either of the `service` or of the `forwarder` that it is compared with
//! - `authority`: the certificates of the receivers
//! - `source`: a foreign exchange and its mapping
//! - `added_process`: a service process that starts during the run
//! - `console_users`, `followers`: users of the console and of the event log during the run
//! - `backlog`, `full_logs`: a backlog in other lanes, and history, during the run
//! - `distance`: a delay of Redis
//! - `usage`, `report`, `comparison`: CPU time, memory and results
//!
//! Rejected: running the service in this process, as `recadero dev` does. It would share the runtime with the load, and
//! their costs could not be separated.

#[macro_use]
#[path = "../../printing.rs"]
#[allow(unused, reason = "the commands of recadero use the rest")]
mod printing;

mod added_process;
mod authority;
mod backlog;
mod comparison;
mod console_users;
mod content;
mod distance;
mod endpoint_config;
mod followers;
mod forwarder;
mod full_logs;
mod load;
mod plan;
mod platform;
mod receiver;
mod report;
mod reserved_address;
mod run;
mod service;
mod source;
mod subject;
mod tally;
mod usage;
mod values;

use std::fmt;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{bail, ensure};
use clap::{Parser, Subcommand};
use serde::Serialize;

use self::comparison::Comparison;
use self::content::Content;
use self::plan::Plan;
use self::run::Run;
use self::subject::Subject;
use recadero::config::ServeOptions;
use recadero_core::attempts::batch::BatchLimits;

/// The same allocator as in `recadero`, for a fair comparison with the forwarder.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const EXAMPLES: &str = "\
Examples:
  recadero bench               Measure the throughput
  recadero bench --platform    Measure 20,000 workspaces of all sizes, with Redis in another zone
  recadero bench --rate 1000   Measure the latency at 1,000 events per second
  recadero bench --limit       Compare with a minimal program that guarantees nothing
  recadero bench --mapping     Compare with the same events from a source
  recadero bench --sparse      Measure the cost of rare events to many HTTPS hosts
  recadero bench --tls --receiver-delay 100ms --endpoints 1 --batch
                               Measure one lane with batches to a distant receiver";

/// Measure this installation of Recadero end to end
///
/// Publishes events, runs `recadero serve` to deliver them to built-in receivers, and prints the rate, the latency, and
/// the costs of each process. Fails if an event is lost or out of order.
///
/// Requires RabbitMQ and Redis; `benches/run` starts private ones. The exchange, queue and keys are created for the run
/// and deleted at the end. The options of `recadero serve` apply to the measured service, except those for its names
/// and limits.
#[derive(Parser)]
#[command(name = "recadero-bench", version, max_term_width = 120, args_conflicts_with_subcommands = true)]
#[command(after_long_help = EXAMPLES)]
struct Cli {
    #[command(subcommand)]
    command: Option<Command>,
    #[command(flatten)]
    options: Options,
}

#[derive(Subcommand)]
enum Command {
    #[command(hide = true)]
    Forward(forwarder::Options),
}

#[derive(clap::Args)]
struct Options {
    #[command(flatten, next_help_heading = "Load")]
    load: Load,
    /// Print JSON instead of a table
    #[arg(long, help_heading = "Load")]
    json: bool,
    /// Compare with a bare forwarder, which sends events from RabbitMQ to HTTP without order, store, retries or log.
    /// The two run alternately
    #[arg(long, group = "comparison", help_heading = "Load")]
    limit: bool,
    /// Compare with the same events in envelopes on a foreign exchange, which a source maps. The two run alternately
    #[arg(long, group = "comparison", help_heading = "Load")]
    mapping: bool,
    /// Concurrent requests of the forwarder; 1 is the comparison for a single lane
    #[arg(long, default_value_t = forwarder::CONCURRENCY, requires = "limit", value_parser = clap::value_parser!(u16).range(1..=256), help_heading = "Load")]
    limit_at_once: u16,
    /// Runs of each program with --limit or --mapping
    #[arg(long, default_value_t = 3, requires = "comparison", value_parser = clap::value_parser!(u32).range(1..=100), help_heading = "Load")]
    turns: u32,
    /// The `recadero` to measure, such as that of the previous release [default: the one next to
    /// this program]
    #[arg(long, value_name = "PATH", help_heading = "Load")]
    program: Option<PathBuf>,
    /// Process id of RabbitMQ on this machine, to measure its CPU time
    #[arg(long, value_name = "PID", help_heading = "Load")]
    rabbitmq_pid: Option<u32>,
    #[command(flatten)]
    serve: ServeOptions,
}

/// The load of a run.
#[derive(clap::Args, Clone, Copy, Debug, Serialize)]
pub struct Load {
    /// Number of endpoints
    #[arg(long, default_value_t = Self::default().endpoints, value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    #[arg(default_value_if("sparse", "true", "2000"))]
    endpoints: u64,
    /// Endpoints that receive events; the others are only configured [default: all]
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    active: Option<u64>,
    /// Number of events
    #[arg(long, default_value_t = Self::default().events, value_parser = clap::value_parser!(u64).range(1..=100_000_000))]
    #[arg(default_value_if("sparse", "true", "2000"), default_value_if("platform", "true", "40000"))]
    events: u64,
    /// Size of an event
    #[arg(long, default_value_t = Self::default().payload, value_name = "BYTES")]
    payload: usize,
    /// What events contain, which decides how well they are compressed
    #[arg(long, value_enum, default_value_t = Self::default().content)]
    content: Content,
    /// Lanes per endpoint; with more than one, the order per contact is verified
    #[arg(long, default_value_t = Self::default().lanes, value_parser = clap::value_parser!(u16).range(1..=64))]
    lanes: u16,
    /// Endpoints that receive each event
    #[arg(long, default_value_t = Self::default().fan_out, value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    fan_out: u64,
    /// Workspaces that the endpoints are distributed over
    #[arg(long, default_value_t = Self::default().workspaces, value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    #[arg(default_value_if("sparse", "true", "100"), default_value_if("platform", "true", "20000"))]
    workspaces: u64,
    /// Events per second, to measure the latency; 0 measures the throughput with a queue that was filled before
    #[arg(long, default_value_t = Self::default().rate)]
    #[arg(default_value_if("sparse", "true", "100"))]
    rate: u32,
    /// Events that wait for disabled endpoints in the same workspaces; also measures how much memory Redis needs for
    /// each
    #[arg(long, default_value_t = Self::default().waiting, value_parser = clap::value_parser!(u64).range(0..=100_000_000))]
    waiting: u64,
    /// Number of `recadero serve` processes
    #[arg(long, default_value_t = Self::default().processes, value_parser = clap::value_parser!(u16).range(1..=16))]
    processes: u16,
    /// Start another process after this many seconds, and measure how soon it has its share of the lanes
    #[arg(long, value_name = "SECONDS", conflicts_with_all = ["rate", "processes", "limit"], value_parser = clap::value_parser!(u32).range(1..=3600))]
    joins_after: Option<u32>,
    /// Share of endpoints that never answer, such as 0.2; their events are not counted. With a rate, they start to hang
    /// when the measurement starts, and the latency of the first second is reported separately
    #[arg(long, default_value_t = Self::default().hanging)]
    hanging: f64,
    /// Share of endpoints that always answer 500, such as 0.2; their events are not counted
    #[arg(long, default_value_t = Self::default().failing, default_value_if("platform", "true", "0.02"))]
    failing: f64,
    /// Share of endpoints with a condition on the content of events, such as 0.1; all events fulfil it
    #[arg(long, default_value_t = Self::default().conditions)]
    conditions: f64,
    /// Users who have an endpoint's page open in the console, which refreshes every two seconds; requires a rate
    #[arg(long, default_value_t = Self::default().readers, requires = "rate", conflicts_with = "processes", value_parser = clap::value_parser!(u32).range(0..=10_000))]
    readers: u32,
    /// Programs that follow the event logs of workspaces of all sizes, and ask once a second; requires --warm and an archive
    #[arg(long, default_value_t = Self::default().followers, requires = "warm", conflicts_with_all = ["processes", "limit", "readers"], value_parser = clap::value_parser!(u32).range(0..=10_000))]
    followers: u32,
    /// Deliver over HTTPS
    #[arg(long, default_value_if("sparse", "true", "true"), default_value_if("platform", "true", "true"))]
    #[arg(conflicts_with = "limit")]
    tls: bool,
    /// Time from the arrival of a request to its response, such as 100ms; the latency ends with the arrival
    #[arg(long, value_name = "DURATION", default_value = "0s", value_parser = values::duration)]
    #[serde(rename = "receiver_delay_ms", serialize_with = "values::as_millis")]
    receiver_delay: Duration,
    /// Deliver in batches. Without a value, they have the default limits; otherwise `max` for the largest, a number of
    /// events, or events and size, such as 500,256KiB
    #[arg(long, value_name = "LIMITS", num_args = 0..=1, default_missing_value = "default", value_parser = values::batch_limits)]
    batch: Option<BatchLimits>,
    /// Give each endpoint its own HTTPS host in 127.0.0.0/8. A first round at the same rate opens the connections and is
    /// not measured. The defaults become --endpoints 2000 --workspaces 100 --rate 100 --events 2000: one event for each
    /// endpoint in 20 s
    #[arg(long, conflicts_with_all = ["limit", "joins_after"])]
    sparse: bool,
    /// Give each workspace one to three endpoints that get all of its events, and a share of the events by Zipf's law. The
    /// largest twentieth has full logs. The defaults become --workspaces 20000 --events 40000 --failing 0.02 --tls
    /// --redis-delay 2ms
    #[arg(long, conflicts_with_all = ["endpoints", "active", "fan_out", "lanes", "sparse", "limit", "readers"])]
    platform: bool,
    /// Deliver one event to each endpoint first, to fill caches and open connections. The service is then stopped while the
    /// queue is filled. A rate implies this first round
    #[arg(long, conflicts_with_all = ["joins_after", "hanging"])]
    warm: bool,
    /// Time that is added to each round trip of the service to Redis, such as 2ms; needs a single server
    #[arg(long, value_name = "DURATION", default_value = "0s", value_parser = values::duration)]
    #[arg(default_value_if("platform", "true", "2ms"))]
    #[serde(rename = "redis_delay_ms", serialize_with = "values::as_millis")]
    redis_delay: Duration,
    /// Queues that the workspaces are distributed over
    #[arg(long, default_value_t = Self::default().queues, conflicts_with = "limit", value_parser = clap::value_parser!(u16).range(1..=64))]
    queues: u16,
}

impl Default for Load {
    fn default() -> Self {
        let (endpoints, events, payload) = (100, 20_000, 1024);
        Self {
            endpoints,
            active: None,
            events,
            payload,
            content: Content::Letters,
            lanes: 1,
            fan_out: 1,
            workspaces: 1,
            rate: 0,
            waiting: 0,
            processes: 1,
            joins_after: None,
            hanging: 0.0,
            failing: 0.0,
            conditions: 0.0,
            readers: 0,
            followers: 0,
            tls: false,
            receiver_delay: Duration::ZERO,
            batch: None,
            sparse: false,
            platform: false,
            warm: false,
            redis_delay: Duration::ZERO,
            queues: 1,
        }
    }
}

impl Load {
    /// Whether the forwarder supports this load. It has no lanes, retries or console.
    fn can_be_forwarded(&self) -> bool {
        self.fan_out == 1 && self.lanes == 1 && self.hanging == 0.0 && self.failing == 0.0 && self.readers == 0
    }
}

impl fmt::Display for Load {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { endpoints, active, events, payload, lanes, fan_out, workspaces, rate, .. } = self;
        let Self { waiting, processes, joins_after, hanging, failing, conditions, readers, .. } = self;
        let endpoints = active.map_or(endpoints.to_string(), |active| format!("{active} active of {endpoints}"));
        let fan_out = if self.platform { "1 to 3".to_owned() } else { fan_out.to_string() };
        write!(
            f,
            "{events} events of {payload} bytes, each to {fan_out} of {endpoints} endpoints with {lanes} lanes in "
        )?;
        write!(f, "{workspaces} workspaces; share of hanging endpoints {hanging}, of failing ones {failing}; ")?;
        if self.tls {
            write!(f, "HTTPS; ")?;
        }
        if self.sparse {
            write!(f, "a host for each endpoint; ")?;
        }
        if self.platform {
            write!(f, "sizes by Zipf's law; ")?;
        }
        if !self.redis_delay.is_zero() {
            write!(f, "Redis {} away; ", humantime::format_duration(self.redis_delay))?;
        }
        if self.queues > 1 {
            write!(f, "{} queues; ", self.queues)?;
        }
        if !self.receiver_delay.is_zero() {
            write!(f, "responses after {}; ", humantime::format_duration(self.receiver_delay))?;
        }
        if let Some(BatchLimits { max_events, max_bytes }) = self.batch {
            write!(f, "batches of up to {max_events} events and {max_bytes} bytes; ")?;
        }
        if *conditions > 0.0 {
            write!(f, "share of endpoints with a condition {conditions}; ")?;
        }
        if self.content != Content::Letters {
            write!(f, "{}; ", format!("{:?}", self.content).to_lowercase())?;
        }
        if *waiting > 0 {
            write!(f, "{waiting} waiting events in other lanes; ")?;
        }
        if *readers > 0 {
            write!(f, "{readers} users of the console; ")?;
        }
        if self.followers > 0 {
            write!(f, "{} followers; ", self.followers)?;
        }
        if *processes > 1 {
            write!(f, "{processes} processes; ")?;
        }
        if let Some(seconds) = joins_after {
            write!(f, "another process after {seconds} s; ")?;
        }
        match rate {
            0 if self.warm => write!(f, "from a filled queue, with warm caches"),
            0 => write!(f, "from a filled queue"),
            rate => write!(f, "{rate} events per second"),
        }
    }
}

fn main() -> ExitCode {
    recadero_sender::install_crypto();
    let Cli { command, options } = Cli::parse();
    recadero::cli::exit_code(match command {
        None => run(options),
        Some(Command::Forward(options)) => forwarder::run(options),
    })
}

fn run(options: Options) -> anyhow::Result<()> {
    tokio::runtime::Builder::new_multi_thread().enable_all().build()?.block_on(bench(options))
}

async fn bench(mut options: Options) -> anyhow::Result<()> {
    if options.load.platform {
        options.load.endpoints = platform::endpoints(options.load.workspaces);
    }
    let stop = recadero::command::stop_on_signals()?;
    let plan = Plan::new(&options.load)?;
    ensure!(
        !options.limit || options.load.can_be_forwarded(),
        "--limit cannot be combined with --fan-out, --lanes, --hanging, --failing or --readers"
    );
    let run = Run {
        load: options.load,
        plan,
        program: service::program(options.program)?,
        options: options.serve,
        rabbitmq_pid: options.rabbitmq_pid,
        forwarder_concurrency: options.limit_at_once,
    };
    if !options.limit && !options.mapping {
        let report = run.run(Subject::Service, &stop).await?;
        print(&report, options.json)?;
        return report.violation().map_or(Ok(()), |violation| bail!(violation));
    }
    let mut comparison = Comparison::default();
    for turn in 1..=options.turns {
        for subject in [if options.mapping { Subject::Mapped } else { Subject::Forwarder }, Subject::Service] {
            let report = run.run(subject, &stop).await?;
            eprintln!("run {turn} of {}: {subject}, {}", options.turns, report.summary());
            comparison.add(subject, report);
        }
    }
    print(&comparison, options.json)?;
    comparison.violation().map_or(Ok(()), |violation| bail!(violation))
}

fn print(results: &(impl Serialize + fmt::Display), json: bool) -> anyhow::Result<()> {
    if json {
        println!("{}", serde_json::to_string_pretty(results)?);
    } else {
        println!("{results}");
    }
    Ok(())
}
