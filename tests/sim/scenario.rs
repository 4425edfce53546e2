//! What happens in a simulation, generated from its profile and seed before it starts: the workload and the faults.
//!
//! A scenario is plain data, so [`shrink`](crate::shrink) can reduce a failing one by removing parts.

mod batches;
mod chat;
mod egress;
mod incidents;
mod moves;
mod neighbours;
mod profile;
mod replays;
mod spill;
mod timeouts;

use std::time::Duration;

use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt as _, SeedableRng as _};
use recadero_core::attempts::egress::Fault;

pub use self::profile::Profile;
pub use self::timeouts::TIMEOUT_MAX_S;
use crate::network::Ways;
use crate::process::LostReply;
use crate::receivers::Behaviour;
use crate::store::Damage;
use crate::trace::{BatchLimits, Rate};

/// A slot runs one process at a time. When that process has ended, the slot starts a new one.
const SLOTS_MAX: usize = 3;

/// Actions are spread over this time. It is long enough for a complete retry cycle: 180 s of delays and four attempts.
const LENGTH_MS: u64 = 270_000;

/// What endpoints subscribe to. Events of both types are published.
const SUBSCRIPTIONS: [&str; 3] = ["*", "message.sent", "comment.created"];

#[derive(Clone, Debug)]
pub struct Scenario {
    pub profile: Profile,
    pub seed: u64,
    /// Partitions of the store. There are few, because each of them is polled.
    pub partitions: u16,
    /// Whether the partitions are on different nodes, so no call can span them.
    pub is_cluster: bool,
    /// What runs in each slot.
    pub slots: Vec<Role>,
    /// Whether calls take random time.
    pub jitter: bool,
    pub quota_limit: u32,
    pub quota_window_s: u64,
    pub quota_per_endpoint: bool,
    /// The waits before an endpoint is attempted that the quota has disabled. Without any, no endpoint recovers.
    pub recovery_s: Vec<u64>,
    pub gentle_enable: bool,
    /// Whether events are held after their last attempt.
    pub holds: bool,
    /// The backlog limits of an endpoint.
    pub backlog_events: u64,
    pub backlog_bytes: u64,
    pub backlog_age_s: u64,
    /// An age limit of logs that the scenario reaches.
    pub log_age_s: Option<u64>,
    /// The memory limit of the store.
    pub memory_max: Option<u64>,
    /// The endpoints that exist from the start: workspace and number of lanes.
    pub endpoints: Vec<(usize, u16)>,
    /// Actions with their times in milliseconds, in order.
    pub actions: Vec<(u64, Action)>,
    /// Whether endpoint 0 is left as it is at the end. All others are enabled.
    pub leave_disabled: bool,
    /// Whether the plan of workspace 1 does not include webhooks at the end.
    pub leave_without_plan: bool,
    /// A workspace with one endpoint and few events, which its neighbours must not harm.
    pub small_workspace: Option<usize>,
}

/// Which parts of the service a process runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Role {
    All,
    Router,
    /// Also runs the notifier.
    Deliverer,
}

/// Why a message can never be delivered.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Poison {
    NotJson,
    NotAnObject,
    MissingWorkspace,
    UnknownType,
    TypeMismatch,
}

