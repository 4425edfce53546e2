//! What a workspace token may do in its workspace.

use crate::{Caller, Code, Problem};

/// A set of scopes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Scopes(u8);

/// The scopes by name, in the order of the contract.
pub(crate) const NAMES: [(&str, Scopes); 4] = [
    ("endpoints:read", Scopes::ENDPOINTS_READ),
    ("endpoints:write", Scopes::ENDPOINTS_WRITE),
    ("payloads:read", Scopes::PAYLOADS_READ),
    ("events:publish", Scopes::EVENTS_PUBLISH),
];

impl Scopes {
    /// See endpoints, their logs and the workspace's settings.
    pub const ENDPOINTS_READ: Self = Self(1);
    /// Change endpoints, except for their URLs, and resend events. Includes [`Self::ENDPOINTS_READ`], because responses contain the endpoint.
    pub const ENDPOINTS_WRITE: Self = Self(1 | 2);
    /// See the payloads of events, and the responses of receivers.
    pub const PAYLOADS_READ: Self = Self(4);
    /// Publish events.
    pub const EVENTS_PUBLISH: Self = Self(8);
    /// What a read-only token may do.
    pub const READ_ONLY: Self = Self::ENDPOINTS_READ.and(Self::PAYLOADS_READ);
    /// What a workspace token may do by default: everything but publishing. This includes choosing where events go.
    pub const MANAGE: Self = Self::ENDPOINTS_WRITE.and(Self::PAYLOADS_READ);
    /// Everything in the workspace.
    pub const ALL: Self = Self(15);

    /// These scopes and others.
    #[must_use]
    pub const fn and(self, others: Self) -> Self {
        Self(self.0 | others.0)
    }

    /// Whether these include all of the others.
    pub fn include(self, others: Self) -> bool {
        self.0 & others.0 == others.0
    }

    /// The names of the scopes. Those that another one includes are left out.
    pub fn names(self) -> impl Iterator<Item = &'static str> {
        let is_named = move |scope: Self| self.include(scope) && !(scope == Self::ENDPOINTS_READ && self.writes());
        NAMES.into_iter().filter(move |(_, scope)| is_named(*scope)).map(|(name, _)| name)
    }

    /// What whoever creates a token with these scopes may not expect.
    pub(crate) fn warnings(self) -> Vec<&'static str> {
        let warning = "without payloads:read, this token cannot create endpoints or change their URLs";
        if self.writes() && !self.include(Self::PAYLOADS_READ) { vec![warning] } else { Vec::new() }
    }

    /// The names of those that a caller does not have.
    pub(crate) fn names_lacked_by(self, caller: &Caller) -> Vec<&'static str> {
        let lacked = NAMES.into_iter().filter(|(_, scope)| self.include(*scope) && !caller.has(*scope));
        lacked.map(|(name, _)| name).collect()
    }

    fn writes(self) -> bool {
        self.include(Self::ENDPOINTS_WRITE)
    }

    /// Parses the names of a request.
    pub fn parse(names: &[String]) -> Result<Self, Problem> {
        let invalid = |sentence: String| Problem::with_field(Code::InvalidBody, "scopes", sentence);
        let known = || NAMES.map(|(name, _)| name).join(", ");
        if names.is_empty() {
            return Err(invalid(format!("is empty; the scopes are {}", known())));
        }
        names.iter().try_fold(Self(0), |scopes, name| match NAMES.iter().find(|(known, _)| known == name) {
            Some((_, scope)) => Ok(scopes.and(*scope)),
            None => Err(invalid(format!("{name:?} is not a scope; the scopes are {}", known()))),
        })
    }

    /// The set as a byte, for a token.
    pub(crate) fn to_byte(self) -> u8 {
        self.0
    }

    /// The set of a byte. `None` if no token has it.
    pub(crate) fn from_byte(byte: u8) -> Option<Self> {
        let scopes = Self(byte);
        let is_known = byte > 0 && Self::ALL.include(scopes) && (byte & 2 == 0 || scopes.writes());
        is_known.then_some(scopes)
    }
}
