//! Finds the event that makes the store refuse a batch (the reason `store_error`).
//!
//! A rejected event is lost to its lane, and an event that is stored after a later one of its workspace breaks the
//! order. Two things must therefore never happen: a store in trouble must not empty the queue into `recadero.rejected`,
//! and a later event must not be tried while an earlier one could still be stored. The rules:
//!
//! - An event is rejected only if a *control event* is stored right after the refusals. This can be an event of another
//!   workspace or an earlier one of the same workspace, because storing it does not break any order. The refused event
//!   is then tried once more, and rejected only if it is refused again. This protects events from a temporary problem
//!   of the store.
//! - The batch is cut after the rejected event, which leaves the queue before a later event is tried.
//! - If there are only later events of the same workspace, as in an installation with one workspace, they serve as
//!   control events, but only after several rounds with pauses. Before one of them is tried, the refused events are
//!   *quarantined*: from then on a later event may be stored, whatever the reply. Quarantined events are not tried
//!   again, even if the batch restarts or is redelivered.
//! - If the store becomes unavailable, nothing is rejected and the batch starts again.
//!
//! Two cases remain:
//!
//! - If the store recovers exactly between an event's last refusal and the attempt with a later event, the refused
//!   event is rejected although nothing is wrong with it.
//! - The quarantine is not shared between processes. Suppose that an event was refused repeatedly, and a later event
//!   was stored but not yet acknowledged. If another process takes over the queue now and the store accepts the refused
//!   event, it follows the later one.
//!
//! An event leaves the quarantine when this router settles it, or when the next quarantine begins. If another process has
//! settled it and it is published again, this router therefore rejects it once more. A time limit would break the order:
//! the event can wait in the queue for any length of time.
//!
//! Rejected: a synthetic control event. It has no lane, so it would be stored even if every event with a lane is
//! refused. The whole queue would be rejected.

use std::collections::{BTreeMap, BTreeSet};

use recadero_core::events::event::RejectReason;
use recadero_core::ids::{EventId, WorkspaceId};
use recadero_core::store::append::Appender;
use recadero_core::store::{Result, StoreError};

use super::{AppendContext, Batch, Item, PreparedEvent};

/// How many times an event is refused alone before a control event is tried.
const REFUSALS_MAX: usize = 3;
/// The first round in which later events of the same workspace serve as control events. The pauses before it give
/// events of other workspaces time to arrive.
const LAST_RESORT_ROUND: usize = 3;

/// Events that must not be appended again, because a later one of their workspace may be stored, and the store's
/// errors.
#[derive(Default)]
pub(crate) struct Quarantine(BTreeMap<(WorkspaceId, EventId), String>);

impl Quarantine {
    fn reason(&self, prepared: &PreparedEvent) -> Option<&String> {
        self.0.get(&key(prepared))
    }

    /// The quarantined events among these.
    pub(crate) fn among(&self, items: &[Item]) -> Vec<(WorkspaceId, EventId)> {
        if self.0.is_empty() {
            return Vec::new();
        }
        items.iter().map(|item| key(&item.prepared)).filter(|key| self.0.contains_key(key)).collect()
    }

    /// Removes acknowledged events. If one is published again, it is a new event.
    pub(crate) fn release(&mut self, events: &[(WorkspaceId, EventId)]) {
        for event in events {
            self.0.remove(event);
        }
    }
}

fn key(prepared: &PreparedEvent) -> (WorkspaceId, EventId) {
    (prepared.event.workspace.clone(), prepared.event.id.clone())
}

/// An event's position in the batch and the store's error.
type Suspect = (usize, String);

impl Batch {
    /// Whether the batch contains quarantined events. Then it must go through [`Batch::isolate_poison`] before anything
    /// is appended.
    pub(crate) fn has_quarantined(&self, quarantine: &Quarantine) -> bool {
        !quarantine.0.is_empty() && self.pending().any(|(_, prepared)| quarantine.reason(prepared).is_some())
    }

    /// Appends the events one by one to find the first that the store refuses. If a control event is stored, marks the
    /// refused event as rejected and cuts the batch after it. Returns whether an event was marked.
    pub(crate) async fn isolate_poison(
        &mut self,
        context: &AppendContext<'_>,
        quarantine: &mut Quarantine,
    ) -> Result<bool> {
        self.one_by_one = true;
        self.isolation_rounds += 1;
        let mut probes = ProbeAppender { context, appender: None };
        let Some((first, detail)) = self.first_refused(&mut probes, quarantine).await? else { return Ok(false) };
        if self.store_control_event(first, &mut probes, quarantine).await? {
            let second_refusal = match self.items[first].pending() {
                Some(prepared) if quarantine.reason(prepared).is_none() => probes.try_once(prepared).await?,
                _ => Some(detail),
            };
            let is_poison = second_refusal.is_some();
            self.mark_poison(second_refusal.map(|detail| (first, detail)));
            return Ok(is_poison);
        }
        if self.isolation_rounds < LAST_RESORT_ROUND && !self.has_quarantined(quarantine) {
            return Ok(false);
        }
        let suspects = self.probe_successors((first, detail), &mut probes, quarantine).await?;
        let is_poison = !suspects.is_empty();
        self.mark_poison(suspects);
        Ok(is_poison)
    }

