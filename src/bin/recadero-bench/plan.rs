//! Determines the endpoints, the events, and which endpoints receive which event.
//!
//! Endpoints are divided into *groups*. All endpoints of a group receive the same events, and the groups get events in
//! turn. The group, the contact and the order of an event therefore follow from its number, and neither the publisher
//! nor the receivers need a list of events. On a [`platform`], each workspace is one group, and large ones get more events.

use std::ops::Range;
use std::sync::LazyLock;

use anyhow::{Context, ensure};
use bytes::Bytes;

use super::content::{self, Content};
use super::platform;
use recadero_core::attempts::batch::BatchLimits;
use recadero_core::ids::{EndpointId, EventId, EventType, WorkspaceId};
use recadero_core::routing::conditions::{Conditions, Pattern};

/// The number of contacts per lane. With several, the lanes of an endpoint get about the same number of events.
const CONTACTS_PER_LANE: u64 = 8;

/// The maximum number of groups in a workspace. Each group needs its own event type, and the option for event types has
/// a limit on the length of its list.
pub const GROUPS_MAX: u64 = 256;

/// The maximum number of deliveries in a run. The tally needs memory for each.
const DELIVERIES_MAX: u64 = 1 << 30;

/// The length of [`FILLER`]. It has no common divisor with typical numbers of endpoints.
const FILLER_BYTES: u64 = 8_191;

/// Pseudo-random text for the bodies. Each body starts at a different offset. If bodies differed only in a few bytes,
/// they would collide in the string table of Redis's Lua, which hashes only some of a string's bytes.
static FILLER: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let mut state = 0_u64;
    let letter = |_| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        b"abcdefghijklmnopqrstuvwxyz      "[usize::try_from(state >> 59).unwrap_or_default()]
    };
    (0..FILLER_BYTES).map(letter).collect()
});

/// A condition that all events fulfil.
const CONDITION: &str = r#"{"contact":{"id":[{"prefix":"c"}]}}"#;

/// The maximum size of an event that the service can be configured to accept.
pub const PAYLOAD_BYTES_MAX: usize = 16 << 20;

/// The endpoints and events of a run.
#[derive(Clone, Copy, Debug)]
pub struct Plan {
    endpoints: u64,
    /// The number of endpoints that receive events.
    active: u64,
    workspaces: u64,
    fan_out: u64,
    lanes: u16,
    hanging: u64,
    failing: u64,
    conditional: u64,
    payload: usize,
    content: Content,
    batch: Option<BatchLimits>,
    is_platform: bool,
    has_warm_up: bool,
}

/// How an endpoint responds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Behaviour {
    /// With 200, at once.
    Answers,
    /// Not at all, after the measurement has started.
    Hangs,
    /// With 500, at once.
    Fails,
}

/// An event to publish.
#[derive(Debug)]
pub struct Event {
    pub workspace: WorkspaceId,
    pub event_type: EventType,
    pub id: EventId,
    pub body: Bytes,
}

