use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde::Deserialize;
use serde_json::{Value, json};

use super::*;

fn read<T: DeserializeOwned>(text: &str) -> Result<T, String> {
    Document::parse(text).and_then(|document| document.read()).map_err(|mistake| mistake.to_string())
}

#[derive(Deserialize, PartialEq, Debug, Default)]
#[serde(default, deny_unknown_fields)]
struct Account {
    username: String,
    password: String,
    lanes: u16,
    recover: bool,
    events: Vec<String>,
}

#[test]
fn text_stays_text() {
    let any =
        "[SE, NO, yes, off, +4712345678, 007, 0x1F, 1_000, 2026_01, 12:30, 2026-01-31, .5, 1.10, -3, True, ~, !!str 1]";
    let expected = json!([
        "SE",
        "NO",
        "yes",
        "off",
        "+4712345678",
        "007",
        "0x1F",
        1000,
        "2026_01",
        "12:30",
        "2026-01-31",
        0.5,
        1.1,
        -3,
        true,
        null,
        "1"
    ]);
    assert_eq!(read::<Value>(any), Ok(expected));
    let account =
        read::<Account>("{username: 1.10, password: 0012, lanes: '1_0', recover: Yes, events: [true, 'null']}");
    let (username, password, events) = ("1.10".into(), "0012".into(), vec!["true".into(), "null".into()]);
    assert_eq!(account, Ok(Account { username, password, lanes: 10, recover: true, events }));
}

#[test]
fn anchors_merge_keys_and_empty_documents_are_resolved() {
    let text =
        "---\n---\na: &a {x: 1, y: 2}\nb:\n\u{a0}\u{a0}<<: [*a, {z: 3, x: 0}]\n\u{a0}\u{a0}y:\u{a0}4\n---\n# end\n";
    assert_eq!(read::<Value>(text), Ok(json!({"a": {"x": 1, "y": 2}, "b": {"x": 1, "y": 4, "z": 3}})));
}

#[test]
fn a_mistake_has_its_place_and_its_cause() {
    for (text, expected) in [
        ("# nothing", "the file is empty"),
        ("lanes: 1\nlane: 2", "line 2 column 1: lane: unknown field; did you mean lanes?"),
        ("lanes: 1\nlanes: 2", "line 2 column 1: the file sets this field twice"),
        ("lanes: 70000", "line 1 column 8: lanes: must be a whole number from 0 to 65535"),
        ("events: [null]", "line 1 column 10: events[0]: must be text"),
        ("events: a", "line 1 column 9: events: must be a list"),
        ("events:\n\t- a", "indented with a tab; use spaces"),
        ("events: [*]", "begins with * or &, and is no alias or anchor; put the text in single quotes"),
        ("lanes: 1\n---\nlanes: 2", "line 3 column 1: the file has a second document"),
    ] {
        let mistake = read::<Account>(text).unwrap_err();
        assert!(mistake.contains(expected), "{mistake}");
    }
}

#[test]
fn a_small_file_cannot_fill_the_memory_or_the_stack() {
    let laughs: String = (1..12).map(|n| format!("- &a{n} [{}]\n", format!("*a{},", n - 1).repeat(9))).collect();
    for text in [format!("- &a0 a\n{laughs}"), "[".repeat(100_000), "[".repeat(200) + &"]".repeat(200)] {
        let mistake = read::<serde::de::IgnoredAny>(&text).unwrap_err();
        assert!(mistake.contains("is nested too deeply") || mistake.contains("stands for too much"), "{mistake}");
    }
}

#[test]
fn unprintable_characters_are_read_as_they_were_written() {
    for text in ["\u{fffe}", "a\u{ffff}", "\u{ffff}\0\u{7f}\u{85}\u{9f}", &"\u{ffff}".repeat(1_300)] {
        let value = json!({text: text});
        assert_eq!(read::<Value>(&write(&value).unwrap()), Ok(value));
    }
}

fn values() -> impl Strategy<Value = Value> {
    let text =
        prop_oneof!["[-+0-9._:exXo]{0,6}", "[yY]|[nN][oO]|on|null|True|~|<<", "[ -~\n\u{a0}ñ\u{2028}\u{feff}🦀]{0,12}"];
    let number =
        prop_oneof![any::<i64>().prop_map(Value::from), (-9_999..9_999).prop_map(|it| json!(f64::from(it) / 8.0))];
    let leaf = prop_oneof![text.clone().prop_map(Value::from), number, any::<Option<bool>>().prop_map(Value::from)];
    leaf.prop_recursive(3, 12, 4, move |inner| {
        let fields = prop::collection::vec((text.clone(), inner.clone()), 0..4).prop_map(Value::from_iter);
        prop_oneof![prop::collection::vec(inner, 0..4).prop_map(Value::from), fields]
    })
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(40), cases: 2_000, ..ProptestConfig::default() })]

    #[test]
    fn what_is_written_as_yaml_or_json_is_read_as_it_was(value in values()) {
        let value = json!({"value": value});
        for text in [write(&value).unwrap(), serde_json::to_string_pretty(&value)?] {
            prop_assert_eq!(read::<Value>(&text), Ok(value.clone()), "{}", text);
        }
    }

    #[test]
    fn no_slip_of_a_key_shows_a_password(
        text in prop::sample::select(vec![
            "{username: a, password: hunter2, lanes: 1}", "username: a\npassword: hunter2\nlanes: 1\n",
            "username: a\npassword: 'hunter2'\n",
        ]),
        at in any::<prop::sample::Index>(), removed in 0..3_usize, inserted in "[ -/:-@\\[-`{-~\n\t]{0,1}",
    ) {
        let at = at.index(text.len() - removed);
        let text = [&text[..at], &inserted, &text[at + removed..]].concat();
        let mistake = read::<Account>(&text).err().unwrap_or_default();
        prop_assert!(!["hun", "nter", "er2"].iter().any(|part| mistake.contains(part)), "{}: {}", text, mistake);
    }
}
