//! Converts [`Properties`] to lapin's types.

use std::collections::BTreeMap;

use lapin::BasicProperties;
use lapin::types::{AMQPValue, DecimalValue, FieldTable, ShortString};
use recadero_core::events::message::{FieldValue, Properties};
use recadero_core::messaging::publisher::BrokerError;

use crate::short_string;

/// The properties of a message to publish.
///
/// # Errors
///
/// If a text is longer than AMQP allows.
pub fn to_amqp(properties: &Properties) -> Result<BasicProperties, BrokerError> {
    type Setter<T> = fn(BasicProperties, T) -> BasicProperties;
    let mut converted = BasicProperties::default();
    if !properties.headers.is_empty() {
        converted = converted.with_headers(table_to_amqp(&properties.headers)?);
    }
    let texts: [(&Option<String>, Setter<ShortString>); 10] = [
        (&properties.content_type, BasicProperties::with_content_type),
        (&properties.content_encoding, BasicProperties::with_content_encoding),
        (&properties.correlation_id, BasicProperties::with_correlation_id),
        (&properties.reply_to, BasicProperties::with_reply_to),
        (&properties.expiration, BasicProperties::with_expiration),
        (&properties.message_id, BasicProperties::with_message_id),
        (&properties.kind, BasicProperties::with_type),
        (&properties.user_id, BasicProperties::with_user_id),
        (&properties.app_id, BasicProperties::with_app_id),
        (&properties.cluster_id, BasicProperties::with_cluster_id),
    ];
    for (text, set) in texts {
        if let Some(text) = text {
            converted = set(converted, short_string(text)?);
        }
    }
    if let Some(mode) = properties.delivery_mode {
        converted = converted.with_delivery_mode(mode);
    }
    if let Some(priority) = properties.priority {
        converted = converted.with_priority(priority);
    }
    if let Some(timestamp) = properties.timestamp {
        converted = converted.with_timestamp(timestamp);
    }
    Ok(converted)
}

fn table_to_amqp(table: &BTreeMap<String, FieldValue>) -> Result<FieldTable, BrokerError> {
    let entries = table.iter().map(|(name, value)| Ok((short_string(name)?, value_to_amqp(value)?)));
    Ok(entries.collect::<Result<BTreeMap<_, _>, BrokerError>>()?.into())
}

fn value_to_amqp(value: &FieldValue) -> Result<AMQPValue, BrokerError> {
    Ok(match value {
        FieldValue::Text(text) => AMQPValue::LongString(text.as_slice().into()),
        FieldValue::Boolean(value) => AMQPValue::Boolean(*value),
        FieldValue::Int8(value) => AMQPValue::ShortShortInt(*value),
        FieldValue::UInt8(value) => AMQPValue::ShortShortUInt(*value),
        FieldValue::Int16(value) => AMQPValue::ShortInt(*value),
        FieldValue::UInt16(value) => AMQPValue::ShortUInt(*value),
        FieldValue::Int32(value) => AMQPValue::LongInt(*value),
        FieldValue::UInt32(value) => AMQPValue::LongUInt(*value),
        FieldValue::Int64(value) => AMQPValue::LongLongInt(*value),
        FieldValue::Float(value) => AMQPValue::Float(*value),
        FieldValue::Double(value) => AMQPValue::Double(*value),
        FieldValue::Decimal { scale, value } => AMQPValue::DecimalValue(DecimalValue { scale: *scale, value: *value }),
        FieldValue::Timestamp(value) => AMQPValue::Timestamp(*value),
        FieldValue::Bytes(bytes) => AMQPValue::ByteArray(bytes.as_slice().into()),
        FieldValue::Array(values) => {
            AMQPValue::FieldArray(values.iter().map(value_to_amqp).collect::<Result<Vec<_>, _>>()?.into())
        }
        FieldValue::Table(table) => AMQPValue::FieldTable(table_to_amqp(table)?),
        FieldValue::Void => AMQPValue::Void,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::content_header;

    /// What a consumer reads when lapin has published these properties.
    fn from_amqp(properties: &BasicProperties) -> Properties {
        let written = lapin::protocol::basic::gen_properties(properties)(vec![0; 12].into()).unwrap();
        let (header, _) = written.into_inner();
        content_header::read(&header, header.len(), b"").unwrap().properties
    }

    #[test]
    fn all_properties_survive_both_conversions() {
        let mut headers = BTreeMap::new();
        let values = [
            AMQPValue::Boolean(true),
            AMQPValue::ShortShortInt(-1),
            AMQPValue::ShortShortUInt(1),
            AMQPValue::ShortInt(-2),
            AMQPValue::ShortUInt(2),
            AMQPValue::LongInt(-3),
            AMQPValue::LongUInt(3),
            AMQPValue::LongLongInt(-4),
            AMQPValue::Float(0.5),
            AMQPValue::Double(0.25),
            AMQPValue::DecimalValue(DecimalValue { scale: 2, value: 150 }),
            AMQPValue::LongString(b"\xff".to_vec().into()),
            AMQPValue::Timestamp(7),
            AMQPValue::ByteArray(b"\0".to_vec().into()),
            AMQPValue::Void,
        ];
        for (number, value) in values.iter().enumerate() {
            headers.insert(number.to_string().into(), value.clone());
        }
        headers.insert("table".into(), AMQPValue::FieldTable(headers.clone().into()));
        headers.insert("array".into(), AMQPValue::FieldArray(values.to_vec().into()));
        let properties = BasicProperties::default()
            .with_content_type("text/plain".into())
            .with_content_encoding("gzip".into())
            .with_headers(headers.into())
            .with_delivery_mode(2)
            .with_priority(3)
            .with_correlation_id("c".into())
            .with_reply_to("r".into())
            .with_expiration("60000".into())
            .with_message_id("m".into())
            .with_timestamp(7)
            .with_type("t".into())
            .with_user_id("u".into())
            .with_app_id("a".into())
            .with_cluster_id("k".into());
        assert_eq!(to_amqp(&from_amqp(&properties)).unwrap(), properties);
        assert_eq!(to_amqp(&Properties::default()).unwrap(), BasicProperties::default());
    }

    #[test]
    fn a_text_that_is_too_long_is_refused() {
        let properties = Properties { message_id: Some("x".repeat(256)), ..Properties::default() };
        assert!(matches!(to_amqp(&properties), Err(BrokerError::Refused(_))));
    }
}
