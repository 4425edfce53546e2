//! Encrypts all stored data with the first key of the key ring, while events flow.
//!
//! Every step reads some values of one list or hash, and replaces those that have not changed in the meantime. A value that
//! was moved is found by another pass over its endpoint. Nothing is recorded about the progress: after an interruption, the
//! next run skips what the previous one has done.

use recadero_core::ids::{EndpointId, EventId, Partition, WorkspaceId};
use recadero_core::reporting::notice::Channel;
use recadero_core::store::{Result, StoreError};
use redis::{Cmd, Value};

use super::scripts::{Replace, Replacement};
use crate::RedisStore;
use crate::connection::reply::{array, bytes};
use crate::encoding::stored_config;
use crate::encryption::{Owner, retire_keys};
use crate::lanes::event::StoredEvent;
use crate::outbox::recipients_field;
use crate::queries::all_partitions::WorkspacePosition;
use crate::queries::query_replies::split_dropped;
use crate::queries::scripts::{DroppedReply, Page, ReadDropped};
use crate::schema::constants::{ELEMENTS_PER_EVENT, ENDPOINT_KIND, QUEUE_KIND};
use crate::scripts::arguments::{Digits, Key};

/// The maximum number of events, attempts or other values in one step.
const VALUES_PER_STEP: usize = 32;
/// The maximum number of passes over an endpoint. Each finds fewer values, unless another process adds new ones.
const PASSES_MAX: usize = 16;

/// The result of [`RedisStore::rotate_keys`].
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Rotation {
    /// The number of values that were encrypted.
    pub values: u64,
    /// The ids of the keys that no longer encrypt any data.
    pub retired: Vec<String>,
}

impl Replace {
    fn in_list(key: String) -> Self {
        Self { is_list: true, ..Self::in_hash(key) }
    }

    fn in_hash(key: String) -> Self {
        Self { key: Key(key), is_list: false, changes: Vec::new() }
    }

    fn add(&mut self, read_at: &str, read: Vec<u8>, target: &str, value: Vec<u8>) {
        let (read_at, target) = (read_at.to_owned(), target.to_owned());
        self.changes.push(Replacement { read_at, read: read.into(), target, value: value.into() });
    }

    /// Returns how many values had to be replaced.
    async fn apply(self, store: &RedisStore) -> Result<u64> {
        if !self.changes.is_empty() {
            store.connections.run(&store.call(&self)).await?;
        }
        Ok(self.changes.len() as u64)
    }
}

/// An endpoint whose data is encrypted.
struct Target<'a> {
    partition: Partition,
    workspace: &'a WorkspaceId,
    endpoint: &'a EndpointId,
}

impl Target<'_> {
    /// The key of the endpoint with this name in the schema.
    fn key(&self, store: &RedisStore, name: &str) -> String {
        store.keys.of_partition(self.partition, &format!("{name}:{}/{}", self.workspace, self.endpoint))
    }
}

impl RedisStore {
    /// Encrypts everything that is not encrypted with the first key, and then forgets the other keys. It can be interrupted
    /// and repeated at any time.
    pub async fn rotate_keys(&self) -> Result<Rotation> {
        if self.is_archiving() {
            let advice = "the archive is on and may need the old keys; set RECADERO_ARCHIVE_URL as for the service";
            return Err(StoreError::Refused(advice.to_owned()));
        }
        self.rotate_keys_except(&[]).await
    }

    /// The same, but does not forget the keys that the archive needs.
    pub async fn rotate_keys_except(&self, needed: &[&str]) -> Result<Rotation> {
        // The operator removes the other keys next, so no failover may bring back data that needs them.
        let partitions = (0..self.partitions).map(Partition);
        let values = self.replicated(partitions, |store| async move { store.reencrypt_all().await }).await?;
        let retire = async |connection: &mut _| retire_keys(connection, &self.keys, &self.encryption, needed).await;
        Ok(Rotation { values, retired: self.connections.with_connection(retire).await? })
    }

