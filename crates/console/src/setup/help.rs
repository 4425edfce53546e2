//! The help for whoever writes a receiver, with the numbers of this installation.
//!
//! It needs no session, because that person often has no account on the platform.

use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::get;
use recadero_api::Service;
use recadero_core::settings::policy::{GoneRule, OnExhausted, QuotaScope};

use super::secret::Snippets;
use crate::layout::page::{Page, show};
use crate::texts::{Text, Texts};
use crate::widgets::timestamp::duration;

#[derive(Template)]
#[template(path = "console/setup/help.html")]
struct Help {
    page: Page,
    texts: &'static Texts,
    response: String,
    /// `None` if failed events are not retried.
    retries: Option<String>,
    after_last_attempt: Text,
    quota: String,
    is_quota_shared: bool,
    /// `None` if no webhook is enabled automatically.
    recovery: Option<Text>,
    /// Whether the status 410 disables a webhook.
    disables_gone: bool,
    snippets: Snippets,
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/help", get(help))
}

async fn help(page: Page, State(service): State<Arc<Service>>) -> Response {
    let (texts, policy) = (page.texts, &service.policy);
    let statuses = (texts.settings.statuses)(policy.success);
    let waits: Vec<_> = policy.retry_delays.iter().copied().map(duration).collect();
    show(&Help {
        texts,
        response: (texts.help.response)(&statuses, &duration(policy.timeout)),
        retries: (!waits.is_empty()).then(|| (texts.help.retries)(&waits.join(", "))),
        after_last_attempt: match policy.on_exhausted {
            OnExhausted::Drop => texts.help.then_dropped,
            OnExhausted::Hold => texts.help.then_held,
        },
        quota: (texts.help.quota)(policy.quota.limit, &duration(policy.quota.window)),
        is_quota_shared: policy.quota.scope == QuotaScope::Workspace,
        recovery: (!policy.recovery.is_empty()).then(|| (texts.help.recovery)(policy.recover_by_default)),
        disables_gone: policy.gone == GoneRule::Disable,
        snippets: Snippets::new(texts, service.policy.signature.as_deref()),
        page,
    })
}
