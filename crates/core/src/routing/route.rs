//! Routing: which lanes receive an event.

use std::borrow::Cow;
use std::cell::LazyCell;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::conditions::{Conditions, Content};
use crate::events::event::Event;
use crate::events::event_types::EventTypes;
use crate::ids::{ContactHash, EndpointId, EventType, LaneId, WorkspaceId};
use crate::settings::policy::Plans;
use crate::settings::subscription::{self, ALL_EVENTS};

/// The routing configuration of a workspace. Routers cache it. The store refuses an append that was routed with an
/// outdated version, and returns the current one.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Routing {
    /// Increases with every change of plan, subscriptions or lanes. Stored versions start at 1.
    pub version: u64,
    /// The workspace's plan; `None` if it was never set.
    pub plan: Option<String>,
    /// The workspace's endpoints, in order of creation.
    pub routes: Vec<Route>,
}

/// The version of a routing after a change: the time in Unix milliseconds, or the current version plus one if that is
/// higher. If a failover loses a change, the next one therefore does not get the version that routers have cached.
pub fn next_routing_version(current: u64, now_ms: u64) -> u64 {
    now_ms.max(current + 1)
}

/// The routing configuration of an endpoint.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Route {
    pub endpoint: EndpointId,
    /// The subscribed event types and wildcards; `*` stands for all known types.
    pub events: Vec<EventType>,
    /// The number of the newest lane generation.
    #[serde(rename = "layout")]
    pub generation: u32,
    /// The number of lanes in that generation, 1 to 64.
    pub lanes: u16,
    /// Which events of the subscribed types the endpoint wants.
    #[serde(default, skip_serializing_if = "Conditions::is_empty")]
    pub conditions: Conditions,
}

impl Routing {
    /// The size of all conditions in bytes.
    pub fn conditions_size(&self) -> usize {
        self.routes.iter().map(|route| route.conditions.size()).sum()
    }
}

impl Route {
    /// The lane for a contact's events. Events without a contact use lane 0.
    pub fn lane(&self, workspace: &WorkspaceId, contact: Option<ContactHash>) -> LaneId {
        let lanes = u64::from(self.lanes.max(1));
        let index = contact.map_or(0, |ContactHash(hash)| hash % lanes);
        LaneId {
            workspace: workspace.clone(),
            endpoint: self.endpoint.clone(),
            generation: self.generation,
            index: u16::try_from(index).expect("a remainder of a u16 fits into a u16"),
        }
    }
}

/// A [`Routing`] indexed by event type. A workspace can have a thousand endpoints, and most events go to only a few.
#[derive(Default, Debug)]
pub struct RoutingTable {
    routing: Routing,
    /// For each event type that a route names, the indexes of the subscribed routes.
    by_type: HashMap<EventType, Vec<usize>>,
    /// The indexes of the routes that subscribe to all event types.
    to_all_types: Vec<usize>,
    /// For the prefix of each wildcard, the indexes of the routes that have it.
    by_prefix: HashMap<String, Vec<usize>>,
    /// The sorted types that `*` stands for, if events can have others.
    covered_by_all: Option<Arc<[EventType]>>,
    /// Whether any route has a condition.
    has_conditions: bool,
}

impl From<Routing> for RoutingTable {
    fn from(routing: Routing) -> Self {
        let named = routing.routes.iter().flat_map(|route| &route.events);
        let mut by_type: HashMap<EventType, Vec<usize>> = named.map(|name| (name.clone(), Vec::new())).collect();
        let mut to_all_types = Vec::new();
        let mut by_prefix: HashMap<String, Vec<usize>> = HashMap::new();
        for (index, route) in routing.routes.iter().enumerate() {
            for prefix in route.events.iter().filter_map(|wanted| subscription::wildcard_prefix(wanted.as_str())) {
                by_prefix.entry(prefix.to_owned()).or_default().push(index);
            }
            if route.events.iter().any(|wanted| wanted.as_str() == ALL_EVENTS) {
                by_type.values_mut().for_each(|routes| routes.push(index));
                to_all_types.push(index);
                continue;
            }
            for event_type in route.events.iter().collect::<HashSet<_>>() {
                by_type.entry(event_type.clone()).or_default().push(index);
            }
        }
        let has_conditions = routing.routes.iter().any(|route| !route.conditions.is_empty());
        Self { by_type, to_all_types, by_prefix, covered_by_all: None, has_conditions, routing }
    }
}

