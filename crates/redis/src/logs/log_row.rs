//! Rows of the attempts log, as text: a line with the summary, and the other fields as JSON, which may be encrypted.
//!
//! The summary is the record [`RowText`]. For an event of a batch, the word `<id of the batch>:<events>` follows.
//! Behind it, the word `split` marks a batch that was split for a failure at which not every release splits.
//! The script that commits a failure can add a last word with its consequence, such as `then=held`.

use std::borrow::Cow;
use std::fmt::Write as _;

use base64::prelude::*;
use recadero_core::attempts::attempt::{ConnectTimes, FailureReason, Outcome};
use recadero_core::attempts::batch::{BatchId, BatchLabel};
use recadero_core::attempts::remark::Remark;
use recadero_core::credentials::signing::SignedBy;
use recadero_core::ids::{EndpointId, EventId, EventType, WorkspaceId};
use recadero_core::store::Result;
use recadero_core::store::records::{Applied, AppliedLimits, Attempt, AttemptRow, Consequence};
use serde::{Deserialize, Deserializer, Serialize};

use crate::connection::reply::corrupt;
use crate::encoding::json::to_json;
use crate::encryption::{Encryption, Owner};
use crate::lanes::event::{contact_text, parse_contact};
use crate::queries::unknown_rows::Row;
use crate::schema::constants::CONSEQUENCE_PREFIX;
use crate::schema::texts::{NumberedRowText, RowText};

/// The fields that only complete rows have.
#[derive(Serialize, Deserialize)]
struct Details<'a> {
    #[serde(default, skip_serializing_if = "str::is_empty", borrow)]
    excerpt: Cow<'a, str>,
    #[serde(default, skip_serializing_if = "str::is_empty", borrow)]
    detail: Cow<'a, str>,
    #[serde(default, skip_serializing_if = "<[_]>::is_empty", deserialize_with = "known_remarks")]
    remarks: Cow<'a, [Remark]>,
    #[serde(default, skip_serializing_if = "str::is_empty", borrow)]
    response_headers: Cow<'a, str>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    reconnected: bool,
    #[serde(default, skip_serializing_if = "ConnectTimes::is_empty")]
    connect_times: ConnectTimes,
    signed_ms: u64,
    #[serde(default, skip_serializing_if = "SignedBy::is_first")]
    signed_by: SignedBy,
    config_version: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    applied: Option<AppliedLimits>,
}

/// The fields of a row without [`Details`].
const NO_DETAILS: &str = r#"{"signed_ms":0,"config_version":0}"#;

const SPLIT_MARK: &str = "split";

/// Reads and writes the rows of an endpoint's log.
pub(crate) struct LogRows<'a> {
    pub encryption: &'a Encryption,
    pub workspace: &'a WorkspaceId,
    pub endpoint: &'a EndpointId,
}

