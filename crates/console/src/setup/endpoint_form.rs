//! The form that adds or edits a webhook. It validates with the rules of the API, and checks the URL as the user types.
//!
//! A form that cannot be saved returns with its input, also if its session was replaced or somebody else has saved the webhook.
//! So does one that the language button has sent.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use askama::Template;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use axum::routing::{get, post};
use axum::{Extension, Router};
use recadero_api::endpoints::Depth;
use recadero_api::endpoints::create::Create;
use recadero_api::request::conditional::IfMatch;
use recadero_api::request::fields::LANES_MAX;
use recadero_api::request::idempotency::IdempotencyKey;
use recadero_api::request::page::Params;
use recadero_api::request::path::{EndpointPath, WorkspacePath};
use recadero_api::serve::changes::Change;
use recadero_api::{Caller, Code, Errors, Problem, ProblemReason, Service};
use recadero_core::advice::known_answers::is_unsupported_chat;
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::report::next_step::NextStep;
use recadero_core::routing::conditions::Conditions;
use recadero_core::settings::body_format::BodyFormat;
use recadero_core::settings::subscription::ALL_EVENTS;
use recadero_core::settings::success::SuccessRule;
use recadero_core::store::records::{Config, Endpoint};
use recadero_core::webhook::custom_headers::CUSTOM_HEADERS_MAX;
use uuid::Uuid;

use self::conditions::ConditionForm;
use self::errors::FormErrors;
use self::fields::Fields;
use self::moving::{Answer, Question};
use self::refusal::Refusal;
use self::suggestions::Suggestions;
use super::after_last_attempt::AfterLastAttempt;
use super::chat::{ChatValues, Preview};
use super::client_certificate::CertificateFields;
use super::condition_warnings::FormWarnings;
use super::local_url::{self, LocalUrl};
use super::new_endpoint;
use super::receiver_auth::AuthFields;
use crate::access::form::{FormData, Submission};
use crate::layout::flash::Flash;
use crate::layout::language;
use crate::layout::page::{Breadcrumb, Page, show, show_as};
use crate::layout::problem::{self, explain};
use crate::texts::{Text, Texts};
use crate::webhooks::questions::endpoint_path;
use crate::widgets::event_names;
use crate::widgets::event_names::{Choice, Subject};
use crate::widgets::rate::RateFields;
use crate::widgets::timestamp::duration;

pub mod conditions;
mod errors;
mod fields;
mod merge;
mod moving;
mod refusal;
mod suggestions;

#[derive(Template)]
#[template(path = "console/setup/endpoint_form.html")]
struct Form {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    title: Text,
    /// The statuses that count as delivered.
    statuses: String,
    /// `None` if the operator does not let owners choose them.
    success_hint: Option<String>,
    /// The time limit of an attempt.
    timeout: String,
    timeout_hint: String,
    /// Where the form is posted.
    action: String,
    cancel: String,
    /// The path below which parts of the form are checked and loaded.
    endpoints: String,
    preview: Preview,
    key: FormKey,
    fields: Fields,
    has_all_events: bool,
    other_events: Option<String>,
    /// The types that the webhook subscribes to, and that have left the catalogue.
    retired_events: Vec<String>,
    subjects: Vec<Subject>,
    is_long_catalogue: bool,
    local: Option<LocalUrl>,
    moving: Option<Question>,
    /// The workspace's plan, which may lack some event types.
    plan: String,
    lanes_max: u16,
    headers_max: usize,
    auth: AuthFields,
    certificate: CertificateFields,
    rate: RateFields,
    after_last_attempt: AfterLastAttempt,
    /// Whether endpoints can be enabled automatically.
    can_recover: bool,
    recovers_by_default: bool,
    suggestions: Suggestions,
    warnings: FormWarnings,
    refusal: Refusal,
    errors: FormErrors,
}

impl Form {
    fn why_url_is_fixed(&self) -> String {
        (self.texts.problems.problem)(&ProblemReason::UrlNeedsPayloads)
    }

    /// Whether a type has a condition, so that the form must have its fields. A missing field removes a condition.
    fn has_condition(&self, choice: &Choice) -> bool {
        self.fields.conditions.get(&choice.event_type).is_some_and(|condition| !condition.is_empty())
    }

    /// Whether a subject has something that is selected or set.
    fn is_in_use(&self, subject: &Subject) -> bool {
        subject.wildcard.as_ref().is_some_and(|wildcard| self.fields.events.contains(wildcard))
            || subject.choices.iter().any(|choice| choice.is_selected || self.has_condition(choice))
    }
}

