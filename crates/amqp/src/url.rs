//! The address of RabbitMQ and the settings for connecting to it.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use lapin::uri::{AMQPAuthority, AMQPScheme, AMQPUri};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use recadero_core::security::renewal::Renewal;
use recadero_core::security::tls::{self, ServerTls};

/// Advice for a URL whose password is not percent-encoded.
pub(crate) const ENCODE: &str = "encode `@`, `/`, `#` and `%` in the password (%40, %2F, %23 and %25)";

/// An `amqp` or `amqps` URL, or those of several nodes of a cluster, with the TLS settings and the name for connections.
/// `Display` and `Debug` omit the credentials.
#[derive(Clone)]
pub struct AmqpUrl {
    /// The first URL.
    pub(super) uri: AMQPUri,
    /// The user, host and port of each URL. Nothing else differs between them.
    nodes: Vec<AMQPAuthority>,
    /// The position of the node that a new connection tries first. Clones share it.
    preferred: Arc<AtomicUsize>,
    text: String,
    pub(super) tls: ServerTls,
    client_name: Option<String>,
    renewal: Renewal<AmqpUrl>,
}

impl PartialEq for AmqpUrl {
    fn eq(&self, other: &Self) -> bool {
        (&self.uri, &self.text, &self.tls, &self.client_name)
            == (&other.uri, &other.text, &other.tls, &other.client_name)
    }
}

impl Eq for AmqpUrl {}

impl AmqpUrl {
    /// Splits a list of URLs at the commas and line breaks in front of a scheme. A password can contain other commas.
    pub fn split(mut text: &str) -> Vec<&str> {
        let begins_url = |rest: &str| ["amqp://", "amqps://"].iter().any(|it| rest.trim_start().starts_with(it));
        let mut urls = Vec::new();
        while let Some((at, _)) = text.match_indices([',', '\n']).find(|(at, _)| begins_url(&text[at + 1..])) {
            urls.push(text[..at].trim_end());
            text = text[at + 1..].trim_start();
        }
        urls.push(text);
        urls
    }

    /// Lets new connections take their user, password and certificates from `renewal`.
    #[must_use]
    pub fn renewing(self, renewal: Renewal<Self>) -> Self {
        Self { renewal, ..self }
    }

    /// A URL for each node, with its position and the current credentials. The preferred one comes first.
    pub(super) fn nodes(&self) -> Vec<(usize, Self)> {
        let renewed = self.renewal.current();
        let current = renewed.as_ref().unwrap_or(self);
        let of_node = |(position, node): (usize, &AMQPAuthority)| {
            let userinfo = current.nodes.get(position).unwrap_or(&current.nodes[0]).userinfo.clone();
            let authority = AMQPAuthority { userinfo, ..node.clone() };
            let uri = AMQPUri { authority: authority.clone(), ..self.uri.clone() };
            let tls = current.tls.clone();
            let (preferred, renewal) = Default::default();
            (position, Self { uri, nodes: vec![authority], preferred, tls, renewal, ..self.clone() })
        };
        let mut nodes: Vec<_> = self.nodes.iter().enumerate().map(of_node).collect();
        nodes.rotate_left(self.preferred.load(Ordering::Relaxed));
        nodes
    }

    /// Lets the next connection begin with the node at this position, or with the first one if there is none.
    pub(super) fn prefer(&self, position: usize) {
        self.preferred.store(position % self.nodes.len(), Ordering::Relaxed);
    }

    /// The original URL, including the password. Used to pass it to another process.
    pub fn reveal(&self) -> &str {
        &self.text
    }

    /// Whether the URL's scheme is `amqps`.
    pub fn is_encrypted(&self) -> bool {
        self.uri.scheme == AMQPScheme::AMQPS
    }

    /// Sets the TLS settings.
    #[must_use]
    pub fn with_tls(self, tls: ServerTls) -> Self {
        Self { tls, ..self }
    }

    /// Sets the client's part of the connection name.
    #[must_use]
    pub fn with_client_name(self, client_name: &str) -> Self {
        Self { client_name: Some(client_name.to_owned()), ..self }
    }

    pub(super) fn username(&self) -> &str {
        &self.uri.authority.userinfo.username
    }

    pub(super) fn password(&self) -> &str {
        &self.uri.authority.userinfo.password
    }

    /// The first host, in brackets if it is an IPv6 address.
    pub(super) fn host(&self) -> String {
        bracket_ipv6(&self.uri.authority.host)
    }

    /// The virtual host.
    pub(super) fn vhost(&self) -> &str {
        &self.uri.vhost
    }

    /// The name of a connection with this purpose.
    pub(super) fn connection_name(&self, purpose: &str) -> String {
        format!("{} {purpose}", self.client_name.as_deref().unwrap_or("recadero"))
    }

    /// Advice for connection errors that do not say what to do.
    pub(super) fn advice(error: &str) -> Option<String> {
        tls::advice(error, "RECADERO_AMQP_CA_FILE")
    }
}

impl FromStr for AmqpUrl {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let uris = Self::split(text).into_iter().map(parse_uri).collect::<Result<Vec<_>, _>>()?;
        let uri = uris[0].clone();
        if uris.iter().any(|other| (&other.scheme, &other.vhost, &other.query) != (&uri.scheme, &uri.vhost, &uri.query))
        {
            return Err(
                "has URLs with different schemes, virtual hosts or parameters; name nodes of one cluster".to_owned()
            );
        }
        let nodes = uris.into_iter().map(|uri| uri.authority).collect();
        let (preferred, tls, client_name, renewal) = Default::default();
        Ok(Self { uri, nodes, preferred, text: text.to_owned(), tls, client_name, renewal })
    }
}

