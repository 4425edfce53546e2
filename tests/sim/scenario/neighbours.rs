//! Histories of a small workspace beside difficult neighbours.
//!
//! The neighbours' trouble begins early and lasts to the end, so the small workspace cannot simply outwait it.

use rand::SeedableRng as _;
use rand::rngs::StdRng;
use recadero_core::ids::Partition;

use super::{Action, Generator, Profile, Scenario};
use crate::process::LostReply;
use crate::receivers::{Behaviour, Refusal};
use crate::store::Damage;
use crate::trace::{BatchLimits, Rate};
use crate::workload::workspace_id;

/// Trouble begins within this time, and the small workspace's stories within the second.
const TROUBLE_STARTS_MS: usize = 40_000;
const STORIES_START_MS: usize = 120_000;

/// When the trouble ends. By then, two retry cycles of a lane have passed.
const END_MS: u64 = 420_000;

/// The contact of an event that its receiver refuses. It has no other events.
const REFUSED_CONTACT: u64 = 999;

const HOUR_MS: i64 = 3_600_000;

/// An endpoint and its workspace.
#[derive(Clone, Copy)]
struct Customer {
    workspace: usize,
    endpoint: usize,
}

pub fn generate(profile: Profile, seed: u64) -> Scenario {
    let mut random = Generator(StdRng::seed_from_u64(seed));
    let workspaces = random.range(2, 4);
    let small = random.below(workspaces);
    let mut scenario = Scenario {
        profile,
        seed,
        partitions: random.pick(&[1, 2, 4]),
        is_cluster: random.chance(2),
        slots: random.roles(),
        jitter: random.chance(2),
        quota_limit: 30,
        quota_window_s: 1_800,
        quota_per_endpoint: random.chance(4),
        recovery_s: Vec::new(),
        gentle_enable: random.chance(2),
        holds: random.chance(4),
        backlog_events: if random.chance(6) { 40 } else { 100_000 },
        backlog_bytes: 64 << 20,
        backlog_age_s: 72 * 3_600,
        log_age_s: None,
        memory_max: None,
        endpoints: Vec::new(),
        actions: Vec::new(),
        leave_disabled: false,
        leave_without_plan: false,
        small_workspace: Some(small),
    };
    random.add_small_workspace(&mut scenario, small);
    if profile == Profile::Borrowing {
        random.add_borrowers(&mut scenario, workspaces, small);
    } else {
        random.add_neighbours(&mut scenario, workspaces, small);
    }
    match random.below(6) {
        0 | 1 => random.add_clock_step(&mut scenario),
        2 | 3 => random.add_process_faults(&mut scenario),
        _ => {}
    }
    scenario.actions.push((END_MS, Action::Publish { workspace: small, contacts: vec![None] }));
    scenario.actions.sort_by_key(|(at_ms, _)| *at_ms);
    scenario
}

impl Generator {
    fn add_neighbours(&mut self, scenario: &mut Scenario, workspaces: usize, small: usize) {
        let mut flooding = None;
        for workspace in (0..workspaces).filter(|workspace| *workspace != small) {
            if flooding.is_none() && self.chance(3) {
                flooding = Some(workspace);
                self.add_flood(scenario, workspace, 2_000);
            } else {
                self.add_difficult_receiver(scenario, workspace);
            }
        }
        self.add_damage(scenario, small, flooding);
    }

    /// All neighbours exceed the limit on events. One more workspace keeps to it, but has the largest backlog, and is disabled.
    /// In some histories, the backlogs cause memory pressure even within the limit.
    fn add_borrowers(&mut self, scenario: &mut Scenario, workspaces: usize, small: usize) {
        scenario.backlog_events = 20;
        for workspace in (0..workspaces).filter(|workspace| *workspace != small) {
            self.add_flood(scenario, workspace, 500);
        }
        let Customer { workspace, endpoint } = self.add_customer(scenario, workspaces, 1, false);
        scenario.actions.push((0, Action::Disable { endpoint }));
        let at_ms = self.range(1, STORIES_START_MS) as u64;
        scenario.actions.push((at_ms, Action::PublishMany { workspace, events: 18, contacts: 8, bytes: 4_000 }));
    }

    fn add_customer(&mut self, scenario: &mut Scenario, workspace: usize, lanes: u16, batches: bool) -> Customer {
        let endpoint = scenario.endpoints.len();
        scenario.endpoints.push((workspace, lanes));
        if batches {
            let limits = Some(BatchLimits { max_events: self.pick(&[8, 100]), max_bytes: 96 << 10 });
            scenario.actions.push((0, Action::ChangeBatches { endpoint, limits }));
        }
        Customer { workspace, endpoint }
    }

