//! Waits for a condition in real time.

use std::fmt::Debug;
use std::time::{Duration, Instant};

/// The time limit for a server to start or stop. RabbitMQ has taken more than a minute when several nodes started at
/// once.
pub const STARTUP_TIMEOUT: Duration = Duration::from_secs(180);

/// The pause between two polls doubles from the first value to the second. A Redis starts within the first pauses.
const PAUSE_MIN: Duration = Duration::from_millis(5);
const PAUSE_MAX: Duration = Duration::from_millis(20);

/// The pause between two looks at the progress of long work.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);

/// Polls `ready` until it returns true. Panics with `what` after `limit`.
pub async fn until(what: &str, limit: Duration, mut ready: impl AsyncFnMut() -> bool) {
    let (start, mut pause) = (Instant::now(), PAUSE_MIN);
    while !ready().await {
        assert!(start.elapsed() < limit, "timed out after {limit:?}: {what}");
        tokio::time::sleep(pause).await;
        pause = PAUSE_MAX.min(2 * pause);
    }
}

/// Awaits `work` for as long as `progress` keeps changing, however slow the machine is. Panics with `what` when it has not
/// changed for `limit`.
pub async fn while_progressing<T, P: PartialEq + Debug>(
    what: &str,
    limit: Duration,
    mut progress: impl AsyncFnMut() -> P,
    work: impl Future<Output = T>,
) -> T {
    let stalled = async {
        let mut last = progress().await;
        let mut changed_at = tokio::time::Instant::now();
        while changed_at.elapsed() < limit {
            tokio::time::sleep(PROGRESS_INTERVAL).await;
            let current = progress().await;
            if current != last {
                last = current;
                changed_at = tokio::time::Instant::now();
            }
        }
        last
    };
    tokio::select! {
        biased;
        result = work => result,
        last = stalled => panic!("no progress beyond {last:?} for {limit:?}: {what}"),
    }
}
