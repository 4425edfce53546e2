//! The *frame* of a call: the partitions, workspaces, endpoints and lanes that its script works on.
//!
//! `scripts/frame.lua` loads them. Redis needs all keys of a script to be named by the caller.

use std::collections::BTreeMap;

use bytes::Bytes;
use recadero_core::ids::{EndpointId, LaneId, Partition, WorkspaceId};

use crate::encoding::record::Record as _;
use crate::schema::Place;
use crate::schema::constants::{Count, ENDPOINT_KIND, PARTITION_KIND, WORKSPACE_KIND};
use crate::schema::keys::{KEY_BYTES, Keys};
use crate::scripts::Script;

/// What a script works on. It is sorted: things of the same owner follow each other.
#[derive(Debug)]
pub(crate) struct Frame<'a> {
    partitions: u16,
    things: Vec<Thing<'a>>,
    /// The positions in `things` of those that are lanes. Empty until the frame is sorted.
    lanes: Vec<usize>,
    workspaces: Vec<(Partition, &'a WorkspaceId)>,
    /// The versions of the lane generations by which the lanes of endpoints were named.
    versions: BTreeMap<(&'a WorkspaceId, &'a EndpointId), String>,
}

/// A workspace, an endpoint or a lane, with its owners.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Thing<'a> {
    partition: Partition,
    workspace: &'a WorkspaceId,
    endpoint: Option<&'a EndpointId>,
    /// Generation and index.
    lane: Option<(u32, u16)>,
}

impl<'a> Frame<'a> {
    /// An empty frame for a store with this number of partitions.
    pub fn new(partitions: u16) -> Self {
        Self { partitions, things: Vec::new(), lanes: Vec::new(), workspaces: Vec::new(), versions: BTreeMap::new() }
    }

    pub fn add_workspace(&mut self, workspace: &'a WorkspaceId) {
        self.add(workspace, None, None);
    }

    pub fn add_endpoint(&mut self, workspace: &'a WorkspaceId, endpoint: &'a EndpointId) {
        self.add(workspace, Some(endpoint), None);
    }

    /// Adds an endpoint with lanes, each a generation and an index, of this version of its lane generations.
    pub fn add_named_lanes(
        &mut self,
        workspace: &'a WorkspaceId,
        endpoint: &'a EndpointId,
        version: &str,
        lanes: impl Iterator<Item = (u32, u16)>,
    ) {
        self.add_endpoint(workspace, endpoint);
        self.versions.insert((workspace, endpoint), version.to_owned());
        lanes.for_each(|lane| self.add(workspace, Some(endpoint), Some(lane)));
    }

    pub fn add_lane(&mut self, lane: &'a LaneId) {
        self.add(&lane.workspace, Some(&lane.endpoint), Some((lane.generation, lane.index)));
    }

    fn add(&mut self, workspace: &'a WorkspaceId, endpoint: Option<&'a EndpointId>, lane: Option<(u32, u16)>) {
        let partition = Partition::of(workspace, self.partitions);
        self.things.push(Thing { partition, workspace, endpoint, lane });
    }

    /// Sorts the things, which gives them their final order. Duplicates are removed.
    #[must_use]
    pub fn sorted(mut self) -> Self {
        self.things.sort_unstable();
        self.things.dedup();
        self.lanes = self.things.iter().enumerate().filter_map(|(at, thing)| thing.lane.map(|_| at)).collect();
        self.workspaces = self.things.iter().map(|thing| (thing.partition, thing.workspace)).collect();
        self.workspaces.dedup();
        self
    }

    /// The partitions, in the order of the script.
    pub fn partitions(&self) -> impl Iterator<Item = Partition> {
        self.workspaces.chunk_by(|a, b| a.0 == b.0).map(|workspaces| workspaces[0].0)
    }

    /// The number of a lane in the script, from 1.
    pub fn lane_number(&self, lane: &LaneId) -> u16 {
        let wanted = Thing {
            partition: Partition::of(&lane.workspace, self.partitions),
            workspace: &lane.workspace,
            endpoint: Some(&lane.endpoint),
            lane: Some((lane.generation, lane.index)),
        };
        let position = self.lanes.binary_search_by(|at| self.things[*at].cmp(&wanted)).expect("the lane was added");
        number(position + 1)
    }

    /// The number of a workspace in the script, from 1.
    pub fn workspace_number(&self, workspace: &WorkspaceId) -> u16 {
        let partition = Partition::of(workspace, self.partitions);
        let things = self.workspaces.binary_search(&(partition, workspace));
        number(things.expect("the workspace was added") + 1)
    }

