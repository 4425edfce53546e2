//! A customer adds an address, and follows the link in a real e-mail. The API's process has no mail server.

use serde_json::{Value, json};

use super::{MailServer, NO_NOTIFIER, NOTIFIER, PUBLIC_URL, closed_url, outcomes, subjects, text};
use crate::command_line::missing::doctor;
use crate::rig::recadero::{ADMIN_TOKEN, run};
use crate::rig::smtp::Mail;
use crate::rig::until;
use crate::service::{Service, TIMEOUT, with_servers};

const WORKSPACE: &str = "/v1/workspaces/buy-now";
const ADDRESSES: &str = "/v1/workspaces/buy-now/notices/addresses";
const OLD_KEY: &str = "old:AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=";
const NEW_KEY: &str = "new:AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE=";

/// Starts a process without a notifier, and sets up a workspace whose id and name are a customer's text.
async fn start(more: &[(&str, &str)]) -> Service {
    let service = Service::start(&[&[NO_NOTIFIER, ("RECADERO_PUBLIC_URL", PUBLIC_URL)], more].concat()).await;
    service.call("PUT", WORKSPACE, json!({"plan": "advanced", "name": "Buy now", "locale": "es"})).await;
    service
}

async fn add(service: &Service, address: &str) {
    service.call("POST", ADDRESSES, json!({"address": address})).await;
}

async fn until_statuses(service: &Service, expected: &[&str]) {
    until(&format!("the addresses are {expected:?}"), TIMEOUT, async || {
        let listed = service.call("GET", ADDRESSES, Value::Null).await;
        listed["data"].as_array().unwrap().iter().map(|it| &it["status"]).eq(expected)
    })
    .await;
}

/// The link of an e-mail, at the address of the process instead of the public one.
fn link(service: &Service, mail: &Mail) -> String {
    let text = text(mail);
    let path = text.split_whitespace().find_map(|word| word.strip_prefix(PUBLIC_URL)).unwrap();
    service.process.http() + path
}

async fn press_button(link: &str) {
    let client = reqwest::Client::builder().redirect(reqwest::redirect::Policy::none()).build().unwrap();
    let (page, form) = link.split_once('?').unwrap();
    let response = client.post(page).body(form.to_owned()).send().await.unwrap();
    assert_eq!(response.headers()["location"], format!("/base/console/confirm-address?{form}"));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_added_address_gets_notices_once_its_owner_has_followed_the_link() {
    let (server, service) = tokio::join!(MailServer::start(), start(&[]));
    let _notifier = service.start_another(&server.variables(&[NOTIFIER])).await;
    let new_endpoint = json!({"url": closed_url(), "events": ["*"]});
    let created = service.call("POST", &format!("{WORKSPACE}/endpoints"), new_endpoint).await;
    add(&service, "ana@acme.test").await;
    let mail = server.wait_for(1).await.remove(0);
    assert_eq!(mail.to, ["ana@acme.test"]);
    assert!(mail.parsed().subject().unwrap().starts_with("Confirma tu dirección"));
    let whole = format!("{}{}{}", mail.message, text(&mail), mail.parsed().body_html(0).unwrap()).to_lowercase();
    assert!(!whole.contains("buy now") && !whole.contains("buy-now"), "{whole}");

    add(&service, "stranger@far.test").await;
    let scanned = link(&service, &server.wait_for(2).await[1]);
    assert_eq!(reqwest::Client::new().head(&scanned).send().await.unwrap().status(), 200);
    assert_eq!(reqwest::get(&scanned).await.unwrap().status(), 200);
    let api = [("RECADERO_API_URL", &*service.process.http()), ("RECADERO_API_TOKEN", ADMIN_TOKEN)];
    let servers = with_servers(&service.redis, &service.rabbit, &[]);
    let reports = async || {
        let warnings = doctor("warning", &servers).await.1.join("\n");
        run(&["workspaces", "show", "buy-now"], &api).await.1 + &warnings
    };
    let before = reports().await;
    assert!(before.contains("nobody is told") && before.contains("no address or channel"), "{before}");
    press_button(&link(&service, &mail)).await;
    until_statuses(&service, &["confirmed", "link_sent"]).await;
    let after = reports().await;
    assert!(after.contains("ana@acme.test (added by the workspace)") && !after.contains("is told"), "{after}");

    service.call("PUT", WORKSPACE, json!({"plan": "advanced", "notify": ["ops@acme.test"], "locale": "en"})).await;
    let disable = format!("{WORKSPACE}/endpoints/{}/disable", created["id"].as_str().unwrap());
    service.call("POST", &disable, Value::Null).await;
    let mails = server.wait_for(3).await;
    assert!(subjects(&mails)[2].starts_with("Webhook disabled"), "{mails:?}");
    assert_eq!(mails[2].to, ["ops@acme.test", "ana@acme.test"]);
    let code = scanned.rsplit('=').next().unwrap();
    assert!(!service.process.log().contains(code) && !service.process.log().contains("@far.test"));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_link_that_cannot_be_sent_shows_in_the_status_and_raises_no_alert() {
    let (server, service) = tokio::join!(MailServer::start(), start(&[]));
    let without_mail = service.start_another(&[NOTIFIER]).await;
    add(&service, "ana@acme.test").await;
    until_statuses(&service, &["no_mail_server"]).await;
    drop(without_mail);

    let notifier = service.start_another(&server.variables(&[NOTIFIER])).await;
    server.smtp.set_faults(&["RCPT:typo@acme.test 550 5.1.1 no such user"]);
    add(&service, "typo@acme.test").await;
    add(&service, "ana@acme.test").await;
    until_statuses(&service, &["link_sent", "link_failed"]).await;
    assert_eq!((outcomes(&notifier, "failed").await, outcomes(&notifier, "given_up").await), (0.0, 0.0));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn added_addresses_are_encrypted_follow_a_new_key_and_are_erased_with_their_workspace() {
    let mut service = start(&[("RECADERO_ENCRYPTION_KEYS", &format!("{OLD_KEY},{NEW_KEY}"))]).await;
    add(&service, "ana@acme.test").await;
    // A process that encrypts with the old key would register it again.
    assert_eq!(service.process.term(TIMEOUT).await, 0);
    let keys: Vec<String> = redis::from_redis_value(service.redis.cli(&["KEYS", "*buy-now"]).await).unwrap();
    let key = keys.iter().find(|key| key.ends_with(":workspace:buy-now")).unwrap_or_else(|| panic!("{keys:?}"));
    let stored = async || {
        let value = service.redis.cli(&["HGET", key, "notices_mail"]).await;
        redis::from_redis_value::<Option<Vec<u8>>>(value).unwrap()
    };
    assert!(!String::from_utf8_lossy(&stored().await.unwrap()).contains("acme.test"));

    let rotated = format!("{NEW_KEY},{OLD_KEY}");
    let variables = with_servers(&service.redis, &service.rabbit, &[("RECADERO_ENCRYPTION_KEYS", &rotated)]);
    let (status, output) = run(&["keys", "rotate"], &variables).await;
    assert_eq!(status, 0, "{output}");
    let process = service.start_another(&[NO_NOTIFIER, ("RECADERO_ENCRYPTION_KEYS", NEW_KEY)]).await;
    assert_eq!(process.api("GET", ADDRESSES, None).await.1["data"][0]["address"], "ana@acme.test");
    assert_eq!(process.api("DELETE", WORKSPACE, None).await.0, 200);
    assert_eq!(stored().await, None);
}
