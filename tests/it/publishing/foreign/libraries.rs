//! Real publishers, the libraries of other senders, and the move from Svix.

use std::io::Write as _;
use std::os::unix::fs::PermissionsExt as _;
use std::process::{Command, Output, Stdio};
use std::time::Duration;

use serde_json::{Map, Value, json};

use super::{TYPES, paid_orders, start_with_guide};
use crate::faults::installation::metric;
use crate::rig::guard::{self, Guarded};
use crate::rig::recadero::{ADMIN_TOKEN, run_within};
use crate::rig::receiver::{Receiver, Request};
use crate::rig::{STARTUP_TIMEOUT, while_progressing};
use crate::service::{Service, TIMEOUT};

const HERE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/publishing/foreign");
const REFERENCE: &str = include_str!("../../../../docs/reference/custom-signature.md");

/// Runs a program with this input.
async fn execute(program: &str, arguments: &[&str], variables: &[(&str, &str)], input: String) -> Output {
    let mut command = Command::new(program);
    command.args(arguments).envs(variables.iter().copied()).env("no_proxy", "*");
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
    tokio::task::spawn_blocking(move || child.wait_with_output().unwrap()).await.unwrap()
}

fn printed(output: Output) -> String {
    let [out, errors] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    assert!(output.status.success(), "{out}{errors}");
    eprint!("{errors}");
    out
}

/// The interpreter with the packages of `python.txt`.
async fn python() -> String {
    guard::require_servers();
    let mut command = Command::new("sh");
    command.args([
        concat!(env!("CARGO_MANIFEST_DIR"), "/tests/python.sh"),
        "tests/it/publishing/foreign/python.txt",
        "foreign-python",
    ]);
    printed(tokio::task::spawn_blocking(move || command.output().unwrap()).await.unwrap()).trim().to_owned()
}

fn headers(request: &Request) -> Map<String, Value> {
    request.headers.iter().map(|(name, value)| (name.to_ascii_lowercase(), json!(value))).collect()
}

