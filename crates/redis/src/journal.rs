//! The journals. `lua/include/journal.lua` describes what is stored.

mod element;
mod needed_keys;

use std::collections::BTreeMap;

use async_trait::async_trait;
use futures_util::future::join_all;
use recadero_core::ids::{EndpointId, LaneId, Partition, WorkspaceId};
use recadero_core::observe::operation::StoreOperation;
use recadero_core::store::format::FORMAT_WORKSPACE_CUTS;
use recadero_core::store::journal::{
    ArchiveLink, ArchivedResend, Erased, Erasure, Gap, JournalEnd, JournalPart, JournalSlice, JournalStart,
    JournalStatus, JournalStore, LinkState, PART_BYTES_MAX, PART_SPAN_MS_MAX, Record, SAMPLED_RECORDS, replay_room,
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
use crate::{RedisStore, admin, event, scripts};

/// How much of its last element identifies the end of a part. It has the time, the endpoint and a number.
const CHECK_BYTES: usize = 512;

#[async_trait]
impl JournalStore for RedisStore {
    fn archive_since_ms(&self) -> Option<u64> {
        self.registration.archive_since_ms()
    }

    async fn archive_link(&self) -> Result<ArchiveLink> {
        let mut command = redis::cmd("HMGET");
        command.arg(self.keys.meta()).arg("archive_state").arg("archive_identity");
        let [state, identity] =
            array_of(self.timed(StoreOperation::JournalStatus, self.connections.send(&command)).await?)?;
        Ok(ArchiveLink {
            state: LinkState::parse(&optional_string(state)?.unwrap_or_default()),
            identity: number(identity)?,
        })
    }

    async fn link_archive(&self, read: ArchiveLink, new: ArchiveLink, since_ms: Option<u64>) -> Result<bool> {
        let mut call =
            ScriptCall { script: &scripts::LINK_ARCHIVE, keys: vec![self.keys.meta()], arguments: vec![self.now()] };
        for link in [read, new] {
            call.arg(link.state.as_str()).arg(link.identity.to_string());
        }
        call.arg(since_ms.map(|since_ms| since_ms.to_string()).unwrap_or_default());
        // A store that a failover sets back to before this would take its archive for another's.
        let partitions: Vec<_> = (0..self.partitions).map(Partition).collect();
        let link = self.replicated(partitions, |store| async move { store.connections.run(&call).await });
        Ok(number(link.await?)? == 1)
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
        self.check_keys_of(&part.records).await?;
        let call = self.journal_call(&scripts::JOURNAL_NOTES, &[partition]);
        let [gap, gap_of, erasures] =
            array_of(self.timed(StoreOperation::ReadJournal, self.connections.run(&call)).await?)?;
        part.gap = read_gap(gap)?;
        part.gap_of = read_workspace(gap_of)?;
        for waiting in array(erasures)? {
            let [workspace, lines] = array_of(waiting)?;
            let workspace = WorkspaceId::trusted(string(workspace)?);
            part.erasures.extend(read_erasures(lines)?.into_iter().map(|erasure| (workspace.clone(), erasure)));
        }
        Ok(part)
    }

    async fn read_journal_from(&self, partition: Partition, first: Option<u64>) -> Result<JournalSlice> {
        let mut call = self.journal_call(&scripts::READ_JOURNAL, &[partition]);
        call.arg(first.map(|first| first.to_string()).unwrap_or_default());
        let reply = self.timed(StoreOperation::ReadJournal, self.connections.run(&call)).await?;
        let [now_ms, removed, _, position, elements, has_more, cuts] = array_of(reply)?;
        let mut records = Vec::new();
        for element in array(elements)? {
            records.push(self.read_element(&bytes(element)?, 0));
        }
        self.check_keys_of(&records).await?;
        let start = JournalStart { removed: number(removed)?, position: number(position)?, cuts: number(cuts)? };
        Ok(JournalSlice { now_ms: number(now_ms)?, start, records, has_more: number(has_more)? == 1 })
    }

    async fn trim_journal(&self, partition: Partition, part: &JournalPart, position: u64) -> Result<()> {
        let mut call = self.journal_call(&scripts::TRIM_JOURNAL, &[partition]);
        call.arg(part.end.records.to_string()).arg(part.end.bytes.to_string()).arg(part.end.check.clone());
        let gap = part.gap.map(|Gap { since_ms, until_ms, records }| GapText { since_ms, until_ms, records }.text());
        call.arg(position.to_string()).arg(gap.unwrap_or_default());
        call.arg(part.end.cuts.to_string()).arg(part.end.length.to_string());
        let latest: BTreeMap<_, _> = part.complete_erasures().map(|(workspace, it)| (workspace, it.at_ms)).collect();
        for (workspace, at_ms) in latest {
            call.arg(workspace.to_string()).arg(at_ms.to_string());
        }
        self.timed(StoreOperation::TrimJournal, self.connections.run(&call)).await.map(drop)
    }

    async fn cut_journal(&self, partition: Partition, bytes: u64) -> Result<u64> {
        let mut call = self.journal_call(&scripts::CUT_JOURNAL, &[partition]);
        call.arg(bytes.to_string());
        self.cut_in_steps(&call).await
    }

    async fn cut_journal_of(&self, workspace: &WorkspaceId, bytes: u64) -> Result<u64> {
        let mut call = self.journal_call(&scripts::CUT_JOURNAL_OF, &[self.partition(workspace)]);
        call.arg(bytes.to_string()).arg(workspace.to_string());
        self.cut_in_steps(&call).await
    }

    async fn sample_journal(&self, partition: Partition) -> Result<Vec<(WorkspaceId, u64)>> {
        let mut sample = Vec::new();
        if self.registration.format() >= FORMAT_WORKSPACE_CUTS {
            let mut call = self.journal_call(&scripts::SAMPLE_JOURNAL, &[partition]);
            call.arg(SAMPLED_RECORDS.to_string());
            for element in array(self.timed(StoreOperation::ReadJournal, self.connections.run(&call)).await?)? {
                let [workspace, bytes] = array_of(element)?;
                sample.push((WorkspaceId::trusted(string(workspace)?), number(bytes)?));
            }
        }
        Ok(sample)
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

    /// Fails if a record may be unreadable only because this process lacks a key that another one has.
    async fn check_keys_of(&self, records: &[(u64, Record)]) -> Result<()> {
        if records.iter().any(|(_, record)| *record == Record::Unreadable) {
            let check = async |connection: &mut _| check_stored_keys(connection, &self.keys, &self.encryption).await;
            self.connections.with_connection(check).await?;
        }
        Ok(())
    }

    async fn cut_in_steps(&self, call: &ScriptCall) -> Result<u64> {
        let mut lost = 0;
        loop {
            let [result, records] =
                array_of(self.timed(StoreOperation::CutJournal, self.connections.run(call)).await?)?;
            lost += number(records)?;
            if string(result)? == "done" {
                return Ok(lost);
            }
        }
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
            let [now_ms, removed, removed_bytes, position, elements, has_more, cuts] = array_of(reply)?;
            let cuts = number(cuts)?;
            if part.records.is_empty() {
                part.position = number(position)?;
                part.end = JournalEnd {
                    records: number(removed)?,
                    bytes: number(removed_bytes)?,
                    cuts,
                    ..JournalEnd::default()
                };
            } else if cuts != part.end.cuts {
                return Ok(JournalPart { has_more: true, ..part });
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
                part.end.length += 1;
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
        call.arg(admin::flag(request.replay.as_ref().is_some_and(|replay| replay.filter.missed)));
        for event in &request.events {
            call.arg(event::encode_archived(event)).arg(self.stored_body(workspace, &event.id, &event.body));
        }
        let expected = self.expect_appends(&mut call, [self.partition(workspace)]);
        let [result, ready, appends] = array_of(self.connections.run(&call).await?)?;
        self.note_appends(expected, appends)?;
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
    let [bytes, oldest_ms, erasures, last_gap, trims, cleaned_ms, position, set_back_ms, gap_of, earlier_gap] =
        array_of(reply)?;
    let oldest_ms = number(oldest_ms)?;
    Ok(JournalStatus {
        partition,
        now_ms,
        bytes: number(bytes)?,
        oldest_ms: (oldest_ms > 0).then_some(oldest_ms),
        has_erasures: number(erasures)? > 0,
        last_gap: read_gap(last_gap)?,
        gap_of: read_workspace(gap_of)?,
        earlier_gap: read_gap(earlier_gap)?,
        position: number(position)?,
        set_back_ms: number(set_back_ms)?,
        trims: number(trims)?,
        cleaned_ms: number(cleaned_ms)?,
    })
}

fn read_workspace(reply: Value) -> Result<Option<WorkspaceId>> {
    Ok(optional_string(reply)?.filter(|name| !name.is_empty()).map(WorkspaceId::trusted))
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
