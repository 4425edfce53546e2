//! Decides whether a failed request may be sent once more within the same attempt.
//!
//! The receiver may have closed a reused connection while the request was on its way. That does not mean that the
//! receiver has a problem, so it is not a failed attempt. Over HTTP/1.1 it is impossible to know whether the receiver
//! read the request. It may therefore get the event twice, with the same `webhook-id`, which at-least-once delivery
//! allows.
//!
//! A request is repeated if its reused connection ends before the response begins, or has died silently. It is also
//! repeated after a 408 over HTTP/1.1, if the connection was idle for at least 0.7 s. It is not repeated after a
//! timeout, on a new connection, or if `GOAWAY` or `RST_STREAM` leaves open whether it was processed.
//!
//! A connection has died silently if TCP gets no acknowledgement within about a second. A slow application does not
//! cause that, and the wait does not count towards the timeout. Bodies of over 16 KiB have no such check.
//!
//! Counting a closed idle connection as a failure would disable working receivers on uWSGI and gunicorn. Connections
//! record whether they were reused and whether a response began, because hyper tells neither.

use std::error::Error;
use std::time::Duration;

use hyper_util::client::legacy;

use crate::body::{DeadlinePassed, RequestStart};
use crate::error::{SendError, find_cause};
use crate::kept_connections::connection::{ChosenConnection, ConnectionState, Usage};
use crate::kept_connections::keep_alive::IDLE_TIMEOUT_MIN;

/// A request that got no response because its reused connection ended.
pub struct Unanswered {
    /// The connection that ended.
    pub connection: ConnectionState,
    /// Its usage before the request.
    pub usage_before: Usage,
    /// When its previous request ended, on the monotonic clock.
    pub idle_since: Duration,
}

impl Unanswered {
    /// Also records how long the connection had been idle, from which the host's limit is learned.
    fn record(connection: &ConnectionState, usage_before: Usage, start: &RequestStart) -> Self {
        let mut history = connection.lifetime().history();
        if !connection.is_closed_idle() {
            history.lost_after = start.idle_before().or(history.lost_after);
        }
        Self { connection: connection.clone(), usage_before, idle_since: history.idle_since }
    }
}

/// Returns the reused connection if it had been idle and has the status 408. Some servers send that as they close an idle
/// connection, and it may have crossed the request.
pub fn timed_out_while_idle(status: u16, start: &RequestStart) -> Option<Unanswered> {
    let (connection, usage_before) = start.connection()?;
    let has_timed_out = status == 408 && !connection.is_http2() && start.idle_before()? >= IDLE_TIMEOUT_MIN;
    has_timed_out.then(|| Unanswered::record(connection, *usage_before, start))
}

/// Returns the reused connection if its end is the reason for `error` and the request may be repeated.
/// `next_connection` is [`ConnectionState::next_number`] at the start of the attempt.
pub fn unanswered(
    error: &SendError,
    start: &RequestStart,
    chosen: &ChosenConnection,
    next_connection: u64,
) -> Option<Unanswered> {
    let (connection, usage_before) = match start.connection() {
        Some((connection, usage)) => (connection.clone(), *usage),
        // A new connection could not be opened. The connection that was chosen last has nothing to do with that.
        None if find_cause::<legacy::Error>(&**error).is_some_and(legacy::Error::is_connect) => return None,
        // The connection ended before it took the body.
        None => {
            let connection = chosen.state()?;
            let usage = connection.usage();
            (connection, usage)
        }
    };
    let may_repeat = connection.was_reused(usage_before, next_connection)
        && !connection.is_limit_exceeded()
        && match connection.is_http2() {
            true => may_repeat_http2(&**error, &connection),
            false => may_repeat_http1(&**error, &connection, usage_before),
        };
    may_repeat.then(|| Unanswered::record(&connection, usage_before, start))
}

fn may_repeat_http1(error: &(dyn Error + 'static), connection: &ConnectionState, usage_before: Usage) -> bool {
    connection.usage().received == usage_before.received && find_cause::<DeadlinePassed>(error).is_none()
}

/// Over HTTP/2, received bytes may belong to other requests on the connection, so the errors that h2 reports decide.
fn may_repeat_http2(error: &(dyn Error + 'static), connection: &ConnectionState) -> bool {
    if find_cause::<DeadlinePassed>(error).is_some()
        || find_cause::<hyper::Error>(error).is_some_and(hyper::Error::is_timeout)
    {
        return false;
    }
    match find_cause::<h2::Error>(error) {
        // The request began just as this side closed the connection.
        _ if connection.is_closed_idle() => true,
        // h2 reports `GOAWAY` only for streams after the last one that the receiver processed.
        Some(error) if error.is_go_away() => error.is_remote(),
        Some(error) if error.is_reset() => error.is_remote() && error.reason() == Some(h2::Reason::REFUSED_STREAM),
        Some(error) if !error.is_io() => false,
        _ => find_cause::<std::io::Error>(error).is_some() && !connection.http2_may_have_answered(),
    }
}
