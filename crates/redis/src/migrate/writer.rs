//! The writes of a migration, in bounded calls behind fences.
//!
//! Each run has a number, which it stores in `meta` and in the key `migration` of each partition. A call writes only if its
//! number is still there. So the latest run wins, and one that hangs or was paused cannot write into a store in use.

use std::collections::BTreeSet;

use bytes::Bytes;
use recadero_core::ids::Partition;
use recadero_core::store::{Result, StoreError};

use super::Migration;
use super::scripts::{Fence, FencedCommands, Remove, Write};
use crate::connection::{Connection, ScriptCall};
use crate::scripts::arguments::{Digits, Key};

/// The name of a partition's fence.
pub(super) const FENCE: &str = "migration";

/// A call is sent when it has this many arguments, or bytes.
const CALL_ARGUMENTS: usize = 2_000;
const CALL_BYTES: usize = 1 << 20;

/// The number of a run.
#[derive(Clone, Copy, Debug)]
pub(super) struct Run(u64);

impl Run {
    /// Takes the next number, which stops all earlier runs. Only a run that copies needs the fences of the partitions.
    pub async fn begin(migration: &Migration, copies: bool) -> Result<Self> {
        let fence = async |key: String, run: Option<u64>| {
            ScriptCall::new(&Fence { fence: Key(key), run }).run(&mut migration.connection.clone()).await
        };
        let run = fence(migration.keys.meta(), None).await?;
        for partition in migration.all_partitions().filter(|_| copies) {
            fence(migration.keys.of_partition(partition, FENCE), Some(run)).await?;
        }
        // A later run may have ended, and removed its fences, while this one was paused.
        if fence(migration.keys.meta(), Some(run)).await? == run { Ok(Self(run)) } else { Err(superseded()) }
    }
}

pub(super) fn superseded() -> StoreError {
    StoreError::Refused("another `recadero migrate` has taken over; wait until it has ended".to_owned())
}

/// Collects commands for the keys of one slot.
pub(super) struct Writer {
    connection: Connection,
    script: fn(FencedCommands) -> ScriptCall<bool>,
    fence: String,
    run: Run,
    keys: BTreeSet<String>,
    commands: Vec<Command>,
}

/// A command with its arguments, of which it may have some hundreds.
pub(super) struct Command {
    name: &'static str,
    arguments: Vec<Bytes>,
}

impl Command {
    pub fn arg(&mut self, argument: impl AsRef<[u8]>) -> &mut Self {
        self.bytes(Bytes::copy_from_slice(argument.as_ref()))
    }

    pub fn bytes(&mut self, argument: impl Into<Bytes>) -> &mut Self {
        self.arguments.push(argument.into());
        self
    }

    pub fn number(&mut self, number: impl Into<u64>) -> &mut Self {
        self.bytes(number.into().to_string())
    }
}

impl Writer {
    /// For data of a partition.
    pub fn of_partition(migration: &Migration, run: Run, partition: Partition) -> Self {
        Self::new(
            migration,
            run,
            |batch| ScriptCall::new(&Write { batch }),
            migration.keys.of_partition(partition, FENCE),
        )
    }

    /// For commands in a partition that need no memory.
    pub fn removing(migration: &Migration, run: Run, partition: Partition) -> Self {
        Self::new(
            migration,
            run,
            |batch| ScriptCall::new(&Remove { batch }),
            migration.keys.of_partition(partition, FENCE),
        )
    }

    pub fn of_meta(migration: &Migration, run: Run) -> Self {
        Self::new(migration, run, |batch| ScriptCall::new(&Remove { batch }), migration.keys.meta())
    }

    fn new(migration: &Migration, run: Run, script: fn(FencedCommands) -> ScriptCall<bool>, fence: String) -> Self {
        Self {
            connection: migration.connection.clone(),
            script,
            fence,
            run,
            keys: BTreeSet::new(),
            commands: Vec::new(),
        }
    }

    /// Adds a command. Its arguments behind the key have to be added.
    pub fn command(&mut self, name: &'static str, key: &str) -> &mut Command {
        self.declare(key);
        self.commands.push(Command { name, arguments: Vec::new() });
        self.commands.last_mut().expect("it was just added").arg(key)
    }

    pub fn rename(&mut self, key: &str, new_name: &str) {
        self.declare(new_name);
        self.command("RENAME", key).arg(new_name);
    }

    fn declare(&mut self, key: &str) {
        if !self.keys.contains(key) {
            self.keys.insert(key.to_owned());
        }
    }

    /// Sends the commands if they fill a call.
    pub async fn flush_if_full(&mut self) -> Result<()> {
        let arguments = self.commands.iter().flat_map(|command| &command.arguments);
        let (count, bytes) = arguments.fold((0, 0), |(count, bytes), argument| (count + 1, bytes + argument.len()));
        if count >= CALL_ARGUMENTS || bytes >= CALL_BYTES { self.flush().await } else { Ok(()) }
    }

    pub async fn flush(&mut self) -> Result<()> {
        if self.commands.is_empty() {
            return Ok(());
        }
        let with_name = |Command { name, arguments }| std::iter::once(name.into()).chain(arguments).collect();
        let call = (self.script)(FencedCommands {
            fence: Key(self.fence.clone()),
            run: Digits(self.run.0),
            keys: std::mem::take(&mut self.keys).into_iter().map(Key).collect(),
            commands: self.commands.drain(..).map(with_name).collect(),
        });
        if call.run(&mut self.connection).await? { Ok(()) } else { Err(superseded()) }
    }
}
