//! The list of events, in English.

use crate::texts::event_list::EventList;

pub const EVENT_LIST: EventList = EventList {
    views: "Which events",
    sent: "Sent",
    delivered: "Delivered",
    waiting: "Waiting",
    failed: "Failed",
    dropped: "Dropped",
    contact: "Contact",
    resend_all: "Resend all",
    waiting_since: "Waiting since",
    test: "Test",
    test_hint: "A test event with invented data. It is not retried, its body is not kept, and it does not count against the \
                webhook.",
    later_attempt: |number| format!("Attempt {number}"),
    queued_again: "Queued again",
    likely_cause: "Likely cause",
    what_to_do: "What to do",
    curl_signature: "The signature is that of this attempt. A receiver that checks webhook-timestamp refuses it after about \
                     5 minutes; resend the event to get a new one.",
    skipped_while_disabled: "Event skipped. Later events are sent when you enable the webhook.",
};
