//! Settings mean what their authors meant, or say that they do not.

use serde_json::{Value, json};

use super::{file, path};
use crate::rig::ca::Ca;
use crate::rig::recadero::{ADMIN_TOKEN, run};
use crate::rig::receiver::Receiver;
use crate::service::{Service, TIMEOUT};

const ENDPOINTS: &str = "/v1/workspaces/acme/endpoints";

/// Applies a file with one endpoint that has these lines.
async fn apply(service: &Service, lines: &[&str]) -> (i32, String) {
    let head =
        "workspaces:\n- id: acme\n  plan: advanced\n  endpoints:\n  - url: http://127.0.0.1:9/\n    events: ['*']";
    let (file, api) = (file(&format!("{head}\n    {}\n", lines.join("\n    "))), service.process.http());
    run(&["endpoints", "apply", "-f", path(&file)], &[("RECADERO_API_URL", &api), ("RECADERO_API_TOKEN", ADMIN_TOKEN)])
        .await
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_file_of_endpoints_refuses_or_warns_about_what_would_have_no_effect() {
    let service = Service::start(&[]).await;
    for (lines, status, expected) in [
        (&["disabled: true"][..], 1, "write status: disabled"),
        (&["secret: whpk_c2VjcmV0"], 1, "is an Ed25519 key, not a secret"),
        (&["secret: abc #def"], 0, "line 7: the value ends before #"),
        (&["status: disabled"], 0, "status: disabled has no effect on an endpoint that exists; it stays enabled"),
        (&["description: >", "  To the", "  CRM"], 0, "\"To the CRM\""),
        (&["description: To the CRM # of Acme", "secret: 'abc' # quoted", "status: enabled"], 0, "no changes"),
    ] {
        let (actual, output) = apply(&service, lines).await;
        assert!(actual == status && output.contains(expected), "{lines:?}: {output}");
        assert!(expected != "no changes" || !output.contains("warning"), "{output}");
    }
}

#[tokio::test]
async fn a_file_over_the_limit_is_refused_without_being_read() {
    let huge = file("");
    huge.as_file().set_len(2 << 30).unwrap();
    // Reading it would need more memory than this.
    let mut command = std::process::Command::new("prlimit");
    command.args(["--data=500000000", env!("CARGO_BIN_EXE_recadero"), "endpoints", "apply", "-f", path(&huge)]);
    let errors = String::from_utf8(command.env("RECADERO_API_TOKEN", ADMIN_TOKEN).output().unwrap().stderr).unwrap();
    assert!(errors.contains("is larger than 134217728 bytes"), "{errors}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_wildcard_gets_the_case_of_its_types_and_what_selects_nothing_a_warning() {
    let service = Service::start(&[]).await;
    service.set_advanced_plan("acme").await;
    let conditions = json!({"Message.*": {"a": [1]}, "contact.*": {"a": [1]}, "mesage.*": {"a": [1]}});
    let body =
        json!({"url": "http://127.0.0.1:9/", "events": ["MESSAGE.*", "mesage.*", "zoo.*"], "conditions": conditions});
    let created = service.call("POST", ENDPOINTS, body).await;
    assert_eq!((&created["events"][0], &created["conditions"]["message.*"]), (&json!("message.*"), &json!({"a": [1]})));
    let expected = [
        "events: no known event type matches mesage.*; did you mean message.*?",
        "events: no known event type matches zoo.*",
        "conditions: no known event type matches mesage.*; did you mean message.*?",
        "conditions.contact.*: has no effect, because events does not include it",
    ];
    assert_eq!(created["warnings"], json!(expected));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_event_must_match_every_condition_that_covers_its_type() {
    let (service, receiver) = tokio::join!(Service::start(&[]), Receiver::ok());
    let conditions = json!({"*": {"a": [1]}, "message.*": {"b": [1]}, "message.sent": {"c": [1]}});
    let endpoint =
        service.connect_with("acme", json!({"url": receiver.url(), "events": ["*"], "conditions": conditions})).await;
    for event_type in ["contact.created", "message.received", "message.sent"] {
        for fields in ["bc", "a", "ab", "ac", "abc"] {
            let body: Value = fields.chars().map(|name| (name.to_string(), json!(1))).collect();
            let id = format!("{}-{fields}", event_type.split_once('.').unwrap().1);
            service.publisher.event(event_type, "acme", &id, body.to_string().as_bytes()).await;
        }
    }
    let expected = ["created-a", "created-ab", "created-ac", "created-abc", "received-ab", "received-abc", "sent-abc"];
    let requests = receiver.wait_for(expected.len(), TIMEOUT).await;
    assert_eq!(requests.iter().map(|it| it.header("webhook-id").unwrap()).collect::<Vec<_>>(), expected);

    service.until_idle(&endpoint).await;
    for (filter, count) in [("since=2020-01-31", 7), ("until=2020-01-31", 0)] {
        let attempts = service.call_endpoint(&endpoint, "GET", &format!("/attempts?{filter}"), Value::Null).await;
        assert_eq!(attempts["data"].as_array().unwrap().len(), count);
    }
}

#[tokio::test]
async fn options_take_folded_texts_and_escaped_pem_and_name_a_missing_unit() {
    let types = file(
        "event_types:\n- event_type: a.b\n  names: {en: A}\n  sample: {}\n  uses: >\n    keep a CRM\n    up to date\n",
    );
    let ca = Ca::new();
    let pem = file(&std::fs::read_to_string(ca.file()).unwrap().replace('\n', "\\n"));
    let variables =
        [("RECADERO_EVENT_TYPES_FILE", path(&types)), ("RECADERO_CA_FILE", path(&pem)), ("RECADERO_TIMEOUT", "5")];
    let (_, output) = run(&["serve"], &variables).await;
    assert!(output.contains("RECADERO_TIMEOUT") && output.contains("add a unit, as in 5s"), "{output}");
    let (_, output) =
        run(&["serve"], &[variables[0], variables[1], ("RECADERO_RETRY_DELAYS", &"1s,".repeat(200))]).await;
    assert!(output.contains("RECADERO_RETRY_DELAYS") && !output.contains("_FILE"), "{output}");
}
