//! Variables that do not pass through [`RawOptions`](super::RawOptions), mostly because libraries read them.
//!
//! They are cleaned like the options. A process cannot change its own environment without `unsafe` code, so if a value needs
//! cleaning, the program executes itself again with the cleaned one. It keeps its process id and its open files.
//!
//! They are `AWS_*`, `OTEL_*`, `SSL_CERT_FILE`, `SSL_CERT_DIR`, the variables for proxies, and `TOKIO_WORKER_THREADS`
//! (1 to 1024). An invalid value for S3 or the threads ends the process with status 2 and the variable's name. An
//! overridden variable is not checked, such as `AWS_DEFAULT_REGION` beside `AWS_REGION`. Another program that calls
//! `command::main` gets the checks, but not the cleaning.
//!
//! Rejected: passing each cleaned value to its library. Several prefer the environment, or have no other way to get it.

use std::env;
use std::os::unix::process::CommandExt;
use std::process::Command;

use super::ConfigError;
use super::check::certificates;
use super::parse::invalid;
use crate::input::flags::cleaned;

/// The beginnings of the names of variables that are cleaned, and that count as unset if they are empty.
const PREFIXES: [&str; 5] = ["AWS_", "OTEL_", "SSL_CERT_", "TOKIO_", "RECADERO_API_URL"];

/// These are cleaned too, in either letter case. An empty one stays, because it overrides its other spelling.
const PROXIES: [&str; 4] = ["HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY", "NO_PROXY"];

const WORKER_THREADS_MAX: usize = 1024;

/// Returns if the variables are clean, and otherwise starts the program again. Call it before any other work.
pub fn clean() -> Result<(), ConfigError> {
    let changes = changes();
    let Some((first, _)) = changes.first() else { return Ok(()) };
    let failed = |error: std::io::Error| ConfigError {
        option: first.clone(),
        problem: format!(
            "is empty, or has spaces or quotation marks around it, and cannot be cleaned: {error}; correct it"
        ),
    };
    let program = env::current_exe().map_err(failed)?;
    // After `ld-linux.so.2 recadero`, the system names the loader as the program.
    if program.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"ld-")) {
        return Err(failed(std::io::Error::other("the program was started through a loader")));
    }
    let mut command = Command::new(program);
    let mut arguments = env::args_os();
    command.arg0(arguments.next().unwrap_or_default()).args(arguments);
    for (name, value) in &changes {
        match value {
            Some(value) => command.env(name, value),
            None => command.env_remove(name),
        };
    }
    // Each change shortens the environment, so the program does not start again for ever.
    Err(failed(command.exec()))
}

/// Refuses the values of `TOKIO_WORKER_THREADS` at which Tokio would panic.
pub fn check_worker_threads() -> Result<(), ConfigError> {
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
    let path = cleaned(&env::var_os(NAME).unwrap_or_default().to_string_lossy());
    if path.is_empty() {
        return Ok(None);
    }
    certificates(&path).map(Some).map_err(|problem| ConfigError { option: NAME.to_owned(), problem })
}

/// The variables that are not clean, each with its new value. `None` removes it.
fn changes() -> Vec<(String, Option<String>)> {
    let mut changes = Vec::new();
    for (name, value) in env::vars_os() {
        let (Ok(name), Ok(value)) = (name.into_string(), value.into_string()) else { continue };
        let is_proxy = PROXIES.iter().any(|proxy| name.eq_ignore_ascii_case(proxy));
        if !is_proxy && !PREFIXES.iter().any(|prefix| name.starts_with(prefix)) {
            continue;
        }
        let clean = cleaned(&value);
        if clean.is_empty() && !is_proxy {
            changes.push((name, None));
        } else if clean != value {
            changes.push((name, Some(clean)));
        }
    }
    changes
}
