//! Claims and commits have short paths for their usual cases. These leave the same bytes in Redis as the general ones.

use std::collections::BTreeMap;
use std::sync::Arc;

use recadero::clock::Clock;
use recadero::observe::telemetry::Telemetry;
use recadero::store::redis::{Encryption, Options, RedisStore};

use super::apply::{Op, Subject};
use super::generate::Generator;
use super::{OPS, SEED, journal, policy};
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

async fn data(subject: &Subject) -> BTreeMap<String, Vec<String>> {
    let keys = subject.server().cli(&["EVAL", READ_ALL, "0"]).await.into_sequence().expect("a list");
    let read = |key| {
        let (key, is_unordered, content): (String, bool, Vec<bytes::Bytes>) = redis::from_redis_value(key).unwrap();
        let mut content: Vec<_> = content.iter().map(|element| element.escape_ascii().to_string()).collect();
        if is_unordered {
            content.sort();
        }
        (key, content)
    };
    keys.into_iter().map(read).collect()
}

async fn open(seed: u64, change: fn(RedisStore) -> RedisStore) -> Subject {
    let (clock, server) = (ManualClock::default(), Redis::start_with(&[]).await);
    // Encrypted values would always differ.
    let options = Options { encryption: Encryption::default(), ..redis_options(&server, policy(seed)) };
    let store = RedisStore::open_at(options, Telemetry::default(), Clock::new(clock.clone())).await.unwrap();
    Subject::new(EmptyStore { store: Arc::new(change(store)), clock, server: Some(server) }).await
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_usual_and_the_general_paths_leave_the_same_data() {
    for seed in [SEED, journal::FIRST_SEED] {
        let (usual, general) = (open(seed, |store| store).await, open(seed, RedisStore::without_usual_cases).await);
        let mut generator = Generator::new(seed, policy(seed));
        let mut compared = 0;
        for step in 0..OPS / 3 {
            let op = generator.next(usual.now_ms());
            let ((result, observed), (general_result, _)) = (usual.apply(&op).await, general.apply(&op).await);
            assert_eq!(result, general_result, "step {step} of seed {seed}: {op:?}");
            if matches!(op, Op::Claim(..) | Op::Commit(..)) {
                let (left, right) = (data(&usual).await, data(&general).await);
                for key in left.keys().chain(right.keys()) {
                    assert_eq!(left.get(key), right.get(key), "{key} after step {step} of seed {seed}: {op:?}");
                }
                compared += left.len();
            }
            generator.observe(observed);
        }
        assert!(compared > 10_000, "only {compared} keys were compared");
    }
}
