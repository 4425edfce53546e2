//! An archive belongs to one store.

use serde_json::Value;

use super::{Archived, files};
use crate::faults::installation::metric;
use crate::rig::recadero::ADMIN_TOKEN;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::{TIMEOUT, until};

/// Another installation with the URL of this one's archive.
async fn beside(production: &Archived) -> Archived {
    let url = format!("file://{}", production.root().display());
    Archived::start(&[("RECADERO_ARCHIVE_URL", &url)]).await
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn another_installation_touches_nothing_and_says_why_until_it_takes_the_archive_over() {
    let (production, receiver) = (Archived::start(&[]).await, Receiver::ok().await);
    let own = production.with_events("w", &receiver, 5).await;
    let before = files(&production.root());
    let mut staging = beside(&production).await;
    let endpoint = staging.service.connect("w", &receiver.url()).await;
    // It may have the wrong Redis, and would then discard the events of all other workspaces.
    let is_held = async |it: &Archived| metric(&it.service.process, "intake_stopped", "foreign_archive").await == 1.0;
    until("the intake waits", TIMEOUT, async || is_held(&staging).await).await;
    staging.service.process.term(TIMEOUT).await;
    staging.service.process.restart().await;
    staging.publish("w", 5..10).await;
    until("the intake waits after a restart", TIMEOUT, async || is_held(&staging).await).await;
    staging.until_metric("archive_refused", 1.0).await;
    assert!(staging.service.process.log().contains("belongs to another installation"));
    assert!(super::commands::doctor(&staging, &[]).await.contains("belongs to another installation"));
    for command in ["clean", "export"] {
        let (status, output) = staging.run(&["archive", command], &[]).await;
        assert!(status == 1 && output.contains("adopt --archive"), "{output}");
    }
    assert_eq!(files(&production.root()), before);
    assert_eq!(receiver.count(), 5);

    assert_eq!(staging.run(&["adopt", "--archive"], &[]).await.0, 0);
    receiver.wait_for(10, TIMEOUT).await;
    staging.service.until_idle(&endpoint).await;
    assert!(!is_held(&staging).await);
    staging.until_archived(&endpoint).await;
    production.deliver(&own, &receiver, 10..11).await;
    production.until_metric("archive_refused", 1.0).await;
    assert_eq!(production.service.call_endpoint(&own, "GET", "/attempts", Value::Null).await["incomplete"], true);
    assert_eq!(staging.export(&[]).await.iter().filter(|line| line["kind"] == "event").count(), 10);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_time_in_which_data_had_left_its_archive_is_a_gap_when_it_takes_the_archive_back() {
    let mut it = Archived::start(&[]).await;
    it.with_events("w", &Receiver::ok().await, 3).await;
    it.service.process.term(TIMEOUT).await;
    let records = it.export(&["--workspace", "w"]).await;
    let received_at = records.iter().find_map(|record| record["received_at"].as_str()).unwrap().to_owned();
    assert_eq!(it.run(&["adopt"], &[]).await.0, 0);
    assert_eq!(it.run(&["adopt", "--archive"], &[]).await.0, 0);
    it.service.process.restart().await;

    let begins_at_last_record = async || {
        let records = it.export(&["--workspace", "w"]).await;
        records.iter().any(|record| record["kind"] == "gap" && record["since"].as_str().unwrap() <= &*received_at)
    };
    until("a gap covers all since the last record", TIMEOUT, begins_at_last_record).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_drill_of_a_restore_leaves_the_archive_alone() {
    let (production, receiver) = (Archived::start(&[]).await, Receiver::ok().await);
    production.with_events("w", &receiver, 5).await;
    let mut drill = beside(&production).await;
    drill.service.process.term(TIMEOUT).await;
    let copy = &drill.service.redis;
    copy.cli(&["REPLICAOF", "127.0.0.1", &production.service.redis.port().to_string()]).await;
    until("the data is copied", TIMEOUT, async || copy.info("replication").await.contains("master_link_status:up"))
        .await;
    copy.cli(&["REPLICAOF", "NO", "ONE"]).await;

    assert_eq!(drill.run(&["adopt"], &[]).await.0, 0);
    drill.service.process.restart().await;
    drill.service.call("DELETE", "/v1/workspaces/w", Value::Null).await;
    drill.until_metric("archive_refused", 1.0).await;
    drill.service.process.term(TIMEOUT).await;
    assert_eq!(production.export(&[]).await.len(), 10);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_missing_archive_is_not_an_empty_one() {
    let key = ("RECADERO_ENCRYPTION_KEYS", super::commands::OLD_KEY);
    let (it, receiver) = (Archived::start(&[key]).await, Receiver::ok().await);
    let endpoint = it.with_events("w", &receiver, 5).await;
    let elsewhere = it.folder.path().join("elsewhere");
    std::fs::rename(it.root(), &elsewhere).unwrap();
    for command in [["archive", "clean"], ["archive", "export"], ["keys", "rotate"], ["adopt", "--archive"]] {
        let (status, output) = it.run(&command, &[]).await;
        assert!(status == 1 && output.contains("archive is missing"), "{output}");
    }
    it.deliver(&endpoint, &receiver, 5..10).await;
    it.until_metric("archive_refused", 1.0).await;
    assert!(!it.root().exists());

    std::fs::rename(&elsewhere, it.root()).unwrap();
    it.until_archived(&endpoint).await;
    assert_eq!(it.export(&[]).await.len(), 20);
    it.until_metric("archive_refused", 0.0).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn endpoints_have_their_history_after_redis_was_lost_and_an_erasure_covers_it() {
    let mut it = Archived::start(&[]).await;
    let receiver = Receiver::start(|request| Response::ok().body(request.body.clone())).await;
    let endpoint = it.with_events("w", &receiver, 6).await;
    let api = [("RECADERO_API_URL", &*it.service.process.http()), ("RECADERO_API_TOKEN", ADMIN_TOKEN)];
    let export = it.folder.path().join("export.yaml");
    std::fs::write(&export, it.run(&["endpoints", "export", "--with-secrets"], &api).await.1).unwrap();
    it.service.redis.restart().await;
    it.until_metric("store_data_lost", 1.0).await;
    let mistyped = format!("file://{}/mistyped", it.folder.path().display());
    let (status, output) =
        it.run(&["adopt", "--archive", "--allow-empty"], &[("RECADERO_ARCHIVE_URL", &mistyped)]).await;
    assert!(status == 1 && output.contains("archive is missing"), "{output}");
    for command in [&["endpoints", "apply", "-f", export.to_str().unwrap()][..], &["adopt", "--archive"]] {
        let (status, output) = it.run(command, &api).await;
        assert_eq!(status, 0, "{output}");
    }
    it.until_metric("store_data_lost", 0.0).await;

    assert_eq!(it.replay(&endpoint).await["resent"], 6);
    it.until_archived(&endpoint).await;
    let resent = Vec::from_iter(it.service.attempts(&endpoint).await.iter().map(|row| row["resend"] == true));
    assert_eq!(resent, [[false; 6], [true; 6]].concat());
    it.service.call("DELETE", "/v1/workspaces/w/contacts/1/data", Value::Null).await;
    let log = Value::from(it.service.attempts(&endpoint).await).to_string();
    assert!(!log.contains("words of contact 1") && log.contains("words of contact 2"), "{log}");
}
