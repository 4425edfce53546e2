//! The workload: what publishers and API clients do in a simulation, and the final state that the API shows.
//!
//! Each operation writes its trace event once it has taken effect.

use recadero_core::store::ErasureStore as _;
use recadero_core::store::journal::Erased;
use recadero_core::store::short_forms::ShortForms;
use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::batch;
use recadero_core::credentials::signing::Secrets;
use recadero_core::ids::{ContactHash, EndpointId, EventId, EventType, LaneId, WorkspaceId};
use recadero_core::messaging::publisher::OutgoingMessage;
use recadero_core::reporting::notice::DropReason;
use recadero_core::routing::conditions::{Conditions, Pattern};
use recadero_core::settings::body_format::BodyFormat;
use recadero_core::settings::pace;
use recadero_core::settings::policy::OnExhausted;
use recadero_core::store::hand_over::{HandoverRequest, HandoverStep};
use recadero_core::store::history::EventState;
use recadero_core::store::records::{Config, DroppedEvent, Endpoint, ResendFrom, Unblock, Workspace};
use recadero_core::store::replays::{Replay, ReplayFilter, ReplayState};
use recadero_core::store::restore::{RestoreProgress, RestoreRequest};
use recadero_core::store::retrying_lane::RetryingLane;
use recadero_core::store::seek::Seek;
use recadero_core::store::{AdminStore, QueryStore, ReplayStore};

use crate::op_log::{ALL, Op, format_reply};
use crate::receivers::Behaviour;
use crate::scenario::{Poison, Scenario};
use crate::simulation::Simulation;
use crate::trace::{BatchLimits, Rate, START_UNIX_MS, TraceEvent};

const SECRET: &str = "whsec_C2FVsBQIhrscChlQIMV+b5sSYspob7oD";

/// The types of published events, in turn.
const EVENT_TYPES: [&str; 3] = ["message.sent", "message.sent", "comment.created"];

/// A change of an endpoint's configuration.
#[derive(Clone, Copy)]
pub enum EndpointChange {
    Lanes(u16),
    Url,
    Subscription(&'static str),
    /// Only events of this contact, or those of all.
    Condition(Option<u64>),
    Rate(Option<Rate>),
    Chat(bool),
    Batches(Option<BatchLimits>),
    /// In seconds.
    Timeout(Option<u32>),
    /// Whether it may recover after the error quota has disabled it.
    Recovery(bool),
}

/// What publishers and API clients know.
#[derive(Default)]
pub struct Workload {
    endpoints: Vec<KnownEndpoint>,
    /// Whether the plan of each workspace includes webhooks.
    entitled: BTreeMap<usize, bool>,
    /// The rate of each workspace for endpoints without their own.
    default_rates: BTreeMap<usize, Rate>,
    published: Vec<(OutgoingMessage, TraceEvent)>,
    poison_count: usize,
    /// How often each event was resent to an endpoint.
    resend_counts: BTreeMap<(EndpointId, EventId), usize>,
}

#[derive(Clone)]
struct KnownEndpoint {
    workspace: usize,
    id: EndpointId,
    config: Config,
    /// The rate in the last trace event about it.
    rate: Option<Rate>,
    deleted: bool,
}

impl KnownEndpoint {
    fn workspace_id(&self) -> WorkspaceId {
        workspace_id(self.workspace)
    }
}

pub fn workspace_id(number: usize) -> WorkspaceId {
    WorkspaceId::trusted(format!("w{number}"))
}

pub fn endpoint_id(number: usize) -> EndpointId {
    EndpointId::trusted(format!("ep_{number}"))
}

fn url(endpoint: &EndpointId, version: u64) -> String {
    format!("https://{endpoint}.test/{endpoint}/{version}")
}

/// Conditions that only events of a contact fulfil.
fn conditions(contact: Option<u64>) -> Conditions {
    let mut conditions = Conditions::default();
    let names = [EVENT_TYPES, ["*"; 3], ["message.*", "message.*", "comment.created"]];
    for event_type in names[contact.unwrap_or(0) as usize % names.len()] {
        let pattern =
            contact.map(|contact| Pattern::parse(&format!("{{\"contact\":{{\"id\":[{contact}]}}}}")).unwrap());
        conditions.set(EventType::trusted(event_type), pattern);
    }
    conditions
}

impl From<Rate> for pace::Rate {
    fn from(Rate { events, per_seconds, burst }: Rate) -> Self {
        Self { events, per_seconds, burst }
    }
}

impl From<pace::Rate> for Rate {
    fn from(pace::Rate { events, per_seconds, burst }: pace::Rate) -> Self {
        Self { events, per_seconds, burst }
    }
}

impl From<BatchLimits> for batch::BatchLimits {
    fn from(BatchLimits { max_events, max_bytes }: BatchLimits) -> Self {
        Self { max_events, max_bytes }
    }
}

impl Simulation {
    /// Publishes an event. One with a contact has `bytes` of text as well.
    pub fn publish(&self, workspace: usize, contact: Option<u64>, bytes: usize) {
        let mut workload = self.workload.lock().unwrap();
        let (workspace, event) = (workspace_id(workspace), format!("e{}", workload.published.len()));
        let body = match contact {
            Some(contact) if bytes > 0 => {
                format!("{{\"contact\":{{\"id\":{contact}}},\"text\":\"{}\"}}", "x".repeat(bytes))
            }
            Some(contact) => format!("{{\"contact\":{{\"id\":{contact}}}}}"),
            None => "{}".to_owned(),
        };
        let event_type = EVENT_TYPES[workload.published.len() % EVENT_TYPES.len()];
        let message = message(&workspace, event_type, &event, body);
        let (workspace, event_type) = (workspace.to_string(), event_type.to_owned());
        let published = TraceEvent::EventPublished { workspace, event, event_type, contact };
        workload.published.push((message.clone(), published.clone()));
        drop(workload);
        self.trace.record(published);
        self.broker.publish(message);
    }

