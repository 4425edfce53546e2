//! The log of a workspace's events: pages in both directions, and single events.
//!
//! A cursor has the position of a record, which is the same in the journal, in every file and to every process. A reader
//! thus needs no state here. While all that it lacks is in the journal, the storage is not asked.
//!
//! The log is a view of the archive's files. Events and their recipients are sorted by position, and their states by
//! sequence number, so one page needs only adjacent parts of a file. Two indexes lead to contacts and to failures. A
//! file's name says whether its indexes are complete, and a file without them is scanned.
//!
//! Rejected: leases or acknowledgements for log readers. With a cursor, an abandoned reader costs nothing.

mod deliveries;

use std::ops::Range;

use recadero_core::ids::{EventId, WorkspaceId};
use recadero_core::store::StoreError;
use recadero_core::store::archive::Lack;
use recadero_core::store::event_log::{EventPage, EventQuery, LogCursor, LoggedEvent};
use recadero_core::store::journal::{Gap, POSITIONS_PER_MS};
use recadero_core::store::queued_event::QueuedEvent;

pub use self::deliveries::late_recipients;
use self::deliveries::{Breadth, with_deliveries};
use crate::Archive;
use crate::entries::position_of;
use crate::error::Result;
use crate::table::Direction;
use crate::view::{Extent, View, Walk, Wanted};

/// A page ends with the event that brings its payloads to this size.
const PAGE_BYTES_MAX: usize = 2 << 20;

/// The events of a page, each with its position.
#[derive(Default)]
struct Listed {
    events: Vec<(u64, QueuedEvent)>,
    /// The position and the time of the last event that was examined.
    last: Option<(u64, u64)>,
    has_more: bool,
    has_stopped_early: bool,
}

impl Archive {
    /// A page in ascending order.
    pub(crate) async fn follow(&self, workspace: &WorkspaceId, query: &EventQuery) -> Result<EventPage> {
        if let Some(LogCursor { position, has_caught_up: true, .. }) = query.cursor
            && let Some(view) = self.view_of_tail(workspace).await?
            && tail_has_all_after(&view, position)
        {
            return ascending(view, query).await;
        }
        self.read(workspace, Extent::FilesAndTail, |view| ascending(view, query)).await
    }

    /// A page in ascending order while the storage fails. `None` if a file may have some of it.
    pub(crate) async fn follow_journal(
        &self,
        workspace: &WorkspaceId,
        query: &EventQuery,
    ) -> Result<Option<EventPage>> {
        let Some(view) = self.view_of_tail(workspace).await? else { return Ok(None) };
        let before_period = query.period().start.saturating_mul(POSITIONS_PER_MS).saturating_sub(1);
        let position = query.cursor.unwrap_or_default().position.max(before_period);
        let status = &view.status;
        if status.filed.is_none()
            || position < status.filed_position()
            || position / POSITIONS_PER_MS < status.writes_lost_ms
        {
            return Ok(None);
        }
        if let Some(gap) = status.last_gap_for(workspace) {
            view.skipped_periods.add(gap.since_ms, gap.until_ms);
        }
        ascending(view, query).await.map(Some)
    }

    /// What the journal alone has of a page in descending order. `None` if that is nothing.
    pub(crate) async fn newest_events(&self, workspace: &WorkspaceId, query: &EventQuery) -> Result<Option<EventPage>> {
        let Some(view) = self.view_of_tail(workspace).await? else { return Ok(None) };
        let listed = list(&view, query, 0..query.cursor.map_or(u64::MAX, |cursor| cursor.position)).await?;
        if listed.events.is_empty() {
            return Ok(None);
        }
        let next = listed.last.map(|(position, at_ms)| LogCursor { position, at_ms, has_caught_up: false });
        let passed =
            next.unwrap_or_default().at_ms..query.cursor.map_or(u64::MAX, |cursor| cursor.at_ms.saturating_add(1));
        let mut page = page(&view, listed, passed).await?;
        page.lacks.push(Lack::Unreadable);
        Ok(Some(EventPage { next, has_more: true, ..page }))
    }
}

/// Whether no file has a record behind a position, or a gap of the workspace there.
fn tail_has_all_after(view: &View<'_>, position: u64) -> bool {
    let status = &view.status;
    // Unless the store knows where the files end, any cut may have hidden a trim from it.
    let gap = if status.filed.is_some() { status.last_gap_for(view.workspace) } else { status.last_gap };
    position >= status.filed_position() && gap.is_none_or(|gap| gap.until_ms < status.position / POSITIONS_PER_MS)
}

