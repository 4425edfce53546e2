//! Changes one route in the stored routing of a workspace.
//!
//! The other routes are moved as text. Parsing a thousand of them would take longer than the rest of the change.
//!
//! Even moving them for each new endpoint would make a large import take quadratic time. Such routes are stored behind the
//! JSON, until the next change of another kind or until there are many. Each is [`SEPARATOR`], the version that it gives the
//! routing, a space and its JSON.

use std::borrow::Cow;
use std::collections::BTreeMap;

use recadero_core::routing::route::Route;
use recadero_core::store::Result;
use serde_json::value::RawValue;

use crate::connection::reply::corrupt;
use crate::encoding::json::to_json;
use crate::encoding::unknown_fields::to_json_over;
use crate::schema::constants::FIRST_ROUTING_VERSION;

/// Precedes an added route. JSON never contains it.
const SEPARATOR: char = '\0';

/// A route as it is stored behind a routing.
pub(crate) fn added_route(route: &Route, version: u64) -> Vec<u8> {
    [format!("{SEPARATOR}{version} ").into_bytes(), to_json(route)].concat()
}

/// The JSON of a stored routing, with the routes that were added behind it.
pub(crate) fn with_added_routes(stored: &str) -> Result<Cow<'_, str>> {
    let Some((json, added)) = stored.split_once(SEPARATOR) else { return Ok(Cow::Borrowed(stored)) };
    let mut routing = RoutingText::parse(json)?;
    for route in added.split(SEPARATOR) {
        let parts = |(version, json): (&str, _)| Some((version.parse().ok()?, serde_json::from_str(json).ok()?));
        let (version, json) = route.split_once(' ').and_then(parts).ok_or_else(|| corrupt("a routing"))?;
        routing.known.version = version;
        routing.known.routes.push(json);
    }
    String::from_utf8(routing.into_json()).map(Cow::Owned).map_err(|_| corrupt("a routing"))
}

/// A stored [`Routing`](recadero_core::routing::route::Routing).
#[derive(serde::Serialize, serde::Deserialize)]
#[serde(deny_unknown_fields)]
struct Known<'a> {
    version: u64,
    plan: Option<String>,
    #[serde(borrow)]
    routes: Vec<&'a RawValue>,
}

pub(crate) struct RoutingText<'a> {
    known: Known<'a>,
    /// The fields of a later release.
    others: BTreeMap<&'a str, &'a RawValue>,
}

impl<'a> RoutingText<'a> {
    /// Reads a routing, which is empty if it was never set.
    pub fn parse(stored: &'a str) -> Result<Self> {
        let known = match stored {
            "" => Ok(Known { version: FIRST_ROUTING_VERSION, plan: None, routes: Vec::new() }),
            stored => serde_json::from_str(stored),
        };
        let routing = known.map(|known| Self { known, others: BTreeMap::new() });
        routing.or_else(|_| Self::parse_with_others(stored)).map_err(|_| corrupt("a routing"))
    }

    fn parse_with_others(stored: &'a str) -> serde_json::Result<Self> {
        let mut others: BTreeMap<_, &RawValue> = serde_json::from_str(stored)?;
        let [version, plan, routes] =
            ["version", "plan", "routes"].map(|it| others.remove(it).map_or("null", RawValue::get));
        let (version, plan) = (serde_json::from_str(version)?, serde_json::from_str(plan)?);
        Ok(Self { known: Known { version, plan, routes: serde_json::from_str(routes)? }, others })
    }

    pub fn version(&self) -> u64 {
        self.known.version
    }

    /// The size of the conditions of all other endpoints, in bytes.
    pub fn conditions_size_without(&self, route: &Route) -> Result<usize> {
        let with_conditions = self.known.routes.iter().filter(|json| json.get().contains("\"conditions\""));
        let size = |other: Route| if other.endpoint == route.endpoint { 0 } else { other.conditions.size() };
        with_conditions.map(|json| read(json).map(size)).sum()
    }

    /// The JSON of the next version, in which a route is added or replaced.
    pub fn with(self, route: &Route, version: u64) -> Vec<u8> {
        let Known { plan, mut routes, .. } = self.known;
        // The id can also be part of another endpoint's condition.
        let is_previous = |json: &&RawValue| {
            json.get().contains(route.endpoint.as_str()) && read(json).is_ok_and(|it| it.endpoint == route.endpoint)
        };
        let position = routes.iter().position(is_previous);
        let json = to_json_over(route, position.map_or("", |position| routes[position].get()).as_bytes());
        let json = serde_json::from_slice(&json).expect("a route is JSON");
        match position {
            Some(position) => routes[position] = json,
            None => routes.push(json),
        }
        RoutingText { known: Known { version, plan, routes }, others: self.others }.into_json()
    }

    fn into_json(self) -> Vec<u8> {
        #[derive(serde::Serialize)]
        struct Whole<'a> {
            #[serde(flatten)]
            known: Known<'a>,
            #[serde(flatten)]
            others: BTreeMap<&'a str, &'a RawValue>,
        }
        to_json(&Whole { known: self.known, others: self.others })
    }
}

fn read(route: &RawValue) -> Result<Route> {
    serde_json::from_str(route.get()).map_err(|_| corrupt("a routing"))
}
