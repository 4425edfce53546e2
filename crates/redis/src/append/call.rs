//! One call of the script `append`: its arguments, and its reply.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::join;
use recadero_core::ids::{EndpointId, LaneId, WorkspaceId};
use recadero_core::routing::route::Routing;
use recadero_core::store::Result;
use recadero_core::store::append::{Append, AppendOptions, AppendOutcome, Appended, PreLease, ReservedPermits};

use super::scripts::{AppendEvents, AppendReply, ConfigReply, OutdatedReply, PartReply};
use super::{RedisAppender, id_digest, limits, read_routing};
use crate::connection::ScriptCall;
use crate::connection::reply::{corrupt, nth};
use crate::durability::Durability;
use crate::encoding::record::Record as _;
use crate::lanes::event;
use crate::lease::token_bytes;
use crate::schema::{AppendedEvent, PreLeaseReply, constants};
use crate::scripts::Call as _;
use crate::scripts::frame::{Frame, Layout, number};

impl RedisAppender {
    /// Appends events in one call, and adds the result.
    pub(super) async fn append_group(
        &self,
        events: &[Append],
        permits: ReservedPermits,
        options: &AppendOptions,
        appended: &mut Appended,
    ) -> Result<()> {
        let store = &self.store;
        let mut frame = store.frame();
        for event in events {
            frame.add_workspace(&event.workspace);
            event.lanes.iter().for_each(|lane| frame.add_lane(lane));
        }
        let frame = frame.sorted();
        let mut lanes: Vec<_> =
            events.iter().flat_map(|event| &event.lanes).map(|lane| (frame.lane_number(lane), lane)).collect();
        lanes.sort_unstable_by_key(|(number, _)| *number);
        lanes.dedup_by_key(|(number, _)| *number);
        let lanes: Vec<&LaneId> = lanes.into_iter().map(|(_, lane)| lane).collect();
        let Layout { keys, workspaces, lanes: places, .. } = frame.layout(AppendEvents::script(), &store.keys);
        let (expectations, expected): (_, Vec<_>) =
            frame.partitions().map(|it| store.identities.expect_appends(it)).unzip();
        let texts =
            |event: &Append| [event::encode(event).into(), store.stored_body(&event.workspace, &event.id, &event.body)];
        let arguments = AppendEvents {
            token: Bytes::copy_from_slice(&token_bytes(permits.token)),
            permits: permits.count,
            wants_configs: lanes.iter().map(|lane| u8::from(options.unknown_configs.contains(*lane))).collect(),
            expectations,
            workspaces,
            places,
            events: self.encode_events(events, options, &frame, &appended.routings),
            digests: events
                .iter()
                .map(|event| Bytes::copy_from_slice(&id_digest(&event.workspace, &event.id)))
                .collect(),
            texts: events.iter().filter(|event| options.is_recorded(event)).flat_map(texts).collect(),
        };
        let call = ScriptCall::with(store.context(), keys, &arguments);
        let connection = self.connection().await?;
        let trims = self.expected_trims(events).await;
        let (reply, trimmed) = join(call.run(&mut connection.clone()), limits::run_all(trims, &connection)).await;
        let mut reply = self.close_on_error(reply).await?;
        let stamps =
            expected.into_iter().zip(&reply.appends).map(|(it, count)| store.identities.note_append(it, *count));
        let stamps: Vec<_> = stamps.collect();
        self.unacknowledged.lock().await.extend(stamps);
        self.add_outcomes(events, &mut reply, appended).await?;
        self.add_pre_leases(events, &lanes, permits, &reply, appended)?;
        self.enforce_limits(reply.beyond_limits, trimmed, appended).await
    }

