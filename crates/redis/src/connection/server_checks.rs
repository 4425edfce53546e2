//! Reads settings and memory usage of the primaries, and checks the settings that the store requires.
//!
//! Settings are checked when the store is opened, and again by each appender: an operator can change them, and another
//! server can become the primary. On a Cluster, every primary is checked.

use std::collections::BTreeSet;
use std::time::Duration;

use recadero_core::store::{Result, StoreError};
use redis::{Cmd, Pipeline, RedisResult, Value};

use super::client::{Connection, Primary};
use super::error::{is_command_unavailable, store_error};
use crate::connection::reply::{array, bytes, string};

/// Fails if a server deletes events when its memory is full.
pub async fn check_eviction_policy(connection: &mut Connection) -> Result<()> {
    let infos = memory_info(connection).await?.unwrap_or_default();
    let mut policies: BTreeSet<String> =
        infos.iter().filter_map(|info| info.field("maxmemory_policy")).map(str::to_owned).collect();
    if policies.is_empty() {
        policies = setting(connection, "maxmemory-policy").await?.unwrap_or_default();
    }
    match policies.iter().find(|policy| *policy != "noeviction") {
        Some(policy) => Err(StoreError::Refused(format!(
            "maxmemory-policy is {policy}, which deletes events; set it to noeviction"
        ))),
        None if policies.is_empty() => Err(StoreError::Refused(
            "cannot check whether maxmemory-policy is noeviction; allow the Redis user INFO or CONFIG GET".to_owned(),
        )),
        None => Ok(()),
    }
}

/// Whether all primaries have `WAITAOF`. It is tried if they do not list their commands.
pub async fn has_waitaof(connection: &mut Connection) -> Result<bool> {
    let mut command = redis::cmd("COMMAND");
    command.arg("INFO").arg("WAITAOF");
    let Some(replies) = ask_all_primaries(connection, command).await? else {
        let mut command = redis::cmd("WAITAOF");
        command.arg(&[0, 0, 1]);
        return Ok(ask_all_primaries(connection, command).await?.is_some());
    };
    let has_it =
        |reply: &Value| matches!(reply, Value::Array(infos) if infos.first().is_some_and(|info| *info != Value::Nil));
    Ok(!replies.is_empty() && replies.iter().all(has_it))
}

/// Whether one script may use all these keys, which are in different partitions. A proxy in front of several servers
/// refuses that, although it reports itself as a single server.
pub async fn accepts_all_keys(connection: &mut Connection, keys: &[String]) -> Result<bool> {
    if !connection.is_one_server() {
        return Ok(false);
    }
    let mut is_accepted = async |keys: &[String]| {
        let mut command = redis::cmd("EVAL");
        command.arg("#!lua flags=no-writes\nreturn 1").arg(keys.len()).arg(keys);
        match connection.send(&command).await {
            Ok(_) => Ok(true),
            Err(error) if matches!(error.code(), Some("CROSSSLOT" | "ERR" | "NOPERM")) => Ok(false),
            Err(error) => Err(store_error(error)),
        }
    };
    // If one key is refused as well, the cause is another one. The operations report it.
    Ok(is_accepted(keys).await? || !is_accepted(&keys[..keys.len().min(1)]).await?)
}

/// The different values of a setting on the primaries. `None` if one of them does not show it. Many managed servers do
/// not.
pub async fn setting(connection: &mut Connection, name: &str) -> Result<Option<BTreeSet<String>>> {
    let mut command = redis::cmd("CONFIG");
    command.arg("GET").arg(name);
    let Some(replies) = ask_all_primaries(connection, command).await? else { return Ok(None) };
    // A reply consists of the name and the value.
    let value = |reply| array(reply)?.into_iter().nth(1).map(string).transpose();
    replies.into_iter().map(value).collect()
}

/// The section `memory` of `INFO` from all primaries. `None` if one of them does not show it.
pub async fn memory_info(connection: &mut Connection) -> Result<Option<Vec<ServerInfo>>> {
    let Some(replies) = ask_all_primaries(connection, memory_command()).await? else { return Ok(None) };
    replies.into_iter().map(ServerInfo::parse).collect::<Result<_>>().map(Some)
}

