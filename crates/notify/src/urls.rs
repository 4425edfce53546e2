//! Sends notices to the URLs of a workspace: to Slack and Microsoft Teams with the text of the e-mail, and to a program with
//! the JSON of `recadero.outcomes`.

use std::sync::Arc;

use async_trait::async_trait;
use recadero_core::process::clock::Clock;
use recadero_core::reporting::notice::{Channel, Notice};
use recadero_core::webhook::Sender;
use recadero_core::webhook::notice_post::{NoticePost, PostFailure};

use crate::mail::EmailWriter;
use crate::{NotificationChannel, SendFailure, SendResult, outcome};

/// What an e-mail has behind its text.
const FOOTER: &str = "\n\n--\n";

/// The notification channel for the URLs of one kind.
pub struct UrlChannel {
    channel: Channel,
    writer: EmailWriter,
    sender: Arc<dyn Sender>,
    clock: Clock,
}

impl UrlChannel {
    /// Creates a notification channel for each kind of URL.
    pub fn all(
        writer: &EmailWriter,
        sender: &Arc<dyn Sender>,
        clock: &Clock,
    ) -> Vec<(Channel, Arc<dyn NotificationChannel>)> {
        let create = |channel| -> (Channel, Arc<dyn NotificationChannel>) {
            let (writer, sender, clock) = (writer.clone(), sender.clone(), clock.clone());
            (channel, Arc::new(Self { channel, writer, sender, clock }))
        };
        Channel::WITH_URL.map(create).to_vec()
    }
}

#[async_trait]
impl NotificationChannel for UrlChannel {
    async fn send(&self, notice: &Notice) -> Result<SendResult, SendFailure> {
        let urls = self.writer.store.notice_urls(&notice.workspace).await.map_err(SendFailure::of_store)?;
        // It may have been removed since.
        let Some(target) = urls.get(&self.channel) else { return Ok(SendResult::NoRecipients) };
        let text = self.writer.text(notice).await.map_err(SendFailure::of_store)?;
        let post = NoticePost {
            id: notice.id.clone(),
            kind: notice
                .audit
                .as_ref()
                .map_or_else(|| notice.kind.as_str().to_owned(), |it| outcome::routing_key(it.action)),
            title: text.subject,
            text: text.text.split(FOOTER).next().unwrap_or_default().to_owned(),
            link: text.link,
            document: outcome::body(notice),
        };
        // Each workspace has a URL of its own, so a failure says nothing about the notices of others.
        let sent = post.try_send(&*self.sender, &self.clock, &notice.workspace, self.channel, target).await;
        let sent = sent.map_err(|postponed| SendFailure::Postponed(postponed.0))?;
        sent.map(|_| SendResult::Sent).map_err(|PostFailure { detail, retry_after, is_final, .. }| match retry_after {
            _ if is_final => SendFailure::Undeliverable(detail),
            Some(wait) => SendFailure::Throttled(detail, wait),
            None => SendFailure::NoticeRefused(detail),
        })
    }
}
