//! Whether the owner of a disabled endpoint was told, for the platform's support, and whether an address got its link.
//!
//! The outbox forgets a notice when it is done with it, so the notifier keeps the result as a text that expires. Rejected: a
//! field of the endpoint's record, which every delivery reads.

use std::time::Duration;

use crate::ids::EndpointId;
use crate::reporting::notice::{Channel, Notice, NoticeKind};
use crate::store::ephemeral::EphemeralKey;
use crate::store::notice_addresses::NoticeAddress;
use crate::store::{EphemeralStore, Result};

/// How long a result is kept.
const KEPT_FOR: Duration = Duration::from_secs(30 * 24 * 60 * 60);

/// The result of the last attempt to send a notice.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NoticeStatus {
    /// The channel has accepted it.
    Sent,
    /// It could not be sent. It may be sent again.
    Failed,
    /// The workspace has no recipients on this channel, or the notifier lacks the channel.
    NoRecipients,
}

impl NoticeStatus {
    const ALL: [Self; 3] = [Self::Sent, Self::Failed, Self::NoRecipients];

    fn as_str(self) -> &'static str {
        match self {
            Self::Sent => "sent",
            Self::Failed => "failed",
            Self::NoRecipients => "no_recipients",
        }
    }
}

/// Records the result for a notice to the owner that an endpoint was disabled, or for a link that confirms an address. Has no
/// effect for other notices.
pub async fn record<S: EphemeralStore + ?Sized>(
    store: &S,
    notice: &Notice,
    channel: Channel,
    status: NoticeStatus,
) -> Result<()> {
    if !matches!(notice.kind, NoticeKind::Disabled | NoticeKind::Confirmation) || channel == Channel::Amqp {
        return Ok(());
    }
    store.put(&key(&notice.id, channel), status.as_str(), KEPT_FOR).await
}

/// Returns the result for an endpoint that was disabled in this enable epoch. `None` if the notice was not tried yet, or if
/// the result is no longer kept.
pub async fn find<S: EphemeralStore + ?Sized>(
    store: &S,
    endpoint: &EndpointId,
    enable_epoch: u64,
    channel: Channel,
) -> Result<Option<NoticeStatus>> {
    read(store, &format!("disabled-{endpoint}-{enable_epoch}"), channel).await
}

/// Returns the result for the last e-mail with the link of an address. `None` if it was not tried yet.
pub async fn of_link<S: EphemeralStore + ?Sized>(store: &S, address: &NoticeAddress) -> Result<Option<NoticeStatus>> {
    read(store, &address.notice_id(), Channel::Mail).await
}

async fn read<S: EphemeralStore + ?Sized>(store: &S, notice: &str, channel: Channel) -> Result<Option<NoticeStatus>> {
    let text = store.get(&key(notice, channel)).await?;
    Ok(NoticeStatus::ALL.into_iter().find(|status| Some(status.as_str()) == text.as_deref()))
}

fn key(notice: &str, channel: Channel) -> EphemeralKey {
    EphemeralKey::of(&["notice status", notice, channel.as_str()])
}