/// Whether the vendor's library accepts each request to this URL with its secret.
async fn vendor_accepts(vendor: &str, url: &str, requests: &[(&Request, &str)]) -> Vec<bool> {
    let request = |(it, secret): &(&Request, &str)| json!({"secret": secret, "url": url, "headers": headers(it), "body": it.text()});
    let input = json!({"vendor": vendor, "requests": requests.iter().map(request).collect::<Vec<_>>()}).to_string();
    serde_json::from_str(&printed(execute(&python().await, &[&format!("{HERE}/verify.py")], &[], input).await)).unwrap()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_sources_of_the_guide_read_cloudevents_celery_and_symfony() {
    let (python, (service, receiver)) = tokio::join!(python(), start_with_guide(&[]));
    for (program, script) in [(&*python, "publishers.py"), ("php", "symfony.php")] {
        printed(execute(program, &[&format!("{HERE}/{script}"), service.rabbit.url()], &[], String::new()).await);
    }
    let expected = [
        r#"/eu:1 {"total": 1}"#,
        r#"/us:1 {"id": "other", "type": "other", "data": 2}"#,
        r#"/bytes:1 {"total": 3}"#,
        r#"task-gzip {"tenant": 7, "by": "gzip"}"#,
        r#"task-zlib {"tenant": 7, "by": "zlib"}"#,
        r#"symfony-1 {"eventId":"symfony-1","tenant":7,"total":12.5}"#,
    ];
    assert_eq!(paid_orders(&receiver, 6).await, expected);
}

/// Takes the description from the reference. `has_both` says whether the header has room for two signatures.
async fn the_vendor_accepts_its_description(vendor: &str, has_both: bool) {
    let description =
        REFERENCE.split_once(&format!("# {vendor}\nRECADERO_SIGNATURE='")).unwrap().1.split('\'').next().unwrap();
    let service = Service::start(&[("RECADERO_SIGNATURE", description), ("RECADERO_USER_AGENT", "Shop/2.0")]).await;
    let receiver = Receiver::ok().await;
    let url = format!("{}/in?a=%20", receiver.url());
    let endpoint = service.connect("acme", &url).await;
    let deliver = async |id: &str| {
        let count = receiver.count() + 1;
        service.publisher.event("message.sent", "acme", id, r#"{"text":"¿Qué tal?"}"#.as_bytes()).await;
        receiver.wait_for(count, TIMEOUT).await.pop().unwrap()
    };
    let before = deliver("with.dots").await;
    let rotated = service.call_endpoint(&endpoint, "POST", "/rotate-secret", Value::Null).await;
    let during = deliver("2").await;
    let checked = json!({"headers": headers(&during), "body": during.text()});
    let verdict = service.call_endpoint(&endpoint, "POST", "/verify", checked).await["custom_signature"].take();
    assert_eq!(verdict["secrets"].as_array().map(Vec::len), Some(1 + usize::from(has_both)), "{verdict}");
    service.call_endpoint(&endpoint, "POST", "/rotate-secret/finish", Value::Null).await;
    let after = deliver("3").await;

    let (old, new) = (&*endpoint.secret, rotated["secret"].as_str().unwrap());
    let cases = [(&*before, old), (&during, old), (&after, new), (&during, new), (&after, old)];
    assert_eq!(vendor_accepts(&vendor.to_lowercase(), &url, &cases).await, [true, true, true, has_both, false]);

    service.until_idle(&endpoint).await;
    service.call_endpoint(&endpoint, "PATCH", "", json!({"url": receiver.url()})).await;
    let logged = service.call_endpoint(&endpoint, "GET", "/events/3", Value::Null).await["headers"].take();
    let mut sent = headers(&after);
    sent.retain(|name, _| name != "host" && name != "content-length");
    assert_eq!((&logged["user-agent"], &logged), (&json!("Shop/2.0"), &Value::Object(sent)));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn signatures_with_milliseconds_a_url_a_type_or_a_list_verify_through_a_rotation() {
    for (vendor, has_both) in [("WorkOS", false), ("HubSpot", false), ("Hook0", false), ("Outpost", true)] {
        the_vendor_accepts_its_description(vendor, has_both).await;
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn five_thousand_applications_move_from_svix() {
    let variables = [TYPES, ("RECADERO_SIGNATURE", "svix"), ("RECADERO_ENTITLED_PLANS", "*")];
    let (python, service, receiver) = tokio::join!(python(), Service::start(&variables), Receiver::ok());
    let directory = tempfile::tempdir().unwrap();
    let mut command = guard::command(directory.path(), &python);
    command.args([&format!("{HERE}/svix_server.py"), "5000", &receiver.url()]);
    let mut svix = Guarded::start("svix", command, &directory.path().join("svix.log"));
    svix.ready(STARTUP_TIMEOUT, async |log| log.contains("ready ")).await;
    let url = format!("http://127.0.0.1:{}", svix.log().lines().find_map(|line| line.strip_prefix("ready ")).unwrap());
    let file = directory.path().join("endpoints.json").display().to_string();
    let export = async |token| {
        let program = concat!(env!("CARGO_MANIFEST_DIR"), "/docs/examples/export_from_svix.py");
        let arguments =
            [program, &file, "--server-url", &url, "--rate", "2000", "--enable", "--channel-field", "team.name"];
        execute(&python, &arguments, &[("SVIX_AUTH_TOKEN", token)], String::new()).await
    };
    let refused = String::from_utf8(export("testsk_wrong").await.stderr).unwrap();
    assert!(refused.starts_with("nothing was written: ") && refused.contains("Invalid token"), "{refused}");
    let output = export("testsk_right").await;
    let progress = String::from_utf8(output.stderr.clone()).unwrap();
    assert!(progress.matches("waiting 1 s").count() == 2 && progress.contains("5000 of 5000 read"), "{progress}");
    assert_eq!(std::fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);
    let todo = "app_4\tep_4_0\tit is disabled in Svix: do not enable it\n\
                shop-6\tep_6_0\tSvix withholds these headers, so add them: Authorization\n\
                shop-8\tep_8_0\tSvix withholds its Ed25519 key: give the receiver the new public key\n\
                app_10\tep_10_0\tit has a transformation: publish the payload as it is to arrive\n";
    assert_eq!(printed(output), todo);

    let api = service.process.http();
    let variables = [("RECADERO_API_URL", &*api), ("RECADERO_API_TOKEN", ADMIN_TOKEN)];
    let arguments = ["endpoints", "apply", "-f", &file];
    let apply = run_within(Duration::MAX, &arguments, &variables);
    let requests = async || metric(&service.process, "api_request_duration_seconds_count", "").await;
    let (status, output) = while_progressing("the file is applied", STARTUP_TIMEOUT, requests, apply).await;
    assert!(
        status == 0 && output.contains(&format!("{} applied", 5000 + 2500 + 119)),
        "{}",
        &output[output.len().saturating_sub(2000)..]
    );
    let first = async |name| {
        service.call("GET", &format!("/v1/workspaces/{name}/endpoints"), Value::Null).await["data"][0].take()
    };
    for (workspace, expected) in [
        ("shop-0", json!(["enabled", ["order.paid"], 7, "Año 🦀"])),
        ("shop-12", json!(["enabled", ["order.placed"], 3, ""])),
        ("app_4", json!(["disabled", ["*"], null, ""])),
        ("shop-6", json!(["disabled", ["*"], null, ""])),
    ] {
        let it = first(workspace).await;
        assert_eq!(json!([it["status"], it["events"], it["rate"]["events"], it["description"]]), expected);
    }
    assert_eq!(first("shop-0").await["metadata"], json!({"crm": "007\n", "owner": "O\u{92}Neill"}));
    for team in ["red", "green"] {
        let body = json!({"team": {"name": team}}).to_string();
        service.publisher.event("order.paid", "shop-2", team, body.as_bytes()).await;
    }
    let request = receiver.wait_for(1, TIMEOUT).await.remove(0);
    assert_eq!((request.header("svix-id"), request.header("x-shop")), (Some("green"), Some("#2")));
    let secret = |number| {
        format!("whsec_{}", base64::Engine::encode(&base64::engine::general_purpose::STANDARD, format!("{number:024}")))
    };
    assert_eq!(vendor_accepts("svix", "", &[(&request, &secret(2)), (&request, &secret(0))]).await, [true, false]);
}
