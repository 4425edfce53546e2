//! `recadero endpoints apply` reads files as people write them, and checks all of a file first.

use super::*;
use crate::command_line::input::saved_on_windows;

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn text_stays_text_in_any_encoding() {
    let service = Service::start(&[]).await;
    let receiver = Receiver::ok().await;
    let file = format!(
        "workspaces:
  - id: 007
    plan: Advanced
    endpoints:
      - url: {}
        events: [Contact.Created]
        conditions: {{contact.created: {{contact: {{countryCode: [SE, NO], phone: [+4712345678]}}}}}}
        headers: {{X-Account-Id: 012345}}
        auth: {{type: basic, username: no, password: 1.10}}
",
        receiver.url()
    );
    let (status, output) = apply(&service, &file, &[]).await;
    assert_eq!(status, 0, "{output}");
    for variant in saved_on_windows(&file) {
        assert_eq!(apply(&service, variant, &["--dry-run"]).await, (0, "no changes\n".to_owned()));
    }
    let event = br#"{"contact": {"countryCode": "NO", "phone": "+4712345678"}}"#;
    service.publisher.event("contact.created", "007", "1", event).await;
    let request = receiver.wait_for(1, crate::service::TIMEOUT).await.remove(0);
    assert_eq!(
        [request.header("x-account-id"), request.header("authorization")],
        [Some("012345"), Some("Basic bm86MS4xMA==")]
    );
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_change_that_pauses_endpoints_says_so() {
    let (service, _) = start_with_endpoints().await;
    for options in [&["--dry-run"][..], &[]] {
        let (status, output) = apply(&service, "workspaces: [{id: acme, plan: advnced}]", options).await;
        assert!(status == 0 && output.contains("warning: acme: this pauses 2 endpoints"), "{output}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn no_error_shows_a_secret() {
    let service = Service::start(&[]).await;
    for fields in [
        "auth: {type: basic, username: a, password: hunter2}, lane: 2",
        "auth: {type: basic, username: a, password:hunter2}",
        "auth: {type: basic, username: a, password: x,hunter2}",
        "auth: {type: basic, username: a, password: *hunter2}",
        "auth: {type: basic, username: a, password: &hunter2 }",
        "auth: {type: basic, username: a, password: \"hunter2}",
        "auth: hunter2",
        "headers: ['X-Key: hunter2']",
        "headers: {X-Key:hunter2}",
    ] {
        let file = format!(
            "workspaces: [{{id: a, plan: advanced, endpoints: [{{url: 'https://r.example/', events: ['*'], {fields}}}]}}]"
        );
        let (status, output) = apply(&service, &file, &[]).await;
        assert!(status == 1 && output.contains("line 1 column") && !output.contains("hunter2"), "{fields}: {output}");
    }
    let file =
        "workspaces: [{id: a, plan: advanced, endpoints: [{url: 'https://a:hunter2@r.example/', events: ['*']}]}]";
    let (status, output) = apply(&service, file, &[]).await;
    assert!(status == 1 && !output.contains("hunter2"), "{output}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_dry_run_and_a_run_refuse_the_same_and_change_nothing() {
    let service = Service::start(&[("RECADERO_MAX_ENDPOINTS", "150")]).await;
    let endpoint =
        |number: usize, more: &str| format!("\n      - {{url: 'https://r.example/{number}', events: ['*']{more}}}");
    let workspace =
        |id: &str, plan: &str, endpoints: &str| format!("\n  - id: {id}\n    plan: {plan}\n    endpoints:{endpoints}");
    let workspaces = [
        workspace("fine", "advanced", &endpoint(0, "")),
        workspace("lanes", "advanced", &endpoint(0, ", lanes: 100")),
        workspace("free", "free", &endpoint(0, "")),
        workspace("many", "advanced", &(0..151).map(|number| endpoint(number, "")).collect::<String>()),
    ];
    let file = format!("workspaces:{}", workspaces.concat());
    for options in [&["--dry-run"][..], &[]] {
        let (status, output) = apply(&service, &file, options).await;
        assert_eq!(status, 1, "{output}");
        for expected in [
            "line 9 column 60: workspaces[1].endpoints[0].lanes: must be 1 to 64",
            "workspaces[2].endpoints[0]: the workspace's plan, free, does not include webhooks",
            "workspaces[3].endpoints[150]: the workspace has reached its limit of 150 endpoints",
            "has 3 mistakes; nothing was changed",
        ] {
            assert!(output.contains(expected), "{expected} in {output}");
        }
        assert_eq!(all_workspaces(&service).await, json!({"workspaces": []}));
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_anchor_may_be_used_many_times() {
    let service = Service::start(&[]).await;
    let others = (1..150).map(|number| format!("  - {{id: w{number}, plan: advanced, notify: *ops}}\n"));
    let file = format!(
        "workspaces:\n  - {{id: w0, plan: advanced, notify: &ops [ops@acme.example]}}\n{}",
        others.collect::<String>()
    );
    let (status, output) = apply(&service, &file, &[]).await;
    assert!(status == 0 && output.ends_with("150 applied\n"), "{output}");
}

#[tokio::test]
async fn a_file_of_ten_thousand_workspaces_is_read_to_its_end() {
    let workspace = |id: usize| {
        let endpoint =
            "  - id: ep_1\n    url: https://r.example/\n    events:\n    - '*'\n    description: ''\n    lanes: 1\n";
        format!(
            "- id: w{id}\n  plan: advanced\n  name: ''\n  notify: []\n  locale: en\n  endpoints:\n{endpoint}{endpoint}"
        )
    };
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, format!("workspaces:\n{}", (0..10_000).chain([0]).map(workspace).collect::<String>())).unwrap();
    let arguments = ["endpoints", "apply", "-f", file.path().to_str().unwrap(), "--api-url", "http://127.0.0.1:1"];
    let (status, output) = run(&arguments, &[("RECADERO_API_TOKEN", ADMIN_TOKEN)]).await;
    assert!(status == 1 && output.contains("duplicate workspace w0"), "{output}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_example_of_the_guide_is_applied_and_further_fields_of_a_token_request_can_be_removed() {
    let service = Service::start(&[]).await;
    let files = crate::rig::ca::Ca::new();
    let issued = files.issue("acme.example");
    let pem = |path: &str| json!(fs::read_to_string(path).unwrap()).to_string();
    let example = include_str!("../../../../src/cli/endpoints/example.yaml");
    let example = example.replacen("PEM", &pem(issued.certificate()), 1).replacen(
        ": PEM}",
        &format!(": {}}}", pem(issued.key())),
        1,
    );
    let (status, output) = apply(&service, &example, &[]).await;
    assert!(status == 0 && output.ends_with("2 applied\n") && !output.contains("warning"), "{output}");
    assert_eq!(apply(&service, &example, &[]).await.1, "no changes\n");
    let oauth2 = "type: oauth2, token_url: 'https://t.example/', client_id: 1, client_secret: 2";
    for (more, fields) in [(", params: {audience: 3}, client_auth: post", 5), ("", 3)] {
        let file = example.replace("type: basic, username: recadero, password: secret", &format!("{oauth2}{more}"));
        assert!(
            apply(&service, &file, &[])
                .await
                .1
                .ends_with("auth: set; client_certificate: set; header x-api-key: set\n1 applied\n")
        );
        let auth = all_workspaces(&service).await["workspaces"][0]["endpoints"][0]["auth"].take();
        assert_eq!(auth.as_object().unwrap().len(), fields, "{auth}");
    }
}
