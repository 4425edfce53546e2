//! Lists with rows that a later release has written. A reason, an action or a channel that this release does not know
//! costs its row, and not the list.

use recadero_core::observe::telemetry::TelemetryEvent;
use recadero_core::store::Result;

use crate::RedisStore;

/// The maximum number of reads for one page. A page that is not full after them ends its list.
const READS_MAX: usize = 64;

/// The position of a row in its list, and the row if this release knows it.
pub(crate) type Row<T> = (u64, Option<T>);

impl RedisStore {
    /// Reads a page of known rows. Others are replaced by those behind them, because a page that is not full is the last.
    /// `read` returns `limit` rows behind a position, or the first ones of the page without one.
    pub(crate) async fn known_page<T, F>(
        &self,
        list: &'static str,
        limit: usize,
        read: impl Fn(Option<u64>) -> F,
    ) -> Result<Vec<T>>
    where
        F: Future<Output = Result<Vec<Row<T>>>>,
    {
        let (mut page, mut position) = (Vec::new(), None);
        for _ in 0..READS_MAX {
            let rows = read(position).await?;
            let is_last = rows.len() < limit;
            position = rows.last().map(|(position, _)| *position);
            page.extend(self.known_rows(list, rows.into_iter().map(|(_, row)| row)));
            if is_last || page.len() >= limit {
                break;
            }
        }
        page.truncate(limit);
        Ok(page)
    }

    /// Leaves out the unknown rows, and reports them.
    pub(crate) fn known_rows<T>(&self, list: &'static str, rows: impl ExactSizeIterator<Item = Option<T>>) -> Vec<T> {
        let all = rows.len();
        let known: Vec<T> = rows.flatten().collect();
        if known.len() < all {
            self.telemetry.emit(&TelemetryEvent::UnknownRows { list, count: (all - known.len()) as u64 });
        }
        known
    }
}