impl LogRows<'_> {
    /// The text of a row about the event with this number.
    pub fn encode(&self, row: &AttemptRow, seq: u64) -> Vec<u8> {
        let mut text = summary(row, seq);
        text.push(b'\n');
        let details = Details::of(row);
        let encrypt = || self.encryption.encrypt_payload(self.owner(&row.event_id), &to_json(&details));
        match (self.encryption.encrypts_payloads() && details.has_response()).then(encrypt).flatten() {
            Some(encrypted) => text.extend_from_slice(BASE64_STANDARD.encode(encrypted).as_bytes()),
            None => serde_json::to_writer(&mut text, &details).expect("a row can always be serialized"),
        }
        text
    }

    /// Reads a row with its times. `None` if its outcome is unknown.
    pub fn decode(&self, number: u64, text: &str) -> Result<Option<Attempt>> {
        let (summary, details) = text.split_once('\n').unwrap_or((text, NO_DETAILS));
        let batch = batch_of(summary);
        let consequence = consequence_of(summary);
        let is_marked = summary.split(' ').nth(RowText::FORMAT.fields.len() + 1) == Some(SPLIT_MARK);
        let summary = RowText::parse(summary).ok_or_else(|| corrupt("an attempt"))?;
        let (name, reason) = summary.outcome.split_once(':').unzip();
        let Some(outcome) = Outcome::parse(name.unwrap_or(summary.outcome), reason) else { return Ok(None) };
        let event = EventId::trusted(summary.event_id);
        let details = match decode_encrypted(details)? {
            None => Cow::Borrowed(details.as_bytes()),
            Some(encrypted) => self.encryption.decrypt(self.owner(&event), encrypted)?.into(),
        };
        let mut attempt = parse(number, &summary, outcome, batch, &details).ok_or_else(|| corrupt("an attempt"))?;
        attempt.row.kept_whole = needs_split_mark(&attempt.row) && !is_marked;
        attempt.row.applied = Applied::of(attempt.row.limits(), consequence);
        Ok(Some(attempt))
    }

    /// Reads a row with its number and times.
    pub fn decode_numbered(&self, text: &str) -> Result<Row<Attempt>> {
        let NumberedRowText { number, row } = NumberedRowText::parse(text).ok_or_else(|| corrupt("an attempt"))?;
        Ok((number, self.decode(number, row)?))
    }

    /// Encrypts a row, with anything in front of it, with the first key. Returns `None` if there is nothing to do.
    pub fn renew(&self, text: &str) -> Result<Option<Vec<u8>>> {
        let Some((summary, details)) = text.split_once('\n') else { return Ok(None) };
        let value = match decode_encrypted(details)? {
            Some(encrypted) => encrypted,
            None if serde_json::from_str(details).is_ok_and(|details: Details<'_>| details.has_response()) => {
                details.into()
            }
            None => return Ok(None),
        };
        let renewed = self.encryption.renew_payload(self.owner(&event_of(summary)), &value)?;
        Ok(renewed.map(|renewed| format!("{summary}\n{}", BASE64_STANDARD.encode(renewed)).into_bytes()))
    }

    fn owner<'b>(&'b self, event: &'b EventId) -> Owner<'b> {
        Owner::Attempt(self.workspace, self.endpoint, event)
    }
}

/// The event of a summary, which may have its number in front.
fn event_of(summary: &str) -> EventId {
    let row = RowText::parse(summary).or_else(|| RowText::parse(NumberedRowText::parse(summary)?.row));
    EventId::trusted(row.map_or("", |row| row.event_id))
}

/// The encrypted details of a row. `None` if they are JSON.
fn decode_encrypted(details: &str) -> Result<Option<Vec<u8>>> {
    if details.starts_with('{') {
        return Ok(None);
    }
    BASE64_STANDARD.decode(details).map(Some).map_err(|_| corrupt("an attempt"))
}

/// Reads the remarks of a row, or none if a later release has written one that is unknown. The detail says the same.
fn known_remarks<'de, 'a, D: Deserializer<'de>>(json: D) -> std::result::Result<Cow<'a, [Remark]>, D::Error> {
    Ok(serde_json::from_value(serde_json::Value::deserialize(json)?).unwrap_or_default())
}

fn batch_of(summary: &str) -> Option<BatchLabel> {
    let (id, events) = summary.split(' ').nth(RowText::FORMAT.fields.len())?.split_once(':')?;
    Some(BatchLabel { id: BatchId::parse(id)?, events: events.parse().ok()? })
}

fn consequence_of(summary: &str) -> Option<Consequence> {
    let mut words = summary.split(' ').skip(RowText::FORMAT.fields.len());
    Consequence::parse(words.find_map(|word| word.strip_prefix(CONSEQUENCE_PREFIX))?)
}

/// Whether a row is about a split that cannot be told from its outcome alone.
fn needs_split_mark(row: &AttemptRow) -> bool {
    let is_always_split =
        row.outcome == Outcome::Failed(FailureReason::Timeout) || matches!(row.status, Some(400 | 413 | 422 | 500));
    row.is_split() && !is_always_split
}

