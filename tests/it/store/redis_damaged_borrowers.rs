//! A damaged borrower is skipped, and the others are served.

use recadero_core::memory_pressure::borrowing::Borrower;
use recadero_core::settings::policy::{Limits, Policy};
use recadero_core::store::maintenance::Evicted;

use super::backends::open_redis;
use super::redis_damaged_backlogs::{BYTES, damage};
use super::redis_data::key;
use super::redis_repairs::publish_each;
use super::store_fixture::{StoreFixture, partition_of};

async fn lender(limits: Limits) -> StoreFixture {
    let policy = Policy { backlog_borrow: true, memory_max: Some(1 << 30), limits, ..Policy::default() };
    let fixture = StoreFixture::open_with(&open_redis, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture
}

async fn borrowers(fixture: &StoreFixture) -> Vec<Borrower> {
    fixture.store.borrowers(&[partition_of("w")]).await.unwrap()
}

async fn borrowed_bytes(fixture: &StoreFixture) -> u64 {
    borrowers(fixture).await.iter().map(|borrower| borrower.bytes).sum()
}

async fn evict(fixture: &StoreFixture, bytes: u64) -> Evicted {
    fixture.store.evict_borrowed(&borrowers(fixture).await[0], bytes, 0).await.unwrap()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_damaged_list_of_borrowers_leaves_the_larger_limits_in_force() {
    let fixture = lender(Limits { backlog_events: 1, ..Limits::default() }).await;
    damage(&fixture, "borrowers").await;
    let ids: Vec<_> = (100..160).map(|id| id.to_string()).collect();
    publish_each(&fixture, &ids.iter().map(String::as_str).collect::<Vec<_>>()).await;
    assert_eq!(fixture.deliver_all().await, ids[10..]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_borrower_without_a_readable_hash_is_skipped() {
    let hash = key("endpoint:w/ep_b");
    for command in [&["SET", &hash, "text"][..], &["DEL", &hash]] {
        let fixture = lender(Limits { backlog_events: 1, ..Limits::default() }).await;
        fixture.create_endpoint("ep_b", 1).await;
        publish_each(&fixture, &["101", "102", "103"]).await;
        fixture.server().cli(command).await;
        assert_eq!(evict(&fixture, u64::MAX).await.dropped, 2, "{command:?}");
        assert_eq!(borrowers(&fixture).await, [], "{command:?}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_next_event_lists_a_borrower_after_the_list_was_deleted() {
    let fixture = lender(Limits { backlog_events: 1, ..Limits::default() }).await;
    publish_each(&fixture, &["101", "102", "103"]).await;
    damage(&fixture, "borrowers").await;
    assert_eq!(borrowers(&fixture).await, []);
    fixture.server().cli(&["DEL", &key("borrowers")]).await;
    fixture.publish(&["104"]).await;
    assert_eq!(borrowed_bytes(&fixture).await, 3 * BYTES);
}
