//! Generates the operations of routers, deliverers and users, including mistakes, repeats and delays.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt as _, SeedableRng as _};
use recadero_core::attempts::attempt::{ConnectTimes, FailureReason, Outcome};
use recadero_core::attempts::health::RECOVERY_TIME_MAX;
use recadero_core::attempts::remark::Remark;
use recadero_core::attempts::retry;
use recadero_core::credentials::signing::{Secrets, SignedBy};
use recadero_core::events::event::Event;
use recadero_core::ids::{ContactHash, EndpointId, EventId, EventType, LaneId, Partition, WorkspaceId};
use recadero_core::memory_pressure::history::HistoryKind;
use recadero_core::reporting::delay_warnings::Finding;
use recadero_core::reporting::notice::Channel;
use recadero_core::routing::conditions::Conditions;
use recadero_core::routing::route::Routing;
use recadero_core::settings::body_format::BodyFormat;
use recadero_core::settings::pace::Rate;
use recadero_core::settings::policy::{OnExhausted, Policy};
use recadero_core::settings::subscription::SkipReason;
use recadero_core::store::append::{Append, Part, PreLease, ReservedPermits};
use recadero_core::store::lease::{ClaimRequest, Commit, LEASE_MARGIN, Lease, Pool, Postponement, Token};
use recadero_core::store::notice_urls::NoticeUrl;
use recadero_core::store::outbox::NoticeResult;
use recadero_core::store::records::{
    AttemptRow, Config, LANE_GENERATIONS_MAX, ResendFrom, Retention, Unblock, Workspace,
};
use recadero_core::store::restore::RestoreRequest;
use recadero_core::store::seek::Seek;

use super::apply::{Observed, Op};
use super::batches::{self, Batches};
use super::incidents;
use super::profile::Profile;
use crate::fixtures::client_certificate;
use crate::fixtures::notice_address;
use crate::store::backends::{ALL_PARTITIONS, PARTITIONS};

/// What is added to a commit's `seq` to make it wrong. No lane reaches that event during a run. Otherwise a repeat of
/// the commit could finish a later event with the `body_bytes` of an earlier one, which no worker does.
const WRONG_SEQ_OFFSET: u64 = 1_000_000;

/// The number of leases, commits, lanes and notices that later operations can use.
const REMEMBERED: usize = 12;

/// Commits are not repeated after this time. A lane remembers its last commit for at least the duration of a lease.
const REPEATED_WITHIN_MS: u64 = 15_000;

/// When the owner of a new client certificate is warned of its expiry.
const CERTIFICATE_WARNED_AFTER_MS: u64 = 60_000;

/// The steps of the clock, in seconds.
const CLOCK_STEPS: [i64; 8] = [-345_600, -7_200, -3_600, -600, -90, -2, 90, 345_600];

/// The number of endpoints per workspace, including deleted ones.
const ENDPOINTS: usize = 6;

pub struct Generator {
    random: StdRng,
    policy: Policy,
    workspaces: Vec<WorkspaceId>,
    routings: BTreeMap<WorkspaceId, Vec<Routing>>,
    endpoints: BTreeMap<WorkspaceId, Vec<EndpointId>>,
    configs: BTreeMap<EndpointId, Config>,
    leases: Vec<Lease>,
    commits: Vec<(u64, Commit)>,
    due: Vec<LaneId>,
    notices: Vec<(String, Channel)>,
    /// Events that were leased. They are delivered or dropped later, and can then be resent.
    leased_events: Vec<(WorkspaceId, EndpointId, EventId)>,
    planned: Vec<Op>,
    profile: Profile,
    /// An endpoint whose number of lanes changes repeatedly, and how many changes remain.
    changing_lanes: Option<(WorkspaceId, EndpointId, usize)>,
    /// A lane of a chat channel that mostly answers 429, and how many attempts remain.
    busy_lane: Option<(LaneId, u32)>,
    last_number: u64,
    /// The time of the last operation.
    now_ms: u64,
    /// Whether owners often retry failed events at once. Only some seeds do, because it shortens the waits of lanes.
    retries_early: bool,
    /// Whether endpoints are taken over from another sender. Only some seeds do, because it empties their lanes.
    hands_over: bool,
    /// Only some profiles have batches, because they make single events rare.
    batches: Option<Batches>,
}

impl Generator {
    pub fn new(profile: Profile, seed: u64, policy: Policy) -> Self {
        // Two workspaces are in one partition, one is in another.
        let names = || (0..).map(|n| WorkspaceId::trusted(format!("w{n}")));
        let of = |partition: u16| names().filter(move |it| Partition::of(it, PARTITIONS) == Partition(partition));
        let workspaces = of(0).take(2).chain(of(1).take(1)).collect();
        let planned = if profile == Profile::Plain { too_many_endpoints(policy.limits.endpoints) } else { Vec::new() };
        Self {
            random: StdRng::seed_from_u64(seed),
            policy,
            workspaces,
            routings: BTreeMap::new(),
            endpoints: BTreeMap::new(),
            configs: BTreeMap::new(),
            leases: Vec::new(),
            commits: Vec::new(),
            due: Vec::new(),
            notices: Vec::new(),
            leased_events: Vec::new(),
            planned,
            profile,
            changing_lanes: None,
            busy_lane: None,
            last_number: 0,
            now_ms: 0,
            retries_early: seed % 5 == 4,
            hands_over: seed % 10 == 2,
            batches: profile.has_batches().then(Batches::default),
        }
    }

