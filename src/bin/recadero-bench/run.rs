//! A single run of the service or the forwarder.

use std::path::Path;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use rustix::process::Signal;
use tokio_util::sync::CancellationToken;

use super::Load;
use super::added_process::Sampler;
use super::authority::Authority;
use super::console_users::{Console, Readers};
use super::distance;
use super::load::Publisher;
use super::plan::Plan;
use super::receiver::Receivers;
use super::report::{Report, Snapshot};
use super::reserved_address::ReservedAddress;
use super::service::{self, Environment, Processes};
use super::source::Source;
use super::subject::Subject;
use super::tally::{Schedule, Tally};
use super::usage::{Memory, Process, Redis};
use recadero::config::{ConfigError, ServeOptions};
use recadero_amqp::AmqpUrl;
use recadero_core::process::clock::Clock;
use recadero_core::store::format::FORMAT_PREVIOUS;

/// The time without any delivery after which the missing ones count as lost.
const IDLE_MAX: Duration = Duration::from_secs(30);

/// The time that the measured program has after the last delivery to record its outcome.
const SETTLE_TIME: Duration = Duration::from_millis(200);

/// The history of more endpoints is not measured, because that takes a command for each key.
const HISTORIES_MAX: u64 = 1_000;

pub struct Run {
    pub load: Load,
    pub plan: Plan,
    /// The binary of the service.
    pub program: PathBuf,
    /// The options of the service.
    pub options: ServeOptions,
    /// The process id of RabbitMQ.
    pub rabbitmq_pid: Option<u32>,
    /// The number of concurrent requests of the forwarder.
    pub forwarder_concurrency: u16,
}

impl Run {
    /// Measures a program. Always deletes the run's queue and keys at the end.
    pub async fn run(&self, subject: Subject, stop: &CancellationToken) -> anyhow::Result<Report> {
        let name = format!("recadero.bench.{:08x}", rand::random::<u32>());
        let mut options = service::options(self.options.clone(), &name, &self.plan);
        options = options.with([("amqp-queues", &*self.load.queues.to_string())]);
        let console = (self.load.readers > 0 || self.load.followers > 0).then(Console::new).transpose()?;
        if let Some(console) = &console {
            options = service::with_console(options, console);
        }
        let source = (subject == Subject::Mapped).then(|| Source::new(&name)).transpose()?;
        if let Some(source) = &source {
            options = options.with([("sources-file", &*source.file.to_string_lossy())]);
        }
        let authority = self.load.tls.then(Authority::new).transpose()?;
        if let Some(authority) = &authority {
            options = options.with([("ca-file", &*authority.file().to_string_lossy())]);
        }
        let ops = [ReservedAddress::new()?, ReservedAddress::new()?];
        let settings = options.check()?;
        ensure!(self.load.receiver_delay < settings.policy.timeout, "--receiver-delay must be shorter than --timeout");
        let redis_url = settings.store.urls.first().context("--redis-url is empty")?;
        let (redis_url, amqp_url) = (redis_url.clone(), settings.amqp.url.clone());
        let mut redis = Redis::connect(redis_url.reveal()).await?;
        if !self.load.redis_delay.is_zero() {
            if redis.is_cluster {
                bail!(ConfigError::new("redis-url", "names a Cluster, which cannot be delayed; pass --redis-delay 0s"));
            }
            options = options.with([("redis-url", &*distance::put_away(redis_url.reveal(), self.load.redis_delay)?)]);
        }
        if is_of_another_release(&self.program).await? {
            redis.set_format(&name, FORMAT_PREVIOUS).await?;
        }
        let environment = Environment::open(settings).await?;
        let mut measurement = Measurement {
            run: self,
            subject,
            options,
            name,
            source,
            authority,
            clock: Clock::system(),
            rabbitmq: self.rabbitmq_pid.map(Process),
            ops,
            processes: None,
            console,
            readers: None,
        };
        let measure = measurement.measure(&environment, &amqp_url, redis_url.reveal());
        let report = stop.run_until_cancelled(measure).await;
        // The processes must exit first, or they would write new keys.
        let killed = match measurement.processes.take() {
            Some(processes) => processes.kill().await.with_context(|| format!("cannot stop {subject}")),
            None => Ok(()),
        };
        let deleted = environment.delete().await;
        let report = report.context("interrupted; the queue and keys of the run are deleted")??;
        killed.and(deleted)?;
        Ok(report)
    }
}

/// Whether a program has another version than this one. The two then share the format of the previous release.
async fn is_of_another_release(program: &Path) -> anyhow::Result<bool> {
    let output = tokio::process::Command::new(program).arg("--version").output().await;
    let output = output.with_context(|| format!("cannot run {}", program.display()))?;
    Ok(!String::from_utf8_lossy(&output.stdout).trim_end().ends_with(env!("CARGO_PKG_VERSION")))
}

