//! The commands for the daily work on endpoints and events.

use serde_json::{Value, json};

use crate::command_line::dev::{call, connect, post_event, publish, start_empty};
use crate::rig::recadero::{ADMIN_TOKEN, Process, run};
use crate::rig::receiver::{Receiver, Response};
use crate::rig::until;
use crate::service::TIMEOUT;

const PRESET: [&str; 2] = ["--preset", "general"];

/// Runs a command line without quotes. Returns its exit status and its output.
async fn run_as(dev: &Process, token: &str, line: &str) -> (i32, String) {
    let arguments: Vec<_> = line.split(' ').collect();
    run(&arguments, &[("RECADERO_API_URL", &dev.http()), ("RECADERO_API_TOKEN", token)]).await
}

/// Runs a command line that must succeed, as an administrator.
async fn printed(dev: &Process, line: &str) -> String {
    let (status, printed) = run_as(dev, ADMIN_TOKEN, line).await;
    assert_eq!(status, 0, "{line}: {printed}");
    printed
}

/// The same with `--json`.
async fn objects(dev: &Process, line: &str) -> Vec<Value> {
    let printed = printed(dev, &format!("{line} --json")).await;
    printed.lines().filter(|line| line.starts_with('{')).map(|line| serde_json::from_str(line).unwrap()).collect()
}

pub async fn token(dev: &Process, path: &str, scopes: &[&str]) -> String {
    call(dev, "POST", path, json!({"name": "Support", "scopes": scopes})).await["token"].as_str().unwrap().to_owned()
}

async fn until_endpoints(dev: &Process, workspace: &str, condition: impl Fn(&Value) -> bool) {
    let path = format!("/v1/workspaces/{workspace}/endpoints?limit=500");
    let is_reached =
        async || call(dev, "GET", &path, Value::Null).await["data"].as_array().unwrap().iter().all(&condition);
    until("the endpoints are in their state", TIMEOUT, is_reached).await;
}

#[tokio::test]
async fn endpoints_are_listed_shown_disabled_enabled_and_replayed() {
    let dev = start_empty(&PRESET, &[("RECADERO_ON_EXHAUSTED", "drop"), ("RECADERO_RETRY_DELAYS", "1ms")]).await;
    let receiver = Receiver::start(|_| Response::status(500).body("out of \x1b[31mdisk space")).await;
    let id = connect(&dev, "a|b+c", &format!("{}/hooks", receiver.url())).await;
    connect(&dev, "other", &format!("{}/elsewhere", receiver.url())).await;
    publish(&dev, "a%7Cb%2Bc", "order-1").await;
    until_endpoints(&dev, "a%7Cb%2Bc", |endpoint| endpoint["dropped"]["events"] == 1).await;

    let table = printed(&dev, "endpoints list --workspace a|b+c").await;
    let [headings, row] = table.lines().collect::<Vec<_>>()[..] else { panic!("{table}") };
    assert_eq!((headings.find("ID"), headings.find("URL")), (row.find(&id), row.find("http://")), "{table}");
    assert!(row.contains(" failed 500 in "), "{table}");
    assert_eq!(objects(&dev, "endpoints list").await.len(), 2);
    let [found] = &objects(&dev, "endpoints list --query /hooks").await[..] else { panic!("not one endpoint") };
    assert_eq!((&found["workspace"], &found["id"]), (&json!("a|b+c"), &json!(id)));

    let at = format!("--workspace a|b+c {id}");
    let shown = printed(&dev, &format!("endpoints show {at}")).await;
    assert!(
        shown.matches("order-1").count() == 2 && shown.contains("disk space") && !shown.contains('\x1b'),
        "{shown}"
    );
    assert_eq!(objects(&dev, &format!("endpoints show {at}")).await[0]["dropped"]["events"], 1);

    let disabled = printed(&dev, &format!("endpoints disable {at}")).await;
    assert_eq!(disabled, format!("a|b+c/{id}: disabled (manual), 0 waiting\n"));
    assert_eq!(objects(&dev, "endpoints list --status disabled").await.len(), 1);
    receiver.respond_with(|_| Response::ok());
    let enabled = printed(&dev, &format!("endpoints enable {at} --backlog all")).await;
    assert!(enabled.contains(": enabled, ") && enabled.ends_with(", 1 restored\n"), "{enabled}");
    until_endpoints(&dev, "a%7Cb%2Bc", |endpoint| endpoint["last_attempt"]["outcome"] == "delivered").await;

    let replay = async |options: &str| printed(&dev, &format!("endpoints replay {at} {options}")).await;
    let of_period = replay("--since 1h --type order.paid --dry-run").await;
    assert_eq!(of_period, "1 to resend (dry run)\n");
    assert_eq!(replay("--until 1h --dry-run").await, "0 to resend (dry run)\n");
    assert!(replay("--wait").await.ends_with("done, 1 of 1 delivered\n"));
    assert_eq!(receiver.wait_for(4, TIMEOUT).await[3].header("x-webhook-resend"), Some("true"));
    assert_eq!(replay("--cancel").await, "done, 1 of 1 delivered\n");
    until_endpoints(&dev, "a%7Cb%2Bc", |endpoint| endpoint["backlog"]["events"] == 0).await;
    assert!(replay("--wait").await.ends_with("done, 1 of 1 delivered\n"), "a copy does not count as another event");
    printed(&dev, &format!("endpoints disable {at}")).await;
    assert!(replay("--since 1h").await.contains("waits until it is enabled"));
    assert!(printed(&dev, "endpoints list --workspace mistyped").await.contains("never set up"));

    let (status, printed) = run_as(&dev, ADMIN_TOKEN, &format!("endpoints show --workspace other {id}")).await;
    assert!(status == 1 && printed.contains("404"), "{printed}");
}

