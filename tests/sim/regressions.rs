//! Scenarios that once violated an invariant.
//!
//! `regressions.txt` lists seeds. A change of [`Scenario::from_seed`] gives a seed another scenario, so the scenarios
//! that must not get lost are written out here, in reduced form.

use crate::receivers::Behaviour;
use recadero_core::attempts::egress::{Cause, Fault, Stage};

use crate::network::Ways;
use crate::process::LostReply;
use crate::scenario::{Action, Profile, Role, Scenario};
use crate::trace::{Rate, TraceEvent};
use crate::{assert_no_violation, run};

/// One endpoint, one process and no actions.
pub fn empty_scenario() -> Scenario {
    Scenario {
        profile: Profile::Plain,
        seed: 0,
        partitions: 2,
        is_cluster: false,
        slots: vec![Role::All],
        jitter: true,
        quota_limit: 30,
        quota_window_s: 1_800,
        quota_per_endpoint: false,
        recovery_s: Vec::new(),
        gentle_enable: true,
        holds: false,
        backlog_events: 100_000,
        backlog_bytes: 64 << 20,
        backlog_age_s: 72 * 3_600,
        log_age_s: None,
        memory_max: None,
        endpoints: vec![(0, 1)],
        actions: Vec::new(),
        leave_disabled: false,
        leave_without_plan: false,
        small_workspace: None,
    }
}

#[test]
fn seeds_that_once_failed_violate_no_invariant() {
    for line in include_str!("regressions.txt").lines().filter(|line| !line.starts_with('#')) {
        let recorded = line.split_whitespace().next().unwrap();
        assert_no_violation(&match recorded.split_once(':') {
            Some((profile, seed)) => Scenario::new(profile.parse().unwrap(), seed.parse().unwrap()),
            None => Scenario::from_seed(recorded.parse().unwrap()),
        });
    }
}

/// The plan keeps an event from its lane. After the correction, a later event is published, and then the first one again.
pub fn published_again_with_the_plan() -> Scenario {
    let publish = Action::Publish { workspace: 0, contacts: vec![None] };
    let actions = vec![
        (0, Action::ChangePlan { workspace: 0, entitled: false }),
        (5_000, publish.clone()),
        (10_000, Action::ChangePlan { workspace: 0, entitled: true }),
        (15_000, publish),
        (20_000, Action::PublishDuplicate { back: 1 }),
    ];
    Scenario { actions, ..empty_scenario() }
}

#[test]
fn an_event_that_the_plan_has_kept_from_its_lane_arrives_when_it_is_published_again() {
    let scenario = published_again_with_the_plan();
    assert_no_violation(&scenario);
    let received = crate::run(&scenario).0.into_iter().filter_map(|entry| match entry.event {
        crate::trace::TraceEvent::RequestReceived { event, .. } => Some(event),
        _ => None,
    });
    assert_eq!(received.collect::<Vec<_>>(), ["e1", "e0"]);
}

/// A deliverer without partitions polls without sending a request. It treated these polls as replies from the store,
/// and so forgot the outage. It then claimed the lane before the outcome of the last attempt was recorded.
#[test]
fn after_an_outage_an_outcome_is_recorded_before_its_lane_is_claimed() {
    for late_ms in (0..2_000).step_by(50) {
        let scenario = Scenario {
            slots: vec![Role::All; 3],
            actions: vec![
                (0, Action::SetBehaviour { endpoint: 0, behaviour: Behaviour::Hangs }),
                (3_212, Action::Publish { workspace: 0, contacts: vec![None, None] }),
                (106_000 + late_ms, Action::StoreOutage { for_ms: 20_000 }),
            ],
            ..empty_scenario()
        };
        assert_no_violation(&scenario);
    }
}

/// A process that was paused had seen only the end of the outage, and took it for a short one.
#[test]
fn after_an_outage_a_process_that_was_paused_waits_for_the_outcomes_of_others() {
    for (slot, late_ms) in (0..3).flat_map(|slot| (0..2_000).step_by(100).map(move |late_ms| (slot, late_ms))) {
        let scenario = Scenario {
            slots: vec![Role::All; 3],
            actions: vec![
                (0, Action::SetBehaviour { endpoint: 0, behaviour: Behaviour::Hangs }),
                (2_000, Action::Pause { slot, steps: 0, for_ms: 18_000 + late_ms }),
                (3_212, Action::Publish { workspace: 0, contacts: vec![None, None] }),
                (5_000, Action::StoreOutage { for_ms: 17_000 + late_ms }),
            ],
            ..empty_scenario()
        };
        assert_no_violation(&scenario);
    }
}

