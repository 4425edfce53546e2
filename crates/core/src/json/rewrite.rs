//! What JSON libraries make of a document when they parse it and write it again.
//!
//! Many receivers and publishers sign such a copy instead of the bytes that were sent. The copies explain why their
//! signatures differ. `tests/it/receiving/json_writers.rs` compares them with those of the libraries themselves.

use std::borrow::Cow;
use std::fmt;

use super::tree::{Member, Node};
use super::{Document, compact, number};

/// A JSON library, with options that are common for signatures.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum JsonWriter {
    /// `JSON.stringify` of JavaScript.
    JavaScript,
    /// `json.dumps` of Python.
    Python,
    /// `json.dumps` without spaces.
    PythonCompact,
    /// `json.dumps` with `ensure_ascii=False`.
    PythonUnicode,
    /// `json.dumps` without spaces and with `ensure_ascii=False`.
    PythonCompactUnicode,
    /// `json.dumps` with `sort_keys=True`.
    PythonSorted,
    /// `json.dumps` with `sort_keys=True` and without spaces.
    PythonCompactSorted,
    /// `json_encode` of PHP.
    Php,
    /// `json.Marshal` of Go, for a map.
    Go,
}

impl JsonWriter {
    /// All of them, the most common first.
    pub const ALL: [Self; 9] = [
        Self::JavaScript,
        Self::Python,
        Self::PythonCompact,
        Self::PythonUnicode,
        Self::PythonCompactUnicode,
        Self::PythonSorted,
        Self::PythonCompactSorted,
        Self::Php,
        Self::Go,
    ];

    /// Parses a document and writes it again, like the library.
    pub fn rewrite(self, document: &Document) -> String {
        let mut out = String::with_capacity(document.as_str().len());
        self.write(&Node::of(document), &mut out);
        out
    }

    /// Whether the library wrote `copy` after it had parsed `document`.
    pub fn wrote(self, copy: &[u8], document: &Document) -> bool {
        self.rewrite(document).as_bytes() == copy
    }

    fn write(self, node: &Node<'_>, out: &mut String) {
        match node {
            Node::Literal(text) => out.push_str(text),
            Node::Number(written) => out.push_str(&self.number(written)),
            Node::Text(json) => self.write_string(json, out),
            Node::Array(elements) => {
                out.push('[');
                for (index, element) in elements.iter().enumerate() {
                    out.push_str(if index > 0 { self.separator(",") } else { "" });
                    self.write(element, out);
                }
                out.push(']');
            }
            Node::Object(members) => {
                out.push('{');
                for (index, member) in self.order(members).into_iter().enumerate() {
                    out.push_str(if index > 0 { self.separator(",") } else { "" });
                    self.write_string(member.key, out);
                    out.push_str(self.separator(":"));
                    self.write(&member.value, out);
                }
                out.push('}');
            }
        }
    }

    fn separator(self, character: &'static str) -> &'static str {
        match (self, character) {
            (Self::Python | Self::PythonUnicode | Self::PythonSorted, ",") => ", ",
            (Self::Python | Self::PythonUnicode | Self::PythonSorted, _) => ": ",
            _ => character,
        }
    }

    fn order<'n, 'a>(self, members: &'n [Member<'a>]) -> Vec<&'n Member<'a>> {
        let mut ordered: Vec<_> = members.iter().collect();
        match self {
            Self::JavaScript => ordered.sort_by_key(|member| javascript_position(member.name())),
            // Keys with escapes are rare, so they are compared as they are written.
            Self::Go | Self::PythonSorted | Self::PythonCompactSorted => ordered.sort_by_key(|member| member.name()),
            _ => {}
        }
        ordered
    }

    pub(super) fn number(self, written: &str) -> Cow<'_, str> {
        let float_format = match self {
            Self::JavaScript => number::JAVASCRIPT,
            Self::Go => number::GO,
            Self::Php => number::PHP,
            _ => number::PYTHON,
        };
        let is_integer = !written.contains(['.', 'e', 'E']);
        let keeps_integers = match self {
            Self::JavaScript | Self::Go => false,
            Self::Php => written.parse::<i64>().is_ok(),
            _ => true,
        };
        match written {
            "-0" if keeps_integers => "0".into(),
            _ if is_integer && keeps_integers => written.into(),
            _ => float_format.write(written).into(),
        }
    }

    /// Writes a string. Its compact form already has the escapes that all libraries write.
    fn write_string(self, json: &str, out: &mut String) {
        let is_ascii_only = matches!(
            self,
            Self::Python | Self::PythonCompact | Self::PythonSorted | Self::PythonCompactSorted | Self::Php
        );
        let mut characters = json.chars();
        while let Some(character) = characters.next() {
            let is_escaped = match character {
                '\\' => {
                    let kind = characters.next();
                    out.push('\\');
                    out.extend(kind);
                    if kind == Some('u') {
                        // A lone surrogate keeps the digits that its publisher wrote.
                        out.extend(characters.by_ref().take(4).map(|digit| digit.to_ascii_lowercase()));
                    }
                    continue;
                }
                '/' if self == Self::Php => {
                    out.push_str("\\/");
                    continue;
                }
                '<' | '>' | '&' if self == Self::Go => true,
                // The separators of lines and paragraphs, which end a statement in old versions of JavaScript.
                _ if self == Self::Go && matches!(u32::from(character), 0x2028 | 0x2029) => true,
                '\u{7f}' => is_ascii_only && self != Self::Php,
                other => is_ascii_only && !other.is_ascii(),
            };
            if is_escaped {
                for unit in character.encode_utf16(&mut [0; 2]) {
                    out.push_str(&format!("\\u{unit:04x}"));
                }
            } else {
                out.push(character);
            }
        }
    }
}

