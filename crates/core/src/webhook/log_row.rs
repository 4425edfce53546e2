//! Turns an attempt into its row of the attempts log. Deliveries and test events share it, so they show the same.

use std::time::Duration;

use url::Url;

use super::owner_view::for_owner;
use crate::advice::cause::{Cause, Exchange};
use crate::attempts::attempt::{FinishedAttempt, Outcome};
use crate::parsing::masking::mask_response;
use crate::process::clock::millis;
use crate::store::lease::Lease;
use crate::store::records::{AttemptRow, Config};

/// The row for the event of a lease, as the endpoint's owner may see it.
///
/// `attempted` is `None` if the event was skipped. `signed_at` is the Unix time in the signature, or of the skip.
pub fn attempt_row(
    lease: &Lease,
    outcome: Outcome,
    attempted: Option<&FinishedAttempt>,
    signed_at: Duration,
) -> AttemptRow {
    let shown = attempted.map(|attempted| for_owner(outcome, attempted));
    let (outcome, attempted) = match &shown {
        Some((outcome, attempted)) => (*outcome, Some(attempted.as_ref())),
        None => (outcome, None),
    };
    let response_headers = match (outcome, attempted) {
        (Outcome::Failed(_), Some(attempted)) => masked(&lease.config, &attempted.response_headers),
        (Outcome::Delivered, Some(attempted)) if shows_interception(&lease.config, attempted) => {
            masked(&lease.config, &attempted.response_headers)
        }
        _ => String::new(),
    };
    let signed_ms = millis(signed_at);
    AttemptRow {
        event_id: lease.event.id.clone(),
        event_type: lease.event.event_type.clone(),
        contact: lease.event.contact.map(|contact| contact.keyed(lease.config.contact_key)),
        attempt: lease.attempt,
        duration_ms: attempted.map_or(0, |attempted| millis(attempted.duration)),
        outcome,
        status: attempted.and_then(FinishedAttempt::status),
        excerpt: attempted.map(|attempted| masked(&lease.config, attempted.excerpt())).unwrap_or_default(),
        detail: attempted.map(FinishedAttempt::detail).unwrap_or_default(),
        remarks: attempted.map(|attempted| attempted.transport.remarks.clone()).unwrap_or_default(),
        response_headers,
        reconnected: attempted.is_some_and(|attempted| attempted.transport.reconnected),
        connect_times: attempted.map(|attempted| attempted.transport.connect_times).unwrap_or_default(),
        signed_ms,
        signed_by: attempted.map(|_| lease.config.secrets.signed_by(signed_ms)).unwrap_or_default(),
        batch: None,
        resend: lease.event.resend,
        config_version: lease.config.version,
        kept_whole: false,
        applied: None,
    }
}

/// The row of a test event. It keeps the headers even if it was delivered, because they can show that a bot filter or a
/// sign-in has answered.
pub(super) fn test_row(
    lease: &Lease,
    outcome: Outcome,
    attempted: &FinishedAttempt,
    signed_at: Duration,
) -> AttemptRow {
    let response_headers = masked(&lease.config, &attempted.response_headers);
    AttemptRow { response_headers, ..attempt_row(lease, outcome, Some(attempted), signed_at) }
}

/// Whether the headers of a delivery show that a sign-in or a bot filter has answered.
fn shows_interception(config: &Config, attempted: &FinishedAttempt) -> bool {
    if attempted.response_headers.is_empty() {
        return false;
    }
    let plain = Exchange::new(Outcome::Delivered, attempted.status());
    let exchange = Exchange { url: &config.url, headers: &attempted.response_headers, ..plain };
    matches!(Cause::of_delivery(&exchange), Cause::AcceptedRedirect | Cause::BotFilter)
}

/// The URL of a channel is the only credential that it gets, and an error page can repeat it. Other URLs are masked when a row is
/// read, because their owners need the target of a redirect.
fn masked(config: &Config, text: &str) -> String {
    let channel = if config.format.is_chat() { Url::parse(&config.url).ok() } else { None };
    channel.map_or_else(|| text.to_owned(), |url| mask_response(text, &url))
}
