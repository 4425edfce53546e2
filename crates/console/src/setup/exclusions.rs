//! How many events the conditions of a webhook have excluded. Such events are in no list, so this is their only trace.

use std::collections::BTreeMap;

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_api::{Problem, Service};
use recadero_core::ids::WorkspaceId;
use recadero_core::routing::categories::Category;
use recadero_core::store::records::Endpoint;

use super::endpoint_form::conditions::category_label;
use crate::layout::page::Page;
use crate::texts::Texts;

/// The number of values that are named of a field.
const VALUES_MAX: usize = 4;

/// A part of a page.
#[derive(Template)]
#[template(path = "console/setup/exclusions.html")]
pub struct Exclusions {
    text: String,
    pub is_warning: bool,
    /// What the events had, if all were excluded.
    values: Option<String>,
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
        let mut values = None;
        if is_warning && page.may_read_payloads() {
            values = excluded_values(page.texts, &service.excluded_categories(workspace, &endpoint.id).await?);
        }
        Ok((counts.excluded > 0).then_some(Self { text, is_warning, values, link }))
    }

    /// The same for a place next to the conditions.
    pub fn without_link(self) -> Self {
        Self { link: None, ..self }
    }
}

/// A sentence with the values that excluded events had in each field. `None` if none is known.
pub fn excluded_values(texts: &Texts, categories: &[Category]) -> Option<String> {
    let mut by_label: BTreeMap<_, Vec<&str>> = BTreeMap::new();
    for category in categories {
        let values = by_label.entry(category_label(texts, category.field)).or_default();
        if values.len() < VALUES_MAX && !values.contains(&category.value.as_str()) {
            values.push(&category.value);
        }
    }
    let fields: Vec<_> = by_label.iter().map(|(label, values)| format!("{} ({label})", values.join(", "))).collect();
    (!fields.is_empty()).then(|| format!("{} {}.", texts.conditions.in_excluded_events, fields.join("; ")))
}