impl Plan {
    /// Creates a plan. Fails if the numbers do not fit together.
    pub fn new(options: &super::Load) -> anyhow::Result<Self> {
        let super::Load { endpoints, active, workspaces, fan_out, lanes, payload, .. } = *options;
        let super::Load { hanging, failing, conditions, content, batch, .. } = *options;
        // Each workspace has room for the most endpoints, and some have fewer.
        let (endpoints, fan_out) = match options.platform {
            true => (workspaces * platform::ENDPOINTS_MAX, platform::ENDPOINTS_MAX),
            false => (endpoints, fan_out),
        };
        ensure!(!options.sparse || options.rate > 0, "--sparse needs a --rate above 0");
        ensure!(
            endpoints.is_multiple_of(workspaces * fan_out),
            "--endpoints must be a multiple of --workspaces × --fan-out"
        );
        let active = active.unwrap_or(endpoints);
        ensure!(
            active <= endpoints && active.is_multiple_of(fan_out),
            "--active must be a multiple of --fan-out and at most --endpoints"
        );
        for (name, share) in [("hanging", hanging), ("failing", failing)] {
            ensure!((0.0..1.0).contains(&share), "--{name} must be at least 0 and less than 1");
        }
        ensure!((0.0..=1.0).contains(&conditions), "--conditions must be from 0 to 1");
        ensure!(payload <= PAYLOAD_BYTES_MAX, "--payload must be at most {PAYLOAD_BYTES_MAX}");
        let count = |share: f64| (endpoints as f64 * share).round() as u64;
        let (hanging, failing, conditional) = (count(hanging), count(failing), count(conditions));
        ensure!(hanging + failing < endpoints, "--hanging and --failing leave no endpoint to measure");
        let plan = Self {
            endpoints,
            active,
            workspaces,
            fan_out,
            lanes,
            hanging,
            failing,
            conditional,
            payload,
            content,
            batch,
            is_platform: options.platform,
            has_warm_up: options.warm || options.rate > 0,
        };
        ensure!(
            plan.groups() / workspaces <= GROUPS_MAX,
            "more than {GROUPS_MAX} groups of endpoints per workspace; increase --workspaces or --fan-out"
        );
        Ok(plan)
    }

    pub fn workspaces(&self) -> u64 {
        self.workspaces
    }

    pub fn lanes(&self) -> u16 {
        self.lanes
    }

    pub fn batch(&self) -> Option<BatchLimits> {
        self.batch
    }

    /// The number of groups in all workspaces.
    fn groups(&self) -> u64 {
        self.endpoints / self.fan_out
    }

    /// The number of groups that receive events.
    pub fn active_groups(&self) -> u64 {
        self.active / self.fan_out
    }

    /// The number of first events, one for each group, which fill caches and open connections. They are not measured.
    pub fn warm_up(&self) -> u64 {
        if self.has_warm_up { self.active_groups() } else { 0 }
    }

    /// The group that receives an event.
    fn group_of(&self, event: u64) -> u64 {
        if self.is_platform && event >= self.warm_up() {
            platform::workspace_of(event, self.workspaces)
        } else {
            event % self.active_groups()
        }
    }

    fn members_of(&self, group: u64) -> Range<u64> {
        if self.is_platform { platform::endpoints_of(group) } else { group * self.fan_out..(group + 1) * self.fan_out }
    }

    /// The event types, one for each group of a workspace. All workspaces use the same ones.
    pub fn event_types(&self) -> impl Iterator<Item = EventType> {
        (0..self.groups() / self.workspaces).map(event_type)
    }

    /// The id of a workspace.
    pub fn workspace(&self, number: u64) -> WorkspaceId {
        WorkspaceId::trusted(format!("bench-{number}"))
    }

    /// The workspace, id and subscription of an endpoint.
    pub fn endpoint(&self, endpoint: u64) -> (WorkspaceId, EndpointId, EventType) {
        let group = endpoint / self.fan_out;
        let id = EndpointId::trusted(format!("ep_{endpoint}"));
        (self.workspace(group % self.workspaces), id, event_type(group / self.workspaces))
    }

    /// The endpoints of a workspace.
    pub fn endpoints_of(self, workspace: u64) -> impl Iterator<Item = u64> {
        let groups = (workspace..self.groups()).step_by(usize::try_from(self.workspaces).unwrap_or(usize::MAX));
        groups.flat_map(move |group| self.members_of(group))
    }

    /// The conditions of an endpoint. Endpoints that have one are distributed evenly among the others.
    pub fn conditions(&self, endpoint: u64) -> Conditions {
        let before = |endpoint: u64| endpoint * self.conditional / self.endpoints;
        let mut conditions = Conditions::default();
        if before(endpoint + 1) > before(endpoint) {
            conditions.set(self.endpoint(endpoint).2, Pattern::parse(CONDITION).ok());
        }
        conditions
    }