async fn ascending(view: View<'_>, query: &EventQuery) -> Result<EventPage> {
    let from = query.cursor.unwrap_or_default();
    let period = query.period();
    let mut end = end_of_log(&view);
    let mut end_ms = view.tail.until_ms;
    // Another process probably has the newest files, so the reader waits in front of them.
    let missing_end = view.coverage.missing_end.as_ref();
    let awaited = missing_end.filter(|hole| {
        let since_ms = if view.hidden_until_ms >= hole.period.since_ms { 0 } else { hole.period.since_ms };
        from.position < hole.positions.end - 1 && Gap { since_ms, ..hole.period }.touches(&period)
    });
    if let Some(hole) = awaited {
        end = hole.positions.start - 1;
        end_ms = hole.period.since_ms - 1;
        if view.hidden_until_ms >= hole.period.since_ms {
            end = 0;
            end_ms = 0;
        }
        if end == 0 && query.cursor.is_none() {
            return Err(StoreError::Unavailable("this process lacks the archive's newest files".to_owned()).into());
        }
    }
    let listed = list(&view, query, from.position.saturating_add(1)..end + 1).await?;
    let (position, at_ms) = match listed.last {
        Some(last) if listed.has_more => last,
        _ => (end, end_ms),
    };
    let kept_since_ms = view.kept_since_ms();
    let next = LogCursor {
        position: position.max(from.position),
        at_ms: at_ms.max(from.at_ms).max(kept_since_ms),
        has_caught_up: from.has_caught_up || !listed.has_more && awaited.is_none(),
    };
    let since_ms = from.at_ms.max(period.start);
    let mut passed = since_ms.max(kept_since_ms)..period.end.min(next.at_ms.saturating_add(1));
    if awaited.is_some() {
        passed.end = passed.end.min(end_ms + 1);
    }
    let mut page = page(&view, listed, passed.clone()).await?;
    let began_ms = view.coverage.began_ms;
    if query.cursor.is_some() && passed.start < began_ms.min(passed.end) && began_ms <= next.at_ms {
        // The archive was off for some of this time, or was another one.
        page.lacks.insert(0, Lack::Gap(Gap { since_ms: passed.start, until_ms: began_ms, records: 0 }));
    }
    if query.cursor.is_some() && since_ms < kept_since_ms.min(period.end) {
        page.lacks.insert(0, Lack::ExpiredUnread(Gap { since_ms, until_ms: kept_since_ms, records: 0 }));
    }
    // What the tail has no room for comes later too, so it is no gap.
    if !page.has_more && (awaited.is_some() || view.tail.is_cut_short()) {
        page.lacks.push(Lack::Unreadable);
    }
    Ok(EventPage { next: Some(next), ..page })
}

/// The position up to which the view has every record. A file that is newer than the tail may be listed without its predecessor.
fn end_of_log(view: &View<'_>) -> u64 {
    let mut end = view.tail.position;
    if end == view.tail.start.position {
        // An archive that was taken over has positions that the journal never had.
        for file in view.files.iter().filter(|file| file.label.newest_ms < view.tail.until_ms) {
            end = end.max(*file.label.positions.end());
        }
    }
    end
}

pub async fn descending(view: View<'_>, query: &EventQuery) -> Result<EventPage> {
    let listed = list(&view, query, 0..query.cursor.map_or(u64::MAX, |cursor| cursor.position)).await?;
    let mut passed = query.period();
    passed.start = passed.start.max(view.kept_since_ms());
    if let Some(cursor) = query.cursor {
        passed.end = passed.end.min(cursor.at_ms.saturating_add(1));
    }
    let mut next = None;
    if let Some((position, at_ms)) = listed.last
        && listed.has_more
    {
        passed.start = at_ms;
        next = Some(LogCursor { position, at_ms, has_caught_up: false });
    }
    Ok(EventPage { next, ..page(&view, listed, passed).await? })
}

async fn list(view: &View<'_>, query: &EventQuery, positions: Range<u64>) -> Result<Listed> {
    let direction = if query.is_ascending { Direction::Forward } else { Direction::Backward };
    let contact = query.contact;
    let with_payloads = query.with_payloads || query.is_search();
    let mut walk = Walk::new(view, Wanted { direction, positions, period: query.period(), contact, with_payloads });
    let mut listed = Listed::default();
    let mut bytes = 0;
    let mut search_buffer = String::new();
    while let Some(examined) = walk.next().await? {
        let is_full = listed.events.len() >= query.limit.max(1);
        if walk.is_spent() && listed.last.is_some() {
            return Ok(Listed { has_more: true, has_stopped_early: !is_full, ..listed });
        }
        if let Some(mut event) = examined.event
            && query.event_type.as_ref().is_none_or(|wanted| wanted == event.event_type.as_str())
            && query.contains.iter().all(|term| term.is_in_using(&event.body, &mut search_buffer))
        {
            if is_full || bytes >= PAGE_BYTES_MAX {
                return Ok(Listed { has_more: true, ..listed });
            }
            if !query.with_payloads {
                event.body = Default::default();
            }
            bytes += event.body.len();
            listed.events.push((examined.position, event));
        }
        listed.last = Some((examined.position, examined.at_ms));
    }
    Ok(listed)
}

/// A page without its cursor. `passed` is the period that it has examined.
async fn page(view: &View<'_>, listed: Listed, passed: Range<u64>) -> Result<EventPage> {
    let events = with_deliveries(view, listed.events, Breadth::Listed).await?;
    let mut lacks: Vec<_> = view.gaps(&passed).await?.into_iter().map(Lack::Gap).collect();
    lacks.push(Lack::Expired(0..view.kept_since_ms().max(view.coverage.began_ms)));
    Ok(EventPage { next: None, has_more: listed.has_more, has_stopped_early: listed.has_stopped_early, events, lacks })
}

/// An id can return after the dedupe window. The latest event counts.
pub async fn event(view: View<'_>, id: &EventId) -> Result<Option<LoggedEvent>> {
    if let Some(key) = view.find_latest(id).await?
        && let Some(entry) = view.scan_for(std::slice::from_ref(&key)).await?.next().await?
        && let Some(entry) = view.privacy.apply(entry)?
    {
        return Ok(with_deliveries(&view, vec![(position_of(&key), entry.event()?)], Breadth::All).await?.pop());
    }
    if view.awaits_records_since(0) {
        return Err(view.may_have_event());
    }
    Ok(None)
}
