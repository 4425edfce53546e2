//! The panel next to a list, in which an event opens on wide screens.
//!
//! The list's URL names the open event in the parameters `open` and `attempt`, so that a shared link shows the list with the
//! event. The script loads it. Where that is not possible, the panel has a link to the event's page.

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_api::request::page::Params;
use recadero_api::request::segment;
use recadero_core::ids::EventId;

use crate::events::attempt_summary::path_segment;
use crate::texts::Texts;

#[derive(Template)]
#[template(path = "console/widgets/panel.html")]
pub struct Panel {
    texts: &'static Texts,
    /// What the paths of all events begin with.
    events: String,
    /// The open event, and its URL.
    open: Option<(EventId, String)>,
}

/// The template escapes its values.
impl HtmlSafe for Panel {}

impl Panel {
    /// `endpoint_path` is the path of the endpoint's page.
    pub fn new(texts: &'static Texts, endpoint_path: &str, params: &Params) -> Self {
        let events = format!("{endpoint_path}/events/");
        let attempt: Option<u64> = params.get("attempt").and_then(|number| number.parse().ok());
        let query = attempt.map(|number| format!("?attempt={number}")).unwrap_or_default();
        let open = params.get("open").and_then(|open| EventId::parse(&segment::id_of(open)));
        let open = open.map(|event| (event.clone(), format!("{events}{}{query}", path_segment(&event))));
        Self { texts, events, open }
    }
}