struct Measurement<'a> {
    run: &'a Run,
    subject: Subject,
    options: ServeOptions,
    /// The name of the exchange and the prefix of the keys.
    name: String,
    source: Option<Source>,
    authority: Option<Authority>,
    clock: Clock,
    rabbitmq: Option<Process>,
    /// The addresses for metrics of the first process, and of the one that joins later.
    ops: [ReservedAddress; 2],
    processes: Option<Processes>,
    console: Option<Console>,
    readers: Option<Readers>,
}

impl Measurement<'_> {
    async fn measure(
        &mut self,
        environment: &Environment,
        amqp_url: &AmqpUrl,
        redis_url: &str,
    ) -> anyhow::Result<Report> {
        let warm_up = self.run.plan.warm_up();
        let events = warm_up + self.run.load.events;
        let tally = Arc::new(Tally::new(&self.run.load, self.run.plan, events, self.clock.clone())?);
        let receivers = Receivers::start(&self.run.load, self.run.plan, Arc::clone(&tally), self.authority.as_ref());
        let receivers = &receivers.await.context("cannot start the receivers")?;
        let mut redis = Redis::connect(redis_url).await?;
        let mut memory = self.prepare(environment, receivers, &mut redis).await?;
        let mut publisher = Publisher::connect(amqp_url, &self.name, self.run.plan).await?;
        if let Some(source) = &self.source {
            source.declare(&environment.settings).await?;
            publisher = publisher.through(source);
        }

        let mut joined = None;
        let from = if warm_up == 0 {
            publisher.publish_all(0..events).await?;
            publisher.finish().await?;
            let from = self.snapshot(&tally, &mut redis).await?;
            self.processes = Some(self.start(environment, receivers, amqp_url)?);
            let sampler = self.add_process().await?;
            self.wait_for(&tally, self.run.plan.deliveries(events)?).await?;
            if let Some(sampler) = sampler {
                joined = sampler.finish().await?;
            }
            Snapshot { service_cpu: Some(Duration::ZERO), ..from }
        } else if self.run.load.rate == 0 {
            self.processes = Some(self.start(environment, receivers, amqp_url)?);
            self.warm_up(&publisher, &tally, warm_up).await?;
            self.start_readers().await?;
            tokio::time::sleep(SETTLE_TIME).await;
            self.signal(Signal::STOP)?;
            publisher.publish_all(warm_up..events).await?;
            publisher.finish().await?;
            let from = self.snapshot(&tally, &mut redis).await?;
            tally.end_warm_up();
            self.signal(Signal::CONT)?;
            self.wait_for(&tally, self.run.plan.deliveries(events)?).await?;
            from
        } else {
            self.processes = Some(self.start(environment, receivers, amqp_url)?);
            self.warm_up(&publisher, &tally, warm_up).await?;
            self.start_readers().await?;
            let from = self.snapshot(&tally, &mut redis).await?;
            let schedule = Schedule { first: warm_up, start: self.clock.monotonic(), rate: self.run.load.rate };
            tally.start_measurement(schedule);
            publisher.publish_at_rate(schedule, events, &self.clock).await?;
            publisher.finish().await?;
            self.wait_for(&tally, self.run.plan.deliveries(events)?).await?;
            if let Some((readers, pages)) = self.readers.as_mut().zip(from.pages) {
                tokio::time::timeout(IDLE_MAX, readers.wait_for_more_than(pages))
                    .await
                    .context("the console loads no page")??;
            }
            from
        };
        tokio::time::sleep(self.run.load.receiver_delay + SETTLE_TIME).await;
        let to = self.snapshot(&tally, &mut redis).await?;
        ensure!(
            self.run.load.batch.is_none()
                || self.subject == Subject::Forwarder
                || to.traffic.batches == to.traffic.requests,
            "{} does not send batches; measure it without --batch",
            self.run.program.display()
        );
        let Load { active, endpoints, waiting, fan_out, platform, .. } = self.run.load;
        let active = active.unwrap_or(endpoints);
        if self.subject == Subject::Service && waiting == 0 && fan_out == 1 && active <= HISTORIES_MAX && !platform {
            memory.bytes_per_history = Some(redis.lists_bytes(&self.name).await? as f64 / active as f64);
        }
        Ok(Report::new(self.run.load, self.subject, &tally.counts(), &from, &to, memory).with_joined(joined))
    }

    /// Starts the users of the console, or the followers. These have read their first pages when it returns.
    async fn start_readers(&mut self) -> anyhow::Result<()> {
        let Some(console) = &self.console else { return Ok(()) };
        let Load { endpoints, workspaces, readers, followers, .. } = self.run.load;
        if followers == 0 {
            self.readers = Some(Readers::start(console, self.run.plan, endpoints, readers).await?);
            return Ok(());
        }
        let readers = self.readers.insert(Readers::follow(console, self.run.plan, workspaces, followers)?);
        let first_pages = readers.wait_for_more_than(followers.into());
        tokio::time::timeout(IDLE_MAX, first_pages).await.context("the followers get no page")?
    }

    fn signal(&self, signal: Signal) -> anyhow::Result<()> {
        self.processes.as_ref().context("no process")?.signal(signal)
    }

    /// Publishes the events that are not measured, and waits for their responses.
    async fn warm_up(&mut self, publisher: &Publisher, tally: &Tally, events: u64) -> anyhow::Result<()> {
        let Load { sparse, rate, receiver_delay, .. } = self.run.load;
        if sparse {
            // Each connection is then idle for a whole round before its first measured event.
            let schedule = Schedule { first: 0, start: self.clock.monotonic(), rate };
            publisher.publish_at_rate(schedule, events, &self.clock).await?;
        } else {
            publisher.publish_all(0..events).await?;
        }
        self.wait_for(tally, self.run.plan.deliveries(events)?).await?;
        tokio::time::sleep(receiver_delay).await;
        Ok(())
    }

    /// Creates the endpoints and the backlog, and measures how much memory Redis needs for them.
    async fn prepare(
        &self,
        environment: &Environment,
        receivers: &Receivers,
        redis: &mut Redis,
    ) -> anyhow::Result<Memory> {
        let empty = redis.used_memory().await?;
        environment.set_up(self.run.plan, receivers, &self.clock).await?;
        let with_endpoints = redis.used_memory().await?;
        let events = self.run.load.waiting;
        environment.add_backlog(self.run.plan, events, receivers, &self.clock).await?;
        let ids = redis.ids(&self.name).await?;
        let with_backlog = redis.used_memory().await?;
        if self.run.load.platform {
            environment.fill_logs(self.run.plan, redis).await?;
            redis.await_rewrite().await?;
        }
        let per_item = |bytes: u64, count: u64| (count > 0).then(|| bytes as f64 / count as f64);
        let backlog = with_backlog.saturating_sub(with_endpoints).saturating_sub(ids.bytes);
        Ok(Memory {
            bytes_per_endpoint: per_item(with_endpoints.saturating_sub(empty), self.run.load.endpoints),
            bytes_per_waiting_event: per_item(backlog, events),
            bytes_per_id_seen: per_item(ids.bytes, ids.members),
            bytes_per_history: None,
        })
    }

    fn start(&self, environment: &Environment, receivers: &Receivers, amqp_url: &AmqpUrl) -> anyhow::Result<Processes> {
        let load = &self.run.load;
        match self.subject {
            Subject::Service | Subject::Mapped => {
                let ops = if load.joins_after.is_some() { self.ops[0].get() } else { service::ANY_PORT };
                Processes::start_service(&self.run.program, &self.options, ops, load.processes)
            }
            Subject::Forwarder => {
                let endpoints = load.active.unwrap_or(load.endpoints);
                let (address, concurrency) = (receivers.address(0), self.run.forwarder_concurrency);
                Processes::start_forwarder(amqp_url.reveal(), &environment.queue(), address, endpoints, concurrency)
            }
        }
    }

    /// With `--joins-after`, waits for that time and starts another process.
    async fn add_process(&mut self) -> anyhow::Result<Option<Sampler>> {
        let (Some(processes), Some(after)) = (&mut self.processes, self.run.load.joins_after) else { return Ok(None) };
        let [first, second] = self.ops.each_ref().map(ReservedAddress::get);
        tokio::time::sleep(Duration::from_secs(after.into())).await;
        processes.add_service(&self.run.program, &self.options, second)?;
        Sampler::start([first, second], self.clock.clone()).map(Some)
    }

    /// Waits for deliveries. Fails if a process exits before.
    async fn wait_for(&mut self, tally: &Tally, deliveries: u64) -> anyhow::Result<()> {
        let processes = self.processes.as_mut().context("no process")?;
        tokio::select! {
            biased;
            status = processes.wait() => bail!("{} exited unexpectedly: {}", self.subject, status?),
            () = tally.wait(deliveries, IDLE_MAX + self.run.load.receiver_delay) => Ok(()),
        }
    }

    async fn snapshot(&mut self, tally: &Tally, redis: &mut Redis) -> anyhow::Result<Snapshot> {
        let pages = self.readers.as_mut().map(Readers::pages).transpose()?;
        let processes = self.processes.as_ref();
        Ok(Snapshot {
            pages,
            deliveries: tally.delivered(),
            traffic: tally.traffic(),
            service_cpu: processes.and_then(|processes| processes.sum(Process::cpu)),
            resident: processes.and_then(|processes| processes.sum(Process::resident)),
            resident_max: processes.and_then(|processes| processes.sum(Process::resident_max)),
            redis_cpu: redis.cpu(),
            rabbitmq_cpu: self.rabbitmq.and_then(Process::cpu),
            bench_cpu: Process(std::process::id()).cpu(),
            scripts: redis.scripts().await?,
        })
    }
}
