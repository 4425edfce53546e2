//! The short examples in the guides, in the OpenAPI document and in errors do what they say.

use std::process::Command;

use serde_json::{Map, Value, json};

use crate::rig::node;
use crate::rig::python::python;
use crate::rig::receiver::Receiver;
use crate::service::{Service, TIMEOUT};

const PUBLISHING: &str = include_str!("../../../../docs/guides/publishing.md");
const RECEIVING: &str = include_str!("../../../../docs/guides/receiving.md");

/// The blocks of code in a language, which can be empty.
fn blocks<'a>(guide: &'a str, language: &str) -> Vec<&'a str> {
    let blocks = guide.split("```").skip(1).step_by(2).map(|block| block.split_once('\n').unwrap());
    blocks.filter(|(name, _)| *name == language).map(|(_, code)| code).collect()
}

async fn output(mut command: Command) -> String {
    let result = tokio::task::spawn_blocking(move || command.output().unwrap()).await.unwrap();
    let [output, errors] = [result.stdout, result.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    assert!(result.status.success(), "{output}{errors}");
    output.trim().to_owned()
}

async fn run_python(code: &str) -> String {
    let mut command = Command::new(python().await);
    command.args(["-c", code]);
    output(command).await
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_snippets_of_the_guides_publish_an_event_and_verify_it() {
    let service = Service::start(&[("RECADERO_TOKEN_KEYS", "a-key-for-tokens-of-tests-0123456789")]).await;
    let receiver = Receiver::ok().await;
    let endpoint = service.connect_with("acme", json!({"url": receiver.url(), "events": ["*"], "ed25519": true})).await;
    let connect = format!(
        "import json, pika\nchannel = pika.BlockingConnection(pika.URLParameters({:?})).channel()",
        service.rabbit.url()
    );
    run_python(&format!("{connect}\n{}", blocks(PUBLISHING, "python")[0])).await;
    let request = receiver.wait_for(1, TIMEOUT).await.remove(0);
    let headers: Map<_, _> = request.headers.iter().map(|(name, value)| (name.to_lowercase(), json!(value))).collect();
    let given = json!([endpoint.secret, request.text(), headers]);

    let public_key = service.call_endpoint(&endpoint, "GET", "/public-key", Value::Null).await["public_key"].take();
    let snippets = blocks(RECEIVING, "python");
    let [symmetric, asymmetric, test_events, challenge] = snippets[..] else { panic!("a snippet is not tested") };
    let asymmetric = asymmetric.replace("ep_…", &endpoint.id).replace("whpk_…", public_key.as_str().unwrap());
    for code in [symmetric, &asymmetric] {
        assert_eq!(
            run_python(&format!("secret, body, headers = {given}\n{code}print(event['event_id'])")).await,
            "evt-1"
        );
    }
    let challenged = "headers, response_headers = {'webhook-challenge': 'a'}, {}";
    let answer = run_python(&format!(
        "secret, body, headers = {given}\n{symmetric}{challenged}\n{challenge}print(*response_headers.values())"
    ))
    .await;
    assert_eq!(
        Some(answer),
        recadero_core::webhook::sign::Secret::parse(&endpoint.secret).unwrap().challenge_response("a")
    );
    let mut in_node = Command::new("node");
    let code =
        format!("const [secret, body, headers] = {given};\n{}console.log(event.event_id)", blocks(RECEIVING, "js")[0]);
    in_node.args(["-e", &code]).env("NODE_PATH", node::packages());
    assert_eq!(output(in_node).await, "evt-1");

    service.call_endpoint(&endpoint, "POST", "/test", json!({"event_type": "message.sent"})).await;
    let test = receiver.wait_for(2, TIMEOUT).await.remove(1);
    let handler = format!("def handle():\n    {}return 'stored'\n", test_events.replace('\n', "\n    "));
    for (request, expected) in [(&request, "stored"), (&test, "200")] {
        let headers: Map<_, _> = request.headers.iter().map(|(name, value)| (name.to_string(), json!(value))).collect();
        let given = json!([endpoint.secret, request.text(), headers]);
        let code = format!("secret, body, headers = {given}\n{symmetric}{handler}print(handle())");
        assert_eq!(run_python(&code).await, expected);
    }
}

#[test]
fn the_request_in_the_guide_has_the_signatures_of_its_secret() {
    let (head, body) = blocks(RECEIVING, "http")[0].trim_end().split_once("\n\n").unwrap();
    let header = |name: &str| head.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": ")).unwrap();
    let secret = RECEIVING.split_once("the request above with the secret `").unwrap().1.split('`').next().unwrap();
    let secret = recadero_core::webhook::sign::Secret::parse(secret).unwrap();
    let standard = secret.sign_standard(header("webhook-id"), header("webhook-timestamp"), body.as_bytes()).unwrap();
    assert_eq!(format!("v1,{}", standard.as_str()), header("webhook-signature"));
    assert_eq!(secret.sign_body(body.as_bytes()).as_str(), header("X-Webhook-Signature"));
}

