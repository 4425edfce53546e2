//! Who gets the notices of a workspace, in English.

use crate::texts::notices::Notices;

pub const NOTICES: Notices = Notices {
    title: "Notices",
    intro: "We send a notice when a webhook drops events, before dropped events expire, when half of the error quota is used, \
            and when a webhook is disabled or has recovered.",
    mail: "Alert e-mails",
    webhook: "Your own program",
    slack_hint: "In Slack, create an app with an incoming webhook, and copy its URL.",
    teams_hint: "In Teams, create the workflow “Send webhook alerts to a channel”, and copy its URL.",
    webhook_hint: "Gets each notice as JSON, signed like an event.",
    sent_to: "Notices are sent to",
    new_url: "New URL",
    secret_hint: "Copy the secret now. You won't see it again. To get a new one, save the URL again.",
    test: "Send test notice",
    test_sent: "Test notice sent.",
    test_failed: |reason| format!("The test notice was not delivered: {reason}"),
    saved: "URL saved. Send a test notice to check it.",
    removed: "URL removed.",
};
