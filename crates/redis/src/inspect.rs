//! Checks Redis for `recadero doctor`: version, role, persistence, eviction policy, permissions, memory, latency, the
//! clock, and the processes that use it. The checks leave nothing behind.

mod installation;
mod memory_findings;
mod missing;

use std::time::Duration;

use recadero_core::observe::finding::{Finding, Severity};
use recadero_core::process::clock::{Clock, millis};
use recadero_core::store::{Result, StoreError};
use redis::{Cmd, ServerErrorKind};
use tokio::time::Instant;

pub use self::missing::{MissingSettings, missing_settings};
use crate::connection::reply::{array, number, string};
use crate::connection::server_checks::ServerInfo;
use crate::connection::{Connection, Connector, is_command_unavailable, permissions, server_checks};
use crate::durability::{Check, Durability};
use crate::encryption::check_stored_keys;
use crate::membership::format::StoredFormat;
use crate::open::{Options, UNUSED_DELIVERER};
use crate::schema::keys::Keys;
use crate::{maintenance::memory, replication};
use recadero_core::store::format::FORMAT_NEWEST;

const SUBJECT: &str = "redis";

/// How long a replica may take to confirm that it has the latest write.
const REPLICA_WAIT_MS: u64 = 500;

/// The oldest supported major version of Redis. Valkey also reports the version of Redis that it is compatible with.
const MAJOR_VERSION_MIN: u64 = 7;

/// The number of requests for measuring the latency, and the highest good median.
const PINGS: usize = 11;
const LATENCY_MAX: Duration = Duration::from_millis(5);

/// The difference to the clock of Redis that is worth a warning, and the one that breaks signatures and tokens.
const CLOCK_DIFFERENCE_MAX: Duration = Duration::from_secs(2);
const CLOCK_DIFFERENCE_BROKEN: Duration = Duration::from_secs(60);

/// Checks the server. `clock` is that of this machine.
pub async fn inspect(options: Options, clock: &Clock) -> Vec<Finding> {
    let opened = async { Connector::parse(&options.url, options.access.clone())?.open().await };
    let (connector, connection) = match opened.await {
        Ok(opened) => opened,
        Err(error) => {
            return vec![finding(Severity::Problem, with_advice(error.to_string()))];
        }
    };
    let address = connection.address().to_owned();
    let mut inspector = Inspector { connector, connection, keys: Keys::new(&options.prefix), findings: Vec::new() };
    inspector.add(Severity::Ok, format!("connected to {address}"));
    if let Err(error) = inspector.check_all(&options, clock).await {
        inspector.add(Severity::Problem, format!("{error}; the other checks were skipped"));
    }
    inspector.findings
}

fn finding(severity: Severity, text: impl Into<String>) -> Finding {
    Finding::new(severity, SUBJECT, text)
}

/// Adds what to do to the error of a connection that cannot be opened.
fn with_advice(error: String) -> String {
    let mentions = |words: &[&str]| words.iter().any(|word| error.contains(word));
    if mentions(&["WRONGPASS", "NOAUTH", "AuthenticationFailed", "authentication failed"]) {
        format!(
            "{error}; check the user and the password in RECADERO_REDIS_URL, or in RECADERO_REDIS_USERNAME and \
             RECADERO_REDIS_PASSWORD"
        )
    } else if mentions(&["RECADERO_REDIS_CA_FILE"]) {
        // The error has its own advice about the certificate.
        error
    } else {
        format!("{error}; check the host and the port in RECADERO_REDIS_URL, and that Redis is running")
    }
}

struct Inspector {
    connector: Connector,
    connection: Connection,
    keys: Keys,
    findings: Vec<Finding>,
}

impl Inspector {
    fn add(&mut self, severity: Severity, text: impl Into<String>) {
        self.findings.push(finding(severity, text));
    }

    async fn check_all(&mut self, options: &Options, clock: &Clock) -> Result<()> {
        let mut has_memory_limit = false;
        if let Some(infos) = server_checks::server_info(&mut self.connection).await? {
            has_memory_limit = infos.iter().all(|info| missing::has_memory_limit(info, options.policy.memory_max));
            for info in &infos {
                self.check_info(info);
                let usage = memory::usage(info, options.policy.memory_max);
                self.findings.extend(memory_findings::of_usage(usage, options.policy.backlog_borrow));
            }
        }
        if options.policy.backlog_borrow {
            self.findings.push(memory_findings::of_borrowing(has_memory_limit));
        } else {
            self.findings.push(memory_findings::of_strict_limits());
        }
        // Other checks report why the reports cannot be read.
        let nodes = memory::read_nodes(&mut self.connection, &self.keys, (options.partitions, false), None).await;
        self.findings.extend(memory_findings::of_reports(&nodes.unwrap_or_default()));
        if let Err(error) = server_checks::check_eviction_policy(&mut self.connection).await {
            self.add(Severity::Problem, error.to_string());
        }
        if let Err(error) = self.check_format(options, clock).await {
            self.add(Severity::Problem, error.to_string());
        }
        match check_stored_keys(&mut self.connection, &self.keys, &options.encryption).await {
            Ok(()) => self.add(Severity::Ok, options.encryption.summary()),
            Err(error) => self.add(Severity::Problem, error.to_string()),
        }
        self.check_durability(options).await?;
        self.check_permissions().await?;
        let all_partitions = self.keys.all_partitions(options.partitions);
        if self.connection.is_one_server()
            && !server_checks::accepts_all_keys(&mut self.connection, &all_partitions).await?
        {
            self.add(Severity::Ok, "the server is sharded behind a proxy; each call covers one partition");
        }
        self.check_latency().await;
        self.check_clock(clock).await;
        Ok(())
    }

