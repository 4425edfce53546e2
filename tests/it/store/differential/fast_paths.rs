//! Claims and commits have fast paths. These leave the same bytes in Redis as the general ones.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::process::clock::Clock;
use recadero_redis::{Encryption, Options, RedisStore};

use super::apply::{Op, Subject};
use super::generate::Generator;
use super::profile::Profile;
use super::{OPS, SEED, policy};
use crate::rig::redis::Redis;
use crate::store::backends::{EmptyStore, ManualClock, redis_options};

/// Returns each key of the partitions, and its sorted content. It leaves out the fields that each process draws at random.
const READ_ALL: &str = "
    local all = {}
    for _, key in ipairs(redis.call('KEYS', 't:{p*')) do
      local kind, content = redis.call('TYPE', key).ok, {}
      if kind == 'list' then content = redis.call('LRANGE', key, 0, -1) end
      if kind == 'zset' then content = redis.call('ZRANGE', key, 0, -1, 'WITHSCORES') end
      if kind == 'string' then content = {redis.call('GET', key)} end
      if kind == 'set' then content = redis.call('SMEMBERS', key) end
      for _, field in ipairs(kind == 'hash' and redis.call('HKEYS', key) or {}) do
        if field ~= 'identity' and not field:find('^appended%.') then
          content[#content + 1] = field .. '=' .. redis.call('HGET', key, field)
        end
      end
      all[#all + 1] = {key, kind == 'hash' or kind == 'set', content}
    end
    return all";

/// One call can journal its endpoints in either order. This sorts adjacent attempts and drops of one millisecond by workspace
/// and endpoint, and keeps each endpoint's own order. It sorts in Redis, because what a later cut leaves depends on the order.
const SORT_JOURNALS: &str = "
    for _, key in ipairs(redis.call('KEYS', 't:{p*}:journal')) do
      local list = redis.call('LRANGE', key, 0, -1)
      for last = 2, #list do
        for i = last, 2, -1 do
          local previous_ms, previous = list[i - 1]:match('^(%d+) [ad] (%S+)')
          local at_ms, endpoint = list[i]:match('^(%d+) [ad] (%S+)')
          if not at_ms or at_ms ~= previous_ms or previous <= endpoint then break end
          list[i - 1], list[i] = list[i], list[i - 1]
          redis.call('LSET', key, i - 2, list[i - 1])
          redis.call('LSET', key, i - 1, list[i])
        end
      end
    end";

/// A run continues until it has compared more keys than this.
const KEYS_MIN: usize = 10_000;

/// The least number of claims, and of commits, that must take the fast path with a healthy profile.
const FAST_CALLS_MIN: usize = 50;

async fn data(subject: &Subject) -> BTreeMap<String, Vec<Bytes>> {
    let script = [SORT_JOURNALS, READ_ALL].concat();
    let keys = subject.server().cli(&["EVAL", &script, "0"]).await.into_sequence().expect("a list");
    let read = |key| {
        let (key, is_unordered, mut content): (String, bool, Vec<Bytes>) = redis::from_redis_value(key).unwrap();
        if is_unordered {
            content.sort();
        }
        (key, content)
    };
    keys.into_iter().map(read).collect()
}

async fn open(profile: Profile, seed: u64, change: fn(RedisStore) -> RedisStore) -> Subject {
    let (clock, server) = (ManualClock::default(), Redis::start_with(&[]).await);
    server.cli(&["CONFIG", "SET", "slowlog-log-slower-than", "0"]).await;
    // Encrypted values would always differ.
    let options = Options { encryption: Encryption::default(), ..redis_options(&server, policy(profile, seed)) };
    let store = RedisStore::open_at(options, Telemetry::default(), Clock::new(clock.clone())).await.unwrap();
    Subject::new(EmptyStore { store: Arc::new(change(store)), clock, server: Some(server) }).await
}

async fn forget_commands(subject: &Subject) {
    subject.server().cli(&["CONFIG", "RESETSTAT"]).await;
    subject.server().cli(&["SLOWLOG", "RESET"]).await;
}

/// How often scripts have read a lane's record, which they do with `HMGET`.
async fn lane_reads(subject: &Subject) -> usize {
    let stats = subject.server().info("commandstats").await;
    let calls = stats.lines().find_map(|line| line.strip_prefix("cmdstat_hmget:calls=")?.split(',').next());
    calls.map_or(0, |calls| calls.parse().unwrap())
}

/// The names of the scripts for commits that Redis has run.
async fn commit_scripts(subject: &Subject) -> Vec<&'static str> {
    let log = format!("{:?}", subject.server().cli(&["SLOWLOG", "GET", "-1"]).await);
    let run =
        recadero_redis::scripts().filter(|(name, script)| name.starts_with("commit") && log.contains(&script.hash));
    run.map(|(name, _)| name).collect()
}

/// How many lanes the fast path has claimed or declined, and how many calls it has committed in full.
#[derive(Debug, Default)]
struct FastCalls {
    claims: usize,
    declined_claims: usize,
    commits: usize,
}

/// Compares the results and the data of both paths. It counts the fast calls only with a healthy profile.
async fn compare_paths(profile: Profile, seed: u64) -> FastCalls {
    let with_fast_paths = open(profile, seed, |store| store).await;
    let general = open(profile, seed, RedisStore::without_fast_paths).await;
    let mut generator = Generator::new(profile, seed, policy(profile, seed));
    let mut fast = FastCalls::default();
    let mut compared = 0;
    for step in 0..OPS {
        if step >= OPS / 3 && compared > KEYS_MIN {
            break;
        }
        let op = generator.next(with_fast_paths.now_ms());
        let has_fast_path = matches!(op, Op::Claim(..) | Op::Commit(..));
        let is_counted = has_fast_path && profile.is_healthy();
        if is_counted {
            forget_commands(&with_fast_paths).await;
            forget_commands(&general).await;
        }
        let ((result, observed), (general_result, _)) = (with_fast_paths.apply(&op).await, general.apply(&op).await);
        assert_eq!(result, general_result, "step {step} of seed {seed}: {op:?}");
        if is_counted {
            if let Op::Claim(requests) = &op {
                // Both paths of a claim are in one script. If the fast one declines, the general one reads the lane again.
                let declined = lane_reads(&with_fast_paths).await.saturating_sub(lane_reads(&general).await);
                fast.declined_claims += declined;
                fast.claims += requests.len().saturating_sub(declined);
            } else {
                fast.commits += usize::from(commit_scripts(&with_fast_paths).await == ["commit_deliveries"]);
            }
        }
        if has_fast_path {
            let (left, right) = (data(&with_fast_paths).await, data(&general).await);
            for key in left.keys().chain(right.keys()) {
                assert_eq!(left.get(key), right.get(key), "{key} after step {step} of seed {seed}: {op:?}");
            }
            compared += left.len();
        }
        generator.observe(observed);
    }
    assert!(compared > KEYS_MIN, "only {compared} keys were compared");
    fast
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_fast_and_the_general_paths_leave_the_same_data() {
    compare_paths(Profile::Plain, SEED).await;
    compare_paths(Profile::Archive, 400).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn both_paths_leave_the_same_journals_without_batches() {
    for seed in Profile::UnbatchedArchive.seeds() {
        compare_paths(Profile::UnbatchedArchive, seed).await;
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn healthy_endpoints_often_take_the_fast_paths_and_leave_the_same_data() {
    for profile in [Profile::Healthy, Profile::HealthyArchive] {
        let fast = compare_paths(profile, SEED).await;
        println!("{profile:?}: {fast:?}");
        assert!(fast.declined_claims > 0, "claims do not try the fast path");
        assert!(fast.claims >= FAST_CALLS_MIN && fast.commits >= FAST_CALLS_MIN, "{profile:?}: {fast:?}");
    }
}
