//! Makes writes wait for the replicas that could take over, so that a planned failover loses none of them
//! (`RECADERO_DURABILITY=auto`).
//!
//! A promoted replica disconnects from its primary, which continues to accept writes. A write is therefore confirmed only
//! when *every* recently connected replica has it (`WAIT`): any of them may be the one that is promoted. `replicas` has
//! the rules for which those are. A primary without replicas costs no command per write.
//!
//! A primary that Sentinel has replaced accepts writes for ten more seconds. Appends and users' changes wait for the
//! replicas. Claims and commits do not, so a failover can repeat deliveries. To keep those few, no lane is leased while a primary
//! is *doubted*: a replica that it waits for is gone, and may have been promoted. Three details make the wait safe:
//!
//! - `WAIT` covers only the writes of the same connection. So the intake has a connection of its own, and closes it at
//!   the first error.
//! - A Cluster's primary may hand over and come back during the wait, without the events. So the intake checks
//!   afterwards that their ids are known.
//! - Routers cache a workspace's routing by its version. If a failover lost version 8, a plain counter would give that
//!   number to another change, and the cache would be wrong. So a version is at least the time of its change.
//!
//! Rejected: only following the Sentinels. They learn of a promotion up to a second after it happened.

mod replicas;
pub(crate) mod watch;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::{join_all, try_join_all};
use parking_lot::Mutex;
use recadero_core::observe::finding::{Finding, Severity};
use recadero_core::observe::telemetry::{DurabilityGap, Telemetry, TelemetryEvent};
use recadero_core::store::{Result, StoreError};
use redis::{Pipeline, RedisResult, Value};
use tokio::time::{Instant, sleep_until};

use self::replicas::{GRACE, Replicas, Status, WATCHED_GRACE};
use crate::connection::reply::{array, number};
use crate::connection::server_checks::ServerInfo;
use crate::connection::{Connection, Connector, Primary, Witnesses, is_command_unavailable, store_error};

/// Time limit of one `WAIT`. Then the state of the primary is checked, and it waits again.
const WAIT_STEP: Duration = Duration::from_millis(250);
/// Time limit for confirming a write: the grace period, and the time to notice a delay and to ask the witnesses.
/// During a longer grace period, writes fail and are repeated.
const CONFIRM_MAX: Duration = GRACE.saturating_add(Duration::from_secs(3));
/// How long it can be relied on that the primaries had no replicas.
const ALONE_FOR: Duration = Duration::from_secs(3);
/// `WAIT` waits for the last write of its connection, so one comes first: the operation itself may have written nothing,
/// because it repeats one that is not replicated yet. A full Redis accepts this script.
const MARK: &str = "#!lua flags=allow-oom\nreturn redis.call('INCR', KEYS[1])";

/// What it means if a primary has neither its replica nor an append-only file, and what to do.
pub(super) const UNPROTECTED: &str = "a primary has neither its replica nor a synced append-only file, so a crash loses events; restore the replica, or run `CONFIG SET appendonly yes`";

/// The replicas of all primaries.
pub(super) struct Replication {
    state: Mutex<State>,
    /// The origin of the times that `replicas` gets.
    started_at: Instant,
    telemetry: Telemetry,
}

#[derive(Default)]
struct State {
    primaries: BTreeMap<String, Replicas>,
    /// The addresses of those that may have been replaced.
    doubted: BTreeSet<String>,
    /// When all primaries were last seen without replicas.
    alone_at: Option<Instant>,
    /// Whether `WAIT` and `INFO` are refused. `None` until they were tried.
    is_refused: Option<bool>,
    is_replica_missing: bool,
    /// Whether a primary has neither its replica nor an append-only file. The process may never have seen that replica.
    is_unprotected: bool,
}

/// How far a write is.
enum Progress {
    Confirmed,
    /// Only the wait after the start of the process remains.
    TooEarly,
    /// Why it is not confirmed yet.
    Pending(String),
}

impl Replication {
    pub fn new(telemetry: Telemetry) -> Self {
        Self { state: Mutex::default(), started_at: Instant::now(), telemetry }
    }

    /// Records whether a primary has neither its replica nor an append-only file. That ends when all have a replica.
    pub fn set_unprotected(&self, is_unprotected: bool) {
        let mut state = self.state.lock();
        state.is_unprotected = is_unprotected;
        self.report_missing(&mut state);
    }

