//! Staff tokens. Each has a name, gives access to all workspaces within its scopes, and expires.
//!
//! A token contains what it grants, signed with one of `RECADERO_TOKEN_KEYS`. It is valid while the store has the same
//! grant in the token's slot, so deleting that revokes the token on all replicas at once. As with sessions, the slots bound
//! the records, and the store contains nothing that could be used to sign in.

pub(crate) mod routes;

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use futures_util::{StreamExt, TryStreamExt, stream};
use recadero_core::store::ephemeral::EphemeralKey;

use crate::access::scopes::Scopes;
use crate::access::signing_keys::{KeyIndex, Purpose};
use crate::{Code, Problem, Service};

/// The prefix of every staff token, by which people and secret scanners recognise it.
const PREFIX: &str = "rst_";

const BEARER: Purpose = Purpose(b"recadero staff token, first form\0");

/// The number of staff tokens that can be valid at once.
const STAFF_TOKENS_MAX: u16 = 1024;

/// The number of slots that are read at the same time.
const CONCURRENT_READS: usize = 64;

/// Access to all workspaces.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StaffGrant {
    /// Whom the token is for.
    pub name: String,
    /// What the bearer may do in each workspace.
    pub scopes: Scopes,
    /// When the access ends, in Unix seconds.
    pub until_s: u64,
    slot: u16,
    /// Tells the token from others that have had its slot.
    nonce: u64,
}

impl StaffGrant {
    /// The id of the token.
    pub(crate) fn id(&self) -> String {
        format!("st_{:03x}{:016x}", self.slot, self.nonce)
    }

    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = self.slot.to_be_bytes().to_vec();
        bytes.extend(self.nonce.to_be_bytes());
        bytes.extend(self.until_s.to_be_bytes());
        bytes.push(self.scopes.to_byte());
        bytes.extend(self.name.as_bytes());
        bytes
    }

    pub(crate) fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (slot, rest) = bytes.split_first_chunk()?;
        let (nonce, rest) = rest.split_first_chunk()?;
        let (until_s, rest) = rest.split_first_chunk()?;
        let (scopes, name) = rest.split_first()?;
        Some(Self {
            name: std::str::from_utf8(name).ok()?.to_owned(),
            scopes: Scopes::from_byte(*scopes)?,
            until_s: u64::from_be_bytes(*until_s),
            slot: u16::from_be_bytes(*slot),
            nonce: u64::from_be_bytes(*nonce),
        })
    }
}

fn record(slot: u16) -> EphemeralKey {
    EphemeralKey::of(&["staff token", &slot.to_string()])
}

/// The keys of all records that staff tokens can have.
pub(crate) fn records() -> impl Iterator<Item = EphemeralKey> {
    (0..STAFF_TOKENS_MAX).map(record)
}

impl Service {
    /// The grant of a token that has a valid signature and has not expired, and the key that signed it.
    pub(crate) fn verify_staff_token(&self, token: &str) -> Option<(StaffGrant, KeyIndex)> {
        let verified = self.tokens.keys.verify(BEARER, token.strip_prefix(PREFIX)?)?;
        let grant = StaffGrant::from_bytes(&verified.bytes)?;
        (self.clock.unix() < Duration::from_secs(grant.until_s)).then_some((grant, verified.key))
    }

    /// The grant that the store has in a slot.
    async fn staff_grant(&self, slot: u16) -> Result<Option<StaffGrant>, Problem> {
        let text = self.store.get(&record(slot)).await?;
        Ok(text.and_then(|text| StaffGrant::from_bytes(&URL_SAFE_NO_PAD.decode(text).ok()?)))
    }

    pub(crate) async fn is_staff_token_revoked(&self, grant: &StaffGrant) -> Result<bool, Problem> {
        self.require_data()?;
        Ok(self.staff_grant(grant.slot).await?.as_ref() != Some(grant))
    }

    /// The grants of all valid staff tokens, by name.
    async fn staff_grants(&self) -> Result<Vec<StaffGrant>, Problem> {
        let slots = stream::iter(0..STAFF_TOKENS_MAX).map(|slot| self.staff_grant(slot));
        let slots: Vec<_> = slots.buffer_unordered(CONCURRENT_READS).try_collect().await?;
        let mut grants: Vec<_> = slots.into_iter().flatten().collect();
        grants.sort_by_cached_key(|grant| (grant.name.clone(), grant.id()));
        Ok(grants)
    }

    /// Returns the grant and its token.
    async fn create_staff_token(
        &self,
        name: String,
        scopes: Scopes,
        ttl: Duration,
    ) -> Result<(StaffGrant, String), Problem> {
        let key = self.tokens.keys.first().ok_or_else(crate::access::sessions::no_token_key)?;
        let until_s = (self.clock.unix() + ttl).as_secs();
        let mut grant = StaffGrant { name, scopes, until_s, slot: 0, nonce: rand::random() };
        let first_slot = rand::random::<u16>() % STAFF_TOKENS_MAX;
        for slot in (first_slot..STAFF_TOKENS_MAX).chain(0..first_slot) {
            grant.slot = slot;
            let bytes = grant.to_bytes();
            if self.store.put_if_absent(&record(slot), &URL_SAFE_NO_PAD.encode(&bytes), ttl).await?.is_none() {
                return Ok((grant, format!("{PREFIX}{}", self.tokens.keys.sign(key, BEARER, &bytes))));
            }
        }
        Err(Problem::new(Code::LimitReached, format!("there are {STAFF_TOKENS_MAX} staff tokens; revoke one first")))
    }

    /// Returns the grant, or `None` if no valid token has this id.
    async fn revoke_staff_token(&self, id: &str) -> Result<Option<StaffGrant>, Problem> {
        let slot = id.get(3..6).and_then(|digits| u16::from_str_radix(digits, 16).ok());
        let Some(slot) = slot else { return Ok(None) };
        let Some(grant) = self.staff_grant(slot).await?.filter(|grant| grant.id() == id) else { return Ok(None) };
        self.store.get_and_delete(&record(slot)).await?;
        Ok(Some(grant))
    }
}
