//! Enabling a webhook, in English.

use super::events;
use crate::texts::count;
use crate::texts::enable::Enable;

pub const ENABLE: Enable = Enable {
    question: |webhook| format!("Enable {webhook}?"),
    effect: "We start with the oldest event, and show you how it went.",
    effect_without_events: "No events are waiting. New events are sent from now on.",
    verify: |webhook| format!("Verify {webhook}?"),
    verify_effect: "We send your endpoint a challenge. If it returns the challenge, we enable the webhook.",
    legend: "What should your server get?",
    all: |total| format!("Everything it missed: {}", events(total)),
    all_hint: |dropped, waiting| format!("{dropped} dropped and {waiting} waiting, in their original order."),
    deliver: |waiting| format!("{}, in order", count(waiting, "waiting event", "waiting events")),
    deliver_hint: |dropped| format!("Without {}.", count(dropped, "dropped event", "dropped events")),
    only_new: "Only new events",
    discard_hint: |waiting, retention| {
        let waiting = count(waiting, "waiting event", "waiting events");
        format!("Discards {waiting}. You can recover dropped events within {retention}.")
    },
    not_restorable: |dropped| {
        format!(
            "Not included: {}, skipped, discarded, older than the last delivery, or beyond the limit of the queue. \
             You can recover dropped events afterwards.",
            count(dropped, "dropped event", "dropped events")
        )
    },
    enabled: "Webhook enabled.",
    first_delivered: "The first event was delivered.",
    first_failed: |error| format!("The first event failed: {error}."),
    first_pending: "The first event is on its way. Reload the page to see how it went.",
    restored: |restored| format!("{} restored.", count(restored, "dropped event", "dropped events")),
    left: |left| format!("{} left in Dropped.", events(left)),
    gone: |gone| format!("{} no longer stored.", count(gone, "event is", "events are")),
    discarded: |discarded| format!("{} discarded.", events(discarded)),
};
