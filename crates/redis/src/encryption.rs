//! Encrypts what the store keeps in Redis: the secrets of endpoints, and on request event bodies and responses.
//!
//! Values are encrypted with AES-256-GCM. Each has a key of its own, derived from a key of the key ring, its workspace and
//! a random salt, so no limit on the number of messages per key is ever reached. The value names the key of the key ring.
//! Its [`Owner`] is authenticated: a value that is copied to another event or endpoint cannot be decrypted.
//!
//! Scripts never see the plaintext. Values are encrypted and decrypted where this module's parent writes and reads them.
//!
//! A derived key needs no lookup. A rotation rewrites only values that are unchanged since it read them, so it needs no
//! lock.
//!
//! Rejected:
//!
//! - Random data keys in Redis, wrapped by the key ring. They would rotate faster, but a process that has cached a key
//!   which a failover lost would write unreadable data.
//! - Disk encryption alone. It does not protect backups, and does not stop someone who can query Redis.

mod key;
pub(crate) mod reencrypt;
pub(crate) mod scripts;
mod stored_keys;

use std::sync::Arc;

use rand::RngExt as _;
use recadero_core::ids::{EndpointId, EventId, WorkspaceId};
use recadero_core::reporting::notice::Channel;
use recadero_core::store::archive::BlockCipher;
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::{Result, StoreError};
use ring::aead::{Aad, MAX_TAG_LEN, Nonce};

pub use self::key::EncryptionKey;
pub(super) use self::stored_keys::{check_stored_keys, register_key, retire_keys};
use crate::connection::reply::corrupt;

/// What an encrypted value begins with. JSON never does.
const MARKER: [u8; 4] = *b"\x01enc";
/// The salt of a value's key.
const SALT_BYTES: usize = 12;
const NONCE_BYTES: usize = 12;

/// The key ring, and what is encrypted with it. By default nothing is.
#[derive(Clone, Default, Debug)]
pub struct Encryption {
    keys: Arc<[EncryptionKey]>,
    payloads: bool,
}

