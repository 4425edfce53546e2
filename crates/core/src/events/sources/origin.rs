//! The places of a message that a value can come from.

use std::borrow::Cow;
use std::fmt;

use crate::events::event::Header;
use crate::events::message::{FieldValue, Message};
use crate::json::{Field, Lookup, Pointer, PointerId, Pointers};
use crate::names;

/// Where a value comes from.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Origin {
    /// The value at a pointer into the body.
    Body(Pointer),
    /// The header with this name.
    Header(String),
    /// An AMQP property.
    Property(Property),
    /// The whole routing key.
    RoutingKey,
    /// A part of the routing key between dots, counted from 0.
    Segment(usize),
    /// A constant.
    Value(String),
}

names! {
    /// The AMQP properties that can say something about an event.
    #[derive(Clone, Copy, PartialEq, Eq, Debug)]
    pub enum Property {
        MessageId = "message_id",
        CorrelationId = "correlation_id",
        Type = "type",
        AppId = "app_id",
        UserId = "user_id",
        ReplyTo = "reply_to",
        ClusterId = "cluster_id",
        ContentType = "content_type",
        Timestamp = "timestamp",
    }
    with all;
}

/// An origin that is ready to be read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Reader {
    pub(super) origin: Origin,
    /// Present for the body.
    pointer: Option<PointerId>,
}

/// What a message has at an origin.
pub(super) enum Value<'a> {
    Text(Cow<'a, str>),
    /// A number in the body, as it was written.
    Number(&'a str),
    /// Nothing, or `null`.
    Missing,
    /// Neither text nor a number.
    Other,
}

impl Property {
    /// An empty property counts as absent, because some clients always set it.
    fn read(self, message: &Message) -> Option<Cow<'_, str>> {
        let properties = &message.properties;
        let text = match self {
            Self::MessageId => properties.message_id.as_deref(),
            Self::CorrelationId => properties.correlation_id.as_deref(),
            Self::Type => properties.kind.as_deref(),
            Self::AppId => properties.app_id.as_deref(),
            Self::UserId => message.user(),
            Self::ReplyTo => properties.reply_to.as_deref(),
            Self::ClusterId => properties.cluster_id.as_deref(),
            Self::ContentType => properties.content_type.as_deref(),
            Self::Timestamp => return properties.timestamp.map(|seconds| seconds.to_string().into()),
        };
        text.filter(|text| !text.is_empty()).map(Cow::Borrowed)
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Body(pointer) if pointer.is_root() => f.write_str("the body"),
            Self::Body(pointer) => write!(f, "{pointer} in the body"),
            Self::Header(name) => write!(f, "the header {name}"),
            Self::Property(property) => write!(f, "the property {}", property.as_str()),
            Self::RoutingKey => f.write_str("the routing key"),
            Self::Segment(number) => write!(f, "segment {number} of the routing key"),
            Self::Value(_) => f.write_str("the constant"),
        }
    }
}

impl Reader {
    pub(super) fn new(origin: Origin, pointers: &mut Pointers) -> Self {
        let pointer = if let Origin::Body(pointer) = &origin { Some(pointers.add(pointer)) } else { None };
        Self { origin, pointer }
    }

    /// `body` is `None` if it is not valid JSON.
    pub(super) fn read<'a>(&'a self, message: &'a Message, body: Option<&'a Lookup<'_>>) -> Value<'a> {
        let text = match &self.origin {
            Origin::Body(_) => {
                return match body.zip(self.pointer).map_or(Field::Absent, |(body, pointer)| body.field(pointer)) {
                    Field::Absent | Field::Null => Value::Missing,
                    Field::Text(text) => Value::Text(text),
                    Field::LoneSurrogate(_) | Field::Other => Value::Other,
                    Field::Number(number) => Value::Number(number),
                };
            }
            Origin::Header(name) => return header(message, name),
            Origin::Property(property) => property.read(message),
            Origin::RoutingKey => Some(message.routing_key.as_str().into()),
            Origin::Segment(number) => message.routing_key.split('.').nth(*number).map(Cow::Borrowed),
            Origin::Value(text) => Some(text.as_str().into()),
        };
        text.map_or(Value::Missing, Value::Text)
    }
}

impl<'a> Value<'a> {
    /// A number counts as its text.
    pub(super) fn into_text(self) -> Option<Cow<'a, str>> {
        match self {
            Self::Text(text) => Some(text),
            Self::Number(number) => Some(number.into()),
            Self::Missing | Self::Other => None,
        }
    }
}

pub(super) fn header<'a>(message: &'a Message, name: &str) -> Value<'a> {
    let number = match message.header(name) {
        Header::Absent => return Value::Missing,
        Header::Text(text) => return Value::Text(text.into()),
        Header::Integer(number) => number.to_string(),
        Header::Other => match message.properties.headers.get(name) {
            Some(FieldValue::Void) => return Value::Missing,
            Some(FieldValue::Timestamp(seconds)) => seconds.to_string(),
            Some(FieldValue::Float(number)) if number.is_finite() => number.to_string(),
            // A larger whole number has lost digits, so it could be another workspace's id.
            Some(FieldValue::Double(number)) if number.is_finite() && number.fract() != 0.0 => number.to_string(),
            _ => return Value::Other,
        },
    };
    Value::Text(number.into())
}