    async fn reencrypt_all(&self) -> Result<u64> {
        let mut values = 0;
        let mut position = WorkspacePosition::default();
        while let Some(workspaces) = self.next_workspaces(&mut position).await? {
            for (partition, workspace) in workspaces {
                values += self.reencrypt_recipients(partition, &workspace).await?;
                let mut command = redis::cmd("HKEYS");
                command.arg(self.keys.configs(partition, &workspace));
                for endpoint in self.strings(&command).await? {
                    let endpoint = EndpointId::trusted(endpoint);
                    values += self.reencrypt(&Target { partition, workspace: &workspace, endpoint: &endpoint }).await?;
                }
            }
        }
        Ok(values)
    }

    async fn reencrypt(&self, target: &Target<'_>) -> Result<u64> {
        let mut total = 0;
        for _ in 0..PASSES_MAX {
            let mut count = self.reencrypt_config(target).await?;
            let generations = self.generations(target.workspace, target.endpoint).await?;
            for generation in generations.current.iter().chain(&generations.ended) {
                for lane in 0..generation.lanes {
                    for name in [QUEUE_KIND, "kept"] {
                        let queue = format!("{}.{}.{lane}", target.key(self, name), generation.number);
                        count += self.reencrypt_events(target, queue).await?;
                    }
                }
            }
            count += self.reencrypt_dropped(target).await?;
            count += self.reencrypt_attempts(target).await?;
            // A pass can miss events that are moved to other lanes meanwhile.
            if count == 0 && self.generations(target.workspace, target.endpoint).await?.current == generations.current {
                return Ok(total);
            }
            total += count;
        }
        let (workspace, endpoint) = (target.workspace, target.endpoint);
        Err(StoreError::Refused(format!(
            "other processes still store data of {workspace}/{endpoint} with another key; restart them with the current \
             RECADERO_ENCRYPTION_KEYS and RECADERO_ENCRYPT_PAYLOADS, then run this command again"
        )))
    }

    /// Replaces the field of a hash if `renew` returns a new value.
    async fn reencrypt_field(
        &self,
        key: String,
        field: &str,
        renew: impl FnOnce(&[u8]) -> Result<Option<Vec<u8>>>,
    ) -> Result<u64> {
        let value = match self.connections.send(Cmd::new().arg("HGET").arg(&key).arg(field)).await? {
            Value::Nil => return Ok(0),
            value => bytes(value)?,
        };
        let Some(renewed) = renew(&value)? else { return Ok(0) };
        let mut replacements = Replace::in_hash(key);
        replacements.add(field, value, field, renewed);
        replacements.apply(self).await
    }

    async fn reencrypt_recipients(&self, partition: Partition, workspace: &WorkspaceId) -> Result<u64> {
        let mut count = 0;
        for channel in Channel::TO_OWNER {
            let renew = |value: &[u8]| self.encryption.renew(Owner::Recipients(workspace, channel), value);
            let (key, field) = (self.keys.workspace(partition, workspace), recipients_field(channel));
            // The value may change before it is replaced, so read it again.
            for _ in 0..PASSES_MAX {
                match self.reencrypt_field(key.clone(), &field, renew).await? {
                    0 => break,
                    replaced => count += replaced,
                }
            }
        }
        Ok(count)
    }

    async fn reencrypt_config(&self, target: &Target<'_>) -> Result<u64> {
        let Target { partition, workspace, endpoint } = target;
        let renew = |config: &[u8]| stored_config::renew(&self.encryption, workspace, endpoint, config);
        self.reencrypt_field(self.keys.configs(*partition, workspace), endpoint.as_str(), renew).await
    }

