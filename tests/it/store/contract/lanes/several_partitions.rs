//! Calls with workspaces of several partitions. `call_group` says which partitions can share a call.

use recadero_core::store::short_forms::ShortForms;
use std::collections::BTreeSet;

use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::ids::{LaneId, WorkspaceId};
use recadero_core::store::append::{AppendOutcome, ReservedPermits};
use recadero_core::store::lease::{Claim, ClaimRequest, Commit, DueQuery, Lease, NextStep, Pool};

use crate::fixtures::endpoint_config;
use crate::store::backends::{ALL_PARTITIONS, Open};
use crate::store::store_fixture::{StoreFixture, ep, expect_leased, failed, lane_of, one_workspace_per_partition};

promises! {
    on_a_single_server_all_partitions_share_calls,
    an_append_stores_events_of_several_partitions,
    an_append_leases_lanes_of_several_partitions,
    due_lanes_are_returned_per_query,
    a_claim_leases_lanes_of_several_partitions,
    a_commit_records_outcomes_in_several_partitions,
    the_gauges_are_sums_of_several_partitions,
}

/// A store with one workspace in each partition. Each has the endpoint `ep_a`.
async fn fixture_with_workspaces(open: &Open) -> (StoreFixture, Vec<WorkspaceId>) {
    let fixture = StoreFixture::open(open).await;
    let workspaces = one_workspace_per_partition();
    for workspace in &workspaces {
        fixture.set_plan(workspace.as_str(), "advanced").await;
        fixture.store.put_endpoint(workspace, &ep("ep_a"), &endpoint_config(1, 1)).await.expect("put_endpoint");
    }
    (fixture, workspaces)
}

/// Appends two events of each workspace in one call. The workspaces alternate.
async fn publish_everywhere(fixture: &StoreFixture, workspaces: &[WorkspaceId]) {
    let mut events = Vec::new();
    for id in ["1", "2"] {
        for workspace in workspaces {
            events.push(fixture.event(workspace.as_str(), id, None).await);
        }
    }
    let appended = fixture.append(&events).await;
    assert_eq!(appended.outcomes, vec![AppendOutcome::Stored; events.len()]);
    let ready: BTreeSet<LaneId> = appended.ready.into_iter().collect();
    assert_eq!(ready, lanes(workspaces).into_iter().collect());
}

fn lanes(workspaces: &[WorkspaceId]) -> Vec<LaneId> {
    workspaces.iter().map(|workspace| lane_of(workspace.as_str(), "ep_a", 1, 0)).collect()
}

/// Claims lanes in one call.
async fn claim(fixture: &StoreFixture, lanes: Vec<LaneId>) -> Vec<Claim> {
    let request = |lane| ClaimRequest::new(lane, fixture.token(), None);
    let requests: Vec<ClaimRequest> = lanes.into_iter().map(request).collect();
    fixture.store.claim_uncached(&requests).await.expect("claim")
}

async fn on_a_single_server_all_partitions_share_calls(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    let groups: BTreeSet<u16> = ALL_PARTITIONS.iter().map(|it| fixture.store.call_group(*it)).collect();
    assert_eq!(groups.len(), 1);
}

async fn an_append_stores_events_of_several_partitions(open: &Open) {
    let (fixture, workspaces) = fixture_with_workspaces(open).await;
    publish_everywhere(&fixture, &workspaces).await;
    for lane in lanes(&workspaces) {
        let lease = fixture.lease(&lane).await;
        assert_eq!(fixture.deliver_from(lease).await, ["1", "2"], "{lane}");
    }
}

async fn an_append_leases_lanes_of_several_partitions(open: &Open) {
    let (fixture, workspaces) = fixture_with_workspaces(open).await;
    let mut events = Vec::new();
    for workspace in &workspaces {
        events.push(fixture.event(workspace.as_str(), "1", None).await);
    }
    let permits = ReservedPermits { token: fixture.token(), count: 3 };
    let appended = fixture.append_with_permits(&events, permits).await;
    let leased: Vec<LaneId> = appended.pre_leases.into_iter().map(|pre_lease| pre_lease.lane).collect();
    assert_eq!((&leased[..], &appended.ready[..]), lanes(&workspaces).split_at(3));
}

