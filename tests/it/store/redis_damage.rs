//! Damaged data in Redis is skipped, and everything else is still maintained and found.

use recadero_core::ids::Partition;
use recadero_core::parsing::search_text::SearchText;
use recadero_core::reporting::notice::DropReason;
use recadero_core::settings::policy::Policy;
use recadero_core::store::journal::{ArchiveLink, LinkState};
use recadero_core::store::records::UrlPart;
use recadero_core::store::search::Search;
use recadero_core::store::seek::Seek;

use super::backends::{PARTITIONS, open_redis};
use super::redis_data::key;
use super::store_fixture::{HOUR, StoreFixture, counts, ep, ev, partition_of, ws};
use crate::fixtures::endpoint_config;

/// A workspace in the partition of `w` that maintenance visits after it.
pub(super) fn neighbour() -> String {
    (0..).map(|number| format!("x{number}")).find(|name| partition_of(name) == partition_of("w")).unwrap()
}

/// Three endpoints of `w` and one of its neighbour, each with two events that have expired.
async fn store_with_expired_events() -> StoreFixture {
    let fixture = StoreFixture::open(&open_redis).await;
    for endpoint in ["ep_a", "ep_b", "ep_c"] {
        fixture.create_endpoint(endpoint, 1).await;
    }
    fixture.set_plan(&neighbour(), "advanced").await;
    fixture.store.put_endpoint(&ws(&neighbour()), &ep("ep_x"), &endpoint_config(1, 1)).await.unwrap();
    for id in ["1", "2"] {
        fixture.append(&[fixture.event("w", id, None).await, fixture.event(&neighbour(), id, None).await]).await;
    }
    fixture.advance(73 * HOUR);
    fixture
}

