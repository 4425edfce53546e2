//! How values become the bytes that Redis stores: records, JSON and compressed bodies.

mod body;
mod compression;
pub(crate) mod json;
pub(crate) mod record;
pub(crate) mod stored_config;
pub(crate) mod text_record;
pub(crate) mod unknown_fields;
