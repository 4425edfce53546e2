//! Turns the time in which the archive was off into a gap, when the same archive is back or is taken over.
//!
//! Turning any archive on sets `archive_since_ms` to the present, because the store cannot tell yet which one it is. Once the
//! archive is recognised, it gets its earlier beginning back, and readers find the pause as they find any other gap.

use std::sync::atomic::Ordering;

use futures_util::future::join_all;
use recadero_core::ids::Partition;
use recadero_core::process::clock::millis;
use recadero_core::store::Result;
use recadero_core::store::damage::{Omissions, StorePart};

use super::scripts::{NoteLateStart, NotePause};
use crate::RedisStore;
use crate::connection::reply::{array_of, number};
use crate::scripts::arguments::Key;

/// A time in which the archive was off, in Unix milliseconds.
#[derive(Clone, Copy)]
pub(super) struct Pause {
    /// When the archive's history before the pause begins.
    pub began_ms: u64,
    /// When a process turned the archive on again, if one has.
    pub resumed_ms: Option<u64>,
}

impl RedisStore {
    /// Records the archive's last pause as a gap of every journal. `None` if there was none, or if all earlier history has expired.
    pub(super) async fn record_pause(&self) -> Result<Option<Pause>> {
        let mut command = redis::cmd("HMGET");
        command.arg(self.keys.meta());
        command.arg(&["archive_began_ms", "archive_paused_ms", "archive_since_ms", "archive_known_ms"]);
        let [began, paused, resumed, known] = array_of(self.connections.send(&command).await?)?;
        let paused_ms = number(paused)?;
        let resumed_ms = Some(number(resumed)?).filter(|at_ms| *at_ms > 0);
        let known_ms = number(known)?;
        let retention_ms = millis(self.policy.archive.unwrap_or_default().retention);
        if paused_ms == 0 || resumed_ms.is_some_and(|at_ms| paused_ms + retention_ms < at_ms) {
            return Ok(None);
        }
        self.add_gap_to_all(paused_ms, resumed_ms.map(|at_ms| at_ms.max(known_ms))).await?;
        Ok(Some(Pause { began_ms: number(began)?, resumed_ms }))
    }

    /// A process without the archive's URL learns only from a heartbeat that it has to write journals. This records that
    /// the archive lacks what it has done until then.
    pub(crate) async fn record_late_start(&self) -> Result<()> {
        let late_since_ms = self.registration.late_since_ms.load(Ordering::Relaxed);
        if late_since_ms == 0 {
            return Ok(());
        }
        let run = |store: Self| async move {
            let call = store.call(&NoteLateStart { meta: Key(store.keys.meta()), late_since_ms });
            match store.connections.run(&call).await? {
                Some(since_ms) => store.add_gap_to_all(since_ms, None).await,
                None => Ok(()),
            }
        };
        // Nobody else knows of the late start, so this process remembers it until a failover cannot undo the record.
        let partitions: Vec<_> = (0..self.partitions).map(Partition).collect();
        self.replicated(partitions, run).await?;
        self.registration.late_since_ms.store(0, Ordering::Relaxed);
        Ok(())
    }

    /// Adds a gap to every journal, by default until the present. A damaged partition is reported, and gets it later. If a
    /// partition cannot be reached, this fails, but the others have the gap.
    pub(super) async fn add_gap_to_all(&self, since_ms: u64, until_ms: Option<u64>) -> Result<()> {
        let omissions = Omissions::new(&self.telemetry, "archive");
        let add = async |partition| {
            let call = self.call(&NotePause { partition: self.journal_keys(partition), since_ms, until_ms });
            omissions.unless_damaged(self.connections.run(&call).await, || StorePart::Partition(partition)).map(drop)
        };
        join_all((0..self.partitions).map(Partition).map(add)).await.into_iter().collect()
    }
}
