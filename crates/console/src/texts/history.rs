//! The texts about what became of a webhook's events: queue, error quota, attempts and dropped events.

use super::Text;

/// An endpoint's queued events.
pub struct Queue {
    pub title: Text,
    /// The name of the page.
    pub tab: Text,
    /// The title of the list of events that have failed and that others wait for.
    pub blocked: Text,
    pub next: Text,
    pub order_in_lanes: Text,
    pub empty: Text,
    pub queued: fn(u64) -> String,
    pub held_by_disabling: Text,
    pub held_by_plan: Text,
    pub held_by_failure: Text,
    pub held_by_older_lanes: Text,
    /// How many events are sent before another one.
    pub ahead: fn(u64) -> String,
    /// Followed by the first event in the lane.
    pub first_failed: Text,
    pub lane: fn(u16) -> String,
    pub attempt_at: fn(u32) -> String,
    pub attempt_in_progress: fn(u32) -> String,
    pub attempt_after_recovery: fn(u32) -> String,
    pub later_events: fn(u64) -> String,
    pub retrying: fn(usize, usize) -> String,
    pub retrying_more_than: fn(usize) -> String,
}

pub struct Quota {
    pub used: fn(u32, u32, &str) -> String,
    pub shared: Text,
    pub per_webhook: Text,
    pub next_expiry: Text,
    pub this_webhook: Text,
    pub other_webhooks: Text,
}

/// The log of attempts.
pub struct Log {
    pub empty: Text,
    pub empty_hint: Text,
    pub no_matches: Text,
    /// A link to an event without attempts.
    pub open_event: Text,
    /// How many attempts are complete, and as many older failures, how many others have a summary, and for how long.
    pub kept: fn(u64, u64, &str) -> String,
    /// Both are followed by a time.
    pub complete_since: Text,
    pub cut_at: Text,
    pub time: Text,
    pub attempt: Text,
    /// The number of an attempt, and how many there can be.
    pub attempt_of: fn(u32, usize) -> String,
    pub retry_at: Text,
    pub dropped: Text,
    pub on_hold: Text,
    /// In place of what followed an attempt, if the log no longer has it.
    pub later_gone: Text,
    pub events: fn(usize) -> String,
    /// How many earlier attempts an event has.
    pub earlier: fn(usize) -> String,
    pub live_on: Text,
    pub live_off: Text,
    pub new_attempts: fn(usize, bool) -> String,
    pub event_id: Text,
    pub contact_id: Text,
    pub http_status: Text,
    pub since: Text,
    pub until: Text,
    pub more_filters: Text,
}

pub struct Charts {
    pub title: Text,
    pub attempts_per_hour: Text,
    pub response_times: Text,
    pub response_times_unit: Text,
    pub no_attempts: Text,
    pub rate: fn(&str, u64) -> String,
    /// The share of attempts that succeeded.
    pub short_rate: fn(&str) -> String,
    /// A response time below a bound, and one above it.
    pub under: fn(&str) -> String,
    pub over: fn(&str) -> String,
    pub hour: fn(&str, u64, u64) -> String,
    pub percentiles: fn(&str, &str) -> String,
    pub show_table: Text,
    pub hour_column: Text,
}

pub struct Event {
    pub delivered: Text,
    pub retrying: Text,
    pub dropped: Text,
    pub on_hold: Text,
    pub queued: Text,
    pub skipped: Text,
    pub expired: Text,
    pub truncated: fn(usize) -> String,
    pub bytes: fn(usize) -> String,
    pub download: Text,
    pub formatted: Text,
    /// In front of a link to the event.
    pub open: Text,
    pub raw: Text,
    pub resend_hint: Text,
    pub queued_again: Text,
    pub queued_while_disabled: Text,
    pub retry: Text,
    pub retried: Text,
    pub skip: Text,
    pub skip_question: fn(&str) -> String,
    pub skip_effect: fn(&str) -> String,
    pub was_skipped: Text,
    pub timeline: Text,
    pub elsewhere: Text,
    /// How many logs were searched, and how many there are.
    pub elsewhere_searched: fn(usize, usize) -> String,
    pub newest: fn(usize) -> String,
    pub error: Text,
    pub request: Text,
    /// In place of the URL, if it was changed too often since.
    pub unknown_url: Text,
    pub response: Text,
    pub headers: Text,
    pub no_response: Text,
    pub empty_response: Text,
    pub excerpt: Text,
    pub summary: Text,
    pub curl: Text,
    pub curl_file: Text,
}

pub struct Dropped {
    /// Followed by a time.
    pub intro: Text,
    pub empty: Text,
    pub empty_hint: fn(&str) -> String,
    pub no_matches: Text,
    /// When the events were dropped.
    pub since: Text,
    pub until: Text,
    pub dropped: Text,
    pub queued: fn(u64) -> String,
    pub queued_while_disabled: fn(u64) -> String,
    pub gone: Text,
    pub by_retries: Text,
    pub by_backlog: Text,
    pub by_age: Text,
    pub manually: Text,
}

/// Resending many events at once.
pub struct Replay {
    pub title: Text,
    pub hint: Text,
    pub dropped: Text,
    pub delivered: Text,
    pub dropped_and_delivered: Text,
    pub since: Text,
    pub until: Text,
    pub no_matches: Text,
    pub question: fn(u64) -> String,
    pub order: Text,
    pub while_disabled: Text,
    pub started: fn(u64) -> String,
    /// How many events were resent, and how many there are in total.
    pub running: fn(u64, u64) -> String,
    pub done: fn(u64, u64) -> String,
    pub cancelled: fn(u64, u64) -> String,
    pub cancel: Text,
}