    /// How an endpoint responds. Hanging and failing endpoints are distributed evenly among the others.
    pub fn behaviour(&self, endpoint: u64) -> Behaviour {
        let unhealthy = self.hanging + self.failing;
        let unhealthy_before = |endpoint: u64| endpoint * unhealthy / self.endpoints;
        let hanging_before = |index: u64| index * self.hanging / unhealthy;
        let index = unhealthy_before(endpoint);
        if endpoint >= self.endpoints || unhealthy_before(endpoint + 1) == index {
            Behaviour::Answers
        } else if hanging_before(index + 1) > hanging_before(index) {
            Behaviour::Hangs
        } else {
            Behaviour::Fails
        }
    }

    /// Creates an event. Numbers start at 0.
    pub fn event(&self, number: u64) -> Event {
        let group = self.group_of(number);
        let event_type = event_type(group / self.workspaces);
        let contact = (number / self.active_groups()) % self.contacts();
        let workspace = self.workspace(group % self.workspaces);
        if self.content != Content::Letters {
            let (id, body) = content::varied(self.content, number, event_type.as_str(), contact, self.payload);
            return Event { workspace, event_type, id, body: body.into() };
        }
        let head =
            format!(r#"{{"event_type":"{event_type}","event_id":"{number}","contact":{{"id":"c{contact}"}},"text":""#);
        let mut body = head.into_bytes();
        let filled = self.payload.saturating_sub(2).max(body.len());
        let offset = usize::try_from(number % FILLER_BYTES).unwrap_or_default();
        while body.len() < filled {
            let start = if body.len() < FILLER.len() { offset } else { 0 };
            let length = (filled - body.len()).min(FILLER.len() - start);
            body.extend_from_slice(&FILLER[start..start + length]);
        }
        body.extend_from_slice(b"\"}");
        let id = EventId::trusted(number.to_string());
        Event { workspace, event_type, id, body: body.into() }
    }

    /// The number of deliveries of these events to endpoints that answer.
    pub fn deliveries(&self, events: u64) -> anyhow::Result<u64> {
        let healthy =
            |group| self.members_of(group).filter(|it| self.behaviour(*it) == Behaviour::Answers).count() as u64;
        if self.is_platform {
            return Ok((0..events).map(|event| healthy(self.group_of(event))).sum());
        }
        let of_group = |group: u64| {
            healthy(group) * (events / self.active_groups() + u64::from(group < events % self.active_groups()))
        };
        let total = (0..self.active_groups()).try_fold(0_u64, |sum, group| sum.checked_add(of_group(group)));
        total.filter(|total| *total <= DELIVERIES_MAX).with_context(|| format!("more than {DELIVERIES_MAX} deliveries"))
    }

    /// The position of a delivery. `None` if the endpoint must not receive the event.
    pub fn position(&self, endpoint: u64, number: u64) -> Option<Position> {
        self.members_of(self.group_of(number)).contains(&endpoint).then(|| Position {
            sequence: endpoint * self.contacts() + number / self.active_groups() % self.contacts(),
            delivery: number.saturating_mul(self.fan_out).saturating_add(endpoint % self.fan_out),
        })
    }

    /// The number of ordered sequences: one for each endpoint and contact.
    pub fn sequences(&self) -> u64 {
        self.active * self.contacts()
    }

    /// The upper bound of [`Position::delivery`] for these events.
    pub fn delivery_bound(&self, events: u64) -> u64 {
        events * self.fan_out
    }

    /// The number of contacts per endpoint. With a single lane all events must be in order, so there is one contact.
    fn contacts(&self) -> u64 {
        if self.lanes == 1 { 1 } else { u64::from(self.lanes) * CONTACTS_PER_LANE }
    }
}

/// The position of a delivery in the run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Position {
    /// The sequence within which events must arrive in order.
    pub sequence: u64,
    /// The unique number of the delivery.
    pub delivery: u64,
}

fn event_type(group: u64) -> EventType {
    EventType::trusted(format!("bench.{group}"))
}

#[cfg(test)]
mod tests {
    use recadero_core::routing::conditions::Content;

