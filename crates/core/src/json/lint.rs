//! Finds what changes in a document if a receiver parses it and writes it again.
//!
//! Receivers should verify signatures over the raw body, but many sign `JSON.stringify(JSON.parse(body))`. That works
//! until an event has a value that JavaScript writes differently.

use std::fmt;

use super::Document;
use super::rewrite::{JsonWriter, javascript_position};
use super::tree::Node;

/// A value that JavaScript, or another common parser, does not write as it was published.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Change {
    /// Where it is, such as `contact.tags[0]`. Empty for the document itself.
    pub path: String,
    /// What changes.
    pub kind: ChangeKind,
}

/// What changes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ChangeKind {
    /// A number is written differently but keeps its value: `1.0` becomes `1`.
    Notation {
        /// The number as published.
        from: String,
        /// The number as JavaScript writes it.
        to: String,
    },
    /// A number has more digits than a double can hold, or is too large for one.
    Precision {
        /// The number as published.
        from: String,
        /// The number as JavaScript writes it.
        to: String,
    },
    /// The keys of an object move, because JavaScript sorts keys that are integers to the front.
    KeyOrder {
        /// The first key that comes too late.
        key: String,
    },
    /// A string or key contains half of a surrogate pair. Parsers keep, replace or refuse it.
    LoneSurrogate,
}

/// What changes in a document. It is empty if the document survives `JSON.stringify(JSON.parse(body))` and every other
/// parser can read its strings.
pub fn find_changes(document: &Document) -> Vec<Change> {
    let mut changes = Vec::new();
    visit(&Node::of(document), &mut String::new(), &mut changes);
    changes
}

fn visit(node: &Node<'_>, path: &mut String, changes: &mut Vec<Change>) {
    let mut report = |path: &str, kind| changes.push(Change { path: path.to_owned(), kind });
    match node {
        Node::Literal(_) => {}
        Node::Number(written) => {
            let rewritten = JsonWriter::JavaScript.number(written);
            if rewritten != *written {
                let (from, to) = ((*written).to_owned(), rewritten.into_owned());
                let keeps_value = normalise(&from) == normalise(&to);
                report(
                    path,
                    if keeps_value { ChangeKind::Notation { from, to } } else { ChangeKind::Precision { from, to } },
                );
            }
        }
        Node::Text(json) => {
            if has_lone_surrogate(json) {
                report(path, ChangeKind::LoneSurrogate);
            }
        }
        Node::Array(elements) => {
            let length = path.len();
            for (index, element) in elements.iter().enumerate() {
                path.push_str(&format!("[{index}]"));
                visit(element, path, changes);
                path.truncate(length);
            }
        }
        Node::Object(members) => {
            let positions = members
                .windows(2)
                .find(|pair| javascript_position(pair[0].name()) > javascript_position(pair[1].name()));
            if let Some(pair) = positions {
                report(path, ChangeKind::KeyOrder { key: pair[1].name().to_owned() });
            }
            let length = path.len();
            for member in members {
                push_key(path, member.name());
                if has_lone_surrogate(member.key) {
                    changes.push(Change { path: path.clone(), kind: ChangeKind::LoneSurrogate });
                }
                visit(&member.value, path, changes);
                path.truncate(length);
            }
        }
    }
}

fn push_key(path: &mut String, name: &str) {
    let is_word =
        !name.is_empty() && name.chars().all(|character| character.is_alphanumeric() || "_-".contains(character));
    if !is_word {
        path.push_str(&format!("[\"{name}\"]"));
        return;
    }
    if !path.is_empty() {
        path.push('.');
    }
    path.push_str(name);
}

/// In a compact string, only control characters and lone surrogates have `\u` escapes.
fn has_lone_surrogate(json: &str) -> bool {
    let mut characters = json.chars();
    while characters.any(|character| character == '\\') {
        if characters.next() == Some('u') && matches!(characters.next(), Some('d' | 'D')) {
            return true;
        }
    }
    false
}

