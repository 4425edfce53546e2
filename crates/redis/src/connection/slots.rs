//! Which node of a Cluster stores which keys: the reply to `CLUSTER SLOTS`. The client library does not show its own
//! copy.

use std::collections::{BTreeSet, HashMap};
use std::net::IpAddr;
use std::ops::RangeInclusive;
use std::sync::LazyLock;

use recadero_core::store::{Result, StoreError};
use redis::cluster_routing::Slot;
use redis::{Cmd, Value};

use crate::connection::reply::{array, number, optional_string};

/// The number of each slot, which the client library hides.
static SLOT_NUMBERS: LazyLock<HashMap<Slot, u16>> =
    LazyLock::new(|| (0..).map_while(|number| Some((Slot::new(number)?, number))).collect());

/// The host and the port of a server.
pub type Node = (String, u16);

/// The slots of a Cluster, as one node reports them.
#[derive(Debug)]
pub struct SlotMap(Vec<SlotRange>);

#[derive(Debug)]
struct SlotRange {
    slots: RangeInclusive<u16>,
    /// The primary, then its replicas.
    nodes: Vec<Node>,
}

impl SlotMap {
    pub fn command() -> Cmd {
        let mut command = redis::cmd("CLUSTER");
        command.arg("SLOTS");
        command
    }

    /// Reads the reply of the node at `host`. Nodes that do not announce a host have the same one.
    pub fn parse(reply: Value, host: &str) -> Result<Self> {
        let short = |value: Option<Value>| Ok(u16::try_from(number(value.unwrap_or_default())?).unwrap_or(u16::MAX));
        let is_host = |text: &String| !text.is_empty() && !text.parse().is_ok_and(|ip: IpAddr| ip.is_unspecified());
        let node = |node: Value| -> Result<Node> {
            let mut fields = array(node)?.into_iter();
            let announced = optional_string(fields.next().unwrap_or_default())?.filter(is_host);
            Ok((announced.unwrap_or_else(|| host.to_owned()), short(fields.next())?))
        };
        let mut ranges = Vec::new();
        for range in array(reply)? {
            let mut fields = array(range)?.into_iter();
            let slots = short(fields.next())?..=short(fields.next())?;
            let mut nodes = fields.map(node).collect::<Result<Vec<_>>>()?;
            // The node should announce a name, and has none.
            nodes.retain(|(host, _)| host != "?");
            ranges.extend((!nodes.is_empty()).then_some(SlotRange { slots, nodes }));
        }
        match ranges.is_empty() {
            true => Err(StoreError::Unavailable("the node knows no slots; it is not part of a Cluster".to_owned())),
            false => Ok(Self(ranges)),
        }
    }

    /// The primary that stores a slot.
    pub fn primary_of(&self, slot: Slot) -> Option<&Node> {
        let number = SLOT_NUMBERS.get(&slot)?;
        self.0.iter().find(|range| range.slots.contains(number)).map(|range| &range.nodes[0])
    }

    /// Each primary, with one of its slots.
    pub fn primaries(&self) -> impl Iterator<Item = (&Node, Slot)> {
        let mut seen = BTreeSet::new();
        let first_ranges = self.0.iter().filter(move |range| seen.insert(&range.nodes[0]));
        first_ranges.filter_map(|range| Some((&range.nodes[0], Slot::new(*range.slots.start())?)))
    }

    /// All primaries and replicas.
    pub fn nodes(&self) -> BTreeSet<&Node> {
        self.0.iter().flat_map(|range| &range.nodes).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn range(first: i64, last: i64, nodes: &[(&str, i64)]) -> Value {
        let node =
            |(host, port): &(&str, i64)| Value::Array(vec![Value::BulkString((*host).into()), Value::Int(*port)]);
        Value::Array([Value::Int(first), Value::Int(last)].into_iter().chain(nodes.iter().map(node)).collect())
    }

    #[test]
    fn a_key_belongs_to_the_first_node_of_its_range() {
        let ranges = vec![
            range(0, 99, &[("", 1), ("b", 2)]),
            range(100, 12_181, &[("c", 3)]),
            range(12_182, 16_383, &[("", 1)]),
        ];
        let map = SlotMap::parse(Value::Array(ranges), "a").unwrap();
        // The slot of this key is 12,182.
        assert_eq!(map.primary_of(Slot::for_key("foo")), Some(&("a".to_owned(), 1)));
        assert_eq!(map.primary_of(Slot::new(12_181).unwrap()), Some(&("c".to_owned(), 3)));
        assert_eq!((map.primaries().count(), map.nodes().len()), (2, 3));
    }

    #[test]
    fn a_node_without_slots_is_unavailable() {
        assert!(matches!(SlotMap::parse(Value::Array(Vec::new()), "a"), Err(StoreError::Unavailable(_))));
    }
}
