//! The e-mail addresses that a workspace adds for its notices, beside those that the platform sets in `notify`.
//!
//! The API's process may have no mail server. It records a notice together with the address, and a notifier sends the link.

mod link;
mod link_limits;

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use recadero_core::ids::WorkspaceId;
use recadero_core::parsing::input::typed::clean;
use recadero_core::parsing::mail_address::is_mail_address;
use recadero_core::process::clock::rfc3339;
use recadero_core::settings::policy::MailServer;
use recadero_core::store::StoreError;
use recadero_core::store::format::FORMAT_NOTICE_ADDRESSES;
use recadero_core::store::notice_addresses::{
    AddressChange, AddressChangeResult, NOTICE_ADDRESSES_MAX, NoticeAddress, mail_recipients,
};
use recadero_core::store::notice_status::{self, NoticeStatus};
use recadero_core::store::records::Workspace;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use uuid::Uuid;

pub use self::link::{CONFIRMATION_PAGE, LinkedAddress};
use super::workspaces::no_workspace;
use crate::request::body::Body;
use crate::request::page::Page;
use crate::request::path::{AddressPath, WorkspacePath};
use crate::{Code, Problem, ProblemReason, Service, audit, problem};

/// How often a change starts again because another request has changed the addresses first.
const CHANGE_ATTEMPTS_MAX: usize = 32;

/// The address to add.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewNoticeAddress {
    /// One e-mail address.
    #[schema(max_length = 254, example = "ana@acme.example")]
    address: String,
}

/// An e-mail address that a workspace has added for its notices.
#[derive(Serialize, ToSchema)]
#[schema(as = NoticeAddress)]
pub struct AddressView {
    /// The id of the address.
    pub id: String,
    /// The e-mail address.
    pub address: String,
    /// Only a `confirmed` address gets notices. The other values say what became of the e-mail with its link.
    pub status: AddressStatus,
    /// When its owner confirmed it. Null until then.
    #[schema(format = DateTime, required = true)]
    pub confirmed_at: Option<String>,
}

/// How far the confirmation of an address has come. The e-mail with its link waits for a notifier (`link_waiting`), the mail
/// server has accepted it (`link_sent`) or not (`link_failed`), or the notifier has no mail server (`no_mail_server`). After 7
/// days, the status is `link_expired`.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum AddressStatus {
    /// It gets notices.
    Confirmed,
    /// No notifier has tried to send the link yet.
    LinkWaiting,
    /// The mail server has accepted the e-mail.
    LinkSent,
    /// The mail server has refused the e-mail, or is unavailable.
    LinkFailed,
    /// The link is too old.
    LinkExpired,
    /// The notifier has no mail server.
    NoMailServer,
}

/// An e-mail with a link that somebody has asked for.
struct LinkRequest<'a> {
    address: &'a str,
    page: &'a str,
    locale: Option<&'a str>,
}

/// List the added addresses
///
/// Lists the e-mail addresses that the workspace has added for its notices. Those that the platform has set are in the
/// workspace's `notify`.
#[utoipa::path(
    get,
    path = "/v1/workspaces/{workspace}/notices/addresses",
    operation_id = "list_notice_addresses",
    tag = "Workspaces",
    params(WorkspacePath),
    responses((status = 200, body = Page<AddressView>)),
)]
pub async fn list(
    State(service): State<Arc<Service>>,
    WorkspacePath(workspace): WorkspacePath,
) -> Result<Json<Page<AddressView>>, Problem> {
    Ok(Json(Page::whole(service.notice_addresses(&workspace).await?)))
}

/// Add an address for notices
///
/// Sends an e-mail with a link to the address. It gets notices once its owner has opened the link and confirmed it, within 7
/// days. Changes of the workspace's `notify` do not affect it.
///
/// Repeat the request to send the link again. For a confirmed address, it changes nothing.
///
/// A workspace can add 10 addresses. In 24 hours, it can request 20 links, and 3 for one address. An address gets at most 10
/// from all workspaces. Further requests get 429.
#[utoipa::path(
    post,
    path = "/v1/workspaces/{workspace}/notices/addresses",
    operation_id = "add_notice_address",
    tag = "Workspaces",
    params(WorkspacePath),
    request_body = NewNoticeAddress,
    responses(
        (status = 200, body = AddressView),
        (status = 409, description = "`limit_reached`: the workspace has 10 addresses; `conflict`: the installation lacks a \
            mail server, `RECADERO_PUBLIC_URL` or storage format 9",
            body = problem::Body, content_type = "application/problem+json"),
    ),
)]
pub async fn add(
    State(service): State<Arc<Service>>,
    WorkspacePath(workspace): WorkspacePath,
    Body(new): Body<NewNoticeAddress>,
) -> Result<Json<AddressView>, Problem> {
    Ok(Json(service.add_notice_address(&workspace, &new.address, None).await?))
}

