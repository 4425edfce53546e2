//! The script that concerns the server itself.

use crate::scripts::arguments::Key;
use crate::scripts::declare_scripts;

declare_scripts! {
    /// Returns whether the server has loaded this data since a restart. Its first process has not.
    NoteRestart = "note_restart" {
        /// Has the `run_id` of the process that had the data.
        key: Key,
        /// That of the current process.
        run_id: String,
    } -> bool;
}