/// Something that happens at a given time. Endpoints, workspaces and slots are numbered from 0.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Action {
    // Publishers.
    /// Publishes one event for each of the contacts.
    Publish {
        workspace: usize,
        contacts: Vec<Option<u64>>,
    },
    /// Publishes events with this many bytes of text, for this many contacts in turn.
    PublishMany {
        workspace: usize,
        events: usize,
        contacts: usize,
        bytes: usize,
    },
    PublishPoison {
        workspace: usize,
        poison: Poison,
    },
    /// Publishes an earlier event again: 0 is the newest.
    PublishDuplicate {
        back: usize,
    },

    // Receivers.
    SetBehaviour {
        endpoint: usize,
        behaviour: Behaviour,
    },

    // Changes through the API.
    CreateEndpoint {
        workspace: usize,
        lanes: u16,
        /// Whether its URL has to be verified before it is enabled.
        unverified: bool,
    },
    ChangeUrl {
        endpoint: usize,
    },
    ChangeSubscription {
        endpoint: usize,
        events: &'static str,
    },
    /// Only events of this contact are wanted, or those of all.
    ChangeCondition {
        endpoint: usize,
        contact: Option<u64>,
    },
    ChangeLanes {
        endpoint: usize,
        lanes: u16,
    },
    ChangeRate {
        endpoint: usize,
        rate: Option<Rate>,
    },
    /// Without limits, batches are switched off.
    ChangeBatches {
        endpoint: usize,
        limits: Option<BatchLimits>,
    },
    /// Without seconds, the operator's timeout applies.
    ChangeTimeout {
        endpoint: usize,
        seconds: Option<u32>,
    },
    /// Changes the format to Slack's, or back to JSON.
    ChangeFormat {
        endpoint: usize,
        is_chat: bool,
    },
    /// Changes the rate of endpoints that have none of their own.
    ChangeDefaultRate {
        workspace: usize,
        rate: Option<Rate>,
    },
    /// Sets whether the endpoint may recover after the quota has disabled it.
    ChangeRecovery {
        endpoint: usize,
        recover: bool,
    },
    Disable {
        endpoint: usize,
    },
    Enable {
        endpoint: usize,
        discard: bool,
    },
    /// Restores dropped events and enables the endpoint. The API's process crashes if that takes more than `steps_max` steps.
    Restore {
        endpoint: usize,
        events_per_step: usize,
        steps_max: usize,
    },
    /// Removes the events up to a waiting one, which `choice` selects, and enables the endpoint. The API's process crashes
    /// if that takes more than `steps_max` steps.
    HandOver {
        endpoint: usize,
        choice: usize,
        events_per_step: usize,
        steps_max: usize,
    },
    DeleteEndpoint {
        endpoint: usize,
    },
    /// Resends all dropped events.
    Recover {
        endpoint: usize,
    },
    /// Starts a replay of all dropped events, which a deliverer carries out.
    Replay {
        endpoint: usize,
    },
    /// Cancels the running replay. A deliverer then withdraws its copies.
    StopReplay {
        endpoint: usize,
    },
    /// Resends a delivered or skipped event: 0 is the newest.
    Resend {
        endpoint: usize,
        back: usize,
    },
    /// Skips an event that keeps a lane waiting.
    Skip {
        endpoint: usize,
    },
    /// Retries such an event now.
    Retry {
        endpoint: usize,
    },
    EraseContact {
        endpoint: usize,
        contact: u64,
    },
    DeleteWorkspace {
        workspace: usize,
    },
    /// Sets whether the workspace's plan includes webhooks.
    ChangePlan {
        workspace: usize,
        entitled: bool,
    },

    // Orders of an operator.
    PauseDeliveries,
    ResumeDeliveries,
    /// Recalls the events of a type that were stored in the last milliseconds, in one workspace or in all.
    Recall {
        workspace: Option<usize>,
        event_type: &'static str,
        last_ms: u64,
    },

    // Faults.
    /// Crashes a process after this many of its steps, or now if 0.
    Crash {
        slot: usize,
        steps: u32,
        down_ms: u64,
    },
    /// Asks a process to stop, as SIGTERM does.
    Stop {
        slot: usize,
    },
    /// Pauses a process after this many of its steps, or now if 0.
    Pause {
        slot: usize,
        steps: u32,
        for_ms: u64,
    },
    LoseReplies {
        slot: usize,
        replies: Vec<LostReply>,
    },
    /// No process can reach the store.
    StoreOutage {
        for_ms: u64,
    },
    /// Ends a process's subscriptions at the broker.
    Disconnect {
        slot: usize,
    },
    SkewClock {
        slot: usize,
        by_ms: i64,
    },
    /// Moves the store's clock, for a time or for good.
    StepStoreClock {
        by_ms: i64,
        for_ms: Option<u64>,
    },
    /// Attempts and probes fail before their request.
    Cut {
        ways: Ways,
        fault: Fault,
        for_ms: u64,
    },
    /// Lasts until the faults end.
    Damage(Damage),
}

impl Scenario {
    /// Whether a duplicate is followed by an event with the same id and other content. The id must then be known: no step of the
    /// clock may end the window, and no plan may keep the first event from its lanes.
    pub fn has_id_conflicts(&self) -> bool {
        let ends_a_plan = |(_, action): &(u64, Action)| {
            matches!(action, Action::ChangePlan { entitled: false, .. } | Action::DeleteWorkspace { .. })
        };
        let keeps_plans = !self.leave_without_plan && !self.actions.iter().any(ends_a_plan);
        matches!(self.profile, Profile::Plain | Profile::Batches) && self.seed % 8 == 1 && keeps_plans
    }

    pub fn new(profile: Profile, seed: u64) -> Self {
        Self::generate(profile, seed, true)
    }

    /// The scenario of a seed that is recorded without a profile.
    pub fn from_seed(seed: u64) -> Self {
        Self::new(Profile::of_recorded_seed(seed), seed)
    }

    /// The same without the stories of exhausted events and handovers. They stop an endpoint for a long time, and so hide
    /// rare races for which a seed is known.
    pub fn without_stories(seed: u64) -> Self {
        Self::generate(Profile::of_recorded_seed(seed), seed, false)
    }