#[tokio::test]
async fn the_commands_for_endpoints_work_within_the_scopes_of_any_token() {
    let (dev, receiver) = (start_empty(&PRESET, &[]).await, Receiver::ok().await);
    let id = connect(&dev, "acme", &receiver.url()).await;
    let staff = token(&dev, "/v1/staff-tokens", &["endpoints:read"]).await;
    let owner = token(&dev, "/v1/workspaces/acme/tokens", &["endpoints:write"]).await;
    for (token, line, expected, text) in [
        (&staff, "endpoints list".to_owned(), 0, id.as_str()),
        (&staff, format!("endpoints show --workspace acme {id}"), 0, "no attempts"),
        (&staff, format!("endpoints disable --workspace acme {id}"), 1, "403"),
        (&owner, "endpoints list".to_owned(), 1, "--workspace"),
        (&owner, "endpoints list --workspace acme".to_owned(), 0, "enabled"),
        (&owner, format!("endpoints disable --workspace acme {id}"), 0, "disabled"),
        (&owner, "endpoints enable --workspace acme --disabled-since 1h".to_owned(), 0, "no endpoint was disabled"),
        (&owner, format!("endpoints enable --workspace acme {id}"), 0, "enabled"),
    ] {
        let (status, printed) = run_as(&dev, token, &line).await;
        assert!(status == expected && printed.contains(text), "{line}: {status}: {printed}");
    }
}

#[tokio::test]
async fn enable_takes_more_than_500_endpoints_that_were_disabled_automatically_since_a_time() {
    let (dev, receiver) = (start_empty(&PRESET, &[]).await, Receiver::start(|_| Response::status(410)).await);
    let break_all = async |workspace: &str, count: usize| {
        for _ in 0..count {
            connect(&dev, workspace, &receiver.url()).await;
        }
        publish(&dev, workspace, "order-1").await;
        until_endpoints(&dev, workspace, |endpoint| endpoint["status"] == "disabled").await;
    };
    break_all("earlier", 1).await;
    let by_hand = connect(&dev, "by-hand", &receiver.url()).await;
    let disabled = objects(&dev, &format!("endpoints disable --workspace by-hand {by_hand}")).await;
    let line = format!("endpoints enable --disabled-since {}", disabled[0]["disabled"]["at"].as_str().unwrap());
    break_all("acme", 300).await;
    break_all("globex", 210).await;
    receiver.respond_with(|_| Response::ok());

    let (status, shown) = run_as(&dev, ADMIN_TOKEN, &line).await;
    assert!(status == 2 && shown.contains("--yes"), "{shown}");
    assert_eq!(shown.matches("disabled (gone)").count(), 510);
    assert_eq!(objects(&dev, "endpoints list --status disabled").await.len(), 512, "nothing has changed");

    assert_eq!(objects(&dev, &format!("{line} --backlog all --yes")).await.len(), 510);
    let left = objects(&dev, "endpoints list --status disabled").await;
    assert_eq!(left.iter().map(|endpoint| &endpoint["workspace"]).collect::<Vec<_>>(), ["by-hand", "earlier"]);
    until_endpoints(&dev, "globex", |endpoint| endpoint["last_attempt"]["outcome"] == "delivered").await;
}

