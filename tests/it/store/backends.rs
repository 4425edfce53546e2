//! Opens the stores under test, with a clock that the test controls.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use base64::prelude::*;
use recadero_core::ids::Partition;
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::process::clock::{Clock, TimeSource, millis};
use recadero_core::settings::policy::Policy;
use recadero_core::store::Store;
use recadero_memory::store::MemoryStore;
use recadero_redis::{Access, Durability, Encryption, EncryptionKey, Options, RedisStore};
use sha2::{Digest, Sha256};

use crate::rig::redis::Redis;

/// The number of partitions: more than one, and few enough that workspaces share one.
pub const PARTITIONS: u16 = 4;

pub const ALL_PARTITIONS: [Partition; PARTITIONS as usize] = [Partition(0), Partition(1), Partition(2), Partition(3)];

/// The initial time. It is the start of an hour, so tests can calculate minutes, hours and buckets from it.
pub const START_MS: u64 = 1_767_225_600_000;

/// An empty store and its clock.
pub struct EmptyStore {
    pub store: Arc<dyn Store>,
    pub clock: ManualClock,
    /// The server of a Redis store.
    pub server: Option<Redis>,
}

/// Opens an empty store of one kind with a policy.
pub type Open = dyn Fn(Policy) -> Pin<Box<dyn Future<Output = EmptyStore>>> + Send + Sync;

/// Opens a memory store.
pub fn open_memory(policy: Policy) -> Pin<Box<dyn Future<Output = EmptyStore>>> {
    Box::pin(async {
        let clock = ManualClock::default();
        let store = Arc::new(MemoryStore::new(policy, PARTITIONS, Clock::new(clock.clone())));
        EmptyStore { store, clock, server: None }
    })
}

/// Opens a Redis store on a private server.
pub fn open_redis(policy: Policy) -> Pin<Box<dyn Future<Output = EmptyStore>>> {
    Box::pin(async {
        let clock = ManualClock::default();
        let server = Redis::start_with(&[]).await;
        let options = redis_options(&server, policy);
        let store = RedisStore::open_at(options, Telemetry::default(), Clock::new(clock.clone())).await;
        EmptyStore { store: Arc::new(store.expect("the server is accepted")), clock, server: Some(server) }
    })
}

/// The options of a Redis store on this server. Everything that can be encrypted is.
pub fn redis_options(server: &Redis, policy: Policy) -> Options {
    let (url, prefix, durability) = (server.socket_url(), "t".to_owned(), Durability::Memory);
    let encryption = Encryption::new(vec![encryption_key("a")], true);
    Options { url, prefix, partitions: PARTITIONS, durability, policy, encryption, access: Access::default() }
}

/// A key that is different for each id.
pub fn encryption_key(id: &str) -> EncryptionKey {
    encryption_key_of(id, id)
}

/// A key whose bytes are derived from a seed.
pub fn encryption_key_of(id: &str, seed: &str) -> EncryptionKey {
    let bytes = Sha256::digest(seed);
    EncryptionKey::parse(&format!("{id}:{}", BASE64_STANDARD.encode(bytes))).expect("a valid key")
}

/// A clock that stands still until the test advances it.
#[derive(Clone)]
pub struct ManualClock {
    unix_ms: Arc<AtomicU64>,
    monotonic_ms: Arc<AtomicU64>,
}

impl Default for ManualClock {
    fn default() -> Self {
        Self { unix_ms: Arc::new(AtomicU64::new(START_MS)), monotonic_ms: Arc::new(AtomicU64::new(START_MS)) }
    }
}

impl ManualClock {
    pub fn now_ms(&self) -> u64 {
        self.unix_ms.load(Ordering::SeqCst)
    }

    pub fn advance(&self, duration: Duration) {
        self.unix_ms.fetch_add(millis(duration), Ordering::SeqCst);
        self.monotonic_ms.fetch_add(millis(duration), Ordering::SeqCst);
    }

    /// Sets the date ahead or back. No time passes.
    pub fn step(&self, step_ms: i64) {
        self.unix_ms.store(self.now_ms().saturating_add_signed(step_ms), Ordering::SeqCst);
    }
}

impl TimeSource for ManualClock {
    fn monotonic(&self) -> Duration {
        Duration::from_millis(self.monotonic_ms.load(Ordering::SeqCst))
    }

    fn unix(&self) -> Duration {
        Duration::from_millis(self.now_ms())
    }
}
