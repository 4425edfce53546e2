//! What became of an endpoint's events, and sending them again.

#[doc(hidden)]
pub mod archived;
#[doc(hidden)]
pub mod attempts;
#[doc(hidden)]
pub mod dropped;
pub(crate) mod event_log;
#[doc(hidden)]
pub mod event_record;
#[doc(hidden)]
pub mod event_search;
#[doc(hidden)]
pub mod events;
pub(crate) mod log_extent;
pub(crate) mod lookup;
pub(crate) mod queue;
#[doc(hidden)]
pub mod replays;
pub(crate) mod sequence;
pub(crate) mod stats;
#[doc(hidden)]
pub mod stored_events;
