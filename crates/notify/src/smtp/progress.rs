//! Remembers how far an e-mail got with each recipient, so that a retry reaches only those who lack it.
//!
//! It is only written if there will be a retry. If the store loses it, somebody gets a second copy.

use std::time::Duration;

use lettre::Address;
use recadero_core::reporting::notice::Notice;
use recadero_core::store::ephemeral::EphemeralKey;
use recadero_core::store::{Result, Store};

/// Longer than a notice is tried.
const KEPT_FOR: Duration = Duration::from_secs(3 * crate::GIVE_UP_AFTER.as_secs() / 2);

const ACCEPTED: &str = "accepted";
const REFUSED: &str = "refused";

/// The earlier tries of a notice.
pub struct Progress<'a> {
    pub store: &'a dyn Store,
    pub notice: &'a Notice,
}

impl Progress<'_> {
    /// Removes the recipients that need no further try. Returns whether one of them has the e-mail.
    pub async fn remove_finished(&self, recipients: &mut Vec<Address>) -> Result<bool> {
        let keys: Vec<_> = recipients.iter().map(|address| self.key(address.as_ref())).collect();
        let states = futures_util::future::try_join_all(keys.iter().map(|key| self.store.get(key))).await?;
        let mut of_recipients = states.iter();
        recipients.retain(|_| of_recipients.next().is_some_and(Option::is_none));
        Ok(states.iter().flatten().any(|state| state == ACCEPTED))
    }

    /// Records that a recipient needs no further try.
    pub async fn finish(&self, address: &Address, is_accepted: bool) -> Result<()> {
        let state = if is_accepted { ACCEPTED } else { REFUSED };
        self.store.put_if_absent(&self.key(address.as_ref()), state, KEPT_FOR).await.map(drop)
    }

    /// Records that the server got the message and did not reply in time. Returns whether that has happened before.
    pub async fn count_unconfirmed(&self) -> Result<bool> {
        Ok(self.store.put_if_absent(&self.key(""), "unconfirmed", KEPT_FOR).await?.is_some())
    }

    fn key(&self, address: &str) -> EphemeralKey {
        EphemeralKey::of(&["e-mail progress", self.notice.workspace.as_str(), &self.notice.id, address])
    }
}
