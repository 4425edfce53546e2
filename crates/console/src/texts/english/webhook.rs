//! A webhook's state and settings, in English.

use super::{events, queued_events};
use crate::texts::count;
use crate::texts::webhook::{Check, Conditions, Confirm, EndpointForm, Secret, Settings, State, Test, Webhooks};

pub const STATE: State = State {
    new: "New",
    healthy: "Healthy",
    dropped: "Events missing",
    retrying: "Retrying",
    failing: "Failing",
    disabled_automatically: "Disabled automatically",
    disabled_manually: "Disabled manually",
    unverified: "Waiting for verification",
    paused: "Paused",
    no_attempts: "No events yet",
    by_quota: "Too many failures",
    by_gone: "HTTP 410 Gone",
    by_event: "An event failed every attempt",
    not_in_plan: "Webhooks are not in your plan",
    last_delivery: "Last delivery",
    changed: |state| format!("Status changed: {state}"),
};

pub const WEBHOOKS: Webhooks = Webhooks {
    // The platform's help article names these two buttons.
    add: "Add Webhook",
    connect: "Connect",
    search_label: "URL, description, event ID or contact ID",
    find: "Find an event or a contact",
    total: |total| count(total as u64, "webhook", "webhooks"),
    matches: |matches, total| format!("{matches} of {}", count(total as u64, "webhook", "webhooks")),
    no_matches: "No webhooks match these filters",
    last_24_hours: "Last 24 hours",
    response_time: "Response time",
    and_more: |names, more| format!("{names} and {more} more"),
    test: "Test",
    intro: "Webhooks tell your own systems at once when a contact, a message or a conversation changes.",
    available_plans: |plans| format!("Webhooks are available on these plans: {plans}."),
    not_in_plan: "This plan does not include webhooks",
    current_plan: |plan| format!("This workspace is on the {plan} plan."),
    paused_by_plan: "Your webhooks are paused. They receive no new events. Queued events are delivered in order once \
                     your plan includes webhooks again.",
};

pub const TEST: Test = Test {
    intro: "Sends a signed sample with invented data to your endpoint, with the header X-Webhook-Test: true. It does not \
            wait for other events, and a failure does not count towards the error quota.",
    send: "Send test event",
    delivered: |ms| format!("Test event delivered in {ms} ms."),
    failed: |error, ms| format!("Test event failed after {ms} ms: {error}."),
    not_an_object: "The event was not sent: it must be a JSON object.",
};

pub const SETTINGS: Settings = Settings {
    title: "Settings",
    id: "ID",
    external_id: "External ID",
    success: "Statuses that count as delivered",
    statuses: |rule| rule.in_words("200–299", "or"),
    delivery: "Delivery",
    changed: "Last changed",
    remove: "Disable or delete",
    disable_hint: "A disabled webhook sends nothing. Its events wait in the queue.",
    delete_hint: "Deleting a webhook cannot be undone.",
    disabled: "Webhook disabled. New events wait until you enable it.",
    already_disabled: "This webhook is already disabled.",
    deleted: "Webhook deleted.",
    deleted_and_dropped: |dropped| format!("Webhook deleted. {} dropped.", events(dropped)),
};

pub const CONFIRM: Confirm = Confirm {
    cannot_undo: "This cannot be undone.",
    disable: |webhook| format!("Disable {webhook}?"),
    disable_effect: |queued| match queued {
        0 => "We stop sending events. New events wait in the queue.".to_owned(),
        _ => format!("We stop sending events. {} and all new events wait in the queue.", queued_events(queued)),
    },
    disable_undo: "You can enable the webhook again at any time.",
    delete: |webhook| format!("Delete {webhook}?"),
    delete_effect: |queued| match queued {
        0 => "Its log and its dropped events are deleted. It has no queued events.".to_owned(),
        _ => format!("{}, its log and its dropped events are deleted.", queued_events(queued)),
    },
    rotate: |webhook| format!("Rotate the secret of {webhook}?"),
    rotate_standard: "webhook-signature: until the switch, requests carry one signature for the new secret and one for \
                      the previous secret. Receivers that verify this header continue to work.",
    rotate_body: "X-Webhook-Signature: until the switch, requests are signed with the previous secret, then with the new \
                  one.",
    rotate_undo: "You can switch earlier, as soon as your receiver accepts the new secret. The rotation cannot be undone.",
    rotating: "Another rotation is in progress. This one does not end before it unless you finish it.",
    switch_after: "Switch to the new secret after",
    hours: |hours| count(hours.into(), "hour", "hours"),
};