    pub fn publish_duplicate(&self, back: usize, with_conflict: bool) {
        let published = self.workload.lock().unwrap().published.iter().rev().nth(back).cloned();
        let Some((mut message, published)) = published else { return };
        self.trace.record(published);
        self.broker.publish(message.clone());
        if with_conflict {
            let event = self.next_poison_id();
            let id = message.properties.message_id.replace(event.clone()).unwrap();
            let body = format!("{{\"event_id\":\"{id}\",\"other\":true}}");
            message.body = body.clone().into();
            self.trace.record(TraceEvent::PoisonPublished { event, reason: "id_conflict", body });
            self.broker.publish(message);
        }
    }

    fn next_poison_id(&self) -> String {
        let mut workload = self.workload.lock().unwrap();
        workload.poison_count += 1;
        format!("x{}", workload.poison_count)
    }

    /// Publishes a message that must be rejected for exactly one reason.
    pub fn publish_poison(&self, workspace: usize, poison: Poison) {
        let event = self.next_poison_id();
        let (reason, event_type, body) = match poison {
            Poison::NotJson => ("not_json", "message.sent", r#"{"a":1,"a":1}"#),
            Poison::NotAnObject => ("not_an_object", "message.sent", "[]"),
            Poison::MissingWorkspace => ("missing_workspace_id", "message.sent", "{}"),
            Poison::UnknownType => ("unknown_event_type", "message.invented", "{}"),
            Poison::TypeMismatch => ("event_type_mismatch", "message.sent", r#"{"event_type":"comment.created"}"#),
        };
        let mut message = message(&workspace_id(workspace), event_type, &event, body.to_owned());
        if poison == Poison::MissingWorkspace {
            message.properties.headers.clear();
        }
        self.trace.record(TraceEvent::PoisonPublished { event, reason, body: body.to_owned() });
        self.broker.publish(message);
    }

    pub fn set_behaviour(&self, endpoint: usize, behaviour: Behaviour) {
        self.receivers.set_behaviour(endpoint_id(endpoint).as_str(), behaviour);
    }

    pub async fn set_plan(&self, workspace: usize, entitled: bool) {
        if self.workload.lock().unwrap().entitled.insert(workspace, entitled) == Some(entitled) {
            return;
        }
        self.put_workspace(workspace).await;
        self.trace.record(TraceEvent::PlanChanged { workspace: workspace_id(workspace).to_string(), entitled });
    }

    /// Changes the rate of a workspace's endpoints that have none of their own.
    pub async fn change_default_rate(&self, workspace: usize, rate: Option<Rate>) {
        match rate {
            Some(rate) => self.workload.lock().unwrap().default_rates.insert(workspace, rate),
            None => self.workload.lock().unwrap().default_rates.remove(&workspace),
        };
        self.put_workspace(workspace).await;
        self.trace_rates();
    }

    async fn put_workspace(&self, number: usize) {
        let record = {
            let workload = self.workload.lock().unwrap();
            let plan = if workload.entitled[&number] { "advanced" } else { "basic" }.to_owned();
            let rate = workload.default_rates.get(&number).copied().map(pace::Rate::from);
            Workspace { plan, locale: "en".to_owned(), rate, ..Workspace::default() }
        };
        self.apply(Op::PutWorkspace(workspace_id(number), record)).await;
        self.trace.record(TraceEvent::WorkspaceSet { workspace: workspace_id(number).to_string() });
    }

    /// Records the rates that have changed.
    fn trace_rates(&self) {
        let mut workload = self.workload.lock().unwrap();
        let Workload { endpoints, default_rates, .. } = &mut *workload;
        for endpoint in endpoints.iter_mut().filter(|endpoint| !endpoint.deleted) {
            let default = match default_rates.get(&endpoint.workspace).copied() {
                of_workspace if endpoint.config.format.is_json() => of_workspace,
                Some(slower) if slower.events < slower.per_seconds => Some(Rate { burst: 1, ..slower }),
                _ => Some(Rate { events: 1, per_seconds: 1, burst: 1 }),
            };
            let rate = endpoint.config.rate.map(Rate::from).or(default);
            if std::mem::replace(&mut endpoint.rate, rate) != rate {
                self.trace.record(TraceEvent::RateChanged { endpoint: endpoint.id.to_string(), rate });
            }
        }
    }

    pub async fn create_endpoint(&self, workspace: usize, lanes: u16, unverified: bool) {
        let id = endpoint_id(self.workload.lock().unwrap().endpoints.len());
        let config = Config {
            url: url(&id, 1),
            lanes,
            secrets: Secrets::new(SECRET.to_owned()),
            unverified,
            ..Config::for_tests()
        };
        let endpoint = KnownEndpoint { workspace, id: id.clone(), config: config.clone(), rate: None, deleted: false };
        self.workload.lock().unwrap().endpoints.push(endpoint);
        self.apply(Op::PutEndpoint(workspace_id(workspace), id.clone(), Box::new(config.clone()))).await;
        let (workspace, endpoint) = (workspace_id(workspace).to_string(), id.to_string());
        self.trace.record(TraceEvent::EndpointCreated { workspace, endpoint, url: config.url, lanes, unverified });
        self.trace_rates();
    }

    pub async fn change_endpoint(&self, number: usize, change: EndpointChange) {
        let Some(endpoint) = self.known_endpoint(number) else { return };
        let mut config = endpoint.config.clone();
        config.version += 1;
        match change {
            EndpointChange::Lanes(lanes) => config.lanes = lanes,
            EndpointChange::Url => config.url = url(&endpoint.id, config.version),
            EndpointChange::Subscription(events) => config.events = vec![EventType::trusted(events)],
            EndpointChange::Condition(contact) => config.conditions = conditions(contact),
            EndpointChange::Rate(rate) => config.rate = rate.map(pace::Rate::from),
            EndpointChange::Batches(limits) => config.batch = limits.map(batch::BatchLimits::from),
            EndpointChange::Chat(is_chat) => config.format = if is_chat { BodyFormat::Slack } else { BodyFormat::Json },
            EndpointChange::Timeout(seconds) => config.timeout_seconds = seconds,
            EndpointChange::Recovery(recover) => config.recover = recover,
        }
        let reply =
            self.apply(Op::PutEndpoint(endpoint.workspace_id(), endpoint.id.clone(), Box::new(config.clone()))).await;
        if !reply.contains("Done") {
            return; // Refused without effect, because too many lane generations still have events.
        }
        self.workload.lock().unwrap().endpoints[number].config = config.clone();
        let endpoint = endpoint.id.to_string();
        self.trace.record(match change {
            EndpointChange::Rate(_) => return self.trace_rates(),
            EndpointChange::Batches(limits) => TraceEvent::BatchesChanged { endpoint, limits },
            EndpointChange::Chat(is_chat) => {
                self.trace_rates();
                TraceEvent::FormatChanged { endpoint, is_chat }
            }
            EndpointChange::Timeout(seconds) => TraceEvent::TimeoutChanged { endpoint, seconds },
            EndpointChange::Recovery(recover) => TraceEvent::RecoveryChanged { endpoint, recover },
            EndpointChange::Lanes(lanes) => TraceEvent::LanesChanged { endpoint, lanes },
            EndpointChange::Url => TraceEvent::UrlChanged { endpoint, url: config.url },
            EndpointChange::Condition(contact) => TraceEvent::ConditionChanged { endpoint, contact },
            EndpointChange::Subscription(events) => {
                TraceEvent::SubscriptionChanged { endpoint, events: events.to_owned() }
            }
        });
    }

    pub async fn disable(&self, number: usize) {
        let Some(endpoint) = self.known_endpoint(number) else { return };
        if !self.is_disabled(&endpoint).await {
            self.apply(Op::Disable(endpoint.workspace_id(), endpoint.id.clone())).await;
            self.trace.record(TraceEvent::EndpointDisabled { endpoint: endpoint.id.to_string() });
        }
    }

    pub async fn enable(&self, number: usize, discard: bool) {
        let Some(endpoint) = self.known_endpoint(number) else { return };
        if !self.is_disabled(&endpoint).await {
            return;
        }
        let events = self.endpoint_state(&endpoint).await.map_or(0, |state| state.archived_events());
        if discard && events > 0 {
            self.trace.record(TraceEvent::SpillCounted { endpoint: endpoint.id.to_string(), events, is_lost: false });
        }
        let dropped_before = self.dropped(&endpoint).await;
        self.apply(Op::Enable(endpoint.workspace_id(), endpoint.id.clone(), discard)).await;
        for DroppedEvent { seq, event, .. } in self.dropped(&endpoint).await {
            if !dropped_before.iter().any(|before| before.seq == seq) {
                let (endpoint, event) = (endpoint.id.to_string(), event.id.to_string());
                self.trace.record(TraceEvent::EventDiscarded { endpoint, event });
            }
        }
        self.trace.record(TraceEvent::EndpointEnabled { endpoint: endpoint.id.to_string() });
    }

    /// Restores dropped events and then enables the endpoint. It gives up after `steps_max` steps, and while an attempt is in
    /// progress.
    pub async fn restore(&self, number: usize, events_per_step: usize, steps_max: usize) {
        let Some(endpoint) = self.known_endpoint(number) else { return };
        if !self.is_disabled(&endpoint).await {
            return;
        }
        let (workspace, id) = (endpoint.workspace_id(), endpoint.id.clone());
        let mut request = RestoreRequest { below: None, limit: events_per_step, only_counts: false };
        for _ in 0..steps_max {
            let before = self.dropped(&endpoint).await;
            let reply = self.store.memory.restore(&workspace, &id, request).await;
            self.store.op_log.record(|| (Op::Restore(workspace.clone(), id.clone(), request), format_reply(&reply)));
            let after = self.dropped(&endpoint).await;
            for dropped in before.iter().filter(|dropped| !after.contains(dropped)) {
                self.trace.record(TraceEvent::EventRestored {
                    endpoint: id.to_string(),
                    event: dropped.event.id.to_string(),
                });
            }
            match reply.unwrap().progress {
                RestoreProgress::Below(seq) => {
                    request.below = Some(seq);
                    self.trace.record(TraceEvent::RestorationContinues { endpoint: id.to_string() });
                }
                RestoreProgress::Leased => return,
                RestoreProgress::Done { .. } => {
                    self.trace.record(TraceEvent::RestorationEnded { endpoint: id.to_string() });
                    return self.enable(number, false).await;
                }
            }
        }
    }

    /// The numbers and ids of an endpoint's waiting events.
    async fn waiting(&self, endpoint: &KnownEndpoint) -> Vec<(u64, EventId)> {
        let (mut waiting, mut next) = (Vec::new(), Some(0));
        while let Some(after) = next {
            let part = self.store.memory.history(&endpoint.workspace_id(), &endpoint.id, after, ALL).await.unwrap();
            let events = part.events.into_iter().filter(|event| event.state == EventState::Waiting);
            waiting.extend(events.map(|event| (event.seq, event.id)));
            next = part.next;
        }
        waiting
    }

    /// The same for waiting and dropped events.
    async fn undelivered(&self, endpoint: &KnownEndpoint) -> Vec<(u64, EventId)> {
        let dropped = self.dropped(endpoint).await.into_iter().map(|dropped| (dropped.seq, dropped.event.id));
        dropped.chain(self.waiting(endpoint).await).collect()
    }

    /// Takes a disabled endpoint over from another sender. It gives up after `steps_max` steps, and while an attempt is in
    /// progress.
    pub async fn hand_over(&self, number: usize, choice: usize, events_per_step: usize, steps_max: usize) {
        let Some(known) = self.known_endpoint(number) else { return };
        let waiting = self.waiting(&known).await;
        if waiting.is_empty() || !self.is_disabled(&known).await {
            return;
        }
        let (workspace, id, named) = (known.workspace_id(), known.id.clone(), &waiting[choice % waiting.len()].1);
        let Some(last_seq) = self.store.memory.find_waiting_seq(&workspace, &id, named).await.unwrap() else { return };
        let request = HandoverRequest { last_seq, limit: events_per_step };
        let (endpoint, after) = (|| id.to_string(), || named.to_string());
        for _ in 0..steps_max {
            let before = self.undelivered(&known).await;
            let reply = self.store.memory.hand_over(&workspace, &id, request).await;
            self.store.op_log.record(|| (Op::HandOver(workspace.clone(), id.clone(), request), format_reply(&reply)));
            let left = self.undelivered(&known).await;
            for (_, event) in before.iter().filter(|event| !left.contains(event)) {
                self.trace.record(TraceEvent::EventHandedOver {
                    endpoint: endpoint(),
                    event: event.to_string(),
                    after: after(),
                });
            }
            match reply.unwrap() {
                HandoverStep::More(_) => self.trace.record(TraceEvent::HandoverContinues { endpoint: endpoint() }),
                HandoverStep::Leased | HandoverStep::NotDisabled => return,
                HandoverStep::Done(_) => {
                    self.trace.record(TraceEvent::HandoverEnded { endpoint: endpoint(), after: after() });
                    return self.trace.record(TraceEvent::EndpointEnabled { endpoint: endpoint() });
                }
            }
        }
    }

    pub async fn delete_endpoint(&self, number: usize) {
        let Some(endpoint) = self.known_endpoint(number) else { return };
        self.workload.lock().unwrap().endpoints[number].deleted = true;
        self.apply(Op::DeleteEndpoint(endpoint.workspace_id(), endpoint.id.clone())).await;
        self.trace.record(TraceEvent::EndpointDeleted { endpoint: endpoint.id.to_string() });
    }

    /// Resends all dropped events in their old order.
    pub async fn recover(&self, number: usize) {
        let Some(endpoint) = self.known_endpoint(number) else { return };
        let events: Vec<_> = self.dropped(&endpoint).await.into_iter().map(|dropped| dropped.event.id).collect();
        let (workspace, id) = (endpoint.workspace_id(), endpoint.id.clone());
        self.apply(Op::Resend(workspace, id, ResendFrom::Dropped, events.clone())).await;
        for event in events {
            self.record_resent(&endpoint, event);
        }
    }

    /// Starts the first replay of an endpoint, or one after a stop, for all events that were dropped so far.
    pub async fn start_replay(&self, number: usize) {
        let Some(endpoint) = self.known_endpoint(number) else { return };
        let dropped = self.dropped(&endpoint).await;
        let last = self.store.memory.replay(&endpoint.workspace_id(), &endpoint.id).await.unwrap();
        let version = last.filter(|last| last.state == ReplayState::Cancelled).map_or(1, |last| last.version + 1);
        let replay = Replay {
            version,
            id: format!("replay-{version}"),
            filter: ReplayFilter { dropped: Some(true), ..ReplayFilter::default() },
            state: ReplayState::Running,
            created_ms: START_UNIX_MS + self.trace.now_ms(),
            matched: dropped.len() as u64,
            resent: 0,
            gaps: Vec::new(),
            selection: Default::default(),
            progress: Default::default(),
            after: 0,
            until: dropped.iter().map(|dropped| dropped.seq).max().unwrap_or(0),
        };
        if self.store.memory.put_replay(&endpoint.workspace_id(), &endpoint.id, &replay).await.unwrap() {
            self.trace.record(TraceEvent::ReplayStarted { endpoint: endpoint.id.to_string() });
        }
    }

    pub async fn stop_replay(&self, number: usize) {
        let Some(endpoint) = self.known_endpoint(number) else { return };
        let last = self.store.memory.replay(&endpoint.workspace_id(), &endpoint.id).await.unwrap();
        let Some(last) = last else { return };
        let cancelled = Replay { version: last.version + 1, state: ReplayState::Cancelled, ..last };
        self.store.memory.put_replay(&endpoint.workspace_id(), &endpoint.id, &cancelled).await.unwrap();
    }

    /// Resends a delivered or skipped event, but only if no copy of it is waiting. With two copies in a lane, the trace
    /// would not show which of them is sent.
    pub async fn resend(&self, number: usize, back: usize) {
        let Some(endpoint) = self.known_endpoint(number) else { return };
        let rows = self.store.memory.attempts(&endpoint.workspace_id(), &endpoint.id, None, ALL).await.unwrap();
        let finished = rows.into_iter().filter(|row| !matches!(row.row.outcome, Outcome::Failed(_)));
        let finished: Vec<EventId> = finished.map(|row| row.row.event_id.clone()).collect();
        let Some(event) = finished.get(back).cloned() else { return };
        let key = (endpoint.id.clone(), event.clone());
        let copies = 1 + self.workload.lock().unwrap().resend_counts.get(&key).unwrap_or(&0);
        if finished.iter().filter(|other| **other == event).count() == copies {
            let (workspace, id) = (endpoint.workspace_id(), endpoint.id.clone());
            let reply = self.apply(Op::Resend(workspace, id, ResendFrom::Kept, vec![event.clone()])).await;
            if reply.contains("done: [true]") {
                self.record_resent(&endpoint, event);
            }
        }
    }

    /// The event of the last attempt and its lane, if it still waits.
    async fn held_event(&self, endpoint: &KnownEndpoint) -> Option<(LaneId, EventId)> {
        let event = self.endpoint_state(endpoint).await?.last_attempt?.row.event_id;
        let located = self.store.memory.locate_event(&endpoint.workspace_id(), &endpoint.id, &event).await.unwrap();
        Some((located?.place?.lane, event))
    }

    /// Skips the event that keeps the longest lane waiting, or one that is held.
    pub async fn skip(&self, number: usize) {
        let Some(endpoint) = self.known_endpoint(number) else { return };
        let retrying = self.store.memory.retrying(&endpoint.workspace_id(), &endpoint.id, 1).await.unwrap();
        let mut blocking = retrying.into_iter().next().map(|RetryingLane { lane, event, .. }| (lane, event));
        if blocking.is_none() && self.policy.on_exhausted == OnExhausted::Hold {
            blocking = self.held_event(&endpoint).await;
        }
        let Some((lane, event)) = blocking else { return };
        if self.apply(Op::Unblock(lane, event.clone(), Unblock::Skip)).await.contains("true") {
            let (endpoint, event) = (endpoint.id.to_string(), event.to_string());
            self.trace.record(TraceEvent::EventDiscarded { endpoint, event });
        }
    }

    /// Retries that event now.
    pub async fn retry(&self, number: usize) {
        let Some(endpoint) = self.known_endpoint(number) else { return };
        let retrying = self.store.memory.retrying(&endpoint.workspace_id(), &endpoint.id, 1).await.unwrap();
        let Some(RetryingLane { lane, event, .. }) = retrying.into_iter().next() else { return };
        if self.apply(Op::Unblock(lane, event.clone(), Unblock::Retry)).await.contains("true") {
            self.trace.record(TraceEvent::EventRetried { endpoint: endpoint.id.to_string(), event: event.to_string() });
        }
    }

    /// Erases the data of a contact at an endpoint.
    pub async fn erase_contact(&self, number: usize, contact: u64) {
        let Some(endpoint) = self.known_endpoint(number) else { return };
        let (workspace, id) = (endpoint.workspace_id(), endpoint.id.clone());
        let history = self.store.memory.history(&workspace, &id, 0, ALL).await.unwrap().events.into_iter();
        let waiting = history.filter(|event| event.state == EventState::Waiting).map(|event| event.id);
        let dropped = self.dropped(&endpoint).await.into_iter().map(|dropped| dropped.event.id);
        let stored: BTreeSet<EventId> = waiting.chain(dropped).collect();
        if self.policy.archive.is_some_and(|archive| archive.holds_backlogs) {
            let erased = Erased::Events { key: 1, contact: ContactHash::of(&contact.to_string()).keyed(1) };
            self.store.memory.mark_erased(&workspace, &erased).await.unwrap();
            self.trace.record(TraceEvent::ContactErased { workspace: workspace.to_string(), contact });
        }
        self.apply(Op::EraseContact(workspace, id, ContactHash::of(&contact.to_string()))).await;
        for (_, published) in &self.workload.lock().unwrap().published {
            let TraceEvent::EventPublished { event, contact: Some(of), .. } = published else { continue };
            if *of == contact && stored.contains(&EventId::trusted(event.as_str())) {
                self.trace.record(TraceEvent::EventErased { endpoint: endpoint.id.to_string(), event: event.clone() });
            }
        }
    }

    fn record_resent(&self, endpoint: &KnownEndpoint, event: EventId) {
        self.trace.record(TraceEvent::EventResent { endpoint: endpoint.id.to_string(), event: event.to_string() });
        *self.workload.lock().unwrap().resend_counts.entry((endpoint.id.clone(), event)).or_default() += 1;
    }

    /// Deletes a workspace with its endpoints. It has the default plan until it gets another one.
    pub async fn delete_workspace(&self, number: usize) {
        self.apply(Op::DeleteWorkspace(workspace_id(number))).await;
        self.trace.record(TraceEvent::WorkspaceDeleted { workspace: workspace_id(number).to_string() });
        let entitled = self.policy.plans.includes_webhooks(None);
        let mut workload = self.workload.lock().unwrap();
        workload.entitled.insert(number, entitled);
        workload.default_rates.remove(&number);
        for endpoint in workload.endpoints.iter_mut().filter(|it| it.workspace == number && !it.deleted) {
            endpoint.deleted = true;
            self.trace.record(TraceEvent::EndpointDeleted { endpoint: endpoint.id.to_string() });
        }
        let workspace = workspace_id(number).to_string();
        self.trace.record(TraceEvent::PlanChanged { workspace, entitled });
    }

    /// Restores all plans and enables all endpoints, unless the scenario says otherwise.
    pub async fn restore_endpoints(&self, scenario: &Scenario) {
        self.set_plan(0, true).await;
        self.set_plan(1, !scenario.leave_without_plan).await;
        let count = self.workload.lock().unwrap().endpoints.len();
        for number in 0..count {
            // The backlog of a neighbour would take longer at its rate than a simulation waits.
            if scenario.small_workspace.is_some() {
                self.change_endpoint(number, EndpointChange::Rate(None)).await;
            }
            if !(scenario.leave_disabled && number == 0) {
                self.enable(number, false).await;
            }
        }
    }

    /// The number of events that wait for endpoints which are enabled or will recover.
    pub async fn deliverable_events(&self) -> u64 {
        let mut count = 0;
        for endpoint in self.known_endpoints() {
            let Some(state) = self.endpoint_state(&endpoint).await.filter(|state| !state.paused) else { continue };
            if state.disabled.is_none() || state.health.probe.is_some() {
                count += state.backlog_events;
            }
        }
        count
    }

    /// Records the final state as the API shows it.
    pub async fn trace_final_state(&self, scenario: &Scenario) {
        for endpoint in self.known_endpoints().into_iter().filter(|endpoint| !endpoint.deleted) {
            let (workspace, id) = (endpoint.workspace_id(), endpoint.id.clone());
            self.apply(Op::GetEndpoint(workspace.clone(), id.clone())).await;
            self.apply(Op::ListAttempts(workspace.clone(), id.clone())).await;
            self.apply(Op::ListDropped(workspace.clone(), id.clone())).await;
            for attempt in self.store.memory.attempts(&workspace, &id, None, ALL).await.unwrap().into_iter().rev() {
                self.trace.record(TraceEvent::LogRow {
                    endpoint: id.to_string(),
                    event: attempt.row.event_id.to_string(),
                    attempt: attempt.row.attempt,
                    outcome: attempt.row.outcome.as_str(),
                });
            }
            for DroppedEvent { event, reason, .. } in self.dropped(&endpoint).await {
                let bytes = event.body.len() as u64;
                let (event, reason) = (event.id.to_string(), DropReason::as_str(reason).to_owned());
                self.trace.record(TraceEvent::InDroppedList { endpoint: id.to_string(), event, reason, bytes });
            }
            if let Some(state) = self.endpoint_state(&endpoint).await {
                self.trace.record(TraceEvent::EndpointState {
                    endpoint: id.to_string(),
                    backlog_events: state.backlog_events,
                    status: state.status().as_str().to_owned(),
                });
            }
        }
        for workspace in (0..scenario.workspaces()).map(workspace_id) {
            self.apply(Op::GetQuota(workspace.clone())).await;
            let quota = self.store.memory.quota(&workspace).await.unwrap();
            let by_endpoint = quota.by_endpoint.iter().map(|(id, count)| (id.to_string(), *count)).collect();
            self.trace.record(TraceEvent::QuotaUse { workspace: workspace.to_string(), used: quota.used, by_endpoint });
        }
        self.trace.record(TraceEvent::QueueDepth { messages: self.broker.depth() });
    }

    async fn apply(&self, op: Op) -> String {
        self.store.op_log.apply(&self.store.memory, op).await
    }

    async fn endpoint_state(&self, endpoint: &KnownEndpoint) -> Option<Endpoint> {
        self.store.memory.endpoint(&endpoint.workspace_id(), &endpoint.id).await.unwrap()
    }

    async fn is_disabled(&self, endpoint: &KnownEndpoint) -> bool {
        self.endpoint_state(endpoint).await.is_some_and(|state| state.disabled.is_some())
    }

    async fn dropped(&self, endpoint: &KnownEndpoint) -> Vec<DroppedEvent> {
        self.store.memory.dropped(&endpoint.workspace_id(), &endpoint.id, Seek::First, ALL).await.unwrap()
    }

    fn known_endpoints(&self) -> Vec<KnownEndpoint> {
        self.workload.lock().unwrap().endpoints.clone()
    }

    /// An endpoint that has been created and not deleted.
    fn known_endpoint(&self, number: usize) -> Option<KnownEndpoint> {
        self.known_endpoints().into_iter().nth(number).filter(|endpoint| !endpoint.deleted)
    }
}

fn message(workspace: &WorkspaceId, event_type: &str, event: &str, body: String) -> OutgoingMessage {
    let (event_type, event) = (EventType::trusted(event_type), EventId::trusted(event));
    OutgoingMessage::event("recadero.events", workspace, &event_type, Some(&event), Bytes::from(body))
}
