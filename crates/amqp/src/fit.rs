//! Makes the headers of a rejected message fit into one frame.
//!
//! AMQP sends all properties of a message in one frame, whose size RabbitMQ limits (128 KiB by default). If a message
//! arrives with a full frame, there is no space for the reason of its rejection. RabbitMQ closes the connection of a
//! client that sends a larger frame, and the batch would be redelivered forever. Therefore the largest headers are
//! removed, and [`OMITTED_HEADER`] lists them. So are those that are nested too deeply for lapin to send.

use lapin::BasicProperties;
use lapin::types::{AMQPValue, FieldTable, MAX_FIELD_NESTING, ShortString};
use recadero_core::events::message::{CONTACT_HEADER, SOURCE_HEADER, WORKSPACE_HEADER};
use recadero_core::messaging::rejects::{
    DETAIL_HEADER, EXPIRATION_HEADER, OMITTED_HEADER, REASON_HEADER, REJECTED_AT_HEADER, REPAIRED_HEADER, USER_HEADER,
};

/// Bytes of a frame besides the properties: type, channel, size and end; class, weight, body size and flags.
const FRAME_BYTES: usize = 8 + 14;
/// Maximum length of the list of removed headers, in characters.
const NAMES_CHARS_MAX: usize = 200;
/// Maximum encoded size of [`OMITTED_HEADER`].
const OMITTED_BYTES: usize = 4 * NAMES_CHARS_MAX + 32;
/// Bytes that stay free for the headers that RabbitMQ adds to a delivery. Most clients refuse a frame that is too large.
const RESERVED_BYTES: usize = 128;
/// Headers that are removed last, unless they have more than [`NEEDED_BYTES_MAX`], which no valid one has.
const NEEDED: [&str; 7] = [
    WORKSPACE_HEADER,
    CONTACT_HEADER,
    SOURCE_HEADER,
    USER_HEADER,
    EXPIRATION_HEADER,
    REPAIRED_HEADER,
    REJECTED_AT_HEADER,
];
const NEEDED_BYTES_MAX: usize = 512;

/// Removes the largest headers until the properties fit into a frame of this size. 0 means no limit.
pub(super) fn fit_headers(properties: BasicProperties, frame_bytes_max: usize) -> BasicProperties {
    let available = match frame_bytes_max {
        0 => usize::MAX,
        _ => frame_bytes_max.saturating_sub(FRAME_BYTES + RESERVED_BYTES),
    };
    let Some(headers) = properties.headers() else { return properties };
    let needed = other_properties_bytes(&properties) + table_bytes(headers);
    if needed <= available && !headers.inner().values().any(is_too_deep) {
        return properties;
    }
    let mut remaining = headers.inner().clone();
    let entry = |(name, value): (&ShortString, &AMQPValue)| {
        let bytes = 1 + name.as_str().len() + value_bytes(value);
        (is_too_deep(value), !NEEDED.contains(&name.as_str()) || bytes > NEEDED_BYTES_MAX, bytes, name.clone())
    };
    let mut removable: Vec<_> = remaining.iter().map(entry).collect();
    removable.retain(|(.., name)| ![REASON_HEADER, DETAIL_HEADER, OMITTED_HEADER].contains(&name.as_str()));
    removable.sort_unstable();
    let earlier = remaining.remove(OMITTED_HEADER);
    let earlier_bytes = earlier.as_ref().map_or(0, value_bytes);
    let mut excess = (needed + OMITTED_BYTES).saturating_sub(available).saturating_sub(earlier_bytes);
    let mut omitted = Vec::from_iter(earlier.as_ref().and_then(AMQPValue::as_long_string).map(ToString::to_string));
    while let Some((.., bytes, name)) = removable.pop_if(|(is_too_deep, ..)| *is_too_deep || excess > 0) {
        excess = excess.saturating_sub(bytes);
        remaining.remove(&name);
        omitted.push(name.to_string());
    }
    let omitted: String = omitted.join(", ").chars().take(NAMES_CHARS_MAX).collect();
    remaining.insert(OMITTED_HEADER.into(), AMQPValue::LongString(omitted.into()));
    properties.with_headers(FieldTable::from(remaining))
}

