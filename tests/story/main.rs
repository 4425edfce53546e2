//! Compares what the service says about events with what happened to them.
//!
//! A seed gives an installation with small limits, and a series of [steps](owner): receivers fail and recover, while their
//! owner skips, resends, restores, replays, edits and erases. In between, the [`checks`] compare the API, the console, the
//! commands and the e-mails with the receivers' own records. It needs no servers, and runs on virtual time.
//!
//! A seed that fails prints its options, its steps, and the first breach of each promise. To repeat one seed, or a range:
//!
//! ```sh
//! RECADERO_STORY=17 cargo test --test story other_seeds -- --ignored
//! ```

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod advice;
mod buttons;
mod checks;
mod long_replay;
mod outage;
mod owner;
mod receivers;
mod reused_id;
mod shop;
mod site;

use std::collections::BTreeSet;
use std::ops::Range;

use self::owner::Owner;

/// Runs seeds, and returns the promises that they have put to the test.
fn run(seeds: Range<u64>) -> BTreeSet<&'static str> {
    let mut tested = BTreeSet::new();
    let mut failed = Vec::new();
    for seed in seeds {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
        let owner = runtime.block_on(Box::pin(Owner::live(seed)));
        if !owner.findings.broken.is_empty() {
            println!("seed {seed}: {}\n{}", owner.diary.join("; "), owner.findings);
            failed.push(seed);
        }
        tested.extend(owner.findings.tested);
    }
    assert!(failed.is_empty(), "these seeds have failed: {failed:?}");
    tested
}

/// Four seeds in a row have both sets of defaults, with and without an archive. In every other four, backlogs continue in it.
#[test]
fn what_is_said_about_events_is_what_happened() {
    let tested = run(0..8);
    for promise in [
        outage::LOSS_MAIL,
        outage::RECOVERY_MAIL,
        outage::NO_LOSS,
        checks::HELD_IS_NOT_DROPPED,
        checks::AUTOMATIC_TRY,
        checks::report::ON_STAFF_PAGE,
        owner::ONLY_DROPPED,
        owner::CONFIRMED_COUNT,
        owner::BUTTON_COUNT,
        owner::BATCHES,
        reused_id::LATEST_EDITION,
    ] {
        assert!(tested.contains(promise), "no seed has tested that {promise}");
    }
}

#[test]
#[cfg_attr(not(feature = "testing"), ignore = "takes minutes: run tests/run --all long")]
fn more_seeds_1() {
    run(8..56);
}

#[test]
#[cfg_attr(not(feature = "testing"), ignore = "takes minutes: run tests/run --all long")]
fn more_seeds_2() {
    run(56..104);
}

#[test]
#[cfg_attr(not(feature = "testing"), ignore = "takes minutes: run tests/run --all long")]
fn more_seeds_3() {
    run(104..152);
}

#[test]
#[cfg_attr(not(feature = "testing"), ignore = "takes minutes: run tests/run --all long")]
fn more_seeds_4() {
    run(152..200);
}

#[test]
#[ignore = "runs the seeds of RECADERO_STORY, such as 17 or 200..300"]
fn other_seeds() {
    let wanted = std::env::var("RECADERO_STORY").unwrap_or_else(|_| "200..220".to_owned());
    let seed = |text: &str| text.parse::<u64>().expect("RECADERO_STORY is a seed or a range");
    let tested = match wanted.split_once("..") {
        Some((first, end)) => run(seed(first)..seed(end)),
        None => run(seed(&wanted)..seed(&wanted) + 1),
    };
    println!("tested: {tested:#?}");
}
