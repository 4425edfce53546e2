//! Reads that cover all partitions: the list of workspaces, the summary for operators, and the search.

use std::cmp::Reverse;

use recadero_core::decide::ids::{EndpointId, EventId, LaneId, Partition, WorkspaceId};
use recadero_core::store::overview::{Overview, SUSPECT_LANES_MAX};
use recadero_core::store::records::Workspace;
use recadero_core::store::search::{Found, Search};
use recadero_core::store::seek::Seek;
use recadero_core::store::{PAGE_ROWS_MAX, Result};
use redis::{Pipeline, Value};

use crate::append::id_digest;
use crate::maintenance::split_path;
use crate::reply::{array, bytes, corrupt, number, optional_string, string};
use crate::{RedisStore, stored_config};

/// An endpoint with the time by which it is sorted.
type Ranked = (u64, (WorkspaceId, EndpointId));

/// Where a walk through all workspaces continues.
#[derive(Default)]
pub(super) struct WorkspacePosition {
    partition: u16,
    after: Option<String>,
}

impl RedisStore {
    pub(super) async fn find_workspaces(
        &self,
        seek: Seek<&WorkspaceId>,
        query: Option<&str>,
        limit: usize,
    ) -> Result<Vec<WorkspaceId>> {
        let mut found = Vec::new();
        // Where to continue in each partition, or `None` at its end.
        let start = match seek {
            Seek::First => "-".to_owned(),
            Seek::After(position) | Seek::Before(position) => format!("({position}"),
        };
        let (command, end) = if seek.is_backward() { ("ZREVRANGEBYLEX", "-") } else { ("ZRANGEBYLEX", "+") };
        let mut positions: Vec<(Partition, String)> =
            (0..self.partitions).map(|index| (Partition(index), start.clone())).collect();
        let mut counts = vec![0; usize::from(self.partitions)];
        while !positions.is_empty() {
            let replies = self.send_to_partitions(&positions, |commands, (partition, from)| {
                let key = self.keys.of_partition(*partition, "workspaces");
                commands.cmd(command).arg(key).arg(from).arg(end).arg("LIMIT").arg(0).arg(PAGE_ROWS_MAX);
            });
            let mut next_positions = Vec::new();
            for ((partition, _), reply) in positions.iter().zip(replies.await?) {
                let ids = array(reply)?.into_iter().map(string).collect::<Result<Vec<_>>>()?;
                let matching = ids.iter().filter(|id| query.is_none_or(|query| id.contains(query)));
                let before = found.len();
                found.extend(matching.map(|id| WorkspaceId::trusted(id.as_str())));
                let count = &mut counts[usize::from(partition.0)];
                *count += found.len() - before;
                if let Some(last) = ids.last().filter(|_| ids.len() == PAGE_ROWS_MAX && *count < limit) {
                    next_positions.push((*partition, format!("({last}")));
                }
            }
            positions = next_positions;
        }
        found.sort();
        if seek.is_backward() {
            found.drain(..found.len().saturating_sub(limit));
        }
        found.truncate(limit);
        Ok(found)
    }

    pub(super) async fn read_overview(&self, limit: usize) -> Result<Overview> {
        let limit = limit.min(PAGE_ROWS_MAX);
        let partitions: Vec<Partition> = (0..self.partitions).map(Partition).collect();
        let stats = self.read_partition_stats(&partitions).await?;
        let targets: Vec<(Partition, ())> = partitions.into_iter().map(|partition| (partition, ())).collect();
        let first = limit.saturating_sub(1);
        let disabled = self.send_to_partitions(&targets, |commands, (partition, ())| {
            let key = self.keys.of_partition(*partition, "disabled");
            commands.cmd("ZREVRANGE").arg(key).arg(0).arg(first).arg("WITHSCORES");
        });
        let disabled = read_ranked(disabled.await?, split_path)?;
        let suspect = self.send_to_partitions(&targets, |commands, (partition, ())| {
            let key = self.keys.of_partition(*partition, "due_suspect");
            commands.cmd("ZRANGE").arg(key).arg(0).arg(SUSPECT_LANES_MAX - 1).arg("WITHSCORES");
        });
        let suspect = read_ranked(suspect.await?, |name| {
            let lane = LaneId::parse(name).ok_or_else(|| corrupt("the name of a lane"))?;
            Ok((lane.workspace, lane.endpoint))
        })?;
        // The ranks of `backlogs` are from the highest number, those of `oldest` from the earliest time.
        let largest = self.send_to_partitions(&targets, |commands, (partition, ())| {
            let key = self.keys.of_partition(*partition, "backlogs");
            commands.cmd("ZREVRANGE").arg(key).arg(0).arg(first).arg("WITHSCORES");
        });
        let largest = read_ranked(largest.await?, split_path)?;
        let oldest = self.send_to_partitions(&targets, |commands, (partition, ())| {
            let key = self.keys.of_partition(*partition, "oldest");
            commands.cmd("ZRANGE").arg(key).arg(0).arg(first).arg("WITHSCORES");
        });
        let oldest = read_ranked(oldest.await?, split_path)?;
        let reversed = |ranked: Vec<Ranked>| ranked.into_iter().map(|(rank, it)| (Reverse(rank), it)).collect();
        Ok(Overview {
            backlog_events: stats.backlog_events,
            endpoints: stats.endpoints,
            disabled: Overview::first(reversed(disabled), limit),
            suspect: Overview::first(suspect, limit),
            largest: Overview::first(reversed(largest), limit),
            oldest: Overview::first(oldest, limit),
        })
    }

