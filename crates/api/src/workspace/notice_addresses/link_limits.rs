//! Limits the e-mails with links, so that nobody can flood a stranger's mailbox or spoil the mail server's reputation.
//!
//! A limit of N is N numbered texts in the store, which expire after [`WINDOW`]. A link needs one that is free. So all processes
//! share the limits, and removing an address or its workspace does not reset them. The keys are digests, and reveal no address.

use std::time::Duration;

use recadero_core::ids::WorkspaceId;
use recadero_core::parsing::mail_address::mailbox;
use recadero_core::process::clock::millis;
use recadero_core::store::ephemeral::EphemeralKey;
use recadero_core::store::{Store, StoreError};

use crate::{Code, Problem, ProblemReason};

/// How long a link counts.
const WINDOW: Duration = Duration::from_secs(24 * HOUR_SECONDS);
const HOUR_SECONDS: u64 = 60 * 60;

/// The links of one workspace to one mailbox. It is below [`MAILBOX_LINKS_MAX`], so that one workspace cannot keep the others
/// from adding an address.
const PAIR_LINKS_MAX: u32 = 3;
/// The links of one workspace.
const WORKSPACE_LINKS_MAX: u32 = 20;
/// The links of all workspaces to one mailbox.
const MAILBOX_LINKS_MAX: u32 = 10;

/// A link that counts towards one limit.
pub struct Entry(EphemeralKey);

/// Counts a link towards each limit, and adds the entries to `counted`, even if a later limit refuses it.
pub async fn count(
    store: &dyn Store,
    workspace: &WorkspaceId,
    address: &str,
    now_ms: u64,
    counted: &mut Vec<Entry>,
) -> Result<(), Problem> {
    let mailbox = mailbox(address);
    let limits = [
        (
            [workspace.as_str(), &mailbox],
            PAIR_LINKS_MAX,
            "this workspace has requested too many links for this address",
        ),
        ([workspace.as_str(), ""], WORKSPACE_LINKS_MAX, "this workspace has requested too many links"),
        (["", &mailbox], MAILBOX_LINKS_MAX, "too many links were requested for this address"),
    ];
    for (scope, limit, refusal) in limits {
        match take_entry(store, scope, limit, now_ms).await? {
            Ok(entry) => counted.push(entry),
            Err(wait) => {
                let wait_hours = wait.as_secs().div_ceil(HOUR_SECONDS);
                let detail = format!("{refusal}; use one that has arrived, or try again in {wait_hours} h");
                let problem = Problem::new(Code::RateLimited, detail).retry_after(wait);
                return Err(problem.with_reason(ProblemReason::TooManyLinks { wait_hours }));
            }
        }
    }
    Ok(())
}

/// Takes back the entries of a link that is not sent.
pub async fn uncount(store: &dyn Store, counted: &[Entry]) {
    for Entry(key) in counted {
        // An entry that stays only makes the limit stricter until it expires.
        let _ = store.get_and_delete(key).await;
    }
}

/// Takes a free entry, or returns the time until one is free. The text of an entry is the time at which it expires.
async fn take_entry(
    store: &dyn Store,
    [workspace, mailbox]: [&str; 2],
    limit: u32,
    now_ms: u64,
) -> Result<Result<Entry, Duration>, StoreError> {
    let expires_ms = now_ms + millis(WINDOW);
    let mut first_free_ms = expires_ms;
    for number in 0..limit {
        let key = EphemeralKey::of(&["confirmation link", workspace, mailbox, &number.to_string()]);
        match store.put_if_absent(&key, &expires_ms.to_string(), WINDOW).await? {
            None => return Ok(Ok(Entry(key))),
            Some(taken) => first_free_ms = first_free_ms.min(taken.parse().unwrap_or(expires_ms)),
        }
    }
    Ok(Err(Duration::from_secs(first_free_ms.saturating_sub(now_ms).div_ceil(1_000).max(1))))
}
