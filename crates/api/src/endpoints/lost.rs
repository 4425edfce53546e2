//! The events that an endpoint has lost in an outage, and whether they can be sent again.

use recadero_core::process::clock::rfc3339;
use recadero_core::report::missing::Lost;
use serde::Serialize;
use utoipa::ToSchema;

/// The events of an outage that a limit has deleted before they were delivered. They are not in the dropped list.
#[derive(Serialize, ToSchema)]
#[schema(as = Lost)]
pub struct LostView {
    /// The number of events. Sending them again does not lower it.
    events: u64,
    /// Whether some were resent copies. The receiver may then lack fewer events, or none.
    includes_copies: bool,
    /// How many of the events were resent copies. The others never reached the receiver.
    copies: u64,
    /// None of them was received earlier. Use it as `filter.since` of a replay.
    #[schema(format = DateTime)]
    since: String,
    /// When the last of them was lost.
    #[schema(format = DateTime)]
    last_at: String,
    /// Whether the archive reaches back to the loss. The dry run of a replay says how many of the events it has.
    archived: bool,
    /// Whether the archive may lack some of them, because it does not reach back to `since` or has had a gap since then.
    archive_incomplete: bool,
    /// How to get them back, in one line for people.
    detail: String,
}

impl LostView {
    pub(crate) fn new(lost: Lost) -> Self {
        let Lost { loss, is_archived, is_archive_incomplete, since_ms } = lost;
        Self {
            events: loss.events,
            includes_copies: loss.includes_copies(),
            copies: loss.copies,
            since: rfc3339(since_ms),
            last_at: rfc3339(loss.last_ms),
            archived: is_archived,
            archive_incomplete: is_archive_incomplete,
            detail: detail(&lost),
        }
    }
}

fn detail(lost: &Lost) -> String {
    let lacking = "check what the receiver lacks, and publish that again";
    if !lost.is_archived {
        return format!("they cannot be resent; {lacking}");
    }
    let replay =
        "a replay from the archive with this `since`, the state `dropped` and `exclude_discarded` resends them";
    if lost.is_archive_incomplete {
        return format!("{replay}; the archive may lack some, so then {lacking}");
    }
    replay.to_owned()
}