/// The first line of a row, which is all of a summary.
pub(crate) fn summary(row: &AttemptRow, seq: u64) -> Vec<u8> {
    let outcome = match row.outcome.reason() {
        Some(reason) => Cow::Owned(format!("{}:{reason}", row.outcome.as_str())),
        None => Cow::Borrowed(row.outcome.as_str()),
    };
    let summary = RowText {
        ended_ms: 0,
        retry_at_ms: 0,
        seq,
        outcome: &outcome,
        status: row.status.unwrap_or(0),
        attempt: row.attempt,
        duration_ms: row.duration_ms,
        resent: row.resend.into(),
        contact: &contact_text(row.contact),
        event_type: row.event_type.as_str(),
        event_id: row.event_id.as_str(),
    };
    let mut text = summary.text_from("seq");
    if let Some(BatchLabel { id, events }) = row.batch {
        write!(text, " {id}:{events}").expect("a String accepts all text");
    }
    if needs_split_mark(row) {
        write!(text, " {SPLIT_MARK}").expect("a String accepts all text");
    }
    text.into_bytes()
}

impl<'a> Details<'a> {
    fn of(row: &'a AttemptRow) -> Self {
        Self {
            excerpt: Cow::Borrowed(&row.excerpt),
            detail: Cow::Borrowed(&row.detail),
            remarks: Cow::Borrowed(&row.remarks),
            response_headers: Cow::Borrowed(&row.response_headers),
            reconnected: row.reconnected,
            connect_times: row.connect_times,
            signed_ms: row.signed_ms,
            signed_by: row.signed_by,
            config_version: row.config_version,
            applied: row.limits(),
        }
    }

    /// Whether there is anything to encrypt.
    fn has_response(&self) -> bool {
        [&self.excerpt, &self.detail, &self.response_headers].into_iter().any(|text| !text.is_empty())
    }
}

fn parse(
    number: u64,
    summary: &RowText<'_>,
    outcome: Outcome,
    batch: Option<BatchLabel>,
    details: &[u8],
) -> Option<Attempt> {
    let details: Details<'_> = serde_json::from_slice(details).ok()?;
    let row = AttemptRow {
        outcome,
        status: Some(summary.status).filter(|status| *status > 0),
        attempt: summary.attempt,
        duration_ms: summary.duration_ms,
        resend: summary.resent == 1,
        contact: parse_contact(summary.contact).ok()?,
        event_type: EventType::trusted(summary.event_type),
        event_id: EventId::trusted(summary.event_id),
        excerpt: details.excerpt.into_owned(),
        detail: details.detail.into_owned(),
        remarks: details.remarks.into_owned(),
        response_headers: details.response_headers.into_owned(),
        reconnected: details.reconnected,
        connect_times: details.connect_times,
        signed_ms: details.signed_ms,
        signed_by: details.signed_by,
        config_version: details.config_version,
        batch,
        kept_whole: false,
        applied: Applied::of(details.applied, None),
    };
    let next_attempt_ms = Some(summary.retry_at_ms).filter(|at_ms| *at_ms > 0);
    Some(Attempt { number, seq: summary.seq, at_ms: summary.ended_ms, next_attempt_ms, row })
}

#[cfg(test)]
mod tests {
    use recadero_core::ids::ContactHash;

    use super::*;

    fn row() -> AttemptRow {
        AttemptRow {
            event_id: EventId::trusted("a:1"),
            event_type: EventType::trusted("message.sent"),
            contact: Some(ContactHash(255)),
            attempt: 2,
            duration_ms: 70,
            outcome: Outcome::Failed(FailureReason::Status),
            status: Some(500),
            resend: true,
            excerpt: "a \"quoted\"\nline".to_owned(),
            detail: String::new(),
            remarks: Vec::new(),
            response_headers: "server: nginx".to_owned(),
            reconnected: false,
            connect_times: ConnectTimes { tcp_ms: Some(3), ..ConnectTimes::default() },
            signed_ms: 1_700_000_000_000,
            signed_by: SignedBy::default(),
            config_version: 3,
            kept_whole: false,
            applied: None,
            batch: None,
        }
    }

