//! Variants of values, and the examples in help and errors.

use super::*;

fn described(pairs: &[(&str, &str)]) -> String {
    format!("{:?}", with(pairs).map_err(|error| error.to_string()))
}

fn valid_values() -> impl Iterator<Item = (&'static str, &'static str)> {
    VALUES.iter().flat_map(|(name, valid, _)| valid.iter().map(|value| (*name, *value)))
}

#[test]
fn white_space_around_a_value_makes_no_difference() {
    for (name, value) in valid_values() {
        assert_eq!(described(&[(name, &format!(" \t{value}\u{a0}\r\n"))]), described(&[(name, value)]), "{name}");
    }
}

#[test]
fn quotation_marks_and_invisible_characters_are_refused_with_the_name_of_the_option() {
    let is_literal = |name: &str| name.ends_with("-username") || name.ends_with("-password");
    for (name, value) in
        valid_values().filter(|(name, _)| !is_literal(name) && !["console-name", "token-keys"].contains(name))
    {
        for variant in [format!("\"{value}\""), format!("\u{200b}{value}")] {
            assert_eq!(with(&[(name, &variant)]).expect_err(&variant).flag(), Some(name), "{variant}");
        }
    }
}

fn has_choices(name: &str) -> bool {
    let command = options::Serve::augment_args(clap::Command::new("serve"));
    command.get_arguments().any(|option| option.get_long() == Some(name) && !option.get_possible_values().is_empty())
}

#[test]
fn letter_case_makes_no_difference_where_it_has_one_meaning() {
    for (name, variant, clean) in [
        ("roles", "API, Router", "api,router"),
        ("allow-http", "True", "true"),
        ("console-spanish", "es-es", "es-ES"),
        ("allow-ports", "ALL", "all"),
        ("preset", "General", "general"),
        ("max-event-bytes", "1mib", "1MiB"),
    ] {
        assert_eq!(described(&[(name, variant)]), described(&[(name, clean)]));
    }
    for (name, value) in valid_values().filter(|(name, _)| has_choices(name)) {
        assert_eq!(described(&[(name, &value.to_uppercase())]), described(&[(name, value)]), "{name}");
    }
    assert!(with(&[("quota-window", "30M")]).expect_err("months").problem.ends_with("M means months, and m minutes"));
}

#[test]
fn durations_in_a_list_need_commas() {
    let seconds =
        |text| with(&[("retry-delays", text)]).map(|it| it.policy.retry_delays.iter().map(Duration::as_secs).collect());
    assert_eq!(seconds("1m30s, 2m"), Ok(vec![90, 120]));
    for text in ["30s 60s", "1m 30s", "10s,30s 1m"] {
        assert!(seconds(text).expect_err(text).problem.contains("commas between the durations"), "{text}");
    }
}

#[test]
fn a_password_keeps_its_quotation_marks_and_is_warned_of() {
    let options = ServeOptions::from_pairs([("admin-tokens", TOKEN), ("redis-password", "\"sw0rdfish\"")]);
    let settings = options.check().expect("valid");
    assert!(settings.store.urls[0].reveal().contains("%22sw0rdfish%22"));
    let warnings = options.warnings();
    assert_eq!(warnings.iter().map(ConfigError::flag).collect::<Vec<_>>(), [Some("redis-password")]);
    assert!(!format!("{warnings:?}").contains(PASSWORD));
}

#[test]
fn the_examples_in_help_and_errors_are_valid() {
    let mut tried = 0;
    for option in options::Serve::augment_args(clap::Command::new("serve")).get_arguments() {
        let name = option.get_long().expect("a flag");
        let error = with(&[(name, "?=?=?")]).err().map(|error| error.problem).unwrap_or_default();
        for text in [error, option.get_help().map(ToString::to_string).unwrap_or_default()] {
            let Some((_, rest)) = text.split_once("such as ").or(text.split_once("write it like ")) else { continue };
            let examples = rest.split("; ").next().and_then(|rest| rest.split(", ").next()).unwrap_or_default();
            for example in examples.split(" or ") {
                assert_eq!(with(&[("http-addr", "127.0.0.1:0"), (name, example)]).err(), None, "{text}");
                tried += 1;
            }
        }
    }
    assert!(tried >= 25, "{tried}");
}
