//! `recadero archive`, and what `keys` and `doctor` say about the archive.

use std::process::Command;

use serde_json::{Value, json};

use super::{Archived, files, lines};
use crate::rig::python::python;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::Redis;
use crate::rig::storage::blocks;
use crate::rig::{TIMEOUT, recadero};
use crate::service::Endpoint;

pub const OLD_KEY: &str = "old:AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=";
const NEW_KEY: &str = "new:AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE=";

/// Workspace `w` with two endpoints and six events, of which the second endpoint drops one, and `other` with one event.
async fn with_history(variables: &[(&str, &str)]) -> (Archived, Endpoint, Receiver) {
    let it = Archived::start(&[&[("RECADERO_RETRY_DELAYS", "10ms")], variables].concat()).await;
    let receiver = Receiver::start(|request| match (request.path.as_str(), request.header("webhook-id")) {
        ("/picky", Some("e4")) => Response::status(422).body("no"),
        _ => Response::ok().body(request.body.clone()),
    })
    .await;
    let with_header = json!({"url": receiver.url(), "events": ["*"], "headers": {"X-Key": "a-credential"}});
    let first = it.service.connect_with("w", with_header).await;
    let picky = it.service.connect("w", &format!("{}/picky", receiver.url())).await;
    let other = it.service.connect("other", &receiver.url()).await;
    it.publish("w", 0..6).await;
    it.publish("other", 0..1).await;
    receiver.wait_for(14, TIMEOUT).await;
    for endpoint in [&first, &picky, &other] {
        it.until_archived(endpoint).await;
    }
    (it, first, receiver)
}

fn count(lines: &[Value], kind: &str) -> usize {
    lines.iter().filter(|line| line["kind"] == kind).count()
}

fn text_of_blocks(it: &Archived) -> String {
    files(&it.root()).iter().map(|file| String::from_utf8_lossy(&blocks(file).unwrap()).into_owned()).collect()
}