    /// A few events, some of which have to wait for a reason of the workspace's own.
    fn add_small_workspace(&mut self, scenario: &mut Scenario, workspace: usize) {
        let story = self.below(7);
        let lanes = if story == 0 { 8 } else { self.lanes() };
        let batches = self.chance(3);
        let Customer { endpoint, .. } = self.add_customer(scenario, workspace, lanes, batches);
        let start_ms = self.below(STORIES_START_MS) as u64;
        let end_ms = start_ms + self.range(20_000, 100_000) as u64;
        let behave = |behaviour| Action::SetBehaviour { endpoint, behaviour };
        let actions = &mut scenario.actions;
        match story {
            0 => {
                let behaviour = Behaviour::FailsContact { contact: REFUSED_CONTACT, refusal: self.refusal_of_event() };
                actions.push((0, behave(behaviour)));
                actions.push((start_ms, Action::Publish { workspace, contacts: vec![Some(REFUSED_CONTACT)] }));
            }
            1 => {
                let behaviour = self.pick(&[Behaviour::Status(503), Behaviour::Unavailable(45)]);
                actions.push((start_ms, behave(behaviour)));
                actions.push((end_ms.min(start_ms + 50_000), behave(Behaviour::Healthy)));
            }
            2 => {
                actions.push((start_ms, Action::Disable { endpoint }));
                actions.push((end_ms, Action::Enable { endpoint, discard: false }));
            }
            3 => {
                let choice = self.below(3);
                actions.push((start_ms, Action::Disable { endpoint }));
                actions.push((end_ms, Action::HandOver { endpoint, choice, events_per_step: 2, steps_max: 9 }));
                actions.push((end_ms, Action::Enable { endpoint, discard: false }));
            }
            4 | 5 => {
                actions.push((start_ms, Action::Disable { endpoint }));
                actions.push((end_ms, Action::Enable { endpoint, discard: true }));
                actions.push((end_ms + self.below(30_000) as u64, Action::Replay { endpoint }));
            }
            _ => {
                let rate = Some(Rate { events: 1, per_seconds: 1, burst: 1 });
                actions.push((0, Action::ChangeRate { endpoint, rate }));
            }
        }
        let events = self.range(3, 6);
        actions.push((start_ms + 2_000, Action::PublishMany { workspace, events, contacts: events, bytes: 0 }));
        for _ in 0..self.range(3, 6) {
            let contacts = vec![Some(self.below(8) as u64)];
            actions.push((self.below(2 * STORIES_START_MS) as u64, Action::Publish { workspace, contacts }));
        }
    }

    /// More events than the store has room for, to an endpoint that does not keep up.
    fn add_flood(&mut self, scenario: &mut Scenario, workspace: usize, bytes: usize) {
        scenario.memory_max = Some(self.range(120_000, 160_000) as u64);
        let lanes = self.lanes();
        let Customer { endpoint, .. } = self.add_customer(scenario, workspace, lanes, false);
        let action = match self.below(6) {
            0 => Action::Disable { endpoint },
            1 => Action::SetBehaviour { endpoint, behaviour: Behaviour::Status(503) },
            2 => Action::SetBehaviour { endpoint, behaviour: Behaviour::Slow(4_500) },
            _ => Action::ChangeRate { endpoint, rate: Some(Rate { events: 1, per_seconds: 10, burst: 1 }) },
        };
        scenario.actions.push((0, action));
        let mut at_ms = self.below(TROUBLE_STARTS_MS) as u64;
        for _ in 0..self.range(3, 5) {
            let events = self.range(20, 40);
            scenario.actions.push((at_ms, Action::PublishMany { workspace, events, contacts: 8, bytes }));
            at_ms += self.below(40_000) as u64;
        }
    }

