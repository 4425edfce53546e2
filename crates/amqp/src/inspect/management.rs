//! Asks RabbitMQ's management API for `recadero doctor`, about what AMQP does not show.

use std::time::Duration;

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use recadero_core::observe::finding::{Finding, Severity};
use recadero_http::Trust;
use serde::de::DeserializeOwned;
use url::Url;

use crate::AmqpUrl;

pub(crate) const SUBJECT: &str = "rabbitmq";

/// The default port of the management API.
const MANAGEMENT_PORT: u16 = 15_672;

const TIMEOUT: Duration = Duration::from_secs(5);

/// A client of the API. Its errors are the reasons why a check is skipped.
pub(crate) struct Management<'a> {
    client: reqwest::Client,
    base: String,
    url: &'a AmqpUrl,
}

impl<'a> Management<'a> {
    /// Without `management_url`, the API is expected on the host of RabbitMQ, over plain HTTP. It is not asked if the
    /// password is otherwise sent only over TLS.
    pub(crate) fn new(url: &'a AmqpUrl, management_url: Option<&Url>) -> Result<Self, String> {
        let base = match management_url {
            Some(url) => url.as_str().trim_end_matches('/').to_owned(),
            None if url.is_encrypted() => return Err("the password is not sent without TLS".to_owned()),
            None => format!("http://{}:{MANAGEMENT_PORT}", url.host()),
        };
        let client = recadero_http::client(TIMEOUT, Trust::System(url.tls.extra_roots.as_deref()))
            .map_err(|error| error.to_string())?;
        // A proxy from the environment would see the password, although nobody has asked for this request.
        let client = if management_url.is_some() { client } else { client.no_proxy() }.build();
        Ok(Self { client: client.map_err(|_| "cannot create an HTTP client")?, base, url })
    }

    /// Describes one of the `queues` or `exchanges`. `None` after a 404, which any server can answer.
    pub(crate) async fn get<T: DeserializeOwned>(&self, kind: &str, name: &str) -> Result<Option<T>, String> {
        let Self { client, base, url } = self;
        let encode = |text| utf8_percent_encode(text, NON_ALPHANUMERIC).to_string();
        let path = format!("{base}/api/{kind}/{}/{}", encode(url.vhost()), encode(name));
        let response = match client.get(path).basic_auth(url.username(), Some(url.password())).send().await {
            Ok(response) if response.status().as_u16() == 404 => return Ok(None),
            Ok(response) if response.status().is_success() => response,
            Ok(response) => return Err(format!("{base} responded with HTTP {}", response.status().as_u16())),
            Err(error) => {
                let variable = if self.url.is_encrypted() {
                    "RECADERO_AMQP_CA_FILE"
                } else {
                    "a copy of the system's CA file, and name that in SSL_CERT_FILE for doctor only"
                };
                // Only the debug form has the cause.
                let advice = recadero_core::security::tls::advice(&format!("{error:?}"), variable);
                let advice = advice.map(|advice| format!(": {advice}")).unwrap_or_default();
                return Err(format!("cannot reach RabbitMQ's management API at {base}{advice}"));
            }
        };
        let body = response.bytes().await.unwrap_or_default();
        serde_json::from_slice(&body).map(Some).map_err(|_| format!("{base} is not RabbitMQ's management API"))
    }
}

/// The finding for a check that the API has not answered.
pub(crate) fn skipped(check: &str, reason: &str) -> Vec<Finding> {
    let advice = "name the API with --management-url, and give the user the tag monitoring";
    vec![Finding::new(Severity::Skipped, SUBJECT, format!("{check}: {reason}; {advice}"))]
}

/// The finding for a check of a queue or an exchange that the API does not know.
pub(crate) fn unknown(check: &str, name: &str) -> Finding {
    let advice = "check again once it is declared, or correct --management-url";
    Finding::new(Severity::Skipped, SUBJECT, format!("{check}: the management API answers 404 for {name}; {advice}"))
}
