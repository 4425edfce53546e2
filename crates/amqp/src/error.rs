//! Errors of lapin, and the time limit of its operations.

use std::time::Duration;

use lapin::ErrorKind;
use lapin::protocol::{AMQPErrorKind, AMQPHardError, AMQPSoftError};
use recadero_core::publisher::BrokerError;
use tokio::time::timeout;

/// Time limit for opening a connection or channel, or for a declaration.
const SETUP_WAIT_MAX: Duration = Duration::from_secs(10);

/// The error of a function that uses lapin. The operator `?` cannot convert lapin's errors to [`BrokerError`], because
/// both belong to other crates.
pub(super) struct AmqpError(BrokerError);

impl From<AmqpError> for BrokerError {
    fn from(AmqpError(error): AmqpError) -> Self {
        error
    }
}

impl From<BrokerError> for AmqpError {
    fn from(error: BrokerError) -> Self {
        Self(error)
    }
}

impl From<lapin::Error> for AmqpError {
    fn from(error: lapin::Error) -> Self {
        let ErrorKind::ProtocolError(amqp_error) = error.kind() else {
            return Self(BrokerError::Unavailable(error.to_string()));
        };
        Self(match amqp_error.kind() {
            AMQPErrorKind::Soft(
                AMQPSoftError::NOTFOUND
                | AMQPSoftError::ACCESSREFUSED
                | AMQPSoftError::PRECONDITIONFAILED
                | AMQPSoftError::RESOURCELOCKED,
            )
            | AMQPErrorKind::Hard(AMQPHardError::NOTALLOWED | AMQPHardError::COMMANDINVALID) => {
                BrokerError::Refused(amqp_error.get_message().to_string())
            }
            _ => BrokerError::Unavailable(error.to_string()),
        })
    }
}

/// Limits an operation to [`SETUP_WAIT_MAX`].
pub(super) async fn with_timeout<T>(operation: impl Future<Output = Result<T, AmqpError>>) -> Result<T, BrokerError> {
    match timeout(SETUP_WAIT_MAX, operation).await {
        Ok(result) => Ok(result?),
        Err(_) => Err(timed_out(SETUP_WAIT_MAX)),
    }
}

pub(super) fn timed_out(limit: Duration) -> BrokerError {
    BrokerError::Unavailable(format!("timed out after {} s", limit.as_secs()))
}
