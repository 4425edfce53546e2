//! Sends messages to an SMTP server.
//!
//! Each message has its own connection. Notices are rare, and a connection that was kept open would often be dead.
//!
//! Rejected: lettre's transport, of which this module uses only the connection. The transport gives up the whole
//! message when the server refuses one recipient, so the address of one former colleague would keep a notice from
//! everyone else. It also waits for replies without a time limit.

use std::fmt;
use std::mem::discriminant;
use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use lettre::Address;
use lettre::transport::smtp::authentication::{Credentials, DEFAULT_MECHANISMS};
use lettre::transport::smtp::client::{AsyncSmtpConnection, Certificate, CertificateStore, TlsParameters};
use lettre::transport::smtp::extension::ClientId;
use percent_encoding::percent_decode_str;
use recadero_core::security::renewal::Renewal;
use recadero_core::security::tls::advice;
use tokio::time::{Instant, timeout, timeout_at};
use url::{Host, Url};

use super::transaction::{Submission, one_line, try_envelope};
use crate::SendFailure;

/// The time limit until the server waits for the message.
const SEND_MAX: Duration = Duration::from_secs(13);

/// The time limit until its final reply, from the beginning. The notifier's own limit must not expire after the server has
/// accepted the message.
const CONFIRM_MAX: Duration = Duration::from_secs(crate::MAIL_SEND_MAX.as_secs() - 3);

/// The time limit for the `QUIT` command.
const QUIT_MAX: Duration = Duration::from_secs(1);

const WITHOUT_TLS: &str = "if the network is safe, add ?tls=none to RECADERO_SMTP_URL";

/// An SMTP server: `RECADERO_SMTP_URL`, which has the same form as the URLs of lettre. `Debug` does not show the
/// credentials.
#[derive(Clone)]
pub struct SmtpRelay {
    host: String,
    port: u16,
    security: Security,
    client_id: ClientId,
    /// Whether the URL gives the name for `EHLO`.
    has_own_name: bool,
    credentials: Option<Credentials>,
    renewal: Renewal<SmtpRelay>,
}

#[derive(Clone)]
enum Security {
    /// The URL does not say: STARTTLS if it works, and without it no password for another machine. A host name that no
    /// certificate can have has no parameters.
    Unstated(Option<TlsParameters>),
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
    #[error(
        "has an invalid parameter: smtp:// accepts tls=required, tls=opportunistic or tls=none, smtps:// accepts none"
    )]
    Parameter,
    /// A user without a password, the reverse, or invalid percent-encoding.
    #[error("needs both a user and a password, percent-encoded, or neither")]
    Credentials,
    /// The host cannot be verified with TLS.
    #[error("has a host name that cannot appear in a TLS certificate")]
    Host,
}

impl SmtpRelay {
    /// Parses `smtp[s]://[user:password@]host[:port][/ehlo-name][?tls=required|opportunistic|none]`.
    pub fn parse(text: &str) -> Result<Self, SmtpUrlError> {
        let url = Url::parse(text).map_err(|_| SmtpUrlError::Form)?;
        let host = match url.host().ok_or(SmtpUrlError::Form)? {
            Host::Domain(name) if !name.is_empty() => name.to_owned(),
            Host::Domain(_) => return Err(SmtpUrlError::Form),
            Host::Ipv4(address) => address.to_string(),
            Host::Ipv6(address) => address.to_string(),
        };
        let query = url.query().unwrap_or_default().to_ascii_lowercase();
        let parameters: Vec<_> = url::form_urlencoded::parse(query.as_bytes()).collect();
        let parameters: Vec<_> = parameters.iter().map(|(name, value)| (name.as_ref(), value.as_ref())).collect();
        let (security, port) = match (url.scheme(), parameters.as_slice()) {
            ("smtp", []) => (Security::Unstated(tls(&host, None).ok()), 25),
            ("smtp", [("tls", "none")]) => (Security::None, 25),
            ("smtp", [("tls", "required")]) => (Security::Required(tls(&host, None)?), 587),
            ("smtp", [("tls", "opportunistic")]) => (Security::Opportunistic(tls(&host, None)?), 587),
            ("smtps", []) => (Security::Wrapped(tls(&host, None)?), 465),
            ("smtp" | "smtps", _) => return Err(SmtpUrlError::Parameter),
            _ => return Err(SmtpUrlError::Form),
        };
        let client_id = match url.path().trim_matches('/') {
            "" => ClientId::default(),
            name if name.contains('/') => return Err(SmtpUrlError::Form),
            name => ClientId::Domain(name.to_owned()),
        };
        let credentials = credentials(&url)?;
        Ok(Self {
            host,
            port: url.port().unwrap_or(port),
            security,
            client_id,
            has_own_name: !url.path().trim_matches('/').is_empty(),
            credentials,
            renewal: Renewal::default(),
        })
    }

