//! The failed attempts of an endpoint and their causes, which e-mails and the console show.

use crate::attempts::attempt::{FailureReason, Outcome};
use crate::ids::{EndpointId, WorkspaceId};
use crate::process::clock::millis;
use crate::settings::policy::Policy;
use crate::store::records::Attempt;
use crate::store::{PAGE_ROWS_MAX, Result, Store};

/// The maximum number of pages of the attempts log that are read.
const PAGES_MAX: usize = 4;

/// The maximum number of causes that are shown.
const CAUSES_MAX: usize = 5;

/// Why an attempt failed.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct FailureCause {
    /// The reason, as in the contract.
    pub reason: FailureReason,
    /// The response's status code, if one was received.
    pub status: Option<u16>,
}

impl FailureCause {
    /// `None` if the attempt did not fail.
    pub fn of(attempt: &Attempt) -> Option<Self> {
        match attempt.row.outcome {
            Outcome::Failed(reason) => Some(Self { reason, status: attempt.row.status }),
            Outcome::Delivered | Outcome::Skipped(_) => None,
        }
    }
}

/// The endpoint's failed attempts in the quota window that ended at `at_ms` (Unix milliseconds), newest first. Test events,
/// split batches and the 429s of a chat service are left out.
///
/// # Errors
///
/// Those of the store.
pub async fn recent_failures(
    store: &dyn Store,
    policy: &Policy,
    workspace: &WorkspaceId,
    endpoint: &EndpointId,
    at_ms: u64,
) -> Result<Vec<Attempt>> {
    let window_ms = millis(policy.quota.window);
    let since_ms = at_ms.saturating_sub(window_ms);
    let (mut failures, mut before) = (Vec::new(), None);
    for _ in 0..PAGES_MAX {
        let page = store.attempts(workspace, endpoint, before, PAGE_ROWS_MAX).await?;
        let (Some(last), full) = (page.last(), page.len() == PAGE_ROWS_MAX) else { break };
        let more = full && last.at_ms > since_ms;
        before = Some(last.number);
        let is_in_window = |row: &Attempt| row.at_ms > since_ms && row.at_ms <= at_ms && !row.is_test();
        let has_failed = |row: &Attempt| FailureCause::of(row).is_some() && !row.row.is_split();
        failures.extend(page.into_iter().filter(|row| is_in_window(row) && has_failed(row)));
        if !more {
            break;
        }
    }
    let is_pause = |failure: &Attempt| failure.row.status == Some(429);
    if failures.iter().any(is_pause)
        && store.endpoint(workspace, endpoint).await?.is_some_and(|found| found.config.format.is_chat())
    {
        failures.retain(|failure| !is_pause(failure));
    }
    Ok(failures)
}

/// The causes of failed attempts, most frequent first.
pub fn count_causes(failures: &[Attempt]) -> Vec<(FailureCause, u32)> {
    let mut counts: Vec<(FailureCause, u32)> = Vec::new();
    for cause in failures.iter().filter_map(FailureCause::of) {
        match counts.iter_mut().find(|(counted, _)| *counted == cause) {
            Some((_, count)) => *count += 1,
            None => counts.push((cause, 1)),
        }
    }
    counts.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
    counts.truncate(CAUSES_MAX);
    counts
}
