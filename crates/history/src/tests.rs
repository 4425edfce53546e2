//! The rules of history, as tables. `tests/api/archive` and `tests/story` try them with the real archive.

mod filters;
mod fixtures;
mod installation;
mod lost;
mod merge;
mod missing;
mod planning;
mod reach;
mod reading;
mod replay;
