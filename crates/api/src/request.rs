//! Reads and checks the parts of a request: path, query, headers and body.

#[doc(hidden)]
pub mod body;
#[doc(hidden)]
pub mod conditional;
#[doc(hidden)]
pub mod fields;
pub(crate) mod format;
#[doc(hidden)]
pub mod idempotency;
#[doc(hidden)]
pub mod page;
#[doc(hidden)]
pub mod path;
pub(crate) mod prefer;
#[doc(hidden)]
pub mod segment;
#[doc(hidden)]
pub mod time;
