//! Runs a scenario with the service's own code, on virtual time, and returns its trace.
//!
//! There is one thread, the clock advances only when no task can run, and all randomness comes from the scenario. So
//! the same scenario always gives the same trace, byte for byte.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use object_store::memory::InMemory;
use recadero::app::{self, Components};
use recadero_core::attempts::egress::Fault;
use recadero_core::events::event_types::EventTypes;
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::process::clock::Clock;
use recadero_core::settings::policy::{Limits, OnExhausted, Policy, Quota, QuotaScope};
use recadero_delivery::egress::Egress;
use recadero_intake::router::WHOLE_LANES_MAX;
use recadero_memory::store::MemoryStore;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, sleep_until};

use crate::broker::SimBroker;
use crate::network::Ways;
use crate::op_log::{ALL, LoggedOp, OpLog};
use crate::process::{Environment, Process, SHUTDOWN_GRACE, StoreClock};
use crate::receivers::Receivers;
use crate::scenario::{Action, Profile, Role, Scenario, TIMEOUT_MAX_S};
use crate::store::SimStore;
use crate::trace::{Entry, Trace, TraceEvent};
use crate::workload::{EndpointChange, Workload, endpoint_id};

/// How long a process must be paused before the broker closes its connection for missing heartbeats.
const HEARTBEAT_TIMEOUT: Duration = Duration::from_secs(20);

/// How long a simulation continues after the last event that can delay notices. If the sender of a notice dies, the
/// notice is due again after a minute. Notices that count dropped events are due when their minute is over.
const NOTICES_SETTLE: Duration = Duration::from_secs(66);

/// The maximum time from the end of the faults to the end of the simulation. By then, the last leases have ended and
/// the longest retry delay has passed.
const SETTLE_MAX: Duration = Duration::from_secs(220);
/// The same after 429s. A retry may take twice as long, and a found pace needs seven steps of two minutes to rise.
const SETTLE_MAX_AFTER_429: Duration = Duration::from_secs(1_500);

/// The longest wait that a receiver can ask for. It is over before a simulation ends.
pub const RETRY_AFTER_MAX: Duration = Duration::from_secs(100);

/// Runs a scenario on its own runtime.
pub fn run(scenario: &Scenario) -> Vec<Entry> {
    run_with_op_log(scenario, false).0
}

/// Runs a scenario and, if `log_ops` is set, also returns the operations of the store.
pub fn run_with_op_log(scenario: &Scenario, log_ops: bool) -> (Vec<Entry>, Vec<LoggedOp>) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    runtime.block_on(async {
        let simulation = Simulation::new(scenario, log_ops);
        simulation.run(scenario).await;
        (simulation.trace.take(), simulation.store.op_log.take())
    })
}

/// The service's policy in a scenario.
pub fn policy(scenario: &Scenario) -> Policy {
    let scope = if scenario.quota_per_endpoint { QuotaScope::Endpoint } else { QuotaScope::Workspace };
    let quota = Quota { limit: scenario.quota_limit, window: Duration::from_secs(scenario.quota_window_s), scope };
    let limits = Limits {
        log_attempts: ALL as u64,
        backlog_events: scenario.backlog_events,
        backlog_bytes: scenario.backlog_bytes,
        backlog_age: Duration::from_secs(scenario.backlog_age_s),
        log_age: scenario.log_age_s.map_or(Limits::default().log_age, Duration::from_secs),
        ..Limits::default()
    };
    let mut policy = Policy {
        quota,
        limits,
        timeout_max: scenario.has_timeouts().then_some(Duration::from_secs(TIMEOUT_MAX_S.into())),
        retry_after_max: RETRY_AFTER_MAX,
        recovery: scenario.recovery_s.iter().copied().map(Duration::from_secs).collect(),
        gentle_enable: scenario.gentle_enable,
        on_exhausted: if scenario.holds { OnExhausted::Hold } else { OnExhausted::Drop },
        memory_max: scenario.memory_max,
        backlog_borrow: scenario.profile == Profile::Borrowing,
        archive: crate::archive::policy(scenario.profile, scenario.seed),
        ..Policy::default()
    };
    if policy.keeps_unrouted_events() {
        // Otherwise the plan alone would keep the events of a deleted workspace out of the archive.
        policy.plans.default = "advanced".to_owned();
    }
    policy
}

