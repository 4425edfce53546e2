//! How many events the conditions of a webhook have excluded. Such events are in no list, so this is their only trace.

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_api::{Problem, Service};
use recadero_core::ids::WorkspaceId;
use recadero_core::store::records::Endpoint;

use crate::layout::page::Page;

/// A part of a page.
#[derive(Template)]
#[template(path = "console/setup/exclusions.html")]
pub struct Exclusions {
    text: String,
    pub is_warning: bool,
    /// The path and the text of a link to the conditions.
    link: Option<(String, &'static str)>,
}

/// The template escapes its values.
impl HtmlSafe for Exclusions {}

impl Exclusions {
    /// Returns `None` if no event was excluded in the last 24 hours.
    pub async fn find(
        service: &Service,
        page: &Page,
        workspace: &WorkspaceId,
        endpoint: &Endpoint,
    ) -> Result<Option<Self>, Problem> {
        let (texts, counts) = (&page.texts.exclusions, service.condition_counts(workspace, &endpoint.id).await?);
        let has_conditions = !endpoint.config.conditions.is_empty();
        let is_warning = has_conditions && counts.excludes_all();
        let text = match is_warning {
            true => (texts.all)(counts.excluded),
            false => (texts.some)(counts.excluded, counts.excluded + counts.matched),
        };
        let path = format!("{}/workspaces/{workspace}/endpoints/{}/settings", page.base(), endpoint.id);
        let link = has_conditions.then_some((path, texts.review));
        Ok((counts.excluded > 0).then_some(Self { text, is_warning, link }))
    }

    /// The same for a place next to the conditions.
    pub fn without_link(self) -> Self {
        Self { link: None, ..self }
    }
}
