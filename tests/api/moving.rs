//! Moving to Recadero from another sender.

mod foreign_names;
mod handover;
pub mod imports;