    async fn check_format(&mut self, options: &Options, clock: &Clock) -> Result<()> {
        let partitions = options.partitions;
        let Some(stored) = StoredFormat::read(&mut self.connection, &self.keys).await? else {
            self.add(Severity::Ok, "no data with this prefix yet");
            return Ok(());
        };
        stored.check_start()?;
        stored.check_partitions(partitions)?;
        self.add(Severity::Ok, "the stored data fits this release and its options");
        let format = format!("the store has format {}, and the newest is {FORMAT_NEWEST}", stored.format());
        match stored.pending() {
            Some(step) => self.add(Severity::Warning, format!("{format}; {}", step.advice())),
            None => self.add(Severity::Ok, format),
        }
        let Self { connection, keys, findings, .. } = self;
        findings.extend(installation::of_data(connection, options).await?);
        let now = server_time(connection, redis::cmd("TIME")).await.unwrap_or_else(|| clock.unix());
        findings.extend(installation::of_roles(connection, keys, millis(now)).await?);
        findings.extend(installation::of_blocked_queue(connection, keys, partitions).await?);
        findings.extend(installation::of_ignored_types(connection, keys, partitions).await?);
        Ok(())
    }

    /// Tries what `RECADERO_DURABILITY` needs. [`missing_settings`] reports a server that cannot provide it.
    async fn check_durability(&mut self, options: &Options) -> Result<()> {
        let Self { connector, connection, keys, .. } = self;
        let check = match Check::choose(connector, connection, keys, options.durability).await {
            Err(StoreError::Refused(_)) => return Ok(()),
            check => check?,
        };
        if options.durability.is_strict() {
            match check.try_out(connection, keys, options.partitions, options.durability).await {
                Ok(()) => self.add(Severity::Ok, "the server confirms writes as RECADERO_DURABILITY requires"),
                Err(error) => self.add(Severity::Problem, error.to_string()),
            }
        }
        if options.durability != Durability::Auto {
            return Ok(());
        }
        match check {
            Check::Reply | Check::NextSync | Check::AllReplicasAndNextSync => {
                self.add(Severity::Ok, "events are acknowledged when they are on disk")
            }
            Check::ReplicaMissing => self.add(Severity::Warning, replication::UNPROTECTED),
            Check::AllReplicas | Check::OneReplica(_) => {}
        }
        self.check_wait().await
    }

    async fn check_wait(&mut self) -> Result<()> {
        let mut wait = redis::cmd("WAIT");
        // Waiting for none would count only the replicas that happen to have reported the latest write.
        wait.arg(1).arg(REPLICA_WAIT_MS);
        match self.connection.send_to_all_primaries(wait).await {
            Err(error) if is_command_unavailable(&error) => {
                self.add(Severity::Warning, replication::refusal("WAIT", &error.to_string()));
                return Ok(());
            }
            // Other checks report the cause.
            Err(_) => {}
            Ok(counts) => match counts.into_iter().filter_map(|count| number(count).ok()).min().unwrap_or(0) {
                0 if self.connector.has_failovers() => self.add(
                    Severity::Warning,
                    "a primary has no replica: nothing can take over when it fails; connect one",
                ),
                0 => {}
                count => {
                    self.add(Severity::Ok, format!("writes wait for all replicas; each primary has {count} or more"))
                }
            },
        }
        if !self.connector.has_failovers() {
            self.findings.push(replication::inspect_single_address(&mut self.connection).await?);
        }
        Ok(())
    }

