//! The scripts for the identities of partitions, and for numbers that have to jump.

use bytes::Bytes;

use crate::scripts::arguments::{Digits, Key, arguments};
use crate::scripts::declare_scripts;
use crate::scripts::replies::replies;

declare_scripts! {
    /// Returns `None` for a partition whose hash is damaged.
    ReadIdentity = "read_identity" {
        partitions: Vec<PartitionKeys>,
        /// The caller's field `appended.<n>`.
        own_field: String,
    } -> Vec<Option<IdentityReply>>;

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
    struct PartitionKeys {
        key: Key,
        /// Given only if the caller looks for workspaces.
        workspaces: Option<Key>,
    }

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

replies! {
    /// The fields are those of `identity/identity.lua`. They stay texts, so that a damaged one fails only its partition.
    struct IdentityReply {
        identity: Option<String>,
        age_s: Option<String>,
        appends: Option<String>,
        aged_ms: Option<String>,
        replaces: String,
        mark: Option<String>,
        is_age_due: bool,
        /// The appends of the caller.
        own_appends: u64,
        /// `jumped_to`, while numbers have to jump.
        jump: Option<String>,
        has_workspace: bool,
    }
}
