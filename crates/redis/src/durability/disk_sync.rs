//! Finds out when writes are on disk with `appendfsync everysec`, without holding up the connection.
//!
//! After each round of commands, the server writes its append-only file, unless a sync is in progress. It then starts a sync
//! if the last one began a second ago. `INFO` shows whether one is in progress. So three looks prove that a write is on disk:
//!
//! 1. No sync is in progress. The write is in the file after this round.
//! 2. A second later, the server answers. After this round, a sync has begun that includes the write.
//! 3. No sync is in progress, so that one has ended.
//!
//! The looks use the connection of the writes, which fails if the server restarts.
//!
//! Rejected:
//!
//! - `WAITAOF`. Redis 7.0 lacks it, it blocks the connection, and Valkey 9.1 replies to it before the sync.
//! - `appendfsync always`. Every delivery would wait for the disk.

use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, Shared};
use recadero_core::store::{Result, StoreError};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use crate::connection::Connection;
use crate::connection::server_checks::server_info;

/// The writes of this time share their looks.
const SHARED_FOR: Duration = Duration::from_millis(50);
/// The time from one sync to the next, and a little for the rounding of the server's clock.
const SYNC_INTERVAL: Duration = Duration::from_millis(1_005);
/// The pause between two looks at a sync that is in progress.
const LOOK_EVERY: Duration = Duration::from_millis(20);
/// After this time, the disk counts as stalled.
const SYNC_WAIT_MAX: Duration = Duration::from_secs(15);

/// Resolves when a group of writes is on disk.
type GroupSync = Shared<BoxFuture<'static, Result<()>>>;

/// The syncs that the writes of one connection wait for.
#[derive(Default)]
pub(crate) struct DiskSyncs {
    /// The newest group, and the time of its first look. Writes that were answered before then belong to it.
    newest: Option<(GroupSync, Instant)>,
}

impl DiskSyncs {
    /// The sync of all writes that were answered so far.
    pub fn next(&mut self, connection: &Connection) -> GroupSync {
        let now = Instant::now();
        if let Some((sync, first_look_at)) = &self.newest
            && now < *first_look_at
        {
            return sync.clone();
        }
        let first_look_at = now + SHARED_FOR;
        let sync = await_sync(connection.clone(), first_look_at).boxed().shared();
        self.newest = Some((sync.clone(), first_look_at));
        sync
    }
}

async fn await_sync(mut connection: Connection, first_look_at: Instant) -> Result<()> {
    sleep_until(first_look_at).await;
    let looks = async {
        until_no_sync(&mut connection).await?;
        sleep(SYNC_INTERVAL).await;
        is_syncing(&mut connection).await?;
        until_no_sync(&mut connection).await
    };
    let synced = match timeout(SYNC_WAIT_MAX, looks).await {
        Ok(synced) => synced,
        Err(_) => Err(StoreError::NotDurable(format!(
            "the append-only file was not synced within {} s; check the disk",
            SYNC_WAIT_MAX.as_secs()
        ))),
    };
    synced.map_err(|error| error.with_address(connection.address()))
}

async fn until_no_sync(connection: &mut Connection) -> Result<()> {
    while is_syncing(connection).await? {
        sleep(LOOK_EVERY).await;
    }
    Ok(())
}

/// Whether a sync is in progress on any primary. If the server does not show that, only the time counts.
async fn is_syncing(connection: &mut Connection) -> Result<bool> {
    if connection.is_outdated() {
        return Err(StoreError::NotDurable("another server has become the primary".to_owned()));
    }
    let mut is_syncing = false;
    for info in server_info(connection).await?.unwrap_or_default() {
        if info.field("aof_enabled") == Some("0") {
            return Err(StoreError::NotDurable("the append-only file was turned off".to_owned()));
        }
        if info.field("aof_last_write_status") == Some("err") {
            return Err(StoreError::NotDurable("the append-only file cannot be written; check the disk".to_owned()));
        }
        is_syncing |= info.number("aof_pending_bio_fsync") > 0;
    }
    Ok(is_syncing)
}
