//! What an operator has ordered for the whole installation during an incident: a pause, recalls and busy hosts.
//!
//! All of it is one small record, which each process reads with its heartbeat. So an order takes effect within a second, and
//! costs a delivery no call to the store. A deliverer that sees the end of a pause also sees the recalls that came before it.
//!
//! A recall is a rule, not a scan: a worker skips the events that it covers. Restored, resent and replayed events all pass
//! there, and so do those that wait in the archive. Until they reach the head of their lane, they count as waiting.
//!
//! Rejected: removing recalled events like those of an erased contact. That could not be undone, and would miss later arrivals.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use serde::{Deserialize, Serialize};

use crate::ids::{EventType, WorkspaceId};
use crate::parsing::host::HostPattern;
use crate::process::clock::millis;
use crate::store::Result;
use crate::store::queued_event::QueuedEvent;

/// The maximum number of recalls. A rule has to outlive its events in the archive, so only a person removes one.
pub const RECALLS_MAX: usize = 100;

/// The maximum number of busy hosts.
pub const BUSY_HOSTS_MAX: usize = 100;

/// How long a host stays busy after its recovery has begun.
pub const BUSY_FOR: Duration = Duration::from_secs(24 * 60 * 60);

/// Keeps the [`Interventions`].
#[async_trait]
pub trait InterventionStore: Send + Sync {
    /// The record as of the last heartbeat, or as this process has read or changed it since.
    fn interventions(&self) -> Arc<Interventions>;

    /// Returns the current record, and the store's time in Unix milliseconds.
    async fn read_interventions(&self) -> Result<(Arc<Interventions>, u64)>;

    /// Stores the record. Returns `false`, and changes nothing, unless its version is the next one. A repeat returns `true`.
    async fn put_interventions(&self, interventions: &Interventions) -> Result<bool>;
}

/// The orders that apply to all deliverers. Times are Unix milliseconds of the store's clock.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Interventions {
    /// Increases by one with each change.
    pub version: u64,
    /// While this is set, no attempt begins. Nothing expires in the store either, as after a
    /// [jump of its clock](crate::leases::clock_steps).
    pub paused_since_ms: Option<u64>,
    /// Oldest first.
    pub recalls: Vec<Recall>,
    pub busy_hosts: Vec<BusyHost>,
}

/// Withdraws events by their type and the time at which they were first received.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Recall {
    pub id: String,
    pub event_types: Vec<EventType>,
    /// `None` for all workspaces.
    pub workspace: Option<WorkspaceId>,
    pub since_ms: u64,
    /// The first time that is not included.
    pub until_ms: u64,
    pub created_ms: u64,
    /// Once it is undone, it covers nothing. It stays until its place is needed, so that what it has withdrawn can be found.
    pub undone_ms: Option<u64>,
}

/// A host that recovers from an outage. All its endpoints return at once with their backlogs, so its 429s are Recadero's doing,
/// and use neither an attempt nor the error quota.
///
/// Rejected: spread retries alone. The endpoints that get through keep the host at its limit, and the others use up their attempts.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct BusyHost {
    pub host: HostPattern,
    pub until_ms: u64,
}

impl Recall {
    pub fn applies_to(&self, workspace: &WorkspaceId) -> bool {
        self.undone_ms.is_none() && self.workspace.as_ref().is_none_or(|own| own == workspace)
    }

    /// Whether it selects an event of a workspace that it applies to.
    pub fn selects(&self, event_type: &EventType, received_ms: u64) -> bool {
        (self.since_ms..self.until_ms).contains(&received_ms) && self.event_types.contains(event_type)
    }
}

impl Interventions {
    pub fn is_paused(&self) -> bool {
        self.paused_since_ms.is_some()
    }

    /// Whether an event, or the event of which it is a copy, is withdrawn.
    pub fn is_recalled(&self, workspace: &WorkspaceId, event: &QueuedEvent) -> bool {
        let received_ms = event.first_at_ms.unwrap_or(event.at_ms);
        self.recalls.iter().any(|recall| recall.applies_to(workspace) && recall.selects(&event.event_type, received_ms))
    }