/// All sections of `INFO` from all primaries. `None` if one of them does not show it.
pub async fn server_info(connection: &mut Connection) -> Result<Option<Vec<ServerInfo>>> {
    let Some(replies) = ask_all_primaries(connection, redis::cmd("INFO")).await? else { return Ok(None) };
    replies.into_iter().map(ServerInfo::parse).collect::<Result<_>>().map(Some)
}

/// The section `memory` of `INFO` from the primary that stores `key`. `None` if it does not show it.
pub async fn memory_info_at(connection: &mut Connection, key: &str) -> Result<Option<ServerInfo>> {
    parse_info(connection.send_to(key, memory_command()).await)
}

/// The same from one primary.
pub async fn memory_info_of(mut connection: Connection, primary: &Primary) -> Result<Option<ServerInfo>> {
    let mut commands = Pipeline::new();
    commands.add_command(memory_command());
    let replies = connection.send_all_to(primary, commands).await;
    parse_info(replies.and_then(|mut replies| replies.pop().unwrap_or(Ok(Value::Nil))))
}

/// For how long the primary that stores `key` has run, in whole seconds. `None` if it does not show it.
pub async fn uptime_at(connection: &mut Connection, key: &str) -> Result<Option<Duration>> {
    let mut command = redis::cmd("INFO");
    command.arg("server");
    let info = parse_info(connection.send_to(key, command).await)?;
    Ok(info.and_then(|info| info.field("uptime_in_seconds")?.parse().ok()).map(Duration::from_secs))
}

/// Whether the server that answers for `key` is a replica. `false` if it does not say. Every user may ask.
pub async fn is_replica_at(connection: &mut Connection, key: &str) -> Result<bool> {
    match connection.send_to(key, redis::cmd("HELLO")).await {
        Ok(reply) => Ok(hello_field(reply, "role").is_some_and(|role| role == "replica")),
        Err(error) if is_command_unavailable(&error) => Ok(false),
        Err(error) => Err(store_error(error)),
    }
}

/// A field of the reply to `HELLO`. With RESP2, that is a list of names and values.
pub(super) fn hello_field(reply: Value, name: &str) -> Option<String> {
    let words = array(reply).unwrap_or_default().into_iter().map(|word| string(word).unwrap_or_default());
    words.skip_while(|word| word != name).nth(1)
}

fn parse_info(reply: RedisResult<Value>) -> Result<Option<ServerInfo>> {
    match reply {
        Ok(reply) => ServerInfo::parse(reply).map(Some),
        Err(error) if is_command_unavailable(&error) => Ok(None),
        Err(error) => Err(store_error(error)),
    }
}

fn memory_command() -> Cmd {
    let mut command = redis::cmd("INFO");
    command.arg("memory");
    command
}

/// The replies of all primaries. `None` if the command is unavailable on one of them.
pub(super) async fn ask_all_primaries(connection: &mut Connection, command: Cmd) -> Result<Option<Vec<Value>>> {
    match connection.send_to_all_primaries(command).await {
        Ok(replies) => Ok(Some(replies)),
        Err(error) if is_command_unavailable(&error) => Ok(None),
        Err(error) => Err(store_error(error)),
    }
}

/// The reply to `INFO`: lines of the form `name:value`.
pub struct ServerInfo(String);

impl ServerInfo {
    pub fn parse(reply: Value) -> Result<Self> {
        Ok(Self(String::from_utf8_lossy(&bytes(reply)?).into_owned()))
    }

    /// The memory in use and its limit, in bytes. The limit is 0 if there is none.
    ///
    /// Redis and Valkey do not count the buffers for replicas and the AOF towards `maxmemory`. Evictions would only grow them.
    pub fn memory_usage(&self) -> (u64, u64) {
        (self.number("used_memory").saturating_sub(self.number("mem_not_counted_for_evict")), self.number("maxmemory"))
    }

    pub fn field(&self, name: &str) -> Option<&str> {
        self.0.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':')).map(str::trim)
    }

    /// A number, or 0 if the field is missing.
    pub fn number(&self, name: &str) -> u64 {
        self.field(name).and_then(|value| value.parse().ok()).unwrap_or(0)
    }
}
