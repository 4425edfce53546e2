//! Conditions, filters for attempts, sequence numbers, and replays.

use std::time::Duration;

use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::events::event_types::EventTypes;
use recadero_core::ids::EventType;
use recadero_core::routing::categories::Category;
use recadero_core::routing::conditions::{Conditions, Content};
use recadero_core::store::condition_counts::{ConditionCounts, EXCLUDED_CATEGORIES_MAX, EndpointCounts};
use serde_json::{Value, json};

use crate::ENDPOINTS;
use crate::service::{Service, StoreKind, lane};

promises! {
    conditions_are_set_changed_and_removed_by_event_type,
    an_invalid_condition_is_refused_with_the_field_and_the_cause,
    a_number_in_a_pattern_keeps_every_digit,
    a_condition_on_an_unknown_path_is_saved_with_a_warning,
    a_condition_for_another_kind_of_value_is_saved_with_a_warning,
    a_trial_names_the_values_of_excluded_events,
    every_documented_condition_matches_the_sample_of_its_type,
    a_condition_can_be_tried_on_recent_events,
    filters_for_attempts_can_be_combined,
    the_sequence_lists_the_state_of_each_event,
    a_replay_can_be_counted_started_once_and_cancelled,
}

fn ids(page: &Value) -> Vec<&str> {
    page["data"].as_array().unwrap().iter().map(|row| row["event_id"].as_str().unwrap()).collect()
}

async fn conditions_are_set_changed_and_removed_by_event_type(kind: StoreKind) {
    let service = Service::start(kind).await;
    let text = json!({"message": {"type": ["text"]}});
    let body = json!({"url": "https://r.example/", "events": ["*"], "conditions": {"message.sent": text}});
    let created = service.post(ENDPOINTS, &body.to_string()).await;
    assert_eq!((created.status, &created.body["conditions"]), (201, &json!({"message.sent": text})), "{created:?}");
    let path = format!("{ENDPOINTS}/{}", created.body["id"].as_str().unwrap());
    let patch = async |conditions: Value| {
        let changed = service.patch(&path, &json!({"conditions": conditions}).to_string()).await;
        assert_eq!(changed.status, 200, "{changed:?}");
        changed.body["conditions"].clone()
    };
    let tags = json!({"tag": {"action": ["added"]}});
    assert_eq!(
        patch(json!({"contact.tag.updated": tags})).await,
        json!({"contact.tag.updated": tags, "message.sent": text})
    );
    assert_eq!(patch(json!({"message.sent": null})).await, json!({"contact.tag.updated": tags}));
    assert_eq!(patch(json!(null)).await, json!({}));
}

async fn an_invalid_condition_is_refused_with_the_field_and_the_cause(kind: StoreKind) {
    let service = Service::start(kind).await;
    let create = async |conditions: Value| {
        let body = json!({"url": "https://r.example/", "events": ["*"], "conditions": conditions});
        service.post(ENDPOINTS, &body.to_string()).await.problem()
    };
    for (conditions, expected) in [
        (json!({"message.lost": {"a": [1]}}), "422 invalid_event_type conditions: \"message.lost\" is not a known"),
        (json!({"message.sent": {"a": 1}}), "422 invalid_body conditions.message.sent: a: must be a list of values"),
        (
            json!({"message.sent": {"a": [{"like": "b"}]}}),
            "422 invalid_body conditions.message.sent: a: \"like\" is not an operator",
        ),
        (
            json!({"message.sent": {"a": [{"numeric": [">", 5, "<", 1]}]}}),
            "422 invalid_body conditions.message.sent: a: numeric can never match",
        ),
        (
            json!({"message.sent": {"a": ["x".repeat(3_000)]}, "message.received": {"a": ["x".repeat(3_000)]}}),
            "422 invalid_body conditions: have 6020 bytes together; the maximum is 4096",
        ),
    ] {
        let problem = create(conditions).await;
        assert!(problem.starts_with(expected), "{problem}");
    }
}

