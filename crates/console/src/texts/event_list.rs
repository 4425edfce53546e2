//! The texts of the list of events, and of an event that is opened from it.

use super::Text;

pub struct EventList {
    /// The name of the filters above the list.
    pub views: Text,
    pub sent: Text,
    pub delivered: Text,
    pub waiting: Text,
    pub failed: Text,
    pub dropped: Text,
    pub contact: Text,
    pub resend_all: Text,
    pub waiting_since: Text,
    /// Marks a test event.
    pub test: Text,
    pub test_hint: Text,
    /// The number of an attempt that delivered an event after others had failed.
    pub later_attempt: fn(u32) -> String,
    /// In place of *Received*, once that time has been replaced.
    pub queued_again: Text,
    pub likely_cause: Text,
    pub what_to_do: Text,
    pub curl_signature: Text,
    pub skipped_while_disabled: Text,
}