fn parse_uri(text: &str) -> Result<AMQPUri, String> {
    const EXAMPLE: &str = "write it like amqp://user:password@host:5672/%2f";
    // No message quotes the URL, because any part of it may belong to the password.
    let rest = match text.split_once("://") {
        Some(("amqp" | "amqps", rest)) => rest,
        _ => return Err(format!("is not a RabbitMQ URL: it must begin with amqp:// or amqps://; {EXAMPLE}")),
    };
    let Ok(mut uri) = text.parse::<AMQPUri>() else {
        let advice = if rest.contains(['@', '%', '#']) { format!(", and {ENCODE}") } else { String::new() };
        return Err(format!("is not a RabbitMQ URL; {EXAMPLE}{advice}"));
    };
    // A virtual host may contain an unencoded `@`. But it could also be the end of a password, which would then be
    // shown.
    if rest.contains('#') || after_authority(rest).contains('@') {
        return Err(format!("has an `@` or a `#` after the host; {ENCODE} and in the virtual host"));
    }
    if uri.vhost.is_empty() {
        return Err("names the virtual host \"\", because it ends in /; write /%2f for the default virtual host, or \
                 nothing after the port"
            .to_owned());
    }
    // lapin's parser supports only host names and IPv4 addresses. It reads the host `localhost` from an IPv6
    // literal.
    if let Ok(url) = url::Url::parse(text)
        && let Some(url::Host::Ipv6(address)) = url.host()
    {
        uri.authority.host = address.to_string();
    }
    Ok(uri)
}

fn bracket_ipv6(host: &str) -> String {
    if host.contains(':') { format!("[{host}]") } else { host.to_owned() }
}

/// The part after the authority, starting with `/`, `?` or `#`.
fn after_authority(rest: &str) -> &str {
    rest.find(['/', '?', '#']).map_or("", |end| &rest[end..])
}

impl fmt::Display for AmqpUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = &self.uri.scheme;
        let vhost = utf8_percent_encode(&self.uri.vhost, VHOST);
        let show = |node: &AMQPAuthority| format!("{scheme}://{}:{}/{vhost}", bracket_ipv6(&node.host), node.port);
        f.write_str(&self.nodes.iter().map(show).collect::<Vec<_>>().join(","))
    }
}

/// The characters of a virtual host that are percent-encoded.
const VHOST: &percent_encoding::AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');

impl fmt::Debug for AmqpUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_error(text: &str) -> String {
        text.parse::<AmqpUrl>().expect_err(text)
    }

    #[test]
    fn a_url_is_shown_without_its_password() {
        let url: AmqpUrl = "amqps://user:secret@[::1]:5673/%2f".parse().unwrap();
        assert_eq!(format!("{url} {url:?}"), "amqps://[::1]:5673/%2F amqps://[::1]:5673/%2F");
        assert_eq!(url.uri.authority.host, "::1");
        assert_eq!(url.uri.authority.userinfo.password, "secret");
        assert!(parse_error("http://127.0.0.1").contains("amqp://"));
    }

    #[test]
    fn an_unencoded_password_is_refused_with_advice() {
        let cases = [
            "amqp://u:p@ss/w#rd:%@host/v",
            "amqp://u:p#w@host/v",
            "amqp://u:12#3@host/v",
            "amqp://u:12?3@host/v",
            "amqp://u:p/w@host/v",
            "amqp://u:1/2@host/v",
            "amqp://u:p@ss/w@host",
            "amqp://u:%ff@host/v",
        ];
        for text in cases {
            let error = parse_error(text);
            assert!(error.contains("encode `@`, `/`, `#` and `%` in the password"), "{text}: {error}");
        }
        for text in ["amqp://u:p%40ss%2Fw%23rd%25@host/v", "amqp://u:p@ss@host/v", "amqp://u:p@host/a%40b?heartbeat=5"]
        {
            assert!(text.parse::<AmqpUrl>().is_ok(), "{text}");
        }
    }

    #[test]
    fn several_nodes_are_tried_in_turn_and_differ_only_in_user_host_and_port() {
        let url: AmqpUrl = "amqp://u:a,b@one/v, amqp://u:c@two:1/v,\namqp://[::1]/v".parse().unwrap();
        assert_eq!(url.to_string(), "amqp://one:5672/v,amqp://two:1/v,amqp://[::1]:5672/v");
        url.clone().prefer(1);
        let nodes: Vec<_> =
            url.nodes().iter().map(|(_, node)| format!("{} {}", node.host(), node.password())).collect();
        assert_eq!(nodes, ["two c", "[::1] guest", "one a,b"]);
        for text in ["amqp://one/v,amqp://two/w", "amqp://one,amqps://two"] {
            assert!(parse_error(text).contains("nodes of one cluster"), "{text}");
        }
    }

    #[test]
    fn an_empty_virtual_host_is_refused() {
        for text in ["amqp://host/", "amqps://u:p@host:5671/", "amqp://host/?heartbeat=5"] {
            assert!(parse_error(text).contains("/%2f"), "{text}");
        }
        for text in ["amqp://host", "amqp://host:5672", "amqp://host/%2f", "amqp://host//"] {
            assert_eq!(text.parse::<AmqpUrl>().unwrap().uri.vhost, "/", "{text}");
        }
    }
}