    pub fn workspaces(&self) -> &[WorkspaceId] {
        &self.workspaces
    }

    /// Events that may be current, kept or dropped.
    pub fn leased_events(&self) -> &[(WorkspaceId, EndpointId, EventId)] {
        &self.leased_events
    }

    /// Records the result of an operation.
    pub fn observe(&mut self, observed: Observed) {
        if let Some(batches) = &mut self.batches {
            batches.observe(&observed);
            observed.leases.iter().for_each(|lease| self.plan_batch(lease));
        }
        let event = |lease: &Lease| (lease.lane.workspace.clone(), lease.lane.endpoint.clone(), lease.event.id.clone());
        remember(&mut self.leased_events, observed.leases.iter().map(event));
        remember(&mut self.leased_events, observed.dropped);
        // A worker that claims a lane again uses the newer reply.
        self.leases.retain(|lease| observed.leases.iter().all(|newer| newer.token != lease.token));
        remember(&mut self.leases, observed.leases);
        remember(&mut self.due, observed.due);
        remember(&mut self.notices, observed.notices);
        // A pre-lease is used, or claimed again with its token, or ignored until it ends.
        for lease in observed.pre_leases {
            let config = self.configs.get(&lease.lane.endpoint).cloned().map(Arc::new);
            match config {
                Some(config) if config.version == lease.config_version && self.chance(2) => {
                    remember(&mut self.leases, [lease.lease(config)]);
                }
                config if !self.chance(3) => {
                    let PreLease { lane, token, .. } = lease;
                    self.planned.push(Op::Claim(vec![ClaimRequest::new(lane, token, config)]));
                }
                _ => {}
            }
        }
        for (workspace, routing) in observed.routings {
            remember(self.routings.entry(workspace).or_default(), [routing]);
        }
        if let Some(candidate) = observed.eviction_candidates.choose(&mut self.random) {
            let most = self.random.random_range(0..2) * candidate.bytes;
            let bytes = self.random.random_range(0..200) + most;
            self.planned.push(match bytes % 4 {
                0 => Op::WarnBehind(candidate.clone()),
                1 => Op::Evict(candidate.clone(), bytes),
                _ => Op::EvictBehind(candidate.clone(), bytes),
            });
        }
        // This draws no random numbers, which would change the operations of all seeds.
        if !observed.with_history.is_empty() && self.last_number.is_multiple_of(3) {
            let turn = usize::try_from(self.last_number / 3).unwrap();
            let kind = if turn % 3 == 0 { HistoryKind::Failures } else { HistoryKind::Deliveries };
            let endpoint = &observed.with_history[turn % observed.with_history.len()];
            if self.profile == Profile::Borrowing && turn % 3 == 1 {
                self.planned.push(Op::CutSummaries(endpoint.clone()));
            } else {
                self.planned.push(Op::CutHistory(endpoint.clone(), kind));
            }
        }
        // Some restorations are interrupted.
        if let Some(step) = observed.next_step
            && !self.chance(5)
        {
            self.planned.push(step);
        }
        match observed.endpoint {
            Some((_, id, Some(config))) => {
                self.configs.insert(id, config);
            }
            Some((_, id, None)) => {
                self.configs.remove(&id);
            }
            None => {}
        }
    }

    /// Plans that the followers of a lease are leased, sometimes twice, with other operations before and after that.
    fn plan_batch(&mut self, lease: &Lease) {
        let LaneId { workspace, endpoint, .. } = lease.lane.clone();
        for _ in 0..self.random.random_range(1..3) {
            match self.random.random_range(0..12) {
                0 => {
                    let contact = self.contact();
                    self.planned.push(Op::EraseContact(workspace.clone(), endpoint.clone(), contact));
                }
                1..5 => {
                    let events = (0..6).map(|_| self.event(workspace.clone())).collect();
                    self.planned.push(Op::Append(events, ReservedPermits::NONE));
                }
                _ => {}
            }
            self.planned.push(batches::lease_followers(lease, &mut self.random));
        }
    }

