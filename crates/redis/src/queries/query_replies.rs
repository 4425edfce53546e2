//! Reads what the scripts for queries return.

use std::cmp::Reverse;

use recadero_core::ids::{EventId, EventType};
use recadero_core::process::clock::HOUR_MS;
use recadero_core::reporting::notice::DropReason;
use recadero_core::store::Result;
use recadero_core::store::history::{EventState, PastDrop, PastEvent};
use recadero_core::store::queue_place::QueuePlace;
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::{Attempt, DroppedEvent, HourStats, STATS_HOURS};
use recadero_core::store::retrying_lane::RetryingLane;

use super::scripts::{AttemptsReply, DroppedReply, HistoryReply, PlaceReply, RetryReply};
use crate::connection::reply::corrupt;
use crate::encoding::record::Record;
use crate::lanes::event::StoredEvent;
use crate::logs::log_row::LogRows;
use crate::logs::packed_summary;
use crate::queries::unknown_rows::Row;
use crate::schema::HourRecord;
use crate::schema::constants::RESENT_DROP_SUFFIX;
use crate::schema::constants::{DROPPED_COUNTER, FAILED_COUNTER};
use crate::schema::texts::{DropText, DroppedEventText};

/// Reads a page of the attempts log, newest first.
pub(crate) fn read_attempts(rows: &LogRows<'_>, reply: AttemptsReply, limit: usize) -> Result<Vec<Row<Attempt>>> {
    let AttemptsReply { newest, recent, failures, summaries, event_types } = reply;
    let event_types = packed_summary::event_types(&event_types);
    let mut attempts = Vec::with_capacity(limit);
    for (age, row) in (0..).zip(recent.into_iter().rev()) {
        attempts.push((newest - age, rows.decode(newest - age, &row)?));
    }
    let old = failures.iter().chain(&summaries);
    let mut old = old.map(|row| read_old_row(rows, row, &event_types)).collect::<Result<Vec<_>>>()?;
    old.sort_by_key(|(number, _)| Reverse(*number));
    attempts.extend(old);
    attempts.truncate(limit);
    Ok(attempts)
}

/// Reads an older failure or a summary.
fn read_old_row(rows: &LogRows<'_>, row: &[u8], event_types: &[EventType]) -> Result<Row<Attempt>> {
    if !packed_summary::is_packed(row) {
        return rows.decode_numbered(std::str::from_utf8(row).map_err(|_| corrupt("an attempt"))?);
    }
    let attempt = packed_summary::decode(row, event_types).ok_or_else(|| corrupt("an attempt"))?;
    Ok((attempt.number, Some(attempt)))
}

/// Reads the events in the reply of `history`. Those with an unknown outcome or reason are `None`.
pub(crate) fn read_past_events(rows: &LogRows<'_>, reply: &HistoryReply) -> Result<Vec<Option<PastEvent>>> {
    let HistoryReply { waiting, recent, summaries, drops, event_types, .. } = reply;
    let event_types = packed_summary::event_types(event_types);
    let mut events = Vec::new();
    for metadata in waiting {
        events.push(Some(read_waiting(metadata)?));
    }
    let recent = recent.iter().map(|row| rows.decode(0, row));
    let summaries = summaries.iter().map(|row| Ok(read_old_row(rows, row, &event_types)?.1));
    for attempt in recent.chain(summaries) {
        match attempt? {
            Some(attempt) => events.extend(PastEvent::of_attempt(&attempt).map(Some)),
            None => events.push(None),
        }
    }
    events.extend(read_drops(drops)?.into_iter().map(|drop| Some(drop?.event)));
    Ok(events)
}

/// Reads the metadata of a waiting event.
pub(crate) fn read_waiting(metadata: &[u8]) -> Result<PastEvent> {
    let StoredEvent { seq, event, .. } = StoredEvent::decode(metadata, Vec::new())?;
    let QueuedEvent { id, event_type, at_ms, .. } = event;
    Ok(PastEvent { seq, id, event_type, state: EventState::Waiting, at_ms })
}

