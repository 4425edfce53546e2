//! The bodies that Slack, Microsoft Teams and Discord accept, for events and for notices.
//!
//! Strangers write parts of these texts, so no service may read them as markup. Slack and Teams have elements for plain text.
//! Discord has none, and its Markdown is escaped. Mattermost and the workflows of Slack read only the `text` of Slack's
//! body, and Mattermost reads it as Markdown.

use std::time::Duration;

use bytes::Bytes;
use serde_json::{Value, json};

use crate::events::chat_message::{ChatEvent, ChatMessage, Link, Occasion, shorten};
use crate::events::event_types::EventTypes;
use crate::ids::WorkspaceId;
use crate::settings::body_format::BodyFormat;
use crate::store::queued_event::QueuedEvent;
use crate::store::records::Config;

/// The longest title and text that Slack accepts in a block. They also keep a card far below the 28 kB of Teams.
const TITLE_LENGTH_MAX: usize = 150;
const TEXT_LENGTH_MAX: usize = 3_000;

/// The longest text of a notification in Slack. Escapes can make it five times as long.
const NOTIFICATION_LENGTH_MAX: usize = 500;

const DISCORD_LENGTH_MAX: usize = 2_000;

const ZERO_WIDTH_SPACE: char = '\u{200b}';

/// Discord's flag that turns the previews of links off.
const SUPPRESS_EMBEDS: u8 = 1 << 2;

/// Why an event of a lane is posted, in a request with this Unix time. Only its whole seconds count, like in the header
/// `webhook-timestamp`, so that the check of signatures can build the same body.
pub fn occasion_of(event: &QueuedEvent, at: Duration) -> Occasion {
    let waited = Duration::from_secs(at.as_secs().saturating_sub(event.at_ms / 1_000));
    if event.resend { Occasion::Resend { waited } } else { Occasion::Event { waited } }
}

/// The body of an event's request. `None` if the endpoint gets the event itself.
pub fn of_event(
    types: &EventTypes,
    workspace: &WorkspaceId,
    config: &Config,
    event: &QueuedEvent,
    occasion: Occasion,
) -> Option<Bytes> {
    let encode: fn(&str, &str, Option<&Link>) -> Value = match config.format {
        BodyFormat::Json => return None,
        BodyFormat::Slack => slack_message,
        BodyFormat::Teams => teams_message,
        BodyFormat::Discord => discord,
    };
    let event = ChatEvent {
        workspace: workspace.as_str(),
        event_type: event.event_type.as_str(),
        id: event.id.as_str(),
        body: &event.body,
        occasion,
    };
    let message = ChatMessage::of(types, config.locale.as_deref().unwrap_or_default(), event);
    Some(encode(&message.title, &message.lines.join("\n"), message.link.as_ref()).to_string().into())
}

fn slack_message(title: &str, text: &str, link: Option<&Link>) -> Value {
    let notification = shorten(&format!("{title} · {text}"), NOTIFICATION_LENGTH_MAX);
    let mut notification = escape_for_slack(&break_up(&break_up_mentions(&notification), &["]("]));
    let mut blocks = slack_blocks(title, text);
    if let Some(Link { url, label }) = link {
        // A bare URL works wherever `text` is shown, with or without markup.
        notification = format!("{notification}\n{url}");
        blocks.push(slack_link(&escape_for_slack(&format!("{url}|{label}"))));
    }
    json!({"text": notification, "blocks": blocks, "mrkdwn": false, "unfurl_links": false, "unfurl_media": false})
}

fn teams_message(title: &str, text: &str, link: Option<&Link>) -> Value {
    // A workflow looks for mentions in the whole card, and even a `TextRun` has functions such as `{{DATE()}}`.
    let text = break_up(text, &["<", "{{", "]("]);
    teams_card(title, &shorten(&text, TEXT_LENGTH_MAX), link)
}

/// A notice as the payload of an incoming webhook.
pub(super) fn slack(title: &str, text: &str, link: Option<&str>) -> Value {
    let mut blocks = slack_blocks(title, text);
    blocks.extend(link.map(slack_link));
    json!({"text": escape_for_slack(&shorten(title, NOTIFICATION_LENGTH_MAX)), "blocks": blocks})
}

