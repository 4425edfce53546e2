//! Applies the same random operations to two stores. All results must be equal, and so must the contents at the end.
//!
//! There are few workspaces, endpoints and events, and the limits are low, so the operations interfere with each other.
//! Time advances past retries, leases and windows.
//!
//! `RECADERO_DIFF_PROFILE`, `RECADERO_DIFF_SEED` and `RECADERO_DIFF_OPS` select another run. A difference is printed with
//! the command that repeats it. `RECADERO_DIFF_TRACE` prints the operations that contain a text, such as the id of an endpoint.
//!
//! What the trait does not define is not compared: the order of equal elements and of ready lanes, and the number of
//! steps in a round of maintenance.
//!
//! A profile selects the features of a run, and `profile.rs` says which one a seed has by default. For a longer run:
//!
//! ```sh
//! export RECADERO_DIFF_PROFILE=Archive RECADERO_DIFF_SEED=7027 RECADERO_DIFF_OPS=50000
//! cargo test --profile long-tests --features testing --test it the_memory_store_and_the_redis_store_agree
//! ```
//!
//! The stores must agree on any seed. This tries 100 random ones:
//!
//! ```sh
//! RECADERO_DIFF_FRESH=100 cargo test --features testing --test it -- --ignored --nocapture the_stores_agree_on_fresh_seeds
//! ```

mod apply;
mod batches;
mod bug_seeds;
mod compare;
mod fast_paths;
mod generate;
mod incidents;
mod journal;
mod lua_bugs;
mod profile;
mod replays;
mod slow_time;
mod spill;

use std::panic::AssertUnwindSafe;
use std::time::Duration;

use futures_util::FutureExt as _;
use recadero_core::settings::policy::{ArchivePolicy, GoneRule, Limits, Policy, Quota, QuotaScope};

use self::compare::Run;
use self::profile::Profile;
use super::backends::{Open, open_memory, open_redis};

/// The number of operations in a run, unless `RECADERO_DIFF_OPS` is set.
const OPS: u64 = 12_000;

/// The seed, unless `RECADERO_DIFF_SEED` is set.
const SEED: u64 = 61;

/// A seed in which endpoints are taken over from another sender.
const HANDOVER_SEED: u64 = 2;

/// At least one of these seeds must detect a wrong store. They are odd, because odd seeds use the quota scope
/// `workspace`.
const MUTATION_SEEDS: [u64; 8] = [SEED, 15, 1, 7, 17, 9, 23, 35];

const MINUTE: Duration = Duration::from_secs(60);

/// A policy whose limits the operations reach.
fn policy(profile: Profile, seed: u64) -> Policy {
    let scope = if seed.is_multiple_of(2) { QuotaScope::Endpoint } else { QuotaScope::Workspace };
    // A borrower reaches fifty times one of its limits, or moves around both plain ones.
    let (backlog_events, backlog_bytes) = match (profile, seed % 3) {
        (Profile::Borrowing, 0) => (1, 30),
        (Profile::Borrowing, _) => (4, 900),
        (Profile::LongBacklogs, _) => (100, 1 << 20),
        (Profile::Moves, _) => (30, 4_000),
        _ => (12, 1_800),
    };
    let mut archive = ArchivePolicy { holds_backlogs: profile.spills(seed), ..ArchivePolicy::default() };
    if archive.holds_backlogs {
        archive.retention = 90 * MINUTE;
        archive.extends_backlog_age = seed % 3 != 2;
    }
    Policy {
        timeout_max: profile.has_timeouts().then_some(MINUTE),
        archive: profile.has_archive().then_some(archive),
        backlog_borrow: profile == Profile::Borrowing,
        memory_max: (profile == Profile::Borrowing).then_some(1 << 30),
        retry_delays: vec![MINUTE / 2, MINUTE],
        quota: Quota { limit: if profile == Profile::Throttled { 30 } else { 4 }, window: 10 * MINUTE, scope },
        recovery: vec![MINUTE, 5 * MINUTE],
        limits: Limits {
            endpoints: 4,
            backlog_events,
            backlog_bytes,
            backlog_age: if profile == Profile::Delays { 6_000 * MINUTE } else { 30 * MINUTE },
            dropped_events: 6,
            dropped_retention: 20 * MINUTE,
            log_attempts: 10,
            log_events: 7,
            log_age: 45 * MINUTE,
            log_payloads: 3,
            // After a step back, the stores may forget an id at different times.
            dedupe_window: if profile.steps_clock() { 9_000_000 * MINUTE } else { 8 * MINUTE },
        },
        ..Policy::default()
    }
}

