//! What became of a webhook's events, in English.

use super::{events, queued_events};
use crate::texts::count;
use crate::texts::history::{Charts, Dropped, Event, Log, Queue, Quota, Replay};
use crate::texts::pace::{Delay, Rate};

pub const QUEUE: Queue = Queue {
    title: "Queued events",
    tab: "Queue",
    blocked: "Waiting for a retry",
    next: "Next events",
    order_in_lanes: "Each lane sends its events in this order.",
    empty: "No queued events",
    queued: queued_events,
    held_by_disabling: "No events are sent while the webhook is disabled.",
    held_by_plan: "No events are sent because the plan does not include webhooks.",
    held_by_failure: "The endpoint is not available. Events are sent when it has recovered.",
    held_by_older_lanes: "The number of lanes was changed. Events in the previous lanes are sent first.",
    ahead: |events| match events {
        0 => "This event is the next one.".to_owned(),
        1 => "1 event is ahead of this one.".to_owned(),
        _ => format!("{events} events are ahead of this one."),
    },
    first_failed: "The first one has failed:",
    lane: |number| format!("Lane {number}"),
    attempt_at: |number| format!("Attempt {number} at"),
    attempt_in_progress: |number| format!("Attempt {number} in progress"),
    attempt_after_recovery: |number| format!("Attempt {number} when the endpoint has recovered"),
    later_events: |events| count(events, "later event waiting", "later events waiting"),
    retrying: |retrying, lanes| format!("Lanes waiting for a retry: {retrying} of {lanes}"),
    retrying_more_than: |shown| format!("More than {shown} lanes are waiting for a retry. Those with most events:"),
};

pub const DELAY: Delay = Delay {
    starting: "The webhook was just enabled, so events are sent slowly at first.",
    backlog_time: |time| format!("At this rate, the queued events take {time}."),
    overloaded: "More events arrive than the maximum rate allows.",
};

pub const RATE: Rate = Rate {
    title: "Maximum rate",
    hint: "Only if your server or tool limits how many requests it takes. Leave the fields empty to use the workspace's \
           setting.",
    events: "Events",
    per_seconds: "Period in seconds",
    burst: "At once after a pause",
    value: |rate| {
        let events = events(rate.events.into());
        let period = match rate.per_seconds {
            1 => "per second".to_owned(),
            seconds => format!("in {seconds} seconds"),
        };
        match rate.burst {
            1 => format!("{events} {period}"),
            burst => format!("{events} {period}, up to {burst} at once after a pause"),
        }
    },
    of_workspace_hint: "Applies to each webhook without a rate of its own. Leave the fields empty for no limit. When the \
                        platform updates the workspace over the API, it replaces this setting.",
    saved: |workspace| format!("Maximum rate of {workspace} saved."),
};

pub const QUOTA: Quota = Quota {
    used: |used, limit, window| format!("{used} of {limit} failures allowed per {window}"),
    shared: "The enabled webhooks of this workspace share the quota. The one that exceeds it is disabled.",
    per_webhook: "The webhook is disabled when it exceeds the quota.",
    next_expiry: "Oldest failure expires at",
    this_webhook: "This webhook",
    other_webhooks: "Other webhooks",
};

pub const LOG: Log = Log {
    empty: "No attempts yet",
    empty_hint: "Attempts appear here when events are sent. Send a test event to check your endpoint.",
    no_matches: "No attempts match these filters.",
    open_event: "Open the event, which has no attempts here",
    kept: |attempts, older, age| {
        format!(
            "The log keeps the last {attempts} attempts, and up to {attempts} older failures and {older} summaries, for {age}."
        )
    },
    complete_since: "It has every attempt since",
    cut_at: "Older entries were deleted early to make room for events, most recently on",
    time: "Time",
    attempt: "Attempt",
    attempt_of: |number, max| format!("{number} of {max}"),
    retry_at: "Retry at",
    dropped: "Dropped",
    on_hold: "On hold",
    later_gone: "No longer in the log",
    events: |count| events(count as u64),
    earlier: |count| format!("{count} earlier"),
    live_on: "Live updates",
    live_off: "Stop live updates",
    new_attempts: |count, is_more| match (count, is_more) {
        (1, false) => "1 new attempt".to_owned(),
        (_, false) => format!("{count} new attempts"),
        (_, true) => format!("More than {count} new attempts"),
    },
    event_id: "Event ID",
    contact_id: "Contact ID",
    http_status: "HTTP status",
    since: "Since",
    until: "Until",
    more_filters: "More filters",
};