#[tokio::test]
async fn events_are_listed_shown_and_resent_within_the_scopes_of_a_token() {
    let (dev, receiver) = (start_empty(&PRESET, &[]).await, Receiver::ok().await);
    publish(&dev, "acme", "unwanted").await;
    let is_logged = async || printed(&dev, "events list --workspace acme").await.contains("no endpoint wanted it");
    until("an event without an endpoint is in the log", TIMEOUT, is_logged).await;
    let first = connect(&dev, "acme", &format!("{}/first", receiver.url())).await;
    connect(&dev, "acme", &format!("{}/second", receiver.url())).await;
    let event = r#"{"event_type":"order.sent","event_id":"a/b?#%","contact":{"id":7},"total":1.10,"n":12345678901234567890123}"#;
    post_event(&dev, event).await;
    let is_delivered = async || printed(&dev, "events list --workspace acme").await.contains("2 delivered");
    until("both endpoints have the event", TIMEOUT, is_delivered).await;

    for (options, expected) in [
        ("--since 1h", &["a/b?#%", "unwanted"][..]),
        ("--limit 1", &["a/b?#%"]),
        ("--contact-id 7", &["a/b?#%"]),
        ("--type order.paid", &["unwanted"]),
        ("--until 1h", &[]),
    ] {
        let events = objects(&dev, &format!("events list --workspace acme {options}")).await;
        assert_eq!(
            events.iter().map(|event| event["event_id"].as_str().unwrap()).collect::<Vec<_>>(),
            expected,
            "{options}"
        );
    }
    let (status, refusal) = run_as(&dev, ADMIN_TOKEN, "events list --workspace acme --since 1h --until 2h").await;
    assert!(status == 2 && refusal.contains("must be later than --since"), "{refusal}");
    let at = "--workspace acme a/b?#%";
    for line in [
        "events list --workspace acme --json --payloads",
        &format!("events show {at}"),
        &format!("events show {at} --json"),
    ] {
        assert!(printed(&dev, line).await.contains(event), "{line} has the payload as it was sent");
    }
    assert!(printed(&dev, &format!("events show {at} --endpoint {first}")).await.contains(" delivered  200 "));

    let staff = token(&dev, "/v1/staff-tokens", &["endpoints:read"]).await;
    let (status, shown) = run_as(&dev, &staff, &format!("events show {at}")).await;
    assert!(
        status == 0 && shown.contains(&first) && shown.contains("payloads:read") && !shown.contains("total"),
        "{shown}"
    );
    assert_eq!(run_as(&dev, &staff, &format!("events resend {at}")).await.0, 1);

    assert_eq!(objects(&dev, &format!("events resend {at}")).await.len(), 2);
    receiver.wait_for(4, TIMEOUT).await;
    until_endpoints(&dev, "acme", |endpoint| endpoint["backlog"]["events"] == 0).await;
    assert_eq!(printed(&dev, &format!("events resend {at} --endpoint {first}")).await, format!("{first}: resent\n"));
    assert_eq!(receiver.wait_for(5, TIMEOUT).await[4].path, "/first");

    for (id, text) in [("unwanted", "--missed"), ("never", "404")] {
        let (status, printed) = run_as(&dev, ADMIN_TOKEN, &format!("events resend --workspace acme {id}")).await;
        assert!(status == 1 && printed.contains(text), "{printed}");
    }
    printed(&dev, &format!("endpoints replay --workspace acme {first} --archive --missed --since 1h --wait")).await;
    assert_eq!(receiver.wait_for(6, TIMEOUT).await[5].header("webhook-id"), Some("unwanted"));
}

