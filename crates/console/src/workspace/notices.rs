//! Who gets the notices of a workspace: its e-mail addresses, and URLs of Slack, Microsoft Teams and programs.

use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use recadero_api::request::page::Params;
use recadero_api::request::path::{NoticePath, WorkspacePath};
use recadero_api::workspace::notice_addresses::{AddressStatus, AddressView};
use recadero_api::{Problem, ProblemReason, Service};
use recadero_core::ids::WorkspaceId;
use recadero_core::reporting::notice::Channel;
use recadero_core::settings::policy::MailServer;

use super::addresses::AddressForm;
use crate::access::form::Submission;
use crate::layout::flash::Flash;
use crate::layout::outdated;
use crate::layout::page::{Breadcrumb, Page, show_as};
use crate::layout::problem::explain;
use crate::texts::{Text, Texts};

/// The parameter which says that a form has just made a secret.
const NEW_SECRET: &str = "new_secret";

#[derive(Template)]
#[template(path = "console/workspace/notices.html")]
struct Notices {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    path: String,
    /// The addresses that the platform has set.
    notify: Vec<String>,
    added: Vec<AddressView>,
    /// The form, or why no address can be added.
    address_form: Result<AddressForm, String>,
    may_send_mail: bool,
    lacks_recipients: bool,
    channels: Vec<ChannelForm>,
}

impl Notices {
    /// What became of the link of an address that is not confirmed.
    fn link_state(&self, added: &AddressView) -> Option<Text> {
        let texts = self.texts;
        match added.status {
            AddressStatus::Confirmed => None,
            AddressStatus::LinkWaiting => Some(texts.addresses.link_waiting),
            AddressStatus::LinkSent => Some(texts.addresses.link_sent),
            AddressStatus::LinkFailed => Some(texts.addresses.link_failed),
            AddressStatus::LinkExpired => Some(texts.addresses.link_expired),
            AddressStatus::NoMailServer => Some(texts.notices.no_mail_server),
        }
    }
}

/// A channel with its form.
struct ChannelForm {
    id: &'static str,
    name: Text,
    hint: Text,
    /// The scheme and host of its URL, if it has one.
    url: Option<String>,
    /// A new signing secret.
    secret: Option<String>,
    /// The value of the field, after it was refused.
    value: String,
    error: Option<String>,
}

/// What a form has changed or not.
#[derive(Default)]
struct Change {
    channel: Option<Channel>,
    secret: Option<String>,
    value: String,
    error: Option<Problem>,
    /// The form for an address, after it was refused.
    address_form: Option<AddressForm>,
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new()
        .route("/console/workspaces/{workspace}/notices", get(list))
        .route("/console/workspaces/{workspace}/notices/{channel}", post(set))
        .route("/console/workspaces/{workspace}/notices/{channel}/remove", post(remove))
        .route("/console/workspaces/{workspace}/notices/{channel}/test", post(test))
}

/// Whether nobody gets the notices of a workspace. If that cannot be read, the page that asks is shown without its warning.
pub async fn lacks_recipients(service: &Service, workspace: &WorkspaceId) -> bool {
    has_recipients(service, workspace).await.is_ok_and(|has_recipients| !has_recipients)
}

async fn has_recipients(service: &Service, workspace: &WorkspaceId) -> Result<bool, Problem> {
    if service.policy.mail_server != MailServer::Absent {
        let record = service.workspace(workspace).await?.record;
        if !service.mail_recipients(workspace, &record).await?.is_empty() {
            return Ok(true);
        }
    }
    Ok(!service.notice_urls(workspace).await?.is_empty())
}

/// Shows the page with the form for an address, which has been refused.
pub async fn show_refused_address(
    page: Page,
    service: &Service,
    workspace: &WorkspaceId,
    form: AddressForm,
    problem: Problem,
) -> Result<Response, Problem> {
    show(page, service, workspace, Change { address_form: Some(form), error: Some(problem), ..Change::default() }).await
}

async fn list(
    page: Page,
    WorkspacePath(workspace): WorkspacePath,
    State(service): State<Arc<Service>>,
    params: Params,
) -> Result<Response, Problem> {
    let mut change = Change::default();
    if params.get(NEW_SECRET).is_some() && page.take_single_view(&service, &notices_path(&workspace)).await? {
        change.channel = Some(Channel::Webhook);
        change.secret = service.notice_secret(&workspace).await?;
    }
    show(page, &service, &workspace, change).await
}