    /// Whether writes have to be confirmed.
    pub fn is_needed(&self) -> bool {
        let state = self.state.lock();
        state.is_refused != Some(true) && state.alone_at.is_none_or(|at| at.elapsed() >= ALONE_FOR)
    }

    /// Whether any primary is doubted.
    pub fn has_doubts(&self) -> bool {
        let state = self.state.lock();
        state.is_refused != Some(true) && !state.doubted.is_empty()
    }

    /// Whether a primary may have been replaced, so that its writes would be lost.
    pub fn doubts(&self, primary: &Primary) -> bool {
        self.state.lock().doubted.contains(&primary.address)
    }

    /// Waits until the replicas have what was written over this connection, on the primaries that store these keys. Each
    /// key is a counter. Nothing else may use the connection during this time.
    pub async fn confirm(&self, connector: &Connector, connection: &Connection, counter_keys: &[String]) -> Result<()> {
        let confirm = async |(primary, mut keys): (Primary, Vec<&str>)| {
            let mut deadline = Instant::now() + CONFIRM_MAX;
            loop {
                let next_step_at = Instant::now() + WAIT_STEP;
                let awaited = self.with_replicas(&primary, |replicas| replicas.awaited());
                let asked = self.with_replicas(&primary, |replicas| replicas.next_wait(self.started_at.elapsed()));
                let keys = std::mem::take(&mut keys);
                let progress = self.step(connector, connection, &primary, &keys, Some(asked)).await?;
                if connection.is_outdated() {
                    return Err(StoreError::NotDurable("another server has become the primary".to_owned()));
                }
                match progress {
                    Progress::Confirmed => return Ok(()),
                    // A command such as `migrate` must not fail here, because its next run would wait from the beginning.
                    Progress::TooEarly => {
                        sleep_until(next_step_at).await;
                        deadline = Instant::now() + CONFIRM_MAX;
                    }
                    Progress::Pending(cause) if Instant::now() >= deadline => {
                        return Err(StoreError::NotDurable(cause));
                    }
                    // A replica that has just connected was not waited for.
                    Progress::Pending(_) if self.with_replicas(&primary, |replicas| replicas.awaited()) != awaited => {}
                    Progress::Pending(_) => sleep_until(next_step_at).await,
                }
            }
        };
        try_join_all(connection.by_primary(counter_keys).into_iter().map(confirm)).await.map(drop)
    }

    /// Looks at the replicas of all primaries, so that they are known before a write, and reported without one. With
    /// `tries_wait`, a refusal of `WAIT` is also noticed without a write.
    pub async fn observe(&self, connector: &Connector, connection: &Connection, tries_wait: bool) -> Result<()> {
        let (primaries, began_at) = (connection.primaries(), Instant::now());
        let is_tried = {
            let state = self.state.lock();
            let has_replicas = state.primaries.values().any(|replicas| !replicas.is_empty());
            state.is_refused == Some(true)
                || tries_wait && state.is_refused.is_none() && (has_replicas || connector.has_failovers())
        };
        let steps =
            primaries.iter().map(|primary| self.step(connector, connection, primary, &[], is_tried.then_some(0)));
        let steps = join_all(steps).await;
        let is_settled = steps.iter().all(|step| matches!(step, Ok(Progress::Confirmed)));
        let mut state = self.state.lock();
        if !connection.is_outdated() {
            let is_primary = |address: &String| primaries.iter().any(|primary| primary.address == *address);
            state.primaries.retain(|address, _| is_primary(address));
            state.doubted.retain(is_primary);
        }
        // Under Sentinels, a replica can connect and be promoted between two observations.
        let is_alone = is_settled && !connector.has_sentinels() && state.primaries.values().all(Replicas::is_empty);
        state.alone_at = is_alone.then_some(began_at);
        if state.primaries.values().all(|replicas| replicas.awaited() > 0) {
            state.is_unprotected = false;
        }
        self.report_missing(&mut state);
        steps.into_iter().try_for_each(|step| step.map(drop))
    }

