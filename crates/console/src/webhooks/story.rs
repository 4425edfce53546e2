//! The state of an endpoint in a headline, with its [`Advice`]. Every step of a repair returns to this part of the overview.

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_api::endpoints::health::{Health, HealthState};
use recadero_api::request::path::EndpointPath;
use recadero_api::workspace::audit_log::AuditFilter;
use recadero_api::{Problem, Service};
use recadero_core::advice::cause::Cause;
use recadero_core::advice::known_answers::location;
use recadero_core::advice::next_step::NextStep;
use recadero_core::attempts::attempt::Outcome;
use recadero_core::failures::{Advice, QuotaShares, count_causes};
use recadero_core::ids::{EventId, WorkspaceId};
use recadero_core::reporting::audit::{AuditAction, AuditEntry};
use recadero_core::reporting::notice::DisableReason;
use recadero_core::store::records::{Consequence, Disabled, Endpoint};
use recadero_core::store::seek::Seek;

use super::correction::arrival_check;
use super::diagnosis::Diagnosis;
use super::missing::Missing;
use super::questions::waiting_limit;
use super::quick_test::{FirstTest, Place, QuickTest};
use super::state::{State, may_have_expired};
use crate::events::attempt_summary::path_segment;
use crate::layout::page::Page;
use crate::texts::{Text, Texts};
use crate::widgets::timestamp::{Timestamp, duration};
use crate::widgets::webhook_name::WebhookName;
use crate::widgets::{body, result};

/// The number of entries of the audit log, newest first, that may say who disabled an endpoint.
const AUDIT_ENTRIES: usize = 100;

/// The headline counts the waiting events once the oldest has waited for this long.
const BACKLOG_AGE_MIN_MS: u64 = 10_000;

/// A part of a page.
#[derive(Template)]
#[template(path = "console/webhooks/story.html")]
pub struct Story {
    texts: &'static Texts,
    state: State,
    title: String,
    /// Whether the headline says that the webhook works, but does not catch up.
    is_behind: bool,
    step: Option<NextStep>,
    diagnosis: Option<Diagnosis>,
    /// The attempt that the diagnosis is about, if it has failed.
    failure: Option<Failure>,
    /// What else the owner should know, such as what happens next.
    facts: Vec<String>,
    /// Times that belong to the state, and what they mean.
    times: Vec<(Text, Timestamp)>,
    /// What the owner must check before *Enable* or *Resend*.
    check: Option<String>,
    actions: Vec<Action>,
    quota: Option<ExceededQuota>,
    missing: Missing,
    /// With it, the page shows the steps of a repair: what went wrong, *Test*, and *Enable* or *Resend*.
    test: Option<QuickTest>,
    first_test: Option<FirstTest>,
}

/// The template escapes its values.
impl HtmlSafe for Story {}

struct Failure {
    /// The result in a few words.
    label: String,
    /// What the receiver wrote, or what the log says about an attempt without a response.
    text: String,
    /// Whether the user may not read the response.
    is_hidden: bool,
    /// The page of the attempt.
    path: String,
}

/// Leads to the page where the owner can do something.
struct Action {
    label: Text,
    path: String,
    is_main: bool,
}

/// The failures for which an endpoint was disabled.
struct ExceededQuota {
    facts: Vec<String>,
    /// The most frequent errors.
    errors: Vec<(u32, String)>,
}

impl Story {
    pub async fn tell(
        service: &Service,
        page: &Page,
        workspace: &WorkspaceId,
        endpoint: &Endpoint,
        state: State,
    ) -> Result<Self, Problem> {
        let path = endpoint_path(page, workspace, endpoint);
        let at = EndpointPath { workspace: workspace.clone(), endpoint: endpoint.id.clone() };
        let advice = service.advice(page.url_access(), workspace, endpoint).await;
        let missing = Missing::find(service, page, &at, endpoint, &advice).await?;
        let diagnosis = Diagnosis::of(service, page, &path, endpoint, &advice);
        let mut story = Self {
            texts: page.texts,
            state,
            title: String::new(),
            is_behind: false,
            step: advice.next_step(),
            failure: diagnosis.as_ref().and_then(|_| Failure::of(service, page, &path, endpoint, &advice)),
            diagnosis,
            facts: Vec::new(),
            times: Vec::new(),
            check: None,
            actions: Vec::new(),
            quota: None,
            missing,
            test: QuickTest::new(service, page, &at, endpoint, &advice, Place::Overview),
            first_test: None,
        };
        match endpoint.disabled.filter(|_| state != State::Paused) {
            Some(disabled) => {
                story.tell_disabled(service, page, workspace, endpoint, disabled, advice.shares.as_ref()).await?;
            }
            None => story.tell_enabled(service, page, &path, endpoint, &advice),
        }
        if matches!(story.step, Some(NextStep::Enable | NextStep::Resend)) {
            story.check = arrival_check(page.texts, &advice);
        }
        if state == State::Excluding {
            let (texts, counts) = (&page.texts.exclusions, service.condition_counts(workspace, &endpoint.id).await?);
            story.facts.push((texts.all)(counts.excluded));
            let is_main = story.step.is_none() || advice.latest.is_none();
            story.actions.push(Action { label: texts.review, path: format!("{path}/settings"), is_main });
        }
        if !page.may_write() {
            story.actions.clear();
        }
        Ok(story)
    }