    fn generate(profile: Profile, seed: u64, has_stories: bool) -> Self {
        if profile == Profile::Egress {
            return egress::generate(seed);
        }
        if profile == Profile::Spill {
            return spill::generate(seed);
        }
        if profile == Profile::Incidents {
            return incidents::generate(seed);
        }
        if profile == Profile::Replays {
            return replays::generate(seed);
        }
        if matches!(profile, Profile::Neighbours | Profile::Borrowing) {
            return neighbours::generate(profile, seed);
        }
        let mut random = Generator(StdRng::seed_from_u64(seed));
        let workspaces = 1 + random.below(2);
        let endpoints: Vec<_> = (0..random.range(1, 4)).map(|_| (random.below(workspaces), random.lanes())).collect();
        let slots = random.roles();
        let mut actions = Vec::new();
        for _ in 0..random.range(3, 14) {
            actions.push((random.time_ms(), random.publish(workspaces)));
        }
        for endpoint in 0..endpoints.len() {
            for _ in 0..random.below(4) {
                actions.push((random.time_ms(), Action::SetBehaviour { endpoint, behaviour: random.behaviour() }));
            }
            if random.chance(3) {
                actions.push((0, Action::SetBehaviour { endpoint, behaviour: random.bad_behaviour() }));
            }
        }
        // Some scenarios have no changes through the API, some have no faults. Their failures are easier to understand.
        if !random.chance(5) {
            for _ in 0..random.below(7) {
                actions.push((random.time_ms(), random.api_change(workspaces, endpoints.len())));
            }
        }
        if !random.chance(5) {
            for _ in 0..random.below(7) {
                // Many bugs need a fault shortly after another action.
                let near_ms = actions.choose(&mut random.0).map_or(0, |(at_ms, _)| *at_ms) + random.below(6_000) as u64;
                let at_ms = if random.chance(2) { near_ms } else { random.time_ms() };
                actions.push((at_ms, random.fault(slots.len())));
            }
        }
        // These were added later. They have their own generator, so the scenarios without them stayed the same.
        let mut later = Generator(StdRng::seed_from_u64(!seed));
        later.add_rare_actions(workspaces, endpoints.len(), &mut actions);
        later.add_subscription_changes(endpoints.len(), &mut actions);
        later.add_bursts(workspaces, &mut actions);
        let mut health = Generator(StdRng::seed_from_u64(seed | 1 << 63));
        health.add_outage(&endpoints, &mut actions);
        health.add_gentle_start(&endpoints, &mut actions);
        health.add_rates(workspaces, endpoints.len(), &mut actions);
        let recovery_s = health.add_recovery(endpoints.len(), &mut actions);
        Generator(StdRng::seed_from_u64(seed | 1 << 62)).add_conditions(endpoints.len(), &mut actions);
        Generator(StdRng::seed_from_u64(seed | 1 << 61)).add_skips(endpoints.len(), &mut actions);
        Generator(StdRng::seed_from_u64(seed | 1 << 58)).add_unverified(workspaces, &mut actions);
        Generator(StdRng::seed_from_u64(seed | 1 << 56)).add_impatient_owners(&mut actions);
        // Where endpoints can recover, more of them are disabled.
        let quota_limit_max = if recovery_s.is_empty() { 12 } else { 3 };
        actions.sort_by_key(|(at_ms, _)| *at_ms);
        // The fields are drawn in this order. Another order would give other scenarios.
        let mut scenario = Self {
            profile,
            seed,
            partitions: random.pick(&[1, 1, 2, 3]),
            is_cluster: later.chance(2),
            slots,
            jitter: random.chance(2),
            quota_limit: random.range(2, 12).min(quota_limit_max) as u32,
            quota_window_s: random.pick(&[60, 120, 240, 1800]),
            quota_per_endpoint: random.chance(4),
            recovery_s,
            gentle_enable: health.chance(2),
            holds: false,
            backlog_events: if random.chance(6) { random.range(2, 6) as u64 } else { 100_000 },
            backlog_bytes: 64 << 20,
            backlog_age_s: if random.chance(8) { random.range(30, 150) as u64 } else { 72 * 3_600 },
            log_age_s: None,
            memory_max: None,
            endpoints,
            actions,
            leave_disabled: random.chance(6),
            leave_without_plan: random.chance(10),
            small_workspace: None,
        };
        let mut bytes = Generator(StdRng::seed_from_u64(seed | 1 << 59));
        if bytes.chance(6) {
            // An event has up to 64 bytes.
            scenario.backlog_bytes = bytes.range(64, 400) as u64;
        }
        // The archive is compared with the logs, so these must be whole.
        if profile != Profile::Archive {
            Generator(StdRng::seed_from_u64(seed | 1 << 57)).add_memory_limit(&mut scenario);
        }
        if has_stories {
            Generator(StdRng::seed_from_u64(seed | 1 << 55)).add_exhaustion(&mut scenario);
        }
        if profile == Profile::Chat {
            Generator(StdRng::seed_from_u64(seed | 1 << 47)).add_chat(&mut scenario);
        }
        if profile == Profile::Timeouts {
            Generator(StdRng::seed_from_u64(seed | 1 << 52)).add_timeouts(&mut scenario);
        }
        if profile == Profile::Moves {
            Generator(StdRng::seed_from_u64(seed | 1 << 44)).add_moves(&mut scenario);
        }
        if profile.has_batches(seed) {
            Generator(StdRng::seed_from_u64(seed | 1 << 53)).add_batches(&mut scenario);
        }
        Generator(StdRng::seed_from_u64(seed | 1 << 60)).add_erasures(&mut scenario);
        if has_stories {
            Generator(StdRng::seed_from_u64(seed | 1 << 54)).add_handover(&mut scenario);
        }
        scenario
    }

