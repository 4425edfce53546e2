//! Properties of all documents, compared with `serde_json`.

use proptest::prelude::*;
use serde_json::Value;
use serde_json::value::RawValue;

use super::*;

/// A value, and its JSON with random whitespace and escapes.
fn randomly_formatted_values() -> impl Strategy<Value = (Value, String)> {
    (values(), proptest::collection::vec(any::<u8>(), 1..64)).prop_map(|(value, choices)| {
        let mut text = String::new();
        write_randomly(&value, &mut choices.iter().copied().cycle(), &mut text);
        (value, text)
    })
}

fn values() -> impl Strategy<Value = Value> {
    let leaf = prop_oneof![
        Just(Value::Null),
        any::<bool>().prop_map(Value::from),
        any::<i64>().prop_map(Value::from),
        any::<f64>().prop_map(Value::from),
        any::<String>().prop_map(Value::from),
    ];
    leaf.prop_recursive(5, 64, 8, |inner| {
        prop_oneof![
            proptest::collection::vec(inner.clone(), 0..8).prop_map(Value::from),
            proptest::collection::btree_map(any::<String>(), inner, 0..8)
                .prop_map(|members| Value::Object(members.into_iter().collect())),
        ]
    })
}

fn write_randomly(value: &Value, choices: &mut impl Iterator<Item = u8>, text: &mut String) {
    let space = |choices: &mut dyn Iterator<Item = u8>, text: &mut String| {
        let count = choices.next().expect("endless") % 3;
        text.extend(choices.take(count.into()).map(|byte| [' ', '\t', '\n', '\r'][usize::from(byte % 4)]));
    };
    space(choices, text);
    match value {
        Value::String(string) => write_string_randomly(string, choices, text),
        Value::Array(elements) => {
            text.push('[');
            space(choices, text);
            for (index, element) in elements.iter().enumerate() {
                text.push_str(if index > 0 { "," } else { "" });
                write_randomly(element, choices, text);
            }
            text.push(']');
        }
        Value::Object(members) => {
            text.push('{');
            space(choices, text);
            for (index, (key, member)) in members.iter().enumerate() {
                text.push_str(if index > 0 { "," } else { "" });
                space(choices, text);
                write_string_randomly(key, choices, text);
                space(choices, text);
                text.push(':');
                write_randomly(member, choices, text);
            }
            text.push('}');
        }
        simple => text.push_str(&simple.to_string()),
    }
    space(choices, text);
}

fn write_string_randomly(string: &str, choices: &mut impl Iterator<Item = u8>, text: &mut String) {
    text.push('"');
    for character in string.chars() {
        match (choices.next().expect("endless") % 4, character) {
            (0, _) => {
                let units = character.encode_utf16(&mut [0; 2]).to_vec();
                text.extend(units.iter().map(|unit| format!("\\u{unit:04X}")));
            }
            (1, '/') => text.push_str("\\/"),
            _ => {
                let quoted = serde_json::to_string(&character).expect("JSON");
                text.push_str(&quoted[1..quoted.len() - 1]);
            }
        }
    }
    text.push('"');
}

/// Valid and invalid tokens.
const TOKENS: [&str; 34] = [
    "{",
    "}",
    "[",
    "]",
    ",",
    ":",
    "\"a\"",
    "\"b\"",
    "\"\\u0061\"",
    "\"",
    "\\",
    "\\ud800",
    "\\udc00",
    "\"\\uD800\"",
    "\"\\ud800\":",
    "NaN",
    "\\n",
    "1",
    "-",
    "0",
    ".",
    "e",
    "E+",
    "true",
    "null",
    "nul",
    " ",
    "\n",
    "é",
    "\u{1}",
    "[]",
    "{}",
    "{\"a\":",
    "\"c\":1,",
];

/// Documents that may be invalid: random tokens, or a valid document with a token inserted or a character removed.
fn maybe_invalid_documents() -> impl Strategy<Value = String> {
    let tokens = || proptest::sample::select(TOKENS.to_vec());
    let altered = (randomly_formatted_values(), any::<proptest::sample::Index>(), proptest::option::of(tokens()));
    prop_oneof![
        proptest::collection::vec(tokens(), 0..12).prop_map(|tokens| tokens.concat()),
        altered.prop_map(|((_, text), index, token)| {
            let at = index.get(&text.char_indices().collect::<Vec<_>>()).0;
            let (before, after) = text.split_at(at);
            match token {
                Some(token) => format!("{before}{token}{after}"),
                None => before.chars().chain(after.chars().skip(1)).collect(),
            }
        }),
    ]
}