fn slack_blocks(title: &str, text: &str) -> Vec<Value> {
    let plain = |text: &str, length_max| json!({"type": "plain_text", "text": shorten(text, length_max)});
    vec![
        json!({"type": "header", "text": plain(title, TITLE_LENGTH_MAX)}),
        json!({"type": "section", "text": plain(text, TEXT_LENGTH_MAX)}),
    ]
}

/// The block for `url`, or for `url|label`.
fn slack_link(link: &str) -> Value {
    json!({"type": "section", "text": {"type": "mrkdwn", "text": format!("<{link}>")}})
}

fn escape_for_slack(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

/// A notice as the payload of a workflow.
pub(super) fn teams(title: &str, text: &str, link: Option<&str>) -> Value {
    let link = link.map(|url| Link { url: url.to_owned(), label: "Recadero".to_owned() });
    teams_card(title, text, link.as_ref())
}

/// The payload of the workflow *When a Teams webhook request is received*: an Adaptive Card. A `TextRun` is shown as it
/// is, and a `TextBlock` would be read as Markdown.
fn teams_card(title: &str, text: &str, link: Option<&Link>) -> Value {
    let paragraph = |text: &str, weight: &str| {
        let run = json!({"type": "TextRun", "text": text, "weight": weight});
        json!({"type": "RichTextBlock", "inlines": [run]})
    };
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
    let body: Vec<_> =
        std::iter::once(paragraph(title, "Bolder")).chain(lines.map(|line| paragraph(line, "Default"))).collect();
    let actions: Vec<_> =
        link.iter().map(|link| json!({"type": "Action.OpenUrl", "title": link.label, "url": link.url})).collect();
    let card = json!({
        "$schema": "http://adaptivecards.io/schemas/adaptive-card.json",
        "type": "AdaptiveCard",
        "version": "1.4",
        "body": body,
        "actions": actions,
    });
    let attachment =
        json!({"contentType": "application/vnd.microsoft.card.adaptive", "contentUrl": null, "content": card});
    json!({"type": "message", "attachments": [attachment]})
}

/// The payload of *Execute Webhook*. It has no embed, because readers can turn those off.
fn discord(title: &str, text: &str, link: Option<&Link>) -> Value {
    let lines: Vec<_> = text.lines().map(escape_markdown).collect();
    let content = format!("**{}**\n{}", escape_markdown(title), lines.join("\n"));
    // `allowed_mentions` stops the notification, but the text would still look like a mention.
    let content = break_up(&content, &["<", "@everyone", "@here"]);
    let last_line = link.map(|link| format!("\n{}", link.url)).unwrap_or_default();
    let content = shorten(&content, DISCORD_LENGTH_MAX - last_line.len()) + &last_line;
    json!({"content": content, "allowed_mentions": {"parse": []}, "flags": SUPPRESS_EMBEDS})
}

fn escape_markdown(line: &str) -> String {
    // Headings and lists have their sign at the start of a line, or after a number there.
    let sign_at = line.find(|c: char| !c.is_ascii_digit());
    let mut escaped = String::new();
    for (at, c) in line.char_indices() {
        // Within a link, Discord would show the backslashes. So a URL stays text as well.
        let is_url = line[at..].starts_with("://");
        if r"\*_~`|<>[]()".contains(c) || is_url || (Some(at) == sign_at && "#-.".contains(c)) {
            escaped.push('\\');
        }
        escaped.push(c);
    }
    escaped
}

/// Puts a space of zero width after the first character of each of these signs, so that only people read them.
fn break_up(text: &str, signs: &[&str]) -> String {
    let mut broken = String::new();
    for (at, c) in text.char_indices() {
        broken.push(c);
        if signs.iter().any(|sign| text[at..].starts_with(sign)) {
            broken.push(ZERO_WIDTH_SPACE);
        }
    }
    broken
}

/// Does the same after each `@` that can begin a mention in Mattermost. One that follows a letter or a digit cannot, so an
/// e-mail address can still be copied.
fn break_up_mentions(text: &str) -> String {
    let mut broken = String::new();
    let mut follows_word = false;
    for c in text.chars() {
        broken.push(c);
        if c == '@' && !follows_word {
            broken.push(ZERO_WIDTH_SPACE);
        }
        follows_word = c.is_ascii_alphanumeric();
    }
    broken
}
