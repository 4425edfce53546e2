//! Text records that Lua scripts and Rust exchange: fields with a separator. The records are declared in `schema`.
//!
//! A script can find one field of a text with a pattern, without reading the others. People can read it too.

use std::fmt::{Display, Write as _};

/// Room for a record of usual length, in bytes.
const RECORD_BYTES: usize = 192;

/// What a field contains.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Kind {
    Number,
    /// Text without the separator. The last field can be any text, unless the record is extensible.
    Text,
    /// A last field that may be missing, together with its separator. Lua sees an empty text then.
    Optional,
    /// A number that may be missing in the same way. Lua sees it as text. What follows must not begin with a digit.
    OptionalNumber,
}

/// The fields of a record. See [`text_record!`].
#[derive(Debug)]
pub(crate) struct TextFormat {
    /// The name in Lua.
    pub name: &'static str,
    pub separator: char,
    pub fields: &'static [(&'static str, Kind)],
    /// Whether a later release may add fields at the end. Readers ignore them.
    pub is_extensible: bool,
}

impl TextFormat {
    /// Joins the values of the fields from `first` on.
    pub fn join(&self, values: &[Option<&dyn Display>], first: &str) -> String {
        let mut text = String::with_capacity(RECORD_BYTES);
        for value in values[self.position(first)..].iter().flatten() {
            write!(text, "{value}{}", self.separator).expect("a String accepts all text");
        }
        text.pop();
        text
    }

    /// A Lua pattern for the fields in front of this one, with their separators.
    pub fn before(&self, field: &str) -> String {
        (0..self.position(field)).map(|position| self.class(position) + &self.separator_behind(position)).collect()
    }

    /// A Lua pattern for the fields up to this one, which it captures.
    pub fn capture(&self, field: &str) -> String {
        format!("{}({})", self.before(field), self.class(self.position(field)))
    }

    /// A Lua pattern that captures all fields.
    pub fn capture_all(&self) -> String {
        let capture = |position| format!("({}){}", self.class(position), self.separator_behind(position));
        (0..self.fields.len()).map(capture).collect()
    }

    /// The format of all fields for Lua's `string.format`.
    pub fn lua_format(&self) -> String {
        let formats = self.fields.iter().map(|(_, kind)| if *kind == Kind::Number { "%.0f" } else { "%s" });
        formats.collect::<Vec<_>>().join(&self.separator.to_string())
    }

    /// The Lua functions `read_<name>`, `pack_<name>` and `make_<name>`. If the text is missing or is not such a record,
    /// all fields read as nil.
    pub fn lua(&self) -> String {
        let (name, separator) = (self.name, lua_string(&self.separator.to_string()));
        let (mut locals, mut table, mut values, mut text) = (Vec::new(), Vec::new(), Vec::new(), String::new());
        for (field, kind) in self.fields {
            let start = if text.is_empty() { String::new() } else { format!(" .. {separator} .. ") };
            text += &match kind {
                Kind::Number => format!("{start}string.format('%.0f', {field})"),
                Kind::Text => format!("{start}{field}"),
                Kind::Optional | Kind::OptionalNumber => {
                    format!(" .. ({field} == '' and '' or {separator} .. {field})")
                }
            };
            locals.push(*field);
            values.push(format!("record.{field}"));
            table.push(match kind {
                Kind::Number => format!("{field} = tonumber({field})"),
                Kind::Text | Kind::Optional | Kind::OptionalNumber => format!("{field} = {field}"),
            });
        }
        let (locals, table, values) = (locals.join(", "), table.join(", "), values.join(", "));
        let pattern = lua_string(&format!("^{}{}", self.capture_all(), if self.is_extensible { "" } else { "$" }));
        format!(
            "local function read_{name}(stored) local {locals} = string.match(stored or '', {pattern}) return {{{table}}} \
             end\nlocal function make_{name}({locals}) return {text} end\nlocal function pack_{name}(record) return \
             make_{name}({values}) end\n"
        )
    }

    /// Splits a text into the values of the fields. Those that it lacks are `None`.
    pub fn split<'a>(&self, text: &'a str) -> impl Iterator<Item = Option<&'a str>> {
        let mut rest = Some(text);
        self.fields.iter().enumerate().map(move |(position, (_, kind))| {
            let text = rest?;
            let takes_all = position + 1 == self.fields.len() && !self.is_extensible;
            let split = text.split_once(self.separator).filter(|_| !takes_all);
            let (value, behind) = split.map_or((text, None), |(value, behind)| (value, Some(behind)));
            if *kind == Kind::OptionalNumber && !value.starts_with(|first: char| first.is_ascii_digit()) {
                return None;
            }
            rest = behind;
            Some(value)
        })
    }

    fn position(&self, field: &str) -> usize {
        self.fields.iter().position(|(name, _)| *name == field).expect("the record has this field")
    }

    /// A Lua pattern for the value of a field.
    fn class(&self, position: usize) -> String {
        match self.fields[position].1 {
            Kind::Number => "%d+".to_owned(),
            Kind::OptionalNumber => "%d*".to_owned(),
            _ if position + 1 == self.fields.len() && !self.is_extensible => ".*".to_owned(),
            Kind::Optional if self.separator == ' ' => "%S*".to_owned(),
            _ if self.separator == ' ' => "%S+".to_owned(),
            _ => format!("[^{}]*", self.separator),
        }
    }

    fn separator_behind(&self, position: usize) -> String {
        match self.fields.get(position + 1) {
            None => String::new(),
            Some((_, Kind::Optional | Kind::OptionalNumber)) => format!("{}?", self.separator),
            Some(_) => self.separator.to_string(),
        }
    }
}

