//! Batches, in English.

use super::events;
use crate::texts::batches::Batches;

pub const BATCHES: Batches = Batches {
    title: "Batches",
    enable: "Send several events in one request",
    hint: "Faster when many events wait, and still in order. The body of every request changes, so prepare your server \
           first: it gets a list of events, and recognises repeats by the id of each.",
    help: "How to receive batches",
    max_events: "Maximum events per request",
    max_bytes: "Maximum bytes per request",
    limits: |count, bytes| format!("Up to {} and {bytes} bytes per request", events(count)),
    off: "No: one event per request",
    suggestion: |time| {
        format!(
            "Events are piling up because each request to your server takes about {time}. Batches or more simultaneous \
             deliveries would get them there sooner."
        )
    },
    set_up: "Speed up deliveries",
    id: "Batch ID",
    sent_in: |count| format!("Sent in a batch of {}:", events(count)),
    split: "Batch split, no attempt used",
    after_split: "Continues in a smaller batch",
    multi_status: "Your server answered a batch with 207. All of its events count as delivered, even those that it refused. \
                   To refuse an event, answer 400: we then send smaller batches and retry only that event.",
    summary: "The request and the response of a batch are stored only with its first event, for a limited time.",
    show_first: "Show request and response",
    no_body: "The body of the whole batch is not stored, so its signatures and a cURL command cannot be shown.",
    download: "Download the body of this batch",
    body: "If you turn batches on in the advanced settings, each request has a list of events in order, even if there is only \
           one. Each payload is the body that the event would have on its own. We never wait to fill a batch.",
    duplicates: "Recognise repeats by the id of each event, not by webhook-id: an event can arrive again in another batch.",
    headers: [
        ("webhook-id", "The ID of the batch. It changes when its events do."),
        ("webhook-signature", "Covers the whole body, as in any request."),
        ("X-Webhook-Event", "Always “batch”."),
        ("X-Webhook-Batch", "The number of events."),
        ("X-Webhook-Sequence", "The number of the first event."),
        ("X-Webhook-Attempt", "The attempt of the first event."),
        ("X-Webhook-Resend", "Only if the events were resent."),
    ],
    failures: "Your response counts for the whole batch. After 400, 413, 422, 500 or a timeout, we send smaller batches until the \
               first event goes alone, and only then count failures. Any other failure is an attempt of the first event. The \
               rate limit counts a batch as one event.",
};
