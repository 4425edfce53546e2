//! Leases the followers of a batch, and adds them to its commit.
//!
//! Unlike [other bodies](crate::event_reader), those of followers pass through Lua. Rejected: reading them first and leasing
//! them afterwards. While a backlog is at its limit, each append would drop one of them in between.

use std::sync::Arc;

use recadero_core::attempts::batch::{BatchLimits, BatchVerdict};
use recadero_core::ids::WorkspaceId;
use recadero_core::store::Result;
use recadero_core::store::lease::{Commit, Follower, Lease};
use redis::Value;

use crate::connection::ScriptCall;
use crate::event::StoredEvent;
use crate::lease::attempt_of;
use crate::record::Record;
use crate::reply::{array, bytes};
use crate::schema::{BatchArguments, FollowersArguments, VerdictCode};
use crate::{RedisStore, log_row, scripts};

impl RedisStore {
    /// The followers end before the first one that cannot be read. Its claim reports the cause.
    pub(crate) async fn extend_lease(&self, lease: &Lease, limits: BatchLimits) -> Result<Vec<Follower>> {
        let Lease { lane, event, config, .. } = lease;
        let (partition, lane_id) = (self.partition(&lane.workspace), format!("{}.{}", lane.generation, lane.index));
        let [endpoint, _, queue] = self.keys.of_delivery(partition, lane, &lane_id);
        let request = FollowersArguments {
            attempt: attempt_of(lease),
            config_version: config.version,
            head_bytes: u32::try_from(event.body.len()).unwrap_or(u32::MAX),
            head_resent: event.resend.into(),
            events_max: limits.max_events,
            bytes_max: limits.max_bytes,
            lane_id,
        };
        let call = ScriptCall {
            script: &scripts::LEASE_FOLLOWERS,
            keys: vec![endpoint, queue, self.keys.of_partition(partition, "bodies")],
            arguments: vec![self.now(), self.policy_argument(), request.to_bytes()],
        };
        let mut elements = array(self.connections.run(&call).await?)?.into_iter();
        Ok(std::iter::from_fn(|| self.follower(&lane.workspace, elements.next()?, elements.next()?).ok()).collect())
    }

    fn follower(&self, workspace: &WorkspaceId, metadata: Value, body: Value) -> Result<Follower> {
        let stored = StoredEvent::decode(&bytes(metadata)?, bytes(body)?)?;
        Ok(Follower { seq: stored.seq, event: Arc::new(self.published_event(workspace, stored)?) })
    }
}

/// Adds the record `batch` of a commit to a call, and the rows of its followers. Returns its `batch_at`.
pub(crate) fn add_batch(call: &mut ScriptCall, commit: &Commit) -> u32 {
    let Some(batch) = commit.sent_batch() else { return 0 };
    let verdict = match batch.verdict {
        BatchVerdict::Accepted => VerdictCode::Accepted,
        BatchVerdict::BadContent => VerdictCode::Content,
        BatchVerdict::TooLarge => VerdictCode::Size,
        BatchVerdict::Unrelated => VerdictCode::Unrelated,
        BatchVerdict::Unanswered => VerdictCode::Unanswered,
    };
    let last_sent = commit.followers.iter().rfind(|follower| follower.skip_reason(&commit.config).is_none());
    let record = BatchArguments {
        verdict: verdict as u8,
        events: batch.events,
        bytes: batch.bytes,
        followers: batch.followers,
        is_split: commit.row.is_split().into(),
        follower_bytes: commit.followers.iter().map(|follower| follower.event.body.len() as u64).sum(),
        last_seq: last_sent.map_or(commit.seq, |follower| follower.seq),
    };
    let position = call.arg(record.to_bytes()).arguments.len();
    for follower in commit.finished_followers() {
        call.arg(log_row::summary(&follower.row(&commit.row, &commit.config), follower.seq));
    }
    u32::try_from(position).expect("the lanes of a call and their batches are bounded")
}
