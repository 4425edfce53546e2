//! Leases the followers of a batch, and adds them to its commit.
//!
//! One script reads and leases them. Rejected: reading them first and leasing them afterwards.
//! While a backlog is at its limit, each append would drop one of them in between.

use std::sync::Arc;

use recadero_core::attempts::batch::{BatchLimits, BatchVerdict};
use recadero_core::ids::WorkspaceId;
use recadero_core::store::Result;
use recadero_core::store::lease::{Commit, Follower, Lease};

use super::attempt_of;
use super::scripts::{LeaseFollowers, SentBatch};
use crate::RedisStore;
use crate::encoding::record::Record;
use crate::lanes::event::StoredEvent;
use crate::logs::log_row;
use crate::schema::{BatchArguments, FollowersArguments, VerdictCode};
use crate::scripts::arguments::Key;
use crate::scripts::replies::Pairs;

impl RedisStore {
    /// The followers end before the first one that cannot be read. Its claim reports the cause.
    pub(crate) async fn extend_lease(&self, lease: &Lease, limits: BatchLimits) -> Result<Vec<Follower>> {
        let Lease { lane, event, config, .. } = lease;
        let (partition, lane_id) = (self.partition(&lane.workspace), format!("{}.{}", lane.generation, lane.index));
        let request = FollowersArguments {
            attempt: attempt_of(lease),
            config_version: config.version,
            head_bytes: u32::try_from(event.body.len()).unwrap_or(u32::MAX),
            head_resent: event.resend.into(),
            events_max: limits.max_events,
            bytes_max: limits.max_bytes,
            lane_id,
        };
        let call = self.call(&LeaseFollowers {
            endpoint: Key(self.keys.endpoint(partition, &format!("{}/{}", lane.workspace, lane.endpoint))),
            queue: Key(self.keys.queue(partition, lane)),
            bodies: self.partition_key(partition, "bodies"),
            request: request.to_bytes(),
        });
        let Pairs(events) = self.connections.run(&call).await?;
        Ok(events
            .into_iter()
            .map_while(|(metadata, body)| self.follower(&lane.workspace, &metadata, body).ok())
            .collect())
    }

    fn follower(&self, workspace: &WorkspaceId, metadata: &[u8], body: Vec<u8>) -> Result<Follower> {
        let stored = StoredEvent::decode(metadata, body)?;
        Ok(Follower { seq: stored.seq, event: Arc::new(self.published_event(workspace, stored)?) })
    }
}

/// The batch of a commit, as scripts read it.
pub(super) fn batch_of(commit: &Commit) -> Option<SentBatch> {
    let batch = commit.sent_batch()?;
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
    let row = |follower: &Follower| log_row::summary(&follower.row(&commit.row, &commit.config), follower.seq).into();
    Some(SentBatch { record: record.to_bytes(), rows: commit.finished_followers().iter().map(row).collect() })
}
