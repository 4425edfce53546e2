//! Lists the attempts of an endpoint. An event's id or an index leads to its rows, however far apart they are. Files without
//! indexes are read row by row.
//!
//! Times, contacts and filters that exclude ordinary deliveries, such as `outcome=failed`, also find their rows
//! directly. Other filters examine each attempt. After the store has lost writes, two attempts can have the same
//! position. Both are returned on one page, even beyond its limit.

use recadero_core::ids::EndpointId;
use recadero_core::store::archive::{ArchivedAttempts, AttemptIndex, AttemptQuery, Lack};

use super::EVENT_ENTRIES_MAX;
use crate::entries::{Key, Kind, position_of};
use crate::error::Result;
use crate::table::{Direction, Entry, Run, Scan};
use crate::view::{Lookup, SEARCH_TIME_MAX, View, in_batches};

/// The number of attempts that a page examines.
const EXAMINED_ATTEMPTS_MAX: usize = 20_000;

/// The number of rows that are fetched through an index at once. A page first fetches only as many as it needs.
const FETCHED_ROWS_MAX: usize = 2_000;

/// Rows that may match.
struct Candidates<'a> {
    rows: Scan<'a>,
    /// The number down to which they reach, if an index has more.
    lowest: Option<u64>,
}

struct Page {
    found: ArchivedAttempts,
    /// The time of the last row that was examined.
    examined_ms: u64,
}

impl Page {
    /// Adds what may be missing.
    async fn check(self, view: &View<'_>, query: &AttemptQuery<'_>) -> Result<ArchivedAttempts> {
        // A gap from before the beginning is an earlier archive's. The log's reach says what is missing of that time.
        let mut since_ms = query.period.start.max(view.kept_since_ms()).max(view.coverage.began_ms);
        if self.found.examined_until.is_some() {
            since_ms = since_ms.max(self.examined_ms);
        }
        let gaps = view.gaps(&(since_ms..query.period.end)).await?;
        let mut lacks: Vec<_> = gaps.into_iter().map(Lack::Gap).collect();
        if view.skipped_periods.has_any() {
            lacks.push(Lack::Unreadable);
        }
        Ok(ArchivedAttempts { lacks, ..self.found })
    }
}

pub async fn list(view: View<'_>, endpoint: &EndpointId, query: &AttemptQuery<'_>) -> Result<ArchivedAttempts> {
    // The attempts of one event seldom fill a page.
    if query.event.is_none() {
        for part in view.newest_parts(endpoint, &query.period).await? {
            let page = page(&part, endpoint, query).await?;
            if page.found.examined_until.is_some() {
                return page.check(&view, query).await;
            }
        }
    }
    page(&view, endpoint, query).await?.check(&view, query).await
}

async fn page(view: &View<'_>, endpoint: &EndpointId, query: &AttemptQuery<'_>) -> Result<Page> {
    let mut found = ArchivedAttempts::default();
    let mut examined = 0;
    let mut examined_ms = 0;
    let mut count = query.limit;
    'page: loop {
        let before = found.examined_until.or(query.before).unwrap_or(u64::MAX);
        let Candidates { mut rows, lowest } = match query.index {
            Some(index) if query.event.is_none() => indexed(view, endpoint, query, index, before, count).await?,
            _ => Candidates { rows: unindexed(view, endpoint, query, before).await?, lowest: None },
        };
        while let Some(entry) = rows.next().await? {
            let is_full = examined >= EXAMINED_ATTEMPTS_MAX || found.rows.len() >= query.limit;
            if is_full && found.examined_until != Some(!entry.number()) {
                break 'page;
            }
            examined += 1;
            examined_ms = entry.at_ms;
            found.examined_until = Some(!entry.number());
            let Some(entry) = view.privacy.apply(entry)? else { continue };
            let attempt = entry.attempt()?;
            if (query.matches)(&attempt) {
                found.rows.push(attempt);
            }
        }
        found.examined_until = lowest;
        if lowest.is_none() || found.rows.len() >= query.limit || view.began_at.elapsed() >= SEARCH_TIME_MAX {
            break;
        }
        count = FETCHED_ROWS_MAX;
    }
    Ok(Page { found, examined_ms })
}

/// All rows below a number, or those of the query's event.
async fn unindexed<'a>(
    view: &View<'a>,
    endpoint: &EndpointId,
    query: &AttemptQuery<'_>,
    before: u64,
) -> Result<Scan<'a>> {
    let keys = Key::attempts(view.workspace, endpoint).above(!before);
    let Some(id) = &query.event else { return view.scan(keys, query.period.clone()).await };
    let mut ids = view.scan(Key::id(view.workspace, id, Some(endpoint)).range(), query.period.clone()).await?;
    let mut pointers = Vec::new();
    while pointers.len() < EVENT_ENTRIES_MAX
        && let Some(id) = ids.next().await?
    {
        if Kind::of(&id.target()) == Kind::Attempt {
            pointers.push(id);
        }
    }
    let rows = fetch(view, endpoint, &pointers).await?;
    Ok(view.open(Direction::Forward, Vec::new(), keys, query.period.clone()).await?.with_runs(&[rows]))
}

/// The next `count` rows of an index below a number, and all that the files without indexes have among them.
async fn indexed<'a>(
    view: &View<'a>,
    endpoint: &EndpointId,
    query: &AttemptQuery<'_>,
    index: AttemptIndex,
    before: u64,
    count: usize,
) -> Result<Candidates<'a>> {
    let (with_index, without): (Vec<_>, Vec<_>) = view.files.iter().cloned().partition(|file| file.label.is_indexed);
    let keys = Key::attempt_index(view.workspace, endpoint, index).above(!before);
    let mut entries = view.scan_files(with_index, keys, query.period.clone()).await?;
    let mut keys = Key::attempts(view.workspace, endpoint).above(!before);
    let mut pointers: Vec<Entry> = Vec::new();
    let mut lowest = None;
    while let Some(pointer) = entries.next().await? {
        // Rows that share a number stay together.
        if let Some(last) = pointers.last().map(Entry::number)
            && pointers.len() >= count
            && last != pointer.number()
        {
            lowest = Some(!last);
            keys.end = Key::attempts(view.workspace, endpoint).above(last).start;
            break;
        }
        pointers.push(pointer);
    }
    let fetched = fetch(view, endpoint, &pointers).await?;
    let rows = view.open(Direction::Forward, without, keys, query.period.clone()).await?.with_runs(&[fetched]);
    Ok(Candidates { rows, lowest })
}

/// The attempts whose keys end like those of these entries.
async fn fetch(view: &View<'_>, endpoint: &EndpointId, pointers: &[Entry]) -> Result<Run> {
    let mut lookups = Vec::new();
    for pointer in pointers {
        let key = Key::attempts(view.workspace, endpoint).number(pointer.number()).number(position_of(&pointer.key));
        lookups.push(Lookup { keys: key.range(), period: pointer.at_ms..pointer.at_ms + 1 });
    }
    Ok(view.look_up(in_batches(lookups)).await?.into_values().collect())
}