/// Remove an added address
///
/// The address gets no further notices, unless it is also in the workspace's `notify`. Its link stops working.
#[utoipa::path(
    delete,
    path = "/v1/workspaces/{workspace}/notices/addresses/{id}",
    operation_id = "delete_notice_address",
    tag = "Workspaces",
    params(AddressPath),
    responses((status = 204, description = "The address is removed.")),
)]
pub async fn delete(State(service): State<Arc<Service>>, at: AddressPath) -> Result<StatusCode, Problem> {
    service.remove_notice_address(&at.workspace, &at.id).await?;
    Ok(StatusCode::NO_CONTENT)
}

impl Service {
    /// Returns the addresses that a workspace has added, oldest first.
    pub async fn notice_addresses(&self, workspace: &WorkspaceId) -> Result<Vec<AddressView>, Problem> {
        let mut views = Vec::new();
        for added in self.store.notice_addresses(workspace).await? {
            let status = self.address_status(&added).await?;
            views.push(AddressView::new(added, status));
        }
        Ok(views)
    }

    /// Returns all addresses that get the notices of a workspace with this record.
    pub async fn mail_recipients(
        &self,
        workspace: &WorkspaceId,
        record: &Workspace,
    ) -> Result<Vec<String>, StoreError> {
        Ok(mail_recipients(&record.notify, &self.store.notice_addresses(workspace).await?))
    }

    /// Returns the URL of the page that confirms addresses, or the reason why this installation cannot send a link to it.
    pub fn confirmation_page(&self) -> Result<String, Problem> {
        if self.policy.mail_server == MailServer::Absent {
            let detail = "no e-mail can be sent; the operator has to set RECADERO_SMTP_URL and RECADERO_MAIL_FROM";
            return Err(Problem::new(Code::Conflict, detail).with_reason(ProblemReason::NoMailServer));
        }
        let Some(public_url) = &self.public_url else {
            let detail =
                "the link that confirms an address cannot be made; the operator has to set RECADERO_PUBLIC_URL";
            return Err(Problem::new(Code::Conflict, detail).with_reason(ProblemReason::AddressesUnavailable));
        };
        self.require_format(FORMAT_NOTICE_ADDRESSES, "address", "adding an address")
            .map_err(|problem| problem.with_reason(ProblemReason::AddressesUnavailable))?;
        Ok(format!("{}{CONFIRMATION_PAGE}", public_url.as_str().trim_end_matches('/')))
    }

    /// Adds an address, or sends its link again. A confirmed address stays as it is. Without a `locale`, the e-mail has that of
    /// the workspace.
    pub async fn add_notice_address(
        &self,
        workspace: &WorkspaceId,
        typed: &str,
        locale: Option<&str>,
    ) -> Result<AddressView, Problem> {
        let address = clean(typed);
        // A customer's address at a host without a domain is a slip.
        let has_domain = address.rsplit_once('@').is_some_and(|(_, host)| host.contains('.'));
        if !is_mail_address(&address) || !has_domain {
            let sentence = "must be one e-mail address, such as ops@example.com";
            let problem = Problem::with_field(Code::InvalidBody, "address", sentence);
            return Err(problem.with_reason(ProblemReason::InvalidMailAddress));
        }
        let page = self.confirmation_page()?;
        self.require_plan(workspace).await?;
        let mut counted = Vec::new();
        let request = LinkRequest { address: &address, page: &page, locale };
        let result = self.request_link(workspace, request, &mut counted).await;
        match &result {
            Ok(view) if view.status == AddressStatus::Confirmed => audit::describe_void(),
            Ok(_) => return result,
            // After an error of the store, the e-mail may still be sent.
            Err(problem) if problem.status().is_server_error() => return result,
            Err(_) => {}
        }
        link_limits::uncount(&*self.store, &counted).await;
        result
    }

    /// Removes an address. Its link stops working.
    pub async fn remove_notice_address(&self, workspace: &WorkspaceId, id: &str) -> Result<(), Problem> {
        describe_change();
        for _ in 0..CHANGE_ATTEMPTS_MAX {
            let before = self.store.notice_addresses(workspace).await?;
            let after: Vec<_> = before.iter().filter(|added| added.id != id).cloned().collect();
            if after.len() == before.len() {
                let problem = Problem::new(Code::NotFound, "this workspace has no address with this id");
                return Err(problem.with_reason(ProblemReason::AddressNotFound));
            }
            if self
                .store_addresses(workspace, AddressChange { before: &before, after: &after, to_confirm: None })
                .await?
            {
                return Ok(());
            }
        }
        Err(changed_by_others())
    }