/// A text as a Lua literal.
pub(crate) fn lua_string(text: &str) -> String {
    format!("'{}'", text.replace('\\', "\\\\").replace('\'', "\\'").replace('\n', "\\n"))
}

/// The type of a field.
pub(crate) trait TextField<'a>: Sized {
    const KIND: Kind;
    /// The text is `None` if the record ends before this field.
    fn from_text(text: Option<&'a str>) -> Option<Self>;
    fn value(&self) -> Option<&dyn Display>;
}

macro_rules! number_fields {
    ($($type:ty),+) => {
        $(impl TextField<'_> for $type {
            const KIND: Kind = Kind::Number;

            fn from_text(text: Option<&str>) -> Option<Self> {
                text?.parse().ok()
            }

            fn value(&self) -> Option<&dyn Display> {
                Some(self)
            }
        })+
    };
}

number_fields!(u8, u16, u32, u64);

impl<'a> TextField<'a> for &'a str {
    const KIND: Kind = Kind::Text;

    fn from_text(text: Option<&'a str>) -> Option<Self> {
        text
    }

    fn value(&self) -> Option<&dyn Display> {
        Some(self)
    }
}

impl<'a> TextField<'a> for Option<&'a str> {
    const KIND: Kind = Kind::Optional;

    fn from_text(text: Option<&'a str>) -> Option<Self> {
        Some(text)
    }

    fn value(&self) -> Option<&dyn Display> {
        self.as_ref().map(|text| text as &dyn Display)
    }
}

impl TextField<'_> for Option<u64> {
    const KIND: Kind = Kind::OptionalNumber;

    fn from_text(text: Option<&str>) -> Option<Self> {
        text.map(str::parse).transpose().ok()
    }

    fn value(&self) -> Option<&dyn Display> {
        self.as_ref().map(|number| number as &dyn Display)
    }
}

/// Declares a text record: a struct with the fields in the order in which they are written, its name in Lua, and the
/// separator. `, extensible` behind the separator sets [`TextFormat::is_extensible`].
macro_rules! text_record {
    ($(#[$doc:meta])* struct $record:ident $(<$lifetime:lifetime>)? as $name:literal separated by $separator:literal
    $(, $extensible:ident)? {
        $($(#[$field_doc:meta])* $field:ident: $type:ty,)+
    }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        #[allow(dead_code, reason = "only scripts use some of the fields")]
        pub struct $record $(<$lifetime>)? {
            $($(#[$field_doc])* pub $field: $type,)+
        }

        #[allow(dead_code, reason = "some records are only read, or only written")]
        impl $(<$lifetime>)? $record $(<$lifetime>)? {
            pub const FORMAT: $crate::encoding::text_record::TextFormat =
                $crate::encoding::text_record::TextFormat {
                    name: $name,
                    separator: $separator,
                    fields: &[$((stringify!($field), <$type as $crate::encoding::text_record::TextField>::KIND)),+],
                    is_extensible: !concat!($(stringify!($extensible))?).is_empty(),
                };

            pub fn parse(text: &$($lifetime)? str) -> Option<Self> {
                let format = Self::FORMAT;
                let mut fields = format.split(text);
                Some(Self { $($field: $crate::encoding::text_record::TextField::from_text(fields.next()?)?,)+ })
            }

            pub fn text(&self) -> String {
                self.text_from(Self::FORMAT.fields[0].0)
            }

            /// The text from this field on. A script adds the fields in front of it.
            pub fn text_from(&self, field: &str) -> String {
                Self::FORMAT.join(&[$($crate::encoding::text_record::TextField::value(&self.$field)),+], field)
            }
        }
    };
}

pub(crate) use text_record;

#[cfg(test)]
mod tests {
    text_record! {
        struct Example<'a> as "example" separated by ' ' {
            count: u32,
            name: &'a str,
            note: Option<&'a str>,
        }
    }

    text_record! {
        struct Growing<'a> as "growing" separated by ' ', extensible {
            name: &'a str,
            number: Option<u64>,
        }
    }

    #[test]
    fn further_fields_of_an_extensible_record_are_ignored() {
        for (text, number) in [("a", None), ("a 1", Some(1)), ("a 1 b c", Some(1)), ("a b 1", None)] {
            assert_eq!(Growing::parse(text), Some(Growing { name: "a", number }), "{text}");
        }
    }

    #[test]
    fn a_record_is_parsed_as_it_was_written() {
        for (note, text) in [(Some("b c"), "1 a b c"), (None, "1 a")] {
            let example = Example { count: 1, name: "a", note };
            assert_eq!((example.text().as_str(), example.text_from("name").as_str()), (text, &text[2..]));
            assert_eq!(Example::parse(text), Some(example));
        }
        assert_eq!((Example::parse("1"), Example::parse("a a")), (None, None));
    }

    #[test]
    fn lua_gets_the_same_fields() {
        assert_eq!(Example::FORMAT.capture("name"), "%d+ (%S+)");
        assert_eq!(
            Example::FORMAT.lua(),
            "local function read_example(stored) local count, name, note = string.match(stored or '', '^(%d+) (%S+) \
             ?(.*)$') return {count = tonumber(count), name = name, note = note} end\nlocal function \
             make_example(count, name, note) return string.format('%.0f', count) .. ' ' .. name .. (note == '' and '' or \
             ' ' .. note) end\nlocal function pack_example(record) return make_example(record.count, record.name, \
             record.note) end\n"
        );
    }
}
