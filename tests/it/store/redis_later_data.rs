//! Data that a later release has written: longer records, further fields, and names that this release does not know.

use recadero_core::store::short_forms::ShortForms;
use std::sync::Arc;

use recadero_core::attempts::attempt::Outcome;
use recadero_core::reporting::audit::{Actor, ActorKind, AuditAction, AuditEntry};
use recadero_core::reporting::notice::{Channel, DisableReason};
use recadero_core::settings::policy::Policy;
use recadero_core::store::lease::Commit;
use recadero_core::store::records::{PutResult, ResendFrom};
use recadero_core::store::seek::Seek;
use recadero_redis::Encryption;

use super::backends::{encryption_key, open_redis};
use super::redis_data::key;
use super::redis_open::open;
use super::store_fixture::{MINUTE, StoreFixture, ep, ev, lane, ws};
use crate::rig::redis::Redis;

/// Runs Lua with `key` and `call`, and returns its text.
async fn lua(server: &Redis, name: &str, script: &str) -> String {
    let script = format!("local key, call = KEYS[1], redis.call\n{script}");
    let reply: Option<Vec<u8>> =
        redis::from_redis_value(server.cli(&["EVAL", &script, "1", &key(name)]).await).unwrap();
    String::from_utf8_lossy(&reply.unwrap_or_default()).into_owned()
}

async fn field(server: &Redis, name: &str, field: &str) -> String {
    lua(server, name, &format!("return call('HGET', key, '{field}')")).await
}

/// Replaces a field of a hash by an expression in `value`.
async fn change_field(server: &Redis, name: &str, field: &str, expression: &str) {
    lua(
        server,
        name,
        &format!("local value = call('HGET', key, '{field}') call('HSET', key, '{field}', {expression})"),
    )
    .await;
}

