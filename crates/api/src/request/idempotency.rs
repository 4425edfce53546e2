//! `Idempotency-Key`: a request that is repeated with the same key takes effect once and gets the same response.
//!
//! Responses are not stored:
//!
//! - The creation of an endpoint first stores which id the key stands for, for a day, and then creates the endpoint
//!   with that id. A client that repeats the request after a lost response, or after a crash at any point, creates or
//!   finds the same endpoint.
//! - The id of a published event is derived from the key. Deduplication does the rest.

use std::time::Duration;

use axum::extract::FromRequestParts;
use axum::http::HeaderName;
use axum::http::request::Parts;
use recadero_core::ids::{EndpointId, EventId, WorkspaceId};
use recadero_core::process::clock::millis;
use recadero_core::store::ephemeral::EphemeralKey;

use crate::{Code, Problem, Service};

/// How long the store remembers a key.
pub const KEY_TTL: Duration = Duration::from_secs(24 * 60 * 60);

/// How long after its first use a key can still create its endpoint, to finish a creation that a crash interrupted. If
/// the endpoint is missing later, it was deleted, and a repeated request must not bring it back.
const CREATION_MS_MAX: u64 = 60_000;

/// The longest key, in characters.
const KEY_CHARS_MAX: usize = 255;

/// The length of an event id that is derived from a key.
const EVENT_ID_CHARS: usize = 32;

/// The length of a new endpoint's id after `ep_`: 24 characters of 5 bits each, 120 bits.
const ID_CHARS: usize = 24;

const HEADER: HeaderName = HeaderName::from_static("idempotency-key");

/// The `Idempotency-Key` of a request, if there is one.
pub struct IdempotencyKey(pub Option<String>);

impl<S: Send + Sync> FromRequestParts<S> for IdempotencyKey {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _state: &S) -> Result<Self, Problem> {
        let Some(value) = parts.headers.get(HEADER) else { return Ok(Self(None)) };
        let fits = |key: &&str| (1..=KEY_CHARS_MAX).contains(&key.len()) && key.bytes().all(|b| b.is_ascii_graphic());
        let key = value.to_str().ok().filter(fits).ok_or_else(|| {
            let sentence = format!("must be 1 to {KEY_CHARS_MAX} visible ASCII characters");
            Problem::with_field(Code::InvalidBody, "Idempotency-Key", sentence)
        })?;
        Ok(Self(Some(key.to_owned())))
    }
}

impl IdempotencyKey {
    /// The id for an event that is published with this key.
    pub fn event_id(&self, workspace: &WorkspaceId) -> Option<EventId> {
        let name = EphemeralKey::of(&["publish", workspace.as_str(), self.0.as_deref()?]);
        Some(EventId::trusted(&name.as_str()[..EVENT_ID_CHARS]))
    }
}

/// Creates an id from digits and letters that are not mistaken for each other. A double click selects all of it.
fn new_id() -> EndpointId {
    const ALPHABET: &[u8; 32] = b"0123456789abcdefghjkmnpqrstvwxyz";
    let random: [u8; ID_CHARS] = rand::random();
    let text: String = random.iter().map(|byte| char::from(ALPHABET[usize::from(byte % 32)])).collect();
    EndpointId::trusted(format!("ep_{text}"))
}

/// The id for a new endpoint.
pub struct ClaimedId {
    pub id: EndpointId,
    /// The name under which the store remembers the key, if there is one.
    key: Option<EphemeralKey>,
}

impl ClaimedId {
    /// Whether an earlier request with the same key may have created the endpoint.
    pub fn may_exist(&self) -> bool {
        self.key.is_some()
    }
}

impl Service {
    /// Returns a new id, or the one that the key stands for. Refuses a key that was used with a different `request`.
    pub async fn claim_id(
        &self,
        workspace: &WorkspaceId,
        key: &IdempotencyKey,
        request: &str,
    ) -> Result<ClaimedId, Problem> {
        self.claim_given_id(workspace, key, request, new_id()).await
    }

    /// The same with this id in place of a new one.
    pub(crate) async fn claim_given_id(
        &self,
        workspace: &WorkspaceId,
        IdempotencyKey(key): &IdempotencyKey,
        request: &str,
        id: EndpointId,
    ) -> Result<ClaimedId, Problem> {
        let Some(key) = key else { return Ok(ClaimedId { id, key: None }) };
        let name = EphemeralKey::of(&["create endpoint", workspace.as_str(), key]);
        let fingerprint = EphemeralKey::of(&[request]);
        let now_ms = self.now_ms();
        let existing = self.store.put_if_absent(&name, &format!("{fingerprint} {id} {now_ms}"), KEY_TTL).await?;
        let Some(existing) = existing else { return Ok(ClaimedId { id, key: Some(name) }) };

        let refused = |detail| Problem::with_field(Code::Conflict, "Idempotency-Key", detail);
        let mut words = existing.split(' ');
        let (Some(first_fingerprint), Some(id), Some(begun_ms)) = (words.next(), words.next(), words.next()) else {
            return Err(refused("was stored by another version of Recadero; use a new key"));
        };
        if first_fingerprint != fingerprint.as_str() {
            return Err(refused("was already used with a different body; use a new key"));
        }
        let id = EndpointId::trusted(id);
        let begun_ms: u64 = begun_ms.parse().unwrap_or(0);
        // The check of the URL is part of the creation.
        let creation_ms_max = CREATION_MS_MAX.max(2 * millis(self.policy.longest_timeout()));
        if begun_ms + creation_ms_max <= now_ms && self.store.endpoint(workspace, &id).await?.is_none() {
            return Err(refused("created an endpoint that has been deleted since; use a new key"));
        }
        Ok(ClaimedId { id, key: Some(name) })
    }

    /// Forgets the key of a creation that was refused, so that the client can repeat the request.
    pub async fn release_id(&self, claimed: &ClaimedId) -> Result<(), Problem> {
        if let Some(name) = &claimed.key {
            self.store.get_and_delete(name).await?;
        }
        Ok(())
    }
}
