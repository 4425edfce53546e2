//! What an installation lacks for production, although no data is at risk. `serve` logs these warnings at its start, and
//! `doctor` prints them. [`safeguards`](super::safeguards) has what stops the service.

use std::sync::Arc;

use futures_util::{StreamExt, stream};
use recadero_core::ids::WorkspaceId;
use recadero_core::observe::finding::{Finding, Severity};
use recadero_core::settings::policy::Plans;
use recadero_core::store::notice_addresses::NoticeAddress;
use recadero_core::store::seek::Seek;
use recadero_core::store::{OutboxStore, QueryStore, StoreError};
use recadero_redis::RedisStore;

use crate::config::{Settings, environment};

/// The number of workspaces that are checked. A platform that sets no addresses shows in the first ones.
const WORKSPACES_MAX: usize = 500;

/// The number of workspaces that are read at the same time.
const WORKSPACES_AT_ONCE: usize = 8;

/// The number of workspaces that a warning names.
const NAMED_MAX: usize = 3;

/// A check of the options.
struct Check {
    fails: fn(&Settings) -> bool,
    /// What is missing, its consequence, and what to do.
    warning: &'static str,
}

const CHECKS: [Check; 3] = [
    Check {
        fails: |settings| settings.public_url.is_none() && (settings.roles.api || settings.mail.is_some()),
        warning: "RECADERO_PUBLIC_URL is not set: console_url is relative, e-mails have no links, cookies are not secure; \
                  set it to the URL at which customers reach the service, such as https://hooks.example.com",
    },
    Check {
        fails: |settings| {
            settings.public_url.as_ref().is_some_and(|url| url.path().trim_end_matches('/').ends_with("/console"))
        },
        warning: "RECADERO_PUBLIC_URL ends in /console, which Recadero adds itself: links have /console/console/; remove \
                  it, unless your proxy removes that path",
    },
    Check {
        fails: |settings| settings.roles.api && settings.token_keys.is_empty(),
        warning: "RECADERO_TOKEN_KEYS is not set: customers cannot open the console; set it to a key (openssl rand -hex 32)",
    },
];

/// The warnings about the options.
pub fn in_options(settings: &Settings) -> Vec<Finding> {
    let failed = CHECKS.iter().filter(|check| (check.fails)(settings));
    let warnings = failed.map(|check| check.warning.to_owned()).chain(unused_proxy(settings));
    warnings.map(|warning| Finding::new(Severity::Warning, "configuration", warning)).collect()
}

/// Deliveries ignore the variable, because a proxy that resolves names itself would bypass the guard against private addresses.
fn unused_proxy(settings: &Settings) -> Option<String> {
    if settings.egress.proxy.is_some() {
        return None;
    }
    let variable = environment::https_proxy()?;
    Some(format!(
        "{variable} is set, but deliveries do not use it: if receivers can only be reached through that proxy, their \
         deliveries fail; set RECADERO_EGRESS_PROXY to it"
    ))
}

/// A warning if workspaces have endpoints, and nobody who gets their notices. What cannot be read is left out, because
/// other checks report it.
pub async fn in_workspaces(store: &RedisStore, plans: &Plans) -> Option<Finding> {
    let workspaces = store.workspaces(Seek::First, None, WORKSPACES_MAX).await.ok()?.require_complete().ok()?;
    let scope = if workspaces.len() == WORKSPACES_MAX { "at least " } else { "" };
    let check = |workspace: WorkspaceId| async move {
        let lacks = lacks_recipients(store, plans, &workspace).await;
        lacks.unwrap_or(false).then(|| workspace.to_string())
    };
    let checked: Vec<_> = stream::iter(workspaces).map(check).buffered(WORKSPACES_AT_ONCE).collect().await;
    let lacking: Vec<_> = checked.into_iter().flatten().collect();
    if lacking.is_empty() {
        return None;
    }
    let mut names = lacking[..lacking.len().min(NAMED_MAX)].join(", ");
    if lacking.len() > NAMED_MAX {
        names += ", …";
    }
    let count = super::output::count(lacking.len(), "workspace");
    let text = format!(
        "no address or channel gets the notices of {scope}{count} with endpoints ({names}): nobody there is told when one \
         is disabled; run `recadero workspaces set ID --notify ADDRESS`"
    );
    Some(Finding::new(Severity::Warning, "workspaces", text))
}

async fn lacks_recipients(store: &RedisStore, plans: &Plans, workspace: &WorkspaceId) -> Result<bool, StoreError> {
    let record = store.workspace(workspace).await?;
    let has_addresses = record.as_ref().is_some_and(|record| !record.notify.is_empty());
    if has_addresses || !plans.includes_webhooks(record.as_ref().map(|record| record.plan.as_str())) {
        return Ok(false);
    }
    if store.notice_addresses(workspace).await?.iter().any(NoticeAddress::is_confirmed) {
        return Ok(false);
    }
    Ok(store.notice_urls(workspace).await?.is_empty() && !store.routing(workspace).await?.routes.is_empty())
}

/// Logs the warnings about the options.
pub fn log_options(settings: &Settings) {
    in_options(settings).iter().for_each(log);
}

/// In a notifier, logs the warning about the workspaces. The start does not wait for it.
pub fn log_workspaces(store: Arc<RedisStore>, settings: &Settings) {
    if !settings.roles.notifier {
        return;
    }
    let plans = settings.policy.plans.clone();
    tokio::spawn(async move { in_workspaces(&store, &plans).await.iter().for_each(log) });
}

fn log(warning: &Finding) {
    tracing::warn!(subject = warning.subject, detail = warning.text, "incomplete setup");
}
