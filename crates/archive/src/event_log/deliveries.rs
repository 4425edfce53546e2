//! Finds the endpoints that got the events of a page, and what became of each event there.
//!
//! Most events end within a minute, so their states are in the same file or the next. For the others the store is asked, which
//! knows what waits, and only then all later files.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use futures_util::{StreamExt, TryStreamExt, stream};
use recadero_core::ids::{EndpointId, EventId};
use recadero_core::store::PAGE_ROWS_MAX;
use recadero_core::store::event_log::{Delivery, LoggedEvent};
use recadero_core::store::history::{EventState, PastEvent};
use recadero_core::store::queued_event::QueuedEvent;

use super::copies::decisive_attempt;
use crate::entries::{Key, Kind, position_of};
use crate::error::Result;
use crate::table::Entry;
use crate::view::{Lookup, View, in_batches};

/// The time after an event in which its other parts and its ends are looked for first.
const NEARBY_MS: u64 = 60_000;

/// The number of calls that ask the store about one endpoint, and the number of endpoints that it is asked about at once.
const CALLS_PER_ENDPOINT_MAX: usize = 2;
const CALLS_AT_ONCE: usize = 4;

/// No further state is looked for when a request has taken this long. It then has some that are not known, and does not fail.
const STATES_TIME_MAX: Duration = Duration::from_secs(4);

/// How many deliveries of an event are read.
#[derive(Clone, Copy)]
pub enum Breadth {
    First(usize),
    All,
}

/// An event at an endpoint, while its state is looked for.
struct Recipient {
    /// The index of the event in its page.
    event: usize,
    id: EventId,
    /// When it was queued there.
    position: u64,
    at_ms: u64,
    delivery: Delivery,
    /// Whether the state is the latest. A dropped event can be restored, and then ends again.
    is_settled: bool,
}

type ByEndpoint = BTreeMap<EndpointId, Vec<Recipient>>;

/// Completes events, each of which comes with its position.
pub async fn with_deliveries(
    view: &View<'_>,
    events: Vec<(u64, QueuedEvent)>,
    breadth: Breadth,
) -> Result<Vec<LoggedEvent>> {
    let (deliveries_max, span_ms) = match breadth {
        Breadth::First(count) => (count, NEARBY_MS),
        Breadth::All => (usize::MAX, u64::MAX),
    };
    let lookup = |(_, event): &(u64, QueuedEvent)| Lookup {
        keys: Key::ids(view.workspace, &event.id).range(),
        period: event.at_ms..event.at_ms.saturating_add(span_ms),
    };
    let is_no_attempt = |id: &Entry| Kind::of(&id.target()) != Kind::Attempt;
    // This leaves room for other events with the same id.
    let entries_max = deliveries_max.saturating_mul(4);
    let batches = in_batches(events.iter().map(lookup).collect());
    let ids = view.look_up_some(batches, is_no_attempt, entries_max).await?;
    let late = late_recipients(view, &events, u64::MAX).await?;

    let mut logged = Vec::new();
    let mut recipients = ByEndpoint::new();
    for (index, (position, event)) in events.into_iter().enumerate() {
        let pointers = ids.range(Key::ids(view.workspace, &event.id).range()).map(|(_, id)| id);
        let pointers = pointers.chain(late.get(&event.id).into_iter().flatten());
        let queued = first_queued(pointers, position);
        let has_more_deliveries = queued.len() > deliveries_max;
        for (endpoint, entry) in queued.into_iter().take(deliveries_max) {
            recipients.entry(endpoint.clone()).or_default().push(Recipient {
                event: index,
                id: event.id.clone(),
                position: position_of(&entry.key),
                at_ms: entry.at_ms,
                delivery: Delivery { endpoint, seq: entry.number(), state: None },
                is_settled: false,
            });
        }
        logged.push(LoggedEvent { event, deliveries: Vec::new(), has_more_deliveries, is_incomplete: false });
    }
    add_states(view, &mut recipients).await?;
    let time_left = STATES_TIME_MAX.saturating_sub(view.began_at.elapsed());
    if let Ok(result) = tokio::time::timeout(time_left, turn_to_copies(view, &mut recipients)).await {
        result?;
    }
    for recipient in recipients.into_values().flatten() {
        logged[recipient.event].deliveries.push(recipient.delivery);
    }
    for logged in &mut logged {
        logged.is_incomplete = view.passed_over.has_any_since(logged.event.at_ms);
    }
    Ok(logged)
}