/// Parts of results that a default run must contain. Otherwise the operations do not cover enough.
const EXPECTED_RESULTS: &[&str] = &[
    "Next(",
    "Idle",
    "Ready",
    "Waiting {",
    "Held",
    "Lost",
    "Gone",
    "Leased(",
    "pre_leases: [PreLease",
    "configs: [(LaneId",
    "Unavailable",
    "Stored",
    "Duplicate",
    "conflicts: [0",
    "Unmatched",
    "Outdated",
    "routings: [(",
    "has_more: true",
    "disabled: true",
    "dropped: true",
    "BacklogEvents",
    "BacklogBytes",
    "BacklogAge",
    "Discarded",
    "Retries",
    "Partial",
    "stored_until: [(",
    "Conflict",
    "LimitReached",
    "Missing",
    "Draining",
    "resend: true",
    "retry_cycle: 2",
    "attempt: 3",
    "generation: 3",
    "Suspect",
    "Paused",
    "kind: Disabled",
    "kind: Enabled",
    "kind: Warning",
    "reason: \"recovered\"",
    "reason: Gone",
    "reason: Unverified",
    "probe: Some(Probe { lane: Some(",
    "excused: true",
    "witness: Some(",
    "ramp: Some(Ramp { per_minute: 120",
    "kind: Dropped",
    "eviction_candidates: [EvictionCandidate",
    "Evicted { freed_bytes: 1",
    "behind: 1",
    "is_warned: Ok(true)",
    "HistoryCut { rows: 2",
    "payloads: 2, freed_bytes",
    "spare_failures: 1",
    "cut_ms: Some",
    "tries: 1",
    "state: Dropped(BacklogAge)",
    "state: Skipped(Unsubscribed)",
    "signed_ms: 0",
    "ErasedData { waiting_events: 1",
    "exhausted: true",
    "reason: \"dropped\"",
    "reason: \"expiring\"",
    "restored: 2",
    "progress: Below(",
    "progress: Leased",
    "gone: 1",
];

/// The same for a run with [`HANDOVER_SEED`].
const HANDOVER_RESULTS: &[&str] = &["handover Ok(More(", "handover Ok(Done(2", "handover Ok(Leased"];

/// The same for a run with batches.
const BATCH_RESULTS: &[&str] =
    &["}, Follower {", "), events: 4 })", "config_version: 0, batch: Some(", "HistoryCut { rows: 3"];

/// The same for a run in which the clock steps.
const CLOCK_RESULTS: &[&str] = &["clock_step_ms: Some(-", "clock_step_ms: Some(3", "has_shortened_waits: true"];

/// The same for a run with timeouts of endpoints.
const TIMEOUT_RESULTS: &[&str] = &["renewed Ok(true)", "renewed Ok(false)"];

/// The same for a run with chat channels.
const CHAT_RESULTS: &[&str] = &["format: Slack", "Some(429)"];

/// The same for a run with addresses for notices.
const ADDRESS_RESULTS: &[&str] =
    &["addresses Ok(Stored)", "addresses Ok(Outdated)", "addresses Ok(NoWorkspace)", "kind: Confirmation"];

/// The same for a run with many 429s.
const THROTTLED_RESULTS: &[&str] = &["per_minute: 60, delivered: 0", "per_minute: 240, delivered", "provoked: true"];

/// The same for a run in which events stay late.
const DELAY_RESULTS: &[&str] = &["id: \"delayed-", "cause: Some(Swallowed)"];

/// The same for a run with postponed lanes.
const POSTPONEMENT_RESULTS: &[&str] = &["postponed Ok([true])", "postponed Ok([false])"];

/// The same for a run in which backlogs borrow.
const BORROWING_RESULTS: &[&str] = &["took back Ok(Evicted { freed_bytes: 2", "BacklogBytes"];

/// The same for a run in which backlogs move.
const MOVE_RESULTS: &[&str] = &["progress: More", "progress: Leased, ready", "progress: Done, ready: [LaneId"];

/// The same for a run with an archive.
const JOURNAL_RESULTS: &[&str] = &[
    "is_first_part: false",
    "Attempted {",
    "Dropped { workspace",
    "Nothing",
    "Some(Gap {",
    "subject: Workspace",
    "of_deleted_workspaces: [0",
    "more: true",
    "archived None",
    "archived Some([LaneId",
];

/// The same for a run in which backlogs spill.
const SPILL_RESULTS: &[&str] = &[
    "spillable: [Spillable",
    "refilled None",
    "absent: 0, ready: [LaneId",
    "absent: 2",
    "shrunk 2",
    "is_spilled: true",
    "[DiscardedSpill {",
    "cause: Some(Aging)",
];

