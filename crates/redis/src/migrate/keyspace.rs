//! The steps of a migration that go through all keys: measuring, renaming and removing them.

use std::collections::BTreeMap;

use recadero_core::ids::Partition;
use recadero_core::memory_pressure::PRESSURE_PERCENT;
use recadero_core::store::Result;
use redis::{Pipeline, RedisResult, Value};

use super::format_1::{Key, OldKeys};
use super::writer::{Run, Writer};
use super::{Migration, Progress, Reporter};
use crate::connection::reply::{array, array_of, bytes, number, string};
use crate::connection::{Primary, is_command_unavailable, server_checks, store_error};

/// The number of keys that one step looks at.
const KEYS_PER_STEP: usize = 500;
/// The number of elements from which the server estimates the size of a key.
const SIZE_SAMPLES: usize = 32;

/// The size of the copy in relation to the old keys, in percent: without and with encrypted payloads.
const COPY_PERCENT: u64 = 110;
const ENCRYPTED_COPY_PERCENT: u64 = 130;

/// How full a node may get if the old keys are removed before `serve` starts, in percent of `maxmemory`. Otherwise the
/// limit is [`PRESSURE_PERCENT`], above which `serve` evicts backlogs.
const FILLED_PERCENT_MAX: u64 = 95;

/// The memory of a primary, in bytes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MemoryNeed {
    /// The address of the server.
    pub server: String,
    /// An estimate of what the copy adds.
    pub needed: u64,
    /// What is in use, without a partial copy.
    pub used: u64,
    /// `maxmemory`, or 0.
    pub max: u64,
}

impl MemoryNeed {
    /// Why the copy does not fit, and what to do.
    pub(super) fn shortage(&self, removes_old_keys: bool) -> Option<String> {
        let Self { server, needed, used, max } = self;
        let least_max = |percent: u64| ((used + needed) * 100).div_ceil(percent);
        let megabytes = |bytes: u64| bytes.div_ceil(1 << 20);
        let required = least_max(if removes_old_keys { FILLED_PERCENT_MAX } else { PRESSURE_PERCENT });
        if *max == 0 || *max >= required {
            return None;
        }
        let alternative =
            if *max >= least_max(FILLED_PERCENT_MAX) { ", or add --clean to remove the old keys at once" } else { "" };
        Some(format!(
            "{server} lacks memory: it uses {} of {} MiB, and the copy needs about {} MiB more; raise maxmemory to \
             {}mb{alternative}",
            megabytes(*used),
            megabytes(*max),
            megabytes(*needed),
            megabytes(required),
        ))
    }
}

/// Goes through the keys of all partitions, on all primaries. A key can come twice.
pub(super) struct Scan<'a> {
    migration: &'a Migration,
    pattern: String,
    primaries: Vec<Primary>,
    cursor: String,
}

impl<'a> Scan<'a> {
    pub fn new(migration: &'a Migration, old_keys: &OldKeys) -> Self {
        let primaries = migration.connection.primaries();
        Self { migration, pattern: old_keys.pattern(), primaries, cursor: "0".to_owned() }
    }

    /// Some keys of one primary, possibly none.
    pub async fn next(&mut self) -> Result<Option<(Primary, Vec<String>)>> {
        let Some(primary) = self.primaries.last().cloned() else { return Ok(None) };
        let mut scan = Pipeline::new();
        scan.cmd("SCAN").arg(&self.cursor).arg("MATCH").arg(&self.pattern).arg("COUNT").arg(KEYS_PER_STEP);
        let reply = self.migration.send_to(&primary, scan).await?.pop().unwrap_or(Ok(Value::Nil));
        let [cursor, keys] = array_of(reply.map_err(store_error)?)?;
        self.cursor = string(cursor)?;
        if self.cursor == "0" {
            self.primaries.pop();
        }
        let keys = array(keys)?.into_iter().map(bytes).collect::<Result<Vec<_>>>()?;
        Ok(Some((primary, keys.into_iter().filter_map(|key| String::from_utf8(key).ok()).collect())))
    }
}

impl Migration {
    /// Sends commands to one primary. There may be none.
    pub(super) async fn send_to(&self, primary: &Primary, commands: Pipeline) -> Result<Vec<RedisResult<Value>>> {
        if commands.is_empty() {
            return Ok(Vec::new());
        }
        self.connection.clone().send_all_to(primary, commands).await.map_err(store_error)
    }

