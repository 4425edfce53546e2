//! The JSON of values. A later release can add fields, but not change these.

use std::sync::Arc;

use bytes::Bytes;
use recadero_core::attempts::attempt::{ConnectTimes, Outcome};
use recadero_core::attempts::batch::{BatchId, BatchLabel};
use recadero_core::attempts::remark::Remark;
use recadero_core::credentials::signing::SignedBy;
use recadero_core::ids::{ContactHash, EventId, EventType, WorkspaceId};
use recadero_core::reporting::notice::DropReason;
use recadero_core::settings::subscription::SkipReason;
use recadero_core::store::history::{EventState, PastEvent};
use recadero_core::store::journal::Gap;
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::{Applied, AppliedLimits, Attempt, AttemptRow, Consequence};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::error::{Error, Result};

pub fn to_json(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(value).expect("these values can always be serialized")
}

pub fn from_json<T: DeserializeOwned>(json: &[u8]) -> Result<T> {
    serde_json::from_slice(json).map_err(|_| Error::Entry)
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

#[derive(Serialize, Deserialize)]
pub struct StoredGap {
    #[serde(flatten)]
    pub gap: Gap,
    #[serde(default, skip_serializing_if = "is_default")]
    pub workspace: Option<WorkspaceId>,
}

#[derive(Serialize, Deserialize)]
pub struct StoredEvent {
    pub id: EventId,
    #[serde(rename = "type")]
    pub event_type: EventType,
    #[serde(default, skip_serializing_if = "is_default")]
    pub contact: Option<ContactHash>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub traceparent: Option<Arc<str>>,
    /// Whether a replay of missed events has queued it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub late: bool,
    /// Then also when it was received. Earlier releases have not recorded this.
    #[serde(default, skip_serializing_if = "is_default")]
    pub received_ms: Option<u64>,
}

impl From<&QueuedEvent> for StoredEvent {
    fn from(event: &QueuedEvent) -> Self {
        let QueuedEvent { id, event_type, contact, traceparent, resend, .. } = event.clone();
        Self { id, event_type, contact, traceparent, late: resend, received_ms: None }
    }
}

impl StoredEvent {
    pub fn into_event(self, at_ms: u64, body: Bytes) -> QueuedEvent {
        let Self { id, event_type, contact, traceparent, .. } = self;
        QueuedEvent {
            id,
            event_type,
            contact,
            traceparent,
            at_ms,
            waited_ms: 0,
            resend: false,
            original_seq: None,
            first_at_ms: None,
            former_drop: None,
            body,
        }
    }
}

#[derive(Serialize, Deserialize)]
pub struct StoredEnd {
    id: EventId,
    #[serde(rename = "type")]
    event_type: EventType,
    state: String,
    #[serde(default, skip_serializing_if = "is_default")]
    reason: String,
    /// The number of a resent copy, if the entry says that this waits.
    #[serde(default, skip_serializing_if = "is_default")]
    copy: Option<u64>,
    /// For a drop, whether each later copy has such an entry.
    #[serde(default, skip_serializing_if = "is_default")]
    pub records_copies: bool,
}

impl From<PastEvent> for StoredEnd {
    fn from(PastEvent { id, event_type, state, .. }: PastEvent) -> Self {
        Self {
            id,
            event_type,
            state: state.as_str().to_owned(),
            reason: state.reason().unwrap_or_default().to_owned(),
            copy: None,
            records_copies: false,
        }
    }
}

impl StoredEnd {
    pub fn of_drop(event: PastEvent, records_copies: bool) -> Self {
        Self { records_copies, ..Self::from(event) }
    }

    pub fn of_requeued(event: PastEvent, earlier_seq: u64) -> Self {
        Self { copy: (event.seq != earlier_seq).then_some(event.seq), ..Self::from(event) }
    }

    pub fn into_event(self, seq: u64, at_ms: u64) -> Option<PastEvent> {
        let state = match self.state.as_str() {
            "waiting" => EventState::Waiting,
            "delivered" => EventState::Delivered,
            "skipped" => EventState::Skipped(SkipReason::ALL.into_iter().find(|it| it.as_str() == self.reason)?),
            "dropped" => EventState::Dropped(DropReason::parse(&self.reason)?),
            _ => return None,
        };
        Some(PastEvent { seq: self.copy.unwrap_or(seq), id: self.id, event_type: self.event_type, state, at_ms })
    }
}

/// It says which secrets have signed, by their numbers, and has neither them nor a signature.
#[derive(Serialize, Deserialize)]
pub struct StoredAttempt {
    id: EventId,
    #[serde(rename = "type")]
    event_type: EventType,
    seq: u64,
    attempt: u32,
    outcome: String,
    duration_ms: u64,
    signed_ms: u64,
    config_version: u64,
    #[serde(default, skip_serializing_if = "is_default")]
    reason: Option<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    status: Option<u16>,
    #[serde(default, skip_serializing_if = "is_default")]
    next_ms: Option<u64>,
    #[serde(default, skip_serializing_if = "is_default")]
    contact: Option<ContactHash>,
    #[serde(default, skip_serializing_if = "is_default")]
    resend: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    excerpt: String,
    #[serde(default, skip_serializing_if = "is_default")]
    response_headers: String,
    #[serde(default, skip_serializing_if = "is_default")]
    detail: String,
    #[serde(default, skip_serializing_if = "is_default")]
    remarks: Vec<Remark>,
    /// Older files have some remarks here instead.
    #[serde(default, skip_serializing_if = "is_default")]
    later_remarks: serde_json::Value,
    #[serde(default, skip_serializing_if = "is_default")]
    reconnected: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    connect_times: ConnectTimes,
    #[serde(default, skip_serializing_if = "is_default")]
    signed_by: SignedBy,
    /// The id of the batch, and the number of its events.
    #[serde(default, skip_serializing_if = "is_default")]
    batch: Option<(u64, u16)>,
    #[serde(default, skip_serializing_if = "is_default")]
    kept_whole: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    applied: Option<AppliedLimits>,
    #[serde(default, skip_serializing_if = "is_default")]
    consequence: Option<String>,
}

impl From<Attempt> for StoredAttempt {
    fn from(Attempt { seq, next_attempt_ms, row, .. }: Attempt) -> Self {
        Self {
            id: row.event_id,
            event_type: row.event_type,
            seq,
            attempt: row.attempt,
            outcome: row.outcome.as_str().to_owned(),
            duration_ms: row.duration_ms,
            signed_ms: row.signed_ms,
            config_version: row.config_version,
            reason: row.outcome.reason().map(str::to_owned),
            status: row.status,
            next_ms: next_attempt_ms,
            contact: row.contact,
            resend: row.resend,
            excerpt: row.excerpt,
            response_headers: row.response_headers,
            detail: row.detail,
            remarks: row.remarks,
            later_remarks: serde_json::Value::Null,
            reconnected: row.reconnected,
            connect_times: row.connect_times,
            signed_by: row.signed_by,
            batch: row.batch.map(|batch| (batch.id.0, batch.events)),
            kept_whole: row.kept_whole,
            applied: row.applied.and_then(|applied| applied.limits),
            consequence: row.applied.and_then(|applied| applied.consequence).map(|it| it.as_str().to_owned()),
        }
    }
}

impl StoredAttempt {
    pub fn into_attempt(self, number: u64, at_ms: u64) -> Option<Attempt> {
        let row = AttemptRow {
            event_id: self.id,
            event_type: self.event_type,
            contact: self.contact,
            attempt: self.attempt,
            duration_ms: self.duration_ms,
            outcome: Outcome::parse(&self.outcome, self.reason.as_deref())?,
            status: self.status,
            resend: self.resend,
            excerpt: self.excerpt,
            response_headers: self.response_headers,
            detail: self.detail,
            remarks: serde_json::from_value::<Option<_>>(self.later_remarks).ok().flatten().unwrap_or(self.remarks),
            reconnected: self.reconnected,
            connect_times: self.connect_times,
            signed_ms: self.signed_ms,
            signed_by: self.signed_by,
            config_version: self.config_version,
            batch: self.batch.map(|(id, events)| BatchLabel { id: BatchId(id), events }),
            kept_whole: self.kept_whole,
            applied: Applied::of(self.applied, self.consequence.as_deref().and_then(Consequence::parse)),
        };
        Some(Attempt { number, seq: self.seq, at_ms, next_attempt_ms: self.next_ms, row })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remarks_in_the_field_of_older_files_are_read() {
        let remarks = vec![Remark::TunnelRefused { status: 407 }];
        let json = serde_json::json!({
            "id": "e", "type": "t", "seq": 1, "attempt": 1, "outcome": "delivered", "duration_ms": 1, "signed_ms": 1,
            "config_version": 1, "later_remarks": remarks,
        });
        let attempt = from_json::<StoredAttempt>(&to_json(&json)).unwrap().into_attempt(1, 1).unwrap();
        assert_eq!(attempt.row.remarks, remarks);
    }
}
