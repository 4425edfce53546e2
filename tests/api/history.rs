//! Finding and resending events. `archive` has the tests that need an archive.

mod event_states;
mod logs;
mod replay_progress;
mod resending;
mod searching;
