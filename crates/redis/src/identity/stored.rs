//! Reads and changes the fields of `identity/identity.lua`.
//!
//! Every process reads every partition once a second, because only it knows what it has seen there. The reads are plain
//! commands: on a Cluster, a script for each partition would cost Redis many times as much.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use recadero_core::ids::Partition;
use recadero_core::store::identity::{Appends, Found, Stamp, UNKNOWN_IDENTITY};
use recadero_core::store::{Result, StoreError};
use redis::{Pipeline, Value};

use super::known::{Identities, Seen};
use super::scripts::{EndedJump, Loss, LostWrites, Release, Start, WriteIdentity};
use crate::RedisStore;
use crate::connection::reply::{array_of, corrupt, number, optional_string};
use crate::connection::{Connection, ScriptCall, server_checks, store_error};
use crate::schema::keys::Keys;
use crate::schema::texts::StampText;
use crate::scripts::arguments::{Digits, Key};

/// The fields that [`parse`] takes. The caller's field `appended.<n>` follows them.
const FIELDS: [&str; 8] = ["identity", "age_s", "appends", "aged_ms", "replaces", "lost", "jumped_to", "is_jumping"];

/// A partition as it was read.
pub struct Reading {
    pub partition: Partition,
    pub found: Found,
    /// When a process last used its data, in Unix milliseconds.
    pub used_ms: Option<u64>,
    pub appends: Appends,
    /// Identifies a jump of its numbers that has not ended.
    pub jump: Option<u64>,
    /// Whether it has or had one. This is only looked at until a process has seen one.
    pub has_workspace: bool,
}

/// A step of the script `write_identity`.
#[derive(Clone, Copy)]
pub enum Change {
    Start,
    Age,
    Mark { found_identity: u64, mark: Stamp },
    Hold,
    Release { archived_ms: u64 },
    LostWrites(Seen),
    Jumped(u64),
}

impl Reading {
    /// Whether the age has not risen in this second of its server. Without that time, the script that raises it decides.
    pub fn is_age_due(&self, now_s: Option<u64>) -> bool {
        self.used_ms.zip(now_s).is_none_or(|(used_ms, now_s)| used_ms / 1000 != now_s)
    }

    fn has_all_of(&self, seen: Seen) -> bool {
        let expected = seen.known.stamp;
        let is_as_old = |stamp: Stamp| stamp.identity == expected.identity && stamp.age_s >= expected.age_s;
        self.found.stamp.is_some_and(is_as_old) && !self.appends.lack_any_of(seen.appends)
    }
}

impl RedisStore {
    /// Reads the partitions that answer and are not damaged. Other operations report the rest.
    ///
    /// A replica does not count: it can be empty or behind although nothing is lost.
    pub(crate) async fn read_identities(&self, partitions: &[Partition]) -> Vec<Reading> {
        let mut reads = Vec::new();
        for group in self.call_groups(partitions, |partition| *partition) {
            reads.push(self.connections.with_connection(async |connection| {
                let readings = read(connection, &self.keys, group, &self.identities).await?;
                let lacking = readings.iter().position(|it| !it.has_all_of(self.identities.of(it.partition)));
                if let Some(position) = lacking
                    && server_checks::is_replica_at(connection, &self.keys.partition(readings[position].partition))
                        .await?
                {
                    return Err(StoreError::Unavailable("the server is a replica".to_owned()));
                }
                Ok(readings)
            }));
        }
        join_all(reads).await.into_iter().flatten().flatten().collect()
    }

    /// The Unix time in seconds of each partition's server, as far as the servers tell it.
    pub(super) async fn read_clocks(&self) -> BTreeMap<Partition, u64> {
        let hashes = self.keys.all_partitions(self.partitions);
        let partition_of: BTreeMap<&str, Partition> =
            hashes.iter().map(String::as_str).zip((0..self.partitions).map(Partition)).collect();
        let read = async |connection: &mut Connection| {
            let nodes = connection.by_primary(&hashes);
            let reads: Vec<_> = nodes.iter().map(|(_, hashes)| read_clock(connection.clone(), hashes[0])).collect();
            let mut clocks = BTreeMap::new();
            for ((_, hashes), now_s) in nodes.iter().zip(join_all(reads).await) {
                if let Some(now_s) = now_s {
                    clocks.extend(hashes.iter().map(|hash| (partition_of[hash], now_s)));
                }
            }
            Ok(clocks)
        };
        self.connections.with_connection(read).await.unwrap_or_default()
    }

    pub(crate) async fn change_identities(&self, changes: &[(Partition, Change)]) -> Result<()> {
        let calls: Vec<_> =
            self.call_groups(changes, |(partition, _)| *partition).map(|group| self.change_call(group)).collect();
        join_all(calls.iter().map(|call| self.connections.run(call))).await.into_iter().collect()
    }

