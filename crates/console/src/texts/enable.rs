//! The texts of the question before a webhook is enabled, and of its result.

use super::Text;

/// Enabling a webhook.
pub struct Enable {
    pub question: fn(&str) -> String,
    pub effect: Text,
    pub effect_without_events: Text,
    pub verify: fn(&str) -> String,
    pub verify_effect: Text,
    pub legend: Text,
    pub all: fn(u64) -> String,
    /// The numbers of dropped and of waiting events.
    pub all_hint: fn(u64, u64) -> String,
    pub deliver: fn(u64) -> String,
    pub deliver_hint: fn(u64) -> String,
    pub only_new: Text,
    /// The number of waiting events, and how long dropped events are kept.
    pub discard_hint: fn(u64, &str) -> String,
    /// Dropped events that enabling cannot restore.
    pub not_restorable: fn(u64) -> String,
    pub enabled: Text,
    pub first_delivered: Text,
    pub first_failed: fn(&str) -> String,
    pub first_pending: Text,
    pub restored: fn(u64) -> String,
    pub left: fn(u64) -> String,
    pub gone: fn(u64) -> String,
    pub discarded: fn(u64) -> String,
}
