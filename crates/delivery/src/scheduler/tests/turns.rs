//! Tests that a workspace does not wait for the claims and commits of another one.

use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use recadero_core::ids::{LaneId, WorkspaceId};
use recadero_core::store::lease::{Lease, Pool};

use super::{SchedulerFixture, append, endpoint_config, home, lane, until_delivered};
use crate::per_pool::PerPool;
use crate::worker::skipped_commit_for_tests;

/// A lane of another workspace.
fn lane_of(workspace: &str, index: u16) -> LaneId {
    LaneId { workspace: WorkspaceId::trusted(workspace), index, ..lane() }
}

#[tokio::test]
async fn a_lane_does_not_wait_until_a_thousand_of_another_workspace_are_claimed() {
    let mut fixture = SchedulerFixture::new(10_000).await;
    let scheduler = &mut fixture.scheduler;
    scheduler.enqueue_all(Pool::Healthy, (0..1_000).map(|index| lane_of("loud", index)).collect());
    scheduler.dispatch();
    assert_eq!((scheduler.claiming, scheduler.lanes.iter().count()), (PerPool { healthy: 128, suspect: 0 }, 872));
    assert!(fixture.reserve().is_some(), "permits are free");
    let scheduler = &mut fixture.scheduler;
    scheduler.enqueue_ready(Pool::Healthy, lane_of("calm", 0));
    let event = scheduler.events.1.recv().await.expect("a claim returns");
    scheduler.handle_event(event);
    scheduler.dispatch();
    assert_eq!(
        (scheduler.claiming, scheduler.lanes.get(&lane_of("calm", 0)).is_some()),
        (PerPool { healthy: 128, suspect: 0 }, false)
    );
}

#[tokio::test]
async fn retries_do_not_wait_until_all_healthy_lanes_are_claimed() {
    let mut fixture = SchedulerFixture::new(10_000).await;
    let scheduler = &mut fixture.scheduler;
    scheduler.enqueue_all(Pool::Healthy, (0..1_000).map(|index| lane_of("loud", index)).collect());
    scheduler.enqueue_ready(Pool::Suspect, lane_of("calm", 0));
    scheduler.dispatch();
    assert_eq!(scheduler.claiming, PerPool { healthy: 128, suspect: 1 });
}

#[tokio::test]
async fn a_commit_does_not_wait_for_a_thousand_of_another_workspace() {
    let fixture = SchedulerFixture::new(16).await;
    let permits = fixture.reserve().expect("permits are free").permits();
    let lease = append(&fixture.store, "1", permits).await.remove(0).lease(Arc::new(endpoint_config(1)));
    let context = &fixture.scheduler.context;
    let commit = async |lane: LaneId| {
        let commit = skipped_commit_for_tests(context, &Lease { lane: lane.clone(), ..lease.clone() });
        context.commits.commit(home(), commit, Duration::ZERO).await;
        lane
    };
    let lanes = (0..1_000).map(|index| lane_of("loud", index)).chain([lane_of("calm", 0)]);
    let committed: Vec<LaneId> = lanes.map(commit).collect::<FuturesUnordered<_>>().collect().await;
    let position = committed.iter().position(|lane| *lane == lane_of("calm", 0)).unwrap();
    assert!(position < 64, "{position} commits were recorded before it");
}

#[tokio::test(start_paused = true)]
async fn cold_lanes_of_a_workspace_start_one_by_one_while_another_is_active() {
    let fixture = SchedulerFixture::new(16).await;
    fixture.append("1").await;
    let mut scheduler = until_delivered(fixture, "1/1").await.scheduler;
    // A poll reports the same lanes again.
    scheduler.enqueue_all(Pool::Healthy, (0..200).map(|index| lane_of("loud", index % 100)).collect());
    for (wait_ms, ready) in [(0, 8), (20, 13), (1_000, 100)] {
        tokio::time::advance(Duration::from_millis(wait_ms)).await;
        scheduler.enqueue_due_lanes();
        assert_eq!(scheduler.ready.healthy.len(), ready);
    }
}

#[tokio::test(start_paused = true)]
async fn lanes_that_have_waited_for_a_retry_or_a_rate_are_not_delayed_again() {
    let fixture = SchedulerFixture::new(16).await;
    fixture.append("1").await;
    let mut scheduler = until_delivered(fixture, "1/1").await.scheduler;
    (0..100).for_each(|index| scheduler.wait(Pool::Healthy, lane_of("loud", index), Duration::ZERO));
    scheduler.enqueue_due_lanes();
    assert_eq!(scheduler.ready.healthy.len(), 100);
}
