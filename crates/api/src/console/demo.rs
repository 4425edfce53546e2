//! The interface between the console and `recadero dev`: receivers whose behaviour can be changed, and the e-mails that
//! would have been sent.

use recadero_core::ids::{EndpointId, WorkspaceId};

/// The demo that a console belongs to. The console then requires no token, and every visitor may do everything.
pub trait Demo: Send + Sync {
    /// An admin token.
    fn token(&self) -> &str;

    /// The workspace of the demo.
    fn workspace(&self) -> &WorkspaceId;

    /// The receivers, in display order.
    fn receivers(&self) -> Vec<Receiver>;

    /// The behaviours that a receiver can have.
    fn behaviours(&self) -> Vec<&'static str>;

    /// Changes the behaviour of a receiver. Returns `false` if the receiver or the behaviour does not exist.
    fn set_behaviour(&self, receiver: &str, behaviour: &str) -> bool;

    /// The e-mails that were caught instead of being sent, newest first.
    fn caught_emails(&self) -> Vec<CaughtEmail>;
}

/// A receiver of the demo.
#[derive(Clone, Debug)]
pub struct Receiver {
    pub name: &'static str,
    /// The endpoint that delivers to it.
    pub endpoint: EndpointId,
    /// Its current behaviour.
    pub behaviour: &'static str,
}

/// An e-mail that was caught instead of being sent.
#[derive(Clone, Debug)]
pub struct CaughtEmail {
    /// When the reported change happened, in Unix milliseconds.
    pub at_ms: u64,
    /// The recipients.
    pub to: Vec<String>,
    /// The id of the notice.
    pub id: String,
    pub subject: String,
    /// The plain text.
    pub text: String,
}