    fn change_call(&self, changes: &[(Partition, Change)]) -> ScriptCall<()> {
        let mut write = WriteIdentity::default();
        let new_identity = || Digits(rand::random_range(UNKNOWN_IDENTITY + 1..=u64::MAX));
        let archived = |until_ms: u64| self.is_archiving().then_some(until_ms);
        for (partition, change) in changes {
            let key = Key(self.keys.partition(*partition));
            match *change {
                Change::Start => write.starts.push(Start { key, identity: new_identity() }),
                Change::Age => write.ages.push(key),
                Change::Mark { found_identity, mark } => {
                    let identity = mark.identity.to_string();
                    let mark = StampText { identity: &identity, age_s: mark.age_s, appends: mark.appends }
                        .text_from("identity");
                    write.losses.push(Loss { key, found_identity: Digits(found_identity), mark });
                }
                Change::Hold => write.holds.push(key),
                Change::Release { archived_ms } => {
                    write.releases.push(Release { key, identity: new_identity(), archived_ms: archived(archived_ms) });
                }
                Change::LostWrites(seen) => {
                    let expectation = self.identities.expectation(seen);
                    write.lost_writes.push(LostWrites { key, expectation, archived_ms: archived(0) });
                }
                Change::Jumped(jump) => write.ended_jumps.push(EndedJump { key, jumped_to: Digits(jump) }),
            }
        }
        self.call(&write)
    }
}

/// Reads partitions that one call can take, and leaves out those that are damaged.
pub async fn read(
    connection: &mut Connection,
    keys: &Keys,
    partitions: &[Partition],
    known: &Identities,
) -> Result<Vec<Reading>> {
    let looks_for_workspaces = !known.has_had_workspace();
    let hashes: Vec<String> = partitions.iter().map(|partition| keys.partition(*partition)).collect();
    let Some((primary, _)) = connection.by_primary(&hashes).pop() else { return Ok(Vec::new()) };
    let mut commands = Pipeline::new();
    for (partition, hash) in partitions.iter().zip(&hashes) {
        commands.cmd("HMGET").arg(hash).arg(&FIELDS).arg(&known.own_field);
        if looks_for_workspaces {
            commands.cmd("EXISTS").arg(keys.of_partition(*partition, "workspaces"));
            commands.cmd("HEXISTS").arg(hash).arg("had_workspace");
        }
    }
    let mut replies = connection.send_all_to(&primary, commands).await.map_err(store_error)?.into_iter();
    let mut next_reply = || replies.next().ok_or_else(|| corrupt("a pipeline"))?.map_err(store_error);
    let mut readings = Vec::new();
    for partition in partitions {
        let fields = next_reply();
        let mut has_workspace = false;
        if looks_for_workspaces {
            has_workspace = number(next_reply()?)? > 0;
            // The hash may be damaged.
            has_workspace |= next_reply().and_then(number).is_ok_and(|count| count > 0);
        }
        match fields.and_then(|fields| parse(*partition, fields, has_workspace)) {
            Err(StoreError::Refused(_)) => {}
            reading => readings.push(reading?),
        }
    }
    Ok(readings)
}

/// The Unix time in seconds of the server that has a key. A proxy may refuse the command.
async fn read_clock(mut connection: Connection, key: &str) -> Option<u64> {
    let [seconds, _] = array_of(connection.send_to(key, redis::cmd("TIME")).await.ok()?).ok()?;
    number(seconds).ok()
}

fn parse(partition: Partition, fields: Value, has_workspace: bool) -> Result<Reading> {
    let [identity, age_s, appends, aged_ms, replaces, mark, jumped_to, is_jumping, appended] = array_of(fields)?;
    let invalid = || corrupt("the identity of a partition");
    let optional_number = |field: Value| (field != Value::Nil).then(|| number(field)).transpose();
    let age_s = number(age_s)?;
    let appends = number(appends)?;
    let stamp = optional_number(identity)?.map(|identity| Stamp { identity, age_s, appends });
    let replaces = optional_string(replaces)?.unwrap_or_default();
    let replaces = replaces.split_whitespace().filter_map(|identity| identity.parse().ok()).collect();
    let jumped_to = optional_number(jumped_to)?;
    let own_appends = number(appended)?.max(jumped_to.unwrap_or(0));
    let parse_mark = |text: String| {
        let StampText { identity, age_s, appends } = StampText::parse(&text)?;
        Some(Stamp { identity: identity.parse().ok()?, age_s, appends })
    };
    let mark = optional_string(mark)?.map(|text| parse_mark(text).ok_or_else(invalid)).transpose()?;
    let found = Found { stamp, replaces, mark };
    Ok(Reading {
        partition,
        found,
        used_ms: optional_number(aged_ms)?,
        appends: Appends { all: appends, own: own_appends },
        jump: if is_jumping == Value::Nil { None } else { jumped_to },
        has_workspace,
    })
}