proptest! {
    #[test]
    fn the_compact_form_is_the_same_value((value, text) in randomly_formatted_values()) {
        let compact = compacted(&text);
        let parse = |text: &str| serde_json::from_str::<Value>(text).expect("JSON");
        prop_assert_eq!(parse(&compact), parse(&text));
        prop_assert!(compact.len() <= text.len());
        // The compact form of serde_json has the same escapes.
        prop_assert_eq!(&compact, &value.to_string());
        prop_assert_eq!(compacted(&compact), compact);
    }

    #[test]
    fn random_bytes_never_panic(body in proptest::collection::vec(any::<u8>(), 0..64)) {
        let _ = compact(&body);
    }

    #[test]
    fn serde_json_accepts_the_same_documents(text in maybe_invalid_documents()) {
        // Unlike `Value`, a raw value can contain lone surrogates and numbers with any exponent.
        let reference = serde_json::from_str::<&RawValue>(&text);
        match compact(text.as_bytes()) {
            Ok(document) => {
                prop_assert!(reference.is_ok(), "{text}: {reference:?}");
                prop_assert_eq!(&compacted(document.as_str()), document.as_str());
                let value = |text: &str| serde_json::from_str::<Value>(text).ok();
                prop_assert_eq!(value(&text), value(document.as_str()));
            }
            Err(JsonError { kind: ErrorKind::DuplicateKey, .. }) => prop_assert!(reference.is_ok()),
            Err(error) => prop_assert!(reference.is_err(), "{text}: {error}"),
        }
    }

    #[test]
    fn lone_surrogates_are_copied_and_pairs_are_decoded(
        units in proptest::collection::vec((prop_oneof![0xd800_u16..0xe000, Just(0x41)], any::<bool>()), 0..8),
    ) {
        let escape = |(unit, is_upper): &(u16, bool)| match is_upper {
            true => format!("\\u{unit:04X}"),
            false => format!("\\u{unit:04x}"),
        };
        let text = format!("[\"{}\"]", units.iter().map(escape).collect::<String>());
        let mut expected = String::new();
        let mut remaining = &units[..];
        while let [first, after @ ..] = remaining {
            remaining = after;
            match (first.0, after) {
                (high @ 0xd800..0xdc00, [(low @ 0xdc00..0xe000, _), after @ ..]) => {
                    expected.extend(char::decode_utf16([high, *low]).map(|it| it.expect("a pair")));
                    remaining = after;
                }
                (0x41, _) => expected.push('A'),
                _ => expected.push_str(&escape(first)),
            }
        }
        prop_assert_eq!(compacted(&text), format!("[\"{expected}\"]"));
    }

    #[test]
    fn numbers_are_copied_unchanged(number in "-?(0|[1-9][0-9]{0,40})(\\.[0-9]{1,40})?([eE][+-]?[0-9]{1,4})?") {
        prop_assert_eq!(compacted(&format!("[ {number} , {number}]")), format!("[{number},{number}]"));
        prop_assert_eq!(compacted(&number), number);
    }

    #[test]
    fn duplicate_keys_are_always_found(
        keys in proptest::collection::btree_set("[a-c/é\"\n]{0,4}", 1..40),
        (duplicate, position) in (any::<proptest::sample::Index>(), any::<proptest::sample::Index>()),
        choices in proptest::collection::vec(any::<u8>(), 1..16),
    ) {
        let mut keys: Vec<_> = keys.into_iter().collect();
        let object = |keys: &[String]| {
            let mut choices = choices.iter().copied().cycle();
            let mut members = Vec::new();
            for key in keys {
                let mut member = String::new();
                write_string_randomly(key, &mut choices, &mut member);
                members.push(member + ":{}");
            }
            format!("[{{{}}}]", members.join(","))
        };
        prop_assert!(compact(object(&keys).as_bytes()).is_ok());
        keys.insert(position.index(keys.len() + 1), keys[duplicate.index(keys.len())].clone());
        let error = compact(object(&keys).as_bytes()).expect_err("an invalid document");
        prop_assert_eq!(error.kind, ErrorKind::DuplicateKey);
    }
}
