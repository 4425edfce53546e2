//! Finds witnesses among the endpoints in the store, by their attempts logs.
//!
//! Rejected: a stored list of witnesses. Deliveries would have to write it, and it would hold the hosts of encrypted URLs.

use recadero_core::attempts::egress::witnesses::{Origin, Witness, Witnesses};
use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::ids::WorkspaceId;
use recadero_core::store::{Result, Store};
use url::Url;

/// How many endpoints of a workspace are read.
const ENDPOINTS_MAX: usize = 8;

/// After this many attempts without an answer, a host counts like one that has never worked. Fewer can be the beginning of
/// an outage.
const UNANSWERED_MAX: usize = 4;

/// After this many, it is no witness. An outage can have caused fewer before any process made controls.
const ATTEMPTS_MAX: usize = 32;

/// The witnesses of one workspace.
pub struct StoredWitnesses {
    workspace: WorkspaceId,
    /// With each is whether its last attempt had no answer.
    found: Vec<(Witness, bool)>,
    /// Whether all endpoints were read.
    is_complete: bool,
}

pub async fn read(store: &dyn Store, workspace: WorkspaceId) -> Result<StoredWitnesses> {
    let routes = store.routing(&workspace).await?.routes;
    let is_complete = routes.len() <= ENDPOINTS_MAX;
    let ids: Vec<_> = routes.into_iter().take(ENDPOINTS_MAX).map(|route| route.endpoint).collect();
    let mut found = Vec::new();
    for endpoint in store.endpoints_among(&workspace, &ids).await? {
        let (EndpointStatus::Enabled, Ok(url)) = (endpoint.status(), Url::parse(&endpoint.config.url)) else {
            continue;
        };
        let mut answered = endpoint.last_attempt;
        let is_failing = answered.as_ref().is_some_and(|last| last.row.status.is_none());
        if is_failing {
            let attempts = store.attempts(&workspace, &endpoint.id, None, ATTEMPTS_MAX).await?;
            let Some(unanswered) = attempts.iter().position(|attempt| attempt.row.status.is_some()) else { continue };
            answered = attempts.into_iter().take(UNANSWERED_MAX).nth(unanswered);
        }
        let config = &endpoint.config;
        let answered = answered.filter(|attempt| config.url_in(attempt.row.config_version) == Some(&config.url));
        let witness = Witness {
            workspace: workspace.clone(),
            origin: Origin::of(&url),
            network: None,
            worked_ms: answered.map(|attempt| attempt.at_ms),
            wants_certificate: config.client_certificate.is_some(),
        };
        found.push((witness, is_failing));
    }
    Ok(StoredWitnesses { workspace, found, is_complete })
}

impl StoredWitnesses {
    pub fn add_to(self, witnesses: &mut Witnesses) {
        if self.is_complete {
            // One that has failed often is added anew, without the time at which it worked.
            let kept = self.found.iter().filter(|(witness, is_failing)| witness.worked_ms.is_some() || !is_failing);
            let origins: Vec<_> = kept.map(|(witness, _)| witness.origin.clone()).collect();
            witnesses.keep_only(&self.workspace, &origins);
        }
        for (witness, is_failing) in self.found {
            if is_failing {
                witnesses.record_failure(&witness.origin, &self.workspace);
            }
            witnesses.add(witness);
        }
    }
}
