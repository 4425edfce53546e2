//! Copies a partition from format 1 to the newest format.
//!
//! It follows the workspaces to their endpoints, so what deleted endpoints have left behind is not copied. Counters and
//! indexes are made from what is copied. Maintenance adds the rankings of backlogs.

mod endpoint;
mod events;
mod log;
mod notices;

use std::collections::{BTreeMap, BTreeSet};

use recadero_core::ids::{EndpointId, Partition, WorkspaceId};
use recadero_core::store::Result;
use redis::{Pipeline, Value};

use super::Migration;
use super::format_1::{self, Fields, Key, OldKeys};
use super::keyspace::Scan;
use super::writer::{Run, Writer};
use crate::connection::reply::{array, bytes, string};
use crate::connection::store_error;
use crate::schema::SEEN_SETS;
use crate::schema::constants::{SUPPRESSED_NOTICES_FIELD, WAITING_EVENTS_FIELD};

/// The fields of a workspace's hash that only change their names.
const WORKSPACE_FIELDS: [(&str, &str); 5] =
    [("rec", "record"), ("plan", "plan"), ("rv", "routing_version"), ("rt", "routing"), ("warned", "warned_ms")];
/// The same for a partition.
const PARTITION_FIELDS: [(&str, &str); 2] = [("body", "last_body"), ("shed", SUPPRESSED_NOTICES_FIELD)];

/// The copy of one partition, in progress.
struct PartitionCopy<'a> {
    migration: &'a Migration,
    old_keys: &'a OldKeys,
    partition: Partition,
    writer: Writer,
    /// The shared bodies of the current workspace that are copied.
    copied_bodies: BTreeSet<u64>,
    /// Gets the number of endpoints and waiting events that were copied since its last call.
    advance: &'a (dyn Fn(u64) + Sync),
}

pub(super) async fn partition(
    migration: &Migration,
    run: Run,
    old_keys: &OldKeys,
    partition: Partition,
    advance: &(dyn Fn(u64) + Sync),
) -> Result<()> {
    let writer = Writer::of_partition(migration, run, partition);
    let mut copy = PartitionCopy { migration, old_keys, partition, writer, copied_bodies: BTreeSet::new(), advance };
    for (workspace, _) in migration.all_ranked(&copy.old("workspaces", "")).await? {
        copy.workspace(&WorkspaceId::trusted(workspace)).await?;
    }
    let part = migration.fields(&copy.old("part", "")).await?;
    copy.rename_fields(&part, &migration.keys.partition(partition), &PARTITION_FIELDS);
    copy.ids_seen(&part).await?;
    copy.notices().await?;
    copy.writer.flush().await
}

/// Copies the texts that expire. Only a scan finds them.
pub(super) async fn ephemeral_texts(migration: &Migration, run: Run, old_keys: &OldKeys) -> Result<()> {
    let mut scan = Scan::new(migration, old_keys);
    while let Some((primary, keys)) = scan.next().await? {
        let (mut commands, mut texts) = (Pipeline::new(), Vec::new());
        for key in &keys {
            if let Some(Key::Old(partition, name)) = old_keys.classify(key)
                && let Some(digest) = name.strip_prefix("once:")
            {
                commands.cmd("GET").arg(key).cmd("PTTL").arg(key);
                texts.push((partition, migration.keys.of_partition(partition, "ephemeral:") + digest));
            }
        }
        let mut replies = migration.send_to(&primary, commands).await?.into_iter();
        let mut writers = BTreeMap::new();
        for (partition, key) in texts {
            let mut next = || replies.next().unwrap_or(Ok(Value::Nil)).map_err(store_error);
            // It may have expired since the scan.
            if let (Value::BulkString(text), Value::Int(left_ms @ 1..)) = (next()?, next()?) {
                let writer =
                    writers.entry(partition).or_insert_with(|| Writer::of_partition(migration, run, partition));
                writer.command("SET", &key).bytes(text).arg("PX").number(left_ms.unsigned_abs());
            }
        }
        for mut writer in writers.into_values() {
            writer.flush().await?;
        }
    }
    Ok(())
}

