//! Sends messages to an SMTP server.
//!
//! Each message has its own connection. Notices are rare, and a connection that was kept open would often be dead.
//!
//! Rejected: lettre's transport, of which this module uses only the connection. The transport gives up the whole
//! message when the server refuses one recipient, so the address of one former colleague would keep a notice from
//! everyone else. It also waits for replies without a time limit.

use std::fmt;
use std::time::Duration;

use lettre::Address;
use lettre::transport::smtp::Error;
use lettre::transport::smtp::authentication::{Credentials, DEFAULT_MECHANISMS};
use lettre::transport::smtp::client::{AsyncSmtpConnection, CertificateStore, TlsParameters};
use lettre::transport::smtp::commands::{Data, Mail, Rcpt};
use lettre::transport::smtp::extension::{ClientId, Extension, MailBodyParameter, MailParameter};
use percent_encoding::percent_decode_str;
use recadero_core::decide::text;
use url::{Host, Url};

use crate::SendFailure;

/// The time limit for sending a message. Together with [`QUIT_MAX`] it is shorter than the notifier's limit of 15
/// seconds, which must not expire after the server has accepted the message.
const SEND_MAX: Duration = Duration::from_secs(13);

/// The time limit for the `QUIT` command.
const QUIT_MAX: Duration = Duration::from_secs(1);

/// The maximum length of an error in the log, in characters.
const ERROR_CHARS_MAX: usize = 300;

/// An SMTP server: `RECADERO_SMTP_URL`, which has the same form as the URLs of lettre. `Debug` does not show the
/// credentials.
#[derive(Clone)]
pub struct SmtpRelay {
    host: String,
    port: u16,
    security: Security,
    client_id: ClientId,
    credentials: Option<Credentials>,
}

#[derive(Clone)]
enum Security {
    /// No TLS, for a server on the same machine or in a private network.
    None,
    /// STARTTLS if the server supports it.
    Opportunistic(TlsParameters),
    /// STARTTLS, or the message is not sent.
    Required(TlsParameters),
    /// TLS from the first byte.
    Wrapped(TlsParameters),
}

/// Why a URL is invalid. The message never contains the URL, which may include a password.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum SmtpUrlError {
    /// Not an SMTP URL.
    #[error("is not an SMTP URL; write smtp://user:password@host:587?tls=required or smtps://host")]
    Form,
    /// Another value of `tls`, or another parameter.
    #[error("has an invalid parameter: smtp:// accepts tls=required or tls=opportunistic, smtps:// accepts none")]
    Parameter,
    /// A user without a password, the reverse, or invalid percent-encoding.
    #[error("needs both a user and a password, percent-encoded, or neither")]
    Credentials,
    /// The host cannot be verified with TLS.
    #[error("has a host name that cannot appear in a TLS certificate")]
    Host,
}

impl SmtpRelay {
    /// Parses `smtp[s]://[user:password@]host[:port][/ehlo-name][?tls=required|opportunistic]`.
    pub fn parse(text: &str) -> Result<Self, SmtpUrlError> {
        let url = Url::parse(text).map_err(|_| SmtpUrlError::Form)?;
        let host = match url.host().ok_or(SmtpUrlError::Form)? {
            Host::Domain(name) if !name.is_empty() => name.to_owned(),
            Host::Domain(_) => return Err(SmtpUrlError::Form),
            Host::Ipv4(address) => address.to_string(),
            Host::Ipv6(address) => address.to_string(),
        };
        let parameters: Vec<_> = url.query_pairs().collect();
        let parameters: Vec<_> = parameters.iter().map(|(name, value)| (name.as_ref(), value.as_ref())).collect();
        let (security, port) = match (url.scheme(), parameters.as_slice()) {
            ("smtp", []) => (Security::None, 25),
            ("smtp", [("tls", "required")]) => (Security::Required(tls(&host)?), 587),
            ("smtp", [("tls", "opportunistic")]) => (Security::Opportunistic(tls(&host)?), 587),
            ("smtps", []) => (Security::Wrapped(tls(&host)?), 465),
            ("smtp" | "smtps", _) => return Err(SmtpUrlError::Parameter),
            _ => return Err(SmtpUrlError::Form),
        };
        let client_id = match url.path().trim_matches('/') {
            "" => ClientId::default(),
            name if name.contains('/') => return Err(SmtpUrlError::Form),
            name => ClientId::Domain(name.to_owned()),
        };
        let credentials = credentials(&url)?;
        Ok(Self { host, port: url.port().unwrap_or(port), security, client_id, credentials })
    }

