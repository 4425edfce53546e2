//! The texts of a webhook's first page.

use super::Text;

/// The state of a webhook in one sentence, and what to do next.
pub struct Overview {
    pub tabs: Text,
    pub title: Text,
    pub latest_attempts: Text,
    pub all_attempts: Text,
    pub new: Text,
    pub new_next: Text,
    pub send_test: Text,
    pub healthy: Text,
    /// The webhook works, but has dropped events.
    pub missing: fn(u64) -> String,
    pub missing_next: Text,
    pub recover: fn(u64) -> String,
    pub retrying: Text,
    /// Unfolds the lanes that wait for a retry.
    pub retries: Text,
    pub unavailable: Text,
    pub unavailable_next: Text,
    pub dropped: Text,
    pub failed: Text,
    pub disabled_by_quota: Text,
    pub why_disabled: Text,
    /// The number of failures that are allowed, and the time window.
    pub quota_exceeded: fn(u32, &str) -> String,
    /// Why the log has many more failures than that.
    pub overlapping: Text,
    pub disabled_by_gone: Text,
    pub disabled_by_event: Text,
    pub disabled_by_event_next: Text,
    pub skip: Text,
    pub disabled_manually: Text,
    pub disabled_next: Text,
    pub unverified: Text,
    pub unverified_next: Text,
    pub receivers: Text,
    pub recovers: Text,
    pub paused: Text,
    pub paused_next: Text,
    pub response: Text,
    pub last_error: Text,
    pub show_attempt: Text,
}

/// The labels of the numbers about a webhook, and the lines below them.
pub struct Figures {
    pub waiting: Text,
    /// Followed by an age.
    pub oldest: Text,
    pub dropped: Text,
    /// Followed by the time at which the first dropped event expires.
    pub expires: Text,
    /// The same in a narrow column.
    pub until: Text,
    pub delivered: Text,
    pub failed: Text,
}
