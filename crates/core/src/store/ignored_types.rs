//! The event types that routers have discarded because they are unknown, for operators.
//!
//! Each is a text in one of [`TYPES_MAX`] slots of the [`EphemeralStore`]. That bounds the list, and a type that no longer
//! arrives leaves it by itself.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::Result;
use super::ephemeral::{EphemeralKey, EphemeralStore};

/// The maximum number of types in the list.
pub const TYPES_MAX: usize = 64;

/// How long a type stays in the list. If it still arrives, it is added again.
const KEPT_FOR: Duration = Duration::from_secs(24 * 60 * 60);

/// A type that was ignored.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct IgnoredType {
    /// The exchange that the message was published to, in one line. `None` for Recadero's own.
    pub exchange: Option<String>,
    /// The type, in one line. It may be empty or invalid.
    pub event_type: String,
    /// When it was added to the list, in Unix ms.
    pub at_ms: u64,
}

impl IgnoredType {
    fn is_same(&self, other: &Self) -> bool {
        (&self.exchange, &self.event_type) == (&other.exchange, &other.event_type)
    }
}

/// The keys of all slots.
pub fn keys() -> impl Iterator<Item = EphemeralKey> {
    (0..TYPES_MAX).map(|slot| EphemeralKey::of(&["ignored type", &slot.to_string()]))
}

/// The types in these texts of slots, by exchange and name.
pub fn parse(texts: impl IntoIterator<Item = String>) -> Vec<IgnoredType> {
    let mut types: Vec<IgnoredType> = texts.into_iter().filter_map(|text| serde_json::from_str(&text).ok()).collect();
    types.sort();
    types.dedup_by(|later, earlier| later.is_same(earlier));
    types
}

/// Reads the list.
pub async fn list(store: &(impl EphemeralStore + ?Sized)) -> Result<Vec<IgnoredType>> {
    let mut texts = Vec::new();
    for key in keys() {
        texts.extend(store.get(&key).await?);
    }
    Ok(parse(texts))
}

/// Adds the types that the list lacks, as far as it has room.
pub async fn add(store: &(impl EphemeralStore + ?Sized), mut types: Vec<IgnoredType>) -> Result<()> {
    let listed = list(store).await?;
    types.retain(|new| !listed.iter().any(|listed| listed.is_same(new)));
    for key in keys() {
        let Some(new) = types.last() else { break };
        let text = serde_json::to_string(new).expect("texts can be written as JSON");
        // Another process may have added the same type just now.
        let other = store.put_if_absent(&key, &text, KEPT_FOR).await?;
        if other.is_none() || parse(other).iter().any(|other| other.is_same(new)) {
            types.pop();
        }
    }
    Ok(())
}
