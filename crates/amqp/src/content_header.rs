//! Reads the properties of a message from a content header, whatever its bytes are.
//!
//! RabbitMQ passes on texts that are not UTF-8 and tables of any depth. This reader never fails. It keeps what it can,
//! and notes the rest in headers:
//!
//! - In a short text, zero bytes and bytes that are not UTF-8 become U+FFFD, which no valid id or event type has
//!   ([`REPAIRED_HEADER`]). lapin could not send them.
//! - A header with too many values is left out ([`OMITTED_HEADER`]).
//! - A header that is nested too deeply is left out, and so is everything behind malformed bytes. Such a message is
//!   rejected ([`UNREADABLE_HEADER`]).

use std::collections::BTreeMap;

use recadero_core::events::message::{FieldValue, Properties, READER_HEADERS, UNREADABLE_HEADER};
use recadero_core::messaging::rejects::{OMITTED_HEADER, REPAIRED_HEADER};

/// Maximum number of bytes of a content header that are read. Publishers that use other protocols than AMQP 0-9-1 are
/// not limited by the size of a frame.
pub(super) const HEADER_BYTES_MAX: usize = 1 << 20;
/// Maximum number of nested arrays and tables in a header, as for the JSON of a body.
const DEPTH_MAX: usize = 128;
/// Maximum number of values inside the arrays and tables of a message. One byte can encode a value that takes 32.
const NESTED_VALUES_MAX: usize = 16_384;
/// Maximum length of a short text in AMQP.
const SHORT_TEXT_BYTES_MAX: usize = 255;
/// Maximum number of names in a note.
const NOTED_NAMES_MAX: usize = 8;

/// What a content header says.
pub(super) struct ContentHeader {
    pub(super) body_bytes: u64,
    pub(super) routing_key: String,
    pub(super) properties: Properties,
}

/// Reads a content header of `size` bytes, of which `bytes` are the first. `None` if even the size of the body is
/// missing, which no publisher can cause.
pub(super) fn read(bytes: &[u8], size: usize, routing_key: &[u8]) -> Option<ContentHeader> {
    let mut input = Input(bytes);
    let _class_and_weight: [u8; 4] = input.array().ok()?;
    let body_bytes = u64::from_be_bytes(input.array().ok()?);
    let mut reader = Reader::default();
    let routing_key = reader.text(routing_key, "routing key");
    let mut properties = Properties::default();
    let is_malformed = reader.properties(&mut input, &mut properties).is_err();
    let unreadable = if size > bytes.len() {
        Some(format!("the properties have {size} bytes, the limit is {HEADER_BYTES_MAX}; publish smaller headers"))
    } else if is_malformed {
        Some("the properties are not valid AMQP 0-9-1; check the publisher's client library".to_owned())
    } else {
        let advice = "publish it without this header, or replay it";
        reader.too_deep.map(|name| format!("the header {name:?} is nested more than {DEPTH_MAX} levels deep; {advice}"))
    };
    let list = |names: Vec<String>| (!names.is_empty()).then(|| names.join(", "));
    let notes = [
        (UNREADABLE_HEADER, unreadable),
        (OMITTED_HEADER, list(reader.omitted)),
        (REPAIRED_HEADER, list(reader.repaired)),
    ];
    for (name, note) in notes {
        if let Some(note) = note {
            properties.headers.insert(name.to_owned(), FieldValue::Text(note.into_bytes()));
        }
    }
    Some(ContentHeader { body_bytes, routing_key, properties })
}

/// Why a value was not read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Fault {
    Malformed,
    TooDeep,
    TooMany,
}

/// The bytes of a frame that have not been read yet.
pub(super) struct Input<'a>(pub(super) &'a [u8]);

impl<'a> Input<'a> {
    pub(super) fn array<const N: usize>(&mut self) -> Result<[u8; N], Fault> {
        let (taken, rest) = self.0.split_first_chunk().ok_or(Fault::Malformed)?;
        self.0 = rest;
        Ok(*taken)
    }

    /// Bytes behind a length of one byte.
    pub(super) fn short(&mut self) -> Result<&'a [u8], Fault> {
        let [length] = self.array()?;
        self.0.split_off(..usize::from(length)).ok_or(Fault::Malformed)
    }

    /// Bytes behind a length of four bytes.
    fn long(&mut self) -> Result<&'a [u8], Fault> {
        let length = u32::from_be_bytes(self.array()?);
        self.0.split_off(..length as usize).ok_or(Fault::Malformed)
    }
}

#[derive(Default)]
struct Reader {
    nested_values: usize,
    /// How many short texts were not UTF-8.
    repairs: usize,
    repaired: Vec<String>,
    omitted: Vec<String>,
    too_deep: Option<String>,
}

impl Reader {
    /// The properties follow each other in the order of their flags.
    fn properties(&mut self, input: &mut Input<'_>, properties: &mut Properties) -> Result<(), Fault> {
        let flags = u16::from_be_bytes(input.array()?);
        for index in (0..14).filter(|index| flags & (0x8000 >> index) != 0) {
            let mut text = |name| Ok::<_, Fault>(Some(self.text(input.short()?, name)));
            match index {
                0 => properties.content_type = text("content_type")?,
                1 => properties.content_encoding = text("content_encoding")?,
                2 => self.headers(input, &mut properties.headers)?,
                3 => properties.delivery_mode = Some(u8::from_be_bytes(input.array()?)),
                4 => properties.priority = Some(u8::from_be_bytes(input.array()?)),
                5 => properties.correlation_id = text("correlation_id")?,
                6 => properties.reply_to = text("reply_to")?,
                7 => properties.expiration = text("expiration")?,
                8 => properties.message_id = text("message_id")?,
                9 => properties.timestamp = Some(u64::from_be_bytes(input.array()?)),
                10 => properties.kind = text("type")?,
                11 => properties.user_id = text("user_id")?,
                12 => properties.app_id = text("app_id")?,
                _ => properties.cluster_id = text("cluster_id")?,
            }
        }
        Ok(())
    }

