//! Gives the values of a tree to serde, each as the type that is asked for.

use std::fmt;

use serde::de::value::{MapDeserializer, SeqDeserializer};
use serde::de::{self, Deserializer, IntoDeserializer, Visitor};
use serde::forward_to_deserialize_any;

use super::scalar::{self, Scalar};
use super::tree::{Field, Kind, Node, Place};

/// The name of a newtype that gets a pattern as the text of its JSON, in which numbers have all their digits.
pub const PATTERN: &str = "pattern in JSON";

/// Operators whose value is always text, also in `{prefix: 47}`.
const TEXT_OPERATORS: [&str; 5] = ["prefix", "suffix", "equals-ignore-case", "wildcard", "cidr"];

/// A message of serde, and the innermost value that it is about.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub struct Error {
    pub message: String,
    pub place: Option<Place>,
}

impl de::Error for Error {
    fn custom<T: fmt::Display>(message: T) -> Self {
        Self { message: message.to_string(), place: None }
    }
}

/// Whether a file may have a field that the struct with this name lacks.
pub type IsIgnored = fn(struct_name: &str, field: &str) -> bool;

/// A node with the name of its field.
#[derive(Clone, Copy)]
pub struct Value<'a> {
    pub node: &'a Node,
    pub key: &'a str,
    pub is_ignored: IsIgnored,
}

impl<'a> Value<'a> {
    fn field(self, field: &'a Field) -> Self {
        Self { node: &field.value, key: &field.name, ..self }
    }

    /// The entries of `numeric` are its values. Any other list is that of a field that happens to have such a name.
    fn entry(self, node: &'a Node) -> Self {
        Self { node, key: if self.key == "numeric" { self.key } else { "" }, ..self }
    }

    fn text(self) -> Option<&'a str> {
        match &self.node.kind {
            Kind::Plain(text) | Kind::Text(text) => Some(text),
            Kind::Empty | Kind::List(_) | Kind::Fields(_) => None,
        }
    }

    fn is_null(self) -> bool {
        match &self.node.kind {
            Kind::Plain(text) => matches!(Scalar::of(text, ""), Scalar::Null),
            kind => matches!(kind, Kind::Empty),
        }
    }

    fn placed<T>(self, result: Result<T, Error>) -> Result<T, Error> {
        result.map_err(|error| Error { place: error.place.or(Some(self.node.place)), ..error })
    }

    fn pattern(self) -> String {
        let quoted = |text: &str| serde_json::Value::from(text).to_string();
        match &self.node.kind {
            Kind::Empty => "null".to_owned(),
            Kind::Plain(text) if self.is_null() || !TEXT_OPERATORS.contains(&self.key) => {
                match Scalar::of(text, self.key) {
                    Scalar::Null => "null".to_owned(),
                    Scalar::Boolean(value) => value.to_string(),
                    Scalar::Number(json) => json,
                    Scalar::Text => quoted(text),
                }
            }
            Kind::Plain(text) | Kind::Text(text) => quoted(text),
            Kind::List(entries) => {
                format!("[{}]", entries.iter().map(|node| self.entry(node).pattern()).collect::<Vec<_>>().join(","))
            }
            Kind::Fields(fields) => {
                let field = |field: &Field| format!("{}:{}", quoted(&field.name), self.field(field).pattern());
                format!("{{{}}}", fields.iter().map(field).collect::<Vec<_>>().join(","))
            }
        }
    }

    fn deserialize_number<'de, V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let Some(number) = self.text().and_then(scalar::number) else { return self.deserialize_any(visitor) };
        let whole = number.as_f64().filter(|it| number.is_f64() && it.fract() == 0.0).map(|it| (it as i64).into());
        self.placed(visit_number(&whole.unwrap_or(number), visitor))
    }
}

fn visit_number<'de, V: Visitor<'de>>(number: &serde_json::Number, visitor: V) -> Result<V::Value, Error> {
    match (number.as_u64(), number.as_i64()) {
        (Some(number), _) => visitor.visit_u64(number),
        (None, Some(number)) => visitor.visit_i64(number),
        (None, None) => visitor.visit_f64(number.as_f64().unwrap_or_default()),
    }
}

macro_rules! forward {
    ($($method:ident)+ => $target:ident) => {
        $(fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            self.$target(visitor)
        })+
    };
}

impl<'de> Deserializer<'de> for Value<'_> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.placed(match &self.node.kind {
            Kind::Empty => visitor.visit_unit(),
            Kind::Text(text) => visitor.visit_str(text),
            Kind::Plain(text) => match Scalar::of(text, self.key) {
                Scalar::Null => visitor.visit_unit(),
                Scalar::Boolean(value) => visitor.visit_bool(value),
                Scalar::Number(json) => match json.parse() {
                    Ok(number) => visit_number(&number, visitor),
                    Err(_) => visitor.visit_str(text),
                },
                Scalar::Text => visitor.visit_str(text),
            },
            Kind::List(entries) => visitor.visit_seq(SeqDeserializer::new(entries.iter().map(|it| self.entry(it)))),
            Kind::Fields(fields) => {
                visitor.visit_map(MapDeserializer::new(fields.iter().map(|field| (&*field.name, self.field(field)))))
            }
        })
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.text().filter(|_| !self.is_null()) {
            Some(text) => self.placed(visitor.visit_str(text)),
            None => self.deserialize_any(visitor),
        }
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.text().and_then(scalar::boolean) {
            Some(value) => self.placed(visitor.visit_bool(value)),
            None => self.deserialize_any(visitor),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.placed(if self.is_null() { visitor.visit_none() } else { visitor.visit_some(self) })
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.is_null() {
            true => self.placed(visitor.visit_seq(SeqDeserializer::new(std::iter::empty::<Self>()))),
            false => self.deserialize_any(visitor),
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, name: &'static str, visitor: V) -> Result<V::Value, Error> {
        self.placed(if name == PATTERN {
            visitor.visit_string(self.pattern())
        } else {
            visitor.visit_newtype_struct(self)
        })
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        known: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        let fields = match &self.node.kind {
            Kind::Fields(fields) => fields,
            // serde would read the fields from a list in their order.
            Kind::List(_) => return self.placed(Err(de::Error::invalid_type(de::Unexpected::Seq, &visitor))),
            _ => return self.deserialize_any(visitor),
        };
        let is_accepted = |field: &str| known.contains(&field) || (self.is_ignored)(name, field);
        let Some(unknown) = fields.iter().find(|field| !is_accepted(&field.name)) else {
            return self.deserialize_any(visitor);
        };
        let error = match unknown.is_showable() {
            true => de::Error::unknown_field(&unknown.name, known),
            false => de::Error::custom(
                "has an unknown field at this place; write a space after each colon, and put text with a comma in single quotes",
            ),
        };
        Err(Error { place: Some(unknown.place), ..error })
    }

    /// Reads one of several words.
    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _name: &'static str,
        words: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        let word = self.text().and_then(|text| words.iter().find(|word| word.eq_ignore_ascii_case(text.trim())));
        self.placed(match word {
            Some(word) => visitor.visit_enum(de::value::StrDeserializer::new(word)),
            None => Err(de::Error::custom(format!("must be one of {}", words.join(", ")))),
        })
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_unit()
    }

    forward!(deserialize_string => deserialize_str);
    forward!(deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64 => deserialize_number);
    forward_to_deserialize_any! {
        i8 i16 i32 i64 f32 f64 char bytes byte_buf unit unit_struct tuple tuple_struct map identifier
    }
}

impl IntoDeserializer<'_, Error> for Value<'_> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}
