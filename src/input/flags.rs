//! Cleans the values of flags and variables.

use std::ffi::OsStr;

use clap::builder::{PossibleValue, TypedValueParser};
use clap::{Arg, Command};
use recadero_core::clock::{Clock, HOUR_MS, millis, rfc3339};
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::parsing::input::typed::{choice, clean, trim, unquoted};
use url::Url;

use crate::command::UsageError;

const DAY_MS: u64 = 24 * HOUR_MS;

/// A value without margins, invisible characters and the quotation marks around it. Not for secrets and free text.
pub fn cleaned(text: &str) -> String {
    let text = trim(text);
    clean(unquoted(text).unwrap_or(text)).into_owned()
}

/// Gives a parser the cleaned value. If the parser has a list of values, letter case does not matter.
#[derive(Clone)]
pub struct Cleaned<P>(pub P);

impl<P: TypedValueParser> TypedValueParser for Cleaned<P> {
    type Value = P::Value;

    fn parse_ref(&self, command: &Command, argument: Option<&Arg>, value: &OsStr) -> Result<P::Value, clap::Error> {
        let Some(text) = value.to_str().map(cleaned) else { return self.0.parse_ref(command, argument, value) };
        let named = choice(&text, self.possible_values().into_iter().flatten(), PossibleValue::get_name);
        self.0.parse_ref(command, argument, named.as_ref().map_or(&*text, PossibleValue::get_name).as_ref())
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
    let url = Url::parse(&cleaned(text)).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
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
    url(text).or_else(|problem| url(&format!("http://{}", cleaned(text))).ok().filter(is_local).ok_or(problem))
}

/// Parses an address to listen on.
pub fn address(text: &str) -> Result<std::net::SocketAddr, &'static str> {
    cleaned(text).parse().map_err(|_| "expected an IP address and port such as 127.0.0.1:8080")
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
    let text = cleaned(text);
    let now_ms = Clock::system().unix_ms();
    let age_ms = match text.to_ascii_lowercase().as_str() {
        "now" => Some(0),
        "today" => Some(now_ms % DAY_MS),
        "yesterday" => Some(now_ms % DAY_MS + DAY_MS),
        _ => crate::config::parse_duration(&text).map(millis),
    };
    recadero_api::request::time::parse(&text).or_else(|sentence| {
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
    /// Removes what cannot be part of a token. The error does not repeat it.
    pub fn parse(text: &str) -> anyhow::Result<Self> {
        let token = trim(trim(text).strip_prefix("Bearer ").unwrap_or(text));
        if token.is_empty() || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
            let problem = "the token (RECADERO_API_TOKEN) is empty, or has a space or a character other than ASCII; copy it again";
            anyhow::bail!(crate::command::UsageError { option: "api-token", problem: problem.to_owned() });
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

    /// What to add to the error of a response with this status. A token may really have quotation marks.
    pub fn advice(&self, status: u16) -> &'static str {
        match unquoted(&self.0).filter(|_| status == 401) {
            Some(_) => {
                "; the token (RECADERO_API_TOKEN) is in quotation marks, which `docker --env-file` keeps: remove them"
            }
            None => "",
        }
    }
}
