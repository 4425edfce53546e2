//! Counts the old keys and their copy. Both are read again for this, so it also shows whether an old process has
//! changed anything since.

use std::ops::Add;

use recadero_core::ids::Partition;
use recadero_core::store::{Result, StoreError};
use redis::{Pipeline, Value};

use super::Migration;
use super::format_1::{self, Fields, OldKeys, unreadable};
use crate::connection::reply::{array, corrupt, number, string};
use crate::encoding::record::Record;
use crate::lanes::generations::parse_list;
use crate::schema::constants::ELEMENTS_PER_EVENT;
use crate::schema::texts::GenerationListText;
use crate::schema::{EndpointRecord, LaneRecord};

/// How much there is of each kind of data.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Counts {
    pub workspaces: u64,
    pub endpoints: u64,
    pub waiting_events: u64,
    pub dropped_events: u64,
    pub kept_events: u64,
    pub log_rows: u64,
    pub quota_failures: u64,
    pub ids_seen: u64,
    pub notices: u64,
    /// The sum of numbers that rise with each change: of events, rows, versions and enable epochs.
    changes: u64,
}

impl Add for Counts {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self {
            workspaces: self.workspaces + other.workspaces,
            endpoints: self.endpoints + other.endpoints,
            waiting_events: self.waiting_events + other.waiting_events,
            dropped_events: self.dropped_events + other.dropped_events,
            kept_events: self.kept_events + other.kept_events,
            log_rows: self.log_rows + other.log_rows,
            quota_failures: self.quota_failures + other.quota_failures,
            ids_seen: self.ids_seen + other.ids_seen,
            notices: self.notices + other.notices,
            changes: self.changes.wrapping_add(other.changes),
        }
    }
}

impl Migration {
    /// The workspaces, endpoints and waiting events, by the counters of the old partitions.
    pub(super) async fn count_roughly(&self, old_keys: &OldKeys) -> Result<Counts> {
        let mut counts = Counts::default();
        for partition in self.all_partitions() {
            let part = self.fields(&old_keys.of(partition, "part")).await?;
            let by_plan = part.0.keys().filter(|name| name.starts_with("ne:") || name.starts_with("nd:"));
            counts.endpoints += by_plan.map(|name| part.number(name)).sum::<u64>();
            counts.waiting_events += part.number("waiting");
            counts.workspaces +=
                number(self.read(redis::cmd("ZCARD").arg(old_keys.of(partition, "workspaces"))).await?)?;
        }
        Ok(counts)
    }

    /// Counts a partition in both formats, and fails if they differ.
    pub(super) async fn compare(&self, old_keys: &OldKeys, partition: Partition) -> Result<Counts> {
        let (old, new) = futures_util::try_join!(self.count_old(old_keys, partition), self.count_new(partition))?;
        if old != new {
            return Err(StoreError::Refused(format!(
                "the copy of partition {} differs, so the format was not changed; make sure that no old process runs, and \
                 run `recadero migrate` again (old: {old:?}, copy: {new:?})",
                partition.0
            )));
        }
        Ok(new)
    }

    async fn count_old(&self, old_keys: &OldKeys, partition: Partition) -> Result<Counts> {
        let key = |kind: &str, name: &str| old_keys.of(partition, &[kind, name].concat());
        let seen = format_1::seen_sets(old_keys, partition, &self.fields(&key("part", "")).await?);
        let mut counts = self.count_partition(&key("outbox", ""), &seen).await?;
        for (workspace, _) in self.all_ranked(&key("workspaces", "")).await? {
            let keys = [key("ws:", &workspace), key("eps:", &workspace), key("fails:", &workspace)];
            for endpoint in self.count_workspace(keys, "rv", &mut counts).await? {
                let path = format!("{workspace}/{endpoint}");
                let hash = key("ep:", &path);
                let (record, generations, _) = self.fields(&hash).await?.endpoint().ok_or_else(|| unreadable(&hash))?;
                let mut commands = Pipeline::new();
                commands.cmd("HLEN").arg(key("dropped:", &path)).cmd("LLEN").arg(key("log:", &path));
                commands.cmd("ZCARD").arg(key("epfails:", &path)).cmd("LLEN").arg(key("kept:", &path));
                for id in generations.into_iter().flat_map(|generation| generation.lane_ids()) {
                    let lane = format!("{path}.{id}");
                    commands.cmd("GET").arg(key("lane:", &lane)).cmd("LLEN").arg(key("queue:", &lane));
                }
                let mut replies = self.read_all(&commands).await?.into_iter();
                counts.add_endpoint(&mut replies)?;
                counts.kept_events += number(replies.next().unwrap_or_default())?;
                while let (Some(lane), Some(length)) = (replies.next(), replies.next()) {
                    let length = number(length)?;
                    let kept = length.min(format_1::lane(lane, &hash)?.kept_events.into());
                    counts.kept_events += kept;
                    counts.waiting_events += length - kept;
                }
                let config_version: u64 = record.config_version.parse().map_err(|_| unreadable(&hash))?;
                counts.changes += record.last_seq + record.last_row + u64::from(record.enable_epoch) + config_version;
            }
        }
        Ok(counts)
    }

