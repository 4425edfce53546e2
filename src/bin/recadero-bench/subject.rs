//! The program that is measured.

use std::fmt;

/// A program that delivers events.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Subject {
    /// `recadero serve`.
    Service,
    /// `recadero serve`, with the same events in the messages of a source.
    Mapped,
    /// The minimal program that the service is compared with.
    Forwarder,
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Service => "recadero serve",
            Self::Mapped => "with a mapping",
            Self::Forwarder => "bare forwarder",
        })
    }
}