/// The options of one type of a long catalogue, as a part of the form.
#[derive(Template)]
#[template(path = "console/setup/event_options.html")]
struct TypeOptions {
    page: Page,
    texts: &'static Texts,
    endpoints: String,
    choice: Choice,
    fields: Fields,
    suggestions: Suggestions,
    warnings: FormWarnings,
    errors: FormErrors,
}

/// The hidden field `key`, which protects against sending the form twice or overwriting another change.
enum FormKey {
    /// The idempotency key of a new endpoint.
    Idempotency(String),
    /// The version of the endpoint that the form shows, with the [digests](merge::digests) of its settings.
    Version { endpoint: EndpointId, version: u64, digests: String },
}

impl FormKey {
    fn endpoint(&self) -> Option<&EndpointId> {
        match self {
            Self::Idempotency(_) => None,
            Self::Version { endpoint, .. } => Some(endpoint),
        }
    }

    fn digests(&self) -> Option<&str> {
        match self {
            Self::Idempotency(_) => None,
            Self::Version { digests, .. } => Some(digests),
        }
    }
}

impl fmt::Display for FormKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Idempotency(key) => f.write_str(key),
            Self::Version { version, .. } => write!(f, "{version}"),
        }
    }
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new()
        .route("/console/workspaces/{workspace}/endpoints/new", get(show_empty).post(add))
        .route("/console/workspaces/{workspace}/endpoints/check", post(check_url))
        .route("/console/workspaces/{workspace}/endpoints/options", get(show_options))
        .route("/console/workspaces/{workspace}/endpoints/{endpoint}/edit", get(show_current).post(edit))
}

async fn show_empty(
    page: Page,
    WorkspacePath(workspace): WorkspacePath,
    State(service): State<Arc<Service>>,
) -> Result<Response, Problem> {
    service.require_plan(&workspace).await?;
    let page = page.in_workspace(&service, &workspace).await?;
    let conditions = ConditionForm::of(&service.event_types, &Conditions::default());
    // Without known types, there are none to select.
    let events = service.event_types.iter().next().map_or_else(|| vec![ALL_EVENTS.to_owned()], |_| Vec::new());
    let recover = service.policy.recover_by_default;
    let fields = Fields { lanes: "1".to_owned(), events, conditions, recover, ..Fields::default() };
    show_add_form(&service, page, &workspace, fields, new_idempotency_key(), Refusal::default()).await
}

async fn add(
    page: Page,
    WorkspacePath(workspace): WorkspacePath,
    State(service): State<Arc<Service>>,
    Extension(change): Extension<Change>,
    Submission { form, is_of_other_session }: Submission,
) -> Result<Response, Problem> {
    let page = page.in_workspace(&service, &workspace).await?;
    let mut fields = Fields::from_form(&service.event_types, &form);
    fields.chat = ChatValues::from_form(&form, true);
    fields.prefer_typed_events(&service.event_types, false);
    let idempotency_key =
        Uuid::parse_str(form.get("key")).map_or_else(|_| new_idempotency_key(), |key| key.to_string());
    if is_of_other_session {
        let refusal = Refusal::of_outdated(page.texts, &mut fields, is_of_other_session);
        return show_add_form(&service, page, &workspace, fields, idempotency_key, refusal).await;
    }
    if language::is_requested_by_form(&page) {
        let refusal = Refusal::of_other_language(page.texts, &fields);
        return show_add_form(&service, page, &workspace, fields, idempotency_key, refusal).await;
    }
    let mut errors = Errors::default();
    errors.check(local_url::check_name(&service, &fields.url));
    if fields.chat.is_asked {
        errors.check(Err::<(), _>(problem::with_field(Code::InvalidBody, "format", ProblemReason::FormatNotChosen)));
    }
    let create =
        Create::from(fields.to_patch(&Fields::default(), can_recover(&service) || fields.recover, &mut errors));
    let created = match errors.finish() {
        Ok(()) => {
            let key = IdempotencyKey(Some(idempotency_key.clone()));
            change.make(&service, &workspace, service.create_endpoint(&workspace, &key, create)).await
        }
        Err(problem) => Err(with_errors_of(problem, service.new_config(create))),
    };
    match created {
        Ok((endpoint, _)) => {
            new_endpoint::redirect(&service, &page, &EndpointPath { workspace, endpoint: endpoint.id }).await
        }
        // The user went back, changed the form and sent it again. It gets a new key, so the next attempt succeeds.
        Err(problem) if problem.field() == Some("Idempotency-Key") => {
            let refusal = Refusal::of_problem(page.texts, &fields, problem.with_reason(ProblemReason::FormAlreadyUsed));
            show_add_form(&service, page, &workspace, fields, new_idempotency_key(), refusal).await
        }
        Err(problem) => {
            let refusal = Refusal::of_problem(page.texts, &fields, problem);
            show_add_form(&service, page, &workspace, fields, idempotency_key, refusal).await
        }
    }
}

