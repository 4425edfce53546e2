//! Hands one message to an SMTP server, and sorts its recipients by the replies.

use lettre::Address;
use lettre::transport::smtp::Error;
use lettre::transport::smtp::client::AsyncSmtpConnection;
use lettre::transport::smtp::commands::{Data, Mail, Rcpt};
use lettre::transport::smtp::extension::{Extension, MailBodyParameter, MailParameter};
use recadero_core::parsing::text;

use crate::SendFailure;

/// The maximum length of an error in the log, in characters.
const ERROR_CHARS_MAX: usize = 300;

/// What became of the recipients of a message.
#[derive(Default)]
pub struct Submission {
    pub accepted: Vec<Address>,
    pub refused: Vec<Refusal>,
    /// Whether the server has the whole message, but its final reply did not arrive in time.
    pub is_unconfirmed: bool,
}

/// A recipient that does not get the message.
pub struct Refusal {
    pub address: Address,
    /// The server's reply, in one line.
    pub detail: String,
    /// Whether another try would have the same result.
    pub is_final: bool,
}

impl Submission {
    /// Sends the envelope. If a recipient is accepted, the server then waits for the message.
    pub async fn begin(
        connection: &mut AsyncSmtpConnection,
        from: &Address,
        to: &[Address],
    ) -> Result<Self, SendFailure> {
        let mut submission = Self::default();
        let is_ascii = |address: &Address| AsRef::<str>::as_ref(address).is_ascii();
        let (mut recipients, non_ascii) = to.iter().cloned().partition::<Vec<_>, _>(is_ascii);
        let mut parameters = Vec::new();
        if connection.server_info().supports_feature(Extension::SmtpUtfEight) && !non_ascii.is_empty() {
            recipients.extend(non_ascii);
            parameters = vec![MailParameter::SmtpUtfEight, MailParameter::Body(MailBodyParameter::EightBitMime)];
        } else {
            let detail = "the server does not support non-ASCII addresses (SMTPUTF8)";
            let refuse = |address| Refusal { address, detail: detail.to_owned(), is_final: true };
            submission.refused.extend(non_ascii.into_iter().map(refuse));
        }
        connection.command(Mail::new(Some(from.clone()), parameters)).await.map_err(|error| unavailable(&error))?;
        for address in recipients {
            match connection.command(Rcpt::new(address.clone(), Vec::new())).await {
                Ok(_) => submission.accepted.push(address),
                Err(error) => {
                    let refusal = refusal(address, &error)?;
                    submission.refused.push(Refusal { is_final: is_no_mailbox(&error), ..refusal });
                }
            }
        }
        if !submission.accepted.is_empty() {
            submission.apply(connection.command(Data).await)?;
        }
        Ok(submission)
    }

    /// Applies a reply that concerns the whole message.
    pub fn apply<T>(&mut self, reply: Result<T, Error>) -> Result<(), SendFailure> {
        let Err(error) = reply else { return Ok(()) };
        for address in self.accepted.drain(..) {
            self.refused.push(refusal(address, &error)?);
        }
        Ok(())
    }
}

/// See [`SmtpRelay::check_envelope`](super::SmtpRelay::check_envelope).
pub async fn try_envelope(connection: &mut AsyncSmtpConnection, from: &Address) -> Result<Option<String>, String> {
    connection.command(Mail::new(Some(from.clone()), Vec::new())).await.map_err(|error| one_line(&error))?;
    match connection.command(Rcpt::new(from.clone(), Vec::new())).await {
        Err(error) if !is_no_mailbox(&error) => Ok(Some(one_line(&error))),
        _ => Ok(None),
    }
}

/// Without a reply, the connection has failed.
fn refusal(address: Address, error: &Error) -> Result<Refusal, SendFailure> {
    error.status().ok_or_else(|| unavailable(error))?;
    Ok(Refusal { address, detail: one_line(error), is_final: false })
}

/// Whether a reply to `RCPT` says that the recipient does not exist. Servers use the same codes for what the operator can
/// mend: a policy, the name in `EHLO`, the sender's address, a quota (RFC 3463) and relaying.
fn is_no_mailbox(error: &Error) -> bool {
    let detail = one_line(error).to_ascii_lowercase();
    let is_about_us = [" 5.7.", " 5.1.7", " 5.1.8", " 5.4.5", "sender", "quota", "relay", "helo ", "ehlo "]
        .iter()
        .any(|it| detail.contains(it));
    error.status().is_some_and(|status| matches!(u16::from(status), 550 | 551 | 553)) && !is_about_us
}

fn unavailable(error: &Error) -> SendFailure {
    SendFailure::ChannelUnavailable(one_line(error))
}

pub fn one_line(error: &Error) -> String {
    text::one_line(&error.to_string(), ERROR_CHARS_MAX)
}
