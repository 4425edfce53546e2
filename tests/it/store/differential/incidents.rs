//! What an operator does to a store during an incident.

use rand::RngExt as _;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use recadero_core::ids::{EndpointId, EventType, WorkspaceId};
use recadero_core::reporting::audit::{ActorKind, AuditAction, AuditEntry};
use recadero_core::store::Store;
use recadero_core::store::append::WAIT_KEPT_FROM_MS;
use recadero_core::store::interventions::{Interventions, Recall};

#[derive(Clone, Debug)]
pub enum IncidentOp {
    /// Puts a record whose version is this far ahead of the stored one. There are few different records, so some are repeats.
    Put {
        ahead: i64,
        record: Interventions,
    },
    Audit(WorkspaceId, AuditEntry),
}

pub fn generate(random: &mut StdRng, workspace: WorkspaceId, endpoint: EndpointId, now_ms: u64) -> IncidentOp {
    if random.random_ratio(1, 3) {
        let action =
            if random.random_ratio(1, 4) { AuditAction::HostRecovered } else { AuditAction::EndpointRecovered };
        // An entry is repeated only within a minute.
        let id = format!("{}-{endpoint}-{}", action.as_str(), now_ms / 60_000);
        let entry = AuditEntry { id, ..AuditEntry::automatic(ActorKind::Staff, action, &endpoint, 0) };
        return IncidentOp::Audit(workspace, entry);
    }
    let mut record = Interventions::default();
    if random.random_ratio(1, 3) {
        record.paused_since_ms = Some(1);
    }
    if random.random_ratio(1, 3) {
        record.recalls.push(Recall {
            id: "rcl_1".to_owned(),
            event_types: vec![EventType::trusted("message.sent")],
            workspace: Some(workspace),
            since_ms: 1,
            until_ms: 2,
            created_ms: 2,
            undone_ms: None,
        });
    }
    let ahead = *[-1, 0, 0, 1, 1, 1, 2].choose(random).expect("there are some");
    IncidentOp::Put { ahead, record }
}

/// When an event was published, if that is known. The clock of its publisher may be ahead.
pub fn published_ms(random: &mut StdRng, now_ms: u64) -> Option<u64> {
    match random.random_range(0..6) {
        0 => None,
        1 => Some(now_ms + 500),
        2 => Some(now_ms - WAIT_KEPT_FROM_MS + 1),
        3 => Some(now_ms - WAIT_KEPT_FROM_MS),
        _ => Some(now_ms - random.random_range(0..100_000_000)),
    }
}

pub async fn apply(store: &dyn Store, op: &IncidentOp) -> String {
    match op {
        IncidentOp::Put { ahead, record } => {
            let version = store.interventions().version.saturating_add_signed(*ahead);
            let is_stored = store.put_interventions(&Interventions { version, ..record.clone() }).await;
            let known = store.interventions();
            format!("put {ahead} ahead {is_stored:?} {known:?} {:?}", store.read_interventions().await)
        }
        IncidentOp::Audit(workspace, entry) => format!("{:?}", store.record_audit(Some(workspace), entry).await),
    }
}