/// Adds the errors that the API would find to those of the form, so that the user sees all of them.
fn with_errors_of<T>(problem: Problem, checked: Result<T, Problem>) -> Problem {
    match checked {
        Ok(_) => problem,
        Err(others) => problem.and(others),
    }
}

async fn show_current(
    page: Page,
    at: EndpointPath,
    State(service): State<Arc<Service>>,
    params: Params,
) -> Result<Response, Problem> {
    page.require_write()?;
    let endpoint = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?;
    let back = way_back(&service, &page, &at, &endpoint).await;
    let config = endpoint.config;
    let page = page.in_workspace(&service, &at.workspace).await?;
    let mut fields = Fields::from_config(&service.event_types, &config);
    if let Some(offered) = params.get("format").and_then(BodyFormat::parse) {
        fields.chat.format = Some(offered);
    }
    show_edit_form(&service, page, (&at, &back), fields, &config, Refusal::default()).await
}

async fn edit(
    page: Page,
    at: EndpointPath,
    State(service): State<Arc<Service>>,
    Extension(caller): Extension<Caller>,
    Extension(change): Extension<Change>,
    Submission { form, is_of_other_session }: Submission,
) -> Result<Response, Problem> {
    let mut fields = Fields::from_form(&service.event_types, &form);
    let endpoint = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?;
    let back = way_back(&service, &page, &at, &endpoint).await;
    let mut current = endpoint.config;
    fields.prefer_typed_events(&service.event_types, current.events.iter().any(|event| event.as_str() != ALL_EVENTS));
    let version: u64 = form.get("key").parse().unwrap_or_default();
    let mut is_overtaken = version != current.version;
    let mut problem = None;
    let is_translated = language::is_requested_by_form(&page);
    if !is_of_other_session && !is_overtaken && !is_translated {
        match save(&service, &caller, &change, &at, &fields, &current).await {
            Ok(()) if still_needs_other_url(&service, &page, &at).await => {
                let test = format!("{}/test", endpoint_path(&at));
                return Ok(Flash::warning(page.texts.repair.same_url).redirect(&page, &test));
            }
            Ok(()) => return Ok(Flash::success(page.texts.endpoint_form.saved).redirect(&page, &back)),
            Err(refused) if refused.status() == StatusCode::NOT_FOUND => return Err(refused),
            // The other change came while this one was being saved.
            Err(refused) if refused.status() == StatusCode::PRECONDITION_FAILED => {
                current = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?.config;
                is_overtaken = true;
            }
            Err(refused) => problem = Some(refused),
        }
    }
    let mut fields = fields.with_current_secrets(&current);
    let mut refusal = match problem {
        Some(problem) => Refusal::of_problem(page.texts, &fields, problem),
        None if is_of_other_session || is_overtaken => {
            Refusal::of_outdated(page.texts, &mut fields, is_of_other_session)
        }
        None => Refusal::of_other_language(page.texts, &fields),
    };
    if is_overtaken {
        let saved = Fields::from_config(&service.event_types, &current);
        refusal.conflict =
            Some(merge::merge(page.texts, &service.event_types, form.get("opened"), &mut fields, &saved));
    }
    let page = page.in_workspace(&service, &at.workspace).await?;
    show_edit_form(&service, page, (&at, &back), fields, &current, refusal).await
}

/// Changes an endpoint, if it still has this configuration.
async fn save(
    service: &Service,
    caller: &Caller,
    change: &Change,
    at: &EndpointPath,
    fields: &Fields,
    current: &Config,
) -> Result<(), Problem> {
    let mut errors = Errors::default();
    errors.check(local_url::check_name(service, &fields.url));
    let saved = Fields::from_config(&service.event_types, current);
    let mut patch = fields.to_patch(&saved, can_recover(service), &mut errors);
    if fields.move_answer == Some(Answer::Remove)
        && let Some(credentials) = patch.moving_credentials(current)
    {
        patch.remove_credentials(credentials);
    }
    errors.finish().map_err(|problem| with_errors_of(problem, service.parse_patch(&patch, Some(current))))?;
    let known = IfMatch::version(current.version);
    change
        .make(service, &at.workspace, service.update_endpoint(caller, &at.workspace, &at.endpoint, &known, patch))
        .await?;
    Ok(())
}