async fn due_lanes_are_returned_per_query(open: &Open) {
    let (fixture, workspaces) = fixture_with_workspaces(open).await;
    publish_everywhere(&fixture, &workspaces).await;
    let lanes = lanes(&workspaces);
    let lease = fixture.lease(&lanes[0]).await;
    fixture.commit(&Commit { next: AfterFailure::Drop, ..fixture.commit_of(&lease, failed()) }).await;
    let query = |partition: usize, pool| DueQuery { partition: ALL_PARTITIONS[partition], pool, limit: 10 };
    let queries = [query(2, Pool::Healthy), query(0, Pool::Healthy), query(0, Pool::Suspect), query(3, Pool::Healthy)];
    let due = fixture.store.due(&queries).await.expect("due");
    let due: Vec<Vec<&LaneId>> = due.iter().map(|due| due.iter().map(|due| &due.lane).collect()).collect();
    assert_eq!(due, [vec![&lanes[2]], vec![], vec![&lanes[0]], vec![&lanes[3]]]);
}

async fn a_claim_leases_lanes_of_several_partitions(open: &Open) {
    let (fixture, workspaces) = fixture_with_workspaces(open).await;
    publish_everywhere(&fixture, &workspaces).await;
    fixture.store.disable(&workspaces[1], &ep("ep_a")).await.expect("disable");
    let mut lanes = lanes(&workspaces);
    lanes.reverse();
    lanes.insert(1, lane_of("none", "ep_a", 1, 0));
    let claims = claim(&fixture, lanes.clone()).await;
    let [Claim::Leased(first), Claim::Unavailable, Claim::Leased(third), Claim::Held, Claim::Leased(last)] =
        &claims[..]
    else {
        panic!("{claims:?}")
    };
    assert_eq!([&first.lane, &third.lane, &last.lane], [&lanes[0], &lanes[2], &lanes[4]]);
}

async fn a_commit_records_outcomes_in_several_partitions(open: &Open) {
    let (fixture, workspaces) = fixture_with_workspaces(open).await;
    publish_everywhere(&fixture, &workspaces).await;
    let mut lanes = lanes(&workspaces);
    lanes.reverse();
    let leases: Vec<Lease> = claim(&fixture, lanes.clone()).await.into_iter().map(expect_leased).collect();
    let outcomes = [Outcome::Delivered, failed(), Outcome::Delivered, Outcome::Delivered];
    let commits = |leases: &[Lease], outcomes: [Outcome; 4]| -> Vec<Commit> {
        leases.iter().zip(outcomes).map(|(lease, outcome)| fixture.commit_of(lease, outcome)).collect()
    };
    let results = fixture.store.commit(&commits(&leases, outcomes)).await.expect("commit");
    let mut next = Vec::new();
    for (result, lane) in results.into_iter().zip(&lanes) {
        match result.next_step {
            NextStep::Next(lease) => {
                assert_eq!((&lease.lane, lease.event.id.as_str()), (lane, "2"));
                next.push(*lease);
            }
            NextStep::Waiting { .. } => assert_eq!(*lane, lanes[1]),
            other => panic!("{other:?}"),
        }
    }
    assert_eq!(next.len(), 3);
    let results = fixture.store.commit(&commits(&next, [Outcome::Delivered; 4])).await.expect("commit");
    assert!(results.iter().all(|result| matches!(result.next_step, NextStep::Idle)), "{results:?}");
}

async fn the_gauges_are_sums_of_several_partitions(open: &Open) {
    let (fixture, workspaces) = fixture_with_workspaces(open).await;
    publish_everywhere(&fixture, &workspaces).await;
    fixture.store.disable(&workspaces[1], &ep("ep_a")).await.expect("disable");
    let stats = fixture.store.partition_stats(&ALL_PARTITIONS).await.expect("partition_stats");
    assert_eq!(stats.backlog_events, 8);
    assert_eq!(stats.endpoints, [(EndpointStatus::Enabled, 3), (EndpointStatus::Disabled, 1)]);
    let stats = fixture.store.partition_stats(&ALL_PARTITIONS[1..3]).await.expect("partition_stats");
    assert_eq!(stats.backlog_events, 4);
    assert_eq!(stats.endpoints, [(EndpointStatus::Enabled, 1), (EndpointStatus::Disabled, 1)]);
}
