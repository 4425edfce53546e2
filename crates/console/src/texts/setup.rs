//! The texts about setting a webhook up: its first steps, its settings, and the help for developers of receivers.

use super::Text;

/// The page of a new webhook, and the settings.
pub struct Setup {
    pub test_title: Text,
    pub test_hint: Text,
    pub send_test: Text,
    /// Opens the receivers that verify signatures.
    pub show_code: Text,
    pub delivery_hint: Text,
    /// The field for wildcards and unknown event types.
    pub other_events: Text,
    pub other_events_hint: Text,
    /// With the header of the custom signature.
    pub custom_signature: fn(&str) -> String,
    /// Followed by values of a field.
    pub such_as: Text,
    /// The fields for what a receiver requires of requests.
    pub credentials: Text,
    /// Followed by a pattern in JSON.
    pub example: Text,
    /// About a condition for an event type that the webhook does not get.
    pub without_effect: Text,
    pub activity_hint: Text,
    pub show_activity: Text,
    pub yes: Text,
    pub no: Text,
    pub no_limit: Text,
    /// The pasted text has none of the headers of a signature.
    pub no_headers: Text,
    /// It lacks the header with this name.
    pub missing_header: fn(&str) -> String,
}

/// What follows when the last attempt of an event has failed.
pub struct AfterLastAttempt {
    pub title: Text,
    pub drop: Text,
    /// With the time for which dropped events are kept.
    pub drop_hint: fn(&str) -> String,
    pub hold: Text,
    /// With the limits of the backlog: events, mebibytes and age.
    pub hold_hint: fn(u64, u64, &str) -> String,
}

/// Events that conditions have excluded in the last 24 hours.
pub struct Exclusions {
    /// The state of a webhook whose conditions have excluded all events, and its headline.
    pub state: Text,
    pub title: Text,
    /// How many were excluded, and how many were checked.
    pub some: fn(u64, u64) -> String,
    pub all: fn(u64) -> String,
    pub review: Text,
}

/// The help page.
pub struct Help {
    pub title: Text,
    pub intro: Text,
    pub request_title: Text,
    pub request: Text,
    /// Headers, and what each says.
    pub headers: [(Text, Text); 6],
    pub response_title: Text,
    /// The statuses that count as delivered, and the time limit.
    pub response: fn(&str, &str) -> String,
    pub respond_first: Text,
    pub duplicates: Text,
    pub failure_title: Text,
    /// The waits between attempts.
    pub retries: fn(&str) -> String,
    /// What follows the last attempt, for each default of the operator.
    pub then_dropped: Text,
    pub then_held: Text,
    /// The limit of the error quota, and its window.
    pub quota: fn(u32, &str) -> String,
    pub raw_body: Text,
}
