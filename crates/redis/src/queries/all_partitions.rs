//! Reads that cover all partitions: the list of workspaces, the summary for operators, and the search.
//!
//! They skip what is damaged, and the partitions of a Cluster's nodes that are down.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use recadero_core::ids::{EndpointId, EventId, LaneId, Partition, WorkspaceId};
use recadero_core::reporting::notice::Channel;
use recadero_core::store::damage::{Omissions, Readable, StorePart};
use recadero_core::store::maintenance::PartitionStats;
use recadero_core::store::notice_addresses::NoticeAddress;
use recadero_core::store::overview::{Attention, Overview};
use recadero_core::store::records::{Config, UrlPart, Workspace};
use recadero_core::store::search::{Found, Search};
use recadero_core::store::seek::Seek;
use recadero_core::store::{PAGE_ROWS_MAX, Result, StoreError};
use redis::{Pipeline, Value};

use crate::RedisStore;
use crate::append::id_digest;
use crate::connection::reply::{array, bytes, corrupt, number, optional_string, string};
use crate::encoding::stored_config;
use crate::maintenance::{EndpointPath, split_path};
use crate::outbox::recipients_field;
use crate::scripts::replies::Reply as _;

/// How many more workspaces than twice its share of a page a partition is asked for.
const SHARE_MARGIN_ROWS: usize = 8;

/// An endpoint with the time by which it is sorted.
type Ranked = (u64, (WorkspaceId, EndpointId));

/// Finds the endpoint in a member of a sorted set.
type ParseMember = fn(&str) -> Result<(WorkspaceId, EndpointId)>;

/// Where a walk through all workspaces continues.
#[derive(Default)]
pub(crate) struct WorkspacePosition {
    partition: u16,
    after: Option<String>,
}

/// One read of all partitions.
struct Scan<'a> {
    store: &'a RedisStore,
    omissions: Omissions,
    /// Whether Redis has answered any command.
    has_reply: AtomicBool,
}

impl RedisStore {
    pub(crate) async fn find_workspaces(
        &self,
        seek: Seek<&WorkspaceId>,
        query: Option<&str>,
        limit: usize,
    ) -> Result<Readable<Vec<WorkspaceId>>> {
        let scan = Scan::new(self);
        let mut found: Vec<String> = Vec::new();
        let start = match seek {
            Seek::First => "-".to_owned(),
            Seek::After(position) | Seek::Before(position) => format!("({position}"),
        };
        let (command, end) = if seek.is_backward() { ("ZREVRANGEBYLEX", "-") } else { ("ZRANGEBYLEX", "+") };
        let mut positions: Vec<(Partition, String)> =
            (0..self.partitions).map(|index| (Partition(index), start.clone())).collect();
        // Workspaces are spread evenly, so each partition has about its share of a page.
        let share = 2 * limit / usize::from(self.partitions) + SHARE_MARGIN_ROWS;
        let mut rows = if query.is_some() { PAGE_ROWS_MAX } else { share.min(PAGE_ROWS_MAX) };
        let in_order = |one: &str, other: &str| if seek.is_backward() { other.cmp(one) } else { one.cmp(other) };
        while !positions.is_empty() {
            let replies = scan.send(&positions, partition_of, |commands, (partition, from)| {
                let key = self.keys.of_partition(*partition, "workspaces");
                commands.cmd(command).arg(key).arg(from).arg(end).arg("LIMIT").arg(0).arg(rows);
            });
            let mut unfinished = Vec::new();
            for ((partition, _), reply) in positions.iter().zip(replies.await?) {
                let ids = array(reply).and_then(|ids| ids.into_iter().map(string).collect::<Result<Vec<_>>>());
                let ids = scan.omissions.unless_failed(ids, || StorePart::Partition(*partition)).unwrap_or_default();
                if ids.len() == rows {
                    unfinished.push((*partition, ids[rows - 1].clone()));
                }
                found.extend(ids.into_iter().filter(|id| query.is_none_or(|query| id.contains(query))));
            }
            found.sort_by(|one, other| in_order(one, other));
            found.truncate(limit);
            if found.len() == limit {
                // What follows the end of a full page is not needed.
                unfinished.retain(|(_, last)| found.last().is_some_and(|end| in_order(last, end).is_lt()));
            }
            positions = unfinished.into_iter().map(|(partition, last)| (partition, format!("({last}"))).collect();
            rows = PAGE_ROWS_MAX;
        }
        found.sort();
        let found = found.into_iter().map(WorkspaceId::trusted).collect();
        scan.finish(found)
    }