    pub fn next(&mut self, now_ms: u64) -> Op {
        self.now_ms = now_ms;
        if let Some(op) = self.planned.pop() {
            return op;
        }
        if let Some((workspace, endpoint, times @ 1..)) = self.changing_lanes.take() {
            self.changing_lanes = Some((workspace.clone(), endpoint.clone(), times - 1));
            let event = self.event(workspace.clone());
            let append = Op::Append(vec![event], ReservedPermits::NONE);
            let change = self.put_endpoint(workspace, endpoint, now_ms);
            self.planned.push(change);
            return append;
        }
        if self.policy.archive.is_some()
            && self.chance(5)
            && let Some((workspace, endpoint)) = self.pick_busy_endpoint()
        {
            let ids: BTreeSet<_> = (0..self.random.random_range(0..5)).map(|_| self.recent_event()).collect();
            return Op::Journal(super::journal::generate(
                &mut self.random,
                workspace,
                endpoint,
                ids.into_iter().collect(),
            ));
        }
        if self.profile == Profile::Replays
            && self.chance(8)
            && let Some((workspace, endpoint)) = self.pick_busy_endpoint()
        {
            let other = self.recent_event();
            return Op::Replay(workspace, endpoint, super::replays::generate(&mut self.random, other));
        }
        if self.profile == Profile::Incidents && self.chance(25) {
            let workspace = self.pick_workspace();
            let endpoint = self.pick_endpoint(&workspace);
            return Op::Incident(incidents::generate(&mut self.random, workspace, endpoint, now_ms));
        }
        if self.policy.archive.is_some_and(|archive| archive.holds_backlogs)
            && self.chance(10)
            && let Some((workspace, endpoint)) = self.pick_busy_endpoint()
        {
            return Op::Spill(workspace, endpoint, super::spill::generate(&mut self.random));
        }
        if let Some(op) = self.stay_behind() {
            return op;
        }
        if self.profile == Profile::Borrowing && self.chance(40) {
            return Op::TakeBack(if self.chance(4) { u64::MAX } else { self.random.random_range(1..400) });
        }
        if self.profile == Profile::Addresses && self.chance(10) {
            return self.put_notice_addresses();
        }
        if self.profile == Profile::Moves
            && self.chance(12)
            && let Some((workspace, endpoint)) = self.pick_busy_endpoint()
        {
            return self.change_lanes_or_move(workspace, endpoint, now_ms);
        }
        if self.profile == Profile::Postponements
            && self.chance(10)
            && let Some(lease) = self.leases.choose(&mut self.random)
        {
            let leases = vec![(lease.lane.clone(), lease.token)];
            let wait = Duration::from_secs(self.random.random_range(15..=60));
            return Op::Postpone(leases, Postponement { wait, may_lose_events: !self.chance(4) });
        }
        if self.profile.has_timeouts()
            && self.chance(6)
            && let Some(lease) = self.leases.choose(&mut self.random).cloned()
        {
            if self.chance(3) {
                self.planned.push(Op::Claim(vec![ClaimRequest::new(lease.lane.clone(), lease.token, None)]));
            }
            return Op::Renew(Box::new(lease), Duration::from_secs(self.random.random_range(1..=60)));
        }
        if self.batches.is_some()
            && self.chance(6)
            && let Some(lease) = self.leases.choose(&mut self.random)
        {
            return batches::lease_followers(lease, &mut self.random);
        }
        let workspace = self.pick_workspace();
        let partition = Partition::of(&workspace, PARTITIONS);
        let pool = if self.chance(2) { Pool::Healthy } else { Pool::Suspect };
        match self.random.random_range(0..1000) {
            0..10 if self.profile.steps_clock() => {
                // A lane is deleted with its last commit once the clock is a lease further.
                self.commits.clear();
                if !self.chance(4) {
                    self.planned.extend([Op::Maintain(Partition(0)), Op::Maintain(Partition(1))]);
                }
                Op::StepClock(1_000 * CLOCK_STEPS.choose(&mut self.random).expect("there are steps"))
            }
            0..130 if self.avoids_trouble() => Op::Pass(Duration::from_millis(self.random.random_range(0..500))),
            // A pace is only found if 429s are close together.
            0..110 if self.profile == Profile::Throttled => {
                Op::Pass(Duration::from_millis(self.random.random_range(0..4_000)))
            }
            0..130 => Op::Pass(self.duration()),
            // Backlogs stay short if events are appended only when there is nothing to commit.
            130..240 if self.avoids_trouble() => self.query_due(Pool::Healthy),
            130..240 => self.append(),
            240..360 => self.query_due(pool),
            360..540 if self.due.is_empty() => self.query_due(pool),
            360..540 => self.claim(),
            540..790 => self.commit(now_ms),
            790..800 => self.give_back(partition),
            800..815 if self.profile == Profile::Visits => {
                // That leaves the length of logs to this.
                self.planned.push(Op::Maintain(partition));
                let workspaces = self.workspaces.iter().filter(|it| Partition::of(it, PARTITIONS) == partition);
                Op::MaintainDue(partition, workspaces.cloned().collect(), self.policy.limits.log_age)
            }
            800..815 => Op::Maintain(partition),
            815..825 => Op::Notices(partition),
            825..835 => self.settle(partition),
            835..855 => Op::Routing(workspace),
            855..861 => self.put_workspace(workspace),
            861..863 => self.put_notice_url(workspace),
            863..865 => {
                self.endpoints.remove(&workspace);
                Op::DeleteWorkspace(workspace)
            }
            865..870 => self.workspaces_page(),
            870..875 => {
                let member = format!("m{}", self.random.random_range(0..3));
                if self.chance(4) { Op::Leave(member) } else { Op::Heartbeat(member) }
            }
            _ => self.on_endpoint(workspace, now_ms),
        }
    }

    /// Sometimes lets a chat channel stay busy for hours, with maintenance every few minutes.
    fn stay_behind(&mut self) -> Option<Op> {
        if self.profile != Profile::Delays {
            return None;
        }
        if self.busy_lane.is_none() && self.chance(100) {
            let lease = self.leases.iter().rfind(|lease| lease.config.format.is_chat());
            self.busy_lane = lease.map(|lease| (lease.lane.clone(), 60));
        }
        let (lane, attempts) = self.busy_lane.take().filter(|(_, attempts)| *attempts > 0)?;
        self.busy_lane = Some((lane.clone(), attempts - 1));
        let partition = Partition::of(&lane.workspace, PARTITIONS);
        let lease = self.leases.iter().rfind(|lease| lease.lane == lane).cloned();
        self.leases.retain(|lease| lease.lane != lane);
        // Planned operations run in reverse order.
        self.planned.push(Op::Claim(vec![ClaimRequest::new(lane.clone(), Token(self.random.random()), None)]));
        self.planned.push(Op::Notices(partition));
        let finding = match self.random.random_range(0..8) {
            0 => Finding::Blameless,
            1..3 => Finding::Passing,
            _ => Finding::Lasting,
        };
        self.planned.push(Op::RecordDelay(lane.workspace, lane.endpoint, finding));
        self.planned.push(Op::Maintain(partition));
        let pass = Op::Pass(Duration::from_secs(self.random.random_range(50..320)));
        let Some(lease) = lease else { return Some(pass) };
        if self.chance(8) {
            return Some(pass);
        }
        self.planned.push(pass);
        let mut commit = self.commit_of(&lease);
        commit.outcome = Outcome::Failed(FailureReason::Status);
        commit.row = Arc::new(AttemptRow { outcome: commit.outcome, status: Some(429), ..(*commit.row).clone() });
        commit.ended_ago = Duration::ZERO;
        // This makes the attempt later than the last maintenance.
        self.planned.push(Op::Commit(vec![commit]));
        Some(Op::Pass(Duration::from_secs(1)))
    }

