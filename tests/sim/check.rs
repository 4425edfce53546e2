//! Checks a trace against sections 2 to 4 of `docs/reference/contract.md`, and against nothing else: the checker uses
//! none of the service's types and has its own model of the service.
//!
//! - [`model`] follows the trace entry by entry, and reports a violation where it happens.
//! - [`attempts`] is the part of the model for claims, requests and outcomes. [`health`] decides which attempts are
//!   possible, [`outage`] which failures are excused, and [`quota`] counts the others.
//! - [`batches`] follows the events that share a request with the head of their lane.
//! - [`memory`] follows the memory of the store.
//! - [`restoration`] follows dropped events back into their lanes, and [`handover`] those that another sender has delivered.
//! - [`at_end`] checks what only a complete trace can show, such as the order of events.
//! - [`egress`] checks who pays when receivers cannot be reached.
//! - [`archive`] compares the archive with the final state.
//! - [`isolation`] and [`blame`] check who bears the trouble in histories with a small workspace. They do not use the model.

mod archive;
mod at_end;
mod attempts;
mod batches;
mod blame;
mod egress;
mod handover;
mod health;
mod isolation;
mod memory;
mod model;
mod outage;
mod quota;
mod reports;
mod restoration;
mod state;

use crate::trace::{Entry, TraceEvent};
use model::Model;

/// The delays before the second, third and fourth attempt (section 3, *Retries*).
const RETRY_DELAYS_MS: [u64; 3] = [30_000, 60_000, 90_000];

/// The time limit of an attempt (section 1, `RECADERO_TIMEOUT`).
const TIMEOUT_MS: u64 = 5_000;

/// The settings of a scenario (section 1).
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

/// What must hold in every trace, with the sections of `docs/reference/contract.md` that promise it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Invariant {
    /// Section 2, *Intake*: no message is left in RabbitMQ some minutes after the last fault.
    Intake,
    /// Section 2, *Rejected messages*: a message that can never be delivered is rejected, unchanged and with the right
    /// reason, before it is acknowledged. No other message is rejected.
    Rejections,
    /// Section 3, *Order*: events are sent one at a time, each after its predecessor was delivered, dropped or skipped.
    /// If the endpoint has several lanes, this holds per contact. The predecessor of an event can also be ahead of it in its
    /// batch.
    Order,
    /// Section 3, *Order*, and section 4: an attempt is made only under a current lease, to the current URL, and while
    /// the endpoint is enabled and the workspace's plan includes webhooks.
    Attempts,
    /// Section 3, *At least once*: an attempt is repeated only if its process crashed or was paused before the outcome
    /// was recorded.
    Repeats,
    /// Section 3, *Retries*: retries take place at the right time, and the event is dropped or held after the last one. While
    /// the endpoint is failing, they can be later, but never earlier.
    Retries,
    /// Section 3, *Failing endpoints* and *Retries*: while an endpoint is failing, only one of its events uses attempts,
    /// and not before the time that the receiver has asked for. Others are tried one at a time, ever more rarely.
    FailingEndpoints,
    /// Section 3, *Pace*: an endpoint gets no more requests than its rate allows. After it was enabled, the number of
    /// attempts in progress grows from one.
    Pace,
    /// Section 3, *Batches*: a batch has the wanted events at the front of a lane, within the endpoint's limits, and its id
    /// follows from them. Success delivers all of them in one commit, each with its row. Only the first can be dropped.
    Batches,
    /// Section 3, *Batches*: after a failure that content or size may have caused, a smaller batch follows, and no attempt
    /// or quota is used. After two of these in a row, the first event goes alone. After one that is unanswered, it does
    /// so after a pause.
    Splits,
    /// Section 3, *Changed subscriptions*: an event is skipped if, and only if, its endpoint is not subscribed to its
    /// type when its turn comes.
    Subscriptions,
    /// Section 3: `webhook-timestamp` is the time of the attempt by the clock of the process.
    Timestamp,
    /// Section 3, *Delivered and failed attempts*: every attempt is recorded once, with its real outcome, and the
    /// endpoint's log shows all of them.
    AttemptLog,
    /// Section 2, *Intake*, section 3, *Conditions*, and section 4: an accepted event goes to all endpoints that it
    /// belongs to and to no others.
    /// At each of them it is in exactly one place: the backlog, the delivered or skipped events, or the dropped list.
    Accounting,
    /// Section 4, *Disabling and enabling*: the failure that exceeds the limit disables its endpoint, as does the
    /// status 410, and no other failure does. Failures that overlap count once.
    Quota,
    /// Section 4, *Automatic recovery*: an endpoint that the quota has disabled is attempted after each wait if it may
    /// recover, and enabled when it has delivered an event. Failures until then use no attempts.
    Recovery,
    /// Section 4, *Restoring dropped events*: an event is restored if, and only if, the owner has not discarded it, no
    /// later one of its lane was delivered, and the backlog has room. No event expires soon after that.
    Restoration,
    /// Section 4, *Taking over from another sender*: the events up to the named one are removed, and no others.
    Handover,
    /// Section 2, *Outcomes*, and section 4, *Notices*: there is one notice for each disabling, enabling and drop.
    Notices,
    /// Section 4, *Memory*: history gives way first. Events are evicted only if the store would be under pressure
    /// without history: from inactive endpoints, or from those that are behind when the intake is about to stop for
    /// others. In the end, history leaves room for the intake.
    Memory,
    /// Section 3, *Isolation*, and section 4, *Memory*: beside any neighbours, a small workspace gets all events that its
    /// receiver accepts. They wait at most a minute, unless their own lane or endpoint, or a fault of the service, is the reason.
    Isolation,
    /// Section 3, *Batches* and *Failing endpoints*: an event that the receiver would accept alone is dropped or held only by
    /// an outage of its endpoint, or by a limit that is reached. An outage costs many lanes about what it costs one.
    Blame,
    /// Section 5, *Archive*: it has each routed event, each recorded attempt and each drop once, within two minutes. What it
    /// lacks is counted in its gaps. A follower of the event log gets each of its events once, or is told of a gap.
    /// It has no event that arrived while its workspace was deleted.
    Archive,
    /// *State of an event*: a row has the consequence that its attempt had, and a delivered event is listed as delivered.
    Reports,
    /// Section 3, *Egress outages*: among several workspaces, an outage of our own counts no failure, so it drops nothing and
    /// disables nobody. A process that alone is cut off soon claims no lanes.
    EgressOutages,
    /// Section 3, *Egress outages*: receivers that really die, one or many, are disabled while the witnesses work.
    DeadReceivers,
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
    violations.extend(egress::check(trace));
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
