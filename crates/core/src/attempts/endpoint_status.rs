//! The status of an endpoint, as the API, the console and the metrics show it.

use serde::{Deserialize, Serialize};

/// The status of an endpoint.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum EndpointStatus {
    /// Events are delivered.
    Enabled,
    /// The error quota or a user disabled it. Events wait.
    Disabled,
    /// The workspace's plan does not include webhooks. New events are not stored.
    Paused,
}

impl EndpointStatus {
    /// The name on the wire.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Enabled => "enabled",
            Self::Disabled => "disabled",
            Self::Paused => "paused",
        }
    }
}
