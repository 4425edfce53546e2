//! Maps an error of the HTTP client to a [`FailureReason`] and a [`Remark`] for the endpoint's owner.
//!
//! The client's own error only says "error sending request". The cause is further down its chain of sources, and the
//! first known one decides.
//!
//! The remark never contains the URL, which may hold the customer's secrets, or an address that a host name resolved
//! to. `dial_log.rs` names the addresses that may be shown.

use std::error::Error;
use std::fmt::Display;
use std::io;

use hyper_util::client::legacy;
use recadero_core::attempts::attempt::FailureReason;
use recadero_core::attempts::egress::Cause;
use recadero_core::attempts::remark::{CertificateFault, Remark};
use recadero_core::process::clock::millis;
use recadero_core::webhook::guard::ResolveError;
use rustls::{AlertDescription, CertificateError};

use crate::body::DeadlinePassed;
use crate::connecting::egress::TunnelRefused;
use crate::error::{ConnectTimeout, causes, find_cause, root_cause};
use crate::responses::excerpt::clean;

/// The longest text of a library in a remark. Receivers control parts of it, such as the names in a certificate.
const QUOTE_BYTES_MAX: usize = 250;

/// What to change on a server that has only older TLS.
const ENABLE_TLS: &str = "enable TLS 1.3, or TLS 1.2 with ECDHE and AES-GCM or ChaCha20";

/// rustls has neither renegotiation nor authentication after the handshake.
const FOR_WHOLE_HOST: &str = "and require it for the whole host, not for one path (Apache: not in <Location>)";

