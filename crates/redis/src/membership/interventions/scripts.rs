//! The scripts for the record of interventions.

use crate::scripts::arguments::Key;
use crate::scripts::declare_scripts;
use crate::scripts::replies::replies;

declare_scripts! {
    ReadInterventions = "read_interventions" {
        meta: Key,
    } -> StoredInterventions;

    /// Returns whether the store has this record.
    PutInterventions = "put_interventions" {
        meta: Key,
        version: u64,
        /// As JSON.
        record: String,
    } -> bool;
}

replies! {
    struct StoredInterventions {
        now_ms: u64,
        /// Empty if there is none.
        record: String,
    }
}
