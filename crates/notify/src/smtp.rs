//! Sends e-mails to an SMTP server.

mod message;
mod progress;
mod relay;
mod transaction;

use async_trait::async_trait;
use recadero_core::reporting::notice::Notice;

pub use self::message::Sender;
use self::progress::Progress;
pub use self::relay::SmtpRelay;
use self::transaction::{Refusal, Submission};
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
        let written = self.writer.write(notice).await.map_err(SendFailure::of_store)?;
        let Some((to, body)) = written else { return Ok(SendResult::NoRecipients) };
        let mut to: Vec<_> = to.iter().filter_map(|address| message::address(address)).collect();
        let progress = Progress { store: &*self.writer.store, notice };
        let had_accepted = progress.remove_finished(&mut to).await.map_err(SendFailure::of_store)?;
        if had_accepted && to.is_empty() {
            return Ok(SendResult::Sent);
        }
        let write = |accepted: &[_]| message::write(notice, &self.from, accepted, &body);
        let Submission { accepted, refused, is_unconfirmed } =
            self.relay.submit(self.from.address(), &to, write).await?;
        let (lasting, passing): (Vec<_>, Vec<_>) = refused.into_iter().partition(|refusal| refusal.is_final);
        if is_unconfirmed {
            let detail = format!("{} got the message, but did not confirm it in time", self.relay.address());
            // A server that is always this slow would deliver a copy for each try.
            if !progress.count_unconfirmed().await.map_err(SendFailure::of_store)? {
                return Err(SendFailure::ChannelUnavailable(detail));
            }
            let detail = format!("{detail}; it was probably delivered, and is not sent a third time");
            if passing.is_empty() {
                return Err(SendFailure::Undeliverable(detail));
            }
            let Notice { id, workspace, endpoint, .. } = notice;
            tracing::warn!(%workspace, %endpoint, notice = id, error = detail, "e-mail not confirmed; others are retried");
        }
        let has_accepted = had_accepted || !accepted.is_empty();
        for Refusal { detail, .. } in lasting.iter().filter(|_| has_accepted || !passing.is_empty()) {
            let Notice { id, workspace, endpoint, .. } = notice;
            tracing::warn!(%workspace, %endpoint, notice = id, error = detail, "recipient refused; e-mail sent to the others");
        }
        if let Some(Refusal { detail, .. }) = passing.first() {
            let finished = accepted.iter().map(|it| (it, true)).chain(lasting.iter().map(|it| (&it.address, false)));
            let recording = finished.map(|(address, is_accepted)| progress.finish(address, is_accepted));
            futures_util::future::try_join_all(recording).await.map_err(SendFailure::of_store)?;
            return Err(SendFailure::NoticeRefused(detail.clone()));
        }
        let detail = || lasting.last().map_or("no valid recipient address", |refusal| &refusal.detail).to_owned();
        if has_accepted { Ok(SendResult::Sent) } else { Err(SendFailure::Undeliverable(detail())) }
    }
}
