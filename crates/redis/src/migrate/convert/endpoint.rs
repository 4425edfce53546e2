//! Copies an endpoint: its configuration, its record, the states of its lanes and its statistics.

use std::collections::{BTreeMap, HashMap};

use recadero_core::credentials::signing::{Secrets, SigningSecret};
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::security::sha256;
use recadero_core::store::Result;
use recadero_core::store::records::{Config, STATS_HOURS};
use redis::Pipeline;

use super::PartitionCopy;
use super::events::{KnownEvent, Queue};
use crate::connection::reply::{array, bytes};
use crate::encoding::record::Record;
use crate::encoding::stored_config;
use crate::migrate::format_1::{self, Fields, OldConfig, OldEndpoint, OldGeneration, OldHour, OldLane, unreadable};
use crate::schema::constants::{self, DROPPED_COUNTER, FAILED_COUNTER, HEALTHY};
use crate::schema::texts::{GenerationListText, GenerationText};
use crate::schema::{AttemptRecord, EndpointRecord, HourRecord, LaneRecord};

/// The copy of one endpoint, in progress.
pub(super) struct EndpointCopy<'a> {
    pub workspace: &'a WorkspaceId,
    pub id: &'a EndpointId,
    /// `<workspace>/<endpoint>`
    pub path: String,
    pub hash: String,
    pub config: Config,
    /// The new queues, by the ids of their lanes.
    pub queues: BTreeMap<String, Queue>,
    /// The events that rows of the log can be about, by id and by whether they were resent.
    pub known_events: HashMap<(String, bool), KnownEvent>,
    pub shares_bodies: bool,
}

/// What the partition counts of an endpoint.
pub(super) struct Copied {
    pub is_enabled: bool,
    pub waiting_events: u64,
}

impl PartitionCopy<'_> {
    pub(super) async fn endpoint(&mut self, workspace: &WorkspaceId, id: &EndpointId) -> Result<Copied> {
        let (migration, path) = (self.migration, format!("{workspace}/{id}"));
        let (old_hash, old_configs) = (self.old("ep:", &path), self.old("eps:", workspace.as_str()));
        let mut commands = Pipeline::new();
        commands.cmd("HGETALL").arg(&old_hash).cmd("HGET").arg(&old_configs).arg(id.as_str());
        commands.cmd("HVALS").arg(self.old("stats:", &path));
        let mut replies = migration.read_all(&commands).await?.into_iter();
        let mut next = || replies.next().unwrap_or_default();
        let fields = Fields::parse(next())?;
        let (old, generations, current_hour) = fields.endpoint().ok_or_else(|| unreadable(&old_hash))?;
        let config = convert_config(&bytes(next())?).ok_or_else(|| unreadable(&old_configs))?;
        let hours = array(next())?.into_iter().map(bytes).collect::<Result<Vec<_>>>()?;

        let stored = stored_config::encode(&migration.encryption, workspace, id, &config, &[]);
        self.writer.command("HSET", &migration.keys.configs(self.partition, workspace)).arg(id.as_str()).bytes(stored);
        let hash = migration.keys.endpoint(self.partition, &path);
        let (queues, known_events) = Default::default();
        let mut copy = EndpointCopy { workspace, id, path, hash, config, queues, known_events, shares_bodies: false };

        self.kept_events(&mut copy, *generations.last().ok_or_else(|| unreadable(&old_hash))?).await?;
        self.lanes(&mut copy, &old, &generations).await?;
        let dropped_bytes = self.dropped_events(&mut copy).await?;
        self.log(&copy, old.last_row).await?;
        self.sorted_set(&self.old("epfails:", &copy.path), &self.key("failures:", &copy.path)).await?;
        self.statistics(&copy, hours.iter().filter_map(|hour| OldHour::decode(&mut &hour[..])).chain(current_hour));

        let is_enabled = old.state == "e";
        let waiting_events = copy.queues.values().map(|queue| u64::from(queue.waiting_events)).sum();
        let record = EndpointRecord {
            is_enabled: is_enabled.into(),
            enable_epoch: old.enable_epoch.into(),
            last_seq: old.last_seq,
            spilled_from: 0,
            events_bound: waiting_events,
            bytes_bound: copy.queues.values().map(|queue| queue.waiting_bytes).sum::<u64>() + dropped_bytes,
            config_version: copy.config.version,
            generations: u8::try_from(generations.len()).map_err(|_| unreadable(&old_hash))?,
            shares_bodies: copy.shares_bodies.into(),
            counted_failures: 0,
            is_restricted: 0,
        };
        self.writer.command("HSET", &copy.hash).arg("record").bytes(record.to_bytes());
        self.rename_fields(
            &fields,
            &copy.hash,
            &[("wy", "disabled_reason"), ("ms", "disabled_ms"), ("warned", "warned_ms")],
        );
        if !is_enabled {
            self.writer.command("ZADD", &self.key("disabled", "")).number(fields.number("ms")).arg(&copy.path);
        }
        self.writer.flush_if_full().await?;
        Ok(Copied { is_enabled, waiting_events })
    }

    /// Copies the queues, and writes the lanes and their generations.
    async fn lanes(
        &mut self,
        copy: &mut EndpointCopy<'_>,
        endpoint: &OldEndpoint,
        generations: &[OldGeneration],
    ) -> Result<()> {
        let mut texts = Vec::new();
        for (position, generation) in generations.iter().enumerate() {
            let keys: Vec<_> =
                generation.lane_ids().map(|id| self.old("lane:", &format!("{}.{id}", copy.path))).collect();
            let records = array(self.migration.read(redis::cmd("MGET").arg(&keys)).await?)?;
            let mut busy = 0;
            for ((id, key), record) in generation.lane_ids().zip(&keys).zip(records) {
                let old = format_1::lane(record, key)?;
                self.queue(copy, &id, old.kept_events).await?;
                let Some(queue) = copy.queues.get(&id) else { continue };
                let lane = convert_lane(&old, queue, endpoint, position == 0);
                busy += u16::from(lane.state != constants::IDLE);
                if matches!(lane.state, constants::READY | constants::WAITING) {
                    let due = self.key(if lane.pool == HEALTHY { "due_healthy" } else { "due_suspect" }, "");
                    self.writer.command("ZADD", &due).number(lane.due_ms).bytes(format!("{}.{id}", copy.path));
                }
                self.writer.command("HSET", &copy.hash).arg(&id).bytes(lane.to_bytes());
            }
            // The first number only tells whether the generation has had an event.
            let first_seq = if generation.was_used { 1 } else { endpoint.last_seq + 1 };
            texts.push(GenerationText { number: generation.number, lanes: generation.lanes, first_seq, busy }.text());
        }
        let list = GenerationListText { version: "1", generations: &texts.join(",") };
        self.writer.command("HSET", &copy.hash).arg("generations").bytes(list.text());
        Ok(())
    }

    /// The hours come oldest first where two have the same field.
    fn statistics(&mut self, copy: &EndpointCopy<'_>, hours: impl Iterator<Item = OldHour>) {
        for old in hours {
            let mut counters = [0; constants::COUNTERS];
            counters[..old.durations.len()].copy_from_slice(&old.durations);
            (counters[FAILED_COUNTER], counters[DROPPED_COUNTER]) = (old.failed, old.dropped);
            let field = format!("hour.{}", u64::from(old.hour) % STATS_HOURS);
            self.writer
                .command("HSET", &copy.hash)
                .bytes(field)
                .bytes(HourRecord { hour: old.hour, counters }.to_bytes());
        }
    }
}