    pub(crate) async fn read_overview(&self, limit: usize) -> Result<Overview> {
        let limit = limit.min(PAGE_ROWS_MAX);
        let scan = Scan::new(self);
        let targets = self.each_partition();
        let hashes = scan.send(&targets, partition_of, |commands, (partition, ())| {
            commands.cmd("HGETALL").arg(self.keys.partition(*partition));
        });
        let hashes = hashes.await?;
        let read_stats =
            |(target, hash)| scan.omissions.unless_failed(self.parse_partition_stats(hash), || partition_of(target));
        let stats: PartitionStats = targets.iter().zip(hashes).filter_map(read_stats).sum();
        // The ranks of `backlogs` are from the highest number, those of `oldest` from the earliest time.
        let largest = scan.ranked("ZREVRANGE", "backlogs", Some(limit), split_path).await?;
        let oldest = scan.ranked("ZRANGE", "oldest", Some(limit), split_path).await?;
        let reversed = |ranked: Vec<Ranked>| ranked.into_iter().map(|(rank, it)| (Reverse(rank), it)).collect();
        Ok(Overview {
            backlog_events: stats.backlog_events,
            endpoints: stats.endpoints,
            largest: Overview::first(reversed(largest), limit),
            oldest: Overview::first(oldest, limit),
            is_incomplete: scan.finish(())?.is_incomplete,
        })
    }

    pub(crate) async fn read_attention(&self) -> Result<Readable<Attention>> {
        let scan = Scan::new(self);
        let endpoint_of_lane = |name: &str| {
            let lane = LaneId::parse(name).ok_or_else(|| corrupt("the name of a lane"))?;
            Ok((lane.workspace, lane.endpoint))
        };
        let disabled = scan.ranked("ZRANGE", "disabled", None, split_path).await?;
        let suspect = scan.ranked("ZRANGE", "due_suspect", None, endpoint_of_lane).await?;
        let mut troubled: BTreeSet<_> = suspect.into_iter().map(|(_, endpoint)| endpoint).collect();
        let targets = self.each_partition();
        let sets = scan.send(&targets, partition_of, |commands, (partition, ())| {
            commands.cmd("SMEMBERS").arg(self.keys.of_partition(*partition, "troubled"));
        });
        for (target, set) in targets.iter().zip(sets.await?) {
            let paths = array(set).and_then(|set| set.into_iter().map(EndpointPath::read).collect::<Result<Vec<_>>>());
            troubled.extend(scan.omissions.unless_failed(paths, || partition_of(target)).unwrap_or_default());
        }
        scan.finish(Attention { disabled, troubled })
    }

    pub(crate) async fn search_endpoints(
        &self,
        text: &str,
        url_part: UrlPart,
        limit: usize,
    ) -> Result<Readable<Vec<(WorkspaceId, EndpointId)>>> {
        let scan = Scan::new(self);
        let (mut found, mut position) = (Vec::new(), WorkspacePosition::default());
        while found.len() < limit
            && let Some(targets) = scan.next_workspaces(&mut position).await?
        {
            for ((_, workspace), reply) in targets.iter().zip(scan.read_configs(&targets).await?) {
                let configs = scan.decode_configs(workspace, reply)?.into_iter();
                let matching = configs.filter(|(id, config)| id.as_str() == text || config.url_matches(text, url_part));
                found.extend(matching.map(|(id, _)| (workspace.clone(), id)));
            }
        }
        found.truncate(limit);
        scan.finish(found)
    }

    pub(crate) async fn search_records(&self, search: &Search) -> Result<Found> {
        let scan = Scan::new(self);
        let mut position = search.after.as_ref().map_or_else(WorkspacePosition::default, |after| WorkspacePosition {
            partition: self.partition(after).0,
            after: Some(after.to_string()),
        });
        let mut found = Found::default();
        while found.next.is_none()
            && let Some(targets) = scan.next_workspaces(&mut position).await?
        {
            let records = scan.send(&targets, workspace_of, |commands, (partition, workspace)| {
                let key = self.keys.workspace(*partition, workspace);
                commands.cmd("HMGET").arg(key).arg("record").arg(recipients_field(Channel::Mail));
            });
            let records = records.await?;
            let with_configs = if search.has_endpoints { &targets[..] } else { &[] };
            let mut replies = scan.read_configs(with_configs).await?.into_iter();
            for ((_, workspace), record) in targets.iter().zip(records) {
                let part = || StorePart::Workspace(workspace.clone());
                let parsed = scan.omissions.unless_failed(self.parse_searched(workspace, record), part);
                let (record, added) = parsed.unwrap_or_default();
                let configs = scan.decode_configs(workspace, replies.next().unwrap_or_default())?;
                if search.examine(workspace, record.as_ref(), &added, configs, &mut found).is_break() {
                    break;
                }
            }
        }
        found.is_incomplete = scan.finish(())?.is_incomplete;
        Ok(found)
    }

