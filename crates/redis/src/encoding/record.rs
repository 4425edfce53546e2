//! Binary records that Lua scripts and Rust exchange. The records are declared in `schema`.

use std::fmt::Write as _;

use bytes::Bytes;

/// Name, format and smallest size of a field. The format is that of Lua's `struct` library.
pub(crate) type FieldFormat = (&'static str, &'static str, usize);

/// A record. See [`record!`].
pub(crate) trait Record: Sized {
    /// The name in Lua.
    const NAME: &'static str;
    const FIELDS: &'static [FieldFormat];

    fn encode(&self, output: &mut Vec<u8>);

    /// Reads a record from the beginning of the input, which then begins behind it.
    fn decode(input: &mut &[u8]) -> Option<Self>;

    fn to_bytes(&self) -> Bytes {
        let mut output = Vec::new();
        self.encode(&mut output);
        output.into()
    }

    /// The Lua functions `read_<name>`, `pack_<name>` and `make_<name>`. What is not stored reads as zeros and empty
    /// strings.
    fn lua() -> String {
        let name = Self::NAME;
        let empty = "\\0".repeat(size::<Self>());
        let formats = formats::<Self>();
        let (mut locals, mut table, mut values) = <(String, String, String)>::default();
        for (field, ..) in Self::FIELDS {
            write!(locals, "{field}, ").expect("a String accepts all text");
            write!(table, "{field} = {field}, ").expect("a String accepts all text");
            write!(values, ", record.{field}").expect("a String accepts all text");
        }
        let arguments = locals.trim_end_matches(", ");
        format!(
            "local function read_{name}(packed, position) local {locals}next_position = struct.unpack('>{formats}', \
             packed or '{empty}', position or 1) return {{{table}}}, next_position end\nlocal function \
             pack_{name}(record) return struct.pack('>{formats}'{values}) end\nlocal function \
             make_{name}({arguments}) return struct.pack('>{formats}', {arguments}) end\n"
        )
    }

    /// The Lua functions `read_<name>(packed)`, `pack_<name>` and `whole_<name>(packed)` for a record that is stored by itself.
    /// Another release may have written fewer fields or more. The last function adds zeros for those that are missing.
    fn stored_lua() -> String {
        let name = Self::NAME;
        let values: String = Self::FIELDS.iter().map(|(field, ..)| format!("record.{field}, ")).collect();
        format!(
            "local function read_{name}(packed)\n{}  return record\nend\nlocal function pack_{name}(record) return \
             struct.pack('>{}c0', {values}record.unknown or '') end\nlocal function whole_{name}(packed) if packed and \
             #packed >= {size} then return packed end return (packed or '') .. string.rep('\\0', {size} - #(packed or '')) end\n",
            read_stored::<Self>(""),
            formats::<Self>(),
            size = size::<Self>(),
        )
    }

    /// The Lua function `new_<name>(packed, <arguments>)`, which reads a stored record. Its table also has `more_fields`,
    /// so it is allocated once in its final size. It also returns `second_result`.
    fn lua_constructor(arguments: &str, more_fields: &str, second_result: &str) -> String {
        let read = read_stored::<Self>(more_fields);
        format!("local function new_{}(packed, {arguments})\n{read}  return record, {second_result}\nend\n", Self::NAME)
    }

    /// Reads a stored record. Fields that it lacks are zeros, and further ones are ignored.
    fn decode_stored(stored: &[u8]) -> Option<Self> {
        Self::decode(&mut &stored[..]).or_else(|| Self::decode(&mut &[stored, &vec![0; size::<Self>()]].concat()[..]))
    }
}

/// Lua statements that read `packed` into the table `record`. Its field `unknown` has what follows the known fields.
fn read_stored<R: Record>(more_fields: &str) -> String {
    let fields: Vec<_> = R::FIELDS.iter().map(|(field, ..)| *field).collect();
    let table: String = fields.iter().map(|field| format!("{field} = {field}, ")).collect();
    let (fields, formats, size) = (fields.join(", "), formats::<R>(), size::<R>());
    // With a text in it, the length does not tell whether a record is complete.
    let has_text = !R::FIELDS.iter().all(has_fixed_size);
    let padded = format!("(packed or '') .. '{}'", "\\0".repeat(size));
    let complete = if has_text { padded } else { format!("length >= {size} and packed or {padded}") };
    format!(
        "  local length = packed and #packed or 0\n  local {fields}, behind = struct.unpack('>{formats}', {complete})\n  \
         local record = {{{table}{more_fields}}}\n  if behind <= length then record.unknown = string.sub(packed, behind) end\n"
    )
}

/// The format of a field that Lua sees as a string of fixed size. The size is added to it.
pub(crate) const BYTES_FORMAT: &str = "c";