/// Reads records `drop`. Those with an unknown reason are `None`.
pub(crate) fn read_drops(drops: &[String]) -> Result<Vec<Option<PastDrop>>> {
    let read = |text: &String| {
        let drop = DropText::parse(text).ok_or_else(|| corrupt("a dropped event"))?;
        let mut further_words = text.split(' ').skip(DropText::FORMAT.fields.len());
        let is_copy = further_words.any(|word| word == RESENT_DROP_SUFFIX.trim_start());
        Ok(read_drop(drop).map(|event| PastDrop { event, is_copy }))
    };
    drops.iter().map(read).collect()
}

fn read_drop(DropText { seq, dropped_ms, reason, event_type, id }: DropText<'_>) -> Option<PastEvent> {
    let state = EventState::Dropped(DropReason::parse(reason)?);
    Some(PastEvent {
        seq,
        id: EventId::trusted(id),
        event_type: EventType::trusted(event_type),
        state,
        at_ms: dropped_ms,
    })
}

/// Adds up the records of each of the last 24 hours, oldest hour first.
pub(crate) fn sum_hours(records: &[Vec<u8>], now_ms: u64) -> Result<Vec<HourStats>> {
    let first_hour = (now_ms / HOUR_MS).saturating_sub(STATS_HOURS - 1);
    let mut stats: Vec<HourStats> = Vec::new();
    for record in records {
        let record = HourRecord::decode_stored(record).ok_or_else(|| corrupt("statistics"))?;
        if u64::from(record.hour) >= first_hour {
            add_hour(&mut stats, &record);
        }
    }
    stats.sort_by_key(|hour| hour.hour_ms);
    Ok(stats)
}

/// Adds the counters of a record to the hour that it belongs to.
fn add_hour(stats: &mut Vec<HourStats>, record: &HourRecord) {
    let hour_ms = u64::from(record.hour) * HOUR_MS;
    let counters = record.counters.map(u64::from);
    let position = stats.iter().position(|hour| hour.hour_ms == hour_ms).unwrap_or_else(|| {
        stats.push(HourStats { hour_ms, ..HourStats::default() });
        stats.len() - 1
    });
    let hour = &mut stats[position];
    let mut attempts = 0;
    for (total, count) in hour.durations.iter_mut().zip(counters) {
        *total += count;
        attempts += count;
    }
    let failed = counters[FAILED_COUNTER];
    hour.failed += failed;
    hour.delivered += attempts - failed;
    hour.dropped += counters[DROPPED_COUNTER];
}

impl From<RetryReply> for RetryingLane {
    fn from(RetryReply { lane, event, attempt, due_ms, events }: RetryReply) -> Self {
        Self { lane, event, attempt, due_ms, events }
    }
}

impl From<PlaceReply> for QueuePlace {
    fn from(PlaceReply { lane, events_ahead, waits_for_older_lanes, retry }: PlaceReply) -> Self {
        Self { lane, events_ahead, retry: retry.map(Into::into), waits_for_older_lanes }
    }
}

/// Splits an entry of the dropped list into the time, the reason if it is known, and the metadata of the event.
pub(crate) fn split_dropped(entry: &str) -> Result<(u64, Option<DropReason>, &str)> {
    let entry = DroppedEventText::parse(entry).ok_or_else(|| corrupt("a dropped event"))?;
    Ok((entry.dropped_ms, DropReason::parse(entry.reason), entry.metadata))
}

pub(crate) fn read_dropped_event(
    DroppedReply { entry, body, shared_body }: DroppedReply,
    published: impl Fn(StoredEvent) -> Result<QueuedEvent>,
) -> Result<Row<DroppedEvent>> {
    let (dropped_ms, reason, metadata) = split_dropped(&entry)?;
    let stored = StoredEvent::decode_shared_body(metadata.as_bytes(), body, shared_body)?;
    let (seq, event) = (stored.seq, published(stored)?);
    Ok((seq, reason.map(|reason| DroppedEvent { seq, dropped_ms, reason, event })))
}
