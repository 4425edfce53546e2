//! How a cursor of the list of webhooks writes the value that the list is sorted by.
//!
//! During an upgrade, one release reads the cursors that another has written. So these numbers must keep their meanings.

use super::selection::{BY_URGENCY, Column};
use crate::webhooks::state::State;
use crate::widgets::sort::Sort;

/// The number that stands for a value in a cursor.
pub fn number_of(value: Option<u64>, sort: Sort<Column>) -> u64 {
    match (sort.by, value) {
        // The numbers at both ends are reserved for webhooks without attempts, which come last.
        (Column::Delivered | Column::ResponseTime, Some(value)) => value + 1,
        (Column::Delivered | Column::ResponseTime, None) if !sort.is_descending => u64::MAX,
        (Column::Status, Some(urgency)) => renumber(urgency, &BY_URGENCY, &states_by_number()),
        (_, Some(value)) => value,
        (_, None) => 0,
    }
}

/// The reverse of [`number_of`].
pub fn value_of(number: u64, column: Column) -> Option<u64> {
    match column {
        Column::Name => None,
        Column::Delivered | Column::ResponseTime if number == 0 || number == u64::MAX => None,
        Column::Delivered | Column::ResponseTime => Some(number - 1),
        Column::Status => Some(renumber(number, &states_by_number(), &BY_URGENCY)),
        Column::Created | Column::Queued | Column::Dropped => Some(number),
    }
}

/// The states in the order of their numbers in a cursor. One that release 0.5.0 does not know comes after all that it knows.
fn states_by_number() -> Vec<State> {
    BY_URGENCY.into_iter().filter(|state| *state != State::Behind).chain([State::Behind]).collect()
}

/// Turns a state's place in one list into its place in another. A place beyond the end stays as it is.
fn renumber(place: u64, from: &[State], to: &[State]) -> u64 {
    let state = usize::try_from(place).ok().and_then(|place| from.get(place));
    to.iter().position(|other| Some(other) == state).map_or(place, |place| place as u64)
}