/// The formats of all fields of a record.
fn formats<R: Record>() -> String {
    R::FIELDS.iter().map(format_of).collect()
}

pub(crate) fn format_of((_, format, size): &FieldFormat) -> String {
    if *format == BYTES_FORMAT { format!("{format}{size}") } else { (*format).to_owned() }
}

pub(crate) fn has_fixed_size((_, format, _): &FieldFormat) -> bool {
    *format != String::FORMAT
}

/// Records that follow each other in one argument. That costs Redis less than an argument for each.
pub(crate) fn packed<R: Record>(records: impl IntoIterator<Item = R>) -> Bytes {
    let mut output = Vec::new();
    records.into_iter().for_each(|record| record.encode(&mut output));
    output.into()
}

/// The type of a field.
pub(crate) trait Field: Sized {
    const FORMAT: &'static str;
    const SIZE_MIN: usize;
    fn encode(&self, output: &mut Vec<u8>);
    fn decode(input: &mut &[u8]) -> Option<Self>;
}

macro_rules! number_fields {
    ($($type:ty = $format:literal),+) => {
        $(impl Field for $type {
            const FORMAT: &'static str = $format;
            const SIZE_MIN: usize = size_of::<Self>();

            fn encode(&self, output: &mut Vec<u8>) {
                output.extend_from_slice(&self.to_be_bytes());
            }

            fn decode(input: &mut &[u8]) -> Option<Self> {
                input.split_off(..size_of::<Self>())?.try_into().ok().map(Self::from_be_bytes)
            }
        })+
    };
}

// Lua's numbers are exact up to 2^53.
number_fields!(u8 = "B", u16 = "I2", u32 = "I4", u64 = "I8");

/// A number that is stored in five or six bytes.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub(crate) struct Narrow<const BYTES: usize>(pub u64);

impl<const BYTES: usize> Field for Narrow<BYTES> {
    const FORMAT: &'static str = ["I5", "I6"][BYTES - 5];
    const SIZE_MIN: usize = BYTES;

    fn encode(&self, output: &mut Vec<u8>) {
        output.extend_from_slice(&self.0.to_be_bytes()[size_of::<u64>() - BYTES..]);
    }

    fn decode(input: &mut &[u8]) -> Option<Self> {
        Some(Self(input.split_off(..BYTES)?.iter().fold(0, |number, byte| number << 8 | u64::from(*byte))))
    }
}

impl<T: Field + Copy + Default, const N: usize> Field for [T; N] {
    const FORMAT: &'static str = BYTES_FORMAT;
    const SIZE_MIN: usize = N * T::SIZE_MIN;

    fn encode(&self, output: &mut Vec<u8>) {
        self.iter().for_each(|element| element.encode(output));
    }

    fn decode(input: &mut &[u8]) -> Option<Self> {
        let mut elements = [T::default(); N];
        for element in &mut elements {
            *element = T::decode(input)?;
        }
        Some(elements)
    }
}

/// Makes records of fixed size usable as fields. Lua sees them as strings.
macro_rules! nested_records {
    ($($record:ty),+) => {
        $(impl $crate::encoding::record::Field for $record {
            const FORMAT: &'static str = $crate::encoding::record::BYTES_FORMAT;
            const SIZE_MIN: usize = $crate::encoding::record::size::<$record>();

            fn encode(&self, output: &mut Vec<u8>) {
                $crate::encoding::record::Record::encode(self, output);
            }

            fn decode(input: &mut &[u8]) -> Option<Self> {
                $crate::encoding::record::Record::decode(input)
            }
        })+
    };
}

/// The size of a record whose texts are empty.
pub(crate) const fn size<R: Record>() -> usize {
    let (mut total, mut index) = (0, 0);
    while index < R::FIELDS.len() {
        total += R::FIELDS[index].2;
        index += 1;
    }
    total
}

/// The size of a field of a record.
pub(crate) fn field_size<R: Record>(field: &str) -> usize {
    R::FIELDS.iter().find(|(name, ..)| *name == field).expect("the record has this field").2
}

/// Text without zero bytes.
impl Field for String {
    const FORMAT: &'static str = "s";
    const SIZE_MIN: usize = 1;

    fn encode(&self, output: &mut Vec<u8>) {
        output.extend_from_slice(self.as_bytes());
        output.push(0);
    }

    fn decode(input: &mut &[u8]) -> Option<Self> {
        let end = input.iter().position(|byte| *byte == 0)?;
        let text = String::from_utf8(input.split_off(..end)?.to_vec()).ok();
        input.split_off_first();
        text
    }
}