/// The same for a run with incidents.
const INCIDENT_RESULTS: &[&str] = &[
    "put 1 ahead Ok(true)",
    "put 0 ahead Ok(true)",
    "put 0 ahead Ok(false)",
    "put 2 ahead Ok(false)",
    "paused_since_ms: Some",
    "waited_ms: 100,",
    "state: Skipped(Recalled)",
    "action: EndpointRecovered",
    "Some(429)",
    "BacklogAge",
];

/// The same for a run with replays.
const REPLAY_RESULTS: &[&str] =
    &["stepped None", "stepped Some(", "queued: [QueuedCopy", "withdrawn Ok(0)", "withdrawn Ok(3)"];

fn setting(name: &str, default: u64) -> u64 {
    let text = std::env::var(name).unwrap_or_default();
    if text.is_empty() { default } else { text.parse().unwrap_or_else(|_| panic!("{name} is not a number: {text}")) }
}

#[tokio::test]
async fn two_memory_stores_agree_and_the_operations_cover_every_result() {
    let run = Run::selected();
    let both = (&open_memory as &Open, policy(run.profile, run.seed));
    let compared = run.compare(both.clone(), both, EXPECTED_RESULTS).await;
    let missing = compared.unwrap_or_else(|difference| panic!("{difference}"));
    println!("results that never occurred: {missing:?}");
    let is_default = run == Run::new(Profile::Plain, SEED, OPS);
    assert!(!is_default || missing.is_empty(), "the operations do not cover every result");
}

