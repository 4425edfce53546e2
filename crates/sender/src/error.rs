//! Errors that occur before the status line, and helpers to find their causes.

use std::error::Error;
use std::io;
use std::time::Duration;

/// The longest chain of causes that is followed. Real ones have about six.
const CAUSES_MAX: usize = 32;

/// Any error that occurs before the status line. [`crate::classify`] maps it to a reason.
pub type SendError = Box<dyn Error + Send + Sync>;

/// No connection was established within the attempt's time limit.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("no connection within {0:?}")]
pub struct ConnectTimeout(pub Duration);

/// The message of the innermost cause.
pub fn root_cause(error: &(dyn Error + 'static)) -> String {
    causes(error).last().unwrap_or(error).to_string()
}

/// The outermost cause of type `E`.
pub fn find_cause<'a, E: Error + 'static>(error: &'a (dyn Error + 'static)) -> Option<&'a E> {
    causes(error).find_map(|cause| cause.downcast_ref())
}

/// An error and its causes, outermost first.
///
/// The `source` of an [`io::Error`] that wraps another error is the source of that error, which would skip the wrapped
/// error itself. `get_ref` returns it.
pub fn causes<'a>(error: &'a (dyn Error + 'static)) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
    let next = |cause: &&'a (dyn Error + 'static)| -> Option<&'a (dyn Error + 'static)> {
        let cause = *cause;
        match cause.downcast_ref::<io::Error>() {
            Some(io) => io.get_ref().map(|inner| inner as _),
            None => cause.source(),
        }
    };
    std::iter::successors(Some(error), next).take(CAUSES_MAX)
}
