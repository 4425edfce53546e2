//! The steps of replays from the store, and the withdrawal of their copies.

use rand::RngExt;
use rand::rngs::StdRng;
use recadero_core::ids::{EndpointId, EventId, WorkspaceId};
use recadero_core::reporting::notice::DropReason;
use recadero_core::store::Store;
use recadero_core::store::records::ResendFrom;
use recadero_core::store::replays::{QueuedCopy, Replay};

use crate::store::contract::replays::new_replay;

/// The reasons that the events of copies can have been dropped for.
const REASONS: [Option<DropReason>; 4] =
    [None, Some(DropReason::Retries), Some(DropReason::Discarded), Some(DropReason::BacklogBytes)];

#[derive(Clone, Debug)]
pub enum ReplayOp {
    /// Resends all that the endpoint has, and an event that may be gone. The version is so far ahead of the stored one.
    Step { other: EventId, ahead: u64 },
    /// Withdraws those of the waiting events, counted from the oldest, whose bits are set.
    Withdraw { bits: u64 },
}

pub fn generate(random: &mut StdRng, other: EventId) -> ReplayOp {
    match random.random_range(0..8) {
        0 => ReplayOp::Step { other, ahead: 2 },
        1..4 => ReplayOp::Step { other, ahead: 1 },
        _ => ReplayOp::Withdraw { bits: random.random::<u64>() | random.random::<u64>() },
    }
}

pub async fn apply(store: &dyn Store, workspace: &WorkspaceId, endpoint: &EndpointId, op: &ReplayOp) -> String {
    let result = match op {
        ReplayOp::Step { other, ahead } => step(store, workspace, endpoint, other, *ahead).await,
        ReplayOp::Withdraw { bits } => withdraw(store, workspace, endpoint, *bits).await,
    };
    let replay = store.replay(workspace, endpoint).await;
    let copies = store.stored_copies(workspace, endpoint, 0, 100).await;
    format!("{result} {replay:?} {copies:?} {:?}", store.endpoint(workspace, endpoint).await)
}

async fn step(
    store: &dyn Store,
    workspace: &WorkspaceId,
    endpoint: &EndpointId,
    other: &EventId,
    ahead: u64,
) -> String {
    let version = store.replay(workspace, endpoint).await.expect("replay").map_or(0, |last| last.version);
    let mut replay: Replay = new_replay(version + ahead);
    let mut events = vec![(other.clone(), ResendFrom::Dropped)];
    replay.add_copies([Some(DropReason::Retries)]);
    for copy in store.stored_copies(workspace, endpoint, 0, 6).await.expect("stored_copies") {
        let dropped = copy.event.dropped.map(|(reason, _)| reason);
        events.push((copy.event.id, if dropped.is_some() { ResendFrom::Dropped } else { ResendFrom::Kept }));
        replay.add_copies([dropped]);
    }
    let mut resent = store.resend_stored(workspace, endpoint, &events, &replay).await.expect("resend_stored");
    resent.iter_mut().for_each(|resent| resent.ready.sort());
    format!("stepped {resent:?}")
}

async fn withdraw(store: &dyn Store, workspace: &WorkspaceId, endpoint: &EndpointId, bits: u64) -> String {
    let all: Vec<u64> = (1..=500).collect();
    let waiting = store.waiting_among(workspace, endpoint, &all).await.expect("waiting_among");
    let chosen = waiting.into_iter().zip(0..u64::BITS).filter(|(_, bit)| (bits >> bit) & 1 == 1);
    let copies =
        Vec::from_iter(chosen.map(|(seq, _)| QueuedCopy { seq, dropped: REASONS[seq as usize % REASONS.len()] }));
    format!("withdrawn {:?}", store.withdraw(workspace, endpoint, &copies).await)
}
