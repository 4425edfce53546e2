//! What the archive misses because a process lacks its URL is never claimed to be there.

use recadero_core::observe::telemetry::Telemetry;
use recadero_core::process::clock::Clock;
use recadero_core::settings::policy::Policy;
use recadero_core::store::MembershipStore;
use recadero_core::store::journal::{ArchiveLink, JournalStore, LinkState};
use recadero_redis::{Durability, RedisStore};

use super::backends::{open_redis, redis_options};
use super::redis_open::open;
use super::store_fixture::{MINUTE, SECOND, StoreFixture, partition_of};
use crate::rig::redis::Redis;
use crate::rig::{STARTUP_TIMEOUT, until};

/// Starts a process with an archive, which it links.
async fn turn_on(fixture: &StoreFixture) -> RedisStore {
    let options = redis_options(fixture.server(), Policy { archive: Some(Default::default()), ..Policy::default() });
    let store = RedisStore::open_at(options, Telemetry::default(), Clock::new(fixture.clock.clone())).await.unwrap();
    store.heartbeat(None).await.unwrap();
    let link = store.archive_link().await.unwrap();
    assert!(store.link_archive(link, ArchiveLink { state: LinkState::Linked, ..link }, None).await.unwrap());
    store
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_archive_begins_and_resumes_when_the_last_process_writes_journals() {
    let without_archive = StoreFixture::open(&open_redis).await;
    let notice_after = async |time| {
        without_archive.advance(time);
        without_archive.store.heartbeat(None).await.unwrap();
        without_archive.now_ms()
    };
    notice_after(SECOND).await;
    let first = turn_on(&without_archive).await;
    let began_ms = notice_after(SECOND).await;
    first.heartbeat(None).await.unwrap();
    assert_eq!(first.archive_since_ms(), Some(began_ms));

    notice_after(MINUTE).await;
    assert!(without_archive.store.journal().is_none());
    let second = turn_on(&without_archive).await;
    let resumed_ms = notice_after(5 * SECOND).await;
    second.heartbeat(None).await.unwrap();
    assert_eq!(second.archive_since_ms(), Some(began_ms));
    let gap = second.journal_status(&[partition_of("w")]).await.remove(0).unwrap().last_gap.unwrap();
    assert_eq!((gap.since_ms, gap.until_ms), (began_ms, resumed_ms));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_process_that_learns_late_of_an_old_archive_leaves_its_beginning_alone() {
    let stalled = StoreFixture::open(&open_redis).await;
    let began_ms = stalled.now_ms();
    let other = turn_on(&stalled).await;
    stalled.advance(MINUTE);
    for store in [&other as &dyn MembershipStore, &*stalled.store, &other] {
        store.heartbeat(None).await.unwrap();
    }
    assert_eq!(other.archive_since_ms(), Some(began_ms));
    let gap = other.journal_status(&[partition_of("w")]).await.remove(0).unwrap().last_gap.unwrap();
    assert_eq!((gap.since_ms, gap.until_ms), (began_ms, stalled.now_ms()));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_process_waits_for_the_replica_when_it_records_its_late_start() {
    let primary = Redis::start_with(&["--repl-diskless-sync-delay", "0"]).await;
    let _replica = Redis::start_with(&["--replicaof", "127.0.0.1", &primary.port().to_string()]).await;
    until("the replica is online", STARTUP_TIMEOUT, async || {
        primary.info("replication").await.contains("state=online")
    })
    .await;
    let late = open(&primary, |options| options.durability = Durability::Auto).await.unwrap();
    late.heartbeat(None).await.unwrap();
    let other = open(&primary, |options| options.policy.archive = Some(Default::default())).await.unwrap();
    other.heartbeat(None).await.unwrap();

    let confirmations = async || primary.cli(&["GET", "t:{p0000}:durability"]).await;
    let before = confirmations().await;
    late.heartbeat(None).await.unwrap();
    assert_ne!(confirmations().await, before);
}
