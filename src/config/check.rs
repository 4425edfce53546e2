//! Parsers for names, URLs, tokens, networks and files. Those for values that can contain a secret never repeat them.

use std::net::{IpAddr, SocketAddr};

use ipnet::IpNet;
use recadero_core::ids::EventType;
use recadero_core::parsing::text::check_name;
use recadero_core::security::sensitive::Sensitive;
use recadero_core::settings::policy::{ALL_PLANS, Plans};
use recadero_notify::smtp::{Sender, SmtpRelay};
use recadero_telemetry::log::check_filter;
use rustls::RootCertStore;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use url::Url;

use super::parse::invalid;
use crate::input;

/// The minimum length of an admin token or token key.
pub const SECRET_CHARS_MIN: usize = 32;

/// The maximum length of the way through the menus of a platform.
const MENU_PATH_CHARS_MAX: usize = 200;

/// The maximum size of a file with certificates or a key. All public root certificates take a quarter of it.
const PEM_BYTES_MAX: u64 = 1 << 20;

/// The port of DNS (RFC 1035, section 4.2).
const DNS_PORT: u16 = 53;

/// Parses a filter for the log.
pub fn log_filter(text: &str) -> Result<String, String> {
    check_filter(text).map(|()| text.to_owned())
}

/// Parses the name of an exchange.
pub fn exchange(text: &str) -> Result<String, String> {
    match check_name(text, 127, "._-:")?.strip_prefix("amq.") {
        Some(_) => Err(invalid(text, "a name without the prefix amq., which RabbitMQ reserves")),
        None => Ok(text.to_owned()),
    }
}

/// Parses the prefix of all keys. Braces would change the hash tag of the keys.
pub fn redis_prefix(text: &str) -> Result<String, String> {
    check_name(text, 64, "._-:").map(str::to_owned)
}

/// Parses an event type.
pub fn event_type(text: &str) -> Result<EventType, String> {
    EventType::parse(text).ok_or_else(|| invalid(text, "an event type of 1 to 128 characters: A-Z a-z 0-9 . _ -"))
}

/// Parses the value of the header `User-Agent`.
pub fn user_agent(text: &str) -> Result<http::HeaderValue, String> {
    let is_valid = (1..=256).contains(&text.len()) && text.bytes().all(|byte| byte == b' ' || byte.is_ascii_graphic());
    let value = http::HeaderValue::from_str(text.trim()).ok().filter(|_| is_valid);
    value.ok_or_else(|| invalid(text, "1 to 256 ASCII characters, such as Shop-Webhooks/2.0"))
}

/// Parses a plan that includes webhooks, or `*` for all.
pub fn entitled_plan(text: &str) -> Result<String, String> {
    if text == ALL_PLANS { Ok(text.to_owned()) } else { Plans::check_name(text) }
}

/// Parses a token or key. It must be long enough and fit into an HTTP header.
pub fn secret(text: &str) -> Result<Sensitive, String> {
    if !text.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err("an entry contains characters other than visible ASCII".to_owned());
    }
    if text.len() < SECRET_CHARS_MIN {
        return Err(format!("an entry has {} characters; the minimum is {SECRET_CHARS_MIN}", text.len()));
    }
    Ok(Sensitive::new(text))
}

/// Parses an address to listen on.
pub fn address(text: &str) -> Result<SocketAddr, String> {
    text.parse().map_err(|_| invalid(text, "an IP address and port such as 0.0.0.0:8080 or [::1]:8080"))
}

/// Parses a network or a single IP address.
pub fn network(text: &str) -> Result<IpNet, String> {
    let net = text.parse::<IpNet>().or_else(|_| text.parse::<IpAddr>().map(IpNet::from));
    net.map(|net| net.trunc()).map_err(|_| invalid(text, "a network such as 10.20.0.0/16 or fd12::/16"))
}

/// Parses a TCP port. `None` stands for all of them.
pub fn port_or_all(text: &str) -> Result<Option<u16>, String> {
    match text.parse() {
        Ok(port @ 1..) => Ok(Some(port)),
        _ if text.eq_ignore_ascii_case("all") => Ok(None),
        _ => Err(invalid(text, "all, or a port from 1 to 65535")),
    }
}

/// Parses an IP address or a network in CIDR notation, and spells it in the usual way.
pub fn address_or_network(text: &str) -> Result<String, String> {
    let address = text.parse::<std::net::IpAddr>().map(|address| address.to_string());
    let network = || text.parse::<IpNet>().map(|network| network.to_string());
    address.or_else(|_| network()).map_err(|_| invalid(text, "an address such as 203.0.113.7, or 203.0.113.0/28"))
}

/// Checks the way through the menus of a platform.
pub fn menu_path(text: &str) -> Result<String, String> {
    let is_valid = text.chars().count() <= MENU_PATH_CHARS_MAX && !text.contains(char::is_control);
    is_valid
        .then(|| text.to_owned())
        .ok_or_else(|| format!("must be one line of up to {MENU_PATH_CHARS_MAX} characters"))
}

