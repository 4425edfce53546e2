//! Answers every question about the past of a workspace's events. The API, the console and e-mails only translate.
//!
//! ```text
//!               ┌─▶ the store:   recent records, up to its limits ─┐
//!  a question ──┤                                                  ├─ merge ─▶ an answer
//!               └─▶ the archive: all records, apart from gaps ─────┘
//! ```
//!
//! - An [`Answer`] has rows, the periods that may be [`Missing`], and where the reading stopped. Each period has a [`Cause`].
//!   Whatever is said about completeness is derived from these periods.
//! - The store and the archive are the sources. A [`Reader`] asks those that the installation has, the cheaper one first. If a
//!   source covers a question alone, the other is not read.
//! - The merge takes the union of the rows. A period is missing only if every source lacks it.
//! - What cannot be read is always reported, because nobody knows what it has. If the archive fails, the answer has what the
//!   store has. If that is nothing, it is an error, so that nobody takes it for the truth.
//! - Sources only collect facts. [`decide`](recadero_core::store::event_state::decide) turns them into an event's state.
//!
//! Each question has a module, with what both sources do for it. Those that ask for a list of rows go through the merge:
//!
//! | question | asked first | which covers it alone if |
//! |---|---|---|
//! | [`Reader::attempts`] | store | it has an unfiltered page of consecutive, whole rows |
//! | [`Reader::sequence`] | store | it has every number of the page |
//! | [`Reader::search`] | archive | it finds an event, or has more to search |
//!
//! The others have rules of their own:
//!
//! | question | rule |
//! |---|---|
//! | [`Reader::event`] | joins the [`Records`] of both sources |
//! | [`Reader::plan_replay`] | chooses between a plan from each source |
//! | [`Reader::reach`], and a [`Reporter`] for a loss | compare times with the archive's [`Extent`] |
//! | [`Reader::events`] | only the archive has a log of all events |

#![warn(clippy::print_stdout, clippy::print_stderr)]

mod answer;
mod attempts;
mod event;
mod event_log;
mod extent;
mod filter;
mod lookup;
mod lost;
mod merge;
mod reach;
mod reader;
mod records;
mod replay;
mod reporter;
mod search;
mod sequence;
mod stored;
#[cfg(test)]
mod tests;

pub use self::answer::{Answer, Cause, Error, Limit, Missing};
pub use self::event::EventRecord;
pub use self::event_log::Events;
pub use self::extent::Extent;
pub use self::filter::{DroppedFilter, Filter, StatusFilter};
pub use self::lookup::FRONT;
pub use self::reader::{Parts, Reader};
pub use self::records::{MissingAttempts, Records};
pub use self::replay::{FurtherBack, ReplayPlan, count_among};
pub use self::reporter::{Depth, Reporter};