    fn on_endpoint(&mut self, workspace: WorkspaceId, now_ms: u64) -> Op {
        let (workspace, endpoint) = match self.pick_busy_endpoint() {
            Some(busy) if self.chance(3) => busy,
            _ => (workspace.clone(), self.pick_endpoint(&workspace)),
        };
        let (from, limit) = (self.random.random_range(0..40), self.random.random_range(0..6));
        let from = self.chance(2).then_some(from);
        match self.random.random_range(0..162) {
            _ if self.profile.is_healthy() && !self.configs.contains_key(&endpoint) => {
                self.put_endpoint(workspace, endpoint, now_ms)
            }
            _ if self.avoids_trouble() => Op::Enable(workspace, endpoint, false),
            0..27 => self.put_endpoint(workspace, endpoint, now_ms),
            27 => {
                // An endpoint that was disabled so long ago does not recover automatically, whatever changes.
                let change = self.put_endpoint(workspace, endpoint, now_ms);
                self.planned.push(change);
                Op::Pass(RECOVERY_TIME_MAX)
            }
            28..31 => {
                // Ids are never used again.
                self.endpoints.entry(workspace.clone()).or_default().retain(|known| *known != endpoint);
                Op::DeleteEndpoint(workspace, endpoint)
            }
            31..34 => {
                self.changing_lanes = Some((workspace.clone(), endpoint.clone(), 2 * LANE_GENERATIONS_MAX));
                Op::Enable(workspace, endpoint, true)
            }
            34..54 => Op::Enable(workspace, endpoint, self.chance(2)),
            54..68 => Op::Disable(workspace, endpoint),
            68..73 => Op::Quota(workspace),
            73..78 => Op::Attempts(workspace, endpoint, from, limit),
            78..81 => Op::Stats(workspace, endpoint),
            81..88 => Op::Dropped(workspace, endpoint, seek(from, limit), limit),
            88..91 => Op::Payload(workspace, endpoint, self.recent_event()),
            91..97 => Op::EraseContact(workspace, endpoint, self.contact()),
            97..109 if !self.leases.is_empty() => {
                let lease = self.leases.choose(&mut self.random).expect("there is a lease");
                let (lane, event) = (lease.lane.clone(), lease.event.id.clone());
                Op::Unblock(lane, event, if self.chance(3) { Unblock::Skip } else { Unblock::Retry })
            }
            131..137 => Op::RecordTest(workspace, endpoint, Box::new(self.test_row())),
            137.. => self.restore(workspace, endpoint),
            _ => {
                let of_endpoint = |it: &&(WorkspaceId, EndpointId, EventId)| it.0 == workspace && it.1 == endpoint;
                let mut events: Vec<_> = self.leased_events.iter().filter(of_endpoint).map(|it| it.2.clone()).collect();
                events.push(self.recent_event());
                if self.chance(2) {
                    events.reverse();
                }
                let from = if self.chance(2) { ResendFrom::Dropped } else { ResendFrom::Kept };
                Op::Resend(workspace, endpoint, from, events)
            }
        }
    }

    /// A step of a move. Some follow a change of the endpoint, before which it gets a backlog.
    fn change_lanes_or_move(&mut self, workspace: WorkspaceId, endpoint: EndpointId, now_ms: u64) -> Op {
        let step = Op::MoveBacklog(workspace.clone(), endpoint.clone(), self.random.random_range(1..12));
        if !self.chance(4) {
            return step;
        }
        self.planned.push(step);
        let events = (0..self.random.random_range(0..12)).map(|_| self.event(workspace.clone())).collect();
        let change = self.put_endpoint(workspace, endpoint, now_ms);
        self.planned.push(change);
        Op::Append(events, ReservedPermits::NONE)
    }

    fn contact(&mut self) -> ContactHash {
        let number: u64 = self.random.random_range(0..6);
        // Small hashes would choose the same lane among 8, 10 and 64.
        let factor = if self.profile == Profile::Moves { 0x9e37_79b9_7f4a_7c15 } else { 1 };
        ContactHash(number.wrapping_mul(factor))
    }

    fn lanes(&mut self) -> u16 {
        if self.profile != Profile::Moves {
            return self.random.random_range(1..5);
        }
        *[1, 1, 2, 8, 10, 64].choose(&mut self.random).expect("there are some")
    }

