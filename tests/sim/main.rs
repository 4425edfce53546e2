//! A deterministic simulation of the service: the real intake, delivery and notification code, in up to three
//! processes, on one thread and on virtual time.
//!
//! A seed determines a [`scenario`]: what publishers, receivers and API clients do, and which faults occur. The
//! [`simulation`] runs it and records a [`trace`]. The same seed always gives the same trace, byte for byte. The
//! checker in [`check`] reads only the trace and reports every violation of an invariant.
//!
//! # What is simulated
//!
//! - [`store`]: the memory store, with lost replies, operations that take effect late, and outages
//! - [`broker`]: one RabbitMQ queue with a single active consumer, redelivery and disconnects
//! - [`receivers`]: customers' endpoints that are healthy, slow, failing, overloaded, hanging, unreachable or gone
//! - [`process`]: crashes, pauses, graceful stops, delays and wrong clocks
//! - [`workload`]: published events, including invalid and duplicate ones, and changes through the API
//! - [`interventions`]: an operator's pauses and recalls
//!
//! A scenario's [`Profile`] adds features such as batches or an archive.
//!
//! # What is checked
//!
//! [`check::Invariant`] lists the invariants. Two other tests
//! use the same simulations:
//!
//! - [`mutations`] switches on the deliberate [`bugs`] one by one. Each must violate an invariant.
//! - [`replay`] applies the store's operations to Redis, which must give the same replies.
//!
//! # Reproducing a failure
//!
//! If a seed fails, the test [shrinks](shrink) its scenario and prints the smallest one that violates the same
//! invariant, with its trace. Add the seed to `regressions.txt`. To run other seeds, or to print the trace of one:
//!
//! ```sh
//! RECADERO_SIM_SEEDS=5000..9000 cargo test --features testing --test sim other_seeds -- --ignored --nocapture
//! RECADERO_SIM_SHOW=17 cargo test --features testing --test sim print_seed -- --ignored --nocapture
//! ```
//!
//! With `RECADERO_SIM_PROFILE=Archive`, both use that profile. Record such a seed as `Archive:17`.
//!
//! The end of a range is excluded. A `--release` build simulates about 60 histories per second. A seed's scenario can
//! change when the generator does, so add important scenarios as tests to `regressions.rs`.

// Tests may panic.
#![allow(clippy::unwrap_used)]

mod archive;
mod batches;
mod broker;
mod bugs;
mod check;
mod interventions;
mod mutations;
mod network;
mod op_log;
mod process;
mod receivers;
mod regressions;
mod replay;
#[path = "../it/rig/redis_only.rs"]
mod rig;
mod scenario;
mod shrink;
mod simulation;
mod store;
mod trace;
mod workload;

use std::ops::Range;

use check::{QuotaSettings, Settings, Violation};
use scenario::{Profile, Scenario};
use trace::Entry;

/// Runs a scenario. Returns its trace and the violations in it.
fn run(scenario: &Scenario) -> (Vec<Entry>, Vec<Violation>) {
    let trace = simulation::run(scenario);
    if scenario.profile == Profile::Spill {
        let violations = check::spill::check(&trace);
        return (trace, violations);
    }
    if scenario.profile == Profile::Incidents {
        let violations = check::incidents::check(&trace);
        return (trace, violations);
    }
    if scenario.profile == Profile::Replays {
        let violations = check::replays::check(&trace);
        return (trace, violations);
    }
    let quota = QuotaSettings {
        limit: scenario.quota_limit,
        window_ms: scenario.quota_window_s * 1000,
        per_endpoint: scenario.quota_per_endpoint,
    };
    let settings = Settings {
        quota,
        retry_after_max_s: simulation::RETRY_AFTER_MAX.as_secs(),
        recovery_s: scenario.recovery_s.clone(),
        gentle_enable: scenario.gentle_enable,
        holds: scenario.holds,
        backlog_events: scenario.backlog_events * if scenario.profile == Profile::Borrowing { 50 } else { 1 },
        backlog_bytes: scenario.backlog_bytes,
        backlog_age_ms: scenario.backlog_age_s * 1000,
        logs_expire: scenario.log_age_s.is_some(),
        memory_max: scenario.memory_max,
        small_workspace: scenario.small_workspace.map(|number| workload::workspace_id(number).to_string()),
    };
    let violations = check::check(settings, &trace);
    (trace, violations)
}