async fn a_number_in_a_pattern_keeps_every_digit(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    for (id, number) in [("wanted", "123456789012345678901"), ("rounded", "123456789012345680000")] {
        service.append_body(&path, id, &format!(r#"{{"n":{number}}}"#)).await;
        service.attempt(&path, Outcome::Delivered, AfterFailure::Drop).await;
        service.pass(Duration::from_secs(1));
    }
    let pattern = r#"{"n":[123456789012345678901]}"#;
    for sent in [pattern.to_owned(), json!(pattern).to_string()] {
        let changed = service.patch(&path, &format!(r#"{{"conditions":{{"message.sent":{sent}}}}}"#)).await;
        assert!(service.get(&path).await.text.contains(pattern), "{changed:?}");
        let trial = format!(r#"{{"event_type":"message.sent","pattern":{sent}}}"#);
        let tried = service.post(&format!("{path}/match"), &trial).await.body;
        let matches = [&tried["data"][0]["matches"], &tried["data"][1]["matches"]];
        assert_eq!((ids(&tried), matches), (vec!["rounded", "wanted"], [&json!(false), &json!(true)]));
    }
}

async fn a_condition_on_an_unknown_path_is_saved_with_a_warning(kind: StoreKind) {
    let service = Service::start(kind).await;
    let body = |path: &str| {
        json!({"url": "https://r.example/", "events": ["*"], "conditions": {"message.sent": {path: ["text"]}}})
            .to_string()
    };
    let warnings = json!([
        "conditions.message.sent: events of this type have no known value at message.type; did you mean message.message.type?"
    ]);
    let created = service.post(ENDPOINTS, &body("message.type")).await;
    assert_eq!((created.status, &created.body["warnings"]), (201, &warnings));
    let path = format!("{ENDPOINTS}/{}", created.body["id"].as_str().unwrap());
    assert_eq!(service.patch(&path, &body("message.message.type")).await.body.get("warnings"), None);
    assert_eq!(service.patch(&path, &body("message.type")).await.body["warnings"], warnings);
}

async fn every_documented_condition_matches_the_sample_of_its_type(kind: StoreKind) {
    let mut examples = Vec::<Value>::new();
    let guide = include_str!("../../../docs/guides/endpoint-settings.md");
    let line = guide.lines().find(|line| line.starts_with(r#"{"message.received""#)).unwrap();
    examples.push(serde_json::from_str(line).unwrap());
    let file: Value = serde_saphyr::from_str(include_str!("../../../src/cli/endpoints/example.yaml")).unwrap();
    examples.push(file["workspaces"][0]["endpoints"][0]["conditions"].clone());
    let schemas = &Service::start(kind).await.get("/openapi.json").await.body["components"]["schemas"];
    examples.push(json!({"message.received": schemas["Pattern"]["examples"][0]}));
    examples.push(schemas["NewEndpoint"]["properties"]["conditions"]["examples"][0].clone());
    let types = EventTypes::new([]);
    for example in examples {
        let conditions: Conditions = serde_json::from_str(&example.to_string()).unwrap();
        let (event_type, pattern) = conditions.iter().next().unwrap();
        assert!(pattern.matches(&Content::new(&types.description(event_type.as_str()).unwrap().sample)), "{example}");
    }
}

async fn a_condition_can_be_tried_on_recent_events(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (path, other) = (service.endpoint().await, service.endpoint().await);
    for (number, endpoint) in [&path, &other, &path].into_iter().enumerate() {
        service.append_body(endpoint, &format!("e{number}"), &json!({"n": number}).to_string()).await;
        service.attempt(endpoint, Outcome::Delivered, AfterFailure::Drop).await;
        service.pass(Duration::from_secs(1));
    }
    let trial = json!({"event_type": "message.sent", "pattern": {"n": [{"numeric": [">", 0]}]}});
    let tried = service.post(&format!("{path}/match"), &trial.to_string()).await.body;
    assert_eq!(
        (&tried["matched"], ids(&tried)),
        (&json!(2), vec!["e2", "e1", "e0"]),
        "including events of other endpoints"
    );
    assert_eq!(tried["data"][2]["matches"], false);
    let invalid = json!({"event_type": "message.sent", "pattern": {"n": []}});
    let problem = service.post(&format!("{path}/match"), &invalid.to_string()).await.problem();
    assert!(problem.starts_with("422 invalid_body pattern: n: is empty"), "{problem}");
}

async fn a_condition_for_another_kind_of_value_is_saved_with_a_warning(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    let conditions = json!({"contact.created": {"contact": {"phone": [{"numeric": [">", 100]}]}}});
    let saved = service.patch(&path, &json!({"conditions": conditions}).to_string()).await.body;
    let warning = "conditions.contact.created: events of this type have a string at contact.phone, which this condition \
                   never matches; use values in quotes, because numeric needs a number";
    assert_eq!([&saved["conditions"], &saved["warnings"]], [&conditions, &json!([warning])]);
}

async fn a_trial_names_the_values_of_excluded_events(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    let exclude = async |event_type: &str, channel: &str| {
        let body = json!({"channel": {"source": channel}, "contact": {"firstName": "Ana"}}).to_string();
        let excluded = Category::of_event(&EventType::trusted(event_type), body.as_bytes());
        let (lane, counts) = (lane(&path, 0), ConditionCounts { matched: 0, excluded: 1 });
        let counts = EndpointCounts { workspace: lane.workspace, endpoint: lane.endpoint, counts, excluded };
        service.store.count_conditions(&[counts]).await.unwrap();
    };
    let values = async || {
        let trial = json!({"event_type": "message.sent", "pattern": {"channel": {"source": ["whatsapp"]}}});
        service.post(&format!("{path}/match"), &trial.to_string()).await.body["excluded_values"].take()
    };
    for channel in ["whatsapp_cloud", "web chat", "whatsapp_cloud", "two\nlines"] {
        exclude("message.sent", channel).await;
    }
    exclude("message.received", "of_another_type").await;
    assert_eq!(values().await, json!({"channel.source": ["whatsapp_cloud", "web chat"]}));

    service.pass(Duration::from_secs(24 * 3_600));
    assert_eq!(values().await, json!({}));
    for number in 0..=EXCLUDED_CATEGORIES_MAX {
        exclude("message.sent", &format!("channel_{number}")).await;
    }
    assert_eq!(values().await["channel.source"].as_array().unwrap().len(), EXCLUDED_CATEGORIES_MAX);
}

async fn filters_for_attempts_can_be_combined(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    let failed = |reason| (Outcome::Failed(reason), AfterFailure::Drop);
    let outcomes =
        [failed(FailureReason::Status), failed(FailureReason::Timeout), (Outcome::Delivered, AfterFailure::Drop)];
    for (number, (outcome, next)) in outcomes.into_iter().enumerate() {
        service.append(&path, &format!("e{number}")).await;
        service.attempt(&path, outcome, next).await;
        service.pass(Duration::from_secs(60));
    }
    for (filter, expected) in [
        ("status=5xx", vec!["e1", "e0"]),
        ("status=200", vec!["e2"]),
        ("reason=timeout", vec!["e1"]),
        ("reason=timeout&status=404", vec![]),
        ("since=2026-01-01T00:01:00Z", vec!["e2", "e1"]),
        ("since=2026-01-01T00:01:00Z&until=2026-01-01T00:02:00Z", vec!["e1"]),
        ("until=2026-01-01T00:01:00Z&outcome=failed", vec!["e0"]),
        ("contact_id=42", vec![]),
    ] {
        let page = service.get(&format!("{path}/attempts?{filter}")).await;
        assert_eq!(ids(&page.body), expected, "{filter}");
    }
    for (filter, field) in [("status=6xx", "status"), ("reason=bad", "reason"), ("since=yesterday", "since")] {
        let problem = service.get(&format!("{path}/attempts?{filter}")).await.problem();
        assert!(problem.starts_with(&format!("422 invalid_query {field}: ")), "{problem}");
    }
}

async fn the_sequence_lists_the_state_of_each_event(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    service.drop_event(&path, "e1").await;
    service.append(&path, "e2").await;
    service.attempt(&path, Outcome::Delivered, AfterFailure::Drop).await;
    service.append(&path, "e3").await;
    let all = service.get(&format!("{path}/sequence")).await.body;
    let at = "2026-01-01T00:00:00.000Z";
    let entry = |sequence: u64, state: &str, reason: Value| {
        json!({
            "sequence": sequence, "event_id": format!("e{sequence}"), "event_type": "message.sent",
            "state": state, "reason": reason, "at": at,
        })
    };
    let entries =
        [entry(1, "dropped", json!("retries")), entry(2, "delivered", json!(null)), entry(3, "waiting", json!(null))];
    assert_eq!(all, json!({"data": entries, "next_cursor": null}));
    let first = service.get(&format!("{path}/sequence?after=1&limit=1")).await.body;
    assert_eq!(first["data"], json!([entries[1]]));
    let cursor = first["next_cursor"].as_str().unwrap();
    assert_eq!(service.get(&format!("{path}/sequence?cursor={cursor}")).await.body["data"], json!([entries[2]]));
    let problem = service.get(&format!("{path}/sequence?after=x")).await.problem();
    assert!(problem.starts_with("422 invalid_query after: "), "{problem}");
}

async fn a_replay_can_be_counted_started_once_and_cancelled(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    for event in ["e1", "e2"] {
        service.drop_event(&path, event).await;
    }
    service.append(&path, "e3").await;
    service.attempt(&path, Outcome::Delivered, AfterFailure::Drop).await;
    assert_eq!(service.get(&format!("{path}/replay")).await.status, 404);
    let matched = async |filter: Value| {
        let body = json!({"filter": filter, "dry_run": true}).to_string();
        let counted = service.post(&format!("{path}/replay"), &body).await;
        assert_eq!((counted.status, &counted.body["id"]), (200, &Value::Null), "{counted:?}");
        counted.body["matched"].as_u64().unwrap()
    };
    assert_eq!(matched(json!({})).await, 3);
    assert_eq!(matched(json!({"state": "dropped"})).await, 2);
    assert_eq!(matched(json!({"state": "delivered", "event_types": ["message.sent"]})).await, 1);
    assert_eq!(matched(json!({"reason": "backlog_age"})).await, 0);
    assert_eq!(matched(json!({"since": "2026-01-02T00:00:00Z"})).await, 0);

    let replay = format!("{path}/replay");
    let start =
        async |key: &str| service.send_with("POST", &replay, &format!("Idempotency-Key: {key}\r\n"), "{}").await;
    let started = start("one").await;
    assert_eq!((started.status, &started.body["state"], &started.body["matched"]), (200, &json!("running"), &json!(3)));
    assert_eq!(start("one").await.body, started.body, "the same replay");
    assert!(start("two").await.problem().starts_with("409 conflict a replay of this endpoint is running"));
    let cancelled = service.post(&format!("{replay}/cancel"), "").await.body;
    assert_eq!((&cancelled["id"], &cancelled["state"]), (&started.body["id"], &json!("cancelled")));
    assert_eq!(service.get(&replay).await.body, cancelled);
    assert_eq!(start("two").await.status, 200);
    assert!(start("one").await.problem().contains("was already used for an earlier replay"));
}