/// What an encrypted value belongs to.
#[derive(Clone, Copy, Debug)]
pub(super) enum Owner<'a> {
    /// The configuration of an endpoint.
    Config(&'a WorkspaceId, &'a EndpointId),
    /// The body of an event. It stays the same when the event moves between lanes and the dropped list.
    Event(&'a WorkspaceId, &'a EventId),
    /// The URL or the addresses that get the notices of a workspace on a channel.
    Recipients(&'a WorkspaceId, Channel),
    /// The response to an attempt.
    Attempt(&'a WorkspaceId, &'a EndpointId, &'a EventId),
    /// A block of the archive, by its place. It can have the data of several workspaces.
    Block(&'a str),
}

impl Owner<'_> {
    fn workspace(&self) -> &str {
        match self {
            Self::Config(workspace, _) | Self::Event(workspace, _) => workspace.as_str(),
            Self::Recipients(workspace, _) | Self::Attempt(workspace, ..) => workspace.as_str(),
            Self::Block(_) => "",
        }
    }

    /// A text that no other owner has: the ids of workspaces and endpoints contain no `/`.
    fn name(&self) -> String {
        match self {
            Self::Config(workspace, endpoint) => format!("config {workspace}/{endpoint}"),
            Self::Event(workspace, event) => format!("event {workspace}/{event}"),
            Self::Recipients(workspace, channel) => format!("notices {workspace}/{channel}"),
            Self::Attempt(workspace, endpoint, event) => format!("attempt {workspace}/{endpoint}/{event}"),
            Self::Block(place) => format!("block {place}"),
        }
    }
}

impl Encryption {
    /// The first key encrypts, all decrypt. `payloads` also encrypts event bodies and responses.
    pub fn new(keys: Vec<EncryptionKey>, payloads: bool) -> Self {
        Self { keys: keys.into(), payloads }
    }

    /// Whether there are keys.
    pub fn is_on(&self) -> bool {
        !self.keys.is_empty()
    }

    /// Whether event bodies and responses are encrypted.
    pub(super) fn encrypts_payloads(&self) -> bool {
        self.payloads && self.is_on()
    }

    /// The id of each key but the first, and the key ring that lacks it.
    pub(super) fn without_each_old_key(&self) -> impl Iterator<Item = (&str, Self)> {
        self.keys.iter().skip(1).map(|old| {
            let others = self.keys.iter().filter(|key| key.id() != old.id());
            (old.id(), Self::new(others.cloned().collect(), self.payloads))
        })
    }

    /// What is encrypted, for people.
    pub(super) fn summary(&self) -> &'static str {
        match (self.is_on(), self.payloads) {
            (false, _) => "nothing is encrypted in Redis; to encrypt secrets, set RECADERO_ENCRYPTION_KEYS",
            (true, false) => {
                "secrets are encrypted in Redis; to encrypt event bodies, set RECADERO_ENCRYPT_PAYLOADS=true"
            }
            (true, true) => "secrets, event bodies and responses are encrypted in Redis",
        }
    }

    /// Encrypts a value. Returns `None` without keys.
    pub(super) fn encrypt(&self, owner: Owner<'_>, plaintext: &[u8]) -> Option<Vec<u8>> {
        let key = self.keys.first()?;
        let random: [u8; SALT_BYTES + NONCE_BYTES] = rand::rng().random();
        let (salt, nonce) = random.split_at(SALT_BYTES);
        let header = MARKER.len() + 1 + key.id().len() + random.len();
        let mut value = Vec::with_capacity(header + plaintext.len() + MAX_TAG_LEN);
        value.extend_from_slice(&MARKER);
        value.push(key.id_length());
        value.extend_from_slice(key.id().as_bytes());
        value.extend_from_slice(&random);
        value.extend_from_slice(plaintext);
        let nonce = Nonce::try_assume_unique_for_key(nonce).expect("it has the right length");
        let tag = key
            .value_key(owner.workspace(), salt)
            .seal_in_place_separate_tag(nonce, Aad::from(owner.name()), &mut value[header..])
            .expect("no value has 64 GiB");
        value.extend_from_slice(tag.as_ref());
        Some(value)
    }

    /// Encrypts an event body or a response. Returns `None` if they are stored as they are.
    pub(super) fn encrypt_payload(&self, owner: Owner<'_>, plaintext: &[u8]) -> Option<Vec<u8>> {
        if self.payloads { self.encrypt(owner, plaintext) } else { None }
    }

    /// Decrypts a value. One that is not encrypted is returned as it is.
    pub(super) fn decrypt(&self, owner: Owner<'_>, mut value: Vec<u8>) -> Result<Vec<u8>> {
        let Some(id) = key_id(&value) else { return Ok(value) };
        let key = self.keys.iter().find(|key| key.id().as_bytes() == id).ok_or_else(|| missing_key(id))?;
        let corrupt = || corrupt("an encrypted value");
        let salt_at = MARKER.len() + 1 + id.len();
        let (nonce_at, text_at) = (salt_at + SALT_BYTES, salt_at + SALT_BYTES + NONCE_BYTES);
        let nonce = value.get(nonce_at..text_at).ok_or_else(corrupt)?;
        let nonce = Nonce::try_assume_unique_for_key(nonce).map_err(|_| corrupt())?;
        let value_key = key.value_key(owner.workspace(), &value[salt_at..nonce_at]);
        let plaintext = value_key.open_within(nonce, Aad::from(owner.name()), &mut value, text_at..);
        let length = plaintext.map_err(|_| corrupt())?.len();
        value.truncate(length);
        Ok(value)
    }

    /// Decrypts the body of an event. One that is not encrypted is left as it is.
    pub(super) fn decrypt_event(&self, workspace: &WorkspaceId, mut event: QueuedEvent) -> Result<QueuedEvent> {
        if key_id(&event.body).is_some() {
            event.body = self.decrypt(Owner::Event(workspace, &event.id), event.body.into())?.into();
        }
        Ok(event)
    }

    /// Encrypts a value with the first key. Returns `None` if it already is.
    pub(super) fn renew(&self, owner: Owner<'_>, value: &[u8]) -> Result<Option<Vec<u8>>> {
        let first = self.keys.first().map(|key| key.id().as_bytes());
        if key_id(value).is_some_and(|id| Some(id) == first) {
            return Ok(None);
        }
        Ok(self.encrypt(owner, &self.decrypt(owner, value.to_vec())?))
    }

    /// Like [`Encryption::renew`] for an event body or a response. One that is not encrypted stays as it is, unless
    /// payloads are encrypted.
    pub(super) fn renew_payload(&self, owner: Owner<'_>, value: &[u8]) -> Result<Option<Vec<u8>>> {
        if key_id(value).is_none() && !self.payloads { Ok(None) } else { self.renew(owner, value) }
    }
}

impl BlockCipher for Encryption {
    fn key_id(&self) -> Option<&str> {
        self.keys.first().map(EncryptionKey::id)
    }

    fn is_required(&self) -> bool {
        self.encrypts_payloads()
    }

    fn seal(&self, place: &str, block: &[u8]) -> Option<Vec<u8>> {
        self.encrypt(Owner::Block(place), block)
    }

    fn open(&self, place: &str, block: Vec<u8>) -> Result<Vec<u8>> {
        self.decrypt(Owner::Block(place), block)
    }
}

/// The id of the key that has encrypted a value, or `None` if it is not encrypted.
fn key_id(value: &[u8]) -> Option<&[u8]> {
    let (length, rest) = value.strip_prefix(&MARKER)?.split_first()?;
    rest.get(..usize::from(*length))
}