/// The endpoints whose events a round of maintenance drops. It must say that it is incomplete.
async fn expired_beside_damage(fixture: &StoreFixture, damage: &str) -> Vec<String> {
    let step =
        fixture.store.maintain(partition_of("w"), None).await.unwrap_or_else(|error| panic!("{damage}: {error}"));
    assert!(step.is_incomplete, "{damage}");
    assert!(step.dropped.iter().all(|dropped| dropped.count == 2), "{damage}: {step:?}");
    step.dropped.iter().map(|dropped| dropped.endpoint.to_string()).collect()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_endpoint_with_a_key_of_the_wrong_type_loses_nothing_and_delays_no_other() {
    let lists = ["log", "log_failures", "log_summaries", "drops"];
    let others = ["endpoint", "dropped", "dropped_bodies", "dropped_by_number", "dropped_by_time"];
    let of_endpoint = lists.into_iter().chain(others).map(|kind| format!("{kind}:w/ep_b"));
    for name in of_endpoint.chain(["queue:w/ep_b.1.0".to_owned(), "kept:w/ep_b.1.0".to_owned()]) {
        let fixture = store_with_expired_events().await;
        let (server, damaged) = (fixture.server(), key(&name));
        let has_existed = server.query(&["RENAME", &damaged, "aside"]).await.is_ok();
        server.cli(&["SET", &damaged, "text"]).await;
        assert_eq!(expired_beside_damage(&fixture, &name).await, ["ep_a", "ep_c", "ep_x"], "{name}");

        server.cli(&["DEL", &damaged]).await;
        if has_existed {
            server.cli(&["RENAME", "aside", &damaged]).await;
        }
        assert_eq!(counts(&fixture.run_maintenance().await.dropped), [(DropReason::BacklogAge, 2)], "{name}");
        assert_eq!(fixture.dropped_ids("ep_b").await.len(), 2, "{name}");
        assert_eq!(fixture.partition_stats().await.backlog_events, 0, "{name}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn maintenance_skips_records_that_cannot_be_read_and_damaged_workspaces_and_lists() {
    let (endpoint, log) = (key("endpoint:w/ep_b"), key("log:w/ep_b"));
    let (workspace, configs, purging) = (key("workspace:w"), key("configs:w"), key("purging"));
    let (all, others) = (["ep_a", "ep_b", "ep_c", "ep_x"], ["ep_a", "ep_c", "ep_x"]);
    let cases: [(&[&str], &[&str]); 7] = [
        (&["HSET", &endpoint, "generations", "?"], &others),
        (&["LSET", &key("queue:w/ep_b.1.0"), "0", "?"], &others),
        // The damage is found after the drops, which are still counted.
        (&["RPUSH", &log, "?"], &all),
        (&["SET", &workspace, "text"], &["ep_x"]),
        (&["SET", &configs, "text"], &["ep_x"]),
        (&["SET", &purging, "text"], &all),
        (&["HSET", &purging, "w/ep_gone", "?"], &all),
    ];
    for (command, expired) in cases {
        let fixture = store_with_expired_events().await;
        fixture.server().cli(command).await;
        assert_eq!(expired_beside_damage(&fixture, &command.join(" ")).await, expired, "{command:?}");
        let waiting = 8 - 2 * expired.len() as u64;
        assert_eq!(fixture.partition_stats().await.backlog_events, waiting, "{command:?}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn searches_and_reports_skip_damage_and_say_that_they_are_incomplete() {
    let fixture = store_with_expired_events().await;
    let (store, server) = (&fixture.store, fixture.server());
    let url = endpoint_config(1, 1).url;
    let search = Search::new(SearchText::new(&url).unwrap(), 25);
    assert!(!store.search(&search).await.unwrap().is_incomplete && !store.overview(9).await.unwrap().is_incomplete);

    server.cli(&["HSET", &key("configs:w"), "ep_b", "?"]).await;
    server.cli(&["HSET", &key("workspace:w"), "record", "?"]).await;
    let intact = [(ws("w"), ep("ep_a")), (ws("w"), ep("ep_c")), (ws(&neighbour()), ep("ep_x"))];
    let found = store.search(&search).await.unwrap();
    assert_eq!((&found.endpoints[..], found.is_incomplete), (&intact[..], true));

    server.cli(&["SET", &key("configs:w"), "text"]).await;
    let found = store.find_endpoints(&url, UrlPart::Whole, 9).await.unwrap();
    assert_eq!((&found.found[..], found.is_incomplete), (&intact[2..], true));

    let other = (partition_of("w").0 + 1) % 4;
    for name in ["partition", "workspaces", "disabled"] {
        server.cli(&["SET", &format!("t:{{p{other:04}}}:{name}"), "text"]).await;
    }
    let overview = store.overview(9).await.unwrap();
    assert_eq!((overview.backlog_events, overview.is_incomplete), (8, true));
    let found = store.workspaces(Seek::First, None, 9).await.unwrap();
    assert_eq!((found.found, found.is_incomplete), (vec![ws("w"), ws(&neighbour())], true));
    let found = store.find_event(&ev("1")).await.unwrap();
    assert_eq!((found.found.len(), found.is_incomplete), (2, true));
    assert_eq!(store.memory_reports().await.unwrap()[0].partitions.len(), 3);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_archive_resumes_beside_a_damaged_journal_which_gets_its_gap_once_it_is_repaired() {
    let policy = Policy { archive: Some(Default::default()), ..Policy::default() };
    let fixture = StoreFixture::open_with(&open_redis, policy).await;
    let (journal, paused_ms) = (fixture.store.journal().unwrap(), fixture.now_ms() - 1_000);
    let pause = ["HSET", "t:meta", "archive_began_ms", "1", "archive_paused_ms", &paused_ms.to_string()];
    fixture.server().cli(&pause).await;
    fixture.server().cli(&["HSET", "t:meta", "archive_since_ms", &fixture.now_ms().to_string()]).await;
    fixture.server().cli(&["HSET", &key("partition"), "journal_gap", "text"]).await;
    let others: Vec<_> = (0..PARTITIONS).map(Partition).filter(|other| *other != partition_of("w")).collect();
    let damaged = format!("t:{{p{:04}}}:partition", others[0].0);
    fixture.server().cli(&["SET", &damaged, "text"]).await;
    let resumed_ms = fixture.now_ms();

    let link = journal.archive_link().await.unwrap();
    assert!(journal.link_archive(link, ArchiveLink { state: LinkState::Linked, ..link }, None).await.unwrap());
    let statuses = journal.journal_status(&[partition_of("w"), others[1], others[2]]).await;
    let gaps = statuses.into_iter().map(|status| status.unwrap().last_gap.unwrap().since_ms);
    assert_eq!(Vec::from_iter(gaps), [1, paused_ms, paused_ms]);

    fixture.advance(HOUR);
    let gap = async || journal.journal_status(&others[..1]).await.remove(0).unwrap().last_gap;
    // The operator first deletes the key, which may then pass for a new store's, and then brings the right hash back.
    for fields in [["lost", "1 0 0"], ["identity", "2"], ["identity", "1"]] {
        fixture.server().cli(&["DEL", &damaged]).await;
        fixture.server().cli(&["HSET", &damaged, fields[0], fields[1]]).await;
        assert_eq!(gap().await.map(|gap| (gap.since_ms, gap.until_ms)), Some((paused_ms, resumed_ms)));
    }
    // The archive has recorded the gap.
    fixture.server().cli(&["HDEL", &damaged, "journal_gap"]).await;
    gap().await;
    assert_eq!(fixture.server().cli(&["HEXISTS", &damaged, "journal_gap"]).await, redis::Value::Int(0));
}
