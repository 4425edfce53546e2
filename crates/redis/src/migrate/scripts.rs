//! The scripts with which a migration writes.

use bytes::Bytes;

use crate::scripts::arguments::{Digits, Key, arguments};
use crate::scripts::declare_scripts;

declare_scripts! {
    /// Returns the number of the latest run.
    Fence = "migrate_fence" {
        /// A hash whose field `migration_run` has that number.
        fence: Key,
        /// The number of this run. `None` takes the next one.
        run: Option<u64>,
    } -> u64;

    /// Returns false if a later run has begun.
    Write = "migrate_write" {
        batch: FencedCommands,
    } -> bool;

    /// Returns the same.
    Remove = "migrate_remove" {
        batch: FencedCommands,
    } -> bool;
}

arguments! {
    struct FencedCommands {
        fence: Key,
        run: Digits,
        /// The keys of the commands.
        keys: Vec<Key>,
        /// Each has its name, and at most some hundred arguments.
        commands: Vec<Vec<Bytes>>,
    }
}
