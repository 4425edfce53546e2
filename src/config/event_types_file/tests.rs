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
    let blocks: Vec<_> = guide.split("```yaml\n").skip(1).map(|rest| rest.split("```").next()).collect();
    assert_eq!(blocks.len(), 3);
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
        let problem = parse(&yaml, false).expect_err(&yaml);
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
