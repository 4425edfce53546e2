//! `serve` needs what keeps data safe, and `doctor` says the same.

use super::missing::doctor;
use crate::rig::ports::Port;
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::{ADMIN_TOKEN, Process, run};
use crate::rig::redis::{Aof, Options, Redis};

const KEY: &str = "key-1:AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";

/// Undoes the waivers of the rig.
const DEFAULTS: [(&str, &str); 2] = [("RECADERO_RUN_WITHOUT", ""), ("RECADERO_DURABILITY", "")];

/// Runs `serve`, which must refuse to start. Returns the items of its message.
async fn refusal(redis_url: &str, variables: &[(&str, &str)]) -> Vec<String> {
    let closed = Port::take();
    let own = [
        ("RECADERO_REDIS_URL", redis_url),
        ("RECADERO_AMQP_URL", &format!("amqp://127.0.0.1:{}", closed.number())),
        ("RECADERO_ADMIN_TOKENS", ADMIN_TOKEN),
        ("RECADERO_HTTP_ADDR", "127.0.0.1:0"),
        ("RECADERO_OPS_ADDR", "127.0.0.1:0"),
    ];
    let (status, output) = run(&["serve"], &[&DEFAULTS[..], &own, variables].concat()).await;
    assert_eq!(status, 2, "{output}");
    output.lines().filter_map(|line| line.strip_prefix("- ")).map(str::to_owned).collect()
}

#[track_caller]
fn assert_items(items: &[String], expected: &[&[&str]]) {
    assert_eq!(items.len(), expected.len(), "{items:#?}");
    for (item, words) in items.iter().zip(expected) {
        assert!(words.iter().all(|word| item.contains(word)), "{words:?} in {item}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn one_message_lists_all_that_is_missing_and_doctor_says_the_same() {
    let redis = Redis::start(Options::default()).await;
    let items = refusal(&redis.url(), &[]).await;
    assert_items(
        &items,
        &[
            &["RECADERO_ARCHIVE_URL", "add archive to RECADERO_RUN_WITHOUT"],
            &["RECADERO_ENCRYPTION_KEYS", "a rollout of its own", "add encryption to RECADERO_RUN_WITHOUT"],
            &["RECADERO_SMTP_URL", "add mail to RECADERO_RUN_WITHOUT"],
            &["maxmemory", "RECADERO_REDIS_MAX_MEMORY", "add memory-limit to RECADERO_RUN_WITHOUT"],
            &["CONFIG SET appendonly yes", "RECADERO_DURABILITY=memory"],
        ],
    );
    let (status, problems) =
        doctor("problem", &[&DEFAULTS[..], &[("RECADERO_REDIS_URL", &redis.url())]].concat()).await;
    assert_eq!(status, 1);
    assert!(items.iter().all(|item| problems.contains(item)), "{problems:#?}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_process_that_refuses_to_start_has_changed_nothing_in_the_store() {
    let redis = Redis::start(Options::default()).await;
    let variables = [("RECADERO_ENCRYPTION_KEYS", KEY), ("RECADERO_RUN_WITHOUT", "archive,mail,memory-limit")];
    assert_items(&refusal(&redis.url(), &variables).await, &[&["append-only file"]]);
    assert!(redis.info("persistence").await.contains("rdb_changes_since_last_save:0\r"));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn each_waiver_covers_only_its_own_risk_and_only_a_notifier_needs_a_mail_server() {
    let redis = Redis::start(Options::default()).await;
    let variables = [("RECADERO_RUN_WITHOUT", "encryption, memory-limit"), ("RECADERO_DURABILITY", "memory")];
    assert_items(&refusal(&redis.url(), &variables).await, &[&["add archive to"], &["add mail to"]]);
    let variables = [("RECADERO_RUN_WITHOUT", "archive"), ("RECADERO_ROLES", "router,deliverer,api")];
    let expected: [&[&str]; 3] = [&["add encryption to"], &["add memory-limit to"], &["append-only file"]];
    assert_items(&refusal(&redis.url(), &variables).await, &expected);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_file_that_is_not_synced_is_refused_and_so_is_a_redis_that_hides_its_settings() {
    let waived = [("RECADERO_RUN_WITHOUT", "archive,encryption,mail,memory-limit")];
    for setting in [["--appendfsync", "no"], ["--no-appendfsync-on-rewrite", "yes"]] {
        let redis = Redis::start_with(&[["--appendonly", "yes"], setting].concat()).await;
        assert_items(&refusal(&redis.url(), &waived).await, &[&["CONFIG SET appendfsync everysec"]]);
    }
    let redis = Redis::start_with(&["--rename-command", "CONFIG", "", "--rename-command", "INFO", ""]).await;
    let items = refusal(&redis.url(), &[("RECADERO_RUN_WITHOUT", "archive,encryption,mail")]).await;
    assert_items(&items, &[&["state it in RECADERO_REDIS_MAX_MEMORY"], &["RECADERO_DURABILITY=replica"]]);
}

#[tokio::test]
async fn what_the_options_lack_is_listed_while_redis_cannot_be_reached() {
    let closed = Port::take();
    let url = format!("redis://127.0.0.1:{}", closed.number());
    let items = refusal(&url, &[("RECADERO_RUN_WITHOUT", "encryption,mail")]).await;
    assert_items(&items, &[&["add archive to"], &["were not checked", &url]]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_complete_installation_starts_while_its_archive_and_mail_server_are_down_with_or_without_waivers() {
    let options = Options { aof: Aof::Everysec, maxmemory: Some(64 << 20), ..Options::default() };
    let (redis, rabbit) = tokio::join!(Redis::start(options), Rabbit::shared());
    let closed = Port::take();
    for waivers in ["", "archive,encryption,mail,memory-limit"] {
        Process::serve(&[
            ("RECADERO_RUN_WITHOUT", waivers),
            ("RECADERO_DURABILITY", ""),
            ("RECADERO_REDIS_URL", &redis.url()),
            ("RECADERO_AMQP_URL", rabbit.url()),
            ("RECADERO_ENCRYPTION_KEYS", KEY),
            ("RECADERO_SMTP_URL", &format!("smtp://127.0.0.1:{}", closed.number())),
            ("RECADERO_MAIL_FROM", "hooks@platform.test"),
            ("RECADERO_ARCHIVE_URL", "s3://history/recadero"),
            ("AWS_ENDPOINT_URL", &format!("http://127.0.0.1:{}", closed.number())),
            ("AWS_ACCESS_KEY_ID", "id"),
            ("AWS_SECRET_ACCESS_KEY", "secret"),
        ])
        .await;
    }
}
