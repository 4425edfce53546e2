//! The OpenAPI document: it is valid, and the responses of a running service agree with it.

use std::process::{Command, Stdio};
use std::{env, fs};

use serde_json::{Value, json};

use crate::publishing::event_catalogue::EXAMPLE;
use crate::rig::nginx::Nginx;
use crate::rig::python::python;
use crate::rig::recadero::{ADMIN_TOKEN, run};
use crate::service::Service;

/// Exceptions from the fuzzer's rule that requests that match the document must be accepted.
const FUZZER_EXCEPTIONS: &str = r#"
# A cursor must come from an earlier response, which a schema cannot express.
[[operations]]
include-method = "GET"
checks.positive_data_acceptance.expected-statuses = ["2xx", "401", "403", "404", "409", "422", "429", "5xx"]

[[operations]]
include-operation-id = ["erase_contact", "recover_host"]
checks.positive_data_acceptance.expected-statuses = ["2xx", "401", "403", "404", "409", "422", "429", "5xx"]

# The workspace of a recall must exist, and its period must end within a day.
[[operations]]
include-operation-id = ["recall_events"]
checks.positive_data_acceptance.expected-statuses = ["2xx", "401", "403", "409", "422", "429", "5xx"]

# Only a new workspace needs a plan.
[[operations]]
include-operation-id = ["set_workspace"]
checks.positive_data_acceptance.expected-statuses = ["2xx", "401", "403", "404", "409", "412", "422", "429", "5xx"]

# 412: whether `If-Match` matches depends on the stored version. Other checks of these operations still apply.
[[operations]]
include-operation-id = ["change_endpoint", "delete_endpoint", "rotate_secret", "finish_secret_rotation"]
checks.positive_data_acceptance.expected-statuses = ["2xx", "401", "403", "404", "409", "412", "429", "5xx"]

# A new endpoint has no replay.
[[operations]]
include-operation-id = ["get_replay", "cancel_replay"]
checks.ensure_resource_availability.enabled = false
"#;