    /// There are few different rows, so some are repeated.
    fn test_row(&mut self) -> AttemptRow {
        let failed = self.chance(2);
        AttemptRow {
            event_id: EventId::trusted(format!("test-{}", self.random.random_range(0..4))),
            event_type: EventType::trusted("message.sent"),
            contact: None,
            attempt: 1,
            duration_ms: 7,
            outcome: if failed { Outcome::Failed(FailureReason::Status) } else { Outcome::Delivered },
            status: Some(if failed { 500 } else { 200 }),
            excerpt: "two\nlines".to_owned(),
            detail: String::new(),
            remarks: Vec::new(),
            response_headers: String::new(),
            reconnected: false,
            connect_times: ConnectTimes::default(),
            signed_ms: 1,
            signed_by: SignedBy::default(),
            batch: None,
            resend: false,
            config_version: 1,
            kept_whole: false,
            applied: None,
        }
    }

    /// Disables an endpoint, and plans that its dropped events are restored or that it is handed over, and that it is
    /// enabled.
    fn restore(&mut self, workspace: WorkspaceId, endpoint: EndpointId) -> Op {
        let (workspace, endpoint) = self.pick_busy_endpoint().unwrap_or((workspace, endpoint));
        if !self.chance(5) {
            self.planned.push(Op::Enable(workspace.clone(), endpoint.clone(), false));
        }
        let limit = self.random.random_range(1..8);
        let request = RestoreRequest { below: None, limit, only_counts: false };
        let step = match self.hands_over && !self.chance(4) {
            true => Op::HandOver(workspace.clone(), endpoint.clone(), self.random.random_range(0..6), limit),
            false => Op::Restore(workspace.clone(), endpoint.clone(), request),
        };
        self.planned.push(step);
        if self.chance(2) {
            self.planned.push(Op::Pass(self.policy.timeout + LEASE_MARGIN));
        }
        Op::Disable(workspace, endpoint)
    }

    /// Ids of notices repeat, and sometimes the workspace has just been deleted.
    fn put_notice_addresses(&mut self) -> Op {
        let workspace = self.workspaces.choose(&mut self.random).expect("there are some").clone();
        let names = &["ana", "bo"][..self.random.random_range(0..=2)];
        let name = |name| format!("{name}-of-{workspace}");
        let addresses = names.iter().map(|it| notice_address(&name(it), self.random.random_range(0..4))).collect();
        let put = Op::PutNoticeAddresses(workspace.clone(), addresses, self.chance(4));
        if !self.chance(20) {
            return put;
        }
        self.planned.push(put);
        self.endpoints.remove(&workspace);
        Op::DeleteWorkspace(workspace)
    }

    fn put_notice_url(&mut self, workspace: WorkspaceId) -> Op {
        let channel = *Channel::WITH_URL.choose(&mut self.random).expect("there are some");
        let url = format!("https://{}.example/", self.random.random_range(0..100));
        let url = (!self.chance(3)).then(|| NoticeUrl { url, secret: String::new() });
        Op::PutNoticeUrl(workspace, channel, url)
    }

    /// Mostly a few seconds. Sometimes longer than a lease, a retry delay, a window, or an endpoint's automatic recovery.
    fn duration(&mut self) -> Duration {
        let (least_ms, most_ms) = match self.random.random_range(0..100) {
            0..50 => (0, 3_000),
            50..65 => (14_000, 16_000),
            65..85 => (29_000, 91_000),
            85..95 => (60_000, 300_000),
            95..99 => (600_000, 2_000_000),
            _ => (3_000_000, 400_000_000),
        };
        // Half of the durations are whole seconds, so several things become due in the same millisecond.
        let ms = self.random.random_range(least_ms..=most_ms);
        Duration::from_millis(if self.chance(2) { ms / 1_000 * 1_000 } else { ms })
    }

    /// A query for one partition, or for all.
    fn query_due(&mut self, pool: Pool) -> Op {
        let partition = Partition::of(&self.pick_workspace(), PARTITIONS);
        Op::Due(if self.chance(2) { vec![partition] } else { ALL_PARTITIONS.to_vec() }, pool)
    }

    fn append(&mut self) -> Op {
        let is_burst = self.profile == Profile::LongBacklogs && self.chance(10);
        let count = if is_burst { 200 } else { self.random.random_range(1..6) };
        let mut events = Vec::new();
        for _ in 0..count {
            let workspace = self.pick_workspace();
            events.push(self.event(workspace));
        }
        let count = if self.chance(2) { self.random.random_range(1..5) } else { 0 };
        if let Some(event) = events.last_mut().filter(|event| event.lanes.len() > 1 && event.body.len() < 40) {
            self.split(event);
        }
        // Other repeats of an id have other content.
        if events.len() > 1 && events[0].body.len() % 4 == 0 {
            events.insert(1, events[0].clone());
        }
        Op::Append(events, ReservedPermits { token: Token(self.random.random()), count })
    }

    /// Reduces an event to its first part. Plans a repeat of that part, and then the final one.
    fn split(&mut self, event: &mut Append) {
        event.lanes.sort();
        let lanes = event.lanes.split_off(event.lanes.len() / 2);
        event.part.until = event.lanes.last().map(|lane| lane.endpoint.clone());
        let rest = Append { lanes, part: Part { after: event.part.until.clone(), until: None }, ..event.clone() };
        self.planned.extend([rest, event.clone()].map(|part| Op::Append(vec![part], ReservedPermits::NONE)));
    }