/// Compares the memory store with Redis. Each of the `expected` texts must occur in a result.
async fn assert_stores_agree(run: Run, expected: &[&'static str]) {
    assert_eq!(compare_stores(run, expected).await, [] as [&str; 0], "these results never occurred");
}

/// Fails if the stores differ. Returns the `expected` texts that no result has.
async fn compare_stores(run: Run, expected: &[&'static str]) -> Vec<&'static str> {
    let memory = (&open_memory as &Open, policy(run.profile, run.seed));
    let redis = (&open_redis as &Open, policy(run.profile, run.seed));
    run.compare(memory, redis, expected).await.unwrap_or_else(|difference| panic!("{difference}"))
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_stores_agree_on_batches() {
    // Not every run has every result, and any change of a rule alters which. So runs follow each other until all have occurred.
    let mut missing = BATCH_RESULTS.to_vec();
    for seed in 100..110 {
        missing = compare_stores(Run::new(Profile::Batches, seed, OPS / 2), &missing).await;
        if missing.is_empty() {
            return;
        }
    }
    panic!("these results never occurred: {missing:?}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_stores_agree_on_steps_of_the_clock() {
    assert_stores_agree(Run::new(Profile::ClockSteps, 200, OPS / 2), CLOCK_RESULTS).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_stores_agree_on_addresses_for_notices() {
    assert_stores_agree(Run::new(Profile::Addresses, 770, OPS / 2), ADDRESS_RESULTS).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_stores_agree_on_chat_channels() {
    assert_stores_agree(Run::new(Profile::Chat, 780, OPS / 2), CHAT_RESULTS).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_stores_agree_on_the_pace_of_receivers_that_answer_429() {
    assert_stores_agree(Run::new(Profile::Throttled, 790, OPS / 2), THROTTLED_RESULTS).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_stores_agree_on_warnings_of_delays() {
    assert_stores_agree(Run::new(Profile::Delays, 820, OPS / 2), DELAY_RESULTS).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_stores_agree_on_timeouts_of_endpoints() {
    assert_stores_agree(Run::new(Profile::Timeouts, 300, OPS / 2), TIMEOUT_RESULTS).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_stores_agree_on_postponed_lanes() {
    assert_stores_agree(Run::new(Profile::Postponements, 900, OPS / 2), POSTPONEMENT_RESULTS).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_stores_agree_on_borrowed_memory() {
    for seed in Profile::Borrowing.seeds().take(2) {
        assert_stores_agree(Run::new(Profile::Borrowing, seed, OPS / 4), BORROWING_RESULTS).await;
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_stores_agree_on_the_slack_of_full_backlogs() {
    assert_stores_agree(Run::new(Profile::LongBacklogs, 850, OPS / 8), &["BacklogEvents"]).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_stores_agree_on_moves() {
    assert_stores_agree(Run::new(Profile::Moves, 830, OPS / 3), MOVE_RESULTS).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_stores_agree_on_journals() {
    assert_stores_agree(Run::new(Profile::Archive, 400, OPS / 2), JOURNAL_RESULTS).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_stores_agree_on_spilled_backlogs() {
    let mut missing = SPILL_RESULTS.to_vec();
    for seed in Profile::Spill.seeds().take(2) {
        missing = compare_stores(Run::new(Profile::Spill, seed, OPS / 2), &missing).await;
    }
    assert_eq!(missing, [] as [&str; 0], "these results never occurred");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_stores_agree_on_incidents() {
    for seed in Profile::Incidents.seeds().take(2) {
        assert_stores_agree(Run::new(Profile::Incidents, seed, OPS / 2), INCIDENT_RESULTS).await;
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_stores_agree_on_replays() {
    for seed in Profile::Replays.seeds().take(2) {
        assert_stores_agree(Run::new(Profile::Replays, seed, OPS / 2), REPLAY_RESULTS).await;
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_stores_agree_on_handovers() {
    assert_stores_agree(Run::new(Profile::Plain, HANDOVER_SEED, OPS / 2), HANDOVER_RESULTS).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_stores_agree_on_what_is_due() {
    for seed in Profile::Visits.seeds().take(3) {
        assert_stores_agree(Run::new(Profile::Visits, seed, OPS / 2), &[]).await;
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_memory_store_and_the_redis_store_agree() {
    assert_stores_agree(Run::selected(), &[]).await;
}

/// The profiles take turns. By default, each gets one seed.
#[ignore = "takes some minutes, and is different each time"]
#[tokio::test]
async fn the_stores_agree_on_fresh_seeds() {
    let count = setting("RECADERO_DIFF_FRESH", Profile::ALL.len() as u64);
    let profiles = Profile::ALL.into_iter().cycle().skip(rand::random_range(0..Profile::ALL.len()));
    let mut failures = Vec::new();
    for (number, profile) in (1..=count).zip(profiles) {
        let run = Run::new(profile, rand::random::<u32>().into(), setting("RECADERO_DIFF_OPS", OPS));
        // The panic prints the difference.
        let has_passed = AssertUnwindSafe(assert_stores_agree(run, &[])).catch_unwind().await.is_ok();
        println!("{number}/{count} {profile:?} {}: {}", run.seed, if has_passed { "ok" } else { "FAILED" });
        if !has_passed {
            failures.push(run.command());
        }
    }
    assert!(failures.is_empty(), "{} of {count} seeds have failed:\n{}", failures.len(), failures.join("\n"));
}

#[tokio::test]
async fn a_store_with_one_wrong_value_is_detected() {
    type Change = fn(&mut Policy);
    let mutations: &[(&str, Change)] = &[
        ("timeout", |policy| policy.timeout += Duration::from_secs(1)),
        ("plans", |policy| policy.plans.entitled.truncate(1)),
        ("recovery", |policy| policy.recovery[0] += MINUTE),
        ("gentle_enable", |policy| policy.gentle_enable = false),
        ("gone", |policy| policy.gone = GoneRule::Fail),
        ("quota.limit", |policy| policy.quota.limit += 1),
        ("quota.window", |policy| policy.quota.window += MINUTE),
        ("quota.scope", |policy| policy.quota.scope = QuotaScope::Endpoint),
        ("limits.endpoints", |policy| policy.limits.endpoints += 1),
        ("limits.backlog_events", |policy| policy.limits.backlog_events -= 1),
        ("limits.backlog_bytes", |policy| policy.limits.backlog_bytes -= 1),
        ("limits.backlog_age", |policy| policy.limits.backlog_age += MINUTE),
        ("limits.dropped_events", |policy| policy.limits.dropped_events -= 1),
        ("limits.dropped_retention", |policy| policy.limits.dropped_retention += MINUTE),
        ("limits.log_attempts", |policy| policy.limits.log_attempts -= 1),
        ("limits.log_events", |policy| policy.limits.log_events -= 1),
        ("limits.log_age", |policy| policy.limits.log_age += MINUTE),
        ("limits.log_payloads", |policy| policy.limits.log_payloads -= 1),
        ("limits.dedupe_window", |policy| policy.limits.dedupe_window += MINUTE),
    ];
    for (name, change) in mutations {
        let mut detected = false;
        for seed in MUTATION_SEEDS {
            let (correct, mut wrong) = (policy(Profile::Plain, seed), policy(Profile::Plain, seed));
            change(&mut wrong);
            let run = Run::new(Profile::Plain, seed, OPS);
            if run.compare((&open_memory, correct), (&open_memory, wrong), &[]).await.is_err() {
                detected = true;
                break;
            }
        }
        assert!(detected, "a store with a different {name} is not detected");
    }
}
