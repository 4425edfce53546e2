//! The batch in which an event was sent.

use recadero_api::history::attempts::Filter;
use recadero_api::request::path::EndpointPath;
use recadero_api::{Problem, Service};
use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::batch::BATCH_EVENTS_MAX;
use recadero_core::store::records::{Attempt, AttemptRow};

use crate::events::attempt_summary::path_segment;
use crate::texts::Texts;

/// With this status, a receiver says that the events of a batch had different results.
const MULTI_STATUS: u16 = 207;

/// Whether the row's batch counts as delivered, although its receiver may have refused some of its events.
pub fn may_hide_failures(row: &AttemptRow) -> bool {
    row.batch.is_some() && row.outcome == Outcome::Delivered && row.status == Some(MULTI_STATUS)
}

pub struct BatchDetails {
    pub id: String,
    /// Says how many events it had.
    pub label: String,
    /// The list of its rows in the log.
    pub path: String,
    /// Where the body of a batch of one event can be downloaded.
    pub body_path: Option<String>,
    /// The page of its first event, once [`Self::find_first`] has found the request and the response there.
    pub first_path: Option<String>,
    pub may_hide_failures: bool,
}

impl BatchDetails {
    /// `None` if the request was no batch. `endpoint_path` is the path of the endpoint's page.
    pub fn of(texts: &Texts, endpoint_path: &str, attempt: &Attempt) -> Option<Self> {
        let (batch, event) = (attempt.row.batch?, path_segment(&attempt.row.event_id));
        let has_body = batch.events == 1 && !attempt.is_test();
        Some(Self {
            id: batch.id.to_string(),
            label: (texts.batches.sent_in)(batch.events.into()),
            path: format!("{endpoint_path}/attempts?batch={}", batch.id),
            body_path: has_body.then(|| format!("{endpoint_path}/events/{event}/body?sequence={}", attempt.seq)),
            first_path: None,
            may_hide_failures: may_hide_failures(&attempt.row),
        })
    }

    /// Looks for the complete row of the batch before the row with this number.
    pub async fn find_first(
        &mut self,
        service: &Service,
        (at, path): (&EndpointPath, &str),
        number: u64,
    ) -> Result<(), Problem> {
        // Earlier requests with the same events have the same id, but they failed.
        let filter = Filter { batch: Some(&self.id), outcome: Some(Outcome::Delivered.as_str()), ..Filter::default() };
        let rows =
            service.attempts(&at.workspace, &at.endpoint, &filter, Some(number), BATCH_EVENTS_MAX.into()).await?;
        let first = rows.iter().find(|attempt| !attempt.row.is_summary());
        self.first_path =
            first.map(|it| format!("{path}/events/{}?attempt={}", path_segment(&it.row.event_id), it.number));
        Ok(())
    }
}