    /// The argument `events`. `outdated` has the workspaces of which an earlier call has ignored events.
    fn encode_events(
        &self,
        events: &[Append],
        options: &AppendOptions,
        frame: &Frame<'_>,
        outdated: &[(WorkspaceId, Routing)],
    ) -> Bytes {
        let mut output = Vec::new();
        for events in events.chunk_by(|a, b| self.store.partition(&a.workspace) == self.store.partition(&b.workspace)) {
            output.extend_from_slice(&number(events.len()).to_be_bytes());
            for event in events {
                // No event may overtake one that was ignored. Version 0 is never the current one.
                let is_outdated = outdated.iter().any(|(workspace, _)| *workspace == event.workspace);
                let appended = AppendedEvent {
                    owner: frame.workspace_number(&event.workspace),
                    routing_version: if is_outdated { 0 } else { event.routing_version }.to_string(),
                    bytes: u32::try_from(event.body.len()).unwrap_or(u32::MAX),
                    content: event.content_digest(),
                    lane_count: number(event.lanes.len()),
                    has_texts: options.is_recorded(event).into(),
                    is_excluded: event.is_excluded_by_plan.into(),
                    published_ms: event.published_ms.unwrap_or(0),
                    part_after: event.part.after.as_ref().map(EndpointId::to_string).unwrap_or_default(),
                    part_until: event.part.until.as_ref().map(EndpointId::to_string).unwrap_or_default(),
                };
                appended.encode(&mut output);
                for lane in &event.lanes {
                    output.extend_from_slice(&frame.lane_number(lane).to_be_bytes());
                }
            }
        }
        output.into()
    }

    /// Adds what became of each event, and remembers those that have to become durable.
    async fn add_outcomes(&self, events: &[Append], reply: &mut AppendReply, appended: &mut Appended) -> Result<()> {
        let first = appended.outcomes.len();
        for (position, letter) in (first..).zip(&reply.outcomes) {
            match *letter {
                constants::APPEND_CONFLICT => appended.conflicts.push(position),
                constants::APPEND_WORKSPACE_DELETED => appended.of_deleted_workspaces.push(position),
                _ => {}
            }
        }
        let outcomes = reply.outcomes.iter().copied().map(outcome).collect::<Result<Vec<_>>>()?;
        if self.store.durability != Durability::Memory {
            let mut unconfirmed = self.unconfirmed.lock().await;
            // The final part is accepted only after the others, so it is enough to confirm that one.
            for (event, outcome) in events.iter().zip(&outcomes).filter(|(_, outcome)| outcome.is_final()) {
                let ids = unconfirmed.entry(self.store.partition(&event.workspace)).or_default();
                let leaves_no_id = *outcome == AppendOutcome::Unmatched && event.is_excluded_by_plan;
                if !leaves_no_id {
                    ids.push(id_digest(&event.workspace, &event.id));
                }
            }
        }
        appended.outcomes.extend(outcomes);
        appended.ready.append(&mut reply.ready);
        let parts = reply.stored_parts.drain(..);
        appended.stored_until.extend(parts.map(|PartReply { event, endpoint }| (first + event - 1, endpoint)));
        for OutdatedReply { workspace, routing } in reply.routings.drain(..) {
            if appended.routings.iter().all(|(known, _)| *known != workspace) {
                appended.routings.push((workspace, read_routing(&routing)?));
            }
        }
        Ok(())
    }

    /// `lanes` are those of the call, in its order.
    fn add_pre_leases(
        &self,
        events: &[Append],
        lanes: &[&LaneId],
        permits: ReservedPermits,
        reply: &AppendReply,
        appended: &mut Appended,
    ) -> Result<()> {
        let mut rest = &reply.pre_leases[..];
        while !rest.is_empty() {
            let lease = PreLeaseReply::decode(&mut rest).ok_or_else(|| corrupt("a lease"))?;
            appended.pre_leases.push(PreLease {
                lane: (*nth(lanes, lease.lane.into())?).clone(),
                token: permits.token,
                seq: lease.seq,
                enable_epoch: lease.enable_epoch,
                config_version: lease.config_version,
                event: Arc::new(nth(events, lease.event as usize)?.queued_event(reply.now_ms)),
            });
        }
        for ConfigReply { lane, json } in &reply.configs {
            let lane = *nth(lanes, *lane)?;
            // Without its configuration the lane is claimed, which reports the cause.
            appended.configs.extend(self.store.read_config(lane, json).map(|config| (lane.clone(), config)));
        }
        Ok(())
    }
}

fn outcome(letter: u8) -> Result<AppendOutcome> {
    match letter {
        constants::APPEND_STORED => Ok(AppendOutcome::Stored),
        constants::APPEND_PARTIAL => Ok(AppendOutcome::Partial),
        constants::APPEND_DUPLICATE | constants::APPEND_CONFLICT => Ok(AppendOutcome::Duplicate),
        constants::APPEND_UNMATCHED | constants::APPEND_WORKSPACE_DELETED => Ok(AppendOutcome::Unmatched),
        constants::APPEND_OUTDATED => Ok(AppendOutcome::Outdated),
        _ => Err(corrupt("the result of an append")),
    }
}
