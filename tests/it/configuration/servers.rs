//! Connections to RabbitMQ and Redis: TLS, credentials, names, permissions, and reported errors.

mod managed_redis;
mod messages;
mod redis;
mod renewal;
mod tls;

use serde_json::Value;

use crate::rig::recadero::Process;
use crate::rig::redis::Redis;
use crate::rig::until;
use crate::service::TIMEOUT;

/// The cause that `/readyz` reports for `store` or `broker`, if it is unavailable.
async fn unavailable_cause(process: &Process, what: &str) -> Option<String> {
    let (_, text) = process.probe("/readyz").await?;
    let readiness: Value = serde_json::from_str(&text).ok()?;
    let missing = readiness["missing"].as_array()?.iter().find(|missing| missing["what"] == what)?;
    missing["detail"].as_str().map(str::to_owned)
}

/// Waits until `/readyz` reports a cause for `store` or `broker` that contains all of `parts`, and returns it.
async fn until_reported(process: &Process, what: &str, parts: &[&str]) -> String {
    let mut cause = String::new();
    until(&format!("/readyz reports {parts:?} for {what}"), TIMEOUT, async || {
        cause = unavailable_cause(process, what).await.unwrap_or_default();
        parts.iter().all(|part| cause.contains(part))
    })
    .await;
    cause
}

/// Waits until the process is ready.
async fn until_ready(process: &Process) {
    until("the process is ready", TIMEOUT, async || {
        process.probe("/readyz").await.is_some_and(|(status, _)| status == 200)
    })
    .await;
}

/// The number of log lines that contain all of `parts`.
fn count_log_lines(process: &Process, parts: &[&str]) -> usize {
    process.log().lines().filter(|line| parts.iter().all(|part| line.contains(part))).count()
}

/// Waits for a log line that contains all of `parts`, and returns the number of such lines. `/readyz` can report a
/// cause a moment before the log does.
async fn until_logged(process: &Process, parts: &[&str]) -> usize {
    until(&format!("the log has a line with {parts:?}"), TIMEOUT, async || count_log_lines(process, parts) > 0).await;
    count_log_lines(process, parts)
}

/// The names of all connections to a Redis server, except the one that lists them.
async fn connection_names(redis: &Redis) -> Vec<String> {
    let list: String = ::redis::from_redis_value(redis.cli(&["CLIENT", "LIST"]).await).unwrap();
    let field = |line: &str, name: &str| {
        let value = line.split(' ').find_map(|field| field.strip_prefix(name)?.strip_prefix('='));
        value.unwrap_or_default().to_owned()
    };
    let others = list.lines().filter(|line| !field(line, "cmd").starts_with("client"));
    others.filter(|line| field(line, "flags") != "S").map(|line| field(line, "name")).collect()
}
