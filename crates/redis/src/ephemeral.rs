//! Short texts that expire. Each has a key of its own. Scripts decide whether a text has expired, by the store's time;
//! the expiry of the key only frees its memory.

use std::time::Duration;

use async_trait::async_trait;
use recadero_core::clock::millis;
use recadero_core::ids::{Partition, fnv1a};
use recadero_core::observe::operation::StoreOperation;
use recadero_core::store::Result;
use recadero_core::store::ephemeral::{EphemeralKey, EphemeralStore};

use crate::connection::ScriptCall;
use crate::reply::optional_string;
use crate::{RedisStore, scripts};

#[async_trait]
impl EphemeralStore for RedisStore {
    async fn put_if_absent(&self, key: &EphemeralKey, text: &str, duration: Duration) -> Result<Option<String>> {
        let mut call = self.ephemeral_call(&scripts::PUT_IF_ABSENT, key);
        call.arg(text.to_owned()).arg(millis(duration).to_string());
        optional_string(self.run_change(StoreOperation::PutIfAbsent, self.ephemeral_partition(key), &call).await?)
    }

    async fn put(&self, key: &EphemeralKey, text: &str, duration: Duration) -> Result<()> {
        let mut call = self.ephemeral_call(&scripts::PUT_IF_ABSENT, key);
        call.arg(text.to_owned()).arg(millis(duration).to_string()).arg("replace".to_owned());
        self.run_change(StoreOperation::PutIfAbsent, self.ephemeral_partition(key), &call).await.map(drop)
    }

    async fn get(&self, key: &EphemeralKey) -> Result<Option<String>> {
        let call = self.ephemeral_call(&scripts::GET, key);
        optional_string(self.timed(StoreOperation::Get, self.connections.run(&call)).await?)
    }

    async fn get_and_delete(&self, key: &EphemeralKey) -> Result<Option<String>> {
        let call = self.ephemeral_call(&scripts::GET_AND_DELETE, key);
        optional_string(self.run_change(StoreOperation::GetAndDelete, self.ephemeral_partition(key), &call).await?)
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

    fn ephemeral_call(&self, script: &'static scripts::Script, key: &EphemeralKey) -> ScriptCall {
        let partition = self.ephemeral_partition(key);
        ScriptCall { script, keys: vec![self.keys.ephemeral(partition, key)], arguments: vec![self.now()] }
    }
}
