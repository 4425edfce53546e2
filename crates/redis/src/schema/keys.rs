//! The names of keys. `frame` writes those of the things that scripts work on.
//!
//! All keys of a partition contain its hash tag, such as `{p0007}`, so they are in one slot of a Redis Cluster. Ids
//! contain no `/`. [`schema`](crate::schema) lists the keys of partitions, workspaces, endpoints and lanes.

use std::fmt::Write as _;
use std::sync::Arc;

use recadero_core::ids::{LaneId, Partition, WorkspaceId};
use recadero_core::store::ephemeral::EphemeralKey;

use crate::schema::SEEN_SETS;
use crate::schema::constants::{ENDPOINT_KIND, PARTITION_KIND, QUEUE_KIND, WORKSPACE_KIND};

/// Room for a key of usual length, in bytes.
pub(crate) const KEY_BYTES: usize = 96;

/// Makes the names of keys.
#[derive(Clone, Debug)]
pub(crate) struct Keys {
    prefix: Arc<str>,
}

impl Keys {
    pub fn new(prefix: &str) -> Self {
        Self { prefix: prefix.into() }
    }

    /// A pattern that matches all keys.
    pub fn all(&self) -> String {
        format!("{}:*", self.prefix)
    }

    /// A hash with the format, the number of partitions and the processes; see `format`.
    pub fn meta(&self) -> String {
        format!("{}:meta", self.prefix)
    }

    /// A counter in the slot of [`Keys::meta`], which is written before waiting for replicas.
    pub fn meta_counter(&self) -> String {
        format!("{}:{{{}}}:durability", self.prefix, self.meta())
    }

    /// A hash with the keys that have encrypted data; see `encryption`.
    pub fn encryption_keys(&self) -> String {
        format!("{}:encryption_keys", self.prefix)
    }

    /// The `run_id` of the server process that has the data.
    pub fn run_id(&self) -> String {
        format!("{}:run_id", self.prefix)
    }

    /// A sorted set of the deliverers that are alive, by the time of their last heartbeat.
    pub fn members(&self) -> String {
        format!("{}:members", self.prefix)
    }

    /// The channel for notifications to a deliverer.
    pub fn ready_channel(&self, member: &str) -> String {
        format!("{}:ready:{member}", self.prefix)
    }

    /// What the keys of a partition begin with.
    pub fn partition_prefix(&self, partition: Partition) -> String {
        let mut key = String::with_capacity(KEY_BYTES);
        // All have the same length, so scripts find the name of a thing at the same position in each key.
        write!(key, "{}:{{p{:04}}}:", self.prefix, partition.0).expect("a String accepts all text");
        key
    }

    /// A key of a partition other than its hash.
    pub fn of_partition(&self, partition: Partition, name: &str) -> String {
        self.partition_prefix(partition) + name
    }

    /// The hash of a partition.
    pub fn partition(&self, partition: Partition) -> String {
        self.of_partition(partition, PARTITION_KIND)
    }

    /// The hashes of all partitions.
    pub fn all_partitions(&self, count: u16) -> Vec<String> {
        (0..count).map(|index| self.partition(Partition(index))).collect()
    }

    /// The hash of a workspace.
    pub fn workspace(&self, partition: Partition, workspace: &WorkspaceId) -> String {
        self.of_partition(partition, WORKSPACE_KIND) + ":" + workspace.as_str()
    }

    /// The configurations of a workspace's endpoints.
    pub fn configs(&self, partition: Partition, workspace: &WorkspaceId) -> String {
        self.of_partition(partition, "configs:") + workspace.as_str()
    }

    /// The audit log of a workspace.
    pub fn audit_log(&self, partition: Partition, workspace: &WorkspaceId) -> String {
        self.of_partition(partition, "audit:") + workspace.as_str()
    }

    /// The hash of an endpoint, given as `<workspace>/<endpoint>`.
    pub fn endpoint(&self, partition: Partition, path: &str) -> String {
        self.of_partition(partition, ENDPOINT_KIND) + ":" + path
    }

    /// The queue of a lane.
    pub fn queue(&self, partition: Partition, lane: &LaneId) -> String {
        self.of_partition(partition, &format!("{QUEUE_KIND}:{lane}"))
    }

    /// The hashes of seen ids.
    pub fn ids(&self, partition: Partition) -> impl Iterator<Item = String> {
        (0..SEEN_SETS).map(move |hash| self.of_partition(partition, &format!("ids_{hash}")))
    }

    /// The sets of seen ids, which formats before 5 have.
    pub fn seen(&self, partition: Partition) -> impl Iterator<Item = String> {
        (0..SEEN_SETS).map(move |set| self.of_partition(partition, &format!("seen_{set}")))
    }

    /// A text that expires.
    pub fn ephemeral(&self, partition: Partition, key: &EphemeralKey) -> String {
        self.of_partition(partition, "ephemeral:") + key.as_str()
    }
}

#[cfg(test)]
mod tests {
    use recadero_core::ids::EndpointId;

    use super::*;

    #[test]
    fn stored_format_of_key_names() {
        let (keys, partition, workspace) = (Keys::new("r"), Partition(7), WorkspaceId::trusted("w"));
        let lane = LaneId { workspace: workspace.clone(), endpoint: EndpointId::trusted("e"), generation: 1, index: 2 };
        let ephemeral = EphemeralKey::of(&["a"]);
        let names = [
            (keys.meta(), "r:meta"),
            (keys.encryption_keys(), "r:encryption_keys"),
            (keys.run_id(), "r:run_id"),
            (keys.members(), "r:members"),
            (keys.ready_channel("m"), "r:ready:m"),
            (keys.partition(partition), "r:{p0007}:partition"),
            (keys.workspace(partition, &workspace), "r:{p0007}:workspace:w"),
            (keys.configs(partition, &workspace), "r:{p0007}:configs:w"),
            (keys.audit_log(partition, &workspace), "r:{p0007}:audit:w"),
            (keys.endpoint(partition, "w/e"), "r:{p0007}:endpoint:w/e"),
            (keys.seen(partition).last().expect("there are sets"), "r:{p0007}:seen_4"),
        ];
        for (name, stored) in names {
            assert_eq!(name, stored);
        }
        assert_eq!(keys.ephemeral(partition, &ephemeral), format!("r:{{p0007}}:ephemeral:{}", ephemeral.as_str()));
        assert_eq!(keys.queue(partition, &lane), "r:{p0007}:queue:w/e.1.2");
    }
}
