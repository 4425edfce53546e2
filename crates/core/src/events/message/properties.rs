//! The properties of a message, as AMQP 0-9-1 defines them.
//!
//! A rejected message must keep all of its properties, so these types can hold everything that a broker sends.
//!
//! Rejected: the types of an AMQP client. The rules would depend on that client.

use std::collections::BTreeMap;

/// The properties of a message, including its headers.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct Properties {
    pub content_type: Option<String>,
    pub content_encoding: Option<String>,
    pub headers: BTreeMap<String, FieldValue>,
    /// 1 for a message that is lost when the broker restarts, and 2 for one that survives.
    pub delivery_mode: Option<u8>,
    pub priority: Option<u8>,
    pub correlation_id: Option<String>,
    pub reply_to: Option<String>,
    pub expiration: Option<String>,
    pub message_id: Option<String>,
    /// A Unix time in seconds.
    pub timestamp: Option<u64>,
    /// The property `type`.
    pub kind: Option<String>,
    pub user_id: Option<String>,
    pub app_id: Option<String>,
    pub cluster_id: Option<String>,
}

/// The value of a header.
#[derive(Clone, PartialEq, Debug)]
pub enum FieldValue {
    /// Text, usually in UTF-8.
    Text(Vec<u8>),
    Boolean(bool),
    Int8(i8),
    UInt8(u8),
    Int16(i16),
    UInt16(u16),
    Int32(i32),
    UInt32(u32),
    Int64(i64),
    Float(f32),
    Double(f64),
    /// `value / 10^scale`
    Decimal {
        scale: u8,
        value: u32,
    },
    /// A Unix time in seconds.
    Timestamp(u64),
    Bytes(Vec<u8>),
    Array(Vec<FieldValue>),
    Table(BTreeMap<String, FieldValue>),
    Void,
}

impl Properties {
    /// About how much memory the headers take. The other properties are short.
    pub fn memory_bytes(&self) -> usize {
        table_memory_bytes(&self.headers)
    }
}

fn table_memory_bytes(table: &BTreeMap<String, FieldValue>) -> usize {
    // A map allocates room for about a dozen entries at a time.
    const NODE_BYTES: usize = 12 * size_of::<(String, FieldValue)>();
    let entries = table.iter().map(|(name, value)| size_of::<String>() + name.len() + value.memory_bytes());
    entries.reduce(|sum, entry| sum + entry).map_or(0, |sum| NODE_BYTES + sum)
}

impl FieldValue {
    fn memory_bytes(&self) -> usize {
        let on_heap = match self {
            Self::Text(bytes) | Self::Bytes(bytes) => bytes.len(),
            Self::Array(values) => values.iter().map(Self::memory_bytes).sum(),
            Self::Table(table) => table_memory_bytes(table),
            _ => 0,
        };
        size_of::<Self>() + on_heap
    }

    /// The text, if the value is one in UTF-8. Some clients send it as bytes.
    pub fn as_text(&self) -> Option<&str> {
        match self {
            Self::Text(bytes) | Self::Bytes(bytes) => std::str::from_utf8(bytes).ok(),
            _ => None,
        }
    }
}

impl From<&str> for FieldValue {
    fn from(text: &str) -> Self {
        Self::Text(text.as_bytes().to_vec())
    }
}