fn manual(page: &str) -> String {
    std::fs::read_to_string(format!("{}/docs/{page}", env!("CARGO_MANIFEST_DIR"))).unwrap()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_export_has_each_event_once_with_the_documented_fields_and_no_secret() {
    let (it, endpoint, receiver) = with_history(&[]).await;
    let all = it.export(&[]).await;
    assert_eq!(["event", "attempt", "drop"].map(|kind| count(&all, kind)), [7, 14, 1]);
    let event = all.iter().find(|line| line["kind"] == "event" && line["event_id"] == "e4").unwrap();
    let sent = receiver.requests().into_iter().find(|request| request.header("webhook-id") == Some("e4")).unwrap();
    assert_eq!(event["payload"], sent.json());
    let dropped = all.iter().find(|line| line["kind"] == "drop").unwrap();
    assert_eq!(json!([dropped["event_id"], dropped["sequence"], dropped["reason"]]), json!(["e4", 5, "retries"]));
    let reference = manual("reference/commands.md");
    for field in all.iter().flat_map(|line| line.as_object().unwrap().keys()) {
        assert!(reference.contains(&format!("`{field}`")), "commands.md lacks `{field}`");
    }

    assert_eq!(it.export(&["--workspace", "other", "--since", "1h"]).await.len(), 2);
    assert_eq!(it.export(&["--until", "2020-01-01"]).await.len(), 0);
    for (arguments, expected) in
        [(&["--since", "tuesday"][..], "is not a time"), (&["--since", "1h", "--until", "2h"], "must be later")]
    {
        let (status, output) = it.run(&[&["archive", "export"], arguments].concat(), &[]).await;
        assert!(status == 2 && output.contains(expected), "{output}");
    }
    let (status, output) = it.run(&["archive", "export"], &[("RECADERO_ARCHIVE_URL", "")]).await;
    assert!(status == 2 && output.contains("RECADERO_ARCHIVE_URL): is missing"), "{output}");

    let stored = text_of_blocks(&it);
    let request = receiver.requests().remove(0);
    let signatures =
        [request.header("x-webhook-signature").unwrap(), &request.header("webhook-signature").unwrap()[3..]];
    assert!(stored.contains("words of contact 1"));
    assert!(![&endpoint.secret[6..], "a-credential"].iter().chain(&signatures).any(|secret| stored.contains(secret)));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_erasure_outlasts_redis_and_leaves_every_block_on_command() {
    let (it, endpoint, _receiver) = with_history(&[]).await;
    it.service.call("DELETE", "/v1/workspaces/w/contacts/1/data", Value::Null).await;
    crate::rig::until("the erasure is in a file", TIMEOUT, async || {
        it.service.redis.cli(&["KEYS", "*:erasures"]).await == redis::Value::Array(Vec::new())
    })
    .await;
    it.until_archived(&endpoint).await;
    let empty = Redis::start_with(&[]).await;
    let (status, output) = it.run(&["archive", "export"], &[("RECADERO_REDIS_URL", &empty.url())]).await;
    assert!(status == 0 && output.contains("words of contact 2") && !output.contains("words of contact 1"), "{output}");

    let (status, output) = it.run(&["archive", "clean"], &[]).await;
    assert!(status == 0 && output.contains("none has erased data"), "{output}");
    let stored = text_of_blocks(&it);
    assert!(
        stored.contains("words of contact 2") && !stored.contains("words of contact 1"),
        "the receiver has quoted it too"
    );
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn files_are_encrypted_and_keys_says_which_old_key_they_need() {
    let (mut it, ..) =
        with_history(&[("RECADERO_ENCRYPTION_KEYS", OLD_KEY), ("RECADERO_ENCRYPT_PAYLOADS", "true")]).await;
    it.service.process.term(TIMEOUT).await;
    assert!(
        files(&it.root()).iter().all(|file| blocks(file).is_err() && !String::from_utf8_lossy(file).contains("words"))
    );
    let before = it.export(&[]).await;
    assert_eq!(count(&before, "event"), 7);

    let both = format!("{NEW_KEY},{OLD_KEY}");
    let keys = [("RECADERO_ENCRYPTION_KEYS", both.as_str())];
    let (status, output) = it.run(&["keys", "rotate"], &[keys[0], ("RECADERO_ARCHIVE_URL", "")]).await;
    assert!(status == 2 && output.contains("the archive is on and may need the old keys"), "{output}");
    let (_, output) = it.run(&["keys", "rotate"], &keys).await;
    assert!(output.contains("the archive still needs old") && !output.contains("can be removed"), "{output}");
    assert_eq!(it.run(&["archive", "clean"], &keys).await.0, 0);
    let (_, output) = it.run(&["keys", "rotate"], &keys).await;
    assert!(output.contains("can be removed from RECADERO_ENCRYPTION_KEYS: old"), "{output}");
    let (_, output) = it.run(&["archive", "export"], &[("RECADERO_ENCRYPTION_KEYS", NEW_KEY)]).await;
    let after: Vec<_> = lines(&output).collect();
    assert!(after.len() == before.len() && before.iter().all(|line| after.contains(line)), "{output}");
}

/// The rows of each query in `history.sql`, for an export with these arguments.
async fn query_results(it: &Archived, arguments: &[&str]) -> [Vec<Value>; 4] {
    let export: String = it.export(arguments).await.iter().map(|line| format!("{line}\n")).collect();
    std::fs::write(it.folder.path().join("history.ndjson"), export).unwrap();
    let examples = manual("examples/history.sql");
    let queries = examples.split("\n\n");
    let program = "import duckdb, json, sys\n\
                   print(json.dumps([duckdb.execute(query).fetchall() for query in sys.argv[1:]][1:], default=str))";
    let output =
        Command::new(python().await).args(["-c", program]).args(queries).current_dir(&it.folder).output().unwrap();
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"))
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_queries_of_the_guide_work_on_an_export() {
    let (it, ..) = with_history(&[]).await;
    let [failures, _, undelivered, of_contact] = query_results(&it, &[]).await;
    let total = |column: usize| failures.iter().map(|row| row[column].as_u64().unwrap()).sum::<u64>();
    assert_eq!((&failures[0][0], total(2), total(3)), (&json!("w"), 2, 13), "{failures:?}");
    assert_eq!(Vec::from_iter(undelivered.iter().map(|row| &row[2])), ["e4"]);
    assert_eq!(Vec::from_iter(of_contact.iter().map(|row| &row[1])), ["e2", "e5"]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_export_without_payloads_lacks_only_payloads_and_responses() {
    let (it, ..) = with_history(&[]).await;
    let mut expected = it.export(&[]).await;
    let kinds_with_words = |lines: &[Value]| {
        let with_words: Vec<_> = lines.iter().filter(|it| it.to_string().contains("words of")).cloned().collect();
        ["event", "attempt"].map(|kind| count(&with_words, kind))
    };
    assert_eq!(kinds_with_words(&expected), [7, 12], "the receiver quotes each payload that it accepts");
    for line in &mut expected {
        let fields = line.as_object_mut().unwrap();
        fields.retain(|name, _| !["payload", "response_excerpt", "response_headers"].contains(&name.as_str()));
    }
    let mut exported = it.export(&["--no-payloads"]).await;
    assert_eq!(kinds_with_words(&exported), [0, 0]);
    exported.sort_by_key(Value::to_string);
    expected.sort_by_key(Value::to_string);
    assert_eq!(exported, expected);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_usage_query_counts_deliveries_and_resends_but_no_failures_or_tests() {
    let (it, endpoint, receiver) = with_history(&[]).await;
    let service = &it.service;
    service.call_endpoint(&endpoint, "POST", "/test", json!({"event_type": "message.sent"})).await;
    service.call_endpoint(&endpoint, "POST", "/events/e0/resend", Value::Null).await;
    receiver.wait_for(16, TIMEOUT).await;
    it.until_archived(&endpoint).await;
    let of_batches = Receiver::ok().await;
    let batched = service.connect_with("batched", json!({"url": of_batches.url(), "events": ["*"], "batch": {}})).await;
    service.call_endpoint(&batched, "POST", "/disable", Value::Null).await;
    it.publish("batched", 0..5).await;
    service.until_endpoint(&batched, "all events wait", |shown| shown["backlog"]["events"] == 5).await;
    service.call_endpoint(&batched, "POST", "/enable", Value::Null).await;
    it.until_archived(&batched).await;
    assert!(of_batches.count() < 5, "a request has several events");
    let exported = it.export(&["--no-payloads"]).await;
    assert!(exported.iter().any(|line| line["test"] == true && line["outcome"] == "delivered"), "{exported:?}");

    let [_, usage, ..] = query_results(&it, &["--no-payloads"]).await;
    // The test can run across midnight.
    let totals = |workspace: &str| {
        let rows = || usage.iter().filter(|row| row[0] == workspace);
        [2, 3].map(|column| rows().map(|row| row[column].as_u64().unwrap()).sum::<u64>())
    };
    assert_eq!(["w", "other", "batched"].map(totals), [[12, 1], [1, 0], [5, 0]], "{usage:?}");
    let days: Vec<_> = exported.iter().filter_map(|line| Some(&line["at"].as_str()?[..10])).collect();
    assert!(usage.iter().all(|row| days.contains(&row[1].as_str().unwrap())), "{usage:?}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn doctor_tries_the_storage() {
    let it = Archived::start(&[]).await;
    let nowhere = crate::rig::ports::Port::take();
    let url = format!("http://127.0.0.1:{}", nowhere.number());
    let in_folder = doctor(&it, &[]).await;
    assert!(in_folder.starts_with("ok") && !it.root().exists(), "{in_folder}");
    let key = [("AWS_ACCESS_KEY_ID", "id"), ("AWS_SECRET_ACCESS_KEY", "a-secret"), ("AWS_ENDPOINT_URL", &url)];
    let away = doctor(&it, &[&key[..], &[("RECADERO_ARCHIVE_URL", "s3://bucket/x")]].concat()).await;
    assert!(away.starts_with("problem") && away.contains("AWS_ENDPOINT_URL") && !away.contains("a-secret"), "{away}");
}

/// The files were written by the first release with an archive. Never write them again.
#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn files_of_version_1_are_read() {
    let folder = format!("{}/tests/releases/archive-1", env!("CARGO_MANIFEST_DIR"));
    let (redis, url) = (Redis::start_with(&[]).await, format!("file://{folder}"));
    let variables = [
        ("RECADERO_REDIS_URL", &*redis.url()),
        ("RECADERO_ARCHIVE_URL", &url),
        ("RECADERO_ARCHIVE_RETENTION", "10years"),
        ("RECADERO_PARTITIONS", "4"),
        ("RECADERO_ENCRYPTION_KEYS", OLD_KEY),
    ];
    let (_, output) = recadero::run(&["archive", "export"], &variables).await;
    let expected = std::fs::read_to_string(format!("{folder}/export.ndjson")).unwrap();
    assert_eq!(lines(&output).count(), lines(&expected).count(), "{output}");
    for (line, expected) in lines(&output).zip(lines(&expected)) {
        assert!(
            expected.as_object().unwrap().iter().all(|(name, value)| line[name] == *value),
            "{line} is not {expected}"
        );
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_key_is_needed_while_records_wait_that_it_has_encrypted() {
    let encrypted = [("RECADERO_ENCRYPTION_KEYS", OLD_KEY), ("RECADERO_ENCRYPT_PAYLOADS", "true")];
    let mut it = Archived::start(&[encrypted[0], encrypted[1], ("RECADERO_ARCHIVE_INTERVAL", "90s")]).await;
    let receiver = Receiver::ok().await;
    it.deliver(&it.service.connect("w", &receiver.url()).await, &receiver, 0..5).await;
    it.service.process.kill9();
    let (_, output) =
        it.run(&["keys", "rotate"], &[("RECADERO_ENCRYPTION_KEYS", &format!("{NEW_KEY},{OLD_KEY}"))]).await;
    assert!(output.contains("the archive still needs old") && !output.contains("can be removed"), "{output}");
}

#[ignore = "needs an S3 server: run tests/run --all archive"]
#[tokio::test]
async fn doctor_says_if_a_bucket_keeps_versions() {
    let (it, s3) = (Archived::start(&[]).await, crate::rig::s3::S3::start().await);
    let variables = s3.variables();
    let variables = Vec::from_iter(variables.iter().map(|(name, value)| (*name, value.as_str())));
    let finding = doctor(&it, &variables).await;
    assert!(finding.starts_with("ok"), "{finding}");
    s3.keep_versions();
    let finding = doctor(&it, &variables).await;
    assert!(finding.starts_with("problem") && finding.contains("keeps versions"), "{finding}");
}

/// The line of `recadero doctor` about the archive.
pub async fn doctor(it: &Archived, more: &[(&str, &str)]) -> String {
    let nowhere = crate::rig::ports::Port::take();
    let address = format!("127.0.0.1:{}", nowhere.number());
    let servers = [
        ("RECADERO_AMQP_URL", it.service.rabbit.url()),
        ("RECADERO_NAME_SERVERS", &address),
        ("RECADERO_ROLES", "router"),
    ];
    let (_, output) =
        it.run(&["doctor", "--management-url", &format!("http://{address}")], &[&servers, more].concat()).await;
    output.lines().find(|line| line.split_whitespace().nth(1) == Some("archive")).expect(&output).to_owned()
}