    /// Adds a recall, in the place of the oldest undone one if there is no other. Returns whether it had room.
    pub fn add_recall(&mut self, recall: Recall) -> bool {
        if self.recalls.len() >= RECALLS_MAX {
            let Some(undone) = self.recalls.iter().position(|it| it.undone_ms.is_some()) else { return false };
            self.recalls.remove(undone);
        }
        self.recalls.push(recall);
        true
    }

    /// Until when the host of a URL is busy, if it is.
    pub fn busy_until_ms(&self, url: &str, now_ms: u64) -> Option<u64> {
        let marks = self.busy_hosts.iter().filter(|mark| now_ms < mark.until_ms && mark.host.matches(url));
        marks.map(|mark| mark.until_ms).max()
    }

    /// Marks a host as busy for [`BUSY_FOR`] from now. Returns whether it had room.
    pub fn mark_busy(&mut self, host: &HostPattern, now_ms: u64) -> bool {
        self.busy_hosts.retain(|mark| now_ms < mark.until_ms && mark.host != *host);
        if self.busy_hosts.len() >= BUSY_HOSTS_MAX {
            return false;
        }
        self.busy_hosts.push(BusyHost { host: host.clone(), until_ms: now_ms + millis(BUSY_FOR) });
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::EventId;

    fn recall(workspace: Option<&str>) -> Recall {
        Recall {
            id: "rcl_1".to_owned(),
            event_types: vec![EventType::trusted("wrong")],
            workspace: workspace.map(WorkspaceId::trusted),
            since_ms: 10,
            until_ms: 20,
            created_ms: 20,
            undone_ms: None,
        }
    }

    fn is_recalled(recall: Recall, event_type: &str, at_ms: u64, first_at_ms: Option<u64>) -> bool {
        let event = QueuedEvent {
            id: EventId::trusted("e"),
            event_type: EventType::trusted(event_type),
            contact: None,
            traceparent: None,
            at_ms,
            waited_ms: 0,
            resend: first_at_ms.is_some(),
            original_seq: None,
            first_at_ms,
            former_drop: None,
            body: "{}".into(),
        };
        let interventions = Interventions { recalls: vec![recall], ..Interventions::default() };
        interventions.is_recalled(&WorkspaceId::trusted("acme"), &event)
    }

    #[test]
    fn a_recall_covers_its_types_workspace_and_period() {
        assert_eq!(
            [9, 10, 19, 20].map(|at_ms| is_recalled(recall(None), "wrong", at_ms, None)),
            [false, true, true, false]
        );
        assert!(!is_recalled(recall(None), "right", 10, None));
        assert!(is_recalled(recall(Some("acme")), "wrong", 10, None));
        assert!(!is_recalled(recall(Some("other")), "wrong", 10, None));
        assert!(!is_recalled(Recall { undone_ms: Some(30), ..recall(None) }, "wrong", 10, None));
    }

    #[test]
    fn a_copy_is_recalled_by_the_time_of_its_event() {
        assert!(is_recalled(recall(None), "wrong", 99, Some(15)));
        assert!(!is_recalled(recall(None), "wrong", 15, Some(5)));
    }

    #[test]
    fn only_an_undone_recall_makes_room_for_another() {
        let mut interventions = Interventions { recalls: vec![recall(None); RECALLS_MAX], ..Interventions::default() };
        assert!(!interventions.add_recall(recall(Some("new"))));
        interventions.recalls[7].undone_ms = Some(30);
        assert!(interventions.add_recall(recall(Some("new"))));
        assert!(
            interventions.recalls.len() == RECALLS_MAX && interventions.recalls.iter().all(|it| it.undone_ms.is_none())
        );
    }

    #[test]
    fn a_host_is_busy_for_a_day_from_its_last_mark() {
        let mut interventions = Interventions::default();
        let host = HostPattern::parse("a.example").unwrap();
        assert!(interventions.mark_busy(&host, 0) && interventions.mark_busy(&host, 5));
        let end_ms = 5 + millis(BUSY_FOR);
        assert_eq!(interventions.busy_hosts.len(), 1);
        assert_eq!(interventions.busy_until_ms("https://a.example/x", end_ms - 1), Some(end_ms));
        assert_eq!(interventions.busy_until_ms("https://a.example/x", end_ms), None);
        assert_eq!(interventions.busy_until_ms("https://b.example/x", 6), None);
    }
}