    /// Writes to `keys`, waits a short time for a number of replicas, and takes in the primary's status.
    async fn step(
        &self,
        connector: &Connector,
        connection: &Connection,
        primary: &Primary,
        keys: &[&str],
        wait_for: Option<usize>,
    ) -> Result<Progress> {
        let mut commands = Pipeline::new();
        for key in keys {
            commands.cmd("EVAL").arg(MARK).arg(1).arg(key);
        }
        if let Some(count) = wait_for {
            commands.cmd("WAIT").arg(count).arg(WAIT_STEP.as_millis().to_string());
        }
        commands.cmd("INFO").arg("replication").arg(connector.has_sentinels().then_some("stats"));
        let mut replies = connection.clone().send_all_to(primary, commands).await.map_err(store_error)?;
        let (info, wait) = (replies.pop(), wait_for.and_then(|_| replies.pop()));
        replies.into_iter().try_for_each(|mark| mark.map(drop).map_err(store_error))?;
        let Some(status) = self.unless_refused(primary, "INFO", info.unwrap_or(Ok(Value::Nil)))?.map(status) else {
            return Ok(Progress::Confirmed);
        };
        let status = status?;
        let confirmed = match wait.map(|wait| self.unless_refused(primary, "WAIT", wait)).transpose()? {
            Some(None) => return Ok(Progress::Confirmed),
            Some(Some(count)) => Some(usize::try_from(number(count)?).unwrap_or(usize::MAX)),
            None => None,
        };
        if confirmed.is_some() {
            self.set_refused(None);
        }
        let now = self.started_at.elapsed();
        if !connector.has_failovers()
            && self.with_replicas_of(primary, &status, |replicas| replicas.looks_for_sentinels(&status, now))
            && count_sentinels(&mut connection.clone()).await?.is_some_and(|count| count > 0)
        {
            self.with_replicas_of(primary, &status, Replicas::set_watched);
        }
        let is_too_early = !connector.has_failovers()
            && self.with_replicas_of(primary, &status, |replicas| replicas.is_too_early(&status, now));
        let assessed = self.assess(connector, primary, &status, confirmed).await;
        if is_too_early || self.with_replicas(primary, |replicas| replicas.may_have_promoted_one()) {
            self.state.lock().doubted.insert(primary.address.clone());
        } else {
            self.state.lock().doubted.remove(&primary.address);
        }
        Ok(match assessed {
            Ok(true) if is_too_early => Progress::TooEarly,
            Ok(true) => Progress::Confirmed,
            Ok(false) => Progress::Pending(format!("a replica of {} has not confirmed the write", primary.address)),
            Err(cause) => Progress::Pending(format!("{} may no longer be the primary: {cause}", primary.address)),
        })
    }

    /// Takes in a status, and asks the witnesses if the rules require it. Returns whether the confirmations are enough,
    /// or the objection of the witnesses.
    async fn assess(
        &self,
        connector: &Connector,
        primary: &Primary,
        status: &Status,
        confirmed: Option<usize>,
    ) -> std::result::Result<bool, String> {
        let (now, count) = (self.started_at.elapsed(), confirmed.unwrap_or(0));
        let witnesses = self.with_replicas(primary, |replicas| {
            replicas.observe(status, confirmed, now);
            match (replicas.has_overdue(now), replicas.needs_witnesses(status)) {
                (true, _) => Err(Witnesses::Majority),
                (false, true) => Err(Witnesses::Reachable),
                (false, false) => Ok(replicas.are_enough(count)),
            }
        });
        let witnesses = match witnesses {
            Ok(are_enough) => return Ok(are_enough),
            Err(witnesses) => witnesses,
        };
        let listed = connector.confirm_primary(primary, witnesses).await?;
        let are_enough = self.with_replicas_of(primary, status, |replicas| {
            replicas.witnessed(status, listed, now);
            if witnesses == Witnesses::Majority {
                replicas.give_up_overdue(now);
            }
            replicas.are_enough(count)
        });
        self.report_missing(&mut self.state.lock());
        Ok(are_enough)
    }

    /// A reply, or `None` if the server does not execute the command.
    fn unless_refused(&self, primary: &Primary, command: &str, reply: RedisResult<Value>) -> Result<Option<Value>> {
        match reply {
            Ok(reply) => Ok(Some(reply)),
            Err(error) if is_command_unavailable(&error) => {
                self.set_refused(Some(&format!("{}: {}", primary.address, refusal(command, &error.to_string()))));
                Ok(None)
            }
            Err(error) => Err(store_error(error)),
        }
    }

    fn set_refused(&self, detail: Option<&str>) {
        let is_open = detail.is_some();
        if self.state.lock().is_refused.replace(is_open).unwrap_or(false) != is_open {
            self.telemetry.emit(&TelemetryEvent::Durability { gap: DurabilityGap::WaitRefused, is_open, detail });
        }
    }

