//! The pause, the recalls and the busy hosts, as JSON in the field `interventions` of `meta`.

use std::sync::Arc;

use async_trait::async_trait;
use parking_lot::RwLock;
use recadero_core::ids::Partition;
use recadero_core::observe::operation::StoreOperation;
use recadero_core::store::Result;
use recadero_core::store::interventions::{InterventionStore, Interventions};

use super::scripts::{InterventionsReply, PutInterventions, ReadInterventions};
use crate::RedisStore;
use crate::connection::reply::corrupt;
use crate::scripts::arguments::Key;

/// The record as this process has last seen it, and its JSON.
#[derive(Default)]
pub(crate) struct KnownInterventions(RwLock<(Arc<Interventions>, String)>);

impl KnownInterventions {
    /// Takes in the stored field, which is empty if there is none. After an error, the previous record still applies.
    pub fn update(&self, json: String) -> Result<Arc<Interventions>> {
        let mut known = self.0.write();
        if known.1 != json {
            let mut record = Interventions::default();
            if !json.is_empty() {
                record = serde_json::from_str(&json).map_err(|_| corrupt("the field interventions of meta"))?;
            }
            *known = (Arc::new(record), json);
        }
        Ok(known.0.clone())
    }
}

#[async_trait]
impl InterventionStore for RedisStore {
    fn interventions(&self) -> Arc<Interventions> {
        self.known_interventions.0.read().0.clone()
    }

    async fn read_interventions(&self) -> Result<(Arc<Interventions>, u64)> {
        let call = self.call(&ReadInterventions { meta: Key(self.keys.meta()) });
        let InterventionsReply { now_ms, record } =
            self.timed(StoreOperation::Interventions, self.connections.run(&call)).await?;
        Ok((self.known_interventions.update(record)?, now_ms))
    }

    async fn put_interventions(&self, interventions: &Interventions) -> Result<bool> {
        let record = serde_json::to_string(interventions).expect("the record has no map");
        let put =
            PutInterventions { meta: Key(self.keys.meta()), version: interventions.version, record: record.clone() };
        let call = self.call(&put);
        // `meta` belongs to no partition. On a Cluster it can be on any primary, so all of them confirm the write.
        let partitions = (0..self.partitions).map(Partition);
        let change = self.replicated(partitions, |store| async move { store.connections.run(&call).await });
        let is_stored = self.timed(StoreOperation::Interventions, change).await?;
        if is_stored {
            self.known_interventions.update(record)?;
        }
        Ok(is_stored)
    }
}
