//! Short texts that expire. Some must be used only once, such as idempotency keys and one-time codes. Others end when
//! their text is deleted, such as console sessions.
//!
//! They share the same operations. Keys are digests, so neither
//! a client's idempotency key nor a code can be read from the store.

use std::fmt;
use std::time::Duration;

use async_trait::async_trait;

use super::Result;
use crate::ids::LaneId;
use crate::security::sha256;

/// Stores short texts under a key until they expire.
#[async_trait]
pub trait EphemeralStore: Send + Sync {
    /// Stores a text for this duration, unless the key has one already. In that case nothing changes, and the existing
    /// text is returned.
    async fn put_if_absent(&self, key: &EphemeralKey, text: &str, duration: Duration) -> Result<Option<String>>;

    /// Stores a text for this duration, in place of any other.
    async fn put(&self, key: &EphemeralKey, text: &str, duration: Duration) -> Result<()>;

    /// Returns a text, or `None` if it does not exist or has expired.
    async fn get(&self, key: &EphemeralKey) -> Result<Option<String>>;

    /// Deletes a text and returns it, or `None` if it does not exist or has expired. If several callers take it, only
    /// one gets the text.
    async fn get_and_delete(&self, key: &EphemeralKey) -> Result<Option<String>>;
}

/// The key of a text: a digest in hexadecimal digits.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct EphemeralKey(String);

impl EphemeralKey {
    /// Derives a key from its parts. Different parts always give different keys. The first part is the kind of text.
    pub fn of(parts: &[&str]) -> Self {
        Self(sha256::hex(sha256::digest(&[&sha256::with_lengths(parts)])))
    }

    /// The key whose text names the likely cause while RabbitMQ crashes at each delivery to a router.
    pub fn undeliverable_message() -> Self {
        Self::of(&["undeliverable message"])
    }

    /// The key that has a text while attempts are postponed because of an egress outage, and no deliverer is spared.
    pub fn egress_outage() -> Self {
        Self::of(&["egress outage"])
    }

    /// The key that has a text if [`Self::egress_outage`] had one in the minute of this time. An outage often delays the
    /// notices about it until it is over.
    pub fn egress_outage_at(unix_ms: u64) -> Self {
        Self::of(&["egress outage", &(unix_ms / 60_000).to_string()])
    }

    /// The key under which a deliverer tells the next one of a lane when Recadero has held it up.
    pub fn stalls(lane: &LaneId) -> Self {
        Self::of(&["stalls", &lane.to_string()])
    }

    /// The key, as 64 hexadecimal digits.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for EphemeralKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn different_parts_give_different_keys() {
        let key = EphemeralKey::of(&["key", "acme", "1"]);
        assert_eq!(key.as_str().len(), 64);
        for other in [&["key", "acme1", ""][..], &["key", "acm", "e1"], &["keyacme1"], &["code", "acme", "1"]] {
            assert_ne!(EphemeralKey::of(other), key, "{other:?}");
        }
        assert_eq!(EphemeralKey::of(&["key", "acme", "1"]), key);
    }
}
