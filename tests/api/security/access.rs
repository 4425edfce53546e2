//! Authentication of requests, and problem documents for invalid ones.

use serde_json::json;

use crate::service::{OTHER_TOKEN, Service, StoreKind, TOKEN, send_request};

promises! {
    requests_require_a_valid_bearer_token,
    unknown_resources_and_unsupported_methods_return_problem_documents,
    an_invalid_body_is_refused_with_the_name_of_the_field,
}

async fn requests_require_a_valid_bearer_token(kind: StoreKind) {
    let service = Service::start(kind).await;
    for headers in [
        String::new(),
        "Authorization: Bearer wrong\r\n".to_owned(),
        format!("Authorization: Bearer {TOKEN}x\r\n"),
        format!("Authorization: Bearer {}\r\n", &TOKEN[..32]),
        format!("Authorization: Basic {TOKEN}\r\n"),
        "Authorization: Bearer\r\n".to_owned(),
    ] {
        let response = send_request(service.address, "GET", "/v1/workspaces", &headers, "").await;
        assert!(response.problem().starts_with("401 unauthorized "), "{headers:?} {response:?}");
        assert!(response.head.contains("www-authenticate: Bearer"), "{}", response.head);
    }
    for token in [format!("Bearer {TOKEN}"), format!("bearer {TOKEN}"), format!("Bearer {OTHER_TOKEN}")] {
        let headers = format!("Authorization: {token}\r\n");
        assert_eq!(send_request(service.address, "GET", "/v1/workspaces", &headers, "").await.status, 200);
    }
}

async fn unknown_resources_and_unsupported_methods_return_problem_documents(kind: StoreKind) {
    let service = Service::start(kind).await;
    for path in ["/v2", "/v1/workspaces/acme/nothing", "/v1/workspaces/acme/endpoints/ep_1/nothing"] {
        assert!(service.get(path).await.problem().starts_with("404 not_found "), "{path}");
    }
    let response = service.delete("/v1/workspaces").await;
    assert!(response.problem().starts_with("405 method_not_allowed "), "{response:?}");
    assert!(response.head.to_lowercase().contains("allow: get"), "{}", response.head);
    for path in ["/v1/workspaces/unset", "/v1/workspaces/acme/endpoints/ep_none", "/v1/workspaces/acme/endpoints/x%2Fy"]
    {
        assert!(service.get(path).await.problem().starts_with("404 not_found "), "{path}");
    }
    // Clients and proxies remove `.` and `..` from paths, so requests for such a workspace would never arrive.
    for name in ["a%20b", ".", "..", "%2E", "%2e%2e"] {
        let invalid = service.get(&format!("/v1/workspaces/{name}/quota")).await;
        assert!(invalid.problem().starts_with("422 invalid_body workspace: "), "{invalid:?}");
    }
}

async fn an_invalid_body_is_refused_with_the_name_of_the_field(kind: StoreKind) {
    let service = Service::start(kind).await;
    for (body, expected) in [
        ("", "422 invalid_body plan: is missing"),
        ("{", "422 invalid_body the request body is not valid JSON: the text is cut off (line 1, column 2)"),
        ("[]", "422 invalid_body the request body must be a JSON object"),
        (r#"["advanced","name",[],"en"]"#, "422 invalid_body the request body must be a JSON object"),
        ("null", "422 invalid_body the request body must be a JSON object"),
        (r#"{"plan":"advanced"} x"#, "422 invalid_body the request body is not valid JSON: more data after the end"),
        (r#"{"plan":"advanced","plan":"free"}"#, "422 invalid_body plan: is set twice"),
        (r#"{"plan":"advanced","locals":"en"}"#, "422 invalid_body locals: unknown field; did you mean locale?"),
        (r#"{"plan":7}"#, "422 invalid_body plan: must be text, but is a number"),
        (r#"{"plan":""}"#, "422 invalid_body plan: "),
        (r#"{"plan":"a b"}"#, "422 invalid_body plan: "),
        (r#"{"plan":"advanced","locale":"de"}"#, "422 invalid_body locale: must be en or es"),
        (
            r#"{"plan":"advanced","notify":["a@b.example","nobody"]}"#,
            "422 invalid_body notify: \"nobody\" is not an e-mail address",
        ),
        (r#"{"plan":"advanced","notify":["a@b.example\r\nBcc: c@d.example"]}"#, "422 invalid_body notify: "),
        (r#"{"plan":"advanced","notify":"a@b.example"}"#, "422 invalid_body notify: must be a list, but is text"),
        (r#"{"plan":"advanced","name":"a\u0000b"}"#, "422 invalid_body name: has control characters"),
    ] {
        let response = service.put("/v1/workspaces/w", body).await;
        assert!(response.problem().starts_with(expected), "{body}: {response:?}");
    }
    let long = json!({"plan": "advanced", "name": "x".repeat(201)}).to_string();
    assert!(service.put("/v1/workspaces/w", &long).await.problem().contains("name: has 201 characters; the maximum"));
    let many = json!({"plan": "advanced", "notify": vec!["a@b.example"; 21]}).to_string();
    assert!(service.put("/v1/workspaces/w", &many).await.problem().contains("notify: has 21 addresses; the maximum"));
    let huge = json!({"plan": "advanced", "name": "x".repeat(513 << 10)}).to_string();
    assert!(service.put("/v1/workspaces/w", &huge).await.problem().starts_with("413 too_large "));
    assert_eq!(service.get("/v1/workspaces/w").await.status, 404, "an invalid request changes nothing");
}
