//! Waits for a condition in real time.

use std::time::{Duration, Instant};

/// The time limit for a server to start or stop. RabbitMQ has taken more than a minute when several nodes started at
/// once.
pub const STARTUP_TIMEOUT: Duration = Duration::from_secs(180);

/// The pause between two polls doubles from the first value to the second. A Redis starts within the first pauses.
const PAUSE_MIN: Duration = Duration::from_millis(5);
const PAUSE_MAX: Duration = Duration::from_millis(20);

/// Polls `ready` until it returns true. Panics with `what` after `limit`.
pub async fn until(what: &str, limit: Duration, mut ready: impl AsyncFnMut() -> bool) {
    let (start, mut pause) = (Instant::now(), PAUSE_MIN);
    while !ready().await {
        assert!(start.elapsed() < limit, "timed out after {limit:?}: {what}");
        tokio::time::sleep(pause).await;
        pause = PAUSE_MAX.min(2 * pause);
    }
}
