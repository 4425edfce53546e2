//! When contacts were erased and workspaces deleted, so that their rejected messages are not replayed.
//!
//! An erasure does not reach into RabbitMQ, where a rejected message can wait for any time. So it leaves its time in the
//! [`EphemeralStore`], with or without an archive, and a replay compares that with the time of the rejection.
//!
//! A contact is remembered as a digest, and only for [`CONTACT_KEPT_FOR`]. What remains after that names no contact: the times
//! of the workspace's first and last erasure. A message that a forgotten erasure may have covered counts as erased.
//!
//! Rejected:
//!
//! - Deleting the messages during the erasure. Each erasure would read the whole queue, and change its order.
//! - The archive's record of erasures. Without an archive there is none.

use std::time::Duration;

use async_trait::async_trait;
use futures_util::future::{try_join_all, try_join3};

use super::Result;
use super::ephemeral::{EphemeralKey, EphemeralStore};
use crate::events::sources::Sources;
use crate::ids::{ContactHash, WorkspaceId};
use crate::messaging::publisher::OutgoingMessage;
use crate::messaging::rejects::{ReplayError, ReplayFilter, Subject, Summary};
use crate::process::clock::millis;

/// How long it is known which contact was erased.
pub const CONTACT_KEPT_FOR: Duration = Duration::from_secs(90 * 24 * 60 * 60);

/// How long the times of a workspace are kept. No message waits as long.
const WORKSPACE_KEPT_FOR: Duration = Duration::from_secs(10 * 365 * 24 * 60 * 60);

/// The times of erasures in a store, as of one moment.
pub struct ErasureTimes<'a, S: ?Sized> {
    /// The store that has them.
    pub store: &'a S,
    /// The current Unix time.
    pub now_ms: u64,
}

/// Lets a replay publish only the messages that are not erased.
pub struct WithoutErased<'a, S: ?Sized> {
    /// What was erased.
    pub times: ErasureTimes<'a, S>,
    /// They tell whose message it is.
    pub sources: &'a Sources,
}

impl<S: EphemeralStore + ?Sized> ErasureTimes<'_, S> {
    /// Records that everything of a workspace is erased now.
    pub async fn record_workspace(&self, workspace: &WorkspaceId) -> Result<()> {
        self.store.put(&everything_key(workspace), &self.now_ms.to_string(), WORKSPACE_KEPT_FOR).await
    }

    /// Records that a contact is erased now.
    pub async fn record_contact(&self, workspace: &WorkspaceId, contact: ContactHash) -> Result<()> {
        let now = self.now_ms.to_string();
        try_join3(
            self.store.put(&contact_key(workspace, contact), &now, CONTACT_KEPT_FOR),
            self.store.put_if_absent(&first_key(workspace), &now, WORKSPACE_KEPT_FOR),
            self.store.put(&last_key(workspace), &now, WORKSPACE_KEPT_FOR),
        )
        .await?;
        Ok(())
    }

    /// Removes the content from the summaries of erased messages.
    pub async fn hide_erased(&self, summaries: &mut [Summary]) -> Result<()> {
        let are_erased = try_join_all(summaries.iter().map(|summary| self.is_erased(summary.subject.as_ref()))).await?;
        for (summary, is_erased) in summaries.iter_mut().zip(are_erased) {
            if is_erased {
                summary.erase();
            }
        }
        Ok(())
    }

    /// Whether a message was rejected before an erasure that covers it. One without a subject belongs to no workspace.
    async fn is_erased(&self, subject: Option<&Subject>) -> Result<bool> {
        let Some(Subject { workspace, contact, rejected_ms }) = subject else { return Ok(false) };
        let is_since_rejection = |time_ms: Option<u64>| time_ms.is_some_and(|time_ms| time_ms >= *rejected_ms);
        if is_since_rejection(self.time_ms(everything_key(workspace)).await?) {
            return Ok(true);
        }
        let Some(contact) = contact else { return Ok(false) };
        if is_since_rejection(self.time_ms(contact_key(workspace, *contact)).await?) {
            return Ok(true);
        }
        let forgotten_until_ms = self.now_ms.saturating_sub(millis(CONTACT_KEPT_FOR));
        if *rejected_ms > forgotten_until_ms {
            return Ok(false);
        }
        let first_ms = self.time_ms(first_key(workspace)).await?;
        let has_forgotten_erasures = first_ms.is_some_and(|first_ms| first_ms <= forgotten_until_ms);
        Ok(has_forgotten_erasures && is_since_rejection(self.time_ms(last_key(workspace)).await?))
    }

    async fn time_ms(&self, key: EphemeralKey) -> Result<Option<u64>> {
        Ok(self.store.get(&key).await?.and_then(|text| text.parse().ok()))
    }
}

#[async_trait]
impl<S: EphemeralStore + ?Sized> ReplayFilter for WithoutErased<'_, S> {
    async fn retain(&self, messages: Vec<OutgoingMessage>) -> std::result::Result<Vec<OutgoingMessage>, ReplayError> {
        let subjects: Vec<_> = messages.iter().map(|message| Subject::of(message, self.sources)).collect();
        let are_erased = try_join_all(subjects.iter().map(|subject| self.times.is_erased(subject.as_ref()))).await;
        let are_erased = are_erased.map_err(|error| ReplayError::Unchecked(error.to_string()))?;
        let retained = messages.into_iter().zip(are_erased).filter(|(_, is_erased)| !is_erased);
        Ok(retained.map(|(message, _)| message).collect())
    }
}

fn everything_key(workspace: &WorkspaceId) -> EphemeralKey {
    EphemeralKey::of(&["erased workspace", workspace.as_str()])
}

fn contact_key(workspace: &WorkspaceId, contact: ContactHash) -> EphemeralKey {
    EphemeralKey::of(&["erased contact", workspace.as_str(), &contact.0.to_string()])
}

fn first_key(workspace: &WorkspaceId) -> EphemeralKey {
    EphemeralKey::of(&["first erasure", workspace.as_str()])
}

fn last_key(workspace: &WorkspaceId) -> EphemeralKey {
    EphemeralKey::of(&["last erasure", workspace.as_str()])
}