/// An attempt begins just before an outage that is longer than its lease. The outage ends after 25 seconds.
fn attempt_before_outage(fault: (u64, Action)) -> Scenario {
    let mut actions = vec![
        (0, Action::SetBehaviour { endpoint: 0, behaviour: Behaviour::Hangs }),
        (3_212, Action::Publish { workspace: 0, contacts: vec![None] }),
        (5_000, Action::StoreOutage { for_ms: 20_000 }),
        (40_000, Action::Publish { workspace: 0, contacts: vec![None] }),
        fault,
    ];
    actions.sort_by_key(|(at_ms, _)| *at_ms);
    Scenario { slots: vec![Role::All; 2], actions, ..empty_scenario() }
}

#[test]
fn after_an_outage_nothing_is_repeated_although_commits_fail_several_more_times() {
    for slot in 0..2 {
        let replies = vec![LostReply::NotApplied; 10];
        assert_no_violation(&attempt_before_outage((24_000, Action::LoseReplies { slot, replies })));
    }
}

#[test]
fn a_process_that_starts_right_after_an_outage_waits_for_the_outcomes_of_others() {
    for slot in 0..2 {
        assert_no_violation(&attempt_before_outage((1, Action::Crash { slot, steps: 0, down_ms: 25_000 })));
    }
}

/// Five workspaces work. During the outage, only one has events, and they fill the store.
pub fn full_store_in_a_total_outage() -> Scenario {
    let publish = |workspace, events| Action::Publish { workspace, contacts: vec![Some(1); events] };
    let fault = Fault { stage: Stage::Connect, cause: Cause::Refused };
    let mut actions: Vec<_> = (0..5).map(|workspace| (1_000, publish(workspace, 1))).collect();
    actions.push((10_000, Action::Cut { ways: Ways::All, fault, for_ms: 60_000 }));
    actions.extend((11..31).map(|second| (second * 1_000, publish(0, 10))));
    let endpoints = (0..5).map(|workspace| (workspace, 1)).collect();
    Scenario { endpoints, actions, memory_max: Some(20_000), ..empty_scenario() }
}

#[test]
fn a_total_egress_outage_evicts_no_event() {
    assert_no_violation(&full_store_in_a_total_outage());
}

/// An endpoint is enabled with a backlog while its receiver still fails.
pub fn enabled_too_early() -> Scenario {
    let actions = vec![
        (0, Action::SetBehaviour { endpoint: 0, behaviour: Behaviour::Status(500) }),
        (0, Action::Disable { endpoint: 0 }),
        (1_000, Action::Publish { workspace: 0, contacts: vec![Some(1); 9] }),
        (5_000, Action::Enable { endpoint: 0, discard: false }),
        (60_000, Action::SetBehaviour { endpoint: 0, behaviour: Behaviour::Healthy }),
    ];
    Scenario { actions, ..empty_scenario() }
}

#[test]
fn failures_at_the_lowest_pace_do_not_slow_down_a_gentle_start() {
    assert_no_violation(&enabled_too_early());
}

/// A receiver answers 429 twice, accepts some events, and then fails in another way.
pub fn throttled_then_failing() -> Scenario {
    let behave = |behaviour| Action::SetBehaviour { endpoint: 0, behaviour };
    let publish = || Action::Publish { workspace: 0, contacts: vec![Some(1); 9] };
    let actions = vec![
        (0, behave(Behaviour::Status(429))),
        (1_000, publish()),
        (62_000, behave(Behaviour::Healthy)),
        (200_000, behave(Behaviour::Status(500))),
        (201_000, publish()),
        (220_000, behave(Behaviour::Healthy)),
    ];
    Scenario { actions, ..empty_scenario() }
}

#[test]
fn only_repeated_429s_set_and_lower_the_pace_of_a_receiver() {
    assert_no_violation(&throttled_then_failing());
}

/// A receiver accepts some events, and then answers only 429 for five minutes.
pub fn working_then_refusing() -> Scenario {
    let behave = |behaviour| Action::SetBehaviour { endpoint: 0, behaviour };
    let publish = || Action::Publish { workspace: 0, contacts: vec![Some(1); 9] };
    let actions = vec![
        (1_000, publish()),
        (10_000, behave(Behaviour::Status(429))),
        (11_000, publish()),
        (311_000, behave(Behaviour::Healthy)),
    ];
    Scenario { actions, ..empty_scenario() }
}