    fn headers(&mut self, input: &mut Input<'_>, headers: &mut BTreeMap<String, FieldValue>) -> Result<(), Fault> {
        let length = u32::from_be_bytes(input.array()?) as usize;
        // If the table is cut off, its first headers still show whose message this is.
        let (table, rest) = input.0.split_at(length.min(input.0.len()));
        let is_whole = table.len() == length;
        let mut table = Input(table);
        input.0 = rest;
        while !table.0.is_empty() {
            let (repairs, nested_values) = (self.repairs, self.nested_values);
            let name = self.repair(table.short()?);
            match self.value(&mut table, 0) {
                Ok(_) if READER_HEADERS.contains(&name.as_str()) => {}
                Ok(value) => {
                    if self.repairs > repairs {
                        note(&mut self.repaired, &name);
                    }
                    headers.insert(name, value);
                }
                Err(Fault::Malformed) => return Err(Fault::Malformed),
                // The outermost array or table has its length in front, so the next header is found all the same.
                Err(fault) => {
                    self.nested_values = nested_values;
                    note(&mut self.omitted, &name);
                    if fault == Fault::TooDeep {
                        self.too_deep.get_or_insert(name);
                    }
                }
            }
        }
        if is_whole { Ok(()) } else { Err(Fault::Malformed) }
    }

    /// Reads a value inside `depth` arrays and tables. The letters are those of RabbitMQ, which differ from the
    /// specification's.
    fn value(&mut self, input: &mut Input<'_>, depth: usize) -> Result<FieldValue, Fault> {
        self.nested_values += usize::from(depth > 0);
        if self.nested_values > NESTED_VALUES_MAX {
            return Err(Fault::TooMany);
        }
        let [letter] = input.array()?;
        Ok(match letter {
            b'A' | b'F' if depth == DEPTH_MAX => return Err(Fault::TooDeep),
            b'A' => {
                let (mut items, mut values) = (Input(input.long()?), Vec::new());
                while !items.0.is_empty() {
                    values.push(self.value(&mut items, depth + 1)?);
                }
                FieldValue::Array(values)
            }
            b'F' => {
                let (mut entries, mut table) = (Input(input.long()?), BTreeMap::new());
                while !entries.0.is_empty() {
                    table.insert(self.repair(entries.short()?), self.value(&mut entries, depth + 1)?);
                }
                FieldValue::Table(table)
            }
            b'S' => FieldValue::Text(input.long()?.to_vec()),
            b'x' => FieldValue::Bytes(input.long()?.to_vec()),
            b't' => FieldValue::Boolean(input.array()? != [0]),
            b'b' => FieldValue::Int8(i8::from_be_bytes(input.array()?)),
            b'B' => FieldValue::UInt8(u8::from_be_bytes(input.array()?)),
            b's' | b'U' => FieldValue::Int16(i16::from_be_bytes(input.array()?)),
            b'u' => FieldValue::UInt16(u16::from_be_bytes(input.array()?)),
            b'I' => FieldValue::Int32(i32::from_be_bytes(input.array()?)),
            b'i' => FieldValue::UInt32(u32::from_be_bytes(input.array()?)),
            b'l' | b'L' => FieldValue::Int64(i64::from_be_bytes(input.array()?)),
            b'f' => FieldValue::Float(f32::from_be_bytes(input.array()?)),
            b'd' => FieldValue::Double(f64::from_be_bytes(input.array()?)),
            b'D' => FieldValue::Decimal {
                scale: u8::from_be_bytes(input.array()?),
                value: u32::from_be_bytes(input.array()?),
            },
            b'T' => FieldValue::Timestamp(u64::from_be_bytes(input.array()?)),
            b'V' => FieldValue::Void,
            _ => return Err(Fault::Malformed),
        })
    }

    fn text(&mut self, bytes: &[u8], name: &str) -> String {
        let repairs = self.repairs;
        let text = self.repair(bytes);
        if self.repairs > repairs {
            note(&mut self.repaired, name);
        }
        text
    }

    /// Converts a short text to UTF-8 that is still short enough to be published.
    fn repair(&mut self, bytes: &[u8]) -> String {
        if let Ok(text) = str::from_utf8(bytes)
            && !text.contains('\0')
        {
            return text.to_owned();
        }
        self.repairs += 1;
        let mut text = String::from_utf8_lossy(bytes).replace('\0', "\u{fffd}");
        while text.len() > SHORT_TEXT_BYTES_MAX {
            text.pop();
        }
        // Without any replacement character, what is left could be a valid event type.
        if !text.contains(char::REPLACEMENT_CHARACTER) {
            while text.len() + char::REPLACEMENT_CHARACTER.len_utf8() > SHORT_TEXT_BYTES_MAX {
                text.pop();
            }
            text.push(char::REPLACEMENT_CHARACTER);
        }
        text
    }
}

fn note(names: &mut Vec<String>, name: &str) {
    match names.len() {
        ..NOTED_NAMES_MAX => names.push(name.to_owned()),
        NOTED_NAMES_MAX => names.push("…".to_owned()),
        _ => {}
    }
}