    /// Sets credentials that are not part of the URL. `None` if the URL contains some.
    pub fn with_credentials(self, username: String, password: String) -> Option<Self> {
        let credentials = Some(Credentials::new(username, password));
        self.credentials.is_none().then_some(Self { credentials, ..self })
    }

    /// Also trusts the root certificates in a PEM text. An error says in one line why that is not possible.
    pub fn with_roots(mut self, pem: &[u8]) -> Result<Self, String> {
        let roots = Certificate::from_pem(pem).map_err(|error| one_line(&error))?;
        match &mut self.security {
            Security::None | Security::Unstated(None) => return Err("has no effect without TLS".to_owned()),
            Security::Unstated(Some(parameters))
            | Security::Opportunistic(parameters)
            | Security::Required(parameters)
            | Security::Wrapped(parameters) => {
                *parameters = tls(&self.host, Some(roots)).map_err(|error| error.to_string())?
            }
        }
        Ok(self)
    }

    /// Lets new connections take their user, password and root certificates from `renewal`.
    #[must_use]
    pub fn renewing(self, renewal: Renewal<Self>) -> Self {
        Self { renewal, ..self }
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
        let connecting = timeout(SEND_MAX, self.connect(None)).await;
        let mut connection = connecting.map_err(|_| format!("no reply within {} s", SEND_MAX.as_secs()))??;
        let _ = timeout(QUIT_MAX, connection.quit()).await;
        Ok(())
    }

    /// Also offers the envelope of a message from the sender to itself, because many servers judge the client only at the
    /// first recipient. Returns the refusal of that recipient, unless it only says that there is no such mailbox.
    pub async fn check_envelope(&self, from: &Address) -> Result<Option<String>, String> {
        let checking = async {
            let mut connection = self.connect(Some(from)).await?;
            let refusal = try_envelope(&mut connection, from).await;
            let _ = timeout(QUIT_MAX, connection.quit()).await;
            refusal
        };
        timeout(SEND_MAX, checking).await.map_err(|_| format!("no reply within {} s", SEND_MAX.as_secs()))?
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
        let Submission { accepted, refused, is_unconfirmed } = self.submit(from, to, write).await?;
        let details: Vec<_> = refused.into_iter().map(|refusal| refusal.detail).collect();
        match accepted.as_slice() {
            _ if is_unconfirmed => Err(self.timed_out(CONFIRM_MAX)),
            [] => Err(SendFailure::NoticeRefused(details.join("; "))),
            _ => Ok(details),
        }
    }

    /// The same, with what became of each recipient.
    pub(super) async fn submit(
        &self,
        from: &Address,
        to: &[Address],
        write: impl FnOnce(&[Address]) -> Vec<u8>,
    ) -> Result<Submission, SendFailure> {
        let confirm_by = Instant::now() + CONFIRM_MAX;
        let beginning = async {
            let mut connection = self.connect(Some(from)).await.map_err(SendFailure::ChannelUnavailable)?;
            Submission::begin(&mut connection, from, to).await.map(|submission| (connection, submission))
        };
        let (mut connection, mut submission) =
            timeout(SEND_MAX, beginning).await.map_err(|_| self.timed_out(SEND_MAX))??;
        if !submission.accepted.is_empty() {
            match timeout_at(confirm_by, connection.message(&write(&submission.accepted))).await {
                Ok(reply) => submission.apply(reply)?,
                Err(_) => return Ok(Submission { is_unconfirmed: true, ..submission }),
            }
        }
        // The server may have accepted the message. An error must not repeat it now.
        let _ = timeout(QUIT_MAX, connection.quit()).await;
        Ok(submission)
    }

    fn timed_out(&self, limit: Duration) -> SendFailure {
        SendFailure::ChannelUnavailable(format!("{} did not accept the message within {limit:?}", self.address()))
    }

