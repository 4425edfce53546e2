//! The commands `recadero endpoints` and `recadero health`.

mod checked;
mod imports;

use std::fs;

use serde_json::{Value, json};

use crate::rig::recadero::{ADMIN_TOKEN, run};
use crate::rig::receiver::{Receiver, Response};
use crate::service::{Endpoint, Service};

/// All workspaces with their endpoints, as the API returns them.
async fn all_workspaces(service: &Service) -> Value {
    let mut workspaces = service.call("GET", "/v1/workspaces?limit=200", Value::Null).await["data"].take();
    for workspace in workspaces.as_array_mut().unwrap() {
        let path = format!("/v1/workspaces/{}/endpoints?limit=200", workspace["id"].as_str().unwrap());
        workspace["endpoints"] = service.call("GET", &path, Value::Null).await["data"].take();
    }
    json!({"workspaces": workspaces})
}

async fn apply(service: &Service, file: impl AsRef<[u8]>, options: &[&str]) -> (i32, String) {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("endpoints.yaml");
    fs::write(&path, file).unwrap();
    let url = service.process.http();
    let variables = [("RECADERO_API_URL", url.as_str()), ("RECADERO_API_TOKEN", ADMIN_TOKEN)];
    run(&[&["endpoints", "apply", "-f", path.to_str().unwrap()][..], options].concat(), &variables).await
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn applying_an_export_changes_nothing() {
    let service = Service::start(&[]).await;
    service.call("PUT", "/v1/workspaces/007", json!({"plan": "null", "name": "yes: [no] #\u{e9}\n".trim()})).await;
    let odd = json!({
        "url": "https://r.example/a?b=c&d=%7B%7D", "events": ["message.sent", "contact.created"], "lanes": 3,
        "conditions": {"message.sent": {"channel": {"source": ["yes", {"prefix": "1e3"}]}}},
        "description": "- 'quoted': \"twice\", {true} \u{1f980}", "headers": {"X-Key": "s3cret", "x-other": "1"},
    });
    service.connect_with("acme", odd).await;
    service.connect("acme", "https://r.example/a").await;
    let disabled = service.connect("1e3", "https://r.example/b").await;
    service.call_endpoint(&disabled, "POST", "/disable", Value::Null).await;

    let before = all_workspaces(&service).await;
    let url = service.process.http();
    let variables = [("RECADERO_API_URL", url.as_str()), ("RECADERO_API_TOKEN", ADMIN_TOKEN)];
    let (status, exported) = run(&["endpoints", "export"], &variables).await;
    assert!(status == 0 && !exported.contains("s3cret"), "{exported}");
    // JSON is also YAML, so responses of the API can be applied too. Their read-only fields are ignored.
    for file in [exported.as_str(), &before.to_string(), &serde_json::to_string_pretty(&before).unwrap()] {
        for options in [&["--dry-run"][..], &[]] {
            let (status, output) = apply(&service, file, options).await;
            assert_eq!((status, output.trim()), (0, "no changes"), "{file}");
        }
        assert_eq!(all_workspaces(&service).await, before, "{file}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn many_workspaces_are_exported_listed_and_checked_without_a_request_for_each() {
    const WORKSPACES: usize = 100;
    const LONG_NUMBER: &str = "123456789012345678901";
    let service = Service::start(&[]).await;
    let pattern = format!(r#"{{"id":[{LONG_NUMBER}]}}"#);
    let endpoint = json!({"url": "https://r.example/", "events": ["*"], "conditions": {"message.sent": pattern}});
    let workspace = |number| json!({"id": format!("w+{number}"), "plan": "advanced", "endpoints": [endpoint]});
    let file = json!({"workspaces": (0..WORKSPACES).map(workspace).collect::<Vec<_>>()}).to_string();
    assert_eq!(apply(&service, &file, &[]).await.0, 0);

    let url = service.process.http();
    let variables = [("RECADERO_API_URL", url.as_str()), ("RECADERO_API_TOKEN", ADMIN_TOKEN)];
    let (_, exported) = run(&["endpoints", "export"], &variables).await;
    assert_eq!(exported.matches(LONG_NUMBER).count(), WORKSPACES, "{exported}");
    assert_eq!(apply(&service, &exported, &[]).await, (0, "no changes\n".to_owned()));
    let (_, listed) = run(&["endpoints", "list", "--json"], &variables).await;
    assert_eq!(listed.matches(LONG_NUMBER).count(), WORKSPACES, "{listed}");
    let metrics = service.process.metrics().await;
    let is_read_of_one = |line: &str| line.contains(r#"method="GET",route="/v1/workspaces/{workspace}"#);
    assert!(metrics.contains(r#"method="GET",route="/v1/workspaces""#) && !metrics.lines().any(is_read_of_one));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn every_response_with_an_endpoint_can_be_applied() {
    let service = Service::start(&[]).await;
    let endpoint = service.connect("acme", "https://r.example/").await;
    let file = |workspace: &str, response: &Value| {
        json!({"workspaces": [{"id": workspace, "plan": "advanced", "endpoints": [response]}]}).to_string()
    };
    for (method, path, body, field) in [
        ("PATCH", "", json!({"events": ["mesage.*"]}), "warnings"),
        ("POST", "/disable", Value::Null, "disabled"),
        ("POST", "/enable", json!({"backlog": "all"}), "restored"),
        ("POST", "/rotate-secret", Value::Null, "secret"),
        ("POST", "/reveal-secret?export=true", Value::Null, "export"),
    ] {
        let response = service.call_endpoint(&endpoint, method, path, body).await;
        assert!(!response[field].is_null(), "{response}");
        assert_eq!(apply(&service, file("acme", &response), &[]).await, (0, "no changes\n".to_owned()), "{field}");
    }
    let revealed = service.call_endpoint(&endpoint, "POST", "/reveal-secret?export=true", Value::Null).await;
    let (status, output) = apply(&service, file("other", &revealed), &[]).await;
    assert!(status == 1 && output.contains("export: a new endpoint would not get these secrets"), "{output}");
}

/// Compared with [`start_with_endpoints`], it changes, adds and omits an endpoint, and adds a workspace.
const FILE: &str = "
workspaces:
  - id: acme
    plan: enterprise
    notify: [ops@acme.example]
    endpoints:
      - url: https://r.example/kept
        events: [message.sent]
        conditions: {message.sent: {channel: {source: [sms]}}}
        lanes: 4
        headers: {X-Key: s3cret}
      - url: https://r.example/new
        events: ['*']
  - id: fresh
    plan: advanced
";

/// Starts a service with three endpoints. Returns the one that is also in [`FILE`].
async fn start_with_endpoints() -> (Service, Endpoint) {
    let service = Service::start(&[]).await;
    let kept = service.connect("acme", "https://r.example/kept").await;
    service.connect("acme", "https://r.example/gone").await;
    service.connect("other", "https://r.example/other").await;
    (service, kept)
}

async fn start_with_file_applied() -> Service {
    let (service, _) = start_with_endpoints().await;
    let (status, output) = apply(&service, FILE, &["--prune"]).await;
    assert_eq!(status, 0, "{output}");
    service
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn apply_deletes_an_endpoint_only_with_prune_and_otherwise_lists_it() {
    let service = start_with_file_applied().await;
    let added = service
        .call("POST", "/v1/workspaces/acme/endpoints", json!({"url": "https://r.example/own", "events": ["*"]}))
        .await;
    let name = format!("acme/{} https://r.example/own", added["id"].as_str().unwrap());
    let before = all_workspaces(&service).await;
    for options in [&[][..], &["--json"], &["--prune", "--dry-run"]] {
        let (status, output) = apply(&service, FILE, options).await;
        assert!(status == 0 && output.contains(&name), "{output}");
        assert_eq!(all_workspaces(&service).await, before, "{output}");
    }
    assert_eq!(apply(&service, FILE, &["--prune"]).await, (0, format!("- {name}\n1 applied\n")));
    assert_eq!(apply(&service, FILE, &[]).await, (0, "no changes\n".to_owned()));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn apply_keeps_the_settings_of_a_workspace_that_the_file_does_not_name_and_null_resets_one() {
    let service = Service::start(&[]).await;
    let path = "/v1/workspaces/acme";
    let defaults = service.call("PUT", path, json!({"plan": "advanced"})).await;
    let settings = json!({
        "plan": "advanced", "name": "Acme", "notify": ["a@b.example"], "locale": "es", "keep_payloads": false,
        "log_days": 3, "rate": {"events": 5},
    });
    let mut expected = service.call("PUT", path, settings).await;
    assert_eq!(apply(&service, "workspaces: [{id: acme}]", &[]).await, (0, "no changes\n".to_owned()));
    assert_eq!(apply(&service, "workspaces: [{id: acme, plan: enterprise}]", &[]).await.0, 0);
    expected["plan"] = json!("enterprise");
    for field in ["name", "notify", "locale", "keep_payloads", "log_days", "rate"] {
        let file = format!("workspaces: [{{id: acme, {field}: null}}]");
        assert_eq!(apply(&service, &file, &[]).await.0, 0);
        expected[field] = defaults[field].clone();
        assert_eq!(service.call("GET", path, Value::Null).await, expected, "{field}");
        assert_eq!(apply(&service, &file, &[]).await, (0, "no changes\n".to_owned()));
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_dry_run_shows_the_changes_and_makes_none() {
    let (service, kept) = start_with_endpoints().await;
    let before = all_workspaces(&service).await;
    let (status, plan) = apply(&service, FILE, &["--dry-run", "--prune"]).await;
    let expected = [
        "~ acme: notify: [] → [\"ops@acme.example\"]; plan: \"advanced\" → \"enterprise\"".to_owned(),
        format!(
            "~ acme/{}: conditions: {{}} → {{\"message.sent\":{{\"channel\":{{\"source\":[\"sms\"]}}}}}}; events: [\"*\"] → \
             [\"message.sent\"]; lanes: 1 → 4; header x-key: set",
            kept.id
        ),
        "+ acme https://r.example/new".to_owned(),
        "- acme/ep_… https://r.example/gone".to_owned(),
        "+ fresh: plan: \"advanced\"".to_owned(),
        "5 to apply (dry run)".to_owned(),
    ];
    let gone = before["workspaces"][0]["endpoints"][1]["id"].as_str().unwrap();
    assert_eq!(
        (status, plan.replace(gone, "ep_…").lines().collect::<Vec<_>>()),
        (0, expected.iter().map(String::as_str).collect())
    );
    assert_eq!(all_workspaces(&service).await, before);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn apply_makes_the_configuration_match_the_file() {
    let (service, kept) = start_with_endpoints().await;
    let before = all_workspaces(&service).await;
    let (status, applied) = apply(&service, FILE, &["--prune"]).await;
    assert!(status == 0 && applied.ends_with("5 applied\n") && !applied.contains("s3cret"), "{applied}");
    assert!(applied.contains("+ acme https://r.example/new id ep_") && applied.contains(" secret whsec_"), "{applied}");
    let after = all_workspaces(&service).await;
    let [acme, fresh, other] = [0, 1, 2].map(|at| &after["workspaces"][at]);
    assert_eq!(
        (&acme["plan"], &acme["notify"], &fresh["plan"]),
        (&json!("enterprise"), &json!(["ops@acme.example"]), &json!("advanced"))
    );
    let urls: Vec<_> =
        acme["endpoints"].as_array().unwrap().iter().map(|endpoint| endpoint["url"].as_str().unwrap()).collect();
    assert_eq!(urls, ["https://r.example/kept", "https://r.example/new"]);
    let changed = &acme["endpoints"][0];
    assert_eq!(
        (&changed["id"], &changed["lanes"], &changed["headers"]),
        (&json!(kept.id), &json!(4), &json!(["x-key"]))
    );
    assert_eq!(other, &before["workspaces"][1], "workspaces that are not in the file do not change");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn apply_prints_a_line_of_json_for_each_change() {
    let (service, kept) = start_with_endpoints().await;
    let lines = async |options: &[&str]| -> Vec<Value> {
        let (status, output) = apply(&service, FILE, &[options, &["--prune"]].concat()).await;
        assert_eq!(status, 0, "{output}");
        output.lines().map(|line| serde_json::from_str(line).expect(line)).collect()
    };
    let (planned, applied) = (lines(&["--json", "--dry-run"]).await, lines(&["--json"]).await);
    for (lines, dry_run) in [(&planned, true), (&applied, false)] {
        let actions: Vec<_> = lines.iter().map(|line| line["action"].as_str().unwrap()).collect();
        assert_eq!(
            actions,
            ["set_workspace", "change_endpoint", "create_endpoint", "delete_endpoint", "set_workspace"]
        );
        assert_eq!((&lines[0]["created"], &lines[4]["created"]), (&json!(false), &json!(true)));
        assert!(lines.iter().all(|line| line["dry_run"] == dry_run), "{lines:?}");
        assert_eq!((&lines[1]["workspace"], &lines[1]["endpoint"]), (&json!("acme"), &json!(kept.id)));
    }
    assert_eq!((&planned[2]["url"], &planned[2]["secret"]), (&json!("https://r.example/new"), &Value::Null));
    let path = format!("/v1/workspaces/acme/endpoints/{}/reveal-secret", applied[2]["endpoint"].as_str().unwrap());
    assert_eq!(service.call("POST", &path, Value::Null).await["secret"], applied[2]["secret"]);
    assert_eq!(lines(&["--json"]).await, [] as [Value; 0]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn only_a_workspace_that_exists_can_leave_out_its_plan() {
    let service = Service::start(&[]).await;
    service.set_advanced_plan("acme").await;
    let (status, output) = apply(&service, "workspaces:\n- {id: acme}\n- {id: fresh}", &[]).await;
    assert!(status == 1 && output.contains("line 3") && output.contains("workspaces[1].plan: is missing"), "{output}");
    assert_eq!(apply(&service, "workspaces: [{id: acme, name: Acme}]", &[]).await.0, 0);
    assert_eq!(service.call("GET", "/v1/workspaces/acme", Value::Null).await["plan"], "advanced");
}

#[tokio::test]
async fn the_commands_ignore_fields_of_responses_that_they_do_not_know() {
    let later_release = Receiver::start(|request| {
        let rate = json!({"events": 5, "per_seconds": 1, "burst": 1, "later": 1});
        let workspace = json!({"id": "acme", "plan": "advanced", "rate": rate, "later": {}});
        let endpoint = json!({
            "id": "ep_1", "url": "https://r.example/", "events": ["*"], "headers": ["x-key"], "rate": rate, "later": [],
            "auth": {"type": "basic", "username": "u", "later": 1}, "client_certificate": {"subject": "CN=a", "later": 1},
        });
        let page = |item| json!({"data": [item], "next_cursor": null, "later": 1});
        let body = match request.path.split('?').next().unwrap() {
            "/v1/workspaces" => page(workspace),
            "/v1/workspaces/acme" => workspace,
            _ => page(endpoint),
        };
        Response::ok().body(body.to_string())
    })
    .await;
    let url = later_release.url();
    let variables = [("RECADERO_API_URL", url.as_str()), ("RECADERO_API_TOKEN", ADMIN_TOKEN)];
    let (status, exported) = run(&["endpoints", "export"], &variables).await;
    assert!(status == 0 && !exported.contains("later"), "{exported}");
    assert!(["ep_1", "x-key", "events: 5", "username: u", "CN=a"].iter().all(|it| exported.contains(it)), "{exported}");
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, exported).unwrap();
    let applied = run(&["endpoints", "apply", "-f", file.path().to_str().unwrap()], &variables).await;
    assert_eq!(applied, (0, "no changes\n".to_owned()));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn applying_again_changes_only_what_differs() {
    let service = start_with_file_applied().await;
    assert_eq!(apply(&service, FILE, &[]).await.1, "no changes\n", "the header already has this value");
    let blank = FILE.replace("plan: advanced", "plan: advanced\n    name:\n    notify:");
    assert_eq!(apply(&service, &blank, &[]).await.1, "no changes\n", "fields without a value are ignored");
    let unconditional = FILE.replace("        conditions: {message.sent: {channel: {source: [sms]}}}\n", "");
    assert!(apply(&service, &unconditional, &[]).await.1.contains("conditions: "));
    assert_eq!(all_workspaces(&service).await["workspaces"][0]["endpoints"][0]["conditions"], json!({}));
    assert!(apply(&service, FILE, &[]).await.1.contains("conditions: "));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_refused_or_invalid_file_changes_nothing() {
    let service = start_with_file_applied().await;
    let after = all_workspaces(&service).await;
    let invalid_url = "workspaces: [{id: acme, plan: advanced, endpoints: [{url: 'http://10.0.0.1/', events: ['*']}]}]";
    let (status, output) = apply(&service, invalid_url, &[]).await;
    assert!(status == 1 && output.contains("url: "), "{output}");
    let refused = all_workspaces(&service).await;
    assert_eq!(refused, after);
    let (status, output) = apply(&service, "workspaces: [{id: acme, plan: free, endpoint: []}]", &[]).await;
    assert!(status == 1 && output.contains("endpoint") && output.matches('\n').count() == 1, "{output}");
    assert!(output.contains("line 1 column"), "{output}");
    let duplicate_workspace =
        "workspaces: [{id: acme, plan: free}, {id: other, plan: free}, {id: acme, plan: advanced}]";
    let (status, output) = apply(&service, duplicate_workspace, &[]).await;
    assert!(status == 1 && output.contains("duplicate workspace acme"), "{output}");
    assert_eq!(all_workspaces(&service).await, refused, "invalid files change nothing");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn health_reports_whether_a_process_is_ready_and_the_cause_if_not() {
    let service = Service::start(&[]).await;
    let ops = service.process.ops().trim_start_matches("http://").to_owned();
    for arguments in
        [&["health", "--ops-addr", &ops][..], &["health", "--ops-addr", &ops.replace("127.0.0.1", "0.0.0.0")]]
    {
        let (status, output) = run(arguments, &[]).await;
        assert_eq!((status, output.trim()), (0, "ready"));
    }
    let by_variable = run(&["health"], &[("RECADERO_OPS_ADDR", ops.as_str())]).await;
    assert_eq!(by_variable.0, 0, "{by_variable:?}");
    let mut waiting =
        crate::rig::recadero::Process::start(&["serve"], &[("RECADERO_REDIS_URL", "redis://127.0.0.1:1")]);
    let ops = waiting.ops().trim_start_matches("http://").to_owned();
    crate::rig::until("the process listens", crate::service::TIMEOUT, async || {
        waiting.probe("/healthz").await.is_some()
    })
    .await;
    let (status, output) = run(&["health", "--ops-addr", &ops], &[]).await;
    assert!(status == 1 && output.starts_with("recadero: not ready; store: "), "{output}");
    waiting.kill9();
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn apply_says_which_new_urls_are_not_verified() {
    let service = Service::start(&[("RECADERO_VERIFY_URLS", "true")]).await;
    let file = "workspaces: [{id: acme, plan: advanced, endpoints: [{url: 'http://127.0.0.1:1/', events: ['*']}]}]";
    let (status, output) = apply(&service, file, &[]).await;
    let expected = "(disabled until its URL is verified: the receiver did not return the challenge: ";
    assert!(status == 0 && output.contains(expected), "{output}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_long_number_survives_export_and_apply_and_doubtful_conditions_are_warned_of() {
    let service = Service::start(&[]).await;
    let file = |pattern: &str| {
        let endpoint = format!("{{url: 'https://r.example/', events: ['*'], conditions: {{message.sent: {pattern}}}}}");
        format!("workspaces: [{{id: acme, plan: advanced, endpoints: [{endpoint}]}}]")
    };
    let (status, output) = apply(&service, &file(r#"'{"contact.ID": [123456789012345678901]}'"#), &[]).await;
    assert!(status == 0 && output.contains("at contact.ID; did you mean contact.id?"), "{output}");
    let url = service.process.http();
    let variables = [("RECADERO_API_URL", url.as_str()), ("RECADERO_API_TOKEN", ADMIN_TOKEN)];
    let (_, exported) = run(&["endpoints", "export"], &variables).await;
    assert!(exported.contains("[123456789012345678901]"), "{exported}");
    assert_eq!(apply(&service, &exported, &[]).await, (0, "no changes\n".to_owned()));
    let in_yaml = file("{contact.ID: [123456789012345678901]}");
    let (status, output) = apply(&service, &in_yaml, &[]).await;
    assert!(
        status == 1 && output.contains("line 1 column 137: the file has a number with too many digits"),
        "{output}"
    );
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_file_sets_and_removes_the_rule_for_exhausted_events() {
    let service = Service::start(&[]).await;
    let endpoint = service.connect("acme", "https://r.example/").await;
    let rule = async || {
        let shown = service.get_endpoint(&endpoint).await;
        json!([shown["on_exhausted"], shown["on_exhausted_is_default"]])
    };
    let mut edited_response = all_workspaces(&service).await;
    edited_response["workspaces"][0]["endpoints"][0]["on_exhausted"] = json!("hold");
    assert_eq!(apply(&service, edited_response.to_string(), &[]).await.0, 0);
    assert_eq!(rule().await, json!(["hold", false]));

    let without = "workspaces: [{id: acme, plan: advanced, endpoints: [{url: 'https://r.example/', events: ['*']}]}]";
    assert_eq!(apply(&service, without, &[]).await.0, 0);
    assert_eq!(rule().await, json!(["drop", true]));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_file_sets_and_removes_a_timeout_and_a_flag() {
    let service = Service::start(&[]).await;
    let endpoint = service.connect("acme", "https://r.example/").await;
    let file = |fields: &str| {
        let endpoint = format!("{{url: 'https://r.example/', events: ['*']{fields}}}");
        format!("workspaces: [{{id: acme, plan: advanced, endpoints: [{endpoint}]}}]")
    };
    for (fields, changes, timeout) in [
        (", timeout_seconds: 2, recover: true", "recover: false → true; timeout_seconds: null → 2", json!(2)),
        ("", "recover: true → false; timeout_seconds: 2 → null", Value::Null),
        (", format: slack", r#"format: "json" → "slack""#, Value::Null),
        (", format: slack, locale: es", r#"locale: "en" → "es""#, Value::Null),
        ("", r#"format: "slack" → "json""#, Value::Null),
    ] {
        let (status, output) = apply(&service, &file(fields), &[]).await;
        assert!(status == 0 && output.contains(changes), "{output}");
        assert_eq!(service.get_endpoint(&endpoint).await["timeout_seconds"], timeout);
        assert_eq!(apply(&service, &file(fields), &[]).await, (0, "no changes\n".to_owned()));
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_file_sets_and_removes_batches_and_changes_nothing_the_second_time() {
    let service = Service::start(&[]).await;
    let url = service.process.http();
    let variables = [("RECADERO_API_URL", url.as_str()), ("RECADERO_API_TOKEN", ADMIN_TOKEN)];
    let file = |batch: &str| {
        let endpoint = format!("{{url: 'https://r.example/', events: ['*']{batch}}}");
        format!("workspaces: [{{id: acme, plan: advanced, endpoints: [{endpoint}]}}]")
    };
    for (batch, expected) in [
        (", batch: {max_events: 7}", json!({"max_events": 7, "max_bytes": 98_304})),
        (", batch: {}", json!({"max_events": 100, "max_bytes": 98_304})),
        ("", Value::Null),
    ] {
        assert_eq!(apply(&service, file(batch), &[]).await.0, 0, "{batch}");
        assert_eq!(all_workspaces(&service).await["workspaces"][0]["endpoints"][0]["batch"], expected);
        for same in [file(batch), run(&["endpoints", "export"], &variables).await.1] {
            assert_eq!(apply(&service, &same, &[]).await, (0, "no changes\n".to_owned()), "{same}");
        }
    }
    for invalid in ["{max_events: 1001}", "{max_wait: 1}", "[]", "false"] {
        let (status, output) = apply(&service, file(&format!(", batch: {invalid}")), &[]).await;
        assert!(status != 0 && output.contains("endpoints[0].batch"), "{invalid}: {output}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_endpoint_has_exactly_the_metadata_of_its_file() {
    let service = Service::start(&[]).await;
    let file = |metadata: &str| {
        let endpoint = format!("{{url: 'https://r.example/', events: ['*']{metadata}}}");
        format!("workspaces: [{{id: acme, plan: advanced, endpoints: [{endpoint}]}}]")
    };
    for (metadata, expected) in [
        (", metadata: {id: 007, paid: true, 1: 1.10}", json!({"id": "007", "paid": "true", "1": "1.10"})),
        (", metadata: {id: 007, team: ''}", json!({"id": "007", "team": ""})),
        ("", json!({})),
    ] {
        assert_eq!(apply(&service, file(metadata), &[]).await.0, 0, "{metadata}");
        assert_eq!(all_workspaces(&service).await["workspaces"][0]["endpoints"][0]["metadata"], expected);
        assert_eq!(apply(&service, file(metadata), &[]).await, (0, "no changes\n".to_owned()));
    }
    for invalid in ["{a:b}", "{a: [b]}", "[a]", &format!("{{a: {}}}", "b".repeat(4096))] {
        let (status, output) = apply(&service, file(&format!(", metadata: {invalid}")), &[]).await;
        assert!(status == 1 && output.contains("line 1") && output.contains("endpoints[0].metadata"), "{output}");
    }
}
