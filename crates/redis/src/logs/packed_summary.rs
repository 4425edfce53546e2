//! Reads the summaries that `logs/packed_summary.lua` writes: the record [`SummaryRecord`], and the event's id.

use recadero_core::attempts::attempt::{ConnectTimes, Outcome};
use recadero_core::attempts::batch::{BatchId, BatchLabel};
use recadero_core::credentials::signing::SignedBy;
use recadero_core::ids::{ContactHash, EventId, EventType};
use recadero_core::store::records::{Attempt, AttemptRow};
use uuid::Uuid;

use crate::encoding::record::Record;
use crate::schema::constants::{SUMMARY_BATCH, SUMMARY_PACKED, SUMMARY_RESENT, SUMMARY_UUID};
use crate::schema::{SummaryBatchRecord, SummaryRecord};

/// Whether an old row is packed. One that is text begins with a digit.
pub(crate) fn is_packed(row: &[u8]) -> bool {
    row.first().is_some_and(|flags| *flags >= SUMMARY_PACKED)
}

/// Reads the field `log_types` of an endpoint's hash.
pub(crate) fn event_types(field: &str) -> Vec<EventType> {
    field.split_whitespace().map(EventType::trusted).collect()
}

pub(crate) fn decode(mut packed: &[u8], event_types: &[EventType]) -> Option<Attempt> {
    let summary = SummaryRecord::decode(&mut packed)?;
    let batch = match summary.flags & SUMMARY_BATCH {
        0 => None,
        _ => {
            let SummaryBatchRecord { id_high, id_low, events } = SummaryBatchRecord::decode(&mut packed)?;
            Some(BatchLabel { id: BatchId(u64::from(id_high) << 32 | u64::from(id_low)), events })
        }
    };
    let event_id = match summary.flags & SUMMARY_UUID {
        0 => EventId::trusted(std::str::from_utf8(packed).ok()?),
        _ => EventId::trusted(Uuid::from_slice(packed).ok()?.to_string()),
    };
    let contact = u64::from(summary.contact_high) << 32 | u64::from(summary.contact_low);
    let row = AttemptRow {
        event_id,
        event_type: event_types.get(usize::from(summary.event_type))?.clone(),
        contact: (contact > 0).then_some(ContactHash(contact)),
        attempt: summary.attempt.into(),
        duration_ms: summary.duration_ms.into(),
        outcome: Outcome::Delivered,
        status: Some(summary.status).filter(|status| *status > 0),
        resend: summary.flags & SUMMARY_RESENT > 0,
        excerpt: String::new(),
        response_headers: String::new(),
        detail: String::new(),
        remarks: Vec::new(),
        reconnected: false,
        connect_times: ConnectTimes::default(),
        signed_ms: 0,
        signed_by: SignedBy::default(),
        config_version: 0,
        kept_whole: false,
        applied: None,
        batch,
    };
    Some(Attempt {
        number: summary.number.0,
        seq: summary.seq.0,
        at_ms: summary.ended_ms.0,
        next_attempt_ms: None,
        row,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_format_of_a_packed_summary() {
        let fields = b"\0\0\0\0\x09\0\0\0\0\x07\0\0\0\0\x03\xe8\0\xc8\x02\0\x46\x01\0\0\0\x01\0\0\0\xff";
        let read = |flags: u8, id: &[u8]| decode(&[&[flags], &fields[..], id].concat(), &event_types("a.b c.d "));
        let Attempt { number, seq, at_ms, row, .. } = read(0x81, b"a:1").expect("it is complete");
        assert_eq!((number, seq, at_ms, row.status, row.attempt, row.duration_ms), (9, 7, 1_000, Some(200), 2, 70));
        assert_eq!((row.event_type.as_str(), row.event_id.as_str(), row.resend), ("c.d", "a:1", true));
        assert_eq!(row.contact, Some(ContactHash(0x1_0000_00ff)));
        let row = read(0x82, &[0xab; 16]).expect("it is complete").row;
        assert_eq!((row.event_id.as_str(), row.resend), ("abababab-abab-abab-abab-abababababab", false));
        assert!(read(0x82, b"short").is_none() && !is_packed(b"9 1000 0 7 delivered"));
    }
}
