//! *Test* for a disabled webhook: one click sends a sample, and the result appears below the button.
//!
//! The result comes from the log, so it survives the page's updates and needs no script.

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_api::history::attempts::Filter;
use recadero_api::history::events::has_changed_since;
use recadero_api::request::path::EndpointPath;
use recadero_api::{Problem, Service};
use recadero_core::names;
use recadero_core::store::records::Endpoint;

use super::enable::may_enable;
use super::questions::endpoint_path;
use super::test_event::{sample_type, summary};
use crate::events::event::exchange::AttemptDetails;
use crate::layout::flash::Flash;
use crate::layout::page::Page;
use crate::texts::Text;

/// The number of the latest attempts among which the test is looked for.
const ATTEMPTS: usize = 10;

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
    /// The last test since the endpoint was disabled or changed.
    last: Option<(Flash, AttemptDetails)>,
}

/// The template escapes its values.
impl HtmlSafe for QuickTest {}

impl QuickTest {
    /// `None` unless the endpoint is disabled, and the user can test it.
    pub async fn find(
        service: &Service,
        page: &Page,
        at: &EndpointPath,
        endpoint: &Endpoint,
        place: Place,
    ) -> Result<Option<Self>, Problem> {
        let Some(disabled) = endpoint.disabled else { return Ok(None) };
        if !may_enable(page, endpoint) || endpoint.config.unverified {
            return Ok(None);
        }
        let path = format!("{}{}", page.base(), endpoint_path(at));
        let attempts = service.attempts(&at.workspace, &at.endpoint, &Filter::default(), None, ATTEMPTS).await?;
        let last = attempts.into_iter().find(|attempt| {
            attempt.is_test() && attempt.at_ms >= disabled.at_ms && !has_changed_since(attempt, &endpoint.config)
        });
        let last = last.map(|test| {
            let message = summary(page.texts, service, endpoint, &test.row);
            (message, AttemptDetails::new(service, page, &path, endpoint, None, test, false))
        });
        let event_type = sample_type(service, &endpoint.config.events).to_owned();
        let hint =
            if endpoint.config.format.is_chat() { page.texts.chat.test_hint } else { page.texts.repair.test_hint };
        Ok(Some(Self { page: page.clone(), path, place, event_type, hint, last }))
    }
}
