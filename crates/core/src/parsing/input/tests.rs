//! A variant of an input gives the result of the clean input.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde::Deserialize;

use super::file::{self, NotText};
use super::{json, typed};
use crate::parsing::text::{BYTE_ORDER_MARK, all_invisible};

/// Saves a text with these line ends: as plain UTF-8, or with a byte order mark as UTF-8 or one of the two UTF-16.
fn saved(text: &str, encoding: usize, line_end: &str) -> Vec<u8> {
    let mark = (encoding > 0).then_some(BYTE_ORDER_MARK);
    let text: String = mark.into_iter().chain(text.replace('\n', line_end).chars()).collect();
    match encoding {
        0 | 1 => text.into_bytes(),
        2 => text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        _ => text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
    }
}

fn line_ends() -> impl Strategy<Value = &'static str> {
    prop::sample::select(vec!["\n", "\r\n", "\r"])
}

fn margin() -> impl Strategy<Value = String> {
    let characters: Vec<char> = all_invisible().chars().chain(" \t\r\n\u{a0}\u{ad}\u{3000}".chars()).collect();
    prop::collection::vec(prop::sample::select(characters), 0..3).prop_map(String::from_iter)
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(40), ..ProptestConfig::default() })]

    #[test]
    fn the_encoding_makes_no_difference(text in "[ -~\nñ€🦀]{0,40}", encoding in 0..4_usize) {
        let bytes = saved(&text, encoding, "\n");
        prop_assert_eq!(file::text(&bytes), Ok(text.as_str().into()));
    }

    #[test]
    fn joined_and_indented_pem_files_have_all_their_blocks(
        encoding in 0..4_usize, line_end in line_ends(), indent in " {0,4}", ends_line in any::<bool>(),
    ) {
        let block = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
        let first = if ends_line { block } else { block.trim_end() }.replace('\n', &format!("{indent}\n{indent}"));
        let bytes = [saved(&first, encoding, line_end), saved(block, encoding, line_end)].concat();
        prop_assert_eq!(file::pem(&bytes), block.repeat(2));
    }

    #[test]
    fn margins_and_letter_case_make_no_difference(before in margin(), after in margin(), name in "[aA][bB]\\.[cC]") {
        let text = format!("{before}{name}{after}");
        prop_assert_eq!(typed::trim(&text), &name);
        prop_assert_eq!(typed::clean(&text.replace('.', &format!(".{}", all_invisible()))).into_owned(), name);
        prop_assert_eq!(typed::choice(&text, ["ab", "ab.c"], |it| it), Some("ab.c"));
    }
}

#[test]
fn what_is_not_text_is_refused_with_its_cause() {
    assert_eq!(file::text(b"a\r\nb\nCaf\xe9\n"), Err(NotText { line: 3, encoding: "UTF-8" }));
    assert!(file::pem(b"# Caf\xe9\n-----BEGIN A-----\n").ends_with("\n-----BEGIN A-----\n"));
}

#[test]
fn letter_case_counts_where_it_tells_choices_apart() {
    let choose = |text| typed::choice(text, ["a.b", "A.B"], |it| it);
    assert_eq!([choose("a.b"), choose("A.B"), choose("A.b")], [Some("a.b"), Some("A.B"), None]);
}

#[test]
fn only_quotation_marks_around_everything_are_recognised() {
    assert_eq!(
        ["\"a b\"", "'a'", "\"a\" <b> \"c\"", "\"", "a"].map(typed::unquoted),
        [Some("a b"), Some("a"), None, None, None]
    );
}

#[test]
fn a_mistake_names_the_field_and_what_to_write_but_not_the_value() {
    #[derive(Deserialize, Debug)]
    #[serde(deny_unknown_fields)]
    #[expect(dead_code)]
    struct Settings {
        lanes: u16,
        events: Option<Vec<String>>,
        backlog: Option<Backlog>,
    }
    #[derive(Deserialize, Debug)]
    enum Backlog {
        Deliver,
        Discard,
    }
    for (text, expected) in [
        (r#"{"lanes": "hunter2"}"#, "lanes: must be a whole number from 0 to 65535, but is text"),
        (r#"{"events": "hunter2, expected x"}"#, "events: must be a list, but is text"),
        (r#"{"events": [1]}"#, "events[0]: must be text, but is a number"),
        (r#"{"backlog": "hunter2"}"#, "backlog: must be one of Deliver, Discard"),
        (r#"{"Lane": 1}"#, "Lane: unknown field; did you mean lanes?"),
        (r#"{"x": 1}"#, "x: unknown field; the fields are lanes, events, backlog"),
        (r#"{"lanes": 1, "lanes": 1}"#, "lanes: is set twice; remove one"),
        ("{}", "lanes: is missing"),
        ("{\n  // hunter2\n}", "line 2 column 3: the file is not valid JSON: JSON does not allow comments"),
    ] {
        let mistake = json::read::<Settings>(text).unwrap_err().to_string();
        assert!(mistake.ends_with(expected), "{mistake}");
    }
}
