//! Makes one answer of those of the store and the archive.

use crate::Answer;

/// One value from each source.
pub(crate) struct BySource<T> {
    pub stored: T,
    pub archived: T,
}

/// `unite` makes one list of the rows, because their order and their duplicates depend on the question.
pub(crate) fn merge<Row, Cursor>(
    answers: BySource<Answer<Row, Cursor>>,
    unite: fn(BySource<Vec<Row>>) -> Vec<Row>,
) -> Answer<Row, Cursor> {
    let BySource { stored, archived } = answers;
    // The archive examines a bounded number of records, so the page ends where it has stopped. The store's position only counts
    // if the archive has none.
    let (next, has_caught_up) = match archived.next {
        Some(next) => (Some(next), archived.has_caught_up),
        None => (stored.next, stored.has_caught_up),
    };
    Answer {
        rows: unite(BySource { stored: stored.rows, archived: archived.rows }),
        // What one source lacks, the other may have.
        missing: archived.missing.in_both(stored.missing),
        next,
        has_caught_up,
        has_stopped_early: stored.has_stopped_early || archived.has_stopped_early,
        // Both sources were needed.
        covers_alone: false,
    }
}
