//! Sends e-mails to an SMTP server.

mod message;
mod relay;

use async_trait::async_trait;
use recadero_core::decide::notice::Notice;

pub use self::message::Sender;
pub use self::relay::SmtpRelay;
use crate::mail::EmailWriter;
use crate::{NotificationChannel, SendFailure, SendResult};

/// The notification channel for e-mail.
pub struct EmailChannel {
    /// Writes the e-mails.
    pub writer: EmailWriter,
    /// The server that they are sent to.
    pub relay: SmtpRelay,
    /// The sender that they show.
    pub from: Sender,
}

#[async_trait]
impl NotificationChannel for EmailChannel {
    async fn send(&self, notice: &Notice) -> Result<SendResult, SendFailure> {
        let written = self.writer.write(notice).await.map_err(SendFailure::ChannelUnavailable)?;
        let Some((to, body)) = written else { return Ok(SendResult::NoRecipients) };
        let to: Vec<_> = to.iter().filter_map(|address| message::address(address)).collect();
        let write = |accepted: &[_]| message::write(notice, &self.from, accepted, &body);
        let refusals = self.relay.send(self.from.address(), &to, write).await?;
        for error in refusals {
            let Notice { id, workspace, endpoint, .. } = notice;
            tracing::warn!(%workspace, %endpoint, notice = id, error, "recipient refused; e-mail sent to the others");
        }
        Ok(SendResult::Sent)
    }
}
