//! Publishes events over AMQP with lapin.
//!
//! ```sh
//! AMQP_URL=amqp://guest:guest@127.0.0.1:5672/%2f WORKSPACE=acme cargo run --example publisher
//! ```

use std::time::UNIX_EPOCH;

use lapin::options::{BasicPublishOptions, ConfirmSelectOptions};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{BasicProperties, Channel, Confirmation, Connection, ConnectionProperties};
use serde_json::{Value, json};

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

/// The delivery mode for persistent messages.
const PERSISTENT: u8 = 2;

/// Returns once RabbitMQ has stored the event on disk. After an error, publish the event again with the same id:
/// Recadero delivers each id only once.
async fn publish(channel: &Channel, workspace: &str, event_type: &str, event_id: &str, event: &Value) -> Result<()> {
    let mut headers = FieldTable::default();
    headers.insert("workspace_id".into(), AMQPValue::LongString(workspace.into()));
    // Optional: lets Recadero measure how long the event waits in RabbitMQ.
    let now_ms = UNIX_EPOCH.elapsed()?.as_millis().try_into()?;
    headers.insert("timestamp_in_ms".into(), AMQPValue::LongLongInt(now_ms));
    // Optional: makes the delivery part of your trace.
    let traceparent = format!("00-{:032x}-{:016x}-01", rand::random::<u128>(), rand::random::<u64>());
    headers.insert("traceparent".into(), AMQPValue::LongString(traceparent.into()));
    let properties = BasicProperties::default()
        .with_delivery_mode(PERSISTENT)
        .with_content_type("application/json".into())
        .with_message_id(event_id.into())
        .with_headers(headers);
    // Return the message if no queue is bound to the exchange.
    let options = BasicPublishOptions { mandatory: true, ..BasicPublishOptions::default() };
    let body = event.to_string();
    let published = channel
        .basic_publish("recadero.events".into(), event_type.into(), options, body.as_bytes(), properties)
        .await?;
    match published.await? {
        Confirmation::Ack(None) => Ok(()),
        refused => Err(format!("RabbitMQ did not confirm {event_id}: {refused:?}").into()),
    }
}

#[tokio::main]
async fn main() -> Result<()> {
    let workspace = std::env::var("WORKSPACE").unwrap_or_else(|_| "acme".to_owned());
    let url = std::env::var("AMQP_URL")?;
    // For `amqps`, lapin needs its default features, which add TLS. Recadero's own build leaves them out.
    if url.starts_with("amqps") && env!("CARGO_PKG_NAME") == "recadero" {
        return Err("to use TLS, copy this example into a project of your own".into());
    }
    let connection = Connection::connect(&url, ConnectionProperties::default()).await?;
    let channel = connection.create_channel().await?;
    channel.confirm_select(ConfirmSelectOptions::default()).await?;
    for number in 1..=3 {
        // An endpoint receives its events in the order in which they are published.
        let event = json!({
            "contact": {"id": 1},
            "message": {"messageId": number, "message": {"type": "text", "text": "¡Hola!"}},
        });
        let id = format!("rust-{number}");
        publish(&channel, &workspace, "message.sent", &id, &event).await?;
        println!("confirmed {id}");
    }
    connection.close(200, "done".into()).await?;
    Ok(())
}
