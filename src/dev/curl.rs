//! The `curl` commands that the demo prints. Each works as printed.

use recadero_core::ids::{EndpointId, WorkspaceId};

/// Creates `curl` commands for the demo.
#[derive(Clone, Debug)]
pub struct Curl {
    /// The URL of the API, such as `http://127.0.0.1:8080`.
    pub api: String,
    /// The base URL of the receivers.
    pub receivers: String,
    /// The admin token.
    pub token: String,
    pub workspace: WorkspaceId,
}

impl Curl {
    /// Lists the endpoints.
    pub fn endpoints(&self) -> String {
        self.request("", "endpoints")
    }

    /// Shows the error quota.
    pub fn quota(&self) -> String {
        self.request("", "quota")
    }

    /// Enables an endpoint, which then also gets the events that were dropped.
    pub fn enable(&self, endpoint: &EndpointId) -> String {
        self.request("-d '{}' ", &format!("endpoints/{endpoint}/enable"))
    }

    /// Makes a receiver answer 200.
    pub fn repair(&self, receiver: &str) -> String {
        format!("curl -X PUT {}/{receiver}/fine", self.receivers)
    }

    /// Makes a receiver answer 500.
    pub fn break_receiver(&self, receiver: &str) -> String {
        format!("curl -X PUT {}/{receiver}/failing", self.receivers)
    }

    /// Publishes an event.
    pub fn publish(&self) -> String {
        self.request("-d '{\"event_type\":\"message.sent\"}' ", "events")
    }

    fn request(&self, method: &str, path: &str) -> String {
        let Self { api, token, workspace, .. } = self;
        format!("curl -s {method}-H 'Authorization: Bearer {token}' {api}/v1/workspaces/{workspace}/{path}")
    }
}