    async fn connect(&self, from: Option<&Address>) -> Result<AsyncSmtpConnection, String> {
        let mut relay = self.clone();
        if !self.has_own_name {
            relay.client_id = full_name(&self.client_id, from);
        }
        if let Some(renewed) = self.renewal.current() {
            relay.credentials = renewed.credentials;
            // The server and the kind of security stay those of the start.
            if renewed.host == self.host && discriminant(&renewed.security) == discriminant(&self.security) {
                relay.security = renewed.security;
            }
        }
        relay.sign_in().await.map_err(|error| match advice(&error, "RECADERO_SMTP_CA_FILE") {
            Some(advice) => format!("{error}; {advice}"),
            None => error,
        })
    }

    async fn sign_in(&self) -> Result<AsyncSmtpConnection, String> {
        let mut connection = self.open().await?;
        match &self.security {
            Security::Required(tls) => self.start_tls(&mut connection, tls).await?,
            Security::Opportunistic(tls) if connection.can_starttls() => self.start_tls(&mut connection, tls).await?,
            Security::Unstated(tls) => {
                let started = match tls.as_ref().filter(|_| connection.can_starttls()) {
                    Some(tls) => self.start_tls(&mut connection, tls).await.map_err(Some),
                    None => Err(None),
                };
                match started {
                    Err(error) if self.credentials.is_some() && !self.is_loopback() => {
                        let cause = error.unwrap_or_else(|| "the server does not offer STARTTLS".to_owned());
                        return Err(format!("the password is not sent without TLS: {cause}; {WITHOUT_TLS}"));
                    }
                    // Many internal relays have a certificate of their own, and there is no password to protect.
                    Err(Some(error)) => {
                        tracing::warn!(server = self.address(), error, "STARTTLS failed; continuing without TLS");
                        connection = self.open().await?;
                    }
                    Ok(()) | Err(None) => {}
                }
            }
            Security::Opportunistic(_) | Security::None | Security::Wrapped(_) => {}
        }
        if let Some(credentials) = &self.credentials {
            connection.auth(DEFAULT_MECHANISMS, credentials).await.map_err(|error| one_line(&error))?;
        }
        Ok(connection)
    }

    async fn open(&self) -> Result<AsyncSmtpConnection, String> {
        let address = (self.host.as_str(), self.port);
        let wrapper = if let Security::Wrapped(tls) = &self.security { Some(tls.clone()) } else { None };
        let opening = AsyncSmtpConnection::connect_tokio1(address, Some(SEND_MAX), &self.client_id, wrapper, None);
        opening.await.map_err(|error| one_line(&error))
    }

    async fn start_tls(&self, connection: &mut AsyncSmtpConnection, tls: &TlsParameters) -> Result<(), String> {
        connection.starttls(tls.clone(), &self.client_id).await.map_err(|error| one_line(&error))
    }

    fn is_loopback(&self) -> bool {
        self.host.parse().map_or(self.host.eq_ignore_ascii_case("localhost"), |ip: IpAddr| ip.is_loopback())
    }
}

impl fmt::Debug for SmtpRelay {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SmtpRelay({}:{})", self.host, self.port)
    }
}

/// The name for `EHLO`. RFC 5321 (4.1.4) asks for a full name or an address, and a container's host name is neither.
fn full_name(host: &ClientId, from: Option<&Address>) -> ClientId {
    match (host, from.map(Address::domain)) {
        (ClientId::Domain(name), _) if name.contains('.') => host.clone(),
        (_, Some(domain)) if domain.contains('.') => ClientId::Domain(domain.to_owned()),
        _ => ClientId::Ipv4(Ipv4Addr::LOCALHOST),
    }
}

fn tls(host: &str, extra_roots: Option<Certificate>) -> Result<TlsParameters, SmtpUrlError> {
    // As for deliveries: the system's root certificates, or Mozilla's if the system has none.
    let store = if rustls_native_certs::load_native_certs().certs.is_empty() {
        CertificateStore::WebpkiRoots
    } else {
        CertificateStore::Default
    };
    rustls::pki_types::ServerName::try_from(host).map_err(|_| SmtpUrlError::Host)?;
    let mut builder = TlsParameters::builder(host.to_owned()).certificate_store(store);
    if let Some(roots) = extra_roots {
        builder = builder.add_root_certificate(roots);
    }
    builder.build().map_err(|_| SmtpUrlError::Host)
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