/// Whether the overview would lead back to the form. That happens if the owner has changed nothing, perhaps because the URL
/// works again, which only a test can show.
async fn still_needs_other_url(service: &Service, page: &Page, at: &EndpointPath) -> bool {
    let Ok(endpoint) = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await else { return false };
    service.report(page.url_access(), &at.workspace, &endpoint, Depth::List).await.next_step
        == Some(NextStep::ChangeUrl)
}

/// The page that follows the form of an endpoint, below the console's path. A repair continues on the overview.
async fn way_back(service: &Service, page: &Page, at: &EndpointPath, endpoint: &Endpoint) -> String {
    let is_repair = endpoint.disabled.is_some()
        || service.report(page.url_access(), &at.workspace, endpoint, Depth::List).await.is_under_repair();
    if is_repair { endpoint_path(at) } else { format!("{}/settings", endpoint_path(at)) }
}

/// Validates the URL as the user types. Responds with a fragment for the space below the field.
async fn check_url(
    page: Page,
    WorkspacePath(workspace): WorkspacePath,
    State(service): State<Arc<Service>>,
    Submission { form, .. }: Submission,
) -> Result<Response, Problem> {
    let url = form.get("url");
    if let Some(local) = LocalUrl::find(&service, page.texts, &workspace, url).await? {
        return Ok(show(&local));
    }
    if let Some(question) = moving_question(&service, &page, &workspace, &form).await {
        return Ok(show(&question));
    }
    let (class, text) = match recadero_api::request::fields::url(&service.guard, url) {
        _ if url.is_empty() => ("hint", String::new()),
        Ok(_) if is_unsupported_chat(url) => ("field-error", page.texts.chat.unsupported.to_owned()),
        Ok(_) if ChatValues::from_form(&form, true).is_asked => {
            ("field-question", (page.texts.problems.problem)(&ProblemReason::FormatNotChosen))
        }
        Ok(_) => ("field-good", page.texts.endpoint_form.url_valid.to_owned()),
        Err(problem) => ("field-error", explain(page.texts, &problem).text),
    };
    Ok(show(&UrlCheck { class, text }))
}

/// The question for a form that edits a webhook, if its URL is valid.
async fn moving_question(service: &Service, page: &Page, workspace: &WorkspaceId, form: &FormData) -> Option<Question> {
    let id = Some(form.get("endpoint")).filter(|id| !id.is_empty()).map(EndpointId::trusted)?;
    recadero_api::request::fields::url(&service.guard, form.get("url")).ok()?;
    let current = service.endpoint_for(page.url_access(), workspace, &id).await.ok()?.config;
    // An earlier answer was about another URL.
    let fields = Fields { move_answer: None, ..Fields::from_form(&service.event_types, form) };
    Question::of(page.texts, &service.event_types, &fields, &current)
}

async fn show_options(
    page: Page,
    WorkspacePath(workspace): WorkspacePath,
    State(service): State<Arc<Service>>,
    params: Params,
) -> Result<Response, Problem> {
    let (texts, types) = (page.texts, &service.event_types);
    let mut choices = event_names::choices(texts, types, &[]).into_iter();
    let choice = choices.find(|choice| Some(choice.event_type.as_str()) == params.get("event_type"));
    Ok(show(&TypeOptions {
        texts,
        endpoints: format!("{}/workspaces/{workspace}/endpoints", page.base()),
        choice: choice.ok_or_else(crate::page_not_found)?.with_sample(types),
        fields: Fields { conditions: ConditionForm::of(types, &Conditions::default()), ..Fields::default() },
        suggestions: Suggestions::find(&service, &page, &workspace, None).await,
        warnings: FormWarnings::default(),
        errors: FormErrors::default(),
        page,
    }))
}

#[derive(Template)]
#[template(source = r#"<span class="{{ class }}">{{ text }}</span>"#, ext = "html")]
struct UrlCheck {
    class: &'static str,
    text: String,
}

async fn show_add_form(
    service: &Service,
    page: Page,
    workspace: &WorkspaceId,
    fields: Fields,
    idempotency_key: String,
    refusal: Refusal,
) -> Result<Response, Problem> {
    let title = page.texts.webhooks.add;
    let cancel = format!("{}/workspaces/{workspace}", page.base());
    let action = format!("{cancel}/endpoints/new");
    let key = FormKey::Idempotency(idempotency_key);
    show_form(service, page, workspace, title, (action, cancel), key, fields, None, refusal).await
}

