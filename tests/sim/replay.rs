//! Compares the Redis store with the memory store. The operations that a simulation performed on the memory store are
//! applied to Redis at the same virtual times, and must give the same replies.
//!
//! Rejected: simulations whose processes use Redis directly. While a task waits for a socket, a virtual clock either
//! stops or runs ahead, and then a seed no longer determines the trace.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use recadero_core::observe::telemetry::Telemetry;
use recadero_core::process::clock::{Clock, TimeSource};
use recadero_core::settings::policy::Policy;
use recadero_core::store::AppendStore;
use recadero_core::testing::{self, Bug};
use recadero_redis::{Access, Durability, Encryption, Options, RedisStore};

use crate::op_log::{LoggedOp, apply};
use crate::rig::redis::Redis;
use crate::scenario::{Profile, Scenario};
use crate::simulation;
use crate::trace::START_UNIX_MS;

/// A clock that shows the time of the current operation, in milliseconds since the start of the simulation.
#[derive(Clone, Default)]
struct ReplayClock(Arc<AtomicU64>);

impl TimeSource for ReplayClock {
    fn monotonic(&self) -> Duration {
        self.unix()
    }

    fn unix(&self) -> Duration {
        Duration::from_millis(START_UNIX_MS + self.0.load(Ordering::Relaxed))
    }
}

/// Runs a seed and returns the operations of its store. The simulation needs its own thread, because a Tokio runtime
/// cannot start inside another one.
fn log_ops(seed: u64, bug: Option<Bug>) -> Vec<LoggedOp> {
    let run = move || simulation::run_with_op_log(&Scenario::from_seed(seed), true).1;
    let thread = std::thread::spawn(move || bug.map_or_else(run, |bug| testing::with_bug(bug, run)));
    thread.join().expect("the simulation does not panic")
}

/// Applies the operations of a seed to Redis, up to the first reply that differs.
async fn replay(redis: &Redis, seed: u64, ops: &[LoggedOp]) -> Result<(), String> {
    let (scenario, clock) = (Scenario::from_seed(seed), ReplayClock::default());
    let options = Options {
        url: redis.url(),
        prefix: format!("seed-{seed}"),
        partitions: scenario.partitions,
        durability: Durability::Memory,
        // The limit is for the sizes of the memory store. What it has caused there is in the log.
        policy: Policy { memory_max: None, ..simulation::policy(&scenario) },
        encryption: Encryption::default(),
        access: Access::default(),
    };
    let store = RedisStore::open_at(options, Telemetry::default(), Clock::new(clock.clone())).await.unwrap();
    let appender = store.open_appender().await.unwrap();
    for (number, LoggedOp { at_ms, op, reply: memory }) in ops.iter().enumerate() {
        clock.0.store(*at_ms, Ordering::Relaxed);
        let redis = apply(&store, &*appender, op).await;
        if redis != *memory {
            return Err(format!(
                "seed {seed}: the replies to operation {number} differ, at {at_ms} ms\n{op:#?}\n\
                 memory: {memory}\n redis: {redis}"
            ));
        }
    }
    Ok(())
}

/// Divides the seeds among several tests, which run in parallel.
macro_rules! shards {
    ($seeds:expr; $($name:ident $shard:literal),+ $(,)?) => {
        $(
            #[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
            #[tokio::test]
            async fn $name() {
                let redis = Redis::start(Default::default()).await;
                let mut op_count = 0;
                for seed in Iterator::skip($seeds, $shard).step_by(4) {
                    let ops = log_ops(seed, None);
                    replay(&redis, seed, &ops).await.unwrap_or_else(|difference| panic!("{difference}"));
                    op_count += ops.len();
                }
                assert!(op_count > 1_000, "only {op_count} operations");
            }
        )+
    };
}

mod redis_replies_like_the_memory_store {
    use super::*;

    shards!(0..200; shard_1 0, shard_2 1, shard_3 2, shard_4 3);
    shards!(Profile::Batches.seeds().take(100); batches_1 0, batches_2 1, batches_3 2, batches_4 3);
    shards!(Profile::Timeouts.seeds().take(24); timeouts_1 0, timeouts_2 1, timeouts_3 2, timeouts_4 3);
    shards!(Profile::Moves.seeds().take(24); moves_1 0, moves_2 1, moves_3 2, moves_4 3);
}

/// Shows that the comparison finds bugs. They are switched on for the memory store alone.
#[tokio::test]
#[ignore = "needs the source with the bugs: run tests/sim/find-bugs"]
async fn a_memory_store_with_a_bug_replies_differently() {
    for bug in [
        Bug::LostRetry,
        Bug::WindowOffByOne,
        Bug::FailuresKeptAfterDisable,
        Bug::NewGenerationReadyEarly,
        Bug::DropLosesEntry,
    ] {
        crate::bugs::assert_applied(bug);
        let redis = Redis::start(Default::default()).await;
        let mut found = false;
        for seed in 0..50 {
            found = found || replay(&redis, seed, &log_ops(seed, Some(bug))).await.is_err();
        }
        assert!(found, "{bug:?} makes no difference");
    }
}
