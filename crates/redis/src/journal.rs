//! The journals. `journal/journal.lua` describes what is stored.

mod element;
mod needed_keys;
mod pause;
pub(crate) mod scripts;

use std::collections::{BTreeMap, BTreeSet};

use async_trait::async_trait;
use futures_util::future::join_all;
use recadero_core::ids::{EndpointId, LaneId, Partition, WorkspaceId};
use recadero_core::observe::operation::StoreOperation;
use recadero_core::store::journal::{
    ArchiveLink, ArchivedResend, Erasure, Filed, Gap, JournalEnd, JournalPart, JournalSlice, JournalStart,
    JournalStatus, JournalStore, LinkState, PART_BYTES_MAX, PART_SPAN_MS_MAX, Record, SAMPLED_RECORDS, replay_room,
};
use recadero_core::store::{Result, StoreError};
use redis::{Pipeline, Value};

use self::scripts::{
    ArchivedEvent, CutJournal, CutJournalOf, CutReply, ElementsReply, ErasuresReply, JournalKeys, JournalReply, Link,
    LinkArchive, ReadJournal, ReadNotes, ReadStatus, ResendArchived, SampleJournal, StoredErasures, TrimJournal,
};
use crate::RedisStore;
use crate::connection::ScriptCall;
use crate::connection::reply::{array_of, corrupt, number, optional_string};
use crate::encryption::check_stored_keys;
use crate::lanes::event;
use crate::schema::texts::GapText;
use crate::scripts::arguments::{Digits, Key};
use crate::scripts::replies::Caught;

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
            state: LinkState::parse(&optional_string(state)?.unwrap_or_default()).unwrap_or_default(),
            identity: number(identity)?,
        })
    }

    async fn link_archive(&self, read: ArchiveLink, new: ArchiveLink, since_ms: Option<u64>) -> Result<bool> {
        let link = |link: ArchiveLink| Link { state: link.state.as_str().to_owned(), identity: Digits(link.identity) };
        // An archive that is taken over gets a new identity, and brings its beginning.
        let is_back = new.state == LinkState::Linked && (new.identity == read.identity || since_ms.is_some());
        let run = |store: Self| async move {
            let pause = if is_back { store.record_pause().await? } else { None };
            let call = store.call(&LinkArchive {
                meta: Key(store.keys.meta()),
                read: link(read),
                new: link(new),
                since_ms: since_ms.or(pause.map(|pause| pause.began_ms)).map(Digits),
                resumed_ms: pause.and_then(|pause| pause.resumed_ms).map(Digits),
            });
            store.connections.run(&call).await
        };
        // A store that a failover sets back to before this would take its archive for another's.
        let partitions: Vec<_> = (0..self.partitions).map(Partition).collect();
        self.replicated(partitions, run).await
    }

    async fn add_gap_since(&self, since_ms: u64) -> Result<()> {
        self.add_gap_to_all(since_ms, None).await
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
        let call = self.call(&ReadNotes { partition: self.journal_keys(partition) });
        let notes = self.timed(StoreOperation::ReadJournal, self.connections.run(&call)).await?;
        part.gap = read_gap(notes.gap)?;
        part.gap_of = read_workspace(notes.gap_of);
        for ErasuresReply { workspace, lines } in notes.erasures {
            part.erasures.extend(read_erasures(&lines)?.into_iter().map(|erasure| (workspace.clone(), erasure)));
        }
        Ok(part)
    }

    async fn read_journal_slice(
        &self,
        partition: Partition,
        first: Option<u64>,
        only: Option<&BTreeSet<WorkspaceId>>,
    ) -> Result<JournalSlice> {
        self.read_slice(partition, first, only).await
    }

    async fn trim_journal(&self, partition: Partition, part: &JournalPart, position: u64) -> Result<()> {
        let gap = part.gap.map(|Gap { since_ms, until_ms, records }| GapText { since_ms, until_ms, records }.text());
        let latest: BTreeMap<_, _> = part.complete_erasures().map(|(workspace, it)| (workspace, it.at_ms)).collect();
        let stored =
            |(workspace, until_ms): (&WorkspaceId, u64)| StoredErasures { workspace: workspace.to_string(), until_ms };
        let call = self.call(&TrimJournal {
            partition: self.journal_keys(partition),
            records: part.end.records,
            bytes: part.end.bytes,
            check: part.end.check.clone().into(),
            cuts: part.end.cuts,
            length: part.end.length as u64,
            position: Digits(position),
            gap: gap.unwrap_or_default(),
            erasures: latest.into_iter().map(stored).collect(),
        });
        self.timed(StoreOperation::TrimJournal, self.connections.run(&call)).await
    }

    async fn cut_journal(&self, partition: Partition, bytes: u64) -> Result<u64> {
        self.cut_in_steps(&self.call(&CutJournal { partition: self.journal_keys(partition), bytes_max: bytes })).await
    }

    async fn cut_journal_of(&self, workspace: &WorkspaceId, bytes: u64) -> Result<u64> {
        let partition = self.journal_keys(self.partition(workspace));
        self.cut_in_steps(&self.call(&CutJournalOf { partition, bytes_max: bytes, workspace: workspace.to_string() }))
            .await
    }

    async fn sample_journal(&self, partition: Partition) -> Result<Vec<(WorkspaceId, u64)>> {
        let call = self.call(&SampleJournal { partition: self.journal_keys(partition), limit: SAMPLED_RECORDS });
        let sample = self.timed(StoreOperation::ReadJournal, self.connections.run(&call)).await?;
        Ok(sample.into_iter().map(|element| (element.workspace, element.bytes)).collect())
    }

    async fn note_cleaned(&self, partition: Partition, at_ms: u64) -> Result<()> {
        self.note_time(partition, "journal_cleaned_ms", at_ms).await
    }

    async fn note_expired(&self, partition: Partition, newest_ms: u64) -> Result<()> {
        self.note_time(partition, "journal_expired_ms", newest_ms).await
    }

    async fn waiting_erasures(&self, workspace: &WorkspaceId) -> Result<(Vec<Erasure>, u64)> {
        let partition = self.partition(workspace);
        // In this order, the time is never that of an erasure which the list lacks.
        let mut commands = Pipeline::with_capacity(2);
        commands.cmd("HGET").arg(self.keys.workspace(partition, workspace)).arg("erased_ms");
        commands.cmd("HGET").arg(self.keys.of_partition(partition, "erasures")).arg(workspace.as_str());
        let replies = self.timed(StoreOperation::JournalStatus, self.connections.send_all(&commands)).await?;
        let [erased_ms, lines] = array_of(Value::Array(replies))?;
        Ok((read_erasures(&optional_string(lines)?.unwrap_or_default())?, number(erased_ms)?))
    }

    async fn resend_archived(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        request: &ArchivedResend,
    ) -> Result<Option<Vec<LaneId>>> {
        let resend = |store: Self| async move { store.append_archived(workspace, endpoint, request).await };
        self.change(StoreOperation::Resend, self.partition(workspace), resend).await
    }
}

