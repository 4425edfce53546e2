//! `recadero publish --check` with sources: shows what sample messages would become, by the code that the service runs.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, bail, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use recadero_core::events::event::Event;
use recadero_core::events::message::{FieldValue, Message, Properties, Tag};
use recadero_core::events::sources::Sources;
use recadero_core::parsing::input::json;
use recadero_core::parsing::text::escape_invisible;
use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;

use super::source::File;
use super::splitter;
use crate::config::EventRules;

/// The fields of a [`Sample`]. A value with any other field is a body.
const FIELDS: [&str; 6] = ["exchange", "routing_key", "headers", "properties", "body", "body_base64"];

/// A message with all that a mapping can read.
#[derive(Deserialize)]
struct Sample {
    /// Defaults to that of the first source.
    exchange: Option<String>,
    #[serde(default)]
    routing_key: String,
    #[serde(default)]
    headers: BTreeMap<String, Value>,
    #[serde(default)]
    properties: SampleProperties,
    body: Option<Box<RawValue>>,
    /// A body that is not JSON as it stands, such as a compressed one.
    body_base64: Option<String>,
}

#[derive(Deserialize, Default)]
#[serde(deny_unknown_fields)]
struct SampleProperties {
    message_id: Option<String>,
    correlation_id: Option<String>,
    #[serde(rename = "type")]
    kind: Option<String>,
    app_id: Option<String>,
    user_id: Option<String>,
    reply_to: Option<String>,
    cluster_id: Option<String>,
    content_type: Option<String>,
    content_encoding: Option<String>,
    timestamp: Option<u64>,
}

/// Prints the event or the rejection of each of the first `count` messages. Fails if one is rejected.
pub async fn check(path: &Path, count: Option<u64>, sources: &Sources, rules: &EventRules) -> anyhow::Result<()> {
    let mut file = File::open(path).await?;
    let (mut checked, mut rejected) = (0_u64, 0_u64);
    while count.is_none_or(|count| checked < count)
        && let Some(splitter::Value { line, json }) = file.next_value().await?
    {
        checked += 1;
        let message = message(json, sources).with_context(|| format!("line {line}"))?;
        match message.decode(sources, &rules.types, rules.event_bytes_max) {
            Ok(event) => println!("line {line}: accepted\n{}", describe(&event, &message, sources, rules)),
            Err(rejection) if sources.discards(&message, &rejection, rules.types.unknown()) => {
                println!("line {line}: ignored: {}", escape_invisible(&rejection.detail));
            }
            Err(rejection) => {
                rejected += 1;
                println!("line {line}: rejected: {}", escape_invisible(&rejection.to_string()));
            }
        }
        let key = &message.routing_key;
        if !key.is_empty() && sources.of(&message).is_some_and(|source| !source.has_key_for(key)) {
            println!(
                "line {line}: warning: no entry of keys matches {key:?}, so a topic or direct exchange would not route it"
            );
        }
    }
    let noun = if checked == 1 { "message" } else { "messages" };
    ensure!(rejected == 0, "{rejected} of {checked} {noun} would be rejected");
    println!("{checked} {noun} checked: none would be rejected");
    Ok(())
}

fn describe(event: &Event, message: &Message, sources: &Sources, rules: &EventRules) -> String {
    let source = sources.of(message);
    let mapping = source.map(|source| &source.mapping);
    let is_generated = mapping.is_some_and(|mapping| mapping.generates_ids());
    let id = if is_generated { "(generated; redeliveries are not recognised)" } else { event.id.as_str() };
    let order_key = mapping.and_then(|mapping| mapping.order_key(message));
    let payload = String::from_utf8_lossy(&event.body);
    let event_type = match message.published_type(sources, rules.event_bytes_max) {
        Some(published) if published != event.event_type.as_str() => {
            format!("{} (renamed from {published})", event.event_type)
        }
        _ => event.event_type.to_string(),
    };
    let through = source.zip(message.source()).filter(|(source, exchange)| source.exchange != *exchange);
    let through = through.map(|(source, exchange)| format!("{} (published to {exchange})", source.exchange));
    let rows = [
        ("workspace", event.workspace.as_str()),
        ("event_type", &event_type),
        ("event_id", id),
        ("order_key", order_key.as_deref().unwrap_or("(none)")),
        ("payload", &payload),
    ];
    let printable = |text: &str| Vec::from_iter(text.lines().map(escape_invisible)).join("\n");
    let rows = through.as_deref().map(|source| ("source", source)).into_iter().chain(rows);
    Vec::from_iter(rows.map(|(name, value)| format!("  {name:<12}{}", printable(value)))).join("\n")
}

/// The message that a value of the file stands for: a [`Sample`], or only a body.
fn message(json: Vec<u8>, sources: &Sources) -> anyhow::Result<Message> {
    let mut message = Message {
        tag: Tag(0),
        routing_key: String::new(),
        properties: Properties::default(),
        body: Bytes::from(json),
        redelivered: false,
    };
    let mut exchange = sources.as_slice().first().context("there is no source")?.exchange.clone();
    if is_sample(&message.body) {
        let sample = json::read::<Sample>(std::str::from_utf8(&message.body)?);
        // The place of the mistake would count from the beginning of the sample.
        let sample = sample.map_err(|mistake| anyhow::anyhow!("{}: {}", mistake.field, mistake.sentence))?;
        exchange = sample.exchange.unwrap_or(exchange);
        if !sources.has_exchange(&exchange) {
            bail!(
                "no source has the exchange {exchange:?}; correct the sample, add the source, or list it in published_to"
            );
        }
        message.routing_key = sample.routing_key;
        message.properties = properties(sample.properties, sample.headers);
        message.body = match (sample.body, sample.body_base64) {
            (Some(_), Some(_)) => bail!("the sample has both body and body_base64; remove one"),
            (None, Some(text)) => STANDARD.decode(text).context("body_base64 is not valid base64")?.into(),
            (body, None) => Bytes::copy_from_slice(body.as_deref().map_or("null", RawValue::get).as_bytes()),
        };
    }
    message.set_source(exchange.as_bytes());
    Ok(message)
}

fn is_sample(json: &[u8]) -> bool {
    serde_json::from_slice::<BTreeMap<String, &RawValue>>(json).is_ok_and(|fields| {
        fields.keys().any(|name| name.starts_with("body")) && fields.keys().all(|name| FIELDS.contains(&name.as_str()))
    })
}

fn properties(given: SampleProperties, headers: BTreeMap<String, Value>) -> Properties {
    Properties {
        headers: headers.into_iter().map(|(name, value)| (name, header(value))).collect(),
        message_id: given.message_id,
        correlation_id: given.correlation_id,
        kind: given.kind,
        app_id: given.app_id,
        user_id: given.user_id,
        reply_to: given.reply_to,
        cluster_id: given.cluster_id,
        content_type: given.content_type,
        content_encoding: given.content_encoding,
        timestamp: given.timestamp,
        ..Properties::default()
    }
}

fn header(value: Value) -> FieldValue {
    match value {
        Value::Null => FieldValue::Void,
        Value::Bool(value) => FieldValue::Boolean(value),
        Value::Number(number) => {
            number.as_i64().map_or_else(|| FieldValue::Double(number.as_f64().unwrap_or_default()), FieldValue::Int64)
        }
        Value::String(text) => text.as_str().into(),
        Value::Array(values) => FieldValue::Array(values.into_iter().map(header).collect()),
        Value::Object(table) => {
            FieldValue::Table(table.into_iter().map(|(name, value)| (name, header(value))).collect())
        }
    }
}
