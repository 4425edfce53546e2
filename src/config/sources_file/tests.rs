//! Valid and invalid files with sources.

use super::*;

const VALID: &str = "sources:
  - exchange: domain.events
    keys: [billing.#]
    workspace: {body: /tenant/id}
    event_type: {routing_key: true}
    event_id: {property: message_id}
    order_key: {routing_key: 1}
    payload: {body: /data}
";

fn read_with(text: &str, is_json: bool, queues: u16) -> Result<Sources, String> {
    parse(text, is_json, &Topology { exchange: "recadero.events".to_owned(), queues }).map_err(|it| it.to_string())
}

fn body(text: &str) -> Origin {
    Origin::Body(Pointer::parse(text).unwrap())
}

#[test]
fn yaml_and_json_give_the_same_sources() {
    let origins = Origins {
        workspace: body("/tenant/id"),
        event_type: Origin::RoutingKey,
        event_id: Some(Origin::Property(Property::MessageId)),
        order_key: Some(Origin::Segment(1)),
        payload: Pointer::parse("/data").unwrap(),
    };
    let (exchange, keys) = ("domain.events".to_owned(), vec!["billing.#".to_owned()]);
    let expected = Ok(Sources::new(vec![Source { exchange, keys, mapping: Mapping::new(origins) }]));
    assert_eq!(read_with(VALID, false, 1), expected);
    assert_eq!(read_with(&VALID.replace('\n', "\r\n"), false, 1), expected);
    let value: serde_json::Value = yaml::Document::parse(VALID).unwrap().read().unwrap();
    let with_tabs = format!("{value:#}").replace("  ", "\t");
    for json in [value.to_string(), value.to_string().replace('/', "\\/"), with_tabs] {
        assert_eq!(read_with(&json, true, 1), expected, "{json}");
    }
}

#[test]
fn a_field_replaces_that_of_the_format() {
    let text =
        "sources: [{exchange: a, keys: ['#'], format: cloudevents, workspace: {value: 007}, payload: {body: ''}}]";
    let sources = read_with(text, false, 1).unwrap();
    let origins = Origins {
        workspace: Origin::Value("007".to_owned()),
        event_type: body("/type"),
        event_id: Some(body("/id")),
        order_key: Some(body("/subject")),
        payload: Pointer::root(),
    };
    assert_eq!(
        sources.as_slice(),
        [Source {
            exchange: "a".into(),
            keys: vec!["#".into()],
            mapping: Mapping::new(origins).with_format(Format::CloudEvents)
        }]
    );
}

#[test]
fn a_wrong_mapping_is_refused_with_its_line() {
    for (valid, invalid, line, expected) in [
        ("domain.events", "recadero.events", 2, "sources[0].exchange: belongs to Recadero"),
        ("domain.events", "recadero.rejected", 2, "belongs to Recadero"),
        ("domain.events", "''", 2, "1 to 255 bytes"),
        ("keys: [billing.#]", "", 2, "keys: is missing; customers get whatever the keys let in"),
        ("[billing.#]", "", 3, "as in keys: [\"order.*\"]"),
        ("[billing.#]", "[]", 3, "keys: is empty"),
        ("[billing.#]", "[a, a]", 3, "listed twice"),
        ("[billing.#]", "billing.#", 3, "must be a list"),
        ("/tenant/id", "tenant.id", 4, "workspace.body: must be a JSON pointer"),
        ("/tenant/id", "/a~2", 4, "JSON pointer"),
        ("/tenant/id", "''", 4, "JSON pointer"),
        ("body: /tenant/id", "value: a b", 4, "a workspace id has"),
        ("body: /tenant/id", "body: /a, header: b", 4, "has both body and header"),
        ("body: /tenant/id", "", 4, "must have one of"),
        ("body: /tenant/id", "heder: a", 4, "did you mean header?"),
        ("workspace: {body: /tenant/id}", "", 2, "workspace: is missing"),
        ("event_type: {routing_key: true}", "", 2, "event_type: is missing"),
        ("event_type: {routing_key: true}", "format: kafka", 5, "cloudevents, nestjs"),
        ("routing_key: true", "routing_key: false", 5, "must be true"),
        ("routing_key: true", "routing_key: -1", 5, "from 0"),
        ("property: message_id", "property: messageId", 6, "one of message_id,"),
        ("property: message_id", "value: 1", 6, "cannot be a constant"),
        ("event_id: {property: message_id}", "", 2, "event_id: is missing; say where"),
        ("event_id: {property: message_id}", "format: nestjs", 2, "write event_id: random"),
        ("{property: message_id}", "message_id", 6, "as in event_id: {property: message_id}"),
        ("order_key: {routing_key: 1}", "unknown_types: accept", 7, "unknown_types: must be ignore"),
        ("order_key", "orderkey", 7, "did you mean order_key?"),
        ("body: /data", "header: data", 8, "must come from the body"),
    ] {
        let error = read_with(&VALID.replace(valid, invalid), false, 1).unwrap_err();
        assert!(error.starts_with(&format!("line {line} ")) && error.contains(expected), "{invalid}: {error}");
    }
    let json = r#"{"sources": [
        {"exchange": "a", "keys": ["b"], "event_id": "random",
        "workspace": {"body": "a"}}]}"#;
    assert!(read_with(json, true, 1).unwrap_err().starts_with("line 3 "));
}

#[test]
fn ids_are_random_only_on_request() {
    let generates_ids = |fields: &str| {
        let sources = read_with(&VALID.replace("event_id: {property: message_id}", fields), false, 1).unwrap();
        sources.as_slice()[0].mapping.generates_ids()
    };
    assert!(generates_ids("event_id: random"));
    assert!(generates_ids("event_id: Random\n    format: cloudevents"));
    assert!(!generates_ids("format: cloudevents"));
}

#[test]
fn with_several_queues_the_workspace_must_be_the_header() {
    let error = read_with(VALID, false, 2).unwrap_err();
    assert!(error.starts_with("line 4 ") && error.contains("{header: workspace_id}"), "{error}");
    assert!(read_with(&VALID.replace("body: /tenant/id", "header: workspace_id"), false, 2).is_ok());
}