/// Declares a record: a struct with the fields in the order in which they are written, and its name in Lua.
macro_rules! record {
    ($(#[$doc:meta])* $visibility:vis struct $record:ident as $name:literal {
        $($(#[$field_doc:meta])* $field:ident: $type:ty,)+
    }) => {
        $(#[$doc])*
        #[derive(Clone, PartialEq, Eq, Debug)]
        #[allow(dead_code, reason = "only scripts use some of the fields")]
        $visibility struct $record {
            $($(#[$field_doc])* pub $field: $type,)+
        }

        impl $crate::encoding::record::Record for $record {
            const NAME: &'static str = $name;
            const FIELDS: &'static [$crate::encoding::record::FieldFormat] = &[$((
                stringify!($field),
                <$type as $crate::encoding::record::Field>::FORMAT,
                <$type as $crate::encoding::record::Field>::SIZE_MIN,
            )),+];

            fn encode(&self, output: &mut Vec<u8>) {
                $($crate::encoding::record::Field::encode(&self.$field, output);)+
            }

            fn decode(input: &mut &[u8]) -> Option<Self> {
                Some(Self { $($field: $crate::encoding::record::Field::decode(input)?,)+ })
            }
        }
    };
}

/// The Lua constant for a variant of an enum: `SCOPE_TOKEN_SERVER` for `TokenServer` of `scope`.
pub(crate) fn constant_name(prefix: &str, variant: &str) -> String {
    let mut name = prefix.to_uppercase();
    for letter in variant.chars() {
        name.extend(letter.is_uppercase().then_some('_'));
        name.push(letter.to_ascii_uppercase());
    }
    name
}

/// Declares an enum whose values are constants in Lua, such as `STEP_NEXT`.
macro_rules! lua_enum {
    ($(#[$doc:meta])* $visibility:vis enum $type:ident as $name:literal { $($variant:ident = $value:literal),+ }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        $visibility enum $type { $($variant = $value),+ }

        impl $type {
            pub const NAME: &'static str = $name;

            #[allow(dead_code, reason = "some are only written")]
            pub fn from_code(code: u8) -> Option<Self> {
                match code {
                    $($value => Some(Self::$variant),)+
                    _ => None,
                }
            }

            /// The constants.
            pub fn lua_constants() -> Vec<(String, String)> {
                vec![$(($crate::encoding::record::constant_name($name, stringify!($variant)), $value.to_string())),+]
            }
        }
    };
}

pub(crate) use lua_enum;
pub(crate) use nested_records;
pub(crate) use record;

#[cfg(test)]
mod tests {
    use super::*;

    record! {
        /// A record with a field of each type.
        struct Example as "example" {
            flag: u8,
            count: u32,
            text: String,
            bytes: [u8; 8],
            number: u64,
        }
    }

    lua_enum! {
        enum Color as "color" { Red = 1, DarkGreen = 2 }
    }

    #[test]
    fn a_record_is_decoded_as_it_was_encoded() {
        let example = Example { flag: 1, count: 2, text: "a b".to_owned(), bytes: *b"01234567", number: 1 << 50 };
        let encoded = example.to_bytes();
        assert_eq!(&encoded[..], b"\x01\0\0\0\x02a b\x0001234567\0\x04\0\0\0\0\0\0");
        let mut input = [&encoded[..], b"rest"].concat();
        let input = &mut &input.split_off(0)[..];
        assert_eq!(Example::decode(input), Some(example));
        assert_eq!(*input, b"rest");
        assert_eq!(Example::decode(&mut &encoded[..20]), None);
    }

    #[test]
    fn a_stored_record_may_have_fewer_or_more_fields() {
        let example = Example { flag: 1, count: 2, text: "text".to_owned(), bytes: [0; 8], number: 0 };
        let stored = example.to_bytes();
        assert_eq!(Example::decode_stored(&stored[..10]).as_ref(), Some(&example));
        assert_eq!(Example::decode_stored(&[&stored[..], b"more"].concat()), Some(example));
    }

    #[test]
    fn lua_gets_the_same_fields() {
        assert_eq!(
            Example::lua(),
            "local function read_example(packed, position) local flag, count, text, bytes, number, next_position = \
             struct.unpack('>BI4sc8I8', packed or '\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0', \
             position or 1) return {flag = flag, count = count, text = text, bytes = bytes, number = number, }, \
             next_position end\nlocal function pack_example(record) return struct.pack('>BI4sc8I8', record.flag, \
             record.count, record.text, record.bytes, record.number) end\nlocal function make_example(flag, count, text, \
             bytes, number) return struct.pack('>BI4sc8I8', flag, count, text, bytes, number) end\n"
        );
        assert_eq!(Color::NAME, "color");
        assert_eq!(Color::lua_constants(), [("COLOR_RED".into(), "1".into()), ("COLOR_DARK_GREEN".into(), "2".into())]);
        assert_eq!((Color::from_code(2), Color::from_code(3)), (Some(Color::DarkGreen), None));
    }
}
