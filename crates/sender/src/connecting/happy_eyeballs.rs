//! Connects to the first of a host's addresses that answers (Happy Eyeballs, RFC 8305).
//!
//! An address that does not answer delays an attempt by 250 ms instead of making it fail.
//!
//! Rejected: the address selection of hyper-util's connector. It has two groups of addresses and tries those of a group
//! one after the other, so an address that drops packets uses up the time of all that follow. The connector still opens
//! the individual connections.

use std::net::IpAddr;
use std::pin::{Pin, pin};
use std::time::Duration;

use futures_util::future::{Either, select, select_all};
use tokio::time::{Instant, sleep_until, timeout};

use crate::connecting::dial_log::DialLog;
use crate::error::SendError;

/// How long an address has to answer before the next one is dialled in parallel. RFC 8305 recommends this value.
const NEXT_ADDRESS_AFTER: Duration = Duration::from_millis(250);

/// How many addresses are dialled in parallel. To dial another one, the oldest is abandoned, which has then had a
/// second. The last ones can take until the attempt's time limit.
const PARALLEL_MAX: usize = 4;

/// How long an address has to answer if there is no permit to dial in parallel. It is then abandoned for the next one.
const SEQUENTIAL_WAIT: Duration = Duration::from_secs(1);

/// Alternates between IPv6 and IPv4, starting with the family of the first address. Keeps the order within each family.
pub fn interleave(addresses: Vec<IpAddr>) -> Vec<IpAddr> {
    let count = addresses.len();
    let first_is_ipv6 = addresses.first().is_some_and(IpAddr::is_ipv6);
    let (first, second): (Vec<_>, Vec<_>) =
        addresses.into_iter().partition(|address| address.is_ipv6() == first_is_ipv6);
    let (mut first, mut second) = (first.into_iter(), second.into_iter());
    let mut order = Vec::with_capacity(count);
    while order.len() < count {
        order.extend(first.next());
        order.extend(second.next());
    }
    order
}

/// A connection that is being opened.
struct Dial<F, P> {
    /// The index of its address.
    number: usize,
    connecting: Pin<Box<F>>,
    /// The permit to dial in parallel. The first connection needs none.
    permit: Option<P>,
}

/// Dials the addresses in order until one connects, and closes the other connections.
///
/// The next address is dialled if the previous one fails or has not answered within [`NEXT_ADDRESS_AFTER`]. Each
/// parallel connection needs a permit, either a new one or that of a connection that is abandoned. Dropping the future
/// closes all connections.
///
/// # Errors
///
/// The first error, if every address failed.
pub async fn connect_first<T, F, P>(
    addresses: &[IpAddr],
    log: &DialLog,
    try_permit: impl Fn() -> Option<P>,
    dial: impl Fn(IpAddr) -> F,
) -> Result<T, SendError>
where
    F: Future<Output = Result<T, SendError>>,
{
    log.begin(addresses);
    let mut dials: Vec<Dial<F, P>> = Vec::new();
    let mut next = 0;
    let mut started_at = Instant::now();
    let mut next_at = started_at;
    let mut first_error = None;
    loop {
        if next < addresses.len() && (dials.is_empty() || next_at <= Instant::now()) {
            // `None`: the next address has to wait. `Some(None)`: no permit is needed.
            let permit = match dials.len() {
                0 => Some(None),
                PARALLEL_MAX => Some(dials.remove(0).permit),
                _ => match try_permit() {
                    None if started_at.elapsed() >= SEQUENTIAL_WAIT => Some(dials.remove(0).permit),
                    permit => permit.map(Some),
                },
            };
            let now = Instant::now();
            if let Some(permit) = permit {
                log.record_dial(next);
                dials.push(Dial { number: next, connecting: Box::pin(dial(addresses[next])), permit });
                next += 1;
                started_at = now;
            }
            next_at = now + NEXT_ADDRESS_AFTER;
        }
        if dials.is_empty() {
            return Err(first_error.unwrap_or_else(|| "the host has no address".into()));
        }
        let (result, index) = tokio::select! {
            biased;
            (result, index, _) = select_all(dials.iter_mut().map(|dial| dial.connecting.as_mut())) => (result, index),
            () = sleep_until(next_at), if next < addresses.len() => continue,
        };
        let number = dials.remove(index).number;
        match result {
            Ok(connection) => {
                log.record_connected(number);
                return Ok(connection);
            }
            Err(error) => {
                log.record_failure(number, &*error);
                first_error.get_or_insert(error);
                if number + 1 == next {
                    next_at = Instant::now();
                }
            }
        }
    }
}

/// Lets `late` connect as well if `first` fails or is slow. It is for addresses that the name servers have yet to send.
///
/// # Errors
///
/// That of `first`, if both fail.
pub async fn or_late<T>(
    first: impl Future<Output = Result<T, SendError>>,
    late: impl Future<Output = Option<T>>,
) -> Result<T, SendError> {
    let mut first = pin!(first);
    let mut late = pin!(late);
    let result = match timeout(NEXT_ADDRESS_AFTER, first.as_mut()).await {
        Ok(result) => result,
        Err(_) => match select(first, late.as_mut()).await {
            Either::Left((result, _)) => result,
            Either::Right((Some(connection), _)) => return Ok(connection),
            Either::Right((None, first)) => return first.await,
        },
    };
    match result {
        Ok(connection) => Ok(connection),
        Err(error) => late.await.ok_or(error),
    }
}

#[cfg(test)]
mod tests;
