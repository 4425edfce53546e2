use std::ffi::OsStr;
use std::fs;

use clap::{Args, FromArgMatches};

use self::values::VALUES;
use super::*;

mod preset;
mod spelling;
mod values;

const TOKEN: &str = "0123456789abcdef0123456789abcdef";
const PASSWORD: &str = "sw0rdfish";

/// Validates these options together with an admin token, which the api role requires.
fn with(pairs: &[(&str, &str)]) -> Result<Settings, ConfigError> {
    ServeOptions::from_pairs([("admin-tokens", TOKEN)].into_iter().chain(pairs.iter().copied())).check()
}

fn parse(arguments: &[&str]) -> Result<ServeOptions, clap::Error> {
    let command = ServeOptions::augment_args(clap::Command::new("serve").no_binary_name(true));
    ServeOptions::from_arg_matches(&command.try_get_matches_from(arguments)?)
}

/// The name, environment variable and default of every option.
fn definitions() -> impl Iterator<Item = (String, String, Option<String>)> {
    let command = options::Serve::augment_args(clap::Command::new("serve"));
    let text = |text: &OsStr| text.to_str().expect("UTF-8").to_owned();
    let definitions = command.get_arguments().map(|option| {
        let (name, variable) = (option.get_long().expect("a flag"), option.get_env().expect("a variable"));
        (name.to_owned(), text(variable), option.get_default_values().first().map(|default| text(default)))
    });
    definitions.collect::<Vec<_>>().into_iter()
}

#[test]
fn an_invalid_value_is_an_error_of_one_line_that_names_the_option() {
    let names: Vec<_> = VALUES.iter().map(|(name, ..)| *name).collect();
    assert_eq!(names, definitions().map(|(name, ..)| name).collect::<Vec<_>>(), "a row for every option");
    for ((_, variable, _), (name, valid, invalid)) in definitions().zip(VALUES) {
        for value in *valid {
            assert!(with(&[(name, value)]).is_ok(), "--{name} {value}: {:?}", with(&[(name, value)]).err());
        }
        assert!(!invalid.is_empty() || ["redis-password", "console-name"].contains(name), "{name}");
        for value in *invalid {
            let error = with(&[(name, value)]).expect_err(value).to_string();
            assert!(error.starts_with(&format!("--{name} ({variable}): ")), "{error}");
            assert!(!error.contains('\n'), "{error}");
        }
    }
}

