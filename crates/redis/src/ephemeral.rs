//! Short texts that expire. Each has a key of its own. Scripts decide whether a text has expired, by the store's time;
//! the expiry of the key only frees its memory.

pub(crate) mod scripts;

use std::time::Duration;

use async_trait::async_trait;
use recadero_core::ids::{Partition, fnv1a};
use recadero_core::observe::operation::StoreOperation;
use recadero_core::process::clock::millis;
use recadero_core::store::Result;
use recadero_core::store::ephemeral::{EphemeralKey, EphemeralStore};

use self::scripts::{Get, GetAndDelete, PutIfAbsent};
use crate::RedisStore;
use crate::scripts::arguments::Key;

#[async_trait]
impl EphemeralStore for RedisStore {
    async fn put_if_absent(&self, key: &EphemeralKey, text: &str, duration: Duration) -> Result<Option<String>> {
        self.put_ephemeral(key, text, duration, false).await
    }

    async fn put(&self, key: &EphemeralKey, text: &str, duration: Duration) -> Result<()> {
        self.put_ephemeral(key, text, duration, true).await.map(drop)
    }

    async fn get(&self, key: &EphemeralKey) -> Result<Option<String>> {
        self.timed(StoreOperation::Get, self.connections.run(&self.call(&Get { key: self.ephemeral_key(key) }))).await
    }

    async fn get_and_delete(&self, key: &EphemeralKey) -> Result<Option<String>> {
        let call = self.call(&GetAndDelete { key: self.ephemeral_key(key) });
        self.run_change(StoreOperation::GetAndDelete, self.ephemeral_partition(key), &call).await
    }
}

/// The texts belong to no workspace, so their keys are distributed over all partitions.
pub(super) fn partition_of(key: &EphemeralKey, partitions: u16) -> Partition {
    let index = fnv1a(key.as_str().as_bytes()) % u64::from(partitions);
    Partition(u16::try_from(index).expect("a remainder of a u16 fits into a u16"))
}

impl RedisStore {
    fn ephemeral_partition(&self, key: &EphemeralKey) -> Partition {
        partition_of(key, self.partitions)
    }

    fn ephemeral_key(&self, key: &EphemeralKey) -> Key {
        Key(self.keys.ephemeral(self.ephemeral_partition(key), key))
    }

    async fn put_ephemeral(
        &self,
        key: &EphemeralKey,
        text: &str,
        duration: Duration,
        replaces: bool,
    ) -> Result<Option<String>> {
        let put = PutIfAbsent {
            key: self.ephemeral_key(key),
            text: text.to_owned(),
            duration_ms: millis(duration),
            replaces,
        };
        self.run_change(StoreOperation::PutIfAbsent, self.ephemeral_partition(key), &self.call(&put)).await
    }
}
