//! Keeps the journals.

use std::collections::BTreeSet;

use async_trait::async_trait;
use recadero_core::ids::{EndpointId, LaneId, Partition, WorkspaceId};
use recadero_core::store::Result;
use recadero_core::store::journal::{
    ArchiveLink, ArchivedResend, Erasure, Gap, JournalEnd, JournalPart, JournalSlice, JournalStart, JournalStatus,
    JournalStore, PART_BYTES_MAX, PART_SPAN_MS_MAX, Record, SAMPLED_RECORDS, as_resent, replay_room,
};
use recadero_core::store::queued_event::QueuedEvent;

use super::MemoryStore;

/// The number of records in a slice.
const SLICE_RECORDS_MAX: usize = 2_048;

#[async_trait]
impl JournalStore for MemoryStore {
    fn archive_since_ms(&self) -> Option<u64> {
        self.lock().archive_since_ms.or(Some(self.created_ms))
    }

    async fn archive_link(&self) -> Result<ArchiveLink> {
        Ok(self.lock().archive_link)
    }

    async fn link_archive(&self, read: ArchiveLink, new: ArchiveLink, since_ms: Option<u64>) -> Result<bool> {
        let mut state = self.lock();
        if state.archive_link != read {
            return Ok(false);
        }
        state.archive_link = new;
        state.archive_since_ms = since_ms.or(state.archive_since_ms);
        Ok(true)
    }

    async fn add_gap_since(&self, since_ms: u64) -> Result<()> {
        let mut state = self.lock();
        let gap = Gap { since_ms: since_ms.min(state.now_ms), until_ms: state.now_ms, records: 0 };
        for partition in (0..state.partitions).map(Partition) {
            state.journal(partition).add_gap(gap, None);
        }
        Ok(())
    }

    async fn journal_status(&self, partitions: &[Partition]) -> Vec<Result<JournalStatus>> {
        let mut state = self.lock();
        let now_ms = state.now_ms;
        let status = |partition: &Partition| {
            let journal = state.journal(*partition);
            if journal.records.is_empty() && (journal.gap.is_some() || !journal.erasures.is_empty()) {
                journal.push(now_ms, Record::Nothing);
            }
            Ok(JournalStatus {
                partition: *partition,
                now_ms,
                bytes: journal.bytes,
                oldest_ms: journal.records.front().map(|(at_ms, _)| *at_ms),
                has_erasures: !journal.erasures.is_empty(),
                last_gap: journal.last_gap,
                gap_of: journal.gap_of.clone(),
                earlier_gap: journal.earlier_gap,
                position: journal.position,
                writes_lost_ms: 0,
                trims: journal.trims,
                cleaned_ms: journal.cleaned_ms,
                expired_ms: journal.expired_ms,
                filed: Some(journal.filed),
            })
        };
        partitions.iter().map(status).collect()
    }

    async fn read_journal(&self, partition: Partition) -> Result<JournalPart> {
        let mut state = self.lock();
        let now_ms = state.now_ms;
        let journal = state.journal(partition);
        let late_ms = journal.records.front().map_or(0, |(first_ms, _)| first_ms + PART_SPAN_MS_MAX);
        let mut records = Vec::new();
        let mut size = 0;
        for (at_ms, record) in &journal.records {
            if size >= PART_BYTES_MAX || *at_ms >= late_ms {
                break;
            }
            size += record.size();
            records.push((*at_ms, record.clone()));
        }
        let next = journal.records.get(records.len());
        Ok(JournalPart {
            position: journal.position,
            until_ms: next.map_or(now_ms, |(at_ms, _)| at_ms.saturating_sub(1)),
            has_more: next.is_some(),
            gap: journal.gap,
            gap_of: journal.gap_of.clone(),
            erasures: journal.erasures.clone(),
            end: JournalEnd {
                records: journal.removed + records.len() as u64,
                bytes: 0,
                check: records.last().map_or(0, |(at_ms, _)| *at_ms).to_be_bytes().to_vec(),
                cuts: journal.cuts,
                length: records.len(),
            },
            records,
        })
    }

    /// Nothing has to be decoded here, so nothing is left out.
    async fn read_journal_slice(
        &self,
        partition: Partition,
        first: Option<u64>,
        _only: Option<&BTreeSet<WorkspaceId>>,
    ) -> Result<JournalSlice> {
        let mut state = self.lock();
        let now_ms = state.now_ms;
        let journal = state.journal(partition);
        let start = JournalStart { removed: journal.removed, position: journal.position, cuts: journal.cuts };
        let Some(skipped) = first.unwrap_or(start.removed).checked_sub(start.removed) else {
            return Ok(JournalSlice { now_ms, start, records: Vec::new(), has_more: true, left_out_bytes: 0 });
        };
        let mut rest = journal.records.iter().skip(usize::try_from(skipped).unwrap_or(usize::MAX));
        let records = rest.by_ref().take(SLICE_RECORDS_MAX).cloned().collect();
        Ok(JournalSlice { now_ms, start, records, has_more: rest.next().is_some(), left_out_bytes: 0 })
    }