    use super::*;
    use crate::Load;

    fn plan(endpoints: u64, workspaces: u64, fan_out: u64, lanes: u16, hanging: f64) -> Plan {
        let load = Load { endpoints, workspaces, fan_out, lanes, hanging, ..Load::default() };
        Plan::new(&load).unwrap()
    }

    #[test]
    fn only_the_endpoints_of_its_group_receive_an_event() {
        let plan = plan(12, 2, 3, 1, 0.0);
        for number in 0..20 {
            let event = plan.event(number);
            let is_subscribed = |endpoint: &u64| {
                let (workspace, _, event_type) = plan.endpoint(*endpoint);
                workspace == event.workspace && event_type == event.event_type
            };
            let is_planned = |endpoint: &u64| plan.position(*endpoint, number).is_some();
            let subscribed: Vec<_> = (0..12).filter(is_subscribed).collect();
            assert_eq!((subscribed.len(), &subscribed), (3, &(0..12).filter(is_planned).collect()));
        }
    }

    #[test]
    fn every_delivery_has_a_unique_number() {
        let plan = plan(12, 2, 3, 4, 0.0);
        let all = (0..50).flat_map(|number| (0..12).filter_map(move |endpoint| plan.position(endpoint, number)));
        let mut deliveries: Vec<_> = all.map(|position| position.delivery).collect();
        deliveries.sort_unstable();
        deliveries.dedup();
        assert_eq!(deliveries.len() as u64, plan.deliveries(50).unwrap());
        assert!(deliveries.iter().all(|delivery| *delivery < plan.delivery_bound(50)));
    }

    #[test]
    fn the_warm_up_of_a_platform_reaches_each_workspace() {
        let plan = Plan::new(&Load { platform: true, warm: true, workspaces: 50, ..Load::default() }).unwrap();
        assert!(
            (0..plan.warm_up()).map(|number| plan.event(number).workspace).eq((0..50).map(|it| plan.workspace(it)))
        );
    }

    #[test]
    fn inactive_endpoints_receive_nothing() {
        let load = Load { endpoints: 12, active: Some(4), fan_out: 2, ..Load::default() };
        let plan = Plan::new(&load).unwrap();
        assert_eq!(plan.deliveries(50).unwrap(), 100);
        let receivers =
            (0..50).flat_map(|number| (0..12).filter(move |endpoint| plan.position(*endpoint, number).is_some()));
        assert_eq!(receivers.collect::<std::collections::BTreeSet<_>>(), (0..4).collect());
    }

    #[test]
    fn hanging_and_failing_endpoints_have_their_shares_and_their_deliveries_do_not_count() {
        let load = Load { endpoints: 10, hanging: 0.2, failing: 0.3, ..Load::default() };
        let plan = Plan::new(&load).unwrap();
        let count = |behaviour| (0..10).filter(|endpoint| plan.behaviour(*endpoint) == behaviour).count();
        assert_eq!((count(Behaviour::Hangs), count(Behaviour::Fails), count(Behaviour::Answers)), (2, 3, 5));
        assert_eq!(plan.deliveries(100).unwrap(), 50);
    }

    #[test]
    fn events_fulfil_the_conditions_of_the_share_that_has_them() {
        let plan = Plan::new(&Load { endpoints: 20, conditions: 0.1, ..Load::default() }).unwrap();
        let conditional: Vec<_> = (0..20).filter(|endpoint| !plan.conditions(*endpoint).is_empty()).collect();
        assert_eq!(conditional, [9, 19]);
        let event = plan.event(9);
        assert!(plan.conditions(9).accept(&event.event_type, &Content::new(std::str::from_utf8(&event.body).unwrap())));
    }

    #[test]
    fn a_body_is_json_of_the_configured_size() {
        let body = plan(1, 1, 1, 1, 0.0).event(7).body;
        assert_eq!(body.len(), Load::default().payload);
        assert_eq!(serde_json::from_slice::<serde_json::Value>(&body).unwrap()["event_id"], "7");
    }
}