    /// A receiver that fails some requests or all of them, and bursts of events for it.
    fn add_difficult_receiver(&mut self, scenario: &mut Scenario, workspace: usize) {
        let (behaviour, needs_batches) = match self.below(8) {
            0 | 1 => (Behaviour::FailsAbove { bytes: self.range(300, 900), refusal: self.refusal_of_size() }, true),
            2 | 3 => (Behaviour::FailsContact { contact: REFUSED_CONTACT, refusal: self.refusal_of_event() }, true),
            4 | 5 => (Behaviour::Status(self.pick(&[500, 500, 503])), false),
            6 => (Behaviour::FailsHalf(self.pick(&[500, 503])), false),
            _ => (self.pick(&[Behaviour::Slow(4_500), Behaviour::Hangs, Behaviour::Resets]), false),
        };
        let lanes = if needs_batches { self.pick(&[1, 1, 4]) } else { self.pick(&[1, 8, 8, 16]) };
        let batches = needs_batches || self.chance(2);
        let customer = self.add_customer(scenario, workspace, lanes, batches);
        let start_ms = self.below(TROUBLE_STARTS_MS) as u64;
        scenario.actions.push((start_ms, Action::SetBehaviour { endpoint: customer.endpoint, behaviour }));
        self.add_burst(scenario, customer, start_ms);
        if self.chance(2) {
            let at_ms = start_ms + self.below(STORIES_START_MS) as u64;
            self.add_burst(scenario, customer, at_ms);
        }
    }

    /// Events that wait together, so that they can share batches. One of them is of [`REFUSED_CONTACT`].
    fn add_burst(&mut self, scenario: &mut Scenario, Customer { workspace, endpoint }: Customer, at_ms: u64) {
        let mut contacts: Vec<_> = (0..self.range(12, 30)).map(|_| Some(self.below(32) as u64)).collect();
        let position = self.below(contacts.len());
        contacts[position] = Some(REFUSED_CONTACT);
        if self.chance(2) {
            scenario.actions.push((at_ms, Action::Disable { endpoint }));
            scenario.actions.push((at_ms + 3_000, Action::Enable { endpoint, discard: false }));
        }
        scenario.actions.push((at_ms, Action::Publish { workspace, contacts }));
    }

    fn refusal_of_size(&mut self) -> Refusal {
        self.pick(&[Refusal::Status(403), Refusal::Status(413), Refusal::Status(504), Refusal::Reset, Refusal::Hang])
    }

    fn refusal_of_event(&mut self) -> Refusal {
        match self.below(4) {
            0 => self.pick(&[Refusal::Hang, Refusal::Hang, Refusal::Reset]),
            1 => Refusal::Status(self.pick(&[408, 502, 503, 504])),
            _ => Refusal::Status(self.pick(&[302, 400, 401, 403, 404, 422, 500])),
        }
    }

    /// Damages a neighbour's replay, or a partition. The flooding workspace's is spared: nobody could free its memory.
    fn add_damage(&mut self, scenario: &mut Scenario, small: usize, flooding: Option<usize>) {
        let at_ms = self.below(TROUBLE_STARTS_MS) as u64;
        if self.chance(3) {
            let partition_of = |workspace| Partition::of(&workspace_id(workspace), scenario.partitions).0;
            let spared: Vec<u16> = flooding.into_iter().chain([small]).map(partition_of).collect();
            let others: Vec<u16> = (0..scenario.partitions).filter(|it| !spared.contains(it)).collect();
            if !others.is_empty() {
                scenario.actions.push((at_ms, Action::Damage(Damage::Partition(self.pick(&others)))));
            }
        }
        if self.chance(3) {
            // Endpoint 0 is the small workspace's.
            let endpoint = self.range(1, scenario.endpoints.len() - 1);
            scenario.actions.push((at_ms, Action::Damage(Damage::Replay { endpoint })));
            scenario.actions.push((at_ms, Action::Replay { endpoint }));
        }
    }

    /// The store's clock steps back for good, or is days ahead for up to a minute.
    fn add_clock_step(&mut self, scenario: &mut Scenario) {
        let at_ms = self.range(10_000, STORIES_START_MS) as u64;
        if self.chance(2) {
            let by_ms = -self.pick(&[HOUR_MS, 48 * HOUR_MS]);
            scenario.actions.push((at_ms, Action::StepStoreClock { by_ms, for_ms: None }));
        } else {
            let for_ms = Some(self.range(5_000, 60_000) as u64);
            scenario.actions.push((at_ms, Action::StepStoreClock { by_ms: 96 * HOUR_MS, for_ms }));
        }
    }

    /// No process is paused, so every failed attempt is the receiver's doing.
    fn add_process_faults(&mut self, scenario: &mut Scenario) {
        for _ in 0..self.range(1, 3) {
            let slot = self.below(scenario.slots.len());
            let action = match self.below(4) {
                0 => Action::Crash { slot, steps: self.steps(), down_ms: self.below(5_000) as u64 },
                1 => Action::Stop { slot },
                2 => Action::LoseReplies { slot, replies: vec![LostReply::Applied, self.lost_reply()] },
                _ => Action::StoreOutage { for_ms: self.below(10_000) as u64 },
            };
            scenario.actions.push((self.below(STORIES_START_MS) as u64, action));
        }
    }
}
