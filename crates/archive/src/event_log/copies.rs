//! Finds the copies of an event that were resent to an endpoint. Only their attempts lead from its id to their numbers.

use recadero_core::attempts::attempt::Outcome;
use recadero_core::ids::{EndpointId, EventId};
use recadero_core::store::records::Attempt;

use crate::entries::{Kind, position_of};
use crate::error::Result;
use crate::view::View;

/// The number of an event's latest attempts at an endpoint that are examined, and of the entries that lead to them.
const ATTEMPTS_MAX: usize = 16;
const ENTRIES_MAX: usize = 1_000;

/// The attempt that tells most about the copies of an event which was queued at a position: a delivery, or else the latest.
/// It comes with its own position. No copy is older than `since_ms`.
pub async fn decisive_attempt(
    view: &View<'_>,
    (endpoint, event): (&EndpointId, &EventId),
    position: u64,
    since_ms: u64,
) -> Result<Option<(u64, Attempt)>> {
    let mut keys = view.find(event, Some(endpoint), since_ms..u64::MAX, ENTRIES_MAX).await?;
    // What follows the next event with this id belongs to that.
    let queued = keys.iter().filter(|key| Kind::of(key) == Kind::Queued).map(|key| position_of(key));
    let until = queued.filter(|later| *later > position).min().unwrap_or(u64::MAX);
    keys.retain(|key| Kind::of(key) == Kind::Attempt && (position..until).contains(&position_of(key)));
    // The newest come first.
    keys.truncate(ATTEMPTS_MAX);
    if keys.is_empty() {
        return Ok(None);
    }
    let mut attempts = view.scan_for(&keys).await?;
    let mut latest = None;
    for key in &keys {
        let Some(entry) = attempts.get(key).await? else { continue };
        let attempt = entry.attempt()?;
        if attempt.row.outcome == Outcome::Delivered {
            return Ok(Some((position_of(key), attempt)));
        }
        latest.get_or_insert((position_of(key), attempt));
    }
    Ok(latest)
}
