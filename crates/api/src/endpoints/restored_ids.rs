//! Gives a new endpoint the id that it had before the store lost its data, and with that its history in the archive.
//!
//! Deliverers cache by the id, so this is only possible while they wait for the data, and an id is never in two workspaces.
//!
//! Attempts from before the loss cannot be attributed to a contact. The filter `contact_id` does not find them, and
//! erasing any contact of the workspace removes the responses from all of them.

use std::collections::HashMap;
use std::time::Duration;

use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::store::ephemeral::EphemeralKey;
use recadero_core::store::records::UrlPart;
use tokio::sync::Mutex;

use crate::request::path::is_endpoint_id;
use crate::{Code, Problem, Service};

/// How long a list of all ids is used, and how long the store remembers those that were restored since.
const LISTED_FOR: Duration = Duration::from_secs(30);
const RESERVED_FOR: Duration = Duration::from_secs(60 * 60);

/// The workspace of each endpoint, and until when that is relied on, in monotonic time. A backup has endpoints already.
#[derive(Default)]
pub struct StoredIds(Mutex<(HashMap<EndpointId, WorkspaceId>, Duration)>);

impl Service {
    pub(super) fn check_restored_id(&self, id: &str) -> Result<(), Problem> {
        if !is_endpoint_id(id) {
            return Err(Problem::with_field(Code::InvalidBody, "id", "is not the id of an endpoint; leave it out"));
        }
        if !self.store.is_data_lost() {
            let sentence = "can only be restored while the service waits for lost data; leave it out";
            return Err(Problem::with_field(Code::Conflict, "id", sentence));
        }
        Ok(())
    }

    /// Refuses an id that another workspace has, or is being given.
    pub(super) async fn reserve_restored_id(&self, workspace: &WorkspaceId, id: &EndpointId) -> Result<(), Problem> {
        let (owners, valid_until) = &mut *self.stored_ids.0.lock().await;
        if self.clock.monotonic() >= *valid_until {
            let all = self.store.find_endpoints("", UrlPart::Whole, usize::MAX).await?.require_complete()?;
            *owners = all.into_iter().map(|(workspace, id)| (id, workspace)).collect();
            *valid_until = self.clock.monotonic() + LISTED_FOR;
        }
        let mut owner = owners.get(id).cloned();
        if owner.is_none() {
            let key = EphemeralKey::of(&["restored endpoint", id.as_str()]);
            owner = self.store.put_if_absent(&key, workspace.as_str(), RESERVED_FOR).await?.map(WorkspaceId::trusted);
        }
        match owner {
            Some(owner) if owner != *workspace => Err(id_taken(&owner)),
            _ => Ok(()),
        }
    }
}

pub(super) fn id_taken(owner: &WorkspaceId) -> Problem {
    Problem::with_field(Code::Conflict, "id", format!("belongs to an endpoint of the workspace {owner}; leave it out"))
}
