//! Shows that the comparison finds each of the [deliberate bugs](super::lua_bugs), and searches for the seeds that do.
//!
//! Any change of the operations or of their results changes what a seed finds. `tests/tools/find-seeds` then updates
//! `bug_seeds.txt`. The tests read that file when they run, so it needs no new build.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, OnceLock};

use super::compare::{BEGINNING, COMPARISON_TEST, Run, UNAVAILABLE};
use super::lua_bugs::{self, Bug};
use super::profile::Profile;
use super::{OPS, setting};

const FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/store/differential/bug_seeds.txt");
const HEADING: &str =
    "# The profile and the seed that find each bug of lua_bugs.rs. tests/tools/find-seeds writes this file.\n";

/// A search gives up after this many runs.
const RUNS_MAX: usize = 100;

/// Comparing the contents takes most of the time, so these runs do it less often than the others.
const CONTENTS_EVERY: u64 = 250;

/// The run that finds each bug, by the bug's name.
type Recorded = BTreeMap<String, Run>;

#[test]
fn every_bug_in_a_script_has_a_seed() {
    let recorded = read();
    let mut missing: Vec<_> = lua_bugs::all().iter().map(Bug::name).collect();
    missing.retain(|name| !recorded.contains_key(name));
    assert_eq!(missing, [] as [&str; 0], "run tests/tools/find-seeds --new");
}

#[test]
#[ignore = "takes some minutes"]
fn every_bug_in_a_script_is_found() {
    let recorded = read();
    let judge = Judge::default();
    let missed = for_each(&lua_bugs::all(), |bug| {
        let run = *recorded.get(&bug.name())?;
        judge.finds(run, bug).then_some(run)
    });
    judge.assert_no_difference_without_a_bug();
    assert!(missed.is_empty(), "the recorded seeds miss these bugs; run tests/tools/find-seeds\n{}", missed.join("\n"));
}

#[test]
#[ignore = "is part of tests/tools/find-seeds"]
fn record_the_seeds() {
    let texts = std::env::var("RECADERO_DIFF_BUGS").expect("tests/tools/find-seeds runs this");
    let mut recorded = read();
    let mut bugs = lua_bugs::all();
    let names: Vec<_> = bugs.iter().map(Bug::name).collect();
    recorded.retain(|name, _| names.contains(name));
    write(&recorded);

    for text in texts.lines() {
        assert!(names.iter().any(|name| name.contains(text)), "no bug contains the text {text:?}");
    }
    if !texts.is_empty() {
        bugs.retain(|bug| texts.lines().any(|text| bug.name().contains(text)));
    }
    if setting("RECADERO_DIFF_ONLY_NEW", 0) == 1 {
        bugs.retain(|bug| !recorded.contains_key(&bug.name()));
    }

    let recorded = Mutex::new(recorded);
    let judge = Judge::default();
    let missed = for_each(&bugs, |bug| {
        let candidates = candidates(bug, &recorded.lock().unwrap());
        let run = candidates.into_iter().find(|run| judge.finds(*run, bug))?;
        let mut recorded = recorded.lock().unwrap();
        recorded.insert(bug.name(), run);
        write(&recorded);
        Some(run)
    });
    judge.assert_no_difference_without_a_bug();
    assert!(missed.is_empty(), "none of {RUNS_MAX} seeds finds these bugs\n{}", missed.join("\n"));
}

fn run_of(profile: Profile, seed: u64) -> Run {
    Run { profile, seed, ops: OPS, contents_every: CONTENTS_EVERY }
}

/// The runs that a search tries: the recorded one, those that find the most other bugs, and then new ones. A run that bugs
/// share is checked without a bug only once.
fn candidates(bug: &Bug, recorded: &Recorded) -> Vec<Run> {
    let mut of_others: Vec<Run> =
        recorded.values().copied().filter(|run| bug.profiles.contains(&run.profile)).collect();
    of_others.sort_by_cached_key(|run| Reverse(recorded.values().filter(|other| *other == run).count()));
    let new = (1..).flat_map(|seed| bug.profiles.iter().map(move |&profile| run_of(profile, seed)));
    let mut runs = Vec::new();
    for run in recorded.get(&bug.name()).copied().into_iter().chain(of_others).chain(new) {
        if runs.len() == RUNS_MAX {
            break;
        }
        if !runs.contains(&run) {
            runs.push(run);
        }
    }
    runs
}

