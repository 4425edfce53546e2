//! The addresses that a workspace adds for its notices. `tests/it/failures/mail/addresses.rs` follows real e-mails.

use std::time::Duration;

use futures_util::future::join_all;
use recadero_core::ids::{Partition, WorkspaceId};
use recadero_core::reporting::notice::NoticeKind;
use recadero_core::settings::policy::{MailServer, Plans, Policy};
use serde_json::{Value, json};

use crate::console::{Browser, location};
use crate::service::{HttpResponse, PARTITIONS, Service, StoreKind, TOKEN, send_request};

promises! {
    a_customer_adds_an_address_which_only_the_button_behind_its_link_confirms,
    the_operators_changes_keep_added_addresses_and_deleting_the_workspace_erases_them,
    an_address_outlasts_the_last_webhook_of_a_workspace_without_settings,
    a_link_works_for_a_week_and_only_while_its_address_exists,
    links_are_limited_for_a_mailbox_and_for_a_workspace_in_all_processes,
    simultaneous_requests_lose_no_address_and_exceed_no_limit,
    an_installation_that_cannot_send_a_link_says_so,
    addresses_are_added_and_removed_in_the_console,
    the_page_of_a_new_webhook_asks_for_an_address_only_if_nobody_would_be_told,
    the_platforms_pages_show_and_find_confirmed_addresses,
}

