//! The attempts log. The Lua files of this folder write it, and these modules know its rows.

pub(crate) mod log_row;
pub(crate) mod packed_summary;
