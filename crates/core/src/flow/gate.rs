//! Lets one component hold up others for a while.

use std::time::Duration;

use tokio::sync::watch;
use tokio::time::timeout;

/// A gate that is open at first. Clones are the same gate.
#[derive(Clone, Default)]
pub struct Gate {
    is_closed: watch::Sender<bool>,
}

impl Gate {
    pub fn set_closed(&self, is_closed: bool) {
        self.is_closed.send_replace(is_closed);
    }

    pub fn is_closed(&self) -> bool {
        *self.is_closed.borrow()
    }

    pub async fn until_open(&self) {
        if self.is_closed() {
            self.until(false).await;
        }
    }

    /// Waits until it has been closed for this long without a break.
    pub async fn until_closed_for(&self, duration: Duration) {
        loop {
            self.until(true).await;
            if timeout(duration, self.until_open()).await.is_err() {
                return;
            }
        }
    }

    async fn until(&self, wanted: bool) {
        // This cannot fail while `self` has the sender.
        let _ = self.is_closed.subscribe().wait_for(|is_closed| *is_closed == wanted).await;
    }
}
