//! The dropped and lost events on a webhook's first page, and the one button that resends them.

use recadero_api::request::path::EndpointPath;
use recadero_api::{Problem, Service};
use recadero_core::advice::next_step::NextStep;
use recadero_core::failures::Advice;
use recadero_core::store::records::Endpoint;
use recadero_core::store::replays::{Replay, ReplayState};
use recadero_history::Lost;

use super::questions::endpoint_path;
use crate::events::send_again::{Selection, SendAgain, may_resend};
use crate::layout::page::Page;
use crate::texts::Text;
use crate::widgets::timestamp::Timestamp;

#[derive(Default)]
pub struct Missing {
    pub lost: Option<LostNote>,
    /// An endpoint has one replay at a time, so there is no button while one runs.
    pub button: Option<SendAgain>,
}

/// The events that were lost in an outage.
pub struct LostNote {
    pub count: String,
    pub advice: Text,
    /// How many of them the receiver may still lack.
    pub events: u64,
    pub copies: Option<String>,
    pub is_archive_incomplete: bool,
    pub last: Timestamp,
}

impl Missing {
    pub async fn find(
        service: &Service,
        page: &Page,
        at: &EndpointPath,
        endpoint: &Endpoint,
        advice: &Advice,
    ) -> Result<Self, Problem> {
        let lost = service.lost(&at.workspace, endpoint).await?;
        let mut missing = Self::default();
        if lost.is_none() && endpoint.dropped.missed() == 0 {
            return Ok(missing);
        }
        let replay = service.find_replay(&at.workspace, &at.endpoint).await?;
        let is_resent = |lost: &Lost| replay.as_ref().is_some_and(|replay| lost.is_resent_by(replay));
        let needs_repair = endpoint.disabled.is_some() || advice.next_step().is_some_and(NextStep::is_repair);
        let mut lost_since_ms = None;
        if let Some(lost) = lost {
            let texts = &page.texts.overview;
            let way_back = if !lost.is_archived {
                texts.lost_for_good
            } else if is_resent(&lost) {
                texts.lost_resent
            } else if needs_repair || endpoint.paused {
                texts.lost_until_repair
            } else {
                lost_since_ms = Some(lost.since_ms);
                texts.lost_archived
            };
            missing.lost = Some(LostNote::new(page, &lost, way_back, replay.as_ref()));
        }
        let is_running = replay.is_some_and(|replay| replay.state == ReplayState::Running);
        if !is_running && may_resend(page, endpoint) {
            let path = format!("{}{}", page.base(), endpoint_path(at));
            let offer = offer(page, endpoint, lost_since_ms);
            let button = offer.map(|(selection, label)| SendAgain::named(page, &path, &path, selection, label));
            missing.button = button.map(|button| button.following(advice));
        }
        Ok(missing)
    }
}

/// What the button selects, and its label. Lost and dropped events go together, which keeps their order. Only the archive can
/// count the lost ones that are still missing, so that is left to the confirmation.
fn offer(page: &Page, endpoint: &Endpoint, lost_since_ms: Option<u64>) -> Option<(Selection, String)> {
    let texts = &page.texts.replay;
    let dropped = &endpoint.dropped;
    let since =
        |since_ms| Selection { since_ms: Some(since_ms), is_only_recent: false, ..Selection::of_dropped_list() };
    match (lost_since_ms, dropped.missed()) {
        (None, 0) => None,
        (None, missed) => Some((Selection::of_dropped_list(), (texts.counted)(missed))),
        (Some(since_ms), 0) => Some((since(since_ms), texts.lost.to_owned())),
        (Some(since_ms), _) => {
            Some((since(since_ms.min(dropped.oldest_ms.unwrap_or(since_ms))), texts.lost_and_dropped.to_owned()))
        }
    }
}

impl LostNote {
    /// The sentence with the number of events.
    pub fn count(page: &Page, lost: &Lost) -> String {
        let label = if lost.is_archived { page.texts.mail.lost } else { page.texts.mail.gone };
        format!("{label}: {}.", page.context.locale.events(lost.loss.events))
    }

    fn new(page: &Page, lost: &Lost, advice: Text, replay: Option<&Replay>) -> Self {
        let texts = &page.texts.mail;
        Self {
            count: Self::count(page, lost),
            advice,
            events: lost.events_left(replay),
            copies: lost.loss.includes_copies().then(|| (texts.lost_copies)(lost.loss.copies)),
            is_archive_incomplete: lost.is_archive_incomplete,
            last: Timestamp(lost.loss.last_ms),
        }
    }
}
