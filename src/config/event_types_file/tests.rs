use recadero_core::events::sources::{Format, Mapping, Origin, Origins, Source};
use recadero_core::ids::EventId;

use super::*;

const EXAMPLE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/crates/core/events/contact.lifecycle.updated.yaml");

fn one(yaml: &str) -> Result<Description, String> {
    parse(yaml, false).map(|mut file| file.descriptions.remove(0))
}

#[test]
fn the_example_is_valid() {
    let [lifecycle] = &read(EXAMPLE).expect("valid").descriptions[..] else { panic!("one event type") };
    assert_eq!(lifecycle.event_type.as_str(), "contact.lifecycle.updated");
    assert_eq!(lifecycle.names.get("es"), "Ciclo de Vida del Contacto Actualizado");
    assert!(lifecycle.schema.is_some() && !lifecycle.deprecated && lifecycle.plans.is_empty());
    assert!(lifecycle.sample.starts_with(r#"{"contact":{"id":1,"firstName":"Ana","#), "{}", lifecycle.sample);
    let end = r#""event_type":"contact.lifecycle.updated","event_id":"0198f1d2-0000-7000-8000-000000000010"}"#;
    assert!(lifecycle.sample.ends_with(end), "{}", lifecycle.sample);
}

#[test]
fn the_file_of_the_platform_adds_its_two_further_types() {
    let file = read(concat!(env!("CARGO_MANIFEST_DIR"), "/crates/core/events/platform.yaml")).expect("valid");
    let types = file.with_extra([]);
    assert_eq!(types.iter().count(), KNOWN_EVENT_TYPES.len() + 2);
    let call = "id status direction start_time end_time durationSeconds recordingURL transcript";
    for (event_type, pointer, fields) in [
        ("contact.lifecycle.updated", "", "contact action lifecycle oldLifecycle"),
        ("call.ended", "", "contact channel user call"),
        ("call.ended", "/call", call),
    ] {
        let sample: Value =
            serde_json::from_str(&types.description(event_type).expect("described").sample).expect("JSON");
        for field in fields.split(' ') {
            assert!(sample.pointer(&format!("{pointer}/{field}")).is_some(), "{event_type}: {field}");
        }
    }
}

#[test]
fn a_file_can_replace_the_built_in_types_and_keep_some() {
    let yaml =
        "built_in: false\nevent_types: [{event_type: message.sent}, {event_type: a.b, names: {en: A}, sample: {}}]";
    let types = parse(yaml, false).expect("valid").with_extra([]);
    assert_eq!(types.iter().map(EventType::as_str).collect::<Vec<_>>(), ["a.b", "message.sent"]);
}

#[test]
fn the_yaml_in_the_guide_is_valid() {
    let guide = include_str!("../../../docs/guides/event-types.md");
    // The first file is written by a shell command.
    let guide = guide.replace("<<'END'", "```yaml").replace("\nEND\n", "\n```");
    let blocks: Vec<_> = guide.split("```yaml\n").skip(1).map(|rest| rest.split("```").next()).collect();
    assert_eq!(blocks.len(), 4);
    for block in blocks.into_iter().flatten() {
        one(block).expect(block);
    }
}

#[test]
fn json_and_yaml_have_the_same_meaning() {
    let json = r#"{"event_types": [{"event_type": "a.b", "names": {"en": "A"}, "sample": {"n": [1, -2.5, null, "1", true]}}]}"#;
    let yaml = "event_types: [{event_type: a.b, names: {en: A}, sample: {n: [1, -2.5, null, '1', true]}}]";
    let description = one(yaml).expect("valid");
    assert_eq!(parse(json, true).map(|file| file.descriptions), Ok(vec![description.clone()]));
    assert_eq!(description.sample, r#"{"n":[1,-2.5,null,"1",true],"event_type":"a.b","event_id":"sample"}"#);
    assert_eq!(description.names.get("es"), "A");
}

#[test]
fn an_entry_for_a_built_in_type_keeps_what_it_leaves_out() {
    let known = KNOWN_EVENT_TYPES.iter().find(|known| known.event_type == "message.sent").map(Description::from);
    let known = known.expect("built in");
    let limited = one("event_types: [{event_type: message.sent, plans: [enterprise]}]").expect("valid");
    assert_eq!(limited, Description { plans: vec!["enterprise".to_owned()], ..known.clone() });
    let renamed = one("event_types: [{event_type: message.sent, names: {en: Sent, es: Enviado}}]").expect("valid");
    assert_eq!((renamed.names.get("en"), renamed.sample), ("Sent", known.sample));
}

#[test]
fn an_error_is_one_line_that_names_the_event_type_and_the_reason() {
    let entry = |fields: &str| format!("event_types: [{{event_type: a.b, names: {{en: A}}, {fields}}}]");
    let cases = [
        ("event_types: [{event_type: 'a b'}]".to_owned(), r#"invalid value "a b": expected an event type"#),
        ("event_types: [{event_type: a.b}]".to_owned(), "a.b: names is missing"),
        ("event_types: [{event_type: a.b, names: {en: ''}}]".to_owned(), "a.b: names must be one line of 1 to 300"),
        (entry("uses: {en: A}"), "a.b: sample is missing"),
        (entry("sample: {event_type: b.c}"), r#"a.b: the sample's event_type is "b.c""#),
        (entry("sample: {event_id: 1}"), "a.b: the sample's event_id is not a string"),
        (entry("sample: {event_id: a b}"), "a.b: the sample is not a valid event: the event's id is \"a b\""),
        (entry("sample: {}, schema: true"), "a.b: schema is not an object"),
        (entry("sample: {}, schema: {type: text}"), "a.b: schema is invalid: "),
        (entry("sample: {}, schema: {$ref: 'https://example.com/x.json'}"), "a.b: schema is invalid: "),
        (
            entry("sample: {id: one}, schema: {properties: {id: {type: integer}}}"),
            "a.b: the sample does not match the schema: ",
        ),
        (entry("sample: {event_type: b.c}, from_source: false"), "a.b: the sample's event_type is"),
        (entry("sample: {}, from_source: true, schema: {required: [event_id]}"), "a.b: the sample does not match"),
        (entry("sample: {}, plans: []"), "a.b: plans is empty"),
        (entry("sample: {}, plans: [a b]"), "a.b: plans: "),
        (
            "event_types: [{event_type: message.sent}, {event_type: message.sent}]".to_owned(),
            "message.sent: is listed twice",
        ),
        (entry("sample: [1]"), ""),
        (entry("samples: {}"), ""),
        ("{built_in: false, event_types: []}".to_owned(), "event_types is empty and built_in is false"),
        ("[]".to_owned(), ""),
    ];
    for (yaml, expected) in cases {
        let problem = parse(&yaml, false).and_then(|file| file.with_sources(Sources::none())).expect_err(&yaml);
        assert!(problem.starts_with(expected), "{problem}");
        assert!(!problem.contains('\n') && problem.len() < 300, "{problem}");
    }
    let missing = read("/nonexistent/event-types.yaml").expect_err("missing");
    assert!(missing.starts_with("\"/nonexistent/event-types.yaml\" cannot be read: "), "{missing}");
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("types.json");
    std::fs::write(&path, "{}").expect("written");
    let path = path.to_str().expect("UTF-8");
    assert_eq!(read(path), Err(format!("{path:?}: line 1 column 2: event_types: is missing")));
}

/// One source with the key `a.*`, which renames `a.old` to `b.new`.
fn source(event_type: Origin) -> Sources {
    let origins = Origins { event_type, ..Format::NestJs.origins(Origin::Value("acme".to_owned())) };
    let mapping = Mapping::new(origins).with_types([("a.old".to_owned(), EventType::trusted("b.new"))].into());
    Sources::new(vec![Source { exchange: "shop".to_owned(), keys: vec!["a.*".to_owned()], mapping }])
}

/// The body of a test event with the id `t`.
fn test_event(event_type: &str, fields: &str, sources: &Sources) -> Result<String, String> {
    let yaml = format!("event_types: [{{event_type: {event_type}, names: A, {fields}}}]");
    let file = parse(&yaml, false)?.with_sources(sources)?;
    Ok(file.descriptions[0].sample_with_id(&EventId::trusted("t")))
}

#[test]
fn only_the_samples_of_types_that_no_source_can_have_get_a_type_and_an_id() {
    for (origin, of_source) in [
        (Origin::RoutingKey, &["a.b", "b.new"][..]),
        (Origin::Value("c.d".to_owned()), &["c.d"]),
        (Origin::Header("type".to_owned()), &["a.b", "b.new", "c.d"]),
    ] {
        let sources = source(origin);
        for event_type in ["a.b", "a.old", "b.new", "c.d"] {
            let own = format!(r#"{{"n":1,"event_type":"{event_type}","event_id":"t"}}"#);
            let expected = if of_source.contains(&event_type) { r#"{"n":1}"# } else { &own };
            assert_eq!(test_event(event_type, "sample: {n: 1}", &sources).as_deref(), Ok(expected));
        }
    }
}

#[test]
fn the_payload_of_a_source_can_forbid_those_fields_or_have_its_own() {
    let strict = "sample: {n: 1}, schema: {properties: {n: {}}, additionalProperties: false}";
    let own_fields = "sample: {event_id: e-1, event_type: concert}";
    for (fields, expected) in [(strict, r#"{"n":1}"#), (own_fields, r#"{"event_id":"e-1","event_type":"concert"}"#)] {
        assert_eq!(test_event("a.b", fields, &source(Origin::RoutingKey)).as_deref(), Ok(expected));
        let problem = test_event("a.b", fields, Sources::none()).expect_err(fields);
        assert!(problem.ends_with("set from_source: true"), "{problem}");
        assert_eq!(
            test_event("a.b", &format!("{fields}, from_source: true"), Sources::none()).as_deref(),
            Ok(expected)
        );
    }
}

#[test]
fn an_entry_or_its_schema_can_ask_for_a_type_and_an_id_despite_a_source() {
    for fields in ["sample: {}, from_source: false", "sample: {}, schema: {required: [event_id]}"] {
        let body = test_event("a.b", fields, &source(Origin::RoutingKey));
        assert_eq!(body.as_deref(), Ok(r#"{"event_type":"a.b","event_id":"t"}"#));
    }
}

/// A file whose types share one schema, which has a description of this length.
fn with_aliases(count: usize, bytes: usize) -> String {
    let entry = |number| format!("- {{event_type: t.{number}, names: A, sample: {{}}, schema: *s}}\n");
    let first =
        format!("- {{event_type: t.0, names: A, sample: {{}}, schema: &s {{description: {}}}}}", "x".repeat(bytes));
    format!("event_types:\n{first}\n{}", (1..count).map(entry).collect::<String>())
}

#[test]
fn a_large_file_has_the_same_schemas_as_a_small_one() {
    let [small, large] = [256, 257].map(|count| one(&with_aliases(count, 1)).expect("valid"));
    assert_eq!(small.schema, Some(serde_json::json!({"description": "x"})));
    assert_eq!(small.schema, Some(large.schema_or_shape()));
}

#[test]
fn a_file_beyond_the_limits_is_refused() {
    assert_eq!(one(&with_aliases(2_001, 1)), Err("the file has 2001 event types; the maximum is 2000".to_owned()));
    let file = tempfile::NamedTempFile::new().expect("a file");
    file.as_file().set_len((8 << 20) + 1).expect("a length");
    let problem = read(file.path().to_str().expect("UTF-8")).expect_err("too large");
    assert!(problem.ends_with("is larger than 8388608 bytes"), "{problem}");
}

#[test]
fn a_mistake_in_a_message_names_its_type_and_language() {
    let entry =
        "event_types: [{event_type: a.b, names: A, sample: {id: 1}, message: {en: 'No. {id}', es: 'N.º {di}'}}]";
    assert!(one(entry).unwrap_err().starts_with("a.b: message.es has {di}, which the sample lacks"));
}

#[test]
fn a_mistake_in_a_link_names_its_type() {
    let entry = |link: &str| format!("event_types: [{{event_type: a.b, names: A, sample: {{id: 1}}, link: '{link}'}}]");
    one(&entry("https://app.example/{workspace}/{id}")).expect("valid");
    assert!(
        one(&entry("https://app.example/{di}")).unwrap_err().starts_with("a.b: link has {di}, which no sample has")
    );
    assert!(one(&entry("app.example/{id}")).unwrap_err().starts_with("a.b: link must begin with https://"));
}
