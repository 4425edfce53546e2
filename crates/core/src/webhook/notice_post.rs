//! Brings notices to URLs of a workspace: as a message for Slack or Microsoft Teams, or as signed JSON for a program.
//!
//! The requests are sent like those to endpoints, with the same checks of the address, headers and time limit. Messages are
//! plain text: Slack and Teams would turn the text of a receiver's response into links and mentions otherwise.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use serde_json::Value;
use url::Url;

use super::custom_headers::CustomHeaders;
use super::headers::{HeaderInput, build};
use super::sign::Secret;
use super::{BEGIN_WITHIN, Request, Sender, chat_body, for_owner, status_with_code};
use crate::attempts::attempt::{FinishedAttempt, Postponed, SuccessRule};
use crate::attempts::remark::Remark;
use crate::ids::{EventId, EventType, WorkspaceId};
use crate::process::clock::Clock;
use crate::reporting::notice::Channel;
use crate::store::notice_urls::NoticeUrl;

/// A notice as it is sent to URLs.
pub struct NoticePost {
    /// The id of the notice, which stays the same when it is sent again.
    pub id: String,
    /// What it is about, such as `endpoint.disabled`.
    pub kind: String,
    /// For people: what happened, in one line.
    pub title: String,
    /// For people: the details, in several lines.
    pub text: String,
    /// A page of the console.
    pub link: Option<String>,
    /// For programs: the notice as JSON.
    pub document: Bytes,
}

/// Why a notice did not arrive. It never contains the URL.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{detail}")]
pub struct PostFailure {
    /// The HTTP status, if there was a response.
    pub status: Option<u16>,
    /// One line for the owner and for the log.
    pub detail: String,
    /// What the detail says, as types. Empty if only the text is known.
    pub remarks: Vec<Remark>,
    /// How long the receiver asks to wait.
    pub retry_after: Option<Duration>,
    /// Whether the receiver would refuse the notice again.
    pub is_final: bool,
}

impl PostFailure {
    fn without_response(detail: String) -> Self {
        Self { status: None, detail, remarks: Vec::new(), retry_after: None, is_final: false }
    }

    /// Slack names its errors in the body, such as `channel_is_archived`. Those with a status of 4xx need a person.
    fn of_response(channel: Channel, status: u16, attempted: &FinishedAttempt) -> Self {
        let code = if channel == Channel::Slack { attempted.excerpt().trim() } else { "" };
        let detail = status_with_code(status, code);
        let is_named = !code.is_empty() && detail.ends_with(code);
        let is_final = status == 410 || is_named && matches!(status, 400 | 403 | 404);
        Self { status: Some(status), detail, remarks: Vec::new(), retry_after: attempted.retry_after, is_final }
    }
}

impl NoticePost {
    /// Sends the notice once, and returns the HTTP status. Any 2xx status means that it has arrived.
    ///
    /// # Errors
    ///
    /// If it has not arrived.
    pub async fn send(
        &self,
        sender: &dyn Sender,
        clock: &Clock,
        workspace: &WorkspaceId,
        channel: Channel,
        target: &NoticeUrl,
    ) -> Result<u16, PostFailure> {
        self.try_send(sender, clock, workspace, channel, target).await.unwrap_or_else(|Postponed(shortage)| {
            let detail = match shortage.is_outage() {
                true => "the service cannot send requests at the moment; the URL is not at fault",
                false => "the service has too many requests in progress",
            };
            Err(PostFailure::without_response(detail.to_owned()))
        })
    }

