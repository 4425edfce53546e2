//! What a chat format means for the rest of an endpoint's configuration.

use super::{AttemptRow, Config};
use crate::settings::body_format::BodyFormat;
use crate::settings::pace::Rate;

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
        self.rate.or_else(|| of_workspace.into_iter().chain(self.chat_rate()).reduce(lower))
    }

    /// The rate that its chat service allows, which can depend on the path of the URL.
    pub fn chat_rate(&self) -> Option<Rate> {
        self.format.rate(&self.whole().url)
    }

    /// Whether the URL belongs to the chat service of the format. Such a URL needs no verification.
    pub fn is_on_chat_host(&self) -> bool {
        BodyFormat::of_host(&self.url) == Some(self.format)
    }

    /// Whether an attempt's body may have been a message instead of its event.
    pub fn may_have_sent_message(&self, row: &AttemptRow) -> bool {
        self.format.is_chat() || self.chat_until_version.is_some_and(|last| row.config_version <= last)
    }
}