impl RedisStore {
    fn journal_keys(&self, partition: Partition) -> JournalKeys {
        JournalKeys {
            key: Key(self.keys.partition(partition)),
            journal: self.partition_key(partition, "journal"),
            erasures: self.partition_key(partition, "erasures"),
            deferred_gaps: self.partition_key(partition, "deferred_gaps"),
        }
    }

    /// Deletes the records of a workspace if the archive is off. Nobody empties the journal then, so erased data would stay in it.
    pub(crate) async fn cut_unused_journal(&self, workspace: &WorkspaceId) -> Result<()> {
        let partition = self.partition(workspace);
        let mut exists = redis::cmd("EXISTS");
        exists.arg(self.keys.of_partition(partition, "journal"));
        if self.is_archiving() || self.connections.send(&exists).await? == Value::Int(0) {
            return Ok(());
        }
        self.cut_journal_of(workspace, 0).await.map(drop)
    }

    async fn note_time(&self, partition: Partition, field: &str, at_ms: u64) -> Result<()> {
        let mut command = redis::cmd("HSET");
        command.arg(self.keys.partition(partition)).arg(field).arg(at_ms);
        self.connections.send(&command).await.map(drop)
    }

    /// Fails if a record may be unreadable only because this process lacks a key that another one has.
    async fn check_keys_of(&self, records: &[(u64, Record)]) -> Result<()> {
        if records.iter().any(|(_, record)| *record == Record::Unreadable) {
            let check = async |connection: &mut _| check_stored_keys(connection, &self.keys, &self.encryption).await;
            self.connections.with_connection(check).await?;
        }
        Ok(())
    }

    async fn cut_in_steps(&self, call: &ScriptCall<CutReply>) -> Result<u64> {
        let mut lost = 0;
        loop {
            let step = self.timed(StoreOperation::CutJournal, self.connections.run(call)).await?;
            lost += step.records;
            if !step.has_more {
                return Ok(lost);
            }
        }
    }

    async fn group_status(&self, partitions: &[Partition]) -> Vec<Result<JournalStatus>> {
        let call = self.call(&ReadStatus { partitions: partitions.iter().map(|it| self.journal_keys(*it)).collect() });
        match self.timed(StoreOperation::JournalStatus, self.connections.run(&call)).await {
            Ok(reply) => partitions
                .iter()
                .zip(reply.journals)
                .map(|(partition, it)| read_status(*partition, reply.now_ms, it))
                .collect(),
            Err(error) => vec![Err(error); partitions.len()],
        }
    }

