//! What a change of an endpoint's URL takes with it: the events, and the credentials.
//!
//! - Whoever chooses where events go can read them, so that needs `payloads:read`.
//! - Credentials belong to the origin for which they were entered. Nobody can read them, and a mistyped or hostile host must not
//!   get them by accident. A client certificate is not among them: its private key is never sent.

use recadero_core::store::records::Config;
use url::Url;

use super::requests::Patch;
use crate::{Caller, Code, Problem, ProblemReason};

/// The credentials that a patch would send to another origin without naming them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MovingCredentials {
    /// The scheme, host and port of the new URL.
    pub origin: String,
    /// The names of the custom headers.
    pub headers: Vec<String>,
    /// Whether the password or the access tokens are among them.
    pub has_auth: bool,
}

impl Patch {
    /// The credentials of a configuration that this patch moves. `None` if there are none.
    pub fn moving_credentials(&self, current: &Config) -> Option<MovingCredentials> {
        let origin = origin_of(self.url.as_deref()?)?;
        if origin_of(&current.url).as_ref() == Some(&origin) {
            return None;
        }
        let keeps_header = |name: &&String| match &self.headers {
            None => true,
            Some(None) => false,
            Some(Some(changes)) => !changes.keys().any(|changed| changed.eq_ignore_ascii_case(name)),
        };
        let headers: Vec<_> = current.headers.iter().map(|(name, _)| name).filter(keeps_header).cloned().collect();
        let has_auth = match (&current.auth, &self.auth) {
            (None, _) | (_, Some(None)) => false,
            (Some(_), None) => true,
            (Some(_), Some(Some(change))) => !change.has_secret(),
        };
        (has_auth || !headers.is_empty()).then_some(MovingCredentials { origin, headers, has_auth })
    }

    /// Makes the patch remove these credentials.
    pub fn remove_credentials(&mut self, credentials: MovingCredentials) {
        if !credentials.headers.is_empty() {
            let changes = self.headers.get_or_insert_default().get_or_insert_default();
            changes.extend(credentials.headers.into_iter().map(|name| (name, None)));
        }
        if credentials.has_auth {
            self.auth = Some(None);
        }
    }
}

/// Refuses a caller who may not choose where events go.
pub(super) fn authorize(caller: &Caller) -> Result<(), Problem> {
    if caller.may_choose_urls() {
        return Ok(());
    }
    let sentence = "this token lacks the scope payloads:read, which it needs to choose where events are sent";
    Err(Problem::with_field(Code::Forbidden, "url", sentence).with_reason(ProblemReason::UrlNeedsPayloads))
}

/// Refuses a patch that moves credentials without confirming that.
pub(super) fn require_confirmation(patch: &Patch, current: &Config) -> Result<(), Problem> {
    let Some(MovingCredentials { origin, headers, has_auth }) = patch.moving_credentials(current) else {
        return Ok(());
    };
    if patch.move_credentials {
        return Ok(());
    }
    let mut names: Vec<_> = headers.iter().map(|name| format!("the header {name}")).collect();
    if has_auth {
        names.push("the secret of auth".to_owned());
    }
    let sentence = format!(
        "{origin} would get credentials that were entered for another address: {}; send them again, remove them, or confirm \
         the move with move_credentials",
        names.join(", ")
    );
    Err(Problem::with_field(Code::Conflict, "move_credentials", sentence)
        .with_reason(ProblemReason::CredentialsWouldMove))
}

fn origin_of(url: &str) -> Option<String> {
    let url = Url::parse(&recadero_core::parsing::input::typed::clean(url)).ok()?;
    url.has_host().then(|| url.origin().ascii_serialization())
}
