//! Errors about connections name the server and the current cause. Each cause is logged once, and never a password.

use super::{until_logged, until_ready, until_reported};
use crate::rig::cluster::Cluster;
use crate::rig::recadero::{ADMIN_TOKEN, Process, run};
use crate::rig::redis::{Options, Redis};

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_refused_password_is_reported_until_it_is_accepted_again() {
    let (mut redis, rabbit) = tokio::join!(Redis::start(Options::default()), Cluster::start(1, &[]));
    let url = rabbit.nodes[0].url().replace("guest:guest@", "ours:first@");
    rabbit.ctl(0, &["add_user", "ours", "first"]).await;
    rabbit.ctl(0, &["set_permissions", "ours", ".*", ".*", ".*"]).await;
    let process = Process::serve(&[("RECADERO_REDIS_URL", &redis.url()), ("RECADERO_AMQP_URL", &url)]).await;
    let clients = rabbit.ctl(0, &["list_connections", "client_properties"]).await;
    let named = clients.contains("recadero-router+deliverer+api+notifier@") && clients.contains(" consume\"");
    assert!(named, "{clients}");

    rabbit.ctl(0, &["change_password", "ours", "second"]).await;
    rabbit.ctl(0, &["close_all_connections", "for the test"]).await;
    let port = url::Url::parse(&url).unwrap().port().unwrap();
    let address = format!("amqp://127.0.0.1:{port}/%2F: ");
    let cause = until_reported(&process, "broker", &[&address, "ACCESS_REFUSED"]).await;
    assert!(!cause.contains("first"), "{cause}");
    assert_eq!(until_logged(&process, &["WARN", &address, "ACCESS_REFUSED"]).await, 1, "{}", process.log());
    rabbit.ctl(0, &["change_password", "ours", "first"]).await;
    until_ready(&process).await;

    // The same for Redis, at startup and later.
    let address = format!("redis://127.0.0.1:{}: ", redis.port());
    redis.cli(&["ACL", "SETUSER", "ours", "on", ">of-redis", "~*", "&*", "+@all"]).await;
    let wrong_url = redis.url().replace("redis://", "redis://ours:not-to-be-shown@");
    let second = Process::start(&["serve"], &[("RECADERO_REDIS_URL", &wrong_url), ("RECADERO_AMQP_URL", &url)]);
    until_reported(&second, "store", &[&address]).await;
    assert_eq!(until_logged(&second, &["WARN", &address]).await, 1, "{}", second.log());
    assert!(!second.log().contains("not-to-be-shown"), "{}", second.log());
    redis.cli(&["ACL", "SETUSER", "ours", ">not-to-be-shown"]).await;
    until_ready(&second).await;
    redis.kill();
    until_reported(&process, "store", &[&address]).await;
    redis.restart().await;
    until_ready(&process).await;
}

#[tokio::test]
async fn an_error_about_an_invalid_url_says_how_to_write_it() {
    let encode = "encode `@`, `/`, `#` and `%` in the password";
    let cases = [
        ("RECADERO_AMQP_URL", "amqp://u:p@ss/w#rd:%@host/v", encode),
        ("RECADERO_REDIS_URL", "redis://u:p@ss/w#rd:%@host/0", encode),
        ("RECADERO_REDIS_URL", "redis-sentinel://u:p@ss/w#rd:%@host:1/main", encode),
        ("RECADERO_AMQP_URL", "amqp://host/", "/%2f"),
    ];
    for (name, url, hint) in cases {
        let (status, output) = run(&["serve"], &[(name, url), ("RECADERO_ADMIN_TOKENS", ADMIN_TOKEN)]).await;
        assert_eq!((status, output.trim_end().lines().count()), (2, 1), "{url}: {output}");
        assert!(output.contains(hint) && !output.contains("w#rd"), "{url}: {output}");
    }
}

#[tokio::test]
async fn client_certificates_are_checked_at_startup() {
    let ca = crate::rig::ca::Ca::new();
    let (one, other) = (ca.issue("one"), ca.issue("other"));
    let directory = tempfile::tempdir().unwrap();
    let not_pem = directory.path().join("text");
    std::fs::write(&not_pem, "not PEM").unwrap();
    let not_pem = not_pem.to_str().unwrap();
    let cases: &[(&str, &str, &str, &str)] = &[
        (one.certificate(), other.key(), "client-key-file", "is not the key of the client certificate"),
        (one.certificate(), one.certificate(), "client-key-file", "no private key"),
        (not_pem, one.key(), "client-cert-file", "no certificate in PEM"),
        (one.certificate(), "", "client-key-file", "is missing"),
        ("", one.key(), "client-cert-file", "is missing"),
        (one.certificate(), "/nonexistent/key", "client-key-file", "cannot be read"),
        (one.certificate(), one.key(), "client-cert-file", "without TLS"),
    ];
    for server in ["AMQP", "REDIS"] {
        for (certificate, key, option, why) in cases {
            let [certificate_variable, key_variable] =
                ["CERT", "KEY"].map(|what| format!("RECADERO_{server}_CLIENT_{what}_FILE"));
            let variables = [
                (certificate_variable.as_str(), *certificate),
                (&key_variable, *key),
                ("RECADERO_ADMIN_TOKENS", ADMIN_TOKEN),
            ];
            let (status, output) = run(&["serve"], &variables).await;
            assert_eq!((status, output.trim_end().lines().count()), (2, 1), "{variables:?}: {output}");
            let option = format!("--{}-{option}", server.to_lowercase());
            assert!(output.contains(&option) && output.contains(why), "{variables:?}: {output}");
        }
    }
}
