//! Reads and changes the fields of `identity/identity.lua`.

use futures_util::future::join_all;
use recadero_core::ids::Partition;
use recadero_core::store::identity::{Appends, Found, Stamp, UNKNOWN_IDENTITY};
use recadero_core::store::{Result, StoreError};

use super::known::{Identities, Seen};
use super::scripts::{
    EndedJump, IdentityReply, Loss, LostWrites, PartitionKeys, ReadIdentity, Release, Start, WriteIdentity,
};
use crate::RedisStore;
use crate::connection::reply::corrupt;
use crate::connection::{Connection, ScriptCall, server_checks};
use crate::schema::keys::Keys;
use crate::schema::texts::StampText;
use crate::scripts::arguments::{Digits, Key};

/// A partition as it was read.
pub struct Reading {
    pub partition: Partition,
    pub found: Found,
    /// When a process last used its data, in Unix milliseconds.
    pub used_ms: Option<u64>,
    pub is_age_due: bool,
    pub appends: Appends,
    /// Identifies a jump of its numbers that has not ended.
    pub jump: Option<u64>,
    /// This is only looked at until a process has seen one.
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
    let keys_of = |partition: &Partition| PartitionKeys {
        key: Key(keys.partition(*partition)),
        workspaces: (!known.has_had_workspace()).then(|| Key(keys.of_partition(*partition, "workspaces"))),
    };
    let read =
        ReadIdentity { partitions: partitions.iter().map(keys_of).collect(), own_field: known.own_field.clone() };
    let replies = partitions.iter().zip(ScriptCall::new(&read).run(connection).await?);
    Ok(replies.filter_map(|(partition, reply)| parse(*partition, reply?).ok()).collect())
}

fn parse(partition: Partition, reply: IdentityReply) -> Result<Reading> {
    let IdentityReply {
        identity,
        age_s,
        appends,
        aged_ms,
        replaces,
        mark,
        is_age_due,
        own_appends,
        jump,
        has_workspace,
    } = reply;
    let invalid = || corrupt("the identity of a partition");
    let optional_number =
        |text: Option<String>| text.map(|text| text.parse::<u64>().map_err(|_| invalid())).transpose();
    let age_s = optional_number(age_s)?.unwrap_or(0);
    let appends = optional_number(appends)?.unwrap_or(0);
    let stamp = optional_number(identity)?.map(|identity| Stamp { identity, age_s, appends });
    let replaces = replaces.split_whitespace().filter_map(|identity| identity.parse().ok()).collect();
    let parse_mark = |text: String| {
        let StampText { identity, age_s, appends } = StampText::parse(&text)?;
        Some(Stamp { identity: identity.parse().ok()?, age_s, appends })
    };
    let mark = mark.map(|text| parse_mark(text).ok_or_else(invalid)).transpose()?;
    let found = Found { stamp, replaces, mark };
    Ok(Reading {
        partition,
        found,
        used_ms: optional_number(aged_ms)?,
        is_age_due,
        appends: Appends { all: appends, own: own_appends },
        jump: optional_number(jump)?,
        has_workspace,
    })
}
