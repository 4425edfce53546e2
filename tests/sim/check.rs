//! Checks a trace against the rules of intake, delivery and the error quota, and against nothing else: the checker uses
//! none of the service's types and has its own model of the service.
//!
//! - [`model`] follows the trace entry by entry, and reports a violation where it happens.
//! - [`attempts`] is the part of the model for claims, requests and outcomes. [`health`] decides which attempts are
//!   possible, [`outage`] which failures are excused, and [`quota`] counts the others.
//! - [`batches`] follows the events that share a request with the head of their lane.
//! - [`memory`] follows the memory of the store, and [`limits`] checks full backlogs and expired logs.
//! - [`restoration`] follows dropped events back into their lanes, and [`handover`] those that another sender has delivered.
//! - [`at_end`] checks what only a complete trace can show, such as the order of events.
//! - [`moves`] checks that a change of lanes applies to the events that wait.
//! - [`egress`] checks who pays when receivers cannot be reached.
//! - [`archive`] compares the archive with the final state.
//! - [`isolation`] and [`blame`] check who bears the trouble in histories with a small workspace. They do not use the model.

mod archive;
mod at_end;
mod attempts;
mod batches;
mod blame;
mod delays;
mod egress;
mod handover;
mod health;
pub mod incidents;
mod isolation;
mod limits;
mod memory;
mod model;
mod moves;
mod outage;
mod quota;
pub mod replays;
mod reports;
mod restoration;
pub mod spill;
mod state;

use crate::trace::{Entry, TraceEvent};
use model::Model;

/// The delays before the second, third and fourth attempt.
const RETRY_DELAYS_MS: [u64; 3] = [30_000, 60_000, 90_000];

/// The time limit of an attempt (`RECADERO_TIMEOUT`).
const TIMEOUT_MS: u64 = 5_000;

/// The settings of a scenario.
#[derive(Clone, Debug)]
pub struct Settings {
    pub quota: QuotaSettings,
    pub retry_after_max_s: u64,
    /// The waits before a disabled endpoint is attempted. The last one repeats.
    pub recovery_s: Vec<u64>,
    pub gentle_enable: bool,
    /// Whether events are held after their last attempt.
    pub holds: bool,
    /// The maximum number of an endpoint's waiting events, and how long they can wait.
    pub backlog_events: u64,
    pub backlog_age_ms: u64,
    /// The maximum size of an endpoint's waiting and dropped events.
    pub backlog_bytes: u64,
    /// Whether rows reach the age limit of the log.
    pub logs_expire: bool,
    /// The memory limit of the store.
    pub memory_max: Option<u64>,
    /// A workspace with one endpoint and few events, which its neighbours must not harm.
    pub small_workspace: Option<String>,
}

#[derive(Clone, Copy, Debug)]
pub struct QuotaSettings {
    pub limit: u32,
    pub window_ms: u64,
    pub per_endpoint: bool,
}

