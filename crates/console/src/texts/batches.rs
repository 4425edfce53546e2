//! The texts about batches: in the form, the log and the help.

use super::Text;

pub struct Batches {
    pub title: Text,
    pub enable: Text,
    pub hint: Text,
    pub help: Text,
    pub max_events: Text,
    pub max_bytes: Text,
    /// The maximum numbers of events and bytes in words.
    pub limits: fn(u64, u32) -> String,
    pub off: Text,
    /// With the usual duration of a request.
    pub suggestion: fn(&str) -> String,
    pub set_up: Text,
    pub id: Text,
    /// Followed by the id of the batch.
    pub sent_in: fn(u64) -> String,
    /// Stands in place of the number of an attempt.
    pub split: Text,
    pub after_split: Text,
    /// The warning about a batch that was answered with 207.
    pub multi_status: Text,
    pub summary: Text,
    pub show_first: Text,
    pub no_body: Text,
    pub download: Text,
    /// Followed by an example.
    pub body: Text,
    pub duplicates: Text,
    pub headers: [(Text, Text); 7],
    pub failures: Text,
}