    /// The time at which the last action is over.
    pub fn length(&self) -> Duration {
        let ends = self.actions.iter().map(|(at_ms, action)| at_ms + action.duration_ms());
        Duration::from_millis(ends.max().unwrap_or(0))
    }

    /// The number of workspaces. There are at least two, even if one has no endpoint.
    pub fn workspaces(&self) -> usize {
        self.endpoints.iter().map(|(workspace, _)| workspace + 1).fold(2, usize::max)
    }

    /// Whether endpoints have timeouts of their own.
    pub fn has_timeouts(&self) -> bool {
        self.actions.iter().any(|(_, action)| matches!(action, Action::ChangeTimeout { .. }))
    }

    /// Whether the backlog limits are low enough to be reached.
    pub fn has_backlog_limits(&self) -> bool {
        let has_low_limit = self.backlog_events < 1_000 || self.backlog_bytes < 1_000 || self.backlog_age_s < 3_600;
        let steps_clock = self.actions.iter().any(|(_, action)| matches!(action, Action::StepStoreClock { .. }));
        has_low_limit || self.memory_max.is_some() || steps_clock
    }

    /// The trace does not show which erased events are discarded or dropped by limits, so scenarios with these have none.
    fn allows_erasures(&self) -> bool {
        let discards = |(_, action): &(u64, Action)| matches!(action, Action::Enable { discard: true, .. });
        !self.has_backlog_limits() && !self.actions.iter().any(discards)
    }

    /// Formats the scenario for reading, one action per line.
    pub fn format(&self) -> String {
        let mut text = format!("{:?}\n", Self { actions: Vec::new(), ..self.clone() });
        for (at_ms, action) in &self.actions {
            text += &format!("  {:4}.{:03} {action:?}\n", at_ms / 1000, at_ms % 1000);
        }
        text
    }
}

impl Action {
    fn duration_ms(&self) -> u64 {
        match self {
            Self::Pause { for_ms, .. } | Self::StoreOutage { for_ms } | Self::Cut { for_ms, .. } => *for_ms,
            Self::StepStoreClock { for_ms, .. } => for_ms.unwrap_or(0),
            _ => 0,
        }
    }

    /// The slot that a fault affects.
    pub fn slot(&self) -> Option<usize> {
        match self {
            Self::Crash { slot, .. }
            | Self::Stop { slot }
            | Self::Pause { slot, .. }
            | Self::LoseReplies { slot, .. }
            | Self::Disconnect { slot }
            | Self::Cut { ways: Ways::FromSlot(slot), .. }
            | Self::SkewClock { slot, .. } => Some(*slot),
            _ => None,
        }
    }
}

/// The number of an endpoint with the most lanes, and its workspace.
fn with_most_lanes(endpoints: &[(usize, u16)]) -> (usize, usize) {
    let most = endpoints.iter().enumerate().max_by_key(|(_, (_, lanes))| *lanes);
    most.map(|(endpoint, (workspace, _))| (endpoint, *workspace)).expect("there is at least one endpoint")
}

/// Draws the parts of a scenario. Any change here changes the scenarios of all seeds.
struct Generator(StdRng);

impl Generator {
    fn below(&mut self, bound: usize) -> usize {
        self.0.random_range(0..bound)
    }

    fn range(&mut self, from: usize, to: usize) -> usize {
        self.0.random_range(from..=to)
    }

    /// Returns true once in `of` cases.
    fn chance(&mut self, of: u32) -> bool {
        self.0.random_range(0..of) == 0
    }

    fn pick<T: Copy>(&mut self, from: &[T]) -> T {
        *from.choose(&mut self.0).unwrap()
    }

    /// The time of an action. Most are early, which leaves time for their consequences.
    fn time_ms(&mut self) -> u64 {
        let bound_ms = self.pick(&[LENGTH_MS / 8, LENGTH_MS / 2, LENGTH_MS]);
        self.0.random_range(0..bound_ms)
    }

