//! The specification of a report: facts, and the state, the cause and the next step that follow from them.

mod given;

use self::given::{CAPTCHA, Given, HOUR, MINUTE, PAGE, SECOND, given};
use super::blame::Standing;
use super::delay::CatchUp::{InMs, Never, Unknown};
use super::remedies::Remedy;
use crate::reporting::delay_warnings::Finding;
use crate::reporting::notice::DisableReason::{Gone, Manual, Quota, Unverified};
use crate::settings::body_format::BodyFormat::{Slack, Teams};

/// Each line is `state cause next_step`, with `-` for what a report lacks.
#[track_caller]
fn check(table: Vec<(&str, Given)>) {
    let mut wrong = Vec::new();
    for (line, (expected, facts)) in table.into_iter().enumerate() {
        let (full, listed) = (facts.summary(), facts.as_read_for_a_list().summary());
        if full != expected || listed != expected {
            wrong.push(format!("line {}: expected `{expected}`, got `{full}`, and in a list `{listed}`", line + 1));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
#[rustfmt::skip]
fn an_endpoint_that_works() {
    check(vec![
        ("new - test",          given()),
        ("new - -",             given().tested(200)),
        ("healthy - -",         given().answered(200)),
        ("healthy - -",         given().answered_with(200, PAGE)),
        ("healthy - -",         given().accepting(202).answered_with(202, PAGE)),
        ("healthy - -",         given().answered(200).waiting(5, SECOND)),
        ("dropped - resend",    given().answered(200).dropped(3)),
        ("dropped - -",         given().answered(200).dropped(3).resending()),
        ("dropped - resend",    given().answered(200).lost(3, true)),
        ("healthy - -",         given().answered(200).lost(3, false)),
        ("excluding - -",       given().answered(200).excluding(7)),
        ("postponed - -",       given().answered(200).waiting(5, MINUTE).in_our_outage()),
        ("paused - -",          given().answered(500).dropped(1).paused()),
    ]);
}

#[test]
#[rustfmt::skip]
fn an_endpoint_that_fails() {
    let retrying = |status| given().answered(status).retried().waiting(6, 10 * SECOND);
    let dropping = |status| given().answered(status).given_up().dropped(1);
    check(vec![
        ("retrying server_error test",       retrying(500)),
        ("retrying - -",                     given().answered(200).waiting(6, SECOND).with_retrying_lane()),
        ("failing gateway test",             retrying(503).in_outage()),
        ("failing server_error test",        dropping(500)),
        ("failing not_found change_url",     dropping(404)),
        ("failing not_found test",           dropping(404).changed()),
        ("failing - test",                   dropping(404).moved()),
        ("failing server_error test",        given().answered(200).tested(500)),
        ("failing queued accept_status",     dropping(202)),
        ("failing queued test",              dropping(202).without_response()),
        ("failing bot_filter test",          given().answered_with(202, CAPTCHA).given_up().dropped(1)),
        ("failing other_format change_format", dropping(400).at("https://hooks.slack.com/services/T/B/s")),
        // A repair shows at once, and leads to what the receiver has missed.
        ("dropped - resend",                 dropping(500).tested(200)),
        ("dropped - resend",                 dropping(503).in_outage().tested(200)),
        ("retrying - -",                     retrying(503).in_outage().tested(200)),
        ("dropped - resend",                 dropping(202).changed().accepting(202)),
        ("retrying - -",                     retrying(202).changed().accepting(202)),
        ("failing - test",                   dropping(500).tested(200).changed()),
        ("failing - resend",                 dropping(500).tested_with(200, PAGE)),
    ]);
}

#[test]
#[rustfmt::skip]
fn an_endpoint_that_is_disabled() {
    let after = |status| given().answered(status).waiting(9, HOUR).dropped(7).disabled(Quota);
    check(vec![
        ("disabled-manually - enable",                           given().answered(200).disabled(Manual)),
        ("disabled-manually gateway test",                       given().answered(503).disabled(Manual)),
        ("unverified - enable",                                  given().disabled(Unverified)),
        ("unverified - change_format",                           given().at("https://hooks.slack.com/services/T/B/s").disabled(Unverified)),
        ("disabled-automatically gateway test",                  after(503)),
        ("disabled-automatically gateway test",                  after(503).tested(503)),
        ("disabled-automatically - enable",                      after(503).tested(200)),
        ("disabled-automatically - test",                        after(503).tested(200).changed()),
        ("disabled-automatically - test",                        after(200)),
        ("disabled-automatically - test",                        given().disabled(Quota)),
        ("disabled-automatically - enable",                      after(202).changed().accepting(202)),
        ("disabled-automatically gone change_url",               given().answered(410).disabled(Gone)),
        ("disabled-automatically too_many set_rate",             after(429)),
        ("disabled-automatically previous_secret finish_rotation", after(401).rotating()),
    ]);
}

#[test]
#[rustfmt::skip]
fn a_receiver_that_limits_its_requests_has_one_state_and_one_step() {
    let backlog = || given().delivering(20).waiting(500, MINUTE);
    check(vec![
        ("limited too_many set_rate",   given().answered(429).retried().in_outage().waiting(590, SECOND)),
        ("limited too_many set_rate",   backlog().refused(31 * SECOND)),
        ("limited too_many set_rate",   backlog().refused(5 * MINUTE).at_found_pace(8)),
        ("limited too_many set_rate",   backlog().answered(429).retried().in_outage().at_found_pace(8)),
        ("limited too_many set_rate",   backlog().answered(429).retried().in_outage().tested(200)),
        ("limited too_many lower_rate", backlog().at_rate(20, 1).refused(SECOND)),
        ("limited too_many -",          backlog().refused(31 * SECOND).on_busy_host()),
        ("limited too_many -",          backlog().answered(429).retried().in_outage().changed()),
        // It ends with the backlog, with a rate that the receiver allows, and with another failure.
        ("healthy - -",                 given().delivering(20).refused(SECOND).at_found_pace(8)),
        ("healthy - -",                 backlog().refused(31 * SECOND).changed().at_rate(10, 1)),
        ("failing gateway test",        backlog().at_found_pace(8).answered(503).retried().in_outage()),
        ("failing too_many set_rate",   given().answered(429).given_up().dropped(1).in_outage()),
    ]);
}

#[test]
#[rustfmt::skip]
fn an_endpoint_that_is_behind() {
    let slow = |events, age_ms| given().delivering(100).waiting(events, age_ms);
    let channel = || given().chat(Teams).delivering(100).waiting(28, 2 * MINUTE);
    check(vec![
        ("healthy - -",                     slow(3_000, 5 * SECOND)),
        ("healthy - -",                     slow(50, MINUTE)),
        ("behind slow_receiver -",          slow(3_000, 20 * SECOND)),
        ("behind slow_receiver speed_up",   slow(50_000, 20 * SECOND)),
        ("behind own_rate speed_up",        slow(100, 20 * SECOND).at_rate(1, 60)),
        ("dropped - resend",                slow(3_000, 20 * SECOND).dropped(3)),
        ("behind slow_receiver speed_up",   slow(50_000, 20 * SECOND).dropped(3)),
        ("behind chat_limit speed_up",      channel().dropped(14).overflowing()),
        ("behind chat_limit speed_up",      channel().answered(429).retried().in_outage()),
        ("retrying - -",                    given().chat(Slack).answered(429).retried().in_outage().waiting(1, SECOND)),
    ]);
    assert_eq!(channel().dropped(14).overflowing().report().remedies, [Remedy::FewerEvents]);
}

#[test]
#[rustfmt::skip]
fn a_backlog_is_only_hopeless_while_late_events_keep_arriving() {
    // 6,000 events wait. In each of two periods of 30 seconds, 600 have left.
    let backlog = |age_ms, arrivals, silence_ms| given().delivering(1).waiting(6_000, age_ms).measured(600, arrivals, silence_ms);
    for (line, (facts, catch_up)) in [
        (backlog(2 * MINUTE, [0, 0], MINUTE),               InMs(5 * MINUTE)),
        (backlog(2 * MINUTE, [300, 300], 0),                InMs(10 * MINUTE)),
        (backlog(2 * MINUTE, [597, 597], 0),                Never),
        (backlog(2 * MINUTE, [900, 900], 0),                Never),
        (backlog(40 * SECOND, [900, 900], 0),               Unknown),
        // The burst has ended, with and without other events behind it.
        (backlog(2 * MINUTE, [900, 900], 6 * SECOND),       InMs(5 * MINUTE)),
        (backlog(2 * MINUTE, [3_000, 300], 0),              InMs(10 * MINUTE)),
        (given().delivering(1).waiting(6_000, 2 * MINUTE),  Unknown),
    ].into_iter().enumerate() {
        assert_eq!(facts.report().delay.unwrap().catch_up, catch_up, "line {}", line + 1);
    }
    assert_eq!(backlog(2 * MINUTE, [900, 900], 0).summary(), "behind - speed_up");
    let one_busy_lane = given().delivering(100).waiting(6_000, MINUTE).measured(600, [0, 0], MINUTE);
    assert_eq!(one_busy_lane.report().delay.unwrap().wait_ms, Some(10 * MINUTE));
}

#[test]
#[rustfmt::skip]
fn an_endpoint_that_was_disabled_for_the_failures_of_another() {
    let bystander = |culprit| given().delivering(10).answered(503).disabled(Quota).sharing_quota(1, 30, culprit);
    let dead = || Some(given().answered(500));
    check(vec![
        ("disabled-automatically shared_quota test",   bystander(dead())),
        ("disabled-automatically shared_quota test",   bystander(None)),
        ("disabled-automatically shared_quota enable", bystander(dead()).tested(200)),
        ("disabled-automatically not_found change_url", bystander(dead()).tested(404)),
        ("disabled-automatically gateway test",        given().answered(503).disabled(Quota).sharing_quota(1, 30, dead())),
        ("disabled-automatically gateway test",        given().delivering(10).answered(503).disabled(Quota).sharing_quota(11, 20, dead())),
    ]);
    for (culprit, standing) in [
        (dead(), Standing::Failing),
        (Some(given().answered(500).tested(200)), Standing::Repaired),
        (Some(given().answered(200)), Standing::Repaired),
        (Some(given().answered(500).disabled(Quota)), Standing::Disabled),
        (None, Standing::Deleted),
    ] {
        assert_eq!(bystander(culprit).report().blame.unwrap().standing, standing);
    }
}

#[test]
#[rustfmt::skip]
fn events_that_a_bot_filter_has_swallowed_stay_missing_until_they_are_resent() {
    let swallowing = || given().answered_with(200, CAPTCHA).swallowed(HOUR, MINUTE);
    check(vec![
        ("failing bot_filter test", swallowing()),
        ("failing bot_filter test", swallowing().tested_with(200, CAPTCHA)),
        ("dropped - resend",        swallowing().tested(200)),
        ("dropped - resend",        swallowing().answered(200)),
        ("dropped - resend",        swallowing().answered(200).replayed(HOUR, 30 * MINUTE)),
        ("dropped - resend",        swallowing().answered(200).replayed(30 * MINUTE, 0)),
        ("healthy - -",             swallowing().answered(200).replayed(HOUR, MINUTE)),
        ("healthy - -",             swallowing().answered(200).replayed(HOUR, MINUTE).replayed(SECOND, 0)),
        ("healthy - -",             given().answered(200).swallowed(200 * HOUR, 199 * HOUR)),
    ]);
}

#[test]
#[rustfmt::skip]
fn only_a_delay_of_its_own_counts_towards_the_warning() {
    let slow = |events| given().delivering(100).waiting(events, 2 * HOUR);
    for (line, (facts, finding)) in [
        (slow(50_000),                                     Finding::Lasting),
        (slow(3_000),                                      Finding::Passing),
        (slow(3).answered(503).retried().in_outage(),      Finding::Lasting),
        (slow(50_000).in_our_outage(),                     Finding::Blameless),
        (slow(50_000).silent_for(MINUTE),                  Finding::Blameless),
        (slow(50_000).disabled(Manual),                    Finding::Blameless),
        // Its receiver would take six seconds, but we send slowly.
        (given().delivering(1).waiting(6_000, HOUR).measured(10, [10, 10], 0), Finding::Blameless),
    ].into_iter().enumerate() {
        assert_eq!(facts.report().delay_finding(), finding, "line {}", line + 1);
    }
}