/// The same for an element of a list.
async fn change_element(server: &Redis, name: &str, index: i32, expression: &str) {
    lua(server, name, &format!("local value = call('LINDEX', key, {index}) call('LSET', key, {index}, {expression})"))
        .await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn fields_at_the_end_of_binary_records_are_kept() {
    const RECORDS: [&str; 4] = ["record", "1.0", "health", "dropped"];
    let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
    fixture.fail_times("ep_a", 1).await;
    for record in RECORDS {
        change_field(fixture.server(), "endpoint:w/ep_a", record, "value .. 'later'").await;
    }
    fixture.fail_times("ep_a", 1).await;
    fixture.disable("ep_a").await;
    fixture.enable("ep_a").await;
    fixture.publish(&["a", "b", "c"]).await;
    assert_eq!(fixture.deliver_all().await, ["a", "b", "c"]);
    assert_eq!((fixture.endpoint("ep_a").await.enable_epoch, fixture.dropped("ep_a").await.len()), (2, 2));
    for record in RECORDS {
        assert!(field(fixture.server(), "endpoint:w/ep_a", record).await.ends_with("later"), "{record}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn fields_that_a_binary_record_lacks_are_zeros() {
    let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
    fixture.publish(&["a", "b"]).await;
    for (record, bytes) in [("record", 5), ("1.0", 80), ("health", 13)] {
        change_field(fixture.server(), "endpoint:w/ep_a", record, &format!("string.sub(value, 1, #value - {bytes})"))
            .await;
    }
    assert_eq!(fixture.endpoint("ep_a").await.backlog_events, 2);
    assert_eq!(fixture.deliver_all().await, ["a", "b"]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_event_with_further_words_in_its_metadata_is_delivered_and_keeps_them() {
    let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
    fixture.publish(&["own"]).await;
    fixture.create_endpoint("ep_b", 1).await;
    fixture.publish(&["shared"]).await;
    for index in [0, 2] {
        change_element(fixture.server(), "queue:w/ep_a.1.0", index, "value .. ' later=1 more'").await;
    }
    for id in ["own", "shared"] {
        let lease = fixture.lease(&lane("ep_a")).await;
        assert_eq!(lease.event.body, format!(r#"{{"id":"{id}"}}"#));
        fixture.commit(&Commit { wants_next: false, ..fixture.commit_of(&lease, Outcome::Delivered) }).await;
    }
    fixture.store.resend(&ws("w"), &ep("ep_a"), ResendFrom::Kept, &[ev("shared")]).await.unwrap();
    let copy = lua(fixture.server(), "queue:w/ep_a.1.0", "return call('LINDEX', key, -2)").await;
    assert!(copy.starts_with("3 ") && copy.contains(" 1 o2 later=1 more r"), "{copy}");
    assert_eq!(fixture.lease(&lane("ep_a")).await.event.body, r#"{"id":"shared"}"#);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn unknown_json_fields_outlast_a_change_and_the_rotation_of_keys() {
    const WITH_FIELD: &str = r#"'{"later":[1.10],' .. string.sub(value, 2)"#;
    const STORED: [(&str, &str); 3] = [("configs:w", "ep_a"), ("workspace:w", "record"), ("workspace:w", "routing")];
    let server = Redis::start_with(&[]).await;
    let fixture = StoreFixture::with_store(Arc::new(open(&server, |_| ()).await.unwrap()), Policy::default()).await;
    fixture.create_endpoint("ep_a", 1).await;
    for (name, record) in STORED {
        change_field(&server, name, record, WITH_FIELD).await;
    }
    let encryption = Encryption::new(vec![encryption_key("new"), encryption_key("a")], false);
    let store = open(&server, |options| options.encryption = encryption).await.unwrap();
    assert_eq!(store.rotate_keys().await.unwrap().values, 1);
    let fixture = StoreFixture::with_store(Arc::new(store), Policy::default()).await;
    assert_eq!(fixture.change_lanes("ep_a", 2).await, PutResult::Done);
    fixture.set_plan("w", "enterprise").await;
    assert_eq!(fixture.endpoint("ep_a").await.config.lanes, 2);
    for (name, record) in STORED {
        assert!(field(&server, name, record).await.contains(r#""later":[1.10]"#), "{name} {record}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_unknown_failure_reason_costs_its_row_and_the_page_is_still_full() {
    let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
    fixture.fail_times("ep_a", 5).await;
    for index in [2, 4] {
        change_element(fixture.server(), "log:w/ep_a", index, "(string.gsub(value, 'failed:status', 'failed:later'))")
            .await;
    }
    change_element(fixture.server(), "log:w/ep_a", 3, r"(string.gsub(value, '\n', ' later=1\n', 1))").await;
    let rows = fixture.store.attempts(&ws("w"), &ep("ep_a"), None, 2).await.unwrap();
    assert_eq!(
        rows.iter().map(|row| (row.number, row.row.event_id.as_str().contains(' '))).collect::<Vec<_>>(),
        [(4, false), (2, false)]
    );
    assert_eq!(fixture.endpoint("ep_a").await.last_attempt, None);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_unknown_drop_reason_costs_its_row_in_every_list() {
    let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
    fixture.fail_times("ep_a", 3).await;
    let (first, later) = (fixture.dropped_ids("ep_a").await.remove(0), "(string.gsub(value, 'retries', 'later'))");
    change_field(fixture.server(), "dropped:w/ep_a", &first, later).await;
    change_element(fixture.server(), "drops:w/ep_a", 0, later).await;
    let (workspace, endpoint) = (ws("w"), ep("ep_a"));
    let dropped = fixture.store.dropped(&workspace, &endpoint, Seek::First, 2).await.unwrap();
    let resendable = fixture.store.resendable(&workspace, &endpoint, 0, 2).await.unwrap();
    let history = fixture.store.history(&workspace, &endpoint, 0, 10).await.unwrap();
    assert_eq!(dropped.iter().map(|event| event.seq).collect::<Vec<_>>(), [2, 3]);
    assert_eq!(resendable.iter().map(|event| event.seq).collect::<Vec<_>>(), [2, 3]);
    assert_eq!(history.events.iter().map(|event| event.seq).collect::<Vec<_>>(), [2, 3]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_endpoint_with_an_unknown_disabling_reason_is_listed_as_disabled() {
    let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
    fixture.disable("ep_a").await;
    change_field(fixture.server(), "endpoint:w/ep_a", "disabled_reason", "'later'").await;
    let endpoints = fixture.store.endpoints(&ws("w")).await.unwrap();
    assert_eq!(endpoints[0].disabled.map(|disabled| disabled.reason), Some(DisableReason::Manual));
    assert_eq!(field(fixture.server(), "endpoint:w/ep_a", "disabled_reason").await, "later");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_unknown_audit_action_costs_its_row() {
    let fixture = StoreFixture::open(&open_redis).await;
    for id in ["a", "b", "c"] {
        let actor = Actor { kind: ActorKind::Workspace, token: None, console: false };
        let (action, id) = (AuditAction::EndpointChanged, id.to_owned());
        let entry = AuditEntry { id, actor, action, endpoint: None, event: None, fields: Vec::new(), token: None };
        fixture.store.record_audit(Some(&ws("w")), &entry).await.unwrap();
    }
    let rename = r#"local last = call('ZPOPMAX', key) call('ZADD', key, last[2], (string.gsub(last[1], '"action":"', '%0later_')))"#;
    lua(fixture.server(), "audit:w", rename).await;
    let rows = fixture.store.audit_log(Some(&ws("w")), Seek::First, 2).await.unwrap();
    assert_eq!(rows.iter().map(|row| row.entry.id.as_str()).collect::<Vec<_>>(), ["b", "a"]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_unknown_channel_does_not_stop_the_other_notices() {
    let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
    fixture.disable("ep_a").await;
    let add = "call('ZADD', key, 0, (string.gsub(call('ZRANGE', key, 0, 0)[1], '%S+$', 'later')))";
    lua(fixture.server(), "outbox", add).await;
    let sent = fixture.settle_notices().await;
    assert_eq!(sent.iter().map(|notice| notice.channel).collect::<Vec<_>>(), [Channel::Amqp, Channel::Mail]);
    fixture.advance(10 * MINUTE);
    assert_eq!(fixture.notices().await, []);
    assert_eq!(fixture.server().cli(&["EXISTS", &key("outbox"), &key("notices")]).await, redis::Value::Int(0));
}
