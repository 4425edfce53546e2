//! The link that confirms an address. It needs no session, and grants nothing else.
//!
//! Its code is the workspace's id and a random secret. The id is encoded, because a customer may have chosen it, and the e-mail
//! may reach a stranger.

use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use recadero_core::ids::WorkspaceId;
use recadero_core::store::notice_addresses::AddressChange;
use uuid::Uuid;

use super::{CHANGE_ATTEMPTS_MAX, changed_by_others};
use crate::{Problem, Service};

/// The path of the page that the link opens.
pub const CONFIRMATION_PAGE: &str = "/console/confirm-address";

/// The address that a link belongs to.
pub struct LinkedAddress {
    /// The e-mail address.
    pub address: String,
    /// The name of its workspace, or the id if there is none.
    pub workspace: String,
    /// Whether it gets notices already.
    pub is_confirmed: bool,
}

pub(super) fn new_code(workspace: &WorkspaceId) -> String {
    format!("{}.{}", URL_SAFE_NO_PAD.encode(workspace.as_str()), Uuid::new_v4().simple())
}

fn workspace_of(code: &str) -> Option<WorkspaceId> {
    let (encoded, _) = code.split_once('.')?;
    WorkspaceId::parse(str::from_utf8(&URL_SAFE_NO_PAD.decode(encoded).ok()?).ok()?)
}

impl Service {
    /// Returns the address of a link, and changes nothing. `None` if the link does not work.
    pub async fn linked_address(&self, code: &str) -> Result<Option<LinkedAddress>, Problem> {
        let Some(workspace) = workspace_of(code) else { return Ok(None) };
        let addresses = self.store.notice_addresses(&workspace).await?;
        let Some(added) = addresses.into_iter().find(|added| added.accepts(code, self.now_ms())) else {
            return Ok(None);
        };
        let name = self.workspace(&workspace).await?.record.name;
        Ok(Some(LinkedAddress {
            is_confirmed: added.is_confirmed(),
            address: added.address,
            workspace: if name.is_empty() { workspace.to_string() } else { name },
        }))
    }

    /// Confirms the address of a link. It has no effect if the link does not work, or the address is confirmed already.
    pub async fn confirm_address(self: &Arc<Self>, code: &str) -> Result<(), Problem> {
        let Some(workspace) = workspace_of(code) else { return Ok(()) };
        for _ in 0..CHANGE_ATTEMPTS_MAX {
            let now_ms = self.now_ms();
            let before = self.store.notice_addresses(&workspace).await?;
            let mut after = before.clone();
            let waiting = after.iter_mut().find(|added| added.accepts(code, now_ms) && !added.is_confirmed());
            let Some(added) = waiting else { return Ok(()) };
            added.confirmed_ms = Some(now_ms);
            if self
                .store_addresses(&workspace, AddressChange { before: &before, after: &after, to_confirm: None })
                .await?
            {
                self.record_confirmation(&workspace).await;
                return Ok(());
            }
        }
        Err(changed_by_others())
    }
}
