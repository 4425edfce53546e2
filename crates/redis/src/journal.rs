//! The journals. `lua/include/journal.lua` describes what is stored.

mod element;

use std::collections::BTreeMap;

use async_trait::async_trait;
use futures_util::future::join_all;
use recadero_core::ids::{EndpointId, LaneId, Partition, WorkspaceId};
use recadero_core::observe::operation::StoreOperation;
use recadero_core::store::journal::{
    ArchivedResend, Erased, Erasure, Gap, JournalEnd, JournalPart, JournalStatus, JournalStore, PART_BYTES_MAX,
    PART_SPAN_MS_MAX, Record, replay_room,
};
use recadero_core::store::{Result, StoreError};
use redis::{Pipeline, Value};

use crate::connection::ScriptCall;
use crate::encryption::check_stored_keys;
use crate::generations::retry_on_change;
use crate::json::to_json;
use crate::reply::{array, array_of, bytes, corrupt, number, optional_string, string};
use crate::schema::texts::GapText;
use crate::scripts::Script;
use crate::{RedisStore, event, scripts};

/// How much of its last element identifies the end of a part. It has the time, the endpoint and a number.
const CHECK_BYTES: usize = 512;

#[async_trait]
impl JournalStore for RedisStore {
    fn archive_since_ms(&self) -> Option<u64> {
        self.registration.archive_since_ms()
    }

    async fn journal_status(&self, partitions: &[Partition]) -> Vec<Result<JournalStatus>> {
        let mut groups = Vec::new();
        for group in self.call_groups(partitions, |partition| *partition) {
            groups.push(self.group_status(group));
        }
        join_all(groups).await.into_iter().flatten().collect()
    }

    async fn read_journal(&self, partition: Partition) -> Result<JournalPart> {
        let mut part = self.read_records(partition).await?;
        if part.records.iter().any(|(_, record)| *record == Record::Unreadable) {
            // Another process may have the key that this one lacks.
            let check = async |connection: &mut _| check_stored_keys(connection, &self.keys, &self.encryption).await;
            self.connections.with_connection(check).await?;
        }
        let call = self.journal_call(&scripts::JOURNAL_NOTES, &[partition]);
        let [gap, erasures] = array_of(self.timed(StoreOperation::ReadJournal, self.connections.run(&call)).await?)?;
        part.gap = read_gap(gap)?;
        for waiting in array(erasures)? {
            let [workspace, lines] = array_of(waiting)?;
            let workspace = WorkspaceId::trusted(string(workspace)?);
            part.erasures.extend(read_erasures(lines)?.into_iter().map(|erasure| (workspace.clone(), erasure)));
        }
        Ok(part)
    }

    async fn trim_journal(&self, partition: Partition, part: &JournalPart, position: u64) -> Result<()> {
        let mut call = self.journal_call(&scripts::TRIM_JOURNAL, &[partition]);
        call.arg(part.end.records.to_string()).arg(part.end.bytes.to_string()).arg(part.end.check.clone());
        let gap = part.gap.map(|Gap { since_ms, until_ms, records }| GapText { since_ms, until_ms, records }.text());
        call.arg(position.to_string()).arg(gap.unwrap_or_default());
        let latest: BTreeMap<_, _> = part.complete_erasures().map(|(workspace, it)| (workspace, it.at_ms)).collect();
        for (workspace, at_ms) in latest {
            call.arg(workspace.to_string()).arg(at_ms.to_string());
        }
        self.timed(StoreOperation::TrimJournal, self.connections.run(&call)).await.map(drop)
    }

    async fn cut_journal(&self, partition: Partition, bytes: u64) -> Result<u64> {
        let mut call = self.journal_call(&scripts::CUT_JOURNAL, &[partition]);
        call.arg(bytes.to_string());
        let mut lost = 0;
        loop {
            let [result, records] =
                array_of(self.timed(StoreOperation::CutJournal, self.connections.run(&call)).await?)?;
            lost += number(records)?;
            if string(result)? == "done" {
                return Ok(lost);
            }
        }
    }

