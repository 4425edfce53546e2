//! Requests a rewrite of the server's append-only file (AOF) after the server was restarted.
//!
//! A power failure or `SIGKILL` can cut off the AOF in the middle of a script. At the next start, Redis skips the
//! incomplete script but leaves it in the file, and appends new writes after it. At the start after that, it applies
//! the incomplete script. A rewritten AOF no longer contains it. On a Cluster, the operator has to repair the AOF; see
//! `docs/operations/servers.md`.
//!
//! A restart is recognised by the server's `run_id`, which is stored in the database. The script that compares it also
//! ends the incomplete script in the AOF, because its own writes are enclosed in `MULTI` and `EXEC`. This is necessary
//! because a rewrite starts another file, and Redis only accepts an incomplete script in the last file.

use recadero_core::store::Result;

use super::client::Connection;
use super::error::store_error;
use super::script_call::ScriptCall;
use super::scripts::NoteRestart;
use super::server_checks::{ServerInfo, ask_all_primaries};
use crate::scripts::arguments::Key;

/// Requests a rewrite if the server was restarted since the last call. `run_id_key` is where its `run_id` is stored.
pub async fn rewrite_aof_after_restart(connection: &mut Connection, run_id_key: String) -> Result<()> {
    if !connection.is_one_server() {
        return Ok(());
    }
    let Some(replies) = ask_all_primaries(connection, redis::cmd("INFO")).await? else { return Ok(()) };
    let Some(info) = replies.into_iter().next().map(ServerInfo::parse).transpose()? else { return Ok(()) };
    let Some(run_id) = info.field("run_id").map(str::to_owned) else { return Ok(()) };
    let call = ScriptCall::new(&NoteRestart { key: Key(run_id_key.clone()), run_id: run_id.clone() });
    let was_restarted = call.run(connection).await?;
    if !was_restarted {
        return Ok(());
    }
    let has_aof = info.number("aof_enabled") == 1;
    if has_aof && ask_all_primaries(connection, redis::cmd("BGREWRITEAOF")).await?.is_some() {
        tracing::info!(
            server = connection.address(),
            "Redis was restarted; requested a rewrite of its append-only file"
        );
    }
    // Stored last: if a command before this one fails, the next call tries again.
    let mut store_run_id = redis::cmd("SET");
    store_run_id.arg(run_id_key).arg(run_id);
    connection.send(&store_run_id).await.map_err(store_error).map(drop)
}
