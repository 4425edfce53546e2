//! How the tables of administrators show a workspace: by its name, with its id below.

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_api::Service;
use recadero_core::ids::WorkspaceId;
use recadero_core::store::damage::{Omissions, StorePart};
use recadero_core::store::records::Workspace;

use crate::layout::page::Page;

/// A part of a page.
#[derive(Template)]
#[template(path = "console/platform/workspace_link.html")]
pub struct WorkspaceLink {
    path: String,
    pub id: WorkspaceId,
    /// Empty if it has none.
    name: String,
}

/// The template escapes its values.
impl HtmlSafe for WorkspaceLink {}

impl WorkspaceLink {
    pub fn new(page: &Page, id: &WorkspaceId, record: &Workspace) -> Self {
        let name = if record.name == id.as_str() { String::new() } else { record.name.clone() };
        Self { path: format!("{}/workspaces/{id}", page.base()), id: id.clone(), name }
    }

    pub async fn find(service: &Service, page: &Page, id: &WorkspaceId, omissions: &Omissions) -> Self {
        Self::new(page, id, &readable_record(service, id, omissions).await)
    }
}

/// The record of a workspace. It is empty if it cannot be read.
pub async fn readable_record(service: &Service, id: &WorkspaceId, omissions: &Omissions) -> Workspace {
    let state = omissions.unless_failed(service.workspace(id).await, || StorePart::Workspace(id.clone()));
    state.map(|state| state.record).unwrap_or_default()
}

/// The addresses that get the notices of a workspace, separated by commas. Those that cannot be read are left out.
pub async fn readable_recipients(
    service: &Service,
    id: &WorkspaceId,
    record: &Workspace,
    omissions: &Omissions,
) -> String {
    let recipients =
        omissions.unless_failed(service.mail_recipients(id, record).await, || StorePart::Workspace(id.clone()));
    recipients.unwrap_or_else(|| record.notify.clone()).join(", ")
}