    fn duration_ms(&mut self) -> u64 {
        let bound_ms = self.pick(&[50, 1_000, 6_000, 25_000, 60_000]);
        self.0.random_range(0..bound_ms)
    }

    fn lanes(&mut self) -> u16 {
        self.pick(&[1, 1, 1, 2, 4])
    }

    /// At least one router and one deliverer.
    fn roles(&mut self) -> Vec<Role> {
        let split = [Role::Router, Role::Deliverer, Role::Deliverer, Role::Router];
        match self.below(5) {
            0 => vec![Role::All],
            1 => vec![Role::All, Role::All],
            2 => vec![Role::All, Role::All, Role::All],
            3 => vec![Role::Router, Role::Deliverer],
            _ => split[self.below(2)..].iter().take(SLOTS_MAX).copied().collect(),
        }
    }

    fn publish(&mut self, workspaces: usize) -> Action {
        if self.chance(8) {
            return Action::PublishDuplicate { back: self.below(6) };
        }
        let workspace = self.below(workspaces);
        let count = self.pick(&[1, 1, 2, 3, 6]);
        let contacts = (0..count).map(|_| (!self.chance(8)).then(|| self.below(3) as u64)).collect();
        Action::Publish { workspace, contacts }
    }

    /// Owners who do not wait for the end of a pause that their receiver has asked for.
    fn add_impatient_owners(&mut self, actions: &mut Vec<(u64, Action)>) {
        for (start_ms, action) in actions.clone() {
            let Action::SetBehaviour { endpoint, behaviour: Behaviour::Unavailable(_) } = action else { continue };
            let action = match self.below(4) {
                0 => Action::Retry { endpoint },
                1 => Action::ChangeUrl { endpoint },
                _ => continue,
            };
            actions.push(((start_ms + 8_000 + self.below(30_000) as u64).min(LENGTH_MS - 1), action));
        }
    }

    fn add_skips(&mut self, endpoints: usize, actions: &mut Vec<(u64, Action)>) {
        if self.chance(3) {
            for _ in 0..self.range(1, 5) {
                actions.push((self.time_ms(), Action::Skip { endpoint: self.below(endpoints) }));
            }
        }
    }

    /// A new endpoint whose URL is not verified when events arrive. It is enabled at the end.
    fn add_unverified(&mut self, workspaces: usize, actions: &mut Vec<(u64, Action)>) {
        if self.chance(6) {
            let (workspace, lanes, at_ms) = (self.below(workspaces), self.lanes(), self.time_ms());
            actions.push((at_ms, Action::CreateEndpoint { workspace, lanes, unverified: true }));
            actions.push((at_ms + self.duration_ms(), self.publish(workspaces)));
        }
    }

    /// A store that has room for the history of a few deliveries. Many events arrive, and in most scenarios an endpoint is
    /// disabled before they do.
    fn add_memory_limit(&mut self, scenario: &mut Scenario) {
        if !self.chance(16) {
            return;
        }
        scenario.memory_max = Some(2_000 * scenario.endpoints.len() as u64 + self.range(4_000, 8_000) as u64);
        let (endpoint, start_ms) = (self.below(scenario.endpoints.len()), self.time_ms());
        if !self.chance(4) {
            scenario.actions.push((start_ms, Action::Disable { endpoint }));
        }
        for _ in 0..self.range(3, 8) {
            let (workspace, _) =
                if self.chance(2) { scenario.endpoints[endpoint] } else { self.pick(&scenario.endpoints) };
            let contacts = (0..self.range(4, 12)).map(|_| Some(self.below(3) as u64)).collect();
            scenario.actions.push((start_ms + self.below(20_000) as u64, Action::Publish { workspace, contacts }));
        }
        scenario.actions.sort_by_key(|(at_ms, _)| *at_ms);
    }

