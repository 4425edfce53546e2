//! Finds the primary through Sentinels.
//!
//! Rejected: the client library's `SentinelClient`. Its errors do not say which server failed, and its connections
//! cannot have a name.

use futures_util::{FutureExt, StreamExt, stream};
use redis::{RedisConnectionInfo, RedisResult, Value};

use super::access::Access;
use super::address::{PROTOCOL, Sentinels};
use super::client::Connection;
use super::error::is_command_unavailable;
use super::server::Server;
use crate::store::redis::reply::{array_of, string};
use crate::store::{Result, StoreError};

/// Maximum number of Sentinels that are asked at the same time.
const CONCURRENT_SENTINELS_MAX: usize = 3;

/// Connects to the primary. Asks several Sentinels, and uses the first one whose primary can be reached.
pub async fn connect_to_primary(sentinels: &Sentinels, access: &Access) -> Result<(Server, Connection)> {
    // Without the boxes and the list, the compiler cannot prove that the future is `Send`.
    let requests: Vec<_> =
        sentinels.hosts.iter().map(|sentinel| connect_through(sentinel, sentinels, access).boxed()).collect();
    let mut results = stream::iter(requests).buffer_unordered(CONCURRENT_SENTINELS_MAX);
    let mut last_error = None;
    while let Some(result) = results.next().await {
        match result {
            Ok(primary) => return Ok(primary),
            Err(error) => last_error = Some(error),
        }
    }
    Err(last_error.unwrap_or_else(|| StoreError::Unavailable("the URL contains no Sentinel".to_owned())))
}

/// Connects to the primary that one Sentinel reports.
async fn connect_through(
    (host, port): &(String, u16),
    sentinels: &Sentinels,
    access: &Access,
) -> Result<(Server, Connection)> {
    let is_encrypted = access.sentinel_tls.unwrap_or(sentinels.is_encrypted);
    let sentinel = Server::at(host.clone(), *port, is_encrypted, sentinel_settings(access))?;
    let (host, port) = ask_for_primary(&sentinel, &sentinels.service, access).await.map_err(|error| match error {
        StoreError::Unavailable(text) => StoreError::Unavailable(format!("Sentinel {text}")),
        other => other,
    })?;
    let primary = Server::at(host, port, sentinels.is_encrypted, sentinels.primary.clone())?;
    let mut connection = primary.connect(access).await?;
    // During a failover, a Sentinel can still report the old primary.
    if is_replica(&mut connection).await.map_err(|error| primary.error(&error))? {
        let (primary, sentinel) = (primary.address(), sentinel.address());
        let text = format!("{primary}: this is a replica, but Sentinel {sentinel} reports it as the primary");
        return Err(StoreError::Unavailable(text));
    }
    Ok((primary, connection))
}

fn sentinel_settings(access: &Access) -> RedisConnectionInfo {
    let mut settings = RedisConnectionInfo::default().set_protocol(PROTOCOL);
    if let Some(username) = &access.sentinel_username {
        settings = settings.set_username(username);
    }
    if let Some(password) = &access.sentinel_password {
        settings = settings.set_password(password);
    }
    settings
}

/// Returns the host and port of the primary.
async fn ask_for_primary(sentinel: &Server, service: &str, access: &Access) -> Result<(String, u16)> {
    let mut connection = sentinel.connect(access).await?;
    let mut command = redis::cmd("SENTINEL");
    command.arg("GET-MASTER-ADDR-BY-NAME").arg(service);
    let reply = connection.send(&command).await.map_err(|error| sentinel.error(&error))?;
    let unavailable = |problem: String| StoreError::Unavailable(format!("{}: {problem}", sentinel.address()));
    if reply == Value::Nil {
        return Err(unavailable(format!("unknown service {service:?}")));
    }
    let [host, port] = array_of(reply)?;
    let (host, port) = (string(host)?, string(port)?);
    let port = port.parse::<u16>().map_err(|_| unavailable(format!("invalid port of the primary: {port:?}")))?;
    Ok((host, port))
}

/// Whether the server is a replica. `false` if the user may not ask.
async fn is_replica(connection: &mut Connection) -> RedisResult<bool> {
    match connection.send(&redis::cmd("ROLE")).await {
        Ok(Value::Array(reply)) => {
            let role = reply.into_iter().next().and_then(|role| string(role).ok());
            return Ok(role.is_some_and(|role| role != "master"));
        }
        Ok(_) => {}
        Err(error) if is_command_unavailable(&error) => {}
        Err(error) => return Err(error),
    }
    let mut info = redis::cmd("INFO");
    info.arg("replication");
    match connection.send(&info).await {
        Ok(reply) => Ok(string(reply).is_ok_and(|info| info.contains("role:slave"))),
        Err(error) if is_command_unavailable(&error) => Ok(false),
        Err(error) => Err(error),
    }
}
