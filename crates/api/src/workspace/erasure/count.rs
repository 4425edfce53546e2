//! Counts a contact's events in the archive, before an erasure hides them.
//!
//! An erasure never depends on the count. If the archive is slow or unavailable, the receipt says that it has not counted all.

use std::time::Duration;

use recadero_core::ids::{ContactHash, WorkspaceId};
use recadero_core::store::event_log::{Delivery, EventQuery, LoggedEvent};
use recadero_core::store::history::EventState;
use recadero_core::store::records::Endpoint;
use recadero_core::store::{self, PAGE_ROWS_MAX};
use tokio::time::timeout;

use crate::Service;
use crate::serve::admit::scan_time_left;

/// How long an erasure waits for the count.
const COUNT_TIME_MAX: Duration = Duration::from_secs(3);

/// What the archive has of a contact.
#[derive(Default)]
pub struct ArchiveCount {
    pub events: u64,
    /// The events that wait only there, once for each endpoint. One that returns to its lane during the count is also
    /// counted there.
    pub spilled: u64,
    /// Whether there may be more.
    pub is_partial: bool,
}

impl Service {
    pub(super) async fn count_archived(
        &self,
        workspace: &WorkspaceId,
        contacts: &[ContactHash],
        endpoints: &[Endpoint],
    ) -> ArchiveCount {
        let mut count = ArchiveCount::default();
        let counting = async {
            for contact in contacts {
                let mut query = EventQuery { contact: Some(*contact), limit: PAGE_ROWS_MAX, ..EventQuery::default() };
                loop {
                    let page = self.history(workspace).events(&query).await?;
                    count.is_partial |= page.missing.is_incomplete();
                    page.rows.iter().for_each(|event| count.add(event, endpoints));
                    if !page.has_more() {
                        break;
                    }
                    query.cursor = page.next;
                }
            }
            store::Result::Ok(())
        };
        let has_ended = matches!(timeout(COUNT_TIME_MAX.min(scan_time_left()), counting).await, Ok(Ok(())));
        count.is_partial |= !has_ended;
        count
    }
}

impl ArchiveCount {
    fn add(&mut self, event: &LoggedEvent, endpoints: &[Endpoint]) {
        self.events += 1;
        self.spilled += event.deliveries.iter().filter(|delivery| is_spilled(delivery, endpoints)).count() as u64;
        self.is_partial |= event.has_more_deliveries && endpoints.iter().any(|endpoint| endpoint.spill.is_some());
    }
}

fn is_spilled(delivery: &Delivery, endpoints: &[Endpoint]) -> bool {
    if !matches!(delivery.state, Some((EventState::Waiting, _))) {
        return false;
    }
    let endpoint = endpoints.iter().find(|endpoint| endpoint.id == delivery.endpoint);
    endpoint.and_then(|endpoint| endpoint.spill.as_ref()).is_some_and(|spill| delivery.seq > spill.cursor)
}
