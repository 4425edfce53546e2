use super::*;

mod properties;

fn compacted(text: &str) -> String {
    compact(text.as_bytes()).unwrap_or_else(|error| panic!("{text}: {error}")).as_str().to_owned()
}

fn error(body: impl AsRef<[u8]>) -> (ErrorKind, usize) {
    let error = compact(body.as_ref()).expect_err("an invalid document");
    (error.kind, error.at)
}

#[test]
fn whitespace_is_removed_and_members_and_numbers_are_unchanged() {
    let text = " {\r\n\t\"z\" : [ 1.0 , -0 ,1E+9, 123456789012345678901234567890 ] , \"a\": { } ,\"m\":[ ] }\n";
    assert_eq!(compacted(text), r#"{"z":[1.0,-0,1E+9,123456789012345678901234567890],"a":{},"m":[]}"#);
    for value in ["true", "false", "null", "\"\"", "0", "-1.5e-3"] {
        assert_eq!(compacted(&format!(" {value} ")), value);
    }
}

#[test]
fn unnecessary_escapes_are_removed() {
    assert_eq!(compacted(r#""\u00e9\/\u003c\ud83d\ude00\u2028é""#), "\"é/<😀\u{2028}é\"");
    assert_eq!(compacted(r#""\ud800\udc00\udbff\udfff\ud7ff\ue000""#), "\"\u{10000}\u{10ffff}\u{d7ff}\u{e000}\"");
    assert_eq!(compacted(r#""\u0022\u005C\u0008\u000C\u000a\u000D\u0009""#), r#""\"\\\b\f\n\r\t""#);
    assert_eq!(compacted(r#""\u0000\u001F\u000B\u007f""#), "\"\\u0000\\u001f\\u000b\u{7f}\"");
}

#[test]
fn special_characters_are_found_at_every_position_of_a_text() {
    for length in 0..40 {
        let plain = "é".repeat(length / 2) + &"x".repeat(length % 2);
        assert_eq!(compacted(&format!(r#"["{plain}",1]"#)), format!(r#"["{plain}",1]"#));
        assert_eq!(compacted(&format!(r#""{plain}\u0041{plain}""#)), format!(r#""{plain}A{plain}""#));
        assert_eq!(error(format!("\"{plain}\u{1f}{plain}\"")), (ErrorKind::ControlCharacter, length + 1));
        assert_eq!(error(format!("\"{plain}")), (ErrorKind::Truncated, length + 1));
    }
}

#[test]
fn lone_surrogates_keep_their_escape() {
    for text in [
        r#""cut \ud83d""#,
        r#""\uD83D""#,
        r#""\uDe00 a""#,
        r#""\uDE00\uD83D""#,
        r#""\ud800\ud800""#,
        r#""\ud83d\n""#,
        r#"{"\ud83d":{"\uDE00":1},"\\ud83d":"\\uD83D"}"#,
    ] {
        assert_eq!(compacted(text), text);
    }
    // The text around a lone surrogate is compacted as usual, and adjacent halves still form a character.
    assert_eq!(
        compacted(r#"[ "\u00e9\uD83d\u0041\/" , "\ud83d\ud83d\ude00\ude00" ]"#),
        r#"["é\uD83dA/","\ud83d😀\ude00"]"#
    );
    let document = compact(br#"{"event_id":"\uD83D","event_type":"a\uDE00\u0022","contact":{"id":"\\uD83D\uDBFF"}}"#);
    let document = document.expect("a valid document");
    assert_eq!(document.event_id(), Field::LoneSurrogate(r#""\ud83d""#.to_owned()));
    assert_eq!(document.event_type(), Field::LoneSurrogate(r#""a\ude00\"""#.to_owned()));
    assert_eq!(document.contact_id(), Field::LoneSurrogate(r#""\\uD83D\udbff""#.to_owned()));
}

#[test]
fn errors_name_the_cause_and_the_offset() {
    use ErrorKind::NotAllowed;
    let (comma, comments, quotes) = ("a comma before a closing bracket", "comments", "single quotes");
    for (body, kind, at) in [
        ("", ErrorKind::Empty, 0),
        (" ", ErrorKind::Blank, 0),
        ("{\"a\":", ErrorKind::Truncated, 5),
        ("[1,", ErrorKind::Truncated, 3),
        ("\"abc", ErrorKind::Truncated, 4),
        ("\"\\", ErrorKind::Truncated, 2),
        ("\"\\u12", ErrorKind::Truncated, 5),
        (r#""\ud83d\u"#, ErrorKind::Truncated, 9),
        ("-", ErrorKind::Truncated, 1),
        ("[nul", ErrorKind::Truncated, 4),
        ("\u{feff}{}", ErrorKind::ExpectedValue, 0),
        ("[,1]", ErrorKind::ExpectedValue, 1),
        ("nul]", ErrorKind::ExpectedValue, 0),
        (".5", ErrorKind::ExpectedValue, 0),
        ("{\"a\":}", ErrorKind::ExpectedValue, 5),
        ("{a:1}", ErrorKind::ExpectedKey, 1),
        ("{1:1}", ErrorKind::ExpectedKey, 1),
        ("{\"a\" 1}", ErrorKind::ExpectedColon, 5),
        ("{\"a\":1 \"b\":2}", ErrorKind::ExpectedCommaOrBrace, 7),
        ("[1 2]", ErrorKind::ExpectedCommaOrBracket, 3),
        ("[1}", ErrorKind::ExpectedCommaOrBracket, 2),
        ("[1.]", ErrorKind::ExpectedDigit, 3),
        ("[1e+]", ErrorKind::ExpectedDigit, 4),
        ("[-]", ErrorKind::ExpectedDigit, 2),
        ("[1,]", NotAllowed(comma), 3),
        ("{\"a\":1 , }", NotAllowed(comma), 9),
        ("{\"a\":01}", NotAllowed("a leading zero"), 5),
        ("-01", NotAllowed("a leading zero"), 1),
        ("+1", NotAllowed("a plus sign before a number"), 0),
        ("[NaN]", NotAllowed("NaN"), 1),
        ("{\"a\":Infinity}", NotAllowed("Infinity"), 5),
        ("{\"a\":-Infinity}", NotAllowed("Infinity"), 6),
        ("[undefined]", NotAllowed("undefined"), 1),
        ("[None]", NotAllowed("None"), 1),
        ("[True]", NotAllowed("True"), 1),
        ("[False]", NotAllowed("False"), 1),
        ("'a'", NotAllowed(quotes), 0),
        ("{'a':1}", NotAllowed(quotes), 1),
        ("/* a */{}", NotAllowed(comments), 0),
        ("{\"a\":1 // b\n}", NotAllowed(comments), 7),
        ("[1 # a\n]", NotAllowed(comments), 3),
        ("[1]//", NotAllowed(comments), 3),
        (r#""\x""#, ErrorKind::UnknownEscape, 2),
        (r#""\u12g4""#, ErrorKind::UnknownEscape, 5),
        (r#""\u+123""#, ErrorKind::UnknownEscape, 3),
        (r#""\ud83d\u12g4""#, ErrorKind::UnknownEscape, 11),
        ("\"a\nb\"", ErrorKind::ControlCharacter, 2),
        ("\"a\0b\"", ErrorKind::ControlCharacter, 2),
        ("\"\u{1f}\"", ErrorKind::ControlCharacter, 1),
        ("{}\0", ErrorKind::TrailingData, 2),
        ("{} {}", ErrorKind::TrailingData, 3),
        ("{}\n{}", ErrorKind::TrailingData, 3),
    ] {
        assert_eq!(error(body), (kind, at), "{body:?}");
    }
    assert_eq!(error(b"{\"a\":\"\xff\"}"), (ErrorKind::InvalidUtf8(0xff), 6));
    assert_eq!(error(b"\"caf\xe9\""), (ErrorKind::InvalidUtf8(0xe9), 4));
    assert_eq!(error(b"\"\xc3"), (ErrorKind::InvalidUtf8(0xc3), 1));
    assert_eq!(error(b"\"\xed\xa0\xbd\""), (ErrorKind::InvalidUtf8(0xed), 1));
    assert_eq!(error(b"\xff\xfe{\0}\0"), (ErrorKind::InvalidUtf8(0xff), 0));
    assert_eq!(error(b"{\0}\0"), (ErrorKind::ExpectedKey, 1));
    assert_eq!(compact(b"[1 2]").expect_err("an invalid document").to_string(), "expected ',' or ']' at byte 3");
    assert_eq!(compact(b"{\"a\":1 2}").expect_err("an invalid document").to_string(), "expected ',' or '}' at byte 7");
}

#[test]
fn duplicate_keys_are_found_whatever_their_escapes() {
    assert_eq!(error(r#"{"a":1,"a":1}"#), (ErrorKind::DuplicateKey, 7));
    assert_eq!(error(r#"{"a/":1,"b":{},"\u0061\/":1}"#), (ErrorKind::DuplicateKey, 15));
    assert_eq!(error(r#"[{"x":{"é":1,"\u00e9":2}}]"#), (ErrorKind::DuplicateKey, 14));
    assert_eq!(error(r#"{"b":1,"a":2,"b":3,"a":4,"b":5}"#), (ErrorKind::DuplicateKey, 13));
    assert_eq!(error(r#"{"\ud83d":1,"b":2,"\uD83D":3}"#), (ErrorKind::DuplicateKey, 18));
    assert_eq!(error(r#"{"\uDE00a\n":1,"\uDe00\u0061\u000a":2}"#), (ErrorKind::DuplicateKey, 15));
    let distinct = r#"{"\ud83d":1,"\ud83e":2,"\\ud83d":3,"\\uD83D":4,"\ude00\ud83d":5,"😀":6,"\ud83da":7,"\ud83dA":8}"#;
    assert_eq!(compacted(distinct), distinct);
    let nested = r#"{"a":{"a":{"a":1},"b":2},"b":[{"a":1},{"a":2}],"A":0,"":0,"aa":0}"#;
    assert_eq!(compacted(nested), nested);
}

#[test]
fn nesting_is_limited() {
    for (open, close) in [("[", "]"), ("{\"a\":", "}")] {
        let nested = |depth: usize| format!("{}1{}", open.repeat(depth), close.repeat(depth));
        assert_eq!(compacted(&nested(NESTING_MAX)), nested(NESTING_MAX));
        assert_eq!(error(nested(NESTING_MAX + 1)), (ErrorKind::TooDeep, NESTING_MAX * open.len()));
        assert_eq!(error(open.repeat(1_000_000)).0, ErrorKind::TooDeep);
    }
}

#[test]
fn an_object_with_many_keys_is_parsed_quickly() {
    // Comparing each key with all others would take 5 billion comparisons.
    let members: Vec<_> = (0..100_000).map(|n| format!("\"k{n:06}\":0")).collect();
    let many = format!("{{{}}}", members.join(","));
    assert_eq!(compacted(&many), many);
    let duplicate = format!("{{{},\"k000007\":1}}", members.join(","));
    assert_eq!(error(&duplicate), (ErrorKind::DuplicateKey, many.len()));
}

#[test]
fn only_members_of_the_root_and_of_its_contact_are_returned() {
    let text = r#"{"x":{"event_id":"no","contact":{"id":9}},"contact":{"x":{"id":8},"id":7,"event_id":0},
        "event_i\u0064":"a\u0062\"c","event_type":"t","id":6,"y":[{"contact":{"id":5}}],"z":{"contact":{"id":4}}}"#;
    let document = compact(text.as_bytes()).expect("a valid document");
    assert!(document.is_object());
    assert_eq!(document.event_id(), Field::Text("ab\"c".into()));
    assert_eq!(document.event_type(), Field::Text("t".into()));
    assert_eq!(document.contact_id(), Field::Number("7"));

    let document = compact(br#"{"event_id":null,"event_type":false,"contact":[{"id":1}]}"#).expect("a valid document");
    assert_eq!(document.event_id(), Field::Null);
    assert_eq!(document.event_type(), Field::Other);
    assert_eq!(document.contact_id(), Field::Absent);

    let document = compact(br#"[{"event_id":"a"}]"#).expect("a valid document");
    assert!(!document.is_object());
    assert_eq!(document.event_id(), Field::Absent);
}

#[test]
fn absent_members_are_appended() {
    for (text, complete) in [
        ("{ }", r#"{"event_type":"t","event_id":"\"\\"}"#),
        (r#"{"a":{}}"#, r#"{"a":{},"event_type":"t","event_id":"\"\\"}"#),
        (r#"{"event_id":"i","a":1}"#, r#"{"event_id":"i","a":1,"event_type":"t"}"#),
        (r#"{"event_type":"u","a":1}"#, r#"{"event_type":"u","a":1,"event_id":"\"\\"}"#),
        (r#"{"event_id":null,"a":1}"#, r#"{"event_id":"\"\\","a":1,"event_type":"t"}"#),
        (r#"{"event_id":"i","event_type":"u"}"#, r#"{"event_id":"i","event_type":"u"}"#),
    ] {
        let bytes = compact(text.as_bytes()).expect("a valid document").complete("t", "\"\\");
        assert_eq!(String::from_utf8_lossy(&bytes), complete, "{text}");
    }
}
