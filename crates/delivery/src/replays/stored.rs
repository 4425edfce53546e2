//! The store as the source of a replay: the dropped list and the kept payloads.

use async_trait::async_trait;
use recadero_core::process::clock::{Clock, millis};
use recadero_core::store::records::ResendFrom;
use recadero_core::store::replays::pacer::expiry_margin_ms;
use recadero_core::store::replays::source::{ReplaySource, STEP_EVENTS_MAX, Step, Stepped};
use recadero_core::store::replays::{Replay, ResendableEvent};
use recadero_core::store::{Result, Store};

pub struct StoredSource<'a> {
    pub store: &'a dyn Store,
    pub clock: &'a Clock,
}

#[async_trait]
impl ReplaySource for StoredSource<'_> {
    async fn queue_next(&self, step: Step<'_>) -> Result<Stepped> {
        let Step { workspace, endpoint, replay, events_max, .. } = step;
        let page = self.store.stored_copies(workspace, &endpoint.id, replay.after, STEP_EVENTS_MAX as usize).await?;
        let is_last_page = (page.len() as u64) < STEP_EVENTS_MAX;
        let read_until = match page.last() {
            Some(last) if !is_last_page => last.event.seq.min(replay.until),
            _ => replay.until,
        };
        let events = page.iter().map(|copy| &copy.event).filter(|event| event.seq <= replay.until);
        let selected: Vec<(&ResendableEvent, ResendFrom)> =
            events.filter_map(|event| Some((event, replay.selection.source_of(&replay.filter, event)?))).collect();
        let (taken, left) = selected.split_at(selected.len().min(events_max as usize));

        let after = left.first().map_or(read_until, |(next, _)| next.seq - 1);
        let mut next = Replay { version: replay.version + 1, after, ..replay.clone() };
        next.add_copies(taken.iter().map(|(event, _)| event.dropped.map(|(reason, _)| reason)));
        if after >= replay.until {
            next = next.after_the_store();
        }
        let ids: Vec<_> = taken.iter().map(|(event, from)| (event.id.clone(), *from)).collect();
        let Some(resent) = self.store.resend_stored(workspace, &endpoint.id, &ids, &next).await? else {
            return Ok(Stepped::Refused { events: 0 });
        };

        let retention = endpoint.rules.dropped_retention;
        let expiring_until_ms = (self.clock.unix_ms() + expiry_margin_ms(retention)).saturating_sub(millis(retention));
        let mut drops = selected.iter().filter_map(|(event, _)| event.dropped);
        Ok(Stepped::Queued {
            events: resent.done.iter().filter(|is_done| **is_done).count() as u64,
            ready: resent.ready,
            is_expiring: drops.any(|(_, dropped_ms)| dropped_ms <= expiring_until_ms),
        })
    }
}
