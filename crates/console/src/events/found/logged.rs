//! The events of the archive's log, in the form that pages show.

use recadero_api::{Code, Problem, ProblemReason, Service};
use recadero_core::ids::{ContactHash, EventId, WorkspaceId};
use recadero_core::store::event_log::{EventQuery, LogCursor, LoggedEvent};
use recadero_core::store::queued_event::QueuedEvent;

use super::Event;
use crate::frame::problem;
use crate::widgets::timestamp::Timestamp;

/// What one step through the log has found.
#[derive(Default)]
pub struct Step {
    pub events: Vec<Event>,
    /// The cursor of what follows.
    pub next: Option<String>,
    pub has_stopped_early: bool,
    /// `None` if the log cannot be read.
    pub kept_since_ms: Option<u64>,
    pub gaps: Vec<(Timestamp, Timestamp)>,
    pub is_incomplete: bool,
}

/// Reads the newest events after a cursor. With an id, those of that contact, and in the first step the event with it.
pub async fn step(
    service: &Service,
    workspace: &WorkspaceId,
    id: &str,
    cursor: Option<&str>,
    limit: usize,
) -> Result<Step, Problem> {
    let invalid = || problem::new(Code::InvalidQuery, ProblemReason::InvalidAddress);
    let cursor = cursor.map(|cursor| LogCursor::parse(cursor).ok_or_else(invalid)).transpose()?;
    let mut step = Step::default();
    if let (Some(id), None) = (EventId::parse(id), cursor) {
        match event(service, workspace, &id).await {
            Ok(found) => step.events.extend(found.map(|(event, _)| event)),
            Err(_) => step.is_incomplete = true,
        }
    }
    let contact = (!id.is_empty()).then(|| ContactHash::of(id));
    match service.workspace_events(workspace, &EventQuery { contact, cursor, limit, ..EventQuery::default() }).await {
        Ok(page) => {
            let is_listed = |logged: &LoggedEvent| step.events.iter().any(|event| event.id == logged.event.id);
            let others: Vec<_> = page.events.iter().filter(|logged| !is_listed(logged)).map(shown).collect();
            step.events.extend(others);
            step.next = page.next.map(|cursor| cursor.to_string());
            step.has_stopped_early = page.has_stopped_early;
            step.kept_since_ms = Some(page.kept_since_ms);
            step.gaps = page.gaps.iter().map(|gap| (Timestamp(gap.since_ms), Timestamp(gap.until_ms))).collect();
            step.is_incomplete |= page.is_incomplete;
        }
        // The store can still answer a search, and the page says that the log could not.
        Err(_) if !id.is_empty() => step.is_incomplete = true,
        Err(problem) => return Err(problem),
    }
    Ok(step)
}

/// Returns an event with all its deliveries, and its payload if that is kept.
pub async fn event(
    service: &Service,
    workspace: &WorkspaceId,
    id: &EventId,
) -> Result<Option<(Event, Option<QueuedEvent>)>, Problem> {
    let Some(logged) = service.workspace_event(workspace, id).await? else { return Ok(None) };
    Ok(Some((shown(&logged), (!logged.event.body.is_empty()).then_some(logged.event))))
}

fn shown(logged: &LoggedEvent) -> Event {
    let deliveries = logged.deliveries.iter();
    Event {
        id: logged.event.id.clone(),
        event_type: logged.event.event_type.clone(),
        at_ms: logged.event.at_ms,
        deliveries: deliveries.map(|it| (it.endpoint.clone(), it.state.map(|(state, _)| state))).collect(),
        has_more_deliveries: logged.has_more_deliveries,
    }
}
