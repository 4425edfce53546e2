//! Whether the events that an endpoint has lost in an outage can be sent again. This needs only the store, so e-mails can ask
//! it too.

use recadero_core::ids::WorkspaceId;
use recadero_core::report::missing::Lost;
use recadero_core::reporting::loss::Loss;
use recadero_core::settings::policy::Policy;
use recadero_core::store::records::Endpoint;
use recadero_core::store::{Result, Store};

use crate::Extent;

/// Which of a workspace's payloads the archive has.
#[derive(Clone, Copy)]
pub(crate) enum Payloads {
    /// There is no archive, or the workspace does not keep payloads.
    NotKept,
    Kept(Extent),
    /// The journal cannot be read.
    Unknown,
}

impl Payloads {
    /// What the result of reading the archive's extent says.
    pub(crate) fn of(extent: Result<Extent>) -> Self {
        match extent {
            Ok(extent) if extent.has_payloads => Self::Kept(extent),
            Ok(_) => Self::NotKept,
            // A damaged journal must not hide the endpoint, or hold up its e-mails.
            Err(_) => Self::Unknown,
        }
    }
}

/// Asks what the archive has of a loss. If that cannot be read, the archive may have any part of it.
pub(crate) async fn read(
    store: &dyn Store,
    policy: &Policy,
    workspace: &WorkspaceId,
    endpoint: &Endpoint,
    loss: Loss,
) -> Lost {
    let has_archive = policy.archive.is_some() && store.journal().is_some();
    let payloads =
        if has_archive { Payloads::of(Extent::read(store, policy, workspace).await) } else { Payloads::NotKept };
    of(loss, endpoint.config.created_ms, payloads)
}

/// The loss of an endpoint that was created at `created_ms`.
pub(crate) fn of(loss: Loss, created_ms: u64, payloads: Payloads) -> Lost {
    let since_ms = loss.received_since_ms(created_ms);
    let payloads = if loss.unarchived < loss.events { payloads } else { Payloads::NotKept };
    match payloads {
        Payloads::Kept(extent) if extent.since_ms <= loss.last_ms => {
            let is_archive_incomplete = since_ms < extent.complete_since_ms() || loss.unarchived > 0;
            Lost { loss, is_archived: true, is_archive_incomplete, since_ms }
        }
        Payloads::Unknown => Lost { loss, is_archived: true, is_archive_incomplete: true, since_ms },
        Payloads::Kept(_) | Payloads::NotKept => {
            Lost { loss, is_archived: false, is_archive_incomplete: false, since_ms }
        }
    }
}
