//! The texts about a webhook: its state, its settings, and what is asked before it changes.

use recadero_core::decide::success::SuccessRule;

use super::Text;

/// States of a webhook, and their causes.
pub struct State {
    pub new: Text,
    pub healthy: Text,
    pub dropped: Text,
    pub retrying: Text,
    pub failing: Text,
    pub disabled_automatically: Text,
    pub disabled_manually: Text,
    pub unverified: Text,
    pub paused: Text,
    pub no_attempts: Text,
    pub by_quota: Text,
    pub by_gone: Text,
    pub by_event: Text,
    pub not_in_plan: Text,
    pub last_delivery: Text,
    /// What a screen reader says when the state changes.
    pub changed: fn(&str) -> String,
}

/// The list of a workspace's webhooks.
pub struct Webhooks {
    pub add: Text,
    pub connect: Text,
    pub search_label: Text,
    /// Unfolds the search of a short list.
    pub find: Text,
    pub total: fn(usize) -> String,
    pub matches: fn(usize, usize) -> String,
    pub no_matches: Text,
    pub last_24_hours: Text,
    pub response_time: Text,
    pub and_more: fn(&str, usize) -> String,
    pub test: Text,
    pub intro: Text,
    pub available_plans: fn(&str) -> String,
    pub not_in_plan: Text,
    pub current_plan: fn(&str) -> String,
    pub paused_by_plan: Text,
}

pub struct Test {
    pub intro: Text,
    pub send: Text,
    pub delivered: fn(u64) -> String,
    pub failed: fn(&str, u64) -> String,
    pub not_an_object: Text,
}

/// The settings of a webhook.
pub struct Settings {
    pub title: Text,
    pub id: Text,
    pub external_id: Text,
    pub success: Text,
    pub statuses: fn(SuccessRule) -> String,
    pub delivery: Text,
    pub changed: Text,
    pub remove: Text,
    pub disable_hint: Text,
    pub delete_hint: Text,
    pub disabled: Text,
    pub already_disabled: Text,
    pub deleted: Text,
    pub deleted_and_dropped: fn(u64) -> String,
}

/// Questions before an action, and what it does.
pub struct Confirm {
    pub cannot_undo: Text,
    pub disable: fn(&str) -> String,
    pub disable_effect: fn(u64) -> String,
    pub disable_undo: Text,
    pub delete: fn(&str) -> String,
    pub delete_effect: fn(u64) -> String,
    pub rotate: fn(&str) -> String,
    pub rotate_standard: Text,
    pub rotate_body: Text,
    pub rotate_undo: Text,
    /// What to know if another rotation is in progress.
    pub rotating: Text,
    /// Followed by a choice of [`hours`](Self::hours).
    pub switch_after: Text,
    pub hours: fn(u16) -> String,
}

pub struct EndpointForm {
    pub edit: Text,
    pub errors: fn(usize) -> String,
    pub url: Text,
    /// The statuses that count as delivered, and the time limit.
    pub url_hint: fn(&str, &str) -> String,
    pub url_valid: Text,
    pub all_events: Text,
    pub selected_events: Text,
    /// What event types are about, by the first part of their names.
    pub subject: fn(&str) -> Text,
    pub common_uses: Text,
    pub sample: Text,
    pub deprecated: Text,
    pub other_plans: fn(&str) -> String,
    pub description: Text,
    pub advanced: Text,
    pub lanes_hint: fn(u16) -> String,
    pub timeout: Text,
    /// The default and the maximum.
    pub timeout_hint: fn(&str, u64) -> String,
    pub recover: Text,
    pub recover_hint: Text,
    pub headers_hint: fn(usize) -> String,
    pub current_headers: Text,
    pub replace_hint: Text,
    pub remove: Text,
    pub saved: Text,
}

/// A new signing secret, the time in which several secrets sign, and code that verifies signatures.
pub struct Secret {
    pub added: Text,
    pub rotated: Text,
    pub shown: Text,
    pub keep: Text,
    pub show: Text,
    pub next_verify: Text,
    pub verify: Text,
    pub verify_intro: Text,
    pub standard_intro: Text,
    pub body_intro: Text,
    pub schemes: Text,
    pub recommended: fn(&str) -> String,
    pub open_webhook: Text,
    pub rotate: Text,
    pub rotate_intro: Text,
    pub rotation: Text,
    pub rotation_steps: Text,
    pub previous_until: Text,
    pub oldest_until: fn(usize) -> String,
    pub both_until: Text,
    pub all_until: fn(usize) -> String,
    pub finish_rotation: Text,
    pub rotation_finished: Text,
}

/// Conditions on the content of events.
pub struct Conditions {
    pub title: Text,
    pub hint: Text,
    pub message_type: Text,
    pub channel: Text,
    pub sender: Text,
    pub closed_by: Text,
    pub tag: Text,
    pub tag_action: Text,
    pub tag_added: Text,
    pub tag_removed: Text,
    pub pattern: Text,
    pub try_it: Text,
    /// How many recent events fulfil the condition, and how many there are.
    pub tried: fn(usize, usize) -> String,
    pub sent: Text,
    pub not_sent: Text,
    /// The name of an event type, a path that its events are not known to have, and the nearest one that they have.
    pub unknown_path: fn(&str, &str, &str) -> String,
}

/// The check of signatures.
pub struct Check {
    pub title: Text,
    pub hint: Text,
    pub check: Text,
    pub valid: Text,
    pub valid_with_earlier: Text,
}
