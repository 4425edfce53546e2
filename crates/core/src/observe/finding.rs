//! What a check of the installation found (`recadero doctor`). Each component checks its own server.

use serde::Serialize;

use crate::names;

names! {
    /// How serious a finding is.
    #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
    #[serde(rename_all = "lowercase")]
    pub enum Severity {
        /// As it should be.
        Ok = "ok",
        /// Not checked.
        Skipped = "skipped",
        /// Works, but worse or less safely than it could.
        Warning = "warning",
        /// Does not work.
        Problem = "problem",
    }
}

/// One line: what was found and, unless it is as it should be, what to do. It never contains a secret.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Finding {
    pub severity: Severity,
    /// What was checked, such as `redis`.
    pub subject: &'static str,
    pub text: String,
}

impl Finding {
    /// Creates a finding.
    pub fn new(severity: Severity, subject: &'static str, text: impl Into<String>) -> Self {
        // Messages of servers can have several lines.
        let text = text.into().split(char::is_control).collect::<Vec<_>>().join(" ");
        Self { severity, subject, text }
    }
}