pub const CHARTS: Charts = Charts {
    title: "Last 24 hours",
    attempts_per_hour: "Attempts per hour",
    response_times: "Attempts by response time (ms)",
    response_times_unit: "Response time",
    no_attempts: "No attempts",
    rate: |percent, attempts| format!("{percent}% of {} delivered", count(attempts, "attempt", "attempts")),
    short_rate: |percent| format!("{percent}% successful"),
    under: |time| format!("under {time}"),
    over: |time| format!("over {time}"),
    hour: |hour, delivered, failed| format!("{hour} UTC: {delivered} delivered, {failed} failed"),
    percentiles: |half, most| format!("Half of the attempts took {half}, and 95% took {most}."),
    show_table: "Show as a table",
    hour_column: "Hour from",
};

pub const EVENT: Event = Event {
    delivered: "Delivered",
    retrying: "Waiting for a retry",
    dropped: "Dropped",
    on_hold: "On hold: webhook disabled",
    queued: "Queued",
    skipped: "Skipped",
    expired: "The body is no longer stored, so the event cannot be resent.",
    truncated: |bytes| format!("Truncated. The full body has {bytes} bytes."),
    bytes: |bytes| count(bytes as u64, "byte", "bytes"),
    download: "Download body",
    formatted: "Formatted",
    open: "Open event",
    raw: "Raw",
    resend_hint: "Sends it after the waiting events, with the header X-Webhook-Resend: true.",
    queued_again: "Event queued for redelivery.",
    queued_while_disabled: "Event queued. It is sent when you enable the webhook.",
    retry: "Retry now",
    retried: "The event is being retried.",
    skip: "Skip",
    skip_question: |event| format!("Skip event {event}?"),
    skip_effect: |retention| {
        format!("The events behind it are sent. You find it in Dropped and can resend it within {retention}.")
    },
    was_skipped: "Event skipped. Later events are being sent.",
    timeline: "Attempts",
    elsewhere: "Also sent to",
    elsewhere_searched: |searched, total| format!("The logs of {searched} of {total} other webhooks were searched."),
    newest: |attempts| format!("The {attempts} most recent attempts are shown."),
    error: "Error",
    request: "Request",
    unknown_url: "(URL no longer stored)",
    response: "Response",
    headers: "Headers",
    no_response: "No response received",
    empty_response: "Empty response body",
    excerpt: "The log keeps the first KiB of a response.",
    summary: "Only a summary of this attempt is still stored.",
    curl: "Copy as cURL",
    curl_file: "Download the body first. The command reads it from event.json.",
};

pub const DROPPED: Dropped = Dropped {
    intro: "These events were not delivered. Resend them before they expire. The oldest expires:",
    empty: "No dropped events.",
    empty_hint: |retention| {
        format!("Events that we could not deliver appear here for {retention}, and you can resend them.")
    },
    no_matches: "No dropped events match these filters.",
    since: "Dropped since",
    until: "Dropped until",
    dropped: "Dropped",
    queued: |queued| format!("{} queued for redelivery.", events(queued)),
    queued_while_disabled: |queued| {
        format!("{} queued. Enable the webhook to send {}.", events(queued), if queued == 1 { "it" } else { "them" })
    },
    gone: "The event is no longer in the list. It may have been resent already.",
    by_retries: "All attempts failed",
    by_backlog: "Queue limit reached",
    by_age: "Age limit reached",
    manually: "Discarded manually",
};

pub const REPLAY: Replay = Replay {
    title: "Resend events",
    hint: "Resends all events that match, in their original order. You see how many they are before anything is sent.",
    dropped: "Dropped events",
    delivered: "Delivered events that are still stored",
    dropped_and_delivered: "Both",
    since: "Received since",
    until: "Received until",
    no_matches: "No stored events match.",
    question: |matched| format!("Resend {}?", events(matched)),
    order: "They are sent in their original order, but after newer events that are already delivered or queued.",
    while_disabled: "This webhook is disabled. The events are sent when you enable it.",
    started: |matched| format!("Resending {}.", events(matched)),
    running: |resent, matched| format!("Resending events: {resent} of {matched} queued"),
    done: |resent, matched| format!("Events resent: {resent} of {matched}"),
    cancelled: |resent, matched| format!("Resending cancelled: {resent} of {matched} were queued"),
    cancel: "Stop resending",
};
