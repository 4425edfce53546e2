//! The state of an endpoint in a headline, with the advice of its [`Report`]. Every step of a repair returns to this part of the overview.

use std::cmp::Reverse;

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_api::request::path::EndpointPath;
use recadero_api::workspace::audit_log::AuditFilter;
use recadero_api::{Problem, Service};
use recadero_core::advice::known_answers::location;
use recadero_core::attempts::attempt::Outcome;
use recadero_core::failures::count_causes;
use recadero_core::ids::{EventId, WorkspaceId};
use recadero_core::report::Report;
use recadero_core::report::next_step::NextStep;
use recadero_core::report::state::{State, StateName};
use recadero_core::reporting::audit::{AuditAction, AuditEntry};
use recadero_core::reporting::notice::DisableReason;
use recadero_core::store::records::{Disabled, Endpoint};
use recadero_core::store::seek::Seek;

use super::correction::arrival_check;
use super::diagnosis::Diagnosis;
use super::headline::headline;
use super::missing::Missing;
use super::questions::waiting_limit;
use super::quick_test::{FirstTest, Place, QuickTest};
use super::state::latest_time;
use crate::events::attempt_summary::path_segment;
use crate::layout::page::Page;
use crate::texts::{Text, Texts};
use crate::widgets::timestamp::{Timestamp, duration};
use crate::widgets::webhook_name::WebhookName;
use crate::widgets::{body, result};

/// The number of entries of the audit log, newest first, that may say who disabled an endpoint.
const AUDIT_ENTRIES: usize = 100;

/// The number of other webhooks that are named with their failures. The others are added up.
const NAMED_SHARES_MAX: usize = 20;

