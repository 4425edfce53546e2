//! Goes through the events of a workspace in the order of their positions, or in reverse.
//!
//! Files follow each other in that order, so a walk opens a few, and more only if these do not fill its page. The events of a
//! contact come from the index, except in files that lack it.

use std::collections::VecDeque;
use std::ops::Range;

use recadero_core::ids::ContactHash;
use recadero_core::store::queued_event::QueuedEvent;

use super::{Lookup, SEARCH_TIME_MAX, View};
use crate::entries::{Key, position_of};
use crate::error::Result;
use crate::files::{File, last_position, overlapping};
use crate::table::{Direction, Entry, OPENED_AT_ONCE, Scan};

/// The number of events, and their size, after which a search stops.
pub const EXAMINED_EVENTS_MAX: usize = 20_000;
const EXAMINED_BYTES_MAX: usize = 64 << 20;

/// It examines this many, however long the files have taken to open.
const EXAMINED_EVENTS_MIN: usize = 32;

/// The number of files that are opened first, and by what it is multiplied each time.
pub const FIRST_FILES: usize = 2;
pub const GROWTH: usize = 8;

/// The number of payloads that are read at once for events from the index.
const PAYLOADS_AT_ONCE: usize = 16;

/// Where a walk goes.
pub struct Wanted {
    pub direction: Direction,
    pub positions: Range<u64>,
    pub period: Range<u64>,
    pub contact: Option<ContactHash>,
    pub with_payloads: bool,
}

/// An event that a walk has come across.
pub struct Examined {
    pub position: u64,
    pub at_ms: u64,
    /// `None` if it is erased, or of another contact.
    pub event: Option<QueuedEvent>,
}

pub struct Walk<'v, 'a> {
    view: &'v View<'a>,
    /// Its positions are those that no scan has covered yet.
    wanted: Wanted,
    /// Files that overlap each other. The next ones are at the end.
    groups: Vec<Vec<File>>,
    files_max: usize,
    scan: Option<Scan<'a>>,
    /// Whether that scan reads the index.
    is_in_index: bool,
    ready: VecDeque<Entry>,
    pub examined: usize,
    examined_bytes: usize,
}

impl<'v, 'a> Walk<'v, 'a> {
    pub fn new(view: &'v View<'a>, wanted: Wanted) -> Self {
        let mut files = view.files.to_vec();
        files.retain(|File { label, .. }| {
            label.touches(&wanted.period)
                && *label.positions.start() < wanted.positions.end
                && *label.positions.end() >= wanted.positions.start
        });
        let mut groups: Vec<_> = overlapping(&files).into_iter().map(<[File]>::to_vec).collect();
        if wanted.direction == Direction::Forward {
            groups.reverse();
        }
        Self {
            view,
            groups,
            files_max: if wanted.contact.is_some() { OPENED_AT_ONCE } else { FIRST_FILES },
            wanted,
            scan: None,
            is_in_index: false,
            ready: VecDeque::new(),
            examined: 0,
            examined_bytes: 0,
        }
    }

    pub async fn next(&mut self) -> Result<Option<Examined>> {
        let Some(entry) = self.next_entry().await? else { return Ok(None) };
        self.examined += 1;
        self.examined_bytes += entry.value.len();
        let mut examined = Examined { position: position_of(&entry.key), at_ms: entry.at_ms, event: None };
        if let Some(entry) = self.view.privacy.apply(entry)? {
            let mut event = entry.event()?;
            // A slice would keep its whole block in memory.
            event.body = if self.wanted.with_payloads { event.body.to_vec().into() } else { Default::default() };
            if self.wanted.contact.is_none_or(|contact| event.contact == Some(contact)) {
                examined.event = Some(event);
            }
        }
        Ok(Some(examined))
    }

    /// Whether it has done as much work as one request may.
    pub fn is_spent(&self) -> bool {
        self.examined >= EXAMINED_EVENTS_MAX
            || self.examined_bytes >= EXAMINED_BYTES_MAX
            || self.examined > EXAMINED_EVENTS_MIN && self.view.began_at.elapsed() >= SEARCH_TIME_MAX
    }

    async fn next_entry(&mut self) -> Result<Option<Entry>> {
        while self.ready.is_empty() {
            let Some(scan) = &mut self.scan else {
                if self.wanted.positions.is_empty() {
                    return Ok(None);
                }
                self.open_next_files().await?;
                continue;
            };
            let lacks_payloads = self.is_in_index && self.wanted.with_payloads;
            let count = if lacks_payloads { PAYLOADS_AT_ONCE } else { 1 };
            while self.ready.len() < count
                && let Some(entry) = scan.next().await?
            {
                self.ready.push_back(entry);
            }
            if self.ready.is_empty() {
                self.scan = None;
            } else if lacks_payloads {
                self.add_payloads().await?;
            }
        }
        Ok(self.ready.pop_front())
    }

    /// Begins a scan of the next files, and of what the tail has up to the file that follows them.
    async fn open_next_files(&mut self) -> Result<()> {
        let Wanted { direction, contact, .. } = self.wanted;
        let has_index = |group: &[File]| contact.is_some() && group.iter().all(|file| file.label.is_indexed);
        let is_in_index = has_index(self.groups.last().map_or(&[], |group| group));
        let mut files = Vec::new();
        while files.len() < self.files_max
            && let Some(group) = self.groups.pop_if(|group| has_index(group) == is_in_index)
        {
            files.extend(group);
        }
        self.files_max = OPENED_AT_ONCE.min(GROWTH * self.files_max);
        let left = &mut self.wanted.positions;
        let mut positions = left.clone();
        match (self.groups.last(), direction) {
            (None, _) => left.end = left.start,
            (Some(next), Direction::Forward) => {
                positions.end = *next[0].label.positions.start();
                left.start = positions.end;
            }
            (Some(next), Direction::Backward) => {
                positions.start = last_position(next) + 1;
                left.end = positions.start;
            }
        }
        let keys = match contact {
            Some(contact) if is_in_index => Key::events_of(self.view.workspace, contact),
            _ => Key::events(self.view.workspace),
        };
        let scan = self.view.open(direction, files, keys.between(positions), self.wanted.period.clone()).await?;
        self.scan = Some(scan.with_runs(&self.view.tail.runs));
        self.is_in_index = is_in_index;
        Ok(())
    }

    /// Replaces entries of the index with those of their events.
    async fn add_payloads(&mut self) -> Result<()> {
        let view = self.view;
        let key_of = |indexed: &Entry| Key::events(view.workspace).number(position_of(&indexed.key));
        let lookup =
            |indexed: &Entry| Lookup { keys: key_of(indexed).range(), period: indexed.at_ms..indexed.at_ms + 1 };
        let batches = super::in_batches(self.ready.iter().map(lookup).collect());
        let mut found = view.look_up(batches).await?;
        for indexed in &mut self.ready {
            if let Some(event) = found.remove(&key_of(indexed).finish()) {
                *indexed = event;
            }
        }
        Ok(())
    }
}