    fn event(&mut self, workspace: WorkspaceId) -> Append {
        let known = self.routings.get(&workspace).map(Vec::as_slice).unwrap_or_default();
        let routing = match self.random.random_range(0..40) {
            0 => Routing::default(),
            1 => known.choose(&mut self.random).cloned().unwrap_or_default(),
            _ => known.last().cloned().unwrap_or_default(),
        };
        let event_type =
            EventType::trusted(*["message.sent", "contact.created"].choose(&mut self.random).unwrap_or(&""));
        let contact = if self.chance(4) { None } else { Some(self.contact()) };
        let id = if self.chance(6) { self.recent_event() } else { self.new_event() };
        let bytes = self.random.random_range(1..200);
        let traceparent = self.chance(3).then(|| "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01".into());
        let body = (0..bytes).map(|_| self.random.random::<u8>()).collect::<Bytes>();
        let event = Event { id, event_type, workspace, contact, traceparent, body };
        let mut append = Append::new(&event, &routing.into(), &self.policy.plans);
        if self.profile == Profile::Incidents {
            append.published_ms = incidents::published_ms(&mut self.random, self.now_ms);
        }
        append
    }

    fn claim(&mut self) -> Op {
        let mut requests: BTreeMap<LaneId, Token> = BTreeMap::new();
        for _ in 0..self.random.random_range(1..5) {
            let token = Token(self.random.random());
            match self.random.random_range(0..10) {
                0 => {
                    if let Some(lease) = self.leases.choose(&mut self.random) {
                        requests.insert(lease.lane.clone(), lease.token);
                    }
                }
                1 => {
                    let workspace = self.pick_workspace();
                    let endpoint = self.pick_endpoint(&workspace);
                    let (generation, index) = (self.random.random_range(1..4), self.random.random_range(0..3));
                    requests.insert(LaneId { workspace, endpoint, generation, index }, token);
                }
                _ => {
                    if let Some(lane) = self.due.pop() {
                        requests.insert(lane, token);
                    }
                }
            }
        }
        let request = |(lane, token): (LaneId, Token)| {
            let config = self.configs.get(&lane.endpoint).cloned().map(Arc::new);
            ClaimRequest {
                lane,
                token,
                config,
                takeover_until_ms: if token.0.is_multiple_of(8) { 0 } else { u64::MAX },
            }
        };
        Op::Claim(requests.into_iter().map(request).collect())
    }

    fn commit(&mut self, now_ms: u64) -> Op {
        // By endpoint, because the order in which outcomes of an endpoint's lanes take effect is not defined.
        let mut commits: BTreeMap<_, Commit> = BTreeMap::new();
        let endpoint = |lane: &LaneId| (lane.workspace.clone(), lane.endpoint.clone());
        for _ in 0..self.random.random_range(1..4) {
            if self.chance(6) {
                self.commits.retain(|(at_ms, _)| at_ms + REPEATED_WITHIN_MS > now_ms);
                if let Some((_, commit)) = self.commits.choose(&mut self.random) {
                    commits.insert(endpoint(&commit.lane), commit.clone());
                }
            } else if let Some(next) = self.leases.iter().position(|it| !commits.contains_key(&endpoint(&it.lane))) {
                let lease = self.leases.remove(next);
                let mut commit = self.commit_of(&lease);
                if let Some(batches) = &mut self.batches {
                    commit = batches.apply(&lease, commit, &mut self.random);
                }
                if lease.event.resend && matches!(commit.outcome, Outcome::Failed(_)) {
                    // A resent event is retried even if its type is not subscribed any more.
                    let change = self.put_endpoint(lease.lane.workspace.clone(), lease.lane.endpoint.clone(), now_ms);
                    self.planned.push(change);
                }
                if self.retries_early && matches!(commit.outcome, Outcome::Failed(_)) && self.chance(3) {
                    self.plan_early_retry(&lease);
                }
                commits.insert(endpoint(&commit.lane), commit);
            }
        }
        if commits.is_empty() {
            return self.append();
        }
        let commits: Vec<Commit> = commits.into_values().collect();
        remember(&mut self.commits, commits.iter().map(|commit| (now_ms, commit.clone())));
        Op::Commit(commits)
    }

    /// Plans that the event of a lease is retried at once, and that its lane is then claimed.
    fn plan_early_retry(&mut self, lease: &Lease) {
        let claim = ClaimRequest::new(lease.lane.clone(), Token(self.random.random()), None);
        self.planned.push(Op::Claim(vec![claim]));
        self.planned.push(Op::Unblock(lease.lane.clone(), lease.event.id.clone(), Unblock::Retry));
    }

