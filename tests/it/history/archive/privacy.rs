//! Privacy does not depend on settings that are gone: those of a deleted workspace, or the archive's URL.

use std::collections::BTreeSet;

use recadero_core::store::journal::{ERASURES_BYTES_MAX, Erased};
use serde_json::{Value, json};

use super::{Archived, files};
use crate::faults::installation::metric;
use crate::rig::recadero::Process;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::{TIMEOUT, storage, until};

/// With these, the archive keeps the events of any workspace.
const KEEPS_ALL: [(&str, &str); 2] = [("RECADERO_PRESET", "general"), ("RECADERO_ARCHIVE_EVENTS", "all")];

impl Archived {
    /// Starts a process that has only the API, and lacks the archive's URL.
    async fn api_without_archive(&self) -> Process {
        self.service.start_another(&[("RECADERO_ROLES", "api"), ("RECADERO_PARTITIONS", "4")]).await
    }

    /// The ids of the events in a workspace's log that have a payload, newest first.
    async fn readable(&self, workspace: &str) -> Value {
        let path = format!("/v1/workspaces/{workspace}/events?payloads=true");
        let page = self.service.call("GET", &path, Value::Null).await;
        let events = page["data"].as_array().unwrap().iter();
        events.filter(|event| !event["payload"].is_null()).map(|event| event["event_id"].clone()).collect()
    }

    async fn keys(&self, pattern: &str) -> Vec<String> {
        redis::from_redis_value(self.service.redis.cli(&["KEYS", pattern]).await).unwrap()
    }
}

