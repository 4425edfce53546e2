//! What a chat format means for the rest of an endpoint's configuration.

use std::borrow::Cow;

use super::{AttemptRow, Config};
use crate::parsing::masking::mask_urls;
use crate::settings::body_format::BodyFormat;
use crate::settings::pace::Rate;

#[doc(hidden)]
impl Config {
    /// Sets the format. [`Config::version`] must still be that of the old one.
    pub fn change_format(&mut self, format: BodyFormat) {
        if self.format.is_chat() && format.is_json() {
            self.chat_until_version = Some(self.version);
        }
        self.format = format;
    }

    /// The rate that is in force: the endpoint's own, or else one that both its workspace and its chat service allow.
    pub fn rate_under(&self, of_workspace: Option<Rate>) -> Option<Rate> {
        let lower = |one: Rate, other: Rate| {
            let slower = if one.interval_us() > other.interval_us() { one } else { other };
            Rate { burst: one.burst.min(other.burst), ..slower }
        };
        self.rate.or_else(|| of_workspace.into_iter().chain(self.format.rate(&self.url)).reduce(lower))
    }

    /// Whether the URL belongs to the chat service of the format. Such a URL needs no verification.
    pub fn is_on_chat_host(&self) -> bool {
        BodyFormat::of_host(&self.url) == Some(self.format)
    }

    /// Whether an attempt's body may have been a message instead of its event.
    pub fn may_have_sent_message(&self, row: &AttemptRow) -> bool {
        self.format.is_chat() || self.chat_until_version.is_some_and(|last| row.config_version <= last)
    }

    /// Masks every URL that may be that of a channel, whose path is its password.
    pub fn mask_channel_urls(&mut self) {
        if self.format.is_json() && self.chat_until_version.is_none() {
            return;
        }
        if self.has_channel_url() {
            self.url = mask_urls(&self.url);
        }
        for past in &mut self.past_urls {
            past.url = mask_urls(&past.url);
        }
    }

    /// The URL as a search may see it. If a part of a channel's path matched, readers could guess it letter by letter.
    pub fn searchable_url(&self) -> Cow<'_, str> {
        if self.has_channel_url() { mask_urls(&self.url).into() } else { self.url.as_str().into() }
    }

    /// Whether a search for this text finds the URL.
    pub fn url_matches(&self, text: &str) -> bool {
        self.url == text || self.searchable_url().contains(text)
    }

    fn has_channel_url(&self) -> bool {
        self.format.is_chat() || self.chat_until_version.is_some_and(|last| self.url_in(last) == Some(&self.url))
    }
}