/// The reason for an error, and its cause.
pub fn classify(error: &(dyn Error + 'static)) -> (FailureReason, Remark) {
    classify_known(error).unwrap_or_else(|| (FailureReason::Protocol, Remark::Other(quote(root_cause(error)))))
}

/// How the opening of a connection has failed.
pub fn cause_of(error: &(dyn Error + 'static)) -> Cause {
    match (find_cause(error), find_cause(error).map(io::Error::kind)) {
        (Some(TunnelRefused(407)), _) => Cause::Unauthorized,
        (Some(_), _) | (_, Some(io::ErrorKind::ConnectionRefused)) => Cause::Refused,
        (_, Some(io::ErrorKind::TimedOut)) => Cause::NoAnswer,
        _ if find_cause::<ConnectTimeout>(error).is_some() => Cause::NoAnswer,
        _ => match find_cause(error) {
            Some(ResolveError::NoAddress) => Cause::UnknownName,
            Some(ResolveError::Unresolved(error)) if error.kind() == io::ErrorKind::NotFound => Cause::UnknownName,
            _ => Cause::Error,
        },
    }
}

/// Whether the connection has ended without a word from the other side. A proxy that stops has the same effect.
pub fn is_cut_off(error: &(dyn Error + 'static), reason: FailureReason) -> bool {
    let is_answer = |cause: &(dyn Error + 'static)| {
        cause.is::<rustls::Error>()
            || cause.is::<TunnelRefused>()
            || cause.downcast_ref().is_some_and(hyper::Error::is_parse)
    };
    matches!(reason, FailureReason::Connect | FailureReason::Tls | FailureReason::Protocol)
        && !causes(error).any(is_answer)
}

fn classify_known(error: &(dyn Error + 'static)) -> Option<(FailureReason, Remark)> {
    // The specific errors come first: an invalid certificate is also a failure to connect.
    if let Some(error) = find_cause::<ResolveError>(error) {
        return Some((resolve_reason(error), Remark::Lookup(quote(error))));
    }
    if let Some(error) = find_cause::<DeadlinePassed>(error) {
        return Some((FailureReason::Timeout, Remark::Other(error.to_string())));
    }
    if let Some(ConnectTimeout(limit)) = find_cause::<ConnectTimeout>(error) {
        return Some((FailureReason::Timeout, Remark::ConnectTimeout { ms: millis(*limit) }));
    }
    if let Some(&TunnelRefused(status)) = find_cause(error) {
        return Some((FailureReason::Connect, Remark::TunnelRefused { status }));
    }
    if let Some(error) = find_cause::<rustls::Error>(error) {
        return Some((FailureReason::Tls, describe_tls(error)));
    }
    if let Some(error) = find_cause::<legacy::Error>(error).filter(|error| error.is_connect()) {
        return Some(classify_connect(error));
    }
    // The innermost error: hyper wraps the error of a connection in that of a request that waited for it.
    let innermost = causes(error).filter_map(|cause| cause.downcast_ref::<hyper::Error>()).last();
    innermost.map(|error| match error.is_timeout() {
        true => (FailureReason::Timeout, Remark::PingTimeout),
        false => (FailureReason::Protocol, describe_protocol(error)),
    })
}

fn resolve_reason(error: &ResolveError) -> FailureReason {
    match error {
        ResolveError::Blocked(_) => FailureReason::Blocked,
        ResolveError::Unresolved(cause) if cause.kind() == io::ErrorKind::TimedOut => FailureReason::Timeout,
        ResolveError::Unresolved(_) | ResolveError::NoAddress | ResolveError::Postponed(_) => FailureReason::Dns,
    }
}

fn describe_tls(error: &rustls::Error) -> Remark {
    match error {
        rustls::Error::InvalidMessage(_) => Remark::NotTls,
        rustls::Error::InvalidCertificate(CertificateError::UnknownIssuer) => Remark::UnknownIssuer,
        rustls::Error::InvalidCertificate(cause) => Remark::Certificate(certificate_fault(cause), quote(cause)),
        rustls::Error::AlertReceived(alert) => describe_alert(*alert),
        rustls::Error::PeerIncompatible(_) => {
            Remark::Other(format!("the server has no TLS in common with Recadero; {ENABLE_TLS}"))
        }
        other => Remark::Tls(quote(other)),
    }
}

fn certificate_fault(error: &CertificateError) -> CertificateFault {
    match error {
        CertificateError::Expired | CertificateError::ExpiredContext { .. } => CertificateFault::Expired,
        CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. } => CertificateFault::Name,
        CertificateError::BadSignature => CertificateFault::Signature,
        _ => CertificateFault::Other,
    }
}

/// What the server's alert says. Some servers call a missing client certificate a bad one. `DecryptError` is about its
/// signature, for example if its authority has a new key.
pub fn describe_alert(alert: AlertDescription) -> Remark {
    Remark::Other(match alert {
        AlertDescription::CertificateRequired => "the server requires a client certificate".to_owned(),
        AlertDescription::BadCertificate
        | AlertDescription::UnsupportedCertificate
        | AlertDescription::CertificateRevoked
        | AlertDescription::CertificateExpired
        | AlertDescription::CertificateUnknown
        | AlertDescription::UnknownCA
        | AlertDescription::AccessDenied
        | AlertDescription::DecryptError => {
            format!("the server refused the client certificate, or requires one: {alert:?}")
        }
        AlertDescription::ProtocolVersion | AlertDescription::InsufficientSecurity => {
            format!("the server has no TLS in common with Recadero ({alert:?}); {ENABLE_TLS}")
        }
        // It has both causes, and the alert does not say which.
        AlertDescription::HandshakeFailure => format!(
            "the server refused the TLS handshake ({alert:?}); {ENABLE_TLS}. If it requires a client certificate, set one, \
             {FOR_WHOLE_HOST}"
        ),
        _ => return Remark::TlsAlert(format!("{alert:?}")),
    })
}

/// Explains a response of Apache that asks for a client certificate for one path, in TLS 1.3.
pub fn explain_response(status: u16, excerpt: &str) -> Option<Remark> {
    let asks_late = status == 403 && excerpt.contains("Post-Handshake Authentication");
    asks_late.then(|| {
        Remark::Other(format!(
            "the server asks for a client certificate after the handshake; set one, {FOR_WHOLE_HOST}"
        ))
    })
}

/// Distinguishes a failed TLS handshake from a failed connection. hyper-util wraps TCP and proxy errors in its own
/// types, while hyper-rustls returns a plain [`io::Error`] if the connection ends during the handshake.
fn classify_connect(error: &legacy::Error) -> (FailureReason, Remark) {
    if error.source().is_some_and(|cause| cause.is::<io::Error>()) {
        return (FailureReason::Tls, Remark::HandshakeEnded(quote(root_cause(error))));
    }
    (FailureReason::Connect, Remark::Connect(quote(root_cause(error))))
}

fn describe_protocol(error: &hyper::Error) -> Remark {
    if error.is_parse_too_large() {
        Remark::HeadersTooLarge
    } else if error.is_parse() {
        Remark::NotHttp
    } else if error.is_incomplete_message() {
        Remark::Closed
    } else {
        Remark::Broken(quote(root_cause(error)))
    }
}

/// The text of a library, in one short line.
fn quote(text: impl Display) -> String {
    let text = text.to_string();
    clean(&text.as_bytes()[..text.len().min(QUOTE_BYTES_MAX)])
}
