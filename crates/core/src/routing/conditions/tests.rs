use serde_json::{Value, json};

use super::*;
use crate::events::event_types::Description;

mod against_naive;
mod public_cases;

fn matches(pattern: &Value, event: &Value) -> bool {
    let pattern = Pattern::parse(&pattern.to_string()).unwrap_or_else(|error| panic!("{pattern}: {error}"));
    pattern.matches(&Content::new(&event.to_string()))
}

#[test]
fn the_documented_examples_of_eventbridge() {
    let event = json!({
        "source": "aws.ec2", "detail-type": "EC2 Instance State-change Notification", "resources": ["arn:a", "arn:b"],
        "detail": {
            "state": "terminated", "c-count": 5, "d-count": 3, "x-limit": 301.8, "eventName": "", "UserID": null,
            "location": "eu-west-1", "fileName": "logo.png", "path": "Services/data",
        },
    });
    for (pattern, expected) in [
        (json!({"source": ["aws.ec2"]}), true),
        (json!({"source": ["aws.s3", "aws.ec2"], "detail": {"state": ["terminated"]}}), true),
        (json!({"source": ["aws.ec2"], "detail": {"state": ["running"]}}), false),
        (json!({"resources": ["arn:b", "arn:c"]}), true),
        (json!({"detail": {"eventName": [""]}}), true),
        (json!({"detail": {"UserID": [null]}}), true),
        (json!({"detail": {"location": [{"prefix": "eu-"}]}}), true),
        (json!({"detail": {"path": [{"prefix": {"equals-ignore-case": "services/"}}]}}), true),
        (json!({"detail": {"fileName": [{"suffix": ".png"}]}}), true),
        (json!({"detail": {"fileName": [{"suffix": {"equals-ignore-case": ".PNG"}}]}}), true),
        (json!({"detail": {"state": [{"anything-but": "initializing"}]}}), true),
        (json!({"detail": {"x-limit": [{"anything-but": [100, 200, 300]}]}}), true),
        (json!({"detail": {"state": [{"anything-but": ["stopped", "terminated"]}]}}), false),
        (json!({"detail": {"state": [{"anything-but": {"prefix": "term"}}]}}), false),
        (json!({"detail": {"fileName": [{"anything-but": {"suffix": [".txt", ".rtf"]}}]}}), true),
        (json!({"detail": {"state": [{"anything-but": {"equals-ignore-case": ["TERMINATED"]}}]}}), false),
        (json!({"detail": {"c-count": [{"numeric": [">", 0, "<=", 5]}], "d-count": [{"numeric": ["<", 10]}]}}), true),
        (json!({"detail": {"x-limit": [{"numeric": ["=", 3.018e2]}]}}), true),
        (json!({"detail-type": [{"equals-ignore-case": "ec2 instance state-change notification"}]}), true),
        (json!({"detail": {"state": [{"exists": true}]}}), true),
        (json!({"detail": {"c-count": [{"exists": false}]}}), false),
        (json!({"detail": {"e-count": [{"exists": false}]}}), true),
        (
            json!({"detail": {"$or": [{"c-count": [{"numeric": [">", 5]}]}, {"d-count": [{"numeric": ["<", 10]}]}, {"x-limit": [1]}]}}),
            true,
        ),
        (json!({"detail": {"state": ["terminated"], "$or": [{"c-count": [6]}, {"d-count": [7]}]}}), false),
    ] {
        assert_eq!(matches(&pattern, &event), expected, "{pattern}");
    }
}

#[test]
fn a_missing_path_matches_only_exists_false() {
    let event = json!({"contact": {"id": 1}, "message": "text", "tags": []});
    for (pattern, expected) in [
        (json!({"contact": {"name": ["x"]}}), false),
        (json!({"contact": {"name": [{"anything-but": "x"}]}}), false),
        (json!({"message": {"type": ["text"]}}), false),
        (json!({"contact": {"name": [{"exists": false}]}}), true),
        (json!({"other": {"name": {"first": [{"exists": false}]}}}), true),
        (json!({"tags": ["a"]}), false),
        (json!({"tags": [{"exists": true}]}), false),
        (json!({"tags": [{"exists": false}]}), true),
        (json!({"contact": [{"exists": true}]}), false),
        (json!({"contact": {"id": [{"exists": true}]}}), true),
    ] {
        assert_eq!(matches(&pattern, &event), expected, "{pattern}");
    }
}