    /// Says that the webhook does not catch up, unless the headline names another problem.
    pub fn tell_behind(&mut self) {
        if matches!(self.state, State::Healthy | State::Behind) {
            self.texts.overview.behind.clone_into(&mut self.title);
            self.is_behind = true;
        }
    }

    /// Whether its main button leads to *Speed up deliveries*.
    pub fn offers_speed_up(&self) -> bool {
        self.step == Some(NextStep::SpeedUp)
    }

    /// The number of lost events that the receiver may still lack.
    pub fn lost_events(&self) -> u64 {
        self.missing.lost.as_ref().map_or(0, |lost| lost.events)
    }

    /// Whether it may take reading the logs of the quota's window.
    pub fn is_costly(&self) -> bool {
        self.state == State::DisabledAutomatically
    }

    fn tell_enabled(&mut self, service: &Service, page: &Page, path: &str, endpoint: &Endpoint, advice: &Advice) {
        let texts = &page.texts.overview;
        let missing = (texts.missing)(endpoint.dropped.missed());
        let not_counted = (texts.not_counted)(endpoint.dropped.missed());
        let catching_up = (texts.catching_up)(endpoint.backlog_events);
        let has_backlog = endpoint.oldest_ms.is_some_and(|at_ms| at_ms + BACKLOG_AGE_MIN_MS < service.now_ms())
            || Health::of(endpoint, service).state == HealthState::Starting;
        let needs_repair = advice.cause().is_some_and(Cause::needs_repair);
        let is_swallowed = needs_repair && advice.is_delivery_doubtful() && advice.is_under_repair();
        let has_failed_test = advice.state.is_tested && needs_repair;
        let has_passed_test = advice.state.is_tested
            && !advice.state.has_changed
            && advice.latest.as_ref().is_some_and(|(test, _)| test.row.outcome == Outcome::Delivered);
        let (title, next) = match self.state {
            _ if is_swallowed => (texts.swallowed, None),
            State::New | State::Healthy | State::Dropped if has_failed_test => (texts.test_failed, None),
            State::New if may_have_expired(service, endpoint) => (texts.quiet, Some(texts.new_next)),
            State::New => (texts.new, Some(texts.new_next)),
            State::Behind => (catching_up.as_str(), None),
            State::Healthy if has_backlog => (catching_up.as_str(), None),
            State::Healthy => (texts.healthy, None),
            State::Dropped if self.lost_events() > 0 => (texts.missing_some, Some(texts.missing_next)),
            State::Dropped if advice.accepted_status.is_some() => (not_counted.as_str(), Some(texts.not_counted_next)),
            State::Dropped => (missing.as_str(), Some(texts.missing_next)),
            State::Excluding => (page.texts.exclusions.title, None),
            State::Postponed => (texts.postponed, Some(texts.postponed_next)),
            State::Retrying | State::Failing if has_passed_test && advice.is_delivery_doubtful() => {
                (texts.web_page, None)
            }
            State::Retrying | State::Failing if has_passed_test => (texts.test_passed, None),
            State::Retrying => (texts.retrying, None),
            State::Failing if endpoint.health.probe.is_some() => {
                (texts.unavailable, (endpoint.backlog_events > 0).then_some(texts.unavailable_next))
            }
            State::Failing if has_dropped_last(endpoint) => (texts.dropped, None),
            State::Failing => (texts.failed, None),
            State::DisabledAutomatically | State::DisabledManually | State::Unverified => {
                (texts.disabled_manually, None)
            }
            State::Paused => (texts.paused, Some(texts.paused_next)),
        };
        title.clone_into(&mut self.title);
        if endpoint.dropped.missed() > 0 {
            self.facts.extend(advice.accepted_status.map(page.texts.repair.probably_has));
        }
        self.facts.extend(next.map(str::to_owned));
        match (&endpoint.last_attempt, self.state) {
            (_, State::Behind) if self.failure.is_some() => self.add_next_attempt(service, endpoint.next_probe_ms),
            (Some(last), State::Healthy | State::Behind | State::Dropped) => {
                self.times.push((page.texts.state.last_delivery, Timestamp(last.at_ms)));
            }
            (Some(last), State::Retrying | State::Failing) => {
                let retry_ms = last.next_attempt_ms.filter(|_| endpoint.backlog_events > 0);
                self.add_next_attempt(service, endpoint.next_probe_ms.or(retry_ms));
            }
            _ => {}
        }
        if has_failed_test || is_swallowed {
            self.state = State::Failing;
        }
        match self.step {
            Some(NextStep::Test) if self.test.is_none() => {
                if self.state == State::New {
                    self.first_test = FirstTest::new(service, page, path, endpoint);
                }
                if self.first_test.is_none() {
                    let is_main = self.state != State::Excluding;
                    self.actions.push(Action { label: texts.send_test, path: format!("{path}/test"), is_main });
                }
            }
            Some(NextStep::SpeedUp) => {
                let label = page.texts.speed_up.title;
                self.actions.push(Action { label, path: format!("{path}/speed-up"), is_main: true });
            }
            _ => {}
        }
    }

