//! The console's pages for administrators.

use std::time::Duration;

use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::ids::Partition;
use recadero_core::reporting::notice::{Channel, NoticeKind};
use recadero_core::store::notice_status::{NoticeStatus, record};
use serde_json::json;

use crate::console::{Browser, link, location};
use crate::service::{PARTITIONS, Service, StoreKind, TOKEN};

promises!(
    administrators_confirm_before_revoking_the_tokens_of_a_workspace,
    webhooks_that_need_attention_are_counted_and_filtered,
    administrators_see_whether_notices_were_sent,
    administrators_can_view_a_workspace_as_its_customer,
    staff_view_a_workspace_as_its_customer_within_their_own_scopes,
    a_workspace_that_was_never_set_up_has_no_plan,
    pages_escape_bidirectional_control_characters,
);

const WORKSPACES: &str = "/console/workspaces";
const REVOKE: &str = "/console/workspaces/acme/revoke-tokens";

async fn administrators_confirm_before_revoking_the_tokens_of_a_workspace(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut customer = Browser::of(&service, "acme", false).await;
    let own = customer.get("/console/workspaces/acme").await;
    assert_eq!(customer.get(REVOKE).await.status, 403);
    assert_eq!(customer.send(&own, REVOKE, &[]).await.status, 403);

    let mut admin = Browser::new(&service);
    admin.post("/console/sign-in", &[("token", TOKEN)]).await;
    assert!(admin.get(WORKSPACES).await.text.contains(REVOKE));
    let confirmation = admin.get(REVOKE).await;
    assert!(confirmation.text.contains("Revoke all tokens of acme?"), "{}", confirmation.text);
    assert_eq!(customer.get("/console/workspaces/acme").await.status, 200, "nothing changes before the confirmation");
    assert_eq!(location(&admin.send(&confirmation, REVOKE, &[]).await), WORKSPACES);
    assert!(admin.get(WORKSPACES).await.text.contains("All tokens of acme revoked."));
    assert_eq!(customer.get("/console/workspaces/acme").await.status, 303);
}

async fn webhooks_that_need_attention_are_counted_and_filtered(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (failed, retry) = (Outcome::Failed(FailureReason::Status), AfterFailure::RetryAfter(Duration::from_secs(90)));
    let mut endpoints = Vec::new();
    for url in ["https://one.example/a", "https://one.example/b", "https://two.example/c"] {
        let endpoint = json!({"url": url, "events": ["*"]}).to_string();
        let created = service.post(crate::ENDPOINTS, &endpoint).await;
        endpoints.push(format!("{}/{}", crate::ENDPOINTS, created.body["id"].as_str().unwrap()));
    }
    service.append(&endpoints[0], "fine").await;
    service.attempt(&endpoints[0], Outcome::Delivered, AfterFailure::Drop).await;
    for (endpoint, outcome) in endpoints.iter().zip([failed, failed, Outcome::Failed(FailureReason::Timeout)]) {
        service.pass(Duration::from_secs(60));
        service.append(endpoint, endpoint.rsplit('/').next().unwrap()).await;
        service.attempt(endpoint, outcome, retry).await;
    }
    service.pass(Duration::from_secs(90));
    service.attempt(&endpoints[0], failed, retry).await;
    service.post(&format!("{}/disable", endpoints[1]), "{}").await;
    let mut admin = Browser::new(&service);
    admin.post("/console/sign-in", &[("token", TOKEN)]).await;
    let all = admin.get("/console/trouble").await.text;
    let since = "Failing since: <time datetime=\"2026-01-01T00:01:00.000Z\">";
    assert!(all.contains(since), "it is the first failure after the last delivery: {all}");
    assert!(all.contains("one.example</a>: <b>2</b>") && all.contains("HTTP 500</a>: <b>2</b>"), "{all}");
    let listed = |page: &str| -> Vec<bool> {
        endpoints.iter().map(|endpoint| page.contains(&format!("{}\"", endpoint.replace("/v1", "/console")))).collect()
    };
    assert_eq!(listed(&all), [true, true, true]);
    for (name, expected) in [
        ("Failing", [true, false, true]),
        ("Disabled", [false, true, false]),
        ("one.example", [true, true, false]),
        ("HTTP 500", [true, true, false]),
    ] {
        let selected = admin.get(&link(&all, name).unwrap_or_else(|| panic!("{name}: {all}"))).await.text;
        assert_eq!(listed(&selected), expected, "{name}: {selected}");
        assert_eq!(selected.matches("aria-current=\"true\"").count(), 1, "{selected}");
        assert_eq!(
            listed(&admin.get(&link(&selected, name).unwrap()).await.text),
            [true, true, true],
            "{name} selected again"
        );
    }
    let failing = admin.get(&link(&all, "Failing").unwrap()).await.text;
    let both = admin.get(&link(&failing, "one.example").unwrap()).await.text;
    assert_eq!(listed(&both), [true, false, false], "{both}");
}

