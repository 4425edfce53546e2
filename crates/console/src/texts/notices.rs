//! The texts about who gets the notices of a workspace.

use super::Text;

pub struct Notices {
    pub title: Text,
    pub intro: Text,
    pub mail: Text,
    pub webhook: Text,
    pub slack_hint: Text,
    pub teams_hint: Text,
    pub webhook_hint: Text,
    /// Followed by the scheme and host of a URL.
    pub sent_to: Text,
    pub new_url: Text,
    pub secret_hint: Text,
    pub test: Text,
    pub test_sent: Text,
    /// With the reason.
    pub test_failed: fn(&str) -> String,
    pub saved: Text,
    pub removed: Text,
}
