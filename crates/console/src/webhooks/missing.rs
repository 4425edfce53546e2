//! The dropped, lost and swallowed events on a webhook's first page, and the one button that resends them.

use recadero_api::request::path::EndpointPath;
use recadero_core::report::Report;
use recadero_core::report::missing::Lost;
use recadero_core::report::next_step::NextStep;
use recadero_core::store::records::Endpoint;

use super::questions::endpoint_path;
use crate::events::send_again::{Selection, SendAgain, may_resend};
use crate::layout::page::Page;
use crate::texts::Text;
use crate::widgets::timestamp::Timestamp;

#[derive(Default)]
pub struct Missing {
    pub lost: Option<LostNote>,
    /// The beginning and the end of the period of the swallowed events.
    pub swallowed: Option<(Timestamp, Timestamp)>,
    pub has_only_latest: bool,
    /// An endpoint has one replay at a time, so there is no button while one runs.
    pub button: Option<SendAgain>,
}

/// The events that were lost in an outage.
pub struct LostNote {
    pub count: String,
    pub advice: Text,
    pub copies: Option<String>,
    pub is_archive_incomplete: bool,
    pub last: Timestamp,
}

impl Missing {
    pub fn of(page: &Page, at: &EndpointPath, endpoint: &Endpoint, report: &Report) -> Self {
        let (texts, lacking) = (&page.texts.overview, &report.missing);
        let mut missing = Self { has_only_latest: lacking.has_only_latest, ..Self::default() };
        let needs_repair = endpoint.disabled.is_some() || report.next_step.is_some_and(NextStep::is_repair);
        let mut lost_since_ms = None;
        if let Some(lost) = lacking.lost {
            let way_back = if !lost.is_archived {
                texts.lost_for_good
            } else if lacking.is_lost_resent {
                texts.lost_resent
            } else if needs_repair || endpoint.paused {
                texts.lost_until_repair
            } else {
                lost_since_ms = Some(lost.since_ms);
                texts.lost_archived
            };
            missing.lost = Some(LostNote::new(page, &lost, way_back));
        }
        missing.swallowed = lacking.swallowed_ms.as_ref().map(|ms| (Timestamp(ms.start), Timestamp(ms.end)));
        if !lacking.is_resending && may_resend(page, endpoint) {
            let path = format!("{}{}", page.base(), endpoint_path(at));
            let offer = offer(page, endpoint, lost_since_ms).or_else(|| offer_swallowed(page, report));
            let button = offer.map(|(selection, label)| SendAgain::named(page, &path, &path, selection, label));
            missing.button = button.map(|button| button.following(report));
        }
        missing
    }
}

fn offer_swallowed(page: &Page, report: &Report) -> Option<(Selection, String)> {
    let period_ms = report.missing.swallowed_ms.as_ref()?;
    let selection = Selection {
        dropped: Some(false),
        since_ms: Some(period_ms.start),
        until_ms: Some(period_ms.end),
        ..Selection::default()
    };
    Some((selection, page.texts.overview.resend_swallowed.to_owned()))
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

    fn new(page: &Page, lost: &Lost, advice: Text) -> Self {
        let texts = &page.texts.mail;
        Self {
            count: Self::count(page, lost),
            advice,
            copies: lost.loss.includes_copies().then(|| (texts.lost_copies)(lost.loss.copies)),
            is_archive_incomplete: lost.is_archive_incomplete,
            last: Timestamp(lost.loss.last_ms),
        }
    }
}