async fn administrators_see_whether_notices_were_sent(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let slack = r#"{"url":"https://hooks.slack.example/a"}"#;
    assert_eq!(service.put("/v1/workspaces/acme/notices/slack", slack).await.status, 200);
    let mut admin = Browser::new(&service);
    admin.post("/console/sign-in", &[("token", TOKEN)]).await;
    service.post(&format!("{endpoint}/disable"), "{}").await;
    let page = admin.get("/console/trouble").await.text;
    assert!(page.contains("Alert e-mail waiting") && page.contains("Slack notice waiting"), "{page}");

    let mut leased = Vec::new();
    for partition in 0..PARTITIONS {
        leased.extend(service.store.lease_notices(Partition(partition), 16).await.unwrap());
    }
    let disabled = leased.into_iter().find(|leased| leased.notice.kind == NoticeKind::Disabled).unwrap().notice;
    for (mail, slack, expected) in [
        (NoticeStatus::Failed, NoticeStatus::Failed, ["Alert e-mail failed", "Slack notice failed"]),
        (NoticeStatus::NoRecipients, NoticeStatus::Sent, ["not sent: no recipients", "Slack notice sent"]),
        (NoticeStatus::Sent, NoticeStatus::Sent, ["Alert e-mail sent", "Slack notice sent"]),
    ] {
        for (channel, status) in [(Channel::Mail, mail), (Channel::Slack, slack)] {
            record(&*service.store, &disabled, channel, status).await.unwrap();
        }
        let page = admin.get("/console/trouble").await.text;
        assert!(expected.iter().all(|words| page.contains(words)), "{expected:?}: {page}");
    }

    // The status of a notice is unknown once it is older than a day.
    service.post(&format!("{endpoint}/enable"), "{}").await;
    service.post(&format!("{endpoint}/disable"), "{}").await;
    assert!(admin.get("/console/trouble").await.text.contains("Alert e-mail waiting"));
    service.pass(Duration::from_secs(25 * 60 * 60));
    let mut admin = Browser::new(&service);
    admin.post("/console/sign-in", &[("token", TOKEN)]).await;
    let page = admin.get("/console/trouble").await.text;
    assert!(page.contains("Disabled manually") && !page.contains("Alert e-mail waiting"), "{page}");
}

async fn administrators_can_view_a_workspace_as_its_customer(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await.replace("/v1", "/console");
    let webhooks = "/console/workspaces/acme";
    let mut admin = Browser::new(&service);
    admin.post("/console/sign-in", &[("token", TOKEN)]).await;
    assert!(admin.get(webhooks).await.text.contains("View as customer"));
    let started = admin.post("/console/view", &[("workspace", "acme"), ("as", "customer")]).await;
    assert_eq!(location(&started), webhooks);

    let page = admin.get(webhooks).await;
    assert!(page.text.contains("You see acme as the customer does"), "{page:?}");
    for hidden in ["Add webhook", "View as customer", "/console/trouble"] {
        assert!(!page.text.contains(hidden), "{hidden}: {page:?}");
    }
    assert_eq!(admin.send(&page, &format!("{endpoint}/disable"), &[]).await.status, 403, "the view is read-only");
    for path in ["/console/workspaces", "/console/trouble", "/console/workspaces/other"] {
        assert_eq!(admin.get(path).await.status, 403, "{path}");
    }
    assert_eq!(location(&admin.post("/console/view", &[("workspace", "acme")]).await), webhooks);
    assert_eq!(admin.get("/console/workspaces").await.status, 200);

    // Customers cannot use it to see other workspaces.
    let mut customer = Browser::of(&service, "acme", true).await;
    customer.post("/console/view", &[("workspace", "other"), ("as", "customer")]).await;
    assert_eq!(customer.get("/console/workspaces/other").await.status, 403);
    assert_eq!(customer.get(webhooks).await.status, 200);
}

