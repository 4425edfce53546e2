//! A damaged file costs only what it has.

use std::path::PathBuf;

use serde_json::{Value, json};

use super::{Archived, lines};
use crate::rig::receiver::Receiver;
use crate::rig::{TIMEOUT, until};
use crate::service::Endpoint;

/// Two workspaces of one partition with three events each. Then the first has erased a contact, and got a fourth event.
async fn with_an_erasure() -> (Archived, [Endpoint; 2], Receiver) {
    let (it, receiver) = (Archived::start(&[("RECADERO_PARTITIONS", "1")]).await, Receiver::ok().await);
    let endpoints = [it.with_events("w", &receiver, 3).await, it.with_events("other", &receiver, 3).await];
    it.service.call("DELETE", "/v1/workspaces/w/contacts/1/data", Value::Null).await;
    let is_stored = async || it.service.redis.cli(&["KEYS", "*:erasures"]).await == redis::Value::Array(Vec::new());
    until("the erasure is in a file", TIMEOUT, is_stored).await;
    it.deliver(&endpoints[0], &receiver, 3..4).await;
    it.until_archived(&endpoints[0]).await;
    (it, endpoints, receiver)
}

/// Cuts a byte from each file with notes that has one of these extensions. Returns them as they were.
fn damage(it: &Archived, extensions: &[&str]) -> Vec<(PathBuf, Vec<u8>)> {
    let mut originals = Vec::new();
    for path in it.root().join("v1/1-0000").read_dir().unwrap().map(|entry| entry.unwrap().path()) {
        let name = path.file_name().unwrap().to_str().unwrap();
        if name.contains("-snx") && extensions.iter().any(|extension| name.ends_with(extension)) {
            let content = std::fs::read(&path).unwrap();
            std::fs::write(&path, &content[..content.len() - 1]).unwrap();
            originals.push((path, content));
        }
    }
    originals
}

/// The events whose payloads an endpoint shows.
async fn shown(it: &Archived, endpoint: &Endpoint) -> Vec<usize> {
    let mut shown = Vec::new();
    for number in 0..4 {
        let (_, event) = it.service.process.api("GET", &format!("{}/events/e{number}", endpoint.path()), None).await;
        if event["payload"].is_object() {
            shown.push(number);
        }
    }
    shown
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_rest_answers_and_says_that_it_is_incomplete_and_the_erasures_have_a_copy() {
    let (it, [erasing, other], _receiver) = with_an_erasure().await;
    let damaged = damage(&it, &["rca"]);
    let page = it.service.call_endpoint(&other, "GET", "/attempts", Value::Null).await;
    assert_eq!((page["data"].as_array().unwrap().len(), &page["incomplete"]), (3, &json!(true)));
    assert_eq!(shown(&it, &erasing).await, [0, 2, 3]);
    it.until_metric("archive_damaged_files", damaged.len() as f64).await;
    let replay = it.replay(&other).await;
    assert!(replay["resent"] == 3 && replay["gaps"].is_array(), "{replay}");

    for (path, _) in damaged {
        std::fs::remove_file(path).unwrap();
    }
    let (status, output) = it.run(&["archive", "export", "--workspace", "w"], &[]).await;
    assert!(status == 1 && output.contains("lacks files"), "{output}");
    let events = lines(&output).filter(|line| line["kind"] == "event");
    assert_eq!(events.count(), 3, "the copy outlasts its file");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn erasures_that_cannot_be_read_hide_what_they_may_cover_and_nothing_is_deleted_for_it() {
    let (it, [erasing, other], _receiver) = with_an_erasure().await;
    let damaged = damage(&it, &["rca", "rcn"]);
    assert_eq!((shown(&it, &erasing).await, shown(&it, &other).await), (vec![3], vec![0, 1, 2]));
    let (status, output) = it.run(&["archive", "export", "--workspace", "w"], &[]).await;
    let has_gap = lines(&output).any(|line| line["kind"] == "gap");
    assert!(status == 1 && has_gap && !output.contains("words of contact 1"), "{output}");
    let (status, output) = it.run(&["archive", "clean"], &[]).await;
    assert!(status == 1 && output.contains("it is cut off"), "{output}");

    it.until_metric("archive_damaged_files", damaged.len() as f64).await;
    for (path, content) in damaged {
        assert!(path.exists());
        std::fs::write(path, content).unwrap();
    }
    it.until_metric("archive_damaged_files", 0.0).await;
    assert_eq!(shown(&it, &erasing).await, [0, 2, 3]);
}