    fn report_missing(&self, state: &mut State) {
        let lacking = state.primaries.iter().find(|(_, replicas)| replicas.missing() > 0);
        let detail = lacking.map(|(address, replicas)| {
            format!(
                "{address}: replicas that are gone or behind: {}; restore them before a failover",
                replicas.missing()
            )
        });
        let detail = detail.or_else(|| state.is_unprotected.then(|| UNPROTECTED.to_owned()));
        let is_open = detail.is_some();
        if std::mem::replace(&mut state.is_replica_missing, is_open) != is_open {
            let gap = DurabilityGap::ReplicaMissing;
            self.telemetry.emit(&TelemetryEvent::Durability { gap, is_open, detail: detail.as_deref() });
        }
    }

    fn with_replicas<T>(&self, primary: &Primary, change: impl FnOnce(&mut Replicas) -> T) -> T {
        change(self.state.lock().primaries.entry(primary.address.clone()).or_default())
    }

    /// The same for the server that has reported `status`. Another connection to its address may lead to another server.
    fn with_replicas_of<T>(&self, primary: &Primary, status: &Status, change: impl FnOnce(&mut Replicas) -> T) -> T {
        self.with_replicas(primary, |replicas| {
            replicas.select(status, self.started_at.elapsed());
            change(replicas)
        })
    }
}

/// What it means that the server refuses `WAIT` or `INFO`, and what to do.
pub(super) fn refusal(command: &str, error: &str) -> String {
    format!(
        "{command} is refused, so RECADERO_DURABILITY=auto acts as memory; allow the command, or set \
         RECADERO_DURABILITY=memory ({})",
        error.trim()
    )
}

/// What `recadero doctor` says about a URL that names neither Sentinels nor a Cluster.
pub(super) async fn inspect_single_address(connection: &mut Connection) -> Result<Finding> {
    let advice = "name them in RECADERO_REDIS_URL: redis-sentinel://host:port/service";
    let wait = |grace: Duration| format!("writes wait {} s for a missing replica", grace.as_secs());
    let (severity, text) = match count_sentinels(connection).await? {
        Some(0) => (Severity::Ok, format!("no Sentinel watches the server, so {}", wait(GRACE))),
        Some(_) => {
            let wait = wait(WATCHED_GRACE);
            (Severity::Warning, format!("Sentinels watch the server, but cannot be asked, so {wait}; {advice}"))
        }
        None => {
            let cause = format!("PUBSUB NUMSUB is refused, so Sentinels cannot be seen, and {}", wait(GRACE));
            (Severity::Skipped, format!("{cause}; if there are any, a failover loses events unless you {advice}"))
        }
    };
    Ok(Finding::new(severity, "redis", text))
}

/// The number of Sentinels that watch a server. `None` if it refuses to show its subscribers.
async fn count_sentinels(connection: &mut Connection) -> Result<Option<u64>> {
    match connection.send(redis::cmd("PUBSUB").arg("NUMSUB").arg("__sentinel__:hello")).await {
        Ok(reply) => Ok(array(reply).ok().and_then(|mut reply| number(reply.pop()?).ok())),
        Err(error) if error.code() == Some("ERR") || is_command_unavailable(&error) => Ok(None),
        Err(error) => Err(store_error(error)),
    }
}

/// Reads the reply to `INFO`.
fn status(reply: Value) -> Result<Status> {
    let info = ServerInfo::parse(reply)?;
    if info.field("role") == Some("slave") {
        return Err(StoreError::Unavailable("the server has become a replica".to_owned()));
    }
    let mut replicas = BTreeMap::new();
    for line in (0..).map_while(|number| info.field(&format!("slave{number}"))) {
        let field = |name: &str| line.split(',').find_map(|field| field.strip_prefix(name)?.strip_prefix('='));
        if field("state") == Some("online") {
            let mut name = format!("{}:{}", field("ip").unwrap_or_default(), field("port").unwrap_or_default());
            // Behind a sidecar, all replicas have the same address.
            while replicas.contains_key(&name) {
                name.push('+');
            }
            replicas.insert(name, field("offset").and_then(|offset| offset.parse().ok()).unwrap_or(0));
        }
    }
    Ok(Status {
        history: info.field("master_replid").unwrap_or_default().to_owned(),
        connects: info.number("sync_full") + info.number("sync_partial_ok"),
        offset: info.number("master_repl_offset"),
        replicas,
        has_backlog: info.number("repl_backlog_active") > 0,
    })
}
