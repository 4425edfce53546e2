//! The search behind the console's one field. It tries a text as an id first, and then looks for its words in the payloads.

use std::sync::Arc;

use recadero_core::ids::WorkspaceId;
use recadero_core::parsing::search_term::{Place, SearchTerm};
use recadero_core::store::event_log::EventQuery;
use recadero_history::Events;

use crate::access::auth::Proof;
use crate::access::scopes::Scopes;
use crate::{Code, Problem, Service};

/// One step of a search.
pub struct EventSearch<'a> {
    /// An id of an event, a contact or a batch, or words of a payload. If it is empty, the newest events are listed.
    pub text: &'a str,
    /// The type, the period, the cursor and the limit.
    pub query: EventQuery,
    pub stage: Stage,
}

/// What a step does with the text.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    /// It tries it as an id, and goes on to the payloads if that finds nothing.
    Ids,
    /// It looks for more events with this id, after earlier steps have found some.
    MoreIds,
    /// It looks for its words at this place of the payloads.
    Payloads(Place),
}

/// Whether a step has searched the payloads, or why not.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum PayloadSearch {
    Done,
    /// The text is an id, or is still being tried as one.
    NotNeeded,
    NoLog,
    NoAccess,
    NotKept,
    TooLong,
    TooOften,
    Unavailable,
}

impl Service {
    /// Takes one step of a search. Unless there is no text, it also says what it has done with the payloads.
    pub async fn search_events(
        self: &Arc<Self>,
        workspace: &WorkspaceId,
        reader: Proof<'_>,
        search: &EventSearch<'_>,
    ) -> Result<(Events, Option<PayloadSearch>), Problem> {
        if search.text.is_empty() {
            return Ok((self.history(workspace).events(&search.query).await?, None));
        }
        let mut found = Events::default();
        let place = if let Stage::Payloads(place) = search.stage { place } else { Place::Anywhere };
        let mut query =
            EventQuery { contains: Vec::from_iter(SearchTerm::keywords(search.text, place)), ..search.query.clone() };
        let mut needs_payloads = true;
        if matches!(search.stage, Stage::Ids | Stage::MoreIds) {
            found = self.history(workspace).search(search.text, &search.query, search.stage == Stage::MoreIds).await?;
            needs_payloads = search.stage == Stage::Ids && found.has_ended_empty();
            query.cursor = None;
        }
        let payloads = if !self.has_archive() {
            PayloadSearch::NoLog
        } else if !reader.access().has(Scopes::PAYLOADS_READ) {
            PayloadSearch::NoAccess
        } else if !self.logs_payloads(workspace).await? {
            PayloadSearch::NotKept
        } else if !query.is_search() {
            PayloadSearch::TooLong
        } else if !needs_payloads {
            PayloadSearch::NotNeeded
        } else {
            match self.search_payloads(workspace, reader, &query).await {
                Ok(mut page) => {
                    page.missing.carry_over(found.missing);
                    found = page;
                    PayloadSearch::Done
                }
                Err(problem) if problem.code() == Code::RateLimited => PayloadSearch::TooOften,
                Err(_) => PayloadSearch::Unavailable,
            }
        };
        Ok((found, Some(payloads)))
    }
}