    /// Stores an address with the notice that sends its link. `counted` gets the entries that the limits have made for it.
    async fn request_link(
        &self,
        workspace: &WorkspaceId,
        LinkRequest { address, page, locale }: LinkRequest<'_>,
        counted: &mut Vec<link_limits::Entry>,
    ) -> Result<AddressView, Problem> {
        describe_change();
        for _ in 0..CHANGE_ATTEMPTS_MAX {
            let before = self.store.notice_addresses(workspace).await?;
            let mut after = before.clone();
            let position = before.iter().position(|added| added.is(address));
            let requested = match position.map(|position| &mut after[position]) {
                Some(known) if known.is_confirmed() => {
                    return Ok(AddressView::new(known.clone(), AddressStatus::Confirmed));
                }
                Some(known) => {
                    // The code stays, because the earlier e-mail may be the one that its reader opens.
                    if known.is_link_expired(self.now_ms()) {
                        known.code = link::new_code(workspace);
                    }
                    known.page = page.to_owned();
                    known.locale = locale.map(str::to_owned);
                    // The time is part of the notice's id, so it has to change.
                    known.requested_ms = self.now_ms().max(known.requested_ms + 1);
                    known.clone()
                }
                None if before.len() >= NOTICE_ADDRESSES_MAX => return Err(too_many_addresses()),
                None => {
                    let new = NoticeAddress {
                        id: format!("na_{}", Uuid::new_v4().simple()),
                        address: address.to_owned(),
                        code: link::new_code(workspace),
                        page: page.to_owned(),
                        locale: locale.map(str::to_owned),
                        requested_ms: self.now_ms(),
                        confirmed_ms: None,
                    };
                    after.push(new.clone());
                    new
                }
            };
            if counted.is_empty() {
                link_limits::count(&*self.store, workspace, address, self.now_ms(), counted).await?;
            }
            let change = AddressChange { before: &before, after: &after, to_confirm: Some(&requested) };
            if self.store_addresses(workspace, change).await? {
                return Ok(AddressView::new(requested, AddressStatus::LinkWaiting));
            }
        }
        Err(changed_by_others())
    }

    /// Returns `false` if another request has changed the addresses first.
    async fn store_addresses(&self, workspace: &WorkspaceId, change: AddressChange<'_>) -> Result<bool, Problem> {
        match self.store.change_notice_addresses(workspace, change).await? {
            AddressChangeResult::Stored => Ok(true),
            AddressChangeResult::Outdated => Ok(false),
            AddressChangeResult::NoWorkspace => Err(no_workspace().with_reason(ProblemReason::WorkspaceNotSetUp)),
        }
    }

    async fn address_status(&self, added: &NoticeAddress) -> Result<AddressStatus, StoreError> {
        if added.is_confirmed() {
            return Ok(AddressStatus::Confirmed);
        }
        if added.is_link_expired(self.now_ms()) {
            return Ok(AddressStatus::LinkExpired);
        }
        Ok(match notice_status::of_link(&*self.store, added).await? {
            None => AddressStatus::LinkWaiting,
            Some(NoticeStatus::Sent) => AddressStatus::LinkSent,
            Some(NoticeStatus::Failed) => AddressStatus::LinkFailed,
            Some(NoticeStatus::NoRecipients) => AddressStatus::NoMailServer,
        })
    }
}

impl AddressView {
    fn new(added: NoticeAddress, status: AddressStatus) -> Self {
        Self { id: added.id, address: added.address, status, confirmed_at: added.confirmed_ms.map(rfc3339) }
    }
}

/// Names the changed field in the audit log.
fn describe_change() {
    audit::describe(|details| details.fields = vec!["notice_addresses"]);
}

fn too_many_addresses() -> Problem {
    let detail = format!("a workspace can add at most {NOTICE_ADDRESSES_MAX} addresses; remove one first");
    Problem::new(Code::LimitReached, detail).with_reason(ProblemReason::AddressLimit { limit: NOTICE_ADDRESSES_MAX })
}

fn changed_by_others() -> Problem {
    Problem::new(Code::Conflict, "other requests are changing these addresses; try again")
        .with_reason(ProblemReason::TooManyRequests)
}
