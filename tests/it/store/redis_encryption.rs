//! Encryption at rest: what Redis has on its disk, and which keys a process needs.

use recadero_core::store::short_forms::ShortForms;
use std::sync::Arc;

use recadero_core::attempts::retry::AfterFailure;
use recadero_core::settings::policy::Policy;
use recadero_core::store::lease::Commit;
use recadero_core::store::records::ResendFrom;
use recadero_redis::{Encryption, RedisStore, Rotation};

use super::backends::{encryption_key, encryption_key_of};
use super::redis_open::{expect_refused, open};
use super::store_fixture::{StoreFixture, ep, ev, failed, lane, ws};
use crate::rig::redis::Redis;

/// What is secret in an endpoint's configuration, and in its events and their responses.
const SECRETS: [&[u8]; 3] = [b"whsec_", b"receiver.test", b"X-Own"];
const PAYLOADS: [&[u8]; 2] = [b"{\"id\":", b"a response body"];

fn encryption(ids: &[&str], payloads: bool) -> Encryption {
    Encryption::new(ids.iter().map(|id| encryption_key(id)).collect(), payloads)
}

async fn open_with(server: &Redis, encryption: Encryption) -> RedisStore {
    open(server, |options| options.encryption = encryption).await.expect("the key ring is accepted")
}

/// Those of the texts that are in a snapshot of all data.
async fn found_in_snapshot(server: &Redis, texts: &[&'static [u8]]) -> Vec<&'static str> {
    server.query(&["SAVE"]).await.expect("SAVE");
    let snapshot = server.read_file("dump.rdb");
    let is_in_snapshot = |text: &&&[u8]| snapshot.windows(text.len()).any(|window| window == **text);
    assert!(is_in_snapshot(&&b"message.sent".as_slice()), "the snapshot can be searched");
    texts.iter().filter(is_in_snapshot).map(|text| std::str::from_utf8(text).expect("text")).collect()
}

/// Two endpoints, of which one has events in every place: delivered, dropped, resent and waiting. Other events are shared.
async fn fill(fixture: &StoreFixture) {
    fixture.create_endpoint("ep_a", 1).await;
    fixture.publish(&["dropped"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.commit(&Commit { next: AfterFailure::Drop, ..fixture.commit_of(&lease, failed()) }).await;
    fixture.publish(&["delivered"]).await;
    assert_eq!(fixture.deliver_all().await, ["delivered"]);
    fixture.create_endpoint("ep_b", 1).await;
    fixture.publish(&["shared"]).await;
    assert_eq!(fixture.deliver_all().await, ["shared", "shared"]);
    fixture.publish(&["waiting"]).await;
    fixture.store.resend(&ws("w"), &ep("ep_a"), ResendFrom::Kept, &[ev("delivered")]).await.expect("resend");
}

async fn expect_readable(store: RedisStore) {
    let fixture = StoreFixture::with_store(Arc::new(store), Policy::default()).await;
    let endpoint = fixture.endpoint("ep_a").await;
    assert_eq!(endpoint.config, crate::fixtures::endpoint_config(1, 1));
    assert_eq!(endpoint.last_attempt.expect("it has attempts").row.excerpt, "a response body");
    assert_eq!(fixture.dropped("ep_a").await[0].event.body, r#"{"id":"dropped"}"#);
    let attempts = fixture.store.attempts(&ws("w"), &ep("ep_a"), None, 100).await.expect("attempts");
    assert!(attempts.len() >= 3 && attempts.iter().all(|attempt| attempt.row.excerpt == "a response body"));
    for id in ["dropped", "delivered", "shared", "waiting"] {
        let event = fixture.store.payload(&ws("w"), &ep("ep_a"), &ev(id)).await.expect("payload").expect("it is kept");
        assert_eq!(event.body, format!(r#"{{"id":"{id}"}}"#));
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn rotating_encrypts_everything_with_the_first_key_and_can_be_repeated() {
    let server = Redis::start_with(&["--rdbcompression", "no"]).await;
    let plain = open_with(&server, Encryption::default()).await;
    fill(&StoreFixture::with_store(Arc::new(plain), Policy::default()).await).await;
    assert_eq!(found_in_snapshot(&server, &[SECRETS.as_slice(), &PAYLOADS].concat()).await.len(), 5);

    // Without the option for payloads, only secrets are encrypted.
    let rotate = async |ids: &[&str], payloads| {
        let rotated = open_with(&server, encryption(ids, payloads)).await.rotate_keys().await.expect("it rotates");
        (rotated.values, rotated.retired)
    };
    assert_eq!(rotate(&["a"], false).await, (2, vec![]));
    assert_eq!(found_in_snapshot(&server, &SECRETS).await, [""; 0]);
    assert_eq!(found_in_snapshot(&server, &PAYLOADS).await.len(), 2);

    let (values, retired) = rotate(&["a"], true).await;
    assert!(values > 8 && retired.is_empty(), "{values}");
    assert_eq!(found_in_snapshot(&server, &PAYLOADS).await, [""; 0]);
    assert_eq!(rotate(&["a"], true).await, (0, vec![]), "there is nothing left to do");

    assert_eq!(rotate(&["b", "a"], true).await, (values + 2, vec!["a".to_owned()]));
    expect_readable(open_with(&server, encryption(&["b"], true)).await).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_wrong_or_missing_key_is_refused_before_anything_is_written() {
    let server = Redis::start_with(&[]).await;
    open_with(&server, encryption(&["a"], false)).await;
    let wrong = encryption_key_of("a", "b");
    let cases = [
        (Encryption::default(), "encrypted with the key a, which is missing"),
        (encryption(&["b"], false), "encrypted with the key a, which is missing"),
        (Encryption::new(vec![wrong], false), "encrypted with another key than the a"),
    ];
    let writes = async || {
        let info = server.query(&["INFO", "persistence"]).await.expect("INFO");
        let info: String = redis::from_redis_value(info).expect("text");
        info.lines().find(|line| line.starts_with("rdb_changes_since_last_save")).map(str::to_owned)
    };
    let before = writes().await;
    for (encryption, problem) in cases {
        let why = expect_refused(open(&server, |options| options.encryption = encryption).await);
        assert!(why.contains(problem) && why.contains("RECADERO_ENCRYPTION_KEYS") && !why.contains('\n'), "{why}");
    }
    assert_eq!(writes().await, before);
    open_with(&server, encryption(&["b", "a"], false)).await;
}

/// A process that was not restarted since the last change of its keys.
#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_key_that_another_process_still_uses_is_not_forgotten() {
    let server = Redis::start_with(&[]).await;
    let old =
        StoreFixture::with_store(Arc::new(open_with(&server, encryption(&["a", "b"], true)).await), Policy::default());
    let old = old.await;
    old.create_endpoint("ep_a", 1).await;
    let new = open_with(&server, encryption(&["b", "a"], true)).await;
    assert_eq!(new.rotate_keys().await.expect("it rotates"), Rotation { values: 1, retired: vec!["a".to_owned()] });
    old.store.heartbeat(None).await.expect("heartbeat");
    let why = expect_refused(open(&server, |options| options.encryption = encryption(&["b"], true)).await);
    assert!(why.contains("the key a, which is missing"), "{why}");
}
