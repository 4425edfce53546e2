//! Collects the facts from which the state of an event at an endpoint is [decided](decide).
//!
//! They are stored under the event's number: its end, and the numbers of its resent copies, which have ends of their own.
//! The events of a page have neighbouring numbers, and so do the copies that a replay makes. The store is asked only about
//! numbers without an end.

mod unrecorded_copies;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use futures_util::{StreamExt, TryStreamExt, stream};
use recadero_core::ids::{EndpointId, EventId};
use recadero_core::reporting::notice::DropReason;
use recadero_core::settings::subscription::SkipReason;
use recadero_core::store::PAGE_ROWS_MAX;
use recadero_core::store::event_log::Delivery;
use recadero_core::store::event_state::{Fact, decide};
use recadero_core::store::history::EventState;

use crate::entries::{Key, position_of};
use crate::error::Result;
use crate::table::Entry;
use crate::view::{Lookup, View};

/// Most events are delivered within this time, so that few files have to be read.
const NEARBY_MS: u64 = 60_000;

/// During a burst, that time has many files. So many behind an event's own are tried first, and then so many.
const NEARBY_FILES: [usize; 2] = [1, 4];

/// How often the history of one endpoint is read from the store, and the number of endpoints that it is asked about at once.
const HISTORY_CALLS_MAX: usize = 2;
const CALLS_AT_ONCE: usize = 4;

/// An event that was queued for an endpoint.
pub struct Queued {
    pub endpoint: EndpointId,
    pub seq: u64,
    pub id: EventId,
    /// The position and the time of that record.
    pub position: u64,
    pub at_ms: u64,
}

impl Queued {
    /// Reads the key and the time of an entry.
    pub fn of(entry: &Entry, id: EventId) -> Self {
        let endpoint = EndpointId::trusted(entry.endpoint());
        Self { endpoint, seq: entry.number(), id, position: position_of(&entry.key), at_ms: entry.at_ms }
    }
}

/// What is known about an event so far.
struct Trail<'q> {
    queued: &'q Queued,
    facts: Vec<Fact>,
    /// The numbers whose entries are read next.
    unread: BTreeSet<u64>,
    /// The numbers that may still be in a lane.
    open: BTreeSet<u64>,
    /// Whether an earlier format may have left a copy unrecorded.
    may_lack_copies: bool,
    /// The position of the first file that is not read. An event can be delivered twice, and what lies behind that file may
    /// be the second time.
    read_below: Option<u64>,
}

impl<'q> Trail<'q> {
    fn new(queued: &'q Queued) -> Self {
        let mut trail = Self {
            queued,
            facts: Vec::new(),
            unread: BTreeSet::new(),
            open: BTreeSet::new(),
            may_lack_copies: false,
            read_below: None,
        };
        trail.follow(queued.seq, queued.at_ms);
        trail
    }

    /// Adds a number that the event has got, unless it is known.
    fn follow(&mut self, seq: u64, at_ms: u64) {
        if self.facts.iter().all(|fact| fact.seq != seq) {
            self.facts.push(Fact { seq, state: None, at_ms });
            self.unread.insert(seq);
            self.open.insert(seq);
        }
    }

    fn add(&mut self, entry: &Entry) -> Result<()> {
        let end = entry.end()?;
        let position = position_of(&entry.key);
        // After the store has lost writes, another event can have got the number.
        if end.id != self.queued.id || position < self.queued.position {
            return Ok(());
        }
        if self.read_below.is_some_and(|below| position >= below) {
            return Ok(());
        }
        if end.seq != entry.number() {
            self.follow(end.seq, end.at_ms);
            return Ok(());
        }
        let mut fact = Fact::from(&end);
        self.open.remove(&end.seq);
        match end.state {
            // It was restored. Only the store knows whether it still waits.
            EventState::Waiting => {
                fact.state = None;
                self.open.insert(end.seq);
            }
            EventState::Dropped(_) if !entry.records_copies()? => {
                self.may_lack_copies = true;
                self.open.insert(end.seq);
            }
            // The row of a skipped event does not say in which format it was written.
            EventState::Skipped(SkipReason::Unsubscribed) => self.may_lack_copies = true,
            _ => {}
        }
        self.facts.push(fact);
        Ok(())
    }