/// The digits of a number without leading and trailing zeros, and its exponent. Equal numbers have equal forms.
fn normalise(number: &str) -> Option<(bool, String, i64)> {
    let (mantissa, exponent) = number.split_once(['e', 'E']).unwrap_or((number, "0"));
    let exponent: i64 = exponent.parse().ok()?;
    let (integer, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let digits = format!("{}{fraction}", integer.trim_start_matches('-'));
    let significant = digits.trim_start_matches('0').trim_end_matches('0');
    if significant.is_empty() {
        return Some((false, String::new(), 0));
    }
    let zeros = digits.len() - digits.trim_end_matches('0').len();
    let fraction_digits = i64::try_from(fraction.len()).ok()?;
    Some((number.starts_with('-'), significant.to_owned(), exponent - fraction_digits + i64::try_from(zeros).ok()?))
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.path.is_empty() {
            write!(f, "{}: ", self.path)?;
        }
        match &self.kind {
            ChangeKind::Notation { from, to } => write!(f, "{from} becomes {to}; publish it as {to}, or as a string"),
            ChangeKind::Precision { from, to } => {
                write!(f, "{from} becomes {to}, because it does not fit into a double; publish it as a string")
            }
            ChangeKind::KeyOrder { key } => {
                write!(f, "the key \"{key}\" moves to the front, because it is an integer; add a letter to it")
            }
            ChangeKind::LoneSurrogate => {
                write!(
                    f,
                    "half of a surrogate pair, which some parsers replace or refuse; cut texts between characters"
                )
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::json::compact;

    fn changes(json: &str) -> Vec<String> {
        find_changes(&compact(json.as_bytes()).unwrap()).iter().map(ToString::to_string).collect()
    }

    #[test]
    fn each_change_names_its_path_and_its_cause() {
        for (json, expected) in [
            (r#"{"price": 1.0}"#, "price: 1.0 becomes 1; "),
            (r#"{"a": [{"n": 1e3}]}"#, "a[0].n: 1e3 becomes 1000; "),
            (r#"[1.50]"#, "[0]: 1.50 becomes 1.5; "),
            (r#"{"a b": 1E-9}"#, r#"["a b"]: 1E-9 becomes 1e-9; "#),
            (r#"{"n": -0}"#, "n: -0 becomes 0; "),
            (r#"{"n": -0.0}"#, "n: -0.0 becomes 0; "),
            (r#"{"id": 9007199254740993}"#, "id: 9007199254740993 becomes 9007199254740992, because it does not fit"),
            (r#"{"id": 1e400}"#, "id: 1e400 becomes null, because it does not fit"),
            (r#"{"id": 1e-400}"#, "id: 1e-400 becomes 0, because it does not fit"),
            (r#"{"fields": {"b": 1, "10": 2}}"#, r#"fields: the key "10" moves to the front, "#),
            (r#"{"10": 1, "2": 2}"#, r#"the key "2" moves to the front, "#),
            (r#"{"text": "cut \ud83d"}"#, "text: half of a surrogate pair, "),
            (r#"{"\uDE00": 1}"#, r#"["\uDE00"]: half of a surrogate pair, "#),
        ] {
            let changes = changes(json);
            assert!(changes.len() == 1 && changes[0].starts_with(expected), "{json}: {changes:?}");
        }
    }

    #[test]
    fn a_document_that_javascript_writes_alike_has_no_changes() {
        for json in [
            r#"{"2": 1, "10": 2, "b": 3, "a": 4, "01": 5, "4294967295": 6, "-1": 7}"#,
            r#"[0, -1, 1.5, -0.25, 9007199254740991, 12345678901234567000, 1e+21, 1e-7, 0.000001, true, null]"#,
            r#"{"é/\u00e9\n": "\ud83d\ude00 \\ud83d \u0001 \/ \u007f", "a": {}, "b": []}"#,
        ] {
            assert_eq!(changes(json), [""; 0], "{json}");
        }
    }

    proptest! {
        #[test]
        fn there_are_changes_exactly_if_the_copy_of_javascript_differs(
            keys in proptest::collection::btree_set("[a-c0-2]{1,2}", 0..5), order: u64, number in "-?(0|[1-9][0-9]{0,20})(\\.[0-9]{1,3})?(e-?[0-9]{1,2})?",
        ) {
            let mut keys: Vec<_> = keys.into_iter().collect();
            keys.sort_by_key(|key| key.bytes().fold(order, |hash, byte| hash.wrapping_mul(31).wrapping_add(byte.into())));
            let members: Vec<_> = keys.iter().map(|key| format!("\"{key}\":[{number}]")).collect();
            let document = compact(format!("{{{}}}", members.join(",")).as_bytes()).unwrap();
            let survives = JsonWriter::JavaScript.rewrite(&document) == document.as_str();
            prop_assert_eq!(find_changes(&document).is_empty(), survives, "{}", document.as_str());
        }
    }
}
