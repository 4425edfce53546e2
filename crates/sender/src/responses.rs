//! Reads what a receiver sends back, within bounds, and keeps a part of it for the attempts log.

pub(crate) mod bounded;
pub(crate) mod excerpt;
mod http2_frames;
pub(crate) mod inspected_io;
pub(crate) mod response_headers;
pub(crate) mod status_line;