#[test]
fn an_error_says_what_is_expected() {
    let too_many = "a,".repeat(257);
    let problems = [
        ("durability", "disc", r#"invalid value "disc": expected one of memory, disk, replica, auto"#),
        ("timeout", "5", r#"invalid value "5": expected a duration from 1ms to 5m; add a unit, as in 5s"#),
        ("max-event-bytes", "17MiB", r#"invalid value "17MiB": expected a size from 1 B to 16.0 MiB"#),
        ("amqp-queues", "two", r#"invalid value "two": expected a whole number from 1 to 256"#),
        ("extra-event-types", &too_many, "the list has 257 entries; the maximum is 256"),
    ];
    for (name, value, problem) in problems {
        assert_eq!(with(&[(name, value)]).expect_err(value).problem, problem);
    }
}

#[test]
fn durations_and_sizes_have_units() {
    let duration = |text| with(&[("backlog-max-age", text)]).expect("valid").policy.limits.backlog_age.as_millis();
    assert_eq!(
        ["250ms", "5s", "30m", "72h", "7d", "1h 30m"].map(duration),
        [250, 5_000, 1_800_000, 259_200_000, 604_800_000, 5_400_000]
    );
    let size = |text| with(&[("backlog-max-bytes", text)]).expect("valid").policy.limits.backlog_bytes;
    assert_eq!(["262144", "512KiB", "64MiB", "2GiB"].map(size), [262_144, 512 << 10, 64 << 20, 2 << 30]);
}

#[test]
fn the_defaults_are_the_default_policy() {
    let settings = with(&[]).expect("valid");
    // A program that sets the limits of a `Policy` gets no more than those.
    assert_eq!(settings.policy, Policy::default());
    assert_eq!(settings.roles, Roles { router: true, deliverer: true, api: true, notifier: true });
    assert_eq!((settings.store.partitions, settings.store.durability), (64, Durability::Auto));
    assert_eq!((settings.egress.guard.allow_http, settings.egress.guard.allow_ports), (false, None));
    assert!(settings.mail.is_none());
}

#[test]
fn an_empty_value_is_treated_as_unset() {
    for (name, ..) in definitions().filter(|(name, ..)| name != "admin-tokens") {
        assert!(with(&[(&name, "")]).is_ok(), "{name}");
    }
    assert_eq!(with(&[("timeout", " ")]).expect("valid").policy.timeout, Duration::from_secs(5));
}

#[test]
fn the_api_role_requires_an_admin_token() {
    let error = ServeOptions::from_pairs([]).check().expect_err("no token").to_string();
    assert!(error.starts_with("--admin-tokens (RECADERO_ADMIN_TOKENS): is missing"), "{error}");
    assert!(ServeOptions::from_pairs([("roles", "router,deliverer,notifier")]).check().is_ok());
}

#[test]
fn an_invalid_combination_is_an_error() {
    let option = |pairs: &[(&str, &str)]| with(pairs).expect_err("invalid combination").option;
    assert_eq!(option(&[("smtp-url", "smtp://mail:25")]), "--mail-from (RECADERO_MAIL_FROM)");
    assert_eq!(option(&[("http-addr", "0.0.0.0:9464")]), "--http-addr (RECADERO_HTTP_ADDR)");
    assert_eq!(option(&[("ops-addr", "0.0.0.0:8080")]), "--ops-addr (RECADERO_OPS_ADDR)");
    let mail = with(&[("smtp-url", "smtp://u:p@mail:25"), ("mail-from", "a@b.example")]).expect("valid").mail;
    assert_eq!(mail.expect("mail").from.to_string(), "a@b.example");
}

#[test]
fn event_types_are_only_for_plans_with_webhooks() {
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("types.yaml");
    fs::write(&path, "event_types: [{event_type: message.sent, plans: [enterprise]}]").expect("written");
    let options = |plans| with(&[("event-types-file", path.to_str().expect("UTF-8")), ("entitled-plans", plans)]);
    let settings = options("advanced,enterprise").expect("valid");
    assert_eq!(settings.event_types.description("message.sent").expect("described").plans, ["enterprise"]);
    let error = options("advanced").expect_err("enterprise does not include webhooks").to_string();
    let expected = "--event-types-file (RECADERO_EVENT_TYPES_FILE): message.sent: the plan enterprise does not include";
    assert!(error.starts_with(expected), "{error}");
}

#[test]
fn a_user_and_password_of_their_own_are_inserted_into_the_url() {
    const RAW: &str = "p@ss/w#rd%, \u{e9}";
    const ENCODED: &str = "a%40b:p%40ss%2Fw%23rd%25%2C%20%C3%A9";
    let settings = with(&[
        ("amqp-url", "amqps://mq:5671/%2f"),
        ("amqp-username", "a@b"),
        ("amqp-password", RAW),
        ("redis-url", "redis://h1:1,redis://h2:2"),
        ("redis-username", "a@b"),
        ("redis-password", RAW),
        ("smtp-url", "smtp://mail"),
        ("smtp-username", "a@b"),
        ("smtp-password", RAW),
        ("mail-from", "a@b.example"),
    ]);
    let settings = settings.expect("valid");
    assert_eq!(settings.amqp.url.reveal(), format!("amqps://{ENCODED}@mq:5671/%2f"));
    let urls: Vec<_> = settings.store.urls.iter().map(Sensitive::reveal).collect();
    assert_eq!(urls, [format!("redis://{ENCODED}@h1:1"), format!("redis://{ENCODED}@h2:2")]);
    let without_user = with(&[("redis-url", "redis-sentinel://h:1/main"), ("redis-password", "p")]).expect("valid");
    assert_eq!(without_user.store.urls[0].reveal(), "redis-sentinel://:p@h:1/main");
}

#[test]
fn a_password_in_the_url_and_in_an_option_is_an_error() {
    for (server, url) in [("amqp", "amqp://u:p@h"), ("redis", "redis://:p@h"), ("smtp", "smtp://u:p@h")] {
        let [url_option, username, password] =
            ["url", "username", "password"].map(|option| format!("{server}-{option}"));
        let options = [(&*url_option, url), (&*username, "u"), (&*password, PASSWORD), ("mail-from", "a@b.example")];
        let error = with(&options).expect_err(server).to_string();
        assert!(error.starts_with(&format!("--{password} ")) && error.contains("remove one"), "{error}");
        assert!(!error.contains(PASSWORD), "{error}");
    }
}

#[test]
fn urls_tokens_and_keys_can_be_read_from_a_file() {
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("tokens");
    fs::write(&path, format!("{TOKEN}\nfedcba9876543210fedcba9876543210\n")).expect("written");
    let path = path.to_str().expect("UTF-8");
    let settings = ServeOptions::from_pairs([("admin-tokens-file", path)]).check().expect("valid");
    assert_eq!(settings.admin_tokens.len(), 2);
    assert_eq!(settings.admin_tokens[0].reveal(), TOKEN);

    let both = ServeOptions::from_pairs([("admin-tokens-file", path), ("admin-tokens", TOKEN)]).check();
    let both = both.expect_err("both are set").to_string();
    let expected =
        "--admin-tokens (RECADERO_ADMIN_TOKENS): RECADERO_ADMIN_TOKENS and RECADERO_ADMIN_TOKENS_FILE are both set";
    assert!(both.starts_with(expected), "{both}");

    let missing = ServeOptions::from_pairs([("admin-tokens-file", "/nonexistent")]).check();
    let missing = missing.expect_err("missing").to_string();
    assert!(missing.contains("\"/nonexistent\" cannot be read"), "{missing}");
    fs::write(path, "x".repeat(100_000)).expect("written");
    assert!(ServeOptions::from_pairs([("admin-tokens-file", path)]).check().is_err());
}

#[test]
fn a_file_of_certificates_is_read_and_validated() {
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("ca.pem");
    let root = rcgen::generate_simple_self_signed(["ca.example".to_owned()]).expect("a certificate").cert.pem();
    fs::write(&path, &root).expect("written");
    let settings = with(&[("ca-file", path.to_str().expect("UTF-8"))]).expect("valid");
    assert_eq!(settings.egress.extra_roots, Some(root.into_bytes()));
    fs::write(&path, "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n").expect("written");
    assert!(with(&[("ca-file", path.to_str().expect("UTF-8"))]).is_err());
}

#[test]
fn errors_and_debug_output_contain_no_secret() {
    let invalid = [
        ("amqp-url", format!("amq://u:{PASSWORD}@h")),
        ("amqp-url", format!("amqp://u:{PASSWORD}@h?heartbeat={PASSWORD}")),
        ("redis-url", format!("redis://u:{PASSWORD}@h/x")),
        ("redis-url", format!("http://u:{PASSWORD}@h")),
        ("redis-url", format!("redis-sentinel://u:{PASSWORD}@h/x")),
        ("admin-tokens", PASSWORD.to_owned()),
        ("token-keys", PASSWORD.to_owned()),
        ("egress-proxy", format!("socks5://u:{PASSWORD}@h")),
        ("smtp-url", format!("mail://u:{PASSWORD}@h")),
        ("public-url", format!("https://u:{PASSWORD}@h")),
        ("otel-exporter-otlp-endpoint", format!("grpc://u:{PASSWORD}@h")),
    ];
    for (name, value) in invalid {
        let error = with(&[(name, &value)]).expect_err(name).to_string();
        assert!(!error.contains(PASSWORD), "{error}");
    }
    let settings = with(&[
        ("amqp-url", &format!("amqp://u:{PASSWORD}@h")),
        ("redis-url", &format!("redis://u:{PASSWORD}@h")),
        ("egress-proxy", &format!("http://u:{PASSWORD}@h")),
        ("smtp-url", &format!("smtp://u:{PASSWORD}@h")),
        ("mail-from", "a@b.example"),
    ]);
    let debug = format!("{:?}", settings.expect("valid"));
    assert!(!debug.contains(PASSWORD) && !debug.contains(TOKEN), "{debug}");
}

#[test]
fn the_maximum_timeout_lies_between_the_timeout_and_the_grace_of_a_shutdown() {
    let longest = |pairs: &[(&str, &str)]| with(pairs).expect("valid").policy.longest_timeout().as_secs();
    assert_eq!(longest(&[]), 5);
    assert_eq!(longest(&[("timeout", "60s")]), 60, "the grace limits only a maximum that is set");
    assert_eq!(longest(&[("timeout-max", "20s")]), 20);
    assert_eq!(longest(&[("timeout-max", "60s"), ("shutdown-grace", "60s")]), 60);
    let error = |max| with(&[("timeout-max", max)]).expect_err(max).to_string();
    assert!(error("4s").contains("less than --timeout, which is 5s"), "{}", error("4s"));
    assert!(error("21s").contains("raise RECADERO_SHUTDOWN_GRACE to 21s"), "{}", error("21s"));
}

#[test]
fn flags_are_parsed_and_an_unknown_flag_is_an_error() {
    let options =
        parse(&["--admin-tokens", TOKEN, "--timeout=250ms", "--allow-http", "--declare", "false", "--log", ""]);
    let settings = options.expect("known flags").check().expect("valid");
    assert_eq!(settings.policy.timeout, Duration::from_millis(250));
    assert!(settings.egress.guard.allow_http && !settings.declare);
    assert_eq!(settings.log.filter, "info");
    let error = parse(&["--time-out", "5s"]).err().expect("unknown");
    assert_eq!(error.exit_code(), 2);
}

#[test]
fn a_retention_without_a_unit_is_taken_for_days_or_hours() {
    let error = with(&[("archive-retention", "90")]).expect_err("no unit");
    assert!(error.problem.ends_with("add a unit, as in 90d or 90h"), "{error}");
}

#[test]
fn an_unencoded_smtp_password_gets_a_hint() {
    for url in ["smtp://u:pass/word@mail:587", "smtp://u:pass#word@mail", "smtps://u:12?word@mail"] {
        let error = with(&[("smtp-url", url), ("mail-from", "a@b.example")]).expect_err(url);
        assert!(error.problem.contains("RECADERO_SMTP_PASSWORD") && !error.problem.contains("word@"), "{error}");
    }
    // The first URL is valid, with the host `u` and the port 12.
    for (url, is_doubtful) in [("smtp://u:12/word@mail", true), ("smtp://u@corp:p%2Fw@mail/name.example", false)] {
        let doubts = ServeOptions::from_pairs([("smtp-url", url)]).doubts();
        assert_eq!(doubts.iter().any(|doubt| doubt.problem.contains("%2F")), is_doubtful, "{url}");
    }
}

#[test]
fn the_url_of_the_archive_can_come_from_a_file() {
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, "file:///var/lib/archive\n").expect("written");
    let settings = with(&[("archive-url-file", file.path().to_str().expect("UTF-8"))]).expect("valid");
    assert_eq!(settings.archive.expect("an archive").to_string(), "file:///var/lib/archive");
    let command = ServeOptions::augment_args(clap::Command::new("serve"));
    assert!(command.get_arguments().any(|option| option.get_env() == Some("RECADERO_ARCHIVE_URL_FILE".as_ref())));
}

#[test]
fn the_help_lists_every_option_with_its_variable_and_default() {
    let mut command = ServeOptions::augment_args(clap::Command::new("serve"));
    let help = command.render_long_help().to_string();
    for (name, variable, default) in definitions() {
        assert!(help.contains(&format!("--{name}")), "{name}");
        assert!(help.contains(&format!("[env: {variable}]")), "{name}");
        assert!(default.is_none_or(|default| help.contains(&format!("[default: {default}]"))), "{name}");
    }
    for option in command.get_arguments().filter(|option| option.get_env().is_some() && !option.is_hide_set()) {
        assert!(option.is_hide_env_values_set(), "the help contains the value of {:?}", option.get_env());
    }
    command.debug_assert();
}

#[test]
fn an_error_of_a_server_names_the_option_that_it_mentions() {
    let option = |text: &str| ConfigError::reported("redis-url", text).option;
    assert_eq!(option("8 partitions; RECADERO_PARTITIONS is fixed"), "--partitions (RECADERO_PARTITIONS)");
    assert_eq!(option("RECADERO_REDIS_URL_X and RECADERO_NOTHING"), "--redis-url (RECADERO_REDIS_URL)");
}

#[test]
fn an_override_replaces_a_value_and_the_file_it_came_from() {
    let options = ServeOptions::from_pairs([("redis-url-file", "/nonexistent"), ("timeout", "1s")]);
    let options = options.with([("redis-url", "redis://127.0.0.1:1"), ("timeout", "2s")]);
    let environment: Vec<_> = options.environment().collect();
    let expected = [("RECADERO_REDIS_URL", "redis://127.0.0.1:1"), ("RECADERO_TIMEOUT", "2s")];
    assert_eq!(environment, expected.map(|(name, value)| (name.to_owned(), OsStr::new(value))));
}