/// The operation is not worth repeating here. The data stays until a process with the key reads it.
fn missing_key(id: &[u8]) -> StoreError {
    let id = id.escape_ascii();
    StoreError::Refused(format!("data is encrypted with the key {id}, which is missing in RECADERO_ENCRYPTION_KEYS"))
}

#[cfg(test)]
mod tests {
    use base64::prelude::*;

    use super::*;

    fn key(id: &str, byte: u8) -> EncryptionKey {
        EncryptionKey::parse(&format!("{id}:{}", BASE64_STANDARD.encode([byte; 32]))).expect("a key")
    }

    #[test]
    fn stored_format_of_an_encrypted_value() {
        let (workspace, endpoint, event) =
            (WorkspaceId::trusted("w"), EndpointId::trusted("ep_a"), EventId::trusted("e"));
        let values = [
            (Owner::Config(&workspace, &endpoint), "AWVuYwFhAgICAgICAgICAgICAwMDAwMDAwMDAwMDd+GI0owJ6yCEjRlphiQ8Tv7x"),
            (Owner::Event(&workspace, &event), "AWVuYwFhAgICAgICAgICAgICAwMDAwMDAwMDAwMDd+FvLAQjDMb8f3KEMjCK7JNd"),
            (
                Owner::Recipients(&workspace, Channel::Slack),
                "AWVuYwFhAgICAgICAgICAgICAwMDAwMDAwMDAwMDd+EaDJHNTv2rLFdA6ofk9lpC",
            ),
            (
                Owner::Attempt(&workspace, &endpoint, &event),
                "AWVuYwFhAgICAgICAgICAgICAwMDAwMDAwMDAwMDd+GLBLoadjXhV4jLESfYhX0p",
            ),
        ];
        let encryption = Encryption::new(vec![key("a", 1)], true);
        for (owner, stored) in values {
            let stored = BASE64_STANDARD.decode(stored).expect("base64");
            assert_eq!(encryption.decrypt(owner, stored).expect("it is intact"), b"{}", "{owner:?}");
        }
    }

    #[test]
    fn a_value_can_only_be_decrypted_for_its_owner_and_with_its_key() {
        let (workspace, other) = (WorkspaceId::trusted("w"), WorkspaceId::trusted("v"));
        let (endpoint, event) = (EndpointId::trusted("ep_a"), EventId::trusted("e"));
        let owner = Owner::Event(&workspace, &event);
        let encryption = Encryption::new(vec![key("a", 1)], true);
        let value = encryption.encrypt(owner, b"{}").expect("there is a key");
        assert_ne!(encryption.encrypt(owner, b"{}").expect("there is a key"), value);
        assert_eq!(encryption.decrypt(owner, value.clone()).expect("it is intact"), b"{}");
        for owner in [Owner::Event(&other, &event), Owner::Attempt(&workspace, &endpoint, &event)] {
            assert!(encryption.decrypt(owner, value.clone()).is_err(), "{owner:?}");
        }
        for position in 0..value.len() {
            let mut changed = value.clone();
            changed[position] ^= 1;
            assert!(encryption.decrypt(owner, changed).map_or(true, |text| text != b"{}"), "{position}");
            assert!(encryption.decrypt(owner, value[..position].to_vec()).map_or(true, |text| text != b"{}"));
        }
        let error = Encryption::new(vec![key("b", 1)], true).decrypt(owner, value.clone()).expect_err("another id");
        assert!(error.to_string().contains("the key a, which is missing"), "{error}");
        assert!(Encryption::new(vec![key("a", 2)], true).decrypt(owner, value).is_err());
    }

    #[test]
    fn renewing_a_value_leaves_current_ones_alone() {
        let (workspace, event) = (WorkspaceId::trusted("w"), EventId::trusted("e"));
        let owner = Owner::Event(&workspace, &event);
        let old = Encryption::new(vec![key("a", 1)], false);
        let new = Encryption::new(vec![key("b", 2), key("a", 1)], false);
        let value = old.encrypt(owner, b"{}").expect("there is a key");
        assert_eq!(old.renew(owner, &value).expect("readable"), None);
        let renewed = new.renew_payload(owner, &value).expect("readable").expect("the key is another one");
        assert_eq!(new.renew(owner, &renewed).expect("readable"), None);
        assert_eq!(Encryption::new(vec![key("b", 2)], false).decrypt(owner, renewed).expect("readable"), b"{}");
        assert_eq!(new.renew_payload(owner, b"{}").expect("readable"), None);
        let with_payloads = Encryption { payloads: true, ..new };
        assert!(with_payloads.renew_payload(owner, b"{}").expect("readable").is_some());
    }
}