impl RoutingTable {
    /// Indexes a routing for an installation that may accept unknown types, which `*` does not include.
    pub fn new(routing: Routing, types: &EventTypes) -> Self {
        Self { covered_by_all: types.covered_by_all(), ..routing.into() }
    }

    /// The version of the routing.
    pub fn version(&self) -> u64 {
        self.routing.version
    }

    /// Whether the workspace's plan is one of those that include webhooks.
    pub fn is_entitled(&self, plans: &Plans) -> bool {
        plans.includes_webhooks(self.routing.plan.as_deref())
    }

    /// The lanes that receive an event: one for each endpoint that wants it, and none if the plan does not include
    /// webhooks.
    pub fn lanes(&self, event: &Event, plans: &Plans) -> Vec<LaneId> {
        let receivers = self.decisions(event, plans, 0).flatten();
        receivers.map(|route| route.lane(&event.workspace, event.contact)).collect()
    }

    /// The number of lanes that receive an event.
    pub fn lane_count(&self, event: &Event, plans: &Plans) -> usize {
        self.decisions(event, plans, 0).flatten().count()
    }

    /// The number of endpoints that subscribe to an event type, whatever their conditions.
    pub fn subscriber_count(&self, event_type: &EventType, plans: &Plans) -> usize {
        self.subscribed(event_type, plans).len()
    }

    /// Whether a subscription to `*` would get the events of a type.
    pub fn is_covered_by_all(&self, event_type: &EventType, plans: &Plans) -> bool {
        self.is_entitled(plans) && !self.is_unknown(event_type)
    }

    /// The endpoints that subscribe to an event type and have a condition for it.
    pub fn with_condition(&self, event_type: &EventType, plans: &Plans) -> impl Iterator<Item = &EndpointId> {
        let indexes = if self.has_conditions { self.subscribed(event_type, plans) } else { Cow::default() };
        let routes = (0..indexes.len()).map(move |position| &self.routing.routes[indexes[position]]);
        routes.filter(|route| route.conditions.covering(event_type).next().is_some()).map(|route| &route.endpoint)
    }

