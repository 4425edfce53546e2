//! How pages name a webhook: by its description, and by its URL in a readable form.
//!
//! URLs can be longer than any column. The host is always shown, and the path is cut in the middle, because its end
//! usually tells two webhooks of a host apart. The whole URL is a tooltip.

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_core::parsing::masking::is_masked;
use recadero_core::store::records::Endpoint;
use url::Url;

/// The longest path that is shown whole, in characters.
const PATH_CHARS_MAX: usize = 32;

/// The number of characters at the end of a URL that are shown at any width.
const URL_END_CHARS: usize = 14;

const MASKED_PATH: &str = "/…";

/// This much of the id follows a masked path, which cannot tell two webhooks of a host apart.
const ID_END_BYTES: usize = 4;

/// A part of a page, usually the text of a link.
#[derive(Template)]
#[template(path = "console/widgets/webhook_name.html")]
pub struct WebhookName {
    url: String,
    description: String,
    /// The host, and the port if it is not the default.
    pub host: String,
    path: String,
}

/// The template escapes its values.
impl HtmlSafe for WebhookName {}

impl WebhookName {
    pub fn of(endpoint: &Endpoint) -> Self {
        let config = &endpoint.config;
        let (host, mut path) = split_url(&config.url);
        if path == MASKED_PATH {
            let id = endpoint.id.as_str();
            path = format!("{path} ({})", id.get(id.len().saturating_sub(ID_END_BYTES)..).unwrap_or(id));
        }
        Self { url: config.url.clone(), description: config.description.clone(), host, path: cut_middle(&path) }
    }

    /// The name above the URL: the description, or the host.
    pub fn title(&self) -> &str {
        if self.description.is_empty() { &self.host } else { &self.description }
    }

    /// The URL in two parts. If it does not fit on a line, the first one is cut.
    pub fn url_parts(&self) -> (&str, &str) {
        split_end(&self.url)
    }

    fn path_parts(&self) -> (&str, &str) {
        split_end(&self.path)
    }

    /// The name as plain text, for titles, breadcrumbs and the labels of buttons.
    pub fn text(&self) -> String {
        if self.description.is_empty() { format!("{}{}", self.host, self.path) } else { self.description.clone() }
    }

    /// The shortest name next to a webhook of this host.
    pub fn text_next_to(&self, other: &Self) -> String {
        let has_path = self.description.is_empty() && self.host == other.host && !self.path.is_empty();
        if has_path { self.path.clone() } else { self.text() }
    }
}

fn split_url(text: &str) -> (String, String) {
    let Ok(url) = Url::parse(text) else { return (text.to_owned(), String::new()) };
    let Some(host) = url.host_str() else { return (text.to_owned(), String::new()) };
    let host = url.port().map_or_else(|| host.to_owned(), |port| format!("{host}:{port}"));
    let query = url.query().map(|query| format!("?{query}")).unwrap_or_default();
    let path = if is_masked(&url) { MASKED_PATH.to_owned() } else { format!("{}{query}", url.path()) };
    (host, if path == "/" { String::new() } else { path })
}

fn split_end(text: &str) -> (&str, &str) {
    let end = text.char_indices().rev().nth(URL_END_CHARS - 1);
    text.split_at(end.map_or(0, |(index, _)| index))
}

fn cut_middle(text: &str) -> String {
    let length = text.chars().count();
    if length <= PATH_CHARS_MAX {
        return text.to_owned();
    }
    let end = PATH_CHARS_MAX / 2;
    let start: String = text.chars().take(PATH_CHARS_MAX - end - 1).collect();
    start + "…" + &text.chars().skip(length - end).collect::<String>()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_is_shown_as_host_and_path() {
        for (url, host, path) in [
            ("https://r.example/", "r.example", ""),
            ("https://r.example/hook?a=1", "r.example", "/hook?a=1"),
            ("http://127.0.0.1:8080/fine", "127.0.0.1:8080", "/fine"),
            ("https://r.example/…", "r.example", "/…"),
            ("https://[2001:db8::1]/a", "[2001:db8::1]", "/a"),
        ] {
            assert_eq!(split_url(url), (host.to_owned(), path.to_owned()));
        }
    }

    #[test]
    fn the_end_of_a_long_path_stays() {
        assert_eq!(cut_middle("/a/path/of/exactly/32/characters"), "/a/path/of/exactly/32/characters");
        let cut = cut_middle("/v1/accounts/ñandú/automations/webhooks/incoming/42");
        assert_eq!(cut, "/v1/accounts/ña…ooks/incoming/42");
        assert_eq!(cut.chars().count(), PATH_CHARS_MAX);
    }
}
