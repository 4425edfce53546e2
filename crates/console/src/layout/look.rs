//! What a link can choose about the console's look: `embed=true` and `theme=light` or `dark`. A cookie remembers it.

use axum::http::Uri;
use recadero_api::Theme;
use recadero_core::parsing::input::typed;

use crate::widgets::url_query::url_query;

/// The cookie has the parameters of the link.
pub const COOKIE: &str = "recadero_look";

#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Look {
    /// Whether pages in a frame leave the header to the page around them.
    pub is_bare: bool,
    /// In place of the operator's theme.
    pub theme: Option<Theme>,
}

impl Look {
    /// The look that a cookie has.
    pub fn of_cookie(cookie: &str) -> Self {
        Self::default().with(cookie)
    }

    /// The look after a request. A link that signs in starts afresh, so that nothing is left of an earlier one.
    pub fn after(self, uri: &Uri) -> Self {
        let query = uri.query().unwrap_or_default();
        let signs_in = uri.path() == "/console/enter" && !query.is_empty();
        if signs_in { Self::default().with(query) } else { self.with(query) }
    }

    /// Empty for the default.
    pub fn to_cookie(self) -> String {
        let embed = if self.is_bare { "true" } else { "" };
        let theme = self.theme.map_or("", |theme| theme.attribute().unwrap_or("auto"));
        url_query([("embed", embed), ("theme", theme)])
    }

    /// Applies the parameters of a query. Unknown values are ignored.
    fn with(mut self, query: &str) -> Self {
        for (name, value) in url::form_urlencoded::parse(query.as_bytes()) {
            match (&*name, typed::trim(&value).to_ascii_lowercase().as_str()) {
                ("embed", "true" | "1") => self.is_bare = true,
                ("embed", "false" | "0") => self.is_bare = false,
                ("theme", "light") => self.theme = Some(Theme::Light),
                ("theme", "dark") => self.theme = Some(Theme::Dark),
                ("theme", "auto") => self.theme = Some(Theme::Auto),
                _ => {}
            }
        }
        self
    }
}
