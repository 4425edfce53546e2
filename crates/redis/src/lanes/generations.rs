//! The lane generations of an endpoint, as `lanes/generations.lua` stores them.
//!
//! A script can only use keys that its caller names. An operation on all lanes of an endpoint therefore reads the lane
//! generations first, and passes their version in the frame. If they have changed by then, the script does nothing and
//! the operation starts again.

use std::future::Future;

use recadero_core::ids::{ContactHash, EndpointId, WorkspaceId};
use recadero_core::store::{Result, StoreError};
use redis::{Pipeline, Value};

use crate::RedisStore;
use crate::connection::ScriptCall;
use crate::connection::reply::{array_of, bytes, corrupt, optional_string};
use crate::encoding::record::Record;
use crate::schema::EndpointRecord;
use crate::schema::constants::{ENDPOINT_MISSING, LANES_CHANGED};
use crate::schema::texts::{EndedGenerationText, GenerationListText, GenerationText};
use crate::scripts::frame::Frame;
use crate::scripts::replies::Reply;
use crate::scripts::{Call, Declarations};

/// How often an operation starts again because of concurrent changes.
pub(crate) const RETRIES_MAX: usize = 16;

/// A lane generation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Generation {
    pub number: u32,
    pub lanes: u16,
    /// The number of the first event that it can have.
    pub first_seq: u64,
}

/// The lane generations of an endpoint, oldest first.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(crate) struct Generations {
    /// The version of the list. Empty if the endpoint does not exist.
    pub version: String,
    pub current: Vec<Generation>,
    /// Generations without events whose lanes are still stored. Their first event is unknown.
    pub ended: Vec<Generation>,
    /// The number of the last event that its lanes have got.
    pub last_seq: u64,
}

impl Generations {
    fn decode(reply: Value) -> Result<Self> {
        let [record, current, ended] = array_of(reply)?;
        let Some(current) = optional_string(current)? else { return Ok(Self::default()) };
        let list = GenerationListText::parse(&current).ok_or_else(|| corrupt("lane generations"))?;
        let record = EndpointRecord::decode_stored(&bytes(record)?).ok_or_else(|| corrupt("an endpoint"))?;
        Ok(Self {
            version: list.version.to_owned(),
            current: parse_list(list.generations)?,
            ended: parse_list(&optional_string(ended)?.unwrap_or_default())?,
            last_seq: record.spilled_from.checked_sub(1).unwrap_or(record.last_seq),
        })
    }

    /// Adds all lanes to a frame, also those of generations that have ended.
    pub fn add_all_lanes<'a>(&self, frame: &mut Frame<'a>, workspace: &'a WorkspaceId, endpoint: &'a EndpointId) {
        let generations = self.current.iter().chain(&self.ended);
        let lanes = generations.flat_map(|generation| (0..generation.lanes).map(|index| (generation.number, index)));
        frame.add_named_lanes(workspace, endpoint, &self.version, lanes);
    }

    /// The lane that a contact has in each generation, also in those that have ended.
    pub fn lanes_of(&self, ContactHash(hash): ContactHash) -> impl Iterator<Item = (u32, u16)> {
        self.current.iter().chain(&self.ended).map(move |generation| {
            let index = hash % u64::from(generation.lanes.max(1));
            (generation.number, u16::try_from(index).expect("a remainder of a u16 fits into a u16"))
        })
    }

    /// The generation that new events go to.
    pub fn newest(&self) -> Option<Generation> {
        self.current.last().copied()
    }

    pub fn lane_count(&self) -> usize {
        self.current.iter().chain(&self.ended).map(|generation| usize::from(generation.lanes)).sum()
    }

    pub fn exists(&self) -> bool {
        !self.current.is_empty()
    }
}

/// Parses generations that are separated by commas, also those that have ended.
pub(crate) fn parse_list(text: &str) -> Result<Vec<Generation>> {
    let generation = |text: &str| match GenerationText::parse(text) {
        Some(GenerationText { number, lanes, first_seq, .. }) => Some(Generation { number, lanes, first_seq }),
        None => {
            EndedGenerationText::parse(text).map(|it| Generation { number: it.number, lanes: it.lanes, first_seq: 0 })
        }
    };
    let generations = text.split(',').filter(|text| !text.is_empty()).map(generation);
    generations.collect::<Option<_>>().ok_or_else(|| corrupt("lane generations"))
}