async fn delete(api: &Process, path: &str) -> u16 {
    api.api("DELETE", &format!("/v1/workspaces/{path}"), None).await.0
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn events_that_waited_in_rabbitmq_do_not_reach_the_next_owner_of_a_deleted_workspace() {
    let mut it = Archived::start(&KEEPS_ALL).await;
    it.service.call("PUT", "/v1/workspaces/w", json!({"plan": "advanced", "keep_payloads": false})).await;
    let api = it.service.start_another(&it.variables(&[("RECADERO_ROLES", "api")])).await;
    it.service.process.term(TIMEOUT).await;
    it.publish("w", 0..5).await;
    assert_eq!(delete(&api, "w").await, 200);
    it.service.process.restart().await;
    it.until_metric("events_unmatched_total", 5.0).await;

    it.service.set_advanced_plan("w").await;
    it.publish("w", 5..6).await;
    it.until_metric("events_unmatched_total", 6.0).await;
    assert_eq!(it.readable("w").await, json!(["e5"]));
    it.until_metric("events_workspace_deleted_total", 5.0).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn any_process_can_delete_a_workspace_that_was_never_set_up_and_it_stays_deleted() {
    let it = Archived::start(&KEEPS_ALL).await;
    let blind = it.api_without_archive().await;
    for (workspace, api, unmatched) in [("a", &it.service.process, 0.0), ("b", &blind, 2.0)] {
        it.publish(workspace, 0..1).await;
        it.until_metric("events_unmatched_total", unmatched + 1.0).await;
        assert_eq!(it.readable(workspace).await, json!(["e0"]));
        assert_eq!(delete(api, workspace).await, 200);
        it.publish(workspace, 1..2).await;
        it.until_metric("events_unmatched_total", unmatched + 2.0).await;
        assert_eq!(it.readable(workspace).await, json!([]));
        assert_eq!(delete(&it.service.process, workspace).await, 404);
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn what_is_erased_while_no_process_has_the_archive_stays_erased() {
    let mut it = Archived::start(&KEEPS_ALL).await;
    let receiver = Receiver::start(|request| Response::ok().body(request.body.clone())).await;
    for workspace in ["deleted", "restricted", "never-set-up"] {
        it.publish(workspace, 1..2).await;
    }
    it.until_metric("events_unmatched_total", 3.0).await;
    it.service.set_advanced_plan("deleted").await;
    let endpoint = it.with_events("w", &receiver, 3).await;
    let api = it.api_without_archive().await;
    it.service.process.term(TIMEOUT).await;
    until("the API takes the archive to be off", TIMEOUT, async || {
        let (status, receipt) = api.api("DELETE", "/v1/workspaces/other/contacts/1/data", None).await;
        status == 200 && receipt["archive_deadline"].is_null()
    })
    .await;

    let mut statuses = Vec::new();
    for path in ["w/contacts/1/data", "deleted", "never-set-up", "deleted"] {
        statuses.push(delete(&api, path).await);
    }
    for keeps in [false, true] {
        let settings = json!({"plan": "advanced", "keep_payloads": keeps});
        assert_eq!(api.api("PUT", "/v1/workspaces/restricted", Some(&settings)).await.0, 200);
    }
    it.service.process.restart().await;

    let mut readable = json!({});
    for workspace in ["w", "deleted", "restricted", "never-set-up"] {
        readable[workspace] = it.readable(workspace).await;
    }
    assert_eq!(readable, json!({"w": ["e2", "e0"], "deleted": [], "restricted": [], "never-set-up": []}));
    assert_eq!(statuses, [200, 200, 200, 404]);
    assert_eq!(it.replay(&endpoint).await["resent"], 2);
    until("the files have the erasures", TIMEOUT, async || it.keys("*:erasures").await.is_empty()).await;
    it.service.process.term(TIMEOUT).await;
    assert_eq!(it.run(&["archive", "clean"], &[]).await.0, 0);
    let blocks: Vec<u8> = files(&it.root()).iter().flat_map(|file| storage::blocks(file).unwrap()).collect();
    let text = String::from_utf8_lossy(&blocks);
    assert!(!text.contains("words of contact 1") && text.contains("words of contact 2"));
}

/// A reader hashes each event once for each key.
#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_erasures_of_a_workspace_share_one_key_with_and_without_endpoints() {
    // Without a deliverer, the erasures stay in Redis.
    let it = Archived::start(&[("RECADERO_ROLES", "api,router")]).await;
    let receiver = Receiver::ok().await;
    for contact in 0..6 {
        if contact == 4 {
            it.service.connect("w", &receiver.url()).await;
        }
        assert_eq!(delete(&it.service.process, &format!("w/contacts/{contact}/data")).await, 200);
    }
    let waiting = it.service.redis.cli(&["HGET", &it.keys("*:erasures").await[0], "w"]).await;
    let mut keys = BTreeSet::new();
    for line in redis::from_redis_value::<String>(waiting).unwrap().lines() {
        if let Erased::Events { key, .. } = serde_json::from_str(line.split_once(' ').unwrap().1).unwrap() {
            keys.insert(key);
        }
    }
    assert_eq!(keys.len(), 1);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn while_the_archive_is_off_receipts_say_what_else_was_erased_and_that_an_id_may_be_wrong() {
    let mut it = Archived::start(&[("RECADERO_PARTITIONS", "1")]).await;
    it.with_events("w", &Receiver::ok().await, 1).await;
    let api = it.service.start_another(&[("RECADERO_ROLES", "api"), ("RECADERO_PARTITIONS", "1")]).await;
    it.service.process.term(TIMEOUT).await;
    let erase = async || api.api("DELETE", "/v1/workspaces/w/contacts/1/data", None).await;
    until("the API takes the archive to be off", TIMEOUT, async || erase().await.1["archive_deadline"].is_null()).await;
    assert_eq!(erase().await.1["archive_erased"], Value::Null);

    // Stands for thousands of erasures, long ago.
    let line = format!("1 {}\n", json!(Erased::Attempts(Default::default())));
    let lines = line.repeat(ERASURES_BYTES_MAX.div_ceil(line.len()));
    let redis = &it.service.redis;
    redis.cli(&["HSET", &it.keys("*:erasures").await[0], "w", &lines]).await;
    let (status, problem) = erase().await;
    assert!(status == 429 && problem.to_string().contains("whole archived history"), "{problem}");
    assert_eq!(metric(&api, "archive_errors_total", "clean").await, 1.0);

    redis.cli(&["HSET", &it.keys("*:workspace:w").await[0], "erasure_refused_ms", "2"]).await;
    assert_eq!(erase().await.1["archive_erased"], true);
    let (_, audit) = api.api("GET", "/v1/audit?workspace=w", None).await;
    assert_eq!(audit["data"][0]["fields"], json!(["archive_erased"]));

    let (_, receipt) = api.api("DELETE", "/v1/workspaces/mistyped", None).await;
    assert!(receipt["note"].as_str().unwrap().contains("check its id"), "{receipt}");
    assert_eq!(api.api("DELETE", "/v1/workspaces/w", None).await.1["note"], Value::Null);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn payloads_that_a_workspace_no_longer_keeps_stay_hidden_without_its_settings() {
    let mut it = Archived::start(&[]).await;
    it.with_events("w", &Receiver::ok().await, 3).await;
    it.service.call("PUT", "/v1/workspaces/w", json!({"plan": "advanced", "keep_payloads": false})).await;
    until("the files have the erasure", TIMEOUT, async || it.keys("*:erasures").await.is_empty()).await;
    it.service.process.term(TIMEOUT).await;
    it.service.redis.cli(&["FLUSHALL"]).await;

    let records = it.export(&["--since", "2020-01-01"]).await;
    let events = records.iter().filter(|record| record["kind"] == "event");
    assert_eq!(Vec::from_iter(events.map(|event| &event["payload"])), [&Value::Null; 3]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn each_time_in_which_the_archive_was_off_is_a_gap_and_earlier_history_stays_in_reach() {
    let mut it = Archived::start(&[]).await;
    let receiver = Receiver::ok().await;
    let endpoint = it.with_events("w", &receiver, 3).await;
    let attempts = async |it: &Archived| it.service.call_endpoint(&endpoint, "GET", "/attempts", Value::Null).await;
    let since = attempts(&it).await["reach"]["archive"]["since"].clone();
    let _other = it.service.start_another(&[("RECADERO_PARTITIONS", "4")]).await;
    for (pauses, first) in [(1, 3), (2, 6)] {
        it.service.process.term(TIMEOUT).await;
        let field = async || it.service.redis.cli(&["HGET", "recadero:meta", "archive_since_ms"]).await;
        until("the archive is off", TIMEOUT, async || field().await == redis::Value::Nil).await;
        it.publish("w", first..first + 3).await;
        receiver.wait_for(first + 3, TIMEOUT).await;
        it.service.process.restart().await;
        let has_resumed = async || attempts(&it).await["reach"]["archive"]["since"] == since;
        until("the archive has its beginning back", TIMEOUT, has_resumed).await;
        it.until_archived(&endpoint).await;

        let replay = json!({"archive": true, "dry_run": true, "filter": {"since": since}});
        let counted = it.service.call_endpoint(&endpoint, "POST", "/replay", replay).await;
        assert_eq!(counted["gaps"].as_array().map(Vec::len), Some(pauses), "{counted}");
        let records = it.export(&["--workspace", "w", "--since", "2020-01-01"]).await;
        assert_eq!(records.iter().filter(|record| record["kind"] == "gap").count(), pauses);
    }
}