    async fn count_new(&self, partition: Partition) -> Result<Counts> {
        let key = |kind: &str, name: &str| self.keys.of_partition(partition, &[kind, name].concat());
        let mut counts =
            self.count_partition(&key("outbox", ""), &self.keys.seen(partition).collect::<Vec<_>>()).await?;
        for (workspace, _) in self.all_ranked(&key("workspaces", "")).await? {
            let keys = [key("workspace:", &workspace), key("configs:", &workspace), key("failures:", &workspace)];
            for endpoint in self.count_workspace(keys, "routing_version", &mut counts).await? {
                let path = format!("{workspace}/{endpoint}");
                let hash = self.fields(&self.keys.endpoint(partition, &path)).await?;
                let (record, lanes) = read_endpoint(&hash).ok_or_else(|| corrupt("the copy of an endpoint"))?;
                let mut commands = Pipeline::new();
                commands.cmd("HLEN").arg(key("dropped:", &path)).cmd("LLEN").arg(key("log:", &path));
                commands.cmd("ZCARD").arg(key("failures:", &path));
                for (id, _) in &lanes {
                    commands.cmd("LLEN").arg(key("queue:", &format!("{path}.{id}")));
                }
                let mut replies = self.read_all(&commands).await?.into_iter();
                let last_row = hash.number("log_removed") + counts.add_endpoint(&mut replies)?;
                // One count is taken from the list and one from the record, so the two must agree as well.
                for ((_, lane), length) in lanes.iter().zip(replies) {
                    counts.waiting_events += u64::from(lane.waiting_events);
                    let events = number(length)? / u64::from(ELEMENTS_PER_EVENT);
                    counts.kept_events += events.saturating_sub(lane.waiting_events.into());
                }
                counts.changes += record.last_seq + last_row + record.enable_epoch + record.config_version;
            }
        }
        Ok(counts)
    }

    async fn count_partition(&self, outbox: &str, seen: &[String]) -> Result<Counts> {
        let mut commands = Pipeline::new();
        commands.cmd("ZCARD").arg(outbox);
        seen.iter().for_each(|set| _ = commands.cmd("SCARD").arg(set));
        let mut sizes = self.read_all(&commands).await?.into_iter().map(number);
        let notices = sizes.next().unwrap_or(Ok(0))?;
        Ok(Counts { notices, ids_seen: sizes.sum::<Result<u64>>()?, ..Counts::default() })
    }

    /// Counts a workspace without its endpoints, and returns their ids.
    async fn count_workspace(&self, keys: [String; 3], version: &str, counts: &mut Counts) -> Result<Vec<String>> {
        let ([hash, configs, failures], mut commands) = (keys, Pipeline::new());
        commands.cmd("HGET").arg(hash).arg(version).cmd("ZCARD").arg(failures).cmd("HKEYS").arg(configs);
        let mut replies = self.read_all(&commands).await?.into_iter();
        let mut next = || replies.next().unwrap_or_default();
        counts.workspaces += 1;
        counts.changes += number(next())?;
        counts.quota_failures += number(next())?;
        array(next())?.into_iter().map(string).collect()
    }
}

impl Counts {
    /// Adds an endpoint from the sizes of its dropped list, its log and its failures. Returns that of the log.
    fn add_endpoint(&mut self, replies: &mut impl Iterator<Item = Value>) -> Result<u64> {
        let mut next = || number(replies.next().unwrap_or_default());
        let (dropped, rows, failures) = (next()?, next()?, next()?);
        self.endpoints += 1;
        self.dropped_events += dropped;
        self.log_rows += rows;
        self.quota_failures += failures;
        Ok(rows)
    }
}

/// The record of an endpoint, and those of its lanes by their ids.
fn read_endpoint(hash: &Fields) -> Option<(EndpointRecord, Vec<(String, LaneRecord)>)> {
    let generations = parse_list(GenerationListText::parse(hash.text("generations")?)?.generations).ok()?;
    let ids = generations.iter().flat_map(|it| (0..it.lanes).map(|index| format!("{}.{index}", it.number)));
    let lane = |id: String| Some((id.clone(), LaneRecord::decode_stored(hash.0.get(&id).map_or(&[], |lane| lane))?));
    Some((EndpointRecord::decode_stored(hash.0.get("record")?)?, ids.map(lane).collect::<Option<_>>()?))
}