pub const ENDPOINT_FORM: EndpointForm = EndpointForm {
    edit: "Edit webhook",
    errors: |errors| format!("The webhook was not saved. Fix {}:", count(errors as u64, "error", "errors")),
    url: "Endpoint URL",
    url_hint: |statuses, limit| {
        format!("Receives events as HTTP POST requests. Must respond with {statuses} within {limit}.")
    },
    url_valid: "Valid URL",
    all_events: "All events, including types that are added later",
    selected_events: "Only selected events",
    subject: |subject| match subject {
        "conversation" => "Conversations",
        "contact" => "Contacts",
        "message" => "Messages",
        "comment" => "Comments",
        _ => "Other",
    },
    common_uses: "Common uses:",
    sample: "Sample event",
    deprecated: "Deprecated",
    other_plans: |plans| format!("Not included in your plan. Available on: {plans}."),
    description: "Description (optional)",
    advanced: "Advanced settings",
    lanes_hint: |lanes_max| {
        format!(
            "With 1, all events arrive in order, one at a time. With more, events of different contacts are sent at the \
             same time, and those of each contact stay in order. Up to {lanes_max}."
        )
    },
    timeout: "Timeout",
    timeout_hint: |default, max| {
        format!("Seconds that we wait for your response, up to {max}. Leave it empty for {default}.")
    },
    recover: "Enable again automatically",
    recover_hint: "If we disable the webhook after too many failures, we try it again from time to time and enable it \
                   when an event is delivered.",
    headers_hint: |headers_max| {
        format!(
            "One per line, for example Authorization: Bearer abc. Up to {headers_max} headers. You won't see the \
             values again."
        )
    },
    current_headers: "Current headers",
    replace_hint: "To replace a value, enter the header again above.",
    remove: "Remove",
    saved: "Webhook saved.",
};

pub const SECRET: Secret = Secret {
    added: "Webhook added",
    rotated: "New signing secret",
    shown: "Signing secret",
    keep: "Anyone with this secret can send forged events to your receiver. You can show it again in the settings.",
    show: "Show secret",
    next_verify: "Next: start one of the receivers below with this secret, then open the webhook and select Verify. It \
                  gets no events before that.",
    verify: "Verify signatures",
    verify_intro: "Every request is signed, so your receiver can tell our events from forged ones.",
    standard_intro: "This signature covers the event's ID, the time and the body. It follows Standard Webhooks, which \
                     has libraries for most languages.",
    body_intro: "This signature covers only the body, so it does not protect against requests that someone has \
                 recorded.",
    schemes: "Signature header",
    recommended: |header| format!("{header} (recommended)"),
    open_webhook: "Go to webhook",
    rotate: "Rotate secret",
    rotate_intro: "Rotating creates a new secret. The previous one stays valid for up to 72 hours, so you can update your \
                   receiver without downtime.",
    rotation: "Rotation in progress",
    rotation_steps: "Update your receiver to accept both the new and the previous secret. Then finish the rotation: \
                     from then on, only the new secret signs.",
    previous_until: "previous secret until",
    oldest_until: |secrets| format!("oldest of {secrets} secrets until"),
    both_until: "both secrets until",
    all_until: |secrets| format!("all {secrets} secrets until"),
    finish_rotation: "Finish rotation",
    rotation_finished: "Rotation finished. Only the new secret signs.",
};

pub const CONDITIONS: Conditions = Conditions {
    title: "Only some of them",
    hint: "Separate several values with commas. An event must fulfil all conditions.",
    message_type: "Message type",
    channel: "Channel",
    sender: "Sent by",
    closed_by: "Closed by",
    tag: "Tag",
    tag_action: "Change",
    tag_added: "Tag added",
    tag_removed: "Tag removed",
    pattern: "Other conditions (JSON pattern)",
    try_it: "Try on recent events",
    tried: |matched, total| match total {
        0 => "There are no recent events of this type.".to_owned(),
        _ => format!("{matched} of the last {} would have been sent.", events(total as u64)),
    },
    sent: "Sent",
    not_sent: "Not sent",
    unknown_path: |name, path, nearest| {
        format!("Check the condition for “{name}”: these events have no known value at {path}. Did you mean {nearest}?")
    },
};

pub const CHECK: Check = Check {
    title: "Check a signature",
    hint: "Paste a request as your receiver got it, with its headers one per line or as JSON. If a signature is not valid, \
           you see what went wrong.",
    check: "Check",
    valid: "valid.",
    valid_with_earlier: "valid, but made with the previous secret, because a rotation is in progress.",
};
