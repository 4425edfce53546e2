//! User names and passwords that have options of their own.
//!
//! Secrets in Kubernetes usually contain them separately and as they are. In a URL they would have to be
//! percent-encoded, so they are inserted into the URL here.

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

use super::raw_options::ConfigError;

/// Inserts the values of `--SERVER-username` and `--SERVER-password` into the value of `--SERVER-url`.
pub fn insert(server: &str, url: &str, username: Option<&str>, password: Option<&str>) -> Result<String, ConfigError> {
    if username.is_none() && password.is_none() {
        return Ok(url.to_owned());
    }
    // The parser of the URL reports a missing scheme.
    let Some((scheme, rest)) = url.split_once("://") else { return Ok(url.to_owned()) };
    if rest.contains('@') {
        return Err(set_twice(server, if password.is_some() { "password" } else { "username" }));
    }
    let [username, password] =
        [username, password].map(|text| utf8_percent_encode(text.unwrap_or_default(), NON_ALPHANUMERIC).to_string());
    Ok(format!("{scheme}://{username}:{password}@{rest}"))
}

/// The error for credentials that are both in the URL and in an option.
pub fn set_twice(server: &str, option: &str) -> ConfigError {
    let problem = format!("is set, but --{server}-url contains a user or password, too; remove one of them");
    ConfigError::new(&format!("{server}-{option}"), problem)
}

/// Checks that a user name and a password are either both set or both unset.
pub fn both_or_neither(server: &str, username: Option<&str>, password: Option<&str>) -> Result<(), ConfigError> {
    let (missing, present) = match (username, password) {
        (Some(_), None) => ("password", "username"),
        (None, Some(_)) => ("username", "password"),
        _ => return Ok(()),
    };
    Err(ConfigError::new(&format!("{server}-{present}"), format!("requires --{server}-{missing}")))
}
