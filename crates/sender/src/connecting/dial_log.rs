//! Records which of a host's addresses an attempt dialled, for its row in the attempts log.
//!
//! Customers read this log and must not learn which address an internal name has. An address that is permitted only by
//! `RECADERO_ALLOW_NETS` is therefore not named.

use std::error::Error;
use std::io;
use std::net::IpAddr;

use parking_lot::Mutex;
use recadero_core::attempts::remark::{Address, DialFailure, Dials, Remark};
use recadero_core::webhook::guard::Guard;

use crate::error::{find_cause, root_cause};
use crate::responses::excerpt::clean;

/// How many failed addresses a note names.
const NAMED_MAX: usize = 4;

/// The longest cause of a failure, in bytes. An egress proxy controls its text.
const CAUSE_BYTES_MAX: usize = 60;

/// The addresses dialled for one attempt. The connector writes them, the attempt reads them.
#[derive(Default)]
pub struct DialLog(Mutex<Vec<Dial>>);

struct Dial {
    address: IpAddr,
    state: State,
}

enum State {
    Untried,
    Connected,
    Failed(DialFailure),
}

impl DialLog {
    /// Starts a new log for a host's addresses, replacing that of an earlier connection.
    pub fn begin(&self, addresses: &[IpAddr]) {
        *self.0.lock() = addresses.iter().map(|address| Dial { address: *address, state: State::Untried }).collect();
    }

    /// Records that an address is being dialled.
    pub fn record_dial(&self, number: usize) {
        self.set(number, State::Failed(DialFailure::NoAnswer));
    }

    /// Records that an address connected.
    pub fn record_connected(&self, number: usize) {
        self.set(number, State::Connected);
    }

    /// Records that an address failed.
    pub fn record_failure(&self, number: usize, error: &(dyn Error + 'static)) {
        let failure = match find_cause::<io::Error>(error).filter(|io| io.raw_os_error().is_some()) {
            Some(io) if io.kind() == io::ErrorKind::ConnectionRefused => DialFailure::Refused,
            Some(io) => DialFailure::Other(io.kind().to_string()),
            None => {
                let cause = root_cause(error);
                DialFailure::Other(clean(&cause.as_bytes()[..cause.len().min(CAUSE_BYTES_MAX)]))
            }
        };
        self.set(number, State::Failed(failure));
    }

    /// The note for the attempt's row, or `None` if only one address was dialled.
    pub fn note(&self) -> Option<Remark> {
        let dials = self.0.lock();
        if dials.iter().filter(|dial| !matches!(dial.state, State::Untried)).count() < 2 {
            return None;
        }
        let mut note = Dials { connected: None, failed: Vec::new(), more: 0 };
        for (number, dial) in dials.iter().enumerate() {
            let address = match Guard::default().check_ip(dial.address) {
                Ok(()) => Address::Public(dial.address),
                Err(_) => Address::Internal(number + 1),
            };
            match &dial.state {
                State::Untried => {}
                State::Connected => note.connected = note.connected.or(Some(address)),
                State::Failed(failure) if note.failed.len() < NAMED_MAX => note.failed.push((address, failure.clone())),
                State::Failed(_) => note.more += 1,
            }
        }
        Some(Remark::Dials(note))
    }

    fn set(&self, number: usize, state: State) {
        if let Some(dial) = self.0.lock().get_mut(number) {
            dial.state = state;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused() -> io::Error {
        io::Error::from_raw_os_error(rustix::io::Errno::CONNREFUSED.raw_os_error())
    }

    fn log(addresses: &[&str]) -> DialLog {
        let log = DialLog::default();
        log.begin(&addresses.iter().map(|text| text.parse().unwrap()).collect::<Vec<_>>());
        log
    }

    #[test]
    fn a_single_address_has_no_note() {
        let log = log(&["1.1.1.1", "1.0.0.1"]);
        log.record_dial(0);
        assert_eq!(log.note(), None);
        log.record_connected(0);
        assert_eq!(log.note(), None);
    }

    #[test]
    fn a_note_names_the_connected_address_and_the_failed_ones() {
        let log = log(&["2606:4700::1111", "1.1.1.1", "1.0.0.1", "8.8.8.8"]);
        (0..3).for_each(|number| log.record_dial(number));
        log.record_failure(1, &refused());
        assert_eq!(
            log.note().unwrap().to_string(),
            "tried 2606:4700::1111 (no answer), 1.1.1.1 (connection refused), 1.0.0.1 (no answer)"
        );
        log.record_connected(2);
        let expected = "connected to 1.0.0.1; also tried 2606:4700::1111 (no answer), 1.1.1.1 (connection refused)";
        assert_eq!(log.note().unwrap().to_string(), expected);
    }

    #[test]
    fn an_internal_address_is_not_named() {
        let log = log(&["10.0.0.1", "10.0.0.2"]);
        log.record_dial(0);
        log.record_dial(1);
        log.record_connected(1);
        assert_eq!(
            log.note().unwrap().to_string(),
            "connected to internal address 2; also tried internal address 1 (no answer)"
        );
    }

    #[test]
    fn the_length_of_a_note_is_limited() {
        let log = log(&["2001:4860:4860:4860:4860:4860:4860:8888"; 16]);
        for number in 0..16 {
            log.record_dial(number);
            log.record_failure(number, &io::Error::other("ä\n".repeat(1000)));
        }
        let note = log.note().unwrap().to_string();
        assert!(note.ends_with(" and 12 more") && note.len() < 600 && !note.contains('\n'), "{note}");
    }
}
