//! The commands that set a customer up and remove their data: `workspaces`, `tokens` and `contacts`.

use futures_util::future::join_all;
use serde_json::{Value, json};

use crate::command_line::dev::{call, connect, start_empty};
use crate::rig::recadero::{ADMIN_TOKEN, Process, run};
use crate::rig::until;
use crate::service::{Service, TIMEOUT};

const KEYS: (&str, &str) = ("RECADERO_TOKEN_KEYS", "a-key-for-the-tokens-of-tests-0123456789");

/// Runs a command line without quotes. Returns its exit status and its output.
async fn run_as(process: &Process, token: &str, line: &str) -> (i32, String) {
    let arguments: Vec<_> = line.split(' ').collect();
    run(&arguments, &[("RECADERO_API_URL", &process.http()), ("RECADERO_API_TOKEN", token)]).await
}

/// Runs a command line that must succeed, as an administrator.
async fn printed(process: &Process, line: &str) -> String {
    let (status, printed) = run_as(process, ADMIN_TOKEN, line).await;
    assert_eq!(status, 0, "{line}: {printed}");
    printed
}

/// The result of a command, which follows its warnings.
async fn last_line(process: &Process, line: &str) -> String {
    printed(process, line).await.lines().last().unwrap().to_owned()
}

async fn object(process: &Process, line: &str) -> Value {
    serde_json::from_str(&last_line(process, &format!("{line} --json")).await).unwrap()
}

