//! Work that covers many workspaces skips the parts of the store that fail.
//!
//! A part is *damaged* if the store refuses it, for example because a key has the wrong type or a record cannot be read.
//! It is *unreachable* if its node of a Cluster is down. Either is reported, and the result says that it is incomplete.
//!
//! - The log names each damaged part once a minute, and `recadero_store_passed_over_total` counts each time it is
//!   skipped.
//! - Gauges leave the part out, and `recadero_gauges_incomplete` is 1. The process stays ready.
//! - The backlog limits still bound a damaged endpoint, but it may keep the memory that it has borrowed.
//! - While a dropped list is damaged, events that would enter it are lost.
//! - Notices about a damaged endpoint can fail.
//!
//! The operator replaces the endpoint, or restores a whole backup.
//!
//! Rejected: copying single keys from a backup. Endpoints share the bodies of events, so restored entries would delete
//! bodies that others still need. An endpoint's restored counters and sequence numbers would not match its lanes.

use std::sync::atomic::{AtomicBool, Ordering};

use super::records::Endpoint;
use super::{Result, Store, StoreError};
use crate::ids::{EndpointId, WorkspaceId};
pub use crate::observe::store_status::StorePart;
use crate::observe::telemetry::{Telemetry, TelemetryEvent};

/// What was found in the parts of the store that can be read.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Readable<T> {
    pub found: T,
    /// Whether a part was skipped.
    pub is_incomplete: bool,
}

impl<T> Readable<T> {
    /// A result for which nothing was skipped.
    pub fn complete(found: T) -> Self {
        Self { found, is_incomplete: false }
    }

    /// The result, for a caller that cannot use an incomplete one.
    pub fn require_complete(self) -> Result<T> {
        if self.is_incomplete {
            return Err(StoreError::Unavailable("a part of it is damaged or down".to_owned()));
        }
        Ok(self.found)
    }
}

/// Reports the parts that one piece of work skips, and remembers whether there were any.
pub struct Omissions {
    telemetry: Telemetry,
    /// Names the work in the log, such as `maintenance` or `search`.
    work: &'static str,
    is_incomplete: AtomicBool,
}

impl Omissions {
    /// Begins a piece of work.
    pub fn new(telemetry: &Telemetry, work: &'static str) -> Self {
        Self { telemetry: telemetry.clone(), work, is_incomplete: AtomicBool::new(false) }
    }

    /// Reports that a part is skipped.
    pub fn add(&self, part: &StorePart, error: &StoreError) {
        self.telemetry.emit(&TelemetryEvent::PassedOver { work: self.work, part, error });
        self.include(true);
    }

    /// Takes in whether another result is incomplete. Its parts have been reported.
    pub fn include(&self, is_incomplete: bool) {
        self.is_incomplete.fetch_or(is_incomplete, Ordering::Relaxed);
    }

    /// Returns what was found for another result, and takes in whether that is incomplete.
    pub fn take<T>(&self, readable: Readable<T>) -> T {
        self.include(readable.is_incomplete);
        readable.found
    }

    /// Returns the value, or skips the part after any error.
    pub fn unless_failed<T>(&self, result: Result<T>, part: impl FnOnce() -> StorePart) -> Option<T> {
        result.inspect_err(|error| self.add(&part(), error)).ok()
    }

    /// Returns the value, or skips the part if it is damaged. Other errors are not the part's own, and end the work.
    pub fn unless_damaged<T>(&self, result: Result<T>, part: impl FnOnce() -> StorePart) -> Result<Option<T>> {
        match result {
            Ok(_) | Err(StoreError::Refused(_)) => Ok(self.unless_failed(result, part)),
            Err(error) => Err(error),
        }
    }

    /// Reads endpoints of a workspace. If the store refuses that, each is read by itself.
    pub async fn endpoints_among(
        &self,
        store: &dyn Store,
        workspace: &WorkspaceId,
        ids: &[EndpointId],
    ) -> Vec<Endpoint> {
        let result = store.endpoints_among(workspace, ids).await;
        if !matches!(result, Err(StoreError::Refused(_))) {
            return self.unless_failed(result, || StorePart::Workspace(workspace.clone())).unwrap_or_default();
        }
        let mut endpoints = Vec::new();
        for id in ids {
            let part = || StorePart::Endpoint(workspace.clone(), id.clone());
            match self.unless_damaged(store.endpoint(workspace, id).await, part) {
                Ok(endpoint) => endpoints.extend(endpoint.flatten()),
                Err(error) => {
                    self.add(&StorePart::Workspace(workspace.clone()), &error);
                    break;
                }
            }
        }
        endpoints
    }

    /// Whether anything was skipped.
    pub fn is_incomplete(&self) -> bool {
        self.is_incomplete.load(Ordering::Relaxed)
    }

    /// The result of the work.
    pub fn finish<T>(&self, found: T) -> Readable<T> {
        Readable { found, is_incomplete: self.is_incomplete() }
    }
}