async fn set(
    mut page: Page,
    at: NoticePath,
    State(service): State<Arc<Service>>,
    Submission { form, is_of_other_session }: Submission,
) -> Result<Response, Problem> {
    let value = form.get("url").to_owned();
    let channel = Some(at.channel);
    if is_of_other_session {
        page.context.flash = Some(Flash::warning(page.texts.returned_form.other_session));
        let returned = show(page, &service, &at.workspace, Change { channel, value, ..Change::default() }).await?;
        return Ok((StatusCode::FORBIDDEN, returned).into_response());
    }
    match service.set_notice_url(&at.workspace, at.channel, &value).await {
        Ok(set) if set.secret.is_some() => {
            let path = notices_path(&at.workspace);
            page.allow_single_view(&service, &path).await?;
            Ok(page.context.redirect(&format!("{path}?{NEW_SECRET}=1")))
        }
        Ok(_) => Ok(Flash::success(page.texts.notices.saved).redirect(&page, &notices_path(&at.workspace))),
        Err(problem) if problem.field().is_some() => {
            show(page, &service, &at.workspace, Change { channel, value, error: Some(problem), ..Change::default() })
                .await
        }
        Err(problem) => Err(problem),
    }
}

async fn remove(page: Page, at: NoticePath, State(service): State<Arc<Service>>) -> Result<Response, Problem> {
    if !service.remove_notice_url(&at.workspace, at.channel).await? {
        let why = (page.texts.problems.problem)(&ProblemReason::NoticeUrlNotFound);
        return Ok(outdated::redirect(&page, &notices_path(&at.workspace), why));
    }
    Ok(Flash::success(page.texts.notices.removed).redirect(&page, &notices_path(&at.workspace)))
}

async fn test(page: Page, at: NoticePath, State(service): State<Arc<Service>>) -> Result<Response, Problem> {
    let flash = match service.send_test_notice(&at.workspace, at.channel).await {
        Err(problem) => return outdated::redirect_or_fail(&page, &notices_path(&at.workspace), problem),
        Ok(Ok(_)) => Flash::success(page.texts.notices.test_sent),
        Ok(Err(failure)) => {
            Flash::failure((page.texts.notices.test_failed)(&(page.texts.remarks)(&failure.remarks, &failure.detail)))
        }
    };
    Ok(flash.redirect(&page, &notices_path(&at.workspace)))
}

pub fn notices_path(workspace: &WorkspaceId) -> String {
    format!("/workspaces/{workspace}/notices")
}

async fn show(page: Page, service: &Service, workspace: &WorkspaceId, change: Change) -> Result<Response, Problem> {
    let urls = service.notice_urls(workspace).await?;
    let page = page.in_workspace(service, workspace).await?;
    let texts = page.texts;
    let form = |channel: Channel| {
        let is_changed = change.channel == Some(channel);
        let (name, hint) = match channel {
            Channel::Slack => ("Slack", texts.notices.slack_hint),
            Channel::Teams => ("Microsoft Teams", texts.notices.teams_hint),
            _ => (texts.notices.webhook, texts.notices.webhook_hint),
        };
        ChannelForm {
            id: channel.as_str(),
            name,
            hint,
            url: urls.iter().find(|url| url.channel == channel.as_str()).map(|url| url.url.clone()),
            secret: change.secret.clone().filter(|_| is_changed),
            value: if is_changed { change.value.clone() } else { String::new() },
            error: change.error.as_ref().filter(|_| is_changed).map(|problem| explain(texts, problem).text),
        }
    };
    let status = change.error.as_ref().map_or(StatusCode::OK, Problem::status);
    let channels = Channel::WITH_URL.map(form).into();
    let address_form = match service.confirmation_page() {
        Ok(_) => Ok(change.address_form.unwrap_or_else(|| AddressForm::new(&page, workspace))),
        Err(problem) => Err(explain(texts, &problem).text),
    };
    let notices = Notices {
        breadcrumbs: page.breadcrumbs(vec![Breadcrumb::current(texts.notices.title)]),
        texts,
        path: format!("{}{}", page.base(), notices_path(workspace)),
        lacks_recipients: lacks_recipients(service, workspace).await,
        notify: service.workspace(workspace).await?.record.notify,
        added: service.notice_addresses(workspace).await?,
        address_form,
        may_send_mail: service.policy.mail_server != MailServer::Absent,
        channels,
        page,
    };
    Ok(show_as(status, &notices))
}
