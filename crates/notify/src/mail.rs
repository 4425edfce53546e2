//! Writes notices as e-mails to the addresses of a workspace.
//!
//! An e-mail is written when it is sent, not when its notice is recorded. After an outage of the mail server it
//! therefore describes the current situation. Its `Message-ID` and `Date` are those of the notice, so a repeated e-mail
//! can be recognised.

mod confirmation;
mod email_body;
mod facts;
mod what_to_do;

use std::sync::Arc;

pub use email_body::EmailBody;
use facts::Facts;
use recadero_core::process::clock::Clock;
use recadero_core::reporting::notice::{Notice, NoticeKind};
use recadero_core::settings::policy::Policy;
use recadero_core::store::notice_addresses::mail_recipients;
use recadero_core::store::{Store, StoreError};
use url::Url;

/// Writes the e-mails for notices.
#[derive(Clone)]
pub struct EmailWriter {
    /// Has the details that an e-mail shows.
    pub store: Arc<dyn Store>,
    /// The limits that an e-mail explains.
    pub policy: Arc<Policy>,
    /// The base of links to the console. Without it, e-mails contain no links.
    pub public_url: Option<Url>,
    /// The name by which customers know the platform (`RECADERO_CONSOLE_NAME`).
    pub platform: String,
    pub clock: Clock,
}

impl EmailWriter {
    /// Writes the e-mail for a notice, and returns it with its recipients; `None` if the workspace has no recipients.
    ///
    /// # Errors
    ///
    /// Those of the store.
    pub async fn write(&self, notice: &Notice) -> Result<Option<(Vec<String>, EmailBody)>, StoreError> {
        if notice.kind == NoticeKind::Confirmation {
            return confirmation::write(self, notice).await;
        }
        let facts = self.read_facts(notice).await?;
        let added = self.store.notice_addresses(&notice.workspace).await?;
        let to = mail_recipients(facts.workspace.as_ref().map_or(&[], |workspace| &workspace.notify), &added);
        if to.is_empty() {
            return Ok(None);
        }
        Ok(Some((to, self.body(notice, &facts))))
    }

    /// Writes the text of a notice, whether or not it has recipients.
    pub(crate) async fn text(&self, notice: &Notice) -> Result<EmailBody, StoreError> {
        Ok(self.body(notice, &self.read_facts(notice).await?))
    }

    fn body(&self, notice: &Notice, facts: &Facts) -> EmailBody {
        EmailBody::of(notice, facts, &self.policy, self.public_url.as_ref())
    }

    async fn read_facts(&self, notice: &Notice) -> Result<Facts, StoreError> {
        facts::read(self, notice).await
    }
}