    async fn tell_disabled(
        &mut self,
        service: &Service,
        page: &Page,
        workspace: &WorkspaceId,
        endpoint: &Endpoint,
        Disabled { reason, at_ms }: Disabled,
        shares: Option<&QuotaShares>,
    ) -> Result<(), Problem> {
        let (texts, path) = (&page.texts.overview, endpoint_path(page, workspace, endpoint));
        let (title, next) = match reason {
            DisableReason::Quota => (texts.disabled_by_quota, None),
            DisableReason::Gone if endpoint.config.format.is_chat() => (page.texts.chat.disabled, None),
            DisableReason::Gone => (texts.disabled_by_gone, None),
            DisableReason::Exhausted => (texts.disabled_by_event, None),
            DisableReason::Manual => (texts.disabled_manually, None),
            DisableReason::Unverified => (texts.unverified, Some(texts.unverified_next)),
        };
        title.clone_into(&mut self.title);
        self.facts.extend(next.map(str::to_owned));
        self.times.push((page.texts.terms.since, Timestamp(at_ms)));
        if let (DisableReason::Unverified, Some(NextStep::ChangeFormat(format))) = (reason, self.step) {
            let path = format!("{path}/edit?format={}", format.as_str());
            self.actions.push(Action { label: page.texts.chat.offer_short, path, is_main: true });
        }
        self.actions.push(Action {
            label: page.texts.enable_label(endpoint),
            path: format!("{path}/enable"),
            is_main: self.step == Some(NextStep::Enable),
        });
        match reason {
            DisableReason::Quota => {
                // The diagnosis names a main sibling.
                if shares.is_some_and(|shares| shares.is_partial && shares.main_sibling().is_none()) {
                    self.facts.push(page.texts.repair.shared_quota.to_owned());
                }
                self.quota = Some(ExceededQuota::find(service, page, workspace, endpoint, at_ms, shares).await?);
            }
            DisableReason::Manual => {
                self.facts.push(format!("{} {}", texts.disabled_next, waiting_limit(service, page.texts)));
                self.facts.extend(disabled_by(service, page.texts, workspace, endpoint).await?);
            }
            DisableReason::Exhausted => {
                if let Some(held) = held_event(service, workspace, endpoint, at_ms).await? {
                    self.facts.push(texts.disabled_by_event_next.to_owned());
                    let path = format!("{path}/events/{}/skip", path_segment(&held));
                    self.actions.push(Action { label: texts.skip, path, is_main: false });
                }
            }
            DisableReason::Gone | DisableReason::Unverified => {}
        }
        // The endpoint is tried again automatically.
        if endpoint.health.probe.is_some() {
            self.facts.push(texts.recovers.to_owned());
            self.add_next_attempt(service, endpoint.next_probe_ms);
        }
        Ok(())
    }