    async fn trim_journal(&self, partition: Partition, part: &JournalPart, position: u64) -> Result<()> {
        let mut state = self.lock();
        let journal = state.journal(partition);
        if journal.cuts > part.end.cuts {
            let is_earlier = |(at_ms, _): &&(u64, Record)| at_ms.to_be_bytes()[..] < part.end.check[..];
            for _ in 0..journal.records.iter().take(part.end.length).take_while(is_earlier).count() {
                journal.pop();
            }
        } else {
            while journal.removed < part.end.records && journal.pop().is_some() {
                journal.position = position;
            }
        }
        journal.gap.take_if(|gap| Some(*gap) == part.gap);
        journal.erasures.retain(|waiting| part.complete_erasures().all(|stored| stored != waiting));
        journal.trims += 1;
        journal.filed.position = journal.filed.position.max(position);
        for (_, erasure) in part.complete_erasures() {
            journal.filed.erased_ms = journal.filed.erased_ms.max(erasure.at_ms);
        }
        Ok(())
    }

    async fn cut_journal(&self, partition: Partition, bytes: u64) -> Result<u64> {
        let mut state = self.lock();
        let journal = state.journal(partition);
        let mut lost = Vec::new();
        let mut last_ms = None;
        let mut until_ms = 0;
        while journal.bytes > bytes || journal.records.front().is_some_and(|(at_ms, _)| Some(*at_ms) == last_ms) {
            let Some((at_ms, record)) = journal.pop() else { break };
            last_ms = Some(at_ms);
            until_ms = until_ms.max(at_ms);
            if record != Record::Nothing {
                lost.push(at_ms);
            }
        }
        if let Some(&since_ms) = lost.iter().min() {
            journal.add_gap(Gap { since_ms, until_ms, records: lost.len() as u64 }, None);
        }
        Ok(lost.len() as u64)
    }

    async fn cut_journal_of(&self, workspace: &WorkspaceId, bytes: u64) -> Result<u64> {
        let mut state = self.lock();
        let journal = state.journal_of(workspace);
        let lost = journal.cut_workspace(workspace, bytes);
        if let Some((&since_ms, &until_ms)) = lost.iter().min().zip(lost.iter().max()) {
            journal.add_gap(Gap { since_ms, until_ms, records: lost.len() as u64 }, Some(workspace));
        }
        Ok(lost.len() as u64)
    }

    async fn sample_journal(&self, partition: Partition) -> Result<Vec<(WorkspaceId, u64)>> {
        let mut state = self.lock();
        let records = &state.journal(partition).records;
        let count = records.len().min(SAMPLED_RECORDS);
        let sample = (0..count).map(|number| &records[number * records.len() / count].1);
        Ok(sample.filter_map(|record| Some((record.workspace()?.clone(), record.size() as u64))).collect())
    }

    async fn note_cleaned(&self, partition: Partition, at_ms: u64) -> Result<()> {
        self.lock().journal(partition).cleaned_ms = at_ms;
        Ok(())
    }

    async fn note_expired(&self, partition: Partition, newest_ms: u64) -> Result<()> {
        self.lock().journal(partition).expired_ms = newest_ms;
        Ok(())
    }

    async fn waiting_erasures(&self, workspace: &WorkspaceId) -> Result<(Vec<Erasure>, u64)> {
        let mut state = self.lock();
        let journal = state.journal_of(workspace);
        Ok((journal.erasures_of(workspace), journal.erased_ms.get(workspace).copied().unwrap_or(0)))
    }

    async fn resend_archived(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        request: &ArchivedResend,
    ) -> Result<Option<Vec<LaneId>>> {
        let mut state = self.lock();
        if state.journal_of(workspace).erased_ms.get(workspace).copied().unwrap_or(0) != request.erased_ms {
            return Ok(None);
        }
        let Some((endpoint, mut operation)) = state.change_endpoint(workspace, endpoint) else { return Ok(None) };
        if endpoint.spilled.is_some() {
            return Ok(None);
        }
        if let Some(replay) = &request.replay {
            let (events_max, bytes_max) = replay_room(&operation.policy.limits);
            let events = endpoint.backlog_events + request.events.len() as u64;
            let bytes = endpoint.backlog_bytes + request.events.iter().map(|it| it.body.len() as u64).sum::<u64>();
            let fits = events <= events_max && bytes <= bytes_max;
            let has_room = fits || endpoint.backlog_events == 0 || request.events.is_empty();
            if !endpoint.is_next_replay(replay) || !has_room {
                return Ok(None);
            }
        }
        let mut numbers = Vec::new();
        for archived in &request.events {
            let event = as_resent(archived.clone());
            let seq = archived.original_seq.unwrap_or(0);
            let was_missed = request.was_missed(archived);
            if request.replay.is_none() && endpoint.has_resent_event(&event.id) {
                continue;
            }
            let mut former_drop = None;
            if !was_missed && endpoint.dropped_list.original_seq(&event.id) == event.original_seq {
                former_drop = endpoint.dropped_list.former_drop(&event.id);
                endpoint.dropped_list.take(&event.id);
            }
            if let Some(waiting) = endpoint.waiting_copy_of(seq, &event) {
                numbers.push(waiting);
                continue;
            }
            numbers.push(endpoint.append_again(seq, &event, former_drop, &mut operation));
            if was_missed {
                let received_ms = Some(event.at_ms);
                let mut event =
                    QueuedEvent { at_ms: operation.now_ms, resend: true, first_at_ms: received_ms, ..event };
                event.body.clear();
                let recipients = vec![(endpoint.id.clone(), endpoint.last_seq)];
                let record = || Record::Routed {
                    workspace: workspace.clone(),
                    event,
                    is_first_part: false,
                    recipients,
                    received_ms,
                };
                operation.write_journal(workspace, record);
            }
        }
        if let Some(mut replay) = request.replay.clone() {
            replay.number_copies(&numbers);
            endpoint.save_replay(&replay, operation.now_ms);
        }
        Ok(Some(operation.ready))
    }
}
