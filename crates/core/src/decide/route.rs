//! Routing: which lanes receive an event.

use std::cell::LazyCell;
use std::collections::{HashMap, HashSet};

use serde::{Deserialize, Serialize};

use super::conditions::{Conditions, Content};
use super::event::Event;
use super::ids::{ContactHash, EndpointId, EventType, LaneId, WorkspaceId};
use super::policy::Plans;
use super::subscription::{self, ALL_EVENTS};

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
#[allow(missing_docs, reason = "the names say it")]
pub struct Route {
    pub endpoint: EndpointId,
    /// The subscribed event types; `*` stands for all.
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
    fn is_subscribed(&self, event_type: &EventType) -> bool {
        subscription::is_subscribed(&self.events, event_type)
    }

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
    /// For each event type, the indexes of the subscribed routes that have a condition for it.
    with_condition: HashMap<EventType, Vec<usize>>,
}

impl From<Routing> for RoutingTable {
    fn from(routing: Routing) -> Self {
        let named = routing.routes.iter().flat_map(|route| &route.events);
        let mut by_type: HashMap<EventType, Vec<usize>> = named.map(|name| (name.clone(), Vec::new())).collect();
        let mut to_all_types = Vec::new();
        let mut with_condition: HashMap<EventType, Vec<usize>> = HashMap::new();
        for (index, route) in routing.routes.iter().enumerate() {
            for (event_type, _) in route.conditions.iter().filter(|(event_type, _)| route.is_subscribed(event_type)) {
                with_condition.entry(event_type.clone()).or_default().push(index);
            }
            if route.is_subscribed(&EventType::trusted(ALL_EVENTS)) {
                by_type.values_mut().for_each(|routes| routes.push(index));
                to_all_types.push(index);
                continue;
            }
            for event_type in route.events.iter().collect::<HashSet<_>>() {
                by_type.entry(event_type.clone()).or_default().push(index);
            }
        }
        Self { by_type, to_all_types, with_condition, routing }
    }
}

impl RoutingTable {
    /// The version of the routing.
    pub fn version(&self) -> u64 {
        self.routing.version
    }

    /// The lanes that receive an event: one for each endpoint that wants it, and none if the plan does not include
    /// webhooks.
    pub fn lanes(&self, event: &Event, plans: &Plans) -> Vec<LaneId> {
        self.receivers(event, plans).map(|route| route.lane(&event.workspace, event.contact)).collect()
    }

    /// The number of lanes that receive an event.
    pub fn lane_count(&self, event: &Event, plans: &Plans) -> usize {
        self.receivers(event, plans).count()
    }

    /// The number of endpoints that subscribe to an event type, whatever their conditions.
    pub fn subscriber_count(&self, event_type: &EventType, plans: &Plans) -> usize {
        self.subscribed(event_type, plans).len()
    }

    /// The endpoints that subscribe to an event type and have a condition for it.
    pub fn with_condition(&self, event_type: &EventType, plans: &Plans) -> impl Iterator<Item = &EndpointId> {
        let indexes = self.with_condition.get(event_type);
        let indexes = indexes.filter(|_| plans.includes_webhooks(self.routing.plan.as_deref()));
        indexes.into_iter().flatten().map(|index| &self.routing.routes[*index].endpoint)
    }

    fn receivers<'a>(&'a self, event: &'a Event, plans: &Plans) -> impl Iterator<Item = &'a Route> {
        let content = LazyCell::new(|| Content::new(std::str::from_utf8(&event.body).unwrap_or("{}")));
        let routes = self.subscribed(&event.event_type, plans).iter().map(|index| &self.routing.routes[*index]);
        routes.filter(move |route| route.conditions.is_empty() || route.conditions.accept(&event.event_type, &content))
    }

    fn subscribed(&self, event_type: &EventType, plans: &Plans) -> &[usize] {
        match plans.includes_webhooks(self.routing.plan.as_deref()) {
            true => self.by_type.get(event_type).unwrap_or(&self.to_all_types),
            false => &[],
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::ids::EventId;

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
