//! Target `url`: endpoint URLs. The guard checks a URL, and then others parse it: the HTTP client, and resolvers that
//! treat some old notations of IP addresses as addresses. An accepted URL must mean the same to all of them.

use std::net::{IpAddr, Ipv4Addr};

use http::Uri;
use recadero_core::webhook::guard::{Guard, URL_BYTES_MAX, UrlProblem};
use url::{Host, Url};

/// An accepted URL has a name or an address. The others are variants of [`UrlProblem`].
pub const VERDICTS: &[&str] = &[
    "name",
    "address",
    "Empty",
    "TooLong",
    "NotAUrl",
    "NotHttps",
    "NoHost",
    "SpaceInHost",
    "Credentials",
    "Fragment",
    "Port",
    "NotAHost",
    "Address",
];

pub fn check(input: &[u8]) -> String {
    let Ok(text) = std::str::from_utf8(input) else { return "not UTF-8".to_owned() };
    let with_http = Guard { allow_http: true, ..Guard::default() };
    let with_one_port = Guard { allow_ports: Some([443].into()), ..Guard::default() };
    let with_private_net = Guard { allow_nets: vec!["10.0.0.0/8".parse().unwrap()], ..Guard::default() };
    let result = check_url(&Guard::default(), text);
    let is_accepted = result.is_ok();
    assert!(check_url(&with_http, text).is_ok() || !is_accepted, "allowing http forbids an https URL");
    assert!(is_accepted || check_url(&with_one_port, text).is_err(), "restricting the ports allows a URL");
    assert!(check_url(&with_private_net, text).is_ok() || !is_accepted, "allowing a net forbids a URL");
    match result {
        Ok(url) if matches!(url.host(), Some(Host::Domain(_))) => "name".to_owned(),
        Ok(_) => "address".to_owned(),
        Err(problem) => {
            let message = problem.to_string();
            assert!(!message.contains(char::is_control), "{message:?}");
            format!("{problem:?}").split(['(', ' ']).next().unwrap().to_owned()
        }
    }
}

/// Calls [`Guard::check_url`], and checks what must hold for every URL that it accepts.
fn check_url(guard: &Guard, text: &str) -> Result<Url, UrlProblem> {
    let url = guard.check_url(text)?;
    assert_eq!(guard.check(&url), Ok(()), "the check before an attempt differs from the one when the URL is saved");
    assert_eq!(guard.check_url(url.as_str()).as_ref(), Ok(&url), "the normalized URL is not accepted unchanged");
    assert!(url.as_str().len() <= URL_BYTES_MAX && text.len() <= URL_BYTES_MAX);

    // The HTTP client parses the URL again.
    let uri = Uri::try_from(url.as_str()).expect("the client can parse it");
    let authority = uri.authority().expect("the client finds a host");
    assert!(!authority.as_str().contains('@'), "{authority}");
    assert_eq!((uri.host(), uri.port_u16()), (url.host_str(), url.port()));
    assert_eq!(uri.scheme_str(), Some(url.scheme()));
    let is_https = url.scheme() == "https";
    assert!(is_https || guard.allow_http);
    let port = uri.port_u16().unwrap_or(if is_https { 443 } else { 80 });
    assert!(port != 0 && guard.allow_ports.as_ref().is_none_or(|ports| ports.contains(&port)));

    let host = authority.host();
    match host.trim_matches(['[', ']']).parse::<IpAddr>() {
        Ok(address) => assert_eq!(guard.check_ip(address), Ok(()), "{address}"),
        // What the guard treats as a name must not be an address to a resolver.
        Err(_) => assert_eq!(parse_inet_aton(host), None, "a resolver may treat {host} as an address"),
    }
    Ok(url)
}

/// Parses a host as the C function `inet_aton` does: one to four decimal, octal or hexadecimal numbers, of which the
/// last one fills the remaining bytes.
fn parse_inet_aton(host: &str) -> Option<Ipv4Addr> {
    let numbers: Vec<_> =
        host.strip_suffix('.').unwrap_or(host).split('.').map(parse_inet_aton_number).collect::<Option<_>>()?;
    let (last, first) = numbers.split_last()?;
    let last_bits = 8 * 4_u32.checked_sub(u32::try_from(first.len()).ok()?)?;
    let fits = last_bits > 0 && first.iter().all(|number| *number < 256) && u64::from(*last) < 1 << last_bits;
    let first_bytes = first.iter().fold(0, |bytes: u32, number| bytes << 8 | number);
    fits.then(|| Ipv4Addr::from_bits(first_bytes.checked_shl(last_bits).unwrap_or(0) | last))
}

fn parse_inet_aton_number(text: &str) -> Option<u32> {
    let lower = text.to_ascii_lowercase();
    match lower.strip_prefix("0x") {
        Some("") => Some(0),
        Some(digits) => u32::from_str_radix(digits, 16).ok(),
        None if lower.len() > 1 && lower.starts_with('0') => u32::from_str_radix(&lower, 8).ok(),
        None => lower.parse().ok(),
    }
}
