//! The pages for administrators and the demo, in English.

use recadero_core::decide::notice::Channel;
use recadero_core::store::notice_status::NoticeStatus;

use super::events;
use crate::texts::platform::{Attention, Demo, Rejected, Search, Workspaces};

pub const WORKSPACES: Workspaces = Workspaces {
    title: "Workspaces",
    search_label: "Name, e-mail address or ID",
    search: "Search",
    clear_search: "Clear search",
    empty: "No workspaces yet. Create them with the API.",
    no_matches: "No matching workspaces",
    plan: "Plan",
    without_webhooks: "Webhooks not included",
    notified: "Alert e-mails",
    revoke: "Revoke tokens",
    revoke_question: |workspace| format!("Revoke all tokens of {workspace}?"),
    revoke_effect: "All current tokens of this workspace stop working within a second, and everyone who signed in with \
                    one is signed out. You can create new tokens with the API.",
    revoked: |workspace| format!("All tokens of {workspace} revoked."),
};

pub const ATTENTION: Attention = Attention {
    title: "Needs attention",
    failing: "Failing",
    enabled: "Enabled",
    disabled: "Disabled",
    paused: "Paused",
    disabled_list: "Disabled (most recent first)",
    failing_list: "Failing (next retry first)",
    workspaces_list: "Affected workspaces",
    all_well: "All webhooks are working.",
    none_failing: "No failing webhooks",
    none_disabled: "No disabled webhooks",
    list_limit: |limit| format!("Each list shows up to {limit} webhooks. Causes and hosts are counted among those."),
    cause: "Cause",
    last_attempt: "Last failure",
    failing_since: "Failing since",
    failing_since_before: "Failing since before",
    notice: |channel, status| {
        let name = match channel {
            Channel::Mail => "Alert e-mail",
            Channel::Slack => "Slack notice",
            Channel::Teams => "Teams notice",
            Channel::Webhook | Channel::Amqp => "Notice to a URL",
        };
        match status {
            Some(NoticeStatus::Sent) => format!("{name} sent"),
            Some(NoticeStatus::Failed) => format!("{name} failed"),
            Some(NoticeStatus::NoRecipients) => format!("{name} not sent: no recipients"),
            None => format!("{name} waiting"),
        }
    },
    by_cause: "By cause",
    by_host: "By host",
    others: "Others",
};

pub const REJECTED: Rejected = Rejected {
    title: "Rejected events",
    intro: "These events cannot be delivered as they are. They are kept unchanged in RabbitMQ, oldest first. Fix the \
            cause, then replay them. Events that are still invalid return to this list.",
    empty: "No rejected events",
    unknown_workspace: "Unknown",
    bytes: |bytes| format!("{bytes} bytes"),
    replay: "Replay",
    replay_all: "Replay all",
    replayed: |replayed, remaining| match remaining {
        0 => format!("{} replayed.", events(replayed as u64)),
        _ => format!("{} replayed, {remaining} remaining. Replay again to continue.", events(replayed as u64)),
    },
};

pub const DEMO: Demo = Demo {
    title: "Demo",
    intro: "Five receivers run next to this console, each behind a webhook of the demo workspace. Set one to fail and \
            open its webhook: attempts fail and are retried, the error quota fills up, and the webhook is disabled. \
            Then set the receiver back to healthy and enable the webhook. What it missed is delivered in order.",
    receivers: "Receivers",
    receiver: "Receiver",
    behaviour: "Behaviour",
    behaviour_of: |receiver| format!("Behaviour of receiver {receiver}"),
    changed: |receiver, behaviour| format!("Receiver {receiver} is now set to “{behaviour}”."),
    healthy: "Healthy",
    slow: "Slow",
    failing: "Failing",
    hanging: "Hanging",
    recovering: "Recovering",
    emails: "E-mails",
    no_emails: "No e-mails yet. They appear when a failing webhook drops events or is disabled.",
    to: |recipients| format!("To {recipients}"),
};

pub const SEARCH: Search = Search {
    title: "Search",
    label: "Customer, webhook or event",
    hint: "Enter a part of a workspace's name or e-mail address, a part of a webhook's description or URL, or the ID of a \
           workspace, webhook or event. For a contact, put the workspace ID first: acme 12345.",
    is_incomplete: "Some data could not be read, so results may be missing. The service log says which.",
    is_partial: "Not all workspaces were searched yet.",
    further: "Search further",
    no_results: "No results.",
    in_logs: "Events with this event ID or contact ID",
    search_logs: "Find events with this event ID or contact ID",
    not_in_logs: "No events with this event ID or contact ID",
    searched: |searched, total| format!("The logs of {searched} of {total} webhooks were searched."),
};
