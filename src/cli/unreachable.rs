//! Errors of HTTP requests, for people who have to find out which server did not respond.

use std::error::Error;

use recadero_core::security::tls::advice;
use url::Url;

/// Says which server could not be reached, with its host and port, and why.
pub fn unreachable(url: &Url, error: &reqwest::Error) -> String {
    let server = match (url.host_str(), url.port_or_known_default()) {
        (Some(host), Some(port)) => format!("{host}:{port}"),
        _ => url.scheme().to_owned(),
    };
    if error.is_timeout() {
        return format!("{server} did not respond in time");
    }
    // The outer errors only say that the request failed.
    let mut cause: &dyn Error = error;
    while let Some(source) = cause.source() {
        cause = source;
    }
    match advice(&cause.to_string(), "RECADERO_CA_FILE") {
        Some(advice) => format!("cannot reach {server}: {cause}; {advice}"),
        None => format!("cannot reach {server}: {cause}"),
    }
}
