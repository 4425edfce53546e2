//! Turns the time in which the archive was off into a gap, when the same archive is back.
//!
//! Turning any archive on sets `archive_since_ms` to the present, because the store cannot tell yet which one it is. Once the
//! archive is recognised, it gets its earlier beginning back, and readers find the pause as they find any other gap.

use recadero_core::clock::millis;
use recadero_core::ids::Partition;
use recadero_core::store::Result;

use super::scripts::NotePause;
use crate::RedisStore;
use crate::reply::{array_of, number};
use crate::scripts::arguments::Key;

/// A time in which the archive was off, in Unix milliseconds.
#[derive(Clone, Copy)]
pub(super) struct Pause {
    /// When the archive's history before the pause begins.
    pub began_ms: u64,
    pub paused_ms: u64,
    pub resumed_ms: u64,
}

impl RedisStore {
    /// Records the archive's last pause as a gap of every journal. `None` if there was none, or if all earlier history has expired.
    pub(super) async fn record_pause(&self) -> Result<Option<Pause>> {
        let mut command = redis::cmd("HMGET");
        command.arg(self.keys.meta()).arg(&["archive_began_ms", "archive_paused_ms", "archive_since_ms"]);
        let [began, paused, resumed] = array_of(self.connections.send(&command).await?)?;
        let pause = Pause { began_ms: number(began)?, paused_ms: number(paused)?, resumed_ms: number(resumed)? };
        let retention_ms = millis(self.policy.archive.unwrap_or_default().retention);
        if pause.paused_ms == 0 || pause.resumed_ms == 0 || pause.paused_ms + retention_ms < pause.resumed_ms {
            return Ok(None);
        }
        let partitions: Vec<_> = (0..self.partitions).map(Partition).collect();
        for group in self.call_groups(&partitions, |partition| *partition) {
            let call = self.call(&NotePause {
                partitions: group.iter().map(|partition| Key(self.keys.partition(*partition))).collect(),
                // The clock may have stepped back during the pause.
                since_ms: pause.paused_ms.min(pause.resumed_ms),
                until_ms: pause.resumed_ms,
            });
            self.connections.run(&call).await?;
        }
        Ok(Some(pause))
    }
}
