//! Errors of lapin, and the time limit of its operations.

use std::time::Duration;

use lapin::ErrorKind;
use lapin::protocol::{AMQPError, AMQPErrorKind, AMQPHardError, AMQPSoftError};
use recadero_core::messaging::publisher::BrokerError;
use tokio::time::timeout;

/// Time limit for opening a connection or channel, or for a declaration.
const SETUP_WAIT_MAX: Duration = Duration::from_secs(10);

/// The error of a function that uses lapin. This crate decides by its reply code; others get the [`BrokerError`].
pub(super) struct AmqpError {
    pub(super) error: BrokerError,
    /// The reply code, if RabbitMQ has refused the operation.
    pub(super) refusal: Option<Refusal>,
}

/// The reply codes after which trying again does not help.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Refusal {
    /// 403: the login is wrong, or the user lacks a permission.
    AccessRefused,
    /// 404: an exchange or queue does not exist.
    NotFound,
    /// 405: another connection has exclusive use of a queue.
    ResourceLocked,
    /// 406: an argument is invalid, or differs from that of the existing exchange or queue.
    PreconditionFailed,
    /// 503: for example an unknown type of exchange, in RabbitMQ 3.10.
    CommandInvalid,
    /// 530: for example a virtual host that does not exist, or is not open to the user.
    NotAllowed,
}

impl Refusal {
    fn of(reply: &AMQPError) -> Option<Self> {
        match reply.kind() {
            AMQPErrorKind::Soft(AMQPSoftError::ACCESSREFUSED) => Some(Self::AccessRefused),
            AMQPErrorKind::Soft(AMQPSoftError::NOTFOUND) => Some(Self::NotFound),
            AMQPErrorKind::Soft(AMQPSoftError::RESOURCELOCKED) => Some(Self::ResourceLocked),
            AMQPErrorKind::Soft(AMQPSoftError::PRECONDITIONFAILED) => Some(Self::PreconditionFailed),
            AMQPErrorKind::Hard(AMQPHardError::COMMANDINVALID) => Some(Self::CommandInvalid),
            AMQPErrorKind::Hard(AMQPHardError::NOTALLOWED) => Some(Self::NotAllowed),
            _ => None,
        }
    }
}

impl AmqpError {
    pub(super) fn is(&self, refusal: Refusal) -> bool {
        self.refusal == Some(refusal)
    }

    /// Changes the text of a refusal.
    pub(super) fn reword(self, reword: impl FnOnce(String) -> String) -> Self {
        match self.error {
            BrokerError::Refused(text) => Self { error: BrokerError::Refused(reword(text)), refusal: self.refusal },
            _ => self,
        }
    }

    /// Whether a refusal is about this exchange. A binding has two ends, and only the reply's text tells them apart.
    pub(super) fn names_exchange(&self, name: &str) -> bool {
        matches!(&self.error, BrokerError::Refused(text) if text.contains(&format!("exchange '{name}'")))
    }
}

impl From<AmqpError> for BrokerError {
    fn from(error: AmqpError) -> Self {
        error.error
    }
}

impl From<BrokerError> for AmqpError {
    fn from(error: BrokerError) -> Self {
        Self { error, refusal: None }
    }
}

impl From<lapin::Error> for AmqpError {
    fn from(error: lapin::Error) -> Self {
        if let ErrorKind::ProtocolError(reply) = error.kind()
            && let Some(refusal) = Refusal::of(reply)
        {
            return Self { error: BrokerError::Refused(reply.get_message().to_string()), refusal: Some(refusal) };
        }
        BrokerError::Unavailable(error.to_string()).into()
    }
}

/// Limits an operation to [`SETUP_WAIT_MAX`].
pub(super) async fn with_timeout<T>(operation: impl Future<Output = Result<T, AmqpError>>) -> Result<T, AmqpError> {
    timeout(SETUP_WAIT_MAX, operation).await.map_err(|_| timed_out(SETUP_WAIT_MAX))?
}

pub(super) fn timed_out(limit: Duration) -> BrokerError {
    BrokerError::Unavailable(format!("timed out after {} s", limit.as_secs()))
}
