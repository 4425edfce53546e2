//! How the history of an endpoint is cut: its attempts log, its kept payloads, and the records of its drops.
//!
//! The largest logs lose their oldest rows first. Each endpoint keeps its last 5 rows, 5 older failures and 5 records
//! of drops.

/// The number of recent rows, of older failures and of records of drops that are never cut. Payloads have no floor: one
/// for each lane could fill any store.
pub const ROWS_FLOOR: u64 = 5;

/// A part of an endpoint's history.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum HistoryKind {
    /// Rows about delivered and skipped events, and their payloads.
    Deliveries,
    /// Failed attempts before the recent rows, and records of drops.
    Failures,
}

/// How many rows of each list stay after a cut of deliveries: half of those above the floor, the newest ones. Returns the
/// numbers of recent rows and of summaries.
pub fn rows_after_cut(recent: u64, summaries: u64) -> (u64, u64) {
    let spare_recent = recent.saturating_sub(ROWS_FLOOR);
    let kept = (spare_recent + summaries) / 2;
    let kept_recent = kept.min(spare_recent);
    (recent.min(ROWS_FLOOR) + kept_recent, kept - kept_recent)
}

/// How many older failures, or records of drops, stay after a cut.
pub fn failures_after_cut(count: u64) -> u64 {
    count.min(ROWS_FLOOR.max(count / 2))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn summaries_go_before_recent_rows_and_repeated_cuts_end_at_the_floor() {
        let cuts = std::iter::successors(Some((15, 30)), |(recent, old)| Some(rows_after_cut(*recent, *old)));
        let expected = [(15, 30), (15, 10), (15, 0), (10, 0), (7, 0), (6, 0), (5, 0), (5, 0)];
        assert_eq!(cuts.take(8).collect::<Vec<_>>(), expected);
        assert_eq!(rows_after_cut(2, 0), (2, 0));
        assert_eq!([500, 11, 6, 5, 2].map(failures_after_cut), [250, 5, 5, 5, 2]);
    }
}