/// An object with the example of each field that has one, also inside of alternatives and references.
fn example_of(schema: &Value, document: &Value) -> Option<Value> {
    if let Some(reference) = schema["$ref"].as_str() {
        return example_of(document.pointer(&reference[1..])?, document);
    }
    let of_fields = || {
        let fields = schema["properties"].as_object()?.iter();
        let examples: Map<_, _> =
            fields.filter_map(|(name, it)| Some((name.clone(), example_of(it, document)?))).collect();
        (!examples.is_empty()).then_some(examples.into())
    };
    let of_alternatives = || schema["anyOf"].as_array()?.iter().find_map(|it| example_of(it, document));
    schema["examples"].get(0).or(schema.get("example")).cloned().or_else(of_fields).or_else(of_alternatives)
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_examples_of_the_openapi_document_and_of_errors_are_accepted() {
    let service = Service::start(&[("RECADERO_PUBLIC_URL", "https://hooks.example"), ("RECADERO_ROLES", "api")]).await;
    let endpoint = service.connect("acme", "https://r.example/").await;
    let document = service.call("GET", "/openapi.json", Value::Null).await;
    let mut tried = Vec::new();
    for (path, item) in document["paths"].as_object().unwrap() {
        for (method, operation) in item.as_object().unwrap() {
            let schema = &operation["requestBody"]["content"]["application/json"]["schema"];
            let Some(mut body) = example_of(schema, &document) else { continue };
            if path.ends_with("/match") {
                body["event_type"] = json!("message.received");
            }
            let path =
                path.replace("{workspace}", "acme").replace("{endpoint}", &endpoint.id).replace("{channel}", "slack");
            let response = service.call(&method.to_uppercase(), &path, body).await;
            assert_eq!(response["warnings"], Value::Null, "{path}");
            tried.push(operation["operationId"].as_str().unwrap());
        }
    }
    assert!(
        ["set_workspace", "create_endpoint", "change_endpoint", "try_condition"].iter().all(|it| tried.contains(it)),
        "{tried:?}"
    );

    // Each request has `?` in the place of the value, which is then replaced with what its error suggests.
    let pattern = |pattern: &str| format!(r#"{{"conditions": {{"message.sent": {pattern}}}}}"#);
    for (method, path, body, invalid) in [
        ("GET", "/attempts?since=?", String::new(), "x"),
        ("GET", "/attempts?status=?", String::new(), "x"),
        ("PATCH", "", r#"{"url": "?"}"#.to_owned(), ""),
        ("PATCH", "", r#"{"rate": ?}"#.to_owned(), "5"),
        ("PATCH", "", pattern("?"), "5"),
        ("PATCH", "", pattern(r#"{"a": ?}"#), "5"),
        ("PATCH", "", pattern(r#"{"a": [{"cidr": ?}]}"#), "\"x\""),
        ("PATCH", "", pattern(r#"{"a": [{"numeric": ?}]}"#), "5"),
    ] {
        let send = async |value: &str| {
            let body = serde_json::from_str(&body.replace('?', value)).ok();
            let path = format!("{}{}", endpoint.path(), path.replace("=?", &format!("={value}")));
            service.process.api(method, &path, body.as_ref()).await
        };
        let detail = send(invalid).await.1["detail"].as_str().unwrap().to_owned();
        let hint =
            detail.split_once(" such as ").or(detail.split_once(" like ")).unwrap_or_else(|| panic!("{detail}")).1;
        let mut json = serde_json::Deserializer::from_str(hint).into_iter::<Value>();
        let is_json = hint.starts_with(['{', '[', '"']) && json.next().is_some();
        let hint = if is_json { &hint[..json.byte_offset()] } else { hint.split([' ', ',']).next().unwrap() };
        assert_eq!(send(hint).await.0, 200, "{detail}");
    }
}