    pub(super) async fn search_endpoints(&self, text: &str, limit: usize) -> Result<Vec<(WorkspaceId, EndpointId)>> {
        let (mut found, mut position) = (Vec::new(), WorkspacePosition::default());
        while found.len() < limit
            && let Some(targets) = self.next_workspaces(&mut position).await?
        {
            let replies = self.send_to_partitions(&targets, |commands, (partition, workspace)| {
                commands.cmd("HGETALL").arg(self.keys.configs(*partition, workspace));
            });
            for ((_, workspace), reply) in targets.iter().zip(replies.await?) {
                let mut configs = array(reply)?.into_iter();
                while let (Some(id), Some(config)) = (configs.next(), configs.next()) {
                    let id = EndpointId::trusted(string(id)?);
                    let config = || stored_config::decode(&self.encryption, workspace, &id, &bytes(config)?);
                    if id.as_str() == text || config()?.url.contains(text) {
                        found.push((workspace.clone(), id));
                    }
                }
            }
        }
        found.truncate(limit);
        Ok(found)
    }

    pub(super) async fn search_records(&self, search: &Search) -> Result<Found> {
        let mut position = search.after.as_ref().map_or_else(WorkspacePosition::default, |after| WorkspacePosition {
            partition: self.partition(after).0,
            after: Some(after.to_string()),
        });
        let mut found = Found::default();
        while let Some(targets) = self.next_workspaces(&mut position).await? {
            let records = self.send_to_partitions(&targets, |commands, (partition, workspace)| {
                commands.cmd("HGET").arg(self.keys.workspace(*partition, workspace)).arg("record");
            });
            let records = records.await?;
            let with_configs = if search.has_endpoints { &targets[..] } else { &[] };
            let configs = self.send_to_partitions(with_configs, |commands, (partition, workspace)| {
                commands.cmd("HGETALL").arg(self.keys.configs(*partition, workspace));
            });
            let mut replies = configs.await?.into_iter();
            for ((_, workspace), record) in targets.iter().zip(records) {
                let record = optional_string(record)?.map(|json| serde_json::from_str::<Workspace>(&json));
                let record = record.transpose().map_err(|_| corrupt("a workspace"))?;
                let mut fields = replies.next().map(array).transpose()?.unwrap_or_default().into_iter();
                let mut configs = Vec::new();
                while let (Some(id), Some(config)) = (fields.next(), fields.next()) {
                    let id = EndpointId::trusted(string(id)?);
                    let config = stored_config::decode(&self.encryption, workspace, &id, &bytes(config)?)?;
                    configs.push((id, config));
                }
                if search.examine(workspace, record.as_ref(), configs, &mut found).is_break() {
                    return Ok(found);
                }
            }
        }
        Ok(found)
    }

    pub(super) async fn search_event(&self, event: &EventId) -> Result<Vec<WorkspaceId>> {
        let (mut found, mut position) = (Vec::new(), WorkspacePosition::default());
        while let Some(workspaces) = self.next_workspaces(&mut position).await? {
            let Some((partition, _)) = workspaces.first() else { continue };
            let sets: Vec<_> = self.keys.seen(*partition).map(|set| (*partition, set)).collect();
            let replies = self.send_to_partitions(&sets, |commands, (_, set)| {
                let command = commands.cmd("SMISMEMBER").arg(set);
                for (_, workspace) in &workspaces {
                    command.arg(&id_digest(workspace, event)[..]);
                }
            });
            for reply in replies.await? {
                for ((_, workspace), is_member) in workspaces.iter().zip(array(reply)?) {
                    if number(is_member)? == 1 && !found.contains(workspace) {
                        found.push(workspace.clone());
                    }
                }
            }
        }
        Ok(found)
    }

    /// Returns more workspaces of one partition, possibly none. `None` at the end of the last partition.
    pub(super) async fn next_workspaces(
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

    /// Sends a command for each target, whose first element is its partition, and returns the replies in order.
    async fn send_to_partitions<T>(
        &self,
        targets: &[(Partition, T)],
        add_command: impl Fn(&mut Pipeline, &(Partition, T)),
    ) -> Result<Vec<Value>> {
        let mut replies = Vec::with_capacity(targets.len());
        for targets in self.call_groups(targets, |(partition, _)| *partition) {
            let mut commands = Pipeline::with_capacity(targets.len());
            targets.iter().for_each(|target| add_command(&mut commands, target));
            replies.extend(self.connections.send_all(&commands).await?);
        }
        Ok(replies)
    }
}

/// Reads members of sorted sets with their scores.
fn read_ranked(replies: Vec<Value>, parse: impl Fn(&str) -> Result<(WorkspaceId, EndpointId)>) -> Result<Vec<Ranked>> {
    let mut ranked = Vec::new();
    for reply in replies {
        let mut members = array(reply)?.into_iter();
        while let (Some(name), Some(score)) = (members.next(), members.next()) {
            ranked.push((number(score)?, parse(&string(name)?)?));
        }
    }
    Ok(ranked)
}
