//! The texts of the pages for administrators, and of the demo.

use recadero_core::decide::notice::Channel;
use recadero_core::store::notice_status::NoticeStatus;

use super::Text;

pub struct Workspaces {
    pub title: Text,
    pub search_label: Text,
    pub search: Text,
    pub clear_search: Text,
    pub empty: Text,
    pub no_matches: Text,
    pub plan: Text,
    pub without_webhooks: Text,
    pub notified: Text,
    pub revoke: Text,
    pub revoke_question: fn(&str) -> String,
    pub revoke_effect: Text,
    pub revoked: fn(&str) -> String,
}

/// The page of endpoints that need attention.
pub struct Attention {
    pub title: Text,
    pub failing: Text,
    pub enabled: Text,
    pub disabled: Text,
    pub paused: Text,
    pub disabled_list: Text,
    pub failing_list: Text,
    pub workspaces_list: Text,
    pub all_well: Text,
    pub none_failing: Text,
    pub none_disabled: Text,
    pub list_limit: fn(usize) -> String,
    pub cause: Text,
    pub last_attempt: Text,
    /// In front of the time of the first failure after the last delivery.
    pub failing_since: Text,
    /// The same if the first failure was not found.
    pub failing_since_before: Text,
    /// What became of the notice to the owner. Without a status, it was not sent yet.
    pub notice: fn(Channel, Option<NoticeStatus>) -> String,
    pub by_cause: Text,
    pub by_host: Text,
    /// All that are not counted separately.
    pub others: Text,
}

pub struct Rejected {
    pub title: Text,
    pub intro: Text,
    pub empty: Text,
    pub unknown_workspace: Text,
    pub bytes: fn(usize) -> String,
    pub replay: Text,
    pub replay_all: Text,
    pub replayed: fn(usize, usize) -> String,
}

/// The page of `recadero dev`.
pub struct Demo {
    pub title: Text,
    pub intro: Text,
    pub receivers: Text,
    pub receiver: Text,
    pub behaviour: Text,
    pub behaviour_of: fn(&str) -> String,
    pub changed: fn(&str, &str) -> String,
    pub healthy: Text,
    pub slow: Text,
    pub failing: Text,
    pub hanging: Text,
    pub recovering: Text,
    pub emails: Text,
    pub no_emails: Text,
    pub to: fn(&str) -> String,
}

/// The search for workspaces, webhooks and events.
pub struct Search {
    pub title: Text,
    pub label: Text,
    pub hint: Text,
    pub no_results: Text,
    /// The search has reached a bound, and can be continued.
    pub is_partial: Text,
    pub further: Text,
    /// A part of the store was passed over.
    pub is_incomplete: Text,
    /// Followed by webhooks.
    pub in_logs: Text,
    /// The link that searches for these events.
    pub search_logs: Text,
    pub not_in_logs: Text,
    /// How many logs were searched, and how many there are.
    pub searched: fn(usize, usize) -> String,
}
