//! Records which of a host's addresses an attempt dialled, for its row in the attempts log.
//!
//! Customers read this log and must not learn which address an internal name has. An address that is permitted only by
//! `RECADERO_ALLOW_NETS` is therefore not named.

use std::error::Error;
use std::io;
use std::net::IpAddr;
use std::sync::{Mutex, MutexGuard, PoisonError};

use recadero_core::webhook::guard::Guard;

use crate::error::{find_cause, root_cause};
use crate::excerpt::clean;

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

#[derive(Clone, PartialEq, Eq)]
enum State {
    Untried,
    Unanswered,
    Connected,
    Failed(String),
}

impl DialLog {
    /// Starts a new log for a host's addresses, replacing that of an earlier connection.
    pub fn begin(&self, addresses: &[IpAddr]) {
        *self.lock() = addresses.iter().map(|address| Dial { address: *address, state: State::Untried }).collect();
    }

    /// Records that an address is being dialled.
    pub fn record_dial(&self, number: usize) {
        self.set(number, State::Unanswered);
    }

    /// Records that an address connected.
    pub fn record_connected(&self, number: usize) {
        self.set(number, State::Connected);
    }

    /// Records that an address failed.
    pub fn record_failure(&self, number: usize, error: &(dyn Error + 'static)) {
        let cause = match find_cause::<io::Error>(error) {
            Some(io) if io.raw_os_error().is_some() => io.kind().to_string(),
            _ => root_cause(error),
        };
        let end = cause.len().min(CAUSE_BYTES_MAX);
        self.set(number, State::Failed(clean(&cause.as_bytes()[..end])));
    }

    /// The note for the attempt's row, or `None` if only one address was dialled.
    pub fn note(&self) -> Option<String> {
        let dials = self.lock();
        let tried: Vec<_> = dials.iter().enumerate().filter(|(_, dial)| dial.state != State::Untried).collect();
        if tried.len() < 2 {
            return None;
        }
        let failures: Vec<_> = tried.iter().filter_map(|(number, dial)| dial.describe_failure(*number)).collect();
        let named = failures[..failures.len().min(NAMED_MAX)].join(", ");
        let more = match failures.len().saturating_sub(NAMED_MAX) {
            0 => String::new(),
            more => format!(" and {more} more"),
        };
        let connected = tried.iter().find(|(_, dial)| dial.state == State::Connected);
        Some(match connected {
            Some((number, dial)) => format!("connected to {}; also tried {named}{more}", dial.name(*number)),
            None => format!("tried {named}{more}"),
        })
    }

    fn set(&self, number: usize, state: State) {
        if let Some(dial) = self.lock().get_mut(number) {
            dial.state = state;
        }
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Dial>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Dial {
    fn name(&self, number: usize) -> String {
        match Guard::default().check_ip(self.address) {
            Ok(()) => self.address.to_string(),
            Err(_) => format!("internal address {}", number + 1),
        }
    }

    /// The address and why it did not connect.
    fn describe_failure(&self, number: usize) -> Option<String> {
        let cause = match &self.state {
            State::Untried | State::Connected => return None,
            State::Unanswered => "no answer",
            State::Failed(cause) => cause,
        };
        Some(format!("{} ({cause})", self.name(number)))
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
            log.note().unwrap(),
            "tried 2606:4700::1111 (no answer), 1.1.1.1 (connection refused), 1.0.0.1 (no answer)"
        );
        log.record_connected(2);
        let expected = "connected to 1.0.0.1; also tried 2606:4700::1111 (no answer), 1.1.1.1 (connection refused)";
        assert_eq!(log.note().unwrap(), expected);
    }

    #[test]
    fn an_internal_address_is_not_named() {
        let log = log(&["10.0.0.1", "10.0.0.2"]);
        log.record_dial(0);
        log.record_dial(1);
        log.record_connected(1);
        assert_eq!(log.note().unwrap(), "connected to internal address 2; also tried internal address 1 (no answer)");
    }

    #[test]
    fn the_length_of_a_note_is_limited() {
        let log = log(&["2001:4860:4860:4860:4860:4860:4860:8888"; 16]);
        for number in 0..16 {
            log.record_dial(number);
            log.record_failure(number, &io::Error::other("ä\n".repeat(1000)));
        }
        let note = log.note().unwrap();
        assert!(note.ends_with(" and 12 more") && note.len() < 600 && !note.contains('\n'), "{note}");
    }
}
