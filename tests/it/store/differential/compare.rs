//! One run of the comparison.

use recadero_core::settings::policy::Policy;

use super::apply::Subject;
use super::generate::Generator;
use super::profile::Profile;
use super::slow_time::SlowTime;
use super::{OPS, SEED, setting};
use crate::store::backends::Open;

/// The test that performs [`Run::selected`] on the memory store and Redis.
pub const COMPARISON_TEST: &str = "store::differential::the_memory_store_and_the_redis_store_agree";

/// A run prints this when both stores are open.
pub const BEGINNING: &str = "comparing the stores; to repeat it:";

/// How the error of a Redis that does not answer is printed.
pub const UNAVAILABLE: &str = "Unavailable(\"";

/// The default of [`Run::contents_every`].
const CONTENTS_EVERY: u64 = 50;

/// What determines the operations of a run, and what is compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Run {
    pub profile: Profile,
    pub seed: u64,
    pub ops: u64,
    /// All contents of the stores are compared each time after this many operations, and at the end.
    pub contents_every: u64,
}

impl Run {
    pub fn new(profile: Profile, seed: u64, ops: u64) -> Self {
        Self { profile, seed, ops, contents_every: CONTENTS_EVERY }
    }

    /// The run that the environment selects.
    pub fn selected() -> Self {
        let seed = setting("RECADERO_DIFF_SEED", SEED);
        let profile = match std::env::var("RECADERO_DIFF_PROFILE") {
            Ok(name) => Profile::named(&name).expect("RECADERO_DIFF_PROFILE names a profile"),
            Err(_) => Profile::of_seed(seed),
        };
        let ops = setting("RECADERO_DIFF_OPS", OPS);
        Self { profile, seed, ops, contents_every: setting("RECADERO_DIFF_CONTENTS_EVERY", CONTENTS_EVERY) }
    }

    /// The environment that selects this run.
    pub fn variables(self) -> [(&'static str, String); 4] {
        [
            ("RECADERO_DIFF_PROFILE", format!("{:?}", self.profile)),
            ("RECADERO_DIFF_SEED", self.seed.to_string()),
            ("RECADERO_DIFF_OPS", self.ops.to_string()),
            ("RECADERO_DIFF_CONTENTS_EVERY", self.contents_every.to_string()),
        ]
    }

    /// The shell command that repeats this run on the memory store and Redis.
    pub fn command(self) -> String {
        let variables = self.variables().map(|(name, value)| format!("{name}={value}")).join(" ");
        format!("{variables} cargo test --workspace --features testing --test it -- --exact {COMPARISON_TEST}")
    }

    /// Compares two stores. Returns the `expected` texts that occurred in no result, or the first difference.
    pub async fn compare(
        self,
        (open_left, policy_left): (&Open, Policy),
        (open_right, policy_right): (&Open, Policy),
        expected: &[&'static str],
    ) -> Result<Vec<&'static str>, String> {
        let left = Subject::new(open_left(policy_left.clone()).await).await;
        let right = Subject::new(open_right(policy_right).await).await;
        let _slow_time = SlowTime::start();
        println!("{BEGINNING} {}", self.command());
        let mut generator = Generator::new(self.profile, self.seed, policy_left);
        let mut missing = expected.to_vec();
        let traced = std::env::var("RECADERO_DIFF_TRACE").ok();
        for step in 0..self.ops {
            let op = generator.next(left.now_ms());
            let (result_left, observed) = left.apply(&op).await;
            let (result_right, _) = right.apply(&op).await;
            if let Some(text) = &traced
                && format!("{op:?}").contains(text)
            {
                println!("step {step} at {}: {op:?}\n  result: {result_left}", left.now_ms());
            }
            let mut check = |left: &str, right: &str| {
                if self.differ(left, right) {
                    let verdict =
                        if right.contains(UNAVAILABLE) { "Redis is unavailable" } else { "the stores differ" };
                    let command = Self { ops: step + 1, ..self }.command();
                    return Err(format!(
                        "{verdict} at step {step}: {command}\noperation: {op:#?}\n left: {left}\nright: {right}"
                    ));
                }
                missing.retain(|text| !left.contains(text));
                Ok(())
            };
            check(&result_left, &result_right)?;
            generator.observe(observed);
            if step % self.contents_every == 0 || step + 1 == self.ops {
                let contents_left = left.contents(&generator).await;
                let contents_right = right.contents(&generator).await;
                for (part_left, part_right) in contents_left.iter().zip(&contents_right) {
                    check(part_left, part_right)?;
                }
            }
        }
        Ok(missing)
    }

    fn differ(self, left: &str, right: &str) -> bool {
        // After a step back, the stores differ in which hours of statistics they have forgotten.
        let is_undefined =
            |text: &str| self.profile.steps_clock() && (text.contains("HourStats") || text.contains("ConditionHour"));
        left != right && !is_undefined(left) && !is_undefined(right)
    }
}