    /// Whether no further fact can change the state.
    fn is_delivered(&self) -> bool {
        self.facts.iter().any(|fact| fact.state == Some(EventState::Delivered))
    }

    /// Whether no other file has to be read, if no event was queued again after `revised_ms`.
    fn is_whole(&self, revised_ms: u64) -> bool {
        self.is_delivered() || self.open.is_empty() && !self.may_lack_copies && self.queued.at_ms > revised_ms
    }

    fn last_fact(&self, seq: u64) -> Option<Fact> {
        self.facts.iter().rfind(|fact| fact.seq == seq).copied()
    }

    fn delivery(&self, missing_until_ms: Option<u64>) -> Delivery {
        let fact = decide(self.facts.iter().copied(), missing_until_ms);
        Delivery {
            endpoint: self.queued.endpoint.clone(),
            seq: fact.map_or(self.queued.seq, |fact| fact.seq),
            state: fact.and_then(|fact| Some((fact.state?, fact.at_ms))),
        }
    }
}

/// What became of these events, in their order.
pub async fn states(view: &View<'_>, queued: &[Queued]) -> Result<Vec<Delivery>> {
    let trails = trails(view, queued).await?;
    let gaps = view.skipped_periods.gaps().into_iter().chain(view.status.last_gap_for(view.workspace));
    // The archive may have been off before it last began.
    let off_until_ms = view.archive.journal()?.archive_since_ms().and_then(|since_ms| since_ms.checked_sub(1));
    let missing_until_ms = gaps.map(|gap| gap.until_ms).max().max(off_until_ms);
    Ok(trails.iter().map(|trail| trail.delivery(missing_until_ms)).collect())
}

/// The same for a replay, for which a drop still counts if a gap follows it. An event had better arrive twice than never.
pub async fn last_known_states(view: &View<'_>, queued: &[Queued]) -> Result<Vec<Delivery>> {
    Ok(trails(view, queued).await?.iter().map(|trail| trail.delivery(None)).collect())
}

async fn trails<'q>(view: &View<'_>, queued: &'q [Queued]) -> Result<Vec<Trail<'q>>> {
    let mut trails: Vec<_> = queued.iter().map(Trail::new).collect();
    let revised_ms = view.revised_ms();
    for further_files in NEARBY_FILES {
        let positions: BTreeSet<u64> =
            trails.iter().filter(|trail| !trail.unread.is_empty()).map(|trail| trail.queued.position).collect();
        let near = view.near(&positions, further_files);
        for trail in &mut trails {
            trail.read_below = view.first_left_out(&near, trail.queued.position);
        }
        read_ends(&near, &mut trails, |queued| queued.at_ms..queued.at_ms + NEARBY_MS).await?;
        for trail in trails.iter_mut().filter(|trail| !trail.is_whole(revised_ms)) {
            *trail = Trail::new(trail.queued);
        }
    }

    let others = trails.iter().filter(|trail| !trail.is_whole(revised_ms));
    let since_ms = others.map(|trail| trail.queued.at_ms).fold(u64::MAX, u64::min);
    // With the same period, the lookups of an endpoint share one scan.
    while read_ends(view, &mut trails, |_| since_ms..u64::MAX).await? {}
    unrecorded_copies::follow(view, &mut trails, since_ms).await?;
    while read_ends(view, &mut trails, |_| since_ms..u64::MAX).await? {}

    let mut open: BTreeMap<&EndpointId, Vec<&mut Trail<'q>>> = BTreeMap::new();
    for trail in
        trails.iter_mut().filter(|trail| !trail.is_delivered() && (trail.may_lack_copies || !trail.open.is_empty()))
    {
        open.entry(&trail.queued.endpoint).or_default().push(trail);
    }
    let mut calls = Vec::new();
    for (endpoint, trails) in open {
        calls.push(ask_store(view, endpoint, trails));
    }
    stream::iter(calls).buffer_unordered(CALLS_AT_ONCE).try_collect::<()>().await?;
    Ok(trails)
}

