//! How the tables of administrators show a workspace: by its name, with its id below.

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_api::{Api, Problem};
use recadero_core::decide::ids::WorkspaceId;
use recadero_core::store::records::Workspace;

use crate::frame::page::Page;

/// A part of a page.
#[derive(Template)]
#[template(path = "console/workspace_link.html")]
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

    pub async fn find(api: &Api, page: &Page, id: &WorkspaceId) -> Result<Self, Problem> {
        Ok(Self::new(page, id, &api.store.workspace(id).await?.unwrap_or_default()))
    }
}
