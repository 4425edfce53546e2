//! The rules of history, as tables. `tests/api/archive` and `tests/story` try them with the real archive.

mod filters;
mod fixtures;
mod lost;
mod merge;
mod missing;
mod reach;
mod reading;
mod replay;