    /// Reads the record of a workspace and the addresses that it has added.
    fn parse_searched(&self, workspace: &WorkspaceId, reply: Value) -> Result<(Option<Workspace>, Vec<NoticeAddress>)> {
        let mut fields = array(reply)?.into_iter();
        let record = parse_workspace(fields.next().unwrap_or(Value::Nil))?;
        Ok((record, self.decode_addresses(workspace, fields.next().unwrap_or(Value::Nil))?))
    }

    pub(crate) async fn search_event(&self, event: &EventId) -> Result<Readable<Vec<WorkspaceId>>> {
        let scan = Scan::new(self);
        let (mut found, mut position) = (Vec::new(), WorkspacePosition::default());
        while let Some(workspaces) = scan.next_workspaces(&mut position).await? {
            let Some((partition, _)) = workspaces.first() else { continue };
            let sets = self.keys.seen(*partition).map(|set| ("SMISMEMBER", set));
            let reads = sets.chain(self.keys.ids(*partition).map(|hash| ("HMGET", hash)));
            let reads: Vec<_> = reads.map(|read| (*partition, read)).collect();
            let replies = scan.send(&reads, partition_of, |commands, (_, (name, key))| {
                let command = commands.cmd(name).arg(key);
                for (_, workspace) in &workspaces {
                    command.arg(&id_digest(workspace, event)[..]);
                }
            });
            for reply in replies.await? {
                for ((_, workspace), is_member) in workspaces.iter().zip(array(reply)?) {
                    if !matches!(is_member, redis::Value::Nil | redis::Value::Int(0)) && !found.contains(workspace) {
                        found.push(workspace.clone());
                    }
                }
            }
        }
        scan.finish(found)
    }

    fn each_partition(&self) -> Vec<(Partition, ())> {
        (0..self.partitions).map(|index| (Partition(index), ())).collect()
    }

    /// Returns more workspaces of one partition, possibly none. `None` at the end of the last partition.
    pub(crate) async fn next_workspaces(
        &self,
        WorkspacePosition { partition, after }: &mut WorkspacePosition,
    ) -> Result<Option<Vec<(Partition, WorkspaceId)>>> {
        if *partition >= self.partitions {
            return Ok(None);
        }
        let current = Partition(*partition);
        let mut command = redis::cmd("ZRANGEBYLEX");
        let from = after.take().map_or_else(|| "-".to_owned(), |after| format!("({after}"));
        command.arg(self.keys.of_partition(current, "workspaces")).arg(from).arg("+");
        let ids = self.strings(command.arg("LIMIT").arg(0).arg(PAGE_ROWS_MAX)).await?;
        match ids.last().filter(|_| ids.len() == PAGE_ROWS_MAX) {
            Some(last) => *after = Some(last.clone()),
            None => *partition += 1,
        }
        Ok(Some(ids.into_iter().map(|id| (current, WorkspaceId::trusted(id.as_str()))).collect()))
    }
}

impl<'a> Scan<'a> {
    fn new(store: &'a RedisStore) -> Self {
        Self { store, omissions: Omissions::new(&store.telemetry, "search"), has_reply: AtomicBool::new(false) }
    }

    /// Fails if nothing at all could be read.
    fn finish<T>(&self, found: T) -> Result<Readable<T>> {
        if self.omissions.is_incomplete() && !self.has_reply.load(Ordering::Relaxed) {
            return Err(StoreError::Unavailable("no partition can be read".to_owned()));
        }
        Ok(self.omissions.finish(found))
    }

    /// Returns the value, or skips the part. A single server that is unavailable ends the scan.
    fn unless_failed<T>(&self, result: Result<T>, part: impl FnOnce() -> StorePart) -> Result<Option<T>> {
        self.has_reply.fetch_or(result.is_ok(), Ordering::Relaxed);
        if self.store.connections.is_one_server() {
            return self.omissions.unless_damaged(result, part);
        }
        Ok(self.omissions.unless_failed(result, part))
    }

