//! The URLs that get a workspace's notices: incoming webhooks of Slack and Microsoft Teams, and a URL for a program.
//!
//! Anyone who knows such a URL can post there, so it is never returned: only its scheme and host are.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use recadero_core::ids::WorkspaceId;
use recadero_core::process::clock::rfc3339;
use recadero_core::reporting::notice::Channel;
use recadero_core::store::notice_status::{self, NoticeStatus};
use recadero_core::store::notice_urls::NoticeUrl;
use recadero_core::store::records::Endpoint;
use recadero_core::webhook::notice_post::{NoticePost, PostFailure};
use recadero_texts::Locale;
use serde::{Deserialize, Serialize};
use url::Url;
use utoipa::ToSchema;
use uuid::Uuid;

use crate::document::schemas;
use crate::endpoints::create::new_secret;
use crate::request::body::Body;
use crate::request::fields;
use crate::request::page::Page;
use crate::request::path::{NoticePath, WorkspacePath};
use crate::{Code, Problem, ProblemReason, Service, audit};

/// The URL to set.
#[derive(Deserialize, ToSchema)]
#[schema(as = NoticeUrlSettings)]
#[serde(deny_unknown_fields)]
pub struct Settings {
    #[schema(schema_with = schemas::url)]
    url: String,
}

/// A URL that gets the notices of a workspace.
#[derive(Serialize, ToSchema)]
#[schema(as = NoticeUrl)]
pub struct NoticeUrlView {
    /// `slack`, `teams` or `webhook`.
    pub channel: &'static str,
    /// The scheme and host of the URL. The rest is secret.
    pub url: String,
    /// The secret that signs the requests to a `webhook`. It is only returned when the URL is set.
    #[schema(nullable = false)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub secret: Option<String>,
}

impl NoticeUrlView {
    fn new(channel: Channel, target: &NoticeUrl) -> Self {
        let origin = Url::parse(&target.url).map(|url| url.origin().ascii_serialization()).unwrap_or_default();
        Self { channel: channel.as_str(), url: origin, secret: None }
    }
}

/// The result of a test notice.
#[derive(Serialize, ToSchema)]
pub struct NoticeTest {
    /// Whether the URL answered with a 2xx status.
    delivered: bool,
    /// The HTTP status code of the response. Null if there was no response.
    status: Option<u16>,
    /// Why the notice was not delivered, in one line. Null if it was.
    detail: Option<String>,
}

/// List the URLs for notices
///
/// Lists the URLs that get the notices of a workspace, in addition to its e-mail addresses.
#[utoipa::path(
    get,
    path = "/v1/workspaces/{workspace}/notices",
    operation_id = "list_notice_urls",
    tag = "Workspaces",
    params(WorkspacePath),
    responses((status = 200, body = Page<NoticeUrlView>)),
)]
pub async fn list(
    State(service): State<Arc<Service>>,
    WorkspacePath(workspace): WorkspacePath,
) -> Result<Json<Page<NoticeUrlView>>, Problem> {
    Ok(Json(Page::whole(service.notice_urls(&workspace).await?)))
}

/// Set a URL for notices
///
/// For `slack`, this is the URL of an incoming webhook, and for `teams`, that of a workflow that posts webhook requests to a
/// chat or channel. A `webhook` gets signed JSON, and the response contains its new signing secret.
///
/// A workspace has one URL for each channel. It is checked like the URL of an endpoint, and must answer notices with
/// 2xx.
#[utoipa::path(
    put,
    path = "/v1/workspaces/{workspace}/notices/{channel}",
    operation_id = "set_notice_url",
    tag = "Workspaces",
    params(NoticePath),
    request_body = Settings,
    responses((status = 200, body = NoticeUrlView)),
)]
pub async fn put(
    State(service): State<Arc<Service>>,
    at: NoticePath,
    Body(settings): Body<Settings>,
) -> Result<Json<NoticeUrlView>, Problem> {
    Ok(Json(service.set_notice_url(&at.workspace, at.channel, &settings.url).await?))
}

