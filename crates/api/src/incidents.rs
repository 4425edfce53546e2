//! What an operator does in an incident that spans many workspaces: pause deliveries, recall events, and recover a host.

pub mod hosts;
pub mod pause;
pub mod recalls;
pub mod recovery;

use recadero_core::store::format::FORMAT_INTERVENTIONS;
use recadero_core::store::interventions::Interventions;

use crate::{Code, Problem, Service, audit};

/// How often a change is tried while others change the same record.
const CHANGE_ATTEMPTS_MAX: usize = 8;

impl Service {
    /// Whether an operator has paused all deliveries, as of the last heartbeat.
    pub fn are_deliveries_paused(&self) -> bool {
        self.store.interventions().is_paused()
    }

    /// Changes the record of interventions, and returns what `change` does. That gets the store's time in Unix milliseconds.
    async fn intervene<T>(&self, change: impl Fn(&mut Interventions, u64) -> Result<T, Problem>) -> Result<T, Problem> {
        self.require_data()?;
        if self.store.format() < FORMAT_INTERVENTIONS {
            let detail = format!(
                "this needs storage format {FORMAT_INTERVENTIONS}, because deliverers of the previous release would ignore it; \
                 finish the upgrade with `recadero migrate`"
            );
            return Err(Problem::new(Code::Conflict, detail));
        }
        for _ in 0..CHANGE_ATTEMPTS_MAX {
            let (stored, now_ms) = self.store.read_interventions().await?;
            let mut changed = Interventions::clone(&stored);
            let result = change(&mut changed, now_ms)?;
            if changed == *stored {
                audit::describe_void();
                return Ok(result);
            }
            changed.version += 1;
            if self.store.put_interventions(&changed).await? {
                return Ok(result);
            }
        }
        Err(Problem::new(Code::Conflict, "others are changing the pause or the recalls at the same time; try again"))
    }
}
