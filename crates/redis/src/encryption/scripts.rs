//! The script of a rotation of keys.

use bytes::Bytes;

use crate::scripts::arguments::{Key, arguments};
use crate::scripts::declare_scripts;

declare_scripts! {
    Replace = "replace" {
        key: Key,
        /// Whether it is a list, or a hash.
        is_list: bool,
        changes: Vec<Replacement>,
    } -> ();
}

arguments! {
    /// Puts `value` at `target`, unless `read_at` has other content than `read` by then. Both are positions or fields.
    struct Replacement {
        read_at: String,
        read: Bytes,
        target: String,
        value: Bytes,
    }
}