/// The table of the headers counts as a level.
fn is_too_deep(value: &AMQPValue) -> bool {
    levels(value) >= MAX_FIELD_NESTING
}

/// The number of nested arrays and tables.
fn levels(value: &AMQPValue) -> usize {
    match value {
        AMQPValue::FieldArray(values) => 1 + values.as_slice().iter().map(levels).max().unwrap_or(0),
        AMQPValue::FieldTable(table) => 1 + table.inner().values().map(levels).max().unwrap_or(0),
        _ => 0,
    }
}

/// The encoded size of all properties except the headers.
fn other_properties_bytes(properties: &BasicProperties) -> usize {
    let texts = [
        properties.content_type(),
        properties.content_encoding(),
        properties.correlation_id(),
        properties.reply_to(),
        properties.expiration(),
        properties.message_id(),
        properties.kind(),
        properties.user_id(),
        properties.app_id(),
        properties.cluster_id(),
    ];
    let numbers = 1 + 1 + 8;
    numbers + texts.into_iter().flatten().map(|text| 1 + text.as_str().len()).sum::<usize>()
}

fn table_bytes(table: &FieldTable) -> usize {
    4 + table.into_iter().map(|(name, value)| 1 + name.as_str().len() + value_bytes(value)).sum::<usize>()
}

/// The encoded size of a value, including its type.
fn value_bytes(value: &AMQPValue) -> usize {
    1 + match value {
        AMQPValue::Void => 0,
        AMQPValue::Boolean(_) | AMQPValue::ShortShortInt(_) | AMQPValue::ShortShortUInt(_) => 1,
        AMQPValue::ShortInt(_) | AMQPValue::ShortUInt(_) => 2,
        AMQPValue::LongInt(_) | AMQPValue::LongUInt(_) | AMQPValue::Float(_) => 4,
        AMQPValue::DecimalValue(_) => 5,
        AMQPValue::LongLongInt(_) | AMQPValue::Double(_) | AMQPValue::Timestamp(_) => 8,
        AMQPValue::ShortString(text) => 1 + text.as_str().len(),
        AMQPValue::LongString(text) => 4 + text.as_bytes().len(),
        AMQPValue::ByteArray(bytes) => 4 + bytes.as_slice().len(),
        AMQPValue::FieldArray(values) => 4 + values.as_slice().iter().map(value_bytes).sum::<usize>(),
        AMQPValue::FieldTable(inner) => table_bytes(inner),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(bytes: usize) -> AMQPValue {
        AMQPValue::LongString("x".repeat(bytes).into())
    }

    fn header_names(properties: &BasicProperties) -> Vec<String> {
        let headers = properties.headers().clone().unwrap();
        headers.inner().keys().map(ToString::to_string).collect()
    }

    #[test]
    fn the_largest_headers_are_removed_and_listed() {
        let mut headers = FieldTable::default();
        headers.insert("a".into(), text(1000));
        headers.insert("b".into(), text(3000));
        headers.insert("c".into(), text(2000));
        headers.insert("recadero-reason".into(), text(5000));
        let properties = BasicProperties::default().with_message_id("1".into()).with_headers(headers);
        assert_eq!(fit_headers(properties.clone(), 131_072), properties);
        assert_eq!(fit_headers(properties.clone(), 0), properties);

        let fitted = fit_headers(properties.clone(), 8192);
        assert_eq!(header_names(&fitted), ["a", "recadero-omitted", "recadero-reason"]);
        let omitted = fitted.headers().clone().unwrap().inner()[OMITTED_HEADER].clone();
        assert_eq!(omitted.as_long_string().unwrap().to_string(), "b, c");
        assert_eq!(header_names(&fit_headers(properties, 5300)), ["recadero-omitted", "recadero-reason"]);
    }
}
