//! How fast the notices of a workspace are sent on each channel to its owner.
//!
//! The limits keep a workspace with very many notices from delaying those of others, and from flooding mailboxes. They hold
//! for each process.

use std::collections::HashMap;
use std::time::Duration;

use parking_lot::Mutex;
use recadero_core::flow::rate_limiter::{Rate, RateLimiter};
use recadero_core::ids::WorkspaceId;
use recadero_core::reporting::notice::Channel;
use tokio::time::Instant;

/// The notices that one workspace may cause on each channel.
const OWNER_RATE: Rate = Rate { per_second: 1, burst: 60 };
/// How long a notice beyond [`OWNER_RATE`] is postponed.
const OWNER_RATE_DELAY: Duration = Duration::from_secs(30);

/// Slack and Teams refuse bursts.
const CHAT_INTERVAL: Duration = Duration::from_secs(1);
/// How many notices of a chat may come back after each interval, which keeps their order. The others wait longer.
const CHAT_QUEUE: Rate = Rate { per_second: 60, burst: 60 };

type Key = (WorkspaceId, Channel);

pub(super) struct OwnerPace {
    started: Instant,
    sent: RateLimiter<Key>,
    queued: RateLimiter<Key>,
    not_before: Mutex<HashMap<Key, Instant>>,
}

impl OwnerPace {
    pub fn new() -> Self {
        let (sent, queued) = (RateLimiter::new(OWNER_RATE), RateLimiter::new(CHAT_QUEUE));
        Self { started: Instant::now(), sent, queued, not_before: Mutex::default() }
    }

    /// Counts a notice that is sent now, or returns how long it has to be postponed.
    pub fn admit(&self, workspace: &WorkspaceId, channel: Channel) -> Result<(), Duration> {
        if channel == Channel::Amqp {
            return Ok(());
        }
        let (key, now) = ((workspace.clone(), channel), Instant::now());
        let wait = self.not_before.lock().get(&key).map(|at| at.saturating_duration_since(now)).unwrap_or_default();
        if !wait.is_zero() {
            let has_place = self.queued.try_consume(key, 1, now - self.started).is_ok();
            return Err(wait.max(if has_place { CHAT_INTERVAL } else { OWNER_RATE_DELAY }));
        }
        self.sent.try_consume(key, 1, now - self.started).map_err(|_| OWNER_RATE_DELAY)?;
        if matches!(channel, Channel::Slack | Channel::Teams) {
            self.pause(workspace, channel, CHAT_INTERVAL);
        }
        Ok(())
    }

    /// Admits no notice for some time.
    pub fn pause(&self, workspace: &WorkspaceId, channel: Channel, wait: Duration) {
        let (mut not_before, now) = (self.not_before.lock(), Instant::now());
        if not_before.len() == not_before.capacity() {
            not_before.retain(|_, at| *at > now);
        }
        let at = not_before.entry((workspace.clone(), channel)).or_insert(now);
        *at = (now + wait).max(*at);
    }
}
