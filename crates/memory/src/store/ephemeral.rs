//! Stores short texts until they expire.

use std::time::Duration;

use async_trait::async_trait;
use recadero_core::process::clock::millis;
use recadero_core::store::Result;
use recadero_core::store::ephemeral::{EphemeralKey, EphemeralStore};

use super::MemoryStore;
use super::state::EphemeralText;

#[async_trait]
impl EphemeralStore for MemoryStore {
    async fn put_if_absent(&self, key: &EphemeralKey, text: &str, duration: Duration) -> Result<Option<String>> {
        let mut state = self.lock();
        let now_ms = state.now_ms;
        state.ephemeral_texts.retain(|_, present| present.expires_ms > now_ms);
        if let Some(present) = state.ephemeral_texts.get(key) {
            return Ok(Some(present.text.clone()));
        }
        let expires_ms = now_ms.saturating_add(millis(duration));
        state.ephemeral_texts.insert(key.clone(), EphemeralText { text: text.to_owned(), expires_ms });
        Ok(None)
    }

    async fn put(&self, key: &EphemeralKey, text: &str, duration: Duration) -> Result<()> {
        let mut state = self.lock();
        let now_ms = state.now_ms;
        state.ephemeral_texts.retain(|_, present| present.expires_ms > now_ms);
        let expires_ms = now_ms.saturating_add(millis(duration));
        state.ephemeral_texts.insert(key.clone(), EphemeralText { text: text.to_owned(), expires_ms });
        Ok(())
    }

    async fn get(&self, key: &EphemeralKey) -> Result<Option<String>> {
        let state = self.lock();
        let present = state.ephemeral_texts.get(key).filter(|present| present.expires_ms > state.now_ms);
        Ok(present.map(|present| present.text.clone()))
    }

    async fn get_and_delete(&self, key: &EphemeralKey) -> Result<Option<String>> {
        let mut state = self.lock();
        let present = state.ephemeral_texts.remove(key).filter(|present| present.expires_ms > state.now_ms);
        Ok(present.map(|present| present.text))
    }
}