/// Describes a failure by the smallest scenario that violates the same invariant.
fn report(scenario: &Scenario, violation: &Violation) -> String {
    let fails = |scenario: &Scenario| run(scenario).1.iter().any(|other| other.invariant == violation.invariant);
    let smallest = shrink::shrink(scenario, fails);
    let (trace, violations) = run(&smallest);
    let violations: String =
        violations.iter().map(|it| format!("{:?} at {}: {}\n", it.invariant, it.at, it.text)).collect();
    let (seed, scenario, trace) = (scenario.seed, smallest.format(), trace::format(&trace));
    format!("seed {seed} violates an invariant\n\n{scenario}\n{trace}\n{violations}")
}

fn assert_no_violation(scenario: &Scenario) {
    if let Some(violation) = run(scenario).1.first() {
        panic!("{}", report(scenario, violation));
    }
}

fn check_seeds(seeds: impl Iterator<Item = u64>) {
    seeds.for_each(|seed| assert_no_violation(&Scenario::from_seed(seed)));
}

#[test]
fn a_few_seeds_of_each_kind_violate_no_invariant() {
    check_seeds(Profile::ALL.into_iter().flat_map(|profile| profile.seeds().skip(1).take(3)));
}

#[cfg_attr(not(feature = "testing"), ignore = "many seeds: run tests/run --all")]
#[test]
fn the_same_seed_gives_the_same_trace() {
    for seed in (0..20)
        .chain(Profile::Batches.seeds().take(5))
        .chain(Profile::Neighbours.seeds().take(3))
        .chain(Profile::Archive.seeds().take(4))
        .chain(Profile::Egress.seeds().take(4))
    {
        let scenario = Scenario::from_seed(seed);
        let (first, second) = (simulation::run(&scenario), simulation::run(&scenario));
        assert_eq!(trace::format(&first), trace::format(&second), "seed {seed}");
    }
}

/// Divides the seeds among several tests, which run in parallel.
macro_rules! shards {
    ($seeds:expr; $($name:ident $shard:literal),+ $(,)?) => {
        $(
            #[cfg_attr(not(feature = "testing"), ignore = "many seeds: run tests/run --all")]
            #[test]
            fn $name() {
                check_seeds(Iterator::skip($seeds, $shard).step_by(8));
            }
        )+
    };
}

mod a_thousand_seeds_violate_no_invariant {
    use super::check_seeds;

    shards!(0..1_000; shard_1 0, shard_2 1, shard_3 2, shard_4 3, shard_5 4, shard_6 5, shard_7 6, shard_8 7);
}

mod seeds_with_batches_violate_no_invariant {
    use super::{Profile, check_seeds};

    shards!(Profile::Batches.seeds().take(240); shard_1 0, shard_2 1, shard_3 2, shard_4 3, shard_5 4, shard_6 5, shard_7 6, shard_8 7);
}

mod seeds_with_chat_channels_violate_no_invariant {
    use super::{Profile, check_seeds};

    shards!(Profile::Chat.seeds().take(80); shard_1 0, shard_2 1, shard_3 2, shard_4 3, shard_5 4, shard_6 5, shard_7 6, shard_8 7);
}

mod seeds_with_spilled_backlogs_violate_no_invariant {
    use super::{Profile, check_seeds};

    shards!((0..128).map(|n| Profile::Spill.seeds().start + n / 8 + n % 8 * 16); shard_1 0, shard_2 1, shard_3 2, shard_4 3, shard_5 4, shard_6 5,
        shard_7 6, shard_8 7);
}

#[test]
fn seeds_with_stopped_replays_violate_no_invariant() {
    let seeds = Profile::Replays.seeds().take(24);
    check_seeds(seeds.clone());
    let withdraws = |entry: &Entry| matches!(entry.event, trace::TraceEvent::CopyWithdrawn { .. });
    assert!(run(&Scenario::from_seed(seeds.min().unwrap())).0.iter().any(withdraws));
}

mod seeds_with_incidents_violate_no_invariant {
    use super::{Profile, check_seeds};