impl RedisStore {
    /// Reads the lane generations of an endpoint. They are empty if it does not exist.
    pub(crate) async fn generations(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Generations> {
        let generations = self.generations_of(workspace, std::slice::from_ref(endpoint)).await?;
        Ok(generations.into_iter().next().unwrap_or_default())
    }

    /// Reads the lane generations of several endpoints of a workspace.
    pub(crate) async fn generations_of(
        &self,
        workspace: &WorkspaceId,
        endpoints: &[EndpointId],
    ) -> Result<Vec<Generations>> {
        self.generations_at(&endpoints.iter().map(|endpoint| (workspace, endpoint)).collect::<Vec<_>>()).await
    }

    /// The same for endpoints of any workspaces of one call group.
    pub(crate) async fn generations_at(&self, endpoints: &[(&WorkspaceId, &EndpointId)]) -> Result<Vec<Generations>> {
        let mut commands = Pipeline::with_capacity(endpoints.len());
        for (workspace, endpoint) in endpoints {
            let key = self.endpoint_key(workspace, endpoint);
            commands.cmd("HMGET").arg(key).arg("record").arg("generations").arg("ended_generations");
        }
        self.connections.send_all(&commands).await?.into_iter().map(Generations::decode).collect()
    }

    /// The key of an endpoint's hash.
    pub(crate) fn endpoint_key(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> String {
        self.keys.endpoint(self.partition(workspace), &format!("{workspace}/{endpoint}"))
    }

    /// A call of a script for an endpoint without its lanes.
    pub(crate) fn endpoint_call<C: Call>(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        arguments: &C,
    ) -> ScriptCall<C::Reply> {
        self.all_lanes_call(workspace, endpoint, &Generations::default(), arguments)
    }

    /// A call of a script for an endpoint with all of its lanes.
    pub(crate) fn all_lanes_call<C: Call>(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        generations: &Generations,
        arguments: &C,
    ) -> ScriptCall<C::Reply> {
        let mut frame = self.frame();
        generations.add_all_lanes(&mut frame, workspace, endpoint);
        self.frame_call(&frame.sorted(), arguments)
    }

    /// Runs a script that includes `all_lanes`. Returns `None` if the endpoint does not exist.
    pub(crate) async fn run_on_lanes<R: Reply, C: Call<Reply = OnLanes<R>>>(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        arguments: &C,
    ) -> Result<Option<R>> {
        for _ in 0..RETRIES_MAX {
            let generations = self.generations(workspace, endpoint).await?;
            if !generations.exists() {
                return Ok(None);
            }
            let call = self.all_lanes_call(workspace, endpoint, &generations, arguments);
            match self.connections.run(&call).await? {
                OnLanes::Done(reply) => return Ok(Some(reply)),
                OnLanes::Missing => return Ok(None),
                OnLanes::Changed => {}
            }
        }
        Err(too_many_changes())
    }
}

/// The reply for an endpoint whose lanes the caller has named.
pub(crate) enum OnLanes<R> {
    Done(R),
    /// The endpoint does not exist.
    Missing,
    /// It has other lanes by now: read its lane generations, and call again.
    Changed,
}

impl<R: Reply> Reply for OnLanes<R> {
    fn read(value: Value) -> Result<Self> {
        match &value {
            Value::SimpleString(status) if status == ENDPOINT_MISSING => Ok(Self::Missing),
            Value::SimpleString(status) if status == LANES_CHANGED => Ok(Self::Changed),
            _ => R::read(value).map(Self::Done),
        }
    }

    fn declare(declarations: &mut Declarations) {
        R::declare(declarations);
    }
}

/// Repeats an operation while it returns `None`, which means that something has changed since it was read.
pub(crate) async fn retry_on_change<T, F: Future<Output = Result<Option<T>>>>(operation: impl Fn() -> F) -> Result<T> {
    for _ in 0..RETRIES_MAX {
        if let Some(result) = operation().await? {
            return Ok(result);
        }
    }
    Err(too_many_changes())
}

/// The error of an operation that had to start again too often.
pub(crate) fn too_many_changes() -> StoreError {
    StoreError::Unavailable("too many concurrent changes to this workspace".to_owned())
}
