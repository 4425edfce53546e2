//! The [store](recadero_core::store) with its implementation for production.

pub use recadero_core::store::*;

pub mod redis;