impl PartitionCopy<'_> {
    /// An old key of the partition: its kind with a colon, and the name of its thing.
    fn old(&self, kind: &str, name: &str) -> String {
        self.old_keys.of(self.partition, &[kind, name].concat())
    }

    /// The same in the newest format.
    fn key(&self, kind: &str, name: &str) -> String {
        self.migration.keys.of_partition(self.partition, kind) + name
    }

    async fn workspace(&mut self, workspace: &WorkspaceId) -> Result<()> {
        let (migration, id) = (self.migration, workspace.as_str());
        let (hash, partition_hash) =
            (migration.keys.workspace(self.partition, workspace), migration.keys.partition(self.partition));
        let fields = migration.fields(&self.old("ws:", id)).await?;
        self.rename_fields(&fields, &hash, &WORKSPACE_FIELDS);
        self.writer.command("ZADD", &self.key("workspaces", "")).arg("0").arg(id);
        self.sorted_set(&self.old("fails:", id), &self.key("failures:", id)).await?;
        self.copied_bodies.clear();
        for endpoint in array(migration.read(redis::cmd("HKEYS").arg(self.old("eps:", id))).await?)? {
            let copied = self.endpoint(workspace, &EndpointId::trusted(string(endpoint)?)).await?;
            let status = if copied.is_enabled { "enabled" } else { "disabled" };
            let by_plan = format!("{status}:{}", fields.text("plan").unwrap_or_default());
            self.writer.command("HINCRBY", &hash).arg(status).arg("1");
            self.writer.command("HINCRBY", &partition_hash).arg(by_plan).arg("1");
            self.writer.command("HINCRBY", &partition_hash).arg(WAITING_EVENTS_FIELD).number(copied.waiting_events);
            (self.advance)(1);
        }
        self.writer.flush_if_full().await
    }

    fn rename_fields(&mut self, old: &Fields, hash: &str, names: &[(&str, &str)]) {
        for (old_name, name) in names {
            if let Some(value) = old.0.get(*old_name) {
                self.writer.command("HSET", hash).arg(name).bytes(value.clone());
            }
        }
    }

    async fn sorted_set(&mut self, old: &str, new: &str) -> Result<()> {
        for (member, score) in self.migration.all_ranked(old).await? {
            self.writer.command("ZADD", new).bytes(score).bytes(member);
            self.writer.flush_if_full().await?;
        }
        Ok(())
    }

    /// The current set becomes the last of the new ones. Each is used for as long as it would have been.
    async fn ids_seen(&mut self, part: &Fields) -> Result<()> {
        let migration = self.migration;
        let period_ms = part.number("bucket_ms");
        if period_ms == 0 {
            return Ok(());
        }
        let (hash, ends_ms) = (migration.keys.partition(self.partition), (part.number("bucket") + 1) * period_ms);
        self.writer
            .command("HSET", &hash)
            .arg("seen_set")
            .number(SEEN_SETS - 1)
            .arg("seen_set_ends_ms")
            .number(ends_ms);
        let old_sets = format_1::seen_sets(self.old_keys, self.partition, part);
        for (old, new) in old_sets.into_iter().zip(migration.keys.seen(self.partition)) {
            let mut cursor = Some("0".to_owned());
            while let Some(position) = cursor {
                let digests;
                (cursor, digests) = migration.scan_set(&old, &position).await?;
                // A small set comes at once, whatever its size.
                for digests in digests.chunks(format_1::ITEMS_PER_READ) {
                    let command = self.writer.command("SADD", &new);
                    digests
                        .iter()
                        .try_for_each(|digest| bytes(digest.clone()).map(|digest| _ = command.bytes(digest)))?;
                }
                self.writer.flush_if_full().await?;
            }
        }
        Ok(())
    }
}
