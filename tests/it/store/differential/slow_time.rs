//! Slows Tokio's time, so that no time limit of the Redis store ends on a busy machine or in a suspended process.
//!
//! The time does not stand still, because the store sometimes sleeps, and a script with a bug may never end.

use std::time::Duration;

use tokio::task::JoinHandle;

/// With each pause of this length, Tokio's time advances by [`ADVANCE`]. The wait for a reply thus takes over two minutes.
const PAUSE: Duration = Duration::from_millis(25);
const ADVANCE: Duration = Duration::from_millis(1);

/// The time is slow until this is dropped.
pub struct SlowTime(JoinHandle<()>);

impl SlowTime {
    pub fn start() -> Self {
        tokio::time::pause();
        let (sender, mut ticks) = tokio::sync::mpsc::channel(1);
        // While a blocking task runs, an idle runtime does not skip to its next timer.
        tokio::task::spawn_blocking(move || {
            while sender.blocking_send(()).is_ok() {
                std::thread::sleep(PAUSE);
            }
        });
        Self(tokio::spawn(async move {
            while ticks.recv().await.is_some() {
                tokio::time::advance(ADVANCE).await;
            }
        }))
    }
}

impl Drop for SlowTime {
    fn drop(&mut self) {
        self.0.abort();
        tokio::time::resume();
    }
}