    /// Appends events in order up to the first that is refused or quarantined. All events before it are stored.
    async fn first_refused(&self, probes: &mut ProbeAppender<'_>, quarantine: &Quarantine) -> Result<Option<Suspect>> {
        for (index, prepared) in self.pending() {
            let detail = match quarantine.reason(prepared) {
                Some(detail) => Some(detail.clone()),
                None => probes.try_repeatedly(prepared).await?,
            };
            if let Some(detail) = detail {
                return Ok(Some((index, detail)));
            }
        }
        Ok(None)
    }

    /// Tries to store an event whose position relative to the refused one does not matter: the event before it, or the
    /// next one of another workspace.
    async fn store_control_event(
        &self,
        first: usize,
        probes: &mut ProbeAppender<'_>,
        quarantine: &Quarantine,
    ) -> Result<bool> {
        let before = self.pending().take_while(|(index, _)| *index < first).last();
        let mut workspaces: BTreeSet<&WorkspaceId> =
            self.items[first].pending().map(|refused| &refused.event.workspace).into_iter().collect();
        let later = self.pending().skip_while(|(index, _)| *index <= first);
        let others =
            later.filter(|(_, other)| workspaces.insert(&other.event.workspace) && quarantine.reason(other).is_none());
        for (_, control_event) in before.into_iter().chain(others) {
            if probes.try_once(control_event).await?.is_none() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Tries later events of the refused event's workspace in order until one is stored. Returns the refused events
    /// before it, or none if no event is stored.
    async fn probe_successors(
        &self,
        first: Suspect,
        probes: &mut ProbeAppender<'_>,
        quarantine: &mut Quarantine,
    ) -> Result<Vec<Suspect>> {
        let Some(refused) = self.items[first.0].pending() else { return Ok(Vec::new()) };
        let was_quarantined = quarantine.reason(refused).is_some();
        if !was_quarantined {
            quarantine.0.clear();
        }
        let workspace = &refused.event.workspace;
        let (index, detail) = first;
        quarantine.0.insert(key(refused), detail.clone());
        let mut suspects = vec![(index, detail)];
        let later = self.pending().skip_while(|(position, _)| *position <= index);
        for (index, successor) in later.filter(|(_, other)| other.event.workspace == *workspace) {
            let detail = match quarantine.reason(successor) {
                Some(detail) => detail.clone(),
                None => match probes.try_repeatedly(successor).await? {
                    Some(detail) => detail,
                    None => return Ok(suspects),
                },
            };
            quarantine.0.insert(key(successor), detail.clone());
            suspects.push((index, detail));
        }
        // All were refused, so none is stored, unless the store accepted its first parts. If there was a quarantine before,
        // an earlier call without a reply may have stored one.
        let is_partly_stored = |(index, _): &Suspect| self.items[*index].prepared.parts.lock().stored_until.is_some();
        if !was_quarantined && !suspects[1..].iter().any(is_partly_stored) {
            quarantine.0.clear();
        }
        Ok(Vec::new())
    }

    /// Marks events as rejected and cuts the batch after the first of them. All events before that one are stored.
    fn mark_poison(&mut self, suspects: impl IntoIterator<Item = Suspect>) {
        let mut cut = self.items.len();
        for (index, detail) in suspects {
            self.items[index].prepared.rejection = Some(RejectReason::StoreError.with_detail(detail));
            cut = cut.min(index + 1);
        }
        self.deferred.splice(..0, self.items.drain(cut..));
    }
}

/// Appends single events. Opens a new appender after each refusal.
struct ProbeAppender<'a> {
    context: &'a AppendContext<'a>,
    appender: Option<Box<dyn Appender>>,
}

impl ProbeAppender<'_> {
    /// Appends an event. Returns the error if the store refuses it.
    async fn try_once(&mut self, prepared: &PreparedEvent) -> Result<Option<String>> {
        let appender = match self.appender.take() {
            Some(appender) => appender,
            None => self.context.store.open_appender().await?,
        };
        match self.context.append(&*appender, &[prepared], true).await {
            Ok(()) => {
                self.appender = Some(appender);
                Ok(None)
            }
            Err(StoreError::Refused(detail)) => Ok(Some(detail)),
            Err(error) => Err(error),
        }
    }

    /// Appends an event, up to [`REFUSALS_MAX`] times. Returns the error if the store refuses it each time.
    async fn try_repeatedly(&mut self, prepared: &PreparedEvent) -> Result<Option<String>> {
        for _ in 1..REFUSALS_MAX {
            if self.try_once(prepared).await?.is_none() {
                return Ok(None);
            }
        }
        self.try_once(prepared).await
    }
}