async fn show_edit_form(
    service: &Service,
    page: Page,
    (at, back): (&EndpointPath, &str),
    fields: Fields,
    current: &Config,
    refusal: Refusal,
) -> Result<Response, Problem> {
    let title = page.texts.endpoint_form.edit;
    let path = format!("{}{}", page.base(), endpoint_path(at));
    let (action, cancel) = (format!("{path}/edit"), format!("{}{back}", page.base()));
    let digests = merge::digests(&service.event_types, &Fields::from_config(&service.event_types, current));
    let key = FormKey::Version { endpoint: at.endpoint.clone(), version: current.version, digests };
    let moving = Question::of(page.texts, &service.event_types, &fields, current);
    show_form(service, page, &at.workspace, title, (action, cancel), key, fields, moving, refusal).await
}

#[allow(clippy::too_many_arguments)]
async fn show_form(
    service: &Service,
    page: Page,
    workspace: &WorkspaceId,
    title: Text,
    (action, cancel): (String, String),
    key: FormKey,
    fields: Fields,
    moving: Option<Question>,
    refusal: Refusal,
) -> Result<Response, Problem> {
    let plan = service.plan(workspace).await?;
    let texts = page.texts;
    let status = refusal.status();
    let problem = refusal.problem.as_ref();
    let longest = service.policy.longest_timeout();
    let timeout = match fields.parse_timeout() {
        Some(seconds @ 1..) => Duration::from_secs(seconds.into()).min(longest),
        _ => service.policy.timeout,
    };
    let types = &service.event_types;
    let is_long_catalogue = event_names::is_long_catalogue(types);
    let mut subjects = event_names::by_subject(texts, types, &fields.events);
    let mut wildcards = Vec::new();
    for subject in &mut subjects {
        if is_long_catalogue {
            wildcards.extend(subject.wildcard.as_deref());
        } else {
            subject.choices = subject.choices.drain(..).map(|choice| choice.with_sample(types)).collect();
        }
    }
    let success = match fields.parse_success() {
        Ok(Some(own)) if service.policy.endpoint_success => own,
        _ => service.policy.success,
    };
    let success_hint = (texts.endpoint_form.success_hint)(&(texts.settings.statuses)(service.policy.success));
    let retention = page.workspace.as_ref().map(|workspace| workspace.retention).unwrap_or_default();
    let backlog = service.backlog_rules(retention, fields.chat.format.is_some_and(|format| format.is_chat()));
    let form = Form {
        breadcrumbs: page.breadcrumbs(vec![Breadcrumb::current(title)]),
        texts,
        title,
        statuses: match success {
            SuccessRule::Exactly200 => "200 OK".to_owned(),
            rule => (texts.settings.statuses)(rule),
        },
        success_hint: service.policy.endpoint_success.then_some(success_hint),
        timeout: duration(timeout),
        timeout_hint: (texts.endpoint_form.timeout_hint)(&duration(service.policy.timeout), longest.as_secs()),
        endpoints: format!("{}/workspaces/{workspace}/endpoints", page.base()),
        preview: Preview::of(service, texts, workspace, fields.chat.clone(), &fields.events).await?,
        has_all_events: fields.events.iter().any(|event| event == ALL_EVENTS),
        other_events: fields.other_events(types, &wildcards),
        retired_events: fields.retired_events(types),
        subjects,
        is_long_catalogue,
        local: LocalUrl::find(service, texts, workspace, &fields.url).await?,
        moving,
        plan,
        lanes_max: LANES_MAX,
        headers_max: CUSTOM_HEADERS_MAX,
        auth: AuthFields::new(&page, texts, &fields.auth, problem),
        certificate: CertificateFields::new(&page, texts, &fields.certificate, problem),
        rate: RateFields::new(texts, texts.rate.title, texts.rate.hint, &fields.rate, problem),
        after_last_attempt: AfterLastAttempt::new(texts, service, backlog, fields.on_exhausted),
        can_recover: can_recover(service),
        recovers_by_default: service.policy.recover_by_default,
        errors: problem.map(|problem| FormErrors::new(texts, &service.event_types, problem)).unwrap_or_default(),
        suggestions: Suggestions::find(service, &page, workspace, key.endpoint()).await,
        warnings: FormWarnings::find(texts, types, &fields.conditions),
        page: page.with_form(action.clone()),
        refusal,
        action,
        cancel,
        key,
        fields,
    };
    Ok(show_as(status, &form))
}

/// Whether the operator has endpoints tried again that were disabled automatically.
fn can_recover(service: &Service) -> bool {
    !service.policy.recovery.is_empty()
}

fn new_idempotency_key() -> String {
    Uuid::new_v4().to_string()
}
