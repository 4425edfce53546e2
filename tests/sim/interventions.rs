//! What an operator orders during an incident: pauses and recalls.
//!
//! Every process knows an order at once. With Redis, it learns of it with its next heartbeat.

use recadero_core::ids::EventType;
use recadero_core::store::InterventionStore as _;
use recadero_core::store::interventions::{Interventions, Recall};

use crate::simulation::Simulation;
use crate::trace::{START_UNIX_MS, TraceEvent};
use crate::workload::workspace_id;

impl Simulation {
    pub async fn set_paused(&self, is_paused: bool) {
        if self.store.memory.interventions().is_paused() == is_paused {
            return;
        }
        let now_ms = START_UNIX_MS + self.trace.now_ms();
        self.intervene(|record| record.paused_since_ms = is_paused.then_some(now_ms)).await;
        self.trace.record(if is_paused { TraceEvent::DeliveriesPaused } else { TraceEvent::DeliveriesResumed });
    }

    /// Recalls the events of a type that were stored in the last milliseconds.
    pub async fn recall(&self, workspace: Option<usize>, event_type: &str, last_ms: u64) {
        let now_ms = self.trace.now_ms();
        let since_ms = now_ms.saturating_sub(last_ms);
        let recall = Recall {
            id: format!("rcl_{now_ms}"),
            event_types: vec![EventType::trusted(event_type)],
            workspace: workspace.map(workspace_id),
            since_ms: START_UNIX_MS + since_ms,
            until_ms: START_UNIX_MS + now_ms,
            created_ms: START_UNIX_MS + now_ms,
            undone_ms: None,
        };
        self.intervene(|record| assert!(record.add_recall(recall))).await;
        let workspace = workspace.map(|number| workspace_id(number).to_string());
        self.trace.record(TraceEvent::EventsRecalled { workspace, event_type: event_type.to_owned(), since_ms });
    }

    async fn intervene(&self, change: impl FnOnce(&mut Interventions)) {
        let mut record = Interventions::clone(&self.store.memory.interventions());
        record.version += 1;
        change(&mut record);
        assert!(self.store.memory.put_interventions(&record).await.unwrap());
    }
}
