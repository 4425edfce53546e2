//! Pauses a notification channel that does not work.
//!
//! While a mail server or broker cannot be reached, every notice fails in the same way. Trying each of them would delay
//! all other notices, including those of working channels. The whole channel therefore pauses, and its notices are
//! postponed.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use recadero_core::flow::backoff::Backoff;
use recadero_core::reporting::notice::Channel;
use tokio::time::Instant;

/// The first pause. It doubles with each further failure, up to the maximum. After an outage, the channel is used again
/// within that maximum.
const PAUSE_FIRST: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(60);

/// The channels that pause, with the end of each pause.
#[derive(Default)]
pub(super) struct ChannelBackoff(Mutex<BTreeMap<Channel, Pause>>);

struct Pause {
    backoff: Backoff,
    until: Instant,
}

impl ChannelBackoff {
    /// The time until a channel's pause ends, or `None` if the channel can be used.
    pub fn remaining(&self, channel: Channel) -> Option<Duration> {
        let until = self.0.lock().get(&channel)?.until;
        Some(until.saturating_duration_since(Instant::now())).filter(|left| !left.is_zero())
    }

    /// Resets the pause, because the channel accepted a notice or refused only that notice.
    pub fn record_available(&self, channel: Channel) {
        self.0.lock().remove(&channel);
    }

    /// Starts a pause. Failures that are reported during a pause do not extend it, because several notices can fail at
    /// the same time.
    pub fn record_unavailable(&self, channel: Channel) {
        let now = Instant::now();
        let mut pauses = self.0.lock();
        let pause = pauses
            .entry(channel)
            .or_insert_with(|| Pause { backoff: Backoff::new(PAUSE_FIRST, PAUSE_MAX), until: now });
        if pause.until <= now {
            pause.until = now + pause.backoff.next_delay();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn pauses_grow_to_a_minute_and_start_again_after_a_success() {
        let backoff = ChannelBackoff::default();
        for seconds in [1, 2, 4, 8, 16, 32, 60, 60] {
            backoff.record_unavailable(Channel::Mail);
            backoff.record_unavailable(Channel::Mail);
            assert_eq!(backoff.remaining(Channel::Mail), Some(Duration::from_secs(seconds)));
            assert_eq!(backoff.remaining(Channel::Amqp), None, "the other channel works");
            tokio::time::advance(Duration::from_secs(seconds)).await;
            assert_eq!(backoff.remaining(Channel::Mail), None);
        }
        backoff.record_available(Channel::Mail);
        backoff.record_unavailable(Channel::Mail);
        assert_eq!(backoff.remaining(Channel::Mail), Some(PAUSE_FIRST));
    }
}
