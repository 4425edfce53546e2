//! A webhook's first page, in English.

use super::events;
use crate::texts::overview::{Figures, Overview};

pub const OVERVIEW: Overview = Overview {
    tabs: "Pages of this webhook",
    title: "Overview",
    latest_attempts: "Latest events",
    all_attempts: "See all",
    new: "Waiting for the first event",
    new_next: "Events appear here as soon as something happens in this workspace.",
    send_test: "Send a test",
    healthy: "Events are being delivered",
    missing: |dropped| format!("Your server is missing {}", events(dropped)),
    missing_next: "New events are sent as usual. Dropped events are only sent if you recover them before they expire.",
    recover: |dropped| format!("Recover {}", events(dropped)),
    retrying: "An event failed and will be retried",
    retries: "Events that will be retried",
    unavailable: "Your server is unavailable",
    unavailable_next: "We retry one event. The others wait until it is delivered.",
    dropped: "The last event could not be delivered",
    failed: "The last attempt failed",
    disabled_by_quota: "We disabled this webhook after too many failed deliveries",
    why_disabled: "Why it was disabled",
    quota_exceeded: |limit, window| format!("More than {limit} attempts failed within {window}."),
    overlapping: "Failures at the same time count as one.",
    disabled_by_gone: "We disabled this webhook because your server answered 410 Gone",
    disabled_by_event: "We disabled this webhook because an event failed every attempt",
    disabled_by_event_next: "The event is kept, and is sent first when you enable the webhook. If your server cannot \
                             accept it, it stops the webhook until you skip it.",
    skip: "Skip this event",
    disabled_manually: "This webhook is disabled",
    disabled_next: "New events wait until you enable it.",
    unverified: "Your endpoint has not confirmed its URL yet",
    unverified_next: "To confirm it, your receiver must return the challenge in the event endpoint.verification. The \
                      receivers below do that. Start yours, then select Verify. New events wait until then.",
    receivers: "Receivers that confirm the URL",
    recovers: "We try it again automatically, and enable it when an event is delivered.",
    paused: "This webhook is paused because your plan does not include webhooks",
    paused_next: "Waiting events are delivered in order once your plan includes webhooks again.",
    response: "Your server's last answer",
    last_error: "Last error",
    show_attempt: "Show the last attempt",
};

pub const FIGURES: Figures = Figures {
    waiting: "Waiting",
    oldest: "Oldest:",
    dropped: "Dropped",
    expires: "Recover by",
    until: "until",
    delivered: "Delivered",
    failed: "Failed attempts",
};
