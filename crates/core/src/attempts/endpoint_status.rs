//! The status of an endpoint, as the API, the console and the metrics show it.

use crate::names;

names! {
    /// The status of an endpoint.
    #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
    pub enum EndpointStatus {
        /// Events are delivered.
        Enabled = "enabled",
        /// The error quota or a user disabled it. Events wait.
        Disabled = "disabled",
        /// The workspace's plan does not include webhooks. New events are not stored.
        Paused = "paused",
    }
    with serde;
}
