//! The keys that have encrypted data of this store: their ids, each with a fingerprint.
//!
//! A process that lacks one of them, or has another key with the same id, is refused before it writes anything. It could
//! not read all data.

use std::collections::BTreeMap;

use recadero_core::store::{Result, StoreError};

use super::Encryption;
use crate::connection::reply::{array, string};
use crate::connection::{Connection, store_error};
use crate::schema::keys::Keys;

/// Fingerprints by id.
type StoredKeys = BTreeMap<String, String>;

/// Reads the keys that have encrypted data.
async fn stored_keys(connection: &mut Connection, keys: &Keys) -> Result<StoredKeys> {
    let mut command = redis::cmd("HGETALL");
    command.arg(keys.encryption_keys());
    let mut fields = array(connection.send(&command).await.map_err(store_error)?)?.into_iter();
    let mut stored = StoredKeys::new();
    while let (Some(id), Some(fingerprint)) = (fields.next(), fields.next()) {
        stored.insert(string(id)?, string(fingerprint)?);
    }
    Ok(stored)
}

/// Refuses a key ring that cannot decrypt all data. Writes nothing.
pub async fn check_stored_keys(connection: &mut Connection, keys: &Keys, encryption: &Encryption) -> Result<()> {
    compare(&stored_keys(connection, keys).await?, encryption).map_err(StoreError::Refused)
}

fn compare(stored: &StoredKeys, encryption: &Encryption) -> std::result::Result<(), String> {
    for (id, fingerprint) in stored {
        match encryption.keys.iter().find(|key| key.id() == id) {
            Some(key) if key.fingerprint() == *fingerprint => {}
            Some(_) => {
                return Err(format!(
                    "stored data is encrypted with another key than the {id} in RECADERO_ENCRYPTION_KEYS"
                ));
            }
            None => {
                return Err(format!(
                    "stored data is encrypted with the key {id}, which is missing; add it to RECADERO_ENCRYPTION_KEYS"
                ));
            }
        }
    }
    Ok(())
}

/// Records that the first key encrypts data. Does nothing without keys, or if it is recorded already.
pub async fn register_key(connection: &mut Connection, keys: &Keys, encryption: &Encryption) -> Result<()> {
    let Some(key) = encryption.keys.first() else { return Ok(()) };
    let mut command = redis::cmd("HSETNX");
    command.arg(keys.encryption_keys()).arg(key.id()).arg(key.fingerprint());
    connection.send(&command).await.map(drop).map_err(store_error)
}

/// Forgets all keys but the first and those that are `needed`, because they no longer encrypt any data. Returns their ids.
pub async fn retire_keys(
    connection: &mut Connection,
    keys: &Keys,
    encryption: &Encryption,
    needed: &[&str],
) -> Result<Vec<String>> {
    let first = encryption.keys.first().map(|key| key.id());
    let retired: Vec<_> = stored_keys(connection, keys)
        .await?
        .into_keys()
        .filter(|id| Some(&**id) != first && !needed.contains(&&**id))
        .collect();
    if !retired.is_empty() {
        let mut command = redis::cmd("HDEL");
        command.arg(keys.encryption_keys()).arg(&retired);
        connection.send(&command).await.map_err(store_error)?;
    }
    Ok(retired)
}
