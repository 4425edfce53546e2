//! Turns generated commits into those of batches.

use std::collections::HashMap;
use std::sync::Arc;

use rand::RngExt as _;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::attempts::batch::BatchLimits;
use recadero_core::ids::LaneId;
use recadero_core::store::lease::{Commit, Follower, Lease, Token};
use recadero_core::store::records::AttemptRow;
use recadero_core::webhook::batch::Batch;

use super::apply::{Observed, Op};

type Attempt = (LaneId, Token, u64, u32, u32);

/// The followers of the attempts in progress.
#[derive(Default)]
pub struct Batches(HashMap<Attempt, Vec<Follower>>);

fn attempt_of(lease: &Lease) -> Attempt {
    (lease.lane.clone(), lease.token, lease.seq, lease.retry_cycle, lease.attempt)
}

pub fn lease_followers(lease: &Lease, random: &mut StdRng) -> Op {
    let limits = BatchLimits { max_events: random.random_range(1..12), max_bytes: random.random_range(100..2_000) };
    Op::LeaseFollowers(Box::new(lease.clone()), limits)
}

impl Batches {
    pub fn observe(&mut self, observed: &Observed) {
        // A worker that gets a lease again reads its followers again.
        for lease in &observed.leases {
            self.0.remove(&attempt_of(lease));
        }
        if let Some((lease, followers)) = &observed.followers {
            self.0.entry(attempt_of(lease)).or_insert_with(|| followers.clone());
        }
    }

    /// Leaves a commit as it is if it skips the head, or names no attempt with followers.
    pub fn apply(&mut self, lease: &Lease, commit: Commit, random: &mut StdRng) -> Commit {
        let named = (commit.lane.clone(), commit.token, commit.seq, commit.retry_cycle, commit.attempt);
        let is_sent = named == attempt_of(lease) && !commit.outcome.is_skip();
        let Some(followers) = self.0.remove(&attempt_of(lease)).filter(|_| is_sent) else { return commit };
        let batch = Batch::new(lease, followers, random.random_range(300..3_000));
        let refused = |status| (Outcome::Failed(FailureReason::Status), Some(status));
        let (given, delivered) = ((commit.outcome, commit.row.status), (Outcome::Delivered, Some(200)));
        let (outcome, status) = *[given, given, given, delivered, delivered, refused(413)].choose(random).unwrap();
        let mut row = AttemptRow { outcome, status, batch: Some(batch.label), ..AttemptRow::clone(&commit.row) };
        row.kept_whole = row.is_split() && status == Some(503) && commit.retry_after.is_some();
        Commit { outcome, row: Arc::new(row), followers: batch.followers, ..commit }
    }
}