    /// Like [`Self::send`], but tells the failures of the URL from those of this service.
    ///
    /// # Errors
    ///
    /// If this service could not send the request.
    pub async fn try_send(
        &self,
        sender: &dyn Sender,
        clock: &Clock,
        workspace: &WorkspaceId,
        channel: Channel,
        target: &NoticeUrl,
    ) -> Result<Result<u16, PostFailure>, Postponed> {
        let failure = PostFailure::without_response;
        let Ok(url) = Url::parse(&target.url) else { return Ok(Err(failure("the URL is not valid".to_owned()))) };
        let body = self.body(channel);
        let secret = Secret::parse(&target.secret).ok().filter(|_| channel == Channel::Webhook);
        let headers = build(&HeaderInput {
            event: &EventId::trusted(self.id.as_str()),
            event_type: &EventType::trusted(self.kind.as_str()),
            seq: 0,
            attempt: 1,
            at: clock.unix(),
            body: &body,
            secrets: secret.as_slice(),
            body_secret: secret.as_ref(),
            key_pair: None,
            traceparent: None,
            custom_headers: &CustomHeaders::default(),
            resend: false,
        });
        let begin_by = clock.monotonic() + BEGIN_WITHIN;
        let request = Request {
            workspace: workspace.clone(),
            begin_by,
            url: Arc::new(url),
            body,
            headers,
            tokens: None,
            success: SuccessRule::Any2xx,
        };
        let attempted = sender.send(request).await?;
        Ok(match attempted.status() {
            Some(status) if SuccessRule::Any2xx.accepts(status) => Ok(status),
            Some(status) => Err(PostFailure::of_response(channel, status, &attempted)),
            None => {
                let (_, shown) = for_owner(attempted.result.outcome(SuccessRule::Any2xx), &attempted);
                Err(PostFailure { remarks: shown.transport.remarks.clone(), ..failure(shown.detail()) })
            }
        })
    }

    fn body(&self, channel: Channel) -> Bytes {
        match channel {
            Channel::Slack => self.slack().to_string().into(),
            Channel::Teams => self.teams().to_string().into(),
            Channel::Webhook | Channel::Amqp | Channel::Mail => self.document.clone(),
        }
    }

    fn slack(&self) -> Value {
        chat_body::slack(&self.title, &self.text, self.link.as_deref())
    }

    fn teams(&self) -> Value {
        chat_body::teams(&self.title, &self.text, self.link.as_deref())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::events::chat_message::shorten;

    const SLACK_TEXT_CHARS_MAX: usize = 3_000;

    fn post() -> NoticePost {
        NoticePost {
            id: "disabled-ep_a-1".to_owned(),
            kind: "endpoint.disabled".to_owned(),
            title: "Webhook disabled: <!channel> & co".to_owned(),
            text: "What to do:\n\n  [click](https://evil.example)\n".to_owned(),
            link: Some("https://hooks.example/console".to_owned()),
            document: Bytes::from_static(b"{}"),
        }
    }

    #[test]
    fn slack_gets_blocks_of_plain_text_within_its_limits() {
        let message = NoticePost { text: "é".repeat(SLACK_TEXT_CHARS_MAX + 1), ..post() }.slack();
        assert_eq!(message["text"], "Webhook disabled: &lt;!channel&gt; &amp; co");
        assert_eq!(message["blocks"][0]["text"]["text"], "Webhook disabled: <!channel> & co");
        assert_eq!(message["blocks"][1]["text"]["type"], "plain_text");
        let text = message["blocks"][1]["text"]["text"].as_str().unwrap();
        assert!(text.chars().count() == SLACK_TEXT_CHARS_MAX && text.ends_with("é…"), "{text}");
        assert_eq!(shorten("abc", 3), "abc");
    }

    #[test]
    fn teams_gets_an_adaptive_card_whose_text_is_no_markdown() {
        let message = post().teams();
        let card = &message["attachments"][0]["content"];
        assert_eq!((&message["type"], &card["type"]), (&json!("message"), &json!("AdaptiveCard")));
        let texts: Vec<_> = card["body"].as_array().unwrap().iter().map(|it| &it["inlines"][0]["text"]).collect();
        assert_eq!(texts, ["Webhook disabled: <!channel> & co", "What to do:", "[click](https://evil.example)"]);
        assert_eq!(card["actions"][0]["url"], "https://hooks.example/console");
    }
}