    fn commit_of(&mut self, lease: &Lease) -> Commit {
        let has_incidents = self.profile == Profile::Incidents;
        let (outcome, status) = match self.random.random_range(0..100) {
            _ if self.avoids_trouble() => (Outcome::Delivered, Some(200)),
            0..30 if self.profile == Profile::Throttled => (Outcome::Failed(FailureReason::Status), Some(429)),
            35..65 if self.profile == Profile::Throttled => (Outcome::Delivered, Some(200)),
            0..15 => (Outcome::Failed(FailureReason::Timeout), None),
            15..22 => (Outcome::Failed(FailureReason::Auth), None),
            22..35 if self.profile.has_chat() || has_incidents => (Outcome::Failed(FailureReason::Status), Some(429)),
            22..39 => (Outcome::Failed(FailureReason::Status), Some(500)),
            39..45 => (Outcome::Failed(FailureReason::Status), Some(404)),
            45..56 => (Outcome::Failed(FailureReason::Status), Some(503)),
            56..58 => (Outcome::Failed(FailureReason::Status), Some(410)),
            58..64 if has_incidents => (Outcome::Skipped(SkipReason::Recalled), None),
            58..70 => (Outcome::Skipped(SkipReason::Unsubscribed), None),
            _ => (Outcome::Delivered, Some(200)),
        };
        let retry_after = self.chance(8).then(|| Duration::from_secs(self.random.random_range(0..300)));
        let failed = matches!(outcome, Outcome::Failed(_));
        let wrong = |random: &mut StdRng| u32::from(random.random_range(0..40) == 0);
        // Few events would last until their third attempt.
        let delays = if self.chance(4) { &[][..] } else { &self.policy.retry_delays };
        let next = retry::after_failure(lease.attempt, delays).under(lease.config.on_exhausted.unwrap_or_default());
        let (seq, round) = (wrong(&mut self.random), wrong(&mut self.random));
        Commit {
            lane: lease.lane.clone(),
            token: Token(lease.token.0.wrapping_add(wrong(&mut self.random).into())),
            seq: lease.seq + u64::from(seq) * WRONG_SEQ_OFFSET,
            retry_cycle: lease.retry_cycle + round,
            attempt: lease.attempt + wrong(&mut self.random),
            enable_epoch: lease.enable_epoch,
            outcome,
            next,
            retry_after,
            is_host_busy: has_incidents && !self.chance(3),
            spread: Duration::ZERO,
            ended_ago: Duration::from_millis(self.random.random_range(0..2_000)),
            row: Arc::new(AttemptRow {
                event_id: lease.event.id.clone(),
                event_type: lease.event.event_type.clone(),
                contact: lease.event.contact.map(|contact| contact.keyed(0)),
                attempt: lease.attempt,
                duration_ms: self.random.random_range(0..6_000),
                outcome,
                status,
                // A bot filter answers for every seventh event.
                excerpt: if lease.seq.is_multiple_of(7) {
                    "<p>Verify you are human"
                } else {
                    "sí\n\"quoted\" \u{0} text"
                }
                .to_owned(),
                detail: if failed { "no «answer»\u{202e}".to_owned() } else { String::new() },
                remarks: if failed { vec![Remark::Broken("no «answer»".to_owned())] } else { Vec::new() },
                response_headers: if failed { "server: «x»".to_owned() } else { String::new() },
                reconnected: failed,
                connect_times: ConnectTimes { tcp_ms: failed.then_some(3), ..ConnectTimes::default() },
                signed_ms: self.random.random_range(0..2_000_000_000_000),
                signed_by: SignedBy { oldest: self.random.random_range(1..3), newest: self.random.random_range(3..9) },
                batch: None,
                resend: lease.event.resend,
                config_version: 1,
                kept_whole: false,
                applied: None,
            }),
            wants_next: !self.chance(4),
            config: lease.config.clone(),
            body_bytes: lease.event.body.len(),
            has_more: lease.has_more,
            read_ahead: lease.read_ahead.clone(),
            followers: Arc::default(),
        }
        .with_spread()
    }

    fn give_back(&mut self, partition: Partition) -> Op {
        match self.leases.choose(&mut self.random) {
            Some(lease) => Op::GiveBack(lease.lane.clone(), lease.token),
            None => Op::Maintain(partition),
        }
    }

    fn settle(&mut self, partition: Partition) -> Op {
        let sent = match self.random.random_range(0..4) {
            0 | 1 => NoticeResult::Done,
            2 => NoticeResult::Retry(Duration::from_secs(self.random.random_range(0..120))),
            _ => NoticeResult::Postponed(Duration::from_secs(self.random.random_range(0..120))),
        };
        match self.notices.choose(&mut self.random).cloned() {
            Some((id, channel)) => {
                // The partition of the notice is not remembered, so it is settled in all of them. In the others this
                // has no effect.
                let everywhere = (0..PARTITIONS).map(Partition);
                self.planned.extend(everywhere.map(|at| Op::Settle(at, id.clone(), channel, sent)));
                Op::Settle(partition, id, channel, sent)
            }
            None => Op::Notices(partition),
        }
    }

    fn put_workspace(&mut self, workspace: WorkspaceId) -> Op {
        let plan = [
            "advanced",
            "advanced",
            "advanced",
            "advanced",
            "advanced",
            "enterprise",
            "enterprise",
            "enterprise",
            "none",
        ]
        .choose(&mut self.random)
        .unwrap_or(&"");
        let name = format!("name {}", self.random.random_range(0..3));
        let retention = Retention { deletes_payloads: self.chance(8), log_days: self.chance(2).then_some(1) };
        let (plan, locale, rate) =
            ((*plan).to_owned(), "es".to_owned(), self.rate(if self.profile.has_chat() { 2 } else { 8 }));
        let record = Workspace { plan, name, notify: vec![], locale, rate, retention };
        self.planned.push(Op::Routing(workspace.clone()));
        Op::PutWorkspace(workspace, record)
    }

