//! The e-mail addresses that a workspace adds for its notices.
//!
//! Anybody can type a stranger's address, so an address gets notices only after its owner has opened a link and confirmed it.
//! The addresses are stored beside the workspace's URLs for notices, and are encrypted and deleted with them.
//!
//! Rejected: adding them to `notify` in the workspace's record. The platform writes that list from its own data, and would
//! remove them.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::ids::{EndpointId, WorkspaceId};
use crate::process::clock::millis;
use crate::reporting::notice::{Notice, NoticeKind};
use crate::security::sha256;

/// The number of addresses that a workspace can add, confirmed or not.
pub const NOTICE_ADDRESSES_MAX: usize = 10;

/// How long a link works after it was last requested.
pub const LINK_LIFETIME: Duration = Duration::from_secs(7 * 24 * 60 * 60);

/// An address that a workspace has added. Anyone who knows its link can confirm it, so it is never logged.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoticeAddress {
    /// Names the address in paths and notices, which may be logged.
    pub id: String,
    /// The address as it was entered.
    pub address: String,
    /// The secret that proves that somebody has the e-mail.
    pub code: String,
    /// The URL of the page that takes the code. It is stored, so that a notifier needs no public URL.
    pub page: String,
    /// The language of the e-mail with the link, if it is not that of the workspace.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub locale: Option<String>,
    /// When the last e-mail with the link was requested.
    pub requested_ms: u64,
    /// When the owner confirmed it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub confirmed_ms: Option<u64>,
}

impl NoticeAddress {
    /// Whether it gets notices.
    pub fn is_confirmed(&self) -> bool {
        self.confirmed_ms.is_some()
    }

    /// Whether this is the given address, in any letter case.
    pub fn is(&self, address: &str) -> bool {
        self.address.to_lowercase() == address.to_lowercase()
    }

    /// The link in the e-mail.
    pub fn link(&self) -> String {
        format!("{}?code={}", self.page, self.code)
    }

    /// Whether the link is too old to work.
    pub fn is_link_expired(&self, now_ms: u64) -> bool {
        now_ms >= self.requested_ms + millis(LINK_LIFETIME)
    }

    /// Whether a link with this code works. Comparing digests keeps the duration from revealing the code.
    pub fn accepts(&self, code: &str, now_ms: u64) -> bool {
        let is_same = sha256::digest(&[code.as_bytes()]) == sha256::digest(&[self.code.as_bytes()]);
        is_same && !self.is_link_expired(now_ms)
    }

    /// The id of the notice that sends the link. Each request has another.
    pub fn notice_id(&self) -> String {
        format!("confirmation-{}-{}", self.id, self.requested_ms)
    }

    /// The notice that sends the link.
    pub fn notice(&self, workspace: &WorkspaceId, at_ms: u64) -> Notice {
        Notice {
            id: self.notice_id(),
            kind: NoticeKind::Confirmation,
            at_ms,
            workspace: workspace.clone(),
            endpoint: EndpointId::trusted(""),
            event: None,
            reason: String::new(),
            cause: None,
            count: None,
            audit: None,
        }
    }
}

impl fmt::Debug for NoticeAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "NoticeAddress({})", self.id)
    }
}

/// A change of a workspace's addresses.
#[derive(Clone, Copy, Debug)]
pub struct AddressChange<'a> {
    /// The addresses that the caller has read.
    pub before: &'a [NoticeAddress],
    /// The addresses that replace them.
    pub after: &'a [NoticeAddress],
    /// The address that gets an e-mail with its link.
    pub to_confirm: Option<&'a NoticeAddress>,
}

/// The result of an [`AddressChange`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AddressChangeResult {
    /// The addresses are stored, and so is the notice.
    Stored,
    /// The workspace has other addresses than the caller has read. Nothing was changed.
    Outdated,
    /// The workspace does not exist.
    NoWorkspace,
}

/// Who gets a workspace's notices by e-mail: the platform's list `notify`, and the confirmed addresses that are not in it.
pub fn mail_recipients(notify: &[String], added: &[NoticeAddress]) -> Vec<String> {
    let mut recipients = notify.to_vec();
    for added in added {
        if added.is_confirmed() && !notify.iter().any(|address| added.is(address)) {
            recipients.push(added.address.clone());
        }
    }
    recipients
}
