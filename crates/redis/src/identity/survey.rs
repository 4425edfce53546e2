//! Says what a store contains, for `recadero adopt` and `recadero doctor`. Unlike opening the store, this writes nothing.

use futures_util::future::join_all;
use recadero_core::ids::{Partition, WorkspaceId};
use recadero_core::settings::policy::OnExhausted;
use recadero_core::store::identity::{Found, Known, UNKNOWN_IDENTITY, Verdict, judge};
use recadero_core::store::{Result, StoreError};
use redis::Cmd;
use serde::Deserialize;

use crate::connection::reply::{array, string};
use crate::connection::{Connection, Connector, store_error};
use crate::identity::{self, Identities};
use crate::membership::format::StoredFormat;
use crate::open::Options;
use crate::schema::keys::Keys;

/// The number of workspaces that are worked on at the same time.
const WORKSPACES_PER_STEP: usize = 64;

/// What a store contains. Damaged parts are left out.
#[derive(Clone, Default, Debug)]
pub struct Survey {
    /// Whether a process has ever used this prefix.
    pub is_used: bool,
    /// Whether it has or had a workspace.
    pub has_had_workspace: bool,
    pub workspaces: u64,
    pub endpoints: u64,
    /// The endpoints that hold exhausted events and lack `recover`.
    pub holding_without_recovery: u64,
    pub empty_partitions: usize,
    /// The partitions that are marked, or that a process would mark at its start.
    pub lost_partitions: usize,
    /// When a process last used the oldest part of the data, in Unix milliseconds.
    pub used_ms: Option<u64>,
    /// Whether the processes that had this data wait here. It is then no copy beside a living installation.
    pub is_awaited: bool,
}

#[derive(Deserialize)]
struct Holding {
    #[serde(default)]
    recover: bool,
    on_exhausted: Option<OnExhausted>,
}

/// Connects to a store and examines all of its workspaces.
pub async fn survey(options: &Options) -> Result<Survey> {
    let (_connector, mut connection) = Connector::parse(&options.url, options.access.clone())?.open().await?;
    Survey::read(&mut connection, options).await
}

impl Survey {
    pub(crate) async fn read(connection: &mut Connection, options: &Options) -> Result<Self> {
        let keys = Keys::new(&options.prefix);
        let mut survey = Self::default();
        if let Some(format) = StoredFormat::read(connection, &keys).await? {
            format.check_start()?;
            format.check_partitions(options.partitions)?;
            survey.is_used = true;
        }
        let mut readings = Vec::new();
        for partition in (0..options.partitions).map(Partition) {
            readings.extend(identity::read(connection, &keys, &[partition], &Identities::new(0)).await?);
            survey.count(connection, &keys, partition, options.policy.on_exhausted).await?;
        }
        let found = || readings.iter().map(|reading| &reading.found);
        let is_established = found().any(|it| it.stamp.is_some_and(|stamp| stamp.age_s > 0));
        let is_lost = |it: &&Found| matches!(judge(Known::default(), it, is_established), Verdict::Lost(..));
        // The mark of an adoption equals the stamp.
        let is_missed =
            |it: &Found| it.mark != it.stamp && it.mark.is_some_and(|mark| mark.identity != UNKNOWN_IDENTITY);
        let is_other = |it: &Found| it.mark.zip(it.stamp).is_some_and(|(mark, stamp)| mark.identity != stamp.identity);
        Ok(Self {
            has_had_workspace: readings.iter().any(|reading| reading.has_workspace),
            empty_partitions: found().filter(|it| it.stamp.is_none()).count(),
            lost_partitions: found().filter(is_lost).count(),
            used_ms: readings.iter().filter_map(|reading| reading.used_ms).min(),
            is_awaited: found().any(is_missed) && !found().any(is_other),
            ..survey
        })
    }

    async fn count(
        &mut self,
        connection: &Connection,
        keys: &Keys,
        partition: Partition,
        default: OnExhausted,
    ) -> Result<()> {
        let mut last = None;
        loop {
            let mut reads = Vec::new();
            for name in strings(connection.clone(), workspaces_after(keys, partition, last.as_ref())).await? {
                let workspace = last.insert(WorkspaceId::trusted(name));
                let mut command = redis::cmd("HGETALL");
                command.arg(keys.configs(partition, workspace));
                reads.push(strings(connection.clone(), command));
            }
            if reads.is_empty() {
                return Ok(());
            }
            for fields in join_all(reads).await {
                self.workspaces += 1;
                for config in fields?.iter().skip(1).step_by(2) {
                    let is_stuck = |it: Holding| !it.recover && it.on_exhausted.unwrap_or(default) == OnExhausted::Hold;
                    self.endpoints += 1;
                    self.holding_without_recovery += u64::from(serde_json::from_str(config).is_ok_and(is_stuck));
                }
            }
        }
    }
}

/// The command that lists the next workspaces of a partition.
pub(crate) fn workspaces_after(keys: &Keys, partition: Partition, last: Option<&WorkspaceId>) -> Cmd {
    let start = last.map_or_else(|| "-".to_owned(), |last| format!("({last}"));
    let mut command = redis::cmd("ZRANGE");
    command.arg(keys.of_partition(partition, "workspaces")).arg(start).arg("+").arg("BYLEX");
    command.arg("LIMIT").arg(0).arg(WORKSPACES_PER_STEP);
    command
}

async fn strings(mut connection: Connection, command: Cmd) -> Result<Vec<String>> {
    match connection.send(&command).await.map_err(store_error) {
        Err(StoreError::Refused(_)) => Ok(Vec::new()),
        reply => Ok(array(reply?)?.into_iter().map(|text| string(text).unwrap_or_default()).collect()),
    }
}