    fn put_endpoint(&mut self, workspace: WorkspaceId, endpoint: EndpointId, now_ms: u64) -> Op {
        let current = self.configs.get(&endpoint).map_or(0, |config| config.version);
        let version = if self.chance(15) { current + self.random.random_range(0..3) } else { current + 1 };
        let events = ["*", "message.sent", "contact.created"].choose(&mut self.random).unwrap_or(&"*");
        let config = Config {
            version: version.max(1),
            url: format!("https://{}.test/", self.random.random_range(0..9)),
            events: vec![EventType::trusted(*events), EventType::trusted("message.sent")],
            description: "ñ".to_owned(),
            lanes: self.lanes(),
            headers: vec![],
            auth: None,
            // Not random, because that would change what all seeds generate.
            client_certificate: version
                .is_multiple_of(3)
                .then(|| client_certificate(&format!("{now_ms:x}"), now_ms + CERTIFICATE_WARNED_AFTER_MS)),
            signing_key: None,
            // Not random: all other operations of a seed stay the same.
            unverified: self.last_number.is_multiple_of(5) && !self.profile.is_healthy(),
            has_restored_id: false,
            starts_disabled: self.last_number.is_multiple_of(7) && !self.profile.is_healthy(),
            batch: None,
            external_id: self.last_number.is_multiple_of(2).then(|| format!("hook {}", self.last_number % 3)),
            success: None,
            secrets: Secrets::default(),
            past_urls: Vec::new(),
            conditions: Conditions::default(),
            timeout_seconds: None,
            format: if self.profile.has_chat() {
                BodyFormat::ALL[self.random.random_range(0..4)]
            } else {
                BodyFormat::Json
            },
            locale: None,
            metadata: (0..version % 3).map(|entry| (entry.to_string(), format!("ñ\0\"{version}"))).collect(),
            chat_until_version: None,
            unmasked: None,
            contact_key: 0,
            created_ms: now_ms,
            updated_ms: now_ms,
            rate: self.rate(3),
            recover: self.chance(2),
            on_exhausted: self.chance(4).then_some(OnExhausted::Hold),
        };
        // Read the result, because the next change needs the current version.
        self.planned.push(Op::Routing(workspace.clone()));
        self.planned.push(Op::Endpoint(workspace.clone(), endpoint.clone()));
        Op::PutEndpoint(workspace, endpoint, Box::new(config))
    }

    /// A rate with a probability of 1/n.
    fn rate(&mut self, n: u32) -> Option<Rate> {
        let rate = Rate {
            events: self.random.random_range(1..4),
            per_seconds: self.random.random_range(1..60),
            burst: self.random.random_range(1..4),
        };
        (self.chance(n) && !self.avoids_trouble()).then_some(rate)
    }

    /// Whether a healthy profile replaces a choice by a harmless one. For other profiles, this draws no random number.
    fn avoids_trouble(&mut self) -> bool {
        self.profile.is_healthy() && !self.chance(20)
    }

    fn workspaces_page(&mut self) -> Op {
        let after = self.chance(2).then(|| self.pick_workspace());
        let query = self.chance(2).then(|| self.random.random_range(0..10).to_string());
        let limit = self.random.random_range(0..4);
        Op::Workspaces(seek(after, limit), query, limit)
    }

    fn pick_workspace(&mut self) -> WorkspaceId {
        self.workspaces.choose(&mut self.random).expect("there are workspaces").clone()
    }

    /// An endpoint of the workspace, sometimes a new one. The id of a deleted endpoint is never used again.
    fn pick_endpoint(&mut self, workspace: &WorkspaceId) -> EndpointId {
        let fresh = self.random.random_range(0..20) == 0;
        let known = self.endpoints.entry(workspace.clone()).or_default();
        if fresh || known.is_empty() {
            self.last_number += 1;
            remember_at_most(known, [EndpointId::trusted(format!("ep_{}", self.last_number))], ENDPOINTS);
        }
        known.choose(&mut self.random).expect("there is an endpoint").clone()
    }

    /// An endpoint whose events were leased, unless it is deleted.
    fn pick_busy_endpoint(&mut self) -> Option<(WorkspaceId, EndpointId)> {
        let (workspace, endpoint, _) = self.leased_events.choose(&mut self.random)?.clone();
        let exists = self.endpoints.get(&workspace).is_some_and(|known| known.contains(&endpoint));
        exists.then_some((workspace, endpoint))
    }

    fn new_event(&mut self) -> EventId {
        self.last_number += 1;
        EventId::trusted(format!("e{}", self.last_number))
    }

    fn recent_event(&mut self) -> EventId {
        if let Some((_, _, event)) = self.leased_events.choose(&mut self.random).cloned().filter(|_| self.chance(2)) {
            return event;
        }
        let back = self.random.random_range(0..40);
        EventId::trusted(format!("e{}", self.last_number.saturating_sub(back)))
    }

    /// True with a probability of 1/n.
    fn chance(&mut self, n: u32) -> bool {
        self.random.random_range(0..n) == 0
    }
}

fn remember<T>(into: &mut Vec<T>, what: impl IntoIterator<Item = T>) {
    remember_at_most(into, what, REMEMBERED);
}

fn remember_at_most<T>(into: &mut Vec<T>, what: impl IntoIterator<Item = T>, most: usize) {
    into.extend(what);
    let over = into.len().saturating_sub(most);
    into.drain(..over);
}

/// The rows after a position or before it.
fn seek<T>(position: Option<T>, limit: usize) -> Seek<T> {
    match position {
        Some(position) if limit % 2 == 1 => Seek::Before(position),
        position => Seek::after(position),
    }
}

/// Fills a workspace of its own beyond the limit, and deletes it. Random operations seldom get there. The last one runs first.
fn too_many_endpoints(limit: u32) -> Vec<Op> {
    let workspace = WorkspaceId::trusted("full");
    let mut ops = vec![Op::DeleteWorkspace(workspace.clone())];
    for number in 0..=limit {
        let config = Box::new(Config::for_tests());
        ops.push(Op::PutEndpoint(workspace.clone(), EndpointId::trusted(format!("ep_full_{number}")), config));
    }
    ops
}
