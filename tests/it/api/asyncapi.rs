//! The AsyncAPI document: it is valid, and has the names that publishers and consumers rely on.

use std::io::Write;
use std::process::{Command, Stdio};

use recadero_core::events::event_types::KNOWN_EVENT_TYPES;
use serde_json::{Value, json};

use crate::publishing::event_catalogue::EXAMPLE;
use crate::rig::node;
use crate::rig::recadero::run;

/// The parser recommends the latest version of the format, but code generators support only 3.0.
const IGNORED_RULE: &str = "asyncapi-latest-version";

async fn document() -> Value {
    document_with(&[]).await
}

async fn document_with(variables: &[(&str, &str)]) -> Value {
    let (status, printed) = run(&["asyncapi"], variables).await;
    assert_eq!(status, 0, "{printed}");
    serde_json::from_str(&printed).unwrap()
}

/// The output of the official parser: problems, and the number of messages.
async fn problems_and_counts(document: &Value) -> Vec<String> {
    let mut command = Command::new("node");
    command.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/rig/asyncapi.js"));
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::inherit());
    let text = document.to_string();
    let validate = move || {
        let mut parser = command.env("NODE_PATH", node::packages()).spawn().unwrap();
        parser.stdin.take().unwrap().write_all(text.as_bytes()).unwrap();
        String::from_utf8(parser.wait_with_output().unwrap().stdout).unwrap()
    };
    let output = tokio::task::spawn_blocking(validate).await.unwrap();
    output.lines().filter(|line| !line.starts_with(IGNORED_RULE)).map(str::to_owned).collect()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_document_is_valid_and_describes_all_events_outcomes_and_rejected_messages() {
    let document = document().await;
    let event_types = KNOWN_EVENT_TYPES.len();
    let expected = [
        &format!("channel events {event_types}"),
        "channel outcomes 5",
        "channel rejected 1",
        &format!("receive receiveEvent {event_types}"),
        "send sendOutcome 5",
        "send sendRejected 1",
    ];
    assert_eq!(problems_and_counts(&document).await, expected);

    // The validation detects an example that does not match its schema, and a broken reference.
    let mut invalid = document.clone();
    invalid["components"]["messages"]["message.sent"]["examples"][0]["payload"]["event_type"] = "message.lost".into();
    let output = problems_and_counts(&invalid).await;
    assert!(output[0].starts_with("example of message.sent: payload"), "{output:?}");
    let mut invalid = document;
    invalid["channels"]["events"]["messages"]["message.sent"]["$ref"] = "#/components/messages/none".into();
    let output = problems_and_counts(&invalid).await;
    assert!(output[0].starts_with("invalid-ref"), "{output:?}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_document_describes_the_event_types_of_a_file_with_their_schemas() {
    let document = document_with(&[("RECADERO_EVENT_TYPES_FILE", EXAMPLE)]).await;
    let event_types = KNOWN_EVENT_TYPES.len() + 1;
    assert_eq!(problems_and_counts(&document).await[0], format!("channel events {event_types}"));
    let schema = &document["components"]["schemas"]["contact.lifecycle.updated"];
    assert_eq!(schema["required"], json!(["contact", "lifecycle", "oldLifecycle"]));
    assert_eq!(schema["properties"]["event_type"]["const"], "contact.lifecycle.updated");
}

#[tokio::test]
async fn the_document_names_the_exchanges_and_the_event_types() {
    let document = document().await;
    let strings = |list: &Value| -> Vec<String> {
        list.as_array().unwrap().iter().map(|word| word.as_str().unwrap().to_owned()).collect()
    };

    // The names of the exchanges and the queue in RabbitMQ.
    let name = |channel: &str| {
        let amqp = &document["channels"][channel]["bindings"]["amqp"];
        amqp["exchange"]["name"].as_str().or(amqp["queue"]["name"].as_str()).unwrap().to_owned()
    };
    assert_eq!(
        ["events", "rejected", "outcomes"].map(name),
        ["recadero.events", "recadero.rejected", "recadero.outcomes"]
    );

    let event_types = strings(&document["channels"]["events"]["parameters"]["event_type"]["enum"]);
    assert_eq!(event_types.len(), KNOWN_EVENT_TYPES.len());
}