    fn add_next_attempt(&mut self, service: &Service, at_ms: Option<u64>) {
        let future_ms = at_ms.filter(|at_ms| *at_ms > service.now_ms());
        self.times.extend(future_ms.map(|at_ms| (self.texts.terms.next_attempt, Timestamp(at_ms))));
    }
}

impl Failure {
    fn of(service: &Service, page: &Page, endpoint_path: &str, endpoint: &Endpoint, advice: &Advice) -> Option<Self> {
        let (attempt, _) = advice.latest.as_ref()?;
        let row = &attempt.row;
        let Outcome::Failed(_) = row.outcome else { return None };
        let response = endpoint.config.shown_response(row, page.may_read_payloads());
        let text = match (row.status, location(&response.headers)) {
            (None, _) => (page.texts.remarks)(&row.remarks, &row.detail),
            (Some(_), Some(target)) if advice.next_step() == Some(NextStep::ChangeUrl) => format!("Location: {target}"),
            (Some(_), _) => response.body,
        };
        Some(Self {
            label: result::label(page.texts, row, endpoint.config.timeout_under(&service.policy)),
            text: body::format_text(text.trim()).text,
            is_hidden: response.is_hidden,
            path: format!("{endpoint_path}/events/{}?attempt={}", path_segment(&row.event_id), attempt.number),
        })
    }
}

impl ExceededQuota {
    /// `at_ms` is the time at which the endpoint was disabled.
    async fn find(
        service: &Service,
        page: &Page,
        workspace: &WorkspaceId,
        endpoint: &Endpoint,
        at_ms: u64,
        shares: Option<&QuotaShares>,
    ) -> Result<Self, Problem> {
        let (texts, rule) = (&page.texts.overview, service.policy.quota);
        let failures = service.recent_failures(workspace, &endpoint.id, at_ms).await?;
        let total = rule.limit + 1;
        let mut facts = vec![(texts.quota_exceeded)(rule.limit, &duration(rule.window))];
        if failures.len() > total as usize {
            facts.push(texts.overlapping.to_owned());
        }
        if let Some(shares) = shares.filter(|shares| !shares.siblings.is_empty() || shares.others > 0) {
            facts.push(page.texts.quota.shared.to_owned());
            facts.push(describe_shares(page.texts, endpoint, shares));
        }
        let error = |(cause, count)| {
            (count, result::failure(page.texts, cause, endpoint.config.timeout_under(&service.policy)))
        };
        Ok(Self { facts, errors: count_causes(&failures).into_iter().map(error).collect() })
    }
}

/// Names the webhooks with their failures: "This webhook 15, /recovering 10".
fn describe_shares(texts: &Texts, endpoint: &Endpoint, shares: &QuotaShares) -> String {
    let name = WebhookName::of(endpoint);
    let mut parts = vec![format!("{} {}", texts.quota.this_webhook, shares.own)];
    for (sibling, failures) in &shares.siblings {
        parts.push(format!("{} {failures}", WebhookName::of(sibling).text_next_to(&name)));
    }
    if shares.others > 0 {
        parts.push(format!("{} {}", texts.quota.other_webhooks, shares.others));
    }
    parts.join(", ")
}

/// The event whose last attempt disabled an endpoint at `at_ms`, unless it has been skipped since.
async fn held_event(
    service: &Service,
    workspace: &WorkspaceId,
    endpoint: &Endpoint,
    at_ms: u64,
) -> Result<Option<EventId>, Problem> {
    let failures = service.recent_failures(workspace, &endpoint.id, at_ms).await?;
    // Other lanes may have failed in the same millisecond, at an earlier attempt.
    let last = failures.into_iter().max_by_key(|failure| (failure.at_ms, failure.row.attempt));
    let Some((event, seq)) = last.map(|failure| (failure.row.event_id, failure.seq)) else { return Ok(None) };
    let located = service.history(workspace).locate_at(&endpoint.id, &event, seq).await?;
    Ok(located.and_then(|located| located.place).map(|_| event))
}

/// Who disabled an endpoint, if the audit log still says so.
async fn disabled_by(
    service: &Service,
    texts: &Texts,
    workspace: &WorkspaceId,
    endpoint: &Endpoint,
) -> Result<Option<String>, Problem> {
    let rows = service.audit_log(Some(workspace), &AuditFilter::default(), Seek::First, AUDIT_ENTRIES).await?;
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

/// Whether the last attempt has dropped its event.
fn has_dropped_last(endpoint: &Endpoint) -> bool {
    endpoint.last_attempt.as_ref().is_some_and(|last| last.consequence() == Some(Consequence::Dropped))
}
