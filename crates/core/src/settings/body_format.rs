//! What an endpoint's requests contain, and the rules of the chat services.

use std::time::Duration;

use url::Url;

use super::pace::Rate;
use super::success::SuccessRule;
use crate::names;

/// The domains of Power Automate, which runs the workflows of Teams.
const WORKFLOW_DOMAINS: &[&str] = &["api.powerplatform.com", "logic.azure.com"];

/// The period of Discord's limit on a channel.
const DISCORD_PERIOD_SECONDS: u32 = 60;

names! {
    /// The setting `format`: the event itself, or a message for a chat service.
    #[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
    pub enum BodyFormat {
        #[default]
        Json = "json",
        Slack = "slack",
        Teams = "teams",
        Discord = "discord",
    }
    with serde, all, parse;
}

impl BodyFormat {
    /// The chat service that owns the host of a URL.
    pub fn of_host(url: &str) -> Option<Self> {
        let services: [(Self, &[&str]); 4] = [
            (Self::Slack, &["hooks.slack.com", "hooks.slack-gov.com"]),
            (Self::Teams, WORKFLOW_DOMAINS),
            (Self::Teams, &["webhook.office.com"]),
            (Self::Discord, &["discord.com", "discordapp.com"]),
        ];
        services.into_iter().find(|(_, domains)| is_in_domains(url, domains)).map(|(format, _)| format)
    }

    /// Whether a URL is that of a flow in Power Automate or Logic Apps. A flow may post to Teams, or want the event itself.
    pub fn is_flow(url: &str) -> bool {
        is_in_domains(url, WORKFLOW_DOMAINS)
    }

    /// The format that the host of a URL expects, if it cannot read `current`.
    pub fn instead_of(current: Self, url: &str) -> Option<Self> {
        if current.is_json() && Self::is_flow(url) {
            return None;
        }
        Self::of_host(url).filter(|expected| *expected != current)
    }

    /// The name for people.
    pub fn label(self) -> &'static str {
        match self {
            Self::Json => "JSON",
            Self::Slack => "Slack",
            Self::Teams => "Microsoft Teams",
            Self::Discord => "Discord",
        }
    }

    /// Whether requests contain the event itself.
    pub fn is_json(&self) -> bool {
        *self == Self::Json
    }

    /// Whether they contain a message.
    pub fn is_chat(self) -> bool {
        !self.is_json()
    }

    /// The statuses with which the service accepts a message. Teams answers 202 or 200, and Discord 204 or 200.
    pub fn success(self) -> Option<SuccessRule> {
        match self {
            Self::Json => None,
            Self::Slack => Some(SuccessRule::Exactly200),
            Self::Teams | Self::Discord => Some(SuccessRule::Any2xx),
        }
    }

    /// The status that a response stands for. A Teams connector answers 200 even if the channel has refused the message, and
    /// names the channel's status in the body.
    pub fn status_of(self, status: u16, body: &str) -> u16 {
        if self != Self::Teams || status != 200 {
            return status;
        }
        let Some((_, rest)) = body.split_once("Microsoft Teams endpoint returned HTTP error ") else { return status };
        let named = rest.get(..3).and_then(|digits| digits.parse::<u16>().ok());
        named.filter(|named| (400..600).contains(named)).unwrap_or(status)
    }

    /// How fast the channel at a URL may be written to.
    pub fn rate(self, url: &str) -> Option<Rate> {
        match self {
            Self::Json => None,
            // A workflow can post 25 cards in five minutes. It answers before it posts, so no 429 would report the excess.
            Self::Teams if is_in_domains(url, WORKFLOW_DOMAINS) => {
                Some(Rate { events: 21, per_seconds: 300, burst: 4 })
            }
            Self::Slack if is_slack_workflow(url) => Some(Rate { events: 10, per_seconds: 60, burst: 1 }),
            Self::Slack | Self::Teams => Some(Rate { events: 1, per_seconds: 1, burst: 1 }),
            // The limit is 30. At exactly that rate, one request that travels faster than another would exceed it.
            Self::Discord => Some(Rate { events: 29, per_seconds: DISCORD_PERIOD_SECONDS, burst: 1 }),
        }
    }

    /// The URL of the requests to an endpoint with this URL and this rule.
    ///
    /// Discord only reports that it has failed to save a message if the request has `wait=true`. It then answers 200 in place
    /// of 204, so an endpoint that does not accept 200 goes without.
    pub fn request_url(self, mut url: Url, success: SuccessRule) -> Url {
        if self == Self::Discord && success.accepts(200) {
            let pairs = url.query().unwrap_or_default().split('&');
            let others = pairs.filter(|pair| !pair.is_empty() && pair.split('=').next() != Some("wait"));
            let query = others.chain(["wait=true"]).collect::<Vec<_>>().join("&");
            url.set_query(Some(&query));
        }
        url
    }

    /// Whether a response with this status repeats the message, and with it what a contact has written.
    pub fn repeats_message(self, status: u16) -> bool {
        self == Self::Discord && status == 200
    }

    /// The longest `Retry-After` that is believed. Discord can give it in milliseconds if the URL names no version of its
    /// API, like the URLs that its users copy.
    pub fn retry_after_max(self) -> Duration {
        if self == Self::Discord { Duration::from_secs(DISCORD_PERIOD_SECONDS.into()) } else { Duration::MAX }
    }
}

fn is_slack_workflow(url: &str) -> bool {
    Url::parse(url).is_ok_and(|url| url.path().starts_with("/triggers/"))
}

/// Whether the host of a URL is one of these domains, or below one.
pub(crate) fn is_in_domains(url: &str, domains: &[&str]) -> bool {
    let Ok(url) = Url::parse(url) else { return false };
    let host = url.host_str().unwrap_or_default();
    domains.iter().filter_map(|domain| host.strip_suffix(domain)).any(|start| start.is_empty() || start.ends_with('.'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_service_is_recognised_only_by_its_own_hosts() {
        for (url, format) in [
            ("https://HOOKS.slack.com/services/T/B/x", Some(BodyFormat::Slack)),
            ("https://a.b.environment.api.powerplatform.com:443/powerautomate/x", Some(BodyFormat::Teams)),
            ("https://canary.discord.com/api/webhooks/1/x", Some(BodyFormat::Discord)),
            ("https://notdiscord.com/api/webhooks/1/x", None),
            ("https://hooks.slack.com.r.example/", None),
            ("https://hooks.slack.com@r.example/hooks.slack.com", None),
        ] {
            assert_eq!(BodyFormat::of_host(url), format, "{url}");
        }
    }

    #[test]
    fn a_workflow_gets_at_most_25_cards_in_five_minutes() {
        let rate = BodyFormat::Teams.rate("https://prod-1.westus.logic.azure.com/workflows/x").unwrap();
        assert_eq!(u64::from(rate.burst) + 300_000_000 / rate.interval_us(), 25);
    }
}