/// The code that parses the document and writes it again.
impl fmt::Display for JsonWriter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::JavaScript => "JSON.stringify(JSON.parse(body))",
            Self::Python => "json.dumps(json.loads(body))",
            Self::PythonCompact => "json.dumps(json.loads(body), separators=(\",\", \":\"))",
            Self::PythonUnicode => "json.dumps(json.loads(body), ensure_ascii=False)",
            Self::PythonCompactUnicode => "json.dumps(json.loads(body), separators=(\",\", \":\"), ensure_ascii=False)",
            Self::PythonSorted => "json.dumps(json.loads(body), sort_keys=True)",
            Self::PythonCompactSorted => "json.dumps(json.loads(body), separators=(\",\", \":\"), sort_keys=True)",
            Self::Php => "json_encode(json_decode($body))",
            Self::Go => "json.Marshal of a map",
        })
    }
}

/// Whether two bodies are the same JSON, apart from whitespace, escapes, the order of keys and how numbers are written.
/// Numbers are equal if the nearest doubles are.
pub fn is_same_json(a: &[u8], b: &[u8]) -> bool {
    let normalised = |body| compact(body).map(|document| JsonWriter::Go.rewrite(&document));
    matches!((normalised(a), normalised(b)), (Ok(a), Ok(b)) if a == b)
}

/// JavaScript moves keys that are array indexes to the front, in ascending order. The others keep their order.
pub(super) fn javascript_position(name: &str) -> u32 {
    let index = name.parse::<u32>().ok().filter(|index| index.to_string() == name);
    // The maximum is not an array index.
    index.unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_library_writes_numbers_keys_and_escapes_in_its_own_way() {
        let json = r#"{"b":1.0,"2":-0,"a":[1e21,1e17,0.00001,12345678901234567890],"é/<":"\u007f😀"}"#;
        let document = compact(json.as_bytes()).unwrap();
        for (writer, expected) in [
            (
                JsonWriter::JavaScript,
                "{\"2\":0,\"b\":1,\"a\":[1e+21,100000000000000000,0.00001,12345678901234567000],\"é/<\":\"\u{7f}😀\"}",
            ),
            (
                JsonWriter::Python,
                r#"{"b": 1.0, "2": 0, "a": [1e+21, 1e+17, 1e-05, 12345678901234567890], "\u00e9/<": "\u007f\ud83d\ude00"}"#,
            ),
            (
                JsonWriter::PythonCompactSorted,
                r#"{"2":0,"a":[1e+21,1e+17,1e-05,12345678901234567890],"b":1.0,"\u00e9/<":"\u007f\ud83d\ude00"}"#,
            ),
            (
                JsonWriter::Php,
                "{\"b\":1,\"2\":0,\"a\":[1.0e+21,1.0e+17,1.0e-5,1.2345678901234567e+19],\"\\u00e9\\/<\":\"\u{7f}\\ud83d\\ude00\"}",
            ),
            (
                JsonWriter::Go,
                "{\"2\":-0,\"a\":[1e+21,100000000000000000,0.00001,12345678901234567000],\"b\":1,\"é/\\u003c\":\"\u{7f}😀\"}",
            ),
        ] {
            assert_eq!(writer.rewrite(&document), expected, "{writer}");
        }
    }

    #[test]
    fn bodies_are_the_same_json_if_only_their_notation_differs() {
        let body = br#"{"a":[1.0,"\u00e9"],"b":9007199254740993}"#;
        assert!(is_same_json(body, "{\"b\": 9007199254740992,\n\"a\": [1, \"é\"]}".as_bytes()));
        for other in [&br#"{"a":[1.5,"\u00e9"],"b":9007199254740993}"#[..], br#"{"a":[1.0,"\u00e9"]}"#, b"", b"{"] {
            assert!(!is_same_json(body, other));
        }
        assert!(!is_same_json(b"{", b"{"));
    }
}