    /// Version, role and persistence of one server.
    fn check_info(&mut self, info: &ServerInfo) {
        // Valkey reports the same `redis_version` in all its releases.
        let version = info.field("valkey_version").or(info.field("redis_version")).unwrap_or_default().to_owned();
        let major = version.split('.').next().and_then(|major| major.parse::<u64>().ok());
        match major {
            Some(major) if major < MAJOR_VERSION_MIN => self.add(
                Severity::Problem,
                format!("version {version} is too old; upgrade to Redis {MAJOR_VERSION_MIN} or Valkey 7.2"),
            ),
            _ => self.add(Severity::Ok, format!("version {version}")),
        }
        if info.field("role") == Some("slave") {
            let primary = format!(
                "{}:{}",
                info.field("master_host").unwrap_or_default(),
                info.field("master_port").unwrap_or_default()
            );
            let advice = "use its address in RECADERO_REDIS_URL, or that of the Sentinels";
            self.add(
                Severity::Problem,
                format!("the server is a replica and refuses writes; its primary is {primary}: {advice}"),
            );
        }
        self.check_persistence(info);
    }

    fn check_persistence(&mut self, info: &ServerInfo) {
        let has_aof = info.field("aof_enabled") == Some("1");
        let is_failing = |name| info.field(name).is_some_and(|status| status != "ok");
        if has_aof && is_failing("aof_last_write_status") || is_failing("rdb_last_bgsave_status") {
            let advice = "free disk space, or correct the permissions of its directory";
            self.add(Severity::Problem, format!("the server cannot write to its disk; {advice}"));
        }
        if has_aof {
            self.add(Severity::Ok, "the append-only file is on");
        }
    }

    /// Tries what scripts do: run, and write to keys with the prefix. Nothing has these keys.
    async fn check_permissions(&mut self) -> Result<()> {
        let mut script = redis::cmd("EVAL");
        script.arg("return redis.call('HDEL', KEYS[1], 'doctor')").arg(1).arg(self.keys.all().replace('*', "doctor"));
        if let Err(error) = self.connection.send(&script).await
            && (error.kind() == ServerErrorKind::NoPerm.into() || error.to_string().contains("permission"))
        {
            let user = self.connector.username().unwrap_or("default").to_owned();
            let pattern = self.keys.all();
            let fix = format!(
                "ACL SETUSER {user} ~{pattern} &{pattern} +@all -@admin -@dangerous +info +config|get +bgrewriteaof +role"
            );
            self.add(
                Severity::Problem,
                format!("the user may not run scripts that write to {pattern}; allow it: {fix}"),
            );
            return Ok(());
        }
        let (channel, channels) = (self.keys.ready_channel(UNUSED_DELIVERER), self.keys.all());
        match permissions::find_missing(&self.connector, &mut self.connection, &channel, &channels).await? {
            None => self.add(Severity::Ok, "the user has all permissions"),
            Some(missing) => self.add(
                Severity::Warning,
                format!("the user lacks {}: {}; allow it: {}", missing.names, missing.consequences, missing.fix),
            ),
        }
        Ok(())
    }

    async fn check_latency(&mut self) {
        let mut durations = Vec::with_capacity(PINGS);
        for _ in 0..PINGS {
            let started_at = Instant::now();
            // A refusal takes as long as a reply.
            let _ = self.connection.send(&redis::cmd("PING")).await;
            durations.push(started_at.elapsed());
        }
        durations.sort();
        let median = durations[PINGS / 2];
        let text = format!("a reply takes {:.1} ms", median.as_secs_f64() * 1_000.0);
        match median > LATENCY_MAX {
            true => self.add(
                Severity::Warning,
                format!("{text}, and each delivery waits for several; run Redis in the same zone, and look for slow commands (SLOWLOG)"),
            ),
            false => self.add(Severity::Ok, text),
        }
    }

    async fn check_clock(&mut self, clock: &Clock) {
        let Some(theirs) = server_time(&mut self.connection, redis::cmd("TIME")).await else { return };
        let ours = clock.unix();
        let (difference, direction) = match ours > theirs {
            true => (ours - theirs, "ahead of"),
            false => (theirs - ours, "behind"),
        };
        let severity = match difference {
            difference if difference > CLOCK_DIFFERENCE_BROKEN => Severity::Problem,
            difference if difference > CLOCK_DIFFERENCE_MAX => Severity::Warning,
            _ => {
                self.findings.push(Finding::new(Severity::Ok, "clock", "this machine and Redis agree on the time"));
                return;
            }
        };
        let text = format!(
            "this machine is {} s {direction} Redis: receivers may refuse signatures, and tokens expire at the wrong time; \
             synchronise the clocks of both (NTP)",
            difference.as_secs()
        );
        self.findings.push(Finding::new(severity, "clock", text));
    }
}

/// The time of the server. `None` if it does not show it.
async fn server_time(connection: &mut Connection, command: Cmd) -> Option<Duration> {
    let mut parts = array(connection.send(&command).await.ok()?).ok()?.into_iter().map(string);
    let mut next = || parts.next()?.ok()?.parse::<u64>().ok();
    Some(Duration::from_secs(next()?) + Duration::from_micros(next()?))
}