/// Remove a URL for notices
#[utoipa::path(
    delete,
    path = "/v1/workspaces/{workspace}/notices/{channel}",
    operation_id = "delete_notice_url",
    tag = "Workspaces",
    params(NoticePath),
    responses((status = 204, description = "The channel has no URL.")),
)]
pub async fn delete(State(service): State<Arc<Service>>, at: NoticePath) -> Result<StatusCode, Problem> {
    service.remove_notice_url(&at.workspace, at.channel).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Send a test notice
///
/// Sends a test notice to the URL of a channel immediately.
#[utoipa::path(
    post,
    path = "/v1/workspaces/{workspace}/notices/{channel}/test",
    operation_id = "test_notice_url",
    tag = "Workspaces",
    params(NoticePath),
    responses((status = 200, body = NoticeTest)),
)]
pub async fn test(State(service): State<Arc<Service>>, at: NoticePath) -> Result<Json<NoticeTest>, Problem> {
    let (status, detail) = match service.send_test_notice(&at.workspace, at.channel).await? {
        Ok(status) => (Some(status), None),
        Err(PostFailure { status, detail, .. }) => (status, Some(detail)),
    };
    Ok(Json(NoticeTest { delivered: detail.is_none(), status, detail }))
}

/// Names the changed field in the audit log.
fn describe_change() {
    audit::describe(|details| details.fields = vec!["notices"]);
}

impl Service {
    /// Returns the URLs of a workspace without their secret parts.
    pub async fn notice_urls(&self, workspace: &WorkspaceId) -> Result<Vec<NoticeUrlView>, Problem> {
        let urls = self.store.notice_urls(workspace).await?;
        Ok(urls.iter().map(|(channel, target)| NoticeUrlView::new(*channel, target)).collect())
    }

    /// The secret that signs the notices to a program. The caller makes sure that it is shown only once.
    pub async fn notice_secret(&self, workspace: &WorkspaceId) -> Result<Option<String>, Problem> {
        let urls = self.store.notice_urls(workspace).await?;
        Ok(urls.get(&Channel::Webhook).map(|target| target.secret.clone()))
    }

    /// Sets the URL of a channel.
    pub async fn set_notice_url(
        &self,
        workspace: &WorkspaceId,
        channel: Channel,
        url: &str,
    ) -> Result<NoticeUrlView, Problem> {
        let target = NoticeUrl { url: fields::url(&self.guard, url)?, secret: new_secret() };
        if !self.store.put_notice_url(workspace, channel, Some(&target)).await? {
            return Err(crate::workspace::workspaces::no_workspace().with_reason(ProblemReason::WorkspaceNotSetUp));
        }
        describe_change();
        let secret = (channel == Channel::Webhook).then(|| target.secret.clone());
        Ok(NoticeUrlView { secret, ..NoticeUrlView::new(channel, &target) })
    }

    /// Removes the URL of a channel, and returns whether it had one.
    pub async fn remove_notice_url(&self, workspace: &WorkspaceId, channel: Channel) -> Result<bool, Problem> {
        let had_url = self.store.notice_urls(workspace).await?.contains_key(&channel);
        self.store.put_notice_url(workspace, channel, None).await?;
        if had_url {
            describe_change();
        } else {
            crate::audit::describe_void();
        }
        Ok(had_url)
    }

    /// Sends a test notice to the URL of a channel, and returns the HTTP status.
    pub async fn send_test_notice(
        &self,
        workspace: &WorkspaceId,
        channel: Channel,
    ) -> Result<Result<u16, PostFailure>, Problem> {
        let urls = self.store.notice_urls(workspace).await?;
        let no_url = || {
            Problem::new(Code::NotFound, "this channel has no URL; set it with PUT")
                .with_reason(ProblemReason::NoticeUrlNotFound)
        };
        let target = urls.get(&channel).ok_or_else(no_url)?;
        let _permit = self.test_permit(workspace)?;
        let record = self.store.workspace(workspace).await?.unwrap_or_default();
        let name = if record.name.is_empty() { workspace.as_str() } else { &record.name };
        let (title, text) = Locale::of(&record.locale).test_notice(name);
        let document =
            serde_json::json!({"type": "test", "at": rfc3339(self.now_ms()), "workspace": workspace.as_str()});
        let post = NoticePost {
            id: format!("test-{}", Uuid::new_v4()),
            kind: "test".to_owned(),
            title: title.to_owned(),
            text,
            link: None,
            document: document.to_string().into(),
        };
        Ok(post.send(&*self.sender, &self.clock, workspace, channel, target).await)
    }

    /// What became of the notice that an endpoint is disabled, on each channel of its workspace, if that is known.
    pub async fn disabling_notices(
        &self,
        workspace: &WorkspaceId,
        endpoint: &Endpoint,
    ) -> Result<Vec<(Channel, Option<NoticeStatus>)>, Problem> {
        let urls = self.store.notice_urls(workspace).await?;
        let mut notices = Vec::new();
        for channel in [Channel::Mail].into_iter().chain(urls.into_keys()) {
            let status = notice_status::find(&*self.store, &endpoint.id, endpoint.enable_epoch, channel).await?;
            notices.push((channel, status));
        }
        Ok(notices)
    }
}
