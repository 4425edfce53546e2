//! Refuses requests that would store what the previous release cannot read, while it may still run.

use crate::{Code, Problem, Service};

impl Service {
    /// Refuses a field of a request unless the store has this format or a later one. `what` needs the format.
    pub fn require_format(&self, format: u64, field: &str, what: &str) -> Result<(), Problem> {
        let stored = self.store.format();
        if stored >= format {
            return Ok(());
        }
        let advice = "the operator has to finish the upgrade with `recadero migrate`";
        let sentence = format!("{what} needs storage format {format}, and the store has format {stored}; {advice}");
        Err(Problem::with_field(Code::Conflict, field, sentence))
    }
}
