//! Maps an error of the HTTP client to a [`FailureReason`] and one line of detail for the endpoint's owner.
//!
//! The client's own error only says "error sending request". The cause is further down its chain of sources, and the
//! first known one decides.
//!
//! The detail never contains the URL, which may hold the customer's secrets, or an address that a host name resolved
//! to. `dial_log.rs` names the addresses that may be shown.

use std::error::Error;
use std::io;

use hyper_util::client::legacy;
use recadero_core::decide::attempt::FailureReason;
use recadero_core::webhook::guard::ResolveError;
use rustls::{AlertDescription, CertificateError};

use crate::body::DeadlinePassed;
use crate::egress::TunnelRefused;
use crate::error::{ConnectTimeout, causes, find_cause, root_cause};
use crate::excerpt::clean;

/// The longest detail. Receivers control parts of it, such as the names in a certificate.
const DETAIL_BYTES_MAX: usize = 300;

/// What to change on a server that has only older TLS.
const ENABLE_TLS: &str = "enable TLS 1.3, or TLS 1.2 with ECDHE and AES-GCM or ChaCha20";

/// rustls has neither renegotiation nor authentication after the handshake.
const FOR_WHOLE_HOST: &str = "and require it for the whole host, not for one path (Apache: not in <Location>)";

/// The reason for an error, and a description in one line.
pub fn classify(error: &(dyn Error + 'static)) -> (FailureReason, String) {
    let (reason, detail) = classify_known(error).unwrap_or_else(|| (FailureReason::Protocol, root_cause(error)));
    let end = detail.len().min(DETAIL_BYTES_MAX);
    (reason, clean(&detail.as_bytes()[..end]))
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

fn classify_known(error: &(dyn Error + 'static)) -> Option<(FailureReason, String)> {
    // The specific errors come first: an invalid certificate is also a failure to connect.
    if let Some(error) = find_cause::<ResolveError>(error) {
        return Some((resolve_reason(error), error.to_string()));
    }
    if let Some(error) = find_cause::<DeadlinePassed>(error) {
        return Some((FailureReason::Timeout, error.to_string()));
    }
    if let Some(error) = find_cause::<ConnectTimeout>(error) {
        return Some((FailureReason::Timeout, error.to_string()));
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
        true => (FailureReason::Timeout, "the server stopped answering HTTP/2 pings".to_owned()),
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

fn describe_tls(error: &rustls::Error) -> String {
    match error {
        rustls::Error::InvalidMessage(_) => "the server does not speak TLS on this port".to_owned(),
        rustls::Error::InvalidCertificate(CertificateError::UnknownIssuer) => {
            "invalid server certificate: the issuer is unknown, or an intermediate certificate is missing".to_owned()
        }
        rustls::Error::InvalidCertificate(cause) => format!("invalid server certificate: {cause}"),
        rustls::Error::AlertReceived(alert) => describe_alert(*alert),
        rustls::Error::PeerIncompatible(_) => format!("the server has no TLS in common with Recadero; {ENABLE_TLS}"),
        other => format!("TLS error: {other}"),
    }
}

/// What the server's alert says. Some servers call a missing client certificate a bad one. `DecryptError` is about its
/// signature, for example if its authority has a new key.
pub fn describe_alert(alert: AlertDescription) -> String {
    match alert {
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
        _ => format!("the server refused the TLS connection: {alert:?}"),
    }
}

/// Explains a response of Apache that asks for a client certificate for one path, in TLS 1.3.
pub fn explain_response(status: u16, excerpt: &str) -> Option<String> {
    let asks_late = status == 403 && excerpt.contains("Post-Handshake Authentication");
    asks_late
        .then(|| format!("the server asks for a client certificate after the handshake; set one, {FOR_WHOLE_HOST}"))
}

/// Distinguishes a failed TLS handshake from a failed connection. hyper-util wraps TCP and proxy errors in its own
/// types, while hyper-rustls returns a plain [`io::Error`] if the connection ends during the handshake.
fn classify_connect(error: &legacy::Error) -> (FailureReason, String) {
    if error.source().is_some_and(|cause| cause.is::<io::Error>()) {
        return (FailureReason::Tls, format!("the connection ended during the TLS handshake: {}", root_cause(error)));
    }
    (FailureReason::Connect, format!("could not connect: {}", root_cause(error)))
}

fn describe_protocol(error: &hyper::Error) -> String {
    if error.is_parse_too_large() {
        "the response headers are too large".to_owned()
    } else if error.is_parse() {
        "the response is not HTTP".to_owned()
    } else if error.is_incomplete_message() {
        "the connection was closed before the status line".to_owned()
    } else {
        format!("the connection failed before the status line: {}", root_cause(error))
    }
}
