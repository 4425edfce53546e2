//! Finds events in a backlog, which has no index. What one call cannot answer is a [scan](crate::scans).

use std::time::Duration;

use recadero_core::ids::{ContactHash, EndpointId, EventId, LaneId, WorkspaceId};
use recadero_core::observe::operation::StoreOperation;
use recadero_core::store::Result;
use recadero_core::store::ephemeral::{EphemeralKey, EphemeralStore};
use recadero_core::store::queue_place::LocatedEvent;
use recadero_core::store::scans::{CONTACT_EVENTS_MAX, Lookup, Matches, Progress, Scope};
use tokio::time::Instant;

use super::query_replies::read_waiting;
use super::scripts::{LocateEvent, LocatedReply, ReadWaitingAmong, RestReply, SearchLane, SearchReply};
use crate::RedisStore;
use crate::lanes::event::contact_text;
use crate::lanes::generations::Generation;
use crate::scans::Scan;

/// The number of events that one step of a search examines.
const EVENTS_PER_STEP: usize = 2_000;

/// A handover searches this many of the newest events first, because the other sender is seldom far behind.
const NEWEST_EVENTS: u64 = 100_000;

/// How long the position of a handover's search is kept for its next request.
const POSITION_KEPT_FOR: Duration = Duration::from_secs(10 * 60);

impl RedisStore {
    /// Looks up the event that a handover names: among the newest events, and then among all. The next request continues an
    /// unfinished search.
    ///
    /// Rejected: searching backwards. If a publisher has repeated an id, the events in between would be removed undelivered.
    pub(super) async fn locate_for_handover(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        event: &EventId,
        time_max: Duration,
    ) -> Result<(Lookup, Option<u64>)> {
        let key = EphemeralKey::of(&["handover", workspace.as_str(), endpoint.as_str(), event.as_str()]);
        // The position only saves time, so a failure to read or write it is ignored.
        let mut from: u64 = self.get(&key).await.ok().flatten().and_then(|text| text.parse().ok()).unwrap_or(0);
        let started = Instant::now();
        let scope = || Scope::Within(time_max.saturating_sub(started.elapsed()));
        if from == 0
            && let Some(mut newest) = self.start_of_newest(workspace, endpoint, event).await?
            && let found @ (Lookup::Found(_), _) =
                self.locate(workspace, endpoint, event, true, scope(), &mut newest).await?
        {
            return Ok(found);
        }
        let located = self.locate(workspace, endpoint, event, true, scope(), &mut from).await;
        if matches!(located, Ok((Lookup::Absent, _))) {
            // A restore can still put the event in front of the position.
            let _ = self.get_and_delete(&key).await;
        } else if from > 0 {
            let _ = self.put(&key, &from.to_string(), POSITION_KEPT_FOR).await;
        }
        located
    }

    /// A number from which at least [`NEWEST_EVENTS`] wait. `None` if fewer have to be searched for this event.
    async fn start_of_newest(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        event: &EventId,
    ) -> Result<Option<u64>> {
        let locate = LocateEvent { event: event.to_string(), seq: None, finds_erased: true };
        let (LocatedReply { rests, .. }, _) = self.run_locate(workspace, endpoint, &locate).await?;
        let first = rests.iter().map(|rest| rest.from).min().unwrap_or(0);
        let events: u64 = rests.iter().map(|rest| rest.events).sum();
        Ok(events.checked_sub(NEWEST_EVENTS).map(|older| first + older))
    }

    /// Looks an event up. Also returns its number, if it is found. A scan begins at the number `from`, and advances it.
    pub(super) async fn locate(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        event: &EventId,
        finds_erased: bool,
        scope: Scope,
        from: &mut u64,
    ) -> Result<(Lookup, Option<u64>)> {
        let started = Instant::now();
        let (seq, time_max) = match scope {
            Scope::Number(seq) => (Some(seq), Duration::ZERO),
            Scope::Within(time_max) => (None, time_max),
        };
        let mut locate = LocateEvent { event: event.to_string(), seq, finds_erased };
        let (mut reply, mut newest) = self.run_locate(workspace, endpoint, &locate).await?;
        if !reply.rests.is_empty() {
            let LocatedReply { mut rests, mut searched, .. } = reply;
            for rest in &mut rests {
                rest.from = rest.from.max(*from);
            }
            // The lane that is furthest behind goes next, so the oldest event with the id is found.
            while let Some(next) = (0..rests.len()).min_by_key(|index| rests[*index].from) {
                *from = rests[next].from;
                if locate.seq.is_none() && started.elapsed() >= time_max {
                    let left = rests.iter().map(|rest| rest.events).sum();
                    return Ok((Lookup::Unfinished(Progress { searched, left }), None));
                }
                let rest = rests.swap_remove(next);
                let search = SearchLane {
                    value: event.to_string(),
                    is_contact: false,
                    finds_erased,
                    from: rest.from,
                    limit: EVENTS_PER_STEP,
                };
                let step = self.search_lane(&rest.lane, &search).await?;
                searched += step.searched as u64;
                rests.extend(step.rest);
                let known = std::mem::replace(&mut newest, self.generations(workspace, endpoint).await?.newest());
                if let Some(newest) = newest.filter(|newest| may_hide_events(*newest, known, *from)) {
                    search_again(&mut rests, &rest.lane, newest, *from);
                }
                if let Some(metadata) = step.found.first() {
                    locate.seq = Some(read_waiting(metadata)?.seq.min(locate.seq.unwrap_or(u64::MAX)));
                }
                rests.retain(|rest| locate.seq.is_none_or(|found| rest.from < found));
            }
            // This also finds an event that has left its lane during the search.
            (reply, _) = self.run_locate(workspace, endpoint, &locate).await?;
        }
        let Some(found) = reply.event else { return Ok((Lookup::Absent, None)) };
        let (seq, event) = self.numbered_event(workspace, found)?;
        Ok((Lookup::of(Some(LocatedEvent { event, place: reply.place.map(Into::into) })), Some(seq)))
    }