    /// Encrypts the bodies in a list of events.
    async fn reencrypt_events(&self, target: &Target<'_>, queue: String) -> Result<u64> {
        let (mut count, mut end) = (0, -1);
        loop {
            let elements = self.read_page(&queue, end, usize::from(ELEMENTS_PER_EVENT) * VALUES_PER_STEP).await?;
            if elements.len() < usize::from(ELEMENTS_PER_EVENT) {
                return Ok(count);
            }
            let mut position = first_of(&elements, end);
            end = position - 1;
            let mut elements = elements.into_iter();
            let mut replacements = Replace::in_list(queue.clone());
            while let (Some(metadata), Some(body)) = (elements.next(), elements.next()) {
                let (metadata, body) = (bytes(metadata)?, bytes(body)?);
                let stored = StoredEvent::decode(&metadata, Vec::new())?;
                if let Some(id) = &stored.shared_body {
                    count += self.reencrypt_shared_body(target, id, &stored.event.id).await?;
                } else if let Some(renewed) = self.renew_body(target, &stored.event.id, &body)? {
                    replacements.add(&position.to_string(), metadata, &(position + 1).to_string(), renewed);
                }
                position += isize::from(ELEMENTS_PER_EVENT);
            }
            count += replacements.apply(self).await?;
        }
    }

    async fn reencrypt_dropped(&self, target: &Target<'_>) -> Result<u64> {
        let (mut count, mut after) = (0, None);
        loop {
            let page = Page { is_backward: false, position: after.take(), limit: VALUES_PER_STEP };
            let page = self
                .connections
                .run(&self.endpoint_call(target.workspace, target.endpoint, &ReadDropped { page }))
                .await?;
            let mut replacements = Replace::in_hash(target.key(self, "dropped_bodies"));
            for DroppedReply { entry, body, .. } in page {
                let (_, _, metadata) = split_dropped(&entry)?;
                let stored = StoredEvent::decode(metadata.as_bytes(), Vec::new())?;
                let id = &stored.event.id;
                if let Some(body_id) = &stored.shared_body {
                    count += self.reencrypt_shared_body(target, body_id, id).await?;
                } else if let Some(renewed) = self.renew_body(target, id, &body)? {
                    replacements.add(id.as_str(), body, id.as_str(), renewed);
                }
                after = Some(Digits(stored.seq));
            }
            count += replacements.apply(self).await?;
            if after.is_none() {
                return Ok(count);
            }
        }
    }

    async fn reencrypt_shared_body(&self, target: &Target<'_>, body_id: &str, event: &EventId) -> Result<u64> {
        let renew = |body: &[u8]| self.renew_body(target, event, body);
        self.reencrypt_field(self.keys.of_partition(target.partition, "bodies"), body_id, renew).await
    }

    fn renew_body(&self, target: &Target<'_>, event: &EventId, body: &[u8]) -> Result<Option<Vec<u8>>> {
        self.encryption.renew_payload(Owner::Event(target.workspace, event), body)
    }

    /// Encrypts the responses in the attempts log.
    async fn reencrypt_attempts(&self, target: &Target<'_>) -> Result<u64> {
        let rows = self.log_rows(target.workspace, target.endpoint);
        let renew = |row: &[u8]| rows.renew(&String::from_utf8_lossy(row));
        let mut count = self.reencrypt_field(target.key(self, ENDPOINT_KIND), "last_attempt", renew).await?;
        for name in ["log", "log_failures"] {
            let (log, mut end) = (target.key(self, name), -1);
            loop {
                let page = self.read_page(&log, end, VALUES_PER_STEP).await?;
                if page.is_empty() {
                    break;
                }
                let first = first_of(&page, end);
                end = first - 1;
                let mut replacements = Replace::in_list(log.clone());
                for (position, row) in (first..).zip(page) {
                    let row = bytes(row)?;
                    if let Some(renewed) = renew(&row)? {
                        replacements.add(&position.to_string(), row, &position.to_string(), renewed);
                    }
                }
                count += replacements.apply(self).await?;
            }
        }
        Ok(count)
    }

    /// Reads elements of a list up to a position, which counts from the end of the list: -1 is the last element.
    ///
    /// Lists are read backwards, because they lose elements at the beginning at any time. Reading forwards would then skip
    /// elements, and their key would seem to be no longer in use.
    async fn read_page(&self, list: &str, end: isize, count: usize) -> Result<Vec<Value>> {
        let mut command = redis::cmd("LRANGE");
        array(self.connections.send(command.arg(list).arg(end + 1 - count.cast_signed()).arg(end)).await?)
    }
}

/// The position of the first element of a page, from the end of the list.
fn first_of(page: &[Value], end: isize) -> isize {
    end + 1 - page.len().cast_signed()
}
