//! The state of an endpoint in a sentence: why it is so, and what its owner can do.

use recadero_api::{Api, Problem};
use recadero_core::decide::attempt::Outcome;
use recadero_core::decide::audit::{AuditAction, AuditEntry};
use recadero_core::decide::ids::WorkspaceId;
use recadero_core::decide::notice::DisableReason;
use recadero_core::decide::policy::QuotaScope;
use recadero_core::failures::{count_causes, recent_failures};
use recadero_core::store::records::{Disabled, Endpoint};
use recadero_core::store::seek::Seek;

use super::failures_by_webhook;
use super::state::State;
use crate::events::attempt_summary::{attempts_max, path_segment};
use crate::frame::page::Page;
use crate::texts::{Text, Texts};
use crate::widgets::result;
use crate::widgets::timestamp::{Age, Timestamp, duration};

/// The number of entries of the audit log, newest first, that may say who disabled an endpoint.
const AUDIT_ENTRIES: usize = 100;

#[derive(Default)]
pub struct Story {
    pub title: Text,
    /// A time that belongs to the state: what it means, and how long ago it was.
    pub time: Option<(Text, Timestamp, Age)>,
    /// Why the endpoint is in this state.
    pub facts: Vec<String>,
    /// The most frequent errors before the endpoint was disabled.
    pub errors: Vec<(u32, String)>,
    pub next_attempt: Option<Timestamp>,
    /// What happens next, or what to do.
    pub advice: String,
    pub action: Option<Action>,
}

/// A link to the page where the owner can do something.
pub struct Action {
    pub label: Text,
    pub path: String,
    pub is_main: bool,
}

impl Story {
    pub async fn tell(
        api: &Api,
        page: &Page,
        workspace: &WorkspaceId,
        endpoint: &Endpoint,
        state: State,
    ) -> Result<Self, Problem> {
        let texts = &page.texts.overview;
        if let Some(disabled) = endpoint.disabled.filter(|_| state != State::Paused) {
            return Self::of_disabled(api, page, workspace, endpoint, disabled).await;
        }
        let (title, advice) = match state {
            State::New => (texts.new, texts.new_next),
            State::Healthy => (texts.healthy, ""),
            State::Retrying => (texts.retrying, texts.retrying_next),
            State::Failing if endpoint.health.probe.is_some() => (texts.unavailable, texts.unavailable_next),
            State::Failing if was_dropped(api, endpoint) => (texts.dropped, texts.dropped_next),
            State::Failing => (texts.failed, texts.failed_next),
            State::DisabledAutomatically | State::DisabledManually | State::Unverified => (texts.disabled_manually, ""),
            State::Paused => (texts.paused, texts.paused_next),
        };
        let mut story = Self { title, advice: advice.to_owned(), ..Self::default() };
        let path = endpoint_path(page, workspace, endpoint);
        match (&endpoint.last_attempt, state) {
            (Some(last), State::Healthy) => {
                let age = Age::new(last.at_ms, api.now_ms());
                story.time = Some((page.texts.state.last_delivery, Timestamp(last.at_ms), age));
            }
            (Some(last), State::Retrying | State::Failing) if last.row.outcome != Outcome::Delivered => {
                story.facts.push(result::label(page.texts, &last.row, api.policy.timeout));
                let next_ms = endpoint.next_probe_ms.or(last.next_attempt_ms).filter(|at_ms| *at_ms > api.now_ms());
                story.next_attempt = next_ms.map(Timestamp);
                let event = path_segment(&last.row.event_id);
                let path = format!("{path}/events/{event}?attempt={}", last.number);
                story.action = Some(Action { label: texts.show_attempt, path, is_main: false });
            }
            _ => {}
        }
        Ok(story)
    }

    async fn of_disabled(
        api: &Api,
        page: &Page,
        workspace: &WorkspaceId,
        endpoint: &Endpoint,
        Disabled { reason, at_ms }: Disabled,
    ) -> Result<Self, Problem> {
        let (texts, rule) = (&page.texts.overview, api.policy.quota);
        let mut story = Self {
            title: match reason {
                DisableReason::Quota => texts.disabled_by_quota,
                DisableReason::Gone => texts.disabled_by_gone,
                DisableReason::Manual => texts.disabled_manually,
                DisableReason::Unverified => texts.unverified,
            },
            time: Some((page.texts.terms.since, Timestamp(at_ms), Age::new(at_ms, api.now_ms()))),
            advice: match reason {
                DisableReason::Unverified => texts.unverified_next.to_owned(),
                _ => (texts.disabled_next)(endpoint.backlog_events),
            },
            ..Self::default()
        };
        if reason == DisableReason::Quota {
            let failures = recent_failures(&*api.store, &api.policy, workspace, &endpoint.id, at_ms).await?;
            let total = rule.limit + 1;
            // Attempts that overlap are in the log, but count only once.
            let own = u32::try_from(failures.len()).unwrap_or(total).min(total);
            story.facts.push((texts.quota_exceeded)(total, &duration(rule.window)));
            if failures.len() > total as usize {
                story.facts.push(texts.overlapping.to_owned());
            }
            if rule.scope == QuotaScope::Workspace && own < total {
                let by_webhook =
                    failures_by_webhook::describe(api, page, workspace, endpoint, at_ms, (own, total)).await?;
                story.facts.push(by_webhook);
            }
            let error = |(cause, count)| (count, result::failure(page.texts, cause, api.policy.timeout));
            story.errors = count_causes(&failures).into_iter().map(error).collect();
        }
        if reason == DisableReason::Manual {
            story.facts.extend(disabled_by(api, page.texts, workspace, endpoint).await?);
        }
        // The endpoint is tried again automatically.
        if endpoint.health.probe.is_some() {
            story.facts.push(texts.recovers.to_owned());
            story.next_attempt = endpoint.next_probe_ms.filter(|at_ms| *at_ms > api.now_ms()).map(Timestamp);
        }
        let path = format!("{}/enable", endpoint_path(page, workspace, endpoint));
        let enable = Action { label: page.texts.enable_label(endpoint), path, is_main: true };
        story.action = page.may_write().then_some(enable);
        Ok(story)
    }
}

/// Who disabled an endpoint, if the audit log still says so.
async fn disabled_by(
    api: &Api,
    texts: &Texts,
    workspace: &WorkspaceId,
    endpoint: &Endpoint,
) -> Result<Option<String>, Problem> {
    let rows = api.store.audit_log(Some(workspace), Seek::First, AUDIT_ENTRIES).await?;
    let mut entries = rows.into_iter().map(|row| row.entry);
    let entry = entries
        .find(|entry| entry.action == AuditAction::EndpointDisabled && entry.endpoint.as_ref() == Some(&endpoint.id));
    Ok(entry.map(|AuditEntry { actor, .. }| {
        let token = actor.token.map(|token| format!(" ({token})")).unwrap_or_default();
        format!("{}: {}{token}", texts.audit.who, (texts.audit.actor)(actor.kind))
    }))
}

fn endpoint_path(page: &Page, workspace: &WorkspaceId, endpoint: &Endpoint) -> String {
    format!("{}/workspaces/{workspace}/endpoints/{}", page.base(), endpoint.id)
}

/// Whether the last attempt was the last one of its event.
fn was_dropped(api: &Api, endpoint: &Endpoint) -> bool {
    endpoint.last_attempt.as_ref().is_some_and(|last| last.row.attempt as usize >= attempts_max(api))
}
