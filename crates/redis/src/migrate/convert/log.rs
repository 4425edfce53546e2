//! Copies the attempts log of an endpoint.
//!
//! The rows of format 1 have neither the number of their event nor its contact. They get both if the event is still
//! stored, and otherwise the number 0.

use recadero_core::attempts::attempt::ConnectTimes;
use recadero_core::credentials::signing::{Secrets, SignedBy};
use recadero_core::store::Result;
use recadero_core::store::records::AttemptRow;

use super::PartitionCopy;
use super::endpoint::EndpointCopy;
use crate::connection::reply::{array, string};
use crate::logs::log_row::LogRows;
use crate::migrate::format_1::{ITEMS_PER_READ, OVERLAP_MS, OldRow, unreadable};

impl PartitionCopy<'_> {
    /// Rows keep their numbers. `last_row` is that of the newest one.
    pub(super) async fn log(&mut self, copy: &EndpointCopy<'_>, last_row: u64) -> Result<()> {
        let (migration, old, new) = (self.migration, self.old("log:", &copy.path), self.key("log:", &copy.path));
        let rows = LogRows { encryption: &migration.encryption, workspace: copy.workspace, endpoint: copy.id };
        let (mut copied, mut has_more) = (0, last_row > 0);
        while has_more {
            let last = copied + ITEMS_PER_READ - 1;
            let page = array(migration.read(redis::cmd("LRANGE").arg(&old).arg(copied).arg(last)).await?)?;
            (copied, has_more) = (copied + page.len(), page.len() == ITEMS_PER_READ);
            for stored in page {
                let row = convert_row(&string(stored)?, copy, &rows).ok_or_else(|| unreadable(&old))?;
                self.writer.command("RPUSH", &new).bytes(row);
            }
            self.writer.flush_if_full().await?;
        }
        let removed = last_row.checked_sub(copied as u64).ok_or_else(|| unreadable(&old))?;
        if removed > 0 {
            self.writer.command("HSET", &copy.hash).arg("log_removed").number(removed);
        }
        Ok(())
    }
}

fn convert_row(stored: &str, copy: &EndpointCopy<'_>, rows: &LogRows<'_>) -> Option<Vec<u8>> {
    let [_, ended_ms, retry_at_ms, json] = stored.splitn(4, ' ').collect::<Vec<_>>()[..] else { return None };
    let old: OldRow = serde_json::from_str(json).ok()?;
    let [original, resent] = [false, true].map(|resent| copy.known_events.get(&(old.event_id.to_string(), resent)));
    let seq = match (old.resend, original, resent) {
        // Resending gave a kept payload the number of its copy.
        (false, Some(original), Some(resent)) if original.seq == resent.seq => 0,
        (false, Some(event), _) | (true, _, Some(event)) => event.seq,
        _ => 0,
    };
    let outcome = old.outcome()?;
    let (excerpt, detail) =
        if old.status.is_some() { (old.excerpt, String::new()) } else { (String::new(), old.excerpt) };
    let row = AttemptRow {
        event_id: old.event_id,
        event_type: old.event_type,
        contact: original.or(resent).and_then(|event| Some(event.contact?.keyed(copy.config.contact_key))),
        attempt: old.attempt,
        duration_ms: old.duration_ms,
        outcome,
        status: old.status,
        resend: old.resend,
        excerpt,
        response_headers: String::new(),
        detail,
        remarks: Vec::new(),
        reconnected: false,
        connect_times: ConnectTimes::default(),
        signed_ms: old.signed_ms,
        signed_by: signed_by(&copy.config.secrets, old.signed_ms),
        batch: None,
        config_version: copy.config.version,
        kept_whole: false,
        applied: None,
    };
    Some([format!("{ended_ms} {retry_at_ms} ").into_bytes(), rows.encode(&row, seq)].concat())
}

/// The secrets that signed at a time. Each began to sign a day before the one in front of it ended.
fn signed_by(secrets: &Secrets, at_ms: u64) -> SignedBy {
    let is_rotated = |until_ms: u64| until_ms.saturating_sub(OVERLAP_MS) <= at_ms;
    let current = secrets.iter().take_while(|secret| !secret.until_ms.is_some_and(is_rotated)).last();
    let active = secrets.signed_by(at_ms);
    SignedBy { newest: current.map_or(active.newest, |secret| secret.number), ..active }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_signed_from_its_rotation_until_a_day_after_the_next_one() {
        let mut secrets = Secrets::new("a".to_owned());
        secrets.rotate("b".to_owned(), 1_000, 24).unwrap();
        secrets.rotate("c".to_owned(), 2_000, 24).unwrap();
        let numbers = |at_ms| signed_by(&secrets, at_ms);
        let signed = [999, 1_000, 2_000, OVERLAP_MS + 1_000, OVERLAP_MS + 2_000].map(numbers);
        assert_eq!(signed.map(|it| (it.oldest, it.newest)), [(1, 1), (1, 2), (1, 3), (2, 3), (3, 3)]);
    }
}