    // Each shard has consecutive seeds, because their last bits choose how routers append.
    shards!((0..256).map(|n| Profile::Incidents.seeds().start + n / 8 + n % 8 * 32); shard_1 0, shard_2 1, shard_3 2, shard_4 3, shard_5 4, shard_6 5, shard_7 6, shard_8 7);
}

mod seeds_with_timeouts_violate_no_invariant {
    use super::{Profile, check_seeds};

    shards!(Profile::Timeouts.seeds().take(120); shard_1 0, shard_2 1, shard_3 2, shard_4 3, shard_5 4, shard_6 5, shard_7 6, shard_8 7);
}

mod seeds_with_an_archive_violate_no_invariant {
    use super::{Profile, check_seeds};

    // Each shard has consecutive seeds, because their last bits choose the rules of the archive.
    shards!((0..160).map(|n| Profile::Archive.seeds().start + n / 8 + n % 8 * 20); shard_1 0, shard_2 1, shard_3 2, shard_4 3, shard_5 4, shard_6 5, shard_7 6, shard_8 7);
}

mod seeds_with_egress_outages_violate_no_invariant {
    use super::{Profile, check_seeds};

    // Each shard has consecutive seeds, because their last bits choose what fails.
    shards!((0..128).map(|n| Profile::Egress.seeds().start + n / 8 + n % 8 * 16); shard_1 0, shard_2 1, shard_3 2, shard_4 3, shard_5 4, shard_6 5, shard_7 6, shard_8 7);
}

mod seeds_with_borrowed_memory_violate_no_invariant {
    use super::{Profile, check_seeds};

    shards!(Profile::Borrowing.seeds().take(48); shard_1 0, shard_2 1, shard_3 2, shard_4 3, shard_5 4, shard_6 5, shard_7 6, shard_8 7);
}

mod seeds_with_moves_violate_no_invariant {
    use super::{Profile, check_seeds};

    // Each shard has consecutive seeds, because their last bits choose the numbers of lanes.
    shards!((0..128).map(|n| Profile::Moves.seeds().start + n / 8 + n % 8 * 16); shard_1 0, shard_2 1, shard_3 2, shard_4 3, shard_5 4, shard_6 5, shard_7 6, shard_8 7);
}

mod seeds_with_neighbours_violate_no_invariant {
    use super::{Profile, check_seeds};

    shards!(Profile::Neighbours.seeds().take(192); shard_1 0, shard_2 1, shard_3 2, shard_4 3, shard_5 4, shard_6 5, shard_7 6, shard_8 7);
}

#[test]
#[ignore = "takes its seeds from RECADERO_SIM_SEEDS, such as 5000..9000"]
fn other_seeds_violate_no_invariant() {
    let seeds = setting("RECADERO_SIM_SEEDS");
    let (start, end) = seeds.split_once("..").expect("RECADERO_SIM_SEEDS is START..END");
    let seeds: Range<u64> = start.parse().unwrap()..end.parse().unwrap();
    let mut failures = Vec::new();
    for seed in seeds {
        if let Some(violation) = run(&selected(seed)).1.into_iter().next() {
            println!("{seed}: {:?} {}", violation.invariant, violation.text);
            failures.push((seed, violation));
        }
    }
    if let Some((seed, violation)) = failures.first() {
        panic!("{}", report(&selected(*seed), violation));
    }
}

#[test]
#[ignore = "prints the scenario and the trace of the seed in RECADERO_SIM_SHOW"]
fn print_seed() {
    let scenario = selected(setting("RECADERO_SIM_SHOW").parse().unwrap());
    println!("{}{}", scenario.format(), trace::format(&run(&scenario).0));
}

/// The scenario of a seed with the profile in `RECADERO_SIM_PROFILE`, if that is set.
fn selected(seed: u64) -> Scenario {
    let Ok(name) = std::env::var("RECADERO_SIM_PROFILE") else { return Scenario::from_seed(seed) };
    Scenario::new(name.parse().expect("RECADERO_SIM_PROFILE names a profile"), seed)
}

fn setting(name: &str) -> String {
    std::env::var(name).unwrap_or_else(|_| panic!("set {name}"))
}
