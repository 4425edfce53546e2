//! The scripts by which processes show that they are alive, and learn the orders of an operator.

use redis::Value;

use crate::scripts::arguments::{Digits, Key};
use crate::scripts::declare_scripts;
use crate::scripts::replies::replies;

declare_scripts! {
    Heartbeat = "heartbeat" {
        members: Key,
        /// After this time, a silent deliverer is considered dead.
        timeout_ms: u64,
        /// That of the deliverer, or empty to only read the names.
        name: String,
    } -> Vec<String>;

    Register = "register" {
        meta: Key,
        /// The field of the process, and its record `process` without the time.
        field: String,
        process: String,
        /// After this time, a silent process is considered dead.
        timeout_ms: u64,
        /// The format that the process writes, and its number of partitions.
        format: Digits,
        partitions: Digits,
        has_archive: bool,
    } -> RegistrationReply;

    ReadInterventions = "read_interventions" {
        meta: Key,
    } -> InterventionsReply;

    /// Returns whether the store has this record.
    PutInterventions = "put_interventions" {
        meta: Key,
        version: u64,
        /// As JSON.
        record: String,
    } -> bool;
}

replies! {
    struct RegistrationReply {
        now_ms: u64,
        /// What `HMGET` returns for the fields of `StoredFormat`.
        format: Value,
        /// The records of the live processes.
        processes: Vec<String>,
        /// The field `interventions`, or empty.
        interventions: String,
    }

    struct InterventionsReply {
        now_ms: u64,
        /// Empty if there is none.
        record: String,
    }
}