const WORKSPACE: &str = "/v1/workspaces/acme";
const ADDRESSES: &str = "/v1/workspaces/acme/notices/addresses";
const NOTICES: &str = "/console/workspaces/acme/notices";
const CONFIRM: &str = "/console/confirm-address";
const NOBODY: &str = "Nobody is notified if a webhook fails.";
const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// A service with the workspace `acme`, which has no recipients.
async fn start(kind: StoreKind) -> Service {
    let service = Service::start(kind).await;
    assert_eq!(service.put(WORKSPACE, r#"{"plan":"advanced","name":"Acme <Ltd>"}"#).await.status, 200);
    service
}

async fn add(service: &Service, workspace: &str, address: &str) -> HttpResponse {
    let path = format!("/v1/workspaces/{workspace}/notices/addresses");
    service.post(&path, &json!({"address": address}).to_string()).await
}

async fn remove(service: &Service, added: &HttpResponse) {
    assert_eq!(service.delete(&format!("{ADDRESSES}/{}", added.body["id"].as_str().unwrap())).await.status, 204);
}

async fn statuses(service: &Service) -> Vec<Value> {
    service.get(ADDRESSES).await.body["data"].as_array().unwrap().iter().map(|it| it["status"].clone()).collect()
}

/// The code in the link of the newest address.
async fn code(service: &Service) -> String {
    service.store.notice_addresses(&WorkspaceId::trusted("acme")).await.unwrap().pop().unwrap().code
}

/// Presses the button behind a link, without a session, and returns the next page.
async fn confirm(service: &Service, code: &str) -> HttpResponse {
    let mut phone = Browser::new(service);
    let pressed = phone.post(CONFIRM, &[("code", code)]).await;
    phone.get(location(&pressed)).await
}

/// The number of e-mails with links that were requested since the last call, if the clock has not advanced.
async fn links_to_send(service: &Service) -> usize {
    let mut links = 0;
    for partition in (0..PARTITIONS).map(Partition) {
        let notices = service.store.lease_notices(partition, 500).await.unwrap();
        links += notices.iter().filter(|it| it.notice.kind == NoticeKind::Confirmation).count();
    }
    links
}

async fn a_customer_adds_an_address_which_only_the_button_behind_its_link_confirms(kind: StoreKind) {
    let service = start(kind).await;
    let token = service.token("acme", false).await;
    for invalid in ["", "ana", "ana@acme", "a@b.test, c@d.test", "a@b.test\r\nBcc: c@d.test"] {
        assert!(add(&service, "acme", invalid).await.problem().starts_with("422 invalid_body address"), "{invalid}");
    }
    assert!(add(&service, "without-plan", "ana@acme.test").await.problem().starts_with("403 plan_required"));
    let added = service.send_as(&token, "POST", ADDRESSES, r#"{"address":" ana@acme.test "}"#).await.body;
    let expected =
        json!({"id": added["id"], "address": "ana@acme.test", "status": "link_waiting", "confirmed_at": null});
    assert_eq!((&added, links_to_send(&service).await), (&expected, 1));

    let code = code(&service).await;
    let page = Browser::new(&service).get(&format!("{CONFIRM}?code={code}&utm_source=mail")).await;
    assert!(page.status == 200 && page.text.contains("ana@acme.test") && !page.text.contains("<Ltd>"), "{page:?}");
    let mut other_site = Browser::new(&service);
    other_site.headers = "sec-fetch-site: cross-site\r\n".to_owned();
    assert_eq!(other_site.post(CONFIRM, &[("code", &code)]).await.status, 403);
    assert_eq!(confirm(&service, &format!("{code}0")).await.status, 404);
    assert_eq!(statuses(&service).await, ["link_waiting"]);

    for _ in 0..2 {
        assert!(confirm(&service, &code).await.text.contains("Address confirmed"));
    }
    assert_eq!(add(&service, "acme", "ANA@acme.test").await.body["status"], "confirmed");
    assert_eq!((statuses(&service).await, links_to_send(&service).await), (vec![json!("confirmed")], 0));
    let log = service.get("/v1/audit?workspace=acme&limit=2").await;
    let summary = |entry: &Value| json!([entry["action"], entry["actor"]["kind"], entry["fields"]]);
    assert_eq!(summary(&log.body["data"][0]), json!(["address_confirmed", "recipient", []]));
    assert_eq!(summary(&log.body["data"][1]), json!(["workspace_changed", "workspace", ["notice_addresses"]]));
    assert!(!log.text.contains("ana@"), "{}", log.text);
}

async fn the_operators_changes_keep_added_addresses_and_deleting_the_workspace_erases_them(kind: StoreKind) {
    let service = start(kind).await;
    add(&service, "acme", "ana@acme.test").await;
    let code = code(&service).await;
    confirm(&service, &code).await;
    assert_eq!(service.put(WORKSPACE, r#"{"plan":"advanced","notify":[]}"#).await.body["notify"], json!([]));
    assert_eq!(service.patch(WORKSPACE, r#"{"notify":null}"#).await.status, 200);
    assert_eq!(statuses(&service).await, ["confirmed"]);

    assert_eq!(service.delete(WORKSPACE).await.status, 200);
    service.put(WORKSPACE, r#"{"plan":"advanced"}"#).await;
    assert_eq!((statuses(&service).await.len(), confirm(&service, &code).await.status), (0, 404));
}

async fn an_address_outlasts_the_last_webhook_of_a_workspace_without_settings(kind: StoreKind) {
    let plans = Plans { default: "advanced".to_owned(), ..Policy::default().plans };
    let service = Service::with_policy(kind, Policy { plans, ..Policy::default() }).await;
    let endpoints = format!("{WORKSPACE}/endpoints");
    let created = service.post(&endpoints, r#"{"url": "https://r.example/", "events": ["*"]}"#).await.body;
    assert_eq!(add(&service, "acme", "ana@acme.test").await.status, 200);
    assert_eq!(service.delete(&format!("{endpoints}/{}", created["id"].as_str().unwrap())).await.status, 204);
    assert_eq!(statuses(&service).await, ["link_waiting"]);
    assert_eq!(service.delete(WORKSPACE).await.status, 200);
    assert!(statuses(&service).await.is_empty());
}

async fn a_link_works_for_a_week_and_only_while_its_address_exists(kind: StoreKind) {
    let service = start(kind).await;
    let added = add(&service, "acme", "ana@acme.test").await;
    let removed = code(&service).await;
    remove(&service, &added).await;
    add(&service, "acme", "ana@acme.test").await;
    assert_eq!(confirm(&service, &removed).await.status, 404);

    let expired = code(&service).await;
    service.pass(7 * DAY);
    assert!(confirm(&service, &expired).await.text.contains("This link does not work"));
    assert_eq!(statuses(&service).await, ["link_expired"]);
    add(&service, "acme", "ana@acme.test").await;
    assert_eq!(confirm(&service, &expired).await.status, 404);

    let first = code(&service).await;
    add(&service, "acme", "ana@acme.test").await;
    service.pass(6 * DAY);
    assert_eq!(confirm(&service, &first).await.status, 200, "a second e-mail does not end the link of the first");
    service.pass(30 * DAY);
    assert_eq!(statuses(&service).await, ["confirmed"]);
}

async fn links_are_limited_for_a_mailbox_and_for_a_workspace_in_all_processes(kind: StoreKind) {
    let service = start(kind).await;
    for spelling in ["eva@far.test", "Eva+1@far.test", "e.va@FAR.test"] {
        remove(&service, &add(&service, "acme", spelling).await).await;
    }
    let (replica, headers) = (service.replica(|_| {}).await, format!("authorization: Bearer {TOKEN}\r\n"));
    let refused = send_request(replica, "POST", ADDRESSES, &headers, r#"{"address":"eva+2@far.test"}"#).await;
    assert!(refused.status == 429 && refused.head.contains("retry-after: 86400"), "{refused:?}");
    assert_eq!((statuses(&service).await.len(), links_to_send(&service).await), (0, 3));

    for number in 0..12 {
        let workspace = format!("w{number}");
        service.put(&format!("/v1/workspaces/{workspace}"), r#"{"plan":"advanced"}"#).await;
        assert_eq!(add(&service, &workspace, "eva@far.test").await.status, if number < 7 { 200 } else { 429 });
    }
    for number in 0..17 {
        remove(&service, &add(&service, "acme", &format!("{number}@far.test")).await).await;
    }
    for _ in 0..4 {
        let refused = add(&service, "acme", "next@far.test").await.problem();
        assert!(refused.contains("this workspace has requested too many links;"), "refusals do not count: {refused}");
    }
    assert_eq!(links_to_send(&service).await, 7 + 17);
    service.pass(DAY);
    assert_eq!(add(&service, "acme", "eva@far.test").await.status, 200);
}

async fn simultaneous_requests_lose_no_address_and_exceed_no_limit(kind: StoreKind) {
    let service = start(kind).await;
    let same = join_all((0..8).map(|_| add(&service, "acme", "ana@acme.test"))).await;
    assert_eq!(same.iter().filter(|response| response.status == 200).count(), 3);
    assert_eq!((statuses(&service).await.len(), links_to_send(&service).await), (1, 3));

    let addresses: Vec<_> = (0..14).map(|number| format!("{number}@acme.test")).collect();
    let responses = join_all(addresses.iter().map(|address| add(&service, "acme", address))).await;
    let refused: Vec<_> = responses.iter().filter(|response| response.status != 200).map(|it| it.problem()).collect();
    assert!(refused.len() == 5 && refused.iter().all(|it| it.starts_with("409 limit_reached")), "{refused:?}");
    assert_eq!((statuses(&service).await.len(), links_to_send(&service).await), (10, 9));
}

async fn an_installation_that_cannot_send_a_link_says_so(kind: StoreKind) {
    let service = start(kind).await;
    let without_mail = service.replica(|api| api.policy.mail_server = MailServer::Absent).await;
    let without_url = service.replica(|api| api.public_url = None).await;
    for (replica, option, note) in [
        (without_mail, "RECADERO_SMTP_URL", "has not set up a mail server"),
        (without_url, "RECADERO_PUBLIC_URL", "ask the platform"),
    ] {
        let headers = format!("authorization: Bearer {TOKEN}\r\n");
        let refused = send_request(replica, "POST", ADDRESSES, &headers, r#"{"address":"ana@acme.test"}"#).await;
        assert!(refused.status == 409 && refused.problem().contains(option), "{refused:?}");
        let mut browser = Browser::new(&service);
        browser.address = replica;
        browser.post("/console/sign-in", &[("token", TOKEN)]).await;
        let page = browser.get(NOTICES).await.text;
        assert!(page.contains(note) && !page.contains("Add address"), "{page}");
        let page = add_webhook(&mut browser).await.text;
        assert!(page.contains(NOBODY) && !page.contains("Add address"), "{page}");
    }
    assert_eq!(links_to_send(&service).await, 0);
}

async fn addresses_are_added_and_removed_in_the_console(kind: StoreKind) {
    let service = start(kind).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let (page, form) = (browser.get(NOTICES).await, format!("{NOTICES}/addresses"));
    let refused = browser.send(&page, &form, &[("address", "ana@acme,test")]).await;
    assert!(refused.status == 422 && refused.text.contains(r#"value="ana@acme,test""#), "{refused:?}");
    let waiting = browser.send_and_follow(&page, &form, &[("address", "ana@acme.test")]).await.text;
    assert!(waiting.contains("Not confirmed") && waiting.contains(NOBODY), "{waiting}");
    assert!(!waiting.contains(&code(&service).await));
    confirm(&service, &code(&service).await).await;
    let confirmed = browser.get(NOTICES).await.text;
    assert!(confirmed.contains(">Confirmed<") && !confirmed.contains(NOBODY), "{confirmed}");
    let for_reader = Browser::of(&service, "acme", true).await.get(NOTICES).await.text;
    assert!(for_reader.contains("ana@acme.test") && !for_reader.contains("/addresses"), "{for_reader}");

    let id = service.get(ADDRESSES).await.body["data"][0]["id"].as_str().unwrap().to_owned();
    let removed = browser.send_and_follow(&page, &format!("{form}/{id}/remove"), &[]).await.text;
    assert!(removed.contains(NOBODY) && !removed.contains("ana@acme.test"), "{removed}");
}

/// Adds a webhook, and returns its first page.
async fn add_webhook(browser: &mut Browser) -> HttpResponse {
    let path = "/console/workspaces/acme/endpoints/new";
    let form = browser.get(path).await;
    let page = browser.send_and_follow(&form, path, &[("url", "https://r.example/"), ("events", "*")]).await;
    assert!(page.text.contains("Webhook added"), "{page:?}");
    page
}

async fn the_page_of_a_new_webhook_asks_for_an_address_only_if_nobody_would_be_told(kind: StoreKind) {
    let service = start(kind).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let mut asks = async || add_webhook(&mut browser).await.text.contains(r#"name="address""#);
    assert!(asks().await);
    let added = add(&service, "acme", "ana@acme.test").await;
    assert!(asks().await, "it is not confirmed");
    confirm(&service, &code(&service).await).await;
    assert!(!asks().await);
    remove(&service, &added).await;
    service.patch(WORKSPACE, r#"{"notify":["ops@acme.test"]}"#).await;
    assert!(!asks().await);
}

async fn the_platforms_pages_show_and_find_confirmed_addresses(kind: StoreKind) {
    let service = start(kind).await;
    let mut admin = Browser::new(&service);
    admin.post("/console/sign-in", &[("token", TOKEN)]).await;
    add(&service, "acme", "ana.ruiz@far.test").await;
    for is_confirmed in [false, true] {
        for path in ["/console/workspaces", "/console/search?query=ana.ruiz"] {
            assert_eq!(admin.get(path).await.text.contains("ana.ruiz@far.test"), is_confirmed, "{path}");
        }
        confirm(&service, &code(&service).await).await;
    }
}
