//! Writes an e-mail as a message of RFC 5322.
//!
//! Header injection is impossible, because lettre encodes the value of every header.

use std::fmt;
use std::time::{Duration, UNIX_EPOCH};

use lettre::Address;
use lettre::message::header::{HeaderName, HeaderValue};
use lettre::message::{Mailbox, Message, MultiPart};
use recadero_core::reporting::notice::Notice;

use crate::mail::EmailBody;

/// The sender of e-mails: `RECADERO_MAIL_FROM`, as `name@host` or `Name <name@host>`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Sender(Mailbox);

impl Sender {
    /// Parses a sender. Returns `None` if the text has another form, or if the address would need `SMTPUTF8`, which not
    /// every server supports.
    pub fn parse(text: &str) -> Option<Self> {
        let (name, address) = match text.strip_suffix('>').and_then(|text| text.rsplit_once('<')) {
            Some((name, address)) => (Some(name.trim().trim_matches('"').to_owned()), address),
            None => (None, text),
        };
        let address = ascii_address(address)?;
        let is_valid =
            |name: &String| !name.is_empty() && !name.contains(|c: char| c.is_control() || "<>\"".contains(c));
        if !name.as_ref().is_none_or(is_valid) {
            return None;
        }
        Some(Self(Mailbox::new(name, address)))
    }

    /// The address without the name.
    pub fn address(&self) -> &Address {
        &self.0.email
    }
}

impl fmt::Display for Sender {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Parses a recipient's address and converts its domain to ASCII (IDNA). Returns `None` if SMTP cannot carry the
/// address.
pub fn address(text: &str) -> Option<Address> {
    let (local, domain) = text.rsplit_once('@')?;
    let domain = if domain.is_ascii() { domain.to_owned() } else { url::Host::parse(domain).ok()?.to_string() };
    Address::new(local, domain).ok()
}

fn ascii_address(text: &str) -> Option<Address> {
    address(text).filter(|address| AsRef::<str>::as_ref(address).is_ascii())
}

/// Writes the message. `Message-ID` and `Date` are those of the notice, so they are the same whenever it is repeated.
pub fn write(notice: &Notice, from: &Sender, to: &[Address], body: &EmailBody) -> Vec<u8> {
    let id = format!("<{}@{}>", notice.id, from.address().domain());
    // Suppresses out-of-office replies (RFC 3834).
    let auto_submitted =
        HeaderValue::new(HeaderName::new_from_ascii_str("Auto-Submitted"), "auto-generated".to_owned());
    let mut message = Message::builder()
        .from(from.0.clone())
        .message_id(Some(id))
        .date(UNIX_EPOCH + Duration::from_millis(notice.at_ms))
        .subject(body.subject.as_str())
        .raw_header(auto_submitted);
    for address in to {
        message = message.to(address.clone().into());
    }
    let parts = MultiPart::alternative_plain_html(body.text.clone(), body.html.clone());
    message.multipart(parts).expect("the message has a sender and recipients").formatted()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sender_is_an_address_with_or_without_a_name() {
        let address_of = |text| Sender::parse(text).map(|sender| sender.address().to_string());
        assert_eq!(address_of("hooks@example.com").as_deref(), Some("hooks@example.com"));
        assert_eq!(address_of("Acme, Inc. <hooks@example.com>").as_deref(), Some("hooks@example.com"));
        assert_eq!(address_of("\"Webhooks\" <hooks@münchen.example>").as_deref(), Some("hooks@xn--mnchen-3ya.example"));
        for invalid in
            ["a", "<a@b.example", "a@b.example, c@d.example", "josé@b.example", "A\r\nBcc: x@y.z <a@b.example>"]
        {
            assert_eq!(address_of(invalid), None, "{invalid:?}");
        }
    }
}
