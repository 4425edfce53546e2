//! Reads and checks the parts of a request: path, query, headers and body.

pub mod body;
pub mod conditional;
pub mod fields;
pub(crate) mod format;
pub mod idempotency;
pub mod page;
pub mod path;
pub(crate) mod prefer;
pub mod segment;
pub mod time;
