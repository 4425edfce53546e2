//! What the store reports about itself: errors, the parts that they concern, and unfinished upgrades.
//!
//! Telemetry events contain these types, and the store emits such events. So they are defined here, and `store` exports them.

use super::telemetry::IntakeStop;
use crate::ids::{EndpointId, Partition, WorkspaceId};
use crate::names;

/// Why an operation failed. The operation may still have taken effect, so repeat it.
#[derive(Debug, Clone, thiserror::Error)]
pub enum StoreError {
    /// The store cannot process requests now: no connection, no reply, or it is loading, read-only or failing over.
    #[error("cannot reach the store: {0}")]
    Unavailable(String),
    /// The store has no memory left for new data. Operations that free memory still work.
    #[error("the store is full: {0}")]
    Full(String),
    /// The store accepts new data, but does not make it as durable as `RECADERO_DURABILITY` demands.
    #[error("the store does not reach the required durability: {0}")]
    NotDurable(String),
    /// The store refuses this operation, and would refuse it again. Examples are a key of the wrong type and an error
    /// in a script.
    #[error("the store refused the operation: {0}")]
    Refused(String),
}

impl StoreError {
    /// Adds the server's address to the message, unless it is there already.
    #[must_use]
    pub fn with_address(self, server: &str) -> Self {
        let with_server = |text: String| if text.starts_with(server) { text } else { format!("{server}: {text}") };
        match self {
            Self::Unavailable(text) => Self::Unavailable(with_server(text)),
            Self::Full(text) => Self::Full(with_server(text)),
            Self::NotDurable(text) => Self::NotDurable(with_server(text)),
            Self::Refused(text) => Self::Refused(text),
        }
    }

    /// Why this error stops the intake.
    pub fn intake_stop(&self) -> IntakeStop {
        match self {
            Self::Full(_) => IntakeStop::StoreFull,
            Self::Unavailable(_) => IntakeStop::StoreUnavailable,
            Self::Refused(_) => IntakeStop::StoreRefuses,
            Self::NotDurable(_) => IntakeStop::Durability,
        }
    }
}

/// A part of the store that can fail by itself.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum StorePart {
    Partition(Partition),
    Workspace(WorkspaceId),
    Endpoint(WorkspaceId, EndpointId),
}

names! {
    /// What an operator still has to do to finish an upgrade. Labels `recadero_store_migration_pending`.
    #[derive(Clone, Copy, PartialEq, Eq, Debug)]
    pub enum MigrationStep {
        /// The format is not the newest.
        Migrate = "migrate",
        /// The keys of the previous format still take memory.
        Clean = "clean",
    }
    with all;
}

impl MigrationStep {
    /// What to do.
    pub fn advice(self) -> &'static str {
        match self {
            Self::Migrate => "when all processes run this release, run `recadero migrate`",
            Self::Clean => "the keys of format 1 still take memory; remove them with `recadero migrate --clean`",
        }
    }
}
