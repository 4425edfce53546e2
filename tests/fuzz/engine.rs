//! A small fuzzer. It mutates and combines the inputs of a corpus, and uses the target's verdicts as feedback: an input
//! with a new verdict joins the inputs that are mutated.

use std::collections::BTreeSet;
use std::fs;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

/// Longer inputs are truncated.
const INPUT_BYTES_MAX: usize = 4_096;
/// The maximum number of mutations in one input.
const MUTATIONS_MAX: usize = 4;
/// Bytes with a meaning in JSON, URLs, base64 or UTF-8, and their neighbours.
const INTERESTING_BYTES: &[u8] = b"\0\t\n\r \"#%&'*+,-./0123456789:;<=>?@AZ[\\]^_`az{|}~\x7f\x80\xc3\xff";

/// Runs a target on its corpus and then on `count` mutations, or as many as fit into `RECADERO_FUZZ_SECONDS`.
///
/// The corpus must contain an input for each of the `expected` verdicts. Otherwise a target that rejects everything
/// would pass.
pub fn fuzz(target: &str, count: usize, expected: &[&str], check: impl Fn(&[u8]) -> String) {
    let corpus = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fuzz/corpus").join(target);
    let duration = std::env::var("RECADERO_FUZZ_SECONDS").ok().map(|text| Duration::from_secs(text.parse().unwrap()));
    let run = Run { corpus, saves_inputs: duration.is_some(), check };

    let mut verdicts = BTreeSet::new();
    let mut pool = run.read_corpus();
    for input in &pool {
        verdicts.insert(run.verdict(input));
    }
    let missing: Vec<_> = expected.iter().filter(|verdict| !verdicts.contains(**verdict)).collect();
    assert!(missing.is_empty(), "{target}: the corpus has no input for {missing:?}, only for {verdicts:?}");

    let seed = if duration.is_some() { rand::random() } else { 0 };
    let mut random = StdRng::seed_from_u64(seed);
    let (start, mut tried) = (Instant::now(), 0);
    while duration.map_or(tried < count, |duration| start.elapsed() < duration) {
        let input = mutate(&pool, &mut random);
        let verdict = run.verdict(&input);
        tried += 1;
        if verdicts.insert(verdict.clone()) {
            if run.saves_inputs {
                println!("{target}: {verdict}: {}", input.escape_ascii());
                run.save(&input);
            }
            pool.push(input);
        }
    }
    println!("{target}: {tried} inputs, {} verdicts, seed {seed}", verdicts.len());
}

struct Run<F> {
    corpus: PathBuf,
    saves_inputs: bool,
    check: F,
}

impl<F: Fn(&[u8]) -> String> Run<F> {
    fn read_corpus(&self) -> Vec<Vec<u8>> {
        let mut paths: Vec<_> = fs::read_dir(&self.corpus).unwrap().map(|entry| entry.unwrap().path()).collect();
        paths.sort();
        assert!(!paths.is_empty(), "{} is empty", self.corpus.display());
        paths.into_iter().map(|path| fs::read(path).unwrap()).collect()
    }

    /// Returns the target's verdict. If the target panics, this panics with the smallest input that makes it do so.
    fn verdict(&self, input: &[u8]) -> String {
        let result = catch_unwind(AssertUnwindSafe(|| (self.check)(input)));
        result.unwrap_or_else(|_| {
            let smallest = self.shrink(input.to_vec());
            let saved = if self.saves_inputs {
                format!("saved as {}", self.save(&smallest))
            } else {
                "not saved, because RECADERO_FUZZ_SECONDS is not set".to_owned()
            };
            panic!("the check above fails for the input {}\n{saved}", smallest.escape_ascii())
        })
    }

    fn shrink(&self, mut input: Vec<u8>) -> Vec<u8> {
        let fails = |input: &[u8]| catch_unwind(AssertUnwindSafe(|| (self.check)(input))).is_err();
        let mut size = input.len().div_ceil(2);
        while size > 0 {
            let mut at = 0;
            while at < input.len() {
                let mut shorter = input.clone();
                shorter.drain(at..(at + size).min(input.len()));
                if fails(&shorter) { input = shorter } else { at += size }
            }
            size /= 2;
        }
        input
    }

    fn save(&self, input: &[u8]) -> String {
        let name = format!("found-{:016x}", recadero_core::ids::fnv1a(input));
        let path = self.corpus.join(name);
        fs::write(&path, input).unwrap();
        path.display().to_string()
    }
}

/// Returns an input of the pool with some mutations.
fn mutate(pool: &[Vec<u8>], random: &mut StdRng) -> Vec<u8> {
    let pick = |random: &mut StdRng| &pool[random.random_range(0..pool.len())];
    let mut input = pick(random).clone();
    for _ in 0..random.random_range(1..=MUTATIONS_MAX) {
        let at = random.random_range(0..=input.len());
        let end = random.random_range(at..=(at + 8).min(input.len()));
        match random.random_range(0..8) {
            0 => drop(input.drain(at..end)),
            1 => input.insert(at, INTERESTING_BYTES[random.random_range(0..INTERESTING_BYTES.len())]),
            2 => input.insert(at, random.random()),
            3 if at < input.len() => input[at] ^= 1 << random.random_range(0..8),
            4 if at < input.len() => input[at] = INTERESTING_BYTES[random.random_range(0..INTERESTING_BYTES.len())],
            // Repeats a piece. This gives deep nesting and long names.
            5 => {
                let piece = input[at..end].repeat(1 << random.random_range(0..8));
                input.splice(at..at, piece);
            }
            // Replaces a piece by one of another input.
            _ => {
                let other = pick(random);
                let from = random.random_range(0..=other.len());
                let to = random.random_range(from..=other.len());
                input.splice(at..end, other[from..to].iter().copied());
            }
        }
    }
    input.truncate(INPUT_BYTES_MAX);
    input
}
