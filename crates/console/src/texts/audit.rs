//! The texts of the audit log.

use recadero_core::decide::audit::{ActorKind, AuditAction};

use super::Text;

pub struct Audit {
    pub title: Text,
    /// The name of the page with the entries about one webhook.
    pub activity: Text,
    pub action: fn(AuditAction) -> Text,
    pub actor: fn(ActorKind) -> Text,
    pub in_console: Text,
    pub time: Text,
    pub who: Text,
    /// What it was done to.
    pub what: Text,
    pub token: Text,
    pub webhook_id: Text,
    pub empty: Text,
    pub no_matches: Text,
    pub kept: fn(usize, &str) -> String,
}