/// A part of a page.
#[derive(Template)]
#[template(path = "console/webhooks/story.html")]
pub struct Story {
    texts: &'static Texts,
    state: StateName,
    title: String,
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
        report: &Report,
    ) -> Result<Self, Problem> {
        let path = endpoint_path(page, workspace, endpoint);
        let at = EndpointPath { workspace: workspace.clone(), endpoint: endpoint.id.clone() };
        let diagnosis = Diagnosis::of(service, page, &path, endpoint, report);
        let (title, next) = headline(service, page.texts, endpoint, report);
        let mut story = Self {
            texts: page.texts,
            state: report.state.name(),
            title,
            failure: diagnosis.as_ref().and_then(|_| Failure::of(service, page, &path, endpoint, report)),
            diagnosis,
            facts: Vec::new(),
            times: Vec::new(),
            check: None,
            actions: Vec::new(),
            quota: None,
            missing: Missing::of(page, &at, endpoint, report),
            test: QuickTest::new(service, page, &at, endpoint, report, Place::Overview),
            first_test: None,
        };
        if endpoint.disabled.is_none() && report.missing.dropped > 0 {
            story.facts.extend(report.receiver.accepted_status.map(page.texts.repair.probably_has));
        }
        story.facts.extend(next.map(str::to_owned));
        match endpoint.disabled.filter(|_| report.state != State::Paused) {
            Some(disabled) => story.tell_disabled(service, page, workspace, endpoint, disabled, report).await?,
            None => story.tell_enabled(service, page, &path, endpoint, report),
        }
        if matches!(report.next_step, Some(NextStep::Enable | NextStep::Resend)) {
            story.check = arrival_check(page.texts, report);
        }
        if !page.may_write() {
            story.actions.clear();
        }
        Ok(story)
    }

    /// Whether it may take reading the logs of the quota's window.
    pub fn is_costly(&self) -> bool {
        self.state == StateName::DisabledAutomatically
    }

    fn tell_enabled(&mut self, service: &Service, page: &Page, path: &str, endpoint: &Endpoint, report: &Report) {
        let texts = page.texts;
        self.times.extend(latest_time(texts, endpoint, report));
        match report.next_step {
            Some(NextStep::Test) if self.test.is_none() => {
                if report.state == State::New {
                    self.first_test = FirstTest::new(service, page, path, endpoint);
                }
                if self.first_test.is_none() {
                    let is_main = self.state != StateName::Excluding;
                    self.actions.push(Action {
                        label: texts.overview.send_test,
                        path: format!("{path}/test"),
                        is_main,
                    });
                }
            }
            Some(NextStep::SpeedUp) => {
                self.actions.push(Action {
                    label: texts.speed_up.title,
                    path: format!("{path}/speed-up"),
                    is_main: true,
                });
            }
            _ => {}
        }
        if let State::Excluding { events } = report.state {
            self.facts.push((texts.exclusions.all)(events));
            let is_main = report.next_step.is_none() || report.receiver.latest.is_none();
            self.actions.push(Action { label: texts.exclusions.review, path: format!("{path}/settings"), is_main });
        }
    }

    async fn tell_disabled(
        &mut self,
        service: &Service,
        page: &Page,
        workspace: &WorkspaceId,
        endpoint: &Endpoint,
        Disabled { reason, at_ms }: Disabled,
        report: &Report,
    ) -> Result<(), Problem> {
        let (texts, path) = (&page.texts.overview, endpoint_path(page, workspace, endpoint));
        self.times.push((page.texts.terms.since, Timestamp(at_ms)));
        if let (DisableReason::Unverified, Some(NextStep::ChangeFormat(format))) = (reason, report.next_step) {
            let path = format!("{path}/edit?format={}", format.as_str());
            self.actions.push(Action { label: page.texts.chat.offer_short, path, is_main: true });
        }
        self.actions.push(Action {
            label: page.texts.enable_label(endpoint),
            path: format!("{path}/enable"),
            is_main: report.next_step == Some(NextStep::Enable),
        });
        match reason {
            DisableReason::Quota => {
                // The diagnosis names a webhook that had most of the failures.
                if endpoint.quota_shares.len() > 1 && report.blame.is_none() {
                    self.facts.push(page.texts.repair.shared_quota.to_owned());
                }
                self.quota = Some(ExceededQuota::find(service, page, workspace, endpoint, at_ms).await?);
            }
            DisableReason::Manual => {
                self.facts.push(format!("{} {}", texts.disabled_next, waiting_limit(service, page.texts, endpoint)));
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
        if let State::DisabledAutomatically { recovers: true, .. } = report.state {
            self.facts.push(texts.recovers.to_owned());
            self.times.extend(report.next_attempt_ms.map(|at_ms| (page.texts.terms.next_attempt, Timestamp(at_ms))));
        }
        Ok(())
    }
}

impl Failure {
    fn of(service: &Service, page: &Page, endpoint_path: &str, endpoint: &Endpoint, report: &Report) -> Option<Self> {
        // A receiver with a limit refuses only some requests, so its answer would come and go.
        let attempt = &report.receiver.latest.as_ref().filter(|_| report.state.name() != StateName::Limited)?.attempt;
        let row = &attempt.row;
        let Outcome::Failed(_) = row.outcome else { return None };
        let response = endpoint.config.shown_response(row, page.may_read_payloads());
        let text = match (row.status, location(&response.headers)) {
            (None, _) => (page.texts.remarks)(&row.remarks, &row.detail),
            (Some(_), Some(target)) if report.next_step == Some(NextStep::ChangeUrl) => format!("Location: {target}"),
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
    ) -> Result<Self, Problem> {
        let (texts, rule) = (&page.texts.overview, service.policy.quota);
        let failures = service.recent_failures(workspace, &endpoint.id, at_ms).await?;
        let total = rule.limit + 1;
        let mut facts = vec![(texts.quota_exceeded)(rule.limit, &duration(rule.window))];
        if failures.len() > total as usize {
            facts.push(texts.overlapping.to_owned());
        }
        if endpoint.quota_shares.len() > 1 {
            facts.push(page.texts.quota.shared.to_owned());
            facts.push(describe_shares(service, page, workspace, endpoint).await);
        }
        let error = |(cause, count)| {
            (count, result::failure(page.texts, cause, endpoint.config.timeout_under(&service.policy)))
        };
        Ok(Self { facts, errors: count_causes(&failures).into_iter().map(error).collect() })
    }
}

/// Names the webhooks with their failures: "This webhook 15, /recovering 10".
async fn describe_shares(service: &Service, page: &Page, workspace: &WorkspaceId, endpoint: &Endpoint) -> String {
    let texts = &page.texts.quota;
    let mut shares = endpoint.quota_shares.clone();
    shares.sort_by_key(|(id, failures)| (*id != endpoint.id, Reverse(*failures)));
    let ids: Vec<_> = shares.iter().skip(1).take(NAMED_SHARES_MAX).map(|(id, _)| id.clone()).collect();
    let siblings = service.endpoints_among(page.url_access(), workspace, &ids).await.unwrap_or_default();
    let name = WebhookName::of(endpoint);
    let mut parts = Vec::new();
    let mut unnamed = 0;
    for (id, failures) in shares {
        match siblings.iter().find(|sibling| sibling.id == id) {
            Some(sibling) => parts.push(format!("{} {failures}", WebhookName::of(sibling).text_next_to(&name))),
            None if id == endpoint.id => parts.push(format!("{} {failures}", texts.this_webhook)),
            None => unnamed += failures,
        }
    }
    if unnamed > 0 {
        parts.push(format!("{} {unnamed}", texts.other_webhooks));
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