    async fn note_cleaned(&self, partition: Partition, at_ms: u64) -> Result<()> {
        let mut command = redis::cmd("HSET");
        command.arg(self.keys.partition(partition)).arg("journal_cleaned_ms").arg(at_ms);
        self.connections.send(&command).await.map(drop)
    }

    async fn mark_erased(&self, workspace: &WorkspaceId, subject: &Erased) -> Result<Option<u64>> {
        let mut frame = self.frame();
        frame.add_workspace(workspace);
        let mut call = self.call(&scripts::MARK_ERASED, &frame.sorted());
        call.arg(to_json(subject));
        let at_ms = number(self.run_change(StoreOperation::EraseContact, self.partition(workspace), &call).await?)?;
        Ok((at_ms > 0).then_some(at_ms))
    }

    async fn waiting_erasures(&self, workspace: &WorkspaceId) -> Result<(Vec<Erasure>, u64)> {
        let partition = self.partition(workspace);
        // In this order, the time is never that of an erasure which the list lacks.
        let mut commands = Pipeline::with_capacity(2);
        commands.cmd("HGET").arg(self.keys.workspace(partition, workspace)).arg("erased_ms");
        commands.cmd("HGET").arg(self.keys.of_partition(partition, "erasures")).arg(workspace.as_str());
        let replies = self.timed(StoreOperation::JournalStatus, self.connections.send_all(&commands)).await?;
        let [erased_ms, lines] = array_of(Value::Array(replies))?;
        Ok((read_erasures(lines)?, number(erased_ms)?))
    }

    async fn resend_archived(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        request: &ArchivedResend,
    ) -> Result<Option<Vec<LaneId>>> {
        let resend = |store: Self| async move {
            retry_on_change(|| store.try_resend_archived(workspace, endpoint, request)).await
        };
        self.change(StoreOperation::Resend, self.partition(workspace), resend).await
    }
}

impl RedisStore {
    fn journal_call(&self, script: &'static Script, partitions: &[Partition]) -> ScriptCall {
        let mut keys = Vec::new();
        for partition in partitions {
            keys.push(self.keys.partition(*partition));
            keys.extend(["journal", "erasures"].map(|name| self.keys.of_partition(*partition, name)));
        }
        ScriptCall { script, keys, arguments: vec![self.now()] }
    }

    async fn group_status(&self, partitions: &[Partition]) -> Vec<Result<JournalStatus>> {
        let call = self.journal_call(&scripts::JOURNAL_STATUS, partitions);
        let reply = self.timed(StoreOperation::JournalStatus, self.connections.run(&call)).await;
        let journals = reply.and_then(array_of).and_then(|[now_ms, journals]| Ok((number(now_ms)?, array(journals)?)));
        match journals {
            Ok((now_ms, journals)) => partitions
                .iter()
                .zip(journals)
                .map(|(partition, reply)| read_status(*partition, now_ms, reply))
                .collect(),
            Err(error) => vec![Err(error); partitions.len()],
        }
    }

