//! A foreign exchange whose messages have the events of the load in an envelope, and the file that maps them.

use std::path::PathBuf;

use anyhow::Context;
use lapin::ExchangeKind;
use lapin::options::ExchangeDeclareOptions;
use lapin::types::FieldTable;
use serde_json::json;

use recadero::config::Settings;
use recadero_core::events::message::WORKSPACE_HEADER;
use recadero_core::ids::WorkspaceId;
use recadero_core::messaging::publisher::OutgoingMessage;

/// The source of a run. Dropping it deletes its file.
pub struct Source {
    pub exchange: String,
    pub file: PathBuf,
}

impl Source {
    /// Writes the file for the run with this name.
    pub fn new(name: &str) -> anyhow::Result<Self> {
        let (exchange, file) = (format!("{name}.source"), std::env::temp_dir().join(format!("{name}.json")));
        let sources = json!({"sources": [{
            "exchange": exchange,
            "keys": ["#"],
            "workspace": {"body": "/tenant/id"},
            "event_type": {"routing_key": true},
            "event_id": {"property": "message_id"},
            "order_key": {"body": "/data/contact/id"},
            "payload": {"body": "/data"},
        }]});
        std::fs::write(&file, sources.to_string()).with_context(|| format!("cannot write {}", file.display()))?;
        Ok(Self { exchange, file })
    }

    /// Declares the exchange, as its publisher would, and binds it. RabbitMQ deletes it together with the run's queue.
    pub async fn declare(&self, settings: &Settings) -> anyhow::Result<()> {
        let connection =
            recadero_amqp::connect(&settings.amqp.url, "bench").await.context("cannot connect to RabbitMQ")?;
        let options = ExchangeDeclareOptions { durable: true, auto_delete: true, ..ExchangeDeclareOptions::default() };
        let channel = connection.create_channel().await?;
        channel
            .exchange_declare(self.exchange.as_str().into(), ExchangeKind::Topic, options, FieldTable::default())
            .await?;
        connection.close(200, "OK".into()).await?;
        let statuses =
            recadero_amqp::prepare_sources(&settings.amqp.url, &settings.amqp.topology, &settings.sources, true)
                .await?;
        statuses.into_iter().find_map(|status| status.problem).map_or(Ok(()), |problem| anyhow::bail!(problem))
    }
}

impl Drop for Source {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.file);
    }
}

/// Moves the workspace and the body of an event into the envelope.
pub fn wrap(mut message: OutgoingMessage, workspace: &WorkspaceId) -> OutgoingMessage {
    message.properties.headers.remove(WORKSPACE_HEADER);
    let head = format!(r#"{{"tenant":{{"id":"{workspace}"}},"data":"#);
    OutgoingMessage { body: [head.as_bytes(), &message.body, b"}"].concat().into(), ..message }
}