    pub(super) async fn search_contact(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        contact: ContactHash,
    ) -> Result<Matches> {
        let lanes: Vec<_> = self.generations(workspace, endpoint).await?.lanes_of(contact).collect();
        let mut matches = Matches::default();
        for (generation, index) in lanes {
            let lane = LaneId { workspace: workspace.clone(), endpoint: endpoint.clone(), generation, index };
            let mut search = SearchLane {
                value: contact_text(Some(contact)),
                is_contact: true,
                finds_erased: false,
                from: 0,
                limit: CONTACT_EVENTS_MAX,
            };
            loop {
                let step = self.search_lane(&lane, &search).await?;
                for metadata in &step.found {
                    matches.events.push(read_waiting(metadata)?);
                }
                let Some(rest) = step.rest else { break };
                search.limit -= step.searched;
                if search.limit == 0 {
                    matches.left += rest.events;
                    break;
                }
                search.from = rest.from;
            }
        }
        // The older lanes come first, so an event that is moved during the search is found twice rather than missed.
        matches.events.sort_by_key(|event| event.seq);
        matches.events.dedup_by_key(|event| event.seq);
        Ok(matches)
    }

    pub(super) async fn find_numbers(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        numbers: &[u64],
    ) -> Result<Vec<u64>> {
        let mut waiting = Vec::new();
        let mut examined = 0;
        while examined < numbers.len() {
            let read = ReadWaitingAmong { numbers: numbers[examined..].to_vec() };
            let step = |store: Self| async move {
                store.timed(StoreOperation::History, store.run_on_lanes(workspace, endpoint, &read)).await
            };
            let Some(reply) = self.list_step(workspace, examined > 0, step).await? else { break };
            waiting.extend(reply.numbers);
            examined += reply.examined;
        }
        Ok(waiting)
    }

    /// Also returns the newest lane generation, as it was before the call.
    async fn run_locate(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        locate: &LocateEvent,
    ) -> Result<(LocatedReply, Option<Generation>)> {
        let step = |store: Self| async move {
            let run = async {
                let generations = store.generations(workspace, endpoint).await?;
                let call = store.all_lanes_call(workspace, endpoint, &generations, locate);
                Ok((store.connections.run(&call).await?, generations.newest()))
            };
            store.timed(StoreOperation::LocateEvent, run).await
        };
        self.list_step(workspace, locate.seq.is_some(), step).await
    }

    async fn search_lane(&self, lane: &LaneId, search: &SearchLane) -> Result<SearchReply> {
        let call = self.lane_call(lane, search);
        let step =
            |store: Self| async move { store.timed(StoreOperation::LocateEvent, store.connections.run(&call)).await };
        // The short search for a contact does not queue behind lookups.
        let kind = if search.is_contact { Scan::List } else { Scan::Search };
        self.scan_step(&lane.workspace, kind, step).await
    }
}

/// Whether a [move](recadero_core::store::moves) may have taken events from the lanes that a search knows, which had the newest
/// generation `known`. The search has examined all numbers below `from`.
fn may_hide_events(newest: Generation, known: Option<Generation>, from: u64) -> bool {
    match known {
        Some(known) if known.number == newest.number => newest.first_seq != known.first_seq && from < known.first_seq,
        _ => true,
    }
}

/// Lets a search examine all lanes of the newest generation from the number `from` on. `sibling` is any lane of the endpoint.
fn search_again(rests: &mut Vec<RestReply>, sibling: &LaneId, newest: Generation, from: u64) {
    let from = from.max(newest.first_seq);
    for index in 0..newest.lanes {
        let lane = LaneId { generation: newest.number, index, ..sibling.clone() };
        match rests.iter_mut().find(|rest| rest.lane == lane) {
            Some(rest) => rest.from = from,
            // The rests of the older lanes have counted its events.
            None => rests.push(RestReply { lane, from, events: 0 }),
        }
    }
}
