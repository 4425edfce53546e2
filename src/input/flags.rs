//! Parses the values of flags and variables.

use std::ffi::OsStr;

use clap::builder::{PossibleValue, TypedValueParser};
use clap::{Arg, Command};
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::parsing::input::typed::{clean, unquoted};
use recadero_core::process::clock::{Clock, HOUR_MS, millis, rfc3339};
use url::Url;

use crate::command::UsageError;

const DAY_MS: u64 = 24 * HOUR_MS;

/// Removes the white space around a value. Quotation marks around it and invisible characters are refused, because they would
/// become part of a name or an address. The error does not repeat the value. Not for passwords and free text.
pub fn trimmed(text: &str) -> Result<&str, &'static str> {
    let text = text.trim();
    if unquoted(text).is_some() {
        return Err("is in quotation marks, which `docker --env-file` keeps; remove them");
    }
    if clean(text) != text {
        return Err("has an invisible character; type it again");
    }
    Ok(text)
}

/// Gives a parser the [`trimmed`] value.
#[derive(Clone)]
pub struct Trimmed<P>(pub P);

impl<P: TypedValueParser> TypedValueParser for Trimmed<P> {
    type Value = P::Value;

    fn parse_ref(&self, command: &Command, argument: Option<&Arg>, value: &OsStr) -> Result<P::Value, clap::Error> {
        let trim = |text: &str| trimmed(text).map(str::to_owned);
        self.0.parse_ref(command, argument, trim.parse_ref(command, argument, value)?.as_ref())
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        self.0.possible_values()
    }
}

/// A parser of URLs whose error does not repeat the value, which can have a password.
#[derive(Clone)]
pub struct Unrepeated(pub fn(&str) -> Result<Url, &'static str>);

impl TypedValueParser for Unrepeated {
    type Value = Url;

    fn parse_ref(&self, command: &Command, argument: Option<&Arg>, value: &OsStr) -> Result<Url, clap::Error> {
        (self.0)(&value.to_string_lossy()).map_err(|problem| {
            let flag = argument.and_then(Arg::get_long).unwrap_or_default();
            clap::Error::raw(clap::error::ErrorKind::ValueValidation, format!("--{flag}: {problem}\n"))
                .with_cmd(command)
        })
    }
}

/// Parses the URL of a server.
pub fn url(text: &str) -> Result<Url, &'static str> {
    let url = Url::parse(trimmed(text)?).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    url.ok_or("expected a URL such as http://127.0.0.1:8080; begin it with http:// or https://")
}

/// Parses the URL of a receiver. One on this machine needs no `http://`.
pub fn receiver_url(text: &str) -> Result<Url, &'static str> {
    let is_local = |url: &Url| match url.host() {
        Some(url::Host::Domain(name)) => recadero_http::is_local_name(name),
        Some(url::Host::Ipv4(address)) => address.is_loopback(),
        Some(url::Host::Ipv6(address)) => address.is_loopback(),
        None => false,
    };
    url(text).or_else(|problem| url(&format!("http://{}", text.trim())).ok().filter(is_local).ok_or(problem))
}

/// Parses an address to listen on.
pub fn address(text: &str) -> Result<std::net::SocketAddr, &'static str> {
    trimmed(text)?.parse().map_err(|_| "expected an IP address and port such as 127.0.0.1:8080")
}

/// Parses the id of a workspace.
pub fn workspace(text: &str) -> Result<WorkspaceId, &'static str> {
    WorkspaceId::parse(text).ok_or("expected 1 to 128 characters of A-Z a-z 0-9 . _ - : @ | + =")
}

/// Parses the id of an endpoint.
pub fn endpoint(text: &str) -> Result<EndpointId, &'static str> {
    let is_valid = text.starts_with("ep_") && text.bytes().all(|byte| byte.is_ascii_graphic());
    is_valid
        .then(|| EndpointId::trusted(text))
        .ok_or("expected an id such as ep_…, as `recadero endpoints list` shows it")
}

/// Parses a time into Unix milliseconds. A duration stands for that long ago, and a day for its beginning in UTC.
pub fn time(text: &str) -> Result<u64, String> {
    let text = trimmed(text)?;
    let now_ms = Clock::system().unix_ms();
    let age_ms = match text.to_ascii_lowercase().as_str() {
        "now" => Some(0),
        "today" => Some(now_ms % DAY_MS),
        "yesterday" => Some(now_ms % DAY_MS + DAY_MS),
        _ => humantime::parse_duration(text).ok().map(millis),
    };
    recadero_api::request::time::parse(text).or_else(|sentence| {
        let at_ms = age_ms.map(|age_ms| now_ms.saturating_sub(age_ms));
        at_ms.ok_or(format!("{sentence}, or as an age such as 24h, or as today or yesterday"))
    })
}

/// Refuses a period of `--since` and `--until` in which nothing can have happened.
pub fn check_period(since_ms: Option<u64>, until_ms: Option<u64>) -> Result<(), UsageError> {
    let since_ms = since_ms.unwrap_or(0);
    if until_ms.is_none_or(|until_ms| since_ms < until_ms) {
        return Ok(());
    }
    let mut problem = "must be later than --since".to_owned();
    if until_ms == Some(since_ms) && since_ms.is_multiple_of(DAY_MS) {
        let next = rfc3339(since_ms + DAY_MS);
        let day = next.split('T').next().unwrap_or_default();
        problem = format!("{problem}, because a day stands for its beginning; for that whole day, use --until {day}");
    }
    Err(UsageError { option: "until", problem })
}

/// A token for the API, as a person has given it.
#[derive(Clone)]
pub struct ApiToken(String);

impl ApiToken {
    /// The error does not repeat the token.
    pub fn parse(text: &str) -> anyhow::Result<Self> {
        let refuse = |problem: &str| UsageError {
            option: "api-token",
            problem: format!("the token (RECADERO_API_TOKEN) {problem}"),
        };
        let text = trimmed(text).map_err(refuse)?;
        let token = text.strip_prefix("Bearer ").unwrap_or(text).trim_start();
        if token.is_empty() || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
            anyhow::bail!(refuse("is empty, or has a space or a character other than ASCII; copy it again"));
        }
        Ok(Self(token.to_owned()))
    }

    /// Parses the value of `--api-token`. If it is missing, clap's error would not name the variable.
    pub fn required(text: Option<&str>) -> anyhow::Result<Self> {
        let problem = "is missing; pass it or set RECADERO_API_TOKEN, for example to one of RECADERO_ADMIN_TOKENS";
        Self::parse(text.ok_or_else(|| UsageError { option: "api-token", problem: problem.to_owned() })?)
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }
}
