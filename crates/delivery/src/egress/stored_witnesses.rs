//! Reads witnesses from the endpoints in the store, and from their attempts logs.
//!
//! Rejected: a stored list of witnesses. Deliveries would have to write it, and it would hold the hosts of encrypted URLs.

use std::sync::Arc;

use futures_util::future::join_all;
use parking_lot::{Mutex, MutexGuard};
use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::attempts::egress::witnesses::{KnownWitness, Origin, Witness, Witnesses};
use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::attempts::remark::Remark;
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::store::records::{Attempt, Config, Endpoint};
use recadero_core::store::seek::Seek;
use recadero_core::store::{Result, Store};
use url::Url;

/// How many workspaces a step of the search reads, and how many endpoints of each.
const WORKSPACES_PER_STEP: usize = 32;
const ENDPOINTS_MAX: usize = 8;

/// A host that none of so many attempts has reached is no witness. An outage can have caused fewer failures before any process
/// made probes.
const ATTEMPTS_MAX: usize = 32;

/// The witnesses of a process. If the store fails, they stay as they are.
pub struct StoredWitnesses {
    store: Arc<dyn Store>,
    known: Mutex<Witnesses>,
    /// The workspace after which the search continues.
    searched_until: Mutex<Option<WorkspaceId>>,
}

impl StoredWitnesses {
    pub fn new(store: Arc<dyn Store>) -> Self {
        Self { store, known: Mutex::default(), searched_until: Mutex::default() }
    }

    pub fn known(&self) -> MutexGuard<'_, Witnesses> {
        self.known.lock()
    }

    /// Reads the endpoint of a witness again. It may have been deleted, disabled or changed.
    pub async fn refresh(&self, known: &KnownWitness) {
        let _ = self.read(&known.witness.workspace, std::slice::from_ref(&known.endpoint)).await;
    }

    /// Adds the witnesses of these workspaces, and of the next ones in the store. Returns whether the store has further ones.
    pub async fn search(&self, mut workspaces: Vec<WorkspaceId>) -> bool {
        let after = self.searched_until.lock().clone();
        let page = self.store.workspaces(Seek::after(after.as_ref()), None, WORKSPACES_PER_STEP).await;
        let page = page.unwrap_or_default().found;
        *self.searched_until.lock() = page.get(WORKSPACES_PER_STEP - 1).cloned();
        let has_more = page.len() == WORKSPACES_PER_STEP;
        workspaces.extend(page);
        workspaces.sort();
        workspaces.dedup();
        join_all(workspaces.iter().map(|workspace| self.read_workspace(workspace))).await;
        has_more
    }

    async fn read_workspace(&self, workspace: &WorkspaceId) -> Result<()> {
        let routes = self.store.routing(workspace).await?.routes;
        let ids: Vec<_> = routes.into_iter().take(ENDPOINTS_MAX).map(|route| route.endpoint).collect();
        self.read(workspace, &ids).await
    }

    async fn read(&self, workspace: &WorkspaceId, ids: &[EndpointId]) -> Result<()> {
        let endpoints = self.store.endpoints_among(workspace, ids).await?;
        for id in ids {
            let witness = match endpoints.iter().find(|endpoint| endpoint.id == *id) {
                Some(endpoint) => self.stored_witness(workspace, endpoint).await?,
                None => None,
            };
            match witness {
                Some(witness) => self.known().put(id.clone(), witness),
                None => self.known().forget(workspace, id),
            }
        }
        Ok(())
    }

    async fn stored_witness(&self, workspace: &WorkspaceId, endpoint: &Endpoint) -> Result<Option<Witness>> {
        let config = &endpoint.config;
        let (EndpointStatus::Enabled, Some(witness)) = (endpoint.status(), witness_of(workspace, config)) else {
            return Ok(None);
        };
        let is_of_url = |attempt: &&Attempt| config.url_in(attempt.row.config_version) == Some(&config.url);
        let worked_ms = match endpoint.last_attempt.as_ref().filter(is_of_url) {
            Some(last) if has_reached(last) => Some(last.at_ms),
            Some(_) => {
                let attempts = self.store.attempts(workspace, &endpoint.id, None, ATTEMPTS_MAX).await?;
                return Ok(attempts.iter().filter(is_of_url).any(has_reached).then_some(witness));
            }
            // The log may be turned off.
            None => match self.known().get(workspace, &endpoint.id) {
                Some(known) if known.witness.origin == witness.origin => known.witness.worked_ms,
                _ => None,
            },
        };
        Ok(Some(Witness { worked_ms, ..witness }))
    }
}

/// The witness for an endpoint of which only the configuration is known.
pub fn witness_of(workspace: &WorkspaceId, config: &Config) -> Option<Witness> {
    Some(Witness {
        workspace: workspace.clone(),
        origin: Origin::of(&Url::parse(&config.url).ok()?),
        network: None,
        worked_ms: None,
        wants_certificate: config.client_certificate.is_some(),
    })
}

/// Whether an attempt had a connection. When an outage begins, the requests on open connections end without a status.
fn has_reached(Attempt { row, .. }: &Attempt) -> bool {
    row.status.is_some()
        || row.outcome == Outcome::Failed(FailureReason::Protocol)
        || matches!(row.remarks.first(), Some(Remark::StatusTimeout { .. } | Remark::PingTimeout))
}