/// The service's processes and everything around them.
pub struct Simulation {
    pub trace: Trace,
    pub store: SimStore,
    pub broker: SimBroker,
    pub receivers: Receivers,
    pub workload: Mutex<Workload>,
    has_id_conflicts: bool,
    seed: u64,
    pub partitions: u16,
    roles: Vec<Role>,
    environment: Arc<Environment>,
    pub store_clock: StoreClock,
    /// The storage of the archive.
    pub objects: Arc<InMemory>,
    /// What the followers of the event logs got. It is traced at the end.
    pub followed: Mutex<Vec<TraceEvent>>,
    pub policy: Arc<Policy>,
    /// The current process of each slot.
    slots: Vec<Mutex<Arc<Process>>>,
}

impl Simulation {
    fn new(scenario: &Scenario, log_ops: bool) -> Arc<Self> {
        let (trace, environment, policy) = (Trace::new(), Environment::new(scenario.jitter), policy(scenario));
        let store_clock = StoreClock::new(trace.clone());
        let memory = MemoryStore::new(policy.clone(), scenario.partitions, Clock::new(store_clock.clone()));
        let first_process = |slot| Mutex::new(new_process(scenario.seed, slot, 0, &trace, &environment));
        Arc::new(Self {
            slots: (0..scenario.slots.len()).map(first_process).collect(),
            partitions: scenario.partitions,
            roles: scenario.slots.clone(),
            store: SimStore::new(memory, trace.clone(), OpLog::new(trace.clone(), log_ops), scenario),
            broker: SimBroker::new(trace.clone()),
            // Postponed attempts are a fault of the service, and would excuse a small workspace's waits all the time.
            receivers: Receivers::new(trace.clone(), policy.timeout, scenario.small_workspace.is_none()),
            workload: Mutex::default(),
            has_id_conflicts: scenario.has_id_conflicts(),
            seed: scenario.seed,
            environment,
            store_clock,
            objects: Arc::default(),
            followed: Mutex::default(),
            policy: Arc::new(policy),
            trace,
        })
    }

    async fn run(self: &Arc<Self>, scenario: &Scenario) {
        for workspace in 0..scenario.workspaces() {
            self.set_plan(workspace, true).await;
        }
        for (workspace, lanes) in &scenario.endpoints {
            self.create_endpoint(*workspace, *lanes, false).await;
        }
        for slot in 0..self.slots.len() {
            tokio::spawn(self.clone().run_slot(slot));
        }
        if self.policy.archive.is_some() {
            tokio::spawn(self.clone().follow_event_logs(scenario.workspaces()));
        }
        let start = Instant::now();
        for (at_ms, action) in &scenario.actions {
            sleep_until(start + Duration::from_millis(*at_ms)).await;
            self.perform(action).await;
        }
        // Lets the last faults take their full effect before they are ended.
        sleep_until(start + scenario.length() + Duration::from_secs(2)).await;
        self.settle(scenario).await;
        self.store.trace_memory().await;
        self.trace_final_state(scenario).await;
        self.trace_archive().await;
    }

    /// Runs the processes of a slot, one after another. When one has crashed or stopped, its connections end and the
    /// next one starts.
    async fn run_slot(self: Arc<Self>, slot: usize) {
        for successor in 1..=u64::MAX {
            let process = self.process(slot);
            let service = self.start_service(&process, slot);
            process.stop.cancelled().await;
            process.wait_for_exit(service).await;
            self.broker.disconnect(&process.name);
            process.wait_downtime().await;
            let next = new_process(self.seed, slot, successor, &self.trace, &self.environment);
            *self.slots[slot].lock().unwrap() = next;
        }
    }

    fn start_service(&self, process: &Arc<Process>, slot: usize) -> JoinHandle<()> {
        let connection = Arc::new(self.broker.connection(process.clone()));
        let store = Arc::new(self.store.connection(process.clone()));
        let sender = Arc::new(self.receivers.client(process.clone()));
        let components = Components {
            store: store.clone(),
            broker: connection.clone(),
            publisher: connection,
            mail: None,
            notice_urls: Vec::new(),
            egress: Egress::new(sender, store, process.clock(), &self.policy),
            clock: process.clock(),
            telemetry: Telemetry::default(),
        };
        let options = app::Options {
            router: self.roles[slot] != Role::Deliverer,
            deliverer: self.roles[slot] != Role::Router,
            notifier: self.roles[slot] != Role::Router,
            name: process.name.clone(),
            partitions: self.partitions,
            policy: self.policy.clone(),
            event_types: Arc::new(EventTypes::new([])),
            // Only the larger prefetch lets the router delay acknowledgements.
            prefetch: Some(if self.seed % 5 == 1 { 64 } else { 8 }),
            // A quarter of the scenarios append events in parts of one lane.
            whole_lanes_max: if self.seed % 4 == 3 { 1 } else { WHOLE_LANES_MAX },
            event_bytes_max: 262_144,
            inflight_max: 16,
            slow_max: 64,
            grace: SHUTDOWN_GRACE,
            seed: process.service_seed(u8::try_from(slot).unwrap()),
        };
        let archive = self.archive_of(process, components.store.clone());
        tokio::spawn(app::run(options, components, archive, process.stop.clone()))
    }

