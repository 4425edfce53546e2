//! The bodies that Slack, Microsoft Teams and Discord accept, for events and for notices.
//!
//! Strangers write parts of these texts, so no service may read them as markup. Slack and Teams have elements for plain text.
//! Discord has none, and its Markdown is escaped.

use bytes::Bytes;
use serde_json::{Value, json};

use crate::events::chat_message::{ChatMessage, shorten};
use crate::events::event_types::EventTypes;
use crate::settings::body_format::BodyFormat;
use crate::store::queued_event::QueuedEvent;
use crate::store::records::Config;

/// The longest title and text that Slack accepts in a block. They also keep a card far below the 28 kB of Teams.
const TITLE_LENGTH_MAX: usize = 150;
const TEXT_LENGTH_MAX: usize = 3_000;

/// The longest text of a notification in Slack. Escapes can make it five times as long.
const NOTIFICATION_LENGTH_MAX: usize = 500;

const DISCORD_LENGTH_MAX: usize = 2_000;

/// Discord's flag that turns the previews of links off.
const SUPPRESS_EMBEDS: u8 = 1 << 2;

/// The body of an event's request. `None` if the endpoint gets the event itself.
pub fn of_event(types: &EventTypes, config: &Config, event: &QueuedEvent) -> Option<Bytes> {
    let encode: fn(&str, &str) -> Value = match config.format {
        BodyFormat::Json => return None,
        BodyFormat::Slack => |title, text| {
            let mut body = slack(title, text, &format!("{title} · {text}"), None);
            for option in ["mrkdwn", "unfurl_links", "unfurl_media"] {
                body[option] = false.into();
            }
            body
        },
        BodyFormat::Teams => |title, text| {
            // A workflow looks for mentions in the whole card, and even a `TextRun` has functions such as `{{DATE()}}`.
            let text = break_up(text, &["<", "{{", "]("]);
            teams(title, &shorten(&text, TEXT_LENGTH_MAX), None)
        },
        BodyFormat::Discord => discord,
    };
    let language = config.locale.as_deref().unwrap_or_default();
    let message = ChatMessage::of(types, language, event.event_type.as_str(), event.id.as_str(), &event.body);
    Some(encode(&message.title, &message.lines.join("\n")).to_string().into())
}

/// The payload of an incoming webhook, with Block Kit.
pub(super) fn slack(title: &str, text: &str, notification: &str, link: Option<&str>) -> Value {
    let plain = |text: &str, length_max| json!({"type": "plain_text", "text": shorten(text, length_max)});
    let mut blocks = vec![
        json!({"type": "header", "text": plain(title, TITLE_LENGTH_MAX)}),
        json!({"type": "section", "text": plain(text, TEXT_LENGTH_MAX)}),
    ];
    if let Some(link) = link {
        blocks.push(json!({"type": "section", "text": {"type": "mrkdwn", "text": format!("<{link}>")}}));
    }
    let notification = shorten(notification, NOTIFICATION_LENGTH_MAX);
    json!({"text": notification.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;"), "blocks": blocks})
}

/// The payload of the workflow *When a Teams webhook request is received*: an Adaptive Card. A `TextRun` is shown as it
/// is, and a `TextBlock` would be read as Markdown.
pub(super) fn teams(title: &str, text: &str, link: Option<&str>) -> Value {
    let paragraph = |text: &str, weight: &str| {
        let run = json!({"type": "TextRun", "text": text, "weight": weight});
        json!({"type": "RichTextBlock", "inlines": [run]})
    };
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
    let body: Vec<_> =
        std::iter::once(paragraph(title, "Bolder")).chain(lines.map(|line| paragraph(line, "Default"))).collect();
    let actions: Vec<_> =
        link.iter().map(|link| json!({"type": "Action.OpenUrl", "title": "Recadero", "url": link})).collect();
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
fn discord(title: &str, text: &str) -> Value {
    let lines: Vec<_> = text.lines().map(escape_markdown).collect();
    let content = format!("**{}**\n{}", escape_markdown(title), lines.join("\n"));
    // `allowed_mentions` stops the notification, but the text would still look like a mention.
    let content = shorten(&break_up(&content, &["<", "@everyone", "@here"]), DISCORD_LENGTH_MAX);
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
            broken.push('\u{200b}');
        }
    }
    broken
}
