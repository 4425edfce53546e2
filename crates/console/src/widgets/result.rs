//! The result of an attempt in a few words.

use std::time::Duration;

use recadero_core::attempts::attempt::Outcome;
use recadero_core::failures::FailureCause;
use recadero_core::settings::subscription::SkipReason;
use recadero_core::store::records::AttemptRow;

use super::timestamp::duration;
use crate::texts::Texts;

/// The label of an attempt's result, such as `Delivered` or `HTTP 500`.
pub fn label(texts: &Texts, row: &AttemptRow, timeout: Duration) -> String {
    match row.outcome {
        Outcome::Delivered => texts.outcome.delivered.to_owned(),
        Outcome::Failed(reason) => {
            failure(texts, FailureCause { reason, status: row.status }, row.timeout().unwrap_or(timeout))
        }
        Outcome::Skipped(SkipReason::Unsubscribed) => texts.outcome.unsubscribed.to_owned(),
        Outcome::Skipped(SkipReason::Recalled) => texts.outcome.recalled.to_owned(),
        Outcome::Skipped(SkipReason::Erased) => texts.outcome.erased.to_owned(),
    }
}

/// Why an attempt failed.
pub fn failure(texts: &Texts, cause: FailureCause, timeout: Duration) -> String {
    (texts.problems.failure)(cause, &duration(timeout))
}