/// Parses the address of a name server, with or without a port.
pub fn name_server(text: &str) -> Result<SocketAddr, String> {
    let address = text.parse().or_else(|_| text.parse::<IpAddr>().map(|ip| SocketAddr::new(ip, DNS_PORT)));
    let address = address.ok().filter(|address| address.port() != 0);
    address.ok_or_else(|| invalid(text, "the IP address of a name server, such as 10.0.0.2 or [fd00::1]:5353"))
}

/// Reads a PEM file of certificates that TLS can use as roots.
pub fn certificates(text: &str) -> Result<Vec<u8>, String> {
    let pem = client_certificate(text)?;
    let mut roots = RootCertStore::empty();
    for (number, certificate) in (1..).zip(CertificateDer::pem_slice_iter(&pem).filter_map(Result::ok)) {
        let invalid = |_| format!("{text:?} contains an invalid certificate, number {number}; copy it again");
        roots.add(certificate).map_err(invalid)?;
    }
    Ok(pem)
}

/// Reads a PEM file with a certificate and its chain.
pub fn client_certificate(text: &str) -> Result<Vec<u8>, String> {
    let pem = pem_file(text)?;
    let mut certificates = 0;
    for certificate in CertificateDer::pem_slice_iter(&pem) {
        certificates += 1;
        let cause = "is cut off, or has characters other than base64; copy it again";
        certificate.map_err(|_| format!("{text:?} is not valid PEM: certificate number {certificates} {cause}"))?;
    }
    if certificates == 0 { Err(format!("{text:?} contains no certificate in PEM format")) } else { Ok(pem) }
}

/// Reads a PEM file without parsing it.
pub fn pem_file(text: &str) -> Result<Vec<u8>, String> {
    input::read_pem(text, PEM_BYTES_MAX).map(String::into_bytes).map_err(|problem| format!("{text:?} {problem}"))
}

/// Parses the URL of a collector, which may contain a password.
pub fn collector_url(text: &str) -> Result<Sensitive, String> {
    // The exporter has a stricter parser, whose error would repeat the URL with its password.
    let url = Url::parse(text).ok().filter(|url| is_web(url) && text.parse::<http::Uri>().is_ok());
    url.map(|_| Sensitive::new(text))
        .ok_or_else(|| "invalid URL: expected one such as http://collector:4318".to_owned())
}

/// Parses the base of links: an `http` or `https` URL without credentials, query and fragment.
pub fn base_url(text: &str) -> Result<Url, String> {
    let is_base = |url: &Url| {
        let has_only_path = url.query().is_none() && url.fragment().is_none();
        is_web(url) && has_only_path && url.username().is_empty() && url.password().is_none()
    };
    let url = Url::parse(text).ok().filter(is_base);
    url.ok_or_else(|| {
        "invalid URL: expected one such as https://webhooks.example.com, without credentials and query".to_owned()
    })
}

/// Parses the URL of a page or an image.
pub fn web_url(text: &str) -> Result<Url, String> {
    let url = Url::parse(text).ok().filter(is_web);
    url.ok_or_else(|| "invalid URL: expected one such as https://app.example.com/settings".to_owned())
}

/// Parses the origin of a site: scheme, host and port.
pub fn origin(text: &str) -> Result<String, String> {
    let url = base_url(text).ok().filter(|url| url.path() == "/");
    let origin = url.map(|url| url.origin().ascii_serialization());
    origin.ok_or_else(|| "invalid origin: expected one such as https://app.example.com, without a path".to_owned())
}

fn is_web(url: &Url) -> bool {
    matches!(url.scheme(), "http" | "https")
}

/// Parses the URL of the SMTP server.
pub fn smtp_url(text: &str) -> Result<SmtpRelay, String> {
    SmtpRelay::parse(text).map_err(|error| match unencoded_smtp_password(text) {
        Some(advice) => advice.to_owned(),
        None => error.to_string(),
    })
}

/// What to do if a character of the password ends the host, so that the `@` comes after it.
pub fn unencoded_smtp_password(url: &str) -> Option<&'static str> {
    let (_, rest) = url.split_once("://")?;
    let (_, after_host) = rest.split_once(['/', '?', '#'])?;
    let advice = "seems to have /, ? or # in its password; write them as %2F, %3F and %23, or use \
                  RECADERO_SMTP_USERNAME and RECADERO_SMTP_PASSWORD, which need no encoding";
    after_host.contains('@').then_some(advice)
}

/// Parses the sender of e-mails: `name@host` or `Name <name@host>`.
pub fn sender(text: &str) -> Result<Sender, String> {
    Sender::parse(text).ok_or_else(|| invalid(text, "a sender such as Webhooks <webhooks@example.com>"))
}
