//! *Followers*: the members of a batch behind the head of its lane. The lease of the head covers them too.

use std::sync::Arc;

use crate::attempts::attempt::Outcome;
use crate::settings::subscription::SkipReason;
use crate::store::queued_event::QueuedEvent;
use crate::store::records::{AttemptRow, Config};

/// An event behind the head in a [batch](crate::attempts::batch).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Follower {
    /// The number of the event at its endpoint.
    pub seq: u64,
    pub event: Arc<QueuedEvent>,
}

impl Follower {
    /// Why it is left out of the request, if it is.
    pub fn skip_reason(&self, config: &Config) -> Option<SkipReason> {
        self.event.skip_reason(config)
    }

    /// Its row in the attempts log when its batch is delivered. Only `head`, the row of the first event, has the request
    /// and the response.
    pub fn row(&self, head: &AttemptRow, config: &Config) -> AttemptRow {
        let row = AttemptRow {
            event_id: self.event.id.clone(),
            event_type: self.event.event_type.clone(),
            contact: self.event.contact.map(|contact| contact.keyed(config.contact_key)),
            attempt: 1,
            resend: self.event.resend,
            ..head.summary()
        };
        match self.skip_reason(config) {
            None => row,
            Some(reason) => {
                AttemptRow { outcome: Outcome::Skipped(reason), status: None, duration_ms: 0, batch: None, ..row }
            }
        }
    }
}