/// Reads what was recorded in a period under the unread numbers. Returns whether there were any.
async fn read_ends(
    view: &View<'_>,
    trails: &mut [Trail<'_>],
    period_of: impl Fn(&Queued) -> Range<u64>,
) -> Result<bool> {
    let keys_of = |queued: &Queued, seq: u64| Key::ends(view.workspace, &queued.endpoint).number(seq).range();
    let mut batches: BTreeMap<&EndpointId, Vec<Lookup>> = BTreeMap::new();
    for Trail { queued, unread, .. } in trails.iter().filter(|trail| !trail.is_delivered()) {
        for seq in unread {
            let lookup = Lookup { keys: keys_of(queued, *seq), period: period_of(queued) };
            batches.entry(&queued.endpoint).or_default().push(lookup);
        }
    }
    if batches.is_empty() {
        return Ok(false);
    }
    let ends = view.look_up(batches.into_values().collect()).await?;
    for trail in trails {
        for seq in std::mem::take(&mut trail.unread) {
            for (_, entry) in ends.range(keys_of(trail.queued, seq)) {
                trail.add(entry)?;
            }
        }
    }
    Ok(true)
}

/// Adds what the store knows about the open numbers of an endpoint.
async fn ask_store(view: &View<'_>, endpoint: &EndpointId, mut trails: Vec<&mut Trail<'_>>) -> Result<()> {
    unrecorded_copies::follow_waiting(view, endpoint, &mut trails).await?;
    let store = &view.archive.parts.store;
    let open: BTreeSet<u64> = trails.iter().flat_map(|trail| &trail.open).copied().collect();
    let mut waiting = BTreeSet::new();
    for numbers in Vec::from_iter(open).chunks(PAGE_ROWS_MAX) {
        waiting.extend(store.waiting_among(view.workspace, endpoint, numbers).await?);
    }
    let mut unknown = BTreeSet::new();
    for trail in &mut trails {
        for seq in trail.open.clone() {
            let Some(fact) = trail.last_fact(seq) else { continue };
            if waiting.contains(&seq) {
                trail.facts.push(Fact { state: Some(EventState::Waiting), ..fact });
            } else if fact.state.is_none() {
                unknown.insert(seq);
            }
        }
    }

    let discards =
        if unknown.is_empty() { Vec::new() } else { store.discarded_spills(view.workspace, endpoint).await? };
    for trail in &mut trails {
        let seq = trail.queued.seq;
        if let Some(discard) = discards.iter().find(|discard| discard.numbers.contains(&seq))
            && unknown.remove(&seq)
        {
            trail.facts.push(Fact {
                seq,
                state: Some(EventState::Dropped(DropReason::Discarded)),
                at_ms: discard.at_ms,
            });
        }
    }

    // These have ended since the view was made, or their ends are missing. The store is likeliest to know the latest ones.
    let mut ended = BTreeMap::new();
    for _ in 0..HISTORY_CALLS_MAX {
        let Some(&last) = unknown.last() else { break };
        let asked = unknown.split_off(&last.saturating_sub(PAGE_ROWS_MAX as u64 - 1));
        let after = asked.first().unwrap_or(&last).saturating_sub(1);
        let count = usize::try_from(last - after).expect("it is at most a page");
        for event in store.history(view.workspace, endpoint, after, count).await?.events {
            ended.insert(event.seq, event);
        }
    }
    for Trail { queued, facts, open, .. } in trails {
        facts
            .extend(open.iter().filter_map(|seq| ended.get(seq)).filter(|event| event.id == queued.id).map(Fact::from));
    }
    Ok(())
}