/// Decides whether a run finds a bug.
#[derive(Default)]
struct Judge {
    /// Whether the stores agree without a bug, for each run that has failed with one.
    agreements: Mutex<BTreeMap<Run, Arc<OnceLock<bool>>>>,
}

impl Judge {
    fn finds(&self, run: Run, bug: &Bug) -> bool {
        if stores_agree(run, Some(bug)) {
            println!("        {:?} {} misses {}", run.profile, run.seed, bug.name());
            return false;
        }
        let agreement = self.agreements.lock().unwrap().entry(run).or_default().clone();
        *agreement.get_or_init(|| stores_agree(run, None))
    }

    fn assert_no_difference_without_a_bug(self) {
        let mut agreements = self.agreements.into_inner().unwrap();
        agreements.retain(|_, agreement| agreement.get() == Some(&false));
        let commands: Vec<_> = agreements.into_keys().map(Run::command).collect();
        assert!(commands.is_empty(), "the stores differ without a bug:\n{}", commands.join("\n"));
    }
}

/// Compares the stores in another process, because scripts are read only once. Panics if there is no verdict, so that a
/// server which does not start or answer never counts as a bug that was found.
fn stores_agree(run: Run, bug: Option<&Bug>) -> bool {
    let output = Command::new(std::env::current_exe().expect("the path of this program"))
        .args(["--exact", COMPARISON_TEST, "--nocapture"])
        .envs(run.variables())
        .envs(bug.map(|bug| ("RECADERO_TEST_BUG", bug.replacement())))
        .output()
        .expect("the test program starts");
    let report = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
    let has_verdict = report.contains(BEGINNING) && !report.contains(UNAVAILABLE) && output.status.code().is_some();
    assert!(has_verdict, "{run:?} has no verdict with the bug {:?}:\n{report}", bug.map(Bug::name));
    output.status.success()
}

/// Looks for the run of each bug, several at a time, and prints the progress. Returns the names of the bugs without one.
fn for_each(bugs: &[Bug], find: impl Fn(&Bug) -> Option<Run> + Sync) -> Vec<String> {
    let next = AtomicUsize::new(0);
    let done = AtomicUsize::new(0);
    let missed = Mutex::new(Vec::new());
    let work = || {
        while let Some(bug) = bugs.get(next.fetch_add(1, Ordering::Relaxed)) {
            let found = find(bug);
            let progress = format!("{}/{}", done.fetch_add(1, Ordering::Relaxed) + 1, bugs.len());
            if let Some(run) = found {
                println!("{progress:7} {:?} {} finds {}", run.profile, run.seed, bug.name());
            } else {
                println!("{progress:7} NOT FOUND: {}", bug.name());
                missed.lock().unwrap().push(bug.name());
            }
        }
    };
    let processors = std::thread::available_parallelism().map_or(1, usize::from);
    std::thread::scope(|scope| {
        for _ in 0..setting("RECADERO_DIFF_JOBS", processors as u64 + 1).max(1) {
            scope.spawn(work);
        }
    });
    missed.into_inner().unwrap()
}

fn read() -> Recorded {
    let text = std::fs::read_to_string(FILE).expect("the recorded seeds");
    let lines = text.lines().filter(|line| !line.starts_with('#'));
    lines.map(|line| parse(line).unwrap_or_else(|| panic!("{FILE} has a wrong line; delete it: {line}"))).collect()
}

fn parse(line: &str) -> Option<(String, Run)> {
    let (profile, rest) = line.split_once(' ')?;
    let (seed, name) = rest.split_once(' ')?;
    Some((name.to_owned(), run_of(Profile::named(profile)?, seed.parse().ok()?)))
}

/// Replaces the file in one step, so that an interruption loses nothing.
fn write(recorded: &Recorded) {
    let mut text = HEADING.to_owned();
    for (name, run) in recorded {
        text += &format!("{:?} {} {name}\n", run.profile, run.seed);
    }
    let unfinished = format!("{FILE}.new");
    std::fs::write(&unfinished, text).expect("the folder is writable");
    std::fs::rename(unfinished, FILE).expect("the folder is writable");
}