/// What must hold in every trace.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Invariant {
    /// No message is acknowledged before its event is durable, or left in RabbitMQ some minutes after the last fault.
    Intake,
    /// A message that can never be delivered is rejected, unchanged and with the right
    /// reason, before it is acknowledged. No other message is rejected.
    Rejections,
    /// Events are sent one at a time, each after its predecessor was delivered, dropped or skipped.
    /// If the endpoint has several lanes, this holds per contact. The predecessor of an event can also be ahead of it in its
    /// batch.
    Order,
    /// An attempt is made only under a current lease, to the current URL, and while
    /// the endpoint is enabled and the workspace's plan includes webhooks.
    Attempts,
    /// An attempt is repeated only if its process crashed or was paused before the outcome
    /// was recorded.
    Repeats,
    /// Retries take place at the right time, and the event is dropped or held after the last one. While
    /// the endpoint is failing, they can be later, but never earlier.
    Retries,
    /// While an endpoint is failing, only one of its events uses attempts,
    /// and not before the time that the receiver has asked for. Others are tried one at a time, ever more rarely.
    FailingEndpoints,
    /// An endpoint gets no more requests than its rate allows. After it was enabled, the number of
    /// attempts in progress grows from one.
    Pace,
    /// A batch has the wanted events at the front of a lane, within the endpoint's limits, and its id
    /// follows from them. Success delivers all of them in one commit, each with its row. Only the first can be dropped.
    Batches,
    /// After a failure that content or size may have caused, a smaller batch follows, and no attempt
    /// or quota is used. After two of these in a row, the first event goes alone. After one that is unanswered, it does
    /// so after a pause.
    Splits,
    /// An event is skipped if, and only if, its endpoint is not subscribed to its
    /// type when its turn comes.
    Subscriptions,
    /// `webhook-timestamp` is the time of the attempt by the clock of the process.
    Timestamp,
    /// Every attempt is recorded once, with its real outcome, and the
    /// endpoint's log shows all of them.
    AttemptLog,
    /// An accepted event goes to all endpoints that it
    /// belongs to and to no others.
    /// At each of them it is in exactly one place: the backlog, the delivered or skipped events, or the dropped list.
    Accounting,
    /// The failure that exceeds the limit disables its endpoint, as does the
    /// status 410, and no other failure does. Failures that overlap count once.
    Quota,
    /// An endpoint that the quota has disabled is attempted after each wait if it may
    /// recover, and enabled when it has delivered an event. Failures until then use no attempts.
    Recovery,
    /// An event is restored if, and only if, the owner has not discarded it, no
    /// later one of its lane was delivered, and the backlog has room. No event expires soon after that.
    Restoration,
    /// The events up to the named one are removed, and no others.
    Handover,
    /// Unless something fails, waiting events use the new lanes soon after their number has changed.
    Moves,
    /// There is one notice for each disabling, enabling and drop.
    Notices,
    /// History is evicted first. Events are evicted only if the store would be under pressure
    /// without history: from inactive endpoints, or from those that are behind when the intake is about to stop for
    /// others. In the end, history leaves room for the intake.
    Memory,
    /// A backlog exceeds its limit on events by at most 1 %, and is then trimmed to the limit. Payloads expire with their rows.
    Limits,
    /// Beside any neighbours, a small workspace gets all events that its
    /// receiver accepts. They wait at most a minute, unless their own lane or endpoint, or a fault of the service, is the reason.
    Isolation,
    /// An event that the receiver would accept alone is dropped or held only by
    /// an outage of its endpoint, or by a limit that is reached. An outage costs many lanes about what it costs one.
    Blame,
    /// It has each routed event, each recorded attempt and each drop once, within two minutes. What it
    /// lacks is counted in its gaps. A follower of the event log gets each of its events once, or is told of a gap.
    /// It has no event that arrived while its workspace was deleted.
    Archive,
    /// *State of an event*: a row has the consequence that its attempt had, and a delivered event is listed as delivered.
    Reports,
    /// Among several workspaces, an outage of our own counts no failure, so it drops nothing and
    /// disables nobody. A process that alone is cut off soon claims no lanes.
    EgressOutages,
    /// Receivers that really die, one or many, are disabled while the witnesses work.
    DeadReceivers,
    /// A spilled event arrives once and in its contact's order, or is erased, or is counted as discarded or lost. It is lost only
    /// if the archive has a gap, and never returns once it is erased.
    Spill,
    /// No request begins during a pause of deliveries. None has a recalled event, also as a copy or in a batch. Every other event
    /// arrives in its contact's order, unless its owner has discarded it.
    Incidents,
    /// A replay queues one copy of a dropped event. That arrives, or is withdrawn by a stop and returns to the dropped list.
    Replays,
}

impl Invariant {
    /// Whether the model needs the store's clock to be right for this.
    fn needs_store_time(self) -> bool {
        matches!(self, Self::Retries | Self::FailingEndpoints | Self::Pace | Self::Quota | Self::Repeats)
    }
}

/// A place in a trace where an invariant does not hold.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Violation {
    pub invariant: Invariant,
    /// The number of the entry in the trace.
    pub at: usize,
    pub text: String,
}

/// Returns all violations in a trace.
pub fn check(settings: Settings, trace: &[Entry]) -> Vec<Violation> {
    let mut model = Model::new(settings);
    for entry in trace {
        model.apply(entry);
    }
    at_end::check(&mut model);
    let mut violations = model.violations;
    violations.extend(archive::check(trace));
    violations.extend(reports::check(trace));
    violations.extend(limits::check(&model.settings, trace));
    violations.extend(egress::check(trace));
    violations.extend(moves::check(trace));
    if let Some(step) = trace.iter().position(|entry| matches!(entry.event, TraceEvent::StoreClockStepped { .. })) {
        violations.retain(|violation| violation.at < step || !violation.invariant.needs_store_time());
    }
    violations.retain(|violation| violation.invariant != Invariant::Order || !follows_jump(trace, violation.at));
    if let Some(workspace) = &model.settings.small_workspace {
        // These come first, so that a deliberate bug shows whether they find it.
        violations =
            [isolation::check(&model.settings, workspace, trace), blame::check(&model.settings, trace), violations]
                .concat();
    }
    violations
}

/// Whether an attempt from before a jump of the store's clock can be in progress at this entry. The jump has ended its
/// lease, so another process may repeat it.
fn follows_jump(trace: &[Entry], at: usize) -> bool {
    let mut recent = trace[..at].iter().rev().take_while(|entry| entry.at_ms + TIMEOUT_MS >= trace[at].at_ms);
    recent.any(|entry| matches!(entry.event, TraceEvent::StoreClockStepped { by_ms } if by_ms > 0))
}
