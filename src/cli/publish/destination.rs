//! Where events are published: RabbitMQ, or the HTTP API.

use std::time::Duration;

use anyhow::{anyhow, bail};
use recadero_amqp::AmqpPublisher;
use recadero_core::ids::WorkspaceId;
use recadero_core::messaging::publisher::{OutgoingMessage, Publisher};
use recadero_core::process::clock::Clock;
use reqwest::StatusCode;
use reqwest::header::{CONTENT_TYPE, RETRY_AFTER};
use serde_json::Value;
use url::Url;

use super::source::Event;
use crate::cli::client::http_client;
use crate::cli::unreachable::unreachable;
use crate::config::Amqp;
use crate::input::flags::ApiToken;

/// The timeout of a request to the API. It is longer than the API's own, so the API's error arrives first.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Publishes events and waits until they are confirmed.
pub enum Destination {
    /// Publishes a batch at once.
    RabbitMq {
        publisher: Box<AmqpPublisher>,
        /// The exchange for events.
        exchange: String,
    },
    /// Publishes one event after the other, which keeps their order.
    Api {
        http: reqwest::Client,
        /// The URL of the API.
        url: Url,
        /// The bearer token.
        token: ApiToken,
    },
}

impl Destination {
    /// Publishes over AMQP.
    pub fn rabbitmq(amqp: Amqp) -> Self {
        Self::RabbitMq { publisher: Box::new(AmqpPublisher::new(&amqp.url)), exchange: amqp.topology.exchange }
    }

    /// Publishes over HTTP.
    pub fn api(url: &Url, token: ApiToken) -> anyhow::Result<Self> {
        let http = http_client(url, TIMEOUT)?.build()?;
        Ok(Self::Api { http, url: url.clone(), token })
    }

    /// Publishes events in order. Calls `confirmed` with the number of events that were confirmed since the last call.
    pub async fn publish(
        &self,
        workspace: &WorkspaceId,
        events: Vec<Event>,
        confirmed: &mut impl FnMut(usize),
    ) -> anyhow::Result<()> {
        match self {
            Self::RabbitMq { publisher, exchange } => {
                let message = |Event { event_type, id, body }| {
                    OutgoingMessage::event(exchange, workspace, &event_type, Some(&id), body)
                        .published_at(Clock::system().unix_ms())
                };
                let messages: Vec<_> = events.into_iter().map(message).collect();
                let count = messages.len();
                if let Err(error) = publisher.publish(messages).await {
                    if count == 1 {
                        bail!("1 event was not confirmed, but may have been published: {error}");
                    }
                    bail!("{count} events were not confirmed, but some of them may have been published: {error}");
                }
                confirmed(count);
            }
            Self::Api { http, url, token } => {
                let path =
                    format!("{}/v1/workspaces/{}/events", url.as_str().trim_end_matches('/'), workspace.path_segment());
                for event in events {
                    post(http, &path, token, &event).await.map_err(|error| match error {
                        PostError::Unreachable(error) => anyhow!("{}", unreachable(url, &error)),
                        PostError::Refused(problem) => anyhow!("{}: {problem}", event.id),
                        PostError::UnknownType(problem) => anyhow!(UnknownType(problem)).context(event.id.to_string()),
                    })?;
                    confirmed(1);
                }
            }
        }
        Ok(())
    }

    /// Closes the connection to RabbitMQ.
    pub async fn close(&self) {
        if let Self::RabbitMq { publisher, .. } = self {
            publisher.close().await;
        }
    }
}

/// The service does not accept the type of an event.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct UnknownType(pub String);

enum PostError {
    Unreachable(reqwest::Error),
    Refused(String),
    UnknownType(String),
}

impl From<reqwest::Error> for PostError {
    fn from(error: reqwest::Error) -> Self {
        Self::Unreachable(error)
    }
}

/// Publishes an event. If the workspace publishes too fast, it waits as long as the API says.
async fn post(http: &reqwest::Client, url: &str, token: &ApiToken, event: &Event) -> Result<(), PostError> {
    loop {
        // If the body has no id, the API derives it from the key.
        let request = http.post(url).bearer_auth(token.as_str()).header("idempotency-key", event.id.as_str());
        let response = request.header(CONTENT_TYPE, "application/json").body(event.body.clone()).send().await?;
        let status = response.status();
        if status.is_success() {
            return Ok(());
        }
        if status == StatusCode::TOO_MANY_REQUESTS {
            let seconds = response.headers().get(RETRY_AFTER).and_then(|value| value.to_str().ok()?.parse().ok());
            tokio::time::sleep(Duration::from_secs(seconds.unwrap_or(1))).await;
            continue;
        }
        let body: Value = serde_json::from_slice(&response.bytes().await?).unwrap_or_default();
        let detail = body["detail"].as_str().unwrap_or("no detail");
        let problem = format!("HTTP {}: {detail}", status.as_u16());
        let is_of_type = body["code"] == "invalid_event_type";
        return Err(if is_of_type { PostError::UnknownType(problem) } else { PostError::Refused(problem) });
    }
}