/// The entries that point to where replays of missed events have queued these before `until_ms`.
pub async fn late_recipients(
    view: &View<'_>,
    events: &[(u64, QueuedEvent)],
    until_ms: u64,
) -> Result<BTreeMap<EventId, Vec<Entry>>> {
    let Some(since_ms) = events.iter().map(|(_, event)| event.at_ms).min() else { return Ok(BTreeMap::new()) };
    // Few workspaces have any.
    if view.scan(Key::late(view.workspace).range(), since_ms..until_ms).await?.next().await?.is_none() {
        return Ok(BTreeMap::new());
    }
    let keys_of = |event: &QueuedEvent| Key::late_of(view.workspace, &event.id).range();
    let lookups = events.iter().map(|(_, event)| Lookup { keys: keys_of(event), period: since_ms..until_ms }).collect();
    let found = view.look_up(in_batches(lookups)).await?;
    let entries_of = |event: &QueuedEvent| found.range(keys_of(event)).map(|(_, entry)| entry.clone()).collect();
    Ok(events.iter().map(|(_, event)| (event.id.clone(), entries_of(event))).collect())
}

/// Where the event at a position was queued first for each endpoint, from the entries of its id. These have no values.
fn first_queued<'e>(pointers: impl Iterator<Item = &'e Entry>, position: u64) -> BTreeMap<EndpointId, Entry> {
    let mut queued = BTreeMap::new();
    let mut positions = position..u64::MAX;
    for pointer in pointers {
        let target = Entry { key: pointer.target(), ..pointer.clone() };
        let found_at = position_of(&target.key);
        match Kind::of(&target.key) {
            // The keys of events come first. What follows the next one with this id belongs to that.
            Kind::Event if found_at > position => positions.end = positions.end.min(found_at),
            Kind::Queued if positions.contains(&found_at) => {
                queued.entry(EndpointId::trusted(target.endpoint())).or_insert(target);
            }
            _ => {}
        }
    }
    queued
}

async fn add_states(view: &View<'_>, recipients: &mut ByEndpoint) -> Result<()> {
    add_ends(view, recipients, |recipient| recipient.at_ms..recipient.at_ms + NEARBY_MS).await?;
    let mut calls = Vec::new();
    for (endpoint, recipients) in recipients.iter_mut() {
        calls.push(ask_store(view, endpoint, recipients));
    }
    stream::iter(calls).buffer_unordered(CALLS_AT_ONCE).try_collect::<()>().await?;

    let unsettled = recipients.values().flatten().filter(|recipient| !recipient.is_settled);
    let Some(since_ms) = unsettled.map(|recipient| recipient.at_ms).min() else { return Ok(()) };
    let Some(time_left) = STATES_TIME_MAX.checked_sub(view.began_at.elapsed()) else { return Ok(()) };
    match tokio::time::timeout(time_left, add_ends(view, recipients, |_| since_ms..u64::MAX)).await {
        Ok(result) => result?,
        Err(_) => return Ok(()),
    }
    add_waiting(view, recipients).await
}

/// Where an event was dropped or skipped and then resent, takes the number and the state of the copy.
async fn turn_to_copies(view: &View<'_>, recipients: &mut ByEndpoint) -> Result<()> {
    let mut searches = Vec::new();
    for recipient in recipients.values_mut().flatten() {
        recipient.is_settled = true;
        if let Some((EventState::Dropped(_) | EventState::Skipped(_), ended_ms)) = recipient.delivery.state {
            searches.push(turn_to_copy(view, recipient, ended_ms));
        }
    }
    stream::iter(searches).buffer_unordered(CALLS_AT_ONCE).try_collect::<()>().await?;
    if recipients.values().flatten().all(|recipient| recipient.is_settled) {
        return Ok(());
    }
    add_states(view, recipients).await
}