fn convert_config(json: &[u8]) -> Option<Config> {
    let OldConfig { version, url, events, description, lanes, headers, secrets, created_ms, updated_ms } =
        serde_json::from_slice(json).ok()?;
    // Like a random key, it is unknown to those without the secret. But each run of the migration has the same one.
    let digest = sha256::digest(&[b"contact key", secrets.first()?.text.as_bytes()]);
    let contact_key = u64::from_be_bytes(*digest.first_chunk()?);
    let numbered = secrets.into_iter().rev().zip(1..);
    let mut secrets: Vec<_> =
        numbered.map(|(old, number)| SigningSecret { text: old.text, number, until_ms: old.until_ms }).collect();
    secrets.reverse();
    let secrets: Secrets = serde_json::from_value(serde_json::to_value(secrets).ok()?).ok()?;
    let initial = Config::initial(url, events, created_ms);
    Some(Config { version, description, lanes, headers, secrets, contact_key, updated_ms, ..initial })
}

/// A lane that was leased or held becomes ready, and a claim holds it again if it may not send. A lane that waits for a
/// retry keeps its time, unless its endpoint was enabled since.
fn convert_lane(old: &OldLane, queue: &Queue, endpoint: &OldEndpoint, is_oldest: bool) -> LaneRecord {
    let mut lane = LaneRecord::decode_stored(&[]).expect("zeros are an idle lane");
    (lane.pool, lane.kept_events) = (old.pool, queue.kept_events);
    (lane.waiting_events, lane.waiting_bytes) = (queue.waiting_events, queue.waiting_bytes);
    let Some((head_seq, head_at_ms)) = queue.head else { return lane };
    let is_current = old.seq == head_seq;
    if is_current {
        lane.attempt =
            AttemptRecord { token: [0; 8], seq: old.seq, retry_cycle: old.retry_cycle, number: old.attempts + 1 };
        (lane.is_tried, lane.enable_epoch) = (old.is_tried, old.enable_epoch.into());
    }
    (lane.state, lane.due_ms) = match old.state.as_str() {
        _ if !is_oldest || endpoint.state != "e" => (constants::HELD, head_at_ms),
        "waiting" if is_current && old.enable_epoch == endpoint.enable_epoch => {
            lane.last_commit.result.retry_at_ms = old.due_ms;
            (constants::WAITING, old.due_ms)
        }
        _ => (constants::READY, head_at_ms),
    };
    lane
}
