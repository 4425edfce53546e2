//! Lanes and their queues. Their logic is in the Lua files of this folder, and these modules know what it stores.

pub(crate) mod event;
pub(crate) mod generations;