    /// Reads a part without its gap and its erasures, in several calls.
    async fn read_records(&self, partition: Partition) -> Result<JournalPart> {
        let mut part = JournalPart::default();
        let mut size = 0;
        loop {
            let mut call = self.journal_call(&scripts::READ_JOURNAL, &[partition]);
            call.arg(if part.records.is_empty() { String::new() } else { part.end.records.to_string() });
            let reply = self.timed(StoreOperation::ReadJournal, self.connections.run(&call)).await?;
            let [now_ms, removed, removed_bytes, position, elements, has_more] = array_of(reply)?;
            if part.records.is_empty() {
                part.position = number(position)?;
                part.end = JournalEnd { records: number(removed)?, bytes: number(removed_bytes)?, check: Vec::new() };
            }
            let elements = array(elements)?;
            let is_interrupted = elements.is_empty();
            for element in elements {
                let element = bytes(element)?;
                let (at_ms, record) = self.read_element(&element, part.until_ms);
                part.until_ms = at_ms.saturating_sub(1);
                let is_late = part.records.first().is_some_and(|(first_ms, _)| at_ms >= first_ms + PART_SPAN_MS_MAX);
                if size >= PART_BYTES_MAX || is_late {
                    part.has_more = true;
                    return Ok(part);
                }
                size += record.size();
                part.records.push((at_ms, record));
                part.end.records += 1;
                part.end.bytes += element.len() as u64;
                part.end.check.clear();
                part.end.check.extend(element.iter().take(CHECK_BYTES));
            }
            if number(has_more)? == 0 {
                return Ok(JournalPart { until_ms: number(now_ms)?, ..part });
            }
            if is_interrupted {
                return Ok(JournalPart { has_more: true, ..part });
            }
        }
    }

    /// `None` if the lane generations have changed.
    async fn try_resend_archived(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        request: &ArchivedResend,
    ) -> Result<Option<Option<Vec<LaneId>>>> {
        let generations = self.generations(workspace, endpoint).await?;
        if !generations.exists() {
            return Ok(Some(None));
        }
        let mut call = self.all_lanes_call(&scripts::RESEND_ARCHIVED, workspace, endpoint, &generations);
        call.arg(generations.version).arg(request.erased_ms.to_string());
        match &request.replay {
            Some(replay) => self.add_replay(&mut call, workspace, endpoint, replay).await?,
            None => call.arguments.extend(["", "", ""].map(Into::into)),
        }
        let (events_max, bytes_max) = replay_room(&self.policy.limits);
        call.arg(events_max.to_string()).arg(bytes_max.to_string());
        for event in &request.events {
            call.arg(event::encode_archived(event)).arg(self.stored_body(workspace, &event.id, &event.body));
        }
        let [result, ready] = array_of(self.connections.run(&call).await?)?;
        Ok(match string(result)?.as_str() {
            "changed" => None,
            "refused" => Some(None),
            _ => Some(Some(self.lanes(ready)?)),
        })
    }
}

fn read_status(partition: Partition, now_ms: u64, reply: Value) -> Result<JournalStatus> {
    if !matches!(reply, Value::Array(_)) {
        return Err(StoreError::Refused(format!("the journal of partition {}: {}", partition.0, string(reply)?)));
    }
    let [bytes, oldest_ms, erasures, last_gap, trims, cleaned_ms] = array_of(reply)?;
    let oldest_ms = number(oldest_ms)?;
    Ok(JournalStatus {
        partition,
        now_ms,
        bytes: number(bytes)?,
        oldest_ms: (oldest_ms > 0).then_some(oldest_ms),
        has_erasures: number(erasures)? > 0,
        last_gap: read_gap(last_gap)?,
        trims: number(trims)?,
        cleaned_ms: number(cleaned_ms)?,
    })
}

fn read_gap(reply: Value) -> Result<Option<Gap>> {
    let Some(text) = optional_string(reply)? else { return Ok(None) };
    let GapText { since_ms, until_ms, records } = GapText::parse(&text).ok_or_else(|| corrupt("a gap"))?;
    Ok(Some(Gap { since_ms, until_ms, records }))
}

/// An erasure that cannot be read is an error, because passing over it would show what it covers.
fn read_erasures(lines: Value) -> Result<Vec<Erasure>> {
    let read = |line: &str| {
        let (at_ms, subject) = line.split_once(' ')?;
        Some(Erasure { at_ms: at_ms.parse().ok()?, subject: serde_json::from_str(subject).ok()? })
    };
    optional_string(lines)?
        .unwrap_or_default()
        .lines()
        .map(|line| read(line).ok_or_else(|| corrupt("an erasure")))
        .collect()
}