/// Runs a program of the Python environment and returns its output. Panics if it fails.
async fn run_python_program(program: &str, arguments: &[&str], directory: &std::path::Path) -> String {
    let path = python().await.with_file_name(program);
    let mut command = Command::new(path);
    command.args(arguments).current_dir(directory).stdin(Stdio::null());
    let result = tokio::task::spawn_blocking(move || command.output().unwrap()).await.unwrap();
    let text = format!("{}{}", String::from_utf8_lossy(&result.stdout), String::from_utf8_lossy(&result.stderr));
    assert!(result.status.success(), "{program} {arguments:?}:\n{text}");
    text
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_document_is_valid_and_its_operations_have_unique_ids() {
    let directory = tempfile::tempdir().unwrap();
    let mut document = String::new();
    for variables in [&[("RECADERO_EVENT_TYPES_FILE", EXAMPLE)][..], &[]] {
        let (status, printed) = run(&["openapi"], variables).await;
        assert_eq!(status, 0, "{printed}");
        fs::write(directory.path().join("openapi.json"), &printed).unwrap();
        run_python_program("python", &["-m", "openapi_spec_validator", "openapi.json"], directory.path()).await;
        document = printed;
    }

    let document: Value = serde_json::from_str(&document).unwrap();
    let paths = document["paths"].as_object().unwrap();
    let operations = paths.values().flat_map(|item| item.as_object().unwrap().values());
    let mut ids: Vec<_> = operations.map(|operation| operation["operationId"].as_str().unwrap()).collect();
    let count = ids.len();
    ids.sort();
    ids.dedup();
    assert_eq!(ids.len(), count, "operation ids are unique");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_fuzzer_finds_no_response_that_contradicts_the_document() {
    let variables = [
        ("RECADERO_TIMEOUT", "250ms"),
        ("RECADERO_TOKEN_KEYS", "a-key-for-workspace-tokens-0123456789"),
        ("RECADERO_QUOTA_LIMIT", "100000"),
        ("RECADERO_RETRY_DELAYS", "1s"),
    ];
    let service = Service::start(&variables).await;
    let dead = json!({"url": "http://127.0.0.1:1/", "events": ["*"]});
    let endpoint = service.connect_with("fuzz", dead).await;
    service.publisher.event("message.sent", "fuzz", "fuzzed", b"{}").await;
    service.until_idle(&endpoint).await;
    let directory = tempfile::tempdir().unwrap();
    let header = format!("Authorization: Bearer {ADMIN_TOKEN}");
    let api = service.process.http();
    let document = reqwest::get(format!("{api}/openapi.json")).await.unwrap().text().await.unwrap();
    let mut document: Value = serde_json::from_str(&document).unwrap();
    // No schema can describe a certificate, so the fuzzer sends none.
    for request in ["NewEndpoint", "EndpointChange"] {
        let certificate = &mut document["components"]["schemas"][request]["properties"]["client_certificate"];
        assert!(certificate["anyOf"].is_array(), "{certificate}");
        *certificate = json!({"type": "null"});
    }
    // Nor the pages of the workspace in a request's path.
    let schemas = &mut document["components"]["schemas"];
    assert!(schemas["NewToken"]["properties"]["page"].is_object());
    schemas["NewToken"]["properties"]["page"] = json!({"type": "null"});
    // The document has the rules for these texts in words. The fuzzer sends some that are surely valid.
    schemas["EndpointUrl"]["pattern"] = json!("^https://[a-z]{1,20}\\.example/[A-Za-z0-9._~!$&'()*+,;=:@/?-]{0,20}$");
    for request in ["NewWorkspace", "WorkspaceChange"] {
        schemas[request]["properties"]["notify"]["items"]["pattern"] = json!("^[a-z]{1,20}@[a-z]{1,20}\\.example$");
    }
    schemas["NewNoticeAddress"]["properties"]["address"]["pattern"] = json!("^[a-z]{1,20}@[a-z]{1,20}\\.example$");
    for request in ["NewEndpoint", "EndpointChange"] {
        schemas[request]["properties"]["external_id"]["pattern"] = json!("^[!-~]([ -~]*[!-~])?$");
    }
    // The document says this in words, so that generated clients keep one type for the request.
    document["components"]["schemas"]["Enable"]["anyOf"] =
        json!([{"not": {"required": ["after"]}}, {"properties": {"backlog": {"enum": ["deliver", null]}}}]);
    // No schema can describe a network, a range that is not empty, or the escapes of a wildcard.
    let tests = document["components"]["schemas"]["PatternTest"]["anyOf"].as_array_mut().unwrap();
    tests.retain(|test| {
        !["cidr", "numeric", "wildcard", "anything-but"].iter().any(|name| test["required"][0] == *name)
    });
    // Batches and chat formats exclude each other, also across requests. So each run leaves one of the two out.
    let fuzz = async |api: &str, config: &str, without: &str, more: &[&str]| {
        let mut document = document.clone();
        for request in ["NewEndpoint", "EndpointChange"] {
            document["components"]["schemas"][request]["properties"].as_object_mut().unwrap().remove(without).unwrap();
        }
        fs::write(directory.path().join("openapi.json"), document.to_string()).unwrap();
        fs::write(directory.path().join("schemathesis.toml"), format!("{config}{FUZZER_EXCEPTIONS}")).unwrap();
        let common = ["run", "openapi.json", "--url", api, "-H", &header, "--checks", "all"];
        let examples = env::var("RECADERO_FUZZ_EXAMPLES").unwrap_or_else(|_| "20".to_owned());
        let bounds = ["--max-examples", &examples, "--seed", "7", "--no-color", "--warnings", "off"];
        // Random patterns for conditions rarely fit their schema.
        let bounds = [&bounds[..], &["--suppress-health-check", "filter_too_much"]].concat();
        run_python_program("schemathesis", &[&common[..], &bounds[..], more].concat(), directory.path()).await
    };
    // First all operations with random ids. Then those of an existing endpoint, except operations that delete it or
    // change its plan.
    fuzz(&api, "", "batch", &[]).await;
    let known = format!(
        "[parameters]\n\"path.workspace\" = \"fuzz\"\n\"path.endpoint\" = \"{}\"\n\"path.event\" = \"fuzzed\"\n",
        endpoint.id
    );
    let more = ["--exclude-operation-id-regex", "^(set|delete)_", "--phases", "coverage,fuzzing"];
    // Together, the two runs send more invalid tokens than one process takes from an address in a minute.
    let second = service.start_another(&variables).await;
    fuzz(&second.http(), &known, "format", &more).await;
    let log = service.process.log() + &second.log();
    assert!(!log.contains("panicked"), "{log}");
    for secret in [ADMIN_TOKEN, "rwt_", "whsec_"] {
        assert!(!log.contains(secret), "the log contains {secret}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_page_docs_loads_no_external_resources() {
    let service = Service::start(&[]).await;
    let get = async |path: &str| {
        let response = reqwest::get(format!("{}{path}", service.process.http())).await.unwrap();
        let policy = response.headers().get("content-security-policy").map(|value| value.to_str().unwrap().to_owned());
        (response.status().as_u16(), policy, response.text().await.unwrap())
    };
    let (status, policy, page) = get("/docs").await;
    assert!(status == 200 && policy.unwrap().starts_with("default-src 'self'"), "{page}");
    assert!(!page.contains("http://") && !page.contains("https://"), "{page}");
    let sources = page.split(['"']).filter(|text| text.ends_with(".js") || text.ends_with(".css"));
    let sources: Vec<_> = sources.map(|source| source.trim_start_matches("./").to_owned()).collect();
    assert!(sources.len() >= 4, "{page}");
    for source in sources {
        let (status, _, text) = get(&format!("/docs/{source}")).await;
        assert!(status == 200 && !text.is_empty(), "{source}");
    }
    assert!(get("/docs/swagger-initializer.js").await.2.contains("\"/openapi.json\""));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_page_docs_the_document_and_locations_keep_the_path_of_the_public_url() {
    let public_url = [("RECADERO_PUBLIC_URL", "https://example.com/hooks/")];
    let service = Service::start(&public_url).await;
    let nginx = Nginx::start(&format!("location /hooks/ {{ proxy_pass {}/; }}", service.process.http())).await;
    let client = reqwest::Client::new();
    let url = |path: &str| format!("{}{path}", nginx.url().trim_end_matches('/'));
    let get = async |path: &str| {
        let response = client.get(url(path)).bearer_auth(ADMIN_TOKEN).send().await.unwrap();
        response.error_for_status().unwrap().text().await.unwrap()
    };
    assert!(get("/hooks/docs").await.contains("swagger-initializer.js"));
    let script = get("/hooks/docs/swagger-initializer.js").await;
    let served = get(script.split('"').nth(1).unwrap()).await;
    for document in [served, run(&["openapi"], &public_url).await.1] {
        let document: Value = serde_json::from_str(&document).unwrap();
        assert_eq!(document["servers"], json!([{"url": "https://example.com/hooks"}]));
    }
    service.set_advanced_plan("acme").await;
    let create = client.post(url("/hooks/v1/workspaces/acme/endpoints")).bearer_auth(ADMIN_TOKEN);
    let created = create.body(r#"{"url": "https://r.example/", "events": ["*"]}"#).send().await.unwrap();
    assert!(get(created.headers()["location"].to_str().unwrap()).await.contains("https://r.example/"));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_document_allows_the_unusual_values_that_the_api_accepts() {
    let service = Service::start(&[]).await;
    let mut requests = vec![("NewWorkspace", json!({"plan": "advanced", "notify": ["josé@correo.example"]}))];
    for url in [
        "https://a1b2c3.execute-api.eu-west-1.amazonaws.com/prod/hook",
        "https://[2606:4700::1]/",
        "https://192.1.2.3/",
        "https://bücher.example/ñ?ids[]=1|2",
        "https://r.example?a=1",
        "http://127.0.0.1:3000",
    ] {
        requests.push(("NewEndpoint", json!({"url": url, "events": ["*"], "external_id": format!("é{url}é")})));
    }
    for (schema, body) in &requests {
        let (method, path) = if *schema == "NewEndpoint" { ("POST", "/endpoints") } else { ("PUT", "") };
        service.call(method, &format!("/v1/workspaces/acme{path}"), body.clone()).await;
    }
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("openapi.json"), run(&["openapi"], &[]).await.1).unwrap();
    let validate = "import json, jsonschema, sys
document = json.load(open('openapi.json'))
for name, body in json.loads(sys.argv[1]):
    jsonschema.validate(body, document | {'$ref': '#/components/schemas/' + name})";
    run_python_program("python", &["-c", validate, &json!(requests).to_string()], directory.path()).await;
}