    fn process(&self, slot: usize) -> Arc<Process> {
        self.slots[slot].lock().unwrap().clone()
    }

    async fn perform(self: &Arc<Self>, action: &Action) {
        match action {
            Action::Publish { workspace, contacts } => contacts.iter().for_each(|it| self.publish(*workspace, *it, 0)),
            Action::PublishMany { workspace, events, contacts, bytes } => {
                (0..*events).for_each(|number| self.publish(*workspace, Some((number % contacts) as u64), *bytes));
            }
            Action::PublishPoison { workspace, poison } => self.publish_poison(*workspace, *poison),
            Action::PublishDuplicate { back } => self.publish_duplicate(*back, self.has_id_conflicts),
            Action::SetBehaviour { endpoint, behaviour } => self.set_behaviour(*endpoint, *behaviour),
            Action::CreateEndpoint { workspace, lanes, unverified } => {
                self.create_endpoint(*workspace, *lanes, *unverified).await;
            }
            Action::ChangeUrl { endpoint } => self.change_endpoint(*endpoint, EndpointChange::Url).await,
            Action::ChangeSubscription { endpoint, events } => {
                self.change_endpoint(*endpoint, EndpointChange::Subscription(events)).await;
            }
            Action::ChangeCondition { endpoint, contact } => {
                self.change_endpoint(*endpoint, EndpointChange::Condition(*contact)).await;
            }
            Action::ChangeLanes { endpoint, lanes } => {
                self.change_endpoint(*endpoint, EndpointChange::Lanes(*lanes)).await;
            }
            Action::ChangeRate { endpoint, rate } => self.change_endpoint(*endpoint, EndpointChange::Rate(*rate)).await,
            Action::ChangeBatches { endpoint, limits } => {
                self.change_endpoint(*endpoint, EndpointChange::Batches(*limits)).await;
            }
            Action::ChangeFormat { endpoint, is_chat } => {
                self.change_endpoint(*endpoint, EndpointChange::Chat(*is_chat)).await;
            }
            Action::ChangeTimeout { endpoint, seconds } => {
                self.change_endpoint(*endpoint, EndpointChange::Timeout(*seconds)).await;
            }
            Action::ChangeDefaultRate { workspace, rate } => self.change_default_rate(*workspace, *rate).await,
            Action::ChangeRecovery { endpoint, recover } => {
                self.change_endpoint(*endpoint, EndpointChange::Recovery(*recover)).await;
            }
            Action::Disable { endpoint } => self.disable(*endpoint).await,
            Action::Enable { endpoint, discard } => self.enable(*endpoint, *discard).await,
            Action::Restore { endpoint, events_per_step, steps_max } => {
                self.restore(*endpoint, *events_per_step, *steps_max).await;
            }
            Action::HandOver { endpoint, choice, events_per_step, steps_max } => {
                self.hand_over(*endpoint, *choice, *events_per_step, *steps_max).await;
            }
            Action::DeleteEndpoint { endpoint } => self.delete_endpoint(*endpoint).await,
            Action::Recover { endpoint } => self.recover(*endpoint).await,
            Action::Replay { endpoint } => self.start_replay(*endpoint).await,
            Action::StopReplay { endpoint } => self.stop_replay(*endpoint).await,
            Action::Resend { endpoint, back } => self.resend(*endpoint, *back).await,
            Action::Retry { endpoint } => self.retry(*endpoint).await,
            Action::Skip { endpoint } => self.skip(*endpoint).await,
            Action::EraseContact { endpoint, contact } => self.erase_contact(*endpoint, *contact).await,
            Action::DeleteWorkspace { workspace } => self.delete_workspace(*workspace).await,
            Action::ChangePlan { workspace, entitled } => self.set_plan(*workspace, *entitled).await,
            Action::PauseDeliveries => self.set_paused(true).await,
            Action::ResumeDeliveries => self.set_paused(false).await,
            Action::Recall { workspace, event_type, last_ms } => self.recall(*workspace, event_type, *last_ms).await,
            Action::Crash { slot, steps, down_ms } => {
                self.process(*slot).crash_after(*steps, Duration::from_millis(*down_ms));
            }
            Action::Stop { slot } => self.process(*slot).stop.cancel(),
            Action::Pause { slot, steps, for_ms } => {
                let (process, duration) = (self.process(*slot), Duration::from_millis(*for_ms));
                tokio::spawn(self.clone().pause(process, *steps, duration));
            }
            Action::LoseReplies { slot, replies } => self.process(*slot).lose_replies(replies.clone()),
            Action::StoreOutage { for_ms } => {
                tokio::spawn(self.clone().store_outage(Duration::from_millis(*for_ms)));
            }
            Action::Disconnect { slot } => self.broker.disconnect(&self.process(*slot).name),
            Action::SkewClock { slot, by_ms } => self.process(*slot).skew_clock(*by_ms),
            Action::StepStoreClock { by_ms, for_ms } => {
                tokio::spawn(self.clone().step_store_clock(*by_ms, for_ms.map(Duration::from_millis)));
            }
            Action::Cut { ways, fault, for_ms } => self.cut(*ways, *fault, *for_ms),
            Action::Damage(damage) => self.store.damage(*damage),
        }
    }