    /// Estimates the memory for the copy. Empty if the server does not show its memory.
    pub(super) async fn memory_needs(&self, old_keys: &OldKeys) -> Result<Vec<MemoryNeed>> {
        // By the hash of the partition, which is on the primary that gets the copy: the old keys, and a partial copy.
        let mut sizes: BTreeMap<String, (u64, u64)> = BTreeMap::new();
        let mut scan = Scan::new(self, old_keys);
        while let Some((primary, keys)) = scan.next().await? {
            let mut commands = Pipeline::new();
            for key in &keys {
                commands.cmd("MEMORY").arg("USAGE").arg(key).arg("SAMPLES").arg(SIZE_SAMPLES);
            }
            for (key, size) in keys.iter().zip(self.send_to(&primary, commands).await?) {
                let size = match size {
                    Err(error) if is_command_unavailable(&error) => return Ok(Vec::new()),
                    size => number(size.map_err(store_error)?)?,
                };
                match old_keys.classify(key) {
                    Some(Key::Old(partition, _)) => sizes.entry(self.keys.partition(partition)).or_default().0 += size,
                    Some(Key::New(partition)) => sizes.entry(self.keys.partition(partition)).or_default().1 += size,
                    _ => {}
                }
            }
        }
        let percent = if self.encryption.encrypts_payloads() { ENCRYPTED_COPY_PERCENT } else { COPY_PERCENT };
        let (targets, mut needs) = (self.keys.all_partitions(self.partitions), Vec::new());
        for (primary, targets) in self.connection.by_primary(&targets) {
            let Some(info) = server_checks::memory_info_at(&mut self.connection.clone(), targets[0]).await? else {
                return Ok(Vec::new());
            };
            let sizes = targets.into_iter().filter_map(|target| sizes.get(target));
            let (old, partial) = sizes.fold((0, 0), |sums, sizes| (sums.0 + sizes.0, sums.1 + sizes.1));
            let (used, max) = info.memory_usage();
            let (needed, used) = (old * percent / 100, used.saturating_sub(partial));
            needs.push(MemoryNeed { server: primary.address, needed, used, max });
        }
        Ok(needs)
    }

    /// Renames the old keys of the partitions whose hash tag does not change.
    pub(super) async fn set_old_keys_aside(&self, run: Run) -> Result<()> {
        let (before, after) = (OldKeys::new(&self.keys, false), OldKeys::new(&self.keys, true));
        let mut renamed = std::collections::BTreeSet::new();
        let rename = |writer: &mut Writer, key: &str| {
            // A one-time code may expire before it is renamed. The run fails then, and can be repeated.
            if let Some(Key::Old(partition, name)) = before.classify(key)
                && key != after.of(partition, name)
                && renamed.insert(key.to_owned())
            {
                writer.rename(key, &after.of(partition, name));
            }
        };
        self.change_keys(run, &before, rename).await
    }

    /// Removes what an earlier run has copied.
    pub(super) async fn remove_partial_copy(&self, run: Run, old_keys: &OldKeys) -> Result<()> {
        let remove = |writer: &mut Writer, key: &str| {
            if matches!(old_keys.classify(key), Some(Key::New(_))) {
                writer.command("UNLINK", key);
            }
        };
        self.change_keys(run, old_keys, remove).await
    }

    /// Lets `change` add commands for each key to the writer of its partition.
    async fn change_keys(&self, run: Run, old_keys: &OldKeys, mut change: impl FnMut(&mut Writer, &str)) -> Result<()> {
        let mut scan = Scan::new(self, old_keys);
        while let Some((_, keys)) = scan.next().await? {
            let mut writers: BTreeMap<Partition, Writer> = BTreeMap::new();
            for key in &keys {
                if let Some(Key::Old(partition, _) | Key::New(partition)) = old_keys.classify(key)
                    && partition.0 < self.partitions
                {
                    change(writers.entry(partition).or_insert_with(|| Writer::removing(self, run, partition)), key);
                }
            }
            for mut writer in writers.into_values() {
                writer.flush().await?;
            }
        }
        Ok(())
    }

    /// Removes the old keys and the fences. Returns the number of old keys.
    pub(super) async fn unlink_old_keys(&self, report: Reporter<'_>) -> Result<u64> {
        let old_keys = OldKeys::new(&self.keys, true);
        // The first release kept the server's `run_id` there.
        let mut done = number(self.read(redis::cmd("UNLINK").arg(self.keys.all().replace('*', "life"))).await?)?;
        let mut scan = Scan::new(self, &old_keys);
        while let Some((primary, keys)) = scan.next().await? {
            let (mut commands, mut are_old) = (Pipeline::new(), Vec::new());
            for key in &keys {
                if let Some(kind @ (Key::Old(..) | Key::Fence)) = old_keys.classify(key) {
                    commands.cmd("UNLINK").arg(key);
                    are_old.push(kind != Key::Fence);
                }
            }
            for (is_old, removed) in are_old.into_iter().zip(self.send_to(&primary, commands).await?) {
                done += u64::from(is_old) * number(removed.map_err(store_error)?)?;
            }
            report(Progress::RemovingOldKeys { done });
        }
        Ok(done)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_copies_must_fit_below_the_threshold_of_eviction_unless_the_old_one_is_removed() {
        let need =
            |max: u64| MemoryNeed { server: "redis".to_owned(), needed: 40 << 20, used: 40 << 20, max: max << 20 };
        assert_eq!((need(0).shortage(false), need(100).shortage(false), need(90).shortage(true)), (None, None, None));
        assert!(need(90).shortage(false).unwrap().ends_with("100mb, or add --clean to remove the old keys at once"));
        assert!(need(80).shortage(false).unwrap().ends_with("raise maxmemory to 100mb"));
        assert!(need(80).shortage(true).unwrap().ends_with("raise maxmemory to 85mb"));
    }
}