async fn staff_view_a_workspace_as_its_customer_within_their_own_scopes(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    service.patch(&endpoint, r#"{"url": "https://r.example/key-in-path"}"#).await;
    service.append_body(&endpoint, "e1", r#"{"text": "private words"}"#).await;
    let endpoint = endpoint.replace("/v1", "/console");
    let webhooks = "/console/workspaces/acme";
    for (scopes, sees_payloads) in [
        (json!(["endpoints:read"]), false),
        (json!(["endpoints:write"]), false),
        (json!(["endpoints:read", "payloads:read"]), true),
        (json!(["endpoints:write", "payloads:read"]), true),
    ] {
        let created = service.post("/v1/staff-tokens", &json!({"name": "Ana", "scopes": scopes}).to_string()).await;
        let mut staff = Browser::new(&service);
        staff.post("/console/sign-in", &[("token", created.body["token"].as_str().unwrap())]).await;
        assert!(staff.get(webhooks).await.text.contains("View as customer"), "{scopes}");
        staff.post("/console/view", &[("workspace", "acme"), ("as", "customer")]).await;

        let page = staff.get(&format!("{endpoint}/events/e1")).await;
        assert!(page.text.contains("You see acme as the customer does"), "{scopes}: {page:?}");
        assert_eq!(page.text.contains("private words"), sees_payloads, "{scopes}");
        assert_eq!(page.text.contains("you see no bodies"), !sees_payloads, "{scopes}");
        let body = staff.get(&format!("{endpoint}/events/e1/body")).await;
        assert_eq!(body.status, if sees_payloads { 200 } else { 403 }, "{scopes}");
        assert!(!staff.get(&endpoint).await.text.contains("key-in-path"), "{scopes}");
        assert_eq!(staff.send(&page, &format!("{endpoint}/disable"), &[]).await.status, 403, "{scopes}");
        assert_eq!(staff.get(WORKSPACES).await.status, 403, "{scopes}");
        staff.post("/console/view", &[("workspace", "acme")]).await;
        assert_eq!(staff.get(WORKSPACES).await.status, 200, "{scopes}");
    }
    let entry = &service.get("/v1/audit?workspace=acme&limit=1").await.body["data"][0];
    assert_eq!((&entry["action"], &entry["actor"]["token"]), (&json!("payload_read"), &json!("Ana")));
}

async fn a_workspace_that_was_never_set_up_has_no_plan(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut admin = Browser::new(&service);
    admin.post("/console/sign-in", &[("token", TOKEN)]).await;
    let mut customer = Browser::of(&service, "typo", false).await;
    for (page, words) in [
        (admin.get("/console/workspaces/typo").await, "No workspace with this ID has settings or webhooks."),
        (customer.get("/console/workspaces/typo").await, "This workspace has no plan."),
        (customer.get("/console/workspaces/typo/endpoints/new").await, "This workspace has no plan."),
        (customer.get("/console/workspaces/typo?lang=es").await, "no tiene ningún plan."),
    ] {
        assert!(page.text.contains(words), "{words}: {page:?}");
        assert!(!page.text.contains("none plan") && !page.text.contains("plan none"), "{page:?}");
    }
}

async fn pages_escape_bidirectional_control_characters(kind: StoreKind) {
    const REVERSED: &str = "invoice\u{202e}fdp.exe";
    let service = Service::start(kind).await;
    service.put("/v1/workspaces/acme", &json!({"plan": "advanced", "name": REVERSED}).to_string()).await;
    let endpoint = json!({"url": "https://r.example/", "events": ["*"], "description": REVERSED}).to_string();
    let created = service.post(crate::ENDPOINTS, &endpoint).await;
    assert_eq!(created.status, 201, "{created:?}");
    let console_path = format!("/console/workspaces/acme/endpoints/{}", created.body["id"].as_str().unwrap());
    let mut admin = Browser::new(&service);
    admin.post("/console/sign-in", &[("token", TOKEN)]).await;
    let edit = format!("{console_path}/edit");
    for (path, shown) in [
        (WORKSPACES, "invoice\\u202efdp.exe"),
        ("/console/workspaces/acme", "invoice\\u202efdp.exe"),
        (&console_path, "invoice\\u202efdp.exe"),
        // In a form, the character is encoded, so that saving does not change the value.
        (&edit, "value=\"invoice&#8238;fdp.exe\""),
    ] {
        let page = admin.get(path).await.text;
        assert!(page.contains(shown) && !page.contains('\u{202e}'), "{path}: {page}");
    }
}
