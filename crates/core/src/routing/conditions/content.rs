//! The content of an event, as patterns see it.
//!
//! Only the parts that a pattern looks at are parsed, and only once, however many endpoints have patterns. The same holds for
//! the forms in which values are compared.
//!
//! A dot in a name means nesting: `{"a.b": 1, "a": {"c": 2}}` is seen as `{"a": {"b": 1, "c": 2}}`.

use std::borrow::Cow;
use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::fmt;
use std::net::IpAddr;

use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;
use unicase::UniCase;

use super::value_set::{Point, Side};
use crate::json::Decimal;

/// A JSON value that is parsed when it is first looked at.
#[derive(Debug)]
pub struct Content<'a> {
    source: Source<'a>,
    value: OnceCell<Value<'a>>,
    forms: OnceCell<Box<Forms>>,
}

/// A string or a number as some operators see it. Each is `None` if the value has no such form.
#[derive(Default, Debug)]
struct Forms {
    folded: OnceCell<Option<String>>,
    address: OnceCell<Option<IpAddr>>,
    number: OnceCell<Option<Point>>,
}

#[derive(Debug)]
enum Source<'a> {
    Json(&'a str),
    /// JSON whose names are left as they are.
    Verbatim(&'a str),
    /// The members of an object whose names begin alike: the name after the first dot, if there is one, and the JSON.
    Joined(Vec<(Option<Text<'a>>, &'a str)>),
}

/// A parsed value. The values inside it are not parsed yet.
#[derive(Debug)]
pub(super) enum Value<'a> {
    Object(Members<'a>),
    Array(Vec<Content<'a>>),
    Text(Text<'a>),
    /// As it was written.
    Number(&'a str),
    /// `true`, `false` or `null`.
    Constant(&'a str),
}

/// A string without its escapes. It is UTF-8, except for halves of surrogate pairs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Text<'a>(pub Cow<'a, [u8]>);

/// The members of an object. Those of an event are sorted by name, and those of verbatim content are in their order.
#[derive(Debug)]
pub(super) struct Members<'a>(pub Vec<(Text<'a>, Content<'a>)>);

/// The names and the JSON of an object's members, in order.
struct RawMembers<'a>(Vec<(Text<'a>, &'a str)>);

impl<'a> Content<'a> {
    /// The content of a valid event or another valid JSON text.
    pub fn new(json: &'a str) -> Self {
        // The payload of a source can begin with white space.
        Self::of(Source::Json(json.trim_ascii_start()))
    }

    /// Content in which a dot in a name has no meaning.
    pub(super) fn verbatim(json: &'a str) -> Self {
        Self::of(Source::Verbatim(json))
    }

    fn of(source: Source<'a>) -> Self {
        Self { source, value: OnceCell::new(), forms: OnceCell::new() }
    }

    pub(super) fn value(&self) -> &Value<'a> {
        self.value.get_or_init(|| match &self.source {
            Source::Json(json) if json.starts_with('{') => {
                let RawMembers(mut members) = parse(json);
                let has_dot = members.iter().any(|(name, _)| name.0.contains(&b'.'));
                if has_dot {
                    return Value::Object(Members::nested(members));
                }
                members.sort_by(|(one, _), (other, _)| one.0.cmp(&other.0));
                Value::Object(Members::of(members, Self::new))
            }
            Source::Json(json) => Value::parse(json, Self::new),
            Source::Verbatim(json) => Value::parse(json, Self::verbatim),
            Source::Joined(parts) => Value::join(parts),
        })
    }

    /// The string with its case [folded](fold_case).
    pub(super) fn folded(&self) -> Option<&str> {
        self.forms().folded.get_or_init(|| self.text().map(fold_case)).as_deref()
    }

    pub(super) fn address(&self) -> Option<&IpAddr> {
        self.forms().address.get_or_init(|| self.text()?.parse().ok()).as_ref()
    }

    pub(super) fn number(&self) -> Option<&Point> {
        let parse = || match self.value() {
            Value::Number(number) => Some(Point::Near(Decimal::parse(number), Side::Exactly)),
            _ => None,
        };
        self.forms().number.get_or_init(parse).as_ref()
    }

    /// The string at a path of objects.
    pub fn text_at(&self, path: &[&str]) -> Option<&str> {
        let Some((name, rest)) = path.split_first() else { return self.text() };
        let Value::Object(members) = self.value() else { return None };
        members.get(name.as_bytes())?.text_at(rest)
    }

    fn forms(&self) -> &Forms {
        self.forms.get_or_init(Box::default)
    }

    fn text(&self) -> Option<&str> {
        match self.value() {
            Value::Text(text) => std::str::from_utf8(&text.0).ok(),
            _ => None,
        }
    }
}

/// Unicode's full case folding: `straße` and `STRASSE` have the same result.
pub(super) fn fold_case(text: &str) -> String {
    UniCase::new(text).to_folded_case()
}

impl<'a> Value<'a> {
    fn parse(json: &'a str, inner: fn(&'a str) -> Content<'a>) -> Self {
        match json.as_bytes().first() {
            Some(b'{') => Self::Object(Members::of(parse::<RawMembers<'_>>(json).0, inner)),
            Some(b'[') => {
                let elements: Vec<&RawValue> = parse(json);
                Self::Array(elements.into_iter().map(|element| inner(element.get())).collect())
            }
            Some(b'"') => Self::Text(parse(json)),
            Some(b'-' | b'0'..=b'9') => Self::Number(json),
            _ => Self::Constant(json),
        }
    }

    /// Objects and names with a dot become one object. It and the other values are like the elements of a list.
    fn join(parts: &[(Option<Text<'a>>, &'a str)]) -> Self {
        let (mut members, mut values) = (Vec::new(), Vec::new());
        for (name, json) in parts {
            match name {
                Some(name) => members.push((name.clone(), *json)),
                None if json.starts_with('{') => members.extend(parse::<RawMembers<'_>>(json).0),
                None => values.push(Content::new(json)),
            }
        }
        if !members.is_empty() {
            let object = Self::Object(Members::nested(members));
            values.push(Content { value: object.into(), ..Content::of(Source::Joined(Vec::new())) });
        }
        Self::Array(values)
    }
}

fn parse<'a, T: Deserialize<'a>>(json: &'a str) -> T {
    serde_json::from_str(json).expect("events and patterns are validated before")
}

impl<'a> Text<'a> {
    /// The part before the first dot, and the part after it if there is a dot.
    fn split_at_dot(self) -> (Cow<'a, [u8]>, Option<Self>) {
        let Some(dot) = self.0.iter().position(|byte| *byte == b'.') else { return (self.0, None) };
        match self.0 {
            Cow::Borrowed(name) => (name[..dot].into(), Some(Self(name[dot + 1..].into()))),
            Cow::Owned(name) => (name[..dot].to_vec().into(), Some(Self(name[dot + 1..].to_vec().into()))),
        }
    }
}

impl<'a> Members<'a> {
    fn of(members: Vec<(Text<'a>, &'a str)>, content: fn(&'a str) -> Content<'a>) -> Self {
        Self(members.into_iter().map(|(name, json)| (name, content(json))).collect())
    }

    /// Groups members by the part of their names before the first dot.
    fn nested(members: Vec<(Text<'a>, &'a str)>) -> Self {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for (name, json) in members {
            let (first, rest) = name.split_at_dot();
            groups.entry(first).or_default().push((rest, json));
        }
        Self(groups.into_iter().map(|(name, parts)| (Text(name), Content::of(Source::Joined(parts)))).collect())
    }

    /// The first member of an event's object with this name.
    pub fn get(&self, name: &[u8]) -> Option<&Content<'a>> {
        let (known, value) = self.0.get(self.0.partition_point(|(known, _)| *known.0 < *name))?;
        (*known.0 == *name).then_some(value)
    }
}

impl<'de> Deserialize<'de> for Text<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct TextVisitor;

        impl<'de> Visitor<'de> for TextVisitor {
            type Value = Text<'de>;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a string")
            }

            fn visit_borrowed_bytes<E>(self, bytes: &'de [u8]) -> Result<Text<'de>, E> {
                Ok(Text(Cow::Borrowed(bytes)))
            }

            fn visit_bytes<E>(self, bytes: &[u8]) -> Result<Text<'de>, E> {
                Ok(Text(Cow::Owned(bytes.to_vec())))
            }
        }

        // A half of a surrogate pair is an error in a `str`, but not in bytes.
        deserializer.deserialize_bytes(TextVisitor)
    }
}

impl<'de> Deserialize<'de> for RawMembers<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct MembersVisitor;

        impl<'de> Visitor<'de> for MembersVisitor {
            type Value = RawMembers<'de>;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object")
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<RawMembers<'de>, A::Error> {
                let mut members = Vec::new();
                while let Some((name, value)) = map.next_entry::<Text<'de>, &'de RawValue>()? {
                    members.push((name, value.get()));
                }
                Ok(RawMembers(members))
            }
        }

        deserializer.deserialize_map(MembersVisitor)
    }
}