    /// Like [`RedisStore::next_workspaces`]. A partition that fails has no further workspaces.
    async fn next_workspaces(&self, position: &mut WorkspacePosition) -> Result<Option<Vec<(Partition, WorkspaceId)>>> {
        let Some(result) = self.store.next_workspaces(position).await.transpose() else { return Ok(None) };
        let workspaces = self.unless_failed(result, || StorePart::Partition(Partition(position.partition)))?;
        if workspaces.is_none() {
            *position = WorkspacePosition { partition: position.partition + 1, after: None };
        }
        Ok(Some(workspaces.unwrap_or_default()))
    }

    /// Sends a command for each target, whose first element is its partition, and returns the replies in order. The
    /// reply for a target that is skipped is nil.
    async fn send<T>(
        &self,
        targets: &[(Partition, T)],
        part_of: fn(&(Partition, T)) -> StorePart,
        add_command: impl Fn(&mut Pipeline, &(Partition, T)),
    ) -> Result<Vec<Value>> {
        let mut replies = Vec::with_capacity(targets.len());
        // The next call is last.
        let mut calls: Vec<_> = self.store.call_groups(targets, |(partition, _)| *partition).collect();
        calls.reverse();
        while let Some(targets) = calls.pop() {
            let mut commands = Pipeline::with_capacity(targets.len());
            targets.iter().for_each(|target| add_command(&mut commands, target));
            let result = self.store.connections.send_all(&commands).await;
            if targets.len() > 1 && matches!(result, Err(StoreError::Refused(_))) {
                let (first, second) = targets.split_at(targets.len() / 2);
                calls.extend([second, first]);
                continue;
            }
            let part = || if targets.len() == 1 { part_of(&targets[0]) } else { partition_of(&targets[0]) };
            replies.extend(self.unless_failed(result, part)?.unwrap_or_else(|| vec![Value::Nil; targets.len()]));
        }
        Ok(replies)
    }

    async fn read_configs(&self, workspaces: &[(Partition, WorkspaceId)]) -> Result<Vec<Value>> {
        let replies = self.send(workspaces, workspace_of, |commands, (partition, workspace)| {
            commands.cmd("HGETALL").arg(self.store.keys.configs(*partition, workspace));
        });
        replies.await
    }

    /// The configurations in a reply of [`Self::read_configs`] that can be read.
    fn decode_configs(&self, workspace: &WorkspaceId, reply: Value) -> Result<Vec<(EndpointId, Arc<Config>)>> {
        let mut fields = array(reply)?.into_iter();
        let mut configs = Vec::new();
        while let (Some(id), Some(config)) = (fields.next(), fields.next()) {
            let id = EndpointId::trusted(String::from_utf8_lossy(&bytes(id)?).into_owned());
            let config = stored_config::decode(&self.store.encryption, workspace, &id, &bytes(config)?);
            let config = self.omissions.unless_failed(config, || StorePart::Endpoint(workspace.clone(), id.clone()));
            configs.extend(config.map(|config| (id, config)));
        }
        Ok(configs)
    }

    /// Reads the first `count` members of a sorted set of each partition, with their scores. Without a count, it reads all.
    async fn ranked(&self, command: &str, set: &str, count: Option<usize>, parse: ParseMember) -> Result<Vec<Ranked>> {
        let targets = self.store.each_partition();
        let last = count.map_or_else(|| "-1".to_owned(), |count| count.saturating_sub(1).to_string());
        let replies = self.send(&targets, partition_of, |commands, (partition, ())| {
            let key = self.store.keys.of_partition(*partition, set);
            commands.cmd(command).arg(key).arg(0).arg(&last).arg("WITHSCORES");
        });
        let replies = replies.await?;
        let read = |(target, reply)| self.omissions.unless_failed(read_ranked(reply, parse), || partition_of(target));
        Ok(targets.iter().zip(replies).filter_map(read).flatten().collect())
    }
}

fn partition_of<T>((partition, _): &(Partition, T)) -> StorePart {
    StorePart::Partition(*partition)
}

fn workspace_of((_, workspace): &(Partition, WorkspaceId)) -> StorePart {
    StorePart::Workspace(workspace.clone())
}

fn parse_workspace(record: Value) -> Result<Option<Workspace>> {
    let record = optional_string(record)?.map(|json| serde_json::from_str(&json));
    record.transpose().map_err(|_| corrupt("a workspace"))
}

/// Reads members of a sorted set with their scores.
fn read_ranked(reply: Value, parse: ParseMember) -> Result<Vec<Ranked>> {
    let mut ranked = Vec::new();
    let mut members = array(reply)?.into_iter();
    while let (Some(name), Some(score)) = (members.next(), members.next()) {
        ranked.push((number(score)?, parse(&string(name)?)?));
    }
    Ok(ranked)
}
