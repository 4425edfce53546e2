//! The console in English.

use super::{Actions, ErrorPage, Outcome, Shell, SignIn, Terms, Texts, count};

mod audit;
mod batches;
mod enable;
mod erasure;
mod event_list;
mod history;
mod lists;
mod mistakes;
mod notices;
mod overview;
mod platform;
mod problems;
mod receiver;
mod setup;
mod webhook;

pub static TEXTS: Texts = Texts {
    language: "en",
    language_name: "English",
    problem: problems::problem,
    failure: problems::failure,
    remarks: str::to_owned,
    rejection: problems::rejection,
    mistake: mistakes::mistake,
    actions: Actions {
        cancel: "Cancel",
        clear_filters: "Clear filters",
        close: "Close",
        copy: "Copy",
        copied: "Copied",
        delete: "Delete",
        disable: "Disable",
        edit: "Edit",
        enable: "Enable",
        filter: "Filter",
        more: "More",
        verify: "Verify",
        resend: "Resend",
        save: "Save",
    },
    terms: Terms {
        action: "Action",
        all_events: "All events",
        any: "Any",
        attempts: "Attempts",
        body: "Body",
        custom_headers: "Custom headers",
        dropped_events: "Dropped events",
        duration: "Duration",
        error_quota: "Error quota",
        event: "Event",
        event_type: "Event type",
        events: "Events",
        lanes: "Simultaneous deliveries",
        next_attempt: "Next attempt",
        none: "None",
        oldest_event: "Oldest queued event",
        queued: "Queued",
        reason: "Reason",
        received: "Received",
        resent: "Resent",
        result: "Result",
        signing_secret: "Signing secret",
        since: "Since",
        status: "Status",
        webhook: "Webhook",
        webhooks: "Webhooks",
        workspace: "Workspace",
    },
    outcome: Outcome {
        delivered: "Delivered",
        failed: "Failed",
        skipped: "Skipped",
        unsubscribed: "Skipped: no longer subscribed",
        erased: "Skipped: data erased",
    },
    lists: lists::LISTS,
    shell: Shell {
        skip_to_content: "Skip to content",
        breadcrumbs: "Breadcrumbs",
        administration: "Administration",
        back: "Back",
        workspace: |name, plan| format!("{name} ({plan} plan)"),
        read_only: "Read-only access",
        view_as_customer: "View as customer",
        viewing_as_customer: "You see this workspace as the customer does. You cannot change anything.",
        end_view: "Back to the administrator's view",
        sign_out: "Sign out",
        time_zone: "Time zone:",
        api_documentation: "API documentation",
    },
    error_page: ErrorPage {
        not_found: "Not found",
        access_denied: "Access denied",
        unavailable: "Temporarily unavailable",
        other: "Something went wrong",
        home: "Back to the console",
    },
    sign_in: SignIn {
        title: "Sign in",
        from_platform: "To see your webhooks, sign in to your account and open your workspace's",
        platform_path: "Settings → Integrations → Webhooks",
        with_account: "Sign in with your account, and you will be back on the page that you opened.",
        to_platform: "Continue to your account",
        with_token: "For developers and support",
        token: "Token",
        token_hint: "Workspace tokens start with rwt_.",
        invalid_token: "Invalid or expired token",
        invalid_link: "This link has expired or has already been used. Open the console again from your platform's \
                       settings.",
        rate_limited: "Too many failed attempts from this address. Try again in a minute.",
        switch_title: "Switch workspace?",
        signed_in_to: |workspace| format!("You are signed in to {workspace}."),
        signed_in_as_admin: "You are signed in as an administrator.",
        switch_effect: |workspace| format!("This link signs you in to {workspace} and ends your current session."),
        switch_to: |workspace| format!("Switch to {workspace}"),
        keep_session: "Keep current session",
    },
    workspaces: platform::WORKSPACES,
    attention: platform::ATTENTION,
    rejected: platform::REJECTED,
    demo: platform::DEMO,
    state: webhook::STATE,
    webhooks: webhook::WEBHOOKS,
    overview: overview::OVERVIEW,
    figures: overview::FIGURES,
    enable: enable::ENABLE,
    test: webhook::TEST,
    settings: webhook::SETTINGS,
    confirm: webhook::CONFIRM,
    endpoint_form: webhook::ENDPOINT_FORM,
    secret: webhook::SECRET,
    queue: history::QUEUE,
    delay: history::DELAY,
    rate: history::RATE,
    batches: batches::BATCHES,
    auth: receiver::AUTH,
    certificate: receiver::CERTIFICATE,
    signing: receiver::SIGNING,
    quota: history::QUOTA,
    log: history::LOG,
    event_list: event_list::EVENT_LIST,
    charts: history::CHARTS,
    event: history::EVENT,
    dropped: history::DROPPED,
    replay: history::REPLAY,
    notices: notices::NOTICES,
    erasure: erasure::ERASURE,
    conditions: webhook::CONDITIONS,
    setup: setup::SETUP,
    after_last_attempt: setup::AFTER_LAST_ATTEMPT,
    exclusions: setup::EXCLUSIONS,
    help: setup::HELP,
    check: webhook::CHECK,
    search: platform::SEARCH,
    audit: audit::AUDIT,
};

fn events(events: u64) -> String {
    count(events, "event", "events")
}

fn queued_events(events: u64) -> String {
    count(events, "queued event", "queued events")
}