    /// A receiver that fails until events are dropped or held, once or twice, and an owner who then wants all of them,
    /// or who waits for the automatic recovery.
    fn add_exhaustion(&mut self, scenario: &mut Scenario) {
        if !self.chance(4) {
            return;
        }
        scenario.holds = self.chance(3);
        scenario.quota_limit = self.pick(&[3, 7, 11, 30, 30]);
        if self.chance(4) {
            scenario.backlog_age_s = self.range(10, 60) as u64;
        }
        let endpoint = self.below(scenario.endpoints.len());
        let (workspace, _) = scenario.endpoints[endpoint];
        let mut story = Vec::new();
        for _ in 0..self.range(1, 2) {
            story.push(Action::SetBehaviour { endpoint, behaviour: Behaviour::Healthy });
            story.push(Action::Retry { endpoint });
            story.push(Action::SetBehaviour { endpoint, behaviour: Behaviour::Status(500) });
            let contacts = (0..self.range(3, 9)).map(|_| Some(self.below(3) as u64)).collect();
            story.push(Action::Publish { workspace, contacts });
            for _ in 0..self.range(3, 12) {
                story.push(match self.below(16) {
                    0 => Action::Skip { endpoint },
                    1 => Action::ChangeLanes { endpoint, lanes: self.lanes() },
                    2 => self.publish(workspace + 1),
                    _ => Action::Retry { endpoint },
                });
            }
        }
        if scenario.holds && self.chance(2) {
            // Nobody enables the endpoint.
            (scenario.recovery_s, scenario.leave_disabled, scenario.quota_limit) = (vec![20, 60], true, 30);
            story.insert(0, Action::ChangeRecovery { endpoint, recover: true });
            story.push(Action::SetBehaviour { endpoint, behaviour: Behaviour::Healthy });
        } else {
            story.push(Action::Disable { endpoint });
            story.push(Action::SetBehaviour { endpoint, behaviour: Behaviour::Slow(self.pick(&[5, 2_000, 4_500])) });
            for steps_max in [self.range(1, 2), usize::MAX, usize::MAX] {
                story.push(Action::Restore { endpoint, events_per_step: self.range(1, 3), steps_max });
            }
        }
        let mut at_ms = self.time_ms() / 2;
        for action in story {
            let pause_ms = self.pick(&[600, 600, 600, 3_000, 12_000]);
            at_ms += 100 + self.below(pause_ms) as u64;
            scenario.actions.push((at_ms.min(LENGTH_MS - 1), action));
        }
        scenario.actions.sort_by_key(|(at_ms, _)| *at_ms);
    }

    /// Erasures, most of them soon after events of the contact were published.
    fn add_erasures(&mut self, scenario: &mut Scenario) {
        if !scenario.allows_erasures() || !self.chance(3) {
            return;
        }
        for _ in 0..self.range(1, 3) {
            let published = scenario.actions.iter().filter(|(_, action)| matches!(action, Action::Publish { .. }));
            let published: Vec<u64> = published.map(|(at_ms, _)| *at_ms).collect();
            let at_ms = published.choose(&mut self.0).copied().unwrap_or(0) + self.duration_ms();
            let (endpoint, contact) = (self.below(scenario.endpoints.len()), self.below(3) as u64);
            scenario.actions.push((at_ms, Action::EraseContact { endpoint, contact }));
        }
        scenario.actions.sort_by_key(|(at_ms, _)| *at_ms);
    }

    /// Events that collect for a disabled endpoint, which is then taken over from another sender.
    fn add_handover(&mut self, scenario: &mut Scenario) {
        let erases = |(_, action): &(u64, Action)| matches!(action, Action::EraseContact { .. });
        if scenario.actions.iter().any(erases) || !self.chance(8) {
            return;
        }
        let endpoint = self.below(scenario.endpoints.len());
        let (workspace, _) = scenario.endpoints[endpoint];
        let contacts = (0..self.range(3, 9)).map(|_| Some(self.below(3) as u64)).collect();
        let mut story = vec![Action::Disable { endpoint }, Action::Publish { workspace, contacts }];
        for steps_max in [1, usize::MAX, usize::MAX] {
            story.push(Action::HandOver {
                endpoint,
                choice: self.below(9),
                events_per_step: self.range(1, 3),
                steps_max,
            });
        }
        let mut at_ms = self.time_ms();
        for action in story {
            at_ms += 100 + self.below(4_000) as u64;
            scenario.actions.push((at_ms.min(LENGTH_MS - 1), action));
        }
        scenario.actions.sort_by_key(|(at_ms, _)| *at_ms);
    }

    /// Poison messages, resends, and a workspace that is deleted and created again.
    fn add_rare_actions(&mut self, workspaces: usize, endpoints: usize, actions: &mut Vec<(u64, Action)>) {
        if self.chance(4) {
            for _ in 0..self.range(1, 3) {
                let kinds = [
                    Poison::NotJson,
                    Poison::NotAnObject,
                    Poison::MissingWorkspace,
                    Poison::UnknownType,
                    Poison::TypeMismatch,
                ];
                let at_ms = self.time_ms();
                let workspace = self.below(workspaces);
                actions.push((at_ms, Action::PublishPoison { workspace, poison: self.pick(&kinds) }));
            }
        }
        if self.chance(4) {
            for _ in 0..self.range(1, 4) {
                let at_ms = self.time_ms();
                actions.push((at_ms, Action::Resend { endpoint: self.below(endpoints), back: self.below(3) }));
            }
        }
        if self.chance(8) {
            let (workspace, at_ms) = (self.below(workspaces), self.time_ms());
            actions.push((at_ms, Action::DeleteWorkspace { workspace }));
            let again_ms = at_ms + self.duration_ms();
            actions.push((again_ms, Action::ChangePlan { workspace, entitled: true }));
            let create = Action::CreateEndpoint { workspace, lanes: self.lanes(), unverified: false };
            actions.push((again_ms + self.duration_ms(), create));
            actions.push((again_ms + self.duration_ms(), self.publish(workspaces)));
        }
    }

