//! The scripts for texts that expire.

use crate::scripts::arguments::Key;
use crate::scripts::declare_scripts;

declare_scripts! {
    /// Returns the existing text if it stays.
    PutIfAbsent = "put_if_absent" {
        key: Key,
        text: String,
        duration_ms: u64,
        /// Whether an existing text is replaced.
        replaces: bool,
    } -> Option<String>;

    Get = "get" {
        key: Key,
    } -> Option<String>;

    GetAndDelete = "get_and_delete" {
        key: Key,
    } -> Option<String>;
}
