//! The scripts for the identities of partitions, and for numbers that have to jump.

use bytes::Bytes;

use crate::scripts::arguments::{Digits, Key, arguments};
use crate::scripts::declare_scripts;

declare_scripts! {
    /// Each key is the hash of a partition.
    #[derive(Default)]
    WriteIdentity = "write_identity" {
        starts: Vec<Start>,
        losses: Vec<Loss>,
        /// Marks these for an adoption, and ends the tokens of their workspaces.
        holds: Vec<Key>,
        releases: Vec<Release>,
        lost_writes: Vec<LostWrites>,
        ended_jumps: Vec<EndedJump>,
        /// Raises the ages of these, once in a second.
        ages: Vec<Key>,
    } -> ();

    /// Returns the number of endpoints.
    Adopt = "adopt" {} -> u64;

    /// Returns the number of endpoints that have jumped.
    Jump = "jump" {} -> u64;
}

arguments! {
    /// Gives an identity to a partition that has neither one nor a mark.
    struct Start {
        key: Key,
        identity: Digits,
    }

    /// Leaves the record `stamp` as a mark, unless the identity has changed since it was read.
    struct Loss {
        key: Key,
        found_identity: Digits,
        mark: String,
    }

    /// Ends an adoption with a new identity.
    struct Release {
        key: Key,
        identity: Digits,
        /// Up to when the archive has records, if there is one.
        archived_ms: Option<u64>,
    }

    /// Records lost writes, and begins a jump if appends of the record `expectation` are missing.
    struct LostWrites {
        key: Key,
        expectation: Bytes,
        archived_ms: Option<u64>,
    }

    struct EndedJump {
        key: Key,
        jumped_to: Digits,
    }
}
