//! Finds permissions that the Redis user lacks and without which the store works, but worse. `recadero serve` logs one
//! warning with the consequences and the ACL rule that adds the permissions.
//!
//! Each command is tried. Rejected: `ACL DRYRUN`, because users without these permissions rarely have that one.

use recadero_core::store::{Result, StoreError};
use redis::{Cmd, ServerErrorKind};

use super::client::Connection;
use super::connector::Connector;
use super::server_checks::memory_info;
use crate::connection::reply::string;

struct MissingPermission {
    name: &'static str,
    consequence: &'static str,
    acl_rule: String,
}

/// The missing permissions as text, each separated by a comma or semicolon.
pub struct MissingPermissions {
    pub names: String,
    pub consequences: String,
    /// The command that adds them.
    pub fix: String,
}

/// Logs a warning if permissions are missing.
pub async fn warn_if_missing(
    connector: &Connector,
    connection: &mut Connection,
    channel: &str,
    channels: &str,
) -> Result<()> {
    if let Some(missing) = find_missing(connector, connection, channel, channels).await? {
        let MissingPermissions { names, consequences, fix } = missing;
        let server = connection.address();
        tracing::warn!(missing = names, consequences, fix, server, "the Redis user lacks permissions");
    }
    Ok(())
}

/// Tries the commands. `channel` must have no subscribers, and `channels` is the pattern that matches all channels.
pub async fn find_missing(
    connector: &Connector,
    connection: &mut Connection,
    channel: &str,
    channels: &str,
) -> Result<Option<MissingPermissions>> {
    let mut missing = Vec::new();
    let mut publish = redis::cmd("PUBLISH");
    publish.arg(channel).arg("");
    if is_forbidden(connection, publish).await || is_subscribing_forbidden(connector, channel).await {
        missing.push(MissingPermission {
            name: "pub/sub",
            consequence: "each delivery waits for a poll, up to 500 ms",
            acl_rule: format!("&{channels} +publish +subscribe"),
        });
    }
    if memory_info(connection).await?.is_none() {
        missing.push(MissingPermission {
            name: "INFO",
            consequence: "there is no warning before Redis is full",
            acl_rule: "+info".to_owned(),
        });
    }
    let mut config = redis::cmd("CONFIG");
    config.arg("GET").arg("appendonly");
    if is_forbidden(connection, config).await {
        missing.push(MissingPermission {
            name: "CONFIG GET",
            consequence: "the persistence settings cannot be checked",
            acl_rule: "+config|get".to_owned(),
        });
    }
    if missing.is_empty() {
        return Ok(None);
    }
    let join =
        |part: fn(&MissingPermission) -> &str, separator| missing.iter().map(part).collect::<Vec<_>>().join(separator);
    let user = match current_user(connection).await {
        Some(user) => user,
        None => connector.username().unwrap_or("default").to_owned(),
    };
    Ok(Some(MissingPermissions {
        names: join(|permission| permission.name, ", "),
        consequences: join(|permission| permission.consequence, "; "),
        fix: format!("ACL SETUSER {user} {}", join(|permission| &permission.acl_rule, " ")),
    }))
}

/// Whether the user lacks the permission for a command. Other errors are left to the operations that need the command.
async fn is_forbidden(connection: &mut Connection, command: Cmd) -> bool {
    connection.send(&command).await.is_err_and(|error| error.kind() == ServerErrorKind::NoPerm.into())
}

async fn is_subscribing_forbidden(connector: &Connector, channel: &str) -> bool {
    connector.subscribe(channel).await.is_err_and(|error| is_about_permissions(&error))
}

/// Whether the user lacks the permission for a command, a key or a channel.
pub fn is_about_permissions(error: &StoreError) -> bool {
    matches!(error, StoreError::Unavailable(text) if text.to_lowercase().contains("no permissions"))
}

/// The name of the user, if the user may ask for it.
async fn current_user(connection: &mut Connection) -> Option<String> {
    let mut command = redis::cmd("ACL");
    command.arg("WHOAMI");
    string(connection.send(&command).await.ok()?).ok()
}