#[test]
fn the_429s_of_a_working_receiver_use_no_attempts_for_a_minute() {
    assert_no_violation(&working_then_refusing());
}

/// An event fails three times with a 500.
pub fn one_failed_event() -> Scenario {
    let behave = |behaviour| Action::SetBehaviour { endpoint: 0, behaviour };
    let publish = Action::Publish { workspace: 0, contacts: vec![Some(1)] };
    let actions = vec![(0, behave(Behaviour::Status(500))), (1_000, publish), (150_000, behave(Behaviour::Healthy))];
    Scenario { actions, ..empty_scenario() }
}

#[test]
fn only_retries_after_a_429_are_spread() {
    assert_no_violation(&one_failed_event());
}

/// A disabled endpoint gets single events at a limit that is high enough to have a slack.
pub fn full_backlog() -> Scenario {
    let publish = |events| Action::PublishMany { workspace: 0, events, contacts: 8, bytes: 0 };
    let mut actions = vec![(0, Action::Disable { endpoint: 0 }), (1_000, publish(198))];
    actions.extend((20..32).map(|second| (second * 1_000, publish(1))));
    Scenario { actions, backlog_events: 200, endpoints: vec![(0, 4)], ..empty_scenario() }
}

#[test]
fn a_full_backlog_drops_in_groups_and_keeps_close_to_its_limit() {
    assert_no_violation(&full_backlog());
}

/// Some events are delivered at once, and others after they have waited beyond the age limit of the log. All rows expire.
pub fn expiring_log() -> Scenario {
    let publish = || Action::Publish { workspace: 0, contacts: vec![Some(1); 3] };
    let actions = vec![
        (1_000, publish()),
        (10_000, Action::Disable { endpoint: 0 }),
        (11_000, publish()),
        (150_000, Action::Enable { endpoint: 0, discard: false }),
        (400_000, publish()),
    ];
    Scenario { actions, log_age_s: Some(120), ..empty_scenario() }
}

#[test]
fn payloads_expire_with_their_rows() {
    assert_no_violation(&expiring_log());
}

/// A rate keeps an endpoint behind for 85 minutes. It is disabled for ten of them, and its process crashes once.
pub fn long_delay() -> Scenario {
    let minutes = |count: u64| count * 60_000;
    let actions = vec![
        (0, Action::ChangeRate { endpoint: 0, rate: Some(Rate { events: 1, per_seconds: 60, burst: 1 }) }),
        // In odd seconds the process lacks a resource for some events, and that time would not count.
        (2_000, Action::PublishMany { workspace: 0, events: 150, contacts: 8, bytes: 0 }),
        (minutes(20), Action::Disable { endpoint: 0 }),
        (minutes(30), Action::Enable { endpoint: 0, discard: false }),
        (minutes(50), Action::Crash { slot: 0, steps: 0, down_ms: 5_000 }),
        (minutes(85), Action::ChangeRate { endpoint: 0, rate: None }),
    ];
    Scenario { actions, partitions: 1, ..empty_scenario() }
}

#[test]
fn a_long_delay_causes_one_warning_after_an_hour_of_sending() {
    let (trace, violations) = run(&long_delay());
    assert_eq!(violations, []);
    let is_warning =
        |event: &TraceEvent| matches!(event, TraceEvent::NoticeSent { id, .. } if id.starts_with("delayed-"));
    let minutes: Vec<_> = trace.iter().filter(|entry| is_warning(&entry.event)).map(|it| it.at_ms / 60_000).collect();
    assert!(matches!(minutes[..], [71..=74]), "{minutes:?}");
}

/// A bot filter answers 200 to two bursts, between which the process crashes.
pub fn bot_filter() -> Scenario {
    let burst = || Action::PublishMany { workspace: 0, events: 20, contacts: 8, bytes: 0 };
    let actions = vec![
        (0, Action::SetBehaviour { endpoint: 0, behaviour: Behaviour::Challenges }),
        (1_000, burst()),
        (20_000, Action::Crash { slot: 0, steps: 0, down_ms: 5_000 }),
        (40_000, burst()),
    ];
    Scenario { actions, partitions: 1, ..empty_scenario() }
}

#[test]
fn a_bot_filter_that_answers_200_causes_one_warning() {
    let (trace, violations) = run(&bot_filter());
    assert_eq!(violations, []);
    let is_warning =
        |event: &TraceEvent| matches!(event, TraceEvent::NoticeSent { id, .. } if id.starts_with("swallowed-"));
    assert!(trace.iter().any(|entry| is_warning(&entry.event)));
}