#[tokio::test]
async fn an_order_is_found_by_its_payload_and_the_term_is_in_no_log() {
    let dev = start_empty(&PRESET, &[("RECADERO_LOG", "trace")]).await;
    post_event(&dev, r#"{"event_type":"order.paid","event_id":"other","order":{"id":51234}}"#).await;
    post_event(&dev, r#"{"event_type":"order.paid","event_id":"wanted","order":{"id":1234}}"#).await;
    let list = async |options: &str| objects(&dev, &format!("events list --workspace acme {options}")).await;
    until("both events are in the log", TIMEOUT, async || list("--since yesterday").await.len() == 2).await;
    let found = list("--contains 1234").await;
    assert_eq!(Vec::from_iter(found.iter().map(|event| &event["event_id"])), ["wanted"]);
    assert!(list("--until yesterday").await.is_empty() && list("--contains zanzibar").await.is_empty());
    assert!(!dev.log().contains("zanzibar") && !dev.metrics().await.contains("zanzibar"));

    for command in ["events list", "endpoints replay ep_1"] {
        let line = format!("{command} --workspace acme --since 2026-01-31 --until 2026-01-31");
        let (status, refusal) = run_as(&dev, ADMIN_TOKEN, &line).await;
        assert!(status == 2 && refusal.contains("for that whole day, use --until 2026-02-01"), "{refusal}");
    }
}

#[tokio::test]
async fn a_held_event_is_shown_with_its_endpoints_and_skipped() {
    let dev = start_empty(&PRESET, &[("RECADERO_RETRY_DELAYS", "1ms")]).await;
    let receiver = Receiver::start(|request| match (request.path.as_str(), request.header("webhook-id")) {
        ("/picky", Some("bad")) => Response::status(422),
        _ => Response::ok(),
    })
    .await;
    let url = format!("{}/picky", receiver.url());
    let picky = connect(&dev, "acme", &url).await;
    let other = connect(&dev, "acme", &receiver.url()).await;
    publish(&dev, "acme", "bad").await;
    until_endpoints(&dev, "acme", |it| it["status"] == "disabled" || it["last_attempt"]["outcome"] == "delivered")
        .await;
    call(&dev, "DELETE", &format!("/v1/workspaces/acme/endpoints/{other}"), Value::Null).await;
    publish(&dev, "acme", "good").await;

    let shown = printed(&dev, "events show --workspace acme bad").await;
    for words in [&[picky.as_str(), "waiting", "disabled", &url][..], &[&other, "delivered", "deleted"]] {
        assert!(shown.lines().any(|line| words.iter().all(|word| line.contains(word))), "{shown}");
    }
    assert!(printed(&dev, &format!("events show --workspace acme bad --endpoint {picky}")).await.contains(&url));
    let shown = objects(&dev, "events show --workspace acme bad").await;
    let deliveries = shown[0]["deliveries"].as_array().unwrap();
    assert!(deliveries.iter().any(|it| it["url"] == url.as_str() && it["state"] == "waiting"), "{shown:?}");
    assert!(deliveries.iter().any(|it| it["url"].is_null() && it["endpoint_status"] == "deleted"), "{shown:?}");

    let skipped = printed(&dev, "events skip --workspace acme bad").await;
    assert!(skipped.contains(&format!("{picky}: skipped\n")) && skipped.contains("endpoints enable"), "{skipped}");
    printed(&dev, &format!("endpoints enable --workspace acme {picky}")).await;
    assert_eq!(receiver.wait_for(4, TIMEOUT).await[3].header("webhook-id"), Some("good"));
    for (options, reason) in [(String::new(), "not waiting"), (format!(" --endpoint {picky}"), "not in the queue")] {
        let (status, refusal) = run_as(&dev, ADMIN_TOKEN, &format!("events skip --workspace acme bad{options}")).await;
        assert!(status == 1 && refusal.contains(reason), "{refusal}");
    }
}

#[tokio::test]
async fn a_replay_says_what_to_type_if_the_archive_has_more() {
    let (dev, receiver) = (start_empty(&PRESET, &[("RECADERO_LOG_PAYLOADS", "0")]).await, Receiver::ok().await);
    let id = connect(&dev, "acme", &receiver.url()).await;
    post_event(&dev, r#"{"event_type":"order.paid","contact":{"id":7}}"#).await;
    until_endpoints(&dev, "acme", |endpoint| endpoint["last_attempt"]["outcome"] == "delivered").await;
    let line = format!("endpoints replay --workspace acme {id} --contact-id 7 --wait");
    let advice = printed(&dev, &format!("{line} --archive=false")).await;
    assert!(
        advice.contains("the archive has more of these events (1); to send all, leave out --archive=false"),
        "{advice}"
    );
    assert!(printed(&dev, &line).await.contains("done, 1 of 1 delivered"));
}