    /// The keys for a script, and where it finds them.
    pub fn layout(&self, script: &Script, keys: &Keys) -> Layout {
        let names = &script.keys;
        let mut encoder = Encoder { keys: Vec::with_capacity(4 * self.things.len()), frame: Vec::new() };
        let partition_count = encoder.begin_count();
        let (mut workspace_count, mut endpoint_count, mut lane_count) = (0, 0, 0);
        let mut prefix = String::new();
        let mut place = Place { partition_at: 0, workspace_at: 0, endpoint_at: 0, lane_at: 0, lane_id: String::new() };
        let mut workspaces = Vec::new();
        let mut lanes = Vec::new();
        let mut previous: Option<&Thing<'_>> = None;
        for thing in &self.things {
            let has_new_partition = previous.is_none_or(|previous| previous.partition != thing.partition);
            if has_new_partition {
                encoder.increment(partition_count);
                prefix = keys.partition_prefix(thing.partition);
                place.partition_at = encoder.next_key_at();
                for name in &names.partition {
                    encoder.add_key(&[&prefix, if *name == "key" { PARTITION_KIND } else { name }]);
                }
                workspace_count = encoder.begin_count();
            }
            let has_new_workspace = previous.is_none_or(|previous| previous.workspace != thing.workspace);
            if has_new_workspace {
                encoder.increment(workspace_count);
                place.workspace_at = encoder.next_key_at();
                Place { endpoint_at: 0, lane_at: 0, lane_id: String::new(), ..place }.encode(&mut workspaces);
                encoder.add_keys(&prefix, WORKSPACE_KIND, &names.workspace, &[thing.workspace.as_str()]);
                endpoint_count = encoder.begin_count();
            }
            if let Some(endpoint) = thing.endpoint {
                let path = [thing.workspace.as_str(), "/", endpoint.as_str()];
                if has_new_workspace || previous.is_none_or(|previous| previous.endpoint != Some(endpoint)) {
                    encoder.increment(endpoint_count);
                    place.endpoint_at = encoder.next_key_at();
                    encoder.add_keys(&prefix, ENDPOINT_KIND, &names.endpoint, &path);
                    encoder.add_text(self.versions.get(&(thing.workspace, endpoint)).map_or("", String::as_str));
                    lane_count = encoder.begin_count();
                }
                if let Some((generation, index)) = thing.lane {
                    encoder.increment(lane_count);
                    place.lane_at = encoder.next_key_at();
                    place.lane_id = format!("{generation}.{index}");
                    place.encode(&mut lanes);
                    encoder.add_keys(&prefix, "lane", &names.lane, &[path[0], path[1], path[2], ".", &place.lane_id]);
                    encoder.add_text(&place.lane_id);
                }
            }
            previous = Some(thing);
        }
        Layout { keys: encoder.keys, frame: encoder.frame.into(), workspaces: workspaces.into(), lanes: lanes.into() }
    }
}

/// The keys of a call, and their order as a script reads it: as a whole frame, or as places.
pub(crate) struct Layout {
    pub keys: Vec<String>,
    /// See `scripts/frame.lua`.
    pub frame: Bytes,
    /// The record `place` of each workspace.
    pub workspaces: Bytes,
    /// The same for each lane. See `scripts/places.lua`.
    pub lanes: Bytes,
}

struct Encoder {
    keys: Vec<String>,
    frame: Vec<u8>,
}

impl Encoder {
    /// Adds a count of 0 and returns its position.
    fn begin_count(&mut self) -> usize {
        let position = self.frame.len();
        self.frame.extend_from_slice(&number(0).to_be_bytes());
        position
    }

    fn increment(&mut self, position: usize) {
        let count = self.frame[position..].first_chunk_mut().expect("a count begins here");
        *count = (Count::from_be_bytes(*count) + 1).to_be_bytes();
    }

    fn add_keys(&mut self, prefix: &str, kind: &str, names: &[&str], id: &[&str]) {
        for name in names {
            let mut key = String::with_capacity(KEY_BYTES);
            for part in [prefix, if *name == "key" { kind } else { name }, ":"].iter().chain(id) {
                key.push_str(part);
            }
            self.keys.push(key);
        }
    }

    fn add_text(&mut self, text: &str) {
        self.frame.extend_from_slice(text.as_bytes());
        self.frame.push(0);
    }

    fn next_key_at(&self) -> u32 {
        u32::try_from(self.keys.len() + 1).expect("a call has fewer than 65,536 things, each with a few keys")
    }

    fn add_key(&mut self, parts: &[&str]) {
        self.keys.push(parts.concat());
    }
}

/// A number or count for a script. A frame has at most some thousand things.
pub(crate) fn number(count: usize) -> Count {
    Count::try_from(count).expect("a call has fewer than 65,536 things")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::encoding::record::packed;
    use crate::lease::scripts::GiveBack;
    use crate::scripts::Call as _;

    #[test]
    fn things_follow_their_owners() {
        let lane = |workspace: &str, endpoint: &str, index| LaneId {
            workspace: WorkspaceId::trusted(workspace),
            endpoint: EndpointId::trusted(endpoint),
            generation: 1,
            index,
        };
        let lanes = [lane("b", "ep_2", 0), lane("a", "ep_1", 1), lane("a", "ep_1", 0), lane("a", "ep_1", 1)];
        let idle = WorkspaceId::trusted("c");
        let mut frame = Frame::new(1);
        lanes.iter().for_each(|lane| frame.add_lane(lane));
        frame.add_workspace(&idle);
        let frame = frame.sorted();
        assert_eq!(lanes.each_ref().map(|lane| frame.lane_number(lane)), [3, 2, 1, 2]);
        let Layout { keys, frame: encoded, lanes: places, .. } = frame.layout(GiveBack::script(), &Keys::new("r"));
        assert_eq!(
            keys,
            [
                "r:{p0000}:partition",
                "r:{p0000}:due_healthy",
                "r:{p0000}:due_suspect",
                "r:{p0000}:visits",
                "r:{p0000}:workspace:a",
                "r:{p0000}:endpoint:a/ep_1",
                "r:{p0000}:workspace:b",
                "r:{p0000}:endpoint:b/ep_2",
                "r:{p0000}:workspace:c",
            ]
        );
        assert_eq!(
            &encoded[..],
            b"\0\x01\0\x03\0\x01\0\0\x021.0\x001.1\0\0\x01\0\0\x011.0\0\0\0",
            "one partition, three workspaces; an endpoint with two lanes, one with one lane, and none"
        );
        let place = |workspace_at, id: &str| Place {
            partition_at: 1,
            workspace_at,
            endpoint_at: workspace_at + 1,
            lane_at: workspace_at + 2,
            lane_id: id.to_owned(),
        };
        assert_eq!(places, packed([place(5, "1.0"), place(5, "1.1"), place(7, "1.0")]));
    }
}
