//! The demo's implementation of [`Demo`], through which its console shows and changes the receivers.

use recadero_api::console::demo::{CaughtEmail, Demo, Receiver};
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::security::sensitive::Sensitive;

use super::emails::EmailCapture;
use super::receivers::{Behaviour, Receivers};

/// The parts of the demo that its console uses.
pub struct DemoState {
    /// The admin token.
    pub token: Sensitive,
    pub workspace: WorkspaceId,
    /// The endpoints, each with the name of its receiver.
    pub endpoints: Vec<(EndpointId, &'static str)>,
    pub receivers: Receivers,
    /// The captured e-mails.
    pub emails: EmailCapture,
}

impl Demo for DemoState {
    fn token(&self) -> &str {
        self.token.reveal()
    }

    fn workspace(&self) -> &WorkspaceId {
        &self.workspace
    }

    fn receivers(&self) -> Vec<Receiver> {
        let receiver = |(endpoint, name): &(EndpointId, &'static str)| {
            let behaviour = self.receivers.behaviour(name)?.as_str();
            Some(Receiver { name, endpoint: endpoint.clone(), behaviour })
        };
        self.endpoints.iter().filter_map(receiver).collect()
    }

    fn behaviours(&self) -> Vec<&'static str> {
        Behaviour::ALL.map(Behaviour::as_str).to_vec()
    }

    fn set_behaviour(&self, receiver: &str, behaviour: &str) -> bool {
        Behaviour::parse(behaviour).is_some_and(|behaviour| self.receivers.set(receiver, behaviour))
    }

    fn caught_emails(&self) -> Vec<CaughtEmail> {
        self.emails.newest_first()
    }
}
