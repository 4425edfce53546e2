//! A second JSON parser, as the oracle for events.
//!
//! serde_json checks the grammar and the strings. It does not report duplicate keys, the order of keys, the depth and
//! numbers as they were written. For these, the document is parsed level by level.

use std::fmt;

use serde::de::{Deserialize, Deserializer, MapAccess, Visitor};
use serde_json::value::RawValue;

/// The maximum depth of objects and arrays.
const NESTING_MAX: usize = 128;

#[derive(Clone, PartialEq, Debug)]
pub enum Tree {
    Object(Vec<(Wtf8, Tree)>),
    Array(Vec<Tree>),
    Text(Wtf8),
    /// A number as it was written.
    Number(String),
    /// `true`, `false` or `null`.
    Literal(String),
}

/// A string in UTF-8 that may also contain lone surrogates, encoded as if they were characters.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Wtf8(Vec<u8>);

impl Wtf8 {
    /// Returns `None` if the string contains a lone surrogate.
    pub fn as_str(&self) -> Option<&str> {
        std::str::from_utf8(&self.0).ok()
    }

    /// Writes the string as JSON. Only what requires an escape has one. Those of lone surrogates have lower-case
    /// digits.
    pub fn to_json(&self) -> String {
        let mut out = String::from("\"");
        let mut remaining = &self.0[..];
        while !remaining.is_empty() {
            let valid = match std::str::from_utf8(remaining) {
                Ok(all) => all,
                Err(error) => std::str::from_utf8(&remaining[..error.valid_up_to()]).unwrap(),
            };
            let quoted = serde_json::to_string(valid).unwrap();
            out.push_str(&quoted[1..quoted.len() - 1]);
            remaining = &remaining[valid.len()..];
            if let [0xed, middle, last, after @ ..] = remaining {
                let unit = 0xd000 | u16::from(middle & 0x3f) << 6 | u16::from(last & 0x3f);
                out.push_str(&format!("\\u{unit:04x}"));
                remaining = after;
            }
        }
        out + "\""
    }
}

impl From<&str> for Wtf8 {
    fn from(text: &str) -> Self {
        Self(text.into())
    }
}

/// Deserializes a string as bytes, because serde_json then accepts lone surrogates.
impl<'de> Deserialize<'de> for Wtf8 {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Bytes;
        impl Visitor<'_> for Bytes {
            type Value = Wtf8;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a string")
            }

            fn visit_bytes<E>(self, bytes: &[u8]) -> Result<Wtf8, E> {
                Ok(Wtf8(bytes.into()))
            }
        }
        deserializer.deserialize_bytes(Bytes)
    }
}

/// The members of an object in order, including duplicate keys.
struct Members(Vec<(Wtf8, Box<RawValue>)>);

impl<'de> Deserialize<'de> for Members {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct InOrder;
        impl<'de> Visitor<'de> for InOrder {
            type Value = Members;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object")
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Members, A::Error> {
                let mut members = Vec::new();
                while let Some(member) = map.next_entry()? {
                    members.push(member);
                }
                Ok(Members(members))
            }
        }
        deserializer.deserialize_map(InOrder)
    }
}

impl Tree {
    /// Parses a document. Returns `None` if it must be rejected as `reject_invalid_json`.
    pub fn parse(body: &[u8]) -> Option<Self> {
        let document: &RawValue = serde_json::from_slice(body).ok()?;
        Self::parse_value(document.get(), 0)
    }

    fn parse_value(text: &str, depth: usize) -> Option<Self> {
        match text.as_bytes()[0] {
            b'{' | b'[' if depth == NESTING_MAX => None,
            b'{' => {
                let Members(members) = serde_json::from_str(text).ok()?;
                let parse =
                    |(key, value): (Wtf8, Box<RawValue>)| Some((key, Self::parse_value(value.get(), depth + 1)?));
                let members: Vec<_> = members.into_iter().map(parse).collect::<Option<_>>()?;
                let mut keys: Vec<_> = members.iter().map(|(key, _)| key).collect();
                keys.sort();
                keys.windows(2).all(|pair| pair[0] != pair[1]).then_some(())?;
                Some(Self::Object(members))
            }
            b'[' => {
                let elements: Vec<Box<RawValue>> = serde_json::from_str(text).ok()?;
                elements
                    .iter()
                    .map(|element| Self::parse_value(element.get(), depth + 1))
                    .collect::<Option<_>>()
                    .map(Self::Array)
            }
            b'"' => serde_json::from_str(text).ok().map(Self::Text),
            b'-' | b'0'..=b'9' => Some(Self::Number(text.to_owned())),
            _ => Some(Self::Literal(text.to_owned())),
        }
    }

    /// Writes the document as compact JSON, with strings as in [`Wtf8::to_json`].
    pub fn to_json(&self) -> String {
        let list = |open, parts: Vec<String>, close| format!("{open}{}{close}", parts.join(","));
        match self {
            Self::Object(members) => {
                let member = |(key, value): &(Wtf8, Self)| format!("{}:{}", key.to_json(), value.to_json());
                list('{', members.iter().map(member).collect(), '}')
            }
            Self::Array(elements) => list('[', elements.iter().map(Self::to_json).collect(), ']'),
            Self::Text(text) => text.to_json(),
            Self::Number(text) | Self::Literal(text) => text.clone(),
        }
    }

    pub fn get(&self, key: &str) -> Option<&Self> {
        let Self::Object(members) = self else { return None };
        members.iter().find(|(name, _)| name.as_str() == Some(key)).map(|(_, value)| value)
    }

    pub fn is_null(&self) -> bool {
        matches!(self, Self::Literal(literal) if literal == "null")
    }
}
