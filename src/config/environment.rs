//! Variables that do not pass through [`RawOptions`](super::RawOptions), because libraries read them.
//!
//! A process cannot change its own environment without `unsafe` code. So a value that a library would misread is refused.

use std::env;

use super::ConfigError;
use super::check::certificates;
use super::parse::invalid;
use crate::input::flags::trimmed;

/// Where the system's CA certificates are.
const CERTIFICATES: [&str; 2] = ["SSL_CERT_FILE", "SSL_CERT_DIR"];

/// They count in either letter case.
const PROXIES: [&str; 4] = ["HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY", "NO_PROXY"];

const WORKER_THREADS_MAX: usize = 1024;

/// Refuses the values that a library would misread.
pub fn check() -> Result<(), ConfigError> {
    for (name, value) in env::vars_os() {
        let (Some(name), Some(value)) = (name.to_str(), value.to_str()) else { continue };
        let is_proxy = PROXIES.iter().any(|proxy| name.eq_ignore_ascii_case(proxy));
        if !is_proxy && !CERTIFICATES.contains(&name) && !name.starts_with("OTEL_") {
            continue;
        }
        let is_trimmed_when_read = name.starts_with("OTEL_") || name.eq_ignore_ascii_case("NO_PROXY");
        let problem = match trimmed(value) {
            Err(problem) => problem,
            Ok(text) if text != value && !is_trimmed_when_read => "has white space around it; remove that",
            Ok("") if name == "SSL_CERT_FILE" => "is empty, so no CA certificate would be found; unset it",
            Ok(_) => continue,
        };
        return Err(ConfigError { option: name.to_owned(), problem: problem.to_owned() });
    }
    check_worker_threads()
}

/// Refuses the values of `TOKIO_WORKER_THREADS` at which Tokio would panic.
fn check_worker_threads() -> Result<(), ConfigError> {
    const NAME: &str = "TOKIO_WORKER_THREADS";
    let Some(value) = env::var_os(NAME) else { return Ok(()) };
    let text = value.to_string_lossy();
    if text.parse::<usize>().is_ok_and(|threads| (1..=WORKER_THREADS_MAX).contains(&threads)) {
        return Ok(());
    }
    let problem = invalid(&text, format!("a whole number from 1 to {WORKER_THREADS_MAX}"));
    Err(ConfigError { option: NAME.to_owned(), problem })
}

/// Warns of proxies that HTTP clients would ignore in silence.
pub fn ignored_proxies() -> Vec<ConfigError> {
    let names =
        PROXIES.into_iter().filter(|name| *name != "NO_PROXY").flat_map(|name| [name.to_owned(), name.to_lowercase()]);
    let is_invalid =
        |name: &String| env::var(name).is_ok_and(|url| !url.is_empty() && url.parse::<http::Uri>().is_err());
    let problem = "invalid URL: expected one such as http://proxy:3128; it is ignored";
    names.filter(is_invalid).map(|option| ConfigError { option, problem: problem.to_owned() }).collect()
}

/// The variable that names a proxy for other programs' HTTPS requests, if one is set. Deliveries do not use it.
pub fn https_proxy() -> Option<&'static str> {
    let is_set = |name: &&str| env::var_os(name).is_some_and(|url| !url.is_empty());
    ["HTTPS_PROXY", "https_proxy", "ALL_PROXY", "all_proxy"].into_iter().find(is_set)
}

/// The certificates of `RECADERO_CA_FILE`, for commands that have no flag for it.
pub fn extra_roots() -> Result<Option<Vec<u8>>, ConfigError> {
    const NAME: &str = "RECADERO_CA_FILE";
    let path = env::var(NAME).unwrap_or_default();
    if path.trim().is_empty() {
        return Ok(None);
    }
    certificates(path.trim()).map(Some).map_err(|problem| ConfigError { option: NAME.to_owned(), problem })
}