    async fn read_slice(
        &self,
        partition: Partition,
        first: Option<u64>,
        only: Option<&BTreeSet<WorkspaceId>>,
    ) -> Result<JournalSlice> {
        let call = self.call(&ReadJournal { partition: self.journal_keys(partition), after: first });
        let ElementsReply { now_ms, removed, position, elements, has_more, cuts, .. } =
            self.timed(StoreOperation::ReadJournal, self.connections.run(&call)).await?;
        // The script has counted compressed bodies, which can grow a thousandfold.
        let mut records = Vec::new();
        let mut size = 0;
        let mut left_out_bytes = 0;
        while size < PART_BYTES_MAX
            && let Some(element) = elements.get(records.len())
        {
            if let Some(wanted) = only
                && (1..elements.len() - 1).contains(&records.len())
                && let Some((at_ms, workspace)) = element::time_and_workspace(element)
                && !wanted.contains(&workspace)
            {
                left_out_bytes += element.len();
                records.push((at_ms, Record::Nothing));
                continue;
            }
            let (at_ms, record) = self.read_element(element, 0);
            size += record.size();
            records.push((at_ms, record));
        }
        let has_more = has_more || records.len() < elements.len();
        self.check_keys_of(&records).await?;
        Ok(JournalSlice { now_ms, start: JournalStart { removed, position, cuts }, records, has_more, left_out_bytes })
    }

    /// Reads a part without its gap and its erasures, in several calls.
    async fn read_records(&self, partition: Partition) -> Result<JournalPart> {
        let mut part = JournalPart::default();
        let mut size = 0;
        loop {
            let after = (!part.records.is_empty()).then_some(part.end.records);
            let call = self.call(&ReadJournal { partition: self.journal_keys(partition), after });
            let ElementsReply { now_ms, removed, removed_bytes, position, elements, has_more, cuts } =
                self.timed(StoreOperation::ReadJournal, self.connections.run(&call)).await?;
            if part.records.is_empty() {
                part.position = position;
                part.end = JournalEnd { records: removed, bytes: removed_bytes, cuts, ..JournalEnd::default() };
            } else if cuts != part.end.cuts {
                return Ok(JournalPart { has_more: true, ..part });
            }
            let is_interrupted = elements.is_empty();
            for element in elements {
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
            if !has_more {
                return Ok(JournalPart { until_ms: now_ms, ..part });
            }
            if is_interrupted {
                return Ok(JournalPart { has_more: true, ..part });
            }
        }
    }

    async fn append_archived(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        request: &ArchivedResend,
    ) -> Result<Option<Vec<LaneId>>> {
        let replay = match &request.replay {
            Some(replay) => Some(self.replay_update(workspace, endpoint, replay).await?),
            None => None,
        };
        let (events_max, bytes_max) = replay_room(&self.policy.limits);
        let events = request.events.iter().map(|event| ArchivedEvent {
            metadata: event::encode_archived(event),
            body: self.stored_body(workspace, &event.id, &event.body),
            was_missed: request.was_missed(event),
        });
        let (expectation, expected) = self.identities.expect_appends(self.partition(workspace));
        let resend = ResendArchived {
            erased_ms: Digits(request.erased_ms),
            replay,
            events_max,
            bytes_max,
            events: events.collect(),
            expectation,
        };
        let Some(reply) = self.run_on_lanes(workspace, endpoint, &resend).await? else { return Ok(None) };
        if let Some(appends) = reply.appends {
            self.identities.note_append(expected, appends);
        }
        Ok(reply.ready)
    }
}

fn read_status(partition: Partition, now_ms: u64, Caught(reply): Caught<JournalReply>) -> Result<JournalStatus> {
    let reply =
        reply.map_err(|error| StoreError::Refused(format!("the journal of partition {}: {error}", partition.0)))?;
    Ok(JournalStatus {
        partition,
        now_ms,
        bytes: reply.bytes,
        oldest_ms: reply.oldest_ms.filter(|at_ms| *at_ms > 0),
        has_erasures: reply.has_erasures,
        last_gap: read_gap(reply.last_gap)?,
        gap_of: read_workspace(reply.gap_of),
        earlier_gap: read_gap(reply.earlier_gap)?,
        position: reply.position,
        writes_lost_ms: reply.writes_lost_ms,
        trims: reply.trims,
        cleaned_ms: reply.cleaned_ms,
        expired_ms: reply.expired_ms,
        filed: (reply.filed_trims == reply.trims)
            .then_some(Filed { position: reply.filed_position, erased_ms: reply.filed_erased_ms }),
    })
}

fn read_workspace(name: String) -> Option<WorkspaceId> {
    (!name.is_empty()).then(|| WorkspaceId::trusted(name))
}

fn read_gap(text: Option<String>) -> Result<Option<Gap>> {
    let Some(text) = text else { return Ok(None) };
    let GapText { since_ms, until_ms, records } = GapText::parse(&text).ok_or_else(|| corrupt("a gap"))?;
    Ok(Some(Gap { since_ms, until_ms, records }))
}

/// An erasure that cannot be read is an error, because skipping it would show what it covers.
fn read_erasures(lines: &str) -> Result<Vec<Erasure>> {
    let read = |line: &str| {
        let (at_ms, subject) = line.split_once(' ')?;
        Some(Erasure { at_ms: at_ms.parse().ok()?, subject: serde_json::from_str(subject).ok()? })
    };
    lines.lines().map(|line| read(line).ok_or_else(|| corrupt("an erasure"))).collect()
}