    /// For each subscribed endpoint from the position `first` on, its route if it wants the event. Conditions are applied as the
    /// iterator advances.
    pub fn decisions<'a>(
        &'a self,
        event: &'a Event,
        plans: &Plans,
        first: usize,
    ) -> impl ExactSizeIterator<Item = Option<&'a Route>> {
        let content = LazyCell::new(|| Content::new(std::str::from_utf8(&event.body).unwrap_or("{}")));
        let indexes = self.subscribed(&event.event_type, plans);
        (first..indexes.len()).map(move |position| {
            let route = &self.routing.routes[indexes[position]];
            let wants_it = route.conditions.is_empty() || route.conditions.accept(&event.event_type, &content);
            wants_it.then_some(route)
        })
    }

    fn subscribed(&self, event_type: &EventType, plans: &Plans) -> Cow<'_, [usize]> {
        match self.is_entitled(plans) {
            true => self.with_wildcards(event_type, self.without_wildcards(event_type)),
            false => Cow::default(),
        }
    }

    /// The routes that name a type, or include it with `*`.
    fn without_wildcards(&self, event_type: &EventType) -> Cow<'_, [usize]> {
        let indexes = self.by_type.get(event_type);
        if !self.is_unknown(event_type) {
            return Cow::Borrowed(indexes.unwrap_or(&self.to_all_types));
        }
        let names_it = |index: &usize| self.routing.routes[*index].events.contains(event_type);
        indexes.into_iter().flatten().copied().filter(names_it).collect()
    }

    /// Adds the routes with a wildcard for a type. A route that subscribes to it in several ways is there once.
    fn with_wildcards<'a>(&self, event_type: &EventType, mut indexes: Cow<'a, [usize]>) -> Cow<'a, [usize]> {
        if self.by_prefix.is_empty() {
            return indexes;
        }
        let name = event_type.as_str();
        for routes in name.match_indices('.').filter_map(|(dot, _)| self.by_prefix.get(&name[..=dot])) {
            let indexes = indexes.to_mut();
            indexes.extend(routes);
            indexes.sort();
            indexes.dedup();
        }
        indexes
    }

    fn is_unknown(&self, event_type: &EventType) -> bool {
        self.covered_by_all.as_ref().is_some_and(|known| known.binary_search(event_type).is_err())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::events::event_types::UnknownEventTypes;
    use crate::ids::EventId;

    fn event(event_type: &str, body: &'static str) -> Event {
        Event {
            id: EventId::trusted("e"),
            event_type: EventType::trusted(event_type),
            workspace: WorkspaceId::trusted("w"),
            contact: None,
            traceparent: None,
            body: body.into(),
        }
    }

    fn route(index: usize, names: &[&str]) -> Route {
        Route {
            endpoint: EndpointId::trusted(index.to_string()),
            events: names.iter().map(|name| EventType::trusted(*name)).collect(),
            generation: 1,
            lanes: 1,
            conditions: Conditions::default(),
        }
    }

    #[test]
    fn an_event_that_does_not_fulfil_a_condition_goes_to_the_other_endpoints() {
        let conditions: Conditions = serde_json::from_str(r#"{"a":{"source":["api"]}}"#).expect("conditions");
        let routes = vec![route(0, &["a"]), Route { conditions, ..route(1, &["*"]) }];
        let plans = Plans { entitled: vec!["advanced".to_owned()], default: "advanced".to_owned() };
        let table = RoutingTable::from(Routing { version: 1, plan: None, routes });
        for (event, expected) in [
            (event("a", r#"{"source":"api"}"#), 2),
            (event("a", r#"{"source":"user"}"#), 1),
            (event("a", "{}"), 1),
            (event("b", "{}"), 1),
        ] {
            assert_eq!((table.lanes(&event, &plans).len(), table.lane_count(&event, &plans)), (expected, expected));
        }
        assert_eq!(table.subscriber_count(&EventType::trusted("a"), &plans), 2);
    }

    #[test]
    fn wildcards_include_unknown_types_and_an_asterisk_alone_does_not() {
        let names = [&["*"][..], &["a.*"], &["a.b.*", "a.*", "a.b.c"], &["*", "a.b.*"], &["a.x"], &["*", "z"]];
        let routes = names.iter().enumerate().map(|(index, names)| route(index, names)).collect();
        let types = EventTypes::new([EventType::trusted("a.known")]).with_unknown(UnknownEventTypes::Accept);
        let table = RoutingTable::new(Routing { version: 1, plan: None, routes }, &types);
        let plans = Plans { entitled: vec!["*".to_owned()], default: "none".to_owned() };
        for (event_type, expected) in
            [("a.known", "01235"), ("a.x", "124"), ("a.b.c", "123"), ("a.b", "12"), ("a", ""), ("ab.c", ""), ("z", "5")]
        {
            let lanes = table.lanes(&event(event_type, "{}"), &plans);
            assert_eq!(lanes.iter().map(|lane| lane.endpoint.as_str()).collect::<String>(), expected, "{event_type}");
        }
    }

    #[test]
    fn events_go_to_all_subscribed_endpoints_in_order_of_creation() {
        let names = [&["a", "b"][..], &["*"], &["b", "b"], &["b", "*"], &[]];
        let routes = names.iter().enumerate().map(|(index, names)| route(index, names));
        let plans = Plans { entitled: vec!["advanced".to_owned()], default: "none".to_owned() };
        let routing = Routing { version: 1, plan: Some("advanced".to_owned()), routes: routes.collect() };
        let table = RoutingTable::from(routing.clone());
        for (event_type, expected) in [("a", "013"), ("b", "0123"), ("c", "13")] {
            let event = event(event_type, "{}");
            let lanes = table.lanes(&event, &plans);
            let endpoints: String = lanes.iter().map(|lane| lane.endpoint.as_str()).collect();
            assert_eq!((&*endpoints, table.lane_count(&event, &plans)), (expected, expected.len()));
        }
        let unentitled = RoutingTable::from(Routing { plan: None, ..routing });
        assert_eq!(unentitled.lane_count(&event("a", "{}"), &plans), 0);
    }
}