    /// Sets credentials that are not part of the URL. `None` if the URL contains some.
    pub fn with_credentials(self, username: String, password: String) -> Option<Self> {
        let credentials = Some(Credentials::new(username, password));
        self.credentials.is_none().then_some(Self { credentials, ..self })
    }

    /// Host and port, for messages.
    pub fn address(&self) -> String {
        format!("{}:{}", self.host, self.port)
    }

    /// Connects and signs in, without sending a message.
    ///
    /// # Errors
    /// Returns what failed, in one line.
    pub async fn check(&self) -> Result<(), String> {
        let connecting = tokio::time::timeout(SEND_MAX, self.connect()).await;
        let mut connection =
            connecting.map_err(|_| format!("no reply within {} s", SEND_MAX.as_secs()))?.map_err(one_line)?;
        let _ = tokio::time::timeout(QUIT_MAX, connection.quit()).await;
        Ok(())
    }

    /// Sends one message to the recipients that the server accepts, and returns an error for each of the others.
    /// `write` makes the message for the accepted recipients.
    ///
    /// # Errors
    ///
    /// After an error, the message was not delivered, or its delivery is uncertain.
    ///
    /// - [`SendFailure::NoticeRefused`]: the server refused the message or all of its recipients. It would accept
    ///   others.
    /// - [`SendFailure::ChannelUnavailable`]: any other error, also if the server's final reply was lost.
    pub async fn send(
        &self,
        from: &Address,
        to: &[Address],
        write: impl FnOnce(&[Address]) -> Vec<u8>,
    ) -> Result<Vec<String>, SendFailure> {
        let sending = async {
            let mut connection = self.connect().await.map_err(unavailable)?;
            let refusals = transact(&mut connection, from, to, write).await?;
            Ok::<_, SendFailure>((connection, refusals))
        };
        let timed_out = |_| {
            let detail = format!("{}:{} did not accept the message within {SEND_MAX:?}", self.host, self.port);
            SendFailure::ChannelUnavailable(detail)
        };
        let (mut connection, refusals) = tokio::time::timeout(SEND_MAX, sending).await.map_err(timed_out)??;
        // The server has accepted the message. An error must not repeat it now.
        let _ = tokio::time::timeout(QUIT_MAX, connection.quit()).await;
        Ok(refusals)
    }

    async fn connect(&self) -> Result<AsyncSmtpConnection, Error> {
        let address = (self.host.as_str(), self.port);
        let wrapper = if let Security::Wrapped(tls) = &self.security { Some(tls.clone()) } else { None };
        let mut connection =
            AsyncSmtpConnection::connect_tokio1(address, Some(SEND_MAX), &self.client_id, wrapper, None).await?;
        match &self.security {
            Security::Required(tls) => connection.starttls(tls.clone(), &self.client_id).await?,
            Security::Opportunistic(tls) if connection.can_starttls() => {
                connection.starttls(tls.clone(), &self.client_id).await?;
            }
            Security::Opportunistic(_) | Security::None | Security::Wrapped(_) => {}
        }
        if let Some(credentials) = &self.credentials {
            connection.auth(DEFAULT_MECHANISMS, credentials).await?;
        }
        Ok(connection)
    }
}

impl fmt::Debug for SmtpRelay {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SmtpRelay({}:{})", self.host, self.port)
    }
}

/// Sends one message in one transaction. Returns an error for each refused recipient, or fails if all are refused.
async fn transact(
    connection: &mut AsyncSmtpConnection,
    from: &Address,
    to: &[Address],
    write: impl FnOnce(&[Address]) -> Vec<u8>,
) -> Result<Vec<String>, SendFailure> {
    let mut refusals = Vec::new();
    let (mut recipients, non_ascii) = to.iter().cloned().partition::<Vec<_>, _>(is_ascii);
    let mut parameters = Vec::new();
    if connection.server_info().supports_feature(Extension::SmtpUtfEight) && !non_ascii.is_empty() {
        recipients.extend(non_ascii);
        parameters = vec![MailParameter::SmtpUtfEight, MailParameter::Body(MailBodyParameter::EightBitMime)];
    } else if !non_ascii.is_empty() {
        refusals.push("the server does not support non-ASCII addresses (SMTPUTF8)".to_owned());
    }
    connection.command(Mail::new(Some(from.clone()), parameters)).await.map_err(unavailable)?;
    let mut accepted = Vec::new();
    for address in recipients {
        match connection.command(Rcpt::new(address.clone(), Vec::new())).await {
            Ok(_) => accepted.push(address),
            // A reply refuses this recipient. Without a reply, the connection has failed.
            Err(error) if error.status().is_some() => refusals.push(one_line(error)),
            Err(error) => return Err(unavailable(error)),
        }
    }
    if accepted.is_empty() {
        let detail = refusals.pop().unwrap_or_else(|| "no valid recipient address".to_owned());
        return Err(SendFailure::NoticeRefused(detail));
    }
    connection.command(Data).await.map_err(refused_or_unavailable)?;
    connection.message(&write(&accepted)).await.map_err(refused_or_unavailable)?;
    Ok(refusals)
}

