//! The [store](recadero_core::store) with its reference implementation.

pub use recadero_core::store::*;

pub mod memory;