#[tokio::test]
async fn setting_a_workspace_creates_it_and_resets_no_other_setting() {
    let dev = start_empty(&[], &[("RECADERO_ENTITLED_PLANS", "advanced")]).await;
    let (status, refused) = run_as(&dev, ADMIN_TOKEN, "workspaces set a|b+c --notify ana@acme.test").await;
    assert!(status == 1 && refused.contains("was not created") && refused.contains("plan"), "{refused}");
    let created = printed(&dev, "workspaces set a|b+c --plan advanced").await;
    assert!(created.contains("created the workspace") && created.contains("nobody is told"), "{created}");

    let others = json!({"name": "Acmé", "locale": "es", "keep_payloads": false, "log_days": 3, "rate": {"events": 5}});
    let mut expected = call(&dev, "PATCH", "/v1/workspaces/a%7Cb%2Bc", others).await;
    for (flags, field, value) in [
        ("--notify a@b.test,c@d.test --notify e@f.test", "notify", json!(["a@b.test", "c@d.test", "e@f.test"])),
        ("--name Other", "name", json!("Other")),
        ("--locale EN", "locale", json!("en")),
        ("--no-notify", "notify", json!([])),
        ("--notify ana@acme.test", "notify", json!(["ana@acme.test"])),
    ] {
        expected[field] = value;
        assert_eq!(object(&dev, &format!("workspaces set a|b+c {flags}")).await, expected, "{flags}");
    }
    let table = "workspace  a|b+c\nname       Other\nplan       advanced\nnotify     ana@acme.test\nlocale     en\n";
    assert_eq!(printed(&dev, "workspaces show a|b+c").await, table);

    for (flags, expected_status) in [("--name New --notify no-address", 1), ("--json", 2)] {
        let (status, refused) = run_as(&dev, ADMIN_TOKEN, &format!("workspaces set a|b+c {flags}")).await;
        assert!(status == expected_status && refused.contains("notify"), "{flags}: {refused}");
    }
    assert_eq!(object(&dev, "workspaces show a|b+c").await, expected);
    let downgraded = printed(&dev, "workspaces set a|b+c --plan free").await;
    assert!(downgraded.contains("does not include webhooks") && downgraded.contains("ana@acme.test"), "{downgraded}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn two_people_who_create_a_workspace_at_once_both_keep_their_settings() {
    let service = Service::start(&[("RECADERO_PRESET", "general")]).await;
    // While Redis holds writes back, both commands find no workspace, and both try to create it.
    service.redis.cli(&["CLIENT", "PAUSE", "1000", "WRITE"]).await;
    let lines = ["workspaces set acme --plan pro", "workspaces set acme --notify ana@acme.test"];
    let outputs = join_all(lines.map(|line| printed(&service.process, line))).await;
    let shown = object(&service.process, "workspaces show acme").await;
    assert_eq!((&shown["plan"], &shown["notify"]), (&json!("pro"), &json!(["ana@acme.test"])), "{outputs:?}");
    assert_eq!(outputs.concat().matches("created the workspace").count(), 1, "{outputs:?}");
}

#[tokio::test]
async fn a_link_opens_the_console_of_its_workspace() {
    let dev = start_empty(&[], &[KEYS]).await;
    printed(&dev, "workspaces set acme --plan advanced --notify ana@acme.test").await;
    let link = last_line(&dev, "workspaces link acme --name Ana --page /console/workspaces/acme/notices").await;
    let browser = reqwest::Client::builder().redirect(reqwest::redirect::Policy::none()).build().unwrap();
    let entered = browser.get(&link).send().await.unwrap();
    let cookie = entered.headers()["set-cookie"].to_str().unwrap().split(';').next().unwrap();
    let notices = browser.get(dev.http() + "/console/workspaces/acme/notices").header("cookie", cookie);
    assert!(notices.send().await.unwrap().text().await.unwrap().contains("ana@acme.test"));

    let link = object(&dev, "workspaces link acme --read-only --ttl 5m").await;
    assert!(link["console_url"].is_string() && link["expires_at"].is_string() && link["token"].is_null(), "{link}");
    assert!(printed(&dev, "workspaces link mistyped").await.contains("never set up"));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_link_needs_a_key_and_is_complete_without_a_public_url() {
    let service = Service::start(&[]).await;
    let (status, refused) = run_as(&service.process, ADMIN_TOKEN, "workspaces link acme").await;
    assert!(status == 1 && refused.contains("RECADERO_TOKEN_KEYS"), "{refused}");
    let with_key = service.start_another(&[KEYS]).await;
    let printed = printed(&with_key, "workspaces link acme").await;
    let link = format!("\n{}/console/enter?code=", with_key.http());
    assert!(printed.contains(&link) && printed.contains("no RECADERO_PUBLIC_URL"), "{printed}");
}

#[tokio::test]
async fn a_token_has_the_workspace_and_the_scopes_that_were_asked_for() {
    let dev = start_empty(&[], &[KEYS]).await;
    for workspace in ["acme", "other"] {
        printed(&dev, &format!("workspaces set {workspace} --plan advanced")).await;
    }
    let owner = last_line(&dev, "tokens create --workspace acme").await;
    let publisher = last_line(&dev, "tokens create --workspace acme --scope events:publish --ttl 30d").await;
    let staff = last_line(&dev, "tokens create --staff --name Ana").await;
    for (token, line, expected) in [
        (&owner, "endpoints list --workspace acme", 0),
        (&owner, "endpoints list --workspace other", 1),
        (&owner, "tokens create --workspace acme", 1),
        (&publisher, "endpoints list --workspace acme", 1),
        (&publisher, &format!("publish --workspace acme --type message.sent --api-url {}", dev.http()), 0),
        (&staff, "workspaces show other", 0),
        (&staff, "workspaces set other --plan free", 1),
    ] {
        let (status, printed) = run_as(&dev, token, line).await;
        assert_eq!(status, expected, "{line}: {printed}");
    }
    let created = object(&dev, "tokens create --staff --name Bo --scope endpoints:read,payloads:read").await;
    assert_eq!(created["scopes"], json!(["endpoints:read", "payloads:read"]));
    for (flags, expected, text) in [
        ("--staff", 2, "--name"),
        ("--name Ana", 2, "--workspace"),
        ("--workspace acme --ttl 30", 2, "30d"),
        ("--workspace acme --ttl 400d", 1, "ttl_seconds"),
        ("--workspace acme --scope publish", 1, "events:publish"),
    ] {
        let (status, printed) = run_as(&dev, ADMIN_TOKEN, &format!("tokens create {flags}")).await;
        assert!(status == expected && printed.contains(text), "{flags}: {status}: {printed}");
    }
}

#[tokio::test]
async fn dev_prints_the_link_that_confirms_an_address() {
    let dev = start_empty(&[], &[]).await;
    printed(&dev, "workspaces set acme --plan advanced").await;
    call(&dev, "POST", "/v1/workspaces/acme/notices/addresses", json!({"address": "ana@acme.test"})).await;
    let page = dev.http() + "/console/confirm-address";
    until("the e-mail is printed", TIMEOUT, async || dev.log().contains(&page)).await;
    let log = dev.log();
    assert!(log.contains("e-mail to ana@acme.test: Confirm your address"), "{log}");
    let link = log.split_whitespace().find(|word| word.starts_with(&page)).unwrap();
    assert!(reqwest::get(link).await.unwrap().text().await.unwrap().contains("ana@acme.test"));
}

/// Runs a command line on a terminal, and types an answer. Returns its exit status and its output.
async fn answered(process: &Process, line: &str, answer: &str) -> (i32, String) {
    let script = "import os, pty, subprocess, sys\n\
                  terminal, device = pty.openpty()\n\
                  os.write(terminal, sys.argv[1].encode() + b'\\n')\n\
                  sys.exit(subprocess.run(sys.argv[2:], stdin=device, stderr=subprocess.STDOUT, timeout=60).returncode)";
    let mut python = std::process::Command::new(crate::rig::python::python().await);
    python.args(["-c", script, answer, env!("CARGO_BIN_EXE_recadero")]).args(line.split(' '));
    python.env_clear().env("RECADERO_API_URL", process.http()).env("RECADERO_API_TOKEN", ADMIN_TOKEN);
    let output = python.output().unwrap();
    (output.status.code().unwrap(), String::from_utf8(output.stdout).unwrap())
}

/// The workspace `acme`, at whose endpoint two events of Ana Tan and one of Bo wait.
async fn with_waiting_events() -> Process {
    let dev = start_empty(&[], &[]).await;
    printed(&dev, "workspaces set acme --plan advanced --name Acmé").await;
    let endpoint = format!("/v1/workspaces/acme/endpoints/{}", connect(&dev, "acme", "http://127.0.0.1:9/").await);
    call(&dev, "POST", &format!("{endpoint}/disable"), json!({})).await;
    let ana = json!({"id": "a/7", "firstName": "Ana", "lastName": "Tan", "phone": "+34600110001"});
    for (id, contact) in [("e1", &ana), ("e2", &ana), ("e3", &json!({"id": 8, "firstName": "Bo"}))] {
        let event = json!({"event_type": "message.sent", "event_id": id, "contact": contact});
        call(&dev, "POST", "/v1/workspaces/acme/events", event).await;
    }
    let waiting = async || call(&dev, "GET", &endpoint, Value::Null).await["backlog"]["events"] == 3;
    until("the events wait", TIMEOUT, waiting).await;
    dev
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_erasure_asks_with_the_name_and_prints_what_it_has_erased() {
    let dev = with_waiting_events().await;
    let found = object(&dev, "events list --workspace acme --contact-contains 600.11.00.01").await;
    assert_eq!(found["event_id"], "e1");
    let (status, refused) = run_as(&dev, ADMIN_TOKEN, "contacts erase --workspace acme a/7").await;
    assert!(status == 2 && refused.contains("--yes") && !refused.contains("Ana"), "{refused}");
    let (status, asked) = answered(&dev, "contacts erase --workspace acme a/7", "n").await;
    assert!(status == 1 && asked.contains("data of Ana Tan in acme?") && asked.contains("+34600110001"), "{asked}");
    let (_, asked) = answered(&dev, "contacts erase --workspace acme Ana", "n").await;
    assert!(asked.contains("no event has this id"), "{asked}");

    let erased = printed(&dev, "contacts erase --workspace acme --event e1 --yes --json").await;
    assert!(!erased.contains("Ana"), "a script's log gets no name: {erased}");
    let receipt: Value = serde_json::from_str(&erased).unwrap();
    assert_eq!(json!([receipt["matched"], receipt["waiting_events"], receipt["archived_events"]]), json!([true, 2, 2]));
    assert!(printed(&dev, "contacts erase --workspace acme a/7 --yes").await.contains("nothing matched"));
    let (status, erased) = answered(&dev, "contacts erase --workspace acme --event e3", "y").await;
    assert!(status == 0 && erased.contains("data of Bo in acme?") && erased.contains(" erased\n"), "{erased}");

    let event = json!({"event_type": "message.sent", "event_id": "e4", "contact": {"id": 9}});
    call(&dev, "POST", "/v1/workspaces/acme/events?contact_id=shop-1", event).await;
    let is_stored = async || dev.api("GET", "/v1/workspaces/acme/events/e4", None).await.0 == 200;
    until("the event is stored", TIMEOUT, is_stored).await;
    let (status, refused) = run_as(&dev, ADMIN_TOKEN, "contacts erase --workspace acme --event e4 --yes").await;
    assert!(status == 1 && refused.contains("another id than that of its person"), "{refused}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_workspace_is_deleted_only_after_a_question_that_shows_it() {
    let dev = with_waiting_events().await;
    assert_eq!(run_as(&dev, ADMIN_TOKEN, "workspaces delete acme").await.0, 2);
    let (status, asked) = answered(&dev, "workspaces delete acme", "").await;
    assert!(status == 1 && asked.contains("Acmé") && asked.contains("waiting events  3"), "{asked}");
    let receipt = object(&dev, "workspaces delete acme --yes").await;
    assert_eq!(json!([receipt["workspace"], receipt["endpoints"], receipt["waiting_events"]]), json!(["acme", 1, 3]));
    let (status, refused) = run_as(&dev, ADMIN_TOKEN, "workspaces delete acme --yes").await;
    assert!(status == 1 && refused.contains("nothing was deleted"), "{refused}");
}