    /// Changes of subscriptions, most of which are followed by another one soon.
    fn add_subscription_changes(&mut self, endpoints: usize, actions: &mut Vec<(u64, Action)>) {
        if self.chance(3) {
            for _ in 0..self.range(1, 3) {
                let (endpoint, mut at_ms) = (self.below(endpoints), self.time_ms());
                for _ in 0..self.range(1, 3) {
                    let events = self.pick(&SUBSCRIPTIONS);
                    actions.push((at_ms, Action::ChangeSubscription { endpoint, events }));
                    at_ms += self.duration_ms();
                }
            }
        }
    }

    /// Changes of conditions, most of which are removed again.
    fn add_conditions(&mut self, endpoints: usize, actions: &mut Vec<(u64, Action)>) {
        if self.chance(4) {
            let (endpoint, at_ms) = (self.below(endpoints), if self.chance(2) { 0 } else { self.time_ms() });
            actions.push((at_ms, Action::ChangeCondition { endpoint, contact: Some(self.below(3) as u64) }));
            if !self.chance(3) {
                let contact = if self.chance(2) { Some(self.below(3) as u64) } else { None };
                actions.push((at_ms + self.duration_ms(), Action::ChangeCondition { endpoint, contact }));
            }
        }
    }

    /// Events of all workspaces at the same time, so calls of the store span partitions.
    fn add_bursts(&mut self, workspaces: usize, actions: &mut Vec<(u64, Action)>) {
        if workspaces > 1 && self.chance(2) {
            for _ in 0..self.range(1, 4) {
                let at_ms = self.time_ms();
                for workspace in 0..workspaces {
                    let contacts = (0..self.range(1, 3)).map(|_| Some(self.below(3) as u64)).collect();
                    actions.push((at_ms, Action::Publish { workspace, contacts }));
                }
            }
        }
    }

    /// An outage of an endpoint with the most lanes, while events arrive for several contacts.
    fn add_outage(&mut self, endpoints: &[(usize, u16)], actions: &mut Vec<(u64, Action)>) {
        if !self.chance(3) {
            return;
        }
        let (endpoint, workspace) = with_most_lanes(endpoints);
        let behaviour = match self.below(8) {
            0 => Behaviour::RefusesConnections,
            1 => Behaviour::Hangs,
            2 => Behaviour::Status(410),
            3 | 4 => Behaviour::Status(self.pick(&[408, 425, 429, 502, 503, 504])),
            _ => Behaviour::Unavailable(self.pick(&[5, 45, 80, 1_000])),
        };
        let start_ms = self.time_ms();
        actions.push((start_ms, Action::SetBehaviour { endpoint, behaviour }));
        for _ in 0..self.range(1, 2) {
            let at_ms = start_ms + self.below(8_000) as u64;
            actions.push((at_ms, Action::Publish { workspace, contacts: (0..3).map(Some).collect() }));
        }
        // The longest lasts until events are dropped.
        let end_ms = start_ms + self.pick(&[2_000, 20_000, 60_000, 200_000]);
        if end_ms < LENGTH_MS {
            actions.push((end_ms, Action::SetBehaviour { endpoint, behaviour: Behaviour::Healthy }));
        }
    }

    /// An endpoint that is enabled with a backlog while its receiver is slow.
    fn add_gentle_start(&mut self, endpoints: &[(usize, u16)], actions: &mut Vec<(u64, Action)>) {
        if !self.chance(8) {
            return;
        }
        let (endpoint, workspace) = with_most_lanes(endpoints);
        let (at_ms, slow_ms) = (self.time_ms(), self.0.random_range(1_000..4_900));
        actions.push((at_ms, Action::Disable { endpoint }));
        actions.push((at_ms, Action::SetBehaviour { endpoint, behaviour: Behaviour::Slow(slow_ms) }));
        actions.push((at_ms, Action::Publish { workspace, contacts: (0..3).chain(0..3).map(Some).collect() }));
        let enabled_ms = at_ms + self.range(1_000, 30_000) as u64;
        actions.push((enabled_ms, Action::Enable { endpoint, discard: false }));
    }

