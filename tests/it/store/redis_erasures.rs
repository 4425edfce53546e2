//! Erasures while the archive is off. Only a store that outlives its processes can be in that state.

use recadero_core::ids::ContactHash;
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::process::clock::Clock;
use recadero_core::settings::policy::Policy;
use recadero_core::store::journal::{ERASURES_BYTES_MAX, Erased, JournalStore, Marked};
use recadero_core::store::{AdminStore, ErasureStore, MembershipStore, Store};
use recadero_redis::RedisStore;

use super::backends::{open_redis, redis_options};
use super::store_fixture::{HOUR, MINUTE, StoreFixture, ep, partition_of, ws};
use crate::fixtures::endpoint_config;

/// Records an erasure that alone reaches the limit.
async fn mark_large(store: &dyn Store) -> Marked {
    let subject = Erased::Attempts([(ep(&"e".repeat(ERASURES_BYTES_MAX)), ContactHash(1))].into());
    store.mark_erased(&ws("w"), &subject).await.expect("mark_erased")
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_archive_that_stays_off_neither_blocks_erasures_for_ever_nor_misses_one() {
    let policy = Policy { archive: Some(Default::default()), ..Policy::default() };
    let fixture = StoreFixture::open_with(&open_redis, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.publish(&["1"]).await;
    fixture.advance(MINUTE);
    let options = redis_options(fixture.server(), Policy::default());
    let off =
        RedisStore::open_at(options, Telemetry::default(), Clock::new(fixture.clock.clone())).await.expect("open");
    off.heartbeat(None).await.expect("heartbeat");
    assert!(off.journal().is_none());

    assert_eq!(mark_large(&off).await, Marked::Recorded);
    fixture.advance(HOUR - MINUTE);
    assert_eq!(mark_large(&off).await, Marked::Refused, "a short outage costs no history");
    fixture.advance(MINUTE);
    assert_eq!(mark_large(&*fixture.store).await, Marked::Refused, "nor does a long one while the archive is on");
    assert_eq!(mark_large(&off).await, Marked::Refused, "nor a short one after that");
    let journals = fixture.server().cli(&["KEYS", "*:journal"]).await;
    assert_ne!(journals, redis::Value::Array(Vec::new()), "the records of other workspaces stay");
    fixture.advance(HOUR);
    for expected in [Marked::Widened, Marked::Recorded, Marked::Widened] {
        fixture.advance(MINUTE);
        assert_eq!(mark_large(&off).await, expected);
    }
    let (waiting, _) = off.waiting_erasures(&ws("w")).await.expect("waiting_erasures");
    assert_eq!(waiting.len(), 1);
    assert_eq!((waiting[0].at_ms, &waiting[0].subject), (fixture.now_ms(), &Erased::Workspace));
    assert_eq!(fixture.store.token_generation(&ws("w")).await.expect("token_generation"), 0);
    assert_eq!(fixture.deliver_all().await, ["1"], "only the archive is concerned");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_erasure_deletes_only_its_own_workspace_s_records_while_the_archive_is_off() {
    let policy = Policy { archive: Some(Default::default()), ..Policy::default() };
    let fixture = StoreFixture::open_with(&open_redis, policy).await;
    let partition = partition_of("w");
    let names = (0..).map(|number| format!("w{number}")).filter(|name| partition_of(name) == partition);
    let names = Vec::from_iter(names.take(3));
    for name in &names {
        fixture.set_plan(name, "advanced").await;
        fixture.store.put_endpoint(&ws(name), &ep("ep_a"), &endpoint_config(1, 1)).await.expect("put_endpoint");
        fixture.append(&[fixture.event(name, "e", Some(ContactHash(1))).await]).await;
    }
    fixture.advance(MINUTE);
    let options = redis_options(fixture.server(), Policy::default());
    let off =
        RedisStore::open_at(options, Telemetry::default(), Clock::new(fixture.clock.clone())).await.expect("open");
    off.heartbeat(None).await.expect("heartbeat");

    off.delete_workspace(&ws(&names[0])).await.expect("delete_workspace");
    let subject = Erased::Events { key: 7, contact: ContactHash(1).keyed(7) };
    off.mark_erased(&ws(&names[2]), &subject).await.expect("mark_erased");
    let part = off.read_journal(partition).await.expect("read_journal");
    assert_eq!(Vec::from_iter(part.records.iter().filter_map(|(_, record)| record.workspace())), [&ws(&names[1])]);
    assert_eq!(part.gap.map(|gap| gap.records), Some(2));
}
