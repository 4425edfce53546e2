//! The row of controls above every list of events: the search field, the period, further filters and a webhook's states.
//!
//! Only the search field and the states are spelled out, so that the first event is on a phone's first screen. The other
//! fields are in menus. Each one that has a value is named below the row, with a link that removes it.
//!
//! All fields are one form, which goes to the list itself. A webhook's list passes a text on to the workspace's search.

mod field;
mod period;

use askama::Template;
use askama::filters::HtmlSafe;
use axum::response::Response;
use recadero_api::request::page::Params;
use recadero_api::{Problem, Service};
use recadero_core::ids::WorkspaceId;

pub use self::field::Field;
pub use self::period::Period;
use super::views::Views;
use crate::layout::page::Page;
use crate::texts::{Text, Texts};
use crate::widgets::periods::Periods;
use crate::widgets::time_field;
use crate::widgets::timestamp::Timestamp;
use crate::widgets::url_query::{url_query, with_query};

#[derive(Template)]
#[template(path = "console/events/controls.html")]
pub struct Controls {
    page: Page,
    texts: &'static Texts,
    /// The list without a query.
    path: String,
    /// What the search field takes.
    search_label: Text,
    pub text: String,
    /// `None` if the list has no filters.
    pub filters: Option<Filters>,
    /// `None` in the workspace.
    pub views: Option<Views>,
    /// The list with live updates, if it can have them.
    pub live: Option<String>,
}

/// The template escapes its values.
impl HtmlSafe for Controls {}

/// The content of the two menus.
pub struct Filters {
    pub period: Period,
    /// The labels of its two ends. They say which time of an event the list goes by.
    pub since_label: Text,
    pub until_label: Text,
    pub recent: Periods,
    pub fields: Vec<Field>,
}

/// A filter that is set.
struct Applied {
    label: Text,
    value: String,
    at: Option<Timestamp>,
    /// The list without it.
    href: String,
}

impl Controls {
    /// The search field alone.
    pub async fn new(service: &Service, page: &Page, workspace: &WorkspaceId, path: String) -> Result<Self, Problem> {
        let texts = page.texts;
        let searches_bodies = page.may_read_payloads() && service.logs_payloads(workspace).await?;
        let labels = &texts.workspace_events;
        Ok(Self {
            page: page.clone(),
            texts,
            path,
            search_label: if searches_bodies { labels.field } else { labels.field_for_ids },
            text: String::new(),
            filters: None,
            views: None,
            live: None,
        })
    }

    /// Leads from a webhook's list to the workspace's search, with the filters that both have. `None` if no text was entered.
    pub fn redirect_to_search(page: &Page, workspace: &WorkspaceId, params: &Params) -> Option<Response> {
        params.get("query")?;
        let names = ["query", "event_type"].into_iter().chain(Period::PARAMS);
        let query = url_query(names.map(|name| (name, params.get(name).unwrap_or_default())));
        Some(page.context.redirect(&format!("/workspaces/{workspace}/events?{query}")))
    }

    /// The parameter that selects the state within the list.
    fn outcome(&self) -> &'static str {
        self.views.as_ref().map_or("", Views::outcome)
    }

    fn applied(&self) -> Vec<Applied> {
        let mut applied = Vec::new();
        let mut add = |label, value: &str, at, names: &[&str]| {
            applied.push(Applied { label, value: value.to_owned(), at, href: self.href_without(names) });
        };
        if let Some(label) = self.views.as_ref().and_then(Views::folded_label) {
            add(self.texts.terms.result, label, None, &["outcome"]);
        }
        if let Some(Filters { period, since_label, until_label, fields, .. }) = &self.filters {
            if !period.day.is_empty() {
                add(self.texts.log.day, &period.day, None, &["day", "offset", "end_offset"]);
            }
            if let Some(since_ms) = period.since_ms {
                add(since_label, "", Some(Timestamp(since_ms)), &["since"]);
            }
            if let Some(until_ms) = period.until_ms {
                add(until_label, "", Some(Timestamp(until_ms)), &["until"]);
            }
            for field in fields.iter().filter(|field| field.is_set()) {
                add(field.label, field.shown_value(), None, &[field.name]);
            }
        }
        applied
    }

    /// The list without a text or filters, in the same state. `None` if that is this page.
    fn cleared(&self) -> Option<String> {
        let cleared = with_query(&self.path, [("outcome", self.outcome())]);
        (cleared != self.href_without(&[])).then_some(cleared)
    }

    /// The first page of the list without some parameters.
    fn href_without(&self, names: &[&str]) -> String {
        let mut params = vec![("outcome", self.outcome().to_owned()), ("query", self.text.clone())];
        if let Some(filters) = &self.filters {
            params.extend(filters.period.to_params());
            params.extend(filters.fields.iter().map(|field| (field.name, field.value.clone())));
        }
        params.retain(|(name, _)| !names.contains(name));
        with_query(&self.path, params)
    }
}

impl Filters {
    fn has_set_field(&self) -> bool {
        self.fields.iter().any(Field::is_set)
    }
}