    #[test]
    fn stored_format_of_a_row_of_a_batch() {
        let batch = Some(BatchLabel { id: BatchId(0xab), events: 12 });
        let text = String::from_utf8(summary(&AttemptRow { batch, ..row() }, 7)).expect("text");
        assert_eq!(text, "7 failed:status 500 2 70 1 00000000000000ff message.sent a:1 batch_00000000000000ab:12");
        assert_eq!(batch_of(&format!("1000 0 {text} later")), batch);
    }

    #[test]
    fn a_batch_refused_with_403_reads_as_split_only_if_it_is_marked() {
        let (workspace, endpoint) = (WorkspaceId::trusted("w"), EndpointId::trusted("ep_a"));
        let rows = LogRows { encryption: &Encryption::default(), workspace: &workspace, endpoint: &endpoint };
        let batch = Some(BatchLabel { id: BatchId(0xab), events: 12 });
        for (kept_whole, ending) in [(false, "ab:12 split"), (true, "ab:12")] {
            let row = AttemptRow { batch, status: Some(403), kept_whole, ..row() }.summary();
            let text = String::from_utf8(summary(&row, 7)).expect("text");
            assert!(text.ends_with(ending), "{text}");
            let read = rows.decode(1, &format!("1000 0 {text}")).expect("a row").expect("a known outcome").row;
            assert_eq!((read.is_split(), read), (!kept_whole, row));
        }
    }

    #[test]
    fn remarks_are_stored_beside_the_detail_and_an_unknown_one_leaves_only_the_detail() {
        let (workspace, endpoint) = (WorkspaceId::trusted("w"), EndpointId::trusted("ep_a"));
        let rows = LogRows { encryption: &Encryption::default(), workspace: &workspace, endpoint: &endpoint };
        let remarks = vec![Remark::StatusTimeout { ms: 5_000 }, Remark::Reconnected];
        let row = AttemptRow { detail: "text".to_owned(), remarks, ..row() };
        let text = String::from_utf8(rows.encode(&row, 7)).expect("text");
        assert!(
            text.contains(r#""detail":"text","remarks":[{"status_timeout":{"ms":5000}},"reconnected"],"#),
            "{text}"
        );
        let read = |text: &str| rows.decode(1, &format!("1000 0 {text}")).expect("a row").expect("a known outcome").row;
        assert_eq!(read(&text), row);
        assert_eq!(read(&text.replace("status_timeout", "later")), AttemptRow { remarks: Vec::new(), ..row });
    }

    #[test]
    fn stored_format_of_a_row() {
        let (workspace, endpoint) = (WorkspaceId::trusted("w"), EndpointId::trusted("ep_a"));
        let rows = LogRows { encryption: &Encryption::default(), workspace: &workspace, endpoint: &endpoint };
        let text = String::from_utf8(rows.encode(&row(), 7)).expect("text");
        let summary = "7 failed:status 500 2 70 1 00000000000000ff message.sent a:1";
        let details = concat!(
            r#"{"excerpt":"a \"quoted\"\nline","response_headers":"server: nginx","#,
            r#""connect_times":{"tcp_ms":3},"signed_ms":1700000000000,"config_version":3}"#
        );
        assert_eq!(text, format!("{summary}\n{details}"));
        let attempt = Attempt { number: 9, seq: 7, at_ms: 1_000, next_attempt_ms: Some(2_000), row: row() };
        assert_eq!(rows.decode(9, &format!("1000 2000 {text}")).expect("a row").as_ref(), Some(&attempt));
        let summary = Attempt { row: row().summary(), ..attempt };
        assert_eq!(
            rows.decode_numbered(&format!("9 1000 2000 {}", text.lines().next().expect("a line"))).expect("a row"),
            (9, Some(summary))
        );
        assert!(rows.decode(1, "1000 0 7 delivered 200 1").is_err() && rows.decode_numbered("9").is_err());
    }
}