fn unavailable(error: Error) -> SendFailure {
    SendFailure::ChannelUnavailable(one_line(error))
}

/// A reply refuses this message. Without a reply, the connection has failed.
fn refused_or_unavailable(error: Error) -> SendFailure {
    match error.status() {
        Some(_) => SendFailure::NoticeRefused(one_line(error)),
        None => unavailable(error),
    }
}

fn is_ascii(address: &Address) -> bool {
    AsRef::<str>::as_ref(address).is_ascii()
}

fn tls(host: &str) -> Result<TlsParameters, SmtpUrlError> {
    // As for deliveries: the system's root certificates, or Mozilla's if the system has none.
    let store = if rustls_native_certs::load_native_certs().certs.is_empty() {
        CertificateStore::WebpkiRoots
    } else {
        CertificateStore::Default
    };
    rustls::pki_types::ServerName::try_from(host).map_err(|_| SmtpUrlError::Host)?;
    TlsParameters::builder(host.to_owned()).certificate_store(store).build().map_err(|_| SmtpUrlError::Host)
}

fn credentials(url: &Url) -> Result<Option<Credentials>, SmtpUrlError> {
    let decode = |text: &str| {
        percent_decode_str(text).decode_utf8().map(|text| text.into_owned()).map_err(|_| SmtpUrlError::Credentials)
    };
    match (url.username(), url.password().unwrap_or_default()) {
        ("", "") => Ok(None),
        ("", _) | (_, "") => Err(SmtpUrlError::Credentials),
        (user, password) => Ok(Some(Credentials::new(decode(user)?, decode(password)?))),
    }
}

fn one_line(error: Error) -> String {
    text::one_line(&error.to_string(), ERROR_CHARS_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_have_the_same_form_as_in_lettre() {
        let port = |text| SmtpRelay::parse(text).map(|relay| relay.port);
        assert_eq!(port("smtp://mail.example.com"), Ok(25));
        assert_eq!(port("smtp://mail.example.com?tls=required"), Ok(587));
        assert_eq!(port("smtp://u:p%40ss@mail.example.com:2525/me.example.com?tls=opportunistic"), Ok(2525));
        assert_eq!(port("smtps://u:p@[::1]"), Ok(465));
        let relay = SmtpRelay::parse("smtp://u%40corp:p%40ss@[::1]:26/me.example.com").expect("a valid URL");
        assert_eq!(relay.credentials, Some(Credentials::new("u@corp".to_owned(), "p@ss".to_owned())));
        assert_eq!((relay.host.as_str(), relay.client_id), ("::1", ClientId::Domain("me.example.com".to_owned())));
    }

    #[test]
    fn mistakes_that_lettre_would_ignore_or_report_later_are_refused() {
        for (text, error) in [
            ("mail.example.com:25", SmtpUrlError::Form),
            ("http://mail.example.com", SmtpUrlError::Form),
            ("smtp://", SmtpUrlError::Form),
            ("smtp://h/a/b", SmtpUrlError::Form),
            ("smtp://h?tls=yes", SmtpUrlError::Parameter),
            ("smtp://h?tls=required&x=1", SmtpUrlError::Parameter),
            ("smtps://h?tls=required", SmtpUrlError::Parameter),
            ("smtp://user@h", SmtpUrlError::Credentials),
            ("smtp://user:%ff@h", SmtpUrlError::Credentials),
            ("smtps://a%20b", SmtpUrlError::Host),
        ] {
            assert_eq!(SmtpRelay::parse(text).map(|_| ()), Err(error), "{text}");
        }
    }

    #[test]
    fn debug_does_not_show_credentials() {
        let relay = SmtpRelay::parse("smtp://user:sw0rdfish@h:25").expect("a valid URL");
        assert_eq!(format!("{relay:?}"), "SmtpRelay(h:25)");
    }
}
