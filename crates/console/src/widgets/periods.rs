//! Links that limit a list to the last hour, day or week, and keep its other filters.

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_core::process::clock::{HOUR_MS, rfc3339};
use url::form_urlencoded;

use crate::layout::page::Page;
use crate::texts::Text;

/// The parameters of a list that give its period, or a position within it.
const REPLACED: [&str; 10] =
    ["since", "until", "day", "offset", "end_offset", "cursor", "before", "found", "later", "step"];

#[derive(Template)]
#[template(
    source = r#"<p class="periods">{% for (label, href) in links %}<a href="{{ href }}">{{ label }}</a> {% endfor %}</p>"#,
    ext = "html"
)]
pub struct Periods {
    links: [(Text, String); 3],
}

/// The template escapes its values.
impl HtmlSafe for Periods {}

impl Periods {
    pub fn new(page: &Page, now_ms: u64) -> Self {
        let (path, query) = page.context.path.split_once('?').unwrap_or((&page.context.path, ""));
        let href = |hours: u64| {
            let kept = form_urlencoded::parse(query.as_bytes()).filter(|(name, _)| !REPLACED.contains(&name.as_ref()));
            let since = rfc3339(now_ms.saturating_sub(hours * HOUR_MS));
            let mut query = form_urlencoded::Serializer::new(String::new());
            format!("{path}?{}", query.extend_pairs(kept).append_pair("since", &since).finish())
        };
        let texts = &page.texts.log;
        Self { links: [(texts.last_hour, href(1)), (texts.last_day, href(24)), (texts.last_week, href(7 * 24))] }
    }
}
