//! Positions in long lists, which are read page by page. A position is that of a row, not a number of rows, so pages do not
//! shift while rows are added or removed.

use std::cmp::Ordering;

/// Which rows of a list to return. They are always in the order of the list.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum Seek<T> {
    /// The first rows.
    #[default]
    First,
    /// The first rows after a position.
    After(T),
    /// The last rows before a position.
    Before(T),
}

impl<T> Seek<T> {
    /// The rows after a position, or the first rows without one.
    pub fn after(position: Option<T>) -> Self {
        position.map_or(Self::First, Self::After)
    }

    /// Whether the rows nearest to the position are the last ones.
    pub fn is_backward(&self) -> bool {
        matches!(self, Self::Before(_))
    }

    /// The same with a reference to the position.
    pub fn as_ref(&self) -> Seek<&T> {
        match self {
            Self::First => Seek::First,
            Self::After(position) => Seek::After(position),
            Self::Before(position) => Seek::Before(position),
        }
    }

    /// Replaces the position. `None` if there is no other one for it.
    pub fn try_map<U>(self, map: impl FnOnce(T) -> Option<U>) -> Option<Seek<U>> {
        match self {
            Self::First => Some(Seek::First),
            Self::After(position) => map(position).map(Seek::After),
            Self::Before(position) => map(position).map(Seek::Before),
        }
    }

    /// Selects at most `limit` of all rows. `compare` says where a row is in relation to the position.
    pub fn select<R>(
        &self,
        rows: impl DoubleEndedIterator<Item = R>,
        limit: usize,
        compare: impl Fn(&R, &T) -> Ordering,
    ) -> Vec<R> {
        match self {
            Self::First => rows.take(limit).collect(),
            Self::After(position) => rows.filter(|row| compare(row, position).is_gt()).take(limit).collect(),
            Self::Before(position) => {
                let mut last: Vec<R> = rows.rev().filter(|row| compare(row, position).is_lt()).take(limit).collect();
                last.reverse();
                last
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_next_to_a_position_are_selected() {
        let select = |seek: Seek<u32>| seek.select([2, 4, 6, 8, 10].into_iter(), 2, u32::cmp);
        assert_eq!(select(Seek::First), [2, 4]);
        assert_eq!(select(Seek::After(4)), [6, 8]);
        assert_eq!(select(Seek::After(5)), [6, 8], "the row at the position is gone");
        assert_eq!(select(Seek::Before(8)), [4, 6]);
        assert_eq!(select(Seek::Before(4)), [2]);
        assert!(select(Seek::After(10)).is_empty());
    }
}
