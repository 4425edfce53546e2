//! Finding and resending events. `archive` has the tests that need an archive.

mod event_states;
mod logs;
mod resending;
mod searching;
