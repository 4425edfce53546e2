//! `success`: the statuses that count as delivered at an endpoint.

use recadero_core::store::short_forms::ShortForms;
use std::time::Duration;

use recadero_core::attempts::attempt::{AttemptResult, FinishedAttempt, SuccessRule};
use recadero_core::settings::policy::Policy;
use recadero_core::store::lease::{Claim, ClaimRequest, Token};
use recadero_core::webhook::attempt_row;
use serde_json::{Value, json};

use crate::console::Browser;
use crate::moving::imports::imported;
use crate::service::{Service, StoreKind, TOKEN, lane, send_request};

promises! {
    the_rule_of_an_endpoint_replaces_that_of_the_operator,
    a_failure_is_explained_by_the_rule_of_its_endpoint,
    the_headers_of_a_response_are_logged_only_if_the_attempt_has_failed,
    an_invalid_rule_is_refused,
    the_operator_can_forbid_rules_of_endpoints,
    the_console_shows_the_rule_and_keeps_it,
}

const TEST_EVENT: &str = r#"{"event_type": "message.sent"}"#;

fn answer_with(service: &Service, status: u16) {
    *service.receivers.answer.lock().unwrap() = AttemptResult::Response { status, excerpt: String::new() };
}

async fn the_rule_of_an_endpoint_replaces_that_of_the_operator(kind: StoreKind) {
    let service = Service::with_policy(kind, Policy { success: SuccessRule::Any2xx, ..Policy::default() }).await;
    service.put("/v1/workspaces/acme", r#"{"plan": "advanced"}"#).await;
    let (token, path) = (service.token("acme", false).await, service.endpoint().await);
    for (rule, expected) in [
        (json!("200"), &[200][..]),
        (json!([204, 302]), &[204, 302]),
        (json!("2xx"), &[200, 204]),
        (Value::Null, &[200, 204]),
    ] {
        let changed = service.send_as(&token, "PATCH", &path, &json!({"success": rule}).to_string()).await;
        assert_eq!((changed.status, &changed.body["success"]), (200, &rule));
        for status in [200, 204, 302, 500] {
            answer_with(&service, status);
            let attempt = service.post(&format!("{path}/test"), TEST_EVENT).await.body;
            assert_eq!(attempt["outcome"] == "delivered", expected.contains(&status), "{rule} {attempt}");
        }
    }
}

async fn a_failure_is_explained_by_the_rule_of_its_endpoint(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = imported(&service, json!({"success": [302, 204]})).await;
    let expected = "Your server answered 200, but only 204 or 302 counts as delivered.";
    let tested = service.post(&format!("{path}/test"), TEST_EVENT).await.body;
    assert_eq!(tested["explanation"]["what"], expected);
    assert_eq!(service.get(&format!("{path}/attempts")).await.body["data"][0]["explanation"]["what"], expected);
}

async fn the_headers_of_a_response_are_logged_only_if_the_attempt_has_failed(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    service.append(&path, "e1").await;
    let claimed = service.store.claim_uncached(&[ClaimRequest::new(lane(&path, 0), Token(7), None)]).await.unwrap();
    let Claim::Leased(lease) = &claimed[0] else { panic!("{claimed:?}") };
    let mut attempted =
        FinishedAttempt::new(AttemptResult::Response { status: 204, excerpt: String::new() }, Duration::ZERO);
    attempted.response_headers = "server: nginx".to_owned();
    for (rule, expected) in [(SuccessRule::Exactly200, "server: nginx"), (SuccessRule::Any2xx, "")] {
        let row = attempt_row(lease, attempted.result.outcome(rule), Some(&attempted), Duration::ZERO);
        assert_eq!(row.response_headers, expected, "{rule}");
    }
}

async fn an_invalid_rule_is_refused(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    for rule in [json!("3xx"), json!(204), json!([]), json!([199]), json!([200, 600]), json!(["200"]), json!(true)] {
        let problem = service.patch(&path, &json!({"success": rule}).to_string()).await.problem();
        assert!(problem.starts_with(r#"422 invalid_body success: must be "200", "2xx" or a list"#), "{problem}");
    }
}

async fn the_operator_can_forbid_rules_of_endpoints(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = imported(&service, json!({"success": [302]})).await;
    let strict = service.replica(|api| api.policy.endpoint_success = false).await;
    let send = async |method, path: &str, body| {
        send_request(strict, method, path, &format!("Authorization: Bearer {TOKEN}\r\n"), body).await
    };
    let body = r#"{"url": "https://r.example/", "events": ["*"], "success": "2xx"}"#;
    for refused in [send("POST", crate::ENDPOINTS, body).await, send("PATCH", &path, body).await] {
        assert!(refused.problem().starts_with("422 invalid_body success: is not allowed"), "{refused:?}");
    }
    answer_with(&service, 302);
    assert_eq!(send("POST", &format!("{path}/test"), TEST_EVENT).await.body["outcome"], "failed");
    for allowed in [r#"{"lanes": 2}"#, r#"{"success": null}"#] {
        assert_eq!(send("PATCH", &path, allowed).await.status, 200);
    }
}

async fn the_console_shows_the_rule_and_keeps_it(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = imported(&service, json!({"success": [200, 302], "external_id": "<hook>", "secret": "s"})).await;
    let (path, mut browser) = (endpoint.replace("/v1", "/console"), Browser::of(&service, "acme", false).await);
    let form = browser.get(&format!("{path}/edit")).await;
    assert!(form.text.contains("Must respond with 200 or 302 within"), "{form:?}");
    let fields = [("key", "1"), ("url", "https://moved.example/"), ("events", "*")];
    assert_eq!(browser.send(&form, &format!("{path}/edit"), &fields).await.status, 303);
    let saved = service.post(&format!("{endpoint}/reveal-secret"), "").await.body;
    let kept = json!([saved["url"], saved["success"], saved["external_id"], saved["secret"]]);
    assert_eq!(kept, json!(["https://moved.example/", [200, 302], "<hook>", "s"]));
    let settings = browser.get(&format!("{path}/settings")).await.text;
    assert!(
        settings.contains("<dd>200 or 302</dd>") && settings.contains("External ID") && !settings.contains("<hook>")
    );
}