    fn cut(&self, ways: Ways, fault: Fault, for_ms: u64) {
        self.trace.record(match ways {
            Ways::ToEndpoint(endpoint) => {
                TraceEvent::ReceiverDied { endpoint: endpoint_id(endpoint).to_string(), for_ms }
            }
            Ways::FromSlot(slot) => TraceEvent::EgressOutage { only: Some(self.process(slot).name.clone()), for_ms },
            Ways::All => TraceEvent::EgressOutage { only: None, for_ms },
        });
        let network = self.receivers.network.clone();
        network.cut(ways, fault);
        tokio::spawn(async move {
            sleep(Duration::from_millis(for_ms)).await;
            network.repair(ways);
        });
    }

    async fn step_store_clock(self: Arc<Self>, by_ms: i64, duration: Option<Duration>) {
        self.store_clock.step(by_ms);
        if let Some(duration) = duration {
            sleep(duration).await;
            self.store_clock.step(-by_ms);
        }
    }

    async fn pause(self: Arc<Self>, process: Arc<Process>, steps: u32, duration: Duration) {
        process.pause_after(steps).await;
        sleep(duration.min(HEARTBEAT_TIMEOUT)).await;
        if duration > HEARTBEAT_TIMEOUT {
            self.broker.disconnect(&process.name);
            sleep(duration - HEARTBEAT_TIMEOUT).await;
        }
        process.resume();
    }

    async fn store_outage(self: Arc<Self>, duration: Duration) {
        self.environment.set_store_outage(true);
        self.trace.record(TraceEvent::StoreOutage { active: true });
        sleep(duration).await;
        self.end_store_outage();
    }

    fn end_store_outage(&self) {
        self.environment.set_store_outage(false);
        self.trace.record(TraceEvent::StoreOutage { active: false });
    }

    /// Ends all faults, and waits until every event and notice that can be sent has been sent.
    async fn settle(&self, scenario: &Scenario) {
        self.trace.record(TraceEvent::FaultsEnded);
        self.receivers.make_all_healthy();
        self.store.repair();
        self.end_store_outage();
        for slot in 0..self.slots.len() {
            self.process(slot).end_faults();
        }
        self.set_paused(false).await;
        self.restore_endpoints(scenario).await;
        let start = self.trace.elapsed();
        let had_429 = self.trace.last_ms(|event| matches!(event, TraceEvent::FoundPace { .. })).is_some();
        let settle_max = if had_429 { SETTLE_MAX_AFTER_429 } else { SETTLE_MAX };
        let mut events_settled = false;
        loop {
            sleep(Duration::from_secs(3)).await;
            // Notices about the last events are sent a little later, so the events must have been settled before.
            let were_settled = events_settled;
            events_settled = self.broker.depth() == 0 && self.deliverable_events().await == 0;
            let notices_settled = self.trace.last_ms(TraceEvent::delays_notices).is_none_or(|last_ms| {
                let since = start.max(Duration::from_millis(last_ms));
                self.trace.elapsed() - since >= NOTICES_SETTLE
            });
            if (events_settled && were_settled && notices_settled) || self.trace.elapsed() - start >= settle_max {
                return;
            }
        }
    }
}

fn new_process(seed: u64, slot: usize, successor: u64, trace: &Trace, environment: &Arc<Environment>) -> Arc<Process> {
    let process_seed = seed.wrapping_mul(1_000_003).wrapping_add(slot as u64 * 1009).wrapping_add(successor);
    Process::new(format!("p{slot}.{successor}"), process_seed, trace.clone(), environment.clone())
}