async fn turn_to_copy(view: &View<'_>, recipient: &mut Recipient, ended_ms: u64) -> Result<()> {
    let event = (&recipient.delivery.endpoint, &recipient.id);
    if let Some((position, attempt)) = decisive_attempt(view, event, recipient.position, ended_ms).await?
        && attempt.seq > recipient.delivery.seq
    {
        recipient.delivery.seq = attempt.seq;
        recipient.delivery.state = PastEvent::of_attempt(&attempt).map(|end| (end.state, end.at_ms));
        recipient.is_settled = recipient.delivery.state.is_some();
        recipient.position = position - 1;
        recipient.at_ms = attempt.at_ms;
    }
    Ok(())
}

/// Takes the states that are not settled from the ends that were recorded in a period.
async fn add_ends(
    view: &View<'_>,
    recipients: &mut ByEndpoint,
    period_of: impl Fn(&Recipient) -> Range<u64>,
) -> Result<()> {
    let keys_of = |Delivery { endpoint, seq, .. }: &Delivery| Key::ends(view.workspace, endpoint).number(*seq).range();
    let mut batches = Vec::new();
    for recipients in recipients.values() {
        let unsettled = recipients.iter().filter(|recipient| !recipient.is_settled);
        batches.push(unsettled.map(|it| Lookup { keys: keys_of(&it.delivery), period: period_of(it) }).collect());
    }
    let ends = view.look_up(batches).await?;
    for recipient in recipients.values_mut().flatten().filter(|recipient| !recipient.is_settled) {
        for (key, entry) in ends.range(keys_of(&recipient.delivery)) {
            let end = entry.end()?;
            // A number can repeat after a setback.
            if end.id == recipient.id && position_of(key) > recipient.position {
                recipient.delivery.state = Some((end.state, end.at_ms));
                recipient.is_settled = !matches!(end.state, EventState::Dropped(_));
            }
        }
    }
    Ok(())
}

/// Takes the states that the store knows, for the highest numbers that are not settled.
async fn ask_store(view: &View<'_>, endpoint: &EndpointId, recipients: &mut [Recipient]) -> Result<()> {
    let mut numbers: Vec<_> = recipients.iter().filter(|it| !it.is_settled).map(|it| it.delivery.seq).collect();
    numbers.sort_unstable();
    for _ in 0..CALLS_PER_ENDPOINT_MAX {
        let Some(&last) = numbers.last() else { break };
        if view.began_at.elapsed() >= STATES_TIME_MAX {
            break;
        }
        let asked = numbers.split_off(numbers.partition_point(|seq| last - seq >= PAGE_ROWS_MAX as u64));
        let after = asked[0].saturating_sub(1);
        let count = usize::try_from(last - after).expect("it is at most a page");
        let known = view.archive.parts.store.history(view.workspace, endpoint, after, count).await?.events;
        for recipient in recipients.iter_mut().filter(|recipient| !recipient.is_settled) {
            if let Some(past) = known.iter().find(|past| past.seq == recipient.delivery.seq && past.id == recipient.id)
            {
                recipient.delivery.state = Some((past.state, past.at_ms));
                recipient.is_settled = true;
            }
        }
    }
    Ok(())
}

/// An event without an end waits, if its endpoint still has events of that age.
async fn add_waiting(view: &View<'_>, recipients: &mut ByEndpoint) -> Result<()> {
    let mut endpoints = Vec::new();
    for (endpoint, recipients) in recipients.iter() {
        if recipients.iter().any(|recipient| recipient.delivery.state.is_none()) {
            endpoints.push(endpoint.clone());
        }
    }
    if endpoints.is_empty() || view.passed_over.has_any() {
        return Ok(());
    }
    for endpoint in view.archive.parts.store.endpoints_among(view.workspace, &endpoints).await? {
        for recipient in recipients.get_mut(&endpoint.id).into_iter().flatten() {
            if endpoint.oldest_ms.is_some_and(|oldest_ms| oldest_ms <= recipient.at_ms) {
                recipient.delivery.state.get_or_insert((EventState::Waiting, recipient.at_ms));
            }
        }
    }
    Ok(())
}
