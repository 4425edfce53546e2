//! Captures the demo's e-mails. They are written like those of `serve`, shown on the terminal and in the console, and
//! never sent.

use std::collections::VecDeque;
use std::sync::Arc;

use async_trait::async_trait;
use parking_lot::Mutex;
use recadero_api::console::demo::CaughtEmail;
use recadero_core::reporting::notice::Notice;
use recadero_notify::mail::EmailWriter;
use recadero_notify::{NotificationChannel, SendFailure, SendResult};

use super::terminal::TerminalSink;

/// The maximum number of e-mails that are kept for the console.
const EMAILS_MAX: usize = 20;

/// A notification channel that keeps e-mails instead of sending them. Clones share the e-mails.
#[derive(Clone)]
pub struct EmailCapture {
    writer: EmailWriter,
    terminal: Arc<TerminalSink>,
    emails: Arc<Mutex<VecDeque<CaughtEmail>>>,
}

impl EmailCapture {
    /// Captures e-mails by this writer, and prints them on the terminal.
    pub fn new(writer: EmailWriter, terminal: Arc<TerminalSink>) -> Self {
        Self { writer, terminal, emails: Arc::default() }
    }

    /// The latest e-mails, newest first.
    pub fn newest_first(&self) -> Vec<CaughtEmail> {
        let emails = self.emails.lock();
        emails.iter().rev().cloned().collect()
    }
}

#[async_trait]
impl NotificationChannel for EmailCapture {
    async fn send(&self, notice: &Notice) -> Result<SendResult, SendFailure> {
        let written =
            self.writer.write(notice).await.map_err(|error| SendFailure::ChannelUnavailable(error.to_string()))?;
        let Some((to, email)) = written else { return Ok(SendResult::NoRecipients) };
        let mut emails = self.emails.lock();
        let (subject, text) = (email.subject.clone(), email.text.clone());
        emails.push_back(CaughtEmail { id: notice.id.clone(), at_ms: notice.at_ms, to: to.clone(), subject, text });
        while emails.len() > EMAILS_MAX {
            emails.pop_front();
        }
        drop(emails);
        self.terminal.email(to, email);
        Ok(SendResult::Sent)
    }
}