#[test]
fn all_fields_of_an_object_in_a_list_match_the_same_element() {
    let event = json!({"fields": [{"name": "phone", "changed": false}, {"name": "email", "changed": true}]});
    assert!(matches(&json!({"fields": {"name": ["email"], "changed": [true]}}), &event));
    assert!(!matches(&json!({"fields": {"name": ["phone"], "changed": [true]}}), &event));
}

#[test]
fn text_is_compared_without_its_escapes_and_long_numbers_exactly() {
    let pattern = Pattern::parse(r#"{"name":["a/é😀"],"id":[9007199254740993]}"#).expect("valid");
    for (event, expected) in [
        (r#"{"name":"a\/\u00e9\ud83d\ude00","id":9007199254740993}"#, true),
        (r#"{"name":"a/é😀","id":9007199254740992}"#, false),
        (r#"{"name":"a/é\ud83d","id":9007199254740993,"\ud83d":1}"#, false),
    ] {
        assert_eq!(pattern.matches(&Content::new(event)), expected, "{event}");
    }
}

#[test]
fn an_error_names_the_field_and_what_to_write() {
    let deep = format!("{}[1]{}", "{\"a\":".repeat(11), "}".repeat(11));
    let long = format!("{{\"a\":[\"{}\"]}}", "x".repeat(PATTERN_BYTES_MAX));
    for (pattern, expected) in [
        ("[]", "must be an object"),
        ("{}", "is empty"),
        ("{\"a\":[1]", "is not valid JSON: the body is cut off"),
        (r#"{"message":{"type":"text"}}"#, "message.type: must be a list of values, such as [\"text\"]"),
        (r#"{"message":{"type":[]}}"#, "message.type: is empty"),
        (r#"{"a":[["b"]]}"#, "a: has a list inside a list"),
        (r#"{"a":[{"like":"b*"}]}"#, "a: \"like\" is not an operator; use one of exists, prefix"),
        (r#"{"a":[{"wildcard":"b**"}]}"#, "a: wildcard has two stars in a row"),
        (r#"{"a":[{"wildcard":"b\\c"}]}"#, "a: in wildcard, a backslash must be followed by a star"),
        (r#"{"a":[{"cidr":"10.0.0.1"}]}"#, "a: cidr must be a network, such as"),
        (r#"{"a":[{"anything-but":{"cidr":"::/0"}}]}"#, "a: anything-but accepts one operator"),
        (r#"{"a":[{"prefix":"b","suffix":"c"}]}"#, "a: has an object without exactly one operator"),
        (r#"{"a":[{"prefix":1}]}"#, "a: prefix must be a string"),
        (r#"{"a":[{"exists":"yes"}]}"#, "a: exists must be true or false"),
        (r#"{"a":[{"numeric":[">"]}]}"#, "a: numeric must be a list such as"),
        (r#"{"a":[{"anything-but":[]}]}"#, "a: anything-but is empty"),
        (r#"{"$or":{"a":[1]}}"#, "$or: must be a list of objects"),
        (&deep, "is more than 10 levels deep"),
        (&long, "bytes; the maximum is 4096"),
    ] {
        let error = Pattern::parse(pattern).expect_err(pattern).to_string();
        assert!(error.contains(expected), "{pattern}: {error}");
    }
}

#[test]
fn conditions_are_stored_as_patterns_by_event_type() {
    let json = r#"{"message.received":{"message":{"type":["text"]}}}"#;
    let conditions: Conditions = serde_json::from_str(json).expect("valid");
    assert_eq!((conditions.size(), serde_json::to_string(&conditions).expect("JSON")), (29, json.to_owned()));
    let accepts =
        |event_type: &str, event: &str| conditions.accept(&EventType::trusted(event_type), &Content::new(event));
    assert!(accepts("message.received", r#"{"message":{"type":"text"}}"#));
    assert!(!accepts("message.received", r#"{"message":{"type":"image"}}"#));
    assert!(accepts("message.sent", r#"{"message":{"type":"image"}}"#));
}

#[test]
fn a_path_that_stands_twice_counts_both_times() {
    let pattern = json!({"n": [1], "$or": [{"n": [2]}, {"m": [3]}]});
    assert!(matches(&pattern, &json!({"n": [1, 2]})));
    assert!(!matches(&pattern, &json!({"n": 2})));
    let event = json!({"a": [{"b": 1}], "a.b": 2});
    assert_eq!([1, 2, 3].map(|value| matches(&json!({"a": {"b": [value]}}), &event)), [true, true, false]);
}

#[test]
fn a_dot_means_nesting_in_patterns_and_in_events() {
    let patterns = [
        json!({"a.b.c": [1], "a.d": [2]}),
        json!({"a": {"b.c": [1]}, "a.d": [2]}),
        json!({"a": {"b": {"c": [1]}, "d": [2]}}),
    ];
    for (event, expected) in [
        (json!({"a": {"b": {"c": 1}, "d": 2}}), true),
        (json!({"a.b.c": 1, "a": {"d": 2}}), true),
        (json!({"a": [{"b.c": 1, "d": 2}]}), true),
        (json!({"a": [{"b.c": 1}, {"d": 2}]}), false),
        (json!({"a.b": 1, "a.d": 2}), false),
    ] {
        for pattern in &patterns {
            assert_eq!(matches(pattern, &event), expected, "{pattern} {event}");
        }
    }
}

#[test]
fn wildcards_networks_and_the_case_of_any_script() {
    for (test, value, expected) in [
        (json!({"wildcard": "*@*.example"}), "ana@mail.example", true),
        (json!({"wildcard": "ab*ba"}), "aba", false),
        (json!({"wildcard": "a\\*\\\\*"}), "a*\\b", true),
        (json!({"wildcard": "a\\*"}), "ab", false),
        (json!({"anything-but": {"wildcard": ["*/lib/*", "*.o"]}}), "a/lib/b", false),
        (json!({"cidr": "10.0.0.9/24"}), "10.0.0.255", true),
        (json!({"cidr": "10.0.0.0/24"}), "10.0.1.0", false),
        (json!({"cidr": "2001:db8::/32"}), "2001:DB8:0:0:0:0:0:1", true),
        (json!({"cidr": "::/0"}), "10.0.0.1", false),
        (json!({"exactly": "a"}), "a", true),
        (json!({"equals-ignore-case": "straße"}), "STRASSE", true),
        (json!({"prefix": {"equals-ignore-case": "ΟΔΟΣ"}}), "οδοσημανση", true),
    ] {
        assert_eq!(matches(&json!({"a": [test]}), &json!({"a": value})), expected, "{test} {value}");
    }
}

/// A matcher that tries every place for every star would never finish.
#[test]
fn a_wildcard_with_many_stars_is_decided_on_a_large_value() {
    let pattern = json!({"a": [{"wildcard": format!("{}*b*", "*a".repeat(2_000))}]});
    let value = "a".repeat(256 << 10);
    assert!(!matches(&pattern, &json!({"a": value})));
    assert!(matches(&pattern, &json!({"a": value + "b"})));
}

#[test]
fn a_pattern_that_can_never_match_loads_but_fails_the_check() {
    let deep = format!(r#"{{"{}a":[1]}}"#, "a.".repeat(2_000));
    for (pattern, expected) in [
        (r#"{"a":[{"numeric":[">",30,"<",1]}]}"#, Some("a: numeric can never match")),
        (r#"{"a":[{"numeric":["<=",1,">",1.0]}]}"#, Some("a: numeric can never match")),
        (r#"{"a":[{"numeric":["=",1,"=",2]}]}"#, Some("a: numeric can never match")),
        (r#"{"a":[{"anything-but":{"suffix":["b",""]}}]}"#, Some("can never match a string")),
        (r#"{"a":{"b":[1]},"a.b":[2]}"#, Some("a.b: is named twice")),
        (&deep, Some("is more than 10 levels deep")),
        (r#"{"a":[{"numeric":["<=",1,">=",1]}]}"#, None),
        (r#"{"a":[{"anything-but":{"equals-ignore-case":""}}]}"#, None),
    ] {
        let error = Pattern::parse(pattern).expect(pattern).check().err().map(|error| error.to_string());
        assert_eq!(error.is_some(), expected.is_some(), "{pattern}: {error:?}");
        assert!(error.unwrap_or_default().contains(expected.unwrap_or_default()), "{pattern}");
    }
}

#[test]
fn the_json_of_a_pattern_keeps_its_numbers_and_has_one_form() {
    let read = |json: &str| PatternJson::parse(json).expect(json);
    let long = r#"{"a":["é"],"b":[123456789012345678901]}"#;
    let loose = r#" {"b": [1], "a": ["\u00e9"], "b": [123456789012345678901]}"#;
    assert_eq!((read(loose).as_str(), read(&json!(loose).to_string()).as_str()), (long, long));
    assert_eq!(read(long).to_value(), json!(long));
    assert_eq!(read(r#"{"a":[1.50,9007199254740993]}"#).to_value(), json!({"a": [1.5, 9_007_199_254_740_993_u64]}));
    let deep = format!("{}{}", "[".repeat(100_000), "]".repeat(100_000));
    assert!(Pattern::parse(read(&deep).as_str()).is_err());
}

#[test]
fn a_path_that_neither_sample_nor_schema_has_is_named_with_the_nearest() {
    let schema = json!({
        "properties": {"thread": {"$ref": "#/$defs/post"}, "labels": {"additionalProperties": {"type": "string"}}},
        "$defs": {"post": {"properties": {"title": {}, "replies": {"items": {"$ref": "#/$defs/post"}}}}},
    });
    let sample = EventTypes::new([]).description("message.received").expect("built in").clone();
    let description = Description { schema: Some(schema), ..sample };
    for (path, nearest) in [
        ("message.type", Some("message.message.type")),
        ("contact.firstname", Some("contact.firstName")),
        ("chanel.source", Some("channel.source")),
        ("contact.assignee", Some("contact.assignee.id")),
        ("thread.replies.titel", Some("thread.replies.title")),
        ("sender.source", None),
        ("thread.replies.replies.title", None),
        ("labels.any", None),
    ] {
        let pattern = json!({"$or": [{path: [1, "1"]}, {"event_id": ["1"]}]});
        let warnings = Pattern::parse(&pattern.to_string()).expect("valid").warnings(&description);
        let found: Vec<_> = warnings.into_iter().map(|it| (it.path, it.mismatch)).collect();
        let expected = nearest.map(|nearest| (path.to_owned(), Mismatch::UnknownPath { nearest: nearest.to_owned() }));
        assert_eq!(found, Vec::from_iter(expected));
    }
}

#[test]
fn a_test_for_another_kind_of_value_gets_a_warning() {
    let sample = json!({"total": "19.90", "count": 2, "paid": true, "note": null, "tags": ["a"], "id": 7}).to_string();
    let schema = json!({"properties": {"id": {"type": ["integer", "string"]}, "code": {"type": ["string", "null"]}}});
    let description = Description { sample, schema: Some(schema), ..Description::bare(EventType::trusted("a")) };
    for (pattern, kind) in [
        (json!({"total": [{"numeric": [">", 100]}]}), Some(ValueKind::Text)),
        (json!({"total": [19.9]}), Some(ValueKind::Text)),
        (json!({"tags": [true]}), Some(ValueKind::Text)),
        (json!({"code": [1]}), Some(ValueKind::Text)),
        (json!({"count": ["2"]}), Some(ValueKind::Number)),
        (json!({"$or": [{"count": [{"prefix": "2"}]}, {"count": [2]}]}), Some(ValueKind::Number)),
        (json!({"paid": ["true"]}), Some(ValueKind::Boolean)),
        (json!({"total": [{"wildcard": "*.00"}], "count": ["2", 3], "paid": [false], "id": ["7"]}), None),
        (json!({"total": [null], "count": [{"exists": false}], "paid": [{"anything-but": 1}], "note": [1]}), None),
    ] {
        let warnings = Pattern::parse(&pattern.to_string()).expect("valid").warnings(&description);
        let found: Vec<_> = warnings.into_iter().map(|it| it.mismatch).collect();
        assert_eq!(found, Vec::from_iter(kind.map(Mismatch::OtherKind)), "{pattern}");
    }
}
