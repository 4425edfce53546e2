//! The message about the result of a form, shown once on the page that the form redirects to.
//!
//! It is stored in a cookie with a MAC of the session, so that others cannot make the console show their messages.

use std::time::Duration;

use recadero_api::console::console_session::Session;
use recadero_core::names;

pub const COOKIE: &str = "recadero_flash";

/// How long a message waits to be shown.
pub const LIFETIME: Duration = Duration::from_secs(60);

/// The longest text, in characters. A cookie has at most 4 KiB.
const CHARS_MAX: usize = 300;

/// The length of a MAC: 32 bytes in Base64.
const MAC_CHARS: usize = 43;

names! {
    /// What came of a form. Its name is the class of the message on the page.
    #[derive(Clone, Copy, PartialEq, Eq)]
    pub enum Severity {
        Success = "good",
        /// It was done, but the user should know or do something else.
        Warning = "warn",
        Failure = "bad",
    }
    with parse;
}

#[derive(Clone)]
pub struct Flash {
    pub severity: Severity,
    pub text: String,
}

impl Flash {
    pub fn success(text: impl Into<String>) -> Self {
        Self { severity: Severity::Success, text: text.into() }
    }

    pub fn warning(text: impl Into<String>) -> Self {
        Self { severity: Severity::Warning, text: text.into() }
    }

    pub fn failure(text: impl Into<String>) -> Self {
        Self { severity: Severity::Failure, text: text.into() }
    }

    pub fn to_cookie(&self, session: &Session) -> String {
        let text: String = self.text.chars().take(CHARS_MAX).collect();
        let content = format!("{} {text}", self.severity.as_str());
        format!("{}{content}", session.mac(content.as_bytes()))
    }

    /// Reads a cookie. Returns `None` if it was not made for this session.
    pub fn from_cookie(session: &Session, value: &str) -> Option<Self> {
        let (mac, content) = value.split_at_checked(MAC_CHARS)?;
        let (class, text) = content.split_once(' ')?;
        let severity = Severity::parse(class)?;
        session.verify_mac(content.as_bytes(), mac).then(|| Self { severity, text: text.to_owned() })
    }
}
