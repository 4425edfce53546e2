//! Setting a webhook up, in English.

use super::events;
use crate::texts::setup::{AfterLastAttempt, Exclusions, Help, Setup};

pub const SETUP: Setup = Setup {
    test_title: "Check that it works",
    test_hint: "Send a sample event to your URL and see how it responds. Real events are sent from now on.",
    send_test: "Send a test",
    show_code: "Code that verifies signatures",
    delivery_hint: "Where events go, and which ones.",
    other_events: "Other event types",
    other_events_hint: "Separate them with commas. order.* stands for all types that begin with “order.”.",
    custom_signature: |header| {
        format!(
            "Requests are also signed in {header}, with the same secret. If you already verify that header, keep your code."
        )
    },
    such_as: "e.g.",
    credentials: "Credentials, headers and keys",
    example: "For example, only contacts from Mexico or Colombia:",
    without_effect: "No effect: this event is not selected",
    activity_hint: "Who changed this webhook, and when.",
    show_activity: "Show activity",
    yes: "Yes",
    no: "No",
    no_limit: "No limit",
    no_headers: "The pasted headers contain no signature. Paste all headers of the request, one per line or as JSON.",
    missing_header: |name| format!("The pasted headers do not include {name}. Paste all headers of the request."),
};

pub const AFTER_LAST_ATTEMPT: AfterLastAttempt = AfterLastAttempt {
    title: "If an event keeps failing",
    drop: "Drop it and go on",
    drop_hint: |kept| format!("Later events are sent without it. We tell you, and you can resend it for {kept}."),
    hold: "Stop the webhook and keep it",
    hold_hint: |waiting, size, age| {
        format!(
            "Events wait as long as the queue has room ({}, {size} MiB, {age}). When our storage runs short, the \
             longest queues lose their oldest events sooner. The price: one bad event stops the \
             webhook until you skip it, or fix your server and enable the webhook.",
            events(waiting)
        )
    },
};

pub const EXCLUSIONS: Exclusions = Exclusions {
    state: "Check conditions",
    title: "No event meets the conditions",
    some: |excluded, total| format!("Conditions excluded {excluded} of {} in the last 24 hours.", events(total)),
    all: |excluded| {
        format!("Conditions excluded every event that they apply to in the last 24 hours: {}.", events(excluded))
    },
    review: "Review conditions",
};

pub const HELP: Help = Help {
    title: "Help with webhooks",
    intro: "What your server gets from us, and what it has to do. Pass this page on to whoever looks after it: they need no \
            account to read it.",
    request_title: "What you receive",
    request: "Each event is one HTTP POST request with a JSON body. Accept fields and event types that you do not know. \
              These headers come with it:",
    headers: [
        ("webhook-id", "The ID of the event. It is the same in every attempt."),
        ("webhook-timestamp", "When the request was sent, in Unix seconds."),
        ("webhook-signature", "Proves that the request comes from us."),
        ("X-Webhook-Event", "The event type, such as contact.created."),
        ("X-Webhook-Sequence", "The number of the event at this webhook."),
        ("X-Webhook-Test", "Only in test events. Their data is made up, so do not store it."),
    ],
    response_title: "How to respond",
    response: |statuses, limit| {
        format!("Respond with the status {statuses} within {limit}. Any other status, or a redirect, is a failure.")
    },
    respond_first: "Store the event and respond, then do the work. The next event waits for your response.",
    duplicates: "An event can arrive twice. Ignore one whose webhook-id you have already handled.",
    failure_title: "When a delivery fails",
    retries: |waits| format!("We try again after these waits: {waits}. Later events wait, so the order is kept."),
    then_dropped: "After the last attempt, the event is dropped and you can resend it under Events. In the advanced settings, \
                   you can have the webhook stop instead.",
    then_held: "After the last attempt, the webhook stops and keeps the event. In the advanced settings, you can have the \
                event dropped instead.",
    quota: |limit, window| {
        format!(
            "After more than {limit} failures in {window}, we disable the webhook and tell you. Fix your server, then \
             select Enable to get the events that you missed."
        )
    },
    raw_body: "Verify the body exactly as it arrived, before you parse it. The secret is in the webhook's settings, where \
               you can also check a request that does not verify.",
};
