//! Requests do not take CPU time from deliveries.

use std::fs;

use serde_json::Value;

use crate::service::Service;

/// The names and nice values of a process's threads.
fn threads(pid: u32) -> Vec<(String, i32)> {
    let tasks = fs::read_dir(format!("/proc/{pid}/task")).unwrap();
    let stats = tasks.filter_map(|task| fs::read_to_string(task.unwrap().path().join("stat")).ok());
    let parse = |stat: String| {
        let (name, fields) = stat.split_once('(')?.1.rsplit_once(')')?;
        Some((name.to_owned(), fields.split_whitespace().nth(16)?.parse().ok()?))
    };
    stats.filter_map(parse).collect()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn requests_have_a_lower_priority_than_deliveries() {
    let service = Service::start(&[]).await;
    service.call("GET", "/v1/workspaces", Value::Null).await;
    let (api, others): (Vec<_>, Vec<_>) =
        threads(service.process.pid()).into_iter().partition(|(name, _)| name == "recadero-api");
    let lowest = others.iter().map(|(_, niceness)| *niceness).max().unwrap();
    assert!(!api.is_empty() && api.iter().all(|(_, niceness)| *niceness > lowest), "{api:?}, {others:?}");
}
