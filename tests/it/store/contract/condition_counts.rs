//! The counts of events that conditions have let through or excluded.

use recadero_core::store::condition_counts::{ConditionCounts, EndpointCounts};
use recadero_core::store::records::Config;

use crate::store::backends::{Open, START_MS};
use crate::store::store_fixture::{HOUR, StoreFixture, ep, one_workspace_per_partition, ws};

promises! {
    counts_of_conditions_add_up_per_endpoint_and_hour,
    counts_of_conditions_cover_the_last_24_hours,
    a_deleted_endpoint_has_no_counts_of_conditions,
    one_call_counts_for_many_endpoints_of_all_partitions,
}

async fn counts_of_conditions_add_up_per_endpoint_and_hour(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.create_endpoint("ep_b", 1).await;
    count(&fixture, &[("ep_b", 0, 7), ("ep_a", 1, 2), ("ep_a", 10, 0)]).await;
    count(&fixture, &[("ep_a", 0, 3)]).await;
    fixture.advance(2 * HOUR);
    count(&fixture, &[("ep_a", 4, 0)]).await;
    assert_eq!(hours(&fixture, "ep_a").await, [(0, 11, 5), (2, 4, 0)]);
    assert_eq!(hours(&fixture, "ep_b").await, [(0, 0, 7)]);
    assert_eq!(fixture.store.stats(&ws("w"), &ep("ep_a")).await.expect("stats"), [], "they are not attempts");
}

async fn counts_of_conditions_cover_the_last_24_hours(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    count(&fixture, &[("ep_a", 1, 2)]).await;
    fixture.advance(23 * HOUR);
    assert_eq!(hours(&fixture, "ep_a").await, [(0, 1, 2)]);
    fixture.advance(HOUR);
    assert_eq!(hours(&fixture, "ep_a").await, []);
    count(&fixture, &[("ep_a", 0, 5)]).await;
    assert_eq!(hours(&fixture, "ep_a").await, [(24, 0, 5)], "the same hour of the day begins at zero");
}

async fn a_deleted_endpoint_has_no_counts_of_conditions(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    count(&fixture, &[("ep_a", 1, 2)]).await;
    fixture.store.delete_endpoint(&ws("w"), &ep("ep_a")).await.expect("delete_endpoint");
    count(&fixture, &[("ep_a", 1, 2)]).await;
    assert_eq!(hours(&fixture, "ep_a").await, []);
}

async fn one_call_counts_for_many_endpoints_of_all_partitions(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    let mut all = Vec::new();
    for number in 0..40 {
        for workspace in one_workspace_per_partition() {
            let endpoint = ep(&format!("ep_{number}"));
            fixture.store.put_endpoint(&workspace, &endpoint, &Config::for_tests()).await.expect("put_endpoint");
            let counts = ConditionCounts { matched: number, excluded: all.len() as u64 + 1 };
            all.push(EndpointCounts { workspace, endpoint, counts, excluded: Vec::new() });
        }
    }
    fixture.store.count_conditions(&all).await.expect("count_conditions");
    for EndpointCounts { workspace, endpoint, counts, .. } in all {
        let hours = fixture.store.condition_hours(&workspace, &endpoint).await.expect("condition_hours");
        assert_eq!(hours.iter().map(|hour| hour.counts).collect::<Vec<_>>(), [counts], "{workspace}/{endpoint}");
    }
}

/// Counts matched and excluded events of endpoints.
async fn count(fixture: &StoreFixture, counts: &[(&str, u64, u64)]) {
    let of = |&(endpoint, matched, excluded): &(&str, u64, u64)| EndpointCounts {
        workspace: ws("w"),
        endpoint: ep(endpoint),
        counts: ConditionCounts { matched, excluded },
        excluded: Vec::new(),
    };
    fixture.store.count_conditions(&counts.iter().map(of).collect::<Vec<_>>()).await.expect("count_conditions");
}

/// The hours since the start, with their matched and excluded events.
async fn hours(fixture: &StoreFixture, endpoint: &str) -> Vec<(u64, u64, u64)> {
    let hours = fixture.store.condition_hours(&ws("w"), &ep(endpoint)).await.expect("condition_hours");
    hours.iter().map(|it| ((it.hour_ms - START_MS) / 3_600_000, it.counts.matched, it.counts.excluded)).collect()
}
