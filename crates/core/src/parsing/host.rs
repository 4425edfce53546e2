//! The hosts of endpoints, as an operator names them.

use std::fmt;

use serde::{Deserialize, Serialize};
use url::Url;

/// What [`HostPattern::parse`] accepts.
pub const HOST_RULE: &str = "must be a host such as hooks.example.com, hooks.example.com:8443 or *.example.com";

/// A host, or all hosts below a domain. Without a port, it matches every port.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct HostPattern {
    /// In lower case and in ASCII, as a parsed URL has it.
    name: String,
    is_wildcard: bool,
    port: Option<u16>,
}

impl HostPattern {
    pub fn parse(text: &str) -> Option<Self> {
        let domain = text.strip_prefix("*.");
        let authority = domain.unwrap_or(text);
        if authority.contains(['/', '\\', '?', '#', '@', '*']) {
            return None;
        }
        let url = Url::parse(&format!("http://{authority}")).ok()?;
        // A parsed URL forgets the default port of its scheme.
        let port = url.port().or(authority.ends_with(":80").then_some(80));
        Some(Self { name: url.host_str()?.to_owned(), is_wildcard: domain.is_some(), port })
    }

    pub fn matches(&self, url: &str) -> bool {
        let Ok(url) = Url::parse(url) else { return false };
        let Some(front) = url.host_str().and_then(|host| host.strip_suffix(&self.name)) else { return false };
        let has_name = if self.is_wildcard { front.ends_with('.') } else { front.is_empty() };
        has_name && self.port.is_none_or(|port| url.port_or_known_default() == Some(port))
    }
}

impl fmt::Display for HostPattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", if self.is_wildcard { "*." } else { "" }, self.name)?;
        self.port.map_or(Ok(()), |port| write!(f, ":{port}"))
    }
}

/// The host of a URL, with its port unless that is the default.
pub fn host_of(url: &str) -> Option<String> {
    let url = Url::parse(url).ok()?;
    let host = url.host_str()?;
    Some(url.port().map_or_else(|| host.to_owned(), |port| format!("{host}:{port}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_matches_its_host_and_no_look_alike() {
        for (pattern, url, matches) in [
            ("Hooks.Example.com", "https://hooks.example.com/a", true),
            ("hooks.example.com", "https://hooks.example.com:8443/a", true),
            ("hooks.example.com:8443", "https://hooks.example.com/a", false),
            ("hooks.example.com:443", "https://hooks.example.com/a", true),
            ("hooks.example.com:80", "https://hooks.example.com/a", false),
            ("example.com", "https://hooks.example.com/", false),
            ("example.com", "https://other.test/example.com", false),
            ("*.example.com", "https://a.b.example.com/", true),
            ("*.example.com", "https://example.com/", false),
            ("*.example.com", "https://badexample.com/", false),
            ("año.example", "https://xn--ao-zja.example/", true),
            ("[::1]:81", "http://[::1]:81/", true),
        ] {
            assert_eq!(HostPattern::parse(pattern).unwrap().matches(url), matches, "{pattern} {url}");
        }
    }

    #[test]
    fn a_url_or_a_bare_wildcard_is_no_pattern() {
        for text in ["", "*", "*.", "a*.example", "https://a.example", "a.example/path", "user@a.example", "a b"] {
            assert_eq!(HostPattern::parse(text), None, "{text}");
        }
    }
}
