//! How a cursor of the list of webhooks writes the value that the list is sorted by.

use super::selection::Column;
use crate::widgets::sort::Sort;

/// The number that stands for a value in a cursor.
pub fn number_of(value: Option<u64>, sort: Sort<Column>) -> u64 {
    match (sort.by, value) {
        // The numbers at both ends are reserved for webhooks without attempts, which come last.
        (Column::Delivered | Column::ResponseTime, Some(value)) => value + 1,
        (Column::Delivered | Column::ResponseTime, None) if !sort.is_descending => u64::MAX,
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
        Column::Status | Column::Created | Column::Queued | Column::Dropped => Some(number),
    }
}
