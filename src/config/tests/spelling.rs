//! Variants of values, and the examples in help and errors.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use recadero_core::parsing::text::all_invisible;

use super::*;

fn described(pairs: &[(&str, &str)]) -> String {
    format!("{:?}", with(pairs).map_err(|error| error.to_string()))
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(40), ..ProptestConfig::default() })]

    #[test]
    fn margins_and_quotation_marks_make_no_difference(
        (name, value) in prop::sample::select(VALUES.iter().flat_map(|(name, valid, _)| valid.iter().map(|it| (*name, *it))).collect::<Vec<_>>()),
        margin in proptest::string::string_regex(&format!("[ \t\r\n\u{a0}{}]{{0,2}}", all_invisible())).unwrap(), quote in "[\"']?",
    ) {
        prop_assume!(!["redis-password", "console-name", "admin-tokens", "token-keys"].contains(&name));
        let variant = format!("{margin}{quote}{value}{quote}{margin}");
        prop_assert_eq!(described(&[(name, &variant)]), described(&[(name, value)]));
    }
}

#[test]
fn letter_case_makes_no_difference_where_it_has_one_meaning() {
    for (name, variant, clean) in [
        ("roles", "API, Router", "api,router"),
        ("allow-http", "True", "true"),
        ("console-spanish", "es-es", "es-ES"),
        ("redis-url", "REDIS://h", "redis://h"),
        ("allow-ports", "ALL", "all"),
        ("backlog-max-age", "72H 5Min", "72h 5m"),
        ("max-event-bytes", "1mib", "1MiB"),
    ] {
        assert_eq!(described(&[(name, variant)]), described(&[(name, clean)]));
    }
    assert!(with(&[("quota-window", "30M")]).expect_err("months").problem.ends_with("M means months, and m minutes"));
}

#[test]
fn durations_are_a_list_if_a_unit_repeats() {
    let seconds =
        |text| with(&[("retry-delays", text)]).map(|it| it.policy.retry_delays.iter().map(Duration::as_secs).collect());
    for (text, expected) in
        [("1s 1s 1s", &[1, 1, 1][..]), ("30 s 1m 2m", &[30, 60, 120]), ("1m 30s", &[90]), ("1m30s, 2m", &[90, 120])]
    {
        assert_eq!(seconds(text), Ok(expected.to_vec()), "{text}");
    }
    assert!(
        seconds("1m 30s 1m 30s").expect_err("ambiguous").problem.contains("separate several durations with commas")
    );
}

#[test]
fn a_value_that_works_as_it_is_stays_and_is_warned_of() {
    let options = ServeOptions::from_pairs([
        ("admin-tokens", TOKEN),
        ("redis-password", "\"sw0rdfish\""),
        ("retry-delays", "30s 1m"),
    ]);
    let settings = options.check().expect("valid");
    assert!(settings.store.urls[0].reveal().contains("%22sw0rdfish%22"));
    assert_eq!(settings.policy.retry_delays, [Duration::from_secs(90)]);
    let warnings = options.warnings();
    assert_eq!(
        warnings.iter().map(ConfigError::flag).collect::<Vec<_>>(),
        [Some("redis-password"), Some("retry-delays")]
    );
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
