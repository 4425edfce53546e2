//! Keeps the pause, the recalls and the busy hosts.

use std::sync::Arc;

use async_trait::async_trait;
use recadero_core::store::Result;
use recadero_core::store::interventions::{InterventionStore, Interventions};

use super::MemoryStore;

#[async_trait]
impl InterventionStore for MemoryStore {
    fn interventions(&self) -> Arc<Interventions> {
        self.state.lock().interventions.clone()
    }

    async fn read_interventions(&self) -> Result<(Arc<Interventions>, u64)> {
        let state = self.lock();
        Ok((state.interventions.clone(), state.now_ms))
    }

    async fn put_interventions(&self, interventions: &Interventions) -> Result<bool> {
        let mut state = self.lock();
        if interventions.version == state.interventions.version + 1 {
            state.interventions = Arc::new(interventions.clone());
        }
        // Version 0 stands for a store without a record, so nothing can repeat it.
        Ok(interventions.version > 0 && *state.interventions == *interventions)
    }
}