    /// Rates of some endpoints. They are high enough for all events to be sent before the simulation ends.
    fn add_rates(&mut self, workspaces: usize, endpoints: usize, actions: &mut Vec<(u64, Action)>) {
        if self.chance(4) {
            let endpoint = self.below(endpoints);
            let at_ms = if self.chance(2) { 0 } else { self.time_ms() };
            actions.push((at_ms, Action::ChangeRate { endpoint, rate: Some(self.rate()) }));
            if self.chance(2) {
                let rate = if self.chance(2) { Some(self.rate()) } else { None };
                actions.push((at_ms + self.duration_ms(), Action::ChangeRate { endpoint, rate }));
            }
        }
        if self.chance(12) {
            let (workspace, at_ms) = (self.below(workspaces), self.time_ms());
            actions.push((at_ms, Action::ChangeDefaultRate { workspace, rate: Some(self.rate()) }));
        }
    }

    fn rate(&mut self) -> Rate {
        let (events, per_seconds) = self.pick(&[(1, 1), (2, 1), (6, 3), (5, 1)]);
        Rate { events, per_seconds, burst: self.pick(&[1, 1, 3]) }
    }

    /// Lets some endpoints recover automatically. Returns the waits.
    fn add_recovery(&mut self, endpoints: usize, actions: &mut Vec<(u64, Action)>) -> Vec<u64> {
        if !self.chance(3) {
            return Vec::new();
        }
        for endpoint in 0..endpoints {
            if !self.chance(3) {
                actions.push((0, Action::ChangeRecovery { endpoint, recover: true }));
            }
            if self.chance(8) {
                let recover = self.chance(2);
                actions.push((self.time_ms(), Action::ChangeRecovery { endpoint, recover }));
            }
        }
        if self.chance(2) { vec![10] } else { vec![5, 15, 40] }
    }

    fn behaviour(&mut self) -> Behaviour {
        if self.chance(4) { Behaviour::Healthy } else { self.bad_behaviour() }
    }

    fn bad_behaviour(&mut self) -> Behaviour {
        match self.below(9) {
            0 => Behaviour::Slow(self.0.random_range(40..4_900)),
            1 | 2 => Behaviour::Hangs,
            3 => Behaviour::TooLate,
            4 => Behaviour::RefusesConnections,
            5 | 6 => Behaviour::Flaps(self.0.random_range(3_000..70_000)),
            7 => Behaviour::Status(self.pick(&[201, 204, 301, 404, 500])),
            _ => Behaviour::Status(500),
        }
    }

    fn api_change(&mut self, workspaces: usize, endpoints: usize) -> Action {
        let endpoint = self.below(endpoints);
        match self.below(20) {
            0..3 => Action::ChangeUrl { endpoint },
            3..7 => Action::ChangeLanes { endpoint, lanes: self.pick(&[1, 2, 4]) },
            7..10 => Action::Disable { endpoint },
            10..14 => Action::Enable { endpoint, discard: self.chance(4) },
            14 => Action::DeleteEndpoint { endpoint },
            15 => Action::CreateEndpoint { workspace: self.below(workspaces), lanes: self.lanes(), unverified: false },
            16 => Action::Recover { endpoint },
            17 => Action::ChangePlan { workspace: self.below(workspaces), entitled: false },
            _ => Action::ChangePlan { workspace: self.below(workspaces), entitled: true },
        }
    }

    fn fault(&mut self, slots: usize) -> Action {
        let slot = self.below(slots);
        match self.below(18) {
            16 | 17 => Action::Stop { slot },
            0..4 => {
                let steps = self.steps();
                Action::Crash { slot, steps, down_ms: self.duration_ms() }
            }
            4..8 => {
                let steps = self.steps();
                // Most pauses last about as long as a lease, which is 15 s.
                let for_ms = if self.chance(3) { self.duration_ms() } else { self.0.random_range(9_000..35_000) };
                Action::Pause { slot, steps, for_ms }
            }
            8..12 => {
                let count = self.pick(&[1, 1, 2, 5]);
                Action::LoseReplies { slot, replies: (0..count).map(|_| self.lost_reply()).collect() }
            }
            12 | 13 => {
                // Long enough for a lease to end before the outcome of its attempt is recorded.
                let for_ms =
                    if self.chance(2) { self.duration_ms().min(20_000) } else { self.0.random_range(8_000..20_000) };
                Action::StoreOutage { for_ms }
            }
            14 => Action::Disconnect { slot },
            _ => Action::SkewClock { slot, by_ms: self.0.random_range(-3_600_000..3_600_000) },
        }
    }

    fn steps(&mut self) -> u32 {
        self.pick(&[0, 1, 2, 3, 4, 5, 8, 13])
    }

    fn lost_reply(&mut self) -> LostReply {
        match self.below(4) {
            0 => LostReply::NotApplied,
            1 => LostReply::AppliedLate(self.0.random_range(1..900)),
            _ => LostReply::Applied,
        }
    }
}
