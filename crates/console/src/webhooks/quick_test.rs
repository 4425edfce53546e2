//! Tests that take one click: the first one of a new webhook, and *Test* for a webhook under repair.
//!
//! The result of the latter appears below its button. It comes from the log, so it survives the page's updates and needs no script.

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_api::Service;
use recadero_api::request::path::EndpointPath;
use recadero_core::names;
use recadero_core::report::Report;
use recadero_core::report::next_step::NextStep;
use recadero_core::report::receiver::Latest;
use recadero_core::store::records::Endpoint;

use super::diagnosis::Diagnosis;
use super::questions::endpoint_path;
use super::test_event::{sample_type, summary};
use crate::events::attempt_summary::AttemptSummary;
use crate::layout::flash::Flash;
use crate::layout::page::Page;
use crate::texts::Text;

names! {
    /// The page that has the button.
    #[derive(Clone, Copy)]
    pub enum Place {
        Overview = "overview",
        Enable = "enable",
    }
    with parse;
}

impl Place {
    /// Where the result appears, below the console's path.
    pub fn result_path(self, at: &EndpointPath) -> String {
        match self {
            Self::Overview => format!("{}#test", endpoint_path(at)),
            Self::Enable => format!("{}/enable#test", endpoint_path(at)),
        }
    }
}

/// A part of a page.
#[derive(Template)]
#[template(path = "console/webhooks/quick_test.html")]
pub struct QuickTest {
    page: Page,
    /// The path of the endpoint's page.
    path: String,
    place: Place,
    event_type: String,
    hint: Text,
    is_recommended: bool,
    /// The last test, if neither an attempt nor a change has followed it.
    last: Option<(Flash, AttemptSummary)>,
    /// The overview has its own.
    diagnosis: Option<Diagnosis>,
}

/// The template escapes its values.
impl HtmlSafe for QuickTest {}

/// The button on the overview of a new webhook.
#[derive(Template)]
#[template(path = "console/webhooks/first_test.html")]
pub struct FirstTest {
    page: Page,
    /// The path of the endpoint's page.
    path: String,
    event_type: String,
}

/// The template escapes its values.
impl HtmlSafe for FirstTest {}

impl FirstTest {
    /// `None` if the user cannot test it. A chat channel has none either: its page first says who will see the message.
    pub fn new(service: &Service, page: &Page, path: &str, endpoint: &Endpoint) -> Option<Self> {
        if !page.may_write() || endpoint.config.format.is_chat() {
            return None;
        }
        let event_type = sample_type(service, &endpoint.config.events).to_owned();
        Some(Self { page: page.clone(), path: path.to_owned(), event_type })
    }
}

impl QuickTest {
    /// `None` unless the endpoint is under repair, and the user can test it.
    pub fn new(
        service: &Service,
        page: &Page,
        at: &EndpointPath,
        endpoint: &Endpoint,
        report: &Report,
        place: Place,
    ) -> Option<Self> {
        if !page.may_write() || !report.is_under_repair() || endpoint.config.unverified {
            return None;
        }
        let texts = page.texts;
        let path = format!("{}{}", page.base(), endpoint_path(at));
        let last = report.receiver.test().map(|Latest { attempt: test, .. }| {
            (
                summary(page, service, endpoint, &test.row),
                AttemptSummary::new(service, texts, endpoint, &path, test.clone()),
            )
        });
        let step = report.next_step;
        let diagnosis = match place {
            Place::Enable if step.is_some_and(NextStep::is_repair) => {
                Diagnosis::of(service, page, &path, endpoint, report)
            }
            Place::Enable | Place::Overview => None,
        };
        Some(Self {
            page: page.clone(),
            path,
            place,
            event_type: sample_type(service, &endpoint.config.events).to_owned(),
            hint: if endpoint.config.format.is_chat() { texts.chat.test_hint } else { texts.repair.test_hint },
            is_recommended: step == Some(NextStep::Test),
            last,
            diagnosis,
        })
    }
}
